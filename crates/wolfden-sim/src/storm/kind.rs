//! Kinds of storms, each designed to stress some rule.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use wolfden_engine::quorum::Model;

use super::settings::Settings;
use crate::world::FaultRates;

/// A kind of storm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    /// The settings are generated from the seed alone.
    Any,
    /// Only nodes vote.
    NodeMajority,
    /// Frozen and thawed services on a fast network.
    Freezing,
    /// Partitions that come and go on a slow network with slow disks, and many group moves.
    Partitions,
    /// Services that die all the time, on slow disks.
    Crashes,
    /// Disk-only quorum on a slow disk, whose owner is frequently frozen, killed and cut off from
    /// it.
    DiskOnly,
    /// Nodes and a witness vote, and the quorum model changes while owners die.
    Takeover,
    /// Frequent resource failures, and no node or network faults.
    ResourceFailures,
    /// Resources that report falsely, and monitors that crash.
    FalseReports,
    /// Clients that read much more than they write.
    ReadHeavy,
    /// Quorum is forced on different nodes in turn, and stale or evicted nodes are started normally.
    ForcedQuorum,
    /// Services that die and come back with a clock that is years off.
    WrongClocks,
    /// The whole cluster is stopped repeatedly, while nodes start and die.
    ClusterStops,
    /// One node after another dies and comes back, most often the leader. There are no other
    /// faults, and all nodes tick in step.
    RollingCrashes,
    /// Nodes that return with a rolled-back store.
    Backups,
    /// Two networks, one of which loses links while nodes die one by one. Survivors must be
    /// unaffected.
    RedundantNetworks,
    /// One to four nodes, most often two with a witness. Votes, heartbeat thresholds and resiliency
    /// periods are changed within milliseconds of faults.
    Reconfiguring,
    /// Like `RollingCrashes`, with two or four nodes and a witness whose vote is needed. Its host
    /// dies too, and nodes stop cleanly.
    WitnessSurvival,
    /// Two or four nodes and a witness with slow arbitration. The network splits while the host of
    /// the witness stalls.
    SplitBrain,
    /// Every kind of administrative operation, property change and write into the keys of objects,
    /// within milliseconds of faults.
    Administering,
    /// Every flush on every node takes up to several seconds, and the cluster must settle without
    /// faster disks. With odd seeds nodes also die; with even seeds there is no other fault, so no
    /// node may lose quorum.
    SlowDisks,
    /// Any faults, in a cluster with a disk witness and two shared volumes.
    SharedVolumes,
    /// Any faults, in a cluster with a much longer timeout between its two sites than within them.
    Stretched,
}

/// An unknown kind name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "'{0}' is not a kind of storm; use one of: any, nodes, freezing, parting, dying, disk, \
     takeover, failing, lying, reading, forcing, clocks, stopping, losing, backups, links, \
     reconfiguring, surviving, splitting, administering, flushing, volumes, sites"
)]
pub struct UnknownKindError(pub String);

impl Kind {
    /// Every kind of storm.
    pub const ALL: [Kind; 23] = [
        Kind::Any,
        Kind::NodeMajority,
        Kind::Freezing,
        Kind::Partitions,
        Kind::Crashes,
        Kind::DiskOnly,
        Kind::Takeover,
        Kind::ResourceFailures,
        Kind::FalseReports,
        Kind::ReadHeavy,
        Kind::ForcedQuorum,
        Kind::WrongClocks,
        Kind::ClusterStops,
        Kind::RollingCrashes,
        Kind::Backups,
        Kind::RedundantNetworks,
        Kind::Reconfiguring,
        Kind::WitnessSurvival,
        Kind::SplitBrain,
        Kind::Administering,
        Kind::SlowDisks,
        Kind::SharedVolumes,
        Kind::Stretched,
    ];

    /// Its name on the command line.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Kind::Any => "any",
            Kind::NodeMajority => "nodes",
            Kind::Freezing => "freezing",
            Kind::Partitions => "parting",
            Kind::Crashes => "dying",
            Kind::DiskOnly => "disk",
            Kind::Takeover => "takeover",
            Kind::ResourceFailures => "failing",
            Kind::FalseReports => "lying",
            Kind::ReadHeavy => "reading",
            Kind::ForcedQuorum => "forcing",
            Kind::WrongClocks => "clocks",
            Kind::ClusterStops => "stopping",
            Kind::RollingCrashes => "losing",
            Kind::Backups => "backups",
            Kind::RedundantNetworks => "links",
            Kind::Reconfiguring => "reconfiguring",
            Kind::WitnessSurvival => "surviving",
            Kind::SplitBrain => "splitting",
            Kind::Administering => "administering",
            Kind::SlowDisks => "flushing",
            Kind::SharedVolumes => "volumes",
            Kind::Stretched => "sites",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for Kind {
    type Err = UnknownKindError;

    fn from_str(text: &str) -> Result<Kind, UnknownKindError> {
        let found =
            Kind::ALL.into_iter().find(|kind| wolfden_api::names::same(kind.as_str(), text));
        found.ok_or_else(|| UnknownKindError(text.to_owned()))
    }
}

impl Settings {
    /// Generates the settings of a storm of this kind from a seed.
    #[must_use]
    pub fn new(seed: u64, kind: Kind) -> Settings {
        let base = Settings { kind, ..Settings::from_seed(seed) };
        let settings = match kind {
            Kind::Any => base,
            Kind::Stretched => {
                let windows = base.windows.filter(|_| base.has_2016_features());
                Settings {
                    nodes: 3 + seed % 4,
                    windows,
                    cuts: true,
                    action_interval_ms: 400,
                    ..base
                }
            }
            Kind::SharedVolumes => Settings { model: Model::NodeAndDiskMajority, ..base },
            Kind::NodeMajority => base.with_node_majority(),
            Kind::Freezing => base.for_freezing(),
            Kind::Partitions => base.for_partitions(),
            Kind::Crashes => base.for_crashes(),
            Kind::DiskOnly => base.for_disk_only(),
            Kind::Takeover => base.for_takeover(),
            Kind::ResourceFailures => base.for_resource_failures(),
            Kind::FalseReports => base.for_false_reports(),
            Kind::ReadHeavy => base.for_read_heavy(),
            Kind::ForcedQuorum => base.for_forced_quorum(),
            Kind::WrongClocks => base.for_wrong_clocks(),
            Kind::ClusterStops => base.for_cluster_stops(),
            Kind::RollingCrashes => base.for_rolling_crashes(),
            Kind::Backups => base.for_backups(),
            Kind::RedundantNetworks => {
                Settings { networks: 2, action_interval_ms: 700, ..base.for_rolling_crashes() }
            }
            Kind::Reconfiguring => base.for_reconfiguring(),
            Kind::WitnessSurvival => base.for_witness_survival(),
            Kind::SplitBrain => base.for_split_brain(),
            Kind::SlowDisks => base.for_slow_disks(),
            Kind::Administering => Settings {
                kills: true,
                cuts: true,
                wipes: false,
                forced_quorum: false,
                action_interval_ms: 200,
                ..base
            },
        };

        Settings {
            action_interval_ms: settings.action_interval_ms * settings.time_scale(),
            duration_ms: settings.duration_ms * settings.time_scale(),
            ..settings
        }
    }

    /// The generated model if it has both nodes and a witness as voters; otherwise node and file
    /// share majority.
    fn hybrid_model(self) -> Model {
        if self.model == Model::NodeAndDiskMajority {
            self.model
        } else {
            Model::NodeAndFileShareMajority
        }
    }

    fn for_slow_disks(self) -> Settings {
        let kills = !self.seed.is_multiple_of(2);
        // A witness is checked after each of its flushes, so a lease that needs its vote cannot
        // outlast a slow flush. Use node majority wherever that vote would be needed.
        let would_need_witness = kills || self.nodes == 1 || self.model == Model::DiskOnly;
        // From 1 to 4 seconds. The seed's lowest bit has already been used for `kills`.
        let max_disk_ms = 1_000 * (1 + self.seed / 2 % 4);
        Settings {
            nodes: self.nodes,
            model: if would_need_witness { Model::NodeMajority } else { self.model },
            dynamic_quorum: self.dynamic_quorum,
            kills,
            rolling_crashes: false,
            action_interval_ms: 500,
            fault_rates: FaultRates { max_disk_ms, ..FaultRates::NONE },
            ..self.for_rolling_crashes()
        }
    }

    fn for_witness_survival(self) -> Settings {
        let nodes = if self.seed.is_multiple_of(3) { 4 } else { 2 };
        let model = self.hybrid_model();
        let dynamic_quorum = self.dynamic_quorum;
        Settings {
            nodes,
            model,
            dynamic_quorum,
            quarantines: false,
            action_interval_ms: 3_000,
            ..self.for_rolling_crashes()
        }
    }

    fn for_split_brain(self) -> Settings {
        let nodes = if self.seed.is_multiple_of(3) { 2 } else { 4 };
        let model = self.hybrid_model();
        Settings {
            nodes,
            model,
            groups: 4,
            resources: 1,
            wipes: false,
            forced_quorum: false,
            quarantines: false,
            action_interval_ms: 350,
            ..self
        }
    }

    /// No witness, no dynamic quorum and no storage faults.
    fn with_node_majority(self) -> Settings {
        Settings {
            model: Model::NodeMajority,
            dynamic_quorum: false,
            witness_latency_ms: 0,
            storage_faults: false,
            wipes: false,
            quorum_changes: false,
            ..self
        }
    }

    fn for_freezing(self) -> Settings {
        Settings {
            kills: false,
            freezes: true,
            cuts: true,
            failures: false,
            false_reports: false,
            action_interval_ms: 400,
            ..self
        }
        .with_node_majority()
    }

    fn for_partitions(self) -> Settings {
        let fault_rates =
            FaultRates { loss: 80, max_delay_ms: 60, max_disk_ms: 100, ..self.fault_rates };
        Settings {
            nodes: 5,
            groups: 4,
            kills: false,
            freezes: false,
            cuts: true,
            failures: true,
            action_interval_ms: 250,
            fault_rates,
            ..self
        }
        .with_node_majority()
    }

    fn for_crashes(self) -> Settings {
        let fault_rates = FaultRates { max_disk_ms: 100, ..self.fault_rates };
        Settings { kills: true, cuts: true, action_interval_ms: 300, fault_rates, ..self }
            .with_node_majority()
    }

    fn for_disk_only(self) -> Settings {
        Settings {
            model: Model::DiskOnly,
            witness_latency_ms: 40,
            kills: true,
            freezes: true,
            cuts: true,
            storage_faults: true,
            wipes: false,
            forced_quorum: false,
            reads_per_mille: 500,
            action_interval_ms: 300,
            ..self
        }
    }

    fn for_takeover(self) -> Settings {
        Settings {
            model: self.hybrid_model(),
            nodes: self.nodes.min(4),
            witness_latency_ms: self.witness_latency_ms.max(20),
            kills: true,
            freezes: true,
            cuts: true,
            storage_faults: true,
            wipes: false,
            quorum_changes: true,
            forced_quorum: false,
            action_interval_ms: 300,
            ..self
        }
    }

    fn for_resource_failures(self) -> Settings {
        Settings {
            kills: false,
            freezes: false,
            cuts: false,
            failures: true,
            false_reports: false,
            skew: false,
            evictions: false,
            action_interval_ms: 300,
            ..self
        }
        .with_node_majority()
    }

    fn for_false_reports(self) -> Settings {
        Settings { failures: true, false_reports: true, action_interval_ms: 300, ..self }
            .with_node_majority()
    }

    fn for_read_heavy(self) -> Settings {
        Settings {
            reads_per_mille: 950,
            freezes: true,
            cuts: true,
            action_interval_ms: 150,
            ..self
        }
    }

    fn for_wrong_clocks(self) -> Settings {
        // No resource failures: a clock jump of years would expire every failover period.
        Settings { kills: true, cuts: true, failures: false, action_interval_ms: 300, ..self }
            .with_node_majority()
    }

    fn for_cluster_stops(self) -> Settings {
        Settings {
            kills: true,
            forced_quorum: false,
            wipes: false,
            action_interval_ms: 400,
            ..self
        }
    }

    fn for_backups(self) -> Settings {
        // A rolled-back store is detected by the other nodes, one of which may be down.
        let nodes = self.nodes.max(3);
        Settings {
            nodes,
            kills: true,
            cuts: true,
            forced_quorum: false,
            backups: true,
            evictions: false,
            action_interval_ms: 300,
            ..self
        }
        .with_node_majority()
    }

    fn for_forced_quorum(self) -> Settings {
        Settings {
            kills: true,
            cuts: true,
            forced_quorum: true,
            evictions: self.seed.is_multiple_of(2),
            wipes: false,
            action_interval_ms: 400,
            ..self
        }
    }

    fn for_reconfiguring(self) -> Settings {
        let nodes = match self.seed % 10 {
            0 => 1,
            1..=6 => 2,
            7 | 8 => 3,
            _ => 4,
        };
        let model = if self.model == Model::NodeMajority {
            Model::NodeAndFileShareMajority
        } else {
            self.model
        };

        Settings {
            nodes,
            model,
            kills: true,
            cuts: true,
            quorum_changes: true,
            wipes: false,
            forced_quorum: false,
            action_interval_ms: 300,
            ..self
        }
    }

    /// Links and disks stay within the limits of `majority_keeps`; odd seeds are exactly at those
    /// limits.
    fn for_rolling_crashes(self) -> Settings {
        let (max_delay_ms, max_disk_ms) =
            if self.seed.is_multiple_of(2) { (1, 1) } else { (20, 50) };
        Settings {
            nodes: self.nodes.max(3),
            kills: true,
            freezes: false,
            cuts: false,
            failures: false,
            false_reports: false,
            skew: false,
            disk_faults: false,
            forced_quorum: false,
            rolling_crashes: true,
            subnets: false,
            evictions: false,
            action_interval_ms: 1_500,
            fault_rates: FaultRates { max_delay_ms, max_disk_ms, ..FaultRates::NONE },
            ..self
        }
        .with_node_majority()
    }
}
