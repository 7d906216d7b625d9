//! `sample-ledger`: the server of the sample group "Ledger", run by a Generic Application resource
//! on a disk.
//!
//! It shows what a clustered application has to do: write an entry through to the disk before it
//! acknowledges it, and recognize an entry that a client sends again because the acknowledgement
//! was lost.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use clap::Parser;
use wolfden_view::lab_client::{LedgerEntry, LedgerPage, LedgerReceipt};

use crate::sample_web_server::node_name;

/// The ledger file, in the current directory. It has a line of JSON for each entry.
const FILE_NAME: &str = "ledger.jsonl";
/// The most entries in a response.
const PAGE_ENTRIES: usize = 2000;

/// The options of `sample-ledger`.
#[derive(Debug, Parser)]
#[command(name = "sample-ledger", disable_version_flag = true)]
struct Options {
    /// Address to listen on.
    #[arg(long)]
    address: IpAddr,
    /// Port to listen on.
    #[arg(long)]
    port: u16,
    /// Acknowledge entries before writing them to disk in batches. A failover can then lose
    /// entries.
    #[arg(long)]
    write_back: bool,
}

struct Ledger {
    file: File,
    entries: Vec<LedgerEntry>,
    /// How many of `entries` are in the file.
    written: usize,
    /// The latest sequence number of each client.
    latest: BTreeMap<u64, u64>,
    /// How many entries are acknowledged before they are written.
    max_unwritten: usize,
}

impl Ledger {
    /// Opens the ledger. A last line that a crash left incomplete is discarded: it was never
    /// acknowledged.
    fn open(path: &Path, write_back: bool) -> io::Result<Ledger> {
        let mut file =
            File::options().read(true).append(true).create(true).mode(0o600).open(path)?;
        let mut text = String::new();
        file.read_to_string(&mut text)?;

        let complete_len = text.rfind('\n').map_or(0, |end| end + 1);
        let entries: Vec<LedgerEntry> =
            text[..complete_len].lines().map(serde_json::from_str).collect::<Result<_, _>>()?;
        file.set_len(complete_len as u64)?;

        let latest = entries.iter().map(|entry| (entry.client, entry.sequence)).collect();
        Ok(Ledger {
            file,
            written: entries.len(),
            entries,
            latest,
            max_unwritten: if write_back { 200 } else { 0 },
        })
    }

    fn append(&mut self, entry: LedgerEntry) -> io::Result<()> {
        let is_new = self.latest.get(&entry.client).is_none_or(|latest| *latest < entry.sequence);
        if is_new {
            self.latest.insert(entry.client, entry.sequence);
            self.entries.push(entry);
        }
        if self.entries.len() - self.written <= self.max_unwritten {
            return Ok(());
        }

        let mut lines = Vec::new();
        for entry in &self.entries[self.written..] {
            serde_json::to_writer(&mut lines, entry)?;
            lines.push(b'\n');
        }
        self.file.write_all(&lines)?;
        self.written = self.entries.len();
        self.file.sync_data()
    }
}

type SharedLedger = Arc<Mutex<Ledger>>;

/// Runs the sample until it is killed.
pub(super) fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let options =
        Options::parse_from(std::iter::once(OsString::from("sample-ledger")).chain(arguments));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    match runtime.and_then(|runtime| runtime.block_on(serve(&options))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!(
                "sample-ledger: cannot serve {FILE_NAME} at {}:{}: {error}",
                options.address, options.port
            );
            ExitCode::FAILURE
        }
    }
}

async fn serve(options: &Options) -> io::Result<()> {
    let ledger = Ledger::open(Path::new(FILE_NAME), options.write_back)?;
    let listener = tokio::net::TcpListener::bind((options.address, options.port)).await?;
    println!(
        "serving {} entries at http://{}/entries",
        ledger.entries.len(),
        listener.local_addr()?
    );
    let routes = Router::new().route("/entries", get(read).post(append));
    axum::serve(listener, routes.with_state(Arc::new(Mutex::new(ledger)))).await
}

async fn append(
    State(ledger): State<SharedLedger>,
    Json(entry): Json<LedgerEntry>,
) -> Json<LedgerReceipt> {
    if let Err(error) = ledger.lock().unwrap_or_else(PoisonError::into_inner).append(entry) {
        // What the file holds is not known now. The cluster restarts the server, which reads it
        // again.
        eprintln!("sample-ledger: cannot write {FILE_NAME}: {error}");
        std::process::exit(1);
    }
    Json(LedgerReceipt { node: node_name(), process_id: std::process::id() })
}

async fn read(
    State(ledger): State<SharedLedger>,
    Query(query): Query<BTreeMap<String, usize>>,
) -> Result<Json<LedgerPage>, StatusCode> {
    let ledger = ledger.lock().unwrap_or_else(PoisonError::into_inner);
    let rest = ledger
        .entries
        .get(query.get("from").copied().unwrap_or(0)..)
        .ok_or(StatusCode::RANGE_NOT_SATISFIABLE)?;
    let entries = rest.iter().take(PAGE_ENTRIES).copied().collect();
    Ok(Json(LedgerPage {
        process_id: std::process::id(),
        entries,
        is_last: rest.len() <= PAGE_ENTRIES,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_that_is_sent_again_after_a_crash_is_stored_once() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(FILE_NAME);
        let entry = |sequence| LedgerEntry { client: 7, sequence };
        let mut ledger = Ledger::open(&path, false).unwrap();
        ledger.append(entry(0)).unwrap();
        ledger.file.write_all(br#"{"Client":7,"Seq"#).unwrap();

        let mut ledger = Ledger::open(&path, false).unwrap();
        ledger.append(entry(0)).unwrap();
        ledger.append(entry(1)).unwrap();
        assert_eq!(Ledger::open(&path, false).unwrap().entries, [entry(0), entry(1)]);
    }
}
