//! A storm's settings: generated from its seed, and printed before it starts.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wolfden_api::WindowsVersion;
use wolfden_engine::NetworkLayout;
use wolfden_engine::quorum::Model;
use wolfden_engine::state::properties::common::cluster;

use super::kind::Kind;
use crate::rng::Rng;
use crate::world::FaultRates;

/// Default length of the safety phase, at a detection time of one second.
pub const DEFAULT_DURATION_MS: u64 = 60_000;

/// The settings of a storm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    pub seed: u64,
    /// What it stresses.
    pub kind: Kind,
    /// Number of nodes.
    pub nodes: u64,
    /// Groups, each with a chain of resources.
    pub groups: u64,
    /// Resources of a group.
    pub resources: u64,
    /// Length of the safety phase, ms.
    pub duration_ms: u64,
    /// The faults of links and disks.
    pub fault_rates: FaultRates,
    /// Mean time between faults or requests, ms.
    pub action_interval_ms: u64,
    /// How votes are counted.
    pub model: Model,
    /// Votes follow the membership.
    pub dynamic_quorum: bool,
    /// Maximum latency of the quorum device, ms.
    pub witness_latency_ms: u64,
    /// Reads per 1000 requests.
    pub reads_per_mille: u64,
    /// Services that are killed or stopped.
    pub kills: bool,
    /// Freezing and thawing of services.
    pub freezes: bool,
    /// Partitions.
    pub cuts: bool,
    /// Resources that fail, hang, refuse.
    pub failures: bool,
    /// Resources that report falsely, late or twice; monitors that crash.
    pub false_reports: bool,
    /// Clock skew and drift.
    pub skew: bool,
    /// Storage paths that are cut, reservations that are lost, a quorum device that is slow or
    /// full.
    pub storage_faults: bool,
    /// A quorum device that is wiped.
    pub wipes: bool,
    /// Disks of nodes that are slow, or fail and stop the service.
    pub disk_faults: bool,
    /// The quorum model changes, and a fault hits its owner while it does.
    pub quorum_changes: bool,
    /// Quorum is forced on any node, even while another side has it.
    pub forced_quorum: bool,
    /// The only fault is nodes dying and returning one by one. All start in the same millisecond,
    /// or whole ticks apart, so they tick in step.
    pub rolling_crashes: bool,
    /// Stores of nodes are backed up, and rolled back to an earlier state.
    pub backups: bool,
    /// Networks. With more than one, links of one of them are cut at a time.
    pub networks: u32,
    /// SameSubnetDelay, ms.
    pub heartbeat_delay: u32,
    /// SameSubnetThreshold.
    pub heartbeat_threshold: u32,
    /// Nodes that drop out again and again are quarantined.
    pub quarantines: bool,
    /// The version of Windows. If one is given, the witness has the timing of Windows too, unless
    /// the heartbeats are those of a lab.
    #[serde(default)]
    pub windows: Option<WindowsVersion>,
    /// The third resource of a group needs either of the others, instead of ending a chain.
    #[serde(default)]
    pub or_dependencies: bool,
    /// The nodes with odd and with even numbers are in different subnets.
    #[serde(default)]
    pub subnets: bool,
    /// Some of the `cuts` unplug a node's cables.
    #[serde(default)]
    pub cables: bool,
    /// Nodes are evicted. In any storm, an evicted node may be added again.
    #[serde(default)]
    pub evictions: bool,
}

impl Settings {
    /// Generates the settings of a seed. Each seed turns on another subset of the faults. Weighted
    /// towards what has been found to be dangerous: disk-only quorum, a slow witness, takeovers
    /// while voters change, many reads.
    #[must_use]
    pub fn from_seed(seed: u64) -> Settings {
        let mut rng = Rng::new(seed ^ 0xA5A5);
        let is_lossy = rng.chance_permille(500);
        let slow_disk = rng.chance_permille(300);
        let model = match rng.between(0, 99) {
            0..=39 => Model::DiskOnly,
            40..=64 => Model::NodeAndDiskMajority,
            65..=79 => Model::NodeAndFileShareMajority,
            _ => Model::NodeMajority,
        };

        let nodes =
            *rng.pick(&[1, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 4, 4, 4, 5, 5, 6, 7]).unwrap_or(&2);
        // The commonest real cluster is two nodes and a witness that votes beside them.
        let model = match rng.between(0, 3) {
            0 | 1 if nodes == 2 => Model::NodeAndFileShareMajority,
            2 if nodes == 2 => Model::NodeAndDiskMajority,
            _ => model,
        };

        // A lab's heartbeats, or the defaults of Windows Server 2016, its successors and 2012 R2.
        let (heartbeat_delay, heartbeat_threshold) = match rng.between(0, 9) {
            0 => (1_000, 10),
            1 => (1_000, 20),
            2 => (1_000, 5),
            _ => (250, 4),
        };

        let has_witness = model.witness().is_some();
        let storage_faults = has_witness && rng.chance_permille(600);
        let wipes = storage_faults && rng.chance_permille(200);
        let quorum_changes = has_witness && rng.chance_permille(250);
        Settings {
            seed,
            kind: Kind::Any,
            nodes,
            groups: rng.between(1, 4),
            resources: rng.between(1, 3),
            duration_ms: DEFAULT_DURATION_MS,
            fault_rates: FaultRates {
                loss: if is_lossy { rng.between(0, 100) } else { 0 },
                duplication: if is_lossy { rng.between(0, 50) } else { 0 },
                min_delay_ms: 1,
                max_delay_ms: if is_lossy { rng.between(2, 80) } else { 2 },
                min_disk_ms: 1,
                max_disk_ms: if slow_disk { rng.between(5, 100) } else { 2 },
            },
            action_interval_ms: rng.between(200, 2_000),
            model,
            dynamic_quorum: rng.chance_permille(800),
            witness_latency_ms: if has_witness && rng.chance_permille(400) {
                rng.between(2, 60)
            } else {
                0
            },
            reads_per_mille: *rng.pick(&[0, 0, 300, 900]).unwrap_or(&0),
            kills: rng.chance_permille(600),
            freezes: rng.chance_permille(500),
            cuts: rng.chance_permille(600),
            failures: rng.chance_permille(600),
            false_reports: rng.chance_permille(300),
            skew: rng.chance_permille(300),
            storage_faults,
            // A wiped disk-only quorum loses data for good, and the cluster cannot recover.
            wipes: wipes && model != Model::DiskOnly && !quorum_changes,
            disk_faults: rng.chance_permille(200),
            quorum_changes,
            forced_quorum: rng.chance_permille(100),
            rolling_crashes: false,
            backups: false,
            networks: 1,
            heartbeat_delay,
            heartbeat_threshold,
            quarantines: rng.chance_permille(300),
            windows: rng.pick(&WindowsVersion::ALL).copied(),
            or_dependencies: rng.chance_permille(500),
            subnets: rng.chance_permille(200),
            cables: rng.chance_permille(400),
            evictions: rng.chance_permille(200),
        }
    }

    /// The node numbers in each subnet; empty if all nodes share their networks.
    pub(super) fn subnet_members(&self) -> Vec<Vec<u32>> {
        if !self.subnets || self.nodes < 2 {
            return Vec::new();
        }
        [1, 2].map(|first| (first..=self.nodes as u32).step_by(2).collect()).to_vec()
    }

    pub(super) fn network_layout(&self) -> NetworkLayout {
        let subnets = self.subnet_members();
        if subnets.is_empty() {
            return NetworkLayout::shared(self.networks);
        }
        NetworkLayout::new(self.nodes as u32, None, subnets).expect("each node is in a subnet")
    }

    /// The dependency expression of resource `index` in group `group`. Both count from 1.
    pub(super) fn dependencies(&self, group: u64, index: u64) -> Option<String> {
        match (index, self.or_dependencies && self.resources == 3) {
            (1, _) | (2, true) => None,
            (_, true) => Some(format!("[G{group}R1] or [G{group}R2]")),
            (_, false) => Some(format!("[G{group}R{}]", index - 1)),
        }
    }

    /// Whether the version has quarantine, resiliency periods and sites.
    pub(super) fn has_2016_features(&self) -> bool {
        self.windows != Some(WindowsVersion::Server2012R2)
    }

    /// The failure detection time, rounded up to whole seconds. A storm's durations are chosen for
    /// a detection time of one second, and are multiplied by this factor.
    #[must_use]
    pub fn time_scale(&self) -> u64 {
        (u64::from(self.heartbeat_delay) * u64::from(self.heartbeat_threshold)).div_ceil(1_000)
    }

    /// The cluster properties for heartbeats and quarantine.
    pub(super) fn membership_properties(&self) -> Vec<(&'static str, u32)> {
        let mut properties = vec![
            (cluster::SAME_SUBNET_DELAY, self.heartbeat_delay),
            (cluster::SAME_SUBNET_THRESHOLD, self.heartbeat_threshold),
        ];
        if self.subnets {
            properties.extend([
                (cluster::CROSS_SUBNET_DELAY, self.heartbeat_delay),
                (cluster::CROSS_SUBNET_THRESHOLD, (2 * self.heartbeat_threshold).min(20)),
            ]);
        }
        if self.kind == Kind::Stretched {
            properties.extend([
                (cluster::CROSS_SITE_DELAY, 2 * self.heartbeat_delay),
                (cluster::CROSS_SITE_THRESHOLD, (2 * self.heartbeat_threshold).max(10)),
            ]);
        }
        if !self.quarantines && self.has_2016_features() {
            properties.push((cluster::QUARANTINE_THRESHOLD, 0));
        }
        properties
    }

    /// Every setting with its name, in the order in which they are printed.
    #[must_use]
    pub fn to_pairs(&self) -> Vec<(&'static str, Value)> {
        let FaultRates {
            loss,
            duplication,
            min_delay_ms: delay_min,
            max_delay_ms: delay_max,
            min_disk_ms: disk_min,
            max_disk_ms: disk_max,
        } = self.fault_rates;
        vec![
            ("seed", json!(self.seed)),
            ("kind", json!(self.kind.as_str())),
            ("nodes", json!(self.nodes)),
            ("groups", json!(self.groups)),
            ("resources_per_group", json!(self.resources)),
            ("length_ms", json!(self.duration_ms)),
            ("pace_ms", json!(self.action_interval_ms)),
            ("model", json!(self.model.name())),
            ("dynamic_quorum", json!(self.dynamic_quorum)),
            ("slow_witness_ms", json!(self.witness_latency_ms)),
            ("reads_per_mille", json!(self.reads_per_mille)),
            ("loss_per_mille", json!(loss)),
            ("duplication_per_mille", json!(duplication)),
            ("delay_min_ms", json!(delay_min)),
            ("delay_max_ms", json!(delay_max)),
            ("disk_min_ms", json!(disk_min)),
            ("disk_max_ms", json!(disk_max)),
            ("kills", json!(self.kills)),
            ("freezes", json!(self.freezes)),
            ("cuts", json!(self.cuts)),
            ("failures", json!(self.failures)),
            ("lies", json!(self.false_reports)),
            ("skew", json!(self.skew)),
            ("storage", json!(self.storage_faults)),
            ("wipes", json!(self.wipes)),
            ("disks", json!(self.disk_faults)),
            ("switches", json!(self.quorum_changes)),
            ("forces", json!(self.forced_quorum)),
            ("one_by_one", json!(self.rolling_crashes)),
            ("backups", json!(self.backups)),
            ("networks", json!(self.networks)),
            ("heartbeat_delay_ms", json!(self.heartbeat_delay)),
            ("heartbeat_threshold", json!(self.heartbeat_threshold)),
            ("quarantines", json!(self.quarantines)),
            ("windows", json!(self.windows)),
            ("or_dependencies", json!(self.or_dependencies)),
            ("subnets", json!(self.subnets)),
            ("cables", json!(self.cables)),
            ("evictions", json!(self.evictions)),
        ]
    }
}
