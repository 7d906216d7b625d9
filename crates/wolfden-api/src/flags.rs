//! Which flags the calls of clusapi and MS-CMRP accept. Both interfaces check them here before they
//! make an operation.
//!
//! Each function returns the Win32 code with which the call is refused.

use crate::codes::win32::{ERROR_CLUSTER_INVALID_REQUEST, ERROR_INVALID_PARAMETER};

/// CreateClusterResource (MS-CMRP 3.1.4.2.10).
pub fn check_create_resource(flags: u32) -> Result<(), u32> {
    const SEPARATE_MONITOR: u32 = 0x1;
    check_only(flags, SEPARATE_MONITOR)
}

/// OnlineClusterGroupEx (MS-CMRP 3.1.4.2.129).
pub fn check_online_group(flags: u32) -> Result<(), u32> {
    /// IGNORE_RESOURCE_STATUS, SYNCHRONOUS, BEST_POSSIBLE_NODE and IGNORE_AFFINITY_RULE.
    const DEFINED: u32 = 0x1 | 0x2 | 0x4 | 0x8;
    check_only(flags, DEFINED)
}

/// MoveClusterGroupEx (MS-CMRP 3.1.4.2.131).
pub fn check_move_group(flags: u32) -> Result<(), u32> {
    /// IGNORE_RESOURCE_STATUS and QUEUE_ENABLED.
    const MUTUALLY_EXCLUSIVE: u32 = 0x1 | 0x4;
    if flags & MUTUALLY_EXCLUSIVE == MUTUALLY_EXCLUSIVE {
        Err(ERROR_INVALID_PARAMETER)
    } else {
        Ok(())
    }
}

/// OnlineClusterResourceEx (MS-CMRP 3.1.4.2.134).
pub fn check_online_resource(flags: u32) -> Result<(), u32> {
    /// IGNORE_RESOURCE_STATUS, DO_NOT_UPDATE_PERSISTENT_STATE, NECESSARY_FOR_QUORUM,
    /// BEST_POSSIBLE_NODE and IGNORE_AFFINITY_RULE.
    const DEFINED: u32 = 0x1 | 0x2 | 0x4 | 0x8 | 0x20;
    check_only(flags, DEFINED)
}

/// OfflineClusterResourceEx (MS-CMRP 3.1.4.2.135).
pub fn check_offline_resource(flags: u32) -> Result<(), u32> {
    /// IGNORE_RESOURCE_STATUS, FORCE_WITH_TERMINATION and DO_NOT_UPDATE_PERSISTENT_STATE.
    const DEFINED: u32 = 0x1 | 0x2 | 0x4;
    check_only(flags, DEFINED)
}

/// ChangeClusterResourceGroupEx (MS-CMRP 3.1.4.2.166).
pub fn check_change_resource_group(flags: u64) -> Result<(), u32> {
    const FORCE_MOVE_TO_CSV: u64 = 0x1;
    match flags {
        0 => Ok(()),
        // The group of a shared volume holds only its disk.
        FORCE_MOVE_TO_CSV => Err(ERROR_CLUSTER_INVALID_REQUEST),
        _ => Err(ERROR_INVALID_PARAMETER),
    }
}

fn check_only(flags: u32, defined: u32) -> Result<(), u32> {
    if flags & !defined == 0 { Ok(()) } else { Err(ERROR_INVALID_PARAMETER) }
}
