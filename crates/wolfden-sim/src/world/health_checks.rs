//! LooksAlive and IsAlive of simulated resources (reference 01.3), and a monitor's timeouts (reference
//! 01.7).
//!
//! A check that succeeds changes nothing, so checks are scheduled only for a resource that has a
//! fault in one, and for a custom witness. They come when a [`PollClock`] that was started at Online
//! would make them.

use wolfden_api::call::Fault;
use wolfden_api::monitor::poller::{MIN_POLL_INTERVAL_MS, Poll, PollClock};
use wolfden_api::monitor::state_machine::Phase;
use wolfden_api::{Guid, NodeId, Time};
use wolfden_engine::Event;

use super::World;
use super::events::{FROZEN_RETRY_INTERVAL, SimEvent};
use crate::machine::Instance;

/// What is wrong with a health check. By default nothing is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckFault {
    /// The number of further calls that fail.
    pub failures: u32,
    /// It never returns.
    pub hangs: bool,
}

impl World {
    /// Schedules the next health check of a resource, if it is online on this node and a check can
    /// fail there.
    pub(super) fn schedule_health_check(&mut self, node: NodeId, resource: Guid) {
        let behaviour = self.behaviour_on(node, resource);
        let now = self.now;
        let has_fault = [behaviour.looks_alive, behaviour.is_alive] != [CheckFault::default(); 2]
            || self.behaviours.injected.contains_key(&resource);
        if !has_fault && !self.is_custom_witness(resource) {
            return;
        }
        let Some(instance) = self.instance_mut(node, resource).filter(|i| is_polled(i)) else {
            return;
        };

        instance.next_check = next_check(instance, now);
        if let Some((_, at)) = instance.next_check {
            self.schedule(at, SimEvent::MonitorTimer { node, resource });
        }
    }

    /// Enforces DeadlockTimeout and PendingTimeout, and makes the check that is due. An event that was
    /// scheduled for an earlier instance or interval finds nothing due.
    pub(super) fn on_monitor_timer(&mut self, node: NodeId, resource: Guid) {
        let now = self.now;
        let is_frozen = self.machines.get(&node).is_some_and(|machine| machine.frozen);
        let Some(instance) = self.instance_mut(node, resource) else { return };

        if let Some((entry_point, _)) = instance.hang.filter(|(_, deadline)| *deadline <= now) {
            let monitor = instance.monitor;
            let culprit = Some((resource, entry_point.to_string()));
            if is_frozen {
                self.schedule(
                    now + FROZEN_RETRY_INTERVAL,
                    SimEvent::MonitorTimer { node, resource },
                );
            } else {
                self.step(node, Event::MonitorHung { monitor, culprit });
            }
        } else if let Some((check, _)) = instance.next_check.take_if(|(_, at)| *at <= now)
            && is_polled(instance)
        {
            self.run_health_check(node, resource, check);
        } else {
            let steps = instance.lifecycle.tick(now.0);
            self.run_steps(node, resource, steps);
        }
    }

    pub(super) fn run_health_check(&mut self, node: NodeId, resource: Guid, check: Poll) {
        let mut behaviour = self.behaviour_on(node, resource);
        let own_fault = behaviour.check_mut(check);
        let fault = self.take_injected_fault(node, resource, check.entry_point());
        let fault = fault.or(own_fault.hangs.then_some(Fault::Hang));
        if self.hangs_by_fault(node, resource, check.entry_point(), fault) {
            return;
        }

        let is_alive = match fault {
            Some(Fault::Fail(_)) => false,
            Some(Fault::Lie) => true,
            _ if own_fault.failures > 0 => {
                own_fault.failures -= 1;
                self.store_behaviour(node, resource, behaviour);
                false
            }
            _ => {
                if self.is_custom_witness(resource) {
                    self.check_custom_witness(node, check);
                }
                true
            }
        };
        self.on_checked(node, resource, check, is_alive);
        self.schedule_health_check(node, resource);
    }

    pub(super) fn on_checked(&mut self, node: NodeId, resource: Guid, check: Poll, is_alive: bool) {
        let Some(instance) = self.instance_mut(node, resource) else { return };
        let steps = match check {
            Poll::LooksAlive => instance.lifecycle.on_looks_alive(is_alive),
            Poll::IsAlive => instance.lifecycle.on_is_alive(is_alive),
        };
        self.run_steps(node, resource, steps);
    }
}

fn is_polled(instance: &Instance) -> bool {
    instance.lifecycle.phase() == Phase::Online && !instance.is_hung()
}

/// The first check after `now`, and its time.
fn next_check(instance: &Instance, now: Time) -> Option<(Poll, Time)> {
    // Each IsAlive restarts the clock, so the checks before the last one can be skipped.
    let period_ms = instance.timing.is_alive.0.max(MIN_POLL_INTERVAL_MS.into());
    let last_is_alive = now.0 - now.since(instance.online_since).0 % period_ms;
    let mut clock = PollClock::start(last_is_alive, instance.timing, instance.has_event);
    loop {
        let at = clock.next_deadline()?;
        let check = clock.take_due(at)?;
        if at > now.0 {
            return Some((check, Time(at)));
        }
        clock.on_completed(at, check);
    }
}
