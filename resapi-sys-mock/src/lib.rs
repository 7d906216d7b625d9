//! The C ABI of the Resource API: types, function tables and property lists.
//!
//! A resource DLL and the Resource Monitor meet at a C interface that Windows fixed in 1997 and has
//! only extended since. This crate is that interface for both sides, on every platform, and uses
//! the same names as `resapi.h`:
//!
//! - [`abi`]: types, structures, function pointer types, function tables.
//! - [`property_list`]: the binary format of properties, with a parser for untrusted input.
//! - [`host`]: what a Resource Monitor offers to `libclusapi` and to linked-in types (cluster
//!   registry, events).
//! - [`call_guard`]: which calls a resource DLL should not make, and how they are detected.
//! - [`call_trace`]: how those calls get into the trace of their resource.
//! - [`export`]: how libraries export functions to C programs.
//! - [`log_event`]: a C-variadic `LogEvent` that ends in a plain Rust function.
//! - [`property_table`]: a resource type's property declarations, and the rules that follow.
//! - [`wide`]: UTF-16 strings as they cross the interface.
//!
//! The header files for C authors are in `include/`; the tests check them, this crate and the
//! published bindings of the real headers against each other.
//!
//! A citation such as "reference 01.2" names a chapter and section in `docs/reference/windows`.
#![allow(unsafe_code, reason = "this is the C ABI")]

pub mod abi;
pub mod call_guard;
pub mod call_trace;
pub mod export;
pub mod host;
pub mod log_event;
pub mod property_list;
pub mod property_table;
pub mod wide;
