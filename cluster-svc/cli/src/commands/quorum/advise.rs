//! `cluster quorum advise`: the engine ranks the configurations ([`advise`]); here they are only laid out.

use anyhow::Result;
use cluster_engine::quorum::{Advice, Candidate, Layout, Model, Score, advise};
use cluster_sim::validation::{UNKNOWN_WITNESS_SITE, describe_separate_witness_site, is_witness_site_unknown};

use crate::commands::examine::ExaminedCluster;
use crate::error::into_usage_error;
use crate::output;

/// How many of the best candidates the table shows, beside the current one.
const SHOWN_CANDIDATES: usize = 10;

/// The advice for a cluster, as text or JSON.
pub(crate) fn report(cluster: &ExaminedCluster, is_json: bool) -> Result<String> {
    let layout = cluster.layout()?;
    let advice = advise(&layout).map_err(into_usage_error)?;
    Ok(if is_json { format!("{:#}\n", serde_json::to_value(&advice)?) } else { to_text(&layout, &advice) })
}

fn to_text(layout: &Layout, advice: &Advice) -> String {
    let is_place_unknown = is_witness_site_unknown(layout);
    let separate_site = describe_separate_witness_site(layout);
    let sentences = separate_site.iter().chain(&advice.warnings).chain(&advice.recommendation).map(String::as_str);
    let sentences: Vec<&str> = is_place_unknown.then_some(UNKNOWN_WITNESS_SITE).into_iter().chain(sentences).collect();
    let ranked = advice.candidates.iter().enumerate();
    let shown = ranked.filter(|(index, candidate)| *index < SHOWN_CANDIDATES || candidate.is_current);
    let columns = [
        "Rank",
        "Witness",
        "Place",
        "No vote",
        "One fails",
        "A site fails",
        "Two in turn",
        "Two at once",
        "Stops with",
    ];
    let table = output::table(&columns, shown.map(|(index, candidate)| row(index + 1, candidate)));
    format!(
        "{}\n\n{table}\nThe numbers say how many of the failures are survived; the first columns weigh most. A site fails by\n\
         losing its power, or by being cut off. A cloud witness counts as a file share apart from the nodes.\n\
         A cut between two sites that both still reach the witness is not counted: try `cut site A B` in a scenario or what-if.\n",
        sentences.join("\n")
    )
}

fn row(rank: usize, candidate: &Candidate) -> [String; 9] {
    let layout = &candidate.layout;
    let witness = match layout.model {
        Model::DiskOnly => "disk only".to_owned(),
        model => model.witness().map_or("none".to_owned(), |kind| kind.to_string().replace(" witness", "")),
    };
    let place = match &layout.witness_site {
        Some(site) => format!("site {site}"),
        None if layout.model.witness().is_some() && !layout.sites().is_empty() => "apart".to_owned(),
        None => String::new(),
    };
    let no_vote: Vec<&str> =
        layout.nodes.iter().filter(|node| !node.has_weight).map(|node| node.name.as_str()).collect();
    let [single, sites, in_turn, at_once] = candidate.scores().map(|Score { survived, cases }| match cases {
        0 => String::new(),
        cases => format!("{survived} of {cases}"),
    });
    let rank = if candidate.is_current { format!("{rank} (now)") } else { rank.to_string() };
    [rank, witness, place, no_vote.join(" "), single, sites, in_turn, at_once, candidate.fatal.join(", ")]
}
