/* Declarations shared by the script host's files. See scripthost.c for an overview. */
#pragma once
#define COBJMACROS
#define WIN32_LEAN_AND_MEAN
#include <winsock2.h>
#include <windows.h>
#include <ole2.h>
#include <stdio.h>
#include <stdlib.h>
#include <wctype.h>

/* The name under which a script reaches builtins.c. */
#define BUILTINS_NAME L"WolfdenBuiltins"
#define ARGUMENTS_LIMIT 16

/* Returns from the function if `expression`, an HRESULT, is a failure. */
#define TRY(expression)               \
    do {                              \
        HRESULT tried = (expression); \
        if (FAILED(tried))            \
            return tried;             \
    } while (0)

/* ---- text.c. The caller must free any string that is returned as WCHAR *. ---- */

/* Returns zeroed memory. Exits the process if memory runs out. */
void *allocate(size_t bytes);
WCHAR *format_text(const WCHAR *format, ...);
WCHAR *copy_text(const WCHAR *text, size_t length);
WCHAR *decode_text(UINT code_page, const char *bytes, int count);
char *encode_text(UINT code_page, const WCHAR *text);
/* The content of a text file, or NULL and the last error. */
WCHAR *read_text_file(const WCHAR *path);
/* These three ignore case. */
BOOL is_same(const WCHAR *one, const WCHAR *other);
BOOL starts_with(const WCHAR *text, const WCHAR *start);
const WCHAR *find_text(const WCHAR *text, const WCHAR *part);
/* Whether `list` contains the word. Each word in `list` has a space before and after it. */
BOOL is_listed(const WCHAR *list, const WCHAR *word);

/* ---- connection.c ---- */

BOOL connect_to_monitor(u_short port);
/* Sends a line of fields, the last of which is followed by NULL. Without a connection it goes to
 * the standard output. */
void send_line(const WCHAR *verb, ...);
/* The verb of the next line, and in `field` what follows it. Both are valid until the next call. */
const WCHAR *receive_line(const WCHAR **field);
/* Reports to the monitor that the script needed something that this node lacks. */
void report_missing(const WCHAR *text);

/* ---- object.c: automation objects that are described by a table ---- */

typedef struct Object Object;

/* One use of a member. */
typedef struct {
    Object *self;
    const WCHAR *name;
    /* The `tag` of the member. */
    int tag;
    /* In the script's order, references followed. The value of an assignment is the last. */
    VARIANT *arguments[ARGUMENTS_LIMIT];
    UINT count;
    BOOL is_assignment;
    /* Never NULL, and empty at first. */
    VARIANT *result;
    /* The original parameters of IDispatch::Invoke. */
    DISPID id;
    WORD flags;
    DISPPARAMS *raw;
    EXCEPINFO *error;
    /* The arguments that `text_argument` has converted. */
    VARIANT texts[ARGUMENTS_LIMIT];
} Call;

typedef struct {
    /* Empty for the default member; NULL ends a table. */
    const WCHAR *name;
    /* NULL: Windows has the member, and Wolfden lacks it. */
    HRESULT (*run)(Call *call);
    UINT required_arguments;
    int tag;
} Member;

typedef struct {
    const Member *members;
    /* Handles names that are not in the table. If NULL, those names go to the inner object. */
    HRESULT (*other_member)(Call *call);
    /* Wraps an object that the inner object returns, and takes its reference. Defaults to
     * `wrap_object`. */
    IDispatch *(*wrap_result)(IDispatch *inner, const WCHAR *name);
    void (*destroy)(Object *self);
    /* Whether an unknown name is reported as a missing feature rather than a script error. */
    BOOL is_incomplete;
} Class;

struct Object {
    IDispatch dispatch;
    LONG references;
    const Class *class;
    /* The object's name in messages. */
    WCHAR *name;
    /* Wine's object, which serves what the class does not; or NULL. */
    IDispatch *inner;
    /* Class-specific data, freed with the object. */
    void *state;
};

/* Takes ownership of `state` and of the reference to `inner`. */
IDispatch *new_object(const Class *class, const WCHAR *name, IDispatch *inner, void *state);
/* An object that behaves as `inner`, and reports each member that Wine has not implemented. */
IDispatch *wrap_object(IDispatch *inner, const WCHAR *name);
/* Passes the call on to the inner object. */
HRESULT call_inner(Call *call);
/* Reads a property or calls a method of a foreign object. `argument` is NULL for no arguments. */
HRESULT call_by_name(IDispatch *object, const WCHAR *name, const WCHAR *argument, VARIANT *result);
const Member *find_member(const Member *members, const WCHAR *name);

BOOL has_argument(const Call *call, UINT at);
/* The text is valid until the call ends. */
HRESULT text_argument(Call *call, UINT at, const WCHAR **text);
/* Leaves `number` alone if the argument was left out. True is -1. */
HRESULT number_argument(Call *call, UINT at, LONG *number);
/* Takes ownership of the value, and stores it in the argument if the script passed a variable. */
void set_out_argument(Call *call, UINT at, VARIANT *value);
HRESULT return_text(Call *call, const WCHAR *text);
/* Also frees the text. */
HRESULT return_owned_text(Call *call, WCHAR *text);
HRESULT return_number(Call *call, LONG number);
HRESULT return_boolean(Call *call, BOOL value);
HRESULT return_object(Call *call, IDispatch *object);
/* Raises an error in the script, and frees the text. */
HRESULT raise_error(Call *call, HRESULT code, WCHAR *text);
/* Like raise_error, for something that this node lacks. The monitor is notified even if the script
 * ignores the error. */
HRESULT raise_missing(Call *call, HRESULT code, WCHAR *text);

/* Run-time errors of the script engines, by their numbers in Microsoft's list. */
#define SCRIPT_ERROR(number) MAKE_HRESULT(SEVERITY_ERROR, FACILITY_CONTROL, number)
#define INVALID_ARGUMENT SCRIPT_ERROR(5)
#define INPUT_PAST_END SCRIPT_ERROR(62)
#define CANNOT_CREATE_OBJECT SCRIPT_ERROR(429)
#define ACTION_NOT_SUPPORTED SCRIPT_ERROR(445)

/* ---- the objects ---- */

extern const Class resource_class, builtins_class, shell_class, network_class, wmi_locator_class,
    wmi_registry_class;
/* WshScriptExec for a process that was started with these ends of its pipes. Takes the handles. */
IDispatch *new_exec(const PROCESS_INFORMATION *process, const WCHAR *command, HANDLE input,
                    HANDLE output, HANDLE errors);
/* Wraps an object that WMI has returned. */
IDispatch *wrap_wmi(IDispatch *inner, const WCHAR *name);
/* GetObject for a moniker that begins with "winmgmts:". */
HRESULT get_wmi_object(Call *call, const WCHAR *moniker);
HRESULT bind_moniker(const WCHAR *moniker, IDispatch **object);
BOOL has_wmi_class(IDispatch *services, const WCHAR *name);
#define SERVICE_MISSING_MESSAGE L"the service %ls is not installed on this node"
/* Accepts a service name or a display name. */
BOOL is_service_installed(const WCHAR *name);
/* Win32_Service, or NULL if no such service is installed. */
IDispatch *new_service(const WCHAR *name);

/* dates.c */
HRESULT date_diff(Call *call);
HRESULT date_part(Call *call);
HRESULT date_or_time_value(Call *call);
HRESULT is_date(Call *call);

/* ---- programs.c ---- */

typedef enum { PROGRAM_PRESENT, PROGRAM_ABSENT, PROGRAM_STUB } ProgramState;
typedef void ProgramVisitor(const WCHAR *program, const WCHAR *arguments, ProgramState state);

WCHAR *expand_variables(const WCHAR *text);
/* Visits the program of a command line and, if that is cmd, the programs that it is told to run. */
void visit_programs(const WCHAR *command, ProgramVisitor *visit);
/* Starts a command line with these standard handles (NULL: none), and reports the programs in it
 * that are missing. Returns a Win32 code. */
DWORD start_program(const WCHAR *command, const WCHAR *directory, HANDLE input, HANDLE output,
                    HANDLE errors, PROCESS_INFORMATION *process);
/* The exit code, or STILL_ACTIVE. Reports a missing program if the code is cmd's "not found". */
DWORD exit_code_of(HANDLE process, const WCHAR *command);
/* Creates the log in which stubs record that they were run. */
void watch_stubs(void);
/* Reports the stubs that have run since the last call. */
void report_stubs(void);

/* ---- tokens.c, rewrite.c, inspect.c ---- */

typedef enum { VBSCRIPT, JSCRIPT } Language;
typedef enum { TOKEN_END, TOKEN_WORD, TOKEN_STRING, TOKEN_SYMBOL, TOKEN_NEWLINE } TokenKind;

typedef struct {
    TokenKind kind;
    /* The token's position in the source. */
    const WCHAR *start, *end;
    /* The token's text or, for a string literal, its value. */
    WCHAR *text;
    int line;
} Token;

/* The tokens without comments. There is a TOKEN_END before the first and after the last. */
Token *tokenize(const WCHAR *source, Language language);
void free_tokens(Token *tokens);
/* Whether the token is this word or symbol. */
BOOL is_token(const Token *token, const WCHAR *text);
/* The member of builtins.c that a word of a VBScript means, or NULL. */
const Member *builtin_of(const Token *tokens, const Token *word);
WCHAR *rewrite_vbscript(const WCHAR *source);
void inspect_script(const WCHAR *source, Language language);

/* ---- engine.c ---- */

/* Why a script failed: a sentence, and an HRESULT or 0. */
typedef struct {
    WCHAR *text;
    HRESULT code;
} ScriptError;

/* The last error of the script; `text` is NULL if there was none. */
extern ScriptError script_error;
/* Takes ownership of the text. */
void set_script_error(WCHAR *text, HRESULT code);
/* The system's message for an error code. */
WCHAR *describe_code(HRESULT code);
/* Starts the engine and compiles the script without running it. */
BOOL compile_script(const WCHAR *source, Language language);
/* Runs the script's top-level code. Returns its functions, or NULL. */
IDispatch *run_script(void);
/* Compiles and runs more VBScript in the global scope. */
HRESULT execute_global(const WCHAR *source);
