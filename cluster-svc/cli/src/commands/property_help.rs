//! `--help` for the private properties of a resource or a type, from the property table of its
//! library.
//!
//! This text is appended to the usual help of `resource params NAME` and
//! `resource create --type TYPE`.

use std::ffi::OsString;
use std::time::Duration;

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use clap::CommandFactory;
use resapi_sys_mock::property_list::{DESCRIBE_PROPERTY_TABLE, Description, Value};
use resmon::protocol::DESCRIBE_PRIVATE_PROPERTIES;
use wolfden_api::codes::control::CLUSCTL_RESOURCE_TYPE_GET_PRIVATE_RESOURCE_PROPERTY_FMTS;
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_api::rpc::Kind;
use wolfden_view::request::Control;

use crate::args::{Cluster, Common};
use crate::error::error_text;
use crate::output;
use crate::session::Session;

/// How long a page of help waits for the cluster.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The text that follows the page of help for this command line; `None` if it names no resource or
/// type.
pub(crate) fn for_command_line(line: &[OsString]) -> Option<String> {
    let line = line.iter().filter(|word| *word != "--help" && *word != "-h");
    let matches = Cluster::command().ignore_errors(true).try_get_matches_from(line).ok()?;
    let (kind, argument, options) = match matches.subcommand_matches("resource")?.subcommand()? {
        ("params", options) => (Kind::Resource, "name", options),
        ("create", options) => (Kind::ResourceType, "resource_type", options),
        _ => return None,
    };
    let name = options.get_one::<String>(argument)?;

    let endpoint = [options, &matches]
        .into_iter()
        .find_map(|matches| matches.get_one::<String>("endpoint"))
        .cloned();
    let common = Common { endpoint, consistent: false, json: false, wait: None, is_legacy: false };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let fetched = runtime
        .block_on(async { tokio::time::timeout(TIMEOUT, fetch(&common, kind, name)).await? });

    Some(match fetched {
        Ok(table) if table.is_empty() => {
            format!("\nThe library of '{name}' declares no private properties.\n")
        }
        Ok(table) => {
            format!(
                "\nPrivate properties of '{name}':\n{}",
                table.iter().map(format_entry).collect::<String>()
            )
        }
        Err(error) => format!(
            "\nThe private properties of '{name}' cannot be shown: {}\n",
            error_text(&error)
        ),
    })
}

async fn fetch(common: &Common, kind: Kind, name: &str) -> Result<Vec<Description>> {
    let session = Session::new(common, Box::new(std::io::sink()))?;
    let ask = async |code| session.client.control(kind, name, &Control { code, input: None }).await;
    let describe =
        if kind == Kind::Resource { DESCRIBE_PRIVATE_PROPERTIES } else { DESCRIBE_PROPERTY_TABLE };
    let reply = ask(describe).await?;
    if reply.code == ERROR_SUCCESS {
        return Ok(Description::decode(&BASE64.decode(reply.output)?));
    }
    ensure!(kind == Kind::ResourceType, "the Resource Monitor returned {}", reply.name);

    // A library that was not built with `resapi` reports only names and formats.
    let formats = BASE64
        .decode(ask(CLUSCTL_RESOURCE_TYPE_GET_PRIVATE_RESOURCE_PROPERTY_FMTS).await?.output)?;
    Ok(Description::combine(Vec::new(), &[formats, Vec::new(), Vec::new()]))
}

/// Formats a property as a line with its name and constraints, followed by its help text, if any.
fn format_entry(property: &Description) -> String {
    let mut rules = Vec::new();
    let choices = property.choices.iter().map(|choice| match choice.number {
        Some(number) => format!("{} ({number})", choice.name),
        None => choice.name.clone(),
    });
    if !property.choices.is_empty() {
        rules.push(choices.collect::<Vec<_>>().join(" | "));
    } else if let Some(range) = &property.range
        && *range != (0..=u32::MAX.into())
    {
        rules.push(format!("{} to {}", range.start(), range.end()));
    }

    rules.extend(property.unit.as_ref().map(|unit| format!("in {unit}")));
    rules.extend(match &property.default {
        Some(Value::Sz(text) | Value::ExpandSz(text)) if !text.is_empty() => {
            Some(format!("default: {text}"))
        }
        Some(Value::Dword(number)) => Some(format!("default: {number}")),
        _ => None,
    });
    if property.is_required {
        rules.push("required".to_owned());
    }
    if property.is_read_only {
        rules.push("read-only".to_owned());
    }
    let rules = if rules.is_empty() { String::new() } else { format!("  [{}]", rules.join("; ")) };

    // `format_value` escapes any terminal control characters in the library's text.
    let line =
        |indent: &str, text: String| format!("{indent}{}\n", output::format_value(&text.into()));
    let mut entry = line("  ", format!("{}{rules}", property.name));
    if let Some(help) = &property.help {
        entry += &line("      ", help.clone());
    }
    entry
}
