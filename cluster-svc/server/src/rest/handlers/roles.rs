//! `/roles`: a group with its resources as one draft, for the dashboard's editor.
//!
//! A *draft* describes the current or desired configuration of a group and its resources.
//! `wolfden-config` turns a draft into commands. This module carries them out one by one, as their
//! own routes would.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::State;
use serde::Deserialize;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_config::role::plan_role;
use wolfden_view::lookup;
use wolfden_view::role::{
    PropertyTableView, PropertyTables, RoleChange, RoleDraft, RoleFormView, RolePlanView,
};

use super::commands;
use crate::http::error::ApiResult;
use crate::http::large_responses;
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams};
use crate::rest::route::{Consistency, Method, Route, get_route, route};
use crate::rest::{Api, private_properties};

pub(in crate::rest) fn routes() -> Vec<Route> {
    let apply_summary =
        "Creates or changes a group and its resources to match a draft; dry_run=true only plans";
    let table_summary =
        "The properties that can be set on resources of a type, with units, choices and help";
    vec![
        get_route(
            "/role-form",
            "The resource types and group properties available to a role",
            |context, []| Ok(RoleFormView::new(context.state)),
        ),
        get_route("/roles/{group}", "A group and its resources as a draft", |context, [name]| {
            lookup::group(context.state, name).map(|group| RoleDraft::new(context.state, group))
        }),
        route(Method::Post, "/roles", apply_summary, Consistency::Required, apply)
            .with_body::<RoleChange>()
            .with_response::<RolePlanView>()
            .with_query(&["dry_run"]),
        route(
            Method::Get,
            "/resource-types/{type}/property-table",
            table_summary,
            Consistency::Preferred,
            show_table,
        )
        .with_response::<PropertyTableView>(),
    ]
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ApplyQuery {
    dry_run: bool,
}

async fn show_table(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
) -> ApiResult<Json<PropertyTableView>> {
    Ok(Json(private_properties::read_table(&api, &name).await?))
}

/// Plans the steps that make a role match its draft, and executes them unless this is a dry run or
/// the plan has problems. Execution stops at the first failed step, which is reported as a problem;
/// earlier steps are not undone.
async fn apply(
    State(api): State<Api>,
    QueryParams(query): QueryParams<ApplyQuery>,
    JsonBody(change): JsonBody<RoleChange>,
) -> ApiResult<Json<RolePlanView>> {
    let types: BTreeSet<String> =
        change.draft.resources.iter().map(|each| each.resource_type.clone()).collect();
    let mut tables = PropertyTables::new();
    for name in types {
        // The plan reports a type that does not exist.
        if let Ok(table) = private_properties::read_table(&api, &name).await {
            tables.insert(name, table);
        }
    }

    let permit = large_responses::acquire_worker().await?;
    let state = api.backend.snapshot().await?.state;
    let planned = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        plan_role(&state, &change, &tables)
    });
    let failed = |_| {
        Refusal::new(win32::ERROR_INVALID_DATA, "The draft could not be compared with the cluster.")
    };
    let mut plan = planned.await.map_err(failed)??;

    // One entry for each step that has succeeded.
    let mut notes = Vec::new();
    if !query.dry_run && plan.problems.is_empty() {
        for step in &plan.steps {
            match commands::execute(&api, &step.command, step.id).await {
                Ok(accepted) => notes.push(accepted.note),
                Err(error) => {
                    plan.problems.push(step.problem(&error.refusal));
                    break;
                }
            }
        }
    }

    let mut view = plan.into_view(notes.len());
    for (step, note) in view.steps.iter_mut().zip(notes) {
        step.note = note;
    }
    Ok(Json(view))
}
