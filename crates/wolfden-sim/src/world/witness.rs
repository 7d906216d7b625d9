//! The service's side of a quorum device: the witness's store, with rules R1, R2, R3 and R6 of
//! docs/internals/witness.md.
//!
//! As in the service, pending work is batched: everything is written with one flush, ownership is
//! re-read, and only then is anything sent. Both operations take time. A frozen service does none
//! of this, but writes it already issued still reach the device. If the ownership file names
//! another epoch or is unreadable, the instance stops at once and nothing is acknowledged.

use std::collections::VecDeque;

use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::replica::{StoredState, VoterId, Write};
use wolfden_engine::{DeviceRecord, Event, PeerMessage, WitnessRefusal};

use super::World;
use super::events::SimEvent;
use super::invariant_facts::Fact;
use crate::machine::Machine;
use crate::quorum_device::{Epoch, Folder, FolderId};
use crate::raft_log;
use crate::sabotage::Sabotage;

/// The retry interval for work that a frozen service cannot do.
const FROZEN_RETRY_INTERVAL: Millis = Millis(20);
/// Device accesses needed to copy a store: read, write, rename, open.
const COPY_ACCESSES: u64 = 4;

/// The witness's store as a service holds it.
#[derive(Clone, Debug)]
pub struct HostedWitness {
    /// Identifies this instance.
    pub number: u64,
    pub folder: FolderId,
    /// The witness's voter id.
    pub voter: VoterId,
    /// The ownership that was taken; `None` before that.
    pub epoch: Option<Epoch>,
    /// Which store of the device it writes to: that of its own epoch.
    store_epoch: u64,
    /// The last commit index reported to the invariants.
    recorded_commit: u64,
    queue: VecDeque<Task>,
    batch: Option<Batch>,
    is_busy: bool,
}

/// Tasks that share one flush and one ownership check.
#[derive(Clone, Debug)]
struct Batch {
    tasks: Vec<Task>,
    /// Its writes, if any, are on the device; the ownership check is still to come.
    is_written: bool,
}

/// A queued operation on the witness's store.
///
/// `copied` is `None` until the previous store has been read, and `Some(None)` if there was none.
#[derive(Clone, Debug)]
enum Task {
    /// Raise the epoch.
    RaiseEpoch { round: u64, may_create: bool, copied: Option<Option<StoredState>> },
    /// Copy the newest store and open the copy.
    CopyStore { round: u64, may_create: bool, copied: Option<Option<StoredState>> },
    /// Write, check ownership, then report it as durable.
    Flush { n: u64, writes: Vec<Write> },
    /// Check, then send.
    Send { to: NodeId, message: Box<PeerMessage> },
    /// Write the host heartbeat, check, read the grace requests.
    Check { heartbeat: DeviceRecord },
}

/// An `Effect::WitnessPoll` on its way to the device.
#[derive(Clone, Copy, Debug)]
pub(super) struct DevicePoll {
    request: DeviceRecord,
    folder: FolderId,
    voter: VoterId,
    requests_grace: bool,
}

impl Task {
    fn is_flush(&self) -> bool {
        matches!(self, Task::Flush { .. })
    }

    fn heartbeat(&self) -> Option<DeviceRecord> {
        if let Task::Check { heartbeat } = self { Some(*heartbeat) } else { None }
    }

    /// Whether a sabotage disables the ownership check before this task.
    fn is_unchecked(&self, sabotage: Sabotage) -> bool {
        let is_disabled = match self {
            Task::RaiseEpoch { .. } | Task::CopyStore { .. } => false,
            Task::Flush { .. } => sabotage.witness_flushes_unchecked,
            Task::Send { .. } => sabotage.witness_sends_unchecked,
            Task::Check { .. } => sabotage.witness_check_passes,
        };
        is_disabled || sabotage.witness_ignores_failed_check
    }
}

impl World {
    /// `Effect::WitnessTake`.
    pub(super) fn witness_take(
        &mut self,
        node: NodeId,
        round: u64,
        device: Guid,
        voter: VoterId,
        may_create: bool,
    ) {
        let Some(folder) = self.witness_folder(node, device, voter) else { return };
        self.counters.hosted_witnesses += 1;
        let witness = HostedWitness {
            number: self.counters.hosted_witnesses,
            folder,
            voter,
            epoch: None,
            store_epoch: 0,
            recorded_commit: 0,
            queue: VecDeque::from([Task::RaiseEpoch { round, may_create, copied: None }]),
            batch: None,
            is_busy: false,
        };

        self.witness_end(node);
        let Some(machine) = self.machines.get_mut(&node) else { return };
        machine.hosted_witness = Some(witness);
        self.start_next_witness_task(node);
    }

    /// `Effect::WitnessPersist`.
    pub(super) fn witness_persist(&mut self, node: NodeId, epoch: u64, n: u64, writes: Vec<Write>) {
        self.enqueue_witness_task(node, epoch, Task::Flush { n, writes });
    }

    /// `Effect::WitnessSend`.
    pub(super) fn witness_send(
        &mut self,
        node: NodeId,
        epoch: u64,
        to: NodeId,
        message: PeerMessage,
    ) {
        self.enqueue_witness_task(node, epoch, Task::Send { to, message: Box::new(message) });
    }

    /// `Effect::WitnessCheck`.
    pub(super) fn witness_check(&mut self, node: NodeId, epoch: u64, heartbeat: DeviceRecord) {
        self.enqueue_witness_task(node, epoch, Task::Check { heartbeat });
    }

    /// `Effect::WitnessPoll`.
    pub(super) fn witness_poll(
        &mut self,
        node: NodeId,
        resource: Guid,
        voter: VoterId,
        stamp: Time,
        requests_grace: bool,
    ) {
        let Some(folder) = self.witness_folder(node, resource, voter) else { return };
        let Some(machine) = self.machines.get(&node) else { return };
        let request = DeviceRecord {
            node,
            voter: machine.voter,
            incarnation: machine.incarnation,
            stamp,
            lacks_majority: false,
        };
        let at = self.now + self.access_time(node, resource);
        self.schedule(at, SimEvent::Poll(DevicePoll { request, folder, voter, requests_grace }));
    }

    /// Executes a poll on the device, and delivers the result after another access time.
    pub(super) fn poll_device(&mut self, poll: DevicePoll) {
        let DevicePoll { request, folder, voter, requests_grace } = poll;
        let DeviceRecord { node, incarnation, stamp, .. } = request;
        let resource = folder.device;
        let Some(machine) = self.machines.get(&node) else { return };

        // Half of the time, the process was frozen just before it wrote.
        if machine.frozen && stamp.0.is_multiple_of(2) {
            self.schedule(self.now + FROZEN_RETRY_INTERVAL, SimEvent::Poll(poll));
            return;
        }

        let lineage = machine.lineage;
        let records = self
            .reachable_folder_mut(node, folder)
            .map(|folder| folder.poll((lineage, voter), requests_grace.then_some(request)));

        let event = Box::new(Event::WitnessPolled { resource, voter, stamp, records });
        let at = self.now + self.access_time(node, resource);
        self.schedule(at, SimEvent::Deliver { node, incarnation, event });
    }

    /// `Effect::WitnessEnd`.
    pub(super) fn witness_end(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let lineage = machine.lineage;
        let Some(witness) = machine.hosted_witness.take() else { return };

        // A write in flight is not cancelled: the writer thread learns of the end afterwards.
        let in_flight = witness.batch.filter(|batch| witness.is_busy && !batch.is_written);
        if let Some(batch) = in_flight
            && !self.devices[&witness.folder.device].is_full
            && let Some(folder) = self.reachable_folder_mut(node, witness.folder)
            && let Some(stored) = folder.store_mut((lineage, witness.voter), witness.store_epoch)
        {
            write_all(stored, &batch.tasks);
        }
    }

    fn enqueue_witness_task(&mut self, node: NodeId, epoch: u64, task: Task) {
        let witness = self.machines.get_mut(&node).and_then(|m| m.hosted_witness.as_mut());
        let Some(witness) = witness.filter(|h| h.epoch.is_some_and(|e| e.number == epoch)) else {
            return;
        };
        witness.queue.push_back(task);
        self.start_next_witness_task(node);
    }

    /// Starts the next task, or runs it at once if it takes no time.
    fn start_next_witness_task(&mut self, node: NodeId) {
        loop {
            let Some(machine) = self.machines.get_mut(&node) else { return };
            let incarnation = machine.incarnation;
            let Some(witness) = machine.hosted_witness.as_mut().filter(|h| !h.is_busy) else {
                return;
            };

            let is_takeover = matches!(
                witness.queue.front(),
                Some(Task::RaiseEpoch { .. } | Task::CopyStore { .. })
            );
            let is_copy = matches!(
                witness.queue.front(),
                Some(Task::CopyStore { .. } | Task::RaiseEpoch { copied: Some(_), .. })
            );

            if witness.batch.is_none() && !is_takeover && !witness.queue.is_empty() {
                let tasks = Vec::from(std::mem::take(&mut witness.queue));
                let is_written = !tasks.iter().any(Task::is_flush);
                let heartbeat = tasks.iter().rev().find_map(Task::heartbeat);
                let folder = witness.folder;
                witness.batch = Some(Batch { tasks, is_written });
                if let Some(heartbeat) = heartbeat
                    && let Some(epoch) = witness.epoch
                {
                    // The host heartbeat is written first; the ownership is read some time later.
                    let Some(folder) = self.reachable_folder_mut(node, folder) else {
                        self.lose_witness(node, "the quorum device cannot be reached");
                        return;
                    };
                    folder.write_heartbeat(epoch.number, heartbeat);
                    continue;
                }
            }
            if witness.batch.is_none() && !is_takeover {
                return;
            }

            let device = witness.folder.device;
            let number = witness.number;
            let batch = witness.batch.as_ref();
            let is_flush_pending = batch.is_some_and(|b| !b.is_written);
            let has_flush = batch.is_some_and(|b| b.tasks.iter().any(Task::is_flush));
            let is_slow = self.devices.get(&device).is_some_and(|d| d.max_latency_ms > 0)
                || self.is_device_distant(node, device);
            if !is_takeover && !has_flush && !is_slow {
                self.run_witness_task(node);
                continue;
            }

            let mut wait = self.access_time(node, device);
            if is_copy {
                for _ in 1..COPY_ACCESSES {
                    wait.0 += self.access_time(node, device).0;
                }
            }
            if is_flush_pending {
                let rates = self.storm.fault_rates;
                let flush_ms = self.random.devices.between(rates.min_disk_ms, rates.max_disk_ms);
                wait = wait.max(Millis(flush_ms));
            }

            if let Some(witness) = self.hosted_witness_mut(node) {
                witness.is_busy = true;
            }
            self.schedule(self.now + wait, SimEvent::Witness { node, incarnation, number });
            return;
        }
    }

    /// Completes the task in progress.
    pub(super) fn finish_witness_task(&mut self, node: NodeId, number: u64) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let is_responsive = machine.is_responsive();
        let incarnation = machine.incarnation;
        let Some(witness) = machine.hosted_witness.as_mut().filter(|h| h.number == number) else {
            return;
        };

        // While the service is frozen, a flush has either already been sent to the device, or is
        // written after the thaw. The parity of `number` picks one case, so that both are
        // simulated. All other tasks need a running process.
        let is_with_device = witness.batch.as_ref().is_some_and(|b| !b.is_written)
            && witness.number.is_multiple_of(2);
        if !is_responsive && !is_with_device {
            self.schedule(
                self.now + FROZEN_RETRY_INTERVAL,
                SimEvent::Witness { node, incarnation, number },
            );
            return;
        }

        witness.is_busy = false;
        self.run_witness_task(node);
        self.start_next_witness_task(node);
    }

    fn run_witness_task(&mut self, node: NodeId) {
        let Some(witness) = self.hosted_witness_mut(node) else { return };
        match witness.batch.take() {
            Some(batch) if batch.is_written => self.complete_witness_batch(node, batch.tasks),
            Some(batch) => self.flush_witness_batch(node, batch.tasks),
            None => self.advance_witness_takeover(node),
        }
    }

    /// The next step of taking the witness over.
    fn advance_witness_takeover(&mut self, node: NodeId) {
        let sabotage = self.sabotage;
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let incarnation = machine.incarnation;
        let lineage = machine.lineage;
        let Some(witness) = machine.hosted_witness.as_mut() else { return };
        let Some(task) = witness.queue.pop_front() else { return };
        let id = witness.folder;
        let epoch = witness.epoch;
        let voter = (lineage, witness.voter);

        match (task, self.reachable_folder_mut(node, id)) {
            (Task::RaiseEpoch { round, .. } | Task::CopyStore { round, .. }, None) => {
                self.refuse_witness_takeover(
                    node,
                    round,
                    WitnessRefusal::Unusable,
                    "the quorum device cannot be reached".to_owned(),
                );
            }
            (Task::RaiseEpoch { round, .. }, Some(folder))
                if let Some(newer) = folder.superseding(lineage)
                    && !sabotage.witness_ignores_lineage =>
            {
                let text = "a cluster in which quorum was forced later has used the witness";
                self.change_machine(node, |machine| machine.witness_lineage = newer);
                self.refuse_witness_takeover(
                    node,
                    round,
                    WitnessRefusal::Superseded(newer),
                    text.to_owned(),
                );
            }
            (Task::RaiseEpoch { round, may_create, copied: None }, Some(folder))
                if sabotage.witness_copies_first =>
            {
                let copied =
                    Some(folder.newest_store(voter, u64::MAX).map(|(_, stored)| stored.clone()));
                if let Some(witness) = self.hosted_witness_mut(node) {
                    witness.queue.push_front(Task::RaiseEpoch { round, may_create, copied });
                }
            }
            (Task::RaiseEpoch { round, may_create, copied }, Some(folder)) => {
                let number = folder.raise_epoch(node, incarnation, lineage);
                // The copy starts now; writes that a previous host still has in flight are not in
                // it.
                let copied = copied.or_else(|| {
                    Some(folder.newest_store(voter, number).map(|(_, stored)| stored.clone()))
                });
                let wipe_count = self.devices[&id.device].wipe_count;
                self.output.facts.push(Fact::TookWitness { node, folder: id, wipe_count, lineage });
                if let Some(witness) = self.hosted_witness_mut(node) {
                    witness.epoch = Some(Epoch { number, node, incarnation });
                    witness.queue.push_front(Task::CopyStore { round, may_create, copied });
                }
            }
            (Task::CopyStore { round, may_create, copied }, Some(folder)) => {
                let epoch = epoch.expect("it is raised before the store is copied");
                let number = epoch.number;
                let taken = folder.complete_takeover(epoch, voter, copied.flatten(), may_create);
                let (stored, previous_heartbeat) = match taken {
                    Ok(taken) => taken,
                    Err(reason) => {
                        let text = match reason {
                            WitnessRefusal::Missing => {
                                format!("there is no store of {} on the device", voter.1)
                            }
                            _ => "another node has taken the quorum device meanwhile".to_owned(),
                        };
                        self.refuse_witness_takeover(node, round, reason, text);
                        return;
                    }
                };

                let previous = folder.newest_store(voter, number).map(|(key, _)| key);
                let shared_store = previous.filter(|_| sabotage.witness_shares_store);
                if let Some(stores) = shared_store.and(folder.stores.get_mut(&voter)) {
                    stores.remove(&number);
                }
                if let Some(witness) = self.hosted_witness_mut(node) {
                    witness.store_epoch = shared_store.unwrap_or(number);
                }

                self.deliver_event(
                    node,
                    Event::WitnessTaken {
                        round,
                        epoch: number,
                        stored: Box::new(stored),
                        previous_heartbeat,
                    },
                );
            }
            (Task::Flush { .. } | Task::Send { .. } | Task::Check { .. }, _) => {
                unreachable!("these tasks run in batches")
            }
        }
    }

    /// Writes the whole batch with one flush.
    fn flush_witness_batch(&mut self, node: NodeId, tasks: Vec<Task>) {
        let Some(machine) = self.machines.get(&node) else { return };
        let lineage = machine.lineage;
        let Some(witness) = machine.hosted_witness.as_ref() else { return };
        let id = witness.folder;
        let voter = (lineage, witness.voter);
        let key = witness.store_epoch;
        let recorded_commit = witness.recorded_commit;
        let device = &self.devices[&id.device];
        let is_full = device.is_full;
        // A share stores only log positions, so there are no payloads to compare.
        let has_data = device.kind == wolfden_api::Witness::Disk;

        let Some(folder) = self.reachable_folder_mut(node, id) else {
            self.lose_witness(node, "the quorum device cannot be reached");
            return;
        };

        if is_full {
            self.lose_witness(node, "the quorum device is full");
            return;
        }

        let Some(stored) = folder.store_mut(voter, key) else {
            self.lose_witness(node, "the store is gone from the device");
            return;
        };

        write_all(stored, &tasks);
        let commit = stored.hard_state.commit;
        let entries =
            (recorded_commit + 1..=commit).filter_map(|index| raft_log::entry(stored, index));
        let entries: Vec<_> =
            entries.map(|e| (e.index, e.term, has_data.then(|| raft_log::digest(e)))).collect();
        for (index, term, digest) in entries {
            self.output.facts.push(Fact::Committed { node, lineage, index, term, digest });
        }

        if let Some(witness) = self.hosted_witness_mut(node) {
            witness.recorded_commit = recorded_commit.max(commit);
            witness.batch = Some(Batch { tasks, is_written: true });
        }
    }

    /// Re-reads the ownership, then sends the acknowledgements and messages that waited for it (R2
    /// and R3 of docs/internals/witness.md).
    fn complete_witness_batch(&mut self, node: NodeId, tasks: Vec<Task>) {
        let sabotage = self.sabotage;
        let Some(witness) = self.hosted_witness_mut(node) else { return };
        let id = witness.folder;
        let epoch = witness.epoch;

        let Some(folder) = self.reachable_folder_mut(node, id) else {
            self.lose_witness(node, "the quorum device cannot be reached");
            return;
        };
        let is_owned = epoch.is_some_and(|epoch| folder.is_owned(epoch));
        if !is_owned && !tasks.iter().all(|task| task.is_unchecked(sabotage)) {
            self.lose_witness(node, "another node owns the quorum device");
            return;
        }

        let epoch = epoch.map_or(0, |e| e.number);
        let requests: Vec<DeviceRecord> = folder.grace_requests.values().copied().collect();
        for task in tasks {
            match task {
                Task::RaiseEpoch { .. } | Task::CopyStore { .. } => {
                    unreachable!("takeover tasks are never batched")
                }
                Task::Flush { n, .. } => {
                    self.deliver_event(node, Event::WitnessPersisted { epoch, n })
                }
                Task::Send { to, message } if to == node => {
                    self.deliver_event(node, Event::Peer { from: node, message: *message });
                }
                Task::Send { to, message } => self.send(node, to, *message),
                Task::Check { heartbeat } => {
                    self.deliver_event(
                        node,
                        Event::WitnessChecked {
                            epoch,
                            stamp: heartbeat.stamp,
                            grace_requests: requests.clone(),
                        },
                    );
                }
            }
        }
    }

    fn refuse_witness_takeover(
        &mut self,
        node: NodeId,
        round: u64,
        reason: WitnessRefusal,
        text: String,
    ) {
        self.witness_end(node);
        self.deliver_event(node, Event::WitnessRefused { round, reason, text });
    }

    /// Stops the hosted witness at once and drops its queued tasks (R6 of
    /// docs/internals/witness.md).
    fn lose_witness(&mut self, node: NodeId, text: &str) {
        let Some(witness) = self.machines.get_mut(&node).and_then(|m| m.hosted_witness.take())
        else {
            return;
        };
        let epoch = witness.epoch.map_or(0, |e| e.number);
        self.deliver_event(node, Event::WitnessLost { epoch, text: text.to_owned() });
    }

    /// Where a node's state says that the store of a witness is. `None` if the voter was replaced
    /// since, in which case the engine no longer waits for an answer.
    fn witness_folder(&mut self, node: NodeId, device: Guid, voter: VoterId) -> Option<FolderId> {
        self.ensure_device(node, device);
        let witness = self.machines.get(&node)?.engine.as_ref()?.state().quorum.witness.as_ref();
        let location = &witness.filter(|witness| witness.voter == voter)?.location;
        Some(FolderId { device, index: self.devices.get_mut(&device)?.folder_index(location) })
    }

    /// Copies the witness's files, as an administrator may do before moving it.
    pub(crate) fn copy_witness_folder(&mut self) {
        let Some(witness) = self.newest_state().and_then(|state| state.quorum.witness.clone())
        else {
            return;
        };
        if let Some(device) = self.devices.get_mut(&witness.resource) {
            let index = device.folder_index(&witness.location);
            device.copied_folder = Some(device.folders[index].1.clone());
        }
    }

    fn reachable_folder_mut(&mut self, node: NodeId, id: FolderId) -> Option<&mut Folder> {
        if !self.can_reach_device(node, id.device) {
            return None;
        }
        Some(&mut self.devices.get_mut(&id.device)?.folders.get_mut(id.index)?.1)
    }

    fn hosted_witness_mut(&mut self, node: NodeId) -> Option<&mut HostedWitness> {
        self.machines.get_mut(&node)?.hosted_witness.as_mut()
    }

    /// Delivers an event to this machine's engine, once the current step has ended.
    fn deliver_event(&mut self, node: NodeId, event: Event) {
        let Some(incarnation) = self.machines.get(&node).map(|m: &Machine| m.incarnation) else {
            return;
        };
        self.schedule(self.now, SimEvent::Deliver { node, incarnation, event: Box::new(event) });
    }
}

fn write_all(stored: &mut StoredState, tasks: &[Task]) {
    for task in tasks {
        if let Task::Flush { writes, .. } = task {
            stored.write(writes);
        }
    }
}
