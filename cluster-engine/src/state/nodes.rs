//! Nodes join, start, fall silent, are fenced, leave and are evicted (reference 2.8, 7.1).

use clusreg::{Batch, Value};

use super::command::{Answer, Removal};
use super::config::NodeConfig;
use super::effects::Effects;
use super::limits;
use super::network;
use super::objects::{ClusterState, DrainStatus, Node, NodeState};
use crate::replica::VoterId;
use crate::{Change, Component, Level};
use crate::{Guid, NodeId};
use crate::{Refusal, code};

impl ClusterState {
    /// A node by id.
    pub(super) fn node(&self, id: NodeId) -> Result<&Node, Refusal> {
        self.nodes.get(&id).ok_or_else(|| {
            Refusal::new(code::ERROR_CLUSTER_NODE_NOT_FOUND, format!("There is no node with id {id}.")).fact("Node", id)
        })
    }

    /// A node by id or case-insensitive name.
    #[must_use]
    pub fn find_node(&self, name: &str) -> Option<&Node> {
        let by_name = cluster_api::names::find(self.nodes.values(), name, |n| &n.config.name);
        by_name.or_else(|| name.parse().ok().and_then(|id| self.nodes.get(&NodeId(id))))
    }

    /// A new member, or a known one with an empty store: gets an id, and a new voter id in any case, because a voter id
    /// belongs to one life of a store (docs/witness.md).
    pub(super) fn add_node(&mut self, name: &str, address: &str, effects: &mut Effects) -> Result<Answer, Refusal> {
        super::configure::check_name("node", name)?;
        let voter = VoterId(self.next_voter);
        let id = match self.find_node(name) {
            Some(node) if node.state == NodeState::Up => {
                return Err(Refusal::new(
                    code::ERROR_CLUSTER_NODE_EXISTS,
                    format!("Node '{name}' is a member and up. Choose another name, or stop that node first."),
                )
                .fact("Node", name));
            }
            Some(node) => node.id,
            None => {
                self.refuse_after_eviction(name, effects)?;
                let Some(free) = (1..).map(NodeId).take(limits::NODES).find(|id| !self.nodes.contains_key(id)) else {
                    return Err(Refusal::new(
                        code::ERROR_CLUSTER_TOO_MANY_NODES,
                        format!("The cluster has {} nodes, which is the limit.", limits::NODES),
                    ));
                };
                free
            }
        };
        let path = format!("Nodes\\{id}");
        let batch = Batch::at("")
            .create_key(&path)
            .set_value("NodeName", Value::sz(name))
            .set_value("Address", Value::sz(address));
        self.try_write(&network::create_interface(batch, self.config.id, id, name, address), effects)?;
        self.next_voter += 1;
        let config = NodeConfig::read(&self.hive, id);
        match self.nodes.get_mut(&id) {
            Some(node) => {
                node.config = config;
                node.voter = voter;
                node.state = NodeState::Joining;
                // A life with another store: what is said of the former life does not concern it.
                node.incarnation = 0;
            }
            None => {
                self.nodes.insert(id, Node::new(id, config, voter));
            }
        }
        effects.node(Level::Information, Component::Node, name, format!("Node '{name}' joins as node {id}."));
        Ok(Answer::Node { node: id, voter })
    }

    /// The service of a node is up; nothing of an earlier life of it is running.
    pub(super) fn node_started(
        &mut self,
        id: NodeId,
        incarnation: u64,
        address: &str,
        version: &str,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        self.check_reach(&self.node_name(id), self.later.programs.reach(id))?;
        if !version.is_empty() {
            self.later.programs.versions.insert(id, version.to_owned());
        }
        self.node_starts(id, incarnation, address, &[], effects)
    }

    /// The same, with resources that went on running while the node was isolated.
    pub(super) fn node_starts(
        &mut self,
        id: NodeId,
        incarnation: u64,
        address: &str,
        running: &[Guid],
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let node = self.node(id)?;
        // A life that was told to end does not begin again, should it have fallen out and come back meanwhile.
        if node.incarnation == incarnation && (node.state == NodeState::Up || node.leaving) {
            return Ok(Answer::Done);
        }
        let name = node.config.name.clone();
        if node.quarantined_until.is_some() {
            let text = effects.event::<1675>(&[&name]).text().into_owned();
            return Err(Refusal::new(code::ERROR_CLUSTER_NODE_QUARANTINED, text).fact("Node", &name));
        }
        if node.config.address != address {
            self.write(Batch::at(format!("Nodes\\{id}")).set_value("Address", Value::sz(address)), effects);
        }
        self.lose_groups_of(id, running, effects);
        self.leave_isolation(id, effects);
        self.later.cold.last_start = effects.index;
        self.later.cold.started.insert(id);
        self.later.leaving_until.remove(&id);
        // A failed resource is tried again when its node restarts (reference 2.2, PersistentState).
        let owned = self.groups.values().filter(|group| group.owner == id);
        let resources: clusreg::VecSet<Guid> = owned.flat_map(|group| &group.resources).copied().collect();
        for resource in resources {
            self.forget_failures(resource, effects);
        }
        let resources = &self.resources;
        let rests =
            |g: &super::Group| !g.resources.iter().any(|r| resources.get(r).is_some_and(|r| r.state.is_active()));
        for group in self.groups.choose_mut(|g| g.owner == id && rests(g)) {
            // No automatic start with Priority 0; GroupStartDelay counts from the start of the node.
            group.held |= group.config.priority == 0;
            group.start_at = (group.config.start_delay.0 > 0).then(|| effects.at + group.config.start_delay);
        }
        let config = NodeConfig::read(&self.hive, id);
        if let Some(node) = self.nodes.get_mut(&id) {
            node.config = config;
            node.incarnation = incarnation;
            node.state = NodeState::Up;
            node.fenced = true;
            node.leaving = false;
            if node.drain == DrainStatus::InProgress {
                node.drain = DrainStatus::NotInitiated;
            }
        }
        let text = format!("Node '{name}' is up (Join Succeeded).");
        effects.node(Level::Information, Component::Node, &name, text).change = Some(Change::Member(true));
        self.end_forced_quorum(effects);
        self.came_back(id, effects);
        if !self.nodes.values().any(|n| n.id != id && n.state == NodeState::Up) && self.later.evicting.remove(&id) {
            let text = format!("Node '{name}' stays: it was to be evicted, and is the only one that is up.");
            effects.node(Level::Warning, Component::Node, &name, text);
        }
        if self.later.evicting.contains(&id) {
            // It was to go when it fell; this life goes as well.
            self.node_leaving(id, incarnation, true, effects)?;
            return Ok(Answer::Done);
        }
        self.groups_go_home(effects);
        self.place_orphans(effects);
        self.leave_paused_nodes(effects);
        self.node_came_up(effects);
        self.balance_on_join(effects);
        self.finish_evictions(effects);
        Ok(Answer::Done)
    }

    pub(super) fn node_down(
        &mut self,
        id: NodeId,
        incarnation: u64,
        removal: Removal,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let Some(node) = self.nodes.get_mut(&id).filter(|n| n.incarnation == incarnation && n.state != NodeState::Down)
        else {
            return Ok(Answer::Done);
        };
        let was_member = node.state == NodeState::Up;
        node.state = NodeState::Down;
        node.fenced = !was_member;
        node.down_at = effects.index;
        self.later.leaving_until.remove(&id);
        let name = node.config.name.clone();
        if was_member {
            let notice = match removal.is_logged {
                true => effects.node(
                    Level::Warning,
                    Component::Rgp,
                    &name,
                    format!("The new membership is without node '{name}'."),
                ),
                false => effects.event::<1135>(&[&name]),
            };
            notice.change = Some(Change::Member(false));
            notice.why = vec![
                self.removal_reason(id, removal.is_pruned),
                "its groups move when it is certain that it has stopped them itself (fence delay)".to_owned(),
            ];
            if let Some((interface, network)) = self.wire_of(id).filter(|_| !removal.is_pruned) {
                effects.event::<1127>(&[&interface, &name, &network]);
            }
            self.isolate(id, effects);
            self.count_departure(id, effects);
            self.witness_left(id, None);
            self.left_while_stopping(id);
        }
        Ok(Answer::Done)
    }

    /// The fence delay is over.
    pub(super) fn node_fenced(
        &mut self,
        id: NodeId,
        incarnation: u64,
        down_at: u64,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let is_meant = |n: &&mut Node| {
            n.incarnation == incarnation && n.state == NodeState::Down && !n.fenced && n.down_at == down_at
        };
        let Some(node) = self.nodes.get_mut(&id).filter(is_meant) else { return Ok(Answer::Done) };
        node.fenced = true;
        let name = node.config.name.clone();
        if self.is_awaited(id) {
            self.tell_awaited(id, effects);
        } else {
            let text = format!("Node '{name}' is fenced; its groups may move.");
            effects.node(Level::Information, Component::Rgp, &name, text);
        }
        self.isolation_is_certain(id, effects.at);
        self.take_over_from(id, effects);
        self.drain_step(id, effects);
        self.finish_evictions(effects);
        Ok(Answer::Done)
    }

    /// The service of a node is going to stop.
    pub(super) fn node_leaving(
        &mut self,
        id: NodeId,
        incarnation: u64,
        drain: bool,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let Some(node) = self.nodes.get_mut(&id).filter(|n| n.incarnation == incarnation && n.state == NodeState::Up)
        else {
            return Ok(Answer::Done);
        };
        if node.leaving {
            return Ok(Answer::Done);
        }
        node.leaving = true;
        let name = node.config.name.clone();
        self.later.leaving_until.insert(id, effects.at + self.config.shutdown_timeout);
        let text = format!("Service Stopping on '{name}'...");
        let notice = effects.node(Level::Information, Component::Cs, &name, text);
        if drain {
            notice.why = vec!["DrainOnShutdown is 1: its groups move away first".to_owned()];
            self.drive_groups_off(id, None, effects);
        }
        for group in self.groups.values().filter(|g| g.owner == id) {
            effects.touch(group.id);
        }
        Ok(Answer::Done)
    }

    /// The service of a node stops now; nothing of it runs.
    pub(super) fn node_left(&mut self, id: NodeId, incarnation: u64, effects: &mut Effects) -> Result<Answer, Refusal> {
        let Some(node) = self.nodes.get_mut(&id).filter(|n| n.incarnation == incarnation && n.state == NodeState::Up)
        else {
            return Ok(Answer::Done);
        };
        node.state = NodeState::Down;
        node.fenced = true;
        node.leaving = false;
        node.drained.clear();
        let name = node.config.name.clone();
        self.later.leaving_until.remove(&id);
        let text = format!("Node '{name}' has left the cluster.");
        effects.node(Level::Information, Component::Node, &name, text).change = Some(Change::Member(false));
        self.left_while_stopping(id);
        self.take_over_from(id, effects);
        self.finish_evictions(effects);
        Ok(Answer::Done)
    }

    /// That life of the node lost the quorate leader for a while and terminated everything.
    pub(super) fn resources_lost(
        &mut self,
        id: NodeId,
        incarnation: u64,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let Some(node) = self.nodes.get(&id).filter(|n| n.incarnation == incarnation) else { return Ok(Answer::Done) };
        let name = node.config.name.clone();
        if node.state != NodeState::Up {
            // It was declared down meanwhile; its start will follow.
            return Ok(Answer::Done);
        }
        let text = format!("Node '{name}' had lost contact and stopped its resources; they are started again.");
        effects.node(Level::Warning, Component::Rgp, &name, text);
        self.lose_groups_of(id, &[], effects);
        self.leave_paused_nodes(effects);
        Ok(Answer::Done)
    }

    /// ShutdownTimeoutInMinutes is over for nodes that stop: what has not ended by then is terminated.
    pub(super) fn end_shutdowns(&mut self, effects: &mut Effects) {
        let due: Vec<NodeId> =
            self.later.leaving_until.iter().filter(|(_, until)| **until <= effects.at).map(|(id, _)| *id).collect();
        for id in due {
            self.later.leaving_until.remove(&id);
            let is_there = |r: &&super::Resource| self.groups.get(&r.group).is_some_and(|g| g.owner == id);
            let lasts = |r: &&super::Resource| r.state.is_active() && r.state != super::ResourceState::Terminating;
            let late: Vec<(Guid, String)> =
                self.resources.values().filter(is_there).filter(lasts).map(|r| (r.id, r.config.name.clone())).collect();
            for (resource, name) in late {
                let text = format!("Resource '{name}' has not gone offline in time and is terminated.");
                effects.resource(Level::Warning, &name, text).why =
                    vec![format!("'{}' stops, and ShutdownTimeoutInMinutes is over", self.node_name(id))];
                self.issue(resource, super::ResourceState::Terminating, effects);
            }
        }
    }

    /// What ran on a node has ended, but for these resources.
    pub(super) fn lose_groups_of(&mut self, node: NodeId, running: &[Guid], effects: &mut Effects) {
        let goes_on = |group: &super::Group| running.iter().any(|id| group.resources.contains(id));
        let (some, none): (Vec<_>, Vec<_>) = self.groups.values().filter(|g| g.owner == node).partition(|g| goes_on(g));
        // What was ordered for them while the node was away can begin now.
        some.iter().for_each(|group| effects.touch(group.id));
        let ended = some.iter().flat_map(|g| &g.resources).copied().filter(|id| !running.contains(id));
        let (ended, groups): (Vec<Guid>, Vec<Guid>) = (ended.collect(), none.iter().map(|g| g.id).collect());
        ended.into_iter().for_each(|id| self.lost(id, effects));
        groups.into_iter().for_each(|group| self.lose_resources_of(group, effects));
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
            leaving: false,
            drained: Vec::new(),
            drain: DrainStatus::NotInitiated,
            drain_target: None,
            departures: std::collections::VecDeque::new(),
            quarantined_until: None,
        }
    }
}
