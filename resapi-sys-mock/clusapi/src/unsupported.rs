//! Functions that make no sense outside of Windows, or that no part of the emulator can carry out:
//! each checks its arguments and returns the documented error. `docs/reference/api-coverage.md`
//! lists them with the reasons.

use core::ffi::c_void;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{check_non_null, read_string, write_out};
use resapi_sys_mock::exports;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::Kind;

use crate::handles;

/// Returned by functions that the emulator does not implement.
const UNSUPPORTED: u32 = ERROR_CALL_NOT_IMPLEMENTED;

exports! {
    EXPORTS;

    refuses "the Cluster service cannot be started remotely; use `cluster node run`"
    fn CreateCluster(
        config: *const c_void,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
    ) -> Handle {
        check_non_null(config)?;
        Err(UNSUPPORTED)
    }

    refuses "the Cluster service cannot be started remotely; use `cluster node run`"
    fn CreateClusterCNOless(
        config: *const c_void,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
    ) -> Handle {
        check_non_null(config)?;
        Err(UNSUPPORTED)
    }

    refuses "the Cluster service cannot be removed remotely"
    fn DestroyCluster(
        cluster: HCLUSTER,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
        _delete: BOOL,
    ) -> Code {
        handles::cluster(cluster)?;
        Err(UNSUPPORTED)
    }

    refuses "there is no directory service with computer accounts"
    fn CreateClusterNameAccount(
        cluster: HCLUSTER,
        config: *const c_void,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
    ) -> Code {
        handles::cluster(cluster)?;
        check_non_null(config)?;
        Err(UNSUPPORTED)
    }

    refuses "there is no directory service with computer accounts"
    fn RepairClusterNameAccount(
        cluster: HCLUSTER,
        config: *const c_void,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
    ) -> Code {
        handles::cluster(cluster)?;
        check_non_null(config)?;
        Err(UNSUPPORTED)
    }

    refuses "there is no directory service with computer accounts"
    fn RemoveClusterNameAccount(cluster: HCLUSTER, _delete: BOOL) -> Code {
        handles::cluster(cluster)?;
        Err(UNSUPPORTED)
    }

    refuses "a node cannot be added remotely; run `cluster node join` on the node"
    fn AddClusterNode(
        cluster: HCLUSTER,
        name: LPCWSTR,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
    ) -> Handle {
        handles::cluster(cluster)?;
        read_string(name)?;
        Err(UNSUPPORTED)
    }

    refuses "a node cannot be added remotely; run `cluster node join` on the node"
    fn AddClusterNodeEx(
        cluster: HCLUSTER,
        name: LPCWSTR,
        _flags: DWORD,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
    ) -> Handle {
        handles::cluster(cluster)?;
        read_string(name)?;
        Err(UNSUPPORTED)
    }

    refuses "there are no storage nodes (Storage Spaces Direct)"
    fn AddClusterStorageNode(
        cluster: HCLUSTER,
        name: LPCWSTR,
        _progress: PCLUSTER_SETUP_PROGRESS_CALLBACK,
        _argument: *const c_void,
        _description: LPCWSTR,
        _location: LPCWSTR,
    ) -> Code {
        handles::cluster(cluster)?;
        read_string(name)?;
        Err(UNSUPPORTED)
    }

    refuses "there are no storage nodes (Storage Spaces Direct)"
    fn RemoveClusterStorageNode(
        cluster: HCLUSTER,
        name: LPCWSTR,
        _timeout: DWORD,
        _flags: DWORD,
    ) -> Code {
        handles::cluster(cluster)?;
        read_string(name)?;
        Err(UNSUPPORTED)
    }

    refuses "nodes cannot be renamed; evict the node and rejoin it under the new name"
    fn ClusterNodeReplacement(cluster: HCLUSTER, current: LPCWSTR, new: LPCWSTR) -> Code {
        handles::cluster(cluster)?;
        read_string(current)?;
        read_string(new)?;
        Err(UNSUPPORTED)
    }

    refuses "cluster sets are not emulated"
    fn AddCrossClusterGroupSetDependency(
        set: HGROUPSET,
        cluster: LPCWSTR,
        remote: LPCWSTR,
    ) -> Code {
        handles::object(set, Kind::GroupSet)?;
        read_string(cluster)?;
        read_string(remote)?;
        Err(UNSUPPORTED)
    }

    refuses "cluster sets are not emulated"
    fn RemoveCrossClusterGroupSetDependency(
        set: HGROUPSET,
        cluster: LPCWSTR,
        remote: LPCWSTR,
    ) -> Code {
        handles::object(set, Kind::GroupSet)?;
        read_string(cluster)?;
        read_string(remote)?;
        Err(UNSUPPORTED)
    }

    refuses "shared volumes have no snapshots"
    fn ClusterSharedVolumeSetSnapshotState(_set: GUID, volume: LPCWSTR, _state: i32) -> Code {
        read_string(volume)?;
        Err(ERROR_CLUSTER_NOT_SHARED_VOLUME)
    }

    refuses "the service runs as the user who started it, without a password of its own"
    fn SetClusterServiceAccountPassword(
        cluster: LPCWSTR,
        password: LPCWSTR,
        _flags: DWORD,
        _status: *mut c_void,
        _size: *mut DWORD,
    ) -> Code {
        read_string(cluster)?;
        read_string(password)?;
        Err(UNSUPPORTED)
    }

    refuses "clients with the token of the cluster have full access; there are no accounts to \
        grant it to"
    fn ClusterSetAccountAccess(
        cluster: HCLUSTER,
        sid: LPCWSTR,
        _access: DWORD,
        _control: DWORD,
    ) -> Code {
        handles::cluster(cluster)?;
        read_string(sid)?;
        Err(UNSUPPORTED)
    }

    refuses "the database of a running cluster cannot be replaced; use cluster registry import"
    fn RestoreClusterDatabase(path: LPCWSTR, _force: BOOL, _drive: LPCWSTR) -> Code {
        read_string(path)?;
        Err(UNSUPPORTED)
    }

    refuses "nodes outside a cluster cannot be queried"
    fn DetermineCNOResTypeFromNodelist(
        count: DWORD,
        names: *const LPCWSTR,
        kind: *mut i32,
    ) -> Code {
        check_non_null(names)?;
        check_non_null(kind)?;
        Err(if count == 0 { ERROR_INVALID_PARAMETER } else { UNSUPPORTED })
    }

    fn DetermineClusterCloudTypeFromNodelist(
        count: DWORD,
        names: *const LPCWSTR,
        kind: *mut i32,
    ) -> Code {
        check_non_null(names)?;
        check_non_null(kind)?;
        if count == 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }
        // CLUSTER_CLOUD_TYPE_NONE: nodes are processes of this computer.
        write_out(kind, 0);
        Ok(())
    }

    fn GetNodeCloudTypeDW(name: LPCWSTR, kind: *mut DWORD) -> Code {
        read_string(name)?;
        check_non_null(kind)?;
        write_out(kind, 0);
        Ok(())
    }
}
