//! Control codes (reference 05.3). `wolfden_api::codes::routing` routes them for all interfaces:
//!
//! 1. Most codes of a resource or a resource type go to its library, on the node that owns the
//!    resource. If neither the library nor the monitor handles a code (ERROR_INVALID_FUNCTION), the
//!    Cluster service handles it.
//! 2. The service alone handles the codes of all other objects, and the few resource codes that ask
//!    for information that no library has.
//! 3. Only the service may send internal codes. A program that sends one gets
//!    ERROR_INVALID_FUNCTION.
//!
//! A registry checkpoint is added on the node that owns the resource, because the checkpoint saves
//! a key of that node's local registry. Crypto checkpoints need a cryptographic service that exists
//! only on Windows, so adding one fails with ERROR_CALL_NOT_IMPLEMENTED and the list is always
//! empty.

use std::path::{Path, PathBuf};
use std::time::Duration;

use resapi_sys_mock::abi::CLUS_FLAG_CORE;
use resapi_sys_mock::{property_list, wide};
use resmon::local_registry::LocalRegistry;
use resmon::protocol::{CONTROL_AS_USER, ControlReply};
use wolfden_api::codes::control::*;
use wolfden_api::codes::routing::{Fallback, Route, route};
use wolfden_api::codes::win32;
use wolfden_api::codes::win32::ERROR_MOD_NOT_FOUND;
use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Operation, Refusal, RequestError};
use wolfden_engine::quorum::{Voter, votes_needed};
use wolfden_engine::state::properties::Property;
use wolfden_engine::state::{ClusterState, NodeState};
pub(crate) use wolfden_engine_bridge::cluster_api::control_codes::operation;
use wolfden_engine_bridge::cluster_api::control_codes::read_control;
use wolfden_engine_bridge::cluster_api::objects;
use wolfden_engine_bridge::cluster_api::properties::returns_list;
use wolfden_view::{ViewContext, property_value};

use super::backend::{Backend, NodeSnapshot};
use super::{available_disks, derived_properties, lookup, properties};

/// How long a control waits for a resource that was just created to be opened by its monitor.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
const OPEN_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// CLUSTER_CONTROL_OBJECT of a kind.
fn object_number(kind: Kind) -> u32 {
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

/// The control code of an operation on this kind of object.
pub(crate) fn control_code(kind: Kind, operation: u32) -> u32 {
    const CLUSCTL_OBJECT_SHIFT: u32 = 24;
    const CLCTL_MODIFY_MASK: u32 = 1 << 22;
    let is_modify = matches!(operation, operation::SET_COMMON | operation::SET_PRIVATE);
    let modify_bit = if is_modify { CLCTL_MODIFY_MASK } else { 0 };
    object_number(kind) << CLUSCTL_OBJECT_SHIFT | modify_bit | operation
}

/// The result of a control code.
#[derive(Debug)]
pub enum ControlOutcome {
    /// The Win32 code, 0 for success, and the output.
    Completed(u32, Vec<u8>),
    /// The Win32 code with which a resource's library refused, and the reason that it gave.
    Refused(u32, String),
    /// Only the given node can execute it.
    Redirect(NodeId),
}

/// Executes a control code on `target`. `host` names the node that must execute it, if any.
///
/// # Errors
/// The object does not exist, a node is down, or a change was refused or has an unknown outcome.
pub async fn control(
    backend: &dyn Backend,
    target: &Object,
    host: Option<NodeId>,
    code: u32,
    input: &[u8],
) -> Result<ControlOutcome, RequestError> {
    control_as(backend, target, host, code, input, false).await
}

/// Like [`control`]. With `as_user`, a version 4 library is called through its `AsUser` entry
/// points.
pub(super) async fn control_as(
    backend: &dyn Backend,
    target: &Object,
    host: Option<NodeId>,
    code: u32,
    input: &[u8],
    as_user: bool,
) -> Result<ControlOutcome, RequestError> {
    let snapshot = backend.snapshot().await?;
    // Fails if the object does not exist.
    snapshot.state.name_of(target)?;
    if object(code) != object_number(target.kind()) {
        return Ok(no_output(win32::ERROR_INVALID_FUNCTION));
    }

    // A library stores its properties one by one, so check them against the cluster's rules first.
    if matches!(operation(code), operation::SET_PRIVATE | operation::VALIDATE_PRIVATE)
        && matches!(target, Object::Resource(_))
        && let Ok(values) = properties::parse_updates(input)
        && let Err(refusal) =
            snapshot.state.dry_run(Operation::SetPrivate { object: target.clone(), values })
    {
        return Ok(ControlOutcome::Refused(refusal.code, refusal.message));
    }

    if let Some(outcome) =
        super::shared_volumes::control(backend, &snapshot.state, target, code).await?
    {
        return Ok(outcome);
    }

    let monitor_code = if as_user { code | CONTROL_AS_USER } else { code };
    let library_outcome = match (route(code), target) {
        (Route::Notification | Route::Unsupported, _) => {
            return Ok(no_output(win32::ERROR_INVALID_FUNCTION));
        }
        (Route::Library(fallback), Object::Resource(id)) => {
            resource_control(backend, &snapshot.state, *id, host, monitor_code, fallback, input)
                .await?
        }
        (Route::Library(fallback), Object::ResourceType(name)) => {
            type_control(backend, &snapshot.state, name, host, monitor_code, fallback, input)
                .await?
        }
        (Route::Library(_) | Route::Service, _) => None,
    };
    // The library has stored the properties with its own registry writes, which are not commands.
    if let Some(ControlOutcome::Completed(
        win32::ERROR_SUCCESS | win32::ERROR_RESOURCE_PROPERTIES_STORED,
        _,
    )) = &library_outcome
        && operation(code) == operation::SET_PRIVATE
        && let Ok(values) = properties::parse_updates(input)
        && !values.is_empty()
    {
        // The library stores them one by one, and each of the two names makes the other follow it.
        let names = snapshot.state.unrelated_network_names(target, &values);
        let change = Operation::SetPrivate { object: target.clone(), values };
        backend
            .record_command(wolfden_history::Command::handled_by_library(&snapshot.state, &change));
        if let Some(batch) = names {
            backend.submit(Operation::Registry { batch }.into()).await?;
        }
    }

    let mut outcome = match library_outcome {
        Some(outcome) => outcome,
        None => service_control(backend, &snapshot, target, code, input).await?,
    };

    if let ControlOutcome::Completed(win32::ERROR_SUCCESS, output) = &mut outcome
        && code == CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES
        && let Some(list) =
            derived_properties::fill_in(backend, &snapshot.state, target, output).await
    {
        *output = list;
    }
    if let ControlOutcome::Completed(win32::ERROR_SUCCESS, output) = &mut outcome
        && returns_list(operation(code))
    {
        property_list::add_final_end_mark(output);
    }

    // Neither a library nor its monitor knows whether a resource is a core resource.
    if let ControlOutcome::Completed(win32::ERROR_SUCCESS, output) = &mut outcome
        && code == CLUSCTL_RESOURCE_GET_FLAGS
        && let Some(flags) = output.first_chunk_mut::<4>()
    {
        let core = objects::flags(&snapshot.state, target) & CLUS_FLAG_CORE;
        *flags = (u32::from_le_bytes(*flags) | core).to_le_bytes();
    }

    Ok(outcome)
}

/// Completion with this Win32 code and an empty output.
fn no_output(code: u32) -> ControlOutcome {
    ControlOutcome::Completed(code, Vec::new())
}

/// The node that owns a resource. Fails if `host` names another node.
fn resource_owner(state: &ClusterState, id: Guid, host: Option<NodeId>) -> Result<NodeId, Refusal> {
    let resource = state.resources.get(&id);
    let owner =
        resource.and_then(|resource| state.groups.get(&resource.group)).map(|group| group.owner);
    let owner = owner.ok_or_else(|| objects::not_found(Kind::Resource, &id.to_string()))?;
    if host.is_none_or(|host| host == owner) {
        return Ok(owner);
    }

    let name = state.resource_name(id);
    let owner = lookup::node_name(state, owner);
    let text = format!("'{name}' belongs to {owner}; only that node can carry this out.");
    Err(Refusal::new(win32::ERROR_HOST_NODE_NOT_RESOURCE_OWNER, text).with_fact("Owner", owner))
}

/// Sends a control code to a resource's library. `None` if it was not handled there.
async fn resource_control(
    backend: &dyn Backend,
    state: &ClusterState,
    id: Guid,
    host: Option<NodeId>,
    code: u32,
    fallback: Fallback,
    input: &[u8],
) -> Result<Option<ControlOutcome>, RequestError> {
    // Common properties do not need the library.
    let needs_library = fallback != Fallback::Service;
    let owner = resource_owner(state, id, host)?;
    if owner != backend.node_info().node {
        let is_up = state.nodes.get(&owner).is_some_and(|node| node.state == NodeState::Up);
        return Ok((is_up || needs_library).then_some(ControlOutcome::Redirect(owner)));
    }

    let deadline = tokio::time::Instant::now() + OPEN_TIMEOUT;
    loop {
        match backend.control(id, code, input.to_vec()).await {
            // Of the codes without a fallback, only the private property formats can be derived
            // from stored values.
            Ok(ControlReply { code: win32::ERROR_INVALID_FUNCTION, .. })
                if fallback != Fallback::None || operation(code) == operation::GET_PRIVATE_FMTS =>
            {
                return Ok(None);
            }
            Ok(ControlReply { code, reason: Some(reason), .. }) => {
                return Ok(Some(ControlOutcome::Refused(code, reason)));
            }
            Ok(ControlReply { code, output, reason: None }) => {
                return Ok(Some(ControlOutcome::Completed(code, output)));
            }
            // The code did not reach the library, for example because the library does not load.
            Err(RequestError::Refused(_)) if !needs_library => return Ok(None),
            // A control that may have reached the library is never retried.
            Err(error) if !is_not_open(&error) => return Err(error),
            Err(_) if tokio::time::Instant::now() < deadline => {
                tokio::time::sleep(OPEN_RETRY_INTERVAL).await
            }
            Err(error) => return Err(error),
        }
    }
}

/// Whether the error means that the resource is not open in its monitor (yet).
fn is_not_open(error: &RequestError) -> bool {
    match error {
        RequestError::Refused(refusal) => {
            matches!(
                refusal.code,
                win32::ERROR_RESMON_INVALID_STATE | win32::ERROR_RESOURCE_NOT_AVAILABLE
            )
        }
        RequestError::Unknown(_) => false,
    }
}

/// Sends a control code to a resource type's library. `None` if it was not handled there.
async fn type_control(
    backend: &dyn Backend,
    state: &ClusterState,
    name: &str,
    host: Option<NodeId>,
    code: u32,
    fallback: Fallback,
    input: &[u8],
) -> Result<Option<ControlOutcome>, RequestError> {
    if let Some(host) = host.filter(|host| *host != backend.node_info().node) {
        return Ok(Some(ControlOutcome::Redirect(host)));
    }

    let resource_type = state.find_type(name)?;
    let name = resource_type.config.name.clone();
    let library = resource_type.config.dll_name.clone();
    match backend.type_control(name, library, code, input.to_vec()).await {
        Ok((win32::ERROR_INVALID_FUNCTION, _)) => Ok(None),
        // The library is missing, or is a Windows DLL that cannot run here: fall back to stored
        // values, with an unknown class.
        Ok((ERROR_MOD_NOT_FOUND, _)) if is_served_from_registry(operation(code)) => Ok(None),
        Ok((code, output)) => Ok(Some(ControlOutcome::Completed(code, output))),
        Err(RequestError::Refused(_))
            if fallback == Fallback::Service || is_served_from_registry(operation(code)) =>
        {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// Whether the operation can be served from a type's stored values, without its library.
fn is_served_from_registry(operation: u32) -> bool {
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

/// The answer to CHECK_VOTER_DOWN or CHECK_VOTER_EVICT (MS-CMRP 3.1.4.3.7.3 and 4), as a
/// CLUSTER_QUORUM_VALUE: 1 if the cluster would lose quorum without this voter, otherwise 0.
fn check_voter(state: &ClusterState, code: u32, voter_id: &str) -> Result<u32, u32> {
    let lost_node = voter_id.parse().ok().map(NodeId).filter(|id| state.nodes.contains_key(id));
    let lost_witness =
        state.quorum_resource().filter(|resource| same(&resource.id.to_string(), voter_id));
    // An empty id removes no voter.
    if !voter_id.is_empty() && lost_node.is_none() && lost_witness.is_none() {
        return Err(win32::ERROR_INVALID_PARAMETER);
    }

    let votes = state.votes_in_force();
    let up = state.up_nodes();
    let others: Vec<Voter> = votes
        .voters()
        .into_iter()
        .filter(|voter| match voter {
            Voter::Node(id) => lost_node != Some(*id),
            Voter::Witness(_) => lost_witness.is_none(),
        })
        .collect();
    let is_available = |voter: &&Voter| match voter {
        Voter::Node(id) => up.contains(id),
        Voter::Witness(_) => true,
    };
    let available = others.iter().filter(is_available).count();
    if code == CLUSCTL_CLUSTER_CHECK_VOTER_DOWN {
        return Ok(u32::from(available < votes_needed(&votes)));
    }

    // An evicted voter no longer counts towards the total. With dynamic quorum, the votes are
    // reassigned before it leaves, so any node that may vote is enough.
    let may_vote = |id: &NodeId| votes.nodes.get(id).is_some_and(|vote| vote.weight);
    let has_voting_node = up.iter().any(|id| lost_node != Some(*id) && may_vote(id));
    let keeps_quorum = has_voting_node && (votes.dynamic_quorum || available > others.len() / 2);
    Ok(u32::from(!keeps_quorum))
}

/// Handles a control code in the Cluster service itself.
async fn service_control(
    backend: &dyn Backend,
    snapshot: &NodeSnapshot,
    target: &Object,
    code: u32,
    input: &[u8],
) -> Result<ControlOutcome, RequestError> {
    if let Object::Resource(id) = target {
        match code {
            CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT
            | CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT_32BIT
            | CLUSCTL_RESOURCE_ADD_REGISTRY_CHECKPOINT_64BIT => {
                return match resource_owner(&snapshot.state, *id, None)? {
                    owner if owner == backend.node_info().node => {
                        add_checkpoint(backend, *id, input).await.map(no_output)
                    }
                    owner => Ok(ControlOutcome::Redirect(owner)),
                };
            }
            CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT => {
                let Some(key) = parse_checkpoint_key(input) else {
                    return Ok(no_output(win32::ERROR_INVALID_PARAMETER));
                };
                super::execute(
                    backend,
                    [Operation::DeleteCheckpoint { resource: (*id).into(), key }],
                )
                .await?;
                return Ok(no_output(win32::ERROR_SUCCESS));
            }
            CLUSCTL_RESOURCE_ADD_CRYPTO_CHECKPOINT | CLUSCTL_RESOURCE_ADD_CRYPTO_CHECKPOINT_EX => {
                return Ok(no_output(win32::ERROR_CALL_NOT_IMPLEMENTED));
            }
            CLUSCTL_RESOURCE_DELETE_CRYPTO_CHECKPOINT => {
                return Ok(no_output(win32::ERROR_FILE_NOT_FOUND));
            }
            _ => {}
        }
    }

    if let Object::ResourceType(name) = target
        && let Some(free_disks) =
            available_disks::list(backend, &snapshot.state, name, code).await?
    {
        return Ok(ControlOutcome::Completed(win32::ERROR_SUCCESS, free_disks));
    }

    if matches!(code, CLUSCTL_CLUSTER_CHECK_VOTER_DOWN | CLUSCTL_CLUSTER_CHECK_VOTER_EVICT) {
        let voter_id = wide::decode(input).unwrap_or_default();
        return Ok(match check_voter(&snapshot.state, code, &voter_id) {
            Ok(value) => {
                ControlOutcome::Completed(win32::ERROR_SUCCESS, value.to_le_bytes().to_vec())
            }
            Err(code) => no_output(code),
        });
    }

    let operation = operation(code);
    if properties::is_set_or_validate(operation) {
        return properties::set_or_validate(backend, target, operation, input).await.map(no_output);
    }

    if operation == operation::GET_FQDN && *target == Object::Cluster {
        // The PowerShell modules take the DNS domain from the same variable.
        let name = &snapshot.state.config.name;
        let fqdn = match std::env::var("USERDNSDOMAIN") {
            Ok(domain) if !domain.is_empty() => format!("{name}.{domain}"),
            Ok(_) | Err(_) => name.clone(),
        };
        return Ok(ControlOutcome::Completed(win32::ERROR_SUCCESS, wide::to_bytes(&fqdn)));
    }

    let node_info = backend.node_info();
    let peers = backend.peers();
    let context = ViewContext {
        state: &snapshot.state,
        local: &snapshot.status,
        node_info: &node_info,
        peers: &peers,
    };
    let common_value = |property: &Property| property_value(context, target, property);
    Ok(match read_control(&snapshot.state, &common_value, target, operation) {
        Ok(Some(output)) => ControlOutcome::Completed(win32::ERROR_SUCCESS, output),
        Ok(None) => no_output(win32::ERROR_INVALID_FUNCTION),
        Err(code) => no_output(code),
    })
}

/// Parses a checkpoint key: relative to the machine root, without a backslash at either end
/// (reference 06.7).
fn parse_checkpoint_key(input: &[u8]) -> Option<String> {
    wide::decode(input)
        .filter(|key| !key.is_empty() && !key.starts_with('\\') && !key.ends_with('\\'))
}

/// Saves the current content of a key of this node's local registry; from then on the monitor saves
/// and restores it (`resmon::checkpoints`).
async fn add_checkpoint(
    backend: &dyn Backend,
    resource: Guid,
    input: &[u8],
) -> Result<u32, RequestError> {
    let Some(key) = parse_checkpoint_key(input) else { return Ok(win32::ERROR_INVALID_PARAMETER) };

    let key_path = key.clone();
    let directory = node_directory(&backend.node_info().log_path);
    let exported = tokio::task::spawn_blocking(move || {
        LocalRegistry::for_node(&directory).export_key(&key_path)
    })
    .await;
    let content = match exported {
        Ok(Ok(Some(content))) => content,
        Ok(Ok(None)) => return Ok(win32::ERROR_FILE_NOT_FOUND),
        Ok(Err(error)) => {
            let text = format!("The checkpoint of '{key}' cannot be taken: {error}.");
            return Err(Refusal::new(win32::ERROR_GEN_FAILURE, text).with_fact("Key", key).into());
        }
        Err(_) => return Ok(win32::ERROR_GEN_FAILURE),
    };

    super::execute(backend, [Operation::AddCheckpoint { resource: resource.into(), key, content }])
        .await?;
    Ok(win32::ERROR_SUCCESS)
}

/// The node's directory, two levels above its log file.
pub(crate) fn node_directory(log_path: &Path) -> PathBuf {
    log_path.parent().and_then(Path::parent).unwrap_or(Path::new(".")).to_owned()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use wolfden_api::registry::{Batch, Value};
    use wolfden_engine::state::NodeCommand;

    use super::*;
    use crate::fake_cluster::{FakeBackend, run_async};
    use wolfden_cluster_fixture::{IP, SITE, WEB};

    async fn send_control(
        fake: &Arc<FakeBackend>,
        target: &Object,
        code: u32,
        input: &[u8],
    ) -> (u32, Vec<u8>) {
        match control(&**fake, target, None, code, input).await {
            Ok(ControlOutcome::Completed(code, output)) => (code, output),
            Ok(ControlOutcome::Refused(code, _)) => (code, Vec::new()),
            Ok(ControlOutcome::Redirect(node)) => panic!("unexpected redirect to node {node}"),
            Err(error) => (error.code(), Vec::new()),
        }
    }

    #[test]
    fn service_controls_are_answered_from_cluster_state() {
        run_async(async {
            let fake = FakeBackend::new();
            let site = Object::Resource(SITE);
            let text = async |code| {
                let (code, output) = send_control(&fake, &site, code, &[]).await;
                (code, wide::decode(&output).unwrap_or_default())
            };
            assert_eq!(
                text(CLUSCTL_RESOURCE_GET_NAME).await,
                (win32::ERROR_SUCCESS, "Web Site".into())
            );
            assert_eq!(
                text(CLUSCTL_RESOURCE_GET_ID).await,
                (win32::ERROR_SUCCESS, SITE.to_string())
            );
            assert_eq!(
                text(CLUSCTL_RESOURCE_GET_RESOURCE_TYPE).await,
                (win32::ERROR_SUCCESS, "Generic Application".into())
            );
            assert_eq!(
                text(CLUSCTL_RESOURCE_GET_NETWORK_NAME).await.0,
                win32::ERROR_DEPENDENCY_NOT_FOUND
            );
            assert_eq!(text(CLUSCTL_RESOURCE_QUERY_DELETE).await.0, win32::ERROR_SUCCESS);
            assert_eq!(
                send_control(&fake, &site, CLUSCTL_RESOURCE_GET_REGISTRY_CHECKPOINTS, &[]).await,
                (win32::ERROR_SUCCESS, vec![0, 0])
            );
            let unknown = Object::Resource(Guid(0x99));
            assert_eq!(
                send_control(&fake, &unknown, CLUSCTL_RESOURCE_GET_NAME, &[]).await.0,
                win32::ERROR_RESOURCE_NOT_AVAILABLE
            );
            // Internal codes, and those of another kind of object.
            for code in [CLUSCTL_RESOURCE_DELETE, CLUSCTL_GROUP_GET_NAME] {
                assert_eq!(
                    send_control(&fake, &site, code, &[]).await.0,
                    win32::ERROR_INVALID_FUNCTION
                );
            }
        });
    }

    #[test]
    fn network_name_is_found_through_indirect_dependencies() {
        run_async(async {
            let fake = FakeBackend::new();
            let name = Guid(0x55);
            fake.must_apply(Operation::CreateResource {
                id: name,
                group: WEB.into(),
                name: "Web Name".into(),
                type_name: "Network Name".into(),
                separate_monitor: false,
            });
            fake.must_apply(Operation::AddDependency {
                dependent: IP.into(),
                provider: name.into(),
            });
            for (property, value, expected) in [("DnsName", "shop", "SHOP"), ("Name", "WEB", "WEB")]
            {
                let batch = Batch::at("").create_key(format!("Resources\\{name}\\Parameters"));
                fake.must_apply(Operation::Registry {
                    batch: batch.set_value(property, Value::sz(value)),
                });
                let (code, output) = send_control(
                    &fake,
                    &Object::Resource(SITE),
                    CLUSCTL_RESOURCE_GET_NETWORK_NAME,
                    &[],
                )
                .await;
                assert_eq!(
                    (code, wide::decode(&output).as_deref()),
                    (win32::ERROR_SUCCESS, Some(expected))
                );
            }
        });
    }

    #[test]
    fn checkpoints_are_listed_removed_and_deleted_with_their_resource() {
        run_async(async {
            let fake = FakeBackend::new();
            let site = Object::Resource(SITE);
            let add = |key: &str| Operation::AddCheckpoint {
                resource: SITE.into(),
                key: key.into(),
                content: String::new(),
            };
            fake.must_apply(add("Software\\App"));
            fake.must_apply(add("Software\\Other"));
            let listed = async || {
                send_control(&fake, &site, CLUSCTL_RESOURCE_GET_REGISTRY_CHECKPOINTS, &[]).await.1
            };
            assert_eq!(listed().await, wide::encode_multi_sz(["Software\\App", "Software\\Other"]));
            let remove = async |key: &str| {
                send_control(
                    &fake,
                    &site,
                    CLUSCTL_RESOURCE_DELETE_REGISTRY_CHECKPOINT,
                    &wide::to_bytes(key),
                )
                .await
                .0
            };
            assert_eq!(remove("software\\app").await, win32::ERROR_SUCCESS);
            assert_eq!(remove("software\\app").await, win32::ERROR_FILE_NOT_FOUND);
            assert_eq!(listed().await, wide::encode_multi_sz(["Software\\Other"]));
            fake.must_apply(Operation::DeleteResource { resource: SITE.into() });
            assert!(
                fake.state().hive.key(&wolfden_api::checkpoint::path(&SITE.to_string())).is_none()
            );
        });
    }

    #[test]
    fn check_voter_down_reports_quorum_loss() {
        run_async(async {
            let fake = FakeBackend::new();
            let check_voter = async |voter_id: &str| {
                let (code, output) = send_control(
                    &fake,
                    &Object::Cluster,
                    CLUSCTL_CLUSTER_CHECK_VOTER_DOWN,
                    &wide::to_bytes(voter_id),
                )
                .await;
                (code, output.first().copied())
            };
            let voters = fake.state().votes_in_force().total();
            assert_eq!(check_voter("").await, (win32::ERROR_SUCCESS, Some(0)));
            assert_eq!(
                check_voter("1").await,
                (win32::ERROR_SUCCESS, Some(u8::from(voters < 3))),
                "{voters} votes"
            );
            assert_eq!(check_voter("77").await, (win32::ERROR_INVALID_PARAMETER, None));
        });
    }

    #[test]
    fn check_voter_evict_counts_the_votes_that_remain() {
        run_async(async {
            for (dynamic_quorum, stopped, evicted, is_lost) in [
                (0, vec![], "1", false),
                (0, vec![3], "3", false),
                (0, vec![3], "1", true),
                (1, vec![3], "1", false),
                (1, vec![2, 3], "1", true),
            ] {
                let fake = FakeBackend::new();
                let values = vec![("DynamicQuorum".to_owned(), Some(Value::dword(dynamic_quorum)))];
                fake.must_apply(Operation::SetProperties { object: Object::Cluster, values });
                for id in &stopped {
                    fake.must_apply(NodeCommand::NodeLeft { node: NodeId(*id), incarnation: 7 });
                }

                let code = CLUSCTL_CLUSTER_CHECK_VOTER_EVICT;
                assert_eq!(
                    send_control(&fake, &Object::Cluster, code, &wide::to_bytes(evicted)).await,
                    (win32::ERROR_SUCCESS, u32::from(is_lost).to_le_bytes().to_vec()),
                    "DynamicQuorum {dynamic_quorum}, stopped {stopped:?}, evicted {evicted}"
                );
            }
        });
    }

    #[test]
    fn checkpoint_key_must_be_a_relative_path() {
        let key = |text: &str| parse_checkpoint_key(&wide::to_bytes(text));
        assert_eq!(key("Software\\App").as_deref(), Some("Software\\App"));
        for text in ["", "\\Software", "Software\\"] {
            assert_eq!(key(text), None, "{text}");
        }
        assert_eq!(parse_checkpoint_key(&[1]), None);
    }
}
