/* Definitions shared by stub.c and the script host. A `name` is a file name with its extension. */
#pragma once
#include <wchar.h>

/* The name of a section that only stub.exe has. */
#define STUB_SECTION ".wfstub"
/* Names a file to which each stub that is run adds a line with its name. */
#define STUB_LOG_VARIABLE L"WOLFDEN_STUB_LOG"
/* The error message for a stub. Its arguments are the name and `stub_reason`. */
#define STUB_MESSAGE L"%ls is not available%ls"

/* Programs that Wine partly implements, with the first arguments that they understand. */
static const struct {
    const wchar_t *name, *reason, *verbs[8];
} partial_programs[] = {
    {L"fsutil.exe", L" for this: Wine's only makes hard links", {L"hardlink"}},
    {L"ipconfig.exe", L" for this: Wine's only lists addresses", {L"", L"/all"}},
    {L"net.exe", L" for this: Wine's only starts and stops services", {L"start", L"stop"}},
    {L"ping.exe", L" for this: Wine's sends nothing, and succeeds for any address", {0}},
    {L"sc.exe",
     L" for this: Wine's has only create, delete, description, failure, query, start and stop",
     {L"create", L"delete", L"description", L"failure", L"query", L"start", L"stop"}},
    {L"wmic.exe", L" for this: Wine's only reads a property of all objects of a class", {0}},
};

static inline const wchar_t *stub_reason(const wchar_t *name) {
    for (size_t at = 0; at < sizeof partial_programs / sizeof *partial_programs; at++) {
        if (_wcsicmp(name, partial_programs[at].name) == 0) {
            return partial_programs[at].reason;
        }
    }
    return L": Wine has only a stub of it, which does nothing";
}

static inline int has_word_beginning(const wchar_t *arguments, const wchar_t *start) {
    for (const wchar_t *word = arguments; *word != 0;
         word += wcscspn(word, L" \t"), word += wcsspn(word, L" \t\"")) {
        if (_wcsnicmp(word, start, wcslen(start)) == 0) {
            return 1;
        }
    }
    return 0;
}

/* Whether Wine's own program does what these arguments ask. */
static inline int wine_implements(const wchar_t *name, const wchar_t *arguments) {
    arguments += wcsspn(arguments, L" \t\"");
    size_t length = wcscspn(arguments, L" \t\">");

    /* Wine's ping always succeeds, which is correct for loopback. Scripts ping it to wait. */
    if (_wcsicmp(name, L"ping.exe") == 0) {
        return has_word_beginning(arguments, L"127.") || has_word_beginning(arguments, L"::1") ||
               has_word_beginning(arguments, L"localhost");
    }
    if (_wcsicmp(name, L"wmic.exe") == 0) {
        return has_word_beginning(arguments, L"get ") && !has_word_beginning(arguments, L"where");
    }

    for (size_t at = 0; at < sizeof partial_programs / sizeof *partial_programs; at++) {
        if (_wcsicmp(name, partial_programs[at].name) != 0) {
            continue;
        }
        for (const wchar_t *const *verb = partial_programs[at].verbs; *verb != NULL; verb++) {
            if (wcslen(*verb) == length && _wcsnicmp(arguments, *verb, length) == 0) {
                return 1;
            }
        }
    }
    return 0;
}
