//! Compiles the C libraries and programs that the tests of single crates load or run, with `$CC` or
//! else `cc`.
//!
//! A relative source path starts at the root of the workspace. Warnings are errors.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The root of the workspace.
#[must_use]
pub fn workspace_root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).expect("the package is in a workspace")
}

/// The shared library of a crate that the calling test depends on.
///
/// # Panics
/// If it has not been built.
#[must_use]
pub fn dependency_library(crate_name: &str) -> PathBuf {
    let test = std::env::current_exe().expect("a test has an executable");
    wolfden_os::libraries::find_built(&test, crate_name)
        .unwrap_or_else(|| panic!("{crate_name} is missing; add it to the dev-dependencies"))
}

/// Compiles one file into the resource library `output`. `link_args` follow the source.
///
/// # Panics
/// If there is no C compiler, or compilation fails.
pub fn compile_library(source: impl AsRef<Path>, output: &Path, link_args: &[&str]) {
    let flags = ["-shared", "-fPIC", "-pthread", "-I", "resapi-sys-mock/include"];
    // The cluster API comes from the process that loads the library. Apple's linker must be told
    // so.
    let lookup: &[&str] =
        if cfg!(target_os = "macos") { &["-undefined", "dynamic_lookup"] } else { &[] };
    compile(source.as_ref(), output, &[flags.as_slice(), lookup, link_args].concat());
}

/// Compiles one file into the program `output`.
///
/// # Panics
/// As [`compile_library`].
pub fn compile_program(source: impl AsRef<Path>, output: &Path) {
    compile(source.as_ref(), output, &[]);
}

fn compile(source: &Path, output: &Path, args: &[&str]) {
    // Renamed once complete: another test, in this process or another, may be compiling or loading
    // the same file.
    let unfinished =
        output.with_extension(format!("{}-{:?}", std::process::id(), std::thread::current().id()));
    let compiler = std::env::var("CC").unwrap_or_else(|_| "cc".into());
    let result = Command::new(&compiler)
        .current_dir(workspace_root())
        .args(["-Wall", "-Wextra", "-Werror"])
        .arg(source)
        .args(args)
        .arg("-o")
        .arg(&unfinished)
        .output()
        .unwrap_or_else(|error| {
            panic!("{compiler} cannot be started ({error}); install a C compiler or set CC")
        });
    assert!(result.status.success(), "{}", String::from_utf8_lossy(&result.stderr));
    std::fs::rename(&unfinished, output).expect("the folder of the tests is writable");
}
