//! Untrusted input: messages through the filter, and corrupt stores. Nothing panics, and every
//! refusal gives its reason.

use std::panic::{AssertUnwindSafe, catch_unwind};

use wolfden_engine::replica::{
    EntryBody, HardState, LogEntry, MAX_POSITION, MessageError, MessageKind, RaftMessage,
    RaftSnapshot, Replica, ReplicaConfig, ReplicaOutput, StoredState, StoredStateError,
    VoterChange, VoterId, Voters, VotersError, Write,
};

use crate::replica::virtual_network::Rng;

const A: VoterId = VoterId(1);
const B: VoterId = VoterId(2);

const KINDS: [MessageKind; 10] = [
    MessageKind::Append,
    MessageKind::AppendResponse,
    MessageKind::RequestVote,
    MessageKind::RequestVoteResponse,
    MessageKind::Snapshot,
    MessageKind::Heartbeat,
    MessageKind::HeartbeatResponse,
    MessageKind::TimeoutNow,
    MessageKind::RequestPreVote,
    MessageKind::RequestPreVoteResponse,
];

fn message(kind: MessageKind) -> RaftMessage {
    RaftMessage::new(kind, A, B, 3)
}

fn entry(index: u64, term: u64) -> LogEntry {
    LogEntry { index, term, body: EntryBody::Data(vec![7].into()) }
}

fn snapshot_at(index: u64, term: u64) -> RaftSnapshot {
    RaftSnapshot { index, term, voters: Voters::new(&[1, 2, 3], &[]), data: vec![1, 2, 3].into() }
}

/// A follower in a cluster of three voters, with entries 2 to 4 in term 2, of which 3 are
/// committed.
fn follower() -> Replica {
    let mut stored = StoredState::bootstrap(Voters::new(&[1, 2, 3], &[]), Vec::new());
    stored.write(&[
        Write::HardState(HardState { term: 2, vote: 1, commit: 3 }),
        Write::Entries(vec![entry(2, 2), entry(3, 2), entry(4, 2)]),
    ]);
    let mut replica =
        Replica::start(ReplicaConfig::node(B, 7), stored).expect("the store is valid");
    replica.drain();
    replica
}

#[test]
fn invalid_messages_are_rejected_with_a_reason() {
    let check = |kind, change: fn(&mut RaftMessage), expected: fn(&MessageError) -> bool| {
        let mut message = message(kind);
        change(&mut message);
        let mut replica = follower();
        let (term, last) = (replica.term(), replica.last_index());
        let actual = replica.receive(message.clone()).expect_err("the message is invalid");
        assert!(expected(&actual), "{message:?} gave {actual:?}");
        assert!(!actual.to_string().is_empty());
        assert_eq!((replica.term(), replica.last_index()), (term, last), "nothing has changed");
        assert_eq!(replica.drain(), [], "there is no output");
    };
    use MessageKind as K;
    let malformed = |r: &MessageError| matches!(r, MessageError::Malformed { .. });
    let range = |r: &MessageError| matches!(r, MessageError::OutOfRange { .. });
    check(K::Heartbeat, |m| m.to = A, |r| matches!(r, MessageError::WrongReceiver { .. }));
    check(K::Heartbeat, |m| m.from = VoterId(0), |r| matches!(r, MessageError::BadSender(_)));
    check(K::Heartbeat, |m| m.from = B, |r| matches!(r, MessageError::BadSender(_)));
    check(K::Heartbeat, |m| m.term = 0, range);
    check(K::Heartbeat, |m| m.term = MAX_POSITION + 1, range);
    check(K::Append, |m| m.index = u64::MAX, range);
    check(K::AppendResponse, |m| m.reject_hint = u64::MAX, range);
    check(K::Heartbeat, |m| m.context = vec![0; 33], range);
    check(K::Heartbeat, |m| m.commit = 5, |r| *r == MessageError::BeyondLog { index: 5, last: 4 });
    check(
        K::AppendResponse,
        |m| (m.term, m.index) = (2, 5),
        |r| *r == MessageError::BeyondLog { index: 5, last: 4 },
    );
    check(K::AppendResponse, |m| (m.reject, m.index, m.reject_hint) = (true, 3, 4), malformed);
    check(K::Heartbeat, |m| m.entries = vec![entry(1, 1)], malformed);
    check(K::Heartbeat, |m| m.snapshot = Some(snapshot_at(5, 2)), malformed);
    check(K::Snapshot, |_| {}, malformed);
    check(K::Snapshot, |m| m.snapshot = Some(snapshot_at(0, 2)), malformed);
    check(K::Snapshot, |m| m.snapshot = Some(snapshot_at(5, 0)), malformed);
    check(K::Snapshot, |m| m.snapshot = Some(snapshot_at(5, 4)), malformed);
    check(
        K::Snapshot,
        |m| m.snapshot = Some(snapshot_at(3, 1)),
        |r| *r == MessageError::ConflictsWithCommitted { index: 3 },
    );
    check(
        K::Snapshot,
        |m| m.snapshot = Some(snapshot_at(5, 1)),
        |r| *r == MessageError::ConflictsWithCommitted { index: 3 },
    );
    let no_voters = |m: &mut RaftMessage| {
        m.snapshot = Some(RaftSnapshot { voters: Voters::new(&[], &[2]), ..snapshot_at(5, 2) })
    };
    check(K::Snapshot, no_voters, |r| *r == MessageError::Voters(VotersError::NoVoter));
    let twice = |m: &mut RaftMessage| {
        m.snapshot = Some(RaftSnapshot { voters: Voters::new(&[2], &[2]), ..snapshot_at(5, 2) })
    };
    check(K::Snapshot, twice, |r| *r == MessageError::Voters(VotersError::Duplicate(B)));
    check(K::Append, |m| append_at_4(m, vec![entry(6, 2)]), malformed);
    check(K::Append, |m| (m.index, m.log_term) = (9, 0), malformed);
    check(K::Append, |m| append_at_4(m, vec![entry(5, 2), entry(7, 2)]), malformed);
    check(K::Append, |m| append_at_4(m, vec![entry(5, 1)]), malformed);
    check(K::Append, |m| append_at_4(m, vec![entry(5, 4)]), malformed);
    check(
        K::Append,
        |m| append_at_4(m, vec![LogEntry { body: EntryBody::Data(vec![].into()), ..entry(5, 2) }]),
        malformed,
    );
    let zero = |m: &mut RaftMessage| {
        let body = EntryBody::Change(VoterChange::Promote(VoterId(0)));
        append_at_4(m, vec![LogEntry { body, ..entry(5, 2) }]);
    };
    check(K::Append, zero, malformed);
    let unknown_sender = |m: &mut RaftMessage| (m.from, m.term) = (VoterId(77), 2);
    check(K::HeartbeatResponse, unknown_sender, |r| *r == MessageError::NotMember(VoterId(77)));
    // A valid message of the same shape is accepted.
    let mut good = message(K::Append);
    append_at_4(&mut good, vec![entry(5, 2), entry(6, 3)]);
    let mut replica = follower();
    assert_eq!(replica.receive(good), Ok(()));
    assert_eq!(replica.last_index(), 6);
}

fn append_at_4(message: &mut RaftMessage, entries: Vec<LogEntry>) {
    (message.index, message.log_term, message.entries) = (4, 2, entries);
}

/// A well-formed message with numbers near those of the replica, so that much of it passes the
/// filter.
fn random_message(rng: &mut Rng, replica: &Replica) -> RaftMessage {
    let kind = rng.pick(&KINDS).expect("there are kinds");
    let term = (replica.term() + rng.below(4)).saturating_sub(1 + rng.below(2)).max(1);
    let near = |rng: &mut Rng, around: u64| (around + rng.below(5)).saturating_sub(rng.below(5));
    let mut message = RaftMessage::new(kind, VoterId(1 + 2 * rng.below(3)), B, term);
    message.index = near(rng, replica.last_index());
    message.log_term = rng.below(term + 1);
    message.commit = near(rng, replica.committed());
    message.commit_term = rng.below(term + 1);
    message.reject = rng.chance_permille(300);
    message.reject_hint = message.index.saturating_sub(rng.below(4));
    match kind {
        MessageKind::Append => {
            let mut term_now = message.log_term.max(1);
            for offset in 1..=rng.below(5) {
                term_now = (term_now + rng.below(2)).min(term.max(term_now));
                let body = match rng.below(6) {
                    0 => EntryBody::Empty,
                    1 => EntryBody::Change(random_change(rng)),
                    _ => EntryBody::Data(vec![rng.below(256) as u8].into()),
                };
                message.entries.push(LogEntry {
                    index: message.index + offset,
                    term: term_now,
                    body,
                });
            }
        }
        MessageKind::Snapshot => {
            let learners: &[u64] = if rng.chance_permille(500) { &[5] } else { &[] };
            message.snapshot = Some(RaftSnapshot {
                index: near(rng, replica.committed() + 2),
                term: rng.below(term + 1),
                voters: Voters::new(
                    if rng.chance_permille(800) { &[1, 2, 3] } else { &[1, 3] },
                    learners,
                ),
                data: vec![1].into(),
            });
        }
        MessageKind::Heartbeat | MessageKind::HeartbeatResponse => {
            message.context = if rng.chance_permille(500) {
                rng.below(4).to_le_bytes().to_vec()
            } else {
                Vec::new()
            };
        }
        MessageKind::RequestVote | MessageKind::RequestPreVote if rng.chance_permille(300) => {
            message.context = b"CampaignTransfer".to_vec();
        }
        MessageKind::AppendResponse
        | MessageKind::RequestVote
        | MessageKind::RequestVoteResponse
        | MessageKind::TimeoutNow
        | MessageKind::RequestPreVote
        | MessageKind::RequestPreVoteResponse => {}
    }
    message
}

fn random_change(rng: &mut Rng) -> VoterChange {
    let id = VoterId(1 + rng.below(6));
    match rng.below(4) {
        0 => VoterChange::AddLearner(id),
        1 => VoterChange::Promote(id),
        2 => VoterChange::Demote(id),
        _ => VoterChange::Remove(id),
    }
}

/// Makes one random call. Returns its description, and whether it was a message that was accepted.
fn random_call(rng: &mut Rng, replica: &mut Replica, stored: &mut StoredState) -> (String, bool) {
    let mut accepted = false;
    let call = match rng.below(20) {
        0 => {
            replica.propose(vec![1]).ok();
            "propose".to_string()
        }
        1 => {
            replica.read(rng.below(1000)).ok();
            "read".to_string()
        }
        2 => {
            let change = random_change(rng);
            replica.change_voters(change).ok();
            format!("{change:?}")
        }
        3 => {
            replica.campaign();
            "campaign".to_string()
        }
        4 => {
            replica.transfer(VoterId(rng.below(5))).ok();
            "transfer".to_string()
        }
        5 => {
            let index = replica.applied().saturating_sub(rng.below(3));
            replica.take_snapshot(index, vec![1]).ok();
            format!("snapshot {index}")
        }
        6..=8 => {
            replica.tick();
            "tick".to_string()
        }
        9 | 10 => {
            replica.persisted(rng.below(200));
            "persisted".to_string()
        }
        _ => {
            let message = random_message(rng, replica);
            accepted = replica.receive(message.clone()).is_ok();
            format!("{message:?}")
        }
    };
    if rng.chance_permille(800) {
        for out in replica.drain() {
            if let ReplicaOutput::Persist { n, writes } = out {
                stored.write(&writes);
                if rng.chance_permille(500) {
                    replica.persisted(n);
                }
            }
        }
    }
    (call, accepted)
}

#[test]
fn random_messages_and_calls_do_not_panic() {
    let (mut accepted, mut panics, mut led) = (0, Vec::new(), 0);
    for seed in 0..3000 {
        let mut rng = Rng::new(seed);
        let mut calls = Vec::new();
        let run = catch_unwind(AssertUnwindSafe(|| {
            let (mut count, mut led) = (0, false);
            // Every other run begins as sole voter, so that leaders are covered as well.
            let voters = if seed % 2 == 0 {
                Voters::new(&[1, 2, 3], &[])
            } else {
                Voters::new(&[2], &[1, 3])
            };
            let mut stored = StoredState::bootstrap(voters, Vec::new());
            let config = ReplicaConfig { tail_entries: 2, ..ReplicaConfig::node(B, seed) };
            let mut replica = Replica::start(config, stored.clone()).expect("the store is valid");
            replica.campaign();
            for _ in 0..60 {
                let (call, was_accepted) = random_call(&mut rng, &mut replica, &mut stored);
                count += u64::from(was_accepted);
                led |= replica.is_leader();
                calls.push(call);
            }
            // After all outputs are drained, the store must be valid.
            for out in replica.drain() {
                if let ReplicaOutput::Persist { writes, .. } = out {
                    stored.write(&writes);
                }
            }
            stored.check().expect("every store that was written is valid");
            (count, led)
        }));
        match run {
            Ok((count, was_leader)) => {
                accepted += count;
                led += u64::from(was_leader);
            }
            Err(_) => panics.push((seed, calls.last().cloned())),
        }
    }
    println!("{accepted} messages taken, {led} of 3000 runs led at some time");
    assert!(accepted > 10_000, "the filter lets {accepted} through, too few to prove anything");
    assert!(led > 1000, "only {led} of 3000 runs ever led");
    assert!(
        panics.is_empty(),
        "{} of 3000 runs panic, the first: {:?}",
        panics.len(),
        panics.first()
    );
}

#[test]
fn corrupt_stores_are_refused_with_a_reason() {
    let good = || {
        let mut stored = StoredState::bootstrap(Voters::new(&[1, 2, 3], &[]), Vec::new());
        stored.write(&[
            Write::HardState(HardState { term: 2, vote: 1, commit: 3 }),
            Write::Entries(vec![entry(2, 2), entry(3, 2)]),
        ]);
        stored
    };
    let check = |corrupt: fn(&mut StoredState), expected: Result<(), StoredStateError>| {
        let mut stored = good();
        corrupt(&mut stored);
        assert_eq!(stored.check(), expected);
        let started = Replica::start(ReplicaConfig::node(B, 7), stored);
        assert_eq!(started.is_ok(), expected.is_ok());
    };
    check(|_| {}, Ok(()));
    check(|s| drop(s.entries.remove(0)), Err(StoredStateError::Gap { expected: 2, found: 3 }));
    check(|s| s.entries.swap(0, 1), Err(StoredStateError::Gap { expected: 2, found: 3 }));
    check(|s| s.entries[1].term = 1, Err(StoredStateError::TermDecreases { index: 3, term: 1 }));
    check(
        |s| s.hard_state = HardState::default(),
        Err(StoredStateError::StaleHardState { hard: 0, log: 2 }),
    );
    check(
        |s| s.hard_state.commit = 4,
        Err(StoredStateError::CommitBeyondLog { commit: 4, last: 3 }),
    );
    check(|s| s.entries.clear(), Err(StoredStateError::CommitBeyondLog { commit: 3, last: 1 }));
    check(|s| s.hard_state.term = u64::MAX, Err(StoredStateError::OutOfRange(u64::MAX)));
    let no_voters = StoredStateError::Voters { index: 1, fault: VotersError::NoVoter };
    check(|s| s.snapshot.voters = Voters::default(), Err(no_voters));
    check(|s| *s = StoredState::empty(), Ok(()));
    check(|s| s.hard_state.vote = u64::MAX, Ok(()));
}

/// What each write does to a store, as the documentation of [`Write`] says.
#[test]
fn each_write_kind_updates_the_store_as_documented() {
    let check = |write: Write, snapshot: u64, entries: &[(u64, u64)]| {
        let mut stored = StoredState::bootstrap(Voters::new(&[1], &[]), Vec::new());
        stored.write(&[Write::Entries((2..=5).map(|index| entry(index, 2)).collect())]);
        stored.write(std::slice::from_ref(&write));
        let actual: Vec<(u64, u64)> =
            stored.entries.iter().map(|entry| (entry.index, entry.term)).collect();
        assert_eq!((stored.snapshot.index, &actual[..]), (snapshot, entries), "{write:?}");
    };
    check(Write::HardState(HardState::default()), 1, &[(2, 2), (3, 2), (4, 2), (5, 2)]);
    check(Write::Entries(vec![entry(6, 3)]), 1, &[(2, 2), (3, 2), (4, 2), (5, 2), (6, 3)]);
    check(Write::Entries(vec![entry(3, 3)]), 1, &[(2, 2), (3, 3)]);
    check(Write::Snapshot(snapshot_at(3, 2)), 3, &[]);
    check(Write::Snapshot(snapshot_at(9, 4)), 9, &[]);
    check(Write::Compact(snapshot_at(3, 2)), 3, &[(4, 2), (5, 2)]);
    check(Write::Compact(snapshot_at(5, 2)), 5, &[]);
}

#[test]
fn messages_and_outputs_round_trip_through_postcard() {
    let mut replica = follower();
    let mut append = message(MessageKind::Append);
    append_at_4(&mut append, vec![entry(5, 2), LogEntry { body: EntryBody::Empty, ..entry(6, 3) }]);
    append
        .entries
        .push(LogEntry { body: EntryBody::Change(VoterChange::Promote(A)), ..entry(7, 3) });
    let mut snapshot = message(MessageKind::Snapshot);
    snapshot.snapshot = Some(snapshot_at(5, 2));
    for message in [append.clone(), snapshot] {
        let bytes = postcard::to_vec(&message).expect("the value is serializable");
        assert_eq!(postcard::from_bytes::<RaftMessage>(&bytes), Ok(message));
    }
    replica.receive(append).expect("the message is valid");
    let outputs = replica.drain();
    assert!(outputs.iter().any(|out| matches!(out, ReplicaOutput::Persist { .. })));
    for out in outputs {
        let bytes = postcard::to_vec(&out).expect("the value is serializable");
        assert_eq!(postcard::from_bytes::<ReplicaOutput>(&bytes), Ok(out));
    }
    // Damaged bytes are an error, not a panic.
    assert!(postcard::from_bytes::<RaftMessage>(&[255; 40]).is_err());
}
