/* Hosts the script engine, through IActiveScript. */
#include "scripthost.h"

#include <activscp.h>

static const GUID active_script_id = {
    0xbb1a2ae1, 0xa4f9, 0x11cf, {0x8f, 0x20, 0x00, 0x80, 0x5f, 0x2c, 0xd0, 0x64}};
static const GUID parser_id = {
    0xc7ef7658, 0xe1ee, 0x480e, {0x97, 0xea, 0xd5, 0x2c, 0xb4, 0xd7, 0x6d, 0x17}};
static const GUID site_id = {
    0xdb01a1e3, 0xa42b, 0x11cf, {0x8f, 0x20, 0x00, 0x80, 0x5f, 0x2c, 0xd0, 0x64}};

/* The source context that the engine reports with an error. */
enum { IN_SCRIPT, IN_PRELUDE };

/* Runs before a JScript. */
static const WCHAR jscript_prelude[] =
    L"ActiveXObject = function (name, computer) { "
    L"return " BUILTINS_NAME L".CreateObject(name, computer || ''); };"
    L"GetObject = function (name) { return " BUILTINS_NAME L".GetObject(name); };";

static IActiveScript *engine;
static IActiveScriptParse *parser;
static BOOL is_compiling;
ScriptError script_error;

void set_script_error(WCHAR *text, HRESULT code) {
    free(script_error.text);
    script_error = (ScriptError){text, code};
}

WCHAR *describe_code(HRESULT code) {
    WCHAR text[512];
    DWORD id = HRESULT_FACILITY(code) == FACILITY_WIN32 ? (DWORD)HRESULT_CODE(code) : (DWORD)code;
    DWORD length = FormatMessageW(FORMAT_MESSAGE_FROM_SYSTEM | FORMAT_MESSAGE_IGNORE_INSERTS, NULL,
                                  id, 0, text, ARRAYSIZE(text), NULL);
    while (length > 0 && wcschr(L".\r\n", text[length - 1]) != NULL) {
        length--;
    }
    return length > 0 ? copy_text(text, length) : format_text(L"an error");
}

static HRESULT STDMETHODCALLTYPE site_query(IActiveScriptSite *self, REFIID id, void **object) {
    BOOL is_ours = IsEqualGUID(id, &IID_IUnknown) || IsEqualGUID(id, &site_id);
    *object = is_ours ? self : NULL;
    return is_ours ? S_OK : E_NOINTERFACE;
}

/* The site is a static object, so it needs no reference count. */
static ULONG STDMETHODCALLTYPE site_ref_count(IActiveScriptSite *self) {
    (void)self;
    return 1;
}

static HRESULT STDMETHODCALLTYPE site_locale(IActiveScriptSite *self, LCID *locale) {
    (void)self, (void)locale;
    return E_NOTIMPL;
}

static HRESULT STDMETHODCALLTYPE site_item(IActiveScriptSite *self, LPCOLESTR name, DWORD wanted,
                                           IUnknown **item, ITypeInfo **info) {
    (void)self;
    if (info != NULL) {
        *info = NULL;
    }
    if (!(wanted & SCRIPTINFO_IUNKNOWN)) {
        return S_OK;
    }

    if (is_same(name, L"Resource")) {
        *item = (IUnknown *)new_object(&resource_class, name, NULL, NULL);
    } else if (is_same(name, BUILTINS_NAME)) {
        *item = (IUnknown *)new_object(&builtins_class, L"VBScript", NULL, NULL);
    } else {
        return TYPE_E_ELEMENTNOTFOUND;
    }
    return S_OK;
}

static HRESULT STDMETHODCALLTYPE site_version(IActiveScriptSite *self, BSTR *version) {
    (void)self, (void)version;
    return E_NOTIMPL;
}

static HRESULT STDMETHODCALLTYPE site_ends(IActiveScriptSite *self, const VARIANT *result,
                                           const EXCEPINFO *info) {
    (void)self, (void)result, (void)info;
    return S_OK;
}

static HRESULT STDMETHODCALLTYPE site_state(IActiveScriptSite *self, SCRIPTSTATE state) {
    (void)self, (void)state;
    return S_OK;
}

static HRESULT STDMETHODCALLTYPE site_error(IActiveScriptSite *self, IActiveScriptError *error) {
    EXCEPINFO info = {0};
    DWORD context = 0;
    ULONG line = 0;
    LONG column = 0;
    (void)self;
    IActiveScriptError_GetExceptionInfo(error, &info);
    IActiveScriptError_GetSourcePosition(error, &context, &line, &column);

    WCHAR *fallback =
        is_compiling ? format_text(L"a syntax error, or syntax that Wine's engine does not know")
                     : describe_code(info.scode);
    const WCHAR *description =
        SysStringLen(info.bstrDescription) > 0 ? info.bstrDescription : fallback;
    set_script_error(context == IN_PRELUDE ? format_text(L"%ls", description)
                                           : format_text(L"line %lu: %ls", line + 1, description),
                     info.scode);

    free(fallback);
    SysFreeString(info.bstrSource);
    SysFreeString(info.bstrDescription);
    SysFreeString(info.bstrHelpFile);
    return S_OK;
}

static HRESULT STDMETHODCALLTYPE site_enters(IActiveScriptSite *self) {
    (void)self;
    return S_OK;
}

static HRESULT parse(const WCHAR *source, DWORD context) {
    return parser->lpVtbl->ParseScriptText(parser, source, NULL, NULL, NULL, context, 0,
                                           SCRIPTTEXT_ISVISIBLE, NULL, NULL);
}

HRESULT execute_global(const WCHAR *source) {
    WCHAR *rewritten = rewrite_vbscript(source);
    HRESULT done = parse(rewritten, IN_SCRIPT);
    free(rewritten);
    return done;
}

static HRESULT start_engine(Language language) {
    static IActiveScriptSiteVtbl functions = {
        site_query, site_ref_count, site_ref_count, site_locale, site_item,  site_version,
        site_ends,  site_state,     site_error,     site_enters, site_enters};
    static IActiveScriptSite site = {&functions};

    CLSID id;
    TRY(CLSIDFromProgID(language == JSCRIPT ? L"JScript" : L"VBScript", &id));
    TRY(CoCreateInstance(&id, NULL, CLSCTX_INPROC_SERVER, &active_script_id, (void **)&engine));
    TRY(IActiveScript_QueryInterface(engine, &parser_id, (void **)&parser));

    TRY(IActiveScript_SetScriptSite(engine, &site));
    TRY(parser->lpVtbl->InitNew(parser));
    TRY(IActiveScript_AddNamedItem(engine, L"Resource", SCRIPTITEM_ISVISIBLE));
    TRY(IActiveScript_AddNamedItem(engine, BUILTINS_NAME, SCRIPTITEM_ISVISIBLE));
    return language == JSCRIPT ? parse(jscript_prelude, IN_PRELUDE) : S_OK;
}

BOOL compile_script(const WCHAR *source, Language language) {
    HRESULT done = start_engine(language);
    if (FAILED(done)) {
        set_script_error(format_text(L"the script engine cannot be started"), done);
        return FALSE;
    }

    /* An engine that has not been started compiles, and keeps the code for later. */
    is_compiling = TRUE;
    done = language == VBSCRIPT ? execute_global(source) : parse(source, IN_SCRIPT);
    is_compiling = FALSE;

    if (FAILED(done) && script_error.text == NULL) {
        set_script_error(format_text(L"it cannot be compiled"), done);
    }
    return script_error.text == NULL;
}

IDispatch *run_script(void) {
    IDispatch *functions = NULL;
    HRESULT done = IActiveScript_SetScriptState(engine, SCRIPTSTATE_CONNECTED);
    if (script_error.text != NULL) {
        return NULL;
    }

    if (SUCCEEDED(done)) {
        done = IActiveScript_GetScriptDispatch(engine, NULL, &functions);
    }
    if (FAILED(done)) {
        set_script_error(format_text(L"it cannot be started"), done);
    }
    return functions;
}
