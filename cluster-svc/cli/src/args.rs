//! The grammar of the `cluster` command: nouns, verbs and options, read by clap.
//!
//! `cluster <noun> <verb>`, with the objects and terms of the FailoverClusters cmdlets (reference
//! 10.2). The commands are implemented in `commands`; `cluster_exe_syntax` translates the syntax of
//! cluster.exe into this one.

use std::ffi::OsString;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use anyhow::ensure;
use clap::{Args, Parser, Subcommand};
use wolfden_api::WindowsVersion;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties::{Profile, Timing};
use wolfden_lab::{MAX_DISKS, MAX_NODES};
use wolfden_view::admin_command::{AdminCommand, parse_wait_seconds};

use wolfden_server::cmrp::ForeignClients;
use wolfden_server::rest::exposure::PublicUrl;

mod arbitration;
mod cluster_exe;
mod configuration;
mod dll;
mod entry_points;
mod groups_and_resources;
mod node_run_and_join;
mod objects;
mod quorum;
mod simulator;

/// The value of a lab's `--listen`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ListenAddress {
    pub ip: IpAddr,
    /// Overrides `--port`.
    pub port: Option<u16>,
}

fn parse_listen_address(text: &str) -> Result<ListenAddress, &'static str> {
    if let Ok(address) = text.parse::<SocketAddr>() {
        return Ok(ListenAddress { ip: address.ip(), port: Some(address.port()) });
    }
    let ip = text
        .parse()
        .map_err(|_| "use an IP address and an optional port, as in 0.0.0.0 or 0.0.0.0:7820")?;
    Ok(ListenAddress { ip, port: None })
}

#[cfg(test)]
mod tests;

pub use wolfden_view::admin_command::WAIT_FOREVER;
pub use wolfden_view::admin_command::verbs::*;

pub use self::arbitration::{Arbitration, ArbitrationTest};
pub use self::cluster_exe::Exe;
pub use self::configuration::{Apply, Export, Import};
pub use self::dll::{BuildDll, Dll, GuardArgs, GuardModeArg, Inspect, LibraryTest, VerifierArgs};
pub use self::entry_points::Trace;
pub use self::groups_and_resources::{Group, LanguageArg, NewType, Resource, Restype, SwitchArg};
pub use self::node_run_and_join::{
    BackUpNode, JoinNode, Machine, NodeToken, Recovery, RestoreNode, RunNode,
};
pub use self::objects::{AffinityRule, CommonVerb, GroupSet, Interface, Network};
pub use self::quorum::{Examined, ModelArg, Quorum, Validate, Witness};
pub use self::simulator::{
    Availability, Heartbeats, MAX_STORMS, Merge, Run, Scenario, Shard, Sim, Study, StudyKind,
    StudyOutputs, StudyRuns, WhatIf,
};

/// Run, manage and simulate failover clusters.
///
/// You can also use cluster.exe syntax: `cluster group "SQL" /moveto:n2`,
/// `cluster res "Disk" /prop`.
#[derive(Parser, Debug, Clone, PartialEq)]
#[command(name = "cluster", version, propagate_version = true, disable_help_subcommand = true)]
pub struct Cluster {
    /// Options of every command.
    #[command(flatten)]
    pub common: Common,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// Printed below the examples on the top-level help page.
pub(super) const AFTER_HELP: &str = "Exit codes: 0 means success and 2 means invalid usage. 124 \
    means that the outcome is unknown and the change may have taken effect. A rejected request \
    changes nothing and exits with its Win32 error code, or with 1 if that code is above 255.";

/// Options of every command.
#[derive(Args, Debug, Clone, Default, PartialEq)]
pub struct Common {
    /// The cluster to connect to. Specify a URL such as http://127.0.0.1:7820 or
    /// https://10.0.0.1:7820. You can also specify the name of a local cluster or node, or a role's
    /// network name [default: the lab of a file in the current folder, or else the newest lab]
    #[arg(long = "cluster", value_name = "URL", env = "CLUSTER_ENDPOINT", global = true)]
    pub endpoint: Option<String>,
    /// If the cluster has no quorum, fail instead of returning data that might be out of date
    #[arg(long, global = true)]
    pub consistent: bool,
    /// Print JSON instead of tables
    #[arg(long, global = true)]
    pub json: bool,
    /// Wait up to this many seconds for the operation and its consequences to finish. Use `done` to
    /// wait indefinitely. If you omit the value, the limit is 60 seconds
    #[arg(
        long,
        value_name = "SECONDS",
        num_args = 0..=1,
        default_missing_value = "60",
        global = true,
        value_parser = parse_wait_seconds
    )]
    pub wait: Option<u32>,
    /// Print the same columns as cluster.exe. This option is enabled automatically when you use
    /// cluster.exe syntax
    #[arg(long = "as-cluster-exe", global = true, hide = true)]
    pub is_legacy: bool,
}

/// `cluster repair`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Repair {
    /// The lab folder or node folder
    pub dir: PathBuf,
    /// Use this node's journal to rebuild the cluster [default: the node with the most recent
    /// journal]
    #[arg(long)]
    pub node: Option<String>,
    /// The number of the last journal entry to keep. Later entries are discarded
    #[arg(long, value_name = "ENTRY")]
    pub until: Option<u64>,
    /// The number of recent entries to show
    #[arg(long, value_name = "COUNT", default_value_t = 20)]
    pub entries: usize,
    /// Rebuild the cluster from the journal. Without this option, nothing is changed
    #[arg(long)]
    pub write: bool,
}

/// The top-level commands.
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Command {
    /// Show the state of the cluster's nodes, groups and resources
    ///
    /// The exit code is 0 even if the cluster is unhealthy. For monitoring, see "Health checks" in
    /// the command-line reference.
    Status {
        /// Refresh continuously and show the latest incident. Press q to quit, r to hide resources,
        /// and j or k to scroll
        #[arg(long, short)]
        watch: bool,
    },
    /// Manage nodes
    #[command(subcommand)]
    Node(Node),
    /// Manage groups (roles)
    #[command(subcommand, alias = "role")]
    Group(Group),
    /// Manage resources
    #[command(subcommand, alias = "res")]
    Resource(Resource),
    /// Create, register and manage resource types
    #[command(subcommand, alias = "resourcetype")]
    Restype(Restype),
    /// Build, inspect and test resource libraries
    #[command(subcommand)]
    Dll(Dll),
    /// Manage group sets, which control the startup order of groups
    #[command(subcommand, alias = "groupset")]
    GroupSet(GroupSet),
    /// Manage rules that keep groups together or apart
    #[command(subcommand, alias = "affinityrule")]
    AffinityRule(AffinityRule),
    /// Manage cluster networks
    #[command(subcommand, alias = "net")]
    Network(Network),
    /// Manage network interfaces
    #[command(subcommand, alias = "netinterface")]
    Interface(Interface),
    /// Manage disks and Cluster Shared Volumes
    #[command(subcommand)]
    Disk(Disk),
    /// Show, explain or configure quorum
    #[command(subcommand)]
    Quorum(Quorum),
    /// Run a cloud witness server
    #[command(subcommand)]
    Witness(Witness),
    /// Check a cluster's configuration and fault tolerance
    ///
    /// Like Test-Cluster, this command checks the configuration and quorum and recommends
    /// improvements. The command also injects faults, one at a time, into a simulated copy of the
    /// cluster. The real cluster is not affected. The exit code is 1 if a test fails. Warnings do
    /// not change the exit code.
    Validate(Validate),
    /// Predict the effect of a fault or an operation
    ///
    /// The forecast shows whether the cluster would keep quorum, where each group would move and
    /// how long the downtime would last. To produce the forecast, the command simulates the
    /// cluster. The simulation includes any active faults and uses resource timings that were
    /// measured on the real cluster. The real cluster is not affected.
    WhatIf(WhatIf),
    /// Read and edit the cluster registry
    #[command(subcommand)]
    Registry(Registry),
    /// Export the cluster configuration as TOML or JSON
    Export(Export),
    /// Apply a configuration file to the cluster
    Apply(Apply),
    /// Import a Windows cluster's configuration and logs
    Import(Import),
    /// Show or set the cluster's common properties
    Properties(Assignments),
    /// Show or set the cluster's private properties
    Params(Assignments),
    /// Rename the cluster
    Rename {
        /// The new name: 1 to 15 letters, digits and hyphens
        new_name: String,
    },
    /// Send a control code to the cluster
    Control {
        /// The control code, as a number (decimal or 0x...) or a name such as GET_FLAGS. The name's
        /// prefix, such as CLUSCTL_CLUSTER_ or CLUSCTL_RESOURCE_, is optional
        code: String,
        /// The input bytes in hexadecimal
        #[arg(long, value_name = "HEX")]
        input: Option<String>,
    },
    /// List network names and their addresses
    Names,
    /// Show or save the cluster log
    Log(Log),
    /// List events, or explain incidents with --why
    Events(Events),
    /// Start a three-node lab with sample roles and the dashboard
    Demo(Demo),
    /// Start a persistent lab, either empty or as a file describes it
    Up(Up),
    /// Stop a lab and wait for its processes to exit
    Down {
        /// Also delete the lab's files, including the node stores and the contents of the lab's
        /// disks. A lab that is stopped already, or whose file is in another folder, must be named
        /// with --cluster or --dir
        #[arg(long)]
        delete: bool,
        /// Keep the disks that hold files. A new lab in the same folder finds them
        #[arg(long, requires = "delete")]
        keep_disks: bool,
        /// The folder of the lab
        #[arg(long)]
        dir: Option<std::path::PathBuf>,
    },
    /// Recover a cluster when none of its nodes can start
    Repair(Repair),
    /// Print a single-use link to the dashboard
    Dashboard,
    /// Show the cluster token or manage read-only tokens
    Token {
        /// Print a curl configuration that contains the token. With this configuration, curl sends
        /// the token only to this node. For example: cluster token --curl | curl -K -
        /// https://ADDRESS/api/v1/nodes
        #[arg(long)]
        curl: bool,
        /// If you omit the subcommand, the cluster token is shown
        #[command(subcommand)]
        verb: Option<Token>,
    },
    /// Take all groups offline and stop the cluster
    Stop,
    /// Check that the functional level matches the emulated version of Windows
    UpdateFunctionalLevel,
    /// Replace the secret of a multi-machine cluster
    ///
    /// After the secret is replaced, evicted machines can no longer connect. The cluster also
    /// rejects tokens and backups that were created before the change.
    RotateSecret {
        /// Continue even if some nodes are down. Any node that is down will have to join the
        /// cluster again
        #[arg(long)]
        leave_out: bool,
    },
    /// Start all stopped nodes
    Start(Folder),
    /// Manage a lab and inject node, network and storage faults
    #[command(subcommand)]
    Lab(Lab),
    /// Run and check scenarios
    #[command(subcommand)]
    Scenario(Scenario),
    /// Test a custom quorum arbitration algorithm
    #[command(subcommand)]
    Arbitration(Arbitration),
    /// Measure downtime across many seeds and settings
    ///
    /// A study repeats a simulation with different settings and reports the downtime with
    /// confidence intervals. The exit code is 1 if a run fails and 130 if the study is interrupted.
    /// Results of completed runs are kept.
    Study(Box<Study>),
    /// Stress-test Wolfden itself with random faults (storms)
    Sim(Sim),
    /// Start PowerShell with the FailoverClusters module
    ///
    /// In this shell, Restart-Computer restarts a cluster node. It never restarts your computer.
    Pwsh(Pwsh),
    /// Generate shell completions
    Completions {
        /// The shell to generate completions for
        shell: clap_complete::Shell,
    },
    /// List completion candidates for the shell
    #[command(hide = true)]
    Complete {
        /// The command line to complete, up to the cursor. Pass it after `--`
        words: Vec<String>,
    },
    /// Run a command that exists only in cluster.exe syntax
    #[command(subcommand, hide = true)]
    Exe(Exe),
    /// Generate man pages for all commands
    Manual {
        /// An existing folder
        dir: PathBuf,
    },
}

impl From<AdminCommand> for Command {
    fn from(command: AdminCommand) -> Command {
        match command {
            AdminCommand::StartCluster => Command::Start(Folder::default()),
            AdminCommand::StopCluster => Command::Stop,
            AdminCommand::UpdateFunctionalLevel => Command::UpdateFunctionalLevel,
            AdminCommand::SetQuorum(options) => Command::Quorum(Quorum::Set(*options)),
            AdminCommand::Node(change) => Command::Node(Node::Change(change)),
            AdminCommand::Group(change) => Command::Group(Group::Change(change)),
            AdminCommand::Resource(change) => Command::Resource(Resource::Change(change)),
            AdminCommand::Restype(change) => Command::Restype(Restype::Change(change)),
            AdminCommand::GroupSet(change) => Command::GroupSet(GroupSet::Change(change)),
            AdminCommand::AffinityRule(change) => {
                Command::AffinityRule(AffinityRule::Change(change))
            }
            AdminCommand::Network(change) => Command::Network(Network::Change(change)),
            AdminCommand::Disk(change) => Command::Disk(Disk::Change(change)),
            AdminCommand::Lab(change) => Command::Lab(Lab::Change(change)),
            AdminCommand::Dependency(Kind::GroupSet, verb) => {
                Command::GroupSet(GroupSet::Depend(verb))
            }
            AdminCommand::Dependency(_, verb) => Command::Group(Group::Depend(verb)),
            AdminCommand::Object(kind, change) => Command::for_object(kind, change),
        }
    }
}

impl Command {
    fn for_object(kind: Kind, change: ObjectChange) -> Command {
        let verb = CommonVerb::Change(change.clone());
        match kind {
            Kind::Cluster => match change {
                ObjectChange::Rename { new_name, .. } => Command::Rename { new_name },
                ObjectChange::Properties(Assign { values, .. }) => {
                    Command::Properties(Assignments { values })
                }
                ObjectChange::Params(Assign { values, .. }) => {
                    Command::Params(Assignments { values })
                }
            },
            Kind::Node => Command::Node(Node::Each(verb)),
            Kind::Group => Command::Group(Group::Each(verb)),
            Kind::Resource => Command::Resource(Resource::Each(verb)),
            Kind::ResourceType => Command::Restype(Restype::Each(verb)),
            Kind::GroupSet => Command::GroupSet(GroupSet::Each(verb)),
            Kind::AffinityRule => Command::AffinityRule(AffinityRule::Each(verb)),
            Kind::Network => Command::Network(Network::Each(verb)),
            Kind::NetInterface => Command::Interface(Interface::Each(verb)),
        }
    }
}

/// `cluster pwsh`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Pwsh {
    /// The node that scripts see as the local computer
    #[arg(long)]
    pub node: Option<String>,
    /// The arguments to pass to pwsh, such as the path of a script. If you pass no arguments,
    /// PowerShell starts an interactive session
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub arguments: Vec<OsString>,
}

/// `cluster node`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Node {
    /// List nodes
    List,
    /// Run a node of a multi-machine cluster. The cluster is created the first time you use this
    /// command
    Run(RunNode),
    /// Join this machine to an existing cluster and start the new node
    Join(JoinNode),
    /// Create a join token for another machine
    Token(NodeToken),
    /// Back up the cluster configuration and secret from the local node. You do not need to stop
    /// the node
    Backup(BackUpNode),
    /// Restore a cluster from a backup and start a node on this machine. All previously issued
    /// tokens are revoked
    Restore(RestoreNode),
    #[command(flatten)]
    Change(NodeChange),
    /// Subcommands shared by all object types
    #[command(flatten)]
    Each(CommonVerb),
}

/// `cluster registry`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Registry {
    /// Show a key's values and subkeys
    Get {
        /// The key path, such as Groups\<id>, or "" for the root
        #[arg(default_value = "")]
        path: String,
        /// Show only this value
        name: Option<String>,
    },
    /// Set a value, creating the key if necessary
    Set {
        /// The key path
        path: String,
        /// The value name
        name: String,
        /// The value data. Separate list items with semicolons
        value: String,
        /// The value type: REG_SZ, REG_DWORD, REG_QWORD, REG_MULTI_SZ, REG_EXPAND_SZ or REG_BINARY
        /// (hexadecimal)
        #[arg(long = "type", default_value = "REG_SZ")]
        kind: String,
    },
    /// Delete a value or a key
    Delete {
        /// The key path
        path: String,
        /// The value name. If you omit the name, the key itself is deleted
        name: Option<String>,
        /// Delete the key and all its subkeys
        #[arg(long, conflicts_with = "name")]
        tree: bool,
    },
    /// Export a key and its subkeys in .reg format
    Export {
        /// The key path, or "" for the root
        #[arg(default_value = "")]
        path: String,
        /// The output file, in the UTF-16 that regedit and `reg import` need. Standard output, the
        /// default, is UTF-8
        #[arg(long, short, value_name = "FILE")]
        output: Option<PathBuf>,
        /// Read from a stopped node's folder instead of a running cluster
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
    },
    /// Import registry keys from a .reg file, including the keys that define groups, resources,
    /// resource types and networks
    ///
    /// Importing a backup of this cluster restores deleted objects. To copy objects from another
    /// cluster, import a file that was exported from that cluster. An import does not change nodes,
    /// addresses, votes or the witness. Running resources stay online.
    Import {
        /// The .reg file to import
        file: PathBuf,
        /// Show the changes without applying them
        #[arg(long)]
        dry_run: bool,
        /// Under each imported key, also delete entries that are not in the file. Cluster objects
        /// are never deleted
        #[arg(long)]
        exact: bool,
    },
}

/// `cluster log`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Log {
    /// Show only this many lines from the end of the log
    #[arg(long, value_name = "LINES", num_args = 0..=1, default_missing_value = "50")]
    pub tail: Option<u32>,
    /// Keep printing new lines
    #[arg(long, short)]
    pub follow: bool,
    /// Save each node's log in this folder as NODE_cluster.log
    #[arg(
        long,
        value_name = "DIR",
        conflicts_with_all = ["tail", "follow"],
        overrides_with = "destination"
    )]
    pub destination: Option<PathBuf>,
    /// Show only this node's log
    #[arg(long, value_name = "NODE")]
    pub node: Option<String>,
    /// Exclude entries that are older than the specified number of minutes
    #[arg(long, value_name = "MINUTES")]
    pub span: Option<u32>,
}

/// `cluster events`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Events {
    /// Keep printing new events
    #[arg(long, short)]
    pub follow: bool,
    /// The maximum number of recent events or incidents to show
    #[arg(long, default_value_t = 50)]
    pub limit: u32,
    /// The lowest level shown: Debug, Information, Warning, Error or Critical
    #[arg(long, default_value = "Information")]
    pub level: String,
    /// Show only events about this object
    #[arg(long, value_name = "NAME")]
    pub subject: Option<String>,
    /// Explain what caused each incident and how the cluster detected it. The explanation also
    /// includes the cluster's decisions and the time of recovery
    #[arg(long, conflicts_with = "level")]
    pub why: bool,
    /// Show why the cluster made each decision. You do not need this option if you use --why
    #[arg(long)]
    pub reasons: bool,
}

/// What `cluster demo` and `cluster up` have in common.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct LabSetup {
    /// The name of a new cluster: 1 to 15 letters, digits and hyphens [default: WOLFDEN]
    #[arg(long, value_parser = parse_cluster_name)]
    pub name: Option<String>,
    /// The number of nodes. By default, an existing lab keeps its current nodes. A new lab has
    /// three nodes unless you list the nodes with --node
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_NODES)))]
    pub nodes: Option<u32>,
    /// The name of a node to include in the lab. The node is created if it does not exist. To name
    /// several nodes, repeat this option
    #[arg(long = "node", value_name = "NAME", value_delimiter = ',', conflicts_with = "nodes")]
    pub node_names: Vec<String>,
    /// The prefix for generated node names. For example, the prefix `n` produces n1, n2 and n3
    #[arg(long, value_name = "WORD", default_value = "n", value_parser = parse_node_prefix)]
    pub node_prefix: String,
    /// Options that assign nodes to networks
    #[command(flatten)]
    pub networks: LabNetworks,
    /// The number of spare disks available to `cluster disk add`. By default, a new lab has three
    /// spare disks and an existing lab keeps its current disks
    #[arg(long, value_parser = clap::value_parser!(u32).range(0..=i64::from(MAX_DISKS)))]
    pub disks: Option<u32>,
    /// The dashboard port, or 0 for any free port
    #[arg(long, default_value_t = DEFAULT_PORT)]
    pub port: u16,
    /// Also serve the dashboard at this address over plain HTTP. Use 0.0.0.0 in a container
    #[arg(long, value_name = "ADDRESS[:PORT]", value_parser = parse_listen_address)]
    pub listen: Option<ListenAddress>,
    /// The dashboard's external URL. Use this option if you access the dashboard through a proxy or
    /// a forwarded port
    #[arg(long, value_name = "URL")]
    pub public_url: Option<PublicUrl>,
    /// Open the dashboard in your browser
    #[arg(long)]
    pub open: bool,
    /// Run the lab in the background and return when its nodes are up. Stop it with `cluster down`
    #[arg(long)]
    pub detach: bool,
    /// Run as the background process started by --detach
    #[arg(long = "background-process", hide = true)]
    pub is_background_process: bool,
    /// The Windows version and timing of a new cluster
    #[command(flatten)]
    pub emulation: Emulation,
    /// MS-CMRP client options
    #[command(flatten)]
    pub foreign: ForeignClients,
}

/// `cluster demo`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Demo {
    /// Store the cluster in this folder [default: a temporary folder that is deleted on exit]
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Options for the lab's nodes, networks and disks
    #[command(flatten)]
    pub setup: LabSetup,
}

/// `cluster up`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Up {
    /// A configuration file that describes the whole cluster, or an export of a Windows cluster. If
    /// the lab exists already, the command applies the changes that were made to the file
    #[arg(value_name = "FILE", conflicts_with_all = ["nodes", "node_names", "node_prefix", "networks", "subnet"])]
    pub file: Option<PathBuf>,
    /// The lab's folder, which must be new or empty. If the folder already contains a lab, the
    /// command starts that lab [default: ~/.local/state/wolfden/clusters/NAME]
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// Options for the lab's nodes, networks and disks
    #[command(flatten)]
    pub setup: LabSetup,
    /// Rebuild a node's store by copying data from the other nodes. If you omit the node name,
    /// every damaged store is rebuilt. The command saves a copy of each store before rebuilding it
    #[arg(long, value_name = "NODE", num_args = 0..=1)]
    pub rebuild: Option<Option<String>>,
    /// Create a separate cluster from a copy of a lab folder. The new cluster takes its
    /// configuration from the node that has the most recent data
    #[arg(long)]
    pub as_copy: bool,
}

/// A cluster name follows the rules for computer names, as a node name does.
fn parse_cluster_name(text: &str) -> anyhow::Result<String> {
    ensure!(
        wolfden_node::net::join::check_node_name(text).is_ok(),
        "use 1 to 15 letters, digits and hyphens"
    );
    Ok(text.to_owned())
}

/// `cluster disk`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Disk {
    /// List the disks that the nodes can see, and show which resource uses each disk
    List {
        /// List only unused disks
        #[arg(long)]
        available: bool,
    },
    /// Add a disk to Available Storage as a Physical Disk resource and bring it online
    Add {
        /// The disk number, name or ID
        disk: String,
        /// The name of the resource [default: Cluster Disk N]
        #[arg(long)]
        name: Option<String>,
    },
    #[command(flatten)]
    Change(DiskChange),
}

/// What a new lab emulates.
#[derive(Args, Debug, Clone, Copy, Default, PartialEq)]
pub struct Emulation {
    /// The Windows Server version that a new cluster emulates: 2012R2, 2016, 2019, 2022 or 2025
    /// [default: 2022]
    #[arg(long, value_name = "VERSION")]
    pub windows: Option<WindowsVersion>,
    /// The heartbeat and arbitration timing for a new cluster. The `real` setting uses the same
    /// intervals as Windows. The `lab` setting uses much shorter intervals [default: `real` if you
    /// use a file or --windows, otherwise `lab`]
    #[arg(long, value_name = "WORD")]
    pub timing: Option<Timing>,
}

impl From<Emulation> for Profile {
    fn from(Emulation { windows, timing }: Emulation) -> Profile {
        Profile { windows, timing }
    }
}

/// The networks of `cluster up` and `cluster demo`.
#[derive(Args, Debug, Clone, Default, PartialEq)]
pub struct LabNetworks {
    /// The number of networks shared by all nodes. This option does not change the networks of an
    /// existing lab [default: 0 if you use --subnet, otherwise 1]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=4))]
    pub networks: Option<u32>,
    /// Add a network that connects only the specified nodes. For example,
    /// `--subnet n1,n2 --subnet n3` creates two networks. This option does not change the networks
    /// of an existing lab
    #[arg(long, value_name = "NODE,...", value_parser = parse_subnet)]
    pub subnet: Vec<SubnetNodes>,
}

/// The names of the nodes in one subnet.
#[derive(Debug, Clone, PartialEq)]
pub struct SubnetNodes(pub Vec<String>);

fn parse_subnet(text: &str) -> anyhow::Result<SubnetNodes> {
    let names: Vec<String> = text.split(',').map(|name| name.trim().to_owned()).collect();
    ensure!(
        names.iter().all(|name| !name.is_empty()),
        "expected comma-separated node names, such as n1,n2"
    );
    Ok(SubnetNodes(names))
}

fn parse_node_prefix(text: &str) -> anyhow::Result<String> {
    let is_valid = text.starts_with(|ch: char| ch.is_ascii_alphabetic())
        && text.len() <= 12
        && text.chars().all(|ch| ch.is_ascii_alphanumeric() || ch == '-')
        && !text.ends_with(|ch: char| ch.is_ascii_digit());
    ensure!(is_valid, "use up to 12 letters, digits and hyphens, not ending in a digit");
    Ok(text.to_owned())
}

pub use wolfden_client::discovery::DEFAULT_PORT;

/// `cluster token`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Token {
    /// Create a read-only token. The token is shown only once
    Create {
        /// A name for the token. You need this name to revoke the token
        name: String,
        /// Grant read-only access (the only supported level)
        #[arg(long, required = true)]
        read_only: bool,
    },
    /// List token names
    List,
    /// Revoke a token
    Revoke {
        /// The token name
        name: String,
    },
}

/// `cluster lab`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Lab {
    /// Show the lab's processes and links
    Show,
    /// List your running labs on this computer
    List,
    #[command(flatten)]
    Change(LabChange),
    /// Delete an evicted node's folder, including its log
    Remove(Named),
    /// Undo all faults, return the roles to their starting nodes, and clear failure counts and
    /// incidents
    Reset {
        /// Also restore the configuration and the nodes with which the lab was created. All later
        /// changes are lost, but the data on the disks is kept
        #[arg(long)]
        configuration: bool,
    },
    /// Run a command on a node
    ///
    /// The command has the node's folders and variables, and the node's network and host name if the
    /// lab's nodes are separate. The exit code is that of the command.
    Exec {
        /// The node's name
        node: String,
        /// The program and its arguments
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<std::ffi::OsString>,
    },
    /// Attach another spare disk to all nodes
    AddDisk,
    /// Show outages and lost writes as a client measures them
    ///
    /// Without arguments, show what the lab's client has measured, which is that of its cluster
    /// file or of the demo. The client of a cluster file first writes and reads once more. With a
    /// resource, run another client until you press Ctrl+C, and cause failovers meanwhile. The exit
    /// code is 1 if acknowledged writes are lost, or if your client fails at the end.
    Client {
        /// The resource whose private properties the client gets as environment variables
        #[arg(requires = "client")]
        resource: Option<String>,
        /// The client's shell command, as for `cluster dll test`
        #[arg(long, value_name = "COMMAND", requires = "resource")]
        client: Option<String>,
        /// The service stores nothing: run the client without arguments, and check only that it
        /// succeeds
        #[arg(long, requires = "client")]
        probe: bool,
    },
    /// Assign nodes to a site and set their FaultDomainId
    Site {
        /// The name of a new or existing site
        site: String,
        /// The nodes to assign
        nodes: Vec<String>,
        /// Place the witness at this site
        #[arg(long)]
        witness: bool,
    },
}
