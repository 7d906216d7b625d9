//! The file by which the `cluster` command finds a running lab: `wolfden/lab.json` in the user's state directory.
//!
//! It lists the labs, the newest first. Clients take the first address in it, or that of the lab with a name.

use std::fs::File;
use std::io;
use std::path::Path;

use cluster_api::names::same;
use cluster_client::discovery::lab_file;
use cluster_node::store::identity::replace_file;
use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};
use wolfden_os::{private_files, process_info};

use super::lab_state::LabState;

/// A running lab.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LabRecord {
    pub url: String,
    /// The lab's own process.
    pub pid: u32,
    /// The name of its cluster.
    pub name: String,
    /// The names of the nodes that are not evicted.
    pub nodes: Vec<String>,
    /// Its folder.
    pub dir: String,
}

/// This user's labs that still run, the newest first.
#[must_use]
pub fn running_labs() -> Vec<LabRecord> {
    lab_file().iter().flat_map(|path| read_running(path)).collect()
}

/// The newest running lab whose cluster has this name, else the newest with such a node.
#[must_use]
pub fn find_running_lab(name: &str) -> Option<LabRecord> {
    let labs = running_labs();
    let with_node = || labs.iter().find(|lab| lab.nodes.iter().any(|node| same(node, name)));
    labs.iter().find(|lab| same(&lab.name, name)).or_else(with_node).cloned()
}

/// Puts this lab first. A failure is not fatal: the address can also be given by an option or a variable.
pub(super) fn announce(lab: &LabState) {
    let (record, url) = (own_record(lab), &lab.url);
    let Some(path) = lab_file() else { return };
    lab.state().announced = Some(record.clone());
    let insert = |records: &mut Vec<LabRecord>| {
        records.retain(|other| other.pid != record.pid && other.url != record.url);
        records.insert(0, record);
    };
    if let Err(error) = edit(&path, insert) {
        super::print_line!(
            "{} was not written ({error}); use --cluster {url} or CLUSTER_ENDPOINT={url}",
            path.display()
        );
    }
}

/// Brings the record of an announced lab up to date, in its place.
pub(super) fn update(lab: &LabState) {
    let record = own_record(lab);
    let previous = lab.state().announced.as_mut().map(|announced| std::mem::replace(announced, record.clone()));
    if previous.is_some_and(|previous| previous != record) {
        edit_or_warn(|records| {
            records.iter_mut().filter(|other| other.pid == record.pid).for_each(|own| own.clone_from(&record));
        });
    }
}

/// Takes an announced lab out, so that the one before it is found again. The last lab removes the file.
pub(super) fn withdraw(lab: &LabState) {
    let announced = lab.state().announced.take();
    if let Some(own) = announced {
        edit_or_warn(|records| records.retain(|other| other.pid != own.pid));
    }
}

fn own_record(lab: &LabState) -> LabRecord {
    let (name, nodes) = (lab.cluster_name(), lab.member_names());
    LabRecord { url: lab.url.clone(), pid: std::process::id(), name, nodes, dir: lab.directory.display().to_string() }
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
    let mut records = read_running(path);
    change(&mut records);
    if records.is_empty() {
        return std::fs::remove_file(path);
    }
    replace_file(path, &serde_json::to_vec(&records)?)
}

/// The records whose processes run: a lab that was killed leaves its record behind.
fn read_running(path: &Path) -> Vec<LabRecord> {
    let text = std::fs::read(path).unwrap_or_default();
    let mut records: Vec<LabRecord> = serde_json::from_slice(&text).unwrap_or_default();
    records.retain(|record| i32::try_from(record.pid).ok().and_then(process_info::start_time).is_some());
    records
}
