/* A quorum-capable resource type in plain C: "C File Lock". It builds as a native library and as a
 * Windows DLL.
 *
 *   cc -g -shared -fPIC -pthread -I resapi-sys-mock/include examples/c/file_lock.c \
 *       -o libfile_lock.so
 *   cluster arbitration test --real libfile_lock.so --type "C File Lock" --set 'Path={dir}/lock'
 *
 * The device is the file that the private property Path names, and its owner holds an exclusive
 * lock on it. The file system grants the lock atomically and drops it when the owner dies, so no
 * thread has to defend it. The price is that a paused owner keeps the device. On a network file
 * system, an owner must also notice when it is disconnected; this example does not.
 * examples/arbitrate-resource is the same in Rust. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#ifdef _WIN32
#include <share.h>
#else
#include <sys/file.h>
#endif

#include <resapi.h>

enum { PATH_LENGTH = 512 };

typedef struct FileLock {
    HKEY key;
    pthread_mutex_t mutex; /* Release and Terminate may be called while Arbitrate runs */
    FILE *file;            /* open while this node owns the device */
} FileLock;

/* Reads the private property Path, which must be ASCII. */
static DWORD read_path(HKEY key, char *path) {
    HKEY parameters = NULL;
    LONG error = ClusterRegOpenKey(key, CLUS_TEXT("Parameters"), KEY_READ, &parameters);
    if (error != ERROR_SUCCESS) {
        return (DWORD)error;
    }

    WCHAR text[PATH_LENGTH] = {0};
    DWORD type = 0;
    DWORD size = sizeof text - sizeof *text; /* leave room for the terminator */
    error = ClusterRegQueryValue(parameters, CLUS_TEXT("Path"), &type, (LPBYTE)text, &size);
    ClusterRegCloseKey(parameters);
    if (error != ERROR_SUCCESS) {
        return (DWORD)error;
    }
    if (type != REG_SZ) {
        return ERROR_INVALID_DATA;
    }

    for (size_t i = 0; i < PATH_LENGTH; ++i) {
        if (text[i] > 127) {
            return ERROR_INVALID_DATA;
        }
        path[i] = (char)text[i];
    }
    return ERROR_SUCCESS;
}

/* Returns NULL if the file cannot be opened, or another node has the lock. */
static FILE *open_exclusively(const char *path) {
#ifdef _WIN32
    return _fsopen(path, "aN", _SH_DENYRW);
#else
    FILE *file = fopen(path, "ae");
    if (file == NULL || flock(fileno(file), LOCK_EX | LOCK_NB) == 0) {
        return file;
    }
    fclose(file);
    return NULL;
#endif
}

/* The cluster also calls Arbitrate and Online on the owner, so this succeeds if the lock is already
 * held. */
static DWORD acquire(FileLock *self) {
    char path[PATH_LENGTH];
    DWORD error = read_path(self->key, path);
    if (error != ERROR_SUCCESS) {
        return error;
    }

    pthread_mutex_lock(&self->mutex);
    if (self->file == NULL) {
        self->file = open_exclusively(path);
    }
    error = self->file == NULL ? ERROR_BUSY : ERROR_SUCCESS;
    pthread_mutex_unlock(&self->mutex);
    return error;
}

static DWORD WINAPI LockArbitrate(RESID id, PQUORUM_RESOURCE_LOST lost) {
    (void)lost;
    return acquire(id);
}

/* Keeps the file. If it were removed, two nodes could lock two different files of the same name. */
static DWORD WINAPI LockRelease(RESID id) {
    FileLock *self = id;
    pthread_mutex_lock(&self->mutex);
    if (self->file != NULL) {
        fclose(self->file);
    }
    self->file = NULL;
    pthread_mutex_unlock(&self->mutex);
    return ERROR_SUCCESS;
}

static RESID WINAPI LockOpen(LPCWSTR name, HKEY key, RESOURCE_HANDLE handle) {
    (void)name, (void)handle;
    FileLock *self = calloc(1, sizeof *self);
    if (self == NULL) {
        SetLastError(ERROR_NOT_ENOUGH_MEMORY);
        return NULL;
    }

    self->key = key;
    pthread_mutex_init(&self->mutex, NULL);
    return self;
}

static VOID WINAPI LockClose(RESID id) {
    FileLock *self = id;
    LockRelease(self);
    pthread_mutex_destroy(&self->mutex);
    free(self);
}

static DWORD WINAPI LockOnline(RESID id, LPHANDLE event) {
    (void)event;
    return acquire(id);
}

static DWORD WINAPI LockOffline(RESID id) {
    return LockRelease(id);
}

static VOID WINAPI LockTerminate(RESID id) {
    LockRelease(id);
}

static BOOL WINAPI LockIsAlive(RESID id) {
    FileLock *self = id;
    pthread_mutex_lock(&self->mutex);
    BOOL is_owner = self->file != NULL;
    pthread_mutex_unlock(&self->mutex);
    return is_owner;
}

static BOOL WINAPI LockLooksAlive(RESID id) {
    return LockIsAlive(id);
}

static DWORD WINAPI LockControl(RESID id, DWORD code, PVOID in, DWORD in_size, PVOID out,
                                DWORD out_size, LPDWORD returned) {
    (void)id, (void)in, (void)in_size, (void)out, (void)out_size;
    *returned = 0;
    return code == CLUSCTL_RESOURCE_UNKNOWN ? ERROR_SUCCESS : ERROR_INVALID_FUNCTION;
}

static DWORD WINAPI LockTypeControl(LPCWSTR type, DWORD code, PVOID in, DWORD in_size, PVOID out,
                                    DWORD out_size, LPDWORD returned) {
    (void)type, (void)in, (void)in_size, (void)out, (void)out_size;
    *returned = 0;
    return code == CLUSCTL_RESOURCE_TYPE_UNKNOWN ? ERROR_SUCCESS : ERROR_INVALID_FUNCTION;
}

/* Arbitrate and Release are what makes the type quorum-capable. */
static CLRES_V1_FUNCTION_TABLE(functions, CLRES_VERSION_V1_00, Lock, LockArbitrate, LockRelease,
                               LockControl, LockTypeControl);

RESAPI_EXPORT
DWORD WINAPI Startup(LPCWSTR type, DWORD min, DWORD max, PSET_RESOURCE_STATUS_ROUTINE status,
                     PLOG_EVENT_ROUTINE log, PCLRES_FUNCTION_TABLE *table) {
    static const WCHAR name[] = CLUS_TEXT("C File Lock");
    (void)status, (void)log;

    size_t i = 0;
    while (name[i] != 0 && type[i] == name[i]) {
        ++i;
    }
    if (name[i] != type[i]) {
        return ERROR_CLUSTER_RESNAME_NOT_FOUND;
    }
    if (min > CLRES_VERSION_V1_00 || max < CLRES_VERSION_V1_00) {
        return ERROR_REVISION_MISMATCH;
    }

    *table = &functions;
    return ERROR_SUCCESS;
}
