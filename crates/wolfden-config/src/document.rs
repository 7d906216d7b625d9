//! The document: a whole configuration by name, without ids, node addresses or anything else unique
//! to one cluster.
//!
//! Applying a document leaves whatever it omits unchanged, so the same types can describe a whole
//! cluster or one property of one group.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wolfden_api::WindowsVersion;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties::{self, Timing, common};

use crate::setting::{Setting, Settings};

/// A cluster configuration. Objects of each kind are sorted by name, except for the nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Document {
    #[serde(skip_serializing_if = "is_default")]
    pub cluster: Cluster,
    /// How votes are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quorum: Option<Quorum>,
    /// In the order of their ids, which decides ties in voting and in placement.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<SimpleObject>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub networks: Vec<Network>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub resource_types: Vec<ResourceType>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub group_sets: Vec<GroupSet>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub affinity_rules: Vec<AffinityRule>,
    /// Its groups, with their resources.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<Group>,
}

/// The cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Cluster {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The version of Windows Server whose defaults hold for the properties that are left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub windows: Option<WindowsVersion>,
    /// Stands for the heartbeat settings and ClusterGroupWaitDelay, unless `properties` has them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timing: Option<Timing>,
    /// Common properties.
    #[serde(skip_serializing_if = "Settings::is_empty")]
    pub properties: Settings,
    /// Private properties.
    #[serde(skip_serializing_if = "Settings::is_empty")]
    pub parameters: Settings,
}

/// How votes are counted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Quorum {
    /// `NodeMajority`, `NodeAndDiskMajority`, `NodeAndFileShareMajority` or `DiskOnly`.
    #[serde(rename = "type")]
    pub model: String,
    /// The witness: the name of a resource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<String>,
}

/// An object that has only a name and properties: a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SimpleObject {
    pub name: String,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub parameters: Settings,
}

/// A network. Its subnet and its nodes describe a cluster for the simulator; applying a document
/// does not change them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Network {
    pub name: String,
    /// As in `10.0.1.0/24`. An address that names no network belongs to the one whose subnet
    /// contains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subnet: Option<String>,
    /// The nodes that have an interface on it. When it is left out, all of them have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Vec<String>>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub parameters: Settings,
}

/// A resource type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResourceType {
    pub name: String,
    /// The display name, when it differs from the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub display_name: Option<String>,
    /// Its library. [`SIMULATED`](crate::SIMULATED) stands for whatever library the cluster has for
    /// this type, and for a simulated one when it has none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub library: String,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub parameters: Settings,
}

/// A set of groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupSet {
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<String>>,
    /// The groups and group sets that its groups depend on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub depends_on: Option<Vec<String>>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub properties: Settings,
}

/// An affinity rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AffinityRule {
    pub name: String,
    /// `SameFaultDomain`, `SameNode`, `DifferentFaultDomain` or `DifferentNode`.
    #[serde(rename = "type")]
    pub rule_type: String,
    /// Whether the rule affects placement. A new rule is enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<String>>,
}

/// A group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Group {
    pub name: String,
    /// CLUSGROUP_TYPE, for special groups only: 1 is the cluster's own group, 2 holds unused disks.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub group_type: Option<u32>,
    /// The node that hosts the group when a simulation starts. Only imports write this, and
    /// applying a document does not move the group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// Nodes in order of preference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preferred_owners: Option<Vec<String>>,
    /// The groups and group sets that it waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub depends_on: Option<Vec<String>>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub parameters: Settings,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub resources: Vec<Resource>,
}

/// A resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Resource {
    pub name: String,
    #[serde(rename = "type")]
    pub type_name: String,
    /// `[Web IP] and ([Disk 1] or [Disk 2])`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub depends_on: Option<String>,
    /// The nodes that may host it. When it is left out, all of them may.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub possible_owners: Option<Vec<String>>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    pub parameters: Settings,
    /// Keys below its private properties, by their paths.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub keys: BTreeMap<String, Settings>,
    /// Node registry keys that move with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checkpoints: Vec<Checkpoint>,
}

/// A node registry key that moves with a resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Checkpoint {
    /// Below HKEY_LOCAL_MACHINE.
    pub key: String,
    /// The content of the key, as `.reg` text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub content: String,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Cluster {
    /// The common properties, including those that the timing stands for. `windows` applies if the
    /// document names no version.
    pub(crate) fn properties_with_timing(&self, windows: WindowsVersion) -> Settings {
        let windows = self.windows.unwrap_or(windows);
        let mut settings = self.properties.clone();
        for (name, value) in self.timing.iter().flat_map(|timing| timing.properties(windows)) {
            if !self.properties.keys().any(|given| wolfden_api::names::same(given, name)) {
                settings.insert(name.to_owned(), Setting::Number(value));
            }
        }
        settings
    }

    /// States the timing of a cluster whose properties are complete, and leaves out what follows
    /// from it.
    pub(crate) fn state_timing(&mut self, timing: Timing, windows: WindowsVersion) {
        self.timing = Some(Timing::Real);
        self.properties = self.properties_with_timing(windows);

        self.timing = Some(timing);
        for (name, value) in timing.properties(windows) {
            if self.properties.get(name) == Some(&Setting::Number(value)) {
                self.properties.remove(name);
            }
        }
    }
}

impl Group {
    /// Whether this is the cluster's own group or Available Storage.
    pub(crate) fn is_core(&self) -> bool {
        self.group_type.is_some_and(|kind| crate::CORE_GROUP_TYPES.contains(&kind))
    }
}

impl Document {
    /// The resources with their groups.
    pub fn resources(&self) -> impl Iterator<Item = (&Group, &Resource)> {
        self.groups
            .iter()
            .flat_map(|group| group.resources.iter().map(move |resource| (group, resource)))
    }

    /// Makes the version-specific resource defaults explicit, so that the resources behave the same
    /// in a cluster of any Windows version.
    pub(crate) fn spell_out_resource_defaults(&mut self) {
        let Some(version) = self.cluster.windows else { return };
        for resource in self.groups.iter_mut().flat_map(|group| &mut group.resources) {
            let settings = &mut resource.properties;
            for property in properties::for_kind(Kind::Resource)
                .filter(|property| property.has_earlier_defaults())
            {
                let given = |name: &str| {
                    settings.iter().find(|(given, _)| wolfden_api::names::same(given, name))
                };
                if given(property.name).is_some() {
                    continue;
                }
                let Some(default) = property.default_in(version) else { continue };

                // An explicit RetryPeriodOnFailure must not be less than RestartPeriod.
                let would_be_refused = property.name == common::resource::RETRY_PERIOD_ON_FAILURE
                    && matches!(
                        given(common::resource::RESTART_PERIOD),
                        Some((_, Setting::Number(period))) if *period > default
                    );
                if !would_be_refused {
                    settings.insert(property.name.to_owned(), Setting::Number(default));
                }
            }
        }
    }

    /// Sorts everything but the nodes by name, so that equal configurations give equal text.
    pub fn sort(&mut self) {
        fn by_name<T>(items: &mut [T], name: impl Fn(&T) -> &str) {
            items.sort_by_cached_key(|item| {
                (wolfden_api::names::fold(name(item)), name(item).to_owned())
            });
        }

        by_name(&mut self.networks, |item| &item.name);
        by_name(&mut self.resource_types, |item| &item.name);
        by_name(&mut self.group_sets, |item| &item.name);
        by_name(&mut self.affinity_rules, |item| &item.name);
        by_name(&mut self.groups, |item| &item.name);

        for network in &mut self.networks {
            by_name(network.nodes.as_deref_mut().unwrap_or_default(), |name| name);
        }
        for set in &mut self.group_sets {
            by_name(set.groups.as_deref_mut().unwrap_or_default(), |name| name);
            by_name(set.depends_on.as_deref_mut().unwrap_or_default(), |name| name);
        }
        for rule in &mut self.affinity_rules {
            by_name(rule.groups.as_deref_mut().unwrap_or_default(), |name| name);
        }
        for group in &mut self.groups {
            by_name(&mut group.resources, |item| &item.name);
            by_name(group.depends_on.as_deref_mut().unwrap_or_default(), |name| name);
            for resource in &mut group.resources {
                by_name(resource.possible_owners.as_deref_mut().unwrap_or_default(), |name| name);
                by_name(&mut resource.checkpoints, |item| &item.key);
            }
        }
    }
}
