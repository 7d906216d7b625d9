//! Control codes (reference 05.3). `cluster_api::codes::routing` routes them for all interfaces:
//!
//! 1. Most codes of a resource or a resource type go to its library, on the node that owns the resource. What the
//!    library and the monitor do not process (result 1) the Cluster service processes itself.
//! 2. Codes of all other objects, and the few of a resource that no library can know, are the service's alone.
//! 3. Internal codes are sent by the service alone: a program that sends one gets 1 (ERROR_INVALID_FUNCTION).
//!
//! A registry checkpoint is added on the node that owns the resource, because it keeps a key of that node's own registry. Crypto
//! checkpoints keep keys of a cryptographic service that exists on Windows only: adding one is refused with 120, and there are
//! none to list.

use std::path::{Path, PathBuf};
use std::time::Duration;

use cluster_api::codes::control::*;
use cluster_api::codes::routing::{Fallback, Route, route};
use cluster_api::codes::win32::ERROR_MOD_NOT_FOUND;
use cluster_api::rpc::Kind;
use cluster_engine::quorum::{Voter, needed};
use cluster_engine::state::{ClusterState, Command, NodeState, Object, Resource};
use cluster_engine::{Guid, NodeId, NotDone, Refusal, code};
use resapi_sys_mock::wide;
use resmon::local_registry::LocalRegistry;

use super::backend::{Backend, Look};
use super::{disks, names, objects, properties};

/// How long a control waits for a resource that was just created to be opened by its monitor.
const OPEN_PATIENCE: Duration = Duration::from_secs(10);
/// How long between two tries.
const OPEN_RETRY: Duration = Duration::from_millis(50);

/// What codes do, the same for every object (reference 05.4): function << 2 | access.
pub(super) mod operation {
    pub(crate) const UNKNOWN: u32 = 0;
    pub(crate) const GET_CHARACTERISTICS: u32 = 0x05;
    pub(crate) const GET_FLAGS: u32 = 0x09;
    pub(crate) const GET_CLASS_INFO: u32 = 0x0D;
    pub(crate) const GET_NAME: u32 = 0x29;
    pub(crate) const GET_RESOURCE_TYPE: u32 = 0x2D;
    pub(crate) const GET_NODE: u32 = 0x31;
    pub(crate) const GET_NETWORK: u32 = 0x35;
    pub(crate) const GET_ID: u32 = 0x39;
    pub(crate) const GET_FQDN: u32 = 0x3D;
    pub(crate) const ENUM_COMMON: u32 = 0x51;
    pub(crate) const GET_RO_COMMON: u32 = 0x55;
    pub(crate) const GET_COMMON: u32 = 0x59;
    pub(crate) const SET_COMMON: u32 = 0x5E;
    pub(crate) const VALIDATE_COMMON: u32 = 0x61;
    pub(crate) const GET_COMMON_FMTS: u32 = 0x65;
    pub(crate) const GET_COMMON_RESOURCE_FMTS: u32 = 0x69;
    pub(crate) const ENUM_PRIVATE: u32 = 0x79;
    pub(crate) const GET_RO_PRIVATE: u32 = 0x7D;
    pub(crate) const GET_PRIVATE: u32 = 0x81;
    pub(crate) const SET_PRIVATE: u32 = 0x86;
    pub(crate) const VALIDATE_PRIVATE: u32 = 0x89;
    pub(crate) const GET_PRIVATE_FMTS: u32 = 0x8D;
    pub(crate) const GET_REGISTRY_CHECKPOINTS: u32 = 0xA9;
    pub(crate) const GET_CRYPTO_CHECKPOINTS: u32 = 0xB5;
    pub(crate) const QUERY_DELETE: u32 = 0x1B9;
    pub(crate) const GET_GROUPS: u32 = 0x2D71;
    pub(crate) const GET_PROVIDERS: u32 = 0x2D75;
    pub(crate) const ENUM_AFFINITY_RULES: u32 = 0x2DDD;
}

/// CLUSTER_CONTROL_OBJECT of a kind.
#[must_use]
pub fn object_number(kind: Kind) -> u32 {
    match kind {
        Kind::Resource => 1,
        Kind::ResourceType => 2,
        Kind::Group => 3,
        Kind::Node => 4,
        Kind::Network => 5,
        Kind::NetInterface => 6,
        Kind::Cluster => 7,
        Kind::GroupSet => 8,
        Kind::AffinityRule => 9,
    }
}

/// What became of a control code.
#[derive(Debug)]
pub enum Controlled {
    /// The Win32 code, 0 for success, and the output.
    Answered(u32, Vec<u8>),
    /// Only this node can carry it out: ask there.
    Elsewhere(NodeId),
}

/// Carries a code out. `host`: the node that is to do it.
///
/// # Errors
/// That the object is not there, a node is down, or a change was refused or its outcome not known.
pub async fn control(
    backend: &dyn Backend,
    to: &Object,
    host: Option<NodeId>,
    code: u32,
    input: &[u8],
) -> Result<Controlled, NotDone> {
    let look = backend.look().await?;
    look.state.name_of(to)?;
    if object(code) != object_number(to.kind()) {
        return Ok(nothing(code::ERROR_INVALID_FUNCTION));
    }
    let of_library = match (route(code), to) {
        (Route::Notification | Route::Nobody, _) => return Ok(nothing(code::ERROR_INVALID_FUNCTION)),
        (Route::Library(fallback), Object::Resource(id)) => {
            of_resource(backend, &look.state, *id, host, (code, fallback), input).await?
        }
        (Route::Library(fallback), Object::ResourceType(name)) => {
            of_type(backend, &look.state, name, host, (code, fallback), input).await?
        }
        (Route::Library(_) | Route::Service, _) => None,
    };
    match of_library {
        Some(told) => Ok(told),
        None => of_service(backend, &look, to, code, input).await,
    }
}

fn nothing(code: u32) -> Controlled {
    Controlled::Answered(code, Vec::new())
}

/// The node that owns a resource. `host` must be it.
fn owner(state: &ClusterState, id: Guid, host: Option<NodeId>) -> Result<NodeId, Refusal> {
    let resource = state.resources.get(&id);
    let owner = resource.and_then(|resource| state.groups.get(&resource.group)).map(|group| group.owner);
    let owner = owner.ok_or_else(|| objects::missing(Kind::Resource, &id.to_string()))?;
    if host.is_none_or(|host| host == owner) {
        return Ok(owner);
    }
    let (name, owner) = (state.resource_name(id), names::of_node(state, owner));
    let text = format!("'{name}' belongs to {owner}; only that node can carry this out.");
    Err(Refusal::new(code::ERROR_HOST_NODE_NOT_RESOURCE_OWNER, text).fact("Owner", owner))
}

/// `None`: nobody there has processed it.
async fn of_resource(
    backend: &dyn Backend,
    state: &ClusterState,
    id: Guid,
    host: Option<NodeId>,
    (code, fallback): (u32, Fallback),
    input: &[u8],
) -> Result<Option<Controlled>, NotDone> {
    // Common properties do not need the library.
    let is_needed = fallback != Fallback::Service;
    let owner = owner(state, id, host)?;
    if owner != backend.facts().node {
        let is_up = state.nodes.get(&owner).is_some_and(|node| node.state == NodeState::Up);
        return Ok((is_up || is_needed).then_some(Controlled::Elsewhere(owner)));
    }
    let end = tokio::time::Instant::now() + OPEN_PATIENCE;
    loop {
        match backend.control(id, code, input.to_vec()).await {
            // The formats of what is stored are known without the library; nothing else of this kind is.
            Ok((code::ERROR_INVALID_FUNCTION, output))
                if fallback == Fallback::None && operation(code) != operation::GET_PRIVATE_FMTS =>
            {
                return Ok(Some(Controlled::Answered(code::ERROR_INVALID_FUNCTION, output)));
            }
            Ok((code::ERROR_INVALID_FUNCTION, _)) => return Ok(None),
            Ok((code, output)) => return Ok(Some(Controlled::Answered(code, output))),
            // What may have reached the library is never sent again.
            Err(told) if !is_not_open(&told) => return Err(told),
            Err(_) if !is_needed => return Ok(None),
            Err(_) if tokio::time::Instant::now() < end => tokio::time::sleep(OPEN_RETRY).await,
            Err(told) => return Err(told),
        }
    }
}

/// Does the driver say that the instance is not there (yet)?
fn is_not_open(told: &NotDone) -> bool {
    match told {
        NotDone::Refused(refusal) => {
            matches!(refusal.code, code::ERROR_RESMON_INVALID_STATE | code::ERROR_RESOURCE_NOT_AVAILABLE)
        }
        NotDone::Unknown(_) => false,
    }
}

/// `None`: nobody there has processed it.
async fn of_type(
    backend: &dyn Backend,
    state: &ClusterState,
    name: &str,
    host: Option<NodeId>,
    (code, fallback): (u32, Fallback),
    input: &[u8],
) -> Result<Option<Controlled>, NotDone> {
    if let Some(host) = host.filter(|host| *host != backend.facts().node) {
        return Ok(Some(Controlled::Elsewhere(host)));
    }
    let known = state.find_type(name)?;
    let (name, library) = (known.config.name.clone(), known.config.dll_name.clone());
    match backend.type_control(name, library, code, input.to_vec()).await {
        Ok((code::ERROR_INVALID_FUNCTION, _)) => Ok(None),
        // A library that is not here, or one of Windows where none can run: what is stored is told, and the class is not known.
        Ok((ERROR_MOD_NOT_FOUND, _)) if is_stored(operation(code)) => Ok(None),
        Ok((code, output)) => Ok(Some(Controlled::Answered(code, output))),
        Err(NotDone::Refused(_)) if fallback == Fallback::Service || is_stored(operation(code)) => Ok(None),
        Err(told) => Err(told),
    }
}

/// Is the answer known without the library, from what is stored for a type?
fn is_stored(operation: u32) -> bool {
    matches!(
        operation,
        operation::GET_CLASS_INFO
            | operation::GET_CHARACTERISTICS
            | operation::GET_FLAGS
            | operation::ENUM_PRIVATE
            | operation::GET_PRIVATE
            | operation::GET_RO_PRIVATE
    )
}

/// CLUSTER_QUORUM_VALUE: 1 when the cluster loses quorum without this voter too, 0 when not.
fn is_quorum_lost(state: &ClusterState, without: &str) -> Result<u32, u32> {
    let node = without.parse().ok().map(NodeId).filter(|id| state.nodes.contains_key(id));
    let witness = state.quorum_resource().filter(|resource| names::same(&resource.id.to_string(), without));
    // Nobody named is nobody lost.
    if !without.is_empty() && node.is_none() && witness.is_none() {
        return Err(code::ERROR_INVALID_PARAMETER);
    }
    let (votes, up) = (state.votes_in_force(), state.up_nodes());
    let left = votes.voters().into_iter().filter(|voter| match voter {
        Voter::Node(id) => up.contains(id) && node != Some(*id),
        Voter::Witness(_) => witness.is_none(),
    });
    Ok(u32::from(left.count() < needed(&votes)))
}

/// The service's own processing.
async fn of_service(
    backend: &dyn Backend,
    look: &Look,
    to: &Object,
    code: u32,
    input: &[u8],
) -> Result<Controlled, NotDone> {
    if let Object::Resource(id) = to {
        match code {
            CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT
            | CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT_32BIT
            | CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT_64BIT => {
                return match owner(&look.state, *id, None)? {
                    owner if owner == backend.facts().node => add_checkpoint(backend, *id, input).await.map(nothing),
                    owner => Ok(Controlled::Elsewhere(owner)),
                };
            }
            CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT => {
                let Some(key) = key_of(input) else { return Ok(nothing(code::ERROR_INVALID_PARAMETER)) };
                backend.submit(Command::DeleteCheckpoint { resource: *id, key }).await?;
                return Ok(nothing(code::ERROR_SUCCESS));
            }
            CLUSCTL_RESOURCE_ADD_CRYPTO_CHECKPOINT | CLUSCTL_RESOURCE_ADD_CRYPTO_CHECKPOINT_EX => {
                return Ok(nothing(code::ERROR_CALL_NOT_IMPLEMENTED));
            }
            CLUSCTL_RESOURCE_DELETE_CRYPTO_CHECKPOINT => return Ok(nothing(code::ERROR_FILE_NOT_FOUND)),
            _ => {}
        }
    }
    if let Object::ResourceType(name) = to
        && let Some(free) = disks::control(backend, &look.state, name, code).await?
    {
        return Ok(Controlled::Answered(code::ERROR_SUCCESS, free));
    }
    if code == CLUSCTL_CLUSTER_CHECK_VOTER_DOWN {
        return Ok(match is_quorum_lost(&look.state, &wide::text(input).unwrap_or_default()) {
            Ok(told) => Controlled::Answered(code::ERROR_SUCCESS, told.to_le_bytes().to_vec()),
            Err(code) => nothing(code),
        });
    }
    let operation = operation(code);
    if properties::changes(operation) {
        return properties::change(backend, to, operation, input).await.map(nothing);
    }
    Ok(match read(look, to, operation) {
        Ok(Some(output)) => Controlled::Answered(code::ERROR_SUCCESS, output),
        Ok(None) => nothing(code::ERROR_INVALID_FUNCTION),
        Err(code) => nothing(code),
    })
}

/// Answers to codes that only read. `None`: the object has no such code.
fn read(look: &Look, of: &Object, operation: u32) -> Result<Option<Vec<u8>>, u32> {
    let state = &*look.state;
    let shown = objects::object(state, of).map_err(|refusal| refusal.code)?;
    let number = |number: u32| Ok(Some(number.to_le_bytes().to_vec()));
    let text = |text: &str| Ok(Some(wide::bytes(text)));
    let list = |names: Vec<String>| Ok(Some(wide::list_bytes(names.iter().map(String::as_str))));
    let stored = |name: &str| state.hive.dword(&shown.key, name).unwrap_or(0);
    let is = |kinds: &[Kind]| kinds.contains(&of.kind());
    match operation {
        operation::UNKNOWN => Ok(Some(Vec::new())),
        operation::GET_CHARACTERISTICS if !is(&[Kind::Cluster]) => number(stored("Characteristics")),
        // CLUS_RESCLASS_UNKNOWN, without a subclass.
        operation::GET_CLASS_INFO if is(&[Kind::ResourceType]) => Ok(Some(vec![0; 8])),
        operation::GET_FLAGS if !is(&[Kind::Cluster]) => number(shown.flags | stored("Flags")),
        operation::GET_NAME if !is(&[Kind::Cluster, Kind::GroupSet, Kind::AffinityRule]) => text(&shown.name),
        operation::GET_ID if !is(&[Kind::Cluster]) => text(&shown.id.id),
        operation::GET_RESOURCE_TYPE if is(&[Kind::Resource]) => text(&shown.type_name),
        operation::GET_NODE if is(&[Kind::NetInterface]) => text(&shown.parent_name),
        operation::GET_NETWORK if is(&[Kind::NetInterface]) => text(&objects::network_name(state, &shown.type_name)),
        // There is no domain: the name alone is the whole name.
        operation::GET_FQDN if is(&[Kind::Cluster]) => text(&shown.name),
        GET_NETWORK_NAME if is(&[Kind::Resource]) => match of {
            Object::Resource(id) => match state.resources.get(id).and_then(|resource| served_name(state, resource)) {
                Some(name) => text(&name),
                None => Err(code::ERROR_DEPENDENCY_NOT_FOUND),
            },
            _ => Ok(None),
        },
        operation::GET_REGISTRY_CHECKPOINTS | operation::GET_CRYPTO_CHECKPOINTS
            if is(&[Kind::Resource, Kind::ResourceType]) =>
        {
            // No type here asks for checkpoints of all its resources.
            let kept = match of {
                Object::Resource(id) if operation == operation::GET_REGISTRY_CHECKPOINTS => state.checkpoints(*id),
                _ => Vec::new(),
            };
            list(kept.into_iter().map(|(_, key)| key).collect())
        }
        // Whatever may be deleted is deleted by the engine, which has its own reasons to refuse.
        operation::QUERY_DELETE if is(&[Kind::Resource, Kind::Group]) => Ok(Some(Vec::new())),
        operation::GET_GROUPS if is(&[Kind::GroupSet, Kind::AffinityRule]) => {
            let groups = state.groups_in(of).into_iter().filter_map(|id| state.groups.get(&id));
            list(groups.map(|group| group.config.name.clone()).collect())
        }
        operation::GET_PROVIDERS if is(&[Kind::GroupSet]) => list(state.providers(of).iter().map(Object::id).collect()),
        operation::ENUM_AFFINITY_RULES if is(&[Kind::Cluster]) => {
            list(state.objects(Kind::AffinityRule).into_iter().map(|(_, name)| name).collect())
        }
        other => Ok(properties::read(look, of, other)),
    }
}

/// CLUSCTL_RESOURCE_GET_NETWORK_NAME without its object.
const GET_NETWORK_NAME: u32 = operation(CLUSCTL_RESOURCE_GET_NETWORK_NAME);

/// The type whose name GET_NETWORK_NAME wants to know, and its property (reference 09).
const NETWORK_NAME_TYPE: &str = "Network Name";

/// The name that the first Network Name below a resource publishes.
fn served_name(state: &ClusterState, resource: &Resource) -> Option<String> {
    let mut waiting: Vec<Guid> = resource.config.dependencies.providers().collect();
    let mut seen = clusreg::VecSet::new();
    while let Some(id) = waiting.pop() {
        let Some(provider) = state.resources.get(&id).filter(|_| seen.insert(id)) else { continue };
        if names::same(&provider.config.type_name, NETWORK_NAME_TYPE) {
            return state.hive.sz(&Object::Resource(id).parameters(), "Name");
        }
        waiting.extend(provider.config.dependencies.providers());
    }
    None
}

/// The key of an input: relative to the root of the machine, without a backslash in front (reference 06.7).
fn key_of(input: &[u8]) -> Option<String> {
    wide::text(input).filter(|key| !key.is_empty() && !key.starts_with('\\') && !key.ends_with('\\'))
}

/// Keeps what a key of this node's registry has now; from then on the monitor takes and restores it (`resmon::checkpoints`).
async fn add_checkpoint(backend: &dyn Backend, resource: Guid, input: &[u8]) -> Result<u32, NotDone> {
    let Some(key) = key_of(input) else { return Ok(code::ERROR_INVALID_PARAMETER) };
    let (wanted, directory) = (key.clone(), directory_of(&backend.facts().log_path));
    let taken = tokio::task::spawn_blocking(move || LocalRegistry::of_node(&directory).take(&wanted)).await;
    let content = match taken {
        Ok(Ok(Some(content))) => content,
        Ok(Ok(None)) => return Ok(code::ERROR_FILE_NOT_FOUND),
        Ok(Err(_)) | Err(_) => return Ok(code::ERROR_GEN_FAILURE),
    };
    backend.submit(Command::AddCheckpoint { resource, key, content }).await?;
    Ok(code::ERROR_SUCCESS)
}

/// The directory of the node: the log lies in a folder of it.
fn directory_of(log_path: &Path) -> PathBuf {
    log_path.parent().and_then(Path::parent).unwrap_or(Path::new(".")).to_owned()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use clusreg::{Batch, Value};

    use super::*;
    use crate::fake::{Fake, IP, SITE, WEB, run};

    async fn asked(fake: &Arc<Fake>, to: &Object, code: u32, input: &[u8]) -> (u32, Vec<u8>) {
        match control(&**fake, to, None, code, input).await {
            Ok(Controlled::Answered(code, output)) => (code, output),
            Ok(Controlled::Elsewhere(node)) => panic!("{node} owns it"),
            Err(told) => (told.code(), Vec::new()),
        }
    }

    #[test]
    fn what_no_library_knows_is_answered_from_the_state() {
        run(async {
            let fake = Fake::new();
            let site = Object::Resource(SITE);
            let text = async |code| {
                let (code, output) = asked(&fake, &site, code, &[]).await;
                (code, wide::text(&output).unwrap_or_default())
            };
            assert_eq!(text(CLUSCTL_RESOURCE_GET_NAME).await, (0, "Web Site".into()));
            assert_eq!(text(CLUSCTL_RESOURCE_GET_ID).await, (0, SITE.to_string()));
            assert_eq!(text(CLUSCTL_RESOURCE_GET_RESOURCE_TYPE).await, (0, "Generic Application".into()));
            assert_eq!(text(CLUSCTL_RESOURCE_GET_NETWORK_NAME).await.0, code::ERROR_DEPENDENCY_NOT_FOUND);
            assert_eq!(text(CLUSCTL_RESOURCE_QUERY_DELETE).await.0, 0);
            assert_eq!(asked(&fake, &site, CLUSCTL_RESOURCE_GET_REGISTRY_CHECKPOINTS, &[]).await, (0, vec![0, 0]));
            let nobody = Object::Resource(Guid(0x99));
            assert_eq!(asked(&fake, &nobody, CLUSCTL_RESOURCE_GET_NAME, &[]).await.0, code::ERROR_RESOURCE_NOT_FOUND);
            // Internal codes, and those of another kind of object.
            for code in [CLUSCTL_RESOURCE_DELETE, CLUSCTL_GROUP_GET_NAME] {
                assert_eq!(asked(&fake, &site, code, &[]).await.0, code::ERROR_INVALID_FUNCTION);
            }
        });
    }

    #[test]
    fn the_network_name_is_found_through_other_resources() {
        run(async {
            let fake = Fake::new();
            let name = Guid(0x55);
            fake.must(Command::CreateResource {
                id: name,
                group: WEB,
                name: "Web Name".into(),
                type_name: "Network Name".into(),
                separate_monitor: false,
            });
            fake.must(Command::AddDependency { dependent: IP, provider: name });
            let batch = Batch::at("").create_key(format!("Resources\\{name}\\Parameters"));
            fake.must(Command::Registry { batch: batch.set_value("Name", Value::sz("WEB")) });
            let (code, output) = asked(&fake, &Object::Resource(SITE), CLUSCTL_RESOURCE_GET_NETWORK_NAME, &[]).await;
            assert_eq!((code, wide::text(&output).as_deref()), (0, Some("WEB")));
        });
    }

    #[test]
    fn checkpoints_are_listed_removed_and_forgotten() {
        run(async {
            let fake = Fake::new();
            let site = Object::Resource(SITE);
            let add = |key: &str| Command::AddCheckpoint { resource: SITE, key: key.into(), content: String::new() };
            fake.must(add("Software\\App"));
            fake.must(add("Software\\Other"));
            let listed = async || asked(&fake, &site, CLUSCTL_RESOURCE_GET_REGISTRY_CHECKPOINTS, &[]).await.1;
            assert_eq!(listed().await, wide::list_bytes(["Software\\App", "Software\\Other"]));
            let remove = async |key: &str| {
                asked(&fake, &site, CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT, &wide::bytes(key)).await.0
            };
            assert_eq!(remove("software\\app").await, 0);
            assert_eq!(remove("software\\app").await, code::ERROR_FILE_NOT_FOUND);
            assert_eq!(listed().await, wide::list_bytes(["Software\\Other"]));
            fake.must(Command::DeleteResource { resource: SITE });
            assert!(fake.state().hive.key(&cluster_api::checkpoint::path(&SITE.to_string())).is_none());
        });
    }

    #[test]
    fn a_program_can_ask_whether_quorum_would_be_lost() {
        run(async {
            let fake = Fake::new();
            let lost = async |who: &str| {
                let (code, output) =
                    asked(&fake, &Object::Cluster, CLUSCTL_CLUSTER_CHECK_VOTER_DOWN, &wide::bytes(who)).await;
                (code, output.first().copied())
            };
            let voters = fake.state().votes_in_force().total();
            assert_eq!(lost("").await, (0, Some(0)));
            assert_eq!(lost("1").await, (0, Some(u8::from(voters < 3))), "{voters} votes");
            assert_eq!(lost("77").await, (code::ERROR_INVALID_PARAMETER, None));
        });
    }

    #[test]
    fn keys_are_relative_to_the_machine() {
        let key = |text: &str| key_of(&wide::bytes(text));
        assert_eq!(key("Software\\App").as_deref(), Some("Software\\App"));
        for text in ["", "\\Software", "Software\\"] {
            assert_eq!(key(text), None, "{text}");
        }
        assert_eq!(key_of(&[1]), None);
    }
}
