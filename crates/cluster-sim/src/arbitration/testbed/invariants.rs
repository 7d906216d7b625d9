//! Checks the [`Invariant`]s. A state counts only if time passes in it.

use super::Testbed;
use super::node::{Instance, Node, Staleness};
use crate::arbitration::{Invariant, Violation};

/// What the checks remember.
pub(super) struct Watch {
    time_max_ms: u64,
    /// Since when the device has been contested without a fault.
    contested_since: Option<u64>,
    /// Since when there have been two owners, of whom one could not know better.
    stale_since: Option<u64>,
    /// The overlap of the recorded violation of [`Invariant::OneOwner`] goes on.
    is_overlapping: bool,
}

impl Watch {
    pub(super) fn new(time_max_ms: u64) -> Watch {
        Watch { time_max_ms, contested_since: None, stale_since: None, is_overlapping: false }
    }

    /// After a fault or a repair, the challengers have the full time again.
    pub(super) fn restart_wait(&mut self) {
        self.contested_since = None;
    }
}

impl Testbed {
    /// Advances the time, in which nothing happens.
    pub(super) fn pass_time(&mut self, until_ms: u64) {
        if until_ms > self.now_ms {
            self.check_one_owner(until_ms);
            self.check_device_is_won(until_ms);
            self.now_ms = until_ms;
        }
    }

    /// Whether nobody has the device, and a node that reaches it is trying to win it.
    pub(in crate::arbitration) fn is_contested(&self) -> bool {
        self.instances().all(|(_, instance)| !instance.believes && !instance.is_online)
            && self
                .instances()
                .any(|(node, instance)| !node.is_cut && (instance.is_challenging || instance.is_arbitrating()))
    }

    pub(super) fn has_healthy_owner(&self) -> bool {
        let is_owner = |instance: &Instance| instance.believes && instance.staleness == Staleness::Current;
        self.instances().any(|(node, instance)| is_owner(instance) && node.is_healthy(self.now_ms))
    }

    /// A node has reported the loss of the device.
    pub(super) fn check_loss(&mut self, id: u32) {
        let Some(instance) = self.instance(id).filter(|instance| instance.believes) else { return };
        instance.believes = false;
        if instance.is_undisturbed {
            let text =
                format!("{} has lost the device, although nothing had happened to it", self.node(id).initiator.node);
            self.violate(Invariant::OwnerKeeps, self.now_ms, text);
        }
        self.outcome.losses.push((id, self.now_ms));
    }

    fn check_one_owner(&mut self, until_ms: u64) {
        let owners = || self.instances().filter(|(_, instance)| instance.believes);
        if owners().count() < 2 {
            (self.watch.stale_since, self.watch.is_overlapping) = (None, false);
            return;
        }
        let informed = owners().filter(|(_, instance)| instance.staleness == Staleness::Current);
        let names: Vec<&str> = informed.map(|(node, _)| node.initiator.node.as_str()).collect();
        if names.len() < 2 {
            let since = *self.watch.stale_since.get_or_insert(self.now_ms);
            self.outcome.longest_stale_ms = self.outcome.longest_stale_ms.max(until_ms - since);
        } else if !self.is_broken(Invariant::OneOwner) {
            let text = format!("{} each own the device", names.join(" and "));
            self.violate(Invariant::OneOwner, self.now_ms, text);
            self.watch.is_overlapping = true;
        }
        let recorded = self.outcome.violations.iter_mut().find(|violation| violation.invariant == Invariant::OneOwner);
        if let Some(violation) = recorded.filter(|_| self.watch.is_overlapping) {
            violation.overlap_ms = until_ms - violation.at_ms;
        }
    }

    fn check_device_is_won(&mut self, until_ms: u64) {
        if !self.is_contested() || self.instances().any(|(node, _)| node.held_until > self.now_ms) {
            return self.watch.restart_wait();
        }
        let time_max_ms = self.watch.time_max_ms;
        let deadline = self.watch.contested_since.get_or_insert(self.now_ms).saturating_add(time_max_ms);
        if deadline < until_ms {
            let text = format!("the device has no owner, and nobody has won it in {time_max_ms} ms of trying");
            self.violate(Invariant::DeviceIsWon, deadline, text);
        }
    }

    pub(super) fn violate(&mut self, invariant: Invariant, at_ms: u64, text: String) {
        if !self.is_broken(invariant) {
            self.outcome.violations.push(Violation { invariant, at_ms, text, overlap_ms: 0 });
        }
    }

    fn is_broken(&self, invariant: Invariant) -> bool {
        self.outcome.violations.iter().any(|violation| violation.invariant == invariant)
    }

    fn instances(&self) -> impl Iterator<Item = (&Node, &Instance)> {
        self.nodes.values().filter_map(|node| Some((node, node.instance.as_ref()?)))
    }
}
