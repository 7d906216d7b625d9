/* The VBScript date functions that Wine lacks, following Microsoft's language reference. */
#include <math.h>

#include "scripthost.h"

#define SECONDS_PER_DAY 86400
/* Day 0 of a DATE, 30 December 1899, was a Saturday: vbSaturday. */
#define WEEKDAY_OF_DAY_ZERO 7

typedef struct {
    /* Days since day 0, and seconds since midnight. */
    LONGLONG day, second;
    UDATE parts;
} Moment;

static HRESULT moment_argument(Call *call, UINT at, Moment *moment) {
    VARIANT date = {0};
    TRY(VariantChangeType(&date, call->arguments[at], 0, VT_DATE));
    /* Before day 0 the fraction still counts forward from midnight. */
    moment->day = (LONGLONG)V_DATE(&date);
    moment->second = llround(fabs(V_DATE(&date) - (double)moment->day) * SECONDS_PER_DAY);
    return VarUdateFromDate(V_DATE(&date), 0, &moment->parts);
}

/* 0 for the first day of the week, which is vbSunday unless argument `at` says otherwise. */
static HRESULT day_in_week(Call *call, UINT at, LONGLONG day, LONG *place) {
    LONG first = 1;
    TRY(number_argument(call, at, &first));
    if (first < 0 || first > 7) {
        return INVALID_ARGUMENT;
    }
    *place = (LONG)(((day + WEEKDAY_OF_DAY_ZERO - max(first, 1)) % 7 + 7) % 7);
    return S_OK;
}

/* The number of the interval that contains a moment. */
static HRESULT count_intervals(Call *call, const WCHAR *interval, const Moment *moment,
                               LONGLONG *count) {
    LONGLONG months = moment->parts.st.wYear * 12 + moment->parts.st.wMonth - 1;
    LONG place;
    TRY(day_in_week(call, 3, moment->day, &place));

    if (is_same(interval, L"yyyy")) {
        *count = months / 12;
    } else if (is_same(interval, L"q")) {
        *count = months / 3;
    } else if (is_same(interval, L"m")) {
        *count = months;
    } else if (is_listed(L" d y w ", interval)) {
        *count = moment->day;
    } else if (is_same(interval, L"ww")) {
        *count = moment->day - place;
    } else if (is_same(interval, L"h")) {
        *count = moment->day * 24 + moment->second / 3600;
    } else if (is_same(interval, L"n")) {
        *count = moment->day * 24 * 60 + moment->second / 60;
    } else if (is_same(interval, L"s")) {
        *count = moment->day * SECONDS_PER_DAY + moment->second;
    } else {
        return INVALID_ARGUMENT;
    }
    return S_OK;
}

/* DateDiff(interval, from, to, [first day of the week]) */
HRESULT date_diff(Call *call) {
    const WCHAR *interval;
    LONGLONG counts[2];
    TRY(text_argument(call, 0, &interval));

    for (UINT at = 0; at < 2; at++) {
        Moment moment;
        if (V_VT(call->arguments[1 + at]) == VT_NULL) {
            return VariantCopy(call->result, call->arguments[1 + at]);
        }
        TRY(moment_argument(call, 1 + at, &moment));
        TRY(count_intervals(call, interval, &moment, &counts[at]));
    }

    LONGLONG difference = (counts[1] - counts[0]) / (is_listed(L" w ww ", interval) ? 7 : 1);
    return difference == (LONG)difference ? return_number(call, (LONG)difference) : DISP_E_OVERFLOW;
}

/* DatePart(interval, date, [first day of the week], [first week of the year]) */
HRESULT date_part(Call *call) {
    const WCHAR *interval;
    Moment moment;
    LONG place;
    LONG first_week = 1;
    TRY(text_argument(call, 0, &interval));
    TRY(moment_argument(call, 1, &moment));
    TRY(day_in_week(call, 2, moment.day, &place));
    TRY(number_argument(call, 3, &first_week));

    if (first_week > 1 && is_same(interval, L"ww")) {
        return raise_missing(call, ACTION_NOT_SUPPORTED,
                             format_text(L"DatePart counts weeks from 1 January only"));
    }

    const SYSTEMTIME *time = &moment.parts.st;
    const struct {
        const WCHAR *interval;
        LONG value;
    } parts[] = {{L"yyyy", time->wYear},
                 {L"q", (time->wMonth + 2) / 3},
                 {L"m", time->wMonth},
                 {L"y", moment.parts.wDayOfYear},
                 {L"d", time->wDay},
                 {L"w", place + 1},
                 {L"ww", (moment.parts.wDayOfYear - place + 5) / 7 + 1},
                 {L"h", time->wHour},
                 {L"n", time->wMinute},
                 {L"s", time->wSecond}};

    for (size_t at = 0; at < ARRAYSIZE(parts); at++) {
        if (is_same(interval, parts[at].interval)) {
            return return_number(call, parts[at].value);
        }
    }
    return INVALID_ARGUMENT;
}

/* DateValue for tag 0, TimeValue for tag 1. */
HRESULT date_or_time_value(Call *call) {
    Moment moment;
    TRY(moment_argument(call, 0, &moment));
    V_VT(call->result) = VT_DATE;
    V_DATE(call->result) =
        call->tag == 0 ? (double)moment.day : (double)moment.second / SECONDS_PER_DAY;
    return S_OK;
}

HRESULT is_date(Call *call) {
    Moment moment;
    VARTYPE type = V_VT(call->arguments[0]);
    return return_boolean(call, (type == VT_DATE || type == VT_BSTR) &&
                                    SUCCEEDED(moment_argument(call, 0, &moment)));
}
