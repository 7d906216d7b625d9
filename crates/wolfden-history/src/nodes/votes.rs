//! Follows the quorum, the sides of a partition and the witness.

use std::cmp::Reverse;

use wolfden_engine::quorum::NoVote;

use super::{Evidence, NodeTrack, Votes};
use crate::WITNESS;
use crate::events::Event;
use crate::fold::HistoryState;
use crate::incidents::Item;
use crate::output::{NodeStatus, QuorumStatus, Side, WitnessStatus};
use crate::record::{Member, MemberState, Membership};

impl HistoryState {
    /// Reassesses the witness and then the votes, which depend on who holds the witness. Adds a
    /// step to an incident when quorum is lost or regained, or when a node wins the witness while
    /// quorum is lost or in doubt.
    pub(super) fn update_quorum(&mut self, membership: &Membership) {
        let witness = self.assess_witness(membership);
        let votes = self.assess_votes(membership, &witness);
        let before = self.votes.last().map(|votes| votes.status);
        let is_quorate = |status| {
            matches!(status, QuorumStatus::Kept | QuorumStatus::Forced | QuorumStatus::InGrace)
        };

        if let (WitnessStatus::Held, Some(host)) = &witness
            && self.witness.last().is_some_and(|last| *last != witness)
            && matches!(before, Some(QuorumStatus::InGrace | QuorumStatus::Lost))
            && let Some(number) =
                self.incidents.quorum_incident.or_else(|| self.latest_fault_in_force())
        {
            self.add_missed_heartbeats(number, host, membership);
            self.incidents.add(number, self.now, Event::WitnessWon { node: host.clone() });
        }

        if votes.status == QuorumStatus::Lost && before.is_some_and(is_quorate) {
            // A node that starts may reveal a loss of quorum, but does not cause one.
            let causes = self.faults_in_force().filter(|number| self.incidents.has_cause(*number));
            let number = causes.max().or_else(|| self.latest_fault_in_force());
            let number = number.unwrap_or_else(|| {
                self.incidents.add_cause(self.now, Event::LostContact { node: None, delay: None })
            });
            let mut reasons = self.explain_missing_votes(membership, &votes, &witness);
            reasons.extend(self.nodes.values().find_map(NodeTrack::describe_recovery_delay));
            let item = Item::new(self.now, Event::QuorumLost(votes.clone())).because(reasons);
            self.incidents.add_item(number, item);
            self.incidents.quorum_incident = Some(number);
        } else if votes.status != QuorumStatus::Lost
            && let Some(number) = self.incidents.quorum_incident.take()
            && is_quorate(votes.status)
        {
            self.credit_repair(number, |_, node| !node.is_ended() && !node.is_frozen());
            if self.incidents.forcing_incident != Some(number) {
                self.incidents.add(number, self.now, Event::QuorumBack);
            }
        }

        if self.votes.last().is_some_and(|last| last.voters != votes.voters) {
            let has_left = |member: &&Member| {
                !member.has_vote && (member.is_leaving || member.state == MemberState::Left)
            };
            let left: Vec<&String> =
                membership.nodes.iter().filter(has_left).map(|member| &member.name).collect();
            self.incidents.add_adjusted_votes(self.now, &left, &votes);
        }

        self.has_had_quorum |= votes.status != QuorumStatus::Lost;
        self.sides.set(self.now, self.assess_sides(&votes, &witness));
        self.witness.set(self.now, witness);
        self.votes.set(self.now, votes);
    }

    /// Why the running nodes and the witness did not prevent a loss of quorum, one clause each.
    fn explain_missing_votes(
        &self,
        membership: &Membership,
        votes: &Votes,
        witness: &(WitnessStatus, Option<String>),
    ) -> Vec<String> {
        let is_survivor = |member: &&Member| {
            let report = self.nodes.get(&member.name).and_then(NodeTrack::current_report);
            report.is_some_and(|report| !report.is_leaving)
        };
        let survivors: Vec<&Member> = membership.nodes.iter().filter(is_survivor).collect();
        if survivors.is_empty() || votes.present.len() >= votes.needed() {
            return Vec::new();
        }

        let mut reasons = Vec::new();
        for member in survivors.iter().filter(|member| !member.has_vote) {
            let why = match member.why_no_vote {
                // The node has been started since this was recorded.
                Some(NoVote::NotUp) => format!(" ({})", NoVote::NotMember),
                Some(why) => format!(" ({why})"),
                None => String::new(),
            };
            reasons.push(format!("{} was running but had no vote{why}", member.name));
        }
        let is_cut_off = self.is_witness_cut_off(votes);
        reasons.extend(explain_witness_vote(membership, votes, witness, is_cut_off));
        reasons
    }

    /// Whether a known fault keeps all voters that are present from reaching the witness.
    pub(crate) fn is_witness_cut_off(&self, votes: &Votes) -> bool {
        let Some(cuts) = self.cuts.last() else { return false };
        votes.present.iter().all(|voter| self.is_cut_off_from_witness(voter, cuts))
    }

    /// The status of the witness, and the node that holds it or held it last.
    fn assess_witness(&self, membership: &Membership) -> (WitnessStatus, Option<String>) {
        let Some(witness) = &membership.witness else { return (WitnessStatus::Absent, None) };

        // A node that has lost the device believes for a moment that it still holds it. The latest
        // claim counts, which is the one that the replicated state does not know yet.
        let claims = || {
            self.nodes.iter().filter(|(_, node)| {
                node.current_report().is_some_and(|report| report.holds_witness)
            })
        };
        let is_agreed = |name: &String| witness.host.as_ref() == Some(name);
        let rank =
            |(name, node): &(&String, &NodeTrack)| (node.quorate_lineage(), !is_agreed(name));
        if let Some((name, _)) = claims().max_by_key(rank) {
            return (WitnessStatus::Held, Some(name.clone()));
        }

        match witness.host.as_ref().and_then(|host| self.nodes.get(host)).map(|node| node.evidence)
        {
            Some(Evidence::ReplicatedState) => (WitnessStatus::Held, witness.host.clone()),
            Some(Evidence::Missing) => (WitnessStatus::Unknown, witness.host.clone()),
            Some(Evidence::OwnRecords | Evidence::ServiceGone | Evidence::NothingRuns) | None => {
                (WitnessStatus::Free, None)
            }
        }
    }

    /// Groups the running nodes by the votes that they reach. A cut counts at once, before the
    /// nodes notice it.
    fn assess_sides(&self, votes: &Votes, witness: &(WitnessStatus, Option<String>)) -> Vec<Side> {
        let cut_links = self.cuts.last().map(|cuts| &cuts.faults.links);
        let is_cut = |a: &String, b: &String| {
            cut_links.filter(|links| !links.is_empty()).is_some_and(|links| {
                links.contains(&(a.clone(), b.clone())) || links.contains(&(b.clone(), a.clone()))
            })
        };
        let has_quorum = matches!(votes.status, QuorumStatus::Kept | QuorumStatus::Forced);
        let is_member =
            |node: &NodeTrack| node.is_up() || node.status() == Some(NodeStatus::InGrace);

        let mut sides: Vec<Side> = Vec::new();
        for (name, node) in self.nodes.iter().filter(|(_, node)| node.member.is_some()) {
            let report = node.current_report();
            if !report.map_or(node.is_up(), |report| report.lineage == self.lineage) {
                continue;
            }

            // A node that the members have removed does not get their votes, even if it still hears
            // some of their heartbeats.
            let reaches = |other: &String| {
                let Some(track) = self.nodes.get(other) else { return false };
                let is_running = track.is_up() || track.current_report().is_some();
                let is_heard = report.is_none_or(|report| !report.unheard.contains(other));
                let is_on_side = !has_quorum || is_member(track) == is_member(node);
                other == name || is_running && is_heard && is_on_side && !is_cut(name, other)
            };
            let is_present = |voter: &&String| match witness {
                (WitnessStatus::Held, Some(host)) if *voter == WITNESS => reaches(host),
                _ => reaches(voter),
            };
            let present: Vec<String> = votes.voters.iter().filter(is_present).cloned().collect();

            match sides.iter_mut().find(|side| side.present == present) {
                Some(side) => side.nodes.push(name.clone()),
                None => sides.push(Side { nodes: vec![name.clone()], present }),
            }
        }
        sides.sort_by_key(|side| Reverse(side.present.len()));
        sides
    }

    /// Decides the quorum status and which votes are present; `witness` is the result of
    /// `assess_witness`. Quorum counts as kept or forced while any node holds a lease or is
    /// presumed to hold one, even if too few votes are present.
    fn assess_votes(
        &self,
        membership: &Membership,
        witness: &(WitnessStatus, Option<String>),
    ) -> Votes {
        let (witness_status, witness_host) = witness;
        let is_witness_held = *witness_status == WitnessStatus::Held;
        let has_witness_vote = membership.witness.as_ref().is_some_and(|witness| witness.has_vote);

        let voters =
            || membership.nodes.iter().filter(|member| member.has_vote).map(|member| &member.name);
        let mut voter_names: Vec<String> = voters().cloned().collect();
        if has_witness_vote {
            voter_names.push(WITNESS.to_owned());
        }
        let total = voter_names.len() + membership.orphaned_votes;

        let votes_of = |is_on_side: &dyn Fn(&String, &NodeTrack) -> bool| {
            let is_present =
                |name: &String| self.nodes.get(name).is_some_and(|node| is_on_side(name, node));
            let mut present: Vec<String> =
                voters().filter(|name| is_present(name)).cloned().collect();
            if has_witness_vote && is_witness_held && witness_host.as_ref().is_some_and(is_present)
            {
                present.push(WITNESS.to_owned());
            }
            present
        };

        let has_lease = |node: &NodeTrack| {
            node.quorate_lineage().is_some() || node.evidence == Evidence::ReplicatedState
        };
        let is_in_grace = |node: &NodeTrack| node.status() == Some(NodeStatus::InGrace);
        if self.nodes.values().any(has_lease) {
            let is_forced = membership.nodes.iter().any(|member| member.is_superseded);
            let status = if is_forced { QuorumStatus::Forced } else { QuorumStatus::Kept };
            let is_of_lineage = |node: &NodeTrack| {
                node.current_report().is_none_or(|report| report.lineage == self.lineage)
            };
            let present =
                votes_of(&|_, node| (has_lease(node) || is_in_grace(node)) && is_of_lineage(node));
            return Votes { status, total, voters: voter_names, present };
        }

        // No node has a lease. Each reporting node forms a side with the nodes that it hears, and
        // the side with the most votes is shown.
        let sides = self.nodes.values().filter_map(NodeTrack::current_report).map(|report| {
            votes_of(&|name, node| {
                !report.unheard.contains(name) && !node.is_ended() && !node.is_frozen()
            })
        });
        let mut votes = Votes {
            status: QuorumStatus::Lost,
            total,
            voters: voter_names,
            present: sides.max_by_key(Vec::len).unwrap_or_default(),
        };

        // The silent nodes may have quorum among themselves, possibly with the witness.
        let is_unknown = |node: &NodeTrack| node.status() == Some(NodeStatus::Unknown);
        let mut unseen_votes = votes_of(&|_, node| is_unknown(node)).len();
        if has_witness_vote && !is_witness_held {
            unseen_votes += 1;
        }
        if self.nodes.values().any(is_in_grace) {
            votes.status = QuorumStatus::InGrace;
        } else if self.nodes.values().any(is_unknown) && unseen_votes >= votes.needed() {
            votes.status = QuorumStatus::Unknown;
        }

        votes
    }
}

/// Why the witness did not save quorum; `None` without a witness, or if its vote is present.
fn explain_witness_vote(
    membership: &Membership,
    votes: &Votes,
    (status, host): &(WitnessStatus, Option<String>),
    is_cut_off: bool,
) -> Option<String> {
    let witness = membership.witness.as_ref()?;
    if !witness.has_vote {
        let why = witness.why_no_vote.map(|why| format!(": it was {why}"));
        return Some(format!("the witness had no vote{}", why.unwrap_or_default()));
    }

    if votes.has_witness() {
        return None;
    }
    if votes.present.len() + 1 < votes.needed() {
        return Some("the witness's vote would not have been enough".to_owned());
    }
    Some(match host {
        Some(host) if *status == WitnessStatus::Held => {
            format!("the witness's vote counted for {host}, which held the witness")
        }
        Some(host) => format!("it is unknown whether {host} still held the witness"),
        None if is_cut_off => {
            "the witness's vote was missing, because the witness was unreachable".to_owned()
        }
        None => "the witness's vote was missing, because no node could claim it in time".to_owned(),
    })
}
