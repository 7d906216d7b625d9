//! `cluster lab client RESOURCE --client COMMAND`: the user's own client judges failovers.
//!
//! The client runs in this process rather than in the lab, so it has the user's folder and
//! environment.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use wolfden_config::ClientCommand;
use wolfden_lab::disk_use::{self, DiskUse, Placement};
use wolfden_lab::{MovedData, PropertiesError};
use wolfden_os::searchable_dirs;
use wolfden_project::client::{Client, describe_write_while_offline};
use wolfden_project::data_location::judge_shared_files;
use wolfden_project::gaps::{self, Unchecked};
use wolfden_project::shared_computer;
use wolfden_view::lab_client::{ClientKind, ClientView};

use crate::error::CliError;
use crate::session::Session;

const INTERVAL: Duration = Duration::from_millis(50);
/// A cluster that does not answer must not delay the client, which measures the outage.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(50);

#[derive(Default, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Summary {
    acknowledged: usize,
    /// The numbers that were acknowledged, and were missing in a later read.
    lost: BTreeSet<u64>,
    /// The time from the last answer before each outage to the first answer after it.
    outages_ms: Vec<u128>,
}

pub(super) async fn run(session: &Session, command: &ClientCommand) -> Result<()> {
    let resource = &command.resource;
    let properties = match wolfden_lab::client_properties(&session.client, resource).await {
        // The exit code depends on the kind of the cluster's error.
        Err(PropertiesError::Cluster(error)) => return Err(error.into()),
        result => result?,
    };
    let view = session.client.resource(resource).await?;
    let began = session.client.history().await?.to;
    let disks = wolfden_lab::client_disks(&session.client, resource).await.unwrap_or_default();
    let mut placement = Placement { owner: view.owner_node, disks };
    let mut disk_use = DiskUse::new(command);
    disk_use.before_write(&placement);
    let client = Client::connect(command, &properties)
        .with_context(|| format!("the client's first request to {resource} failed"))?;
    disk_use.after_acknowledgement();

    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let report = |line: &str| if session.json { Ok(()) } else { session.print_text(line) };
    report("The client is running. Cause a failover, and then press Ctrl+C.")?;

    let look_up = async || {
        let view = timeout(LOOKUP_TIMEOUT, session.client.resource(resource).into_future()).await;
        view.ok()?.ok()
    };
    let is_offline = async || match look_up().await {
        Some(view) => wolfden_lab::offline_ms(&session.client, &view).await.is_some(),
        None => false,
    };
    let mut has_written_while_offline = false;
    let mut summary = Summary::default();
    let mut last_answer = Instant::now();
    let mut is_interrupted = false;
    let mut is_last = false;
    while !is_last {
        is_last = tokio::select! {
            _ = interrupt.recv() => true,
            _ = terminate.recv() => true,
            () = tokio::time::sleep(INTERVAL) => false,
        };

        let must_read = is_interrupted || is_last;
        let was_offline = !has_written_while_offline && !client.is_probe() && is_offline().await;
        if !disk_use.is_cleared()
            && let Some(view) = look_up().await
        {
            placement.owner = view.owner_node;
        }
        disk_use.before_write(&placement);
        let client = client.clone();
        let attempt = spawn_blocking(move || {
            client.request()?;
            if must_read { client.lost_writes() } else { Ok(BTreeSet::new()) }
        });
        match attempt.await? {
            Ok(lost) => {
                disk_use.after_acknowledgement();
                summary.lost.extend(lost);
                if was_offline && is_offline().await {
                    has_written_while_offline = true;
                    eprintln!("warning: {}", describe_write_while_offline(resource));
                }
                if std::mem::take(&mut is_interrupted) {
                    let outage_ms = last_answer.elapsed().as_millis();
                    summary.outages_ms.push(outage_ms);
                    report(&format!("The service is back after {outage_ms} ms."))?;
                }
                last_answer = Instant::now();
            }
            Err(_) if is_interrupted => {}
            Err(error) => {
                is_interrupted = true;
                report(&format!("No answer: {error}"))?;
            }
        }
    }

    summary.acknowledged = client.acknowledged();
    session.print(&summary, || {
        if client.is_probe() {
            "The client is a probe, so lost writes were not checked.".to_owned()
        } else {
            format!("Writes: {} acknowledged, {} lost.", summary.acknowledged, summary.lost.len())
        }
    })?;
    check_data(session, &view.owner_group, !summary.lost.is_empty()).await?;
    ensure!(!is_interrupted, "{resource} does not answer, so its last writes were not checked");
    wolfden_lab::check_disk_use(&session.client, &mut disk_use).await?;
    let with_data = (!command.probe).then_some(resource.as_str());
    check_gaps(session, &view.owner_group, with_data, began).await
}

/// The verdict on what the lab's own client has seen.
pub(super) async fn judge(session: &Session, client: Option<ClientView>) -> Result<()> {
    let Some(ClientView { group, lost, error, data_not_on_disk, acknowledged, kind, .. }) = client
    else {
        let advice = "add a [client] table to its file, or use `cluster lab client RESOURCE --client COMMAND`";
        bail!(CliError::Unjudged(format!(
            "could not judge the lab, which has no client; {advice}"
        )));
    };
    check_data(session, &group, lost > 0).await?;
    if let Some(finding) = data_not_on_disk {
        bail!(finding);
    }
    if let Some(error) = error {
        bail!("the client's latest request failed: {error}");
    }
    if acknowledged == 0 {
        bail!(CliError::Unjudged(format!("could not judge {group}, which has not answered yet")));
    }
    let file = session.client.lab().await.ok().map(|lab| PathBuf::from(lab.directory));
    let command = file.and_then(|directory| wolfden_lab::stored_client(&directory));
    let with_data = command.filter(|_| kind == ClientKind::Command).map(|command| command.resource);
    check_gaps(session, &group, with_data.as_deref(), 0).await
}

/// Fails if the nodes have had more in common than real ones, in a way that has mattered since this
/// time of the history. `with_data` is the resource of a client that stores data.
async fn check_gaps(
    session: &Session,
    group: &str,
    with_data: Option<&str>,
    since: u64,
) -> Result<()> {
    let Ok(lab) = session.client.lab().await else { return Ok(()) };
    let cut = wolfden_lab::cut_between_programs(&session.client, Some(group), since).await?;
    // The lab may run on another computer, or under another account.
    let accepted = wolfden_lab::accepted_findings(Path::new(&lab.directory)).unwrap_or_default();
    let problems = lab.network_problems.iter().map(|text| gaps::judge_network(text, &accepted));
    let mut found: Vec<Unchecked> = problems.chain(cut.map(|cut| cut.judge(&accepted))).collect();
    if let Some(resource) = with_data
        && let Some(MovedData::WithSharedFiles(reason)) =
            wolfden_lab::moved_data(&session.client, group, resource, since).await?
    {
        found.push(judge_shared_files(&reason, &accepted));
    }
    for unchecked in found {
        match unchecked {
            Unchecked::Note(text) => eprintln!("Not checked: {text}."),
            Unchecked::Gap(text) => bail!(CliError::Unjudged(text)),
        }
    }
    Ok(())
}

/// Fails if the role `group` has lost writes, and warns of data that a real failover may lose.
async fn check_data(session: &Session, group: &str, has_lost: bool) -> Result<()> {
    let lab = session.client.lab().await.ok().filter(|lab| lab.switch.is_none());
    let directory = lab.map(|lab| PathBuf::from(lab.directory));
    let disks = directory.as_deref().map(wolfden_lab::disks_of).unwrap_or_default();
    if let Some(text) = shared_computer::data_named_after_host(disks) {
        eprintln!("warning: {text}");
    }
    if has_lost {
        let advice = describe_unreachable_disk(session, group).await;
        bail!(
            "{group} has lost acknowledged writes. `cluster events --why` lists the failovers.{}",
            advice.unwrap_or_default()
        );
    }
    Ok(())
}

/// Advice for a role with an empty disk that its server may have been unable to reach.
async fn describe_unreachable_disk(session: &Session, group: &str) -> Option<String> {
    let mut resources = session.client.resources().await.ok()?;
    resources.retain(|resource| resource.owner_group == group);
    let is_in_group = |name: &String| resources.iter().any(|resource| resource.name == *name);
    let mut disks = session.client.disks().await.ok()?;
    disks.retain(|disk| disk.resource.as_ref().is_some_and(is_in_group));

    let empty_disk =
        disks.iter().map(|disk| Path::new(&disk.path)).find(|path| disk_use::is_empty(path))?;
    let folder = searchable_dirs::private_ancestor(empty_disk)?;
    Some(format!(
        " The role's disk is empty. Other accounts cannot enter {}, so a server that runs under \
         another account cannot reach its disk. For such a server, start the lab with --dir in a \
         folder that the account can enter.",
        folder.display()
    ))
}
