/* Replaces each program that Wine implements only as a stub that does nothing and exits with 0.
 * This replacement prints an error and exits with 1. cluster-svc/node/src/wine/stub_programs.rs
 * installs it in the prefix, and keeps a partly implemented program as NAME.wine. */
#include <stdio.h>
#include <windows.h>

#include "stub.h"

__attribute__((section(STUB_SECTION), used)) static const char marker[] = "stub";

static const WCHAR *own_arguments(void) {
    const WCHAR *line = GetCommandLineW();
    for (BOOL is_quoted = FALSE; *line != 0 && (is_quoted || (*line != ' ' && *line != '\t'));
         line++) {
        is_quoted ^= *line == '"';
    }
    return line;
}

static int run_wine_program(const WCHAR *own_path) {
    WCHAR path[MAX_PATH + 8];
    STARTUPINFOW startup;
    PROCESS_INFORMATION process;
    DWORD code = 1;

    wcscat(wcscpy(path, own_path), L".wine");
    GetStartupInfoW(&startup);
    if (!CreateProcessW(path, GetCommandLineW(), NULL, NULL, TRUE, 0, NULL, NULL, &startup,
                        &process)) {
        fprintf(stderr, "%ls cannot be started: error %lu\n", path, GetLastError());
        return 1;
    }

    WaitForSingleObject(process.hProcess, INFINITE);
    GetExitCodeProcess(process.hProcess, &code);
    return (int)code;
}

int main(void) {
    WCHAR path[MAX_PATH], log_path[MAX_PATH], message[2 * MAX_PATH];
    GetModuleFileNameW(NULL, path, MAX_PATH);
    const WCHAR *name = _wcslwr(wcsrchr(path, '\\') + 1);
    if (wine_implements(name, own_arguments())) {
        return run_wine_program(path);
    }

    _snwprintf(message, ARRAYSIZE(message), STUB_MESSAGE, name, stub_reason(name));
    fprintf(stderr, "%ls\n", message);
    /* The caller may have discarded the output. */
    OutputDebugStringW(message);

    DWORD length = GetEnvironmentVariableW(STUB_LOG_VARIABLE, log_path, MAX_PATH);
    FILE *log = length > 0 && length < MAX_PATH ? _wfopen(log_path, L"ab") : NULL;
    if (log != NULL) {
        fprintf(log, "%ls\n", name);
        fclose(log);
    }
    return 1;
}
