//! How a program reaches a cluster. Used by `libclusapi` and the command line, and by the Cluster
//! service for its own side of authentication.
//!
//! | module | what it holds |
//! |---|---|
//! | [`discovery`] | the address of the local cluster |
//! | [`resolver`] | the cluster and the node that a name refers to |
//! | [`token`] | how a client obtains the cluster's token |
//! | [`tls`] | connections to nodes, verified by the fingerprint in the token |
//! | [`session`] | the client side of [`wolfden_api::rpc`]: node selection, redirects, connection pool |
//! | [`queries`] | operations of the cluster API that are built from such requests |
//! | `rest` (a feature) | the typed client of the REST API |
#![forbid(unsafe_code)]

pub mod discovery;
mod http;
pub mod queries;
pub mod resolver;
#[cfg(feature = "rest")]
pub mod rest;
pub mod session;
pub mod tls;
pub mod token;
