//! Mount points: the paths by which the programs of one node reach the disks that are online there.
//!
//! The folder that backs a disk is the *device*. Its mount point `<shared>/mounts/<node>/<name>` is
//! a symbolic link to it, so no privileges are needed. A link cannot invalidate open files, as
//! dismounting a volume does on Windows, so the programs that have some are killed instead (see
//! `open_files`).
//!
//! A node that dies or freezes cannot unmount. Whoever mounts the disk next does it, having won the
//! reservation.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Component, Path, PathBuf};

use resapi::codes::win32;
use resapi::{Error, Result, ResultExt};
use wolfden_os::node_paths::{self, MOUNTS_DIR, NodePaths};
use wolfden_os::private_files;
use wolfden_os::searchable_dirs::{self, SEARCHABLE_MODE};

use crate::environment;
use crate::storage::open_files::{self, Scope};

/// Environment variable: the folder with the mount points of this node. Monitors and all that they
/// start have it.
pub const MOUNT_DIR_VARIABLE: &str = "WOLFDEN_MOUNT_DIR";

/// Prefixed to a node's name to form the folder that keeps its links while its storage path is cut.
/// No node's own folder begins with a dot.
const CUT_PREFIX: &str = ".cut-";
/// The folder, next to those of the nodes, in which each Physical Disk has a link to the device
/// that it mounted last.
const DEVICES_DIR: &str = ".devices";
/// The relative path from a link in any of these folders to the shared directory.
const LINK_TO_SHARED_DIR: &str = "../..";

/// The mount points of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeMounts {
    shared_dir: PathBuf,
    /// The name of the node, encoded as a file name.
    node: String,
}

impl NodeMounts {
    #[must_use]
    pub fn for_node(shared_dir: &Path, node: &str) -> NodeMounts {
        NodeMounts { shared_dir: shared_dir.to_owned(), node: environment::encode_file_name(node) }
    }

    /// The value of [`MOUNT_DIR_VARIABLE`] on this node.
    #[must_use]
    pub fn folder(&self) -> PathBuf {
        self.paths().mount_dir()
    }

    fn paths(&self) -> NodePaths {
        NodePaths::new(&self.shared_dir, &self.node)
    }

    /// The path of a device on whichever node has mounted it.
    #[must_use]
    pub fn volume(shared_dir: &Path, device: &Path) -> PathBuf {
        node_paths::volume(shared_dir, &mount_name(shared_dir, device))
    }

    /// The name of a device's mount point, which is the same on all nodes: its path with `-` for
    /// `/`, relative to the folder of all disks if it is there.
    pub(crate) fn name_of(&self, device: &Path) -> String {
        mount_name(&self.shared_dir, device)
    }

    /// Where a device is mounted while it is online on this node.
    pub(crate) fn mount_point(&self, device: &Path) -> PathBuf {
        self.folder().join(self.name_of(device))
    }

    /// Mounts a device whose reservation this node holds. Returns the processes of other nodes that
    /// still used it and were killed.
    ///
    /// # Errors
    /// `ERROR_ALREADY_EXISTS` if another disk has the same mount point; file system errors.
    pub(crate) fn mount(&self, device: &Path) -> Result<Vec<i32>> {
        let name = self.name_of(device);
        let target = self.link_target(device);
        let former_owners =
            self.other_nodes().into_iter().filter(|node| node.has_link(&name, &target));
        let killed = former_owners.flat_map(|node| node.remove(&name, Scope::All)).collect();

        self.allow_other_accounts(device)?;
        let link = self.folder().join(&name);
        if let Ok(existing) = fs::read_link(&link)
            && existing != target
        {
            let text = format!(
                "the mount point {} is already used by the disk {}; change the DiskPath of one of \
                 them",
                link.display(),
                existing.display()
            );
            return Err(Error::new(win32::ERROR_ALREADY_EXISTS, text));
        }

        self.paths()
            .mount(&name, &target)
            .context(format_args!("the mount point {} cannot be made", link.display()))?;
        Ok(killed)
    }

    /// Renames what a program has created in the place of a mount point while the disk was
    /// unmounted, as `mkdir -p` does. Returns its new path.
    pub(crate) fn move_obstacle(&self, device: &Path) -> io::Result<Option<PathBuf>> {
        let path = self.mount_point(device);
        if path.is_symlink() || !path.exists() {
            return Ok(None);
        }

        let mut candidates = (1..=u32::MAX)
            .map(|number| self.folder().join(format!("{}.stray{number}", self.name_of(device))));
        let Some(moved) = candidates.find(|candidate| !candidate.exists()) else { return Ok(None) };
        fs::rename(path, &moved).map(|()| Some(moved))
    }

    /// Removes a mount point, if it is there. Returns the programs of this node that still used it
    /// and were killed.
    pub(crate) fn unmount(&self, name: &str) -> Vec<i32> {
        self.remove(name, Scope::Guarded)
    }

    /// Removes all mount points of a node on which nothing runs any more.
    pub fn clear(&self) {
        NodeMounts::remove_links(self.links());
    }

    /// Lists the mount points of this node, including those of shared volumes and of a cut storage
    /// path.
    #[must_use]
    pub fn links(&self) -> Vec<PathBuf> {
        [self.folder(), self.cut_folder(), self.folder().join(super::shared_volumes::ROOT)]
            .iter()
            .flat_map(|folder| links_in(folder))
            .collect()
    }

    /// Removes mount points, such as those that [`NodeMounts::links`] returned.
    pub fn remove_links(links: Vec<PathBuf>) {
        for link in links {
            // A link that stays is removed by the next owner of its disk.
            let _ = fs::remove_file(link);
        }
    }

    /// Removes all mount points and kills the programs that use them, or restores the mount points.
    /// The disks stay online until their reservations are lost. Returns the resources whose programs
    /// were killed.
    ///
    /// # Errors
    /// File system errors.
    pub fn set_cut(&self, cut: bool) -> io::Result<std::collections::BTreeSet<wolfden_api::Guid>> {
        let (from, to) = if cut {
            (self.folder(), self.cut_folder())
        } else {
            (self.cut_folder(), self.folder())
        };

        let mut harmed = std::collections::BTreeSet::new();
        for link in links_in(&from) {
            let Some(name) = link.file_name() else { continue };
            let device = link.canonicalize();
            searchable_dirs::create(&to, SEARCHABLE_MODE)?;
            match fs::rename(&link, to.join(name)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                Ok(()) | Err(_) => {}
            }
            if cut && let Ok(device) = device {
                let programs = open_files::guarded_programs(&self.folder());
                let killed = open_files::kill_users(&device, &self.folder(), Scope::Guarded);
                harmed.extend(killed.iter().filter_map(|pid| programs.get(pid)));
            }
        }
        Ok(harmed)
    }

    /// Records, for all nodes, that a folder is the device of a resource.
    pub(crate) fn register_device(&self, resource: &str, device: &Path) -> io::Result<()> {
        private_files::create_dir(&self.devices_dir())?;
        self.unregister_device(resource);
        symlink(
            self.link_target(device),
            self.devices_dir().join(environment::encode_file_name(resource)),
        )
    }

    /// Makes the device of a resource an ordinary folder again.
    pub(crate) fn unregister_device(&self, resource: &str) {
        // A device that was never mounted has no link.
        let _ = fs::remove_file(self.devices_dir().join(environment::encode_file_name(resource)));
    }

    /// Finds the registered device whose path occurs in `text`, which is a path or a piece of a
    /// command line.
    ///
    /// # Errors
    /// `ERROR_NOT_READY` if that disk is not online on this node.
    pub(crate) fn device_named_in(&self, text: &str) -> Result<Option<PathBuf>> {
        let targets =
            links_in(&self.devices_dir()).into_iter().filter_map(|link| fs::read_link(link).ok());
        let devices = targets.map(|target| match target.strip_prefix(LINK_TO_SHARED_DIR) {
            Ok(path) => self.shared_dir.join(path),
            Err(_) => target,
        });

        // A device may hold the whole shared directory, and so every mount point.
        let text = text.replace(&*self.folder().to_string_lossy(), MOUNT_DIR_VARIABLE);
        let normalized = devices.map(|device| device.components().collect::<PathBuf>());
        // If one device is inside another, the inner one sorts last.
        let named =
            normalized.filter(|device| contains_path(&text, &device.to_string_lossy())).max();
        match named {
            Some(device) if !self.mount_point(&device).is_symlink() => {
                let text = format!(
                    "the disk {} is not online on this node; add a dependency on that Physical \
                     Disk",
                    device.display()
                );
                Err(Error::new(win32::ERROR_NOT_READY, text))
            }
            found => Ok(found),
        }
    }

    /// Translates a path on a device to the one through its mount point. Any other path stays as it
    /// is.
    ///
    /// # Errors
    /// As [`NodeMounts::device_named_in`].
    pub(crate) fn resolve(&self, path: &Path) -> Result<PathBuf> {
        let path: PathBuf = path.components().collect();
        let device = self.device_named_in(&path.to_string_lossy())?;
        let mounted = device.and_then(|device| {
            let relative = path.strip_prefix(&device).ok()?;
            Some(self.mount_point(&device).components().chain(relative.components()).collect())
        });
        Ok(mounted.unwrap_or(path))
    }

    /// Removes a mount point, kills the processes in `scope` that still use its device, and returns
    /// their ids.
    fn remove(&self, name: &str, scope: Scope) -> Vec<i32> {
        let link = self.folder().join(name);
        let cut_link = self.cut_folder().join(name);
        let device = link.canonicalize().or_else(|_| cut_link.canonicalize());
        // This order finds the link even if `set_cut` moves it meanwhile, in either direction.
        for path in [&cut_link, &link, &cut_link] {
            let _ = fs::remove_file(path);
        }
        device
            .map(|device| open_files::kill_users(&device, &self.folder(), scope))
            .unwrap_or_default()
    }

    fn has_link(&self, name: &str, target: &Path) -> bool {
        let leads_there =
            |folder: &PathBuf| fs::read_link(folder.join(name)).is_ok_and(|found| found == target);
        [self.folder(), self.cut_folder()].iter().any(leads_there)
    }

    fn other_nodes(&self) -> Vec<NodeMounts> {
        let folders =
            fs::read_dir(self.shared_dir.join(MOUNTS_DIR)).into_iter().flatten().flatten();
        let names = folders.filter_map(|folder| folder.file_name().into_string().ok());
        let others = names.filter(|node| *node != self.node && !node.starts_with('.'));
        others.map(|node| NodeMounts { shared_dir: self.shared_dir.clone(), node }).collect()
    }

    fn devices_dir(&self) -> PathBuf {
        self.shared_dir.join(MOUNTS_DIR).join(DEVICES_DIR)
    }

    fn cut_folder(&self) -> PathBuf {
        self.shared_dir.join(MOUNTS_DIR).join(format!("{CUT_PREFIX}{}", self.node))
    }

    /// The target for a link to `device`. It is relative if the device is in the shared directory,
    /// so that a copy of a lab does not use the original's disks.
    fn link_target(&self, device: &Path) -> PathBuf {
        device
            .strip_prefix(&self.shared_dir)
            .map_or_else(|_| device.to_owned(), |path| Path::new(LINK_TO_SHARED_DIR).join(path))
    }

    /// Creates the folder of mount points. Lets other accounts traverse the paths to that folder
    /// and to the device, within the shared directory.
    fn allow_other_accounts(&self, device: &Path) -> io::Result<()> {
        let folder = self.folder();
        searchable_dirs::create(&folder, SEARCHABLE_MODE)?;
        for parent in folder.ancestors().chain(device.ancestors().skip(1)) {
            if parent.starts_with(&self.shared_dir) {
                // The owner of a folder that is not ours decides who may enter it.
                let _ = searchable_dirs::allow_search(parent);
            }
        }
        Ok(())
    }
}

/// Whether `path`, or one below it, occurs in `text`, and not as a part of another path.
fn contains_path(text: &str, path: &str) -> bool {
    let is_in_name = |letter: char| letter.is_alphanumeric() || "._-".contains(letter);
    text.match_indices(path).any(|(start, _)| {
        !text[..start].ends_with(is_in_name) && !text[start + path.len()..].starts_with(is_in_name)
    })
}

pub(super) fn links_in(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| path.is_symlink()).collect()
}

fn mount_name(shared_dir: &Path, device: &Path) -> String {
    let path = device.strip_prefix(environment::disks_dir(shared_dir)).unwrap_or(device);
    let parts = path.components().filter(|part| matches!(part, Component::Normal(_)));
    let name = parts.map(|part| part.as_os_str().to_string_lossy()).collect::<Vec<_>>().join("-");
    if name.is_empty() { "-".to_owned() } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn device(shared: &Path, path: &str) -> PathBuf {
        let device = shared.join("disks").join(path);
        fs::create_dir_all(&device).expect("created");
        device
    }

    #[test]
    fn mount_point_is_named_after_the_device() {
        let mounts = NodeMounts::for_node(Path::new("/s"), "n1");
        for (device, expected) in [
            ("/s/disks/files", "/s/mounts/n1/files"),
            ("/s/disks/./Pool 1/disk1", "/s/mounts/n1/Pool 1-disk1"),
            ("/srv/disk2/", "/s/mounts/n1/srv-disk2"),
        ] {
            assert_eq!(mounts.mount_point(Path::new(device)), Path::new(expected));
        }
    }

    #[test]
    fn next_owner_removes_the_mount_point_of_a_dead_one() {
        let shared = tempfile::tempdir().expect("temp dir");
        let [first, second] = ["n1", "n2"].map(|node| NodeMounts::for_node(shared.path(), node));
        let (moved, staying) = (device(shared.path(), "a"), device(shared.path(), "b"));
        for is_cut in [false, true] {
            first.mount(&moved).and_then(|_| first.mount(&staying)).expect("mounted");
            first.set_cut(is_cut).expect("changed");
            assert_eq!(first.mount_point(&staying).exists(), !is_cut);
            second.mount(&moved).expect("mounted");
            first.set_cut(false).expect("restored");
            assert!(!first.mount_point(&moved).exists() && first.mount_point(&staying).exists());
            assert_eq!(second.mount_point(&moved).canonicalize().ok(), moved.canonicalize().ok());
        }
        first.clear();
        assert!(!first.mount_point(&staying).exists() && staying.exists());
    }

    #[test]
    fn two_disks_never_share_a_mount_point() {
        let shared = tempfile::tempdir().expect("temp dir");
        let mounts = NodeMounts::for_node(shared.path(), "n1");
        mounts.mount(&device(shared.path(), "a/b")).expect("mounted");
        let failure = mounts.mount(&device(shared.path(), "a-b")).expect_err("taken");
        assert_eq!(failure.code, win32::ERROR_ALREADY_EXISTS);
    }

    #[test]
    fn path_on_a_disk_resolves_only_where_that_is_mounted() {
        let shared = tempfile::tempdir().expect("temp dir");
        let [owner, other] = ["n1", "n2"].map(|node| NodeMounts::for_node(shared.path(), node));
        let disk = device(shared.path(), "files");
        owner.mount(&disk).expect("mounted");
        owner.register_device("disk", &disk).expect("registered");
        let mounted = owner.folder().join("files/docs");
        assert_eq!(owner.resolve(&disk.join("docs")), Ok(mounted.clone()));
        assert_eq!(owner.resolve(&mounted), Ok(mounted));
        assert_eq!(
            other.resolve(&disk.join("docs")).map_err(|failure| failure.code.get()),
            Err(win32::ERROR_NOT_READY)
        );
        assert_eq!(other.resolve(shared.path()), Ok(shared.path().to_owned()));
        owner.unregister_device("disk");
        assert_eq!(other.resolve(&disk), Ok(disk));
    }

    #[test]
    fn path_is_found_in_a_command_line() {
        for (text, expected) in [
            ("/srv/d 1", true),
            ("--data=/srv/d 1/base", true),
            ("date >>'/srv/d 1'/log", true),
            ("/srv/d 10 /srv/d 1.old", false),
            ("/backup/srv/d 1", false),
        ] {
            assert_eq!(contains_path(text, "/srv/d 1"), expected, "{text}");
        }
    }
}
