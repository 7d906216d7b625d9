//! The document: a whole cluster by name, without GUIDs or anything else that cannot be copied to
//! another cluster. The comments on its fields are also the descriptions in the JSON Schema.
//!
//! Applying a document leaves whatever it omits unchanged, so the same types can describe a whole
//! cluster or one property of one group.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wolfden_api::WindowsVersion;
use wolfden_api::built_in_types::{BuiltInType, Class, is_built_in_library};
use wolfden_api::link::{LinkQuality, LinkQualityError};
use wolfden_api::names::same;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties::{self, Timing, common};
use wolfden_engine::state::{FormType, ImportItem};

use crate::plan::Part;
use crate::setting::{Setting, Settings};

/// A cluster configuration. Objects of each kind are sorted by name, except for the nodes and
/// the networks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct Document {
    #[serde(skip_serializing_if = "is_default")]
    pub cluster: Cluster,
    /// How votes are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quorum: Option<Quorum>,
    /// In the order of their IDs, which decides ties in voting and in placement.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<Node>,
    /// In the order of their numbers. By default, one network connects all nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub networks: Vec<Network>,
    /// The links between sites that have a delay or lose messages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub site_links: Vec<SiteLink>,
    /// Custom resource types, and changes to the built-in ones.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub resource_types: Vec<ResourceType>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub group_sets: Vec<GroupSet>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub affinity_rules: Vec<AffinityRule>,
    /// Its groups, with their resources.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<Group>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<ClientCommand>,
    #[serde(skip_serializing_if = "is_default")]
    pub lab: Lab,
    /// The findings of `cluster dll test` that do not make it fail.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accepted_findings: Vec<AcceptedFinding>,
    /// What [`Document::following`] has found to be removed, by object. No file has this.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schema(ignore, value_type = Object))]
    pub withdrawn: BTreeMap<String, Vec<Part>>,
}

/// The cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct Cluster {
    /// A new cluster is named WOLFDEN by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The version of Windows Server whose defaults hold for the properties that are left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schema(value_type = String))]
    pub windows: Option<WindowsVersion>,
    /// Stands for the heartbeat settings and ClusterGroupWaitDelay, unless `properties` has them.
    /// A new cluster has `real` timing by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schema(value_type = String))]
    pub timing: Option<Timing>,
    /// Whether an IP address outside every subnet fails, as on Windows. In a new cluster, this is
    /// true by default if every network for clients has a subnet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strict_subnets: Option<bool>,
    /// Common properties.
    #[serde(skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub properties: Settings,
    /// Private properties.
    #[serde(skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub parameters: Settings,
}

/// How votes are counted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct Quorum {
    /// `NodeMajority`, `NodeAndDiskMajority`, `NodeAndFileShareMajority` or `DiskOnly`.
    #[serde(rename = "type")]
    pub model: String,
    /// The witness: the name of a resource. A witness is provided if this is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<String>,
    /// The site of the witness in a lab or a simulation. It need not have nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness_site: Option<String>,
}

/// A node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct Node {
    pub name: String,
    /// Its ID in a new cluster, from 1 to 64. By default, the next one after the previous node's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u32>,
    /// Its FaultDomainId: `London`, or `London/Rack 2`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Its own IPv4 addresses in a new cluster, at most one in each subnet. By default, the nodes
    /// are numbered from .101.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<bool>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub parameters: Settings,
}

/// A network. Its subnet and its nodes describe a new cluster; applying a document does not change
/// them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct Network {
    pub name: String,
    /// As in `10.0.1.0/24`. An address that names no network belongs to the one whose subnet
    /// contains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subnet: Option<String>,
    /// The nodes that have an interface on it. When it is left out, all of them have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Vec<String>>,
    /// Its place in the order that SetClusterNetworkPriorityOrder sets, which overrides `Metric`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub priority: Option<u32>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub parameters: Settings,
}

/// The link between two sites, in both directions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct SiteLink {
    pub sites: [String; 2],
    /// The least time that a message takes one way, such as `10ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<String>,
    /// The greatest additional delay, such as `2ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jitter: Option<String>,
    /// The share of messages that are lost, such as `0.5%`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<String>,
}

/// The client that checks whether a resource's service works and keeps its data. Labs, resource
/// tests and the verifier run it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct ClientCommand {
    /// The resource whose private properties the command gets as environment variables.
    pub resource: String,
    /// A shell command. `COMMAND write N` must store a number, and `COMMAND read` must print all
    /// stored numbers.
    pub command: String,
    /// True if the service stores nothing. The command then gets no arguments, and only has to
    /// succeed while the service works.
    #[serde(default, skip_serializing_if = "is_default")]
    pub probe: bool,
    /// The command's working folder. By default, it is the folder of the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
}

/// Findings of the verifier that a project has decided to live with. The report still lists them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct AcceptedFinding {
    /// The rule, which the report shows in brackets after a finding.
    pub rule: String,
    /// Accept only the findings of the test case with this name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub case: Option<String>,
    /// Accept only the findings whose message contains this text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Why the finding is acceptable.
    pub reason: String,
}

/// What only a lab has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct Lab {
    /// The number of disks `disk1`, `disk2` and so on that `cluster disk add` can use. The default
    /// is 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spare_disks: Option<u32>,
    /// The text of scripts that the lab writes to `[[lab folder]]/shared`, by file name. The
    /// unit of a Generic Service is named `services/NAME.service`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// Whether each node has its own network and host name, and with a `client` its own files. The
    /// default is true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub separate: Option<bool>,
    /// The folders that stay the same on all nodes, although a `client` gives each node its own
    /// `/tmp`, home and project folder. A relative path starts at the file's folder.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shared: Vec<String>,
    /// The shell commands of services that run on every node outside the cluster's control, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub services: BTreeMap<String, String>,
}

impl Lab {
    /// How many numbered disks a lab can have.
    pub const MAX_DISKS: u32 = 64;

    /// See [`Lab::separate`].
    #[must_use]
    pub fn wants_separation(&self) -> bool {
        self.separate.unwrap_or(true)
    }

    /// Whether it states anything about the nodes' machines.
    #[must_use]
    pub fn describes_machines(&self) -> bool {
        self.separate.is_some() || !self.shared.is_empty() || !self.services.is_empty()
    }

    /// Whether `name` can be a key of [`Lab::files`]: it is not hidden, and has no folder other
    /// than `services`.
    #[must_use]
    pub fn is_file_name(name: &str) -> bool {
        let name = name.strip_prefix("services/").unwrap_or(name);
        !name.is_empty() && !name.starts_with('.') && !name.contains(['/', '\0'])
    }
}

/// A resource type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct ResourceType {
    pub name: String,
    /// The display name, when it differs from the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub display_name: Option<String>,
    /// Its library, which may be relative to the file. `simulated.dll` stands for whatever library
    /// the cluster has for this type, and for a simulated one when it has none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub library: String,
    /// False for a built-in type that the cluster must not have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registered: Option<bool>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub parameters: Settings,
}

/// A set of groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct GroupSet {
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<String>>,
    /// The groups and group sets that its groups depend on. Write a set that has the name of a group
    /// as `[[group set NAME]]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub depends_on: Option<Vec<String>>,
    /// Common properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub properties: Settings,
}

/// An affinity rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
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
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct Group {
    pub name: String,
    /// CLUSGROUP_TYPE, for special groups only: 1 is the cluster's own group, 2 holds unused disks.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub group_type: Option<u32>,
    /// The node on which a new group starts. Applying a document does not move an existing group.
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
    #[cfg_attr(test, schema(value_type = Object))]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub parameters: Settings,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub resources: Vec<Resource>,
}

/// A resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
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
    #[cfg_attr(test, schema(value_type = Object))]
    pub properties: Settings,
    /// Private properties.
    #[serde(default, skip_serializing_if = "Settings::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub parameters: Settings,
    /// Keys below its private properties, by their paths.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schema(value_type = Object))]
    pub keys: BTreeMap<String, Settings>,
    /// Node registry keys that move with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checkpoints: Vec<Checkpoint>,
}

/// A node registry key that moves with a resource.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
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
            if !self.properties.keys().any(|given| same(given, name)) {
                settings.insert(name.to_owned(), Setting::Number(value));
            }
        }
        settings
    }

    /// States the timing of a cluster whose properties are complete, and leaves out what follows
    /// from it.
    pub fn state_timing(&mut self, timing: Timing, windows: WindowsVersion) {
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

impl Node {
    /// The common properties, including the one that `site` stands for.
    pub(crate) fn properties_with_site(&self) -> Settings {
        let mut settings = self.properties.clone();
        if let Some(site) = &self.site {
            settings.insert(common::node::FAULT_DOMAIN_ID.to_owned(), Setting::Text(site.clone()));
        }
        settings
    }
}

impl Network {
    /// Whether the node with this name has an interface on it.
    #[must_use]
    pub fn has_node(&self, name: &str) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.iter().any(|node| same(node, name)))
    }

    /// Whether its Role admits clients, as the default does.
    pub(crate) fn is_open_to_clients(&self) -> bool {
        !matches!(setting(&self.properties, common::network::ROLE), Some(Setting::Number(0 | 1)))
    }
}

impl SiteLink {
    #[must_use]
    pub fn new(sites: [String; 2], quality: LinkQuality) -> SiteLink {
        let time = |ms: u64| (ms > 0).then(|| format!("{ms}ms"));
        let loss =
            (quality.loss_ppm > 0).then(|| format!("{}%", f64::from(quality.loss_ppm) / 1e4));
        SiteLink { sites, latency: time(quality.latency_ms), jitter: time(quality.jitter_ms), loss }
    }

    /// Whether this is the link between these sites, in either order.
    #[must_use]
    pub fn connects(&self, [site, other]: &[impl AsRef<str>; 2]) -> bool {
        let ([a, b], site, other) = (&self.sites, site.as_ref(), other.as_ref());
        (same(a, site) && same(b, other)) || (same(b, site) && same(a, other))
    }

    /// The delay and the loss as numbers.
    ///
    /// # Errors
    /// One of them is malformed or too large.
    pub fn quality(&self) -> Result<LinkQuality, LinkQualityError> {
        let mut text = String::new();
        for (word, value) in self.values() {
            text += &format!("{word} {value} ");
        }
        text.parse()
    }

    /// The first key whose value is invalid, whatever the other values are.
    pub(crate) fn invalid_key(&self) -> Option<&'static str> {
        let is_valid = |word, value| format!("{word} {value}").parse::<LinkQuality>().is_ok();
        self.values().find(|(word, value)| !is_valid(*word, *value)).map(|(word, _)| word)
    }

    fn values(&self) -> impl Iterator<Item = (&'static str, &str)> {
        [("latency", &self.latency), ("jitter", &self.jitter), ("loss", &self.loss)]
            .into_iter()
            .filter_map(|(word, value)| Some((word, value.as_deref()?)))
    }
}

impl ResourceType {
    /// Whether it names a library that is neither built in nor simulated.
    #[must_use]
    pub fn has_own_library(&self) -> bool {
        !self.library.is_empty()
            && !is_built_in_library(&self.library)
            && !same(&self.library, crate::SIMULATED)
    }
}

/// A built-in type as a new cluster has it.
impl From<&BuiltInType> for ResourceType {
    fn from(built_in: &BuiltInType) -> ResourceType {
        let FormType { name, display_name, description, dll_name, .. } = built_in.into();
        let description = description
            .map(|text| (common::resource_type::DESCRIPTION.to_owned(), Setting::Text(text)));
        ResourceType {
            display_name: Some(display_name).filter(|display_name| *display_name != name),
            library: dll_name,
            properties: description.into_iter().collect(),
            name,
            ..ResourceType::default()
        }
    }
}

impl Group {
    /// Whether this is the cluster's own group or Available Storage.
    #[must_use]
    pub fn is_core(&self) -> bool {
        self.group_type.is_some_and(|kind| crate::CORE_GROUP_TYPES.contains(&kind))
    }

    /// Whether this is the cluster's own group.
    pub fn is_cluster_group(&self) -> bool {
        self.group_type == Some(crate::CORE_GROUP_TYPES[0])
    }
}

impl Resource {
    /// The private property with this name, ignoring case, if it is a text that is not empty.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<&str> {
        match setting(&self.parameters, name) {
            Some(Setting::Text(text)) if !text.is_empty() => Some(text),
            Some(_) | None => None,
        }
    }

    /// Sets a private property, whatever the spelling of its name was before.
    pub fn set_parameter(&mut self, name: &str, value: Setting) {
        self.parameters.retain(|other, _| !same(other, name));
        self.parameters.insert(name.to_owned(), value);
    }

    #[must_use]
    pub fn class(&self) -> Class {
        Class::of(&self.type_name)
    }

    /// Whether this is a Physical Disk that does not say which disk it is.
    pub(crate) fn lacks_disk(&self) -> bool {
        let selectors = ["DiskPath", "Signature", "DiskSignature", "DiskIdGuid"];
        same(&self.type_name, wolfden_api::built_in_types::PHYSICAL_DISK)
            && selectors.iter().all(|name| setting(&self.parameters, name).is_none())
    }
}

/// The setting with this name, ignoring case.
pub(crate) fn setting<'a>(settings: &'a Settings, name: &str) -> Option<&'a Setting> {
    settings.iter().find(|(given, _)| same(given, name)).map(|(_, value)| value)
}

impl Document {
    /// The resources with their groups.
    pub fn resources(&self) -> impl Iterator<Item = (&Group, &Resource)> {
        self.groups
            .iter()
            .flat_map(|group| group.resources.iter().map(move |resource| (group, resource)))
    }

    /// The resource with this name, ignoring case, and its group.
    #[must_use]
    pub fn resource(&self, name: &str) -> Option<(&Group, &Resource)> {
        self.resources().find(|(_, resource)| same(&resource.name, name))
    }

    /// Whether this describes a cluster that has existed. Only an export or an import states the type
    /// of the cluster's own group.
    pub(crate) fn is_export(&self) -> bool {
        self.groups.iter().any(Group::is_cluster_group)
    }

    /// The node with this name, ignoring case.
    #[must_use]
    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| same(&node.name, name))
    }

    /// The common and the private properties of the cluster, and of each node, network, resource type
    /// and group.
    pub(crate) fn settings_outside_resources(&self) -> Vec<(ImportItem, &Settings, &Settings)> {
        let mut all =
            vec![(ImportItem::Cluster, &self.cluster.properties, &self.cluster.parameters)];
        for Node { name, properties, parameters, .. } in &self.nodes {
            all.push((ImportItem::object(Kind::Node, name), properties, parameters));
        }
        for Network { name, properties, parameters, .. } in &self.networks {
            all.push((ImportItem::object(Kind::Network, name), properties, parameters));
        }
        for ResourceType { name, properties, parameters, .. } in &self.resource_types {
            all.push((ImportItem::object(Kind::ResourceType, name), properties, parameters));
        }
        for Group { name, properties, parameters, .. } in &self.groups {
            all.push((ImportItem::object(Kind::Group, name), properties, parameters));
        }
        all
    }

    /// Removes what is not part of a cluster's configuration, but of the lab or the simulation
    /// around it.
    pub fn remove_surroundings(&mut self) {
        self.site_links.clear();
        self.client = None;
        self.lab = Lab::default();
        self.accepted_findings.clear();
        if let Some(quorum) = &mut self.quorum {
            quorum.witness_site = None;
        }
    }

    /// Makes the version-specific resource defaults explicit, so that the resources behave the same
    /// in a cluster of any Windows version.
    pub fn spell_out_resource_defaults(&mut self) {
        let Some(version) = self.cluster.windows else { return };
        for resource in self.groups.iter_mut().flat_map(|group| &mut group.resources) {
            let settings = &mut resource.properties;
            for property in properties::for_kind(Kind::Resource)
                .filter(|property| property.has_earlier_defaults())
            {
                let given = |name: &str| settings.iter().find(|(given, _)| same(given, name));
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

    /// Sorts everything but the nodes and the networks by name, so that equal configurations give
    /// equal text.
    pub fn sort(&mut self) {
        fn by_name<T>(items: &mut [T], name: impl Fn(&T) -> &str) {
            items.sort_by_cached_key(|item| {
                (wolfden_api::names::fold(name(item)), name(item).to_owned())
            });
        }

        for link in &mut self.site_links {
            by_name(&mut link.sites, |name| name);
        }
        self.site_links.sort_by(|a, b| a.sites.cmp(&b.sites));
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
