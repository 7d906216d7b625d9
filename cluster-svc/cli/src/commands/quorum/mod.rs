//! `cluster quorum show`, `set` and `explain`.
//!
//! The effect of a failure is computed by the engine's own logic from the votes that the cluster reports, so it matches
//! what the cluster would do. While links or storage paths are broken it is simulated instead.

pub(crate) mod cloud_witness;
mod simulated;

use anyhow::Result;
use clusreg::VecSet;
use cluster_api::NodeId;
use cluster_engine::quorum::{
    QuorumStatus, Voter, Votes, WitnessAccess, explain_present, quorum_status, rebalance, votes_needed,
};
use cluster_view::{QuorumView, request};
use serde_json::{Value, json};

use crate::args::{ExplainQuorum, SetQuorum};
use crate::error::usage_error;
use crate::output;
use crate::session::Session;

/// The keyword for the witness in `--what-if`.
const WITNESS: &str = "witness";
/// Default time to wait for the witness to vote, in seconds; that takes one arbitration and two of its host's heartbeats.
const WITNESS_WAIT_S: u32 = 15;
/// Bytes in a KB.
const KB: u32 = 1024;

pub(crate) async fn show(session: &Session) -> Result<()> {
    let quorum = session.client.quorum().await?;
    if session.json {
        return session.print(&quorum, String::new);
    }
    let cluster = session.client.cluster().await?;
    let witness = quorum.quorum_resource.clone().unwrap_or_default();
    let header = output::table(
        &["Cluster", "QuorumResource", "QuorumType"],
        [[cluster.name, witness, quorum.quorum_type.clone()]],
    );
    let quorum_state = if quorum.quorate { "The cluster has quorum." } else { "NO QUORUM." };
    let sentences = quorum.explanation.join("\n");
    session.print_text(&format!("{header}\n{}\n{quorum_state}\n{sentences}\n", voters_table(&quorum)))
}

/// The table of all nodes and the witness, with their votes.
fn voters_table(quorum: &QuorumView) -> String {
    let mut rows: Vec<[String; 6]> = Vec::new();
    for v in &quorum.voters {
        let up = if v.up { "Up" } else { "Down" };
        let numbers = [v.node_weight, v.dynamic_weight, v.vote].map(|n| n.to_string());
        let [weight, dynamic, vote] = numbers;
        rows.push([v.node.clone(), weight, dynamic, vote, up.to_owned(), v.why.clone().unwrap_or_default()]);
    }
    if let Some(w) = &quorum.witness {
        let dynamic = w.dynamic_weight.to_string();
        let location = match (&w.host_node, w.epoch) {
            (Some(host), Some(epoch)) if w.healthy => format!("votes on {host}, epoch {epoch}"),
            (Some(host), Some(epoch)) => format!("voted last on {host}, epoch {epoch}"),
            (Some(_) | None, _) => "votes nowhere".to_owned(),
        };
        let reason = w.why.as_ref().map(|reason| format!("; {reason}")).unwrap_or_default();
        let kind = match (w.kind.as_str(), w.is_cloud) {
            ("Disk", _) => "disk witness",
            (_, true) => "cloud witness",
            (_, false) => "file share witness",
        };
        let name = format!("{} ({kind})", w.resource);
        rows.push([name, String::new(), dynamic.clone(), dynamic, w.state.clone(), format!("{location}{reason}")]);
    }
    output::table(&["Voter", "NodeWeight", "DynamicWeight", "Vote", "State", ""], rows)
}

pub(crate) async fn set(session: &Session, mut options: SetQuorum) -> Result<()> {
    let account = std::mem::take(&mut options.account);
    if options.cloud_witness {
        options.resource = Some(cloud_witness::bring_online(session, account).await?);
    } else if account != crate::args::StorageAccount::default() {
        return Err(usage_error("an account, its key and its endpoint belong to --cloud-witness"));
    }
    if let Some(share) = options.node_and_file_share_majority.as_deref().filter(|name| name.starts_with(['/', '\\']))
        && session.client.resource(share).await.is_err()
    {
        return Err(usage_error(format!(
            "a witness is named by its resource, not by its folder. Make one: `cluster resource create Share --group 'Cluster \
             Group' --type 'File Share Witness' --param 'SharePath={share}'`, then `cluster resource online Share --wait` and \
             `cluster quorum set --file-share-witness Share`"
        )));
    }
    let SetQuorum { node_majority, node_and_disk_majority, node_and_file_share_majority, disk_only, resource, .. } =
        options;
    let (model, resource) = match (node_majority, node_and_disk_majority, node_and_file_share_majority, disk_only) {
        (true, _, _, _) => (Some("NodeMajority"), None),
        (false, Some(disk), _, _) => (Some("NodeAndDiskMajority"), Some(disk)),
        (false, None, Some(share), _) => (Some("NodeAndFileShareMajority"), Some(share)),
        (false, None, None, Some(disk)) => (Some("DiskOnly"), Some(disk)),
        (false, None, None, None) => (None, resource),
    };
    let has_model = model.is_some() || resource.is_some();
    if !has_model && options.path.is_none() && options.max_log_size.is_none() {
        let text = "say how votes are to be counted, for example `cluster quorum set --node-and-disk-majority DISK` or \
                    `--node-majority`; see `cluster quorum set --help`";
        return Err(usage_error(text));
    }
    let body = request::SetQuorum {
        quorum_type: model.map(str::to_owned),
        quorum_resource: resource,
        path: options.path,
        max_quorum_log_size: options.max_log_size.map(|kb| kb.saturating_mul(KB)),
    };
    let call = if has_model { session.client.set_quorum(&body) } else { session.client.patch_quorum(&body) };
    let accepted = call.wait(session.wait.unwrap_or(WITNESS_WAIT_S)).await?;
    if session.json {
        return session.print(&accepted, String::new);
    }
    show(session).await?;
    if accepted.pending {
        session.print_text("The witness has not been taken over yet; `cluster quorum show` shows whether it votes.")?;
    }
    Ok(())
}

pub(crate) async fn explain(session: &Session, options: &ExplainQuorum) -> Result<()> {
    let quorum = session.client.quorum().await?;
    let model = WhatIfModel::from_view(&quorum);
    let copy = super::what_if::copy_cluster(session).await?;
    if copy.conditions.has_broken_paths() || !copy.state.lost_links.is_empty() || !copy.state.disconnected.is_empty() {
        let names = |voters: &[Voter]| voters.iter().map(|voter| model.voter_name(*voter)).collect::<Vec<_>>();
        let single: Vec<_> = model.live_voters().into_iter().map(|voter| names(&[voter])).collect();
        let steps = options.what_if.as_deref().map(|text| model.parse_sequence(text)).transpose()?;
        let sequence: Option<Vec<_>> = steps.map(|steps| steps.iter().map(|voters| names(voters)).collect());
        let name = |id| model.voter_name(Voter::Node(id));
        let explanation = explain_present(&model.votes, &model.up, model.witness_healthy, &name);
        return simulated::explain(session, &copy, &explanation, &single, sequence.as_deref());
    }
    let single_failures: Vec<FailureOutcome> =
        model.live_voters().into_iter().map(|voter| model.clone().apply_failure(&[voter])).collect();
    let sequence = options.what_if.as_deref().map(|text| model.run_sequence(text)).transpose()?;
    let report = json!({
        "Explanation": quorum.explanation,
        "Failures": single_failures.iter().map(FailureOutcome::to_json).collect::<Vec<_>>(),
        "WhatIf": sequence.as_ref().map(|sequence| sequence.iter().map(FailureOutcome::to_json).collect::<Vec<_>>()),
    });
    session.print(&report, || {
        let mut text = format!("{}\n\n", quorum.explanation.join("\n"));
        if let Some(sequence) = &sequence {
            text.push_str(&format!("One after the other:\n{}", outcomes_table("Fails", sequence)));
            if sequence.last().is_some_and(|last| last.effect == QuorumEffect::Stops) {
                text.push_str("\nThe cluster has stopped by then, so further failures change nothing.\n");
            }
            return text;
        }
        text.push_str(&outcomes_table("If this one fails next", &single_failures));
        text
    })
}

fn outcomes_table(first_column: &str, outcomes: &[FailureOutcome]) -> String {
    let row = |o: &FailureOutcome| {
        let numbers =
            [o.votes, o.needed].map(|n| if o.effect == QuorumEffect::Stops { String::new() } else { n.to_string() });
        let [votes, needed] = numbers;
        [o.failed_voters.join(" + "), o.effect.description().to_owned(), votes, needed, o.may_fail_next.join(", ")]
    };
    let columns = [first_column, "then the cluster", "Votes then", "Needed", "May fail after that"];
    output::table(&columns, outcomes.iter().map(row))
}

/// The effect of a failure on quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum QuorumEffect {
    Survives,
    NeedsWitness,
    Stops,
}

impl QuorumEffect {
    fn as_str(self) -> &'static str {
        match self {
            QuorumEffect::Survives => "GoesOn",
            QuorumEffect::NeedsWitness => "NeedsWitness",
            QuorumEffect::Stops => "Stops",
        }
    }

    fn description(self) -> &'static str {
        match self {
            QuorumEffect::Survives => "goes on",
            QuorumEffect::NeedsWitness => "goes on when it wins the witness",
            QuorumEffect::Stops => "stops (event 1177)",
        }
    }
}

/// One or more simultaneous failures, and their effect.
#[derive(Clone, Debug, PartialEq, Eq)]
struct FailureOutcome {
    failed_voters: Vec<String>,
    effect: QuorumEffect,
    votes: usize,
    needed: usize,
    /// The voters that may fail next without loss of quorum.
    may_fail_next: Vec<String>,
}

impl FailureOutcome {
    fn to_json(&self) -> Value {
        json!({
            "Fails": self.failed_voters,
            "Outcome": self.effect.as_str(),
            "Votes": self.votes,
            "Needed": self.needed,
            "MayFailNext": self.may_fail_next,
        })
    }
}

/// A copy of the cluster's votes on which failures are simulated.
#[derive(Clone)]
struct WhatIfModel {
    votes: Votes,
    up: VecSet<NodeId>,
    witness_healthy: bool,
    /// The node that hosts the witness.
    witness_host: Option<NodeId>,
    names: Vec<(Voter, String)>,
}

impl WhatIfModel {
    fn from_view(quorum: &QuorumView) -> WhatIfModel {
        let (votes, up, witness_healthy) = quorum.to_votes();
        let mut names: Vec<(Voter, String)> =
            quorum.voters.iter().map(|v| (Voter::Node(NodeId(v.id)), v.node.clone())).collect();
        let witness = quorum.witness.as_ref().map(|w| w.resource.clone());
        names.extend(votes.witness.map(|w| Voter::Witness(w.kind)).zip(witness));
        let host = quorum.witness.as_ref().and_then(|w| w.host_node.as_ref());
        let host = quorum.voters.iter().find(|v| Some(&v.node) == host).map(|v| NodeId(v.id));
        WhatIfModel { votes, up, witness_healthy, witness_host: host, names }
    }

    /// The voters that are currently up, and so can fail.
    fn live_voters(&self) -> Vec<Voter> {
        let nodes = self.up.iter().map(|id| Voter::Node(*id));
        let witness = self.votes.witness.filter(|_| self.witness_healthy).map(|w| Voter::Witness(w.kind));
        nodes.chain(witness).collect()
    }

    fn voter_name(&self, voter: Voter) -> String {
        let found = self.names.iter().find(|(candidate, _)| *candidate == voter);
        found.map_or_else(|| voter.to_string(), |(_, name)| name.clone())
    }

    /// Fails `voters` simultaneously, and rebalances the votes if quorum survives.
    fn apply_failure(&mut self, voters: &[Voter]) -> FailureOutcome {
        self.mark_down(voters);
        let effect = self.quorum_effect();
        if effect == QuorumEffect::NeedsWitness {
            // Any surviving node may win the arbitration.
            self.witness_host = self.up.first().copied();
        }
        if effect != QuorumEffect::Stops {
            self.votes = rebalance(&self.votes, &self.up, self.witness_healthy);
        }
        let survives = |voter: &Voter| {
            let mut model = self.clone();
            model.mark_down(&[*voter]);
            effect != QuorumEffect::Stops && model.quorum_effect() != QuorumEffect::Stops
        };
        let may_fail_next: Vec<Voter> = self.live_voters().into_iter().filter(survives).collect();
        FailureOutcome {
            failed_voters: voters.iter().map(|v| self.voter_name(*v)).collect(),
            effect,
            votes: self.votes.total(),
            needed: votes_needed(&self.votes),
            may_fail_next: may_fail_next.into_iter().map(|v| self.voter_name(v)).collect(),
        }
    }

    fn mark_down(&mut self, voters: &[Voter]) {
        for voter in voters {
            match voter {
                Voter::Node(id) => {
                    self.up.remove(id);
                }
                Voter::Witness(_) => self.witness_healthy = false,
            }
        }
    }

    fn quorum_effect(&self) -> QuorumEffect {
        let is_owned = self.witness_host.is_some_and(|host| self.up.contains(&host));
        let access = match (self.witness_healthy, is_owned) {
            (true, true) => WitnessAccess::Owned,
            (true, false) => WitnessAccess::Reachable,
            (false, _) => WitnessAccess::Unreachable,
        };
        match quorum_status(&self.votes, &self.up, access) {
            QuorumStatus::Quorate => QuorumEffect::Survives,
            QuorumStatus::NeedsWitness => QuorumEffect::NeedsWitness,
            QuorumStatus::Lost => QuorumEffect::Stops,
        }
    }

    /// Applies the failures of a `--what-if` list in order, until quorum is lost.
    fn run_sequence(&self, text: &str) -> Result<Vec<FailureOutcome>> {
        let mut model = self.clone();
        let mut outcomes = Vec::new();
        for voters in self.parse_sequence(text)? {
            if outcomes.last().is_some_and(|last: &FailureOutcome| last.effect == QuorumEffect::Stops) {
                continue;
            }
            outcomes.push(model.apply_failure(&voters));
        }
        Ok(outcomes)
    }

    /// The steps of a `--what-if` list, each with the voters that fail in it.
    fn parse_sequence(&self, text: &str) -> Result<Vec<Vec<Voter>>> {
        text.split(',').map(|step| step.split('+').map(|name| self.find_voter(name.trim())).collect()).collect()
    }

    fn find_voter(&self, name: &str) -> Result<Voter> {
        let is_match = |(voter, voter_names): &&(Voter, String)| {
            let is_keyword = matches!(voter, Voter::Witness(_)) && cluster_api::names::same(name, WITNESS);
            is_keyword || cluster_api::names::same(voter_names, name)
        };
        self.names.iter().find(is_match).map(|(voter, _)| *voter).ok_or_else(|| {
            let voter_names: Vec<&str> = self.names.iter().map(|(_, name)| name.as_str()).collect();
            let text = format!(
                "--what-if: '{name}' is not a voter. Voters: {}. Write them like n1,n2 or n1+n2.",
                voter_names.join(", ")
            );
            usage_error(text)
        })
    }
}
