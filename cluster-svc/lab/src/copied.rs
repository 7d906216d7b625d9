//! A lab whose folder is a copy of another one, or was restored from a backup (see [`cluster_node::copy`]).
//!
//! This is checked before anything starts: a copy's PID files refer to the original's processes, and its nodes would
//! contact the original's.

use std::path::{Path, PathBuf};

use super::options::LabError;
use cluster_node::copy::{self, Survey};
use cluster_node::identity::FILE_NAME;

/// Makes sure that the nodes in this folder may be started. The result is what there is to tell.
///
/// # Errors
/// [`LabError::Copy`]: the original is there, and nobody has said that the copy is to be a cluster of its own.
pub(super) fn look(directory: &Path, as_copy: bool) -> Result<Option<String>, LabError> {
    let failed = |error| LabError::Directory { path: directory.to_owned(), error };
    let entries = std::fs::read_dir(directory).map_err(failed)?;
    let mut nodes: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    nodes.retain(|folder| folder.join(FILE_NAME).is_file());
    nodes.sort();
    let unusable = |reason| LabError::Unusable { path: directory.to_owned(), reason };
    let Survey { has_home, has_put_back, copy_of } = copy::survey(&nodes).map_err(unusable)?;
    let lab = copy_of.map(|node| node.parent().unwrap_or(&node).to_owned());
    let why = match lab {
        Some(of) if !as_copy => {
            return Err(LabError::Copy { path: directory.to_owned(), of, remedy: remedy(directory) });
        }
        Some(of) => format!("this is a copy of the lab in {}", of.display()),
        // There is nothing else that it could be.
        None if has_put_back && !has_home => "this lab was restored from a copy, and its original is gone".to_owned(),
        None if has_put_back && as_copy => "a part of this lab was restored from a copy".to_owned(),
        // A single node that was put back is filled from the others.
        None => return Ok(None),
    };
    let made = copy::make_own(&nodes).map_err(unusable)?;
    Ok(Some(format!(
        "{why}: from now on it is a cluster of its own, with what {} knew (up to entry {})",
        made.node, made.index
    )))
}

/// The command that makes a cluster of its own of the copy, as it is typed.
fn remedy(directory: &Path) -> String {
    format!("cluster up --dir {} --as-copy", quoted(&directory.display().to_string()))
}

/// A word for a shell.
fn quoted(word: &str) -> String {
    let is_plain = |sign: char| sign.is_ascii_alphanumeric() || "/._-+,:@%=".contains(sign);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_one_word_for_a_shell() {
        assert_eq!(quoted("/a/b-1.c"), "/a/b-1.c");
        assert_eq!(quoted("/a b"), "'/a b'");
        assert_eq!(quoted("it's"), r"'it'\''s'");
        assert_eq!(quoted(""), "''");
    }
}
