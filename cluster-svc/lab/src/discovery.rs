//! The file by which the `cluster` command finds a running lab: `wolfden/lab.json` in the user's
//! state directory.
//!
//! It lists the labs, the newest first. Clients use the first lab unless they are given a name.
//! `lab-folders.json` beside it remembers the labs that were made from a file, also when they stop.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};
pub use wolfden_client::discovery::LabRecord;
use wolfden_client::discovery::{lab_file, recorded_labs, state_folder};
use wolfden_node::durable_file::replace_file;
use wolfden_os::{private_files, process_info};

use crate::error::LabError;
use crate::folder::json_file;
use crate::folder::source_file::SourceFile;
use crate::print_line;
use crate::state::LabState;

const FOLDERS_FILE: &str = "lab-folders.json";

/// The folders in which this user may have a lab, running or not.
#[must_use]
pub fn known_folders() -> Vec<PathBuf> {
    let Some(state) = state_folder() else { return Vec::new() };
    let named = std::fs::read_dir(state.join("clusters")).into_iter().flatten().flatten();
    let listed = json_file::load::<Vec<PathBuf>>(&state.join(FOLDERS_FILE)).ok().flatten();
    let all = named.map(|entry| entry.path()).chain(listed.into_iter().flatten());
    all.filter_map(|folder| folder.canonicalize().ok()).collect()
}

/// This user's labs that still run, the newest first.
#[must_use]
pub fn running_labs() -> Vec<LabRecord> {
    let mut records = recorded_labs();
    records.retain(|record| {
        record.start_time.is_some() && start_time(record.pid) == record.start_time
    });
    records
}

/// Adds this lab to the top of the list. A failure is not fatal: clients can also get the address
/// from an option or an environment variable.
pub(crate) fn announce(lab: &LabState) {
    let pid = std::process::id();
    let url = &lab.url;
    let dir = lab.directory.display().to_string();
    let name = lab.cluster_name();
    let nodes = lab.member_names();
    let record = LabRecord { url: url.clone(), pid, start_time: start_time(pid), name, nodes, dir };
    let Some(path) = lab_file() else { return };
    lab.state().announced = Some(record.clone());

    let insert = |records: &mut Vec<LabRecord>| {
        records.retain(|other| other.pid != record.pid && other.url != record.url);
        records.insert(0, record);
        if let Err(error) = remember_folder(&path.with_file_name(FOLDERS_FILE), &lab.directory) {
            print_line!("warning: {error}");
        }
    };
    if let Err(error) = edit(&path, insert) {
        print_line!(
            "{} was not written ({error}); use --cluster {url} or CLUSTER_ENDPOINT={url}",
            path.display()
        );
    }
}

/// Brings the record of an announced lab up to date, in its place.
pub(crate) fn update(lab: &LabState) {
    let Some(previous) = lab.state().announced.clone() else { return };
    let record =
        LabRecord { name: lab.cluster_name(), nodes: lab.member_names(), ..previous.clone() };
    if previous != record {
        lab.state().announced = Some(record.clone());
        edit_or_warn(|records| {
            for stored in records.iter_mut().filter(|other| other.pid == record.pid) {
                stored.clone_from(&record);
            }
        });
    }
}

/// Removes an announced lab from the list, so that clients find the previous lab again. The last
/// lab removes the file.
pub(crate) fn withdraw(lab: &LabState) {
    let announced = lab.state().announced.take();
    if let Some(own) = announced {
        edit_or_warn(|records| records.retain(|other| other.pid != own.pid));
    }
}

/// Also forgets the labs that have been deleted. The caller holds the lock of [`edit`].
fn remember_folder(list: &Path, folder: &Path) -> Result<(), LabError> {
    let old: BTreeSet<PathBuf> = json_file::load(list)?.unwrap_or_default();
    let mut folders = old.clone();
    folders.insert(folder.to_owned());
    folders.retain(|folder| !matches!(SourceFile::load(folder), Ok(None)));
    if folders == old { Ok(()) } else { json_file::save(list, &folders) }
}

fn start_time(pid: u32) -> Option<String> {
    process_info::start_time(i32::try_from(pid).ok()?)
}

fn edit_or_warn(change: impl FnOnce(&mut Vec<LabRecord>)) {
    let Some(path) = lab_file().filter(|path| path.exists()) else { return };
    if let Err(error) = edit(&path, change) {
        tracing::warn!("{} was not updated: {error}", path.display());
    }
}

fn edit(path: &Path, change: impl FnOnce(&mut Vec<LabRecord>)) -> io::Result<()> {
    let folder = path.parent().unwrap_or(Path::new("."));
    private_files::create_dir(folder)?;
    // Labs that start or end together must not undo each other's changes.
    let lock = File::open(folder)?;
    flock(&lock, FlockOperation::LockExclusive)?;

    let mut records = running_labs();
    change(&mut records);
    if records.is_empty() {
        return std::fs::remove_file(path);
    }
    replace_file(path, &serde_json::to_vec(&records)?)
}
