//! Nodes join, start, fall silent, are fenced, leave and are evicted (reference 2.8, 7.1).
//!
//! An *incarnation* is one run of a node's Cluster service. A node that is down is *fenced* once
//! its resources are certain to have stopped, apart from those that may keep running while the node
//! is isolated.

pub(crate) mod cluster_shutdown;
pub(crate) mod cold_start;
mod eviction;
pub(crate) mod heartbeat_settings;
mod isolation;
pub(crate) mod network;
pub(crate) mod network_health;
pub(crate) mod quarantine;
pub(crate) mod quorum;
pub(crate) mod replacement;
pub(crate) mod witness_location;

use wolfden_api::codes::events::{EVENT_JOINING_NODE_QUARANTINED, EVENT_NODE_DOWN};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Level, Millis, NodeId, Refusal, names};

use super::command::{CommandOutput, Removal, RemovalCause};
use super::effects::Effects;
use super::limits;
use super::model::cluster_state::{ClusterState, DrainStatus, Node, NodeState};
use super::properties::typed_config::NodeConfig;
use crate::replica::VoterId;
use crate::state::properties::common;
use crate::{Change, Component};

/// The key that holds, by name, the ids of the nodes that a new cluster still expects.
pub(in crate::state) const RESERVED_IDS_KEY: &str = "ReservedNodeIds";

impl ClusterState {
    /// A node by id.
    pub(super) fn node(&self, id: NodeId) -> Result<&Node, Refusal> {
        self.nodes.get(&id).ok_or_else(|| {
            Refusal::new(
                win32::ERROR_CLUSTER_NODE_NOT_FOUND,
                format!("There is no node with id {id}."),
            )
            .with_fact("Node", id)
        })
    }

    /// A node by id or case-insensitive name.
    #[must_use]
    pub fn find_node(&self, name: &str) -> Option<&Node> {
        let by_name = names::find(self.nodes.values(), name, |n| &n.config.name);
        by_name.or_else(|| name.parse().ok().and_then(|id| self.nodes.get(&NodeId(id))))
    }

    /// Adds a new node, or readmits a known one with an empty store. Either way it gets a new voter
    /// id, because a voter id belongs to one store (docs/internals/witness.md).
    pub(super) fn add_node(
        &mut self,
        name: &str,
        address: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        super::check_name(Kind::Node, name)?;
        let voter = VoterId(self.next_voter);
        let reserved = self.hive.dword(RESERVED_IDS_KEY, name).map(NodeId);
        let id = match self.member_named(name)? {
            Some(node) if node.state == NodeState::Up => {
                return Err(Refusal::new(
                    win32::ERROR_CLUSTER_NODE_EXISTS,
                    format!(
                        "Node '{name}' is already an active member. Choose another name, or stop \
                         that node first."
                    ),
                )
                .with_fact("Node", name));
            }
            Some(node) => node.id,
            None => {
                self.check_add_evict_delay(name, effects)?;
                let all_ids = || (1..).map(NodeId).take(limits::NODES);
                let reserved = reserved.filter(|id| all_ids().any(|valid| valid == *id));
                let mut candidates = reserved.into_iter().chain(all_ids());
                let Some(free) = candidates.find(|id| !self.nodes.contains_key(id)) else {
                    return Err(Refusal::new(
                        win32::ERROR_CLUSTER_TOO_MANY_NODES,
                        format!("The cluster has {} nodes, which is the limit.", limits::NODES),
                    ));
                };
                free
            }
        };

        let path = Object::Node(id).key();
        let mut batch = Batch::at("")
            .create_key(&path)
            .set_value(common::node::NODE_NAME, Value::sz(name))
            .set_value("Address", Value::sz(address));
        // A known node keeps the interfaces that it has reported: it may have none on the first
        // network.
        let networks = &self.config.networks;
        let are_reported =
            |network: &network::Network| networks.len() > 1 || network.subnet.is_some();
        let keeps_interfaces =
            networks.iter().any(|network| are_reported(network) && network.has_node(id));
        if !keeps_interfaces {
            batch = network::create_interface(batch, self.config.id, id, name, address);
        }
        if reserved.is_some() {
            let is_last =
                self.hive.key(RESERVED_IDS_KEY).is_some_and(|key| key.values().count() == 1);
            batch = if is_last {
                batch.delete_tree(RESERVED_IDS_KEY)
            } else {
                batch.create_key(RESERVED_IDS_KEY).delete_value(name)
            };
        }
        self.try_write_hive(&batch, effects)?;

        // The member's machine runs nothing, and nothing else would fence it if it never started.
        if let Some(&Node { incarnation, down_at, .. }) = self.nodes.get(&id) {
            self.on_node_fenced(id, incarnation, down_at, Millis(0), effects)?;
        }

        self.next_voter += 1;
        let config = NodeConfig::read(&self.hive, id);
        match self.nodes.get_mut(&id) {
            Some(node) => {
                node.config = config;
                node.voter = voter;
                node.state = NodeState::Joining;
                // Commands about the previous incarnation must not match the new store.
                node.incarnation = 0;
            }
            None => {
                self.nodes.insert(id, Node::new(id, config, voter));
            }
        }

        effects.log_node(
            Level::Information,
            Component::Node,
            name,
            format!("Node '{name}' joins as node {id}."),
        );
        Ok(CommandOutput::Node { node: id, voter })
    }

    /// Handles the start of a node's service. Nothing of an earlier incarnation is running.
    pub(super) fn on_node_started(
        &mut self,
        id: NodeId,
        incarnation: u64,
        address: &str,
        version: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        if let Some(node) = self.nodes.get_mut(&id)
            && !version.is_empty()
        {
            node.program_version = Some(version.to_owned());
        }
        self.admit_node(id, incarnation, address, &[], effects)
    }

    /// Makes an incarnation a member. `running` lists the resources that kept running while it was
    /// isolated.
    pub(super) fn admit_node(
        &mut self,
        id: NodeId,
        incarnation: u64,
        address: &str,
        running: &[Guid],
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let node = self.node(id)?;
        // An incarnation that is shutting down does not rejoin, even if it was declared down and
        // came back.
        if node.incarnation == incarnation && (node.state == NodeState::Up || node.leaving) {
            self.record_admission(id, effects);
            return Ok(CommandOutput::Done);
        }

        let name = node.config.name.clone();
        if node.quarantined_until.is_some() {
            let text =
                effects.log_event::<EVENT_JOINING_NODE_QUARANTINED>(&[&name]).text().into_owned();
            return Err(
                Refusal::new(win32::ERROR_CLUSTER_NODE_QUARANTINED, text).with_fact("Node", &name)
            );
        }

        if node.config.address != address {
            self.write_hive(
                Batch::at(Object::Node(id).key()).set_value("Address", Value::sz(address)),
                effects,
            );
            self.readdress_interface(id, address, effects);
        }

        self.record_admission(id, effects);
        self.mark_node_resources_lost(id, running, effects);
        self.leave_isolation(id, effects);
        self.cold_start.last_start = effects.index;
        self.cold_start.started.insert(id);

        // A failed resource is tried again when its node restarts (reference 2.2, PersistentState).
        let owned = self.groups.values().filter(|group| group.owner == id);
        let resources: clusreg::VecSet<Guid> =
            owned.flat_map(|group| &group.resources).copied().collect();
        for resource in resources {
            self.reset_failures(resource, effects);
        }

        let owned = self.groups.values().filter(|group| group.owner == id).map(|group| group.id);
        let stopped: Vec<Guid> = owned.filter(|group| !self.has_active_resource(*group)).collect();
        for group in stopped {
            self.attribute_group(group, effects);
            let Some(group) = self.groups.get_mut(&group) else { continue };
            // No automatic start with Priority 0; GroupStartDelay counts from the start of the
            // node.
            group.held |= group.config.priority == 0;
            group.start_at =
                (group.config.start_delay.0 > 0).then(|| effects.at + group.config.start_delay);
        }

        let config = NodeConfig::read(&self.hive, id);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.config = config;
            node.incarnation = incarnation;
            node.state = NodeState::Up;
            node.removal_cause = None;
            // For a node that is up, `fenced` means that no earlier outage awaits fencing.
            node.fenced = true;
            node.leaving = false;
            node.leaving_until = None;
            if node.drain == DrainStatus::InProgress {
                node.drain = DrainStatus::NotInitiated;
            }
        }

        let text = format!("Node '{name}' is up (Join Succeeded).");
        effects.log_node(Level::Information, Component::Node, &name, text).change =
            Some(Change::Member(true));
        self.on_node_restarted(id, effects);

        let is_alone = !self.nodes.values().any(|n| n.id != id && n.state == NodeState::Up);
        if let Some(node) = self.nodes.get_mut(&id).filter(|node| is_alone && node.evicting) {
            node.evicting = false;
            let text = format!(
                "Node '{name}' stays: it was to be evicted, and is the only one that is up."
            );
            effects.log_node(Level::Warning, Component::Node, &name, text);
        }
        if self.is_being_evicted(id) {
            // The node was being evicted when it went down, so this incarnation must stop too.
            // `true` drains its groups first.
            self.on_node_leaving(id, incarnation, true, effects)?;
            return Ok(CommandOutput::Done);
        }

        self.move_waiting_groups_to_preferred(effects);
        self.place_orphans(effects);
        self.move_stranded_groups_off_paused_nodes(effects);
        self.fail_back_groups(effects);
        self.balance_on_join(effects);
        Ok(CommandOutput::Done)
    }

    fn record_admission(&mut self, id: NodeId, effects: &Effects) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.admitted_at = effects.index;
        }
    }

    /// Marks the node as down, unless it is down already or the command is about another
    /// incarnation. A member's groups do not move until the node is fenced, while a node that was
    /// only joining counts as fenced at once.
    pub(super) fn on_node_down(
        &mut self,
        id: NodeId,
        incarnation: u64,
        removal: Removal,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let Some(node) = self
            .nodes
            .get_mut(&id)
            .filter(|n| n.incarnation == incarnation && n.state != NodeState::Down)
        else {
            return Ok(CommandOutput::Done);
        };

        let was_member = node.state == NodeState::Up;
        node.state = NodeState::Down;
        node.fenced = !was_member;
        node.down_at = effects.index;
        node.removal_cause = Some(removal.cause);
        node.leaving_until = None;

        let name = node.config.name.clone();
        if was_member {
            let notice = if removal.is_logged {
                let text = format!("The new membership is without node '{name}'.");
                effects.log_node(Level::Warning, Component::Rgp, &name, text)
            } else {
                effects.log_event::<EVENT_NODE_DOWN>(&[&name])
            };
            notice.change = Some(Change::Member(false));
            let next = match removal.cause {
                RemovalCause::Silence(_) => {
                    "its groups move after the fence delay, when they are certain to have stopped"
                }
                RemovalCause::Pruned | RemovalCause::LostQuorum | RemovalCause::Crash => {
                    "its groups move as soon as they are known to have stopped"
                }
            };
            notice.reasons = vec![self.removal_reason(removal.cause), next.to_owned()];

            self.isolate(id, effects);
            self.count_departure(id, effects);
            self.on_witness_left(id, None);
            self.mark_awaited_if_cluster_stops(id);
        }
        Ok(CommandOutput::Done)
    }

    /// Handles the end of the fence delay: the node's groups may move.
    pub(super) fn on_node_fenced(
        &mut self,
        id: NodeId,
        incarnation: u64,
        down_at: u64,
        isolation_delay: Millis,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let is_same_outage = |n: &&mut Node| {
            n.incarnation == incarnation
                && n.state == NodeState::Down
                && !n.fenced
                && n.down_at == down_at
        };
        let Some(node) = self.nodes.get_mut(&id).filter(is_same_outage) else {
            return Ok(CommandOutput::Done);
        };

        node.fenced = true;
        let name = node.config.name.clone();
        if self.is_awaited(id) {
            self.log_awaited_node(id, effects);
        } else {
            let text = format!("Node '{name}' is fenced; its groups may move.");
            effects.log_node(Level::Information, Component::Rgp, &name, text);
        }

        self.restart_isolation_period(id, effects.at + isolation_delay);
        self.fail_over_groups_of(id, effects);
        self.update_drain_status(id, effects);
        Ok(CommandOutput::Done)
    }

    /// The service of a node is going to stop.
    pub(super) fn on_node_leaving(
        &mut self,
        id: NodeId,
        incarnation: u64,
        drain: bool,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let Some(node) = self
            .nodes
            .get_mut(&id)
            .filter(|n| n.incarnation == incarnation && n.state == NodeState::Up)
        else {
            return Ok(CommandOutput::Done);
        };
        if node.leaving {
            return Ok(CommandOutput::Done);
        }

        node.leaving = true;
        node.leaving_until = Some(effects.at + self.config.shutdown_timeout);
        let name = node.config.name.clone();
        let text = format!("Service Stopping on '{name}'...");
        let notice = effects.log_node(Level::Information, Component::Cs, &name, text);
        if drain {
            notice.reasons = vec!["DrainOnShutdown is 1: its groups move away first".to_owned()];
            self.drain_groups(id, None, effects);
        }

        for group in self.groups.values().filter(|g| g.owner == id) {
            effects.touch(group.id);
        }
        Ok(CommandOutput::Done)
    }

    /// The service of a node stops now; nothing of it runs.
    pub(super) fn on_node_left(
        &mut self,
        id: NodeId,
        incarnation: u64,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let Some(node) = self
            .nodes
            .get_mut(&id)
            .filter(|n| n.incarnation == incarnation && n.state == NodeState::Up)
        else {
            return Ok(CommandOutput::Done);
        };

        node.state = NodeState::Down;
        node.fenced = true;
        node.leaving = false;
        node.leaving_until = None;

        let name = node.config.name.clone();
        let text = format!("Node '{name}' has left the cluster.");
        effects.log_node(Level::Information, Component::Node, &name, text).change =
            Some(Change::Left);

        self.mark_awaited_if_cluster_stops(id);
        self.fail_over_groups_of(id, effects);
        Ok(CommandOutput::Done)
    }

    /// Handles an incarnation that lost its lease, terminated everything, and is back.
    pub(super) fn on_resources_lost(
        &mut self,
        id: NodeId,
        incarnation: u64,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let Some(node) = self.nodes.get(&id).filter(|n| n.incarnation == incarnation) else {
            return Ok(CommandOutput::Done);
        };
        let name = node.config.name.clone();
        if node.state != NodeState::Up {
            // The node was declared down meanwhile; the report of its start will follow.
            return Ok(CommandOutput::Done);
        }

        self.record_admission(id, effects);
        if self.groups.values().any(|group| group.owner == id && self.has_active_resource(group.id))
        {
            let text = format!(
                "Node '{name}' had lost contact and stopped its resources; they are started again."
            );
            effects.log_node(Level::Warning, Component::Rgp, &name, text);
        }
        self.mark_node_resources_lost(id, &[], effects);
        self.move_stranded_groups_off_paused_nodes(effects);
        Ok(CommandOutput::Done)
    }

    /// Terminates what is still running on stopping nodes after ShutdownTimeoutInMinutes.
    pub(super) fn expire_shutdowns(&mut self, effects: &mut Effects) {
        let mut due = Vec::new();
        for node in self
            .nodes
            .select_mut(|node| node.leaving_until.is_some_and(|until| until <= effects.at))
        {
            node.leaving_until = None;
            due.push(node.id);
        }

        for id in due {
            let is_on_node =
                |r: &&super::Resource| self.groups.get(&r.group).is_some_and(|g| g.owner == id);
            let is_still_running = |r: &&super::Resource| {
                r.state.is_active() && r.state != super::ResourceState::Terminating
            };
            let overdue: Vec<(Guid, String)> = self
                .resources
                .values()
                .filter(is_on_node)
                .filter(is_still_running)
                .map(|r| (r.id, r.config.name.clone()))
                .collect();

            for (resource, name) in overdue {
                let text =
                    format!("Resource '{name}' has not gone offline in time and is terminated.");
                effects.log_resource(Level::Warning, &name, text).reasons = vec![format!(
                    "'{}' stops, and ShutdownTimeoutInMinutes is over",
                    self.node_name(id)
                )];
                self.issue_call(resource, super::ResourceState::Terminating, effects);
            }
        }
    }

    /// Marks the resources of a node as stopped, except those in `running`.
    pub(super) fn mark_node_resources_lost(
        &mut self,
        node: NodeId,
        running: &[Guid],
        effects: &mut Effects,
    ) {
        let has_survivor =
            |group: &super::Group| running.iter().any(|id| group.resources.contains(id));
        let (surviving, stopped): (Vec<_>, Vec<_>) =
            self.groups.values().filter(|g| g.owner == node).partition(|g| has_survivor(g));

        // Operations requested while the node was unavailable can begin now.
        for group in &surviving {
            effects.touch(group.id);
        }

        let lost_resources: Vec<Guid> = surviving
            .iter()
            .flat_map(|g| &g.resources)
            .copied()
            .filter(|id| !running.contains(id))
            .collect();
        let lost_groups: Vec<Guid> = stopped.iter().map(|g| g.id).collect();
        for id in lost_resources {
            self.mark_resource_lost(id, effects);
        }
        for group in lost_groups {
            self.mark_group_lost(group, effects);
        }
    }

    /// Update-ClusterFunctionalLevel. Every node emulates the cluster's version of Windows, so the
    /// level is already the highest that they support.
    pub(super) fn update_level(&self) -> Result<CommandOutput, Refusal> {
        let Some(down) = self.nodes.values().find(|node| node.state != NodeState::Up) else {
            return Ok(CommandOutput::Done);
        };
        let name = &down.config.name;
        let text = format!(
            "Node '{name}' is not up. Start or evict it, and then update the functional level."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text).with_fact("Node", name))
    }
}

impl Node {
    /// A node that was added and has not started yet.
    #[must_use]
    pub(super) fn new(id: NodeId, config: NodeConfig, voter: VoterId) -> Node {
        Node {
            id,
            config,
            voter,
            incarnation: 0,
            state: NodeState::Joining,
            paused: false,
            fenced: true,
            down_at: 0,
            admitted_at: 0,
            join_request: None,
            removal_cause: None,
            leaving: false,
            leaving_until: None,
            evicting: false,
            isolated_since: None,
            drained: Vec::new(),
            drain: DrainStatus::NotInitiated,
            drain_target: None,
            is_drain_forced: false,
            departures: std::collections::VecDeque::new(),
            quarantined_until: None,
            has_disk_connectivity: true,
            program_version: None,
            utc_offset_minutes: 0,
            origin: super::Origin::default(),
        }
    }
}
