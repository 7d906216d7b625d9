//! `PUT /quorum/cloud-witness`: the only route that accepts the key of a storage account. The key
//! is encrypted before it enters the replicated state.

use std::sync::Arc;

use axum::extract::State;
use clusres::CloudWitness;
use wolfden_api::built_in_types::FILE_SHARE_WITNESS;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{
    ChangeOptions, GroupRef, Guid, Operation, Refusal, RequestError, TypeRef, Witness,
};
use wolfden_engine::state::{ClusterState, ResourceState};
use wolfden_node::cloud_settings::CloudSettings;
use wolfden_view::request;
use wolfden_view::witness_procedure::WitnessProcedure;

use crate::http::error::ApiResult;
use crate::requests::operations::new_id;
use crate::rest::Api;
use crate::rest::change_plan::{AcceptedResponse, ChangePlan};
use crate::rest::extract::{JsonBody, QueryParams, WaitQuery};

/// How long the resource may take to come online, in seconds.
const ONLINE_WAIT_S: u32 = 60;
const DEFAULT_ACCOUNT: &str = "wolfden";
/// The default of Set-ClusterQuorum.
const DEFAULT_ENDPOINT: &str = "core.windows.net";

pub(in crate::rest) async fn put(
    State(api): State<Api>,
    QueryParams(query): QueryParams<WaitQuery>,
    JsonBody(body): JsonBody<request::CloudWitness>,
) -> ApiResult<AcceptedResponse> {
    let wait = query.seconds()?;
    let request::CloudWitness { name, account_name, access_key, endpoint, arbitration_delay_ms } =
        body;

    let invalid = |text: String| Refusal::new(win32::ERROR_INVALID_PARAMETER, text);
    let no_key = "A cloud witness needs the key of its account: AccessKey, or --access-key-file. \
        Without Azure, run `cluster witness serve` on another machine and name it as the endpoint.";
    let key = access_key.ok_or_else(|| invalid(no_key.to_owned()))?;
    if arbitration_delay_ms.is_some_and(|delay| !(1..=CloudWitness::MAX_DELAY_MS).contains(&delay))
    {
        return Err(
            invalid(format!("ArbitrationDelayMs is 1 to {}.", CloudWitness::MAX_DELAY_MS)).into()
        );
    }

    let account = account_name.unwrap_or_else(|| DEFAULT_ACCOUNT.to_owned());
    let endpoint = endpoint.unwrap_or_else(|| DEFAULT_ENDPOINT.to_owned());
    let state = api.backend.snapshot().await?.state;

    // Unless the request names a new resource, reuse one with the same account and endpoint. Prefer
    // the current quorum resource.
    let uses_same_account = |id: &Guid| {
        CloudSettings::read(&state.hive, *id)
            .is_some_and(|stored| stored.account_name == account && stored.endpoint == endpoint)
    };
    let quorum_resource = state.chosen_quorum_resource().map(|resource| resource.id);
    let existing = if name.is_none() {
        quorum_resource.into_iter().chain(state.resources.keys().copied()).find(uses_same_account)
    } else {
        None
    };
    let id = existing.unwrap_or_else(new_id);
    let settings = CloudSettings::new(id, account, endpoint, &key, api.backend.cipher());

    let backend = Arc::clone(&api.backend);
    let validated = settings.clone();
    let validation = tokio::task::spawn_blocking(move || {
        validated.validate(backend.cipher(), &backend.shared_dir())
    });
    validation.await.map_err(|panic| RequestError::unknown(panic.to_string()))??;

    let only_creates = name.is_some();
    let online_wait = if only_creates { wait } else { Some(ONLINE_WAIT_S) };
    let configured = api
        .apply_change(online_wait, move |state| {
            let mut operations = Vec::new();
            if existing.is_none() {
                operations.push(create(state, id, name)?);
            }
            operations.extend(configure(state, &settings, arbitration_delay_ms));
            Ok(ChangePlan::batch(operations).with_created_id(id))
        })
        .await?;
    if only_creates {
        return Ok(configured);
    }

    let state = api.backend.snapshot().await?.state;
    let quorum = request::SetQuorum { quorum_resource: Some(id.to_string()), ..Default::default() };
    let mut procedure =
        WitnessProcedure::plan(&state, quorum, Some(Witness::FileShare), FILE_SHARE_WITNESS)?;
    if existing.is_none() {
        procedure.delete_on_failure(&state.resource_name(id));
    }
    super::quorum::run_procedure(&api, procedure, wait).await
}

/// The operation that creates the witness resource in the core group. The default name is the first
/// unused one of "Cloud Witness", "Cloud Witness (2)" and so on.
fn create(state: &ClusterState, id: Guid, name: Option<String>) -> Result<Operation, Refusal> {
    let no_group = || Refusal::new(win32::ERROR_GROUP_NOT_FOUND, "The cluster has no core group.");
    let group = GroupRef::from(
        state.groups.values().find(|group| group.is_core()).ok_or_else(no_group)?.id,
    );

    let name = name.unwrap_or_else(|| {
        let mut name = CloudWitness::TYPE_NAME.to_owned();
        let mut number = 1;
        while wolfden_view::lookup::resource(state, &name).is_ok() {
            number += 1;
            name = format!("{} ({number})", CloudWitness::TYPE_NAME);
        }
        name
    });

    let type_name = TypeRef::Name(CloudWitness::TYPE_NAME.to_owned());
    Ok(Operation::CreateResource { id, group, name, type_name, separate_monitor: false })
}

/// Stores the settings, and brings the resource online if it is not online yet.
fn configure(
    state: &ClusterState,
    settings: &CloudSettings,
    delay_ms: Option<u32>,
) -> Vec<Operation> {
    let id = settings.resource;
    let mut values = vec![
        ("AccountName".to_owned(), Some(Value::sz(&settings.account_name))),
        ("EndPointInfo".to_owned(), Some(Value::sz(&settings.endpoint))),
    ];
    if let Some(delay_ms) = delay_ms {
        values.push(("ArbitrationDelayMs".to_owned(), Some(Value::dword(delay_ms))));
    }

    let mut operations = vec![
        Operation::SetPrivate { object: Object::Resource(id), values },
        Operation::Registry { batch: settings.key_batch() },
    ];
    if state.resources.get(&id).is_none_or(|resource| resource.state != ResourceState::Online) {
        operations.push(Operation::OnlineResource {
            resource: id.into(),
            options: ChangeOptions::default(),
        });
    }
    operations
}
