//! Dispatches each command to the function that carries it out. The names in an operation are
//! resolved here, against the state that the operation changes.
//!
//! The *proposer* is the node that submitted the command to the replicated log.

use wolfden_api::codes::win32;
use wolfden_api::{NodeId, NodeRef, Operation, Refusal};

use super::admin::groups::ORDINARY_GROUP;
use super::command::{Command, CommandOutput, NodeCommand};
use super::effects::Effects;
use super::model::cluster_state::ClusterState;
use super::origin::Trigger;
use super::policy::call_arguments::Scope;

impl ClusterState {
    /// Carries out a command, or refuses it and changes nothing.
    pub(super) fn execute(
        &mut self,
        proposer: NodeId,
        command: &Command,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        // This comes first, because a rollback would discard the event that a lock logs.
        self.check_locks(command, effects)?;
        if !changes_configuration(command) {
            return self.execute_unchecked(proposer, command, effects);
        }
        self.change_configuration(effects, |state, effects| {
            state.execute_unchecked(proposer, command, effects)
        })
    }

    /// What a client's request would return now. Changes nothing.
    ///
    /// # Errors
    /// The refusal that the request would get.
    pub fn dry_run(&self, operation: Operation) -> Result<CommandOutput, Refusal> {
        let proposer = self.nodes.keys().next().copied().unwrap_or(NodeId(1));
        self.clone().execute(proposer, &operation.into(), &mut Effects::new(self.applied, self.at))
    }

    fn execute_unchecked(
        &mut self,
        proposer: NodeId,
        command: &Command,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        match command {
            Command::Client(operation) | Command::Service(operation) => {
                self.execute_operation(proposer, operation, effects)
            }
            Command::Node(command) => self.execute_node_command(proposer, command, effects),
            // The output is that of the last command.
            Command::Batch(commands) => {
                commands.iter().try_fold(CommandOutput::Done, |_, command| {
                    self.check_locks(command, effects)?;
                    self.execute_unchecked(proposer, command, effects)
                })
            }
        }
    }

    /// Carries out a client's request, after checking that the rules for shared volumes allow it.
    fn execute_operation(
        &mut self,
        proposer: NodeId,
        operation: &Operation,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        effects.begin(Trigger::Request);
        self.check_volume_rules(operation)?;
        match operation {
            Operation::StopCluster => Ok(self.stop_cluster(effects)),
            Operation::UpdateLevel => self.update_level(),
            Operation::SetQuorum { resource: None, kind: _, size, path } => {
                self.set_quorum(None, *size, path, effects)
            }
            Operation::SetQuorum { resource: Some(resource), kind, size, path } => {
                let unknown_kind = || {
                    Refusal::new(
                        win32::ERROR_INVALID_PARAMETER,
                        "The witness type was not specified.",
                    )
                };
                let witness = (self.resolve_resource(resource)?, kind.ok_or_else(unknown_kind)?);
                self.checked_step(effects, |state, effects| {
                    state.set_quorum(Some(witness), *size, path, effects)
                })
                .map_err(|refusal| match refusal.code {
                    // This call has its own code for a disk in maintenance mode (MS-CMRP 3.1.4.2.7).
                    win32::ERROR_CLUSTER_INVALID_REQUEST => {
                        refusal.with_code(win32::ERROR_INVALID_STATE)
                    }
                    _ => refusal,
                })
            }
            Operation::SetNetworkPriorities { networks } => {
                let networks = networks.iter().map(|network| self.resolve_network(network));
                self.set_network_priorities(&networks.collect::<Result<Vec<_>, _>>()?, effects)
            }

            Operation::PauseNode { node, drain, target } => self.pause_node(
                self.resolve_node(node)?,
                *drain,
                self.resolve_target(target.as_ref())?,
                effects,
            ),
            Operation::ResumeNode { node, failback } => {
                self.resume_node(self.resolve_node(node)?, *failback, effects)
            }
            Operation::EvictNode { node } => self.evict_node(self.resolve_node(node)?, effects),
            Operation::ClearQuarantine { node } => {
                self.clear_quarantine(self.resolve_node(node)?, effects)
            }

            // The proposer becomes the owner, and its request may arrive after its eviction.
            Operation::CreateGroup { .. } if !self.nodes.contains_key(&proposer) => {
                Err(Refusal::new(
                    win32::ERROR_CLUSTER_NODE_NOT_MEMBER,
                    "This node has been evicted. Create the group on another node.",
                ))
            }
            Operation::CreateGroup { id, name, group_type } => self.create_group(
                *id,
                name,
                group_type.unwrap_or(ORDINARY_GROUP),
                proposer,
                effects,
            ),
            Operation::DeleteGroup { group, force } => {
                self.delete_group(self.resolve_group(group)?, *force, effects)
            }
            Operation::SetPreferredOwners { group, nodes } => {
                let group = self.resolve_group(group)?;
                let nodes = nodes
                    .iter()
                    .map(|node| self.resolve_node(node))
                    .collect::<Result<Vec<_>, _>>()?;
                self.set_preferred_owners(group, &nodes, effects)
            }
            Operation::OnlineGroup { group, node, options } => {
                let group = self.resolve_group(group)?;
                let node = self.resolve_target(node.as_ref())?;
                self.with_options(Scope::Group(group), options, |state| {
                    state.online_group(group, node, effects)
                })
            }
            Operation::OfflineGroup { group, options } => {
                let group = self.resolve_group(group)?;
                self.with_options(Scope::Group(group), options, |state| {
                    state.offline_group(group, effects)
                })
            }
            Operation::MoveGroup { group, to, options } => self.request_move(
                self.resolve_group(group)?,
                self.resolve_target(to.as_ref())?,
                options,
                effects,
            ),
            Operation::CancelMove { group } => {
                self.cancel_move(self.resolve_group(group)?, effects)
            }

            Operation::CreateSet { set, name, settings } => {
                self.create_set(set, name, settings, effects)
            }
            Operation::DeleteSet { set } => self.delete_set(set, effects),
            Operation::AddToSet { set, group, domains } => {
                self.add_to_set(set, self.resolve_group(group)?, *domains, effects)
            }
            Operation::RemoveFromSet { set, group } => {
                self.remove_from_set(set.as_ref(), self.resolve_group(group)?, effects)
            }
            Operation::MoveToSet { set, group } => {
                self.move_to_set(set, self.resolve_group(group)?, effects)
            }
            Operation::SetProviders { dependent, change } => {
                self.set_providers(dependent, change, effects)
            }

            Operation::CreateResource { id, group, name, type_name, separate_monitor } => {
                let group = self.resolve_group(group)?;
                let type_name = self.resolve_type(type_name)?;
                self.create_resource(*id, group, name, &type_name, *separate_monitor, effects)
            }
            Operation::DeleteResource { resource } => {
                self.delete_resource(self.resolve_resource(resource)?, effects)
            }
            Operation::OnlineResource { resource, options } => {
                let resource = self.resolve_resource(resource)?;
                self.with_options(Scope::WithProviders(resource), options, |state| {
                    state.online_resource(resource, effects)
                })
            }
            Operation::OfflineResource { resource, force, options } => {
                let resource = self.resolve_resource(resource)?;
                self.with_options(Scope::WithDependents(resource), options, |state| {
                    state.offline_resource(resource, *force, options, effects)
                })
            }
            Operation::FailResource { resource } => {
                self.fail_resource(self.resolve_resource(resource)?, effects)
            }
            Operation::RestartResource { resource } => {
                let resource = self.resolve_resource(resource)?;
                self.restart_on_request(resource, effects)
            }
            Operation::ChangeResourceGroup { resource, group } => {
                let resource = self.resolve_resource(resource)?;
                let group = self.resolve_group(group)?;

                if self.group(group)?.is_shared_volume() {
                    return self.share_disk_in(resource, group, effects);
                }
                self.change_resource_group(resource, group, effects)
            }
            Operation::ShareDisk { resource, volume } => {
                self.share_disk(self.resolve_resource(resource)?, volume.as_deref(), effects)
            }
            Operation::UnshareDisk { resource } => {
                self.unshare_disk(self.resolve_resource(resource)?, effects)
            }
            Operation::AddDependency { dependent, provider } => self.add_dependency(
                self.resolve_resource(dependent)?,
                self.resolve_resource(provider)?,
                effects,
            ),
            Operation::RemoveDependency { dependent, provider } => self.remove_dependency(
                self.resolve_resource(dependent)?,
                self.resolve_resource(provider)?,
                effects,
            ),
            Operation::SetDependencies { dependent, expression } => {
                self.set_dependencies(self.resolve_resource(dependent)?, expression, effects)
            }
            Operation::AddPossibleOwner { resource, node } => self.add_possible_owner(
                self.resolve_resource(resource)?,
                self.resolve_node(node)?,
                effects,
            ),
            Operation::RemovePossibleOwner { resource, node } => self.remove_possible_owner(
                self.resolve_resource(resource)?,
                self.resolve_node(node)?,
                effects,
            ),
            Operation::AddCheckpoint { resource, key, content } => {
                self.add_checkpoint(self.resolve_resource(resource)?, key, content, effects)
            }
            Operation::DeleteCheckpoint { resource, key } => {
                self.delete_checkpoint(self.resolve_resource(resource)?, key, effects)
            }

            Operation::CreateType { name, display_name, dll_name, looks_alive_ms, is_alive_ms } => {
                self.create_type(
                    name,
                    display_name,
                    dll_name,
                    *looks_alive_ms,
                    *is_alive_ms,
                    effects,
                )
            }
            Operation::DeleteType { name } => self.delete_type(&self.resolve_type(name)?, effects),

            Operation::Rename { object, name } => self.rename(object, name, effects),
            Operation::SetProperties { object, values } => {
                self.set_properties(object, values, effects)
            }
            Operation::SetPrivate { object, values } => {
                self.set_private_properties(object, values, effects)
            }

            Operation::Registry { batch } => self.apply_registry_batch(batch, effects),
            Operation::DeleteRegistryValue { key, name } => {
                self.delete_registry_value(key, name, effects)
            }
            Operation::Import { text, exact } => self.import(text, *exact, effects),
        }
    }

    /// Carries out a command that comes from a node itself, such as a membership change or a
    /// resource's status report.
    fn execute_node_command(
        &mut self,
        proposer: NodeId,
        command: &NodeCommand,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        effects.origin = self.origin_of(command, effects.index);
        match command {
            NodeCommand::AddNode { name, address } => self.add_node(name, address, effects),
            NodeCommand::JoinNode { name, address, claim } => {
                self.join_node(name, address, *claim, effects)
            }
            NodeCommand::ClusterStarts { node, seen_index: seen } => {
                Ok(self.on_cluster_start(*node, *seen, effects))
            }
            NodeCommand::NodeStarted { node, incarnation, address, version } => {
                self.on_node_started(*node, *incarnation, address, version, effects)
            }
            NodeCommand::NodeLeaving { node, incarnation, drain } => {
                self.on_node_leaving(*node, *incarnation, *drain, effects)
            }
            NodeCommand::NodeLeft { node, incarnation } => {
                self.on_node_left(*node, *incarnation, effects)
            }
            NodeCommand::NodeDown { node, incarnation, removal } => {
                self.on_node_down(*node, *incarnation, *removal, effects)
            }
            NodeCommand::NodeFenced { node, incarnation, down_at, isolation_delay } => {
                self.on_node_fenced(*node, *incarnation, *down_at, *isolation_delay, effects)
            }
            NodeCommand::NodeSelfFenced { node, down_at } => {
                self.on_node_self_fenced(*node, *down_at, effects)
            }
            NodeCommand::ResourcesLost { node, incarnation } => {
                self.on_resources_lost(*node, *incarnation, effects)
            }
            NodeCommand::NodeReturned { node, incarnation, running } => {
                self.on_node_returned(*node, *incarnation, running, effects)
            }
            NodeCommand::SetInterfaces { node, addresses } => self
                .atomically(effects, |state, _, effects| {
                    state.set_interfaces(*node, addresses, effects)
                }),
            NodeCommand::SetDiskConnectivity { node, is_connected } => {
                self.set_disk_connectivity(*node, *is_connected)
            }
            NodeCommand::ForgetFailures => self.forget_failures(effects),
            // `receive_upgrade_part` has taken it, because it replaces the whole state.
            NodeCommand::Upgrade(_) => Ok(CommandOutput::Done),
            NodeCommand::LinksChanged { lost } => Ok(self.on_links_changed(lost, effects)),
            NodeCommand::MediaChanged { node, disconnected } => {
                self.on_media_changed(*node, disconnected, effects)
            }
            NodeCommand::WitnessHosted { node, incarnation, voter, epoch } => {
                self.on_witness_hosted(*node, *incarnation, *voter, *epoch, effects)
            }
            NodeCommand::WitnessLeft { node, epoch } => {
                self.on_witness_left(*node, Some(*epoch));
                Ok(CommandOutput::Done)
            }
            NodeCommand::RenewWitness { voter } => self.renew_witness(*voter, effects),
            NodeCommand::QuorumForced { node, incarnation: _, lineage } => {
                self.on_quorum_forced(*node, *lineage, effects)
            }
            NodeCommand::Report { resource, generation, status } => {
                self.on_resource_report(*resource, *generation, status.clone(), effects);
                Ok(CommandOutput::Done)
            }
            NodeCommand::DrainAnswered { resource, round, code } => {
                self.on_drain_check_response(*resource, *round, *code, effects);
                Ok(CommandOutput::Done)
            }
            NodeCommand::LockResource { resource, reason } => {
                self.lock_resource(*resource, *reason, proposer, effects)
            }
            NodeCommand::EmbeddedFailure { resource, code } => {
                self.on_embedded_failure(*resource, *code, proposer, effects)
            }
            NodeCommand::LibraryChecked { resource, error } => {
                self.on_library_checked(*resource, proposer, error.as_deref(), effects);
                Ok(CommandOutput::Done)
            }
            // `at` is not needed: the entry's own timestamp is no earlier, unless `at` was wrong.
            NodeCommand::Tick { at: _ } => {
                self.fire_due_timers(effects);
                Ok(CommandOutput::Done)
            }
            NodeCommand::ExpirePreviousTimeouts { index } => {
                self.expire_previous_timeouts(*index);
                Ok(CommandOutput::Done)
            }
            NodeCommand::SetUtcOffset { node, minutes } => {
                self.set_utc_offset(*node, *minutes, effects);
                Ok(CommandOutput::Done)
            }
            NodeCommand::SetStatusDetails { resource, details } => {
                self.set_status_details(*resource, details, proposer)
            }
            NodeCommand::RaiseTypeNotification { type_name, payload } => {
                self.raise_type_notification(type_name, payload)
            }
        }
    }

    /// Makes a change of several steps. If it is refused, the state and the effects are as before.
    /// `change` also gets the earlier state.
    pub(super) fn atomically(
        &mut self,
        effects: &mut Effects,
        change: impl FnOnce(
            &mut ClusterState,
            &ClusterState,
            &mut Effects,
        ) -> Result<CommandOutput, Refusal>,
    ) -> Result<CommandOutput, Refusal> {
        // The notices are set aside so that they are not cloned. Their count is enough to roll
        // back.
        let notices = std::mem::take(&mut effects.notices);
        let before = self.clone();
        let mut saved_effects = effects.clone();
        let count = notices.len();
        effects.notices = notices;

        let result = change(self, &before, effects);
        if result.is_err() {
            saved_effects.notices = effects.notices.drain(..count).collect();
            *self = before;
            *effects = saved_effects;
        }
        result
    }

    pub(super) fn resolve_target(&self, node: Option<&NodeRef>) -> Result<Option<NodeId>, Refusal> {
        node.map(|node| self.resolve_node(node)).transpose()
    }
}

/// False for the frequent commands that only start, stop or move something, and for what nodes
/// report, which must not be refused. Those are spared the copy of the state.
fn changes_configuration(command: &Command) -> bool {
    match command {
        Command::Client(operation) | Command::Service(operation) => !matches!(
            operation,
            Operation::OnlineGroup { .. }
                | Operation::OfflineGroup { .. }
                | Operation::MoveGroup { .. }
                | Operation::OnlineResource { .. }
                | Operation::OfflineResource { .. }
                | Operation::RestartResource { .. }
                | Operation::FailResource { .. }
        ),
        Command::Node(command) => {
            matches!(command, NodeCommand::AddNode { .. } | NodeCommand::JoinNode { .. })
        }
        Command::Batch(_) => true,
    }
}
