//! MS-CMRP methods on groups.
//!
//! A new group is requested with the id `Guid::NIL`, which the service replaces with a random id.

use msrpc::ndr::{Bytes, Handle, WideChars};
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::{
    ERROR_ASSERTION_FAILURE, ERROR_CLUSTER_NODE_NOT_FOUND, ERROR_INVALID_PARAMETER,
    ERROR_REVISION_MISMATCH, ERROR_SUCCESS,
};
use wolfden_api::rpc::{Kind, Object, Relation, Request};
use wolfden_api::{ChangeOptions, Guid, NodeRef, Operation};
use wolfden_client::queries::PropertySelection;
use wolfden_engine::state::properties;

use super::super::ndr_structures::{EnumEntry, ObjectList};
use super::{
    CallResult, Dispatcher, RPC_S_OK, STATE_UNKNOWN, handle_result, opnum, with_checked_flags,
};

/// The only version of CLUSTER_CREATE_GROUP_INFO.
const CREATE_INFO_VERSION: u32 = 1;
const CLUSTER_GROUP_ENUM_CONTAINS: u32 = 1;
const CLUSTER_GROUP_ENUM_NODES: u32 = 2;

/// Bits of CLUSTER_GROUP_ENUM, and the objects that each selects. Other bits are ignored.
const GROUP_RELATIONS: [(u32, Relation); 2] =
    [(CLUSTER_GROUP_ENUM_CONTAINS, Relation::Members), (CLUSTER_GROUP_ENUM_NODES, Relation::Nodes)];

impl Dispatcher {
    /// Dispatches the methods on groups, except those in `call_group_ex`, and also
    /// ApiCreateResourceEnum. `stub` holds the encoded input parameters. Returns `None` if `opnum`
    /// is not one of these methods.
    pub(super) fn call_group(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        use Kind::{Group, Node};
        Some(match opnum {
            opnum::CREATE_GROUP => self.invoke(stub, |this, (name,): (String,)| {
                let created =
                    this.create(Operation::CreateGroup { id: Guid::NIL, name, group_type: None });
                handle_result(this, created)
            }),
            opnum::CREATE_GROUP_EX => {
                self.invoke(stub, |this, (name, details): (String, Option<(u32, u32)>)| {
                    let created = match details {
                        Some((version, _)) if version != CREATE_INFO_VERSION => {
                            Err(ERROR_REVISION_MISMATCH)
                        }
                        _ => {
                            let group_type = details.map(|(_, group_type)| group_type);
                            this.create(Operation::CreateGroup { id: Guid::NIL, name, group_type })
                        }
                    };
                    handle_result(this, created)
                })
            }
            opnum::DELETE_GROUP => self.invoke(stub, |this, (handle, force): (Handle, i32)| {
                this.execute_on(handle, Group, |group| Operation::DeleteGroup {
                    group,
                    force: force != 0,
                })
            }),
            opnum::SET_GROUP_NAME => self.invoke(stub, |this, (handle, name): (Handle, String)| {
                this.execute(
                    this.object(handle, Group).map(|object| Operation::Rename { object, name }),
                )
            }),
            opnum::MOVE_GROUP => self.invoke(stub, |this, (handle,)| {
                this.execute_on(handle, Group, |group| Operation::MoveGroup {
                    group,
                    to: None,
                    options: ChangeOptions::default(),
                })
            }),
            opnum::MOVE_GROUP_TO_NODE => self.invoke(stub, |this, handles| {
                this.execute_on_pair(handles, (Group, Node), |group, node| Operation::MoveGroup {
                    group,
                    to: Some(node),
                    options: ChangeOptions::default(),
                })
            }),
            opnum::GET_GROUP_STATE => {
                self.invoke(stub, |this, (handle,)| match this.get_object(handle, Group) {
                    Ok(object) => (object.state, Some(object.owner), RPC_S_OK, ERROR_SUCCESS),
                    Err(code) => (STATE_UNKNOWN, None, RPC_S_OK, code),
                })
            }
            opnum::ONLINE_GROUP => self.invoke(stub, |this, (handle,)| {
                this.execute_on(handle, Group, |group| Operation::OnlineGroup {
                    group,
                    node: None,
                    options: ChangeOptions::default(),
                })
            }),
            opnum::OFFLINE_GROUP => self.invoke(stub, |this, (handle,)| {
                this.execute_on(handle, Group, |group| Operation::OfflineGroup {
                    group,
                    options: ChangeOptions::default(),
                })
            }),
            opnum::CREATE_GROUP_RESOURCE_ENUM => self.invoke(stub, |this, (handle, mask)| {
                this.related_names(this.object_id(handle, Group), &GROUP_RELATIONS, mask)
            }),
            opnum::CANCEL_CLUSTER_GROUP_OPERATION => {
                self.invoke(stub, |this, (handle, flags): (Handle, u32)| match flags {
                    0 => this.execute_on(handle, Group, |group| Operation::CancelMove { group }),
                    _ => (RPC_S_OK, ERROR_INVALID_PARAMETER),
                })
            }
            opnum::SET_GROUP_NODE_LIST => {
                self.invoke(stub, |this, (handle, list, _): (Handle, Option<WideChars>, u32)| {
                    this.execute(this.writable_id(handle, Group).and_then(|group| {
                        let nodes = this.parse_node_list(&list.unwrap_or_default().0)?;
                        Ok(Operation::SetPreferredOwners { group: group.to_ref(), nodes })
                    }))
                })
            }
            opnum::CREATE_GROUP_ENUM => self.call_enum_with_properties(Group, stub),
            opnum::CREATE_RESOURCE_ENUM => self.call_enum_with_properties(Kind::Resource, stub),
            _ => return None,
        })
    }

    /// The Ex variants of online, offline and move. They add flags, and a buffer for the libraries.
    pub(super) fn call_group_ex(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        use Kind::{Group, Node};
        Some(match opnum {
            opnum::ONLINE_GROUP_EX => {
                self.invoke(stub, |this, (handle, flags, input, _): (Handle, u32, Bytes, u32)| {
                    with_checked_flags(wolfden_api::flags::check_online_group(flags), || {
                        this.execute_on(handle, Group, |group| Operation::OnlineGroup {
                            group,
                            node: None,
                            options: ChangeOptions::from_flags(flags, &input.0),
                        })
                    })
                })
            }
            opnum::OFFLINE_GROUP_EX => {
                self.invoke(stub, |this, (handle, flags, input, _): (Handle, u32, Bytes, u32)| {
                    this.execute_on(handle, Group, |group| Operation::OfflineGroup {
                        group,
                        options: ChangeOptions::from_flags(flags, &input.0),
                    })
                })
            }
            opnum::MOVE_GROUP_EX => {
                self.invoke(stub, |this, (handle, flags, input, _): (Handle, u32, Bytes, u32)| {
                    with_checked_flags(wolfden_api::flags::check_move_group(flags), || {
                        this.execute_on(handle, Group, |group| Operation::MoveGroup {
                            group,
                            to: None,
                            options: ChangeOptions::from_move_flags(flags, &input.0),
                        })
                    })
                })
            }
            opnum::MOVE_GROUP_TO_NODE_EX => self.invoke(
                stub,
                |this, (handle, node, flags, input, _): (Handle, Handle, u32, Bytes, u32)| {
                    with_checked_flags(wolfden_api::flags::check_move_group(flags), || {
                        this.execute_on_pair((handle, node), (Group, Node), |group, node| {
                            Operation::MoveGroup {
                                group,
                                to: Some(node),
                                options: ChangeOptions::from_move_flags(flags, &input.0),
                            }
                        })
                    })
                },
            ),
            _ => return None,
        })
    }

    /// Parses the MULTI_SZ of node ids that ApiSetGroupNodeList receives. MS-CMRP 3.1.4.2.55
    /// prescribes the error codes.
    fn parse_node_list(&self, units: &[u16]) -> Result<Vec<NodeRef>, u32> {
        match units {
            [] | [_] => return Ok(Vec::new()),
            [.., 0] => {}
            _ => return Err(ERROR_INVALID_PARAMETER),
        }

        let find = |id: &[u16]| {
            let id = String::from_utf16_lossy(id);
            match self.find_object(Kind::Node, id.clone()) {
                // The lookup also accepts a node's name, but this list must contain ids.
                Ok(node) if node.id.id == id => Ok(node.id.to_ref()),
                Ok(_) | Err(ERROR_CLUSTER_NODE_NOT_FOUND) => Err(ERROR_ASSERTION_FAILURE),
                Err(code) => Err(code),
            }
        };
        units.split(|unit| *unit == 0).take_while(|id| !id.is_empty()).map(find).collect()
    }

    /// ApiCreateGroupEnum and ApiCreateResourceEnum.
    fn call_enum_with_properties(&mut self, kind: Kind, stub: &[u8]) -> CallResult {
        self.invoke(stub, |this, params: (Handle, Option<Bytes>, u32, Option<Bytes>, u32)| {
            let (_cluster, common, _common_size, read_only, _read_only_size) = params;
            match this.list_with_properties(kind, common, read_only) {
                Ok(entries) => (ObjectList(Some(entries)), RPC_S_OK, ERROR_SUCCESS),
                Err(code) => (ObjectList(None), RPC_S_OK, code),
            }
        })
    }

    /// All groups or resources, each with the common properties whose names were sent.
    fn list_with_properties(
        &self,
        kind: Kind,
        common: Option<Bytes>,
        read_only: Option<Bytes>,
    ) -> Result<Vec<EnumEntry>, u32> {
        let names = |list: Option<Bytes>| match list {
            Some(list) => wide::decode_multi_sz(&list.0).ok_or(ERROR_INVALID_PARAMETER),
            None => Ok(Vec::new()),
        };
        let wanted = PropertySelection { common: names(common)?, read_only: names(read_only)? };
        let is_unknown = |name: &String| name != "*" && properties::find(kind, name).is_none();
        // Only MS-CMRP 3.1.4.2.139 has this rule; the method for resources does not.
        if kind == Kind::Group && wanted.common.iter().chain(&wanted.read_only).any(is_unknown) {
            return Err(ERROR_INVALID_PARAMETER);
        }

        // Absent properties are sent as an empty property list, which is a four-byte count of zero.
        let entry = |object: Object| {
            let properties = self.session.common_properties(&object, &wanted)?;
            Ok(EnumEntry {
                object,
                properties: properties.map(|list| list.unwrap_or_else(|| vec![0; 4])),
            })
        };
        self.request_objects(&Request::List(kind))?.into_iter().map(entry).collect()
    }
}
