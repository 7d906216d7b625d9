/* IDispatch for objects that are described by a table of members.
 *
 * An object may wrap a Wine object. Its table then holds the members that Wine lacks or gets wrong,
 * and other calls are forwarded. E_NOTIMPL from Wine is reported to the monitor, so that a script
 * cannot hide the error. */
#include "scripthost.h"

/* The DISPID of a name is FIRST_ID plus its index in `names`, which all objects share. */
#define FIRST_ID 1000
#define NAMES_LIMIT 4096

static WCHAR *names[NAMES_LIMIT];
static IDispatchVtbl object_functions;

IDispatch *new_object(const Class *class, const WCHAR *name, IDispatch *inner, void *state) {
    Object *self = allocate(sizeof *self);
    *self = (Object){{&object_functions}, 1, class, copy_text(name, wcslen(name)), inner, state};
    return &self->dispatch;
}

IDispatch *wrap_object(IDispatch *inner, const WCHAR *name) {
    static const Class transparent = {0};
    return new_object(&transparent, name, inner, NULL);
}

const Member *find_member(const Member *members, const WCHAR *name) {
    for (; members != NULL && members->name != NULL; members++) {
        if (is_same(members->name, name)) {
            return members;
        }
    }
    return NULL;
}

/* ---- arguments and results ---- */

BOOL has_argument(const Call *call, UINT at) {
    return at < call->count && V_VT(call->arguments[at]) != VT_ERROR;
}

HRESULT text_argument(Call *call, UINT at, const WCHAR **text) {
    if (!has_argument(call, at)) {
        return DISP_E_PARAMNOTOPTIONAL;
    }
    TRY(VariantChangeType(&call->texts[at], call->arguments[at], VARIANT_ALPHABOOL, VT_BSTR));
    *text = V_BSTR(&call->texts[at]) != NULL ? V_BSTR(&call->texts[at]) : L"";
    return S_OK;
}

HRESULT number_argument(Call *call, UINT at, LONG *number) {
    VARIANT converted = {0};
    if (!has_argument(call, at)) {
        return S_OK;
    }

    /* The string "True" converts to a number only by way of a Boolean. */
    if (FAILED(VariantChangeType(&converted, call->arguments[at], 0, VT_I4))) {
        TRY(VariantChangeType(&converted, call->arguments[at], 0, VT_BOOL));
        TRY(VariantChangeType(&converted, &converted, 0, VT_I4));
    }
    *number = V_I4(&converted);
    return S_OK;
}

void set_out_argument(Call *call, UINT at, VARIANT *value) {
    BOOL is_variable = at < call->count &&
                       V_VT(&call->raw->rgvarg[call->count - 1 - at]) == (VT_BYREF | VT_VARIANT);
    if (is_variable) {
        VariantClear(call->arguments[at]);
        *call->arguments[at] = *value;
    } else {
        VariantClear(value);
    }
}

HRESULT return_text(Call *call, const WCHAR *text) {
    V_VT(call->result) = VT_BSTR;
    V_BSTR(call->result) = SysAllocString(text != NULL ? text : L"");
    return S_OK;
}

HRESULT return_owned_text(Call *call, WCHAR *text) {
    return_text(call, text);
    free(text);
    return S_OK;
}

HRESULT return_number(Call *call, LONG number) {
    V_VT(call->result) = VT_I4;
    V_I4(call->result) = number;
    return S_OK;
}

HRESULT return_boolean(Call *call, BOOL value) {
    V_VT(call->result) = VT_BOOL;
    V_BOOL(call->result) = value ? VARIANT_TRUE : VARIANT_FALSE;
    return S_OK;
}

HRESULT return_object(Call *call, IDispatch *object) {
    V_VT(call->result) = VT_DISPATCH;
    V_DISPATCH(call->result) = object;
    return S_OK;
}

HRESULT raise_error(Call *call, HRESULT code, WCHAR *text) {
    if (call->error != NULL) {
        *call->error = (EXCEPINFO){.scode = code, .bstrDescription = SysAllocString(text)};
        call->error->bstrSource = SysAllocString(call->self->name);
    }
    free(text);
    return call->error != NULL ? DISP_E_EXCEPTION : code;
}

HRESULT raise_missing(Call *call, HRESULT code, WCHAR *text) {
    report_missing(text);
    return raise_error(call, code, text);
}

static WCHAR *describe_gap(const Object *self, const WCHAR *member) {
    return format_text(L"%ls of %ls is not implemented",
                       *member != 0 ? member : L"the default member", self->name);
}

/* ---- the inner object ---- */

static void wrap_result(const Object *parent, VARIANT *value) {
    if (V_VT(value) != VT_DISPATCH || V_DISPATCH(value) == NULL) {
        return;
    }

    if (parent->class->wrap_result != NULL) {
        V_DISPATCH(value) = parent->class->wrap_result(V_DISPATCH(value), parent->name);
    } else {
        V_DISPATCH(value) = wrap_object(V_DISPATCH(value), parent->name);
    }
}

/* An enumerator that wraps the items of a collection. */
typedef struct {
    IEnumVARIANT enumerator;
    LONG references;
    IEnumVARIANT *inner;
    Object *collection;
} Items;

static HRESULT STDMETHODCALLTYPE items_query(IEnumVARIANT *self, REFIID id, void **object) {
    *object = IsEqualGUID(id, &IID_IUnknown) || IsEqualGUID(id, &IID_IEnumVARIANT) ? self : NULL;
    if (*object == NULL) {
        return E_NOINTERFACE;
    }
    IEnumVARIANT_AddRef(self);
    return S_OK;
}

static ULONG STDMETHODCALLTYPE items_add_ref(IEnumVARIANT *self) {
    return (ULONG)++((Items *)self)->references;
}

static ULONG STDMETHODCALLTYPE items_release(IEnumVARIANT *enumerator) {
    Items *self = (Items *)enumerator;
    if (--self->references > 0) {
        return (ULONG)self->references;
    }

    IEnumVARIANT_Release(self->inner);
    IDispatch_Release(&self->collection->dispatch);
    free(self);
    return 0;
}

static HRESULT STDMETHODCALLTYPE items_next(IEnumVARIANT *enumerator, ULONG wanted, VARIANT *items,
                                            ULONG *count) {
    Items *self = (Items *)enumerator;
    ULONG fetched = 0;
    HRESULT done = IEnumVARIANT_Next(self->inner, wanted, items, &fetched);
    for (ULONG at = 0; SUCCEEDED(done) && at < fetched; at++) {
        wrap_result(self->collection, &items[at]);
    }
    if (count != NULL) {
        *count = fetched;
    }
    return done;
}

static HRESULT STDMETHODCALLTYPE items_skip(IEnumVARIANT *self, ULONG count) {
    return IEnumVARIANT_Skip(((Items *)self)->inner, count);
}

static HRESULT STDMETHODCALLTYPE items_reset(IEnumVARIANT *self) {
    return IEnumVARIANT_Reset(((Items *)self)->inner);
}

/* No script engine clones an enumerator. */
static HRESULT STDMETHODCALLTYPE items_clone(IEnumVARIANT *self, IEnumVARIANT **clone) {
    (void)self, (void)clone;
    return E_NOTIMPL;
}

static HRESULT wrap_enumerator(Object *collection, VARIANT *value) {
    static IEnumVARIANTVtbl functions = {items_query, items_add_ref, items_release, items_next,
                                         items_skip,  items_reset,   items_clone};
    IEnumVARIANT *inner;
    if (V_VT(value) != VT_UNKNOWN && V_VT(value) != VT_DISPATCH) {
        return DISP_E_TYPEMISMATCH;
    }
    TRY(IUnknown_QueryInterface(V_UNKNOWN(value), &IID_IEnumVARIANT, (void **)&inner));

    Items *items = allocate(sizeof *items);
    *items = (Items){{&functions}, 1, inner, collection};
    IDispatch_AddRef(&collection->dispatch);

    VariantClear(value);
    V_VT(value) = VT_UNKNOWN;
    V_UNKNOWN(value) = (IUnknown *)items;
    return S_OK;
}

HRESULT call_inner(Call *call) {
    IDispatch *inner = call->self->inner;
    VARIANT arguments[ARGUMENTS_LIMIT];
    DISPPARAMS given = *call->raw;
    DISPID id = call->id;
    if (inner == NULL) {
        return DISP_E_MEMBERNOTFOUND;
    }

    if (id >= FIRST_ID) {
        TRY(IDispatch_GetIDsOfNames(inner, &IID_NULL, (WCHAR **)&call->name, 1, 0, &id));
    }
    /* JScript requests an enumerator as a method call. */
    if (id == DISPID_NEWENUM) {
        call->flags |= DISPATCH_PROPERTYGET;
    }

    /* Wine's objects expect other Wine objects as arguments, not their wrappers. */
    for (UINT at = 0; at < call->count; at++) {
        const VARIANT *value = call->arguments[call->count - 1 - at];
        const Object *object = V_VT(value) == VT_DISPATCH ? (Object *)V_DISPATCH(value) : NULL;
        arguments[at] = given.rgvarg[at];
        if (object != NULL && object->dispatch.lpVtbl == &object_functions &&
            object->inner != NULL) {
            V_VT(&arguments[at]) = VT_DISPATCH;
            V_DISPATCH(&arguments[at]) = object->inner;
        }
    }
    given.rgvarg = arguments;

    EXCEPINFO error = {0};
    HRESULT done = IDispatch_Invoke(inner, id, &IID_NULL, LOCALE_USER_DEFAULT, call->flags, &given,
                                    call->is_assignment ? NULL : call->result, &error, NULL);
    if (SUCCEEDED(done)) {
        if (id == DISPID_NEWENUM) {
            return wrap_enumerator(call->self, call->result);
        }
        wrap_result(call->self, call->result);
        return done;
    }

    if (done == DISP_E_EXCEPTION && error.scode != 0) {
        done = error.scode;
    }
    WCHAR *description =
        error.bstrDescription != NULL ? format_text(L"%ls", error.bstrDescription) : NULL;
    SysFreeString(error.bstrSource);
    SysFreeString(error.bstrDescription);
    SysFreeString(error.bstrHelpFile);

    if (done != E_NOTIMPL) {
        return description != NULL ? raise_error(call, done, description) : done;
    }
    free(description);
    return raise_missing(call, ACTION_NOT_SUPPORTED, describe_gap(call->self, call->name));
}

HRESULT call_by_name(IDispatch *object, const WCHAR *name, const WCHAR *argument, VARIANT *result) {
    VARIANT text;
    DISPPARAMS given = {&text, NULL, argument != NULL, 0};
    EXCEPINFO error = {0};
    DISPID id;
    VariantInit(result);
    TRY(IDispatch_GetIDsOfNames(object, &IID_NULL, (WCHAR **)&name, 1, 0, &id));

    V_VT(&text) = VT_BSTR;
    V_BSTR(&text) = SysAllocString(argument);
    HRESULT done =
        IDispatch_Invoke(object, id, &IID_NULL, 0, DISPATCH_METHOD | DISPATCH_PROPERTYGET, &given,
                         result, &error, NULL);
    VariantClear(&text);
    return done == DISP_E_EXCEPTION ? error.scode : done;
}

/* ---- IDispatch ---- */

static HRESULT STDMETHODCALLTYPE object_query(IDispatch *self, REFIID id, void **object) {
    *object = IsEqualGUID(id, &IID_IUnknown) || IsEqualGUID(id, &IID_IDispatch) ? self : NULL;
    if (*object == NULL) {
        return E_NOINTERFACE;
    }
    IDispatch_AddRef(self);
    return S_OK;
}

static ULONG STDMETHODCALLTYPE object_add_ref(IDispatch *self) {
    return (ULONG)++((Object *)self)->references;
}

static ULONG STDMETHODCALLTYPE object_release(IDispatch *dispatch) {
    Object *self = (Object *)dispatch;
    if (--self->references > 0) {
        return (ULONG)self->references;
    }

    if (self->class->destroy != NULL) {
        self->class->destroy(self);
    }
    if (self->inner != NULL) {
        IDispatch_Release(self->inner);
    }
    free(self->state);
    free(self->name);
    free(self);
    return 0;
}

static HRESULT STDMETHODCALLTYPE object_type_count(IDispatch *self, UINT *count) {
    IDispatch *inner = ((Object *)self)->inner;
    *count = 0;
    return inner != NULL ? IDispatch_GetTypeInfoCount(inner, count) : S_OK;
}

static HRESULT STDMETHODCALLTYPE object_type(IDispatch *self, UINT at, LCID locale,
                                             ITypeInfo **info) {
    IDispatch *inner = ((Object *)self)->inner;
    return inner != NULL ? IDispatch_GetTypeInfo(inner, at, locale, info) : E_NOTIMPL;
}

static HRESULT STDMETHODCALLTYPE object_ids(IDispatch *dispatch, REFIID id, LPOLESTR *wanted,
                                            UINT count, LCID locale, DISPID *ids) {
    Object *self = (Object *)dispatch;
    if (count != 1) {
        return DISP_E_UNKNOWNNAME;
    }

    BOOL is_known = find_member(self->class->members, wanted[0]) != NULL ||
                    self->class->other_member != NULL ||
                    (self->inner != NULL &&
                     SUCCEEDED(IDispatch_GetIDsOfNames(self->inner, id, wanted, 1, locale, ids)));
    if (!is_known && !self->class->is_incomplete) {
        return DISP_E_UNKNOWNNAME;
    }
    if (!is_known) {
        WCHAR *text = describe_gap(self, wanted[0]);
        report_missing(text);
        free(text);
        return DISP_E_UNKNOWNNAME;
    }

    for (int at = 0; at < NAMES_LIMIT; at++) {
        if (names[at] == NULL) {
            names[at] = copy_text(wanted[0], wcslen(wanted[0]));
        }
        if (is_same(names[at], wanted[0])) {
            ids[0] = FIRST_ID + at;
            return S_OK;
        }
    }
    return E_OUTOFMEMORY;
}

static HRESULT run_member(Call *call) {
    const Class *class = call->self->class;
    const Member *member = find_member(class->members, call->name);
    if (member == NULL) {
        return class->other_member != NULL && call->id >= FIRST_ID ? class->other_member(call)
                                                                   : call_inner(call);
    }
    if (member->run == NULL) {
        return raise_missing(call, ACTION_NOT_SUPPORTED, describe_gap(call->self, member->name));
    }
    if (call->count < member->required_arguments) {
        return DISP_E_BADPARAMCOUNT;
    }

    call->tag = member->tag;
    return member->run(call);
}

static HRESULT STDMETHODCALLTYPE object_invoke(IDispatch *self, DISPID id, REFIID reserved,
                                               LCID locale, WORD flags, DISPPARAMS *given,
                                               VARIANT *result, EXCEPINFO *error, UINT *wrong) {
    VARIANT value = {0};
    Call call = {.self = (Object *)self,
                 .count = given->cArgs,
                 .result = &value,
                 .id = id,
                 .flags = flags,
                 .raw = given,
                 .error = error};
    (void)reserved, (void)locale, (void)wrong;

    call.is_assignment = (flags & (DISPATCH_PROPERTYPUT | DISPATCH_PROPERTYPUTREF)) != 0;
    if (id == DISPID_VALUE) {
        call.name = L"";
    }
    if (id == DISPID_NEWENUM) {
        call.name = L"_NewEnum";
    }
    if (id >= FIRST_ID && id < FIRST_ID + NAMES_LIMIT) {
        call.name = names[id - FIRST_ID];
    }
    if (call.name == NULL) {
        return DISP_E_MEMBERNOTFOUND;
    }

    if (call.count > ARGUMENTS_LIMIT) {
        return DISP_E_BADPARAMCOUNT;
    }
    for (UINT at = 0; at < call.count; at++) {
        VARIANT *argument = &given->rgvarg[call.count - 1 - at];
        while (V_VT(argument) == (VT_BYREF | VT_VARIANT)) {
            argument = V_VARIANTREF(argument);
        }
        call.arguments[at] = argument;
    }

    HRESULT done = run_member(&call);
    for (UINT at = 0; at < call.count; at++) {
        VariantClear(&call.texts[at]);
    }

    if (result != NULL && SUCCEEDED(done)) {
        *result = value;
    } else {
        VariantClear(&value);
    }
    return done;
}

static IDispatchVtbl object_functions = {object_query,      object_add_ref, object_release,
                                         object_type_count, object_type,    object_ids,
                                         object_invoke};
