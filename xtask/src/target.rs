//! The system that a build is for.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, bail, ensure};

use crate::workspace::{host_triple, succeeds, target_dir};

/// The systems that have packages.
pub(crate) const PACKAGED: [&str; 3] = [LINUX_AMD64, LINUX_ARM64, MACOS];
const LINUX_AMD64: &str = "x86_64-unknown-linux-gnu";
pub(crate) const LINUX_ARM64: &str = "aarch64-unknown-linux-gnu";
pub(crate) const MACOS: &str = "aarch64-apple-darwin";

pub(crate) struct Target {
    pub(crate) triple: String,
    /// Its programs do not run on this computer.
    pub(crate) is_cross: bool,
}

impl Target {
    /// `None` means this computer.
    pub(crate) fn new(triple: Option<&str>) -> Result<Target> {
        let host = host_triple()?;
        let triple = triple.unwrap_or(&host).to_owned();
        Ok(Target { is_cross: triple != host, triple })
    }

    pub(crate) fn architecture(&self) -> &str {
        self.triple.split('-').next().unwrap_or_default()
    }

    pub(crate) fn debian_architecture(&self) -> Result<&'static str> {
        match self.triple.as_str() {
            LINUX_AMD64 => Ok("amd64"),
            LINUX_ARM64 => Ok("arm64"),
            other => bail!("there is no Debian package for {other}; use `--only tar`"),
        }
    }

    pub(crate) fn is_macos(&self) -> bool {
        self.triple.ends_with("darwin")
    }

    /// Whether it can host Windows DLLs under Wine.
    pub(crate) fn has_wine(&self) -> bool {
        self.triple == LINUX_AMD64
    }

    pub(crate) fn library_file(&self, name: &str) -> String {
        format!("lib{name}.{}", if self.is_macos() { "dylib" } else { "so" })
    }

    /// The name of a GNU tool, such as `gcc` or `strip`, for this target.
    pub(crate) fn tool(&self, name: &str) -> String {
        if self.is_cross {
            format!("{}-linux-gnu-{name}", self.architecture())
        } else {
            name.to_owned()
        }
    }

    /// Makes a cargo command build for this target, and returns the parent of its `release` folder.
    pub(crate) fn configure(&self, cargo: &mut Command) -> Result<PathBuf> {
        if !self.is_cross {
            return Ok(target_dir());
        }

        let gcc = self.tool("gcc");
        ensure!(
            succeeds(Command::new(&gcc).arg("--version")),
            "the cross compiler {gcc} is missing. On Debian or Ubuntu: apt-get install \
             crossbuild-essential-{}",
            self.debian_architecture()?
        );
        wolfden_prerequisites::ensure_target(&self.triple)?;

        cargo.args([
            "--target",
            &self.triple,
            "--config",
            &format!("target.{}.linker='{gcc}'", self.triple),
        ]);
        Ok(target_dir().join(&self.triple))
    }
}
