//! `/configuration`: exports and applies the whole configuration as a document.
//!
//! `wolfden-config` turns a document into a plan of commands, tested on a copy of the state. This
//! module commits them atomically.

use axum::Json;
use axum::extract::{Request, State};

use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_config::{Difference, Document, Format, Plan, Problem, plan};
use wolfden_view::values::to_sentence;
use wolfden_view::wait::{Goal, Wait};
use wolfden_view::{ConfigurationView, DifferenceView, ProblemView, WantedQuorum};

use super::registry::MAX_IMPORT_BYTES;
use crate::http::error::ApiResult;
use crate::http::large_responses;
use crate::rest::extract::{QueryParams, read_body};
use crate::rest::{Api, OBJECT_BYTES, bytes_response};

/// Maximum number of problems listed in a refusal; the rest are only counted.
const MAX_LISTED_PROBLEMS: usize = 8;

fn plan_view(plan: &Plan, accepted: bool) -> ConfigurationView {
    let to_view = |difference: &Difference| DifferenceView {
        sign: difference.action.sign(),
        object: difference.subject.to_string(),
        details: difference.details.clone(),
    };
    let to_problem_view = |problem: &Problem| ProblemView {
        object: problem.subject.to_string(),
        subject: problem.subject.clone(),
        key: problem.key.clone(),
        reason: problem.reason.clone(),
    };
    ConfigurationView {
        accepted,
        wait_token: None,
        differences: plan.differences.iter().map(to_view).collect(),
        left_out: plan.skipped.iter().map(ToString::to_string).collect(),
        later: plan.deferred.clone(),
        problems: plan.problems.iter().map(to_problem_view).collect(),
        outdated: plan.outdated.clone(),
        quorum: plan.quorum.as_ref().map(|quorum| WantedQuorum {
            quorum_type: quorum.model.parse().expect("only a valid document is planned"),
            quorum_resource: quorum.witness.clone(),
        }),
    }
}

/// Query of `GET /configuration`.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct ExportQuery {
    format: Option<String>,
}

/// Query parameters for applying a document.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApplyQuery {
    #[serde(default)]
    pub dry_run: bool,
    #[serde(default)]
    pub exact: bool,
}

pub(in crate::rest) async fn show(
    State(api): State<Api>,
    QueryParams(query): QueryParams<ExportQuery>,
) -> ApiResult<Response> {
    let (format, content_type) = match query.format.as_deref() {
        None | Some("toml") => (Format::Toml, "text/plain; charset=utf-8"),
        Some("json") => (Format::Json, "application/json"),
        Some(other) => {
            let text = format!("There is no format '{other}'. Use toml or json.");
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).into());
        }
    };

    let state = api.backend.snapshot().await?.state;
    let estimated_bytes = (state.resources.len() + state.groups.len()) * OBJECT_BYTES;
    let write = move || wolfden_config::export(&state).to_text(format).into_bytes();
    Ok(bytes_response(content_type, large_responses::build(estimated_bytes, write).await?))
}

pub(in crate::rest) async fn apply(
    State(api): State<Api>,
    QueryParams(query): QueryParams<ApplyQuery>,
    request: Request,
) -> ApiResult<Response> {
    let bytes = read_body(request, MAX_IMPORT_BYTES).await?;

    let permit = large_responses::acquire_worker().await?;
    let state = api.backend.snapshot().await?.state;
    // Planning a large document is slow and must not stall the async runtime.
    let planned = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        let text = wolfden_text::decode(&bytes).map_err(|e| invalid_document(&e.to_string()))?;
        let document = Document::parse(&text).map_err(|e| invalid_document(&e.to_string()))?;
        let mut plan = plan(&state, &document, query.exact);
        if plan.problems.is_empty() {
            plan.problems = document.unfilled_references("only a lab can provide one");
        }
        Ok::<_, Refusal>(plan)
    });
    let plan = planned
        .await
        .map_err(|_| invalid_document("the document could not be compared with the cluster"))??;

    if query.dry_run || !plan.problems.is_empty() {
        return respond_without_change(&plan, query.dry_run);
    }
    let waiter =
        api.begin_wait(Some(0), |_| Wait { goal: Goal::NoFailure, ..Wait::default() }).await?;
    if !plan.operations.is_empty() {
        api.submit(plan.operations.clone()).await?;
    }
    for operation in plan.retries.clone() {
        // The changes have been made, and the wait reports a resource that stays failed.
        let _ = api.submit(vec![operation]).await;
    }
    let wait_token = Some(api.committed_wait(&waiter).await.to_token());
    let view = ConfigurationView { wait_token, ..plan_view(&plan, true) };
    Ok(Json(view).into_response())
}

/// The response to a dry run, or else the refusal of a plan that has problems.
///
/// # Errors
/// `ERROR_INVALID_PARAMETER` unless this is a dry run.
pub fn respond_without_change(plan: &Plan, is_dry_run: bool) -> ApiResult<Response> {
    if is_dry_run {
        return Ok(Json(plan_view(plan, false)).into_response());
    }
    Err(problems_refusal(&plan.problems).into())
}

fn invalid_document(reason: &str) -> Refusal {
    Refusal::new(win32::ERROR_INVALID_DATA, to_sentence(reason))
}

/// The refusal of a document that has errors; it lists the first of them.
fn problems_refusal(problems: &[Problem]) -> Refusal {
    let listed: Vec<String> =
        problems.iter().take(MAX_LISTED_PROBLEMS).map(ToString::to_string).collect();
    let more = match problems.len().saturating_sub(MAX_LISTED_PROBLEMS) {
        0 => String::new(),
        more => format!("\n... and {more} more"),
    };
    let text = format!(
        "This request changed nothing, because parts of it cannot be applied:\n{}{more}",
        listed.join("\n")
    );
    Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Problems", problems.len())
}
