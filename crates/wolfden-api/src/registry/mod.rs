//! Values and batches of the cluster registry, as plain data that an
//! [`Operation`](crate::Operation) carries.
//!
//! The registry itself, with its limits and its errors, is the crate `clusreg`.

mod batch;
mod value;

pub use batch::{Batch, Command, Comparison};
pub use value::{LIST_SEPARATOR, Value, ValueType};

/// The value in the key of a disk resource that holds the signature of its device. It is true of
/// this cluster's storage only, so an import leaves it alone.
pub const DEVICE_SIGNATURE: &str = "DeviceSignature";
