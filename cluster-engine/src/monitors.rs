//! The loss of a Resource Monitor: everything in it has ended; the culprit is named and gets a monitor of its own.

use crate::Guid;
use crate::call::{Cause, MonitorKey};
use crate::engine::Engine;
use crate::event::Effect;
use crate::state::Command;

impl Engine {
    /// A monitor of this node ended, or that part of it which hosted the resources `only`; `culprit`: the resource and the call that it
    /// hung in, or crashed in.
    pub(crate) fn monitor_lost(
        &mut self,
        monitor: MonitorKey,
        only: Option<&[Guid]>,
        culprit: Option<(Guid, String)>,
        has_crashed: bool,
        text: &str,
    ) {
        let is_lost = |id: Guid| only.is_none_or(|only| only.contains(&id));
        let cause = match &culprit {
            Some((id, call)) if !has_crashed => {
                let culprit = self.state().resource_name(*id);
                Cause::Deadlock { call: call.clone(), culprit }
            }
            Some(_) | None => Cause::MonitorDied { text: text.to_owned() },
        };
        if let (Some((id, call)), Some(state)) = (&culprit, &self.state) {
            let name = state.resource_name(*id);
            let how = if has_crashed { "crashed" } else { "timed out" };
            let (type_name, dll_name) = state.library_of(*id);
            let is_separate = state.resources.get(id).is_none_or(|r| r.config.separate_monitor);
            self.push(Effect::Notice(self.event::<1230>(&[&name, &type_name, &dll_name, call, how]).into()));
            if !is_separate {
                // The culprit gets a monitor of its own from now on (reference 1.7).
                let values = vec![("SeparateMonitor".to_owned(), Some(clusreg::Value::dword(1)))];
                let object = crate::state::Object::Resource(*id);
                self.requests.add(Command::SetProperties { object, values }, None, None);
            }
        }
        self.push(Effect::Notice(self.event::<1146>(&[text]).into()));
        // A device that the dead monitor defended is defended no more.
        let quorum = self.state().quorum.witness.as_ref().map(|w| w.resource);
        if let Some(resource) = quorum.filter(|r| self.executor.monitor_of(*r) == Some(monitor) && is_lost(*r)) {
            self.quorum_resource_lost(resource);
        }
        for command in self.executor.monitor_lost(monitor, is_lost, &cause, self.now) {
            self.requests.add(command, None, None);
        }
    }
}
