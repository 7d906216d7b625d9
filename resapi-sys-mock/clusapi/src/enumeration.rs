//! Enumerations that return names (reference 08.2): open, count, iterate, close.
//!
//! The list is fixed when opened. Reading past the end returns `ERROR_NO_MORE_ITEMS`; a short
//! buffer returns `ERROR_MORE_DATA` and the required length.

use std::sync::Arc;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_optional_string, read_string, write_out, write_string,
};
use resapi_sys_mock::exports;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{Id, Kind, Object, Relation, Request, Response};

use crate::handles::{self, HandleTarget, OpenObject, insert};

/// The API family that opened an enumeration. Functions of another family return
/// `ERROR_INVALID_HANDLE`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EnumFamily {
    Cluster,
    ClusterEx,
    Node,
    NodeEx,
    Group,
    GroupEx,
    Resource,
    ResourceEx,
    ResourceType,
    Network,
    NetInterface,
    GroupSet,
}

/// An open enumeration.
pub(crate) struct Enumeration {
    pub(crate) family: EnumFamily,
    pub(crate) object: Arc<OpenObject>,
    /// Each object with its `CLUSTER_*_ENUM_*` type bit.
    pub(crate) items: Vec<(u32, Object)>,
    /// Names of common and of read-only common properties to hand out with each object.
    pub(crate) properties: wolfden_client::queries::PropertySelection,
}

/// The kinds of objects, in the order in which they are listed.
const CLUSTER_KINDS: [(u32, Kind); 6] = [
    (CLUSTER_ENUM_NODE, Kind::Node),
    (CLUSTER_ENUM_RESTYPE, Kind::ResourceType),
    (CLUSTER_ENUM_RESOURCE, Kind::Resource),
    (CLUSTER_ENUM_GROUP, Kind::Group),
    (CLUSTER_ENUM_NETWORK, Kind::Network),
    (CLUSTER_ENUM_NETINTERFACE, Kind::NetInterface),
];
/// CLUSTER_ENUM_SHARED_VOLUME_GROUP and _RESOURCE.
const SHARED_VOLUMES: u32 = SHARED_VOLUME_GROUP | SHARED_VOLUME_RESOURCE;
const SHARED_VOLUME_GROUP: u32 = 0x2000_0000;
const SHARED_VOLUME_RESOURCE: u32 = 0x4000_0000;
/// CLUSTER_ENUM_INTERNAL_NETWORK: networks that the cluster itself uses, by priority.
const INTERNAL_NETWORK: u32 = 0x8000_0000;

/// Lists the cluster's objects of the kinds selected by `mask`.
pub(crate) fn list_cluster_objects(
    target: &OpenObject,
    mask: u32,
) -> Result<Vec<(u32, Object)>, u32> {
    let valid_bits =
        CLUSTER_KINDS.iter().fold(SHARED_VOLUMES | INTERNAL_NETWORK, |bits, (bit, _)| bits | bit);
    if mask == 0 || mask & !valid_bits != 0 {
        return Err(ERROR_INVALID_PARAMETER);
    }

    let mut items = Vec::new();
    for (bit, kind) in CLUSTER_KINDS.into_iter().filter(|(bit, _)| mask & bit != 0) {
        let objects = into_objects(target.session.request(&Request::List(kind))?)?;
        items.extend(objects.into_iter().map(|object| (bit, object)));
    }

    if mask & SHARED_VOLUMES != 0 {
        let disks = into_objects(target.session.request(&Request::SharedVolumes)?)?;
        let mut groups = into_objects(target.session.request(&Request::List(Kind::Group))?)?;
        groups.retain(|group| disks.iter().any(|disk| disk.parent == group.id.id));
        for (bit, objects) in [(SHARED_VOLUME_GROUP, groups), (SHARED_VOLUME_RESOURCE, disks)] {
            if mask & bit != 0 {
                items.extend(objects.into_iter().map(|object| (bit, object)));
            }
        }
    }

    if mask & INTERNAL_NETWORK != 0 {
        items.extend(
            internal_networks(target)?.into_iter().map(|object| (INTERNAL_NETWORK, object)),
        );
    }

    Ok(items)
}

/// The networks that carry cluster traffic, sorted by their `Priority` value.
fn internal_networks(object: &OpenObject) -> Result<Vec<Object>, u32> {
    let read_dword = |key: &str, name: &str, default: u32| -> Result<u32, u32> {
        let request = Request::ReadValue { path: key.to_owned(), name: name.to_owned() };
        match object.session.request(&request) {
            Ok(Response::Value(value)) => {
                Ok(value.bytes.first_chunk().map_or(default, |b| u32::from_le_bytes(*b)))
            }
            Ok(_) | Err(ERROR_FILE_NOT_FOUND) => Ok(default),
            Err(code) => Err(code),
        }
    };

    const ROLE_INTERNAL_USE: u32 = 1;
    const ROLE_INTERNAL_AND_CLIENT: u32 = 3;

    let mut networks = Vec::new();
    for network in into_objects(object.session.request(&Request::List(Kind::Network))?)? {
        if read_dword(&network.key, "Role", ROLE_INTERNAL_AND_CLIENT)? & ROLE_INTERNAL_USE != 0 {
            networks.push((read_dword(&network.key, "Priority", u32::MAX)?, network));
        }
    }

    networks.sort_by_key(|(priority, _)| *priority);
    Ok(networks.into_iter().map(|(_, network)| network).collect())
}

pub(crate) fn into_objects(response: Response) -> Result<Vec<Object>, u32> {
    match response {
        Response::Objects(objects) => Ok(objects),
        _ => Err(RPC_S_CALL_FAILED),
    }
}

/// Creates an enumeration handle.
pub(crate) fn open(
    family: EnumFamily,
    object: Arc<OpenObject>,
    items: Vec<(u32, Object)>,
) -> HANDLE {
    insert(HandleTarget::Enumeration(Arc::new(Enumeration {
        family,
        object,
        items,
        properties: Default::default(),
    })))
}

/// Opens an enumeration of the objects related to `object_id` by the relations selected by `mask`.
pub(crate) fn open_related(
    family: EnumFamily,
    target: Arc<OpenObject>,
    object_id: Id,
    mask: u32,
    relations: &[(u32, Relation)],
) -> Result<HANDLE, u32> {
    let valid_bits = relations.iter().fold(0, |bits, (bit, _)| bits | bit);
    if mask == 0 || mask & !valid_bits != 0 {
        return Err(ERROR_INVALID_PARAMETER);
    }

    let mut items = Vec::new();
    for (bit, relation) in relations.iter().filter(|(bit, _)| mask & bit != 0) {
        let response = target
            .session
            .request(&Request::Related { object: object_id.clone(), relation: *relation })?;
        items.extend(into_objects(response)?.into_iter().map(|object| (*bit, object)));
    }
    Ok(open(family, target, items))
}

/// Looks up an enumeration handle, which must belong to `family`.
pub(crate) fn find(handle: HANDLE, family: EnumFamily) -> Result<Arc<Enumeration>, u32> {
    handles::enumeration(handle).and_then(|enumeration| {
        if enumeration.family == family { Ok(enumeration) } else { Err(ERROR_INVALID_HANDLE) }
    })
}

pub(crate) fn count(handle: HANDLE, family: EnumFamily) -> Result<u32, u32> {
    Ok(find(handle, family)?.items.len() as u32)
}

pub(crate) fn close(handle: HANDLE, family: EnumFamily) -> Result<(), u32> {
    find(handle, family)?;
    handles::close_enumeration(handle).map(drop)
}

/// Writes the name and type of the item at `index`.
///
/// # Safety
/// The pointers meet the requirements of ClusterEnum.
unsafe fn name_at(
    handle: HANDLE,
    family: EnumFamily,
    index: u32,
    type_out: *mut DWORD,
    name: LPWSTR,
    units: *mut DWORD,
) -> Result<(), u32> {
    let enumeration = find(handle, family)?;
    let (type_bit, object) = enumeration.items.get(index as usize).ok_or(ERROR_NO_MORE_ITEMS)?;
    check_non_null(units)?;
    // SAFETY: the caller's promise.
    unsafe {
        write_out(type_out, *type_bit);
        write_string(name, units, &object.name)
    }
}

exports! {
    EXPORTS;

    fn ClusterOpenEnum(cluster: HCLUSTER, mask: DWORD) -> Handle {
        let object = handles::cluster(cluster)?;
        let items = list_cluster_objects(&object, mask)?;
        Ok(open(EnumFamily::Cluster, object, items))
    }

    fn ClusterGetEnumCount(enumeration: HCLUSENUM) -> Count {
        count(enumeration, EnumFamily::Cluster)
    }

    fn ClusterEnum(
        enumeration: HCLUSENUM,
        index: DWORD,
        kind: *mut DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::Cluster, index, kind, name, units)
    }

    fn ClusterCloseEnum(enumeration: HCLUSENUM) -> Code {
        close(enumeration, EnumFamily::Cluster)
    }

    fn ClusterNodeOpenEnum(node: HNODE, mask: DWORD) -> Handle {
        let object = handles::object(node, Kind::Node)?;
        let object_id = object.id.clone();
        open_related(
            EnumFamily::Node,
            object,
            object_id,
            mask,
            crate::enumeration_ex::NODE_RELATIONS,
        )
    }

    fn ClusterNodeGetEnumCount(enumeration: HNODEENUM) -> Count {
        count(enumeration, EnumFamily::Node)
    }

    fn ClusterNodeEnum(
        enumeration: HNODEENUM,
        index: DWORD,
        kind: *mut DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::Node, index, kind, name, units)
    }

    fn ClusterNodeCloseEnum(enumeration: HNODEENUM) -> Code {
        close(enumeration, EnumFamily::Node)
    }

    fn ClusterGroupOpenEnum(group: HGROUP, mask: DWORD) -> Handle {
        let object = handles::object(group, Kind::Group)?;
        let object_id = object.id.clone();
        let relations = [
            (CLUSTER_GROUP_ENUM_CONTAINS, Relation::Members),
            (CLUSTER_GROUP_ENUM_NODES, Relation::Nodes),
        ];
        open_related(EnumFamily::Group, object, object_id, mask, &relations)
    }

    fn ClusterGroupGetEnumCount(enumeration: HGROUPENUM) -> Count {
        count(enumeration, EnumFamily::Group)
    }

    fn ClusterGroupEnum(
        enumeration: HGROUPENUM,
        index: DWORD,
        kind: *mut DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::Group, index, kind, name, units)
    }

    fn ClusterGroupCloseEnum(enumeration: HGROUPENUM) -> Code {
        close(enumeration, EnumFamily::Group)
    }

    fn ClusterResourceOpenEnum(resource: HRESOURCE, mask: DWORD) -> Handle {
        let object = handles::object(resource, Kind::Resource)?;
        let object_id = object.id.clone();
        let relations = [
            (CLUSTER_RESOURCE_ENUM_DEPENDS, Relation::DependsOn),
            (CLUSTER_RESOURCE_ENUM_PROVIDES, Relation::Provides),
            (CLUSTER_RESOURCE_ENUM_NODES, Relation::Nodes),
        ];
        open_related(EnumFamily::Resource, object, object_id, mask, &relations)
    }

    fn ClusterResourceGetEnumCount(enumeration: HRESENUM) -> Count {
        count(enumeration, EnumFamily::Resource)
    }

    fn ClusterResourceEnum(
        enumeration: HRESENUM,
        index: DWORD,
        kind: *mut DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::Resource, index, kind, name, units)
    }

    fn ClusterResourceCloseEnum(enumeration: HRESENUM) -> Code {
        close(enumeration, EnumFamily::Resource)
    }

    fn ClusterResourceTypeOpenEnum(cluster: HCLUSTER, name: LPCWSTR, mask: DWORD) -> Handle {
        let object = handles::cluster(cluster)?;
        let object_id = object.find(Kind::ResourceType, read_string(name)?)?.id;
        let relations = [
            (CLUSTER_RESOURCE_TYPE_ENUM_NODES, Relation::Nodes),
            (CLUSTER_RESOURCE_TYPE_ENUM_RESOURCES, Relation::Members),
        ];
        open_related(EnumFamily::ResourceType, object, object_id, mask, &relations)
    }

    fn ClusterResourceTypeGetEnumCount(enumeration: HRESTYPEENUM) -> Count {
        count(enumeration, EnumFamily::ResourceType)
    }

    fn ClusterResourceTypeEnum(
        enumeration: HRESTYPEENUM,
        index: DWORD,
        kind: *mut DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::ResourceType, index, kind, name, units)
    }

    fn ClusterResourceTypeCloseEnum(enumeration: HRESTYPEENUM) -> Code {
        close(enumeration, EnumFamily::ResourceType)
    }

    fn ClusterNetworkOpenEnum(network: HNETWORK, mask: DWORD) -> Handle {
        let object = handles::object(network, Kind::Network)?;
        let object_id = object.id.clone();
        let relations = [(CLUSTER_NETWORK_ENUM_NETINTERFACES, Relation::Interfaces)];
        open_related(EnumFamily::Network, object, object_id, mask, &relations)
    }

    fn ClusterNetworkGetEnumCount(enumeration: HNETWORKENUM) -> Count {
        count(enumeration, EnumFamily::Network)
    }

    fn ClusterNetworkEnum(
        enumeration: HNETWORKENUM,
        index: DWORD,
        kind: *mut DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::Network, index, kind, name, units)
    }

    fn ClusterNetworkCloseEnum(enumeration: HNETWORKENUM) -> Code {
        close(enumeration, EnumFamily::Network)
    }

    fn ClusterNetInterfaceOpenEnum(cluster: HCLUSTER, node: LPCWSTR, network: LPCWSTR) -> Handle {
        let target = handles::cluster(cluster)?;
        let interfaces = target
            .session
            .interfaces(&read_optional_string(node), &read_optional_string(network))?;
        let items = interfaces.into_iter().map(|object| (0, object)).collect();
        Ok(open(EnumFamily::NetInterface, target, items))
    }

    fn ClusterNetInterfaceEnum(
        enumeration: HNETINTERFACEENUM,
        index: DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::NetInterface, index, std::ptr::null_mut(), name, units)
    }

    fn ClusterNetInterfaceCloseEnum(enumeration: HNETINTERFACEENUM) -> Code {
        close(enumeration, EnumFamily::NetInterface)
    }

    fn ClusterGroupSetOpenEnum(cluster: HCLUSTER) -> Handle {
        let object = handles::cluster(cluster)?;
        let sets = into_objects(object.session.request(&Request::List(Kind::GroupSet))?)?;
        Ok(open(EnumFamily::GroupSet, object, sets.into_iter().map(|object| (0, object)).collect()))
    }

    fn ClusterGroupSetGetEnumCount(enumeration: HGROUPSETENUM) -> Count {
        count(enumeration, EnumFamily::GroupSet)
    }

    fn ClusterGroupSetEnum(
        enumeration: HGROUPSETENUM,
        index: DWORD,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        name_at(enumeration, EnumFamily::GroupSet, index, std::ptr::null_mut(), name, units)
    }

    fn ClusterGroupSetCloseEnum(enumeration: HGROUPSETENUM) -> Code {
        close(enumeration, EnumFamily::GroupSet)
    }
}
