/* Handles, callbacks and structures of the functions of the cluster API. */
#ifndef WOLFDEN_CLUSAPI_OBJECTS_H
#define WOLFDEN_CLUSAPI_OBJECTS_H

#include "wolfden_types.h"
#include "clusapi_enums.h"

/* Handles: opaque, and a type of its own for each kind, so that a compiler tells them apart. */
typedef struct _HCLUSTER *HCLUSTER;
typedef struct _HNODE *HNODE;
typedef struct _HGROUP *HGROUP;
typedef struct _HRESOURCE *HRESOURCE;
typedef struct _HNETWORK *HNETWORK;
typedef struct _HNETINTERFACE *HNETINTERFACE;
typedef struct _HGROUPSET *HGROUPSET;
typedef struct _HCHANGE *HCHANGE;
typedef struct _HCLUSENUM *HCLUSENUM;
typedef struct _HCLUSENUMEX *HCLUSENUMEX;
typedef struct _HGROUPENUM *HGROUPENUM;
typedef struct _HGROUPENUMEX *HGROUPENUMEX;
typedef struct _HRESENUM *HRESENUM;
typedef struct _HRESENUMEX *HRESENUMEX;
typedef struct _HRESTYPEENUM *HRESTYPEENUM;
typedef struct _HNODEENUM *HNODEENUM;
typedef struct _HNODEENUMEX *HNODEENUMEX;
typedef struct _HNETWORKENUM *HNETWORKENUM;
typedef struct _HNETINTERFACEENUM *HNETINTERFACEENUM;
typedef struct _HGROUPSETENUM *HGROUPSETENUM;
typedef struct _HREGBATCH *HREGBATCH;
typedef struct _HREGREADBATCH *HREGREADBATCH;
typedef struct _HREGREADBATCHREPLY *HREGREADBATCHREPLY;
typedef struct _HREGBATCHPORT *HREGBATCHPORT;
typedef struct _HREGBATCHNOTIFICATION *HREGBATCHNOTIFICATION;
typedef struct _HKEYVALUESTORE *HKEYVALUESTORE;
typedef struct _HKEYVALUEBATCH *HKEYVALUEBATCH;
typedef struct _HKEYVALUEBATCHNOTIFICATION *HKEYVALUEBATCHNOTIFICATION;
typedef struct _HKEYVALUEREADBATCH *HKEYVALUEREADBATCH;
typedef struct _HKEYVALUEREADBATCHREPLY *HKEYVALUEREADBATCHREPLY;

/* Pointers to, and short names of, some enumerations. */
typedef CLUSGROUP_TYPE *PCLUSGROUP_TYPE;
typedef CLUSTER_CLOUD_TYPE *PCLUSTER_CLOUD_TYPE;
typedef CLUSTER_CSV_VOLUME_FAULT_STATE *PCLUSTER_CSV_VOLUME_FAULT_STATE;
typedef CLUSTER_MGMT_POINT_RESTYPE *PCLUSTER_MGMT_POINT_RESTYPE;
typedef CLUSTER_SHARED_VOLUME_BACKUP_STATE *PCLUSTER_SHARED_VOLUME_BACKUP_STATE;
typedef CLUSTER_SHARED_VOLUME_RENAME_INPUT_TYPE *PCLUSTER_SHARED_VOLUME_RENAME_INPUT_TYPE;
typedef CLUSTER_SHARED_VOLUME_STATE *PCLUSTER_SHARED_VOLUME_STATE;
typedef FAILURE_TYPE *PFAILURE_TYPE;
typedef FILESHARE_CHANGE_ENUM *PFILESHARE_CHANGE_ENUM;
typedef LOG_LEVEL *PLOG_LEVEL;
typedef MAINTENANCE_MODE_TYPE_ENUM *PMAINTENANCE_MODE_TYPE_ENUM;
typedef RESDLL_CONTEXT_OPERATION_TYPE *PRESDLL_CONTEXT_OPERATION_TYPE;
typedef SR_DISK_REPLICATION_ELIGIBLE *PSR_DISK_REPLICATION_ELIGIBLE;
typedef SR_REPLICATED_DISK_TYPE *PSR_REPLICATED_DISK_TYPE;
typedef VM_RESDLL_CONTEXT *PVM_RESDLL_CONTEXT;
typedef CLUSTER_GROUP_AUTOFAILBACK_TYPE CGAFT;
typedef CLUSTER_RESOURCE_RESTART_ACTION CRRA;

/* Callbacks that supply a reason for a call that has none, or receive progress while a cluster is
 * created or its functional level changes. */
typedef BOOL(WINAPI *PCLUSAPI_PFN_REASON_HANDLER)(LPVOID lpParameter, HCLUSTER hCluster,
                                                  LPWSTR szReason, LPDWORD lpcchReason);
typedef BOOL(WINAPI *PCLUSTER_SETUP_PROGRESS_CALLBACK)(PVOID pvCallbackArg,
                                                       CLUSTER_SETUP_PHASE eSetupPhase,
                                                       CLUSTER_SETUP_PHASE_TYPE ePhaseType,
                                                       CLUSTER_SETUP_PHASE_SEVERITY ePhaseSeverity,
                                                       DWORD dwPercentComplete,
                                                       PCWSTR lpszObjectName, DWORD dwStatus);
typedef BOOL(WINAPI *PCLUSTER_UPGRADE_PROGRESS_CALLBACK)(PVOID pvCallbackArg,
                                                         CLUSTER_UPGRADE_PHASE eUpgradePhase);

/* The Windows NT 4 form of CLUSTERVERSIONINFO. */
typedef struct CLUSTERVERSIONINFO_NT4 {
    DWORD dwVersionInfoSize;
    WORD MajorVersion;
    WORD MinorVersion;
    WORD BuildNumber;
    WCHAR szVendorId[64];
    WCHAR szCSDVersion[64];
} CLUSTERVERSIONINFO_NT4, *PCLUSTERVERSIONINFO_NT4;

/* The version that GetClusterInformation returns; dwVersionInfoSize is set by the caller. */
typedef struct CLUSTERVERSIONINFO {
    DWORD dwVersionInfoSize;
    WORD MajorVersion;
    WORD MinorVersion;
    WORD BuildNumber;
    WCHAR szVendorId[64];
    WCHAR szCSDVersion[64];
    DWORD dwClusterHighestVersion;
    DWORD dwClusterLowestVersion;
    DWORD dwFlags;
    DWORD dwReserved;
} CLUSTERVERSIONINFO, *LPCLUSTERVERSIONINFO, *PCLUSTERVERSIONINFO;

/* How a Cluster service starts. */
typedef struct CLUS_STARTING_PARAMS {
    DWORD dwSize;
    BOOL bForm;
    BOOL bFirst;
} CLUS_STARTING_PARAMS, *PCLUS_STARTING_PARAMS;

/* A command of a batch notification. */
typedef struct _CLUSTER_BATCH_COMMAND {
    CLUSTER_REG_COMMAND Command;
    DWORD dwOptions;
    LPCWSTR wzName;
    const BYTE *lpData;
    DWORD cbData;
} CLUSTER_BATCH_COMMAND;

/* An answer to a batch of reads. */
typedef struct _CLUSTER_READ_BATCH_COMMAND {
    CLUSTER_REG_COMMAND Command;
    DWORD dwOptions;
    LPCWSTR wzSubkeyName;
    LPCWSTR wzValueName;
    const BYTE *lpData;
    DWORD cbData;
} CLUSTER_READ_BATCH_COMMAND;

/* An object of ClusterEnumEx and ClusterNodeEnumEx; texts follow in the same buffer. */
typedef struct _CLUSTER_ENUM_ITEM {
    DWORD dwVersion;
    DWORD dwType;
    DWORD cbId;
    LPWSTR lpszId;
    DWORD cbName;
    LPWSTR lpszName;
} CLUSTER_ENUM_ITEM, *PCLUSTER_ENUM_ITEM;

/* Input of CreateClusterGroupEx. */
typedef struct _CLUSTER_CREATE_GROUP_INFO {
    DWORD dwVersion;
    CLUSGROUP_TYPE groupType;
} CLUSTER_CREATE_GROUP_INFO, *PCLUSTER_CREATE_GROUP_INFO;

/* The result of a password change on one node. */
typedef struct CLUSTER_SET_PASSWORD_STATUS {
    DWORD NodeId;
    BOOLEAN SetAttempted;
    DWORD ReturnStatus;
} CLUSTER_SET_PASSWORD_STATUS, *PCLUSTER_SET_PASSWORD_STATUS;

/* An address of a new cluster. */
typedef struct _CLUSTER_IP_ENTRY {
    PCWSTR lpszIpAddress;
    DWORD dwPrefixLength;
} CLUSTER_IP_ENTRY, *PCLUSTER_IP_ENTRY;

/* Input of CreateCluster. */
typedef struct _CREATE_CLUSTER_CONFIG {
    DWORD dwVersion;
    PCWSTR lpszClusterName;
    DWORD cNodes;
    PCWSTR *ppszNodeNames;
    DWORD cIpEntries;
    PCLUSTER_IP_ENTRY pIpEntries;
    BOOLEAN fEmptyCluster;
    CLUSTER_MGMT_POINT_TYPE managementPointType;
    CLUSTER_MGMT_POINT_RESTYPE managementPointResType;
    PCWSTR pszUserName;
    PCWSTR pszPassword;
    PCWSTR pszDomain;
} CREATE_CLUSTER_CONFIG, *PCREATE_CLUSTER_CONFIG;

/* Input of CreateClusterNameAccount. */
typedef struct _CREATE_CLUSTER_NAME_ACCOUNT {
    DWORD dwVersion;
    PCWSTR lpszClusterName;
    DWORD dwFlags;
    PCWSTR pszUserName;
    PCWSTR pszPassword;
    PCWSTR pszDomain;
    CLUSTER_MGMT_POINT_TYPE managementPointType;
    CLUSTER_MGMT_POINT_RESTYPE managementPointResType;
    BOOLEAN bUpgradeVCOs;
} CREATE_CLUSTER_NAME_ACCOUNT, *PCREATE_CLUSTER_NAME_ACCOUNT;

/* Input of RepairClusterNameAccount. */
typedef struct _REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG {
    DWORD dwVersion;
    DWORD dwFlags;
    PCWSTR pszUserName;
    PCWSTR pszPassword;
    PCWSTR pszDomain;
} REPAIR_CLUSTER_NAME_ACCOUNT_CONFIG, *PREPAIR_CLUSTER_NAME_ACCOUNT_CONFIG;

/* What ClusapiSetReasonHandler sets. */
typedef struct _CLUSAPI_REASON_HANDLER {
    LPVOID lpParameter;
    PCLUSAPI_PFN_REASON_HANDLER pfnHandler;
} CLUSAPI_REASON_HANDLER, *PCLUSAPI_REASON_HANDLER;

/* An object type with the filter bits of that type, for notification ports of version 2. */
typedef struct _NOTIFY_FILTER_AND_TYPE {
    DWORD dwObjectType;
    LONGLONG FilterFlags;
} NOTIFY_FILTER_AND_TYPE, *PNOTIFY_FILTER_AND_TYPE;

/* Who is up, as bits. */
typedef struct _CLUSTER_MEMBERSHIP_INFO {
    BOOL HasQuorum;
    DWORD UpnodesSize;
    BYTE Upnodes[1];
} CLUSTER_MEMBERSHIP_INFO, *PCLUSTER_MEMBERSHIP_INFO;

/* Input of CreateClusterAvailabilitySet. */
typedef struct CLUSTER_AVAILABILITY_SET_CONFIG {
    DWORD dwVersion;
    DWORD dwUpdateDomains;
    DWORD dwFaultDomains;
    BOOL bReserveSpareNode;
} CLUSTER_AVAILABILITY_SET_CONFIG, *PCLUSTER_AVAILABILITY_SET_CONFIG;

/* A group of ClusterGroupEnumEx. */
typedef struct _CLUSTER_GROUP_ENUM_ITEM {
    DWORD dwVersion;
    DWORD cbId;
    LPWSTR lpszId;
    DWORD cbName;
    LPWSTR lpszName;
    CLUSTER_GROUP_STATE state;
    DWORD cbOwnerNode;
    LPWSTR lpszOwnerNode;
    DWORD dwFlags;
    DWORD cbProperties;
    PVOID pProperties;
    DWORD cbRoProperties;
    PVOID pRoProperties;
} CLUSTER_GROUP_ENUM_ITEM, *PCLUSTER_GROUP_ENUM_ITEM;

/* A resource of ClusterResourceEnumEx. */
typedef struct _CLUSTER_RESOURCE_ENUM_ITEM {
    DWORD dwVersion;
    DWORD cbId;
    LPWSTR lpszId;
    DWORD cbName;
    LPWSTR lpszName;
    DWORD cbOwnerGroupName;
    LPWSTR lpszOwnerGroupName;
    DWORD cbOwnerGroupId;
    LPWSTR lpszOwnerGroupId;
    DWORD cbProperties;
    PVOID pProperties;
    DWORD cbRoProperties;
    PVOID pRoProperties;
} CLUSTER_RESOURCE_ENUM_ITEM, *PCLUSTER_RESOURCE_ENUM_ITEM;

#endif
