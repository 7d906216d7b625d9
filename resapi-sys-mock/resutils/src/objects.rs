//! Resources, groups and nodes: enumeration, comparison, core resources, roles (reference 08.4).
//!
//! A `desired` parameter is the access with which resources are opened; 0 keeps the access of the
//! cluster handle.

use core::ffi::c_void;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_in, read_optional_string, read_string, write_out, write_string,
};
use resapi_sys_mock::exports;
use resapi_sys_mock::wide;
use wolfden_api::codes::control::{
    CLUSCTL_GROUP_GET_ID, CLUSCTL_GROUP_GET_RO_COMMON_PROPERTIES, CLUSCTL_RESOURCE_GET_FLAGS,
    CLUSCTL_RESOURCE_GET_ID, CLUSCTL_RESOURCE_GET_NAME, CLUSCTL_RESOURCE_GET_RESOURCE_TYPE,
};
use wolfden_api::codes::win32::*;

use crate::dependencies::find_provider_by_type;
use crate::handles::{self, Cluster, Resource};
use crate::imports::*;
use crate::registry_key::Key;
use crate::{last_error, run_callback};

/// ClusterRoleClustered, ClusterRoleUnclustered.
const ROLE_CLUSTERED: i32 = 0;
const ROLE_UNCLUSTERED: i32 = 1;
/// A callback returns this to end an enumeration successfully; any other error ends it with that
/// error.
const STOP_ENUMERATION: u32 = ERROR_NO_MORE_ITEMS;

/// The resource type behind each CLUSTER_ROLE, in the order of their numbers.
const ROLES: [&str; 33] = [
    "DHCP Service",
    "Distributed Transaction Coordinator",
    "File Server",
    "Generic Application",
    "Generic Script",
    "Generic Service",
    "Microsoft iSNS",
    "MSMQ",
    "NFS Share",
    "Print Spooler",
    "Distributed File System",
    "Volume Shadow Copy Service Task",
    "WINS Service",
    "Task Scheduler",
    "Network File System",
    "DFS Replicated Folder",
    "Distributed File System",
    "Distributed Network Name",
    "File Share",
    "File Share Witness",
    "Physical Disk",
    "IP Address",
    "IPv6 Address",
    "IPv6 Tunnel Address",
    "iSCSI Target Server",
    "Network Name",
    "Physical Disk",
    "Scale Out File Server",
    "Storage Pool",
    "Virtual Machine",
    "Virtual Machine Configuration",
    "Virtual Machine Replication Broker",
    "Key Value Store",
];

/// Calls `visit` for each resource except `caller`, filtered by `type_name` unless that is empty.
fn for_each_resource(
    cluster: HCLUSTER,
    caller: HRESOURCE,
    type_name: &str,
    desired: u32,
    mut visit: impl FnMut(HRESOURCE) -> u32,
) -> Result<(), u32> {
    let caller_id = if caller.is_null() {
        None
    } else {
        Some(handles::resource_control_string(caller, CLUSCTL_RESOURCE_GET_ID)?)
    };

    for name in handles::list_names(cluster, CLUSTER_ENUM_RESOURCE)? {
        let resource = match handles::open_resource(cluster, &name, desired) {
            Ok(resource) => resource,
            // The resource has been deleted since the names were listed.
            Err(ERROR_RESOURCE_NOT_FOUND) => continue,
            Err(code) => return Err(code),
        };

        let is_caller = caller_id.is_some()
            && handles::resource_control_string(resource.0, CLUSCTL_RESOURCE_GET_ID).ok()
                == caller_id;
        if is_caller {
            continue;
        }
        if !type_name.is_empty() && !is_of_type(resource.0, type_name) {
            continue;
        }

        match run_callback(|| visit(resource.0)) {
            ERROR_SUCCESS => {}
            STOP_ENUMERATION => return Ok(()),
            code => return Err(code),
        }
    }
    Ok(())
}

fn is_of_type(resource: HRESOURCE, type_name: &str) -> bool {
    let actual = handles::resource_control_string(resource, CLUSCTL_RESOURCE_GET_RESOURCE_TYPE);
    actual.is_ok_and(|actual| wolfden_api::names::same(&actual, type_name))
}

/// Calls `visit` for each group except `caller`, filtered by `group_type` if there is one. `visit`
/// returns a Win32 code, and any code other than `ERROR_SUCCESS` ends the enumeration.
fn for_each_group(
    cluster: HCLUSTER,
    caller: HGROUP,
    group_type: Option<u32>,
    mut visit: impl FnMut(HGROUP) -> u32,
) -> Result<(), u32> {
    let caller_id = if caller.is_null() {
        None
    } else {
        Some(handles::group_control_string(caller, CLUSCTL_GROUP_GET_ID)?)
    };

    for name in handles::list_names(cluster, CLUSTER_ENUM_GROUP)? {
        let group = match handles::open_group(cluster, &name) {
            Ok(group) => group,
            Err(ERROR_GROUP_NOT_FOUND) => continue,
            Err(code) => return Err(code),
        };

        let is_caller = caller_id.is_some()
            && handles::group_control_string(group.0, CLUSCTL_GROUP_GET_ID).ok() == caller_id;
        if is_caller {
            continue;
        }
        if group_type.is_some_and(|expected_type| type_of_group(group.0) != Ok(expected_type)) {
            continue;
        }

        match run_callback(|| visit(group.0)) {
            ERROR_SUCCESS => {}
            STOP_ENUMERATION => return Ok(()),
            code => return Err(code),
        }
    }
    Ok(())
}

fn type_of_group(group: HGROUP) -> Result<u32, u32> {
    let list = handles::group_control(group, CLUSCTL_GROUP_GET_RO_COMMON_PROPERTIES)?;
    let parsed = resapi_sys_mock::property_list::parse(&list).map_err(|error| error.win32())?;
    let property =
        resapi_sys_mock::property_list::find(&parsed, "GroupType").ok_or(ERROR_FILE_NOT_FOUND)?;
    let bytes = property.first().data.try_into().map_err(|_| ERROR_INVALID_DATA)?;
    Ok(u32::from_le_bytes(bytes))
}

/// Finds the cluster's name resource.
fn core_name(cluster: HCLUSTER, desired: u32) -> Result<Option<Resource>, u32> {
    for name in handles::list_names(cluster, CLUSTER_ENUM_RESOURCE)? {
        let Ok(resource) = handles::open_resource(cluster, &name, desired) else { continue };
        let flags =
            handles::resource_control(resource.0, CLUSCTL_RESOURCE_GET_FLAGS).unwrap_or_default();
        let is_core =
            flags.first_chunk().is_some_and(|bits| u32::from_le_bytes(*bits) & CLUS_FLAG_CORE != 0);
        if is_core
            && ["Network Name", "Distributed Network Name"]
                .iter()
                .any(|type_name| is_of_type(resource.0, type_name))
        {
            return Ok(Some(resource));
        }
    }
    Ok(None)
}

fn quorum_resource(cluster: HCLUSTER, desired: u32) -> Result<Option<Resource>, u32> {
    const CAPACITY: usize = 1024;
    let mut name = [0; CAPACITY];
    let mut units = CAPACITY as u32;
    let null = std::ptr::null_mut();
    // SAFETY: the buffer has the room stated; the others may be NULL.
    let code = unsafe {
        GetClusterQuorumResource(
            cluster,
            name.as_mut_ptr(),
            &mut units,
            null,
            std::ptr::null_mut(),
            std::ptr::null_mut(),
        )
    };
    crate::registry_key::check_status(code)?;

    let name = String::from_utf16_lossy(&name[..units as usize]);
    if name.is_empty() {
        Ok(None)
    } else {
        handles::open_resource(cluster, &name, desired).map(Some)
    }
}

exports! {
    EXPORTS;

    fn ResUtilEnumResources(
        caller: HRESOURCE,
        type_name: LPCWSTR,
        callback: LPRESOURCE_CALLBACK,
        parameter: *mut c_void,
    ) -> Code {
        let callback = callback.ok_or(ERROR_INVALID_PARAMETER)?;
        let cluster =
            if caller.is_null() { Cluster::local()? } else { handles::cluster_of(caller)? };
        for_each_resource(cluster.0, caller, &read_optional_string(type_name), 0, |other| {
            callback(caller, other, parameter)
        })
    }

    fn ResUtilEnumResourcesEx(
        cluster: HCLUSTER,
        caller: HRESOURCE,
        type_name: LPCWSTR,
        callback: LPRESOURCE_CALLBACK_EX,
        parameter: *mut c_void,
    ) -> Code {
        let callback = callback.ok_or(ERROR_INVALID_PARAMETER)?;
        for_each_resource(cluster, caller, &read_optional_string(type_name), 0, |other| {
            callback(cluster, caller, other, parameter)
        })
    }

    fn ResUtilEnumResourcesEx2(
        cluster: HCLUSTER,
        caller: HRESOURCE,
        type_name: LPCWSTR,
        callback: LPRESOURCE_CALLBACK_EX,
        parameter: *mut c_void,
        desired: DWORD,
    ) -> Code {
        let callback = callback.ok_or(ERROR_INVALID_PARAMETER)?;
        for_each_resource(cluster, caller, &read_optional_string(type_name), desired, |other| {
            callback(cluster, caller, other, parameter)
        })
    }

    fn ResUtilEnumGroups(
        cluster: HCLUSTER,
        caller: HGROUP,
        callback: LPGROUP_CALLBACK_EX,
        parameter: *mut c_void,
    ) -> Code {
        let callback = callback.ok_or(ERROR_INVALID_PARAMETER)?;
        for_each_group(cluster, caller, None, |other| callback(cluster, caller, other, parameter))
    }

    fn ResUtilEnumGroupsEx(
        cluster: HCLUSTER,
        caller: HGROUP,
        group_type: i32,
        callback: LPGROUP_CALLBACK_EX,
        parameter: *mut c_void,
    ) -> Code {
        let callback = callback.ok_or(ERROR_INVALID_PARAMETER)?;
        for_each_group(cluster, caller, Some(group_type as u32), |other| {
            callback(cluster, caller, other, parameter)
        })
    }

    fn ResUtilNodeEnum(
        cluster: HCLUSTER,
        callback: LPNODE_CALLBACK,
        parameter: *mut c_void,
    ) -> Code {
        let callback = callback.ok_or(ERROR_INVALID_PARAMETER)?;
        for name in handles::list_names(cluster, CLUSTER_ENUM_NODE)? {
            let Ok(node) = handles::open_node(cluster, &name) else { continue };
            let state = GetClusterNodeState(node.0);
            match run_callback(|| callback(cluster, node.0, state, parameter)) {
                ERROR_SUCCESS => {}
                STOP_ENUMERATION => return Ok(()),
                code => return Err(code),
            }
        }
        Ok(())
    }

    fn ResUtilDupResource(resource: HRESOURCE, copy: *mut HRESOURCE) -> Code {
        check_non_null(copy)?;
        let id = handles::resource_control_string(resource, CLUSCTL_RESOURCE_GET_ID)?;
        let cluster = handles::cluster_of(resource)?;
        write_out(copy, handles::open_resource(cluster.0, &id, 0)?.into_raw());
        Ok(())
    }

    fn ResUtilDupGroup(group: HGROUP, copy: *mut HGROUP) -> Code {
        check_non_null(copy)?;
        let id = handles::group_control_string(group, CLUSCTL_GROUP_GET_ID)?;
        let cluster = Cluster::from_raw(GetClusterFromGroup(group))?;
        write_out(copy, handles::open_group(cluster.0, &id)?.into_raw());
        Ok(())
    }

    fn ResUtilResourcesEqual(left: HRESOURCE, right: HRESOURCE) -> Bool {
        let id = |resource| handles::resource_control_string(resource, CLUSCTL_RESOURCE_GET_ID);
        Ok(id(left)? == id(right)?)
    }

    fn ResUtilResourceTypesEqual(type_name: LPCWSTR, resource: HRESOURCE) -> Bool {
        let expected = read_string(type_name)?;
        let actual =
            handles::resource_control_string(resource, CLUSCTL_RESOURCE_GET_RESOURCE_TYPE)?;
        Ok(wolfden_api::names::same(&actual, &expected))
    }

    fn ResUtilIsResourceClassEqual(
        class: *mut CLUS_RESOURCE_CLASS_INFO,
        resource: HRESOURCE,
    ) -> Bool {
        let expected = read_in(class)?;
        Ok(crate::dependencies::class_of(resource)? == expected.rc)
    }

    fn ResUtilGroupsEqual(left: HGROUP, right: HGROUP, equal: *mut BOOL) -> Code {
        check_non_null(equal)?;
        let id = |group| handles::group_control_string(group, CLUSCTL_GROUP_GET_ID);
        write_out(equal, i32::from(id(left)? == id(right)?));
        Ok(())
    }

    fn ResUtilGetResourceName(resource: HRESOURCE, name: LPWSTR, units: *mut DWORD) -> Code {
        let resource_name = handles::resource_control_string(resource, CLUSCTL_RESOURCE_GET_NAME)?;
        check_non_null(units)?;
        write_string(name, units, &resource_name)
    }

    fn ResUtilGetCoreClusterResources(
        cluster: HCLUSTER,
        name: *mut HRESOURCE,
        address: *mut HRESOURCE,
        quorum: *mut HRESOURCE,
    ) -> Code {
        get_core_resources(cluster, (name, address, quorum), 0)
    }

    fn ResUtilGetCoreClusterResourcesEx(
        cluster: HCLUSTER,
        name: *mut HRESOURCE,
        quorum: *mut HRESOURCE,
        desired: DWORD,
    ) -> Code {
        get_core_resources(cluster, (name, std::ptr::null_mut(), quorum), desired)
    }

    fn ResUtilGetCoreGroup(cluster: HCLUSTER) -> Handle {
        const GROUP_TYPE_CORE: u32 = 1;
        for name in handles::list_names(cluster, CLUSTER_ENUM_GROUP)? {
            let Ok(group) = handles::open_group(cluster, &name) else { continue };
            if type_of_group(group.0) == Ok(GROUP_TYPE_CORE) {
                return Ok(group.into_raw());
            }
        }
        Err(ERROR_GROUP_NOT_FOUND)
    }

    fn ResUtilGetClusterGroupType(group: HGROUP, group_type: *mut i32) -> Code {
        check_non_null(group_type)?;
        write_out(group_type, type_of_group(group)? as i32);
        Ok(())
    }

    fn ResUtilGetClusterId(cluster: HCLUSTER, id: *mut GUID) -> Code {
        check_non_null(id)?;
        let key = GetClusterKey(cluster, KEY_READ);
        if key.is_null() {
            return Err(last_error());
        }
        let key = crate::registry_key::OwnedKey(Key(key));

        let (_, value) = key.0.read("ClusterInstanceID")?;
        let text = wide::decode(&value).ok_or(ERROR_INVALID_DATA)?;
        write_out(id, parse_guid(&text).ok_or(ERROR_INVALID_DATA)?);
        Ok(())
    }

    fn ResUtilGetClusterRoleState(cluster: HCLUSTER, role: i32) -> State {
        let type_name = usize::try_from(role)
            .ok()
            .and_then(|role| ROLES.get(role))
            .ok_or(ERROR_INVALID_PARAMETER)?;
        let mut exists = false;
        for_each_resource(cluster, std::ptr::null_mut(), type_name, 0, |_| {
            exists = true;
            STOP_ENUMERATION
        })?;
        Ok(if exists { ROLE_CLUSTERED } else { ROLE_UNCLUSTERED })
    }

    fn ResUtilPaxosComparer(left: *const PaxosTagCStruct, right: *const PaxosTagCStruct) -> Bool {
        Ok(paxos_sort_key(&read_in(left)?) == paxos_sort_key(&read_in(right)?))
    }

    fn ResUtilLeftPaxosIsLessThanRight(
        left: *const PaxosTagCStruct,
        right: *const PaxosTagCStruct,
    ) -> Bool {
        Ok(paxos_sort_key(&read_in(left)?) < paxos_sort_key(&read_in(right)?))
    }

    fn ResUtilVerifyShutdownSafe(_flags: DWORD, _reason: DWORD, result: *mut DWORD) -> Code {
        check_non_null(result)?;
        // A stopping node moves its groups by itself, so shutdown is safe whenever the local
        // cluster is reachable.
        Cluster::local()?;
        write_out(result, ERROR_SUCCESS);
        Ok(())
    }
}

/// A tag in the order of comparison: last epoch, next epoch, sequence.
fn paxos_sort_key(tag: &PaxosTagCStruct) -> (i32, i32, i32) {
    (tag.Epoch_Value, tag.NextEpoch_Value, tag.Sequence)
}

/// Opens each core resource whose output pointer is not NULL. A missing name resource is an error;
/// a missing address or quorum resource yields a NULL handle.
///
/// # Safety
/// The targets are NULL or writable.
unsafe fn get_core_resources(
    cluster: HCLUSTER,
    (name, address, quorum): (*mut HRESOURCE, *mut HRESOURCE, *mut HRESOURCE),
    desired: u32,
) -> Result<(), u32> {
    // Reject an invalid cluster handle even if no output is requested.
    handles::list_names(cluster, CLUSTER_ENUM_NODE)?;

    let mut opened_name = None;
    if !name.is_null() {
        opened_name = Some(core_name(cluster, desired)?.ok_or(ERROR_RESOURCE_NOT_FOUND)?);
    }

    let mut opened_address = None;
    if !address.is_null()
        && let Some(name) = core_name(cluster, desired)?
    {
        // `false` limits the search to the name resource's direct dependencies.
        let find =
            |type_name| find_provider_by_type(cluster, name.0, type_name, false, desired).ok();
        opened_address = ["IP Address", "IPv6 Address"].into_iter().find_map(find).map(Resource);
    }

    let opened_quorum = if quorum.is_null() { None } else { quorum_resource(cluster, desired)? };

    let null = std::ptr::null_mut();
    // SAFETY: the caller's promise.
    unsafe {
        write_out(name, opened_name.map_or(null, Resource::into_raw));
        write_out(address, opened_address.map_or(null, Resource::into_raw));
        write_out(quorum, opened_quorum.map_or(null, Resource::into_raw));
    }
    Ok(())
}

fn parse_guid(text: &str) -> Option<GUID> {
    let digits: String = text.chars().filter(char::is_ascii_hexdigit).collect();
    if digits.len() != 32 {
        return None;
    }

    let parse_hex = |from: usize, to: usize| u64::from_str_radix(digits.get(from..to)?, 16).ok();
    Some(GUID {
        data1: parse_hex(0, 8)? as u32,
        data2: parse_hex(8, 12)? as u16,
        data3: parse_hex(12, 16)? as u16,
        data4: parse_hex(16, 32)?.to_be_bytes(),
    })
}
