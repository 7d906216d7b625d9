//! Watches shared storage from this node: whether it answers, and whether the witness here is the
//! one that the others use (docs/internals/witness.md, "The same witness for all").
//!
//! The node that hosts the witness keeps writing a *host heartbeat* to it. A node *confirms* that
//! it reaches the same witness by seeing that heartbeat change.
//!
//! Time is counted in gossip ticks, not read from a clock, so that a service that was suspended
//! does not blame its storage.

use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use tokio::sync::mpsc;
use wolfden_api::{Level, NodeId};
use wolfden_engine::replica::VoterId;
use wolfden_engine::{Component, DeviceRecord, Event, Notice, Reach, ReachReport, ReachReports};

use super::shared_volumes::VolumeRename;
use super::{Input, Node};
use crate::witness::{Location, Observation};

/// Gossip ticks, which are seconds, after which storage that has not answered is said to hang.
const HANG_TICKS: u32 = 5;
/// Gossip ticks between probes of storage that works.
const IDLE_TICKS: u32 = 3;
/// How many times per detection time an unconfirmed witness is probed. This is twice the rate of
/// host heartbeats.
const PROBES_PER_DETECTION: u64 = 16;
/// A problem is reported if the host heartbeat has not changed after this many probes, which take
/// three detection times.
const MAX_QUICK_PROBES: u32 = 48;

const OTHER_DEVICE: &str = "it finds no trace of the witness's host there, so the storage is not \
    shared or was emptied; mount the same file system on every node, or use `cluster quorum set \
    --cloud-witness`";
const NO_HEARTBEAT: &str = "it cannot see writes from the node that hosts the witness; check that \
    the storage is shared and not a copy";
const HANGS: &str = "the storage does not answer; check the file server or the connection to it";

/// The result of one probe.
pub enum StorageReport {
    /// The shared directory has answered, if only with an error.
    SharedDir,
    Witness {
        voter: VoterId,
        /// The witness's host before the probe began. A witness that has a host must have a store.
        host: Option<NodeId>,
        observation: Result<Observation, String>,
    },
    /// The mount points of shared volumes have been updated.
    Volumes { is_cut: bool, error: Option<String>, renames: Vec<VolumeRename> },
}

/// What this node knows of shared storage.
#[derive(Default)]
pub(super) struct StorageWatch {
    shared_dir: Prober,
    witness: Option<WitnessWatch>,
    reports: ReachReports,
}

struct WitnessWatch {
    prober: Prober,
    report: ReachReport,
    /// The host at the beginning of the last probe.
    probed_host: Option<NodeId>,
    /// The last heartbeat that was read from the current host.
    heartbeat: Option<DeviceRecord>,
    /// Probes of the hosted witness that have not confirmed it.
    unconfirmed_probes: u32,
}

type Probe = Box<dyn FnOnce() -> StorageReport + Send>;

/// A thread that probes storage, one probe at a time.
#[derive(Default)]
pub(super) struct Prober {
    probes: Option<Sender<Probe>>,
    is_pending: bool,
    /// Gossip ticks since the last probe began or ended.
    ticks: u32,
}

impl Prober {
    pub(super) fn is_pending(&self) -> bool {
        self.is_pending
    }

    pub(super) fn is_hung(&self) -> bool {
        self.is_pending && self.ticks >= HANG_TICKS
    }

    pub(super) fn start(&mut self, inbox: &mpsc::Sender<Input>, probe: Probe) {
        if self.probes.is_none() {
            let (probes, queue) = channel::<Probe>();
            let inbox = inbox.clone();
            let serve = move || {
                for probe in queue {
                    // The node's task may have ended.
                    let _ = inbox.blocking_send(Input::Storage(probe()));
                }
            };
            if std::thread::Builder::new().name("storage-watch".into()).spawn(serve).is_ok() {
                self.probes = Some(probes);
            }
        }

        self.is_pending = self.probes.as_ref().is_some_and(|probes| probes.send(probe).is_ok());
        self.ticks = 0;
    }

    /// Counts a gossip tick. Returns true once, when the pending probe begins to count as hanging.
    pub(super) fn tick(&mut self) -> bool {
        self.ticks = self.ticks.saturating_add(1);
        self.is_pending && self.ticks == HANG_TICKS
    }

    fn is_due(&self) -> bool {
        !self.is_pending && self.ticks >= IDLE_TICKS
    }

    /// Marks the pending probe as finished. Returns true if it had counted as hanging.
    pub(super) fn finish(&mut self) -> bool {
        self.is_pending = false;
        std::mem::take(&mut self.ticks) >= HANG_TICKS
    }
}

impl WitnessWatch {
    fn new(voter: VoterId) -> WitnessWatch {
        let report = ReachReport { voter, host: None, reach: Reach::Unconfirmed, problem: None };
        WitnessWatch {
            prober: Prober::default(),
            report,
            probed_host: None,
            heartbeat: None,
            unconfirmed_probes: 0,
        }
    }

    /// Updates the report with the result of a probe. The witness counts as hosted only while this
    /// node has quorum, because otherwise `host` may be long gone.
    fn record(
        &mut self,
        host: Option<NodeId>,
        is_quorate: bool,
        observation: Result<Observation, String>,
    ) {
        let report = &mut self.report;
        let was_hosted = host.is_some() && is_quorate;
        if report.host != host {
            report.host = host;
            report.reach = Reach::Unconfirmed;
            self.heartbeat = None;
            self.unconfirmed_probes = 0;
        }
        self.unconfirmed_probes =
            if was_hosted { self.unconfirmed_probes.saturating_add(1) } else { 0 };

        report.problem = match observation {
            Err(problem) => Some(problem),
            Ok(Observation::NoStore) if was_hosted => {
                if report.reach == Reach::Unconfirmed {
                    report.reach = Reach::OtherDevice;
                }
                Some(OTHER_DEVICE.to_owned())
            }
            Ok(Observation::NoStore) if report.reach == Reach::OtherDevice => report.problem.take(),
            Ok(Observation::NoStore) => None,
            Ok(Observation::Store { host_heartbeat }) => {
                let host_heartbeat =
                    host_heartbeat.filter(|heartbeat| Some(heartbeat.node) == host);
                let has_changed = self.heartbeat.is_some()
                    && host_heartbeat.is_some()
                    && self.heartbeat != host_heartbeat;
                self.heartbeat = host_heartbeat.or(self.heartbeat);

                let is_confirmed = has_changed || report.reach == Reach::Confirmed;
                report.reach = if is_confirmed { Reach::Confirmed } else { Reach::Unconfirmed };
                (!is_confirmed && self.unconfirmed_probes >= MAX_QUICK_PROBES)
                    .then(|| NO_HEARTBEAT.to_owned())
            }
        };
    }
}

impl Node {
    /// The report that this node sends to the other nodes.
    pub(super) fn own_reach(&self) -> Option<ReachReport> {
        self.storage.witness.as_ref().map(|watch| watch.report.clone())
    }

    pub(super) fn on_storage_tick(&mut self) {
        let shared_dir = self.parts.metadata.shared_dir.clone();
        if self.storage.shared_dir.tick() {
            let text = format!(
                "{} hangs on this node, and so does every resource that uses it: {HANGS}.",
                shared_dir.display()
            );
            self.storage_notice(Level::Warning, text);
        }
        if self.storage.shared_dir.is_due() {
            let probe = move || {
                drop(std::fs::read_dir(shared_dir).map(|mut entries| entries.next()));
                StorageReport::SharedDir
            };
            self.storage.shared_dir.start(&self.parts.inbox, Box::new(probe));
        }

        let Some(watch) = &mut self.storage.witness else { return };
        if watch.prober.tick() {
            watch.report.problem = Some(HANGS.to_owned());
        }
        if watch.prober.is_due() {
            self.probe_witness(Duration::ZERO);
        }
        self.publish_own_reach();
    }

    /// After the state has changed: probes at once a witness that is new or has just got a host.
    pub(super) fn follow_witness(&mut self) {
        let Some(witness) = &self.parts.engine.state().quorum.witness else {
            self.storage.witness = None;
            return;
        };

        self.storage.witness.take_if(|watch| watch.report.voter != witness.voter);
        let watch = self.storage.witness.get_or_insert_with(|| WitnessWatch::new(witness.voter));
        let has_new_host = witness.host.is_some_and(|host| watch.probed_host != Some(host.node));
        if has_new_host && !watch.prober.is_pending {
            self.probe_witness(Duration::ZERO);
        }
    }

    fn probe_witness(&mut self, delay: Duration) {
        let state = self.parts.engine.state();
        let Some(witness) = &state.quorum.witness else { return };
        let Some(watch) = &mut self.storage.witness else { return };

        let config = self.parts.witness.config().clone();
        let location = Location::new(&state.hive, witness.resource, &witness.location);
        let voter = witness.voter;
        let host = witness.host.map(|host| host.node);
        watch.probed_host = host;
        let probe = move || {
            std::thread::sleep(delay);
            StorageReport::Witness { voter, host, observation: config.observe(&location, voter) }
        };
        watch.prober.start(&self.parts.inbox, Box::new(probe));
    }

    pub(super) fn on_storage_report(&mut self, report: StorageReport) {
        match report {
            StorageReport::SharedDir => {
                if self.storage.shared_dir.finish() {
                    let text =
                        format!("{} answers again.", self.parts.metadata.shared_dir.display());
                    self.storage_notice(Level::Information, text);
                }
            }
            StorageReport::Witness { voter, host, observation } => {
                self.on_witness_probed(voter, host, observation)
            }
            StorageReport::Volumes { is_cut, error, renames } => {
                self.on_volumes_mounted(is_cut, error, renames)
            }
        }
    }

    fn on_witness_probed(
        &mut self,
        voter: VoterId,
        host: Option<NodeId>,
        observation: Result<Observation, String>,
    ) {
        let Some(watch) = self.storage.witness.as_mut().filter(|watch| watch.report.voter == voter)
        else {
            return;
        };

        let is_quorate = self.parts.engine.is_quorate(self.parts.clock.now());
        watch.prober.finish();
        watch.record(host, is_quorate, observation);

        if host.is_some()
            && watch.report.reach == Reach::Unconfirmed
            && watch.report.problem.is_none()
        {
            let interval_ms =
                self.parts.engine.state().config.detection_time().0 / PROBES_PER_DETECTION;
            self.probe_witness(Duration::from_millis(interval_ms).min(super::GOSSIP_INTERVAL));
        }

        self.follow_witness();
        self.publish_own_reach();
    }

    fn publish_own_reach(&mut self) {
        let me = self.parts.metadata.node;
        let Some(report) = self.own_reach() else { return };
        let before = self.storage.reports.get(&me);
        if before == Some(&report) {
            return;
        }

        let had_problem = before.is_some_and(|before| before.problem.is_some());
        match &report.problem {
            Some(problem) if !had_problem => {
                self.storage_notice(
                    Level::Warning,
                    format!("This node cannot count on the witness: {problem}."),
                );
            }
            None if had_problem => self.storage_notice(
                Level::Information,
                "This node reaches the witness again.".to_owned(),
            ),
            Some(_) | None => {}
        }

        self.on_reach_report(me, Some(report));
        self.parts.peers.broadcast_gossip(self.own_gossip());
    }

    /// Passes a node's report on to the engine, if it is new.
    pub(super) fn on_reach_report(&mut self, node: NodeId, report: Option<ReachReport>) {
        if self.storage.reports.get(&node) == report.as_ref() {
            return;
        }
        match report {
            Some(report) => self.storage.reports.insert(node, report),
            None => self.storage.reports.remove(&node),
        };
        self.step(Event::WitnessReach { reports: self.storage.reports.clone() });
        self.notify_watchers();
    }

    fn storage_notice(&self, level: Level, text: String) {
        self.emit_notice(
            Notice::new(self.parts.clock.wall_time(), level, Component::Quorum, text).into(),
        );
    }
}

#[cfg(test)]
mod tests {
    use wolfden_api::Time;

    use super::*;

    fn heartbeat(stamp: u64) -> Result<Observation, String> {
        let record = DeviceRecord {
            node: NodeId(1),
            voter: VoterId(1),
            incarnation: 1,
            stamp: Time(stamp),
            lacks_majority: false,
        };
        Ok(Observation::Store { host_heartbeat: Some(record) })
    }

    fn after(
        observations: impl IntoIterator<Item = (Option<u32>, Result<Observation, String>)>,
    ) -> (Reach, Option<String>) {
        let mut watch = WitnessWatch::new(VoterId(9));
        observations
            .into_iter()
            .for_each(|(host, observation)| watch.record(host.map(NodeId), true, observation));
        (watch.report.reach, watch.report.problem)
    }

    #[test]
    fn only_a_heartbeat_that_changes_confirms_the_witness() {
        let nothing = |host| (host, Ok(Observation::NoStore));
        assert_eq!(
            after([nothing(None)]),
            (Reach::Unconfirmed, None),
            "the store is not created yet"
        );
        assert_eq!(after([nothing(Some(1))]), (Reach::OtherDevice, Some(OTHER_DEVICE.to_owned())));
        let copy = (0..MAX_QUICK_PROBES).map(|_| (Some(1), heartbeat(5)));
        assert_eq!(after(copy), (Reach::Unconfirmed, Some(NO_HEARTBEAT.to_owned())));
        assert_eq!(
            after([nothing(Some(1)), (Some(1), heartbeat(5)), (Some(1), heartbeat(6))]),
            (Reach::Confirmed, None)
        );
        let cut =
            [(Some(1), heartbeat(5)), (Some(1), heartbeat(6)), (Some(1), Err("cut".to_owned()))];
        assert_eq!(after(cut), (Reach::Confirmed, Some("cut".to_owned())));
        let moved = [
            (Some(1), heartbeat(5)),
            (Some(1), heartbeat(6)),
            (Some(2), heartbeat(7)),
            (Some(2), heartbeat(8)),
        ];
        assert_eq!(
            after(moved),
            (Reach::Unconfirmed, None),
            "node 2 hosts it, but writes elsewhere"
        );
    }
}
