//! Translates script actions into engine commands and operations on the simulated world.

use cluster_api::object::Object;
use cluster_api::registry::{Value, ValueType};
use cluster_api::rpc::Kind;
use cluster_api::{DrainMode, Failback, NodeId, Operation, ProviderChange, Witness};
use cluster_engine::quorum::Model;
use cluster_engine::state::properties;
use cluster_engine::state::{Command, RULE_TYPES};
use cluster_view::admin_command::AdminCommand;

use super::SimRunner;
use super::error::SimError;
use crate::machine;
use crate::scenario::script::{Behaviour, Call, FailbackMode, Fault, QuorumChoice, Request, ServiceFault};

/// What a request of a script comes to.
pub(super) enum Translated<'a> {
    /// One command for the engine.
    Engine(Box<Command>),
    /// A command that may have to be waited for.
    Admin(&'a AdminCommand),
    /// The offline of this resource, and then its online.
    Restart(&'a str),
    /// A new machine with this name.
    Join(&'a str),
}

impl SimRunner {
    /// Converts a request to an operation or a batch of them. An unknown name is an error in the script, not a refusal.
    pub(super) fn build_command<'a>(&mut self, request: &'a Request) -> Result<Translated<'a>, SimError> {
        let options = cluster_api::ChangeOptions::default();
        let operation = match request {
            Request::Online { name, on } => match self.find_group(name) {
                Ok(group) => {
                    let node = on.as_deref().map(|n| self.find_node(n)).transpose()?;
                    Operation::OnlineGroup { group: group.into(), node: node.map(Into::into), options }
                }
                Err(_) => Operation::OnlineResource { resource: self.find_resource(name)?.into(), options },
            },
            Request::Offline { name, force } => match self.find_group(name) {
                Ok(group) => Operation::OfflineGroup { group: group.into(), options },
                Err(_) => {
                    Operation::OfflineResource { resource: self.find_resource(name)?.into(), force: *force, options }
                }
            },
            Request::Restart { resource } => return Ok(Translated::Restart(resource)),
            Request::Move { group, to } => {
                let to = to.as_deref().map(|n| self.find_node(n)).transpose()?;
                Operation::MoveGroup { group: self.find_group(group)?.into(), to: to.map(Into::into), options }
            }
            Request::Fail { resource } => Operation::FailResource { resource: self.find_resource(resource)?.into() },
            Request::Delete { name, force } => match self.find_group(name) {
                Ok(group) => Operation::DeleteGroup { group: group.into(), force: *force },
                Err(_) => Operation::DeleteResource { resource: self.find_resource(name)?.into() },
            },
            Request::Pause { node, drain, force, to } => {
                let target = to.as_deref().map(|n| self.find_node(n)).transpose()?;
                Operation::PauseNode {
                    node: self.find_node(node)?.into(),
                    drain: DrainMode::from_switches(*drain, *force),
                    target: target.map(Into::into),
                }
            }
            Request::Resume { node, failback } => {
                let failback = match failback {
                    FailbackMode::None => Failback::None,
                    FailbackMode::Immediate => Failback::Immediate,
                    FailbackMode::Policy => Failback::Policy,
                };
                Operation::ResumeNode { node: self.find_node(node)?.into(), failback }
            }
            Request::Evict { node } => Operation::EvictNode { node: self.find_node(node)?.into() },
            Request::Depend { group, on } => {
                let dependent = Object::Group(self.find_group(group)?);
                let add = |name: &String| {
                    let change = ProviderChange::Add(Object::Group(self.find_group(name)?));
                    Ok(Operation::SetProviders { dependent: dependent.clone(), change })
                };
                let operations = on.iter().map(add).collect::<Result<Vec<_>, SimError>>()?;
                return Ok(Translated::Engine(Box::new(Command::batch(operations))));
            }
            Request::Rule { name, rule_type, groups } => {
                let set = Object::AffinityRule(name.clone());
                let number =
                    RULE_TYPES.iter().find(|(candidate, _)| candidate == rule_type).map_or(0, |(_, number)| *number);
                let mut operations = vec![Operation::create_affinity_rule(name.clone(), number)];
                for group in groups {
                    let group = self.find_group(group)?;
                    operations.push(Operation::AddToSet { set: set.clone(), group: group.into(), domains: None });
                }
                return Ok(Translated::Engine(Box::new(Command::batch(operations))));
            }
            Request::Set { target, private, values } => {
                let object = target.as_deref().map_or(Ok(Object::Cluster), |name| self.find_object(name))?;
                let values = typed_values(object.kind(), values);
                if *private {
                    Operation::SetPrivate { object, values }
                } else {
                    Operation::SetProperties { object, values }
                }
            }
            Request::Command(command) => return Ok(Translated::Admin(command)),
            Request::Join { node } => return Ok(Translated::Join(node)),
            Request::StopCluster => Operation::StopCluster,
            Request::Quorum(choice) => {
                let (resource, size) = match choice {
                    QuorumChoice::NodeMajority => (None, Model::NodeMajority.size()),
                    QuorumChoice::NodeAnd(name) => (Some(name), Model::NodeAndDiskMajority.size()),
                    QuorumChoice::DiskOnly(name) => (Some(name), Model::DiskOnly.size()),
                };
                let resource = resource.map(|name| self.find_resource(name)).transpose()?;
                // On a real cluster, the client queries the resource for its kind.
                let kind = resource.and_then(|id| self.world.as_ref()?.devices.get(&id)).map(|device| device.kind);
                let kind = kind.unwrap_or(Witness::Disk);
                Operation::SetQuorum { resource: resource.map(Into::into), kind: Some(kind), size, path: String::new() }
            }
        };
        Ok(Translated::Engine(Box::new(operation.into())))
    }

    /// The group, resource, node or network with this name, in that order.
    fn find_object(&self, name: &str) -> Result<Object, SimError> {
        (self.find_group(name).map(Object::Group))
            .or_else(|_| self.find_resource(name).map(Object::Resource))
            .or_else(|_| self.find_node(name).map(Object::Node))
            .or_else(|_| self.find_network(name).map(Object::Network))
            .map_err(|_| SimError::NotFound { noun: "group, resource, node or network", name: name.to_owned() })
    }

    /// Applies a fault to the world.
    #[expect(clippy::too_many_lines, reason = "one arm for each fault")]
    pub(super) fn apply_fault(&mut self, fault: &Fault) -> Result<(), SimError> {
        match fault {
            Fault::Service { kind, nodes } => {
                for name in nodes {
                    self.apply_service_fault(*kind, name)?;
                }
            }
            Fault::Link { a, b, one_way, cut } => {
                let (a, b) = (self.find_node(a)?, self.find_node(b)?);
                let world = self.world()?;
                match (one_way, cut) {
                    (false, cut) => world.cut(a, b, *cut),
                    (true, true) => {
                        world.cuts.insert((a, b));
                    }
                    (true, false) => {
                        world.cuts.remove(&(a, b));
                    }
                }
            }
            Fault::NetworkLinks { network, between, cables, cut } => {
                let id = self.find_network(network)?;
                for (a, b) in between {
                    let (a, b) = (self.find_node(a)?, self.find_node(b)?);
                    self.world()?.cut_network_link(a, b, id, *cut);
                }
                for name in cables {
                    let node = self.find_node(name)?;
                    self.world()?.cut_cables(node, Some(id), *cut);
                }
            }
            Fault::Cables { node, cut } => {
                let node = self.find_node(node)?;
                self.world()?.cut_cables(node, None, *cut);
            }
            Fault::Site { site, fault } => self.apply_site_fault(site, fault)?,
            Fault::RepairLinks => self.world()?.repair_links(),
            Fault::Partition { sides } => {
                let side_of: Vec<(NodeId, usize)> = (sides.iter().enumerate())
                    .flat_map(|(side, names)| names.iter().map(move |name| (name, side)))
                    .map(|(name, side)| Ok((self.find_node(name)?, side)))
                    .collect::<Result<_, SimError>>()?;
                let world = self.world()?;
                world.sites.repair_links();
                for (a, side_a) in &side_of {
                    for (b, side_b) in side_of.iter().filter(|(b, _)| a < b) {
                        world.cut(*a, *b, side_a != side_b);
                    }
                }
            }
            Fault::Storage { nodes, cut } => {
                for name in nodes {
                    let node = self.find_node(name)?;
                    self.world()?.cut_storage(node, *cut);
                }
            }
            Fault::Witness { cut } => {
                let witness = self.newest_state()?.quorum_resource().map(|resource| resource.id);
                let world = self.world()?;
                let device = witness.and_then(|id| world.devices.get_mut(&id)).ok_or(SimError::NoWitness)?;
                device.is_broken = *cut;
            }
            Fault::Heal => {
                let world = self.world()?;
                world.repair_links();
                world.devices.values_mut().for_each(|device| device.is_broken = false);
                let all: Vec<NodeId> = world.machines.keys().copied().collect();
                all.into_iter().for_each(|node| world.cut_storage(node, false));
            }
            Fault::TimeZone { utc_offset_minutes, nodes } => {
                for name in nodes {
                    let node = self.find_node(name)?;
                    self.world()?.set_utc_offset(node, *utc_offset_minutes);
                }
            }
            Fault::OwnWitness { node, action } => self.apply_to_own_witness(node, *action)?,
            Fault::Fail(name) => {
                let resource = self.find_resource(name)?;
                if !self.world()?.fail_resource(resource) {
                    return Err(SimError::ResourceNotRunning { resource: name.clone() });
                }
            }
            Fault::FailPermanently(name) => {
                let resource = self.find_resource(name)?;
                let world = self.world()?;
                if world.hosted.contains(&resource) {
                    return Err(SimError::HasLibrary { resource: name.clone() });
                }
                world.change_behaviour(resource, &[], |behaviour| behaviour.fail_online = u32::MAX);
                world.fail_resource(resource);
            }
            Fault::EntryPoint { resource, .. } => {
                return Err(SimError::NoEntryPoints { resource: resource.clone() });
            }
            Fault::Crash(name) => {
                let resource = self.find_resource(name)?;
                if !self.world()?.crash_resource(resource) {
                    return Err(SimError::ResourceNotRunning { resource: name.clone() });
                }
            }
            Fault::KillMonitor(name) => {
                let resource = self.find_resource(name)?;
                if !self.world()?.kill_monitor_of(resource) {
                    return Err(SimError::NoMonitor { resource: name.clone() });
                }
            }
            Fault::SetBehaviour { resource, behaviour, nodes } => {
                let resource = self.find_resource(resource)?;
                let nodes: Vec<NodeId> = nodes.iter().map(|name| self.find_node(name)).collect::<Result<_, _>>()?;
                let world = self.world()?;
                let default = world.default_behaviour;
                world.change_behaviour(resource, &nodes, |current| apply_behaviour(current, *behaviour, default));
            }
        }
        Ok(())
    }

    fn apply_service_fault(&mut self, kind: ServiceFault, name: &str) -> Result<(), SimError> {
        let node = self.find_node(name)?;
        if kind == ServiceFault::ForceQuorum {
            self.invariants.forced_sides.get_or_insert_default();
        }
        let world = self.world()?;
        let is_running = world.machines.get(&node).is_some_and(|m| m.engine.is_some());
        match kind {
            ServiceFault::Kill => world.kill(node),
            ServiceFault::Freeze => world.freeze(node),
            ServiceFault::KillService => world.kill_service(node),
            ServiceFault::FreezeService => world.freeze_service(node),
            ServiceFault::Thaw => world.thaw(node),
            ServiceFault::Start => world.start(node),
            ServiceFault::Stop => world.stop(node),
            ServiceFault::ForceQuorum | ServiceFault::PreventQuorum if is_running => {
                return Err(SimError::ServiceRunning { node: name.to_owned() });
            }
            ServiceFault::ForceQuorum => world.start_with_force_quorum(node),
            ServiceFault::PreventQuorum => world.start_with_prevent_quorum(node),
        }
        Ok(())
    }
}

fn apply_behaviour(current: &mut machine::Behaviour, behaviour: Behaviour, default: machine::Behaviour) {
    match behaviour {
        Behaviour::Fails(Call::Online, times) => current.fail_online = times,
        Behaviour::Fails(Call::Offline, times) => current.fail_offline = times,
        Behaviour::Hangs(Call::Online) => current.hang_online = true,
        Behaviour::Hangs(Call::Offline) => current.hang_offline = true,
        Behaviour::FailsCheck(check, times) => current.check_mut(check).failures = times,
        Behaviour::HangsInCheck(check) => current.check_mut(check).hangs = true,
        Behaviour::Takes(Call::Online, duration) => current.online_ms = duration.0,
        Behaviour::Takes(Call::Offline, duration) => current.offline_ms = duration.0,
        Behaviour::CannotOpen => current.fail_open = true,
        Behaviour::Works => *current = default,
    }
}

/// Converts values to the types of their properties. Unknown properties are left for the engine to refuse.
pub(super) fn typed_values(kind: Kind, values: &[(String, String)]) -> Vec<(String, Option<Value>)> {
    let number = |text: &str| match text.strip_prefix("0x") {
        Some(hex) => u64::from_str_radix(hex, 16).ok(),
        None => text.parse().ok(),
    };
    let value = |name: &str, text: &str| {
        let value_type = properties::find(kind, name).map(|p| p.kind);
        match (value_type, number(text)) {
            (Some(ValueType::MULTI_SZ), _) => Value::multi_sz(text.split(',').map(str::to_owned)),
            (Some(ValueType::QWORD), Some(number)) => Value::qword(number),
            (Some(ValueType::SZ), _) => Value::sz(text),
            (_, Some(number)) => u32::try_from(number).map_or_else(|_| Value::qword(number), Value::dword),
            (_, None) => Value::sz(text),
        }
    };
    values.iter().map(|(name, text)| (name.clone(), Some(value(name, text)))).collect()
}
