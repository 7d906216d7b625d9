//! Judges whether data has survived a failover for a reason that real nodes have too.
//!
//! Nodes on one computer share places like `/var/lib`. So after a scenario has moved a role's data, a
//! second temporary cluster undoes a write on the role's disks. If the server still has the write, it
//! stores its data elsewhere. This must never be done to a user's lab.

use std::path::PathBuf;
use std::time::Duration;

use wolfden_config::{AcceptedFinding, ClientCommand};
use wolfden_os::lab_clock::Instant;

use crate::client::{Client, ClientError, Properties};
use crate::gaps::{self, Unchecked};
use crate::sandbox::Sandbox;

/// How long a server may take to answer after it has come online.
const ANSWER_TIMEOUT: Duration = Duration::from_mins(1);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The client's role in a temporary cluster that has just been set up. Errors are sentences.
pub trait TestedRole {
    fn name(&mut self) -> Result<String, String>;
    /// Runs a line of a scenario.
    fn run(&mut self, line: &str) -> Result<(), String>;
    fn client_properties(&mut self) -> Result<Properties, String>;
    /// The folders of the disks that the client's resource depends on.
    fn disks(&mut self) -> Result<Vec<PathBuf>, String>;
}

/// The data has survived outside the disks.
#[derive(Debug, thiserror::Error)]
#[error(
    "'{resource}' still has a write after it was undone on the role's disk [{rule}]. The data has \
     survived the failover only because the nodes share this computer. Store it on the disk, or \
     accept this rule with [[accepted_findings]] if another server stores it",
    rule = gaps::DATA_OUTSIDE_DISK
)]
pub struct DataOutsideDisk {
    resource: String,
}

/// Judges a role whose resource depends on a disk. `set_up` makes the second cluster.
///
/// # Errors
/// The data is not on the disk.
pub fn judge_disks<Role: TestedRole>(
    command: &ClientCommand,
    accepted: &[AcceptedFinding],
    set_up: impl FnOnce() -> Result<Role, String>,
) -> Result<Option<Unchecked>, DataOutsideDisk> {
    let resource = command.resource.clone();
    let text = format!("whether '{resource}' stores its data on the role's disk");
    if let note @ Unchecked::Note(_) = gaps::judge(gaps::DATA_OUTSIDE_DISK, &text, "", accepted) {
        return Ok(Some(note));
    }

    match set_up().and_then(|mut role| keeps_undone_write(command, &mut role)) {
        Ok(false) => Ok(None),
        Ok(true) => Err(DataOutsideDisk { resource }),
        Err(reason) => {
            let text = format!("{text}, because in a second cluster that was to show it, {reason}");
            let advice = "Make the role work right after `begin`";
            Ok(Some(gaps::judge(gaps::DATA_OUTSIDE_DISK, &text, advice, accepted)))
        }
    }
}

/// Judges a role without a disk, whose nodes share their files. `reason` says that, as in "the nodes
/// share /tmp, because ...".
#[must_use]
pub fn judge_shared_files(reason: &str, accepted: &[AcceptedFinding]) -> Unchecked {
    let text = format!("the data of a role without a disk, since {reason}");
    let advice = "Run it in a lab on Linux whose file has the [client]";
    gaps::judge(gaps::FILES_SHARED, &text, advice, accepted)
}

fn keeps_undone_write<Role: TestedRole>(
    command: &ClientCommand,
    role: &mut Role,
) -> Result<bool, String> {
    let name = format!("\"{}\"", role.name()?.replace('"', "\"\""));
    let bring = |role: &mut Role, state: &str| {
        role.run(&format!("{} {name}", state.to_lowercase()))?;
        role.run(&format!("until {name} is {state} within 3m"))
    };

    // Some servers cannot be read before their first write.
    bring(role, "Online")?;
    let properties = role.client_properties()?;
    let client = patiently(role, || Client::connect(command, &properties))?;
    let disks = Sandbox::new(&role.disks()?);
    bring(role, "Offline")?;
    let backup =
        disks.back_up().ok_or("the disk has too much data, or a file that is unreadable")?;

    bring(role, "Online")?;
    let client = client.with_new_record().with_properties(&role.client_properties()?);
    patiently(role, || client.request())?;
    bring(role, "Offline")?;
    disks.restore(&backup).map_err(|error| format!("the disk was not restored: {error}"))?;

    bring(role, "Online")?;
    let client = client.with_properties(&role.client_properties()?);
    Ok(patiently(role, || client.lost_writes())?.is_empty())
}

/// A program is online before it listens.
fn patiently<T>(
    role: &mut impl TestedRole,
    mut attempt: impl FnMut() -> Result<T, ClientError>,
) -> Result<T, String> {
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    loop {
        match attempt() {
            Err(ClientError::Failed(_)) if Instant::now() < deadline => {
                std::thread::sleep(RETRY_INTERVAL);
                // A cluster works only while a line runs.
                role.run("wait 10ms")?;
            }
            result => return result.map_err(|error| format!("the client failed: {error}")),
        }
    }
}
