//! Changing the witness, with the results of Set-ClusterQuorum. The service and the simulator both
//! run this procedure; `SetClusterQuorumResource` is only its third step.
//!
//! 1. For a folder, the File Share Witness resource is created, or the existing one gets the path.
//! 2. The new witness is brought online. A disk of Available Storage first moves to the core
//!    group's node, so that it can join that group.
//! 3. The quorum configuration changes. If this or an earlier step fails, the steps are undone,
//!    except for that move. If the failing witness has made the core group fail over, that group
//!    moves back.
//! 4. The resource of a previous file share or cloud witness is deleted.

use std::collections::VecDeque;

use wolfden_api::built_in_types::{Class, FILE_SHARE_WITNESS};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Operation, Refusal, RequestError, Witness};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::{ClusterState, Group, NodeState, Resource, ResourceState};

use crate::admin_command::verbs::{GroupChange, Named, ResourceChange};
use crate::admin_command::{AdminCommand, CommandLine};
use crate::lookup;
use crate::request::SetQuorum;

const SHARE_PATH: &str = "SharePath";
/// How long a previous witness may take to lose its vote, in seconds.
const HANDOVER_WAIT_S: u32 = 30;

/// A change of the witness in progress. Call [`next_step`](Self::next_step) until it returns
/// `None`, report any error to [`fail`](Self::fail), and then call [`finish`](Self::finish).
#[derive(Debug, Default)]
pub struct WitnessProcedure {
    tasks: VecDeque<Task>,
    /// What would undo the tasks so far, last first.
    undo: VecDeque<Task>,
    error: Option<RequestError>,
    /// The quorum configuration has changed, so an error is only worth a note.
    is_committed: bool,
}

/// What the caller has to carry out.
#[derive(Debug)]
pub enum WitnessStep {
    Run(CommandLine),
    /// Commit the operation, and wait up to `wait` seconds for the votes to follow it.
    Commit {
        operation: Operation,
        wait: Option<u32>,
    },
}

#[derive(Debug)]
enum Task {
    Run(AdminCommand),
    RequireOnline(String),
    /// A resource must not be stopped while quorum may still depend on its vote.
    RequireRetired(Guid),
    Select {
        settings: SetQuorum,
        kind: Option<Witness>,
        wait: Option<u32>,
    },
    /// Moves the core group to this node, unless it is there already or cannot go there.
    ReturnCoreGroup(NodeId),
    /// From here on, a failure is undone by these tasks, followed by those registered earlier.
    UndoWith(Vec<Task>),
    Committed,
}

impl SetQuorum {
    /// The existing resource that is to be the witness. Ask its library for its kind before
    /// planning. `None` for Node Majority and for a folder.
    ///
    /// # Errors
    /// As [`SetQuorum::witness`].
    pub fn named_witness<'a>(
        &self,
        state: &'a ClusterState,
    ) -> Result<Option<&'a Resource>, Refusal> {
        if self.folder(state).is_some() { Ok(None) } else { self.witness(state) }
    }

    /// The command line has one option for a share's resource and for its folder.
    fn folder(&self, state: &ClusterState) -> Option<&String> {
        let is_share = self.model() == Ok(Some(Model::NodeAndFileShareMajority));
        let is_folder = |name: &&String| {
            is_share && name.contains(['/', '\\']) && state.find_resource(name).is_none()
        };
        self.share_path.as_ref().or(self.quorum_resource.as_ref().filter(is_folder))
    }
}

impl WitnessProcedure {
    /// `kind` is that of the [`named_witness`](SetQuorum::named_witness), and `share_type` is the
    /// type for a new file share witness.
    ///
    /// # Errors
    /// The settings contradict each other, or do not suit the witness.
    pub fn plan(
        state: &ClusterState,
        mut settings: SetQuorum,
        mut kind: Option<Witness>,
        share_type: &str,
    ) -> Result<WitnessProcedure, Refusal> {
        if settings.share_path.is_some() && settings.quorum_resource.is_some() {
            let text = "Specify either QuorumResource or SharePath.";
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        }
        if settings.share_path.is_some()
            && let Some(model) = settings.model()?
            && model != Model::NodeAndFileShareMajority
        {
            let text = format!("{model} has no file share witness. Leave SharePath out.");
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        }

        let mut procedure = WitnessProcedure::default();
        let core = state.groups.values().find(|group| group.is_core());
        procedure.undo.extend(core.map(|core| Task::ReturnCoreGroup(core.owner)));
        if let Some(folder) = settings.folder(state) {
            settings.quorum_resource = Some(procedure.prepare_share(state, folder, share_type)?);
            kind = Some(Witness::FileShare);
        } else {
            // Start nothing for settings that will be refused.
            settings.operation(state, kind)?;
            if let Some(witness) = settings.witness(state)? {
                procedure.prepare_resource(state, witness);
                settings.quorum_resource = Some(witness.config.name.clone());
            }
        }

        let obsolete = state.chosen_quorum_resource().filter(|previous| {
            previous.config.class.is_witness_only()
                && !settings.keep_previous
                && settings.quorum_resource.as_ref() != Some(&previous.config.name)
        });
        let wait = obsolete.map(|_| HANDOVER_WAIT_S);
        procedure.tasks.extend([Task::Select { settings, kind, wait }, Task::Committed]);
        if let Some(previous) = obsolete {
            procedure.tasks.push_back(Task::RequireRetired(previous.id));
            procedure.tasks.extend(delete(&previous.config.name));
        }
        Ok(procedure)
    }

    /// Deletes this resource, which was created for the change, if the change fails.
    pub fn delete_on_failure(&mut self, resource: &str) {
        self.undo_first(delete(resource).into());
    }

    fn undo_first(&mut self, tasks: Vec<Task>) {
        for task in tasks.into_iter().rev() {
            self.undo.push_front(task);
        }
    }

    /// The next step. `state` must include the effects of the previous one.
    pub fn next_step(&mut self, state: &ClusterState) -> Option<WitnessStep> {
        loop {
            let task = self.tasks.pop_front()?;
            match self.start(task, state) {
                Ok(Some(step)) => return Some(step),
                Ok(None) => {}
                Err(refusal) => self.fail(refusal.into()),
            }
        }
    }

    /// Reports that the last step has failed. The following steps undo the change.
    pub fn fail(&mut self, error: RequestError) {
        self.tasks = std::mem::take(&mut self.undo);
        if matches!(error, RequestError::Unknown(_)) {
            // The step may still take effect, so nothing can safely be undone.
            self.tasks.clear();
        }

        // A refusal promises that nothing has changed, which no longer holds if undoing fails.
        self.error = Some(match self.error.take() {
            Some(first) => RequestError::unknown(format!(
                "{first} The previous configuration could not be restored: {error}"
            )),
            None => error,
        });
    }

    /// Returns a note if the previous witness could not be deleted.
    ///
    /// # Errors
    /// The reason why the quorum configuration was not changed.
    pub fn finish(self) -> Result<Option<String>, RequestError> {
        match self.error {
            Some(error) if self.is_committed => {
                Ok(Some(format!("The previous witness was not deleted. {error}")))
            }
            Some(error) => Err(error),
            None => Ok(None),
        }
    }

    fn start(&mut self, task: Task, state: &ClusterState) -> Result<Option<WitnessStep>, Refusal> {
        match task {
            Task::Run(command) => return Ok(Some(WitnessStep::Run(command.waiting()))),
            Task::Select { settings, kind, wait } => {
                return Ok(Some(WitnessStep::Commit {
                    operation: settings.operation(state, kind)?,
                    wait,
                }));
            }
            Task::RequireOnline(name) => {
                let resource = lookup::resource(state, &name)?;
                if resource.state != ResourceState::Online {
                    let reason = state.waiting_reasons(resource).into_iter().next();
                    let reason = reason.unwrap_or_else(|| "see `cluster log`".to_owned());
                    let text =
                        format!("The witness '{name}' could not be brought online: {reason}.");
                    return Err(Refusal::new(win32::ERROR_QUORUM_RESOURCE_ONLINE_FAILED, text));
                }
            }
            Task::RequireRetired(id) if state.is_quorum_resource(id) => {
                let text = format!(
                    "'{}' still has a vote. Start more nodes first.",
                    state.resource_name(id)
                );
                return Err(Refusal::new(win32::ERROR_INVALID_OPERATION_ON_QUORUM, text));
            }
            Task::RequireRetired(_) => {}
            Task::ReturnCoreGroup(id) => {
                let core = state.groups.values().find(|group| group.is_core());
                let node = state.nodes.get(&id);
                let can_host = node.is_some_and(|node| node.state == NodeState::Up && !node.paused);
                if can_host && let Some(core) = core.filter(|core| core.owner != id) {
                    return self.start(move_group(state, core, id), state);
                }
            }
            Task::UndoWith(tasks) => self.undo_first(tasks),
            Task::Committed => {
                self.is_committed = true;
                self.undo.clear();
            }
        }
        Ok(None)
    }

    fn prepare_resource(&mut self, state: &ClusterState, witness: &Resource) {
        let group = &state.groups[&witness.group];
        if group.is_available_storage()
            && let Some(core) = state.groups.values().find(|group| group.is_core())
            && core.owner != group.owner
        {
            self.tasks.push_back(move_group(state, group, core.owner));
        }

        let name = &witness.config.name;
        if !state.is_wanted(witness) {
            self.tasks.push_back(Task::UndoWith(vec![take_offline(name)]));
        }
        if witness.state != ResourceState::Online {
            self.tasks.extend(bring_online(name));
        }
    }

    /// Returns the name of the resource. A cluster has at most one file share witness.
    fn prepare_share(
        &mut self,
        state: &ClusterState,
        folder: &str,
        share_type: &str,
    ) -> Result<String, Refusal> {
        let mut candidates =
            state.chosen_quorum_resource().into_iter().chain(state.resources.values());
        let Some(share) = candidates.find(|resource| resource.config.class == Class::ShareWitness)
        else {
            let name = FILE_SHARE_WITNESS;
            let core = state.groups.values().find(|group| group.is_core());
            let core = core.ok_or_else(|| state.not_found(Kind::Group, "Cluster Group"))?;
            self.tasks.push_back(Task::Run(AdminCommand::Resource(ResourceChange::Create {
                name: name.to_owned(),
                group: core.config.name.clone(),
                resource_type: share_type.to_owned(),
                parameters: vec![format!("{SHARE_PATH}={folder}")],
                properties: Vec::new(),
                separate_monitor: false,
            })));
            self.tasks.push_back(Task::UndoWith(delete(name).into()));
            self.tasks.extend(bring_online(name));
            return Ok(name.to_owned());
        };

        let name = &share.config.name;
        let old_folder = state.hive.sz(&Object::Resource(share.id).parameters_key(), SHARE_PATH);
        if old_folder.as_deref() == Some(folder) {
            self.prepare_resource(state, share);
            return Ok(name.clone());
        }

        // Its node has to accept the new path, and the old one again if the change fails.
        let owner = &state.nodes[&state.groups[&share.group].owner];
        if owner.state != NodeState::Up {
            let text = format!(
                "'{name}' is on node '{}', which is down. Try again when its group has failed over.",
                owner.config.name
            );
            return Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text));
        }

        // The witness must not vote while its path changes.
        if state.chosen_quorum_resource().is_some_and(|chosen| chosen.id == share.id) {
            let none = SetQuorum {
                max_quorum_log_size: Some(Model::NodeMajority.size()),
                ..SetQuorum::default()
            };
            let current = SetQuorum { quorum_resource: Some(name.clone()), ..SetQuorum::default() }
                .or_current(state);
            let wait = Some(HANDOVER_WAIT_S);
            self.tasks.extend([
                Task::Select { settings: none, kind: None, wait },
                Task::UndoWith(vec![Task::Select {
                    settings: current,
                    kind: Some(Witness::FileShare),
                    wait,
                }]),
            ]);
        }
        self.tasks.push_back(Task::RequireRetired(share.id));

        if state.is_wanted(share) {
            self.tasks.push_back(Task::UndoWith(bring_online(name).into()));
        }
        self.tasks.extend(set_folder(name, folder));
        self.tasks.push_back(Task::UndoWith(match old_folder {
            Some(old_folder) => set_folder(name, &old_folder).into(),
            None => vec![take_offline(name)],
        }));
        self.tasks.extend(bring_online(name));
        Ok(name.clone())
    }
}

fn move_group(state: &ClusterState, group: &Group, to: NodeId) -> Task {
    Task::Run(AdminCommand::Group(GroupChange::Move {
        name: group.config.name.clone(),
        to: Some(state.node_name(to)),
        node: None,
        ignore_locked: false,
    }))
}

fn bring_online(name: &str) -> [Task; 2] {
    let online = ResourceChange::Online { name: name.to_owned(), ignore_locked: false };
    [Task::Run(AdminCommand::Resource(online)), Task::RequireOnline(name.to_owned())]
}

fn take_offline(name: &str) -> Task {
    Task::Run(AdminCommand::Resource(ResourceChange::Offline {
        name: name.to_owned(),
        force: false,
        temporary: false,
        ignore_locked: false,
    }))
}

fn set_folder(name: &str, folder: &str) -> [Task; 2] {
    let values = [(SHARE_PATH.to_owned(), folder.to_owned())];
    [
        take_offline(name),
        Task::Run(AdminCommand::set_parameters(Kind::Resource, name.to_owned(), &values)),
    ]
}

fn delete(name: &str) -> [Task; 2] {
    let delete = ResourceChange::Delete(Named { name: name.to_owned() });
    [take_offline(name), Task::Run(AdminCommand::Resource(delete))]
}
