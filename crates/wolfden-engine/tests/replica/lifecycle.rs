//! The life cycle of a cluster of replicas: elections, leadership transfer, new members, restarts,
//! snapshots, reads, refused changes, and force quorum.

use wolfden_engine::replica::{
    EntryBody, MAX_PROPOSAL_BYTES, Payload, Replica, ReplicaConfig, ReplicaOutput, ReplicaRefusal,
    StoredState, StoredStateError, VoterChange, VoterId, Voters, Write,
};

use crate::replica::virtual_network::VirtualNetwork;

const A: VoterId = VoterId(1);
const B: VoterId = VoterId(2);
const C: VoterId = VoterId(3);

fn node_config(id: VoterId) -> ReplicaConfig {
    ReplicaConfig { tail_entries: 5, snapshot_entries: 10, ..ReplicaConfig::node(id, 11) }
}

fn new_network(voters: &[u64], learners: &[u64]) -> VirtualNetwork {
    VirtualNetwork::new(11, &Voters::new(voters, learners), node_config)
}

/// Makes `id` the leader, and waits until it can accept voter changes.
fn make_leader(net: &mut VirtualNetwork, id: VoterId) {
    for _ in 0..400 {
        let replica = net.replica(id);
        if net.leaders() == [id] && replica.applied() == replica.last_index() {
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

fn change_voters(
    net: &mut VirtualNetwork,
    leader: VoterId,
    change: VoterChange,
) -> Result<(), ReplicaRefusal> {
    net.with_replica(leader, |replica| replica.change_voters(change))
        .expect("the host is up")
        .map(|_| ())
}

#[test]
fn proposal_costs_one_write_on_each_replica() {
    for voters in [Voters::new(&[1], &[]), Voters::new(&[1, 2, 3], &[])] {
        let mut net = VirtualNetwork::new(11, &voters, node_config);
        make_leader(&mut net, A);
        net.run(40);
        let before = net.batch_counts.clone();
        for _ in 0..10 {
            net.propose(A).expect("A leads");
            net.run(1);
        }
        for id in voters.members() {
            assert_eq!(net.batch_counts[&id] - before[&id], 10, "{id} of {voters:?}");
        }
        // Then the commit index is written by itself, once, when the log has been quiet.
        net.run(60);
        for id in voters.members() {
            assert_eq!(net.batch_counts[&id] - before[&id], 11, "{id} of {voters:?}");
            assert_eq!(net.hosts[&id].disk.hard_state.commit, net.replica(id).committed());
        }
        net.assert_no_violation();
    }
}

#[test]
fn isolated_follower_does_not_disrupt_the_leader() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    let term = net.replica(A).term();
    net.isolate(C);
    net.run(500);
    assert_eq!(net.replica(C).term(), term, "pre-vote: it does not raise its term alone");
    assert_eq!((net.replica(C).leader(), net.replica(C).quorum_active()), (None, false));
    net.cuts.clear();
    net.run(60);
    assert_eq!((net.leaders(), net.replica(A).term()), (vec![A], term));
    assert_eq!(net.replica(C).leader(), Some(A));
    net.assert_no_violation();
}

#[test]
fn isolated_leader_steps_down_and_fails_its_reads() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    assert!(net.replica(A).quorum_active());
    net.isolate(A);
    assert!(net.read(A));
    net.propose(A).expect("A has not stepped down yet");
    net.run(20);
    assert!(!net.replica(A).quorum_active(), "no follower responded within a lease");
    assert!(net.run_until(40, |net| net.replica(A).leader().is_none()));
    assert_eq!((net.hosts[&A].lost_reads.len(), net.hosts[&A].completed_reads.len()), (1, 0));
    assert!(net.run_until(60, |net| !net.leaders().is_empty()));
    net.cuts.clear();
    let leader = net.elect();
    let op = net.propose(leader).expect("the host leads");
    assert!(
        net.run_until(60, |net| net.hosts[&A].state == [op]),
        "A's uncommitted proposal was overwritten"
    );
    net.assert_no_violation();
}

#[test]
fn learners_detect_a_dead_leader_but_never_campaign() {
    let mut net = new_network(&[1], &[2, 3]);
    make_leader(&mut net, A);
    net.run(10);
    assert_eq!(net.replica(B).leader(), Some(A));
    net.crash(A, 0);
    net.run(100);
    assert_eq!((net.replica(B).leader(), net.leaders()), (None, vec![]));
    net.with_replica(B, Replica::campaign);
    net.run(40);
    assert_eq!(net.leaders(), []);
    net.restart(A);
    assert!(net.run_until(60, |net| net.replica(B).leader() == Some(A)));
    net.assert_no_violation();
}

#[test]
fn proposals_are_refused_during_a_leadership_transfer() {
    let mut net = new_network(&[1, 2, 3], &[4]);
    make_leader(&mut net, A);
    let transfer = |net: &mut VirtualNetwork, from, to| {
        net.with_replica(from, |r| r.transfer(to)).expect("the host is up")
    };
    assert_eq!(transfer(&mut net, A, VoterId(4)), Err(ReplicaRefusal::NotVoter(VoterId(4))));
    assert_eq!(transfer(&mut net, B, C), Err(ReplicaRefusal::NotLeader { leader: Some(A) }));
    net.isolate(B);
    net.propose(A).expect("A leads");
    assert_eq!(transfer(&mut net, A, B), Ok(()));
    let refused = net.with_replica(A, |a| a.propose(vec![1])).expect("A is up");
    assert_eq!(refused.unwrap_err(), ReplicaRefusal::TransferInProgress { to: B });
    assert!(!net.replica(A).can_take_proposals());
    net.run(31);
    assert!(net.replica(A).can_take_proposals(), "a transfer to a dead voter times out");
    net.cuts.clear();
    net.run(20);
    assert_eq!(transfer(&mut net, A, B), Ok(()));
    assert!(net.run_until(10, |net| net.leaders() == [B]));
    net.assert_no_violation();
}

#[test]
fn wiped_store_rejoins_under_a_new_id() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    for _ in 0..30 {
        net.propose(A);
        net.tick();
    }
    net.crash(C, 0);
    let fresh = VoterId(20);
    net.add(node_config(fresh), StoredState::empty());
    assert_eq!(change_voters(&mut net, A, VoterChange::Remove(C)), Ok(()));
    net.run(5);
    assert_eq!(change_voters(&mut net, A, VoterChange::AddLearner(fresh)), Ok(()));
    net.run(5);
    let early = change_voters(&mut net, A, VoterChange::Promote(fresh));
    assert!(
        matches!(early, Err(ReplicaRefusal::LearnerBehind { matched: 0, .. })),
        "found {early:?}"
    );
    assert!(net.replica(A).snapshot_due());
    net.snapshot(A);
    assert!(net.run_until(100, |net| has_caught_up(net, fresh)));
    assert_eq!(change_voters(&mut net, A, VoterChange::Promote(fresh)), Ok(()));
    net.run(5);
    assert_eq!(net.replica(fresh).voters(), &Voters::new(&[1, 2, 20], &[]));
    assert_eq!(net.hosts[&fresh].state, net.hosts[&A].state);
    // The new voter's vote counts: without B, it and A are a majority, even after the new voter
    // restarts.
    net.crash(B, 0);
    net.crash(fresh, 9);
    net.restart(fresh);
    let op = net.propose(A).expect("A leads");
    assert!(net.run_until(40, |net| net.hosts[&fresh].state.last() == Some(&op)));
    net.assert_no_violation();
}

fn has_caught_up(net: &VirtualNetwork, id: VoterId) -> bool {
    net.replica(A).matched(id) == Some(net.replica(A).last_index())
}

#[test]
fn invalid_voter_changes_are_refused() {
    let mut net = new_network(&[1, 2, 3], &[4]);
    make_leader(&mut net, A);
    let refused = |net: &mut VirtualNetwork, id, request| {
        change_voters(net, id, request).expect_err("the change is invalid")
    };
    assert_eq!(
        refused(&mut net, B, VoterChange::Demote(C)),
        ReplicaRefusal::NotLeader { leader: Some(A) }
    );
    assert!(matches!(refused(&mut net, A, VoterChange::AddLearner(B)), ReplicaRefusal::Change(_)));
    assert!(matches!(refused(&mut net, A, VoterChange::Promote(B)), ReplicaRefusal::Change(_)));
    assert!(matches!(
        refused(&mut net, A, VoterChange::Remove(VoterId(9))),
        ReplicaRefusal::Change(_)
    ));
    net.crash(VoterId(4), 0);
    net.run(40);
    let silent = refused(&mut net, A, VoterChange::Promote(VoterId(4)));
    assert!(
        matches!(silent, ReplicaRefusal::LearnerBehind { .. }),
        "a dead learner gets no vote: {silent:?}"
    );
    net.drop_filter = |_| true;
    assert_eq!(change_voters(&mut net, A, VoterChange::Demote(C)), Ok(()));
    assert_eq!(refused(&mut net, A, VoterChange::Demote(B)), ReplicaRefusal::ChangePending);
    net.drop_filter = |_| false;
    net.run(20);
    assert_eq!(change_voters(&mut net, A, VoterChange::Demote(B)), Ok(()));
    net.run(20);
    assert_eq!(net.replica(A).voters(), &Voters::new(&[1], &[2, 3, 4]));
    net.assert_no_violation();
}

#[test]
fn invalid_requests_are_refused() {
    let mut net = new_network(&[1, 2, 3], &[]);
    assert_eq!(
        net.with_replica(A, |a| a.read(1)),
        Some(Err(ReplicaRefusal::NotLeader { leader: None }))
    );
    make_leader(&mut net, A);
    let propose = |net: &mut VirtualNetwork, data: Vec<u8>| {
        net.with_replica(A, |a| a.propose(data)).expect("A is up")
    };
    assert_eq!(propose(&mut net, Vec::new()), Err(ReplicaRefusal::EmptyProposal));
    let (size, limit) = (MAX_PROPOSAL_BYTES + 1, MAX_PROPOSAL_BYTES);
    assert_eq!(propose(&mut net, vec![0; size]), Err(ReplicaRefusal::TooLarge { size, limit }));
    // Without a majority, uncommitted proposals pile up until the limit is reached.
    net.isolate(A);
    let replica = net.hosts.get_mut(&A).unwrap().replica.as_mut().expect("A is up");
    let full = (0..1000).find_map(|_| replica.propose(vec![1; limit]).err());
    assert_eq!(full, Some(ReplicaRefusal::Full));
    let snapshot = |net: &mut VirtualNetwork, index| {
        net.with_replica(A, |a| a.take_snapshot(index, Vec::new())).expect("A is up")
    };
    for index in [0, 1, 1000] {
        let refused = snapshot(&mut net, index).expect_err("the index is not a new applied one");
        assert!(matches!(refused, ReplicaRefusal::SnapshotIndex { newest: 1, .. }), "{refused}");
    }
    let replica = net.hosts.get_mut(&A).unwrap().replica.as_mut().expect("A is up");
    assert_eq!(replica.read(5), Ok(()));
    assert_eq!(replica.read(5), Err(ReplicaRefusal::DuplicateRead(5)));
    assert_eq!(
        (6..100_000).find_map(|context| replica.read(context).err()),
        Some(ReplicaRefusal::TooManyReads)
    );
    assert!(ReplicaRefusal::TooManyReads.to_string().contains("16384"));
}

#[test]
fn restart_replays_the_log_from_the_snapshot() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    for round in 0..40 {
        net.propose(A);
        net.tick();
        if round == 20 {
            net.snapshot(A);
        }
    }
    net.run(40);
    let (state, term) = (net.hosts[&A].state.clone(), net.replica(A).term());
    let disk = net.hosts[&A].disk.clone();
    assert!(disk.snapshot.index > 15 && !disk.entries.is_empty());
    assert_eq!(disk.entries[0].index, disk.snapshot.index + 1);
    net.crash(A, 0);
    // The first outputs after a start: the snapshot, then the committed tail, and nothing else.
    let mut replica = Replica::start(node_config(A), disk.clone()).expect("the store is valid");
    let outputs = replica.drain();
    assert!(matches!(&outputs[0], ReplicaOutput::Restored(snapshot) if *snapshot == disk.snapshot));
    let replayed = outputs
        .iter()
        .filter(|out| matches!(out, ReplicaOutput::Committed { payload: Payload::Data(_), .. }));
    assert_eq!(replayed.count(), state.len() - disk.snapshot.data.len() / 8);
    assert!(
        !outputs
            .iter()
            .any(|out| matches!(out, ReplicaOutput::Persist { .. } | ReplicaOutput::Send { .. }))
    );
    assert_eq!(
        (replica.term(), replica.is_leader()),
        (term, false),
        "it was leader and is follower now"
    );
    net.restart(A);
    assert_eq!(net.hosts[&A].state, state);
    net.assert_no_violation();
}

#[test]
fn follower_gets_a_snapshot_only_when_behind_the_log_tail() {
    let installs_after = |behind: u64| {
        let mut net = new_network(&[1, 2, 3], &[]);
        make_leader(&mut net, A);
        net.run(10);
        let before = net.checker.installs;
        net.isolate(C);
        for _ in 0..behind {
            net.propose(A).expect("A leads");
            net.run(1);
        }
        net.snapshot(A);
        net.cuts.clear();
        assert!(net.run_until(100, |net| net.hosts[&C].state == net.hosts[&A].state));
        net.assert_no_violation();
        net.checker.installs - before
    };
    assert_eq!(installs_after(4), 0);
    assert_eq!(installs_after(9), 1);
}

#[test]
fn snapshot_index_may_be_below_the_applied_index() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    let op = net.propose(A).expect("A leads");
    net.run(2);
    let index = net.replica(A).applied();
    change_voters(&mut net, A, VoterChange::Demote(C)).expect("A leads");
    net.run(2);
    net.propose(A).expect("A leads");
    net.run(2);
    net.with_replica(A, |a| a.take_snapshot(index, op.to_le_bytes().to_vec()))
        .unwrap()
        .expect("the index is applied");
    let disk = &net.hosts[&A].disk;
    assert_eq!((disk.snapshot.index, disk.entries.len()), (index, 2));
    assert_eq!(
        disk.snapshot.voters,
        Voters::new(&[1, 2, 3], &[]),
        "the voters at the snapshot index"
    );
    net.crash(A, 0);
    net.restart(A);
    net.run(60);
    assert_eq!(net.replica(A).voters(), &Voters::new(&[1, 2], &[3]));
    net.assert_no_violation();
}

#[test]
fn force_quorum_keeps_acknowledged_writes() {
    let mut net = new_network(&[1, 2, 3], &[]);
    make_leader(&mut net, A);
    for _ in 0..50 {
        net.propose(A).expect("A leads");
        net.run(1);
    }
    // A voter change is pending that will never be committed.
    net.drop_filter = |_| true;
    change_voters(&mut net, A, VoterChange::Demote(B)).expect("A leads");
    net.drop_filter = |_| false;
    let acknowledged = net.hosts[&A].state.clone();
    for id in [A, B, C] {
        net.crash(id, 0);
    }
    let mut disk = net.hosts[&A].disk.clone();
    let (term, last) = (disk.hard_state.term, disk.last_index());
    assert!(matches!(
        disk.entries.last().expect("the log is not empty").body,
        EntryBody::Change(_)
    ));
    disk.force_sole_voter(A).expect("A was a member");
    assert_eq!(
        (disk.hard_state.term, disk.hard_state.vote, disk.last_index()),
        (term + 1, 0, last)
    );
    assert_eq!(disk.entries.last().expect("the entry is kept").body, EntryBody::Empty);
    let mut forced = VirtualNetwork::new(11, &Voters::default(), node_config);
    forced.add(node_config(A), disk);
    assert!(forced.run_until(100, |net| net.leaders() == [A]));
    forced.run(5);
    assert_eq!(forced.hosts[&A].state, acknowledged);
    // The others come back empty and under new ids.
    for fresh in [VoterId(21), VoterId(22)] {
        forced.add(node_config(fresh), StoredState::empty());
        change_voters(&mut forced, A, VoterChange::AddLearner(fresh)).expect("A leads");
        forced.run(2);
        forced.snapshot(A);
        assert!(forced.run_until(100, |net| has_caught_up(net, fresh)));
        change_voters(&mut forced, A, VoterChange::Promote(fresh)).expect("it has caught up");
        forced.run(5);
        assert_eq!(forced.hosts[&fresh].state, acknowledged);
    }
    assert_eq!(forced.replica(A).voters(), &Voters::new(&[1, 21, 22], &[]));
    forced.assert_no_violation();
    // Why force quorum needs a lineage number: the old stores still make a majority of their own.
    for id in [B, C] {
        net.restart(id);
    }
    assert!(net.run_until(100, |net| !net.leaders().is_empty()));
}

#[test]
fn force_quorum_needs_a_store_that_was_a_member() {
    assert_eq!(StoredState::empty().force_sole_voter(A), Err(StoredStateError::Empty));
    let mut stored = StoredState::bootstrap(Voters::new(&[1, 2], &[]), vec![1]);
    assert_eq!(stored.force_sole_voter(VoterId(0)), Err(StoredStateError::IdZero));
    stored.write(&[Write::HardState(Default::default())]);
    let before = stored.clone();
    assert!(matches!(stored.force_sole_voter(A), Err(StoredStateError::StaleHardState { .. })));
    assert_eq!(stored, before, "a refusal changes nothing");
}
