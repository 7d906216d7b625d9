//! The objects that the lines of cluster logs name.
//!
//! A log of Windows Server 2012 R2, or an excerpt, has no tables. Its lines still name nodes,
//! groups and resources, and some say which name a node id has or which group a resource is in.

use std::collections::{BTreeMap, BTreeSet};

use clusreg::Hive;
use wolfden_api::Time;
use wolfden_api::names::fold;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_config::{Findings, Treatment, join_names};
use wolfden_engine::state::properties::common;

use super::history::{KnownState, Membership, Occurrence};
use super::log_patterns::{LineKind, Match};
use super::merge::{MergedInput, UNKNOWN_TYPE, ids_and_names};
use super::reconcile::Report;
use super::sanitize_names::sanitize;

/// A view and event 1135 are about the same removal if a node logs them within this time.
const SAME_REMOVAL_MS: u64 = 2_000;

/// A node as a line gives it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NodeRef {
    Id(u32),
    Name(String),
}

/// What the logs have said about objects so far. All names in it are valid, and each has one
/// spelling.
#[derive(Default)]
pub(super) struct LogNames {
    /// By kind and folded name; the configuration's objects are among them.
    spellings: BTreeMap<(Kind, String), String>,
    /// Every node id that a line has, and its name once that is known.
    node_ids: BTreeMap<u32, Option<String>>,
    /// The nodes that lines name, each with the writers of those lines.
    nodes: BTreeMap<String, BTreeSet<NodeRef>>,
    groups: BTreeSet<String>,
    resources: BTreeMap<String, NamedResource>,
    /// The nodes on which groups were created, by group.
    first_owners: BTreeMap<String, String>,
    /// By writer: when it removed which node.
    removals: BTreeMap<Option<NodeRef>, BTreeSet<(Time, NodeRef)>>,
}

#[derive(Default)]
struct NamedResource {
    group: Option<String>,
    type_name: Option<String>,
}

impl LogNames {
    /// `hive` has what the other files say.
    pub(super) fn new(hive: &Hive) -> LogNames {
        let mut names = LogNames::default();
        for kind in [Kind::Node, Kind::Group, Kind::Resource] {
            names.spellings.extend(
                ids_and_names(hive, kind).into_iter().map(|(_, name)| ((kind, fold(&name)), name)),
            );
        }
        names
    }

    /// Notes what a line says about objects.
    pub(super) fn learn(&mut self, found: &Match<'_>, writer: Option<&NodeRef>) {
        for (name, id) in [("node", "id"), ("from_node", "from_id")] {
            let node = found.get(name).map(|name| self.learn_node(name, found.ids(id).next()));
            if let (Some(NodeRef::Name(name)), Some(writer)) = (node, writer) {
                self.nodes.entry(name).or_default().insert(writer.clone());
            }
        }

        let ids = ["id", "joiners", "downers", "old_view", "voters"]
            .into_iter()
            .flat_map(|list| found.ids(list));
        // Id 0 is the witness, or no node.
        for id in ids.filter(|id| *id != 0) {
            self.learn_id(id);
        }

        let group = found.get("group").map(|name| self.learn_spelling(Kind::Group, name));
        if let Some(name) =
            found.get("resource").map(|name| self.learn_spelling(Kind::Resource, name))
        {
            let resource = self.resources.entry(name).or_default();
            resource.group = group.clone().or(resource.group.take());
            resource.type_name = found.get("type").map(str::to_owned).or(resource.type_name.take());
        }

        if let (LineKind::Names, Some(group), Some(node)) =
            (found.line_kind, &group, found.get("node"))
        {
            self.first_owners.insert(group.clone(), self.object(Kind::Node, node));
        }
        self.groups.extend(group);
    }

    /// Notes a node, and its id if the same line has it. Some lines have a number where others have
    /// the name.
    pub(super) fn learn_node(&mut self, name: &str, id: Option<u32>) -> NodeRef {
        if let (Ok(id), None) = (name.parse(), id) {
            return self.learn_id(id);
        }
        let name = self.learn_spelling(Kind::Node, name);
        self.nodes.entry(name.clone()).or_default();
        if let Some(id) = id {
            self.node_ids.insert(id, Some(name.clone()));
        }
        NodeRef::Name(name)
    }

    pub(super) fn learn_id(&mut self, id: u32) -> NodeRef {
        self.node_ids.entry(id).or_default();
        NodeRef::Id(id)
    }

    fn learn_spelling(&mut self, kind: Kind, name: &str) -> String {
        let name = sanitize(name, kind);
        self.spellings.entry((kind, fold(&name))).or_insert(name).clone()
    }

    /// Notes the nodes that a line removes, for [`LogNames::guess_ids`].
    pub(super) fn note_removals(&mut self, at: Time, writer: Option<&NodeRef>, found: &Match<'_>) {
        let is_removal = found.line_kind == LineKind::Member(Membership::Removed);
        let named = if is_removal { found.get("node") } else { None };
        let named = named.map(|name| NodeRef::Name(self.object(Kind::Node, name)));
        for node in found.ids("downers").map(NodeRef::Id).chain(named) {
            self.removals.entry(writer.cloned()).or_default().insert((at, node));
        }
    }

    /// Takes the names of the ids that no line names from the configuration.
    pub(super) fn adopt_configured_ids(&mut self, hive: &Hive) {
        for (id, name) in ids_and_names(hive, Kind::Node) {
            if let Ok(id) = id.parse() {
                self.bind_if_free(id, &name);
            }
        }
    }

    /// Pairs an id with a name, unless either is already paired.
    pub(super) fn bind_if_free(&mut self, id: u32, name: &str) {
        if self.is_unnamed(id) && self.id_of(&self.object(Kind::Node, name)).is_none() {
            self.learn_node(name, Some(id));
        }
    }

    /// Pairs ids and names that no line has together, so that one node does not appear as two.
    pub(super) fn guess_ids(&mut self, findings: &mut Findings) {
        while let Some((id, name, reason)) =
            self.pair_removed_together().or_else(|| self.pair_left_over())
        {
            findings.add(
                Treatment::Guessed,
                format!("the name of node {id}"),
                format!("'{name}': {reason}"),
            );
            self.node_ids.insert(id, Some(name));
        }
    }

    /// Finds an unpaired id and an unpaired name whose removal one node logged at the same time.
    /// Returns the id, the name and the reason for the guess.
    fn pair_removed_together(&self) -> Option<(u32, String, &'static str)> {
        let is_free = |node: &&NodeRef| match node {
            NodeRef::Id(id) => self.is_unnamed(*id),
            NodeRef::Name(name) => self.id_of(name).is_none(),
        };

        self.removals.values().find_map(|removals| {
            removals.iter().find_map(|(at, _)| {
                let since =
                    removals.range((Time(at.0.saturating_sub(SAME_REMOVAL_MS)), NodeRef::Id(0))..);
                let near = since
                    .take_while(|(other, _)| other.0 <= at.0 + SAME_REMOVAL_MS)
                    .map(|(_, node)| node);
                let free: BTreeSet<&NodeRef> = near.filter(is_free).collect();
                match Vec::from_iter(free).as_slice() {
                    [NodeRef::Id(id), NodeRef::Name(name)] => Some((
                        *id,
                        name.clone(),
                        "the name and the id were logged as removed at the same time",
                    )),
                    _ => None,
                }
            })
        })
    }

    /// Pairs the only remaining name with the only id that it can have.
    fn pair_left_over(&self) -> Option<(u32, String, &'static str)> {
        let names: Vec<_> =
            self.nodes.iter().filter(|(name, _)| self.id_of(name).is_none()).collect();
        let [(name, writers)] = names[..] else { return None };

        // A line that has a name without an id is about another node than its writer.
        let is_candidate = |id: &u32| self.is_unnamed(*id) && !writers.contains(&NodeRef::Id(*id));
        let ids: Vec<u32> = self.node_ids.keys().copied().filter(is_candidate).collect();
        let [id] = ids[..] else { return None };
        Some((id, name.clone(), "this is the only unmatched name and id"))
    }

    fn is_unnamed(&self, id: u32) -> bool {
        self.node_ids.get(&id).is_none_or(Option::is_none)
    }

    fn id_of(&self, name: &str) -> Option<u32> {
        self.node_ids.iter().find(|(_, known)| known.as_deref() == Some(name)).map(|(id, _)| *id)
    }

    /// The name that an object of a line has here.
    pub(super) fn object(&self, kind: Kind, name: &str) -> String {
        let name = sanitize(name, kind);
        self.spellings.get(&(kind, fold(&name))).cloned().unwrap_or(name)
    }

    /// The name of a node, or else `node-2`.
    pub(super) fn node(&self, node: &NodeRef) -> String {
        match node {
            NodeRef::Id(id) => {
                self.node_ids.get(id).cloned().flatten().unwrap_or_else(|| format!("node-{id}"))
            }
            NodeRef::Name(name) => name.clone(),
        }
    }

    /// The node that a line gives in one of these placeholders.
    pub(super) fn node_in(&self, found: &Match<'_>, name: &str, id: &str) -> Option<String> {
        match (found.ids(id).next(), found.get(name)) {
            (Some(id), _) => Some(self.node(&NodeRef::Id(id))),
            (None, Some(name)) => {
                Some(name.parse().map_or_else(
                    |_| self.object(Kind::Node, name),
                    |id| self.node(&NodeRef::Id(id)),
                ))
            }
            (None, None) => None,
        }
    }

    /// Adds the objects to the configuration, except those that were deleted and those of a kind
    /// that is listed whole.
    pub(super) fn add_objects(&self, reports: &[Report], merged: &mut MergedInput) {
        let deleted = deleted_objects(reports);
        let listed = merged.listed_kinds.clone();
        let is_wanted =
            |kind, name: &str| !listed.contains(&kind) && !deleted.contains(&(kind, Some(name)));

        let mut added = Vec::new();
        // An id without a name is probably one of the nodes that other files name.
        let has_other_nodes = !ids_and_names(&merged.hive, Kind::Node).is_empty();
        let ids = self.node_ids.iter().filter(|(_, name)| name.is_some() || !has_other_nodes);
        let nodes =
            ids.map(|(id, _)| self.node(&NodeRef::Id(*id))).chain(self.nodes.keys().cloned());
        for name in nodes.filter(|name| is_wanted(Kind::Node, name)) {
            if merged.find_id(Kind::Node, &name).is_none() {
                merged.ensure_object(Kind::Node, None, &name);
                added.push(name);
            }
        }

        for name in self.groups.iter().filter(|name| is_wanted(Kind::Group, name)) {
            if merged.find_id(Kind::Group, name).is_none() {
                let key = merged.ensure_object(Kind::Group, None, name);
                merged.set_if_absent(&key, common::group::PERSISTENT_STATE, Value::dword(1));
                added.push(name.clone());
            }
        }

        let mut ungrouped = Vec::new();
        for (name, resource) in
            self.resources.iter().filter(|(name, _)| is_wanted(Kind::Resource, name))
        {
            let is_new = merged.find_id(Kind::Resource, name).is_none();
            // An availability group has a resource of its own name.
            let group = resource.group.as_ref().unwrap_or(name);
            if merged.find_id(Kind::Group, group).is_none() {
                if is_new {
                    ungrouped.push(name.clone());
                }
                continue;
            }

            let key = merged.ensure_object(Kind::Resource, None, name);
            merged.set_if_absent(
                &key,
                "Type",
                Value::sz(resource.type_name.as_deref().unwrap_or(UNKNOWN_TYPE)),
            );
            let group = merged.ensure_object(Kind::Group, None, group);
            merged.add_to_group(&group, &key);
            if is_new {
                added.push(name.clone());
            }
        }

        for (treatment, names, reason) in [
            (
                Treatment::Guessed,
                added,
                "they appear only in log messages; there may be more, and groups are assumed to be \
                 online",
            ),
            (
                Treatment::LeftOut,
                ungrouped,
                "the log does not show which group they are in; add a registry export",
            ),
        ] {
            if !names.is_empty() {
                merged.findings.add(treatment, join_names(&names), reason);
            }
        }

        let owners = self.first_owners.iter().filter(|(group, _)| is_wanted(Kind::Group, group));
        let state = |(group, node): (&String, &String)| KnownState {
            kind: Kind::Group,
            name: group.clone(),
            value: node.clone(),
        };
        merged.known_states.extend(owners.map(state));
    }
}

/// The objects whose last event is their deletion.
fn deleted_objects(reports: &[Report]) -> BTreeSet<(Kind, Option<&str>)> {
    // By object: the time of its last event, and whether that was a deletion. A deletion wins a
    // tie.
    let mut last = BTreeMap::new();
    for Report { event, .. } in reports {
        let deletions =
            [Occurrence::RESOURCE_DELETED, Occurrence::GROUP_DELETED, Occurrence::EVICTED];
        let current = (event.at, deletions.into_iter().any(|deletion| event.fact.is(deletion)));
        let latest = last.entry(event.fact.object()).or_insert(current);
        *latest = current.max(*latest);
    }
    last.into_iter().filter(|(_, (_, is_deleted))| *is_deleted).map(|(object, _)| object).collect()
}
