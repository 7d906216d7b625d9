//! `/cluster`, `/networks`, `/network-interfaces`, `/names`.

use axum::extract::State;
use axum::{Extension, Json};
use cluster_api::rpc::Kind;
use cluster_engine::state::{Command, Object};
use cluster_engine::{Refusal, code};
use serde::Deserialize;

use super::Api;
use super::change::{AcceptedAnswer, Plan};
use super::current::Freshness;
use super::extract::{Asked, Body, Nothing};
use super::refused::Answered;
use super::row::{By, Method, Row, change, row, see, see_all};
use super::views::{Changed, ClusterView, InterfaceView, NameView, NetworkView};

pub(super) fn rows() -> Vec<Row> {
    vec![
        row(Method::Get, "/cluster", "The cluster as a whole, as this node sees it", By::Truth, show)
            .answers::<ClusterView>(),
        row(
            Method::Post,
            "/cluster/stop",
            "Stops the services of all nodes; the next start resumes from this state",
            By::TruthAlone,
            stop,
        ),
        change(
            Method::Post,
            "/cluster/functional-level",
            "Raises the functional level to the highest that the programs of all nodes know",
            |_, [], body: UpdateLevel| Ok(Plan::setting(Command::UpdateLevel { perform: !body.what_if })),
        ),
        see_all("/networks", "All networks, in the order in which they are used", NetworkView::all),
        see("/networks/{network}", "One network", |sight, [name]| {
            let network = sight.state.find_object(Kind::Network, name)?;
            NetworkView::of(sight, &network)
        }),
        change(
            Method::Put,
            "/networks",
            "Sets the order in which the networks are used",
            |state, [], networks: Vec<String>| {
                let find = |name: &String| match state.find_object(Kind::Network, name)? {
                    Object::Network(id) => Ok(id),
                    _ => Err(state.missing(Kind::Network, name)),
                };
                let networks = networks.iter().map(find).collect::<Result<_, Refusal>>()?;
                Ok(Plan::setting(Command::SetNetworkPriorities { networks }))
            },
        ),
        see_all("/network-interfaces", "The interfaces of all nodes", |sight| InterfaceView::all(sight.state)),
        see("/network-interfaces/{interface}", "One network interface", |sight, [name]| {
            let interface = sight.state.find_object(Kind::NetInterface, name)?;
            InterfaceView::of(sight.state, &interface)
        }),
        see_all("/names", "Names of Network Name resources that are online, with their addresses", |sight| {
            NameView::all(sight.state)
        }),
    ]
}

/// The body of Update-ClusterFunctionalLevel.
#[derive(Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
struct UpdateLevel {
    /// Only check whether it is possible.
    what_if: bool,
}

async fn show(
    State(api): State<Api>,
    Extension(freshness): Extension<Freshness>,
    Asked(Nothing {}): Asked<Nothing>,
) -> Answered<Json<ClusterView>> {
    let stale = freshness != Freshness::Current;
    api.see(|sight| ClusterView { stale, ..ClusterView::of(sight) }).await.map(Json)
}

/// Stop-Cluster: every group goes offline on its owner, then the services of all nodes end.
async fn stop(
    State(api): State<Api>,
    Asked(Nothing {}): Asked<Nothing>,
    Body(Nothing {}): Body<Nothing>,
) -> Answered<AcceptedAnswer> {
    if !api.see(|sight| sight.vantage.quorate).await? {
        let text = "This node has no contact with a majority of the cluster, so it cannot stop it. Stop each node by itself \
                    (cluster node stop NAME).";
        return Err(Refusal::new(code::ERROR_CLUSTER_NO_QUORUM, text).into());
    }
    let mut accepted = api.settled(Changed::Setting, None).await;
    api.backend.stop_cluster();
    accepted.pending = true;
    accepted.note = Some("Every group goes offline where it is, then the services of all nodes end.".to_owned());
    Ok(AcceptedAnswer(accepted))
}
