//! The options of `cluster dll test`.

use std::path::PathBuf;

use clap::Args;

/// `cluster dll test`
#[derive(Args, Debug, Clone, PartialEq)]
pub struct LibraryTest {
    /// A project's cluster file, which names the library, the properties and the client; or a
    /// library [default: cluster.toml]
    pub file: Option<PathBuf>,
    /// The resource type to test. Without this option, a library is tested with the type, properties
    /// and client in cluster.toml
    #[arg(long = "type", value_name = "TYPE")]
    pub resource_type: Option<String>,
    /// Set a private property as NAME=VALUE or NAME:TYPE=VALUE; may be repeated. The value can
    /// contain {} (a unique number for each resource), {port} (a free TCP port), {disk} or
    /// {disk:NAME} (a shared disk), {temp} (the node's temporary folder) and {dir} (a folder shared
    /// by all nodes). Repeat a name to give other valid values, which are also tested
    #[arg(long = "property", value_name = "NAME=VALUE")]
    pub properties: Vec<String>,
    /// Check the service with this shell command, which gets the properties as environment
    /// variables. `COMMAND write N` must store a number, and `COMMAND read` must print all stored
    /// numbers
    #[arg(long, value_name = "COMMAND")]
    pub client: Option<String>,
    /// The service stores nothing: run the client without arguments, and check only that it succeeds
    #[arg(long, requires = "client")]
    pub probe: bool,
    /// Run this setup command once, with a 60-second timeout, and give each test case a copy of the
    /// files that it creates. With --service, it runs before each case. WOLFDEN_TEST_DIR is set to
    /// {dir} and WOLFDEN_TEST_DISK to {disk}. For a Windows DLL, `wine` uses the test's prefix
    #[arg(long, value_name = "COMMAND")]
    pub before: Option<String>,
    /// Run this command in the background throughout each test case, to provide a service that the
    /// resources need
    #[arg(long, value_name = "COMMAND")]
    pub service: Option<String>,
    /// Run only the test cases whose names contain this text. An exact name selects only that
    /// case
    #[arg(long, value_name = "TEXT")]
    pub only: Option<String>,
    /// The seed for choosing where to inject faults when there are too many calls to try them all
    #[arg(long, value_name = "NUMBER", default_value_t = 1)]
    pub seed: u64,
    /// Inject faults only at this call site, as shown in a finding
    #[arg(long, value_name = "NUMBER")]
    pub site: Option<u64>,
    /// Exit with 125 if a case or a trial cannot be run on this computer, or with this library
    #[arg(long)]
    pub strict: bool,
    /// Write the results as JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
}
