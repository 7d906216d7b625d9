//! Describes what administrators have done, whichever interface they used.
//!
//! A description names objects and properties. It never contains the value of a private property or
//! of a registry key, because those may be secrets.

use serde::{Deserialize, Serialize};
use wolfden_api::call::Fault;
use wolfden_api::link::LinkQuality;
use wolfden_api::object::Object;
use wolfden_api::registry::{self, Batch, Value};
use wolfden_api::{
    DrainMode, EntryPointKind, Failback, GroupRef, Guid, Millis, NodeRef, Operation, ResourceRef,
    TypeRef, names,
};
use wolfden_engine::state::{ClusterState, kind_label_and_code};

use super::output::{NamedKind, Text};
use super::text::{self, MAX_NAMES, list, plural, text};

/// More changes of the configuration in one log entry are only counted.
const MAX_CHANGES: usize = 20;

/// A request that the cluster has accepted, or a fault that is neither a cut nor a kill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Command {
    pub kind: CommandKind,
    /// The node, role or resource that it was given for.
    pub subject: Option<(NamedKind, String)>,
    /// The name of the role that is, or contains, the subject.
    pub role: Option<String>,
    /// The only node that it affects, if each node is told separately.
    pub node: Option<String>,
    /// A clause, such as `Web was renamed to Shop`.
    pub text: Text,
}

/// What a command does, as far as that decides which incident it belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all_fields = "PascalCase")]
pub enum CommandKind {
    /// Any change of the configuration.
    Configure,
    Online,
    Offline,
    Move,
    Fail,
    Restart,
    Pause {
        is_drain: bool,
    },
    /// A node is resumed, or its quarantine is cleared.
    Resume,
    /// A node is evicted or, without a subject, the cluster is stopped.
    Stop,
    /// The subject is prepared to fail.
    InjectFault {
        /// `None` for a fault of the hardware.
        entry_point: Option<EntryPointKind>,
        /// It causes at most one failure.
        is_once: bool,
    },
    ClearFaults,
    /// The link between two sites is given a delay or a loss, or is made ideal again.
    Link {
        sites: [String; 2],
        quality: LinkQuality,
    },
}

impl Command {
    fn new(kind: CommandKind, subject: &Subject, text: Text) -> Command {
        Command {
            kind,
            subject: subject.named.clone(),
            role: subject.role.clone(),
            node: None,
            text,
        }
    }

    /// An operation that a resource library has carried out in place of the cluster.
    #[must_use]
    pub fn handled_by_library(state: &ClusterState, operation: &Operation) -> Command {
        Lookup::of(state).describe(operation)
    }

    /// A move that an imported log calls manual.
    #[must_use]
    pub fn logged_move(role: &str, to: &str) -> Command {
        Command {
            kind: CommandKind::Move,
            subject: Some((NamedKind::Role, role.to_owned())),
            role: Some(role.to_owned()),
            node: None,
            text: text!("a move of {} to {} was requested", text::role(role), text::node(to)),
        }
    }

    /// A change of the link between two sites.
    #[must_use]
    pub fn link(site: &str, other: &str, quality: LinkQuality) -> Command {
        let mut sites = [site.to_owned(), other.to_owned()];
        sites.sort();
        let link = text!("the link between sites {} and {}", sites[0].as_str(), sites[1].as_str());
        let text = if quality.is_ideal() {
            text!("{} was freed of delay and loss", link)
        } else {
            text!("{} was set to {}", link, quality.to_string())
        };
        let kind = CommandKind::Link { sites, quality };
        Command::new(kind, &Subject::default(), text)
    }

    /// A fault that was injected into a resource's entry point on one node.
    #[must_use]
    pub fn entry_point_fault(
        state: &ClusterState,
        resource: Guid,
        node: &str,
        entry_point: EntryPointKind,
        fault: Fault,
        is_once: bool,
    ) -> Command {
        let subject = Lookup::of(state).object(&Object::Resource(resource));
        let effect = match fault {
            Fault::Fail(_) => "fail".to_owned(),
            Fault::Hang => "hang".to_owned(),
            Fault::Delay(delay) => {
                let ms = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
                format!("take {} longer", Millis(ms).to_text())
            }
            Fault::Lie => "report success without running".to_owned(),
        };
        let once = if is_once { " once" } else { "" };
        let text = text!("{} of {} was made to {}{}", entry_point.name(), &subject, effect, once);
        let kind = CommandKind::InjectFault { entry_point: Some(entry_point), is_once };
        let command = Command::new(kind, &subject, text);
        Command { node: Some(node.to_owned()), ..command }
    }

    /// The removal of a resource's entry point faults.
    #[must_use]
    pub fn faults_cleared(state: &ClusterState, resource: Guid) -> Command {
        let subject = Lookup::of(state).object(&Object::Resource(resource));
        let text = text!("the faults injected into {} were cleared", &subject);
        Command::new(CommandKind::ClearFaults, &subject, text)
    }

    /// A fault of the hardware behind a node or a resource. `predicate` follows the object's name.
    #[must_use]
    pub fn hardware_fault(state: &ClusterState, object: &Object, predicate: &str) -> Command {
        let subject = Lookup::of(state).object(object);
        let kind = CommandKind::InjectFault { entry_point: None, is_once: true };
        Command::new(kind, &subject, text!("{} {}", &subject, predicate))
    }

    /// Whether it only prepares the cluster for later. A series of these is one incident.
    pub(super) fn is_preparation(&self) -> bool {
        matches!(
            self.kind,
            CommandKind::Configure | CommandKind::InjectFault { .. } | CommandKind::ClearFaults
        )
    }
}

/// An object that a command names.
#[derive(Default)]
struct Subject {
    named: Option<(NamedKind, String)>,
    role: Option<String>,
    text: Text,
}

impl From<&Subject> for Text {
    fn from(subject: &Subject) -> Text {
        subject.text.clone()
    }
}

/// Finds the objects of operations in the states before and after them.
#[derive(Clone, Copy)]
pub(super) struct Lookup<'a> {
    pub(super) before: &'a ClusterState,
    pub(super) after: &'a ClusterState,
}

impl<'a> Lookup<'a> {
    fn of(state: &'a ClusterState) -> Lookup<'a> {
        Lookup { before: state, after: state }
    }

    fn find<T>(self, find: impl Fn(&ClusterState) -> Option<T>) -> Option<T> {
        find(self.before).or_else(|| find(self.after))
    }

    fn object(self, object: &Object) -> Subject {
        let name = self.find(|state| state.name_of(object).ok()).unwrap_or_else(|| object.id());
        let (kind, role) = match object {
            Object::Node(_) => (NamedKind::Node, None),
            Object::Group(_) => (NamedKind::Role, Some(name.clone())),
            Object::Resource(id) => {
                let group = self.find(|state| Some(state.resources.get(id)?.group));
                (NamedKind::Resource, group.and_then(|id| self.object(&Object::Group(id)).role))
            }
            Object::Cluster => return Subject { text: text!("the cluster"), ..Subject::default() },
            other => {
                let (label, _) = kind_label_and_code(other.kind());
                return Subject { text: text!("{} {}", label, name), ..Subject::default() };
            }
        };
        Subject { text: text::name(kind, &name), named: Some((kind, name)), role }
    }

    /// `missing` describes an object that was created and deleted between the two states.
    fn resolve(self, find: impl Fn(&ClusterState) -> Option<Object>, missing: &str) -> Subject {
        match self.find(find) {
            Some(object) => self.object(&object),
            None => Subject { text: missing.into(), ..Subject::default() },
        }
    }

    fn node(self, node: &NodeRef) -> Subject {
        self.resolve(|state| state.resolve_node(node).ok().map(Object::Node), "a node")
    }

    fn group(self, group: &GroupRef) -> Subject {
        self.resolve(|state| state.resolve_group(group).ok().map(Object::Group), "a role")
    }

    fn resource(self, resource: &ResourceRef) -> Subject {
        let find = |state: &ClusterState| state.resolve_resource(resource).ok();
        self.resolve(|state| find(state).map(Object::Resource), "a resource")
    }

    /// Describes the operations of one log entry, which the cluster has accepted.
    pub(super) fn describe_all<'o>(
        self,
        operations: impl Iterator<Item = &'o Operation>,
    ) -> Vec<Command> {
        let mut commands: Vec<Command> = operations.map(|each| self.describe(each)).collect();
        let change_count = commands.iter().filter(|command| command.is_preparation()).count();
        if change_count > MAX_CHANGES {
            commands.retain(|command| !command.is_preparation());
            let text = text!("{} changes were applied together", change_count.to_string());
            commands.insert(0, Command::new(CommandKind::Configure, &Subject::default(), text));
        }
        commands
    }

    fn describe(self, operation: &Operation) -> Command {
        use CommandKind::{Configure, Fail, Move, Offline, Online, Pause, Restart, Resume, Stop};

        // The first `{}` of a template is the subject, and the second is the detail.
        let with = |kind, subject: Subject, template: &str, detail: Text| {
            Command::new(kind, &subject, text!(template, &subject, detail))
        };
        let plain = |kind, subject, template| with(kind, subject, template, Text::default());
        let general = |text| Command::new(Configure, &Subject::default(), text);
        let optional_node = |template: &str, node: &Option<NodeRef>| match node {
            Some(node) => text!(template, self.node(node).text),
            None => Text::default(),
        };

        match operation {
            Operation::StopCluster => plain(Stop, self.object(&Object::Cluster), "{} was stopped"),
            Operation::UpdateLevel => general(text!("the functional level was updated")),
            Operation::SetQuorum { resource: Some(resource), .. } => {
                plain(Configure, self.resource(resource), "{} was made the witness")
            }
            Operation::SetQuorum { resource: None, .. } => {
                general(text!("quorum was set to node majority"))
            }
            Operation::SetNetworkPriorities { .. } => {
                general(text!("the priorities of the networks were changed"))
            }

            Operation::PauseNode { node, drain: DrainMode::None, .. } => {
                plain(Pause { is_drain: false }, self.node(node), "{} was paused")
            }
            Operation::PauseNode { node, .. } => {
                plain(Pause { is_drain: true }, self.node(node), "a drain of {} was requested")
            }
            Operation::ResumeNode { node, failback: Failback::None } => {
                plain(Resume, self.node(node), "{} was resumed")
            }
            Operation::ResumeNode { node, .. } => {
                plain(Resume, self.node(node), "{} was resumed with failback")
            }
            Operation::EvictNode { node } => {
                plain(Stop, self.node(node), "the eviction of {} was requested")
            }
            Operation::ClearQuarantine { node } => {
                plain(Resume, self.node(node), "the quarantine of {} was cleared")
            }

            Operation::CreateGroup { id, .. } => {
                plain(Configure, self.object(&Object::Group(*id)), "{} was created")
            }
            Operation::DeleteGroup { group, .. } => {
                plain(Configure, self.group(group), "{} was deleted")
            }
            Operation::SetPreferredOwners { group, .. } => {
                plain(Configure, self.group(group), "the preferred owners of {} were changed")
            }
            Operation::OnlineGroup { group, node, .. } => with(
                Online,
                self.group(group),
                "{} was started manually{}",
                optional_node(" on {}", node),
            ),
            Operation::OfflineGroup { group, .. } => {
                plain(Offline, self.group(group), "{} was taken offline")
            }
            Operation::MoveGroup { group, to, .. } => {
                let target = optional_node(" to {}", to);
                with(Move, self.group(group), "a move of {}{} was requested", target)
            }
            Operation::CancelMove { group } => {
                plain(Configure, self.group(group), "the move of {} was cancelled")
            }

            Operation::CreateSet { set, .. } => {
                plain(Configure, self.object(set), "{} was created")
            }
            Operation::DeleteSet { set } => plain(Configure, self.object(set), "{} was deleted"),
            Operation::AddToSet { set, group, .. } | Operation::MoveToSet { set, group } => {
                with(Configure, self.group(group), "{} was added to {}", self.object(set).text)
            }
            Operation::RemoveFromSet { set, group } => {
                let set = set.as_ref().map_or(text!("its group set"), |set| self.object(set).text);
                with(Configure, self.group(group), "{} was removed from {}", set)
            }
            Operation::SetProviders { dependent, .. } => {
                plain(Configure, self.object(dependent), "the dependencies of {} were changed")
            }

            Operation::CreateResource { id, group, .. } => {
                let resource = self.object(&Object::Resource(*id));
                with(Configure, resource, "{} was created in {}", self.group(group).text)
            }
            Operation::DeleteResource { resource } => {
                plain(Configure, self.resource(resource), "{} was deleted")
            }
            Operation::OnlineResource { resource, .. } => {
                plain(Online, self.resource(resource), "{} was started manually")
            }
            Operation::OfflineResource { resource, .. } => {
                plain(Offline, self.resource(resource), "{} was taken offline")
            }
            Operation::FailResource { resource } => {
                plain(Fail, self.resource(resource), "a failure of {} was simulated")
            }
            Operation::RestartResource { resource } => {
                plain(Restart, self.resource(resource), "{} was restarted manually")
            }
            Operation::ChangeResourceGroup { resource, group } => {
                let role = self.group(group).text;
                with(Configure, self.resource(resource), "{} was assigned to {}", role)
            }
            Operation::AddDependency { dependent, .. }
            | Operation::RemoveDependency { dependent, .. }
            | Operation::SetDependencies { dependent, .. } => {
                plain(Configure, self.resource(dependent), "the dependencies of {} were changed")
            }
            Operation::AddPossibleOwner { resource, node } => {
                let node = self.node(node).text;
                with(Configure, self.resource(resource), "{} gained the possible owner {}", node)
            }
            Operation::RemovePossibleOwner { resource, node } => {
                let node = self.node(node).text;
                with(Configure, self.resource(resource), "{} lost the possible owner {}", node)
            }
            Operation::AddCheckpoint { resource, .. }
            | Operation::DeleteCheckpoint { resource, .. } => {
                plain(Configure, self.resource(resource), "the checkpoints of {} were changed")
            }

            Operation::CreateType { name, .. } => {
                general(text!("resource type {} was registered", name.as_str()))
            }
            Operation::DeleteType { name: TypeRef::Id(name) | TypeRef::Name(name) } => {
                general(text!("resource type {} was deleted", name.as_str()))
            }

            Operation::Rename { object, name } => {
                with(Configure, self.object(object), "{} was renamed to {}", name.as_str().into())
            }
            Operation::SetProperties { object, values } => {
                let subject = self.object(object);
                // This is how `cluster apply` starts and stops a role.
                let persistent_state = match values.as_slice() {
                    [(name, Some(value))] if names::same(name, "PersistentState") => {
                        value.as_dword()
                    }
                    _others => None,
                };
                match persistent_state {
                    Some(0) => return plain(Offline, subject, "{} was taken offline"),
                    Some(1) => return plain(Online, subject, "{} was started manually"),
                    _unchanged => {}
                }

                let text = match values.as_slice() {
                    [(name, value)] => match value.as_ref().and_then(Value::as_dword) {
                        Some(number) => {
                            text!(
                                "{} of {} was set to {}",
                                name.as_str(),
                                &subject,
                                number.to_string()
                            )
                        }
                        None => describe_properties(&subject, values),
                    },
                    _ => describe_properties(&subject, values),
                };
                Command::new(Configure, &subject, text)
            }
            Operation::SetPrivate { object, values } => {
                let subject = self.object(object);
                Command::new(Configure, &subject, describe_properties(&subject, values))
            }

            Operation::Registry { batch } => general(describe_key(first_key(batch))),
            Operation::DeleteRegistryValue { key, .. } => general(describe_key(key)),
            Operation::Import { .. } => general(text!("a configuration was imported")),
            Operation::ShareDisk { resource, .. } => {
                plain(Configure, self.resource(resource), "{} was made a shared volume")
            }
            Operation::UnshareDisk { resource } => {
                plain(Configure, self.resource(resource), "{} was removed from the shared volumes")
            }
        }
    }
}

/// Names the properties that were changed, without their values.
fn describe_properties(subject: &Subject, values: &[(String, Option<Value>)]) -> Text {
    let names = if values.len() > MAX_NAMES {
        format!("{} properties", values.len()).into()
    } else {
        list(values.iter().map(|(name, _)| name.as_str().into()).collect())
    };
    text!("{} of {} {} changed", names, subject, plural(values.len(), "was", "were"))
}

/// The key under which a batch begins to write; empty for the root.
fn first_key(batch: &Batch) -> &str {
    match batch.commands.first() {
        Some(
            registry::Command::CreateKey { path }
            | registry::Command::DeleteKey { path }
            | registry::Command::DeleteTree { path },
        ) if batch.base.is_empty() => path,
        _ => &batch.base,
    }
}

fn describe_key(key: &str) -> Text {
    if key.is_empty() {
        return text!("the cluster registry was changed");
    }
    text!("the registry key {} was changed", key)
}
