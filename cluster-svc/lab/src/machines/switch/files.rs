//! Decides which files are each node's own, and which all nodes share.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use walkdir::WalkDir;

use super::lock;
use super::namespaces::Namespaces;
use super::overlays::{FileId, Overlays, id_of};
use crate::machines::protocol::{FILES_FOLDER, Folders, Notice};

/// How many of a node's own files are compared with the project's.
const MAX_COMPARED_FILES: usize = 1000;

pub(super) struct Files {
    folders: Folders,
    nodes: BTreeMap<u16, Node>,
}

struct Node {
    name: String,
    namespaces: Namespaces,
    overlays: Arc<Mutex<Overlays>>,
    /// The folder with its changes.
    layers: PathBuf,
}

impl Files {
    pub(super) fn new(mut folders: Folders) -> Files {
        let resolve = |paths: &BTreeSet<PathBuf>| -> BTreeSet<PathBuf> {
            paths.iter().flat_map(|path| path.canonicalize()).collect()
        };
        let shared = resolve(&folders.shared);
        folders.private = resolve(&folders.private);
        folders.private.retain(|folder| {
            folder.parent().is_some() && !shared.iter().any(|other| folder.starts_with(other))
        });
        Files { folders, nodes: BTreeMap::new() }
    }

    /// Prepares for a program that starts on a node.
    pub(super) fn enter(&mut self, number: u16, name: &str, at: Namespaces) -> io::Result<()> {
        if self.folders.private.is_empty() {
            return Ok(());
        }
        // A node that was evicted has lost its folder, and another may have its number.
        let layers = self.folders.lab.join(name).join(FILES_FOLDER);
        if !self.nodes.get(&number).is_some_and(|node| node.name == name && layers.exists()) {
            if let Some(former) = self.nodes.remove(&number) {
                former.uncover("/".into())?;
            }
            let overlays = Arc::default();
            let node = Node { name: name.to_owned(), namespaces: at, overlays, layers };
            let private: Vec<PathBuf> = self.folders.private.iter().cloned().collect();
            let layers = node.layers.clone();
            for (folder, error) in node.run(move |overlays| overlays.cover(&private, &layers))? {
                report_shared(&folder, &describe_refusal(&folder, &error));
            }
            self.nodes.insert(number, node);
        }

        let shared = self.shared();
        let lab = self.folders.lab.canonicalize()?;
        self.nodes[&number].show(shared, &lab, id_of(&lab)?)
    }

    /// Makes every node see this computer's file or folder from now on.
    pub(super) fn share(&mut self, path: &Path) -> io::Result<()> {
        let (resolved, id) = (path.canonicalize()?, id_of(path)?);
        self.folders.shared.insert(path.to_owned());
        for folder in self.folders.private.extract_if(.., |folder| folder.starts_with(&resolved)) {
            report_shared(&folder, &format!("{} is a disk or a witness", path.display()));
            self.nodes.values().try_for_each(|node| node.uncover(folder.clone()))?;
        }

        for node in self.nodes.values() {
            let path = resolved.clone();
            if !node.run(move |overlays| Ok(overlays.shows(&path, id)))? {
                node.show(self.shared(), &resolved, id)?;
            }
        }
        Ok(())
    }

    /// Makes the nodes see this computer's files as they are now.
    pub(super) fn show_edits(&self) {
        if self.nodes.is_empty() {
            return;
        }
        // Otherwise a node would create its own after `make clean`. It fails if the folder exists.
        self.folders.stated.iter().for_each(|folder| drop(fs::create_dir(folder)));
        let shared = Arc::new(self.shared());
        for node in self.nodes.values() {
            let shared = Arc::clone(&shared);
            // Whoever needs one of the files gets the error from `share`.
            let _ = node.run(move |overlays| overlays.update(&shared));
        }
    }

    /// Tells the user of edits in the project that a node does not see, because it has changed the
    /// file itself, and of a node's files that a shared folder hides.
    pub(super) fn report_hidden_edits(&self) {
        for folder in self.folders.shared.iter().flat_map(|path| path.canonicalize()) {
            for node in self.nodes.values() {
                let own = node.own_path(&folder);
                if fs::read_dir(&own).is_ok_and(|mut entries| entries.next().is_some()) {
                    Notice::Remark(format!(
                        "{} wrote to {} before that was shared. Those files are in {}",
                        node.name,
                        folder.display(),
                        own.display()
                    ))
                    .send();
                }
            }
        }

        let Ok(project) = self.folders.project.canonicalize() else { return };
        for node in self.nodes.values() {
            let root = node.own_path(&project);
            for entry in WalkDir::new(&root).into_iter().flatten().take(MAX_COMPARED_FILES) {
                let original = project.join(entry.path().strip_prefix(&root).unwrap_or(&root));
                let (Ok(own), Ok(edited)) = (entry.metadata(), original.metadata()) else {
                    continue;
                };
                let is_newer =
                    (edited.mtime(), edited.mtime_nsec()) > (own.ctime(), own.ctime_nsec());
                if edited.is_file() && is_newer {
                    Notice::Remark(format!(
                        "{} does not see the edit of {}, because it has changed or deleted that \
                         file. To undo that, stop the lab and delete {}",
                        node.name,
                        original.display(),
                        entry.path().display()
                    ))
                    .send();
                }
            }
        }
    }

    /// What the nodes must see past their overlays. No path is inside another.
    fn shared(&self) -> BTreeMap<PathBuf, FileId> {
        // A Unix socket cannot be reached through an overlay. A row ends with its path.
        let table = fs::read_to_string("/proc/thread-self/net/unix").unwrap_or_default();
        let sockets = table.lines().filter_map(|row| Some(Path::new(&row[row.find(" /")? + 1..])));
        let sockets = sockets.collect::<BTreeSet<&Path>>().into_iter().filter(|path| {
            self.folders.private.iter().any(|folder| path.starts_with(folder))
                && path.metadata().is_ok_and(|found| found.file_type().is_socket())
        });

        let paths = self.folders.shared.iter().map(PathBuf::as_path).chain(sockets);
        let mut paths: Vec<PathBuf> = paths.flat_map(Path::canonicalize).collect();
        paths.sort();
        paths.dedup_by(|later, earlier| later.starts_with(earlier));
        paths.into_iter().flat_map(|path| id_of(&path).map(|id| (path, id))).collect()
    }
}

impl Node {
    fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut Overlays) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let overlays = Arc::clone(&self.overlays);
        self.namespaces.run(move |_| job(&mut lock(&overlays)))
    }

    /// Updates the overlays, and checks that the node then sees this computer's file at `path`.
    fn show(&self, shared: BTreeMap<PathBuf, FileId>, path: &Path, id: FileId) -> io::Result<()> {
        let (name, own_path, path) = (self.name.clone(), self.own_path(path), path.to_owned());
        self.run(move |overlays| {
            let result = overlays.update(&shared);
            if overlays.shows(&path, id) {
                return Ok(());
            }
            let reason = result.err().map(|error| format!(" ({error})")).unwrap_or_default();
            let advice = match own_path.ancestors().find(|part| part.symlink_metadata().is_ok()) {
                Some(own) if !own.is_dir() => format!("stop the lab, and delete {}", own.display()),
                Some(_) | None => "restart the lab if it is on a new mount".to_owned(),
            };
            Err(io::Error::other(format!(
                "{name} does not see {}{reason}; {advice}",
                path.display()
            )))
        })
    }

    fn uncover(&self, folder: PathBuf) -> io::Result<()> {
        self.run(move |overlays| {
            overlays.uncover(&folder);
            Ok(())
        })
    }

    /// Where the node's own version of a file is kept.
    fn own_path(&self, path: &Path) -> PathBuf {
        self.layers.join(path.strip_prefix("/").unwrap_or(path))
    }
}

fn report_shared(folder: &Path, reason: &str) {
    Notice::SharedFolder(format!("the nodes share {}, because {reason}", folder.display())).send();
}

fn describe_refusal(folder: &Path, error: &io::Error) -> String {
    let is_root = rustix::process::geteuid().is_root();
    let mount_points = wolfden_os::extras::mount_points();
    match mount_points.iter().find(|point| point.starts_with(folder) && *point != folder) {
        Some(point) if !is_root => {
            format!("only root can cover the mount point {}", point.display())
        }
        Some(_) | None => format!(
            "Linux cannot keep changes to it in the lab's folder: {error}. Choose a folder on a \
             local disk with --dir"
        ),
    }
}
