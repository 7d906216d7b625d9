//! `cluster export`, `cluster apply` and `cluster import`.
//!
//! `cluster-config` interprets the document. Applying it takes several requests if something must settle in between: a
//! resource must be offline before it is deleted, a witness online before it votes.

use std::io::Write;
use std::path::Path;
use std::time::{Duration, Instant};

use cluster_config::import::{self, Imported, Source};
use cluster_config::{Document, Findings, Format};
use cluster_doors::api::configuration::{ConfigurationView, DifferenceView, WantedQuorum};
use cluster_doors::api::refused::RefusalView;
use cluster_engine::state::ClusterState;
use cluster_engine::{Time, code};
use cluster_sim::report::html;
use cluster_view::{NodeView, ResourceView, rfc3339};
use reqwest::Method;
use serde_json::json;

use super::args::{Apply, Export, Import};
use super::client::Ask;
use super::output;
use super::scenario::{drawing, say};
use super::session::{IO_PENDING, Session};
use super::trouble::Trouble;

/// How long everything may take to come to rest when nothing else is said.
const PATIENCE_S: u32 = 60;
/// The pause between two looks.
const LOOK_AGAIN: Duration = Duration::from_millis(300);

pub(super) async fn export(session: &Session, given: &Export) -> Result<(), Trouble> {
    let by_name = given.file.as_ref().map(|file| Format::of_name(&file.to_string_lossy()));
    let format = match by_name.unwrap_or(if session.json { Format::Json } else { Format::Toml }) {
        Format::Toml => "toml",
        Format::Json => "json",
    };
    let text = session.client.ask_text(Ask::new(Method::GET, ["configuration"]).query("format", format)).await?;
    match &given.file {
        Some(file) => {
            write(file, &text)?;
            session.say(&format!("Written to {}.\n", file.display()))
        }
        None => session.say(&text),
    }
}

pub(super) async fn apply(session: &Session, given: &Apply) -> Result<(), Trouble> {
    let document = document(&given.file)?;
    carry_out(session, &document, given.dry_run, given.exact).await
}

/// Has the cluster made as the document says, and tells the first difference; then does what had to wait.
async fn carry_out(session: &Session, document: &Document, is_trial: bool, exact: bool) -> Result<(), Trouble> {
    let flag = |is_set: bool| is_set.then_some("true");
    let text = document.write(Format::Json);
    let ask = || {
        let ask = Ask::new(Method::PUT, ["configuration"]).text(text.clone());
        ask.maybe("dry_run", flag(is_trial)).maybe("exact", flag(exact))
    };
    let first = session.client.ask(ask()).await?;
    let mut view: ConfigurationView = session.read(&first)?;
    session.print(&first, || Ok(report(&view)))?;
    if is_trial && !view.problems.is_empty() {
        return Err(Trouble::Argument("part of the document cannot be applied; nothing would be changed".to_owned()));
    }
    if is_trial || !waits(&view) {
        return Ok(());
    }
    let end = Instant::now() + Duration::from_secs(session.wait.unwrap_or(PATIENCE_S).into());
    while waits(&view) {
        if Instant::now() > end {
            let left = if view.later.is_empty() { "the choice of quorum".to_owned() } else { view.later.join("; ") };
            let message = format!("it was accepted, and some of it still waits: {left}");
            return Err(Trouble::Unreached { code: IO_PENDING, message });
        }
        if let Some(quorum) = &view.quorum {
            choose(session, quorum).await?;
        }
        tokio::time::sleep(LOOK_AGAIN).await;
        view = session.read(&session.client.ask(ask()).await.map_err(of_the_rest)?)?;
    }
    if session.json { Ok(()) } else { session.say(done(&view)) }
}

/// Does something have to come to rest before the cluster is as the document says?
fn waits(view: &ConfigurationView) -> bool {
    !view.later.is_empty() || view.quorum.is_some()
}

/// What comes first was accepted all the same.
fn of_the_rest(trouble: Trouble) -> Trouble {
    match trouble {
        Trouble::Refused(refusal) => {
            let message = format!("A part of it is done, and the rest was refused. {}", refusal.message);
            Trouble::Refused(RefusalView { message, ..refusal })
        }
        other => other,
    }
}

/// Chooses the quorum as soon as its witness is online, and sees to it that it comes.
async fn choose(session: &Session, quorum: &WantedQuorum) -> Result<(), Trouble> {
    if let Some(name) = &quorum.quorum_resource {
        let witness: ResourceView = session.read(&session.get(&["resources", name]).await?)?;
        match witness.state.as_str() {
            "Online" => {}
            "Offline" => {
                let online = Ask::new(Method::POST, ["resources", name.as_str(), "online"]);
                return session.client.ask(online).await.map(drop);
            }
            "Failed" => {
                let message = format!("the witness '{name}' does not come online; quorum stays as it is");
                return Err(Trouble::Unreached { code: code::ERROR_QUORUM_RESOURCE_ONLINE_FAILED, message });
            }
            // On its way.
            _ => return Ok(()),
        }
    }
    let body = json!({ "QuorumType": quorum.quorum_type, "QuorumResource": quorum.quorum_resource });
    session.settled(Ask::new(Method::PUT, ["quorum"]).json(body), Some(PATIENCE_S)).await.map(drop)
}

/// What differs, as people read it.
fn report(view: &ConfigurationView) -> String {
    let mut text = String::new();
    for DifferenceView { sign, object, details } in &view.differences {
        match details.as_slice() {
            [] => text.push_str(&format!("{sign} {object}\n")),
            [one] => text.push_str(&format!("{sign} {object}: {one}\n")),
            all => text.push_str(&format!("{sign} {object}\n    {}\n", all.join("\n    "))),
        }
    }
    let listed = [("Later", &view.later), ("Left out", &view.left_out), ("Cannot be applied", &view.problems)];
    for (word, rows) in listed {
        rows.iter().for_each(|row| text.push_str(&format!("{word}: {row}\n")));
    }
    let is_as_it_says = view.differences.is_empty() && view.problems.is_empty() && !waits(view);
    let end = match (is_as_it_says, view.accepted) {
        (true, _) if view.left_out.is_empty() => return text + "The cluster is as the document says.\n",
        (true, _) => "Apart from what is left out, the cluster is as the document says.\n",
        (false, false) => "Nothing was changed.\n",
        (false, true) if waits(view) => "It was accepted, and is still in progress.\n",
        (false, true) => done(view),
    };
    format!("{text}\n{end}")
}

fn done(view: &ConfigurationView) -> &'static str {
    if view.left_out.is_empty() { "Done.\n" } else { "Done, apart from what is left out.\n" }
}

/// Reads what a real cluster gives, and writes it as a document, what happened there as events, or both. No cluster is needed.
pub(super) fn import_to_file(given: &Import, is_json: bool, out: &mut dyn Write) -> Result<u8, Trouble> {
    let imported = read(given)?;
    let mut text = told(&imported.findings);
    if let Some(path) = &given.history {
        let line = |event: &import::Event| serde_json::to_string(event).unwrap_or_default() + "\n";
        write(path, &imported.history.iter().map(line).collect::<String>())?;
        text.push_str(&format!("{} events were written to {}.\n", imported.history.len(), path.display()));
    }
    if let Some(path) = &given.html {
        let nothing = || Trouble::Argument("none of the files contains events; add the cluster log".to_owned());
        let past = import::past(&imported).ok_or_else(nothing)?;
        let name = imported.document.cluster.name.as_deref().unwrap_or("this cluster");
        let title = format!("What happened on {name}");
        write(path, &html::log(&title, &past, |at| rfc3339(Time(at)), drawing().as_ref()))?;
        text.push_str(&format!("What happened is drawn in {}.\n", path.display()));
    }
    if let Some(output) = &given.output {
        write(output, &imported.document.write(Format::of_name(&output.to_string_lossy())))?;
        let (groups, resources) = (imported.document.groups.len(), imported.document.resources().count());
        text.push_str(&format!(
            "{} nodes, {groups} groups and {resources} resources were written to {}.\n",
            imported.document.nodes.len(),
            output.display()
        ));
    }
    if is_json {
        text = serde_json::to_string_pretty(&imported.findings).unwrap_or_default() + "\n";
    }
    say(out, &text).map(|()| 0)
}

/// The same, into the running cluster.
pub(super) async fn import(session: &Session, given: &Import) -> Result<(), Trouble> {
    let mut imported = read(given)?;
    let nodes: Vec<NodeView> = session.read(&session.get(&["nodes"]).await?)?;
    imported.settle_in(&nodes.into_iter().map(|node| node.name).collect::<Vec<_>>());
    if !session.json {
        session.say(&told(&imported.findings))?;
    }
    carry_out(session, &imported.document, given.dry_run, false).await
}

fn told(findings: &Findings) -> String {
    if findings.rows.is_empty() {
        return String::new();
    }
    let rows = findings.rows.iter().map(|row| [row.mark.word().to_owned(), row.what.clone(), row.why.clone()]);
    let more = if findings.more == 0 { String::new() } else { format!("... and {} more.\n", findings.more) };
    format!("{}{more}\n", output::table(&["Outcome", "Object", "Detail"], rows))
}

fn read(given: &Import) -> Result<Imported, Trouble> {
    let mut files = Vec::new();
    for path in &given.files {
        files.push((path.display().to_string(), bytes(path)?));
    }
    let sources: Vec<Source<'_>> = files.iter().map(|(name, bytes)| Source { name, bytes }).collect();
    import::read(&sources, given.rename).map_err(|error| Trouble::Argument(error.to_string()))
}

/// The cluster that a file describes: a document, or what a real cluster gives. `None`: the file is neither.
pub(super) fn cluster_in(path: &Path) -> Result<Option<ClusterState>, Trouble> {
    let bytes = bytes(path)?;
    let trouble = |why: String| Trouble::File { path: path.to_owned(), why };
    let document = if import::is_foreign(&bytes) {
        let name = path.display().to_string();
        import::read(&[Source { name: &name, bytes: &bytes }], false)
            .map_err(|error| trouble(error.to_string()))?
            .document
    } else {
        let is_document = path.extension().is_some_and(|ending| ending == "toml" || ending == "json");
        match is_document {
            true => document(path)?,
            false => return Ok(None),
        }
    };
    let problems =
        |all: Vec<cluster_config::Problem>| trouble(all.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "));
    cluster_config::cluster_of(&document).map(Some).map_err(problems)
}

fn document(path: &Path) -> Result<Document, Trouble> {
    let trouble = |why: String| Trouble::File { path: path.to_owned(), why };
    let bytes = bytes(path)?;
    if import::is_foreign(&bytes) {
        return Err(trouble("this comes from a real cluster; use `cluster import`".to_owned()));
    }
    let text = String::from_utf8(bytes).map_err(|_| trouble("this is not UTF-8 text".to_owned()))?;
    Document::read(&text).map_err(|error| trouble(error.to_string()))
}

fn bytes(path: &Path) -> Result<Vec<u8>, Trouble> {
    std::fs::read(path).map_err(|error| Trouble::File { path: path.to_owned(), why: error.to_string() })
}

/// A configuration is for its owner alone: private properties may be secrets.
fn write(path: &Path, text: &str) -> Result<(), Trouble> {
    let written = clusres::private::replace(path, text);
    written.map_err(|error| Trouble::File { path: path.to_owned(), why: error.to_string() })
}
