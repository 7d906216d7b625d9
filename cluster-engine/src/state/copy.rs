//! Makes a copied cluster independent: a new id, a new lineage, and one authoritative node.
//!
//! Groups, resources, properties and the registry are otherwise unchanged. The other nodes are marked down and rejoin
//! with empty stores. Paths into the original's folder are redirected to the copy's, so that the two do not share
//! files.

use clusreg::{Batch, Key, Value, ValueType};

use super::command::LogBatch;
use super::effects::Effects;
use super::network;
use super::objects::ClusterState;
use crate::replica::{EntryBody, HardState, SnapshotImage, StoreFault, Stored, VoterId, Voters};
use crate::{Guid, Lineage, NodeId};

/// The keys below which paths are looked for.
const WITH_PATHS: [&str; 2] = ["Resources", "ResourceTypes"];

/// The identity of a cluster that is made from one node's copied or repaired store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnCluster {
    /// Its new id; `None`: it keeps the one it has.
    pub id: Option<Guid>,
    /// Its lineage; greater than that of the copy.
    pub lineage: Lineage,
    /// The node whose store this is.
    pub node: NodeId,
    /// The id of that store.
    pub voter: VoterId,
    /// The folder of the original, and that of the copy.
    pub moved: Option<(String, String)>,
}

impl OwnCluster {
    /// The new cluster's initial store, with everything in the copied one. Uncommitted entries are included, because
    /// they may have been acknowledged.
    ///
    /// # Errors
    /// [`StoreFault`]: the copy is empty or inconsistent.
    pub fn stored(&self, copied: &Stored) -> Result<Stored, StoreFault> {
        copied.check()?;
        if copied.snapshot.index == 0 {
            return Err(StoreFault::Empty);
        }
        let mut state: ClusterState = read(&copied.snapshot.data, copied.snapshot.index)?;
        for entry in &copied.entries {
            match &entry.body {
                EntryBody::Data(bytes) => {
                    let batch: LogBatch = read(bytes, entry.index)?;
                    state.apply_unwatched(entry.index, &batch);
                }
                EntryBody::Empty | EntryBody::Change(_) => state.applied = entry.index,
            }
        }
        self.change(&mut state);
        let index = copied.last_index();
        let term = copied.hard.term + 1;
        let data = state.to_bytes();
        Ok(Stored {
            hard: HardState { term, vote: 0, commit: index },
            snapshot: SnapshotImage { index, term, voters: self.voters(), data: data.into() },
            ..Stored::default()
        })
    }

    fn voters(&self) -> Voters {
        Voters::new(&[self.voter.0], &[])
    }

    fn change(&self, state: &mut ClusterState) {
        let mut effects = Effects::new(state.applied, state.at);
        let _ = state.voters_changed(state.applied, &self.voters());
        // As after force quorum: the others are down, the witness has another store, and votes come back with the nodes.
        let _ = state.quorum_forced(self.node, 0, self.lineage, &mut effects);
        // Nobody waits for an answer of the original's any more.
        state.outcomes.clear();
        state.done_below.clear();
        if let Some(id) = self.id {
            // What runs on the original's nodes is nothing to the copy.
            state.later.isolated.clear();
            let batch = Batch::at("").set_value("ClusterInstanceID", Value::sz(&id.to_string()));
            let batch = network::follow_cluster(batch, &state.hive, state.config.id, id);
            state.write(batch, &mut effects);
        }
        if let Some((from, to)) = &self.moved {
            for batch in moved_paths(state, from, to) {
                // A path that has become too long for the registry stays as it was.
                let _ = state.registry(&batch, &mut effects);
            }
        }
    }
}

fn read<T: serde::de::DeserializeOwned>(bytes: &[u8], index: u64) -> Result<T, StoreFault> {
    postcard::from_bytes(bytes).map_err(|_| StoreFault::Unreadable(index))
}

/// One batch for each key with values that name something in the folder `from`.
fn moved_paths(state: &ClusterState, from: &str, to: &str) -> Vec<Batch> {
    let mut batches = Vec::new();
    let mut keys: Vec<Key<'_>> = WITH_PATHS.iter().filter_map(|path| state.hive.key(path)).collect();
    while let Some(key) = keys.pop() {
        keys.extend(key.subkeys());
        let moved = key.values().filter_map(|(name, value)| Some((name, moved_value(value, from, to)?)));
        let mut batch = Batch::at(key.path());
        for (name, value) in moved {
            batch = batch.set_value(name, value);
        }
        if !batch.commands.is_empty() {
            batches.push(batch);
        }
    }
    batches
}

/// `None`: it names nothing in that folder.
fn moved_value(value: &Value, from: &str, to: &str) -> Option<Value> {
    if value.kind == ValueType::MULTI_SZ {
        let items = value.as_multi_sz()?;
        let moved: Vec<String> = items.iter().map(|item| moved_text(item, from, to)).collect();
        return (moved != items).then(|| Value::multi_sz(moved));
    }
    let text = value.as_sz()?;
    let moved = moved_text(&text, from, to);
    (moved != text).then(|| Value { kind: value.kind, ..Value::sz(&moved) })
}

/// Every place where the whole path of the folder stands, alone or with something below it. In a command line it may stand
/// anywhere, in quotes for example.
fn moved_text(text: &str, from: &str, to: &str) -> String {
    let mut moved = String::new();
    let mut rest = text;
    while let Some(at) = rest.find(from).filter(|_| !from.is_empty()) {
        let (before, after) = (&rest[..at], &rest[at + from.len()..]);
        let goes_on = |sign: char| sign.is_alphanumeric() || matches!(sign, '-' | '_' | '.');
        // `/a/lab` is neither in `/a/lab-2` nor in `/b/a/lab`.
        let is_whole = !after.starts_with(goes_on) && !before.ends_with(goes_on);
        moved.push_str(before);
        moved.push_str(if is_whole { to } else { from });
        rest = after;
    }
    moved + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_into_the_folder_follow_it() {
        let check = |text: &str, expected: &str| assert_eq!(moved_text(text, "/a/lab", "/c"), expected);
        check("/a/lab", "/c");
        check("/a/lab/shared/hello.txt", "/c/shared/hello.txt");
        check("\"/a/lab/bin/x\" --dir=/a/lab --to /a/labor", "\"/c/bin/x\" --dir=/c --to /a/labor");
        check("/a/lab-2/x /a/lab.old /b/a/lab/x", "/a/lab-2/x /a/lab.old /b/a/lab/x");
        check("C:\\a", "C:\\a");
        assert_eq!(moved_text("x", "", "/c"), "x");
        let list = Value::multi_sz(["/a/lab/1", "2"]);
        assert_eq!(moved_value(&list, "/a/lab", "/c"), Some(Value::multi_sz(["/c/1", "2"])));
        assert_eq!(moved_value(&Value::dword(7), "/a/lab", "/c"), None);
        let expand = moved_value(&Value::expand_sz("/a/lab/%X%"), "/a/lab", "/c");
        assert_eq!(expand, Some(Value::expand_sz("/c/%X%")));
    }
}
