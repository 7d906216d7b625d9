//! `cluster quorum show`, `set` and `explain`.

pub(crate) mod cloud_witness;
mod share_witness;

use anyhow::Result;
use serde_json::json;
use wolfden_api::NodeId;
use wolfden_engine::quorum::explain_present;
use wolfden_view::QuorumView;

use crate::args::SetQuorum;
use crate::error::usage_error;
use crate::output;
use crate::session::Session;

/// Default time to wait for the witness to vote, in seconds; that takes one arbitration and two of
/// its host's heartbeats.
const WITNESS_WAIT_S: u32 = 15;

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
    session
        .print_text(&format!("{header}\n{}\n{quorum_state}\n{sentences}\n", voters_table(&quorum)))
}

/// The table of all nodes and the witness, with their votes.
fn voters_table(quorum: &QuorumView) -> String {
    let mut rows: Vec<[String; 6]> = Vec::new();
    for voter in &quorum.voters {
        let up = if voter.up { "Up" } else { "Down" };
        let numbers = [voter.node_weight, voter.dynamic_weight, voter.vote].map(|n| n.to_string());
        let [weight, dynamic, vote] = numbers;
        rows.push([
            voter.node.clone(),
            weight,
            dynamic,
            vote,
            up.to_owned(),
            voter.why.as_ref().map(|why| format!("({why})")).unwrap_or_default(),
        ]);
    }

    if let Some(witness) = &quorum.witness {
        let dynamic = witness.dynamic_weight.to_string();
        let location = match (&witness.host_node, witness.epoch) {
            (Some(host), Some(epoch)) if witness.healthy => {
                format!("votes on {host}, epoch {epoch}")
            }
            (Some(host), Some(epoch)) => format!("last voted on {host}, epoch {epoch}"),
            (Some(_) | None, _) => "not voting".to_owned(),
        };
        let reason = witness.why.as_ref().map(|reason| format!("; {reason}")).unwrap_or_default();
        let name = if witness.resource.eq_ignore_ascii_case(&witness.kind.to_string()) {
            witness.resource.clone()
        } else {
            format!("{} ({})", witness.resource, witness.kind)
        };
        rows.push([
            name,
            String::new(),
            dynamic.clone(),
            dynamic,
            witness.state.to_string(),
            format!("({location}{reason})"),
        ]);
    }

    output::table(&["Voter", "NodeWeight", "DynamicWeight", "Vote", "State", ""], rows)
}

/// Changes the quorum configuration, waits for a witness to vote, and prints the result. With
/// `--cloud-witness` or a folder, the witness resource is brought online first.
pub(crate) async fn set(session: &Session, mut options: SetQuorum) -> Result<()> {
    options.check().map_err(usage_error)?;
    let account = std::mem::take(&mut options.account);
    if options.cloud_witness {
        options.resource = Some(cloud_witness::bring_online(session, account).await?);
    }
    if let Some(target) = options.node_and_file_share_majority.take() {
        options.node_and_file_share_majority = Some(share_witness::prepare(session, target).await?);
    }

    let body = options.to_request();
    let call = if options.selects_model() {
        session.client.set_quorum(&body)
    } else {
        session.client.patch_quorum(&body)
    };
    let accepted = call.wait(session.wait.unwrap_or(WITNESS_WAIT_S)).await?;

    if session.json {
        return session.print(&accepted, String::new);
    }
    show(session).await?;
    if accepted.pending {
        session.print_text(
            "No node has acquired the witness yet. Run `cluster quorum show` to check its vote.",
        )?;
    }
    Ok(())
}

pub(crate) async fn explain(session: &Session) -> Result<()> {
    let quorum = session.client.quorum().await?;
    let (votes, up, is_witness_healthy) = quorum.to_votes();
    let name = |id: NodeId| {
        quorum
            .voters
            .iter()
            .find(|voter| voter.id == id.0)
            .map_or(id.to_string(), |voter| voter.node.clone())
    };

    // Without quorum, only the last known state is available, and the node's own explanation
    // describes it. Under forced quorum, the votes decide nothing.
    let sentences = if quorum.quorate && quorum.forced_by.is_none() {
        explain_present(&votes, &up, is_witness_healthy, &name)
    } else {
        quorum.explanation.clone()
    };
    session.print(&json!({ "Explanation": sentences }), || {
        format!(
            "{}\n\nTo see what a failure would do, use `cluster what-if` or `cluster validate`.\n",
            sentences.join("\n")
        )
    })
}
