//! Routes common to every kind of object: its name, common and private properties, and control
//! codes.
//!
//! A control code that only another node can execute is forwarded.

use axum::Json;
use axum::extract::State;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use resmon::protocol::ControlReply;
use wolfden_api::codes::control::is_read_only;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Operation, Refusal};
use wolfden_engine::state::NodeState;
use wolfden_view::request::{Control, JsonProperties, ObjectPatch};
use wolfden_view::wait::Wait;
use wolfden_view::{ChangeTarget, ControlResult, PropertyView, code_name};

use crate::http::error::{ApiError, ApiResult};
use crate::requests::control_codes::{ControlOutcome, control};
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams, WaitQuery};
use crate::rest::forward::{Hop, PeerRequest};
use crate::rest::openapi::Type;
use crate::rest::route::{BodySchema, Consistency, Method, Route, change_route, map_route, route};
use crate::rest::{Api, PREFIX, common_properties, consistency, private_properties};

/// Largest input of a control, in bytes.
const MAX_CONTROL_INPUT_BYTES: usize = 256 * 1024;

/// Path and noun of each kind of object that has a name.
const NAMED_OBJECTS: [(Kind, &str, &str); 8] = [
    (Kind::Node, "/nodes/{node}", "a node"),
    (Kind::Group, "/groups/{group}", "a group"),
    (Kind::Resource, "/resources/{resource}", "a resource"),
    (Kind::ResourceType, "/resource-types/{type}", "a resource type"),
    (Kind::Network, "/networks/{network}", "a network"),
    (Kind::NetInterface, "/network-interfaces/{interface}", "a network interface"),
    (Kind::GroupSet, "/group-sets/{set}", "a group set"),
    (Kind::AffinityRule, "/affinity-rules/{rule}", "an affinity rule"),
];

/// The common routes for every kind of object.
pub(in crate::rest) fn routes() -> Vec<Route> {
    let mut routes = routes_for_kind::<0>(Kind::Cluster, "/cluster", "the cluster");
    for (kind, path, noun) in NAMED_OBJECTS {
        routes.extend(routes_for_kind::<1>(kind, path, noun));
    }
    routes
}

/// Whether `path` is an object's control code route, such as `/api/v1/groups/Web/control`.
pub(in crate::rest) fn is_control_path(path: &str) -> bool {
    let Some(object) = path.strip_prefix(PREFIX).and_then(|path| path.strip_suffix("/control"))
    else {
        return false;
    };

    let matches_object = |(_, pattern, _): &(Kind, &str, &str)| {
        let name =
            pattern.split_once('{').and_then(|(collection, _)| object.strip_prefix(collection));
        // A lab's proxy would read a backslash as a slash.
        name.is_some_and(|name| !name.contains(['/', '\\']))
    };
    object == "/cluster" || NAMED_OBJECTS.iter().any(matches_object)
}

/// The common routes below `path`, which has `N` parameters: the name of the object, or none for
/// the cluster.
fn routes_for_kind<const N: usize>(kind: Kind, path: &str, noun: &str) -> Vec<Route> {
    let first_name = |names: [&str; N]| names.first().copied().unwrap_or_default().to_owned();
    vec![
        change_route(
            Method::Patch,
            path,
            &format!("Renames {noun} and sets its common properties in one atomic change"),
            move |state, names: [&str; N], body: ObjectPatch| {
                let object = state.find_object(kind, &first_name(names))?;
                let values = body
                    .properties
                    .map(|properties| common_properties::parse(kind, &properties))
                    .transpose()?;
                let rename =
                    body.name.map(|name| Operation::Rename { object: object.clone(), name });
                Ok(ChangePlan::batch(batch_with_properties(rename, object.clone(), values)))
            },
        ),
        map_route(
            &format!("{path}/properties"),
            &format!("All common properties of {noun}"),
            move |context, names: [&str; N]| {
                let object = context.state.find_object(kind, &first_name(names))?;
                Ok(wolfden_view::properties(context, &object))
            },
        ),
        route(
            Method::Get,
            &format!("{path}/parameters"),
            &format!("Stored and declared private properties of {noun}"),
            Consistency::Preferred,
            move |State(api): State<Api>,
                  PathParams(names): PathParams<Vec<String>>,
                  QueryParams(Empty {}): QueryParams<Empty>| async move {
                let name = names.first().map_or("", String::as_str);
                let object =
                    api.read_state(|context| context.state.find_object(kind, name)).await??;
                ApiResult::Ok(Json(private_properties::read(&api, &object).await?.views))
            },
        )
        .with_response_schema(BodySchema::Map(Type::of::<PropertyView>())),
        route(
            Method::Patch,
            &format!("{path}/parameters"),
            &format!(
                "Sets private properties of {noun}; the resource library, if any, validates them"
            ),
            Consistency::Required,
            move |State(api): State<Api>,
                  PathParams(names): PathParams<Vec<String>>,
                  QueryParams(query): QueryParams<WaitQuery>,
                  hop: Hop,
                  JsonBody(properties): JsonBody<JsonProperties>| async move {
                set_parameters(
                    &api,
                    kind,
                    names.first().map_or("", String::as_str),
                    query,
                    hop,
                    &properties,
                )
                .await
            },
        )
        .with_any_body(),
        route(
            Method::Post,
            &format!("{path}/control"),
            &format!("Sends a control code to {noun}"),
            // The required consistency depends on the control code.
            Consistency::Local,
            move |State(api): State<Api>,
                  PathParams(names): PathParams<Vec<String>>,
                  QueryParams(Empty {}): QueryParams<Empty>,
                  hop: Hop,
                  JsonBody(body): JsonBody<Control>| async move {
                send_control(&api, kind, names.first().map_or("", String::as_str), hop, body).await
            },
        )
        .with_body::<Control>()
        .with_response::<ControlResult>(),
    ]
}

/// The operation `first`, if any, followed by one that sets the common properties `values` of
/// `object`, if any.
pub(super) fn batch_with_properties(
    first: Option<Operation>,
    object: Object,
    values: Option<Vec<(String, Option<wolfden_api::registry::Value>)>>,
) -> Vec<Operation> {
    let mut operations = Vec::from_iter(first);
    let values = values.unwrap_or_default();
    // Even a request that changes nothing names its object, which the response describes.
    if !values.is_empty() || operations.is_empty() {
        operations.push(Operation::SetProperties { object, values });
    }
    operations
}

async fn set_parameters(
    api: &Api,
    kind: Kind,
    name: &str,
    query: WaitQuery,
    hop: Hop,
    properties: &JsonProperties,
) -> ApiResult<AcceptedResponse> {
    let wait = query.seconds()?;
    let object = api.read_state(|context| context.state.find_object(kind, name)).await??;
    let target = ChangeTarget::of(&object);
    let waiter = api.begin_wait(wait, |state| Wait::for_target(target, state)).await?;
    let note = if properties.is_empty() {
        None
    } else {
        private_properties::set(api, &object, properties, hop).await?
    };

    let mut accepted = api.finish(&waiter).await;
    accepted.note = note;
    Ok(AcceptedResponse(accepted))
}

async fn send_control(
    api: &Api,
    kind: Kind,
    name: &str,
    hop: Hop,
    body: Control,
) -> ApiResult<Json<ControlResult>> {
    let input = BASE64.decode(body.input.as_deref().unwrap_or_default()).map_err(|e| {
        Refusal::new(win32::ERROR_INVALID_DATA, format!("Input is not base64: {e}."))
    })?;
    if input.len() > MAX_CONTROL_INPUT_BYTES {
        let text = format!("The input of a control has at most {MAX_CONTROL_INPUT_BYTES} bytes.");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
            .with_fact("Maximum", MAX_CONTROL_INPUT_BYTES)
            .into());
    }

    if is_read_only(body.code) {
        api.catch_up(consistency::CATCH_UP_TIMEOUT).await;
    } else {
        api.must_catch_up().await?;
    }

    let object = api.read_state(|context| context.state.find_object(kind, name)).await??;
    let ControlReply { code, output, reason } = api.control(&object, body.code, input, hop).await?;
    Ok(Json(ControlResult { code, name: code_name(code), output: BASE64.encode(output), reason }))
}

impl Api {
    /// Sends a control code to an object, forwarding it if another node must handle it.
    ///
    /// # Errors
    /// That node is down (`ERROR_CLUSTER_NODE_DOWN`), or the Resource Monitor refused the call.
    pub(in crate::rest) async fn control(
        &self,
        object: &Object,
        code: u32,
        input: Vec<u8>,
        hop: Hop,
    ) -> Result<ControlReply, ApiError> {
        let node = match control(&*self.backend, object, None, code, &input).await? {
            ControlOutcome::Completed(code, output) => return Ok((code, output).into()),
            ControlOutcome::Refused(code, reason) => {
                return Ok(ControlReply { code, output: Vec::new(), reason: Some(reason) });
            }
            ControlOutcome::Redirect(node) => node,
        };

        // Only resources are bound to one node, and their ids are valid in a URL.
        let uri = format!("{PREFIX}/resources/{}/control", object.id());
        let uri = uri
            .parse()
            .map_err(|_| Refusal::new(win32::ERROR_INVALID_NAME, "It has no address."))?;
        let body = serde_json::to_value(Control { code, input: Some(BASE64.encode(input)) })
            .unwrap_or_default();
        let request = PeerRequest {
            to: node,
            hop,
            method: axum::http::Method::POST,
            uri: &uri,
            body: Some(&body),
        };
        let response = self.forward_json(request).await?;

        let invalid_response = |_| {
            Refusal::new(
                win32::ERROR_INVALID_DATA,
                "The node that owns the resource sent an invalid answer to the control code.",
            )
        };
        let ControlResult { code, output, reason, .. } =
            serde_json::from_value(response).map_err(invalid_response)?;
        Ok(ControlReply { code, output: BASE64.decode(output).unwrap_or_default(), reason })
    }

    /// Sends a read-only control code without input to a resource on its owner node. If the owner
    /// is not up, this node handles the code, since a resource is open on all its possible owners.
    pub(in crate::rest) async fn query_library(
        &self,
        resource: Guid,
        code: u32,
    ) -> ApiResult<ControlReply> {
        let is_owner_up = self.read_state(|context| {
            let state = context.state;
            let group = state
                .resources
                .get(&resource)
                .and_then(|resource| state.groups.get(&resource.group));
            group
                .and_then(|group| state.nodes.get(&group.owner))
                .is_some_and(|node| node.state == NodeState::Up)
        });

        if is_owner_up.await? {
            self.control(&Object::Resource(resource), code, Vec::new(), Hop::first()).await
        } else {
            Ok(self.backend.control(resource, code, Vec::new()).await?)
        }
    }
}
