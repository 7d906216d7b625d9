/* A native library that is preloaded into the processes of a node's Wine prefix
 * (cluster-svc/node/src/wine/prefix.rs).
 *
 * Wine passes gethostname and every look-up of a name on to the host's C library, and reads no
 * hosts file of its own. This library answers first, from two files in the prefix that the Cluster
 * service writes:
 *
 *   hostname   one line, the name of the node
 *   hosts      lines "ADDRESS NAME": the nodes, and the network names that are online
 *
 * Other names are resolved by the host. The files are read at each call, so a change takes effect
 * at once. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define MAX_ADDRESSES 16
#define NAME_BYTES 256
#define ADDRESS_BYTES 64
/* The C library's version of a function that this library overrides. */
#define NEXT(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

typedef struct {
    char name[NAME_BYTES];
    char addresses[MAX_ADDRESSES][ADDRESS_BYTES];
    int count;
} Host;

static FILE *open_in_prefix(const char *name) {
    const char *prefix = getenv("WINEPREFIX");
    char path[PATH_MAX];
    if (prefix == NULL || snprintf(path, sizeof path, "%s/%s", prefix, name) >= (int)sizeof path) {
        return NULL;
    }
    return fopen(path, "re");
}

/* Finds all lines with `name` or, if `name` is NULL, the first line with `address`. Returns the
 * number of lines found. */
static int find_host(const char *name, const char *address, Host *host) {
    char line_address[ADDRESS_BYTES], line_name[NAME_BYTES];
    FILE *file = open_in_prefix("hosts");
    host->count = 0;
    if (file == NULL) {
        return 0;
    }

    while (host->count < (name ? MAX_ADDRESSES : 1) &&
           fscanf(file, "%63s %255s", line_address, line_name) == 2) {
        if (name ? strcasecmp(name, line_name) != 0 : strcmp(address, line_address) != 0) {
            continue;
        }
        strcpy(host->name, line_name);
        strcpy(host->addresses[host->count++], line_address);
    }
    fclose(file);
    return host->count;
}

static int find_address(int family, const void *address, Host *host) {
    char text[ADDRESS_BYTES];
    return inet_ntop(family, address, text, sizeof text) != NULL && find_host(NULL, text, host);
}

/* As on Windows, a program that runs under a network name gets that name as its host name. */
int gethostname(char *buffer, size_t size) {
    char node[NAME_BYTES] = "";
    const char *name = getenv("_CLUSTER_NETWORK_NAME_");
    if (name == NULL || *name == 0) {
        FILE *file = open_in_prefix("hostname");
        int is_read = file != NULL && fscanf(file, "%255s", node) == 1;
        if (file != NULL) {
            fclose(file);
        }
        if (!is_read) {
            return NEXT(gethostname)(buffer, size);
        }
        name = node;
    }

    if (strlen(name) >= size) {
        errno = ENAMETOOLONG;
        return -1;
    }
    strcpy(buffer, name);
    return 0;
}

/* The C library allocates the entries, so that its freeaddrinfo can free them. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **result) {
    Host host;
    struct addrinfo numeric = {0};
    if (hints != NULL) {
        numeric = *hints;
    }
    if (name == NULL || (numeric.ai_flags & AI_NUMERICHOST) || !find_host(name, NULL, &host)) {
        return NEXT(getaddrinfo)(name, service, hints, result);
    }

    int wants_name = numeric.ai_flags & AI_CANONNAME;
    /* AI_ADDRCONFIG would hide the addresses of a lab on a computer that has none but loopback. */
    numeric.ai_flags = (numeric.ai_flags | AI_NUMERICHOST) & ~(AI_CANONNAME | AI_ADDRCONFIG);

    struct addrinfo *first = NULL;
    struct addrinfo **end = &first;
    int error = EAI_NONAME;
    for (int index = 0; index < host.count; index++) {
        struct addrinfo *entries;
        error = NEXT(getaddrinfo)(host.addresses[index], service, &numeric, &entries);
        if (error != 0) {
            continue;
        }
        *end = entries;
        while (*end != NULL) {
            end = &(*end)->ai_next;
        }
    }

    if (first == NULL) {
        return error == EAI_ADDRFAMILY ? EAI_NONAME : error;
    }
    if (wants_name) {
        first->ai_canonname = strdup(host.name);
    }
    *result = first;
    return 0;
}

int getnameinfo(const struct sockaddr *address, socklen_t size, char *name, socklen_t name_size,
                char *service, socklen_t service_size, int flags) {
    Host host;
    const void *bytes = NULL;
    if (address != NULL && name != NULL && name_size > 0 && !(flags & NI_NUMERICHOST)) {
        if (address->sa_family == AF_INET) {
            bytes = &((const struct sockaddr_in *)address)->sin_addr;
        }
        if (address->sa_family == AF_INET6) {
            bytes = &((const struct sockaddr_in6 *)address)->sin6_addr;
        }
    }

    if (bytes == NULL || !find_address(address->sa_family, bytes, &host)) {
        return NEXT(getnameinfo)(address, size, name, name_size, service, service_size, flags);
    }

    if (strlen(host.name) >= name_size) {
        return EAI_OVERFLOW;
    }
    strcpy(name, host.name);

    if (service == NULL || service_size == 0) {
        return 0;
    }
    return NEXT(getnameinfo)(address, size, NULL, 0, service, service_size, flags & ~NI_NAMEREQD);
}

/* Builds the result of gethostbyname_r or gethostbyaddr_r in the caller's buffer. */
static int fill_entry(const Host *host, int family, struct hostent *entry, char *buffer,
                      size_t size, struct hostent **result, int *error) {
    struct Storage {
        char *aliases[1], *list[MAX_ADDRESSES + 1], name[NAME_BYTES];
        struct in6_addr addresses[MAX_ADDRESSES];
    } *storage;

    size_t padding = -(uintptr_t)buffer % _Alignof(struct Storage);
    int count = 0;
    *result = NULL;
    if (size < padding + sizeof *storage) {
        *error = NETDB_INTERNAL;
        return errno = ERANGE;
    }

    storage = memset(buffer + padding, 0, sizeof *storage);
    for (int index = 0; index < host->count; index++) {
        if (inet_pton(family, host->addresses[index], &storage->addresses[count]) != 1) {
            continue;
        }
        storage->list[count] = (char *)&storage->addresses[count];
        count++;
    }

    *entry = (struct hostent){
        .h_name = strcpy(storage->name, host->name),
        .h_aliases = storage->aliases,
        .h_addrtype = family,
        .h_length = family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr),
        .h_addr_list = storage->list,
    };
    if (count > 0) {
        *result = entry;
    } else {
        *error = NO_DATA;
    }
    return 0;
}

int gethostbyname_r(const char *name, struct hostent *entry, char *buffer, size_t size,
                    struct hostent **result, int *error) {
    Host host;
    if (!find_host(name, NULL, &host)) {
        return NEXT(gethostbyname_r)(name, entry, buffer, size, result, error);
    }
    return fill_entry(&host, AF_INET, entry, buffer, size, result, error);
}

int gethostbyaddr_r(const void *address, socklen_t length, int family, struct hostent *entry,
                    char *buffer, size_t size, struct hostent **result, int *error) {
    Host host;
    if (!find_address(family, address, &host)) {
        return NEXT(gethostbyaddr_r)(address, length, family, entry, buffer, size, result, error);
    }
    return fill_entry(&host, family, entry, buffer, size, result, error);
}
