//! What follows from a change of the configuration, whether a command, a registry write or an
//! import has made it.

use wolfden_api::Guid;
use wolfden_api::object::Object;

use crate::state::effects::Effects;
use crate::state::{ClusterState, Group};

impl ClusterState {
    /// `changed` lists the objects that were created, changed or deleted since `before`.
    pub(in crate::state) fn on_configuration_changed(
        &mut self,
        before: &ClusterState,
        changed: &[Object],
        effects: &mut Effects,
    ) {
        let mut affects_all_groups = false;
        let mut affects_waiting_groups = false;
        for object in changed {
            match object {
                Object::Resource(id) => {
                    effects.touched.extend(self.resources.get(id).map(|resource| resource.group));
                    let Some(old) = before.resources.get(id) else { continue };
                    let is_reconfigured = self
                        .resources
                        .get(id)
                        .is_none_or(|new| (new.group, &new.config) != (old.group, &old.config));
                    if is_reconfigured {
                        affects_waiting_groups = true;
                        self.excuse_new_alternatives(before, old.group, effects);
                    }
                }
                Object::Group(id) => {
                    let Some((old, new)) = before.groups.get(id).zip(self.groups.get(id)) else {
                        continue;
                    };
                    if old.config != new.config {
                        affects_waiting_groups = true;
                        self.on_group_changed(old, effects);
                    }
                }
                Object::Network(id) => {
                    self.follow_network_rename(before, *id, effects);
                    affects_all_groups = true;
                }
                Object::Cluster
                | Object::Node(_)
                | Object::ResourceType(_)
                | Object::NetInterface(_)
                | Object::GroupSet(_)
                | Object::AffinityRule(_) => affects_all_groups = true,
            }
        }

        self.replace_moved_witness(effects);
        if self.config.name != before.config.name {
            self.rename_core_network_name(effects);
        }
        if before.config.ignores_persistent_state && !self.config.ignores_persistent_state {
            self.restore_persistent_states(effects);
        }
        if affects_all_groups {
            effects.touched.extend(self.groups.keys().copied());
            self.schedule_balancing(effects.at);
        }
        if affects_all_groups || affects_waiting_groups {
            self.touch_dependents(None, effects);
            effects.freed_capacity = true;
        }
    }

    /// A resource that has failed because it cannot run on its owner is merely offline once another
    /// provider may take its place. Nothing else would ever clear that failure.
    fn excuse_new_alternatives(
        &mut self,
        before: &ClusterState,
        group: Guid,
        effects: &mut Effects,
    ) {
        let unused = self.unused_alternatives(group);
        for id in unused.difference(&before.unused_alternatives(group)) {
            self.reset_failures(*id, effects);
        }
    }

    fn on_group_changed(&mut self, old: &Group, effects: &mut Effects) {
        effects.touch(old.id);
        let Some(group) = self.groups.get_mut(&old.id) else { return };

        // The failback window may have moved.
        let is_unlocked = old.config.locked_from_moving && !group.config.locked_from_moving;
        if group.failback_at.is_some() {
            group.failback_at = Some(effects.at);
            self.attribute_group(old.id, effects);
        }
        if is_unlocked {
            self.move_stranded_groups_off_paused_nodes(effects);
        }
    }
}
