//! `/resource-types`.

use cluster_engine::state::Command;
use serde::Deserialize;

use super::change::Plan;
use super::extract::Nothing;
use super::names;
use super::row::{Method, Row, change, see, see_all};
use super::views::TypeView;

/// Between LooksAlive polls, when nothing is said (reference 04.1), ms.
const LOOKS_ALIVE_MS: u32 = 5_000;

/// Between IsAlive polls, when nothing is said (reference 04.1), ms.
const IS_ALIVE_MS: u32 = 60_000;

/// A new resource type.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct NewType {
    /// The library.
    dll_name: String,
    /// The display name; defaults to the type name.
    display_name: Option<String>,
    /// LooksAlive poll interval, ms.
    looks_alive_poll_interval: Option<u32>,
    /// IsAlive poll interval, ms.
    is_alive_poll_interval: Option<u32>,
}

pub(super) fn rows() -> Vec<Row> {
    vec![
        see_all("/resource-types", "All resource types", |sight| TypeView::all(sight.state)),
        see("/resource-types/{type}", "One resource type", |sight, [name]| {
            names::resource_type(sight.state, name).map(|found| TypeView::of(sight.state, found))
        }),
        change(Method::Post, "/resource-types/{type}", "Registers a resource type", |_, [name], body: NewType| {
            Ok(Plan::setting(Command::CreateType {
                name: name.to_owned(),
                display_name: body.display_name.unwrap_or_else(|| name.to_owned()),
                dll_name: body.dll_name,
                looks_alive_ms: body.looks_alive_poll_interval.unwrap_or(LOOKS_ALIVE_MS),
                is_alive_ms: body.is_alive_poll_interval.unwrap_or(IS_ALIVE_MS),
            }))
        }),
        change(Method::Delete, "/resource-types/{type}", "Unregisters a resource type", |state, [name], Nothing {}| {
            let name = names::resource_type(state, name)?.config.name.clone();
            Ok(Plan::setting(Command::DeleteType { name }))
        }),
    ]
}
