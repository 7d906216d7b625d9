//! One cluster registry merged from all inputs. Only cmdlets overwrite entries, and only those of
//! earlier cmdlets.

use std::collections::{BTreeMap, BTreeSet};

use clusreg::{FileTime, Hive};
use wolfden_api::codes::win32;
use wolfden_api::names::fold;
use wolfden_api::object::{folder, key_for_id};
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Refusal};
use wolfden_config::{Findings, Treatment, derive_id};
use wolfden_engine::state::model::dependency::Expression;

use super::cmdlet_json::Object;
use super::history::KnownState;
use super::same_cluster::Identity;
use super::shown_values::{Quoting, ShownValues};
use super::snapshot::Snapshot;

/// The type of a resource whose type no file gives.
pub(super) const UNKNOWN_TYPE: &str = "Unknown";

/// Everything that was read from the inputs so far.
#[derive(Debug, Default)]
pub(super) struct MergedInput {
    pub(super) hive: Hive,
    /// One of the files is a registry export, which has the whole configuration.
    pub(super) has_registry: bool,
    /// The `QuorumType` of Get-ClusterQuorum; empty if the output lacks that column.
    pub(super) quorum_type: Option<String>,
    pub(super) snapshot: Snapshot,
    /// The kinds of which a file lists all objects.
    pub(super) listed_kinds: BTreeSet<Kind>,
    pub(super) known_states: Vec<KnownState>,
    /// Nodes that cmdlets name as owners. Added in `resolve_references`, since a node may be given
    /// with its id later.
    pub(super) owner_nodes: BTreeSet<String>,
    pub(super) findings: Findings,
    /// Dependency expressions by resource name. Resolved in `resolve_references`, since a resource
    /// may be defined later.
    pub(super) expressions: Vec<(String, String)>,
    /// The cmdlet output of all files: each object, the kind that its command asked for, and its file.
    pub(super) cmdlet_objects: Vec<(Object, Option<Kind>, usize)>,
    pub(super) shown: ShownValues,
    /// The witness that Get-ClusterQuorum has shown last.
    pub(super) shown_witness: Option<String>,
    /// The index of the file that is being read.
    pub(super) file: usize,
    /// By the index of the file.
    pub(super) identities: BTreeMap<usize, Identity>,
    /// The names of the columns and members that were not understood.
    pub(super) unread_columns: BTreeSet<String>,
    /// The id of each node that Get-ClusterNode lists, if the output has that column.
    pub(super) listed_node_ids: Vec<Option<String>>,
    /// The parent of each node and fault domain, by folded name.
    pub(super) fault_domain_parents: BTreeMap<String, String>,
    /// By kind and folded name.
    ids: BTreeMap<Kind, BTreeMap<String, String>>,
    /// No node id up to this one is free.
    last_node_id: u32,
    /// The key of each resource's group. The groups' own lists are written once, at the end.
    groups_by_resource: BTreeMap<Guid, String>,
    /// The resources that no registry export has in a group, in the order in which they got one.
    new_members: Vec<Guid>,
}

impl MergedInput {
    /// Sets a value unless it exists already.
    pub(super) fn set_if_absent(&mut self, key: &str, name: &str, value: Value) {
        if self.hive.value(key, name).is_some() {
            return;
        }
        self.apply(&Batch::at("").create_key(key).set_value(name, value));
    }

    /// Sets a value that a cmdlet shows, unless a registry export or later output has it. `subject` names
    /// it in a report.
    pub(super) fn set_shown(
        &mut self,
        key: &str,
        name: &str,
        value: Value,
        subject: &str,
        quoting: Quoting,
    ) {
        let is_from_registry = self.hive.value(key, name).is_some() && !self.shown.has(subject);
        if !is_from_registry && self.shown.is_latest(subject, &value.to_string(), quoting) {
            self.apply(&Batch::at("").create_key(key).set_value(name, value));
        }
    }

    /// What is known of the current file's cluster.
    pub(super) fn identity(&mut self) -> &mut Identity {
        self.identities.entry(self.file).or_default()
    }

    /// Learns the objects of the registry exports, which are written to the hive directly.
    pub(super) fn index_registry(&mut self) {
        self.index_names();
        for group in wolfden_config::subkeys(&self.hive, "Groups") {
            let members = group.value("Contains").and_then(Value::as_multi_sz).unwrap_or_default();
            for id in members.iter().filter_map(|id| id.parse().ok()) {
                self.groups_by_resource.entry(id).or_insert_with(|| group.path());
            }
        }
    }

    /// Makes every object in the hive known by its present name.
    pub(super) fn index_names(&mut self) {
        for kind in Kind::NAMED {
            let ids = ids_and_names(&self.hive, kind).into_iter().rev();
            self.ids.entry(kind).or_default().extend(ids.map(|(id, name)| (fold(&name), id)));
        }
    }

    pub(super) fn count(&self, kind: Kind) -> usize {
        self.ids.get(&kind).map_or(0, BTreeMap::len)
    }

    /// Applies a batch; a failure is recorded as a finding.
    pub(super) fn apply(&mut self, batch: &Batch) {
        if let Err(error) = self.hive.apply(batch, FileTime::default()) {
            let mut keys = batch.commands.iter().filter_map(|command| {
                if let wolfden_api::registry::Command::CreateKey { path } = command {
                    Some(path.as_str())
                } else {
                    None
                }
            });
            let key = keys.next();
            self.findings.add(
                Treatment::LeftOut,
                format!("key '{}'", key.unwrap_or_default()),
                error.error.to_string(),
            );
        }
    }

    /// The key of an object, found by name or else created with `id` or a new one.
    pub(super) fn ensure_object(&mut self, kind: Kind, id: Option<&str>, name: &str) -> String {
        // An id of the wrong form for its kind is ignored.
        let is_id = |id: &&str| match kind {
            Kind::Node => id.parse::<u32>().is_ok(),
            Kind::ResourceType | Kind::AffinityRule | Kind::Cluster => false,
            Kind::Group | Kind::Resource | Kind::Network | Kind::NetInterface | Kind::GroupSet => {
                id.parse::<Guid>().is_ok()
            }
        };

        // An earlier input may have named the object without its id.
        let existing = self.find_id(kind, name);
        let is_free =
            |id: &&str| self.hive.value(&key_for_id(kind, id), name_value(kind)).is_none();
        let valid_id = id.filter(is_id).map(|id| id.trim_matches(['{', '}'])).filter(is_free);
        let id =
            existing.or(valid_id.map(str::to_owned)).unwrap_or_else(|| self.new_id(kind, name));

        let key = key_for_id(kind, &id);
        self.ids.entry(kind).or_default().insert(fold(name), id);
        self.set_if_absent(&key, name_value(kind), Value::sz(name));
        key
    }

    pub(super) fn has_object(&self, kind: Kind, name: &str) -> bool {
        self.find_id(kind, name).is_some()
    }

    pub(super) fn find_id(&self, kind: Kind, name: &str) -> Option<String> {
        self.ids.get(&kind)?.get(&fold(name)).cloned()
    }

    fn new_id(&mut self, kind: Kind, name: &str) -> String {
        match kind {
            Kind::Node => {
                let is_taken = |id: &u32| self.hive.key(&key_for_id(Kind::Node, id)).is_some();
                self.last_node_id = (self.last_node_id + 1..).find(|id| !is_taken(id)).unwrap_or(1);
                self.last_node_id.to_string()
            }
            Kind::ResourceType | Kind::AffinityRule => name.to_owned(),
            Kind::Cluster
            | Kind::Group
            | Kind::Resource
            | Kind::Network
            | Kind::NetInterface
            | Kind::GroupSet => derive_id(kind, name, 0).to_string(),
        }
    }

    /// Like [`MergedInput::set_shown`], for the ids of the named objects.
    pub(super) fn set_id_list(
        &mut self,
        key: &str,
        value: &str,
        kind: Kind,
        names: &[String],
        subject: &str,
    ) {
        let is_set = self.hive.value(key, value).is_some();
        let is_from_registry = is_set && !self.shown.has(subject);
        let shown = format!("{{{}}}", names.join(", "));
        if is_from_registry || !self.shown.is_latest(subject, &shown, Quoting::Allowed) {
            return;
        }

        let mut ids = Vec::new();
        for name in names {
            let object = self.ensure_object(kind, None, name);
            let id = object.rsplit('\\').next().unwrap_or_default().to_owned();
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        if is_set || !ids.is_empty() {
            self.apply(&Batch::at("").create_key(key).set_value(value, Value::multi_sz(ids)));
        }
    }

    /// Adds the interface of a node on a network. Each of the two is given by its name or its id.
    pub(super) fn add_interface(&mut self, name: &str, node: &str, network: &str) {
        let mut id_by_name = |kind, name| {
            self.ensure_object(kind, None, name).rsplit('\\').next().unwrap_or_default().to_owned()
        };
        let node =
            node.parse::<u32>().map_or_else(|_| id_by_name(Kind::Node, node), |id| id.to_string());
        let network_id = network.trim_matches(['{', '}']).parse::<Guid>();
        let network =
            network_id.map_or_else(|_| id_by_name(Kind::Network, network), |id| id.to_string());

        let key = self.ensure_object(Kind::NetInterface, None, name);
        self.set_if_absent(&key, "Node", Value::sz(&node));
        self.set_if_absent(&key, "Network", Value::sz(&network));
    }

    /// Adds a resource to a group, unless it is in one already. Both are given by their keys.
    pub(super) fn add_to_group(&mut self, group: &str, resource: &str) {
        if self.group_of(resource).is_none() {
            self.move_to_group(group, resource);
        }
    }

    /// Puts a resource, which no registry export has in a group, into this one.
    pub(super) fn move_to_group(&mut self, group: &str, resource: &str) {
        let Some(id) = id_in_key(resource) else { return };
        if self.groups_by_resource.insert(id, group.to_owned()).is_none() {
            self.new_members.push(id);
        }
    }

    /// The key of the group of the resource with this key or id.
    pub(super) fn group_of(&self, resource: &str) -> Option<&str> {
        self.groups_by_resource.get(&id_in_key(resource)?).map(String::as_str)
    }

    /// Adds the new members to the lists of their groups.
    pub(super) fn write_group_members(&mut self) {
        let mut lists: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for id in std::mem::take(&mut self.new_members) {
            let stored = |group: &String| self.hive.multi_sz(group, "Contains").unwrap_or_default();
            lists
                .entry(self.groups_by_resource[&id].clone())
                .or_insert_with_key(stored)
                .push(id.to_string());
        }
        for (group, list) in lists {
            self.apply(
                &Batch::at("").create_key(&group).set_value("Contains", Value::multi_sz(list)),
            );
        }
    }

    /// Resolves names in dependency expressions to ids, and the node ids of group owners to names.
    pub(super) fn resolve_references(&mut self) {
        if !self.listed_kinds.contains(&Kind::Node) {
            for name in std::mem::take(&mut self.owner_nodes) {
                self.ensure_object(Kind::Node, None, &name);
            }
        }

        let nodes: BTreeMap<String, String> =
            ids_and_names(&self.hive, Kind::Node).into_iter().collect();
        for state in self.known_states.iter_mut().filter(|state| state.kind == Kind::Group) {
            if let Some(name) = nodes.get(&state.value) {
                state.value.clone_from(name);
            }
        }

        // Backwards, so that the expression that was shown last is the one that stays.
        let mut resolved = BTreeSet::new();
        for (name, text) in self.expressions.clone().into_iter().rev() {
            if !resolved.insert(fold(&name)) {
                continue;
            }
            let by_name = |name: &str| {
                let id = self.find_id(Kind::Resource, name).and_then(|id| id.parse::<Guid>().ok());
                id.ok_or_else(|| {
                    Refusal::new(
                        win32::ERROR_RESOURCE_NOT_FOUND,
                        format!("there is no resource '{name}'"),
                    )
                })
            };
            match (Expression::parse(&text, by_name), self.find_id(Kind::Resource, &name)) {
                (Ok(expression), Some(id)) => {
                    let key = key_for_id(Kind::Resource, id);
                    self.set_if_absent(
                        &key,
                        "DependencyExpression",
                        Value::sz(&expression.to_stored()),
                    );
                }
                (Err(refusal), _) => self.findings.add(
                    Treatment::LeftOut,
                    format!("the dependencies of '{name}'"),
                    refusal.message,
                ),
                (Ok(_), None) => self.findings.add(
                    Treatment::LeftOut,
                    format!("the dependencies of '{name}'"),
                    "it was not found",
                ),
            }
        }
    }
}

fn id_in_key(key: &str) -> Option<Guid> {
    key.rsplit('\\').next()?.parse().ok()
}

/// The id and the name of each object of a kind.
pub(super) fn ids_and_names(hive: &Hive, kind: Kind) -> Vec<(String, String)> {
    let keys = wolfden_config::subkeys(hive, folder(kind));
    keys.filter_map(|key| Some((key.name().to_owned(), key.value(name_value(kind))?.as_sz()?)))
        .collect()
}

/// The registry value that holds the name of an object of this kind.
fn name_value(kind: Kind) -> &'static str {
    match kind {
        Kind::Cluster => "ClusterName",
        Kind::Node => "NodeName",
        Kind::Group
        | Kind::Resource
        | Kind::ResourceType
        | Kind::Network
        | Kind::NetInterface
        | Kind::GroupSet
        | Kind::AffinityRule => "Name",
    }
}
