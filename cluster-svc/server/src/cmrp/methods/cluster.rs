//! MS-CMRP methods on the cluster as a whole: its name, version and quorum resource, and the
//! enumeration of its objects.

use msrpc::ndr::{EnumList, Handle, OutputBuffer};
use wolfden_api::codes::win32::{
    ERROR_CALL_NOT_IMPLEMENTED, ERROR_FILE_NOT_FOUND, ERROR_INVALID_PARAMETER,
    ERROR_RESOURCE_PROPERTIES_STORED, ERROR_SUCCESS, RPC_S_CALL_FAILED,
};
use wolfden_api::rpc::{self, Id, Kind, Request, Response};
use wolfden_api::{Operation, WindowsVersion, object::Object};
use wolfden_engine::quorum::NODE_MAJORITY_SIZE;
use wolfden_engine::state::properties::common;

use super::super::ndr_structures::OperationalVersions;
use super::{
    Access, CallResult, Dispatcher, HandleTarget, RPC_S_OK, check_enum_mask, names_result, opnum,
};

const CLUSTER_ENUM_NODE: u32 = 1;
const CLUSTER_ENUM_RESTYPE: u32 = 2;
const CLUSTER_ENUM_RESOURCE: u32 = 4;
const CLUSTER_ENUM_GROUP: u32 = 8;
const CLUSTER_ENUM_NETWORK: u32 = 0x10;
pub(super) const CLUSTER_ENUM_NETINTERFACE: u32 = 0x20;
const CLUSTER_ENUM_SHARED_VOLUME_RESOURCE: u32 = 0x4000_0000;
const CLUSTER_ENUM_INTERNAL_NETWORK: u32 = 0x8000_0000;

/// Bits of CLUSTER_ENUM, and their kinds.
const KINDS: [(u32, Kind); 6] = [
    (CLUSTER_ENUM_NODE, Kind::Node),
    (CLUSTER_ENUM_RESTYPE, Kind::ResourceType),
    (CLUSTER_ENUM_RESOURCE, Kind::Resource),
    (CLUSTER_ENUM_GROUP, Kind::Group),
    (CLUSTER_ENUM_NETWORK, Kind::Network),
    (CLUSTER_ENUM_NETINTERFACE, Kind::NetInterface),
];
/// The bit of CLUSTER_NETWORK_ROLE for a network on which the nodes talk to each other.
const ROLE_INTERNAL_USE: u8 = 1;

impl Dispatcher {
    /// Dispatches the methods on the cluster as a whole. `stub` holds the encoded input parameters.
    /// Returns `None` if `opnum` is not one of these methods.
    pub(super) fn call_cluster(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        Some(match opnum {
            opnum::OPEN_CLUSTER => self.invoke(stub, |this, ()| {
                (ERROR_SUCCESS, this.open_handle(HandleTarget::Object(Id::cluster(), Access::All)))
            }),
            opnum::OPEN_CLUSTER_EX => self
                .invoke(stub, |this, (desired,)| this.open_with_access(Ok(Id::cluster()), desired)),
            opnum::SET_CLUSTER_NAME => self.invoke(stub, |this, (name,): (String,)| {
                match this.execute(Ok(Operation::Rename { object: Object::Cluster, name })) {
                    // As on Windows: the name is stored, and used when the network name next comes
                    // online.
                    (status, ERROR_SUCCESS) => (status, ERROR_RESOURCE_PROPERTIES_STORED),
                    failure => failure,
                }
            }),
            opnum::GET_CLUSTER_NAME => {
                self.invoke(stub, |this, ()| match this.send_request(&Request::Cluster) {
                    Ok(Response::Cluster(cluster)) => {
                        (Some(cluster.name), Some(cluster.node), ERROR_SUCCESS)
                    }
                    response => (None, None, response.err().unwrap_or(RPC_S_CALL_FAILED)),
                })
            }
            opnum::GET_CLUSTER_VERSION => self.invoke(stub, |_, ()| {
                (0u16, 0u16, 0u16, None::<String>, None::<String>, ERROR_CALL_NOT_IMPLEMENTED)
            }),
            opnum::GET_CLUSTER_VERSION_2 => self.invoke(stub, |this, ()| {
                let (windows, code) = match this.send_request(&Request::Cluster) {
                    Ok(Response::Cluster(cluster)) => (cluster.windows, ERROR_SUCCESS),
                    response => {
                        (WindowsVersion::default(), response.err().unwrap_or(RPC_S_CALL_FAILED))
                    }
                };

                let vendor = Some("Wolfden".to_owned());
                let service_pack = Some(String::new());
                let version = windows.cluster_version();
                let versions = OperationalVersions { highest: version, lowest: version };
                (windows.os_version(), vendor, service_pack, versions, RPC_S_OK, code)
            }),
            opnum::GET_QUORUM_RESOURCE => {
                self.invoke(stub, |this, ()| match this.send_request(&Request::Quorum) {
                    Ok(Response::Quorum { resource, device, size }) => {
                        (Some(resource), Some(device), size, RPC_S_OK, ERROR_SUCCESS)
                    }
                    response => {
                        (None, None, 0, RPC_S_OK, response.err().unwrap_or(RPC_S_CALL_FAILED))
                    }
                })
            }
            opnum::SET_QUORUM_RESOURCE => {
                self.invoke(stub, |this, (handle, path, size)| this.set_quorum(handle, path, size))
            }
            opnum::CREATE_ENUM => self
                .invoke(stub, |this, (kinds,): (u32,)| names_result(this.enumerate(kinds, false))),
            opnum::CREATE_ENUM_EX => {
                self.invoke(stub, |this, (_cluster, kinds, options): (Handle, u32, u32)| {
                    let ids = if options == 0 {
                        this.enumerate(kinds, true)
                    } else {
                        Err(ERROR_INVALID_PARAMETER)
                    };
                    match ids.and_then(|ids| Ok((ids, this.enumerate(kinds, false)?))) {
                        Ok((ids, names)) => {
                            (EnumList(Some(ids)), EnumList(Some(names)), RPC_S_OK, ERROR_SUCCESS)
                        }
                        Err(code) => (EnumList(None), EnumList(None), RPC_S_OK, code),
                    }
                })
            }
            opnum::BACKUP_CLUSTER_DATABASE => {
                self.invoke(stub, |_, (_path,): (String,)| (RPC_S_OK, ERROR_CALL_NOT_IMPLEMENTED))
            }
            opnum::SET_SERVICE_ACCOUNT_PASSWORD => {
                self.invoke(stub, |_, (_password, _flags, buffer_size): (String, u16, u32)| {
                    let returned = 0u32;
                    let required = 0u32;
                    (
                        OutputBuffer(buffer_size, Vec::new()),
                        returned,
                        required,
                        ERROR_CALL_NOT_IMPLEMENTED,
                    )
                })
            }
            _ => return None,
        })
    }

    /// Sets the quorum resource. Node majority, which a special `size` selects, has no resource, so
    /// the handle is then ignored (MS-CMRP 3.1.4.2.7).
    fn set_quorum(&self, handle: Handle, path: String, size: u32) -> (u32, u32) {
        if size == NODE_MAJORITY_SIZE {
            return self.execute(Ok(Operation::SetQuorum {
                resource: None,
                kind: None,
                size,
                path: String::new(),
            }));
        }

        self.execute_on(handle, Kind::Resource, |resource| Operation::SetQuorum {
            resource: Some(resource),
            kind: None,
            size,
            path,
        })
    }

    /// Lists the objects whose CLUSTER_ENUM bit is set in `mask`, each with its bit. An entry holds
    /// the object's id if `by_id` is true, and its name otherwise. The bits for internal networks
    /// and shared volumes cannot be combined with any other bit.
    fn enumerate(&self, mask: u32, by_id: bool) -> Result<Vec<(u32, String)>, u32> {
        let text = |object: rpc::Object| match object.id.kind {
            _ if !by_id => object.name,
            // The protocol gives types no id (MS-CMRP 3.1.4.2.124).
            Kind::ResourceType => String::new(),
            _ => object.id.id,
        };

        let mut entries = Vec::new();
        match mask {
            CLUSTER_ENUM_SHARED_VOLUME_RESOURCE => {
                let disks = self.request_objects(&Request::SharedVolumes)?;
                entries.extend(disks.into_iter().map(|disk| (mask, text(disk))));
            }
            CLUSTER_ENUM_INTERNAL_NETWORK => {
                for network in self.request_objects(&Request::List(Kind::Network))? {
                    if self.is_internal_network(&network)? {
                        entries.push((mask, text(network)));
                    }
                }
            }
            _ => {
                check_enum_mask(mask, &KINDS)?;
                for (bit, kind) in KINDS.into_iter().filter(|(bit, _)| mask & bit != 0) {
                    let objects = self.request_objects(&Request::List(kind))?.into_iter();
                    entries.extend(objects.map(|object| (bit, text(object))));
                }
            }
        }
        Ok(entries)
    }

    /// Whether a network carries cluster traffic. The default role includes internal use.
    fn is_internal_network(&self, network: &rpc::Object) -> Result<bool, u32> {
        let name = common::network::ROLE.to_owned();
        match self.send_request(&Request::ReadValue { path: network.key.clone(), name }) {
            Ok(Response::Value(role)) => {
                Ok(role.bytes.first().is_some_and(|low| low & ROLE_INTERNAL_USE != 0))
            }
            Ok(_) => Err(RPC_S_CALL_FAILED),
            Err(ERROR_FILE_NOT_FOUND) => Ok(true),
            Err(code) => Err(code),
        }
    }
}
