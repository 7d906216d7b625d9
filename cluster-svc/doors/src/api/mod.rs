//! The REST API of a node, and the dashboard page.
//!
//! All external JSON is defined here. A request goes through four steps: *guard* requires the cluster token or a page
//! cookie; *current* ensures that the node has caught up; *extract* parses and validates path, query and body; the
//! handler resolves names to ids and calls the node's [`backend::Backend`]. The response is a *view* or a *refusal*.
//! All this runs on its own thread, and whole-cluster responses on yet another, because heartbeats depend on the node's
//! thread.
//!
//! | file | what |
//! |---|---|
//! | `row`, `routes` | a row for each route: its request, response and handler |
//! | `objects` | what every object has: name, properties, control codes |
//! | `cluster`, `nodes`, `groups`, `resources`, `types`, `quorum`, `steps`, `registry` | the nouns |
//! | `configuration`, `history`, `stream`, `secret`, `findings`, `libraries`, `metrics` | more nouns |
//! | `openapi` | the description generated from the rows |
//! | `browser` | links to the page, and what they leave in a browser |
//! | `page` | everything else: the dashboard |
//!
//! Deliberately absent: any clustering logic. Whether a change is allowed is decided in the engine; the API only checks
//! what can be checked without knowing the state.

mod browser;
mod change;
pub mod check;
mod cluster;
pub mod configuration;
pub mod current;
mod extract;
pub mod findings;
mod forward;
mod groups;
pub mod guard;
mod history;
pub mod libraries;
mod metrics;
mod nodes;
mod objects;
mod openapi;
mod page;
mod parameter_list;
mod properties;
mod quorum;
pub mod refused;
mod registry;
mod resources;
mod routes;
mod row;
mod secret;
mod steps;
mod stream;
mod types;

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::http::header;
use axum::response::Response;
use axum::{Extension, Router};
use cluster_view::{self as views, names, values};
use serde::Serialize;
use tower_http::CompressionLevel;
use tower_http::compression::CompressionLayer;
use tower_http::compression::predicate::{NotForContentType, Predicate, SizeAbove};

pub use self::browser::{DashboardLink, link};
pub use self::guard::{Guard, Visitor, readers};
pub use self::page::{missing_page_warning, page_router, page_text};

use self::backend::{Backend, Look};
use self::current::Proof;
pub use self::extract::check_address;
use self::forward::Forwarder;
use self::refused::Answered;
pub use self::registry::IMPORT_BYTES;
pub use self::secret::RotationView;
use self::views::Sight;
use crate::requests::backend;
use crate::server::bulk::{self, Shelf};
use cluster_node::NodeHandle;

/// Prefix of every route but `/metrics` and the page.
pub const PREFIX: &str = "/api/v1";

/// The API of a node, with the dashboard behind it.
pub fn router(node: NodeHandle, guard: &Guard) -> Router {
    router_for(Arc::new(node), guard)
}

/// The API of any backend.
pub fn router_for(backend: Arc<dyn Backend>, guard: &Guard) -> Router {
    let forwarder = Forwarder::new(guard.tokens());
    let api = Api { backend, forwarder, shelf: Shelf::default(), proof: Proof::default() };
    let api = routes::router().layer(Extension(api.clone())).with_state(api);
    guard.around(api.layer(compression()).merge(page_router()))
}

/// Shorter answers are sent as they are, in bytes.
const COMPRESSED_FROM: u16 = 2048;

/// Long answers are compressed for clients that take it. A stream is not: an event would wait for those after it.
fn compression() -> CompressionLayer<impl Predicate> {
    let worth_it = SizeAbove::new(COMPRESSED_FROM).and(NotForContentType::SSE);
    CompressionLayer::new().quality(CompressionLevel::Fastest).compress_when(worth_it)
}

/// What every handler has.
#[derive(Clone)]
struct Api {
    backend: Arc<dyn Backend>,
    forwarder: Forwarder,
    /// Answers that depend on nothing but the state.
    shelf: Shelf,
    proof: Proof,
}

/// How many bytes of JSON one object of the cluster makes, about.
const OBJECT_BYTES: usize = 1024;

impl Api {
    /// One look at an object or two, on the spot.
    async fn see<R>(&self, look: impl FnOnce(Sight<'_>) -> R) -> Answered<R> {
        let Look { state, vantage } = self.backend.look().await?;
        let (facts, peers) = (self.backend.facts(), self.backend.peers());
        Ok(look(Sight { state: &state, vantage: &vantage, facts: &facts, peers: &peers }))
    }

    /// Bytes that are made from many objects.
    async fn survey(&self, write: impl FnOnce(Sight<'_>) -> Vec<u8> + Send + 'static) -> Answered<Bytes> {
        let Look { state, vantage } = self.backend.look().await?;
        let (facts, peers) = (self.backend.facts(), self.backend.peers());
        let about = (state.resources.len() + state.groups.len() + state.nodes.len()) * OBJECT_BYTES;
        let write = move || write(Sight { state: &state, vantage: &vantage, facts: &facts, peers: &peers });
        Ok(bulk::make(about, write).await?)
    }
}

/// Views have nothing that JSON does not know.
fn json(view: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(view).expect("views are JSON")
}

/// An answer of bytes that are there already.
fn answer(kind: &'static str, bytes: Bytes) -> Response {
    let mut response = Response::new(Body::from(bytes));
    response.headers_mut().insert(header::CONTENT_TYPE, header::HeaderValue::from_static(kind));
    response
}

#[cfg(test)]
pub(crate) mod tests;
