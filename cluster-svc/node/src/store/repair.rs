//! Reads the journal of a stopped node, however damaged, and rebuilds a cluster from what is intact
//! in it.
//!
//! This is for when no node can start. A single damaged node is rebuilt from the others instead
//! (`--rebuild`).
//!
//! The repaired node is the only voter of a new lineage, as after force quorum. The cluster keeps
//! its id and secret, and the old store is kept aside. Changes in entries that are damaged or left
//! out are lost, even if they were acknowledged.

use std::io;
use std::path::{Path, PathBuf};

use clusreg::store::StoreError;
use serde::Serialize;
use wolfden_api::Time;
use wolfden_engine::Lineage;
use wolfden_engine::replica::{EntryBody, LogEntry, StoredState, StoredStateError};
use wolfden_engine::state::{ClusterCopy, Inconsistency, LogBatch, Replay};

use super::identity::{Identity, IdentityError};
use super::node_dirs::NodeDirs;
use super::{StartError, fork_cluster, journal, replace_store, upgrade};

/// Why a node's folder cannot be read or repaired.
#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    #[error("{0} is not the folder of a node")]
    NoNode(PathBuf),
    #[error("the node in {0} is running; stop it first")]
    Running(PathBuf),
    #[error("{0} has no journal")]
    NoJournal(PathBuf),
    #[error(
        "entry {until} is inside the snapshot, which covers entries up to {snapshot}; specify that \
         entry or a later one"
    )]
    InsideSnapshot { until: u64, snapshot: u64 },
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Content(#[from] StoredStateError),
    #[error(transparent)]
    Start(#[from] StartError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// What replaying one entry of a journal gives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct ReplayedEntry {
    pub index: u64,
    pub term: u64,
    /// Cluster time after it.
    pub time: Time,
    /// Each command by name, with its Win32 code if it was refused. Arguments are left out: they
    /// may hold secrets.
    pub commands: Vec<String>,
    /// The messages of commands that panicked, and were refused.
    pub panics: Vec<String>,
}

/// The usable part of a stopped node's journal.
#[derive(Debug)]
pub struct Salvage {
    /// The entries after the snapshot, oldest first.
    pub entries: Vec<ReplayedEntry>,
    /// Why the usable part ends before the journal does.
    pub damage: Option<String>,
    folders: NodeDirs,
    identity: Identity,
    stored: StoredState,
}

impl Salvage {
    /// Replays a node's journal up to the first entry that is damaged or leaves an inconsistent
    /// state, or up to and including entry `until`. Changes nothing in the store.
    ///
    /// # Errors
    /// When the node runs, or not even its snapshot can be read.
    pub fn read(folder: &Path, until: Option<u64>) -> Result<Salvage, RepairError> {
        let identity =
            Identity::load(folder)?.ok_or_else(|| RepairError::NoNode(folder.to_owned()))?;
        let folders = NodeDirs::create(folder)?;
        let (mut stored, mut damage) = match journal::salvage(&folders.store) {
            Err(StoreError::InUse { .. }) => return Err(RepairError::Running(folder.to_owned())),
            other => other?.ok_or_else(|| RepairError::NoJournal(folder.to_owned()))?,
        };

        let snapshot = stored.snapshot.index;
        if let Some(until) = until.filter(|until| *until < snapshot) {
            return Err(RepairError::InsideSnapshot { until, snapshot });
        }

        let mut replay = Replay::new(&stored.snapshot)?;
        // An inconsistency that came with the snapshot is no reason to give up the entries after
        // it.
        let was_consistent =
            matches!(replay.state().check(), Ok(()) | Err(Inconsistency::BrokenRule(_)));

        let mut entries = Vec::new();
        for entry in
            stored.entries.iter().take_while(|entry| until.is_none_or(|until| entry.index <= until))
        {
            let (commands, panics) = match replay_entry(&mut replay, entry, was_consistent) {
                Ok(replayed) => replayed,
                Err(reason) => {
                    damage = Some(format!("entry {}: {reason}", entry.index));
                    break;
                }
            };
            entries.push(ReplayedEntry {
                index: entry.index,
                term: entry.term,
                time: replay.state().at,
                commands,
                panics,
            });
        }

        stored.entries.truncate(entries.len());
        stored.hard_state.commit = stored.hard_state.commit.min(stored.last_index());
        Ok(Salvage { entries, damage, folders, identity, stored })
    }

    /// The name of the node.
    #[must_use]
    pub fn node(&self) -> &str {
        &self.identity.name
    }

    /// The last entry that the snapshot contains, and the last usable one.
    #[must_use]
    pub fn range(&self) -> (u64, u64) {
        (self.stored.snapshot.index, self.stored.last_index())
    }

    /// Orders journals as an election does: the greater one has every acknowledged change that the
    /// other has.
    #[must_use]
    pub fn recency(&self) -> (Lineage, u64, u64) {
        fork_cluster::recency(&self.identity, &self.stored)
    }

    /// Makes this node the only voter of the cluster, with the usable entries. The nodes in the
    /// folders `others`, which must be stopped, have their stores set aside and join anew. After a
    /// crash it can simply be repeated.
    ///
    /// # Errors
    /// On a disk error.
    pub fn rebuild_cluster(self, others: &[PathBuf]) -> Result<(), RepairError> {
        let Salvage { folders, mut identity, mut stored, .. } = self;
        upgrade::check_replay(&folders.directory, &mut stored).map_err(StartError::from)?;

        // The new lineage must exceed that of every other node, one of which may have been forced
        // since this one ran.
        let other_identities =
            others.iter().filter_map(|other| Identity::load(other).ok().flatten());
        let highest = other_identities
            .map(|other| other.highest_known_lineage())
            .fold(identity.highest_known_lineage(), Ord::max);
        let lineage = super::force_quorum::next_lineage(highest);

        let cluster = ClusterCopy {
            id: None,
            lineage,
            node: identity.node,
            voter: identity.voter,
            relocation: None,
        };
        replace_store::prepare(&folders, identity.voter, &cluster.to_stored_state(&stored)?)?;
        for other in others {
            fork_cluster::reset_node(other)?;
        }

        identity.lineage = lineage;
        identity.forced = false;
        identity.is_rolled_back = false;
        replace_store::commit(&folders, &mut identity)?;
        Ok(replace_store::finish(&folders, &mut identity)?)
    }
}

/// Why an intact entry of the journal cannot be used.
#[derive(Debug, thiserror::Error)]
enum ReplayError {
    #[error("it cannot be decoded")]
    Undecodable,
    #[error(transparent)]
    Inconsistent(#[from] Inconsistency),
}

/// Applies one entry. Returns its command names and panic messages.
fn replay_entry(
    replay: &mut Replay,
    entry: &LogEntry,
    check_consistency: bool,
) -> Result<(Vec<String>, Vec<String>), ReplayError> {
    let applied = replay.apply(entry).map_err(|_| ReplayError::Undecodable)?;
    // A cluster can live with a broken rule, such as a name that it was formed with.
    if check_consistency
        && let Err(damage) = replay.state().check()
        && !matches!(damage, Inconsistency::BrokenRule(_))
    {
        return Err(damage.into());
    }

    let bytes = match &entry.body {
        EntryBody::Empty => return Ok((vec!["(new leader)".to_owned()], applied.panics)),
        EntryBody::Change(change) => return Ok((vec![format!("{change:?}")], applied.panics)),
        EntryBody::Data(bytes) => bytes,
    };
    let batch = LogBatch::from_bytes(bytes).map_err(|_| ReplayError::Undecodable)?;
    let commands =
        batch.proposals.iter().zip(&applied.outcomes).map(
            |(proposal, (_, outcome))| match outcome {
                Ok(_) => proposal.command.name(),
                Err(refusal) => format!("{} (refused: {})", proposal.command.name(), refusal.code),
            },
        );
    Ok((commands.collect(), applied.panics))
}

#[cfg(test)]
mod tests {
    use wolfden_api::{Guid, NodeId, Operation};
    use wolfden_engine::RequestId;
    use wolfden_engine::replica::{HardState, Write};
    use wolfden_engine::state::{ClusterState, Proposal};

    use super::*;
    use crate::lifecycle::start;
    use crate::store::StoreFile;

    fn create_group(index: u64, name: &str) -> EntryBody {
        let command = Operation::CreateGroup {
            id: Guid(index.into()),
            name: name.to_owned(),
            group_type: None,
        };
        let id = RequestId { node: NodeId(1), incarnation: 1, sequence: index };
        let batch = LogBatch {
            at: Time(index),
            proposals: vec![Proposal { id, done_below: 0, command: command.into() }],
        };
        EntryBody::Data(batch.to_bytes().into())
    }

    /// A stopped node whose snapshot ends at entry 1. Each of these entries is committed, in a
    /// frame of its own.
    fn stopped_node(bodies: Vec<EntryBody>) -> (tempfile::TempDir, NodeDirs, Identity) {
        let folder = tempfile::tempdir().unwrap();
        let folders = NodeDirs::create(folder.path()).unwrap();
        let identity =
            start::form_cluster(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1)).unwrap();
        let (mut file, _) = StoreFile::open(&folders.store, identity.voter).unwrap();
        for (index, body) in (2..).zip(bodies) {
            let hard = HardState { term: 1, vote: 0, commit: index };
            file.write(&[
                Write::Entries(vec![LogEntry { index, term: 1, body }]),
                Write::HardState(hard),
            ])
            .unwrap();
        }
        file.flush().unwrap();
        (folder, folders, identity)
    }

    fn repaired_state(folders: &NodeDirs, identity: &Identity, salvage: Salvage) -> ClusterState {
        salvage.rebuild_cluster(&[]).unwrap();
        let (_, stored) = StoreFile::open(&folders.store, identity.voter).unwrap();
        let state = ClusterState::from_bytes(&stored.snapshot.data).unwrap();
        assert_eq!(state.check(), Ok(()));
        state
    }

    #[test]
    fn corrupt_frame_drops_its_entry_and_all_later_ones() {
        let (folder, folders, identity) = stopped_node(vec![
            create_group(2, "First"),
            create_group(3, "Second"),
            create_group(4, "Third"),
        ]);
        let path = folders.store.join("journal");
        let mut bytes = std::fs::read(&path).unwrap();
        let position = bytes.windows(6).position(|window| window == b"Second").unwrap();
        bytes[position] ^= 1;
        std::fs::write(&path, &bytes).unwrap();
        assert!(
            StoreFile::open(&folders.store, identity.voter)
                .is_err_and(|error| error.is_corruption())
        );

        let salvage = Salvage::read(folder.path(), None).unwrap();
        assert_eq!((salvage.range(), salvage.damage.is_some()), ((1, 2), true));
        assert_eq!(std::fs::read(&path).unwrap(), bytes, "reading changes nothing");
        let state = repaired_state(&folders, &identity, salvage);
        assert_eq!(
            ["First", "Second", "Third"].map(|name| state.find_group(name).is_some()),
            [true, false, false]
        );
        assert_eq!(state.config.id.to_string(), identity.cluster);
        assert_eq!(state.config.networks.len(), 1);
        assert_eq!(
            std::fs::read(folder.path().join("store.aside-1/journal")).unwrap(),
            bytes,
            "the old store is kept"
        );
    }

    #[test]
    fn an_entry_that_cannot_be_decoded_ends_the_usable_part() {
        let garbage = EntryBody::Data(vec![0xFF; 3].into());
        let (folder, ..) = stopped_node(vec![
            create_group(2, "A"),
            create_group(3, "a"),
            garbage,
            create_group(5, "B"),
        ]);
        let salvage = Salvage::read(folder.path(), None).unwrap();
        let commands: Vec<&str> =
            salvage.entries.iter().map(|entry| entry.commands[0].as_str()).collect();
        assert_eq!(commands, ["CreateGroup", "CreateGroup (refused: 5010)"]);
        assert!(
            salvage
                .damage
                .is_some_and(|reason| reason.starts_with("entry 4: it cannot be decoded"))
        );
    }

    #[test]
    fn until_leaves_later_entries_out() {
        let (folder, folders, identity) =
            stopped_node(vec![create_group(2, "Kept"), create_group(3, "Dropped")]);
        assert!(matches!(
            Salvage::read(folder.path(), Some(0)),
            Err(RepairError::InsideSnapshot { snapshot: 1, .. })
        ));
        let state =
            repaired_state(&folders, &identity, Salvage::read(folder.path(), Some(2)).unwrap());
        assert!(state.find_group("Kept").is_some() && state.find_group("Dropped").is_none());
    }

    #[test]
    fn a_running_node_is_refused() {
        let (folder, folders, identity) = stopped_node(Vec::new());
        let _open = StoreFile::open(&folders.store, identity.voter).unwrap();
        assert!(matches!(Salvage::read(folder.path(), None), Err(RepairError::Running(_))));
    }
}
