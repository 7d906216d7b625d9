//! Names and properties, the same for every kind of object.

use clusreg::{Batch, Value};

use super::command::Answer;
use super::configure::check_name;
use super::effects::Effects;
use super::object::{Object, kind_word};
use super::objects::ClusterState;
use super::property::{self, Kind};
use crate::{Component, Guid, Level, Refusal, code};

impl ClusterState {
    /// SetClusterName, SetClusterGroupName and their kin.
    pub(super) fn rename(&mut self, object: &Object, name: &str, effects: &mut Effects) -> Result<Answer, Refusal> {
        let old = self.name_of(object)?;
        let (word, _) = kind_word(object.kind());
        let value = match object {
            Object::Group(id) => return self.rename_group(*id, name, effects),
            Object::Resource(id) => return self.rename_resource(*id, name, effects),
            Object::Node(_) | Object::ResourceType(_) => {
                let text = format!("A {word} cannot be renamed, because it is referred to by name.");
                return Err(Refusal::new(code::ERROR_CALL_NOT_IMPLEMENTED, text));
            }
            Object::Cluster => {
                check_cluster_name(name)?;
                "ClusterName"
            }
            Object::Network(_) | Object::NetInterface(_) | Object::GroupSet(_) | Object::AffinityRule(_) => {
                check_name(word, name)?;
                let all = self.objects(object.kind());
                let taken =
                    |(other, known): &&(Object, String)| other != object && cluster_api::names::same(known, name);
                if let Some((_, taken)) = all.iter().find(taken) {
                    let text = format!("There is already a {word} '{taken}'. Choose another name.");
                    return Err(Refusal::new(code::ERROR_OBJECT_ALREADY_EXISTS, text).fact("Name", taken));
                }
                "Name"
            }
        };
        self.try_write(&Batch::at(object.key()).set_value(value, Value::sz(name)), effects)?;
        if *object == Object::Cluster {
            self.rename_core(name, effects);
        }
        effects.tell(Level::Information, Component::Rcm, None, format!("The {word} '{old}' is called '{name}' now."));
        Ok(Answer::Done)
    }

    /// Common properties, all or none.
    pub(super) fn set_properties(
        &mut self,
        object: &Object,
        values: &[(String, Option<Value>)],
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        self.name_of(object)?;
        self.refuse_last_vote(object, values)?;
        let (kind, path) = (object.kind(), object.key());
        let mut batch = Batch::at(&path);
        for (name, value) in values {
            let property = property::check(kind, name, value.as_ref())?;
            batch = match value {
                Some(value) => batch.set_value(property.name, value.clone()),
                None => batch.delete_value(property.name),
            };
        }
        if let Object::Resource(id) = object {
            check_retry_period(values, &self.hive, &path)?;
            self.check_new_type(*id, values)?;
        }
        let ignored = self.config.ignores_persistent_state;
        self.try_write(&batch, effects)?;
        if ignored && !self.config.ignores_persistent_state {
            self.heed_persistent_state(effects);
        }
        match object {
            Object::Group(id) => effects.touch(*id),
            Object::Resource(id) => effects.touch(self.resource(*id)?.group),
            // Groups wait for a set by its properties.
            Object::GroupSet(_) => self.groups.keys().for_each(|group| effects.touch(*group)),
            // What groups wait for may be over: an enforced conflict, room that is counted in another way.
            Object::Cluster => {
                effects.made_room = true;
                self.plan_balance(effects.at);
            }
            Object::Node(_)
            | Object::ResourceType(_)
            | Object::Network(_)
            | Object::NetInterface(_)
            | Object::AffinityRule(_) => {}
        }
        Ok(Answer::Done)
    }

    /// `Type`: another library serves the resource from then on, so it has to be there, and nothing may run.
    fn check_new_type(&self, id: Guid, values: &[(String, Option<Value>)]) -> Result<(), Refusal> {
        let Some((_, value)) = values.iter().find(|(name, _)| cluster_api::names::same(name, "Type")) else {
            return Ok(());
        };
        let resource = self.resource(id)?;
        let wanted = value.as_ref().and_then(Value::as_sz).unwrap_or_default();
        self.find_type(&wanted)?;
        if resource.state.is_active() && !cluster_api::names::same(&wanted, &resource.config.type_name) {
            let name = &resource.config.name;
            let text = format!("Resource '{name}' is {}. Take it offline first.", resource.state.word());
            return Err(Refusal::new(code::ERROR_INVALID_STATE, text).fact("State", resource.state.word()));
        }
        Ok(())
    }

    /// Private properties, all or none. Those of a resource are checked by its library before they come here.
    pub(super) fn set_private(
        &mut self,
        object: &Object,
        values: &[(String, Option<Value>)],
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        self.name_of(object)?;
        let batch = Batch::at("").create_key(object.parameters());
        let batch = values.iter().fold(batch, |batch, (name, value)| match value {
            Some(value) => batch.set_value(name, value.clone()),
            None => batch.delete_value(name),
        });
        self.try_write(&batch, effects)?;
        // The memory of nodes and machines is a private property.
        effects.made_room = true;
        Ok(Answer::Done)
    }

    /// SetClusterNetworkPriorityOrder: the first one is used first. Networks that are not named keep what they have.
    pub(super) fn set_network_priorities(
        &mut self,
        networks: &[Guid],
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let mut batch = Batch::at("");
        for (place, network) in (0_u32..).zip(networks) {
            let object = Object::Network(*network);
            let name = self.name_of(&object)?;
            if networks.iter().filter(|other| *other == network).count() > 1 {
                let text = format!("Network '{name}' is in the list twice.");
                return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Network", name));
            }
            batch = batch.create_key(object.key()).set_value("Priority", Value::dword(place));
        }
        self.try_write(&batch, effects)?;
        Ok(Answer::Done)
    }

    /// Networks in the order in which they are used.
    #[must_use]
    pub fn networks_by_priority(&self) -> Vec<(Object, String)> {
        self.config.networks.iter().map(|network| (Object::Network(network.id), network.name.clone())).collect()
    }
}

/// A cluster's name is a computer's name: 1 to 15 letters, digits and hyphens.
fn check_cluster_name(name: &str) -> Result<(), Refusal> {
    const MOST_CHARS: usize = 15;
    let is_good = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if name.is_empty() || name.len() > MOST_CHARS || !name.chars().all(is_good) {
        let text = format!("'{name}' is not a valid cluster name; use 1 to {MOST_CHARS} letters, digits and hyphens.");
        return Err(Refusal::new(code::ERROR_INVALID_NAME, text).fact("Name", name));
    }
    Ok(())
}

/// RetryPeriodOnFailure must not be less than RestartPeriod (reference 2.5).
fn check_retry_period(values: &[(String, Option<Value>)], hive: &clusreg::Hive, path: &str) -> Result<(), Refusal> {
    let number = |name: &str| {
        let set = values.iter().find(|(n, _)| cluster_api::names::same(n, name));
        match set {
            Some((_, Some(value))) => value.as_dword().unwrap_or(0),
            Some((_, None)) => property::find(Kind::Resource, name)
                .and_then(|p| p.default)
                .and_then(|d| u32::try_from(d).ok())
                .unwrap_or(0),
            None => property::dword(hive.values(path), Kind::Resource, name),
        }
    };
    let touches = |name: &str| values.iter().any(|(n, _)| cluster_api::names::same(n, name));
    let (retry, restart) = (number("RetryPeriodOnFailure"), number("RestartPeriod"));
    if touches("RetryPeriodOnFailure") && retry < restart {
        return Err(Refusal::new(
            code::ERROR_INVALID_PARAMETER,
            format!("RetryPeriodOnFailure ({retry} ms) must not be less than RestartPeriod ({restart} ms)."),
        ));
    }
    Ok(())
}
