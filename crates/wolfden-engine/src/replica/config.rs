//! The settings of one replica, and the switches that break it on purpose.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::election_timeout::MAX_DOUBLINGS;
use super::raft_conversions::RaftError;
use super::stored_state::StoredStateError;
use super::voters::{MAX_MEMBERS, VoterId};

/// How many applied entries below its snapshot a replica keeps in memory, so that a slow follower
/// gets entries and not the whole state.
pub const DEFAULT_TAIL_ENTRIES: u32 = 512;
/// After how many applied entries [`super::Replica::snapshot_due`] asks for a new snapshot.
pub const DEFAULT_SNAPSHOT_ENTRIES: u32 = 4096;
/// The longest time-out that is accepted, in ticks.
pub const MAX_TICKS: u32 = 1_000_000;

/// The settings of one replica. All replicas of a cluster share `seed`, `election_ticks` and
/// `heartbeat_ticks`.
///
/// Times are in ticks. The driver sets the tick length by how often it calls
/// [`super::Replica::tick`].
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub struct ReplicaConfig {
    /// The id of this replica's store.
    pub id: VoterId,
    /// With the term, determines who campaigns first when no leader was lost. Nothing else is
    /// random.
    pub seed: u64,
    /// The lease: how long a follower waits for a silent leader, a leader continues without a
    /// majority (up to twice this), and a leadership transfer may take. More than
    /// `heartbeat_ticks`.
    pub election_ticks: u32,
    /// The delay between successive voters' campaigns (`election_timeout.rs`); longer than an
    /// election. At least 1.
    pub turn_ticks: u32,
    /// The interval between a leader's heartbeats.
    pub heartbeat_ticks: u32,
    /// This replica's extra delay before campaigning. 0 for a node; `election_ticks` for the
    /// witness, which campaigns last (docs/internals/raft.md rule 3).
    pub extra_election_ticks: u32,
    /// False for a vote-only replica, like a file share witness: it never campaigns or accepts
    /// leadership.
    pub may_lead: bool,
    /// How long a leader waits for a snapshot to be acknowledged before resending it. At least 1.
    pub snapshot_ticks: u32,
    /// Entries kept in memory below the snapshot ([`DEFAULT_TAIL_ENTRIES`]).
    pub tail_entries: u32,
    /// Applied entries after which a snapshot is due ([`DEFAULT_SNAPSHOT_ENTRIES`]). At least 1.
    pub snapshot_entries: u32,
    /// Switches that deliberately break safety, to prove that the simulator detects it. All off.
    #[doc(hidden)]
    #[serde(default, skip)]
    pub sabotage: Sabotage,
}

/// Each switch disables one rule. Set only to validate the tests. The numbers refer to
/// docs/internals/raft.md.
#[doc(hidden)]
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Sabotage {
    /// Rule 1: a leader sends, and is announced, before its term and vote are durable.
    pub send_before_durable: bool,
    /// Rule 2: a leader that lost its vote keeps leading and serving reads.
    pub serve_as_non_voter: bool,
    /// Rule 4: messages and ticks reach the replica while an installed snapshot is not durable.
    pub step_during_install: bool,
    /// Rule 6: a lost snapshot is never reported, so it is never sent again.
    pub no_snapshot_report: bool,
    /// Rule 7: a snapshot goes out to a replica that it does not name.
    pub snapshot_for_anyone: bool,
    /// Acknowledgements and votes leave before what they promise is durable.
    pub ack_before_persist: bool,
    /// A replica stands for election while entries of its log are not durable.
    pub campaign_before_durable: bool,
    /// Campaigns are not staggered: all voters use the same election timeout.
    pub no_turns: bool,
    /// Heartbeat responses wait until the whole log is durable.
    pub heartbeats_wait_for_log: bool,
    /// Elections time out while votes are being flushed.
    pub impatient_elections: bool,
}

/// Why a replica could not be started.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ReplicaError {
    /// A setting is invalid.
    #[error("the replica's setting {setting} is {value}; it must be {requirement}")]
    Setting {
        /// The field of [`ReplicaConfig`].
        setting: &'static str,
        value: u64,
        /// What it must be.
        requirement: &'static str,
    },
    /// The store is damaged.
    #[error(transparent)]
    Store(#[from] StoredStateError),
    /// raft-rs refused what the checks above let through.
    #[error(
        "the replication engine refused to start on this store: {0}; rebuild the store from its \
         peers"
    )]
    Raft(RaftError),
}

impl ReplicaConfig {
    /// The usual settings for a node: 50 ms heartbeats and the first election after 170 ms, at 10
    /// ms a tick.
    pub fn node(id: VoterId, seed: u64) -> ReplicaConfig {
        ReplicaConfig {
            id,
            seed,
            election_ticks: 15,
            turn_ticks: 5,
            heartbeat_ticks: 5,
            extra_election_ticks: 0,
            may_lead: true,
            snapshot_ticks: 60,
            tail_entries: DEFAULT_TAIL_ENTRIES,
            snapshot_entries: DEFAULT_SNAPSHOT_ENTRIES,
            sabotage: Sabotage::default(),
        }
    }

    /// The usual settings for the witness: it waits one lease longer. `may_lead` is true for a
    /// disk, which holds a full copy, and false for a file share.
    pub fn witness(id: VoterId, seed: u64, may_lead: bool) -> ReplicaConfig {
        let node = ReplicaConfig::node(id, seed);
        ReplicaConfig { extra_election_ticks: node.election_ticks, may_lead, ..node }
    }

    /// Checks every field.
    ///
    /// # Errors
    /// [`ReplicaError::Setting`] names the field, its value and what it must be.
    pub fn validate(&self) -> Result<(), ReplicaError> {
        // Each row holds a setting's name, its value, whether it is valid, and the requirement.
        let rules = [
            ("id", self.id.0, self.id.0 != 0, "above 0"),
            (
                "heartbeat_ticks",
                self.heartbeat_ticks.into(),
                self.heartbeat_ticks >= 1,
                "at least 1",
            ),
            (
                "election_ticks",
                self.election_ticks.into(),
                self.election_ticks > self.heartbeat_ticks && self.election_ticks <= MAX_TICKS,
                "above heartbeat_ticks and at most 1000000",
            ),
            (
                "turn_ticks",
                self.turn_ticks.into(),
                (1..=MAX_TICKS).contains(&self.turn_ticks),
                "from 1 to 1000000",
            ),
            (
                "extra_election_ticks",
                self.extra_election_ticks.into(),
                self.extra_election_ticks <= MAX_TICKS,
                "at most 1000000",
            ),
            (
                "snapshot_ticks",
                self.snapshot_ticks.into(),
                (1..=MAX_TICKS).contains(&self.snapshot_ticks),
                "from 1 to 1000000",
            ),
            (
                "snapshot_entries",
                self.snapshot_entries.into(),
                self.snapshot_entries >= 1,
                "at least 1",
            ),
        ];
        match rules.into_iter().find(|(_, _, is_valid, _)| !is_valid) {
            Some((setting, value, _, requirement)) => {
                Err(ReplicaError::Setting { setting, value, requirement })
            }
            None => Ok(()),
        }
    }

    /// The shortest election timeout, in ticks. Two above the leader lease, because other voters'
    /// leases may have started a tick later and they do not vote until those end.
    pub(super) fn min_election_timeout(&self) -> usize {
        self.election_ticks as usize + 2 + self.extra_election_ticks as usize
    }

    /// An exclusive upper bound for all election timeouts, in ticks.
    pub(super) fn max_election_timeout(&self) -> usize {
        self.min_election_timeout()
            + ((self.turn_ticks as usize) << MAX_DOUBLINGS) * MAX_MEMBERS
            + 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn validation_names_the_invalid_setting() {
        let valid = ReplicaConfig::node(VoterId(1), 7);
        let check = |change: fn(&mut ReplicaConfig), expected: Option<&str>| {
            let mut config = valid.clone();
            change(&mut config);
            let found = match config.validate() {
                Ok(()) => None,
                Err(ReplicaError::Setting { setting, .. }) => Some(setting),
                Err(other) => panic!("expected a setting, found {other}"),
            };
            assert_eq!(found, expected);
        };
        check(|_| {}, None);
        check(|c| c.id = VoterId(0), Some("id"));
        check(|c| c.heartbeat_ticks = 0, Some("heartbeat_ticks"));
        check(|c| c.election_ticks = c.heartbeat_ticks, Some("election_ticks"));
        check(|c| c.election_ticks = u32::MAX, Some("election_ticks"));
        check(|c| c.turn_ticks = 0, Some("turn_ticks"));
        check(|c| c.extra_election_ticks = u32::MAX, Some("extra_election_ticks"));
        check(|c| c.snapshot_ticks = 0, Some("snapshot_ticks"));
        check(|c| c.snapshot_entries = 0, Some("snapshot_entries"));
    }
}
