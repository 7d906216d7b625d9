//! Plans the commands that make a cluster match a document.
//!
//! 1. Everything in the document is applied. What it omits is kept, except in exact mode, where it
//!    is removed. What it lists as withdrawn is removed in either mode.
//! 2. New objects are created by one import (`Operation::Import`), which places groups and starts
//!    what should run. Existing objects are changed by ordinary commands.
//! 3. Each command is tried on a copy first. A refusal is reported as a problem, with the engine's
//!    message.
//! 4. If the cluster already matches, the plan is empty. Some steps must wait for others to settle
//!    (a resource must be offline before it is deleted) and are left to a later plan.

pub(crate) mod create;
mod follow;
mod implied;
mod networks_and_nodes;
mod owners;
mod properties;
mod relations;
mod remove;

use std::collections::BTreeSet;
use std::fmt;

use serde::{Serialize, Serializer};
use wolfden_api::names::{fold, same};
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Operation, built_in_types};
use wolfden_engine::state::{ClusterState, Command, ImportItem, Resource, ResourceState};
use wolfden_view::request::SetQuorum;
use wolfden_view::{ProblemSubject, Sign};

pub use self::create::resource_ids;
pub use self::follow::Part;
use crate::document::{Document, Quorum};
use crate::scratch_cluster::ScratchCluster;
use crate::validation::Problem;

/// The changes that make a cluster match a document, and what prevents them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// How the cluster differs from the document, as people read it.
    pub differences: Vec<Difference>,
    /// To be applied atomically: all or none.
    pub operations: Vec<Operation>,
    /// Parts of the document that name nodes or properties this cluster lacks. The rest can be
    /// applied without them.
    pub skipped: Vec<Problem>,
    /// What cannot be done. The plan should not be applied until these are fixed.
    pub problems: Vec<Problem>,
    /// What has to wait until the commands have taken effect. A later plan does it.
    pub deferred: Vec<String>,
    /// The quorum to set last. Only a resource's library knows whether it can be the witness, so
    /// this is not among the commands: the caller sets it through the API, which asks the library.
    pub quorum: Option<Quorum>,
    /// The resources that keep running with their old private properties or their old library.
    pub outdated: Vec<String>,
    /// Commands that give failed resources another attempt with their new settings. They follow
    /// `operations`, and may be refused, because such a resource may be restarting by itself.
    pub retries: Vec<Operation>,
}

/// One object that is not as the document says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Difference {
    #[serde(rename = "Step")]
    pub action: DiffAction,
    #[serde(rename = "What")]
    pub subject: Subject,
    /// The individual differences.
    pub details: Vec<String>,
}

/// What a difference is about. It is displayed and serialized as, for example, `group 'Web'`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    Quorum,
    /// An object or a key.
    Item(ImportItem),
}

impl Subject {
    fn object(kind: Kind, name: &str) -> Subject {
        Subject::Item(ImportItem::object(kind, name))
    }

    /// The position of this subject's kind in a document.
    fn rank(&self) -> u8 {
        match self {
            Subject::Item(ImportItem::Cluster | ImportItem::Object(Kind::Cluster, _)) => 0,
            Subject::Quorum => 1,
            Subject::Item(ImportItem::Object(Kind::Node, _)) => 2,
            Subject::Item(ImportItem::Object(Kind::Network | Kind::NetInterface, _)) => 3,
            Subject::Item(ImportItem::Object(Kind::ResourceType, _)) => 4,
            Subject::Item(ImportItem::Object(Kind::GroupSet, _)) => 5,
            Subject::Item(ImportItem::Object(Kind::AffinityRule, _)) => 6,
            Subject::Item(ImportItem::Object(Kind::Group, _)) => 7,
            Subject::Item(ImportItem::Object(Kind::Resource, _)) => 8,
            Subject::Item(ImportItem::Checkpoints(_) | ImportItem::Key(_)) => 9,
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::Quorum => f.write_str("quorum"),
            Subject::Item(item) => item.fmt(f),
        }
    }
}

impl From<&Subject> for ProblemSubject {
    fn from(subject: &Subject) -> ProblemSubject {
        match subject {
            Subject::Quorum => ProblemSubject::Quorum,
            Subject::Item(item) => item.clone().into(),
        }
    }
}

impl Serialize for Subject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// What is done about a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum DiffAction {
    Create,
    Change,
    Delete,
}

impl DiffAction {
    /// The sign that marks this action in a diff.
    #[must_use]
    pub fn sign(self) -> Sign {
        match self {
            DiffAction::Create => Sign::Created,
            DiffAction::Change => Sign::Changed,
            DiffAction::Delete => Sign::Deleted,
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.action.sign(), self.subject)?;
        match self.details.as_slice() {
            [] => Ok(()),
            [detail] => write!(f, ": {detail}"),
            details => details.iter().try_for_each(|detail| write!(f, "\n    {detail}")),
        }
    }
}

impl Plan {
    /// Whether the cluster already matches the document.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.differences.is_empty() && self.problems.is_empty()
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.differences.iter().try_for_each(|difference| writeln!(f, "{difference}"))?;
        self.deferred.iter().try_for_each(|deferred| writeln!(f, "later: {deferred}"))?;
        self.skipped.iter().try_for_each(|skipped| writeln!(f, "left out: {skipped}"))?;
        self.problems.iter().try_for_each(|problem| writeln!(f, "cannot be: {problem}"))
    }
}

/// How a cluster differs from a document; nothing when it is as the document says.
#[must_use]
pub fn difference(state: &ClusterState, document: &Document, exact: bool) -> Vec<Difference> {
    plan(state, document, exact).differences
}

/// Plans the changes that make a cluster match a document. Changes nothing.
#[must_use]
pub fn plan(state: &ClusterState, document: &Document, exact: bool) -> Plan {
    let mut problems = document.problems();
    if exact && document.groups.is_empty() {
        let reason =
            "it has no groups; an export always has some, so the file may be truncated".to_owned();
        problems.push(Problem::other("the document", reason));
    }
    if !problems.is_empty() {
        return Plan { problems, ..Plan::default() };
    }

    let other_version = document.cluster.windows.filter(|version| *version != state.config.windows);
    let mut document = document.clone();
    document.fill_omitted(state);
    if other_version.is_some() {
        document.spell_out_resource_defaults();
    }
    implied::add_built_in_types(&mut document, state, exact);
    document.complete_for(state);
    let problems = document.unknown_names(Some(state));
    if !problems.is_empty() {
        return Plan { problems, ..Plan::default() };
    }

    let scratch = ScratchCluster::new(state.clone());
    let mut planner = Planner {
        original: state,
        scratch,
        document: &document,
        exact,
        plan: Plan::default(),
        replaced: BTreeSet::new(),
        reconfigured: BTreeSet::new(),
        withdrawn: BTreeSet::new(),
    };
    if let Some(version) = other_version {
        let reason = format!(
            "it stays {}; only the resources get the defaults of {version}",
            state.config.windows
        );
        planner.skip(&Subject::object(Kind::Cluster, ""), reason);
    }

    planner.check_parameters();
    if !planner.plan.problems.is_empty() {
        return planner.plan;
    }

    planner.find_replaced();
    planner.remove_sets();
    planner.create_sets();
    planner.rename_networks();
    planner.change_closed_networks();
    planner.create();
    if !planner.plan.problems.is_empty() {
        // The later steps would only complain about the objects that could not be created.
        return planner.plan;
    }

    planner.mark_cluster_name();
    // A resource takes its providers along to another group, so old dependencies go first.
    let dependencies = planner.clear_changed_dependencies();
    planner.move_resources();
    planner.add_dependencies(dependencies);
    planner.plan_quorum();

    // Delete before the following changes start anything: a resource that is coming online cannot
    // be deleted.
    planner.remove();
    planner.change_cluster();
    planner.change_objects();
    planner.change_sets();
    planner.change_possible_owners();
    planner.change_resources();
    planner.change_networks();
    planner.move_new_groups();
    planner.change_nodes();
    planner.find_outdated();
    planner.stop_withdrawn_first();

    let Planner { scratch, mut plan, .. } = planner;
    plan.operations = scratch.operations;
    plan.differences.sort_by_cached_key(|difference| {
        (difference.subject.rank(), fold(&difference.subject.to_string()))
    });

    // The batch may be refused although each command was accepted alone.
    if !plan.operations.is_empty() && plan.problems.is_empty() {
        let batch = Command::batch(plan.operations.clone());
        if let Err(refusal) = ScratchCluster::new(state.clone()).apply(batch) {
            plan.problems.push(Problem::other("the configuration as a whole", refusal.message));
        }
    }
    plan
}

/// Builds a plan by applying commands to a scratch copy of the state.
struct Planner<'a> {
    original: &'a ClusterState,
    scratch: ScratchCluster,
    document: &'a Document,
    exact: bool,
    plan: Plan,
    /// Resources whose type differs from the document's. In exact mode they are deleted, and
    /// created again by a later plan.
    replaced: BTreeSet<Guid>,
    /// The resources that are removed although the mode is not exact.
    withdrawn: BTreeSet<Guid>,
    /// Resources with a change that takes effect only when they come online.
    reconfigured: BTreeSet<Guid>,
}

impl Planner<'_> {
    /// Applies an operation to the scratch state. A refusal is recorded as a problem of `subject`;
    /// returns whether it succeeded.
    fn try_operation(&mut self, subject: impl Into<ProblemSubject>, operation: Operation) -> bool {
        let key = document_key(&operation);
        match self.scratch.apply_and_record(operation) {
            Ok(_) => true,
            Err(refusal) => {
                let property = refusal.facts.iter().find(|(name, _)| name == "Property");
                let key =
                    property.map(|(_, property)| property.as_str()).or(key).map(str::to_owned);
                self.plan.problems.push(Problem { key, ..Problem::new(subject, refusal.message) });
                false
            }
        }
    }

    /// Records a difference. Changes to an object that is already listed are merged into its entry.
    fn record_difference(&mut self, action: DiffAction, subject: &Subject, details: Vec<String>) {
        let existing =
            self.plan.differences.iter_mut().find(|existing| existing.subject == *subject);
        if action == DiffAction::Change
            && let Some(existing) = existing
        {
            existing.details.extend(details);
            return;
        }
        self.plan.differences.push(Difference { action, subject: subject.clone(), details });
    }

    fn skip(&mut self, subject: &Subject, reason: impl Into<String>) {
        self.plan.skipped.push(Problem::new(subject, reason));
    }

    /// Whether an object that the document lacks is to be deleted.
    fn removes(&self, kind: Kind, name: &str) -> bool {
        self.exact || self.is_withdrawn(kind, name)
    }

    fn is_withdrawn(&self, kind: Kind, name: &str) -> bool {
        !self.document.withdrawn.is_empty()
            && self.document.withdrawn_from(&Subject::object(kind, name)).contains(&Part::Whole)
    }

    /// Whether a part that the document lacks is to be removed. `part` makes one from its name.
    fn removes_part(&self, subject: &Subject, part: fn(String) -> Part, name: &str) -> bool {
        let parts = self.document.withdrawn_from(subject);
        self.exact || parts.contains(&part(fold(name)))
    }

    fn find_replaced(&mut self) {
        for (_, resource) in self.document.resources() {
            if !self.removes(Kind::Resource, &resource.name) {
                continue;
            }
            let state = &self.scratch.state;
            let Some(existing) = state.find_resource(&resource.name) else { continue };
            // A witness can be replaced after a change of quorum, but the cluster's name never can.
            let is_replaceable =
                !state.is_core_resource(existing.id) || state.is_quorum_resource(existing.id);
            if is_replaceable && !same(&existing.config.type_name, &resource.type_name) {
                self.plan.deferred.push(format!(
                    "resource '{}' is created again as a '{}'",
                    resource.name, resource.type_name
                ));
                self.replaced.insert(existing.id);
            }
        }
    }

    /// Decides what becomes of the resources that were reconfigured.
    fn find_outdated(&mut self) {
        let state = &self.scratch.state;
        for resource in self.reconfigured.iter().filter_map(|id| state.resources.get(id)) {
            let Some(before) = self.original.resources.get(&resource.id) else { continue };
            if !state.is_wanted(resource) {
                continue;
            }
            if matches!(before.state, ResourceState::Online | ResourceState::OnlinePending) {
                self.plan.outdated.push(resource.config.name.clone());
            } else if before.state == ResourceState::Failed {
                let options = Default::default();
                let resource = resource.id.into();
                self.plan.retries.push(Operation::OnlineResource { resource, options });
            }
        }
        self.plan.outdated.sort();
    }

    /// Plans the quorum change. One with a witness is left to the caller, who must wait until the
    /// witness is online.
    fn plan_quorum(&mut self) {
        let Some(wanted) = &self.document.quorum else { return };
        let state = &self.scratch.state;
        let current = state.chosen_quorum_resource().map(|resource| resource.config.name.clone());
        let is_same = match (&current, &wanted.witness) {
            (Some(current_name), Some(wanted_name)) => same(current_name, wanted_name),
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        };
        if is_same && same(state.quorum.model.name(), &wanted.model) {
            return;
        }

        let describe = |model: &str, witness: &Option<String>| match witness {
            Some(witness) => format!("{model} with '{witness}'"),
            None => model.to_owned(),
        };
        let change = format!(
            "{} -> {}",
            describe(state.quorum.model.name(), &current),
            describe(&wanted.model, &wanted.witness)
        );

        let Some(name) = &wanted.witness else {
            let node_majority =
                Operation::SetQuorum { resource: None, kind: None, size: 0, path: String::new() };
            if self.try_operation(&Subject::Quorum, node_majority) {
                self.record_difference(DiffAction::Change, &Subject::Quorum, vec![change]);
            }
            return;
        };

        let witness = match check_witness(state, wanted, name) {
            Ok(witness) => witness,
            Err(reason) => {
                self.plan.problems.push(Problem::new(ProblemSubject::Quorum, reason).at("witness"));
                return;
            }
        };
        let is_online = witness.state == ResourceState::Online;
        if !is_online {
            self.plan.deferred.push(format!("quorum will be configured when '{name}' is online"));
        }
        self.plan.quorum = Some(wanted.clone());
        self.record_difference(DiffAction::Change, &Subject::Quorum, vec![change]);
    }
}

/// Finds the witness, and checks that it suits the quorum model. Only the library of a custom type
/// knows whether it can be a witness.
fn check_witness<'a>(
    state: &'a ClusterState,
    quorum: &Quorum,
    name: &str,
) -> Result<&'a Resource, String> {
    let Some(witness) = state.find_resource(name) else {
        return Err(format!("there is no resource '{name}' to use as the witness"));
    };
    let type_name = &witness.config.type_name;
    let is_built_in = state.built_in_property_table(type_name).is_some();
    let kind = witness.config.class.witness();
    if is_built_in && kind.is_none() && !same(type_name, built_in_types::LOCAL_QUORUM) {
        return Err(format!(
            "'{name}' is a {type_name}; use a Physical Disk, a File Share Witness or a Cloud Witness"
        ));
    }

    let request = SetQuorum {
        quorum_type: Some(quorum.model.clone()),
        quorum_resource: Some(name.to_owned()),
        ..SetQuorum::default()
    };
    request.operation(state, kind).map_err(|refusal| refusal.message)?;
    Ok(witness)
}

/// The key of a document that an operation applies, if it applies a list of related objects.
fn document_key(operation: &Operation) -> Option<&'static str> {
    if matches!(operation, Operation::SetDependencies { .. } | Operation::SetProviders { .. }) {
        Some("depends_on")
    } else if matches!(operation, Operation::SetPreferredOwners { .. }) {
        Some("preferred_owners")
    } else if matches!(
        operation,
        Operation::AddPossibleOwner { .. } | Operation::RemovePossibleOwner { .. }
    ) {
        Some("possible_owners")
    } else {
        None
    }
}

/// Finds an object by kind and name.
fn find_object(state: &ClusterState, kind: Kind, name: &str) -> Option<Object> {
    // Not `ClusterState::find_object`, whose refusal lists all other names.
    match kind {
        Kind::Group => state.find_group(name).map(|group| Object::Group(group.id)),
        Kind::Resource => state.find_resource(name).map(|resource| Object::Resource(resource.id)),
        Kind::Cluster
        | Kind::Node
        | Kind::ResourceType
        | Kind::Network
        | Kind::NetInterface
        | Kind::GroupSet
        | Kind::AffinityRule => {
            let all = state.objects(kind);
            wolfden_api::names::find(all.iter(), name, |(_, object_name)| object_name)
                .map(|(object, _)| object.clone())
        }
    }
}

fn format_names(names: Vec<String>) -> String {
    if names.is_empty() { "nobody".to_owned() } else { names.join(", ") }
}
