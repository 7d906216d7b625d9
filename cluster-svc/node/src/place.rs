//! A node's home folder, and detecting whether it is a copy.
//!
//! A copied or restored folder lacks what the node has acknowledged since, and the original may still be running. So
//! the identity file records the node's home folder, and the inode number and creation time of itself and the store,
//! which no copy shares with its original. The identity file is replaced at each start, so even a copy written over the
//! existing files is detected, unless it was taken during the last incarnation.
//!
//! A disk rolled back below the file system goes undetected here. The other nodes catch that: they remember how far
//! each store had got (`cluster-engine/src/hearing.rs`).

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use serde::{Deserialize, Serialize};

use super::identity::{FILE_NAME, Identity};
use super::journal;
use super::start::Folders;

/// A file's OS-level identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    inode: u64,
    /// Nanoseconds since 1970; not every file system knows it.
    born_ns: Option<u64>,
}

/// Where a node lives, as its identity file says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Home {
    /// The folder of the node.
    folder: PathBuf,
    /// The identity file itself.
    identity: Mark,
    /// The file of the store. Its folder is not looked at: whoever copies over it keeps that.
    store: Option<Mark>,
}

/// Whether a node's folder is the original or a copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Provenance {
    /// The one that the node wrote last.
    Home,
    /// That one, moved from here.
    Moved(PathBuf),
    /// A copy of this existing folder.
    Copy(PathBuf),
    /// A copy that replaced the original, or whose original is gone.
    PutBack,
}

impl Mark {
    /// Of a file that is there.
    #[must_use]
    pub fn of(file: &Metadata) -> Mark {
        let born = file.created().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        Mark { inode: file.ino(), born_ns: born.and_then(|span| u64::try_from(span.as_nanos()).ok()) }
    }

    fn is_of(self, path: &Path) -> io::Result<bool> {
        let found = Mark::of(&fs::metadata(path)?);
        // The number alone says little where files get it again, and may change where the system makes it up.
        Ok(match (self.born_ns, found.born_ns) {
            (Some(here), Some(there)) => here == there,
            (Some(_), None) | (None, Some(_) | None) => self.inode == found.inode,
        })
    }
}

impl Home {
    /// The home of a node in this folder, for the identity file about to be written. A store not yet created is
    /// recorded later.
    ///
    /// # Errors
    /// When the store exists but cannot be inspected.
    pub fn of(folders: &Folders) -> io::Result<Home> {
        let store = match fs::metadata(journal::mark_file(&folders.store)) {
            Ok(file) => Some(Mark::of(&file)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        Ok(Home { folder: folders.directory.clone(), identity: Mark { inode: 0, born_ns: None }, store })
    }

    /// The folder of the node.
    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// The identity file is this one.
    pub(super) fn written(&mut self, identity: &Metadata) {
        self.identity = Mark::of(identity);
    }

    /// Are the files in this folder those that were noted?
    fn is_at(&self, folder: &Path, is_exchanging: bool) -> io::Result<bool> {
        if !self.identity.is_of(&folder.join(FILE_NAME))? {
            return Ok(false);
        }
        // A store that is missing, or that is just being exchanged, has its own words.
        let store = journal::mark_file(&folder.join(super::start::STORE));
        match self.store {
            Some(mark) if !is_exchanging && store.exists() => mark.is_of(&store),
            Some(_) | None => Ok(true),
        }
    }
}

/// The folder's provenance.
///
/// # Errors
/// When its files cannot be looked at.
pub fn look(folder: &Path, identity: &Identity) -> io::Result<Provenance> {
    // Written by a version that did not know homes.
    let Some(home) = &identity.home else { return Ok(Provenance::Home) };
    let is_genuine = home.is_at(folder, identity.is_exchanging)?;
    if home.folder == folder || is_same_folder(&home.folder, folder) {
        return Ok(if is_genuine { Provenance::Home } else { Provenance::PutBack });
    }
    // Somebody else may have moved in there.
    let other = Identity::load(&home.folder).ok().flatten().filter(|other| other.is_same_member(identity));
    let Some(other) = other else {
        return Ok(if is_genuine { Provenance::Moved(home.folder.clone()) } else { Provenance::PutBack });
    };
    // Where the original was moved away and a copy put in its place, the copy is there and not here.
    let is_other_genuine =
        other.home.as_ref().is_none_or(|there| there.is_at(&home.folder, other.is_exchanging).unwrap_or(true));
    Ok(match is_genuine && !is_other_genuine {
        true => Provenance::Moved(home.folder.clone()),
        false => Provenance::Copy(home.folder.clone()),
    })
}

/// One folder by two paths: mounted twice, for example.
fn is_same_folder(one: &Path, other: &Path) -> bool {
    let number = |path: &Path| fs::metadata(path).ok().map(|facts| (facts.dev(), facts.ino()));
    number(one).is_some_and(|found| Some(found) == number(other))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::start;
    use cluster_engine::Time;

    fn look_at(folder: &Path) -> Provenance {
        let folder = folder.canonicalize().expect("there");
        look(&folder, &Identity::load(&folder).expect("loaded").expect("a node")).expect("looked")
    }

    /// As `cp -a` does it: into a new folder, or over the files of one that is there.
    fn copy(from: &Path, to: &Path) {
        let done = std::process::Command::new("cp").arg("-a").arg(from.join(".")).arg(to).status();
        assert!(done.expect("cp exists").success());
    }

    /// What a service does when it starts.
    fn begin_life(folder: &Path) {
        let folders = Folders::make(folder).expect("made");
        let mut identity = Identity::load(&folders.directory).expect("loaded").expect("a node");
        identity.home = Some(Home::of(&folders).expect("looked"));
        identity.save(&folders.directory).expect("saved");
    }

    #[test]
    fn a_folder_knows_what_became_of_it() {
        let ground = tempfile::tempdir().expect("a folder");
        let path = |name: &str| ground.path().canonicalize().expect("there").join(name);
        let (first, moved, copied, backup) = (path("first"), path("moved"), path("copied"), path("backup"));
        let folders = Folders::make(&first).expect("made");
        start::form(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1)).expect("formed");
        assert_eq!(look_at(&first), Provenance::Home);
        begin_life(&first);
        assert_eq!(look_at(&first), Provenance::Home);
        std::os::unix::fs::symlink(&first, path("link")).expect("linked");
        assert_eq!(
            look(&path("link"), &Identity::load(&first).expect("read").expect("a node")).expect("looked"),
            Provenance::Home
        );

        copy(&first, &copied);
        assert_eq!(look_at(&copied), Provenance::Copy(first.clone()));
        assert_eq!(look_at(&first), Provenance::Home);

        fs::rename(&first, &moved).expect("moved");
        assert_eq!(look_at(&moved), Provenance::Moved(first.clone()));
        assert_eq!(look_at(&copied), Provenance::PutBack, "the original is not where it was");
        // A copy in the place of the original does not make the original a copy.
        copy(&moved, &first);
        assert_eq!((look_at(&moved), look_at(&first)), (Provenance::Moved(first.clone()), Provenance::PutBack));
        fs::remove_dir_all(&first).expect("removed");
        begin_life(&moved);
        assert_eq!(look_at(&moved), Provenance::Home);

        // A backup of an earlier life, over the present files and in the place of the folder.
        copy(&moved, &backup);
        begin_life(&moved);
        copy(&backup, &moved);
        assert_eq!(look_at(&moved), Provenance::PutBack);
        fs::remove_dir_all(&moved).expect("removed");
        copy(&backup, &moved);
        assert_eq!(look_at(&moved), Provenance::PutBack);
    }

    #[test]
    fn another_store_beside_the_same_identity_is_noticed() {
        let ground = tempfile::tempdir().expect("a folder");
        let folders = Folders::make(&ground.path().join("n1")).expect("made");
        start::form(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1)).expect("formed");
        let data = journal::mark_file(&folders.store);
        let bytes = fs::read(&data).expect("read");
        fs::remove_file(&data).expect("removed");
        fs::write(&data, bytes).expect("written");
        assert_eq!(look_at(&folders.directory), Provenance::PutBack);
        // A store that is not there at all is told in other words.
        fs::remove_dir_all(&folders.store).expect("removed");
        assert_eq!(look_at(&folders.directory), Provenance::Home);
    }
}
