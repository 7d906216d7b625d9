//! All integration tests in one binary, so that they are linked once.
#![allow(unsafe_code, reason = "these tests call the C ABI")]

/// Compares the size of each structure of `abi`, and the offset of each field, with the SDK
/// bindings, which the caller imports as `real`. A number after the name is the size in bytes
/// according to the reference.
macro_rules! check_layout {
    ($($name:ident $(, $size:literal)? { $($field:ident),* $(,)? })*) => {$(
        $(assert_eq!(size_of::<abi::$name>(), $size, concat!("reference: size of ", stringify!($name)));)?
        assert_eq!(size_of::<abi::$name>(), size_of::<real::$name>(), concat!("size of ", stringify!($name)));
        $(assert_eq!(
            offset_of!(abi::$name, $field),
            offset_of!(real::$name, $field),
            concat!(stringify!($name), ".", stringify!($field))
        );)*
    )*};
}

mod call_guard;
mod cluster_api_layout;
mod control_and_error_codes;
mod control_code_routing;
mod headers;
mod host_table;
mod log_event;
mod property_layout;
mod property_list;
mod property_table;
mod resource_api_layout;
