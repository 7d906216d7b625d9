//! The programs between the service and Wine: `wine world`, `wine monitor` and `wine run`.
//!
//! Each does slow setup that the service must not wait for, then execs Wine, so the process that
//! the service started, with its inherited lock, becomes the Windows program.
//!
//! - `world` creates the prefix and becomes the *keeper*, which keeps the node's Wine session
//!   running.
//! - `monitor` waits for that session and becomes a Resource Monitor.
//! - `run` becomes any other Windows program in that session.

use std::convert::Infallible;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Duration;

use clusres::environment::NODE_VARIABLE;
use resmon::protocol::{PROCESS_VARIABLE, WINDOWS_DLL_DIRS_VARIABLE};
pub(crate) use resmon::wine_session::SESSION_START_TIMEOUT;
use resmon::wine_session::{PREFIX_VARIABLE, SessionClient};
use wolfden_api::names::NETWORK_NAME_VARIABLE;
use wolfden_client::discovery::{ENDPOINT_VARIABLE, NO_CLUSTER};
use wolfden_generic_service::wrapper_command;

use super::error::WineError;
use super::host_selection::windows_path;
use super::installation::{self, Installation, RESMON, WINDOWS_DIR_VARIABLE, WINE_VARIABLE};
use super::prefix;

/// The first command-line argument that selects these programs.
pub const SUBCOMMAND: &str = "wine";

/// Environment variable: the file that exists while the node's Wine session is ready.
pub(crate) const READY_VARIABLE: &str = "WOLFDEN_WINE_READY";

/// `WINEDEBUG` for the keeper, which the services of its session inherit. Wine then prints only the
/// strings that they pass to ReportEvent.
const KEEPER_DEBUG_CHANNELS: &str = "-all,+eventlog";

/// How often a monitor checks whether the session is ready.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The exit code when Wine could not be started.
const EXIT_NOT_READY: u8 = 70;

/// The entry point: `arguments` are those after [`SUBCOMMAND`].
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let Some((action, rest)) = arguments.split_first() else { return usage() };
    let Err(error) = match action.to_str() {
        Some("world") if rest.is_empty() => exec_keeper(),
        Some("monitor") => exec_monitor(rest),
        Some("run") => exec_program(rest),
        Some(_) | None => return usage(),
    };
    // Only a failure comes back from exec.
    println!("{error}");
    ExitCode::from(EXIT_NOT_READY)
}

fn usage() -> ExitCode {
    eprintln!(
        "usage: {SUBCOMMAND} world | monitor --connect ADDRESS | run RUN_DIR PROGRAM \
         [ARGUMENT...]    (started by the Cluster service)"
    );
    ExitCode::from(EXIT_NOT_READY)
}

/// Runs a Windows program in the Wine session of a node: the run directory of the node, the
/// program, its arguments.
fn exec_program(args: &[OsString]) -> Result<Infallible, WineError> {
    let [run_dir, program, arguments @ ..] = args else {
        return Err(WineError::MissingRunArguments);
    };

    // Wine takes no relative prefix.
    let prefix = std::path::absolute(run_dir)
        .unwrap_or_else(|_| run_dir.into())
        .with_file_name(prefix::PREFIX_DIR);
    let installation =
        installation::find(&wolfden_os::current_exe().map_err(WineError::OwnExecutable)?)?;
    // The standard output is the program's.
    prefix::ensure(&prefix, &installation, |text| eprintln!("{text}"))?;
    prefix::copy_drives(Path::new(run_dir), &prefix);

    // Wolfden's own Windows programs are found by bare name.
    let bundled = installation.windows_dir.join(program);
    let is_host_path = Path::new(program).is_absolute() || bundled.is_file();
    let program = if is_host_path { windows_path(&bundled).into() } else { program.clone() };

    let mut wine = installation.loader_command();
    prefix::preload_resolver(prefix::set_wine_env(&mut wine, &prefix), &installation);
    let has_service = SessionClient::new(Path::new(run_dir)).start().map_err(WineError::Session)?;
    wine.envs(prefix::node_name(&prefix).map(|node| (NODE_VARIABLE, node)));
    if !has_service && prefix.join(prefix::ENDPOINT_FILE).exists() {
        // The address is that of an earlier run, and may be another node's by now.
        wine.env(ENDPOINT_VARIABLE, NO_CLUSTER);
    }

    // Wine reports the node's name as the computer name; running through resmon.exe substitutes the
    // network name.
    if let Some(name) = std::env::var_os(NETWORK_NAME_VARIABLE).filter(|name| !name.is_empty()) {
        let resmon_path = windows_path(&installation.windows_dir.join(RESMON));
        wine.arg(resmon_path)
            .arg(wrapper_command::SERVICE_AS_OPTION)
            .arg(name)
            .arg(wrapper_command::SEPARATOR.trim());
    }

    let error = wine.arg(program).args(arguments).exec();
    Err(WineError::spawn(&installation.loader, error))
}

/// Creates the prefix if needed, and keeps its Wine session alive until standard input closes.
fn exec_keeper() -> Result<Infallible, WineError> {
    let (installation, prefix) = config_from_env()?;
    prefix::ensure(&prefix, &installation, |text| println!("{text}"))?;
    if let Some(run_dir) =
        std::env::var_os(READY_VARIABLE).as_ref().and_then(|ready| Path::new(ready).parent())
    {
        prefix::copy_drives(run_dir, &prefix);
    }
    prefix::set_node_name(&prefix, &required_var(NODE_VARIABLE)?.to_string_lossy())?;

    let error = resmon_command(&installation, &prefix)
        .arg("--hold")
        .env("WINEDEBUG", KEEPER_DEBUG_CHANNELS)
        .exec();
    Err(WineError::spawn(&installation.loader, error))
}

/// Waits for the Wine session, then execs the monitor.
fn exec_monitor(arguments: &[OsString]) -> Result<Infallible, WineError> {
    let (installation, prefix) = config_from_env()?;
    let ready = required_var(READY_VARIABLE)?;

    let polls = SESSION_START_TIMEOUT.as_millis() / POLL_INTERVAL.as_millis();
    for _ in 0..polls {
        if ready.exists() {
            let error = resmon_command(&installation, &prefix).args(arguments).exec();
            return Err(WineError::spawn(&installation.loader, error));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(WineError::NodeSessionTimeout)
}

/// The environment variables for these subcommands. `directories`: where bare DLL names are
/// searched; `ready`: the file that exists while the session is ready.
pub(crate) fn environment(
    node: &str,
    installation: &Installation,
    prefix: &Path,
    directories: &[PathBuf],
    ready: &Path,
) -> Vec<(&'static str, OsString)> {
    let dirs: Vec<String> = directories.iter().map(|dir| windows_path(dir)).collect();
    vec![
        (NODE_VARIABLE, node.into()),
        (WINE_VARIABLE, installation.loader.clone().into()),
        (WINDOWS_DIR_VARIABLE, installation.windows_dir.clone().into()),
        (PREFIX_VARIABLE, prefix.into()),
        (WINDOWS_DLL_DIRS_VARIABLE, dirs.join(";").into()),
        (READY_VARIABLE, ready.into()),
    ]
}

fn required_var(name: &'static str) -> Result<PathBuf, WineError> {
    std::env::var_os(name)
        .filter(|value| !value.is_empty())
        .map(PathBuf::from)
        .ok_or(WineError::VariableNotSet(name))
}

/// The Wine installation and the prefix that the service has passed in the environment.
fn config_from_env() -> Result<(Installation, PathBuf), WineError> {
    let installation = Installation {
        loader: required_var(WINE_VARIABLE)?,
        windows_dir: required_var(WINDOWS_DIR_VARIABLE)?,
    };
    Ok((installation, required_var(PREFIX_VARIABLE)?))
}

/// The command with which this process becomes `resmon.exe` under Wine.
fn resmon_command(installation: &Installation, prefix: &Path) -> Command {
    let mut command = installation.loader_command();
    prefix::set_wine_env(&mut command, prefix)
        .arg(windows_path(&installation.windows_dir.join(RESMON)))
        .env(PROCESS_VARIABLE, std::process::id().to_string())
        // Where the real monitor starts.
        .current_dir(prefix.join(prefix::CLUSTER_DIR));
    prefix::preload_resolver(&mut command, installation);
    command
}
