/* Lists what a script uses, without running it, and checks whether this prefix has each item. Only
 * words and string literals are examined, so names that the script builds at run time are missed.
 * scripthost.c describes the output. */
#include "scripthost.h"

/* The token that is being looked at. */
static const Token *current;

static void report(const WCHAR *kind, const WCHAR *name, const WCHAR *state) {
    WCHAR *line = format_text(L"%d", current->line);
    send_line(L"uses", line, kind, name, state, NULL);
    free(line);
}

static const WCHAR *state_of(BOOL is_present) {
    return is_present ? L"present" : L"missing";
}

/* Whether the current string is the first argument of one of these functions, or its beginning. */
static BOOL is_argument_of(const WCHAR *functions) {
    const Token *function = is_token(current - 1, L"(") ? current - 2 : current - 1;
    return function->kind == TOKEN_WORD && is_listed(functions, function->text);
}

static void inspect_program(const WCHAR *program, const WCHAR *arguments, ProgramState state) {
    const WCHAR *extension = wcsrchr(program, '.');
    BOOL is_run = is_argument_of(L" Run Exec ");

    /* Outside Run and Exec, a string counts as a command only if it looks like one, because a
     * message can also begin with "Shutdown". */
    if (!is_run && state == PROGRAM_ABSENT &&
        (extension == NULL || extension == program || !is_listed(L" .exe .bat .cmd ", extension))) {
        return;
    }

    BOOL is_plain_word =
        state == PROGRAM_PRESENT || is_listed(L" where.exe shutdown.exe ping.exe ", program);
    if (!is_run && is_plain_word && wcspbrk(arguments, L"/-") == NULL &&
        find_text(current->text, program) == NULL) {
        return;
    }

    BOOL is_own = wcschr(program, '\\') != NULL && find_text(program, L"\\windows\\") == NULL &&
                  find_text(program, L"\\system32\\") == NULL;
    if (state == PROGRAM_STUB) {
        report(L"program", program, L"stub");
    } else if (state == PROGRAM_ABSENT && is_own) {
        report(L"program", program, L"own");
    } else {
        report(L"program", program, state_of(state == PROGRAM_PRESENT));
    }
}

static void inspect_command(void) {
    WCHAR *command = expand_variables(current->text);
    const WCHAR *extension = find_text(command, L".exe");

    /* A path without arguments may contain unquoted spaces. If it begins with a backslash, it is
     * only the end of a path, so its file name is used. */
    BOOL is_bare_path = extension != NULL && extension[4] == 0 && command[0] != '"' &&
                        wcschr(command, '\\') != NULL && wcschr(command, '/') == NULL;
    if (is_bare_path) {
        WCHAR *path =
            format_text(L"\"%ls\"", command[0] == '\\' ? wcsrchr(command, '\\') + 1 : command);
        visit_programs(path, inspect_program);
        free(path);
    } else {
        visit_programs(command, inspect_program);
    }
    free(command);
}

static void inspect_wmi(IDispatch *services) {
    for (const WCHAR *at = current->text; *at != 0;) {
        size_t length = 0;
        BOOL is_namespace = starts_with(at, L"root\\") || starts_with(at, L"root/");
        while (iswalnum(at[length]) || at[length] == '_' ||
               (is_namespace && (at[length] == '\\' || at[length] == '/'))) {
            length++;
        }

        WCHAR *name = copy_text(at, length);
        if (is_namespace) {
            IDispatch *other;
            for (WCHAR *slash; (slash = wcschr(name, '/')) != NULL;) {
                *slash = '\\';
            }

            WCHAR *moniker = format_text(L"winmgmts:\\\\.\\%ls", name);
            BOOL is_present = SUCCEEDED(bind_moniker(moniker, &other));
            if (is_present) {
                IDispatch_Release(other);
            }
            report(L"WMI namespace", name, state_of(is_present));
            free(moniker);
        } else if (starts_with(name, L"Win32_") || starts_with(name, L"CIM_") ||
                   starts_with(name, L"MSCluster_") || starts_with(name, L"MSFT_")) {
            report(L"WMI class", name, state_of(has_wmi_class(services, name)));
        }

        free(name);
        at += max(length, 1);
    }
}

static void inspect_object(void) {
    CLSID id;
    if (is_argument_of(L" CreateObject ActiveXObject ")) {
        report(L"object", current->text, state_of(SUCCEEDED(CLSIDFromProgID(current->text, &id))));
    }

    if (is_argument_of(L" GetObject ") && !starts_with(current->text, L"winmgmts:")) {
        /* Binding the moniker could run code. Wine has no working directory service provider. */
        WCHAR *provider = copy_text(current->text, wcscspn(current->text, L":"));
        report(L"object", current->text,
               is_listed(L" WinNT LDAP IIS GC ", provider) ? L"missing" : L"unknown");
        free(provider);
    }
}

static void inspect_word(const Token *tokens, Language language) {
    const Member *member = language == VBSCRIPT ? builtin_of(tokens, current) : NULL;
    if (member != NULL && member->run == NULL) {
        report(L"function", member->name, L"missing");
    }

    if (is_token(current - 1, L".")) {
        member = find_member(shell_class.members, current->text);
        if (member == NULL) {
            member = find_member(network_class.members, current->text);
        }
        if (member != NULL && member->run == NULL) {
            report(L"method", member->name, L"missing");
        }
    } else if (is_token(current, L"WScript") && is_token(current + 1, L".")) {
        report(L"object", L"WScript", L"not in clusters");
    }

    if (is_listed(L" CreateObject ActiveXObject GetObject ", current->text) &&
        is_token(current + 1, L"(") && current[2].kind == TOKEN_WORD) {
        report(L"object", current[2].text, L"unknown");
    }

    if (is_token(current - 1, L"function") || is_token(current - 1, L"sub") ||
        (language == JSCRIPT && is_token(current + 1, L"="))) {
        send_line(L"defines", current->text, NULL);
    }
}

void inspect_script(const WCHAR *source, Language language) {
    Token *tokens = tokenize(source, language);
    IDispatch *services = NULL;
    BOOL runs_programs = FALSE;
    if (find_text(source, L"winmgmts:") != NULL || find_text(source, L"SWbemLocator") != NULL) {
        bind_moniker(L"winmgmts:\\\\.\\root\\cimv2", &services);
    }

    for (current = tokens; current->kind != TOKEN_END; current++) {
        runs_programs |= is_token(current - 1, L".") && current->kind == TOKEN_WORD &&
                         is_listed(L" Run Exec Create ", current->text);
    }

    for (current = tokens; current->kind != TOKEN_END; current++) {
        if (current->kind == TOKEN_WORD) {
            inspect_word(tokens, language);
        }
        if (current->kind != TOKEN_STRING) {
            continue;
        }

        inspect_object();
        if (services != NULL) {
            inspect_wmi(services);
        }
        if (runs_programs && !is_argument_of(L" LogInformation ")) {
            inspect_command();
        }
    }
    free_tokens(tokens);
}
