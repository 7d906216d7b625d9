//! `/quorum/steps`: quorum device arbitration steps, merged from all nodes.
//!
//! Each node reports only its own steps, so the responding node queries the others and sorts the
//! steps by time. Frozen, dead or unknown nodes are listed as missing. This uses the REST API, so
//! it works across a partition of the cluster network.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{Method, Uri};
use serde::{Deserialize, Serialize};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_view::NoticeView;

use super::events_and_log::MAX_NOTICES;
use crate::http::error::ApiResult;
use crate::rest::Api;
use crate::rest::extract::QueryParams;
use crate::rest::forward::Hop;

/// Default for `limit`.
const DEFAULT_STEPS: usize = 200;
/// Maximum for `limit`.
const MAX_STEPS: usize = 2_000;
/// How long another node may take to respond.
const PEER_TIMEOUT: Duration = Duration::from_millis(800);

/// Query of `GET /quorum/steps`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct StepsQuery {
    limit: Option<usize>,
}

/// Arbitration steps.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub(in crate::rest) struct StepsView {
    /// Oldest first; each names its node, if any.
    pub(super) steps: Vec<NoticeView>,
    /// Nodes that did not answer; their own steps are missing.
    pub(super) silent: Vec<String>,
}

pub(in crate::rest) async fn show(
    State(api): State<Api>,
    QueryParams(query): QueryParams<StepsQuery>,
    hop: Hop,
    uri: Uri,
) -> ApiResult<Json<StepsView>> {
    let limit = query.limit.unwrap_or(DEFAULT_STEPS);
    if limit > MAX_STEPS {
        let text = format!("At most {MAX_STEPS} steps are returned. Ask for fewer.");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
            .with_fact("Maximum", MAX_STEPS)
            .into());
    }

    let mut view = StepsView { steps: local_steps(&api), silent: Vec::new() };
    if !hop.is_forwarded() {
        for (name, response) in
            api.query_peers::<StepsView>(hop, Method::GET, &uri, PEER_TIMEOUT).await?
        {
            match response {
                Some(response) => view.steps.extend(response.steps),
                None => view.silent.push(name),
            }
        }

        // All times are RFC 3339 in UTC, so they sort as text. The sort is stable.
        view.steps.sort_by(|a, b| a.time.cmp(&b.time));
        // Several nodes can report the same replicated notice.
        let mut seen_ids = BTreeSet::new();
        view.steps.retain(|step| step.id.as_ref().is_none_or(|id| seen_ids.insert(id.clone())));
    }

    let surplus = view.steps.len().saturating_sub(limit);
    view.steps.drain(..surplus);
    Ok(Json(view))
}

/// The arbitration steps in this node's history.
fn local_steps(api: &Api) -> Vec<NoticeView> {
    let name = api.backend.node_info().name;
    let notices = api.backend.history(None, MAX_NOTICES);
    notices
        .iter()
        .filter(|(_, notice)| notice.step.is_some())
        .map(|(_, notice)| NoticeView::new(notice, &name))
        .collect()
}
