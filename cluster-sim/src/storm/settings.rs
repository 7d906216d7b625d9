//! What a storm is made of: drawn from its seed, printed before it starts.

use cluster_engine::quorum::Model;
use serde_json::{Value, json};

use super::kind::Kind;
use crate::dice::Dice;
use crate::world::Weather;

/// Length of the safety phase of a storm that was drawn, ms, at a detection time of one second.
pub const LENGTH: u64 = 60_000;

/// The settings of a storm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
    pub length: u64,
    /// Links and disks.
    pub weather: Weather,
    /// Mean time between faults or requests, ms.
    pub pace: u64,
    /// How votes are counted.
    pub model: Model,
    /// Votes follow the membership.
    pub dynamic_quorum: bool,
    /// Maximum latency of the quorum device, ms.
    pub slow_witness: u64,
    /// Reads per 1000 requests.
    pub reads: u64,
    /// Services that are killed or stopped.
    pub kills: bool,
    /// Freezing and thawing of services.
    pub freezes: bool,
    /// Partitions.
    pub cuts: bool,
    /// Resources that fail, hang, refuse.
    pub failures: bool,
    /// Resources that report falsely, late or twice; monitors that crash.
    pub lies: bool,
    /// Clock skew and drift.
    pub skew: bool,
    /// Storage paths that are cut, reservations that are lost, a quorum device that is slow or full.
    pub storage: bool,
    /// A quorum device that is wiped.
    pub wipes: bool,
    /// Disks of nodes that are slow, or fail and end the service.
    pub disks: bool,
    /// The quorum model changes, and its owner is struck while it does.
    pub switches: bool,
    /// Quorum is forced when there is none.
    pub forces: bool,
    /// The only fault is nodes dying and returning one by one. All start in the same millisecond, or whole ticks apart,
    /// so they tick in step.
    pub one_by_one: bool,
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
}

impl Settings {
    /// Draws the settings of a seed. Each seed turns on another subset of the faults. Weighted towards what has been found
    /// to be dangerous: the disk alone, a slow witness, takeovers while voters change, many reads.
    #[must_use]
    pub fn draw(seed: u64) -> Settings {
        let mut dice = Dice::new(seed ^ 0xA5A5);
        let rough = dice.chance(500);
        let slow_disk = dice.chance(300);
        let model = match dice.between(0, 99) {
            0..=39 => Model::DiskOnly,
            40..=64 => Model::NodeAndDiskMajority,
            65..=79 => Model::NodeAndFileShareMajority,
            _ => Model::NodeMajority,
        };
        let nodes = *dice.pick(&[1, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 4, 4, 4, 5, 5, 6, 7]).unwrap_or(&2);
        // The commonest real cluster is two nodes and a witness that votes beside them.
        let model = match dice.between(0, 3) {
            0 | 1 if nodes == 2 => Model::NodeAndFileShareMajority,
            2 if nodes == 2 => Model::NodeAndDiskMajority,
            _ => model,
        };
        // Those of a lab, and the defaults of Windows Server 2016 and 2019.
        let (heartbeat_delay, heartbeat_threshold) = match dice.between(0, 9) {
            0 => (1_000, 10),
            1 => (1_000, 20),
            _ => (250, 4),
        };
        let has_witness = model.witness().is_some();
        let storage = has_witness && dice.chance(600);
        let wipes = storage && dice.chance(200);
        let switches = has_witness && dice.chance(250);
        Settings {
            seed,
            kind: Kind::Any,
            nodes,
            groups: dice.between(1, 4),
            resources: dice.between(1, 3),
            length: LENGTH,
            weather: Weather {
                loss: if rough { dice.between(0, 100) } else { 0 },
                duplication: if rough { dice.between(0, 50) } else { 0 },
                delay_min: 1,
                delay_max: if rough { dice.between(2, 80) } else { 2 },
                disk_min: 1,
                disk_max: if slow_disk { dice.between(5, 100) } else { 2 },
            },
            pace: dice.between(200, 2_000),
            model,
            dynamic_quorum: dice.chance(800),
            slow_witness: if has_witness && dice.chance(400) { dice.between(2, 60) } else { 0 },
            reads: *dice.pick(&[0, 0, 300, 900]).unwrap_or(&0),
            kills: dice.chance(600),
            freezes: dice.chance(500),
            cuts: dice.chance(600),
            failures: dice.chance(600),
            lies: dice.chance(300),
            skew: dice.chance(300),
            storage,
            // What the disk alone knew is gone with it, and then nothing heals.
            wipes: wipes && model != Model::DiskOnly && !switches,
            disks: dice.chance(200),
            switches,
            forces: dice.chance(100),
            one_by_one: false,
            backups: false,
            networks: 1,
            heartbeat_delay,
            heartbeat_threshold,
            quarantines: dice.chance(300),
        }
    }

    /// The detection time in whole seconds. The times of a storm are made for one second, and grow with this.
    #[must_use]
    pub fn scale(&self) -> u64 {
        (u64::from(self.heartbeat_delay) * u64::from(self.heartbeat_threshold)).div_ceil(1_000)
    }

    /// Every setting with its name, in the order in which they are printed: the one list of them.
    #[must_use]
    pub fn list(&self) -> Vec<(&'static str, Value)> {
        let Weather { loss, duplication, delay_min, delay_max, disk_min, disk_max } = self.weather;
        vec![
            ("seed", json!(self.seed)),
            ("kind", json!(self.kind.word())),
            ("nodes", json!(self.nodes)),
            ("groups", json!(self.groups)),
            ("resources_per_group", json!(self.resources)),
            ("length_ms", json!(self.length)),
            ("pace_ms", json!(self.pace)),
            ("model", json!(self.model.name())),
            ("dynamic_quorum", json!(self.dynamic_quorum)),
            ("slow_witness_ms", json!(self.slow_witness)),
            ("reads_per_mille", json!(self.reads)),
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
            ("lies", json!(self.lies)),
            ("skew", json!(self.skew)),
            ("storage", json!(self.storage)),
            ("wipes", json!(self.wipes)),
            ("disks", json!(self.disks)),
            ("switches", json!(self.switches)),
            ("forces", json!(self.forces)),
            ("one_by_one", json!(self.one_by_one)),
            ("backups", json!(self.backups)),
            ("networks", json!(self.networks)),
            ("heartbeat_delay_ms", json!(self.heartbeat_delay)),
            ("heartbeat_threshold", json!(self.heartbeat_threshold)),
            ("quarantines", json!(self.quarantines)),
        ]
    }
}
