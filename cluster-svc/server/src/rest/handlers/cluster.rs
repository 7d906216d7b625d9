//! `/cluster`, `/networks`, `/network-interfaces`, `/names`.

use axum::extract::State;
use axum::{Extension, Json};
use wolfden_api::codes::win32;
use wolfden_api::rpc::Kind;
use wolfden_api::{NetworkRef, Operation, Refusal};
use wolfden_view::wait::{Goal, Wait};
use wolfden_view::{Accepted, ClusterView, InterfaceView, NameView, NetworkView};

use crate::http::error::ApiResult;
use crate::rest::Api;
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::consistency::Freshness;
use crate::rest::extract::{Empty, JsonBody, QueryParams, WaitQuery};
use crate::rest::route::{Consistency, Method, Route, change_route, get_route, list_route, route};

pub(in crate::rest) fn routes() -> Vec<Route> {
    vec![
        route(
            Method::Get,
            "/cluster",
            "This node's view of the cluster",
            Consistency::Preferred,
            show,
        )
        .with_response::<ClusterView>(),
        route(
            Method::Post,
            "/cluster/stop",
            "Stops the Cluster service on all nodes; the next start resumes from this state. Only \
             a lab supports wait=",
            Consistency::Required,
            stop,
        ),
        change_route(
            Method::Post,
            "/cluster/functional-level",
            "Checks that all nodes are up. The functional level always matches the emulated \
             version of Windows",
            |_, [], Empty {}| Ok(ChangePlan::new(Operation::UpdateLevel)),
        ),
        list_route(
            "/networks",
            "All networks, in the order in which they are used",
            NetworkView::all,
        ),
        get_route("/networks/{network}", "One network", |context, [name]| {
            let network = context.state.find_object(Kind::Network, name)?;
            NetworkView::new(context, &network)
        }),
        change_route(
            Method::Put,
            "/networks",
            "Sets the order in which the networks are used",
            |_, [], networks: Vec<String>| {
                let networks = networks.into_iter().map(NetworkRef::Name).collect();
                Ok(ChangePlan::new(Operation::SetNetworkPriorities { networks }))
            },
        ),
        list_route("/network-interfaces", "The interfaces of all nodes", |context| {
            InterfaceView::all(context.state)
        }),
        get_route("/network-interfaces/{interface}", "One network interface", |context, [name]| {
            let interface = context.state.find_object(Kind::NetInterface, name)?;
            InterfaceView::new(context.state, &interface)
        }),
        list_route(
            "/names",
            "Names of Network Name resources that are online, with their addresses",
            |context| NameView::all(context.state),
        ),
    ]
}

async fn show(
    State(api): State<Api>,
    Extension(freshness): Extension<Freshness>,
    QueryParams(Empty {}): QueryParams<Empty>,
) -> ApiResult<Json<ClusterView>> {
    let stale = freshness != Freshness::Current;
    api.read_state(|context| ClusterView { stale, ..ClusterView::new(context) }).await.map(Json)
}

/// Stop-Cluster: every group goes offline on its owner, then the services of all nodes stop.
async fn stop(
    State(api): State<Api>,
    QueryParams(query): QueryParams<WaitQuery>,
    JsonBody(Empty {}): JsonBody<Empty>,
) -> ApiResult<AcceptedResponse> {
    stop_cluster(&api, query.seconds()?).await
}

/// A node cannot wait for its own shutdown, so it reports the change as pending. Only a lab can
/// wait.
pub(super) async fn stop_cluster(api: &Api, seconds: Option<u32>) -> ApiResult<AcceptedResponse> {
    if !api.read_state(|context| context.local.quorate).await? {
        let text = "This node has no contact with a majority of the cluster, so it cannot stop the \
            cluster. Stop each node separately (cluster node stop NAME).";
        return Err(Refusal::new(win32::ERROR_CLUSTER_NO_QUORUM, text).into());
    }

    let waiter = api.begin_wait(seconds, |state| {
        let nodes = state.nodes.values().map(|node| node.config.name.clone()).collect();
        Wait { nodes, goal: Goal::Stopped, ..Wait::default() }
    });
    let accepted = api.finish(&waiter.await?.without_waiting()).await;
    api.backend.stop_cluster();

    let note = "Every group goes offline on its current node, and then the Cluster service stops on \
        all nodes.";
    Ok(AcceptedResponse(Accepted { note: Some(note.to_owned()), ..accepted }))
}
