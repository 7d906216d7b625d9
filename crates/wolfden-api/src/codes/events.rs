//! Events of the source FailoverClustering. Made from docs/reference/data/events.csv by `cargo xtask codegen`.

/// One event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Event {
    /// Its id.
    pub id: u32,
    /// Its symbol in the message file.
    pub symbol: &'static str,
    /// What is inserted into its sentence, in order.
    pub parameters: &'static [&'static str],
}

/// The event with an id.
#[must_use]
pub fn find(id: u32) -> Option<&'static Event> {
    ALL.iter().find(|event| event.id == id)
}

const fn row(id: u32, symbol: &'static str, parameters: &'static [&'static str]) -> Event {
    Event { id, symbol, parameters }
}

/// All of them.
#[rustfmt::skip]
pub const ALL: &[Event] = &[
    row(1000, "UNEXPECTED_FATAL_ERROR", &["line", "source module", "error"]),
    row(1001, "ASSERTION_FAILURE", &["line", "source module", "text"]),
    row(1006, "NM_EVENT_MEMBERSHIP_HALT", &[]),
    row(1011, "NM_NODE_EVICTED", &["node"]),
    row(1024, "CP_REG_CKPT_RESTORE_FAILED", &["resource", "key under HKLM"]),
    row(1034, "RES_DISK_MISSING", &["resource", "signature"]),
    row(1035, "RES_DISK_MOUNT_FAILED", &["resource", "error"]),
    row(1037, "RES_DISK_FILESYSTEM_FAILED", &["resource"]),
    row(1038, "RES_DISK_RESERVATION_LOST", &["resource"]),
    row(1039, "RES_GENAPP_CREATE_FAILED", &["resource", "error"]),
    row(1040, "RES_GENSVC_OPEN_FAILED", &["resource", "error"]),
    row(1041, "RES_GENSVC_START_FAILED", &["resource", "error"]),
    row(1042, "RES_GENSVC_FAILED_AFTER_START", &["resource", "error"]),
    row(1045, "RES_IPADDR_IPV4_ADDRESS_CREATE_FAILED", &["resource", "address", "code"]),
    row(1046, "RES_IPADDR_INVALID_SUBNET", &["resource"]),
    row(1047, "RES_IPADDR_INVALID_ADDRESS", &["resource"]),
    row(1048, "RES_IPADDR_INVALID_ADAPTER", &["resource", "interface", "error"]),
    row(1049, "RES_IPADDR_IN_USE", &["resource", "address"]),
    row(1050, "RES_NETNAME_DUPLICATE", &["resource", "name"]),
    row(1051, "RES_NETNAME_NO_IP_ADDRESS", &["resource"]),
    row(1052, "RES_NETNAME_CANT_ADD_NAME_STATUS", &["resource"]),
    row(1053, "RES_SMB_CANT_CREATE_SHARE", &["resource"]),
    row(1054, "RES_SMB_SHARE_NOT_FOUND", &["resource", "share", "name", "error"]),
    row(1055, "RES_SMB_SHARE_FAILED", &["resource", "share", "name", "error"]),
    row(1057, "DM_DATABASE_CORRUPT_OR_MISSING", &[]),
    row(1066, "RES_DISK_CORRUPT_DISK", &["resource", "volume", "log file"]),
    row(1068, "RES_SMB_SHARE_CANT_ADD", &["resource", "share", "name", "error"]),
    row(1069, "RCM_RESOURCE_FAILURE", &["resource", "role", "type", "error text or code", "error code"]),
    row(1070, "NM_EVENT_BEGIN_JOIN_FAILED", &["cluster", "error"]),
    row(1071, "RCM_RESOURCE_ONLINE_BLOCKED_BY_LOCKED_MODE", &["resource", "role", "type"]),
    row(1073, "CS_EVENT_INCONSISTENCY_HALT", &["error"]),
    row(1077, "RES_IPADDR_IPV4_ADDRESS_INTERFACE_FAILED", &["interface", "address", "status"]),
    row(1080, "CS_DISKWRITE_FAILURE", &["error"]),
    row(1090, "CS_EVENT_REG_OPERATION_FAILED", &["error"]),
    row(1092, "NM_EVENT_MM_FORM_FAILED", &["cluster", "error"]),
    row(1093, "NM_EVENT_NODE_NOT_MEMBER", &["node", "cluster"]),
    row(1105, "CS_EVENT_RPC_INIT_FAILED", &["error"]),
    row(1121, "CP_CRYPTO_CKPT_RESTORE_FAILED", &["resource", "container"]),
    row(1125, "TM_EVENT_CLUSTER_NETINTERFACE_UP", &["interface", "node", "network"]),
    row(1126, "TM_EVENT_CLUSTER_NETINTERFACE_UNREACHABLE", &["interface", "node", "network"]),
    row(1127, "TM_EVENT_CLUSTER_NETINTERFACE_FAILED", &["interface", "node", "network"]),
    row(1128, "TM_EVENT_CLUSTER_NETWORK_UP", &["network"]),
    row(1129, "TM_EVENT_CLUSTER_NETWORK_PARTITIONED", &["network"]),
    row(1130, "TM_EVENT_CLUSTER_NETWORK_DOWN", &["network"]),
    row(1135, "EVENT_NODE_DOWN", &["node"]),
    row(1137, "RCM_DRAIN_MOVE_FAILED", &["role", "error"]),
    row(1146, "RCM_EVENT_RESMON_DIED", &[]),
    row(1155, "RCM_EVENT_EXITED_QUEUING", &["role"]),
    row(1177, "MM_EVENT_ARBITRATION_FAILED", &[]),
    row(1181, "NETRES_RESOURCE_START_ERROR", &["resource", "code"]),
    row(1182, "NETRES_RESOURCE_STOP_ERROR", &["resource", "error"]),
    row(1195, "RES_NETNAME_DNS_REGISTRATION_FAILED_STATUS", &["resource", "error"]),
    row(1196, "RES_NETNAME_DNS_REGISTRATION_FAILED", &["resource", "reason"]),
    row(1205, "RCM_EVENT_GROUP_FAILED_ONLINE_OFFLINE", &["role"]),
    row(1215, "RES_NETNAME_NOT_REGISTERED_WITH_RDR", &["resource", "name", "error"]),
    row(1216, "SERVICE_NETNAME_CHANGE_WARNING", &["error"]),
    row(1223, "RES_IPADDR_INVALID_NETWORK_ROLE", &["resource", "network"]),
    row(1228, "RES_NETNAME_CLONE_FAILURE", &["resource", "reason", "error"]),
    row(1230, "RCM_DEADLOCK_OR_CRASH_DETECTED", &["resource", "type", "DLL", "control code"]),
    row(1232, "RES_GENSCRIPT_TIMEOUT", &["resource", "entry point"]),
    row(1233, "RES_GENSCRIPT_HANGMODE", &["resource", "requested operation", "entry point"]),
    row(1234, "CLUSTER_EVENT_ACCOUNT_MISSING_PRIVS", &["list"]),
    row(1240, "RES_IPADDR_OBTAIN_LEASE_FAILED", &["resource"]),
    row(1242, "RES_IPADDR_LEASE_EXPIRED", &["resource", "address"]),
    row(1245, "RES_IPADDR_LEASE_RENEWAL_FAILED", &["resource", "address"]),
    row(1250, "RCM_RESOURCE_EMBEDDED_FAILURE", &["resource", "role"]),
    row(1251, "RCM_GROUP_PREEMPTED", &["higher role", "preempted role"]),
    row(1254, "RCM_GROUP_TERMINAL_FAILURE", &["role"]),
    row(1255, "RCM_RESOURCE_NETWORK_FAILURE", &["resource", "role"]),
    row(1265, "RES_TYPE_CONTROL_TIMED_OUT", &["type", "control code"]),
    row(1282, "SM_EVENT_HANDSHAKE_TIMEOUT", &["seconds", "endpoints"]),
    row(1289, "NETFT_ADAPTER_NOT_FOUND", &["adapter"]),
    row(1360, "RES_IPADDR_INVALID_NETWORK", &["resource", "network", "address"]),
    row(1361, "RES_IPADDR_MISSING_DEPENDANT", &["resource"]),
    row(1362, "RES_IPADDR_MISSING_DATA", &["resource", "property"]),
    row(1541, "SERVICE_BACKUP_NOQUORUM", &[]),
    row(1542, "SERVICE_PRERESTORE_FAILED", &[]),
    row(1543, "SERVICE_POSTRESTORE_FAILED", &["path"]),
    row(1544, "SERVICE_VSS_ONABORT", &[]),
    row(1546, "SERVICE_FORM_VERSION_INCOMPATIBLE", &["node"]),
    row(1547, "SERVICE_CONNECT_VERSION_INCOMPATIBLE", &["node"]),
    row(1548, "SERVICE_CONNECT_VERSION_COMPATIBLE", &["node", "peer"]),
    row(1553, "SERVICE_NO_NETWORK_CONNECTIVITY", &[]),
    row(1554, "SERVICE_NETWORK_CONNECTIVITY_LOST", &[]),
    row(1556, "SERVICE_UNHANDLED_EXCEPTION_IN_WORKER_THREAD", &["error"]),
    row(1557, "SERVICE_WITNESS_ATTACH_FAILED", &[]),
    row(1558, "SERVICE_WITNESS_FAILOVER_ATTEMPT", &[]),
    row(1559, "RES_WITNESS_NEW_NODE_CONFLICT", &["share", "server"]),
    row(1561, "SERVICE_NONSTORAGE_WITNESS_BETTER_TAG", &[]),
    row(1562, "RES_FSW_ALIVEFAILURE", &["resource", "share"]),
    row(1563, "RES_FSW_ONLINEFAILURE", &["resource", "share"]),
    row(1564, "RES_FSW_ARBITRATEFAILURE", &["resource", "share"]),
    row(1566, "RES_NETNAME_TIMEDOUT", &["resource", "operation"]),
    row(1567, "SERVICE_FAILED_TO_CHANGE_LOG_SIZE", &[]),
    row(1569, "SERVICE_USING_RESTRICTED_NETWORK", &["network", "node"]),
    row(1570, "SERVICE_CONNECT_AUTHENTICATION_FAILURE", &["node"]),
    row(1571, "SERVICE_CONNECT_AUTHORIZAION_FAILURE", &["node"]),
    row(1572, "SERVICE_NETFT_ROUTE_INITIAL_FAILURE", &["node"]),
    row(1573, "SERVICE_FORM_WITNESS_FAILED", &["node"]),
    row(1574, "DM_DATABASE_UNLOAD_FAILED", &[]),
    row(1575, "DM_DATABASE_CORRUPT_OR_MISSING_FIXQUORUM", &[]),
    row(1587, "RES_FILESERVER_FSCHECK_FAILED", &["resource"]),
    row(1592, "CLUSSVC_TCP_RECONNECT_CONNECTION_REESTABLISHED", &["node", "peer"]),
    row(1593, "DM_COULD_NOT_DISCARD_CHANGES", &["copy path", "target path"]),
    row(1594, "CLUSTER_FUNCTIONAL_LEVEL_UPGRADE_COMPLETE", &["level", "version"]),
    row(1608, "RES_FILESERVER_LEADER_FAILED", &["resource", "error"]),
    row(1635, "RCM_RESOURCE_FAILURE_INFO_WITH_TYPENAME", &["resource", "role", "type"]),
    row(1652, "SERVICE_TCP_CONNECTION_FAILURE", &["node", "nodes"]),
    row(1653, "SERVICE_NO_CONNECTIVITY", &["node"]),
    row(1658, "RES_CLOUD_WITNESS_CANT_COMMUNICATE_TO_AZURE", &["resource", "node"]),
    row(1664, "CLUSTER_UPGRADE_INCOMPLETE", &[]),
    row(1671, "RES_DISK_ONLINE_SET_ATTRIBUTES_COMPLETED_FAILURE", &["resource", "error", "seconds"]),
    row(1672, "EVENT_NODE_QUARANTINED", &["node", "count", "until"]),
    row(1673, "CLUSTER_NODE_ENTERED_ISOLATED_STATE", &["node"]),
    row(1675, "EVENT_JOINING_NODE_QUARANTINED", &["node", "by", "until"]),
    row(1676, "EVENT_LOCAL_NODE_QUARANTINED", &["by", "until"]),
    row(1677, "EVENT_NODE_DRAIN_FAILED", &["node"]),
    row(1680, "CLUSTER_NODE_EXITED_ISOLATED_STATE", &["node"]),
    row(1681, "CLUSTER_GROUPS_UNMONITORED_ON_NODE", &["node", "VM list"]),
    row(1682, "CLUSTER_GROUP_MOVED_NO_LONGER_UNMONITORED", &["node", "VM(s)"]),
    row(4615, "NODECLEANUP_DISABLE_CLUSTER_SERVICE_FAILED", &["error"]),
    row(4618, "NODECLEANUP_RESET_CLUSTER_REGISTRY_ENTRIES_FAILED", &["error"]),
    row(4620, "NODECLEANUP_UNLOAD_CLUSTER_HIVE_FAILED", &["error"]),
    row(4621, "NODECLEANUP_SUCCESS", &[]),
    row(4622, "NODECLEANUP_ERRORS", &[]),
    row(4868, "UNABLE_TO_START_AUTOLOGGER", &["channel", "error"]),
    row(4869, "NETFT_WATCHDOG_PROCESS_HUNG", &["process", "pid", "seconds"]),
    row(4870, "NETFT_WATCHDOG_PROCESS_TERMINATED", &["process", "pid", "seconds"]),
    row(4873, "NETFT_CLUSSVC_TERMINATE_BECAUSE_OF_WATCHDOG", &[]),
    row(5120, "DCM_VOLUME_AUTO_PAUSE_AFTER_FAILURE", &["volume", "name", "reason"]),
    row(5121, "DCM_VOLUME_NO_DIRECT_IO_DUE_TO_FAILURE", &["volume", "name"]),
    row(5142, "DCM_VOLUME_NO_ACCESS", &["volume", "name", "error"]),
    row(5377, "OPERATION_EXCEEDED_TIMEOUT", &["seconds"]),
    row(5394, "POOL_ONLINE_WARNINGS", &[]),
    row(5395, "RCM_GROUP_AUTO_MOVE_STORAGE_POOL", &["pool", "node"]),
    row(5396, "TWO_PARTITIONS_HAVE_QUORUM", &[]),
    row(5398, "NM_EVENT_CLUSTER_FAILED_TO_FORM", &["votes required", "votes available", "nodes with votes"]),
];

/// Event 1000.
pub const UNEXPECTED_FATAL_ERROR: u32 = 1000;
/// Event 1001.
pub const ASSERTION_FAILURE: u32 = 1001;
/// Event 1006.
pub const NM_EVENT_MEMBERSHIP_HALT: u32 = 1006;
/// Event 1011.
pub const NM_NODE_EVICTED: u32 = 1011;
/// Event 1024.
pub const CP_REG_CKPT_RESTORE_FAILED: u32 = 1024;
/// Event 1034.
pub const RES_DISK_MISSING: u32 = 1034;
/// Event 1035.
pub const RES_DISK_MOUNT_FAILED: u32 = 1035;
/// Event 1037.
pub const RES_DISK_FILESYSTEM_FAILED: u32 = 1037;
/// Event 1038.
pub const RES_DISK_RESERVATION_LOST: u32 = 1038;
/// Event 1039.
pub const RES_GENAPP_CREATE_FAILED: u32 = 1039;
/// Event 1040.
pub const RES_GENSVC_OPEN_FAILED: u32 = 1040;
/// Event 1041.
pub const RES_GENSVC_START_FAILED: u32 = 1041;
/// Event 1042.
pub const RES_GENSVC_FAILED_AFTER_START: u32 = 1042;
/// Event 1045.
pub const RES_IPADDR_IPV4_ADDRESS_CREATE_FAILED: u32 = 1045;
/// Event 1046.
pub const RES_IPADDR_INVALID_SUBNET: u32 = 1046;
/// Event 1047.
pub const RES_IPADDR_INVALID_ADDRESS: u32 = 1047;
/// Event 1048.
pub const RES_IPADDR_INVALID_ADAPTER: u32 = 1048;
/// Event 1049.
pub const RES_IPADDR_IN_USE: u32 = 1049;
/// Event 1050.
pub const RES_NETNAME_DUPLICATE: u32 = 1050;
/// Event 1051.
pub const RES_NETNAME_NO_IP_ADDRESS: u32 = 1051;
/// Event 1052.
pub const RES_NETNAME_CANT_ADD_NAME_STATUS: u32 = 1052;
/// Event 1053.
pub const RES_SMB_CANT_CREATE_SHARE: u32 = 1053;
/// Event 1054.
pub const RES_SMB_SHARE_NOT_FOUND: u32 = 1054;
/// Event 1055.
pub const RES_SMB_SHARE_FAILED: u32 = 1055;
/// Event 1057.
pub const DM_DATABASE_CORRUPT_OR_MISSING: u32 = 1057;
/// Event 1066.
pub const RES_DISK_CORRUPT_DISK: u32 = 1066;
/// Event 1068.
pub const RES_SMB_SHARE_CANT_ADD: u32 = 1068;
/// Event 1069.
pub const RCM_RESOURCE_FAILURE: u32 = 1069;
/// Event 1070.
pub const NM_EVENT_BEGIN_JOIN_FAILED: u32 = 1070;
/// Event 1071.
pub const RCM_RESOURCE_ONLINE_BLOCKED_BY_LOCKED_MODE: u32 = 1071;
/// Event 1073.
pub const CS_EVENT_INCONSISTENCY_HALT: u32 = 1073;
/// Event 1077.
pub const RES_IPADDR_IPV4_ADDRESS_INTERFACE_FAILED: u32 = 1077;
/// Event 1080.
pub const CS_DISKWRITE_FAILURE: u32 = 1080;
/// Event 1090.
pub const CS_EVENT_REG_OPERATION_FAILED: u32 = 1090;
/// Event 1092.
pub const NM_EVENT_MM_FORM_FAILED: u32 = 1092;
/// Event 1093.
pub const NM_EVENT_NODE_NOT_MEMBER: u32 = 1093;
/// Event 1105.
pub const CS_EVENT_RPC_INIT_FAILED: u32 = 1105;
/// Event 1121.
pub const CP_CRYPTO_CKPT_RESTORE_FAILED: u32 = 1121;
/// Event 1125.
pub const TM_EVENT_CLUSTER_NETINTERFACE_UP: u32 = 1125;
/// Event 1126.
pub const TM_EVENT_CLUSTER_NETINTERFACE_UNREACHABLE: u32 = 1126;
/// Event 1127.
pub const TM_EVENT_CLUSTER_NETINTERFACE_FAILED: u32 = 1127;
/// Event 1128.
pub const TM_EVENT_CLUSTER_NETWORK_UP: u32 = 1128;
/// Event 1129.
pub const TM_EVENT_CLUSTER_NETWORK_PARTITIONED: u32 = 1129;
/// Event 1130.
pub const TM_EVENT_CLUSTER_NETWORK_DOWN: u32 = 1130;
/// Event 1135.
pub const EVENT_NODE_DOWN: u32 = 1135;
/// Event 1137.
pub const RCM_DRAIN_MOVE_FAILED: u32 = 1137;
/// Event 1146.
pub const RCM_EVENT_RESMON_DIED: u32 = 1146;
/// Event 1155.
pub const RCM_EVENT_EXITED_QUEUING: u32 = 1155;
/// Event 1177.
pub const MM_EVENT_ARBITRATION_FAILED: u32 = 1177;
/// Event 1181.
pub const NETRES_RESOURCE_START_ERROR: u32 = 1181;
/// Event 1182.
pub const NETRES_RESOURCE_STOP_ERROR: u32 = 1182;
/// Event 1195.
pub const RES_NETNAME_DNS_REGISTRATION_FAILED_STATUS: u32 = 1195;
/// Event 1196.
pub const RES_NETNAME_DNS_REGISTRATION_FAILED: u32 = 1196;
/// Event 1205.
pub const RCM_EVENT_GROUP_FAILED_ONLINE_OFFLINE: u32 = 1205;
/// Event 1215.
pub const RES_NETNAME_NOT_REGISTERED_WITH_RDR: u32 = 1215;
/// Event 1216.
pub const SERVICE_NETNAME_CHANGE_WARNING: u32 = 1216;
/// Event 1223.
pub const RES_IPADDR_INVALID_NETWORK_ROLE: u32 = 1223;
/// Event 1228.
pub const RES_NETNAME_CLONE_FAILURE: u32 = 1228;
/// Event 1230.
pub const RCM_DEADLOCK_OR_CRASH_DETECTED: u32 = 1230;
/// Event 1232.
pub const RES_GENSCRIPT_TIMEOUT: u32 = 1232;
/// Event 1233.
pub const RES_GENSCRIPT_HANGMODE: u32 = 1233;
/// Event 1234.
pub const CLUSTER_EVENT_ACCOUNT_MISSING_PRIVS: u32 = 1234;
/// Event 1240.
pub const RES_IPADDR_OBTAIN_LEASE_FAILED: u32 = 1240;
/// Event 1242.
pub const RES_IPADDR_LEASE_EXPIRED: u32 = 1242;
/// Event 1245.
pub const RES_IPADDR_LEASE_RENEWAL_FAILED: u32 = 1245;
/// Event 1250.
pub const RCM_RESOURCE_EMBEDDED_FAILURE: u32 = 1250;
/// Event 1251.
pub const RCM_GROUP_PREEMPTED: u32 = 1251;
/// Event 1254.
pub const RCM_GROUP_TERMINAL_FAILURE: u32 = 1254;
/// Event 1255.
pub const RCM_RESOURCE_NETWORK_FAILURE: u32 = 1255;
/// Event 1265.
pub const RES_TYPE_CONTROL_TIMED_OUT: u32 = 1265;
/// Event 1282.
pub const SM_EVENT_HANDSHAKE_TIMEOUT: u32 = 1282;
/// Event 1289.
pub const NETFT_ADAPTER_NOT_FOUND: u32 = 1289;
/// Event 1360.
pub const RES_IPADDR_INVALID_NETWORK: u32 = 1360;
/// Event 1361.
pub const RES_IPADDR_MISSING_DEPENDANT: u32 = 1361;
/// Event 1362.
pub const RES_IPADDR_MISSING_DATA: u32 = 1362;
/// Event 1541.
pub const SERVICE_BACKUP_NOQUORUM: u32 = 1541;
/// Event 1542.
pub const SERVICE_PRERESTORE_FAILED: u32 = 1542;
/// Event 1543.
pub const SERVICE_POSTRESTORE_FAILED: u32 = 1543;
/// Event 1544.
pub const SERVICE_VSS_ONABORT: u32 = 1544;
/// Event 1546.
pub const SERVICE_FORM_VERSION_INCOMPATIBLE: u32 = 1546;
/// Event 1547.
pub const SERVICE_CONNECT_VERSION_INCOMPATIBLE: u32 = 1547;
/// Event 1548.
pub const SERVICE_CONNECT_VERSION_COMPATIBLE: u32 = 1548;
/// Event 1553.
pub const SERVICE_NO_NETWORK_CONNECTIVITY: u32 = 1553;
/// Event 1554.
pub const SERVICE_NETWORK_CONNECTIVITY_LOST: u32 = 1554;
/// Event 1556.
pub const SERVICE_UNHANDLED_EXCEPTION_IN_WORKER_THREAD: u32 = 1556;
/// Event 1557.
pub const SERVICE_WITNESS_ATTACH_FAILED: u32 = 1557;
/// Event 1558.
pub const SERVICE_WITNESS_FAILOVER_ATTEMPT: u32 = 1558;
/// Event 1559.
pub const RES_WITNESS_NEW_NODE_CONFLICT: u32 = 1559;
/// Event 1561.
pub const SERVICE_NONSTORAGE_WITNESS_BETTER_TAG: u32 = 1561;
/// Event 1562.
pub const RES_FSW_ALIVEFAILURE: u32 = 1562;
/// Event 1563.
pub const RES_FSW_ONLINEFAILURE: u32 = 1563;
/// Event 1564.
pub const RES_FSW_ARBITRATEFAILURE: u32 = 1564;
/// Event 1566.
pub const RES_NETNAME_TIMEDOUT: u32 = 1566;
/// Event 1567.
pub const SERVICE_FAILED_TO_CHANGE_LOG_SIZE: u32 = 1567;
/// Event 1569.
pub const SERVICE_USING_RESTRICTED_NETWORK: u32 = 1569;
/// Event 1570.
pub const SERVICE_CONNECT_AUTHENTICATION_FAILURE: u32 = 1570;
/// Event 1571.
pub const SERVICE_CONNECT_AUTHORIZAION_FAILURE: u32 = 1571;
/// Event 1572.
pub const SERVICE_NETFT_ROUTE_INITIAL_FAILURE: u32 = 1572;
/// Event 1573.
pub const SERVICE_FORM_WITNESS_FAILED: u32 = 1573;
/// Event 1574.
pub const DM_DATABASE_UNLOAD_FAILED: u32 = 1574;
/// Event 1575.
pub const DM_DATABASE_CORRUPT_OR_MISSING_FIXQUORUM: u32 = 1575;
/// Event 1587.
pub const RES_FILESERVER_FSCHECK_FAILED: u32 = 1587;
/// Event 1592.
pub const CLUSSVC_TCP_RECONNECT_CONNECTION_REESTABLISHED: u32 = 1592;
/// Event 1593.
pub const DM_COULD_NOT_DISCARD_CHANGES: u32 = 1593;
/// Event 1594.
pub const CLUSTER_FUNCTIONAL_LEVEL_UPGRADE_COMPLETE: u32 = 1594;
/// Event 1608.
pub const RES_FILESERVER_LEADER_FAILED: u32 = 1608;
/// Event 1635.
pub const RCM_RESOURCE_FAILURE_INFO_WITH_TYPENAME: u32 = 1635;
/// Event 1652.
pub const SERVICE_TCP_CONNECTION_FAILURE: u32 = 1652;
/// Event 1653.
pub const SERVICE_NO_CONNECTIVITY: u32 = 1653;
/// Event 1658.
pub const RES_CLOUD_WITNESS_CANT_COMMUNICATE_TO_AZURE: u32 = 1658;
/// Event 1664.
pub const CLUSTER_UPGRADE_INCOMPLETE: u32 = 1664;
/// Event 1671.
pub const RES_DISK_ONLINE_SET_ATTRIBUTES_COMPLETED_FAILURE: u32 = 1671;
/// Event 1672.
pub const EVENT_NODE_QUARANTINED: u32 = 1672;
/// Event 1673.
pub const CLUSTER_NODE_ENTERED_ISOLATED_STATE: u32 = 1673;
/// Event 1675.
pub const EVENT_JOINING_NODE_QUARANTINED: u32 = 1675;
/// Event 1676.
pub const EVENT_LOCAL_NODE_QUARANTINED: u32 = 1676;
/// Event 1677.
pub const EVENT_NODE_DRAIN_FAILED: u32 = 1677;
/// Event 1680.
pub const CLUSTER_NODE_EXITED_ISOLATED_STATE: u32 = 1680;
/// Event 1681.
pub const CLUSTER_GROUPS_UNMONITORED_ON_NODE: u32 = 1681;
/// Event 1682.
pub const CLUSTER_GROUP_MOVED_NO_LONGER_UNMONITORED: u32 = 1682;
/// Event 4615.
pub const NODECLEANUP_DISABLE_CLUSTER_SERVICE_FAILED: u32 = 4615;
/// Event 4618.
pub const NODECLEANUP_RESET_CLUSTER_REGISTRY_ENTRIES_FAILED: u32 = 4618;
/// Event 4620.
pub const NODECLEANUP_UNLOAD_CLUSTER_HIVE_FAILED: u32 = 4620;
/// Event 4621.
pub const NODECLEANUP_SUCCESS: u32 = 4621;
/// Event 4622.
pub const NODECLEANUP_ERRORS: u32 = 4622;
/// Event 4868.
pub const UNABLE_TO_START_AUTOLOGGER: u32 = 4868;
/// Event 4869.
pub const NETFT_WATCHDOG_PROCESS_HUNG: u32 = 4869;
/// Event 4870.
pub const NETFT_WATCHDOG_PROCESS_TERMINATED: u32 = 4870;
/// Event 4873.
pub const NETFT_CLUSSVC_TERMINATE_BECAUSE_OF_WATCHDOG: u32 = 4873;
/// Event 5120.
pub const DCM_VOLUME_AUTO_PAUSE_AFTER_FAILURE: u32 = 5120;
/// Event 5121.
pub const DCM_VOLUME_NO_DIRECT_IO_DUE_TO_FAILURE: u32 = 5121;
/// Event 5142.
pub const DCM_VOLUME_NO_ACCESS: u32 = 5142;
/// Event 5377.
pub const OPERATION_EXCEEDED_TIMEOUT: u32 = 5377;
/// Event 5394.
pub const POOL_ONLINE_WARNINGS: u32 = 5394;
/// Event 5395.
pub const RCM_GROUP_AUTO_MOVE_STORAGE_POOL: u32 = 5395;
/// Event 5396.
pub const TWO_PARTITIONS_HAVE_QUORUM: u32 = 5396;
/// Event 5398.
pub const NM_EVENT_CLUSTER_FAILED_TO_FORM: u32 = 5398;
