//! An address comes online only where its network is (reference 09): on a node with an interface there that has not
//! failed.
//!
//! If the interface fails, so does the address, and its group moves to a node reachable on that network. This does not
//! apply to a single-network cluster or to an address outside all networks.

use super::effects::Effects;
use super::links::InterfaceState;
use super::network::Network;
use super::object::Object;
use super::objects::{ClusterState, Resource, ResourceState};
use crate::call::Cause;
use crate::{Guid, NodeId, code};

impl ClusterState {
    /// The network that a resource needs: the one of its private property `Network`, else the one where its `Address` is. Of
    /// one without interfaces nobody knows who is on it: so it is with those of a cluster that was imported.
    fn network_of(&self, resource: &Resource) -> Option<&Network> {
        self.named_network(resource).filter(|network| !network.interfaces.is_empty())
    }

    fn named_network(&self, resource: &Resource) -> Option<&Network> {
        let networks = &self.config.networks;
        if networks.len() < 2 {
            return None;
        }
        let stored = |name: &str| self.hive.sz(&Object::Resource(resource.id).parameters(), name);
        if let Some(named) = stored("Network").filter(|name| !name.is_empty()) {
            let is_named = |name: &str| cluster_api::names::same(name, &named);
            return networks.iter().find(|network| is_named(&network.name) || is_named(&network.id.to_string()));
        }
        let address = stored("Address")?;
        networks.iter().find(|network| network.subnet.is_some_and(|subnet| subnet.holds(&address)))
    }

    /// Why a resource cannot be on a node for want of a network; `None` when it can.
    pub(super) fn lacks_network(&self, resource: &Resource, node: NodeId) -> Option<String> {
        let network = self.network_of(resource)?;
        let (name, network_name) = (&resource.config.name, &network.name);
        match network.interfaces.get(&node) {
            None => Some(format!("has no interface on '{network_name}', which '{name}' needs")),
            Some(interface) if self.interface_state(network, node) == InterfaceState::Failed => Some(format!(
                "cannot use '{network_name}', which '{name}' needs: its interface '{}' has failed",
                interface.name
            )),
            Some(_) => None,
        }
    }

    /// The same of all resources of a group.
    pub(super) fn group_lacks_network(&self, group: Guid, node: NodeId) -> Option<String> {
        self.resources_of(group).find_map(|resource| self.lacks_network(resource, node))
    }

    /// What a resource fails with that is to run on its owner and lacks a network there.
    pub(super) fn network_failure(&self, id: Guid) -> Option<Cause> {
        let resource = self.resources.get(&id)?;
        let owner = self.groups.get(&resource.group)?.owner;
        let words = format!("node '{}' {}", self.node_name(owner), self.lacks_network(resource, owner)?);
        Some(Cause::Explained { words, cause: Box::new(Cause::Reported { code: code::ERROR_NETWORK_NOT_AVAILABLE }) })
    }

    /// Interfaces have failed: what needs them ends where it is.
    pub(super) fn fail_addresses(&mut self, effects: &mut Effects) {
        use ResourceState::{Online, OnlineCallIssued, OnlinePending};
        let runs = |resource: &&Resource| matches!(resource.state, Online | OnlineCallIssued | OnlinePending);
        let running: Vec<Guid> = self.resources.values().filter(runs).map(|resource| resource.id).collect();
        for id in running {
            let Some(cause) = self.network_failure(id) else { continue };
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.failing = Some(cause);
            }
            self.issue(id, ResourceState::Terminating, effects);
        }
    }
}
