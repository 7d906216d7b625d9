//! Finds, damages and restores an application's files.
//!
//! Nothing outside the test's folders may change. So symbolic links are never followed, and a file
//! is replaced instead of overwritten, because it may be a hard link.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, fchown, lchown, symlink};
use std::path::{Path, PathBuf};

use walkdir::{DirEntry, WalkDir};
use wolfden_os::node_paths::{RESERVATION_FOLDER, SIGNATURE_FILE};

/// What the cluster itself stores on a disk.
pub const DISK_METADATA: [&str; 2] = [RESERVATION_FOLDER, SIGNATURE_FILE];

/// An application with more data than this gets no [`Backup`].
const MAX_BACKUP_BYTES: u64 = 256 << 20;

/// The folders whose files may be damaged, as canonical paths.
pub struct Sandbox(Vec<PathBuf>);

/// A regular file as it once was.
#[derive(Clone, PartialEq, Eq)]
pub struct SavedFile {
    pub content: Vec<u8>,
    permissions: fs::Permissions,
    user: u32,
    group: u32,
}

/// The files of an application that is offline.
#[derive(Default)]
pub struct Backup {
    files: BTreeMap<PathBuf, SavedFile>,
    folders: BTreeMap<PathBuf, Metadata>,
    /// The target of each symbolic link.
    links: BTreeMap<PathBuf, PathBuf>,
}

impl SavedFile {
    pub fn read(path: &Path) -> Option<SavedFile> {
        let metadata = fs::symlink_metadata(path)
            .ok()
            .filter(|metadata| metadata.is_file() && metadata.len() <= MAX_BACKUP_BYTES)?;
        Some(SavedFile {
            content: fs::read(path).ok()?,
            permissions: metadata.permissions(),
            user: metadata.uid(),
            group: metadata.gid(),
        })
    }
}

impl Sandbox {
    pub fn new(folders: &[PathBuf]) -> Sandbox {
        Sandbox(
            folders
                .iter()
                .filter(|folder| !folder.is_symlink())
                .filter_map(|folder| folder.canonicalize().ok())
                .collect(),
        )
    }

    /// Everything but folders and symbolic links.
    pub fn list(&self) -> BTreeMap<PathBuf, Metadata> {
        let mut entries = self.entries();
        entries.retain(|_, metadata| !metadata.is_dir() && !metadata.is_symlink());
        entries
    }

    fn total_bytes(&self) -> u64 {
        self.list().values().map(Metadata::len).sum()
    }

    fn entries(&self) -> BTreeMap<PathBuf, Metadata> {
        let is_application_data =
            |entry: &DirEntry| !DISK_METADATA.iter().any(|name| entry.file_name() == *name);
        let walk = |folder| {
            WalkDir::new(folder)
                .follow_root_links(false)
                .same_file_system(true)
                .into_iter()
                .filter_entry(is_application_data)
        };
        self.0
            .iter()
            .flat_map(walk)
            .flatten()
            .filter_map(|entry| Some((entry.path().to_owned(), entry.metadata().ok()?)))
            .collect()
    }

    /// Does nothing if the file is gone, or its path no longer leads into the sandbox.
    pub fn remove(&self, path: &Path) -> io::Result<()> {
        if !self.contains(path) {
            return Ok(());
        }
        match fs::remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    /// Writes a file with the owner and permissions of `original`. Does nothing unless its folder
    /// is in the sandbox.
    pub fn replace(&self, path: &Path, original: &SavedFile, content: &[u8]) -> io::Result<()> {
        if !self.contains(path) {
            return Ok(());
        }

        // The application may write the file at the same time.
        let draft = path.with_file_name(".wolfden-draft");
        let mut file = File::create_new(&draft)?;
        file.write_all(content)?;
        fchown(&file, Some(original.user), Some(original.group))?;
        file.set_permissions(original.permissions.clone())?;
        fs::rename(draft, path)
    }

    /// Returns `None` if there is too much data, or a file cannot be read.
    pub fn back_up(&self) -> Option<Backup> {
        if self.total_bytes() > MAX_BACKUP_BYTES {
            return None;
        }

        let mut backup = Backup::default();
        for (path, metadata) in self.entries() {
            if metadata.is_dir() {
                backup.folders.insert(path, metadata);
            } else if metadata.is_symlink() {
                backup.links.insert(path.clone(), fs::read_link(path).ok()?);
            } else if metadata.is_file() {
                backup.files.insert(path.clone(), SavedFile::read(&path)?);
            }
        }
        Some(backup)
    }

    pub fn restore(&self, backup: &Backup) -> io::Result<()> {
        // In reverse order, the contents of a folder come before the folder.
        for (path, metadata) in self.entries().into_iter().rev() {
            if metadata.is_file() && !backup.files.contains_key(&path) {
                self.remove(&path)?;
            } else if metadata.is_dir()
                && !backup.folders.contains_key(&path)
                && self.contains(&path)
            {
                fs::remove_dir_all(&path)?;
            }
        }

        for (path, metadata) in &backup.folders {
            if (self.contains(path) || self.0.contains(path)) && !path.is_symlink() {
                fs::create_dir_all(path)?;
                lchown(path, Some(metadata.uid()), Some(metadata.gid()))?;
                fs::set_permissions(path, metadata.permissions())?;
            }
        }
        for (path, target) in &backup.links {
            if self.contains(path) && fs::symlink_metadata(path).is_err() {
                symlink(target, path)?;
            }
        }
        for (path, file) in &backup.files {
            if SavedFile::read(path).as_ref() != Some(file) {
                self.replace(path, file, &file.content)?;
            }
        }
        Ok(())
    }

    fn contains(&self, path: &Path) -> bool {
        let parent = path.parent().and_then(|parent| parent.canonicalize().ok());
        parent.is_some_and(|parent| self.0.iter().any(|folder| parent.starts_with(folder)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_do_not_carry_damage_out_of_the_sandbox() -> io::Result<()> {
        let (inside, outside) = (tempfile::tempdir()?, tempfile::tempdir()?);
        let inside = inside.path().canonicalize()?;
        let precious = outside.path().join("precious");
        fs::write(&precious, "keep")?;
        symlink(outside.path(), inside.join("folder"))?;
        symlink(&precious, inside.join("soft"))?;
        fs::hard_link(&precious, inside.join("hard"))?;
        let sandbox = Sandbox::new(std::slice::from_ref(&inside));
        assert_eq!(Vec::from_iter(sandbox.list().into_keys()), [inside.join("hard")]);

        let backup = sandbox.back_up().expect("the files are small");
        let original = SavedFile::read(&precious).expect("a regular file");
        for path in ["folder/precious", "soft", "hard"].map(|name| inside.join(name)) {
            sandbox.replace(&path, &original, b"")?;
            sandbox.remove(&path)?;
            assert_eq!(fs::read_to_string(&precious)?, "keep");
        }
        assert!(sandbox.list().is_empty());
        sandbox.restore(&backup)?;
        assert_eq!(fs::read_to_string(inside.join("hard"))?, "keep");
        Ok(())
    }
}
