//! Cluster-level functions: open, close, version information, name and quorum resource.

use std::sync::{Arc, PoisonError, RwLock};

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_in, read_optional_string, read_string, write_out, write_string,
};
use resapi_sys_mock::exports;
use resapi_sys_mock::wide;
use wolfden_api::Operation;
use wolfden_api::built_in_types::Class;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{Id, Kind, Request, Response};

use crate::connect;
use crate::handles::{self, HandleTarget, OpenObject, insert};

/// ClusterStateNotConfigured: the service is installed, but the computer belongs to no cluster.
const NOT_CONFIGURED: u32 = 1;
/// ClusterStateNotRunning.
const NOT_RUNNING: u32 = 3;
/// ClusterStateRunning.
const RUNNING: u32 = 19;
/// The cluster's name resource is a single network name, or a distributed one.
const CLUSTER_MGMT_POINT_RESTYPE_SNN: i32 = 1;
const CLUSTER_MGMT_POINT_RESTYPE_DNN: i32 = 2;

/// The rights of a handle that was opened with this desired access.
pub(crate) fn grant_access(desired: u32) -> Result<u32, u32> {
    const ALL: u32 = CLUSAPI_READ_ACCESS | CLUSAPI_CHANGE_ACCESS;
    match desired {
        0 => Err(ERROR_INVALID_PARAMETER),
        bits if bits & (GENERIC_ALL | MAXIMUM_ALLOWED) != 0 => Ok(ALL),
        GENERIC_READ => Ok(CLUSAPI_READ_ACCESS),
        bits if bits & !ALL == 0 => Ok(bits),
        _ => Ok(ALL),
    }
}

fn open(name: Option<String>, access: u32) -> Result<HANDLE, u32> {
    let session = Arc::new(connect::open(name.as_deref())?);
    Ok(insert(HandleTarget::Cluster(Arc::new(OpenObject { session, id: Id::cluster(), access }))))
}

static REASON_HANDLER: RwLock<ReasonHandler> = RwLock::new(ReasonHandler(CLUSAPI_REASON_HANDLER {
    lpParameter: std::ptr::null_mut(),
    pfnHandler: None,
}));

/// The handler that was set last.
struct ReasonHandler(CLUSAPI_REASON_HANDLER);

// SAFETY: whoever sets a handler promises that it and its parameter may be used from any thread.
unsafe impl Send for ReasonHandler {}
// SAFETY: as above.
unsafe impl Sync for ReasonHandler {}

exports! {
    EXPORTS;

    fn OpenCluster(name: LPCWSTR) -> Handle {
        open(wide::read(name), CLUSAPI_READ_ACCESS | CLUSAPI_CHANGE_ACCESS)
    }

    fn OpenClusterEx(name: LPCWSTR, desired: DWORD, granted_access: *mut DWORD) -> Handle {
        let access = grant_access(desired)?;
        let handle = open(wide::read(name), access)?;
        write_out(granted_access, access);
        Ok(handle)
    }

    fn CloseCluster(cluster: HCLUSTER) -> Bool {
        handles::close_cluster(cluster)?;
        Ok(true)
    }

    fn GetClusterInformation(
        cluster: HCLUSTER,
        name: LPWSTR,
        name_units: *mut DWORD,
        version: *mut CLUSTERVERSIONINFO,
    ) -> Code {
        let cluster_info = handles::cluster(cluster)?.session.cluster()?;

        if !version.is_null() {
            // The caller puts the size of its structure in the first field.
            let size = read_in(version.cast::<u32>())? as usize;
            // The older, shorter structure ends before dwClusterHighestVersion.
            if size < std::mem::offset_of!(CLUSTERVERSIONINFO, dwClusterHighestVersion) {
                return Err(ERROR_INVALID_PARAMETER);
            }

            let (os_major, os_minor, os_build) = cluster_info.windows.os_version();
            let mut info = CLUSTERVERSIONINFO {
                dwVersionInfoSize: size as u32,
                MajorVersion: os_major,
                MinorVersion: os_minor,
                BuildNumber: os_build,
                szVendorId: [0; 64],
                szCSDVersion: [0; 64],
                dwClusterHighestVersion: cluster_info.windows.cluster_version(),
                dwClusterLowestVersion: cluster_info.windows.cluster_version(),
                dwFlags: 0,
                dwReserved: 0,
            };
            let (major, minor, build) = cluster_info.version;
            let vendor = wide::to_units(&format!("Wolfden {major}.{minor}.{build}"));
            info.szVendorId[..vendor.len()].copy_from_slice(&vendor);

            let bytes = size.min(size_of::<CLUSTERVERSIONINFO>());
            std::ptr::copy_nonoverlapping(
                (&raw const info).cast::<u8>(),
                version.cast::<u8>(),
                bytes,
            );
        }

        write_string(name, name_units, &cluster_info.name)
    }

    fn SetClusterName(cluster: HCLUSTER, name: LPCWSTR) -> Code {
        rename(cluster, read_string(name)?, String::new())
    }

    fn SetClusterNameEx(cluster: HCLUSTER, name: LPCWSTR, reason: LPCWSTR) -> Code {
        rename(cluster, read_string(name)?, read_optional_string(reason))
    }

    fn GetClusterQuorumResource(
        cluster: HCLUSTER,
        resource: LPWSTR,
        resource_units: *mut DWORD,
        device: LPWSTR,
        device_units: *mut DWORD,
        max_log: *mut DWORD,
    ) -> Code {
        match handles::cluster(cluster)?.session.request(&Request::Quorum)? {
            Response::Quorum { resource: resource_name, device: path, size } => {
                write_out(max_log, size);
                // Report both lengths, whichever buffer is too small.
                let first_result = write_string(resource, resource_units, &resource_name);
                write_string(device, device_units, &path)?;
                first_result
            }
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    fn SetClusterQuorumResource(resource: HRESOURCE, device: LPCWSTR, max_log: DWORD) -> Code {
        set_quorum(resource, read_optional_string(device), max_log, String::new())
    }

    fn SetClusterQuorumResourceEx(
        resource: HRESOURCE,
        device: LPCWSTR,
        max_log: DWORD,
        reason: LPCWSTR,
    ) -> Code {
        set_quorum(resource, read_optional_string(device), max_log, read_optional_string(reason))
    }

    fn GetNodeClusterState(node: LPCWSTR, state: *mut DWORD) -> Code {
        check_non_null(state)?;

        let node_name = wide::read(node);
        let cluster_state = match connect::open_with_node(node_name.as_deref()) {
            Ok((session, Some(name))) => {
                let is_up = session
                    .nodes()
                    .iter()
                    .any(|node| wolfden_api::names::same(&node.name, &name) && node.is_up);
                if is_up { RUNNING } else { NOT_RUNNING }
            }
            // The name leads to no particular node, and the cluster responded.
            Ok((_, None)) => RUNNING,
            Err(EPT_S_NOT_REGISTERED) => NOT_CONFIGURED,
            Err(_) if node_name.is_none() => NOT_RUNNING,
            Err(code) => return Err(code),
        };

        write_out(state, cluster_state);
        Ok(())
    }

    notes "writes the registry as text, CLUSDB.reg; checkpoints are not in it"
    fn BackupClusterDatabase(cluster: HCLUSTER, path: LPCWSTR) -> Code {
        let object = handles::cluster(cluster)?;
        let path = read_string(path)?;
        let folder = std::path::Path::new(&path);
        if !folder.is_dir() {
            return Err(ERROR_PATH_NOT_FOUND);
        }

        match object.session.request(&Request::Export)? {
            Response::Text(text) => {
                std::fs::write(folder.join("CLUSDB.reg"), text).map_err(|_| ERROR_ACCESS_DENIED)
            }
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    fn SetClusterNetworkPriorityOrder(
        cluster: HCLUSTER,
        count: DWORD,
        networks: *const HNETWORK,
    ) -> Code {
        let object = handles::cluster(cluster)?;
        let network_handles = resapi_sys_mock::export::pointers::read_array(networks, count)?;
        let id =
            |network| handles::object(network, Kind::Network).map(|network| network.id.to_ref());
        let networks = network_handles.into_iter().map(id).collect::<Result<_, _>>()?;
        object.execute(Operation::SetNetworkPriorities { networks }, String::new()).map(drop)
    }

    notes "progress is not reported, because the operation has only one step"
    fn ClusterUpgradeFunctionalLevel(
        cluster: HCLUSTER,
        _perform: BOOL,
        _progress: PCLUSTER_UPGRADE_PROGRESS_CALLBACK,
        _argument: *const std::ffi::c_void,
    ) -> Code {
        handles::cluster(cluster)?.execute(Operation::UpdateLevel, String::new()).map(drop)
    }

    notes "the handler is stored and returned, but never called"
    fn ClusapiSetReasonHandler(handler: *const CLUSAPI_REASON_HANDLER) -> Handle {
        let new = if handler.is_null() {
            CLUSAPI_REASON_HANDLER { lpParameter: std::ptr::null_mut(), pfnHandler: None }
        } else {
            read_in(handler)?
        };

        let mut current = REASON_HANDLER.write().unwrap_or_else(PoisonError::into_inner);
        let previous = std::mem::replace(&mut current.0, new);
        if previous.pfnHandler.is_none() {
            return Ok(std::ptr::null_mut());
        }

        // The caller frees the returned copy of the previous handler with LocalFree.
        let block =
            resapi_sys_mock::export::memory::allocate(size_of::<CLUSAPI_REASON_HANDLER>(), true);
        write_out(block.cast::<CLUSAPI_REASON_HANDLER>(), previous);
        Ok(block)
    }

    fn ClusterRegSyncDatabase(cluster: HCLUSTER, flags: DWORD) -> Long {
        const VALID_FLAGS: u32 = 3;
        let object = handles::cluster(cluster)?;
        if flags & !VALID_FLAGS != 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }

        // Changes reach a majority before they are acknowledged, so a round trip is enough to
        // synchronize.
        object.session.cluster().map(drop)
    }

    fn DetermineCNOResTypeFromCluster(cluster: HCLUSTER, kind: *mut i32) -> Code {
        check_non_null(kind)?;
        let object = handles::cluster(cluster)?;
        let Response::Objects(resources) =
            object.session.request(&Request::List(Kind::Resource))?
        else {
            return Err(RPC_S_CALL_FAILED);
        };

        let is_core = |object: &&wolfden_api::rpc::Object| object.flags & CLUS_FLAG_CORE != 0;
        let name_resource = resources
            .iter()
            .filter(is_core)
            .find(|object| Class::of(&object.type_name).is_name());
        let resource = name_resource.ok_or(ERROR_RESOURCE_NOT_FOUND)?;

        let is_distributed = Class::of(&resource.type_name) == Class::DistributedName;
        let name_type = if is_distributed {
            CLUSTER_MGMT_POINT_RESTYPE_DNN
        } else {
            CLUSTER_MGMT_POINT_RESTYPE_SNN
        };
        write_out(kind, name_type);
        Ok(())
    }

    fn DetermineClusterCloudTypeFromCluster(cluster: HCLUSTER, kind: *mut i32) -> Code {
        handles::cluster(cluster)?;
        check_non_null(kind)?;
        // CLUSTER_CLOUD_TYPE_NONE: the nodes are processes of this computer.
        write_out(kind, 0);
        Ok(())
    }
}

fn rename(cluster: HANDLE, name: String, reason: String) -> Result<(), u32> {
    let object = handles::cluster(cluster)?;
    if name.is_empty() {
        return Err(ERROR_INVALID_PARAMETER);
    }
    object.execute(Operation::Rename { object: object.to_object()?, name }, reason)?;
    // As on Windows, this code reports success: the name is stored, and takes effect when the
    // cluster's name resource next comes online.
    Err(ERROR_RESOURCE_PROPERTIES_STORED)
}

fn set_quorum(resource: HANDLE, device: String, size: u32, reason: String) -> Result<(), u32> {
    let object = handles::object(resource, Kind::Resource)?;
    let operation =
        Operation::SetQuorum { resource: Some(object.id.to_ref()), kind: None, size, path: device };
    object.execute(operation, reason).map(drop)
}
