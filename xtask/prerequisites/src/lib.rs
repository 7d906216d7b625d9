//! What `cargo demo` and `cargo xtask` share: checking the tools that a build needs, and building
//! the dashboard.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

pub mod commands;
pub mod web;

/// Cargo's arguments for the build of `cargo demo`. Selecting the workspace and one tiny test makes
/// cargo choose the same features as for all tests. Otherwise the tests would compile almost every
/// crate a second time.
pub const BUILD_DEMO: &str = "build --locked --workspace --test demo --bin cluster --bin \
    wolfden-test --features cluster-svc/external-dashboard";
/// The target of the dashboard's simulator.
pub const WASM_TARGET: &str = "wasm32-unknown-unknown";
/// The major version that `web-ui/package.json` requires.
const MIN_NODE_VERSION: u32 = 26;
const INSTALL_NODE: &str = "Install a current one from nodejs.org, or with nvm: `nvm install \
    --lts` (macOS: `brew install node`).";

/// A prerequisite that is not met. Its text ends with the command that meets it.
#[derive(Debug, PartialEq, Eq)]
pub enum MissingToolError {
    Node,
    /// The version that `node --version` printed.
    NewerNode(String),
    Npm,
    /// The standard library of this target; rustup is absent or has failed.
    Target(String),
}

impl fmt::Display for MissingToolError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let needed = format!("The dashboard is built with Node.js {MIN_NODE_VERSION} or newer");
        match self {
            MissingToolError::Node => write!(f, "Node.js is missing. {needed}.\n{INSTALL_NODE}"),
            MissingToolError::NewerNode(version) => {
                write!(f, "Node.js {version} is too old. {needed}.\n{INSTALL_NODE}")
            }
            MissingToolError::Npm => {
                write!(f, "npm is missing. Debian, Ubuntu: `sudo apt-get install npm`.")
            }
            MissingToolError::Target(target) => write!(
                f,
                "Rust's standard library for {target} is missing, and rustup could not add it.\n\
                 Install rustup (rustup.rs) if need be, then run `rustup target add {target}`."
            ),
        }
    }
}

impl std::error::Error for MissingToolError {}

/// The folder in which cargo builds the workspace at `root`.
pub fn target_dir(root: &Path) -> PathBuf {
    root.join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Checks Node.js and npm, and adds [`WASM_TARGET`] if it is absent.
///
/// # Errors
/// The first prerequisite that is not met.
pub fn ensure_web_tools() -> Result<(), MissingToolError> {
    check_node_version(
        &stdout(Command::new("node").arg("--version")).ok_or(MissingToolError::Node)?,
    )?;
    stdout(Command::new("npm").arg("--version")).ok_or(MissingToolError::Npm)?;
    ensure_target(WASM_TARGET)
}

/// Adds a target's standard library with rustup if it is absent.
///
/// # Errors
/// [`MissingToolError::Target`].
pub fn ensure_target(target: &str) -> Result<(), MissingToolError> {
    if !has_target(target) {
        // If rustup fails, it prints the reason itself, and the check below detects the failure.
        let _ = Command::new("rustup").args(["target", "add", target]).status();
    }
    if has_target(target) { Ok(()) } else { Err(MissingToolError::Target(target.to_owned())) }
}

fn has_target(target: &str) -> bool {
    let rustc = std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let folder = stdout(Command::new(rustc).args(["--print", "target-libdir", "--target", target]));
    folder.is_some_and(|folder| {
        std::fs::read_dir(folder).is_ok_and(|mut files| files.next().is_some())
    })
}

/// `version` is as in `v26.1.0`.
fn check_node_version(version: &str) -> Result<(), MissingToolError> {
    let major = version.trim_start_matches('v').split('.').next().unwrap_or_default();
    let is_supported = major.parse().is_ok_and(|major: u32| major >= MIN_NODE_VERSION);
    if is_supported { Ok(()) } else { Err(MissingToolError::NewerNode(version.to_owned())) }
}

/// The trimmed output of a command, if it succeeds.
fn stdout(command: &mut Command) -> Option<String> {
    let output = command.output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_versions_are_compared_as_numbers() {
        for version in ["v26.0.0", "v27.1.0", "v100.0.0"] {
            assert_eq!(check_node_version(version), Ok(()), "{version}");
        }
        for version in ["v25.100.0", "v20.19.0", "v8.17.0", ""] {
            assert_eq!(
                check_node_version(version),
                Err(MissingToolError::NewerNode(version.to_owned()))
            );
        }
    }
}
