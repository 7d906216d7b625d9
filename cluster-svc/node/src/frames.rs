//! Reads frames ([`cluster_api::frame`]) from an asynchronous connection.

use cluster_api::frame::{FrameError, Frames, LENGTH_BYTES, decode};
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt};

/// Bytes that are there for a frame before any of it has come.
const ONE_PIECE: usize = 1024;

/// Waits for one message. `None` = the other side ended the connection between two frames.
///
/// # Errors
/// All of [`FrameError`].
pub async fn read<T: DeserializeOwned>(
    from: &mut (impl AsyncRead + Unpin),
    frames: Frames,
) -> Result<Option<T>, FrameError> {
    let mut length = [0; LENGTH_BYTES];
    match from.read(&mut length).await? {
        0 => return Ok(None),
        got => from.read_exact(&mut length[got..]).await?,
    };
    let wanted = frames.body_length(length)?;
    // Grows with what really comes: an announced length alone costs no memory. Most frames come in one piece.
    let mut body = Vec::with_capacity(wanted.min(ONE_PIECE));
    from.take(wanted as u64).read_to_end(&mut body).await?;
    if body.len() < wanted {
        return Err(FrameError::CutShort { got: body.len(), wanted });
    }
    decode(&body).map(Some)
}
