//! How the dashboard's simulator is compiled to WebAssembly. The build script of `cluster-doors` includes this file.

use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) const TARGET: &str = "wasm32-unknown-unknown";
/// A service built with this variable does not embed the simulator. It serves the named file once that exists.
pub(crate) const LATER: &str = "WOLFDEN_SIMULATOR_FILE";
/// Not the usual folder, which is locked while a build script runs.
const FOLDER: &str = "target/page";

pub(crate) fn has_target() -> bool {
    let rustc = std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let library = Command::new(rustc).args(["--print", "target-libdir", "--target", TARGET]).output();
    let library = library.ok().and_then(|output| String::from_utf8(output.stdout).ok()).unwrap_or_default();
    Path::new(library.trim()).exists()
}

/// Completes the command that makes [`file()`] in the workspace `root`.
pub(crate) fn build<'a>(cargo: &'a mut Command, root: &Path) -> &'a mut Command {
    cargo.args(["build", "--quiet", "--package", "page-simulator", "--lib", "--profile", "page", "--target", TARGET]);
    // The lints and flags of a surrounding build are for another target.
    for variable in ["CARGO_ENCODED_RUSTFLAGS", "RUSTFLAGS", "RUSTC_WORKSPACE_WRAPPER", "CARGO_BUILD_TARGET"] {
        cargo.env_remove(variable);
    }
    cargo.args(["--target-dir", FOLDER]).current_dir(root)
}

pub(crate) fn file(root: &Path) -> PathBuf {
    root.join(FOLDER).join(TARGET).join("page/page_simulator.wasm")
}
