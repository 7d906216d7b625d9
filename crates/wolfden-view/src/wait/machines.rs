//! What only a lab or the simulator knows: which services run, what each of them knows about
//! itself, and what is cut. From this, a survey can tell what the cluster has not noticed yet.

use std::collections::BTreeSet;

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, Millis, NodeId, Time, names};
use wolfden_engine::quorum::{self, QuorumStatus, WitnessAccess};
use wolfden_engine::state::{ClusterState, Node, NodeState, Resource, ResourceState};
use wolfden_engine::{Engine, MembershipPhase, ReachReports, StateVersion};

use super::pending::{NodeActivity, Pending, QuietPeriod, Survey};
use crate::active_faults::ActiveFaults;

/// The machines of a lab or a simulation at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Machines {
    /// The time on the clock of the lab or the simulation.
    pub now: Time,
    pub machines: Vec<Machine>,
    pub faults: ActiveFaults<NodeId, Guid, Guid>,
}

/// One node's machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    pub name: String,
    pub service: Service,
    /// For how long its service has been frozen, if it is.
    pub frozen_for: Millis,
    /// Its service has been asked to stop, and has not exited yet.
    pub is_stopping: bool,
    /// A resource is running on it, with or without its service.
    pub runs_resources: bool,
    /// The disks and witnesses that it cannot reach, in addition to those that the faults list.
    pub lost_devices: Vec<Guid>,
}

/// A machine's Cluster service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Service {
    Stopped,
    Frozen,
    /// Its process runs, but does not respond yet.
    Starting,
    Running(NodeStatus),
}

/// What only a node itself knows about its part in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStatus {
    /// The version of its copy of the state.
    pub version: StateVersion,
    pub is_quorate: bool,
    /// It leads, and so is the first to know its decision about the votes.
    pub is_leader: bool,
    /// This incarnation of its service has been admitted, and may start resources.
    pub is_member: bool,
    /// Its service has not had quorum since it started.
    pub is_starting: bool,
    /// It has no quorum, but keeps its resources running for now.
    pub is_in_grace: bool,
    /// It has no quorum, and keeps trying to win the witness.
    pub is_arbitrating: bool,
    /// Its service has lost quorum, and waits to be restarted.
    pub awaits_restart: bool,
    /// It has been started with force quorum, and has not formed its cluster yet.
    pub is_forcing_quorum: bool,
    /// It can only join a cluster, because of prevent quorum or because its database is outdated.
    pub cannot_form: bool,
    pub runs_resources: bool,
    /// Its state lists a resource as online here, although it has stopped with its monitor.
    pub has_unreported_stops: bool,
}

impl NodeStatus {
    /// The status of a node's engine at that node's time `now`.
    #[must_use]
    pub fn of(engine: &Engine, now: Time) -> NodeStatus {
        let phase = engine.membership_phase();
        let state = engine.state();
        let active: BTreeSet<Guid> = engine.activities().map(|(id, _)| id).collect();
        let owned = state.groups.values().filter(|group| group.owner == engine.config().node);
        let mut owned = owned.flat_map(|group| state.resources_of(group.id));

        NodeStatus {
            version: StateVersion::of(state),
            is_quorate: engine.is_quorate(now),
            is_leader: engine.is_leader(),
            is_member: phase == MembershipPhase::Member && engine.may_start_resources(),
            is_starting: phase == MembershipPhase::Starting,
            is_in_grace: engine.is_in_grace(now),
            is_arbitrating: engine.is_death_timer_running(),
            awaits_restart: engine.restart_time().is_some(),
            is_forcing_quorum: engine.config().forced
                && matches!(phase, MembershipPhase::Starting | MembershipPhase::Joining),
            cannot_form: engine.config().prevent_quorum || engine.lacks_latest_database(),
            runs_resources: !active.is_empty(),
            has_unreported_stops: owned.any(|resource| {
                resource.state == ResourceState::Online && !active.contains(&resource.id)
            }),
        }
    }
}

impl Machine {
    /// `None` unless its service responds.
    #[must_use]
    pub fn status(&self) -> Option<&NodeStatus> {
        match &self.service {
            Service::Running(status) => Some(status),
            Service::Stopped | Service::Frozen | Service::Starting => None,
        }
    }

    fn is_quorate(&self) -> bool {
        self.status().is_some_and(|status| status.is_quorate)
    }

    /// Whether its service takes part in elections, or is about to.
    fn is_active(&self) -> bool {
        match &self.service {
            Service::Running(status) => !status.awaits_restart,
            Service::Starting => true,
            Service::Stopped | Service::Frozen => false,
        }
    }
}

impl Machines {
    pub(super) fn find(&self, name: &str) -> Option<&Machine> {
        self.machines.iter().find(|machine| names::same(&machine.name, name))
    }

    /// What the machines will still do, and what the cluster has yet to notice about them.
    pub(super) fn pending(
        &self,
        survey: &Survey<'_>,
        period: QuietPeriod,
        elapsed: Millis,
    ) -> Vec<Pending> {
        let current_state = survey.state.filter(|_| survey.has_quorum);
        let mut pending = Vec::new();
        for machine in &self.machines {
            let activity = self
                .local_activity(machine, survey, period)
                .or_else(|| self.membership_activity(current_state?, machine, period))
                .or_else(|| self.storage_activity(current_state?, machine))
                .or_else(|| self.witness_activity(current_state?, machine, survey.reach_reports));
            if let Some(activity) = activity {
                pending.push(Pending::Node { name: machine.name.clone(), activity });
            }
        }

        let Some(state) = survey.state else { return pending };
        if !survey.has_quorum {
            pending.extend(self.can_form_quorum(state).then_some(Pending::Quorum));
            return pending;
        }
        pending.extend(self.quorum_change(state));

        // The nodes do not monitor every link, so a cut or a repair may never show. The full quiet
        // period is long enough for those that do.
        let may_still_show = elapsed.0 < state.config.detection_time().0 * 5 / 2;
        if may_still_show && period != QuietPeriod::Full {
            pending.extend(self.outdated_networks(state).map(Pending::Network));
        }
        pending
    }

    /// What a machine has yet to do, whatever the other nodes know about it.
    fn local_activity(
        &self,
        machine: &Machine,
        survey: &Survey<'_>,
        period: QuietPeriod,
    ) -> Option<NodeActivity> {
        if machine.is_stopping {
            return Some(NodeActivity::Stopping);
        }
        if machine.runs_resources && !machine.is_quorate() {
            return Some(NodeActivity::RunningWithoutQuorum);
        }
        // It may turn out to have quorum.
        if machine.service == Service::Starting && !survey.has_quorum {
            return Some(NodeActivity::Starting);
        }

        let status = machine.status()?;
        // Without a path to the witness, the attempts only end with the service, which takes long.
        let may_win = || {
            let reaches_witness = |state: &ClusterState| {
                state
                    .find_node(&machine.name)
                    .is_some_and(|node| self.can_reach_witness(state, node))
            };
            period == QuietPeriod::Full || survey.state.is_some_and(reaches_witness)
        };
        if status.is_in_grace || (status.is_arbitrating && may_win()) {
            Some(NodeActivity::RegainingQuorum)
        } else if status.is_forcing_quorum {
            Some(NodeActivity::Joining)
        } else if status.awaits_restart && period == QuietPeriod::Full {
            Some(NodeActivity::Restarting)
        } else {
            None
        }
    }

    /// How a node's membership has yet to change in a cluster that has quorum.
    fn membership_activity(
        &self,
        state: &ClusterState,
        machine: &Machine,
        period: QuietPeriod,
    ) -> Option<NodeActivity> {
        let node = state.find_node(&machine.name)?;
        let reaches = |other: &Node| self.faults.is_connected(state, node.id, other.id);
        let mut members = state.nodes.values().filter(|other| other.state == NodeState::Up);

        if let Some(status) = machine.status().filter(|status| status.is_quorate) {
            if status.version.lineage < state.quorum.lineage {
                // The old side of a split brain keeps running until it can reach the forced side.
                return members.any(reaches).then_some(NodeActivity::GivingWay);
            }
            if period == QuietPeriod::Full && status.version.applied != state.applied {
                return Some(NodeActivity::CatchingUp);
            }
            if status.is_member && status.has_unreported_stops {
                return Some(NodeActivity::Reporting);
            }
        }

        let is_member =
            machine.status().is_some_and(|status| status.is_quorate && status.is_member);
        match node.state {
            NodeState::Up if !is_member && machine.is_active() => Some(NodeActivity::Joining),
            NodeState::Up if !is_member => Some(NodeActivity::Missing),
            NodeState::Up => (!members.all(reaches)).then_some(NodeActivity::CutOff),
            NodeState::Joining | NodeState::Down => {
                let can_join =
                    machine.is_quorate() || (machine.is_active() && members.all(reaches));
                (can_join && !state.is_quarantined(node.id)).then_some(NodeActivity::Joining)
            }
        }
    }

    /// Whether a member has yet to notice that it has lost a device or regained its disks.
    fn storage_activity(&self, state: &ClusterState, machine: &Machine) -> Option<NodeActivity> {
        let node = state.find_node(&machine.name).filter(|node| node.state == NodeState::Up)?;
        let is_cut = self.faults.storage.contains(&node.id);
        // Nodes report their connectivity only while there are shared volumes.
        if node.has_disk_connectivity == is_cut && state.shared_volumes().next().is_some() {
            return Some(NodeActivity::CheckingStorage);
        }
        if !is_cut && machine.lost_devices.is_empty() && self.faults.devices.is_empty() {
            return None;
        }

        let owned = state.groups.values().filter(|group| group.owner == node.id);
        let mut resources = owned.flat_map(|group| state.resources_of(group.id));
        // A disk in maintenance mode stays online without its storage.
        let will_fail = |resource: &Resource| {
            resource.state == ResourceState::Online
                && resource.config.class.witness().is_some()
                && !resource.config.in_maintenance
                && !self.can_reach_device(node, resource.id)
        };
        resources.any(will_fail).then_some(NodeActivity::CheckingStorage)
    }

    /// Whether a member's latest probe of the witness was made before its path was restored.
    fn witness_activity(
        &self,
        state: &ClusterState,
        machine: &Machine,
        reports: &ReachReports,
    ) -> Option<NodeActivity> {
        let node = state.find_node(&machine.name).filter(|node| node.state == NodeState::Up)?;
        let witness = state.quorum.witness.as_ref()?;
        let report = reports.get(&node.id).filter(|report| report.voter == witness.voter)?;
        let is_outdated = report.is_cut && self.can_reach_device(node, witness.resource);
        is_outdated.then_some(NodeActivity::CheckingStorage)
    }

    /// The names of the networks on which the state lacks a cut, or still shows one.
    fn outdated_networks<'a>(
        &'a self,
        state: &'a ClusterState,
    ) -> impl Iterator<Item = String> + 'a {
        let ActiveFaults { network_links, cables, .. } = &self.faults;
        let is_up = |id| state.nodes.get(&id).is_some_and(|node| node.state == NodeState::Up);
        let is_outdated = move |network: Guid| {
            let is_cable_outdated = |&(node, on): &(NodeId, Guid)| {
                on == network
                    && is_up(node)
                    && cables.contains(&(node, on)) != state.disconnected.contains(&(node, on))
            };
            let is_cut_unnoticed = |&(a, b, on): &(NodeId, NodeId, Guid)| {
                on == network
                    && is_up(a)
                    && is_up(b)
                    && state.routes(a, b).any(|route| route.local.id == on)
                    && !state.lost_links.contains(&(a.min(b), a.max(b), on))
            };
            let is_repair_unnoticed = |&(a, b, on): &(NodeId, NodeId, Guid)| {
                on == network && self.faults.is_connected_on(state, a, b, on)
            };
            cables.iter().chain(&state.disconnected).any(is_cable_outdated)
                || network_links.iter().any(is_cut_unnoticed)
                || state.lost_links.iter().any(is_repair_unnoticed)
        };

        let networks = state.config.networks.iter();
        networks.filter(move |network| is_outdated(network.id)).map(|network| network.name.clone())
    }

    /// What a cluster faces whose lease outlasts its majority.
    fn quorum_change(&self, state: &ClusterState) -> Option<Pending> {
        let mut active = self.active_nodes(state);
        let members: Vec<NodeId> =
            active.iter().filter(|node| node.state == NodeState::Up).map(|node| node.id).collect();
        active.retain(|node| {
            node.state == NodeState::Up
                || members.iter().all(|member| self.faults.is_connected(state, node.id, *member))
        });
        if !self.has_enough_votes(state, &active) {
            return Some(Pending::QuorumLoss);
        }

        let host = state.quorum.witness.as_ref().and_then(|witness| witness.host);
        let is_hosted = host.is_some_and(|host| active.iter().any(|node| node.id == host.node));
        let must_arbitrate = !is_hosted && !is_majority(state, &active, WitnessAccess::Unreachable);
        must_arbitrate.then_some(Pending::Quorum)
    }

    /// Whether some nodes that all reach each other have enough votes to form a cluster.
    fn can_form_quorum(&self, state: &ClusterState) -> bool {
        let active = self.active_nodes(state);
        let can_form = |node: &&Node| {
            let status = self.find(&node.config.name).and_then(Machine::status);
            status.is_some_and(|status| !status.cannot_form)
        };

        active.iter().copied().filter(can_form).any(|first| {
            let mut side = vec![first];
            for node in active.iter().filter(|node| node.id != first.id) {
                if side.iter().all(|other| self.faults.is_connected(state, node.id, other.id)) {
                    side.push(node);
                }
            }
            self.has_enough_votes(state, &side)
        })
    }

    /// The nodes that can vote now. One that was joined to a lab by hand has no machine there.
    fn active_nodes<'a>(&self, state: &'a ClusterState) -> Vec<&'a Node> {
        let is_active = |node: &&Node| {
            self.find(&node.config.name).map_or(node.state == NodeState::Up, Machine::is_active)
        };
        state.nodes.values().filter(is_active).collect()
    }

    fn has_enough_votes(&self, state: &ClusterState, side: &[&Node]) -> bool {
        let reaches_witness = side.iter().any(|node| self.can_reach_witness(state, node));
        let access =
            if reaches_witness { WitnessAccess::Owned } else { WitnessAccess::Unreachable };
        is_majority(state, side, access)
    }

    /// A node whose cables are all unplugged leaves the witness to the others.
    fn can_reach_witness(&self, state: &ClusterState, node: &Node) -> bool {
        let mut networks = state.config.networks.iter().filter(|network| network.has_node(node.id));
        let is_unplugged = state.nodes.len() > 1
            && self.faults.pulled_cables(&node.id).next().is_some()
            && networks.all(|network| self.faults.cables.contains(&(node.id, network.id)));
        !is_unplugged && state.quorum_resource().is_some_and(|w| self.can_reach_device(node, w.id))
    }

    fn can_reach_device(&self, node: &Node, device: Guid) -> bool {
        let machine = self.find(&node.config.name);
        !self.faults.storage.contains(&node.id)
            && !self.faults.devices.contains(&device)
            && machine.is_none_or(|machine| !machine.lost_devices.contains(&device))
    }
}

fn is_majority(state: &ClusterState, side: &[&Node], access: WitnessAccess) -> bool {
    let ids: VecSet<NodeId> = side.iter().map(|node| node.id).collect();
    quorum::quorum_status(&state.votes_in_force(), &ids, access) == QuorumStatus::Quorate
}
