//! Adds nodes and disks to a running lab, and removes nodes.
//!
//! An evicted node keeps its folder, its log and its addresses. When it joins again it gets the
//! lowest free id, and its old store is set aside.

use std::sync::Arc;

use wolfden_api::codes::win32;
use wolfden_api::{Level, Refusal, names};
use wolfden_config::Document;
use wolfden_engine::ProcessState;
use wolfden_history::{Fact, Process};
use wolfden_os::private_files;
use wolfden_view::lab::NewNode;

use crate::discovery;
use crate::folder::lab_dir::has_node;
use crate::folder::node_list::NodeRecord;
use crate::folder::{layout, node_list, starting_document};
use crate::nodes::{configuration, evictions, paths};
use crate::options::{MAX_DISKS, MAX_NODES};
use crate::processes::{actions, service};
use crate::state::node::LabNode;
use crate::state::{LabState, invalid_state};

/// Joins a new or evicted node to the cluster. Returns its name once it has joined.
pub(crate) async fn add_node(lab: Arc<LabState>, request: NewNode) -> Result<String, Refusal> {
    let _guard = lab.membership_change.lock().await;
    let members = evictions::require_current_members(&lab).await?;
    let records = lab.state().records();
    let name =
        request.name.unwrap_or_else(|| node_list::next_name(&records, &lab.options.node_prefix));
    if let Some(member) = members.iter().find(|member| names::same(member, &name)) {
        let text = format!(
            "{member} is already a member; if it is down, run `cluster node start {member}`"
        );
        return Err(Refusal::new(win32::ERROR_CLUSTER_NODE_EXISTS, text).with_fact("Node", member));
    }

    let name = match node_list::find(&records, &name) {
        Some(record) => {
            add_former_node(&lab, record, &request.subnets).await?;
            record.name.clone()
        }
        None => {
            add_new_node(&lab, &records, name.clone(), &request.subnets).await?;
            name
        }
    };

    lab.emit_process_change(
        Level::Information,
        format!("{name} has joined"),
        &name,
        ProcessState::Running,
    );
    discovery::update(&lab);
    Ok(name)
}

/// Adds any of these nodes that turn out to be evicted. The previous lab may have stopped
/// before it learned of the eviction.
pub(crate) async fn readmit(lab: &Arc<LabState>, nodes: Vec<String>) {
    for name in nodes {
        let request = NewNode { name: Some(name.clone()), subnets: Vec::new() };
        match add_node(Arc::clone(lab), request).await {
            Ok(_) => {}
            Err(refusal) if refusal.code == win32::ERROR_CLUSTER_NODE_EXISTS => {}
            Err(refusal) => lab
                .emit_warning(format!("{name} may no longer be a member: {refusal}"), Some(&name)),
        }
    }
}

/// Adds a node to the lab's node list, and then joins it to the cluster. If the join fails
/// before the node's folder holds a member's data, the node is removed from the lab again.
async fn add_new_node(
    lab: &Arc<LabState>,
    others: &[NodeRecord],
    name: String,
    subnets: &[u8],
) -> Result<(), Refusal> {
    if others.len() >= MAX_NODES as usize {
        let text = format!(
            "the lab already has the maximum of {MAX_NODES} nodes; evict one, and remove it \
             with `cluster lab remove`"
        );
        return Err(
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", MAX_NODES)
        );
    }

    let record = node_list::new_record(others, name, &lab.directory)
        .map_err(|error| Refusal::new(win32::ERROR_INVALID_NAME, error.to_string()))?;
    let layout = layout::layout_with_node(&lab.layout(), record.number, subnets)?;
    let interfaces = lab.configured_interfaces(&layout, &record.name, record.number);
    let needs_addresses =
        layout.has_several() || lab.document.networks.iter().any(|n| n.subnet.is_some());
    if needs_addresses && interfaces.len() < layout.networks_of(record.number).count() {
        let text = format!("one of the lab's subnets has no address left for {}", record.name);
        return Err(Refusal::new(win32::ERROR_CLUSTER_TOO_MANY_NODES, text));
    }
    if layout.has_subnets() {
        layout::save_layout(&lab.directory, &layout).map_err(|error| write_refusal(lab, &error))?;
    }

    // The node counts as evicted until it has joined, so that it is not started again if the
    // lab stops in the meantime.
    let record = NodeRecord { is_evicted: true, ..record };
    node_list::save(&lab.directory, &[others, std::slice::from_ref(&record)].concat())
        .map_err(|error| write_refusal(lab, &error))?;
    lab.set_layout(layout);
    lab.state().members.insert(record.name.clone(), LabNode::new(&lab.directory, &record));

    let joined = join(lab, &record.name).await;
    if joined.is_err() && !has_node(&lab.directory.join(&record.name)) {
        forget(lab, &record.name)?;
    }
    joined
}

async fn add_former_node(
    lab: &Arc<LabState>,
    record: &NodeRecord,
    subnets: &[u8],
) -> Result<(), Refusal> {
    let name = &record.name;
    let layout = lab.layout();
    let keeps_subnets = layout
        .with_node(record.number, subnets)
        .networks_of(record.number)
        .eq(layout.networks_of(record.number));
    let is_possible = subnets.is_empty() || (layout.has_subnets() && keeps_subnets);
    if !is_possible {
        let text = format!(
            "{name} keeps its networks; to change them, first run `cluster lab remove {name}`"
        );
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Node", name));
    }

    kill_and_keep_down(lab, name).await;
    clear_faults(lab, name)?;
    join(lab, name).await
}

/// Starts the service of a node that is not a member, with an empty store.
async fn join(lab: &Arc<LabState>, name: &str) -> Result<(), Refusal> {
    if let Some(member) = lab.state().members.get_mut(name) {
        member.switches.rebuild = true;
    }
    if let Err(failure) = service::start(lab, name).await {
        kill_and_keep_down(lab, name).await;
        return Err(invalid_state(name, format!("{name} did not join: {failure}")));
    }

    // Nodes identify links and distances by node id, and the new node may have reused an id.
    lab.state().outdate_links();
    finish_join(lab, name).await;
    Ok(())
}

/// Notes that the cluster has admitted a node. The caller holds `membership_change`.
pub(crate) async fn finish_join(lab: &LabState, name: &str) {
    let was_evicted =
        lab.state().members.get_mut(name).is_some_and(|node| std::mem::take(&mut node.is_evicted));
    if was_evicted {
        evictions::save_nodes(lab);
    }
    configuration::wait_for_interfaces(lab, name).await;
}

/// Deletes the folder of an evicted node.
pub(crate) async fn remove_node(lab: Arc<LabState>, name: String) -> Result<(), Refusal> {
    let _guard = lab.membership_change.lock().await;
    lab.require_state(&name, "known", |_| true)?;

    // Require the cluster to confirm the eviction, because a member's store may be the only one
    // that has the latest changes.
    if evictions::require_current_members(&lab)
        .await?
        .iter()
        .any(|member| names::same(member, &name))
    {
        return Err(invalid_state(
            &name,
            format!("{name} is a member; evict it first: cluster node evict {name} --wait"),
        ));
    }

    kill_and_keep_down(&lab, &name).await;
    clear_faults(&lab, &name)?;
    forget(&lab, &name)?;
    lab.history.record(Fact::NodeDeleted { node: name.clone() });
    lab.emit_info(format!("{name} was removed and its folder was deleted"), None);
    Ok(())
}

/// Replaces all nodes with those of the starting document, which form a new cluster. The old nodes
/// are killed, and their folders are deleted.
pub(crate) async fn replace_all_nodes(
    lab: &Arc<LabState>,
    document: &Document,
) -> Result<(), Refusal> {
    let _guard = lab.membership_change.lock().await;
    let known = lab.state().records();
    let records = node_list::of_document(document, &known, &lab.directory)
        .map_err(|error| Refusal::new(win32::ERROR_INVALID_NAME, error.to_string()))?;
    for name in lab.names() {
        kill_and_keep_down(lab, &name).await;
    }

    starting_document::discard_nodes(&lab.directory)
        .and_then(|()| starting_document::save(&lab.directory, document, &records))
        .map_err(|error| write_refusal(lab, &error))?;
    lab.set_layout(layout::layout_of_document(document));
    {
        let mut state = lab.state();
        state.members.clear();
        state.faults = Default::default();
        state.sites = Default::default();
        state.compared_index = 0;
        for record in &records {
            state.members.insert(record.name.clone(), LabNode::new(&lab.directory, record));
        }
    }

    for NodeRecord { name, .. } in &records {
        let started = service::start(lab, name).await;
        started
            .map_err(|failure| invalid_state(name, format!("{name} did not start: {failure}")))?;
        finish_join(lab, name).await;
    }
    Ok(())
}

async fn kill_and_keep_down(lab: &LabState, name: &str) {
    if let Some(member) = lab.state().members.get_mut(name) {
        member.is_down_on_purpose = true;
        if !member.has_never_joined() {
            lab.record_process(name, Process::Stopped);
        }
    }
    actions::power_off(lab, name).await;
}

/// Restores the links, the cables and the storage path of a node.
fn clear_faults(lab: &LabState, name: &str) -> Result<(), Refusal> {
    {
        let mut state = lab.state();
        state.faults.reconnect(&name.to_owned());
        if let Some(member) = state.members.get_mut(name) {
            member.lost_share = None;
        }
    }
    paths::set_storage(lab, name, false)
}

/// Deletes a node that has no processes, with its folder.
fn forget(lab: &LabState, name: &str) -> Result<(), Refusal> {
    private_files::remove(&lab.directory.join(name)).map_err(|error| write_refusal(lab, &error))?;
    lab.state().members.remove(name);
    evictions::save_nodes(lab);
    lab.notify_watchers();
    Ok(())
}

fn write_refusal(lab: &LabState, error: &std::io::Error) -> Refusal {
    Refusal::new(
        win32::ERROR_ACCESS_DENIED,
        format!("{} cannot be changed: {error}", lab.directory.display()),
    )
}

/// Attaches one more spare disk to all nodes.
pub(crate) fn add_disk(lab: &LabState) -> Result<(), Refusal> {
    let shared_dir = lab.directory.join("shared");
    let number = clusres::next_disk_number(&shared_dir);
    if number > MAX_DISKS {
        let text = format!(
            "the lab already has {MAX_DISKS} numbered disks; to add another, give a Physical \
             Disk a new DiskPath"
        );
        return Err(
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", MAX_DISKS)
        );
    }

    let name = clusres::create_numbered_disk(&shared_dir, number)
        .map_err(|failure| Refusal::new(failure.code.get(), failure.message))?;
    lab.emit_info(format!("the spare disk {name} was attached to all nodes"), None);
    Ok(())
}
