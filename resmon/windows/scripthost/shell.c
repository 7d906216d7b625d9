/* WScript.Shell and WScript.Network: the members that Wine lacks or gets wrong. */
#include "scripthost.h"

/* How much a program started by Exec can write before the script has to read, in bytes. */
#define PIPE_BYTES (1 << 16)

static HRESULT raise_start_error(Call *call, DWORD error) {
    return raise_error(call, HRESULT_FROM_WIN32(error), describe_code(HRESULT_FROM_WIN32(error)));
}

/* Run(command, [window style], [wait]) */
static HRESULT run(Call *call) {
    const WCHAR *given;
    LONG waits = FALSE;
    PROCESS_INFORMATION process;
    TRY(text_argument(call, 0, &given));
    TRY(number_argument(call, 2, &waits));

    WCHAR *command = expand_variables(given);
    DWORD error = start_program(command, NULL, NULL, NULL, NULL, &process);
    if (error == 0) {
        if (waits) {
            WaitForSingleObject(process.hProcess, INFINITE);
        }
        return_number(call, waits ? (LONG)exit_code_of(process.hProcess, command) : 0);
        CloseHandle(process.hProcess);
    }
    free(command);

    if (error == 0) {
        return S_OK;
    }
    if (error == ERROR_FILE_NOT_FOUND) {
        return raise_start_error(call, error);
    }

    /* The file is not a program. Wine opens a document, such as another script, with the associated
     * program. */
    HRESULT done = call_inner(call);
    if (SUCCEEDED(done) || done == DISP_E_EXCEPTION) {
        return done;
    }
    return raise_missing(call, HRESULT_FROM_WIN32(error),
                         format_text(L"Wine cannot run or open the file that Run was given"));
}

static HRESULT exec(Call *call) {
    const WCHAR *given;
    HANDLE reading[3], writing[3];
    PROCESS_INFORMATION process;
    TRY(text_argument(call, 0, &given));

    for (int at = 0; at < 3; at++) {
        if (!CreatePipe(&reading[at], &writing[at], NULL, PIPE_BYTES)) {
            return raise_start_error(call, GetLastError());
        }
    }

    WCHAR *command = expand_variables(given);
    DWORD error = start_program(command, NULL, reading[0], writing[1], writing[2], &process);

    HANDLE theirs[] = {reading[0], writing[1], writing[2]};
    HANDLE ours[] = {writing[0], reading[1], reading[2]};
    for (int at = 0; at < 3; at++) {
        CloseHandle(theirs[at]);
        if (error != 0) {
            CloseHandle(ours[at]);
        }
    }

    if (error == 0) {
        return_object(call, new_exec(&process, command, ours[0], ours[1], ours[2]));
    }
    free(command);

    if (error == 0) {
        return S_OK;
    }
    if (error == ERROR_FILE_NOT_FOUND) {
        return raise_start_error(call, error);
    }
    return raise_missing(call, HRESULT_FROM_WIN32(error),
                         format_text(L"Wine cannot run the file that Exec was given"));
}

/* LogEvent(type, message). Writes to the cluster log instead of the Application log. */
static HRESULT log_event(Call *call) {
    const WCHAR *message;
    LONG type = 0;
    TRY(number_argument(call, 0, &type));
    TRY(text_argument(call, 1, &message));

    const WCHAR *level = L"info";
    if (type == EVENTLOG_ERROR_TYPE || type == EVENTLOG_AUDIT_FAILURE) {
        level = L"error";
    } else if (type == EVENTLOG_WARNING_TYPE) {
        level = L"warning";
    }

    send_line(L"event", level, message, NULL);
    receive_line(&message);
    return return_boolean(call, TRUE);
}

/* RegDelete(name): a key if the name ends in a backslash, otherwise a value. */
static HRESULT reg_delete(Call *call) {
    const struct {
        const WCHAR *name;
        HKEY key;
    } roots[] = {{L"HKLM\\", HKEY_LOCAL_MACHINE}, {L"HKEY_LOCAL_MACHINE\\", HKEY_LOCAL_MACHINE},
                 {L"HKCU\\", HKEY_CURRENT_USER},  {L"HKEY_CURRENT_USER\\", HKEY_CURRENT_USER},
                 {L"HKCR\\", HKEY_CLASSES_ROOT},  {L"HKEY_CLASSES_ROOT\\", HKEY_CLASSES_ROOT},
                 {L"HKEY_USERS\\", HKEY_USERS}};

    const WCHAR *name;
    LONG error = ERROR_PATH_NOT_FOUND;
    TRY(text_argument(call, 0, &name));

    for (size_t at = 0; at < ARRAYSIZE(roots); at++) {
        if (!starts_with(name, roots[at].name)) {
            continue;
        }
        const WCHAR *path = name + wcslen(roots[at].name);
        const WCHAR *last = wcsrchr(name, '\\');
        WCHAR *key = copy_text(path, last > path ? (size_t)(last - path) : 0);
        error = last[1] == 0 ? RegDeleteKeyW(roots[at].key, key)
                             : RegDeleteKeyValueW(roots[at].key, key, last + 1);
        free(key);
    }

    if (error == 0) {
        return S_OK;
    }
    return raise_error(call, HRESULT_FROM_WIN32(error),
                       format_text(L"%ls cannot be removed from the registry", name));
}

static WCHAR *read_variable(const WCHAR *name) {
    DWORD room = GetEnvironmentVariableW(name, NULL, 0) + 1;
    WCHAR *value = allocate(room * sizeof *value);
    GetEnvironmentVariableW(name, value, room);
    return value;
}

enum { ITEM, REMOVE_ITEM };

static HRESULT variable(Call *call) {
    const WCHAR *name;
    const WCHAR *value = NULL;
    TRY(text_argument(call, 0, &name));
    if (call->tag == ITEM && !call->is_assignment) {
        return return_owned_text(call, read_variable(name));
    }

    if (call->tag == ITEM) {
        TRY(text_argument(call, 1, &value));
    }
    SetEnvironmentVariableW(name, value);
    return S_OK;
}

/* Environment([type]). Wine's version reads the process's variables whatever the type, and cannot
 * write. */
static HRESULT environment(Call *call) {
    static const Member members[] = {{L"", variable, 1, ITEM},
                                     {L"Item", variable, 1, ITEM},
                                     {L"Remove", variable, 1, REMOVE_ITEM},
                                     {0}};
    static const Class of_process = {.members = members};

    const WCHAR *type = L"System";
    if (has_argument(call, 0)) {
        TRY(text_argument(call, 0, &type));
    }

    TRY(call_inner(call));
    if (is_same(type, L"Process") && V_VT(call->result) == VT_DISPATCH) {
        ((Object *)V_DISPATCH(call->result))->class = &of_process;
    }
    return S_OK;
}

/* Members that need an interactive user are not implemented. */
static const Member shell_members[] = {
    {L"Run", run, 1, 0},
    {L"Exec", exec, 1, 0},
    {L"LogEvent", log_event, 2, 0},
    {L"RegDelete", reg_delete, 1, 0},
    {L"Environment", environment, 0, 0},
    {.name = L"Popup"},
    {.name = L"AppActivate"},
    {.name = L"SendKeys"},
    {0},
};

const Class shell_class = {.members = shell_members};

enum { COMPUTER_NAME, USER_NAME, USER_DOMAIN };

static HRESULT identity(Call *call) {
    WCHAR name[MAX_PATH];
    DWORD room = MAX_PATH;
    if (call->tag == USER_DOMAIN) {
        return return_owned_text(call, read_variable(L"USERDOMAIN"));
    }
    BOOL is_known =
        call->tag == COMPUTER_NAME ? GetComputerNameW(name, &room) : GetUserNameW(name, &room);
    return is_known ? return_text(call, name) : HRESULT_FROM_WIN32(GetLastError());
}

static const Member network_members[] = {
    {L"ComputerName", identity, 0, COMPUTER_NAME},
    {L"UserName", identity, 0, USER_NAME},
    {L"UserDomain", identity, 0, USER_DOMAIN},
    {.name = L"MapNetworkDrive"},
    {.name = L"RemoveNetworkDrive"},
    {.name = L"EnumNetworkDrives"},
    {.name = L"AddPrinterConnection"},
    {.name = L"AddWindowsPrinterConnection"},
    {.name = L"RemovePrinterConnection"},
    {.name = L"EnumPrinterConnections"},
    {.name = L"SetDefaultPrinter"},
    {0},
};

const Class network_class = {.members = network_members};
