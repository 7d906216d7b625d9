/* What the files of the script host share. scripthost.c says what the program is for. */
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

/* ---- text.c. A text that is returned as WCHAR * is the caller's to free. ---- */

/* Zeroed memory. Without any the process ends. */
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
/* Whether `list`, words with a space before and behind each, has the word. */
BOOL is_listed(const WCHAR *list, const WCHAR *word);

/* ---- connection.c ---- */

BOOL connect_to_monitor(u_short port);
/* Sends a line of fields, the last of which is followed by NULL. Without a connection it goes to
 * the standard output. */
void send_line(const WCHAR *verb, ...);
/* The verb of the next line, and in `field` what follows it. Both are valid until the next call. */
const WCHAR *receive_line(const WCHAR **field);
/* Tells the monitor that the script needed something that this node lacks. */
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
    /* As the engine gave them. */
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
    /* Serves every name that is not in the table. Without it such a name goes to the inner object.
     */
    HRESULT (*other_member)(Call *call);
    /* Wraps an object that the inner object returns, and takes its reference. Without it:
     * `wrap_object`. */
    IDispatch *(*wrap_result)(IDispatch *inner, const WCHAR *name);
    void (*destroy)(Object *self);
    /* Whether an unknown name is taken for a gap of Wine's, and not for the script's mistake. */
    BOOL is_incomplete;
} Class;

struct Object {
    IDispatch dispatch;
    LONG references;
    const Class *class;
    /* What messages call it. */
    WCHAR *name;
    /* Wine's object, which serves what the class does not; or NULL. */
    IDispatch *inner;
    /* The class's own; freed with the object. */
    void *state;
};

/* Takes the reference to `inner`, and `state`. */
IDispatch *new_object(const Class *class, const WCHAR *name, IDispatch *inner, void *state);
/* An object that behaves as `inner`, and reports each member that Wine has not implemented. */
IDispatch *wrap_object(IDispatch *inner, const WCHAR *name);
/* Passes the call on to the inner object. */
HRESULT call_inner(Call *call);
/* Reads a property of a foreign object, or calls a method with one text or, for NULL, with nothing.
 */
HRESULT call_by_name(IDispatch *object, const WCHAR *name, const WCHAR *argument, VARIANT *result);
const Member *find_member(const Member *members, const WCHAR *name);

BOOL has_argument(const Call *call, UINT at);
/* The text is valid until the call ends. */
HRESULT text_argument(Call *call, UINT at, const WCHAR **text);
/* Leaves `number` alone if the argument was left out. True is -1. */
HRESULT number_argument(Call *call, UINT at, LONG *number);
/* Takes the value, and stores it in the variable that the script has passed, if it has. */
void set_out_argument(Call *call, UINT at, VARIANT *value);
HRESULT return_text(Call *call, const WCHAR *text);
/* Also frees the text. */
HRESULT return_owned_text(Call *call, WCHAR *text);
HRESULT return_number(Call *call, LONG number);
HRESULT return_boolean(Call *call, BOOL value);
HRESULT return_object(Call *call, IDispatch *object);
/* Raises an error in the script, and frees the text. */
HRESULT raise_error(Call *call, HRESULT code, WCHAR *text);
/* The same for something that this node lacks: the monitor hears of it even if the script ignores
 * the error. */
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
/* Wraps whatever a moniker of WMI has given. */
IDispatch *wrap_wmi(IDispatch *inner, const WCHAR *name);
/* GetObject for a moniker that begins with "winmgmts:". */
HRESULT get_wmi_object(Call *call, const WCHAR *moniker);
HRESULT bind_moniker(const WCHAR *moniker, IDispatch **object);
BOOL has_wmi_class(IDispatch *services, const WCHAR *name);
#define SERVICE_MISSING_MESSAGE L"the service %ls is not installed on this node"
/* By its name or its display name. */
BOOL is_service_installed(const WCHAR *name);
/* Win32_Service, or NULL if no such service is installed. */
IDispatch *new_service(const WCHAR *name);

/* dates.c */
HRESULT date_diff(Call *call), date_part(Call *call), date_or_time_value(Call *call),
    is_date(Call *call);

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
/* The exit code, or STILL_ACTIVE. Reports the one by which cmd says that it found no program. */
DWORD exit_code_of(HANDLE process, const WCHAR *command);
/* Tells stubs where to note that they were run, and reports what they have noted since the last
 * time. */
void watch_stubs(void);
void report_stubs(void);

/* ---- tokens.c, rewrite.c, inspect.c ---- */

typedef enum { VBSCRIPT, JSCRIPT } Language;
typedef enum { TOKEN_END, TOKEN_WORD, TOKEN_STRING, TOKEN_SIGN, TOKEN_NEWLINE } TokenKind;

typedef struct {
    TokenKind kind;
    /* Where it stands in the source. */
    const WCHAR *start, *end;
    /* Of a string: its value. */
    WCHAR *text;
    int line;
} Token;

/* The tokens without comments. A TOKEN_END stands before the first and behind the last. */
Token *tokenize(const WCHAR *source, Language language);
void free_tokens(Token *tokens);
/* Whether it is this word or sign. */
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
/* Takes the text. */
void set_script_error(WCHAR *text, HRESULT code);
/* What the system says about a code. */
WCHAR *describe_code(HRESULT code);
/* Starts the engine and compiles the script, of which nothing runs yet. */
BOOL compile_script(const WCHAR *source, Language language);
/* Runs what is outside of the script's functions. Returns its functions, or NULL. */
IDispatch *run_script(void);
/* Compiles and runs more VBScript in the global scope. */
HRESULT execute_global(const WCHAR *source);
