//! A seeded storm over a virtual network: faults of every kind while clients write and read and the
//! voters change. Then the faults end and everything must settle.

use std::panic::{AssertUnwindSafe, catch_unwind};

use wolfden_engine::replica::{ReplicaConfig, Sabotage, StoredState, VoterChange, VoterId, Voters};

use super::invariant_checker::{Violation, ViolationKind};
use super::{Rng, VirtualNetwork};

/// How long the storm lasts, and how long settling may take, in ticks.
const STORM_TICKS: u64 = 350;
const SETTLE_TICKS: u64 = 600;
/// Ids from here on belong to stores that were added later.
const FIRST_ADDED_ID: u64 = 20;
const MAX_HOSTS: usize = 7;

/// The cluster layout of a storm, chosen by its seed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Topology {
    Three,
    Five,
    TwoAndWitness,
    /// The witness alone votes; the nodes are learners.
    DiskOnly,
    ThreeAndLearner,
    /// Small enough that one demotion leaves a sole voter.
    Pair,
}

const TOPOLOGIES: [Topology; 7] = [
    Topology::Three,
    Topology::Five,
    Topology::TwoAndWitness,
    Topology::DiskOnly,
    Topology::ThreeAndLearner,
    Topology::Pair,
    Topology::DiskOnly,
];
const WITNESS: VoterId = VoterId(9);

/// The statistics of a run.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) trace: u64,
    pub(crate) committed: u64,
    pub(crate) reads: u64,
    pub(crate) terms: usize,
    pub(crate) installs: u64,
    pub(crate) crashes: u64,
    pub(crate) changes: u64,
    pub(crate) settled_after: u64,
}

/// The settings generated from a seed.
#[derive(Debug)]
struct Settings {
    topology: Topology,
    loss_permille: u64,
    duplicate_permille: u64,
    delay_ticks: u64,
    disk_ticks: u64,
    crash_permille: u64,
    cut_permille: u64,
    change_permille: u64,
    write_permille: u64,
    read_permille: u64,
}

impl Settings {
    fn generate(seed: u64, rng: &mut Rng) -> Settings {
        Settings {
            topology: TOPOLOGIES[(seed % TOPOLOGIES.len() as u64) as usize],
            loss_permille: rng.below(150),
            duplicate_permille: rng.below(100),
            delay_ticks: rng.below(5),
            disk_ticks: rng.below(3) * rng.below(12),
            crash_permille: rng.below(60),
            cut_permille: rng.below(60),
            change_permille: rng.below(2) * rng.below(150),
            write_permille: 100 + rng.below(600),
            read_permille: rng.below(600),
        }
    }

    fn voters(&self) -> Voters {
        match self.topology {
            Topology::Three => Voters::new(&[1, 2, 3], &[]),
            Topology::Five => Voters::new(&[1, 2, 3, 4, 5], &[]),
            Topology::TwoAndWitness => Voters::new(&[1, 2, WITNESS.0], &[]),
            Topology::DiskOnly => Voters::new(&[WITNESS.0], &[1, 2, 3]),
            Topology::ThreeAndLearner => Voters::new(&[1, 2, 3], &[4]),
            Topology::Pair => Voters::new(&[1, 2], &[3]),
        }
    }
}

struct Storm {
    net: VirtualNetwork,
    settings: Settings,
    seed: u64,
    sabotage: Sabotage,
    /// When hosts that are down come back.
    restarts: Vec<(u64, VoterId)>,
    added_count: u64,
    summary: Summary,
}

/// Runs one seed. The error describes the violation and the settings.
pub(crate) fn run(seed: u64, sabotage: Sabotage) -> Result<Summary, Violation> {
    let mut rng = Rng::new(seed ^ 0x5eed);
    let settings = Settings::generate(seed, &mut rng);
    let described = format!("{settings:?}");
    let outcome = catch_unwind(AssertUnwindSafe(|| {
        let net =
            VirtualNetwork::new(seed, &settings.voters(), |id| replica_config(id, seed, sabotage));
        let summary = Summary::default();
        let storm =
            Storm { net, settings, seed, sabotage, restarts: Vec::new(), added_count: 0, summary };
        storm.run()
    }));
    match outcome {
        Ok(result) => result.map_err(|Violation { kind, detail }| Violation {
            kind,
            detail: format!("seed {seed}: {detail}; {described}"),
        }),
        Err(panic) => {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| text.to_string()));
            let detail = format!("seed {seed}: panic: {}; {described}", text.unwrap_or_default());
            Err(Violation { kind: ViolationKind::Panic, detail })
        }
    }
}

fn replica_config(id: VoterId, seed: u64, sabotage: Sabotage) -> ReplicaConfig {
    let base = match id {
        WITNESS => ReplicaConfig::witness(id, seed, true),
        _ => ReplicaConfig::node(id, seed),
    };
    // Shorter than usual, so that a storm sees many elections.
    let extra_election_ticks = base.extra_election_ticks.min(8);
    ReplicaConfig {
        election_ticks: 8,
        turn_ticks: 2,
        heartbeat_ticks: 2,
        extra_election_ticks,
        snapshot_ticks: 30,
        tail_entries: 5,
        snapshot_entries: 20,
        sabotage,
        ..base
    }
}

impl Storm {
    fn run(mut self) -> Result<Summary, Violation> {
        self.net.loss_permille = self.settings.loss_permille;
        self.net.duplicate_permille = self.settings.duplicate_permille;
        self.net.delay_ticks = self.settings.delay_ticks;
        for host in self.net.hosts.values_mut() {
            host.disk_ticks = self.settings.disk_ticks;
        }
        while self.net.now < STORM_TICKS {
            self.inject_faults();
            self.generate_load();
            self.net.tick();
            self.check_invariants()?;
        }
        self.end_faults();
        let start = self.net.now;
        while !self.is_settled() {
            if self.net.now > start + SETTLE_TICKS {
                let detail = format!(
                    "not settled {SETTLE_TICKS} ticks after the faults: {}",
                    self.describe_replicas()
                );
                return Err(Violation { kind: ViolationKind::NotSettled, detail });
            }
            self.settle_step();
            self.check_invariants()?;
        }
        self.summary.settled_after = self.net.now - start;
        self.summary.trace = self.net.checker.trace_hash;
        self.summary.committed = self.net.checker.committed();
        self.summary.reads = self.net.checker.reads;
        self.summary.terms = self.net.checker.term_count();
        self.summary.installs = self.net.checker.installs;
        Ok(self.summary)
    }

    fn check_invariants(&self) -> Result<(), Violation> {
        self.net.checker.violation.clone().map_or(Ok(()), Err)
    }

    /// Restarts the hosts that are due, and injects this tick's faults.
    fn inject_faults(&mut self) {
        let now = self.net.now;
        let (due, later) = self.restarts.drain(..).partition(|(at, _)| *at <= now);
        self.restarts = later;
        let due: Vec<(u64, VoterId)> = due;
        for (_, id) in due {
            self.net.restart(id);
        }
        if self.net.rng.chance_permille(self.settings.crash_permille) {
            // Often several at once, as when a rack loses power; preferably those with pending
            // writes.
            let busy: Vec<VoterId> = self
                .net
                .running()
                .into_iter()
                .filter(|id| self.net.pending_writes(*id) > 0)
                .collect();
            for _ in 0..1 + self.net.rng.below(3) {
                let up = self.net.running();
                let candidates =
                    if self.net.rng.chance_permille(600) && !busy.is_empty() { &busy } else { &up };
                if let Some(id) = self.net.rng.pick(candidates).filter(|id| up.contains(id)) {
                    self.crash(id);
                }
            }
        }
        let all: Vec<VoterId> = self.net.hosts.keys().copied().collect();
        let rng = &mut self.net.rng;
        if rng.chance_permille(self.settings.cut_permille)
            && let (Some(a), Some(b)) = (rng.pick(&all), rng.pick(&all))
        {
            match rng.below(3) {
                0 => drop(self.net.cuts.insert((a, b))),
                1 => self.net.cut(a, b),
                _ => self.net.isolate(a),
            }
        }
        if self.net.rng.chance_permille(20) {
            self.net.cuts.clear();
        }
        if self.net.rng.chance_permille(15)
            && let Some(id) = self.net.rng.pick(&all)
        {
            let ticks = self.net.rng.below(self.settings.disk_ticks * 2 + 1);
            self.net.hosts.get_mut(&id).expect("picked from the hosts").disk_ticks = ticks;
        }
    }

    fn crash(&mut self, id: VoterId) {
        let restart_at = self.net.now + 1 + self.net.rng.below(30);
        let pending = self.net.pending_writes(id) as u64;
        let survive = self.net.rng.below(2) * self.net.rng.below(pending + 1);
        self.net.crash(id, survive as usize);
        self.restarts.push((restart_at, id));
        self.summary.crashes += 1;
    }

    /// Generates this tick's proposals, reads, voter changes, transfers, campaigns and snapshots.
    fn generate_load(&mut self) {
        for leader in self.net.leaders() {
            if self.net.rng.chance_permille(self.settings.write_permille) {
                self.net.propose(leader);
            }
            if self.net.rng.chance_permille(self.settings.read_permille) {
                self.net.read(leader);
            }
            if self.net.rng.chance_permille(self.settings.change_permille) {
                self.random_voter_change(leader);
            }
            if self.net.rng.chance_permille(4) {
                let all: Vec<VoterId> = self.net.hosts.keys().copied().collect();
                let to = self.net.rng.pick(&all).expect("there are hosts");
                self.net.with_replica(leader, |replica| replica.transfer(to).is_ok());
            }
        }
        let up = self.net.running();
        if self.net.rng.chance_permille(8)
            && let Some(id) = self.net.rng.pick(&up)
        {
            self.net.with_replica(id, |replica| replica.campaign());
        }
        self.take_due_snapshots_with_permille(500);
    }

    fn take_due_snapshots_with_permille(&mut self, permille: u64) {
        for id in self.net.running() {
            if self.net.replica(id).snapshot_due() && self.net.rng.chance_permille(permille) {
                self.net.snapshot(id);
            }
        }
    }

    /// One random change of the voters, also ones that are refused.
    fn random_voter_change(&mut self, leader: VoterId) {
        let set = self.net.replica(leader).voters();
        let members: Vec<VoterId> = set.members().into_iter().collect();
        let learners: Vec<VoterId> = set.learners.iter().copied().collect();
        let rng = &mut self.net.rng;
        let change = match rng.below(8) {
            0 => rng.pick(&members).map(VoterChange::Remove),
            1 | 2 => rng.pick(&members).map(VoterChange::Demote),
            3..=5 => rng.pick(&learners).map(VoterChange::Promote),
            _ => self.pick_non_member(&members).map(VoterChange::AddLearner),
        };
        if let Some(change) = change
            && let Some(Ok(_)) =
                self.net.with_replica(leader, |replica| replica.change_voters(change))
        {
            self.summary.changes += 1;
        }
    }

    /// A store that is not a member: a removed one, or a new one with a new id.
    fn pick_non_member(&mut self, members: &[VoterId]) -> Option<VoterId> {
        let outside: Vec<VoterId> =
            self.net.hosts.keys().copied().filter(|id| !members.contains(id)).collect();
        if let Some(id) = self.net.rng.pick(&outside) {
            return Some(id);
        }
        if self.net.hosts.len() >= MAX_HOSTS {
            return None;
        }
        let id = VoterId(FIRST_ADDED_ID + self.added_count);
        self.added_count += 1;
        self.net.add(replica_config(id, self.seed, self.sabotage), StoredState::empty());
        Some(id)
    }

    /// Ends all faults and restarts every host that is down.
    fn end_faults(&mut self) {
        self.net.cuts.clear();
        self.net.loss_permille = 0;
        self.net.duplicate_permille = 0;
        self.net.delay_ticks = self.net.delay_ticks.min(2);
        for host in self.net.hosts.values_mut() {
            host.disk_ticks = host.disk_ticks.min(2);
        }
        for (_, id) in std::mem::take(&mut self.restarts) {
            self.net.restart(id);
        }
    }

    fn settle_step(&mut self) {
        if self.net.now.is_multiple_of(40)
            && let Some(leader) = self.net.leaders().last().copied()
        {
            self.net.propose(leader);
        }
        self.take_due_snapshots_with_permille(1000);
        self.net.tick();
    }

    /// Whether there is one leader, its whole log is committed, and every member has applied it.
    fn is_settled(&self) -> bool {
        let leaders = self.net.leaders();
        let [leader] = leaders[..] else { return false };
        let replica = self.net.replica(leader);
        let last = replica.last_index();
        let history = self.net.checker.operations_up_to(last);
        replica.committed() == last
            && self.net.checker.committed() == last
            && replica.voters().members().into_iter().all(|id| {
                let host = &self.net.hosts[&id];
                host.applied == last && host.state == history && host.reads.is_empty()
            })
    }

    fn describe_replicas(&self) -> String {
        let describe = |id: &VoterId| {
            let host = &self.net.hosts[id];
            host.replica.as_ref().map_or(format!("{id} down"), |r| {
                let (term, leader, last) = (r.term(), r.leader(), r.last_index());
                let counts = (r.committed(), r.applied(), last, r.unpersisted());
                format!(
                    "{id}: term {term} leader {leader:?} commit/applied/last/unpersisted \
                     {counts:?} {:?}",
                    r.voters()
                )
            })
        };
        self.net.hosts.keys().map(describe).collect::<Vec<_>>().join("; ")
    }
}
