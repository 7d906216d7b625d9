//! PostgreSQL's programs on this node, and how they are run.

use std::fs;
use std::path::{Path, PathBuf};

use resapi::Program;

use crate::Settings;

/// Debian and Ubuntu install each major version in a subfolder of this folder.
const VERSIONS_DIR: &str = "/usr/lib/postgresql";

pub(crate) struct Installation {
    /// Empty if the programs are looked for in the PATH.
    bin: PathBuf,
    pub(crate) account: String,
    /// The working directory: the account may not have access to the monitor's directory.
    directory: PathBuf,
}

impl Installation {
    pub(crate) fn find(settings: &Settings, disk: &Path) -> Installation {
        let bin = settings.bin_directory.clone().or_else(newest_version).unwrap_or_default();
        Installation { bin, account: settings.account.clone(), directory: disk.to_owned() }
    }

    pub(crate) fn program(&self, name: &str) -> Program {
        Program::new(self.bin.join(name)).account(&self.account).directory(&self.directory)
    }
}

fn newest_version() -> Option<PathBuf> {
    let versions = fs::read_dir(VERSIONS_DIR).ok()?.flatten().filter_map(|entry| {
        let number = entry.file_name().to_str()?.parse::<u32>().ok()?;
        let bin = entry.path().join("bin");
        bin.join("postgres").exists().then_some((number, bin))
    });
    versions.max().map(|(_, bin)| bin)
}
