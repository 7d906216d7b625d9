//! The lab's own address: the dashboard, the API of whichever node answers, and the lab's buttons.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get, post, put};
use axum::{Json, Router};
use cluster_engine::{Refusal, code};
use serde::Deserialize;

use super::bench::{Bench, LabView};
use super::storage::{self, StartSwitches};
use super::stream;
use super::{libraries, partition, proxy};
use cluster_doors::api::guard::READERS_KEY;
use cluster_doors::api::refused::Refused;
use cluster_doors::api::{Guard, IMPORT_BYTES, PREFIX, link, page_router};
use cluster_doors::requests::backend::Later;

/// The longest body that is taken in, in bytes: more than any node takes.
const MAX_BODY_BYTES: usize = 2 * IMPORT_BYTES;

/// `PUT /lab/links`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct LinkChange {
    from: String,
    to: String,
    cut: bool,
    #[serde(default = "yes")]
    both_ways: bool,
    /// On this network alone, by its number.
    #[serde(default)]
    network: Option<u8>,
}

fn yes() -> bool {
    true
}

/// Who may use the front. Read-only tokens are in the registry of the cluster, so a node is asked.
pub(super) fn guard(bench: &Arc<Bench>, port: u16) -> Guard {
    let (token, bench) = (bench.token.clone(), Arc::clone(bench));
    let readers = move |mark: String| -> Later<'static, bool> {
        let bench = Arc::clone(&bench);
        Box::pin(async move {
            for api in bench.candidates() {
                if let Some(key) = bench.ask(&api, &format!("{PREFIX}/registry/{READERS_KEY}")).await {
                    return key["Values"].as_array().into_iter().flatten().any(|value| value["Value"] == mark);
                }
            }
            false
        })
    };
    Guard::new(token.forever(), port, Arc::new(readers))
}

/// All routes of the front.
pub(super) fn routes(bench: Arc<Bench>, guard: &Guard) -> Router {
    let routes = Router::new()
        .route("/api/v1/lab", get(show))
        .route("/api/v1/lab/nodes/{name}/{action}", post(act))
        .route("/api/v1/lab/links", put(set_link))
        .route("/api/v1/lab/partition", put(partition::divide))
        .route("/api/v1/lab/storage", put(storage::change))
        .route("/api/v1/lab/heal", post(heal))
        .route("/api/v1/lab/start", post(start))
        .route("/api/v1/lab/{*rest}", any(no_such_route))
        .route("/api/v1/dll/check", post(libraries::check))
        .route("/api/v1/stream", get(stream::listen))
        .route("/api/v1/dashboard", post(link))
        .route("/api/v1/events", get(proxy::events))
        .route("/api/v1/{*rest}", any(proxy::pass_on))
        .route("/metrics", get(proxy::pass_on))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(bench);
    guard.around(routes.merge(page_router()))
}

async fn show(State(bench): State<Arc<Bench>>) -> Json<LabView> {
    Json(bench.view())
}

async fn act(State(bench): State<Arc<Bench>>, Path((name, action)): Path<(String, String)>, body: Bytes) -> Response {
    // Names are known by any case, as everywhere.
    let name = bench.names().into_iter().find(|known| cluster_api::names::same(known, &name)).unwrap_or(name);
    let done = match action.as_str() {
        "kill" => bench.kill_node(&name).await,
        "pause" => bench.pause_node(&name).await,
        "continue" => bench.continue_node(&name).await,
        "start" => match StartSwitches::read(&body) {
            Ok(switches) => bench.start_node_with(&name, switches).await,
            Err(refusal) => Err(refusal),
        },
        "stop" => bench.stop_node(&name).await,
        _ => return no_such_route().await,
    };
    answer(&bench, done)
}

async fn set_link(State(bench): State<Arc<Bench>>, body: Bytes) -> Response {
    let change: LinkChange = match serde_json::from_slice(&body) {
        Ok(change) => change,
        Err(error) => {
            let text = format!("invalid request: {error}; send {{ From, To, Cut, BothWays?, Network? }}");
            return Refused::from(Refusal::new(code::ERROR_INVALID_DATA, text)).into_response();
        }
    };
    let done = bench.set_link(&change).await;
    answer(&bench, done)
}

async fn heal(State(bench): State<Arc<Bench>>) -> Response {
    let done = bench.heal().await;
    answer(&bench, done)
}

async fn start(State(bench): State<Arc<Bench>>) -> Response {
    let done = bench.start_stopped().await;
    answer(&bench, done)
}

async fn no_such_route() -> Response {
    let text = "there is no such route; see docs/api.md, section Lab";
    Refused::with_status(StatusCode::NOT_FOUND, Refusal::new(code::ERROR_FILE_NOT_FOUND, text)).into_response()
}

pub(super) fn answer(bench: &Bench, done: Result<(), Refusal>) -> Response {
    match done {
        Ok(()) => (StatusCode::ACCEPTED, Json(bench.view())).into_response(),
        Err(refusal) => Refused::from(refusal).into_response(),
    }
}

impl Bench {
    async fn set_link(&self, change: &LinkChange) -> Result<(), Refusal> {
        let known = |name: &String| self.names().into_iter().find(|known| cluster_api::names::same(known, name));
        let find = |name: &String| {
            let text = format!("the lab has no node '{name}'; its nodes are {}", self.names().join(", "));
            known(name).ok_or_else(|| Refusal::new(code::ERROR_CLUSTER_NODE_NOT_FOUND, text).fact("Node", name))
        };
        let (from, to) = (find(&change.from)?, find(&change.to)?);
        if from == to {
            let text = format!("{from} has no link to itself; name two nodes");
            return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Node", &from));
        }
        if let Some(on) = change.network.filter(|on| !self.networks().contains(on)) {
            let text = match self.networks().last() {
                Some(last) => format!("the lab has no network {on}; use 1 to {last}"),
                None => "the nodes of this lab share one network; cut the whole link".to_owned(),
            };
            return Err(Refusal::new(code::ERROR_CLUSTER_NETWORK_NOT_FOUND, text).fact("Network", on));
        }
        let mut ways = vec![(from.clone(), to.clone())];
        if change.both_ways {
            ways.push((to.clone(), from.clone()));
        }
        {
            let mut state = self.state();
            for way in ways {
                match (change.network, change.cut) {
                    (None, true) => drop(state.cuts.insert(way)),
                    (None, false) => {
                        state.network_cuts.retain(|(_, from, to)| (from, to) != (&way.0, &way.1));
                        state.cuts.remove(&way);
                    }
                    (Some(on), true) => drop(state.network_cuts.insert((on, way.0, way.1))),
                    (Some(on), false) => drop(state.network_cuts.remove(&(on, way.0, way.1))),
                }
            }
            for name in [&from, &to] {
                if let Some(member) = state.members.get_mut(name) {
                    member.is_told_of_links = false;
                }
            }
        }
        let on = change.network.map_or(String::new(), |on| format!(" on network {on}"));
        let what = format!("{}{on}", if change.cut { "was cut" } else { "is restored" });
        let text = if change.both_ways {
            format!("the link between {from} and {to} {what}")
        } else {
            format!("the link from {from} to {to} {what}")
        };
        self.tell(text, None);
        self.tell_links().await;
        Ok(())
    }

    /// All links and storage paths whole, all nodes running.
    async fn heal(self: &Arc<Bench>) -> Result<(), Refusal> {
        let paused: Vec<String> = {
            let mut state = self.state();
            state.cuts.clear();
            state.network_cuts.clear();
            state.members.values_mut().for_each(|member| member.is_told_of_links = false);
            state.members.iter().filter(|(_, m)| m.word() == "paused").map(|(name, _)| name.clone()).collect()
        };
        self.tell("everything is healed: links and storage paths restored, nodes running".into(), None);
        self.tell_links().await;
        self.mend_storage()?;
        for name in paused {
            self.continue_node(&name).await?;
        }
        self.start_stopped().await
    }
}
