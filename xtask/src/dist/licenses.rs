//! The notices that the licences of our libraries require in a binary release.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::target::Target;
use crate::workspace::{cargo, root, stdout};
use crate::{install, windows};

/// What the names of a crate's licence files begin with.
const FILE_PREFIXES: [&str; 4] = ["LICENSE", "LICENCE", "COPYRIGHT", "NOTICE"];

/// A Markdown page: the crates in the programs, each licence text once, and the packages in the
/// dashboard.
pub(super) fn notices(target: &Target) -> Result<String> {
    let mut crates = third_party_crates(&target.triple, &install::PACKAGES)?;
    if target.has_wine() {
        crates.extend(third_party_crates(
            windows::TARGET,
            &windows::ARTIFACTS.map(|(package, _)| package),
        )?);
    }

    let mut page = String::from("# Third-party licences\n\n| crate | licence |\n|---|---|\n");
    let mut users_by_text: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, license) in &crates {
        writeln!(page, "| {name} | {license} |")?;
        for text in license_texts(name)? {
            users_by_text.entry(text).or_default().push(name);
        }
    }
    for (text, users) in users_by_text {
        writeln!(page, "\n## {}\n\n````text\n{text}\n````", users.join(", "))?;
    }

    let dashboard = fs::read_to_string(root().join("web-ui/dist/.vite/license.md"));
    let dashboard =
        dashboard.context("the dashboard's licences are missing; run `cargo xtask web`")?;
    // The bundler lists only the packages whose scripts it includes.
    let font =
        fs::read_to_string(root().join("web-ui/node_modules/@fontsource-variable/inter/LICENSE"))?;
    Ok(format!("{page}\n{dashboard}\n## Inter\n\n````text\n{font}\n````\n"))
}

/// The licence of each crate from a registry that these packages link, by `NAME-VERSION`.
fn third_party_crates(triple: &str, packages: &[&str]) -> Result<BTreeMap<String, String>> {
    let mut tree = cargo(&format!(
        "tree --frozen --edges normal,no-proc-macro --prefix none --target {triple}"
    ));
    tree.args(["--format", "{p}|{l}|"]).args(packages.iter().flat_map(|package| ["-p", package]));
    let parse = |line: &str| {
        let mut fields = line.split('|');
        // Our own crates have their folder in parentheses.
        let package = fields.next().filter(|package| !package.contains('('))?;
        Some((package.replacen(" v", "-", 1), fields.next()?.to_owned()))
    };
    Ok(stdout(&mut tree)?.lines().filter_map(parse).collect())
}

/// The licence files of a crate that cargo has unpacked. Some crates ship none.
fn license_texts(name: &str) -> Result<BTreeSet<String>> {
    let home = std::env::home_dir().unwrap_or_default();
    let cargo_home =
        std::env::var_os("CARGO_HOME").map_or_else(|| home.join(".cargo"), PathBuf::from);
    let folder = entries(&cargo_home.join("registry/src"))
        .map(|registry| registry.join(name))
        .find(|dir| dir.is_dir());
    let folder = folder
        .with_context(|| format!("{name} is not in {}; run `cargo fetch`", cargo_home.display()))?;

    let is_license = |path: &PathBuf| {
        let file_name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        FILE_PREFIXES.iter().any(|prefix| file_name.starts_with(prefix))
    };
    let texts =
        entries(&folder).filter(is_license).filter_map(|path| fs::read_to_string(path).ok());
    Ok(texts.map(|text| text.trim().replace('\r', "")).collect())
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}
