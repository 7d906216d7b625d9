/* Runs a Generic Script resource's .vbs or .js file in Wine's script engine, and supplies features
 * that control scripts need and Wine lacks. Any feature that is still missing is reported to the
 * monitor, even if the script ignores the error.
 *
 * `scripthost PORT SCRIPT`: the Resource Monitor starts one host per resource, and exchanges UTF-8
 * lines with it over a socket. Fields are separated by tabs, and use the escapes \t, \n, \r and \\.
 * After the greeting, each line is a request or its response:
 *
 *   host:    hello TOKEN
 *   host:    done | failed TEXT CODE    (after loading the script)
 *   monitor: call ENTRY
 *   host:    done | returned VALUE | failed TEXT CODE | missing
 *
 * While the script runs, the host makes requests on its behalf:
 *
 *   host:    log TEXT | get NAME | exists NAME | add NAME | remove NAME |
 *            set NAME number VALUE | set NAME text VALUE | event LEVEL TEXT | lacks TEXT
 *   monitor: ok | number VALUE | text VALUE | no TEXT
 *
 * CODE is an HRESULT in hexadecimal, or 0. The host exits when the connection closes.
 * crates/clusres/src/types/generic_script/script_engine.rs is the other side.
 *
 * `scripthost --inspect SCRIPT` does not run the script. It prints lines in the same format for
 * generic_script/inspection.rs:
 *
 *   uses LINE KIND NAME STATE | defines FUNCTION, and finally: done | failed TEXT CODE */

/* The parts are compiled as one unit, because parsing the Windows headers takes a second. */
#include "scripthost/builtins.c"
#include "scripthost/connection.c"
#include "scripthost/dates.c"
#include "scripthost/engine.c"
#include "scripthost/exec.c"
#include "scripthost/inspect.c"
#include "scripthost/object.c"
#include "scripthost/programs.c"
#include "scripthost/resource.c"
#include "scripthost/rewrite.c"
#include "scripthost/shell.c"
#include "scripthost/text.c"
#include "scripthost/tokens.c"
#include "scripthost/wmi.c"
#include "scripthost/wmi_registry.c"
#include "scripthost/wmi_service.c"

#define TOKEN_VARIABLE L"WOLFDEN_SCRIPT_TOKEN"

static void send_outcome(void) {
    WCHAR *code = format_text(L"%lX", (unsigned long)script_error.code);
    if (script_error.text == NULL) {
        send_line(L"done", NULL);
    } else {
        send_line(L"failed", script_error.text, code, NULL);
    }
    free(code);
}

/* True, zero and no value all mean success. */
static BOOL is_success(VARIANT *result) {
    VARIANT number = {0};
    switch (V_VT(result)) {
    case VT_EMPTY:
    case VT_NULL:
        return TRUE;
    case VT_BOOL:
        return V_BOOL(result) != VARIANT_FALSE;
    default:
        return SUCCEEDED(VariantChangeType(&number, result, 0, VT_R8)) && V_R8(&number) == 0;
    }
}

static void call_entry_point(IDispatch *functions, const WCHAR *entry) {
    DISPPARAMS none = {0};
    VARIANT result = {0};
    VARIANT text = {0};
    EXCEPINFO error = {0};
    DISPID id;
    if (FAILED(IDispatch_GetIDsOfNames(functions, &IID_NULL, (WCHAR **)&entry, 1, 0, &id))) {
        send_line(L"missing", NULL);
        return;
    }

    set_script_error(NULL, 0);
    HRESULT done = IDispatch_Invoke(functions, id, &IID_NULL, 0, DISPATCH_METHOD, &none, &result,
                                    &error, NULL);
    report_stubs();

    if (SUCCEEDED(done)) {
        set_script_error(NULL, 0);
    } else if (script_error.text == NULL) {
        if (done == DISP_E_EXCEPTION) {
            done = error.scode;
        }
        set_script_error(error.bstrDescription != NULL ? format_text(L"%ls", error.bstrDescription)
                                                       : describe_code(done),
                         done);
    }

    if (FAILED(done) || is_success(&result)) {
        send_outcome();
    } else {
        VariantChangeType(&text, &result, VARIANT_ALPHABOOL, VT_BSTR);
        send_line(L"returned",
                  V_VT(&text) == VT_BSTR && V_BSTR(&text) != NULL ? V_BSTR(&text) : L"an object",
                  NULL);
    }

    VariantClear(&text);
    VariantClear(&result);
}

static __attribute__((noreturn)) void serve(IDispatch *functions) {
    report_stubs();
    send_outcome();
    for (;;) {
        const WCHAR *entry;
        receive_line(&entry);
        if (functions != NULL) {
            call_entry_point(functions, entry);
        } else {
            send_outcome();
        }
    }
}

int wmain(int count, WCHAR **words) {
    if (count != 3) {
        fputs("usage: scripthost PORT SCRIPT | --inspect SCRIPT    (started by Wolfden for a "
              "Generic Script)\n",
              stderr);
        return 2;
    }

    BOOL is_inspection = is_same(words[1], L"--inspect");
    if (!is_inspection) {
        WCHAR token[MAX_PATH] = L"";
        if (!connect_to_monitor((u_short)_wtoi(words[1]))) {
            return 1;
        }
        GetEnvironmentVariableW(TOKEN_VARIABLE, token, MAX_PATH);
        SetEnvironmentVariableW(TOKEN_VARIABLE, NULL);
        send_line(L"hello", token, NULL);
        watch_stubs();
    }

    CoInitializeEx(NULL, COINIT_APARTMENTTHREADED);
    const WCHAR *extension = wcsrchr(words[2], '.');
    Language language = extension != NULL && is_same(extension, L".js") ? JSCRIPT : VBSCRIPT;

    WCHAR *source = read_text_file(expand_variables(words[2]));
    HRESULT read_error = HRESULT_FROM_WIN32(GetLastError());
    if (source == NULL) {
        set_script_error(format_text(L"the file cannot be read"), read_error);
    }

    BOOL is_compiled = source != NULL && compile_script(source, language);
    if (!is_inspection) {
        serve(is_compiled ? run_script() : NULL);
    }

    if (source != NULL) {
        inspect_script(source, language);
    }
    send_outcome();
    return 0;
}
