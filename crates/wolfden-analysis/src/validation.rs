//! The report of `cluster validate`: what Test-Cluster says of a cluster, as far as that needs no
//! hardware.
//!
//! The configuration is read, the quorum is judged by [`advise`], and each single fault of a
//! [sweep](crate::sweep) is run on a copy. A test fails if something is broken now, or if the
//! loss of one node takes a group down for good. Everything else that deserves attention is a
//! warning.

mod advice;

use serde::{Deserialize, Serialize};
use wolfden_api::Millis;
use wolfden_api::link::LinkQuality;
use wolfden_api::shell;
use wolfden_engine::quorum::{Advice, Layout, VotesError, advise};
use wolfden_engine::state::{
    ClusterState, HeartbeatSettings, HeartbeatSpan, VolumeState, preferred_site_warning,
};
use wolfden_sim::fault::Fault;
use wolfden_sim::scenario::script::DEFAULT_SEED;
use wolfden_sim::scenario::{CORE_GROUPS, SimError};
use wolfden_sim::world::World;
use wolfden_sim::world::outages::Outages;
use wolfden_view::states::{NodeState, ResourceState};

use crate::forecast::CutSentences;
use crate::study::statistics;
use crate::sweep::{Case, Options, Source, Sweep, SweepError, layout_of, single_faults};
use crate::text::{align_columns, two_digits};

/// The shortest time to declare a node down with the defaults of any Windows: 1 s x 5, in 2012 R2
/// (reference 07.2).
const MIN_DETECTION_MS: u64 = 5_000;
/// Losses that remove a healthy node more often than this, per day, get a warning: once a year.
const MAX_FALSE_REMOVALS_PER_DAY: f64 = 1.0 / 365.0;
/// The highest heartbeat thresholds that Windows accepts.
const MAX_THRESHOLD: u32 = 120;
const MAX_CROSS_SITE_THRESHOLD: u32 = 40;
/// A cluster with more single faults than this is copied from a snapshot for each case, because
/// building the cluster again from its scenario would take far longer.
const MAX_FAULTS_FOR_NEW_WORLDS: usize = 100;
/// For how long the effect of packet loss is measured, unless that takes more steps than
/// `MAX_LOSS_STEPS`.
const LOSS_OBSERVATION: Millis = Millis(8 * 3_600_000);
const MAX_LOSS_STEPS: u64 = 500_000;
const DAY_MS: f64 = 86_400_000.0;
/// The RestartAction with which a resource's failure moves its group.
const RESTART_AND_FAIL_OVER: u32 = 2;

/// What a report on faults says of its limits.
pub const SCOPE: &str = "The faults were injected into simulated copies of the cluster. Hardware, \
    drivers and resource code were not tested.\n\
    Each fault was run once; `cluster what-if` gives the range of its downtime.\n\
    When only links between nodes or sites are cut, clients are assumed to reach every node.";

/// How a test went; the worst is the greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum Outcome {
    NotApplicable,
    Success,
    Warning,
    Failed,
}

/// A sentence of the report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Finding {
    pub outcome: Outcome,
    pub text: String,
    /// The scenario lines that reproduce the finding's fault, if there is one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lines: Vec<String>,
}

/// One test. It has the name of the corresponding Test-Cluster test, if there is one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Test {
    pub category: &'static str,
    pub name: &'static str,
    /// The worst of its findings.
    pub outcome: Outcome,
    pub findings: Vec<Finding>,
    /// Its findings describe one weakness, with its cause and the advice.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_one_weakness: bool,
}

/// The whole report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Report {
    pub cluster: String,
    /// The worst of its tests.
    pub outcome: Outcome,
    pub tests: Vec<Test>,
    /// What each fault does to each group.
    #[serde(skip)]
    pub sweep: Sweep,
    /// The quorum configurations, ranked by their votes.
    #[serde(skip)]
    pub advice: Advice,
}

/// How a cluster is at present, with the names and states that clients see.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Status {
    pub has_quorum: bool,
    /// Quorum was forced, and another side has quorum too.
    pub has_split_brain: bool,
    pub nodes: Vec<(String, NodeState)>,
    pub resources: Vec<ResourceStatus>,
}

/// The state of one resource.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ResourceStatus {
    pub name: String,
    pub state: ResourceState,
    /// Why it has failed, unless it has been online since.
    pub last_error: Option<String>,
}

/// Why a cluster cannot be validated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValidationError {
    #[error(transparent)]
    Sweep(#[from] SweepError),
    #[error(transparent)]
    Quorum(#[from] VotesError),
}

/// Validates the cluster of which `new_world` makes settled copies. `status` is that of a live
/// cluster; with `None`, the copy's is taken. `progress` receives (faults done, total faults).
///
/// # Errors
/// Those of `new_world`, or no node has a vote.
pub fn validate(
    new_world: &dyn Fn() -> Result<World, SweepError>,
    status: Option<Status>,
    options: Options,
    progress: &mut dyn FnMut(usize, usize),
) -> Result<Report, ValidationError> {
    let world = new_world()?;
    let is_large = single_faults(&world).len() > MAX_FAULTS_FOR_NEW_WORLDS;
    let snapshot = if is_large { world.snapshot() } else { None };
    let copies = snapshot.map(|snapshot| Source::Snapshot(Box::new(snapshot)));

    let mut validation = Validation::new(world, status, options)?;
    while !validation.is_finished() {
        let world = copies.as_ref().map_or_else(new_world, |copies| copies.world(DEFAULT_SEED))?;
        validation.run_next(world)?;
        let (done, total) = validation.progress();
        progress(done, total);
    }
    Ok(validation.report())
}

/// A validation in progress, for a caller that cannot wait in [`validate`].
pub struct Validation {
    cluster: String,
    /// The tests that need no simulation.
    tests: Vec<Test>,
    /// The name of a test, and a fault as a line of a scenario.
    faults: Vec<(&'static str, String)>,
    /// The groups that have resources, except the core groups.
    roles: Vec<String>,
    sweep: Sweep,
    advice: Advice,
    /// The sweep of the advised configuration, or why that cannot be applied; `None` if it is the
    /// current one.
    advised: Option<Result<Sweep, SimError>>,
    /// A link loses packets, and the effect of that has yet to be measured.
    is_loss_pending: bool,
    has_witness: bool,
}

impl Validation {
    /// Reads the configuration of a settled copy. `status` is as for [`validate`].
    ///
    /// # Errors
    /// If no node runs, or none has a vote.
    pub fn new(
        copy: World,
        status: Option<Status>,
        options: Options,
    ) -> Result<Validation, ValidationError> {
        let world = &copy;
        let state = world.newest_state().ok_or(SweepError::NoNodeUp)?;
        let layout = layout_of(world, state);
        let status = status.unwrap_or_else(|| status_of(state));
        let advice = advise(&layout)?;

        let cuts = CutSentences::new(&world.named_faults(), &world.site_views());
        let configuration = "Cluster Configuration";
        let tests = vec![
            test("Inventory", "List Cluster Nodes", inventory(&layout)),
            test(configuration, "Validate Node Status", node_status(&status)),
            test(
                configuration,
                "Validate Resource Status",
                [resource_status(&status), active_faults(cuts.storage), shared_volumes(state)]
                    .concat(),
            ),
            test(configuration, QUORUM, quorum(&layout, &status, &advice)),
            test(configuration, "Validate Failover Settings", failover_settings(state)),
            test(
                "Network",
                "Validate Network Communication",
                [active_faults(cuts.network), network_redundancy(world, state)].concat(),
            ),
            test("Network", HEARTBEATS, heartbeats(world, state)),
        ];

        let faults = if state.nodes.len() > 1 { single_faults(world) } else { Vec::new() };
        let faults =
            faults.iter().filter_map(|fault| Some((failover_test(fault)?, fault.to_string())));
        let cluster = state.config.name.clone();
        let roles = state.groups.values().filter(|group| {
            !group.resources.is_empty() && !group.is_core() && !group.is_available_storage()
        });
        let roles = roles.map(|group| group.config.name.clone()).collect();
        let sweep = Sweep::new(world, options);
        let is_loss_pending = world.sites().links().any(|(_, _, quality)| quality.loss_ppm > 0);

        let best = &advice.candidates[0];
        let advised = if best.is_current {
            None
        } else {
            Some(
                advice::reconfigure(copy, &best.layout)
                    .map(|world| Sweep::new(&world, Options::default())),
            )
        };

        Ok(Validation {
            cluster,
            tests,
            faults: faults.collect(),
            roles,
            sweep,
            advice,
            advised,
            is_loss_pending,
            has_witness: layout.model.witness().is_some(),
        })
    }

    /// The number of faults that have been run, and the total number.
    #[must_use]
    pub fn progress(&self) -> (usize, usize) {
        let done = self.sweeps().map(|sweep| sweep.cases.len()).sum();
        (done, done + self.sweeps().map(Sweep::remaining).sum::<usize>())
    }

    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.sweeps().all(|sweep| sweep.remaining() == 0)
    }

    fn sweeps(&self) -> impl Iterator<Item = &Sweep> {
        std::iter::once(&self.sweep).chain(self.advised.iter().flatten())
    }

    /// Runs the next fault, if there is one, on a new settled copy.
    ///
    /// # Errors
    /// If the fault does not apply to that copy.
    pub fn run_next(&mut self, world: World) -> Result<(), SweepError> {
        // Packet loss is measured first, because `is_finished` considers only the sweeps.
        if std::mem::take(&mut self.is_loss_pending) {
            add_finding(&mut self.tests, HEARTBEATS, measure_packet_loss(world));
            return Ok(());
        }

        if self.sweep.remaining() > 0 {
            return self.sweep.run_next(world);
        }
        if let Some(Ok(sweep)) = &mut self.advised {
            match advice::reconfigure(world, &self.advice.candidates[0].layout) {
                Ok(world) => sweep.run_next(world)?,
                Err(error) => self.advised = Some(Err(error)),
            }
        }
        Ok(())
    }

    /// The report, once the validation has finished.
    #[must_use]
    pub fn report(&self) -> Report {
        let mut tests = self.tests.clone();
        add_finding(
            &mut tests,
            QUORUM,
            advice::conclude(&self.advice, &self.sweep, self.advised.as_ref()),
        );

        for name in [NODE_FAILURE, NETWORK_FAILURE, STORAGE_FAILURE, WITNESS_FAILURE, SITE_FAILURE]
        {
            let severity = |case: &Case| {
                // Windows only warns of a missing witness, which cannot be added before the cluster
                // exists.
                let lacks_witness = !case.after.quorum && !self.has_witness;
                if name == NODE_FAILURE && !lacks_witness {
                    Outcome::Failed
                } else {
                    Outcome::Warning
                }
            };
            let cases =
                self.sweep.cases.iter().filter(|case| self.faults.contains(&(name, case.label())));
            let findings = cases.map(|case| Finding {
                lines: case.faults.clone(),
                ..judge_case(case, &self.roles, severity(case))
            });
            tests.push(test("Failover", name, findings.collect()));
        }

        let outcome = tests.iter().map(|test| test.outcome).max().unwrap_or(Outcome::Success);
        Report {
            cluster: self.cluster.clone(),
            outcome,
            tests,
            sweep: self.sweep.clone(),
            advice: self.advice.clone(),
        }
    }
}

/// A sentence that points out a witness site without nodes, which may be a misspelling. `None` for
/// any other site.
#[must_use]
pub fn describe_separate_witness_site(layout: &Layout) -> Option<String> {
    let site = layout.witness_site.as_deref()?;
    let sites = layout.sites();
    let is_separate =
        !sites.is_empty() && !sites.iter().any(|other| wolfden_api::names::same(other, site));
    is_separate.then(|| {
        format!(
            "The witness's site '{site}' has no nodes, so it is treated as separate from '{}'.",
            sites.join("' and '")
        )
    })
}

/// Whether [`UNKNOWN_WITNESS_SITE`] applies.
#[must_use]
pub fn is_witness_site_unknown(layout: &Layout) -> bool {
    layout.model.witness().is_some() && layout.witness_site.is_none() && !layout.sites().is_empty()
}

const QUORUM: &str = "Validate Quorum Configuration";
const HEARTBEATS: &str = "Validate Heartbeat Settings";
const NODE_FAILURE: &str = "Validate Node Failure";
const NETWORK_FAILURE: &str = "Validate Network Failure";
const STORAGE_FAILURE: &str = "Validate Storage Failure";
const WITNESS_FAILURE: &str = "Validate Witness Failure";
const SITE_FAILURE: &str = "Validate Site Failure";

/// The test to which a fault belongs. A resource that fails on every node says nothing about the
/// cluster.
fn failover_test(fault: &Fault) -> Option<&'static str> {
    match fault {
        Fault::Service { .. } => Some(NODE_FAILURE),
        Fault::Link { .. } | Fault::Cables { .. } | Fault::Network { .. } => Some(NETWORK_FAILURE),
        Fault::Storage { .. } => Some(STORAGE_FAILURE),
        Fault::Witness { .. } => Some(WITNESS_FAILURE),
        Fault::Site { .. } => Some(SITE_FAILURE),
        _ => None,
    }
}

/// `severity` is the outcome if the fault costs quorum or leaves a group down.
fn judge_case(case: &Case, roles: &[String], severity: Outcome) -> Finding {
    let down: Vec<&str> = case
        .outages
        .iter()
        .filter(|outage| outage.is_down)
        .map(|outage| outage.name.as_str())
        .collect();
    let worst = case
        .outages
        .iter()
        .filter(|outage| outage.total_ms > 0)
        .max_by_key(|outage| outage.total_ms);

    let doubled =
        case.outages.iter().find(|outage| outage.has_two_owners || outage.two_owners_ms > 0);

    // A case measures only the groups that were online before its fault.
    let is_measured = |role: &&String| case.outages.iter().any(|outage| outage.name == **role);
    let untested: Vec<&String> = roles.iter().filter(|role| !is_measured(role)).collect();
    let caveat = match untested[..] {
        [] => String::new(),
        [role] => format!("; '{role}' is not tested, because it is not online"),
        _ => format!("; {} roles are not tested, because they are not online", untested.len()),
    };

    let (outcome, text) = if let Some(group) = doubled {
        (Outcome::Failed, format!("split brain, in which '{}' runs on two nodes", group.name))
    } else if !case.after.quorum {
        (severity, "the cluster loses quorum".to_owned())
    } else if let Some(pending) = &case.pending {
        (Outcome::Warning, format!("the cluster has not settled after 10 minutes; {pending}"))
    } else if !down.is_empty() {
        (severity, format!("no node makes '{}' available again", down.join("', '")))
    } else if let Some(worst) = worst {
        let length = Millis(worst.total_ms).to_text();
        (Outcome::Success, format!("the longest outage is {length}, for '{}'{caveat}", worst.name))
    } else if untested.is_empty() {
        (Outcome::Success, "no outage".to_owned())
    } else {
        (Outcome::Success, format!("no new outage{caveat}"))
    };
    finding(outcome, format!("{}: {text}.", case.label()))
}

fn status_of(state: &ClusterState) -> Status {
    let nodes = state.nodes.values().map(|node| (node.config.name.clone(), node.into()));
    let resources = state.resources.values().map(|resource| ResourceStatus {
        name: resource.config.name.clone(),
        state: state.displayed_state(resource).into(),
        last_error: resource.last_cause.as_ref().map(ToString::to_string),
    });
    Status {
        has_quorum: true,
        has_split_brain: false,
        nodes: nodes.collect(),
        resources: resources.collect(),
    }
}

fn inventory(layout: &Layout) -> Vec<Finding> {
    let nodes = layout.nodes.iter().map(|node| {
        let site = node.site.as_ref().map(|site| format!(", at site {site}")).unwrap_or_default();
        finding(
            Outcome::Success,
            format!("{}: NodeWeight {}{site}.", node.name, u8::from(node.has_weight)),
        )
    });
    let mut findings: Vec<Finding> = nodes.collect();
    if layout.nodes.len() == 1 {
        findings.push(warning("A single-node cluster cannot fail over. Add a second node.".into()));
    }
    findings
}

fn node_status(status: &Status) -> Vec<Finding> {
    let findings = status.nodes.iter().filter_map(|(name, state)| match state {
        NodeState::Up => None,
        NodeState::Paused => Some(warning(format!(
            "{name} is paused and accepts no groups. To resume it, run: cluster node resume {}",
            shell::quote(name)
        ))),
        _ => Some(finding(
            Outcome::Failed,
            format!("{name} is {state}; start it, or repair its network."),
        )),
    });
    or_success(findings.collect(), "All nodes are up.")
}

fn resource_status(status: &Status) -> Vec<Finding> {
    let describe = |ResourceStatus { name, state, last_error }: &ResourceStatus| match state {
        ResourceState::Online => None,
        ResourceState::Failed => {
            let cause = last_error.as_ref().map(|cause| format!(": {cause}")).unwrap_or_default();
            Some(finding(Outcome::Failed, format!("'{name}' has failed{cause}.")))
        }
        _ => Some(warning(format!("'{name}' is {state}."))),
    };
    let findings = status.resources.iter().filter_map(describe);
    or_success(findings.collect(), "All resources are online.")
}

fn shared_volumes(state: &ClusterState) -> Vec<Finding> {
    let mut findings = Vec::new();
    for volume in state.shared_volumes() {
        let name = &volume.group.config.name;
        let warnings = state.nodes.values().filter_map(|node| {
            let access = state.volume_state(volume, node.id);
            let text =
                format!("Shared volume '{name}' is {} on {}.", access.name(), node.config.name);
            (access != VolumeState::Direct).then(|| warning(text))
        });
        findings.extend(or_success(
            warnings.collect(),
            &format!("All nodes have direct access to shared volume '{name}'."),
        ));
    }
    findings
}

fn quorum(layout: &Layout, status: &Status, advice: &Advice) -> Vec<Finding> {
    let mut findings = Vec::new();
    if status.has_split_brain {
        let text = "Split brain: quorum was forced, and another side has quorum too. Stop that \
            side, or reconnect it so that it gives way.";
        findings.push(finding(Outcome::Failed, text.into()));
    }
    findings.push(finding(Outcome::Success, format!("The quorum model is {}.", layout.model)));
    if !status.has_quorum {
        findings.push(finding(
            Outcome::Failed,
            "The cluster has no quorum; see `cluster quorum show`.".into(),
        ));
    }
    if is_witness_site_unknown(layout) {
        findings.push(warning(UNKNOWN_WITNESS_SITE.into()));
    }
    findings
        .extend(describe_separate_witness_site(layout).map(|text| finding(Outcome::Success, text)));
    findings.extend(advice.warnings.iter().cloned().map(warning));
    findings
}

/// The warning for a cluster that has sites, but no site for its witness.
pub const UNKNOWN_WITNESS_SITE: &str = "The witness is assumed to be at a separate site from all \
    nodes. If it is not, set its site on the Nodes page of a lab's dashboard, or run \
    `cluster validate --witness-site SITE`.";

/// Warns of settings that keep a resource from failing over or a group from failing back. The
/// resource checks skip the quorum resource, and do not apply to a single-node cluster.
fn failover_settings(state: &ClusterState) -> Vec<Finding> {
    let mut findings = Vec::new();
    for resource in state
        .resources
        .values()
        .filter(|r| state.nodes.len() > 1 && !state.is_quorum_resource(r.id))
    {
        let config = &resource.config;
        let name = &resource.config.name;
        if config.possible_owners.as_ref().is_some_and(|owners| owners.len() < 2) {
            findings.push(warning(format!(
                "'{name}' has fewer than two possible owners, so it cannot fail over."
            )));
        }
        if config.restart_action != RESTART_AND_FAIL_OVER {
            let action = config.restart_action;
            findings.push(warning(format!(
                "'{name}' has RestartAction {action}: its failure does not move its group."
            )));
        }
    }

    let sites: Vec<String> =
        state.nodes.keys().filter_map(|id| state.site(*id)).map(str::to_owned).collect();
    if let Some(text) = preferred_site_warning(&state.config.preferred_site, &sites) {
        findings.push(warning(format!("The cluster's {text}.")));
    }
    for config in state.groups.values().map(|group| &group.config) {
        let name = &config.name;
        for site in &config.preferred_site {
            if let Some(text) = preferred_site_warning(site, &sites) {
                findings.push(warning(format!("In '{name}', {text}.")));
            }
        }
        if config.auto_failback
            && config.preferred_owners.is_empty()
            && !CORE_GROUPS.contains(&name.as_str())
        {
            findings.push(warning(format!("'{name}' allows failback but has no preferred owner.")));
        }
    }

    or_success(findings, "Every resource can fail over.")
}

/// Warns of each fault that is active in the copy, as in the cluster.
fn active_faults(sentences: Vec<String>) -> Vec<Finding> {
    let warn = |sentence| warning(format!("{sentence} The simulations include this."));
    sentences.into_iter().map(warn).collect()
}

/// Names the first pair of nodes that has one route only, and counts the others.
fn network_redundancy(world: &World, state: &ClusterState) -> Vec<Finding> {
    let pairs = state
        .nodes
        .keys()
        .flat_map(|a| state.nodes.keys().filter(move |b| a < *b).map(move |b| (*a, *b)));
    let working_routes = |a, b| {
        // A network with role 0 carries no cluster traffic.
        let routes = state.routes(a, b).filter(|route| route.local.role != 0);
        routes.filter(|route| world.faults().is_route_intact(state, a, b, route)).count()
    };
    // A pair that has no route left is among the active faults.
    let mut pairs = pairs.filter(|(a, b)| working_routes(*a, *b) == 1);
    let is_intact = world.is_fully_connected();

    match pairs.next() {
        Some((a, b)) => {
            let a = state.node_name(a);
            let b = state.node_name(b);
            let others = match pairs.count() {
                0 => String::new(),
                1 => " The same applies to 1 other pair of nodes.".to_owned(),
                count => format!(" The same applies to {count} other pairs of nodes."),
            };
            let text = format!(
                "{a} and {b} are connected by only one network, which is a single point of \
                 failure.{others}"
            );
            vec![warning(text)]
        }
        None if state.nodes.len() == 1 || !is_intact => Vec::new(),
        None => or_success(Vec::new(), "All nodes are connected by multiple networks."),
    }
}

fn heartbeats(world: &World, state: &ClusterState) -> Vec<Finding> {
    let detection_ms =
        state.config.same_subnet.detection_time().0.min(state.config.detection_time().0);
    let mut findings = vec![match detection_ms < MIN_DETECTION_MS {
        true => warning(format!(
            "A node is removed after {detection_ms} ms of silence. That suits a lab; Windows waits \
             at least {MIN_DETECTION_MS} ms."
        )),
        false => finding(
            Outcome::Success,
            format!("A node is removed after at least {detection_ms} ms of silence."),
        ),
    }];

    for (a, b, quality) in world.sites().links() {
        let mut pairs = Vec::new();
        for near in world.sites().nodes_at(a) {
            pairs.extend(
                world
                    .sites()
                    .nodes_at(b)
                    .into_iter()
                    .filter(|far| a != b || near < *far)
                    .map(|far| (near, far)),
            );
        }
        if let Some((near, far)) = pairs.first() {
            let heartbeats = state.heartbeats_between(*near, *far);
            findings.push(judge_link(&format!("{a} and {b}"), quality, heartbeats, pairs.len()));
        }
    }
    findings
}

/// `pairs` is the number of node pairs that use the link. The loss of any pair removes a node.
fn judge_link(
    sites: &str,
    quality: LinkQuality,
    heartbeats: HeartbeatSettings,
    pairs: usize,
) -> Finding {
    let HeartbeatSettings { span, delay, threshold } = heartbeats;
    let round_trip_ms = 2 * (quality.latency_ms + quality.jitter_ms);

    let loss = f64::from(quality.loss_ppm) / 1e6;
    let removals_per_day = |threshold| {
        pairs as f64 * HeartbeatSettings { threshold, ..heartbeats }.link_losses_per_day(loss)
    };
    let is_enough =
        |threshold: &u32| loss < 1.0 && removals_per_day(*threshold) <= MAX_FALSE_REMOVALS_PER_DAY;
    let max_threshold =
        if span == HeartbeatSpan::CrossSite { MAX_CROSS_SITE_THRESHOLD } else { MAX_THRESHOLD };

    if round_trip_ms >= delay.0 {
        warning(format!(
            "Between {sites} a round trip takes up to {round_trip_ms} ms; raise {span}Delay above \
             that."
        ))
    } else if !is_enough(&threshold) {
        let advice = match (threshold..=max_threshold).find(is_enough) {
            Some(needed) => format!("raise {span}Threshold from {threshold} to at least {needed}"),
            None => format!("improve the link, because no {span}Threshold is high enough"),
        };
        warning(format!(
            "Between {sites}, too many packets are lost. A heartbeat counts only if its answer \
             arrives too. For less than one false removal a year, {advice}."
        ))
    } else {
        finding(Outcome::Success, format!("Between {sites}, the heartbeats tolerate {quality}."))
    }
}

/// Leaves the cluster running, and counts its false removals as a study does.
fn measure_packet_loss(mut world: World) -> Finding {
    world.measure_outages();
    let end = world.now() + LOSS_OBSERVATION;
    let max_steps = world.output().steps + MAX_LOSS_STEPS;
    while world.now() < end && world.output().steps < max_steps {
        world.run_for(60_000);
        world.take_observations();
    }

    let Outages { duration_ms, false_removals, .. } = world.outages();
    let rate = statistics::rate(&[(false_removals as f64, duration_ms as f64 / DAY_MS)]);
    let (outcome, per_day) = match rate.interval {
        Some((_, high)) if false_removals == 0 => {
            (Outcome::Success, format!("fewer than {}", two_digits(high)))
        }
        _ => (Outcome::Warning, format!("about {}", two_digits(rate.value))),
    };

    let minutes = duration_ms / 60_000;
    finding(
        outcome,
        format!(
            "In the simulation, packet loss removes a running node {per_day} times a day \
             ({false_removals} in {minutes} minutes)."
        ),
    )
}

fn add_finding(tests: &mut [Test], name: &str, finding: Finding) {
    let test = tests.iter_mut().find(|test| test.name == name).expect("every report has this test");
    test.outcome = test.outcome.max(finding.outcome);
    test.findings.push(finding);
}

fn test(category: &'static str, name: &'static str, findings: Vec<Finding>) -> Test {
    let outcome =
        findings.iter().map(|finding| finding.outcome).max().unwrap_or(Outcome::NotApplicable);
    Test { category, name, outcome, findings, is_one_weakness: name == QUORUM }
}

fn finding(outcome: Outcome, text: String) -> Finding {
    Finding { outcome, text, lines: Vec::new() }
}

fn warning(text: String) -> Finding {
    finding(Outcome::Warning, text)
}

fn or_success(findings: Vec<Finding>, text: &str) -> Vec<Finding> {
    if findings.is_empty() { vec![finding(Outcome::Success, text.to_owned())] } else { findings }
}

impl Outcome {
    /// The word that the report shows.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Outcome::NotApplicable => "Not applicable",
            Outcome::Success => "Success",
            Outcome::Warning => "Warning",
            Outcome::Failed => "Failed",
        }
    }
}

impl Report {
    /// Keeps the tests that `include` names, or all if it is empty, except those that `ignore`
    /// names. A name is that of a test or a category, in any case. Returns the names that match
    /// nothing, such as those of the hardware tests of Windows.
    pub fn select<'a>(&mut self, include: &'a [String], ignore: &'a [String]) -> Vec<&'a String> {
        let is_named = |test: &Test, name: &str| {
            test.name.eq_ignore_ascii_case(name) || test.category.eq_ignore_ascii_case(name)
        };
        let is_among =
            |test: &Test, names: &[String]| names.iter().any(|name| is_named(test, name));

        let all = include.iter().chain(ignore);
        let unknown =
            all.filter(|name| !self.tests.iter().any(|test| is_named(test, name))).collect();

        self.tests.retain(|test| {
            (include.is_empty() || is_among(test, include)) && !is_among(test, ignore)
        });
        self.outcome = self.tests.iter().map(|test| test.outcome).max().unwrap_or(Outcome::Success);
        unknown
    }

    /// The report as text: a table of the tests, then their findings.
    #[must_use]
    pub fn to_text(&self) -> String {
        let rows = self.tests.iter().map(|test| [test.category, test.name, test.outcome.as_str()]);
        let rows: Vec<Vec<String>> = [["CATEGORY", "TEST", "RESULT"]]
            .into_iter()
            .chain(rows)
            .map(|row| row.map(str::to_owned).to_vec())
            .collect();
        let mut text = format!(
            "Validation of {}: {}\n\n{}",
            self.cluster,
            self.outcome.as_str(),
            align_columns(&rows)
        );

        for test in self.tests.iter().filter(|test| !test.findings.is_empty()) {
            text += &format!("\n{}\n", test.name);
            for Finding { outcome, text: lines, .. } in &test.findings {
                let label = if *outcome > Outcome::Success {
                    format!("{}: ", outcome.as_str())
                } else {
                    String::new()
                };
                text += &format!("  {label}{}\n", lines.replace('\n', "\n    "));
            }
        }
        if self.has_fault_tests() { format!("{text}\n{SCOPE}\n") } else { text }
    }

    /// Whether the report includes a test to which [`SCOPE`] applies.
    pub(crate) fn has_fault_tests(&self) -> bool {
        self.tests.iter().any(|test| test.category == "Failover" || test.name == QUORUM)
    }
}
