//! What a valid configuration is.
//!
//! A rule is a property of the resulting configuration, not of a command. Every change is made
//! first, then checked here, and rolled back if it fails. Commands, registry writes and imports
//! therefore obey the same rules.
//!
//! 1. Only the objects whose registry keys have changed are checked, with the cluster itself.
//! 2. Only a new violation is refused. An object that already breaks a rule can still be changed,
//!    so that a cluster can always be repaired.
//!
//! | module | rules |
//! |---|---|
//! | `names` | the syntax and uniqueness of names |
//! | `dependencies` | dependencies between resources, and between groups and group sets |
//! | `quorum` | votes and the witness |
//! | `objects` | core objects, networks, shared volumes, sets and single-instance types |
//! | `versions` | the features that each version of Windows has |
//!
//! Conditions on run-time state, such as "take it offline first", belong to the commands. Locks are
//! decided in `policy::locked_mode`.

mod dependencies;
mod names;
mod objects;
mod quorum;
mod versions;

use clusreg::Difference;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;

pub use self::dependencies::GroupGraph;
pub use self::names::{check_cluster_name, check_name, computer_name};
pub use self::versions::Feature;
use super::deltas::classify_key;
use super::effects::Effects;
use super::{ClusterState, CommandOutput, Group, Resource};

type Verdict = Result<(), Refusal>;
type Rule<T> = fn(&ClusterState, &T) -> Verdict;

const CLUSTER_RULES: [fn(&ClusterState) -> Verdict; 8] = [
    quorum::some_node_votes,
    quorum::witness_has_no_dependencies,
    quorum::witness_runs_on_every_node,
    quorum::witness_is_not_in_maintenance,
    quorum::only_voter_stays_online,
    names::cluster_is_not_named_like_a_node,
    objects::cluster_keeps_its_name_resource,
    objects::some_network_is_internal,
];
const OBJECT_RULES: [Rule<Object>; 4] = [
    versions::version_has_object,
    names::name_is_well_formed,
    names::name_is_unique,
    objects::set_is_well_formed,
];
const GROUP_RULES: [Rule<Group>; 3] = [
    dependencies::resources_form_a_tree,
    objects::core_group_is_unique,
    objects::shared_volume_has_one_disk,
];
/// Checked when a resource changes, but not invariants: a library can report its characteristics
/// late, and a network that has addresses can be closed to clients. They get the earlier state too.
const ADMISSION_RULES: [fn(&ClusterState, &ClusterState, &Resource) -> Verdict; 2] =
    [objects::type_allows_another_instance, objects::address_is_on_a_client_network];

impl ClusterState {
    /// Makes a change of the configuration. If it is refused or breaks a rule, the state and the
    /// effects are as before.
    pub(super) fn change_configuration(
        &mut self,
        effects: &mut Effects,
        change: impl FnOnce(&mut ClusterState, &mut Effects) -> Result<CommandOutput, Refusal>,
    ) -> Result<CommandOutput, Refusal> {
        self.atomically(effects, |state, before, effects| {
            let output = change(state, effects)?;
            let changed = state.objects_changed_since(before);
            state.check_rules(before, &changed)?;
            state.on_configuration_changed(before, &changed, effects);
            Ok(output)
        })
    }

    /// Checks one step of a larger change, and undoes that step if it breaks a rule.
    pub(super) fn checked_step(
        &mut self,
        effects: &mut Effects,
        step: impl FnOnce(&mut ClusterState, &mut Effects) -> Result<CommandOutput, Refusal>,
    ) -> Result<CommandOutput, Refusal> {
        self.atomically(effects, |state, before, effects| {
            let output = step(state, effects)?;
            state.check_rules(before, &state.objects_changed_since(before))?;
            Ok(output)
        })
    }

    /// Checks the whole configuration, in time linear in its size.
    pub(super) fn check_all_rules(&self) -> Verdict {
        self.check_invariants(None, &self.all_objects())
    }

    fn check_rules(&self, before: &ClusterState, changed: &[Object]) -> Verdict {
        self.check_invariants(Some(before), changed)?;
        quorum::only_voter_stays_in_place(self, before)?;
        for object in changed {
            if let Object::Resource(id) = object
                && let Some(resource) = self.resources.get(id)
            {
                ADMISSION_RULES.iter().try_for_each(|rule| rule(self, before, resource))?;
            }
        }
        Ok(())
    }

    /// Returns the first violation that `before` does not have.
    fn check_invariants(&self, before: Option<&ClusterState>, changed: &[Object]) -> Verdict {
        for rule in CLUSTER_RULES {
            self.check_rule(before, rule)?;
        }

        let mut groups = Vec::new();
        let mut affects_start_order = false;
        for object in changed.iter().filter(|object| self.has_object(object)) {
            let before = before.filter(|before| before.has_object(object));
            for rule in OBJECT_RULES {
                self.check_rule(before, |state| rule(state, object)).map_err(|refusal| {
                    // Windows has one code for creating a duplicate, and another for a rename.
                    if before.is_some() && refusal.code == win32::ERROR_OBJECT_ALREADY_EXISTS {
                        return refusal.with_code(win32::ERROR_ALREADY_EXISTS);
                    }
                    refusal
                })?;
            }

            if let Object::Resource(id) = object {
                groups.push(self.resources[id].group);
            } else if let Object::Group(id) = object {
                groups.push(*id);
                affects_start_order |= self.dependent_groups.contains(id);
            }
            affects_start_order |= object.kind() == Kind::GroupSet;
        }

        groups.sort_unstable();
        groups.dedup();
        for id in &groups {
            let before = before.filter(|before| before.groups.contains_key(id));
            for rule in GROUP_RULES {
                self.check_rule(before, |state| rule(state, &state.groups[id]))?;
            }
        }

        if affects_start_order {
            self.check_rule(before, objects::global_sets_depend_on_global_sets)?;
            self.check_rule(before, dependencies::groups_have_a_start_order)?;
        }
        Ok(())
    }

    fn check_rule(
        &self,
        before: Option<&ClusterState>,
        rule: impl Fn(&ClusterState) -> Verdict,
    ) -> Verdict {
        match rule(self) {
            Err(_) if before.is_some_and(|before| rule(before).is_err()) => Ok(()),
            verdict => verdict,
        }
    }

    /// The objects that were created, changed or deleted.
    fn objects_changed_since(&self, before: &ClusterState) -> Vec<Object> {
        if self.config.windows != before.config.windows {
            return self.all_objects();
        }

        let mut objects = Vec::new();
        for Difference::Put { path } | Difference::Removed { path } in before.hive.diff(&self.hive)
        {
            objects.extend(classify_key(&path).map(|(object, _)| object));
        }
        objects.dedup();

        // A resource's own key does not name its group.
        for (old, new) in before.resources.diff(&self.resources) {
            if let Some((old, new)) = old.zip(new)
                && old.group != new.group
            {
                objects.push(Object::Resource(new.id));
            }
        }
        objects
    }

    fn all_objects(&self) -> Vec<Object> {
        let named = Kind::NAMED.into_iter().flat_map(|kind| self.objects(kind));
        named.map(|(object, _)| object).chain([Object::Cluster]).collect()
    }
}
