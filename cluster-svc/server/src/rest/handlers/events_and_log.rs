//! `/events` and `/log`: the event history and the cluster log.

use std::io::{Read, Seek, SeekFrom};

use axum::Json;
use axum::extract::State;
use axum::http::{Method, Uri, header};
use axum::response::{IntoResponse, Response};
use cluster_api::codes::win32;
use cluster_api::names::same;
use cluster_api::{Level, Refusal};
use cluster_engine::Notice;
use cluster_view::{Cursor, NoticeView, ViewContext, lookup, parse_level, subject_parts};
use serde::Deserialize;

use crate::requests::backend::{Backend, NumberedNotice};
use crate::rest::Api;
use crate::rest::error::ApiResult;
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

const TEXT: &str = "text/plain; charset=utf-8";

/// The query of `/events`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct EventsQuery {
    after: Option<String>,
    limit: Option<usize>,
    level: Option<String>,
    subject: Option<String>,
}

/// The query of `/log`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogQuery {
    /// How many of the last lines.
    pub tail: Option<usize>,
    /// Whose log; by default that of the node that answers.
    pub node: Option<String>,
}

pub(in crate::rest) async fn events(
    State(api): State<Api>,
    QueryParams(query): QueryParams<EventsQuery>,
) -> ApiResult<Json<Vec<NoticeView>>> {
    let limit = query.limit.unwrap_or(DEFAULT_NOTICES);
    if limit > MAX_NOTICES {
        let text = format!("At most {MAX_NOTICES} events are kept. Ask for fewer.");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", MAX_NOTICES).into());
    }
    let min_level = query.level.as_deref().map(parse_level_param).transpose()?;
    let after = query.after.as_deref().map(parse_cursor).transpose()?;
    let node = api.backend.node_info().name;
    let matches_query = |notice: &Notice| {
        min_level.is_none_or(|min_level| notice.level >= min_level)
            && query
                .subject
                .as_ref()
                .is_none_or(|wanted| notice.subject.as_ref().is_some_and(|s| same(subject_parts(s).1, wanted)))
    };
    let notices = notices_after(&*api.backend, after);
    let matching: Vec<&NumberedNotice> = notices.iter().filter(|(_, notice)| matches_query(notice)).collect();
    // With a cursor return the oldest matches, for paging; otherwise the newest.
    let skipped = if after.is_some() { 0 } else { matching.len().saturating_sub(limit) };
    let views = matching.into_iter().skip(skipped).take(limit).map(|(_, n)| NoticeView::new(n, &node));
    Ok(Json(views.collect()))
}

/// All retained notices after a position in the Raft log. Local notices have no position; they are ordered by where
/// they stand among the others.
pub(super) fn notices_after(backend: &dyn Backend, after: Option<Cursor>) -> Vec<NumberedNotice> {
    let notices = backend.history(None, MAX_NOTICES);
    let Some(after) = after else { return notices };
    let last_seen = notices.iter().rposition(|(_, n)| n.position.is_some_and(|p| Cursor(p) <= after));
    notices.into_iter().skip(last_seen.map_or(0, |index| index + 1)).collect()
}

fn parse_level_param(name: &str) -> Result<Level, Refusal> {
    parse_level(name).ok_or_else(|| {
        let text = format!("There is no level '{name}'. There are Debug, Information, Warning, Error and Critical.");
        Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Level", name)
    })
}

fn parse_cursor(text: &str) -> Result<Cursor, Refusal> {
    text.parse().map_err(|()| {
        let message = format!("'{text}' is not a position in the history. Use the Id of an event, such as 120.3.");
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
        let find = |context: ViewContext<'_>| lookup::node(context.state, name).map(|n| (n.id, n.config.name.clone()));
        let (to, name) = api.read_state(find).await??;
        if to != this_node.node {
            // The folders of a lab's nodes are side by side, so the log of a node that is down can be read too.
            let lab_dir = path.ancestors().nth(3).filter(|_| this_node.lab);
            let Some(sibling) = lab_dir.map(|dir| dir.join(name).join("log/cluster.log")).filter(|log| log.exists())
            else {
                let request = PeerRequest { to, hop, method: Method::GET, uri: &uri, body: None };
                let (status, body) = api.send_to_peer(&request).await?;
                let content_type = if status.is_success() { TEXT } else { "application/json" };
                return Ok((status, [(header::CONTENT_TYPE, content_type)], body).into_response());
            };
            path = sibling;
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
        let text =
            format!("The cluster log {display_path} cannot be read: {e}. It is written from the first event on.");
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
    let text = if start == 0 { &text[..] } else { text.split_once('\n').map_or("", |(_, rest)| rest) };
    let all_lines: Vec<&str> = text.lines().collect();
    let mut tail = all_lines[all_lines.len().saturating_sub(lines)..].join("\n");
    if !tail.is_empty() {
        tail.push('\n');
    }
    Ok(tail)
}
