//! Reads frames ([`wolfden_api::frame`]) from an asynchronous connection.

use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt};
use wolfden_api::frame::{FrameCodec, FrameError, LENGTH_BYTES, decode};

/// The most bytes allocated for a frame before its body arrives.
const INITIAL_CAPACITY: usize = 1024;

/// Waits for one message. `None` = the other side ended the connection between two frames.
///
/// # Errors
/// All of [`FrameError`].
pub async fn read<T: DeserializeOwned>(
    reader: &mut (impl AsyncRead + Unpin),
    frames: FrameCodec,
) -> Result<Option<T>, FrameError> {
    let mut length = [0; LENGTH_BYTES];
    match reader.read(&mut length).await? {
        0 => return Ok(None),
        bytes_read => reader.read_exact(&mut length[bytes_read..]).await?,
    };
    let body_length = frames.body_length(length)?;

    // The buffer grows with the data received, so an announced length alone costs no memory.
    let mut body = Vec::with_capacity(body_length.min(INITIAL_CAPACITY));
    reader.take(body_length as u64).read_to_end(&mut body).await?;
    if body.len() < body_length {
        return Err(FrameError::Truncated { received: body.len(), expected: body_length });
    }
    decode(&body).map(Some)
}
