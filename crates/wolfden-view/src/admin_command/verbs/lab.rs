//! `cluster lab`.

use clap::{Args, Subcommand};

/// The changes of `cluster lab`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum LabChange {
    /// Add a new or previously evicted node to the cluster
    Add {
        /// The node name: 1 to 15 letters, digits, hyphens and underscores [default: the next
        /// numbered name, such as n4]
        name: Option<String>,
        /// The subnet number for the new node, if the lab has subnets. Subnet 1 is 127.1.0.0
        #[arg(long = "subnet", value_name = "NUMBER", value_delimiter = ',')]
        subnets: Vec<u8>,
    },
    /// Power off nodes or a whole site. The nodes stay off until you start them again
    #[command(override_usage = "cluster lab kill [service of] NODE...\n       \
        cluster lab kill site SITE")]
    Kill(FaultTarget),
    /// Freeze nodes to simulate a hung machine or a suspended virtual machine
    #[command(override_usage = "cluster lab freeze [service of] NODE...")]
    Freeze(FaultTarget),
    /// Thaw frozen nodes
    #[command(override_usage = "cluster lab thaw NODE...")]
    Thaw(FaultTarget),
    /// Start nodes or restore power to a site
    #[command(override_usage = "cluster lab start NODE... [--rebuild]\n       \
        cluster lab start site SITE")]
    Start {
        #[command(flatten)]
        target: FaultTarget,
        /// Rebuild a node's damaged or lost store by copying data from the other nodes. The command
        /// first saves a copy of the node's existing store
        #[arg(long)]
        rebuild: bool,
    },
    /// Stop nodes gracefully
    #[command(override_usage = "cluster lab stop NODE...")]
    Stop(FaultTarget),
    /// Disconnect a link, a network, a site or a storage path
    ///
    /// To cut a link in only one direction, write `to` between the node names.
    #[command(override_usage = "cluster lab cut NODE [to] NODE\n       \
        cluster lab cut network NUMBER [of NODE | NODE NODE]\n       \
        cluster lab cut site SITE [SITE]\n       \
        cluster lab cut storage of NODE...\n       \
        cluster lab cut device RESOURCE\n       \
        cluster lab cut witness")]
    Cut(FaultTarget),
    /// Restore a connection that was cut. Use `restore all` to restore every link and cable
    #[command(override_usage = "cluster lab restore NODE [to] NODE\n       \
        cluster lab restore network NUMBER [of NODE | NODE NODE]\n       \
        cluster lab restore site SITE [SITE]\n       \
        cluster lab restore storage of NODE...\n       \
        cluster lab restore device RESOURCE\n       \
        cluster lab restore witness\n       \
        cluster lab restore all")]
    Restore(FaultTarget),
    /// Unplug a node's network cables. The node detects the disconnection immediately
    #[command(override_usage = "cluster lab unplug NODE")]
    Unplug(FaultTarget),
    /// Plug a node's network cables back in
    #[command(override_usage = "cluster lab plug NODE")]
    Plug(FaultTarget),
    /// Split the nodes into partitions that cannot reach each other
    #[command(override_usage = "cluster lab partition NODE... '|' NODE...")]
    Partition(FaultTarget),
    /// Set the one-way latency, jitter and loss between two sites. Omitted values are set to 0
    #[command(
        override_usage = "cluster lab link SITE SITE [latency TIME] [jitter TIME] [loss PERCENT]"
    )]
    Link(FaultTarget),
    /// Restore all links, cables and storage paths. This command also starts or thaws every node,
    /// and lists what is still failed
    Heal,
}

/// The rest of a fault's line.
#[derive(Args, Debug, Clone, PartialEq, Eq)]
pub struct FaultTarget {
    /// The target of the fault. Use the same syntax as in scenarios and `cluster what-if`
    #[arg(value_name = "TARGET", required = true)]
    pub words: Vec<String>,
}

impl LabChange {
    /// The verb and its arguments. For a fault, they are the words of its scenario line.
    #[must_use]
    pub fn verb_and_arguments(&self) -> (&'static str, &[String]) {
        match self {
            Self::Add { name, .. } => ("add", name.as_slice()),
            Self::Start { target, .. } => ("start", &target.words),
            Self::Kill(target) => ("kill", &target.words),
            Self::Freeze(target) => ("freeze", &target.words),
            Self::Thaw(target) => ("thaw", &target.words),
            Self::Stop(target) => ("stop", &target.words),
            Self::Cut(target) => ("cut", &target.words),
            Self::Restore(target) => ("restore", &target.words),
            Self::Unplug(target) => ("unplug", &target.words),
            Self::Plug(target) => ("plug", &target.words),
            Self::Partition(target) => ("partition", &target.words),
            Self::Link(target) => ("link", &target.words),
            Self::Heal => ("heal", &[]),
        }
    }
}
