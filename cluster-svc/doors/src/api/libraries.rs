//! Resource library versions: `/dll/versions` reports which one each resource uses on every node that responds, and
//! `/resource-types/{type}/reload` loads a rebuilt library wherever it is idle.
//!
//! Running resources switch versions at their next Online. The client drives that node by node, deciding what to
//! interrupt and when (`cluster restype reload`).

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{Method as Verb, Uri};
use cluster_engine::{Guid, Refusal, Time, code};
use cluster_node::wine::choice::is_windows_dll;
use futures_util::future::join_all;
use resmon::protocol::LibraryVersion;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::extract::{Asked, At, Body, Nothing};
use super::forward::Hop;
use super::refused::Answered;
use super::row::{By, Method, Row, row};
use super::views::{Sight, rfc3339};
use super::{Api, names};

/// How long another node may take to tell its versions.
const PATIENCE: Duration = Duration::from_millis(800);
/// How long libraries may take to load and to open their resources, on all nodes at the same time.
const LOADING: Duration = Duration::from_secs(10);
/// How long between two looks whether they have.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// The library version that a resource uses on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct LibraryView {
    /// The node.
    pub node: String,
    /// The resource.
    pub resource: String,
    /// Its type.
    pub resource_type: String,
    /// The resource runs on that node; else the library is loaded but idle.
    pub in_use: bool,
    /// When this version's file was written.
    pub written: String,
    /// Tells versions apart.
    pub digest: String,
    /// Whether this version matches the file on disk; null if unknown.
    pub newest: Option<bool>,
}

/// Versions of resource libraries.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct VersionsView {
    /// One per resource and node, except for built-in types.
    pub libraries: Vec<LibraryView>,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

pub(super) fn rows() -> Vec<Row> {
    let versions = "Which version of its library each resource is open in, on every node that answers";
    let reload = "Loads the library of a type again, on every node that answers, for resources that do not run there";
    vec![
        row(Method::Get, "/dll/versions", versions, By::Itself, list).answers::<VersionsView>(),
        row(Method::Post, "/resource-types/{type}/reload", reload, By::Itself, renew).answers::<VersionsView>(),
    ]
}

async fn list(
    State(api): State<Api>,
    Asked(Nothing {}): Asked<Nothing>,
    hop: Hop,
    uri: Uri,
) -> Answered<Json<VersionsView>> {
    let others = others(&api, hop, Verb::GET, &uri, PATIENCE).await?;
    Ok(Json(together(own(&api, None).await?, others)))
}

async fn renew(
    State(api): State<Api>,
    At(name): At<String>,
    Asked(Nothing {}): Asked<Nothing>,
    hop: Hop,
    uri: Uri,
    Body(Nothing {}): Body<Nothing>,
) -> Answered<Json<VersionsView>> {
    let found = move |sight: Sight<'_>| names::resource_type(sight.state, &name).map(|found| found.config.clone());
    let config = api.see(found).await??;
    if is_windows_dll(&config.dll_name) {
        let text = "A Windows DLL stays loaded until the service of its node ends. Drain the nodes one by one, and stop and start each.";
        return Err(Refusal::new(code::ERROR_NOT_SUPPORTED, text).fact("DllName", config.dll_name).into());
    }
    let here = async {
        api.backend.renew(config.dll_name.clone());
        let end = Instant::now() + LOADING;
        loop {
            let own = own(&api, Some(&config.name)).await?;
            let is_done = own.iter().all(|one| one.in_use || one.newest != Some(false));
            if is_done || Instant::now() >= end {
                return Answered::Ok(own);
            }
            tokio::time::sleep(LOOK_AGAIN).await;
        }
    };
    let (here, others) = tokio::join!(here, others(&api, hop, Verb::POST, &uri, LOADING + PATIENCE));
    Ok(Json(together(here?, others?)))
}

fn together(own: Vec<LibraryView>, others: Vec<(String, Option<VersionsView>)>) -> VersionsView {
    let mut all = VersionsView { libraries: own, silent: Vec::new() };
    for (name, told) in others {
        match told {
            Some(told) => all.libraries.extend(told.libraries),
            None => all.silent.push(name),
        }
    }
    all.libraries.sort_by(|a, b| (&a.resource, &a.node).cmp(&(&b.resource, &b.node)));
    all
}

/// What the other nodes answer, each with its name.
async fn others(
    api: &Api,
    hop: Hop,
    verb: Verb,
    uri: &Uri,
    patience: Duration,
) -> Answered<Vec<(String, Option<VersionsView>)>> {
    if hop.is_passed_on() {
        return Ok(Vec::new());
    }
    let me = api.backend.facts().node;
    let nodes = move |sight: Sight<'_>| {
        let nodes = sight.state.nodes.values().filter(|node| node.id != me);
        nodes.map(|node| (node.id, node.config.name.clone())).collect::<Vec<_>>()
    };
    let ask = |(id, name)| {
        let asked = api.forwarder.ask(api, id, hop, verb.clone(), uri, None);
        async move {
            let answer = tokio::time::timeout(patience, asked).await.ok().and_then(Result::ok);
            (name, answer.and_then(|json| serde_json::from_value(json).ok()))
        }
    };
    Ok(join_all(api.see(nodes).await?.into_iter().map(ask)).await)
}

/// What this node tells, of one type or of all.
async fn own(api: &Api, of: Option<&str>) -> Answered<Vec<LibraryView>> {
    let versions = api.backend.libraries().await?;
    let (mut views, files) = api.see(|sight| views(sight, &versions, of)).await?;
    // A file may have to be read, which takes its time.
    let newest = tokio::task::spawn_blocking(move || {
        let mut known = BTreeMap::new();
        let is_present = |(dll_name, version): (String, LibraryVersion)| {
            let key = (dll_name, version.digest, version.written_ns);
            *known.entry(key).or_insert_with_key(|(dll_name, ..)| resmon::is_present(dll_name, version))
        };
        files.into_iter().map(is_present).collect::<Vec<_>>()
    });
    // Reading a file does not panic; if it did, nothing would be known.
    for (view, newest) in views.iter_mut().zip(newest.await.unwrap_or_default()) {
        view.newest = newest;
    }
    Ok(views)
}

/// Each with its library.
fn views(
    sight: Sight<'_>,
    versions: &clusreg::VecMap<Guid, LibraryVersion>,
    of: Option<&str>,
) -> (Vec<LibraryView>, Vec<(String, LibraryVersion)>) {
    let mut found = (Vec::new(), Vec::new());
    for (id, version) in versions {
        let Some(resource) = sight.state.resources.get(id) else { continue };
        let Ok(kind) = names::resource_type(sight.state, &resource.config.type_name) else { continue };
        if of.is_some_and(|of| of != kind.config.name) {
            continue;
        }
        let is_here = sight.state.groups.get(&resource.group).is_some_and(|group| group.owner == sight.facts.node);
        found.0.push(LibraryView {
            node: sight.facts.name.clone(),
            resource: resource.config.name.clone(),
            resource_type: kind.config.name.clone(),
            in_use: is_here && resource.state.is_active(),
            written: rfc3339(Time(version.written_ns / 1_000_000)),
            digest: format!("{:08x}", version.digest),
            newest: None,
        });
        found.1.push((kind.config.dll_name.clone(), *version));
    }
    found
}

#[cfg(test)]
mod tests {
    use crate::fake::{Fake, Server, run};

    #[test]
    fn a_cluster_of_built_in_types_has_no_versions() {
        run(async {
            let fake = Fake::new();
            let server = Server::start(&fake).await;
            let answer = server.get("/dll/versions").await;
            assert_eq!(answer["Libraries"], serde_json::json!([]), "{answer}");
        });
    }
}
