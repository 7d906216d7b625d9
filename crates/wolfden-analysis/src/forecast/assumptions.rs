//! Writes the sentences that list what a forecast has assumed and what it has left out.
//!
//! A forecast simulates a copy of the cluster. What is known about the cluster's current faults
//! depends on the `ConditionSource`: a `Configuration` only describes a cluster and has no faults,
//! `Nodes` report the faults that they have noticed, and a `Lab` knows every fault that it has
//! injected.

use wolfden_api::EntryPointKind;
use wolfden_engine::state::{Group, GroupState, Node, NodeState, ResourceState};
use wolfden_history::NOTABLE_FENCE_WAIT_MS;
use wolfden_sim::machine::FALSE_ONLINE_DETECTION_MS;
use wolfden_sim::world::live_copy::{is_out_of_order, simulated_fault};
use wolfden_view::active_faults::ActiveFaults;
use wolfden_view::lab::SiteView;
use wolfden_view::simulation::{ConditionSource, Conditions};
use wolfden_view::trace::{EntryPointFault, FaultKind};

use super::run::RunResult;
use super::text::{duration, list, range, sentence};
use super::{ClusterCopy, GroupForecast};

/// Faster calls are not mentioned.
const NOTABLE_MS: u64 = 100;
/// Shorter downtime is not broken down.
const NOTABLE_OUTAGE_MS: u64 = 1_000;
/// The most calls whose times are named, the slowest first.
const MAX_NAMED_CALLS: usize = 4;

/// Describes what the simulation takes as given: the condition of the nodes, links and storage, the
/// injected faults, and how long resources take to start and stop.
pub(super) fn assumed(copy: &ClusterCopy, groups: &[GroupForecast]) -> Vec<String> {
    let mut sentences = Vec::new();
    if copy.conditions.source != ConditionSource::Configuration {
        sentences.extend(node_conditions(copy));
    }
    sentences.extend(path_conditions(&copy.conditions));
    // The question may change any of these conditions.
    for sentence in &mut sentences {
        *sentence = format!("{} at the start.", sentence.trim_end_matches('.'));
    }

    sentences.extend(injected_faults(copy, can_simulate));
    sentences.extend(call_times(copy, groups));
    sentences
}

/// The assumptions that decide the outcome of a partition. Empty if no link is cut.
pub(super) fn partition_assumptions(result: &RunResult) -> Vec<String> {
    let Some(state) = &result.state_before else { return Vec::new() };
    if !result.has_cut_links {
        return Vec::new();
    }

    let mut sentences = vec![
        "Clients still reach the nodes on both sides of a cut; 'unplug' cuts them off too."
            .to_owned(),
    ];
    if let Some(name) = &result.witness_defender
        && state.votes().witness_has_vote()
        && !result.dropped_out.is_empty()
    {
        sentences.push(format!(
            "{name} holds the witness. As long as that node can defend the witness, its side wins \
             a tie, regardless of PreferredSite."
        ));
    }
    sentences
}

/// Explains the waits that the downtime includes, and whether Windows has them too.
pub(super) fn waits(results: &[RunResult]) -> Vec<String> {
    let mut sentences = Vec::new();
    let fence_ms = results.iter().map(|result| result.waits.fence_ms).max().unwrap_or(0);
    if fence_ms >= NOTABLE_FENCE_WAIT_MS {
        sentences.push(format!(
            "Wolfden waits up to {} after removing a node, until that node is certain to have \
             stopped its roles. Windows does not wait, so it fails over that much sooner.",
            duration(fence_ms)
        ));
    }

    sentences.extend(phases(results));

    let stopped = results.iter().find(|result| result.waits.has_service_stopped);
    if let Some(state) = stopped.and_then(|result| result.state_before.as_ref()) {
        sentences.push(format!(
            "A Cluster service that loses quorum stops, and restarts after {}.",
            duration(state.config.recovery_delay().0)
        ));
    }
    sentences
}

/// Says what the downtime of the median run was spent on.
fn phases(results: &[RunResult]) -> Option<String> {
    let outages =
        results.iter().filter_map(|result| Some((result, result.longest_outage.as_ref()?)));
    let mut outages: Vec<_> = outages.collect();
    outages.sort_by_key(|(_, outage)| outage.total_ms);
    let (result, outage) = outages.get(outages.len() / 2)?;
    if outage.total_ms < NOTABLE_OUTAGE_MS {
        return None;
    }

    let [detection, arbitration, protocol, starting] = outage.phases.to_array().map(duration);
    let mut sentence = format!(
        "In the median run, {} is down for {}: detection {detection}, arbitration {arbitration}, \
         Wolfden's own protocol {protocol}, starting {starting}.",
        outage.name,
        duration(outage.total_ms)
    );
    let has_witness =
        result.state_before.as_ref().is_some_and(|state| state.quorum.witness.is_some());
    if has_witness && outage.phases.protocol_ms >= result.waits.fence_ms + NOTABLE_OUTAGE_MS {
        sentence += " That protocol keeps a copy of the log on the witness, which takes round trips \
            that no arbitration algorithm needs.";
    }
    Some(sentence)
}

/// Describes what the simulation does not cover, and so why the real outcome may differ. `results`
/// must contain at least one run.
pub(super) fn left_out(
    copy: &ClusterCopy,
    groups: &[GroupForecast],
    results: &[RunResult],
) -> Vec<String> {
    let ClusterCopy { state, conditions, .. } = copy;
    let mut sentences = Vec::new();

    // The forced side consists of the members of a cluster that was started with forced quorum. The
    // other side consists of the running nodes that have not joined them.
    let other_side = copy.other_side();
    if !other_side.is_empty() {
        let names = list(&other_side, "and");
        sentences.push(format!(
            "Roles on {names}, where a separate quorum may exist. Only the state of the forced \
             side is copied."
        ));
    }
    let mut estimated = copy.missed_force();
    estimated.retain(|node| !conditions.has_other_state(node));
    if !estimated.is_empty() {
        sentences.push(format!(
            "What {} stored before quorum was forced. The forecast assumes the current \
             configuration, with the votes of a cluster in which all nodes are up.",
            list(&estimated, "and")
        ));
    }

    if let Some(witness) = wolfden_sim::world::live_copy::custom_witness(state)
        && copy.witness.is_none()
    {
        sentences.push(format!(
            "The code of {}, which is simulated as a built-in witness.",
            witness.config.name
        ));
    }

    let starting = groups.iter().filter(|group| group.to.iter().any(|to| to.node.is_some()));
    let start_times = starting.flat_map(|group| &group.start_times);
    let unmeasured: Vec<String> =
        start_times.filter(|(_, ms)| ms.is_none()).map(|(name, _)| name.clone()).collect();
    if !unmeasured.is_empty() {
        sentences.push(format!(
            "The time to start {}, which has not been measured.",
            list(&unmeasured, "and")
        ));
    }

    // `is_out_of_order` matches a failed witness that is unreachable although no storage path is
    // cut. That failure is simulated, and `node_conditions` lists it as an assumption.
    let failed = state
        .resources
        .values()
        .filter(|r| r.state == ResourceState::Failed && !is_out_of_order(state, r, conditions));
    let failed: Vec<String> = failed.map(|resource| resource.config.name.clone()).collect();
    if !failed.is_empty() {
        sentences.push(format!(
            "Why {} failed, unless the cause is listed above.",
            list(&failed, "and")
        ));
    }

    if let Some(witness) = state.quorum_resource()
        && witness.state == ResourceState::Failed
        && state.votes().witness_has_vote()
    {
        sentences.push(format!(
            "Whether {} is still reserved, which delays the next arbitration. Every other run \
             assumes that it is.",
            witness.config.name
        ));
    }

    sentences.extend(injected_faults(copy, |fault| !can_simulate(fault)));
    sentences.extend(detection_of_false_starts(copy));
    if !conditions.silent.is_empty() {
        sentences.push(format!(
            "The local state of {}, which did not respond.",
            list(&conditions.silent, "and")
        ));
    }

    if conditions.lacks_quorum && conditions.source == ConditionSource::Nodes {
        sentences.push(
            "What the other nodes have stored. Without quorum, all nodes of the copy start from the \
             state of the node that has responded."
                .to_owned(),
        );
    }
    let may_run_isolated = |group: &&Group| {
        state.resilience_period(group).0 > 0 && state.group_state(group.id) != GroupState::Offline
    };
    let resilient = state.groups.values().filter(may_run_isolated);
    let resilient: Vec<String> = resilient.map(|group| group.config.name.clone()).collect();
    if conditions.lacks_quorum && !resilient.is_empty() {
        sentences.push(format!(
            "What is left of the ResiliencyPeriod of {}. Without quorum, nothing runs in the copy.",
            list(&resilient, "and")
        ));
    }
    if !should_stay_at_rest(copy, &results[0])
        && let Some(changes) = differences(copy, &results[0])
    {
        sentences.push(format!("Changes in progress. The forecast begins once {changes}."));
    }
    if let Some(pending) = results.iter().find_map(|result| result.pending.as_ref()) {
        sentences.push(format!("What happens after the first 10 minutes, when {pending}."));
    }
    if results
        .iter()
        .flat_map(|result| result.groups.values())
        .any(|group| group.state == Some(GroupState::Failed))
    {
        sentences
            .push("Later attempts to start a failed resource (RetryPeriodOnFailure).".to_owned());
    }
    if conditions.source == ConditionSource::Nodes {
        sentences
            .push("Faults that no node has noticed, and the latency between the nodes.".to_owned());
    }

    sentences.push(
        "Other load on the machines, and any warm-up time that a program needs after it is \
         reported online."
            .to_owned(),
    );
    sentences
}

fn node_conditions(copy: &ClusterCopy) -> impl Iterator<Item = String> {
    let ClusterCopy { state, conditions, .. } = copy;
    let names_where = |predicate: &dyn Fn(&Node) -> bool| -> Vec<String> {
        state
            .nodes
            .values()
            .filter(|node| predicate(node))
            .map(|node| node.config.name.clone())
            .collect()
    };

    let runs = |node: &Node| conditions.running.contains(&node.config.name);
    let is_frozen = |node: &Node| conditions.frozen.contains_key(&node.config.name);
    let dead = names_where(&|node| !runs(node) && !is_frozen(node));
    let non_members = names_where(&|node| runs(node) && node.state != NodeState::Up);
    let witness =
        state.quorum_resource().filter(|witness| is_out_of_order(state, witness, conditions));

    let sentences = [
        sentence(&dead, "is down", "are down"),
        sentence(&names_where(&is_frozen), "is frozen", "are frozen"),
        sentence(&non_members, "is running but is not a member", "are running but are not members"),
        sentence(&names_where(&|node| node.paused), "is paused", "are paused"),
        witness.map(|witness| format!("The witness {} is unavailable.", witness.config.name)),
    ];
    sentences.into_iter().flatten()
}

/// The active cuts in words, for forecasts and validation alike.
pub(crate) struct CutSentences {
    /// Links, cables and sites.
    pub(crate) network: Vec<String>,
    /// Storage paths and devices.
    pub(crate) storage: Vec<String>,
}

impl CutSentences {
    pub(crate) fn new(faults: &ActiveFaults, sites: &[SiteView]) -> CutSentences {
        let whole = faults.links.iter().map(|(from, to)| (from, to, None));
        let partial =
            faults.network_links.iter().map(|(from, to, network)| (from, to, Some(network)));
        let cut: Vec<_> = whole.chain(partial).collect();

        let mut links = Vec::new();
        for &(from, to, network) in &cut {
            let place = network.map(|network| format!(" on {network}")).unwrap_or_default();
            // A link that is cut in both directions is described only once.
            if !cut.contains(&(to, from, network)) {
                links.push(format!("from {from} to {to}{place}"));
            } else if from < to {
                links.push(format!("between {from} and {to}{place}"));
            }
        }

        let mut cables: Vec<String> = faults.cables.iter().map(|(node, _)| node.clone()).collect();
        cables.dedup();
        let unpowered: Vec<String> =
            sites.iter().filter(|site| site.down).map(|site| site.name.clone()).collect();
        let network = [
            sentence(&links, "is cut", "are cut")
                .map(|rest| format!("The link{} {rest}", if links.len() > 1 { "s" } else { "" })),
            sentence(&cables, "has a cable pulled", "have cables pulled"),
            sentence(&unpowered, "has no power", "have no power"),
        ];

        let nodes = Vec::from_iter(faults.storage.clone());
        let devices = Vec::from_iter(faults.devices.clone());
        let storage = [
            sentence(&nodes, "cannot reach the storage", "cannot reach the storage"),
            sentence(&devices, "is cut off from all nodes", "are cut off from all nodes"),
        ];
        CutSentences {
            network: network.into_iter().flatten().collect(),
            storage: storage.into_iter().flatten().collect(),
        }
    }
}

fn path_conditions(conditions: &Conditions) -> Vec<String> {
    let CutSentences { network, storage } =
        CutSentences::new(&conditions.faults, &conditions.sites);
    let mut sentences = [network, storage].concat();
    if sentences.is_empty() {
        sentences.push("No link or storage path is cut.".to_owned());
    }

    sentences.extend(conditions.site_links.iter().map(|link| {
        format!("The link between {} and {} has {}.", link.from, link.to, link.quality)
    }));
    sentences
}

/// Whether the simulator can reproduce the fault.
fn can_simulate(fault: &EntryPointFault) -> bool {
    simulated_fault(fault).is_some()
}

/// Describes the injected entry point faults that `is_selected` accepts. The same fault on several
/// nodes is named once.
fn injected_faults(copy: &ClusterCopy, is_selected: fn(&EntryPointFault) -> bool) -> Vec<String> {
    let mut faults: Vec<(String, Vec<String>)> = Vec::new();
    for (name, resource) in &copy.conditions.resources {
        for fault in resource.faults.iter().filter(|fault| is_selected(fault)) {
            let effect = match fault.fault {
                FaultKind::Fail => "fails".to_owned(),
                FaultKind::Hang => "hangs".to_owned(),
                FaultKind::Lie => "reports success without running".to_owned(),
                FaultKind::Delay => {
                    format!("takes {}", duration(fault.delay_ms.unwrap_or(0).into()))
                }
            };
            let text = format!(
                "{} of {name} {effect}{}",
                fault.entry_point,
                if fault.once { " once" } else { "" }
            );

            match faults.iter_mut().find(|(known, _)| *known == text) {
                Some((_, nodes)) => nodes.extend(fault.nodes.iter().cloned()),
                None => faults.push((text, fault.nodes.clone())),
            }
        }
    }

    faults
        .into_iter()
        .map(|(text, nodes)| format!("{text} on {}, as injected.", list(&nodes, "and")))
        .collect()
}

/// A caveat for resources whose Online falsely reports success. Which health check notices this
/// depends on the resource's code, which is not simulated.
fn detection_of_false_starts(copy: &ClusterCopy) -> Option<String> {
    let is_false_start = |fault: &EntryPointFault| {
        fault.entry_point_kind() == Some(EntryPointKind::Online) && fault.fault == FaultKind::Lie
    };
    let resources = copy
        .conditions
        .resources
        .iter()
        .filter(|(_, resource)| resource.faults.iter().any(is_false_start));
    let names: Vec<String> = resources.map(|(name, _)| name.clone()).collect();
    if names.is_empty() {
        return None;
    }

    let names = list(&names, "or");
    let assumed = duration(FALSE_ONLINE_DETECTION_MS);
    Some(format!(
        "How soon a health check detects that {names} is not running. The forecast assumes \
         {assumed}, but detection can take until the next IsAlive check."
    ))
}

/// Names the slowest Online and Offline calls of the affected groups that come online.
fn call_times(copy: &ClusterCopy, groups: &[GroupForecast]) -> Option<String> {
    let returning = groups.iter().filter(|group| group.to.iter().any(|to| to.node.is_some()));
    let mut calls: Vec<(u64, String)> = Vec::new();
    let mut source = "as last measured";
    for (name, _) in returning.flat_map(|group| &group.start_times) {
        let Some(resource) = copy.conditions.resources.get(name) else { continue };
        if resource.is_estimate {
            source = "as estimated for the draft";
        }
        for (verb, samples) in [("starts", &resource.online_ms), ("stops", &resource.offline_ms)] {
            if let Some((min, max)) = samples.iter().min().zip(samples.iter().max()) {
                calls.push((*max, format!("{name} {verb} in {}", range(*min, *max))));
            }
        }
    }

    calls.sort_by_key(|(ms, _)| std::cmp::Reverse(*ms));
    let slowest_ms = calls.first()?.0;
    let notable = calls.into_iter().filter(|(ms, _)| *ms >= NOTABLE_MS).take(MAX_NAMED_CALLS);
    let notable: Vec<String> = notable.map(|(_, text)| text).collect();
    Some(match notable.is_empty() {
        true => format!("No resource takes more than {} to start, {source}.", duration(slowest_ms)),
        false => format!("{}, {source}.", list(&notable, "and")),
    })
}

/// A sentence that says how a copy has drifted, although the cluster is at rest.
pub(super) fn drift(copy: &ClusterCopy, results: &[RunResult]) -> Option<String> {
    let mut at_rest = results.iter().filter(|result| should_stay_at_rest(copy, result));
    let changes = at_rest.find_map(|result| differences(copy, result))?;
    Some(format!("The cluster is at rest, but its copy changed before the question: {changes}."))
}

/// A copy takes a few failure detection times to settle, in which a long timer may expire.
fn should_stay_at_rest(copy: &ClusterCopy, result: &RunResult) -> bool {
    let asked_at = result.state_before.as_ref().map(|state| state.at);
    let has_timer_expired =
        result.had_quorum && copy.state.next_deadline().is_some_and(|due| Some(due) <= asked_at);
    copy.conditions.is_at_rest && (copy.conditions.lacks_quorum || !has_timer_expired)
}

/// Clauses that say how the copy came to differ from a running cluster before the question was run.
fn differences(copy: &ClusterCopy, result: &RunResult) -> Option<String> {
    let ClusterCopy { state, conditions, .. } = copy;
    if conditions.source == ConditionSource::Configuration {
        return None;
    }
    // Without quorum, the state shows what was running when quorum was lost.
    match (!conditions.lacks_quorum, result.had_quorum) {
        (false, false) => return None,
        (false, true) => return Some("there is quorum".to_owned()),
        (true, false) => return Some("quorum is lost".to_owned()),
        (true, true) => {}
    }

    let simulated = result.state_before.as_ref()?;
    let mut changed: Vec<String> = Vec::new();
    for group in state.groups.values().filter(|group| !group.resources.is_empty()) {
        let Some(copied) = simulated.groups.get(&group.id) else { continue };
        let copied_state = simulated.displayed_group_state(group.id);
        if (copied.owner, copied_state) != (group.owner, state.displayed_group_state(group.id)) {
            let owner = simulated.node_name(copied.owner);
            changed.push(format!("{} is {} on {owner}", group.config.name, copied_state.as_str()));
        }
    }

    if simulated.up_nodes() != state.up_nodes() {
        let members: Vec<String> =
            simulated.up_nodes().iter().map(|id| simulated.node_name(*id)).collect();
        changed.push(format!("the members are {}", list(&members, "and")));
    } else if simulated.votes_in_force().voters() != state.votes_in_force().voters() {
        changed.push("the votes have changed".to_owned());
    }
    (!changed.is_empty()).then(|| list(&changed, "and"))
}
