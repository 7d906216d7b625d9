//! Route descriptions: a [`Route`] holds a handler and its entry in `openapi.json`.
//!
//! Most routes only translate. [`get_route`] and its variants take a function from node state to a
//! view; [`change_route`] takes one from a body to a command to commit. Path, query, body, waiting
//! and refusals are handled here for all routes.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::middleware::from_fn;
use axum::routing::{MethodFilter, MethodRouter, on};
use serde::Serialize;
use serde::de::DeserializeOwned;
use wolfden_api::Refusal;
use wolfden_engine::state::ClusterState;
use wolfden_view::ViewContext;

use super::change_plan::ChangePlan;
use super::extract::{self, Empty, MAX_BODY_BYTES, PathParams, QueryParams, WaitQuery};
use super::openapi::{ToSchema, Type};
use super::{Api, bytes_response, consistency, to_json_bytes};
use crate::http::error::ApiResult;

/// A REST route with its OpenAPI description.
#[cfg_attr(
    not(test),
    expect(dead_code, reason = "only the test that generates openapi.json reads these")
)]
pub(super) struct Route {
    pub(super) method: Method,
    /// The path without the API prefix.
    pub(super) path: String,
    /// One-line summary for OpenAPI.
    pub(super) summary: String,
    pub(super) consistency: Consistency,
    /// Query parameters other than `wait`, which changes accept, and `consistent`, which reads
    /// accept.
    pub(super) query: &'static [&'static str],
    pub(super) body: BodySchema,
    pub(super) response: BodySchema,
    pub(super) method_router: MethodRouter<Api>,
}

/// The HTTP methods that the API uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Method {
    Get,
    Post,
    Put,
    Patch,
    Delete,
}

impl Method {
    /// The lower-case name that OpenAPI uses.
    #[cfg(test)]
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Method::Get => "get",
            Method::Post => "post",
            Method::Put => "put",
            Method::Patch => "patch",
            Method::Delete => "delete",
        }
    }

    pub(super) fn filter(self) -> MethodFilter {
        match self {
            Method::Get => MethodFilter::GET,
            Method::Post => MethodFilter::POST,
            Method::Put => MethodFilter::PUT,
            Method::Patch => MethodFilter::PATCH,
            Method::Delete => MethodFilter::DELETE,
        }
    }
}

/// The schema of a request or response body.
#[derive(Clone, Copy)]
pub(super) enum BodySchema {
    /// No body.
    Empty,
    /// A single value of this type.
    One(Type),
    /// An array of this type.
    List(Type),
    /// An object with arbitrary keys and values of this type.
    Map(Type),
    /// An array of strings.
    Names,
    /// An arbitrary JSON object.
    AnyObject,
    /// Plain text.
    Text,
    /// Server-sent events.
    Stream,
    /// An accepted change: 202.
    Accepted,
    /// An accepted change (202) with a body of this type.
    #[cfg(test)]
    AcceptedAs(Type),
    /// A single value of this type, or null.
    #[cfg(test)]
    Optional(Type),
}

impl BodySchema {
    /// The schema of the Rust type `T`.
    fn for_type<T: ToSchema + 'static>() -> BodySchema {
        let is_type = |other: TypeId| TypeId::of::<T>() == other;
        if is_type(TypeId::of::<Empty>()) {
            BodySchema::Empty
        } else if is_type(TypeId::of::<Vec<String>>()) {
            BodySchema::Names
        } else {
            BodySchema::One(Type::of::<T>())
        }
    }
}

/// The consistency that a route requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Consistency {
    /// Current state if that can be confirmed in time, otherwise local state marked as stale.
    Preferred,
    /// Current state, or the request is refused.
    Required,
    /// Like `Required`, but recent contact with a majority is enough.
    Recent,
    /// This node's local state.
    Local,
}

/// A route with a custom handler. Describe its bodies with [`Route::with_body`] and
/// [`Route::with_response`].
pub(super) fn route<T: 'static>(
    method: Method,
    path: &str,
    summary: &str,
    consistency: Consistency,
    handler: impl Handler<T, Api>,
) -> Route {
    with_consistency(method, path, summary, consistency, on(method.filter(), handler))
}

fn with_consistency(
    method: Method,
    path: &str,
    summary: &str,
    consistency: Consistency,
    method_router: MethodRouter<Api>,
) -> Route {
    let method_router = match consistency {
        Consistency::Preferred => method_router.layer(from_fn(consistency::read_middleware)),
        Consistency::Required => method_router.layer(from_fn(consistency::require_current)),
        Consistency::Recent => method_router.layer(from_fn(consistency::require_recent_contact)),
        Consistency::Local => method_router,
    };

    let response = if method == Method::Get { BodySchema::AnyObject } else { BodySchema::Accepted };
    let path = path.to_owned();
    let summary = summary.to_owned();
    Route {
        method,
        path,
        summary,
        consistency,
        query: &[],
        body: BodySchema::Empty,
        response,
        method_router,
    }
}

impl Route {
    pub(super) fn with_body<T: ToSchema + 'static>(self) -> Route {
        Route { body: BodySchema::for_type::<T>(), ..self }
    }

    pub(super) fn with_any_body(self) -> Route {
        Route { body: BodySchema::AnyObject, ..self }
    }

    pub(super) fn with_response<T: ToSchema + 'static>(self) -> Route {
        Route { response: BodySchema::for_type::<T>(), ..self }
    }

    pub(super) fn with_response_schema(self, response: BodySchema) -> Route {
        Route { response, ..self }
    }

    pub(super) fn with_query(self, query: &'static [&'static str]) -> Route {
        Route { query, ..self }
    }
}

/// The path parameters as an array. Panics unless the route has exactly `N`.
fn path_params<const N: usize>(params: &[String]) -> [&str; N] {
    let names: Vec<&str> = params.iter().map(String::as_str).collect();
    names.try_into().expect("the path of a route has as many names as its function takes")
}

/// A GET route that returns one view.
pub(super) fn get_route<const N: usize, T>(
    path: &str,
    summary: &str,
    view: impl Fn(ViewContext<'_>, [&str; N]) -> Result<T, Refusal> + Send + Sync + 'static,
) -> Route
where
    T: Serialize + ToSchema + Send + 'static,
{
    view_route(path, summary, view).with_response::<T>()
}

/// A GET route that returns a map from names to values.
pub(super) fn map_route<const N: usize, T>(
    path: &str,
    summary: &str,
    view: impl Fn(ViewContext<'_>, [&str; N]) -> Result<BTreeMap<String, T>, Refusal>
    + Send
    + Sync
    + 'static,
) -> Route
where
    T: Serialize + ToSchema + Send + 'static,
{
    view_route(path, summary, view).with_response_schema(BodySchema::Map(Type::of::<T>()))
}

fn view_route<const N: usize, T: Serialize + Send + 'static>(
    path: &str,
    summary: &str,
    view: impl Fn(ViewContext<'_>, [&str; N]) -> Result<T, Refusal> + Send + Sync + 'static,
) -> Route {
    erased_get_route(
        path,
        summary,
        Arc::new(move |context, params| Ok(to_json_bytes(&view(context, path_params(params))?))),
    )
}

// Type-erased, so that the surrounding handler code is compiled once and not per route.
type ViewFn = Arc<dyn Fn(ViewContext<'_>, &[String]) -> Result<Vec<u8>, Refusal> + Send + Sync>;
type ListFn = Arc<dyn Fn(ViewContext<'_>) -> Vec<u8> + Send + Sync>;
type PlanFn =
    Arc<dyn Fn(&ClusterState, &[String], &[u8]) -> Result<ChangePlan, Refusal> + Send + Sync>;

fn erased_get_route(path: &str, summary: &str, view: ViewFn) -> Route {
    let handler = move |State(api): State<Api>,
                        PathParams(params): PathParams<Vec<String>>,
                        QueryParams(Empty {}): QueryParams<Empty>| async move {
        ApiResult::Ok(bytes_response(
            "application/json",
            api.read_state(|context| view(context, &params)).await??.into(),
        ))
    };
    route(Method::Get, path, summary, Consistency::Preferred, handler)
}

fn erased_list_route(path: &str, summary: &str, list: ListFn) -> Route {
    let handler = move |State(api): State<Api>, QueryParams(Empty {}): QueryParams<Empty>| async move {
        ApiResult::Ok(bytes_response(
            "application/json",
            api.render_bulk(move |context| list(context)).await?,
        ))
    };
    route(Method::Get, path, summary, Consistency::Preferred, handler)
}

fn erased_change_route(method: Method, path: &str, summary: &str, plan: PlanFn) -> Route {
    let handler = move |State(api): State<Api>,
                        PathParams(params): PathParams<Vec<String>>,
                        QueryParams(query): QueryParams<WaitQuery>,
                        request: Request| async move {
        let body = extract::read_body(request, MAX_BODY_BYTES).await?;
        api.apply_change(query.seconds()?, move |state| plan(state, &params, &body)).await
    };
    route(method, path, summary, Consistency::Required, handler)
}

/// A GET route that lists all objects of a kind.
pub(super) fn list_route<T: Serialize + ToSchema + Send + 'static>(
    path: &str,
    summary: &str,
    view: impl Fn(ViewContext<'_>) -> Vec<T> + Send + Sync + 'static,
) -> Route {
    erased_list_route(path, summary, Arc::new(move |context| to_json_bytes(&view(context))))
        .with_response_schema(BodySchema::List(Type::of::<T>()))
}

/// A route that changes the cluster: `plan` turns the path parameters and the body into the command
/// to commit.
pub(super) fn change_route<const N: usize, B>(
    method: Method,
    path: &str,
    summary: &str,
    plan: impl Fn(&ClusterState, [&str; N], B) -> Result<ChangePlan, Refusal> + Send + Sync + 'static,
) -> Route
where
    B: DeserializeOwned + ToSchema + Send + 'static,
{
    let base = erased_change_route(
        method,
        path,
        summary,
        Arc::new(move |state, params, body| {
            plan(state, path_params(params), extract::parse(body)?)
        }),
    );
    base.with_body::<B>()
}
