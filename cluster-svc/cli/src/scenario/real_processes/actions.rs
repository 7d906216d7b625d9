//! Translates a script's commands and faults into API and lab requests.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use cluster_api::RequestError;
use cluster_api::codes::win32;
use cluster_api::registry::ValueType;
use cluster_api::rpc::Kind;
use cluster_client::rest::{self, Client, NodeAction};
use cluster_engine::NetworkLayout;
use cluster_engine::state::properties;
use cluster_sim::scenario::SimError;
use cluster_sim::scenario::script::{
    AdminRequest, Behaviour, Call, FailbackMode, Fault, HealthCheck, QuorumChoice, Request, ServiceFault, WriteOutcome,
};
use cluster_view::lab::{CableChange, LabView, LinkChange, PartitionRequest, StartSwitches, StorageChange};
use cluster_view::request::{JsonProperties, Locks, NewRule, ObjectPatch, Offline, Pause, Resume, SetQuorum, Target};
use cluster_view::{Accepted, RegistryValue, request};
use futures_util::future::join_all;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use stand_in::behaviour;

use super::lab_client::to_request_error;
use super::single_host_invariant::SingleHostCheck;
use super::{POLL_INTERVAL, ScenarioCluster, TOLERANCE};

/// The key below the root of the cluster registry that the scenario's clients write to.
pub(super) const REGISTRY_KEY: &str = "Scenario";

/// Timeout of a client request; the same as in the simulator.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// How long `restart` waits for its resource to go offline; the same as in the simulator.
const RESTART_WAIT_S: u32 = 60;

impl ScenarioCluster {
    /// Sends a request to `via_node`, or else to any node, preferring one with quorum. The inner error is a refusal or
    /// an unknown outcome.
    pub(super) async fn request_at(
        &self,
        via_node: Option<&str>,
        request: impl FnOnce(&Client) -> rest::Call<Accepted>,
    ) -> Result<Result<(), RequestError>> {
        let client = match via_node {
            Some(node) => self.client.find_node(node).await?,
            None => self.fetch_status().await?.preferred_node().cloned(),
        };
        let Some(client) = client else {
            let reason = via_node.map_or("No node runs".to_owned(), |node| format!("{node} does not run"));
            return Ok(Err(RequestError::unknown(format!("{reason}, so nobody answers."))));
        };
        Ok(request(&client.with_timeout(REQUEST_TIMEOUT)).await.map(drop).map_err(to_request_error))
    }

    /// Sends an administrator's request of the script.
    pub(super) async fn send_admin_request(&self, admin: &AdminRequest) -> Result<Result<(), RequestError>> {
        let via_node = admin.from.as_deref();
        if matches!(admin.request, Request::Command(_) | Request::Join { .. }) {
            bail!(
                "`cluster` and `join` lines run only in the simulator; declare nodes, groups and resources before `begin`"
            );
        }
        let mut response = self.request_at(via_node, |client| self.to_call(client, &admin.request)).await?;
        if let Request::Restart { resource } = &admin.request
            && response.is_ok()
        {
            response = self.request_at(via_node, |client| client.online_resource(resource, &Locks::default())).await?;
        }
        if let Request::Depend { group, on } = &admin.request {
            for provider in &on[1..] {
                if response.is_ok() {
                    response =
                        self.request_at(via_node, |client| client.add_dependency(Kind::Group, group, provider)).await?;
                }
            }
        }
        if let Request::Rule { name, groups, .. } = &admin.request {
            for group in groups {
                if response.is_ok() {
                    response =
                        self.request_at(via_node, |client| client.add_to_set(Kind::AffinityRule, name, group)).await?;
                }
            }
        }
        Ok(response)
    }

    /// The REST call for a request of the script. If it needs several, only the first one.
    fn to_call(&self, client: &Client, request: &Request) -> rest::Call<Accepted> {
        let is_group = |name: &String| self.groups.contains(name);
        let target = |node: &Option<String>| Target { node: node.clone(), ignore_locked: false };
        match request {
            Request::Online { name, on } if is_group(name) => client.online_group(name, &target(on)),
            Request::Online { name, .. } => client.online_resource(name, &Locks::default()),
            Request::Offline { name, .. } if is_group(name) => client.offline_group(name, &Locks::default()),
            Request::Offline { name, force } => {
                client.offline_resource(name, &Offline { force: *force, ignore_locked: false })
            }
            Request::Restart { resource } => {
                client.offline_resource(resource, &Offline::default()).wait(RESTART_WAIT_S)
            }
            Request::Move { group, to } => client.move_group(group, &target(to)),
            Request::Fail { resource } => client.fail_resource(resource),
            Request::Delete { name, force } if is_group(name) => client.delete_group(name, *force),
            Request::Delete { name, .. } => client.delete(Kind::Resource, name),
            Request::Pause { node, drain, force, to } => {
                client.pause_node(node, &Pause { drain: *drain, force_drain: *force, target: to.clone() })
            }
            Request::Resume { node, failback } => {
                let failback = match failback {
                    FailbackMode::None => request::FailbackMode::NoFailback,
                    FailbackMode::Immediate => request::FailbackMode::Immediate,
                    FailbackMode::Policy => request::FailbackMode::Policy,
                };
                client.resume_node(node, &Resume { failback })
            }
            Request::Evict { node } => client.delete(Kind::Node, node),
            Request::Set { target, private, values } => {
                let kind = match target {
                    None => Kind::Cluster,
                    Some(name) if is_group(name) => Kind::Group,
                    Some(name) if self.nodes.contains(name) => Kind::Node,
                    Some(name) if self.network_number(name).is_some() => Kind::Network,
                    Some(_) => Kind::Resource,
                };
                let (name, values) = (target.as_deref().unwrap_or_default(), json_values(kind, values));
                match private {
                    true => client.set_parameters(kind, name, &values),
                    false => client.patch_object(kind, name, &ObjectPatch { name: None, properties: Some(values) }),
                }
            }
            Request::Depend { group, on } => client.add_dependency(Kind::Group, group, &on[0]),
            Request::Rule { name, rule_type, .. } => {
                let rule_type =
                    serde_json::from_value(json!(rule_type)).expect("the parser accepts only the API's rule types");
                client.create_affinity_rule(&NewRule { name: name.clone(), rule_type })
            }
            Request::Command(_) | Request::Join { .. } => unreachable!("send_admin_request refuses these"),
            Request::StopCluster => client.stop_cluster(),
            Request::Quorum(choice) => client.set_quorum(&self.quorum_body(choice)),
        }
    }

    fn quorum_body(&self, choice: &QuorumChoice) -> SetQuorum {
        let (model, device) = match choice {
            QuorumChoice::NodeMajority => ("NodeMajority", None),
            QuorumChoice::DiskOnly(name) => ("DiskOnly", Some(name)),
            QuorumChoice::NodeAnd(name) => match self.devices.get(name) {
                Some(cluster_api::Witness::FileShare) => ("NodeAndFileShareMajority", Some(name)),
                Some(cluster_api::Witness::Disk) | None => ("NodeAndDiskMajority", Some(name)),
            },
        };
        SetQuorum { quorum_type: Some(model.to_owned()), quorum_resource: device.cloned(), ..SetQuorum::default() }
    }

    /// Writes a registry value at a node, and records whether the write was acknowledged.
    pub(super) async fn write(&mut self, node: &str) -> Result<()> {
        self.writes += 1;
        let name = format!("Write {}", self.writes);
        let value = RegistryValue::new(&name, &cluster_api::registry::Value::dword(self.writes));
        let outcome =
            match self.request_at(Some(node), |client| client.set_registry_values(REGISTRY_KEY, vec![value])).await? {
                Ok(()) => WriteOutcome::Acknowledged,
                Err(RequestError::Refused(refusal)) => WriteOutcome::Refused(Some(refusal.code)),
                Err(RequestError::Unknown(_)) => WriteOutcome::Unanswered,
            };
        if outcome == WriteOutcome::Acknowledged {
            self.acknowledged.push(name);
        }
        self.last_write = Some(outcome);
        let now = self.clock.now();
        self.listener.with_transcript(|transcript| transcript.record_response(now, &outcome.to_string()));
        Ok(())
    }

    /// Injects a fault.
    pub(super) async fn inject_fault(&mut self, fault: &Fault) -> Result<()> {
        match fault {
            Fault::Service { kind: service_fault, nodes } => self.inject_service_fault(*service_fault, nodes).await,
            Fault::Link { a, b, one_way, cut } => {
                self.record_cut(a, b, *cut);
                let body = LinkChange { from: a.clone(), to: b.clone(), cut: *cut, both_ways: !one_way, network: None };
                self.lab_request(|lab| lab.lab_set_link(&body)).await
            }
            Fault::Partition { sides } => {
                self.cuts.clear();
                let side_of = |node: &String| sides.iter().position(|side| side.contains(node));
                let all_nodes: Vec<String> = sides.iter().flatten().cloned().collect();
                for (index, a) in all_nodes.iter().enumerate() {
                    for b in all_nodes[index + 1..].iter().filter(|b| side_of(a) != side_of(b)) {
                        self.record_cut(a, b, true);
                    }
                }
                self.lab_request(|lab| lab.lab_partition(&PartitionRequest { sides: sides.clone() })).await
            }
            Fault::NetworkLinks { network, between, cables, cut } => {
                self.inject_network_fault(network, between, cables, *cut).await
            }
            Fault::Cables { node, cut } => self.set_cables_cut(node, None, *cut).await,
            Fault::Site { site, fault } => self.inject_site_fault(site, fault).await,
            Fault::RepairLinks => self.restore_links().await,
            Fault::Storage { nodes, cut } => self.set_storage_cut(nodes, *cut).await,
            Fault::Witness { cut } => self.set_storage_cut(&self.nodes.clone(), *cut).await,
            Fault::Heal => {
                self.restore_links().await?;
                self.set_storage_cut(&self.nodes.clone(), false).await
            }
            Fault::Fail(name) => self.create_trigger(name, behaviour::FAIL_FILE),
            Fault::FailPermanently(name) => {
                behaviour::update(self.folder_of(name)?, |behaviours| {
                    behaviours.change(&[], |current| current.fail_online = u32::MAX);
                })?;
                if self.is_running(name)? { self.create_trigger(name, behaviour::FAIL_FILE) } else { Ok(()) }
            }
            Fault::Crash(name) => self.create_trigger(name, behaviour::CRASH_FILE),
            Fault::KillMonitor(name) => self.kill_monitor_of(name).await,
            Fault::OwnWitness { .. } => Err(anyhow!(super::unsupported_steps::NO_OWN_WITNESS)),
            Fault::TimeZone { .. } => Err(anyhow!(super::unsupported_steps::NO_CLOCK)),
            Fault::EntryPoint { .. } => Err(anyhow!(super::unsupported_steps::NO_LIBRARIES)),
            Fault::SetBehaviour { resource, behaviour, nodes } => {
                Ok(behaviour::update(self.folder_of(resource)?, |behaviours| {
                    behaviours.change(nodes, |current| apply_behaviour(current, *behaviour));
                })?)
            }
        }
    }

    fn network_number(&self, name: &str) -> Option<u8> {
        self.layout.networks().find(|number| NetworkLayout::name(*number) == name)
    }

    /// Cuts or repairs links and cables of one network.
    async fn inject_network_fault(
        &mut self,
        name: &str,
        between: &[(String, String)],
        cables: &[String],
        cut: bool,
    ) -> Result<()> {
        let number = self.network_number(name).with_context(|| format!("there is no network '{name}'"))?;
        let network = self.layout.has_several().then_some(number);
        for (a, b) in between {
            self.record_cut(a, b, cut);
            let body = LinkChange { from: a.clone(), to: b.clone(), cut, both_ways: true, network };
            self.lab_request(|lab| lab.lab_set_link(&body)).await?;
        }
        for node in cables {
            // As in the simulator, a cable that the node lacks is ignored.
            let node_number = cluster_lab::node_number(node).unwrap_or_default();
            if self.layout.networks_of(node_number.into()).any(|own| own == number) {
                self.set_cables_cut(node, Some(number), cut).await?;
            }
        }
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
            bail!("'{resource}' does not run anywhere, so it cannot fail");
        }
        Ok(std::fs::write(folder.join(file), "")?)
    }

    /// Sends SIGKILL to the monitor that hosts a resource on its owner. The process id of a monitor that has just been
    /// started takes a moment to be reported.
    async fn kill_monitor_of(&self, resource: &str) -> Result<()> {
        let started = self.lab_time();
        while self.monitor_of(resource).await?.is_none_or(|pid| kill_process(pid, Signal::KILL).is_err()) {
            if self.lab_time() - started >= TOLERANCE {
                bail!(SimError::NoMonitor { resource: resource.to_owned() });
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// The process that hosts a resource, as its owner reports it.
    async fn monitor_of(&self, resource: &str) -> Result<Option<Pid>> {
        let objects = self.fetch_objects().await?;
        let view = objects.resources.iter().find(|view| view.name == resource);
        let view = view.with_context(|| format!("there is no resource '{resource}'"))?;
        let Some(owner) = self.client.find_node(&view.owner_node).await? else { return Ok(None) };
        let process_id = owner.with_timeout(REQUEST_TIMEOUT).resource(resource).await?.monitor_process_id;
        Ok(process_id.and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)))
    }

    async fn set_cables_cut(&mut self, node: &str, network: Option<u8>, cut: bool) -> Result<()> {
        for other in self.nodes.clone().iter().filter(|other| *other != node) {
            self.record_cut(node, other, cut);
        }
        self.lab_request(|lab| lab.lab_set_cables(&CableChange { node: node.to_owned(), cut, network })).await
    }

    pub(super) fn record_cut(&mut self, a: &str, b: &str, cut: bool) {
        let pair = if a < b { (a.to_owned(), b.to_owned()) } else { (b.to_owned(), a.to_owned()) };
        if cut {
            self.cuts.insert(pair);
        } else {
            self.cuts.remove(&pair);
        }
    }

    async fn restore_links(&mut self) -> Result<()> {
        self.cuts.clear();
        let single_partition = PartitionRequest { sides: vec![self.nodes.clone()] };
        self.lab_request(|lab| lab.lab_partition(&single_partition)).await
    }

    async fn set_storage_cut(&mut self, nodes: &[String], cut: bool) -> Result<()> {
        for node in nodes {
            self.lab_request(|lab| lab.lab_set_storage_path(&StorageChange { node: node.clone(), cut })).await?;
        }
        Ok(())
    }

    /// Applies a service fault to all of `nodes` concurrently.
    async fn inject_service_fault(&mut self, fault: ServiceFault, nodes: &[String]) -> Result<()> {
        let lab = self.client.lab()?.clone();
        let switches = StartSwitches {
            force_quorum: fault == ServiceFault::ForceQuorum,
            prevent_quorum: fault == ServiceFault::PreventQuorum,
            rebuild: false,
        };
        let to_call = |node: &String| match fault {
            ServiceFault::Kill => lab.lab_node_action(node, NodeAction::Kill),
            ServiceFault::Freeze => lab.lab_node_action(node, NodeAction::Freeze),
            ServiceFault::KillService | ServiceFault::FreezeService => unreachable!("unsupported_steps refuses these"),
            ServiceFault::Thaw => lab.lab_node_action(node, NodeAction::Thaw),
            ServiceFault::Stop => lab.lab_node_action(node, NodeAction::Stop),
            ServiceFault::Start | ServiceFault::ForceQuorum | ServiceFault::PreventQuorum => {
                lab.lab_start_node(node, switches)
            }
        };
        self.is_forced |= fault == ServiceFault::ForceQuorum;
        self.update_host_check(|hosts, cluster| hosts.is_forced = cluster.is_forced);
        if fault == ServiceFault::Freeze {
            self.update_host_check(|hosts, _| hosts.frozen.extend(nodes.iter().cloned()));
        }
        let results = join_all(nodes.iter().map(|node| to_call(node).into_future())).await;
        if fault != ServiceFault::Freeze {
            self.update_host_check(|hosts, _| hosts.frozen.retain(|node| !nodes.contains(node)));
        }
        for error in results.into_iter().filter_map(Result::err).map(to_request_error) {
            // As in the simulator, freezing a stopped node or starting a running one is a no-op.
            let is_strict = matches!(fault, ServiceFault::ForceQuorum | ServiceFault::PreventQuorum);
            let is_no_op = matches!(&error, RequestError::Refused(refusal)
                if refusal.code == win32::ERROR_INVALID_STATE && !cluster_lab::is_start_failure(refusal));
            if is_strict || !is_no_op {
                bail!("{error}");
            }
        }
        Ok(())
    }

    pub(super) async fn lab_request(&self, request: impl FnOnce(&Client) -> rest::Call<LabView>) -> Result<()> {
        request(self.client.lab()?).await.map(drop).map_err(|error| anyhow!("{}", to_request_error(error)))
    }

    /// Updates the state of the single-host checker.
    pub(super) fn update_host_check(&self, change: impl FnOnce(&mut SingleHostCheck, &ScenarioCluster)) {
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
        Behaviour::FailsCheck(HealthCheck::LooksAlive, times) => current.fail_looks_alive = times,
        Behaviour::FailsCheck(HealthCheck::IsAlive, times) => current.fail_is_alive = times,
        Behaviour::HangsInCheck(HealthCheck::LooksAlive) => current.hangs_looks_alive = true,
        Behaviour::HangsInCheck(HealthCheck::IsAlive) => current.hangs_is_alive = true,
        Behaviour::Takes(Call::Online, span) => current.online_ms = span.0,
        Behaviour::Takes(Call::Offline, span) => current.offline_ms = span.0,
        Behaviour::CannotOpen => current.cannot_open = true,
        Behaviour::Works => *current = behaviour::Behaviour::default(),
    }
}

/// Converts property values to JSON by their declared types. Unknown properties are left for the cluster to refuse.
pub(super) fn json_values(kind: Kind, values: &[(String, String)]) -> JsonProperties {
    let number = |text: &str| match text.strip_prefix("0x") {
        Some(hex) => u64::from_str_radix(hex, 16).ok(),
        None => text.parse().ok(),
    };
    let value = |name: &str, text: &str| match (properties::find(kind, name).map(|p| p.kind), number(text)) {
        (Some(ValueType::MULTI_SZ), _) => json!(text.split(',').collect::<Vec<_>>()),
        (Some(ValueType::SZ), _) | (_, None) => json!(text),
        (_, Some(number)) => json!(number),
    };
    values.iter().map(|(name, text)| (name.clone(), value(name, text))).collect()
}
