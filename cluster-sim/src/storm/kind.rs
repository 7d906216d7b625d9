//! Kinds of storms, each designed to stress some rule.

use std::fmt;
use std::str::FromStr;

use cluster_engine::quorum::Model;

use super::settings::Settings;
use crate::world::Weather;

/// A kind of storm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Whatever the seed says.
    Any,
    /// Nodes alone vote.
    Nodes,
    /// Frozen and thawed services on a quick network.
    Freezing,
    /// Partitions that come and go on a slow network with slow disks, and many groups on the move.
    Parting,
    /// Services that die all the time, on slow disks.
    Dying,
    /// The disk alone votes, it is slow, and its owner is frozen, killed and cut off from it all the time.
    Disk,
    /// Nodes and a witness vote, and the quorum model changes while owners die.
    Takeover,
    /// Resources that fail all the time, and nobody interferes.
    Failing,
    /// Resources and monitors that lie and crash.
    Lying,
    /// Clients that read much more than they write.
    Reading,
    /// Nodes are lost until quorum must be forced.
    Forcing,
    /// Services that die and come back with a clock that is years off.
    Clocks,
    /// The whole cluster is stopped repeatedly, while nodes start and die.
    Stopping,
    /// One node after the other dies and comes back, most often the leader; all else is well, and all nodes tick in step.
    Losing,
    /// Nodes that return with a rolled-back store.
    Backups,
    /// Two networks, one of which loses links while nodes die one by one. Survivors must be unaffected.
    Links,
    /// One to four nodes, most often two with a witness. Votes, heartbeat thresholds and resiliency periods are changed within
    /// milliseconds of faults.
    Reconfiguring,
    /// As `Losing`, with two or four nodes and a witness that is needed. Its host dies too, and nodes stop cleanly.
    Surviving,
    /// Two or four nodes and a witness that is slow to be won. The network splits while the host of the witness stalls.
    Splitting,
    /// An administrator gives every kind of order, sets every property and writes into the keys of objects, within
    /// milliseconds of faults.
    Administering,
}

/// An unknown kind name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "'{0}' is not a kind of storm; use one of: any, nodes, freezing, parting, dying, disk, takeover, failing, lying, reading, forcing, clocks, stopping, losing, backups, links, reconfiguring, surviving, splitting, administering"
)]
pub struct UnknownKind(pub String);

impl Kind {
    /// Every kind of storm.
    pub const ALL: [Kind; 20] = [
        Kind::Any,
        Kind::Nodes,
        Kind::Freezing,
        Kind::Parting,
        Kind::Dying,
        Kind::Disk,
        Kind::Takeover,
        Kind::Failing,
        Kind::Lying,
        Kind::Reading,
        Kind::Forcing,
        Kind::Clocks,
        Kind::Stopping,
        Kind::Losing,
        Kind::Backups,
        Kind::Links,
        Kind::Reconfiguring,
        Kind::Surviving,
        Kind::Splitting,
        Kind::Administering,
    ];

    /// The word for it on a command line.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Kind::Any => "any",
            Kind::Nodes => "nodes",
            Kind::Freezing => "freezing",
            Kind::Parting => "parting",
            Kind::Dying => "dying",
            Kind::Disk => "disk",
            Kind::Takeover => "takeover",
            Kind::Failing => "failing",
            Kind::Lying => "lying",
            Kind::Reading => "reading",
            Kind::Forcing => "forcing",
            Kind::Clocks => "clocks",
            Kind::Stopping => "stopping",
            Kind::Losing => "losing",
            Kind::Backups => "backups",
            Kind::Links => "links",
            Kind::Reconfiguring => "reconfiguring",
            Kind::Surviving => "surviving",
            Kind::Splitting => "splitting",
            Kind::Administering => "administering",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

impl FromStr for Kind {
    type Err = UnknownKind;

    fn from_str(text: &str) -> Result<Kind, UnknownKind> {
        let found = Kind::ALL.into_iter().find(|kind| cluster_api::names::same(kind.word(), text));
        found.ok_or_else(|| UnknownKind(text.to_owned()))
    }
}

impl Settings {
    /// The settings of a seed, of this kind.
    #[must_use]
    pub fn of(seed: u64, kind: Kind) -> Settings {
        let drawn = Settings { kind, ..Settings::draw(seed) };
        let settings = match kind {
            Kind::Any => drawn,
            Kind::Nodes => drawn.nodes_only(),
            Kind::Freezing => drawn.freezing(),
            Kind::Parting => drawn.parting(),
            Kind::Dying => drawn.dying(),
            Kind::Disk => drawn.disk_alone(),
            Kind::Takeover => drawn.taking_over(),
            Kind::Failing => drawn.failing(),
            Kind::Lying => drawn.lying(),
            Kind::Reading => drawn.reading(),
            Kind::Forcing => drawn.forcing(),
            Kind::Clocks => drawn.with_wrong_clocks(),
            Kind::Stopping => drawn.stopping(),
            Kind::Losing => drawn.losing(),
            Kind::Backups => drawn.backing_up(),
            Kind::Links => Settings { networks: 2, pace: 700, ..drawn.losing() },
            Kind::Reconfiguring => drawn.reconfiguring(),
            Kind::Surviving => drawn.surviving(),
            Kind::Splitting => drawn.splitting(),
            Kind::Administering => {
                Settings { kills: true, cuts: true, wipes: false, forces: false, pace: 200, ..drawn }
            }
        };
        Settings { pace: settings.pace * settings.scale(), length: settings.length * settings.scale(), ..settings }
    }

    /// The model that was drawn if nodes and a witness vote in it, else a file share.
    fn hybrid_model(self) -> Model {
        if self.model == Model::NodeAndDiskMajority { self.model } else { Model::NodeAndFileShareMajority }
    }

    fn surviving(self) -> Settings {
        let nodes = if self.seed.is_multiple_of(3) { 4 } else { 2 };
        let (model, dynamic_quorum) = (self.hybrid_model(), self.dynamic_quorum);
        Settings { nodes, model, dynamic_quorum, quarantines: false, pace: 3_000, ..self.losing() }
    }

    fn splitting(self) -> Settings {
        let (nodes, model) = (if self.seed.is_multiple_of(3) { 2 } else { 4 }, self.hybrid_model());
        Settings {
            nodes,
            model,
            groups: 4,
            resources: 1,
            wipes: false,
            forces: false,
            quarantines: false,
            pace: 350,
            ..self
        }
    }

    /// Without a witness and without any fault of storage: nodes alone vote, and all of them all the time.
    fn nodes_only(self) -> Settings {
        Settings {
            model: Model::NodeMajority,
            dynamic_quorum: false,
            slow_witness: 0,
            storage: false,
            wipes: false,
            switches: false,
            ..self
        }
    }

    fn freezing(self) -> Settings {
        Settings { kills: false, freezes: true, cuts: true, failures: false, lies: false, pace: 400, ..self }
            .nodes_only()
    }

    fn parting(self) -> Settings {
        let weather = Weather { loss: 80, delay_max: 60, disk_max: 100, ..self.weather };
        Settings {
            nodes: 5,
            groups: 4,
            kills: false,
            freezes: false,
            cuts: true,
            failures: true,
            pace: 250,
            weather,
            ..self
        }
        .nodes_only()
    }

    fn dying(self) -> Settings {
        let weather = Weather { disk_max: 100, ..self.weather };
        Settings { kills: true, cuts: true, pace: 300, weather, ..self }.nodes_only()
    }

    fn disk_alone(self) -> Settings {
        Settings {
            model: Model::DiskOnly,
            slow_witness: 40,
            kills: true,
            freezes: true,
            cuts: true,
            storage: true,
            wipes: false,
            forces: false,
            reads: 500,
            pace: 300,
            ..self
        }
    }

    fn taking_over(self) -> Settings {
        Settings {
            model: self.hybrid_model(),
            nodes: self.nodes.min(4),
            slow_witness: self.slow_witness.max(20),
            kills: true,
            freezes: true,
            cuts: true,
            storage: true,
            wipes: false,
            switches: true,
            forces: false,
            pace: 300,
            ..self
        }
    }

    fn failing(self) -> Settings {
        Settings {
            kills: false,
            freezes: false,
            cuts: false,
            failures: true,
            lies: false,
            skew: false,
            pace: 300,
            ..self
        }
        .nodes_only()
    }

    fn lying(self) -> Settings {
        Settings { failures: true, lies: true, pace: 300, ..self }.nodes_only()
    }

    fn reading(self) -> Settings {
        Settings { reads: 950, freezes: true, cuts: true, pace: 150, ..self }
    }

    fn with_wrong_clocks(self) -> Settings {
        // Years that a clock skips are years to every period: failovers of before them do not count any more.
        Settings { kills: true, cuts: true, failures: false, pace: 300, ..self }.nodes_only()
    }

    fn stopping(self) -> Settings {
        Settings { kills: true, forces: false, wipes: false, pace: 400, ..self }
    }

    fn backing_up(self) -> Settings {
        // A store that goes back is noticed by the others, of which one may be away.
        let nodes = self.nodes.max(3);
        Settings { nodes, kills: true, cuts: true, forces: false, backups: true, pace: 300, ..self }.nodes_only()
    }

    fn forcing(self) -> Settings {
        Settings { kills: true, cuts: true, forces: true, wipes: false, pace: 400, ..self }
    }

    fn reconfiguring(self) -> Settings {
        let nodes = match self.seed % 10 {
            0 => 1,
            1..=6 => 2,
            7 | 8 => 3,
            _ => 4,
        };
        let model = if self.model == Model::NodeMajority { Model::NodeAndFileShareMajority } else { self.model };
        Settings {
            nodes,
            model,
            kills: true,
            cuts: true,
            switches: true,
            wipes: false,
            forces: false,
            pace: 300,
            ..self
        }
    }

    /// Wires and disks are as `majority_keeps` wants them, but no better in every other seed.
    fn losing(self) -> Settings {
        let (delay_max, disk_max) = if self.seed.is_multiple_of(2) { (1, 1) } else { (20, 50) };
        Settings {
            nodes: self.nodes.max(3),
            kills: true,
            freezes: false,
            cuts: false,
            failures: false,
            lies: false,
            skew: false,
            disks: false,
            forces: false,
            one_by_one: true,
            pace: 1_500,
            weather: Weather { delay_max, disk_max, ..Weather::CALM },
            ..self
        }
        .nodes_only()
    }
}
