//! Force quorum, the driver's part (reference 07.6, docs/internals/raft.md section 6): the store of
//! one node becomes a separate cluster with a new lineage. What the engine does with it is in the
//! `lineage` module of `wolfden-engine`.
//!
//! A *lineage* identifies one history of the cluster. Nodes of a superseded lineage must set their
//! stores aside and rejoin.
//!
//! The modified store is built next to the current one and swapped in atomically with the new
//! lineage ([`replace_store`]): the old store under a new lineage would force all other nodes out
//! yet lack quorum, and the modified store under the old lineage would be a second majority.

use wolfden_engine::Lineage;

use super::identity::Identity;
use super::node_dirs::NodeDirs;
use super::{StartError, StoreFile, replace_store};
use crate::clock::Clock;

/// Turns this node's store into a separate cluster. Durable on return; `identity` is what was
/// saved.
///
/// # Errors
/// [`StartError`]: either nothing was forced or the next start resumes it; the text gives the
/// remedy.
pub fn force_quorum(folders: &NodeDirs, identity: &mut Identity) -> Result<(), StartError> {
    replace_store::finish(folders, identity)?;
    prepare(folders, identity)?;
    replace_store::commit(folders, identity)?;
    replace_store::finish(folders, identity)
}

/// Builds the forced store beside the current one and updates `identity` in memory. Nothing is
/// committed yet.
fn prepare(folders: &NodeDirs, identity: &mut Identity) -> Result<(), StartError> {
    // The files are closed again before they are exchanged.
    let (_, stored) = StoreFile::open(&folders.store, identity.voter)?;
    let engine_error = |error| StartError::Engine { folder: folders.store.clone(), error };
    let forced = stored
        .force_quorum(identity.node, identity.voter)
        .map_err(|error| engine_error(error.into()))?;
    replace_store::prepare(folders, identity.voter, &forced)?;

    identity.lineage = next_lineage(identity.highest_known_lineage());
    identity.forced = true;
    identity.is_rolled_back = false;
    Ok(())
}

/// Begins a lineage now. `highest` is the highest that this node knows.
pub(super) fn next_lineage(highest: Lineage) -> Lineage {
    highest.next(Clock::start().wall_time(), wolfden_os::random::u64())
}

#[cfg(test)]
mod tests {
    use super::*;
    use wolfden_api::{NodeId, Time};
    use wolfden_engine::replica::{EntryBody, LogEntry, StoredState, VoterId, Voters, Write};
    use wolfden_engine::state::LogBatch;

    use crate::lifecycle::start;

    /// A node in a cluster of three, with one log entry after the snapshot.
    fn three_voter_node() -> (tempfile::TempDir, NodeDirs, Identity, StoredState) {
        let folder = tempfile::tempdir().expect("temp dir");
        let folders = NodeDirs::create(folder.path()).expect("created");
        let identity =
            start::form_cluster(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1))
                .expect("formed");
        let (mut file, mut stored) =
            StoreFile::open(&folders.store, identity.voter).expect("opened");
        let mut snapshot = stored.snapshot.clone();
        snapshot.voters = Voters::new(&[1, 2, 3], &[]);
        let batch = LogBatch { at: Time(2), proposals: Vec::new() };
        let body = EntryBody::Data(batch.to_bytes().into());
        let entry = LogEntry { index: snapshot.index + 1, term: 1, body };
        let writes = [Write::Snapshot(snapshot), Write::Entries(vec![entry])];
        stored.write(&writes);
        file.write(&writes).expect("written");
        file.flush().expect("flushed");
        (folder, folders, identity, stored)
    }

    fn read_store(folders: &NodeDirs, voter: VoterId) -> StoredState {
        StoreFile::open(&folders.store, voter).expect("opened").1
    }

    /// Simulates a crash after the first `steps` of prepare, commit and setting the old store
    /// aside. Then restarts, with or without forcing quorum again, and checks how many times it was
    /// forced.
    fn check_crash_after(steps: u32, force_again: bool, expected_forces: Option<u64>) {
        let (_folder, folders, mut identity, before) = three_voter_node();
        let began = Clock::start().wall_time();
        if steps >= 1 {
            prepare(&folders, &mut identity).expect("prepared");
        }
        if steps >= 2 {
            replace_store::commit(&folders, &mut identity).expect("committed");
        }
        if steps >= 3 {
            folders.set_store_aside().expect("put aside");
        }
        let mut reloaded = Identity::load(&folders.directory).expect("loaded").expect("exists");
        if force_again {
            force_quorum(&folders, &mut reloaded).expect("forced");
        } else {
            replace_store::finish(&folders, &mut reloaded).expect("finished");
        }
        assert_eq!(Identity::load(&folders.directory).expect("loaded"), Some(reloaded.clone()));
        assert!(!reloaded.is_replacing_store && !folders.new_store().exists());
        assert_eq!(
            (reloaded.forced, reloaded.lineage.number >= began.0),
            (expected_forces.is_some(), expected_forces.is_some())
        );
        let after = read_store(&folders, reloaded.voter);
        let Some(times) = expected_forces else { return assert_eq!(after, before) };
        assert_eq!(after.snapshot.voters, Voters::new(&[1], &[]), "{steps} {force_again}");
        assert_eq!(after.hard_state.term, before.hard_state.term + times);
        assert_eq!((after.last_index(), &after.entries), (before.last_index(), &before.entries));
        let aside = NodeDirs { store: folders.directory.join("store.aside-1"), ..folders };
        assert_eq!(read_store(&aside, reloaded.voter), before, "the old store is kept");
    }

    #[test]
    fn force_quorum_is_atomic_across_a_crash_at_any_step() {
        check_crash_after(0, true, Some(1));
        check_crash_after(1, false, None);
        check_crash_after(1, true, Some(1));
        check_crash_after(2, false, Some(1));
        check_crash_after(3, false, Some(1));
        // Forcing again after the commit point forces a second time.
        check_crash_after(2, true, Some(2));
        check_crash_after(3, true, Some(2));
    }

    #[test]
    fn store_of_a_node_that_is_no_longer_a_member_is_not_forced() {
        let (_folder, folders, mut identity, before) = three_voter_node();
        identity.node = NodeId(2);

        let text = force_quorum(&folders, &mut identity).expect_err("evicted").to_string();

        assert!(text.contains("this node was evicted"), "{text}");
        assert_eq!(identity.lineage.number, 0);
        assert_eq!(read_store(&folders, identity.voter), before);
    }

    #[test]
    fn an_empty_or_damaged_store_is_not_forced() {
        let (_folder, folders, mut identity, _) = three_voter_node();
        let before = identity.clone();
        folders.set_store_aside().expect("put aside");
        StoreFile::create(&folders.store, identity.voter, &StoredState::empty()).expect("created");
        let text = force_quorum(&folders, &mut identity).expect_err("empty").to_string();
        assert!(text.contains("the store is empty"), "{text}");
        folders.set_store_aside().expect("put aside");
        force_quorum(&folders, &mut identity).expect_err("missing");
        assert_eq!(Identity::load(&folders.directory).expect("loaded"), Some(before));
    }
}
