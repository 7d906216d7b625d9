#![doc = include_str!("../README.md")]
//!
//! Start with [`ResourceType`]. Then see [`properties`] for settings, [`process`] to run programs,
//! [`Guard`] to clean up anything else, and [`testing`] for unit tests. [`Worker`] finds the disk
//! and the address that a resource depends on. A quorum resource also uses [`Clock`], [`Device`]
//! and [`Context::start_defender`].
#![warn(missing_docs)]

mod arbitration;
#[doc(hidden)]
pub mod clock;
mod context;
mod error;
#[allow(unsafe_code)] // the C ABI layer
#[doc(hidden)]
pub mod ffi;
mod guard;
mod lock;
mod macros;
pub mod process;
pub mod properties;
mod provider;
#[doc(hidden)]
pub mod providers;
mod registry;
mod resource_type;
mod task;
pub mod testing;
mod worker;

pub use arbitration::{Clock, Device};
pub use context::{Context, FailureNotice, Log};
pub use error::{Decline, Error, ErrorCode, Result, ResultExt};
pub use ffi::QuorumLost;
pub use guard::Guard;
pub use lock::Lock;
pub use process::{Process, Program};
pub use properties::{Properties, PropertyValue, Secret};
pub use provider::Provider;
pub use registry::RegistryKey;
pub use resapi_derive::{Properties, PropertyValue};
pub use resapi_sys_mock::property_list::{self, Value};
pub use resource_type::{ANY_TYPE, Control, Required, ResourceClass, ResourceType};
pub use wolfden_api::codes;
pub use wolfden_api::device::Initiator;
pub use worker::{Request, Worker};

#[doc(hidden)]
pub use resapi_sys_mock as sys;
