//! Query and command handling shared by all interfaces, such as REST and libclusapi.
//!
//! An interface only translates requests and responses. It does no validation or defaulting, so a request gets the same
//! response everywhere.
//!
//! | file | what it answers |
//! |---|---|
//! | `backend` | what is needed of a node; `node_backend` implements it for a real one |
//! | `objects` | finding, reading and listing objects |
//! | `orders` | changes |
//! | `registry` | the cluster registry |
//! | `control` | control codes: the library's, the monitor's, and those that the service answers itself |
//! | `disks` | which disks are free |
//! | `properties` | common and private properties |
//! | `witness` | whether a resource can be the witness |
//! | `news` | notifications |

pub mod backend;
pub mod control;
mod disks;
mod news;
mod node_backend;
mod objects;
pub(crate) mod orders;
pub(crate) mod properties;
mod registry;
pub(crate) mod witness;

use std::sync::Arc;
use std::time::Duration;

use cluster_api::rpc::{self, Ask, Crypt, Kind, NodeAddress, Told};
use cluster_engine::state::{ClusterState, NodeState, Object};
use cluster_engine::{NodeId, NotDone, Refusal, code};
use cluster_view::names;

use self::backend::Backend;
use self::control::Controlled;
use self::news::Newsroom;

/// How many bytes an object of the cluster makes in an answer, about.
const OBJECT_BYTES: usize = 512;
/// How long a node that is up may take to tell where its API is.
const ADDRESS_PATIENCE: Duration = Duration::from_secs(3);
/// How long between two looks.
const ADDRESS_RETRY: Duration = Duration::from_millis(50);

/// Answers cluster API requests for one node.
#[derive(Clone)]
pub struct Requests {
    backend: Arc<dyn Backend>,
    newsroom: Arc<Newsroom>,
}

impl Requests {
    /// For the node behind this backend.
    pub fn new(backend: Arc<dyn Backend>) -> Requests {
        Requests { newsroom: Newsroom::new(Arc::clone(&backend)), backend }
    }

    /// The node.
    pub(crate) fn backend(&self) -> &dyn Backend {
        &*self.backend
    }

    /// Answers a request of any kind.
    pub async fn answer(&self, ask: Ask) -> Told {
        let backend = self.backend();
        if !ask.only_reads() && !backend.catch_up().await {
            let text =
                "This node has no contact with a majority of the cluster. Nothing was changed; ask another node.";
            return refused(Refusal::new(code::ERROR_CLUSTER_NO_QUORUM, text));
        }
        let told = match ask {
            Ask::Cluster => self.cluster().await.map_err(NotDone::from),
            Ask::Nodes => self.nodes().await.map_err(NotDone::from),
            Ask::Order { order, reason } => orders::carry_out(backend, order, &reason).await,
            Ask::Control { to, host, code, input } => control_of(backend, &to, host, code, &input).await,
            Ask::Change { base, commands } => registry::change(backend, base, commands).await,
            Ask::Crypt { of, key, action, data } => self.crypt(&of, &key, action, &data).await.map_err(NotDone::from),
            Ask::Watch { after, wait_ms } => Ok(Told::News(self.newsroom.watch(after, wait_ms).await)),
            other => match backend.look().await {
                Ok(look) => read(&look.state, other).map_err(NotDone::from),
                Err(gone) => Err(gone.into()),
            },
        };
        told.unwrap_or_else(|told| match told {
            NotDone::Refused(refusal) => refused(refusal),
            NotDone::Unknown(why) => Told::Unknown(why),
        })
    }

    async fn cluster(&self) -> Result<Told, Refusal> {
        let (look, facts) = (self.backend.look().await?, self.backend.facts());
        Ok(Told::Cluster(rpc::Cluster {
            name: look.state.config.name.clone(),
            id: look.state.config.id.to_string(),
            node: facts.name,
            node_id: facts.node.0,
            version: version(),
            is_quorate: look.vantage.quorate,
        }))
    }

    async fn nodes(&self) -> Result<Told, Refusal> {
        let (look, me) = (self.backend.look().await?, self.backend.facts().node);
        let mut all: Vec<NodeAddress> =
            look.state.nodes.keys().filter_map(|id| address(self.backend(), &look.state, *id)).collect();
        // The node that was asked comes first: it answers.
        all.sort_by_key(|node| (node.id != me.0, !node.is_up, node.id));
        Ok(Told::Nodes(all))
    }

    async fn crypt(&self, of: &rpc::Id, key: &str, action: Crypt, data: &[u8]) -> Result<Told, Refusal> {
        let (look, object) = (self.backend.look().await?, object_of(of)?);
        look.state.name_of(&object)?;
        let Object::Resource(resource) = object else {
            return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, "Only resources have keys."));
        };
        let vault = self.backend.vault();
        let done = match action {
            Crypt::Encrypt => Some(vault.lock(resource, key, data)),
            Crypt::Decrypt => vault.unlock(resource, key, data),
        };
        let code = if done.is_some() { code::ERROR_SUCCESS } else { code::ERROR_INVALID_DATA };
        Ok(Told::Controlled { code, output: done.unwrap_or_default() })
    }
}

async fn control_of(
    backend: &dyn Backend,
    to: &rpc::Id,
    host: Option<u32>,
    code: u32,
    input: &[u8],
) -> Result<Told, NotDone> {
    let object = object_of(to)?;
    Ok(match control::control(backend, &object, host.map(NodeId), code, input).await? {
        Controlled::Answered(code, output) => Told::Controlled { code, output },
        Controlled::Elsewhere(node) => Told::Elsewhere(address_of(backend, node).await?),
    })
}

/// The object that an id stands for.
fn object_of(id: &rpc::Id) -> Result<Object, Refusal> {
    Object::from_id(id.kind, &id.id).ok_or_else(|| objects::missing(id.kind, &id.id))
}

/// Is it answered from the state, and from nothing else?
pub(crate) fn is_about_state(ask: &Ask) -> bool {
    match ask {
        Ask::Cluster
        | Ask::Nodes
        | Ask::Order { .. }
        | Ask::Control { .. }
        | Ask::Change { .. }
        | Ask::Watch { .. }
        | Ask::Crypt { .. } => false,
        Ask::Find { .. }
        | Ask::Look(_)
        | Ask::List(_)
        | Ask::Related { .. }
        | Ask::Expression(_)
        | Ask::MayDepend { .. }
        | Ask::ReadKey { .. }
        | Ask::ReadValue { .. }
        | Ask::ReadMany(_)
        | Ask::Export
        | Ask::Quorum => true,
    }
}

/// The answer to a question about the state.
pub(crate) fn read(state: &ClusterState, ask: Ask) -> Result<Told, Refusal> {
    match ask {
        Ask::Find { kind, name } => objects::one(state, &state.find_object(kind, &name)?),
        Ask::Look(id) => objects::one(state, &object_of(&id)?),
        Ask::List(kind) => Ok(Told::Objects(objects::list(state, kind))),
        Ask::Related { of, relation } => objects::related(state, &object_of(&of)?, relation),
        Ask::Expression(id) => objects::expression(state, &object_of(&id)?),
        Ask::MayDepend { dependent, provider } => objects::may_depend(state, &dependent, &provider),
        Ask::ReadKey { path } => registry::read_key(state, &path),
        Ask::ReadValue { path, name } => registry::read_value(state, &path, &name),
        Ask::ReadMany(wanted) => Ok(registry::read_many(state, &wanted)),
        Ask::Export => Ok(Told::Text(clusreg::reg_text::export(&state.hive, ""))),
        Ask::Quorum => Ok(objects::quorum(state)),
        Ask::Cluster
        | Ask::Nodes
        | Ask::Order { .. }
        | Ask::Control { .. }
        | Ask::Change { .. }
        | Ask::Watch { .. }
        | Ask::Crypt { .. } => {
            Err(Refusal::new(code::ERROR_INVALID_PARAMETER, "This request is not a query of the cluster state."))
        }
    }
}

/// How many bytes the answer has, about.
pub(crate) fn size(state: &ClusterState, ask: &Ask) -> usize {
    let all = (state.resources.len() + state.groups.len()) * OBJECT_BYTES;
    match ask {
        Ask::List(Kind::Resource | Kind::Group) | Ask::Related { .. } => all,
        Ask::Export => 3 * state.hive.bytes(),
        Ask::ReadKey { path } => {
            let key = state.hive.key(path);
            let data = |key: &clusreg::Key<'_>| key.values().map(|(_, value)| value.data.len()).sum::<usize>();
            key.map_or(0, |key| data(&key) + key.subkeys().count() * OBJECT_BYTES)
        }
        _ => 0,
    }
}

/// Where a node is, as far as it has told.
fn address(backend: &dyn Backend, state: &ClusterState, id: NodeId) -> Option<NodeAddress> {
    let node = state.nodes.get(&id)?;
    let url = backend.peers().remove(&id).and_then(|peer| peer.api_address).unwrap_or_default();
    let address = url.strip_prefix("http://").unwrap_or(&url).to_owned();
    Some(NodeAddress { name: node.config.name.clone(), id: id.0, address, is_up: node.state == NodeState::Up })
}

/// Where a node is, for a question that only it can answer.
async fn address_of(backend: &dyn Backend, node: NodeId) -> Result<NodeAddress, Refusal> {
    let end = tokio::time::Instant::now() + ADDRESS_PATIENCE;
    loop {
        let state = backend.look().await?.state;
        let found = address(backend, &state, node).filter(|found| found.is_up);
        match found {
            Some(found) if !found.address.is_empty() => return Ok(found),
            Some(_) if tokio::time::Instant::now() < end => tokio::time::sleep(ADDRESS_RETRY).await,
            Some(_) | None => {
                let name = names::of_node(&state, node);
                let text = format!("Node '{name}', which would have to answer, is down. Start it, or move the group.");
                return Err(Refusal::new(code::ERROR_CLUSTER_NODE_DOWN, text).fact("Node", name));
            }
        }
    }
}

pub(crate) fn refused(refusal: Refusal) -> Told {
    Told::Refused { code: refusal.code, message: refusal.message }
}

/// The version of this service.
fn version() -> (u16, u16, u16) {
    let mut parts = env!("CARGO_PKG_VERSION").split('.').map(|part| part.parse().unwrap_or(0));
    let mut next = || parts.next().unwrap_or(0);
    (next(), next(), next())
}
