//! `/registry`: the cluster registry.
//!
//! Keys are named in the query, `?key=Groups%5C<id>`, which is never normalized: clients, libraries
//! and proxies turn the path `/a/x/../b` into `/a/b`, encoded or not, and a key may be called `..`.

use axum::extract::{Request, State};

use axum::response::Response;
use clusreg::reg_text;
use serde::Deserialize;
use wolfden_api::codes::win32;
use wolfden_api::registry::Batch;
use wolfden_api::{Operation, Refusal};
use wolfden_engine::state::CommandOutput;
use wolfden_view::request::{BatchBody, SetValues};
use wolfden_view::values::{from_json, parse_type_name, to_sentence};
use wolfden_view::wait::Wait;
use wolfden_view::{Accepted, ChangeTarget, KeyView};

use crate::http::error::{ApiError, ApiResult};
use crate::http::large_responses;
use crate::rest::change_plan::AcceptedResponse;
use crate::rest::extract::{JsonBody, QueryParams, check_wait, read_body};
use crate::rest::{Api, bytes_response, to_json_bytes};

/// Estimated size of one value or subkey name as JSON, in bytes.
const VALUE_BYTES: usize = 256;

/// Estimated bytes of `.reg` text per byte of registry data: each byte is two hex digits and a
/// comma.
const TEXT_PER_BYTE: usize = 3;

/// Maximum number of commands in one request.
const MAX_COMMANDS: usize = 10_000;

/// Maximum size of an import, in bytes. Fits the export of a large cluster.
pub const MAX_IMPORT_BYTES: usize = 8 << 20;

/// The query of a read.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct ReadQuery {
    key: Option<String>,
    format: Option<String>,
}

/// The query of a write to one key.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct SetValuesQuery {
    key: Option<String>,
    wait: Option<u32>,
}

/// The query of a batch or an import.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct BatchQuery {
    format: Option<String>,
    wait: Option<u32>,
    #[serde(default)]
    dry_run: bool,
    #[serde(default)]
    exact: bool,
}

/// The query of a deletion.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct DeleteQuery {
    key: Option<String>,
    value: Option<String>,
    #[serde(default)]
    tree: bool,
    wait: Option<u32>,
}

pub(in crate::rest) async fn show(
    State(api): State<Api>,
    QueryParams(query): QueryParams<ReadQuery>,
) -> ApiResult<Response> {
    let path = query.key.unwrap_or_default();
    let is_text = is_reg_format(query.format.as_deref())?;
    let state = api.backend.snapshot().await?.state;
    let key = state.hive.key(&path).ok_or_else(|| missing_key(&path))?;

    if !is_text {
        let estimated_bytes = (key.values().count() + key.subkeys().count()) * VALUE_BYTES;
        let write = move || {
            state.hive.key(&path).map_or_else(Vec::new, |key| to_json_bytes(&KeyView::new(key)))
        };
        return Ok(bytes_response(
            "application/json",
            large_responses::build(estimated_bytes, write).await?,
        ));
    }

    let version = state.applied;
    let estimated_bytes = TEXT_PER_BYTE * state.hive.bytes();
    let cache_key = format!("registry {path}");
    let write = move || reg_text::export(&state.hive, &path).into_bytes();
    Ok(bytes_response(
        "text/plain; charset=utf-8",
        api.cache.get_or_build(&cache_key, version, estimated_bytes, write).await?,
    ))
}

pub(in crate::rest) async fn put(
    State(api): State<Api>,
    QueryParams(query): QueryParams<SetValuesQuery>,
    JsonBody(body): JsonBody<SetValues>,
) -> ApiResult<AcceptedResponse> {
    let wait = check_wait(query.wait)?;
    check_count(body.values.len())?;

    let mut batch = Batch::at("").create_key(query.key.unwrap_or_default());
    for entry in body.values {
        let value = from_json(&entry.name, parse_type_name(&entry.kind)?, &entry.value)?;
        batch = batch.set_value(entry.name, value);
    }
    commit(&api, wait, Operation::Registry { batch }).await
}

/// A JSON batch, or `.reg` text with `?format=reg`.
pub(in crate::rest) async fn post(
    State(api): State<Api>,
    QueryParams(query): QueryParams<BatchQuery>,
    request: Request,
) -> ApiResult<AcceptedResponse> {
    use axum::extract::FromRequest as _;
    let wait = check_wait(query.wait)?;
    if is_reg_format(query.format.as_deref())? {
        let text = read_reg_text(request).await?;
        return import(&api, wait, text, query.exact, query.dry_run).await;
    }

    if query.exact || query.dry_run {
        let text = "exact and dry_run are for imports (format=reg), not for batches.";
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).into());
    }
    let JsonBody(body) = JsonBody::<BatchBody>::from_request(request, &()).await?;
    commit(&api, wait, Operation::Registry { batch: parse_batch(body)? }).await
}

async fn read_reg_text(request: Request) -> ApiResult<Batch> {
    let bytes = read_body(request, MAX_IMPORT_BYTES).await?;
    let invalid = |reason: String| Refusal::new(win32::ERROR_INVALID_DATA, to_sentence(&reason));
    let text = wolfden_text::decode(&bytes).map_err(|e| invalid(e.to_string()))?;
    Ok(reg_text::import(&text).map_err(|e| invalid(e.to_string()))?)
}

/// Applies an import, or in a dry run reports what it would change.
async fn import(
    api: &Api,
    wait: Option<u32>,
    text: Batch,
    exact: bool,
    dry_run: bool,
) -> ApiResult<AcceptedResponse> {
    if dry_run {
        let preview = api
            .read_state(move |context| {
                let imported = context.state.dry_run_import(&text, exact)?;
                Ok::<_, Refusal>(
                    Accepted { accepted: false, ..ChangeTarget::Setting.to_response(context) }
                        .with_import(&imported),
                )
            })
            .await?;
        return Ok(AcceptedResponse(preview?));
    }

    let waiter = api.begin_wait(wait, |_| Wait::default()).await?;
    let result = api.submit([Operation::Import { text, exact }]).await?;
    let accepted = api.finish(&waiter).await;
    Ok(AcceptedResponse(match result {
        CommandOutput::Imported(imported) => accepted.with_import(&imported),
        CommandOutput::Done | CommandOutput::Pending | CommandOutput::Node { .. } => accepted,
    }))
}

pub(in crate::rest) async fn delete(
    State(api): State<Api>,
    QueryParams(query): QueryParams<DeleteQuery>,
) -> ApiResult<AcceptedResponse> {
    let wait = check_wait(query.wait)?;

    let path = query.key.unwrap_or_default();
    if query.tree && query.value.is_some() {
        let text =
            "Give either value= (one value) or tree=true (the key and its subkeys), not both.";
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).into());
    }

    let key_path = path.clone();
    let value = query.value.clone();
    api.read_state(move |context| {
        let key = context.state.hive.key(&key_path).ok_or_else(|| missing_key(&key_path))?;
        match value {
            Some(name) if key.value(&name).is_none() => Err(missing_value(&key_path, &name)),
            Some(_) | None => Ok(()),
        }
    })
    .await??;

    let operation = match query.value {
        Some(name) => Operation::DeleteRegistryValue { key: path, name },
        None if query.tree => Operation::Registry { batch: Batch::at("").delete_tree(path) },
        None => Operation::Registry { batch: Batch::at("").delete_key(path) },
    };
    commit(&api, wait, operation).await
}

async fn commit(api: &Api, wait: Option<u32>, operation: Operation) -> ApiResult<AcceptedResponse> {
    // A client may write thousands of values, so a write that nobody waits for reads no state.
    if wait.is_none() {
        api.submit([operation]).await?;
        return Ok(AcceptedResponse(Accepted::done_at(api.backend.applied())));
    }
    let waiter = api.submit_awaited(vec![operation], wait).await?;
    Ok(AcceptedResponse(api.finish(&waiter).await))
}

fn check_count(count: usize) -> Result<(), Refusal> {
    if count > MAX_COMMANDS {
        let text = format!(
            "One request has at most {MAX_COMMANDS} values or commands. Split it, or import .reg \
             text."
        );
        return Err(
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", MAX_COMMANDS)
        );
    }
    Ok(())
}

/// Converts a JSON batch into a registry batch. As on Windows, DELETE_KEY deletes the whole tree
/// and ignores a missing key.
fn parse_batch(body: BatchBody) -> Result<Batch, Refusal> {
    check_count(body.commands.len())?;
    let mut batch = Batch::at(body.base);
    for (index, command) in body.commands.into_iter().enumerate() {
        let command_name = wolfden_api::names::fold(&command.command);
        let invalid = |problem: &str| {
            Refusal::new(
                win32::ERROR_INVALID_PARAMETER,
                format!("Command {index} ({command_name}) {problem}."),
            )
            .with_fact("Command", index)
        };
        let value = || {
            let kind = command.kind.as_deref().ok_or_else(|| invalid("needs a Type"))?;
            let json = command.value.as_ref().ok_or_else(|| invalid("needs a Value"))?;
            from_json(&command.name, parse_type_name(kind)?, json)
                .map_err(|r| r.with_fact("Command", index))
        };

        let name = command.name.clone();
        batch = match command_name.as_str() {
            "SET_VALUE" => batch.set_value(name, value()?),
            "CREATE_KEY" => batch.create_key(name),
            "DELETE_KEY" => batch.delete_tree(name),
            "DELETE_VALUE" => batch.delete_value(name),
            "CONDITION_EXISTS" => batch.value_exists(name),
            "CONDITION_NOT_EXISTS" => batch.value_not_exists(name),
            "CONDITION_IS_EQUAL" => batch.value_equal(name, value()?),
            "CONDITION_IS_NOT_EQUAL" => batch.value_not_equal(name, value()?),
            "CONDITION_IS_GREATER_THAN" => batch.value_greater(name, value()?),
            "CONDITION_IS_LESS_THAN" => batch.value_less(name, value()?),
            "CONDITION_KEY_EXISTS" => batch.key_exists(name),
            "CONDITION_KEY_NOT_EXISTS" => batch.key_not_exists(name),
            _ => {
                return Err(invalid(
                    "is not a command; see reference 06.4: SET_VALUE, CREATE_KEY, DELETE_KEY, \
                     DELETE_VALUE, CONDITION_...",
                ));
            }
        };
    }
    Ok(batch)
}

fn is_reg_format(format: Option<&str>) -> Result<bool, Refusal> {
    match format {
        None | Some("json") => Ok(false),
        Some("reg") => Ok(true),
        Some(other) => {
            let text = format!("There is no format '{other}'. Use reg, or leave it out for JSON.");
            Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text))
        }
    }
}

fn missing_key(path: &str) -> ApiError {
    let text = format!(
        "There is no key '{path}' in the cluster registry. List its parent to see which keys exist."
    );
    Refusal::new(win32::ERROR_FILE_NOT_FOUND, text).with_fact("Path", path).into()
}

fn missing_value(path: &str, name: &str) -> ApiError {
    let text = format!("The key '{path}' has no value '{name}'.");
    Refusal::new(win32::ERROR_FILE_NOT_FOUND, text)
        .with_fact("Path", path)
        .with_fact("Value", name)
        .into()
}
