//! LooksAlive and IsAlive of simulated resources (reference 01.3), and checks that hang (reference
//! 01.7).
//!
//! A check that succeeds changes nothing, so checks are scheduled only for a resource that has a
//! fault in one, and for a custom witness. They come when a Resource Monitor would make them:
//! IsAlive at its interval from the moment of Online, LooksAlive in between.

use wolfden_api::call::{EntryPoint, Timing};
use wolfden_api::{EntryPointKind, Guid, Millis, NodeId, Time};
use wolfden_engine::Event;

use super::World;
use super::events::{FROZEN_RETRY_INTERVAL, SimEvent};
use crate::machine::{Behaviour, Instance};

/// An entry point by which a monitor polls a resource that is online.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HealthCheck {
    /// If it fails, IsAlive is called at once.
    LooksAlive,
    /// If it fails, so does the resource.
    IsAlive,
}

impl HealthCheck {
    /// The name of the entry point.
    #[must_use]
    pub fn entry_point(self) -> EntryPointKind {
        match self {
            HealthCheck::LooksAlive => EntryPointKind::LooksAlive,
            HealthCheck::IsAlive => EntryPointKind::IsAlive,
        }
    }
}

/// What is wrong with a health check. By default nothing is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckFault {
    /// The number of further calls that fail.
    pub failures: u32,
    /// It never returns.
    pub hangs: bool,
}

/// The state of an instance's health checks. Times are world time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckState {
    Unscheduled,
    Scheduled {
        check: HealthCheck,
        at: Time,
    },
    /// A health check, Online or Offline does not return. This lasts until the monitor exits, at
    /// the latest when DeadlockTimeout expires.
    Hung {
        entry_point: EntryPointKind,
        deadline: Time,
    },
}

impl World {
    /// Schedules the next health check of a resource, if it is online on this node and a check can
    /// fail there.
    pub(super) fn schedule_health_check(&mut self, node: NodeId, resource: Guid) {
        let behaviour = self.behaviour_on(node, resource);
        let now = self.now;
        let has_fault = [behaviour.looks_alive, behaviour.is_alive] != [CheckFault::default(); 2];
        if !has_fault && !self.is_custom_witness(resource) {
            return;
        }
        let Some(instance) =
            self.instance_mut(node, resource).filter(|i| i.is_online && !i.is_hung())
        else {
            return;
        };

        let (check, elapsed) = next_check(instance.timing, now.since(instance.online_since));
        let at = instance.online_since + elapsed;
        instance.health_check = CheckState::Scheduled { check, at };
        self.schedule(at, SimEvent::HealthCheck { node, resource });
    }

    /// Makes the check that is due, or reports one that has hung for DeadlockTimeout. An event that
    /// was scheduled for an earlier instance or interval finds nothing due.
    pub(super) fn on_health_check_due(&mut self, node: NodeId, resource: Guid) {
        let now = self.now;
        let Some(instance) = self.instance_mut(node, resource) else { return };
        match instance.health_check {
            CheckState::Scheduled { check, at } if at <= now => {
                instance.health_check = CheckState::Unscheduled;
                if instance.is_online && instance.call.is_none() {
                    self.run_health_check(node, resource, check);
                }
            }
            CheckState::Hung { entry_point, deadline } if deadline <= now => {
                let monitor = instance.monitor;
                let culprit = Some((resource, entry_point.to_string()));
                if self.machines[&node].frozen {
                    self.schedule(
                        now + FROZEN_RETRY_INTERVAL,
                        SimEvent::HealthCheck { node, resource },
                    );
                } else {
                    self.step(node, Event::MonitorHung { monitor, culprit });
                }
            }
            CheckState::Unscheduled | CheckState::Scheduled { .. } | CheckState::Hung { .. } => {}
        }
    }

    fn run_health_check(&mut self, node: NodeId, resource: Guid, check: HealthCheck) {
        let mut behaviour = self.behaviour_on(node, resource);
        let fault = behaviour.check_mut(check);
        if fault.hangs {
            self.hang_in(node, resource, check.entry_point());
            return;
        }
        if fault.failures == 0 {
            if self.is_custom_witness(resource) {
                self.check_custom_witness(node, check);
            }
            self.schedule_health_check(node, resource);
            return;
        }

        fault.failures -= 1;
        self.store_behaviour(node, resource, behaviour);
        match check {
            HealthCheck::LooksAlive => self.run_health_check(node, resource, HealthCheck::IsAlive),
            HealthCheck::IsAlive => {
                self.report_failed_is_alive(node, resource);
            }
        }
    }

    /// Hangs an Online or Offline call that blocks for DeadlockTimeout or longer. Returns whether
    /// it did.
    pub(super) fn hang_if_blocking(
        &mut self,
        node: NodeId,
        resource: Guid,
        entry: &EntryPoint,
        behaviour: Behaviour,
    ) -> bool {
        let (entry_point, blocks_ms) = match entry {
            EntryPoint::Online => (EntryPointKind::Online, behaviour.online_blocks_ms),
            EntryPoint::Offline => (EntryPointKind::Offline, behaviour.offline_blocks_ms),
            _never_blocks => return false,
        };
        let Some(instance) = self.instance_mut(node, resource) else { return false };

        let hangs = !instance.is_hung() && blocks_ms >= instance.timing.deadlock_timeout.0.max(1);
        if hangs {
            self.hang_in(node, resource, entry_point);
        }
        hangs
    }

    fn hang_in(&mut self, node: NodeId, resource: Guid, entry_point: EntryPointKind) {
        let now = self.now;
        let Some(instance) = self.instance_mut(node, resource) else { return };
        let deadline = now + instance.timing.deadlock_timeout;
        instance.health_check = CheckState::Hung { entry_point, deadline };
        self.schedule(deadline, SimEvent::HealthCheck { node, resource });
    }

    pub(super) fn instance_mut(&mut self, node: NodeId, resource: Guid) -> Option<&mut Instance> {
        self.machines.get_mut(&node)?.instances.get_mut(&resource).map(Box::as_mut)
    }
}

/// The first check after a resource has been online for `elapsed`, and how long it has been online
/// by then.
fn next_check(timing: Timing, elapsed: Millis) -> (HealthCheck, Millis) {
    let [looks_alive_ms, is_alive_ms] =
        [timing.looks_alive, timing.is_alive].map(|interval| interval.0.max(1));
    let since_is_alive = elapsed.0 % is_alive_ms;
    let next_is_alive = elapsed.0 - since_is_alive + is_alive_ms;
    // The LooksAlive interval restarts at each IsAlive.
    let next_looks_alive = elapsed.0 - since_is_alive % looks_alive_ms + looks_alive_ms;
    if next_looks_alive < next_is_alive {
        (HealthCheck::LooksAlive, Millis(next_looks_alive))
    } else {
        (HealthCheck::IsAlive, Millis(next_is_alive))
    }
}
