//! The Resource Monitors of simulated resources.
//!
//! What a monitor makes of calls and their results is decided by `InstanceState`, as in a real one.
//! This module plays the library, according to its [`Behaviour`] and the injected faults, and executes
//! the state machine's steps. A *stray* report goes to the service without the monitor's consent.

use wolfden_api::call::{Cause, EntryPoint, Fault, MonitorKey, Status};
use wolfden_api::codes::win32::{
    ERROR_GEN_FAILURE, ERROR_IO_PENDING, ERROR_MOD_NOT_FOUND, ERROR_RESOURCE_FAILED, ERROR_SUCCESS,
};
use wolfden_api::monitor::poller::Poll;
use wolfden_api::monitor::state_machine::{Phase, Step};
use wolfden_api::{EntryPointKind, Guid, Millis, NodeId, Time};
use wolfden_engine::Event;

use super::World;
use super::events::SimEvent;
use crate::machine::{Behaviour, FALSE_ONLINE_DETECTION_MS, Instance};

/// How long a requested Terminate takes. After a failure, nothing is left to stop.
const TERMINATE_MS: u64 = 2;
/// The delay of a duplicate report.
const DUPLICATE_DELAY_MS: u64 = 7;

/// The outcome of a call, or a failure, on its way from a library to the service.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct StatusReport {
    pub(super) resource: Guid,
    /// The generation of the call.
    pub(super) generation: u64,
    pub(super) status: Status,
    pub(super) is_stray: bool,
}

/// One call for one resource on one node.
#[derive(Clone, Copy)]
pub(super) struct Call {
    pub(super) node: NodeId,
    pub(super) resource: Guid,
    pub(super) generation: u64,
}

/// Whether simulated libraries can have this fault. The others would leave a resource running without
/// its monitor's knowledge, or concern calls that are not simulated.
#[must_use]
pub fn can_simulate(entry: EntryPointKind, fault: Fault) -> bool {
    match entry {
        EntryPointKind::Open => matches!(fault, Fault::Fail(_) | Fault::Lie),
        EntryPointKind::Online | EntryPointKind::LooksAlive | EntryPointKind::IsAlive => true,
        EntryPointKind::Offline => fault != Fault::Lie,
        EntryPointKind::Terminate => matches!(fault, Fault::Hang | Fault::Delay(_)),
        _ => false,
    }
}

impl World {
    /// Handles the service's request.
    pub(super) fn request_call(&mut self, call: Call, monitor: MonitorKey, entry: &EntryPoint) {
        if let EntryPoint::Open(spec) = entry {
            let fault = self.take_injected_fault(call.node, call.resource, EntryPointKind::Open);
            let code = match fault {
                Some(Fault::Fail(code)) => Some(code),
                _ => self
                    .behaviour_on(call.node, call.resource)
                    .fail_open
                    .then_some(ERROR_MOD_NOT_FOUND),
            };
            if let Some(code) = code {
                let message = "the simulated library cannot be loaded".to_owned();
                return self.report_after(call, 1, Status::OpenFailed { code, message });
            }
            let instance = Box::new(Instance::new(monitor, call.generation, spec));
            let Some(machine) = self.machines.get_mut(&call.node) else { return };
            machine.instances.insert(call.resource, instance);
            self.call_quorum_device(call, monitor, entry, 0);
            return self.report_opened(call);
        }

        let Some(instance) = self.instance_mut(call.node, call.resource) else {
            let status = match entry {
                EntryPoint::Offline => Status::Offline,
                EntryPoint::Terminate => Status::Terminated,
                EntryPoint::Close => Status::Closed,
                EntryPoint::CheckDrain => Status::DrainAnswered { code: ERROR_SUCCESS },
                _ => return self.call_quorum_device(call, monitor, entry, 0),
            };
            return self.report_after(call, 1, status);
        };

        match entry {
            EntryPoint::Online | EntryPoint::Offline | EntryPoint::Close => {
                instance.queued = Some((call.generation, entry.clone()));
                self.begin_queued_call(call.node, call.resource);
            }
            EntryPoint::Terminate => {
                instance.queued.take_if(|(_, queued)| *queued != EntryPoint::Close);
                let steps = instance.lifecycle.request_terminate(call.generation);
                self.run_steps(call.node, call.resource, steps);
            }
            EntryPoint::Configure(timing) => {
                instance.timing = *timing;
                instance.lifecycle.configure(timing.pending_timeout.to_u32());
                self.schedule_pending_timeout(call.node, call.resource);
                self.schedule_health_check(call.node, call.resource);
            }
            // Only Terminate may overlap another entry point (reference 01.3).
            _ if instance.is_hung() => {}
            EntryPoint::CheckDrain => {
                self.report_after(call, 1, Status::DrainAnswered { code: ERROR_SUCCESS })
            }
            EntryPoint::Arbitrate | EntryPoint::Release => {
                instance.on_entered(entry, call.generation);
                self.call_quorum_device(call, monitor, entry, 0);
            }
            // A simulated resource completes every call that it has begun.
            EntryPoint::Open(_) | EntryPoint::Cancel => {}
        }
    }

    /// Begins the queued Online, Offline or Close, unless it has to wait for another call.
    fn begin_queued_call(&mut self, node: NodeId, resource: Guid) {
        let now = self.now.0;
        let Some(instance) = self.instance_mut(node, resource).filter(|i| !i.is_hung()) else {
            return;
        };
        let lifecycle = &mut instance.lifecycle;
        let Some((generation, entry)) = instance.queued.take_if(|(_, entry)| match entry {
            EntryPoint::Online => lifecycle.can_begin_online(),
            _ => lifecycle.can_begin_offline(),
        }) else {
            return;
        };

        let call = Call { node, resource, generation };
        let monitor = instance.monitor;
        let begun = match entry {
            EntryPoint::Online => lifecycle.begin_online(now, generation),
            EntryPoint::Offline => lifecycle.begin_offline(now, generation),
            _ => {
                self.machines
                    .get_mut(&node)
                    .expect("it has the instance")
                    .instances
                    .remove(&resource);
                self.call_quorum_device(call, monitor, &entry, 0);
                return self.report_after(call, 1, Status::Closed);
            }
        };

        match begun {
            Ok(_) => self.enter_library(call, monitor, &entry),
            // The monitor answers without a call, but not within the engine's step.
            Err(steps) => {
                for step in steps {
                    let Step::SendStatus { status, .. } = step else { continue };
                    self.report_stray_after(call, 1, status);
                }
            }
        }
    }

    /// Plays Online or Offline.
    fn enter_library(&mut self, call: Call, monitor: MonitorKey, entry: &EntryPoint) {
        let Call { node, resource, generation } = call;
        let is_online = *entry == EntryPoint::Online;
        let kind = if is_online { EntryPointKind::Online } else { EntryPointKind::Offline };
        let failed = |code| {
            let message = "the simulated resource was told to fail".to_owned();
            Status::Failed(Cause::CallFailed { call: kind.to_string(), code, message })
        };

        let fault = self.take_injected_fault(node, resource, kind);
        if let Some(machine) = self.machines.get_mut(&node).filter(|_| is_online) {
            machine.unreported_failures.remove(&resource);
        }
        let mut behaviour = self.behaviour_on(node, resource);
        let Some(instance) = self.instance_mut(node, resource) else { return };
        instance.on_entered(entry, generation);
        if self.hangs_by_fault(node, resource, kind, fault) {
            return;
        }
        if let Some(Fault::Fail(code)) = fault {
            return self.report_after(call, 1, failed(code));
        }

        let (hangs, failures, duration_ms) = match is_online {
            true => (behaviour.hang_online, &mut behaviour.fail_online, behaviour.online_ms),
            false => (behaviour.hang_offline, &mut behaviour.fail_offline, behaviour.offline_ms),
        };
        let duration_ms = duration_ms.max(delay_of(fault).0);
        if !is_online {
            self.call_quorum_device(call, monitor, entry, 0);
        }

        if hangs {
            let pending = match is_online {
                true => Status::OnlinePending { checkpoint: 0 },
                false => Status::OfflinePending { checkpoint: 0 },
            };
            self.report_after(call, 1, pending);
        } else if *failures > 0 {
            *failures -= 1;
            self.store_behaviour(node, resource, behaviour);
            self.report_result(call, duration_ms, failed(ERROR_GEN_FAILURE), &behaviour);
        } else if !is_online {
            self.report_result(call, duration_ms, Status::Offline, &behaviour);
        } else {
            let is_lie = behaviour.false_online || fault == Some(Fault::Lie);
            self.come_online(call, monitor, duration_ms, is_lie, &behaviour);
        }
    }

    /// Lets Online succeed. A quorum device has to win the arbitration first.
    fn come_online(
        &mut self,
        call: Call,
        monitor: MonitorKey,
        duration_ms: u64,
        is_lie: bool,
        behaviour: &Behaviour,
    ) {
        if self.devices.contains_key(&call.resource) {
            self.call_quorum_device(call, monitor, &EntryPoint::Online, duration_ms);
        } else {
            self.report_result(call, duration_ms, Status::Online, behaviour);
        }

        if is_lie && let Some(instance) = self.instance_mut(call.node, call.resource) {
            instance.is_running = false;
            instance.is_falsely_online = true;
            let detected_ms = duration_ms + behaviour.report_delay_ms + FALSE_ONLINE_DETECTION_MS;
            self.report_after(call, detected_ms, Status::Failed(Cause::IsAlive));
        }
    }

    /// Plays Terminate.
    fn enter_terminate(&mut self, node: NodeId, resource: Guid) {
        let fault = self.take_injected_fault(node, resource, EntryPointKind::Terminate);
        let fault =
            fault.or(self.behaviour_on(node, resource).hang_terminate.then_some(Fault::Hang));
        let Some(instance) = self.instance_mut(node, resource) else { return };
        let call = Call { node, resource, generation: instance.lifecycle.generation() };
        let is_failing = instance.lifecycle.is_failing();
        let monitor = instance.monitor;
        instance.on_entered(&EntryPoint::Terminate, call.generation);

        if is_failing {
            self.forfeit_device(node, resource);
        }
        self.call_quorum_device(call, monitor, &EntryPoint::Terminate, 0);
        if self.hangs_by_fault(node, resource, EntryPointKind::Terminate, fault)
            || (self.sabotage.terminate_report_lost && !is_failing)
        {
            return;
        }

        match delay_of(fault).0.max(if is_failing { 0 } else { TERMINATE_MS }) {
            0 => self.on_library_report(call, Status::Terminated),
            duration_ms => self.report_after(call, duration_ms, Status::Terminated),
        }
    }

    /// Hangs an entry point if its fault outlasts DeadlockTimeout. Returns whether it does.
    pub(super) fn hangs_by_fault(
        &mut self,
        node: NodeId,
        resource: Guid,
        entry: EntryPointKind,
        fault: Option<Fault>,
    ) -> bool {
        let now = self.now;
        let Some(instance) = fault.and_then(|_| self.instance_mut(node, resource)) else {
            return false;
        };
        let limit = instance.timing.deadlock_timeout;
        if fault != Some(Fault::Hang) && delay_of(fault) < limit {
            return false;
        }

        let &mut (_, deadline) = instance.hang.get_or_insert((entry, now + limit));
        self.schedule(deadline, SimEvent::MonitorTimer { node, resource });
        true
    }

    /// Handles a report that is due. The service is responsive.
    pub(super) fn on_report(&mut self, node: NodeId, report: StatusReport) {
        let StatusReport { resource, generation, status, is_stray } = report;
        let call = Call { node, resource, generation };
        self.output.running_version += 1;

        if is_stray {
            // A duplicate does not overtake the end of its own call.
            let is_early = self.instance_mut(node, resource).is_some_and(|instance| {
                !instance.lifecycle.can_begin_offline()
                    && instance.lifecycle.generation() == generation
            });
            // The report of a failure comes while Terminate runs, and may have waited for a thaw.
            if !is_early || matches!(status, Status::Failing(_)) || self.sabotage.online_too_soon {
                self.tell_service(call, status);
            }
        } else if self.external.resources.contains(&resource) {
            self.send_status(call, status);
        } else {
            self.on_library_report(call, status);
        }
    }

    /// Gives the monitor the outcome of a call, or a failure that the library has noticed.
    fn on_library_report(&mut self, call: Call, status: Status) {
        let Call { node, resource, generation } = call;
        let now = self.now.0;
        let Some(instance) = self.instance_mut(node, resource) else {
            let needs_instance = matches!(
                status,
                Status::Online
                    | Status::OnlinePending { .. }
                    | Status::OfflinePending { .. }
                    | Status::Failed(_)
            );
            if !needs_instance {
                self.tell_service(call, status);
            }
            return;
        };

        let lifecycle = &mut instance.lifecycle;
        let attempt = lifecycle.attempt();
        // Terminate aborts a simulated call, which then has no result.
        let is_result = lifecycle.generation() == generation
            && matches!(lifecycle.phase(), Phase::OnlineCalled | Phase::OfflineCalled);
        let steps = match status {
            Status::Online | Status::Offline if is_result => {
                lifecycle.on_call_returned(now, attempt, ERROR_SUCCESS)
            }
            Status::OnlinePending { .. } | Status::OfflinePending { .. } if is_result => {
                lifecycle.on_call_returned(now, attempt, ERROR_IO_PENDING)
            }
            Status::Failed(cause)
                if lifecycle.is_active() && generation >= instance.online_generation =>
            {
                instance.failure = Some(Box::new(cause));
                lifecycle.on_failure_signalled(ERROR_RESOURCE_FAILED)
            }
            Status::Terminated if lifecycle.phase() == Phase::Terminating => {
                lifecycle.on_terminate_returned()
            }
            Status::Online
            | Status::Offline
            | Status::OnlinePending { .. }
            | Status::OfflinePending { .. }
            | Status::Failed(_)
            | Status::Terminated => return,
            status => return self.send_status(call, status),
        };

        self.schedule_pending_timeout(node, resource);
        self.run_steps(node, resource, steps);
    }

    /// Executes the state machine's steps, and then a call that has waited for them.
    pub(super) fn run_steps(&mut self, node: NodeId, resource: Guid, steps: Vec<Step>) {
        for step in steps {
            match step {
                Step::SendStatus { generation, status } => {
                    let status = self.explain(node, resource, status);
                    self.send_status(Call { node, resource, generation }, status);
                }
                Step::Terminate => self.enter_terminate(node, resource),
                Step::CallIsAlive => self.run_health_check(node, resource, Poll::IsAlive),
                Step::Log { .. } => {}
            }
        }
        self.begin_queued_call(node, resource);
    }

    /// Replaces the cause of a failure with the library's own.
    fn explain(&mut self, node: NodeId, resource: Guid, status: Status) -> Status {
        let Some(instance) = self.instance_mut(node, resource) else { return status };
        match (status, instance.failure.as_deref().cloned()) {
            (Status::Failing(_), Some(cause)) => Status::Failing(cause),
            (Status::Failed(_), Some(cause)) => {
                instance.failure = None;
                Status::Failed(cause)
            }
            (status, _) => status,
        }
    }

    /// Sends a monitor's status to its service.
    fn send_status(&mut self, call: Call, status: Status) {
        let Call { node, resource, generation } = call;
        let now = self.now;
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if let Some(instance) = machine.instances.get_mut(&resource) {
            if instance.is_online && matches!(status, Status::Failed(_)) {
                machine.unreported_failures.insert(resource);
            }
            instance.on_status(now, generation, &status);
        }
        self.output.running_version += 1;

        if !machine.is_responsive() {
            return self.report_stray_after(call, 1, status);
        }
        if status == Status::Online {
            self.schedule_health_check(node, resource);
        }
        self.tell_service(call, status);
    }

    fn tell_service(&mut self, call: Call, status: Status) {
        let Call { node, resource, generation } = call;
        if matches!(status, Status::Failed(_) | Status::Terminated)
            && let Some(machine) = self.machines.get_mut(&node)
        {
            machine.unreported_losses.remove(&resource);
        }
        self.step(node, Event::Resource { resource, generation, status });
    }

    /// The lease of a frozen service is over, so its monitor terminates a resource. If Terminate hangs,
    /// the watchdog stops the resource instead.
    pub(super) fn on_lease_lost(&mut self, node: NodeId, resource: Guid) {
        let is_external = self.external.resources.contains(&resource);
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let Some(instance) = machine.instances.get_mut(&resource) else { return };
        // Its Online report may have been sent and not yet received.
        machine.unreported_losses.insert(resource);
        instance.stop();
        if is_external {
            return;
        }

        instance.lifecycle.on_lease_lost();
        instance.hang.take_if(|(entry, _)| *entry == EntryPointKind::Terminate);
        if instance.lifecycle.phase() == Phase::Terminating {
            let steps = instance.lifecycle.on_terminate_returned();
            self.run_steps(node, resource, steps);
        }
    }

    /// Marks a resource as online without a call, in the copy of a running cluster.
    pub(super) fn adopt_instance(&mut self, call: Call) {
        let now = self.now;
        let Some(instance) = self.instance_mut(call.node, call.resource) else { return };
        if let Ok(attempt) = instance.lifecycle.begin_online(now.0, call.generation) {
            instance.lifecycle.on_call_returned(now.0, attempt, ERROR_SUCCESS);
        }
        instance.is_running = true;
        instance.on_status(now, call.generation, &Status::Online);
    }

    fn schedule_pending_timeout(&mut self, node: NodeId, resource: Guid) {
        let deadline = self.instance_mut(node, resource).and_then(|i| i.lifecycle.next_deadline());
        if let Some(at) = deadline {
            self.schedule(Time(at).max(self.now), SimEvent::MonitorTimer { node, resource });
        }
    }

    /// Schedules the result of Online or Offline. `behaviour` can further delay or duplicate it, and
    /// a report that it delays is always duplicated too.
    fn report_result(
        &mut self,
        call: Call,
        duration_ms: u64,
        status: Status,
        behaviour: &Behaviour,
    ) {
        let delay_ms = (duration_ms + behaviour.report_delay_ms).max(1);
        if behaviour.duplicate_reports || behaviour.report_delay_ms > 0 {
            self.report_stray_after(call, delay_ms + DUPLICATE_DELAY_MS, status.clone());
        }
        self.report_after(call, delay_ms, status);
    }

    /// Schedules a library's report after `delay_ms` milliseconds, but at least one.
    pub(super) fn report_after(&mut self, call: Call, delay_ms: u64, status: Status) {
        self.schedule_report(call, Millis(delay_ms.max(1)), status, false);
    }

    pub(super) fn report_stray_after(&mut self, call: Call, delay_ms: u64, status: Status) {
        self.schedule_report(call, Millis(delay_ms), status, true);
    }

    pub(super) fn schedule_report(
        &mut self,
        call: Call,
        delay: Millis,
        status: Status,
        is_stray: bool,
    ) {
        let Call { node, resource, generation } = call;
        let Some(incarnation) = self.machines.get(&node).map(|m| m.incarnation) else { return };
        let report = StatusReport { resource, generation, status, is_stray };
        self.schedule(self.now + delay, SimEvent::Report { node, incarnation, report });
    }

    /// Merges consecutive Open reports into one event, because a starting node opens every resource.
    fn report_opened(&mut self, call: Call) {
        let Call { node, resource, generation } = call;
        let incarnation = self.machines[&node].incarnation;
        let at = self.now + Millis(1);
        match self.queue.last_pushed_at(at) {
            Some(SimEvent::Opened {
                node: queued_node,
                incarnation: queued_incarnation,
                calls,
            }) if (*queued_node, *queued_incarnation) == (node, incarnation) => {
                calls.push((resource, generation));
            }
            _other => {
                let calls = vec![(resource, generation)];
                self.schedule(at, SimEvent::Opened { node, incarnation, calls });
            }
        }
    }

    pub(super) fn instance_mut(&mut self, node: NodeId, resource: Guid) -> Option<&mut Instance> {
        self.machines.get_mut(&node)?.instances.get_mut(&resource).map(Box::as_mut)
    }
}

fn delay_of(fault: Option<Fault>) -> Millis {
    match fault {
        Some(Fault::Delay(delay)) => Millis(u64::try_from(delay.as_millis()).unwrap_or(u64::MAX)),
        Some(Fault::Fail(_) | Fault::Hang | Fault::Lie) | None => Millis(0),
    }
}
