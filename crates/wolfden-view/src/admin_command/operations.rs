//! Translates commands into the engine's operations.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{
    ChangeOptions, DrainMode, GroupRef, Guid, NetworkRef, NodeRef, Operation, ProviderChange,
    Refusal, ResourceRef, TypeRef,
};
use wolfden_engine::state::ClusterState;

use super::AdminCommand;
use super::assignments::{set_common, set_private};
use super::verbs::{
    AffinityRuleChange, Assign, CallableEntryPoint, DependencyVerb, DiskChange, GroupChange,
    GroupSetChange, Named, NetworkChange, NodeChange, ObjectChange, ResourceChange, TypeChange,
};
use crate::lookup;
use crate::role::FieldView;

impl AdminCommand {
    /// The operations that carry out the command, to be committed together. `new_id` is for the
    /// object that it creates, and `table` gives the types of private properties.
    ///
    /// Empty for a fault, and for a command that only starts or stops a service. Those act on
    /// machines.
    ///
    /// # Errors
    /// There is no such object, or a value does not fit its property. `restype reload` is always
    /// refused, because it is a procedure of the service.
    pub fn operations(
        &self,
        state: &ClusterState,
        new_id: Guid,
        table: &[FieldView],
    ) -> Result<Vec<Operation>, Refusal> {
        let operation = match self.clone() {
            Self::StartCluster | Self::Lab(_) => return Ok(Vec::new()),
            Self::StopCluster => Operation::StopCluster,
            Self::UpdateFunctionalLevel => Operation::UpdateLevel,
            Self::SetQuorum(options) => options.settings(state).operation(state, None)?,
            Self::Node(change) => return Ok(node_operation(change).into_iter().collect()),
            Self::Group(change) => group_operation(change, new_id),
            Self::Resource(change) => return resource_operations(change, state, new_id, table),
            Self::Restype(TypeChange::Reload(_)) => {
                let text = "Only a running cluster can reload a library; a simulation cannot.";
                return Err(Refusal::new(win32::ERROR_NOT_SUPPORTED, text));
            }
            Self::Restype(TypeChange::Unregister(Named { name })) => {
                Operation::DeleteType { name: TypeRef::Name(name) }
            }
            Self::GroupSet(change) => group_set_operation(change, state, new_id)?,
            Self::AffinityRule(change) => affinity_rule_operation(change, state)?,
            Self::Network(NetworkChange::Priority { networks }) => {
                Operation::SetNetworkPriorities {
                    networks: networks.into_iter().map(NetworkRef::Name).collect(),
                }
            }
            Self::Disk(DiskChange::Share { resource, volume }) => {
                Operation::ShareDisk { resource: ResourceRef::Name(resource), volume }
            }
            Self::Disk(DiskChange::Unshare { resource }) => {
                Operation::UnshareDisk { resource: ResourceRef::Name(resource) }
            }
            Self::Dependency(kind, verb) => dependency_operation(kind, verb, state)?,
            Self::Object(kind, ObjectChange::Rename { name, new_name }) => {
                Operation::Rename { object: state.find_object(kind, &name)?, name: new_name }
            }
            Self::Object(kind, ObjectChange::Properties(Assign { name, values })) => {
                set_common(state.find_object(kind, &name)?, &values)?
            }
            Self::Object(kind, ObjectChange::Params(Assign { name, values })) => {
                set_private(state, state.find_object(kind, &name)?, &values, table)?
            }
        };
        Ok(vec![operation])
    }
}

fn node_operation(change: NodeChange) -> Option<Operation> {
    let node = NodeRef::Name;
    Some(match change {
        NodeChange::Pause { name, drain, force, target } => Operation::PauseNode {
            node: node(name),
            drain: DrainMode::from_switches(drain, force),
            target: target.map(node),
        },
        NodeChange::Drain { name, force, target } => {
            return node_operation(NodeChange::Pause { name, drain: true, force, target });
        }
        NodeChange::Resume { name, failback } => {
            Operation::ResumeNode { node: node(name), failback: failback.into() }
        }
        NodeChange::Evict(Named { name }) => Operation::EvictNode { node: node(name) },
        NodeChange::Start(start) if start.clear_quarantine => {
            Operation::ClearQuarantine { node: node(start.name) }
        }
        NodeChange::Start(_) | NodeChange::Stop(_) => return None,
    })
}

fn group_operation(change: GroupChange, new_id: Guid) -> Operation {
    let group = GroupRef::Name;
    let options = ChangeOptions::ignoring_locks;
    match change {
        GroupChange::Create { name, group_type } => {
            Operation::CreateGroup { id: new_id, name, group_type }
        }
        GroupChange::Delete { name, force } => Operation::DeleteGroup { group: group(name), force },
        GroupChange::Online { name, node, ignore_locked } => Operation::OnlineGroup {
            group: group(name),
            node: node.map(NodeRef::Name),
            options: options(ignore_locked),
        },
        GroupChange::Offline { name, ignore_locked } => {
            Operation::OfflineGroup { group: group(name), options: options(ignore_locked) }
        }
        GroupChange::Move { name, to, node, ignore_locked } => Operation::MoveGroup {
            group: group(name),
            to: node.or(to).map(NodeRef::Name),
            options: options(ignore_locked),
        },
        GroupChange::Cancel(Named { name }) => Operation::CancelMove { group: group(name) },
        GroupChange::Owners { name, nodes, clear: _ } => Operation::SetPreferredOwners {
            group: group(name),
            nodes: nodes.into_iter().map(NodeRef::Name).collect(),
        },
    }
}

/// Translates a resource command, usually into one operation. Creating a resource takes further
/// operations to set its properties, whereas injecting a fault or calling a health check takes
/// none.
fn resource_operations(
    change: ResourceChange,
    state: &ClusterState,
    new_id: Guid,
    table: &[FieldView],
) -> Result<Vec<Operation>, Refusal> {
    let resource = ResourceRef::Name;
    let operation = match change {
        ResourceChange::Create {
            name,
            group,
            resource_type,
            parameters,
            properties,
            separate_monitor,
        } => {
            let group = GroupRef::Name(group);
            let type_name = TypeRef::Name(resource_type);
            let mut operations = vec![Operation::CreateResource {
                id: new_id,
                group,
                name,
                type_name,
                separate_monitor,
            }];

            if !properties.is_empty() {
                operations.push(set_common(Object::Resource(new_id), &properties)?);
            }
            if !parameters.is_empty() {
                operations.push(set_private(state, Object::Resource(new_id), &parameters, table)?);
            }
            return Ok(operations);
        }
        ResourceChange::Delete(Named { name }) => {
            Operation::DeleteResource { resource: resource(name) }
        }
        ResourceChange::Online { name, ignore_locked } => Operation::OnlineResource {
            resource: resource(name),
            options: ChangeOptions::ignoring_locks(ignore_locked),
        },
        ResourceChange::Offline { name, force, temporary, ignore_locked } => {
            let options = ChangeOptions {
                keep_persistent_state: temporary,
                ..ChangeOptions::ignoring_locks(ignore_locked)
            };
            Operation::OfflineResource { resource: resource(name), force, options }
        }
        ResourceChange::Fail(Named { name }) => {
            Operation::FailResource { resource: resource(name) }
        }
        ResourceChange::Restart(Named { name }) => {
            // RestartClusterResource would refuse a stopped resource.
            if state.find_resource(&name).is_some_and(|found| found.state.is_stopped()) {
                let options = ChangeOptions::default();
                Operation::OnlineResource { resource: resource(name), options }
            } else {
                Operation::RestartResource { resource: resource(name) }
            }
        }
        ResourceChange::Call { name, entry_point } => {
            return Ok(call_operation(resource(name), entry_point).into_iter().collect());
        }
        ResourceChange::Fault(_) => return Ok(Vec::new()),
        ResourceChange::Depend { name, expression } => Operation::SetDependencies {
            dependent: resource(name),
            expression: expression.unwrap_or_default(),
        },
        ResourceChange::AddDependency { name, provider } => {
            Operation::AddDependency { dependent: resource(name), provider: resource(provider) }
        }
        ResourceChange::RemoveDependency { name, provider } => {
            Operation::RemoveDependency { dependent: resource(name), provider: resource(provider) }
        }
        ResourceChange::AddOwner { name, node } => {
            Operation::AddPossibleOwner { resource: resource(name), node: NodeRef::Name(node) }
        }
        ResourceChange::RemoveOwner { name, node } => {
            Operation::RemovePossibleOwner { resource: resource(name), node: NodeRef::Name(node) }
        }
        ResourceChange::MoveGroup { name, group } => Operation::ChangeResourceGroup {
            resource: resource(name),
            group: GroupRef::Name(group),
        },
    };
    Ok(vec![operation])
}

fn call_operation(resource: ResourceRef, entry_point: CallableEntryPoint) -> Option<Operation> {
    // Keep the persistent state, so that the resource's dependents come back online with the next
    // Online call.
    let options = ChangeOptions { keep_persistent_state: true, ..ChangeOptions::default() };
    match entry_point {
        CallableEntryPoint::LooksAlive | CallableEntryPoint::IsAlive => None,
        CallableEntryPoint::Online => {
            Some(Operation::OnlineResource { resource, options: ChangeOptions::default() })
        }
        CallableEntryPoint::Offline => {
            Some(Operation::OfflineResource { resource, force: false, options })
        }
        CallableEntryPoint::Terminate => {
            Some(Operation::OfflineResource { resource, force: true, options })
        }
    }
}

fn group_set_operation(
    change: GroupSetChange,
    state: &ClusterState,
    new_id: Guid,
) -> Result<Operation, Refusal> {
    let set = |name: &str| state.find_object(Kind::GroupSet, name);
    Ok(match change {
        GroupSetChange::Create { name } => {
            Operation::CreateSet { set: Object::GroupSet(new_id), name, settings: Vec::new() }
        }
        GroupSetChange::Delete(Named { name }) => Operation::DeleteSet { set: set(&name)? },
        GroupSetChange::Add { name, group } => {
            Operation::AddToSet { set: set(&name)?, group: GroupRef::Name(group), domains: None }
        }
        GroupSetChange::Remove { name, group } => {
            Operation::RemoveFromSet { set: Some(set(&name)?), group: GroupRef::Name(group) }
        }
    })
}

fn affinity_rule_operation(
    change: AffinityRuleChange,
    state: &ClusterState,
) -> Result<Operation, Refusal> {
    let rule = |name: &str| state.find_object(Kind::AffinityRule, name);
    Ok(match change {
        AffinityRuleChange::Create { name, rule_type } => {
            Operation::create_affinity_rule(name, rule_type as u32)
        }
        AffinityRuleChange::Delete(Named { name }) => Operation::DeleteSet { set: rule(&name)? },
        AffinityRuleChange::Add { name, group } => {
            Operation::AddToSet { set: rule(&name)?, group: GroupRef::Name(group), domains: None }
        }
        AffinityRuleChange::Remove { name, group } => {
            Operation::RemoveFromSet { set: Some(rule(&name)?), group: GroupRef::Name(group) }
        }
    })
}

fn dependency_operation(
    kind: Kind,
    verb: DependencyVerb,
    state: &ClusterState,
) -> Result<Operation, Refusal> {
    let (name, change) = match verb {
        DependencyVerb::Depend { name, expression } => {
            (name, ProviderChange::All(expression.unwrap_or_default()))
        }
        DependencyVerb::AddDependency { name, provider } => {
            (name, ProviderChange::Add(lookup::provider(state, &provider)?))
        }
        DependencyVerb::RemoveDependency { name, provider } => {
            (name, ProviderChange::Remove(lookup::provider(state, &provider)?))
        }
    };
    Ok(Operation::SetProviders { dependent: state.find_object(kind, &name)?, change })
}
