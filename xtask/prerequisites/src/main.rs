//! `cargo demo`: checks the prerequisites, builds what a failover needs, and becomes
//! `cluster demo`.
//!
//! A second process of this program compiles the dashboard's simulator at low priority. The demo
//! does not wait for it.

use std::fs::{self, File};
use std::os::fd::AsFd;
use std::os::unix::process::{CommandExt, parent_id};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;
use std::{env, io, thread};

use wolfden_prerequisites::commands::{cargo, run};
use wolfden_prerequisites::{BUILD_DEMO, target_dir, web};

/// The first argument of the second process. The process id of the demo follows, unless the demo is
/// detached.
const BUILD_SIMULATOR: &str = "--build-simulator";
const PARENT_CHECK_INTERVAL: Duration = Duration::from_millis(200);

fn main() -> ExitCode {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("`cargo demo` sets it"));
    let root = package.ancestors().nth(2).expect("the package is in a workspace");

    let result = if env::args_os().nth(1).is_some_and(|argument| argument == BUILD_SIMULATOR) {
        let demo_pid = env::args().nth(2).and_then(|pid| pid.parse().ok());
        build_simulator(root, demo_pid)
    } else {
        demo(root)
    };
    if let Err(error) = result {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Replaces this process, so that signals reach the demo. Relative paths in the arguments keep
/// their meaning.
fn demo(root: &Path) -> io::Result<()> {
    if let Err(missing) = wolfden_prerequisites::ensure_web_tools() {
        return Err(io::Error::other(format!("{missing}\nThen run `cargo demo` again.")));
    }

    eprintln!("Building Wolfden. The first time, this takes a few minutes.");
    thread::scope(|scope| {
        let page = scope.spawn(|| {
            web::build_page(root)?;
            spawn_simulator_build(root)
        });
        run(cargo().current_dir(root).args(BUILD_DEMO.split(' ')))?;
        if !page.is_finished() {
            eprintln!("Waiting for npm to build the dashboard.");
        }
        page.join().expect("running a command does not panic")
    })?;

    let program = target_dir(root).join("debug/cluster");
    let error = Command::new(&program).arg("demo").args(env::args_os().skip(1)).exec();
    Err(io::Error::other(format!("cannot start {}: {error}", program.display())))
}

/// Starts the second process, with [`web::SIMULATOR_LOG`] as its standard error. It inherits the
/// lock on that file.
fn spawn_simulator_build(root: &Path) -> io::Result<()> {
    let path = root.join(web::SIMULATOR_LOG);
    fs::create_dir_all(path.parent().expect("the log is in a folder"))?;
    // The build of an earlier demo may still hold the lock on the old file.
    let _ = fs::remove_file(&path);
    let log = File::create(&path)?;
    log.lock()?;

    let mut build = Command::new("nice");
    build.args(["-n", "19"]).arg(env::current_exe()?).arg(BUILD_SIMULATOR);
    build.env("CARGO_TERM_COLOR", "never").stdin(Stdio::null()).stderr(log);
    if env::args_os().any(|argument| argument == "--detach") {
        // The build outlives this command, so it must not keep the caller's pipes open.
        build.stdout(Stdio::null());
    } else {
        build.arg(std::process::id().to_string()).process_group(0);
        build.stdout(io::stderr().as_fd().try_clone_to_owned()?);
    }
    build.spawn()?;
    Ok(())
}

/// Builds the simulator, and gives up when the demo exits for any reason.
fn build_simulator(root: &Path, demo_pid: Option<u32>) -> io::Result<()> {
    if let Some(demo_pid) = demo_pid {
        thread::spawn(move || {
            while parent_id() == demo_pid {
                thread::sleep(PARENT_CHECK_INTERVAL);
            }
            // Signals this process group, which includes cargo and the compilers.
            Command::new("/bin/sh").args(["-c", "kill 0"]).status()
        });
    }

    web::build_simulator(root).inspect_err(|_| {
        let log = root.join(web::SIMULATOR_LOG);
        println!(
            "warning: the simulator for lessons and forecasts could not be compiled; see {}",
            log.display()
        );
    })
}
