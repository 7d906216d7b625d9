//! `POST /lab/reset`: prepares a lab for the next class.
//!
//! A reset undoes all faults, returns the roles to their starting nodes, and clears the counts of
//! failures and the history. On request it creates the cluster again from the starting document.
//! The data on the disks is kept in both cases.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::names::same;
use wolfden_client::rest;
use wolfden_config::Document;
use wolfden_history::{Fact, Process, RoleSpan, RoleStatus};
use wolfden_node::lab_endpoints::{FORGET_FAILURES_PATH, FORGET_HISTORY_PATH};
use wolfden_view::lab::ResetRequest;
use wolfden_view::request::{Resume, Target};
use wolfden_view::states::{GroupState, NodeState};
use wolfden_view::wait::{Goal, Scope, Wait};
use wolfden_view::{GroupView, ResourceView};

use crate::client::ClientSlot;
use crate::documents::apply::send;
use crate::documents::creation::{self, wait_for_groups};
use crate::documents::{surroundings, update};
use crate::folder::starting_document;
use crate::nodes::{health, settling};
use crate::processes::{actions, membership};
use crate::state::LabState;
use crate::{discovery, faults, folder};

/// How long the nodes may take to form a cluster again, and the cluster to settle.
const REJOIN_TIMEOUT: Duration = Duration::from_secs(180);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Returns when the lab is ready.
///
/// # Errors
/// What could not be restored. The history is then kept, because it may explain the reason.
pub(crate) async fn run(
    lab: Arc<LabState>,
    client_slot: ClientSlot,
    request: ResetRequest,
) -> Result<(), Refusal> {
    let Ok(_guard) = lab.reset.try_lock() else {
        return Err(Refusal::new(win32::ERROR_BUSY, "the lab is already being reset"));
    };
    // A slow link can keep the nodes from forming a cluster, or from stopping.
    surroundings::restore_links(&lab).await?;
    if request.configuration {
        lab.is_setting_up.send_replace(true);
        let created = create_again(&lab).await;
        lab.is_setting_up.send_replace(false);
        let is_usable = !lab.ranked_apis().is_empty() && !lab.state().is_stopping;
        if created.is_err() && is_usable {
            // The lab stays in use, so its next start must not repeat the reset over later work.
            let _ = starting_document::mark_complete(&lab.directory);
        }
        created?;
    } else {
        undo_faults(&lab).await?;
        restore_roles(&lab).await?;
    }

    // Votes may still be changing, which would be the first incident of the new history. A group
    // that is still blocked by another was so in the starting configuration too.
    wait_for_groups(&lab).await;
    let before = settling::version(&lab).await;
    finish(&lab, &settling::wait_for_nodes(&lab, lab.member_names(), Goal::Joined).after(before))
        .await?;
    forget_failures(&lab).await;
    forget_history(&lab).await;
    if let Some(client) = client_slot.get() {
        client.forget_outages();
    }
    lab.emit_info("the reset is complete".to_owned(), None);
    Ok(())
}

async fn create_again(lab: &Arc<LabState>) -> Result<(), Refusal> {
    // The paths in the saved document change if the project is moved while the lab runs.
    let document =
        starting_document::load(&lab.directory).map_err(|error| incomplete(&error.to_string()))?;
    if document.nodes.is_empty() {
        let text = format!(
            "the starting configuration is unknown, because {} was deleted from the lab's folder",
            folder::STARTING_FILE
        );
        return Err(Refusal::new(win32::ERROR_FILE_NOT_FOUND, text));
    }

    update::remove_hold(&lab.directory).map_err(|error| incomplete(&error.to_string()))?;
    // This lets the programs save their data.
    faults::restore_and_thaw(lab).await?;
    actions::stop_all(lab).await;
    let is_stopping = lab.state().is_stopping;
    lab.shutdown.send_replace(is_stopping);
    membership::replace_all_nodes(lab, &document).await?;
    wait_for_nodes(lab).await?;
    creation::configure(lab, &document).await.map_err(|error| incomplete(&error.to_string()))?;
    wait_for_groups(lab).await;
    discovery::update(lab);
    surroundings::load_sites(lab).await
}

async fn undo_faults(lab: &Arc<LabState>) -> Result<(), Refusal> {
    faults::heal(Arc::clone(lab)).await?;
    actions::start_cluster(lab).await?;
    wait_for_nodes(lab).await?;

    let copy = send(|| lab.rest.simulation_state()).await.map_err(to_refusal)?;
    for (name, _) in copy.conditions.resources.iter().filter(|(_, item)| !item.faults.is_empty()) {
        send(|| lab.rest.clear_faults(name)).await.map_err(to_refusal)?;
    }
    for node in send(|| lab.rest.nodes()).await.map_err(to_refusal)? {
        let started_paused =
            lab.document.node(&node.name).is_some_and(|node| node.paused == Some(true));
        if node.state == NodeState::Paused && !started_paused {
            send(|| lab.rest.resume_node(&node.name, &Resume::default()))
                .await
                .map_err(to_refusal)?;
        }
    }
    Ok(())
}

/// Waits until all nodes are up. A quarantined node rejoins only when the others have released it,
/// and they need quorum for that.
async fn wait_for_nodes(lab: &LabState) -> Result<(), Refusal> {
    let released = tokio::time::timeout(REJOIN_TIMEOUT, async {
        while !forget_failures(lab).await {
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    });
    released.await.map_err(|_| incomplete("the cluster has no quorum; see `cluster status`"))?;

    let wait = settling::wait_for_nodes(lab, lab.member_names(), Goal::Joined);
    finish(lab, &Wait { scope: Scope::Target, ..wait }).await
}

/// Fails unless `wait` finishes in time, and succeeds.
async fn finish(lab: &LabState, wait: &Wait) -> Result<(), Refusal> {
    let progress = settling::finish(lab, wait, REJOIN_TIMEOUT).await;
    if !progress.waiting_for.is_empty() {
        return Err(incomplete(&progress.waiting_for.join("; ")));
    }
    progress.failure.map_or(Ok(()), |failure| Err(incomplete(&failure.message)))
}

/// Returns each role to its starting node, and brings those online that have run before. A role
/// that is refused does not keep the others from being restored.
async fn restore_roles(lab: &LabState) -> Result<(), Refusal> {
    // A failed resource is tried again, now that its faults are gone. A busy group cannot move.
    forget_failures(lab).await;
    wait_for_groups(lab).await;
    let history = send(|| lab.rest.history()).await.map_err(to_refusal)?;
    let resources = send(|| lab.rest.resources()).await.map_err(to_refusal)?;
    let nodes = lab.member_names();

    let mut refusals = Vec::new();
    for group in send(|| lab.rest.groups()).await.map_err(to_refusal)? {
        let lane = history.roles.iter().find(|lane| lane.id == group.id);
        let spans = lane.map_or(&[][..], |lane| &lane.spans);
        let members = || resources.iter().filter(|resource| resource.owner_group == group.name);
        let can_host = |node: &str| {
            let is_listed = |names: &[String]| names.iter().any(|name| same(name, node));
            is_listed(&nodes)
                && members().all(|item: &ResourceView| is_listed(&item.possible_owners))
        };
        let candidates = starting_nodes(&lab.document, &group, spans);
        let node = candidates.into_iter().find(|node| can_host(node)).unwrap_or(&group.owner_node);

        let has_run = !group.resources.is_empty()
            && spans.iter().any(|span| span.state == RoleStatus::Online);
        let target = Target { node: Some(node.to_owned()), ignore_locked: false };
        let result = if has_run && group.state != GroupState::Online {
            send(|| lab.rest.online_group(&group.name, &target)).await
        } else if !same(node, &group.owner_node) {
            send(|| lab.rest.move_group(&group.name, &target)).await
        } else {
            continue;
        };
        if let Err(error) = result {
            refusals.push(format!("{}: {error}", group.name));
        }
    }

    if refusals.is_empty() { Ok(()) } else { Err(incomplete(&refusals.join("; "))) }
}

/// Where a group belongs, best first: its owner in the starting document, unless its preferred
/// owners have changed since; its preferred owners; the node on which it first ran.
fn starting_nodes<'a>(
    document: &'a Document,
    group: &'a GroupView,
    spans: &'a [RoleSpan],
) -> Vec<&'a str> {
    let described =
        document.groups.iter().find(|item| same(&item.name, &group.name)).filter(|item| {
            let preferred = item.preferred_owners.as_deref().unwrap_or_default();
            preferred.len() == group.preferred_owners.len()
                && preferred.iter().zip(&group.preferred_owners).all(|(a, b)| same(a, b))
        });
    let first_run =
        spans.iter().find(|span| matches!(span.state, RoleStatus::Online | RoleStatus::Partial));

    let mut nodes: Vec<&str> =
        described.and_then(|item| item.owner.as_deref()).into_iter().collect();
    nodes.extend(group.preferred_owners.iter().map(String::as_str));
    nodes.extend(first_run.or(spans.first()).and_then(|span| span.node.as_deref()));
    nodes
}

/// Returns false if no node with quorum has carried it out.
async fn forget_failures(lab: &LabState) -> bool {
    health::poll_health(lab).await;
    for api in health::quorate_apis(lab) {
        if post(lab, &api, FORGET_FAILURES_PATH).await {
            return true;
        }
    }
    false
}

async fn forget_history(lab: &LabState) {
    let apis = lab.ranked_apis();
    let now = lab.history.now();
    join_all(apis.iter().map(|api| post(lab, api, FORGET_HISTORY_PATH))).await;

    let running =
        lab.member_names().into_iter().map(|node| Fact::Process { node, state: Process::Running });
    lab.history.restart(now, running.collect()).await;
}

async fn post(lab: &LabState, api: &str, path: &str) -> bool {
    let response = lab.client.post(lab.token.url(api, path)).timeout(REQUEST_TIMEOUT).send().await;
    response.is_ok_and(|response| response.status().is_success())
}

fn to_refusal(error: rest::Error) -> Refusal {
    incomplete(&error.to_string())
}

fn incomplete(reason: &str) -> Refusal {
    Refusal::new(win32::ERROR_INVALID_STATE, format!("the reset is incomplete: {reason}"))
}
