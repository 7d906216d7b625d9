//! Builds a new cluster from a document: all nodes up, with online states and quorum as specified.
//!
//! This is a simulator's initial state. Nothing runs; every resource call is assumed to succeed.

use clusreg::{Batch, Value};
use cluster_api::rpc::Kind;
use cluster_engine::quorum::{Model, Witness};
use cluster_engine::replica::Voters;
use cluster_engine::state::{ClusterState, Command, FormSpec, Object, ResourceState};
use cluster_engine::{Refusal, Time};

use crate::document::Document;
use crate::plan::plan;
use crate::trial::Trial;
use crate::{Problem, made_id};

/// When the cluster is formed: noon of some day, so that hours mean something.
const NOON: Time = Time(1_700_000_000_000 - 1_700_000_000_000 % 86_400_000 + 43_200_000);
/// What a cluster without a name is called.
const NAMELESS: &str = "CLUSTER";
/// Which life of their services the nodes live.
const LIFE: u64 = 1;

/// The cluster that a document describes.
///
/// # Errors
/// Every part of the document that cannot be applied.
pub fn cluster_of(document: &Document) -> Result<ClusterState, Vec<Problem>> {
    let problems = document.problems();
    if !problems.is_empty() {
        return Err(problems);
    }
    let Some(first) = document.nodes.first() else {
        let why = "there are none, and a cluster needs one; write [[nodes]] with a name".to_owned();
        return Err(vec![Problem { what: "nodes".to_owned(), why }]);
    };
    let mut trial = Trial::new(form(document, &first.name));
    for node in &document.nodes {
        let refused = |refusal| vec![problem(&format!("node '{}'", node.name), &refusal)];
        join(&mut trial, &node.name).map_err(refused)?;
    }
    networks(&mut trial, document).map_err(|refusal| vec![problem("networks", &refusal)])?;
    let mut trial = Trial::new(trial.finish());
    let plan = plan(&trial.state, document, false);
    if !plan.problems.is_empty() {
        return Err(plan.problems);
    }
    if !plan.commands.is_empty() {
        let together = Command::Together { commands: plan.commands };
        trial.apply(together).map_err(|refusal| vec![problem("the configuration as a whole", &refusal)])?;
    }
    trial.settle();
    if let Some(quorum) = &plan.quorum {
        choose(&mut trial, quorum).map_err(|refusal| vec![problem("quorum", &refusal)])?;
    }
    let mut state = trial.finish();
    let voters = voters(&state);
    let _ = state.voters_changed(state.applied + 1, &voters);
    Ok(state)
}

fn problem(what: &str, refusal: &Refusal) -> Problem {
    Problem { what: what.to_owned(), why: refusal.message.clone() }
}

fn form(document: &Document, node: &str) -> ClusterState {
    let name = document.cluster.name.clone().unwrap_or_else(|| NAMELESS.to_owned());
    let group = |name: &str| made_id(Kind::Group, name, 0);
    FormSpec {
        cluster_id: made_id(Kind::Cluster, &name, 0),
        cluster_name: name,
        node_name: node.to_owned(),
        address: node.to_owned(),
        group_ids: [group("Cluster Group"), group("Available Storage")],
        core: None,
        types: Vec::new(),
        properties: Vec::new(),
        at: NOON,
    }
    .state()
}

fn join(trial: &mut Trial, name: &str) -> Result<(), Refusal> {
    if trial.state.find_node(name).is_none() {
        trial.apply(Command::AddNode { name: name.to_owned(), address: name.to_owned() })?;
    }
    let Some(node) = trial.state.find_node(name).map(|node| node.id) else { return Ok(()) };
    let (address, version) = (name.to_owned(), String::new());
    trial.apply(Command::NodeStarted { node, incarnation: LIFE, address, version }).map(drop)
}

/// The network that every cluster is formed with is the first one of the document; the others are made.
fn networks(trial: &mut Trial, document: &Document) -> Result<(), Refusal> {
    let present = trial.state.objects(Kind::Network).into_iter().next().map(|(network, _)| network);
    for (number, network) in document.networks.iter().enumerate() {
        let command = match &present {
            Some(object) if number == 0 => Command::Rename { object: object.clone(), name: network.name.clone() },
            Some(_) | None => {
                let key = Object::Network(made_id(Kind::Network, &network.name, 0)).key();
                Command::Registry { batch: Batch::at("").create_key(key).set_value("Name", Value::sz(&network.name)) }
            }
        };
        trial.apply(command)?;
    }
    Ok(())
}

fn choose(trial: &mut Trial, quorum: &crate::Quorum) -> Result<(), Refusal> {
    let name = quorum.witness.as_deref().unwrap_or_default();
    let Some(resource) = trial.state.find_resource(name) else { return Ok(()) };
    let (id, state) = (resource.id, resource.state);
    if state != ResourceState::Online {
        trial.apply(Command::OnlineResource { resource: id })?;
        trial.settle();
    }
    let model = quorum.model.parse().unwrap_or(Model::NodeMajority);
    let kind = model.witness().unwrap_or(Witness::Disk);
    let command = Command::SetQuorum { resource: Some(id), kind, size: model.size(), path: String::new() };
    trial.apply(command).map(drop)
}

/// Who votes when everybody is there: the nodes that may, and the witness when it makes their number odd.
fn voters(state: &ClusterState) -> Voters {
    let has_vote = |node: &&cluster_engine::state::Node| state.quorum.model.has_node_votes() && node.config.weight == 1;
    let mut voters: Vec<u64> = state.nodes.values().filter(has_vote).map(|node| node.voter.0).collect();
    let learners: Vec<u64> = state.nodes.values().filter(|node| !has_vote(node)).map(|node| node.voter.0).collect();
    if let Some(witness) = state.quorum.witness.as_ref().filter(|_| voters.len().is_multiple_of(2)) {
        voters.push(witness.voter.0);
    }
    Voters::new(&voters, &learners)
}
