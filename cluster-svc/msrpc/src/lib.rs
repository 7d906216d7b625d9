//! Server-side DCE/RPC as Windows services use it: bytes in, bytes out.
//!
//! | module | covers |
//! |---|---|
//! | [`pdu`] | a connection: binding, fragmented requests and responses, faults, sealing |
//! | [`ndr`] | wire encoding, derived from a method's parameter types |
//! | [`ntlm`] | authentication: NTLMv2, bare or in SPNEGO |
//! | [`endpoint_mapper`] | which interfaces there are, and on which port they listen |
//!
//! No cluster logic, sockets, clocks or randomness here.
#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod endpoint_mapper;
pub mod ndr;
pub mod ntlm;
pub mod pdu;
