//! The reservation of a Cloud Witness, which is a blob. The Cluster service reads and writes it for
//! the resource type, so the account's key never enters a monitor, where other libraries run.

use std::sync::OnceLock;

use resapi::codes::win32;
use resapi::{Error, Result};
use serde::{Deserialize, Serialize};
use wolfden_api::reservation::Reservation;

/// The code of the query to the service; no control code has this number. Its input is a
/// [`ReservationRequest`] and its output an optional [`ReservationVersion`], as JSON.
pub const ACCESS_RESERVATION: u32 = 0x010F_FFC1;

/// A blocking query to the Cluster service. The arguments are a resource id, a code and its input.
pub type ServiceQuery = Box<dyn Fn(&str, u32, Vec<u8>) -> Result<Vec<u8>> + Send + Sync>;

static SERVICE: OnceLock<ServiceQuery> = OnceLock::new();

/// What the resource type asks for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReservationRequest {
    /// Returns the current version.
    Read,
    /// Writes this version if it is the successor of the current one. Otherwise returns nothing.
    Write(ReservationVersion),
}

/// The content of the blob.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ReservationVersion {
    /// Counts the writes.
    pub serial: u64,
    pub record: Reservation,
}

/// Called once by a monitor, when it has reached its service.
pub fn connect(service: ServiceQuery) {
    SERVICE.get_or_init(|| service);
}

/// Has the service carry out a request for the resource with this id.
pub(crate) fn access(
    resource: &str,
    request: &ReservationRequest,
) -> Result<Option<ReservationVersion>> {
    let no_service = || {
        Error::new(
            win32::ERROR_NOT_SUPPORTED,
            "a Cloud Witness needs a Cluster service; try it in a lab",
        )
    };
    let malformed =
        |error: serde_json::Error| Error::new(win32::ERROR_INVALID_DATA, error.to_string());

    let service = SERVICE.get().ok_or_else(no_service)?;
    let output =
        service(resource, ACCESS_RESERVATION, serde_json::to_vec(request).map_err(malformed)?)?;
    serde_json::from_slice(&output).map_err(malformed)
}
