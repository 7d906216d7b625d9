//! What a simulation needs to continue a running cluster: its replicated state, and the conditions
//! that no state holds.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, NodeId, Refusal, Time};
use wolfden_engine::replica::{EntryBody, LogEntry, StoredState};
use wolfden_engine::state::{ClusterState, NodeState, ResourceState};
use wolfden_engine::{Change, Lineage, Notice, ReachReport, ReachReports, StateVersion};
use wolfden_format::{Format, Reader, UnknownFormat};

use crate::ViewContext;
use crate::active_faults::ActiveFaults;
use crate::lab::{LabView, SiteLinkView, SiteView};
use crate::trace::EntryPointFault;
use crate::wait::{Machine, Service, Survey};

/// How many measurements of each call are kept.
const MAX_SAMPLES: usize = 3;
/// An encoded state begins with this and its format. No state by itself begins like that.
const STATE_MAGIC: &[u8] = b"wolfden";
/// The format of a copy that states none.
const UNSTATED_FORMAT: Format = Format { number: 19, digest: None };

/// `GET /simulations/state`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SimulationState {
    /// The replicated state in the engine's snapshot encoding, with its format, as base64. This
    /// release of Wolfden and later ones can read it.
    pub state: String,
    pub conditions: Conditions,
    /// Changes with the configuration, the membership, the owners, the states of resources and the
    /// faults.
    pub fingerprint: String,
}

/// The faults that are in force, and how long resources take. Nodes and resources are given by
/// name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", default)]
pub struct Conditions {
    pub source: ConditionSource,
    /// When they were read, in ms since 1970 by the cluster's clock.
    pub time: u64,
    /// The responding node has no quorum, so its state may show nodes and resources that have
    /// ended.
    pub lacks_quorum: bool,
    /// Nothing is about to change by itself, so a copy must stay as the cluster is.
    pub is_at_rest: bool,
    /// The nodes whose service runs, members or not. Those that are neither here nor `frozen` are
    /// dead.
    pub running: Vec<String>,
    /// The frozen nodes, each with how long it has been frozen, in ms.
    pub frozen: BTreeMap<String, u64>,
    /// The running nodes whose service has not had quorum since it started.
    pub starting: Vec<String>,
    /// The running nodes that can only join a cluster, because of prevent quorum or because their
    /// database is outdated.
    pub cannot_form: Vec<String>,
    #[cfg_attr(feature = "schema", schema(value_type = crate::active_faults::ActiveFaultsSchema))]
    pub faults: ActiveFaults,
    /// The latest probes of all members have found no problem with the witness's device, apart from
    /// injected cuts. Its resource may have failed nevertheless.
    pub is_witness_reachable: bool,
    /// The nodes that have seen the writes of the witness's current host. They need not reach the
    /// device now.
    pub witness_confirmed_by: Vec<String>,
    pub sites: Vec<SiteView>,
    pub site_links: Vec<SiteLinkView>,
    pub resources: BTreeMap<String, ResourceConditions>,
    /// Members that did not answer; the faults that are injected there are missing.
    pub silent: Vec<String>,
    /// What the nodes have stored that did not follow the cluster's latest changes. Only a lab
    /// knows this.
    pub other_states: Vec<OtherState>,
}

/// A state in some nodes' stores that differs from the state of the copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct OtherState {
    pub nodes: Vec<String>,
    /// Encoded like [`SimulationState::state`].
    pub state: String,
}

/// One node's store, for [`Conditions::add_stores`].
#[derive(Clone, Debug)]
pub struct NodeStore {
    pub node: String,
    pub lineage: Lineage,
    pub stored: StoredState,
}

/// Where the [`Conditions`] come from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum ConditionSource {
    /// A description of a cluster, which has no faults. Only `resources`, `site_links` and the
    /// witness's site are used.
    #[default]
    Configuration,
    /// The nodes' reports of which nodes they hear, and whether they reach the witness.
    Nodes,
    /// A lab, which knows every fault that it has injected.
    Lab,
}

/// What is known of a resource's code.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", default)]
pub struct ResourceConditions {
    /// From the call of Online until the resource was online, in ms, newest first; empty if it was
    /// never measured.
    pub online_ms: Vec<u64>,
    /// The durations of Offline, in the same form.
    pub offline_ms: Vec<u64>,
    /// `online_ms` is an estimate, made for the trial of a draft.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_estimate: bool,
    pub faults: Vec<EntryPointFault>,
}

/// What one node contributes to the [`Conditions`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub struct NodeReport {
    /// The nodes that it has heard within the failure detection time.
    pub hears: Vec<String>,
    /// Its injected faults, and the times from its traces of those resources whose events have been
    /// dropped.
    pub resources: BTreeMap<String, ResourceConditions>,
}

impl SimulationState {
    #[must_use]
    pub fn new(state: &ClusterState, conditions: Conditions) -> SimulationState {
        let mut hasher = DefaultHasher::new();
        format!(
            "{:?}",
            (&state.config, state.quorum.model, &state.quorum.voters, &state.lost_links)
        )
        .hash(&mut hasher);
        for node in state.nodes.values() {
            format!("{:?}", (&node.config, node.state, node.paused)).hash(&mut hasher);
        }
        for group in state.groups.values() {
            format!("{:?}", (&group.config, group.owner)).hash(&mut hasher);
        }
        for resource in state.resources.values() {
            format!("{:?}", (&resource.config, resource.group, resource.state)).hash(&mut hasher);
        }

        let fingerprint = conditions.fingerprint(&hasher.finish().to_string());
        SimulationState { state: encode_state(state), conditions, fingerprint }
    }

    /// Replaces what the nodes have inferred with what the lab knows. `machines` and
    /// `was_at_rest` are the lab's survey from just before the state was read.
    pub fn add_lab(&mut self, lab: &LabView, machines: &[Machine], was_at_rest: bool) {
        let conditions = &mut self.conditions;
        conditions.source = ConditionSource::Lab;
        // A node without quorum cannot tell.
        conditions.is_at_rest = was_at_rest && (conditions.is_at_rest || conditions.lacks_quorum);
        let running = lab.nodes.iter().filter(|node| node.is_running());
        conditions.running = running.map(|node| node.name.clone()).collect();
        conditions.add_machines(machines);
        conditions.faults = lab.faults.clone();
        conditions.sites = lab.sites.clone();
        conditions.site_links = lab.site_links.clone();
        conditions.silent.retain(|node| conditions.running.contains(node));

        self.fingerprint = conditions.fingerprint(&self.fingerprint);
    }

    /// See [`Conditions::add_stores`].
    pub fn add_stores(&mut self, stores: &[NodeStore]) {
        if !stores.is_empty()
            && let Ok(mut state) = decode_state(&self.state)
        {
            self.conditions.add_stores(&mut state, stores);
            self.state = encode_state(&state);
        }
    }
}

/// The reverse of [`decode_state`].
#[must_use]
pub fn encode_state(state: &ClusterState) -> String {
    BASE64.encode([STATE_MAGIC, &wolfden_format::CURRENT.to_bytes(), &state.to_bytes()].concat())
}

/// Reads [`SimulationState::state`], also that in a shared link of an earlier release.
///
/// # Errors
/// `ERROR_INVALID_DATA` if it is damaged or has an unknown format.
pub fn decode_state(text: &str) -> Result<ClusterState, Refusal> {
    let refusal = |reason: &str| {
        Refusal::new(win32::ERROR_INVALID_DATA, format!("This copy of a cluster {reason}."))
    };
    let damaged = || refusal("is damaged, or is older than Wolfden 0.5.0. Make a new copy");
    let bytes = BASE64.decode(text).map_err(|_| damaged())?;

    let (format, bytes) = match bytes.strip_prefix(STATE_MAGIC) {
        Some(marked) => Format::take_from_bytes(marked).ok_or_else(damaged)?,
        None => (UNSTATED_FORMAT, bytes.as_slice()),
    };
    match format.earlier_release() {
        Ok(None) => ClusterState::from_bytes(bytes).map_err(|_| damaged()),
        Ok(Some(release)) => Reader::new(release).read_state(bytes).map_err(|_| damaged()),
        Err(later @ UnknownFormat::Later(_)) => Err(refusal(&later.to_string())),
        Err(UnknownFormat::Unreleased(_)) => {
            Err(refusal("was made by an unreleased build of Wolfden. Make a new copy"))
        }
    }
}

impl NodeStore {
    /// The size of its snapshot and its commands.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let entries = self.stored.entries.iter().map(|entry| match &entry.body {
            EntryBody::Data(data) => data.len(),
            EntryBody::Empty | EntryBody::Change(_) => 0,
        });
        self.stored.snapshot.data.len() + entries.sum::<usize>()
    }
}

impl NodeReport {
    /// The report of the responding node, as yet without resources.
    #[must_use]
    pub fn new(context: ViewContext<'_>) -> NodeReport {
        let ViewContext { state, local, .. } = context;
        let heard = local
            .last_heard
            .iter()
            .filter(|(_, at)| local.now.since(**at) <= state.config.detection_time());
        NodeReport {
            hears: heard.map(|(id, _)| state.node_name(*id)).collect(),
            resources: BTreeMap::new(),
        }
    }
}

impl Conditions {
    /// Merges the `reports` of the nodes that have answered, by name, with the times from
    /// [`measure_calls`].
    #[must_use]
    pub fn from_reports(
        context: ViewContext<'_>,
        reports: &BTreeMap<String, NodeReport>,
        mut resources: BTreeMap<String, ResourceConditions>,
    ) -> Conditions {
        let ViewContext { state, local, .. } = context;
        let is_member = |name: &String| {
            local.quorate && state.find_node(name).is_some_and(|n| n.state == NodeState::Up)
        };
        let is_heard = |name: &String| reports.values().any(|report| report.hears.contains(name));
        let all = || state.nodes.values().map(|node| node.config.name.clone());
        let running: Vec<String> = all()
            .filter(|name| is_member(name) || reports.contains_key(name) || is_heard(name))
            .collect();

        let misses =
            |to: &String, from: &String| reports.get(to).map(|report| !report.hears.contains(from));
        let mut faults = ActiveFaults::default();
        for from in &running {
            // Members all hear each other. Where the receiver has not answered, the other direction
            // is used instead.
            let receivers =
                running.iter().filter(|to| *to != from && !(is_member(from) && is_member(to)));
            let cut = receivers
                .filter(|to| misses(to, from).or_else(|| misses(from, to)).unwrap_or(false));
            faults.links.extend(cut.map(|to| (from.clone(), to.clone())));
        }

        let network_name = |id: &Guid| {
            let network = state.config.networks.iter().find(|network| network.id == *id);
            network.map(|network| network.name.clone()).unwrap_or_default()
        };
        for (a, b, network) in &state.lost_links {
            for (from, to) in [(*a, *b), (*b, *a)] {
                let link = (state.node_name(from), state.node_name(to), network_name(network));
                faults.network_links.insert(link);
            }
        }
        for (node, network) in &state.disconnected {
            faults.cables.insert((state.node_name(*node), network_name(network)));
        }

        for (name, reported) in reports.values().flat_map(|report| &report.resources) {
            let merged = resources.entry(name.clone()).or_default();
            merged.faults.extend(reported.faults.iter().cloned());
            if merged.online_ms.is_empty() {
                merged.online_ms.clone_from(&reported.online_ms);
            }
        }

        let problems = witness_problems(state, &local.reach_reports);
        faults.storage = problems.map(|(id, _)| state.node_name(*id)).collect();

        Conditions {
            source: ConditionSource::Nodes,
            time: local.cluster_time.0,
            lacks_quorum: !local.quorate,
            is_at_rest: Survey::from(context).is_at_rest(),
            silent: all().filter(|name| is_member(name) && !reports.contains_key(name)).collect(),
            is_witness_reachable: is_witness_reachable(state, &local.reach_reports),
            witness_confirmed_by: state
                .nodes_confirming_witness(&local.reach_reports)
                .map(|id| state.node_name(id))
                .collect(),
            running,
            faults,
            resources,
            ..Conditions::default()
        }
    }

    /// Adds what only a lab or the simulator knows about the services.
    pub fn add_machines(&mut self, machines: &[Machine]) {
        for machine in machines {
            if machine.service == Service::Frozen {
                self.frozen.insert(machine.name.clone(), machine.frozen_for.0);
            }
            let Some(status) = machine.status().filter(|status| !status.is_quorate) else {
                continue;
            };
            if status.is_starting {
                self.starting.push(machine.name.clone());
            }
            if status.cannot_form {
                self.cannot_form.push(machine.name.clone());
            }
        }
    }

    /// Records what each node that is not a member would start from. Without quorum, that is every
    /// node, and `state` is replaced with the newest one that any node has stored.
    ///
    /// With quorum, `stores` must also include one member's store. Stores that are empty or damaged
    /// are ignored.
    pub fn add_stores(&mut self, state: &mut ClusterState, stores: &[NodeStore]) {
        let mut versions: BTreeMap<StateVersion, Vec<&NodeStore>> = BTreeMap::new();
        for store in stores {
            let applied = committed_index(store, stores, state);
            let version = StateVersion { lineage: store.lineage, applied };
            versions.entry(version).or_default().push(store);
        }

        // The newest comes first, because it may replace `state`.
        for (version, mut holders) in versions.into_iter().rev() {
            let is_same_lineage = version.lineage == state.quorum.lineage;
            if !self.lacks_quorum {
                let is_member = |store: &NodeStore| {
                    state.find_node(&store.node).is_some_and(|node| node.state == NodeState::Up)
                };
                // The log of a node that is joining may have grown since `state` was read.
                let is_following = is_same_lineage && version.applied >= state.applied;
                holders.retain(|store| !is_member(store) && !is_following);
            }

            let Some(first) = holders.first() else { continue };
            let Ok(stored) = ClusterState::from_store(&first.stored, version.applied) else {
                continue;
            };
            if is_same_lineage && version.applied >= state.applied {
                *state = stored;
            } else {
                let nodes = holders.iter().map(|store| store.node.clone()).collect();
                self.other_states.push(OtherState { nodes, state: encode_state(&stored) });
            }
        }
    }

    /// Whether `node` has one of the [`Conditions::other_states`].
    #[must_use]
    pub fn has_other_state(&self, node: &String) -> bool {
        self.other_states.iter().any(|other| other.nodes.contains(node))
    }

    fn fingerprint(&self, previous: &str) -> String {
        let mut hasher = DefaultHasher::new();
        let frozen: Vec<&String> = self.frozen.keys().collect();
        (previous, self.lacks_quorum, &self.running, frozen, &self.faults).hash(&mut hasher);
        let faults: Vec<_> =
            self.resources.values().flat_map(|resource| &resource.faults).collect();
        format!("{:?}", (faults, &self.sites, &self.site_links)).hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    }
}

/// See [`Conditions::is_witness_reachable`]. The cuts are copied as they are now, whereas a probe may
/// be from before a repair.
#[must_use]
pub fn is_witness_reachable(state: &ClusterState, reports: &ReachReports) -> bool {
    state.quorum.witness.is_some() && witness_problems(state, reports).all(|(_, r)| r.is_cut)
}

/// The members' reports that name a problem with the witness. Any member may have to arbitrate,
/// whatever its weight.
fn witness_problems<'a>(
    state: &'a ClusterState,
    reports: &'a ReachReports,
) -> impl Iterator<Item = (&'a NodeId, &'a ReachReport)> {
    let witness = state.quorum.witness.as_ref().map(|witness| witness.voter);
    reports.iter().filter(move |(id, report)| {
        state.up_nodes().contains(id) && Some(report.voter) == witness && report.problem.is_some()
    })
}

/// The last entry of `store` that is known to be committed. A node hears of a commit only after it
/// has stored the entry, so its own commit index may be lower.
fn committed_index(store: &NodeStore, stores: &[NodeStore], state: &ClusterState) -> u64 {
    let peers = || stores.iter().filter(|peer| peer.lineage == store.lineage).map(|p| &p.stored);
    let applied = (state.quorum.lineage == store.lineage).then_some(state.applied);
    let commit = peers().map(|peer| peer.hard_state.commit).chain(applied).max().unwrap_or(0);

    // The newest log has every committed entry. Other logs may end in entries that it has replaced.
    let own = &store.stored;
    let newest = peers().max_by_key(|peer| peer.recency()).unwrap_or(own);
    let is_committed = |entry: &&LogEntry| {
        entry.index <= commit && newest.term_at(entry.index) == Some(entry.term)
    };
    let shared = own.entries.iter().rfind(is_committed).map_or(0, |entry| entry.index);
    shared.max(own.hard_state.commit).max(own.snapshot.index)
}

/// How long the latest successful calls of Online and Offline took, by resource. `notices` are
/// oldest first.
#[must_use]
pub fn measure_calls<'a>(
    state: &ClusterState,
    notices: impl IntoIterator<Item = &'a Notice>,
) -> BTreeMap<String, ResourceConditions> {
    let mut last_change: BTreeMap<Guid, (ResourceState, Time)> = BTreeMap::new();
    let mut resources: BTreeMap<String, ResourceConditions> = BTreeMap::new();
    for notice in notices {
        let Some(Change::Resource { resource, to, .. }) = notice.change else { continue };
        if matches!(to, ResourceState::OnlinePending | ResourceState::OfflinePending) {
            continue;
        }

        let Some((call, at)) = last_change.insert(resource, (to, notice.at)) else { continue };
        let Some(record) = state.resources.get(&resource) else { continue };

        let is_online = (call, to) == (ResourceState::OnlineCallIssued, ResourceState::Online);
        if is_online || (call, to) == (ResourceState::OfflineCallIssued, ResourceState::Offline) {
            let measured = resources.entry(record.config.name.clone()).or_default();
            let samples =
                if is_online { &mut measured.online_ms } else { &mut measured.offline_ms };
            samples.insert(0, notice.at.since(at).0);
            samples.truncate(MAX_SAMPLES);
        }
    }
    resources
}
