//! Frames: how a message becomes bytes on a connection or in a file.
//!
//! A frame is a 4-byte little-endian length and that many bytes of postcard. Each protocol has its own [`Frames`] with
//! a maximum body length. Any input yields a message or a [`FrameError`], never a panic and never an allocation beyond
//! that length. A blocking socket or a file uses [`Frames::read`] and [`Frames::write`]; other callers use
//! [`Frames::encode`], [`Frames::body_length`] and [`decode`].

use std::io::{self, ErrorKind, Read, Write};

use serde::{Serialize, de::DeserializeOwned};

/// Size of the length prefix, in bytes.
pub const LENGTH_BYTES: usize = 4;

/// Why a frame could not be read or written. After any of these the connection is unusable.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// The peer announced, or we tried to send, more than the protocol allows.
    #[error("a frame of {bytes} bytes is over the limit of {limit}; the other side speaks another protocol or version")]
    TooLong {
        /// The length announced.
        bytes: u64,
        /// The longest body allowed.
        limit: u32,
    },
    /// The connection ended inside a frame.
    #[error("the connection ended inside a frame, {got} of {wanted} bytes had come")]
    CutShort {
        /// Bytes of the body or length prefix received.
        got: usize,
        /// Bytes expected.
        wanted: usize,
    },
    /// The bytes are not a valid message: the peer uses another version or another protocol.
    #[error("{bytes} bytes are not a message of this protocol and version: {reason}")]
    Garbage {
        /// The length of the body.
        bytes: usize,
        /// The decoder's error.
        reason: String,
    },
    #[error("the connection failed: {0}")]
    Io(#[from] io::Error),
}

impl From<FrameError> for io::Error {
    fn from(error: FrameError) -> io::Error {
        match error {
            FrameError::Io(error) => error,
            FrameError::CutShort { .. } => io::Error::new(ErrorKind::UnexpectedEof, error),
            FrameError::TooLong { .. } | FrameError::Garbage { .. } => io::Error::new(ErrorKind::InvalidData, error),
        }
    }
}

/// The frames of one protocol.
#[derive(Clone, Copy, Debug)]
pub struct Frames {
    /// The longest body, in bytes.
    pub limit: u32,
}

impl Frames {
    /// Frames with this body size limit, in bytes.
    #[must_use]
    pub const fn up_to(limit: u32) -> Frames {
        Frames { limit }
    }

    /// Encodes a message, with its length prefix.
    ///
    /// # Errors
    /// [`FrameError::TooLong`].
    pub fn encode<T: Serialize>(self, message: &T) -> Result<Vec<u8>, FrameError> {
        let frame = postcard::to_extend(message, vec![0; LENGTH_BYTES]);
        let mut frame = frame.map_err(|error| FrameError::Garbage { bytes: 0, reason: error.to_string() })?;
        let length = self.checked((frame.len() - LENGTH_BYTES) as u64)?;
        frame[..LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
        Ok(frame)
    }

    /// The length of the body that follows these four bytes.
    ///
    /// # Errors
    /// [`FrameError::TooLong`].
    pub fn body_length(self, length: [u8; LENGTH_BYTES]) -> Result<usize, FrameError> {
        self.checked(u64::from(u32::from_le_bytes(length))).map(|length| length as usize)
    }

    /// Writes one frame in one piece, and flushes.
    ///
    /// # Errors
    /// [`FrameError::TooLong`], [`FrameError::Io`].
    pub fn write<T: Serialize>(self, mut to: impl Write, message: &T) -> Result<(), FrameError> {
        to.write_all(&self.encode(message)?)?;
        to.flush()?;
        Ok(())
    }

    /// Waits for one frame. `None` if the peer closed the connection between frames.
    ///
    /// # Errors
    /// All of [`FrameError`].
    pub fn read<T: DeserializeOwned>(self, mut from: impl Read) -> Result<Option<T>, FrameError> {
        let mut length = [0; LENGTH_BYTES];
        match fill(&mut from, &mut length)? {
            0 => return Ok(None),
            LENGTH_BYTES => {}
            got => return Err(FrameError::CutShort { got, wanted: LENGTH_BYTES }),
        }
        let wanted = self.body_length(length)?;
        // Grows with what really comes: an announced length alone costs no memory.
        let mut body = Vec::new();
        from.take(wanted as u64).read_to_end(&mut body)?;
        if body.len() < wanted {
            return Err(FrameError::CutShort { got: body.len(), wanted });
        }
        decode(&body).map(Some)
    }

    fn checked(self, bytes: u64) -> Result<u32, FrameError> {
        let too_long = FrameError::TooLong { bytes, limit: self.limit };
        u32::try_from(bytes).ok().filter(|length| *length <= self.limit).ok_or(too_long)
    }
}

/// Decodes a body. Trailing bytes are an error.
///
/// # Errors
/// [`FrameError::Garbage`].
pub fn decode<T: DeserializeOwned>(body: &[u8]) -> Result<T, FrameError> {
    let garbage = |reason: String| FrameError::Garbage { bytes: body.len(), reason };
    match postcard::take_from_bytes(body) {
        Ok((message, [])) => Ok(message),
        Ok((_, rest)) => Err(garbage(format!("{} bytes are left over", rest.len()))),
        Err(error) => Err(garbage(error.to_string())),
    }
}

/// Like `read_exact`, but tells how much came before the end.
fn fill(from: &mut impl Read, buffer: &mut [u8]) -> io::Result<usize> {
    let mut got = 0;
    while got < buffer.len() {
        match from.read(&mut buffer[got..]) {
            Ok(0) => break,
            Ok(count) => got += count,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(got)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rpc::{Ask, Id, Kind, Order};

    const FRAMES: Frames = Frames::up_to(1000);

    fn sample() -> Ask {
        Ask::Order { order: Order::OfflineGroup { group: "g".into() }, reason: "because".into() }
    }

    /// One reading of `bytes`: `Ok(Some)`, `Ok(None)` or the error, told in a word.
    fn check(bytes: &[u8], expected: &str) {
        let got = match FRAMES.read::<Ask>(bytes) {
            Ok(Some(message)) => {
                assert_eq!(message, sample());
                "message"
            }
            Ok(None) => "end",
            Err(FrameError::TooLong { .. }) => "too long",
            Err(FrameError::CutShort { .. }) => "cut short",
            Err(FrameError::Garbage { .. }) => "garbage",
            Err(FrameError::Io(_)) => "io",
        };
        assert_eq!(got, expected, "{bytes:02x?}");
    }

    #[test]
    fn every_kind_of_input_has_its_answer() {
        let frame = FRAMES.encode(&sample()).expect("a small message fits");
        check(&frame, "message");
        check(&[], "end");
        check(&frame[..2], "cut short");
        check(&frame[..frame.len() - 1], "cut short");
        check(&[0xff; 64], "too long");
        check(b"GET / HTTP/1.1\r\n\r\n", "too long");
        check(&[1, 0, 0, 0, 0xff], "garbage");
        let mut longer = frame.clone();
        longer[0] += 1;
        longer.push(0);
        check(&longer, "garbage");
    }

    #[test]
    fn two_frames_in_a_row_are_read_apart() {
        let (first, second) = (sample(), Ask::Look(Id::new(Kind::Group, "g")));
        let mut bytes = Vec::new();
        FRAMES.write(&mut bytes, &first).expect("a vector takes all");
        FRAMES.write(&mut bytes, &second).expect("a vector takes all");
        let mut rest = bytes.as_slice();
        assert_eq!(FRAMES.read(&mut rest).expect("first"), Some(first));
        assert_eq!(FRAMES.read(&mut rest).expect("second"), Some(second));
        assert_eq!(FRAMES.read::<Ask>(&mut rest).expect("end"), None);
    }

    #[test]
    fn a_message_over_the_limit_is_refused_before_it_is_sent() {
        assert!(matches!(FRAMES.encode(&vec![0_u8; 1001]), Err(FrameError::TooLong { .. })));
    }

    #[test]
    fn no_damage_of_a_frame_panics() {
        let frame = FRAMES.encode(&sample()).expect("a small message fits");
        for place in 0..frame.len() {
            for bit in 0..8 {
                let mut damaged = frame.clone();
                damaged[place] ^= 1 << bit;
                let _ = FRAMES.read::<Ask>(damaged.as_slice());
            }
        }
    }
}
