//! The table of all REST routes, and the router built from it.
//!
//! A route's `Consistency` specifies how current the node's copy of the cluster state must be to
//! serve the request.

use axum::Router;
use wolfden_view::{KeyView, NoticeView, QuorumView, request};

use super::handlers::{
    arbitration_steps, cloud_witness, cluster, commands, configuration, disks, entry_points,
    event_stream, events_and_log, groups, history, library_check, library_findings,
    library_versions, metrics, nodes, objects, quorum, registry, resource_types, resources, roles,
    secret_rotation, simulation_state, source_listing, trace,
};
use super::openapi::Type;
use super::route::{BodySchema, Consistency, Method, Route, route};
use super::{Api, PREFIX, browser_auth, change_plan, openapi};

/// Prometheus's default scrape path; the only route without the API prefix.
const METRICS_PATH: &str = "/metrics";

/// Every route of a node's API.
pub(super) fn all_routes() -> Vec<Route> {
    let object_routes = [
        objects::routes(),
        cluster::routes(),
        nodes::routes(),
        groups::routes(),
        resources::routes(),
        resources::shared_volume_routes(),
        disks::routes(),
        trace::routes(),
        source_listing::routes(),
        entry_points::routes(),
        resource_types::routes(),
        roles::routes(),
        commands::routes(),
    ];
    object_routes
        .into_iter()
        .flatten()
        .chain(quorum_routes())
        .chain(configuration_routes())
        .chain(registry_routes())
        .chain(diagnostic_routes())
        .chain(history::routes())
        .chain(library_versions::routes())
        .chain(secret_rotation::routes())
        .collect()
}

/// Prepends the API prefix, except to `/metrics`.
pub(super) fn full_path(path: &str) -> String {
    if path == METRICS_PATH { path.to_owned() } else { format!("{PREFIX}{path}") }
}

/// Builds the axum router from all routes.
pub(super) fn router() -> Router<Api> {
    all_routes().into_iter().fold(Router::new(), |router, entry| {
        router.route(&full_path(&entry.path), entry.method_router)
    })
}

/// The routes under `/quorum`, and the route that exports the starting state for a simulation.
fn quorum_routes() -> Vec<Route> {
    use Method::{Get, Patch, Put};
    vec![
        route(
            Get,
            "/quorum",
            "Current votes, the witness's location and whether the cluster has quorum",
            Consistency::Preferred,
            quorum::show,
        )
        .with_response::<QuorumView>(),
        route(
            Put,
            "/quorum",
            "Sets the quorum model and its witness",
            Consistency::Required,
            quorum::put,
        )
        .with_body::<request::SetQuorum>(),
        route(
            Patch,
            "/quorum",
            "Changes a part of the quorum model",
            Consistency::Required,
            quorum::patch,
        )
        .with_body::<request::SetQuorum>(),
        route(
            Put,
            "/quorum/cloud-witness",
            "Creates a Cloud Witness or gives one a new key, and makes it the witness",
            Consistency::Required,
            cloud_witness::put,
        )
        .with_body::<request::CloudWitness>(),
        route(
            Get,
            "/quorum/steps",
            "Arbitration steps from all reachable nodes",
            Consistency::Local,
            arbitration_steps::show,
        )
        .with_response::<arbitration_steps::StepsView>()
        .with_query(&["limit"]),
        route(
            Get,
            "/simulations/state",
            "The replicated state, active faults and resource timings, as the starting point for a \
             simulation",
            Consistency::Preferred,
            simulation_state::show,
        ),
    ]
}

fn configuration_routes() -> Vec<Route> {
    use Method::{Get, Put};
    let read = "The whole configuration as a document: TOML, or JSON with format=json";
    let write =
        "Applies a configuration document, TOML or JSON; dry_run=true only reports the differences";
    vec![
        route(Get, "/configuration", read, Consistency::Preferred, configuration::show)
            .with_query(&["format"]),
        route(Put, "/configuration", write, Consistency::Required, configuration::apply)
            .with_any_body()
            .with_response::<wolfden_view::ConfigurationView>()
            .with_query(&["dry_run", "exact"]),
    ]
}

fn registry_routes() -> Vec<Route> {
    use Method::{Delete, Get, Post, Put};
    let read = "A key of the cluster registry; .reg text with format=reg";
    let write = "Sets values of a key, which is created when needed";
    let delete = "Deletes a value, a key, or a key and its subkeys";
    vec![
        route(Get, "/registry", read, Consistency::Preferred, registry::show)
            .with_response::<KeyView>()
            .with_query(&["key", "format"]),
        route(
            Post,
            "/registry",
            "Applies a batch to the registry; imports .reg text with format=reg",
            Consistency::Recent,
            registry::post,
        )
        .with_body::<request::BatchBody>()
        .with_query(&["format", "dry_run", "exact"]),
        route(Put, "/registry", write, Consistency::Recent, registry::put)
            .with_body::<request::SetValues>()
            .with_query(&["key"]),
        route(Delete, "/registry", delete, Consistency::Required, registry::delete)
            .with_query(&["key", "value", "tree"]),
    ]
}

/// The routes for observing the cluster and checking resource libraries, plus the dashboard link
/// and the OpenAPI description. The two routes marked "labs only" always refuse here, because a lab
/// runs those checks itself.
fn diagnostic_routes() -> Vec<Route> {
    use Method::{Get, Post};
    vec![
        route(
            Get,
            "/settled",
            "What is pending in the cluster, or for one object; wait= waits until nothing is",
            Consistency::Preferred,
            change_plan::show_settled,
        )
        .with_response::<wolfden_view::Accepted>()
        .with_query(&["node", "group", "resource", "quorum", "state", "wait"]),
        route(
            Post,
            "/settled",
            "Waits for the rest of a change that was accepted, and returns the verdict",
            Consistency::Preferred,
            change_plan::continue_wait,
        )
        .with_body::<wolfden_view::request::ContinueWait>()
        .with_response::<wolfden_view::Accepted>(),
        route(
            Get,
            "/events",
            "What happened, newest last",
            Consistency::Preferred,
            events_and_log::events,
        )
        .with_response_schema(BodySchema::List(Type::of::<NoticeView>()))
        .with_query(&["after", "limit", "level", "subject", "log", "all_nodes"]),
        route(
            Get,
            "/stream",
            "Server-sent events: snapshot (Snapshot), notice (NoticeView) and, with history=true, \
             history (History)",
            Consistency::Local,
            event_stream::subscribe,
        )
        .with_query(&["history"])
        .with_response_schema(BodySchema::Stream),
        route(
            Get,
            "/log",
            "The cluster log of this node, or of the specified node",
            Consistency::Local,
            events_and_log::log,
        )
        .with_response_schema(BodySchema::Text)
        .with_query(&["tail", "node"]),
        route(
            Get,
            "/dll/findings",
            "Rule violations by resource libraries, from every reachable node",
            Consistency::Local,
            library_findings::list,
        )
        .with_response_schema(BodySchema::List(Type::of::<wolfden_view::FindingView>())),
        route(
            Post,
            "/dll/check",
            "Inspects or tests a resource type's library outside the cluster (labs only). \
             Server-sent events: progress, then report or failed",
            Consistency::Local,
            library_check::refuse,
        )
        .with_body::<request::LibraryCheck>()
        .with_response_schema(BodySchema::Stream),
        route(
            Post,
            "/arbitration/test",
            "Tests a resource type's arbitration in virtual time (labs only). Server-sent events: \
             progress, then report or failed",
            Consistency::Local,
            library_check::refuse_arbitration_test,
        )
        .with_body::<request::ArbitrationTest>()
        .with_response_schema(BodySchema::Stream),
        route(
            Post,
            "/dashboard",
            "A single-use link that opens the dashboard in a browser",
            Consistency::Local,
            browser_auth::create_link,
        )
        .with_response::<wolfden_view::DashboardLink>(),
        route(Get, "/openapi.json", "This description", Consistency::Local, openapi::show),
        route(Get, METRICS_PATH, "Metrics for Prometheus", Consistency::Local, metrics::show)
            .with_response_schema(BodySchema::Text)
            .with_query(&["all_names"]),
    ]
}
