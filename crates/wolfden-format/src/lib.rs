//! The format of everything that nodes store and send to each other, and the formats of earlier
//! releases (docs/internals/upgrades.md).
//!
//! The encoding is postcard, which identifies fields and variants by position. A *layout* lists the
//! names at those positions, and `layouts/` has one for each format. With the layout of an earlier
//! release, a [`Reader`] takes that release's bytes by name.
//!
//! Only stored data is read that way. Nodes of different formats refuse each other.
#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod changes;
mod reader;
mod transcode;

use std::fmt;

pub use self::reader::Reader;
pub use self::transcode::ReadError;

/// The layout of this build. The test `compatibility::formats` keeps it equal to the types.
pub const LAYOUT: &str = include_str!("../layouts/current.json");

/// The format that this build writes.
pub const CURRENT: Format = Format::new(20, LAYOUT);

/// Every released format, oldest first. None is ever removed.
pub const RELEASES: &[Release] = &[
    // 0.1.0 has this format too.
    Release::new("0.2.0", 1, include_str!("../layouts/1.json")),
    Release::new("0.3.0", 9, include_str!("../layouts/9.json")),
    Release::new("0.4.0", 12, include_str!("../layouts/12.json")),
    Release::new("0.5.0", 19, include_str!("../layouts/19.json")),
];

/// The formats before this one are identified by their number alone.
const FIRST_NUMBER_WITH_DIGEST: u32 = 20;

/// Identifies how data is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Format {
    /// Each release has its own, because it may apply the same log entry differently.
    pub number: u32,
    /// The digest of the layout, which tells apart the builds between two releases.
    pub digest: Option<u32>,
}

/// A released format.
#[derive(Debug, PartialEq, Eq)]
pub struct Release {
    pub version: &'static str,
    pub format: Format,
    pub layout: &'static str,
}

/// A format that this build cannot read. The message continues a sentence that begins with the name
/// of what is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnknownFormat {
    #[error(
        "belongs to a later release of Wolfden (format {0}; this program uses format {CURRENT}). \
         Install that release or a newer one"
    )]
    Later(Format),
    #[error(
        "belongs to an unreleased build of Wolfden (format {0}; this program uses format \
         {CURRENT}), and only that build can read it. To keep the configuration, run `cluster \
         export FILE` with that build, and create a new cluster from the file"
    )]
    Unreleased(Format),
}

impl Format {
    const fn new(number: u32, layout: &str) -> Format {
        if number < FIRST_NUMBER_WITH_DIGEST {
            return Format { number, digest: None };
        }
        let digest = wolfden_api::digest(wolfden_api::DIGEST_BASIS, layout.as_bytes());
        Format { number, digest: Some(digest) }
    }

    /// The earlier release that has written this format; `None` if it is [`CURRENT`].
    ///
    /// # Errors
    /// [`UnknownFormat`].
    pub fn earlier_release(self) -> Result<Option<&'static Release>, UnknownFormat> {
        if self == CURRENT {
            return Ok(None);
        }
        match RELEASES.iter().find(|release| release.format == self) {
            Some(release) => Ok(Some(release)),
            None if self.number > CURRENT.number => Err(UnknownFormat::Later(self)),
            None => Err(UnknownFormat::Unreleased(self)),
        }
    }

    /// The mark with which binary data begins.
    #[must_use]
    pub fn to_bytes(self) -> Vec<u8> {
        let numbers = [self.number].into_iter().chain(self.digest);
        numbers.flat_map(|number| postcard::to_vec(&number).expect("a number")).collect()
    }

    /// Splits binary data into its mark and the rest. `None` if the mark is cut off.
    #[must_use]
    pub fn take_from_bytes(bytes: &[u8]) -> Option<(Format, &[u8])> {
        let (number, rest) = postcard::take_from_bytes(bytes).ok()?;
        if number < FIRST_NUMBER_WITH_DIGEST {
            return Some((Format { number, digest: None }, rest));
        }
        let (digest, rest) = postcard::take_from_bytes(rest).ok()?;
        Some((Format { number, digest: Some(digest) }, rest))
    }

    /// The reverse of [`Display`](fmt::Display).
    #[must_use]
    pub fn parse(text: &str) -> Option<Format> {
        let Some((number, digest)) = text.split_once('-') else {
            return Some(Format { number: text.parse().ok()?, digest: None });
        };
        let digest = u32::from_str_radix(digest, 16).ok()?;
        Some(Format { number: number.parse().ok()?, digest: Some(digest) })
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.digest {
            Some(digest) => write!(f, "{}-{digest:08x}", self.number),
            None => write!(f, "{}", self.number),
        }
    }
}

impl Release {
    const fn new(version: &'static str, number: u32, layout: &'static str) -> Release {
        Release { version, format: Format::new(number, layout), layout }
    }
}
