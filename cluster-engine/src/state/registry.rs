//! External writes to the cluster registry: from programs (ClusterReg*), users (`cluster registry`), resource
//! libraries, and strings in client requests.
//!
//! All are untrusted, so they are validated here and refused as a whole if invalid. A write may not:
//!
//! 1. Leave the engine no room for its own writes, which must always succeed.
//! 2. Create or delete an object's key: create or delete the object instead.
//! 3. Give an object a name that is taken or invalid.
//! 4. Change the identity of the cluster or its nodes, or the node addresses.

use clusreg::{Batch, Change, ChangeKind, FileTime, Hive, limits};

use super::command::Answer;
use super::configure::check_name;
use super::effects::Effects;
use super::object::folder;
use super::objects::ClusterState;
use super::property::Kind;
use crate::{Guid, Refusal, code};

/// Bytes of the registry that are kept for what the engine writes by itself.
const RESERVE_BYTES: usize = 2 << 20;

impl ClusterState {
    /// A batch from outside.
    pub(super) fn registry(&mut self, batch: &Batch, effects: &mut Effects) -> Result<Answer, Refusal> {
        let before = self.hive.clone();
        let changes = self.apply_batch(batch, effects)?;
        if let Err(refusal) = self.check_objects(&before, &changes) {
            self.hive = before;
            return Err(refusal);
        }
        let resources = self.resources.clone();
        if self.reload(&changes) {
            // Values of a resource that policy does not read concern its own group at most.
            let own_group = |change: &Change| {
                let id: Guid = change.path.strip_prefix("Resources\\")?.split('\\').next()?.parse().ok()?;
                let (was, is) = (resources.get(&id)?, self.resources.get(&id)?);
                (was.config == is.config).then_some(is.group)
            };
            let own: Option<Vec<Guid>> = changes.iter().map(own_group).collect();
            effects.touched.extend(own.unwrap_or_else(|| self.groups.keys().copied().collect()));
        }
        Ok(Answer::Done)
    }

    /// A batch of our own making with texts of a client in it.
    pub(super) fn try_write(&mut self, batch: &Batch, effects: &Effects) -> Result<(), Refusal> {
        let changes = self.apply_batch(batch, effects)?;
        self.reload(&changes);
        Ok(())
    }

    /// Changes the hive alone, or nothing.
    fn apply_batch(&mut self, batch: &Batch, effects: &Effects) -> Result<Vec<Change>, Refusal> {
        let before = self.hive.clone();
        let changes = self.hive.apply(batch, FileTime::from_unix_ms(effects.at.0)).map_err(|e| {
            let refusal = Refusal::new(e.error.win32(), e.error.to_string());
            e.index.iter().fold(refusal, |refusal, index| refusal.fact("FailedCommand", index))
        })?;
        let most = limits::HIVE_BYTES - RESERVE_BYTES;
        if self.hive.bytes() > most && self.hive.bytes() > before.bytes() {
            self.hive = before;
            let text = format!("The cluster registry is full: it holds {most} bytes. Delete what is no longer needed.");
            return Err(Refusal::new(code::ERROR_NOT_ENOUGH_MEMORY, text).fact("Maximum", most));
        }
        Ok(changes)
    }

    fn check_objects(&self, before: &Hive, changes: &[Change]) -> Result<(), Refusal> {
        let is_deletion = |change: &Change| matches!(change.kind, ChangeKind::KeyDeleted);
        if let Some(lost) = changes.iter().any(is_deletion).then(|| self.lost_object()).flatten() {
            let text = format!("The key '{lost}' belongs to an object of the cluster. Delete the object instead.");
            return Err(Refusal::new(code::ERROR_ACCESS_DENIED, text).fact("Key", lost));
        }
        for Change { path, kind } in changes {
            if matches!(kind, ChangeKind::KeyCreated) && is_object_key(path) {
                let text = format!("The key '{path}' is reserved for an object. Create the object instead.");
                return Err(Refusal::new(code::ERROR_ACCESS_DENIED, text).fact("Key", path));
            }
            let (ChangeKind::ValueSet { name } | ChangeKind::ValueDeleted { name }) = kind else { continue };
            let (top, id) = path.split_once('\\').unwrap_or((path, ""));
            let is = |known: &str, value: &str| {
                cluster_api::names::same(top, known)
                    && cluster_api::names::same(name, value)
                    && self.hive.value(path, name) != before.value(path, name)
            };
            if is("", "ClusterInstanceID") || is("Nodes", "NodeName") || is("Nodes", "Address") {
                let text =
                    format!("'{name}' identifies the cluster or its nodes; only the Cluster service can set it.");
                return Err(Refusal::new(code::ERROR_ACCESS_DENIED, text).fact("Value", name));
            }
            let Ok(id) = id.parse::<Guid>() else { continue };
            let given = self.hive.sz(path, "Name").unwrap_or_default();
            if is("Groups", "Name") && self.groups.contains_key(&id) {
                check_name("group", &given)?;
                self.name_is_free(&given, Some(id))?;
            } else if is("Resources", "Name") && self.resources.contains_key(&id) {
                check_name("resource", &given)?;
                self.resource_name_is_free(&given, Some(id))?;
            }
        }
        Ok(())
    }

    /// The key of an object that is no longer in the hive.
    fn lost_object(&self) -> Option<String> {
        let nodes = self.nodes.keys().map(|id| format!("Nodes\\{id}"));
        let groups = self.groups.keys().map(|id| format!("Groups\\{id}"));
        let resources = self.resources.keys().map(|id| format!("Resources\\{id}"));
        let types = self.types.values().map(|t| format!("ResourceTypes\\{}", t.config.name));
        nodes.chain(groups).chain(resources).chain(types).find(|path| self.hive.key(path).is_none())
    }
}

/// Whether a path names the key of a node, group, resource or resource type. The engine creates those with their objects.
pub(super) fn is_object_key(path: &str) -> bool {
    let Some((top, name)) = path.split_once('\\') else { return false };
    let kinds = [Kind::Node, Kind::Group, Kind::Resource, Kind::ResourceType];
    !name.contains('\\') && kinds.into_iter().any(|kind| cluster_api::names::same(folder(kind), top))
}
