//! Who reaches whom: the partitions that cuts have made, the heartbeats that are being missed, and
//! the reason for a missing vote.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_engine::quorum::NoVote;

use super::WITNESS;
use super::cuts::{CutStatus, Cuts};
use super::fold::HistoryState;
use super::nodes::{NodeTrack, Votes};
use super::output::{CutSpan, NodeStatus, QuorumStatus};
use super::record::{Heartbeats, Member, MemberState, Membership};
use super::text::nodes;

/// What is true of the votes, apart from their count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ballot {
    pub(super) witness_kind: Option<wolfden_api::Witness>,
    pub(super) note: String,
}

impl Cuts {
    /// For each node, the nodes to which its link is cut in at least one direction.
    fn unreachable_nodes(&self) -> BTreeMap<&String, BTreeSet<&String>> {
        let mut unreachable: BTreeMap<&String, BTreeSet<&String>> = BTreeMap::new();
        for (from, to) in &self.faults.links {
            unreachable.entry(from).or_default().insert(to);
            unreachable.entry(to).or_default().insert(from);
        }
        unreachable
    }

    /// Divides `names` into the sets that working links connect, directly or through other nodes.
    fn partitions<'a>(&self, names: impl IntoIterator<Item = &'a String>) -> Vec<Vec<&'a String>> {
        let unreachable = self.unreachable_nodes();
        let mut partitions: Vec<Vec<&String>> = Vec::new();
        for name in names {
            let cut_from = unreachable.get(name);
            let is_reached = |other: &&String| cut_from.is_none_or(|cut| !cut.contains(other));
            let joined = partitions.extract_if(.., |partition| partition.iter().any(is_reached));
            let partition = joined.flatten().chain([name]).collect();
            partitions.push(partition);
        }
        partitions.iter_mut().for_each(|partition| partition.sort());
        partitions.sort();
        partitions
    }
}

impl HistoryState {
    /// Describes the cuts that were in force between two times.
    pub(super) fn cut_span(&self, from: u64, to: u64, cuts: &Cuts) -> CutSpan {
        let names = || self.nodes.iter().filter(|(_, node)| node.member.is_some());
        let partitions = cuts.partitions(names().map(|(name, _)| name));

        let are_together = |a: &String, b: &String| {
            partitions.iter().any(|nodes| nodes.contains(&a) && nodes.contains(&b))
        };
        let links = cuts.faults.links.iter().filter(|(a, b)| are_together(a, b));
        let links: BTreeSet<[String; 2]> =
            links.map(|(a, b)| [a.min(b).clone(), a.max(b).clone()]).collect();

        let without_witness =
            names().map(|(name, _)| name).filter(|name| self.is_cut_off_from_witness(name, cuts));
        CutSpan {
            from,
            to,
            text: cuts.describe(CutStatus::InForce).to_string(),
            partitions: partitions
                .iter()
                .map(|nodes| nodes.iter().copied().cloned().collect())
                .collect(),
            links: links.into_iter().collect(),
            unplugged: cuts.unplugged_nodes().into_iter().cloned().collect(),
            without_storage: cuts.faults.storage.iter().cloned().collect(),
            without_witness: without_witness.cloned().collect(),
            sites_without_power: cuts.sites.iter().cloned().collect(),
        }
    }

    pub(super) fn is_cut_off_from_witness(&self, node: &String, cuts: &Cuts) -> bool {
        let witness = self.membership().and_then(|membership| membership.witness.as_ref());
        let is_device_cut = |device: &String| {
            cuts.faults.devices.contains(device)
                || cuts.device_paths.get(device).is_some_and(|nodes| nodes.contains(node))
        };
        cuts.faults.storage.contains(node)
            || witness.and_then(|witness| witness.name.as_ref()).is_some_and(is_device_cut)
    }

    /// Notes which members the others have stopped hearing, and why a vote is missing. The votes and
    /// the sides must be up to date.
    pub(super) fn update_connections(&mut self, membership: &Membership) {
        let Some(votes) = self.votes.last() else { return };
        let ballot = Ballot {
            witness_kind: membership.witness.as_ref().and_then(|witness| witness.kind),
            note: explain_ballot(membership, votes),
        };
        self.ballots.set(self.now, ballot);

        let listeners = self.listeners(votes);
        let timeouts: Vec<Option<Heartbeats>> =
            self.nodes.iter().map(|(name, node)| self.timeout(name, node, &listeners)).collect();
        for (node, timeout) in self.nodes.values_mut().zip(timeouts) {
            match node.silences.last_mut() {
                // The silence goes on, but the nearest listener may have failed too.
                Some(ongoing @ Some(_)) if timeout.is_some() => *ongoing = timeout,
                _ => node.silences.set(self.now, timeout),
            }
        }
    }

    /// The nodes that will decide on a removal, with the stopped nodes that they could reach: the
    /// partition of the side with the most votes. Empty without quorum.
    fn listeners(&self, votes: &Votes) -> Vec<&String> {
        let strongest = self.sides.last().and_then(|sides| sides.first()?.nodes.first());
        let Some(strongest) = strongest.filter(|_| votes.status != QuorumStatus::Lost) else {
            return Vec::new();
        };
        match self.cuts.last().filter(|cuts| !cuts.faults.links.is_empty()) {
            Some(cuts) => {
                let mut partitions = cuts.partitions(self.nodes.keys()).into_iter();
                partitions.find(|nodes| nodes.contains(&strongest)).unwrap_or_default()
            }
            None => self.nodes.keys().collect(),
        }
    }

    /// The heartbeats that a silent member may miss; `None` if `listeners` hear it or have removed it.
    fn timeout(
        &self,
        name: &String,
        node: &NodeTrack,
        listeners: &[&String],
    ) -> Option<Heartbeats> {
        let is_awaited = |member: &&Member| member.state == MemberState::Up && !member.is_leaving;
        let member = node.member.as_ref().filter(is_awaited)?;
        let has_stopped = matches!(
            node.status(),
            Some(NodeStatus::Down | NodeStatus::Frozen | NodeStatus::Unknown)
        );
        if listeners.is_empty() || (!has_stopped && listeners.contains(&name)) {
            return None;
        }

        let is_neighbour = |other: &&String| {
            let other = &self.nodes[*other];
            other.is_up() && other.site() == node.site()
        };
        let nearest = member.nearest_heartbeats.filter(|_| listeners.iter().any(is_neighbour));
        nearest.or(self.membership()?.heartbeats)
    }
}

/// One sentence on the most important vote that is missing or does not count; empty if all count.
fn explain_ballot(membership: &Membership, votes: &Votes) -> String {
    let missing: Vec<&String> =
        votes.voters.iter().filter(|voter| !votes.present.contains(voter)).collect();
    if votes.status == QuorumStatus::Lost {
        return "Without a majority of the votes, no role may run.".to_owned();
    }
    if !missing.is_empty() {
        let absent: Vec<&String> =
            missing.iter().copied().filter(|voter| *voter != WITNESS).collect();
        let absent = name_nodes(membership, &absent);
        let owners = match (absent.is_empty(), missing.iter().any(|voter| *voter == WITNESS)) {
            (true, _) => "the witness".to_owned(),
            (false, true) => format!("the witness and of {absent}"),
            (false, false) => absent,
        };
        let rest = if votes.present.len() >= votes.needed() { "enough" } else { "too few" };
        return match missing.len() {
            1 => format!("The vote of {owners} is missing. The rest are {rest}."),
            _ => format!("The votes of {owners} are missing. The rest are {rest}."),
        };
    }

    explain_absent_vote(membership, votes).unwrap_or_default()
}

/// Why a node or the witness has no vote.
fn explain_absent_vote(membership: &Membership, votes: &Votes) -> Option<String> {
    let without_vote = || membership.nodes.iter().filter(|member| !member.has_vote);
    let name_all = |is_selected: fn(&&Member) -> bool| {
        let names: Vec<&String> =
            without_vote().filter(is_selected).map(|member| &member.name).collect();
        (!names.is_empty()).then(|| name_nodes(membership, &names))
    };

    if let Some(names) = name_all(|member| member.is_superseded) {
        return Some(format!("Quorum was forced without {names}."));
    }
    if let Some(names) = name_all(|member| member.why_no_vote == Some(NoVote::NotUp)) {
        let witness = if votes.has_witness() { " The witness has a vote." } else { "" };
        return Some(format!("Dynamic quorum no longer counts {names}.{witness}"));
    }
    if let Some(member) = without_vote().next() {
        return Some(format!("{} has no vote ({}).", member.name, member.why_no_vote?));
    }

    // The recorded reason is not used, because it depends on reports that change without a record.
    membership.witness.as_ref().filter(|witness| !witness.has_vote)?;
    let why = if votes.total % 2 == 1 { " while the number of node votes is odd" } else { "" };
    Some(format!("The witness has no vote{why}."))
}

/// Names the nodes, or their site if they are all of its nodes and more than one.
fn name_nodes(membership: &Membership, names: &[&String]) -> String {
    let is_named = |member: &&Member| names.contains(&&member.name);
    let site = membership.nodes.iter().find(is_named).and_then(|member| member.site.as_ref());
    let is_whole_site =
        membership.nodes.iter().all(|member| is_named(&member) == (member.site.as_ref() == site));
    match site {
        Some(site) if is_whole_site && names.len() > 1 => format!("the nodes at {site}"),
        _ => nodes(names).to_string(),
    }
}
