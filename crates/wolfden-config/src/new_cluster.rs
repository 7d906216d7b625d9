//! Creates a cluster from a document. A lab and the simulator do this in the same way:
//!
//! 1. The document is checked, and completed with the defaults of a new cluster.
//! 2. The first node forms the cluster from [`Document::form_spec`], and the others join.
//! 3. The [`Document::creation_steps`] are carried out.
//!
//! [`NewCluster::new`] does all of this on a bare state, where every resource call succeeds. That
//! gives the simulator its initial state, and finds the mistakes in a file before a lab exists.

mod checks;

use std::collections::BTreeMap;

use wolfden_api::names::same;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Operation, Refusal, Time, Witness};
use wolfden_engine::quorum::Model;
use wolfden_engine::replica::Voters;
use wolfden_engine::state::properties::{self, common};
use wolfden_engine::state::{
    ClusterState, Command, FormLayout, FormSpec, FormType, NetworkSpec, NodeCommand, ResourceState,
};
use wolfden_view::lab::{SiteLinkView, SiteView};
use wolfden_view::simulation::Conditions;

use crate::document::{Document, Node, setting};
use crate::plan::plan;
use crate::scratch_cluster::ScratchCluster;
use crate::setting::Setting;
use crate::{
    CORE_GROUP_NAMES, CORE_GROUP_TYPES, Problem, ProblemSubject, SIMULATED, defaults, derive_id,
};

/// The name of a new cluster whose document has none.
pub const DEFAULT_CLUSTER_NAME: &str = "WOLFDEN";
/// The time at which the cluster is formed: noon UTC, so that rules by hour of day are predictable.
const NOON: Time = Time(1_700_000_000_000 - 1_700_000_000_000 % 86_400_000 + 43_200_000);
/// The incarnation of every node.
const INCARNATION: u64 = 1;
/// The properties that a cluster is formed with. Shortening a timeout later takes effect only after
/// the longer one has expired.
const FORMED_WITH: [&str; 7] = [
    common::cluster::SAME_SUBNET_DELAY,
    common::cluster::SAME_SUBNET_THRESHOLD,
    common::cluster::CROSS_SUBNET_DELAY,
    common::cluster::CROSS_SUBNET_THRESHOLD,
    common::cluster::CROSS_SITE_DELAY,
    common::cluster::CROSS_SITE_THRESHOLD,
    common::cluster::CLUSTER_GROUP_WAIT_DELAY,
];

/// A cluster that has just been created from a document.
#[derive(Clone, Debug)]
pub struct NewCluster {
    /// The document with all defaults filled in, including the owner of every group.
    pub document: Document,
    /// The state with all nodes up.
    pub state: ClusterState,
}

/// What is done to a newly formed cluster once all of its nodes have joined.
#[derive(Clone, Debug)]
pub enum CreationStep {
    /// Apply this document, and wait until the groups have settled.
    Apply { document: Box<Document>, exact: bool },
    /// Move a core group, which is still empty.
    Move { group: String, node: String },
}

/// The state of [`NewCluster::new`].
///
/// # Errors
/// Every part of the document that cannot be applied.
pub fn build_cluster(document: &Document) -> Result<ClusterState, Vec<Problem>> {
    NewCluster::new(document).map(|cluster| cluster.state)
}

impl NewCluster {
    /// Builds the cluster that a document describes.
    ///
    /// # Errors
    /// Every part of the document that cannot be applied.
    pub fn new(document: &Document) -> Result<NewCluster, Vec<Problem>> {
        let problems = document.problems();
        if !problems.is_empty() {
            return Err(problems);
        }
        let is_export = document.is_export();
        let mut document = document.clone();
        defaults::complete(&mut document);
        let problems = checks::problems(&document);
        if !problems.is_empty() {
            return Err(problems);
        }

        let name = document.cluster.name.as_deref().unwrap_or_default();
        let group_ids = CORE_GROUP_NAMES.map(|name| derive_id(Kind::Group, name, 0));
        let address = &document.nodes[0].name;
        let spec = document.form_spec(derive_id(Kind::Cluster, name, 0), group_ids, address, NOON);
        let formed = spec
            .checked_state()
            .map_err(|refusal| vec![Problem::new(ProblemSubject::Cluster, refusal.message)])?;
        let mut scratch = ScratchCluster::new(formed);
        for (number, node) in (1..).zip(&document.nodes) {
            join_node(&mut scratch, &document, node, number)
                .map_err(|refusal| vec![Problem::of(Kind::Node, &node.name, refusal.message)])?;
        }

        for step in document.creation_steps() {
            scratch = ScratchCluster::new(scratch.finish());
            run_step(&mut scratch, &step)?;
        }
        let mut state = scratch.finish();
        if !is_export {
            checks::addresses_are_on_client_networks(&state)?;
        }
        let voters = initial_voters(&state);
        let _ = state.on_voters_changed(state.applied + 1, &voters);

        let owners: BTreeMap<&str, NodeId> =
            state.groups.values().map(|group| (group.config.name.as_str(), group.owner)).collect();
        for group in &mut document.groups {
            group.owner = owners.get(group.name.as_str()).map(|node| state.node_name(*node));
        }
        Ok(NewCluster { document, state })
    }

    /// What a simulation needs besides the state: the witness's site, and the links between sites.
    #[must_use]
    pub fn conditions(&self) -> Conditions {
        let witness_site = self.document.quorum.iter().filter_map(|q| q.witness_site.clone());
        let site_links = self.document.site_links.iter().map(|link| {
            let [from, to] = link.sites.clone();
            SiteLinkView { from, to, quality: link.quality().unwrap_or_default(), designed: None }
        });
        Conditions {
            sites: witness_site
                .map(|name| SiteView { name, witness: true, ..SiteView::default() })
                .collect(),
            site_links: site_links.collect(),
            ..Conditions::default()
        }
    }
}

/// These methods are for the completed document of a [`NewCluster`].
impl Document {
    /// What the first node forms the cluster from. `address` is where that node listens.
    #[must_use]
    pub fn form_spec(
        &self,
        cluster_id: Guid,
        group_ids: [Guid; 2],
        address: &str,
        at: Time,
    ) -> FormSpec {
        let windows = self.cluster.windows.unwrap_or_default();
        let settings = self.cluster.properties_with_timing(windows);
        let mut properties = vec![(
            common::cluster::CLUSTER_FUNCTIONAL_LEVEL.to_owned(),
            windows.functional_level(),
        )];
        for name in FORMED_WITH {
            let default = properties::find(Kind::Cluster, name).and_then(|p| p.default_in(windows));
            if let Some(&Setting::Number(value)) = setting(&settings, name)
                && Some(value) != default
            {
                properties.push((name.to_owned(), u32::try_from(value).unwrap_or(u32::MAX)));
            }
        }

        let is_replaced = |built_in: &FormType| {
            self.resource_types.iter().filter(|item| same(&item.name, &built_in.name)).any(|item| {
                let is_same_library =
                    ["", SIMULATED, &built_in.dll_name].contains(&item.library.as_str());
                item.registered == Some(false) || !is_same_library
            })
        };
        let node_ids =
            self.nodes.iter().filter_map(|node| Some((node.name.clone(), NodeId(node.id?))));
        let networks = (1..=u8::MAX).zip(&self.networks).map(|(number, network)| NetworkSpec {
            name: network.name.clone(),
            subnet: self.subnet(number, self.networks.len()),
        });

        FormSpec {
            cluster_name: self.cluster.name.clone().unwrap_or_default(),
            cluster_id,
            node_name: self.nodes.first().map(|node| node.name.clone()).unwrap_or_default(),
            address: address.to_owned(),
            group_ids,
            core: None,
            types: FormType::registered_by_default().filter(|item| !is_replaced(item)).collect(),
            properties,
            layout: FormLayout { node_ids: node_ids.collect(), networks: networks.collect() },
            at,
        }
    }

    /// The steps that turn a newly formed cluster into the one that the document describes.
    #[must_use]
    pub fn creation_steps(&self) -> Vec<CreationStep> {
        let apply =
            |document: Document, exact| CreationStep::Apply { document: Box::new(document), exact };
        let mut whole = self.clone();
        whole.remove_surroundings();

        // A paused node takes no groups, so nodes are paused last.
        let mut paused = Vec::new();
        for node in &mut whole.nodes {
            if node.paused.take() == Some(true) {
                paused.push(Node {
                    name: node.name.clone(),
                    paused: Some(true),
                    ..Node::default()
                });
            }
        }

        // Placement depends on the sites, on the roles of the networks and on the cluster's
        // properties, so those come first.
        let mut foundation = Document {
            cluster: whole.cluster.clone(),
            nodes: whole.nodes.clone(),
            networks: whole.networks.clone(),
            ..Document::default()
        };
        // An address cannot be created on a network that is closed to clients, but an export may have
        // one that was there before. Such a network is closed together with the last step.
        for network in &mut foundation.networks {
            if whole.resources().any(|(_, resource)| network.may_have_address(resource)) {
                network.properties.retain(|name, _| !same(name, common::network::ROLE));
            }
        }
        let mut steps = vec![apply(foundation, false)];

        for (group_type, name) in CORE_GROUP_TYPES.into_iter().zip(CORE_GROUP_NAMES) {
            let group = self.groups.iter().find(|group| group.group_type == Some(group_type));
            if let Some(node) = group.and_then(|group| group.owner.clone())
                && self.nodes.first().is_some_and(|first| !same(&first.name, &node))
            {
                steps.push(CreationStep::Move { group: name.to_owned(), node });
            }
        }

        steps.push(apply(whole, true));
        if !paused.is_empty() {
            steps.push(apply(Document { nodes: paused, ..Document::default() }, false));
        }
        steps
    }
}

/// `number` is the node's position in the document, from 1.
fn join_node(
    scratch: &mut ScratchCluster,
    document: &Document,
    Node { name, .. }: &Node,
    number: u32,
) -> Result<(), Refusal> {
    if number > 1 {
        scratch.apply(NodeCommand::AddNode { name: name.clone(), address: name.clone() })?;
    }
    let Some(node) = scratch.state.find_node(name).map(|node| node.id) else { return Ok(()) };
    let address = name.clone();
    let version = String::new();
    scratch.apply(NodeCommand::NodeStarted { node, incarnation: INCARNATION, address, version })?;

    let networks =
        (1..=u8::MAX).zip(&document.networks).filter(|(_, network)| network.has_node(name));
    let addresses: Vec<String> = networks
        .filter_map(|(network, _)| {
            document.interface(network, document.networks.len(), name, number)
        })
        .collect();
    if !addresses.is_empty() {
        scratch.apply(NodeCommand::SetInterfaces { node, addresses })?;
    }
    Ok(())
}

fn run_step(scratch: &mut ScratchCluster, step: &CreationStep) -> Result<(), Vec<Problem>> {
    match step {
        CreationStep::Move { group, node } => {
            let state = &scratch.state;
            let id = state.find_group(group).expect("a new cluster has the core groups").id;
            let to = state.find_node(node).map(|node| node.id.into());
            scratch
                .apply(Operation::MoveGroup { group: id.into(), to, options: Default::default() })
                .map_err(|refusal| {
                    vec![Problem::of(Kind::Group, group, refusal.message).at("owner")]
                })?;
            scratch.settle();
        }
        CreationStep::Apply { document, exact } => {
            let plan = plan(&scratch.state, document, *exact);
            if !plan.problems.is_empty() {
                return Err(plan.problems);
            }
            if !plan.operations.is_empty() {
                scratch.apply(Command::batch(plan.operations)).map_err(|refusal| {
                    vec![Problem::other("the configuration as a whole", refusal.message)]
                })?;
            }
            scratch.settle();
            if let Some(quorum) = &plan.quorum {
                set_quorum(scratch, quorum).map_err(|refusal| {
                    vec![Problem::new(ProblemSubject::Quorum, refusal.message).at("witness")]
                })?;
            }
        }
    }
    Ok(())
}

fn set_quorum(scratch: &mut ScratchCluster, quorum: &crate::Quorum) -> Result<(), Refusal> {
    let name = quorum.witness.as_deref().unwrap_or_default();
    let Some(resource) = scratch.state.find_resource(name) else { return Ok(()) };
    let id = resource.id;
    let state = resource.state;
    if state != ResourceState::Online {
        scratch.apply(Operation::OnlineResource {
            resource: id.into(),
            options: Default::default(),
        })?;
        scratch.settle();
    }

    let model = quorum.model.parse().unwrap_or(Model::NodeMajority);
    let kind = model.witness().unwrap_or(Witness::Disk);
    let command = Operation::SetQuorum {
        resource: Some(id.into()),
        kind: Some(kind),
        size: model.size(),
        path: String::new(),
    };
    scratch.apply(command).map(drop)
}

/// The voters with all nodes up: every node that has a vote, and the witness if their number is
/// even.
fn initial_voters(state: &ClusterState) -> Voters {
    let has_vote = |node: &&wolfden_engine::state::Node| {
        state.quorum.model.has_node_votes() && node.config.weight == 1
    };
    let mut voters: Vec<u64> =
        state.nodes.values().filter(has_vote).map(|node| node.voter.0).collect();
    let learners: Vec<u64> =
        state.nodes.values().filter(|node| !has_vote(node)).map(|node| node.voter.0).collect();
    if voters.len().is_multiple_of(2)
        && let Some(witness) = &state.quorum.witness
    {
        voters.push(witness.voter.0);
    }
    Voters::new(&voters, &learners)
}
