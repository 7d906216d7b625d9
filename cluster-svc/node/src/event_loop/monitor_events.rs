//! Handles messages from monitors.
//!
//! A *monitor* is a Resource Monitor process, and its *incarnation* number distinguishes it from
//! the processes that it replaced. A *finding* is a problem detected in a resource library. The
//! *culprit* is the resource and call that are blamed for a monitor's exit.

use std::sync::Arc;

use clusres::storage::cloud_reservation::ACCESS_RESERVATION;
use resmon::call_record::InterruptedCall;
use resmon::protocol::{
    ControlReply, FaultChange, FromMonitor, GuardMode, InjectedFault, LogComponent, RegistryCall,
    RequestId, ToMonitor,
};
use tokio::sync::oneshot;
use wolfden_api::call::{Cause, Status, StatusDetails};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_OPERATION_CONTEXT, CLUSCTL_RESOURCE_STATE_CHANGE_REASON,
};
use wolfden_api::codes::events::CP_REG_CKPT_RESTORE_FAILED;
use wolfden_api::failure_event::FailureEvent;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{EntryPointKind, Guid, Level, Operation, Refusal};
use wolfden_engine::state::policy::{arbitration_limits, characteristics};
use wolfden_engine::state::{Command, NodeCommand, Update};
use wolfden_engine::{Component, Event, Notice, Subject};
use wolfden_engine_bridge::cluster_queries::{self, QueryAction};
use wolfden_engine_bridge::registry_calls::{self, RegistryAction};
use wolfden_engine_bridge::{EngineInput, engine_input, log_text};
use wolfden_view::FindingKind;

use super::client_requests::ReplyTo;
use super::input::Input;
use super::{Node, Phase};
use crate::log::LogLine;
use crate::monitors::change_notifications::{
    self, Notification, Recipient, operation_context, state_change_reason,
};
use crate::monitors::library_findings::Violation;
use crate::monitors::{LibraryQuery, ResourceTypeRef, checkpoint_changes};
use crate::wine::host_selection::MonitorHost;

impl Node {
    /// Injects or clears entry point faults, and returns those that are in force.
    pub(super) fn change_faults(
        &mut self,
        change: Option<FaultChange>,
    ) -> Result<Vec<InjectedFault>, Refusal> {
        let before = self.parts.monitors.change_faults(None)?;
        let faults = self.parts.monitors.change_faults(change.clone())?;

        let state = self.parts.engine.state();
        match change {
            Some(FaultChange::Inject(InjectedFault { resource, entry_point, fault, is_once })) => {
                let node = &self.parts.identity.name;
                self.parts.records.record_command(wolfden_history::Command::entry_point_fault(
                    state,
                    resource,
                    node,
                    entry_point,
                    fault,
                    is_once,
                ));
            }
            Some(FaultChange::Clear { resource }) if faults != before => {
                self.parts
                    .records
                    .record_command(wolfden_history::Command::faults_cleared(state, resource));
            }
            Some(FaultChange::Clear { .. } | FaultChange::Used { .. }) | None => {}
        }
        Ok(faults)
    }

    /// Handles one message from a monitor, and passes on to the engine whatever concerns it.
    /// Messages from an earlier incarnation of the monitor are ignored.
    pub(super) fn on_monitor_message(
        &mut self,
        monitor: MonitorHost,
        incarnation: u64,
        mut message: FromMonitor,
    ) {
        if !self.parts.monitors.is_current(monitor, incarnation) {
            return;
        }

        // After the lease has expired, a failure may be the result of fencing, as when a disk is
        // taken from a program.
        if let FromMonitor::Status {
            status: Status::Failing(cause) | Status::Failed(cause), ..
        } = &mut message
            && let Some(until) = self.parts.engine.monitor_lease(monitor.key)
            && until <= self.parts.clock.now()
        {
            *cause = Cause::LeaseLost;
        }

        let process_id = self.parts.monitors.process_id(monitor).unwrap_or(0);
        let line = |level, component, text| LogLine {
            at: self.parts.clock.wall_time(),
            process_id,
            level,
            component,
            text,
        };
        let input = engine_input(monitor.key, &message);

        match message {
            FromMonitor::Hello { .. } => {
                self.parts.log.warning("RHS", "a monitor repeated its handshake".into())
            }
            FromMonitor::LeasePing { stamp } => {
                let now = self.parts.clock.now();
                let remaining_ms = self
                    .parts
                    .engine
                    .monitor_lease(monitor.key)
                    .map_or(0, |until| until.since(now).0);
                let outlives_service = self.parts.engine.isolation_period(monitor.key).0 > 0;
                self.parts.monitors.send(
                    monitor,
                    incarnation,
                    ToMonitor::Lease { stamp, remaining_ms, outlives_service },
                );
            }
            FromMonitor::Status { resource, status, .. } => {
                self.on_arbitration_status(resource, &status);
                if matches!(status, Status::Offline | Status::Failed(_) | Status::Terminated) {
                    self.parts.monitors.on_stopped(resource);
                }

                match &status {
                    Status::Closed => {
                        if !self.parts.monitors.on_closed(resource, monitor) {
                            return;
                        }
                    }
                    Status::OpenFailed { code, message } => {
                        // Logged even when no call waits for it and it does not change the state.
                        if !self.is_known_library_error(resource, message) {
                            self.parts
                                .log
                                .info("RHS", log_text::open_failed(resource, *code, message));
                        }
                        self.parts.monitors.record_open_failure(resource, *code, message.clone());
                    }
                    Status::Online | Status::Failed(_) | Status::Terminated => {
                        self.online_queue.on_ended(resource)
                    }
                    Status::Opened
                    | Status::OnlinePending { .. }
                    | Status::OfflinePending { .. }
                    | Status::Failing(_)
                    | Status::Offline
                    | Status::Arbitrated { .. }
                    | Status::Released { .. }
                    | Status::OfflineDeclined { .. }
                    | Status::DrainAnswered { .. } => {}
                }

                self.feed_engine(input);
                if status == Status::Opened {
                    self.request_characteristics(resource);
                }
            }
            FromMonitor::ControlResponse { request, code, output, reason } => {
                let reply = ControlReply { code, output, reason };
                if let Some((query, answer)) =
                    self.parts.monitors.on_control_response(request, reply)
                {
                    self.on_library_answer(query, answer);
                }
            }
            FromMonitor::EmbeddedFailure { .. }
            | FromMonitor::Locked { .. }
            | FromMonitor::StatusDetails { .. }
            | FromMonitor::TypeNotification { .. } => self.feed_engine(input),
            FromMonitor::Library { resource, version } => {
                self.parts.monitors.set_library_version(resource, version)
            }
            FromMonitor::Deadlocked { resource, resource_type, dll_name, call, waited_ms } => {
                let name =
                    resource.map_or_else(|| resource_type.clone(), |id| self.resource_name(id));
                let text = log_text::deadlock(call, &name, &dll_name, waited_ms);
                self.parts.log.error("RHS", text.clone());

                let violation = self.new_violation(
                    FindingKind::Deadlock,
                    dll_name,
                    resource_type,
                    resource,
                    Some(call),
                );
                self.record_finding(process_id, violation, text, None);
                self.feed_engine(input);
            }
            FromMonitor::Log { level, component, resource, text } => {
                if component == LogComponent::Res
                    && let Some(id) = resource
                    && let Some(notice) = self.arbitration_notice(id, level, &text)
                {
                    self.parts.history.publish(notice);
                }
                if component == LogComponent::Rhs
                    && let Some(id) = resource
                    && let Some(notice) = self.checkpoint_notice(id, level, &text)
                {
                    self.parts.history.publish(notice);
                }

                let text = match resource {
                    Some(resource) if component == LogComponent::Res => {
                        // The type of a resource that has just been deleted is empty.
                        let (type_name, _) = self.type_and_dll(resource);
                        let name = self.resource_name(resource);
                        format!("{type_name} <{name}>: {text}").trim_start().to_owned()
                    }
                    Some(resource) => format!("<{}>: {text}", self.resource_name(resource)),
                    None => text,
                };
                self.parts.log.write(line(level, component.as_str(), text));
            }
            FromMonitor::Slow { resource, call, took_ms } => {
                let text = log_text::slow_call(call, &self.resource_name(resource), took_ms);
                self.parts.log.write(line(Level::Warning, "RHS", text.clone()));

                let (resource_type, dll_name) = self.type_and_dll(resource);
                let violation = self.new_violation(
                    FindingKind::SlowCall,
                    dll_name,
                    resource_type,
                    Some(resource),
                    Some(call),
                );
                self.record_finding(process_id, violation, text, None);
            }
            FromMonitor::Finding(finding) => {
                let mut violation = self.new_violation(
                    FindingKind::ForbiddenCall,
                    finding.dll_name,
                    finding.resource_type,
                    finding.resource,
                    finding.entry_point,
                );
                violation.thread = finding.thread;
                violation.call = finding.call;

                let text = format!("{}: {}", finding.usage, finding.remedy);
                self.record_finding(
                    process_id,
                    violation,
                    text,
                    Some((finding.mode, finding.count)),
                );
            }
            FromMonitor::Registry { request, call } => {
                self.on_registry_call(monitor, incarnation, request, call)
            }
            FromMonitor::FaultApplied(InjectedFault { resource, entry_point, fault, is_once }) => {
                if is_once {
                    // Only a new fault can be refused.
                    let used = FaultChange::Used { resource, entry_point };
                    let _ = self.parts.monitors.change_faults(Some(used));
                }
                let applied =
                    wolfden_history::AppliedFault { resource, entry_point, fault, is_once };
                let fact = applied.to_fact(&self.parts.identity.name, self.parts.engine.state());
                fact.into_iter().for_each(|fact| self.parts.records.record(fact));
            }
            // The task that reads the monitor's connection has already stored the trace.
            FromMonitor::Trace(_) => {}
            // Only the `cluster` command asks for these, from a monitor that it starts itself.
            FromMonitor::ProbeResponse { .. } | FromMonitor::InspectResponse { .. } => {
                self.parts.log.warning("RHS", "a monitor sent an unexpected answer".into());
            }
            FromMonitor::QuorumResourceLost { resource } => {
                self.on_quorum_resource_lost(resource, input);
            }
        }
    }

    /// The event for a monitor's log line about a checkpoint that it could not restore. The resource
    /// still comes online, so there is no failure that could carry the event to the engine.
    fn checkpoint_notice(&self, resource: Guid, level: Level, line: &str) -> Option<Notice> {
        let (text, event) = FailureEvent::split_line(line);
        let event = event.filter(|event| event.id == CP_REG_CKPT_RESTORE_FAILED)?;
        let name = self.resource_name(resource);
        Some(Notice {
            event: Some(event.id),
            parameters: [vec![name.clone()], event.parameters].concat(),
            subject: Some(Subject::Resource(name)),
            ..Notice::new(self.parts.clock.wall_time(), level, Component::Rhs, format!("{text}."))
        })
    }

    /// Answers a library's registry call or cluster query. Reads are answered at once from this
    /// node's state, whereas writes, control calls and cloud reservation accesses are answered when
    /// they complete.
    fn on_registry_call(
        &mut self,
        monitor: MonitorHost,
        incarnation: u64,
        request: RequestId,
        call: RegistryCall,
    ) {
        if let RegistryCall::QueryCluster { resource, code: ACCESS_RESERVATION, input, .. } = call {
            self.access_cloud_reservation(monitor, incarnation, request, &resource, input);
            return;
        }

        let state = self.parts.engine.state();
        let response = match cluster_queries::evaluate(state, self.parts.metadata.node, &call) {
            Some(QueryAction::Respond(response)) => response,
            Some(QueryAction::Control { resource, code, input }) => {
                let (reply, result) = oneshot::channel();
                let inbox = self.parts.inbox.clone();
                self.parts.monitors.control(resource, code, input, reply);
                tokio::spawn(async move {
                    let response = match result.await {
                        Ok(Ok(reply)) => {
                            cluster_queries::control_response(reply.code, reply.output)
                        }
                        Ok(Err(error)) => Err(Refusal::new(error.code(), error.to_string())),
                        Err(_node_has_stopped) => return,
                    };
                    let message = ToMonitor::RegistryResponse { request, response };
                    let _ =
                        inbox.send(Input::QueryAnswered { monitor, incarnation, message }).await;
                });
                return;
            }
            None => match registry_calls::evaluate(&state.hive, call) {
                RegistryAction::Respond(response) => response,
                RegistryAction::Write { command, created } => {
                    self.submit(
                        command,
                        ReplyTo::Registry { monitor, incarnation, request, created },
                    );
                    return;
                }
            },
        };
        self.parts.monitors.send(
            monitor,
            incarnation,
            ToMonitor::RegistryResponse { request, response },
        );
    }

    /// Passes on what a monitor's message means to the engine. The reports of resources are
    /// batched: a step costs as much for one as for many, and without a lease it examines every
    /// resource.
    pub(super) fn feed_engine(&mut self, input: Option<EngineInput>) {
        match input {
            Some(EngineInput::Event(event @ Event::Resource { .. })) => self.batch.push(event),
            Some(EngineInput::Event(event)) => self.step(event),
            Some(EngineInput::Command(command)) => self.submit(command, ReplyTo::Discard),
            None => {}
        }
    }

    /// Reports to the engine the resources that were lost with a monitor. `text` describes the
    /// exit, and each `interrupted` call is recorded as a crash finding unless the watchdog killed
    /// the monitor.
    pub(super) fn on_monitor_exited(
        &mut self,
        monitor: MonitorHost,
        incarnation: u64,
        text: String,
        interrupted: Vec<InterruptedCall>,
    ) {
        if self.parts.monitors.is_current(monitor, incarnation) {
            self.clear_arbitration_in(monitor);
        }
        let Some(lost) = self.parts.monitors.on_monitor_exited(monitor, incarnation) else {
            return;
        };

        for resource in &lost.resources {
            self.start_hold.remove(*resource);
            self.online_queue.remove(*resource);
        }
        self.clear_volatile_status(&lost.resources);

        if lost.is_fenced {
            let text = format!(
                "this node's lease has expired, so the watchdog killed the Resource Monitor \
                 (process {}) and everything it started",
                lost.process_id
            );
            self.parts.log.warning("RHS", text);
            self.step(Event::MonitorFenced {
                monitor: monitor.key,
                resources: Some(lost.resources),
            });
            return;
        }

        let mut text = format!("the Resource Monitor (process {}): {text}", lost.process_id);
        let mut culprit = lost.culprit;
        for call in &interrupted {
            let resource = call.resource;
            let resource_label =
                resource.map_or_else(|| call.resource_type.clone(), |id| self.resource_name(id));
            text.push_str(&format!(
                "; it was in {} of '{resource_label}' ({})",
                call.call, call.dll_name
            ));

            let dll_name = call.dll_name.clone();
            let type_name = call.resource_type.clone();
            let violation = self.new_violation(
                FindingKind::Crash,
                dll_name,
                type_name,
                resource,
                Some(call.call),
            );
            self.record_finding(lost.process_id, violation, text.clone(), None);
        }

        // A culprit is already known only if the service killed the monitor because of that call.
        let has_crashed = culprit.is_none();
        // With several calls in progress any could be to blame, so no culprit is named.
        if culprit.is_none()
            && let [only] = interrupted.as_slice()
        {
            culprit = only.resource.map(|resource| (resource, only.call.to_string()));
        }

        match self.phase {
            Phase::Running | Phase::Stopping => {
                self.parts.log.warning("RHS", text.clone());
                let monitor = monitor.key;
                let resources = lost.resources;
                self.step(Event::MonitorPartLost {
                    monitor,
                    resources,
                    culprit,
                    has_crashed,
                    text,
                });
            }
            Phase::MonitorsEnding | Phase::MonitorsKilled => self.parts.log.info("RHS", text),
        }
    }

    /// Queries a resource's characteristics from its library, once per incarnation and only on the
    /// group's owner. The answer is stored with the resource (reference 06.2). A library that hangs
    /// or crashes on the query is not asked again.
    pub(super) fn request_characteristics(&mut self, resource: Guid) {
        let state = self.parts.engine.state();
        let group =
            state.resources.get(&resource).and_then(|resource| state.groups.get(&resource.group));
        let is_owned_here = group.is_some_and(|group| group.owner == self.parts.metadata.node);
        if is_owned_here
            && !self.characteristics_requested.contains(&resource)
            && self.parts.monitors.request_characteristics(resource)
        {
            self.characteristics_requested.insert(resource);
        }
    }

    /// Stores the answer with its resource. A library that can hold the quorum is then asked for
    /// its arbitration timeout, which nodes must know before they lose quorum.
    fn on_library_answer(&mut self, query: LibraryQuery, answer: u32) {
        let (resource, name) = match query {
            LibraryQuery::Characteristics(resource) => (resource, characteristics::VALUE),
            LibraryQuery::ArbitrationTimeout(resource) => (resource, arbitration_limits::VALUE),
        };
        let state = self.parts.engine.state();
        let Some(record) = state.resources.get(&resource) else { return };

        if let LibraryQuery::Characteristics(_) = query
            && answer & characteristics::QUORUM != 0
            && let Some(spec) = &record.spec
        {
            self.parts.monitors.request_arbitration_timeout(resource, spec.resource_type.clone());
        }

        let key = Object::Resource(resource).key();
        if state.hive.dword(&key, name).unwrap_or(0) != answer {
            let batch = Batch::at(key).set_value(name, Value::dword(answer));
            self.submit(Command::Service(Operation::Registry { batch }), ReplyTo::Discard);
        }
    }

    /// Clears the locked mode and the status details of resources whose monitor has exited.
    fn clear_volatile_status(&mut self, resources: &[Guid]) {
        for resource in resources.iter().copied() {
            let entry = self.parts.engine.state().resources.get(&resource);
            let is_locked = entry.is_some_and(|entry| entry.locked.is_some());
            let has_details = entry.is_some_and(|entry| entry.details.is_some());

            if has_details {
                let details = StatusDetails::default();
                self.submit(
                    NodeCommand::SetStatusDetails { resource, details }.into(),
                    ReplyTo::Discard,
                );
            }
            if is_locked {
                self.submit(
                    NodeCommand::LockResource { resource, reason: None }.into(),
                    ReplyTo::Discard,
                );
            }
        }
    }

    /// Notifies resource libraries and notification ports of a state update.
    pub(super) fn publish_update(&mut self, update: &Arc<Update>) {
        self.parts.history.publish_update(update);

        let state = &*update.after;
        if state.resources.len() < update.before.resources.len() {
            self.characteristics_requested
                .retain(|resource| state.resources.contains_key(resource));
            // Compare with the state before the update: the resources that it deletes still have to
            // be closed. They are forgotten with the next deletion.
            self.parts
                .monitors
                .forget_deleted(|resource| update.before.resources.contains_key(resource));
        }

        self.parts.monitors.save_checkpoints(checkpoint_changes::with_changed_list(update));
        for Notification { to, code, input } in
            change_notifications::for_update(update, self.parts.metadata.node)
        {
            match to {
                Recipient::Resource(resource) => self.parts.monitors.notify(resource, code, input),
                Recipient::Type(name) => {
                    let mut resources =
                        state.resources.iter().filter(|(_, r)| r.config.type_name == name);
                    let host = resources.find_map(|(id, _)| self.parts.monitors.host_of(*id));
                    let dll_name = state
                        .types
                        .get(&wolfden_api::names::fold(&name))
                        .map(|entry| entry.config.dll_name.clone());
                    if let (Some(host), Some(dll_name)) = (host, dll_name) {
                        self.parts.monitors.notify_type(
                            host,
                            ResourceTypeRef { name, dll_name },
                            code,
                            input,
                        );
                    }
                }
            }
        }
    }

    /// Sends a resource the operation context and the reason for its imminent Offline or Terminate.
    pub(super) fn notify_offline_reason(&mut self, resource: Guid) {
        if let Some(input) = operation_context(self.parts.engine.state(), resource) {
            self.parts.monitors.notify(resource, CLUSCTL_RESOURCE_GET_OPERATION_CONTEXT, input);
        }
        let input =
            state_change_reason(self.parts.engine.state(), resource, self.parts.metadata.node);
        self.parts.monitors.notify(resource, CLUSCTL_RESOURCE_STATE_CHANGE_REASON, input);
    }

    /// Builds a violation that occurred on an entry point's thread.
    fn new_violation(
        &self,
        kind: FindingKind,
        dll_name: String,
        resource_type: String,
        resource: Option<Guid>,
        entry_point: Option<EntryPointKind>,
    ) -> Violation {
        let resource_name = resource.map(|resource| self.resource_name(resource));
        let thread = "entry point".into();
        Violation {
            kind,
            dll_name,
            resource_type,
            resource,
            resource_name,
            entry_point,
            thread,
            call: String::new(),
        }
    }

    /// Records a library's violation. For a forbidden call, `guard_report` contains the mode of the
    /// guard that detected it, and the monitor's count of such calls.
    fn record_finding(
        &self,
        process_id: u32,
        violation: Violation,
        text: String,
        guard_report: Option<(GuardMode, u64)>,
    ) {
        let (mode, total) = guard_report
            .map_or((String::new(), None), |(mode, count)| (mode.as_str().into(), Some(count)));
        self.parts.findings.record(
            self.parts.clock.wall_time(),
            process_id,
            violation,
            text,
            mode,
            total,
        );
    }

    /// The type of a resource and its library.
    fn type_and_dll(&self, resource: Guid) -> (String, String) {
        let state = self.parts.engine.state();
        let entry = state.resources.get(&resource).and_then(|resource| {
            state.types.get(&wolfden_api::names::fold(&resource.config.type_name))
        });
        entry.map_or_else(Default::default, |entry| {
            (entry.config.name.clone(), entry.config.dll_name.clone())
        })
    }

    /// Whether the replicated state already contains this error. A missing library is looked for
    /// every few seconds, but should be logged only once.
    pub(super) fn is_known_library_error(&self, resource: Guid, message: &str) -> bool {
        let resource = self.parts.engine.state().resources.get(&resource);
        resource
            .and_then(|r| r.library_errors.get(&self.parts.identity.node))
            .is_some_and(|known| known == message)
    }

    pub(super) fn resource_name(&self, resource: Guid) -> String {
        let entry = self.parts.engine.state().resources.get(&resource);
        entry.map_or_else(|| resource.to_string(), |resource| resource.config.name.clone())
    }
}
