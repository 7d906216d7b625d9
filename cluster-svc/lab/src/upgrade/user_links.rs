//! Removes the links to the user's files that format 12 put in a node's working folder and home.
//! Through them, a role would write to the user's own folders, and on every node to the same ones.
//!
//! No link is followed, and whatever a program has created stays.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The folders of a home that had a link for each entry of the user's.
const HOME_FOLDERS: [&str; 6] = ["", ".cache", ".config", ".local", ".local/share", ".local/state"];

pub(super) fn remove(node: &Path) -> io::Result<()> {
    remove_work_links(&node.join("work"), Path::new("/"))?;

    // The user's home was not recorded. It is the one into which most of the links lead.
    let mut links = Vec::new();
    find_home_links(&node.join("home"), Path::new(""), &mut links)?;
    links.sort();
    let by_home = links.chunk_by(|left, right| left.user_home == right.user_home);
    let most = by_home.max_by_key(|links| links.len()).unwrap_or_default();
    most.iter().try_for_each(|link| fs::remove_file(&link.path))
}

/// `folder` stood for the user's folder `counterpart`, and had a link to each entry of that.
fn remove_work_links(folder: &Path, counterpart: &Path) -> io::Result<()> {
    for name in names_in(folder)? {
        let path = folder.join(&name);
        let original = counterpart.join(&name);
        if fs::read_link(&path).is_ok_and(|target| target == original) {
            fs::remove_file(&path)?;
        } else {
            remove_work_links(&path, &original)?;
        }
    }
    Ok(())
}

/// A link in a node's home to the entry with the same relative path in another home.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HomeLink {
    user_home: PathBuf,
    path: PathBuf,
}

fn find_home_links(home: &Path, relative: &Path, links: &mut Vec<HomeLink>) -> io::Result<()> {
    for name in names_in(&home.join(relative))? {
        let relative = relative.join(name);
        let path = home.join(&relative);
        if let Ok(target) = fs::read_link(&path) {
            let is_counterpart = target.is_absolute() && target.ends_with(&relative);
            let user_home = target.ancestors().nth(relative.components().count());
            if is_counterpart && let Some(user_home) = user_home {
                links.push(HomeLink { user_home: user_home.to_owned(), path });
            }
        } else if HOME_FOLDERS.iter().any(|folder| relative == Path::new(folder)) {
            find_home_links(home, &relative, links)?;
        }
    }
    Ok(())
}

/// The entries of a folder. A link has none, and neither has a folder that a program has closed to
/// this user.
fn names_in(folder: &Path) -> io::Result<Vec<OsString>> {
    // `is_symlink` would follow a link whose path ends with a slash.
    let folder: PathBuf = folder.components().collect();
    if folder.is_symlink() || !folder.is_dir() {
        return Ok(Vec::new());
    }
    match fs::read_dir(folder) {
        Ok(entries) => entries.map(|entry| Ok(entry?.file_name())).collect(),
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_the_links_to_the_users_files_are_removed() {
        let root = tempfile::tempdir().unwrap();
        let (node, user) = (root.path().join("n1"), root.path().join("user"));
        let work = node.join("work").join(user.strip_prefix("/").unwrap());
        for folder in [&work, &node.join("home/.config"), &user.join("src")] {
            fs::create_dir_all(folder).unwrap();
        }
        // Whoever follows the link to `src` takes this for one of the links.
        symlink(user.join("src/inner"), user.join("src/inner")).unwrap();
        fs::write(work.join("data"), "").unwrap();

        let made_by_wolfden = [
            (node.join("work/etc"), "/etc".into()),
            (work.join("src"), user.join("src")),
            (node.join("home/src"), user.join("src")),
            (node.join("home/.config/gone"), user.join(".config/gone")),
        ];
        let made_by_programs = [
            (work.join("alias"), user.join("src")),
            (node.join("home/current"), "releases/current".into()),
            (node.join("home/logs"), "/var/logs".into()),
        ];
        for (link, target) in made_by_wolfden.iter().chain(&made_by_programs) {
            symlink(target, link).unwrap();
        }

        remove(&node).unwrap();

        assert!(made_by_wolfden.iter().all(|(link, _)| !link.is_symlink()));
        assert!(made_by_programs.iter().all(|(link, _)| link.is_symlink()));
        assert!(work.join("data").exists() && user.join("src/inner").is_symlink());
    }
}
