//! REST as rows: one row is a route, its entry in `openapi.json`, and its handler.
//!
//! Most routes only translate. [`see`] and its variants take a function from node state to a view; [`change`] takes one
//! from a body to a command to commit. Path, query, body, waiting and refusals are handled here for all routes.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::middleware::from_fn;
use axum::routing::{MethodFilter, MethodRouter, on};
use cluster_engine::Refusal;
use cluster_engine::state::ClusterState;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::change::Plan;
use super::extract::{self, Asked, At, BODY_BYTES, Nothing, Waiting};
use super::openapi::{ToSchema, Type};
use super::properties::Given;
use super::refused::Answered;
use super::views::Sight;
use super::{Api, answer, current, json};

/// A route.
#[cfg_attr(not(test), expect(dead_code, reason = "a test makes the description"))]
pub(super) struct Row {
    pub(super) method: Method,
    /// Without the prefix (but `/metrics`, which has none).
    pub(super) path: String,
    /// What it does, in a line.
    pub(super) summary: String,
    /// Query parameters beyond `wait`, which every change has.
    pub(super) query: &'static [&'static str],
    pub(super) body: Shape,
    pub(super) answer: Shape,
    pub(super) route: MethodRouter<Api>,
}

/// The methods in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Method {
    Get,
    Post,
    Put,
    Patch,
    Delete,
}

impl Method {
    /// As OpenAPI writes it.
    #[cfg(test)]
    pub(super) fn word(self) -> &'static str {
        match self {
            Method::Get => "get",
            Method::Post => "post",
            Method::Put => "put",
            Method::Patch => "patch",
            Method::Delete => "delete",
        }
    }

    fn filter(self) -> MethodFilter {
        match self {
            Method::Get => MethodFilter::GET,
            Method::Post => MethodFilter::POST,
            Method::Put => MethodFilter::PUT,
            Method::Patch => MethodFilter::PATCH,
            Method::Delete => MethodFilter::DELETE,
        }
    }
}

/// What a body or an answer is.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    /// None.
    Empty,
    /// One of these.
    One(Type),
    /// A list of these.
    List(Type),
    /// An object with any names and these as values.
    Map(Type),
    /// A list of names.
    Names,
    /// An object with any names and values.
    Free,
    /// Plain text.
    Text,
    /// Bytes.
    Bytes,
    /// Server-sent events.
    Stream,
    /// An accepted change: 202.
    Accepted,
}

impl Shape {
    /// That of a body.
    fn of<T: ToSchema + 'static>() -> Shape {
        let is = |other: TypeId| TypeId::of::<T>() == other;
        match () {
            () if is(TypeId::of::<Nothing>()) => Shape::Empty,
            () if is(TypeId::of::<Vec<String>>()) => Shape::Names,
            () => Shape::One(Type::of::<T>()),
        }
    }
}

/// By what a request goes (`current`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum By {
    /// What is true now, as far as it can be known.
    Truth,
    /// What is true now, or it is refused.
    TruthAlone,
    /// The same, unless the node was in touch with a majority a moment ago.
    Touch,
    /// Whatever this node has.
    Itself,
}

/// A route with a handler of its own. More is said with [`Row::takes`] and its kin.
pub(super) fn row<T: 'static>(method: Method, path: &str, summary: &str, by: By, handler: impl Handler<T, Api>) -> Row {
    routed(method, path, summary, by, on(method.filter(), handler))
}

fn routed(method: Method, path: &str, summary: &str, by: By, route: MethodRouter<Api>) -> Row {
    let route = match by {
        By::Truth => route.layer(from_fn(current::read)),
        By::TruthAlone => route.layer(from_fn(current::change)),
        By::Touch => route.layer(from_fn(current::write)),
        By::Itself => route,
    };
    let answer = if method == Method::Get { Shape::Free } else { Shape::Accepted };
    let (path, summary) = (path.to_owned(), summary.to_owned());
    Row { method, path, summary, query: &[], body: Shape::Empty, answer, route }
}

impl Row {
    pub(super) fn takes<T: ToSchema + 'static>(self) -> Row {
        Row { body: Shape::of::<T>(), ..self }
    }

    pub(super) fn takes_any(self) -> Row {
        Row { body: Shape::Free, ..self }
    }

    pub(super) fn answers<T: ToSchema + 'static>(self) -> Row {
        Row { answer: Shape::of::<T>(), ..self }
    }

    pub(super) fn answers_with(self, answer: Shape) -> Row {
        Row { answer, ..self }
    }

    pub(super) fn asks(self, query: &'static [&'static str]) -> Row {
        Row { query, ..self }
    }
}

/// The names in a path. A route has as many as its handler takes.
fn names<const N: usize>(all: &[String]) -> [&str; N] {
    let names: Vec<&str> = all.iter().map(String::as_str).collect();
    names.try_into().expect("the path of a route has as many names as its function takes")
}

/// Reads one thing.
pub(super) fn see<const N: usize, T>(
    path: &str,
    summary: &str,
    view: impl Fn(Sight<'_>, [&str; N]) -> Result<T, Refusal> + Send + Sync + 'static,
) -> Row
where
    T: Serialize + ToSchema + Send + 'static,
{
    seen(path, summary, view).answers::<T>()
}

/// Reads values by name.
pub(super) fn see_map<const N: usize, T>(
    path: &str,
    summary: &str,
    view: impl Fn(Sight<'_>, [&str; N]) -> Result<BTreeMap<String, T>, Refusal> + Send + Sync + 'static,
) -> Row
where
    T: Serialize + ToSchema + Send + 'static,
{
    let is_free = TypeId::of::<T>() == TypeId::of::<serde_json::Value>();
    seen(path, summary, view).answers_with(if is_free { Shape::Free } else { Shape::Map(Type::of::<T>()) })
}

fn seen<const N: usize, T: Serialize + Send + 'static>(
    path: &str,
    summary: &str,
    view: impl Fn(Sight<'_>, [&str; N]) -> Result<T, Refusal> + Send + Sync + 'static,
) -> Row {
    reading(path, summary, Arc::new(move |sight, given| Ok(json(&view(sight, names(given))?))))
}

// The functions of rows lose their types on the way, so that what stands around them is compiled once and not for each route.
type View = Arc<dyn Fn(Sight<'_>, &[String]) -> Result<Vec<u8>, Refusal> + Send + Sync>;
type List = Arc<dyn Fn(Sight<'_>) -> Vec<u8> + Send + Sync>;
type Planner = Arc<dyn Fn(&ClusterState, &[String], &[u8]) -> Result<Plan, Refusal> + Send + Sync>;

fn reading(path: &str, summary: &str, view: View) -> Row {
    let handler = move |State(api): State<Api>, At(given): At<Vec<String>>, Asked(Nothing {}): Asked<Nothing>| async move {
        Answered::Ok(answer("application/json", api.see(|sight| view(sight, &given)).await??.into()))
    };
    row(Method::Get, path, summary, By::Truth, handler)
}

fn listing(path: &str, summary: &str, list: List) -> Row {
    let handler = move |State(api): State<Api>, Asked(Nothing {}): Asked<Nothing>| async move {
        Answered::Ok(answer("application/json", api.survey(move |sight| list(sight)).await?))
    };
    row(Method::Get, path, summary, By::Truth, handler)
}

fn changing(method: Method, path: &str, summary: &str, plan: Planner) -> Row {
    let handler = move |State(api): State<Api>,
                        At(given): At<Vec<String>>,
                        Asked(waiting): Asked<Waiting>,
                        request: Request| async move {
        let body = extract::read(request, BODY_BYTES).await?;
        api.change(waiting.seconds()?, move |state| plan(state, &given, &body)).await
    };
    row(method, path, summary, By::TruthAlone, handler)
}

/// Reads all things of a kind.
pub(super) fn see_all<T: Serialize + ToSchema + Send + 'static>(
    path: &str,
    summary: &str,
    view: impl Fn(Sight<'_>) -> Vec<T> + Send + Sync + 'static,
) -> Row {
    listing(path, summary, Arc::new(move |sight| json(&view(sight)))).answers_with(Shape::List(Type::of::<T>()))
}

/// Changes something: `plan` says what the nodes are to agree on.
pub(super) fn change<const N: usize, B>(
    method: Method,
    path: &str,
    summary: &str,
    plan: impl Fn(&ClusterState, [&str; N], B) -> Result<Plan, Refusal> + Send + Sync + 'static,
) -> Row
where
    B: DeserializeOwned + ToSchema + Send + 'static,
{
    let is_free = TypeId::of::<B>() == TypeId::of::<Given>();
    let row = changing(
        method,
        path,
        summary,
        Arc::new(move |state, given, body| plan(state, names(given), extract::parse(body)?)),
    );
    if is_free { row.takes_any() } else { row.takes::<B>() }
}
