/* A resource library in the manner of those that were written for Windows Server 2003: property
 * tables with FIELD_OFFSET, value lists under a CLUSPROP_BUFFER_HELPER, codes of its own, workers,
 * the macros of the SDK. It is never run; it must compile without change, as C and as C++, for
 * Windows and elsewhere. */
#include <windows.h>
#include <clusapi.h>
#include <resapi.h>

#define SPOOL_TYPE_NAME L"Spool Folder"
#define SPOOL_DEPTH_NAME L"Depth"
#define CLUSCTL_RESOURCE_SPOOL_EMPTY CLUSCTL_USER_CODE(1, CLUS_OBJECT_RESOURCE)

typedef struct _SPOOL_PROPS {
    LPWSTR Folder;
    DWORD Depth;
    LONG Balance;
} SPOOL_PROPS, *PSPOOL_PROPS;

typedef struct _SPOOL_RESOURCE {
    SPOOL_PROPS Props;
    HKEY ParametersKey;
    HRESOURCE hResource;
    RESOURCE_HANDLE ResourceHandle;
    CLUS_WORKER OnlineThread;
    CLUSTER_RESOURCE_STATE State;
} SPOOL_RESOURCE, *PSPOOL_RESOURCE;

static PLOG_EVENT_ROUTINE g_LogEvent = NULL;
static PSET_RESOURCE_STATUS_ROUTINE g_SetResourceStatus = NULL;
extern CLRES_FUNCTION_TABLE g_SpoolFunctionTable;

static RESUTIL_PROPERTY_ITEM SpoolPrivateProperties[] = {
    {(LPWSTR)L"Folder", NULL, CLUSPROP_FORMAT_EXPAND_SZ, 0, 0, 0, RESUTIL_PROPITEM_REQUIRED,
     FIELD_OFFSET(SPOOL_PROPS, Folder)},
    {(LPWSTR)SPOOL_DEPTH_NAME, NULL, CLUSPROP_FORMAT_DWORD, 10, 1, 100, 0,
     FIELD_OFFSET(SPOOL_PROPS, Depth)},
    {(LPWSTR)L"Balance", NULL, CLUSPROP_FORMAT_LONG, 0, 0, 9, RESUTIL_PROPITEM_SIGNED,
     FIELD_OFFSET(SPOOL_PROPS, Balance)},
    {NULL, NULL, 0, 0, 0, 0, 0, 0}};

/* What a spool folder needs: a disk, and a name to be found by. */
typedef struct _SPOOL_DEPENDENCIES {
    CLUSPROP_RESOURCE_CLASS Storage;
    CLUSPROP_SZ_DECLARE(NetName, sizeof(CLUS_RESTYPE_NAME_NETNAME) / sizeof(WCHAR));
    CLUSPROP_SYNTAX EndMark;
} SPOOL_DEPENDENCIES;

static DWORD WINAPI SpoolOnlineThread(PCLUS_WORKER Worker, LPVOID Context) {
    PSPOOL_RESOURCE Entry = (PSPOOL_RESOURCE)Context;
    RESOURCE_STATUS Status;
    LPWSTR NameOfError = NULL;
    DWORD Error;

    ResUtilInitializeResourceStatus(&Status);
    Status.ResourceState = ClusterResourceFailed;
    Status.CheckPoint = 1;
    Error = ResUtilGetPropertiesToParameterBlock(Entry->ParametersKey, SpoolPrivateProperties,
                                                 (LPBYTE)&Entry->Props, TRUE, &NameOfError);
    if (Error != ERROR_SUCCESS) {
        g_LogEvent(Entry->ResourceHandle, LOG_ERROR,
                   L"Property '%1!ls!' cannot be read, error %2!u!.\n", NameOfError, Error);
    } else if (!ClusWorkerCheckTerminate(Worker)) {
        Status.ResourceState = ClusterResourceOnline;
    }
    g_SetResourceStatus(Entry->ResourceHandle, &Status);
    Entry->State = Status.ResourceState;
    return Error;
}

static RESID WINAPI SpoolOpen(LPCWSTR ResourceName, HKEY ResourceKey,
                              RESOURCE_HANDLE ResourceHandle) {
    PSPOOL_RESOURCE Entry = (PSPOOL_RESOURCE)LocalAlloc(LMEM_ZEROINIT, sizeof(SPOOL_RESOURCE));
    HCLUSTER hCluster = OpenCluster(NULL);

    if (Entry == NULL || hCluster == NULL) {
        return (RESID)0;
    }
    Entry->ResourceHandle = ResourceHandle;
    Entry->hResource = OpenClusterResource(hCluster, ResourceName);
    SetLastError((DWORD)ClusterRegOpenKey(ResourceKey, L"Parameters", KEY_ALL_ACCESS,
                                          &Entry->ParametersKey));
    return (RESID)Entry;
}

static VOID WINAPI SpoolClose(RESID ResourceId) {
    LocalFree(ResourceId);
}

static DWORD WINAPI SpoolOnline(RESID ResourceId, PHANDLE EventHandle) {
    PSPOOL_RESOURCE Entry = (PSPOOL_RESOURCE)ResourceId;
    DWORD Error = ClusWorkerCreate(&Entry->OnlineThread, SpoolOnlineThread, Entry);
    UNREFERENCED_PARAMETER(EventHandle);
    return Error == ERROR_SUCCESS ? ERROR_IO_PENDING : Error;
}

static DWORD WINAPI SpoolOffline(RESID ResourceId) {
    ClusWorkerTerminate(&((PSPOOL_RESOURCE)ResourceId)->OnlineThread);
    return ERROR_SUCCESS;
}

static VOID WINAPI SpoolTerminate(RESID ResourceId) {
    SpoolOffline(ResourceId);
}

static BOOL WINAPI SpoolLooksAlive(RESID ResourceId) {
    return ResourceId != NULL;
}

static BOOL WINAPI SpoolIsAlive(RESID ResourceId) {
    return SpoolLooksAlive(ResourceId);
}

/* Looks for a number in a list of properties, entry by entry. */
static DWORD SpoolFindDepth(PVOID List, DWORD Size, LPDWORD Depth) {
    CLUSPROP_BUFFER_HELPER Props;
    DWORD Count;

    Props.pb = (BYTE *)List;
    if (Size < sizeof(CLUSPROP_LIST)) {
        return ERROR_INVALID_DATA;
    }
    for (Count = Props.pList->nPropertyCount, Props.pdw++; Count > 0; Count--) {
        BOOL IsDepth = Props.pName->Syntax.dw == CLUSPROP_SYNTAX_NAME &&
                       Props.pName->sz[0] == SPOOL_DEPTH_NAME[0];
        Props.pb += sizeof(*Props.pName) + ALIGN_CLUSPROP(Props.pName->cbLength);
        if (IsDepth && Props.pSyntax->wFormat == CLUSPROP_FORMAT_DWORD) {
            *Depth = Props.pDwordValue->dw;
            return ERROR_SUCCESS;
        }
        while (Props.pSyntax->dw != CLUSPROP_SYNTAX_ENDMARK) {
            Props.pb += sizeof(*Props.pValue) + ALIGN_CLUSPROP(Props.pValue->cbLength);
        }
        Props.pSyntax++;
    }
    return ERROR_FILE_NOT_FOUND;
}

static DWORD WINAPI SpoolResourceControl(RESID ResourceId, DWORD ControlCode, PVOID InBuffer,
                                         DWORD InBufferSize, PVOID OutBuffer, DWORD OutBufferSize,
                                         LPDWORD BytesReturned) {
    PSPOOL_RESOURCE Entry = (PSPOOL_RESOURCE)ResourceId;
    SPOOL_DEPENDENCIES *Needs = (SPOOL_DEPENDENCIES *)OutBuffer;
    DWORD Required = 0, Depth = 0;

    *BytesReturned = 0;
    switch (ControlCode) {
    case CLUSCTL_RESOURCE_UNKNOWN:
        return ERROR_SUCCESS;
    case CLUSCTL_RESOURCE_GET_REQUIRED_DEPENDENCIES:
        *BytesReturned = sizeof(SPOOL_DEPENDENCIES);
        if (OutBufferSize < sizeof(SPOOL_DEPENDENCIES)) {
            return OutBuffer == NULL ? ERROR_SUCCESS : ERROR_MORE_DATA;
        }
        ZeroMemory(Needs, sizeof(SPOOL_DEPENDENCIES));
        Needs->Storage.Syntax.dw = CLUSPROP_SYNTAX_RESCLASS;
        Needs->Storage.cbLength = sizeof(Needs->Storage.rc);
        Needs->Storage.rc = CLUS_RESCLASS_STORAGE;
        Needs->NetName.Syntax.dw = CLUSPROP_SYNTAX_NAME;
        Needs->NetName.cbLength = sizeof(CLUS_RESTYPE_NAME_NETNAME);
        CopyMemory(Needs->NetName.sz, CLUS_RESTYPE_NAME_NETNAME, sizeof(CLUS_RESTYPE_NAME_NETNAME));
        Needs->EndMark.dw = CLUSPROP_SYNTAX_ENDMARK;
        return ERROR_SUCCESS;
    case CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES:
        return ResUtilGetAllProperties(Entry->ParametersKey, SpoolPrivateProperties, OutBuffer,
                                       OutBufferSize, BytesReturned, &Required);
    case CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES:
        if (SpoolFindDepth(InBuffer, InBufferSize, &Depth) == ERROR_SUCCESS) {
            Entry->Props.Depth = Depth;
        }
        return ResUtilSetPropertyTable(Entry->ParametersKey, SpoolPrivateProperties, NULL, TRUE,
                                       InBuffer, InBufferSize, NULL);
    case CLUSCTL_RESOURCE_SPOOL_EMPTY:
        return ERROR_SUCCESS;
    default:
        return ERROR_INVALID_FUNCTION;
    }
}

static DWORD WINAPI SpoolResourceTypeControl(LPCWSTR ResourceTypeName, DWORD ControlCode,
                                             PVOID InBuffer, DWORD InBufferSize, PVOID OutBuffer,
                                             DWORD OutBufferSize, LPDWORD BytesReturned) {
    DWORD Required = 0;
    UNREFERENCED_PARAMETER(ResourceTypeName);
    UNREFERENCED_PARAMETER(InBuffer);
    UNREFERENCED_PARAMETER(InBufferSize);
    if (ControlCode != CLUSCTL_RESOURCE_TYPE_ENUM_PRIVATE_PROPERTIES) {
        return ERROR_INVALID_FUNCTION;
    }
    return ResUtilEnumProperties(SpoolPrivateProperties, (LPWSTR)OutBuffer, OutBufferSize,
                                 BytesReturned, &Required);
}

CLRES_V1_FUNCTION_TABLE(g_SpoolFunctionTable, CLRES_VERSION_V1_00, Spool, NULL, NULL,
                        SpoolResourceControl, SpoolResourceTypeControl);

DWORD WINAPI Startup(LPCWSTR ResourceType, DWORD MinVersionSupported, DWORD MaxVersionSupported,
                     PSET_RESOURCE_STATUS_ROUTINE SetResourceStatus, PLOG_EVENT_ROUTINE LogEvent,
                     PCLRES_FUNCTION_TABLE *FunctionTable) {
    const WCHAR *Expected = SPOOL_TYPE_NAME;
    g_LogEvent = LogEvent;
    g_SetResourceStatus = SetResourceStatus;
    if (MinVersionSupported > CLRES_VERSION_V1_00 || MaxVersionSupported < CLRES_VERSION_V1_00) {
        return ERROR_REVISION_MISMATCH;
    }
    while (*Expected != 0 && *Expected == *ResourceType) {
        Expected++, ResourceType++;
    }
    if (*Expected != *ResourceType) {
        return ERROR_CLUSTER_RESNAME_NOT_FOUND;
    }
    *FunctionTable = &g_SpoolFunctionTable;
    return ERROR_SUCCESS;
}
