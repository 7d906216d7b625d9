//! Every route, in one place: the rows of all nouns, and the router that is made of them.

use axum::Router;

use super::openapi::Type;
use super::row::{By, Method, Row, Shape, row};
use super::views::{KeyView, NoticeView, QuorumView};
use super::{
    Api, PREFIX, browser, change, check, cluster, configuration, findings, groups, history, libraries, metrics, nodes,
    objects, openapi, quorum, registry, resources, secret, steps, stream, types, views,
};

/// Prometheus looks here when it is not told otherwise.
const METRICS: &str = "/metrics";

/// Every row.
pub(super) fn all() -> Vec<Row> {
    let nouns = [objects::rows(), cluster::rows(), nodes::rows(), groups::rows(), resources::rows(), types::rows()];
    nouns
        .into_iter()
        .flatten()
        .chain(of_quorum())
        .chain(of_configuration())
        .chain(of_registry())
        .chain(of_history())
        .chain(libraries::rows())
        .chain(secret::rows())
        .collect()
}

/// The path with the prefix.
pub(super) fn full_path(path: &str) -> String {
    if path == METRICS { path.to_owned() } else { format!("{PREFIX}{path}") }
}

/// The router of all rows.
pub(super) fn router() -> Router<Api> {
    all().into_iter().fold(Router::new(), |router, row| router.route(&full_path(&row.path), row.route))
}

fn of_quorum() -> Vec<Row> {
    use Method::{Get, Patch, Put};
    vec![
        row(Get, "/quorum", "Who votes, where the witness is, and whether it is enough", By::Truth, quorum::show)
            .answers::<QuorumView>(),
        row(Put, "/quorum", "Sets the quorum model and its witness", By::TruthAlone, quorum::put)
            .takes::<quorum::SetQuorum>(),
        row(Patch, "/quorum", "Changes a part of the quorum model", By::TruthAlone, quorum::patch)
            .takes::<quorum::SetQuorum>(),
        row(Get, "/quorum/steps", "The steps of arbitrations, of all nodes that answer", By::Itself, steps::show)
            .answers::<steps::StepsView>()
            .asks(&["limit"]),
        row(
            Get,
            "/simulations/state",
            "The replicated state as the engine encodes it, for a simulation from here",
            By::Truth,
            quorum::state,
        )
        .answers_with(Shape::Bytes),
    ]
}

fn of_configuration() -> Vec<Row> {
    use Method::{Get, Put};
    let read = "The whole configuration as a document: TOML, or JSON with format=json";
    let write = "Applies a configuration document, TOML or JSON; dry_run=true only reports the differences";
    vec![
        row(Get, "/configuration", read, By::Truth, configuration::show).answers_with(Shape::Text).asks(&["format"]),
        row(Put, "/configuration", write, By::TruthAlone, configuration::apply)
            .takes_any()
            .answers::<configuration::ConfigurationView>()
            .asks(&["dry_run", "exact"]),
    ]
}

fn of_registry() -> Vec<Row> {
    use Method::{Delete, Get, Post, Put};
    let read = "A key of the cluster registry; .reg text with format=reg";
    let write = "Sets values of a key, which is created when needed";
    let delete = "Deletes a value, a key, or a key with all below";
    vec![
        row(Get, "/registry", read, By::Truth, registry::show).answers::<KeyView>().asks(&["key", "format"]),
        row(
            Post,
            "/registry",
            "Carries out a batch on the registry; imports .reg text with format=reg",
            By::Touch,
            registry::post,
        )
        .takes::<registry::BatchBody>()
        .asks(&["format", "dry_run", "exact"]),
        row(Put, "/registry", write, By::Touch, registry::put).takes::<registry::SetValues>().asks(&["key"]),
        row(Delete, "/registry", delete, By::TruthAlone, registry::delete).asks(&["key", "value", "tree"]),
        row(Get, "/registry/{*path}", read, By::Truth, registry::show).answers::<KeyView>().asks(&["format"]),
        row(Put, "/registry/{*path}", write, By::Touch, registry::put).takes::<registry::SetValues>(),
        row(Delete, "/registry/{*path}", delete, By::TruthAlone, registry::delete).asks(&["value", "tree"]),
    ]
}

fn of_history() -> Vec<Row> {
    use Method::{Get, Post};
    vec![
        row(Get, "/settled", "Waits until an object has settled and returns its state", By::Truth, change::show_settled)
            .answers::<views::Accepted>()
            .asks(&["node", "group", "resource", "quorum", "wait"]),
        row(Get, "/events", "What happened, newest last", By::Truth, history::events)
            .answers_with(Shape::List(Type::of::<NoticeView>()))
            .asks(&["after", "limit", "level", "subject"]),
        row(
            Get,
            "/stream",
            "Server-sent events: snapshot (Snapshot) and notice (NoticeView)",
            By::Itself,
            stream::listen,
        )
        .answers_with(Shape::Stream),
        row(Get, "/log", "The cluster log of this node", By::Itself, history::log)
            .answers_with(Shape::Text)
            .asks(&["tail"]),
        row(
            Get,
            "/dll/findings",
            "What resource libraries were found to do wrong, on every node that answers",
            By::Itself,
            findings::list,
        )
        .answers_with(Shape::List(Type::of::<findings::FindingView>())),
        row(
            Post,
            "/dll/check",
            "Inspects or tests the library of a resource type, beside the cluster; only a lab does. Server-sent events: progress, \
             then report or failed",
            By::Itself,
            check::refuse,
        )
        .takes::<check::LibraryCheck>()
        .answers_with(Shape::Stream),
        row(Post, "/dashboard", "A link that opens the dashboard in a browser, once", By::Itself, browser::link)
            .answers::<browser::DashboardLink>(),
        row(Get, "/openapi.json", "This description", By::Itself, openapi::show),
        row(Get, METRICS, "Metrics for Prometheus", By::Itself, metrics::show).answers_with(Shape::Text),
    ]
}
