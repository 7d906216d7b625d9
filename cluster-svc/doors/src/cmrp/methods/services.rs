//! Just enough of the service control manager for administration tools to check that `ClusSvc` is running.

use cluster_api::codes::win32::{ERROR_INSUFFICIENT_BUFFER, ERROR_INVALID_HANDLE, ERROR_SERVICE_DOES_NOT_EXIST};
use cluster_api::names;
use msrpc::ndr::{Put, Writer};
use msrpc::pdu::fault;

use super::{Handle, Methods, Results, Thing};

/// SERVICE_WIN32_OWN_PROCESS.
const OWN_PROCESS: u32 = 0x10;
/// SERVICE_RUNNING.
const RUNNING: u32 = 4;
/// SERVICE_ACCEPT_STOP.
const MAY_STOP: u32 = 1;
/// SERVICE_AUTO_START and SERVICE_ERROR_NORMAL.
const STARTS: (u32, u32) = (2, 1);
/// Program, load order group, dependencies, account and display name.
const TEXTS: [&str; 5] = ["cluster-svc", "", "", "LocalSystem", "Cluster Service"];
/// QUERY_SERVICE_CONFIGW without its texts.
const CONFIG_BYTES: usize = 36;

/// QUERY_SERVICE_CONFIGW; the texts follow the structure.
struct Config {
    is_told: bool,
}

impl Put for Config {
    fn put(&self, to: &mut Writer) {
        if !self.is_told {
            to.bytes.extend([0; CONFIG_BYTES]);
            return;
        }
        (OWN_PROCESS, STARTS.0, STARTS.1).put(to);
        (0..2).for_each(|_| to.referent(true));
        // Its place in the load order group.
        to.u32(0);
        (2..5).for_each(|_| to.referent(true));
        for text in TEXTS {
            to.align(4);
            text.put(to);
        }
        to.align(4);
    }
}

impl Methods {
    /// Carries a method of the service control manager out.
    ///
    /// # Errors
    /// The fault: there is no such method, or its parameters make no sense.
    pub(in crate::cmrp) fn call_services(&mut self, method: u16, stub: &[u8], user: &str) -> Results {
        match method {
            0 => self.with(stub, |s, (handle,)| s.close(handle)),
            6 => self.with(stub, |s, (handle,): (Handle,)| {
                let is_it = s.is_service(handle);
                let status = if is_it { (OWN_PROCESS, RUNNING, MAY_STOP) } else { (0, 0, 0) };
                (status, (0u32, 0u32, 0u32, 0u32), if is_it { 0 } else { ERROR_INVALID_HANDLE })
            }),
            15 => self.with(stub, |s, (_machine, _database, _access): (Option<String>, Option<String>, u32)| {
                (s.open(Thing::Services), 0u32)
            }),
            16 => self.with(stub, |s, (manager, name, _access): (Handle, String, u32)| {
                if !matches!(s.things().get(&manager), Some(Thing::Services)) {
                    (Handle::default(), ERROR_INVALID_HANDLE)
                } else if names::same(&name, "ClusSvc") {
                    (s.open(Thing::Service), 0)
                } else {
                    (Handle::default(), ERROR_SERVICE_DOES_NOT_EXIST)
                }
            }),
            17 => self.with(stub, |s, (handle, room): (Handle, u32)| {
                let units: usize = TEXTS.iter().map(|text| text.len() + 1).sum();
                let needed = u32::try_from(CONFIG_BYTES + 2 * units).unwrap_or(u32::MAX);
                let code = match s.is_service(handle) {
                    false => ERROR_INVALID_HANDLE,
                    true if room < needed => ERROR_INSUFFICIENT_BUFFER,
                    true => 0,
                };
                (Config { is_told: code == 0 }, needed, code)
            }),
            _ => {
                tracing::warn!(
                    "{user} called method {method} of the service control manager, which is not implemented"
                );
                Err(fault::OP_RANGE)
            }
        }
    }

    fn is_service(&self, handle: Handle) -> bool {
        matches!(self.things().get(&handle), Some(Thing::Service))
    }
}
