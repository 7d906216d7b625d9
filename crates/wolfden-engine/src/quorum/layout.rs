//! Everything that decides which failures a cluster survives: the model, the weights, and where the
//! voters are located.

use serde::Serialize;
use wolfden_api::{NodeId, names};

use super::model::{Model, Voter};
use crate::state::ClusterState;

/// A cluster's quorum configuration, with all of its nodes up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Layout {
    pub model: Model,
    /// In the order of their ids.
    pub nodes: Vec<LayoutNode>,
    /// `None`: there is no witness, or it shares its site with no node.
    pub witness_site: Option<String>,
    pub dynamic_quorum: bool,
    /// `LowerQuorumPriorityNodeID`.
    pub lower_priority: Option<NodeId>,
    /// `PreferredSite`.
    pub preferred_site: Option<String>,
}

/// A node of a [`Layout`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct LayoutNode {
    pub id: NodeId,
    pub name: String,
    /// `NodeWeight` is 1.
    pub has_weight: bool,
    pub site: Option<String>,
}

impl Layout {
    /// Nodes with equal weights and without sites, called `node 1` and so on.
    #[must_use]
    pub fn uniform(nodes: u32, model: Model, dynamic_quorum: bool) -> Layout {
        let node = |id| LayoutNode {
            id: NodeId(id),
            name: format!("node {id}"),
            has_weight: true,
            site: None,
        };
        let nodes = (1..=nodes).map(node).collect();
        Layout {
            model,
            nodes,
            witness_site: None,
            dynamic_quorum,
            lower_priority: None,
            preferred_site: None,
        }
    }

    /// The configuration of a cluster, with the sites that FaultDomainId names. The witness's site
    /// is not part of the state.
    #[must_use]
    pub fn of(state: &ClusterState, witness_site: Option<&str>) -> Layout {
        let nodes = state.nodes.values().map(|node| LayoutNode {
            id: node.id,
            name: node.config.name.clone(),
            has_weight: node.config.weight == 1,
            site: node.config.domain.first().cloned(),
        });
        Layout {
            model: state.quorum.model,
            nodes: nodes.collect(),
            witness_site: if state.quorum.witness.is_some() {
                witness_site.map(str::to_owned)
            } else {
                None
            },
            dynamic_quorum: state.config.dynamic_quorum,
            lower_priority: state.config.lower_priority.filter(|id| state.nodes.contains_key(id)),
            preferred_site: Some(state.config.preferred_site.clone())
                .filter(|site| !site.is_empty()),
        }
    }

    /// The sites that have nodes, in the order of their first nodes. Empty if all nodes are at the
    /// same one.
    #[must_use]
    pub fn sites(&self) -> Vec<&str> {
        let mut sites: Vec<&str> = Vec::new();
        for site in self.nodes.iter().filter_map(|node| node.site.as_deref()) {
            if !sites.iter().any(|known| names::same(known, site)) {
                sites.push(site);
            }
        }
        sites.retain(|site| !self.nodes.iter().all(|node| node.is_at(site)));
        sites
    }

    /// Whether the witness is at this site.
    #[must_use]
    pub fn has_witness_at(&self, site: &str) -> bool {
        self.witness_site.as_deref().is_some_and(|own| names::same(own, site))
    }

    /// The name of a node, or the kind of the witness.
    #[must_use]
    pub fn voter_name(&self, voter: Voter) -> String {
        let node = self.nodes.iter().find(|node| Voter::Node(node.id) == voter);
        node.map_or_else(|| voter.to_string(), |node| node.name.clone())
    }
}

impl LayoutNode {
    #[must_use]
    pub fn is_at(&self, site: &str) -> bool {
        self.site.as_deref().is_some_and(|own| names::same(own, site))
    }
}
