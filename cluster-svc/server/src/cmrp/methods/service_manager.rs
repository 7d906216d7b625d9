//! Just enough of the service control manager for administration tools to check that `ClusSvc` is
//! running.

use msrpc::ndr::{Encode, Handle, Writer};
use msrpc::pdu::fault;
use wolfden_api::codes::win32::{
    ERROR_INSUFFICIENT_BUFFER, ERROR_INVALID_HANDLE, ERROR_SERVICE_DOES_NOT_EXIST, ERROR_SUCCESS,
};
use wolfden_api::names;

use super::{CallResult, Dispatcher, HandleTarget};

// Opnums of MS-SCMR.
const R_CLOSE_SERVICE_HANDLE: u16 = 0;
const R_QUERY_SERVICE_STATUS: u16 = 6;
const R_OPEN_SC_MANAGER_W: u16 = 15;
const R_OPEN_SERVICE_W: u16 = 16;
const R_QUERY_SERVICE_CONFIG_W: u16 = 17;

/// SERVICE_WIN32_OWN_PROCESS.
const OWN_PROCESS: u32 = 0x10;
/// SERVICE_RUNNING.
const RUNNING: u32 = 4;
/// SERVICE_ACCEPT_STOP.
const ACCEPT_STOP: u32 = 1;
/// SERVICE_AUTO_START.
const AUTO_START: u32 = 2;
/// SERVICE_ERROR_NORMAL.
const ERROR_CONTROL_NORMAL: u32 = 1;
/// Program, load order group, dependencies, account and display name.
const CONFIG_STRINGS: [&str; 5] = ["cluster-svc", "", "", "LocalSystem", "Cluster Service"];
/// Size of QUERY_SERVICE_CONFIGW without its strings.
const CONFIG_BYTES: usize = 36;

/// QUERY_SERVICE_CONFIGW; the strings follow the structure. All zeros unless `is_filled`.
struct ServiceConfig {
    is_filled: bool,
}

impl Encode for ServiceConfig {
    fn encode(&self, writer: &mut Writer) {
        if !self.is_filled {
            writer.bytes.extend([0; CONFIG_BYTES]);
            return;
        }

        (OWN_PROCESS, AUTO_START, ERROR_CONTROL_NORMAL).encode(writer);
        writer.referent(true); // lpBinaryPathName
        writer.referent(true); // lpLoadOrderGroup
        writer.u32(0); // dwTagId
        writer.referent(true); // lpDependencies
        writer.referent(true); // lpServiceStartName
        writer.referent(true); // lpDisplayName

        for text in CONFIG_STRINGS {
            writer.align(4);
            text.encode(writer);
        }
        writer.align(4);
    }
}

impl Dispatcher {
    /// Executes a method of the service control manager.
    ///
    /// # Errors
    /// The fault status for an unknown opnum or malformed parameters.
    pub(in crate::cmrp) fn call_service_manager(
        &mut self,
        opnum: u16,
        stub: &[u8],
        user: &str,
    ) -> CallResult {
        match opnum {
            R_CLOSE_SERVICE_HANDLE => self.invoke(stub, |this, (handle,)| {
                this.close_handle(handle, |target| {
                    matches!(target, HandleTarget::ServiceManager | HandleTarget::Service)
                })
            }),
            R_QUERY_SERVICE_STATUS => self.invoke(stub, |this, (handle,): (Handle,)| {
                let is_valid = this.is_service(handle);
                let status = if is_valid { (OWN_PROCESS, RUNNING, ACCEPT_STOP) } else { (0, 0, 0) };
                let exit_codes = (0u32, 0u32);
                let check_point = 0u32;
                let wait_hint = 0u32;
                (
                    status,
                    exit_codes,
                    check_point,
                    wait_hint,
                    if is_valid { ERROR_SUCCESS } else { ERROR_INVALID_HANDLE },
                )
            }),
            R_OPEN_SC_MANAGER_W => self.invoke(
                stub,
                |this, (_machine, _database, _access): (Option<String>, Option<String>, u32)| {
                    (this.open_handle(HandleTarget::ServiceManager), ERROR_SUCCESS)
                },
            ),
            R_OPEN_SERVICE_W => {
                self.invoke(stub, |this, (manager, name, _access): (Handle, String, u32)| {
                    let is_manager = matches!(
                        this.lock_handles().get(&manager),
                        Some(HandleTarget::ServiceManager)
                    );
                    if !is_manager {
                        (Handle::default(), ERROR_INVALID_HANDLE)
                    } else if names::same(&name, "ClusSvc") {
                        (this.open_handle(HandleTarget::Service), ERROR_SUCCESS)
                    } else {
                        (Handle::default(), ERROR_SERVICE_DOES_NOT_EXIST)
                    }
                })
            }
            R_QUERY_SERVICE_CONFIG_W => {
                self.invoke(stub, |this, (handle, buffer_size): (Handle, u32)| {
                    let units: usize = CONFIG_STRINGS.iter().map(|text| text.len() + 1).sum();
                    let needed = u32::try_from(CONFIG_BYTES + 2 * units).unwrap_or(u32::MAX);
                    let code = if !this.is_service(handle) {
                        ERROR_INVALID_HANDLE
                    } else if buffer_size < needed {
                        ERROR_INSUFFICIENT_BUFFER
                    } else {
                        ERROR_SUCCESS
                    };
                    (ServiceConfig { is_filled: code == ERROR_SUCCESS }, needed, code)
                })
            }
            _ => {
                tracing::warn!(
                    "{user} called method {opnum} of the service control manager, which is not \
                     implemented"
                );
                Err(fault::OP_RANGE)
            }
        }
    }

    fn is_service(&self, handle: Handle) -> bool {
        matches!(self.lock_handles().get(&handle), Some(HandleTarget::Service))
    }
}
