//! A node's Cluster service and its interfaces.
//!
//! | module | what it does |
//! |---|---|
//! | `requests` | handles queries and commands for all interfaces |
//! | `rest` | REST, the event stream, metrics, the dashboard |
//! | `clusapi` | the RPC endpoint for libclusapi |
//! | `cmrp` | MS-CMRP, the protocol of the real clusapi.dll |
//! | `http` | HTTP connections: limits, timeouts and large responses |
//! | `startup` | `cluster-svc run`: starts a node and all its endpoints as a process |
//! | `witness_server` | `cluster witness serve`: the blobs of a Cloud Witness; it needs no node |
//!
//! A citation such as "reference 05.3" names a chapter and section in `docs/reference/windows`.
#![forbid(unsafe_code)]

pub mod clusapi;
pub mod cmrp;
#[cfg(any(test, feature = "fake"))]
pub mod fake_cluster;
pub mod http;
pub mod requests;
pub mod rest;
pub mod startup;
pub mod witness_server;
