//! Cluster Shared Volumes. The backup functions only check their arguments and return the
//! documented error.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{check_non_null, read_string};
use resapi_sys_mock::exports;
use wolfden_api::codes::win32::*;

exports! {
    EXPORTS;

    fn ClusterIsPathOnSharedVolume(path: LPCWSTR) -> Bool {
        Ok(resapi_sys_mock::export::is_on_shared_volume(&read_string(path)?))
    }

    refuses "backups of shared volumes are not emulated (5950)"
    fn ClusterGetVolumePathName(path: LPCWSTR, target: LPWSTR, _units: DWORD) -> Bool {
        read_string(path)?;
        check_non_null(target)?;
        Err(ERROR_NON_CSV_PATH)
    }

    refuses "backups of shared volumes are not emulated (5950)"
    fn ClusterGetVolumeNameForVolumeMountPoint(
        path: LPCWSTR,
        target: LPWSTR,
        _units: DWORD,
    ) -> Bool {
        read_string(path)?;
        check_non_null(target)?;
        Err(ERROR_NON_CSV_PATH)
    }

    refuses "backups of shared volumes are not emulated (5950)"
    fn ClusterPrepareSharedVolumeForBackup(
        path: LPCWSTR,
        _volume_path: LPWSTR,
        volume_path_units: *mut DWORD,
        _volume: LPWSTR,
        volume_units: *mut DWORD,
    ) -> Code {
        read_string(path)?;
        check_non_null(volume_path_units)?;
        check_non_null(volume_units)?;
        Err(ERROR_NON_CSV_PATH)
    }

    refuses "backups of shared volumes are not emulated (5945)"
    fn ClusterClearBackupStateForSharedVolume(path: LPCWSTR) -> Code {
        read_string(path)?;
        Err(ERROR_CLUSTER_NOT_SHARED_VOLUME)
    }
}
