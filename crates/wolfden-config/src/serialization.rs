//! A document as text: TOML for people, JSON for programs.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{Deserialize, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use wolfden_api::lookalikes;

use crate::document::Document;

/// Maximum size of a document, in bytes. Fits a cluster with thousands of resources.
pub const MAX_DOCUMENT_BYTES: usize = 16 << 20;

/// The comment at the top of a TOML export.
const HEADING: &str =
    "# A cluster configuration. 'cluster up FILE' creates this cluster as a lab.\n\n";

/// How a document is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// For people.
    Toml,
    /// For programs.
    Json,
}

/// Why a text cannot be parsed as a document.
#[derive(Debug, thiserror::Error)]
pub enum ParseError {
    #[error("the text has {bytes} bytes; the limit is {MAX_DOCUMENT_BYTES}")]
    TooLarge { bytes: usize },
    /// The parser's message, which has the line.
    #[error("{0}")]
    Invalid(String),
}

impl Format {
    /// The format of a text: JSON begins with a brace.
    #[must_use]
    pub fn detect(text: &str) -> Format {
        if text.trim_start().starts_with('{') { Format::Json } else { Format::Toml }
    }

    /// The format implied by a file name: TOML unless it ends in `.json`.
    #[must_use]
    pub fn from_file_name(name: &str) -> Format {
        let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
        if wolfden_api::names::same(extension, "json") { Format::Json } else { Format::Toml }
    }
}

impl Document {
    /// Serializes the document. Equal documents give equal text.
    #[must_use]
    pub fn to_text(&self, format: Format) -> String {
        match format {
            Format::Toml => format!(
                "{HEADING}{}",
                toml::to_string(self).expect("a document serializes to TOML")
            ),
            Format::Json => {
                let text =
                    serde_json::to_string_pretty(self).expect("a document serializes to JSON");
                format!("{text}\n")
            }
        }
    }

    /// Parses a document in either format, and sorts it.
    ///
    /// # Errors
    /// Where the text is invalid, and what was expected.
    pub fn parse(text: &str) -> Result<Document, ParseError> {
        if text.len() > MAX_DOCUMENT_BYTES {
            return Err(ParseError::TooLarge { bytes: text.len() });
        }

        let mut document: Document = match Format::detect(text) {
            Format::Toml => toml::from_str(text).map_err(|error| {
                let before = error.span().and_then(|span| text.get(..span.start));
                let line = before.map(|before| before.matches('\n').count());
                invalid(&error, error.message(), line.and_then(|index| text.lines().nth(index)))
            }),
            Format::Json => serde_json::from_str(text)
                .and_then(|document| serde_json::from_str(text).map(|UniqueKeys| document))
                .map_err(|error| {
                    invalid(
                        &error,
                        &error.to_string(),
                        text.lines().nth(error.line().saturating_sub(1)),
                    )
                }),
        }?;
        document.sort();
        Ok(document)
    }
}

/// `problem` is the error without its excerpt of the text.
fn invalid(error: &dyn fmt::Display, problem: &str, line: Option<&str>) -> ParseError {
    let advice = lookalikes::advice(problem).or_else(|| lookalikes::advice_for_syntax(line?));
    ParseError::Invalid(lookalikes::append(error.to_string().trim_end(), advice))
}

/// Any JSON in which no object has a key twice. A map would silently keep only the later value.
struct UniqueKeys;

impl<'de> Deserialize<'de> for UniqueKeys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<UniqueKeys, D::Error> {
        deserializer.deserialize_any(UniqueKeys)
    }
}

impl<'de> Visitor<'de> for UniqueKeys {
    type Value = UniqueKeys;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<UniqueKeys, A::Error> {
        let mut keys = BTreeSet::new();
        while let Some((key, UniqueKeys)) = map.next_entry::<String, UniqueKeys>()? {
            if let Some(key) = keys.replace(key) {
                return Err(A::Error::custom(format_args!("duplicate key `{key}`")));
            }
        }
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<UniqueKeys, A::Error> {
        while let Some(UniqueKeys) = items.next_element()? {}
        Ok(self)
    }

    fn visit_str<E>(self, _: &str) -> Result<UniqueKeys, E> {
        Ok(self)
    }

    fn visit_u64<E>(self, _: u64) -> Result<UniqueKeys, E> {
        Ok(self)
    }

    fn visit_i64<E>(self, _: i64) -> Result<UniqueKeys, E> {
        Ok(self)
    }

    fn visit_f64<E>(self, _: f64) -> Result<UniqueKeys, E> {
        Ok(self)
    }

    fn visit_bool<E>(self, _: bool) -> Result<UniqueKeys, E> {
        Ok(self)
    }

    fn visit_unit<E>(self) -> Result<UniqueKeys, E> {
        Ok(self)
    }
}
