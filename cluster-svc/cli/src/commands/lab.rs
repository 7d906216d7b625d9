//! `cluster lab`, `cluster stop` and `cluster start`.

use anyhow::Result;
use wolfden_api::codes::win32::ERROR_IO_PENDING;
use wolfden_client::rest::Call;
use wolfden_config::ClientCommand;
use wolfden_history::{Cuts, FaultInForce, NodeStatus};
use wolfden_lab::faults;
use wolfden_sim::fault::{Fault, ServiceFault};
use wolfden_view::Accepted;
use wolfden_view::admin_command::AdminCommand;
use wolfden_view::lab::{LabNodeView, LabView, NewNode, ResetRequest, SiteAction, StartSwitches};
use wolfden_view::lab_client::{ClientKind, ClientOutage, ClientView};
use wolfden_view::states::ProcessState;

use crate::args::{Lab, LabChange};
use crate::error::{invalid_usage, state_not_reached};
use crate::output;
use crate::session::Session;

/// How many seconds `heal` without `--wait` waits for quorum, so that it can report what is still
/// failed.
const QUORUM_WAIT_S: u32 = 30;
/// The longest `?wait=`, in seconds.
const MAX_WAIT_S: u32 = 600;

/// Stop-Cluster: all nodes together.
pub(crate) async fn stop_cluster(session: &Session) -> Result<()> {
    let accepted = session.send_and_wait(session.client.stop_cluster(), session.wait).await?;
    session.print(&accepted, || {
        if session.wait.is_some() && !accepted.pending {
            "The cluster has stopped. Each group will return to the same node at the next start.\n"
        } else {
            "The cluster is stopping. Each group goes offline and will return to the same node at \
             the next start.\n"
        }
        .to_owned()
    })?;
    session.report_verdict(&accepted)
}

/// Start-Cluster: starts the stopped nodes of a lab.
pub(crate) async fn start_cluster(session: &Session) -> Result<()> {
    let accepted = run_command(session, AdminCommand::StartCluster).await?;
    print_verdict(session, &accepted, |_| "Started all nodes.".to_owned()).await
}

pub(crate) async fn run(session: &Session, verb: Lab) -> Result<()> {
    match verb {
        Lab::Show => {
            let response = session.client.lab().await?;
            session.print(&response, || format_lab(&response))
        }
        // Handled before cluster discovery.
        Lab::List => Ok(()),
        Lab::Change(verb) => change(session, verb).await,
        Lab::Remove(node) => {
            send_action(
                session,
                session.client.lab_remove_node(&node.name),
                &format!("Removed {}.", node.name),
            )
            .await
        }
        Lab::Reset { configuration } => {
            let lab =
                session.client.lab_reset(ResetRequest { configuration }).wait(MAX_WAIT_S).await?;
            session.print(&lab, || "The lab was reset.\n".to_owned())
        }
        Lab::Exec { node, command } => exec(session, &node, &command).await,
        Lab::AddDisk => {
            let message = "Attached a spare disk; see `cluster disk list --available`.";
            send_action(session, session.client.lab_add_disk(), message).await
        }
        Lab::Client { resource: Some(resource), client: Some(command), probe } => {
            let command = ClientCommand { resource, command, probe, directory: None };
            super::lab_client::run(session, &command).await
        }
        Lab::Client { .. } => {
            let response = session.client.lab_client().wait(MAX_WAIT_S).await?;
            session.print(&response, || format_client(response.as_ref()))?;
            super::lab_client::judge(session, response).await
        }
        Lab::Site { site, nodes, witness } => place(session, &site, nodes, witness).await,
    }
}

/// Replaces this process with a command on a node.
async fn exec(session: &Session, node: &str, words: &[std::ffi::OsString]) -> Result<()> {
    use std::os::unix::process::CommandExt;

    let lab = session.client.lab().await?;
    let Some(found) = lab.node(node) else {
        let names: Vec<&str> = lab.nodes.iter().map(|node| node.name.as_str()).collect();
        anyhow::bail!("the lab has no node '{node}'; its nodes are {}", names.join(", "));
    };
    anyhow::ensure!(
        wolfden_lab::is_running(std::path::Path::new(&lab.directory)),
        "run this command on the lab's computer, as the user who started the lab"
    );
    anyhow::ensure!(!found.is_halted, "{} is off or frozen; start or thaw it first", found.name);
    let mut command = wolfden_lab::command_on(&lab, &found.name, words)?;
    let error = command.exec();
    anyhow::bail!("cannot run {}: {error}", command.get_program().display())
}

async fn change(session: &Session, verb: LabChange) -> Result<()> {
    match verb {
        LabChange::Add { name, subnets } => {
            let call = session.client.lab_add_node(&NewNode { name, subnets });
            send_and_print(session, call, |lab| {
                let names: Vec<&str> = lab.nodes.iter().map(|node| node.name.as_str()).collect();
                format!("The node has joined. The lab's nodes are {}.", names.join(", "))
            })
            .await
        }
        LabChange::Start { target, rebuild: true } => {
            for name in &target.words {
                let switches = StartSwitches { rebuild: true, ..StartSwitches::default() };
                let call = session.client.lab_start_node(name, switches);
                send_action(session, call, &format!("Rebuilt {name}.")).await?;
            }
            Ok(())
        }
        LabChange::Heal => heal(session).await,
        fault => inject(session, AdminCommand::Lab(fault)).await,
    }
}

/// Undoes all faults, and names what the cluster will not repair by itself for some time.
async fn heal(session: &Session) -> Result<()> {
    let mut accepted = run_command(session, AdminCommand::Lab(LabChange::Heal)).await?;
    let mut problems = std::mem::take(&mut accepted.not_awaited);
    if session.wait.is_none() {
        // Without quorum, the nodes' states of resources are out of date.
        let quorum = session.client.quorum_settled().wait(QUORUM_WAIT_S).await?;
        problems = quorum.not_awaited;
        problems.extend(quorum.waiting_for.iter().map(|item| format!("Still pending: {item}.")));
    }

    let mut message = "Healed.".to_owned();
    if !problems.is_empty() || (session.wait.is_some() && accepted.pending) {
        problems.insert(0, "All connections are restored and all nodes are running.".to_owned());
        message = problems.join("\n");
        if session.json {
            eprintln!("{}", output::escape::escape_text(&message));
        }
    }
    print_verdict(session, &accepted, |_| message).await
}

/// Parses the command as a fault, as a scenario would, and injects the fault into the lab.
async fn inject(session: &Session, command: AdminCommand) -> Result<()> {
    let before = session.client.lab().await?;
    let fault = faults::parse(&before, command.clone()).map_err(invalid_usage)?;
    let accepted = run_command(session, command).await?;

    print_verdict(session, &accepted, |lab| {
        let mut lines = match &fault {
            Fault::Service { kind: ServiceFault::Start, nodes } => nodes
                .iter()
                .map(|name| started_text(lab, name, format!("Started {name}.")))
                .collect(),
            Fault::Service { kind: ServiceFault::Stop, nodes } => {
                let has_stopped = session.wait.is_some() && !accepted.pending;
                let verb = if has_stopped { "Stopped" } else { "Stopping" };
                vec![format!("{verb} {}.", nodes.join(", "))]
            }
            _ => match fault.repair() {
                Some(repair) => {
                    vec![format!("Done: {fault}. To undo: cluster lab {}", repair.shell_words())]
                }
                None => vec![format!("Done: {fault}.")],
            },
        };
        let limitations = lab.limitations.iter().filter(|text| !before.limitations.contains(text));
        lines.extend(limitations.cloned());
        lines.join("\n")
    })
    .await
}

/// Has the lab carry out a command, and with `--wait` waits for its consequences.
async fn run_command(session: &Session, command: AdminCommand) -> Result<Accepted> {
    let call = session.client.lab_run_command(&session.command_body(command));
    session.send_and_wait(call, session.wait).await
}

/// Prints the lab, or a message about it, and then the verdict on a command.
pub(super) async fn print_verdict(
    session: &Session,
    accepted: &Accepted,
    message: impl FnOnce(&LabView) -> String,
) -> Result<()> {
    let lab = LabView { timed_out: accepted.timed_out, ..session.client.lab().await? };
    session.print(&lab, || message(&lab))?;
    session.report_verdict(accepted)
}

/// Assigns nodes to a site, and warns if failure detection becomes slower: the CrossSite settings
/// have the Windows defaults even in a lab.
async fn place(session: &Session, site: &str, nodes: Vec<String>, witness: bool) -> Result<()> {
    let before = session.client.cluster().await.ok();
    let call = session.client.lab_change_site(site, &SiteAction::Place { nodes, witness });
    send_action(session, call, &format!("Updated site {site}.")).await?;

    if let (Some(before), Ok(after)) = (before, session.client.cluster().await)
        && after.detection_ms > before.detection_ms
        && !session.json
    {
        session.print_text(&format!(
            "Between sites, an unresponsive node is detected after {} ms instead of {}. The \
             timeout within a site is unchanged. For the shortest timeout that Windows allows, \
             run: cluster properties CrossSiteDelay=250 CrossSiteThreshold=10",
            after.detection_ms, before.detection_ms
        ))?;
    }
    Ok(())
}

fn format_client(client: Option<&ClientView>) -> String {
    let Some(ClientView {
        group,
        kind,
        target,
        acknowledged,
        lost,
        duplicated,
        unverified,
        outages,
        ..
    }) = client
    else {
        return "This lab has no client. Add a [client] table to its cluster file, or run `cluster \
            demo`.\n"
            .to_owned();
    };

    let mut text = match kind {
        ClientKind::Ledger => format!(
            "Entries in {group} ({target}): {acknowledged} acknowledged, {lost} lost, {duplicated} \
             duplicated, {unverified} not yet verified.\n"
        ),
        ClientKind::Command => format!(
            "Writes to {group} ({target}): {acknowledged} acknowledged, {lost} lost, {unverified} \
             not yet verified.\n"
        ),
        ClientKind::Probe => format!(
            "Requests to {group} ({target}): {acknowledged} answered. The client is a probe, so \
             lost writes are not checked.\n"
        ),
    };
    for ClientOutage { from, to, duration_ms, failed } in outages {
        let end = if to.is_some() { "" } else { " so far" };
        let requests = if *failed == 1 { "request" } else { "requests" };
        text += &format!(
            "No answer for {duration_ms} ms{end} from {from}: {failed} {requests} failed.\n"
        );
    }
    text
}

/// Formats the sites and the distances between them; empty if there are none.
fn format_sites(lab: &LabView) -> String {
    let mut text = String::new();
    for site in &lab.sites {
        let mut members: Vec<&str> = site.nodes.iter().map(String::as_str).collect();
        if site.witness {
            members.push("the witness");
        }
        let members = if members.is_empty() { "nothing".to_owned() } else { members.join(", ") };
        let power = if site.down { " (powered off)" } else { "" };
        text += &format!("Site {}{power}: {members}.\n", site.name);
    }

    for link in &lab.site_links {
        text += &format!("{} <-> {}: {}.\n", link.from, link.to, link.quality);
    }
    text
}

async fn send_action(session: &Session, call: Call<LabView>, message: &str) -> Result<()> {
    send_and_print(session, call, |_| message.to_owned()).await
}

/// Sends a change that `/lab/commands` cannot carry out, and with `--wait` waits for its
/// consequences.
async fn send_and_print(
    session: &Session,
    call: Call<LabView>,
    message: impl FnOnce(&LabView) -> String,
) -> Result<()> {
    let lab = call.wait_if(session.wait.map(|seconds| seconds.min(MAX_WAIT_S))).await?;
    session.print(&lab, || message(&lab))?;
    lab.failure.map_or(Ok(()), |failure| Err(state_not_reached(ERROR_IO_PENDING, failure)))
}

/// The message for a started node: `text`, followed by advice if the node was evicted.
pub(super) fn started_text(lab: &LabView, name: &str, text: String) -> String {
    match lab.is_evicted(name) {
        true => {
            format!(
                "{text} The node was evicted and is not a member. To add it again, run `cluster \
                 lab add {name}`."
            )
        }
        false => text,
    }
}

/// Formats the faults that the lab has injected, each with its undo.
fn format_faults(lab: &LabView) -> String {
    let has_power = |node: &&LabNodeView| {
        !lab.sites.iter().any(|site| site.down && site.nodes.contains(&node.name))
    };
    // A node with a problem gets advice of its own.
    let nodes = lab.nodes.iter().filter(has_power).filter(|node| node.trouble.is_none());
    let mut faults = Vec::from_iter(nodes.filter_map(|node| match node.process {
        ProcessState::Stopped => FaultInForce::of_node(&node.name, NodeStatus::Down),
        ProcessState::Frozen => FaultInForce::of_node(&node.name, NodeStatus::Frozen),
        ProcessState::Running => None,
    }));
    faults.extend(Cuts::from(lab).faults_in_force(None));

    if faults.is_empty() {
        return "No links are cut.\n".to_owned();
    }
    faults.iter().map(super::incidents::format_fault).collect()
}

/// Formats the lab's processes, faults and start errors.
fn format_lab(lab: &LabView) -> String {
    let row = |node: &LabNodeView| {
        let process_id = node.process_id.map(|id| id.to_string()).unwrap_or_default();
        let api_address = node.api_address.clone().unwrap_or_default();
        [
            node.name.clone(),
            node.process.to_string(),
            process_id,
            api_address,
            node.restarts.to_string(),
        ]
    };
    let nodes = output::table(
        &["Name", "Process", "ProcessId", "ApiAddress", "Restarts"],
        lab.nodes.iter().map(row),
    );

    let mut errors = String::new();
    for LabNodeView { name, trouble, needs_rebuild, .. } in &lab.nodes {
        let Some(trouble) = trouble else { continue };
        errors += &format!("{name}: {trouble}.");
        if *needs_rebuild {
            errors +=
                &format!(" Rebuild it from the other nodes: cluster lab start {name} --rebuild");
        }
        errors.push('\n');
    }
    for name in &lab.evicted_nodes {
        errors += &format!("{name} was evicted. To add it again: cluster lab add {name}\n");
    }

    let mut machines = String::new();
    if lab.switch.is_some() {
        machines += "Each node has its own network and host name.\n";
    }
    if !lab.private_folders.is_empty() {
        machines += &format!(
            "Each node keeps its changes to {} in {}/NODE/files.\n",
            lab.private_folders.join(", "),
            lab.directory
        );
        machines.extend(lab.shared_folders.iter().map(|text| format!("But {text}.\n")));
    }
    if !lab.services.is_empty() {
        machines += &format!("Services of every node: {}.\n", lab.services.join(", "));
    }

    format!(
        "{nodes}\n{machines}{}{}{errors}The lab's files are in {}\n",
        format_sites(lab),
        format_faults(lab),
        lab.directory
    )
}
