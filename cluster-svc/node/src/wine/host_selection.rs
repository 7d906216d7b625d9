//! Which process hosts a resource, by the `DllName` of its type.

use std::path::{Path, PathBuf};

use wolfden_api::call::MonitorKey;
use wolfden_api::codes::win32::ERROR_MOD_NOT_FOUND;

use super::error::WineError;
use super::installation::{self, Installation};
use super::prefix::CLUSTER_DIR;

/// The folder beside the executable that contains resource libraries.
const RESOURCES_DIR: &str = "resources";

/// A directory with resource libraries, as for native ones.
const DLL_DIR_VARIABLE: &str = "WOLFDEN_DLL_DIR";

/// What kind of program a monitor is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MonitorKind {
    /// Hosts the built-in types and native libraries.
    Native,
    /// A Windows program under Wine.
    Wine,
}

/// A monitor process: the engine's key, and which of its processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MonitorHost {
    /// Chosen by the engine.
    pub key: MonitorKey,
    /// Follows from the `DllName`.
    pub kind: MonitorKind,
    /// 0, unless there are more resources than one process can host.
    pub shard: u16,
}

impl MonitorHost {
    /// The first native process of a key.
    pub(crate) fn native(key: MonitorKey) -> MonitorHost {
        MonitorHost { key, kind: MonitorKind::Native, shard: 0 }
    }
}

/// Why a Windows DLL cannot be hosted. The message includes the cause and the remedy.
#[derive(Debug, thiserror::Error)]
pub enum HostingError {
    #[error(transparent)]
    Wine(#[from] WineError),
    #[error(
        "the library {dll_name:?} is not there: looked for {}. Copy it to one of these places on \
         every node, or unregister the type and register it with the full path",
        join_paths(.tried)
    )]
    DllNotFound { dll_name: String, tried: Vec<PathBuf> },
}

impl HostingError {
    /// The Win32 code with which Open fails.
    pub(crate) fn code(&self) -> u32 {
        match self {
            HostingError::Wine(_) | HostingError::DllNotFound { .. } => ERROR_MOD_NOT_FOUND,
        }
    }
}

fn join_paths(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ")
}

/// Hosts Windows DLLs on this node.
pub struct WineHosting {
    executable: PathBuf,
    prefix: PathBuf,
}

impl WineHosting {
    /// `executable` is that of the service, `prefix` the one of this node, which may not exist yet.
    pub fn new(executable: PathBuf, prefix: PathBuf) -> WineHosting {
        WineHosting { executable, prefix }
    }

    /// Which kind of process hosts a type with this `DllName`.
    ///
    /// # Errors
    /// The library is a Windows DLL, and either Wine is missing or `dll_name` is an absolute Unix
    /// path at which there is no file.
    pub(crate) fn monitor_kind(&self, dll_name: &str) -> Result<MonitorKind, HostingError> {
        if !is_windows_dll(dll_name) {
            return Ok(MonitorKind::Native);
        }
        self.installation()?;
        // Only Wine can resolve other kinds of name, and decide whether a file can be loaded.
        if dll_name.starts_with('/') && !dll_name.contains('%') {
            self.find_dll(dll_name)?;
        }
        Ok(MonitorKind::Wine)
    }

    /// Locates Wine and Wolfden's Windows binaries.
    ///
    /// # Errors
    /// [`WineError`] says what is missing.
    pub(crate) fn installation(&self) -> Result<Installation, WineError> {
        installation::find(&self.executable)
    }

    /// The directories in which bare names are looked for, in this order.
    pub(crate) fn search_dirs(&self) -> Vec<PathBuf> {
        let mut dirs = vec![self.prefix.join(CLUSTER_DIR)];
        if let Some(exe_dir) = self.executable.parent() {
            dirs.extend([exe_dir.join(RESOURCES_DIR), exe_dir.to_owned(), exe_dir.join("windows")]);
        }
        dirs.extend(
            std::env::var_os(DLL_DIR_VARIABLE).filter(|dir| !dir.is_empty()).map(PathBuf::from),
        );
        dirs
    }

    /// The prefix of this node.
    pub(crate) fn prefix(&self) -> &Path {
        &self.prefix
    }

    /// Finds the file of a `DllName`, as far as that is possible without Wine.
    pub(crate) fn find_dll(&self, dll_name: &str) -> Result<PathBuf, HostingError> {
        let candidates = candidate_paths(dll_name, &self.prefix, &self.search_dirs());
        let found = candidates.iter().find_map(|path| find_ignoring_case(path));
        found.ok_or_else(|| HostingError::DllNotFound {
            dll_name: dll_name.to_owned(),
            tried: candidates,
        })
    }
}

/// A `.dll` that is not built into the monitor, or any Windows-style path.
pub fn is_windows_dll(dll_name: &str) -> bool {
    let has_extension = dll_name.len() > 4
        && dll_name
            .get(dll_name.len() - 4..)
            .is_some_and(|end| wolfden_api::names::same(end, ".dll"));
    !clusres::is_built_in_dll(dll_name)
        && (has_extension || split_drive(dll_name).is_some() || dll_name.contains('\\'))
}

/// Splits off the drive letter: `C:\a\b.dll` becomes `('c', "a/b.dll")`.
fn split_drive(dll_name: &str) -> Option<(char, String)> {
    let mut chars = dll_name.chars();
    let letter = chars.next()?;
    let colon = chars.next()?;
    let slash = chars.next()?;
    let has_drive = letter.is_ascii_alphabetic() && colon == ':' && (slash == '\\' || slash == '/');
    has_drive.then(|| (letter.to_ascii_lowercase(), chars.as_str().replace('\\', "/")))
}

/// Finds a file by case-insensitive path, as Windows does. An exact match is preferred.
fn find_ignoring_case(path: &Path) -> Option<PathBuf> {
    if path.is_file() {
        return Some(path.to_owned());
    }

    let mut resolved = PathBuf::new();
    for part in path.components() {
        let exact = resolved.join(part);
        if exact.exists() {
            resolved = exact;
            continue;
        }
        let name = part.as_os_str().to_str()?;
        let mut entries = std::fs::read_dir(&resolved).ok()?.flatten();
        let has_name = |entry: &std::fs::DirEntry| {
            entry.file_name().to_str().is_some_and(|other| wolfden_api::names::same(other, name))
        };
        resolved = entries.find(has_name)?.path();
    }
    resolved.is_file().then_some(resolved)
}

/// The host paths that a `DllName` may refer to. A relative name is looked for in `directories`.
fn candidate_paths(dll_name: &str, prefix: &Path, directories: &[PathBuf]) -> Vec<PathBuf> {
    if let Some((variable, rest)) = dll_name.split_once("%\\")
        && ["%SystemRoot", "%windir"].iter().any(|name| wolfden_api::names::same(name, variable))
    {
        return candidate_paths(&format!(r"C:\windows\{rest}"), prefix, directories);
    }
    if let Some((letter, rest)) = split_drive(dll_name) {
        return vec![match letter {
            'c' => prefix.join("drive_c").join(rest),
            'z' => Path::new("/").join(rest),
            other => prefix.join("dosdevices").join(format!("{other}:")).join(rest),
        }];
    }

    let path = Path::new(dll_name);
    if path.is_absolute() {
        return vec![path.to_owned()];
    }
    directories.iter().map(|dir| dir.join(dll_name.replace('\\', "/"))).collect()
}

/// A path of this system as programs under Wine see it: drive `Z:` is the whole file system.
pub(crate) fn windows_path(path: &Path) -> String {
    format!("Z:{}", path.to_string_lossy().replace('/', "\\"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_dlls_are_recognized_by_name() {
        let cases = [
            ("clusres.dll", false),
            ("CLUSRES2.DLL", false),
            ("/opt/x/libcounter.so", false),
            ("hello", false),
            (".dll", false),
            ("", false),
            ("counter.dll", true),
            ("/opt/x/Counter.DLL", true),
            (r"C:\Windows\Cluster\counter.dll", true),
            (r"D:\counter", true),
            (r"%SystemRoot%\Cluster\counter", true),
            ("äöü.dll", true),
            ("x.dlä", false),
        ];
        for (name, expected) in cases {
            assert_eq!(is_windows_dll(name), expected, "{name}");
        }
    }

    #[test]
    fn dll_names_resolve_to_candidate_paths() {
        let prefix = Path::new("/n/wine");
        let directories = [PathBuf::from("/a"), PathBuf::from("/b")];
        let check = |name: &str, expected: &[&str]| {
            let expected: Vec<PathBuf> = expected.iter().map(PathBuf::from).collect();
            assert_eq!(candidate_paths(name, prefix, &directories), expected, "{name}");
        };
        check("x.dll", &["/a/x.dll", "/b/x.dll"]);
        check(r"sub\x.dll", &["/a/sub/x.dll", "/b/sub/x.dll"]);
        check("/abs/x.dll", &["/abs/x.dll"]);
        check(r"C:\windows\Cluster\x.dll", &["/n/wine/drive_c/windows/Cluster/x.dll"]);
        check(r"%SYSTEMROOT%\Cluster\x.dll", &["/n/wine/drive_c/windows/Cluster/x.dll"]);
        check("Z:/opt/x.dll", &["/opt/x.dll"]);
        check(r"q:\x.dll", &["/n/wine/dosdevices/q:/x.dll"]);
    }

    #[test]
    fn dll_lookup_ignores_case() {
        let folder = tempfile::tempdir().expect("temp dir");
        let library = folder.path().join("drive_c/windows/Cluster/Counter.dll");
        std::fs::create_dir_all(library.parent().expect("folder exists")).expect("created");
        std::fs::write(&library, "").expect("created");
        let wine = WineHosting::new(folder.path().join("bin/cluster"), folder.path().to_owned());
        for name in
            [r"C:\WINDOWS\cluster\COUNTER.DLL", r"c:\windows\Cluster\Counter.dll", "counter.dll"]
        {
            assert_eq!(wine.find_dll(name).expect(name), library, "{name}");
        }
        assert!(wine.find_dll(r"C:\windows\system32\counter.dll").is_err());
    }

    #[test]
    fn unix_paths_map_to_drive_z() {
        assert_eq!(windows_path(Path::new("/opt/w/x.dll")), r"Z:\opt\w\x.dll");
    }
}
