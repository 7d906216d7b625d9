/* Win32_Service, from the service control manager. As in WMI, the properties are a snapshot taken
 * when the object is retrieved. */
#include "scripthost.h"

/* The largest configuration of a service, by the documentation of QueryServiceConfig. */
#define CONFIG_BYTES 8192

typedef struct {
    WCHAR name[MAX_PATH];
    SERVICE_STATUS_PROCESS status;
    union {
        QUERY_SERVICE_CONFIGW config;
        BYTE config_bytes[CONFIG_BYTES];
    };
} Service;

/* Stays open: docs/internals/wine.md says why. */
static SC_HANDLE manager(void) {
    static SC_HANDLE handle;
    if (handle == NULL) {
        handle = OpenSCManagerW(NULL, NULL, SC_MANAGER_CONNECT);
    }
    return handle;
}

BOOL is_service_installed(const WCHAR *name) {
    WCHAR other[MAX_PATH];
    DWORD rooms[] = {MAX_PATH, MAX_PATH};
    return GetServiceDisplayNameW(manager(), name, other, &rooms[0]) ||
           GetServiceKeyNameW(manager(), name, other, &rooms[1]);
}

static BOOL load(Service *service) {
    SC_HANDLE handle =
        OpenServiceW(manager(), service->name, SERVICE_QUERY_STATUS | SERVICE_QUERY_CONFIG);
    SERVICE_STATUS_PROCESS *status = &service->status;
    DWORD size;
    if (handle == NULL) {
        return FALSE;
    }

    BOOL is_loaded = QueryServiceStatusEx(handle, SC_STATUS_PROCESS_INFO, (BYTE *)status,
                                          sizeof *status, &size) &&
                     QueryServiceConfigW(handle, &service->config, CONFIG_BYTES, &size);
    CloseServiceHandle(handle);
    if (!is_loaded || status->dwCurrentState != SERVICE_RUNNING ||
        !(status->dwServiceType & SERVICE_WIN32)) {
        return is_loaded;
    }

    /* Wine still reports a service as running after its process has been killed. */
    HANDLE process = OpenProcess(SYNCHRONIZE, FALSE, status->dwProcessId);
    if (process == NULL || WaitForSingleObject(process, 0) == WAIT_OBJECT_0) {
        *status = (SERVICE_STATUS_PROCESS){.dwServiceType = status->dwServiceType,
                                           .dwCurrentState = SERVICE_STOPPED,
                                           .dwWin32ExitCode = ERROR_PROCESS_ABORTED};
    }
    if (process != NULL) {
        CloseHandle(process);
    }
    return TRUE;
}

enum {
    NAME,
    DISPLAY_NAME,
    STATE,
    STARTED,
    STATUS,
    START_MODE,
    PATH_NAME,
    START_NAME,
    PROCESS_ID,
    EXIT_CODE,
    ACCEPT_STOP,
    ACCEPT_PAUSE
};

/* Indexed by start type, from SERVICE_BOOT_START to SERVICE_DISABLED. */
static const WCHAR *const start_modes[] = {L"Boot", L"System", L"Auto", L"Manual", L"Disabled"};

static HRESULT service_property(Call *call) {
    static const WCHAR *const states[] = {L"Unknown",       L"Stopped", L"Start Pending",
                                          L"Stop Pending",  L"Running", L"Continue Pending",
                                          L"Pause Pending", L"Paused"};

    const Service *service = call->self->state;
    DWORD state = service->status.dwCurrentState;
    DWORD accepted = service->status.dwControlsAccepted;
    if (call->is_assignment) {
        return DISP_E_MEMBERNOTFOUND;
    }

    switch (call->tag) {
    case NAME:
        return return_text(call, service->name);
    case DISPLAY_NAME:
        return return_text(call, service->config.lpDisplayName);
    case STATE:
        return return_text(call, states[state < ARRAYSIZE(states) ? state : 0]);
    case STARTED:
        return return_boolean(call, state != SERVICE_STOPPED);
    case STATUS:
        return return_text(call, L"OK");
    case START_MODE:
        return return_text(call, start_modes[min(service->config.dwStartType, SERVICE_DISABLED)]);
    case PATH_NAME:
        return return_text(call, service->config.lpBinaryPathName);
    case START_NAME:
        return return_text(call, service->config.lpServiceStartName);
    case PROCESS_ID:
        return return_number(call,
                             state == SERVICE_STOPPED ? 0 : (LONG)service->status.dwProcessId);
    case EXIT_CODE:
        return return_number(call, (LONG)service->status.dwWin32ExitCode);
    case ACCEPT_STOP:
        return return_boolean(call, (accepted & SERVICE_ACCEPT_STOP) != 0);
    default:
        return return_boolean(call, (accepted & SERVICE_ACCEPT_PAUSE_CONTINUE) != 0);
    }
}

/* The return values of the methods, from Microsoft's page "StartService method of the Win32_Service
 * class". */
static LONG return_value(DWORD error) {
    switch (error) {
    case ERROR_SUCCESS:
        return 0;
    case ERROR_ACCESS_DENIED:
        return 2;
    case ERROR_DEPENDENT_SERVICES_RUNNING:
        return 3;
    case ERROR_INVALID_SERVICE_CONTROL:
        return 4;
    case ERROR_SERVICE_CANNOT_ACCEPT_CTRL:
        return 5;
    case ERROR_SERVICE_NOT_ACTIVE:
        return 6;
    case ERROR_SERVICE_REQUEST_TIMEOUT:
        return 7;
    case ERROR_FILE_NOT_FOUND:
    case ERROR_PATH_NOT_FOUND:
        return 9;
    case ERROR_SERVICE_ALREADY_RUNNING:
        return 10;
    case ERROR_SERVICE_DATABASE_LOCKED:
        return 11;
    case ERROR_SERVICE_DEPENDENCY_DELETED:
        return 12;
    case ERROR_SERVICE_DEPENDENCY_FAIL:
        return 13;
    case ERROR_SERVICE_DISABLED:
        return 14;
    case ERROR_SERVICE_LOGON_FAILED:
        return 15;
    case ERROR_SERVICE_MARKED_FOR_DELETE:
        return 16;
    case ERROR_INVALID_PARAMETER:
        return 21;
    default:
        return 8;
    }
}

/* Tags for the methods that have no SERVICE_CONTROL_ code. */
enum { START = -1, CHANGE_START_MODE = -2 };

static HRESULT service_method(Call *call) {
    const WCHAR *mode = L"";
    SERVICE_STATUS status;
    DWORD type = 0;
    if (call->tag == CHANGE_START_MODE) {
        TRY(text_argument(call, 0, &mode));
    }

    if (is_same(mode, L"Automatic")) {
        mode = L"Auto";
    }
    while (type <= SERVICE_DISABLED && !is_same(mode, start_modes[type])) {
        type++;
    }
    if (call->tag == CHANGE_START_MODE && type > SERVICE_DISABLED) {
        return return_number(call, return_value(ERROR_INVALID_PARAMETER));
    }

    SC_HANDLE handle =
        OpenServiceW(manager(), ((Service *)call->self->state)->name, SERVICE_ALL_ACCESS);
    if (handle == NULL) {
        return return_number(call, return_value(GetLastError()));
    }

    BOOL is_done;
    switch (call->tag) {
    case START:
        is_done = StartServiceW(handle, 0, NULL);
        break;
    case CHANGE_START_MODE:
        is_done = ChangeServiceConfigW(handle, SERVICE_NO_CHANGE, type, SERVICE_NO_CHANGE, NULL,
                                       NULL, NULL, NULL, NULL, NULL, NULL);
        break;
    default:
        is_done = ControlService(handle, (DWORD)call->tag, &status);
    }

    return_number(call, return_value(is_done ? ERROR_SUCCESS : GetLastError()));
    CloseServiceHandle(handle);
    return S_OK;
}

static HRESULT refresh(Call *call) {
    return load(call->self->state) ? S_OK : HRESULT_FROM_WIN32(GetLastError());
}

static const Member service_members[] = {
    {L"Name", service_property, 0, NAME},
    {L"DisplayName", service_property, 0, DISPLAY_NAME},
    {L"Caption", service_property, 0, DISPLAY_NAME},
    {L"State", service_property, 0, STATE},
    {L"Started", service_property, 0, STARTED},
    {L"Status", service_property, 0, STATUS},
    {L"StartMode", service_property, 0, START_MODE},
    {L"PathName", service_property, 0, PATH_NAME},
    {L"StartName", service_property, 0, START_NAME},
    {L"ProcessId", service_property, 0, PROCESS_ID},
    {L"ExitCode", service_property, 0, EXIT_CODE},
    {L"AcceptStop", service_property, 0, ACCEPT_STOP},
    {L"AcceptPause", service_property, 0, ACCEPT_PAUSE},
    {L"StartService", service_method, 0, START},
    {L"StopService", service_method, 0, SERVICE_CONTROL_STOP},
    {L"PauseService", service_method, 0, SERVICE_CONTROL_PAUSE},
    {L"ResumeService", service_method, 0, SERVICE_CONTROL_CONTINUE},
    {L"InterrogateService", service_method, 0, SERVICE_CONTROL_INTERROGATE},
    {L"ChangeStartMode", service_method, 1, CHANGE_START_MODE},
    {L"Refresh_", refresh, 0, 0},
    {0},
};

IDispatch *new_service(const WCHAR *name) {
    static const Class class = {.members = service_members, .is_incomplete = TRUE};
    Service *service = allocate(sizeof *service);
    WCHAR spelled[MAX_PATH];
    DWORD room = MAX_PATH;
    lstrcpynW(service->name, name, MAX_PATH);
    if (!load(service)) {
        free(service);
        return NULL;
    }

    if (GetServiceKeyNameW(manager(), service->config.lpDisplayName, spelled, &room) &&
        is_same(spelled, name)) {
        wcscpy(service->name, spelled);
    }
    return new_object(&class, L"Win32_Service", NULL, service);
}
