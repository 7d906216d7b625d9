//! Builds a document from a real cluster's registry export, cluster logs and the output of cmdlets.
//!
//! | command | contents |
//! |---|---|
//! | `reg export HKLM\Cluster cluster.reg` | the whole configuration, with private properties and owners |
//! | `Get-ClusterLog -Destination .` | the objects in its dump, and the history |
//! | `Get-ClusterGroup \| ConvertTo-Json` or `\| Format-List *`, and similar | one kind of object each, with common properties |
//!
//! The inputs are merged into one cluster registry: the export first, with the others filling gaps.
//! The result is read like any registry, adapted to Wolfden, and stripped of secrets. Every guess
//! is recorded as a finding.
//!
//! | file | purpose |
//! |---|---|
//! | `encoding` | text encoding detection |
//! | `registry_export` | registry exports, even if truncated or from a hive loaded under another name |
//! | `cluster_log_tables` | the tables of a cluster log |
//! | `log_line` | the parts of a log line |
//! | `log_patterns` | the wordings that are understood |
//! | `log_names` | the objects that lines name |
//! | `cluster_log_events` | the lines of cluster logs: what each node reports |
//! | `reconcile` | one history from the views of several nodes |
//! | `history` | its events |
//! | `log_history` | what ran where and when, for the dashboard and for reports |
//! | `cmdlet_json` | the objects of cmdlets, from JSON |
//! | `cmdlet_text` | the same from the lists and tables of a console |
//! | `windows_version` | which version of Windows the files come from |
//! | `core_objects` | the core groups and the witness |
//! | `snapshot` | current states and owners |
//! | `gaps` | what the files do not show |
//! | `sanitize_names` | invalid names |
//! | `normalize` | unsupported types and dependencies |
//! | `networks` | missing networks and unusable subnets |
//! | `infer_dependencies` | missing dependencies |
//! | `secrets` | removing secrets |
//! | `anonymize` | an import without any text of the real cluster |
//! | `adapt_to_cluster` | adding a real cluster's roles to a running cluster |
//! | `stand_ins` | starting a real cluster's configuration as a lab |
//! | `hostable_resources` | which of their resources can be hosted |
#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod adapt_to_cluster;
mod anonymize;
mod cluster_log_events;
mod cluster_log_tables;
mod cmdlet_json;
mod cmdlet_text;
mod core_objects;
mod encoding;
mod gaps;
mod history;
mod hostable_resources;
mod infer_dependencies;
mod log_history;
mod log_line;
mod log_names;
mod log_patterns;
mod merge;
mod networks;
mod normalize;
mod reconcile;
mod registry_export;
mod sanitize_names;
mod secrets;
mod snapshot;
mod stand_ins;
mod windows_version;

pub use self::history::{Event, Fact, KnownState, LogWarning, Membership, Occurrence};
pub use self::log_history::{LogHistory, LogLine, log_history};
pub use self::stand_ins::use_stand_ins;

use wolfden_api::WindowsVersion;
use wolfden_config::{Document, Findings, hive_to_document};

use merge::MergedInput;

/// Maximum size of an input file, in bytes. Fits the log of a busy week.
pub const MAX_FILE_BYTES: usize = 512 << 20;

/// A file to import.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    /// The name used in messages.
    pub name: &'a str,
    pub bytes: &'a [u8],
}

/// The result of an import.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Imported {
    pub document: Document,
    /// What happened, in order of time. Only cluster logs provide this.
    pub history: Vec<Event>,
    /// Other lines that may explain it, in order of time.
    pub warnings: Vec<LogWarning>,
    /// States and group owners that the logs give apart from events, above all in their tables.
    pub state: Vec<KnownState>,
    /// What was guessed, simulated, renamed and left out.
    pub findings: Findings,
}

/// A file that cannot be imported.
#[derive(Debug, thiserror::Error)]
#[error("{file}: {kind}")]
pub struct ImportError {
    /// Its [`Source::name`].
    pub file: String,
    pub kind: ImportErrorKind,
}

/// What is wrong with a file. The text says how to write a usable one.
#[derive(Debug, thiserror::Error)]
pub enum ImportErrorKind {
    #[error("the file has {bytes} bytes; the limit is {MAX_FILE_BYTES}")]
    TooLarge { bytes: usize },
    #[error(
        "this is not a registry export, a cluster log or cmdlet output. To export the whole \
         configuration, run 'reg export HKLM\\Cluster cluster.reg' on a cluster node"
    )]
    UnknownFormat,
    #[error(
        "this file is in Windows 98 format; export again with: reg export HKLM\\Cluster cluster.reg"
    )]
    Regedit4,
    #[error(
        "logs from Windows Server 2003 or earlier are not supported; export the configuration \
         instead: reg export HKLM\\Cluster cluster.reg"
    )]
    LogTooOld,
    #[error(
        "it contains no cluster keys; on a cluster node, run: reg export HKLM\\Cluster cluster.reg"
    )]
    NoClusterKey,
    #[error("{0}; export it again with: | ConvertTo-Json -Depth 4")]
    InvalidJson(serde_json::Error),
    #[error(
        "it contains no cluster object; run, for example: Get-ClusterGroup | ConvertTo-Json -Depth \
         4"
    )]
    NoClusterObject,
}

/// The format of an input file. Files are read in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SourceKind {
    Registry,
    CmdletJson,
    CmdletText,
    Log,
}

/// Which of the real cluster's text an import keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privacy {
    /// The private properties too, for an import that stays on this computer.
    KeepText,
    /// Names, and the private text that is known to be harmless.
    HarmlessOnly,
    /// None: the objects have pseudonyms.
    Renamed,
}

/// Reads one cluster's files, in any order. With `rename`, the result has pseudonyms, and no text
/// of the files.
///
/// # Errors
/// The unreadable file, and what was expected.
pub fn read(sources: &[Source<'_>], rename: bool) -> Result<Imported, ImportError> {
    read_as(sources, if rename { Privacy::Renamed } else { Privacy::HarmlessOnly }, None)
}

/// Like [`read`]; `windows` takes the place of the version that the files name.
///
/// # Errors
/// The unreadable file, and what was expected.
pub fn read_as(
    sources: &[Source<'_>],
    privacy: Privacy,
    windows: Option<WindowsVersion>,
) -> Result<Imported, ImportError> {
    let mut texts = Vec::new();
    for source in sources {
        let error = |kind| ImportError { file: source.name.to_owned(), kind };
        if source.bytes.len() > MAX_FILE_BYTES {
            return Err(error(ImportErrorKind::TooLarge { bytes: source.bytes.len() }));
        }
        let text = encoding::decode(source.bytes);
        let kind =
            detect_kind(source.name, &text).ok_or_else(|| error(ImportErrorKind::UnknownFormat))?;
        texts.push((kind, source.name, text));
    }
    // The sort keeps the order of the files of one kind.
    texts.sort_by_key(|(kind, ..)| *kind);

    let mut merged = MergedInput::default();
    let mut logs = Vec::new();
    for (kind, name, text) in &texts {
        let result = match kind {
            SourceKind::Registry => registry_export::read(text, &mut merged),
            SourceKind::CmdletJson => cmdlet_json::read(text, &mut merged),
            SourceKind::CmdletText => cmdlet_text::read(text, &mut merged),
            SourceKind::Log => {
                logs.push((*name, text.as_str()));
                cluster_log_events::check_version(text)
            }
        };
        result.map_err(|kind| ImportError { file: (*name).to_owned(), kind })?;
    }

    cmdlet_json::read_collected(&mut merged);
    for (_, text) in &logs {
        cluster_log_tables::read(text, &mut merged);
    }

    windows_version::record(&mut merged, windows, logs.iter().map(|(_, text)| *text));
    merged.resolve_references();
    sanitize_names::sanitize_all(&mut merged.hive, &mut merged.findings);
    let (mut history, mut warnings) = cluster_log_events::read(&logs, &mut merged).reconcile();
    core_objects::identify(&mut merged);

    let mut document = hive_to_document(&merged.hive, true, &mut merged.findings);
    snapshot::apply(&mut document, &mut merged);
    gaps::report(&document, &mut merged);

    let MergedInput { known_states: state, mut findings, expressions, .. } = merged;
    secrets::remove_secrets(&mut document, privacy, &mut findings);
    let lines = history.iter_mut().map(|event| &mut event.text);
    let lines = lines.chain(warnings.iter_mut().map(|warning| &mut warning.text));
    secrets::remove_secret_lines(lines, privacy);
    let real = Imported { document, history, warnings, state, findings };

    // The steps below see only what is left after renaming, so their findings cannot quote a real
    // name.
    let mut imported = if privacy == Privacy::Renamed { anonymize::anonymize(&real) } else { real };
    if expressions.is_empty() {
        infer_dependencies::infer_all(&mut imported.document, &mut imported.findings);
    }
    normalize::normalize(&mut imported.document, &mut imported.findings);
    imported.document.sort();
    Ok(imported)
}

fn detect_kind(file_name: &str, text: &str) -> Option<SourceKind> {
    let start = text.trim_start();
    if file_name.to_ascii_lowercase().ends_with(".toml") {
        // A comment or a script in a configuration file may quote anything.
        None
    } else if start.starts_with("Windows Registry Editor") || start.starts_with("REGEDIT4") {
        Some(SourceKind::Registry)
    } else if is_json(start) {
        Some(SourceKind::CmdletJson)
    } else if cluster_log_events::is_log(text) {
        Some(SourceKind::Log)
    } else if cmdlet_text::is_cmdlet_text(text) {
        Some(SourceKind::CmdletText)
    } else {
        None
    }
}

/// Whether the text starts like JSON. TOML and log tables also start with a bracket, but no object
/// follows it.
fn is_json(start: &str) -> bool {
    let inside = start.strip_prefix('[').map(str::trim_start);
    start.starts_with('{') || inside.is_some_and(|inside| inside.starts_with(['{', ']']))
}

/// Whether a file can be read by [`read`]; false for a Wolfden document, and for everything else.
#[must_use]
pub fn is_foreign(source: Source<'_>) -> bool {
    let text = encoding::decode(source.bytes);
    // Under another name, a Wolfden document may pass for an import by a text that it quotes.
    detect_kind(source.name, &text).is_some() && Document::parse(&text).is_err()
}
