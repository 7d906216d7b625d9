/* WshScriptExec, which WScript.Shell's Exec returns, and its three streams. The streams use the
 * system code page. */
#include "scripthost.h"

#define READ_BYTES 4096

typedef struct {
    /* NULL when it is closed. */
    HANDLE pipe;
    /* Bytes that have arrived but that the script has not read yet. */
    char *bytes;
    size_t count;
} Stream;

/* Waits for more bytes. FALSE at the end. */
static BOOL fill(Stream *stream) {
    DWORD count = 0;
    char *bytes = realloc(stream->bytes, stream->count + READ_BYTES);
    if (bytes == NULL) {
        return FALSE;
    }
    stream->bytes = bytes;

    while (count == 0) {
        if (stream->pipe == NULL ||
            !ReadFile(stream->pipe, bytes + stream->count, READ_BYTES, &count, NULL)) {
            return FALSE;
        }
    }
    stream->count += count;
    return TRUE;
}

/* Returns the first `length` bytes as text, and removes `consumed` bytes from the buffer. */
static HRESULT return_bytes(Call *call, size_t length, size_t consumed) {
    Stream *stream = call->self->state;
    return_owned_text(call, decode_text(CP_ACP, stream->bytes, (int)length));
    stream->count -= consumed;
    memmove(stream->bytes, stream->bytes + consumed, stream->count);
    return S_OK;
}

static HRESULT read_all(Call *call) {
    Stream *stream = call->self->state;
    while (fill(stream)) {
        continue;
    }
    return return_bytes(call, stream->count, stream->count);
}

static HRESULT read_line(Call *call) {
    Stream *stream = call->self->state;
    size_t length = 0;
    while ((length < stream->count || fill(stream)) && stream->bytes[length] != '\n') {
        length++;
    }
    if (stream->count == 0) {
        return raise_error(call, INPUT_PAST_END, format_text(L"Input past end of file"));
    }

    BOOL ends_with_cr = length > 0 && stream->bytes[length - 1] == '\r';
    return return_bytes(call, ends_with_cr ? length - 1 : length, min(length + 1, stream->count));
}

static HRESULT read_some(Call *call) {
    Stream *stream = call->self->state;
    LONG wanted = 0;
    TRY(number_argument(call, 0, &wanted));
    if (wanted < 0) {
        return INVALID_ARGUMENT;
    }

    while (stream->count < (size_t)wanted && fill(stream)) {
        continue;
    }
    size_t length = min((size_t)wanted, stream->count);
    return return_bytes(call, length, length);
}

enum { OF_STREAM, OF_LINE };

static HRESULT is_at_end(Call *call) {
    Stream *stream = call->self->state;
    if (stream->count == 0 && !fill(stream)) {
        return return_boolean(call, TRUE);
    }
    return return_boolean(call, call->tag == OF_LINE &&
                                    (stream->bytes[0] == '\r' || stream->bytes[0] == '\n'));
}

static HRESULT write_text(Call *call) {
    Stream *stream = call->self->state;
    const WCHAR *text = L"";
    DWORD count;
    if (has_argument(call, 0)) {
        TRY(text_argument(call, 0, &text));
    }

    WCHAR *line = format_text(call->tag == OF_LINE ? L"%ls\r\n" : L"%ls", text);
    char *bytes = encode_text(CP_ACP, line);
    HRESULT done = WriteFile(stream->pipe, bytes, (DWORD)strlen(bytes), &count, NULL)
                       ? S_OK
                       : HRESULT_FROM_WIN32(GetLastError());
    free(bytes);
    free(line);
    return done;
}

static HRESULT close_stream(Call *call) {
    Stream *stream = call->self->state;
    if (stream->pipe != NULL) {
        CloseHandle(stream->pipe);
    }
    stream->pipe = NULL;
    return S_OK;
}

static void destroy_stream(Object *self) {
    close_stream(&(Call){.self = self});
    free(((Stream *)self->state)->bytes);
}

static IDispatch *new_stream(HANDLE pipe) {
    static const Member members[] = {
        {L"ReadAll", read_all, 0, 0},
        {L"ReadLine", read_line, 0, 0},
        {L"SkipLine", read_line, 0, 0},
        {L"Read", read_some, 1, 0},
        {L"Skip", read_some, 1, 0},
        {L"AtEndOfStream", is_at_end, 0, OF_STREAM},
        {L"AtEndOfLine", is_at_end, 0, OF_LINE},
        {L"Write", write_text, 1, OF_STREAM},
        {L"WriteLine", write_text, 0, OF_LINE},
        {L"Close", close_stream, 0, 0},
        {0},
    };
    static const Class class = {
        .members = members, .destroy = destroy_stream, .is_incomplete = TRUE};

    Stream *stream = allocate(sizeof *stream);
    stream->pipe = pipe;
    return new_object(&class, L"a stream of Exec", NULL, stream);
}

typedef struct {
    PROCESS_INFORMATION process;
    WCHAR *command;
    IDispatch *streams[3];
} Exec;

enum { EXEC_STATUS, EXEC_EXIT_CODE, EXEC_PROCESS_ID, EXEC_TERMINATE };

static HRESULT process_member(Call *call) {
    Exec *exec = call->self->state;
    if (call->tag == EXEC_PROCESS_ID) {
        return return_number(call, (LONG)exec->process.dwProcessId);
    }
    if (call->tag == EXEC_TERMINATE) {
        if (TerminateProcess(exec->process.hProcess, 1)) {
            WaitForSingleObject(exec->process.hProcess, INFINITE);
        }
        return S_OK;
    }

    /* A script has no way to sleep, and polls Status in a loop: the short wait keeps that from
     * taking a whole processor. */
    BOOL has_ended = WaitForSingleObject(exec->process.hProcess, 1) == WAIT_OBJECT_0;
    DWORD code = has_ended ? exit_code_of(exec->process.hProcess, exec->command) : 0;
    return return_number(call, call->tag == EXEC_STATUS ? has_ended : (LONG)code);
}

static HRESULT stream_member(Call *call) {
    IDispatch *stream = ((Exec *)call->self->state)->streams[call->tag];
    IDispatch_AddRef(stream);
    return return_object(call, stream);
}

static void destroy_exec(Object *self) {
    Exec *exec = self->state;
    for (int at = 0; at < 3; at++) {
        IDispatch_Release(exec->streams[at]);
    }
    CloseHandle(exec->process.hProcess);
    free(exec->command);
}

IDispatch *new_exec(const PROCESS_INFORMATION *process, const WCHAR *command, HANDLE input,
                    HANDLE output, HANDLE errors) {
    static const Member members[] = {
        {L"Status", process_member, 0, EXEC_STATUS},
        {L"ExitCode", process_member, 0, EXEC_EXIT_CODE},
        {L"ProcessID", process_member, 0, EXEC_PROCESS_ID},
        {L"Terminate", process_member, 0, EXEC_TERMINATE},
        {L"StdIn", stream_member, 0, 0},
        {L"StdOut", stream_member, 0, 1},
        {L"StdErr", stream_member, 0, 2},
        {0},
    };
    static const Class class = {.members = members, .destroy = destroy_exec};

    Exec *exec = allocate(sizeof *exec);
    *exec = (Exec){*process,
                   format_text(L"%ls", command),
                   {new_stream(input), new_stream(output), new_stream(errors)}};
    return new_object(&class, L"WshScriptExec", NULL, exec);
}
