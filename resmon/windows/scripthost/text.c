/* Memory and string helpers. */
#include "scripthost.h"

void *allocate(size_t bytes) {
    void *memory = calloc(bytes + 1, 1);
    if (memory == NULL) {
        fputs("the script host is out of memory\n", stderr);
        ExitProcess(1);
    }
    return memory;
}

WCHAR *format_text(const WCHAR *format, ...) {
    va_list values;
    va_start(values, format);
    size_t room = (size_t)_vscwprintf(format, values) + 1;
    va_end(values);

    WCHAR *text = allocate(room * sizeof *text);
    va_start(values, format);
    _vsnwprintf(text, room, format, values);
    va_end(values);
    return text;
}

WCHAR *copy_text(const WCHAR *text, size_t length) {
    return memcpy(allocate((length + 1) * sizeof *text), text, length * sizeof *text);
}

WCHAR *decode_text(UINT code_page, const char *bytes, int count) {
    int length = MultiByteToWideChar(code_page, 0, bytes, count, NULL, 0);
    WCHAR *text = allocate(((size_t)length + 1) * sizeof *text);
    MultiByteToWideChar(code_page, 0, bytes, count, text, length);
    return text;
}

char *encode_text(UINT code_page, const WCHAR *text) {
    int count = WideCharToMultiByte(code_page, 0, text, -1, NULL, 0, NULL, NULL);
    char *bytes = allocate((size_t)count);
    WideCharToMultiByte(code_page, 0, text, -1, bytes, count, NULL, NULL);
    return bytes;
}

/* Decodes as UTF-16 or UTF-8 if there is a byte order mark. Otherwise, tries UTF-8 and falls back
 * to the system code page. */
static WCHAR *decode_file(const char *bytes, int count) {
    if (count >= 2 && memcmp(bytes, "\xFF\xFE", 2) == 0) {
        return copy_text((const WCHAR *)bytes + 1, (size_t)count / 2 - 1);
    }
    if (count >= 3 && memcmp(bytes, "\xEF\xBB\xBF", 3) == 0) {
        return decode_text(CP_UTF8, bytes + 3, count - 3);
    }
    BOOL is_utf8 = MultiByteToWideChar(CP_UTF8, MB_ERR_INVALID_CHARS, bytes, count, NULL, 0) != 0;
    return decode_text(is_utf8 ? CP_UTF8 : CP_ACP, bytes, count);
}

WCHAR *read_text_file(const WCHAR *path) {
    HANDLE file = CreateFileW(path, GENERIC_READ, FILE_SHARE_READ | FILE_SHARE_WRITE, NULL,
                              OPEN_EXISTING, 0, NULL);
    if (file == INVALID_HANDLE_VALUE) {
        return NULL;
    }

    DWORD size = GetFileSize(file, NULL);
    DWORD count = 0;
    char *bytes = allocate(size);
    WCHAR *text = ReadFile(file, bytes, size, &count, NULL) ? decode_file(bytes, (int)count) : NULL;

    DWORD error = GetLastError();
    CloseHandle(file);
    free(bytes);
    SetLastError(error);
    return text;
}

BOOL is_same(const WCHAR *one, const WCHAR *other) {
    return _wcsicmp(one, other) == 0;
}

BOOL starts_with(const WCHAR *text, const WCHAR *start) {
    return _wcsnicmp(text, start, wcslen(start)) == 0;
}

const WCHAR *find_text(const WCHAR *text, const WCHAR *part) {
    for (; !starts_with(text, part); text++) {
        if (*text == 0) {
            return NULL;
        }
    }
    return text;
}

BOOL is_listed(const WCHAR *list, const WCHAR *word) {
    WCHAR *spaced = format_text(L" %ls ", word);
    BOOL is_found = find_text(list, spaced) != NULL;
    free(spaced);
    return is_found;
}
