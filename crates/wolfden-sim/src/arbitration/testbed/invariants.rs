//! Checks the [`Invariant`]s, in virtual and in real time. A state that lasts for no time at all is
//! ignored.
//!
//! A *stall* is a pause or a slow device call. A stalled owner cannot know that it has lost the
//! device, so it is *excused* for overlapping with the new owner until shortly after the stall.

use super::Testbed;
use super::node::{Instance, Node};
use crate::arbitration::{Invariant, Violation};

/// How many device calls a node may take, after a stall, to find out that it has lost the device.
const REACTION_CALLS: u64 = 10;
/// The time that those calls take on a nearby device.
const REACTION_MS: u64 = 20;
/// The reaction time in real time, where the node also has to wait for a processor.
const REAL_REACTION_MS: u64 = 500;
/// The reports of two real monitors can overtake each other, so a shorter overlap proves nothing.
const REAL_RESOLUTION_MS: u64 = 50;

/// What the checks remember.
pub(super) struct Watch {
    time_max_ms: Option<u64>,
    /// Since when the device has been contested without a fault.
    contested_since: Option<u64>,
    /// Since when there have been two owners, excused or not.
    overlap_since: Option<u64>,
    /// Whether the overlap that violated [`Invariant::OneOwner`] is still in progress.
    is_overlapping: bool,
}

impl Watch {
    pub(super) fn new(time_max_ms: Option<u64>) -> Watch {
        Watch { time_max_ms, contested_since: None, overlap_since: None, is_overlapping: false }
    }

    /// After a fault or a repair, the challengers have the full time again.
    pub(super) fn restart_wait(&mut self) {
        self.contested_since = None;
    }
}

impl Testbed {
    /// Advances the clock over a period without events, and checks the invariants for that period.
    pub(super) fn pass_time(&mut self, until_ms: u64) {
        if until_ms > self.now_ms {
            self.check_one_owner(until_ms);
            self.check_device_is_won(until_ms);
            self.now_ms = until_ms;
        }
    }

    /// How long after a stall a node is still excused.
    pub(in crate::arbitration) fn reaction_ms(&self) -> u64 {
        if self.is_real() { REAL_REACTION_MS } else { REACTION_MS }
    }

    /// Whether no node has a right to the device, and a node that reaches it is trying to win it.
    pub(super) fn is_contested(&self) -> bool {
        // A former owner may keep the device until it is told to release it.
        let may_hold = |instance: &Instance| {
            instance.claims_device()
                || instance.is_online
                || (instance.is_unreleased && !instance.is_trying())
        };
        !self.instances().any(|(_, instance)| may_hold(instance))
            && self.instances().any(|(node, instance)| !node.is_cut && instance.is_trying())
    }

    pub(in crate::arbitration) fn is_any_stalled(&self) -> bool {
        self.instances().any(|(node, _)| node.stalled_until() > self.now_ms)
    }

    pub(super) fn has_healthy_owner(&self) -> bool {
        self.owners().any(|(node, _)| node.is_healthy(self.now_ms) && node.call_faults.is_empty())
    }

    /// A node that was not an owner has won an Arbitrate that it began at this time.
    pub(super) fn begin_ownership(&mut self, id: u32, began_ms: u64) {
        let now_ms = self.now_ms;
        // Every overlap begins with a win, and earlier calls could not have revealed it.
        for instance in self.nodes.values_mut().filter_map(|node| node.instance.as_mut()) {
            instance.calls_since_win = 0;
            instance.has_no_excuse = false;
        }
        // If another node had the device throughout, this node's belief was never true, and no
        // stall explains it.
        let was_taken = self.owners().any(|(node, instance)| {
            instance.owner_since <= Some(began_ms) && self.excused_until(node, instance) <= began_ms
        });

        let Some(instance) = self.instance(id) else { return };
        instance.owner_since = Some(now_ms);
        // A resource that is online took the device earlier, when that may have been right.
        instance.has_no_excuse = was_taken && !instance.is_online;
        self.count("tenures");
    }

    /// Records that a node no longer claims the device. In a violation, `how` follows the node's
    /// name.
    pub(super) fn end_ownership(&mut self, id: u32, how: &str) {
        let Some(instance) = self.instance(id).filter(|instance| instance.claims_device()) else {
            return;
        };
        instance.owner_since = None;
        if instance.is_undisturbed {
            let text = format!(
                "{} {how}, although nothing had happened to it",
                self.node(id).initiator.node
            );
            self.violate(Invariant::OwnerKeeps, self.now_ms, text);
        }

        self.outcome.losses.push((id, self.now_ms));
        self.changes += 1;
    }

    /// The time until which an owner cannot be blamed for an overlap; 0 if it has no excuse.
    fn excused_until(&self, node: &Node, instance: &Instance) -> u64 {
        if node.stalled_until() == 0
            || instance.has_no_excuse
            || instance.calls_since_win > REACTION_CALLS
        {
            return 0;
        }
        node.stalled_until().saturating_add(self.reaction_ms() + REACTION_CALLS * node.distance_ms)
    }

    /// Records a violation if two nodes claim the device without an excuse between now and
    /// `until_ms`. Also measures how long the overlap lasts, whether or not it is excused.
    fn check_one_owner(&mut self, until_ms: u64) {
        if self.owners().count() < 2 {
            self.watch.overlap_since = None;
            self.watch.is_overlapping = false;
            return;
        }

        let since_ms = *self.watch.overlap_since.get_or_insert(self.now_ms);
        let mut owners: Vec<(u64, &str)> = (self.owners())
            .map(|(node, instance)| {
                (self.excused_until(node, instance), node.initiator.node.as_str())
            })
            .collect();
        // The violation begins when two owners are no longer excused, which is when the second
        // excuse expires.
        owners.sort_unstable();
        let (_, first) = owners[0];
        let (excused_until, second) = owners[1];

        let resolution_ms = if self.is_real() { REAL_RESOLUTION_MS } else { 0 };
        let violated_ms = excused_until.max(since_ms + resolution_ms).max(self.now_ms);
        if violated_ms >= until_ms {
            self.outcome.longest_stale_ms = self.outcome.longest_stale_ms.max(until_ms - since_ms);
        } else if !self.is_broken(Invariant::OneOwner) {
            let mut text =
                format!("{} and {} each own the device", first.min(second), first.max(second));
            if excused_until > since_ms {
                text += &format!(" after {second}'s stall has ended");
            }
            self.violate(Invariant::OneOwner, violated_ms, text);
            self.watch.is_overlapping = true;
        }

        let recorded = self
            .outcome
            .violations
            .iter_mut()
            .find(|violation| violation.invariant == Invariant::OneOwner);
        if self.watch.is_overlapping
            && let Some(violation) = recorded
        {
            violation.overlap_ms = until_ms - violation.at_ms;
        }
    }

    fn check_device_is_won(&mut self, until_ms: u64) {
        if !self.is_contested() || self.is_any_stalled() {
            self.watch.restart_wait();
            return;
        }

        let time_max_ms = self.watch.time_max_ms.unwrap_or(self.limit.total().0);
        let deadline =
            self.watch.contested_since.get_or_insert(self.now_ms).saturating_add(time_max_ms);
        if deadline < until_ms {
            let text = format!(
                "the device has no owner, and nobody has won it in {time_max_ms} ms of trying"
            );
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

    fn owners(&self) -> impl Iterator<Item = (&Node, &Instance)> {
        self.instances().filter(|(_, instance)| instance.claims_device())
    }

    pub(super) fn instances(&self) -> impl Iterator<Item = (&Node, &Instance)> {
        self.nodes.values().filter_map(|node| Some((node, node.instance.as_ref()?)))
    }
}
