//! A small virtual network for replica tests: hosts with disks, links, and a checker that detects
//! invariant violations. Each tick delivers due messages, completes pending disk writes, and
//! advances time on every host. [`Rng`] is the only source of randomness, so a seed replays.

pub(crate) mod invariant_checker;
pub(crate) mod storm;

use std::collections::VecDeque;

use clusreg::{VecMap, VecSet};
use wolfden_engine::replica::{
    Payload, RaftMessage, Replica, ReplicaConfig, ReplicaOutput, StoredState, VoterId, Voters,
    Write,
};

use self::invariant_checker::ViolationKind;
use invariant_checker::Checker;

/// A seeded random number generator (xorshift64*).
pub(crate) struct Rng(u64);

impl Rng {
    pub(crate) fn new(seed: u64) -> Rng {
        Rng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1)
    }

    pub(crate) fn below(&mut self, limit: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 16) % limit.max(1)
    }

    /// True `permille` times in a thousand.
    pub(crate) fn chance_permille(&mut self, permille: u64) -> bool {
        self.below(1000) < permille
    }

    pub(crate) fn pick<T: Copy>(&mut self, items: &[T]) -> Option<T> {
        (!items.is_empty()).then(|| items[self.below(items.len() as u64) as usize])
    }
}

/// One replica with its disk and its state machine (the list of operations applied).
pub(crate) struct Host {
    pub(crate) config: ReplicaConfig,
    /// None while it is down.
    pub(crate) replica: Option<Replica>,
    /// Counts starts.
    pub(crate) incarnation: u32,
    /// What is durable.
    pub(crate) disk: StoredState,
    /// Batches that are not durable yet: (due, n, writes).
    writes: VecDeque<(u64, u64, Vec<Write>)>,
    /// A write takes up to this many ticks; 0 is at once.
    pub(crate) disk_ticks: u64,
    /// Nothing becomes durable while set.
    pub(crate) disk_stuck: bool,
    pub(crate) state: Vec<u64>,
    pub(crate) applied: u64,
    /// Pending reads: the context, and the highest index committed anywhere when it was requested.
    pub(crate) reads: VecMap<u64, u64>,
    pub(crate) completed_reads: Vec<u64>,
    pub(crate) lost_reads: Vec<u64>,
}

pub(crate) struct VirtualNetwork {
    pub(crate) now: u64,
    pub(crate) rng: Rng,
    pub(crate) hosts: VecMap<VoterId, Host>,
    in_flight: std::collections::BTreeMap<(u64, u64), RaftMessage>,
    sent: u64,
    /// Directed links that lose everything.
    pub(crate) cuts: VecSet<(VoterId, VoterId)>,
    pub(crate) loss_permille: u64,
    pub(crate) duplicate_permille: u64,
    /// A message takes up to this many ticks; 0 is within the same tick.
    pub(crate) delay_ticks: u64,
    pub(crate) checker: Checker,
    next_op: u64,
    /// How many batches each host was asked to write.
    pub(crate) batch_counts: VecMap<VoterId, u64>,
    /// Returns true for messages to drop; for directed tests.
    pub(crate) drop_filter: fn(&RaftMessage) -> bool,
}

impl VirtualNetwork {
    /// Hosts with equal first stores for every member of `voters`.
    pub(crate) fn new(
        seed: u64,
        voters: &Voters,
        settings: impl Fn(VoterId) -> ReplicaConfig,
    ) -> VirtualNetwork {
        let mut net = VirtualNetwork {
            now: 0,
            rng: Rng::new(seed),
            hosts: VecMap::new(),
            in_flight: std::collections::BTreeMap::new(),
            sent: 0,
            cuts: VecSet::new(),
            loss_permille: 0,
            duplicate_permille: 0,
            delay_ticks: 0,
            checker: Checker::default(),
            next_op: 1,
            batch_counts: VecMap::new(),
            drop_filter: |_| false,
        };
        for id in voters.members() {
            net.add(settings(id), StoredState::bootstrap(voters.clone(), Vec::new()));
        }
        net
    }

    pub(crate) fn add(&mut self, config: ReplicaConfig, disk: StoredState) {
        let id = config.id;
        let host = Host {
            config,
            replica: None,
            incarnation: 0,
            disk,
            writes: VecDeque::new(),
            disk_ticks: 0,
            disk_stuck: false,
            state: Vec::new(),
            applied: 0,
            reads: VecMap::new(),
            completed_reads: Vec::new(),
            lost_reads: Vec::new(),
        };
        self.hosts.insert(id, host);
        self.restart(id);
    }

    pub(crate) fn restart(&mut self, id: VoterId) {
        let host = self.hosts.get_mut(&id).expect("a known host");
        host.incarnation += 1;
        host.state.clear();
        host.applied = host.disk.snapshot.index;
        host.reads.clear();
        let replica = Replica::start(host.config.clone(), host.disk.clone());
        host.replica = Some(replica.expect("a store written by a replica starts again"));
        self.drain_outputs(id);
    }

    /// Power off. The first `survive` pending batches reach the disk, the others are lost.
    pub(crate) fn crash(&mut self, id: VoterId, survive: usize) {
        let host = self.hosts.get_mut(&id).expect("a known host");
        host.replica = None;
        for (_, _, writes) in host.writes.drain(..).take(survive) {
            host.disk.write(&writes);
        }
    }

    #[track_caller]
    pub(crate) fn assert_no_violation(&self) {
        assert_eq!(self.checker.violation, None);
    }

    pub(crate) fn pending_writes(&self, id: VoterId) -> usize {
        self.hosts[&id].writes.len()
    }

    /// Calls the replica of a host that is up, then handles its outputs.
    pub(crate) fn with_replica<T>(
        &mut self,
        id: VoterId,
        call: impl FnOnce(&mut Replica) -> T,
    ) -> Option<T> {
        let result = call(self.hosts.get_mut(&id)?.replica.as_mut()?);
        self.drain_outputs(id);
        Some(result)
    }

    pub(crate) fn replica(&self, id: VoterId) -> &Replica {
        self.hosts[&id].replica.as_ref().expect("the host is up")
    }

    pub(crate) fn running(&self) -> Vec<VoterId> {
        self.hosts.iter().filter(|(_, host)| host.replica.is_some()).map(|(id, _)| *id).collect()
    }

    /// The replicas that claim to lead, highest term last.
    pub(crate) fn leaders(&self) -> Vec<VoterId> {
        let mut found: Vec<(u64, VoterId)> = self
            .hosts
            .iter()
            .filter_map(|(id, host)| host.replica.as_ref().map(|replica| (id, replica)))
            .filter(|(_, replica)| replica.is_leader())
            .map(|(id, replica)| (replica.term(), *id))
            .collect();
        found.sort();
        found.into_iter().map(|(_, id)| id).collect()
    }

    /// Proposes the next operation; returns its number if it was accepted.
    pub(crate) fn propose(&mut self, id: VoterId) -> Option<u64> {
        let op = self.next_op;
        let accepted =
            self.with_replica(id, |replica| replica.propose(op.to_le_bytes().to_vec()))?.is_ok();
        self.next_op += u64::from(accepted);
        accepted.then_some(op)
    }

    /// Requests a read; true if it was accepted.
    pub(crate) fn read(&mut self, id: VoterId) -> bool {
        let context = self.next_op;
        self.next_op += 1;
        let floor = self.checker.committed();
        let Some(host) = self.hosts.get_mut(&id) else { return false };
        let Some(replica) = host.replica.as_mut() else { return false };
        let accepted = replica.read(context).is_ok();
        if accepted {
            host.reads.insert(context, floor);
        }
        self.drain_outputs(id);
        accepted
    }

    /// Takes a snapshot of the host's state machine as it is.
    pub(crate) fn snapshot(&mut self, id: VoterId) {
        let host = &self.hosts[&id];
        let data: Vec<u8> = host.state.iter().flat_map(|op| op.to_le_bytes()).collect();
        let applied = host.applied;
        self.with_replica(id, |replica| {
            // Refused if nothing new was applied, which is fine.
            let _ = replica.take_snapshot(applied, data);
        });
    }

    pub(crate) fn cut(&mut self, a: VoterId, b: VoterId) {
        self.cuts.insert((a, b));
        self.cuts.insert((b, a));
    }

    pub(crate) fn isolate(&mut self, id: VoterId) {
        for other in self.hosts.keys().copied().collect::<Vec<_>>() {
            self.cut(id, other);
        }
    }

    pub(crate) fn tick(&mut self) {
        self.now += 1;
        self.deliver();
        for id in self.running() {
            self.complete_writes(id);
            self.drain_outputs(id);
            self.with_replica(id, Replica::tick);
        }
        self.deliver();
    }

    pub(crate) fn run(&mut self, ticks: u64) {
        for _ in 0..ticks {
            self.tick();
        }
    }

    /// Ticks until `done`, at most `limit` times; true when it was reached.
    pub(crate) fn run_until(&mut self, limit: u64, done: impl Fn(&VirtualNetwork) -> bool) -> bool {
        for _ in 0..limit {
            if done(self) {
                return true;
            }
            self.tick();
        }
        done(self)
    }

    /// Ticks until there is a leader; panics if there is none.
    pub(crate) fn elect(&mut self) -> VoterId {
        assert!(
            self.run_until(400, |net| !net.leaders().is_empty()),
            "nobody leads after 400 ticks"
        );
        *self.leaders().last().expect("there is a leader")
    }

    /// Injects a message as if it had arrived.
    pub(crate) fn inject(&mut self, message: RaftMessage) {
        self.with_replica(message.to, |replica| replica.receive(message).is_ok());
    }

    fn deliver(&mut self) {
        while let Some(entry) =
            self.in_flight.first_entry().filter(|entry| entry.key().0 <= self.now)
        {
            let message = entry.remove();
            if !self.cuts.contains(&(message.from, message.to)) {
                self.inject(message);
            }
        }
    }

    fn send(&mut self, message: RaftMessage) {
        if (self.drop_filter)(&message) || self.rng.chance_permille(self.loss_permille) {
            return;
        }
        let copies = 1 + u64::from(self.rng.chance_permille(self.duplicate_permille));
        for _ in 0..copies {
            let due = self.now + self.rng.below(self.delay_ticks + 1);
            self.sent += 1;
            self.in_flight.insert((due, self.sent), message.clone());
        }
    }

    /// Completes the writes that are due on one disk. Returns true if there were any.
    fn complete_writes(&mut self, id: VoterId) -> bool {
        let now = self.now;
        let host = self.hosts.get_mut(&id).expect("a known host");
        let Some(replica) = host.replica.as_mut() else { return false };
        let mut completed = false;
        while !host.disk_stuck && host.writes.front().is_some_and(|(due, _, _)| *due <= now) {
            let (_, n, writes) = host.writes.pop_front().expect("the queue is not empty");
            host.disk.write(&writes);
            replica.persisted(n);
            completed = true;
        }
        completed
    }

    /// Handles the replica's outputs until there are no more.
    fn drain_outputs(&mut self, id: VoterId) {
        loop {
            let host = self.hosts.get_mut(&id).expect("a known host");
            let Some(replica) = host.replica.as_mut() else { return };
            let outputs = replica.drain();
            for out in &outputs {
                self.checker.hash_output(self.now, id, out);
            }
            for out in outputs {
                self.handle_output(id, out);
            }
            if !self.complete_writes(id) {
                return;
            }
        }
    }

    fn handle_output(&mut self, id: VoterId, out: ReplicaOutput) {
        let host = self.hosts.get_mut(&id).expect("a known host");
        match out {
            ReplicaOutput::Persist { n, writes } => {
                *self.batch_counts.entry(id).or_default() += 1;
                let earliest = host.writes.back().map_or(self.now, |(due, _, _)| *due);
                let due = earliest.max(self.now + self.rng.below(host.disk_ticks + 1));
                host.writes.push_back((due, n, writes));
            }
            ReplicaOutput::Send { to, message } => {
                assert_eq!(to, message.to);
                self.checker.on_message(&message, host.incarnation);
                self.send(message);
            }
            ReplicaOutput::Committed { index, term, payload } => {
                self.checker.require(
                    index == host.applied + 1,
                    ViolationKind::SkippedEntry,
                    || format!("{id} skipped from {} to {index}", host.applied),
                );
                host.applied = index;
                if let Payload::Data(data) = &payload {
                    host.state.push(decode_op(data));
                }
                self.checker.on_committed(id, index, term, payload);
            }
            ReplicaOutput::Restored(snapshot) => {
                host.applied = snapshot.index;
                host.state = snapshot.data.chunks(8).map(decode_op).collect();
                self.checker.on_restored(id, &snapshot, &host.state);
            }
            ReplicaOutput::Role { term, leader, is_leader } => {
                if is_leader {
                    assert_eq!(leader, Some(id));
                    self.checker.on_leader(term, id, host.incarnation);
                }
            }
            ReplicaOutput::ReadReady { context, index } => {
                let floor = host.reads.remove(&context);
                self.checker.on_read(id, context, index, floor, host.applied);
                host.completed_reads.push(context);
            }
            ReplicaOutput::ReadLost { context } => {
                host.reads.remove(&context);
                host.lost_reads.push(context);
            }
        }
    }
}

fn decode_op(bytes: &[u8]) -> u64 {
    u64::from_le_bytes(bytes.try_into().expect("operations are 8 bytes"))
}
