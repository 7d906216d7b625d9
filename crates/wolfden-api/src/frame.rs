//! Frames: how a message becomes bytes on a connection or in a file.
//!
//! A frame is a 4-byte little-endian length and that many bytes of postcard. Each protocol has its
//! own [`FrameCodec`] with a maximum body length. Any input yields a message or a [`FrameError`],
//! never a panic and never an allocation beyond that length. A blocking socket or a file uses
//! [`FrameCodec::read`] and [`FrameCodec::write`]; other callers use [`FrameCodec::encode`],
//! [`FrameCodec::body_length`] and [`decode`].

use std::convert::Infallible;
use std::io::{self, ErrorKind, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Size of the length prefix, in bytes.
pub const LENGTH_BYTES: usize = 4;

/// Why a frame could not be read or written. After any of these the connection is unusable.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// The peer announced, or we tried to send, more than the protocol allows.
    #[error(
        "a frame of {bytes} bytes is over the limit of {limit}; the other side speaks another \
         protocol or version"
    )]
    TooLong {
        /// The length announced.
        bytes: u64,
        /// The longest body allowed.
        limit: u32,
    },
    /// The connection ended inside a frame.
    #[error("the connection closed in the middle of a frame, after {received} of {expected} bytes")]
    Truncated {
        /// Bytes of the body or length prefix received.
        received: usize,
        /// Bytes expected.
        expected: usize,
    },
    /// The bytes are not a valid message: the peer uses another version or another protocol.
    #[error("{bytes} bytes are not a message of this protocol and version: {reason}")]
    Malformed {
        /// The length of the body.
        bytes: usize,
        /// What the decoder found.
        reason: MalformedBody,
    },
    #[error("the connection failed: {0}")]
    Io(#[from] io::Error),
}

/// Why postcard could not append a value to a vector.
pub type EncodeError = postcard::SerializerError<Infallible, Infallible>;
/// Why postcard could not read a value from a slice.
pub type DecodeError = postcard::DeserializerError<postcard::UnexpectedEnd, Infallible>;

/// Why the body of a frame is not a message.
#[derive(Debug, thiserror::Error)]
pub enum MalformedBody {
    /// The message cannot be encoded.
    #[error("the message cannot be encoded")]
    Encode(EncodeError),
    /// The bytes do not encode the message's type.
    #[error("they cannot be decoded")]
    Decode(DecodeError),
    /// This many bytes follow the message.
    #[error("{0} bytes are left over")]
    TrailingBytes(usize),
}

impl From<FrameError> for io::Error {
    fn from(error: FrameError) -> io::Error {
        match error {
            FrameError::Io(error) => error,
            FrameError::Truncated { .. } => io::Error::new(ErrorKind::UnexpectedEof, error),
            FrameError::TooLong { .. } | FrameError::Malformed { .. } => {
                io::Error::new(ErrorKind::InvalidData, error)
            }
        }
    }
}

/// Encoder and decoder for the frames of one protocol.
#[derive(Clone, Copy, Debug)]
pub struct FrameCodec {
    /// The longest body, in bytes.
    pub limit: u32,
}

impl FrameCodec {
    /// A codec with this body size limit, in bytes.
    #[must_use]
    pub const fn with_limit(limit: u32) -> FrameCodec {
        FrameCodec { limit }
    }

    /// Encodes a message, with its length prefix.
    ///
    /// # Errors
    /// [`FrameError::TooLong`].
    pub fn encode<T: Serialize>(self, message: &T) -> Result<Vec<u8>, FrameError> {
        let mut frame = vec![0; LENGTH_BYTES];
        postcard::to_extend(message, &mut frame).map_err(|error| FrameError::Malformed {
            bytes: 0,
            reason: MalformedBody::Encode(error),
        })?;

        let length = self.check_length((frame.len() - LENGTH_BYTES) as u64)?;
        frame[..LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
        Ok(frame)
    }

    /// The length of the body that follows these four bytes.
    ///
    /// # Errors
    /// [`FrameError::TooLong`].
    pub fn body_length(self, length: [u8; LENGTH_BYTES]) -> Result<usize, FrameError> {
        self.check_length(u64::from(u32::from_le_bytes(length))).map(|length| length as usize)
    }

    /// Writes one frame in one piece, and flushes.
    ///
    /// # Errors
    /// [`FrameError::TooLong`], [`FrameError::Io`].
    pub fn write<T: Serialize>(
        self,
        mut writer: impl Write,
        message: &T,
    ) -> Result<(), FrameError> {
        writer.write_all(&self.encode(message)?)?;
        writer.flush()?;
        Ok(())
    }

    /// Waits for one frame. `None` if the peer closed the connection between frames.
    ///
    /// # Errors
    /// All of [`FrameError`].
    pub fn read<T: DeserializeOwned>(self, mut reader: impl Read) -> Result<Option<T>, FrameError> {
        let mut length = [0; LENGTH_BYTES];
        match read_up_to(&mut reader, &mut length)? {
            0 => return Ok(None),
            LENGTH_BYTES => {}
            received => return Err(FrameError::Truncated { received, expected: LENGTH_BYTES }),
        }

        let expected = self.body_length(length)?;
        // The buffer grows with the bytes received, so a large length prefix alone allocates
        // nothing.
        let mut body = Vec::new();
        reader.take(expected as u64).read_to_end(&mut body)?;
        if body.len() < expected {
            return Err(FrameError::Truncated { received: body.len(), expected });
        }

        decode(&body).map(Some)
    }

    fn check_length(self, bytes: u64) -> Result<u32, FrameError> {
        let too_long = FrameError::TooLong { bytes, limit: self.limit };
        u32::try_from(bytes).ok().filter(|length| *length <= self.limit).ok_or(too_long)
    }
}

/// Decodes a body. Trailing bytes are an error.
///
/// # Errors
/// [`FrameError::Malformed`].
pub fn decode<T: DeserializeOwned>(body: &[u8]) -> Result<T, FrameError> {
    let malformed = |reason| FrameError::Malformed { bytes: body.len(), reason };
    match postcard::take_from_bytes(body) {
        Ok((message, [])) => Ok(message),
        Ok((_, rest)) => Err(malformed(MalformedBody::TrailingBytes(rest.len()))),
        Err(error) => Err(malformed(MalformedBody::Decode(error))),
    }
}

/// Like `read_exact`, but returns the number of bytes read before end of file.
fn read_up_to(reader: &mut impl Read, buffer: &mut [u8]) -> io::Result<usize> {
    let mut received = 0;
    while received < buffer.len() {
        match reader.read(&mut buffer[received..]) {
            Ok(0) => break,
            Ok(count) => received += count,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(received)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rpc::{Id, Kind, Request};
    use crate::{GroupRef, Operation};

    const FRAMES: FrameCodec = FrameCodec::with_limit(1000);

    fn sample_request() -> Request {
        Request::Execute {
            operation: Operation::CancelMove { group: GroupRef::Name("g".into()) },
            reason: "because".into(),
        }
    }

    /// Reads one frame from `bytes` and asserts the kind of result.
    fn assert_read_result(bytes: &[u8], expected: &str) {
        let actual = match FRAMES.read::<Request>(bytes) {
            Ok(Some(message)) => {
                assert_eq!(message, sample_request());
                "message"
            }
            Ok(None) => "end",
            Err(FrameError::TooLong { .. }) => "too long",
            Err(FrameError::Truncated { .. }) => "truncated",
            Err(FrameError::Malformed { .. }) => "malformed",
            Err(FrameError::Io(_)) => "io",
        };
        assert_eq!(actual, expected, "{bytes:02x?}");
    }

    #[test]
    fn read_classifies_valid_and_invalid_input() {
        let frame = FRAMES.encode(&sample_request()).expect("a small message fits");
        assert_read_result(&frame, "message");
        assert_read_result(&[], "end");
        assert_read_result(&frame[..2], "truncated");
        assert_read_result(&frame[..frame.len() - 1], "truncated");
        assert_read_result(&[0xff; 64], "too long");
        assert_read_result(b"GET / HTTP/1.1\r\n\r\n", "too long");
        // A length of 1, and a byte that is no message.
        assert_read_result(&[1, 0, 0, 0, 0xff], "malformed");
        let mut longer = frame.clone();
        longer[0] += 1;
        longer.push(0);
        assert_read_result(&longer, "malformed");
    }

    #[test]
    fn consecutive_frames_are_read_separately() {
        let (first, second) = (sample_request(), Request::Get(Id::new(Kind::Group, "g")));
        let mut bytes = Vec::new();
        FRAMES.write(&mut bytes, &first).expect("writing to a Vec cannot fail");
        FRAMES.write(&mut bytes, &second).expect("writing to a Vec cannot fail");
        let mut rest = bytes.as_slice();
        assert_eq!(FRAMES.read(&mut rest).expect("first"), Some(first));
        assert_eq!(FRAMES.read(&mut rest).expect("second"), Some(second));
        assert_eq!(FRAMES.read::<Request>(&mut rest).expect("end"), None);
    }

    #[test]
    fn oversized_message_is_rejected_on_encode() {
        assert!(matches!(FRAMES.encode(&vec![0_u8; 1001]), Err(FrameError::TooLong { .. })));
    }

    #[test]
    fn corrupted_frame_never_panics() {
        let frame = FRAMES.encode(&sample_request()).expect("a small message fits");
        for index in 0..frame.len() {
            for bit in 0..8 {
                let mut corrupted = frame.clone();
                corrupted[index] ^= 1 << bit;
                let _ = FRAMES.read::<Request>(corrupted.as_slice());
            }
        }
    }
}
