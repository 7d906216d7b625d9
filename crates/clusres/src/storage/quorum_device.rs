//! Code shared by the types that own a reservation. Online and Arbitrate acquire the same
//! ownership, and its loss is reported to both the resource (it fails) and the Cluster service (it
//! has lost quorum).

use std::sync::{Arc, Mutex, PoisonError};

use resapi::codes::win32;
use resapi::{Context, Error, FailureNotice, Log, QuorumLost, Result, Worker};
use wolfden_api::failure_event::FailureEvent;
use wolfden_api::reservation::ArbitrationTiming;

use crate::storage::ownership::{OnLost, Ownership};
use crate::storage::reservation_store::ReservationStore;

/// The ownership of a disk or share, and those to notify when it is lost.
pub(crate) struct QuorumDevice {
    ownership: Ownership,
    listeners: Arc<Mutex<Listeners>>,
    log: Log,
    /// The prefix of the log message about a loss.
    loss_message: &'static str,
    loss_event: Option<FailureEvent>,
}

#[derive(Default)]
struct Listeners {
    resource: Option<FailureNotice>,
    service: Option<QuorumLost>,
    is_in_maintenance: bool,
    /// Ends all use of the device.
    unmount: Option<Box<dyn FnOnce() + Send>>,
}

impl QuorumDevice {
    /// Creates a device that is not owned yet. `loss_message` is the prefix of the log message
    /// about a loss.
    pub(crate) fn new(node: &str, context: &Context, loss_message: &'static str) -> QuorumDevice {
        let log = context.log();
        let listeners = Arc::<Mutex<Listeners>>::default();
        let shared = Arc::clone(&listeners);
        let ownership = Ownership::new(node, Box::new(move |text| log.info(text)))
            .with_maintenance_check(Box::new(move || is_in_maintenance(&shared)));
        QuorumDevice { ownership, listeners, log, loss_message, loss_event: None }
    }

    /// Sets the event with which a loss fails the resource.
    pub(crate) fn with_loss_event(mut self, id: u32) -> QuorumDevice {
        self.loss_event = Some(FailureEvent::new(id, &[]));
        self
    }

    /// Begins or ends maintenance, which also ends when the device is released. Call
    /// [`Self::reclaim`] before it ends.
    pub(crate) fn set_maintenance(&self, is_on: bool) {
        self.update_listeners(|listeners| listeners.is_in_maintenance = is_on);
    }

    /// Calls `unmount` if the device is lost before it is released.
    pub(crate) fn unmount_on_loss(&self, unmount: impl FnOnce() + Send + 'static) {
        self.update_listeners(|listeners| listeners.unmount = Some(Box::new(unmount)));
    }

    /// Whether this node owns the device, judging by the time of its last defence.
    pub(crate) fn is_held(&self) -> bool {
        self.ownership.is_held()
    }

    pub(crate) fn is_in_maintenance(&self) -> bool {
        is_in_maintenance(&self.listeners)
    }

    /// Whether the Cluster service has arbitrated for the device.
    pub(crate) fn is_quorum_resource(&self) -> bool {
        self.listeners.lock().unwrap_or_else(PoisonError::into_inner).service.is_some()
    }

    /// See [`Ownership::reclaim`].
    pub(crate) fn reclaim(&self) -> bool {
        self.ownership.reclaim()
    }

    /// For Online: acquires ownership, unless Arbitrate already has.
    ///
    /// # Errors
    /// `ERROR_RESOURCE_NOT_AVAILABLE` if another node owns it (reference 01.3),
    /// `ERROR_OPERATION_ABORTED` if stopped, file system errors.
    pub(crate) fn online(
        &self,
        store: &ReservationStore,
        timing: ArbitrationTiming,
        cx: &Worker,
    ) -> Result {
        self.update_listeners(|listeners| listeners.resource = Some(cx.failure_notice()));
        self.ownership.acquire(store, timing, self.on_lost(), || cx.checkpoint().is_ok()).map_err(
            |failure| match failure.code.get() {
                win32::ERROR_QUORUM_OWNER_ALIVE => {
                    Error::new(win32::ERROR_RESOURCE_NOT_AVAILABLE, failure.message)
                }
                _ => failure,
            },
        )
    }

    /// For Arbitrate: acquires ownership, and keeps `lost` to report a later loss.
    ///
    /// # Errors
    /// `ERROR_QUORUM_OWNER_ALIVE` if the holder is alive, `ERROR_OPERATION_ABORTED` if terminated
    /// meanwhile, file system errors.
    pub(crate) fn arbitrate(
        &self,
        store: &ReservationStore,
        timing: ArbitrationTiming,
        lost: QuorumLost,
    ) -> Result {
        self.update_listeners(|listeners| listeners.service = Some(lost));
        self.ownership.acquire(store, timing, self.on_lost(), || true)
    }

    /// Checks that this node owns the device and that the record on it agrees.
    ///
    /// # Errors
    /// `ERROR_QUORUM_OWNER_ALIVE` or `ERROR_INVALID_STATE` when it is not.
    pub(crate) fn check(&self, store: &ReservationStore) -> Result {
        // A late defence, as after a breakpoint, is no loss as long as the record still names this
        // node.
        if !self.ownership.is_defending() {
            return Err(Error::new(
                win32::ERROR_INVALID_STATE,
                "the reservation is not held by this node",
            ));
        }
        self.ownership.check(store)
    }

    /// For Release and Offline.
    ///
    /// # Errors
    /// File system errors.
    pub(crate) fn release(&self) -> Result {
        self.update_listeners(|listeners| *listeners = Listeners::default());
        self.ownership.release()
    }

    /// For Terminate: releases the device, and only logs a failure.
    pub(crate) fn release_or_warn(&self) {
        if let Err(failure) = self.release() {
            self.log.warning(format_args!(
                "the reservation could not be released and is no longer defended: {}",
                failure.message
            ));
        }
    }

    fn update_listeners(&self, change: impl FnOnce(&mut Listeners)) {
        change(&mut self.listeners.lock().unwrap_or_else(PoisonError::into_inner));
    }

    fn on_lost(&self) -> OnLost {
        let listeners = Arc::clone(&self.listeners);
        let log = self.log;
        let loss_message = self.loss_message;
        let event = self.loss_event.as_ref().map(|event| format!(" {event}")).unwrap_or_default();
        Box::new(move |cause| {
            let text = format!("{loss_message}: {cause}{event}");
            log.severe(&text);
            let Listeners { resource, service, unmount, .. } =
                std::mem::take(&mut *listeners.lock().unwrap_or_else(PoisonError::into_inner));

            // Notify the Cluster service first: it has to stop everything on this node.
            if let Some(service) = service {
                service.report();
            }
            if let Some(unmount) = unmount {
                unmount();
            }
            if let Some(resource) = resource {
                resource.fire(&text);
            }
        })
    }
}

/// Whether maintenance mode is in effect. It never is for the quorum resource, whose loss must not
/// be hidden.
fn is_in_maintenance(listeners: &Mutex<Listeners>) -> bool {
    let listeners = listeners.lock().unwrap_or_else(PoisonError::into_inner);
    listeners.is_in_maintenance && listeners.service.is_none()
}
