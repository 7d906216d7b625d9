//! The cluster registry: keys, typed values and atomic batches, with a durable store below.
//!
//! This is what Windows loads as `HKLM\Cluster`: the durable source of truth for a cluster's
//! configuration (reference 06). A [`Hive`] is the in-memory tree, pure data without files, clocks
//! or threads. It changes only through a [`Batch`](wolfden_api::registry::Batch), which is applied
//! atomically or refused with an [`Error`] that has a Win32 code. [`Hive::apply`] returns the
//! [`Change`]s that it made.
//! [`reg_text`] reads and writes the `.reg` format.
//! The `store` feature adds the `store` module, which keeps hives and other records on disk; the
//! engine and the simulator do not use it.
//!
//! ```
//! use clusreg::{FileTime, Hive};
//! use wolfden_api::codes::win32::ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED;
//! use wolfden_api::registry::{Batch, Value};
//!
//! let mut hive = Hive::new();
//! let batch = Batch::at("").create_key("Groups\\{1}").set_value("Name", Value::sz("SQL"));
//! hive.apply(&batch, FileTime::from_unix_ms(1_700_000_000_000))?;
//! assert_eq!(hive.sz("groups\\{1}", "name").as_deref(), Some("SQL"));
//!
//! // A condition that does not hold refuses the whole batch.
//! let rename = Batch::at("Groups\\{1}")
//!     .value_equal("Name", Value::sz("Web"))
//!     .set_value("Name", Value::sz("DB"));
//! let refused = hive.apply(&rename, FileTime::from_unix_ms(1_700_000_000_001)).unwrap_err();
//! assert_eq!(refused.index, Some(0));
//! assert_eq!(refused.error.win32(), ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED);
//! # Ok::<(), clusreg::BatchError>(())
//! ```
//!
//! Deliberately absent: volatile keys, key classes and links that are followed (the real cluster
//! registry has none either), and security descriptors of keys.

#![forbid(unsafe_code)]

mod apply;
mod diff;
mod error;
mod file_time;
mod hive;
mod hive_serde;
mod key;
pub mod limits;
mod name;
pub mod reg_text;
mod shared_map;
mod sorted;
#[cfg(feature = "store")]
pub mod store;
mod value_text;

pub use apply::{Change, ChangeKind};
pub use diff::Difference;
pub use error::{BatchError, Error};
pub use file_time::FileTime;
pub use hive::Hive;
pub use key::{Key, KeyInfo, Values};
pub use shared_map::{Iter, SharedMap};
pub use sorted::{VecMap, VecSet};
pub use value_text::{parse_value, parse_value_type};
