//! Watches shared storage from this node: whether it answers, and whether the witness here is the
//! one that the others use (docs/internals/witness.md, "The same witness for all").
//!
//! Time is counted in gossip ticks, not read from a clock, so that a service that was suspended
//! does not blame its storage.

use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use tokio::sync::mpsc;
use wolfden_api::{Level, NodeId};
use wolfden_engine::replica::VoterId;
use wolfden_engine::{
    Component, Event, Notice, ProbeFailure, ReachCheck, ReachReport, ReachReports,
    WitnessObservation,
};

use super::shared_volumes::VolumeRename;
use super::{Input, Node};
use crate::witness::Location;

/// Gossip ticks, which are seconds, after which storage that has not answered is said to hang.
const HANG_TICKS: u32 = 5;

const HANGS: &str = "the storage does not answer; check the file server or the connection to it";

/// The result of one probe.
pub enum StorageReport {
    /// The shared directory has answered, if only with an error.
    SharedDir,
    Witness {
        voter: VoterId,
        /// The witness's host before the probe began. A witness that has a host must have a store.
        host: Option<NodeId>,
        observation: Result<WitnessObservation, ProbeFailure>,
    },
    /// An arbitration has found the server of a cloud witness unavailable.
    Outage(String),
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
    check: ReachCheck,
    /// The host at the beginning of the last probe.
    probed_host: Option<NodeId>,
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
        !self.is_pending && u64::from(self.ticks) >= ReachCheck::IDLE_INTERVAL.0 / 1000
    }

    /// Marks the pending probe as finished. Returns true if it had counted as hanging.
    pub(super) fn finish(&mut self) -> bool {
        self.is_pending = false;
        std::mem::take(&mut self.ticks) >= HANG_TICKS
    }
}

impl Node {
    /// The report that this node sends to the other nodes.
    pub(super) fn own_reach(&self) -> Option<ReachReport> {
        self.storage.witness.as_ref().map(|watch| watch.check.report().clone())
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
            watch.check.record_problem(HANGS.to_owned());
        }
        if watch.prober.is_due() {
            self.probe_witness(Duration::ZERO);
        }
        self.publish_own_reach();
    }

    /// Reports an outage that has cost this node the witness, so that the next probe shows when
    /// it is over, even if no probe has met it.
    pub(super) fn on_witness_outage(&mut self, problem: String) {
        if let Some(watch) = &mut self.storage.witness {
            watch.check.record_problem(problem);
            self.publish_own_reach();
        }
    }

    /// After the state has changed: probes at once a witness that is new or has just got a host.
    pub(super) fn follow_witness(&mut self) {
        let Some(witness) = &self.parts.engine.state().quorum.witness else {
            self.storage.witness = None;
            return;
        };

        self.storage.witness.take_if(|watch| watch.check.report().voter != witness.voter);
        let watch = self.storage.witness.get_or_insert_with(|| WitnessWatch {
            prober: Prober::default(),
            check: ReachCheck::new(witness.voter),
            probed_host: None,
        });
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
        let location = Location::new(state, witness.resource, &witness.location);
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
            StorageReport::Outage(problem) => self.on_witness_outage(problem),
            StorageReport::Volumes { is_cut, error, renames } => {
                self.on_volumes_mounted(is_cut, error, renames)
            }
        }
    }

    fn on_witness_probed(
        &mut self,
        voter: VoterId,
        host: Option<NodeId>,
        observation: Result<WitnessObservation, ProbeFailure>,
    ) {
        let Some(watch) =
            self.storage.witness.as_mut().filter(|watch| watch.check.report().voter == voter)
        else {
            return;
        };

        let is_quorate = self.parts.engine.is_quorate(self.parts.clock.now());
        watch.prober.finish();
        watch.check.record(host, is_quorate, observation);
        if let Some(delay) = watch.check.early_probe_delay(self.parts.engine.state()) {
            self.probe_witness(Duration::from_millis(delay.0));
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
