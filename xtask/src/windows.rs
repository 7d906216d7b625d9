//! `cargo xtask windows`: checks the toolchain, builds the Windows binaries, and copies them to
//! where the service looks for them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::workspace::{cargo, root, run, succeeds, target_dir};

/// What everything is built for.
pub(crate) const TARGET: &str = "x86_64-pc-windows-gnu";

/// The compiler and linker for that target.
const GCC: &str = "x86_64-w64-mingw32-gcc";

/// The packages that are built, each with its file.
pub(crate) const ARTIFACTS: [(&str, &str); 4] = [
    ("resmon", "resmon.exe"),
    ("clusapi", "clusapi.dll"),
    ("resutils", "resutils.dll"),
    ("hello-resource", "hello_resource.dll"),
];

/// Wine before version 9 lacks this DLL; the service copies it into a prefix that does not have it.
const COMPATIBILITY_DLL: &str = "bcryptprimitives.dll";

/// Builds everything into `windows` beside the executable `cluster`, where the service looks, and
/// returns the files.
pub(crate) fn build(is_release: bool) -> Result<Vec<PathBuf>> {
    ensure!(
        succeeds(Command::new(GCC).arg("--version")),
        "the mingw-w64 compiler {GCC} is missing.\n\
         On Debian or Ubuntu: apt-get install gcc-mingw-w64-x86-64. On Fedora: dnf install \
         mingw64-gcc. On macOS: brew install mingw-w64."
    );
    wolfden_prerequisites::ensure_target(TARGET)?;

    let mut cargo = cargo(&format!("build --locked --target {TARGET}"));
    run(cargo
        .args(is_release.then_some("--release"))
        .args(ARTIFACTS.iter().flat_map(|(package, _)| ["-p", package])))?;

    let root = root();
    let profile = if is_release { "release" } else { "debug" };
    let from = target_dir().join(TARGET).join(profile);
    let to = target_dir().join(profile).join("windows");
    fs::create_dir_all(to.join("compat")).with_context(|| to.display().to_string())?;

    let mut files = Vec::new();
    for (_, file) in ARTIFACTS {
        files.push(replace_file(&from.join(file), &to.join(file))?);
    }

    files.push(build_compatibility_dll(root, &to.join("compat"))?);
    files.push(build_c_program(root, "stub", &to.join("compat"), &[])?);
    files.push(build_c_program(root, "timeout", &to.join("compat"), &[])?);
    files.push(build_c_program(root, "clussvc", &to, &[])?);
    if cfg!(target_os = "linux") {
        files.push(build_resolver(root, &to)?);
    }
    // Runs the scripts of Generic Script resources in the Windows script engines.
    let libraries = ["-municode", "-lole32", "-loleaut32", "-lws2_32", "-luuid"];
    files.push(build_c_program(root, "scripthost", &to, &libraries)?);
    Ok(files)
}

/// A temporary path from which a file is renamed to `path`. It contains the process id, because
/// builds may run concurrently.
fn temp_path_for(path: &Path) -> PathBuf {
    path.with_extension(format!("new-{}", std::process::id()))
}

/// Copies a file through a rename, because a running monitor has the old one open.
fn replace_file(from: &Path, to: &Path) -> Result<PathBuf> {
    let temp_path = temp_path_for(to);
    fs::copy(from, &temp_path).with_context(|| from.display().to_string())?;
    fs::rename(&temp_path, to).with_context(|| to.display().to_string())?;
    Ok(to.to_owned())
}

fn build_compatibility_dll(root: &Path, to: &Path) -> Result<PathBuf> {
    let file = to.join(COMPATIBILITY_DLL);
    let temp_path = temp_path_for(&file);
    let mut gcc = Command::new(GCC);
    gcc.args(["-shared", "-O2", "-nostdlib", "-Wall", "-Wextra", "-Werror", "-o"])
        .arg(&temp_path)
        .arg(root.join("resmon/windows/bcryptprimitives.c"))
        .arg("-ladvapi32");
    run(&mut gcc)?;
    fs::rename(&temp_path, &file).with_context(|| file.display().to_string())?;
    Ok(file)
}

/// The one part that is built for the host: Wine's processes preload it.
fn build_resolver(root: &Path, to: &Path) -> Result<PathBuf> {
    let file = to.join("libwolfden_resolver.so");
    let temp_path = temp_path_for(&file);
    let mut cc = Command::new("cc");
    cc.args(["-shared", "-fPIC", "-O2", "-Wall", "-Wextra", "-o"]).arg(&temp_path);
    run(cc.arg(root.join("resmon/windows/resolver.c")).arg("-ldl"))?;
    fs::rename(&temp_path, &file).with_context(|| file.display().to_string())?;
    Ok(file)
}

/// Compiles `resmon/windows/NAME.c` into a Windows program in `to`.
fn build_c_program(root: &Path, name: &str, to: &Path, libraries: &[&str]) -> Result<PathBuf> {
    let file = to.join(name).with_extension("exe");
    let temp_path = temp_path_for(&file);
    let mut gcc = Command::new(GCC);
    gcc.args(["-O2", "-Wall", "-Wextra", "-Werror", "-o"])
        .arg(&temp_path)
        .arg(root.join("resmon/windows").join(name).with_extension("c"))
        .args(libraries);
    run(&mut gcc)?;
    // Renamed into place, because a running program has the old file open.
    fs::rename(&temp_path, &file).with_context(|| file.display().to_string())?;
    Ok(file)
}
