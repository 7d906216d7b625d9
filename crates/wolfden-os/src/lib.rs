//! Wolfden's operating system layer. Other crates do not ask whether they run on Linux or macOS.
//!
//! Everything here works on both, except [`extras`]: features that only Linux has, and that Wolfden
//! can do without. The modules without `cfg(unix)` also build for Windows, for the Resource Monitor
//! under Wine.
//!
//! This crate depends on none of our other crates.

pub mod admission;
#[cfg(unix)]
pub mod atomic_files;
pub mod extras;
pub mod lab_clock;
pub mod libraries;
pub mod machine_entry;
pub mod network;
#[cfg(unix)]
pub mod node_folders;
#[cfg(unix)]
pub mod node_paths;
#[cfg(unix)]
pub mod private_files;
#[cfg(unix)]
pub mod process_identity;
#[cfg(unix)]
pub mod process_info;
#[cfg(unix)]
pub mod process_set;
#[cfg(unix)]
pub mod programs;
#[cfg(unix)]
pub mod random;
#[cfg(unix)]
pub mod scratch_dir;
#[cfg(unix)]
pub mod searchable_dirs;
#[cfg(unix)]
pub mod timed_calls;

/// The file of this program. Unlike [`std::env::current_exe`], it follows the link in an
/// installation's `bin` folder on macOS too. If a build or an upgrade has replaced the file, this
/// is the new one.
///
/// # Errors
/// The system cannot find the file.
pub fn current_exe() -> std::io::Result<std::path::PathBuf> {
    let path = std::env::current_exe()?;
    if cfg!(target_os = "macos") {
        return path.canonicalize();
    }
    // Linux appends this to the path of an executable that has been replaced.
    match path.to_str().and_then(|path| path.strip_suffix(" (deleted)")) {
        Some(original) => Ok(original.into()),
        None => Ok(path),
    }
}
