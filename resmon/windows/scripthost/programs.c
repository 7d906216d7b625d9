/* Starts the programs of a script, and notices those that are absent or only stubs. */
#include "../stub.h"
#include "scripthost.h"

/* The exit code of cmd when it has not found a program. */
#define COMMAND_NOT_FOUND 9009

/* Built-in commands of cmd. After a command in the second list, it is impossible to know which
 * programs run next, or where cmd searches for them. */
static const WCHAR plain_commands[] =
    L" assoc break cls color copy date del dir echo erase ftype md mkdir mklink move pause prompt "
    L"rd ren rename rmdir time title type ver verify vol ";
static const WCHAR steering_commands[] =
    L" cd chdir pushd popd path set setlocal endlocal if for goto exit rem start ";

WCHAR *expand_variables(const WCHAR *text) {
    DWORD room = ExpandEnvironmentStringsW(text, NULL, 0) + 1;
    WCHAR *expanded = allocate(room * sizeof *expanded);
    ExpandEnvironmentStringsW(text, expanded, room);
    return expanded;
}

/* Returns the first word without its quotes, and advances `line` past the word. */
static WCHAR *take_word(const WCHAR **line, const WCHAR *separators) {
    const WCHAR *start = *line + wcsspn(*line, L" \t");
    BOOL is_quoted = *start == '"';
    if (is_quoted) {
        start++;
    }

    size_t length = wcscspn(start, is_quoted ? L"\"" : separators);
    BOOL has_closing_quote = is_quoted && start[length] != 0;
    *line = start + length + (has_closing_quote ? 1 : 0);
    return copy_text(start, length);
}

static BOOL find_program(const WCHAR *name, WCHAR path[MAX_PATH]) {
    static const WCHAR *const extensions[] = {L".exe", L".com", L".bat", L".cmd"};
    for (size_t at = 0; at < ARRAYSIZE(extensions); at++) {
        DWORD length = SearchPathW(NULL, name, extensions[at], MAX_PATH, path, NULL);
        if (length > 0 && length < MAX_PATH &&
            !(GetFileAttributesW(path) & FILE_ATTRIBUTE_DIRECTORY)) {
            return TRUE;
        }
    }
    return FALSE;
}

/* Finds the program with which `line` begins; a path with spaces needs no quotes. Returns its name
 * and advances `line` past the name. `path` is empty if there is no such program. */
static WCHAR *take_program(const WCHAR **line, const WCHAR *separators, WCHAR path[MAX_PATH]) {
    const WCHAR *start = *line + wcsspn(*line, L" \t");
    WCHAR *name = take_word(line, separators);
    if (find_program(name, path)) {
        return name;
    }

    BOOL is_unquoted_path = *start != '"' && wcschr(name, '\\') != NULL;
    const WCHAR *end = *line;
    while (is_unquoted_path && *end == ' ') {
        end += 1 + wcscspn(end + 1, separators);
        WCHAR *longer = copy_text(start, (size_t)(end - start));
        if (find_program(longer, path)) {
            free(name);
            *line = end;
            return longer;
        }
        free(longer);
    }

    path[0] = 0;
    return name;
}

static BOOL is_stub(const WCHAR *path) {
    char headers[2048];
    FILE *file = _wfopen(path, L"rb");
    if (file == NULL) {
        return FALSE;
    }
    size_t count = fread(headers, 1, sizeof headers, file);
    fclose(file);

    for (size_t at = 0; at + sizeof STUB_SECTION <= count; at++) {
        if (memcmp(headers + at, STUB_SECTION, sizeof STUB_SECTION) == 0) {
            return TRUE;
        }
    }
    return FALSE;
}

static void visit_shell_line(const WCHAR *line, ProgramVisitor *visit);

static void visit_program(const WCHAR *command, const WCHAR *separators, ProgramVisitor *visit) {
    WCHAR path[MAX_PATH];
    WCHAR *name = take_program(&command, separators, path);
    if (path[0] == 0) {
        if (*name != 0) {
            visit(name, command, PROGRAM_ABSENT);
        }
    } else {
        const WCHAR *file = _wcslwr(wcsrchr(path, '\\') + 1);
        const WCHAR *option = find_text(command, L"/c");
        visit(file, command,
              is_stub(path) && !wine_implements(file, command) ? PROGRAM_STUB : PROGRAM_PRESENT);
        if (is_same(file, L"cmd.exe") && option != NULL) {
            visit_shell_line(option + 2, visit);
        }
    }
    free(name);
}

/* Visits one cmd command. Returns whether the commands after it can be analysed too. */
static BOOL visit_shell_command(const WCHAR *command, ProgramVisitor *visit) {
    command += wcsspn(command, L" \t@");
    const WCHAR *rest = command;
    WCHAR *word = take_word(&rest, L" \t/<>.:\\(");
    BOOL is_drive = wcslen(word) == 1 && rest[0] == ':' && (rest[1] == 0 || rest[1] == ' ');
    BOOL is_steering = is_drive || is_listed(steering_commands, word) ||
                       (*command != 0 && wcschr(L"(<>%!", *command) != NULL);

    if (is_same(word, L"call")) {
        is_steering = !visit_shell_command(rest, visit);
    } else if (!is_steering && !is_listed(plain_commands, word)) {
        visit_program(command, L" \t/<>", visit);
    }
    free(word);
    return !is_steering;
}

static void visit_shell_line(const WCHAR *line, ProgramVisitor *visit) {
    WCHAR path[MAX_PATH];
    line += wcsspn(line, L" \t");
    const WCHAR *rest = line;
    WCHAR *first = take_word(&rest, L" \t");
    WCHAR *text = copy_text(line, wcslen(line));
    WCHAR *command = text;

    /* cmd drops the outer quotes, unless they enclose the name of a program. */
    if (*text == '"' && (*first == 0 || !find_program(first, path))) {
        *wcsrchr(text, '"') = ' ';
        *text = ' ';
    }

    BOOL is_quoted = FALSE;
    for (WCHAR *at = text;; at++) {
        is_quoted ^= *at == '"';
        BOOL is_last = *at == 0;
        BOOL is_operator = !is_quoted && (*at == '&' || *at == '|');
        BOOL follows_redirect_or_escape = at > text && (at[-1] == '>' || at[-1] == '^');
        if (!is_last && (!is_operator || follows_redirect_or_escape)) {
            continue;
        }

        /* What follows || runs only after a failure. */
        is_last = is_last || (at[0] == '|' && at[1] == '|');
        *at = 0;
        if (!visit_shell_command(command, visit) || is_last) {
            break;
        }
        command = at + 1;
    }

    free(text);
    free(first);
}

void visit_programs(const WCHAR *command, ProgramVisitor *visit) {
    visit_program(command, L" \t", visit);
}

static void report_program(const WCHAR *program, const WCHAR *arguments, ProgramState state) {
    (void)arguments;
    if (state == PROGRAM_PRESENT) {
        return;
    }
    WCHAR *text =
        format_text(state == PROGRAM_STUB ? STUB_MESSAGE : L"the program %ls is not on this node",
                    program, stub_reason(program));
    report_missing(text);
    free(text);
}

/* Reports the service of `net start` or `sc start` if it is not installed. */
static void report_service(const WCHAR *program, const WCHAR *arguments, ProgramState state) {
    WCHAR *verb = take_word(&arguments, L" \t");
    WCHAR *service = take_word(&arguments, L" \t<>");
    BOOL is_start = state == PROGRAM_PRESENT && is_listed(L" net.exe sc.exe ", program) &&
                    is_same(verb, L"start");
    if (is_start && *service != 0 && !is_service_installed(service)) {
        WCHAR *text = format_text(SERVICE_MISSING_MESSAGE, service);
        report_missing(text);
        free(text);
    }
    free(service);
    free(verb);
}

/* A handle that a child inherits: a copy of `handle`, or the null device. */
static HANDLE inheritable(HANDLE handle) {
    SECURITY_ATTRIBUTES inherited = {sizeof inherited, NULL, TRUE};
    HANDLE self = GetCurrentProcess();
    HANDLE copy = INVALID_HANDLE_VALUE;
    if (handle == NULL) {
        return CreateFileW(L"NUL", GENERIC_READ | GENERIC_WRITE, 0, &inherited, OPEN_EXISTING, 0,
                           NULL);
    }
    DuplicateHandle(self, handle, self, &copy, 0, TRUE, DUPLICATE_SAME_ACCESS);
    return copy;
}

DWORD start_program(const WCHAR *command, const WCHAR *directory, HANDLE input, HANDLE output,
                    HANDLE errors, PROCESS_INFORMATION *process) {
    const WCHAR *arguments = command;
    WCHAR path[MAX_PATH];
    visit_programs(command, report_program);
    /* A line may install the service that it starts. */
    if (find_text(command, L"&") == NULL) {
        visit_programs(command, report_service);
    }

    free(take_program(&arguments, L" \t", path));
    if (path[0] == 0) {
        return ERROR_FILE_NOT_FOUND;
    }

    STARTUPINFOW startup = {.cb = sizeof startup, .dwFlags = STARTF_USESTDHANDLES};
    startup.hStdInput = inheritable(input);
    startup.hStdOutput = inheritable(output);
    startup.hStdError = inheritable(errors);

    WCHAR *line =
        format_text(wcschr(path, ' ') != NULL ? L"\"%ls\"%ls" : L"%ls%ls", path, arguments);
    BOOL is_started =
        CreateProcessW(NULL, line, NULL, NULL, TRUE, 0, NULL, directory, &startup, process);
    DWORD error = is_started ? 0 : GetLastError();
    if (error == 0) {
        CloseHandle(process->hThread);
    }

    CloseHandle(startup.hStdInput);
    CloseHandle(startup.hStdOutput);
    CloseHandle(startup.hStdError);
    free(line);
    return error;
}

DWORD exit_code_of(HANDLE process, const WCHAR *command) {
    DWORD code = STILL_ACTIVE;
    GetExitCodeProcess(process, &code);
    if (code == COMMAND_NOT_FOUND) {
        /* Report only the first word, because the arguments may hold a password. */
        WCHAR *program = take_word(&command, L" \t");
        WCHAR *text = format_text(
            L"%ls has not found a program that it was to run (exit code 9009)", program);
        report_missing(text);
        free(text);
        free(program);
    }
    return code;
}

static HANDLE stub_log = INVALID_HANDLE_VALUE;

void watch_stubs(void) {
    WCHAR folder[MAX_PATH], path[MAX_PATH];
    /* The process id is unique among running hosts. Wine reuses ids, so files do not pile up. */
    GetTempPathW(MAX_PATH - 32, folder);
    _snwprintf(path, MAX_PATH, L"%lswolfden-stubs-%lu.log", folder, GetCurrentProcessId());
    stub_log = CreateFileW(path, GENERIC_READ, FILE_SHARE_READ | FILE_SHARE_WRITE, NULL,
                           CREATE_ALWAYS, 0, NULL);
    SetEnvironmentVariableW(STUB_LOG_VARIABLE, path);
}

void report_stubs(void) {
    static char name[MAX_PATH];
    static int length;
    DWORD count;
    while (ReadFile(stub_log, name + length, 1, &count, NULL) && count == 1) {
        if (name[length] != '\n' && ++length < MAX_PATH) {
            continue;
        }

        WCHAR *program = decode_text(CP_ACP, name, length);
        report_program(program, L"", PROGRAM_STUB);
        free(program);
        length = 0;
    }
}
