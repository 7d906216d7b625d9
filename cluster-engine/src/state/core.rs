//! The core group: the cluster's network name, address and witness disk (reference 09.1).
//!
//! A new cluster has `Cluster Name` and `Cluster IP Address` in `Cluster Group`, and brings them online as soon as it
//! is formed. The name tracks the cluster's name. A disk of `Available Storage` belongs to the core group while it is
//! the witness.

use clusreg::{Batch, Value};
use serde::{Deserialize, Serialize};

use super::configure::{AVAILABLE_STORAGE, CORE_GROUP};
use super::effects::Effects;
use super::objects::{ClusterState, Group};
use crate::Guid;

/// Where the root of the hive names the network name of the cluster.
const NAME_RESOURCE: &str = "ClusterNameResource";
/// The longest name of a computer, in characters.
const NAME_CHARS: usize = 15;

/// The core resources of a new cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoreSpec {
    /// Ids of the address and of the name, made by the caller.
    pub ids: [Guid; 2],
    pub address: String,
    pub subnet_mask: String,
}

impl ClusterState {
    /// Adds the core resources to a new cluster. The types `IP Address` and `Network Name` must be there.
    pub(super) fn form_core(&mut self, group: Guid, core: &CoreSpec) {
        let mut effects = Effects::new(self.applied, self.at);
        let [address, name] = core.ids;
        for (id, title, type_name) in
            [(address, "Cluster IP Address", "IP Address"), (name, "Cluster Name", "Network Name")]
        {
            self.create_resource(id, group, title, type_name, false, &mut effects)
                .expect("names, ids and types are those of a new cluster");
        }
        let parameters = |id: Guid| format!("Resources\\{id}\\Parameters");
        let batch = Batch::at("")
            .set_value(NAME_RESOURCE, Value::sz(&name.to_string()))
            .create_key(parameters(address))
            .set_value("Address", Value::sz(&core.address))
            .set_value("SubnetMask", Value::sz(&core.subnet_mask))
            .create_key(parameters(name))
            .set_value("Name", Value::sz(&computer_name(&self.config.name)));
        self.write(batch, &mut effects);
        self.add_dependency(name, address, &mut effects).expect("neither depends on anything yet");
        core.ids.into_iter().for_each(|id| self.set_persistent(id, Some(true), &mut effects));
    }

    /// The cluster has a new name. It is used when the resource comes online the next time.
    pub(super) fn rename_core(&mut self, name: &str, effects: &mut Effects) {
        let known = self.hive.sz("", NAME_RESOURCE).and_then(|id| id.parse::<Guid>().ok());
        if let Some(id) = known.filter(|id| self.resources.contains_key(id)) {
            let batch = Batch::at("").create_key(format!("Resources\\{id}\\Parameters"));
            self.write(batch.set_value("Name", Value::sz(&computer_name(name))), effects);
        }
    }

    /// A disk becomes the witness: it leaves `Available Storage` for the core group, if both are on one node.
    pub(super) fn join_core(&mut self, disk: Guid, effects: &mut Effects) {
        self.reshelve(disk, (AVAILABLE_STORAGE, CORE_GROUP), effects);
    }

    /// A disk is the witness no longer, and free again.
    pub(super) fn leave_core(&mut self, disk: Guid, effects: &mut Effects) {
        self.reshelve(disk, (CORE_GROUP, AVAILABLE_STORAGE), effects);
    }

    fn reshelve(&mut self, disk: Guid, (from, to): (u32, u32), effects: &mut Effects) {
        let of_type = |group: &&Group, kind| group.config.group_type == kind;
        let present = self.resources.get(&disk).and_then(|disk| self.groups.get(&disk.group));
        let Some(present) = present.filter(|group| of_type(group, from)) else { return };
        let Some(next) = self.groups.values().find(|group| of_type(group, to)) else { return };
        let (next, owner, is_empty) = (next.id, present.owner, next.resources.is_empty());
        if is_empty && let Some(next) = self.groups.get_mut(&next) {
            next.owner = owner;
        }
        // Groups on two nodes, or one that is moving: it stays where it is, which does no harm.
        let _ = self.change_resource_group(disk, next, effects);
    }
}

/// A name as computers have it: what cannot be part of one is left out.
fn computer_name(name: &str) -> String {
    let fits = |sign: &char| sign.is_ascii_alphanumeric() || *sign == '-' || *sign == '_';
    let short: String = name.chars().filter(fits).take(NAME_CHARS).collect();
    if short.is_empty() { "CLUSTER".to_owned() } else { short }
}

#[cfg(test)]
mod tests {
    use super::computer_name;

    #[test]
    fn names_of_computers_are_short_and_plain() {
        for (name, expected) in
            [("WOLFDEN", "WOLFDEN"), ("My first cluster, again", "Myfirstclustera"), ("Änne", "nne"), ("ÄÖ", "CLUSTER")]
        {
            assert_eq!(computer_name(name), expected);
        }
    }
}
