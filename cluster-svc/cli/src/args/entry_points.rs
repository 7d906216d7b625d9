//! `cluster resource trace`.

use std::path::PathBuf;

use clap::Args;

/// `cluster resource trace`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct Trace {
    /// Name or ID
    pub name: String,
    /// Keep printing new trace records
    #[arg(long, short)]
    pub follow: bool,
    /// Save the trace to a file that you can open at ui.perfetto.dev
    #[arg(long, value_name = "FILE", conflicts_with = "follow")]
    pub save: Option<PathBuf>,
}
