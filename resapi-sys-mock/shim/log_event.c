/* LogEvent is variadic in C, and Rust can call but not define such a function. This shim counts the
 * inserts in the format string, reads that many pointer-sized arguments, and passes them on as an
 * array. */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

enum { INSERTS_MAX = 99 };

typedef void (*resapi_log_sink)(intptr_t handle, int32_t level, const uint16_t *format,
                                const uintptr_t *inserts, size_t count);

/* Written once, before any library receives the address of resapi_log_event. */
static resapi_log_sink sink;

void resapi_log_event_bind(resapi_log_sink function) {
    sink = function;
}

/* Returns the highest insert number used. %n uses insert n, and each '*' between its exclamation
 * marks uses one more. */
static size_t inserts_wanted(const uint16_t *format) {
    size_t wanted = 0;
    while (*format != 0) {
        if (*format++ != '%') {
            continue;
        }
        if (*format < '1' || *format > '9') {
            if (*format != 0) {
                ++format;
            }
            continue;
        }

        size_t number = (size_t)(*format++ - '0');
        if (*format >= '0' && *format <= '9') {
            number = number * 10 + (size_t)(*format++ - '0');
        }

        if (*format == '!') {
            const uint16_t *end = format + 1;
            size_t stars = 0;
            while (*end != 0 && *end != '!') {
                if (*end++ == '*') {
                    ++stars;
                }
            }
            if (*end == '!') {
                number += stars;
                format = end + 1;
            }
        }

        if (number > wanted) {
            wanted = number;
        }
    }
    return wanted < INSERTS_MAX ? wanted : INSERTS_MAX;
}

void resapi_log_event(intptr_t handle, int32_t level, const uint16_t *format, ...) {
    uintptr_t inserts[INSERTS_MAX] = {0};
    if (sink == NULL) {
        return;
    }

    size_t count = format == NULL ? 0 : inserts_wanted(format);
    va_list arguments;
    va_start(arguments, format);
    for (size_t i = 0; i < count; ++i) {
        inserts[i] = va_arg(arguments, uintptr_t);
    }
    va_end(arguments);

    sink(handle, level, format, inserts, count);
}
