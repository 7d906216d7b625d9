//! Each service probes the witness's device and shares the result with the others, as a real node
//! does (docs/internals/witness.md, "The same witness for all").

use wolfden_api::{Millis, NodeId, Time};
use wolfden_engine::{
    Event, ProbeFailure, ReachCheck, ReachReport, ReachReports, WitnessObservation,
};

use super::World;
use super::events::SimEvent;

/// A service's probes of the current witness.
#[derive(Clone, Debug)]
pub(crate) struct WitnessWatch {
    check: ReachCheck,
    /// The host for which the last probe was scheduled.
    probed_host: Option<NodeId>,
    /// In world time. An event for another time has been superseded.
    next_probe_at: Time,
}

impl World {
    /// After a step: probes at once a witness that is new or has just got a host.
    pub(super) fn follow_witness(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let Some(engine) = &machine.engine else { return };
        let Some(witness) = &engine.state().quorum.witness else {
            machine.witness_watch = None;
            return;
        };

        let probed_host = witness.host.map(|host| host.node);
        match &mut machine.witness_watch {
            Some(watch) if watch.check.report().voter == witness.voter => {
                if probed_host.is_none() || probed_host == watch.probed_host {
                    return;
                }
                watch.probed_host = probed_host;
            }
            watch => {
                let check = ReachCheck::new(witness.voter);
                *watch = Some(WitnessWatch { check, probed_host, next_probe_at: self.now });
            }
        }
        self.schedule_probe(node, Millis(1));
    }

    /// In a copy of a running cluster, restores what a node had seen before the copy was made.
    pub(super) fn confirm_witness(&mut self, node: NodeId) {
        let watch = self.machines.get_mut(&node).and_then(|m| m.witness_watch.as_mut());
        if let Some(watch) = watch
            && let Some(host) = watch.probed_host
        {
            watch.check = ReachCheck::confirmed(watch.check.report().voter, host);
        }
    }

    /// The nodes that have confirmed the witness on its current host.
    pub(super) fn nodes_confirming_witness(&self) -> Vec<NodeId> {
        let reports =
            self.machines.keys().filter_map(|id| Some((*id, self.own_report(*id)?.clone())));
        let reports: ReachReports = reports.collect();
        let state = self.newest_state();
        state.iter().flat_map(|state| state.nodes_confirming_witness(&reports)).collect()
    }

    fn schedule_probe(&mut self, node: NodeId, delay: Millis) {
        let at = self.now + delay;
        if let Some(watch) = self.machines.get_mut(&node).and_then(|m| m.witness_watch.as_mut()) {
            watch.next_probe_at = at;
            self.schedule(at, SimEvent::WitnessProbe { node });
        }
    }

    /// Runs a probe if one is due, and schedules the next.
    pub(super) fn probe_witness(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get(&node) else { return };
        if machine.witness_watch.as_ref().is_none_or(|watch| watch.next_probe_at != self.now) {
            return;
        }
        if machine.frozen {
            self.schedule_probe(node, ReachCheck::IDLE_INTERVAL);
            return;
        }

        let is_quorate = machine.is_quorate(self.now);
        let observation = self.observe_witness(node);
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let (Some(engine), Some(watch)) = (&machine.engine, &mut machine.witness_watch) else {
            return;
        };
        let state = engine.state();
        watch.probed_host = state.quorum.witness.as_ref().and_then(|w| Some(w.host?.node));
        watch.check.record(watch.probed_host, is_quorate, observation);

        let delay = watch.check.early_probe_delay(state).unwrap_or(ReachCheck::IDLE_INTERVAL);
        self.schedule_probe(node, delay);
        self.exchange_reports(node);
    }

    /// What a node finds where its own state says that the witness is.
    fn observe_witness(&self, node: NodeId) -> Result<WitnessObservation, ProbeFailure> {
        let witness = self.state_of(node).and_then(|state| state.quorum.witness.as_ref());
        let device = witness.and_then(|witness| self.devices.get(&witness.resource));
        let (Some(witness), Some(device)) = (witness, device) else {
            return Ok(WitnessObservation::NoStore);
        };
        if !self.can_reach_device(node, witness.resource) {
            let problem = "the quorum device cannot be reached".to_owned();
            return Err(ProbeFailure { problem, is_cut: true });
        }

        let voter = (self.machines[&node].lineage, witness.voter);
        let folder = device.folders.iter().find(|(location, _)| *location == witness.location);
        let Some((_, folder)) = folder else { return Ok(WitnessObservation::NoStore) };
        folder.observe(voter).ok_or_else(|| {
            let problem = "a cluster in which quorum was forced later has used the witness";
            ProbeFailure { problem: problem.to_owned(), is_cut: false }
        })
    }

    /// Gives the node's report to every service that it can reach, and fetches theirs. The exchange
    /// takes no time, and is repeated with each probe.
    fn exchange_reports(&mut self, node: NodeId) {
        let peers: Vec<NodeId> = self.machines.keys().copied().collect();
        self.deliver_reports(&peers, node);
        for peer in peers {
            self.deliver_reports(&[node], peer);
        }
    }

    /// Passes on to an engine the reports of these senders that are new to it.
    fn deliver_reports(&mut self, senders: &[NodeId], to: NodeId) {
        let Some(receiver) = self.machines.get(&to).filter(|m| m.is_responsive()) else { return };
        let Some(known) = receiver.engine.as_ref().map(|engine| engine.reach_reports()) else {
            return;
        };

        let mut updated: Option<ReachReports> = None;
        for &from in senders {
            let Some(report) = self.own_report(from) else { continue };
            let sender = &self.machines[&from];
            let is_news = known.get(&from) != Some(report)
                && sender.is_responsive()
                && sender.lineage == receiver.lineage
                && (from == to || self.is_connected(from, to));
            if is_news {
                updated.get_or_insert_with(|| known.clone()).insert(from, report.clone());
            }
        }
        if let Some(reports) = updated {
            self.step(to, Event::WitnessReach { reports });
        }
    }

    fn own_report(&self, node: NodeId) -> Option<&ReachReport> {
        Some(self.machines.get(&node)?.witness_watch.as_ref()?.check.report())
    }
}
