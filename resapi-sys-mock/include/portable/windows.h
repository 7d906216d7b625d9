/* Replaces <windows.h> outside of Windows, so that a resource library which includes it need not be
 * changed: add this folder to the include path. It provides the types that the cluster API uses
 * (wolfden_types.h) and common Windows macros. If a library needs more of the Windows API, build it
 * with mingw-w64 and run it under Wine. */
#ifndef WOLFDEN_PORTABLE_WINDOWS_H
#define WOLFDEN_PORTABLE_WINDOWS_H

#include "../wolfden_types.h"
#include "../clusapi_errors.h"

#define CONST const
#define IN
#define OUT
#define OPTIONAL
#ifdef UNICODE
#define TEXT(text) CLUS_TEXT(text)
#else
#define TEXT(text) text
#endif
#define NO_ERROR 0
#define UNREFERENCED_PARAMETER(parameter) ((void)(parameter))
#define CopyMemory(destination, source, length) memcpy((destination), (source), (length))

/* The monitor calls DllMain with DLL_PROCESS_ATTACH before Startup. It sends no notifications about
 * threads. */
typedef HANDLE HINSTANCE, HMODULE;
#define APIENTRY WINAPI
#define DLL_PROCESS_DETACH 0
#define DLL_PROCESS_ATTACH 1
#define DLL_THREAD_ATTACH 2
#define DLL_THREAD_DETACH 3
static inline BOOL DisableThreadLibraryCalls(HMODULE module) {
    return module != 0;
}

/* Windows needs no export for DllMain, so sources do not ask for one. */
#ifdef __cplusplus
extern "C"
#endif
    __attribute__((visibility("default"))) BOOL WINAPI DllMain(HINSTANCE module, DWORD reason,
                                                               LPVOID reserved);

#endif
