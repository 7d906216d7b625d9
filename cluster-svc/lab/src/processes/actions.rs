//! Operations on a lab's nodes: start, stop, kill, freeze, thaw, and shutting them all down.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use clusres::environment::LAB_VARIABLE;
use futures_util::future::join_all;
use rustix::process::Signal;
use wolfden_api::{Level, Refusal};
use wolfden_engine::ProcessState;
use wolfden_history::Process;
use wolfden_node::arbitration_record::ArbitrationEvent;
use wolfden_node::net::start_request;
use wolfden_node::net::start_request::{StartMode, StartOutcome, StartRequest};
use wolfden_node::process_files;
use wolfden_node::store::identity::Identity;
use wolfden_os::extras::cgroup;
use wolfden_os::process_info;
use wolfden_os::process_set::ProcessSet;
use wolfden_view::lab::StartSwitches;

use crate::nodes::{evictions, health, history, paths};
use crate::print_line;
use crate::processes::{node_services, service};
use crate::state::node::{LabNode, LinkDelivery, ServiceProcess};
use crate::state::{LabState, invalid_state};

/// How often it is checked whether processes have exited.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long a node that is to be started may take to finish stopping.
const STOP_TIMEOUT: Duration = Duration::from_secs(45);

/// How many times processes are looked for and signalled again: new ones may appear meanwhile.
const MAX_KILL_ROUNDS: usize = 100;

/// While the cluster stops, its resources are queried once per this many polls: once a second.
const POLLS_PER_QUERY: u32 = 50;

/// After this many queries without progress, the remaining processes are killed.
const MAX_STALLED_QUERIES: u32 = 30;

/// While there is no progress, the pending resources are printed once per this many queries.
const STALLED_QUERIES_PER_MESSAGE: u32 = 5;

/// The key in [`Refusal::facts`] for why a service did not start. `GET /lab` uses the same name.
const START_FAILURE_FACT: &str = "Trouble";

/// Starts a node without special switches.
pub(crate) async fn start_node(lab: &Arc<LabState>, name: &str) -> Result<(), Refusal> {
    start_node_with(lab, name, StartSwitches::default()).await
}

/// Starts the service of a stopped node.
pub(crate) async fn start_node_with(
    lab: &Arc<LabState>,
    name: &str,
    switches: StartSwitches,
) -> Result<(), Refusal> {
    if switches.to_args().next().is_none() && end_recovery_delay(lab, name).await {
        return Ok(());
    }

    // On Windows a service without quorum has exited and can be started with a switch. Here it
    // keeps running, so it may be replaced.
    let has_quorum_switch = switches.force_quorum || switches.prevent_quorum;
    if has_quorum_switch {
        health::poll_health(lab).await;
    }
    let is_replaceable = |member: &LabNode| {
        // A service that was asked to stop no longer responds while it exits.
        let is_known = member.health.is_responsive || member.is_down_on_purpose;
        has_quorum_switch && is_known && !member.health.is_quorate
    };
    lab.require_state(name, "stopped", |member| {
        member.process == ServiceProcess::Stopped || is_replaceable(member)
    })?;

    if switches.rebuild && !has_other_running(lab, name) {
        return Err(invalid_state(
            name,
            format!(
                "no other node is running, so {name} cannot be rebuilt; start another node \
                 first"
            ),
        ));
    }

    history::collect_last_records(lab, name).await;
    if let Some(member) = lab.state().members.get_mut(name) {
        member.is_down_on_purpose = true;
        lab.record_process(name, Process::Stopped);
    }
    kill_processes(lab, name).await;

    let has_regained_power = lab.state().sites.power_site_of(&name.to_owned());
    if has_regained_power {
        lab.emit_info(format!("power was restored to the site of {name}"), None);
        crate::nodes::paths::write_storage_links(lab)?;
    }

    if let Some(member) = lab.state().members.get_mut(name) {
        member.restarts += 1;
        member.switches = switches;
    }
    let started = service::start(lab, name).await;
    started.map_err(|failure| {
        let reason = failure.with_advice(name);
        invalid_state(name, format!("{name} did not start: {reason}"))
            .with_fact(START_FAILURE_FACT, reason)
    })?;

    let switch_text: Vec<String> = switches.to_args().collect();
    let switch_text = if switch_text.is_empty() {
        String::new()
    } else {
        format!(" with {}", switch_text.join(" "))
    };
    lab.emit_process_change(
        Level::Information,
        format!("{name} was started{switch_text}"),
        name,
        ProcessState::Running,
    );
    Ok(())
}

/// Restarts a service that has stopped after losing quorum. Returns false for any other node.
async fn end_recovery_delay(lab: &LabState, name: &str) -> bool {
    let running_dir = lab
        .state()
        .members
        .get(name)
        .filter(|member| member.api().is_some())
        .map(|member| member.dir.clone());
    let Some(Ok(Some(identity))) = running_dir.map(|dir| Identity::load(&dir)) else {
        return false;
    };
    let request = StartRequest { node: Some(name.to_owned()), mode: StartMode::Normal };
    let answer = start_request::send(&identity, &identity.address, &request).await;
    matches!(answer, Ok((_, StartOutcome::Started)))
}

/// Kills every process of these nodes at once, as a power failure would. If any of the nodes is
/// unknown or stopped, none is killed.
pub(crate) async fn kill_nodes(lab: &LabState, names: &[String]) -> Result<(), Refusal> {
    join_all(names.iter().map(|name| history::collect_last_records(lab, name))).await;
    for name in names {
        lab.require_state(name, "running or frozen", |member| {
            member.process != ServiceProcess::Stopped || !member.services.is_empty()
        })?;
    }

    // Freeze all first, so that no process can react to the death of another. Finding those
    // that are outside the services' process groups takes time.
    for (name, member) in lab.state().members.iter_mut().filter(|(name, _)| names.contains(name)) {
        member.is_down_on_purpose = true;
        member.is_killed = true;
        lab.record_process(name, Process::Killed);
        member.signal_process_group(Signal::STOP);
    }
    for (_, member) in lab.state().members.iter_mut().filter(|(name, _)| names.contains(name)) {
        member.processes().stop_if(|_| true);
        node_services::set_frozen(member, true);
    }

    for name in names {
        // Another node may win the quorum device before this process has noticed that the
        // service has exited.
        lab.record_for_observer(name, ArbitrationEvent::ServiceExited);
        lab.emit_process_change(
            Level::Information,
            format!("{name} was killed, simulating a power failure"),
            name,
            ProcessState::Ended,
        );
    }
    join_all(names.iter().map(|name| power_off(lab, name))).await;
    Ok(())
}

/// Kills only the Cluster service. As in the simulator, it stays down until it is started.
pub(crate) async fn kill_service(lab: &LabState, name: &str) -> Result<(), Refusal> {
    history::collect_last_records(lab, name).await;
    lab.require_state(name, "running or frozen", |member| {
        member.process != ServiceProcess::Stopped
    })?;

    if let Some(member) = lab.state().members.get_mut(name) {
        member.is_down_on_purpose = true;
        member.is_killed = true;
        lab.record_process(name, Process::ServiceKilledAndFenced);
        member.signal_service(Signal::KILL);
    }

    let text = format!("the Cluster service on {name} was killed");
    lab.emit_process_change(Level::Information, text, name, ProcessState::Ended);
    wait_until_stopped(lab, &[name.to_owned()]).await;
    Ok(())
}

/// Suspends only the Cluster service. Its resources run until its lease ends.
pub(crate) async fn freeze_service(lab: &Arc<LabState>, name: &str) -> Result<(), Refusal> {
    history::collect_last_records(lab, name).await;
    lab.require_state(name, "running", |member| {
        matches!(member.process, ServiceProcess::Running(_))
    })?;

    lab.record_process(name, Process::ServiceFrozen);
    lab.record_for_observer(name, ArbitrationEvent::Frozen(true));
    if let Some(member) = lab.state().members.get_mut(name)
        && let Some(id) = member.process_id()
    {
        if let ServiceProcess::Running(_) = member.process {
            member.frozen_at_ms = lab.clock_keeper.now_ms();
        }
        member.process = ServiceProcess::Frozen(id);
        member.signal_service(Signal::STOP);
        let monitors = process_files::resource_processes(&member.run_dir()).roots;
        tokio::spawn(history::record_fencing(Arc::clone(lab), name.to_owned(), monitors));
    }

    let text = format!("the Cluster service on {name} was frozen");
    lab.emit_process_change(Level::Information, text, name, ProcessState::Frozen);
    Ok(())
}

/// Asks the service to stop gracefully.
pub(crate) fn stop_node(lab: &LabState, name: &str) -> Result<(), Refusal> {
    let is_running = |member: &LabNode| {
        matches!(member.process, ServiceProcess::Running(_) | ServiceProcess::Starting(_))
    };
    lab.require_state(name, "running", is_running)?;

    lab.emit_info(format!("{name} is stopping gracefully"), Some(name));
    request_stop(lab, name);
    Ok(())
}

/// Suspends every process of a node.
pub(crate) async fn freeze_node(lab: &LabState, name: &str) -> Result<(), Refusal> {
    history::collect_last_records(lab, name).await;
    lab.require_state(name, "running", |member| {
        matches!(member.process, ServiceProcess::Running(_))
    })?;

    lab.record_process(name, Process::Frozen);
    lab.record_for_observer(name, ArbitrationEvent::Frozen(true));
    if let Some(member) = lab.state().members.get_mut(name)
        && let Some(id) = member.process_id()
    {
        if let ServiceProcess::Running(_) = member.process {
            member.frozen_at_ms = lab.clock_keeper.now_ms();
        }
        member.process = ServiceProcess::Frozen(id);
        member.freeze();
        node_services::set_frozen(member, true);
    }

    lab.emit_process_change(
        Level::Information,
        format!("{name} was frozen: all its processes are suspended"),
        name,
        ProcessState::Frozen,
    );
    Ok(())
}

/// Resumes the processes of a frozen node.
pub(crate) async fn thaw_node(lab: &LabState, name: &str) -> Result<(), Refusal> {
    lab.require_state(name, "frozen", |member| {
        matches!(member.process, ServiceProcess::Frozen(_))
    })?;

    if let Some(member) = lab.state().members.get_mut(name)
        && let Some(id) = member.process_id()
    {
        lab.record_process(name, Process::Running);
        member.processes().resume();
        node_services::set_frozen(member, false);
        member.process = ServiceProcess::Running(id);
        // Resend what it may have missed while frozen.
        member.links = LinkDelivery::Outdated;
        member.sent_addresses.clear();
    }

    lab.record_for_observer(name, ArbitrationEvent::Frozen(false));
    lab.emit_process_change(
        Level::Information,
        format!("{name} was thawed"),
        name,
        ProcessState::Running,
    );
    paths::push_links(lab).await;
    Ok(())
}

/// Kills everything that runs on a node.
pub(crate) async fn power_off(lab: &LabState, name: &str) {
    tokio::join!(kill_processes(lab, name), node_services::power_off(lab, name));
}

/// Kills a node's Cluster service and resources until no process is left.
async fn kill_processes(lab: &LabState, name: &str) {
    let mut dying = BTreeSet::new();
    for _ in 0..MAX_KILL_ROUNDS {
        let member =
            lab.state().members.get(name).map(|member| (member.processes(), member.process));
        let Some((processes, service)) = member else { return };
        // A daemon may not be found again once its ancestors are dead.
        dying.extend(processes.kill());
        dying.retain(|pid| process_info::start_time(*pid).is_some());
        if service == ServiceProcess::Stopped && dying.is_empty() {
            for group in &processes.control_groups {
                cgroup::remove(group);
            }
            lab.mounts_of(name).clear();
            return;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    tracing::warn!("some processes on {name} have not exited");
}

fn request_stop(lab: &LabState, name: &str) {
    let mut state = lab.state();
    let Some(member) = state.members.get_mut(name) else { return };
    member.is_down_on_purpose = true;
    member.signal_service(Signal::TERM);
}

/// Does another node run?
fn has_other_running(lab: &LabState, name: &str) -> bool {
    let state = lab.state();
    state.members.iter().any(|(other, member)| other != name && member.api().is_some())
}

/// Start-Cluster: like [`start_members`], but also restarts the services that have lost quorum.
pub(crate) async fn start_cluster(lab: &Arc<LabState>) -> Result<(), Refusal> {
    for name in lab.member_names() {
        end_recovery_delay(lab, &name).await;
    }
    start_members(lab).await
}

/// Starts every member that is stopped. One that is still stopping is waited for, and then started.
pub(crate) async fn start_members(lab: &Arc<LabState>) -> Result<(), Refusal> {
    // A node that is stopping may need the others to take its roles, so those start first.
    let has_stopping_nodes = !stopping_nodes(lab).is_empty();
    start_stopped(lab).await?;
    if !has_stopping_nodes {
        return Ok(());
    }

    // A node that takes longer is reported below.
    let _ = tokio::time::timeout(STOP_TIMEOUT, wait_until_stopped(lab, &stopping_nodes(lab))).await;
    let still_stopping = stopping_nodes(lab);
    start_stopped(lab).await?;

    let Some(name) = still_stopping.first() else { return Ok(()) };
    let text = format!(
        "{name} is still stopping; repeat this command later, or run `cluster lab kill {name}` \
         first"
    );
    Err(invalid_state(name, text))
}

/// Starts every node that is stopped and not evicted, all at the same time.
async fn start_stopped(lab: &Arc<LabState>) -> Result<(), Refusal> {
    let is_stopped =
        |member: &LabNode| member.process == ServiceProcess::Stopped && !member.is_evicted;
    evictions::refresh_evictions(lab).await;
    let stopped: Vec<String> = {
        let state = lab.state();
        state.members.iter().filter(|(_, m)| is_stopped(m)).map(|(name, _)| name.clone()).collect()
    };
    join_all(stopped.iter().map(|name| start_node(lab, name))).await.into_iter().collect()
}

/// Stops the whole cluster: each service sees the end of its standard input, as if the lab had
/// died, and the cluster goes offline where it is. It takes as long as it needs while there is
/// any progress. A frozen node cannot stop, and is killed first.
pub(crate) async fn stop_all(lab: &LabState) {
    for member in lab.state().members.values_mut() {
        member.is_down_on_purpose = true;
    }
    let is_frozen = |member: &LabNode| {
        matches!(member.process, ServiceProcess::Frozen(_)) || member.is_fenced_while_frozen()
    };
    for name in lab.names() {
        if lab.state().members.get(&name).is_some_and(is_frozen) {
            power_off(lab, &name).await;
        }
    }

    lab.shutdown.send_replace(true);
    wait_for_shutdown(lab).await;
    node_services::shut_down(lab).await;
}

async fn wait_for_shutdown(lab: &LabState) {
    let mut last_progress = (usize::MAX, usize::MAX);
    let mut stalled = 0;
    for poll in 0_u32.. {
        let running = lab
            .state()
            .members
            .values()
            .filter(|member| member.process != ServiceProcess::Stopped)
            .count();
        if running == 0 {
            return;
        }

        if poll % POLLS_PER_QUERY == 0 {
            let busy = busy_resources(lab).await;
            let progress = (running, busy.len());
            stalled = if progress == last_progress { stalled + 1 } else { 0 };
            last_progress = progress;

            if stalled > 0 && waits_only_for_dead_nodes(lab).await == Some(true) {
                return;
            }
            if stalled >= MAX_STALLED_QUERIES {
                let remaining = if busy.is_empty() { lab.names() } else { busy };
                print_line!("timed out waiting for shutdown; killing: {}", remaining.join(", "));
                return;
            }
            if stalled > 0 && stalled % STALLED_QUERIES_PER_MESSAGE == 0 && !busy.is_empty() {
                print_line!("still going offline: {} (Ctrl-C kills the rest)", busy.join(", "));
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The names of the resources that are neither offline nor failed, if a node still responds.
async fn busy_resources(lab: &LabState) -> Vec<String> {
    let Some(api) = lab.ranked_apis().into_iter().next() else { return Vec::new() };
    let resources = lab.get_json(&api, "/api/v1/resources").await.unwrap_or_default();
    let busy = resources.as_array().into_iter().flatten().filter(|each| is_busy(each));
    busy.filter_map(|resource| resource["Name"].as_str().map(str::to_owned)).collect()
}

/// Whether the cluster's stop waits only for resources on isolated nodes whose service has
/// exited. Nothing can take those offline, so it would wait out their ResiliencyPeriod. `None`
/// if no node responds.
async fn waits_only_for_dead_nodes(lab: &LabState) -> Option<bool> {
    let api = lab.ranked_apis().into_iter().next()?;
    let nodes = lab.get_json(&api, "/api/v1/nodes").await?;
    let quorum = lab.get_json(&api, "/api/v1/quorum").await?;
    let resources = lab.get_json(&api, "/api/v1/resources").await?;

    let state = lab.state();
    let has_exited = |name: &&str| {
        state.members.get(*name).is_some_and(|node| node.process == ServiceProcess::Stopped)
    };
    let isolated = nodes.as_array()?.iter().filter(|node| node["StatusInformation"] == "Isolated");
    let dead: Vec<&str> =
        isolated.filter_map(|node| node["Name"].as_str()).filter(has_exited).collect();

    // The quorum resource runs until everything else has stopped.
    let mut awaited = resources
        .as_array()?
        .iter()
        .filter(|resource| is_busy(resource) && resource["Name"] != quorum["QuorumResource"]);
    let is_on_dead_node =
        |resource: &serde_json::Value| dead.iter().any(|name| resource["OwnerNode"] == *name);
    Some(!dead.is_empty() && awaited.all(is_on_dead_node))
}

/// Kills everything that is left of any node.
pub(crate) async fn kill_all(lab: &LabState) {
    {
        let mut state = lab.state();
        state.is_stopping = true;
        if let Some(checker) = state.checker.take() {
            checker.kill();
        }
    }

    if lab.folder.is_gone() {
        kill_without_process_files(lab).await;
        return;
    }
    for name in lab.names() {
        power_off(lab, &name).await;
    }
}

/// Kills all nodes after their folders have gone. Any process files at their paths belong to
/// another lab.
async fn kill_without_process_files(lab: &LabState) {
    let services = lab
        .state()
        .members
        .values()
        .filter_map(LabNode::process_id)
        .map(u32::cast_signed)
        .collect();
    let mut processes = ProcessSet {
        process_groups: services,
        variable: Some((LAB_VARIABLE, vec![lab.run_id.clone().into()])),
        ..ProcessSet::default()
    };
    processes.control_groups =
        processes.stop_if(|_| true).into_iter().filter_map(cgroup::of_process).collect();

    for _ in 0..MAX_KILL_ROUNDS {
        if processes.kill().is_empty() {
            break;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }

    for group in &processes.control_groups {
        cgroup::remove(group);
    }
}

/// The members that were asked to stop, and whose service still runs.
fn stopping_nodes(lab: &LabState) -> Vec<String> {
    lab.state()
        .members
        .iter()
        .filter(|(_, node)| node.is_stopping() && !node.is_evicted)
        .map(|(name, _)| name.clone())
        .collect()
}

/// Waits until these nodes have no service, so that they can be started.
async fn wait_until_stopped(lab: &LabState, names: &[String]) {
    let has_service = |name: &String| {
        lab.state().members.get(name).is_some_and(|member| member.process_id().is_some())
    };
    while names.iter().any(has_service) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Whether a lab refused to start a node because its service failed, and not because of the state
/// that it was in.
#[must_use]
pub fn is_start_failure(refusal: &Refusal) -> bool {
    refusal.facts.iter().any(|(name, _)| name == START_FAILURE_FACT)
}

fn is_busy(resource: &serde_json::Value) -> bool {
    resource["State"] != "Offline" && resource["State"] != "Failed"
}
