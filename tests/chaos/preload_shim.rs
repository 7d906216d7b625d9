//! Controls `preload_shim.c`, a library preloaded into a node's processes that logs unsynced writes
//! and skews the wall clock.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use wolfden_tests::artifacts;

/// Offsets of the two settings in the shim's control file.
const CLOCK_SKEW_OFFSET: u64 = 0;
const FAKE_SYNC_OFFSET: u64 = 8;

/// The library, and a folder for each node.
pub(crate) struct Shim {
    folder: PathBuf,
    library: PathBuf,
    files: PathBuf,
}

impl Shim {
    /// Compiles the library into `folder`. It tracks the files below `files`, which must be a
    /// canonical path.
    ///
    /// # Panics
    /// When there is no C compiler, or the folder cannot be written.
    #[must_use]
    pub(crate) fn compile(folder: &Path, files: &Path, nodes: &[String]) -> Shim {
        fs::create_dir_all(folder).expect("the folder can be created");
        let library = artifacts::c_library(
            &artifacts::root().join("tests/fixtures/chaos/preload_shim.c"),
            folder,
        );
        let shim = Shim { folder: folder.to_owned(), library, files: files.to_owned() };
        for node in nodes {
            fs::create_dir_all(shim.undo_log_dir(node)).expect("the folder can be created");
            fs::write(shim.control_file(node), [0; 16]).expect("the file can be written");
        }
        shim
    }

    /// Loads the library into what a command starts, as a part of this node.
    pub(crate) fn load(&self, command: &mut Command, node: &str) {
        command.env("LD_PRELOAD", &self.library).env("CHAOS_FILES", &self.files);
        command.env("CHAOS_NODE", self.folder.join(node));
    }

    /// The library, for `LD_PRELOAD`.
    #[must_use]
    pub(crate) fn library(&self) -> &Path {
        &self.library
    }

    /// The folder whose files it tracks, for `CHAOS_FILES`.
    #[must_use]
    pub(crate) fn files(&self) -> &Path {
        &self.files
    }

    /// The folder with one folder for each node, for `CHAOS_NODE`.
    #[must_use]
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Where the library saves the previous content of unsynced writes.
    #[must_use]
    pub(crate) fn undo_log_dir(&self, node: &str) -> PathBuf {
        self.folder.join(node).join("unsynced")
    }

    /// Skews a node's wall clock by `ms`, with immediate effect.
    pub(crate) fn set_clock_skew(&self, node: &str, ms: i64) {
        self.write_setting(node, CLOCK_SKEW_OFFSET, ms);
    }

    /// Makes a node's sync calls report success without making the data durable.
    pub(crate) fn set_fake_sync(&self, node: &str, enabled: bool) {
        self.write_setting(node, FAKE_SYNC_OFFSET, i64::from(enabled));
    }

    fn control_file(&self, node: &str) -> PathBuf {
        self.folder.join(node).join("control")
    }

    fn write_setting(&self, node: &str, offset: u64, value: i64) {
        let file = File::options()
            .write(true)
            .open(self.control_file(node))
            .expect("the control file exists");
        file.write_all_at(&value.to_ne_bytes(), offset).expect("the file can be written");
    }
}
