//! Nodes that join a running lab, are evicted from its cluster, and join again.
//!
//! An eviction is a request to the cluster, by any interface and at any node, so the lab finds out
//! by comparing its nodes with the cluster's. An evicted node keeps its folder, its log and its
//! addresses. When it joins again it gets the lowest free id, and its old store is set aside.

use std::sync::Arc;
use std::time::Duration;

use wolfden_api::codes::win32;
use wolfden_api::{Level, Refusal, names};
use wolfden_engine::ProcessState;
use wolfden_node::store::identity;
use wolfden_view::history::{Fact, Process};
use wolfden_view::lab::NewNode;

use super::lab_dir::has_node;
use super::lab_state::LabState;
use super::node_actions::invalid_state;
use super::node_list::{self, NodeRecord};
use super::node_process::{self, LabNode};
use super::options::MAX_NODES;
use super::status_poll::{LinkDelivery, NewestNode};
use super::{discovery, networks, status_poll};

/// How long nodes that are slow, or are electing a leader, may take to say who the members are.
const MEMBERS_TIMEOUT: Duration = Duration::from_secs(20);
const MEMBERS_RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// How long the lab waits to learn of evictions before it stops, or before it starts its nodes.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(5);

/// Updates the lab's evictions and sites from the node with the newest state. Does nothing if they
/// are current at that log index, or if a membership change is in progress.
pub(super) async fn follow(lab: Arc<LabState>, NewestNode { api, applied }: NewestNode) {
    let Ok(_guard) = lab.membership_change.try_lock() else { return };
    let is_compared = lab.state().compared_index == applied;
    if !is_compared && lab.find_evictions(&api).await {
        lab.state().compared_index = applied;
    }

    let are_sites_current =
        lab.state().sites.version().is_some_and(|version| version.applied == applied);
    if !are_sites_current {
        lab.read_sites_from(&api).await;
    }
}

impl LabState {
    /// `POST /lab/nodes`. Returns the node's name once it has joined.
    pub(super) async fn add_node(self: Arc<LabState>, request: NewNode) -> Result<String, Refusal> {
        let _guard = self.membership_change.lock().await;
        let members = self.require_current_members().await?;
        let records = self.state().records();
        let name = request
            .name
            .unwrap_or_else(|| node_list::next_name(&records, &self.options.node_prefix));
        if let Some(member) = members.iter().find(|member| names::same(member, &name)) {
            let text = format!(
                "{member} is already a member; if it is down, run `cluster node start {member}`"
            );
            return Err(
                Refusal::new(win32::ERROR_CLUSTER_NODE_EXISTS, text).with_fact("Node", member)
            );
        }

        let name = match node_list::find(&records, &name) {
            Some(record) => {
                self.add_former_node(record, &request.subnets).await?;
                record.name.clone()
            }
            None => {
                self.add_new_node(&records, name.clone(), &request.subnets).await?;
                name
            }
        };

        self.emit_process_change(
            Level::Information,
            format!("{name} has joined"),
            &name,
            ProcessState::Running,
        );
        discovery::update(&self);
        Ok(name)
    }

    /// Adds any of these nodes that turn out to be evicted. The previous lab may have stopped
    /// before it learned of the eviction.
    pub(super) async fn readmit(self: &Arc<LabState>, nodes: Vec<String>) {
        for name in nodes {
            let request = NewNode { name: Some(name.clone()), subnets: Vec::new() };
            match Arc::clone(self).add_node(request).await {
                Ok(_) => {}
                Err(refusal) if refusal.code == win32::ERROR_CLUSTER_NODE_EXISTS => {}
                Err(refusal) => self.emit_warning(
                    format!("{name} may no longer be a member: {refusal}"),
                    Some(&name),
                ),
            }
        }
    }

    /// Adds a node to the lab's node list, and then joins it to the cluster. If the join fails
    /// before the node's folder holds a member's data, the node is removed from the lab again.
    async fn add_new_node(
        self: &Arc<LabState>,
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

        let record = node_list::new_record(others, name, &self.directory)
            .map_err(|error| Refusal::new(win32::ERROR_INVALID_NAME, error.to_string()))?;
        let layout = networks::layout_with_node(&self.layout(), record.number, subnets)?;
        if layout.has_subnets() {
            networks::save_layout(&self.directory, &layout)
                .map_err(|error| self.write_refusal(&error))?;
        }

        // The node counts as evicted until it has joined, so that it is not started again if the
        // lab stops in the meantime.
        let record = NodeRecord { is_evicted: true, ..record };
        node_list::save(&self.directory, &[others, std::slice::from_ref(&record)].concat())
            .map_err(|error| self.write_refusal(&error))?;
        self.set_layout(layout);
        self.state().members.insert(record.name.clone(), LabNode::new(&self.directory, &record));

        let joined = self.join(&record.name).await;
        if joined.is_err() && !has_node(&self.directory.join(&record.name)) {
            self.forget(&record.name)?;
        }
        joined
    }

    async fn add_former_node(
        self: &Arc<LabState>,
        record: &NodeRecord,
        subnets: &[u8],
    ) -> Result<(), Refusal> {
        let name = &record.name;
        let layout = self.layout();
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

        self.kill_and_keep_down(name).await;
        self.clear_faults(name)?;
        self.join(name).await
    }

    /// Starts the service of a node that is not a member, with an empty store.
    async fn join(self: &Arc<LabState>, name: &str) -> Result<(), Refusal> {
        if let Some(member) = self.state().members.get_mut(name) {
            member.switches.rebuild = true;
        }
        if let Err(failure) = node_process::start(self, name).await {
            self.kill_and_keep_down(name).await;
            return Err(invalid_state(name, format!("{name} did not join: {failure}")));
        }

        // Nodes identify links and distances by node id, and the new node may have reused an id.
        for member in self.state().members.values_mut() {
            member.links = LinkDelivery::Outdated;
        }
        self.finish_join(name).await;
        Ok(())
    }

    /// Notes that the cluster has admitted a node. The caller holds `membership_change`.
    pub(super) async fn finish_join(&self, name: &str) {
        let was_evicted = self
            .state()
            .members
            .get_mut(name)
            .is_some_and(|node| std::mem::take(&mut node.is_evicted));
        if was_evicted {
            self.save_nodes();
        }
        self.wait_for_interfaces(name).await;
    }

    /// `DELETE /lab/nodes/{node}`
    pub(super) async fn remove_node(self: Arc<LabState>, name: String) -> Result<(), Refusal> {
        let _guard = self.membership_change.lock().await;
        self.require_state(&name, "known", |_| true)?;

        // Require the cluster to confirm the eviction, because a member's store may be the only one
        // that has the latest changes.
        if self.require_current_members().await?.iter().any(|member| names::same(member, &name)) {
            return Err(invalid_state(
                &name,
                format!("{name} is a member; evict it first: cluster node evict {name} --wait"),
            ));
        }

        self.kill_and_keep_down(&name).await;
        self.clear_faults(&name)?;
        self.forget(&name)?;
        self.history.record(Fact::NodeDeleted { node: name.clone() });
        self.emit_info(format!("{name} was removed and its folder was deleted"), None);
        Ok(())
    }

    async fn kill_and_keep_down(&self, name: &str) {
        if let Some(member) = self.state().members.get_mut(name) {
            member.is_down_on_purpose = true;
            if !member.has_never_joined() {
                self.record_process(name, Process::Stopped);
            }
        }
        self.kill_processes(name).await;
    }

    /// Restores the links, the cables and the storage path of a node.
    fn clear_faults(&self, name: &str) -> Result<(), Refusal> {
        {
            let mut state = self.state();
            state.cuts.retain(|(from, to)| from != name && to != name);
            state.network_cuts.retain(|(_, from, to)| from != name && to != name);
            if let Some(member) = state.members.get_mut(name) {
                member.unplugged.clear();
                member.lost_share = None;
            }
        }
        self.set_storage(name, false)
    }

    /// Deletes a node that has no processes, with its folder.
    fn forget(&self, name: &str) -> Result<(), Refusal> {
        let folder = self.directory.join(name);
        if folder.exists() {
            std::fs::remove_dir_all(folder).map_err(|error| self.write_refusal(&error))?;
        }
        self.state().members.remove(name);
        self.save_nodes();
        self.notify_watchers();
        Ok(())
    }

    /// Detects evictions since the last poll. If no node responds in time, a later poll detects
    /// them.
    pub(super) async fn refresh_evictions(&self) {
        let refresh = async {
            let Some(newest) = status_poll::poll_health(self).await else { return };
            let _guard = self.membership_change.lock().await;
            self.find_evictions(&newest.api).await;
        };
        let _ = tokio::time::timeout(REFRESH_TIMEOUT, refresh).await;
    }

    /// Compares the lab's nodes with those that the node at `api` knows. Returns false if the
    /// members could not be read. The caller holds `membership_change`.
    async fn find_evictions(&self, api: &str) -> bool {
        let joined = self.joined_nodes();
        // A local read is cheap, and nearly always shows that nothing has changed.
        let Some(listed) = self.members_known_at(api, false).await else { return false };
        if self.changed_nodes(&joined, &listed).is_empty() {
            return true;
        }
        self.read_evictions().await.is_some()
    }

    /// Reads and returns the cluster's current members, and updates `is_evicted` of the lab's nodes
    /// to match.
    async fn read_evictions(&self) -> Option<Vec<String>> {
        // List these first. A node that joins during the read would otherwise look evicted.
        let joined = self.joined_nodes();
        let listed = self.cluster_members().await?;

        for NodeRecord { name, is_evicted: was_evicted, .. } in self.changed_nodes(&joined, &listed)
        {
            if let Some(member) = self.state().members.get_mut(&name) {
                member.is_evicted = !was_evicted;
            }
            self.save_nodes();
            if !was_evicted {
                self.emit_info(
                    format!(
                        "{name} is no longer a member; to add it again, run `cluster lab add \
                         {name}`"
                    ),
                    Some(&name),
                );
            }
            self.notify_watchers();
        }
        Some(listed)
    }

    async fn require_current_members(&self) -> Result<Vec<String>, Refusal> {
        let deadline = tokio::time::Instant::now() + MEMBERS_TIMEOUT;
        loop {
            status_poll::poll_health(self).await;
            if let Some(members) = self.read_evictions().await {
                return Ok(members);
            }

            let may_have_quorum = |node: &LabNode| {
                node.api().is_some() && (node.health.is_quorate || !node.health.is_responsive)
            };
            let is_undecided = self.state().members.values().any(may_have_quorum);
            if !is_undecided || tokio::time::Instant::now() >= deadline {
                let text = "the cluster has no quorum, so its members cannot change; start its \
                    nodes, or run `cluster lab heal`";
                return Err(Refusal::new(win32::ERROR_CLUSTER_NO_QUORUM, text));
            }
            tokio::time::sleep(MEMBERS_RETRY_INTERVAL).await;
        }
    }

    /// The nodes that have been members: a node writes its identity when it has been admitted.
    fn joined_nodes(&self) -> Vec<String> {
        self.names()
            .into_iter()
            .filter(|name| self.directory.join(name).join(identity::FILE_NAME).exists())
            .collect()
    }

    /// Those of the `joined` nodes whose `is_evicted` disagrees with the cluster's list.
    fn changed_nodes(&self, joined: &[String], listed: &[String]) -> Vec<NodeRecord> {
        let mut records = self.state().records();
        let is_listed = |name: &str| listed.iter().any(|member| names::same(member, name));
        records.retain(|record| {
            joined.contains(&record.name) && record.is_evicted == is_listed(&record.name)
        });
        records
    }

    /// The names of the cluster's nodes, from the first node that can confirm that they are
    /// current.
    async fn cluster_members(&self) -> Option<Vec<String>> {
        for api in status_poll::quorate_apis(self) {
            if let Some(members) = self.members_known_at(&api, true).await {
                return Some(members);
            }
        }
        None
    }

    /// The names of the cluster's nodes according to the node at `api`. With `is_consistent`, that
    /// node must confirm that its state is current.
    async fn members_known_at(&self, api: &str, is_consistent: bool) -> Option<Vec<String>> {
        let nodes =
            self.get_json(api, &format!("/api/v1/nodes?consistent={is_consistent}")).await?;
        Some(
            nodes
                .as_array()?
                .iter()
                .filter_map(|node| node["Name"].as_str().map(str::to_owned))
                .collect(),
        )
    }

    /// If this fails, the next lab in the folder finds out about evictions by itself.
    fn save_nodes(&self) {
        let records = self.state().records();
        if let Err(error) = node_list::save(&self.directory, &records) {
            tracing::warn!("{} was not written: {error}", node_list::FILE_NAME);
        }
    }

    fn write_refusal(&self, error: &std::io::Error) -> Refusal {
        Refusal::new(
            win32::ERROR_ACCESS_DENIED,
            format!("{} cannot be changed: {error}", self.directory.display()),
        )
    }
}
