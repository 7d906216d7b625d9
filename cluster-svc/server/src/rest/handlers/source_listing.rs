//! `/resources/{resource}/trace/source`: the source code around a warning or a finding.
//!
//! A node reads a source file only if its own trace of the resource refers to that location. The
//! route uses POST so that clients with read-only tokens cannot use it.
//!
//! A *trace* records a resource's calls and log lines. A *finding* reports that a resource library
//! has violated a rule.

use std::fs::{self, File};
use std::io::{self, Read};

use axum::Json;
use axum::extract::State;
use axum::http;
use axum::response::{IntoResponse, Response};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_view::lookup;
use wolfden_view::trace::{SourceRequest, SourceView};

use super::trace::resource_uri;
use crate::http::error::ApiResult;
use crate::rest::Api;
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams};
use crate::rest::forward::{Hop, PeerRequest};
use crate::rest::route::{Consistency, Method, Route, route};

/// How many lines are shown before the one in question, and how many after it.
const CONTEXT_LINES: usize = 3;
const MAX_LINE_CHARS: usize = 200;
/// Only this much of a file is read.
const MAX_FILE_BYTES: u64 = 4 << 20;

pub(in crate::rest) fn routes() -> Vec<Route> {
    let summary = "The lines of source code around a location in the resource's trace";
    vec![
        route(
            Method::Post,
            "/resources/{resource}/trace/source",
            summary,
            Consistency::Local,
            show,
        )
        .with_body::<SourceRequest>()
        .with_response::<SourceView>(),
    ]
}

/// Returns the source lines around a location in a resource's trace. The request is forwarded to
/// the node that `body` names, which checks the location against its own trace.
async fn show(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
    JsonBody(body): JsonBody<SourceRequest>,
) -> ApiResult<Response> {
    let resource = api.resource_of_request(&name, hop).await?;
    let node = api
        .read_state(|context| lookup::node(context.state, &body.node).map(|node| node.id))
        .await??;
    if node != api.backend.node_info().node {
        let uri = resource_uri(resource, "trace/source");
        let body = serde_json::to_value(&body).ok();
        let request = PeerRequest {
            to: node,
            hop,
            method: http::Method::POST,
            uri: &uri,
            body: body.as_ref(),
        };
        return api.forward(request).await;
    }

    let SourceRequest { node, location } = body;
    // Revision 0 selects all records.
    let (records, _) = api.backend.trace(resource, 0);
    if !records.iter().any(|stored| stored.record.location.as_ref() == Some(&location)) {
        let text = format!(
            "The trace on {node} has no record at '{location}'. Use the Location of a record in \
             the trace."
        );
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
            .with_fact("Location", location)
            .into());
    }

    let listing = tokio::task::spawn_blocking(move || read_listing(&location)).await;
    let failed = |_| Refusal::new(win32::ERROR_INVALID_DATA, "The source file could not be read.");
    Ok(Json(listing.map_err(failed)??).into_response())
}

/// Reads the lines around a `location` of the form `PATH:LINE`.
fn read_listing(location: &str) -> Result<SourceView, Refusal> {
    let not_found = |text: String| Refusal::new(win32::ERROR_FILE_NOT_FOUND, text);
    let parsed = location
        .rsplit_once(':')
        .and_then(|(path, line)| Some((path, line.parse::<usize>().ok()?)));
    let Some((path, line @ 1..)) = parsed else {
        return Err(not_found(format!(
            "{location} has no source line. Build the library with debug information."
        )));
    };

    let text = read_file(path)
        .map_err(|error| not_found(format!("{path} cannot be read on this machine: {error}.")))?;
    let first_line = line.saturating_sub(CONTEXT_LINES).max(1);
    let around = text.lines().take(line.saturating_add(CONTEXT_LINES)).skip(first_line - 1);
    let lines: Vec<String> =
        around.map(|text| text.chars().take(MAX_LINE_CHARS).collect()).collect();
    if first_line + lines.len() <= line {
        return Err(not_found(format!(
            "{path} has no line {line} any more. Build and reload the library."
        )));
    }

    Ok(SourceView { line, first_line, lines })
}

fn read_file(path: &str) -> io::Result<String> {
    // Opening a pipe would wait for a writer.
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listing_ends_with_its_file_and_other_locations_say_what_is_wrong() {
        let folder = tempfile::tempdir().expect("a folder");
        let (folder, path) = (folder.path().display(), folder.path().join("box.c"));
        fs::write(&path, "a\nb\r\nc\nd\ne\nf\n").expect("a file");
        let at = |line: &str| read_listing(&format!("{}:{line}", path.display()));
        for (line, first_line, expected) in [("1", 1, "abcd"), ("4", 1, "abcdef"), ("6", 3, "cdef")]
        {
            let listing = at(line).expect("a listing");
            assert_eq!(
                (listing.first_line, listing.lines.concat().as_str()),
                (first_line, expected),
                "line {line}"
            );
        }
        for (result, reason) in [
            (at("7"), "has no line 7"),
            (at("0"), "debug information"),
            (read_listing("libbox.so+0x1a2b"), "debug information"),
            (read_listing(&format!("{folder}:1")), "not a file"),
            (read_listing(&format!("{folder}/gone.c:1")), "cannot be read"),
        ] {
            assert!(
                result.as_ref().is_err_and(|refusal| refusal.message.contains(reason)),
                "{result:?}"
            );
        }
    }
}
