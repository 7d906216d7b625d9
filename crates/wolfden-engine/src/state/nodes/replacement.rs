//! Who may join under the name of a member.
//!
//! Cloned machines have equal host names, and a member that is silent may only be cut off. So:
//!
//! 1. A member's place goes to its own machine, or to one that an administrator has named as its
//!    replacement.
//! 2. A node that starts is assumed to run nothing. That holds for the member's own folder, because
//!    locking it stops what an earlier service left running. Any other machine waits until the
//!    member is fenced and the isolation of its groups is over.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::{NodeId, Refusal, names};

use crate::Lineage;
use crate::replica::VoterId;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Node, NodeState};

/// The name of the [`Refusal`] fact that gives the seconds until a node can join or replace a
/// member.
pub const WAIT_SECONDS_FACT: &str = "WaitSeconds";

/// The identity that a joining machine claims.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JoinClaim {
    /// A new node.
    New,
    /// The machine that had this name, with an empty store. It becomes a new node if it was
    /// evicted.
    Returning {
        /// The voter id of its former store. `None` if its folder is damaged, or may be a copy.
        voter: Option<VoterId>,
    },
    /// An administrator says that it takes the place of the member with this name.
    Replacing,
    /// Like `Returning`, but no administrator has asked for it: its store was superseded or rolled
    /// back. It stays out if it was evicted.
    Rejoining {
        voter: Option<VoterId>,
        /// The newest lineage that it knows. An older one cannot admit it.
        lineage: Lineage,
        /// Identifies the request and its repetitions.
        request: u64,
    },
}

impl ClusterState {
    /// Adds a node, or gives it a member's place if its claim allows that.
    pub(in crate::state) fn join_node(
        &mut self,
        name: &str,
        address: &str,
        claim: JoinClaim,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        if matches!(claim, JoinClaim::Rejoining { lineage, .. } if lineage > self.quorum.lineage) {
            let text =
                "The sponsor does not belong to the cluster in which quorum was forced last.";
            return Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text));
        }

        let request =
            if let JoinClaim::Rejoining { request, .. } = claim { Some(request) } else { None };
        match self.member_named(name)? {
            // A request that the node has given up on may be applied after its repetition. A second
            // voter id would then lock out the store that has the first.
            Some(member)
                if member.incarnation == 0
                    && request.is_some()
                    && member.join_request == request =>
            {
                return Ok(CommandOutput::Node { node: member.id, voter: member.voter });
            }
            Some(member) => self.check_claim(member, address, claim)?,
            None if request.is_some() => {
                let text = format!(
                    "the cluster has evicted '{name}', or was forced from a state before it joined"
                );
                return Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_MEMBER, text)
                    .with_fact("Node", name));
            }
            None if claim == JoinClaim::Replacing => {
                let text = format!(
                    "There is no node '{name}' to replace. Name the member with --name, or leave \
                     out --replace to add a node."
                );
                return Err(
                    Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
                );
            }
            None => {}
        }
        let output = self.add_node(name, address, effects)?;
        if let CommandOutput::Node { node, .. } = output
            && let Some(node) = self.nodes.get_mut(&node)
        {
            node.join_request = request;
        }
        Ok(output)
    }

    /// The member that has the name of a joining node.
    ///
    /// # Errors
    /// The name is the number of a member, so commands that take either would confuse the two.
    pub(super) fn member_named(&self, name: &str) -> Result<Option<&Node>, Refusal> {
        let Some(member) = self.find_node(name) else { return Ok(None) };
        let own_name = &member.config.name;
        if names::same(own_name, name) {
            return Ok(Some(member));
        }

        let text = format!(
            "{name} is already the number of node '{own_name}'. Choose another name with --name; \
             to take the place of that node, use --name {own_name} --replace."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_NODE_ALREADY_MEMBER, text)
            .with_fact("Node", own_name))
    }

    fn check_claim(&self, member: &Node, address: &str, claim: JoinClaim) -> Result<(), Refusal> {
        let is_entitled = match claim {
            // Its first request was granted, and the answer was lost.
            JoinClaim::New => member.incarnation == 0 && member.config.address == address,
            // An id that was given out since the force cannot be compared with one from before it.
            JoinClaim::Rejoining { .. } if member.voter >= self.quorum.first_voter => {
                is_same_host(&member.config.address, address)
            }
            JoinClaim::Returning { voter } | JoinClaim::Rejoining { voter, .. }
                if voter == Some(member.voter) =>
            {
                return Ok(());
            }
            // Voter ids only grow: a later one is from a part of the log that a forced quorum has
            // dropped, an earlier one may be that of a machine that was replaced.
            JoinClaim::Returning { voter } | JoinClaim::Rejoining { voter, .. } => {
                voter.is_some_and(|voter| voter > member.voter)
                    || is_same_host(&member.config.address, address)
            }
            JoinClaim::Replacing => true,
        };
        if is_entitled {
            return self.check_runs_nothing(member);
        }

        let name = &member.config.name;
        let address = &member.config.address;
        // A store without a voter id may be a copy of the member's, which nothing has replaced.
        if matches!(claim, JoinClaim::Rejoining { voter: Some(_), .. }) {
            let text = format!("another machine, at {address}, has taken the place of '{name}'");
            return Err(
                Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_MEMBER, text).with_fact("Node", name)
            );
        }
        let text = format!(
            "Node '{name}' is already a member, at {address}. Choose another name with --name; or, \
             if this machine is to take its place, add --replace."
        );
        Err(Refusal::new(win32::ERROR_CLUSTER_NODE_ALREADY_MEMBER, text).with_fact("Node", name))
    }

    /// Refuses while a member that is not up may still run something. One that is up is refused by
    /// `add_node`.
    fn check_runs_nothing(&self, member: &Node) -> Result<(), Refusal> {
        let name = &member.config.name;
        let not_ready =
            |text| Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text).with_fact("Node", name);
        if member.state == NodeState::Up {
            return Ok(());
        }
        if !member.fenced {
            return Err(not_ready(format!(
                "Node '{name}' went down a moment ago and is not fenced yet."
            )));
        }

        let Some((group, seconds)) = self.longest_unmonitored_group(member.id) else {
            return Ok(());
        };
        let text = format!(
            "Node '{name}' may only be cut off, and still run group '{group}' (ResiliencyPeriod). \
             Try again in {seconds} s."
        );
        Err(not_ready(text).with_fact(WAIT_SECONDS_FACT, seconds))
    }

    /// The group that may run longest on an isolated node, and for how many more seconds.
    fn longest_unmonitored_group(&self, node: NodeId) -> Option<(&str, u64)> {
        let groups =
            self.groups.values().filter(|group| group.owner == node && self.is_unmonitored(group));
        let (until, group) = groups
            .filter_map(|g| Some((self.isolation_deadline(g)?, g.config.name.as_str())))
            .max()?;
        Some((group, until.since(self.at).0.div_ceil(1000)))
    }
}

/// Whether two addresses of nodes belong to one machine.
fn is_same_host(one: &str, other: &str) -> bool {
    if one == other {
        return true;
    }
    let Ok(one) = one.parse::<SocketAddr>() else { return false };
    let Ok(other) = other.parse::<SocketAddr>() else { return false };
    one.ip() == other.ip() || (one.ip().is_loopback() && other.ip().is_loopback())
}
