//! Control code routing (reference 01.8, 05.3).
//!
//! A resource or resource type code goes to its library unless only the service knows the answer.
//! If the library declines it (`ERROR_INVALID_FUNCTION`), the monitor or the service applies any
//! default processing. The service handles codes for all other objects, and only it sends internal
//! codes. Pure: `resapi-sys-mock/tests/control_code_routing.rs` checks every row of the reference.

use super::control::*;

/// Which component handles a control code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Route {
    /// The Cluster service; no library ever sees the code.
    Service,
    /// The library, with a fallback if it returns `ERROR_INVALID_FUNCTION`.
    Library(Fallback),
    /// Only the service sends the code, and libraries need not handle it. Clients get
    /// `ERROR_INVALID_FUNCTION`.
    Notification,
    /// Never handled or sent: a library must not support it.
    Unsupported,
}

/// The fallback for a code that a library does not handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Fallback {
    /// The monitor processes it: private properties, class, characteristics, flags.
    Monitor,
    /// The service processes it: common properties.
    Service,
    /// Success without any effect: `UNKNOWN`.
    Success,
    /// There is no default: the client gets `ERROR_INVALID_FUNCTION`.
    None,
}

/// Operations of a resource or type that the service answers alone.
const SERVICE_ONLY: [u32; 16] = [
    CLUSCTL_RESOURCE_GET_NAME,
    CLUSCTL_RESOURCE_GET_ID,
    CLUSCTL_RESOURCE_GET_RESOURCE_TYPE,
    CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT,
    CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT,
    CLUSCTL_RESOURCE_GET_REGISTRY_CHECKPOINTS,
    CLUSCTL_RESOURCE_ADD_CRYPTO_CHECKPOINT,
    CLUSCTL_RESOURCE_ADD_CRYPTO_CHECKPOINT_EX,
    CLUSCTL_RESOURCE_DELETE_CRYPTO_CHECKPOINT,
    CLUSCTL_RESOURCE_GET_CRYPTO_CHECKPOINTS,
    CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT_64BIT,
    CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT_32BIT,
    CLUSCTL_RESOURCE_TYPE_GET_REGISTRY_CHECKPOINTS,
    CLUSCTL_RESOURCE_TYPE_GET_CRYPTO_CHECKPOINTS,
    // The service resolves the Network Name that the resource depends on; the resource's library is
    // not asked.
    CLUSCTL_RESOURCE_GET_NETWORK_NAME,
    CLUSCTL_RESOURCE_QUERY_DELETE,
];

/// Codes that the monitor processes if the library declines them.
const MONITOR_FALLBACK: [u32; 8] = [
    CLUSCTL_RESOURCE_GET_CHARACTERISTICS,
    CLUSCTL_RESOURCE_GET_FLAGS,
    CLUSCTL_RESOURCE_GET_CLASS_INFO,
    CLUSCTL_RESOURCE_ENUM_PRIVATE_PROPERTIES,
    CLUSCTL_RESOURCE_GET_RO_PRIVATE_PROPERTIES,
    CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES,
    CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES,
    CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES,
];

const UNKNOWN_OPERATION: u32 = operation(CLUSCTL_RESOURCE_UNKNOWN);

/// The range of operation numbers that concern common properties (reference 05.4).
const FIRST_COMMON: u32 = 0x51;
const LAST_COMMON: u32 = 0x69;

/// Object numbers of resources and resource types.
const RESOURCE_OBJECT: u32 = 1;
const TYPE_OBJECT: u32 = 2;

/// The component that handles `code`.
pub fn route(code: u32) -> Route {
    if matches!(code, CLUSCTL_RESOURCE_FORCE_QUORUM | CLUSCTL_RESOURCE_INITIALIZE) {
        return Route::Unsupported;
    }
    if !matches!(object(code), RESOURCE_OBJECT | TYPE_OBJECT) {
        return Route::Service;
    }
    if is_internal(code) {
        return Route::Notification;
    }
    if SERVICE_ONLY.contains(&code) {
        return Route::Service;
    }

    // Resources and resource types use the same operation numbers.
    let is_same_operation = |other: &u32| operation(*other) == operation(code);
    Route::Library(match operation(code) {
        UNKNOWN_OPERATION => Fallback::Success,
        FIRST_COMMON..=LAST_COMMON => Fallback::Service,
        _ if MONITOR_FALLBACK.iter().any(is_same_operation) => Fallback::Monitor,
        _ => Fallback::None,
    })
}
