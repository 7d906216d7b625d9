//! Which imported values are accepted or skipped, and why.

use clusreg::{Value, ValueType};

use super::Import;
use crate::state::group_order::{PROVIDERS, SETS};
use crate::state::property::{self, Kind};
use crate::{Guid, NodeId};

/// Values of the root that say which cluster this is.
const IDENTITY: [&str; 6] =
    ["ClusterName", "ClusterInstanceID", "ClusterNameResource", "PaxosTag", "Security", "Security Descriptor"];
/// Values of the root by which votes are counted.
const VOTES: [&str; 4] =
    ["DynamicQuorum", "LowerQuorumPriorityNodeID", "QuorumArbitrationTimeMax", "QuorumArbitrationTimeMin"];
/// Values of the root that say when a node counts as lost.
const HEARTBEATS: [&str; 2] = ["SameSubnetDelay", "SameSubnetThreshold"];
/// Keys at the top that hold objects.
const HOLDERS: [&str; 8] =
    ["Nodes", "Groups", "Resources", "ResourceTypes", SETS, "AffinityRules", "Networks", "Checkpoints"];

/// What becomes of a value.
#[derive(Debug, PartialEq)]
pub(super) enum Rule {
    /// It is written like this; `None`: it is deleted.
    Take(Option<Value>),
    /// It is written like this, and something of the text is missing in it, for this reason.
    TakePart(Option<Value>, &'static str),
    /// The cluster keeps it by itself; there is nothing to tell.
    Ignore,
    /// It stays as it is, for this reason.
    Leave(&'static str),
}

/// What a key is a part of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyRole {
    Root,
    Node,
    Group {
        is_new: bool,
    },
    Resource {
        is_new: bool,
    },
    Type,
    Network,
    /// A group set or an affinity rule.
    Set,
    /// No object reads it.
    Plain,
}

/// Does this key at the top hold objects?
pub(super) fn holds_objects(top: &str) -> bool {
    HOLDERS.iter().any(|known| cluster_api::names::same(known, top))
}

impl Import<'_> {
    /// What the key at a path here is a part of.
    pub(super) fn place(&self, path: &str) -> KeyRole {
        if path.is_empty() {
            return KeyRole::Root;
        }
        let Some((top, name)) = path.split_once('\\').filter(|(_, name)| !name.contains('\\')) else {
            return KeyRole::Plain;
        };
        let is_new = name.parse().is_ok_and(|id: Guid| self.new.contains(&id));
        match () {
            () if cluster_api::names::same(top, "Nodes") => KeyRole::Node,
            () if cluster_api::names::same(top, "Groups") => KeyRole::Group { is_new },
            () if cluster_api::names::same(top, "Resources") => KeyRole::Resource { is_new },
            () if cluster_api::names::same(top, "ResourceTypes") => KeyRole::Type,
            () if cluster_api::names::same(top, "Networks") => KeyRole::Network,
            () if cluster_api::names::same(top, SETS) || cluster_api::names::same(top, "AffinityRules") => KeyRole::Set,
            () => KeyRole::Plain,
        }
    }

    /// Why a key and all below it stay as they are, whatever a text says.
    pub(super) fn own(&self, path: &str) -> Option<&'static str> {
        let mut names = path.split('\\');
        let (top, name) = (names.next().unwrap_or_default(), names.next().unwrap_or_default());
        let is_witness = || name.parse().is_ok_and(|id: Guid| self.state.is_quorum_resource(id));
        match () {
            () if cluster_api::names::same(top, "Quorum") => Some("votes are this cluster's own (cluster quorum set)"),
            () if cluster_api::names::same(top, "NetworkInterfaces") => Some("interfaces belong to the nodes"),
            () if cluster_api::names::same(top, "Resources") && is_witness() => {
                Some("it is the witness of this cluster")
            }
            () => None,
        }
    }

    /// What becomes of a value; `offered` is `None` when the text has it deleted.
    pub(super) fn rule(&self, place: KeyRole, name: &str, offered: Option<&Value>) -> Rule {
        let is = |known: &&str| cluster_api::names::same(known, name);
        match place {
            KeyRole::Plain => Rule::Take(offered.map(|value| self.offer.value_here(value))),
            KeyRole::Root => match () {
                () if IDENTITY.iter().any(&is) => Rule::Leave("it says which cluster this is"),
                () if VOTES.iter().any(&is) => Rule::Leave("votes are this cluster's own"),
                () if HEARTBEATS.iter().any(&is) => {
                    Rule::Leave("it says when a node counts as lost (cluster properties)")
                }
                () if self.offer.is_foreign && property::find(Kind::Cluster, name).is_none() => {
                    Rule::Leave("this cluster does not know it")
                }
                () => self.common(Kind::Cluster, name, offered),
            },
            KeyRole::Node => match property::find(Kind::Node, name) {
                Some(property) if !property.read_only && !is(&"NodeWeight") => self.common(Kind::Node, name, offered),
                Some(_) | None => Rule::Leave("names, addresses and votes of nodes are this cluster's own"),
            },
            KeyRole::Group { is_new } => match () {
                () if is(&"Contains") => Rule::Ignore,
                () if is(&"PersistentState") && !is_new => Rule::Leave("what is here is neither started nor stopped"),
                () if is(&"PreferredOwners") => self.nodes(offered),
                () if is(&"DefaultOwner") => self.default_owner(offered),
                () if is(&PROVIDERS) => Rule::Take(offered.map(|list| self.groups(list))),
                () => self.common(Kind::Group, name, offered),
            },
            KeyRole::Resource { is_new } => match () {
                () if is(&"Type") || is(&"DependencyExpression") || is(&"DependsOn") => Rule::Ignore,
                // What its library says of itself is asked anew.
                () if is(&"Characteristics") && !is_new => Rule::Ignore,
                () if is(&"PersistentState") && !is_new => Rule::Leave("what is here is neither started nor stopped"),
                () if is(&"PossibleOwners") => self.nodes(offered),
                () => self.common(Kind::Resource, name, offered),
            },
            KeyRole::Type => match () {
                () if is(&"DllName") => Rule::Leave("a type keeps its library; unregister it first"),
                () => self.common(Kind::ResourceType, name, offered),
            },
            KeyRole::Network => self.common(Kind::Network, name, offered),
            KeyRole::Set if is(&"Groups") || is(&PROVIDERS) => Rule::Take(offered.map(|list| self.groups(list))),
            KeyRole::Set => Rule::Take(offered.map(|value| self.offer.value_here(value))),
        }
    }

    /// A common property, within its limits, or a value that is none.
    fn common(&self, kind: Kind, name: &str, offered: Option<&Value>) -> Rule {
        match property::find(kind, name) {
            // The name of a network is its own; those of groups and resources were seen to.
            Some(property) if property.read_only && !(kind == Kind::Network && property.name == "Name") => Rule::Ignore,
            Some(property) if !property.read_only && property::check(kind, name, offered).is_err() => {
                Rule::Leave("its type or range is not that of the property")
            }
            Some(_) | None => Rule::Take(offered.map(|value| self.offer.value_here(value))),
        }
    }

    /// A list of nodes with the ids that they have here. Where nobody is left there is no list, which is no restriction.
    fn nodes(&self, offered: Option<&Value>) -> Rule {
        let listed = offered.and_then(Value::as_multi_sz).unwrap_or_default();
        let mut nodes: Vec<NodeId> = Vec::new();
        for id in &listed {
            nodes.extend(self.offer.node_here(self.state, id).filter(|id| !nodes.contains(id)));
        }
        let value = (!nodes.is_empty()).then(|| Value::multi_sz(nodes.iter().map(ToString::to_string)));
        if nodes.len() < listed.len() {
            Rule::TakePart(value, "some of its nodes are not here")
        } else {
            Rule::Take(value)
        }
    }

    fn default_owner(&self, offered: Option<&Value>) -> Rule {
        let id = offered.and_then(Value::as_dword).filter(|id| *id != u32::MAX);
        let Some(id) = id else { return self.common(Kind::Group, "DefaultOwner", offered) };
        match self.offer.node_here(self.state, &id.to_string()) {
            Some(here) => Rule::Take(Some(Value::dword(here.0))),
            None => Rule::Leave("there is no such node here"),
        }
    }

    /// A list of groups and group sets, without those that are not here.
    fn groups(&self, offered: &Value) -> Value {
        if offered.kind != ValueType::MULTI_SZ {
            return offered.clone();
        }
        let is_here = |id: &Guid| {
            let is_set = || self.state.hive.key(&format!("{SETS}\\{id}")).is_some() || self.offer.has_set(*id);
            self.state.groups.contains_key(id) || is_set()
        };
        let listed = self.offer.value_here(offered).as_multi_sz().unwrap_or_default();
        Value::multi_sz(listed.iter().filter(|id| id.parse().is_ok_and(|id| is_here(&id))))
    }
}
