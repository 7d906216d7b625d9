//! The folders of one case: a common folder, the disks, and each node's temporary folder.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use wolfden_os::node_folders::NodeFolders;
use wolfden_os::node_paths::{self, NodePaths};
use wolfden_os::searchable_dirs;
use wolfden_project::sandbox::{Backup, Sandbox};

/// The library's programs may run under other accounts.
const FOLDER_MODE: u32 = 0o755;

/// Clones share the disks and their owner.
#[derive(Clone)]
pub(super) struct Folders {
    root: PathBuf,
    role: Arc<Mutex<Role>>,
}

/// What moves from node to node with the resources.
struct Role {
    owner: u32,
    /// The folder that holds each disk's contents, by the name of the disk.
    devices: BTreeMap<String, PathBuf>,
}

/// The contents of the disks and of the common folder, which later cases begin with.
pub(super) struct PreparedFolders {
    disks: Vec<String>,
    backup: Backup,
}

/// The name of the disk that a resource depends on.
pub(super) fn provider_disk(resource: u128) -> String {
    format!("data{resource}")
}

pub(super) fn node_name(node: u32) -> String {
    format!("n{node}")
}

impl Folders {
    /// The first node starts as the owner.
    pub(super) fn create(root: &Path) -> io::Result<Folders> {
        let role = Role { owner: 1, devices: BTreeMap::new() };
        let folders = Folders { root: root.to_owned(), role: Arc::new(Mutex::new(role)) };
        searchable_dirs::create(&folders.common(), FOLDER_MODE)?;
        folders.node(1).reset_temp_dir()?;
        folders.move_to(1)?;
        Ok(folders)
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    /// `{dir}`: all nodes can always reach it, like a file share.
    pub(super) fn common(&self) -> PathBuf {
        self.root.join("files")
    }

    /// Another name for the root, with a space in it. If a program splits a path at that space,
    /// both parts still lead into the case's folders.
    pub(super) fn root_with_space(&self) -> io::Result<PathBuf> {
        let link = self.root.join("a space");
        node_paths::replace_link(&link, &self.root)?;
        Ok(link)
    }

    /// `{temp}`: a link to the temporary folder of the node that is being called.
    pub(super) fn temp(&self) -> PathBuf {
        self.root.join("temp")
    }

    pub(super) fn shared(&self) -> PathBuf {
        self.root.join("shared")
    }

    pub(super) fn node(&self, node: u32) -> NodePaths {
        NodePaths::new(&self.shared(), &node_name(node))
    }

    /// A node's working folder and home.
    fn own_folders(&self, node: u32) -> NodeFolders {
        NodeFolders::new(&self.root.join(node_name(node)))
    }

    /// A node's working folder and home, for a monitor that is about to start. Relative paths find
    /// what is in [`Folders::common`] now, such as the files that `--before` has made, and never the
    /// files of the user's project, which a library under test might damage.
    pub(super) fn prepare_node(&self, node: u32) -> io::Result<NodeFolders> {
        let folders = self.own_folders(node);
        searchable_dirs::create(&folders.work_dir(), FOLDER_MODE)?;
        for entry in std::fs::read_dir(self.common())? {
            let entry = entry?;
            let link = folders.work_dir().join(entry.file_name());
            if link.symlink_metadata().is_err() {
                node_paths::replace_link(&link, &entry.path())?;
            }
        }
        Ok(folders)
    }

    /// `{disk:NAME}`. The disk is created on first use.
    pub(super) fn disk(&self, name: &str) -> io::Result<PathBuf> {
        if !self.role().devices.contains_key(name) {
            self.add_disk(name, self.root.join("disks").join(name))?;
        }
        Ok(node_paths::volume(&self.shared(), name))
    }

    pub(super) fn add_disk(&self, name: &str, device: PathBuf) -> io::Result<()> {
        searchable_dirs::create(&device, FOLDER_MODE)?;
        let mut role = self.role();
        self.node(role.owner).mount(name, &device)?;
        role.devices.insert(name.to_owned(), device);
        Ok(())
    }

    /// Makes a node the owner of all disks.
    pub(super) fn move_to(&self, node: u32) -> io::Result<()> {
        let mut role = self.role();
        for (name, device) in &role.devices {
            self.node(node).mount(name, device)?;
            if role.owner != node {
                self.node(role.owner).unmount(name)?;
            }
        }
        role.owner = node;
        node_paths::replace_link(&self.temp(), &self.node(node).temp_dir())
    }

    /// Shows the paths as a passive node would see them, until the next [`Folders::move_to`].
    pub(super) fn show_as_passive(&self, node: u32) -> io::Result<()> {
        let role = self.role();
        for name in role.devices.keys() {
            self.node(role.owner).unmount(name)?;
        }
        node_paths::replace_link(&self.temp(), &self.node(node).temp_dir())
    }

    /// The folders in which an application on the first node may keep files. Nothing outside them
    /// is ever damaged.
    pub(super) fn application_folders(&self) -> Vec<PathBuf> {
        let own = [self.common(), self.node(1).temp_dir(), self.own_folders(1).work_dir()];
        own.into_iter().chain(self.devices()).collect()
    }

    /// The folders that hold the contents of the disks.
    pub(super) fn devices(&self) -> Vec<PathBuf> {
        self.role().devices.values().cloned().collect()
    }

    /// The folders whose contents survive the loss of a node.
    fn persistent(&self) -> Sandbox {
        let mut folders = vec![self.common()];
        folders.extend(self.devices());
        Sandbox::new(&folders)
    }

    /// Returns `None` if the contents cannot be copied.
    pub(super) fn save(&self) -> Option<PreparedFolders> {
        let disks = self.role().devices.keys().cloned().collect();
        Some(PreparedFolders { disks, backup: self.persistent().back_up()? })
    }

    pub(super) fn fill(&self, prepared: &PreparedFolders) -> io::Result<()> {
        for name in &prepared.disks {
            self.disk(name)?;
        }
        self.persistent().restore(&prepared.backup)
    }

    /// Whether every path in `text` stays inside the case's folders, however a program splits the
    /// text into words.
    pub(super) fn contain_paths_in(&self, text: &str) -> bool {
        let mut words =
            text.split(|letter: char| letter.is_whitespace() || "=:;,\"'".contains(letter));
        words.all(|word| {
            // A path may follow an option directly, as in `-d/srv`, or begin with a variable.
            let may_be_absolute = word.starts_with(['/', '\\', '~', '$', '%'])
                || (word.starts_with('-') && word.contains('/'));
            let is_below_root =
                Path::new(word).parent().is_some_and(|parent| parent.starts_with(&self.root));
            !word.contains("..") && (is_below_root || !may_be_absolute)
        })
    }

    fn role(&self) -> MutexGuard<'_, Role> {
        self.role.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
