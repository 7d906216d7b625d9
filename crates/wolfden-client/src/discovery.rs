//! Finds the local cluster. In the Wine prefix of a node it is that node. Elsewhere it is the one
//! named by the environment variable `CLUSTER_ENDPOINT` (a Resource Monitor has it set to its own
//! node), else the lab whose address is in `wolfden/lab.json` in the user's state directory.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::resolver::{is_name_of, is_this_computer};

/// Environment variable: where the local cluster is.
pub const ENDPOINT_VARIABLE: &str = "CLUSTER_ENDPOINT";

/// Instead of an address: this monitor has no cluster and must not look for one. Used for a library
/// under test.
pub const NO_CLUSTER: &str = "none";

/// The file with the address of the node, in its Wine prefix. Services there inherit no
/// environment.
pub const NODE_ENDPOINT_FILE: &str = r"C:\windows\Cluster\endpoint.txt";

/// A cluster's default port.
pub const DEFAULT_PORT: u16 = 7820;

/// A lab's entry in [`lab_file`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LabRecord {
    pub url: String,
    /// The lab's own process.
    pub pid: u32,
    /// The process's `process_info::start_time`, which distinguishes the lab from a later process
    /// with the same id.
    pub start_time: Option<String>,
    /// The name of its cluster.
    pub name: String,
    /// The names of the nodes that are not evicted.
    pub nodes: Vec<String>,
    /// Its folder.
    pub dir: String,
}

impl LabRecord {
    /// Whether it answers at this address, which may be written as a URL.
    #[must_use]
    pub fn is_at(&self, address: &str) -> bool {
        crate::http::authority(&self.url) == crate::http::authority(address)
    }

    /// Whether its cluster or one of its nodes has this short or full name.
    #[must_use]
    pub fn has_name(&self, name: &str) -> bool {
        self.nodes.iter().chain([&self.name]).any(|own| is_name_of(own, name))
    }
}

/// Whether this process is configured to run without a cluster.
pub fn is_standalone() -> bool {
    std::env::var(ENDPOINT_VARIABLE).is_ok_and(|value| value == NO_CLUSTER)
}

/// The address or name of the local cluster, if there is one.
pub fn local_endpoint() -> Option<String> {
    if is_standalone() {
        return None;
    }
    configured_endpoint().or_else(|| recorded_labs().into_iter().next().map(|lab| lab.url))
}

/// The address or name of the cluster that this process is configured to use.
pub fn configured_endpoint() -> Option<String> {
    if cfg!(windows)
        && let Ok(address) = std::fs::read_to_string(NODE_ENDPOINT_FILE)
    {
        return Some(address);
    }
    std::env::var(ENDPOINT_VARIABLE)
        .ok()
        .filter(|value| !value.is_empty() && !is_this_computer(value))
}

/// The address of a cluster on this computer that uses the default port.
pub fn default_address() -> String {
    format!("http://127.0.0.1:{DEFAULT_PORT}")
}

/// The labs in [`lab_file`], the newest first. A lab that was killed leaves its record behind.
pub fn recorded_labs() -> Vec<LabRecord> {
    let text = lab_file().and_then(|path| std::fs::read(path).ok()).unwrap_or_default();
    serde_json::from_slice(&text).unwrap_or_default()
}

/// The file in which a running lab publishes its address: `wolfden/lab.json` in the user's state
/// directory. `None` without a home.
pub fn lab_file() -> Option<PathBuf> {
    state_folder().map(|folder| folder.join("lab.json"))
}

/// `wolfden` in the user's state directory. `None` without a home.
pub fn state_folder() -> Option<PathBuf> {
    let env_path = |name| {
        std::env::var_os(name)
            .filter(|value| !value.is_empty())
            .map(|value| to_native_path(value.into()))
    };
    let state = env_path("XDG_STATE_HOME")
        .or_else(|| Some(env_path(HOME_VARIABLE)?.join(".local/state")))?;
    Some(state.join("wolfden"))
}

/// Names the home directory of the user.
#[cfg(not(windows))]
const HOME_VARIABLE: &str = "HOME";

/// Names the host's home directory: Wine replaces HOME and keeps the original here.
#[cfg(windows)]
const HOME_VARIABLE: &str = "WINEHOMEDIR";

/// Converts a host path to the form this process needs, which differs under Wine.
pub(crate) fn to_native_path(path: PathBuf) -> PathBuf {
    if cfg!(windows) { path.to_str().map(wine_path).unwrap_or(path) } else { path }
}

/// Converts a host path to Wine's drive Z:, which is the host's whole file system. Accepts `/x`,
/// and the NT forms `\??\Z:\x` and `\??\unix\x`.
fn wine_path(text: &str) -> PathBuf {
    let plain = text.strip_prefix(r"\??\").unwrap_or(text);
    let rest =
        plain.strip_prefix(r"unix").filter(|rest| rest.starts_with('\\') || rest.starts_with('/'));
    match rest {
        Some(rest) => PathBuf::from(format!("Z:{rest}")),
        None if plain.starts_with('/') => PathBuf::from(format!("Z:{plain}")),
        None => PathBuf::from(plain),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_host_paths_for_wine() {
        let cases = [
            ("/root", "Z:/root"),
            (r"\??\Z:\root", r"Z:\root"),
            (r"\??\unix\root", r"Z:\root"),
            (r"\??\unix/root", "Z:/root"),
            (r"C:\users\x", r"C:\users\x"),
            ("unixoid", "unixoid"),
        ];
        for (text, expected) in cases {
            assert_eq!(wine_path(text), PathBuf::from(expected), "{text}");
        }
    }
}
