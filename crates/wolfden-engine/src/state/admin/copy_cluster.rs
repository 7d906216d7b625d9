//! Makes a copied cluster independent: a new id, a new lineage, and one authoritative node.
//!
//! Groups, resources, properties and the registry are otherwise unchanged. The other nodes are
//! marked down and rejoin with empty stores. Paths into the original's folder are redirected to the
//! copy's, so that the two do not share files. Read-only tokens are revoked: a copy cannot know
//! which of them were revoked after it was taken.
//!
//! A *lineage* is one history of the cluster's state, and nodes reject messages from an older
//! lineage.

use clusreg::Key;
use wolfden_api::registry::{Batch, Value, ValueType};
use wolfden_api::{Guid, NodeId, property_text};

use crate::Lineage;
use crate::replica::{HardState, RaftSnapshot, StoredState, StoredStateError, VoterId, Voters};
use crate::state::effects::Effects;
use crate::state::model::cluster_state::ClusterState;
use crate::state::nodes::network;

/// The keys whose subtrees are searched for paths.
const KEYS_WITH_PATHS: [&str; 2] = ["Resources", "ResourceTypes"];

/// The cluster registry key that maps the names of read-only tokens to their digests.
pub const READ_ONLY_TOKENS_KEY: &str = "ReadOnlyTokens";

/// The identity of a cluster that is made from one node's copied or repaired store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterCopy {
    /// The cluster's new id, or `None` to keep the current id.
    pub id: Option<Guid>,
    /// The new cluster's lineage, which is greater than that of the copied store.
    pub lineage: Lineage,
    /// The node whose store this is.
    pub node: NodeId,
    /// The id of that store.
    pub voter: VoterId,
    /// The folder of the original, and that of the copy.
    pub relocation: Option<(String, String)>,
}

impl ClusterCopy {
    /// The new cluster's initial store, with everything in the copied one. Uncommitted entries are
    /// included, because they may have been acknowledged.
    ///
    /// # Errors
    /// [`StoredStateError`]: the copy is empty or inconsistent, or its node was evicted.
    pub fn to_stored_state(&self, copied: &StoredState) -> Result<StoredState, StoredStateError> {
        let mut state = ClusterState::authoritative(copied, self.node)?;
        self.rewrite_state(&mut state);

        let index = copied.last_index();
        let term = copied.hard_state.term + 1;
        let data = state.to_bytes();
        Ok(StoredState {
            hard_state: HardState { term, vote: 0, commit: index },
            snapshot: RaftSnapshot { index, term, voters: self.voters(), data: data.into() },
            ..StoredState::default()
        })
    }

    fn voters(&self) -> Voters {
        Voters::new(&[self.voter.0], &[])
    }

    /// Turns the original's state into the new cluster's: forces quorum on this node, drops request
    /// outcomes and read-only tokens, and applies the new id and folder if they are given.
    fn rewrite_state(&self, state: &mut ClusterState) {
        let mut effects = Effects::new(state.applied, state.at);
        let _ = state.on_voters_changed(state.applied, &self.voters());
        // As after force quorum: the others are down, the witness has another store, and votes come
        // back with the nodes.
        let _ = state.on_quorum_forced(self.node, self.lineage, &mut effects);

        // No client is waiting for the outcomes of the original's requests.
        state.outcomes.clear();
        state.done_below.clear();
        if state.hive.key(READ_ONLY_TOKENS_KEY).is_some() {
            state.write_hive(Batch::at("").delete_tree(READ_ONLY_TOKENS_KEY), &mut effects);
        }

        if let Some(id) = self.id {
            // Groups isolated on the original's nodes do not concern the copy.
            for node in state.nodes.values_mut() {
                node.isolated_since = None;
            }

            let batch = Batch::at("").set_value("ClusterInstanceID", Value::sz(&id.to_string()));
            let batch = network::rekey_for_cluster(batch, &state.hive, state.config.id, id);
            state.write_hive(batch, &mut effects);
        }

        if let Some((from, to)) = &self.relocation {
            for batch in relocation_batches(state, from, to) {
                // A path that has become too long for the registry stays as it was.
                let _ = state.try_write_hive(&batch, &effects);
            }
            state.replace_moved_witness(&mut effects);
        }
    }
}

/// One batch for each key with values that name something in the folder `from`.
fn relocation_batches(state: &ClusterState, from: &str, to: &str) -> Vec<Batch> {
    let mut batches = Vec::new();
    let mut keys: Vec<Key<'_>> =
        KEYS_WITH_PATHS.iter().filter_map(|path| state.hive.key(path)).collect();
    while let Some(key) = keys.pop() {
        keys.extend(key.subkeys());

        let relocated = key
            .values()
            .filter_map(|(name, value)| Some((name, relocate_value(name, value, from, to)?)));
        let mut batch = Batch::at(key.path());
        for (name, value) in relocated {
            batch = batch.set_value(name, value);
        }
        if !batch.commands.is_empty() {
            batches.push(batch);
        }
    }
    batches
}

/// The value with paths under `from` redirected to `to`; `None` if it has none.
fn relocate_value(name: &str, value: &Value, from: &str, to: &str) -> Option<Value> {
    let relocate = |text: &String| {
        property_text::replace(name, text, |word| property_text::replace_path(word, from, to))
    };
    if value.kind == ValueType::MULTI_SZ {
        let items = value.as_multi_sz()?;
        let relocated: Vec<String> = items.iter().map(relocate).collect();
        return (relocated != items).then(|| Value::multi_sz(relocated));
    }
    let text = value.as_sz()?;
    let relocated = relocate(&text);
    (relocated != text).then(|| Value { kind: value.kind, ..Value::sz(&relocated) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_under_the_moved_folder_are_rewritten() {
        let relocate = |name, value| relocate_value(name, &value, "/a/lab", "/c d");
        let list = Value::multi_sz(["/a/lab/1", "2"]);
        assert_eq!(relocate("List", list), Some(Value::multi_sz(["/c d/1", "2"])));
        assert_eq!(relocate("Number", Value::dword(7)), None);
        let expanded = relocate("Path", Value::expand_sz("/a/lab/%X%"));
        assert_eq!(expanded, Some(Value::expand_sz("/c d/%X%")));
        let line = relocate("CommandLine", Value::sz("/a/lab/run -v"));
        assert_eq!(line, Some(Value::sz("\"/c d/run\" -v")));
    }
}
