//! MS-CMRP methods that are the same for several kinds of object: opening, closing, and reading the
//! id or the state.

use msrpc::ndr::Handle;
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_api::rpc::{Id, Kind};

use super::{
    Access, CallResult, Dispatcher, HandleTarget, PortKind, RPC_S_OK, STATE_UNKNOWN, handle_result,
    opnum, text_result,
};

impl Dispatcher {
    /// Dispatches the methods that open or close a handle, or read an object's id or state. `stub`
    /// holds the encoded input parameters. Returns `None` if `opnum` is not one of these methods.
    pub(super) fn call_object(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        use Kind::{Group, GroupSet, NetInterface, Network, Node, Resource};
        Some(match opnum {
            opnum::OPEN_NODE => self.call_open(Node, stub),
            opnum::OPEN_GROUP => self.call_open(Group, stub),
            opnum::OPEN_RESOURCE => self.call_open(Resource, stub),
            opnum::OPEN_NETWORK => self.call_open(Network, stub),
            opnum::OPEN_NET_INTERFACE => self.call_open(NetInterface, stub),
            opnum::OPEN_GROUP_SET => self.call_open(GroupSet, stub),
            opnum::OPEN_NODE_EX => self.call_open_ex(Node, stub),
            opnum::OPEN_GROUP_EX => self.call_open_ex(Group, stub),
            opnum::OPEN_RESOURCE_EX => self.call_open_ex(Resource, stub),
            opnum::OPEN_NETWORK_EX => self.call_open_ex(Network, stub),
            opnum::OPEN_NET_INTERFACE_EX => self.call_open_ex(NetInterface, stub),
            opnum::GET_NODE_ID => self.call_get_id(Node, stub),
            opnum::GET_GROUP_ID => self.call_get_id(Group, stub),
            opnum::GET_RESOURCE_ID => self.call_get_id(Resource, stub),
            opnum::GET_NETWORK_ID => self.call_get_id(Network, stub),
            opnum::GET_NET_INTERFACE_ID => self.call_get_id(NetInterface, stub),
            opnum::GET_NODE_STATE => self.call_get_state(Node, stub),
            opnum::GET_NETWORK_STATE => self.call_get_state(Network, stub),
            opnum::GET_NET_INTERFACE_STATE => self.call_get_state(NetInterface, stub),
            opnum::CLOSE_CLUSTER => self.call_close(Kind::Cluster, stub),
            opnum::CLOSE_NODE => self.call_close(Node, stub),
            opnum::CLOSE_GROUP => self.call_close(Group, stub),
            opnum::CLOSE_RESOURCE => self.call_close(Resource, stub),
            opnum::CLOSE_NETWORK => self.call_close(Network, stub),
            opnum::CLOSE_NET_INTERFACE => self.call_close(NetInterface, stub),
            opnum::CLOSE_GROUP_SET => self.call_close(GroupSet, stub),
            opnum::CLOSE_KEY => {
                self.call_close_if(stub, |target| matches!(target, HandleTarget::Key(_)))
            }
            opnum::CLOSE_NOTIFY => self.call_close_if(stub, |target| {
                matches!(target, HandleTarget::Port(PortKind::Events, _))
            }),
            opnum::CLOSE_BATCH_PORT => self.call_close_if(stub, |target| {
                matches!(target, HandleTarget::Port(PortKind::Batches, _))
            }),
            _ => return None,
        })
    }

    /// Opens a handle to an object by its name.
    fn call_open(&mut self, kind: Kind, stub: &[u8]) -> CallResult {
        self.invoke(stub, |this, (name,): (String,)| {
            let object = this.find_object(kind, name);
            handle_result(this, object)
        })
    }

    /// Like [`Dispatcher::call_open`], with an access mask.
    fn call_open_ex(&mut self, kind: Kind, stub: &[u8]) -> CallResult {
        self.invoke(stub, |this, (name, desired): (String, u32)| {
            let id = this.find_object(kind, name).map(|object| object.id);
            let (granted, code, handle) = this.open_with_access(id, desired);
            (granted, code, RPC_S_OK, handle)
        })
    }

    /// Opens a handle with the desired access. Returns the granted access, the Win32 code and the
    /// handle.
    pub(super) fn open_with_access(
        &mut self,
        id: Result<Id, u32>,
        desired: u32,
    ) -> (u32, u32, Handle) {
        match Access::from_desired(desired).and_then(|access| Ok((id?, access))) {
            Ok((id, access)) => (
                access.granted_mask(),
                ERROR_SUCCESS,
                self.open_handle(HandleTarget::Object(id, access)),
            ),
            Err(code) => (0, code, Handle::default()),
        }
    }

    fn call_close(&mut self, kind: Kind, stub: &[u8]) -> CallResult {
        self.call_close_if(
            stub,
            |target| matches!(target, HandleTarget::Object(id, _) if id.kind == kind),
        )
    }

    fn call_close_if(
        &mut self,
        stub: &[u8],
        is_expected: impl Fn(&HandleTarget) -> bool,
    ) -> CallResult {
        self.invoke(stub, |this, (handle,)| this.close_handle(handle, is_expected))
    }

    fn call_get_id(&mut self, kind: Kind, stub: &[u8]) -> CallResult {
        self.invoke(stub, |this, (handle,)| {
            text_result(this.get_object(handle, kind).map(|object| object.id.id))
        })
    }

    fn call_get_state(&mut self, kind: Kind, stub: &[u8]) -> CallResult {
        self.invoke(stub, |this, (handle,)| match this.get_object(handle, kind) {
            Ok(object) => (object.state, RPC_S_OK, ERROR_SUCCESS),
            Err(code) => (STATE_UNKNOWN, RPC_S_OK, code),
        })
    }
}
