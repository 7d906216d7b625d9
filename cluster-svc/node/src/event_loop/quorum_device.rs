//! Quorum device events: output of the witness thread, and the resource library's reports during
//! arbitration.

use resmon::protocol::{RegistryResponse, RequestId, ToMonitor};
use wolfden_api::call::{EntryPoint, Status};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, Level, Millis, Refusal};
use wolfden_engine::{Activity, ArbitrationStep, Component, Event, Notice, Subject};
use wolfden_engine_bridge::EngineInput;

use super::storage_watch::StorageReport;
use super::{Input, Node};
use crate::arbitration_record::{self, ArbitrationEvent};
use crate::cloud_settings::CloudSettings;
use crate::wine::host_selection::MonitorHost;
use crate::witness::{WitnessAction, WitnessOutput};

impl Node {
    /// Handles output of the witness thread. Output from a superseded takeover is dropped.
    pub(super) fn on_witness_output(&mut self, output: WitnessOutput) {
        if !self.parts.witness.is_current(&output) {
            return;
        }

        match output.action {
            WitnessAction::Event(event) => self.step(event),
            WitnessAction::Outage(problem) => self.on_witness_outage(problem),
            // A message of the witness to the voter of its own host.
            WitnessAction::Send { to, message } if to == self.parts.metadata.node => {
                self.step(Event::Peer { from: to, message });
            }
            WitnessAction::Send { to, message } => self.parts.peers.send_message(to, message),
        }
    }

    /// Reads or writes the reservation of a Cloud Witness for its monitor, which does not have the
    /// key.
    pub(super) fn access_cloud_reservation(
        &self,
        monitor: MonitorHost,
        incarnation: u64,
        request: RequestId,
        resource: &str,
        input: Vec<u8>,
    ) {
        let state = self.parts.engine.state();
        let settings = resource.parse().ok().and_then(|id| CloudSettings::read(&state.hive, id));
        // The holder must notice that it cannot defend before a challenger has stopped waiting.
        let limit =
            state.config.detection_time().min(Millis(state.arbitration_limit().delay.0 / 3));
        let settings = settings.map(|settings| settings.within(limit));
        let lacks_quorum = !self.parts.engine.is_quorate(self.parts.clock.now());
        let config = self.parts.witness.config().clone();
        let inbox = self.parts.inbox.clone();

        tokio::task::spawn_blocking(move || {
            let settings = settings.ok_or_else(|| {
                Refusal::new(win32::ERROR_RESOURCE_NOT_FOUND, "it is no Cloud Witness")
            });
            // With quorum, one request that fails is no reason to doubt the witness.
            let on_outage = |problem| {
                if lacks_quorum {
                    let _ = inbox.blocking_send(Input::Storage(StorageReport::Outage(problem)));
                }
            };
            let output = settings
                .and_then(|settings| config.access_reservation(&settings, &input, on_outage));
            let response = output.map(|bytes| RegistryResponse::Value { kind: 0, bytes });
            let message = ToMonitor::RegistryResponse { request, response };
            // The node's task may have ended.
            let _ = inbox.blocking_send(Input::QueryAnswered { monitor, incarnation, message });
        });
    }

    /// Marks a resource as arbitrating on its Arbitrate call. From then on its library's log lines
    /// become notices.
    pub(super) fn track_arbitration(&mut self, resource: Guid, entry: &EntryPoint) {
        match entry {
            EntryPoint::Arbitrate => {
                self.arbitrating.insert(resource);
                let name = self.resource_name(resource);
                let limit_ms = self.parts.engine.state().arbitration_limit().total().0;
                self.record_for_lab(resource, |resource| ArbitrationEvent::Called {
                    resource,
                    name,
                    limit_ms,
                });
            }
            EntryPoint::Release
            | EntryPoint::Offline
            | EntryPoint::Terminate
            | EntryPoint::Close => {
                self.record_for_lab(resource, |resource| ArbitrationEvent::Released { resource });
            }
            EntryPoint::Open(_)
            | EntryPoint::Online
            | EntryPoint::Configure(_)
            | EntryPoint::Cancel
            | EntryPoint::CheckDrain => {}
        }
    }

    /// In a lab, reports to the observer an event of a resource that arbitrates or defends its
    /// device.
    fn record_for_lab(&self, resource: Guid, event: impl FnOnce(String) -> ArbitrationEvent) {
        let metadata = &self.parts.metadata;
        if metadata.lab
            && self.arbitrating.contains(&resource)
            && let Err(error) = arbitration_record::append(
                &metadata.shared_dir,
                &metadata.name,
                event(resource.to_string()),
            )
        {
            self.parts.log.warning(
                "QUORUM",
                format!("the lab's arbitration observer missed an event: {error}"),
            );
        }
    }

    /// Clears the arbitrating mark when a status shows that the resource no longer defends its
    /// device.
    pub(super) fn on_arbitration_status(&mut self, resource: Guid, status: &Status) {
        let has_ended = match status {
            Status::Arbitrated { code, .. } => *code != win32::ERROR_SUCCESS,
            Status::Released { .. } | Status::Terminated | Status::Closed | Status::Failed(_) => {
                true
            }
            Status::Opened
            | Status::OpenFailed { .. }
            | Status::OnlinePending { .. }
            | Status::Online
            | Status::OfflinePending { .. }
            | Status::Failing(_)
            | Status::OfflineDeclined { .. }
            | Status::DrainAnswered { .. }
            | Status::Offline => false,
        };

        if let Status::Arbitrated { code, .. } = *status {
            self.record_for_lab(resource, |resource| ArbitrationEvent::Returned { resource, code });
        } else if has_ended {
            self.record_for_lab(resource, |resource| ArbitrationEvent::Released { resource });
        }
        if has_ended {
            self.arbitrating.remove(&resource);
        }
    }

    /// Clears the arbitrating mark of the resources in a monitor that has exited.
    pub(super) fn clear_arbitration_in(&mut self, monitor: MonitorHost) {
        for resource in self.arbitrating.clone() {
            if self.parts.monitors.host_of(resource).is_none_or(|host| host == monitor) {
                self.record_for_lab(resource, |resource| ArbitrationEvent::MonitorExited {
                    resource,
                });
                self.arbitrating.remove(&resource);
            }
        }
    }

    /// Turns a library's log line into a notice, if the resource is arbitrating or defending its
    /// device. The quorum resource may also win the device during its Online.
    pub(super) fn arbitration_notice(
        &self,
        resource: Guid,
        level: Level,
        text: &str,
    ) -> Option<Notice> {
        let engine = &self.parts.engine;
        let witness = engine.state().quorum.witness.as_ref();
        let is_starting_witness = witness.is_some_and(|witness| witness.resource == resource)
            && engine.activities().any(|running| running == (resource, Activity::Starting));
        if !self.arbitrating.contains(&resource) && !is_starting_witness {
            return None;
        }

        Some(Notice {
            subject: Some(Subject::Resource(self.resource_name(resource))),
            step: Some(ArbitrationStep::Said),
            ..Notice::new(self.parts.clock.wall_time(), level, Component::Res, text.to_owned())
        })
    }

    pub(super) fn on_quorum_resource_lost(&mut self, resource: Guid, input: Option<EngineInput>) {
        let name = self.resource_name(resource);
        self.parts
            .log
            .warning("QUORUM", format!("'{name}' lost the ownership of its quorum device"));

        // Without a lease it is the monitor that gives the device up, whatever the library would
        // do.
        let has_lease =
            self.parts.engine.runs_until().is_some_and(|until| until > self.parts.clock.now());
        self.record_for_lab(resource, |resource| match has_lease {
            true => ArbitrationEvent::Lost { resource },
            false => ArbitrationEvent::Released { resource },
        });

        self.feed_engine(input);
        self.arbitrating.remove(&resource);
    }
}
