//! Checks the replay of an earlier release's log against the copy of the registry that the same
//! release has written. The copy has what that release acknowledged, so it wins.

use std::str::FromStr;

use clusreg::{Difference, Hive, VecMap, VecSet};
use wolfden_api::object::{Object, folder};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Witness, names};

use super::MAX_WARNINGS;
use crate::quorum::Model;
use crate::replica::{StoredState, StoredStateError, VoterId};
use crate::state::effects::Effects;
use crate::state::{
    ClusterState, Group, GroupConfig, Node, NodeConfig, Resource, ResourceConfig, ResourceType,
    TypeConfig,
};

impl StoredState {
    /// Replays a converted store up to the entry at `index`, and gives that state the registry
    /// `hive`, which the earlier release had there. The result becomes the snapshot. A copy from
    /// outside the log is ignored.
    ///
    /// # Errors
    /// If the store is inconsistent.
    pub fn adopt_registry_copy(&mut self, index: u64, hive: Hive) -> Result<(), StoredStateError> {
        if self.snapshot.index == 0 || self.term_at(index).is_none() {
            return Ok(());
        }
        self.compact(index, |state| state.adopt_registry(hive))
    }

    /// Adds a warning to the upgrade of a converted store.
    ///
    /// # Errors
    /// If the store is empty or inconsistent.
    pub fn warn_of_upgrade(&mut self, text: String) -> Result<(), StoredStateError> {
        self.compact(self.snapshot.index, |state| {
            if let Some(upgrade) = state.pending_upgrade() {
                upgrade.warn(text);
            }
        })
    }
}

impl ClusterState {
    fn adopt_registry(&mut self, hive: Hive) {
        let keys = keys_with_other_values(&self.hive, &hive);
        let Some(upgrade) = self.pending_upgrade() else { return };
        // The copy shows the effect of every request so far.
        upgrade.warnings.clear();
        upgrade.omitted_warnings = 0;
        if keys.is_empty() {
            return;
        }
        upgrade.kept_keys = keys.into_iter().take(MAX_WARNINGS).collect();

        // The earlier release has logged these changes when it made them.
        let mut effects = Effects::new(self.applied, self.at);
        let nodes: VecSet<NodeId> = ids_in::<u32>(&hive, Kind::Node).map(NodeId).collect();
        let evicted: Vec<NodeId> =
            self.nodes.keys().copied().filter(|id| !nodes.contains(id)).collect();
        for id in evicted {
            self.remove_node(id, &mut effects);
        }

        self.hive = hive;
        self.read_nodes(&nodes);
        self.read_types();
        self.read_groups_and_resources();
        self.rebuild_derived_data();
        self.read_quorum(&mut effects);
    }

    fn read_nodes(&mut self, ids: &VecSet<NodeId>) {
        for &id in ids {
            if !self.nodes.contains_key(&id) {
                let config = NodeConfig::read(&self.hive, id);
                self.nodes.insert(id, Node::new(id, config, VoterId(self.next_voter)));
                self.next_voter += 1;
            }
        }
        for node in self.nodes.values_mut() {
            node.paused = self.hive.dword(&Object::Node(node.id).key(), "Paused") == Some(1);
        }
    }

    fn read_types(&mut self) {
        let read = |name: String| {
            (names::fold(&name), ResourceType { config: TypeConfig::read(&self.hive, &name) })
        };
        self.types = ids_in(&self.hive, Kind::ResourceType).map(read).collect();
    }

    /// Objects that the replay has too keep their run-time state. The others start offline.
    fn read_groups_and_resources(&mut self) {
        let Some(&first_node) = self.nodes.keys().next() else { return };
        let mut groups = VecMap::new();
        let mut resources = VecMap::new();

        for id in ids_in::<Guid>(&self.hive, Kind::Group) {
            let new_group = || Group::new(id, GroupConfig::read(&self.hive, id), first_node);
            let mut group = self.groups.get(&id).cloned().unwrap_or_else(new_group);
            if !self.nodes.contains_key(&group.owner) {
                group.owner = first_node;
            }
            let members = self.hive.multi_sz(&Object::Group(id).key(), "Contains");
            group.resources = members.iter().flatten().filter_map(|id| id.parse().ok()).collect();

            for &member in &group.resources {
                let replayed = self.resources.get(&member).filter(|found| found.group == id);
                let new_resource =
                    || Resource::new(member, id, ResourceConfig::read(&self.hive, member), self.at);
                resources.insert(member, replayed.cloned().unwrap_or_else(new_resource));
            }
            groups.insert(id, group);
        }

        self.groups = groups.into_iter().collect();
        self.resources = resources.into_iter().collect();
    }

    fn read_quorum(&mut self, effects: &mut Effects) {
        self.quorum.witness.take_if(|witness| !self.resources.contains_key(&witness.resource));
        self.quorum.successor.take_if(|(id, _)| !self.resources.contains_key(id));

        let stated = self.hive.sz("Quorum", "Resource").and_then(|id| id.parse::<Guid>().ok());
        let stated = stated.and_then(|id| self.resources.get(&id));
        let size = self.hive.dword("Quorum", "MaxQuorumLogSize").unwrap_or_default();
        // The registry does not record whether a custom type is a disk.
        let custom_kind = self.quorum.model.witness().unwrap_or(Witness::Disk);
        let witness = stated.map(|r| (r.id, r.config.class.witness().unwrap_or(custom_kind)));

        if witness.map(|(id, _)| id) != self.chosen_quorum_resource().map(|resource| resource.id) {
            self.replace_witness(witness, effects);
        }
        self.quorum.model = match witness {
            Some((_, kind)) => self.model_with_witness(size, kind),
            None => Model::NodeMajority,
        };
    }
}

/// The keys that only one of the hives has, or whose values differ. Write times do not count.
fn keys_with_other_values(left: &Hive, right: &Hive) -> Vec<String> {
    let is_different = |path: &String| match (left.key(path), right.key(path)) {
        (Some(left), Some(right)) => !left.values().eq(right.values()),
        (None, _) | (_, None) => true,
    };
    let differences = left.diff(right).into_iter();
    let paths = differences.map(|(Difference::Put { path } | Difference::Removed { path })| path);
    paths.filter(is_different).collect()
}

/// The ids of the objects of one kind that have a registry key.
fn ids_in<Id: FromStr>(hive: &Hive, kind: Kind) -> impl Iterator<Item = Id> {
    let keys = hive.key(folder(kind)).into_iter().flat_map(|key| key.subkeys());
    keys.filter_map(|key| key.name().parse().ok())
}
