//! The recorded layouts are those of the types, and unknown formats are refused.

mod formats;
mod handshake;
mod other_versions;
