//! Callbacks from a resource's library, which may arrive on any thread at any time.

use wolfden_api::Level;
use wolfden_api::monitor::state_machine::format_win32_code;
use wolfden_api::monitor::status_report::{ExitState, ReportedState, StatusReport};

use super::Resource;
use crate::dll::ResourceCallbacks;
use crate::instance::Instance;
use crate::instance::status_details::DetailsError;
use crate::trace;

impl ResourceCallbacks for Resource {
    fn on_status(&self, report: StatusReport, event: Option<usize>) -> ExitState {
        trace::status_report(self.id, report);
        // Save before the cluster learns of the state, because the group may move a moment later.
        if matches!(report.state, ReportedState::Online | ReportedState::Offline) {
            self.save_checkpoints_if_running(false);
        }
        self.update(|instance| instance.on_status(report, event))
    }

    fn log(&self, level: Level, text: &str) {
        self.update(|instance| instance.on_log_event(level, text));
    }

    fn log_diagnostic(&self, level: Level, text: &str) {
        self.update(|instance| instance.log(level, text));
    }

    fn on_failure_signalled(&self, code: u32) {
        trace::callback(self.id, "SignalFailure", || format_win32_code(code));
        self.update(|instance| instance.on_failure_signalled(code));
    }

    fn on_embedded_failure(&self, code: u32) {
        trace::callback(self.id, "SignalFailure", || {
            format!("embedded, {}", format_win32_code(code))
        });
        self.update(|instance| instance.on_embedded_failure(code));
    }

    fn on_event_signalled(&self) {
        trace::callback(self.id, "SetEvent", || "the event handle of Online".to_owned());
        self.update(Instance::on_event_signalled);
    }

    fn on_locked_mode(&self, reason: Option<u32>) {
        let mode =
            || reason.map_or("unlocked".to_owned(), |reason| format!("locked, reason {reason}"));
        trace::callback(self.id, "SetResourceLockedMode", mode);
        self.update(|instance| instance.on_locked_mode(reason));
    }

    fn on_in_memory_properties(&self, list: &[u8]) -> Result<(), DetailsError> {
        trace::callback(self.id, "SetResourceInMemoryNodeLocalProperties", || {
            format!("{} bytes", list.len())
        });
        self.update(|instance| instance.on_in_memory_properties(list))
    }

    fn on_internal_state(&self, bits: u32, is_set: bool) {
        trace::callback(self.id, "SetInternalState", || format!("{bits:#x}, {is_set}"));
        self.update(|instance| instance.on_internal_state(bits, is_set));
    }

    fn on_control_extended(&self, timeout_ms: u32) {
        trace::callback(self.id, "ExtendControlCall", || format!("{timeout_ms} ms"));
        self.update(|instance| instance.on_control_extended(timeout_ms));
    }

    fn on_quorum_lost(&self) {
        trace::callback(self.id, "QuorumResourceLost", String::new);
        self.update(Instance::on_quorum_lost);
    }

    #[cfg(feature = "verifier")]
    fn id(&self) -> wolfden_api::Guid {
        self.id
    }

    fn dll_name(&self) -> &str {
        &self.spec.resource_type.dll_name
    }
}
