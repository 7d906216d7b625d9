//! `cluster export`, `cluster apply` and `cluster import`.
//!
//! `wolfden-config` interprets the document, and [`Application`] sends it to the cluster.

#[cfg(test)]
mod tests;

use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use wolfden_analysis::report::html;
use wolfden_api::Time;
use wolfden_api::codes::win32;
use wolfden_client::rest::ImportOptions;
use wolfden_config::import::{self, Imported, Source};
use wolfden_config::{Document, Findings, Format};
use wolfden_lab::{Application, ApplyError};
use wolfden_project::cluster_file::{self, ClusterFile};
use wolfden_view::{ConfigurationView, rfc3339};

use crate::args::{Apply, Export, Import};
use crate::error::{
    PathContext, into_usage_error, refuse_overwriting_input, state_not_reached, usage_error,
};
use crate::output::{self, write_text};
use crate::scenario::report_assets;
use crate::session::Session;

/// Default time for an apply to settle, in seconds.
const DEFAULT_WAIT_S: u32 = 60;

pub(crate) async fn export(session: &Session, options: &Export) -> Result<()> {
    let by_name = options.file.as_ref().map(|file| Format::from_file_name(&file.to_string_lossy()));
    let format = match by_name.unwrap_or(if session.json { Format::Json } else { Format::Toml }) {
        Format::Toml => "toml",
        Format::Json => "json",
    };
    let text = session.client.export_configuration(format).await?;

    match &options.file {
        Some(file) => {
            let mut document = Document::parse(&text)?;
            cluster_file::make_paths_relative(&mut document, file);
            write_private_file(file, &document.to_text(Format::detect(&text)))?;
            session.print_text(&format!("Written to {}.\n", file.display()))
        }
        None => session.print_text(&text),
    }
}

pub(crate) async fn apply(session: &Session, options: &Apply) -> Result<()> {
    let file = ClusterFile::read(&options.file, None)?;
    if file.is_foreign {
        bail!(
            "{}: this file is a Windows cluster export; use `cluster import`",
            options.file.display()
        );
    }
    // Outside a lab, a file that is missing here may exist on the cluster's machines.
    let (document, problems) = file.with_absolute_paths();
    if !problems.is_empty() && session.lab().is_some() {
        return Err(file.error(&problems).into());
    }
    for warning in file.warnings() {
        eprintln!("{warning}");
    }

    let options = ImportOptions { dry_run: options.dry_run, exact: options.exact };
    let application = match Application::begin(&session.client, &document, options).await {
        Err(ApplyError::Invalid(problems)) => return Err(file.error(&problems).into()),
        result => result.map_err(to_command_error)?,
    };
    finish(session, &application).await
}

/// Prints the differences, and makes the deferred changes. With `--wait`, also waits for the
/// consequences of all changes.
async fn finish(session: &Session, application: &Application<'_>) -> Result<()> {
    let mut view = application.first.clone();
    // The first token knows what was pending before any of the changes.
    let wait_token = view.wait_token.take().filter(|_| session.wait.is_some());
    let is_unfinished = view.accepted
        && (view.has_deferred_steps() || (wait_token.is_some() && !view.differences.is_empty()));
    session.print(&view, || format_differences(application, is_unfinished))?;
    if !is_unfinished {
        return Ok(());
    }

    let deadline =
        Instant::now() + Duration::from_secs(session.wait.unwrap_or(DEFAULT_WAIT_S).into());
    application.finish(deadline).await.map_err(to_command_error)?;
    if let Some(token) = wait_token {
        session.report_verdict(&session.continue_wait(&token, deadline).await?)?;
    }
    if session.json { Ok(()) } else { session.print_text(done_message(&view)) }
}

/// The exit code depends on the kind of the error.
fn to_command_error(error: ApplyError) -> anyhow::Error {
    match error {
        ApplyError::Invalid(_) => usage_error(error.to_string()),
        ApplyError::Pending(_) => state_not_reached(win32::ERROR_IO_PENDING, error.to_string()),
        ApplyError::Request(error) => error.into(),
    }
}

/// Formats the differences and the overall result.
fn format_differences(application: &Application<'_>, is_unfinished: bool) -> String {
    let view = &application.first;
    let text = view.to_lines() + &application.restart_advice();
    let is_up_to_date = view.differences.is_empty() && !view.has_deferred_steps();
    if is_up_to_date && view.left_out.is_empty() {
        return text + "The cluster already matches the configuration.\n";
    }

    let summary = if is_up_to_date {
        "The cluster already matches the configuration, except for the items left out.\n"
    } else if !view.accepted {
        "Nothing was changed.\n"
    } else if is_unfinished {
        "The configuration was accepted and is still being applied.\n"
    } else {
        done_message(view)
    };
    format!("{text}\n{summary}")
}

fn done_message(view: &ConfigurationView) -> &'static str {
    if view.left_out.is_empty() { "Done.\n" } else { "Done, except for the items left out.\n" }
}

/// Reads the exports of a Windows cluster and writes a configuration document, an event history or
/// an HTML timeline. Needs no running cluster.
pub(crate) fn import_to_file(options: &Import, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    for file in &options.files {
        refuse_overwriting_input(file, &[&options.output, &options.history, &options.html])?;
    }

    let imported = read_sources(options)?;
    let mut text = format_findings(&imported.findings);

    if let Some(path) = &options.history {
        let line = |event: &import::Event| serde_json::to_string(event).unwrap_or_default() + "\n";
        write_private_file(path, &imported.history.iter().map(line).collect::<String>())?;
        text.push_str(&format!(
            "{} events were written to {}.\n",
            imported.history.len(),
            path.display()
        ));
    }

    if let Some(path) = &options.html {
        let no_events_error =
            || usage_error("none of the files contains events; add the cluster log");
        let history =
            serde_json::to_value(import::log_history(&imported).ok_or_else(no_events_error)?)?;

        let name = imported.document.cluster.name.as_deref().unwrap_or("this cluster");
        let title = format!("What happened on {name}");
        write_private_file(
            path,
            &html::log_page(
                &title,
                &history,
                |time_ms| rfc3339(Time(time_ms)),
                report_assets().as_ref(),
            ),
        )?;
        text.push_str(&format!("The timeline was written to {}.\n", path.display()));
    }

    if let Some(output) = &options.output {
        write_private_file(
            output,
            &imported.document.to_text(Format::from_file_name(&output.to_string_lossy())),
        )?;
        let groups = imported.document.groups.len();
        let resources = imported.document.resources().count();
        text.push_str(&format!(
            "{} nodes, {groups} groups and {resources} resources were written to {}.\n",
            imported.document.nodes.len(),
            output.display()
        ));
    }

    if is_json {
        text = serde_json::to_string_pretty(&imported.findings).unwrap_or_default() + "\n";
    }
    write_text(out, &text).map(|()| 0)
}

/// Imports the exports of a Windows cluster into the running cluster.
pub(crate) async fn import(session: &Session, options: &Import) -> Result<()> {
    let mut imported = read_sources(options)?;
    let nodes = session.client.nodes().await?;
    imported.adapt_to_cluster(&nodes.into_iter().map(|node| node.name).collect::<Vec<_>>());
    if !session.json {
        session.print_text(&format_findings(&imported.findings))?;
    }
    let options = ImportOptions { dry_run: options.dry_run, exact: false };
    let application = Application::begin(&session.client, &imported.document, options).await;
    finish(session, &application.map_err(to_command_error)?).await
}

fn format_findings(findings: &Findings) -> String {
    if findings.rows.is_empty() {
        return String::new();
    }
    let rows = findings
        .rows
        .iter()
        .map(|row| [row.treatment.label().to_owned(), row.subject.clone(), row.reason.clone()]);
    let more = if findings.more == 0 {
        String::new()
    } else {
        format!("... and {} more.\n", findings.more)
    };
    format!("{}{more}\n", output::table(&["Outcome", "Object", "Detail"], rows))
}

fn read_sources(options: &Import) -> Result<Imported> {
    let mut files = Vec::new();
    for path in &options.files {
        files.push((path.display().to_string(), read_file(path)?));
    }
    let sources: Vec<Source<'_>> =
        files.iter().map(|(name, bytes)| Source { name, bytes }).collect();
    import::read_as(&sources, options.rename, options.windows).map_err(into_usage_error)
}

fn read_file(path: &Path) -> Result<Vec<u8>> {
    std::fs::read(path).with_path(path)
}

/// Writes a file that only its owner can read, because private properties may be secrets.
fn write_private_file(path: &Path, text: &str) -> Result<()> {
    wolfden_os::private_files::write_output(path, text).with_path(path)
}
