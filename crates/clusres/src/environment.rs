//! The monitor's environment: its node, the shared directory, the node's own directory and the
//! application guard program.
//!
//! A resource type learns from its environment which computer it runs on: on Windows from the
//! computer name and attached disks, here from a [`NodeEnvironment`]. A monitor sets it once, with
//! [`init`] or the environment variables below, before opening any resource. An instance keeps the
//! one it was opened with. A test that simulates several nodes wraps each Open in
//! [`with_environment`].

use std::cell::RefCell;
use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use resapi::codes::win32;
use resapi::{Error, Result};

use crate::storage::device::StoragePath;
use crate::storage::mounts::NodeMounts;

/// Environment variable: the directory all nodes of the cluster see.
pub const SHARED_DIR_VARIABLE: &str = "WOLFDEN_SHARED_DIR";
/// Environment variable: the name of this node.
pub const NODE_VARIABLE: &str = "WOLFDEN_NODE";
/// Environment variable: this node's own directory.
pub const RUN_DIR_VARIABLE: &str = "WOLFDEN_RUN_DIR";
/// Environment variable: the address and port of this node's Cluster service.
const SERVICE_VARIABLE: &str = "CLUSTER_ENDPOINT";
/// Environment variable: the executable that understands `guard ...` (see
/// [`crate::process::process_guard`]).
pub const GUARD_VARIABLE: &str = "WOLFDEN_GUARD";
pub use resapi::ffi::PROGRAM_PATH_VARIABLE;
pub use wolfden_api::rpc::LAB_VARIABLE;

/// A resource's environment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEnvironment {
    pub node: String,
    /// All nodes of the cluster see this directory: address claims, names, disks.
    pub shared_dir: PathBuf,
    /// This node's own directory: process files of applications.
    pub run_dir: PathBuf,
    /// The executable that is started as `<guard> guard --pid-file F -- command...`.
    pub guard: PathBuf,
    /// The node is part of a lab, whose addresses are mapped to loopback.
    pub is_lab: bool,
}

static PROCESS_ENVIRONMENT: OnceLock<NodeEnvironment> = OnceLock::new();

thread_local! {
    static THREAD_ENVIRONMENTS: RefCell<Vec<NodeEnvironment>> = const { RefCell::new(Vec::new()) };
    static OPENING_RESOURCE_ID: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Sets the process-wide environment. The monitor calls this once, after receiving its node and
/// directories from the Cluster service. A conflicting second call is refused, because instances
/// keep the first.
///
/// # Errors
/// `ERROR_INVALID_STATE` if a different environment is already set.
pub fn init(env: NodeEnvironment) -> Result {
    let existing = PROCESS_ENVIRONMENT.get_or_init(|| env.clone());
    if *existing == env {
        Ok(())
    } else {
        Err(Error::new(
            win32::ERROR_INVALID_STATE,
            format!(
                "this process already belongs to node {}; start another process for {}",
                existing.node, env.node
            ),
        ))
    }
}

/// Runs `f` with `env` as the environment of every resource that is opened on this thread
/// meanwhile.
pub fn with_environment<T>(env: &NodeEnvironment, f: impl FnOnce() -> T) -> T {
    struct PopOnDrop;
    impl Drop for PopOnDrop {
        fn drop(&mut self) {
            THREAD_ENVIRONMENTS.with_borrow_mut(|stack| stack.pop());
        }
    }
    THREAD_ENVIRONMENTS.with_borrow_mut(|stack| stack.push(env.clone()));
    let _pop = PopOnDrop;
    f()
}

/// Runs `open` with `id` as the id of the resource that it opens. The monitor calls this around
/// Open of a built-in type, because the resource library interface passes only a name; without it,
/// dependencies on resources whose claims have to be found (addresses, network names) are
/// recognised by name alone.
pub fn with_resource_id<T>(id: &str, open: impl FnOnce() -> T) -> T {
    struct Restore(String);
    impl Drop for Restore {
        fn drop(&mut self) {
            OPENING_RESOURCE_ID.set(std::mem::take(&mut self.0));
        }
    }
    let _restore = Restore(OPENING_RESOURCE_ID.replace(id.to_owned()));
    open()
}

/// The id set by [`with_resource_id`]; empty outside of it.
pub(crate) fn current_resource_id() -> String {
    OPENING_RESOURCE_ID.with_borrow(Clone::clone)
}

/// The environment of the resource being opened: from [`with_environment`], else [`init`], else
/// environment variables.
///
/// # Errors
/// `ERROR_INVALID_STATE` with the name of the variable that is missing.
pub fn current() -> Result<NodeEnvironment> {
    if let Some(env) = THREAD_ENVIRONMENTS.with_borrow(|stack| stack.last().cloned()) {
        return Ok(env);
    }
    if let Some(env) = PROCESS_ENVIRONMENT.get() {
        return Ok(env.clone());
    }
    from_variables(|name| std::env::var_os(name))
}

fn from_variables(lookup: impl Fn(&str) -> Option<OsString>) -> Result<NodeEnvironment> {
    let required = |name: &str| {
        lookup(name).filter(|value| !value.is_empty()).ok_or_else(|| {
            Error::new(
                win32::ERROR_INVALID_STATE,
                format!(
                    "the environment variable {name} is not set; the Resource Monitor has to set \
                     it before it opens resources"
                ),
            )
        })
    };

    let node = required(NODE_VARIABLE)?;
    let shared_dir = PathBuf::from(required(SHARED_DIR_VARIABLE)?);
    let run_dir = PathBuf::from(required(RUN_DIR_VARIABLE)?);
    let guard = match lookup(GUARD_VARIABLE).filter(|value| !value.is_empty()) {
        Some(guard) => PathBuf::from(guard),
        None => std::env::current_exe().map_err(Error::from)?,
    };

    Ok(NodeEnvironment {
        node: node.to_string_lossy().into_owned(),
        shared_dir,
        run_dir,
        guard,
        is_lab: lookup(LAB_VARIABLE).is_some(),
    })
}

/// The IP address of this node's Cluster service, or 127.0.0.1 if that is unknown.
pub(crate) fn service_host() -> String {
    let service =
        std::env::var(SERVICE_VARIABLE).ok().and_then(|address| address.parse::<SocketAddr>().ok());
    service.map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), |address| address.ip()).to_string()
}

impl NodeEnvironment {
    /// The directory of address claims.
    pub fn addresses_dir(&self) -> PathBuf {
        addresses_dir(&self.shared_dir)
    }

    /// The directory of name files.
    pub fn names_dir(&self) -> PathBuf {
        names_dir(&self.shared_dir)
    }

    /// The directory of disks that have a relative path.
    pub fn disks_dir(&self) -> PathBuf {
        disks_dir(&self.shared_dir)
    }

    /// The mount points of the disks that are online on this node.
    pub fn mounts(&self) -> NodeMounts {
        NodeMounts::for_node(&self.shared_dir, &self.node)
    }

    /// This node's path to disks and shares.
    pub fn storage_path(&self) -> StoragePath {
        StoragePath::for_node(&self.run_dir)
    }
}

/// The folder of a cluster's disks.
pub fn disks_dir(shared_dir: &Path) -> PathBuf {
    shared_dir.join("disks")
}

/// The folder of the native services' unit files.
pub(crate) fn services_dir(shared_dir: &Path) -> PathBuf {
    shared_dir.join("services")
}

/// The folder of a cluster's address claims.
#[must_use]
pub fn addresses_dir(shared_dir: &Path) -> PathBuf {
    shared_dir.join("addresses")
}

/// The folder of a cluster's name records.
pub(crate) fn names_dir(shared_dir: &Path) -> PathBuf {
    shared_dir.join("names")
}

/// Encodes `text` as a file name: letters, digits, `-`, `_` and a non-leading `.` stay, and every
/// other byte is percent-encoded, so different texts never share a file.
pub(crate) fn encode_file_name(text: &str) -> String {
    let mut name = String::with_capacity(text.len());
    for (index, byte) in text.bytes().enumerate() {
        let is_safe = byte.is_ascii_alphanumeric()
            || matches!(byte, b'-' | b'_')
            || (byte == b'.' && index > 0);
        if is_safe {
            name.push(char::from(byte));
        } else {
            name.push_str(&format!("%{byte:02x}"));
        }
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    fn test_environment(node: &str) -> NodeEnvironment {
        NodeEnvironment {
            node: node.into(),
            shared_dir: "/s".into(),
            run_dir: "/r".into(),
            guard: "/g".into(),
            is_lab: false,
        }
    }

    #[test]
    fn each_missing_variable_is_named() {
        let variables = [
            (NODE_VARIABLE, "n1"),
            (SHARED_DIR_VARIABLE, "/s"),
            (RUN_DIR_VARIABLE, "/r"),
            (GUARD_VARIABLE, "/g"),
        ];
        let without = |missing: &str| {
            from_variables(|name| {
                variables
                    .iter()
                    .find(|(variable, _)| *variable == name && *variable != missing)
                    .map(|(_, value)| OsString::from(value))
            })
        };
        assert_eq!(without("none of them").expect("all are set"), test_environment("n1"));
        for missing in [NODE_VARIABLE, SHARED_DIR_VARIABLE, RUN_DIR_VARIABLE] {
            let failure = without(missing).expect_err(missing);
            assert_eq!(failure.code, win32::ERROR_INVALID_STATE);
            assert!(failure.message.contains(missing), "{}", failure.message);
        }
        let default_guard = without(GUARD_VARIABLE).expect("the guard has a default").guard;
        assert_eq!(default_guard, std::env::current_exe().expect("a test has an executable"));
    }

    #[test]
    fn innermost_thread_environment_wins() {
        with_environment(&test_environment("outer"), || {
            with_environment(&test_environment("inner"), || {
                assert_eq!(current().expect("set").node, "inner")
            });
            assert_eq!(current().expect("set").node, "outer");
        });
    }

    #[test]
    fn resource_id_is_scoped_to_its_closure() {
        assert_eq!(current_resource_id(), "");
        with_resource_id("a", || {
            with_resource_id("b", || assert_eq!(current_resource_id(), "b"));
            assert_eq!(current_resource_id(), "a");
        });
        assert_eq!(current_resource_id(), "");
    }

    #[test]
    fn encoded_file_names_are_distinct_and_cannot_traverse() {
        let cases = [
            ("Web 1", "Web%201"),
            ("..", "%2e."),
            ("a/b", "a%2fb"),
            ("a%2fb", "a%252fb"),
            ("ä", "%c3%a4"),
            ("x.y-z_1", "x.y-z_1"),
        ];
        for (text, expected) in cases {
            assert_eq!(encode_file_name(text), expected, "{text}");
        }
    }
}
