//! The executables and libraries under test. They belong to other packages, so cargo does not build
//! them for these tests. The first test that needs one builds them all, unless the variable
//! `WOLFDEN_BUILT` names the folder of a finished build.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// The folder of the build under test, such as `target/debug`. It contains `libclusapi.so` and
/// `libresutils.so`.
///
/// # Panics
/// If the build fails.
#[must_use]
pub fn build_dir() -> PathBuf {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT
        .get_or_init(|| {
            std::env::var_os("WOLFDEN_BUILT").map_or_else(build_workspace, PathBuf::from)
        })
        .clone()
}

/// A program or library of this workspace, by its path in [`build_dir`].
///
/// # Panics
/// If the build fails or does not contain the file.
#[must_use]
pub fn built(name: &str) -> PathBuf {
    let path = build_dir().join(name);
    assert!(path.exists(), "{} has not been built", path.display());
    path
}

/// The `cluster` command, which is also the service, the monitor and the guard of the labs that it
/// starts.
#[must_use]
pub fn cluster() -> PathBuf {
    built("cluster")
}

/// The library of `examples/hello-resource`.
#[must_use]
pub fn hello_library() -> PathBuf {
    built("libhello_resource.so")
}

/// The `xtask` executable of this build, run without cargo.
#[must_use]
pub fn xtask() -> Command {
    Command::new(built("xtask"))
}

/// The root of the source tree.
#[must_use]
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().map(Path::to_owned).unwrap_or_default()
}

/// Compiles a resource library in C into `folder`.
///
/// # Panics
/// If there is no C compiler, or compilation fails.
#[must_use]
pub fn c_library(source: &Path, folder: &Path) -> PathBuf {
    c_library_with(source, folder, &[])
}

/// [`c_library`] with extra compiler flags.
///
/// # Panics
/// As [`c_library`].
#[must_use]
pub fn c_library_with(source: &Path, folder: &Path, flags: &[&str]) -> PathBuf {
    compile_c(
        source,
        folder.join(format!("lib{}.so", stem(source))),
        &[&["-shared", "-fPIC"], flags].concat(),
    )
}

/// Compiles a C program into `folder`, with extra compiler flags.
///
/// # Panics
/// As [`c_library`].
#[must_use]
pub fn c_program(source: &Path, folder: &Path, flags: &[&str]) -> PathBuf {
    compile_c(source, folder.join(stem(source)), flags)
}

fn stem(source: &Path) -> String {
    source.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default()
}

fn compile_c(source: &Path, output_path: PathBuf, flags: &[&str]) -> PathBuf {
    let mut command = Command::new("cc");
    command
        .args(["-pthread", "-Wall", "-Wextra", "-O1", "-I"])
        .arg(root().join("resapi-sys-mock/include"));
    // The linker needs libraries after the sources that use them.
    let output = command.arg(source).args(flags).arg("-o").arg(&output_path).output();
    let output = output.expect("a C compiler named cc; install gcc or clang");
    assert!(
        output.status.success(),
        "{}: {}",
        source.display(),
        String::from_utf8_lossy(&output.stderr)
    );
    output_path
}

/// Compiles a resource library in C++ that is linked with the cluster API into `folder`. Where it
/// is loaded, `libclusapi.so` and `libresutils.so` are found beside the executable under test.
///
/// # Panics
/// If there is no C++ compiler, or compilation fails.
#[must_use]
pub fn cpp_library(source: &Path, folder: &Path) -> PathBuf {
    let stem = stem(source);
    let lib_dir = build_dir();
    let library = folder.join(format!("lib{stem}.so"));
    let mut command = Command::new("c++");
    command
        .args(["-shared", "-fPIC", "-Wall", "-Wextra", "-O1", "-I"])
        .arg(root().join("resapi-sys-mock/include"));
    command.arg(source).arg("-L").arg(&lib_dir).args(["-lresutils", "-lclusapi"]);
    command.arg(format!("-Wl,-rpath,{}", lib_dir.display())).arg("-o").arg(&library);
    let output = command.output().expect("a C++ compiler named c++; install g++ or clang");
    assert!(
        output.status.success(),
        "{}: {}",
        source.display(),
        String::from_utf8_lossy(&output.stderr)
    );
    library
}

/// Cargo, as if it were started from a shell.
#[must_use]
pub fn cargo() -> Command {
    wolfden_prerequisites::commands::cargo()
}

/// This profile's output folder, such as `target/debug`.
fn profile_dir() -> PathBuf {
    let test_exe = std::env::current_exe().expect("the path of this executable");
    wolfden_os::libraries::program_folder(&test_exe).expect("the path has a parent").to_owned()
}

/// Builds with this test's profile and with the features of `cargo test --workspace`, so nothing is
/// compiled twice.
fn build_workspace() -> PathBuf {
    let folder = profile_dir();
    let mut command = cargo();
    command.args(["build", "--workspace", "--lib", "--bins", "--examples"]).current_dir(root());
    if let Some(target) = folder.parent() {
        command.arg("--target-dir").arg(target);
    }
    if let Some(profile) = folder.file_name().filter(|name| *name != "debug") {
        command.arg("--profile").arg(profile);
    }
    let output = command.output().expect("cargo can be started");
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    folder
}
