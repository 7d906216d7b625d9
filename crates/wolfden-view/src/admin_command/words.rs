//! Prints commands as they are typed.

use clap::ValueEnum;
use wolfden_api::rpc::Kind;

use super::verbs::{
    AffinityRuleChange, Assign, DependencyVerb, DiskChange, GroupChange, GroupSetChange,
    InjectFault, LabChange, Named, NetworkChange, NodeChange, ObjectChange, ResourceChange,
    SetQuorum, TypeChange,
};
use super::{AdminCommand, CommandLine, DEFAULT_WAIT_S};

impl CommandLine {
    /// The command for a POSIX shell or a scenario.
    #[must_use]
    pub fn line(&self) -> String {
        format!("cluster {}", wolfden_api::shell::join(self.words()))
    }

    /// The arguments of the program `cluster`. [`CommandLine::parse`] is the reverse.
    #[must_use]
    pub fn words(&self) -> Vec<String> {
        let Words { verb, arguments, options } = match self.wait {
            Some(DEFAULT_WAIT_S) => self.command.words().flag("--wait", true),
            seconds => {
                self.command.words().option("--wait", seconds.map(|seconds| seconds.to_string()))
            }
        };

        if arguments.iter().any(|argument| argument.starts_with('-')) {
            [verb, options, vec!["--".to_owned()], arguments].concat()
        } else {
            [verb, arguments, options].concat()
        }
    }
}

impl AdminCommand {
    /// Splits the command into its verb, positional arguments and options, all unquoted.
    /// `CommandLine::words` adds `--wait` and puts the parts in order.
    fn words(&self) -> Words {
        match self {
            Self::StartCluster => Words::new("start"),
            Self::StopCluster => Words::new("stop"),
            Self::UpdateFunctionalLevel => Words::new("update-functional-level"),
            Self::SetQuorum(options) => quorum_words(options),
            Self::Node(change) => node_words(change),
            Self::Group(change) => group_words(change),
            Self::Resource(change) => resource_words(change),
            Self::Restype(TypeChange::Reload(Named { name })) => on("restype reload", name),
            Self::Restype(TypeChange::Unregister(Named { name })) => on("restype unregister", name),
            Self::GroupSet(change) => match change {
                GroupSetChange::Create { name } => on("group-set create", name),
                GroupSetChange::Delete(Named { name }) => on("group-set delete", name),
                GroupSetChange::Add { name, group } => on("group-set add", name).args([group]),
                GroupSetChange::Remove { name, group } => {
                    on("group-set remove", name).args([group])
                }
            },
            Self::AffinityRule(change) => match change {
                AffinityRuleChange::Create { name, rule_type } => {
                    on("affinity-rule create", name).option("--type", value_name(rule_type))
                }
                AffinityRuleChange::Delete(Named { name }) => on("affinity-rule delete", name),
                AffinityRuleChange::Add { name, group } => {
                    on("affinity-rule add", name).args([group])
                }
                AffinityRuleChange::Remove { name, group } => {
                    on("affinity-rule remove", name).args([group])
                }
            },
            Self::Network(NetworkChange::Priority { networks }) => {
                Words::new("network priority").args(networks)
            }
            Self::Disk(DiskChange::Share { resource, volume }) => {
                on("disk share", resource).args(volume)
            }
            Self::Disk(DiskChange::Unshare { resource }) => on("disk unshare", resource),
            Self::Lab(change) => lab_words(change),
            Self::Dependency(kind, verb) => match verb {
                DependencyVerb::Depend { name, expression } => {
                    on_object(*kind, "depend", name).args(expression)
                }
                DependencyVerb::AddDependency { name, provider } => {
                    on_object(*kind, "add-dependency", name).args([provider])
                }
                DependencyVerb::RemoveDependency { name, provider } => {
                    on_object(*kind, "remove-dependency", name).args([provider])
                }
            },
            Self::Object(kind, change) => match change {
                ObjectChange::Rename { name, new_name } => {
                    on_object(*kind, "rename", name).args([new_name])
                }
                ObjectChange::Properties(Assign { name, values }) => {
                    on_object(*kind, "properties", name).args(values)
                }
                ObjectChange::Params(Assign { name, values }) => {
                    on_object(*kind, "params", name).args(values)
                }
            },
        }
    }
}

/// The options of a cloud witness are left out, because [`CommandLine::parse`] refuses them.
fn quorum_words(options: &SetQuorum) -> Words {
    Words::new("quorum set")
        .flag("--node-majority", options.node_majority)
        .option("--node-and-disk-majority", &options.node_and_disk_majority)
        .option("--node-and-file-share-majority", &options.node_and_file_share_majority)
        .option("--disk-only", &options.disk_only)
        .option("--resource", &options.resource)
        .option("--path", &options.path)
        .option("--max-log-size", options.max_log_size.map(|kb| kb.to_string()))
}

fn node_words(change: &NodeChange) -> Words {
    match change {
        NodeChange::Pause { name, drain, force, target } => on("node pause", name)
            .flag("--drain", *drain)
            .flag("--force", *force)
            .option("--target", target),
        NodeChange::Drain { name, force, target } => {
            on("node drain", name).flag("--force", *force).option("--target", target)
        }
        NodeChange::Resume { name, failback } => {
            on("node resume", name).option("--failback", value_name(failback))
        }
        NodeChange::Start(start) => on("node start", &start.name)
            .flag("--force-quorum", start.force_quorum)
            .flag("--prevent-quorum", start.prevent_quorum)
            .flag("--clear-quarantine", start.clear_quarantine),
        NodeChange::Stop(Named { name }) => on("node stop", name),
        NodeChange::Evict(Named { name }) => on("node evict", name),
    }
}

fn group_words(change: &GroupChange) -> Words {
    match change {
        GroupChange::Create { name, group_type } => {
            on("group create", name).option("--type", group_type.map(|number| number.to_string()))
        }
        GroupChange::Delete { name, force } => on("group delete", name).flag("--force", *force),
        GroupChange::Online { name, node, ignore_locked } => {
            on("group online", name).option("--node", node).flag("--ignore-locked", *ignore_locked)
        }
        GroupChange::Offline { name, ignore_locked } => {
            on("group offline", name).flag("--ignore-locked", *ignore_locked)
        }
        GroupChange::Move { name, to, node, ignore_locked } => on("group move", name)
            .args(to)
            .option("--node", node)
            .flag("--ignore-locked", *ignore_locked),
        GroupChange::Cancel(Named { name }) => on("group cancel", name),
        GroupChange::Owners { name, nodes, clear } => {
            on("group owners", name).args(nodes).flag("--clear", *clear)
        }
    }
}

fn resource_words(change: &ResourceChange) -> Words {
    match change {
        ResourceChange::Create {
            name,
            group,
            resource_type,
            parameters,
            properties,
            separate_monitor,
        } => on("resource create", name)
            .option("--group", [group])
            .option("--type", [resource_type])
            .option("--param", parameters)
            .option("--property", properties)
            .flag("--separate-monitor", *separate_monitor),
        ResourceChange::Delete(Named { name }) => on("resource delete", name),
        ResourceChange::Online { name, ignore_locked } => {
            on("resource online", name).flag("--ignore-locked", *ignore_locked)
        }
        ResourceChange::Offline { name, force, temporary, ignore_locked } => {
            on("resource offline", name)
                .flag("--force", *force)
                .flag("--temporary", *temporary)
                .flag("--ignore-locked", *ignore_locked)
        }
        ResourceChange::Fail(Named { name }) => on("resource fail", name),
        ResourceChange::Restart(Named { name }) => on("resource restart", name),
        ResourceChange::Call { name, entry_point } => {
            on("resource call", name).args(&value_name(entry_point))
        }
        ResourceChange::Fault(InjectFault {
            name,
            entry_point,
            fault,
            value,
            once,
            node,
            clear,
        }) => on("resource fault", name)
            .args(entry_point)
            .args(&fault.as_ref().and_then(value_name))
            .args(value)
            .flag("--once", *once)
            .option("--node", node)
            .flag("--clear", *clear),
        ResourceChange::Depend { name, expression } => on("resource depend", name).args(expression),
        ResourceChange::AddDependency { name, provider } => {
            on("resource add-dependency", name).args([provider])
        }
        ResourceChange::RemoveDependency { name, provider } => {
            on("resource remove-dependency", name).args([provider])
        }
        ResourceChange::AddOwner { name, node } => on("resource add-owner", name).args([node]),
        ResourceChange::RemoveOwner { name, node } => {
            on("resource remove-owner", name).args([node])
        }
        ResourceChange::MoveGroup { name, group } => on("resource move-group", name).args([group]),
    }
}

fn lab_words(change: &LabChange) -> Words {
    let (verb, arguments) = change.verb_and_arguments();
    Words::new(&format!("lab {verb}")).args(arguments)
}

/// Begins a command that acts on one named object, such as `group delete Web`.
fn on(verb: &str, name: &String) -> Words {
    Words::new(verb).args([name])
}

fn on_object(kind: Kind, verb: &str, name: &String) -> Words {
    let noun = match kind {
        Kind::Cluster => return Words::new(verb),
        Kind::Node => "node",
        Kind::Group => "group",
        Kind::Resource => "resource",
        Kind::ResourceType => "restype",
        Kind::GroupSet => "group-set",
        Kind::AffinityRule => "affinity-rule",
        Kind::Network => "network",
        Kind::NetInterface => "interface",
    };
    on(&format!("{noun} {verb}"), name)
}

fn value_name(value: &impl ValueEnum) -> Option<String> {
    value.to_possible_value().map(|value| value.get_name().to_owned())
}

/// A command line that is being built.
struct Words {
    verb: Vec<String>,
    arguments: Vec<String>,
    options: Vec<String>,
}

impl Words {
    fn new(verb: &str) -> Words {
        Words {
            verb: verb.split(' ').map(str::to_owned).collect(),
            arguments: Vec::new(),
            options: Vec::new(),
        }
    }

    fn args<'a>(mut self, arguments: impl IntoIterator<Item = &'a String>) -> Words {
        self.arguments.extend(arguments.into_iter().cloned());
        self
    }

    fn flag(mut self, name: &str, is_set: bool) -> Words {
        if is_set {
            self.options.push(name.to_owned());
        }
        self
    }

    /// Adds the option once for each value.
    fn option(mut self, name: &str, values: impl IntoIterator<Item = impl AsRef<str>>) -> Words {
        for value in values {
            match value.as_ref() {
                value if value.starts_with('-') => self.options.push(format!("{name}={value}")),
                value => self.options.extend([name.to_owned(), value.to_owned()]),
            }
        }
        self
    }
}
