//! `cluster registry`.

#[cfg(test)]
mod tests;

use std::io::{IsTerminal as _, Write};
use std::path::Path;

use anyhow::Result;
use clusreg::reg_text;
use wolfden_api::Refusal;
use wolfden_api::codes::win32::ERROR_FILE_NOT_FOUND;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_client::rest::ImportOptions;
use wolfden_engine::state::properties;
use wolfden_node::store::registry_export::RegistryCopy;
use wolfden_view::{ImportView, KeyView, RegistryValue, rfc3339};

use crate::args::Registry;
use crate::error::{PathContext, output_closed, state_not_reached, usage_error};
use crate::output::{self, escape};
use crate::session::Session;

pub(crate) async fn run(session: &Session, verb: Registry) -> Result<()> {
    match verb {
        Registry::Get { path, name: None } => {
            let key = session.client.registry_key(&normalize_key_path(&path)).await?;
            session.print(&key, || format_key(&key))
        }
        Registry::Get { path, name: Some(name) } => show_value(session, &path, &name).await,
        Registry::Set { path, name, value, kind } => {
            let kind = clusreg::parse_value_type(&kind)
                .map_err(|e| usage_error(format!("--type: {e}.")))?;
            let value = wolfden_view::values::parse_value(kind, &value)
                .map_err(|e| usage_error(format!("'{name}': {e}.")))?;

            let values = vec![RegistryValue::new(&name, &value)];
            let path = normalize_key_path(&path);
            session.change(session.client.set_registry_values(&path, values)).await?;
            if let Some(refusal) = invalid_property_value(&path, &name, &value) {
                eprintln!(
                    "cluster: warning: the value was stored, but it is not valid for this \
                     property. {}",
                    refusal.message
                );
            }
            Ok(())
        }
        Registry::Delete { path, name, tree } => {
            let path = normalize_key_path(&path);
            session.change(session.client.delete_from_registry(&path, name.as_deref(), tree)).await
        }
        // An export with `--dir` is handled before cluster discovery.
        Registry::Export { path, output, dir: _ } => {
            export(session, &path, output.as_deref()).await
        }
        Registry::Import { file, dry_run, exact } => import(session, &file, dry_run, exact).await,
    }
}

/// Why `value` would be refused as a common property, if this registry value holds one. The
/// registry accepts any value.
fn invalid_property_value(path: &str, name: &str, value: &Value) -> Option<Refusal> {
    let path = path.to_ascii_lowercase();
    let kind = match path.split('\\').collect::<Vec<_>>()[..] {
        [""] => Kind::Cluster,
        ["nodes", _] => Kind::Node,
        ["groups", _] => Kind::Group,
        ["resources", _] => Kind::Resource,
        ["resourcetypes", _] => Kind::ResourceType,
        ["networks", _] => Kind::Network,
        _ => return None,
    };

    if properties::find(kind, name)?.read_only {
        return None;
    }
    properties::check(kind, name, Some(value)).err()
}

/// On the command line `/` and `\` both separate keys.
pub(crate) fn normalize_key_path(path: &str) -> String {
    let names: Vec<&str> = path.split(['\\', '/']).filter(|name| !name.is_empty()).collect();
    names.join("\\")
}

async fn show_value(session: &Session, path: &str, name: &str) -> Result<()> {
    let key = session.client.registry_key(&normalize_key_path(path)).await?;
    let found = key.values.iter().find(|v| wolfden_api::names::same(&v.name, name));
    let found = found.ok_or_else(|| {
        let available: Vec<&str> = key.values.iter().map(|v| v.name.as_str()).collect();
        let available = if available.is_empty() { "none".to_owned() } else { available.join(", ") };
        let message =
            format!("the key '{path}' has no value '{name}'; available values: {available}");
        state_not_reached(ERROR_FILE_NOT_FOUND, message)
    })?;
    session.print(found, || output::format_value(&found.value))
}

fn format_key(key: &KeyView) -> String {
    let name =
        |v: &RegistryValue| if v.name.is_empty() { "(default)".to_owned() } else { v.name.clone() };
    let rows = key.values.iter().map(|v| [name(v), v.kind.clone(), output::format_value(&v.value)]);
    let path = if key.path.is_empty() { "(root)" } else { &key.path };
    let mut text = format!("{path}, changed {}\n\n", key.last_write);

    if !key.values.is_empty() {
        text.push_str(&output::table(&["Name", "Type", "Value"], rows));
        text.push('\n');
    }
    for subkey in &key.keys {
        text.push_str(&format!("{subkey}\\\n"));
    }
    text
}

async fn export(session: &Session, path: &str, file: Option<&Path>) -> Result<()> {
    let text = session.client.export_registry(&normalize_key_path(path)).await?;
    session.print_raw(&deliver_export(text, file)?)
}

/// `cluster registry export --dir`. Says on `err` how recent the copy is.
pub(crate) fn export_from_dir(
    dir: &Path,
    path: &str,
    file: Option<&Path>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<()> {
    let copy = RegistryCopy::read(dir).with_path(dir)?;
    let path = normalize_key_path(path);
    if copy.hive.key(&path).is_none() {
        let message = format!("there is no key '{path}' in the cluster registry");
        return Err(state_not_reached(ERROR_FILE_NOT_FOUND, message));
    }

    let output = deliver_export(reg_text::export(&copy.hive, &path), file)?;
    let _ = writeln!(
        err,
        "This is the registry as of log entry {} ({}). Unless this node was the last to stop and \
         shut down cleanly, later changes may be missing.",
        copy.applied,
        rfc3339(copy.at)
    );
    out.write_all(output.as_bytes()).and_then(|()| out.flush()).map_err(output_closed)
}

/// Writes `.reg` text to `file`, if there is one. Returns what to print.
fn deliver_export(text: String, file: Option<&Path>) -> Result<String> {
    let printed = match file {
        Some(file) => {
            let bytes = reg_text::encode(&text);
            wolfden_os::private_files::write_output(file, bytes).with_path(file)?;
            format!("Written to {}.\n", file.display())
        }
        // Escape control characters for a terminal; a pipe gets the text unchanged.
        None if std::io::stdout().is_terminal() => text.replace("\r\n", "\n"),
        None => return Ok(text),
    };
    Ok(escape::escape_text(&printed).into_owned())
}

async fn import(session: &Session, file: &Path, dry_run: bool, exact: bool) -> Result<()> {
    // UTF-16 takes twice the bytes of the text that is sent.
    let text =
        wolfden_text::read(file, 2 * wolfden_server::rest::MAX_IMPORT_BYTES).with_path(file)?;
    // Parse locally first, so that a syntax error is reported with its line before anything is
    // sent.
    reg_text::import(&text).with_path(file)?;
    let accepted = session.client.import_registry(&text, ImportOptions { dry_run, exact }).await?;
    session.print(&accepted, || format_import(accepted.import.as_ref(), dry_run))
}

/// Formats the result of an import or of its dry run.
pub(super) fn format_import(import: Option<&ImportView>, is_dry_run: bool) -> String {
    let Some(ImportView { created, changed, left_out, rows }) = import else {
        return "Done.\n".to_owned();
    };

    let table = output::table(
        &["Outcome", "Object", "Detail"],
        rows.iter()
            .map(|row| [row.outcome.as_str().to_owned(), row.object.clone(), row.detail.clone()]),
    );
    let more = match (created + changed + left_out).saturating_sub(rows.len()) {
        0 => String::new(),
        more => format!("... and {more} more.\n"),
    };
    let table = if rows.is_empty() { String::new() } else { format!("{table}{more}\n") };

    let counts = format!("{created} created, {changed} changed, {left_out} left out.");
    if is_dry_run {
        format!("{table}Nothing was changed. Planned changes: {counts}\n")
    } else {
        format!("{table}Imported: {counts}\n")
    }
}
