//! Starts the nodes of a lab that is starting.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use wolfden_view::wait::{Goal, Scope, Wait};

use crate::error::{LabError, NodeFailure};
use crate::folder::lab_dir::has_node;
use crate::folder::node_list::NodeRecord;
use crate::nodes::{evictions, settling};
use crate::options::Rebuild;
use crate::processes::{membership, service, thread_limit};
use crate::state::LabState;

/// Starts all nodes: existing members concurrently, new ones in order. A member that cannot start
/// is reported, and the lab continues with the others.
pub(crate) async fn start_all(lab: &Arc<LabState>) -> Result<(), LabError> {
    let (names, returning) = nodes_to_start(lab);
    thread_limit::check(names.len() + returning.len())?;

    let rebuild_target = match &lab.options.rebuild {
        Rebuild::Never | Rebuild::Damaged => None,
        Rebuild::Node(wanted) => {
            let Some(found) = wolfden_api::names::find(names.iter(), wanted, |name| name) else {
                return Err(LabError::UnknownNode { name: wanted.clone(), nodes: names.clone() });
            };
            // A node without a store has nothing to rebuild, and joins like any new node.
            has_node(&lab.directory.join(found)).then(|| found.clone())
        }
    };

    let (existing, new): (Vec<String>, Vec<String>) =
        names.into_iter().partition(|name| has_node(&lab.directory.join(name)));
    let concurrent = existing.iter().filter(|name| rebuild_target.as_ref() != Some(*name));
    let starts =
        concurrent.map(|name| async move { (name.clone(), service::start(lab, name).await) });
    let mut failed: Vec<(String, NodeFailure)> = join_all(starts)
        .await
        .into_iter()
        .filter_map(|(name, started)| Some((name, started.err()?)))
        .collect();

    let not_started = failed.len() + usize::from(rebuild_target.is_some());
    if !existing.is_empty() && not_started == existing.len() {
        return Err(LabError::NoNodeStarted { failures: failed });
    }

    let mut rebuilt: Vec<String> = rebuild_target.into_iter().collect();
    if lab.options.rebuild == Rebuild::Damaged {
        rebuilt.extend(
            failed.extract_if(.., |(_, failure)| failure.is_data_error()).map(|(name, _)| name),
        );
    }
    rebuilt.extend(returning);
    for name in &rebuilt {
        if let Some(member) = lab.state().members.get_mut(name) {
            member.switches.rebuild = true;
        }
    }

    // Start these one at a time, so that they get their ids in order. In a new cluster, the first
    // node forms the cluster.
    let _guard = lab.membership_change.lock().await;
    for name in rebuilt.into_iter().chain(new) {
        match service::start(lab, &name).await {
            Ok(()) => membership::finish_join(lab, &name).await,
            Err(failure) if existing.is_empty() => {
                return Err(LabError::Node { node: name, failure });
            }
            Err(failure) => failed.push((name, failure)),
        }
    }

    for (name, failure) in failed {
        lab.emit_warning(
            format!("{name} is not running: {}", failure.with_advice(&name)),
            Some(&name),
        );
    }
    Ok(())
}

/// Returns two lists: the members and new nodes to start, and the evicted nodes that are to rejoin
/// because the options name them.
fn nodes_to_start(lab: &LabState) -> (Vec<String>, Vec<String>) {
    let count = lab.options.nodes.map_or(usize::MAX, |count| count as usize);
    let is_named = |name: &String| {
        lab.options.node_names.iter().any(|named| wolfden_api::names::same(named, name))
    };

    let mut members = Vec::new();
    let mut returning = Vec::new();
    let records = lab.state().records();
    for (position, NodeRecord { name, is_evicted, .. }) in records.into_iter().enumerate() {
        if is_evicted {
            if is_named(&name) {
                returning.push(name);
            }
        } else if is_named(&name) || position < count {
            members.push(name);
        }
    }
    (members, returning)
}

/// The nodes that the options name, and that were members as far as the previous lab knew.
pub(crate) fn named_members(lab: &LabState) -> Vec<String> {
    let members = lab.member_names();
    let named = lab.options.node_names.iter().map(|name| lab.resolve_name(name));
    named.filter(|name| members.contains(name) && has_node(&lab.directory.join(name))).collect()
}

/// The members that the options leave out.
pub(crate) fn left_stopped(lab: &LabState) -> Vec<String> {
    let (started, _) = nodes_to_start(lab);
    lab.member_names().into_iter().filter(|name| !started.contains(name)).collect()
}

/// Waits until every node that runs is a member. Returns false if one cannot join, or has not after
/// `timeout`. A node that could not start is reported separately.
pub(crate) async fn wait_for_members(lab: &Arc<LabState>, timeout: Duration) -> bool {
    let view = lab.view();
    let running = view.nodes.iter().filter(|node| !node.is_stopped()).map(|node| node.name.clone());
    let wait = settling::wait_for_nodes(lab, running.collect(), Goal::Joined);
    let progress = settling::finish(lab, &Wait { scope: Scope::Target, ..wait }, timeout).await;

    // The previous run may have stopped before it learned of an eviction.
    evictions::refresh_evictions(lab).await;
    progress.waiting_for.is_empty() && progress.failure.is_none()
}
