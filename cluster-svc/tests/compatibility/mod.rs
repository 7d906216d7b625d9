//! What nodes of different releases must agree on. Their stores are tried in `quorum::upgrade`.

mod formats;
mod handshake;
