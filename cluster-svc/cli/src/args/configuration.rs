//! `cluster export`, `apply` and `import`: the whole configuration as a file.

use std::path::PathBuf;

use clap::Args;
use cluster_api::WindowsVersion;

/// `cluster export`
///
/// The same configuration gives the same text, so that files can be compared and kept under version control. Names stand for
/// ids, and nothing in it belongs to one cluster alone.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Export {
    /// Where to; JSON when it ends in .json, otherwise TOML [default: the terminal]
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
}

/// `cluster apply`
///
/// The document is applied entirely or not at all; what it omits is kept. Applied again it changes nothing.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Apply {
    /// The document, TOML or JSON
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Only show how the cluster differs from it
    #[arg(long)]
    pub dry_run: bool,
    /// Also delete the groups, resources and settings that are not in the document
    #[arg(long)]
    pub exact: bool,
}

/// `cluster import`
///
/// On a node of the real cluster, `reg export HKLM\\Cluster cluster.reg` writes the whole configuration, and
/// `Get-ClusterLog -Destination .` what happened; the output of cmdlets is read as JSON, lists or tables. Secrets are dropped while reading, and everything that is guessed is reported.
/// With --output, --history or --html only these files are written. Otherwise the roles come into the running cluster; their resources are
/// played there.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Import {
    /// Files of one cluster, in any order
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    /// Give everything a pseudonym, and leave out all other text of the real cluster; IP addresses are kept
    #[arg(long)]
    pub rename: bool,
    /// The Windows Server that the files come from: 2012R2, 2016, 2019 or 2022 [default: what they say, or else 2022]
    #[arg(long, value_name = "VERSION")]
    pub windows: Option<WindowsVersion>,
    /// Write a document instead, for `cluster validate` and `cluster apply`; no cluster is needed
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Only show what would come into the running cluster
    #[arg(long, conflicts_with_all = ["output", "history", "html"])]
    pub dry_run: bool,
    /// Write the events in the cluster logs to this file, and change no cluster: JSON, one event per line
    #[arg(long, value_name = "FILE")]
    pub history: Option<PathBuf>,
    /// Draw what happened there, as the dashboard does, on a page that opens from disk
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
}
