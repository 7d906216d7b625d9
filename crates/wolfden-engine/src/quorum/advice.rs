//! Ranks the quorum configurations that a cluster could have by what they survive, for
//! `cluster validate`.
//!
//! Each candidate configuration combines two choices:
//!
//! - The witness: none, a disk or a file share, either at one of the nodes' sites or at a separate
//!   site. A cloud witness counts as a file share at a separate site.
//! - The node weights: the current ones, a vote for every node, or any number of votes at each
//!   site.

use std::cmp::Ordering;

use serde::Serialize;
use wolfden_api::Witness;
use wolfden_api::shell;

use super::VotesError;
use super::layout::Layout;
use super::model::Model;
use super::survival_table::{SiteFailureKind, count_failures};

/// With more sites than this, the candidates do not vary the witness's site or the votes per site.
const MAX_SITES: usize = 6;
/// The most combinations of votes per site that are all tried: enough for two sites of 8 nodes.
const MAX_VOTE_COMBINATIONS: usize = 81;

/// The number of failure cases, and how many of them a cluster survives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Score {
    pub survived: u32,
    pub cases: u32,
}

/// A configuration, and what it survives. The scores are in the order of their importance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Candidate {
    pub layout: Layout,
    /// This is the cluster's current configuration.
    pub is_current: bool,
    /// One node fails, or the witness.
    pub single: Score,
    /// A site with nodes loses its power, or is cut off.
    pub sites: Score,
    /// Two voters fail, one after the other.
    pub two_in_turn: Score,
    /// Two voters fail at the same moment.
    pub two_at_once: Score,
    /// The failures of `single` and `sites` that stop the cluster, such as `losing site A`.
    pub fatal: Vec<String>,
    /// The index in `fatal` of the loss of the site that has both the witness and nodes.
    #[serde(skip)]
    witness_site_loss: Option<usize>,
}

/// The result of [`advise`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Advice {
    /// The best first. Exactly one is the current configuration.
    pub candidates: Vec<Candidate>,
    /// Sentences on what is wrong with the current one; empty if nothing is.
    pub warnings: Vec<String>,
    /// A sentence for each change, and a last one on what the result survives by its votes.
    pub recommendation: Vec<String>,
}

/// Tries the candidates on a cluster. Among those with equal scores, one with a witness comes
/// first (Microsoft, "Configure and manage quorum"), then the one with the fewest changes, then a
/// file share if there are sites and a disk if not.
///
/// # Errors
/// The current configuration is invalid.
pub fn advise(current: &Layout) -> Result<Advice, VotesError> {
    let present = score(current.clone(), true)?;
    let mut candidates = vec![present.clone()];
    // An alternative that leaves no node with a vote is invalid, and is skipped.
    candidates
        .extend(alternatives(current).into_iter().filter_map(|layout| score(layout, false).ok()));

    let wants_witness = current.nodes.len() > 1 && current.dynamic_quorum;
    let usual_witness = if current.sites().is_empty() { Witness::Disk } else { Witness::FileShare };
    let drawbacks = |layout: &Layout| {
        let witness = layout.model.witness();
        let lacks_witness = wants_witness && witness.is_none();
        (lacks_witness, changes(current, layout).len(), witness != Some(usual_witness))
    };
    candidates.sort_by(|a, b| {
        b.compare_survival(a).then_with(|| drawbacks(&a.layout).cmp(&drawbacks(&b.layout)))
    });

    Ok(Advice {
        warnings: warnings(&present),
        recommendation: recommendation(&present, &candidates[0]),
        candidates,
    })
}

impl Score {
    fn add(&mut self, survived: u32, cases: u32) {
        self.survived += survived;
        self.cases += cases;
    }

    /// Compares the shares of fatal cases; the smaller share is the greater score.
    fn compare(self, other: Score) -> Ordering {
        // Cross-multiply to compare the two fractions exactly.
        let self_fatal = u64::from(self.cases - self.survived) * u64::from(other.cases.max(1));
        let other_fatal = u64::from(other.cases - other.survived) * u64::from(self.cases.max(1));
        other_fatal.cmp(&self_fatal)
    }
}

impl Candidate {
    /// The scores, in the order of their importance.
    #[must_use]
    pub fn scores(&self) -> [Score; 4] {
        [self.single, self.sites, self.two_in_turn, self.two_at_once]
    }

    fn compare_survival(&self, other: &Candidate) -> Ordering {
        let pairs = self.scores().into_iter().zip(other.scores());
        pairs.fold(Ordering::Equal, |order, (own, theirs)| order.then(own.compare(theirs)))
    }
}

/// Scores a configuration against every failure of one voter, two voters or a site. `is_current`
/// only marks the result as the cluster's current configuration.
fn score(layout: Layout, is_current: bool) -> Result<Candidate, VotesError> {
    let table = count_failures(&layout, 2)?;
    let mut single = Score::default();
    let mut sites = Score::default();
    let mut two_in_turn = Score::default();
    let mut two_at_once = Score::default();
    let mut fatal = Vec::new();

    for (in_turn, at_once) in table.one_by_one.iter().zip(&table.at_once) {
        let voters_lost = at_once.nodes_lost + u32::from(at_once.witness_lost);
        if voters_lost == 1 {
            single.add(at_once.survived, at_once.cases);
            let name = |voter| {
                if at_once.witness_lost {
                    "the witness".to_owned()
                } else {
                    layout.voter_name(voter)
                }
            };
            fatal.extend(
                at_once.fatal.iter().flatten().map(|voter| format!("losing {}", name(*voter))),
            );
        } else {
            two_in_turn.add(in_turn.survived, in_turn.orders);
            two_at_once.add(at_once.survived, at_once.cases);
        }
    }

    let mut witness_site_loss = None;
    for failure in &table.sites {
        sites.add(u32::from(!failure.survivors.is_empty()), 1);
        if failure.survivors.is_empty() {
            if failure.kind == SiteFailureKind::Lost
                && shared_site(&layout).is_some_and(|site| *site == failure.site)
            {
                witness_site_loss = Some(fatal.len());
            }
            fatal.push(match failure.kind {
                SiteFailureKind::Lost => format!("losing site {}", failure.site),
                SiteFailureKind::CutOff => format!("cutting site {} off", failure.site),
            });
        }
    }

    Ok(Candidate {
        layout,
        is_current,
        single,
        sites,
        two_in_turn,
        two_at_once,
        fatal,
        witness_site_loss,
    })
}

/// Every candidate but the current configuration.
fn alternatives(current: &Layout) -> Vec<Layout> {
    let mut sites = current.sites();
    if sites.len() > MAX_SITES {
        sites.clear();
    }

    let separate_site =
        if shared_site(current).is_none() { current.witness_site.clone() } else { None };
    let mut places = vec![separate_site];
    places.extend(sites.iter().map(|site| Some((*site).to_owned())));
    let mut witnesses = vec![(Model::NodeMajority, None)];
    for model in [Model::NodeAndFileShareMajority, Model::NodeAndDiskMajority] {
        witnesses.extend(places.iter().map(|place| (model, place.clone())));
    }

    let mut weight_choices: Vec<Vec<bool>> = vec![
        current.nodes.iter().map(|node| node.has_weight).collect(),
        vec![true; current.nodes.len()],
    ];
    weight_choices.extend(
        votes_per_site(current, &sites).iter().map(|votes| weights_for(current, &sites, votes)),
    );

    let mut layouts: Vec<Layout> = Vec::new();
    for weights in &weight_choices {
        for (model, witness_site) in witnesses.iter().cloned() {
            let mut layout = Layout { model, witness_site, ..current.clone() };
            for (node, weight) in layout.nodes.iter_mut().zip(weights) {
                node.has_weight = *weight;
            }
            if !changes(current, &layout).is_empty() && !layouts.contains(&layout) {
                layouts.push(layout);
            }
        }
    }
    layouts
}

/// The numbers of votes to try, each with one number per site.
fn votes_per_site(layout: &Layout, sites: &[&str]) -> Vec<Vec<usize>> {
    let sizes: Vec<usize> = sites
        .iter()
        .map(|site| layout.nodes.iter().filter(|node| node.is_at(site)).count())
        .collect();
    if sizes.iter().map(|size| size + 1).product::<usize>() <= MAX_VOTE_COMBINATIONS {
        // Sites of 2 and 1 nodes give [2, 1], [2, 0], [1, 1], [1, 0], [0, 1] and [0, 0].
        let mut combinations = vec![Vec::new()];
        for size in sizes {
            let extend = |votes: &Vec<usize>| {
                (0..=size).rev().map(|count| [votes, &[count][..]].concat()).collect::<Vec<_>>()
            };
            combinations = combinations.iter().flat_map(extend).collect();
        }
        return combinations;
    }

    // In a larger cluster, try two combinations per site: the site has no votes, or no site has
    // more votes than this site has nodes.
    let mut combinations = Vec::new();
    for (index, limit) in sizes.iter().enumerate() {
        let mut without_site = sizes.clone();
        without_site[index] = 0;
        combinations.push(without_site);
        combinations.push(sizes.iter().map(|size| *size.min(limit)).collect());
    }
    combinations
}

/// Whether each node votes if the sites have these numbers of votes. Nodes that vote now are
/// preferred.
fn weights_for(layout: &Layout, sites: &[&str], votes: &[usize]) -> Vec<bool> {
    let mut weights = vec![true; layout.nodes.len()];
    for (site, count) in sites.iter().zip(votes) {
        let mut nodes: Vec<usize> =
            (0..weights.len()).filter(|index| layout.nodes[*index].is_at(site)).collect();
        nodes.sort_by_key(|index| !layout.nodes[*index].has_weight);
        for index in &nodes[*count..] {
            weights[*index] = false;
        }
    }
    weights
}

/// The site that the witness shares with some nodes and not with others.
fn shared_site(layout: &Layout) -> Option<&str> {
    layout.sites().into_iter().find(|site| layout.has_witness_at(site))
}

/// What has to be done to get from one configuration to the other, as sentences.
fn changes(from: &Layout, to: &Layout) -> Vec<String> {
    let mut changes = Vec::new();
    let place = match (shared_site(to), to.sites().len()) {
        (Some(site), _) => format!(" at site {site}"),
        (None, 0) => String::new(),
        (None, 2) => " at a third site".to_owned(),
        (None, _) => " at a site without nodes".to_owned(),
    };
    if from.model != to.model {
        changes.push(match to.model.witness() {
            None => "Remove the witness: cluster quorum set --node-majority".to_owned(),
            Some(Witness::Disk) => {
                format!("Use a disk witness{place}: cluster quorum set --disk-witness RESOURCE")
            }
            Some(_) => format!(
                "Use a file share witness{place}: cluster quorum set --file-share-witness RESOURCE"
            ),
        });
    } else if shared_site(from) != shared_site(to) {
        changes.push(format!("Put the witness{place}."));
    }

    for (_, node) in from
        .nodes
        .iter()
        .zip(&to.nodes)
        .filter(|(before, after)| before.has_weight != after.has_weight)
    {
        let verb = if node.has_weight { "Give a vote to" } else { "Remove the vote from" };
        let name = &node.name;
        changes.push(format!(
            "{verb} {name}: cluster node properties {} NodeWeight={}",
            shell::quote(name),
            u8::from(node.has_weight)
        ));
    }
    changes
}

fn warnings(current: &Candidate) -> Vec<String> {
    let layout = &current.layout;
    let sentence = |(index, fatal): (usize, &String)| match shared_site(layout) {
        Some(site) if current.witness_site_loss == Some(index) => {
            format!("The witness is at site {site}: losing {site} stops the cluster.")
        }
        _ => format!("{}{} stops the cluster.", fatal[..1].to_uppercase(), &fatal[1..]),
    };
    let mut warnings: Vec<String> = current.fatal.iter().enumerate().map(sentence).collect();

    if layout.nodes.len() > 1 && !layout.dynamic_quorum && layout.model.has_node_votes() {
        warnings.push(
            "Dynamic quorum is off, so votes are not adjusted after failures. To turn it on, run: \
             cluster properties DynamicQuorum=1"
                .into(),
        );
    }
    if layout.nodes.len() > 1 && layout.dynamic_quorum && layout.model == Model::NodeMajority {
        warnings.push(
            "There is no witness, so only one of the last two nodes can keep running alone.".into(),
        );
    }
    warnings
}

fn recommendation(current: &Candidate, best: &Candidate) -> Vec<String> {
    let mut sentences = changes(&current.layout, &best.layout);
    sentences.push(if best.layout.nodes.len() == 1 {
        "A single-node cluster has no other node to fail over to.".to_owned()
    } else if best.is_current && best.fatal.is_empty() {
        "Keep the configuration: it has no single point of failure.".to_owned()
    } else if best.is_current {
        "Keep the configuration: no alternative survives more failures.".to_owned()
    } else if best.fatal.is_empty() {
        "The cluster then has no single point of failure.".to_owned()
    } else {
        format!("Even then, {} stops the cluster.", best.fatal.join(", or "))
    });
    sentences
}
