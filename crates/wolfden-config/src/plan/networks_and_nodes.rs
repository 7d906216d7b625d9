//! The settings of networks and nodes that are not properties. Some describe the machines, which
//! applying a document cannot change, so a difference there is only reported.

use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{DrainMode, Failback, Operation};
use wolfden_engine::state::{NETWORK_PRIORITY, Network, STRICT_SUBNETS};

use super::{DiffAction, Part, Planner, Subject, format_names};

const ONLY_WHEN_NEW: &str = "only a new cluster gets this from a file";

impl Planner<'_> {
    /// Gives the cluster's networks the names that a whole cluster's document has for them. They
    /// correspond by their subnets, or else by their order.
    pub(super) fn rename_networks(&mut self) {
        let networks = self.original.networks_by_number();
        let wanted = &self.document.networks;
        if self.document.nodes.is_empty() || wanted.len() != networks.len() {
            return;
        }

        for (item, at_position) in wanted.iter().zip(&networks) {
            let has_subnet = |network: &&&Network| {
                network.subnet.is_some() && network.subnet == item.stated_subnet()
            };
            let network = networks.iter().find(has_subnet).unwrap_or(at_position);
            let object = Object::Network(network.id);
            let current = self.scratch.state.name_of(&object).unwrap_or_default();
            let is_matched = networks.iter().any(|other| same(&other.name, &item.name))
                || wanted.iter().any(|other| same(&other.name, &current));
            if is_matched {
                continue;
            }

            let subject = Subject::object(Kind::Network, &item.name);
            if self.try_operation(&subject, Operation::Rename { object, name: item.name.clone() }) {
                let detail = format!("Name: {current} -> {}", item.name);
                self.record_difference(DiffAction::Change, &subject, vec![detail]);
            }
        }
    }

    pub(super) fn change_networks(&mut self) {
        let state = self.original;
        let networks = self.scratch.state.config.networks.clone();
        let mut is_same_layout = true;
        for wanted in &self.document.networks {
            let subject = Subject::object(Kind::Network, &wanted.name);
            let Some(network) = networks.iter().find(|n| same(&n.name, &wanted.name)) else {
                is_same_layout = false;
                continue;
            };

            if wanted.stated_subnet().is_some_and(|subnet| Some(subnet) != network.subnet) {
                is_same_layout = false;
                let current =
                    network.subnet.map_or("as it is".to_owned(), |subnet| subnet.to_string());
                self.skip(&subject, format!("its subnet stays {current}; {ONLY_WHEN_NEW}"));
            }
            let has_other_nodes = state
                .nodes
                .values()
                .any(|node| wanted.has_node(&node.config.name) != network.has_node(node.id));
            if has_other_nodes && (wanted.nodes.is_some() || self.exact) {
                let current =
                    network.interfaces.keys().map(|node| state.node_name(*node)).collect();
                self.skip(
                    &subject,
                    format!("its nodes stay {}; {ONLY_WHEN_NEW}", format_names(current)),
                );
            }

            let key = Object::Network(network.id).key();
            let is_withdrawn = self.document.withdrawn_from(&subject).contains(&Part::Priority);
            if state.hive.dword(&key, NETWORK_PRIORITY) != wanted.priority
                && (wanted.priority.is_some() || self.exact || is_withdrawn)
            {
                let shown = wanted.priority.map_or("not set".to_owned(), |place| place.to_string());
                self.set_value(
                    &subject,
                    &key,
                    NETWORK_PRIORITY,
                    wanted.priority,
                    format!("priority -> {shown}"),
                );
            }
        }

        for network in &networks {
            if self.is_withdrawn(Kind::Network, &network.name) {
                let reason = "it is not in the file, but applying a file removes no network";
                self.skip(&Subject::object(Kind::Network, &network.name), reason);
            }
        }

        // In a cluster with other subnets, this would make the document's addresses fail.
        let is_strict = state.hive.dword("", STRICT_SUBNETS) == Some(1);
        if let Some(wanted) = self.document.cluster.strict_subnets
            && wanted != is_strict
            && (is_same_layout || !wanted)
        {
            let subject = Subject::object(Kind::Cluster, "");
            let detail = format!("strict_subnets -> {wanted}");
            self.set_value(&subject, "", STRICT_SUBNETS, wanted.then_some(1), detail);
        }

        let has_witness_site =
            self.document.quorum.as_ref().is_some_and(|q| q.witness_site.is_some());
        if has_witness_site
            || !self.document.site_links.is_empty()
            || self.document.client.is_some()
            || self.document.lab != Default::default()
        {
            let reason =
                "witness_site, site_links, client and lab apply only to labs and simulations";
            self.skip(&Subject::object(Kind::Cluster, ""), reason);
        }
    }

    pub(super) fn change_nodes(&mut self) {
        let state = self.original;
        for node in state.nodes.values() {
            let subject = Subject::object(Kind::Node, &node.config.name);
            let Some(wanted) = self.document.node(&node.config.name) else {
                if self.removes(Kind::Node, &node.config.name) && !self.document.nodes.is_empty() {
                    self.skip(
                        &subject,
                        "it is not in the file; remove it with `cluster node evict`",
                    );
                }
                continue;
            };

            if wanted.id.is_some_and(|id| id != node.id.0) {
                self.skip(&subject, format!("its id stays {}; {ONLY_WHEN_NEW}", node.id));
            }
            let interfaces =
                state.config.networks.iter().filter_map(|n| n.interfaces.get(&node.id));
            let current: Vec<String> =
                interfaces.map(|interface| interface.address.clone()).collect();
            if !wanted.addresses.iter().all(|address| current.contains(address)) {
                self.skip(
                    &subject,
                    format!("its addresses stay {}; {ONLY_WHEN_NEW}", current.join(", ")),
                );
            }

            let Some(paused) = wanted.paused.filter(|paused| *paused != node.paused) else {
                continue;
            };
            let operation = if paused {
                Operation::PauseNode { node: node.id.into(), drain: DrainMode::None, target: None }
            } else {
                Operation::ResumeNode { node: node.id.into(), failback: Failback::None }
            };
            if self.try_operation(&subject, operation) {
                self.record_difference(
                    DiffAction::Change,
                    &subject,
                    vec![format!("paused -> {paused}")],
                );
            }
        }
    }

    /// Writes or deletes a number in the registry.
    fn set_value(
        &mut self,
        subject: &Subject,
        key: &str,
        name: &str,
        value: Option<u32>,
        detail: String,
    ) {
        let batch = match value {
            Some(value) => Batch::at(key).set_value(name, Value::dword(value)),
            None => Batch::at(key).delete_value(name),
        };
        if self.try_operation(subject, Operation::Registry { batch }) {
            self.record_difference(DiffAction::Change, subject, vec![detail]);
        }
    }
}
