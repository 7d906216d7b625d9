//! An address comes online only where its network is (reference 09): on a node with an interface
//! there that has not failed.
//!
//! If the interface fails, so does the address, and its group moves to a node reachable on that
//! network. An address outside all subnets belongs to the first client network that connects all
//! nodes, if there is one. With a single network, every address is on it, and only a pulled cable
//! fails an address.
//!
//! A network whose Role does not admit clients takes no address. One that is there already fails
//! when it is next brought online.

use wolfden_api::built_in_types::{self, Class, STAND_IN_SUFFIX};
use wolfden_api::call::Cause;
use wolfden_api::codes::events::RES_IPADDR_INVALID_NETWORK_ROLE;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, names};

use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Resource, ResourceState};
use crate::state::nodes::network::Network;
use crate::state::nodes::network_health::InterfaceState;

impl ClusterState {
    /// The network that a resource needs: the one in its private property `Network`, else the one
    /// that contains its `Address`. A network without interfaces, as from imported registry text,
    /// is ignored.
    fn required_network(&self, resource: &Resource) -> Option<&Network> {
        // Placement asks often, and a healthy single network keeps no address from any node.
        if let [only] = self.config.networks.as_slice()
            && only.is_open_to_clients()
            && self.disconnected.is_empty()
        {
            return None;
        }
        self.network_of_address(resource).filter(|network| !network.interfaces.is_empty())
    }

    /// The network of an address, for display and for policy; `None` for other resources.
    #[must_use]
    pub fn network_of_address(&self, resource: &Resource) -> Option<&Network> {
        let type_name = &resource.config.type_name;
        let is_address = resource.config.class == Class::Address
            || type_name.strip_suffix(STAND_IN_SUFFIX).map(Class::of) == Some(Class::Address);
        // A scenario makes a resource without a type an address by giving it a network.
        if !is_address && !built_in_types::is_untyped(type_name) {
            return None;
        }

        let parameters = self.hive.values(&Object::Resource(resource.id).parameters_key());
        let named = parameters.sz("Network").filter(|name| !name.is_empty());
        let address = parameters.sz("Address").filter(|_| is_address);
        match (self.config.networks.as_slice(), named, address) {
            (_, None, None) if is_address => self.default_client_network(),
            (_, None, None) => None,
            ([only], _, _) => Some(only),
            (networks, Some(named), _) => networks.iter().find(|network| {
                names::same(&network.name, &named) || names::same(&network.id.to_string(), &named)
            }),
            (networks, None, Some(address)) => networks
                .iter()
                .find(|network| network.subnet.is_some_and(|subnet| subnet.contains(&address)))
                .or_else(|| self.default_client_network()),
        }
    }

    /// The first network that admits clients and that no node is known to be without.
    fn default_client_network(&self) -> Option<&Network> {
        let connects_all = |network: &Network| {
            network.interfaces.is_empty() || self.nodes.keys().all(|node| network.has_node(*node))
        };
        let mut networks = self.config.networks.iter();
        networks.find(|network| network.is_open_to_clients() && connects_all(network))
    }

    /// Updates the addresses that refer to a network by the name that it had in `before`. Libraries
    /// and clients read that property, so it cannot hold the id instead.
    pub(super) fn follow_network_rename(
        &mut self,
        before: &ClusterState,
        id: Guid,
        effects: &mut Effects,
    ) {
        let network = Object::Network(id);
        let (Ok(old_name), Ok(new_name)) = (before.name_of(&network), self.name_of(&network))
        else {
            return;
        };
        if old_name == new_name {
            return;
        }

        for address in before.resources.values().filter(|r| before.network_of_address(r).is_some())
        {
            let key = Object::Resource(address.id).parameters_key();
            let has_old_name = |state: &ClusterState| {
                state.hive.sz(&key, "Network").is_some_and(|name| names::same(&name, &old_name))
            };
            if has_old_name(before) && has_old_name(self) {
                self.write_hive(Batch::at(key).set_value("Network", Value::sz(&new_name)), effects);
            }
        }
    }

    /// Why a resource cannot be brought online on its owner because of its network. Logs event 1223
    /// if the network is closed to clients.
    pub(super) fn network_failure_at_start(
        &self,
        id: Guid,
        effects: &mut Effects,
    ) -> Option<Cause> {
        let resource = self.resources.get(&id)?;
        let Some(closed) =
            self.required_network(resource).filter(|network| !network.is_open_to_clients())
        else {
            return self.network_failure(id);
        };

        effects
            .log_event::<RES_IPADDR_INVALID_NETWORK_ROLE>(&[&resource.config.name, &closed.name]);
        Some(Cause::Explained {
            message: format!("network '{}' admits no clients; set its Role to 3", closed.name),
            event: None,
            cause: Box::new(Cause::Reported { code: win32::ERROR_CLUSTER_INVALID_NETWORK }),
        })
    }

    /// Why a resource cannot run on a node because of its network; `None` if it can.
    pub(super) fn missing_network_reason(
        &self,
        resource: &Resource,
        node: NodeId,
    ) -> Option<String> {
        let network = self.required_network(resource)?;
        let name = &resource.config.name;
        let network_name = &network.name;
        match network.interfaces.get(&node) {
            None => Some(format!("has no interface on '{network_name}', which '{name}' needs")),
            Some(interface) if self.interface_state(network, node) == InterfaceState::Failed => {
                Some(format!(
                    "cannot use '{network_name}', which '{name}' needs: its interface '{}' has \
                     failed",
                    interface.name
                ))
            }
            Some(_) => None,
        }
    }

    /// Why a group cannot run on `node`: the reason of the first resource that it needs and whose
    /// network is unusable there.
    pub(in crate::state) fn group_missing_network_reason(
        &self,
        group: Guid,
        node: NodeId,
    ) -> Option<String> {
        self.blocking_resources(group, node)
            .find_map(|resource| self.missing_network_reason(resource, node))
    }

    /// The failure cause for a resource whose network is unusable on its owner node.
    pub(super) fn network_failure(&self, id: Guid) -> Option<Cause> {
        let resource = self.resources.get(&id)?;
        let owner = self.groups.get(&resource.group)?.owner;
        let message = format!(
            "node '{}' {}",
            self.node_name(owner),
            self.missing_network_reason(resource, owner)?
        );
        Some(Cause::Explained {
            message,
            event: None,
            cause: Box::new(Cause::Reported { code: win32::ERROR_NETWORK_NOT_AVAILABLE }),
        })
    }

    /// Fails every running resource whose network is no longer usable on its owner node, and lets
    /// alternatives start whose network has become usable.
    pub(in crate::state) fn on_usable_networks_changed(&mut self, effects: &mut Effects) {
        use ResourceState::{Online, OnlineCallIssued, OnlinePending, WaitingToGoOffline};
        let is_running = |resource: &&Resource| {
            matches!(resource.state, Online | OnlineCallIssued | OnlinePending | WaitingToGoOffline)
        };
        let running: Vec<Guid> =
            self.resources.values().filter(is_running).map(|resource| resource.id).collect();
        for id in running {
            let Some(cause) = self.network_failure(id) else { continue };
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.failing = Some(cause);
            }
            self.issue_call(id, ResourceState::Terminating, effects);
        }

        self.touch_groups_with_or_dependencies(effects);
    }
}
