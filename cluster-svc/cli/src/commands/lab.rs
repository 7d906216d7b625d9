//! `cluster lab`, `cluster stop` and `cluster start`.

use std::time::Duration;

use anyhow::Result;
use cluster_api::codes::win32;
use cluster_api::link::LinkQuality;
use cluster_client::rest::{Call, NodeAction};
use cluster_view::lab::{
    CableChange, KillRequest, LabNodeView, LabView, LinkChange, LinkView, NewNode, SiteAction, SiteView, StartSwitches,
    StorageChange,
};
use cluster_view::lab_client::{ClientOutage, ClientView};

use crate::args::{Cables, Lab, Site, SiteLink, SitePair};
use crate::error::state_not_reached;
use crate::output;
use crate::session::Session;

/// Interval of polling whether the cluster has stopped.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The longest `?wait=`, in seconds.
const MAX_WAIT_S: u32 = 600;

/// Stop-Cluster: all nodes together.
pub(crate) async fn stop_cluster(session: &Session) -> Result<()> {
    let response = session.client.stop_cluster().await?;
    session.print(&response, || {
        "The cluster is stopping: every group goes offline where it is, and is there again after the next start.\n"
            .into()
    })?;
    let Some(seconds) = session.wait else { return Ok(()) };
    // The cluster has stopped when no node responds; in a lab, when they can be started again.
    let is_busy = |lab: LabView| lab.nodes.iter().any(|node| node.is_running() && !lab.is_evicted(&node.name));
    let stopped = tokio::time::timeout(Duration::from_secs(u64::from(seconds)), async {
        while session.client.cluster().await.is_ok() || session.client.lab().await.is_ok_and(is_busy) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    });
    stopped.await.map_err(|_| {
        let message = format!("it was accepted, but has not stopped in {seconds} seconds; the operation continues");
        state_not_reached(win32::ERROR_TIMEOUT, message)
    })
}

/// Start-Cluster: starts the stopped nodes of a lab.
pub(crate) async fn start_cluster(session: &Session) -> Result<()> {
    send_action(session, session.client.lab_start_all(), "All nodes are started.").await
}

pub(crate) async fn run(session: &Session, verb: Lab) -> Result<()> {
    match verb {
        Lab::Show => {
            let response = session.client.lab().await?;
            session.print(&response, || format_lab(&response))
        }
        // Handled before cluster discovery.
        Lab::List => Ok(()),
        Lab::Add { name, subnets } => {
            let call = session.client.lab_add_node(&NewNode { name, subnets });
            let names = |lab: &LabView| lab.nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>().join(", ");
            send_and_print(session, call, |lab| format!("It has joined. The lab's nodes are {}.", names(lab))).await
        }
        Lab::Remove(node) => {
            send_action(session, session.client.lab_remove_node(&node.name), &format!("Removed {}.", node.name)).await
        }
        Lab::AddDisk => {
            let message = "A spare disk is attached; see `cluster disk list --available`.";
            send_action(session, session.client.lab_add_disk(), message).await
        }
        Lab::Client => {
            let response = session.client.lab_client().await?;
            session.print(&response, || format_client(response.as_ref()))
        }
        Lab::Kill { nodes } => kill(session, &nodes).await,
        Lab::Freeze(node) => node_action(session, &node.name, NodeAction::Freeze, "Froze").await,
        Lab::Thaw(node) => node_action(session, &node.name, NodeAction::Thaw, "Thawed").await,
        Lab::Start { nodes, rebuild } => start(session, &nodes, rebuild).await,
        Lab::Stop(node) => node_action(session, &node.name, NodeAction::Stop, "Stopping").await,
        Lab::Cut { from, to, one_way, network } => set_link(session, &from, &to, true, !one_way, network).await,
        Lab::Unplug(cables) => set_cables(session, cables, true).await,
        Lab::Plug(cables) => set_cables(session, cables, false).await,
        Lab::CutStorage(node) => set_storage_path(session, &node.name, true).await,
        Lab::RestoreStorage(node) => set_storage_path(session, &node.name, false).await,
        Lab::Site { site, nodes, witness } => place(session, &site, nodes, witness).await,
        Lab::Link(SiteLink { site, other, latency_ms, jitter_ms, loss_ppm }) => {
            let quality = LinkQuality { latency_ms, jitter_ms, loss_ppm };
            change_site(session, &site, SiteAction::Link { to: other, quality }).await
        }
        Lab::KillSite(Site { site }) => change_site(session, &site, SiteAction::Kill).await,
        Lab::StartSite(Site { site }) => change_site(session, &site, SiteAction::Start).await,
        Lab::CutSite(SitePair { site, other }) => {
            change_site(session, &site, SiteAction::Cut { to: other, cut: true }).await
        }
        Lab::RestoreSite(SitePair { site, other }) => {
            change_site(session, &site, SiteAction::Cut { to: other, cut: false }).await
        }
        Lab::Heal { from: Some(from), to: Some(to) } => set_link(session, &from, &to, false, true, None).await,
        Lab::Heal { .. } => send_action(session, session.client.lab_heal(), "Healed.").await,
    }
}

/// With `--wait` only the last is waited for: those before it may need it for a quorum.
async fn start(session: &Session, nodes: &[String], rebuild: bool) -> Result<()> {
    for (position, name) in nodes.iter().enumerate() {
        let call = session.client.lab_start_node(name, StartSwitches { rebuild, ..StartSwitches::default() });
        let message = |lab: &LabView| match rebuild {
            true => format!("Rebuilt {name}."),
            false => started_text(lab, name, format!("Started {name}.")),
        };
        if position + 1 == nodes.len() {
            return send_and_print(session, call, message).await;
        }
        let lab = call.await?;
        session.print(&lab, || message(&lab))?;
    }
    Ok(())
}

/// Kills the nodes concurrently: one at a time, dynamic quorum would adjust the votes in between and the cluster would
/// survive.
async fn kill(session: &Session, nodes: &[String]) -> Result<()> {
    let message = format!("Killed {}. To undo: cluster lab start {}", nodes.join(", "), nodes.join(" "));
    send_action(session, session.client.lab_kill(&KillRequest { nodes: nodes.to_vec() }), &message).await
}

async fn node_action(session: &Session, node: &str, action: NodeAction, past_tense: &str) -> Result<()> {
    send_action(session, session.client.lab_node_action(node, action), &format!("{past_tense} {node}.")).await
}

async fn set_link(
    session: &Session,
    from: &str,
    to: &str,
    cut: bool,
    both_ways: bool,
    network: Option<u8>,
) -> Result<()> {
    let body = LinkChange { from: from.to_owned(), to: to.to_owned(), cut, both_ways, network };
    let suffix = network.map(|network| format!(" on network {network}")).unwrap_or_default();
    let state = format!("{}{suffix}", if cut { "cut" } else { "restored" });
    let arrow = if both_ways { "<->" } else { "->" };
    send_action(session, session.client.lab_set_link(&body), &format!("{from} {arrow} {to}: {state}.")).await
}

async fn set_cables(session: &Session, Cables { node, network }: Cables, cut: bool) -> Result<()> {
    let state = if cut { "pulled" } else { "plugged in" };
    let message = match network {
        Some(network) => format!("Cable of {node} to network {network}: {state}."),
        None => format!("Cables of {node}: {state}."),
    };
    send_action(session, session.client.lab_set_cables(&CableChange { node, cut, network }), &message).await
}

async fn set_storage_path(session: &Session, node: &str, cut: bool) -> Result<()> {
    let body = StorageChange { node: node.to_owned(), cut };
    let state = if cut { "cut" } else { "restored" };
    send_action(session, session.client.lab_set_storage_path(&body), &format!("Storage path of {node}: {state}.")).await
}

/// Nodes at several sites are missed by the CrossSite times, which are those of Windows also in a lab.
async fn place(session: &Session, site: &str, nodes: Vec<String>, witness: bool) -> Result<()> {
    let before = session.client.cluster().await.ok();
    change_site(session, site, SiteAction::Place { nodes, witness }).await?;
    if let (Some(before), Ok(after)) = (before, session.client.cluster().await)
        && after.detection_ms > before.detection_ms
        && !session.json
    {
        session.print_text(&format!(
            "With several sites a silent node is down after {} ms, no longer {}. The shortest that Windows allows: cluster \
             properties CrossSiteDelay=250 CrossSiteThreshold=10",
            after.detection_ms, before.detection_ms
        ))?;
    }
    Ok(())
}

async fn change_site(session: &Session, site: &str, action: SiteAction) -> Result<()> {
    let outcome = match &action {
        SiteAction::Place { .. } => "placed".to_owned(),
        SiteAction::Link { to, quality } => format!("{quality} to {to}"),
        SiteAction::Cut { to, cut } => {
            format!("{} {}", if *cut { "cut from" } else { "linked to" }, to.as_deref().unwrap_or("everything else"))
        }
        SiteAction::Kill => format!("without power. To undo: cluster lab start-site {site}"),
        SiteAction::Start => "started".to_owned(),
    };
    send_action(session, session.client.lab_change_site(site, &action), &format!("Site {site}: {outcome}.")).await
}

fn format_client(client: Option<&ClientView>) -> String {
    let Some(ClientView { group, url, acknowledged, lost, duplicated, unverified, outages, .. }) = client else {
        return "This lab has no client. `cluster demo` starts one, with the role Ledger that it writes to.\n"
            .to_owned();
    };
    let mut text = format!(
        "Entries in {group} ({url}): {acknowledged} acknowledged, {lost} lost, {duplicated} twice. {unverified} are yet to be read back.\n"
    );
    for ClientOutage { from, to, duration_ms, failed } in outages {
        let end = if to.is_some() { "" } else { " so far" };
        text += &format!("No answer for {duration_ms} ms{end} from {from}: {failed} requests failed.\n");
    }
    text
}

/// Formats the sites and the distances between them; empty if there are none.
fn format_sites(lab: &LabView) -> String {
    let site = |site: &SiteView| {
        let members: Vec<&str> =
            site.nodes.iter().map(String::as_str).chain(site.witness.then_some("the witness")).collect();
        let members = if members.is_empty() { "nothing".to_owned() } else { members.join(", ") };
        format!("Site {}{}: {members}.\n", site.name, if site.down { " (without power)" } else { "" })
    };
    let links = lab.site_links.iter().map(|link| format!("{} <-> {}: {}.\n", link.from, link.to, link.quality));
    lab.sites.iter().map(site).chain(links).collect()
}

/// Sends a change of the lab, and with `--wait` waits until it is complete.
async fn send_action(session: &Session, call: Call<LabView>, message: &str) -> Result<()> {
    send_and_print(session, call, |_| message.to_owned()).await
}

async fn send_and_print(
    session: &Session,
    call: Call<LabView>,
    message: impl FnOnce(&LabView) -> String,
) -> Result<()> {
    let seconds = session.wait.map(|seconds| seconds.min(MAX_WAIT_S));
    let response = match seconds {
        Some(seconds) => call.wait(seconds).await?,
        None => call.await?,
    };
    session.print(&response, || format!("{}\n", message(&response)))?;
    let Some(seconds) = seconds.filter(|_| response.timed_out) else { return Ok(()) };
    let message = format!("it was accepted, but is not complete after {seconds} seconds; the operation continues");
    Err(state_not_reached(win32::ERROR_IO_PENDING, message))
}

/// What to say when a node was started.
pub(super) fn started_text(lab: &LabView, name: &str, text: String) -> String {
    match lab.is_evicted(name) {
        true => format!("{text} It was evicted, so it stays outside; `cluster lab add {name}` lets it join again."),
        false => text,
    }
}

/// Formats the lab's processes, cut links, cut storage paths and start errors.
fn format_lab(lab: &LabView) -> String {
    let row = |node: &LabNodeView| {
        let process_id = node.process_id.map(|id| id.to_string()).unwrap_or_default();
        let api_address = node.api_address.clone().unwrap_or_default();
        [node.name.clone(), node.process.clone(), process_id, api_address, node.restarts.to_string()]
    };
    let nodes = output::table(&["Name", "Process", "ProcessId", "ApiAddress", "Restarts"], lab.nodes.iter().map(row));
    let describe_cuts = |link: &LinkView| {
        let direction = format!("{} -> {}", link.from, link.to);
        let per_network = link.cut_on.iter().map(|number| format!("{direction} on network {number}")).collect();
        if link.cut { vec![direction] } else { per_network }
    };
    let cables = lab
        .nodes
        .iter()
        .flat_map(|node| node.unplugged.iter().map(|number| format!("the cable of {} to network {number}", node.name)));
    let cut: Vec<String> = lab.links.iter().flat_map(describe_cuts).chain(cables).collect();
    let links = if cut.is_empty() { "No link is cut.".to_owned() } else { format!("Cut: {}.", cut.join(", ")) };
    let storage_cut: Vec<&str> =
        lab.nodes.iter().filter(|node| node.storage_cut).map(|node| node.name.as_str()).collect();
    let storage = if storage_cut.is_empty() {
        String::new()
    } else {
        format!("Cut off from the quorum device: {}.\n", storage_cut.join(", "))
    };
    let start_error = |LabNodeView { name, trouble, needs_rebuild, .. }: &LabNodeView| {
        let advice =
            needs_rebuild.then(|| format!(" Rebuild it from the other nodes: cluster lab start {name} --rebuild"));
        Some(format!("{name}: {}.{}\n", trouble.as_ref()?, advice.unwrap_or_default()))
    };
    let evicted = |name: &String| format!("{name} was evicted. To let it join again: cluster lab add {name}\n");
    let errors: String =
        lab.nodes.iter().filter_map(start_error).chain(lab.evicted_nodes.iter().map(evicted)).collect();
    format!("{nodes}\n{}{links}\n{storage}{errors}Its files are in {}\n", format_sites(lab), lab.directory)
}
