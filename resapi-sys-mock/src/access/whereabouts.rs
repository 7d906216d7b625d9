//! Finds the local cluster: the one at the address in the environment variable `CLUSTER_ENDPOINT` (a Resource Monitor
//! has it set to its own node), else the lab whose address is in `wolfden/lab.json` in the user's state directory.

use std::path::PathBuf;

/// Environment variable: where the local cluster is.
pub const ENDPOINT_VARIABLE: &str = "CLUSTER_ENDPOINT";

/// Instead of an address: this monitor has no cluster and must not look for one. Used for a library under test.
pub const NO_CLUSTER: &str = "none";

/// A cluster's default port.
pub const DEFAULT_PORT: u16 = 7820;

/// Whether this process was told that it has no cluster.
pub fn is_alone() -> bool {
    std::env::var(ENDPOINT_VARIABLE).is_ok_and(|value| value == NO_CLUSTER)
}

/// The address of the local cluster, if there is one.
pub fn local_endpoint() -> Option<String> {
    if is_alone() {
        return None;
    }
    let set = std::env::var(ENDPOINT_VARIABLE).ok().filter(|value| !value.is_empty());
    set.or_else(|| url_of(&std::fs::read_to_string(lab_file()?).ok()?))
}

/// Where a running lab says its address: `wolfden/lab.json` in the user's state directory. `None` without a home.
pub fn lab_file() -> Option<PathBuf> {
    state_folder().map(|folder| folder.join("lab.json"))
}

/// `wolfden` in the user's state directory. `None` without a home.
pub fn state_folder() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(|value| own_path(value.into()));
    let state = set("XDG_STATE_HOME").or_else(|| Some(set(HOME_VARIABLE)?.join(".local/state")))?;
    Some(state.join("wolfden"))
}

/// Names the home directory of the user.
#[cfg(not(windows))]
const HOME_VARIABLE: &str = "HOME";

/// Names that of the host: Wine has another HOME, and keeps this one.
#[cfg(windows)]
const HOME_VARIABLE: &str = "WINEHOMEDIR";

/// A path of the host, as this program has to write it.
pub(super) fn own_path(path: PathBuf) -> PathBuf {
    if cfg!(windows) { path.to_str().map(wine_path).unwrap_or(path) } else { path }
}

/// A path of the host under Wine, where drive Z: is its whole file system: `/x`, or as the kernel of Windows writes it,
/// `\??\Z:\x` or `\??\unix\x`.
fn wine_path(text: &str) -> PathBuf {
    let plain = text.strip_prefix(r"\??\").unwrap_or(text);
    let rest = plain.strip_prefix(r"unix").filter(|rest| rest.starts_with('\\') || rest.starts_with('/'));
    match rest.or_else(|| Some(plain).filter(|plain| plain.starts_with('/'))) {
        Some(rest) => PathBuf::from(format!("Z:{rest}")),
        None => PathBuf::from(plain),
    }
}

/// The value of `url` in a file that is known to have no escapes in it.
fn url_of(json: &str) -> Option<String> {
    let (_, after) = json.split_once("\"url\"")?;
    let (_, after) = after.split_once('"')?;
    after.split_once('"').map(|(url, _)| url.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_of_the_host_are_found_under_wine() {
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

    #[test]
    fn the_lab_file_names_its_address() {
        assert_eq!(url_of(r#"{"url":"http://127.0.0.1:1","pid":7}"#).as_deref(), Some("http://127.0.0.1:1"));
        assert_eq!(url_of(r#"{"pid":7, "url" : "http://x"}"#).as_deref(), Some("http://x"));
        assert_eq!(url_of("{}"), None);
    }
}
