//! The state of a lab: its nodes, which links are cut, and what has happened.
//!
//! Shared by request handlers, process watchers and the polling loop. The lock of the state is
//! never held across a wait.

pub(crate) mod node;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use clusres::storage::device::StoragePath;
use clusres::storage::mounts::NodeMounts;
use rustix::process::{Signal, kill_process_group};
use tokio::sync::{Notify, watch};
use wolfden_api::codes::win32;
use wolfden_api::{Level, Refusal, names};
use wolfden_client::discovery::LabRecord;
use wolfden_client::rest;
use wolfden_config::{ClientCommand, DEFAULT_CLUSTER_NAME, Document, Lab};
use wolfden_engine::{Change, Component, NetworkLayout, Notice, ProcessState, Subject, Topology};
use wolfden_history::{Cuts, Fact, Process};
use wolfden_node::arbitration_record::ArbitrationEvent;
use wolfden_node::clock::Clock;
use wolfden_node::process_files::NodeProcess;
use wolfden_node::security::api_token::Token;
use wolfden_node::{arbitration_record, process_files};
use wolfden_os::lab_clock::ClockKeeper;
use wolfden_server::rest::history_collector::HistoryCollector;
use wolfden_view::NoticeView;
use wolfden_view::active_faults::ActiveFaults;
use wolfden_view::lab::{EndRequest, LabNodeView, LabView, SiteLinkView, SiteView};

use crate::description;
use crate::error::{LabError, NodeFailure};
use crate::folder::addresses::Addresses;
use crate::folder::lab_dir::{LabDir, has_node};
use crate::folder::node_list::NodeRecord;
use crate::folder::source_file::SourceFile;
use crate::folder::stated_sites::StatedSites;
use crate::folder::{applied_file, client_file, layout, node_list, spare_disks, starting_document};
use crate::machines::Switch;
use crate::options::LabOptions;
use crate::state::node::{
    Device, Health, LabNode, LinkDelivery, LogVersion, Power, ServiceProcess, to_pid,
};

/// How many events of the lab are remembered.
const MAX_EVENTS: usize = 1000;

/// How long an idle connection stays in the pool. This is shorter than a node's idle timeout.
const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(20);

/// Timeout of one small request to a node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// The shared state of a lab.
pub(crate) struct LabState {
    pub(crate) options: LabOptions,
    /// The completed document from which the lab was created; empty if its file was deleted.
    pub(crate) document: Document,
    /// The `[lab]` table that the lab's file had at this start.
    pub(crate) settings: Lab,
    /// Set before any node starts, if the nodes are separate machines.
    pub(crate) switch: OnceLock<Switch>,
    /// The folder held no lab before this run.
    pub(crate) is_first_run: bool,
    /// The lab is applying its own document, so changes from outside must wait.
    pub(crate) is_setting_up: watch::Sender<bool>,
    /// Held during a reset.
    pub(crate) reset: tokio::sync::Mutex<()>,
    /// Which nodes are on which network. No other lock is taken while this one is held.
    layout: Mutex<NetworkLayout>,
    /// Held while a node is added or removed, and while evictions are looked for.
    pub(crate) membership_change: tokio::sync::Mutex<()>,
    /// Held while links are sent to the nodes, so that an older state cannot arrive last.
    pub(crate) link_push: tokio::sync::Mutex<()>,
    /// The request of `POST /lab/end`. There is no receiver if the lab is embedded in another
    /// program, which is then responsible for stopping the lab.
    pub(crate) end_request: watch::Sender<Option<EndRequest>>,
    /// Held as long as the lab lives.
    pub(crate) folder: LabDir,
    pub(crate) directory: PathBuf,
    /// A random id of this run of the lab, which the processes of its nodes have in their
    /// environment.
    pub(crate) run_id: String,
    pub(crate) url: String,
    pub(crate) client: reqwest::Client,
    /// A typed client of the lab's own server.
    pub(crate) rest: rest::Client,
    /// The token that the nodes and the lab's own server require. `client` sends it with each
    /// request.
    pub(crate) token: Token,
    pub(crate) service_command: Vec<OsString>,
    /// Where the nodes look for a program that has a relative path, in the form of `PATH`.
    pub(crate) program_path: OsString,
    /// The folder of the lab's file, or else the one in which the lab was started.
    pub(crate) project: PathBuf,
    /// The key of the lab's witness server, once that runs.
    pub(crate) witness_key: Mutex<Option<String>>,
    pub(crate) addresses: Addresses,
    pub(crate) history: HistoryCollector,
    state: Mutex<MutableState>,
    changed: watch::Sender<u64>,
    activity: Notify,
    /// Set to true to stop all services together.
    pub(crate) shutdown: watch::Sender<bool>,
    clock: Clock,
    /// Keeps the clock that the nodes share.
    pub(crate) clock_keeper: ClockKeeper,
}

/// The part of the lab's state that is behind the lock.
#[derive(Default)]
pub(crate) struct MutableState {
    /// All of the lab's nodes by name, including the evicted ones.
    pub(crate) members: BTreeMap<String, LabNode>,
    /// Nodes are identified by name, and networks by number.
    pub(crate) faults: ActiveFaults<String, u8, Device>,
    pub(crate) sites: Sites,
    /// The names of the networks by number, as the nodes last reported them.
    pub(crate) networks: Vec<String>,
    /// The witness, as the nodes last reported it.
    pub(crate) witness: Option<Device>,
    /// The cuts that were last recorded in the history.
    pub(crate) recorded_cuts: Cuts,
    events: VecDeque<(u64, Arc<NoticeView>)>,
    next_event: u64,
    /// The warnings that a starting lab also prints.
    pub(crate) remarks: Vec<String>,
    /// See [`LabView::network_problems`].
    pub(crate) network_problems: BTreeSet<String>,
    /// See [`LabView::shared_folders`].
    pub(crate) shared_folders: Vec<String>,
    /// The running library check, if any.
    pub(crate) checker: Option<CheckProcess>,
    /// The client of the lab's file, and whether one of its requests has succeeded. The error is that
    /// of the latest request.
    pub(crate) first_request: Option<(wolfden_config::ClientCommand, Result<(), String>)>,
    /// The lab is shutting down: nothing is restarted.
    pub(crate) is_stopping: bool,
    /// The name that the nodes last reported.
    pub(crate) cluster_name: String,
    /// The `[client]` table of the latest document that had one.
    pub(crate) client_command: Option<ClientCommand>,
    /// The index of the cluster's log at which the members were last compared with the cluster's
    /// nodes.
    pub(crate) compared_index: u64,
    /// This lab's entry in the file of running labs, if it has one.
    pub(crate) announced: Option<LabRecord>,
}

impl MutableState {
    /// All nodes, by number.
    pub(crate) fn ordered_members(&self) -> Vec<(&String, &LabNode)> {
        let mut members: Vec<_> = self.members.iter().collect();
        members.sort_by_key(|(_, member)| member.number);
        members
    }

    /// The id that a node last had, unless it was evicted and a member has that id now.
    pub(crate) fn id_of(&self, node: &LabNode) -> Option<u32> {
        let id = node.ready.as_ref()?.id;
        let has_id = |other: &LabNode| {
            !other.is_evicted && other.ready.as_ref().is_some_and(|ready| ready.id == id)
        };
        (!node.is_evicted || !self.members.values().any(has_id)).then_some(id)
    }

    /// Makes the next push send every node its links and cables.
    pub(crate) fn outdate_links(&mut self) {
        for member in self.members.values_mut() {
            member.links = LinkDelivery::Outdated;
        }
    }

    /// See [`LabView::limitations`].
    fn limitations(&self, are_nodes_separate: bool) -> Vec<String> {
        let unplugged: BTreeSet<&String> =
            self.faults.cables.iter().map(|(node, _)| node).collect();
        let cable_notes = unplugged.into_iter().map(|name| {
            let others = if are_nodes_separate { "servers" } else { "clients" };
            format!(
                "In a lab, a pulled cable does not disconnect {name} from {others} on this computer."
            )
        });

        let custom = self.faults.devices.iter().filter(|device| device.is_custom);
        let device_notes = custom.map(|device| {
            format!(
                "In a lab, the library of {} can still reach any storage that it opens by itself.",
                device.name
            )
        });

        let are_sites_cut =
            self.sites.sites().iter().any(|site| !self.sites.cut_from(site).is_empty());
        let are_nodes_cut = !self.faults.links.is_empty()
            || !self.faults.network_links.is_empty()
            || !self.faults.cables.is_empty();
        let cut_note = (are_nodes_cut || are_sites_cut).then(|| {
            "In a lab, a cut separates only the Cluster services. The nodes' programs can still \
             reach each other."
                .to_owned()
        });
        cable_notes.chain(cut_note.filter(|_| !are_nodes_separate)).chain(device_notes).collect()
    }

    /// The persistent records of all nodes.
    pub(crate) fn records(&self) -> Vec<NodeRecord> {
        let record = |(name, member): (&String, &LabNode)| NodeRecord {
            name: name.clone(),
            number: member.number,
            is_evicted: member.is_evicted,
        };
        self.ordered_members().into_iter().map(record).collect()
    }
}

/// The process group of the running check.
pub(crate) struct CheckProcess {
    pub(crate) resource_type: String,
    pub(crate) group: u32,
}

impl CheckProcess {
    pub(crate) fn kill(&self) {
        if let Some(group) = to_pid(self.group) {
            // It may have exited already.
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

impl LabState {
    /// Loads or creates the document, node list, network layout and token in `folder`, and
    /// starts the lab's clock, but no node. `url` is the address of the lab's own server.
    pub(crate) fn new(
        options: LabOptions,
        folder: LabDir,
        url: String,
    ) -> Result<LabState, LabError> {
        let existing_nodes = node_list::load(&folder.path)?;
        let io_error = |error| LabError::Directory { path: folder.path.clone(), error };
        let has_cluster = existing_nodes.iter().any(|node| has_node(&folder.path.join(&node.name)));
        let is_being_reset = starting_document::is_being_reset(&folder.path);
        let (document, records, layout);
        if has_cluster && !is_being_reset {
            document = starting_document::load(&folder.path)?;
            records = node_list::extend(&existing_nodes, &options, &folder.path)?;
            layout = layout::choose_layout(&options, &folder, &records, &existing_nodes)?;
            spare_disks::create(&folder.path, options.disks.unwrap_or(0))?;
            node_list::save(&folder.path, &records).map_err(io_error)?;
        } else {
            if is_being_reset {
                document = starting_document::load(&folder.path)?;
                starting_document::discard_nodes(&folder.path).map_err(io_error)?;
            } else {
                document = description::for_new_lab(&options, &existing_nodes, &folder.path)?;
                match &options.file {
                    Some(file) => file.mark_applied(&folder.path)?,
                    None => SourceFile::mark_unapplied(&folder.path).map_err(io_error)?,
                }
            }
            records = node_list::of_document(&document, &existing_nodes, &folder.path)?;
            layout = layout::layout_of_document(&document);
            starting_document::save(&folder.path, &document, &records).map_err(io_error)?;
        }

        let token = Token::load_or_create(&folder.path).map_err(io_error)?;
        let service_command = match &options.service {
            Some(args) => args.clone(),
            None => {
                let executable = wolfden_os::current_exe().map_err(io_error)?;
                vec![executable.into(), "service".into(), "run".into()]
            }
        };

        let source = options.file.as_ref().map(|file| file.source.clone());
        let project = source.or(SourceFile::load(&folder.path)?);
        let project = project.and_then(|source| source.path.parent().map(Path::to_owned));
        let folders: Vec<PathBuf> = project.into_iter().chain(std::env::current_dir()).collect();
        let program_path = std::env::join_paths(&folders).unwrap_or_default();

        let client = token
            .client_builder()
            .pool_idle_timeout(POOL_IDLE_TIMEOUT)
            .build()
            .map_err(LabError::Client)?;

        let cluster_name =
            document.cluster.name.as_deref().unwrap_or(DEFAULT_CLUSTER_NAME).to_owned();
        // A damaged file must stop the lab before it starts a node.
        StatedSites::load(&folder.path)?;
        let client_command = client_file::load(&folder.path)?;
        let mut state =
            MutableState { next_event: 1, cluster_name, client_command, ..MutableState::default() };
        for record in records {
            let node = LabNode::new(&folder.path, &record);
            // A cut storage path outlives the lab that has cut it.
            let is_cut = StoragePath::for_node(&node.run_dir()).is_cut();
            state.faults.set_storage(record.name.clone(), is_cut);
            state.members.insert(record.name.clone(), node);
        }

        let addresses = Addresses::new(&folder.path.join("shared")).map_err(io_error)?;
        let run_id = wolfden_os::random::token();
        let clock = Clock::start();
        let clock_keeper = start_clock(&folder.path).map_err(io_error)?;
        let settings = match &options.file {
            Some(file) => file.document.lab.clone(),
            None => applied_file::load(&folder.path)?.as_ref().unwrap_or(&document).lab.clone(),
        };
        Ok(LabState {
            document,
            settings,
            switch: OnceLock::new(),
            is_first_run: existing_nodes.is_empty(),
            is_setting_up: watch::channel(false).0,
            reset: tokio::sync::Mutex::new(()),
            layout: Mutex::new(layout),
            membership_change: tokio::sync::Mutex::new(()),
            link_push: tokio::sync::Mutex::new(()),
            end_request: watch::channel(None).0,
            options,
            directory: folder.path.clone(),
            folder,
            rest: rest::Client::new(&url, token.text.clone())?.inside_lab(Some(run_id.clone())),
            run_id,
            url,
            client,
            token,
            service_command,
            program_path,
            project: folders.into_iter().next().unwrap_or_default(),
            witness_key: Mutex::default(),
            addresses,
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
    pub(crate) fn state(&self) -> MutexGuard<'_, MutableState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Which nodes are on which network now.
    pub(crate) fn layout(&self) -> NetworkLayout {
        self.layout.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set_layout(&self, layout: NetworkLayout) {
        *self.layout.lock().unwrap_or_else(PoisonError::into_inner) = layout;
    }

    /// The name of the cluster, as its nodes last said.
    pub(crate) fn cluster_name(&self) -> String {
        self.state().cluster_name.clone()
    }

    /// The names of all nodes, in order.
    pub(crate) fn names(&self) -> Vec<String> {
        self.state().records().into_iter().map(|record| record.name).collect()
    }

    /// The names of the nodes that are not evicted, in order.
    pub(crate) fn member_names(&self) -> Vec<String> {
        self.state()
            .records()
            .into_iter()
            .filter(|record| !record.is_evicted)
            .map(|record| record.name)
            .collect()
    }

    /// The lab's spelling of a node name. An unknown name is returned unchanged. Like all names in
    /// the cluster, node names are case-insensitive.
    pub(crate) fn resolve_name(&self, name: &str) -> String {
        self.names()
            .into_iter()
            .find(|known| wolfden_api::names::same(known, name))
            .unwrap_or_else(|| name.to_owned())
    }

    /// Subscribes to a counter that is incremented with every change of the lab.
    pub(crate) fn changed(&self) -> watch::Receiver<u64> {
        self.activity.notify_one();
        self.changed.subscribe()
    }

    /// Wakes the clients that watch the lab.
    pub(crate) fn notify_watchers(&self) {
        self.activity.notify_one();
        self.changed.send_modify(|count| *count += 1);
    }

    /// Waits until the lab has changed or gained a subscriber since the last call. Returns at once
    /// while there is a subscriber.
    pub(crate) async fn wait_for_activity(&self) {
        if self.changed.receiver_count() == 0 {
            self.activity.notified().await;
        }
    }

    /// Records an informational event.
    pub(crate) fn emit_info(&self, text: String, node: Option<&str>) {
        self.emit(Level::Information, text, node, None);
    }

    /// Records a warning event.
    pub(crate) fn emit_warning(&self, text: String, node: Option<&str>) {
        self.emit(Level::Warning, text, node, None);
    }

    /// Records a warning event, and keeps it for the banner.
    pub(crate) fn emit_remark(&self, text: String, node: Option<&str>) {
        self.state().remarks.push(text.clone());
        self.emit_warning(text, node);
    }

    /// Records a change of a node's process state.
    pub(crate) fn emit_process_change(
        &self,
        level: Level,
        text: String,
        node: &str,
        processes: ProcessState,
    ) {
        self.emit(level, text, Some(node), Some(Change::Processes(processes)));
    }

    /// Records that no link is cut any more.
    pub(crate) fn emit_links_restored(&self, text: &str) {
        self.emit(Level::Information, text.to_owned(), None, Some(Change::LinksRestored));
    }

    /// Records an event from the arbitration observer about a quorum resource. `broken` names the
    /// violated invariant, and is `None` when a violation has ended.
    pub(crate) fn emit_about_arbitration(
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
    pub(crate) fn events(&self, after: u64) -> Vec<(u64, Arc<NoticeView>)> {
        let state = self.state();
        let from = state.events.partition_point(|(number, _)| *number <= after);
        state.events.iter().skip(from).cloned().collect()
    }

    /// The number of the newest event.
    pub(crate) fn last_event(&self) -> u64 {
        self.state().next_event - 1
    }

    /// What clients see of the lab.
    pub(crate) fn view(&self) -> LabView {
        let network_names: Vec<String> =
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
            process: member.process_state(),
            process_id: member.process_id(),
            api_address: member.ready.as_ref().map(|ready| ready.api.clone()),
            restarts: member.restarts,
            is_halted: member.power != Power::On,
            trouble: member.failure.as_ref().map(NodeFailure::to_string),
            needs_rebuild: member.failure.as_ref().is_some_and(NodeFailure::is_data_error),
        });

        let is_shown = |name: &&String| shown.iter().any(|(other, _)| other == name);
        let faults = state.faults.translate(
            |name| Some(name).filter(is_shown).cloned(),
            |number| network_names.get(usize::from(*number).checked_sub(1)?).cloned(),
            |device| Some(device.name.clone()),
        );

        let (sites, site_links) = site_views(&state.sites);
        let private = self.switch.get().into_iter().flat_map(|switch| &switch.folders.private);
        LabView {
            url: self.url.clone(),
            directory: self.directory.display().to_string(),
            process_id: std::process::id(),
            nodes: nodes.collect(),
            evicted_nodes,
            network_names,
            subnets: self.layout().subnet_networks().collect(),
            faults,
            sites,
            site_links,
            switch: self.switch.get().map(|switch| switch.socket.display().to_string()),
            network_problems: state.network_problems.iter().cloned().collect(),
            private_folders: private.map(|folder| folder.display().to_string()).collect(),
            shared_folders: state.shared_folders.clone(),
            services: self.settings.services.keys().cloned().collect(),
            limitations: state.limitations(self.switch.get().is_some()),
            timed_out: false,
            failure: None,
        }
    }

    /// Nodes that do not run although they should, with the reason and what helps.
    pub(crate) fn failure_messages(&self) -> Vec<String> {
        let state = self.state();
        let members = state.members.iter().filter(|(_, member)| !member.is_evicted);
        let failed = members.filter_map(|(name, member)| Some((name, member.failure.as_ref()?)));
        failed
            .map(|(name, failure)| format!("{name} is not running: {}", failure.with_advice(name)))
            .collect()
    }

    /// Asks a node for a small JSON document.
    pub(crate) async fn get_json(&self, api: &str, path: &str) -> Option<serde_json::Value> {
        self.try_get_json(api, path).await.ok()
    }

    /// Like [`LabState::get_json`], with the reason for a failure.
    pub(crate) async fn try_get_json(
        &self,
        api: &str,
        path: &str,
    ) -> reqwest::Result<serde_json::Value> {
        let response =
            self.client.get(self.token.url(api, path)).timeout(REQUEST_TIMEOUT).send().await?;
        response.error_for_status()?.json().await
    }

    /// Refuses unless the node exists and is in the required state.
    pub(crate) fn require_state(
        &self,
        name: &str,
        required: &str,
        is_in_state: impl Fn(&LabNode) -> bool,
    ) -> Result<(), Refusal> {
        let state = self.state();
        let Some(member) = state.members.get(name) else {
            let names = state.members.keys().cloned().collect::<Vec<_>>().join(", ");
            let text = format!("the lab has no node '{name}'; its nodes are {names}");
            return Err(
                Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
            );
        };

        if is_in_state(member) {
            return Ok(());
        }
        Err(invalid_state(
            name,
            format!("{name} is {}, but must be {required} for this action", member.process_state()),
        ))
    }

    /// The `--interface` options of the node with this name and number.
    pub(crate) fn configured_interfaces(
        &self,
        layout: &NetworkLayout,
        name: &str,
        number: u32,
    ) -> Vec<String> {
        let count = layout.networks().count();
        let networks = layout.networks_of(number);
        networks
            .filter_map(|network| self.document.interface(network, count, name, number))
            .collect()
    }

    /// A node's networks with its loopback address on each; none if the lab has only one network.
    pub(crate) fn interfaces_of(&self, member: &LabNode) -> Vec<(u8, IpAddr)> {
        let layout = self.layout();
        if !layout.has_several() {
            return Vec::new();
        }
        let networks = layout.networks_of(member.number);
        networks.map(|network| (network, address_on(network, member))).collect()
    }

    /// The cluster's name for the network with this number.
    pub(crate) fn network_name(&self, number: u8) -> String {
        let reported = self.state().networks.get(usize::from(number) - 1).cloned();
        reported.unwrap_or_else(|| NetworkLayout::name(number))
    }

    /// Whether all cables of a node are pulled.
    pub(crate) fn is_unplugged(&self, name: &str) -> bool {
        let layout = self.layout();
        let state = self.state();
        state.members.get(name).is_some_and(|member| {
            layout
                .networks_of(member.number)
                .all(|network| state.faults.cables.contains(&(name.to_owned(), network)))
        })
    }

    /// The API addresses of the running nodes, in the order in which to try them: nodes with
    /// quorum, then other responsive nodes, then the rest. Within each of these, the side that was
    /// forced last comes first. Without quorum, so does the newest state.
    pub(crate) fn ranked_apis(&self) -> Vec<String> {
        self.ranked_apis_avoiding(None)
    }

    /// Like `ranked_apis`, but the node with this name or id comes last within its rank, as evicted
    /// nodes do.
    pub(crate) fn ranked_apis_avoiding(&self, avoided: Option<&str>) -> Vec<String> {
        let state = self.state();
        let mut ranked = Vec::new();
        for (name, member) in &state.members {
            let Some(api) = member.api() else { continue };
            let has_id = |text: &str| state.id_of(member).is_some_and(|id| text.parse() == Ok(id));
            let is_avoided = avoided.is_some_and(|text| names::same(text, name) || has_id(text));
            let rank = match member.health {
                Health { is_quorate: true, .. } => 0,
                Health { is_responsive: true, .. } => 1,
                Health { .. } => 2,
            };
            // A node that was asked to stop looks healthy until the next status poll, but may exit
            // before it responds.
            let is_leaving = is_avoided || member.is_evicted || member.is_down_on_purpose;
            // A node with quorum catches up before it answers.
            let LogVersion { lineage, applied } = member.version;
            let applied = (!member.health.is_quorate).then_some(applied);
            let sort_key = (rank, Reverse(lineage), is_leaving, Reverse(applied));
            ranked.push((sort_key, api.to_owned()));
        }

        ranked.sort_by_key(|(sort_key, _)| *sort_key);
        ranked.into_iter().map(|(_, api)| api).collect()
    }

    /// Records what has become of a node's processes.
    pub(crate) fn record_process(&self, node: &str, state: Process) {
        self.history.record(Fact::Process { node: node.to_owned(), state });
    }

    /// Records all that is cut now, if that has changed.
    pub(crate) fn record_cuts(&self) {
        let mut cuts = Cuts::from(&self.view());
        {
            let state = self.state();
            let is_cut_off = |node: &&String| state.sites.path_to_device(node, &()).is_none();
            let nodes: BTreeSet<String> =
                state.members.keys().filter(is_cut_off).cloned().collect();
            if let Some(witness) = state.witness.as_ref().filter(|_| !nodes.is_empty()) {
                cuts.device_paths.insert(witness.name.clone(), nodes);
            }
        }
        if std::mem::replace(&mut self.state().recorded_cuts, cuts.clone()) != cuts {
            self.history.record(Fact::Cuts(cuts));
        }
    }

    /// Tells the observer what the lab has done to a node.
    pub(crate) fn record_for_observer(&self, node: &str, event: ArbitrationEvent) {
        if let Err(error) = arbitration_record::append(&self.directory.join("shared"), node, event)
        {
            tracing::warn!("the arbitration observer missed an event from {node}: {error}");
        }
    }

    /// The mount points of a node's disks.
    pub(crate) fn mounts_of(&self, name: &str) -> NodeMounts {
        NodeMounts::for_node(&self.directory.join("shared"), name)
    }
}

pub(crate) fn invalid_state(name: &str, text: String) -> Refusal {
    Refusal::new(win32::ERROR_INVALID_STATE, text).with_fact("Node", name)
}

/// The address of a node on one of several networks.
pub(crate) fn address_on(network: u8, member: &LabNode) -> IpAddr {
    IpAddr::from([127, network, 0, u8::try_from(member.number).unwrap_or(u8::MAX)])
}

/// Starts the clock of the lab in this directory. The clock pauses while one of the lab's services
/// or watchdogs is waiting for a CPU.
fn start_clock(lab_dir: &Path) -> std::io::Result<ClockKeeper> {
    let file = lab_dir.join("shared").join(".clock");
    let lab_dir = lab_dir.to_owned();
    ClockKeeper::start(&file, move || {
        let node_dirs = std::fs::read_dir(&lab_dir).into_iter().flatten().flatten();
        let processes =
            node_dirs.flat_map(|dir| process_files::service_and_watchdog(&dir.path().join("run")));
        processes.map(NodeProcess::pid).collect()
    })
}

/// The lab's topology. Nodes are identified by name, and `()` identifies the only device, which is
/// the witness.
pub(crate) type Sites = Topology<String, ()>;

/// What clients see of the sites and of the links between them.
fn site_views(sites: &Sites) -> (Vec<SiteView>, Vec<SiteLinkView>) {
    let site = |name: &String| SiteView {
        name: name.clone(),
        nodes: sites.nodes_at(name),
        witness: sites.site_of_device(&()) == Some(name.as_str()),
        down: sites.is_down(name),
        cut_from: sites.cut_from(name),
    };
    (sites.sites().iter().map(site).collect(), SiteLinkView::all(sites))
}
