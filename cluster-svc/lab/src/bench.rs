//! The state of a lab: its nodes, which links are cut, and what has happened.
//!
//! Shared by request handlers, process watchers and the polling loop. One lock, never held across a wait.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use clusreg::{VecMap, VecSet};
use cluster_engine::{Change, Component, Level, Notice, Processes, Subject};
use serde::Serialize;
use tokio::sync::{Notify, watch};

use super::folder::Folder;
use super::member::Member;
use super::options::{LabError, LabOptions, MOST_NODES, NEW_NODES, heartbeat_ms};
use cluster_node::clock::Clock;
use cluster_node::token::Token;
use cluster_view::NoticeView;

/// How many events of the lab are remembered.
const MAX_EVENTS: usize = 1000;
/// How long a connection that is not used is kept for the next request: not as long as a node keeps it.
const KEEP_IDLE: Duration = Duration::from_secs(20);
/// How long a node may take to answer one small question.
const ASK_LIMIT: Duration = Duration::from_secs(2);

/// A lab.
pub(super) struct Bench {
    pub(super) options: LabOptions,
    /// Held as long as the lab lives.
    pub(super) folder: Folder,
    pub(super) directory: PathBuf,
    pub(super) url: String,
    pub(super) client: reqwest::Client,
    /// What the nodes and the front ask for. The client shows it with each request.
    pub(super) token: Token,
    pub(super) service: Vec<OsString>,
    state: Mutex<BenchState>,
    changed: watch::Sender<u64>,
    used: Notify,
    /// True: the services are to end, all together.
    pub(super) ends: watch::Sender<bool>,
    clock: Clock,
}

/// What changes.
#[derive(Default)]
pub(super) struct BenchState {
    /// By name.
    pub(super) members: VecMap<String, Member>,
    /// Ways that are cut: from, to.
    pub(super) cuts: VecSet<(String, String)>,
    /// Ways that are cut on one of several networks.
    pub(super) network_cuts: VecSet<(u8, String, String)>,
    events: VecDeque<(u64, Arc<NoticeView>)>,
    next_event: u64,
    /// The library that is looked at beside the cluster.
    pub(super) checker: Option<super::libraries::Checker>,
    /// The lab is on its way out: nothing is started again.
    pub(super) is_ending: bool,
}

/// `GET /lab`.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct LabView {
    pub(super) url: String,
    pub(super) directory: String,
    pub(super) nodes: Vec<LabNodeView>,
    pub(super) links: Vec<LinkView>,
}

/// A node as the lab sees it.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct LabNodeView {
    pub(super) name: String,
    pub(super) process: &'static str,
    pub(super) process_id: Option<u32>,
    pub(super) api_address: Option<String>,
    pub(super) restarts: u32,
    /// The quorum device is out of its reach.
    pub(super) storage_cut: bool,
    /// Why it does not run although it should.
    pub(super) trouble: Option<String>,
    /// What it has in its folder cannot be used; a start with `Rebuild` fills it anew from the others.
    pub(super) needs_rebuild: bool,
}

/// One way between two nodes.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct LinkView {
    pub(super) from: String,
    pub(super) to: String,
    pub(super) cut: bool,
    /// Networks on which alone it is cut.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) cut_on: Vec<u8>,
}

impl Bench {
    pub(super) fn new(options: LabOptions, folder: Folder, url: String) -> Result<Bench, LabError> {
        let prefix = folder.node_prefix().unwrap_or_else(|| options.node_prefix.clone());
        let there = folder.nodes(&prefix);
        let nodes = options.nodes.unwrap_or(if there == 0 { NEW_NODES } else { there });
        if !(1..=MOST_NODES).contains(&nodes) {
            return Err(LabError::Nodes(nodes));
        }
        let failed = |error| LabError::Directory { path: folder.path.clone(), error };
        let token = Token::of_cluster(&folder.path.join("shared")).map_err(failed)?;
        let service = match &options.service {
            Some(words) => words.clone(),
            None => {
                let own = std::env::current_exe();
                let own = own.map_err(|error| LabError::Directory { path: folder.path.clone(), error })?;
                vec![own.into(), "service".into(), "run".into()]
            }
        };
        let client = token.client().connect_timeout(ASK_LIMIT).pool_idle_timeout(KEEP_IDLE).build()?;
        let mut state = BenchState { next_event: 1, ..BenchState::default() };
        for number in 1..=nodes {
            let name = format!("{prefix}{number}");
            state.members.insert(name.clone(), Member::new(folder.path.join(&name)));
        }
        let networks = options.networks.max(folder.networks());
        Ok(Bench {
            options: LabOptions { networks, heartbeat_ms: heartbeat_ms(options.heartbeat_ms, nodes), ..options },
            directory: folder.path.clone(),
            folder,
            url,
            client,
            token,
            service,
            state: Mutex::new(state),
            changed: watch::channel(0).0,
            used: Notify::new(),
            ends: watch::channel(false).0,
            clock: Clock::start(),
        })
    }

    /// The state, locked.
    pub(super) fn state(&self) -> MutexGuard<'_, BenchState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The names of all nodes, in order.
    pub(super) fn names(&self) -> Vec<String> {
        self.state().members.keys().cloned().collect()
    }

    /// A number that grows with every change of the lab.
    pub(super) fn changed(&self) -> watch::Receiver<u64> {
        self.used.notify_one();
        self.changed.subscribe()
    }

    /// Says that something has changed that clients can see.
    pub(super) fn bump(&self) {
        self.used.notify_one();
        self.changed.send_modify(|count| *count += 1);
    }

    /// Returns once the lab has changed or had a client since the last call, and at once while a client follows it.
    pub(super) async fn until_used(&self) {
        if self.changed.receiver_count() == 0 {
            self.used.notified().await;
        }
    }

    /// Tells what the lab has done.
    pub(super) fn tell(&self, text: String, node: Option<&str>) {
        self.tell_as(Level::Information, text, node, None);
    }

    /// Tells of something that the lab did not do.
    pub(super) fn tell_warning(&self, text: String, node: Option<&str>) {
        self.tell_as(Level::Warning, text, node, None);
    }

    /// Tells what became of the processes of a node.
    pub(super) fn tell_processes(&self, level: Level, text: String, node: &str, now: Processes) {
        self.tell_as(level, text, Some(node), Some(Change::Processes(now)));
    }

    fn tell_as(&self, level: Level, text: String, node: Option<&str>, change: Option<Change>) {
        let notice = Notice {
            subject: node.map(|name| Subject::Node(name.to_owned())),
            change,
            ..Notice::new(self.clock.now(), level, Component::Cs, format!("Lab: {text}"))
        };
        let view = Arc::new(NoticeView::of(&notice, "lab"));
        {
            let mut state = self.state();
            let number = state.next_event;
            state.next_event += 1;
            if state.events.len() >= MAX_EVENTS {
                state.events.pop_front();
            }
            state.events.push_back((number, view));
        }
        self.bump();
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

    /// The numbers of the networks, where there are several.
    pub(super) fn networks(&self) -> std::ops::RangeInclusive<u8> {
        let count = u8::try_from(self.options.networks).unwrap_or(1);
        if count > 1 { 1..=count } else { std::ops::RangeInclusive::new(1, 0) }
    }

    /// What clients see of the lab.
    pub(super) fn view(&self) -> LabView {
        let state = self.state();
        let nodes = state.members.iter().map(|(name, member)| LabNodeView {
            name: name.clone(),
            process: member.word(),
            process_id: member.process_id(),
            api_address: member.ready.as_ref().map(|ready| ready.api.clone()),
            restarts: member.restarts,
            storage_cut: super::storage::is_cut(&member.run_dir()),
            trouble: member.trouble.as_ref().map(|trouble| trouble.text.clone()),
            needs_rebuild: member.trouble.as_ref().is_some_and(|trouble| trouble.is_data),
        });
        let names = || state.members.keys();
        let pairs = names().flat_map(|from| names().filter(move |to| *to != from).map(move |to| (from, to)));
        let links = pairs.map(|(from, to)| LinkView {
            from: from.clone(),
            to: to.clone(),
            cut: state.cuts.contains(&(from.clone(), to.clone())),
            cut_on: state.network_cuts.iter().filter(|(_, a, b)| a == from && b == to).map(|(on, ..)| *on).collect(),
        });
        LabView {
            url: self.url.clone(),
            directory: self.directory.display().to_string(),
            nodes: nodes.collect(),
            links: links.collect(),
        }
    }

    /// Nodes that do not run although they should, with the reason and what helps.
    pub(super) fn troubles(&self) -> Vec<String> {
        let state = self.state();
        let troubled = state.members.iter().filter_map(|(name, member)| Some((name, member.trouble.as_ref()?)));
        troubled.map(|(name, trouble)| format!("{name} does not run: {}", trouble.with_advice(name))).collect()
    }

    /// Asks a node for a small JSON document.
    pub(super) async fn ask(&self, api: &str, path: &str) -> Option<serde_json::Value> {
        let answer = self.client.get(format!("{api}{path}")).timeout(ASK_LIMIT).send().await.ok()?;
        answer.error_for_status().ok()?.json().await.ok()
    }
}
