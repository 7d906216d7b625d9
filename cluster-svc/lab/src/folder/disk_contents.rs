//! Tells the user's files on a disk from those that the cluster keeps there.

use std::fs;
use std::path::{Path, PathBuf};

use wolfden_os::node_paths::{RESERVATION_FOLDER, SIGNATURE_FILE};

/// How far below a disk's root a witness's store is looked for.
const MAX_STORE_DEPTH: u32 = 8;

/// Whether a program or the user has left anything on the disk in this folder.
pub(crate) fn has_user_files(disk: &Path) -> bool {
    let own = cluster_entries(disk);
    entries(disk).any(|entry| !own.contains(&entry) && !entry.ends_with(SIGNATURE_FILE))
}

/// The disk's reservation, and the stores of the witnesses that it has held.
pub(crate) fn cluster_entries(disk: &Path) -> Vec<PathBuf> {
    let mut found = vec![disk.join(RESERVATION_FOLDER)];
    for entry in entries(disk) {
        find_stores(&entry, MAX_STORE_DEPTH, &mut found);
    }
    found
}

/// Adds `path` if it holds nothing but stores, and otherwise the stores below it. The user chooses
/// the witness's folder, so a store is known by its content.
fn find_stores(path: &Path, depth: u32, found: &mut Vec<PathBuf>) {
    if depth == 0 || path.is_symlink() {
        return;
    }
    let inside: Vec<PathBuf> = entries(path).collect();
    let is_numbered = |entry: &PathBuf, kinds: &[&str]| {
        let name = entry.file_name().unwrap_or_default().to_string_lossy();
        let (kind, rest) = name.trim_start_matches('.').split_once('-').unwrap_or_default();
        kinds.contains(&kind) && rest.starts_with(|ch: char| ch.is_ascii_digit())
    };
    let has = |kind: &str| inside.iter().any(|entry| is_numbered(entry, &[kind]));
    if has("owner") && (has("voter") || has("heartbeat")) {
        let kinds = ["owner", "voter", "heartbeat", "grace"];
        let own = inside.iter().filter(|entry| is_numbered(entry, &kinds));
        found.extend(own.cloned());
    } else {
        inside.iter().for_each(|entry| find_stores(entry, depth - 1, found));
    }

    if !inside.is_empty() && inside.iter().all(|entry| found.contains(entry)) {
        found.push(path.to_owned());
    }
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}
