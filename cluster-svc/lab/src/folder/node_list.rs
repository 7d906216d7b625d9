//! Which nodes a lab has. `nodes.json` in its folder keeps them, since a node's own folder may be
//! lost or rebuilt.

use std::io;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wolfden_api::names;
use wolfden_config::Document;
use wolfden_node::durable_file::replace_file;
use wolfden_node::net::join::check_node_name;
use wolfden_node::store::identity::Identity;
use wolfden_node::store::node_dirs::is_node_folder;

use crate::error::{LabError, NameError};
use crate::folder;
use crate::folder::OWN_ENTRIES;
use crate::options::{DEFAULT_NODES, LabOptions, MAX_NODES};

/// A node's number is the last byte of its addresses.
const MAX_NUMBER: u32 = 254;

/// The persistent record of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeRecord {
    /// Also the name of the node's folder.
    pub(crate) name: String,
    /// The node's number in the lab, from 1, which determines its addresses. Unlike the node id,
    /// the number survives an eviction.
    pub(crate) number: u32,
    /// The node is no longer a member of the cluster.
    pub(crate) is_evicted: bool,
}

/// Loads the lab's nodes, ordered by number. The list is empty for a new lab.
pub(crate) fn load(directory: &Path) -> Result<Vec<NodeRecord>, LabError> {
    let path = directory.join(folder::NODE_LIST_FILE);
    let error = match std::fs::read(&path) {
        Ok(bytes) => match serde_json::from_slice::<Vec<NodeRecord>>(&bytes) {
            Ok(records) if records.iter().all(|record| check_node_name(&record.name).is_ok()) => {
                return Ok(records);
            }
            Ok(_) | Err(_) => io::Error::other(
                "the file is damaged; delete it so that the lab can detect the nodes from their \
                 folders",
            ),
        },
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(from_folders(directory)),
        Err(error) => error,
    };
    Err(LabError::Directory { path, error })
}

pub(crate) fn save(directory: &Path, records: &[NodeRecord]) -> io::Result<()> {
    replace_file(&directory.join(folder::NODE_LIST_FILE), &serde_json::to_vec(records)?)
}

/// The folders of a lab's nodes, sorted. Other folders, such as a backup that the user keeps there,
/// are left out.
#[must_use]
pub fn node_folders(directory: &Path) -> Vec<PathBuf> {
    let records = load(directory).unwrap_or_else(|_| from_folders(directory));
    let mut folders: Vec<PathBuf> =
        records.iter().map(|record| directory.join(&record.name)).collect();
    folders.sort();
    folders
}

/// Reconstructs the list from the node folders, for when the file is missing or damaged.
fn from_folders(directory: &Path) -> Vec<NodeRecord> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let nodes = entries.filter(|entry| is_node_folder(&entry.path()));
    let mut names: Vec<String> =
        nodes.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    // A backup such as `n1-old` contains a node, but one with another name.
    let is_backup = |name: &str| {
        let identity = Identity::load(&directory.join(name)).ok().flatten();
        identity.is_some_and(|identity| !names::same(&identity.name, name))
    };
    names.retain(|name| check_node_name(name).is_ok() && !is_backup(name));
    names.sort_by_key(|name| (node_number(name), name.clone()));
    names
        .into_iter()
        .zip(1..)
        .map(|(name, number)| NodeRecord { name, number, is_evicted: false })
        .collect()
}

/// The `known` nodes, and then those that the options add.
pub(crate) fn extend(
    known: &[NodeRecord],
    options: &LabOptions,
    directory: &Path,
) -> Result<Vec<NodeRecord>, LabError> {
    let mut records = known.to_vec();
    for name in &options.node_names {
        if find(&records, name).is_none() {
            records.push(new_record(&records, name.clone(), directory)?);
        }
    }

    // `--subnet n1,n2 --subnet n3,n4` alone makes four nodes.
    let unknown = options.subnets.iter().flatten().filter(|name| find(&records, name).is_none());
    let implied = if options.node_names.is_empty() {
        unknown.filter_map(|name| node_number(name)).max()
    } else {
        None
    };

    let present = u32::try_from(records.len()).unwrap_or(u32::MAX);
    let default_count = if present == 0 { DEFAULT_NODES } else { present };
    let count = options.nodes.or(implied.map(u32::from)).unwrap_or(default_count);
    if !(1..=MAX_NODES).contains(&count) {
        return Err(LabError::NodeCount(count));
    }
    if present > MAX_NODES {
        return Err(LabError::NodeCount(present));
    }

    for _ in present..count {
        let name = next_name(&records, &options.node_prefix);
        records.push(new_record(&records, name, directory)?);
    }
    Ok(records)
}

/// The node with this name, ignoring case.
pub(crate) fn find<'a>(records: &'a [NodeRecord], name: &str) -> Option<&'a NodeRecord> {
    records.iter().find(|record| names::same(&record.name, name))
}

/// Creates the record of a new node. None of the `others` may have this name.
pub(crate) fn new_record(
    others: &[NodeRecord],
    name: String,
    directory: &Path,
) -> Result<NodeRecord, NameError> {
    check_name(&name)?;
    let folder = directory.join(&name);
    // The lab may later delete the node's folder, so nothing else may be using that name.
    if folder.symlink_metadata().is_ok() {
        return Err(NameError::FolderTaken(folder));
    }
    Ok(NodeRecord { name, number: next_number(others), is_evicted: false })
}

/// Checks that a node of a lab can have this name.
pub(crate) fn check_name(name: &str) -> Result<(), NameError> {
    check_node_name(name)?;
    if name.starts_with('-') || name.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(NameError::Ambiguous(name.to_owned()));
    }
    if OWN_ENTRIES.iter().any(|entry| names::same(entry, name)) {
        return Err(NameError::FolderTaken(name.into()));
    }
    Ok(())
}

/// The records of a document's nodes. The `known` nodes may have folders already.
pub(crate) fn of_document(
    document: &Document,
    known: &[NodeRecord],
    directory: &Path,
) -> Result<Vec<NodeRecord>, NameError> {
    let mut records = Vec::new();
    for (number, node) in (1..).zip(&document.nodes) {
        let name = node.name.clone();
        records.push(match find(known, &name) {
            Some(_) => NodeRecord { name, number, is_evicted: false },
            None => new_record(&records, name, directory)?,
        });
    }
    Ok(records)
}

/// The name of a new node. It follows the pattern of the first node's name if that ends in a
/// number. Otherwise it is `default_prefix` and a number.
pub(crate) fn next_name(others: &[NodeRecord], default_prefix: &str) -> String {
    let first = others.first().map_or("", |record| record.name.as_str());
    let (prefix, digits) =
        first.split_at(first.trim_end_matches(|ch: char| ch.is_ascii_digit()).len());
    let prefix = if digits.is_empty() { default_prefix } else { prefix };
    let width = if digits.starts_with('0') { digits.len() } else { 0 };

    let mut names =
        (others.len() + 1..usize::MAX).map(|number| format!("{prefix}{number:0width$}"));
    names.find(|name| find(others, name).is_none()).unwrap_or_default()
}

/// The first free number after the highest one in use, wrapping around at [`MAX_NUMBER`].
fn next_number(others: &[NodeRecord]) -> u32 {
    let highest = others.iter().map(|record| record.number).max().unwrap_or(0);
    let mut numbers = (highest.saturating_add(1)..=MAX_NUMBER).chain(1..=MAX_NUMBER);
    numbers
        .find(|number| others.iter().all(|record| record.number != *number))
        .unwrap_or(MAX_NUMBER)
}

/// The number at the end of a node's name; `None` if there is none.
#[must_use]
pub(crate) fn node_number(name: &str) -> Option<u8> {
    name.rsplit(|ch: char| !ch.is_ascii_digit()).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn options_add_to_the_nodes_of_the_folder() {
        let temp = tempfile::tempdir().expect("temp dir");
        std::fs::create_dir(temp.path().join("src")).expect("created");
        let check = |known: &str,
                     nodes: Option<u32>,
                     named: &str,
                     subnet: &str,
                     expected: Result<&str, &str>| {
            let record = |(name, number)| NodeRecord { name, number, is_evicted: false };
            let known: Vec<NodeRecord> = words(known).into_iter().zip(1..).map(record).collect();
            let options = LabOptions {
                nodes,
                node_names: words(named),
                subnets: vec![words(subnet)],
                ..LabOptions::default()
            };
            match (extend(&known, &options, temp.path()), expected) {
                (Ok(records), Ok(names)) => {
                    assert_eq!(
                        records,
                        words(names).into_iter().zip(1..).map(record).collect::<Vec<_>>()
                    );
                }
                (Err(error), Err(part)) => assert!(error.to_string().contains(part), "{error}"),
                (actual, _) => panic!("{actual:?} instead of {expected:?}"),
            }
        };
        check("", None, "", "", Ok("n1 n2 n3"));
        check("", None, "west east WEST", "", Ok("west east"));
        check("west east", None, "EAST north", "", Ok("west east north"));
        check("west east", Some(3), "", "", Ok("west east n3"));
        check("SQL01 SQL02", Some(3), "", "", Ok("SQL01 SQL02 SQL03"));
        check("n1 n3", Some(3), "", "", Ok("n1 n3 n4"));
        check("n1 n2", Some(1), "", "", Ok("n1 n2"));
        check("", None, "", "n1 n4", Ok("n1 n2 n3 n4"));
        check("", None, "db7 db9", "db9", Ok("db7 db9"));
        check("", Some(0), "", "", Err("cannot have 0 nodes"));
        check("", Some(65), "", "", Err("cannot have 65 nodes"));
        check("", None, "../up", "", Err("not a valid node name"));
        check("", None, "2", "", Err("a node ID"));
        check("", None, "Shared", "", Err("choose another name"));
        check("", None, "src", "", Err("choose another name"));
    }

    #[test]
    fn nodes_are_found_by_their_folders_without_the_file() {
        let temp = tempfile::tempdir().expect("temp dir");
        for name in ["n10", "n2", "n1"] {
            wolfden_node::store::node_dirs::claim_node_folder(&temp.path().join(name))
                .expect("created");
        }
        std::fs::create_dir_all(temp.path().join("src/store")).expect("created");
        let mut records = load(temp.path()).expect("there is no file");
        assert_eq!(
            records.iter().map(|record| record.name.clone()).collect::<Vec<_>>(),
            words("n1 n2 n10")
        );
        records[1].is_evicted = true;
        save(temp.path(), &records).expect("written");
        assert_eq!(load(temp.path()).expect("read"), records);
        records[1].name = "../n2".to_owned();
        save(temp.path(), &records).expect("written");
        assert!(
            load(temp.path())
                .expect_err("it names another folder")
                .to_string()
                .contains("delete it")
        );
    }
}
