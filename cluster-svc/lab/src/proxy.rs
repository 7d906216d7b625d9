//! Forwards requests to nodes, those with quorum first.
//!
//! A read tries each node until one can confirm that its response is current. A change is retried only if it certainly
//! had no effect: the previous node was unreachable, or refused it because of its own state. A change that was sent but
//! got no response is never resent; the client is told that the outcome is unknown.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use cluster_engine::{Level, NotDone, Refusal, code};
use cluster_view::level_of_word;
use serde_json::Value;

use super::bench::Bench;
use cluster_doors::api::current;
use cluster_doors::api::refused::Refused;
use cluster_doors::api::{IMPORT_BYTES, check_address};
use cluster_doors::server::bulk;

/// The longest body that is passed on, in bytes; nodes refuse what is over their own limit.
const MAX_BODY_BYTES: usize = 2 * IMPORT_BYTES;
/// The longest answer that is looked into, in bytes.
const MAX_EVENTS_BYTES: usize = 32 << 20;
/// The longest answer to a change, in bytes. It is read to its end before it is passed on.
const MAX_ANSWER_BYTES: usize = 16 << 20;
/// How long a node that has not answered the lab lately may take for its first word.
const SILENT_LIMIT: Duration = Duration::from_secs(5);

/// How many events a node tells when nothing is said.
const DEFAULT_EVENTS: usize = 200;

/// Headers that belong to one connection, or that speak of this server and who may use it. To a node the lab shows its own token.
const NOT_PASSED_ON: [HeaderName; 9] = [
    header::AUTHORIZATION,
    header::COOKIE,
    header::HOST,
    header::ORIGIN,
    header::CONNECTION,
    header::CONTENT_LENGTH,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
    header::TE,
];

/// A request as it goes to each node.
struct Passed<'a> {
    method: &'a Method,
    path: &'a str,
    headers: &'a HeaderMap,
    body: &'a [u8],
}

/// What came of it at one node.
enum Came {
    /// An answer to hand back.
    Answer(Response),
    /// An answer, but another node may have a better one. Nothing was changed.
    SecondBest(Response),
    /// It did not arrive, or it only reads. In words.
    Nothing(String),
    /// It may have arrived, and may have changed something. In words.
    Unknown(String),
}

impl Bench {
    /// The APIs to try, the best first: those with quorum, those that answer, those that run.
    pub(super) fn candidates(&self) -> Vec<String> {
        let state = self.state();
        let mut found: Vec<(u8, String)> = state
            .members
            .values()
            .filter_map(|member| {
                let rank = match (member.health.is_quorate, member.health.answers) {
                    (true, _) => 0,
                    (false, true) => 1,
                    (false, false) => 2,
                };
                Some((rank, member.api()?.to_owned()))
            })
            .collect();
        found.sort_by_key(|(rank, _)| *rank);
        found.into_iter().map(|(_, api)| api).collect()
    }

    /// Comes back when the node at this address, which answered, does so no more.
    async fn until_silent(&self, api: &str) {
        let mut changed = self.changed();
        let answers = || self.state().members.values().any(|member| member.api() == Some(api) && member.health.answers);
        if !answers() {
            return tokio::time::sleep(SILENT_LIMIT).await;
        }
        while answers() {
            if changed.changed().await.is_err() {
                return;
            }
        }
    }
}

/// Passes a request on and an answer back, as it comes.
pub(super) async fn pass_on(State(bench): State<Arc<Bench>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    if let Err(refusal) = check_address(&parts.uri) {
        return Refused::from(refusal).into_response();
    }
    let Ok(body) = to_bytes(body, MAX_BODY_BYTES).await else {
        let text = format!("the body is over {MAX_BODY_BYTES} bytes; send less at a time");
        return Refused::with_status(StatusCode::PAYLOAD_TOO_LARGE, Refusal::new(code::ERROR_INVALID_PARAMETER, text))
            .into_response();
    };
    let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
    let passed = Passed { method: &parts.method, path, headers: &parts.headers, body: &body };
    let (mut second_best, mut last) = (None, String::new());
    for api in bench.candidates() {
        match passed.ask(&bench, &api).await {
            Came::Answer(response) => return response,
            Came::SecondBest(response) => drop(second_best.get_or_insert(response)),
            Came::Nothing(why) => last = why,
            Came::Unknown(why) => return Refused::from(NotDone::unknown(why)).into_response(),
        }
    }
    second_best.unwrap_or_else(|| {
        let text =
            format!("No node of the lab answers{last}. Nothing was changed. Start one, e.g. with `cluster lab heal`.");
        let refusal = Refusal::new(code::ERROR_CLUSTER_NODE_DOWN, text);
        Refused::with_status(StatusCode::SERVICE_UNAVAILABLE, refusal).into_response()
    })
}

impl Passed<'_> {
    async fn ask(&self, bench: &Bench, api: &str) -> Came {
        let mut request =
            bench.client.request(self.method.clone(), format!("{api}{}", self.path)).body(self.body.to_vec());
        for (name, value) in self.headers.iter().filter(|(name, _)| !NOT_PASSED_ON.contains(name)) {
            request = request.header(name, value);
        }
        let sent = tokio::select! {
            sent = request.send() => sent,
            () = bench.until_silent(api) => return self.broken_off(format!("; {api} no longer answers")),
        };
        let answer = match sent {
            Ok(answer) => answer,
            Err(error) if error.is_connect() => return Came::Nothing(format!("; {api} said: {error}")),
            Err(error) => return self.broken_off(format!("; {api} said: {error}")),
        };
        let status = answer.status();
        let is_stale = answer.headers().get(current::STATE) == Some(&HeaderValue::from_static("stale"));
        let mut response = Response::builder().status(status);
        for (name, value) in answer.headers().iter().filter(|(name, _)| !NOT_PASSED_ON.contains(name)) {
            response = response.header(name, value);
        }
        let body = if self.method.is_safe() {
            Body::from_stream(answer.bytes_stream())
        } else {
            // It counts as answered when it is whole.
            match to_bytes(Body::from_stream(answer.bytes_stream()), MAX_ANSWER_BYTES).await {
                Ok(bytes) => Body::from(bytes),
                Err(error) => return self.broken_off(format!("; {api} aborted its answer: {error}")),
            }
        };
        let response = response.body(body).unwrap_or_else(|_| StatusCode::BAD_GATEWAY.into_response());
        // 503 is a refusal that speaks of the node that was asked.
        if is_stale || status == StatusCode::SERVICE_UNAVAILABLE {
            Came::SecondBest(response)
        } else {
            Came::Answer(response)
        }
    }

    fn broken_off(&self, why: String) -> Came {
        if self.method.is_safe() {
            return Came::Nothing(why);
        }
        Came::Unknown(format!("The node went away before it answered{why}."))
    }
}

/// `GET /events`: the history of a node, with the lab's own events among its own.
pub(super) async fn events(state: State<Arc<Bench>>, mut request: Request) -> Response {
    // Nothing can be put into an answer that is compressed, as browsers ask for it.
    request.headers_mut().remove(header::ACCEPT_ENCODING);
    let query = request.uri().query().unwrap_or_default().to_owned();
    let bench = Arc::clone(&state.0);
    let response = pass_on(state, request).await;
    // A question about what followed a place in the log, or about one object, is not about the lab.
    let is_known =
        |part: &str| part.is_empty() || ["limit=", "consistent=", "level="].iter().any(|key| part.starts_with(key));
    if !response.status().is_success() || !query.split('&').all(is_known) {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let Ok(bytes) = to_bytes(body, MAX_EVENTS_BYTES).await else {
        let text = "The node went away in the middle of its answer. Ask again.";
        let refusal = Refusal::new(code::ERROR_CLUSTER_NODE_DOWN, text);
        return Refused::with_status(StatusCode::SERVICE_UNAVAILABLE, refusal).into_response();
    };
    parts.headers.remove(header::CONTENT_LENGTH);
    let limit = query.split('&').find_map(|part| part.strip_prefix("limit=")?.parse::<usize>().ok());
    let limit = limit.unwrap_or(DEFAULT_EVENTS);
    let least = query.split('&').find_map(|part| level_of_word(part.strip_prefix("level=")?));
    // Taken apart, a text takes several times as much.
    match bulk::make(4 * bytes.len(), move || with_own(&bench, &bytes, limit, least)).await {
        Ok(merged) => Response::from_parts(parts, Body::from(merged)),
        Err(busy) => Refused::from(busy).into_response(),
    }
}

/// The events of a node and of the lab in the order of their times.
fn with_own(bench: &Bench, events: &[u8], limit: usize, least: Option<Level>) -> Vec<u8> {
    let Ok(Value::Array(mut list)) = serde_json::from_slice(events) else { return events.to_vec() };
    // The whole history of a node that was started lately is shorter than the lab's; a part of a long one is not.
    let is_whole = list.len() < limit;
    let oldest = list.first().and_then(|first| first["Time"].as_str()).unwrap_or_default().to_owned();
    let own = bench.events(0).into_iter().filter(|(_, event)| is_whole || event.time >= oldest);
    let own = own.filter(|(_, event)| level_of_word(&event.level) >= least);
    list.extend(own.filter_map(|(_, event)| serde_json::to_value(&*event).ok()));
    // Times are all of one form in UTC, so their text sorts as they do. Equal ones stay in order.
    list.sort_by(|a, b| a["Time"].as_str().cmp(&b["Time"].as_str()));
    let surplus = list.len().saturating_sub(limit);
    list.drain(..surplus);
    Value::Array(list).to_string().into_bytes()
}
