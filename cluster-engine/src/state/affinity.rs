//! Group affinity and anti-affinity (reference 02.6, `Choice of the target node`).
//!
//! 1. Groups with a common entry in `AntiAffinityClassNames` avoid each other's nodes.
//! 2. An affinity rule keeps its groups on different nodes or in different fault domains, or on one node or in one
//!    domain.
//! 3. In an availability set groups with different `FaultDomain` numbers avoid each other's fault domains, those with
//!    different `UpdateDomain` numbers each other's nodes.
//!
//! These are preferences: a group shares a node rather than not run at all. With ClusterEnforcedAntiAffinity 1,
//! anti-affinity is mandatory, and a group stays offline on a node that runs a conflicting group.

use super::effects::Effects;
use super::objects::{ClusterState, Group, MoveKind};
use super::property::Kind;
use crate::{Guid, NodeId, Refusal, code};

/// The affinity rule types: each one's cmdlet name and `RuleType` value.
pub const RULE_TYPES: [(&str, u32); 4] =
    [("SameFaultDomain", 1), ("SameNode", 2), ("DifferentFaultDomain", 3), ("DifferentNode", 4)];

/// How two groups stand to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Keeps {
    OnDifferentNodes,
    InDifferentDomains,
    OnOneNode,
    InOneDomain,
}

/// Another group that counts where this one looks for a node.
#[derive(Clone, Debug)]
struct Bond {
    other: Guid,
    keeps: Keeps,
    /// The rule; `None`: an anti-affinity class.
    rule: Option<String>,
}

/// What ties a group to others.
#[derive(Clone, Debug, Default)]
pub(super) struct Bonds {
    all: Vec<Bond>,
}

/// What a node would break, in words for a node that is chosen all the same, and for one that is not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Broken {
    pub(super) although: String,
    pub(super) verdict: String,
}

impl Bonds {
    pub(super) fn of(state: &ClusterState, group: &Group) -> Bonds {
        let mut all = Vec::new();
        let is_class = |name: &String| group.config.anti_affinity.iter().any(|own| cluster_api::names::same(own, name));
        if !group.config.anti_affinity.is_empty() {
            let others =
                state.groups.values().filter(|g| g.id != group.id && g.config.anti_affinity.iter().any(is_class));
            all.extend(others.map(|g| Bond { other: g.id, keeps: Keeps::OnDifferentNodes, rule: None }));
        }
        for (rule, name) in state.objects(Kind::AffinityRule) {
            let number = |value: &str| state.hive.dword(&rule.key(), value);
            let keeps = match number("RuleType") {
                Some(1) => Keeps::InOneDomain,
                Some(2) => Keeps::OnOneNode,
                Some(3) => Keeps::InDifferentDomains,
                Some(4) => Keeps::OnDifferentNodes,
                Some(_) | None => continue,
            };
            let groups = state.groups_in(&rule);
            if number("Enabled") != Some(0) && groups.contains(&group.id) {
                let others = groups.into_iter().filter(|id| *id != group.id);
                all.extend(others.map(|other| Bond { other, keeps, rule: Some(format!("rule '{name}'")) }));
            }
        }
        if group.config.fault_domain.is_some() || group.config.update_domain.is_some() {
            all.extend(of_set(state, group));
        }
        Bonds { all }
    }

    /// What keeps the group away from a node because of another one there.
    pub(super) fn apart(&self, state: &ClusterState, node: NodeId) -> Option<Broken> {
        self.all.iter().find_map(|bond| {
            let other = state.groups.get(&bond.other)?;
            let (place, name) = (place_of(other), &other.config.name);
            let touches = match bond.keeps {
                Keeps::OnDifferentNodes => place == node,
                Keeps::InDifferentDomains => state.in_one_domain(place, node),
                Keeps::OnOneNode | Keeps::InOneDomain => false,
            };
            let Some(rule) = bond.rule.as_deref().filter(|_| touches) else {
                return touches.then(|| Broken {
                    although: format!("'{name}' of the same anti-affinity class is there"),
                    verdict: format!("hosts '{name}' of the same anti-affinity class"),
                });
            };
            let where_it_is = if place == node { "is there" } else { "is in that fault domain" };
            Some(Broken {
                although: format!("'{name}' {where_it_is}, from which {rule} keeps it apart"),
                verdict: format!("is too near to '{name}', from which {rule} keeps it apart"),
            })
        })
    }

    /// What draws the group to another node.
    pub(super) fn together(&self, state: &ClusterState, node: NodeId) -> Option<Broken> {
        let is_met = |bond: &Bond, place: NodeId| match bond.keeps {
            Keeps::OnOneNode => place == node,
            Keeps::InOneDomain => state.in_one_domain(place, node),
            Keeps::OnDifferentNodes | Keeps::InDifferentDomains => true,
        };
        self.all.iter().find_map(|bond| {
            let other = state.groups.get(&bond.other).filter(|other| !is_met(bond, place_of(other)))?;
            let rule = bond.rule.as_deref().unwrap_or_default();
            let text = format!("{rule} keeps it together with '{}', which is elsewhere", other.config.name);
            Some(Broken { although: text.clone(), verdict: text })
        })
    }

    /// Groups that have to be on the same node.
    fn mates(&self) -> impl Iterator<Item = Guid> + '_ {
        self.all.iter().filter(|bond| bond.keeps == Keeps::OnOneNode).map(|bond| bond.other)
    }
}

/// The bonds of an availability set.
fn of_set(state: &ClusterState, group: &Group) -> Vec<Bond> {
    let Some(set) = state.set_of(group.id) else { return Vec::new() };
    let rule = Some(format!("availability set '{}'", state.name_of(&set).unwrap_or_default()));
    let differ = |a: Option<u32>, b: Option<u32>| a.zip(b).is_some_and(|(a, b)| a != b);
    let others = state.groups_in(&set).into_iter().filter_map(|id| state.groups.get(&id)).filter(|g| g.id != group.id);
    let bonds = others.flat_map(|other| {
        let (own, theirs) = (&group.config, &other.config);
        let domain = differ(own.fault_domain, theirs.fault_domain).then_some(Keeps::InDifferentDomains);
        let node = differ(own.update_domain, theirs.update_domain).then_some(Keeps::OnDifferentNodes);
        domain.into_iter().chain(node).map(|keeps| Bond { other: other.id, keeps, rule: rule.clone() })
    });
    bonds.collect()
}

/// Where a group is, or is about to be.
fn place_of(group: &Group) -> NodeId {
    group.moving.as_ref().map_or(group.owner, |moving| moving.to)
}

impl ClusterState {
    /// A group that runs on a node and keeps this one away from there by command. Names it.
    pub(super) fn kept_away(&self, group: &Group, node: NodeId) -> Option<String> {
        if !self.config.enforced_anti_affinity {
            return None;
        }
        let runs = |id: &Guid| self.resources_of(*id).any(|r| r.state.is_active());
        let mut bonds = Bonds::of(self, group);
        bonds.all.retain(|bond| runs(&bond.other));
        bonds.apart(self, node).map(|broken| broken.verdict)
    }

    /// Nothing can be brought online beside a group that it has to avoid (5071).
    pub(super) fn refuse_beside(&self, group: &Group) -> Result<(), Refusal> {
        if self.resources_of(group.id).any(|r| r.state.is_active()) {
            return Ok(());
        }
        let Some(verdict) = self.kept_away(group, group.owner) else { return Ok(()) };
        let (name, node) = (&group.config.name, self.node_name(group.owner));
        let text = format!(
            "Group '{name}' cannot be brought online on '{node}': that node {verdict}, and ClusterEnforcedAntiAffinity is 1. \
             Move one of them."
        );
        Err(Refusal::new(code::ERROR_NODE_CANT_HOST_RESOURCE, text).fact("Node", node).fact("Group", name))
    }

    /// A group has come to a node: those that a rule keeps on one node with it follow.
    pub(super) fn mates_follow(&mut self, id: Guid, to: NodeId, kind: MoveKind, effects: &mut Effects) {
        let Some(group) = self.groups.get(&id) else { return };
        let name = group.config.name.clone();
        let mates: Vec<Guid> = Bonds::of(self, group).mates().collect();
        for mate in mates {
            let Some(other) = self.groups.get(&mate).filter(|g| place_of(g) != to && g.moving.is_none()) else {
                continue;
            };
            if self.cannot_host(other, to).is_none() && self.owner_is_up(mate) && !other.config.locked_from_moving {
                let why = vec![format!("an affinity rule keeps it on one node with '{name}'")];
                self.begin_move(mate, to, kind, why, effects);
            }
        }
    }
}
