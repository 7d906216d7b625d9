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
//! | `source` | what a file is, and its text |
//! | `line_tally` | the lines that are not used |
//! | `same_cluster` | whether the files belong together |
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
//! | `pasted_command`, `console_table` | the commands and the rows in such text |
//! | `shown_values` | the later of two values |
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
mod console_table;
mod core_objects;
mod gaps;
mod history;
mod hostable_resources;
mod infer_dependencies;
mod line_tally;
mod log_history;
mod log_line;
mod log_names;
mod log_patterns;
mod merge;
mod networks;
mod normalize;
mod pasted_command;
mod reconcile;
mod registry_export;
mod same_cluster;
mod sanitize_names;
mod secrets;
mod shown_values;
mod snapshot;
mod source;
mod stand_ins;
mod windows_version;

pub use self::history::{Event, Fact, KnownState, LogWarning, Membership, Occurrence};
pub use self::log_history::{LogHistory, LogLine, log_history};
pub use self::source::{Origin, Source};
pub use self::stand_ins::use_stand_ins;

use wolfden_api::WindowsVersion;
use wolfden_api::rpc::Kind;
use wolfden_config::{Document, Findings, hive_to_document};
use wolfden_engine::state::limits;

use cluster_log_events::LogFile;
use merge::MergedInput;
use source::SourceKind;

/// Maximum size of an input file, in bytes. Fits the log of a busy week.
pub const MAX_FILE_BYTES: usize = 512 << 20;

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
    #[error("a cluster can have at most {limit} {plural}")]
    TooMany { limit: usize, plural: &'static str },
    #[error(transparent)]
    NotText(#[from] wolfden_text::Damage),
    #[error("this is a Wolfden configuration; use it with `cluster up` or `cluster apply`")]
    OwnDocument,
    #[error("this is {format}, which cannot be imported; {advice}")]
    UnreadFormat { format: &'static str, advice: &'static str },
    #[error(
        "this describes another cluster than {file}: {evidence}; import each cluster by itself"
    )]
    OtherCluster { file: String, evidence: String },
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
    InvalidJson(String),
    #[error(
        "it contains no cluster object; run, for example: Get-ClusterGroup | ConvertTo-Json -Depth \
         4"
    )]
    NoClusterObject,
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
    let mut merged = MergedInput::default();
    let mut texts = Vec::new();
    for source in sources {
        let decoded = source.decode(&mut merged.findings);
        let (kind, text) =
            decoded.map_err(|kind| ImportError { file: source.name.to_owned(), kind })?;
        texts.push((kind, source.name, text));
    }
    // The sort keeps the order of the files of one kind.
    texts.sort_by_key(|(kind, ..)| *kind);

    let mut logs = Vec::new();
    for (index, (kind, name, text)) in texts.iter().enumerate() {
        merged.file = index;
        let result = match kind {
            SourceKind::Registry => registry_export::read(name, text, &mut merged),
            SourceKind::CmdletJson => cmdlet_json::read(name, text, &mut merged),
            SourceKind::CmdletText => cmdlet_text::read(name, text, &mut merged),
            SourceKind::Log => {
                logs.push(LogFile { index, name, text });
                cluster_log_events::check_version(text)
            }
        };
        result.map_err(|kind| ImportError { file: (*name).to_owned(), kind })?;
    }

    let files = Vec::from_iter(texts.iter().map(|(_, name, _)| *name));
    let check_counts = |merged: &MergedInput| {
        for (kind, limit, plural) in [
            (Kind::Group, limits::GROUPS, "groups"),
            (Kind::Resource, limits::RESOURCES, "resources"),
        ] {
            if merged.count(kind) > limit {
                return Err(ImportError {
                    file: files.join(", "),
                    kind: ImportErrorKind::TooMany { limit, plural },
                });
            }
        }
        Ok(())
    };

    merged.index_registry();
    cmdlet_json::read_collected(&mut merged, check_counts)?;
    for log in &logs {
        cluster_log_tables::read(log, &mut merged);
    }

    windows_version::record(&mut merged, windows, logs.iter().map(|log| log.text));
    merged.resolve_references();
    sanitize_names::sanitize_all(&mut merged.hive, &mut merged.findings);
    merged.index_names();
    let (mut history, mut warnings) =
        cluster_log_events::read(&logs, &mut merged).reconcile(&mut merged.findings);
    same_cluster::check(&files, &merged.identities, &mut merged.findings)?;
    check_counts(&merged)?;
    core_objects::identify(&mut merged);
    merged.write_group_members();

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
