/* The line protocol between the host and the monitor, which scripthost.c describes. The host exits
 * when the connection closes. */
#include "scripthost.h"

/* The maximum length of a line from the monitor, in bytes. */
#define LINE_LIMIT (1 << 22)

static SOCKET monitor = INVALID_SOCKET;

BOOL connect_to_monitor(u_short port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    WSADATA sockets;
    BOOL yes = TRUE;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (WSAStartup(MAKEWORD(2, 2), &sockets) != 0) {
        return FALSE;
    }

    monitor = socket(AF_INET, SOCK_STREAM, 0);
    /* A program that the script starts must not keep the connection open after the host exits. */
    SetHandleInformation((HANDLE)monitor, HANDLE_FLAG_INHERIT, 0);
    setsockopt(monitor, IPPROTO_TCP, TCP_NODELAY, (const char *)&yes, sizeof yes);
    return connect(monitor, (struct sockaddr *)&address, sizeof address) == 0;
}

static void send_all(const char *bytes, int count) {
    if (monitor == INVALID_SOCKET) {
        DWORD written;
        WriteFile(GetStdHandle(STD_OUTPUT_HANDLE), bytes, (DWORD)count, &written, NULL);
        return;
    }

    for (int sent; count > 0; bytes += sent, count -= sent) {
        sent = send(monitor, bytes, count, 0);
        if (sent <= 0) {
            ExitProcess(0);
        }
    }
}

/* A line is sent in one piece: each further piece would wait for the delayed acknowledgement of the
 * first. */
void send_line(const WCHAR *verb, ...) {
    static const WCHAR special[] = L"\t\n\r\\";
    static const WCHAR escapes[] = L"tnr\\";
    va_list fields;
    size_t room = 1;
    va_start(fields, verb);
    for (const WCHAR *field = verb; field != NULL; field = va_arg(fields, const WCHAR *)) {
        room += 2 * wcslen(field) + 1;
    }
    va_end(fields);

    WCHAR *line = allocate(room * sizeof *line);
    WCHAR *to = line;
    va_start(fields, verb);
    for (const WCHAR *field = verb; field != NULL; field = va_arg(fields, const WCHAR *)) {
        for (; *field != 0; field++) {
            const WCHAR *found = wcschr(special, *field);
            if (found != NULL) {
                *to++ = '\\';
            }
            *to++ = found != NULL ? escapes[found - special] : *field;
        }
        *to++ = '\t';
    }
    va_end(fields);
    to[-1] = '\n';

    char *bytes = encode_text(CP_UTF8, line);
    send_all(bytes, (int)strlen(bytes));
    free(bytes);
    free(line);
}

static WCHAR unescape(WCHAR letter) {
    switch (letter) {
    case 't':
        return '\t';
    case 'n':
        return '\n';
    case 'r':
        return '\r';
    default:
        return letter;
    }
}

/* The monitor sends one line and then waits, so no data follows the newline. */
const WCHAR *receive_line(const WCHAR **field) {
    static char bytes[LINE_LIMIT];
    static WCHAR *line;
    int length = 0;
    while (length == 0 || bytes[length - 1] != '\n') {
        int count = recv(monitor, bytes + length, min(LINE_LIMIT - length, 4096), 0);
        if (count <= 0) {
            ExitProcess(0);
        }
        length += count;
    }

    free(line);
    line = decode_text(CP_UTF8, bytes, length - 1);
    WCHAR *tab = wcschr(line, '\t');
    *field = tab != NULL ? tab + 1 : L"";
    if (tab == NULL) {
        return line;
    }
    *tab = 0;
    WCHAR *to = tab + 1;
    for (const WCHAR *from = to; *from != 0; from++) {
        if (*from == '\\' && from[1] != 0) {
            from++;
            *to++ = unescape(*from);
        } else {
            *to++ = *from;
        }
    }
    *to = 0;
    return line;
}

void report_missing(const WCHAR *text) {
    const WCHAR *ignored;
    send_line(L"lacks", text, NULL);
    receive_line(&ignored);
}
