//! A node's Wine prefix: its own registry and drive C:.
//!
//! Wine takes some seconds and hundreds of megabytes to make one. So the first node of this user
//! that needs one makes a template in the user's cache directory, once per version of Wine, and
//! each node gets a copy of it. A prefix shares no file except [`CLUSTER_LIBRARIES`], because an
//! installer may overwrite the files on its drive.
//!
//! Drive C: may be older than the rest of the prefix, because PowerShell uses it without Wine
//! (`SystemDrive.ps1` in the module ClusterHost). The template therefore only adds what is missing,
//! and a prefix is never replaced.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

pub(crate) use resmon::wine_session::PREFIX_DIR;
use resmon::wine_session::REGISTRY_FILE;
use rustix::fs::{FlockOperation, flock};
use wolfden_os::{atomic_files, node_paths, private_files};

use super::error::WineError;
use super::installation::{self, Installation};
use super::{debug_sections, stub_programs};

/// Changes when templates are made differently.
const TEMPLATE_VERSION: u32 = 3;

/// Files that older versions of Wine lack; our builds are installed instead.
const COMPAT_FILES: [&str; 2] = ["bcryptprimitives.dll", "timeout.exe"];

/// Where Windows has its DLLs.
pub(crate) const SYSTEM_DIR: &str = "drive_c/windows/system32";

/// Where the real Cluster service is installed, and looks for bare names of resource DLLs.
pub(crate) const CLUSTER_DIR: &str = "drive_c/windows/Cluster";

/// Where the Physical Disk type notes drive letters, in the run directory.
const DRIVES_DIR: &str = "drives";

/// The libraries that replace Wine's stubs in System32. They are links to the files that the
/// monitor has loaded, because Wine would load a copy separately, and the copy would not know the
/// monitor's handles.
const CLUSTER_LIBRARIES: [&str; 2] = ["clusapi.dll", "resutils.dll"];
/// The program that represents the Cluster service in [`CLUSTER_DIR`].
const SERVICE_PROGRAM: &str = "clussvc.exe";

/// The host library that resolves the cluster's names (resmon/windows/resolver.c), and the files
/// that it reads.
const RESOLVER: &str = "libwolfden_resolver.so";
const HOSTNAME_FILE: &str = "hostname";
pub(super) const HOSTS_FILE: &str = "hosts";

/// [`wolfden_client::discovery::NODE_ENDPOINT_FILE`], as the host sees it.
pub(super) const ENDPOINT_FILE: &str = "drive_c/windows/Cluster/endpoint.txt";

/// Makes the prefix of a node when there is none, and gives it the files of this installation.
/// Takes seconds the first time, and then tells `notify` why.
///
/// # Errors
/// When Wine is too old or fails to initialize a prefix, or on a file system error.
pub(crate) fn ensure(
    prefix: &Path,
    installation: &Installation,
    notify: fn(&str),
) -> Result<(), WineError> {
    let io_error = |error| WineError::directory(prefix, error);
    // A monitor and an application may want it at the same moment.
    let lock = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(prefix.with_extension("lock"));
    let lock = lock.map_err(io_error)?;
    lock_exclusive(&lock).map_err(io_error)?;

    create_if_missing(prefix, installation, notify)?;
    stub_programs::replace(prefix, &installation.windows_dir).map_err(io_error)?;
    install_cluster_files(prefix, &installation.windows_dir).map_err(io_error)
}

/// Replaces the files that differ from those of the installation, as they do after an update of
/// Wolfden.
fn install_cluster_files(prefix: &Path, windows_dir: &Path) -> io::Result<()> {
    for name in CLUSTER_LIBRARIES {
        let link = prefix.join(SYSTEM_DIR).join(name);
        let target = std::path::absolute(windows_dir.join(name))?;
        if !fs::read_link(&link).is_ok_and(|current| current == target) {
            let staging = link.with_extension(wolfden_os::random::token());
            std::os::unix::fs::symlink(target, &staging)?;
            fs::rename(staging, link)?;
        }
    }

    let content = fs::read(windows_dir.join(SERVICE_PROGRAM))?;
    let copy = prefix.join(CLUSTER_DIR).join(SERVICE_PROGRAM);
    if !fs::read(&copy).is_ok_and(|current| current == content) {
        atomic_files::replace_without_sync(&copy, &content)?;
    }
    Ok(())
}

/// Gives the computer of a prefix the name of its node. Wine looks it up while it starts, which
/// must not wait for DNS.
pub(super) fn set_node_name(prefix: &Path, node: &str) -> Result<(), WineError> {
    let write = |name: &str, text: String| {
        atomic_files::replace_without_sync(&prefix.join(name), text.as_bytes())
    };
    let written = write(HOSTNAME_FILE, format!("{node}\n"))
        .and(write(HOSTS_FILE, format!("127.0.0.1 {node}\n")));
    written.map_err(|error| WineError::directory(prefix, error))
}

/// The name of the node, once a session has run in its prefix.
pub(super) fn node_name(prefix: &Path) -> Option<String> {
    fs::read_to_string(prefix.join(HOSTNAME_FILE)).ok().map(|name| name.trim_end().to_owned())
}

/// Lets the names of the cluster resolve for a program and all that it starts. The library exists
/// on Linux only.
pub(super) fn preload_resolver(command: &mut Command, installation: &Installation) {
    let Ok(folder) = std::path::absolute(&installation.windows_dir) else { return };
    if !folder.join(RESOLVER).is_file() {
        return;
    }

    // LD_PRELOAD cannot hold a path with a space, so the folder goes in LD_LIBRARY_PATH instead.
    for (variable, entry) in
        [("LD_PRELOAD", RESOLVER.into()), ("LD_LIBRARY_PATH", folder.into_os_string())]
    {
        let mut list = std::env::var_os(variable).unwrap_or_default();
        if !list.is_empty() {
            list.push(":");
        }
        list.push(entry);
        command.env(variable, list);
    }
}

fn create_if_missing(
    prefix: &Path,
    installation: &Installation,
    notify: fn(&str),
) -> Result<(), WineError> {
    if prefix.join(REGISTRY_FILE).is_file() {
        return Ok(());
    }
    let template = ensure_template(&templates_dir(prefix), installation, notify)?;
    private_files::create_dir(prefix).map_err(|error| WineError::directory(prefix, error))?;
    copy_missing(&template, prefix)
        .map_err(|error| WineError::CopyPrefix { prefix: prefix.to_owned(), error })
}

/// Creates Wine drive letters for the disks that came online on this node before the prefix
/// existed, and the path of shared volumes.
pub(crate) fn copy_drives(run_dir: &Path, prefix: &Path) {
    if let Some(mount_dir) = std::env::var_os(clusres::storage::mounts::MOUNT_DIR_VARIABLE) {
        link_shared_volumes(Path::new(&mount_dir), prefix);
    }
    let Ok(entries) = fs::read_dir(run_dir.join(DRIVES_DIR)) else { return };
    for entry in entries.flatten() {
        if let Ok(target) = fs::read_link(entry.path()) {
            // A drive that is there already is the same.
            let _ = std::os::unix::fs::symlink(
                target,
                prefix.join("dosdevices").join(entry.file_name()),
            );
        }
    }
}

/// Makes `C:\ClusterStorage` lead to the shared volumes in a node's folder of mount points.
fn link_shared_volumes(mount_dir: &Path, prefix: &Path) {
    use clusres::storage::shared_volumes::ROOT;
    // A real folder of that name stays, with whatever a program has put there.
    let _ = node_paths::replace_link(&prefix.join("drive_c").join(ROOT), &mount_dir.join(ROOT));
}

/// The part of the user's cache directory that is ours, if the user has one that can be used.
pub(crate) fn cache_dir() -> Option<PathBuf> {
    let env_path =
        |name: &str| std::env::var_os(name).filter(|dir| !dir.is_empty()).map(PathBuf::from);
    let cache =
        env_path("XDG_CACHE_HOME").or_else(|| env_path("HOME").map(|home| home.join(".cache")));
    cache
        .map(|cache| cache.join("wolfden/wine"))
        .filter(|dir| private_files::create_dir(dir).is_ok())
}

/// The cache directory; without one, beside the prefix.
fn templates_dir(prefix: &Path) -> PathBuf {
    cache_dir().unwrap_or_else(|| prefix.with_extension("templates"))
}

/// The template for this version of Wine; made when it is not there. One process at a time.
fn ensure_template(
    dir: &Path,
    installation: &Installation,
    notify: fn(&str),
) -> Result<PathBuf, WineError> {
    let version = wine_version(&installation.loader)?;
    let name: String = version
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() || c == '.' || c == '-' { c } else { '_' })
        .collect();
    let template = dir.join(format!("{name}.{TEMPLATE_VERSION}"));
    let staging = dir.join(format!("{name}.{TEMPLATE_VERSION}.new"));

    let io_error = |error| WineError::directory(dir, error);
    private_files::create_dir(dir).map_err(io_error)?;
    let lock = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(dir.join("lock"))
        .map_err(io_error)?;
    lock_exclusive(&lock).map_err(io_error)?;
    if template.join(REGISTRY_FILE).is_file() {
        return Ok(template);
    }

    remove_tree(&staging)?;
    private_files::create_dir(&staging).map_err(io_error)?;
    notify(&format!(
        "creating a Windows registry and drive C: for {version} in {}; this takes a few seconds \
         and happens only once",
        template.display()
    ));
    run_wineboot(&staging, installation)?;

    let system = staging.join(SYSTEM_DIR);
    for name in COMPAT_FILES.into_iter().filter(|name| !system.join(name).exists()) {
        let bundled = installation.windows_dir.join("compat").join(name);
        fs::copy(&bundled, system.join(name))
            .map_err(|error| WineError::CompatFile { path: bundled, error })?;
    }
    fs::create_dir_all(staging.join(CLUSTER_DIR)).map_err(io_error)?;
    debug_sections::strip_tree(&staging).map_err(io_error)?;
    detach_from_home(&staging.join("drive_c/users")).map_err(io_error)?;

    remove_tree(&template)?;
    fs::rename(&staging, &template).map_err(io_error)?;
    Ok(template)
}

fn wine_version(loader: &Path) -> Result<String, WineError> {
    let output = Command::new(loader).arg("--version").stdin(Stdio::null()).output();
    let output = output.map_err(|error| WineError::spawn(loader, error))?;
    let version = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    match installation::parse_major_version(&version) {
        Some(major) if major >= installation::MIN_MAJOR_VERSION => Ok(version),
        Some(_) => Err(WineError::TooOld { loader: loader.to_owned(), version }),
        None => Err(WineError::NoVersion { loader: loader.to_owned(), output: version }),
    }
}

/// Lets Wine create a prefix, and waits until all of its processes have exited.
fn run_wineboot(prefix: &Path, installation: &Installation) -> Result<(), WineError> {
    let output = set_wine_env(&mut installation.loader_command(), prefix)
        .args(["wineboot", "--init"])
        .stdin(Stdio::null())
        .output();
    let output = output.map_err(|error| WineError::spawn(&installation.loader, error))?;

    let server = wineserver_path(&installation.loader);
    let waited = set_wine_env(&mut Command::new(&server), prefix).arg("-w").status();
    waited.map_err(|error| WineError::spawn(&server, error))?;
    if !prefix.join(REGISTRY_FILE).is_file() {
        return Err(WineError::Boot {
            loader: installation.loader.clone(),
            prefix: prefix.to_owned(),
            status: output.status,
            message: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        });
    }
    Ok(())
}

/// The `wineserver` program: beside the loader, or in `PATH`.
pub(crate) fn wineserver_path(loader: &Path) -> PathBuf {
    let candidates = ["wineserver64", "wineserver"].map(|name| loader.with_file_name(name));
    candidates
        .into_iter()
        .find(|file| file.is_file())
        .unwrap_or_else(|| PathBuf::from("wineserver"))
}

/// The environment of every program of a prefix: no messages of Wine's own, no display, no menus or
/// associations in the user's desktop, and our libraries of the cluster API instead of Wine's
/// stubs.
pub(crate) fn set_wine_env<'a>(command: &'a mut Command, prefix: &Path) -> &'a mut Command {
    command
        .env("WINEPREFIX", prefix)
        // The user's choice is meant for prefixes of their own.
        .env_remove("WINEARCH")
        .env("WINEDEBUG", "-all")
        .env(
            "WINEDLLOVERRIDES",
            format!(
                "clusapi,resutils=n,b;winemenubuilder.exe,mscoree,mshtml=d;{}",
                stub_programs::load_order(prefix)
            ),
        )
        // Wine decodes file names by the locale. The user's may be unset or not installed, as in
        // most containers.
        .env("LC_ALL", "C.UTF-8")
        // Debian's Wine looks for a prefix's server below TMPDIR, which differs between a node and
        // a terminal.
        .env_remove("TMPDIR")
        .env_remove("DISPLAY")
        .env_remove("WAYLAND_DISPLAY")
}

/// Replaces the links that Wine creates to the user's home directory, such as `Documents`, with
/// empty folders.
fn detach_from_home(users: &Path) -> io::Result<()> {
    for entry in fs::read_dir(users)?.flatten() {
        let path = entry.path();
        let kind = entry.file_type()?;
        if kind.is_symlink() {
            fs::remove_file(&path)?;
            fs::create_dir(&path)?;
        } else if kind.is_dir() {
            detach_from_home(&path)?;
        }
    }
    Ok(())
}

/// Copies what a folder of a prefix lacks from the same folder of the template. An interrupted copy
/// can be repeated.
fn copy_missing(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    let existing: Vec<_> = fs::read_dir(to)?.flatten().map(|entry| entry.file_name()).collect();
    let mut entries = fs::read_dir(from)?.collect::<io::Result<Vec<_>>>()?;
    // The registry comes last, because it marks the prefix as complete.
    entries.sort_by_key(|entry| entry.file_name() == REGISTRY_FILE);

    for entry in entries {
        let target = to.join(entry.file_name());
        // Names that differ only in case must lead to the same file or folder.
        if target.symlink_metadata().is_err()
            && let Some(spelling) =
                existing.iter().find(|name| name.eq_ignore_ascii_case(entry.file_name()))
        {
            std::os::unix::fs::symlink(spelling, &target)?;
        }

        let kind = entry.file_type()?;
        if kind.is_dir() {
            copy_missing(&entry.path(), &target)?;
        } else if kind.is_symlink() {
            node_paths::replace_link(&target, &fs::read_link(entry.path())?)?;
        } else {
            atomic_files::publish_new_without_sync(&target, &fs::read(entry.path())?)?;
        }
    }
    Ok(())
}

fn remove_tree(path: &Path) -> Result<(), WineError> {
    match fs::remove_dir_all(path) {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(WineError::Remove { path: path.to_owned(), error }),
    }
}

/// Blocks until this process holds an exclusive lock on the file.
pub(crate) fn lock_exclusive(file: &File) -> io::Result<()> {
    loop {
        match flock(file, FlockOperation::LockExclusive) {
            Ok(()) => return Ok(()),
            Err(rustix::io::Errno::INTR) => {}
            Err(errno) => return Err(errno.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(root: &Path, name: &str, text: &str) {
        let file = root.join(name);
        fs::create_dir_all(file.parent().expect("a folder")).expect("created");
        fs::write(file, text).expect("written");
    }

    fn read(root: &Path, name: &str) -> String {
        fs::read_to_string(root.join(name)).expect(name)
    }

    #[test]
    fn prefix_keeps_earlier_files_and_shares_none_with_the_template() {
        let folder = tempfile::tempdir().expect("temp dir");
        let (template, prefix) = (folder.path().join("template"), folder.path().join("wine"));
        for name in [
            REGISTRY_FILE,
            "drive_c/windows/a.dll",
            "drive_c/windows/b.dll",
            "drive_c/windows/c.dll",
        ] {
            write(&template, name, "Wine");
        }
        node_paths::replace_link(&template.join("dosdevices/c:"), Path::new("../drive_c"))
            .expect("linked");
        for name in ["a.dll", "B.DLL", "mine.dll"] {
            write(&prefix.join("drive_c/Windows"), name, "earlier");
        }

        copy_missing(&template, &prefix).expect("copied");
        copy_missing(&template, &prefix).expect("copied again");
        for name in ["a.dll", "b.dll", "mine.dll"] {
            assert_eq!(read(&prefix.join("dosdevices/c:/windows"), name), "earlier", "{name}");
        }
        assert_eq!(read(&prefix, "drive_c/Windows/c.dll"), "Wine");
        for name in [REGISTRY_FILE, "drive_c/windows/c.dll"] {
            write(&prefix, name, "later");
            assert_eq!(read(&template, name), "Wine", "{name}");
        }
    }

    #[test]
    fn cluster_files_follow_the_installation() {
        let folder = tempfile::tempdir().expect("temp dir");
        let prefix = folder.path().join("wine");
        write(&prefix.join(SYSTEM_DIR), "clusapi.dll", "stub");
        fs::create_dir_all(prefix.join(CLUSTER_DIR)).expect("created");
        for version in ["old", "new"] {
            let installation = folder.path().join(version);
            for name in CLUSTER_LIBRARIES.into_iter().chain([SERVICE_PROGRAM]) {
                write(&installation, name, version);
            }
            install_cluster_files(&prefix, &installation).expect("installed");
            assert_eq!(read(&prefix.join(SYSTEM_DIR), "clusapi.dll"), version);
            assert_eq!(read(&prefix.join(CLUSTER_DIR), SERVICE_PROGRAM), version);
        }
    }

    #[test]
    fn home_symlinks_become_private_folders() {
        let folder = tempfile::tempdir().expect("temp dir");
        let user_dir = folder.path().join("users/me");
        fs::create_dir_all(&user_dir).expect("created");
        std::os::unix::fs::symlink(folder.path(), user_dir.join("Documents")).expect("linked");
        detach_from_home(&folder.path().join("users")).expect("detached");
        assert!(fs::symlink_metadata(user_dir.join("Documents")).expect("exists").is_dir());
    }

    #[test]
    fn version_check_rejects_a_program_that_is_not_wine() {
        let problem =
            wine_version(Path::new("/bin/echo")).expect_err("echo is not Wine").to_string();
        assert!(problem.contains("printed no Wine version"), "{problem}");
        let problem = wine_version(Path::new("/no/wine")).expect_err("not there").to_string();
        assert!(problem.contains("cannot be started"), "{problem}");
    }
}
