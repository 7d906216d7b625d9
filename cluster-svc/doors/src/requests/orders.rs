//! Translates client requests into replicated commands.

use cluster_api::rpc::{Kind, Order, Told};
use cluster_engine::quorum::Witness;
use cluster_engine::state::{Answer, ClusterState, Command, Failback, Object, Providers};
use cluster_engine::{Guid, NodeId, NotDone, Refusal, code};

use super::backend::Backend;
use super::control::{Controlled, control};
use super::{address_of, names, object_of, objects, witness};

/// Carries an order out and answers when this node has applied it.
pub(super) async fn carry_out(backend: &dyn Backend, order: Order, reason: &str) -> Result<Told, NotDone> {
    if !reason.is_empty() {
        tracing::info!("a program gives as its reason: {reason}");
    }
    let order = match order {
        Order::SetQuorum { resource, device, size } => return set_quorum(backend, resource, device, size).await,
        other => other,
    };
    // What comes of a failure is not a part of the call (FailClusterResource returns 0).
    let is_failure = matches!(order, Order::FailResource { .. });
    let (command, created) = command(&backend.look().await?.state, order)?;
    let answer = backend.submit(command).await?;
    if let Some(created) = created {
        // Whatever happens from here on, it was created.
        let unseen = || NotDone::unknown("The object was created, but this node can no longer look it up.");
        let state = backend.look().await.map_err(|_| unseen())?.state;
        return objects::one(&state, &created).map_err(|_| unseen());
    }
    Ok(match answer {
        Answer::Done | Answer::Node { .. } | Answer::Imported(_) => Told::Done,
        Answer::Pending if is_failure => Told::Done,
        Answer::Pending => Told::Pending,
    })
}

/// The command of an order, and the object that it creates.
#[expect(clippy::too_many_lines, reason = "one arm for each order")]
fn command(state: &ClusterState, order: Order) -> Result<(Command, Option<Object>), Refusal> {
    let group = |id: &str| id.parse::<Guid>().map_err(|()| objects::missing(Kind::Group, id));
    let resource = |id: &str| id.parse::<Guid>().map_err(|()| objects::missing(Kind::Resource, id));
    let found = match order {
        Order::CreateGroup { name, group_type } => {
            let id = new_id();
            return Ok((Command::CreateGroup { id, name, group_type }, Some(Object::Group(id))));
        }
        Order::CreateResource { group: of, name, type_name, separate_monitor } => {
            let type_name = names::resource_type(state, &type_name)?.config.name.clone();
            let id = new_id();
            let command = Command::CreateResource { id, group: group(&of)?, name, type_name, separate_monitor };
            return Ok((command, Some(Object::Resource(id))));
        }
        Order::CreateGroupSet { name, settings } => {
            let set = Object::GroupSet(new_id());
            return Ok((Command::CreateSet { set: set.clone(), name, settings }, Some(set)));
        }
        Order::CreateAffinityRule { name, rule_type } => {
            let set = Object::AffinityRule(name.clone());
            let settings = vec![("RuleType".to_owned(), rule_type)];
            return Ok((Command::CreateSet { set: set.clone(), name, settings }, Some(set)));
        }
        Order::DeleteSet { set } => Command::DeleteSet { set: object_of(&set)? },
        Order::AddToSet { set, group: of, domains } => {
            Command::AddToSet { set: object_of(&set)?, group: group(&of)?, domains }
        }
        Order::RemoveFromSet { set, group: of } => {
            Command::RemoveFromSet { set: set.as_ref().map(object_of).transpose()?, group: group(&of)? }
        }
        Order::MoveToSet { set, group: of } => {
            let group = group(&of)?;
            let add = Command::AddToSet { set: object_of(&set)?, group, domains: None };
            match state.set_of(group) {
                Some(present) => {
                    Command::Together { commands: vec![Command::RemoveFromSet { set: Some(present), group }, add] }
                }
                None => add,
            }
        }
        Order::AddGroupDependency { dependent, provider } => {
            let change = Providers::Add(object_of(&provider)?);
            Command::SetProviders { dependent: object_of(&dependent)?, change }
        }
        Order::RemoveGroupDependency { dependent, provider } => {
            let change = Providers::Remove(object_of(&provider)?);
            Command::SetProviders { dependent: object_of(&dependent)?, change }
        }
        Order::SetGroupDependencies { dependent, expression } => {
            Command::SetProviders { dependent: object_of(&dependent)?, change: Providers::All(expression) }
        }
        Order::SetNetworkPriorities { networks } => {
            let network = |id: &String| id.parse().map_err(|()| objects::missing(Kind::Network, id));
            Command::SetNetworkPriorities { networks: networks.iter().map(network).collect::<Result<_, _>>()? }
        }
        Order::UpdateLevel { perform } => Command::UpdateLevel { perform },
        Order::DeleteGroup { group: of, force } => Command::DeleteGroup { group: group(&of)?, force },
        Order::Rename { object, name } => Command::Rename { object: object_of(&object)?, name },
        Order::PreferredOwners { group: of, nodes } => {
            Command::SetPreferredOwners { group: group(&of)?, nodes: nodes.into_iter().map(NodeId).collect() }
        }
        Order::OnlineGroup { group: of, node } => Command::OnlineGroup { group: group(&of)?, node: node.map(NodeId) },
        Order::OfflineGroup { group: of } => Command::OfflineGroup { group: group(&of)? },
        Order::MoveGroup { group: of, node } => Command::MoveGroup { group: group(&of)?, to: node.map(NodeId) },
        Order::CancelMove { group: of } => Command::CancelMove { group: group(&of)? },
        Order::Regardless(order) => {
            let (command, created) = command(state, *order)?;
            return Ok((Command::Regardless { command: Box::new(command) }, created));
        }
        Order::DeleteResource { resource: of } => Command::DeleteResource { resource: resource(&of)? },
        Order::OnlineResource { resource: of } => Command::OnlineResource { resource: resource(&of)? },
        Order::OfflineResource { resource: of, force } => Command::OfflineResource { resource: resource(&of)?, force },
        Order::FailResource { resource: of } => Command::FailResource { resource: resource(&of)? },
        Order::RegroupResource { resource: of, group: to } => {
            Command::ChangeResourceGroup { resource: resource(&of)?, group: group(&to)? }
        }
        Order::AddDependency { dependent, provider } => {
            Command::AddDependency { dependent: resource(&dependent)?, provider: resource(&provider)? }
        }
        Order::RemoveDependency { dependent, provider } => {
            Command::RemoveDependency { dependent: resource(&dependent)?, provider: resource(&provider)? }
        }
        Order::SetDependencies { dependent, expression } => {
            Command::SetDependencies { dependent: resource(&dependent)?, expression }
        }
        Order::AddOwner { resource: of, node } => {
            Command::AddPossibleOwner { resource: resource(&of)?, node: NodeId(node) }
        }
        Order::RemoveOwner { resource: of, node } => {
            Command::RemovePossibleOwner { resource: resource(&of)?, node: NodeId(node) }
        }
        Order::CreateType { name, display_name, dll_name, looks_alive_ms, is_alive_ms } => {
            Command::CreateType { name, display_name, dll_name, looks_alive_ms, is_alive_ms }
        }
        Order::DeleteType { name } => {
            Command::DeleteType { name: names::resource_type(state, &name)?.config.name.clone() }
        }
        Order::PauseNode { node, drain, target } => {
            Command::PauseNode { node: NodeId(node), drain, target: target.map(NodeId) }
        }
        Order::ResumeNode { node, failback } => {
            let failback = match failback {
                0 => Failback::None,
                1 => Failback::Immediate,
                2 => Failback::Policy,
                other => {
                    let text = format!("There is no failback type {other}; it is 0, 1 or 2.");
                    return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text));
                }
            };
            Command::ResumeNode { node: NodeId(node), failback }
        }
        Order::EvictNode { node } => Command::EvictNode { node: NodeId(node) },
        Order::SetQuorum { .. } => unreachable!("carried out above, because it asks the resource first"),
    };
    Ok((found, None))
}

/// The resource itself says whether it can be the witness, and of what kind.
async fn set_quorum(
    backend: &dyn Backend,
    resource: Option<String>,
    device: String,
    size: u32,
) -> Result<Told, NotDone> {
    /// Why there is no answer of the library here.
    enum Not {
        Done(NotDone),
        Here(NodeId),
    }
    let Some(id) = resource else {
        let command = Command::SetQuorum { resource: None, kind: Witness::Disk, size: 0, path: String::new() };
        backend.submit(command).await?;
        return Ok(Told::Done);
    };
    let id: Guid = id.parse().map_err(|()| objects::missing(Kind::Resource, &id))?;
    let ask = |code| async move {
        match control(backend, &Object::Resource(id), None, code, &[]).await {
            Ok(Controlled::Answered(code, output)) => Ok((code, output)),
            Ok(Controlled::Elsewhere(node)) => Err(Not::Here(node)),
            Err(told) => Err(Not::Done(told)),
        }
    };
    match witness::kind(ask).await {
        Ok(Some(kind)) => {
            backend.submit(Command::SetQuorum { resource: Some(id), kind, size, path: device }).await?;
            Ok(Told::Done)
        }
        Ok(None) => {
            let text = "The type of this resource cannot be the quorum resource; use a disk or a file share witness.";
            Err(Refusal::new(code::ERROR_NOT_QUORUM_CAPABLE, text).into())
        }
        Err(Not::Here(node)) => Ok(Told::Elsewhere(address_of(backend, node).await?)),
        Err(Not::Done(told)) => Err(told),
    }
}

/// An id for a new object. The engine has no dice, so who asks for the object makes it.
pub(crate) fn new_id() -> Guid {
    Guid(uuid::Uuid::new_v4().as_u128())
}

#[cfg(test)]
mod tests {
    use cluster_api::rpc::Id;

    use super::*;
    use crate::fake::{Fake, WEB, run};

    #[test]
    fn a_group_moves_to_another_set_or_stays_in_its_own() {
        run(async {
            let fake = Fake::new();
            let sets = [Object::GroupSet(Guid(71)), Object::GroupSet(Guid(72))];
            for (set, name) in sets.iter().zip(["A", "B"]) {
                fake.must(Command::CreateSet { set: set.clone(), name: name.to_owned(), settings: Vec::new() });
            }
            let to = |set: &Object| {
                let set = Id { kind: Kind::GroupSet, id: set.id() };
                carry_out(&*fake, Order::MoveToSet { set, group: WEB.to_string() }, "")
            };
            for set in &sets {
                assert_eq!(to(set).await, Ok(Told::Done));
                assert_eq!(fake.state().set_of(WEB).as_ref(), Some(set));
            }
            assert!(to(&Object::GroupSet(Guid(73))).await.is_err(), "there is no such set");
            assert_eq!(fake.state().set_of(WEB).as_ref(), Some(&sets[1]));
        });
    }
}
