//! Creating, changing and deleting groups and resource types.
//!
//! Every change here is a batch on the hive; the typed configuration is then re-read from the hive,
//! so that there is one source of truth. The result is checked by `rules`.

use clusreg::{Change, FileTime};
use wolfden_api::built_in_types::{self, PropertyTable};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Level, NodeId, Refusal, names};

use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Group, ResourceType};
use crate::state::properties::typed_config::{GroupConfig, NodeConfig, TypeConfig};
use crate::state::properties::{self, common};
use crate::state::{GroupState, check_name, limits};
use crate::{Component, Subject};

/// CLUSGROUP_TYPE of the core group.
pub(in crate::state) const CORE_GROUP: u32 = 1;
/// CLUSGROUP_TYPE of the group of unused disks.
pub(in crate::state) const AVAILABLE_STORAGE: u32 = 2;
/// CLUSGROUP_TYPE of a group that is created without one (ClusGroupTypeUnknown).
pub(in crate::state) const ORDINARY_GROUP: u32 = 9999;

impl ClusterState {
    /// Applies a batch that must not be refused, and reads the configuration again. It may only
    /// delete, or add a few small values to an object: the registry has a reserve for those.
    /// Whatever a client can make large goes through `try_write_hive`.
    pub(in crate::state) fn write_hive(&mut self, batch: Batch, effects: &mut Effects) {
        let at = FileTime::from_unix_ms(effects.at.0);
        let changes = self.hive.apply(&batch, at).expect("a batch made from checked parts applies");
        self.reload_changed_config(&changes);
    }

    /// Reloads the configuration of every object whose key changed.
    pub(super) fn reload_changed_config(&mut self, changes: &[Change]) {
        let mut is_cluster_read = false;
        let mut visited = clusreg::VecSet::new();
        let windows = self.config.windows;
        for change in changes {
            // The first two path components identify the object, as in `Groups\<id>`.
            let mut parts = change.path.splitn(3, '\\');
            let object = (parts.next().unwrap_or(""), parts.next().unwrap_or(""));
            if !visited.insert(object) {
                continue;
            }

            let mut reload_cluster_config = || {
                if !std::mem::replace(&mut is_cluster_read, true) {
                    self.reload_cluster_config();
                }
            };
            match object {
                ("", _) => reload_cluster_config(),
                (kind, id) if names::same(kind, "Groups") => {
                    let Some(group) = id.parse().ok().and_then(|id: Guid| self.groups.get(&id))
                    else {
                        continue;
                    };
                    let id = group.id;
                    let before = self.resilience_periods(std::iter::once(group));
                    self.reload_group_config(id);
                    self.record_shortened_periods(before);
                }
                (kind, id) if names::same(kind, "Resources") => {
                    let Some(id) = id.parse().ok().filter(|id| self.resources.contains_key(id))
                    else {
                        continue;
                    };
                    self.reload_resource_config(id);
                }
                (kind, id) if names::same(kind, "Nodes") => {
                    // The nodes' sites determine the heartbeat settings.
                    reload_cluster_config();
                    let Some(node) = id.parse().ok().and_then(|id| self.nodes.get_mut(&NodeId(id)))
                    else {
                        continue;
                    };
                    node.config = NodeConfig::read(&self.hive, node.id);
                }
                (kind, name) if names::same(kind, "ResourceTypes") => {
                    let Some(resource_type) = self.types.get_mut(&names::fold(name)) else {
                        continue;
                    };
                    resource_type.config = TypeConfig::read(&self.hive, &resource_type.config.name);
                    self.on_types_changed();
                }
                (kind, _)
                    if ["Networks", "NetworkInterfaces"].iter().any(|k| names::same(kind, k)) =>
                {
                    reload_cluster_config();
                }
                (_, _) => {}
            }
        }

        if self.config.windows != windows {
            // Every object has the defaults of the new version.
            self.rebuild_derived_data();
        }
    }

    // ---- groups ----

    pub(in crate::state) fn create_group(
        &mut self,
        id: Guid,
        name: &str,
        group_type: u32,
        proposer: NodeId,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        check_name(Kind::Group, name)?;

        if self.groups.len() >= limits::GROUPS {
            return Err(Refusal::new(
                win32::ERROR_CLUSTER_MAXNUM_OF_RESOURCES_EXCEEDED,
                format!("A cluster holds at most {} groups.", limits::GROUPS),
            ));
        }
        if self.groups.contains_key(&id) {
            return Err(Refusal::new(
                win32::ERROR_OBJECT_ALREADY_EXISTS,
                format!("The id {id} is taken."),
            ));
        }

        let batch = Batch::at("")
            .create_key(Object::Group(id).key())
            .set_value("Name", Value::sz(name))
            .set_value(common::group::GROUP_TYPE, Value::dword(group_type))
            .set_value(common::group::PERSISTENT_STATE, Value::dword(0))
            .set_value("Contains", Value::multi_sz(Vec::<String>::new()));
        self.try_write_hive(&batch, effects)?;
        self.add_group(Group::new(id, GroupConfig::read(&self.hive, id), proposer));

        // An import chooses the owners after it has created all groups.
        let text = if self.nodes.contains_key(&proposer) {
            format!("Group '{name}' was created on node '{}'.", self.node_name(proposer))
        } else {
            format!("Group '{name}' was created.")
        };
        effects.log_group(Level::Information, name, text);
        Ok(CommandOutput::Done)
    }

    pub(in crate::state) fn delete_group(
        &mut self,
        id: Guid,
        force: bool,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let group = self.group(id)?;
        let name = group.config.name.clone();
        if matches!(group.config.group_type, CORE_GROUP | AVAILABLE_STORAGE) {
            return Err(Refusal::new(
                win32::ERROR_CORE_RESOURCE,
                format!("Group '{name}' is a core cluster group."),
            ));
        }
        for resource in self.resources_of(id) {
            self.check_not_core_resource(resource.id, "deleted with its group")?;
        }

        let resources: Vec<String> = self.resources_of(id).map(|r| r.config.name.clone()).collect();
        if !resources.is_empty() && !force {
            return Err(Refusal::new(
                win32::ERROR_DIR_NOT_EMPTY,
                format!(
                    "Group '{name}' still has resources ({}). Delete them first, or force the \
                     deletion.",
                    resources.join(", ")
                ),
            )
            .with_fact("Resources", resources.len()));
        }
        for resource in self.resources_of(id) {
            self.check_all_nodes_up_for_deletion(resource)?;
        }

        self.attribute_group(id, effects);
        if let Some(group) = self.groups.get_mut(&id) {
            group.deleting = true;
            group.moving = None;
        }
        effects.touch(id);
        self.finish_deletion(id, effects);
        Ok(if self.groups.contains_key(&id) { CommandOutput::Pending } else { CommandOutput::Done })
    }

    /// Refuses if the group's forced deletion is waiting for its resources to stop.
    pub(in crate::state) fn check_group_not_deleting(&self, id: Guid) -> Result<(), Refusal> {
        let group = self.group(id)?;
        if group.deleting {
            let text = format!("Group '{}' is being deleted.", group.config.name);
            return Err(Refusal::new(win32::ERROR_GROUP_NOT_AVAILABLE, text));
        }
        Ok(())
    }

    /// Deletes a group marked for deletion once none of its resources is active.
    pub(in crate::state) fn finish_deletion(&mut self, id: Guid, effects: &mut Effects) {
        let is_due = self.groups.get(&id).is_some_and(|g| g.deleting);
        if !is_due || self.has_active_resource(id) {
            return;
        }

        let name = self.groups.get(&id).map(|g| g.config.name.clone()).unwrap_or_default();
        let resources: Vec<Guid> = self.resources_of(id).map(|r| r.id).collect();
        let mut batch = Batch::at("");
        for resource in &resources {
            batch = self.with_checkpoints_deleted(
                batch.delete_tree(Object::Resource(*resource).key()),
                *resource,
            );
        }
        self.write_hive(batch.delete_tree(Object::Group(id).key()), effects);

        for resource in resources {
            self.remove_resource(resource);
        }
        let owner = self.groups[&id].owner;
        self.remove_group(id);
        self.remove_group_from_lists(id, effects);
        self.update_drain_status(owner, effects);
        self.cold_start.release(id);
        self.capacity.preempted.remove(&id);
        self.previous_timeouts.resilience.remove(&id);

        effects
            .log_group(Level::Information, &name, format!("Group '{name}' was deleted."))
            .change = Some(crate::Change::Deleted);
        for node in self.nodes.select_mut(|node| node.drained.contains(&id)) {
            node.drained.retain(|g| *g != id);
        }
    }

    pub(in crate::state) fn set_preferred_owners(
        &mut self,
        id: Guid,
        nodes: &[NodeId],
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.group(id)?;
        for node in nodes {
            self.node(*node)?;
        }

        // Any list of nodes is accepted (MS-CMRP 3.1.4.2.55). A node that is named twice keeps its
        // first place.
        let mut listed = clusreg::VecSet::new();
        let list = nodes.iter().filter(|node| listed.insert(**node)).map(ToString::to_string);
        self.try_write_hive(
            &Batch::at(Object::Group(id).key()).set_value("PreferredOwners", Value::multi_sz(list)),
            effects,
        )?;
        Ok(CommandOutput::Done)
    }

    /// Finds a group by id or case-insensitive name. An exact match takes precedence.
    #[must_use]
    pub fn find_group(&self, name: &str) -> Option<&Group> {
        let candidates = self.group_names.lookup(name).filter_map(|id| self.groups.get(&id));
        let by_name = names::find(candidates, name, |g| &g.config.name);
        by_name.or_else(|| name.parse().ok().and_then(|id: Guid| self.groups.get(&id)))
    }

    // ---- resource types ----

    pub(in crate::state) fn create_type(
        &mut self,
        name: &str,
        display_name: &str,
        dll_name: &str,
        looks_alive_ms: u32,
        is_alive_ms: u32,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        check_name(Kind::ResourceType, name)?;
        if dll_name.trim().is_empty() {
            return Err(Refusal::new(
                win32::ERROR_INVALID_PARAMETER,
                "A resource type needs the name of its DLL (or .so).",
            ));
        }
        if self.types.contains_key(&names::fold(name)) {
            return Err(Refusal::new(
                win32::ERROR_OBJECT_ALREADY_EXISTS,
                format!(
                    "There is already a resource type '{name}'. To give it another library, \
                     unregister it first."
                ),
            )
            .with_fact("ResourceType", name));
        }

        let looks_alive = Value::dword(looks_alive_ms);
        let is_alive = Value::dword(is_alive_ms);
        properties::check(
            Kind::ResourceType,
            common::resource_type::LOOKS_ALIVE_POLL_INTERVAL,
            Some(&looks_alive),
        )?;
        properties::check(
            Kind::ResourceType,
            common::resource_type::IS_ALIVE_POLL_INTERVAL,
            Some(&is_alive),
        )?;

        let display_name = if display_name.is_empty() { name } else { display_name };
        let batch = Batch::at("")
            .create_key(Object::ResourceType(name.to_owned()).key())
            .set_value("Name", Value::sz(display_name))
            .set_value(common::resource_type::DLL_NAME, Value::sz(dll_name))
            .set_value(common::resource_type::LOOKS_ALIVE_POLL_INTERVAL, looks_alive)
            .set_value(common::resource_type::IS_ALIVE_POLL_INTERVAL, is_alive);
        self.try_write_hive(&batch, effects)?;
        let config = TypeConfig::read(&self.hive, name);
        self.types.insert(names::fold(name), ResourceType { config });
        self.on_types_changed();

        let subject = Some(Subject::ResourceType(name.to_owned()));
        effects.log(
            Level::Information,
            Component::Rcm,
            subject,
            format!("Resource type '{name}' was registered ({dll_name})."),
        );
        Ok(CommandOutput::Done)
    }

    pub(in crate::state) fn delete_type(
        &mut self,
        name: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let resource_type = self.find_type(name)?;
        let name = resource_type.config.name.clone();
        let users: Vec<&str> = self
            .resources
            .values()
            .filter(|r| names::same(&r.config.type_name, &name))
            .map(|r| r.config.name.as_str())
            .collect();
        if !users.is_empty() {
            return Err(Refusal::new(
                win32::ERROR_DIR_NOT_EMPTY,
                format!(
                    "Resources of type '{name}' exist ({}). Delete them first.",
                    users.join(", ")
                ),
            )
            .with_fact("ResourceType", &name));
        }

        let key = Object::ResourceType(name.clone()).key();
        self.write_hive(Batch::at("").delete_tree(key), effects);
        self.types.remove(&names::fold(&name));

        let subject = Some(Subject::ResourceType(name.clone()));
        effects.log(
            Level::Information,
            Component::Rcm,
            subject,
            format!("Resource type '{name}' was removed."),
        );
        Ok(CommandOutput::Done)
    }

    /// The private properties of a registered type, unless a custom library implements it.
    #[must_use]
    pub fn built_in_property_table(&self, type_name: &str) -> Option<&'static PropertyTable> {
        let library = &self.types.get(&names::fold(type_name))?.config.dll_name;
        PropertyTable::of(type_name).filter(|_| built_in_types::is_built_in_library(library))
    }

    /// Finds a resource type by name, ignoring case.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND` when there is none.
    pub fn find_type(&self, name: &str) -> Result<&ResourceType, Refusal> {
        self.types.get(&names::fold(name)).ok_or_else(|| {
            Refusal::new(
                win32::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND,
                format!(
                    "There is no resource type '{name}'. Register it first (cluster restype \
                     register)."
                ),
            )
            .with_fact("ResourceType", name)
        })
    }
}

impl Group {
    /// A new, empty group, offline on `owner`.
    #[must_use]
    pub(in crate::state) fn new(id: Guid, config: GroupConfig, owner: NodeId) -> Group {
        Group {
            id,
            config: config.into(),
            resources: clusreg::VecSet::new(),
            owner,
            moving: None,
            deleting: false,
            is_unsharing: false,
            failovers: std::collections::VecDeque::new(),
            held: false,
            awaits_host: false,
            start_at: None,
            starting_since: None,
            failback_suspended: false,
            failback_at: None,
            drain: None,
            source_node: None,
            state_sequence: 0,
            counted_state: GroupState::Offline,
            origin: crate::state::Origin::default(),
            requested_at: 0,
        }
    }

    /// The group's owner, or its destination if it is moving.
    pub(in crate::state) fn effective_owner(&self) -> NodeId {
        self.moving.as_ref().map_or(self.owner, |moving| moving.to)
    }

    /// Whether it is the core group, which holds the cluster's own name, address and witness.
    #[must_use]
    pub fn is_core(&self) -> bool {
        self.config.group_type == CORE_GROUP
    }

    /// Whether it is Available Storage, which holds the disks that no other group uses.
    #[must_use]
    pub fn is_available_storage(&self) -> bool {
        self.config.group_type == AVAILABLE_STORAGE
    }

    /// Whether Failover Cluster Manager lists it as a role. The others are *system groups*.
    #[must_use]
    pub fn is_role(&self) -> bool {
        !self.is_core() && !self.is_available_storage() && !self.is_shared_volume()
    }
}
