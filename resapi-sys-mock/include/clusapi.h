/* The cluster API for C and C++: source compatible with <clusapi.h> of the Windows SDK.
 *
 * Written for Wolfden: names, numbers and layouts are those of the SDK, but the text is original.
 * Most of it is generated from docs/reference/data/header-constants.csv by `cargo xtask codegen`;
 * tests/headers compares all of it with the published bindings of the SDK, using every compiler.
 * Declarations that the SDK limits to some Windows versions are always available here. */
#ifndef _CLUSTER_API_
#define _CLUSTER_API_

#include "wolfden_types.h"

/* The newest version that the declarations cover. */
#ifndef CLUSAPI_VERSION
#define CLUSAPI_VERSION CLUSAPI_VERSION_GA
#endif

/* The longest label of a host name. */
#define MAX_CLUSTERNAME_LENGTH 63

/* A version of a cluster in one number. */
#define CLUSTER_MAKE_VERSION(major, minor) (((major) << 16) | (minor))
#define CLUSTER_GET_MAJOR_VERSION(version) ((version) >> 16)
#define CLUSTER_GET_MINOR_VERSION(version) ((version) & 0xFFFF)
#define CLUSTER_GET_UPGRADE_VERSION(version) ((version) & 0xFFFF)

/* The id of the node that this runs on. */
#define GetCurrentClusterNodeId(id, units) GetClusterNodeId(NULL, (id), (units))

/* Control codes: object, function and flags in one number. */
#define CLCTL_EXTERNAL_CODE(function, access, modify)                \
    (((access) << CLUSCTL_ACCESS_SHIFT) |                            \
     ((CLCTL_CLUSTER_BASE + (function)) << CLUSCTL_FUNCTION_SHIFT) | \
     ((modify) << CLCTL_MODIFY_SHIFT))
#define CLCTL_INTERNAL_CODE(function, access, modify) \
    (CLCTL_INTERNAL_MASK | CLCTL_EXTERNAL_CODE(function, access, modify))
#define CLUSCTL_RESOURCE_CODE(code) ((CLUS_OBJECT_RESOURCE << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_RESOURCE_TYPE_CODE(code) \
    ((CLUS_OBJECT_RESOURCE_TYPE << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_GROUP_CODE(code) ((CLUS_OBJECT_GROUP << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_NODE_CODE(code) ((CLUS_OBJECT_NODE << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_NETWORK_CODE(code) ((CLUS_OBJECT_NETWORK << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_NETINTERFACE_CODE(code) \
    ((CLUS_OBJECT_NETINTERFACE << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_CLUSTER_CODE(code) ((CLUS_OBJECT_CLUSTER << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_GROUPSET_CODE(code) ((CLUS_OBJECT_GROUPSET << CLUSCTL_OBJECT_SHIFT) | (code))
#define CLUSCTL_AFFINITYRULE_CODE(code) \
    ((CLUS_OBJECT_AFFINITYRULE << CLUSCTL_OBJECT_SHIFT) | (code))
/* A user-defined control code, from a function number and CLUS_OBJECT_... */
#define CLUSCTL_USER_CODE(function, object) \
    (((object) << CLUSCTL_OBJECT_SHIFT) | CLCTL_USER_BASE | ((function) << CLUSCTL_FUNCTION_SHIFT))
#define CLUSCTL_GET_CONTROL_FUNCTION(code) \
    (((code) >> CLUSCTL_ACCESS_SHIFT) & CLUSCTL_CONTROL_CODE_MASK)
#define CLUSCTL_GET_ACCESS_MODE(code) (((code) >> CLUSCTL_ACCESS_SHIFT) & CLUSCTL_ACCESS_MODE_MASK)
#define CLUSCTL_GET_CONTROL_OBJECT(code) (((code) >> CLUSCTL_OBJECT_SHIFT) & CLUSCTL_OBJECT_MASK)
#define CLUSCTL_GET_USER(code) (((code) & CLCTL_USER_MASK) >> CLCTL_USER_SHIFT)

/* Property lists: a value's syntax from its type and format, padded sizes, and entries of a
 * known length. */
#define CLUSPROP_SYNTAX_VALUE(type, format) ((DWORD)(((type) << 16) | (format)))
#define ALIGN_CLUSPROP(count) (((count) + 3) & ~3)
#define CLUSPROP_BINARY_DECLARE(name, bytes) \
    struct {                                 \
        CLUSPROP_SYNTAX Syntax;              \
        DWORD cbLength;                      \
        BYTE rgb[((bytes) + 3) & ~3];        \
    } name
#define CLUSPROP_SZ_DECLARE(name, units) \
    struct {                             \
        CLUSPROP_SYNTAX Syntax;          \
        DWORD cbLength;                  \
        WCHAR sz[((units) + 1) & ~1];    \
    } name
#define CLUSPROP_PROPERTY_NAME_DECLARE(name, units) CLUSPROP_SZ_DECLARE(name, units)

#include "clusapi_numbers.h"
#include "clusapi_enums.h"
#include "clusapi_filters.h"
#include "clusapi_codes.h"
#include "clusapi_names.h"
#include "clusapi_properties.h"
#include "clusapi_storage.h"
#include "clusapi_structures.h"
#include "clusapi_objects.h"
#include "clusapi_functions.h"
#include "clusapi_registry.h"
#include "clusapi_pointers.h"

#endif
