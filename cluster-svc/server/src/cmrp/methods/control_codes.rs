//! MS-CMRP methods that send control codes. The caller passes its buffer size and gets the required
//! size. Each kind of object has two methods: one sends the code to the object's owner node, and
//! the other (`NODE_..._CONTROL`) to a node that the caller chooses.

use msrpc::ndr::{Bytes, Handle, OutputBuffer};
use wolfden_api::codes::control::fit_output;
use wolfden_api::codes::win32::{
    ERROR_INVALID_HANDLE, ERROR_MORE_DATA, ERROR_SUCCESS, RPC_S_CALL_FAILED,
};
use wolfden_api::rpc::{Id, Kind, Request, Response};

use super::{CallResult, Dispatcher, RPC_S_OK, opnum};

/// Output, bytes returned, bytes required, `rpc_status`, and the code.
type ControlOutput = (OutputBuffer, u32, u32, u32, u32);
/// The control code, the input, its size, and the size of the output buffer.
type ControlInput = (u32, Option<Bytes>, u32, u32);

impl Dispatcher {
    /// Dispatches the methods that send control codes. `stub` holds the encoded input parameters.
    /// Returns `None` if `opnum` is not one of these methods.
    pub(super) fn call_control(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        Some(match opnum {
            opnum::NODE_RESOURCE_TYPE_CONTROL => self.invoke(
                stub,
                |this, (cluster, name, host, control): (Handle, String, Handle, ControlInput)| {
                    let type_id =
                        this.find_object(Kind::ResourceType, name).map(|object| object.id);
                    this.send_control(
                        this.check_control_access(&[cluster, host], &control).and(type_id),
                        this.host_node(host),
                        control,
                    )
                },
            ),
            opnum::RESOURCE_TYPE_CONTROL => self.invoke(
                stub,
                |this, (cluster, name, control): (Handle, String, ControlInput)| {
                    let type_id =
                        this.find_object(Kind::ResourceType, name).map(|object| object.id);
                    this.send_control(
                        this.check_control_access(&[cluster], &control).and(type_id),
                        Ok(None),
                        control,
                    )
                },
            ),
            opnum::NODE_RESOURCE_CONTROL
            | opnum::NODE_GROUP_CONTROL
            | opnum::NODE_NODE_CONTROL
            | opnum::NODE_NETWORK_CONTROL
            | opnum::NODE_NET_INTERFACE_CONTROL
            | opnum::NODE_CLUSTER_CONTROL
            | opnum::NODE_GROUP_SET_CONTROL => self.invoke(
                stub,
                |this, (handle, host, control): (Handle, Handle, ControlInput)| {
                    let target = this
                        .check_control_access(&[handle, host], &control)
                        .and(this.any_object_id(handle));
                    this.send_control(target, this.host_node(host), control)
                },
            ),
            opnum::RESOURCE_CONTROL
            | opnum::GROUP_CONTROL
            | opnum::NODE_CONTROL
            | opnum::NETWORK_CONTROL
            | opnum::NET_INTERFACE_CONTROL
            | opnum::CLUSTER_CONTROL
            | opnum::GROUP_SET_CONTROL => {
                self.invoke(stub, |this, (handle, control): (Handle, ControlInput)| {
                    let target = this
                        .check_control_access(&[handle], &control)
                        .and(this.any_object_id(handle));
                    this.send_control(target, Ok(None), control)
                })
            }
            _ => return None,
        })
    }

    /// Checks that every handle has full access, if the control code modifies the cluster.
    fn check_control_access(&self, handles: &[Handle], control: &ControlInput) -> Result<(), u32> {
        let &(code, ..) = control;
        if !wolfden_api::codes::control::is_modify(code) {
            return Ok(());
        }
        handles.iter().try_for_each(|handle| self.check_not_read_only(*handle))
    }

    /// The id of the node that must execute a control code; `None` (any node) for the null handle.
    fn host_node(&self, handle: Handle) -> Result<Option<u32>, u32> {
        if handle == Handle::default() {
            return Ok(None);
        }
        self.object_id(handle, Kind::Node)?.id.parse().map(Some).map_err(|_| ERROR_INVALID_HANDLE)
    }

    fn send_control(
        &self,
        target: Result<Id, u32>,
        host: Result<Option<u32>, u32>,
        control: ControlInput,
    ) -> ControlOutput {
        let (code, input, _input_size, buffer_size) = control;
        let Bytes(input) = input.unwrap_or_default();
        let no_output = |required, status| {
            (OutputBuffer(buffer_size, Vec::new()), 0, required, RPC_S_OK, status)
        };

        let request = target.and_then(|target| {
            Ok(Request::Control { target, host: host?, code, input, as_user: false })
        });
        match request.and_then(|request| self.send_request(&request)) {
            Ok(Response::ControlResult { code: status, output }) => {
                let output = fit_output(code, output, buffer_size);
                let size = u32::try_from(output.len()).unwrap_or(u32::MAX);
                if status == ERROR_SUCCESS && size > buffer_size {
                    no_output(size, ERROR_MORE_DATA)
                } else {
                    (OutputBuffer(buffer_size, output), size, size, RPC_S_OK, status)
                }
            }
            Ok(_) => no_output(0, RPC_S_CALL_FAILED),
            Err(status) => no_output(0, status),
        }
    }
}
