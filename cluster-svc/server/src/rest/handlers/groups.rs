//! `/groups`, `/group-sets` and `/affinity-rules`, with the dependencies between groups.

use serde::Deserialize;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{ChangeOptions, NodeRef, Operation, ProviderChange};
use wolfden_view::request::{Dependencies, Locks, NewGroup, NewRule, NewSet, Target};
use wolfden_view::{GroupView, PlacementView, RuleView, SetView, lookup};

use crate::http::error::ApiResult;
use crate::requests::operations::new_id;
use crate::rest::Api;
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams, check_wait};
use crate::rest::route::{Consistency, Method, Route, change_route, get_route, list_route, route};

/// The query of a deletion.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct DeleteQuery {
    #[serde(default)]
    force: bool,
    wait: Option<u32>,
}

pub(in crate::rest) fn routes() -> Vec<Route> {
    let mut routes = vec![
        list_route("/groups", "All groups", GroupView::all),
        get_route("/groups/{group}", "One group", |context, [name]| {
            lookup::group(context.state, name).map(|group| GroupView::new(context, group))
        }),
        get_route(
            "/groups/{group}/placement",
            "Where a failover would put the group, and why",
            |context, [name]| {
                lookup::group(context.state, name)
                    .map(|group| PlacementView::new(context.state, group))
            },
        ),
        change_route(Method::Post, "/groups", "Creates a group", |_, [], body: NewGroup| {
            let id = new_id();
            let operation =
                Operation::CreateGroup { id, name: body.name, group_type: body.group_type };
            Ok(ChangePlan::new(operation).with_created_id(id))
        }),
        route(
            Method::Delete,
            "/groups/{group}",
            "Deletes a group; with force, also deletes its resources",
            Consistency::Required,
            delete,
        )
        .with_query(&["force"]),
        change_route(
            Method::Post,
            "/groups/{group}/online",
            "Brings a group online",
            |state, [name], body: Target| {
                let group = lookup::group(state, name)?.id;
                let node = body.node.map(NodeRef::Name);
                let operation = Operation::OnlineGroup {
                    group: group.into(),
                    node,
                    options: ChangeOptions::ignoring_locks(body.ignore_locked),
                };
                Ok(ChangePlan::new(operation))
            },
        ),
        change_route(
            Method::Post,
            "/groups/{group}/offline",
            "Takes a group offline",
            |state, [name], body: Locks| {
                let group = lookup::group(state, name)?.id;
                let operation = Operation::OfflineGroup {
                    group: group.into(),
                    options: ChangeOptions::ignoring_locks(body.ignore_locked),
                };
                Ok(ChangePlan::new(operation))
            },
        ),
        change_route(
            Method::Post,
            "/groups/{group}/move",
            "Moves a group to the specified node, or to the best possible node",
            |state, [name], body: Target| {
                let group = lookup::group(state, name)?.id;
                let to = body.node.map(NodeRef::Name);
                let operation = Operation::MoveGroup {
                    group: group.into(),
                    to,
                    options: ChangeOptions::ignoring_locks(body.ignore_locked),
                };
                Ok(ChangePlan::new(operation))
            },
        ),
        change_route(
            Method::Post,
            "/groups/{group}/cancel",
            "Cancels a move whose resources are still going offline",
            |state, [name], Empty {}| {
                let group = lookup::group(state, name)?.id;
                Ok(ChangePlan::new(Operation::CancelMove { group: group.into() }))
            },
        ),
        change_route(
            Method::Put,
            "/groups/{group}/owners",
            "Sets the preferred owners, in order",
            |state, [name], owners: Vec<String>| {
                let group = lookup::group(state, name)?.id;
                let nodes = owners.into_iter().map(NodeRef::Name).collect();
                Ok(ChangePlan::new(Operation::SetPreferredOwners { group: group.into(), nodes }))
            },
        ),
        list_route("/group-sets", "All group sets", |context| SetView::all(context.state)),
        get_route("/group-sets/{set}", "One group set", |context, [name]| {
            context
                .state
                .find_object(Kind::GroupSet, name)
                .map(|set| SetView::new(context.state, &set))
        }),
        change_route(Method::Post, "/group-sets", "Creates a group set", |_, [], body: NewSet| {
            let id = new_id();
            let operation = Operation::CreateSet {
                set: Object::GroupSet(id),
                name: body.name,
                settings: Vec::new(),
            };
            Ok(ChangePlan::new(operation).with_created_id(id))
        }),
        list_route("/affinity-rules", "All affinity rules", |context| RuleView::all(context.state)),
        get_route("/affinity-rules/{rule}", "One affinity rule", |context, [name]| {
            context
                .state
                .find_object(Kind::AffinityRule, name)
                .map(|rule| RuleView::new(context.state, &rule))
        }),
        change_route(
            Method::Post,
            "/affinity-rules",
            "Creates an affinity rule",
            |_, [], body: NewRule| {
                Ok(ChangePlan::new(Operation::create_affinity_rule(
                    body.name,
                    body.rule_type as u32,
                )))
            },
        ),
    ];

    routes.extend(set_routes(Kind::GroupSet, "/group-sets/{set}", "a group set"));
    routes.extend(set_routes(Kind::AffinityRule, "/affinity-rules/{rule}", "an affinity rule"));
    routes.extend(dependency_routes(Kind::Group, "/groups/{group}", "a group"));
    routes.extend(dependency_routes(Kind::GroupSet, "/group-sets/{set}", "a group set"));
    routes
}

/// Routes shared by group sets and affinity rules.
fn set_routes(kind: Kind, path: &str, noun: &str) -> [Route; 3] {
    let member_path = format!("{path}/groups/{{group}}");
    [
        change_route(
            Method::Delete,
            path,
            &format!("Deletes {noun}; its groups stay"),
            move |state, [name], Empty {}| {
                Ok(ChangePlan::new(Operation::DeleteSet { set: state.find_object(kind, name)? }))
            },
        ),
        change_route(
            Method::Put,
            &member_path,
            &format!("Adds a group to {noun}"),
            move |state, [name, group], Empty {}| {
                let set = state.find_object(kind, name)?;
                let group = lookup::group(state, group)?.id;
                Ok(ChangePlan::new(Operation::AddToSet { set, group: group.into(), domains: None }))
            },
        ),
        change_route(
            Method::Delete,
            &member_path,
            &format!("Takes a group out of {noun}"),
            move |state, [name, group], Empty {}| {
                let set = Some(state.find_object(kind, name)?);
                let group = lookup::group(state, group)?.id;
                Ok(ChangePlan::new(Operation::RemoveFromSet { set, group: group.into() }))
            },
        ),
    ]
}

/// Routes for the dependencies of a group or group set on other groups and group sets.
fn dependency_routes(kind: Kind, path: &str, noun: &str) -> [Route; 3] {
    let plan = |dependent: Object, change: ProviderChange| {
        ChangePlan::new(Operation::SetProviders { dependent, change })
    };
    let list_path = format!("{path}/dependencies");
    let provider_path = format!("{path}/dependencies/{{provider}}");

    [
        change_route(
            Method::Put,
            &list_path,
            &format!("Sets the groups and group sets that {noun} depends on"),
            move |state, [name], body: Dependencies| {
                Ok(plan(state.find_object(kind, name)?, ProviderChange::All(body.expression)))
            },
        ),
        change_route(
            Method::Post,
            &provider_path,
            &format!("Makes {noun} depend on a group or a group set"),
            move |state, [name, provider], Empty {}| {
                Ok(plan(
                    state.find_object(kind, name)?,
                    ProviderChange::Add(lookup::provider(state, provider)?),
                ))
            },
        ),
        change_route(
            Method::Delete,
            &provider_path,
            &format!("Removes a dependency of {noun}"),
            move |state, [name, provider], Empty {}| {
                Ok(plan(
                    state.find_object(kind, name)?,
                    ProviderChange::Remove(lookup::provider(state, provider)?),
                ))
            },
        ),
    ]
}

async fn delete(
    axum::extract::State(api): axum::extract::State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<DeleteQuery>,
    JsonBody(Empty {}): JsonBody<Empty>,
) -> ApiResult<AcceptedResponse> {
    let wait = check_wait(query.wait)?;
    api.apply_change(wait, move |state| {
        let group = lookup::group(state, &name)?.id;
        Ok(ChangePlan::new(Operation::DeleteGroup { group: group.into(), force: query.force }))
    })
    .await
}
