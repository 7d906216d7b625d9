//! Expected sizes and offsets of every structure in the headers, taken from the published SDK
//! bindings.

use std::mem::{offset_of, size_of};

use windows_sys::Win32::Foundation as foundation;
use windows_sys::Win32::Networking::Clustering as real;
use windows_sys::Win32::Security as security;
use windows_sys::core::GUID;

use super::rust_assertions::StaticAssertion;

/// Structures whose size differs from the bindings, which count one element of a trailing flexible
/// array where the SDK counts none. One structure has grown since.
const OTHER_SIZES: [(&str, i64); 6] = [
    ("CLUSPROP_BINARY", 8),
    ("CLUSPROP_SZ", 8),
    ("CLUSPROP_LIST", 12),
    ("CLUSPROP_REQUIRED_DEPENDENCY", 12),
    ("FILESHARE_CHANGE_LIST", 4),
    ("CREATE_CLUSTER_CONFIG", 88),
];

/// Structures that the bindings do not have, or have without their newest members: numbers of
/// 64-bit Windows.
const ONLY_IN_THE_SDK: [(&str, i64); 26] = [
    ("offsetof(CREATE_CLUSTER_CONFIG, pszUserName)", 64),
    ("offsetof(CREATE_CLUSTER_CONFIG, pszPassword)", 72),
    ("offsetof(CREATE_CLUSTER_CONFIG, pszDomain)", 80),
    ("sizeof(REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG)", 32),
    ("offsetof(REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG, dwVersion)", 0),
    ("offsetof(REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG, dwFlags)", 4),
    ("offsetof(REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG, pszUserName)", 8),
    ("offsetof(REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG, pszPassword)", 16),
    ("offsetof(REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG, pszDomain)", 24),
    ("sizeof(NodeSriovInfo)", 16),
    ("offsetof(NodeSriovInfo, VFTotal)", 0),
    ("offsetof(NodeSriovInfo, VFUsed)", 4),
    ("offsetof(NodeSriovInfo, QPTotal)", 8),
    ("offsetof(NodeSriovInfo, QPUsed)", 12),
    ("sizeof(ULARGE_INTEGER)", 8),
    ("offsetof(ULARGE_INTEGER, LowPart)", 0),
    ("offsetof(ULARGE_INTEGER, HighPart)", 4),
    ("offsetof(ULARGE_INTEGER, u)", 0),
    ("offsetof(ULARGE_INTEGER, QuadPart)", 0),
    ("sizeof(LARGE_INTEGER)", 8),
    ("offsetof(LARGE_INTEGER, LowPart)", 0),
    ("offsetof(LARGE_INTEGER, HighPart)", 4),
    ("offsetof(LARGE_INTEGER, u)", 0),
    ("offsetof(LARGE_INTEGER, QuadPart)", 0),
    ("MAX_CLUSTERNAME_LENGTH", 63),
    ("CLUSAPI_VERSION", 0xC05),
];

/// Generates assertions for the size of each structure and the offsets of its members. Nested
/// members of the bindings are flat in C.
macro_rules! structures {
    ($facts:ident, $from:ident: $($name:ident { $($($member:ident).+),* $(,)? })*) => {$({
        let name = stringify!($name);
        let other = OTHER_SIZES.iter().find(|(other, _)| *other == name);
        $facts.push(StaticAssertion {
            expression: format!("sizeof({name})"),
            expected: other.map_or(size_of::<$from::$name>() as i64, |(_, size)| *size),
        });
        $($facts.push(StaticAssertion {
            expression: format!("offsetof({name}, {})", [$(stringify!($member)),+].last().expect("a member has a name")),
            expected: offset_of!($from::$name, $($member).+) as i64,
        });)*
    })*};
}

/// Assertions on structure layouts, including those with hard-coded values.
pub(super) fn assertions() -> Vec<StaticAssertion> {
    let mut assertions = Vec::new();
    structures! { assertions, real:
        CLUSTERVERSIONINFO_NT4 { dwVersionInfoSize, MajorVersion, MinorVersion, BuildNumber, szVendorId, szCSDVersion }
        CLUSTERVERSIONINFO {
            dwVersionInfoSize, MajorVersion, MinorVersion, BuildNumber, szVendorId, szCSDVersion,
            dwClusterHighestVersion, dwClusterLowestVersion, dwFlags, dwReserved,
        }
        CLUS_STARTING_PARAMS { dwSize, bForm, bFirst }
        CLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT { dwSize, dwVersion, eReason }
        CLUSTER_BATCH_COMMAND { Command, dwOptions, wzName, lpData, cbData }
        CLUSTER_READ_BATCH_COMMAND { Command, dwOptions, wzSubkeyName, wzValueName, lpData, cbData }
        CLUSTER_ENUM_ITEM { dwVersion, dwType, cbId, lpszId, cbName, lpszName }
        CLUSTER_CREATE_GROUP_INFO { dwVersion, groupType }
        CLUSTER_VALIDATE_PATH { szPath }
        CLUSTER_VALIDATE_DIRECTORY { szPath }
        CLUSTER_VALIDATE_NETNAME { szNetworkName }
        CLUSTER_VALIDATE_CSV_FILENAME { szFileName }
        CLUSTER_SET_PASSWORD_STATUS { NodeId, SetAttempted, ReturnStatus }
        CLUSTER_IP_ENTRY { lpszIpAddress, dwPrefixLength }
        CREATE_CLUSTER_CONFIG {
            dwVersion, lpszClusterName, cNodes, ppszNodeNames, cIpEntries, pIpEntries, fEmptyCluster,
            managementPointType, managementPointResType,
        }
        CREATE_CLUSTER_NAME_ACCOUNT {
            dwVersion, lpszClusterName, dwFlags, pszUserName, pszPassword, pszDomain, managementPointType,
            managementPointResType, bUpgradeVCOs,
        }
        CLUSAPI_REASON_HANDLER { lpParameter, pfnHandler }
        NOTIFY_FILTER_AND_TYPE { dwObjectType, FilterFlags }
        CLUSTER_MEMBERSHIP_INFO { HasQuorum, UpnodesSize, Upnodes }
        CLUSTER_AVAILABILITY_SET_CONFIG { dwVersion, dwUpdateDomains, dwFaultDomains, bReserveSpareNode }
        CLUSTER_GROUP_ENUM_ITEM {
            dwVersion, cbId, lpszId, cbName, lpszName, state, cbOwnerNode, lpszOwnerNode, dwFlags, cbProperties,
            pProperties, cbRoProperties, pRoProperties,
        }
        CLUSTER_RESOURCE_ENUM_ITEM {
            dwVersion, cbId, lpszId, cbName, lpszName, cbOwnerGroupName, lpszOwnerGroupName, cbOwnerGroupId,
            lpszOwnerGroupId, cbProperties, pProperties, cbRoProperties, pRoProperties,
        }
        GROUP_FAILURE_INFO { dwFailoverAttemptsRemaining, dwFailoverPeriodRemaining }
        GROUP_FAILURE_INFO_BUFFER { dwVersion, Info }
        RESOURCE_FAILURE_INFO { dwRestartAttemptsRemaining, dwRestartPeriodRemaining }
        RESOURCE_FAILURE_INFO_BUFFER { dwVersion, Info }
        RESOURCE_TERMINAL_FAILURE_INFO_BUFFER { isTerminalFailure, restartPeriodRemaining }
        CLUSPROP_SYNTAX { dw, Anonymous.wFormat, Anonymous.wType }
        CLUSPROP_VALUE { Syntax, cbLength }
        CLUSPROP_BINARY { Base.Syntax, Base.cbLength, rgb }
        CLUSPROP_WORD { Base.Syntax, Base.cbLength, w }
        CLUSPROP_DWORD { Base.Syntax, Base.cbLength, dw }
        CLUSPROP_LONG { Base.Syntax, Base.cbLength, l }
        CLUSPROP_SZ { Base.Syntax, Base.cbLength, sz }
        CLUSPROP_ULARGE_INTEGER { Base.Syntax, Base.cbLength, li }
        CLUSPROP_LARGE_INTEGER { Base.Syntax, Base.cbLength, li }
        CLUSPROP_SECURITY_DESCRIPTOR { Base.Syntax, Base.cbLength, Anonymous.sd, Anonymous.rgbSecurityDescriptor }
        CLUSPROP_FILETIME { Base.Syntax, Base.cbLength, ft }
        CLUS_RESOURCE_CLASS_INFO {
            Anonymous.Anonymous.Anonymous.dw, Anonymous.Anonymous.Anonymous.rc, Anonymous.Anonymous.SubClass,
            Anonymous.li,
        }
        CLUSPROP_RESOURCE_CLASS { Base.Syntax, Base.cbLength, rc }
        CLUSPROP_RESOURCE_CLASS_INFO {
            Base.Syntax, Base.cbLength, Base2.Anonymous.Anonymous.Anonymous.dw,
            Base2.Anonymous.Anonymous.Anonymous.rc, Base2.Anonymous.Anonymous.SubClass, Base2.Anonymous.li,
        }
        CLUSPROP_REQUIRED_DEPENDENCY { Value, ResClass, ResTypeName }
        CLUS_FORCE_QUORUM_INFO { dwSize, dwNodeBitMask, dwMaxNumberofNodes, multiszNodeList }
        CLUS_PARTITION_INFO {
            dwFlags, szDeviceName, szVolumeLabel, dwSerialNumber, rgdwMaximumComponentLength, dwFileSystemFlags,
            szFileSystem,
        }
        CLUS_PARTITION_INFO_EX {
            dwFlags, szDeviceName, szVolumeLabel, dwSerialNumber, rgdwMaximumComponentLength, dwFileSystemFlags,
            szFileSystem, TotalSizeInBytes, FreeSizeInBytes, DeviceNumber, PartitionNumber, VolumeGuid,
        }
        CLUS_PARTITION_INFO_EX2 { GptPartitionId, szPartitionName, EncryptionFlags }
        CLUS_CSV_VOLUME_INFO {
            VolumeOffset, PartitionNumber, FaultState, BackupState, szVolumeFriendlyName, szVolumeName,
        }
        CLUS_CSV_VOLUME_NAME { VolumeOffset, szVolumeName, szRootPath }
        CLUSTER_SHARED_VOLUME_STATE_INFO { szVolumeName, szNodeName, VolumeState }
        CLUSTER_SHARED_VOLUME_STATE_INFO_EX {
            szVolumeName, szNodeName, VolumeState, szVolumeFriendlyName, RedirectedIOReason,
            VolumeRedirectedIOReason,
        }
        CLUSTER_SHARED_VOLUME_RENAME_INPUT_VOLUME {
            InputType, Anonymous.VolumeOffset, Anonymous.VolumeId, Anonymous.VolumeName, Anonymous.VolumeGuid,
        }
        CLUSTER_SHARED_VOLUME_RENAME_INPUT_NAME { NewVolumeName }
        CLUSTER_SHARED_VOLUME_RENAME_INPUT_GUID_NAME { NewVolumeName, NewVolumeGuid }
        CLUSTER_SHARED_VOLUME_RENAME_INPUT {
            Base.InputType, Base.Anonymous.VolumeOffset, Base.Anonymous.VolumeId, Base.Anonymous.VolumeName,
            Base.Anonymous.VolumeGuid, Base2.NewVolumeName,
        }
        CLUSTER_SHARED_VOLUME_RENAME_GUID_INPUT {
            Base.InputType, Base.Anonymous.VolumeOffset, Base.Anonymous.VolumeId, Base.Anonymous.VolumeName,
            Base.Anonymous.VolumeGuid, Base2.NewVolumeName, Base2.NewVolumeGuid,
        }
        CLUS_CHKDSK_INFO { PartitionNumber, ChkdskState, FileIdCount, FileIdList }
        CLUS_DISK_NUMBER_INFO { DiskNumber, BytesPerSector }
        CLUS_SHARED_VOLUME_BACKUP_MODE { BackupState, DelayTimerInSecs, VolumeName }
        CLUSPROP_PARTITION_INFO {
            Base.Syntax, Base.cbLength, Base2.dwFlags, Base2.szDeviceName, Base2.szVolumeLabel,
            Base2.dwSerialNumber, Base2.rgdwMaximumComponentLength, Base2.dwFileSystemFlags, Base2.szFileSystem,
        }
        CLUSPROP_PARTITION_INFO_EX {
            Base.Syntax, Base.cbLength, Base2.dwFlags, Base2.szDeviceName, Base2.szVolumeLabel,
            Base2.dwSerialNumber, Base2.rgdwMaximumComponentLength, Base2.dwFileSystemFlags, Base2.szFileSystem,
            Base2.TotalSizeInBytes, Base2.FreeSizeInBytes, Base2.DeviceNumber, Base2.PartitionNumber,
            Base2.VolumeGuid,
        }
        CLUSPROP_PARTITION_INFO_EX2 {
            Base.Base.Syntax, Base.Base.cbLength, Base.Base2.dwFlags, Base.Base2.szDeviceName,
            Base.Base2.szVolumeLabel, Base.Base2.dwSerialNumber, Base.Base2.rgdwMaximumComponentLength,
            Base.Base2.dwFileSystemFlags, Base.Base2.szFileSystem, Base.Base2.TotalSizeInBytes,
            Base.Base2.FreeSizeInBytes, Base.Base2.DeviceNumber, Base.Base2.PartitionNumber,
            Base.Base2.VolumeGuid, Base2.GptPartitionId, Base2.szPartitionName, Base2.EncryptionFlags,
        }
        CLUS_FTSET_INFO { dwRootSignature, dwFtType }
        CLUSPROP_FTSET_INFO { Base.Syntax, Base.cbLength, Base2.dwRootSignature, Base2.dwFtType }
        CLUS_SCSI_ADDRESS {
            Anonymous.Anonymous.PortNumber, Anonymous.Anonymous.PathId, Anonymous.Anonymous.TargetId,
            Anonymous.Anonymous.Lun, Anonymous.dw,
        }
        CLUSPROP_SCSI_ADDRESS {
            Base.Syntax, Base.cbLength, Base2.Anonymous.Anonymous.PortNumber, Base2.Anonymous.Anonymous.PathId,
            Base2.Anonymous.Anonymous.TargetId, Base2.Anonymous.Anonymous.Lun, Base2.Anonymous.dw,
        }
        CLUS_NETNAME_VS_TOKEN_INFO { ProcessID, DesiredAccess, InheritHandle }
        CLUS_NETNAME_PWD_INFO { Flags, Password, CreatingDC, ObjectGuid }
        CLUS_NETNAME_PWD_INFOEX { Flags, Password, CreatingDC, ObjectGuid }
        CLUS_DNN_LEADER_STATUS { IsOnline, IsFileServerPresent }
        CLUS_DNN_SODAFS_CLONE_STATUS { NodeId, Status }
        CLUS_NETNAME_IP_INFO_ENTRY { NodeId, AddressSize, Address }
        CLUS_NETNAME_IP_INFO_FOR_MULTICHANNEL { szName, NumEntries, IpInfo }
        CLUS_MAINTENANCE_MODE_INFO { InMaintenance }
        CLUS_CSV_MAINTENANCE_MODE_INFO { InMaintenance, VolumeName }
        CLUS_MAINTENANCE_MODE_INFOEX { InMaintenance, MaintainenceModeType, InternalState, Signature }
        CLUS_SET_MAINTENANCE_MODE_INPUT { InMaintenance, ExtraParameterSize, ExtraParameter }
        CLUS_STORAGE_SET_DRIVELETTER { PartitionNumber, DriveLetterMask }
        CLUS_STORAGE_GET_AVAILABLE_DRIVELETTERS { AvailDrivelettersMask }
        CLUS_STORAGE_REMAP_DRIVELETTER { CurrentDriveLetterMask, TargetDriveLetterMask }
        CLUS_PROVIDER_STATE_CHANGE_INFO { dwSize, resourceState, szProviderId }
        CLUS_CREATE_INFRASTRUCTURE_FILESERVER_INPUT { FileServerName }
        CLUS_CREATE_INFRASTRUCTURE_FILESERVER_OUTPUT { FileServerName }
        CLUSPROP_LIST { nPropertyCount, PropertyName }
        FILESHARE_CHANGE { Change, ShareName }
        FILESHARE_CHANGE_LIST { NumEntries, ChangeEntry }
        CLUSCTL_GROUP_GET_LAST_MOVE_TIME_OUTPUT { GetTickCount64, GetSystemTime, NodeId }
        CLUSPROP_BUFFER_HELPER {
            pb, pw, pdw, pl, psz, pList, pSyntax, pName, pValue, pBinaryValue, pWordValue, pDwordValue,
            pLongValue, pULargeIntegerValue, pLargeIntegerValue, pStringValue, pMultiSzValue, pSecurityDescriptor,
            pResourceClassValue, pResourceClassInfoValue, pDiskSignatureValue, pScsiAddressValue,
            pDiskNumberValue, pPartitionInfoValue, pRequiredDependencyValue, pPartitionInfoValueEx,
            pPartitionInfoValueEx2, pFileTimeValue,
        }
        SR_RESOURCE_TYPE_REPLICATED_PARTITION_INFO { PartitionOffset, Capabilities }
        SR_RESOURCE_TYPE_REPLICATED_PARTITION_ARRAY { Count, PartitionArray }
        SR_RESOURCE_TYPE_QUERY_ELIGIBLE_LOGDISKS { DataDiskGuid, IncludeOfflineDisks }
        SR_RESOURCE_TYPE_QUERY_ELIGIBLE_TARGET_DATADISKS {
            SourceDataDiskGuid, TargetReplicationGroupGuid, SkipConnectivityCheck, IncludeOfflineDisks,
        }
        SR_RESOURCE_TYPE_QUERY_ELIGIBLE_SOURCE_DATADISKS { DataDiskGuid, IncludeAvailableStoargeDisks }
        SR_RESOURCE_TYPE_DISK_INFO { Reason, DiskGuid }
        SR_RESOURCE_TYPE_ELIGIBLE_DISKS_RESULT { Count, DiskInfo }
        SR_RESOURCE_TYPE_REPLICATED_DISK { Type, ClusterDiskResourceGuid, ReplicationGroupId, ReplicationGroupName }
        SR_RESOURCE_TYPE_REPLICATED_DISKS_RESULT { Count, ReplicatedDisks }
        SR_RESOURCE_TYPE_ADD_REPLICATION_GROUP {
            ReplicationGroupName, Description, LogPath, MaxLogSizeInBytes, LogType, ReplicationMode,
            MinimumPartnersInSync, EnableWriteConsistency, EnableEncryption, EnableCompression,
            CertificateThumbprint, VolumeNameCount, VolumeNames,
        }
        SR_RESOURCE_TYPE_ADD_REPLICATION_GROUP_RESULT { Result, ErrorString }
        CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS_EX2_INPUT { dwFlags, guidPoolFilter }
        RESOURCE_STATUS { ResourceState, CheckPoint, WaitHint, EventHandle }
        NodeUtilizationInfoElement { Id, AvailableMemory, AvailableMemoryAfterReclamation }
        ResourceUtilizationInfoElement { PhysicalNumaId, CurrentMemory }
        GET_OPERATION_CONTEXT_PARAMS { Size, Version, Type, Priority }
        RESOURCE_STATUS_EX { ResourceState, CheckPoint, EventHandle, ApplicationSpecificErrorCode, Flags, WaitHint }
        CLRES_V1_FUNCTIONS {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release, ResourceControl,
            ResourceTypeControl,
        }
        CLRES_V2_FUNCTIONS {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release, ResourceControl,
            ResourceTypeControl, Cancel,
        }
        CLRES_V3_FUNCTIONS {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release,
            BeginResourceControl, BeginResourceTypeControl, Cancel,
        }
        CLRES_V4_FUNCTIONS {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release,
            BeginResourceControl, BeginResourceTypeControl, Cancel, BeginResourceControlAsUser,
            BeginResourceTypeControlAsUser,
        }
        CLRES_FUNCTION_TABLE {
            TableSize, Version, Anonymous.V1Functions, Anonymous.V2Functions, Anonymous.V3Functions,
            Anonymous.V4Functions,
        }
        RESUTIL_LARGEINT_DATA { Default, Minimum, Maximum }
        RESUTIL_ULARGEINT_DATA { Default, Minimum, Maximum }
        RESUTIL_FILETIME_DATA { Default, Minimum, Maximum }
        RESUTIL_PROPERTY_ITEM {
            Name, KeyName, Format, Anonymous.DefaultPtr, Anonymous.Default, Anonymous.lpDefault,
            Anonymous.LargeIntData, Anonymous.ULargeIntData, Anonymous.FileTimeData, Minimum, Maximum, Flags,
            Offset,
        }
        CLRES_CALLBACK_FUNCTION_TABLE {
            LogEvent, SetResourceStatusEx, SetResourceLockedMode, SignalFailure,
            SetResourceInMemoryNodeLocalProperties, EndControlCall, EndTypeControlCall, ExtendControlCall,
            ExtendTypeControlCall, RaiseResTypeNotification, ChangeResourceProcessForDumps,
            ChangeResTypeProcessForDumps, SetInternalState, SetResourceLockedModeEx, RequestDump,
            SetResourceWprPolicy, ArmWprWatchdogForCurrentResourceCall,
        }
        MONITOR_STATE { LastUpdate, State, ActiveResource, ResmonStop }
        POST_UPGRADE_VERSION_INFO { newMajorVersion, newUpgradeVersion, oldMajorVersion, oldUpgradeVersion, reserved }
        CLUSTER_HEALTH_FAULT { Id, ErrorType, ErrorCode, Description, Provider, Flags, Reserved }
        CLUSTER_HEALTH_FAULT_ARRAY { numFaults, faults }
        CLUS_WORKER { hThread, Terminate }
        PaxosTagCStruct { NextEpoch_DateTime_ticks, NextEpoch_Value, Epoch_DateTime_ticks, Epoch_Value, Sequence }
        WitnessTagUpdateHelper { Version, paxosToSet, paxosToValidate }
        WitnessTagHelper { Version, paxosToValidate }
    }
    structures! { assertions, foundation:
        FILETIME { dwLowDateTime, dwHighDateTime }
        SYSTEMTIME { wYear, wMonth, wDayOfWeek, wDay, wHour, wMinute, wSecond, wMilliseconds }
    }
    structures! { assertions, security:
        SECURITY_ATTRIBUTES { nLength, lpSecurityDescriptor, bInheritHandle }
        SECURITY_DESCRIPTOR_RELATIVE { Revision, Sbz1, Control, Owner, Group, Sacl, Dacl }
    }
    // The bindings spell these fields in lower case.
    let guid = [
        ("sizeof(GUID)", size_of::<GUID>()),
        ("offsetof(GUID, Data1)", offset_of!(GUID, data1)),
        ("offsetof(GUID, Data2)", offset_of!(GUID, data2)),
        ("offsetof(GUID, Data3)", offset_of!(GUID, data3)),
        ("offsetof(GUID, Data4)", offset_of!(GUID, data4)),
    ];
    assertions.extend(guid.map(|(expression, number)| StaticAssertion {
        expression: expression.into(),
        expected: number as i64,
    }));
    assertions.extend(ONLY_IN_THE_SDK.map(|(expression, number)| StaticAssertion {
        expression: expression.into(),
        expected: number,
    }));
    assertions
}
