//! What every object has, of whatever kind: a name, common and private properties, control codes.
//!
//! Private properties of a resource or a type are set through its library, as on Windows: the values become a property list, and
//! `CLUSCTL_..._SET_PRIVATE_PROPERTIES` asks the library to check and store them. What only another node can do is passed on.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cluster_api::codes::control::only_reads;
use cluster_api::rpc::Kind;
use cluster_engine::state::{Command, Object};
use cluster_engine::{NotDone, Refusal, code};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json_;

use super::change::{AcceptedAnswer, Plan};
use super::extract::{Asked, At, Body, Nothing, Waiting};
use super::forward::Hop;
use super::parameter_list::{self, Formats};
use super::properties::{self, Given};
use super::refused::{Answered, Refused, code_name};
use super::row::{By, Method, Row, change, row, see_map};
use super::values::to_json;
use super::views::{self, Changed};
use super::{Api, PREFIX, current};
use crate::requests::control::{Controlled, control, object_number};

/// Largest input of a control, in bytes.
const INPUT_BYTES: usize = 256 * 1024;
/// What is said when a library has stored properties that it will use only after a restart.
const STORED_NOTE: &str = "The properties are stored; the resource uses them when it comes online the next time (5024 ERROR_RESOURCE_PROPERTIES_STORED).";

/// Operations on private properties (reference 05.4).
const GET_PRIVATE: u32 = 0x81;
const GET_PRIVATE_FORMATS: u32 = 0x8D;
const SET_PRIVATE: u32 = 0x40_0086;

/// A change of an object's name and common properties.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub(super) struct Alter {
    /// The new name.
    name: Option<String>,
    /// Common properties by name; null resets to the default.
    #[cfg_attr(test, schema(value_type = Option<BTreeMap<String, serde_json::Value>>))]
    properties: Option<Given>,
}

/// A control call.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Control {
    /// A `CLUSCTL_...` code, which encodes the object kind.
    code: u32,
    /// Base64.
    input: Option<String>,
}

/// Result of a control call.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub(super) struct ControlResult {
    /// The Win32 code; 0 is success.
    code: u32,
    /// Its name.
    name: String,
    /// Base64.
    output: String,
}

/// Every kind of object and where one of it is.
pub(super) fn rows() -> Vec<Row> {
    let mut rows = of_kind::<0>(Kind::Cluster, "/cluster", "the cluster");
    for (kind, path, word) in [
        (Kind::Node, "/nodes/{node}", "a node"),
        (Kind::Group, "/groups/{group}", "a group"),
        (Kind::Resource, "/resources/{resource}", "a resource"),
        (Kind::ResourceType, "/resource-types/{type}", "a resource type"),
        (Kind::Network, "/networks/{network}", "a network"),
        (Kind::NetInterface, "/network-interfaces/{interface}", "a network interface"),
        (Kind::GroupSet, "/group-sets/{set}", "a group set"),
        (Kind::AffinityRule, "/affinity-rules/{rule}", "an affinity rule"),
    ] {
        rows.extend(of_kind::<1>(kind, path, word));
    }
    rows
}

fn of_kind<const N: usize>(kind: Kind, path: &str, word: &str) -> Vec<Row> {
    let name = |names: [&str; N]| names.first().copied().unwrap_or_default().to_owned();
    vec![
        change(
            Method::Patch,
            path,
            &format!("Renames {word}, sets its common properties: all of it, or nothing"),
            move |state, names: [&str; N], body: Alter| {
                let object = state.find_object(kind, &name(names))?;
                let values = body.properties.map(|given| properties::read(kind, &given)).transpose()?;
                let rename = body.name.map(|name| Command::Rename { object: object.clone(), name });
                Ok(Plan::of(together(rename, object.clone(), values), changed(&object)))
            },
        ),
        see_map(
            &format!("{path}/properties"),
            &format!("All common properties of {word}"),
            move |sight, names: [&str; N]| {
                let object = sight.state.find_object(kind, &name(names))?;
                Ok(views::properties(sight, &object))
            },
        ),
        see_map(
            &format!("{path}/parameters"),
            &format!("Private properties of {word}"),
            move |sight, names: [&str; N]| {
                let object = sight.state.find_object(kind, &name(names))?;
                let key = sight.state.hive.key(&object.parameters());
                let values = key.into_iter().flat_map(|key| key.values());
                Ok(values.map(|(name, value)| (name.to_owned(), to_json(value))).collect::<BTreeMap<String, Json_>>())
            },
        ),
        row(
            Method::Patch,
            &format!("{path}/parameters"),
            &format!("Sets private properties of {word}; its library, if it has one, checks them"),
            By::TruthAlone,
            move |State(api): State<Api>,
                  At(names): At<Vec<String>>,
                  Asked(waiting): Asked<Waiting>,
                  hop: Hop,
                  Body(given): Body<Given>| async move {
                set_parameters(&api, kind, names.first().map_or("", String::as_str), waiting, hop, &given).await
            },
        )
        .takes_any(),
        row(
            Method::Post,
            &format!("{path}/control"),
            &format!("Sends a control code to {word}"),
            // What it goes by depends on the code.
            By::Itself,
            move |State(api): State<Api>,
                  At(names): At<Vec<String>>,
                  Asked(Nothing {}): Asked<Nothing>,
                  hop: Hop,
                  Body(body): Body<Control>| async move {
                send(&api, kind, names.first().map_or("", String::as_str), hop, body).await
            },
        )
        .takes::<Control>()
        .answers::<ControlResult>(),
    ]
}

/// What is shown and waited for after a change of an object.
pub(super) fn changed(object: &Object) -> Changed {
    match object {
        Object::Node(id) => Changed::Node(*id),
        Object::Group(id) => Changed::Group(*id),
        Object::Resource(id) => Changed::Resource(*id),
        _ => Changed::Setting,
    }
}

/// A command and the properties that go with it: all of it, or nothing.
pub(super) fn together(
    first: Option<Command>,
    object: Object,
    values: Option<Vec<(String, Option<clusreg::Value>)>>,
) -> Command {
    let set = values.filter(|values| !values.is_empty()).map(|values| Command::SetProperties { object, values });
    Command::Together { commands: first.into_iter().chain(set).collect() }
}

async fn set_parameters(
    api: &Api,
    kind: Kind,
    name: &str,
    waiting: Waiting,
    hop: Hop,
    given: &Given,
) -> Answered<AcceptedAnswer> {
    let wait = waiting.seconds()?;
    let object = api.see(|sight| sight.state.find_object(kind, name)).await??;
    let note = if given.is_empty() { None } else { set_private(api, &object, given, hop).await? };
    let mut accepted = api.settled(changed(&object), wait).await;
    accepted.note = note;
    Ok(AcceptedAnswer(accepted))
}

/// Sets private properties. Answers a note when there is something to say.
///
/// # Errors
/// What the library refuses with; 5050 when the node that would have to ask it is down.
pub(super) async fn set_private(api: &Api, object: &Object, given: &Given, hop: Hop) -> Answered<Option<String>> {
    let of_kind = |operation: u32| object_number(object.kind()) << 24 | operation;
    let (code, formats) = api.control(object, of_kind(GET_PRIVATE_FORMATS), Vec::new(), hop).await?;
    let mut formats = if code == code::ERROR_SUCCESS { parameter_list::formats(&formats) } else { Formats::new() };
    if given.keys().any(|name| !formats.contains_key(&cluster_api::names::fold(name))) {
        // Older libraries tell the types of their properties by the values alone.
        let (code, values) = api.control(object, of_kind(GET_PRIVATE), Vec::new(), hop).await?;
        let shown = if code == code::ERROR_SUCCESS { parameter_list::formats_of(&values) } else { Formats::new() };
        shown.into_iter().for_each(|(name, format)| _ = formats.entry(name).or_insert(format));
    }
    let list = parameter_list::build(given, &formats)?;
    let before = stored(api, object).await?;
    let (code, _) = api.control(object, of_kind(SET_PRIVATE), list, hop).await?;
    // Another node may have done it.
    api.catch_up(current::PATIENCE).await;
    match code {
        code::ERROR_SUCCESS => Ok(None),
        code::ERROR_RESOURCE_PROPERTIES_STORED => Ok(Some(STORED_NOTE.to_owned())),
        // Libraries store the properties by themselves, and may have begun to.
        code::ERROR_TIMEOUT => Err(half_way(code).into()),
        _ if stored(api, object).await? != before => Err(half_way(code).into()),
        refused => Err(refused_by_library(refused, given, &formats).into()),
    }
}

/// The private properties of an object, as they stand in the registry.
async fn stored(api: &Api, object: &Object) -> Answered<Vec<(String, clusreg::Value)>> {
    api.see(|sight| {
        let key = sight.state.hive.key(&object.parameters());
        let values = key.into_iter().flat_map(|key| key.values());
        values.map(|(name, value)| (name.to_owned(), value.clone())).collect()
    })
    .await
}

fn half_way(code: u32) -> NotDone {
    let text = format!("The resource library failed with {} while it stored the properties.", code_name(code));
    NotDone::unknown(text)
}

fn refused_by_library(code: u32, given: &Given, formats: &Formats) -> Refusal {
    let names: Vec<&str> = given.keys().map(String::as_str).collect();
    let known: Vec<&str> = formats.values().map(|(name, _)| name.as_str()).collect();
    let has = if known.is_empty() { String::new() } else { format!(" Its private properties: {}.", known.join(", ")) };
    let text = format!(
        "The resource library refused to set {} ({}). Nothing was changed; check names, types and ranges.{has}",
        names.join(", "),
        code_name(code)
    );
    Refusal::new(code, text).fact("Properties", names.join(", "))
}

async fn send(api: &Api, kind: Kind, name: &str, hop: Hop, body: Control) -> Answered<Json<ControlResult>> {
    let input = BASE64
        .decode(body.input.as_deref().unwrap_or_default())
        .map_err(|e| Refusal::new(code::ERROR_INVALID_DATA, format!("Input is not base64: {e}.")))?;
    if input.len() > INPUT_BYTES {
        let text = format!("The input of a control has at most {INPUT_BYTES} bytes.");
        return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Maximum", INPUT_BYTES).into());
    }
    if only_reads(body.code) {
        api.catch_up(current::PATIENCE).await;
    } else {
        api.must_catch_up().await?;
    }
    let object = api.see(|sight| sight.state.find_object(kind, name)).await??;
    let (code, output) = api.control(&object, body.code, input, hop).await?;
    Ok(Json(ControlResult { code, name: code_name(code), output: BASE64.encode(output) }))
}

impl Api {
    /// Sends a control code to an object, here or through the node that has to do it: the Win32 code and the output.
    ///
    /// # Errors
    /// 5050 when that node is down, and what a monitor refuses with.
    pub(super) async fn control(
        &self,
        to: &Object,
        code: u32,
        input: Vec<u8>,
        hop: Hop,
    ) -> Result<(u32, Vec<u8>), Refused> {
        let node = match control(&*self.backend, to, None, code, &input).await? {
            Controlled::Answered(code, output) => return Ok((code, output)),
            Controlled::Elsewhere(node) => node,
        };
        // Only resources live on one node alone, and their ids fit into an address.
        let uri = format!("{PREFIX}/resources/{}/control", to.id());
        let uri = uri.parse().map_err(|_| Refusal::new(code::ERROR_INVALID_NAME, "It has no address."))?;
        let body = serde_json::to_value(Control { code, input: Some(BASE64.encode(input)) }).unwrap_or_default();
        let answer = self.forwarder.ask(self, node, hop, axum::http::Method::POST, &uri, Some(&body)).await?;
        let strange = |_| {
            Refusal::new(
                code::ERROR_INVALID_DATA,
                "The node that owns the resource sent an invalid answer to the control code.",
            )
        };
        let answer: ControlResult = serde_json::from_value(answer).map_err(strange)?;
        Ok((answer.code, BASE64.decode(answer.output).unwrap_or_default()))
    }
}
