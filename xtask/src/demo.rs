//! `cargo demo`: the shortest way from a clone to a running cluster.
//!
//! Optimization and the dashboard's simulator are half of a release build, and a demo can start without either. So this
//! builds `cluster` unoptimized, starts the demo, and compiles the simulator while it runs.

use std::os::unix::process::{CommandExt, parent_id};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::cargo::cargo;
use crate::simulator;

/// How often the simulator's build checks that the demo is still running.
const POLL: Duration = Duration::from_millis(200);
/// A shorter build had nothing to compile. A multiple of [`POLL`].
const WORTH_TELLING: Duration = Duration::from_secs(4);

/// Builds, then becomes `cluster demo` with these arguments. Returns only on failure.
pub(crate) fn run(root: &Path, arguments: &[&str]) -> Result<Vec<PathBuf>, String> {
    let products = crate::windows::target_directory(root).join("quick");
    let mut build = cargo();
    build.current_dir(root).args(["build", "--profile", "quick", "--bin", "cluster"]);
    eprintln!("    Building the cluster service and its dashboard; the first time, this takes two to three minutes");
    let status = build.env(simulator::LATER, simulator::file(root)).status();
    if !status.map_err(|error| format!("cargo: {error}"))?.success() {
        return Err("cargo build failed; see above".to_owned());
    }
    // Where `cargo xtask windows` puts its products. The link may exist already.
    let _ = std::os::unix::fs::symlink("../debug/windows", products.join("windows"));
    // An outdated simulator must not be served meanwhile. Cargo puts a current one back at once.
    let _ = std::fs::remove_file(simulator::file(root));
    let own = std::env::current_exe().map_err(|error| error.to_string())?;
    let mut beside = Command::new("nice");
    beside.args(["-n", "19"]).arg(own).args(["simulator-for", &std::process::id().to_string()]);
    beside.stdin(Stdio::null()).spawn().map_err(|error| format!("nice: {error}"))?;
    let cluster = products.join("cluster");
    let error = Command::new(&cluster).arg("demo").args(arguments).exec();
    Err(format!("{}: {error}", cluster.display()))
}

/// Compiles the simulator for as long as the parent process, with the id `demo`, runs.
pub(crate) fn build_simulator(root: &Path, demo: &str) -> Result<Vec<PathBuf>, String> {
    let missing = |why: String| format!("the dashboard cannot answer \"what if\": {why}");
    if !simulator::has_target() {
        return Err(missing(format!("run `rustup target add {}`, then start the demo again", simulator::TARGET)));
    }
    let failed = |error| missing(format!("cargo: {error}"));
    let mut build = simulator::build(&mut cargo(), root).spawn().map_err(failed)?;
    let mut waited = Duration::ZERO;
    let status = loop {
        if let Some(status) = build.try_wait().map_err(failed)? {
            break status;
        }
        if parent_id().to_string() != demo {
            return build.kill().map(|()| Vec::new()).map_err(failed);
        }
        std::thread::sleep(POLL);
        waited += POLL;
        if waited == WORTH_TELLING {
            eprintln!(
                "Building the dashboard's simulator in the background; \"what if\" appears in about two minutes."
            );
        }
    };
    if !status.success() {
        return Err(missing("the simulator did not build; see above".to_owned()));
    }
    if waited >= WORTH_TELLING {
        eprintln!("The simulator is built: the dashboard now answers \"what if\".");
    }
    Ok(Vec::new())
}
