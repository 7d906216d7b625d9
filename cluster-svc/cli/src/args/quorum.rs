//! The arguments of `cluster quorum`, `cluster witness` and `cluster validate`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use wolfden_engine::quorum::{MAX_NODES, Model};
use wolfden_engine::state::properties::Timing;

use super::SetQuorum;

/// `cluster quorum`
#[derive(Subcommand, Debug, Clone, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "there is one value per process")]
pub enum Quorum {
    /// Show the quorum model, the votes and the witness
    Show,
    /// Set the quorum model and the witness
    ///
    /// The witness is a Physical Disk, a File Share Witness, or any other resource that implements
    /// Arbitrate. An offline witness is brought online. The --cloud-witness option creates the
    /// witness resource for you, and so does --file-share-witness if you specify the path of a
    /// folder. The resource of a previous file share or cloud witness is deleted.
    Set(SetQuorum),
    /// Explain how votes are currently assigned and how many votes are needed for quorum
    Explain,
}

/// `cluster witness`
#[derive(Subcommand, Debug, Clone, PartialEq)]
pub enum Witness {
    /// Run a cloud witness server, for example to give a two-node cluster a third vote
    ///
    /// The server implements the Azure Blob operations that a cloud witness needs. Any number of
    /// clusters can share one server. Press Ctrl-C to stop the server.
    Serve {
        /// The folder in which the server stores its access key and blobs. The folder is created if
        /// it does not exist
        #[arg(long, value_name = "FOLDER")]
        dir: PathBuf,
        /// The address and port to listen on. Use port 0 for any free port
        #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:10000")]
        listen: SocketAddr,
    },
}

/// The options that describe the cluster of `what-if`, `validate` and `study`.
#[derive(Args, Debug, Clone, Default, PartialEq)]
pub struct Examined {
    /// Simulate a new cluster with this many nodes. The cluster has one role and uses the same
    /// timing as Windows. For `cluster study`, you can specify several node counts
    #[arg(
        long,
        value_delimiter = ',',
        value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_NODES))
    )]
    pub nodes: Vec<u32>,
    /// The quorum model to use with --nodes. For `cluster study`, you can specify several models.
    /// By default, a study compares all models
    #[arg(long, value_delimiter = ',', value_enum, requires = "nodes")]
    pub model: Vec<ModelArg>,
    /// Disable dynamic quorum
    #[arg(long)]
    pub no_dynamic: bool,
    /// The site that hosts the witness. If you omit this option, the scenario or lab determines the
    /// site. A witness that has no assigned site is placed at a site that has no nodes
    #[arg(long, value_name = "SITE")]
    pub witness_site: Option<String>,
    /// The Windows Server version to emulate (2012R2, 2016, 2019, 2022 or 2025). This option
    /// applies only when you specify a file or use --nodes
    #[arg(long, value_name = "VERSION")]
    pub windows: Option<wolfden_api::WindowsVersion>,
    /// The heartbeat and arbitration timing. The `real` setting uses the same intervals as Windows.
    /// The `lab` setting uses much shorter intervals. This option applies when you specify a
    /// scenario or use --nodes
    #[arg(long, value_name = "real|lab")]
    pub timing: Option<Timing>,
}

/// `cluster validate`
#[derive(Args, Debug, Clone, Default, PartialEq)]
pub struct Validate {
    /// The scenario, configuration file (.toml, .json) or Windows cluster export to validate. If
    /// you specify a scenario, the command validates the cluster that is defined above the
    /// scenario's 'begin' line. For the supported export formats, see `cluster import`. If you omit
    /// the file, the command validates the running cluster and takes any active faults into account
    #[arg(value_name = "FILE", conflicts_with = "nodes")]
    pub file: Option<PathBuf>,
    #[command(flatten)]
    pub examined: Examined,
    /// Also simulate the failure of each resource. The report then shows the downtime of each role
    /// and ranks the quorum configurations. The report also lists the network partitions and the
    /// combinations of failures that the cluster can survive
    #[arg(long)]
    pub details: bool,
    /// Also test every pair of simultaneous faults. This option implies --details
    #[arg(long)]
    pub pairs: bool,
    /// Also test every combination of two faults that occur one after the other. The cluster is
    /// allowed to stabilise before the second fault. This option implies --details
    #[arg(long)]
    pub sequences: bool,
    /// Also write the report as a self-contained HTML page
    #[arg(long, value_name = "FILE")]
    pub html: Option<std::path::PathBuf>,
    /// Report only this test or category. You can repeat this option
    #[arg(long, value_name = "TEST")]
    pub include: Vec<String>,
    /// Skip this test or category. You can repeat this option
    #[arg(long, value_name = "TEST")]
    pub ignore: Vec<String>,
}

/// A quorum model in a word for the command line; the name that Get-ClusterQuorum shows is
/// understood too.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum ModelArg {
    /// Every node has a vote
    #[value(alias = "NodeMajority")]
    NodeMajority,
    /// Each node has a vote, and so does the disk witness
    #[value(alias = "NodeAndDiskMajority")]
    NodeDisk,
    /// Each node has a vote, and so does the file share witness
    #[value(alias = "NodeAndFileShareMajority")]
    NodeShare,
    /// Only the disk has a vote
    #[value(alias = "DiskOnly")]
    DiskOnly,
}

impl From<ModelArg> for Model {
    fn from(arg: ModelArg) -> Model {
        match arg {
            ModelArg::NodeMajority => Model::NodeMajority,
            ModelArg::NodeDisk => Model::NodeAndDiskMajority,
            ModelArg::NodeShare => Model::NodeAndFileShareMajority,
            ModelArg::DiskOnly => Model::DiskOnly,
        }
    }
}
