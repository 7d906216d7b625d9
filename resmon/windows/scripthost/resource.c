/* The Resource object, which forwards each call to the monitor. Any name that is not a method is a
 * private property. */
#include "scripthost.h"

static HRESULT return_answer(Call *call) {
    const WCHAR *field;
    const WCHAR *verb = receive_line(&field);
    if (is_same(verb, L"no")) {
        return raise_error(call, E_FAIL, format_text(L"%ls", field));
    }
    if (is_same(verb, L"ok")) {
        return S_OK;
    }

    return_text(call, field);
    if (is_same(verb, L"text")) {
        return S_OK;
    }
    return VariantChangeType(call->result, call->result, 0, wcslen(field) > 9 ? VT_R8 : VT_I4);
}

enum { LOG, ADD, REMOVE, EXISTS };

static HRESULT resource_method(Call *call) {
    static const WCHAR *const verbs[] = {L"log", L"add", L"remove", L"exists"};
    const WCHAR *text;
    if (call->count != 1) {
        return DISP_E_BADPARAMCOUNT;
    }

    TRY(text_argument(call, 0, &text));
    send_line(verbs[call->tag], text, NULL);
    TRY(return_answer(call));
    return call->tag == EXISTS ? VariantChangeType(call->result, call->result, 0, VT_BOOL) : S_OK;
}

static HRESULT private_property(Call *call) {
    const WCHAR *text;
    const WCHAR *kind = L"number";
    if (!call->is_assignment) {
        send_line(L"get", call->name, NULL);
        return return_answer(call);
    }

    if (call->count != 1) {
        return DISP_E_BADPARAMCOUNT;
    }
    TRY(text_argument(call, 0, &text));

    switch (V_VT(call->arguments[0]) & ~VT_BYREF) {
    case VT_I1:
    case VT_UI1:
    case VT_I2:
    case VT_UI2:
    case VT_I4:
    case VT_UI4:
    case VT_INT:
    case VT_UINT:
        break;
    /* True is -1 as a number, and 1 in the registry. */
    case VT_BOOL:
        text = is_same(text, L"True") ? L"1" : L"0";
        break;
    default:
        kind = L"text";
    }

    send_line(L"set", call->name, kind, text, NULL);
    return return_answer(call);
}

static const Member resource_members[] = {
    {L"LogInformation", resource_method, 1, LOG},
    {L"AddProperty", resource_method, 1, ADD},
    {L"RemoveProperty", resource_method, 1, REMOVE},
    {L"PropertyExists", resource_method, 1, EXISTS},
    {0},
};

const Class resource_class = {.members = resource_members, .other_member = private_property};
