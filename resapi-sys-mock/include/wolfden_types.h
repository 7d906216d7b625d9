/* The basic Windows types and functions that the cluster API uses, for other
 * systems.
 *
 * On Windows they come from <windows.h>. A WCHAR has 16 bits everywhere: a text is
 * CLUS_TEXT("..."), which is u"..." here and L"..." on Windows. With -fshort-wchar a plain L"..."
 * is such a text here as well, so that code which was written for Windows needs no change; the wide
 * functions of the C library (wcslen and the like) do not understand it then. */
#ifndef WOLFDEN_TYPES_H
#define WOLFDEN_TYPES_H

#ifdef _WIN32

#include <windows.h>
#include <winsvc.h>
#define CLUS_TEXT(text) L##text

#else

/* Anonymous members are C11 and a common extension of C++. */
#pragma GCC system_header

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The same definition as in <uchar.h>, which macOS lacks. */
#ifndef __cplusplus
typedef uint_least16_t char16_t;
#endif

#define WINAPI
#define CALLBACK
#define TRUE 1
#define FALSE 0

typedef void VOID;
typedef void *PVOID;
typedef void *LPVOID;
typedef char CHAR;
typedef CHAR *LPSTR;
typedef const CHAR *LPCSTR;
typedef uint8_t BYTE;
typedef BYTE *PBYTE;
typedef BYTE *LPBYTE;
typedef uint8_t UCHAR;
typedef uint8_t BOOLEAN;
typedef uint16_t WORD;
typedef uint16_t USHORT;
typedef int32_t INT;
typedef uint32_t UINT;
typedef int32_t BOOL;
typedef BOOL *PBOOL;
typedef BOOL *LPBOOL;
typedef uint32_t DWORD;
typedef DWORD *PDWORD;
typedef DWORD *LPDWORD;
typedef uint32_t ULONG;
typedef int32_t LONG;
typedef LONG *PLONG;
typedef LONG *LPLONG;
typedef int64_t LONGLONG;
typedef int64_t INT64;
typedef uint64_t ULONGLONG;
typedef ULONGLONG *PULONGLONG;
typedef uint64_t DWORD64;
typedef size_t SIZE_T;
typedef uintptr_t DWORD_PTR;
typedef uintptr_t ULONG_PTR;
typedef int32_t HRESULT;

#if defined(__SIZEOF_WCHAR_T__) && __SIZEOF_WCHAR_T__ == 2
typedef wchar_t WCHAR;
#define CLUS_TEXT(text) L##text
#else
typedef char16_t WCHAR;
#define CLUS_TEXT(text) u##text
#endif
typedef WCHAR *PWSTR;
typedef WCHAR *LPWSTR;
typedef const WCHAR *PCWSTR;
typedef const WCHAR *LPCWSTR;

typedef void *HANDLE;
typedef HANDLE *PHANDLE;
typedef HANDLE *LPHANDLE;
typedef void *HKEY;
typedef HKEY *PHKEY;
typedef DWORD REGSAM;
typedef struct SC_HANDLE__ *SC_HANDLE;
typedef SC_HANDLE *LPSC_HANDLE;

/* 100 ns units since 1601. */
typedef struct _FILETIME {
    DWORD dwLowDateTime;
    DWORD dwHighDateTime;
} FILETIME, *PFILETIME, *LPFILETIME;

/* A date and a time of day. */
typedef struct _SYSTEMTIME {
    WORD wYear;
    WORD wMonth;
    WORD wDayOfWeek;
    WORD wDay;
    WORD wHour;
    WORD wMinute;
    WORD wSecond;
    WORD wMilliseconds;
} SYSTEMTIME, *PSYSTEMTIME, *LPSYSTEMTIME;

/* A globally unique identifier. */
typedef struct _GUID {
    DWORD Data1;
    WORD Data2;
    WORD Data3;
    BYTE Data4[8];
} GUID;

/* A 64-bit number in halves or as a whole. */
typedef union _ULARGE_INTEGER {
    struct {
        DWORD LowPart;
        DWORD HighPart;
    };
    struct {
        DWORD LowPart;
        DWORD HighPart;
    } u;
    ULONGLONG QuadPart;
} ULARGE_INTEGER, *PULARGE_INTEGER;

/* The same with a sign. */
typedef union _LARGE_INTEGER {
    struct {
        DWORD LowPart;
        LONG HighPart;
    };
    struct {
        DWORD LowPart;
        LONG HighPart;
    } u;
    LONGLONG QuadPart;
} LARGE_INTEGER, *PLARGE_INTEGER;

typedef DWORD SECURITY_INFORMATION;
typedef PVOID PSECURITY_DESCRIPTOR;

/* A self-relative security descriptor, which holds the offsets of its parts. */
typedef struct _SECURITY_DESCRIPTOR_RELATIVE {
    BYTE Revision;
    BYTE Sbz1;
    WORD Control;
    DWORD Owner;
    DWORD Group;
    DWORD Sacl;
    DWORD Dacl;
} SECURITY_DESCRIPTOR_RELATIVE, *PSECURITY_DESCRIPTOR_RELATIVE;

/* Who may access a new object, and whether child processes inherit its handle. */
typedef struct _SECURITY_ATTRIBUTES {
    DWORD nLength;
    PVOID lpSecurityDescriptor;
    BOOL bInheritHandle;
} SECURITY_ATTRIBUTES, *PSECURITY_ATTRIBUTES, *LPSECURITY_ATTRIBUTES;

#define KEY_READ 0x20019
#define KEY_WRITE 0x20006
#define KEY_ALL_ACCESS 0xF003F
#define REG_CREATED_NEW_KEY 1
#define REG_OPENED_EXISTING_KEY 2
#define REG_NONE 0
#define REG_SZ 1
#define REG_EXPAND_SZ 2
#define REG_BINARY 3
#define REG_DWORD 4
#define REG_MULTI_SZ 7
#define REG_QWORD 11
#define INVALID_HANDLE_VALUE ((HANDLE)(intptr_t)-1)
#define INFINITE 0xFFFFFFFFu
#define GENERIC_READ 0x80000000u
#define GENERIC_ALL 0x10000000u
#define MAXIMUM_ALLOWED 0x02000000u
#define LMEM_FIXED 0u
#define LMEM_ZEROINIT 0x40u
#define MAX_PATH 260

#define FIELD_OFFSET(type, field) ((LONG)offsetof(type, field))
#define ZeroMemory(destination, length) memset((destination), 0, (length))

#ifdef __cplusplus
extern "C" {
#endif

/* The last error of the calling thread: of functions that do not return their code. */
DWORD GetLastError(void);
VOID SetLastError(DWORD dwErrCode);
/* Memory that API functions return must be freed with LocalFree. LocalFree returns NULL. */
PVOID LocalAlloc(DWORD uFlags, size_t uBytes);
PVOID LocalFree(PVOID hMem);
/* The event that Online hands to its Resource Monitor, to signal a later failure. These functions
 * work only inside a monitor, and only the monitor can wait for the event. The name is ignored. */
HANDLE CreateEventW(LPSECURITY_ATTRIBUTES lpEventAttributes, BOOL bManualReset, BOOL bInitialState,
                    LPCWSTR lpName);
BOOL SetEvent(HANDLE hEvent);
BOOL CloseHandle(HANDLE hObject);
#define CreateEvent(attributes, manual, state, name) \
    CreateEventW((attributes), (manual), (state), (name))

#ifdef __cplusplus
}
#endif

#endif

#endif
