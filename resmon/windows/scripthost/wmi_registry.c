/* StdRegProv, the registry through WMI. Wine cannot give a script the out parameters of a method,
 * so the script host implements this class itself, on top of the registry API.
 * Each method takes a root, a key and usually a value name, and returns a Win32 code. */
#include "scripthost.h"

/* The maximum length of a key name, including the terminator. */
#define KEY_NAME_LIMIT 256

enum { GET_TEXT, GET_DWORD, SET_TEXT, SET_DWORD, CREATE_KEY, DELETE_KEY, DELETE_VALUE, ENUM_KEY };

static LONG read_value(Call *out, HKEY root, const WCHAR *path, const WCHAR *name, DWORD types) {
    DWORD size = 0;
    LONG error = RegGetValueW(root, path, name, types, NULL, NULL, &size);
    /* The zeroed padding makes the buffer safe to read as a LONG or a string, whatever `size`. */
    void *data = allocate(size + sizeof(LONG));
    if (error == 0) {
        error = RegGetValueW(root, path, name, types, NULL, data, &size);
    }

    if (error == 0 && types == RRF_RT_REG_DWORD) {
        return_number(out, *(LONG *)data);
    } else if (error == 0) {
        return_text(out, data);
    }
    free(data);
    return error;
}

static LONG list_keys(Call *out, HKEY key) {
    SAFEARRAY *array = SafeArrayCreate(VT_VARIANT, 1, &(SAFEARRAYBOUND){0, 0});
    WCHAR name[KEY_NAME_LIMIT];
    ULONG count = 0;
    while (RegEnumKeyW(key, count, name, KEY_NAME_LIMIT) == 0 &&
           SUCCEEDED(SafeArrayRedim(array, &(SAFEARRAYBOUND){count + 1, 0}))) {
        VARIANT *element = (VARIANT *)array->pvData + count;
        V_VT(element) = VT_BSTR;
        V_BSTR(element) = SysAllocString(name);
        count++;
    }

    if (count == 0) {
        /* A key without subkeys yields Null instead of an empty array. */
        SafeArrayDestroy(array);
        return 0;
    }
    V_VT(out->result) = VT_ARRAY | VT_VARIANT;
    V_ARRAY(out->result) = array;
    return 0;
}

/* Implements every method in `registry_members`; `call->tag` selects the operation. */
static HRESULT registry_method(Call *call) {
    const WCHAR *path;
    const WCHAR *name = L"";
    const WCHAR *text = L"";
    LONG root_number = 0;
    LONG number = 0;
    HKEY key = NULL;

    /* The out parameter, which is the last argument. It is Null if there is no value. */
    VARIANT value = {0};
    Call out = {.result = &value};
    V_VT(&value) = VT_NULL;

    TRY(number_argument(call, 0, &root_number));
    TRY(text_argument(call, 1, &path));
    if (call->tag != ENUM_KEY && has_argument(call, 2)) {
        TRY(text_argument(call, 2, &name));
    }
    if (call->tag == SET_TEXT) {
        TRY(text_argument(call, 3, &text));
    }
    if (call->tag == SET_DWORD) {
        TRY(number_argument(call, 3, &number));
    }

    HKEY root = (HKEY)(LONG_PTR)root_number;
    LONG error =
        call->tag == CREATE_KEY ? RegCreateKeyW(root, path, &key) : RegOpenKeyW(root, path, &key);
    if (error == 0) {
        switch (call->tag) {
        case GET_TEXT:
            error = read_value(&out, root, path, name, RRF_RT_REG_SZ);
            break;
        case GET_DWORD:
            error = read_value(&out, root, path, name, RRF_RT_REG_DWORD);
            break;
        case SET_TEXT:
            error = RegSetValueExW(key, name, 0, REG_SZ, (const BYTE *)text,
                                   (DWORD)((wcslen(text) + 1) * sizeof *text));
            break;
        case SET_DWORD:
            error = RegSetValueExW(key, name, 0, REG_DWORD, (const BYTE *)&number, sizeof number);
            break;
        case DELETE_KEY:
            error = RegDeleteKeyW(root, path);
            break;
        case DELETE_VALUE:
            error = RegDeleteValueW(key, name);
            break;
        case ENUM_KEY:
            error = list_keys(&out, key);
            break;
        }
        RegCloseKey(key);
    }

    if (call->tag == GET_TEXT || call->tag == GET_DWORD || call->tag == ENUM_KEY) {
        set_out_argument(call, call->count - 1, &value);
    }
    return return_number(call, error);
}

static const Member registry_members[] = {
    {L"GetStringValue", registry_method, 4, GET_TEXT},
    {L"GetExpandedStringValue", registry_method, 4, GET_TEXT},
    {L"GetDWORDValue", registry_method, 4, GET_DWORD},
    {L"SetStringValue", registry_method, 4, SET_TEXT},
    {L"SetDWORDValue", registry_method, 4, SET_DWORD},
    {L"CreateKey", registry_method, 2, CREATE_KEY},
    {L"DeleteKey", registry_method, 2, DELETE_KEY},
    {L"DeleteValue", registry_method, 3, DELETE_VALUE},
    {L"EnumKey", registry_method, 3, ENUM_KEY},
    {0},
};

const Class wmi_registry_class = {.members = registry_members, .is_incomplete = TRUE};
