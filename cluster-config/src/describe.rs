//! Converts a cluster registry, Wolfden's or a real one, to a document.
//!
//! Both have the same keys (reference 06.2). Undocumented or system-dependent data is read in every plausible way, and
//! the findings say so.

mod dependencies;

use clusreg::{Hive, Key, Value, VecMap};
use cluster_api::checkpoint::{CONTENT_VALUE, KEY_VALUE};
use cluster_api::names::same;
use cluster_api::rpc::Kind;
use cluster_engine::Guid;
use cluster_engine::quorum::{Model, Witness};
use cluster_engine::state::RULE_TYPES;
use cluster_engine::state::dependency::Expression;
use cluster_engine::state::property::{self, Property};
use cluster_engine::state::{ClusterState, folder};

use crate::NODE_IDS;
use crate::document::{
    AffinityRule, Checkpoint, Cluster, Document, Group, GroupSet, Plain, Quorum, Resource, ResourceType,
};
use crate::findings::{Findings, Mark, listed};
use crate::references::{Names, subkeys};
use crate::setting::{Setting, Settings};

/// The type of an ordinary group, which needs no word.
const ORDINARY_GROUP: u32 = 9999;
/// Values that the document says in other places, or that belong to one cluster alone.
const ELSEWHERE: [&str; 17] = [
    "Name",
    "Type",
    "Contains",
    "PreferredOwners",
    "PossibleOwners",
    "ProviderGroups",
    "DependencyExpression",
    "DependsOn",
    "Characteristics",
    "Flags",
    "ClusterName",
    "ClusterInstanceID",
    "ClusterNameResource",
    "PaxosTag",
    "Security",
    "NodeInstanceID",
    "Paused",
];
/// Levels of keys below the private properties of a resource.
const MOST_LEVELS: usize = 8;
/// Types whose resources are a witness without being a disk.
const SHARE_WITNESSES: [&str; 3] = ["File Share Witness", "Cloud Witness", "Simulated Share"];

/// The whole configuration of a cluster. Equal configurations give equal documents.
#[must_use]
pub fn export(state: &ClusterState) -> Document {
    let mut document = describe(&state.hive, false, &mut Findings::default());
    document.quorum = Some(Quorum {
        model: state.quorum.model.name().to_owned(),
        witness: state.chosen_quorum_resource().map(|witness| witness.config.name.clone()),
    });
    document
}

/// What a registry says. `is_foreign`: it is that of a real cluster.
pub(crate) fn describe(hive: &Hive, is_foreign: bool, findings: &mut Findings) -> Document {
    let names = Names::read(hive);
    let mut reader = Reader { hive, names, is_foreign, findings, unknown: VecMap::new() };
    let mut document = Document {
        cluster: reader.cluster(),
        quorum: None,
        nodes: reader.plain(Kind::Node, "NodeName"),
        networks: reader.plain(Kind::Network, "Name"),
        resource_types: reader.types(),
        group_sets: reader.sets(),
        affinity_rules: reader.rules(),
        groups: reader.groups(),
    };
    document.quorum = Some(reader.quorum(&document));
    reader.tell_unknown();
    document.sort();
    document
}

struct Reader<'a> {
    hive: &'a Hive,
    names: Names,
    is_foreign: bool,
    findings: &'a mut Findings,
    /// Values that nothing is known of, by the kind of object.
    unknown: VecMap<&'static str, Vec<String>>,
}

impl Reader<'_> {
    fn cluster(&mut self) -> Cluster {
        let Some(root) = self.hive.key("") else { return Cluster::default() };
        Cluster {
            name: self.hive.sz("", "ClusterName").filter(|name| !name.is_empty()),
            properties: self.properties(Kind::Cluster, &root, "the cluster"),
            parameters: self.parameters(&root),
        }
    }

    /// Nodes and networks.
    fn plain(&mut self, kind: Kind, name_value: &str) -> Vec<Plain> {
        let mut all = Vec::new();
        for key in subkeys(self.hive, folder(kind)) {
            let Some(name) = text(&key, name_value) else {
                self.findings.add(Mark::LeftOut, format!("key '{}'", key.path()), "it has no name");
                continue;
            };
            let properties = self.properties(kind, &key, &name);
            all.push(Plain { properties, parameters: self.parameters(&key), name });
        }
        all
    }

    fn types(&mut self) -> Vec<ResourceType> {
        let mut all = Vec::new();
        for key in subkeys(self.hive, folder(Kind::ResourceType)) {
            let name = key.name().to_owned();
            all.push(ResourceType {
                display_name: text(&key, "Name").filter(|shown| *shown != name),
                library: text(&key, "DllName").unwrap_or_default(),
                properties: self.properties(Kind::ResourceType, &key, &name),
                parameters: self.parameters(&key),
                name,
            });
        }
        all
    }

    fn sets(&mut self) -> Vec<GroupSet> {
        let mut all = Vec::new();
        for key in subkeys(self.hive, folder(Kind::GroupSet)) {
            let Some(name) = text(&key, "Name") else { continue };
            all.push(GroupSet {
                groups: Some(self.groups_in(&key, "Groups")),
                depends_on: Some(self.groups_in(&key, "ProviderGroups")).filter(|all| !all.is_empty()),
                properties: self.properties(Kind::GroupSet, &key, &name),
                name,
            });
        }
        all
    }

    fn rules(&mut self) -> Vec<AffinityRule> {
        let mut all = Vec::new();
        for key in subkeys(self.hive, folder(Kind::AffinityRule)) {
            let name = text(&key, "Name").unwrap_or_else(|| key.name().to_owned());
            let number = key.value("RuleType").and_then(Value::as_dword).unwrap_or(0);
            let known = RULE_TYPES.iter().find(|(_, known)| *known == number).map(|(word, _)| (*word).to_owned());
            let Some(rule_type) = known else {
                self.findings.add(Mark::LeftOut, format!("affinity rule '{name}'"), format!("its type is {number}"));
                continue;
            };
            all.push(AffinityRule { groups: Some(self.groups_in(&key, "Groups")), rule_type, name });
        }
        all
    }

    fn groups(&mut self) -> Vec<Group> {
        let mut homeless: VecMap<Guid, Key<'_>> =
            subkeys(self.hive, "Resources").filter_map(|key| Some((key.name().parse().ok()?, key))).collect();
        let apart = dependencies::apart(self.hive, &self.names, self.findings);
        let mut all = Vec::new();
        for key in subkeys(self.hive, "Groups") {
            let Some(name) = text(&key, "Name") else {
                self.findings.add(Mark::LeftOut, format!("key '{}'", key.path()), "it has no name");
                continue;
            };
            let contents = key.value("Contains").and_then(Value::as_multi_sz).unwrap_or_default();
            let members = contents.iter().filter_map(|id| id.parse().ok()).filter_map(|id| homeless.remove(&id));
            let members: Vec<Key<'_>> = members.collect();
            all.push(Group {
                group_type: key.value("GroupType").and_then(Value::as_dword).filter(|kind| *kind != ORDINARY_GROUP),
                preferred_owners: Some(self.nodes(&key, "PreferredOwners")).filter(|nodes| !nodes.is_empty()),
                depends_on: Some(self.groups_in(&key, "ProviderGroups")).filter(|all| !all.is_empty()),
                properties: self.properties(Kind::Group, &key, &name),
                parameters: self.parameters(&key),
                resources: members.iter().filter_map(|key| self.resource(key, &apart)).collect(),
                name,
            });
        }
        for key in homeless.values() {
            let name = text(key, "Name").unwrap_or_else(|| key.name().to_owned());
            self.findings.add(Mark::LeftOut, format!("resource '{name}'"), "no group has it among its resources");
        }
        all
    }

    fn resource(&mut self, key: &Key<'_>, apart: &VecMap<Guid, Expression>) -> Option<Resource> {
        let (name, type_name) = (text(key, "Name"), text(key, "Type"));
        let (Some(name), Some(type_name)) = (name, type_name) else {
            self.findings.add(Mark::LeftOut, format!("key '{}'", key.path()), "its name or type is missing");
            return None;
        };
        let checkpoints = subkeys(self.hive, &format!("Checkpoints\\{}", key.name()));
        let checkpoint = |key: Key<'_>| {
            let content = text(&key, CONTENT_VALUE).unwrap_or_default();
            Some(Checkpoint { key: text(&key, KEY_VALUE)?, content })
        };
        let mut keys = VecMap::new();
        if let Some(parameters) = key.key("Parameters") {
            self.keys_below(&parameters, "", &mut keys);
        }
        Some(Resource {
            depends_on: dependencies::of(key, &name, apart, &self.names, self.findings),
            possible_owners: key.value("PossibleOwners").map(|_| self.nodes(key, "PossibleOwners")),
            properties: self.properties(Kind::Resource, key, &name),
            parameters: self.parameters(key),
            keys,
            checkpoints: checkpoints.filter_map(checkpoint).collect(),
            name,
            type_name,
        })
    }

    /// Common properties that somebody has set to something else than the default.
    fn properties(&mut self, kind: Kind, key: &Key<'_>, owner: &str) -> Settings {
        let mut all = Settings::new();
        for (name, value) in key.values() {
            let Some(known) = property::find(kind, name) else {
                let is_ours = ELSEWHERE.iter().any(|known| same(known, name)) || !self.is_foreign;
                let word = folder(kind);
                let unknown = self.unknown.entry(if word.is_empty() { "Cluster" } else { word }).or_default();
                if !is_ours && !unknown.iter().any(|known| same(known, name)) {
                    unknown.push(name.to_owned());
                }
                continue;
            };
            let is_elsewhere = ELSEWHERE.iter().any(|known| same(known, name));
            if known.read_only || is_elsewhere || is_default(known, value) {
                continue;
            }
            if let Err(refusal) = property::check(kind, name, Some(value)) {
                self.findings.add(Mark::LeftOut, format!("{name} of '{owner}'"), refusal.message);
                continue;
            }
            let node = value.as_dword().filter(|_| NODE_IDS.contains(&known.name)).map(|id| id.to_string());
            let setting = match node {
                Some(id) => match self.names.node(&id) {
                    Some(node) => Setting::Text(node.to_owned()),
                    None => continue,
                },
                None => self.setting(value, |value| Setting::of_property(value, known.kind)),
            };
            all.insert(known.name.to_owned(), setting);
        }
        all
    }

    fn parameters(&self, key: &Key<'_>) -> Settings {
        key.key("Parameters").map(|parameters| self.values(&parameters)).unwrap_or_default()
    }

    fn values(&self, key: &Key<'_>) -> Settings {
        key.values().map(|(name, value)| (name.to_owned(), self.setting(value, Setting::of))).collect()
    }

    fn keys_below(&mut self, key: &Key<'_>, path: &str, all: &mut VecMap<String, Settings>) {
        for below in key.subkeys() {
            let path = if path.is_empty() { below.name().to_owned() } else { format!("{path}\\{}", below.name()) };
            if path.matches('\\').count() >= MOST_LEVELS {
                self.findings.add(Mark::LeftOut, format!("key '{}'", below.path()), "it is nested too deeply");
                continue;
            }
            self.keys_below(&below, &path, all);
            let values = self.values(&below);
            // A key that only leads to others comes with them.
            if !values.is_empty() || below.subkeys().next().is_none() {
                all.insert(path, values);
            }
        }
    }

    fn setting(&self, value: &Value, read: impl Fn(&Value) -> Setting) -> Setting {
        let mut setting = read(value);
        for text in setting.texts() {
            *text = self.names.explain(text);
        }
        setting
    }

    /// The names of the nodes in a list of ids.
    fn nodes(&mut self, key: &Key<'_>, name: &str) -> Vec<String> {
        let ids = key.value(name).and_then(Value::as_multi_sz).unwrap_or_default();
        ids.iter().filter_map(|id| self.names.node(id)).map(str::to_owned).collect()
    }

    /// The names of the groups and group sets in a list of ids.
    fn groups_in(&self, key: &Key<'_>, name: &str) -> Vec<String> {
        let ids = key.value(name).and_then(Value::as_multi_sz).unwrap_or_default();
        let name = |id: Guid| self.names.object(Kind::Group, id).or_else(|| self.names.object(Kind::GroupSet, id));
        ids.iter().filter_map(|id| name(id.parse().ok()?)).map(str::to_owned).collect()
    }

    /// The model of a registry: the size of the quorum log says it, and the type of the witness.
    fn quorum(&self, document: &Document) -> Quorum {
        let witness = self.hive.sz("Quorum", "Resource").and_then(|id| id.parse().ok());
        let witness = witness.and_then(|id| self.names.object(Kind::Resource, id)).map(str::to_owned);
        let resource = document.resources().map(|(_, resource)| resource).find(|r| Some(&r.name) == witness.as_ref());
        let Some(resource) = resource else {
            return Quorum { model: Model::NodeMajority.name().to_owned(), witness: None };
        };
        let is_share = SHARE_WITNESSES.iter().any(|known| same(known, &resource.type_name));
        let (kind, model) = match is_share {
            true => (Witness::FileShare, Model::NodeAndFileShareMajority),
            false => (Witness::Disk, Model::NodeAndDiskMajority),
        };
        let size = self.hive.dword("Quorum", "MaxQuorumLogSize").filter(|size| *size == Model::DiskOnly.size());
        let model = size.and_then(|size| Model::of_size(size, kind)).unwrap_or(model);
        Quorum { model: model.name().to_owned(), witness }
    }

    fn tell_unknown(&mut self) {
        for (kind, names) in std::mem::take(&mut self.unknown).into_iter().filter(|(_, names)| !names.is_empty()) {
            self.findings.add(
                Mark::LeftOut,
                format!("values of {kind}"),
                format!("{}: their meaning is unknown", listed(&names)),
            );
        }
    }
}

/// Says a value no more than none would?
pub(crate) fn is_default(known: &Property, value: &Value) -> bool {
    let number = value.as_dword().map(u64::from).or_else(|| value.as_qword());
    let is_empty =
        value.as_sz().is_some_and(|text| text.is_empty()) || value.as_multi_sz().is_some_and(|all| all.is_empty());
    is_empty || (number.is_some() && number == known.default)
}

fn text(key: &Key<'_>, name: &str) -> Option<String> {
    key.value(name).and_then(Value::as_sz)
}
