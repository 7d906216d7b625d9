//! What a test cannot show, because all of its nodes run on one computer.

use std::path::{Path, PathBuf};

use walkdir::WalkDir;

/// Completes "Not checked:" after a server with data has passed a test.
pub const NOT_CHECKED: &str = "whether writes are flushed to the disk, and whether the server \
    depends on the host name, because all nodes share this computer's page cache and name";

/// How many files of a disk are searched for the host name.
const MAX_SEARCHED_FILES: usize = 100_000;

/// Describes a file or folder on one of the `disks` whose name contains this computer's host name as
/// a whole word. On a real cluster, the next node would look for another name.
#[must_use]
pub fn data_named_after_host(disks: impl IntoIterator<Item = PathBuf>) -> Option<String> {
    let system = rustix::system::uname();
    let full_name = system.nodename().to_string_lossy();
    let host = full_name.split('.').next().unwrap_or_default();

    let path = disks.into_iter().find_map(|disk| find_word(&disk, host))?;
    Some(format!(
        "{} on the role's disk is named after this computer's host name, '{host}'. Real nodes have \
         different host names, so the server may not find its data after a failover; give the \
         server a fixed name",
        path.display()
    ))
}

/// The first path, relative to `folder`, whose last part contains `word`.
fn find_word(folder: &Path, word: &str) -> Option<PathBuf> {
    let entries = WalkDir::new(folder).min_depth(1).into_iter().flatten();
    let found = entries
        .take(MAX_SEARCHED_FILES)
        .find(|entry| contains_word(&entry.file_name().to_string_lossy(), word))?;
    found.path().strip_prefix(folder).ok().map(Path::to_owned)
}

/// Ignores case. Every character but a letter or a digit separates words. A word that follows a
/// number and an underscore is a suffix, such as that of PostgreSQL's `2396_vm`, and does not count.
fn contains_word(text: &str, word: &str) -> bool {
    let text = text.to_lowercase();
    let is_whole = |(start, found): (usize, &str)| {
        let before = &text[..start];
        let is_suffix =
            before.strip_suffix('_').is_some_and(|rest| rest.ends_with(char::is_numeric));
        !is_suffix
            && !before.ends_with(char::is_alphanumeric)
            && !text[start + found.len()..].starts_with(char::is_alphanumeric)
    };
    !word.is_empty() && text.match_indices(&word.to_lowercase()).any(is_whole)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_name_counts_only_as_a_whole_word() {
        for name in ["db-1", "db-1.etcd", "rabbit@DB-1", "numbers_db-1", "xdb-1 db-1"] {
            assert!(contains_word(name, "db-1"), "{name}");
        }
        for name in ["db-12", "mydb-1", "2396_db-1", "db", ""] {
            assert!(!contains_word(name, "db-1"), "{name}");
        }
        assert!(!contains_word("a.b", ""));
    }
}
