//! Waits for the consequences of a fault, a repair, a start or a stop.
//!
//! [`wolfden_view::wait`] decides when those have finished. The lab collects what only it knows,
//! which is the nodes' processes and the active faults, and sends that to the node with the newest
//! state. After a file has been applied, the lab also waits for the file's client.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::Instant;
use wolfden_api::Time;
use wolfden_config::ClientCommand;
use wolfden_engine::StateVersion;
use wolfden_node::lab_endpoints::{STATUS_PATH, SURVEY_PATH, SurveyRequest, SurveyResponse};
use wolfden_sim::fault::Fault;
use wolfden_view::states::ResourceState;
use wolfden_view::wait::{Goal, Machine, NodeStatus, Progress, QuietPeriod, Service, Wait};

use super::{paths, separation};
use crate::state::LabState;
use crate::state::node::ServiceProcess;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a node may take to answer. It answers from its own state, without asking the others.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// Where the log stands before a change. Pass it to [`Wait::after`].
pub(crate) async fn version(lab: &LabState) -> Option<StateVersion> {
    let machines = describe_machines(lab).await;
    let statuses = machines.iter().filter_map(Machine::status);
    statuses.filter(|status| status.is_quorate).map(|status| status.version).max()
}

/// The lab's machines, and whether nothing is about to change by itself.
pub(crate) async fn survey_at_rest(lab: &LabState) -> (Vec<Machine>, bool) {
    let machines = describe_machines(lab).await;
    let response = ask_newest_node(lab, &Wait::default(), now(lab), machines.clone()).await;
    (machines, response.is_some_and(|response| response.is_at_rest))
}

/// The wait for a fault that has just been injected.
pub(crate) fn wait_for_fault(lab: &LabState, fault: &Fault) -> Wait {
    fault.wait(lab.member_names(), now(lab))
}

/// The wait for nodes that have just been started, or asked to stop.
pub(crate) fn wait_for_nodes(lab: &LabState, names: Vec<String>, goal: Goal) -> Wait {
    Wait::for_nodes(names, goal, now(lab), QuietPeriod::None)
}

/// Waits until nothing is pending for `wait`, but for no longer than `limit`.
pub(crate) async fn finish(lab: &LabState, wait: &Wait, limit: Duration) -> Progress {
    // Subscribe like a client, so that the lab keeps sending the nodes their links and addresses.
    let _subscription = lab.changed();
    let deadline = Instant::now() + limit;
    loop {
        let mut progress = match survey(lab, wait).await {
            Some(response) => response.progress,
            None => {
                let waiting_for = vec!["the node with the newest state is not responding".into()];
                Progress { waiting_for, ..Progress::default() }
            }
        };
        let has_started = progress.waiting_for.is_empty() && progress.failure.is_none();
        if has_started && let Some(command) = awaited_client(lab, wait) {
            progress.waiting_for.extend(describe_pending_client(lab, command).await);
        }
        if progress.waiting_for.is_empty() || Instant::now() >= deadline {
            separation::refresh(lab).await;
            return progress;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The client that must succeed before `wait` is over. A program is online as soon as it runs, so
/// only the file's client shows that it is ready.
pub(crate) fn awaited_client(lab: &LabState, wait: &Wait) -> Option<ClientCommand> {
    if wait.goal == Goal::NoFailure { lab.state().client_command.clone() } else { None }
}

/// `None` once a request has succeeded, or if the client's resource is offline.
async fn describe_pending_client(lab: &LabState, command: ClientCommand) -> Option<String> {
    let first_request = lab.state().first_request.clone();
    let reason = match first_request.filter(|(known, _)| *known == command) {
        Some((_, Ok(()))) => return None,
        Some((_, Err(error))) => format!(": {error}"),
        None => String::new(),
    };

    let resource = lab.rest.resource(&command.resource).await.ok()?;
    let is_stopped = resource.state == ResourceState::Offline;
    (!is_stopped).then(|| format!("the client of {} has not succeeded yet{reason}", resource.name))
}

/// The nodes count their timeouts on the lab's clock, which pauses on a busy computer.
fn now(lab: &LabState) -> Time {
    Time(lab.clock_keeper.now_ms())
}

/// `None` if the node with the newest state has stopped responding in the meantime.
async fn survey(lab: &LabState, wait: &Wait) -> Option<SurveyResponse> {
    let now = now(lab);
    ask_newest_node(lab, wait, now, describe_machines(lab).await).await
}

async fn describe_machines(lab: &LabState) -> Vec<Machine> {
    let names = lab.member_names();
    let machines = join_all(names.into_iter().map(|name| describe_machine(lab, name))).await;
    machines.into_iter().flatten().collect()
}

async fn ask_newest_node(
    lab: &LabState,
    wait: &Wait,
    now: Time,
    machines: Vec<Machine>,
) -> Option<SurveyResponse> {
    let rank = |machine: &&Machine| {
        machine.status().map(|status| (status.is_quorate, status.version, status.is_leader))
    };
    let newest = machines.iter().filter(|machine| machine.status().is_some()).max_by_key(rank);
    let newest = newest.map(|machine| machine.name.clone());
    let request = SurveyRequest { wait: wait.clone(), now, machines, faults: lab.view().faults };
    let Some(name) = newest else { return Some(request.answer(None)) };

    let url = lab.token.url(&api_of(lab, &name)?, SURVEY_PATH);
    let response = lab.client.post(url).timeout(QUERY_TIMEOUT).json(&request).send().await;
    response.ok()?.json().await.ok()
}

/// `None` if the node has been removed from the lab in the meantime.
async fn describe_machine(lab: &LabState, name: String) -> Option<Machine> {
    let status = fetch_status(lab, &name).await;
    let state = lab.state();
    let member = state.members.get(&name)?;

    let runs_resources = status.as_ref().is_some_and(|status| status.runs_resources);
    let service = match (member.process, status) {
        (ServiceProcess::Stopped, _) => Service::Stopped,
        (ServiceProcess::Frozen(_), _) => Service::Frozen,
        (ServiceProcess::Running(_), Some(status)) => Service::Running(status),
        (ServiceProcess::Running(_) | ServiceProcess::Starting(_), _) => Service::Starting,
    };
    let lost_devices = paths::unreachable_devices(&state, &name);
    Some(Machine {
        is_stopping: member.is_stopping() && service != Service::Frozen,
        service,
        frozen_for: now(lab).since(Time(member.frozen_at_ms)),
        runs_resources,
        lost_devices: lost_devices.iter().filter_map(|device| device.id.parse().ok()).collect(),
        name,
    })
}

async fn fetch_status(lab: &LabState, name: &str) -> Option<NodeStatus> {
    let url = lab.token.url(&api_of(lab, name)?, STATUS_PATH);
    lab.client.get(url).timeout(QUERY_TIMEOUT).send().await.ok()?.json().await.ok()
}

fn api_of(lab: &LabState, name: &str) -> Option<String> {
    lab.state().members.get(name)?.api().map(str::to_owned)
}
