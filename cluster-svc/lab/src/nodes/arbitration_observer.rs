//! Checks the guarantees of the quorum resource's Arbitrate, whatever the library's language.
//!
//! The nodes and the lab write what happens to one file ([`wolfden_node::arbitration_record`]).
//! [`Observer`] checks that history against three invariants, and the lab reports each violation as
//! an event:
//!
//! - `one_owner`: no two running nodes own the device. A node owns it from Arbitrate's success
//!   until it releases it or its library reports the loss. An owner that was frozen cannot know,
//!   and has [`RECOVERY_MS`] after its thaw to find out.
//! - `owner_keeps`: nobody wins the device from an owner that runs and reaches it.
//! - `device_is_won`: once its owner has been dead for QuorumArbitrationTimeMax, a healthy
//!   challenger wins.
//!
//! A *challenger* is a node whose Arbitrate call is in progress.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::{io, mem};

use wolfden_api::Level;
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_node::arbitration_record;
use wolfden_node::arbitration_record::{ArbitrationEvent, ArbitrationRecord};
use wolfden_os::{lab_clock, private_files};

use crate::print_line;
use crate::state::LabState;

/// How long after a freeze or a cut storage path a node still counts as affected by it.
const RECOVERY_MS: u64 = 5_000;

/// An Arbitrate that is cancelled after this share of QuorumArbitrationTimeMax has timed out. The
/// limit is measured from a little before the call.
const TIMED_OUT_PERCENT: u64 = 90;

/// A violation of an invariant by a quorum resource, or the end of a violation.
#[derive(Debug, PartialEq, Eq)]
struct Finding {
    /// The invariant that is broken, or `None` if a period with two owners has just ended.
    invariant: Option<&'static str>,
    resource: String,
    text: String,
}

/// Follows the lab's file of records.
pub(crate) struct RecordReader {
    file: BufReader<File>,
    /// A line whose end has not been written yet.
    line: Vec<u8>,
    observer: Observer,
}

impl RecordReader {
    /// Creates an empty file. Call this before any node starts.
    pub(crate) fn create(lab: &LabState) -> io::Result<RecordReader> {
        let path = arbitration_record::path(&lab.directory.join("shared"));
        private_files::write(&path, "")?;
        Ok(RecordReader {
            file: BufReader::new(File::open(path)?),
            line: Vec::new(),
            observer: Observer::default(),
        })
    }

    /// Checks the new records, and reports the findings as lab events.
    pub(crate) fn report_new(&mut self, lab: &LabState) {
        let now_ms = lab_clock::system_ms();
        while self.file.read_until(b'\n', &mut self.line).is_ok() && self.line.ends_with(b"\n") {
            if let Ok(record) = serde_json::from_slice(&mem::take(&mut self.line)) {
                self.observer.observe(record);
            }
        }
        self.observer.check_owners(now_ms);

        for Finding { invariant, resource, text } in self.observer.findings.drain(..) {
            let (level, text) = match invariant {
                Some(name) => {
                    (Level::Error, format!("{name} was violated by '{resource}': {text}"))
                }
                None => (Level::Information, format!("'{resource}' {text}")),
            };
            print_line!("{text}");
            lab.emit_about_arbitration(level, text, resource, invariant);
        }
    }
}

/// Checks records, in order, against the invariants. It does no I/O.
#[derive(Debug, Default)]
struct Observer {
    /// The quorum devices, by resource id.
    devices: BTreeMap<String, Device>,
    /// The injected faults, by node name.
    faults: BTreeMap<String, Faults>,
    findings: Vec<Finding>,
}

/// What the lab has done to a node.
#[derive(Clone, Copy, Debug, Default)]
struct Faults {
    /// When the node has recovered from its last freeze. `u64::MAX` while it is frozen.
    frozen_until_ms: u64,
    /// When the node has recovered from a cut storage path. `u64::MAX` while the path is cut.
    cut_until_ms: u64,
}

#[derive(Debug, Default)]
struct Device {
    name: String,
    /// QuorumArbitrationTimeMax.
    limit_ms: u64,
    /// The nodes that own the device, and since when.
    owners: BTreeMap<String, u64>,
    /// The calls of Arbitrate in progress, by node.
    challenges: BTreeMap<String, Challenge>,
    /// The owner that died, and when. Cleared when a node wins or a violation is reported.
    dead_owner: Option<(String, u64)>,
    /// Since when two running nodes have owned the device.
    overlap_since_ms: Option<u64>,
}

#[derive(Debug)]
struct Challenge {
    since_ms: u64,
    /// The owners that have reported their loss meanwhile, and since when they had owned the
    /// device.
    losers: BTreeMap<String, u64>,
}

impl Observer {
    /// Applies one record and adds any violations to `findings`. The owners are checked before the
    /// record as well as after it, because a thawed owner's recovery time may have run out since
    /// the previous record.
    fn observe(&mut self, record: ArbitrationRecord) {
        let ArbitrationRecord { at_ms, node, event } = record;
        self.check_owners(at_ms);

        let until_ms = |is_active| if is_active { u64::MAX } else { at_ms + RECOVERY_MS };
        match event {
            ArbitrationEvent::Called { resource, name, limit_ms } => {
                let device = self.devices.entry(resource).or_default();
                device.name = name;
                device.limit_ms = limit_ms;
                device
                    .challenges
                    .insert(node, Challenge { since_ms: at_ms, losers: BTreeMap::new() });
            }
            ArbitrationEvent::Returned { resource, code: ERROR_SUCCESS } => {
                self.on_won(&resource, node, at_ms)
            }
            ArbitrationEvent::Returned { resource, code } => {
                self.on_not_won(&resource, &node, at_ms, Some(code))
            }
            ArbitrationEvent::Released { resource } => {
                self.on_not_won(&resource, &node, at_ms, None)
            }
            ArbitrationEvent::Lost { resource } => {
                if let Some(device) = self.devices.get_mut(&resource) {
                    device.on_lost(&node);
                }
            }
            ArbitrationEvent::MonitorExited { resource } => {
                if let Some(device) = self.devices.get_mut(&resource) {
                    device.on_death(&node, at_ms);
                }
            }
            ArbitrationEvent::ServiceExited => {
                for device in self.devices.values_mut() {
                    device.on_death(&node, at_ms);
                }
                self.faults.entry(node).or_default().frozen_until_ms = 0;
            }
            ArbitrationEvent::Frozen(is_frozen) => {
                self.faults.entry(node).or_default().frozen_until_ms = until_ms(is_frozen);
            }
            ArbitrationEvent::StorageCut(is_cut) => {
                self.faults.entry(node).or_default().cut_until_ms = until_ms(is_cut);
            }
        }

        self.check_owners(at_ms);
    }

    fn is_healthy_since(&self, node: &str, since_ms: u64) -> bool {
        self.faults
            .get(node)
            .is_none_or(|faults| faults.frozen_until_ms.max(faults.cut_until_ms) <= since_ms)
    }

    /// Checks `owner_keeps`.
    fn on_won(&mut self, resource: &str, node: String, at_ms: u64) {
        let Some(device) = self.devices.get_mut(resource) else { return };
        // If an Arbitrate succeeds after it was cancelled, the monitor releases the device.
        let Some(Challenge { since_ms, mut losers }) = device.challenges.remove(&node) else {
            return;
        };

        losers.extend(device.owners.clone());
        device.owners.entry(node.clone()).or_insert(at_ms);
        device.dead_owner = None;

        let name = device.name.clone();
        for (owner, owned_since_ms) in losers {
            if owner != node && self.is_healthy_since(&owner, since_ms.max(owned_since_ms)) {
                let text = format!(
                    "{node} took the device from {owner}, which was still running and could reach \
                     it"
                );
                self.findings.push(Finding {
                    invariant: Some("owner_keeps"),
                    resource: name.clone(),
                    text,
                });
            }
        }
    }

    /// Checks `device_is_won`. Without a `code`, the node has given up by itself.
    fn on_not_won(&mut self, resource: &str, node: &str, at_ms: u64, code: Option<u32>) {
        let Some(device) = self.devices.get_mut(resource) else { return };
        device.owners.remove(node);
        let Some(Challenge { since_ms, .. }) = device.challenges.remove(node) else { return };
        let is_healthy = self.is_healthy_since(node, since_ms);
        let Some(device) = self.devices.get_mut(resource) else { return };

        let is_timed_out =
            at_ms.saturating_sub(since_ms) * 100 >= device.limit_ms * TIMED_OUT_PERCENT;
        let is_refused = code.is_some() && device.challenges.is_empty() && device.owners.is_empty();
        let is_overdue =
            |(_, died_ms): &mut (String, u64)| at_ms.saturating_sub(*died_ms) >= device.limit_ms;
        if is_healthy
            && (is_refused || is_timed_out)
            && let Some((owner, died_ms)) = device.dead_owner.take_if(is_overdue)
        {
            let outcome = code
                .map_or("has not returned in time".to_owned(), |code| format!("returned {code}"));
            let text = format!(
                "its owner {owner} has been dead for {} ms, and Arbitrate on {node} {outcome} \
                 (QuorumArbitrationTimeMax {} s)",
                at_ms - died_ms,
                device.limit_ms / 1000
            );
            self.findings.push(Finding {
                invariant: Some("device_is_won"),
                resource: device.name.clone(),
                text,
            });
        }
    }

    /// Checks `one_owner`.
    fn check_owners(&mut self, now_ms: u64) {
        for device in self.devices.values_mut() {
            // Two processes may append their records in another order than they read the clock.
            let now_ms =
                device.owners.values().fold(now_ms, |latest, since_ms| latest.max(*since_ms));

            // An owner that was frozen counts only from the time when it has recovered.
            let mut running: Vec<(u64, String)> = Vec::new();
            for (node, &owned_since_ms) in &device.owners {
                let recovered_ms = self.faults.get(node).map_or(0, |faults| faults.frozen_until_ms);
                let since_ms = owned_since_ms.max(recovered_ms);
                if since_ms <= now_ms {
                    running.push((since_ms, node.clone()));
                }
            }
            running.sort();

            let (invariant, text) = match (running.as_slice(), device.overlap_since_ms) {
                ([(_, first), (since_ms, second), ..], None) => {
                    device.overlap_since_ms = Some(*since_ms);
                    (Some("one_owner"), format!("{first} and {second} both own the device"))
                }
                ([] | [_], Some(since_ms)) => {
                    device.overlap_since_ms = None;
                    (None, format!("had two owners for {} ms", now_ms.saturating_sub(since_ms)))
                }
                _ => continue,
            };
            self.findings.push(Finding { invariant, resource: device.name.clone(), text });
        }
    }
}

impl Device {
    fn on_lost(&mut self, node: &str) {
        self.challenges.remove(node);
        let Some(since_ms) = self.owners.remove(node) else { return };
        for challenge in self.challenges.values_mut() {
            challenge.losers.insert(node.to_owned(), since_ms);
        }
    }

    fn on_death(&mut self, node: &str, at_ms: u64) {
        self.challenges.remove(node);
        if self.owners.remove(node).is_some() && self.owners.is_empty() {
            self.dead_owner = Some((node.to_owned(), at_ms));
        }
    }
}

#[cfg(test)]
mod tests;
