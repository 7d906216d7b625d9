//! `/resources`: create, operate, delete; dependencies, possible owners and registry checkpoints.

use axum::Json;
use axum::extract::State;
use axum::response::Response;
use resapi_sys_mock::wide;
use serde::Deserialize;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT, CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT,
};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{
    ChangeOptions, GroupRef, Guid, NodeRef, Operation, Refusal, RequestError, ResourceRef, TypeRef,
};
use wolfden_engine::state::model::dependency::Expression;
use wolfden_engine::state::{ClusterState, Resource};
use wolfden_view::request::{
    Checkpoint, Dependencies, Locks, NewResource, NewSharedVolume, Offline, Regroup,
    ResourceDetails,
};
use wolfden_view::wait::Wait;
use wolfden_view::{ChangeTarget, Outcome, ResourceView, ViewContext, code_name, lookup};

use super::objects::batch_with_properties;
use crate::http::error::{ApiError, ApiResult};
use crate::requests::operations::new_id;
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams, WaitQuery};
use crate::rest::forward::Hop;
use crate::rest::openapi::{ToSchema, Type};
use crate::rest::private_properties::{self, PrivateProperties};
use crate::rest::route::{BodySchema, Consistency, Method, Route, change_route, get_route, route};
use crate::rest::{Api, bytes_response, common_properties, to_json_bytes};

/// Longest dependency expression, in bytes.
const MAX_EXPRESSION_BYTES: usize = 64 * 1024;

pub(in crate::rest) fn routes() -> Vec<Route> {
    let list_summary = "All resources; with=properties,parameters adds those";
    vec![
        route(Method::Get, "/resources", list_summary, Consistency::Preferred, list)
            .with_response_schema(BodySchema::List(Type::of::<ResourceView>()))
            .with_query(&["with"]),
        route(Method::Get, "/resources/{resource}", "One resource", Consistency::Preferred, show)
            .with_response::<ResourceView>()
            .with_query(&["with"]),
        route(Method::Post, "/resources", "Creates a resource", Consistency::Required, create)
            .with_body::<NewResource>(),
        resource_route(Method::Delete, "", "Deletes a resource", |_, resource, Empty {}| {
            Ok(Operation::DeleteResource { resource })
        }),
        resource_route(
            Method::Post,
            "/online",
            "Brings a resource and its dependencies online",
            |_, resource, body: Locks| {
                Ok(Operation::OnlineResource {
                    resource,
                    options: ChangeOptions::ignoring_locks(body.ignore_locked),
                })
            },
        ),
        resource_route(
            Method::Post,
            "/offline",
            "Takes a resource and its dependents offline",
            |_, resource, body: Offline| {
                let options = ChangeOptions {
                    keep_persistent_state: body.temporary,
                    ..ChangeOptions::ignoring_locks(body.ignore_locked)
                };
                Ok(Operation::OfflineResource { resource, force: body.force, options })
            },
        ),
        resource_route(Method::Post, "/fail", "Makes a resource fail", |_, resource, Empty {}| {
            Ok(Operation::FailResource { resource })
        }),
        resource_route(
            Method::Post,
            "/group",
            "Moves a resource into another group",
            |_, resource, body: Regroup| {
                Ok(Operation::ChangeResourceGroup { resource, group: GroupRef::Name(body.group) })
            },
        ),
        resource_route(
            Method::Put,
            "/dependencies",
            "Sets what a resource depends on",
            |state, dependent, body: Dependencies| {
                Ok(Operation::SetDependencies {
                    dependent,
                    expression: resolve_expression(state, &body.expression)?,
                })
            },
        ),
        resource_pair_route(
            Method::Post,
            "/dependencies/{provider}",
            "Adds a dependency",
            |dependent, provider| Operation::AddDependency {
                dependent,
                provider: ResourceRef::Name(provider),
            },
        ),
        resource_pair_route(
            Method::Delete,
            "/dependencies/{provider}",
            "Removes a dependency",
            |dependent, provider| Operation::RemoveDependency {
                dependent,
                provider: ResourceRef::Name(provider),
            },
        ),
        resource_pair_route(
            Method::Put,
            "/owners/{node}",
            "Adds a possible owner",
            |resource, node| Operation::AddPossibleOwner { resource, node: NodeRef::Name(node) },
        ),
        resource_pair_route(
            Method::Delete,
            "/owners/{node}",
            "Removes a possible owner",
            |resource, node| Operation::RemovePossibleOwner { resource, node: NodeRef::Name(node) },
        ),
        get_route(
            "/resources/{resource}/checkpoints",
            "Registry checkpoints: node registry keys that move with the resource",
            |context, [name]| {
                let resource = lookup::resource(context.state, name)?.id;
                Ok(context
                    .state
                    .checkpoints(resource)
                    .into_iter()
                    .map(|(_, key)| key)
                    .collect::<Vec<String>>())
            },
        ),
        route(
            Method::Post,
            "/resources/{resource}/checkpoints",
            "Adds a registry checkpoint",
            Consistency::Required,
            |api: State<Api>,
             path: PathParams<String>,
             query: QueryParams<WaitQuery>,
             hop: Hop,
             body: JsonBody<Checkpoint>| {
                change_checkpoint(
                    api,
                    path,
                    query,
                    hop,
                    body,
                    CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT,
                )
            },
        )
        .with_body::<Checkpoint>(),
        route(
            Method::Delete,
            "/resources/{resource}/checkpoints",
            "Removes a registry checkpoint",
            Consistency::Required,
            |api: State<Api>,
             path: PathParams<String>,
             query: QueryParams<WaitQuery>,
             hop: Hop,
             body: JsonBody<Checkpoint>| {
                change_checkpoint(
                    api,
                    path,
                    query,
                    hop,
                    body,
                    CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT,
                )
            },
        )
        .with_body::<Checkpoint>(),
    ]
}

pub(in crate::rest) fn shared_volume_routes() -> Vec<Route> {
    vec![
        resource_route(
            Method::Post,
            "/share",
            "Makes a disk a Cluster Shared Volume",
            |_, resource, body: NewSharedVolume| {
                Ok(Operation::ShareDisk { resource, volume: body.name })
            },
        ),
        resource_route(
            Method::Post,
            "/unshare",
            "Returns a Cluster Shared Volume to Available Storage",
            |_, resource, Empty {}| Ok(Operation::UnshareDisk { resource }),
        ),
    ]
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct DetailsQuery {
    with: ResourceDetails,
}

async fn list(
    State(api): State<Api>,
    QueryParams(query): QueryParams<DetailsQuery>,
) -> ApiResult<Response> {
    let mut private = if query.with.parameters {
        private_properties::read_all_resources(&api).await?
    } else {
        Default::default()
    };

    let render = move |context: ViewContext<'_>| {
        let view = |resource: &Resource| {
            detailed_view(context, resource, query.with, private.remove(&resource.id))
        };
        let mut views: Vec<ResourceView> = context.state.resources.values().map(view).collect();
        views.sort_by(|left, right| left.name.cmp(&right.name));
        to_json_bytes(&views)
    };
    Ok(bytes_response("application/json", api.render_bulk(render).await?))
}

async fn show(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<DetailsQuery>,
) -> ApiResult<Json<ResourceView>> {
    let mut private = None;
    if query.with.parameters {
        let object =
            api.read_state(|context| context.state.find_object(Kind::Resource, &name)).await??;
        private = Some(private_properties::read(&api, &object).await?);
    }

    let view = api.read_state(|context| {
        lookup::resource(context.state, &name)
            .map(|resource| detailed_view(context, resource, query.with, private))
    });
    Ok(Json(view.await??))
}

/// A resource's view with the requested `details`. `private` is `None` if private properties were
/// not requested, or if the resource was created while the libraries were being queried.
fn detailed_view(
    context: ViewContext<'_>,
    resource: &Resource,
    details: ResourceDetails,
    private: Option<PrivateProperties>,
) -> ResourceView {
    let object = Object::Resource(resource.id);
    let only_stored =
        || PrivateProperties::only_stored(context.state, &object, "the resource is new");
    let mut parameters = None;
    let mut parameters_note = None;
    if details.parameters {
        let private = private.unwrap_or_else(only_stored);
        parameters = Some(private.views);
        parameters_note = private.note;
    }

    ResourceView {
        properties: details.properties.then(|| wolfden_view::properties(context, &object)),
        parameters,
        parameters_note,
        ..ResourceView::new(context, resource)
    }
}

/// A route below `/resources/{resource}` that commits one operation.
fn resource_route<B: serde::de::DeserializeOwned + ToSchema + Send + 'static>(
    method: Method,
    path_suffix: &str,
    summary: &str,
    operation: impl Fn(&ClusterState, ResourceRef, B) -> Result<Operation, Refusal>
    + Clone
    + Send
    + Sync
    + 'static,
) -> Route {
    change_route(
        method,
        &format!("/resources/{{resource}}{path_suffix}"),
        summary,
        move |state, [name], body: B| {
            let id = lookup::resource(state, name)?.id;
            Ok(ChangePlan::new(operation(state, id.into(), body)?))
        },
    )
}

/// Like [`resource_route`], for a path that names a second object.
fn resource_pair_route(
    method: Method,
    path_suffix: &str,
    summary: &str,
    operation: impl Fn(ResourceRef, String) -> Operation + Clone + Send + Sync + 'static,
) -> Route {
    change_route(
        method,
        &format!("/resources/{{resource}}{path_suffix}"),
        summary,
        move |state, [name, other], Empty {}| {
            let id = lookup::resource(state, name)?.id;
            Ok(ChangePlan::new(operation(id.into(), other.to_owned())))
        },
    )
}

/// Replaces the resource names in a dependency expression with ids.
fn resolve_expression(state: &ClusterState, text: &str) -> Result<String, Refusal> {
    if text.len() > MAX_EXPRESSION_BYTES {
        let message = format!("A dependency expression has at most {MAX_EXPRESSION_BYTES} bytes.");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, message)
            .with_fact("Maximum", MAX_EXPRESSION_BYTES));
    }
    Expression::parse(text, |name| lookup::resource(state, name).map(|r| r.id))
        .map(|e| e.to_stored())
}

/// Creates a resource with its common properties, then sets its private ones, which its resource
/// library checks. If that fails, the resource is deleted again, so that a refusal leaves nothing
/// behind.
async fn create(
    State(api): State<Api>,
    QueryParams(query): QueryParams<WaitQuery>,
    JsonBody(body): JsonBody<NewResource>,
) -> ApiResult<AcceptedResponse> {
    let wait = query.seconds()?;
    let values = body
        .properties
        .as_ref()
        .map(|properties| common_properties::parse(Kind::Resource, properties))
        .transpose()?;

    let id = new_id();
    let group = GroupRef::Name(body.group);
    let type_name = TypeRef::Name(body.resource_type);
    let separate_monitor = body.separate_monitor;
    let create =
        Operation::CreateResource { id, group, name: body.name, type_name, separate_monitor };
    let object = Object::Resource(id);
    let operations = batch_with_properties(Some(create), object.clone(), values);
    let waiter = api.submit_awaited(operations, wait).await?;

    let note = match body.parameters.filter(|properties| !properties.is_empty()) {
        None => None,
        Some(properties) => {
            match private_properties::set(&api, &object, &properties, Hop::first()).await {
                Ok(note) => note,
                Err(error) => return Err(roll_back_create(&api, id, error).await),
            }
        }
    };

    let mut accepted = api.finish(&waiter).await;
    accepted.id = Some(id.to_string());
    accepted.note = note;
    Ok(AcceptedResponse(accepted))
}

/// Deletes a new resource whose private properties could not be set. Returns the error to report.
pub(super) async fn roll_back_create(api: &Api, id: Guid, cause: ApiError) -> ApiError {
    match (api.submit([Operation::DeleteResource { resource: id.into() }]).await, cause.outcome) {
        (Ok(_), Outcome::Refused) => cause,
        (Ok(_), Outcome::Unknown) => {
            let text = format!(
                "{} The resource was deleted again, so nothing was changed.",
                cause.refusal.message
            );
            Refusal::new(win32::ERROR_RESOURCE_NOT_AVAILABLE, text).into()
        }
        (Err(delete_error), _) => {
            let text = format!(
                "The resource was created, its private properties were not set ({}), and it could \
                 not be deleted again ({delete_error}).",
                cause.refusal.message
            );
            RequestError::unknown(text).into()
        }
    }
}

/// Adds or removes a registry checkpoint, by its control code.
async fn change_checkpoint(
    State(api): State<Api>,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<WaitQuery>,
    hop: Hop,
    JsonBody(Checkpoint { key }): JsonBody<Checkpoint>,
    control: u32,
) -> ApiResult<AcceptedResponse> {
    let wait = query.seconds()?;
    let id = api
        .read_state(|context| lookup::resource(context.state, &name).map(|resource| resource.id))
        .await??;
    let waiter =
        api.begin_wait(wait, |state| Wait::for_target(ChangeTarget::Resource(id), state)).await?;

    match api.control(&Object::Resource(id), control, wide::to_bytes(&key), hop).await?.code {
        win32::ERROR_SUCCESS => Ok(AcceptedResponse(api.finish(&waiter).await)),
        error_code => {
            let text = match error_code {
                win32::ERROR_FILE_NOT_FOUND => {
                    format!("The registry of the node that owns '{name}' has no key '{key}'.")
                }
                win32::ERROR_INVALID_PARAMETER => {
                    format!(
                        "'{key}' is not a valid key: write it without a backslash at either end, \
                         like Software\\App."
                    )
                }
                other => format!("The checkpoint of '{key}' was refused ({}).", code_name(other)),
            };
            Err(Refusal::new(error_code, text).with_fact("Key", key).into())
        }
    }
}
