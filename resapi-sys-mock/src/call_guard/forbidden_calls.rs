//! The table of calls that a resource DLL should not make, and the verdict on one call (reference
//! 01.9).
//!
//! This module only looks calls up; the monitor determines a call's origin, its [`CallSite`].
//! Anything not in the table is allowed, including newer variants with different names.

pub use wolfden_api::EntryPointKind as EntryPoint;

/// On which thread a call is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CallSite {
    /// On the thread on which the monitor has called this entry point.
    EntryPoint(EntryPoint),
    /// On a worker made with `ClusWorkerCreate`.
    Worker,
    /// On a thread the library created some other way. It blocks nothing, so it counts as a worker.
    Other,
}

impl CallSite {
    /// The kind of thread, as shown in messages.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::EntryPoint(_) => "entry point",
            Self::Worker => "worker",
            Self::Other => "other thread",
        }
    }
}

/// The table's rule for a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Usage {
    /// Never from a resource DLL, on any thread.
    DoNotUse,
    /// Not on the thread of any entry point.
    WorkerThreadOnly,
    /// Not in Close, Offline, Online, Open and Terminate.
    SomeEntryPointsOk,
}

impl Usage {
    /// The table's keyword.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::DoNotUse => "do-not-use",
            Self::WorkerThreadOnly => "worker-thread-only",
            Self::SomeEntryPointsOk => "some-entry-points-ok",
        }
    }

    /// What to do instead.
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::DoNotUse => {
                "a resource DLL must not make this call on any thread; only management tools may \
                 make it"
            }
            Self::WorkerThreadOnly => {
                "make it on a worker (ClusWorkerCreate), never on the thread of an entry point"
            }
            Self::SomeEntryPointsOk => {
                "make it on a worker, or in an entry point other than Open, Online, Offline, \
                 Terminate and Close"
            }
        }
    }

    const fn forbids(self, site: CallSite) -> bool {
        match (self, site) {
            (Self::DoNotUse, _) | (Self::WorkerThreadOnly, CallSite::EntryPoint(_)) => true,
            (Self::SomeEntryPointsOk, CallSite::EntryPoint(entry)) => matches!(
                entry,
                EntryPoint::Open
                    | EntryPoint::Online
                    | EntryPoint::Offline
                    | EntryPoint::Terminate
                    | EntryPoint::Close
            ),
            (
                Self::WorkerThreadOnly | Self::SomeEntryPointsOk,
                CallSite::Worker | CallSite::Other,
            ) => false,
        }
    }
}

/// A call that the table forbids where it was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Forbidden {
    /// The row of the table: a function, or a control code.
    pub row: &'static str,
    pub usage: Usage,
}

/// Checks a call at a call site; `None` means allowed. `control` is the control code, or 0 for
/// other calls. The code's row takes precedence over the function's.
pub fn check_call(function: &str, control: u32, site: CallSite) -> Option<Forbidden> {
    let by_code = if control == 0 { None } else { code_row(control) };
    let by_function = || FUNCTIONS.iter().find(|(name, _)| *name == function);
    let (row, usage) = by_code.or_else(by_function)?;
    usage.forbids(site).then_some(Forbidden { row, usage: *usage })
}

/// The row of a control code. Some codes have several names; one of them in the table is enough.
fn code_row(code: u32) -> Option<&'static (&'static str, Usage)> {
    let all = control::ALL.iter().flat_map(|table| table.iter());
    let names = all.filter(|(_, value)| *value == code).map(|(name, _)| *name);
    names.into_iter().find_map(|name| CONTROL_CODES.iter().find(|(row, _)| *row == name))
}

use Usage::{DoNotUse, SomeEntryPointsOk, WorkerThreadOnly};
use wolfden_api::codes::control;

/// The functions of the table.
pub const FUNCTIONS: &[(&str, Usage)] = &[
    ("AddClusterResourceDependency", DoNotUse),
    ("AddClusterResourceNode", WorkerThreadOnly),
    ("CanResourceBeDependent", WorkerThreadOnly),
    ("ChangeClusterResourceGroup", DoNotUse),
    ("ClusterGroupEnum", WorkerThreadOnly),
    ("ClusterGroupOpenEnum", WorkerThreadOnly),
    ("ClusterRegCreateKey", SomeEntryPointsOk),
    ("ClusterRegDeleteKey", SomeEntryPointsOk),
    ("ClusterRegDeleteValue", SomeEntryPointsOk),
    ("ClusterRegSetKeySecurity", SomeEntryPointsOk),
    ("ClusterRegSetValue", SomeEntryPointsOk),
    ("ClusterResourceEnum", WorkerThreadOnly),
    ("ClusterResourceOpenEnum", WorkerThreadOnly),
    ("CreateClusterGroup", DoNotUse),
    ("CreateClusterResource", DoNotUse),
    ("DeleteClusterGroup", DoNotUse),
    ("DeleteClusterResource", DoNotUse),
    ("DestroyClusterGroup", DoNotUse),
    ("FailClusterResource", DoNotUse),
    ("GetClusterGroupState", WorkerThreadOnly),
    ("GetClusterResourceNetworkName", WorkerThreadOnly),
    ("GetClusterResourceState", WorkerThreadOnly),
    ("MoveClusterGroup", DoNotUse),
    ("OfflineClusterGroup", DoNotUse),
    ("OfflineClusterResource", DoNotUse),
    ("OnlineClusterGroup", DoNotUse),
    ("OnlineClusterResource", DoNotUse),
    ("RemoveClusterResourceDependency", DoNotUse),
    ("RemoveClusterResourceNode", DoNotUse),
    ("ResUtilFindDependentDiskResourceDriveLetter", DoNotUse),
    ("ResUtilGetResourceDependentIPAddressProps", WorkerThreadOnly),
    ("ResUtilGetEnvironmentWithNetName", WorkerThreadOnly),
    ("ResUtilGetResourceDependency", WorkerThreadOnly),
    ("ResUtilGetResourceDependencyByClass", WorkerThreadOnly),
    ("ResUtilGetResourceDependencyByName", WorkerThreadOnly),
    ("ResUtilGetResourceNameDependency", WorkerThreadOnly),
    ("ResUtilSetBinaryValue", SomeEntryPointsOk),
    ("ResUtilSetDwordValue", SomeEntryPointsOk),
    ("ResUtilSetExpandSzValue", SomeEntryPointsOk),
    ("ResUtilSetMultiSzValue", SomeEntryPointsOk),
    ("ResUtilSetPrivatePropertyList", SomeEntryPointsOk),
    ("ResUtilSetPropertyParameterBlock", SomeEntryPointsOk),
    ("ResUtilSetPropertyParameterBlockEx", SomeEntryPointsOk),
    ("ResUtilSetPropertyTable", SomeEntryPointsOk),
    ("ResUtilSetPropertyTableEx", SomeEntryPointsOk),
    ("ResUtilSetResourceServiceEnvironment", WorkerThreadOnly),
    ("ResUtilSetSzValue", SomeEntryPointsOk),
    ("ResUtilSetUnknownProperties", SomeEntryPointsOk),
    ("SetClusterGroupName", DoNotUse),
    ("SetClusterGroupNodeList", DoNotUse),
    ("SetClusterName", DoNotUse),
    ("SetClusterQuorumResource", DoNotUse),
    ("SetClusterResourceName", DoNotUse),
    ("SetClusterServiceAccountPassword", DoNotUse),
];

/// The control codes of the table.
pub const CONTROL_CODES: &[(&str, Usage)] = &[
    ("CLUSCTL_GROUP_ENUM_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_ENUM_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_CHARACTERISTICS", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_COMMON_PROPERTY_FMTS", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_FLAGS", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_ID", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_NAME", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_PRIVATE_PROPERTY_FMTS", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_RO_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_GET_RO_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_QUERY_DELETE", WorkerThreadOnly),
    ("CLUSCTL_GROUP_SET_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_SET_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_UNKNOWN", WorkerThreadOnly),
    ("CLUSCTL_GROUP_VALIDATE_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_GROUP_VALIDATE_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_ADD_DEPENDENCY", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_ADD_OWNER", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_CLUSTER_NAME_CHANGED", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_CLUSTER_VERSION_CHANGED", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_DELETE", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_ENUM_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_ENUM_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_EVICT_NODE", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_CHARACTERISTICS", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_CLASS_INFO", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_FLAGS", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_ID", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_NAME", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_NETWORK_NAME", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_REQUIRED_DEPENDENCIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_RESOURCE_TYPE", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_RO_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_GET_RO_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_INSTALL_NODE", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_REMOVE_DEPENDENCY", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_REMOVE_OWNER", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_SET_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_SET_NAME", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_STORAGE_IS_PATH_VALID", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_UNKNOWN", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_VALIDATE_COMMON_PROPERTIES", WorkerThreadOnly),
    ("CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES", WorkerThreadOnly),
];
