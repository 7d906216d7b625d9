//! The list of each resource's registry checkpoints (reference 06.7). The monitors handle their content.

use clusreg::{Batch, Value};
use cluster_api::checkpoint::{CONTENT_VALUE, KEY_VALUE, path};

use super::command::Answer;
use super::effects::Effects;
use super::objects::ClusterState;
use crate::{Guid, Refusal, code};

impl ClusterState {
    /// A resource's checkpoints: each one's path in the cluster registry, and the node registry key that it saves.
    #[must_use]
    pub fn checkpoints(&self, resource: Guid) -> Vec<(String, String)> {
        let folder = self.hive.key(&path(&resource.to_string()));
        let keys = folder.into_iter().flat_map(|key| key.subkeys().collect::<Vec<_>>());
        keys.filter_map(|key| Some((key.path(), self.hive.sz(&key.path(), KEY_VALUE)?))).collect()
    }

    /// Add-ClusterCheckpoint. `content` is what the key has on the node that owns the resource.
    pub(super) fn add_checkpoint(
        &mut self,
        resource: Guid,
        key: &str,
        content: &str,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let name = self.resource(resource)?.config.name.clone();
        let known = self.checkpoints(resource);
        if known.iter().any(|(_, known)| cluster_api::names::same(known, key)) {
            let text = format!("Resource '{name}' has a checkpoint of '{key}' already.");
            return Err(Refusal::new(code::ERROR_ALREADY_EXISTS, text).fact("Key", key));
        }
        let is_free = |number: &String| !known.iter().any(|(path, _)| path.ends_with(number.as_str()));
        let number = (1..=known.len() + 1).map(|number| format!("{number:08}")).find(is_free);
        let number = number.expect("of one number more than there are checkpoints one is free");
        let batch = Batch::at("")
            .create_key(format!("{}\\{number}", path(&resource.to_string())))
            .set_value(KEY_VALUE, Value::sz(key))
            .set_value(CONTENT_VALUE, Value::sz(content));
        self.try_write(&batch, effects)?;
        Ok(Answer::Done)
    }

    /// Remove-ClusterCheckpoint.
    pub(super) fn delete_checkpoint(
        &mut self,
        resource: Guid,
        key: &str,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let name = self.resource(resource)?.config.name.clone();
        let known = self.checkpoints(resource);
        let Some((path, _)) = known.iter().find(|(_, known)| cluster_api::names::same(known, key)) else {
            let text = format!("Resource '{name}' has no checkpoint of '{key}'.");
            return Err(Refusal::new(code::ERROR_FILE_NOT_FOUND, text).fact("Key", key));
        };
        self.write(Batch::at("").delete_tree(path), effects);
        Ok(Answer::Done)
    }

    /// Adds the end of a resource's checkpoints to a batch that deletes it.
    pub(super) fn forget_checkpoints(&self, batch: Batch, resource: Guid) -> Batch {
        let path = path(&resource.to_string());
        match self.hive.key(&path) {
            Some(_) => batch.delete_tree(path),
            None => batch,
        }
    }
}
