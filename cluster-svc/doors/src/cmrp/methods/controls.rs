//! Control codes: the caller passes its buffer size and gets the required size. Each kind of object has a method whose
//! code goes to its owner, and one that names the node.

use cluster_api::codes::win32::{ERROR_INVALID_HANDLE, ERROR_MORE_DATA, RPC_S_CALL_FAILED};
use cluster_api::rpc::{Ask, Id, Kind, Told};
use msrpc::ndr::{Buffer, Bytes, Handle};

use super::{Methods, Results};

/// Output, bytes returned, bytes required, `rpc_status`, and the code.
type Controlled = (Buffer, u32, u32, u32, u32);
/// The code, the input, its size, and the room for the output.
type Control = (u32, Option<Bytes>, u32, u32);

impl Methods {
    pub(super) fn call_control(&mut self, method: u16, stub: &[u8]) -> Results {
        match method {
            74 => self.with(stub, |s, (_cluster, name, host, control): (Handle, String, Handle, Control)| {
                let found = s.found(Kind::ResourceType, name).map(|object| object.id);
                s.control(found, s.host(host), control)
            }),
            75 => self.with(stub, |s, (_cluster, name, control): (Handle, String, Control)| {
                let found = s.found(Kind::ResourceType, name).map(|object| object.id);
                s.control(found, Ok(None), control)
            }),
            72 | 76 | 78 | 88 | 97 | 105 | 173 => self
                .with(stub, |s, (handle, host, control): (Handle, Handle, Control)| {
                    s.control(s.any(handle), s.host(host), control)
                }),
            _ => self.with(stub, |s, (handle, control): (Handle, Control)| s.control(s.any(handle), Ok(None), control)),
        }
    }

    /// The node that is to carry a code out; no handle: whichever can.
    fn host(&self, handle: Handle) -> Result<Option<u32>, u32> {
        if handle == Handle::default() {
            return Ok(None);
        }
        self.id(handle, Kind::Node)?.id.parse().map(Some).map_err(|_| ERROR_INVALID_HANDLE)
    }

    fn control(&self, to: Result<Id, u32>, host: Result<Option<u32>, u32>, control: Control) -> Controlled {
        let (code, input, _, room) = control;
        let input = input.unwrap_or_default().0;
        let nothing = |required, code| (Buffer(room, Vec::new()), 0, required, 0, code);
        let ask = to.and_then(|to| Ok(Ask::Control { to, host: host?, code, input }));
        match ask.and_then(|ask| self.ask(&ask)) {
            Ok(Told::Controlled { code, output }) => {
                let size = u32::try_from(output.len()).unwrap_or(u32::MAX);
                if code == 0 && size > room {
                    nothing(size, ERROR_MORE_DATA)
                } else {
                    (Buffer(room, output), size, size, 0, code)
                }
            }
            Ok(_) => nothing(0, RPC_S_CALL_FAILED),
            Err(code) => nothing(0, code),
        }
    }
}
