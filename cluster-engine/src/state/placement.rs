//! Which node a group goes to, and what excluded the others (reference 2.6).
//!
//! 1. Candidates are nodes that are up, not paused, not stopping, and possible owners of every resource of the group.
//! 2. The preferred owners come first, in their order, starting after the current owner if it is listed.
//! 3. Then the others: those at the site where the group belongs (`sites`), the one with the fewest groups first, then
//!    by node id; with DisableGroupPreferredOwnerRandomization 1 by node id alone. A group with the quorum resource
//!    goes to the node that hosts the witness before all others.
//! 4. The first of these that has room (`capacity`) and satisfies the group's constraints (`affinity`) is chosen.
//!    Failing that, the one with the fewest violations is, unless ClusterEnforcedAntiAffinity is 1.

use super::affinity::{Bonds, Broken};
use super::capacity::Room;
use super::objects::{ClusterState, Group, NodeState};
use crate::{Guid, NodeId};

/// A choice and its considerations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decision {
    /// The node, if there is one.
    pub chosen: Option<NodeId>,
    /// Every node but the present owner, in the order of preference.
    pub candidates: Vec<Candidate>,
}

/// The assessment of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    pub node: NodeId,
    /// Its display name.
    pub name: String,
    /// Why it can or cannot host the group, or why another is better.
    pub verdict: String,
}

impl Decision {
    /// One sentence per candidate, for the `why` of a notice.
    #[must_use]
    pub fn sentences(&self) -> Vec<String> {
        if self.candidates.is_empty() {
            return vec!["there is no other node".to_owned()];
        }
        self.candidates.iter().map(|c| format!("{}: {}", c.name, c.verdict)).collect()
    }
}

/// A node that can host a group, and what is to be said of it.
struct Eligible {
    node: NodeId,
    standing: String,
    apart: Option<Broken>,
    together: Option<Broken>,
    takes_places: bool,
}

impl Eligible {
    /// The less a node breaks, the better it is.
    fn rank(&self) -> (bool, bool, bool) {
        (self.apart.is_some(), self.takes_places, self.together.is_some())
    }

    fn verdict(&self, is_chosen: bool) -> String {
        let standing = &self.standing;
        match (self.apart.as_ref().or(self.together.as_ref()), is_chosen) {
            (None, true) => format!("chosen, {standing}"),
            (None, false) => format!("possible, {standing}"),
            (Some(broken), true) => format!("chosen, {standing}, although {}", broken.although),
            (Some(broken), false) => broken.verdict.clone(),
        }
    }
}

/// Chooses among all nodes but the present owner.
#[must_use]
pub fn choose(state: &ClusterState, group: &Group) -> Decision {
    let bonds = Bonds::of(state, group);
    let (mut eligible, mut excluded) = (Vec::new(), Vec::new());
    for id in order(state, group) {
        let Some(node) = state.nodes.get(&id) else { continue };
        let mut exclude = |verdict| excluded.push(Candidate { node: id, name: node.config.name.clone(), verdict });
        if let Some(reason) = state.cannot_host(group, id) {
            exclude(reason);
            continue;
        }
        let takes_places = match state.room(group, id) {
            Room::Enough => false,
            Room::InPlaceOf(_) => true,
            Room::TooLittle(reason) => {
                exclude(reason);
                continue;
            }
        };
        eligible.push(Eligible {
            node: id,
            standing: standing(state, group, id),
            apart: bonds.apart(state, id),
            together: bonds.together(state, id),
            takes_places,
        });
    }
    let is_allowed = |node: &Eligible| node.apart.is_none() || !state.config.enforced_anti_affinity;
    let allowed = eligible.iter().enumerate().filter(|(_, node)| is_allowed(node));
    // Of equal ones the first.
    let chosen = allowed.min_by_key(|(at, node)| (node.rank(), *at)).map(|(at, _)| at);
    let candidate = |(at, node): (usize, &Eligible)| Candidate {
        node: node.node,
        name: state.node_name(node.node),
        verdict: node.verdict(Some(at) == chosen),
    };
    let candidates = eligible.iter().enumerate().map(candidate).chain(excluded).collect();
    Decision { chosen: chosen.map(|at| eligible[at].node), candidates }
}

/// All nodes but the present owner, in order of preference.
fn order(state: &ClusterState, group: &Group) -> Vec<NodeId> {
    let preferred = &group.config.preferred;
    let start = preferred.iter().position(|n| *n == group.owner).map_or(0, |at| at + 1);
    let mut order: Vec<NodeId> =
        preferred.iter().cycle().skip(start).take(preferred.len()).copied().filter(|n| *n != group.owner).collect();
    let mut rest: Vec<NodeId> =
        state.nodes.keys().copied().filter(|n| *n != group.owner && !order.contains(n)).collect();
    let is_counted = !state.config.orders_by_id;
    rest.sort_by_cached_key(|n| (state.distance(group, *n), if is_counted { hosted(state, *n) } else { 0 }, *n));
    order.extend(rest);
    // The quorum resource goes to where the witness votes already.
    if let Some(host) = quorum_host(state, group)
        && let Some(at) = order.iter().position(|n| *n == host)
    {
        let host = order.remove(at);
        order.insert(0, host);
    }
    order
}

/// Where the witness votes, when the quorum resource is in this group.
fn quorum_host(state: &ClusterState, group: &Group) -> Option<NodeId> {
    let resource = state.quorum_resource().filter(|r| r.group == group.id)?;
    let witness = state.quorum.witness.as_ref().filter(|w| w.resource == resource.id)?;
    witness.host.map(|h| h.node)
}

fn standing(state: &ClusterState, group: &Group, id: NodeId) -> String {
    if quorum_host(state, group) == Some(id) {
        return "the witness votes there".to_owned();
    }
    match group.config.preferred.iter().position(|n| *n == id) {
        Some(at) => format!("number {} of the preferred owners", at + 1),
        None => format!("hosts {} group(s)", hosted(state, id)),
    }
}

/// Groups that a node owns or is about to own.
fn hosted(state: &ClusterState, node: NodeId) -> usize {
    let owner = |g: &&Group| g.moving.as_ref().map_or(g.owner, |m| m.to) == node;
    state.groups.values().filter(owner).count()
}

impl ClusterState {
    /// Why a node cannot host a group; `None` when it can.
    #[must_use]
    pub fn cannot_host(&self, group: &Group, id: NodeId) -> Option<String> {
        let node = self.nodes.get(&id)?;
        match node.state {
            NodeState::Down => return Some("is down".to_owned()),
            NodeState::Joining => return Some("has not joined yet".to_owned()),
            NodeState::Up => {}
        }
        // When the whole cluster stops, a group that is on its way still arrives: the next start begins there.
        if node.leaving && !self.whole.stopping {
            return Some("is stopping".to_owned());
        }
        if node.paused {
            return Some("is paused".to_owned());
        }
        let not_possible = self.not_possible_owner(group.id, id);
        let not_possible = not_possible.map(|name| format!("is not a possible owner of '{name}'"));
        not_possible.or_else(|| self.group_lacks_network(group.id, id))
    }

    /// The name of a resource of the group that the node may not own.
    #[must_use]
    pub fn not_possible_owner(&self, group: Guid, node: NodeId) -> Option<String> {
        let excludes = |list: &Option<Vec<NodeId>>| list.as_ref().is_some_and(|l| !l.contains(&node));
        self.resources_of(group).find(|r| excludes(&r.config.possible)).map(|r| r.config.name.clone())
    }
}
