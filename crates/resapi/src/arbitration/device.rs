//! The device as a resource type uses it. Its rules are in [`wolfden_api::device`].

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use wolfden_api::codes::win32::{ERROR_BUSY, ERROR_INVALID_DATA, ERROR_INVALID_PARAMETER};
use wolfden_api::device::{DeviceAnswer, DeviceRequest, Initiator, MAX_RECORD_BYTES, MAX_RECORDS};

use super::real_device::{self, DeviceBackend};
use crate::{Context, Error, Result};

/// The device that all nodes share for one resource. Clones use the same connection.
///
/// It holds named records of text, and offers three kinds of exclusion. While a node holds any of
/// them, writes from other nodes fail with 170 (`ERROR_BUSY`). Reads are always allowed.
///
/// | kind | as on | belongs to | ends |
/// |---|---|---|---|
/// | reservation | a SCSI disk | the node | by `release`, or anybody's `reset` or `preempt` |
/// | lock | a file share | the connection | by `unlock`, or with the connection: the process ends, or its path is cut |
/// | lease | a blob store | the connection | by `release_lease`, or when it expires by the device's clock |
///
/// # Errors
/// Every call is atomic, takes time, and can fail. After 21 (`ERROR_NOT_READY`) the request has not
/// reached the device. After 1460 (`ERROR_TIMEOUT`) the answer was lost, and the request may have
/// been carried out.
#[derive(Clone, Debug)]
pub struct Device {
    context: Context,
}

impl Context {
    /// The resource's device. In a lab and in the simulator all nodes share it.
    pub fn device(&self) -> Device {
        Device { context: self.clone() }
    }

    /// Ends the connection to the device, which a clone of the context must not keep beyond Close.
    pub(crate) fn disconnect_device(&self) {
        self.arbitration().connection.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}

impl Device {
    /// The name of this node, and a number that is unique to this instance of the resource. Takes
    /// no time.
    pub fn initiator(&self) -> Result<Initiator> {
        match &self.context.arbitration().scheduler {
            Some(scheduler) => Ok(scheduler.initiator.clone()),
            None => Ok(self.backend()?.initiator().clone()),
        }
    }

    /// The text of a record; empty if it was never written.
    #[track_caller]
    pub fn read(&self, record: &str) -> Result<String> {
        self.text(DeviceRequest::Read { record: record.to_owned() })
    }

    /// Replaces the text of a record. Fails with 87 beyond 256 records or 4,096 bytes.
    #[track_caller]
    pub fn write(&self, record: &str, text: &str) -> Result {
        self.execute(DeviceRequest::Write { record: record.to_owned(), text: text.to_owned() })
            .map(drop)
    }

    /// Writes `text` if the record holds `expected`, and returns whether it did.
    #[track_caller]
    pub fn compare_and_swap(&self, record: &str, expected: &str, text: &str) -> Result<bool> {
        let record = record.to_owned();
        let expected = expected.to_owned();
        let text = text.to_owned();
        self.execute(DeviceRequest::CompareAndSwap { record, expected, text })
    }

    /// Takes or confirms the reservation; false if another node has it.
    #[track_caller]
    pub fn reserve(&self) -> Result<bool> {
        self.execute(DeviceRequest::Reserve)
    }

    /// Gives up the reservation; false if this node did not have it.
    #[track_caller]
    pub fn release(&self) -> Result<bool> {
        self.execute(DeviceRequest::Release)
    }

    /// Clears the reservation, whoever has it. The holder is not notified.
    #[track_caller]
    pub fn reset(&self) -> Result {
        self.execute(DeviceRequest::Reset).map(drop)
    }

    /// Takes the reservation from the node `holder`; false if a third node has it.
    #[track_caller]
    pub fn preempt(&self, holder: &str) -> Result<bool> {
        self.execute(DeviceRequest::Preempt { holder: holder.to_owned() })
    }

    /// The node that has the reservation.
    #[track_caller]
    pub fn reservation(&self) -> Result<Option<String>> {
        Ok(Some(self.text(DeviceRequest::ReadReservation)?).filter(|node| !node.is_empty()))
    }

    /// Takes or confirms the lock; false if another connection has it.
    #[track_caller]
    pub fn lock(&self) -> Result<bool> {
        self.execute(DeviceRequest::Lock)
    }

    /// Gives up the lock; false if this connection did not have it.
    #[track_caller]
    pub fn unlock(&self) -> Result<bool> {
        self.execute(DeviceRequest::Unlock)
    }

    /// Acquires the lease, starting when the request arrives. Returns false if another connection
    /// holds it.
    #[track_caller]
    pub fn acquire_lease(&self, duration: Duration) -> Result<bool> {
        let duration_ms = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        self.execute(DeviceRequest::AcquireLease { duration_ms })
    }

    /// Renews the lease, even if it has expired. Returns false if another connection has acquired
    /// it since.
    #[track_caller]
    pub fn renew_lease(&self) -> Result<bool> {
        self.execute(DeviceRequest::RenewLease)
    }

    /// Gives up the lease; false if this connection was not the last holder.
    #[track_caller]
    pub fn release_lease(&self) -> Result<bool> {
        self.execute(DeviceRequest::ReleaseLease)
    }

    #[track_caller]
    fn text(&self, request: DeviceRequest) -> Result<String> {
        let answer = self.request(request)?;
        let DeviceAnswer::Text(text) = answer else { return Err(unexpected(&answer)) };
        Ok(text)
    }

    /// Sends a request, and returns whether the device accepted it.
    #[track_caller]
    fn execute(&self, request: DeviceRequest) -> Result<bool> {
        match self.request(request)? {
            DeviceAnswer::Done => Ok(true),
            DeviceAnswer::Refused => Ok(false),
            DeviceAnswer::Conflict(node) => {
                Err(Error::new(ERROR_BUSY, format!("{node} holds the device")))
            }
            DeviceAnswer::Full => Err(Error::new(
                ERROR_INVALID_PARAMETER,
                format!("a device holds at most {MAX_RECORDS} records of {MAX_RECORD_BYTES} bytes"),
            )),
            answer @ DeviceAnswer::Text(_) => Err(unexpected(&answer)),
        }
    }

    #[track_caller]
    fn request(&self, request: DeviceRequest) -> Result<DeviceAnswer> {
        match &self.context.arbitration().scheduler {
            Some(scheduler) => scheduler.request(request),
            None => self.backend()?.request(&request),
        }
    }

    fn backend(&self) -> Result<Arc<dyn DeviceBackend>> {
        let mut connection =
            self.context.arbitration().connection.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(backend) = &*connection {
            return Ok(Arc::clone(backend));
        }
        Ok(Arc::clone(connection.insert(real_device::connect(&self.context)?)))
    }
}

fn unexpected(answer: &DeviceAnswer) -> Error {
    Error::new(
        ERROR_INVALID_DATA,
        format!("the device gave an answer that does not fit the request: {answer}"),
    )
}
