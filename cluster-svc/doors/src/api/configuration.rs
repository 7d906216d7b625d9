//! `/configuration`: exports and applies the whole configuration as a document.
//!
//! `cluster-config` turns a document into a plan of commands, tested on a copy of the state. This module commits them
//! atomically.

use axum::Json;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use cluster_config::{Difference, Document, Format, Plan, Problem, plan};
use cluster_engine::state::Command;
use cluster_engine::{Refusal, code};
use serde::{Deserialize, Serialize};

use super::extract::{Asked, read};
use super::refused::Answered;
use super::registry::IMPORT_BYTES;
use super::values::sentence;
use super::{Api, OBJECT_BYTES, answer};
use crate::server::bulk;

/// Problems that a refusal names; the others are counted.
const TOLD_PROBLEMS: usize = 8;

/// What applying a document did, or would do.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ConfigurationView {
    /// True unless `dry_run` was set.
    pub accepted: bool,
    /// How the cluster differed from the document, object by object.
    pub differences: Vec<DifferenceView>,
    /// Parts of the document this cluster cannot use.
    pub left_out: Vec<String>,
    /// Changes deferred until something else settles. Apply the document again to make them.
    pub later: Vec<String>,
    /// Errors, listed only in a dry run. Nothing is applied until they are fixed.
    pub problems: Vec<String>,
    /// The quorum configuration to set with `PUT /quorum` once these changes take effect.
    pub quorum: Option<WantedQuorum>,
}

/// An object that differs from the document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct DifferenceView {
    /// `+` created, `~` changed, `-` deleted.
    pub sign: String,
    /// E.g. `group 'Web'`.
    pub object: String,
    /// What differs.
    pub details: Vec<String>,
}

/// The desired quorum settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct WantedQuorum {
    /// E.g. `NodeAndDiskMajority`.
    pub quorum_type: String,
    /// The witness.
    pub quorum_resource: Option<String>,
}

impl ConfigurationView {
    fn of(plan: &Plan, accepted: bool) -> ConfigurationView {
        let difference = |one: &Difference| DifferenceView {
            sign: one.step.sign().to_string(),
            object: one.what.clone(),
            details: one.details.clone(),
        };
        let texts = |all: &[Problem]| all.iter().map(ToString::to_string).collect();
        ConfigurationView {
            accepted,
            differences: plan.differences.iter().map(difference).collect(),
            left_out: texts(&plan.left),
            later: plan.later.clone(),
            problems: texts(&plan.problems),
            quorum: plan.quorum.as_ref().map(|quorum| WantedQuorum {
                quorum_type: quorum.model.clone(),
                quorum_resource: quorum.witness.clone(),
            }),
        }
    }
}

/// The query of a read.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    format: Option<String>,
}

/// The query of a change.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct How {
    #[serde(default)]
    dry_run: bool,
    #[serde(default)]
    exact: bool,
}

pub(super) async fn show(State(api): State<Api>, Asked(form): Asked<Form>) -> Answered<Response> {
    let (format, kind) = match form.format.as_deref() {
        None | Some("toml") => (Format::Toml, "text/plain; charset=utf-8"),
        Some("json") => (Format::Json, "application/json"),
        Some(other) => {
            let text = format!("There is no format '{other}'. Use toml or json.");
            return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).into());
        }
    };
    let state = api.backend.look().await?.state;
    let about = (state.resources.len() + state.groups.len()) * OBJECT_BYTES;
    let write = move || cluster_config::export(&state).write(format).into_bytes();
    Ok(answer(kind, bulk::make(about, write).await?))
}

pub(super) async fn apply(State(api): State<Api>, Asked(how): Asked<How>, request: Request) -> Answered<Response> {
    let bytes = read(request, IMPORT_BYTES).await?;
    let refuse = |why: String| Refusal::new(code::ERROR_INVALID_DATA, sentence(&why));
    let turn = bulk::turn().await?;
    let state = api.backend.look().await?.state;
    // A large one takes a while, and heartbeats hang on this thread's neighbours.
    let made = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        let text = std::str::from_utf8(&bytes).map_err(|e| format!("the document is not UTF-8: {e}"))?;
        let document = Document::read(text).map_err(|e| e.to_string())?;
        Ok::<_, String>(plan(&state, &document, how.exact))
    });
    let made = made.await.unwrap_or_else(|_| Err("the document could not be compared with the cluster".to_owned()));
    let plan = made.map_err(refuse)?;
    if how.dry_run {
        return Ok(Json(ConfigurationView::of(&plan, false)).into_response());
    }
    if !plan.problems.is_empty() {
        return Err(refused(&plan.problems).into());
    }
    if !plan.commands.is_empty() {
        api.submit(Command::Together { commands: plan.commands.clone() }).await?;
    }
    Ok((StatusCode::ACCEPTED, Json(ConfigurationView::of(&plan, true))).into_response())
}

fn refused(problems: &[Problem]) -> Refusal {
    let told: Vec<String> = problems.iter().take(TOLD_PROBLEMS).map(ToString::to_string).collect();
    let more = match problems.len().saturating_sub(TOLD_PROBLEMS) {
        0 => String::new(),
        more => format!("\n... and {more} more"),
    };
    let text =
        format!("This request changed nothing, because parts of it cannot be applied:\n{}{more}", told.join("\n"));
    Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Problems", problems.len())
}
