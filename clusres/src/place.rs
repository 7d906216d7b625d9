//! The monitor's environment: its node, the shared directory, the node's own directory and the application guard
//! program.
//!
//! A resource type learns from its environment which computer it runs on: on Windows from the computer name and
//! attached disks, here from a [`Surroundings`]. A monitor sets it once, with [`settle`] or the environment variables
//! below, before opening any resource. An instance keeps the one it was opened with. A test that simulates several
//! nodes wraps each Open in [`within`].

use std::cell::RefCell;
use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use resapi::Failure;
use resapi::codes::win32;

use crate::device::StoragePath;

/// Environment variable: the directory all nodes of the cluster see.
pub const SHARED_DIR_VARIABLE: &str = "WOLFDEN_SHARED_DIR";
/// Environment variable: the name of this node.
pub const NODE_VARIABLE: &str = "WOLFDEN_NODE";
/// Environment variable: this node's own directory.
pub const RUN_DIR_VARIABLE: &str = "WOLFDEN_RUN_DIR";
/// Environment variable: where the Cluster service of this node is, with a port.
const SERVICE_VARIABLE: &str = "CLUSTER_ENDPOINT";
/// Environment variable: the executable that understands `guard ...` (see [`crate::guard`]).
pub const GUARD_VARIABLE: &str = "WOLFDEN_GUARD";

/// A resource's environment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Surroundings {
    pub node: String,
    /// All nodes of the cluster see this directory: address claims, names, disks.
    pub shared_dir: PathBuf,
    /// This node's own directory: process files of applications.
    pub run_dir: PathBuf,
    /// The executable that is started as `<guard> guard --pid-file F -- command...`.
    pub guard: PathBuf,
}

static SETTLED: OnceLock<Surroundings> = OnceLock::new();

thread_local! {
    static WITHIN: RefCell<Vec<Surroundings>> = const { RefCell::new(Vec::new()) };
    static OPENING: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Sets the process-wide environment. The monitor calls this once, after receiving its node and directories from the
/// Cluster service. A conflicting second call is refused, because instances keep the first.
///
/// # Errors
/// 5023 if a different environment is already set.
pub fn settle(place: Surroundings) -> Result<(), Failure> {
    let settled = SETTLED.get_or_init(|| place.clone());
    if *settled == place {
        Ok(())
    } else {
        Err(Failure::new(
            win32::ERROR_INVALID_STATE,
            format!("this process already belongs to node {}; start another process for {}", settled.node, place.node),
        ))
    }
}

/// Runs `work` with `place` as the environment of every resource that is opened on this thread meanwhile.
pub fn within<T>(place: &Surroundings, work: impl FnOnce() -> T) -> T {
    struct Leave;
    impl Drop for Leave {
        fn drop(&mut self) {
            WITHIN.with_borrow_mut(|places| places.pop());
        }
    }
    WITHIN.with_borrow_mut(|places| places.push(place.clone()));
    let _leave = Leave;
    work()
}

/// Runs `open` with `id` as the id of the resource that it opens. The monitor calls this around Open of a built-in
/// type, because the resource library interface passes only a name; without it, dependencies on resources whose claims
/// have to be found (addresses, network names) are recognised by name alone.
pub fn opening<T>(id: &str, open: impl FnOnce() -> T) -> T {
    struct Restore(String);
    impl Drop for Restore {
        fn drop(&mut self) {
            OPENING.set(std::mem::take(&mut self.0));
        }
    }
    let _restore = Restore(OPENING.replace(id.to_owned()));
    open()
}

/// The id that [`opening`] says; empty outside of it.
pub(crate) fn opened_id() -> String {
    OPENING.with_borrow(Clone::clone)
}

/// The environment of the resource being opened: from [`within`], else [`settle`], else environment variables.
///
/// # Errors
/// 5023 with the name of the variable that is missing.
pub fn current() -> Result<Surroundings, Failure> {
    if let Some(place) = WITHIN.with_borrow(|places| places.last().cloned()) {
        return Ok(place);
    }
    if let Some(place) = SETTLED.get() {
        return Ok(place.clone());
    }
    from_variables(|name| std::env::var_os(name))
}

fn from_variables(read: impl Fn(&str) -> Option<OsString>) -> Result<Surroundings, Failure> {
    let needed = |name: &str| {
        read(name).filter(|value| !value.is_empty()).ok_or_else(|| {
            Failure::new(
                win32::ERROR_INVALID_STATE,
                format!("the environment variable {name} is not set; the Resource Monitor has to set it before it opens resources"),
            )
        })
    };
    let node = needed(NODE_VARIABLE)?;
    let shared_dir = PathBuf::from(needed(SHARED_DIR_VARIABLE)?);
    let run_dir = PathBuf::from(needed(RUN_DIR_VARIABLE)?);
    let guard = match read(GUARD_VARIABLE).filter(|value| !value.is_empty()) {
        Some(guard) => PathBuf::from(guard),
        None => std::env::current_exe().map_err(Failure::from)?,
    };
    Ok(Surroundings { node: node.to_string_lossy().into_owned(), shared_dir, run_dir, guard })
}

/// The address of this node: that of its Cluster service, else the one that every computer has.
pub(crate) fn service_host() -> String {
    let service = std::env::var(SERVICE_VARIABLE).ok().and_then(|address| address.parse::<SocketAddr>().ok());
    service.map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), |address| address.ip()).to_string()
}

impl Surroundings {
    /// The directory of address claims.
    pub fn addresses(&self) -> PathBuf {
        addresses_in(&self.shared_dir)
    }

    /// The directory of name files.
    pub fn names(&self) -> PathBuf {
        names_in(&self.shared_dir)
    }

    /// The directory of disks that have a relative path.
    pub fn disks(&self) -> PathBuf {
        disks_in(&self.shared_dir)
    }

    /// This node's path to disks and shares.
    pub fn storage(&self) -> StoragePath {
        StoragePath::of_node(&self.run_dir)
    }
}

/// Where the disks of a cluster lie.
pub(crate) fn disks_in(shared_dir: &Path) -> PathBuf {
    shared_dir.join("disks")
}

/// Where the services of this machine are described.
pub(crate) fn services_in(shared_dir: &Path) -> PathBuf {
    shared_dir.join("services")
}

/// Where the address claims of a cluster lie.
pub(crate) fn addresses_in(shared_dir: &Path) -> PathBuf {
    shared_dir.join("addresses")
}

/// Where the name files of a cluster lie.
pub(crate) fn names_in(shared_dir: &Path) -> PathBuf {
    shared_dir.join("names")
}

/// A file name made of `text`: letters, digits, `-`, `_` and `.` stay, everything else becomes `%` and its code, so that
/// two different texts never share a file.
pub(crate) fn file_name(text: &str) -> String {
    let mut name = String::with_capacity(text.len());
    for (at, byte) in text.bytes().enumerate() {
        let plain = byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_') || (byte == b'.' && at > 0);
        if plain {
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

    fn place(node: &str) -> Surroundings {
        Surroundings { node: node.into(), shared_dir: "/s".into(), run_dir: "/r".into(), guard: "/g".into() }
    }

    #[test]
    fn each_missing_variable_is_named() {
        let all =
            [(NODE_VARIABLE, "n1"), (SHARED_DIR_VARIABLE, "/s"), (RUN_DIR_VARIABLE, "/r"), (GUARD_VARIABLE, "/g")];
        let without = |missing: &str| {
            from_variables(|name| {
                all.iter()
                    .find(|(known, _)| *known == name && *known != missing)
                    .map(|(_, value)| OsString::from(value))
            })
        };
        assert_eq!(without("none of them").expect("all are set"), place("n1"));
        for missing in [NODE_VARIABLE, SHARED_DIR_VARIABLE, RUN_DIR_VARIABLE] {
            let failure = without(missing).expect_err(missing);
            assert_eq!(failure.code, win32::ERROR_INVALID_STATE);
            assert!(failure.message.contains(missing), "{}", failure.message);
        }
        let own = without(GUARD_VARIABLE).expect("the guard has a default").guard;
        assert_eq!(own, std::env::current_exe().expect("a test has an executable"));
    }

    #[test]
    fn the_innermost_place_counts() {
        within(&place("outer"), || {
            within(&place("inner"), || assert_eq!(current().expect("set").node, "inner"));
            assert_eq!(current().expect("set").node, "outer");
        });
    }

    #[test]
    fn an_id_is_known_only_while_its_resource_is_opened() {
        assert_eq!(opened_id(), "");
        opening("a", || {
            opening("b", || assert_eq!(opened_id(), "b"));
            assert_eq!(opened_id(), "a");
        });
        assert_eq!(opened_id(), "");
    }

    #[test]
    fn file_names_stay_apart_and_inside_their_folder() {
        let cases = [
            ("Web 1", "Web%201"),
            ("..", "%2e."),
            ("a/b", "a%2fb"),
            ("a%2fb", "a%252fb"),
            ("ä", "%c3%a4"),
            ("x.y-z_1", "x.y-z_1"),
        ];
        for (text, expected) in cases {
            assert_eq!(file_name(text), expected, "{text}");
        }
    }
}
