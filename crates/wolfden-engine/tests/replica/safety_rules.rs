//! The nine rules of docs/internals/raft.md (and one more), each in a test of its own.

use wolfden_engine::replica::{
    EntryBody, LogEntry, MAX_HELD_MESSAGES, MAX_UNPERSISTED, MessageError, MessageKind, Payload,
    RaftMessage, Replica, ReplicaConfig, ReplicaOutput, ReplicaRefusal, Sabotage, StoredState,
    VoterChange, VoterId, Voters, Write,
};

use crate::replica::virtual_network::VirtualNetwork;
use crate::replica::virtual_network::invariant_checker::ViolationKind;

const A: VoterId = VoterId(1);
const B: VoterId = VoterId(2);
const C: VoterId = VoterId(3);
const W: VoterId = VoterId(9);

fn node_config(id: VoterId) -> ReplicaConfig {
    ReplicaConfig { tail_entries: 5, ..ReplicaConfig::node(id, 7) }
}

fn new_network(voters: &[u64], learners: &[u64]) -> VirtualNetwork {
    VirtualNetwork::new(7, &Voters::new(voters, learners), node_config)
}

/// Makes `id` the leader, and waits until its log is committed.
fn make_leader(net: &mut VirtualNetwork, id: VoterId) {
    for _ in 0..400 {
        if net.leaders() == [id] && net.replica(id).committed() == net.replica(id).last_index() {
            return;
        }
        net.with_replica(id, Replica::campaign);
        if let Some(other) = net.leaders().last().copied().filter(|other| *other != id) {
            net.with_replica(other, |replica| replica.transfer(id).is_ok());
        }
        net.tick();
    }
    panic!("{id} does not become leader");
}

fn kinds_sent(outputs: &[ReplicaOutput]) -> Vec<MessageKind> {
    outputs
        .iter()
        .filter_map(|out| match out {
            ReplicaOutput::Send { message, .. } => Some(message.kind),
            _ => None,
        })
        .collect()
}

/// Starts a sole voter with one learner and lets it campaign; returns it with its outputs.
fn campaign_as_sole_voter(sabotage: Sabotage) -> (Replica, Vec<ReplicaOutput>) {
    let voters = Voters::new(&[W.0], &[A.0]);
    let config = ReplicaConfig { sabotage, ..node_config(W) };
    let mut replica = Replica::start(config, StoredState::bootstrap(voters, Vec::new()))
        .expect("the store is valid");
    replica.drain();
    replica.campaign();
    let outputs = replica.drain();
    (replica, outputs)
}

#[test]
fn rule_1_sole_voter_sends_nothing_until_its_term_is_durable() {
    let (mut replica, outputs) = campaign_as_sole_voter(Sabotage::default());
    assert_eq!(kinds_sent(&outputs), [], "nothing leaves before term 2 is durable");
    assert!(!replica.is_leader() && replica.leader().is_none());
    assert!(matches!(replica.propose(vec![1]), Err(ReplicaRefusal::NotLeader { leader: None })));
    assert!(replica.is_waiting_for_disk() && !replica.can_take_proposals());
    replica.persisted(replica.unpersisted());
    let outputs = replica.drain();
    assert!(kinds_sent(&outputs).contains(&MessageKind::Append));
    assert!(replica.is_leader() && replica.can_take_proposals());

    let (replica, outputs) =
        campaign_as_sole_voter(Sabotage { send_before_durable: true, ..Sabotage::default() });
    assert!(replica.is_leader());
    assert_eq!(kinds_sent(&outputs), [MessageKind::Append], "the sabotage disables the rule");
}

#[test]
fn leader_sends_entries_before_they_are_durable() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    net.hosts.get_mut(&A).unwrap().disk_stuck = true;
    let op = net.propose(A).expect("A leads");
    net.run(3);
    assert_eq!(net.hosts[&B].state, [op], "B and C are a majority without A's disk");
    assert_eq!(net.hosts[&A].state, [], "A has not got it on its own disk");
    assert_eq!(net.replica(A).unpersisted(), 1);
    net.hosts.get_mut(&A).unwrap().disk_stuck = false;
    net.run(1);
    assert_eq!(net.hosts[&A].state, [op]);
    net.assert_no_violation();
}

#[test]
fn rule_2_leader_cannot_demote_or_remove_itself() {
    let mut net = new_network(&[1, 2], &[]);
    make_leader(&mut net, A);
    for change in [VoterChange::Demote(A), VoterChange::Remove(A)] {
        assert_eq!(
            net.with_replica(A, |a| a.change_voters(change)),
            Some(Err(ReplicaRefusal::Leader(A)))
        );
    }
}

/// The former leader's demotion of B is committed by B itself, as leader: B resigns, and meanwhile
/// serves nothing.
fn net_with_demoted_leader(change: VoterChange) -> VirtualNetwork {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    net.run(10);
    // The change reaches every replica, but none learns that it is committed.
    net.drop_filter = |message| message.kind == MessageKind::AppendResponse;
    net.with_replica(A, |a| a.change_voters(change)).expect("A is up").expect("A leads");
    net.run(1);
    net.crash(A, usize::MAX);
    net.drop_filter = |message| message.kind == MessageKind::TimeoutNow;
    for _ in 0..60 {
        net.with_replica(B, Replica::campaign);
        net.tick();
        if !net.replica(B).voters().voters.contains(&B) {
            return net;
        }
        assert!(!net.leaders().contains(&C), "the test needs B to win");
    }
    panic!("B never applied its demotion");
}

#[test]
fn rule_2_a_demoted_leader_serves_nothing_and_resigns() {
    let mut net = net_with_demoted_leader(VoterChange::Demote(B));
    let term = net.replica(B).term();
    assert!(!net.replica(B).is_leader());
    assert_eq!(net.replica(B).leader(), None, "B still leads in raft-rs, but does not report it");
    assert!(!net.read(B));
    assert_eq!(net.propose(B), None);
    // The demoted leader's leadership transfer is dropped; after a lease it steps down and C is
    // elected.
    net.restart(A);
    assert!(net.run_until(120, |net| net.leaders().iter().any(|id| *id != B)));
    assert!(net.replica(B).term() > term);
    let leader = net.elect();
    let op = net.propose(leader).expect("just elected");
    assert!(net.run_until(60, |net| net.hosts[&B].state.contains(&op)), "B follows as a learner");
    net.assert_no_violation();
}

#[test]
fn rule_2_a_removed_leader_steps_down_at_once() {
    let mut net = net_with_demoted_leader(VoterChange::Remove(B));
    assert_eq!(net.replica(B).leader(), None);
    assert_eq!(net.replica(B).matched(B), None, "it is a follower now");
    net.restart(A);
    assert!(net.run_until(120, |net| !net.leaders().is_empty()));
    net.assert_no_violation();
}

#[test]
fn rule_2_disabled_allows_stale_reads() {
    let sabotage = Sabotage { serve_as_non_voter: true, ..Sabotage::default() };
    let mut net = VirtualNetwork::new(7, &Voters::new(&[1, 2], &[]), |id| ReplicaConfig {
        sabotage,
        ..node_config(id)
    });
    make_leader(&mut net, A);
    net.run(10);
    net.with_replica(A, |a| a.change_voters(VoterChange::Demote(A)))
        .unwrap()
        .expect("the sabotage allows it");
    net.run(5);
    net.cut(A, B);
    wait_until_leader(&mut net, B);
    net.propose(B).expect("B leads alone");
    net.run(2);
    assert!(net.leaders().contains(&A), "A still says it leads");
    net.read(A);
    assert_eq!(
        net.checker.violation.map(|violation| violation.kind),
        Some(ViolationKind::StaleRead)
    );
}

fn wait_until_leader(net: &mut VirtualNetwork, id: VoterId) {
    assert!(net.run_until(200, |net| net.leaders().contains(&id)));
}

#[test]
fn rule_3_witness_campaigns_last_but_can_lead_and_transfer() {
    let settings = |id| match id {
        W => ReplicaConfig::witness(W, 7, true),
        id => node_config(id),
    };
    let mut first: Vec<VoterId> = Vec::new();
    for seed in 0..40 {
        let config = |id| ReplicaConfig { seed, ..settings(id) };
        let mut net = VirtualNetwork::new(seed, &Voters::new(&[1, 2, W.0], &[]), config);
        first.push(net.elect());
    }
    assert!(!first.contains(&W), "nodes come first: {first:?}");
    let mut net = VirtualNetwork::new(7, &Voters::new(&[1, 2, W.0], &[]), settings);
    make_leader(&mut net, W);
    // A transfer works with equal logs, which raft-rs's priorities would prevent.
    net.with_replica(W, |w| w.transfer(A)).unwrap().expect("W leads");
    assert!(net.run_until(10, |net| net.leaders() == [A]));
    net.assert_no_violation();
}

#[test]
fn voter_that_may_not_lead_votes_but_never_campaigns() {
    let settings = |id| match id {
        W => ReplicaConfig::witness(W, 7, false),
        id => node_config(id),
    };
    let mut net = VirtualNetwork::new(7, &Voters::new(&[1, 2, W.0], &[]), settings);
    let leader = net.elect();
    let op = net.propose(leader).expect("the host leads");
    net.run(5);
    net.with_replica(leader, |l| l.transfer(W))
        .unwrap()
        .expect("the leader does not know that W may not lead");
    net.run(40);
    assert_ne!(net.leaders(), [W]);
    net.crash(leader, 0);
    let next = net.elect();
    assert!(next != W && next != leader, "the other node wins with the vote of W");
    assert!(net.run_until(20, |net| net.hosts[&next].state.contains(&op)));
    net.crash(next, 0);
    net.run(300);
    assert_eq!(net.leaders(), []);
    assert_eq!(net.replica(W).leader(), None, "it knows that nobody leads");
    assert!(!net.replica(W).quorum_active());
    net.assert_no_violation();
}

/// Adds a learner whose disk is stuck while it installs the leader's snapshot.
fn start_stuck_snapshot_install(net: &mut VirtualNetwork) -> VoterId {
    let learner = VoterId(20);
    net.add(node_config(learner), StoredState::empty());
    make_leader(net, A);
    for _ in 0..30 {
        net.propose(A);
        net.tick();
    }
    net.with_replica(A, |a| a.change_voters(VoterChange::AddLearner(learner)))
        .unwrap()
        .expect("A leads");
    net.run(30);
    net.hosts.get_mut(&learner).unwrap().disk_stuck = true;
    assert!(
        net.replica(A).snapshot_due(),
        "rule 7: the newest snapshot does not name the newcomer"
    );
    net.snapshot(A);
    assert!(!net.replica(A).snapshot_due());
    assert!(net.run_until(200, |net| net.replica(learner).is_installing()));
    learner
}

#[test]
fn rule_4_nothing_is_stepped_while_a_snapshot_is_installed() {
    let mut net = new_network(&[1, 2, 3], &[]);
    let learner = start_stuck_snapshot_install(&mut net);
    let mut heartbeat = RaftMessage::new(MessageKind::Heartbeat, A, learner, net.replica(A).term());
    heartbeat.commit = 1;
    assert_eq!(
        net.with_replica(learner, |n| n.receive(heartbeat.clone())),
        Some(Err(MessageError::Installing))
    );
    assert_eq!(
        net.with_replica(learner, |n| n.take_snapshot(1, Vec::new())),
        Some(Err(ReplicaRefusal::Installing))
    );
    assert_eq!(net.hosts[&learner].state, [], "the state is not replaced before it is durable");
    net.run(100);
    assert_eq!(net.replica(learner).applied(), 0);
    net.hosts.get_mut(&learner).unwrap().disk_stuck = false;
    let leader = net.elect();
    let op = net.propose(leader).expect("the host leads");
    assert!(net.run_until(100, |net| net.hosts[&learner].state.last() == Some(&op)));
    assert_eq!(net.hosts[&learner].state, net.hosts[&leader].state);
    net.assert_no_violation();
}

#[test]
fn rule_4_disabled_accepts_messages_during_install() {
    let sabotage = Sabotage { step_during_install: true, ..Sabotage::default() };
    let config = ReplicaConfig { sabotage, ..node_config(B) };
    for (config, expected) in [(node_config(B), Err(MessageError::Installing)), (config, Ok(()))] {
        let mut replica = Replica::start(config, StoredState::empty()).expect("the store is valid");
        let first_snapshot = StoredState::bootstrap(Voters::new(&[1, 2], &[]), Vec::new()).snapshot;
        let mut snapshot = RaftMessage::new(MessageKind::Snapshot, A, B, 2);
        snapshot.snapshot = Some(first_snapshot);
        replica.receive(snapshot).expect("the message is valid");
        replica.drain();
        let heartbeat = RaftMessage::new(MessageKind::Heartbeat, A, B, 2);
        assert_eq!(replica.receive(heartbeat), expected);
    }
}

#[test]
fn stuck_disk_keeps_memory_bounded() {
    let stored = StoredState::bootstrap(Voters::new(&[1, 2, 3], &[]), Vec::new());
    let mut replica = Replica::start(node_config(B), stored).expect("the store is valid");
    for _ in 0..MAX_HELD_MESSAGES + 500 {
        replica
            .receive(RaftMessage::new(MessageKind::Heartbeat, A, B, 2))
            .expect("the message is valid");
        assert_eq!(kinds_sent(&replica.drain()), []);
    }
    replica.persisted(1);
    assert_eq!(kinds_sent(&replica.drain()).len(), MAX_HELD_MESSAGES);

    let (mut leader, _) = campaign_as_sole_voter(Sabotage::default());
    leader.persisted(1);
    leader.drain();
    let full = (0..MAX_UNPERSISTED + 1).find_map(|_| {
        let refused = leader.propose(vec![1]).err();
        leader.drain();
        refused
    });
    assert_eq!(full, Some(ReplicaRefusal::Full));
    assert_eq!(leader.unpersisted(), MAX_UNPERSISTED);
    leader.persisted(1 + MAX_UNPERSISTED);
    leader.drain();
    assert!(leader.propose(vec![1]).is_ok());
}

#[test]
fn rule_5_reads_cost_no_writes_and_stay_ordered() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    net.run(20);
    let written = net.with_replica(A, |a| a.unpersisted()).unwrap();
    assert_eq!(written, 0);
    for id in [A, B, C] {
        net.hosts.get_mut(&id).unwrap().disk_stuck = true;
    }
    for _ in 0..200 {
        assert!(net.read(A));
        net.run(1);
    }
    assert_eq!(net.hosts[&A].completed_reads.len(), 200);
    for id in [A, B, C] {
        assert_eq!(net.replica(id).unpersisted(), 0, "{id} wrote something for a read");
    }
    // With one write pending everywhere, reads are still confirmed, by heartbeats, and no further
    // write is added.
    net.propose(A).expect("A leads");
    for _ in 0..10 {
        net.read(A);
        net.run(1);
    }
    assert_eq!(
        net.hosts[&A].completed_reads.len(),
        210,
        "heartbeat responses do not wait for the log"
    );
    for id in [A, B, C] {
        assert!(net.replica(id).unpersisted() <= 2, "{id}: {}", net.replica(id).unpersisted());
        net.hosts.get_mut(&id).unwrap().disk_stuck = false;
    }
    net.run(10);
    assert_eq!(net.hosts[&A].completed_reads.len(), 210);
    net.assert_no_violation();
}

#[test]
fn rule_6_a_lost_snapshot_is_sent_again() {
    let caught_up = |sabotage: Sabotage| {
        let settings = |id| ReplicaConfig { sabotage, ..node_config(id) };
        let mut net = VirtualNetwork::new(7, &Voters::new(&[1, 2, 3], &[]), settings);
        make_leader(&mut net, A);
        net.isolate(C);
        for _ in 0..30 {
            net.propose(A);
            net.tick();
        }
        net.snapshot(A);
        net.snapshot(B);
        net.drop_filter = |message| message.kind == MessageKind::Snapshot;
        net.cuts.clear();
        net.run(30);
        net.drop_filter = |_| false;
        net.run(200);
        net.assert_no_violation();
        net.hosts[&C].state == net.hosts[&A].state
    };
    assert!(caught_up(Sabotage::default()));
    assert!(!caught_up(Sabotage { no_snapshot_report: true, ..Sabotage::default() }));
}

#[test]
fn rule_7_snapshot_is_sent_only_to_its_members() {
    let learner = VoterId(20);
    let snapshots_sent = |sabotage: Sabotage| {
        let settings = |id| ReplicaConfig { sabotage, ..node_config(id) };
        let mut net = VirtualNetwork::new(7, &Voters::new(&[1, 2, 3], &[]), settings);
        make_leader(&mut net, A);
        for _ in 0..30 {
            net.propose(A);
            net.tick();
        }
        net.snapshot(A);
        net.add(node_config(learner), StoredState::empty());
        net.cut(A, learner);
        net.with_replica(A, |a| a.change_voters(VoterChange::AddLearner(learner)))
            .unwrap()
            .expect("A leads");
        net.run(2);
        net.cuts.clear();
        // Count the snapshots that A sends in response to the learner.
        let mut sent = 0;
        for _ in 0..20 {
            let mut response =
                RaftMessage::new(MessageKind::HeartbeatResponse, learner, A, net.replica(A).term());
            response.commit = 0;
            let outputs = {
                let a = net.hosts.get_mut(&A).unwrap().replica.as_mut().unwrap();
                a.receive(response).expect("the response is valid");
                let mut reject =
                    RaftMessage::new(MessageKind::AppendResponse, learner, A, a.term());
                reject.reject = true;
                reject.index = a.last_index() - 1;
                let _ = a.receive(reject);
                a.drain()
            };
            sent +=
                kinds_sent(&outputs).iter().filter(|kind| **kind == MessageKind::Snapshot).count();
        }
        sent
    };
    assert_eq!(snapshots_sent(Sabotage::default()), 0, "A's snapshot is older than the newcomer");
    assert!(snapshots_sent(Sabotage { snapshot_for_anyone: true, ..Sabotage::default() }) > 0);
}

#[test]
fn rule_8_a_restart_applies_changes_again_from_the_snapshot() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    net.run(10);
    for change in [VoterChange::Demote(C), VoterChange::Remove(C)] {
        net.with_replica(A, |a| a.change_voters(change)).unwrap().expect("A leads");
        net.run(10);
    }
    let op = net.propose(A).expect("A leads");
    // Long enough for a quiet log to have its commit index written.
    net.run(25);
    let disk = net.hosts[&B].disk.clone();
    assert_eq!(
        disk.snapshot.voters,
        Voters::new(&[1, 2, 3], &[]),
        "the store knows only the first set"
    );
    net.crash(B, 0);
    net.restart(B);
    assert_eq!(net.replica(B).voters(), &Voters::new(&[1, 2], &[]));
    assert_eq!(net.hosts[&B].state, [op]);
    net.snapshot(B);
    assert_eq!(net.hosts[&B].disk.snapshot.voters, Voters::new(&[1, 2], &[]));
    net.assert_no_violation();
}

#[test]
fn rule_9_entries_are_never_persisted_before_their_term() {
    let mut stored = StoredState::bootstrap(Voters::new(&[1, 2, 3], &[]), Vec::new());
    let mut replica = Replica::start(node_config(A), stored.clone()).expect("the store is valid");
    let mut append = RaftMessage::new(MessageKind::Append, B, A, 5);
    (append.index, append.log_term, append.commit) = (1, 1, 2);
    append.entries = vec![LogEntry { index: 2, term: 5, body: EntryBody::Empty }];
    replica.receive(append).expect("the message is valid");
    let outputs = replica.drain();
    let batches: Vec<&Vec<Write>> = outputs
        .iter()
        .filter_map(|out| match out {
            ReplicaOutput::Persist { writes, .. } => Some(writes),
            _ => None,
        })
        .collect();
    // However many batches there are, a replica can start from the store after each of them.
    for batch in &batches {
        stored.write(batch);
        stored.check().expect("a store is valid after every batch");
    }
    assert_eq!((stored.hard_state.term, stored.hard_state.commit, stored.last_index()), (5, 2, 2));
    assert_eq!(kinds_sent(&outputs), [], "the response waits for the disk");
    assert!(
        !outputs.iter().any(|out| matches!(out, ReplicaOutput::Committed { .. })),
        "and so does applying"
    );
    replica.persisted(batches.len() as u64);
    let outputs = replica.drain();
    assert_eq!(kinds_sent(&outputs), [MessageKind::AppendResponse]);
    let committed = ReplicaOutput::Committed { index: 2, term: 5, payload: Payload::Empty };
    assert!(outputs.contains(&committed));
}

/// B becomes sole voter by an applied change while later entries are still on their way to its
/// disk.
fn sole_voter_with_a_slow_disk(sabotage: Sabotage) -> Replica {
    let voters = Voters::new(&[A.0, B.0], &[]);
    let config = ReplicaConfig { sabotage, ..node_config(B) };
    let mut replica = Replica::start(config, StoredState::bootstrap(voters, Vec::new()))
        .expect("the store is valid");
    let entry = |index, body| LogEntry { index, term: 2, body };
    let mut append = RaftMessage::new(MessageKind::Append, A, B, 2);
    (append.index, append.log_term, append.commit) = (1, 1, 2);
    append.entries = vec![entry(2, EntryBody::Change(VoterChange::Demote(A)))];
    replica.receive(append.clone()).expect("the message is valid");
    replica.drain();
    replica.persisted(replica.unpersisted());
    replica.drain();
    assert_eq!(replica.voters(), &Voters::new(&[B.0], &[A.0]));
    (append.index, append.log_term) = (2, 2);
    append.entries = vec![entry(3, EntryBody::Data(vec![1].into()))];
    replica.receive(append).expect("the message is valid");
    replica.drain();
    replica
}

#[test]
fn replica_does_not_campaign_until_its_log_is_durable() {
    let mut replica = sole_voter_with_a_slow_disk(Sabotage::default());
    let timeout_now = RaftMessage::new(MessageKind::TimeoutNow, A, B, 2);
    assert_eq!(replica.receive(timeout_now), Err(MessageError::CannotLead));
    for _ in 0..100 {
        replica.campaign();
        replica.tick();
        replica.drain();
    }
    assert_eq!((replica.term(), replica.leader()), (2, None), "it has only forgotten its leader");
    replica.persisted(replica.unpersisted() + 1);
    replica.drain();
    replica.tick();
    replica.drain();
    assert_eq!(replica.term(), 3, "it campaigns as soon as its disk has caught up");

    let sabotage = Sabotage { campaign_before_durable: true, ..Sabotage::default() };
    let result = std::panic::catch_unwind(|| {
        let mut replica = sole_voter_with_a_slow_disk(sabotage);
        replica.campaign();
        replica.drain();
    });
    assert!(result.is_err(), "raft-rs panics without this rule");
}
