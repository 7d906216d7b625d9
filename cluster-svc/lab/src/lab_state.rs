//! The state of a lab: its nodes, which links are cut, and what has happened.
//!
//! Shared by request handlers, process watchers and the polling loop. The lock of the state is
//! never held across a wait.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use clusres::storage::device::StoragePath;
use tokio::sync::{Notify, watch};
use wolfden_api::Level;
use wolfden_client::rest;
use wolfden_engine::{Change, Component, NetworkLayout, Notice, ProcessState, Subject};
use wolfden_node::clock::Clock;
use wolfden_node::security::api_token::Token;
use wolfden_os::lab_clock::ClockKeeper;
use wolfden_server::rest::history_collector::HistoryCollector;
use wolfden_view::NoticeView;
use wolfden_view::history::Cuts;
use wolfden_view::lab::{EndRequest, LabNodeView, LabView, LinkView};

use super::addresses::Addresses;
use super::error::{LabError, NodeFailure};
use super::lab_dir::LabDir;
use super::networks::choose_layout;
use super::node_list::{self, NodeRecord};
use super::node_process::{LabNode, ServiceProcess};
use super::options::{DEFAULT_CLUSTER_NAME, LabOptions};
use super::spare_disks;

/// How many events of the lab are remembered.
const MAX_EVENTS: usize = 1000;
/// How long an idle connection stays in the pool. This is shorter than a node's idle timeout.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout of one small request to a node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// The shared state of a lab.
pub(super) struct LabState {
    pub(super) options: LabOptions,
    /// Which nodes are on which network. No other lock is taken while this one is held.
    layout: Mutex<NetworkLayout>,
    /// Held while a node is added or removed, and while evictions are looked for.
    pub(super) membership_change: tokio::sync::Mutex<()>,
    /// Held while links are sent to the nodes, so that an older state cannot arrive last.
    pub(super) link_push: tokio::sync::Mutex<()>,
    /// The request of `POST /lab/end`. There is no receiver if the lab is embedded in another
    /// program, which is then responsible for stopping the lab.
    pub(super) end_request: watch::Sender<Option<EndRequest>>,
    /// Held as long as the lab lives.
    pub(super) folder: LabDir,
    pub(super) directory: PathBuf,
    /// A random id of this run of the lab, which the processes of its nodes have in their
    /// environment.
    pub(super) run_id: String,
    pub(super) url: String,
    pub(super) client: reqwest::Client,
    /// A typed client of the lab's own server.
    pub(super) rest: rest::Client,
    /// The token that the nodes and the lab's own server require. `client` sends it with each
    /// request.
    pub(super) token: Token,
    pub(super) service_command: Vec<OsString>,
    /// The key of the lab's witness server, once that runs.
    pub(super) witness_key: Mutex<Option<String>>,
    pub(super) addresses: Addresses,
    /// Set once the samples are created.
    pub(super) ledger_client: std::sync::OnceLock<Arc<super::ledger_client::LedgerClient>>,
    pub(super) history: HistoryCollector,
    state: Mutex<MutableState>,
    changed: watch::Sender<u64>,
    activity: Notify,
    /// Set to true to stop all services together.
    pub(super) shutdown: watch::Sender<bool>,
    clock: Clock,
    /// Keeps the clock that the nodes share.
    pub(super) clock_keeper: ClockKeeper,
}

/// The part of the lab's state that is behind the lock.
#[derive(Default)]
pub(super) struct MutableState {
    /// All of the lab's nodes by name, including the evicted ones.
    pub(super) members: BTreeMap<String, LabNode>,
    /// Cut links, one per direction: from, to.
    pub(super) cuts: BTreeSet<(String, String)>,
    /// Links that are cut on one network only: network, from, to.
    pub(super) network_cuts: BTreeSet<(u8, String, String)>,
    pub(super) sites: super::sites::Sites,
    /// The name and the address of each network, as the nodes last reported them.
    pub(super) networks: Vec<(String, Option<String>)>,
    /// The devices that no node can reach.
    pub(super) cut_devices: Vec<super::storage_faults::Device>,
    /// The cuts that were last recorded in the history.
    pub(super) recorded_cuts: Cuts,
    events: VecDeque<(u64, Arc<NoticeView>)>,
    next_event: u64,
    /// The running library check, if any.
    pub(super) checker: Option<super::library_check::CheckProcess>,
    /// The lab is shutting down: nothing is restarted.
    pub(super) is_stopping: bool,
    /// The name that the nodes last reported.
    pub(super) cluster_name: String,
    /// The index of the cluster's log at which the members were last compared with the cluster's
    /// nodes.
    pub(super) compared_index: u64,
    /// This lab's entry in the file of running labs, if it has one.
    pub(super) announced: Option<super::discovery::LabRecord>,
}

impl MutableState {
    /// All nodes, by number.
    pub(super) fn ordered_members(&self) -> Vec<(&String, &LabNode)> {
        let mut members: Vec<_> = self.members.iter().collect();
        members.sort_by_key(|(_, member)| member.number);
        members
    }

    /// The id that a node last had, unless it was evicted and a member has that id now.
    pub(super) fn id_of(&self, node: &LabNode) -> Option<u32> {
        let id = node.ready.as_ref()?.id;
        let has_id = |other: &LabNode| {
            !other.is_evicted && other.ready.as_ref().is_some_and(|ready| ready.id == id)
        };
        (!node.is_evicted || !self.members.values().any(has_id)).then_some(id)
    }

    /// Restores one direction of a link on all networks.
    pub(super) fn restore_link(&mut self, link: &(String, String)) {
        self.cuts.remove(link);
        self.network_cuts.retain(|(_, from, to)| (from, to) != (&link.0, &link.1));
    }

    /// See [`LabView::limitations`].
    fn limitations(&self) -> Vec<String> {
        let unplugged = self.members.iter().filter(|(_, member)| !member.unplugged.is_empty());
        let cable_notes = unplugged.map(|(name, _)| {
            format!(
                "In a lab, a pulled cable does not disconnect {name} from clients on this computer."
            )
        });

        let custom = self.cut_devices.iter().filter(|device| device.is_custom);
        let device_notes = custom.map(|device| {
            format!(
                "In a lab, the library of {} can still reach any storage that it opens by itself.",
                device.name
            )
        });
        cable_notes.chain(device_notes).collect()
    }

    /// The persistent records of all nodes.
    pub(super) fn records(&self) -> Vec<NodeRecord> {
        let record = |(name, member): (&String, &LabNode)| NodeRecord {
            name: name.clone(),
            number: member.number,
            is_evicted: member.is_evicted,
        };
        self.ordered_members().into_iter().map(record).collect()
    }
}

impl LabState {
    /// Loads or creates the node list, network layout, token and spare disks in `folder`, and
    /// starts the lab's clock, but no node. `url` is the address of the lab's own server.
    pub(super) fn new(
        options: LabOptions,
        folder: LabDir,
        url: String,
    ) -> Result<LabState, LabError> {
        let existing_nodes = node_list::load(&folder.path)?;
        let records = node_list::extend(&existing_nodes, &options, &folder.path)?;
        let layout = choose_layout(&options, &folder, &records, &existing_nodes)?;

        let io_error = |error| LabError::Directory { path: folder.path.clone(), error };
        let token = Token::load_or_create(&folder.path).map_err(io_error)?;
        let service_command = match &options.service {
            Some(args) => args.clone(),
            None => {
                let executable = wolfden_os::current_exe().map_err(io_error)?;
                vec![executable.into(), "service".into(), "run".into()]
            }
        };

        let client = token
            .client_builder()
            .pool_idle_timeout(POOL_IDLE_TIMEOUT)
            .build()
            .map_err(LabError::Client)?;

        let cluster_name =
            options.cluster_name.as_deref().unwrap_or(DEFAULT_CLUSTER_NAME).to_owned();
        let mut state = MutableState { next_event: 1, cluster_name, ..MutableState::default() };
        node_list::save(&folder.path, &records).map_err(io_error)?;
        spare_disks::create(&folder.path, options.disks, existing_nodes.is_empty())?;
        for record in records {
            state.members.insert(record.name.clone(), LabNode::new(&folder.path, &record));
        }

        let addresses = Addresses::new(&folder.path.join("shared")).map_err(io_error)?;
        let clock = Clock::start();
        let clock_keeper = super::node_process::start_clock(&folder.path).map_err(io_error)?;
        Ok(LabState {
            layout: Mutex::new(layout),
            membership_change: tokio::sync::Mutex::new(()),
            link_push: tokio::sync::Mutex::new(()),
            end_request: watch::channel(None).0,
            options,
            directory: folder.path.clone(),
            folder,
            run_id: wolfden_os::random::token(),
            rest: rest::Client::new(&url, token.text.clone())?,
            url,
            client,
            token,
            service_command,
            witness_key: Mutex::default(),
            addresses,
            ledger_client: std::sync::OnceLock::new(),
            state: Mutex::new(state),
            changed: watch::channel(0).0,
            activity: Notify::new(),
            shutdown: watch::channel(false).0,
            history: HistoryCollector::new(clock),
            clock,
            clock_keeper,
        })
    }

    /// The state, locked.
    pub(super) fn state(&self) -> MutexGuard<'_, MutableState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Which nodes are on which network now.
    pub(super) fn layout(&self) -> NetworkLayout {
        self.layout.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn set_layout(&self, layout: NetworkLayout) {
        *self.layout.lock().unwrap_or_else(PoisonError::into_inner) = layout;
    }

    /// The name of the cluster, as its nodes last said.
    pub(super) fn cluster_name(&self) -> String {
        self.state().cluster_name.clone()
    }

    /// The names of all nodes, in order.
    pub(super) fn names(&self) -> Vec<String> {
        self.state().records().into_iter().map(|record| record.name).collect()
    }

    /// The names of the nodes that are not evicted, in order.
    pub(super) fn member_names(&self) -> Vec<String> {
        self.state()
            .records()
            .into_iter()
            .filter(|record| !record.is_evicted)
            .map(|record| record.name)
            .collect()
    }

    /// The lab's spelling of a node name. An unknown name is returned unchanged. Like all names in
    /// the cluster, node names are case-insensitive.
    pub(super) fn resolve_name(&self, name: &str) -> String {
        self.names()
            .into_iter()
            .find(|known| wolfden_api::names::same(known, name))
            .unwrap_or_else(|| name.to_owned())
    }

    /// Subscribes to a counter that is incremented with every change of the lab.
    pub(super) fn changed(&self) -> watch::Receiver<u64> {
        self.activity.notify_one();
        self.changed.subscribe()
    }

    /// Wakes the clients that watch the lab.
    pub(super) fn notify_watchers(&self) {
        self.activity.notify_one();
        self.changed.send_modify(|count| *count += 1);
    }

    /// Waits until the lab has changed or gained a subscriber since the last call. Returns at once
    /// while there is a subscriber.
    pub(super) async fn wait_for_activity(&self) {
        if self.changed.receiver_count() == 0 {
            self.activity.notified().await;
        }
    }

    /// Records an informational event.
    pub(super) fn emit_info(&self, text: String, node: Option<&str>) {
        self.emit(Level::Information, text, node, None);
    }

    /// Records a warning event.
    pub(super) fn emit_warning(&self, text: String, node: Option<&str>) {
        self.emit(Level::Warning, text, node, None);
    }

    /// Records a change of a node's process state.
    pub(super) fn emit_process_change(
        &self,
        level: Level,
        text: String,
        node: &str,
        processes: ProcessState,
    ) {
        self.emit(level, text, Some(node), Some(Change::Processes(processes)));
    }

    /// Records that no link is cut any more.
    pub(super) fn emit_links_restored(&self, text: &str) {
        self.emit(Level::Information, text.to_owned(), None, Some(Change::LinksRestored));
    }

    /// Records an event from the arbitration observer about a quorum resource. `broken` names the
    /// violated invariant, and is `None` when a violation has ended.
    pub(super) fn emit_about_arbitration(
        &self,
        level: Level,
        text: String,
        resource: String,
        broken: Option<&str>,
    ) {
        let change = broken.map(|name| Change::InvariantBroken(name.to_owned()));
        self.emit_about(level, text, Some(Subject::Resource(resource)), change);
    }

    fn emit(&self, level: Level, text: String, node: Option<&str>, change: Option<Change>) {
        self.emit_about(level, text, node.map(|name| Subject::Node(name.to_owned())), change);
    }

    fn emit_about(
        &self,
        level: Level,
        text: String,
        subject: Option<Subject>,
        change: Option<Change>,
    ) {
        let notice = Notice {
            subject,
            change,
            ..Notice::new(self.clock.wall_time(), level, Component::Cs, format!("Lab: {text}"))
        };

        // Every cut and repair emits an event before the nodes are notified, so this call records
        // every change to the cuts in the history.
        self.record_cuts();
        let view = Arc::new(NoticeView::new(&notice, "lab"));
        {
            let mut state = self.state();
            let number = state.next_event;
            state.next_event += 1;
            if state.events.len() >= MAX_EVENTS {
                state.events.pop_front();
            }
            state.events.push_back((number, view));
        }
        self.notify_watchers();
    }

    /// The events that follow number `after`.
    pub(super) fn events(&self, after: u64) -> Vec<(u64, Arc<NoticeView>)> {
        let state = self.state();
        let from = state.events.partition_point(|(number, _)| *number <= after);
        state.events.iter().skip(from).cloned().collect()
    }

    /// The number of the newest event.
    pub(super) fn last_event(&self) -> u64 {
        self.state().next_event - 1
    }

    /// What clients see of the lab.
    pub(super) fn view(&self) -> LabView {
        let network_names =
            self.layout().networks().map(|number| self.network_name(number)).collect();
        let state = self.state();
        let mut shown = state.ordered_members();

        // An evicted node that is starting is most likely about to join.
        let is_outside = |member: &LabNode| {
            member.is_evicted && !matches!(member.process, ServiceProcess::Starting(_))
        };
        let evicted_nodes = shown
            .iter()
            .filter(|(_, member)| is_outside(member))
            .map(|&(name, _)| name.clone())
            .collect();

        shown.retain(|(_, member)| !member.is_evicted || member.process != ServiceProcess::Stopped);
        let nodes = shown.iter().map(|&(name, member)| LabNodeView {
            name: name.clone(),
            process: member.state_name().to_owned(),
            process_id: member.process_id(),
            api_address: member.ready.as_ref().map(|ready| ready.api.clone()),
            restarts: member.restarts,
            storage_cut: StoragePath::for_node(&member.run_dir()).is_cut()
                || state.sites.path_to_device(name, &()).is_none(),
            unplugged: member.unplugged.iter().copied().collect(),
            trouble: member.failure.as_ref().map(NodeFailure::to_string),
            needs_rebuild: member.failure.as_ref().is_some_and(NodeFailure::is_data_error),
        });

        let names = || shown.iter().map(|&(name, _)| name);
        let pairs = names()
            .flat_map(|from| names().filter(move |to| *to != from).map(move |to| (from, to)));
        let links = pairs.map(|(from, to)| LinkView {
            from: from.clone(),
            to: to.clone(),
            cut: state.cuts.contains(&(from.clone(), to.clone())),
            cut_on: state
                .network_cuts
                .iter()
                .filter(|(_, a, b)| a == from && b == to)
                .map(|(network, ..)| *network)
                .collect(),
        });

        let (sites, site_links) = super::sites::views(&state.sites);
        LabView {
            url: self.url.clone(),
            directory: self.directory.display().to_string(),
            process_id: std::process::id(),
            nodes: nodes.collect(),
            evicted_nodes,
            network_names,
            subnets: self.layout().subnet_networks().collect(),
            links: links.collect(),
            sites,
            site_links,
            cut_devices: state.cut_devices.iter().map(|device| device.name.clone()).collect(),
            limitations: state.limitations(),
            timed_out: false,
        }
    }

    /// Nodes that do not run although they should, with the reason and what helps.
    pub(super) fn failure_messages(&self) -> Vec<String> {
        let state = self.state();
        let members = state.members.iter().filter(|(_, member)| !member.is_evicted);
        let failed = members.filter_map(|(name, member)| Some((name, member.failure.as_ref()?)));
        failed
            .map(|(name, failure)| format!("{name} is not running: {}", failure.with_advice(name)))
            .collect()
    }

    /// Asks a node for a small JSON document.
    pub(super) async fn get_json(&self, api: &str, path: &str) -> Option<serde_json::Value> {
        self.try_get_json(api, path).await.ok()
    }

    /// Like [`LabState::get_json`], with the reason for a failure.
    pub(super) async fn try_get_json(
        &self,
        api: &str,
        path: &str,
    ) -> reqwest::Result<serde_json::Value> {
        let response =
            self.client.get(self.token.url(api, path)).timeout(REQUEST_TIMEOUT).send().await?;
        response.error_for_status()?.json().await
    }
}
