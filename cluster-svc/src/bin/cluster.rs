//! The `cluster` command. The same file is also the Cluster service, the Resource Monitor and the
//! application guard of the clusters that it starts.
#![forbid(unsafe_code)]

use std::process::ExitCode;

fn main() -> ExitCode {
    wolfden_server::rest::embed_dashboard(include!(concat!(env!("OUT_DIR"), "/page.rs")));
    wolfden_cli::main(std::env::args_os().skip(1))
}
