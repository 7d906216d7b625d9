//! A node's Cluster service and its interfaces.
//!
//! | module | what it does |
//! |---|---|
//! | `requests` | handles queries and commands for all interfaces |
//! | `api` | REST, the live stream, metrics, the dashboard |
//! | `rpc` | libclusapi |
//! | `cmrp` | the protocol of the real clusapi.dll |
//! | `server` | connections: their limits, and slow responses |
//! | `service` | `cluster-svc run`: a node with all this as a process |
#![forbid(unsafe_code)]

pub mod api;
pub mod cmrp;
#[cfg(any(test, feature = "fake"))]
pub mod fake;
pub mod requests;
pub mod rpc;
pub mod server;
pub mod service;
