//! The faults that were injected into resources, and the failures for which they are to blame.
//!
//! A fault that is merely in force explains nothing. It is blamed only if a monitor has applied it to
//! a call that cannot succeed with it, or if a lab has killed the resource's programs.

use std::collections::BTreeSet;

use wolfden_api::call::Fault;
use wolfden_api::{EntryPointKind, Guid};
use wolfden_engine::Activity;
use wolfden_engine::state::ClusterState;

use super::ResourceTrack;
use crate::fold::HistoryState;
use crate::record::Fact;

/// An injected fault that a monitor applies to a call.
#[derive(Clone, Copy, Debug)]
pub struct AppliedFault {
    pub resource: Guid,
    pub entry_point: EntryPointKind,
    pub fault: Fault,
    /// It is used up by this call.
    pub is_once: bool,
}

/// A fault that was injected into an entry point on one node.
#[derive(Clone, Debug)]
pub(crate) struct InjectedFault {
    pub(super) incident: u64,
    since: u64,
    node: String,
    entry_point: EntryPointKind,
    is_once: bool,
    /// When a monitor last reported that it has applied it.
    applied_at: Option<u64>,
}

/// The incident that is going to make a resource fail.
#[derive(Clone, Debug)]
pub(super) struct Blame {
    pub(super) incident: u64,
    /// `None`: on any node.
    node: Option<String>,
    /// It can only keep the resource from starting.
    ends_when_online: bool,
}

impl AppliedFault {
    /// The fact to record on `node`; `None` for a harmless fault of a call that is repeated all the
    /// time, such as a health check.
    #[must_use]
    pub fn to_fact(self, node: &str, state: &ClusterState) -> Option<Fact> {
        use EntryPointKind::{IsAlive, Offline, Online, Open};
        let AppliedFault { resource, entry_point, fault, is_once } = self;
        let timing = state.resources.get(&resource)?.spec.as_ref()?.timing;
        let is_transition = matches!(entry_point, Online | Offline);

        let is_harmful = match fault {
            // A failed LooksAlive only makes the monitor call IsAlive.
            Fault::Fail(_) => matches!(entry_point, Open | Online | Offline | IsAlive),
            Fault::Hang => true,
            Fault::Delay(delay) => {
                let exceeds = |limit: wolfden_api::Millis| delay.as_millis() >= limit.0.into();
                exceeds(timing.deadlock_timeout)
                    || (is_transition && exceeds(timing.pending_timeout))
            }
            Fault::Lie => entry_point == Online,
        };
        let node = node.to_owned();
        (is_harmful || is_transition || is_once).then_some(Fact::FaultApplied {
            node,
            resource,
            entry_point,
            is_harmful,
        })
    }
}

impl InjectedFault {
    /// Whether it was applied to this call on this node at or after `since`.
    pub(super) fn was_applied(
        &self,
        call: EntryPointKind,
        node: Option<&String>,
        since: u64,
    ) -> bool {
        self.entry_point == call && node == Some(&self.node) && self.applied_at >= Some(since)
    }

    fn is_used_up(&self) -> bool {
        self.is_once && self.applied_at.is_some()
    }
}

impl Blame {
    pub(super) fn concerns(&self, node: &str) -> bool {
        self.node.as_deref().is_none_or(|own| own == node)
    }

    /// Whether this activity shows that the resource has got away without a failure.
    pub(super) fn is_disproved_by(&self, node: &str, activity: Activity) -> bool {
        self.node.as_deref() == Some(node)
            && (activity == Activity::Stopped
                || (activity == Activity::Online && self.ends_when_online))
    }
}

impl HistoryState {
    /// Adds a fault that incident `number` has injected into an entry point on a node or, without
    /// those, into the resource's device.
    pub(super) fn add_injected_fault(
        &mut self,
        resource: Guid,
        node: Option<String>,
        entry_point: Option<EntryPointKind>,
        is_once: bool,
        number: u64,
    ) {
        let Some((node, entry_point)) = node.zip(entry_point) else {
            // No monitor knows of a fault of the simulated hardware.
            return self
                .blame(resource, Blame { incident: number, node: None, ends_when_online: false });
        };

        let faults = self.injected.entry(resource).or_default();
        faults.retain(|old| (&old.node, old.entry_point) != (&node, entry_point));
        faults.push(InjectedFault {
            incident: number,
            since: self.now,
            node,
            entry_point,
            is_once,
            applied_at: None,
        });
    }

    pub(crate) fn on_fault_applied(
        &mut self,
        node: &str,
        resource: Guid,
        entry_point: EntryPointKind,
        is_harmful: bool,
    ) {
        let mut faults = self.injected.get_mut(&resource).into_iter().flatten();
        let Some(fault) = faults.find(|f| f.node == node && f.entry_point == entry_point) else {
            return;
        };
        fault.applied_at = Some(self.now);

        let incident = fault.incident;
        self.dirty_roles.extend(self.role_of.get(&resource));
        if is_harmful {
            let ends_when_online = entry_point == EntryPointKind::Open;
            self.blame(resource, Blame { incident, node: Some(node.to_owned()), ends_when_online });
        }
    }

    pub(crate) fn on_killed_with_storage(&mut self, node: &str, resources: &BTreeSet<Guid>) {
        let mut cuts = self.incidents.active_cuts.iter();
        let Some(cut) = cuts.rfind(|cut| cut.cuts.faults.storage.contains(node)) else { return };
        let blame =
            Blame { incident: cut.incident, node: Some(node.to_owned()), ends_when_online: false };
        for resource in resources {
            self.blame(*resource, blame.clone());
        }
    }

    /// A service that starts has no entry point faults.
    pub(crate) fn forget_injected_faults(&mut self, node: &str) {
        for faults in self.injected.values_mut() {
            faults.retain(|fault| fault.node != node);
        }
    }

    /// The names of the resources that have a fault in force, each with the time of its latest.
    pub(crate) fn resources_with_faults(&self) -> impl Iterator<Item = (u64, &String)> {
        self.injected.iter().filter_map(|(id, faults)| {
            let is_in_force = |fault: &&InjectedFault| {
                !fault.is_used_up() && self.keeps_injected_faults(&fault.node)
            };
            let since = faults.iter().filter(is_in_force).map(|fault| fault.since).max()?;
            Some((since, &self.roles.get(self.role_of.get(id)?)?.resources.get(id)?.name))
        })
    }

    fn blame(&mut self, resource: Guid, blame: Blame) {
        let role = self.role_of.get(&resource).and_then(|role| self.roles.get_mut(role));
        if let Some(ResourceTrack { blame: own, .. }) =
            role.and_then(|role| role.resources.get_mut(&resource))
        {
            *own = Some(blame);
        }
    }
}
