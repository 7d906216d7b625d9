//! The list of each resource's registry checkpoints (reference 06.7). The monitors handle their
//! content.

use wolfden_api::checkpoint::{CONTENT_VALUE, KEY_VALUE, path};
use wolfden_api::codes::win32;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Refusal, names};

use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::ClusterState;

impl ClusterState {
    /// A resource's checkpoints: each one's path in the cluster registry, and the node registry key
    /// that it saves.
    #[must_use]
    pub fn checkpoints(&self, resource: Guid) -> Vec<(String, String)> {
        let folder = self.hive.key(&path(&resource.to_string()));
        let keys = folder.into_iter().flat_map(|key| key.subkeys().collect::<Vec<_>>());
        keys.filter_map(|key| Some((key.path(), self.hive.sz(&key.path(), KEY_VALUE)?))).collect()
    }

    /// Add-ClusterCheckpoint. `content` is what the key has on the node that owns the resource.
    pub(in crate::state) fn add_checkpoint(
        &mut self,
        resource: Guid,
        key: &str,
        content: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let name = self.resource(resource)?.config.name.clone();
        let existing = self.checkpoints(resource);
        if existing.iter().any(|(_, existing)| names::same(existing, key)) {
            let text = format!("Resource '{name}' already has a checkpoint of '{key}'.");
            return Err(Refusal::new(win32::ERROR_ALREADY_EXISTS, text).with_fact("Key", key));
        }

        let is_free =
            |number: &String| !existing.iter().any(|(path, _)| path.ends_with(number.as_str()));
        let number = (1..=existing.len() + 1).map(|number| format!("{number:08}")).find(is_free);
        let number = number.expect("n + 1 candidates for n checkpoints leave one free");

        let batch = Batch::at("")
            .create_key(format!("{}\\{number}", path(&resource.to_string())))
            .set_value(KEY_VALUE, Value::sz(key))
            .set_value(CONTENT_VALUE, Value::sz(content));
        self.try_write_hive(&batch, effects)?;
        Ok(CommandOutput::Done)
    }

    /// Remove-ClusterCheckpoint.
    pub(in crate::state) fn delete_checkpoint(
        &mut self,
        resource: Guid,
        key: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let name = self.resource(resource)?.config.name.clone();
        let existing = self.checkpoints(resource);
        let Some((path, _)) = existing.iter().find(|(_, existing)| names::same(existing, key))
        else {
            let text = format!("Resource '{name}' has no checkpoint of '{key}'.");
            return Err(Refusal::new(win32::ERROR_FILE_NOT_FOUND, text).with_fact("Key", key));
        };

        self.write_hive(Batch::at("").delete_tree(path), effects);
        Ok(CommandOutput::Done)
    }

    /// Adds the deletion of a resource's checkpoints to `batch`.
    pub(super) fn with_checkpoints_deleted(&self, batch: Batch, resource: Guid) -> Batch {
        let path = path(&resource.to_string());
        match self.hive.key(&path) {
            Some(_) => batch.delete_tree(path),
            None => batch,
        }
    }
}
