/* Values of property lists and value lists.
 *
 * A value begins with its syntax and length. In C++ it inherits them, in C they are direct members:
 * in both languages it is value.cbLength. Strings, bytes and descriptors continue past the end of
 * their structure. */
#ifndef WOLFDEN_CLUSAPI_PROPERTIES_H
#define WOLFDEN_CLUSAPI_PROPERTIES_H

#pragma GCC system_header

#include "wolfden_types.h"
#include "clusapi_enums.h"

#ifdef __cplusplus
#define CLUS_VALUE_BASE : CLUSPROP_VALUE
#define CLUS_VALUE_MEMBERS
#else
#define CLUS_VALUE_BASE
#define CLUS_VALUE_MEMBERS      \
    struct {                    \
        CLUSPROP_SYNTAX Syntax; \
        DWORD cbLength;         \
    };
#endif

/* Syntax of a value: format in the low half, type in the high half. */
typedef union CLUSPROP_SYNTAX {
    DWORD dw;
    struct {
        WORD wFormat;
        WORD wType;
    };
} CLUSPROP_SYNTAX, *PCLUSPROP_SYNTAX;

/* Header of a value: syntax and length; the bytes follow, padded to four. */
typedef struct CLUSPROP_VALUE {
    CLUSPROP_SYNTAX Syntax;
    DWORD cbLength;
} CLUSPROP_VALUE, *PCLUSPROP_VALUE;

/* Any bytes. */
typedef struct CLUSPROP_BINARY CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    BYTE rgb[0];
} CLUSPROP_BINARY, *PCLUSPROP_BINARY;

/* 16-bit number. */
typedef struct CLUSPROP_WORD CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    WORD w;
} CLUSPROP_WORD, *PCLUSPROP_WORD;

/* 32-bit number. */
typedef struct CLUSPROP_DWORD CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    DWORD dw;
} CLUSPROP_DWORD, *PCLUSPROP_DWORD;
typedef CLUSPROP_DWORD CLUSPROP_DISK_NUMBER, *PCLUSPROP_DISK_NUMBER;
typedef CLUSPROP_DWORD CLUSPROP_DISK_SIGNATURE, *PCLUSPROP_DISK_SIGNATURE;

/* 32-bit number with sign. */
typedef struct CLUSPROP_LONG CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    LONG l;
} CLUSPROP_LONG, *PCLUSPROP_LONG;

/* Text, or list of texts. */
typedef struct CLUSPROP_SZ CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    WCHAR sz[0];
} CLUSPROP_SZ, *PCLUSPROP_SZ;
typedef CLUSPROP_SZ CLUSPROP_MULTI_SZ, *PCLUSPROP_MULTI_SZ;
typedef CLUSPROP_SZ CLUSPROP_PROPERTY_NAME, *PCLUSPROP_PROPERTY_NAME;

/* 64-bit number. */
typedef struct CLUSPROP_ULARGE_INTEGER CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    ULARGE_INTEGER li;
} CLUSPROP_ULARGE_INTEGER, *PCLUSPROP_ULARGE_INTEGER;

/* 64-bit number with sign. */
typedef struct CLUSPROP_LARGE_INTEGER CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    LARGE_INTEGER li;
} CLUSPROP_LARGE_INTEGER, *PCLUSPROP_LARGE_INTEGER;

/* Who may do what. */
typedef struct CLUSPROP_SECURITY_DESCRIPTOR CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    union {
        SECURITY_DESCRIPTOR_RELATIVE sd;
        BYTE rgbSecurityDescriptor[0];
    };
} CLUSPROP_SECURITY_DESCRIPTOR, *PCLUSPROP_SECURITY_DESCRIPTOR;

/* Time. */
typedef struct CLUSPROP_FILETIME CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    FILETIME ft;
} CLUSPROP_FILETIME, *PCLUSPROP_FILETIME;

/* Answer to CLUSCTL_RESOURCE_GET_CLASS_INFO. */
typedef struct CLUS_RESOURCE_CLASS_INFO {
    union {
        struct {
            union {
                DWORD dw;
                CLUSTER_RESOURCE_CLASS rc;
            };
            DWORD SubClass;
        };
        ULARGE_INTEGER li;
    };
} CLUS_RESOURCE_CLASS_INFO, *PCLUS_RESOURCE_CLASS_INFO;

/* Class of a resource. */
typedef struct CLUSPROP_RESOURCE_CLASS CLUS_VALUE_BASE {
    CLUS_VALUE_MEMBERS
    CLUSTER_RESOURCE_CLASS rc;
} CLUSPROP_RESOURCE_CLASS, *PCLUSPROP_RESOURCE_CLASS;

/* Class and subclass of a resource, as an entry of a value list. */
#ifdef __cplusplus
typedef struct CLUSPROP_RESOURCE_CLASS_INFO : CLUSPROP_VALUE, CLUS_RESOURCE_CLASS_INFO {
#else
typedef struct CLUSPROP_RESOURCE_CLASS_INFO {
    struct {
        CLUSPROP_SYNTAX Syntax;
        DWORD cbLength;
    };
    struct {
        union {
            struct {
                union {
                    DWORD dw;
                    CLUSTER_RESOURCE_CLASS rc;
                };
                DWORD SubClass;
            };
            ULARGE_INTEGER li;
        };
    };
#endif
} CLUSPROP_RESOURCE_CLASS_INFO, *PCLUSPROP_RESOURCE_CLASS_INFO;

/* Entry of the answer to GET_REQUIRED_DEPENDENCIES. */
typedef union CLUSPROP_REQUIRED_DEPENDENCY {
    CLUSPROP_VALUE Value;
    CLUSPROP_RESOURCE_CLASS ResClass;
    CLUSPROP_SZ ResTypeName;
} CLUSPROP_REQUIRED_DEPENDENCY, *PCLUSPROP_REQUIRED_DEPENDENCY;

/* Start of a property list. */
typedef struct CLUSPROP_LIST {
    DWORD nPropertyCount;
    CLUSPROP_PROPERTY_NAME PropertyName;
} CLUSPROP_LIST, *PCLUSPROP_LIST;

#endif
