/* The interface between a resource DLL and the Resource Monitor, and the resource utilities: source
 * compatible with <resapi.h> of the Windows SDK.
 *
 * Written for Wolfden: names, numbers and layouts are those of the SDK, but the text is original. A
 * library exports Startup or StartupEx. tests/headers compares every size, offset and number with
 * the published bindings of the SDK, using every compiler. */
#ifndef _RESAPI_
#define _RESAPI_

#include "clusapi.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Marks Startup as exported. This macro is not in the SDK. On Windows, a .def file also works. */
#ifdef _WIN32
#define RESAPI_EXPORT __declspec(dllexport)
#else
#define RESAPI_EXPORT __attribute__((visibility("default")))
#endif

/* What Open returned: the library's own name for an instance. NULL means that Open failed. */
typedef PVOID RESID;
/* The monitor's name for an instance, good only for callbacks. */
typedef HANDLE RESOURCE_HANDLE;
/* The monitor's names for control calls that finish later. */
typedef INT64 PRES_CTL_CTX;
typedef INT64 PRESTYPE_CTL_CTX;
typedef struct _HCLUSCRYPTPROVIDER *HCLUSCRYPTPROVIDER;

/* Two more states that StartupEx libraries may report: not on this node, and not on any. */
#define ClusterResourceCannotComeOnlineOnThisNode ((CLUSTER_RESOURCE_STATE)127)
#define ClusterResourceCannotComeOnlineOnAnyNode ((CLUSTER_RESOURCE_STATE)126)

/* Status report of version 1. Set everything to zero first. */
typedef struct RESOURCE_STATUS {
    CLUSTER_RESOURCE_STATE ResourceState;
    DWORD CheckPoint; /* greater with each pending report */
    DWORD WaitHint;   /* not used; PendingTimeout of the resource counts */
    HANDLE EventHandle;
} RESOURCE_STATUS, *PRESOURCE_STATUS;

/* Memory of a node. */
typedef struct NodeUtilizationInfoElement {
    ULONGLONG Id;
    ULONGLONG AvailableMemory;
    ULONGLONG AvailableMemoryAfterReclamation;
} NodeUtilizationInfoElement;

/* Memory that a resource uses. */
typedef struct ResourceUtilizationInfoElement {
    ULONGLONG PhysicalNumaId;
    ULONGLONG CurrentMemory;
} ResourceUtilizationInfoElement;

/* Input of GET_OPERATION_CONTEXT. */
typedef struct GET_OPERATION_CONTEXT_PARAMS {
    DWORD Size;
    DWORD Version;
    RESDLL_CONTEXT_OPERATION_TYPE Type;
    DWORD Priority;
} GET_OPERATION_CONTEXT_PARAMS, *PGET_OPERATION_CONTEXT_PARAMS;

/* Status report of version 2 and later. */
typedef struct RESOURCE_STATUS_EX {
    CLUSTER_RESOURCE_STATE ResourceState;
    DWORD CheckPoint;
    HANDLE EventHandle;
    DWORD ApplicationSpecificErrorCode;
    DWORD Flags;
    DWORD WaitHint; /* not used */
} RESOURCE_STATUS_EX, *PRESOURCE_STATUS_EX;

/* Default and range of a 64-bit property with sign. */
typedef struct RESUTIL_LARGEINT_DATA {
    LARGE_INTEGER Default;
    LARGE_INTEGER Minimum;
    LARGE_INTEGER Maximum;
} RESUTIL_LARGEINT_DATA, *PRESUTIL_LARGEINT_DATA;

/* Default and range of a 64-bit property. */
typedef struct RESUTIL_ULARGEINT_DATA {
    ULARGE_INTEGER Default;
    ULARGE_INTEGER Minimum;
    ULARGE_INTEGER Maximum;
} RESUTIL_ULARGEINT_DATA, *PRESUTIL_ULARGEINT_DATA;

/* Default and range of a time. */
typedef struct RESUTIL_FILETIME_DATA {
    FILETIME Default;
    FILETIME Minimum;
    FILETIME Maximum;
} RESUTIL_FILETIME_DATA, *PRESUTIL_FILETIME_DATA;

/* One property of a table; the table ends with an item whose Name is NULL. */
typedef struct RESUTIL_PROPERTY_ITEM {
    LPWSTR Name;
    LPWSTR KeyName;
    DWORD Format;
    union {
        DWORD_PTR DefaultPtr;
        DWORD Default;
        LPVOID lpDefault;
        PRESUTIL_LARGEINT_DATA LargeIntData;
        PRESUTIL_ULARGEINT_DATA ULargeIntData;
        PRESUTIL_FILETIME_DATA FileTimeData;
    };
    DWORD Minimum;
    DWORD Maximum;
    DWORD Flags;
    DWORD Offset;
} RESUTIL_PROPERTY_ITEM, *PRESUTIL_PROPERTY_ITEM;

/* The state that a Resource Monitor reports to the Cluster service. */
typedef struct MONITOR_STATE {
    LARGE_INTEGER LastUpdate;
    RESOURCE_MONITOR_STATE State;
    HANDLE ActiveResource;
    BOOL ResmonStop;
} MONITOR_STATE, *PMONITOR_STATE;

/* Input of CLUSTER_UPGRADED. */
typedef struct POST_UPGRADE_VERSION_INFO {
    DWORD newMajorVersion;
    DWORD newUpgradeVersion;
    DWORD oldMajorVersion;
    DWORD oldUpgradeVersion;
    DWORD reserved;
} POST_UPGRADE_VERSION_INFO, *PPOST_UPGRADE_VERSION_INFO;

/* A fault of ClusGetClusterHealthFaults. */
typedef struct _CLUSTER_HEALTH_FAULT {
    LPWSTR Id;
    DWORD ErrorType;
    DWORD ErrorCode;
    LPWSTR Description;
    LPWSTR Provider;
    DWORD Flags;
    DWORD Reserved;
} CLUSTER_HEALTH_FAULT, *PCLUSTER_HEALTH_FAULT;

/* All faults. */
typedef struct _CLUSTER_HEALTH_FAULT_ARRAY {
    DWORD numFaults;
    CLUSTER_HEALTH_FAULT *faults;
} CLUSTER_HEALTH_FAULT_ARRAY, *PCLUSTER_HEALTH_FAULT_ARRAY;

/* Worker of ClusWorkerCreate. */
typedef struct CLUS_WORKER {
    HANDLE hThread;
    BOOL Terminate;
} CLUS_WORKER, *PCLUS_WORKER;

/* The tag of a copy of the cluster registry. */
typedef struct _PaxosTagCStruct {
    ULONGLONG __padding__PaxosTagVtable;
    ULONGLONG __padding__NextEpochVtable;
    ULONGLONG __padding__NextEpoch_DateTimeVtable;
    ULONGLONG NextEpoch_DateTime_ticks;
    INT NextEpoch_Value;
    DWORD __padding__BoundryNextEpoch;
    ULONGLONG __padding__EpochVtable;
    ULONGLONG __padding__Epoch_DateTimeVtable;
    ULONGLONG Epoch_DateTime_ticks;
    INT Epoch_Value;
    DWORD __padding__BoundryEpoch;
    INT Sequence;
    DWORD __padding__BoundrySequence;
} PaxosTagCStruct, *PPaxosTagCStruct;

/* A tag and the tag that it replaces. */
typedef struct _WitnessTagUpdateHelper {
    INT Version;
    PaxosTagCStruct paxosToSet;
    PaxosTagCStruct paxosToValidate;
} WitnessTagUpdateHelper;

/* A tag to compare with. */
typedef struct _WitnessTagHelper {
    INT Version;
    PaxosTagCStruct paxosToValidate;
} WitnessTagHelper;

/* Body of a worker. */
typedef DWORD(WINAPI *PWORKER_START_ROUTINE)(PCLUS_WORKER pWorker, LPVOID lpThreadParameter);

/* Called for each object of an enumeration of the resource utilities. */
typedef DWORD(WINAPI *LPRESOURCE_CALLBACK)(HRESOURCE hSelf, HRESOURCE hOther, PVOID pParameter);
typedef DWORD(WINAPI *LPRESOURCE_CALLBACK_EX)(HCLUSTER hCluster, HRESOURCE hSelf, HRESOURCE hOther,
                                              PVOID pParameter);
typedef DWORD(WINAPI *LPGROUP_CALLBACK_EX)(HCLUSTER hCluster, HGROUP hSelf, HGROUP hOther,
                                           PVOID pParameter);
typedef DWORD(WINAPI *LPNODE_CALLBACK)(HCLUSTER hCluster, HNODE hNode, CLUSTER_NODE_STATE state,
                                       PVOID pParameter);

/* Callbacks of the monitor. LogEvent takes a FormatMessage-style text: %1, %2!u! and so on. */
typedef VOID (*PLOG_EVENT_ROUTINE)(RESOURCE_HANDLE ResourceHandle, LOG_LEVEL LogLevel,
                                   LPCWSTR FormatString, ...);
typedef VOID(WINAPI *PQUORUM_RESOURCE_LOST)(RESOURCE_HANDLE Resource);
typedef DWORD(WINAPI *PSET_RESOURCE_STATUS_ROUTINE)(RESOURCE_HANDLE ResourceHandle,
                                                    PRESOURCE_STATUS ResourceStatus);
typedef DWORD(WINAPI *PSET_RESOURCE_STATUS_ROUTINE_EX)(RESOURCE_HANDLE ResourceHandle,
                                                       PRESOURCE_STATUS_EX ResourceStatus);
typedef DWORD(WINAPI *PSET_RESOURCE_LOCKED_MODE_ROUTINE)(RESOURCE_HANDLE ResourceHandle,
                                                         BOOL LockedModeEnabled,
                                                         DWORD LockedModeReason);
typedef DWORD(WINAPI *PSET_RESOURCE_LOCKED_MODE_EX_ROUTINE)(RESOURCE_HANDLE ResourceHandle,
                                                            BOOL LockedModeEnabled,
                                                            DWORD LockedModeReason,
                                                            DWORD LockedModeFlags);
typedef DWORD(WINAPI *PSIGNAL_FAILURE_ROUTINE)(RESOURCE_HANDLE ResourceHandle,
                                               FAILURE_TYPE FailureType,
                                               DWORD ApplicationSpecificErrorCode);
typedef DWORD(WINAPI *PSET_RESOURCE_INMEMORY_NODELOCAL_PROPERTIES_ROUTINE)(
    RESOURCE_HANDLE ResourceHandle, PBYTE PropertyListBuffer, DWORD PropertyListBufferSize);
typedef DWORD(WINAPI *PEND_CONTROL_CALL)(PRES_CTL_CTX context, DWORD status);
typedef DWORD(WINAPI *PEND_TYPE_CONTROL_CALL)(PRESTYPE_CTL_CTX context, DWORD status);
typedef DWORD(WINAPI *PEXTEND_RES_CONTROL_CALL)(PRES_CTL_CTX context, DWORD newTimeoutInMs);
typedef DWORD(WINAPI *PEXTEND_RES_TYPE_CONTROL_CALL)(PRESTYPE_CTL_CTX context,
                                                     DWORD newTimeoutInMs);
typedef DWORD(WINAPI *PRAISE_RES_TYPE_NOTIFICATION)(LPCWSTR resourceType, const BYTE *pPayload,
                                                    DWORD payloadSize);
typedef DWORD(WINAPI *PCHANGE_RESOURCE_PROCESS_FOR_DUMPS)(RESOURCE_HANDLE resource,
                                                          LPCWSTR processName, DWORD processId,
                                                          BOOL isAdd);
typedef DWORD(WINAPI *PCHANGE_RES_TYPE_PROCESS_FOR_DUMPS)(LPCWSTR resourceTypeName,
                                                          LPCWSTR processName, DWORD processId,
                                                          BOOL isAdd);
typedef DWORD(WINAPI *PSET_INTERNAL_STATE)(RESOURCE_HANDLE resource,
                                           CLUSTER_RESOURCE_APPLICATION_STATE stateType,
                                           BOOL active);
typedef DWORD(WINAPI *PREQUEST_DUMP_ROUTINE)(RESOURCE_HANDLE ResourceHandle,
                                             BOOL DumpDueToCallInProgress, DWORD DumpDelayInMs);
typedef DWORD(WINAPI *PSET_RESOURCE_WPR_POLICY_ROUTINE)(RESOURCE_HANDLE ResourceHandle,
                                                        DWORD WprPolicyFlags);
typedef DWORD(WINAPI *PARM_WPR_WATCHDOG_FOR_CURRENT_RESOURCE_CALL_ROUTINE)(
    RESOURCE_HANDLE ResourceHandle, ULONGLONG TimeoutInMs);

/* Entry points of a resource DLL. */
typedef RESID(WINAPI *POPEN_ROUTINE)(LPCWSTR ResourceName, HKEY ResourceKey,
                                     RESOURCE_HANDLE ResourceHandle);
typedef RESID(WINAPI *POPEN_V2_ROUTINE)(LPCWSTR ResourceName, HKEY ResourceKey,
                                        RESOURCE_HANDLE ResourceHandle, DWORD OpenFlags);
typedef VOID(WINAPI *PCLOSE_ROUTINE)(RESID Resource);
typedef DWORD(WINAPI *PONLINE_ROUTINE)(RESID Resource, LPHANDLE EventHandle);
typedef DWORD(WINAPI *PONLINE_V2_ROUTINE)(RESID Resource, LPHANDLE EventHandle, DWORD OnlineFlags,
                                          PBYTE InBuffer, DWORD InBufferSize, DWORD Reserved);
typedef DWORD(WINAPI *POFFLINE_ROUTINE)(RESID Resource);
typedef DWORD(WINAPI *POFFLINE_V2_ROUTINE)(RESID Resource, LPCWSTR DestinationNodeName,
                                           DWORD OfflineFlags, PBYTE InBuffer, DWORD InBufferSize,
                                           DWORD Reserved);
typedef VOID(WINAPI *PTERMINATE_ROUTINE)(RESID Resource);
typedef BOOL(WINAPI *PLOOKS_ALIVE_ROUTINE)(RESID Resource);
typedef BOOL(WINAPI *PIS_ALIVE_ROUTINE)(RESID Resource);
typedef DWORD(WINAPI *PARBITRATE_ROUTINE)(RESID Resource, PQUORUM_RESOURCE_LOST LostQuorumResource);
typedef DWORD(WINAPI *PRELEASE_ROUTINE)(RESID Resource);
typedef DWORD(WINAPI *PRESOURCE_CONTROL_ROUTINE)(RESID Resource, DWORD ControlCode, PVOID InBuffer,
                                                 DWORD InBufferSize, PVOID OutBuffer,
                                                 DWORD OutBufferSize, LPDWORD BytesReturned);
typedef DWORD(WINAPI *PRESOURCE_TYPE_CONTROL_ROUTINE)(LPCWSTR ResourceTypeName, DWORD ControlCode,
                                                      PVOID InBuffer, DWORD InBufferSize,
                                                      PVOID OutBuffer, DWORD OutBufferSize,
                                                      LPDWORD BytesReturned);
typedef DWORD(WINAPI *PCANCEL_ROUTINE)(RESID Resource, DWORD CancelFlags_RESERVED);
typedef DWORD(WINAPI *PBEGIN_RESCALL_ROUTINE)(RESID Resource, DWORD ControlCode, PVOID InBuffer,
                                              DWORD InBufferSize, PVOID OutBuffer,
                                              DWORD OutBufferSize, LPDWORD BytesReturned,
                                              PRES_CTL_CTX Context, PBOOL ReturnedAsynchronously);
typedef DWORD(WINAPI *PBEGIN_RESTYPECALL_ROUTINE)(LPCWSTR ResourceTypeName, DWORD ControlCode,
                                                  PVOID InBuffer, DWORD InBufferSize,
                                                  PVOID OutBuffer, DWORD OutBufferSize,
                                                  LPDWORD BytesReturned, PRESTYPE_CTL_CTX Context,
                                                  PBOOL ReturnedAsynchronously);
typedef DWORD(WINAPI *PBEGIN_RESCALL_AS_USER_ROUTINE)(RESID Resource, HANDLE TokenHandle,
                                                      DWORD ControlCode, PVOID InBuffer,
                                                      DWORD InBufferSize, PVOID OutBuffer,
                                                      DWORD OutBufferSize, LPDWORD BytesReturned,
                                                      PRES_CTL_CTX Context,
                                                      PBOOL ReturnedAsynchronously);
typedef DWORD(WINAPI *PBEGIN_RESTYPECALL_AS_USER_ROUTINE)(
    LPCWSTR ResourceTypeName, HANDLE TokenHandle, DWORD ControlCode, PVOID InBuffer,
    DWORD InBufferSize, PVOID OutBuffer, DWORD OutBufferSize, LPDWORD BytesReturned,
    PRESTYPE_CTL_CTX Context, PBOOL ReturnedAsynchronously);

/* Entry points of version 1. Arbitrate and Release may be NULL, the others not. */
typedef struct CLRES_V1_FUNCTIONS {
    POPEN_ROUTINE Open;
    PCLOSE_ROUTINE Close;
    PONLINE_ROUTINE Online;
    POFFLINE_ROUTINE Offline;
    PTERMINATE_ROUTINE Terminate;
    PLOOKS_ALIVE_ROUTINE LooksAlive;
    PIS_ALIVE_ROUTINE IsAlive;
    PARBITRATE_ROUTINE Arbitrate;
    PRELEASE_ROUTINE Release;
    PRESOURCE_CONTROL_ROUTINE ResourceControl;
    PRESOURCE_TYPE_CONTROL_ROUTINE ResourceTypeControl;
} CLRES_V1_FUNCTIONS, *PCLRES_V1_FUNCTIONS;

/* Entry points of version 2. */
typedef struct CLRES_V2_FUNCTIONS {
    POPEN_V2_ROUTINE Open;
    PCLOSE_ROUTINE Close;
    PONLINE_V2_ROUTINE Online;
    POFFLINE_V2_ROUTINE Offline;
    PTERMINATE_ROUTINE Terminate;
    PLOOKS_ALIVE_ROUTINE LooksAlive;
    PIS_ALIVE_ROUTINE IsAlive;
    PARBITRATE_ROUTINE Arbitrate;
    PRELEASE_ROUTINE Release;
    PRESOURCE_CONTROL_ROUTINE ResourceControl;
    PRESOURCE_TYPE_CONTROL_ROUTINE ResourceTypeControl;
    PCANCEL_ROUTINE Cancel;
} CLRES_V2_FUNCTIONS, *PCLRES_V2_FUNCTIONS;

/* Entry points of version 3. */
typedef struct CLRES_V3_FUNCTIONS {
    POPEN_V2_ROUTINE Open;
    PCLOSE_ROUTINE Close;
    PONLINE_V2_ROUTINE Online;
    POFFLINE_V2_ROUTINE Offline;
    PTERMINATE_ROUTINE Terminate;
    PLOOKS_ALIVE_ROUTINE LooksAlive;
    PIS_ALIVE_ROUTINE IsAlive;
    PARBITRATE_ROUTINE Arbitrate;
    PRELEASE_ROUTINE Release;
    PBEGIN_RESCALL_ROUTINE BeginResourceControl;
    PBEGIN_RESTYPECALL_ROUTINE BeginResourceTypeControl;
    PCANCEL_ROUTINE Cancel;
} CLRES_V3_FUNCTIONS, *PCLRES_V3_FUNCTIONS;

/* Entry points of version 4. */
typedef struct CLRES_V4_FUNCTIONS {
    POPEN_V2_ROUTINE Open;
    PCLOSE_ROUTINE Close;
    PONLINE_V2_ROUTINE Online;
    POFFLINE_V2_ROUTINE Offline;
    PTERMINATE_ROUTINE Terminate;
    PLOOKS_ALIVE_ROUTINE LooksAlive;
    PIS_ALIVE_ROUTINE IsAlive;
    PARBITRATE_ROUTINE Arbitrate;
    PRELEASE_ROUTINE Release;
    PBEGIN_RESCALL_ROUTINE BeginResourceControl;
    PBEGIN_RESTYPECALL_ROUTINE BeginResourceTypeControl;
    PCANCEL_ROUTINE Cancel;
    PBEGIN_RESCALL_AS_USER_ROUTINE BeginResourceControlAsUser;
    PBEGIN_RESTYPECALL_AS_USER_ROUTINE BeginResourceTypeControlAsUser;
} CLRES_V4_FUNCTIONS, *PCLRES_V4_FUNCTIONS;

/* What Startup returns: one static table per resource type. TableSize is the size of the valid
 * member alone. */
typedef struct CLRES_FUNCTION_TABLE {
    DWORD TableSize;
    DWORD Version;
    union {
        CLRES_V1_FUNCTIONS V1Functions;
        CLRES_V2_FUNCTIONS V2Functions;
        CLRES_V3_FUNCTIONS V3Functions;
        CLRES_V4_FUNCTIONS V4Functions;
    };
} CLRES_FUNCTION_TABLE, *PCLRES_FUNCTION_TABLE;

/* What the monitor offers a library of version 2 and later. */
typedef struct CLRES_CALLBACK_FUNCTION_TABLE {
    PLOG_EVENT_ROUTINE LogEvent;
    PSET_RESOURCE_STATUS_ROUTINE_EX SetResourceStatusEx;
    PSET_RESOURCE_LOCKED_MODE_ROUTINE SetResourceLockedMode;
    PSIGNAL_FAILURE_ROUTINE SignalFailure;
    PSET_RESOURCE_INMEMORY_NODELOCAL_PROPERTIES_ROUTINE SetResourceInMemoryNodeLocalProperties;
    PEND_CONTROL_CALL EndControlCall;
    PEND_TYPE_CONTROL_CALL EndTypeControlCall;
    PEXTEND_RES_CONTROL_CALL ExtendControlCall;
    PEXTEND_RES_TYPE_CONTROL_CALL ExtendTypeControlCall;
    PRAISE_RES_TYPE_NOTIFICATION RaiseResTypeNotification;
    PCHANGE_RESOURCE_PROCESS_FOR_DUMPS ChangeResourceProcessForDumps;
    PCHANGE_RES_TYPE_PROCESS_FOR_DUMPS ChangeResTypeProcessForDumps;
    PSET_INTERNAL_STATE SetInternalState;
    PSET_RESOURCE_LOCKED_MODE_EX_ROUTINE SetResourceLockedModeEx;
    PREQUEST_DUMP_ROUTINE RequestDump;
    PSET_RESOURCE_WPR_POLICY_ROUTINE SetResourceWprPolicy;
    PARM_WPR_WATCHDOG_FOR_CURRENT_RESOURCE_CALL_ROUTINE ArmWprWatchdogForCurrentResourceCall;
} CLRES_CALLBACK_FUNCTION_TABLE, *PCLRES_CALLBACK_FUNCTION_TABLE;

/* Startup (version 1). 0 and the table; 5080 for a type that is not in this library; 1306 when
 * MinVersionSupported..MaxVersionSupported does not contain the version of the table. */
typedef DWORD(WINAPI *PSTARTUP_ROUTINE)(LPCWSTR ResourceType, DWORD MinVersionSupported,
                                        DWORD MaxVersionSupported,
                                        PSET_RESOURCE_STATUS_ROUTINE SetResourceStatus,
                                        PLOG_EVENT_ROUTINE LogEvent,
                                        PCLRES_FUNCTION_TABLE *FunctionTable);
/* StartupEx (version 2 and later). */
typedef DWORD(WINAPI *PSTARTUP_EX_ROUTINE)(LPCWSTR ResourceType, DWORD MinVersionSupported,
                                           DWORD MaxVersionSupported,
                                           PCLRES_CALLBACK_FUNCTION_TABLE MonitorCallbackFunctions,
                                           PCLRES_FUNCTION_TABLE *ResourceDllInterfaceFunctions);

#ifdef __cplusplus
/* Exported with unmangled names, even if a C++ source omits extern "C", so that the Windows linker
 * finds them. */
DWORD WINAPI Startup(LPCWSTR ResourceType, DWORD MinVersionSupported, DWORD MaxVersionSupported,
                     PSET_RESOURCE_STATUS_ROUTINE SetResourceStatus, PLOG_EVENT_ROUTINE LogEvent,
                     PCLRES_FUNCTION_TABLE *FunctionTable);
DWORD WINAPI StartupEx(LPCWSTR ResourceType, DWORD MinVersionSupported, DWORD MaxVersionSupported,
                       PCLRES_CALLBACK_FUNCTION_TABLE MonitorCallbackFunctions,
                       PCLRES_FUNCTION_TABLE *ResourceDllInterfaceFunctions);
#endif

/* Their names. */
#define STARTUP_ROUTINE "Startup"
#define STARTUP_EX_ROUTINE "StartupEx"

#define CLRES_V1_FUNCTION_SIZE sizeof(CLRES_V1_FUNCTIONS)
#define CLRES_V2_FUNCTION_SIZE sizeof(CLRES_V2_FUNCTIONS)
#define CLRES_V3_FUNCTION_SIZE sizeof(CLRES_V3_FUNCTIONS)
#define CLRES_V4_FUNCTION_SIZE sizeof(CLRES_V4_FUNCTIONS)

/* Defines the table `name` from the functions prefixOpen, prefixClose, prefixOnline and so on. */
#define CLRES_V1_FUNCTION_TABLE(name, version, prefix, arbitrate, release, resourceControl,      \
                                resourceTypeControl)                                             \
    CLRES_FUNCTION_TABLE name = {CLRES_V1_FUNCTION_SIZE,                                         \
                                 version,                                                        \
                                 {{prefix##Open, prefix##Close, prefix##Online, prefix##Offline, \
                                   prefix##Terminate, prefix##LooksAlive, prefix##IsAlive,       \
                                   arbitrate, release, resourceControl, resourceTypeControl}}}

/* Statements that fill the table `name` of a later version, from prefixOpenV2, prefixClose,
 * prefixOnlineV2 and so on. */
#define CLRES_FUNCTION_TABLE_SET_(name, version, member, prefix, arbitrate, release, looksAlive, \
                                  isAlive, cancel)                                               \
    (name).TableSize = sizeof((name).member);                                                    \
    (name).Version = (version);                                                                  \
    (name).member.Open = prefix##OpenV2;                                                         \
    (name).member.Close = prefix##Close;                                                         \
    (name).member.Online = prefix##OnlineV2;                                                     \
    (name).member.Offline = prefix##OfflineV2;                                                   \
    (name).member.Terminate = prefix##Terminate;                                                 \
    (name).member.LooksAlive = looksAlive;                                                       \
    (name).member.IsAlive = isAlive;                                                             \
    (name).member.Arbitrate = arbitrate;                                                         \
    (name).member.Release = release;                                                             \
    (name).member.Cancel = cancel;
#define CLRES_V2_FUNCTION_TABLE_SET(name, version, prefix, arbitrate, release, control,           \
                                    typeControl, looksAlive, isAlive, cancel)                     \
    CLRES_FUNCTION_TABLE_SET_(name, version, V2Functions, prefix, arbitrate, release, looksAlive, \
                              isAlive, cancel)                                                    \
    (name).V2Functions.ResourceControl = control;                                                 \
    (name).V2Functions.ResourceTypeControl = typeControl;
#define CLRES_V3_FUNCTION_TABLE_SET(name, version, prefix, arbitrate, release, beginControl,      \
                                    beginTypeControl, looksAlive, isAlive, cancel)                \
    CLRES_FUNCTION_TABLE_SET_(name, version, V3Functions, prefix, arbitrate, release, looksAlive, \
                              isAlive, cancel)                                                    \
    (name).V3Functions.BeginResourceControl = beginControl;                                       \
    (name).V3Functions.BeginResourceTypeControl = beginTypeControl;
#define CLRES_V4_FUNCTION_TABLE_SET(name, version, prefix, arbitrate, release, beginControl,      \
                                    beginTypeControl, looksAlive, isAlive, cancel,                \
                                    beginControlAsUser, beginTypeControlAsUser)                   \
    CLRES_FUNCTION_TABLE_SET_(name, version, V4Functions, prefix, arbitrate, release, looksAlive, \
                              isAlive, cancel)                                                    \
    (name).V4Functions.BeginResourceControl = beginControl;                                       \
    (name).V4Functions.BeginResourceTypeControl = beginTypeControl;                               \
    (name).V4Functions.BeginResourceControlAsUser = beginControlAsUser;                           \
    (name).V4Functions.BeginResourceTypeControlAsUser = beginTypeControlAsUser;

/* Every status report begins as zeros. */
#define ResUtilInitializeResourceStatus(status) ZeroMemory((status), sizeof(RESOURCE_STATUS))
#define ResUtilInitializeResourceStatusEx(status) ZeroMemory((status), sizeof(RESOURCE_STATUS_EX))

/* Items of a property table for what the monitor itself reads: the context of a call, and three
 * figures of a resource. */
#define CLUSRES_GET_OPERATION_CONTEXT_FLAGS    \
    {CLUSRES_NAME_GET_OPERATION_CONTEXT_FLAGS, \
     NULL,                                     \
     CLUSPROP_FORMAT_DWORD,                    \
     {0},                                      \
     0,                                        \
     0xFFFFFFFF,                               \
     RESUTIL_PROPITEM_REQUIRED,                \
     0}
#define RESOURCE_SPECIFIC_STATUS_PROP_ITEM \
    {CLUSREG_NAME_RES_STATUS, NULL, CLUSPROP_FORMAT_SZ, {0}, 0, 0, RESUTIL_PROPITEM_IN_MEMORY, 0}
#define RESOURCE_SPECIFIC_DATA1_PROP_ITEM                     \
    {CLUSREG_NAME_RES_DATA1,                                  \
     NULL,                                                    \
     CLUSPROP_FORMAT_ULARGE_INTEGER,                          \
     {0},                                                     \
     0,                                                       \
     0,                                                       \
     RESUTIL_PROPITEM_READ_ONLY | RESUTIL_PROPITEM_IN_MEMORY, \
     0}
#define RESOURCE_SPECIFIC_DATA2_PROP_ITEM                     \
    {CLUSREG_NAME_RES_DATA2,                                  \
     NULL,                                                    \
     CLUSPROP_FORMAT_ULARGE_INTEGER,                          \
     {0},                                                     \
     0,                                                       \
     0,                                                       \
     RESUTIL_PROPITEM_READ_ONLY | RESUTIL_PROPITEM_IN_MEMORY, \
     0}

#ifdef __cplusplus
}
#endif

#include "resutil_functions.h"

#endif
