//! Networking between nodes: the wire format, outgoing and incoming connections, joining, and the
//! lab's fault endpoints.

pub mod admission;
mod delay_line;
mod dialer;
pub mod frames;
pub mod join;
pub mod lab_endpoints;
pub(crate) mod listener;
pub(crate) mod media_sense;
mod peer_addresses;
pub mod peers;
pub mod start_request;
pub mod wire;
