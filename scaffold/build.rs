//! Puts the sources that a new project needs into the library: it builds without this one, also on a build server.
//!
//! Tests stay behind, and in the manifests what belongs to them.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use bzip2::Compression;
use bzip2::write::BzEncoder;

/// What a project for a resource type is built and tested with.
const CRATES: [&str; 9] = [
    "cluster-api",
    "clusreg",
    "clusres",
    "cluster-engine",
    "cluster-sim",
    "resapi",
    "resapi-sys-mock",
    "resmon",
    "testing",
];
/// Packages of their own in these folders, which nothing of it needs.
const LEFT_OUT: [&str; 2] = ["resapi-sys-mock/clusapi", "resapi-sys-mock/resutils"];

fn main() {
    // Asked for when it runs: a clone that was moved has its programs still.
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let root = package.parent().expect("the package is in a workspace").to_owned();
    let mut files = vec![root.join("LICENSE-MIT"), root.join("LICENSE-APACHE"), root.join("Cargo.lock")];
    for name in CRATES {
        collect(&root, &root.join(name), &mut files);
    }
    // Not the folders: a changed test would have the command line compiled again. Whoever adds a file names it in another one.
    for file in &files {
        println!("cargo::rerun-if-changed={}", file.display());
    }
    println!("cargo::rerun-if-changed={}", root.join("Cargo.toml").display());
    println!("cargo::rerun-if-changed=build.rs");
    files.sort();
    let sources = files.iter().map(|file| {
        let path = file.strip_prefix(&root).expect("found below it").display().to_string();
        (path, std::fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display())))
    });
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    let packed = File::create(out.join("sources.bz2")).expect("the folder is cargo's own for this");
    let mut packed = BzEncoder::new(packed, Compression::best());
    for (path, text) in sources {
        let text = text.split("\n#[cfg(test)]\nmod tests {\n").next().unwrap_or_default();
        write!(packed, "{path}\n{text}\0").expect("there is room");
    }
    packed.finish().expect("there is room");
    std::fs::copy(root.join("Cargo.toml"), out.join("workspace.toml")).expect("the manifest of the workspace");
}

fn collect(root: &Path, folder: &Path, files: &mut Vec<PathBuf>) {
    let entries = std::fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    for entry in entries.filter_map(Result::ok) {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_left_out = LEFT_OUT.iter().any(|left| path == root.join(left));
        let is_test = name == "tests" || name == "tests.rs" || name.ends_with("_tests.rs") || name == "stories";
        if is_left_out || is_test || name == "target" {
            continue;
        }
        let is_source = [".rs", ".toml", ".c", ".h", ".css"].iter().any(|kind| name.ends_with(kind));
        if path.is_dir() {
            collect(root, &path, files);
        } else if is_source {
            files.push(path);
        }
    }
}
