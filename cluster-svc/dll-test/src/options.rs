//! The options of `cluster dll test`.

use std::path::PathBuf;

use clap::Args;

/// `cluster dll test`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct LibraryTest {
    /// The library
    pub file: PathBuf,
    /// The resource type to test
    #[arg(long = "type", value_name = "TYPE")]
    pub resource_type: String,
    /// A private property of the resources, NAME=VALUE or NAME:TYPE=VALUE; {} in it is a unique number for each
    /// resource, {port} a free TCP port, {disk} or {disk:NAME} a shared disk, {temp} the node's temporary folder,
    /// {dir} a folder that all nodes can reach; may be given many times
    #[arg(long = "property", value_name = "NAME=VALUE")]
    pub properties: Vec<String>,
    /// A command that runs to its end before each case, in 60 seconds at most; WOLFDEN_TEST_DIR is {dir},
    /// WOLFDEN_TEST_DISK is {disk}, and for a Windows DLL `wine` uses the test's prefix
    #[arg(long, value_name = "COMMAND")]
    pub before: Option<String>,
    /// A command that runs beside each case, for something that the resources need: it is started first and ended last
    #[arg(long, value_name = "COMMAND")]
    pub service: Option<String>,
    /// Only cases whose name contains this; a whole name means that case alone
    #[arg(long, value_name = "TEXT")]
    pub only: Option<String>,
    /// Chooses at which of the library's calls faults are injected, where there are too many for all
    #[arg(long, value_name = "NUMBER", default_value_t = 1)]
    pub seed: u64,
    /// Inject faults only at this call, as a finding names it
    #[arg(long, value_name = "NUMBER")]
    pub site: Option<u64>,
    /// Write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
}
