/* The input and output of the other control codes, and a pointer for every kind of value. */
#ifndef WOLFDEN_CLUSAPI_STRUCTURES_H
#define WOLFDEN_CLUSAPI_STRUCTURES_H

#pragma GCC system_header

#include "wolfden_types.h"
#include "clusapi_storage.h"

/* Input of CLUSCTL_RESOURCE_STATE_CHANGE_REASON. */
typedef struct _CLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT {
    DWORD dwSize;
    DWORD dwVersion;
    CLUSTER_RESOURCE_STATE_CHANGE_REASON eReason;
} CLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT, *PCLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT;

/* Input of VALIDATE_PATH. */
typedef struct _CLUSTER_VALIDATE_PATH {
    WCHAR szPath[1];
} CLUSTER_VALIDATE_PATH, *PCLUSTER_VALIDATE_PATH;

/* Input of VALIDATE_DIRECTORY. */
typedef struct _CLUSTER_VALIDATE_DIRECTORY {
    WCHAR szPath[1];
} CLUSTER_VALIDATE_DIRECTORY, *PCLUSTER_VALIDATE_DIRECTORY;

/* Input of VALIDATE_NETNAME. */
typedef struct _CLUSTER_VALIDATE_NETNAME {
    WCHAR szNetworkName[1];
} CLUSTER_VALIDATE_NETNAME, *PCLUSTER_VALIDATE_NETNAME;

/* A group's remaining failover attempts. The period is in hours. */
typedef struct GROUP_FAILURE_INFO {
    DWORD dwFailoverAttemptsRemaining;
    DWORD dwFailoverPeriodRemaining;
} GROUP_FAILURE_INFO, *PGROUP_FAILURE_INFO;

/* Answer to GET_FAILURE_INFO of a group. Wolfden has none: ERROR_INVALID_FUNCTION. */
typedef struct GROUP_FAILURE_INFO_BUFFER {
    DWORD dwVersion;
    GROUP_FAILURE_INFO Info;
} GROUP_FAILURE_INFO_BUFFER, *PGROUP_FAILURE_INFO_BUFFER;

/* A resource's remaining restart attempts. The period is in seconds. */
typedef struct RESOURCE_FAILURE_INFO {
    DWORD dwRestartAttemptsRemaining;
    DWORD dwRestartPeriodRemaining;
} RESOURCE_FAILURE_INFO, *PRESOURCE_FAILURE_INFO;

/* Answer to GET_FAILURE_INFO of a resource. Wolfden has none: ERROR_INVALID_FUNCTION. */
typedef struct RESOURCE_FAILURE_INFO_BUFFER {
    DWORD dwVersion;
    RESOURCE_FAILURE_INFO Info;
} RESOURCE_FAILURE_INFO_BUFFER, *PRESOURCE_FAILURE_INFO_BUFFER;

/* Whether a failure is final, and the rest of the restart period in seconds. Wolfden never hands it
 * out. */
typedef struct RESOURCE_TERMINAL_FAILURE_INFO_BUFFER {
    BOOL isTerminalFailure;
    DWORD restartPeriodRemaining;
} RESOURCE_TERMINAL_FAILURE_INFO_BUFFER, *PRESOURCE_TERMINAL_FAILURE_INFO_BUFFER;

/* Network functions of a node for virtual machines. */
typedef struct NodeSriovInfo {
    DWORD VFTotal;
    DWORD VFUsed;
    DWORD QPTotal;
    DWORD QPUsed;
} NodeSriovInfo;

/* Input of FORCE_QUORUM. */
typedef struct CLUS_FORCE_QUORUM_INFO {
    DWORD dwSize;
    DWORD dwNodeBitMask;
    DWORD dwMaxNumberofNodes;
    WCHAR multiszNodeList[1];
} CLUS_FORCE_QUORUM_INFO, *PCLUS_FORCE_QUORUM_INFO;

/* Input of NETNAME_GET_VIRTUAL_SERVER_TOKEN. */
typedef struct CLUS_NETNAME_VS_TOKEN_INFO {
    DWORD ProcessID;
    DWORD DesiredAccess;
    BOOL InheritHandle;
} CLUS_NETNAME_VS_TOKEN_INFO, *PCLUS_NETNAME_VS_TOKEN_INFO;
typedef CLUS_NETNAME_VS_TOKEN_INFO CLUS_VS_TOKEN_INFO, *PCLUS_VS_TOKEN_INFO;

/* Account of a network name. */
typedef struct CLUS_NETNAME_PWD_INFO {
    DWORD Flags;
    WCHAR Password[16];
    WCHAR CreatingDC[258];
    WCHAR ObjectGuid[64];
} CLUS_NETNAME_PWD_INFO, *PCLUS_NETNAME_PWD_INFO;
typedef CLUS_NETNAME_PWD_INFO CLUS_RLUA_PWD_INFO, *PCLUS_RLUA_PWD_INFO;

/* The same with room for a long password. */
typedef struct CLUS_NETNAME_PWD_INFOEX {
    DWORD Flags;
    WCHAR Password[128];
    WCHAR CreatingDC[258];
    WCHAR ObjectGuid[64];
} CLUS_NETNAME_PWD_INFOEX, *PCLUS_NETNAME_PWD_INFOEX;
typedef CLUS_NETNAME_PWD_INFOEX CLUS_RLUA_PWD_INFOEX, *PCLUS_RLUA_PWD_INFOEX;

/* State of the leader of a distributed network name. */
typedef struct CLUS_DNN_LEADER_STATUS {
    BOOL IsOnline;
    BOOL IsFileServerPresent;
} CLUS_DNN_LEADER_STATUS, *PCLUS_DNN_LEADER_STATUS;

/* State of a clone at a node. */
typedef struct CLUS_DNN_SODAFS_CLONE_STATUS {
    DWORD NodeId;
    CLUSTER_RESOURCE_STATE Status;
} CLUS_DNN_SODAFS_CLONE_STATUS, *PCLUS_DNN_SODAFS_CLONE_STATUS;

/* An address at a node. */
typedef struct CLUS_NETNAME_IP_INFO_ENTRY {
    DWORD NodeId;
    DWORD AddressSize;
    BYTE Address[1];
} CLUS_NETNAME_IP_INFO_ENTRY, *PCLUS_NETNAME_IP_INFO_ENTRY;

/* Addresses of a network name. */
typedef struct CLUS_NETNAME_IP_INFO_FOR_MULTICHANNEL {
    WCHAR szName[64];
    DWORD NumEntries;
    CLUS_NETNAME_IP_INFO_ENTRY IpInfo[1];
} CLUS_NETNAME_IP_INFO_FOR_MULTICHANNEL, *PCLUS_NETNAME_IP_INFO_FOR_MULTICHANNEL;

/* Maintenance mode of a disk. */
typedef struct CLUS_MAINTENANCE_MODE_INFO {
    BOOL InMaintenance;
} CLUS_MAINTENANCE_MODE_INFO, *PCLUS_MAINTENANCE_MODE_INFO;

/* The same with its kind. */
typedef struct _CLUS_MAINTENANCE_MODE_INFOEX {
    BOOL InMaintenance;
    MAINTENANCE_MODE_TYPE_ENUM MaintainenceModeType;
    CLUSTER_RESOURCE_STATE InternalState;
    DWORD Signature;
} CLUS_MAINTENANCE_MODE_INFOEX, *PCLUS_MAINTENANCE_MODE_INFOEX;

/* Extended input of SET_MAINTENANCE_MODE. */
typedef struct _CLUS_SET_MAINTENANCE_MODE_INPUT {
    BOOL InMaintenance;
    DWORD ExtraParameterSize;
    BYTE ExtraParameter[1];
} CLUS_SET_MAINTENANCE_MODE_INPUT, *PCLUS_SET_MAINTENANCE_MODE_INPUT;

/* Input of PROVIDER_STATE_CHANGE. */
typedef struct _CLUS_PROVIDER_STATE_CHANGE_INFO {
    DWORD dwSize;
    CLUSTER_RESOURCE_STATE resourceState;
    WCHAR szProviderId[1];
} CLUS_PROVIDER_STATE_CHANGE_INFO, *PCLUS_PROVIDER_STATE_CHANGE_INFO;

/* Input for creating an infrastructure file server. */
typedef struct _CLUS_CREATE_INFRASTRUCTURE_FILESERVER_INPUT {
    WCHAR FileServerName[16];
} CLUS_CREATE_INFRASTRUCTURE_FILESERVER_INPUT, *PCLUS_CREATE_INFRASTRUCTURE_FILESERVER_INPUT;

/* Its answer. */
typedef struct _CLUS_CREATE_INFRASTRUCTURE_FILESERVER_OUTPUT {
    WCHAR FileServerName[260];
} CLUS_CREATE_INFRASTRUCTURE_FILESERVER_OUTPUT, *PCLUS_CREATE_INFRASTRUCTURE_FILESERVER_OUTPUT;

/* A change of a share. */
typedef struct _FILESHARE_CHANGE {
    FILESHARE_CHANGE_ENUM Change;
    WCHAR ShareName[84];
} FILESHARE_CHANGE, *PFILESHARE_CHANGE;

/* Several of them. */
typedef struct _FILESHARE_CHANGE_LIST {
    DWORD NumEntries;
    FILESHARE_CHANGE ChangeEntry[0];
} FILESHARE_CHANGE_LIST, *PFILESHARE_CHANGE_LIST;

/* Answer to CLUSCTL_GROUP_GET_LAST_MOVE_TIME. */
typedef struct _CLUSCTL_GROUP_GET_LAST_MOVE_TIME_OUTPUT {
    ULONGLONG GetTickCount64;
    SYSTEMTIME GetSystemTime;
    DWORD NodeId;
} CLUSCTL_GROUP_GET_LAST_MOVE_TIME_OUTPUT, *PCLUSCTL_GROUP_GET_LAST_MOVE_TIME_OUTPUT;

/* A cursor into a value list or property list: one pointer for every kind of entry. */
typedef union CLUSPROP_BUFFER_HELPER {
    BYTE *pb;
    WORD *pw;
    DWORD *pdw;
    LONG *pl;
    LPWSTR psz;
    PCLUSPROP_LIST pList;
    PCLUSPROP_SYNTAX pSyntax;
    PCLUSPROP_PROPERTY_NAME pName;
    PCLUSPROP_VALUE pValue;
    PCLUSPROP_BINARY pBinaryValue;
    PCLUSPROP_WORD pWordValue;
    PCLUSPROP_DWORD pDwordValue;
    PCLUSPROP_LONG pLongValue;
    PCLUSPROP_ULARGE_INTEGER pULargeIntegerValue;
    PCLUSPROP_LARGE_INTEGER pLargeIntegerValue;
    PCLUSPROP_SZ pStringValue;
    PCLUSPROP_MULTI_SZ pMultiSzValue;
    PCLUSPROP_SECURITY_DESCRIPTOR pSecurityDescriptor;
    PCLUSPROP_RESOURCE_CLASS pResourceClassValue;
    PCLUSPROP_RESOURCE_CLASS_INFO pResourceClassInfoValue;
    PCLUSPROP_DISK_SIGNATURE pDiskSignatureValue;
    PCLUSPROP_SCSI_ADDRESS pScsiAddressValue;
    PCLUSPROP_DISK_NUMBER pDiskNumberValue;
    PCLUSPROP_PARTITION_INFO pPartitionInfoValue;
    PCLUSPROP_REQUIRED_DEPENDENCY pRequiredDependencyValue;
    PCLUSPROP_PARTITION_INFO_EX pPartitionInfoValueEx;
    PCLUSPROP_PARTITION_INFO_EX2 pPartitionInfoValueEx2;
    PCLUSPROP_FILETIME pFileTimeValue;
} CLUSPROP_BUFFER_HELPER, *PCLUSPROP_BUFFER_HELPER;

#endif
