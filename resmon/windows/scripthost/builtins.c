/* Replaces built-in functions: those that create objects, and the VBScript functions that Wine 8
 * lacks or gets wrong. rewrite.c redirects VBScript calls here, and engine.c redirects JScript
 * calls. */
#include "scripthost.h"

/* ---- objects ---- */

static HRESULT create_object(Call *call) {
    const WCHAR *name;
    const WCHAR *computer = L"";
    IDispatch *inner;
    CLSID id;
    TRY(text_argument(call, 0, &name));
    if (has_argument(call, 1)) {
        TRY(text_argument(call, 1, &computer));
    }

    if (*computer != 0) {
        return raise_missing(
            call, CANNOT_CREATE_OBJECT,
            format_text(L"objects on another computer (%ls) are not available", computer));
    }
    if (FAILED(CLSIDFromProgID(name, &id)) ||
        FAILED(CoCreateInstance(&id, NULL, CLSCTX_SERVER, &IID_IDispatch, (void **)&inner))) {
        return raise_missing(call, CANNOT_CREATE_OBJECT,
                             format_text(L"the object %ls is not registered on this node", name));
    }

    if (starts_with(name, L"WScript.Shell")) {
        return return_object(call, new_object(&shell_class, name, inner, NULL));
    }
    if (starts_with(name, L"WScript.Network")) {
        return return_object(call, new_object(&network_class, name, inner, NULL));
    }
    if (starts_with(name, L"WbemScripting.SWbemLocator")) {
        return return_object(call, new_object(&wmi_locator_class, name, inner, NULL));
    }
    /* A dictionary is not wrapped, because it must return the same objects that it was given. */
    return return_object(
        call, starts_with(name, L"Scripting.Dictionary") ? inner : wrap_object(inner, name));
}

static HRESULT get_object(Call *call) {
    const WCHAR *moniker = L"";
    IDispatch *inner;
    if (has_argument(call, 0)) {
        TRY(text_argument(call, 0, &moniker));
    }
    if (starts_with(moniker, L"winmgmts:")) {
        return get_wmi_object(call, moniker);
    }

    HRESULT done = *moniker != 0 ? bind_moniker(moniker, &inner) : CANNOT_CREATE_OBJECT;
    if (FAILED(done)) {
        return raise_missing(
            call, done, format_text(L"the object \"%ls\" of GetObject is not available", moniker));
    }
    return return_object(call, wrap_object(inner, moniker));
}

/* ---- arrays ---- */

static HRESULT array_argument(Call *call, UINT at, SAFEARRAY **array) {
    VARIANT *value = call->arguments[at];
    if ((V_VT(value) & ~VT_BYREF) != (VT_ARRAY | VT_VARIANT)) {
        return DISP_E_TYPEMISMATCH;
    }
    *array = V_ISBYREF(value) ? *V_ARRAYREF(value) : V_ARRAY(value);
    return *array != NULL ? S_OK : DISP_E_BADINDEX;
}

/* ElementOf(value, index...) is value(index...). */
static HRESULT element_of(Call *call) {
    SAFEARRAY *array;
    LONG indices[ARGUMENTS_LIMIT] = {0};
    if (V_VT(call->arguments[0]) == VT_DISPATCH && V_DISPATCH(call->arguments[0]) != NULL) {
        DISPPARAMS rest = {call->raw->rgvarg, NULL, call->count - 1, 0};
        return IDispatch_Invoke(V_DISPATCH(call->arguments[0]), DISPID_VALUE, &IID_NULL, 0,
                                DISPATCH_METHOD | DISPATCH_PROPERTYGET, &rest, call->result,
                                call->error, NULL);
    }

    TRY(array_argument(call, 0, &array));
    if (SafeArrayGetDim(array) != call->count - 1) {
        return DISP_E_BADINDEX;
    }
    for (UINT at = 1; at < call->count; at++) {
        TRY(number_argument(call, at, &indices[at - 1]));
    }
    return SafeArrayGetElement(array, indices, call->result);
}

/* The items of a list, which is an array of one dimension. */
static HRESULT list_argument(Call *call, VARIANT **items, ULONG *count) {
    SAFEARRAY *array;
    TRY(array_argument(call, 0, &array));
    *items = array->pvData;
    *count = array->rgsabound[0].cElements;
    return array->cDims == 1 ? S_OK : DISP_E_TYPEMISMATCH;
}

/* Join(list, [delimiter]) */
static HRESULT join(Call *call) {
    const WCHAR *delimiter = L" ";
    VARIANT *items;
    ULONG count;
    TRY(list_argument(call, &items, &count));
    if (has_argument(call, 1)) {
        TRY(text_argument(call, 1, &delimiter));
    }

    return_text(call, L"");
    for (ULONG at = 0; at < count; at++) {
        VARIANT text = {0};
        TRY(VariantChangeType(&text, &items[at], VARIANT_ALPHABOOL, VT_BSTR));
        WCHAR *longer = format_text(L"%ls%ls%ls", V_BSTR(call->result), at > 0 ? delimiter : L"",
                                    V_BSTR(&text) != NULL ? V_BSTR(&text) : L"");
        VariantClear(&text);
        VariantClear(call->result);
        return_owned_text(call, longer);
    }
    return S_OK;
}

/* Filter(list, part, [include], [ignore case]) */
static HRESULT filter(Call *call) {
    const WCHAR *part;
    LONG includes = TRUE;
    LONG ignores_case = FALSE;
    VARIANT *items;
    ULONG count;
    ULONG kept = 0;
    TRY(list_argument(call, &items, &count));
    TRY(text_argument(call, 1, &part));
    TRY(number_argument(call, 2, &includes));
    TRY(number_argument(call, 3, &ignores_case));

    SAFEARRAY *array = SafeArrayCreate(VT_VARIANT, 1, &(SAFEARRAYBOUND){count, 0});
    if (array == NULL) {
        return E_OUTOFMEMORY;
    }
    V_VT(call->result) = VT_ARRAY | VT_VARIANT;
    V_ARRAY(call->result) = array;

    for (ULONG at = 0; at < count; at++) {
        VARIANT *text = (VARIANT *)array->pvData + kept;
        TRY(VariantChangeType(text, &items[at], VARIANT_ALPHABOOL, VT_BSTR));
        const WCHAR *item = V_BSTR(text) != NULL ? V_BSTR(text) : L"";
        BOOL is_match = (ignores_case ? find_text(item, part) : wcsstr(item, part)) != NULL;
        if (is_match == (includes != 0)) {
            kept++;
        }
    }
    return SafeArrayRedim(array, &(SAFEARRAYBOUND){kept, 0});
}

/* ---- texts and numbers ---- */

static HRESULT asc_w(Call *call) {
    const WCHAR *text;
    TRY(text_argument(call, 0, &text));
    return *text != 0 ? return_number(call, (SHORT)*text) : INVALID_ARGUMENT;
}

static HRESULT chr_w(Call *call) {
    LONG code = 0;
    TRY(number_argument(call, 0, &code));
    if (code < SHRT_MIN || code > USHRT_MAX) {
        return INVALID_ARGUMENT;
    }

    V_VT(call->result) = VT_BSTR;
    V_BSTR(call->result) = SysAllocStringLen(&(WCHAR){(WCHAR)code}, 1);
    return S_OK;
}

/* Round(number, [decimal places]). Wine ignores the places. */
static HRESULT round_number(Call *call) {
    LONG places = 0;
    TRY(number_argument(call, 1, &places));
    TRY(VariantChangeType(call->result, call->arguments[0], 0, VT_R8));
    return VarR8Round(V_R8(call->result), places, &V_R8(call->result));
}

static HRESULT execute(Call *call) {
    const WCHAR *source;
    TRY(text_argument(call, 0, &source));
    return execute_global(source);
}

static const Member builtin_members[] = {
    {L"CreateObject", create_object, 1, 0},
    {L"GetObject", get_object, 0, 0},
    {L"ElementOf", element_of, 2, 0},
    {L"Join", join, 1, 0},
    {L"Filter", filter, 2, 0},
    {L"AscW", asc_w, 1, 0},
    {L"ChrW", chr_w, 1, 0},
    {L"Round", round_number, 1, 0},
    {L"ExecuteGlobal", execute, 1, 0},
    {L"DateDiff", date_diff, 3, 0},
    {L"DatePart", date_part, 2, 0},
    {L"DateValue", date_or_time_value, 1, 0},
    {L"TimeValue", date_or_time_value, 1, 1},
    {L"IsDate", is_date, 1, 0},
    {.name = L"Eval"},
    {.name = L"Execute"},
    {.name = L"GetRef"},
    {.name = L"Escape"},
    {.name = L"Unescape"},
    {.name = L"AscB"},
    {.name = L"ChrB"},
    {.name = L"LenB"},
    {.name = L"LeftB"},
    {.name = L"MidB"},
    {.name = L"RightB"},
    {.name = L"InStrB"},
    {.name = L"Erase"},
    {.name = L"MsgBox"},
    {.name = L"InputBox"},
    {.name = L"LoadPicture"},
    {0},
};

const Class builtins_class = {.members = builtin_members};
