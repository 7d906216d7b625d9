//! The faults that the Cluster service has injected into entry points, in real time.
#![forbid(unsafe_code)]

use std::collections::BTreeSet;
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use wolfden_api::codes::win32::ERROR_OPERATION_ABORTED;
use wolfden_api::monitor::state_machine::format_win32_code;
use wolfden_api::{EntryPointKind, Guid, Level};

use super::Monitor;
use crate::mutex::lock;
use crate::protocol::{Fault, FaultChange, FromMonitor, InjectedFault, TraceKind};
use crate::trace;

#[derive(Default)]
pub(super) struct InjectedFaults {
    state: Mutex<FaultState>,
    cleared: Condvar,
}

#[derive(Default)]
struct FaultState {
    faults: Vec<InjectedFault>,
    /// The calls that a fault has affected and that have not returned. Clearing a resource's faults
    /// removes its calls, which releases them.
    affected_calls: BTreeSet<(Guid, EntryPointKind)>,
}

impl InjectedFaults {
    pub(super) fn change(&self, change: &FaultChange) {
        let mut state = lock(&self.state);
        change.apply_to(&mut state.faults);
        if let FaultChange::Clear { resource } = change {
            state.affected_calls.retain(|(affected, _)| affected != resource);
            self.cleared.notify_all();
        }
    }

    /// Returns the fault for a call that is beginning, and removes the fault if it applies only
    /// once.
    fn take(&self, resource: Guid, call: EntryPointKind) -> Option<InjectedFault> {
        let mut state = lock(&self.state);
        let index = state
            .faults
            .iter()
            .position(|fault| fault.resource == resource && fault.entry_point == call)?;
        state.affected_calls.insert((resource, call));
        Some(if state.faults[index].is_once {
            state.faults.remove(index)
        } else {
            state.faults[index].clone()
        })
    }

    /// Blocks for this long, or until the resource's faults are cleared.
    fn hold(&self, resource: Guid, call: EntryPointKind, duration: Duration) {
        let is_held = |state: &mut FaultState| state.affected_calls.contains(&(resource, call));
        let waited = self.cleared.wait_timeout_while(lock(&self.state), duration, is_held);
        let (mut state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        state.affected_calls.remove(&(resource, call));
    }
}

impl Monitor {
    /// See [`Driver::intercept`](crate::resource::Driver::intercept).
    pub(super) fn intercept(
        &self,
        resource: Guid,
        call: EntryPointKind,
        enter: &mut dyn FnMut(),
    ) -> Result<(), u32> {
        /// Longer than any DeadlockTimeout.
        const FOREVER: Duration = Duration::from_millis(2 * u32::MAX as u64);

        let Some(injected) = self.faults.take(resource, call) else {
            enter();
            return Ok(());
        };
        let fault = injected.fault;
        self.outbox.push(FromMonitor::FaultApplied(injected));

        let began = Instant::now();
        let effect = match fault {
            Fault::Fail(code) => format!("fails with {}", format_win32_code(code)),
            Fault::Lie => "reports success".to_owned(),
            Fault::Hang => "hangs".to_owned(),
            Fault::Delay(delay) => format!("returns after {} ms", delay.as_millis()),
        };
        trace::remark(
            Some(resource),
            TraceKind::Fault,
            Level::Warning,
            "",
            &format!("{call} {effect}"),
        );

        let (duration, result) = match fault {
            Fault::Fail(code) => (Duration::ZERO, Err(code)),
            Fault::Lie => {
                // Open cannot be faked, because only the library can create a RESID.
                if call == EntryPointKind::Open {
                    enter();
                }
                (Duration::ZERO, Ok(()))
            }
            Fault::Hang => (FOREVER, Err(ERROR_OPERATION_ABORTED)),
            Fault::Delay(delay) => {
                enter();
                (delay, Ok(()))
            }
        };
        self.faults.hold(resource, call, duration.saturating_sub(began.elapsed()));
        // The monitor takes the resource for stopped when Terminate returns, so it must be.
        if fault == Fault::Hang && call == EntryPointKind::Terminate {
            enter();
        }
        result
    }
}
