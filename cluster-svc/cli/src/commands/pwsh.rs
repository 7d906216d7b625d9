//! `cluster pwsh`: PowerShell with the modules of `cluster-svc/powershell` loaded before its first
//! command.
//!
//! Only the environment is prepared here. The module's `Session.pssc` defines what the session
//! loads.

use std::env;
use std::ffi::OsString;
use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, anyhow};

use crate::args::Pwsh;

/// The session configuration, relative to the folder of the modules.
const CONFIGURATION: &str = "FailoverClusters/Session.pssc";

/// Replaces this process with pwsh, and so returns only an error. `endpoint` is the value of
/// `--cluster`.
pub(crate) fn run(Pwsh { node, arguments }: &Pwsh, endpoint: Option<&str>) -> Result<()> {
    let program = wolfden_os::current_exe().context("cannot locate the current executable")?;
    let program_dir = program.parent().context("the current executable has no parent folder")?;
    let modules = find_modules(program_dir).context(
        "the FailoverClusters PowerShell module is not installed with this program; set \
         PSModulePath to cluster-svc/powershell in the source tree",
    )?;

    let error = Command::new("pwsh")
        .arg("-ConfigurationFile")
        .arg(modules.join(CONFIGURATION))
        .args(arguments)
        // The first folder has the stand-ins for `shutdown` and `reboot`, which jobs and child
        // processes inherit.
        .env("PATH", prepended("PATH", &[&modules.join("FailoverClusters/bin"), program_dir])?)
        .env("PSModulePath", prepended("PSModulePath", &[&modules])?)
        .envs(node.iter().map(|name| ("COMPUTERNAME", name)))
        .envs(endpoint.map(|url| ("CLUSTER_ENDPOINT", url)))
        .exec();
    if error.kind() == ErrorKind::NotFound {
        return Err(anyhow!(
            "pwsh is not on the PATH. Install PowerShell 7.6 or later: see \
             https://aka.ms/install-powershell, or install the powershell package from conda-forge"
        ));
    }
    Err(error).context("pwsh cannot be started")
}

/// Finds the folder of the modules: next to this program, in `PSModulePath`, or in the source tree
/// whose `target` folder contains this program.
fn find_modules(program_dir: &Path) -> Option<PathBuf> {
    let source_tree =
        program_dir.parent().filter(|target| target.ends_with("target")).and_then(Path::parent);
    std::iter::once(program_dir.join("powershell"))
        .chain(folders_of("PSModulePath"))
        .chain(source_tree.map(|root| root.join("cluster-svc/powershell")))
        .find(|folder| folder.join(CONFIGURATION).is_file())
        .and_then(|folder| folder.canonicalize().ok())
}

fn folders_of(variable: &str) -> Vec<PathBuf> {
    let list = env::var_os(variable).unwrap_or_default();
    env::split_paths(&list).filter(|folder| !folder.as_os_str().is_empty()).collect()
}

/// The value of a variable that lists folders, with `first` before them.
fn prepended(variable: &str, first: &[&Path]) -> Result<OsString> {
    let folders = first.iter().copied().map(Path::to_path_buf).chain(folders_of(variable));
    env::join_paths(folders)
        .with_context(|| format!("Wolfden's folder cannot be added to {variable}"))
}
