//! Renaming objects and setting their properties, for every kind of object.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Level, Refusal, names};

use crate::Component;
use crate::state::admin::groups::check_name;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::ClusterState;
use crate::state::model::object_lookup::kind_label_and_code;
use crate::state::properties::{self, common};

impl ClusterState {
    /// SetClusterName, SetClusterGroupName and related functions.
    pub(in crate::state) fn rename(
        &mut self,
        object: &Object,
        name: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let old = self.name_of(object)?;
        let (label, _) = kind_label_and_code(object.kind());
        let value_name = match object {
            Object::Group(id) => return self.rename_group(*id, name, effects),
            Object::Resource(id) => return self.rename_resource(*id, name, effects),
            Object::Node(_) | Object::ResourceType(_) => {
                let text =
                    format!("A {label} cannot be renamed, because it is referred to by name.");
                return Err(Refusal::new(win32::ERROR_CALL_NOT_IMPLEMENTED, text));
            }
            Object::Cluster => {
                check_cluster_name(name)?;
                if self.nodes.values().any(|node| names::same(&node.config.name, name)) {
                    let text = format!(
                        "'{name}' is the name of a node. Choose another name for the cluster."
                    );
                    return Err(
                        Refusal::new(win32::ERROR_INVALID_NAME, text).with_fact("Name", name)
                    );
                }
                "ClusterName"
            }
            Object::Network(_)
            | Object::NetInterface(_)
            | Object::GroupSet(_)
            | Object::AffinityRule(_) => {
                check_name(label, name)?;
                let existing = self.objects(object.kind());
                let taken = |(other, other_name): &&(Object, String)| {
                    other != object
                        && (names::same(other_name, name) || names::same(&other.id(), name))
                };
                if let Some((_, taken)) = existing.iter().find(taken) {
                    let text =
                        format!("There is already a {label} '{taken}'. Choose another name.");
                    return Err(
                        Refusal::new(win32::ERROR_ALREADY_EXISTS, text).with_fact("Name", taken)
                    );
                }
                "Name"
            }
        };

        self.try_write_hive(
            &Batch::at(object.key()).set_value(value_name, Value::sz(name)),
            effects,
        )?;
        if *object == Object::Cluster {
            self.rename_core_network_name(name, effects);
        }
        effects.log(
            Level::Information,
            Component::Rcm,
            None,
            format!("The {label} '{old}' was renamed to '{name}'."),
        );
        Ok(CommandOutput::Done)
    }

    /// Sets common properties atomically.
    pub(in crate::state) fn set_properties(
        &mut self,
        object: &Object,
        values: &[(String, Option<Value>)],
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.name_of(object)?;
        self.check_not_last_vote(object, values)?;

        let kind = object.kind();
        let path = object.key();
        let mut batch = Batch::at(&path);
        for (name, value) in values {
            let property = properties::check_in(self.config.windows, kind, name, value.as_ref())?;
            batch = match value {
                Some(value) => batch.set_value(property.name, value.clone()),
                None => batch.delete_value(property.name),
            };
        }
        if let Object::Resource(id) = object {
            check_retry_period(values, &self.hive, &path)?;
            self.check_new_type(*id, values)?;
        }

        let ignored_persistent_state = self.config.ignores_persistent_state;
        self.try_write_hive(&batch, effects)?;
        if ignored_persistent_state && !self.config.ignores_persistent_state {
            self.restore_persistent_states(effects);
        }

        match object {
            Object::Group(id) => effects.touch(*id),
            Object::Resource(id) => effects.touch(self.resource(*id)?.group),
            // A group set's properties determine how long its dependent groups wait.
            Object::GroupSet(_) => {
                for group in self.groups.keys() {
                    effects.touch(*group);
                }
            }
            // Enforced anti-affinity or the capacity settings may have changed, so waiting groups
            // may start.
            Object::Cluster => {
                effects.freed_capacity = true;
                self.schedule_balancing(effects.at);
            }
            Object::Node(_)
            | Object::ResourceType(_)
            | Object::Network(_)
            | Object::NetInterface(_)
            | Object::AffinityRule(_) => {}
        }
        Ok(CommandOutput::Done)
    }

    /// Validates a change of `Type`: the new type must exist, and the resource must not be running.
    fn check_new_type(&self, id: Guid, values: &[(String, Option<Value>)]) -> Result<(), Refusal> {
        let Some((_, value)) =
            values.iter().find(|(name, _)| names::same(name, common::resource::TYPE))
        else {
            return Ok(());
        };

        let resource = self.resource(id)?;
        let wanted = value.as_ref().and_then(Value::as_sz).unwrap_or_default();
        self.find_type(&wanted)?;
        if resource.state.is_active() && !names::same(&wanted, &resource.config.type_name) {
            let name = &resource.config.name;
            let text = format!(
                "Resource '{name}' is {}. Take it offline first.",
                resource.state.client_name()
            );
            return Err(Refusal::new(win32::ERROR_INVALID_STATE, text)
                .with_fact("State", resource.state.client_name()));
        }
        Ok(())
    }

    /// Sets private properties atomically. Those of a resource were already validated by its
    /// library.
    pub(in crate::state) fn set_private_properties(
        &mut self,
        object: &Object,
        values: &[(String, Option<Value>)],
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        self.name_of(object)?;
        self.check_maintenance_mode(object, values)?;
        self.check_address_network(object, values)?;

        let batch = Batch::at("").create_key(object.parameters_key());
        let batch = values.iter().fold(batch, |batch, (name, value)| match value {
            Some(value) => batch.set_value(name, value.clone()),
            None => batch.delete_value(name),
        });
        self.try_write_hive(&batch, effects)?;

        // The network of an address is a private property, and decides whether it stays offline on
        // its node.
        if let Object::Resource(id) = object {
            effects.touched.extend(self.resources.get(id).map(|resource| resource.group));
        }
        // The memory of nodes and virtual machines is a private property.
        effects.freed_capacity = true;
        Ok(CommandOutput::Done)
    }

    /// The quorum resource cannot be put into maintenance mode (reference 05.5).
    fn check_maintenance_mode(
        &self,
        object: &Object,
        values: &[(String, Option<Value>)],
    ) -> Result<(), Refusal> {
        let begins_maintenance = |(name, value): &(String, Option<Value>)| {
            names::same(name, "MaintenanceMode")
                && value.as_ref().and_then(Value::as_dword).is_some_and(|n| n != 0)
        };
        let Object::Resource(id) = object else { return Ok(()) };
        if !self.is_quorum_resource(*id) || !values.iter().any(begins_maintenance) {
            return Ok(());
        }

        let name = self.name_of(object)?;
        let text = format!(
            "'{name}' is the quorum resource, which has no maintenance mode. Choose another \
             witness first."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_INVALID_REQUEST, text).with_fact("Resource", name))
    }

    /// SetClusterNetworkPriorityOrder: the first one is used first. Networks that are not named
    /// keep what they have.
    pub(in crate::state) fn set_network_priorities(
        &mut self,
        networks: &[Guid],
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let mut batch = Batch::at("");
        for (priority, network) in (0_u32..).zip(networks) {
            let object = Object::Network(*network);
            let name = self.name_of(&object)?;
            if networks.iter().filter(|other| *other == network).count() > 1 {
                let text = format!("Network '{name}' is in the list twice.");
                return Err(
                    Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Network", name)
                );
            }
            batch = batch.create_key(object.key()).set_value("Priority", Value::dword(priority));
        }

        self.try_write_hive(&batch, effects)?;
        Ok(CommandOutput::Done)
    }

    /// Networks in the order in which they are used.
    #[must_use]
    pub fn networks_by_priority(&self) -> Vec<(Object, String)> {
        self.config
            .networks
            .iter()
            .map(|network| (Object::Network(network.id), network.name.clone()))
            .collect()
    }
}

/// A cluster's name is a computer's name: 1 to 15 letters, digits and hyphens.
fn check_cluster_name(name: &str) -> Result<(), Refusal> {
    const MAX_CHARS: usize = 15;
    /// The longest DNS label. A name beyond it has a code of its own (MS-CMRP 3.1.4.2.3).
    const MAX_LABEL_CHARS: usize = 63;

    let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if name.is_empty() || name.len() > MAX_CHARS || !name.chars().all(is_valid) {
        let text = format!(
            "'{name}' is not a valid cluster name; use 1 to {MAX_CHARS} letters, digits and \
             hyphens."
        );
        let is_too_long = name.encode_utf16().count() > MAX_LABEL_CHARS;
        let code =
            if is_too_long { win32::RPC_S_STRING_TOO_LONG } else { win32::ERROR_INVALID_NAME };
        return Err(Refusal::new(code, text).with_fact("Name", name));
    }
    Ok(())
}

/// RetryPeriodOnFailure must not be less than RestartPeriod (reference 2.5).
fn check_retry_period(
    values: &[(String, Option<Value>)],
    hive: &clusreg::Hive,
    path: &str,
) -> Result<(), Refusal> {
    let windows = properties::windows_version(hive);
    let value_after_change = |name: &str| {
        let set = values.iter().find(|(n, _)| names::same(n, name));
        match set {
            Some((_, Some(value))) => value.as_dword().unwrap_or(0),
            Some((_, None)) => properties::find(Kind::Resource, name)
                .and_then(|p| p.default_in(windows))
                .and_then(|d| u32::try_from(d).ok())
                .unwrap_or(0),
            None => properties::dword(windows, hive.values(path), Kind::Resource, name),
        }
    };
    let is_set = |name: &str| values.iter().any(|(n, _)| names::same(n, name));

    let retry = value_after_change(common::resource::RETRY_PERIOD_ON_FAILURE);
    let restart = value_after_change(common::resource::RESTART_PERIOD);
    if is_set(common::resource::RETRY_PERIOD_ON_FAILURE) && retry < restart {
        return Err(Refusal::new(
            win32::ERROR_INVALID_PARAMETER,
            format!(
                "RetryPeriodOnFailure ({retry} ms) must not be less than RestartPeriod ({restart} \
                 ms)."
            ),
        ));
    }
    Ok(())
}
