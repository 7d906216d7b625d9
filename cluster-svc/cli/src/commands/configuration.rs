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
use wolfden_api::names::same;
use wolfden_client::rest::ImportOptions;
use wolfden_config::{Document, Findings, Format};
use wolfden_import::{Imported, Privacy, Source};
use wolfden_lab::{Application, ApplyError, Edit, LabFile, LabRecord, SourceFile, UpdateError};
use wolfden_project::cluster_file::{self, ClusterFile};
use wolfden_view::{ConfigurationView, rfc3339};

use crate::args::{Apply, Common, Export, Import};
use crate::error::{
    PathContext, into_usage_error, refuse_overwriting_input, state_not_reached, usage_error,
};
use crate::generated_files::{self, Origin};
use crate::lab_choice;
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

    let mut document = Document::parse(&text)?;
    let stated = session.lab().map(|lab| wolfden_lab::stated_secrets(Path::new(&lab.dir)));
    let omitted = document.omit_secrets(&stated.transpose()?.unwrap_or_default());

    match &options.file {
        Some(file) => {
            cluster_file::make_paths_relative(&mut document, file);
            let origin = Origin::Export { cluster_id: &session.client.cluster().await?.id };
            generated_files::write(file, &document.to_text(Format::detect(&text)), origin)?;
            session.print_text(&format!("Written to {}.\n", file.display()))?;
        }
        None => session.print_text(&document.to_text(Format::detect(&text)))?,
    }
    for value in omitted {
        eprintln!("{}", output::escape::escape_text(&format!("Omitted as a secret: {value}")));
    }
    Ok(())
}

/// `cluster apply` for the cluster that the user has named.
pub(crate) async fn apply(session: &Session, options: &Apply) -> Result<()> {
    apply_file(session, read_own_format(&options.file)?, options, true).await
}

/// `cluster apply` without `--cluster`. It prefers the file's own lab, and then the lab with the name
/// that the file states.
pub(crate) async fn apply_to_default(common: &Common, options: &Apply) -> Result<()> {
    let file = read_own_format(&options.file)?;
    let name = file.document.cluster.name.as_deref();
    let has_name = |lab: &LabRecord| name.is_some_and(|name| same(name, &lab.name));
    let own = lab_choice::labs_whose_file(|source| source.is(&file));
    let mut labs: Vec<LabRecord> = own.iter().filter_map(|lab| lab.running.clone()).collect();
    labs.sort_by_key(|lab| !has_name(lab));
    if own.is_empty() {
        labs.extend(wolfden_lab::running_labs().into_iter().filter(has_name));
    }

    let endpoint = labs.into_iter().next().map(|lab| lab.url);
    if endpoint.is_none() && !own.is_empty() {
        return Err(usage_error(
            "the lab of this file is not running. Run `cluster up FILE` to start the lab and apply \
             the file, or choose another cluster with --cluster.",
        ));
    }

    let common = Common { endpoint, ..common.clone() };
    crate::with_session(&common, async |session| apply_file(session, file, options, false).await)
        .await
}

fn read_own_format(path: &Path) -> Result<ClusterFile> {
    let file = ClusterFile::read(path, None)?;
    if file.is_foreign {
        bail!("{}: this file is a Windows cluster export; use `cluster import`", path.display());
    }
    Ok(file)
}

/// `is_named` says whether the user has chosen the cluster.
async fn apply_file(
    session: &Session,
    file: ClusterFile,
    options: &Apply,
    is_named: bool,
) -> Result<()> {
    let lab = session.lab();
    let own = match &lab {
        Some(lab) => as_file_of(lab, &file, is_named)?,
        None => None,
    };
    let (mut document, mut problems) = file.with_absolute_paths();
    problems.retain(|_| own.is_none());
    // Outside a lab, a file that is missing here may exist on the cluster's machines.
    if !problems.is_empty() && lab.is_some() {
        return Err(file.error(&problems).into());
    }
    for warning in file.warnings() {
        eprintln!("{warning}");
    }

    let directory = lab.as_ref().map(|lab| Path::new(&lab.dir));
    let mut edit = None;
    if let Some((own, directory)) = own.as_ref().zip(directory) {
        if !options.dry_run {
            let report = own.follow_move(&session.client, directory).await;
            eprint!("{}", report.map_err(update_error)?);
        }
        let compared = own.compare(&session.client, directory, options.exact).await;
        document = edit.insert(compared.map_err(update_error)?).document.clone();
    }
    let kept_name =
        lab.as_ref().filter(|_| !is_named).and_then(|lab| keep_name(&mut document, &lab.name));

    let options = ImportOptions { dry_run: options.dry_run, exact: options.exact };
    let mut application = match Application::begin(&session.client, &document, options).await {
        Err(ApplyError::Invalid(problems)) => return Err(file.error(&problems).into()),
        result => result.map_err(to_command_error)?,
    };
    application.first.left_out.extend(kept_name);
    application.first.left_out.extend(edit.as_ref().and_then(|edit| edit.remark.clone()));
    if let Some(directory) = directory.filter(|_| edit.is_none() && !options.dry_run) {
        wolfden_lab::remember_secrets(directory, &document)?;
    }
    finish(session, &application, edit.filter(|_| !options.dry_run)).await
}

/// The file with the options that the lab was created with, if the lab belongs to it. A lab whose file
/// is gone adopts a whole cluster's file, if the user names that lab.
///
/// # Errors
/// The lab belongs to another file, and neither the user nor this file names it.
fn as_file_of(lab: &LabRecord, file: &ClusterFile, is_named: bool) -> Result<Option<LabFile>> {
    let Some(source) = SourceFile::load(Path::new(&lab.dir))? else { return Ok(None) };
    if source.is(file) {
        return Ok(Some(LabFile::new(file.clone(), source.overrides)?));
    }
    if is_named && !source.path.exists() {
        return Ok(LabFile::new(file.clone(), source.overrides).ok());
    }

    let states_name = file.document.cluster.name.as_ref().is_some_and(|name| same(name, &lab.name));
    if is_named || states_name {
        return Ok(None);
    }
    Err(usage_error(format!(
        "the lab {0} belongs to {1}, so nothing was changed. To change that lab with this file, add \
         `--cluster {0}`.",
        lab.name,
        source.path.display()
    )))
}

/// Makes the document keep the cluster's name. Returns a line for the user if it had another.
fn keep_name(document: &mut Document, name: &str) -> Option<String> {
    let stated = document.cluster.name.take().filter(|stated| !same(stated, name))?;
    // An export has the cluster's name in its name resource too.
    let resources = document.groups.iter_mut().flat_map(|group| &mut group.resources);
    for resource in resources.filter(|resource| resource.class().is_name()) {
        if resource.text("Name").is_some_and(|own| same(own, &stated)) {
            resource.parameters.retain(|key, _| !same(key, "Name") && !same(key, "DnsName"));
        }
    }
    Some(format!(
        "the cluster: its name stays {name}; to rename it to {stated}, add `--cluster {name}`"
    ))
}

/// Prints the differences, and makes the deferred changes. With `--wait`, also waits for the
/// consequences of all changes.
async fn finish(
    session: &Session,
    application: &Application<'_>,
    edit: Option<Edit<'_>>,
) -> Result<()> {
    let mut view = application.first.clone();
    // The first token knows what was pending before any of the changes.
    let wait_token = view.wait_token.take().filter(|_| session.wait.is_some());
    let is_unfinished = view.accepted
        && (view.has_deferred_steps() || (wait_token.is_some() && !view.differences.is_empty()));
    session.print(&view, || format_differences(application, is_unfinished))?;

    let deadline =
        Instant::now() + Duration::from_secs(session.wait.unwrap_or(DEFAULT_WAIT_S).into());
    application.finish(deadline).await.map_err(to_command_error)?;
    // The lab has the file now, even if one of its roles is about to fail.
    if let Some(edit) = edit {
        let report = edit.complete(&session.client).await.map_err(update_error)?;
        if session.json {
            eprint!("{report}");
        } else {
            session.print_text(&report)?;
        }
    }
    if !is_unfinished {
        return Ok(());
    }

    if let Some(token) = wait_token {
        session.report_verdict(&session.continue_wait(&token, deadline).await?)?;
    }
    if session.json { Ok(()) } else { session.print_text(done_message(&view)) }
}

/// The exit code depends on the kind of the error.
pub(crate) fn update_error(error: UpdateError) -> anyhow::Error {
    match error {
        UpdateError::File(error) => error.into(),
        UpdateError::Apply(error) => to_command_error(error),
        UpdateError::Folder(error) => error.into(),
    }
}

fn to_command_error(error: ApplyError) -> anyhow::Error {
    match error {
        ApplyError::Invalid(_) => usage_error(error.to_string()),
        ApplyError::Pending(_) => state_not_reached(win32::ERROR_IO_PENDING, error.to_string()),
        ApplyError::Unreadable(_) => error.into(),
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
        let line =
            |event: &wolfden_import::Event| serde_json::to_string(event).unwrap_or_default() + "\n";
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
        let history = serde_json::to_value(
            wolfden_import::log_history(&imported).ok_or_else(no_events_error)?,
        )?;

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
        let format = Format::from_file_name(&output.to_string_lossy());
        generated_files::write(output, &imported.document.to_text(format), Origin::Import)?;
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
    finish(session, &application.map_err(to_command_error)?, None).await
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
        let bytes = wolfden_text::read_bytes(path, |_| wolfden_import::MAX_FILE_BYTES);
        files.push((path.display().to_string(), bytes.with_path(path)?));
    }
    let sources: Vec<Source<'_>> =
        files.iter().map(|(name, bytes)| Source { name, bytes }).collect();
    let privacy = match (options.rename, options.keep_private_text) {
        (true, _) => Privacy::Renamed,
        (false, true) => Privacy::KeepText,
        (false, false) => Privacy::HarmlessOnly,
    };
    wolfden_import::read_as(&sources, privacy, options.windows).map_err(into_usage_error)
}

/// Writes a file that only its owner can read, because private properties may be secrets.
fn write_private_file(path: &Path, text: &str) -> Result<()> {
    wolfden_os::private_files::write_output(path, text).with_path(path)
}
