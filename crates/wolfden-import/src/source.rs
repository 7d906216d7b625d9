//! Recognises what an input file is, and prepares its text.

use wolfden_config::Findings;
use wolfden_text::HEAD_BYTES;

use super::line_tally::LineTally;
use super::{ImportErrorKind, MAX_FILE_BYTES, cluster_log_events, cmdlet_text};

/// How many lines are sampled to recognise a file.
pub(super) const SAMPLE_LINES: usize = 400;
/// Keys of a Wolfden document. Cmdlets begin theirs with a capital.
const DOCUMENT_KEYS: [&str; 6] =
    ["cluster", "nodes", "groups", "quorum", "networks", "resource_types"];
const AS_JSON: &str = "run the cmdlet again with: | ConvertTo-Json -Depth 4 | Out-File FILE";
const AS_LOG: &str = "write the cluster log instead: Get-ClusterLog -Destination .";
const AS_REGISTRY: &str = "export the configuration instead: reg export HKLM\\Cluster cluster.reg";

/// A file to import.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    /// The name used in messages.
    pub name: &'a str,
    pub bytes: &'a [u8],
}

/// What has written a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// It is meant to be a Wolfden document, whether or not it is a valid one.
    Wolfden,
    /// An import reads it, or names its format.
    Windows,
    Unknown,
}

/// The format of an input file. Files are read in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SourceKind {
    Registry,
    CmdletJson,
    CmdletText,
    Log,
}

impl Source<'_> {
    /// Decides by the file's name and its first [`HEAD_BYTES`].
    #[must_use]
    pub fn origin(self) -> Origin {
        let head = self.head();
        let is_document_json = head.trim_start().starts_with('{')
            && DOCUMENT_KEYS.iter().any(|key| has_key(&head, key));
        match self.kind(&head) {
            Err(ImportErrorKind::OwnDocument) => Origin::Wolfden,
            _ if is_document_json => Origin::Wolfden,
            Err(ImportErrorKind::UnknownFormat) => Origin::Unknown,
            Ok(_) | Err(_) => Origin::Windows,
        }
    }

    /// The file's format and text. Only a log may have lines that are not text, which are reported.
    pub(super) fn decode(
        self,
        findings: &mut Findings,
    ) -> Result<(SourceKind, String), ImportErrorKind> {
        if self.bytes.len() > MAX_FILE_BYTES {
            return Err(ImportErrorKind::TooLarge { bytes: self.bytes.len() });
        }

        let mut first_damage = None;
        let mut damaged = LineTally::default();
        let text = wolfden_text::decode_around_damage(self.bytes, |damage| {
            first_damage = first_damage.or(Some(damage));
            damaged.add(damage.line);
        });
        let kind = match (self.kind(&self.head()), first_damage) {
            (Ok(SourceKind::Log), Some(damage)) => {
                damaged.report(self.name, &damage.kind.to_string(), findings);
                SourceKind::Log
            }
            (Ok(_) | Err(ImportErrorKind::UnknownFormat), Some(damage)) => {
                return Err(damage.into());
            }
            (kind, _) => kind?,
        };

        // The values of these formats are exact, so they stay as they are unless the layout has suffered.
        let is_intact = match kind {
            SourceKind::Registry => text.trim_start().starts_with(super::registry_export::HEADER),
            SourceKind::CmdletJson => {
                !text.contains('\x1B') && !text.contains("\n\u{A0}") && !text.contains("\n \u{A0}")
            }
            SourceKind::CmdletText | SourceKind::Log => false,
        };
        Ok((kind, if is_intact { text } else { undo_pasting(text) }))
    }

    fn head(self) -> String {
        let head = &self.bytes[..self.bytes.len().min(HEAD_BYTES)];
        undo_pasting(wolfden_text::decode_around_damage(head, drop))
    }

    fn kind(self, head: &str) -> Result<SourceKind, ImportErrorKind> {
        let start = head.trim_start();
        if self.is_document(start) {
            // A comment or a script in a configuration file may quote anything.
            Err(ImportErrorKind::OwnDocument)
        } else if start.starts_with("Windows Registry Editor") || start.starts_with("REGEDIT4") {
            Ok(SourceKind::Registry)
        } else if is_json(start) {
            Ok(SourceKind::CmdletJson)
        } else if cluster_log_events::is_log(head) {
            Ok(SourceKind::Log)
        } else if cmdlet_text::is_cmdlet_text(head) {
            Ok(SourceKind::CmdletText)
        } else {
            Err(self
                .unread_format(start)
                .map_or(ImportErrorKind::UnknownFormat, |(format, advice)| {
                    ImportErrorKind::UnreadFormat { format, advice }
                }))
        }
    }

    fn is_document(self, start: &str) -> bool {
        let is_toml = |line: &str| {
            ["[cluster]", "[[nodes]]", "[[groups]]", "nodes = ["]
                .iter()
                .any(|key| line.starts_with(key))
        };
        self.name.to_ascii_lowercase().ends_with(".toml")
            || start.lines().any(is_toml)
            || (start.starts_with('{')
                && has_key(start, "name")
                && DOCUMENT_KEYS.iter().any(|key| has_key(start, key)))
    }

    /// The name of a format that people have at hand, and how to get one that can be imported.
    fn unread_format(self, start: &str) -> Option<(&'static str, &'static str)> {
        let lines = || start.lines().take(SAMPLE_LINES).map(str::trim);
        let is_csv = |line: &str| {
            let headings =
                Vec::from_iter(line.split([',', ';']).map(|title| title.trim_matches('"')));
            line.starts_with("#TYPE ") || (headings.len() > 1 && headings.contains(&"Name"))
        };
        let has_json =
            lines().any(|line| line.starts_with("\"Name\":") || line.contains("{\"Name\":"));

        Some(match self.bytes {
            [b'E', b'l', b'f', b'F', b'i', b'l', b'e', ..] => ("an event log", AS_LOG),
            [b'r', b'e', b'g', b'f', ..] => ("a binary registry hive", AS_REGISTRY),
            [b'P', b'K', 3, 4, ..] => ("a ZIP archive", "unpack it, and import the files in it"),
            _ if start.starts_with('<') && start.contains("<Objs") => {
                ("the XML of Export-Clixml", AS_JSON)
            }
            _ if start.starts_with('<') && start.contains("<Event") => {
                ("an export of events", AS_LOG)
            }
            _ if start.starts_with('<') => ("XML or HTML", AS_REGISTRY),
            _ if lines().take(3).any(is_csv) => ("the CSV of Export-Csv", AS_JSON),
            _ if has_json => ("JSON below other text, such as a prompt", AS_JSON),
            _ if lines().any(|line| line.starts_with("Listing ")) => {
                ("output of cluster.exe", AS_REGISTRY)
            }
            _ => return None,
        })
    }
}

/// Removes what a terminal, a web page or the joining of files has added to a text.
fn undo_pasting(mut text: String) -> String {
    if text.contains('\x1B') {
        text = anstream::adapter::strip_str(&text).to_string();
    }
    for (pasted, original) in [("\u{A0}", " "), ("\u{FEFF}", ""), ("–>", "-->"), ("—>", "-->")]
    {
        if text.contains(pasted) {
            text = text.replace(pasted, original);
        }
    }
    text
}

/// Whether the text starts like JSON. TOML and log tables also start with a bracket, but no object
/// follows it.
fn is_json(start: &str) -> bool {
    let inside = start.strip_prefix('[').map(str::trim_start);
    start.starts_with('{') || inside.is_some_and(|inside| inside.starts_with(['{', ']']))
}

/// Whether JSON has this key anywhere. The text may be cut short or have a syntax error.
fn has_key(json: &str, key: &str) -> bool {
    json.match_indices(key).any(|(index, _)| {
        let is_mark =
            |letter: char| letter == '"' || wolfden_api::lookalikes::is_curly_quote(letter);
        let after = json[index + key.len()..].strip_prefix(is_mark);
        json[..index].ends_with(is_mark)
            && after.is_some_and(|rest| rest.trim_start().starts_with(':'))
    })
}
