//! The quorum device of an instance: Arbitrate, Release, and automatic release.
//!
//! After winning arbitration, the library defends the device until Release is called. A node whose
//! Cluster service is frozen or gone must stop defending, or no other node could win. So the
//! monitor releases the device itself when the service has been silent for a lease period (see
//! [`Lease`](crate::monitor::lease::Lease)), and whenever it terminates the resource on its own
//! initiative. It reports the lost ownership to the service.
//!
//! Arbitrate may block the worker for a long time. Release and Terminate do not queue behind it but
//! run at once on a separate thread; if Arbitrate still wins, the device is released again.
#![forbid(unsafe_code)]

use wolfden_api::Level;
use wolfden_api::call::{Cause, Status};
use wolfden_api::codes::win32::{ERROR_OPERATION_ABORTED, ERROR_SUCCESS};
use wolfden_api::monitor::state_machine::InstanceState;

use super::{ConcurrentCall, Instance, Job};
use crate::protocol::FromMonitor;

/// Ownership of the quorum device.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum DeviceState {
    /// Never arbitrated for, or released.
    #[default]
    Free,
    /// Arbitrate is running. `is_aborted`: its result is no longer wanted. `was_held`: it was
    /// called on the owner, which may keep defending the device even if the call fails.
    Arbitrating { is_aborted: bool, was_held: bool },
    /// Arbitrate has won.
    Held,
}

impl Instance {
    /// Arbitrate returned `code`. Returns true if it has won although it was aborted: Release must
    /// be called, and the outcome to report is ERROR_OPERATION_ABORTED.
    pub(crate) fn on_arbitrate_returned(&mut self, code: u32) -> bool {
        let is_aborted = matches!(self.device, DeviceState::Arbitrating { is_aborted: true, .. });
        let was_held = matches!(self.device, DeviceState::Arbitrating { was_held: true, .. });
        let has_won = code == ERROR_SUCCESS;
        self.device = if (has_won || was_held) && !is_aborted {
            DeviceState::Held
        } else {
            DeviceState::Free
        };
        if has_won && is_aborted {
            self.log(
                Level::Warning,
                "won the quorum device although it was told to stop; it is released again",
            );
        }
        has_won && is_aborted
    }

    /// Sends the outcome of Arbitrate, with the library's explanation of a failure.
    pub(crate) fn report_arbitration(&mut self, generation: u64, code: u32) {
        let has_failed = !matches!(code, ERROR_SUCCESS | ERROR_OPERATION_ABORTED);
        let explanation = has_failed
            .then(|| self.last_error.explain(Cause::failed_arbitration(code)))
            .filter(|cause| matches!(cause, Cause::Explained { .. }))
            .map(Box::new);
        self.send_status(generation, Status::Arbitrated { code, explanation });
    }

    /// QuorumResourceLost: the library has lost the device.
    pub(crate) fn on_quorum_lost(&mut self) {
        self.give_up_device();
        self.send(FromMonitor::QuorumResourceLost { resource: self.id });
    }

    /// Marks a held device as free, before Release or Close is called. Returns whether it was held.
    pub(crate) fn give_up_device(&mut self) -> bool {
        let was_held = self.device == DeviceState::Held;
        if was_held {
            self.device = DeviceState::Free;
        }
        was_held
    }

    pub(super) fn on_release_requested(&mut self, generation: u64) {
        if self.abort_arbitration() {
            self.start_before_close(ConcurrentCall::Release(generation));
        } else {
            self.enqueue(Job::Release(generation));
        }
    }

    pub(crate) fn on_concurrent_release_returned(&mut self, generation: u64, code: u32) {
        self.send_status(generation, Status::Released { code });
        self.concurrent_calls -= 1;
    }

    /// Drops queued Arbitrate jobs and marks a running one as aborted. Returns true if one is
    /// running; that call still has to return.
    pub(super) fn abort_arbitration(&mut self) -> bool {
        for job in std::mem::take(&mut self.queue) {
            if let Job::Arbitrate(generation) = job {
                self.send_status(generation, Status::arbitrated(ERROR_OPERATION_ABORTED));
            } else {
                self.queue.push_back(job);
            }
        }

        match &mut self.device {
            DeviceState::Arbitrating { is_aborted, .. } => {
                *is_aborted = true;
                true
            }
            DeviceState::Free | DeviceState::Held => false,
        }
    }

    /// Releases the device without a request from the service.
    pub(crate) fn abandon_device(&mut self, reason: &str) {
        if self.forfeit_device(reason) {
            self.start_before_close(ConcurrentCall::AbandonDevice);
        }
    }

    /// The Release of [`Instance::abandon_device`] returned. Terminate follows, unless the lease's
    /// expiry will terminate the resource.
    pub(crate) fn on_device_abandoned(&mut self) {
        self.step(InstanceState::terminate_if_stopped);
        self.concurrent_calls -= 1;
    }

    /// If the resource is being terminated because it failed, gives up its device. Returns true if
    /// Release must be called before Terminate.
    pub(super) fn forfeit_device_if_failing(&mut self) -> bool {
        self.state.is_failing() && self.forfeit_device("the resource is terminated")
    }

    /// Gives up the device or the arbitration for it, and reports the loss. Returns false if there
    /// was neither.
    fn forfeit_device(&mut self, reason: &str) -> bool {
        let has_device = self.abort_arbitration() || self.give_up_device();
        if has_device {
            self.log(Level::Error, &format!("the quorum device is given up: {reason}"));
            self.send(FromMonitor::QuorumResourceLost { resource: self.id });
        }
        has_device
    }
}
