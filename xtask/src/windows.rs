//! `cargo xtask windows`: finds the toolchain or names the missing piece, builds, and puts the files in their place.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::workspace::{cargo, root, run, succeeds, target_dir};

/// What everything is built for.
const TARGET: &str = "x86_64-pc-windows-gnu";

/// The compiler and linker for that target.
const GCC: &str = "x86_64-w64-mingw32-gcc";

/// The packages that are built, each with its file.
const PARTS: [(&str, &str); 4] = [
    ("resmon", "resmon.exe"),
    ("clusapi", "clusapi.dll"),
    ("resutils", "resutils.dll"),
    ("hello-resource", "hello_resource.dll"),
];

/// Wine before version 9 lacks this DLL; the service copies it into a prefix that does not have it.
const COMPATIBILITY_DLL: &str = "bcryptprimitives.dll";

/// Builds everything into `windows` beside the executable `cluster`, where the service looks, and returns the files.
pub(crate) fn build(is_release: bool) -> Result<Vec<PathBuf>> {
    ensure!(
        succeeds(Command::new(GCC).arg("--version")),
        "the mingw-w64 compiler {GCC} is missing.\n\
         On Debian or Ubuntu: apt-get install gcc-mingw-w64-x86-64. On Fedora: dnf install mingw64-gcc. On macOS: brew install mingw-w64."
    );
    xtask_prerequisites::ensure_target(TARGET)?;
    let mut cargo = cargo(&format!("build --locked --target {TARGET}"));
    run(cargo.args(is_release.then_some("--release")).args(PARTS.iter().flat_map(|(package, _)| ["-p", package])))?;

    let (root, profile) = (root(), if is_release { "release" } else { "debug" });
    let (from, to) = (target_dir().join(TARGET).join(profile), target_dir().join(profile).join("windows"));
    fs::create_dir_all(to.join("compat")).with_context(|| to.display().to_string())?;
    let mut placed = Vec::new();
    for (_, file) in PARTS {
        placed.push(place(&from.join(file), &to.join(file))?);
    }
    placed.push(compatibility_dll(root, &to.join("compat"))?);
    placed.push(program(root, "timeout", &to.join("compat"), &[])?);
    // Has the script engines of Windows run a script of the type Generic Script.
    let libraries = ["-municode", "-lole32", "-loleaut32", "-lws2_32", "-luuid"];
    placed.push(program(root, "scripthost", &to, &libraries)?);
    Ok(placed)
}

/// A file that is about to take this one's place. Others may be making it at the same time.
fn new_one(of: &Path) -> PathBuf {
    of.with_extension(format!("new-{}", std::process::id()))
}

/// A running monitor has its file open, so the new one takes its name instead of its bytes.
fn place(from: &Path, to: &Path) -> Result<PathBuf> {
    let new = new_one(to);
    fs::copy(from, &new).with_context(|| from.display().to_string())?;
    fs::rename(&new, to).with_context(|| to.display().to_string())?;
    Ok(to.to_owned())
}

fn compatibility_dll(root: &Path, to: &Path) -> Result<PathBuf> {
    let file = to.join(COMPATIBILITY_DLL);
    let new = new_one(&file);
    let mut gcc = Command::new(GCC);
    gcc.args(["-shared", "-O2", "-nostdlib", "-Wall", "-Wextra", "-Werror", "-o"])
        .arg(&new)
        .arg(root.join("xtask/windows/bcryptprimitives.c"))
        .arg("-ladvapi32");
    run(&mut gcc)?;
    fs::rename(&new, &file).with_context(|| file.display().to_string())?;
    Ok(file)
}

/// A Windows program in C.
fn program(root: &Path, name: &str, to: &Path, libraries: &[&str]) -> Result<PathBuf> {
    let file = to.join(name).with_extension("exe");
    let new = new_one(&file);
    let mut gcc = Command::new(GCC);
    gcc.args(["-O2", "-Wall", "-Wextra", "-Werror", "-o"])
        .arg(&new)
        .arg(root.join("xtask/windows").join(name).with_extension("c"))
        .args(libraries);
    run(&mut gcc)?;
    // A running program has its file open, so the new one takes its name instead of its bytes.
    fs::rename(&new, &file).with_context(|| file.display().to_string())?;
    Ok(file)
}
