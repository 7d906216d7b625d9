//! `/resource-types`.

use wolfden_api::{Operation, TypeRef};
use wolfden_view::request::NewType;
use wolfden_view::{TypeView, lookup};

use crate::rest::change_plan::ChangePlan;
use crate::rest::extract::Empty;
use crate::rest::route::{Method, Route, change_route, get_route, list_route};

/// Default LooksAlive poll interval (reference 04.1).
const DEFAULT_LOOKS_ALIVE_MS: u32 = 5_000;

/// Default IsAlive poll interval (reference 04.1).
const DEFAULT_IS_ALIVE_MS: u32 = 60_000;

pub(in crate::rest) fn routes() -> Vec<Route> {
    vec![
        list_route("/resource-types", "All resource types", |context| TypeView::all(context.state)),
        get_route("/resource-types/{type}", "One resource type", |context, [name]| {
            lookup::resource_type(context.state, name)
                .map(|resource_type| TypeView::new(context.state, resource_type))
        }),
        change_route(
            Method::Post,
            "/resource-types/{type}",
            "Registers a resource type",
            |_, [name], body: NewType| {
                Ok(ChangePlan::new(Operation::CreateType {
                    name: name.to_owned(),
                    display_name: body.display_name.unwrap_or_else(|| name.to_owned()),
                    dll_name: body.dll_name,
                    looks_alive_ms: body
                        .looks_alive_poll_interval
                        .unwrap_or(DEFAULT_LOOKS_ALIVE_MS),
                    is_alive_ms: body.is_alive_poll_interval.unwrap_or(DEFAULT_IS_ALIVE_MS),
                }))
            },
        ),
        change_route(
            Method::Delete,
            "/resource-types/{type}",
            "Unregisters a resource type",
            |_, [name], Empty {}| {
                Ok(ChangePlan::new(Operation::DeleteType { name: TypeRef::Name(name.to_owned()) }))
            },
        ),
    ]
}
