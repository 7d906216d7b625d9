//! `cluster export`, `apply` and `import`: the whole configuration as a file.

use std::path::PathBuf;

use clap::Args;
use wolfden_api::WindowsVersion;

/// `cluster export`
///
/// The output is deterministic, so you can compare exports and keep them under version control. It
/// uses names instead of IDs and can be applied to another cluster. Values that look like secrets are
/// omitted, unless a file has stated them. An existing file is replaced only if it is an unedited
/// export of the same cluster.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Export {
    /// The output file. The format is TOML unless the file name ends in .json [default: standard
    /// output]
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
}

/// `cluster apply`
///
/// Either all of the changes are applied or none are. Settings that are not in the file keep their
/// current values, unless the previous version of the lab's own file stated them. Applying the same file again changes nothing. Without --cluster, the command
/// prefers the lab that was created from the file.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Apply {
    /// The configuration file, in TOML or JSON
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Show the changes without applying them
    #[arg(long)]
    pub dry_run: bool,
    /// Also delete the groups, resources and settings that are not in the file
    #[arg(long)]
    pub exact: bool,
}

/// `cluster import`
///
/// On a node of the Windows cluster, run `reg export HKLM\Cluster cluster.reg` to save the
/// configuration and `Get-ClusterLog -Destination .` to save the logs. You can also import cmdlet
/// output in JSON, list or table format. The import discards secrets and reports every value that
/// it has to guess. By default, the roles are added to the running cluster, and their resources are
/// simulated. If you use --output, --history or --html, the command writes the requested files and
/// does not change the cluster.
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Import {
    /// The files to import, in any order. They must all come from the same cluster
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    /// Replace all names with pseudonyms, and omit all free-form text. IP addresses are kept
    #[arg(long)]
    pub rename: bool,
    /// Keep command lines and other private text, which may contain passwords. Use this only for an
    /// import that stays on this computer
    #[arg(long, conflicts_with = "rename")]
    pub keep_private_text: bool,
    /// The Windows Server version of the original cluster: 2012R2, 2016, 2019, 2022 or 2025. By
    /// default, the version is detected from the imported files. If detection fails, the command
    /// assumes 2022
    #[arg(long, value_name = "VERSION")]
    pub windows: Option<WindowsVersion>,
    /// Write a configuration file for `cluster validate` or `cluster apply`. No running cluster is
    /// needed
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Show what would be imported without changing the cluster
    #[arg(long, conflicts_with_all = ["output", "history", "html"])]
    pub dry_run: bool,
    /// Write the events from the cluster logs to this file as JSON Lines, without changing the
    /// cluster
    #[arg(long, value_name = "FILE")]
    pub history: Option<PathBuf>,
    /// Write a timeline of the imported events to a self-contained HTML page
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
}
