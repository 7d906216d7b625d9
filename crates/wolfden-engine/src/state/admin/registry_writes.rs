//! External writes to the cluster registry: from programs (ClusterReg*), users
//! (`cluster registry`), resource libraries, and strings in client requests.
//!
//! All are untrusted, so they are validated here and refused as a whole if invalid. A write may
//! not:
//!
//! 1. Leave the engine no room for its own writes, which must always succeed.
//! 2. Create or delete an object's key: create or delete the object instead.
//! 3. Give an object a name that is taken or invalid.
//! 4. Change the identity of the cluster or its nodes, or the node addresses.
//! 5. Change a value by which objects refer to each other. The commands for those check that what
//!    is named exists and that there is no cycle, and the engine relies on both.
//!
//! Any other value may be written. One of the wrong type or range counts as absent
//! (`properties::typed_config`).

use clusreg::{Change, ChangeKind, FileTime, Hive, limits};
use wolfden_api::codes::win32;
use wolfden_api::registry::Batch;
use wolfden_api::{Guid, Refusal, names};

use super::group_sets::GROUPS;
use super::groups::check_name;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::ClusterState;
use crate::state::policy::group_start_order::{PROVIDERS, SETS};
use crate::state::properties::common;

/// Bytes of the registry that are reserved for the engine's own writes.
const RESERVE_BYTES: usize = 2 << 20;

/// The keys whose subkeys are objects, each with the values that only commands may change and the
/// command to use.
const OBJECT_FOLDERS: [(&str, &[(&str, &str)]); 8] = [
    ("Nodes", &[("Paused", "node pause")]),
    (
        "Groups",
        &[
            ("Contains", "resource create"),
            (common::group::GROUP_TYPE, "group create"),
            ("PreferredOwners", "group owners"),
            (PROVIDERS, "group depend"),
        ],
    ),
    (
        "Resources",
        &[
            ("Type", "resource properties"),
            ("PossibleOwners", "resource add-owner"),
            ("DependencyExpression", "resource depend"),
        ],
    ),
    ("ResourceTypes", &[]),
    (SETS, &[(GROUPS, "group-set"), (PROVIDERS, "group-set")]),
    ("AffinityRules", &[(GROUPS, "affinity-rule")]),
    ("Networks", &[("Address", "node run"), (common::network::ADDRESS_MASK, "node run")]),
    ("NetworkInterfaces", &[("Address", "node run")]),
];

impl ClusterState {
    /// Applies a client's registry batch.
    pub(in crate::state) fn apply_registry_batch(
        &mut self,
        batch: &Batch,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.write_checked(batch, effects, |before, after, changes| {
            changes.iter().try_for_each(|change| check_not_structural_change(before, after, change))
        })
    }

    /// ClusterRegDeleteValue. A missing value is refused like the failed first command of a batch.
    pub(in crate::state) fn delete_registry_value(
        &mut self,
        key: &str,
        name: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        if self.hive.value(key, name).is_none() {
            let text = format!("The key '{key}' has no value '{name}'.");
            return Err(
                Refusal::new(win32::ERROR_FILE_NOT_FOUND, text).with_failed_command(Some(0))
            );
        }
        self.apply_registry_batch(&Batch::at(key).delete_value(name), effects)
    }

    /// Applies an import's batch. The import has already matched objects and translated their
    /// references.
    pub(super) fn write_imported(
        &mut self,
        batch: &Batch,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.write_checked(batch, effects, |_, _, _| Ok(()))
    }

    /// Applies a batch and rolls it back if it is invalid. `check` gets the registry before and
    /// after.
    fn write_checked(
        &mut self,
        batch: &Batch,
        effects: &mut Effects,
        check: impl FnOnce(&Hive, &Hive, &[Change]) -> Result<(), Refusal>,
    ) -> Result<CommandOutput, Refusal> {
        let before = self.hive.clone();
        let changes = self.apply_batch(batch, effects)?;
        if let Err(refusal) = self
            .check_objects(&before, &changes)
            .and_then(|()| check(&before, &self.hive, &changes))
        {
            self.hive = before;
            return Err(refusal);
        }

        let resources_before = self.resources.clone();
        if self.reload_changed_config(&changes) {
            // A change to resource values that policy does not read affects only that resource's
            // group. Any other change yields `None`, and then all groups are touched.
            let only_affected_group = |change: &Change| {
                let id: Guid =
                    change.path.strip_prefix("Resources\\")?.split('\\').next()?.parse().ok()?;
                let old = resources_before.get(&id)?;
                let new = self.resources.get(&id)?;
                (old.config == new.config).then_some(new.group)
            };
            let affected: Option<Vec<Guid>> = changes.iter().map(only_affected_group).collect();
            effects
                .touched
                .extend(affected.unwrap_or_else(|| self.groups.keys().copied().collect()));
        }
        Ok(CommandOutput::Done)
    }

    /// Applies a batch built by the engine that contains client-supplied text, and so may be
    /// refused.
    pub(in crate::state) fn try_write_hive(
        &mut self,
        batch: &Batch,
        effects: &Effects,
    ) -> Result<(), Refusal> {
        let changes = self.apply_batch(batch, effects)?;
        self.reload_changed_config(&changes);
        Ok(())
    }

    /// Applies a batch to the hive atomically, without reloading any configuration. Refuses if the
    /// registry would be full.
    fn apply_batch(&mut self, batch: &Batch, effects: &Effects) -> Result<Vec<Change>, Refusal> {
        let before = self.hive.clone();
        let changes =
            self.hive.apply(batch, FileTime::from_unix_ms(effects.at.0)).map_err(|e| {
                Refusal::new(e.error.win32(), e.error.to_string()).with_failed_command(e.index)
            })?;

        let max_bytes = limits::MAX_HIVE_BYTES - RESERVE_BYTES;
        if self.hive.bytes() > max_bytes && self.hive.bytes() > before.bytes() {
            self.hive = before;
            let text = format!(
                "The cluster registry is full: it holds {max_bytes} bytes. Delete what is no \
                 longer needed."
            );
            return Err(
                Refusal::new(win32::ERROR_NOT_ENOUGH_MEMORY, text).with_fact("Maximum", max_bytes)
            );
        }
        Ok(changes)
    }

    /// Refuses changes that delete an object's key, give an object a bad name, or alter the
    /// identity of the cluster or a node (rules 2 to 4).
    fn check_objects(&self, before: &Hive, changes: &[Change]) -> Result<(), Refusal> {
        let is_deletion = |change: &Change| matches!(change.kind, ChangeKind::KeyDeleted);
        if changes.iter().any(is_deletion)
            && let Some(lost) = self.find_object_without_key()
        {
            let text =
                format!("The key '{lost}' belongs to a cluster object. Delete the object instead.");
            return Err(Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Key", lost));
        }

        for Change { path, kind } in changes {
            let (ChangeKind::ValueSet { name } | ChangeKind::ValueDeleted { name }) = kind else {
                continue;
            };
            let (top, id) = path.split_once('\\').unwrap_or((path, ""));
            let is_change_of = |folder: &str, value: &str| {
                names::same(top, folder)
                    && names::same(name, value)
                    && self.hive.value(path, name) != before.value(path, name)
            };

            if is_change_of("", "ClusterInstanceID")
                || is_change_of("Nodes", common::node::NODE_NAME)
                || is_change_of("Nodes", "Address")
            {
                let text = format!(
                    "'{name}' identifies the cluster or its nodes; only the Cluster service can \
                     set it."
                );
                return Err(Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Value", name));
            }

            let Ok(id) = id.parse::<Guid>() else { continue };
            let new_name = self.hive.sz(path, "Name").unwrap_or_default();
            if is_change_of("Groups", "Name") && self.groups.contains_key(&id) {
                check_name("group", &new_name)?;
                self.check_group_name_free(&new_name, Some(id))?;
            } else if is_change_of("Resources", "Name") && self.resources.contains_key(&id) {
                check_name("resource", &new_name)?;
                self.check_resource_name_free(&new_name, Some(id))?;
            }
        }
        Ok(())
    }

    /// The key of an object that is no longer in the hive.
    fn find_object_without_key(&self) -> Option<String> {
        let nodes = self.nodes.keys().map(|id| format!("Nodes\\{id}"));
        let groups = self.groups.keys().map(|id| format!("Groups\\{id}"));
        let resources = self.resources.keys().map(|id| format!("Resources\\{id}"));
        let types = self.types.values().map(|t| format!("ResourceTypes\\{}", t.config.name));
        nodes.chain(groups).chain(resources).chain(types).find(|path| self.hive.key(path).is_none())
    }
}

/// Whether a path names the key of an object. The engine creates those with their objects.
pub(super) fn is_object_key(path: &str) -> bool {
    let Some((top, name)) = path.split_once('\\') else { return false };
    !name.contains('\\') && OBJECT_FOLDERS.iter().any(|(folder, _)| names::same(folder, top))
}

/// Refuses a change that only a command may make.
fn check_not_structural_change(
    before: &Hive,
    after: &Hive,
    Change { path, kind }: &Change,
) -> Result<(), Refusal> {
    let same = names::same;
    let mut names = path.split('\\');
    let top = names.next().unwrap_or_default();
    let depth = names.count();
    let protected_values =
        OBJECT_FOLDERS.iter().find(|(folder, _)| same(folder, top)).map(|(_, values)| *values);
    let is_in_object_folder = protected_values.is_some();
    let is_quorum = same(top, "Quorum") && depth == 0;

    let text = match kind {
        // A network or an interface consists only of its key, and has no command.
        ChangeKind::KeyCreated
            if is_object_key(path) && !same(top, "Networks") && !same(top, "NetworkInterfaces") =>
        {
            format!(
                "The key '{path}' refers to an object that does not exist. Create the object \
                 instead."
            )
        }
        ChangeKind::KeyDeleted if is_quorum || (is_in_object_folder && depth <= 1) => {
            format!("The key '{path}' belongs to a cluster object. Delete the object instead.")
        }
        ChangeKind::KeyCreated | ChangeKind::KeyDeleted => return Ok(()),
        ChangeKind::ValueSet { name } | ChangeKind::ValueDeleted { name } => {
            let protected = protected_values.and_then(|values| {
                values.iter().find(|(protected_name, _)| same(protected_name, name))
            });
            let command = if is_quorum {
                "quorum set"
            } else if depth == 1
                && let Some((_, command)) = protected
            {
                *command
            } else {
                return Ok(());
            };
            if before.value(path, name) == after.value(path, name) {
                return Ok(());
            }

            format!(
                "Only the Cluster service can write '{name}' of '{path}'. See `cluster {command} \
                 --help`."
            )
        }
    };
    Err(Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Key", path))
}
