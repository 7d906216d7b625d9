//! The parts of the testbed that differ when the type's code runs in real Resource Monitors.

use super::Testbed;
use crate::arbitration::sequence::EventKind;
use crate::arbitration::{Action, Invariant, MonitorEvent};

impl Testbed {
    /// Lets real time pass until `until_ms`, or until a monitor reports something. Returns whether
    /// one did.
    pub(super) fn wait_for_monitors(&mut self, until_ms: u64) -> bool {
        let Some(monitors) = &mut self.monitors else { return false };
        let Some((at_ms, id, event)) = monitors.next_event(until_ms) else { return false };
        self.pass_time(at_ms);

        match event {
            // A real library needs no defender of ours.
            MonitorEvent::Returned { entry, code } => self.on_returned(id, entry, code, true),
            MonitorEvent::Lost => self.on_lost(id),
            MonitorEvent::Failed => self.on_resource_failed(id),
            MonitorEvent::Logged(text) => {
                self.log(id, EventKind::Log, format_args!("logs: {text}"))
            }
            MonitorEvent::Held { location } => {
                let node = self.node(id);
                let pause_ms = node.call_faults.pop().map_or(1, |pending| pending.ms);
                node.location = location;
                self.pause(id, pause_ms);
                self.node(id).location = None;
            }
            MonitorEvent::Crashed(text) => {
                self.violate(Invariant::NoPanic, self.now_ms, text);
                self.apply(id, Action::Kill);
            }
        }
        true
    }
}
