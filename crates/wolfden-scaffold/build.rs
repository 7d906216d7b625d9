//! Embeds the SDK: a workspace with the crates that a resource type is built and tested with, and
//! nothing else.
//!
//! The SDK's version is Wolfden's version with a digest of the files as build metadata. The version
//! names the folder into which the SDK is unpacked. It also makes cargo rebuild a project whose
//! link has moved to another SDK, regardless of the files' modification times.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use bzip2::Compression;
use bzip2::write::BzEncoder;
use sha2::{Digest, Sha256};
use toml::{Table, Value};

/// What projects depend on. The crates that these need follow from the manifests.
const ROOT_CRATES: [&str; 5] = [
    "crates/protobuf-build",
    "crates/resapi",
    "crates/wolfden-testing",
    "resapi-sys-mock/clusapi",
    "resapi-sys-mock/resutils",
];
/// The tables of a crate's manifest that serve only its own development.
const EXCLUDED_TABLES: [&str; 5] = ["dev-dependencies", "test", "example", "bench", "lints"];
const EXCLUDED_NAMES: [&str; 5] = ["tests", "tests.rs", "examples", "benches", "target"];
const SOURCE_EXTENSIONS: [&str; 6] = [".rs", ".c", ".h", ".css", ".csv", ".json"];
const DIGEST_BYTES: usize = 8;

struct Bundle {
    root: PathBuf,
    /// Text by path, relative to `root`.
    files: BTreeMap<String, String>,
}

/// Sets `SDK_VERSION` and packs the SDK into `sdk.bz2` in `OUT_DIR`. Each file is stored as its
/// path, a newline, its text and a NUL byte.
fn main() {
    // Read at run time, not with `env!`: a clone that was moved keeps its compiled build script.
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let root = package.ancestors().nth(2).expect("the package is in a workspace").to_owned();
    let mut bundle = Bundle { root, files: BTreeMap::new() };
    for name in ["LICENSE-MIT", "LICENSE-APACHE", "Cargo.lock"] {
        bundle.files.insert(name.to_owned(), read(&bundle.root.join(name)));
    }
    let mut workspace = bundle.add_crates();

    let mut digest = Sha256::new_with_prefix(workspace.to_string());
    for (path, text) in &bundle.files {
        digest.update(format!("{path}\n{text}\0"));
    }

    let version = &mut workspace["workspace"]["package"]["version"];
    let sdk_version = format!(
        "{}+{}",
        version.as_str().expect("a version"),
        hex::encode(&digest.finalize()[..DIGEST_BYTES])
    );
    println!("cargo::rustc-env=SDK_VERSION={sdk_version}");
    *version = sdk_version.into();
    bundle.files.insert("Cargo.toml".to_owned(), workspace.to_string());

    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    let packed = File::create(out.join("sdk.bz2")).expect("OUT_DIR is writable");
    let mut packed = BzEncoder::new(packed, Compression::best());
    for (path, text) in &bundle.files {
        write!(packed, "{path}\n{text}\0").expect("OUT_DIR is writable");
    }
    packed.finish().expect("OUT_DIR is writable");
}

impl Bundle {
    /// Adds [`ROOT_CRATES`] and the crates of ours that they depend on. Returns the manifest of
    /// their workspace.
    fn add_crates(&mut self) -> Table {
        let root_manifest = read_manifest(&self.root);
        let workspace = &root_manifest["workspace"];
        let mut members = BTreeSet::new();
        let mut inherited = Table::new();
        let mut pending: Vec<PathBuf> =
            ROOT_CRATES.iter().map(|member| self.root.join(member)).collect();

        while let Some(dir) = pending.pop() {
            let dir = without_parent_steps(&dir);
            if !members.insert(self.relative(&dir)) {
                continue;
            }

            let mut manifest = read_manifest(&dir);
            remove_excluded_tables(&mut manifest);
            for (name, dependency) in dependencies(&manifest) {
                let (base, source) = if dependency.get("workspace").is_some() {
                    let source = &workspace["dependencies"][name];
                    inherited.insert(name.clone(), source.clone());
                    (&self.root, source)
                } else {
                    (&dir, dependency)
                };
                if let Some(path) = source.get("path").and_then(Value::as_str) {
                    pending.push(base.join(path));
                }
            }

            self.files.insert(self.relative(&dir.join("Cargo.toml")), manifest.to_string());
            // The README may be the crate's documentation.
            if let Some(readme) = manifest["package"].get("readme").and_then(Value::as_str) {
                let path = dir.join(readme);
                self.files.insert(self.relative(&path), read(&path));
            }
            self.add_sources(&dir);
        }

        let table = Table::from_iter([
            ("resolver".to_owned(), workspace["resolver"].clone()),
            ("members".to_owned(), Vec::from_iter(members).into()),
            ("package".to_owned(), workspace["package"].clone()),
            ("dependencies".to_owned(), inherited.into()),
        ]);
        Table::from_iter([
            ("workspace".to_owned(), table.into()),
            ("patch".to_owned(), root_manifest["patch"].clone()),
        ])
    }

    /// Adds the sources below `dir`, without tests and nested packages.
    fn add_sources(&mut self, dir: &Path) {
        for entry in
            fs::read_dir(dir).unwrap_or_else(|error| panic!("{}: {error}", dir.display())).flatten()
        {
            let path = entry.path();
            let name = entry.file_name().to_string_lossy().into_owned();
            if EXCLUDED_NAMES.contains(&name.as_str())
                || path.ends_with("resmon/windows")
                || name.ends_with("_tests.rs")
                || path.join("Cargo.toml").exists()
            {
                continue;
            }

            if path.is_dir() {
                self.add_sources(&path);
            } else if SOURCE_EXTENSIONS.iter().any(|extension| name.ends_with(extension)) {
                let text = read(&path);
                let without_tests =
                    text.split("\n#[cfg(test)]\nmod tests {\n").next().unwrap_or_default();
                self.files.insert(self.relative(&path), without_tests.to_owned());
            }
        }
    }

    fn relative(&self, path: &Path) -> String {
        path.strip_prefix(&self.root)
            .expect("our crates are in the workspace")
            .display()
            .to_string()
    }
}

/// Removes [`EXCLUDED_TABLES`] from a manifest, for every target.
fn remove_excluded_tables(manifest: &mut Table) {
    manifest.retain(|name, _| !EXCLUDED_TABLES.contains(&name));
    let Some(targets) = manifest.get_mut("target").and_then(Value::as_table_mut) else { return };
    for section in targets.iter_mut().filter_map(|(_, section)| section.as_table_mut()) {
        remove_excluded_tables(section);
    }
}

/// The dependencies and build dependencies in a manifest, for every target.
fn dependencies(manifest: &Table) -> impl Iterator<Item = (&String, &Value)> {
    let targets =
        manifest.get("target").and_then(Value::as_table).into_iter().flat_map(Table::values);
    let sections = std::iter::once(manifest).chain(targets.filter_map(Value::as_table));
    let tables = sections
        .flat_map(|section| [section.get("dependencies"), section.get("build-dependencies")]);
    tables.flatten().filter_map(Value::as_table).flatten()
}

/// `a/b/../c` as `a/c`.
fn without_parent_steps(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for part in path {
        if part == ".." {
            result.pop();
        } else {
            result.push(part);
        }
    }
    result
}

fn read_manifest(dir: &Path) -> Table {
    read(&dir.join("Cargo.toml")).parse().expect("cargo has parsed it")
}

/// Reads a file, and has cargo watch it. Directories are not watched, or a changed test would
/// rebuild the command line; a new file always comes with a change to an existing one.
fn read(file: &Path) -> String {
    println!("cargo::rerun-if-changed={}", file.display());
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}
