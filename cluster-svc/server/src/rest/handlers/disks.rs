//! `/disks`: the disks that the nodes see (Get-ClusterAvailableDisk), and a resource for one
//! (Add-ClusterDisk).

use axum::Json;
use axum::extract::State;
use wolfden_api::built_in_types::PHYSICAL_DISK;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{ChangeOptions, Guid, Operation, Refusal, TypeRef, names};
use wolfden_engine::state::ClusterState;
use wolfden_view::DiskView;
use wolfden_view::request::NewDiskResource;

use crate::http::error::ApiResult;
use crate::requests::available_disks;
use crate::requests::operations::new_id;
use crate::rest::Api;
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::extract::{Empty, JsonBody, PathParams, QueryParams, WaitQuery};
use crate::rest::openapi::Type;
use crate::rest::route::{BodySchema, Consistency, Method, Route, route};

pub(in crate::rest) fn routes() -> Vec<Route> {
    let add_summary =
        "Creates a Physical Disk for an available disk, in Available Storage, and brings it online";
    vec![
        route(
            Method::Get,
            "/disks",
            "All disks, each with the resource that uses it",
            Consistency::Preferred,
            list,
        )
        .with_response_schema(BodySchema::List(Type::of::<DiskView>())),
        route(
            Method::Get,
            "/disks/{disk}",
            "One disk, by its number, name or id",
            Consistency::Preferred,
            show,
        )
        .with_response::<DiskView>(),
        route(Method::Post, "/disks/{disk}/resource", add_summary, Consistency::Required, add)
            .with_body::<NewDiskResource>(),
    ]
}

async fn list(
    State(api): State<Api>,
    QueryParams(Empty {}): QueryParams<Empty>,
) -> ApiResult<Json<Vec<DiskView>>> {
    all_disks(&api).await.map(Json)
}

async fn show(
    State(api): State<Api>,
    PathParams(disk): PathParams<String>,
    QueryParams(Empty {}): QueryParams<Empty>,
) -> ApiResult<Json<DiskView>> {
    find(&api, &disk).await.map(Json)
}

async fn add(
    State(api): State<Api>,
    PathParams(disk): PathParams<String>,
    QueryParams(query): QueryParams<WaitQuery>,
    JsonBody(body): JsonBody<NewDiskResource>,
) -> ApiResult<AcceptedResponse> {
    let wait = query.seconds()?;
    let disk = find(&api, &disk).await?;
    if let Some(resource) = &disk.resource {
        let text = format!(
            "The disk {} belongs to the resource '{resource}'. Choose one that is available.",
            disk.name
        );
        return Err(Refusal::new(win32::ERROR_OBJECT_ALREADY_EXISTS, text)
            .with_fact("Resource", resource)
            .into());
    }

    api.apply_change(wait, move |state| plan_resource(state, &disk, body.name)).await
}

/// Plans one batch that creates a Physical Disk resource for `disk` in Available Storage and brings
/// the resource online. `name` defaults to the disk's `resource_name`.
fn plan_resource(
    state: &ClusterState,
    disk: &DiskView,
    name: Option<String>,
) -> Result<ChangePlan, Refusal> {
    let no_group = || {
        Refusal::new(
            win32::ERROR_GROUP_NOT_FOUND,
            "The cluster has no group for available storage.",
        )
    };
    let group =
        state.groups.values().find(|group| group.is_available_storage()).ok_or_else(no_group)?.id;

    let name = name.unwrap_or_else(|| disk.resource_name.clone());
    let id = new_id();
    let type_name = TypeRef::Name(PHYSICAL_DISK.to_owned());
    let values = vec![("DiskPath".to_owned(), Some(Value::sz(&disk.name)))];

    let operations = vec![
        Operation::CreateResource {
            id,
            group: group.into(),
            name,
            type_name,
            separate_monitor: false,
        },
        Operation::SetPrivate { object: Object::Resource(id), values },
        Operation::OnlineResource { resource: id.into(), options: ChangeOptions::default() },
    ];
    Ok(ChangePlan::batch(operations).with_created_id(id))
}

async fn all_disks(api: &Api) -> ApiResult<Vec<DiskView>> {
    let state = api.backend.snapshot().await?.state;
    Ok(available_disks::views(&*api.backend, &state).await?)
}

/// The disk with this number, else with this name or id.
async fn find(api: &Api, wanted: &str) -> ApiResult<DiskView> {
    let disks = all_disks(api).await?;
    let number = wanted.parse::<u32>().ok();
    let id = wanted.parse::<Guid>().ok();
    let found = disks
        .iter()
        .find(|disk| number.is_some() && disk.number == number)
        .or_else(|| names::find(&disks, wanted, |disk| &disk.name))
        .or_else(|| {
            disks.iter().find(|disk| id.is_some_and(|id| disk.id.parse::<Guid>() == Ok(id)))
        });

    found.cloned().ok_or_else(|| {
        let text = format!(
            "There is no disk '{wanted}'; see `cluster disk list`. In a lab, `cluster lab \
             add-disk` makes one."
        );
        Refusal::new(win32::ERROR_FILE_NOT_FOUND, text).with_fact("Disk", wanted).into()
    })
}
