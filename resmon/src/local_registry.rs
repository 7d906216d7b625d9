//! A node's own registry, as registry checkpoints see it.
//!
//! A resource may keep application settings outside the cluster registry and ask for a *registry
//! checkpoint*: the key then travels with the resource (reference 06.7). On Windows that key is in
//! the node's own registry. Here a node has two:
//!
//! - The Wine prefix's registry, for Windows programs. The session keeper reads and writes it
//!   ([`SessionClient`]).
//! - The file `local-registry.reg` of the node's directory, where people and native applications
//!   can read and write keys, as `[HKEY_LOCAL_MACHINE\...]`. A [`FileWatch`] notices changes.
//!   A file that cannot be parsed is reported and left untouched.
//!
//! Wine's registry is searched first. The text of a key found there ends with [`WINE_MARK`], so
//! that the key is also restored to Wine's registry.
#![forbid(unsafe_code)]

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clusreg::{FileTime, Hive, reg_text};
use wolfden_api::registry::Batch;

use crate::platform::private_file;
use crate::wine_session::{KeyValues, SessionClient};

/// The name of the file.
pub const FILE_NAME: &str = "local-registry.reg";

/// The comment that marks a checkpoint's key as belonging in the Wine prefix's registry.
pub const WINE_MARK: &str = "; registry: Wine";

/// The run directory, in the node's directory.
const RUN_DIR: &str = "run";

/// Key prefixes in the file, each with the prefix that the `.reg` parser requires instead.
const KEY_PREFIXES: [(&str, &str); 4] = [
    ("[HKEY_LOCAL_MACHINE\\", "[HKEY_LOCAL_MACHINE\\Cluster\\"),
    ("[-HKEY_LOCAL_MACHINE\\", "[-HKEY_LOCAL_MACHINE\\Cluster\\"),
    ("[HKLM\\", "[HKEY_LOCAL_MACHINE\\Cluster\\"),
    ("[-HKLM\\", "[-HKEY_LOCAL_MACHINE\\Cluster\\"),
];

/// The registry of one node.
#[derive(Clone, Debug)]
pub struct LocalRegistry {
    file: PathBuf,
    wine: SessionClient,
}

impl LocalRegistry {
    /// The local registry of the node with this directory.
    #[must_use]
    pub fn for_node(directory: &Path) -> LocalRegistry {
        LocalRegistry {
            file: directory.join(FILE_NAME),
            wine: SessionClient::new(&directory.join(RUN_DIR)),
        }
    }

    /// The key and its subtree as text, for a new checkpoint; `None` if the key does not exist.
    /// Starts the node's Wine session if it has a prefix.
    ///
    /// # Errors
    /// When the file cannot be read or parsed, or Wine cannot be asked for a key that the file
    /// lacks.
    pub fn export_key(&self, key: &str) -> io::Result<Option<String>> {
        let started = if self.wine.has_prefix() { self.wine.start() } else { Ok(false) };
        match self.export_again(key, "")? {
            Some(text) => Ok(Some(text)),
            None => started.map(|_| None),
        }
    }

    /// Like [`LocalRegistry::export_key`], for an existing checkpoint with the content `saved`.
    /// Does not start Wine, because no Windows program can have changed the key while Wine is not
    /// running.
    pub(crate) fn export_again(&self, key: &str, saved: &str) -> io::Result<Option<String>> {
        let is_from_wine = has_wine_mark(saved);
        let tree = self.wine.read(key, is_from_wine)?.unwrap_or_default();
        if !tree.is_empty() {
            return Ok(Some(format!(
                "{}{WINE_MARK}\r\n",
                to_local_keys(&reg_text::export(&to_hive(tree)?, key))
            )));
        }
        if is_from_wine {
            return Ok(None);
        }

        let _lock = self.lock()?;
        let hive = self.load()?;
        Ok(hive.key(key).map(|_| to_local_keys(&reg_text::export(&hive, key))))
    }

    /// Restores a saved key, replacing its current content. Starts the node's Wine session for a
    /// key that came from Wine's registry. A monitor under Wine restores every key to Wine's
    /// registry, since its libraries see no other.
    ///
    /// # Errors
    /// When the file or the text cannot be parsed, or the registry cannot be written.
    pub fn restore(&self, key: &str, text: &str) -> io::Result<()> {
        // A document may name a key without its content.
        if text.trim().is_empty() {
            return Ok(());
        }

        let batch = reg_text::import(&to_cluster_keys(text))
            .map_err(|error| invalid_data(format!("the checkpoint cannot be parsed: {error}")))?;
        if cfg!(windows) || has_wine_mark(text) {
            return self.wine.restore(key, to_tree(&batch, key)?);
        }

        let _lock = self.lock()?;
        let mut hive = self.load()?;
        if hive.key(key).is_some() {
            hive.apply(&Batch::at("").delete_tree(key), FileTime(0))
                .map_err(|error| invalid_data(error.to_string()))?;
        }
        hive.apply(&batch, FileTime(0)).map_err(|error| invalid_data(error.to_string()))?;

        let temp_path = self.file.with_extension("new");
        let mut file = private_file().write(true).create(true).truncate(true).open(&temp_path)?;
        file.write_all(to_local_keys(&reg_text::export(&hive, "")).as_bytes())?;
        std::fs::rename(&temp_path, &self.file)
    }

    /// Under Wine, waits until `HKLM\Cluster` and the names that resolve are current. Native
    /// libraries see neither.
    pub(crate) fn sync(&self) -> io::Result<()> {
        if cfg!(windows) { self.wine.sync().map(drop) } else { Ok(()) }
    }

    fn load(&self) -> io::Result<Hive> {
        let mut hive = Hive::new();
        let invalid_data = |reason: String| {
            invalid_data(format!("{}: {reason}; fix the file", self.file.display()))
        };
        let text = match wolfden_text::read(&self.file, clusreg::limits::MAX_REG_TEXT_BYTES) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(hive),
            Err(error) if error.raw_os_error().is_some() => return Err(error),
            Err(error) => return Err(invalid_data(error.to_string())),
        };

        let batch = reg_text::import(&to_cluster_keys(&text))
            .map_err(|error| invalid_data(error.to_string()))?;
        hive.apply(&batch, FileTime(0)).map_err(|error| invalid_data(error.to_string()))?;
        Ok(hive)
    }

    /// Locks the file, which a node's monitors and service share, until the result is dropped.
    fn lock(&self) -> io::Result<File> {
        let lock = self.file.with_extension("lock");
        let file = private_file().write(true).create(true).truncate(true).open(lock)?;
        file.lock()?;
        Ok(file)
    }
}

/// Notices changes to a node's file, so that its checkpoints can be saved.
#[derive(Debug)]
pub struct FileWatch {
    file: PathBuf,
    /// Modification times are too coarse to show every change, and the file is small.
    content: Vec<u8>,
}

impl FileWatch {
    /// Watches the file of the node with this directory.
    #[must_use]
    pub fn for_node(directory: &Path) -> FileWatch {
        FileWatch { file: directory.join(FILE_NAME), content: Vec::new() }
    }

    /// Whether the file has changed since the last call. A missing file counts as empty.
    pub fn take_change(&mut self) -> bool {
        let content = std::fs::read(&self.file).unwrap_or_default();
        let has_changed = content != self.content;
        self.content = content;
        has_changed
    }
}

fn invalid_data(reason: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

fn has_wine_mark(text: &str) -> bool {
    text.lines().any(|line| line.trim() == WINE_MARK)
}

fn to_hive(tree: Vec<KeyValues>) -> io::Result<Hive> {
    let mut batch = Batch::at("");
    for KeyValues { path, values } in tree {
        batch = batch.create_key(path);
        for (name, value) in values {
            batch = batch.set_value(name, value);
        }
    }
    apply_to_empty_hive(&batch)
}

/// What `batch` puts at and below `key`, parents first.
fn to_tree(batch: &Batch, key: &str) -> io::Result<Vec<KeyValues>> {
    let hive = apply_to_empty_hive(batch)?;
    let mut tree = Vec::new();
    let mut unread = Vec::from_iter(hive.key(key));
    while let Some(key) = unread.pop() {
        unread.extend(key.subkeys());
        tree.push(KeyValues::from(&key));
    }
    Ok(tree)
}

fn apply_to_empty_hive(batch: &Batch) -> io::Result<Hive> {
    let mut hive = Hive::new();
    hive.apply(batch, FileTime(0)).map_err(|error| invalid_data(error.to_string()))?;
    Ok(hive)
}

/// Moves keys below the root of the cluster registry, as the `.reg` parser requires.
fn to_cluster_keys(text: &str) -> String {
    let rewrite = |line: &str| {
        for (local_prefix, cluster_prefix) in KEY_PREFIXES {
            if let Some(rest) = line.strip_prefix(local_prefix) {
                return format!("{cluster_prefix}{rest}");
            }
        }
        line.to_owned()
    };
    text.split_inclusive('\n').map(rewrite).collect()
}

/// Moves keys below HKEY_LOCAL_MACHINE, and drops the root key itself.
fn to_local_keys(text: &str) -> String {
    let (local_prefix, cluster_prefix) = KEY_PREFIXES[0];
    let is_root = |line: &&str| line.trim_end() == "[HKEY_LOCAL_MACHINE\\Cluster]";
    let rewrite = |line: &str| match line.strip_prefix(cluster_prefix) {
        Some(rest) => format!("{local_prefix}{rest}"),
        None => line.to_owned(),
    };
    text.split_inclusive('\n').filter(|line| !is_root(line)).map(rewrite).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "Windows Registry Editor Version 5.00\r\n\r\n\
        [HKEY_LOCAL_MACHINE\\Software\\App]\r\n\"Port\"=dword:00000007\r\n\r\n\
        [HKEY_LOCAL_MACHINE\\Software\\App\\Sub]\r\n\"Name\"=\"x\"\r\n\r\n\
        [HKEY_LOCAL_MACHINE\\Software\\Other]\r\n\r\n";

    #[test]
    fn exported_key_is_restored_on_another_node() {
        let dir = tempfile::tempdir().expect("a folder");
        let (source_dir, target_dir) = (dir.path().join("n1"), dir.path().join("n2"));
        for node in [&source_dir, &target_dir] {
            std::fs::create_dir(node).expect("writable");
        }
        std::fs::write(source_dir.join(FILE_NAME), TEXT).expect("writable");
        let exported = LocalRegistry::for_node(&source_dir)
            .export_key("software\\APP")
            .expect("readable")
            .expect("the key exists");
        assert!(
            exported.contains("[HKEY_LOCAL_MACHINE\\Software\\App\\Sub]")
                && !exported.contains("Other"),
            "{exported}"
        );
        let target = LocalRegistry::for_node(&target_dir);
        assert_eq!(
            target.export_key("Software\\App").expect("a missing file is an empty registry"),
            None
        );
        target.restore("Software\\App", &exported).expect("writable");
        assert_eq!(
            target.export_key("Software\\App").expect("readable").as_deref(),
            Some(exported.as_str())
        );
        // Local changes to the key are overwritten.
        std::fs::write(target_dir.join(FILE_NAME), TEXT.replace("Sub", "Mine")).expect("writable");
        target.restore("Software\\App", &exported).expect("writable");
        let contents = std::fs::read_to_string(target_dir.join(FILE_NAME)).expect("readable");
        assert!(
            contents.contains("\\App\\Sub]")
                && !contents.contains("Mine")
                && contents.contains("\\Other]"),
            "{contents}"
        );
    }

    #[test]
    fn key_from_wine_is_neither_restored_to_the_file_nor_replaced_from_it() {
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::write(dir.path().join(FILE_NAME), TEXT).expect("writable");
        let (registry, saved) = (
            LocalRegistry::for_node(dir.path()),
            format!("{}{WINE_MARK}\r\n", TEXT.replace('7', "8")),
        );
        let error =
            registry.restore("Software\\App", &saved).expect_err("no service, so no session");
        assert!(error.to_string().contains("is not running"), "{error}");
        assert_eq!(std::fs::read_to_string(dir.path().join(FILE_NAME)).expect("readable"), TEXT);
        assert_eq!(registry.export_again("Software\\App", &saved).expect("nothing to ask"), None);
    }

    #[test]
    fn unparsable_file_is_reported_and_left_unchanged() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join(FILE_NAME);
        let registry = LocalRegistry::for_node(dir.path());
        for text in ["nonsense", "Windows Registry Editor Version 5.00\r\n[HKEY_USERS\\x]\r\n"] {
            std::fs::write(&file, text).expect("writable");
            let error = registry.export_key("Software").expect_err("the file is invalid");
            assert!(error.to_string().contains("fix the file"), "{error}");
            assert!(registry.restore("Software", TEXT).is_err());
            assert_eq!(std::fs::read_to_string(&file).expect("readable"), text);
        }
    }
}
