//! Builds a document from a real cluster's registry export, cluster log and cmdlet JSON.
//!
//! | command | contents |
//! |---|---|
//! | `reg export HKLM\Cluster cluster.reg` | the whole configuration, with private properties and owners |
//! | `Get-ClusterLog -Destination .` | the objects in its dump, and the history |
//! | `Get-ClusterGroup \| ConvertTo-Json` and similar | one kind of object each, with common properties |
//!
//! The inputs are merged into one cluster registry: the export first, with the others filling gaps. The result is read
//! like any registry, adapted to Wolfden, and stripped of secrets. Every guess is recorded as a finding.
//!
//! | file | purpose |
//! |---|---|
//! | `encoding` | text encoding detection |
//! | `registry` | registry exports, even if truncated or from a hive loaded under another name |
//! | `dump` | the tables of a cluster log |
//! | `history` | the lines of a cluster log: what happened |
//! | `past` | what happened, for the page and for reports |
//! | `cmdlets` | JSON |
//! | `names` | invalid names |
//! | `fit` | unsupported types and dependencies |
//! | `guess` | missing dependencies |
//! | `secrets` | removing secrets |
//! | `rename` | anonymizing host names |
//! | `settle_in` | adding a real cluster's roles to a running cluster |
//! | `here` | which of their resources can be hosted |

mod cmdlets;
mod dump;
mod encoding;
mod fit;
mod gathered;
mod guess;
mod here;
mod history;
mod names;
mod past;
mod registry;
mod rename;
mod secrets;
mod settle_in;

pub use self::history::{Event, Remark, What};
pub use self::past::past;

use crate::describe::describe;
use crate::document::Document;
use crate::findings::Findings;
use crate::text::Unreadable;
use gathered::Gathered;

/// Largest file that is read, in bytes: the log of a busy week.
pub const MOST_BYTES: usize = 512 << 20;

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
    /// What happened there, in order. Only cluster logs have it.
    pub history: Vec<Event>,
    /// What else the logs warn of, in order.
    pub remarks: Vec<Remark>,
    /// States and group owners when the logs were written, where their tables give them.
    pub state: Vec<What>,
    /// What was guessed, simulated, renamed and left out.
    pub findings: Findings,
}

/// What a file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Registry,
    Cmdlets,
    Log,
}

/// Reads one cluster's files, in any order. `rename`: replaces host and cluster names throughout.
///
/// # Errors
/// The unreadable file, and what was expected.
pub fn read(sources: &[Source<'_>], rename: bool) -> Result<Imported, Unreadable> {
    let mut texts = Vec::new();
    for source in sources {
        let refuse = |why: String| Unreadable(format!("{}: {why}", source.name));
        if source.bytes.len() > MOST_BYTES {
            return Err(refuse(format!("the file has {} bytes; {MOST_BYTES} are the limit", source.bytes.len())));
        }
        let text = encoding::decode(source.bytes);
        let kind = kind_of(&text).ok_or_else(|| {
            refuse(
                "this is neither a registry export, nor a cluster log, nor JSON of a cmdlet. On a node of the cluster, \
                 'reg export HKLM\\Cluster cluster.reg' writes the whole configuration"
                    .to_owned(),
            )
        })?;
        texts.push((kind, source.name, text));
    }
    // The sort keeps the order of the files of one kind.
    texts.sort_by_key(|(kind, ..)| *kind);
    let mut gathered = Gathered::default();
    for (kind, name, text) in &texts {
        let read = match kind {
            Kind::Registry => registry::read(text, &mut gathered),
            Kind::Cmdlets => cmdlets::read(text, &mut gathered),
            Kind::Log => {
                dump::read(text, &mut gathered);
                history::read(text, &mut gathered)
            }
        };
        read.map_err(|why| Unreadable(format!("{name}: {why}")))?;
    }
    let Gathered { mut hive, mut history, mut remarks, state, mut findings, .. } = gathered.finish();
    names::make_fit(&mut hive, &mut findings);
    let mut document = describe(&hive, true, &mut findings);
    secrets::drop_from(&mut document, &mut findings);
    guess::dependencies(&mut document, &mut findings);
    fit::make_fit(&mut document, &mut findings);
    history::put_in_order(&mut history);
    remarks.sort_by_key(|remark| remark.at);
    let mut imported = Imported { document, history, remarks, state, findings };
    if rename {
        rename::hosts(&mut imported);
    }
    imported.document.sort();
    Ok(imported)
}

fn kind_of(text: &str) -> Option<Kind> {
    let start = text.trim_start();
    match () {
        () if start.starts_with("Windows Registry Editor") || start.starts_with("REGEDIT4") => Some(Kind::Registry),
        () if is_json(start) => Some(Kind::Cmdlets),
        () if history::is_log(text) => Some(Kind::Log),
        () => None,
    }
}

/// Tables of TOML and of a cluster log begin with a bracket as well, but no object comes after it.
fn is_json(start: &str) -> bool {
    let inside = start.strip_prefix('[').map(str::trim_start);
    start.starts_with('{') || inside.is_some_and(|inside| inside.starts_with(['{', ']']))
}

/// True when a file can be read by [`read`]; false for a document of our own, and for everything else.
#[must_use]
pub fn is_foreign(bytes: &[u8]) -> bool {
    let text = encoding::decode(bytes);
    // JSON of our own has the cluster or groups at the top.
    kind_of(&text).is_some_and(|kind| kind != Kind::Cmdlets || Document::read(&text).is_err())
}
