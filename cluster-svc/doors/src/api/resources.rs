//! `/resources`: create, operate, delete; dependencies, possible owners and registry checkpoints.

use axum::extract::State;
use cluster_api::codes::control::{
    CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT, CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT,
};
use cluster_api::rpc::Kind;
use cluster_engine::state::dependency::Expression;
use cluster_engine::state::{ClusterState, Command, Object};
use cluster_engine::{Guid, NotDone, Refusal, code};
use resapi_sys_mock::wide;
use serde::Deserialize;

use super::change::{AcceptedAnswer, Plan};
use super::extract::{Asked, At, Body, Nothing, Waiting};
use super::forward::Hop;
use super::groups::{Dependencies, Locks, unless_locked};
use super::objects::{set_private, together};
use super::openapi::ToSchema;
use super::properties::{self, Given};
use super::refused::{Answered, Outcome, Refused, code_name};
use super::row::{By, Method, Row, change, row, see, see_all};
use super::views::{Changed, ResourceView};
use super::{Api, names};
use crate::requests::orders::new_id;

/// Longest dependency expression, in bytes.
const EXPRESSION_BYTES: usize = 64 * 1024;

/// A new resource.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct NewResource {
    /// Its name.
    name: String,
    /// The group it goes into.
    group: String,
    /// Its type.
    resource_type: String,
    /// Use a separate Resource Monitor.
    #[serde(default)]
    separate_monitor: bool,
    /// Common properties.
    #[cfg_attr(test, schema(value_type = Option<BTreeMap<String, serde_json::Value>>))]
    properties: Option<Given>,
    /// Private properties.
    #[cfg_attr(test, schema(value_type = Option<BTreeMap<String, serde_json::Value>>))]
    parameters: Option<Given>,
}

/// How to take a resource offline.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub(super) struct Offline {
    /// Terminate it; skip the clean stop.
    force: bool,
    /// Proceed even if a library locks a resource.
    ignore_locked: bool,
}

/// Target group.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Regroup {
    /// The group.
    group: String,
}

/// A key in a node's local registry.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Checkpoint {
    /// Relative to the machine root: `Software\App`.
    key: String,
}

pub(super) fn rows() -> Vec<Row> {
    vec![
        see_all("/resources", "All resources", ResourceView::all),
        see("/resources/{resource}", "One resource", |sight, [name]| {
            names::resource(sight.state, name).map(|resource| ResourceView::of(sight, resource))
        }),
        row(Method::Post, "/resources", "Creates a resource", By::TruthAlone, create).takes::<NewResource>(),
        of_resource(Method::Delete, "", "Deletes a resource", |_, resource, Nothing {}| {
            Ok(Command::DeleteResource { resource })
        }),
        of_resource(
            Method::Post,
            "/online",
            "Brings a resource online, with what it depends on",
            |_, resource, body: Locks| Ok(unless_locked(body.ignore_locked, Command::OnlineResource { resource })),
        ),
        of_resource(
            Method::Post,
            "/offline",
            "Takes a resource offline, with what depends on it",
            |_, resource, body: Offline| {
                let command = Command::OfflineResource { resource, force: body.force };
                Ok(unless_locked(body.ignore_locked, command))
            },
        ),
        of_resource(Method::Post, "/fail", "Makes a resource fail", |_, resource, Nothing {}| {
            Ok(Command::FailResource { resource })
        }),
        of_resource(Method::Post, "/group", "Moves a resource into another group", |state, resource, body: Regroup| {
            Ok(Command::ChangeResourceGroup { resource, group: names::group(state, &body.group)?.id })
        }),
        of_resource(
            Method::Put,
            "/dependencies",
            "Sets what a resource depends on",
            |state, dependent, body: Dependencies| {
                Ok(Command::SetDependencies { dependent, expression: with_ids(state, &body.expression)? })
            },
        ),
        of_two(Method::Post, "/dependencies/{provider}", "Adds a dependency", |state, dependent, provider| {
            Ok(Command::AddDependency { dependent, provider: names::resource(state, provider)?.id })
        }),
        of_two(Method::Delete, "/dependencies/{provider}", "Removes a dependency", |state, dependent, provider| {
            Ok(Command::RemoveDependency { dependent, provider: names::resource(state, provider)?.id })
        }),
        of_two(Method::Put, "/owners/{node}", "Adds a possible owner", |state, resource, node| {
            Ok(Command::AddPossibleOwner { resource, node: names::node(state, node)?.id })
        }),
        of_two(Method::Delete, "/owners/{node}", "Removes a possible owner", |state, resource, node| {
            Ok(Command::RemovePossibleOwner { resource, node: names::node(state, node)?.id })
        }),
        see(
            "/resources/{resource}/checkpoints",
            "Keys of the nodes' registries that follow the resource",
            |sight, [name]| {
                let resource = names::resource(sight.state, name)?.id;
                Ok(sight.state.checkpoints(resource).into_iter().map(|(_, key)| key).collect::<Vec<String>>())
            },
        ),
        row(
            Method::Post,
            "/resources/{resource}/checkpoints",
            "Adds a registry checkpoint",
            By::TruthAlone,
            |api: State<Api>, at: At<String>, asked: Asked<Waiting>, hop: Hop, body: Body<Checkpoint>| {
                checkpoint(api, at, asked, hop, body, CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT)
            },
        )
        .takes::<Checkpoint>(),
        row(
            Method::Delete,
            "/resources/{resource}/checkpoints",
            "Removes a registry checkpoint",
            By::TruthAlone,
            |api: State<Api>, at: At<String>, asked: Asked<Waiting>, hop: Hop, body: Body<Checkpoint>| {
                checkpoint(api, at, asked, hop, body, CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT)
            },
        )
        .takes::<Checkpoint>(),
    ]
}

/// One command on one resource.
fn of_resource<B: serde::de::DeserializeOwned + ToSchema + Send + 'static>(
    method: Method,
    rest: &str,
    summary: &str,
    command: impl Fn(&ClusterState, Guid, B) -> Result<Command, Refusal> + Clone + Send + Sync + 'static,
) -> Row {
    change(method, &format!("/resources/{{resource}}{rest}"), summary, move |state, [name], body: B| {
        let id = names::resource(state, name)?.id;
        Ok(Plan::of(command(state, id, body)?, Changed::Resource(id)))
    })
}

/// The same with something else that is named in the path.
fn of_two(
    method: Method,
    rest: &str,
    summary: &str,
    command: impl Fn(&ClusterState, Guid, &str) -> Result<Command, Refusal> + Clone + Send + Sync + 'static,
) -> Row {
    change(method, &format!("/resources/{{resource}}{rest}"), summary, move |state, [name, other], Nothing {}| {
        let id = names::resource(state, name)?.id;
        Ok(Plan::of(command(state, id, other)?, Changed::Resource(id)))
    })
}

/// The expression with ids in place of names.
fn with_ids(state: &ClusterState, text: &str) -> Result<String, Refusal> {
    if text.len() > EXPRESSION_BYTES {
        let message = format!("A dependency expression has at most {EXPRESSION_BYTES} bytes.");
        return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, message).fact("Maximum", EXPRESSION_BYTES));
    }
    Expression::parse(text, |name| names::resource(state, name).map(|r| r.id)).map(|e| e.stored())
}

/// Creates a resource with its common properties, then sets its private ones, which its resource library checks. When these
/// are not set the resource is deleted again, so that a refusal leaves nothing behind.
async fn create(
    State(api): State<Api>,
    Asked(waiting): Asked<Waiting>,
    Body(body): Body<NewResource>,
) -> Answered<AcceptedAnswer> {
    let wait = waiting.seconds()?;
    let values = body.properties.as_ref().map(|given| properties::read(Kind::Resource, given)).transpose()?;
    let id = new_id();
    let (group, type_name) = (body.group, body.resource_type);
    let (group, type_name) = api
        .see(move |sight| -> Result<_, Refusal> {
            let group = names::group(sight.state, &group)?.id;
            Ok((group, names::resource_type(sight.state, &type_name)?.config.name.clone()))
        })
        .await??;
    let separate_monitor = body.separate_monitor;
    let create = Command::CreateResource { id, group, name: body.name, type_name, separate_monitor };
    let object = Object::Resource(id);
    api.submit(together(Some(create), object.clone(), values)).await?;
    let note = match body.parameters.filter(|given| !given.is_empty()) {
        None => None,
        Some(given) => match set_private(&api, &object, &given, Hop::first()).await {
            Ok(note) => note,
            Err(refused) => return Err(take_back(&api, id, refused).await),
        },
    };
    let mut accepted = api.settled(Changed::Resource(id), wait).await;
    accepted.id = Some(id.to_string());
    accepted.note = note;
    Ok(AcceptedAnswer(accepted))
}

/// A resource that was made and cannot be configured is deleted again. What is told then: why, if nothing is left behind.
async fn take_back(api: &Api, id: Guid, why: Refused) -> Refused {
    match (api.submit(Command::DeleteResource { resource: id }).await, why.outcome) {
        (Ok(()), Outcome::Refused) => why,
        (Ok(()), Outcome::Unknown) => {
            let text = format!("{} The resource was deleted again, so nothing was changed.", why.refusal.message);
            Refusal::new(code::ERROR_RESOURCE_NOT_AVAILABLE, text).into()
        }
        (Err(kept), _) => {
            let text = format!(
                "The resource was created, its private properties were not set ({}), and it could not be deleted again ({kept}).",
                why.refusal.message
            );
            NotDone::unknown(text).into()
        }
    }
}

/// Adds or removes a registry checkpoint, by its control code.
async fn checkpoint(
    State(api): State<Api>,
    At(name): At<String>,
    Asked(waiting): Asked<Waiting>,
    hop: Hop,
    Body(Checkpoint { key }): Body<Checkpoint>,
    control: u32,
) -> Answered<AcceptedAnswer> {
    let wait = waiting.seconds()?;
    let id = api.see(|sight| names::resource(sight.state, &name).map(|resource| resource.id)).await??;
    match api.control(&Object::Resource(id), control, wide::bytes(&key), hop).await? {
        (code::ERROR_SUCCESS, _) => Ok(AcceptedAnswer(api.settled(Changed::Resource(id), wait).await)),
        (refused, _) => {
            let text = match refused {
                code::ERROR_FILE_NOT_FOUND => {
                    format!("The registry of the node that owns '{name}' has no key '{key}'.")
                }
                code::ERROR_INVALID_PARAMETER => {
                    format!(
                        "'{key}' is not a valid key: write it without a backslash at either end, like Software\\App."
                    )
                }
                other => format!("The checkpoint of '{key}' was refused ({}).", code_name(other)),
            };
            Err(Refusal::new(refused, text).fact("Key", key).into())
        }
    }
}
