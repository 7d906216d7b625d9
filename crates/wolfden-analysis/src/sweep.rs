//! A sweep: what becomes of a cluster after every single fault, and after every pair of them.
//!
//! Each case is a separate world, built from a [`Source`]. It settles, the faults are injected, and
//! it settles again. The outcome is what is online where, whether there is quorum, and how long
//! each group was unavailable. The source cluster is not affected.
//!
//! A world is a simulated copy of the cluster, and has settled when no operation is in progress.

use std::collections::VecDeque;

use serde::Serialize;
use wolfden_api::{Guid, WindowsVersion};
use wolfden_engine::quorum::Layout;
use wolfden_engine::state::properties::Profile;
use wolfden_engine::state::{ClusterState, NodeState, limits};
use wolfden_history::format_duration;
use wolfden_sim::Replicas;
use wolfden_sim::fault::{Fault, NetworkPart, ServiceFault, SiteFault};
use wolfden_sim::scenario::script::{Action, Script, Setup, StepKind, WitnessMode};
use wolfden_sim::scenario::{self, Failure, SimRunner};
use wolfden_sim::world::World;
use wolfden_sim::world::from_state::Snapshot;
use wolfden_sim::world::outages::GroupOutage;
use wolfden_view::simulation::Conditions;
use wolfden_view::states::GroupState;

use crate::forecast::{self, ClusterCopy, ForecastError, Question};
use crate::text::align_columns;

/// With more members than this, the table lists the missing ones instead.
const MAX_LISTED_MEMBERS: usize = 8;
/// With more nodes or sites than this, single links are not cut: their number grows with the
/// square.
pub const MAX_NODES_FOR_LINKS: usize = 8;
/// Most nodes that a sweep takes: as many as a cluster can have.
pub const MAX_NODES: usize = limits::NODES;
/// Most resources: each fails once, and the whole cluster is simulated for it.
pub const MAX_RESOURCES: usize = 1024;

const LAB_TIMING: &str = "The scenario uses the short lab timeouts, which do not apply between \
    sites. To use the Windows timeouts everywhere, pass --timing real.";
const REPLACED_WITNESS: &str = "The custom witness is simulated as a built-in file share witness, and \
    its properties have no effect, because only a library that is built with resapi runs in virtual \
    time.";
const PACKET_LOSS: &str = "Windows tolerates less packet loss than Wolfden does; `cluster \
    validate` gives the threshold that Windows needs.";

/// A cluster of which any number of simulated copies can be made.
#[derive(Clone, Debug)]
pub enum Source {
    /// A cluster state, such as one built from a configuration document.
    State(Box<ClusterState>),
    /// A running cluster, with the faults that are in force and the times of its resources.
    Copy(Box<ClusterCopy>),
    /// The setup of a scenario. It also has what no state holds, such as the times of devices and
    /// resources.
    Script(Box<Script>),
    /// A simulated cluster at some moment.
    Snapshot(Box<Snapshot>),
    /// Another source, after these steps have changed its settings.
    Adjusted(Box<Source>, Box<Script>),
}

impl Source {
    /// The cluster of a scenario file at its `begin`; `windows` takes the place of the version that
    /// it names.
    ///
    /// # Errors
    /// When the file cannot be parsed.
    pub fn from_scenario(
        text: &str,
        windows: Option<WindowsVersion>,
    ) -> Result<Source, Vec<Failure>> {
        parse_setup(text, windows).map(Box::new).map(Source::Script)
    }

    /// A copy of the cluster that has settled, or has had ten minutes to do so.
    ///
    /// # Errors
    /// When it is too large, cannot be built, or has no quorum.
    pub fn world(&self, seed: u64) -> Result<World, SweepError> {
        let world = match self {
            Source::State(state) => {
                check_limits(state)?;
                let mut world = World::from_state(seed, state);
                let _ = world.settle();
                world.shift_phase();
                world
            }
            Source::Copy(copy) => {
                check_limits(&copy.state)?;
                copy.world(seed)
            }
            Source::Snapshot(snapshot) => {
                check_limits(&snapshot.state)?;
                let mut world = snapshot.world(seed);
                let _ = world.settle();
                world
            }
            Source::Adjusted(original, changes) => {
                let mut world = run_to_end(changes, SimRunner::from_copy(original.world(seed)?))
                    .map_err(SweepError::Setup)?;
                let _ = world.settle();
                world.shift_phase();
                world
            }
            Source::Script(script) => {
                let mut script = script.clone();
                script.truncate_at_begin();
                script.set_seed(seed);
                let world = run_setup(&script).map_err(SweepError::Setup)?;
                check_limits(world.newest_state().ok_or(SweepError::NoNodeUp)?)?;
                world
            }
        };

        if has_quorum(&world) { Ok(world) } else { Err(SweepError::NoQuorum) }
    }

    /// Sentences on how its results differ from those of Windows, which the user may not expect.
    #[must_use]
    pub fn caveats(&self) -> Vec<&'static str> {
        match self {
            Source::Script(script) => script_caveats(script),
            Source::Adjusted(original, changes) => {
                [original.caveats(), script_caveats(changes)].concat()
            }
            Source::Copy(copy)
                if copy.conditions.site_links.iter().any(|link| link.quality.loss_ppm > 0) =>
            {
                vec![PACKET_LOSS]
            }
            Source::Copy(_) | Source::State(_) | Source::Snapshot(_) => Vec::new(),
        }
    }

    /// The hash of the library of its custom witness.
    pub(crate) fn library_hash(&self) -> Option<String> {
        match self {
            Source::Script(script) => script_library_hash(script),
            Source::Adjusted(original, _) => original.library_hash(),
            Source::Copy(copy) => copy.witness.as_ref()?.library_hash.clone(),
            Source::State(_) | Source::Snapshot(_) => None,
        }
    }

    /// Bytes that distinguish this source from others.
    pub(crate) fn definition(&self) -> Vec<u8> {
        match self {
            Source::State(state) => state.to_bytes(),
            Source::Copy(copy) => [
                copy.state.to_bytes(),
                format!("{:?}{:?}", copy.conditions, copy.witness).into_bytes(),
            ]
            .concat(),
            Source::Script(script) => format!("{script:?}").into_bytes(),
            Source::Snapshot(snapshot) => format!("{snapshot:?}").into_bytes(),
            Source::Adjusted(original, changes) => {
                [original.definition(), format!("{changes:?}").into_bytes()].concat()
            }
        }
    }
}

pub(crate) fn script_library_hash(script: &Script) -> Option<String> {
    script.steps.iter().find_map(|step| {
        let StepKind::Setup(Setup::CustomWitness(witness)) = &step.kind else { return None };
        witness.algorithm.as_ref()?.library_hash.clone()
    })
}

pub(crate) fn script_caveats(script: &Script) -> Vec<&'static str> {
    let caveats = script.steps.iter().filter_map(|step| match &step.kind {
        StepKind::Setup(Setup::Nodes { profile, .. }) if *profile == Profile::default() => {
            Some(LAB_TIMING)
        }
        StepKind::Setup(Setup::CustomWitness(witness)) if witness.mode == WitnessMode::Replaced => {
            Some(REPLACED_WITNESS)
        }
        StepKind::Action(Action::Fault(Fault::Site {
            fault: SiteFault::Distance { quality, .. },
            ..
        })) => (quality.loss_ppm > 0).then_some(PACKET_LOSS),
        _ => None,
    });
    let mut caveats: Vec<_> = caveats.collect();
    caveats.dedup();
    caveats
}

/// Every single fault that applies to this cluster.
#[must_use]
pub fn single_faults(world: &World) -> Vec<Fault> {
    let Some(state) = world.newest_state() else { return Vec::new() };
    let members = state.nodes.values().filter(|node| node.state == NodeState::Up);
    let nodes: Vec<String> = members.map(|node| node.config.name.clone()).collect();
    let sites = world.sites().sites();
    let of_site = |site: &String, fault| Fault::Site { site: site.clone(), fault };

    let mut faults = Vec::new();
    faults.extend(nodes.iter().map(|node| Fault::of_node(ServiceFault::Kill, node)));
    faults.extend(nodes.iter().map(|node| Fault::of_node(ServiceFault::Freeze, node)));
    faults.extend(nodes.iter().map(|node| Fault::Cables { node: node.clone(), cut: true }));
    faults.extend(client_cables(world, state));
    if !world.devices().is_empty() {
        faults.extend(
            nodes.iter().map(|node| Fault::Storage { nodes: vec![node.clone()], cut: true }),
        );
    }
    if state.quorum.witness.is_some() {
        faults.push(Fault::Witness { cut: true });
    }
    for resource in
        state.resources.values().filter(|resource| !state.is_quorum_resource(resource.id))
    {
        faults.push(Fault::FailPermanently(resource.config.name.clone()));
    }

    if nodes.len() <= MAX_NODES_FOR_LINKS {
        faults.extend(pairs(&nodes).map(|(a, b)| Fault::of_link(a, b, true)));
    }
    if sites.len() > 1 {
        faults.extend(sites.iter().map(|site| of_site(site, SiteFault::Power { is_on: false })));
        faults.extend(
            sites.iter().map(|site| of_site(site, SiteFault::Cut { other: None, cut: true })),
        );
    }
    if sites.len() <= MAX_NODES_FOR_LINKS {
        faults.extend(
            pairs(sites)
                .map(|(a, b)| of_site(a, SiteFault::Cut { other: Some(b.clone()), cut: true })),
        );
    }
    faults
}

/// The pulling of each member's cables to clients. For a node with one network, that is `unplug`.
fn client_cables(world: &World, state: &ClusterState) -> Vec<Fault> {
    let mut faults = Vec::new();
    for node in state.up_nodes().iter().copied() {
        if state.config.networks.iter().filter(|network| network.has_node(node)).count() < 2 {
            continue;
        }
        for network in state.client_networks(node) {
            if network.is_open_to_clients() && !world.faults().cables.contains(&(node, network.id))
            {
                let part = NetworkPart::Cable(state.node_name(node));
                faults.push(Fault::Network { network: network.name.clone(), part, cut: true });
            }
        }
    }
    faults
}

/// Every unordered pair of items.
fn pairs(items: &[String]) -> impl Iterator<Item = (&String, &String)> {
    items.iter().enumerate().flat_map(|(index, a)| items[index + 1..].iter().map(move |b| (a, b)))
}

/// Why a cluster cannot be swept.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SweepError {
    /// No node is up.
    #[error("no node is up, so there is nothing to test; start the cluster first")]
    NoNodeUp,
    #[error(
        "at most {limit} {noun} can be simulated, and this cluster has {found}; describe a smaller \
         one in a scenario file"
    )]
    TooMany {
        noun: &'static str,
        limit: usize,
        /// How many there are.
        found: usize,
    },
    /// The copy itself does not get quorum.
    #[error("the copy of the cluster has no quorum even before any fault is injected")]
    NoQuorum,
    /// A step before the scenario's `begin` fails.
    #[error("{}", scenario::join_failures(.0))]
    Setup(Vec<Failure>),
    /// A fault cannot be injected.
    #[error(transparent)]
    Fault(#[from] ForecastError),
}

/// The status of a simulated cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct ClusterStatus {
    /// Some node holds a lease.
    pub quorum: bool,
    /// Names of the nodes that do.
    pub members: Vec<String>,
    /// Groups with resources, by name.
    pub groups: Vec<GroupStatus>,
}

/// A group and where it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct GroupStatus {
    pub name: String,
    /// The node where any of it actually runs.
    pub node: Option<String>,
    /// Its state as the quorate side shows it; `Offline` when there is none.
    pub state: GroupState,
}

/// One case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Case {
    /// The faults that were injected, as lines of a scenario.
    pub faults: Vec<String>,
    /// The cluster settled between them.
    pub is_sequence: bool,
    /// The outages from the first fault on, of the groups that were online before it.
    pub outages: Vec<GroupOutage>,
    /// The status afterwards.
    pub after: ClusterStatus,
    /// From the first fault to the last change, virtual ms; `None`: it did not settle.
    pub took_ms: Option<u64>,
    /// What was still pending at the time limit, if it did not settle.
    pub pending: Option<String>,
}

/// The outcome of a sweep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Sweep {
    /// The status before any fault.
    pub before: ClusterStatus,
    /// Single faults first, then pairs, then sequences.
    pub cases: Vec<Case>,
    /// The cases that have not run yet: their faults, and whether they are a sequence.
    #[serde(skip)]
    remaining: VecDeque<(Vec<String>, bool)>,
}

/// What a sweep tries besides the single faults of nodes, networks, storage and sites.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// The permanent failure of each resource.
    pub resources: bool,
    /// Every pair of faults at the same time.
    pub pairs: bool,
    /// Every fault followed by every other, after the cluster has settled in between.
    pub sequences: bool,
}

/// The state of the cluster that a scenario file describes, at its `begin`.
///
/// # Errors
/// When the file cannot be parsed or a setup step fails.
pub fn state_from_scenario(text: &str) -> Result<ClusterState, Vec<Failure>> {
    run_setup(&parse_setup(text, None)?)?.newest_state().cloned().ok_or_else(no_cluster)
}

/// Appends `begin` to a scenario that consists only of a setup.
pub(crate) fn with_begin(text: &str) -> String {
    let script = scenario::golden::split(text).0;
    let statements = || script.lines().map(scenario::strip_comment).map(str::trim);
    if statements().all(str::is_empty)
        || statements().any(|line| line.eq_ignore_ascii_case("begin"))
    {
        text.to_owned()
    } else {
        format!("{script}\nbegin\n")
    }
}

fn parse_setup(text: &str, windows: Option<WindowsVersion>) -> Result<Script, Vec<Failure>> {
    let mut script = scenario::parse_file(&with_begin(text))?;
    if let Some(profile) = script.profile_mut() {
        profile.windows = windows.or(profile.windows);
    }
    script.truncate_at_begin();
    Ok(script)
}

pub(crate) fn run_setup(script: &Script) -> Result<World, Vec<Failure>> {
    run_to_end(script, SimRunner::new(Replicas::Shared))
}

fn run_to_end(script: &Script, mut runner: SimRunner) -> Result<World, Vec<Failure>> {
    let failures = scenario::run_script(script, &mut runner);
    if failures.is_empty() { runner.into_world().ok_or_else(no_cluster) } else { Err(failures) }
}

fn no_cluster() -> Vec<Failure> {
    vec![Failure::at(1, "the scenario does not create a cluster".to_owned())]
}

fn check_limits(state: &ClusterState) -> Result<(), SweepError> {
    for (noun, limit, found) in [
        ("nodes", MAX_NODES, state.nodes.len()),
        ("resources", MAX_RESOURCES, state.resources.len()),
    ] {
        if found > limit {
            return Err(SweepError::TooMany { noun, limit, found });
        }
    }
    if state.nodes.values().any(|node| node.state == NodeState::Up) {
        Ok(())
    } else {
        Err(SweepError::NoNodeUp)
    }
}

pub(crate) fn has_quorum(world: &World) -> bool {
    world.machines().values().any(|machine| machine.is_quorate(world.now()))
}

/// Reports each group's state as the nodes with quorum see it, and the node on which its resources
/// really run. Without quorum every group is `Offline`, even one that still runs on a node.
pub(crate) fn cluster_status(world: &World) -> ClusterStatus {
    let members: Vec<&wolfden_sim::machine::Machine> =
        world.machines().values().filter(|m| m.is_quorate(world.now())).collect();
    let quorate_state =
        members.iter().filter_map(|m| world.state_of(m.id)).max_by_key(|s| s.applied);

    let mut groups = Vec::new();
    if let Some(newest) = quorate_state.or_else(|| world.newest_state()) {
        for group in newest.groups.values() {
            let mut resources =
                newest.resources.values().filter(|r| r.group == group.id).peekable();
            if resources.peek().is_none() {
                continue;
            }

            let ids: Vec<Guid> = resources.map(|r| r.id).collect();
            let runs = |m: &&wolfden_sim::machine::Machine| {
                ids.iter().any(|id| m.instances.get(id).is_some_and(|i| i.is_running))
            };
            let node = world.machines().values().find(runs).map(|m| m.name.clone());
            let state = quorate_state
                .map_or(GroupState::Offline, |s| s.displayed_group_state(group.id).into());
            groups.push(GroupStatus { name: group.config.name.clone(), node, state });
        }
    }
    groups.sort_by(|a, b| a.name.cmp(&b.name));

    ClusterStatus {
        quorum: !members.is_empty(),
        members: members.iter().map(|m| m.name.clone()).collect(),
        groups,
    }
}

impl Case {
    /// Injects faults into a settled world, at once or one after the other, exactly as a forecast
    /// does.
    ///
    /// # Errors
    /// If a fault is not a valid line for this cluster.
    pub fn run(
        world: World,
        faults: &[impl AsRef<str>],
        is_sequence: bool,
    ) -> Result<Case, ForecastError> {
        let faults: Vec<String> = faults.iter().map(|fault| fault.as_ref().to_owned()).collect();
        let mut question = Question::default();
        for fault in &faults {
            if is_sequence && !question.lines.is_empty() {
                question.lines.push("until settled".to_owned());
            }
            question.lines.push(fault.clone());
        }

        let result = forecast::run::run_question(world, &Conditions::default(), &question)?;
        Ok(Case {
            faults,
            is_sequence,
            outages: result.outages,
            after: result.after,
            took_ms: result.pending.is_none().then_some(result.duration_ms),
            pending: result.pending.map(|pending| pending.to_string()),
        })
    }

    /// Its faults as one text.
    #[must_use]
    pub fn label(&self) -> String {
        self.faults.join(if self.is_sequence { ", then " } else { " + " })
    }

    /// The longest total outage of any group, in virtual ms; `None` if a group stays down.
    #[must_use]
    pub fn worst_outage_ms(&self) -> Option<u64> {
        self.outages.iter().try_fold(0, |worst: u64, outage| {
            (!outage.is_down).then_some(worst.max(outage.total_ms))
        })
    }
}

impl Sweep {
    /// Plans the cases for a settled cluster, without running any.
    #[must_use]
    pub fn new(world: &World, options: Options) -> Sweep {
        let mut faults = single_faults(world);
        faults.retain(|fault| options.resources || !matches!(fault, Fault::FailPermanently(_)));
        let faults: Vec<String> = faults.iter().map(Fault::to_string).collect();

        let mut remaining: VecDeque<_> =
            faults.iter().map(|fault| (vec![fault.clone()], false)).collect();
        if options.pairs {
            remaining.extend(
                pairs(&faults).map(|(first, second)| (vec![first.clone(), second.clone()], false)),
            );
        }
        if options.sequences {
            for first in &faults {
                let others = faults.iter().filter(|other| *other != first);
                remaining.extend(others.map(|second| (vec![first.clone(), second.clone()], true)));
            }
        }

        Sweep { before: cluster_status(world), cases: Vec::new(), remaining }
    }

    /// Plans and runs all cases for a cluster.
    ///
    /// # Errors
    /// Those of [`Source::world`].
    pub fn run(source: &Source, seed: u64, options: Options) -> Result<Sweep, SweepError> {
        let mut sweep = Sweep::new(&source.world(seed)?, options);
        while sweep.remaining() > 0 {
            sweep.run_next(source.world(seed)?)?;
        }
        Ok(sweep)
    }

    /// The number of cases that have not run yet.
    #[must_use]
    pub fn remaining(&self) -> usize {
        self.remaining.len()
    }

    /// Runs the next case, if there is one, in a new settled copy of the cluster.
    ///
    /// # Errors
    /// If its first fault does not apply to that copy.
    pub fn run_next(&mut self, world: World) -> Result<(), SweepError> {
        let Some((faults, is_sequence)) = self.remaining.pop_front() else { return Ok(()) };
        match Case::run(world, &faults, is_sequence) {
            Ok(case) => self.cases.push(case),
            // The first fault has stopped every node, so there is nothing left for the second to
            // affect.
            Err(ForecastError::Line { line, .. }) if line != faults[0] => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// The table as text.
    #[must_use]
    pub fn table(&self) -> String {
        let groups = self.before.groups.iter().map(|g| g.name.as_str());
        let head = ["FAULT", "QUORUM", "SETTLED", "OUTAGE", "MEMBERS"].into_iter().chain(groups);
        let mut rows = vec![head.map(str::to_owned).collect(), table_row(None, &self.before)];
        rows.extend(self.cases.iter().map(|case| table_row(Some(case), &self.before)));
        align_columns(&rows)
    }
}

/// The row of a case; with `None`, of the cluster before any fault.
fn table_row(case: Option<&Case>, before: &ClusterStatus) -> Vec<String> {
    let status = case.map_or(before, |case| &case.after);
    let quorum = if status.quorum { "kept" } else { "LOST" }.to_owned();
    let missing: Vec<&str> =
        before.members.iter().filter(|m| !status.members.contains(m)).map(String::as_str).collect();
    let members = match status.members.len() {
        0 => "-".to_owned(),
        1..=MAX_LISTED_MEMBERS => status.members.join(" "),
        count if missing.is_empty() => format!("all {count}"),
        _ => format!("all but {}", missing.join(" ")),
    };

    let [label, took, outage] = match case {
        None => ["(none)", "-", "-"].map(str::to_owned),
        Some(case) => [
            case.label(),
            case.took_ms.map_or("over 10 min".to_owned(), format_duration),
            match case.worst_outage_ms() {
                Some(ms) => format_duration(ms),
                None if case.pending.is_some() => "ongoing".to_owned(),
                None => "no recovery".to_owned(),
            },
        ],
    };

    let mut cells = vec![label, quorum, took, outage, members];
    for GroupStatus { name, .. } in &before.groups {
        let place = match status.groups.iter().find(|g| g.name == *name) {
            Some(GroupStatus { node: Some(node), state, .. }) if *state == GroupState::Online => {
                node.clone()
            }
            Some(GroupStatus { node: Some(node), state, .. }) => format!("{node} ({state})"),
            Some(GroupStatus { node: None, state, .. }) => state.to_string(),
            None => "-".to_owned(),
        };
        let outage = case.and_then(|case| case.outages.iter().find(|outage| outage.name == *name));
        cells.push(match outage.filter(|outage| outage.total_ms > 0 && !outage.is_down) {
            Some(outage) => format!("{place} after {}", format_duration(outage.total_ms)),
            None => place,
        });
    }
    cells
}

/// The layout of a world's cluster, with the site of its witness.
#[must_use]
pub fn layout_of(world: &World, state: &ClusterState) -> Layout {
    Layout::of(
        state,
        state
            .quorum
            .witness
            .as_ref()
            .and_then(|witness| world.sites().site_of_device(&witness.resource)),
    )
}
