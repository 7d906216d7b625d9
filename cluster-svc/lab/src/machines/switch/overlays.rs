//! The mounts that give one node files of its own.
//!
//! An overlay shows this computer's files, and keeps the node's changes in another folder. What all
//! nodes must share is mounted over it again. All of this exists only in the node's mount namespace,
//! so every function here must run on the node's thread.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use rustix::fs::{Mode, OFlags, StatVfsMountFlags};
use wolfden_os::{extras, private_files};

/// Where Linux prepares a change to an overlay, below the node's folder.
const WORK_FOLDER: &str = ".overlays";
const NONE: Option<&str> = None;

/// The device and the inode of a file.
pub(super) type FileId = (u64, u64);

#[derive(Default)]
pub(super) struct Overlays {
    /// By mount point.
    overlays: BTreeMap<PathBuf, Overlay>,
    /// The files of this computer that are mounted over the overlays.
    bound: BTreeMap<PathBuf, FileId>,
}

struct Overlay {
    /// This computer's folder.
    below: OwnedFd,
    /// The overlay is mounted twice, one over the other. This is the root of the hidden one.
    root: OwnedFd,
    /// The folders above a shared one. They are mount points in the hidden mount, which keeps them from
    /// being renamed. An overlay cannot do that, so `mv` would copy and then empty the shared folder.
    pins: BTreeSet<PathBuf>,
    /// The mount points that it has covered. They are mounted over it again.
    mounts: Vec<PathBuf>,
}

impl Overlays {
    /// Covers those of the `folders` that no other covers, outer ones first. `layers` will have the
    /// changes under their absolute paths. Returns the folders that stay shared, with the reasons.
    pub(super) fn cover(
        &mut self,
        folders: &[PathBuf],
        layers: &Path,
    ) -> io::Result<Vec<(PathBuf, io::Error)>> {
        private_files::create_dir(layers)?;
        // An overlay may hide the node's folder.
        let node_dir = open(layers.parent().unwrap_or(layers))?;
        let layers = path_of(&node_dir).join(layers.file_name().unwrap_or_default());
        let mount_points = extras::mount_points();

        let mut failures = Vec::new();
        for (index, folder) in folders.iter().enumerate() {
            if self.find(folder).is_some() {
                continue;
            }
            let upper = layers.join(folder.strip_prefix("/").unwrap_or(folder));
            let work = path_of(&node_dir).join(WORK_FOLDER).join(index.to_string());
            match Overlay::mount(folder, &upper, &work, &mount_points) {
                Ok(overlay) => drop(self.overlays.insert(folder.clone(), overlay)),
                Err(error) => failures.push((folder.clone(), error)),
            }
        }
        Ok(failures)
    }

    /// Removes the overlays in `folder`. Running programs keep the files that they have opened.
    pub(super) fn uncover(&mut self, folder: &Path) {
        self.unbind(|path, _| path.starts_with(folder));
        let inside = self.overlays.extract_if(.., |point, _| point.starts_with(folder));
        for (_, overlay) in inside.collect::<Vec<_>>().iter().rev() {
            overlay.unmount();
        }
    }

    /// Whether the node sees this computer's file at `path`, which is the one with this `id`.
    pub(super) fn shows(&self, path: &Path, id: FileId) -> bool {
        self.find(path).is_none() || id_of(path).is_ok_and(|seen| seen == id)
    }

    /// Shows this computer's files as they are now. The node sees the `shared` ones themselves.
    pub(super) fn update(&mut self, shared: &BTreeMap<PathBuf, FileId>) -> io::Result<()> {
        self.unbind(|path, id| shared.get(path) != Some(&id));
        // This drops what an overlay remembers of the files below it, unless they are in use.
        for overlay in self.overlays.values() {
            let _ = mount(NONE, &path_of(&overlay.root), NONE, MsFlags::MS_REMOUNT, NONE);
        }

        let mut result = Ok(());
        for (path, id) in shared {
            let Some((point, overlay)) = self.find(path) else { continue };
            if !self.bound.contains_key(path) {
                match overlay.bind_through(point, path) {
                    Ok(()) => drop(self.bound.insert(path.clone(), *id)),
                    Err(error) => result = Err(error),
                }
            }
        }
        for (point, overlay) in &mut self.overlays {
            let paths = self.bound.keys().chain(&overlay.mounts).filter(|path| path.is_dir());
            let above = paths
                .flat_map(|path| path.strip_prefix(point))
                .flat_map(|path| path.ancestors().skip(1));
            let above = above.filter(|path| !path.is_empty()).map(Path::to_owned).collect();
            overlay.pin(&above);
        }
        result
    }

    fn unbind(&mut self, is_meant: impl Fn(&Path, FileId) -> bool) {
        for (path, _) in self.bound.extract_if(.., |path, id| is_meant(path, *id)) {
            // It has gone already if the node has deleted a folder above it.
            let _ = umount2(&path, MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW);
            // The folders above it may have been replaced too.
            for (_, overlay) in
                self.overlays.iter_mut().filter(|(point, _)| path.starts_with(point))
            {
                overlay.pin(&BTreeSet::new());
            }
        }
    }

    /// The overlay that has `path`.
    fn find(&self, path: &Path) -> Option<(&PathBuf, &Overlay)> {
        let nearest = self.overlays.iter().rfind(|(point, _)| path.starts_with(point));
        nearest.filter(|(_, overlay)| !overlay.mounts.iter().any(|point| path.starts_with(point)))
    }
}

impl Overlay {
    fn mount(point: &Path, upper: &Path, work: &Path, others: &[PathBuf]) -> io::Result<Overlay> {
        let below = open(point)?;
        fs::create_dir_all(upper)?;
        fs::create_dir_all(work)?;
        // The overlay's root gets these. Only root can give a folder away.
        let original = fs::metadata(point)?;
        let _ = chown(upper, Some(original.uid()), Some(original.gid()));
        fs::set_permissions(upper, original.permissions())?;

        // Descriptors need no escapes in the options.
        let folders = [&below, &open(upper)?, &open(work)?];
        let [lower, upper, work] = folders.map(|folder| path_of(folder).display().to_string());
        let options =
            format!("lowerdir={lower},upperdir={upper},workdir={work},userxattr,index=off");
        mount(Some("overlay"), point, Some("overlay"), MsFlags::empty(), Some(options.as_str()))?;

        let mut overlay =
            Overlay { below, root: open(point)?, pins: BTreeSet::new(), mounts: Vec::new() };
        let mut inner: Vec<&PathBuf> =
            others.iter().filter(|other| other.starts_with(point) && *other != point).collect();
        inner.sort();
        inner.dedup_by(|later, earlier| later.starts_with(earlier));
        let finish = || {
            // Linux falls back to this if it cannot use the work folder.
            if rustix::fs::statvfs(point)?.f_flag.contains(StatVfsMountFlags::RDONLY) {
                return Err(io::ErrorKind::ReadOnlyFilesystem.into());
            }
            mount(Some(point), point, NONE, MsFlags::MS_BIND, NONE)?;
            inner.iter().try_for_each(|path| overlay.bind_through(point, path))
        };
        if let Err(error) = finish() {
            overlay.unmount();
            return Err(error);
        }
        overlay.mounts = inner.into_iter().cloned().collect();
        Ok(overlay)
    }

    fn unmount(&self) {
        // This goes for the topmost mount. Both have gone already if the mount point was deleted.
        for _ in 0..2 {
            let _ = umount2(&path_of(&self.root), MntFlags::MNT_DETACH);
        }
    }

    /// `folders` are relative to the root.
    fn pin(&mut self, folders: &BTreeSet<PathBuf>) {
        let root = path_of(&self.root);
        for folder in self.pins.extract_if(.., |folder| !folders.contains(folder)) {
            // It has gone already with an outer one.
            let _ = umount2(&root.join(folder), MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW);
        }
        for folder in folders - &self.pins {
            let path = root.join(&folder);
            if mount(Some(&path), &path, NONE, MsFlags::MS_BIND, NONE).is_ok() {
                self.pins.insert(folder);
            }
        }
    }

    fn bind_through(&self, point: &Path, path: &Path) -> io::Result<()> {
        let source = path_of(&self.below).join(path.strip_prefix(point).unwrap_or(path));
        Ok(mount(Some(&source), path, NONE, MsFlags::MS_BIND | MsFlags::MS_REC, NONE)?)
    }
}

pub(super) fn id_of(path: &Path) -> io::Result<FileId> {
    fs::metadata(path).map(|found| (found.dev(), found.ino()))
}

fn open(folder: &Path) -> io::Result<OwnedFd> {
    Ok(rustix::fs::open(folder, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?)
}

/// A path that leads to an open folder, whatever has been mounted over it.
fn path_of(folder: &OwnedFd) -> PathBuf {
    format!("/proc/thread-self/fd/{}", folder.as_raw_fd()).into()
}
