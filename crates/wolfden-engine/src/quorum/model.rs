//! The quorum models, and the last agreed votes.
//!
//! A model says who may vote at all: the nodes, the nodes and a witness, or a disk alone. [`Votes`]
//! says who does vote now. The two differ as soon as votes follow the membership (dynamic quorum):
//! a node has the vote that an administrator gave it (`NodeWeight`), and it is in force only while
//! the cluster lets it count (`DynamicWeight`).

use std::fmt;
use std::str::FromStr;

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use wolfden_api::{NodeId, Witness, names};

use crate::state::limits;

/// Size that means node majority: CLUS_NODE_MAJORITY_QUORUM (reference 7.4).
pub const NODE_MAJORITY_SIZE: u32 = 0;
/// Size that means nodes and a witness: CLUS_HYBRID_QUORUM (reference 7.4).
pub const HYBRID_SIZE: u32 = 1024;
/// Size that means the disk alone: CLUS_LEGACY_QUORUM (reference 7.4).
pub const LEGACY_SIZE: u32 = 4_194_304;

/// How votes are counted, by the names that Get-ClusterQuorum shows as QuorumType (reference 7.5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Model {
    /// Every node has a vote.
    NodeMajority,
    /// Every node and the disk witness have a vote.
    NodeAndDiskMajority,
    /// Every node and the file share witness have a vote.
    NodeAndFileShareMajority,
    /// The disk alone has a vote: whoever owns it is the cluster.
    DiskOnly,
}

/// An unknown model name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error(
    "'{0}' is not a quorum model; use NodeMajority, NodeAndDiskMajority, NodeAndFileShareMajority \
     or DiskOnly"
)]
pub struct UnknownModelError(pub String);

impl Model {
    /// Every quorum model.
    pub const ALL: [Model; 4] = [
        Model::NodeMajority,
        Model::NodeAndDiskMajority,
        Model::NodeAndFileShareMajority,
        Model::DiskOnly,
    ];

    /// The name that Get-ClusterQuorum shows.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Model::NodeMajority => "NodeMajority",
            Model::NodeAndDiskMajority => "NodeAndDiskMajority",
            Model::NodeAndFileShareMajority => "NodeAndFileShareMajority",
            Model::DiskOnly => "DiskOnly",
        }
    }

    /// The witness that the model needs.
    #[must_use]
    pub fn witness(self) -> Option<Witness> {
        match self {
            Model::NodeMajority => None,
            Model::NodeAndDiskMajority | Model::DiskOnly => Some(Witness::Disk),
            Model::NodeAndFileShareMajority => Some(Witness::FileShare),
        }
    }

    /// True when nodes may vote.
    #[must_use]
    pub fn has_node_votes(self) -> bool {
        match self {
            Model::NodeMajority | Model::NodeAndDiskMajority | Model::NodeAndFileShareMajority => {
                true
            }
            Model::DiskOnly => false,
        }
    }

    /// The special size that encodes the model in SetClusterQuorumResource and
    /// GetClusterQuorumResource. Disk and file share use the same; the quorum resource's type
    /// distinguishes them.
    #[must_use]
    pub fn size(self) -> u32 {
        match self {
            Model::NodeMajority => NODE_MAJORITY_SIZE,
            Model::NodeAndDiskMajority | Model::NodeAndFileShareMajority => HYBRID_SIZE,
            Model::DiskOnly => LEGACY_SIZE,
        }
    }

    /// The model that SetClusterQuorumResource requests with this size and kind of quorum resource.
    /// `None` if the size is not special (it is a log size in bytes, and the model is unchanged),
    /// or if a file share would be the sole voter, which only a disk can be.
    #[must_use]
    pub fn from_size(size: u32, witness: Witness) -> Option<Model> {
        match (size, witness) {
            (NODE_MAJORITY_SIZE, _) => Some(Model::NodeMajority),
            (HYBRID_SIZE, Witness::Disk) => Some(Model::NodeAndDiskMajority),
            (HYBRID_SIZE, Witness::FileShare | Witness::Cloud) => {
                Some(Model::NodeAndFileShareMajority)
            }
            (LEGACY_SIZE, Witness::Disk) => Some(Model::DiskOnly),
            (_, Witness::Disk | Witness::FileShare | Witness::Cloud) => None,
        }
    }
}

impl fmt::Display for Model {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Model {
    type Err = UnknownModelError;

    /// Reads [`Model::name`], in either case.
    fn from_str(text: &str) -> Result<Model, UnknownModelError> {
        let found = Model::ALL.into_iter().find(|m| names::same(m.name(), text));
        found.ok_or_else(|| UnknownModelError(text.to_owned()))
    }
}

/// A potential vote holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Voter {
    Node(NodeId),
    /// The witness. Its kind is part of its identity: a share that replaces a disk is a different
    /// voter.
    Witness(Witness),
}

impl fmt::Display for Voter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Voter::Node(id) => write!(f, "node {id}"),
            Voter::Witness(kind) => kind.fmt(f),
        }
    }
}

/// The vote of one node. It counts when both are set (reference 7.5, Weights).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeVote {
    /// `NodeWeight`: it may vote. Never set for any node of a disk-only cluster.
    pub weight: bool,
    /// `DynamicWeight`: the cluster lets its vote count.
    pub dynamic: bool,
}

/// The vote of the witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessVote {
    pub kind: Witness,
    /// `WitnessDynamicWeight`: its vote counts.
    pub dynamic: bool,
}

/// The last agreed vote assignment. It is replicated, and every vote count is made against one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Votes {
    /// Every node of the cluster, up or not, with a vote or without.
    pub nodes: VecMap<NodeId, NodeVote>,
    /// The witness, when one is configured.
    pub witness: Option<WitnessVote>,
    /// `DynamicQuorum`: votes follow the membership.
    pub dynamic_quorum: bool,
    /// `LowerQuorumPriorityNodeID`: the node that gives up its vote first when one has to; `None`
    /// is 0 in the registry.
    pub lower_priority: Option<NodeId>,
}

/// Why a configuration is invalid. Clients get `ERROR_CLUSTER_INVALID_NODE_WEIGHT`.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum VotesError {
    #[error("a cluster needs at least one node")]
    NoNode,
    /// No voters, or only the witness in a node-based model.
    #[error(
        "no node has a vote (NodeWeight 1), but {0} requires a voting node; give a node a vote, or \
         use DiskOnly"
    )]
    NoNodeVote(Model),
    #[error(
        "{0} nodes exceed the limit of {max} per cluster; use fewer nodes",
        max = limits::NODES
    )]
    TooManyNodes(usize),
}

impl Votes {
    /// A model's configuration with all votes in force, as without dynamic quorum. `weights` is
    /// each node's `NodeWeight`. Call [`rebalance`](super::rebalance) next.
    ///
    /// # Errors
    /// [`VotesError`] gives the reason.
    pub fn new(
        model: Model,
        weights: &VecMap<NodeId, bool>,
        dynamic_quorum: bool,
        lower_priority: Option<NodeId>,
    ) -> Result<Votes, VotesError> {
        if weights.is_empty() {
            return Err(VotesError::NoNode);
        }
        if weights.len() > limits::NODES {
            return Err(VotesError::TooManyNodes(weights.len()));
        }
        if model.has_node_votes() && !weights.values().any(|weight| *weight) {
            return Err(VotesError::NoNodeVote(model));
        }

        let vote = |weight: bool| NodeVote { weight, dynamic: weight };
        Ok(Votes {
            nodes: weights
                .iter()
                .map(|(id, weight)| (*id, vote(*weight && model.has_node_votes())))
                .collect(),
            witness: model.witness().map(|kind| WitnessVote { kind, dynamic: true }),
            dynamic_quorum,
            lower_priority,
        })
    }

    /// This configuration's quorum model.
    #[must_use]
    pub fn model(&self) -> Model {
        match self.witness.map(|w| w.kind) {
            None => Model::NodeMajority,
            Some(Witness::Disk) if !self.nodes.values().any(|n| n.weight) => Model::DiskOnly,
            Some(Witness::Disk) => Model::NodeAndDiskMajority,
            Some(Witness::FileShare | Witness::Cloud) => Model::NodeAndFileShareMajority,
        }
    }

    /// The voters whose vote is counted.
    #[must_use]
    pub fn voters(&self) -> VecSet<Voter> {
        let nodes = self.nodes.keys().filter(|id| self.has_vote(**id)).map(|id| Voter::Node(*id));
        let witness = self.witness.filter(|w| w.dynamic).map(|w| Voter::Witness(w.kind));
        nodes.chain(witness).collect()
    }

    /// How many votes are counted: the sum of NodeWeight and DynamicWeight of each node, and
    /// WitnessDynamicWeight.
    #[must_use]
    pub fn total(&self) -> usize {
        self.nodes.keys().filter(|id| self.has_vote(**id)).count()
            + usize::from(self.witness_has_vote())
    }

    /// True when the vote of this node is in force.
    #[must_use]
    pub fn has_vote(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|n| n.weight && n.dynamic)
    }

    /// True when there is a witness and its vote is counted.
    #[must_use]
    pub fn witness_has_vote(&self) -> bool {
        self.witness.is_some_and(|w| w.dynamic)
    }
}
