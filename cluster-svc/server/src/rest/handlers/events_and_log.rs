//! `/events` and `/log`: the event history and the cluster log.

use std::io::{Read, Seek, SeekFrom};
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{Method, Uri, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use wolfden_api::codes::win32;
use wolfden_api::names::same;
use wolfden_api::{Level, Refusal};
use wolfden_view::operational_log::{self, CurrentResource, Source};
use wolfden_view::{Cursor, NoticeView, ParameterView, ViewContext, lookup, parse_level};

use crate::http::error::ApiResult;
use crate::requests::backend::{Backend, NumberedNotice};
use crate::rest::Api;
use crate::rest::extract::QueryParams;
use crate::rest::forward::{Hop, PeerRequest};

/// Maximum number of notices that are searched or returned.
pub(super) const MAX_NOTICES: usize = 10_000;

/// Default for `limit`.
const DEFAULT_NOTICES: usize = 200;

/// Maximum number of bytes read from the end of the log.
const MAX_LOG_BYTES: u64 = 8 << 20;

/// Maximum value of `tail`.
const MAX_LOG_LINES: usize = 100_000;

/// How long another node may take to return its events.
const PEER_TIMEOUT: Duration = Duration::from_millis(800);

const TEXT: &str = "text/plain; charset=utf-8";

/// The query of `/events`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct EventsQuery {
    after: Option<String>,
    limit: Option<usize>,
    level: Option<String>,
    subject: Option<String>,
    log: Option<EventLog>,
    /// Whether to add the local notices with an event id of the other nodes that respond.
    #[serde(default)]
    all_nodes: bool,
}

/// An event log of Windows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
enum EventLog {
    System,
    Operational,
}

/// The query of `/log`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogQuery {
    /// How many lines to return from the end of the log.
    pub tail: Option<usize>,
    /// The node whose log to return; by default, the responding node.
    pub node: Option<String>,
}

pub(in crate::rest) async fn events(
    State(api): State<Api>,
    QueryParams(query): QueryParams<EventsQuery>,
    hop: Hop,
    uri: Uri,
) -> ApiResult<Json<Vec<NoticeView>>> {
    let limit = query.limit.unwrap_or(DEFAULT_NOTICES);
    if limit > MAX_NOTICES {
        let text = format!("At most {MAX_NOTICES} events are kept. Ask for fewer.");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
            .with_fact("Maximum", MAX_NOTICES)
            .into());
    }

    let min_level = query.level.as_deref().map(parse_level_param).transpose()?;
    let after = query.after.as_deref().map(parse_cursor).transpose()?;
    let node = api.backend.node_info().name;
    let peers = if query.all_nodes {
        api.query_peers::<Vec<NoticeView>>(hop, Method::GET, &uri, PEER_TIMEOUT).await?
    } else {
        Vec::new()
    };

    let matches_query = |view: &NoticeView| {
        // A node that forwards the request already has the replicated notices.
        (!hop.is_forwarded() || view.id.is_none() && view.event_id.is_some())
            && min_level.is_none_or(|min_level| view.level >= min_level)
            && query.subject.as_ref().is_none_or(|wanted| {
                view.subject.as_ref().is_some_and(|subject| same(&subject.name, wanted))
            })
    };

    let notices = api.backend.history(None, MAX_NOTICES);
    let first = first_unseen(&notices, after);
    let views: Box<dyn DoubleEndedIterator<Item = NoticeView>> = match query.log {
        Some(log) => {
            let resources = api.read_state(|context| CurrentResource::all(context.state)).await?;
            Box::new(event_log(log, &notices, first, &resources, &node).into_iter())
        }
        None => Box::new(notices[first..].iter().map(|(_, notice)| NoticeView::new(notice, &node))),
    };

    // With a cursor return the oldest matches, for paging; otherwise the newest.
    let matching = views.filter(matches_query);
    let mut selected: Vec<NoticeView> = if after.is_some() {
        matching.take(limit).collect()
    } else {
        let mut newest: Vec<NoticeView> = matching.rev().take(limit).collect();
        newest.reverse();
        newest
    };

    if query.all_nodes {
        selected.extend(peers.into_iter().filter_map(|(_, events)| events).flatten());
        // All times are RFC 3339 in UTC, so they sort as text. The sort is stable.
        selected.sort_by(|a, b| a.time.cmp(&b.time));
        if after.is_some() {
            selected.truncate(limit);
        } else {
            selected.drain(..selected.len().saturating_sub(limit));
        }
    }
    Ok(Json(selected))
}

/// The entries of a Windows event log for `notices[first..]`. Earlier notices only provide context.
///
/// The Operational log has the notices whose ids are in `ENGINE_EVENTS`, and events derived from
/// state changes. The System log has all other notices with an event id.
fn event_log(
    log: EventLog,
    notices: &[NumberedNotice],
    first: usize,
    resources: &[CurrentResource],
    node: &str,
) -> Vec<NoticeView> {
    let sources = notices.iter().map(|(_, notice)| Source {
        subject: notice.subject.as_ref(),
        change: notice.change.as_ref(),
        node: notice.logged_by(node),
    });
    let derived = operational_log::derive(resources, &sources.collect::<Vec<_>>());
    let is_operational = log == EventLog::Operational;
    let mut derived_events =
        derived.iter().filter(|event| is_operational && event.index >= first).peekable();

    let mut views = Vec::new();
    for (index, (_, notice)) in notices.iter().enumerate().skip(first) {
        let is_in_log = notice
            .event
            .is_some_and(|id| operational_log::ENGINE_EVENTS.contains(&id) == is_operational);
        if is_in_log {
            views.push(NoticeView::new(notice, node));
        }

        while let Some(event) = derived_events.next_if(|event| event.index == index) {
            let parameters = event
                .parameters()
                .map(|(name, value)| ParameterView { name: name.into(), value: value.into() });
            views.push(NoticeView {
                event_id: Some(event.id),
                level: Level::Information,
                text: event.text(),
                parameters: parameters.collect(),
                node: Some(event.node.to_owned()),
                ..NoticeView::new(notice, node)
            });
        }
    }
    views
}

/// All retained notices after a position in the Raft log. Local notices have no position, so their
/// order in the history decides.
pub(super) fn notices_after(backend: &dyn Backend, after: Option<Cursor>) -> Vec<NumberedNotice> {
    let mut notices = backend.history(None, MAX_NOTICES);
    notices.split_off(first_unseen(&notices, after))
}

/// The index of the first notice that follows the position `after`.
fn first_unseen(notices: &[NumberedNotice], after: Option<Cursor>) -> usize {
    let Some(after) = after else { return 0 };
    let last_seen =
        notices.iter().rposition(|(_, n)| n.position.is_some_and(|p| Cursor(p) <= after));
    last_seen.map_or(0, |index| index + 1)
}

fn parse_level_param(name: &str) -> Result<Level, Refusal> {
    parse_level(name).ok_or_else(|| {
        let text = format!(
            "There is no level '{name}'. There are Debug, Information, Warning, Error and Critical."
        );
        Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Level", name)
    })
}

fn parse_cursor(text: &str) -> Result<Cursor, Refusal> {
    text.parse().map_err(|()| {
        let message = format!(
            "'{text}' is not a position in the history. Use the Id of an event, such as 120.3."
        );
        Refusal::new(win32::ERROR_INVALID_PARAMETER, message).with_fact("After", text)
    })
}

pub(in crate::rest) async fn log(
    State(api): State<Api>,
    QueryParams(query): QueryParams<LogQuery>,
    hop: Hop,
    uri: Uri,
) -> ApiResult<Response> {
    let this_node = api.backend.node_info();
    let mut path = this_node.log_path;
    if let Some(name) = &query.node {
        let find = |context: ViewContext<'_>| {
            lookup::node(context.state, name).map(|n| (n.id, n.config.name.clone()))
        };
        let (to, name) = api.read_state(find).await??;
        if to != this_node.node {
            // In a lab, each log is at LAB/NODE/log/cluster.log. Reading the file directly also
            // works while the other node is down.
            let lab_dir = if this_node.lab { path.ancestors().nth(3) } else { None };
            let peer_log = lab_dir.map(|dir| dir.join(name).join("log/cluster.log"));
            let Some(peer_log) = peer_log.filter(|log| log.exists()) else {
                let request = PeerRequest { to, hop, method: Method::GET, uri: &uri, body: None };
                let (status, body) = api.send_to_peer(&request).await?;
                let content_type = if status.is_success() { TEXT } else { "application/json" };
                return Ok((status, [(header::CONTENT_TYPE, content_type)], body).into_response());
            };
            path = peer_log;
        }
    }

    log_response(path, query.tail).await
}

/// The response with the end of a log file.
///
/// # Errors
/// `ERROR_FILE_NOT_FOUND` if it cannot be read.
pub async fn log_response(path: std::path::PathBuf, tail: Option<usize>) -> ApiResult<Response> {
    let lines = tail.unwrap_or(MAX_LOG_LINES).min(MAX_LOG_LINES);
    let display_path = path.display().to_string();
    let read = tokio::task::spawn_blocking(move || read_tail(&path, lines)).await;
    let text = read.map_err(std::io::Error::other).and_then(|r| r).map_err(|e| {
        let text = format!(
            "The cluster log {display_path} cannot be read: {e}. It is written from the first \
             event on."
        );
        Refusal::new(win32::ERROR_FILE_NOT_FOUND, text).with_fact("Path", display_path)
    })?;
    Ok(([(header::CONTENT_TYPE, TEXT)], text).into_response())
}

/// The last lines of a file.
fn read_tail(path: &std::path::Path, lines: usize) -> std::io::Result<String> {
    let mut file = std::fs::File::open(path)?;
    let length = file.metadata()?.len();
    let start = length.saturating_sub(MAX_LOG_BYTES);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(MAX_LOG_BYTES).read_to_end(&mut bytes)?;

    let text = String::from_utf8_lossy(&bytes);
    // The first line may have been cut.
    let text =
        if start == 0 { &text[..] } else { text.split_once('\n').map_or("", |(_, rest)| rest) };
    let all_lines: Vec<&str> = text.lines().collect();
    let mut tail = all_lines[all_lines.len().saturating_sub(lines)..].join("\n");
    if !tail.is_empty() {
        tail.push('\n');
    }
    Ok(tail)
}
