//! Operations: every change that a client can ask of the cluster.
//!
//! REST, clusapi, MS-CMRP, scenarios and `cluster apply` all produce an [`Operation`], and the
//! replicated log stores it as it is. Names are resolved, defaults filled in and rules checked when
//! its entry is applied, by the same code on the same state on every node.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::object::Object;
use crate::registry::{Batch, Value};
use crate::{Guid, NodeId, rpc};

/// A change to the cluster.
///
/// The `id` of a new object is drawn by whoever submits the operation to the engine, which has no
/// source of randomness; a client of the service sends [`Guid::NIL`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    // ---- the cluster ----
    /// Stop-Cluster: every group goes offline on its owner, then all services stop. The next start
    /// begins where this ends.
    StopCluster,
    /// ClusterUpgradeFunctionalLevel: all nodes emulate one version of Windows, so this only checks
    /// that they are up.
    UpdateLevel,
    /// SetClusterQuorumResource. No `resource`: node majority. `kind` is what the resource's
    /// library says it is; a client of the service sends `None`, and the service asks. `size` is
    /// MaxQuorumLogSize, which also selects the model.
    SetQuorum { resource: Option<ResourceRef>, kind: Option<Witness>, size: u32, path: String },
    /// SetClusterNetworkPriorityOrder: the first one is used first.
    SetNetworkPriorities { networks: Vec<NetworkRef> },
    // ---- nodes ----
    /// PauseClusterNode(Ex). `target`: the node that a drain moves the groups to.
    PauseNode { node: NodeRef, drain: DrainMode, target: Option<NodeRef> },
    /// ResumeClusterNode(Ex).
    ResumeNode { node: NodeRef, failback: Failback },
    /// EvictClusterNode.
    EvictNode { node: NodeRef },
    /// Start-ClusterNode -ClearQuarantine.
    ClearQuarantine { node: NodeRef },
    // ---- groups ----
    /// CreateClusterGroup(Ex). The group starts offline, owned by the proposing node. No
    /// `group_type`: an ordinary group.
    CreateGroup { id: Guid, name: String, group_type: Option<u32> },
    /// DeleteClusterGroup; with `force` DestroyClusterGroup: resources are taken offline and
    /// deleted first.
    DeleteGroup { group: GroupRef, force: bool },
    /// SetClusterGroupNodeList: preferred owners in order. Empty: none.
    SetPreferredOwners { group: GroupRef, nodes: Vec<NodeRef> },
    /// OnlineClusterGroup. No `node`: on its present owner.
    OnlineGroup { group: GroupRef, node: Option<NodeRef>, options: ChangeOptions },
    /// OfflineClusterGroup.
    OfflineGroup { group: GroupRef, options: ChangeOptions },
    /// MoveClusterGroup. No `to`: the best node by the placement rules.
    MoveGroup { group: GroupRef, to: Option<NodeRef>, options: ChangeOptions },
    /// CancelClusterGroupOperation: cancels a move that has not yet changed the owner.
    CancelMove { group: GroupRef },
    // ---- group sets and affinity rules ----
    /// CreateClusterGroupSet, CreateClusterAvailabilitySet, ClusterCreateAffinityRule. `settings`
    /// are numbers by name.
    CreateSet { set: Object, name: String, settings: Vec<(String, u32)> },
    /// DeleteClusterGroupSet, ClusterRemoveAffinityRule.
    DeleteSet { set: Object },
    /// ClusterAddGroupToGroupSet, ClusterAddGroupToAffinityRule. `domains`: fault domain and update
    /// domain.
    AddToSet { set: Object, group: GroupRef, domains: Option<(u32, u32)> },
    /// ClusterRemoveGroupFromGroupSet (no `set`: the one it is in),
    /// ClusterRemoveGroupFromAffinityRule.
    RemoveFromSet { set: Option<Object>, group: GroupRef },
    /// ApiMoveGroupToGroupSet: atomically moves a group from its current group set, if any, to this
    /// one.
    MoveToSet { set: Object, group: GroupRef },
    /// AddClusterGroupDependency, SetClusterGroupSetDependencyExpression and related functions.
    SetProviders { dependent: Object, change: ProviderChange },
    // ---- resources ----
    /// CreateClusterResource. The resource starts offline.
    CreateResource {
        id: Guid,
        group: GroupRef,
        name: String,
        type_name: TypeRef,
        separate_monitor: bool,
    },
    /// DeleteClusterResource.
    DeleteResource { resource: ResourceRef },
    /// OnlineClusterResource.
    OnlineResource { resource: ResourceRef, options: ChangeOptions },
    /// OfflineClusterResource. `force`: terminate instead
    /// (CLUSAPI_RESOURCE_OFFLINE_FORCE_WITH_TERMINATION).
    OfflineResource { resource: ResourceRef, force: bool, options: ChangeOptions },
    /// FailClusterResource.
    FailResource { resource: ResourceRef },
    /// ChangeClusterResourceGroup: the whole dependency tree goes along.
    ChangeResourceGroup { resource: ResourceRef, group: GroupRef },
    /// AddClusterResourceDependency.
    AddDependency { dependent: ResourceRef, provider: ResourceRef },
    /// RemoveClusterResourceDependency.
    RemoveDependency { dependent: ResourceRef, provider: ResourceRef },
    /// SetClusterResourceDependencyExpression, in the text form of reference 03.4; empty: none.
    SetDependencies { dependent: ResourceRef, expression: String },
    /// AddClusterResourceNode.
    AddPossibleOwner { resource: ResourceRef, node: NodeRef },
    /// RemoveClusterResourceNode.
    RemovePossibleOwner { resource: ResourceRef, node: NodeRef },
    /// Add-ClusterCheckpoint: a node registry key, and its contents on the owner.
    AddCheckpoint { resource: ResourceRef, key: String, content: String },
    /// Remove-ClusterCheckpoint.
    DeleteCheckpoint { resource: ResourceRef, key: String },
    // ---- resource types ----
    /// CreateClusterResourceType. The library is not loaded by this.
    CreateType {
        name: String,
        display_name: String,
        dll_name: String,
        looks_alive_ms: u32,
        is_alive_ms: u32,
    },
    /// DeleteClusterResourceType.
    DeleteType { name: TypeRef },
    // ---- every kind of object ----
    /// SetClusterName, SetClusterGroupName and related functions.
    Rename { object: Object, name: String },
    /// Sets or (with `None`) resets common properties, all or none.
    SetProperties { object: Object, values: Vec<(String, Option<Value>)> },
    /// Sets or (with `None`) deletes private properties, all or none.
    SetPrivate { object: Object, values: Vec<(String, Option<Value>)> },
    // ---- the cluster registry ----
    /// A batch on the cluster registry.
    Registry { batch: Batch },
    /// ClusterRegDeleteValue. Unlike DELETE_VALUE in a batch, it is refused if the value is
    /// missing.
    DeleteRegistryValue { key: String, name: String },
    /// Imports `.reg` text: keys to create, values to set, and deletions. `exact`: each key in the
    /// text is made to match it, and anything extra is deleted.
    Import { text: Batch, exact: bool },

    // ---- shared volumes ----
    /// AddResourceToClusterSharedVolumes. `volume` names its folder and its group; by default the
    /// first free `VolumeN`.
    ShareDisk { resource: ResourceRef, volume: Option<String> },
    /// RemoveResourceFromClusterSharedVolumes.
    UnshareDisk { resource: ResourceRef },
}

impl Operation {
    /// ClusterCreateAffinityRule. `rule_type`: SameFaultDomain 1, SameNode 2, DifferentFaultDomain
    /// 3, DifferentNode 4.
    #[must_use]
    pub fn create_affinity_rule(name: String, rule_type: u32) -> Operation {
        let settings = vec![("RuleType".to_owned(), rule_type)];
        Operation::CreateSet { set: Object::AffinityRule(name.clone()), name, settings }
    }
}

/// What OnlineClusterGroupEx, MoveClusterGroupEx and related functions add to a change of state
/// (reference 2.7). The default is what the functions without Ex do. Libraries of version 2 and
/// later see it in Online and Offline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeOptions {
    /// IGNORE_RESOURCE_STATUS: carried out although a resource is locked or refuses.
    pub ignore_locks: bool,
    /// RETURN_TO_SOURCE_NODE_ON_ERROR: a group that fails to start on the destination of its move
    /// goes back.
    pub return_on_error: bool,
    /// QUEUE_ENABLED: a move for which a resource is too busy is tried again until it succeeds or
    /// is cancelled.
    pub queue_if_busy: bool,
    /// DO_NOT_UPDATE_PERSISTENT_STATE of an offline: the dependents come online again with the
    /// resource.
    pub keep_persistent_state: bool,
    /// A property list for the libraries, passed on unread. At most
    /// [`ChangeOptions::MAX_INPUT_BYTES`].
    pub input: Vec<u8>,
}

impl ChangeOptions {
    /// The largest `input`.
    pub const MAX_INPUT_BYTES: usize = 64 * 1024;

    #[must_use]
    pub fn ignoring_locks(ignore_locks: bool) -> ChangeOptions {
        ChangeOptions { ignore_locks, ..ChangeOptions::default() }
    }

    /// From the arguments of OnlineClusterGroupEx, OfflineClusterGroupEx or
    /// OnlineClusterResourceEx.
    #[must_use]
    pub fn from_flags(flags: u32, input: &[u8]) -> ChangeOptions {
        // CLUSAPI_{GROUP,RESOURCE}_{ONLINE,OFFLINE}_IGNORE_RESOURCE_STATUS and
        // CLUSAPI_GROUP_MOVE_IGNORE_RESOURCE_STATUS.
        const IGNORE_RESOURCE_STATUS: u32 = 1;
        ChangeOptions {
            input: input.to_vec(),
            ..ChangeOptions::ignoring_locks(flags & IGNORE_RESOURCE_STATUS != 0)
        }
    }

    /// From the arguments of MoveClusterGroupEx.
    #[must_use]
    pub fn from_move_flags(flags: u32, input: &[u8]) -> ChangeOptions {
        const RETURN_TO_SOURCE_NODE_ON_ERROR: u32 = 2;
        const QUEUE_ENABLED: u32 = 4;
        ChangeOptions {
            return_on_error: flags & RETURN_TO_SOURCE_NODE_ON_ERROR != 0,
            queue_if_busy: flags & QUEUE_ENABLED != 0,
            ..ChangeOptions::from_flags(flags, input)
        }
    }

    /// From the arguments of OfflineClusterResourceEx.
    #[must_use]
    pub fn from_resource_offline_flags(flags: u32, input: &[u8]) -> ChangeOptions {
        const DO_NOT_UPDATE_PERSISTENT_STATE: u32 = 4;
        let keep_persistent_state = flags & DO_NOT_UPDATE_PERSISTENT_STATE != 0;
        ChangeOptions { keep_persistent_state, ..ChangeOptions::from_flags(flags, input) }
    }
}

/// Defines a reference to an object of one kind, by id or by name.
macro_rules! reference {
    ($(#[$doc:meta])* $name:ident($id:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum $name {
            Id($id),
            /// Text from a user, looked up as OpenClusterResource does: ignoring case, as a name
            /// first and then as an id. If nothing matches, the refusal lists the names that exist.
            Name(String),
        }

        impl From<$id> for $name {
            fn from(id: $id) -> $name {
                $name::Id(id)
            }
        }

        impl From<rpc::Id> for $name {
            /// Text that does not have the form of an id counts as a name.
            fn from(rpc::Id { id: text, .. }: rpc::Id) -> $name {
                text.parse().map_or($name::Name(text), $name::Id)
            }
        }
    };
}

reference! {
    /// A node by id or by name.
    NodeRef(NodeId)
}
reference! {
    /// A group by id or by name.
    GroupRef(Guid)
}
reference! {
    /// A resource by id or by name.
    ResourceRef(Guid)
}
reference! {
    /// A network by id or by name.
    NetworkRef(Guid)
}
reference! {
    /// A resource type. Its id is the name under which it is registered; `Name` also matches its
    /// display name.
    TypeRef(String)
}

impl From<&str> for TypeRef {
    fn from(id: &str) -> TypeRef {
        TypeRef::Id(id.to_owned())
    }
}

/// What a pause does with the groups of its node (MS-CMRP 3.1.4.2.125).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DrainMode {
    /// They stay.
    None,
    /// They move away; one that a policy keeps from moving stays, and the drain fails (`-Drain`).
    Normal,
    /// All of them move away, even to a node that cannot run them (`-Drain -ForceDrain`).
    Forced,
}

impl DrainMode {
    /// The mode for the two switches of Suspend-ClusterNode. `force` counts only with `drain`.
    #[must_use]
    pub fn from_switches(drain: bool, force: bool) -> DrainMode {
        match (drain, force) {
            (false, _) => DrainMode::None,
            (true, false) => DrainMode::Normal,
            (true, true) => DrainMode::Forced,
        }
    }

    /// The mode for the arguments of PauseClusterNodeEx, where a drain without flags is a forced
    /// one.
    #[must_use]
    pub fn from_flags(drain: bool, flags: u32) -> DrainMode {
        // CLUSAPI_NODE_PAUSE_REMAIN_ON_PAUSED_NODE_ON_MOVE_ERROR.
        const REMAIN_ON_MOVE_ERROR: u32 = 1;
        DrainMode::from_switches(drain, flags & REMAIN_ON_MOVE_ERROR == 0)
    }
}

/// What to do with the groups that a pause has moved away, when the node is resumed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Failback {
    /// 0: leave them where they are.
    #[default]
    None,
    /// 1: bring them back now.
    Immediate,
    /// 2: as each group's failback policy says.
    Policy,
}

impl Failback {
    /// The mode with this CLUSTER_NODE_RESUME_FAILBACK_TYPE; `None` above 2.
    #[must_use]
    pub fn from_code(code: u32) -> Option<Failback> {
        match code {
            0 => Some(Failback::None),
            1 => Some(Failback::Immediate),
            2 => Some(Failback::Policy),
            _ => None,
        }
    }
}

/// A change to a group's or group set's dependencies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProviderChange {
    Add(Object),
    Remove(Object),
    /// All that the expression names, in the text form of reference 03.4, with names or ids.
    All(String),
}

/// The kind of witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Witness {
    /// A disk that holds a copy of the cluster registry.
    Disk,
    /// A file share that holds only the tag of the newest copy.
    FileShare,
    /// A blob in a storage account. It votes as a file share does.
    Cloud,
}

impl Witness {
    /// The built-in resource type of a cloud witness.
    pub const CLOUD_TYPE: &str = "Cloud Witness";
}

impl fmt::Display for Witness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Witness::Disk => "disk witness",
            Witness::FileShare => "file share witness",
            Witness::Cloud => "cloud witness",
        })
    }
}
