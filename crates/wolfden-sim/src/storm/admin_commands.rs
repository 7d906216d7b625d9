//! Generates random administrative commands: every kind of operation, every property, and writes
//! into the registry keys of objects, with arguments that are mostly valid.

use wolfden_api::built_in_types::{SIMULATED, SIMULATED_DISK, SIMULATED_SHARE};
use wolfden_api::object::{Object, folder};
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{DrainMode, Failback, Guid, NodeId, Operation, ProviderChange, Witness};
use wolfden_engine::quorum::{HYBRID_SIZE, LEGACY_SIZE};
use wolfden_engine::state::properties;
use wolfden_engine::state::{ClusterState, Command, NodeCommand};

use crate::rng::Rng;

/// The resource types to choose from. `Simulated` is listed twice to make it more likely. `Own` is
/// the custom type that `other_command` may create.
const TYPES: [&str; 4] = [SIMULATED, SIMULATED, SIMULATED_DISK, "Own"];
/// The id of a group or resource that does not exist.
const MISSING_ID: Guid = Guid(0x99);
const NUMBERS: [u32; 11] = [0, 1, 2, 3, 5, 12, 60, 111, 1_000, 3_000, u32::MAX];
const CHECKPOINT_KEY: &str = "Software\\App";
/// Values that the engine reads, beside the common properties.
const ENGINE_VALUES: [&str; 16] = [
    "Contains",
    "PreferredOwners",
    "PossibleOwners",
    "DependencyExpression",
    "ProviderGroups",
    "Groups",
    "Key",
    "Node",
    "Network",
    "Resource",
    "Characteristics",
    "MaintenanceMode",
    "Memory",
    "StartMemory",
    "ClusterNameResource",
    "Paused",
];

pub(super) fn random_command(rng: &mut Rng, state: &ClusterState) -> Command {
    let mut generator = CommandGenerator { rng, state };
    match generator.rng.between(0, 9) {
        0 | 1 => generator.group_command().into(),
        2 | 3 => generator.resource_command(),
        4 | 5 => generator.other_command().into(),
        6 | 7 => {
            let object = generator.object();
            Operation::SetProperties {
                values: vec![(generator.value_name(object.kind()), Some(generator.value()))],
                object,
            }
            .into()
        }
        _ => Operation::Registry { batch: generator.registry_batch() }.into(),
    }
}

struct CommandGenerator<'a> {
    rng: &'a mut Rng,
    state: &'a ClusterState,
}

impl CommandGenerator<'_> {
    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        self.rng.pick(items).expect("the list is not empty").clone()
    }

    fn random_bool(&mut self) -> bool {
        self.rng.chance_permille(500)
    }

    /// Picks an existing item or, sometimes, `missing`.
    fn one_of<T: Clone>(&mut self, existing: impl Iterator<Item = T>, missing: T) -> T {
        self.pick(&existing.chain([missing]).collect::<Vec<_>>())
    }

    /// A random node; n1 is a candidate even if it has been evicted.
    fn node(&mut self) -> NodeId {
        self.one_of(self.state.nodes.keys().copied(), NodeId(1))
    }

    fn group(&mut self) -> Guid {
        self.one_of(self.state.groups.keys().copied(), MISSING_ID)
    }

    fn resource(&mut self) -> Guid {
        self.one_of(self.state.resources.keys().copied(), MISSING_ID)
    }

    /// An unused id, as a client would generate.
    fn new_id(&mut self) -> Guid {
        Guid(u128::from(self.rng.next_u64()) << 64)
    }

    fn name(&mut self) -> String {
        format!("Name {}", self.rng.between(0, 9))
    }

    fn group_set_or_rule(&mut self) -> Object {
        self.pick(&[
            Object::GroupSet(Guid(0x40)),
            Object::GroupSet(Guid(0x41)),
            Object::AffinityRule("Rule".into()),
        ])
    }

    fn object(&mut self) -> Object {
        match self.rng.between(0, 10) {
            0 | 1 => Object::Group(self.group()),
            2 | 3 => Object::Resource(self.resource()),
            4 => Object::Node(self.node()),
            5 => Object::ResourceType(self.pick(&TYPES).to_owned()),
            6 => self.group_set_or_rule(),
            7 => {
                let all = self.state.objects(self.pick(&[Kind::Network, Kind::NetInterface]));
                self.one_of(all.into_iter().map(|(object, _)| object), Object::Cluster)
            }
            _ => Object::Cluster,
        }
    }

    fn value(&mut self) -> Value {
        let id = if self.random_bool() { self.group() } else { self.resource() }.to_string();
        match self.rng.between(0, 9) {
            0 => Value::sz(&format!("[{id}]")),
            1 => Value::sz(&id),
            2 => Value::sz(&self.name()),
            3 => Value::multi_sz([id]),
            4 => Value::multi_sz([self.node().to_string()]),
            _ => Value::dword(self.pick(&NUMBERS)),
        }
    }

    fn value_name(&mut self, kind: Kind) -> String {
        let internal = self.pick(&ENGINE_VALUES);
        let common =
            self.one_of(properties::for_kind(kind).map(|property| property.name), internal);
        if self.rng.chance_permille(200) { internal } else { common }.to_owned()
    }

    fn registry_batch(&mut self) -> Batch {
        let object = self.object();
        let key = match self.rng.between(0, 7) {
            0 => folder(object.kind()).to_owned(),
            1 => object.parameters_key(),
            2 => {
                format!("Checkpoints\\{}\\00000001{}", self.resource(), self.pick(&["", "\\Notes"]))
            }
            3 => "Quorum".to_owned(),
            _ => object.key(),
        };

        match self.rng.between(0, 5) {
            0 => Batch::at("").delete_tree(key),
            1 => Batch::at("").create_key(key).delete_value(self.value_name(object.kind())),
            _ => Batch::at("")
                .create_key(key)
                .set_value(self.value_name(object.kind()), self.value()),
        }
    }

    fn group_command(&mut self) -> Operation {
        let group = self.group();
        match self.rng.between(0, 13) {
            0 => Operation::CreateGroup {
                id: self.new_id(),
                name: self.name(),
                // An ordinary group or a virtual machine.
                group_type: Some(self.pick(&[9999, 111])),
            },
            1 => Operation::DeleteGroup { group: group.into(), force: self.random_bool() },
            2 => Operation::SetPreferredOwners {
                group: group.into(),
                nodes: vec![self.node().into(), self.node().into()],
            },
            3..=5 => Operation::OnlineGroup {
                group: group.into(),
                node: self.random_bool().then(|| self.node().into()),
                options: Default::default(),
            },
            6 => Operation::OfflineGroup { group: group.into(), options: Default::default() },
            7..=9 => Operation::MoveGroup {
                group: group.into(),
                to: self.random_bool().then(|| self.node().into()),
                options: Default::default(),
            },
            10 => Operation::CancelMove { group: group.into() },
            11 => Operation::AddToSet {
                set: self.group_set_or_rule(),
                group: group.into(),
                // The fault domain and the update domain.
                domains: self.random_bool().then_some((1, 1)),
            },
            12 => Operation::RemoveFromSet { set: None, group: group.into() },
            _ => Operation::SetProviders {
                dependent: self.object(),
                change: ProviderChange::Add(Object::Group(group)),
            },
        }
    }

    /// Generates a command about a resource. The result is a `Command` because locking a resource
    /// is a request from its library, not a client's `Operation`.
    fn resource_command(&mut self) -> Command {
        let resource = self.resource();
        let operation = match self.rng.between(0, 14) {
            0 | 1 => {
                let type_name =
                    if self.rng.chance_permille(100) { SIMULATED_SHARE } else { self.pick(&TYPES) }
                        .to_owned();
                let id = self.new_id();
                let group = self.group();
                let name = self.name();
                Operation::CreateResource {
                    id,
                    group: group.into(),
                    name,
                    type_name: type_name.into(),
                    separate_monitor: self.random_bool(),
                }
            }
            2 => Operation::DeleteResource { resource: resource.into() },
            3 | 4 => {
                Operation::OnlineResource { resource: resource.into(), options: Default::default() }
            }
            5 => Operation::OfflineResource {
                resource: resource.into(),
                force: self.random_bool(),
                options: Default::default(),
            },
            6 => Operation::FailResource { resource: resource.into() },
            7 => Operation::ChangeResourceGroup {
                resource: resource.into(),
                group: self.group().into(),
            },
            8 => Operation::AddDependency {
                dependent: resource.into(),
                provider: self.resource().into(),
            },
            9 => Operation::RemoveDependency {
                dependent: resource.into(),
                provider: self.resource().into(),
            },
            10 => {
                Operation::AddPossibleOwner { resource: resource.into(), node: self.node().into() }
            }
            11 => Operation::RemovePossibleOwner {
                resource: resource.into(),
                node: self.node().into(),
            },
            12 => Operation::AddCheckpoint {
                resource: resource.into(),
                key: CHECKPOINT_KEY.to_owned(),
                content: String::new(),
            },
            13 => Operation::DeleteCheckpoint {
                resource: resource.into(),
                key: CHECKPOINT_KEY.to_owned(),
            },
            _ => {
                return NodeCommand::LockResource {
                    resource,
                    reason: self.random_bool().then_some(1),
                }
                .into();
            }
        };
        operation.into()
    }

    /// Generates an operation on a resource type, a node, the quorum, a group set or an affinity
    /// rule, or one that renames any object or sets a private property.
    fn other_command(&mut self) -> Operation {
        match self.rng.between(0, 12) {
            0 => {
                let [name, display_name, dll_name] = ["Own", "Own", "own.dll"].map(str::to_owned);
                Operation::CreateType {
                    name,
                    display_name,
                    dll_name,
                    looks_alive_ms: 5_000,
                    is_alive_ms: 60_000,
                }
            }
            1 => Operation::DeleteType { name: self.pick(&TYPES).to_owned().into() },
            2 => Operation::PauseNode {
                node: self.node().into(),
                drain: self.pick(&[
                    DrainMode::None,
                    DrainMode::Normal,
                    DrainMode::None,
                    DrainMode::Forced,
                ]),
                target: self.random_bool().then(|| self.node().into()),
            },
            3 | 4 => Operation::ResumeNode {
                node: self.node().into(),
                failback: self.pick(&[Failback::Immediate, Failback::Policy]),
            },
            5 if self.rng.chance_permille(200) => Operation::EvictNode { node: self.node().into() },
            6 | 7 => {
                let kind = self.pick(&[Witness::Disk, Witness::FileShare]);
                // The size selects the quorum model: nodes and a witness, or the disk alone.
                let size = self.pick(&[HYBRID_SIZE, LEGACY_SIZE]);

                // A real client has checked with the DLL that the type can be a witness of this
                // kind.
                let is_capable = |resource: &&wolfden_engine::state::Resource| {
                    crate::quorum_device::Device::kind_of(&resource.config.type_name) == Some(kind)
                };
                let capable = self
                    .state
                    .resources
                    .values()
                    .filter(is_capable)
                    .map(|resource| Some(resource.id));

                Operation::SetQuorum {
                    resource: self.one_of(capable, None).map(Into::into),
                    kind: Some(kind),
                    size,
                    path: String::new(),
                }
            }
            8 => Operation::Rename { object: self.object(), name: self.name() },
            9 => {
                let settings = vec![("RuleType".to_owned(), self.pick(&NUMBERS))];
                Operation::CreateSet { set: self.group_set_or_rule(), name: self.name(), settings }
            }
            10 => Operation::DeleteSet { set: self.group_set_or_rule() },
            _ => {
                let values = vec![(self.pick(&ENGINE_VALUES).to_owned(), Some(self.value()))];
                Operation::SetPrivate { object: self.object(), values }
            }
        }
    }
}
