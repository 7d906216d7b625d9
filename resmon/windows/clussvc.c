/* The service ClusSvc of a node's Wine prefix, which programs query to see whether the Cluster
 * service runs.
 *
 * The real Cluster service is a host process. This service takes the process id of the session
 * keeper (resmon/src/wine_session) as its start parameter, and runs until the keeper exits with the
 * Cluster service. It accepts no stop requests. */
#include <stdlib.h>
#include <windows.h>

static DWORD WINAPI on_control(DWORD control, DWORD event, void *data, void *context) {
    (void)event, (void)data, (void)context;
    return control == SERVICE_CONTROL_INTERROGATE ? NO_ERROR : ERROR_CALL_NOT_IMPLEMENTED;
}

static void WINAPI service_main(DWORD count, WCHAR **arguments) {
    SERVICE_STATUS_HANDLE service = RegisterServiceCtrlHandlerExW(L"ClusSvc", on_control, NULL);
    SERVICE_STATUS status = {.dwServiceType = SERVICE_WIN32_OWN_PROCESS,
                             .dwCurrentState = SERVICE_RUNNING};

    HANDLE keeper =
        count == 2 ? OpenProcess(SYNCHRONIZE, FALSE, wcstoul(arguments[1], NULL, 10)) : NULL;
    if (keeper != NULL) {
        SetServiceStatus(service, &status);
        WaitForSingleObject(keeper, INFINITE);
    } else {
        /* A Windows program cannot start the node. */
        status.dwWin32ExitCode = ERROR_NOT_SUPPORTED;
    }

    status.dwCurrentState = SERVICE_STOPPED;
    SetServiceStatus(service, &status);
}

int main(void) {
    SERVICE_TABLE_ENTRYW table[] = {{L"ClusSvc", service_main}, {NULL, NULL}};
    return StartServiceCtrlDispatcherW(table) ? 0 : 1;
}
