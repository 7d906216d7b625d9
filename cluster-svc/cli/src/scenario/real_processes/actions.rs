//! Translates a script's commands and faults into API and lab requests.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};
use stand_in::behaviour;
use wolfden_api::RequestError;
use wolfden_api::codes::win32;
use wolfden_api::{EntryPointKind, call};
use wolfden_client::rest::{self, Client};
use wolfden_sim::fault::{Behaviour, Call, Fault, Poll, ServiceFault};
use wolfden_sim::scenario::SimError;
use wolfden_sim::scenario::script::{AdminCommand, AdminRequest, WriteOutcome};
use wolfden_view::admin_command::CommandLine;
use wolfden_view::lab::{LabNodeView, NewNode};
use wolfden_view::trace::EntryPointFault;
use wolfden_view::wait::{Scope, Wait};
use wolfden_view::{Accepted, RegistryValue};

use super::lab_client::to_request_error;
use super::single_host_invariant::SingleHostCheck;
use super::{POLL_INTERVAL, ScenarioCluster, TOLERANCE};
use crate::args;
use crate::args::{LabChange, NodeChange};
use crate::error::CliError;
use crate::session::Session;

/// The key below the root of the cluster registry that the scenario's clients write to.
pub(super) const REGISTRY_KEY: &str = "Scenario";

/// Timeout of a client request; the same as in the simulator.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

impl ScenarioCluster {
    /// Sends a request to `via_node`, or else to any node, preferring one with quorum. The inner
    /// error is a refusal or an unknown outcome.
    pub(super) async fn request_at(
        &self,
        via_node: Option<&str>,
        request: impl FnOnce(&Client) -> rest::Call<Accepted>,
    ) -> Result<Result<(), RequestError>> {
        Ok(match self.node_client(via_node).await? {
            Ok(client) => request(&client).await.map(drop).map_err(to_request_error),
            Err(error) => Err(error),
        })
    }

    async fn node_client(&self, via_node: Option<&str>) -> Result<Result<Client, RequestError>> {
        let client = match via_node {
            Some(node) => self.client.find_node(node).await?,
            None => self.fetch_status().await?.preferred_node().cloned(),
        };
        Ok(client.map(|client| client.with_timeout(REQUEST_TIMEOUT)).ok_or_else(|| {
            let reason = via_node
                .map_or("No node is running".to_owned(), |node| format!("{node} is not running"));
            RequestError::unknown(format!("{reason}, so the request cannot be answered."))
        }))
    }

    /// Sends an administrator's request of the script.
    pub(super) async fn send_admin_request(
        &mut self,
        request: &AdminRequest,
    ) -> Result<Result<(), RequestError>> {
        self.fault_wait = None;
        for command in &request.commands {
            let response = match &command.command {
                AdminCommand::Lab(LabChange::Add { name: Some(name), .. }) => {
                    self.add_node(name).await?
                }
                _ => {
                    let response = self.run_command(command, request.from.as_deref()).await?;
                    response.map(|failure| self.command_failure = failure)
                }
            };
            if response.is_err() {
                return Ok(response);
            }
        }
        Ok(Ok(()))
    }

    /// Runs a command through the command line's own code, as if the user had typed it. Returns why
    /// it has failed if it has `--wait` and was accepted.
    pub(super) async fn run_command(
        &self,
        line: &CommandLine,
        via_node: Option<&str>,
    ) -> Result<Result<Option<String>, RequestError>> {
        let client = match self.node_client(via_node).await? {
            Ok(client) => client,
            Err(error) => return Ok(Err(error)),
        };

        // The output is discarded. JSON avoids the further requests that printing a table could
        // need.
        let common = args::Common { json: true, wait: line.wait, ..args::Common::default() };
        // Only the lab can start a service, and it can go on waiting if a node stops.
        let needs_lab =
            line.wait.is_some() || matches!(line.command, AdminCommand::Node(NodeChange::Start(_)));
        let client = if needs_lab { self.client.lab()?.clone() } else { client };

        let session = Session::with_client(client, &common, Box::new(std::io::sink()));
        match Box::pin(crate::execute(&session, line.command.clone().into())).await {
            Ok(()) => Ok(Ok(None)),
            // The command was accepted. The step that its `--wait` implies reports the failure.
            Err(error)
                if matches!(error.downcast_ref(), Some(CliError::StateNotReached { .. })) =>
            {
                ensure!(line.wait.is_some(), error);
                Ok(Ok(Some(error.to_string())))
            }
            Err(error) => Ok(Err(to_request_error(error.downcast()?))),
        }
    }

    async fn add_node(&mut self, name: &str) -> Result<Result<(), RequestError>> {
        let before = self.running_lab()?.version().await;
        let response = self
            .client
            .lab()?
            .lab_add_node(&NewNode { name: Some(name.to_owned()), subnets: Vec::new() })
            .await;
        if response.is_ok() && !self.nodes.iter().any(|node| node == name) {
            self.nodes.push(name.to_owned());
            self.listener.listen(self.client.clone(), name.to_owned());
            self.update_host_check(|hosts, cluster| hosts.nodes.clone_from(&cluster.nodes));
        }

        let start = Fault::of_node(ServiceFault::Start, name);
        self.fault_wait = Some(start.wait(Vec::new(), self.lab_now()).after(before));
        Ok(response.map(drop).map_err(to_request_error))
    }

    /// Writes a registry value at a node, and records whether the write was acknowledged.
    pub(super) async fn write(&mut self, node: &str) -> Result<()> {
        self.writes += 1;
        let name = format!("Write {}", self.writes);
        let value = RegistryValue::new(&name, &wolfden_api::registry::Value::dword(self.writes));

        let outcome = match self
            .request_at(Some(node), |client| client.set_registry_values(REGISTRY_KEY, vec![value]))
            .await?
        {
            Ok(()) => WriteOutcome::Acknowledged,
            Err(RequestError::Refused(refusal)) => WriteOutcome::Refused(Some(refusal.code)),
            Err(RequestError::Unknown(_)) => WriteOutcome::Unanswered,
        };
        if outcome == WriteOutcome::Acknowledged {
            self.acknowledged.push(name);
        }
        self.last_write = Some(outcome);
        self.record_response(&outcome.to_string());
        Ok(())
    }

    /// Injects a fault.
    pub(super) async fn inject_fault(&mut self, fault: &Fault) -> Result<()> {
        match fault {
            Fault::Fail(name) if !self.resources.contains_key(name) => {
                self.request_or_fail(None, |client| client.fail_resource(name)).await
            }
            Fault::Fail(name) => self.create_trigger(name, behaviour::FAIL_FILE),
            Fault::FailPermanently(name) => {
                behaviour::update(self.folder_of(name)?, |behaviours| {
                    behaviours.change(&[], |current| current.fail_online = u32::MAX);
                })?;
                if self.is_running(name)? {
                    self.create_trigger(name, behaviour::FAIL_FILE)
                } else {
                    Ok(())
                }
            }
            Fault::Crash(name) => self.create_trigger(name, behaviour::CRASH_FILE),
            Fault::KillMonitor(name) => self.kill_monitor_of(name).await,
            Fault::SetBehaviour { resource, behaviour: Behaviour::HangsInTerminate, nodes } => {
                let (entry, fault) = (EntryPointKind::Terminate, call::Fault::Hang);
                self.override_entry_point(
                    resource,
                    EntryPointFault::new(entry, fault, false, nodes.clone()),
                )
                .await
            }
            Fault::SetBehaviour { resource, behaviour: Behaviour::LiesOnline, nodes } => {
                let (entry, fault) = (EntryPointKind::Online, call::Fault::Lie);
                self.override_entry_point(
                    resource,
                    EntryPointFault::new(entry, fault, false, nodes.clone()),
                )
                .await
            }
            Fault::SetBehaviour { resource, behaviour, nodes } => {
                if *behaviour == Behaviour::Works {
                    self.clear_entry_point_faults(resource, nodes).await?;
                }
                Ok(behaviour::update(self.folder_of(resource)?, |behaviours| {
                    behaviours.change(nodes, |current| apply_behaviour(current, *behaviour));
                })?)
            }
            Fault::EntryPoint { resource, entry, fault, once, nodes } => {
                self.override_entry_point(
                    resource,
                    EntryPointFault::new(*entry, *fault, *once, nodes.clone()),
                )
                .await
            }
            _ => self.inject_into_lab(fault.clone()).await,
        }
    }

    async fn override_entry_point(&self, resource: &str, fault: EntryPointFault) -> Result<()> {
        let view = self.client.lab()?.inject_fault(resource, &fault).await?;
        let is_wanted = |node: &&String| fault.nodes.is_empty() || fault.nodes.contains(node);
        for node in view.silent.iter().filter(is_wanted) {
            if self.client.find_node(node).await?.is_some() {
                bail!("{node} did not confirm the fault");
            }
        }
        Ok(())
    }

    /// Clears a resource's injected faults on these nodes, or on every node if `nodes` is empty.
    async fn clear_entry_point_faults(&self, resource: &str, nodes: &[String]) -> Result<()> {
        let client = self.client.lab()?;
        let Ok(view) = client.faults(resource).await else { return Ok(()) };
        if view.faults.is_empty() {
            return Ok(());
        }

        // A lab clears them everywhere, so those of the other nodes are injected again.
        client.clear_faults(resource).await?;
        for mut fault in view.faults.into_iter().filter(|_| !nodes.is_empty()) {
            fault.nodes.retain(|node| !nodes.contains(node));
            if !fault.nodes.is_empty() {
                self.override_entry_point(resource, fault).await?;
            }
        }
        Ok(())
    }

    /// Injects a node, network or storage fault. As in the simulator, killing or freezing a
    /// stopped node and starting a running node change nothing.
    async fn inject_into_lab(&mut self, mut fault: Fault) -> Result<()> {
        let client = self.client.lab()?.clone();
        let lab = client.lab().await?;

        let mut may_be_no_op = false;
        if let Fault::Service { kind, nodes } = &mut fault {
            may_be_no_op = !matches!(kind, ServiceFault::ForceQuorum | ServiceFault::PreventQuorum);
            self.is_forced |= *kind == ServiceFault::ForceQuorum;
            self.update_host_check(|hosts, cluster| hosts.is_forced = cluster.is_forced);
            match kind {
                // Leave out stopped nodes, because the lab kills either all of the named nodes or
                // none.
                ServiceFault::Kill => {
                    nodes.retain(|name| lab.node(name).is_some_and(|node| !node.is_stopped()))
                }
                ServiceFault::Freeze => {
                    self.update_host_check(|hosts, _| hosts.frozen.extend(nodes.iter().cloned()))
                }
                _ => {}
            }
        }

        if let Err(refusal) = self.running_lab()?.inject(&fault).await {
            let is_no_op = refusal.code == win32::ERROR_INVALID_STATE
                && !wolfden_lab::is_start_failure(&refusal);
            if !(may_be_no_op && is_no_op) {
                bail!("{refusal}");
            }
        }

        let known_limitations = lab.limitations;
        let lab = client.lab().await?;
        let mut remarks = lab.limitations.clone();
        remarks.retain(|limitation| !known_limitations.contains(limitation));
        if fault == Fault::Heal
            && let Some(node) = self.fetch_status().await?.quorate_node()
        {
            // A wait without a target ends at once, and reports what is still failed.
            let wait = Wait { scope: Scope::Target, ..Wait::default() };
            let node = node.clone().with_timeout(REQUEST_TIMEOUT);
            remarks.extend(node.continue_wait(&wait.to_token()).await?.not_awaited);
        }
        remarks.iter().for_each(|remark| self.record_response(remark));

        let is_frozen = |node: &LabNodeView| !node.is_running() && !node.is_stopped();
        self.update_host_check(|hosts, _| {
            hosts.frozen.retain(|name| lab.node(name).is_some_and(is_frozen))
        });
        Ok(())
    }

    fn folder_of(&self, resource: &str) -> Result<&PathBuf> {
        self.resources.get(resource).with_context(|| format!("there is no resource '{resource}'"))
    }

    fn is_running(&self, resource: &str) -> Result<bool> {
        let folder = self.folder_of(resource)?;
        Ok(self.nodes.iter().any(|node| behaviour::is_running_on(folder, node).unwrap_or(false)))
    }

    /// Creates a file on which a running stand-in acts at its next LooksAlive.
    fn create_trigger(&self, resource: &str, file: &str) -> Result<()> {
        let folder = self.folder_of(resource)?;
        if !self.is_running(resource)? {
            bail!("'{resource}' is not running anywhere, so it cannot fail");
        }
        Ok(std::fs::write(folder.join(file), "")?)
    }

    /// Sends SIGKILL to the monitor that hosts a resource on its owner. The process id of a monitor
    /// that has just been started takes a moment to be reported.
    async fn kill_monitor_of(&self, resource: &str) -> Result<()> {
        let started = self.lab_time();
        loop {
            if let Some(pid) = self.monitor_of(resource).await?
                && kill_process(pid, Signal::KILL).is_ok()
            {
                return Ok(());
            }
            if self.lab_time() - started >= TOLERANCE {
                bail!(SimError::NoMonitor { resource: resource.to_owned() });
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The process that hosts a resource, as its owner reports it.
    async fn monitor_of(&self, resource: &str) -> Result<Option<Pid>> {
        let objects = self.fetch_objects().await?;
        let view = objects.resources.iter().find(|view| view.name == resource);
        let view = view.with_context(|| format!("there is no resource '{resource}'"))?;
        let Some(owner) = self.client.find_node(&view.owner_node).await? else { return Ok(None) };
        let process_id =
            owner.with_timeout(REQUEST_TIMEOUT).resource(resource).await?.monitor_process_id;
        Ok(process_id.and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)))
    }

    /// Updates the state of the single-host checker.
    pub(super) fn update_host_check(
        &self,
        change: impl FnOnce(&mut SingleHostCheck, &ScenarioCluster),
    ) {
        let mut hosts = self.host_check.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        change(&mut hosts, self);
    }
}

fn apply_behaviour(current: &mut behaviour::Behaviour, behaviour: Behaviour) {
    match behaviour {
        Behaviour::Fails(Call::Online, times) => current.fail_online = times,
        Behaviour::Fails(Call::Offline, times) => current.fail_offline = times,
        Behaviour::Hangs(Call::Online) => current.hangs_online = true,
        Behaviour::Hangs(Call::Offline) => current.hangs_offline = true,
        Behaviour::FailsCheck(Poll::LooksAlive, times) => current.fail_looks_alive = times,
        Behaviour::FailsCheck(Poll::IsAlive, times) => current.fail_is_alive = times,
        Behaviour::HangsInCheck(Poll::LooksAlive) => current.hangs_looks_alive = true,
        Behaviour::HangsInCheck(Poll::IsAlive) => current.hangs_is_alive = true,
        Behaviour::Takes(Call::Online, span) => current.online_ms = span.0,
        Behaviour::Takes(Call::Offline, span) => current.offline_ms = span.0,
        Behaviour::CannotOpen => current.cannot_open = true,
        Behaviour::HangsInTerminate | Behaviour::LiesOnline => {
            unreachable!("the monitor imposes these")
        }
        Behaviour::ReportsLate(_) | Behaviour::ReportsTwice => {
            unreachable!("unsupported_steps refuses these")
        }
        Behaviour::Works => *current = behaviour::Behaviour::default(),
    }
}
