/* WMI for scripts. Wine has a few dozen classes of root\cimv2, and answers a query for any other
 * with no objects and no error. Here such a query fails, services come from wmi_service.c, and
 * processes can be created and terminated. */
#include "scripthost.h"

#define WBEM_E_NOT_FOUND ((HRESULT)0x80041002)
#define WBEM_E_NOT_SUPPORTED ((HRESULT)0x8004100C)
#define WBEM_E_INVALID_NAMESPACE ((HRESULT)0x8004100E)
#define WBEM_E_INVALID_CLASS ((HRESULT)0x80041010)

static const Class services_class;

HRESULT bind_moniker(const WCHAR *name, IDispatch **object) {
    return CoGetObject(name, NULL, &IID_IDispatch, (void **)object);
}

BOOL has_wmi_class(IDispatch *services, const WCHAR *name) {
    VARIANT class;
    HRESULT done = call_by_name(services, L"Get", name, &class);
    VariantClear(&class);
    return SUCCEEDED(done);
}

/* ---- objects ---- */

/* The property of an object as a text, or NULL. */
static BSTR text_property(IDispatch *object, const WCHAR *name) {
    VARIANT value;
    if (SUCCEEDED(call_by_name(object, name, NULL, &value)) &&
        SUCCEEDED(VariantChangeType(&value, &value, 0, VT_BSTR))) {
        return V_BSTR(&value);
    }
    VariantClear(&value);
    return NULL;
}

static HANDLE open_process(Call *call, DWORD access) {
    BSTR id = text_property(call->self->inner, L"ProcessId");
    HANDLE process = id != NULL ? OpenProcess(access, FALSE, wcstoul(id, NULL, 10)) : NULL;
    SysFreeString(id);
    return process;
}

/* Win32_Process.ExecutablePath; Null if the process cannot be queried. */
static HRESULT executable_path(Call *call) {
    HANDLE process = open_process(call, PROCESS_QUERY_LIMITED_INFORMATION);
    WCHAR path[MAX_PATH];
    DWORD room = MAX_PATH;
    V_VT(call->result) = VT_NULL;
    if (process == NULL) {
        return S_OK;
    }

    if (QueryFullProcessImageNameW(process, 0, path, &room)) {
        return_text(call, path);
    }
    CloseHandle(process);
    return S_OK;
}

/* Win32_Process.Terminate([exit code]): 0, or 2 for "access denied". */
static HRESULT terminate_process(Call *call) {
    LONG code = 0;
    TRY(number_argument(call, 0, &code));
    HANDLE process = open_process(call, PROCESS_TERMINATE);
    if (process == NULL) {
        return raise_error(call, WBEM_E_NOT_FOUND, format_text(L"the process has ended"));
    }
    return_number(call, TerminateProcess(process, (UINT)code) ? 0 : 2);
    CloseHandle(process);
    return S_OK;
}

/* Win32_Process.Create(command, [directory], [startup information], [out process id]): 0, 9 for
 * "path not found", or 8. */
static HRESULT create_process(Call *call) {
    const WCHAR *command;
    const WCHAR *directory = L"";
    PROCESS_INFORMATION process;
    TRY(text_argument(call, 0, &command));
    if (has_argument(call, 1) && V_VT(call->arguments[1]) != VT_NULL) {
        TRY(text_argument(call, 1, &directory));
    }

    DWORD error =
        start_program(command, *directory != 0 ? directory : NULL, NULL, NULL, NULL, &process);
    if (error != 0) {
        return return_number(call, error == ERROR_FILE_NOT_FOUND ? 9 : 8);
    }
    CloseHandle(process.hProcess);

    VARIANT id;
    return_number(&(Call){.result = &id}, (LONG)process.dwProcessId);
    set_out_argument(call, 3, &id);
    return return_number(call, 0);
}

/* Wine returns "not found" for a WMI method that it does not implement. */
static HRESULT wine_member(Call *call) {
    DISPID id;
    HRESULT done =
        IDispatch_GetIDsOfNames(call->self->inner, &IID_NULL, (WCHAR **)&call->name, 1, 0, &id);
    if (SUCCEEDED(done)) {
        done = call_inner(call);
    }

    if (done != DISP_E_UNKNOWNNAME && done != DISP_E_MEMBERNOTFOUND && done != WBEM_E_NOT_FOUND) {
        return done;
    }
    return raise_missing(
        call, WBEM_E_NOT_SUPPORTED,
        format_text(L"%ls of %ls is not implemented", call->name, call->self->name));
}

/* `name` is the class that was asked for. */
IDispatch *wrap_wmi(IDispatch *inner, const WCHAR *name) {
    static const Member process_members[] = {{L"ExecutablePath", executable_path, 0, 0},
                                             {L"Terminate", terminate_process, 0, 0},
                                             {L"Create", create_process, 1, 0},
                                             {0}};
    static const Class process_class = {.members = process_members, .other_member = wine_member};
    static const Class object_class = {.other_member = wine_member};

    BSTR service_name = is_same(name, L"Win32_Service") ? text_property(inner, L"Name") : NULL;
    IDispatch *service = service_name != NULL ? new_service(service_name) : NULL;
    SysFreeString(service_name);

    if (service == NULL) {
        return new_object(is_same(name, L"Win32_Process") ? &process_class : &object_class, name,
                          inner, NULL);
    }
    IDispatch_Release(inner);
    return service;
}

/* ---- SWbemServices ---- */

static WCHAR *first_name(const WCHAR *text) {
    size_t length = 0;
    text += wcsspn(text, L" \t\r\n");
    while (iswalnum(text[length]) || text[length] == '_') {
        length++;
    }
    return copy_text(text, length);
}

static HRESULT require_class(Call *call, IDispatch *services, const WCHAR *class) {
    if (has_wmi_class(services, class)) {
        return S_OK;
    }
    return raise_missing(call, WBEM_E_INVALID_CLASS,
                         format_text(L"the WMI class %ls is not available", class));
}

/* The objects that a query for `class` selects. */
static HRESULT select_objects(Call *call, IDispatch *services, const WCHAR *class,
                              const WCHAR *query) {
    static const Class set_class = {.wrap_result = wrap_wmi};
    VARIANT set;
    TRY(require_class(call, services, class));
    HRESULT done = call_by_name(services, L"ExecQuery", query, &set);
    if (FAILED(done)) {
        return raise_missing(call, done,
                             format_text(L"Wine's WMI cannot run the query \"%ls\"", query));
    }
    return return_object(call, new_object(&set_class, class, V_DISPATCH(&set), NULL));
}

/* The object for Class, Class.Key='value', Class='value' or Class=@. */
static HRESULT get_by_path(Call *call, IDispatch *services, const WCHAR *class, const WCHAR *path) {
    const WCHAR *equals = wcschr(path, '=');
    VARIANT object;
    if (is_same(class, L"StdRegProv")) {
        return return_object(call, new_object(&wmi_registry_class, class, NULL, NULL));
    }

    if (equals != NULL && is_same(class, L"Win32_Service")) {
        const WCHAR *key = equals + 1 + wcsspn(equals + 1, L" '\"");
        WCHAR *name = copy_text(key, wcscspn(key, L"'\""));
        IDispatch *service = new_service(name);
        HRESULT done = service != NULL ? return_object(call, service)
                                       : raise_missing(call, WBEM_E_NOT_FOUND,
                                                       format_text(SERVICE_MISSING_MESSAGE, name));
        free(name);
        return done;
    }

    TRY(require_class(call, services, class));

    /* Wine requires the name of the key property. */
    const WCHAR *key = L"Name";
    if (is_same(class, L"Win32_Process")) {
        key = L"Handle";
    } else if (is_same(class, L"Win32_LogicalDisk")) {
        key = L"DeviceID";
    }

    WCHAR *full;
    if (equals != path + wcslen(class)) {
        full = format_text(L"%ls", path);
    } else if (equals[1] == '@') {
        full = format_text(L"%ls", class);
    } else {
        full = format_text(L"%ls.%ls%ls", class, key, equals);
    }

    HRESULT done = call_by_name(services, L"Get", full, &object);
    free(full);
    if (FAILED(done)) {
        return raise_error(call, done, format_text(L"WMI has no object %ls", path));
    }
    return return_object(call, wrap_wmi(V_DISPATCH(&object), class));
}

static HRESULT get_by_full_path(Call *call, IDispatch *services, const WCHAR *path) {
    /* A full path begins with \\computer\namespace: */
    size_t prefix = wcscspn(path, L":=");
    if (path[prefix] == ':') {
        path += prefix + 1;
    }
    WCHAR *class = first_name(path);
    HRESULT done = get_by_path(call, services, class, path);
    free(class);
    return done;
}

static HRESULT get(Call *call) {
    const WCHAR *path;
    TRY(text_argument(call, 0, &path));
    return get_by_full_path(call, call->self->inner, path);
}

/* Wine's Win32_Service has no Started property, so this rewrites a comparison with Started to use
 * State. Takes ownership of `query`. */
static WCHAR *replace_started(WCHAR *query) {
    const WCHAR *start = find_text(query, L" Started");
    const WCHAR *value = start != NULL ? start + wcslen(L" Started") : L"";
    value += wcsspn(value, L" ");
    if (*value != '=') {
        return query;
    }
    value += wcsspn(value, L"= ");
    if (!starts_with(value, L"True") && !starts_with(value, L"False")) {
        return query;
    }

    BOOL is_started = starts_with(value, L"True");
    WCHAR *replaced =
        format_text(L"%.*ls State %ls 'Stopped'%ls", (int)(start - query), query,
                    is_started ? L"<>" : L"=", value + wcslen(is_started ? L"True" : L"False"));
    free(query);
    return replaced;
}

static HRESULT exec_query(Call *call) {
    const WCHAR *query;
    TRY(text_argument(call, 0, &query));
    const WCHAR *from = find_text(query, L" from ");
    if (from == NULL) {
        return raise_missing(call, WBEM_E_NOT_SUPPORTED,
                             format_text(L"Wine's WMI cannot run the query \"%ls\"", query));
    }

    /* Select all properties, so that each object has its key. */
    WCHAR *class = first_name(from + wcslen(L" from "));
    WCHAR *whole = format_text(L"select *%ls", from);
    if (is_same(class, L"Win32_Service")) {
        whole = replace_started(whole);
    }

    HRESULT done = select_objects(call, call->self->inner, class, whole);
    free(whole);
    free(class);
    return done;
}

static HRESULT instances_of(Call *call) {
    const WCHAR *class;
    TRY(text_argument(call, 0, &class));
    WCHAR *query = format_text(L"select * from %ls", class);
    HRESULT done = select_objects(call, call->self->inner, class, query);
    free(query);
    return done;
}

static const Member services_members[] = {{L"Get", get, 1, 0},
                                          {L"ExecQuery", exec_query, 1, 0},
                                          {L"InstancesOf", instances_of, 1, 0},
                                          {0}};
static const Class services_class = {.members = services_members};

/* ---- connecting ---- */

/* Connects to a namespace of this computer. */
static HRESULT connect_namespace(Call *call, const WCHAR *computer, const WCHAR *namespace,
                                 IDispatch **services) {
    WCHAR own_name[MAX_PATH];
    DWORD room = MAX_PATH;
    GetComputerNameW(own_name, &room);
    if (*computer != 0 && !is_listed(L" . localhost 127.0.0.1 ", computer) &&
        !is_same(computer, own_name)) {
        return raise_missing(
            call, WBEM_E_NOT_SUPPORTED,
            format_text(L"the WMI of another computer (%ls) is not available", computer));
    }

    WCHAR *moniker =
        format_text(L"winmgmts:\\\\.\\%ls", *namespace != 0 ? namespace : L"root\\cimv2");
    for (WCHAR *slash; (slash = wcschr(moniker, '/')) != NULL;) {
        *slash = '\\';
    }

    HRESULT done = bind_moniker(moniker, services);
    free(moniker);
    if (SUCCEEDED(done)) {
        return S_OK;
    }
    return raise_missing(call, WBEM_E_INVALID_NAMESPACE,
                         format_text(L"the WMI namespace %ls is not available", namespace));
}

/* winmgmts:[{security}][[locale]][!][\\computer][\namespace][:path], or with a path alone. */
HRESULT get_wmi_object(Call *call, const WCHAR *moniker) {
    const WCHAR *rest = moniker + wcslen(L"winmgmts:");
    IDispatch *services;
    if (*rest == '{') {
        rest += wcscspn(rest, L"}");
    }
    rest += wcsspn(rest, L"}!");
    if (*rest == '[') {
        rest += wcscspn(rest, L"]");
    }
    rest += wcsspn(rest, L"]!");

    size_t slashes = wcsspn(rest, L"\\/");
    size_t length = slashes >= 2 ? wcscspn(rest + slashes, L"\\/:") : 0;
    WCHAR *computer = copy_text(rest + slashes, length);
    rest += slashes + length;
    rest += wcsspn(rest, L"\\/");

    length = starts_with(rest, L"root") ? wcscspn(rest, L":") : 0;
    WCHAR *namespace = copy_text(rest, length);
    rest += length;
    if (*rest == ':') {
        rest++;
    }

    HRESULT done = connect_namespace(call, computer, namespace, &services);
    free(namespace);
    free(computer);
    TRY(done);

    if (*rest == 0) {
        return return_object(call, new_object(&services_class, L"SWbemServices", services, NULL));
    }
    done = get_by_full_path(call, services, rest);
    IDispatch_Release(services);
    return done;
}

static HRESULT connect_server(Call *call) {
    const WCHAR *computer = L"";
    const WCHAR *namespace = L"";
    IDispatch *services;
    if (has_argument(call, 0)) {
        TRY(text_argument(call, 0, &computer));
    }
    if (has_argument(call, 1)) {
        TRY(text_argument(call, 1, &namespace));
    }

    TRY(connect_namespace(call, computer, namespace + wcsspn(namespace, L"\\/"), &services));
    return return_object(call, new_object(&services_class, L"SWbemServices", services, NULL));
}

static const Member locator_members[] = {{L"ConnectServer", connect_server, 0, 0}, {0}};
const Class wmi_locator_class = {.members = locator_members};
