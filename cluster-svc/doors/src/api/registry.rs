//! `/registry`: the cluster registry.
//!
//! Keys are named in the query, `?key=Groups%5C<id>`, which is never normalized: clients, libraries and proxies turn
//! the path `/a/x/../b` into `/a/b`, encoded or not, and a key may be called `..`. The URL path may also name a key,
//! one percent-encoded name per segment. It cannot contain such names, and a delete must name the key in a single
//! segment (`Groups%5C<id>`).

use axum::extract::{Request, State};
use axum::http::Uri;
use axum::response::Response;
use clusreg::{Batch, reg_text};
use cluster_engine::state::{Answer, Command};
use cluster_engine::{Refusal, code};
use serde::{Deserialize, Serialize};

use super::change::AcceptedAnswer;
use super::extract::{Asked, Body, check_wait, read};
use super::refused::{Answered, Refused};
use super::values::{from_json, sentence, type_of_word};
use super::views::{Accepted, Changed, KeyView, RegistryValue};
use super::{Api, PREFIX, answer, json};
use crate::server::bulk;

/// How many bytes of JSON a value or the name of a subkey makes, about.
const VALUE_BYTES: usize = 256;

/// How many bytes of `.reg` text a byte of the registry makes, about: most values are text, of which each byte is two digits and
/// a comma.
const TEXT_PER_BYTE: usize = 3;

/// Most commands in one request.
const COMMANDS: usize = 10_000;

/// Longest text of an import, in bytes: the export of a large cluster.
pub const IMPORT_BYTES: usize = 8 << 20;

/// Values to set in one key.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct SetValues {
    /// Applied atomically.
    #[serde(default)]
    values: Vec<RegistryValue>,
}

/// A batch, as from `ClusterRegCreateBatch` (reference 06.4).
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(crate) struct BatchBody {
    /// The key that names are relative to.
    #[serde(default)]
    pub(crate) base: String,
    /// Applied atomically.
    pub(crate) commands: Vec<BatchCommand>,
}

/// One command of a batch.
#[derive(Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(crate) struct BatchCommand {
    /// `SET_VALUE`, `CREATE_KEY`, `DELETE_KEY`, `DELETE_VALUE`, `CONDITION_EXISTS` and so on.
    pub(crate) command: String,
    /// Name of a value, or of a key relative to the base.
    #[serde(default)]
    pub(crate) name: String,
    /// Type of the value.
    #[serde(rename = "Type")]
    pub(crate) kind: Option<String>,
    /// The value.
    pub(crate) value: Option<serde_json::Value>,
}

/// The query of a read.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    key: Option<String>,
    format: Option<String>,
}

/// The query of a write to one key.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Target {
    key: Option<String>,
    wait: Option<u32>,
}

/// The query of a batch or an import.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WriteForm {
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
pub(super) struct Deletion {
    key: Option<String>,
    value: Option<String>,
    #[serde(default)]
    tree: bool,
    wait: Option<u32>,
}

pub(super) async fn show(State(api): State<Api>, uri: Uri, Asked(form): Asked<Form>) -> Answered<Response> {
    let path = path_of(&uri, form.key)?;
    let is_text = is_reg(form.format.as_deref())?;
    let state = api.backend.look().await?.state;
    let key = state.hive.key(&path).ok_or_else(|| missing_key(&path))?;
    if !is_text {
        let about = (key.values().count() + key.subkeys().count()) * VALUE_BYTES;
        let write = move || state.hive.key(&path).map_or_else(Vec::new, |key| json(&KeyView::of(key)));
        return Ok(answer("application/json", bulk::make(about, write).await?));
    }
    let (version, about) = (state.applied, TEXT_PER_BYTE * state.hive.bytes());
    let subject = format!("registry {path}");
    let write = move || reg_text::export(&state.hive, &path).into_bytes();
    Ok(answer("text/plain; charset=utf-8", api.shelf.share(&subject, version, about, write).await?))
}

pub(super) async fn put(
    State(api): State<Api>,
    uri: Uri,
    Asked(target): Asked<Target>,
    Body(body): Body<SetValues>,
) -> Answered<AcceptedAnswer> {
    let wait = check_wait(target.wait)?;
    check_count(body.values.len())?;
    let mut batch = Batch::at("").create_key(path_of(&uri, target.key)?);
    for given in body.values {
        let value = from_json(&given.name, type_of_word(&given.kind)?, &given.value)?;
        batch = batch.set_value(given.name, value);
    }
    commit(&api, wait, batch).await
}

/// A JSON batch, or `.reg` text with `?format=reg`.
pub(super) async fn post(
    State(api): State<Api>,
    Asked(form): Asked<WriteForm>,
    request: Request,
) -> Answered<AcceptedAnswer> {
    use axum::extract::FromRequest as _;
    let wait = check_wait(form.wait)?;
    if is_reg(form.format.as_deref())? {
        let text = import_text(request).await?;
        return import(&api, wait, text, form.exact, form.dry_run).await;
    }
    if form.exact || form.dry_run {
        let text = "exact and dry_run are for imports (format=reg), not for batches.";
        return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).into());
    }
    let Body(body) = Body::<BatchBody>::from_request(request, &()).await?;
    commit(&api, wait, read_batch(body)?).await
}

async fn import_text(request: Request) -> Answered<Batch> {
    let bytes = read(request, IMPORT_BYTES).await?;
    let text = std::str::from_utf8(&bytes).map_err(|e| {
        Refusal::new(code::ERROR_INVALID_DATA, format!("The text is not UTF-8: {e}. Save it as UTF-8."))
    })?;
    Ok(reg_text::import(text).map_err(|e| Refusal::new(code::ERROR_INVALID_DATA, sentence(&e.to_string())))?)
}

/// Carries out an import, or says what it would come to.
async fn import(api: &Api, wait: Option<u32>, text: Batch, exact: bool, is_trial: bool) -> Answered<AcceptedAnswer> {
    if is_trial {
        let tried = api
            .see(move |sight| {
                let imported = sight.state.try_import(&text, exact)?;
                Ok::<_, Refusal>(
                    Accepted { accepted: false, ..Changed::Setting.accepted(sight) }.with_import(&imported),
                )
            })
            .await?;
        return Ok(AcceptedAnswer(tried?));
    }
    let answer = api.backend.submit(Command::Import { text, exact }).await?;
    let accepted = api.settled(Changed::Setting, wait).await;
    Ok(AcceptedAnswer(match answer {
        Answer::Imported(imported) => accepted.with_import(&imported),
        Answer::Done | Answer::Pending | Answer::Node { .. } => accepted,
    }))
}

pub(super) async fn delete(
    State(api): State<Api>,
    uri: Uri,
    Asked(asked): Asked<Deletion>,
) -> Answered<AcceptedAnswer> {
    let wait = check_wait(asked.wait)?;
    let segments = uri.path().strip_prefix(PREFIX).map_or(0, |rest| rest.matches('/').count());
    if segments > 2 && asked.key.is_none() {
        let text = "Name the key to delete in the query, because clients and proxies may normalize the path: \
                    /registry?key=Groups%5CName.";
        return Err(Refusal::new(code::ERROR_INVALID_NAME, text).into());
    }
    let path = path_of(&uri, asked.key)?;
    if asked.tree && asked.value.is_some() {
        let text = "Give either value= (one value) or tree=true (the key with all below), not both.";
        return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).into());
    }
    let (wanted, value) = (path.clone(), asked.value.clone());
    api.see(move |sight| {
        let key = sight.state.hive.key(&wanted).ok_or_else(|| missing_key(&wanted))?;
        match value {
            Some(name) if key.value(&name).is_none() => Err(missing_value(&wanted, &name)),
            Some(_) | None => Ok(()),
        }
    })
    .await??;
    let batch = match (asked.value, asked.tree) {
        (Some(name), _) => Batch::at(path).delete_value(name),
        (None, true) => Batch::at("").delete_tree(path),
        (None, false) => Batch::at("").delete_key(path),
    };
    commit(&api, wait, batch).await
}

async fn commit(api: &Api, wait: Option<u32>, batch: Batch) -> Answered<AcceptedAnswer> {
    api.submit(Command::Registry { batch }).await?;
    Ok(AcceptedAnswer(api.settled(Changed::Setting, wait).await))
}

fn check_count(count: usize) -> Result<(), Refusal> {
    if count > COMMANDS {
        let text = format!("One request has at most {COMMANDS} values or commands. Split it, or import .reg text.");
        return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Maximum", COMMANDS));
    }
    Ok(())
}

/// A batch of the reference as a batch of the registry. DELETE_KEY of a batch deletes the whole tree and does not mind a
/// key that is missing, as on Windows.
fn read_batch(body: BatchBody) -> Result<Batch, Refusal> {
    check_count(body.commands.len())?;
    let mut batch = Batch::at(body.base);
    for (index, command) in body.commands.into_iter().enumerate() {
        let word = cluster_api::names::fold(&command.command);
        let bad = |what: &str| {
            Refusal::new(code::ERROR_INVALID_PARAMETER, format!("Command {index} ({word}) {what}."))
                .fact("Command", index)
        };
        let value = || {
            let kind = command.kind.as_deref().ok_or_else(|| bad("needs a Type"))?;
            let json = command.value.as_ref().ok_or_else(|| bad("needs a Value"))?;
            from_json(&command.name, type_of_word(kind)?, json).map_err(|r| r.fact("Command", index))
        };
        let name = command.name.clone();
        batch = match word.as_str() {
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
                return Err(bad(
                    "is not a command; see reference 06.4: SET_VALUE, CREATE_KEY, DELETE_KEY, DELETE_VALUE, CONDITION_...",
                ));
            }
        };
    }
    Ok(batch)
}

fn is_reg(format: Option<&str>) -> Result<bool, Refusal> {
    match format {
        None | Some("json") => Ok(false),
        Some("reg") => Ok(true),
        Some(other) => {
            let text = format!("There is no format '{other}'. Use reg, or leave it out for JSON.");
            Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text))
        }
    }
}

fn missing_key(path: &str) -> Refused {
    let text = format!("There is no key '{path}' in the cluster registry. Ask for its parent to see what is there.");
    Refusal::new(code::ERROR_FILE_NOT_FOUND, text).fact("Path", path).into()
}

fn missing_value(path: &str, name: &str) -> Refused {
    let text = format!("The key '{path}' has no value '{name}'.");
    Refusal::new(code::ERROR_FILE_NOT_FOUND, text).fact("Path", path).fact("Value", name).into()
}

/// The key of an address: in the query, or else the rest of the path. A path that was shortened, or may be, names none.
fn path_of(uri: &Uri, key: Option<String>) -> Result<String, Refusal> {
    let rest = uri.path().strip_prefix(PREFIX).and_then(|p| p.strip_prefix("/registry")).unwrap_or_default();
    if rest.is_empty() {
        return Ok(key.unwrap_or_default());
    }
    let segments = rest.split('/').skip(1).map(decode).collect::<Result<Vec<String>, Refusal>>()?;
    let is_shortened = segments.iter().any(|name| matches!(name.as_str(), "" | "." | ".."));
    if is_shortened || key.is_some() {
        let text = "The key in the URL path is ambiguous. Name it in the query: /registry?key=Groups%5CName.";
        return Err(Refusal::new(code::ERROR_INVALID_NAME, text).fact("Path", rest));
    }
    Ok(segments.join("\\"))
}

/// Undoes percent-encoding.
fn decode(segment: &str) -> Result<String, Refusal> {
    let bad = || {
        Refusal::new(code::ERROR_INVALID_NAME, format!("'{segment}' is not a percent-encoded name."))
            .fact("Segment", segment)
    };
    let mut bytes = Vec::with_capacity(segment.len());
    let mut rest = segment.as_bytes();
    while let Some((first, after)) = rest.split_first() {
        rest = after;
        if *first != b'%' {
            bytes.push(*first);
            continue;
        }
        let (digits, after) = rest.split_at_checked(2).ok_or_else(bad)?;
        rest = after;
        let digits = std::str::from_utf8(digits).map_err(|_| bad())?;
        if !digits.bytes().all(|b| b.is_ascii_hexdigit()) {
            return Err(bad());
        }
        bytes.push(u8::from_str_radix(digits, 16).map_err(|_| bad())?);
    }
    String::from_utf8(bytes).map_err(|_| bad())
}
