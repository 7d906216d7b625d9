//! Resource library versions: `/dll/versions` reports which one each resource uses on every node
//! that responds, and `/resource-types/{type}/reload` loads a rebuilt library wherever it is idle.
//!
//! Running resources switch versions at their next Online. The `library_reload` procedure
//! decides what to interrupt, and when.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{Method as Verb, Uri};
use resmon::protocol::LibraryVersion;
use tokio::time::Instant;
use wolfden_api::{Guid, Time};
use wolfden_node::library_file;
use wolfden_view::request::PREFIX;
use wolfden_view::{LibraryView, VersionsView, ViewContext, lookup, rfc3339, url};

use crate::http::error::ApiResult;
use crate::requests::control_codes::node_directory;
use crate::rest::Api;
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams};
use crate::rest::forward::Hop;
use crate::rest::route::{Consistency, Method, Route, route};

/// How long another node may take to report its versions.
const PEER_TIMEOUT: Duration = Duration::from_millis(800);
/// How long libraries may take to load and to open their resources, on all nodes at the same time.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between checks whether a reload has finished.
const RELOAD_POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(in crate::rest) fn routes() -> Vec<Route> {
    let versions_summary = "The library version that each resource uses, on every reachable node";
    let reload_summary = "Reloads a type's library on every reachable node, for resources that are \
        not running there";
    vec![
        route(Method::Get, "/dll/versions", versions_summary, Consistency::Local, list)
            .with_response::<VersionsView>(),
        route(
            Method::Post,
            "/resource-types/{type}/reload",
            reload_summary,
            Consistency::Local,
            reload,
        )
        .with_response::<VersionsView>(),
    ]
}

async fn list(
    State(api): State<Api>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
) -> ApiResult<Json<VersionsView>> {
    all_versions(&api, hop).await.map(Json)
}

/// The library versions on all reachable nodes.
pub(super) async fn all_versions(api: &Api, hop: Hop) -> ApiResult<VersionsView> {
    let uri: Uri = format!("{PREFIX}/dll/versions").parse().expect("it is a path");
    let remote = api.query_peers(hop, Verb::GET, &uri, PEER_TIMEOUT).await?;
    Ok(merge_versions(local_libraries(api, None).await?, remote))
}

async fn reload(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
    JsonBody(Empty {}): JsonBody<Empty>,
) -> ApiResult<Json<VersionsView>> {
    reload_idle_resources(&api, &name, hop).await.map(Json)
}

/// Reloads a type's library on all reachable nodes at once, and returns the versions that are
/// loaded afterwards. Each node waits up to `RELOAD_TIMEOUT` for its idle resources to switch; a
/// timeout is not an error.
pub(super) async fn reload_idle_resources(
    api: &Api,
    name: &str,
    hop: Hop,
) -> ApiResult<VersionsView> {
    let find_config = move |context: ViewContext<'_>| {
        lookup::resource_type(context.state, name).map(|resource_type| resource_type.config.clone())
    };
    let config = api.read_state(find_config).await??;
    let path = format!("{PREFIX}/resource-types/{}/reload", url::encode_segment(&config.name));
    let uri: Uri = path.parse().expect("the name is encoded");

    let local = async {
        api.backend.reload_library(config.dll_name.clone());
        let deadline = Instant::now() + RELOAD_TIMEOUT;
        loop {
            let libraries = local_libraries(api, Some(&config.name)).await?;
            let awaits_reload =
                libraries.iter().any(|library| !library.in_use && library.newest == Some(false));
            if !awaits_reload || Instant::now() >= deadline {
                return ApiResult::Ok(libraries);
            }
            tokio::time::sleep(RELOAD_POLL_INTERVAL).await;
        }
    };

    let (local, remote) =
        tokio::join!(local, api.query_peers(hop, Verb::POST, &uri, RELOAD_TIMEOUT + PEER_TIMEOUT));
    Ok(merge_versions(local?, remote?))
}

/// Combines the versions from all nodes. Nodes that did not respond are listed as `silent`.
fn merge_versions(
    local: Vec<LibraryView>,
    remote: Vec<(String, Option<VersionsView>)>,
) -> VersionsView {
    let mut merged = VersionsView { libraries: local, silent: Vec::new() };
    for (name, response) in remote {
        match response {
            Some(response) => merged.libraries.extend(response.libraries),
            None => merged.silent.push(name),
        }
    }
    merged.libraries.sort_by(|a, b| (&a.resource, &a.node).cmp(&(&b.resource, &b.node)));
    merged
}

/// The library versions on this node, for one resource type or for all.
async fn local_libraries(api: &Api, type_name: Option<&str>) -> ApiResult<Vec<LibraryView>> {
    let versions = api.backend.libraries().await?;
    let (mut views, files) =
        api.read_state(|context| library_views(context, &versions, type_name)).await?;

    // Comparing with the file on disk may block.
    let node_dir = node_directory(&api.backend.node_info().log_path);
    let newest = tokio::task::spawn_blocking(move || {
        let mut cache = BTreeMap::new();
        let matches_disk = |(dll_name, version): (String, LibraryVersion)| {
            let key = (dll_name, version.digest, version.written_ns);
            *cache.entry(key).or_insert_with_key(|(dll_name, ..)| {
                library_file::is_present(dll_name, &node_dir, version)
            })
        };
        files.into_iter().map(matches_disk).collect::<Vec<_>>()
    });

    // If the task panicked, `newest` stays unknown.
    for (view, newest) in views.iter_mut().zip(newest.await.unwrap_or_default()) {
        view.newest = newest;
    }
    Ok(views)
}

/// One view per resource, and in the same order the library name and version of each.
fn library_views(
    context: ViewContext<'_>,
    versions: &BTreeMap<Guid, LibraryVersion>,
    type_name: Option<&str>,
) -> (Vec<LibraryView>, Vec<(String, LibraryVersion)>) {
    let mut views = Vec::new();
    let mut files = Vec::new();
    for (id, version) in versions {
        let Some(resource) = context.state.resources.get(id) else { continue };
        let Ok(resource_type) = lookup::resource_type(context.state, &resource.config.type_name)
        else {
            continue;
        };
        if type_name.is_some_and(|type_name| type_name != resource_type.config.name) {
            continue;
        }

        let is_local = context
            .state
            .groups
            .get(&resource.group)
            .is_some_and(|group| group.owner == context.node_info.node);
        views.push(LibraryView {
            node: context.node_info.name.clone(),
            resource: resource.config.name.clone(),
            resource_type: resource_type.config.name.clone(),
            in_use: is_local && resource.state.is_active(),
            written: rfc3339(Time(version.written_ns / 1_000_000)),
            digest: format!("{:08x}", version.digest),
            newest: None,
        });
        files.push((resource_type.config.dll_name.clone(), *version));
    }
    (views, files)
}

#[cfg(test)]
mod tests {
    use crate::fake_cluster::{FakeBackend, TestServer, run_async};

    #[test]
    fn built_in_types_report_no_library_versions() {
        run_async(async {
            let fake = FakeBackend::new();
            let server = TestServer::start(&fake).await;
            let response = server.get("/dll/versions").await;
            assert_eq!(response["Libraries"], serde_json::json!([]), "{response}");
        });
    }
}
