//! The secrets in a document. An export marks them as omitted, and applying it keeps the cluster's
//! values.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::names::fold;
use wolfden_api::registry::{Value, ValueType};
use wolfden_api::secrets::{Content, Secrecy, secrecy};
use wolfden_engine::state::ClusterState;

use crate::{Document, Setting, Settings, export};

/// Stands for the value that the cluster has, or for none.
pub const OMITTED: &str = "[[omitted]]";

/// The values in one place of a document.
pub struct SettingsAt<'a> {
    /// Such as `resource 'Web'`.
    pub place: String,
    /// False for common properties.
    pub is_private: bool,
    pub settings: &'a mut Settings,
}

/// A value that may be a secret.
enum Slot<'a> {
    Setting(&'a mut Setting),
    /// A script, or the content of a checkpoint.
    Text(&'a mut String),
}

impl Setting {
    /// See [`secrecy`].
    #[must_use]
    pub fn secrecy(&self, name: &str) -> Secrecy {
        match self {
            Setting::Number(_) | Setting::Typed { kind: ValueType::QWORD, .. } => {
                secrecy(name, Content::Number)
            }
            Setting::Text(_)
            | Setting::List(_)
            | Setting::Typed { kind: ValueType::EXPAND_SZ | ValueType::LINK, .. } => {
                secrecy(name, Content::Text(&self.strings().join("\n")))
            }
            Setting::Typed { .. } | Setting::Bytes { .. } => secrecy(name, Content::Bytes),
        }
    }
}

/// [`Setting::secrecy`] for a value in the registry.
#[must_use]
pub fn secrecy_of_value(name: &str, value: &Value) -> Secrecy {
    Setting::from_value(value).secrecy(name)
}

impl Document {
    /// All common and private properties, and the keys below the private ones.
    pub fn settings_mut(&mut self) -> Vec<SettingsAt<'_>> {
        let cluster = &mut self.cluster;
        let mut objects =
            vec![("the cluster".to_owned(), &mut cluster.properties, &mut cluster.parameters)];
        let mut all = Vec::new();
        for item in &mut self.nodes {
            let place = format!("node '{}'", item.name);
            objects.push((place, &mut item.properties, &mut item.parameters));
        }
        for item in &mut self.networks {
            let place = format!("network '{}'", item.name);
            objects.push((place, &mut item.properties, &mut item.parameters));
        }
        for item in &mut self.resource_types {
            let place = format!("resource type '{}'", item.name);
            objects.push((place, &mut item.properties, &mut item.parameters));
        }
        for group in &mut self.groups {
            let place = format!("group '{}'", group.name);
            objects.push((place, &mut group.properties, &mut group.parameters));
            for item in &mut group.resources {
                let place = format!("resource '{}'", item.name);
                for (path, settings) in &mut item.keys {
                    let place = format!("{place}, key '{path}'");
                    all.push(SettingsAt { place, is_private: true, settings });
                }
                objects.push((place, &mut item.properties, &mut item.parameters));
            }
        }

        for (place, properties, parameters) in objects {
            all.push(SettingsAt { place: place.clone(), is_private: false, settings: properties });
            all.push(SettingsAt { place, is_private: true, settings: parameters });
        }
        all
    }

    /// The values that look like secrets, in the form that [`Document::omit_secrets`] takes.
    #[must_use]
    pub fn secrets(&self) -> BTreeSet<String> {
        let mut secrets = BTreeSet::new();
        self.clone().visit(|_, name, slot| secrets.extend(slot.secret(name)));
        secrets
    }

    /// Marks the values that look like secrets as [`OMITTED`], unless they are among those that a
    /// file has `stated`. Returns where each was.
    pub fn omit_secrets(&mut self, stated: &BTreeSet<String>) -> Vec<String> {
        let mut omitted = Vec::new();
        self.visit(|place, name, mut slot| {
            if slot.secret(name).is_some_and(|secret| !stated.contains(&secret)) {
                slot.set(Setting::Text(OMITTED.to_owned()));
                omitted.push(format!("{place}: {name}"));
            }
        });
        omitted
    }

    /// Replaces each omitted value with the cluster's, or removes it if the cluster has none.
    pub(crate) fn fill_omitted(&mut self, state: &ClusterState) {
        let marker = Setting::Text(OMITTED.to_owned());
        let mut has_omitted = false;
        self.visit(|_, _, slot| has_omitted |= slot.get() == marker);
        if !has_omitted {
            return;
        }

        let mut current = BTreeMap::new();
        export(state).visit(|place, name, slot| {
            current.insert((fold(place), fold(name)), slot.get());
        });
        self.visit(|place, name, mut slot| {
            if slot.get() == marker
                && let Some(value) = current.remove(&(fold(place), fold(name)))
            {
                slot.set(value);
            }
        });

        for SettingsAt { settings, .. } in self.settings_mut() {
            settings.retain(|_, setting| *setting != marker);
        }
        let resources = self.groups.iter_mut().flat_map(|group| &mut group.resources);
        for checkpoint in resources.flat_map(|resource| &mut resource.checkpoints) {
            if checkpoint.content == OMITTED {
                checkpoint.content.clear();
            }
        }
    }

    /// Calls `visitor` with the place and the name of each value.
    fn visit(&mut self, mut visitor: impl FnMut(&str, &str, Slot<'_>)) {
        for SettingsAt { place, is_private, settings } in self.settings_mut() {
            for (name, setting) in settings {
                // Windows defines the common properties, and none of their numbers is a secret.
                if is_private || !matches!(setting, Setting::Number(_)) {
                    visitor(&place, name, Slot::Setting(setting));
                }
            }
        }
        for resource in self.groups.iter_mut().flat_map(|group| &mut group.resources) {
            for checkpoint in &mut resource.checkpoints {
                let place = format!("resource '{}', checkpoint", resource.name);
                visitor(&place, &checkpoint.key, Slot::Text(&mut checkpoint.content));
            }
        }
        for (name, text) in &mut self.lab.files {
            visitor("the lab's files", name, Slot::Text(text));
        }
    }
}

impl Slot<'_> {
    fn get(&self) -> Setting {
        match self {
            Slot::Setting(setting) => (**setting).clone(),
            Slot::Text(text) => Setting::Text((**text).clone()),
        }
    }

    fn set(&mut self, value: Setting) {
        match self {
            Slot::Setting(setting) => **setting = value,
            Slot::Text(text) => **text = value.strings().concat(),
        }
    }

    /// The value as text, if it looks like a secret.
    fn secret(&self, name: &str) -> Option<String> {
        let value = self.get();
        let name = match self {
            Slot::Setting(_) => name,
            Slot::Text(_) => "",
        };
        if value.secrecy(name) != Secrecy::Secret {
            return None;
        }
        value.to_value(None).ok().map(|value| format!("{}={value}", fold(name)))
    }
}
