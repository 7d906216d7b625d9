//! A document as text: TOML for people, JSON for programs.

use std::fmt;

use crate::document::Document;

/// Longest text that is read, in bytes: a cluster of thousands of resources.
const MOST_BYTES: usize = 16 << 20;

/// What stands above the TOML text.
const HEADING: &str = "# A cluster configuration, written by 'cluster export'. 'cluster apply FILE --dry-run' shows how a \
                       cluster differs from it.\n\n";

/// How a document is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// For people.
    Toml,
    /// For programs.
    Json,
}

/// Why a text cannot be parsed as a document.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unreadable(pub String);

impl Format {
    /// The format of a text: JSON begins with a brace.
    #[must_use]
    pub fn of_text(text: &str) -> Format {
        if text.trim_start_matches('\u{FEFF}').trim_start().starts_with('{') { Format::Json } else { Format::Toml }
    }

    /// The format implied by a file name: TOML unless it ends in `.json`.
    #[must_use]
    pub fn of_name(name: &str) -> Format {
        let ending = name.rsplit_once('.').map_or("", |(_, ending)| ending);
        if cluster_api::names::same(ending, "json") { Format::Json } else { Format::Toml }
    }
}

impl Document {
    /// The text. Equal documents give equal texts.
    #[must_use]
    pub fn write(&self, format: Format) -> String {
        match format {
            Format::Toml => format!("{HEADING}{}", toml::to_string(self).expect("a document is made of what TOML has")),
            Format::Json => {
                let text = serde_json::to_string_pretty(self).expect("a document is made of what JSON has");
                format!("{text}\n")
            }
        }
    }

    /// Reads either format.
    ///
    /// # Errors
    /// Where the text is invalid, and what was expected.
    pub fn read(text: &str) -> Result<Document, Unreadable> {
        if text.len() > MOST_BYTES {
            return Err(Unreadable(format!("the text has {} bytes; {MOST_BYTES} are the limit", text.len())));
        }
        let text = text.trim_start_matches('\u{FEFF}');
        let mut document: Document = match Format::of_text(text) {
            Format::Toml => toml::from_str(text).map_err(|error| unreadable(&error)),
            Format::Json => serde_json::from_str(text).map_err(|error| unreadable(&error)),
        }?;
        document.sort();
        Ok(document)
    }
}

fn unreadable(error: &impl fmt::Display) -> Unreadable {
    Unreadable(error.to_string().trim_end().to_owned())
}
