//! Turns a copied cluster into an independent one, or restores a lost original.
//!
//! Node folders copied one after another are inconsistent: one store may have committed an entry that the others never
//! received. So the newest store is authoritative. It becomes a separate cluster with a new id, secret and lineage, so
//! that copy and original can never communicate. The other nodes join it with empty stores; their old stores are set
//! aside.
//!
//! As in [`exchange`], there is one commit point: the new store is created next to the copied one, the other nodes drop
//! their identities, then the new store takes effect. After a crash in between, the folders are still a copy and the
//! steps are repeated.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use cluster_engine::Lineage;
use cluster_engine::replica::Stored;
use cluster_engine::state::OwnCluster;

use super::exchange;
use super::identity::{FILE_NAME, Identity};
use super::journal;
use super::place::{self, Provenance};
use super::process_files;
use super::secret::Secret;
use super::start::{Folders, STORE, fresh_guid};
use super::store::StoreFile;

/// The combined provenance of a cluster's node folders.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// At least one is an original, with everything that its node promised.
    pub has_home: bool,
    /// At least one was restored from a copy, and its original is gone.
    pub has_put_back: bool,
    /// At least one is a copy of this folder, which still exists.
    pub copy_of: Option<PathBuf>,
}

/// The source from which a separate cluster was made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Made {
    /// The node whose store was the newest.
    pub node: String,
    /// The last entry of its log.
    pub index: u64,
}

/// Inspects all node folders, ignoring those without a node.
///
/// # Errors
/// A message naming the folder.
pub fn survey(folders: &[PathBuf]) -> Result<Survey, String> {
    let mut found = Survey::default();
    for folder in folders {
        let failed = |error: io::Error| format!("{}: {error}", folder.display());
        // A damaged identity has its own words when its node starts.
        let Ok(Some(identity)) = Identity::load(folder) else { continue };
        match place::look(folder, &identity).map_err(failed)? {
            Provenance::Home | Provenance::Moved(_) if !identity.has_forgotten => found.has_home = true,
            Provenance::Home | Provenance::Moved(_) | Provenance::PutBack => found.has_put_back = true,
            Provenance::Copy(of) => found.copy_of = Some(of),
        }
    }
    Ok(found)
}

/// Turns these nodes, all stopped, into a separate cluster. Folders without a node are left alone.
///
/// # Errors
/// When no store is usable, or on a disk error.
pub fn make_own(folders: &[PathBuf]) -> Result<Made, String> {
    let mut copies = Vec::new();
    let mut troubles = Vec::new();
    for folder in folders.iter().filter(|folder| folder.join(FILE_NAME).exists()) {
        match Copied::read(folder) {
            Ok(copied) => copies.push(copied),
            Err(trouble) => troubles.push(trouble),
        }
    }
    let newest = (0..copies.len()).max_by_key(|at| recency(&copies[*at].identity, &copies[*at].stored));
    let Some(newest) = newest.map(|at| copies.swap_remove(at)) else {
        return Err(match troubles.is_empty() {
            true => "there is no node in the folder; name that of a cluster".to_owned(),
            false => format!("none of the copied stores can be used: {}", troubles.join("; ")),
        });
    };
    let others: Vec<&PathBuf> = folders.iter().filter(|folder| **folder != newest.folder).collect();
    newest.found(&others).map_err(|error| format!("no cluster could be made of the copy: {error}"))
}

/// A node as it was copied.
struct Copied {
    folder: PathBuf,
    folders: Folders,
    identity: Identity,
    stored: Stored,
}

impl Copied {
    fn read(folder: &Path) -> Result<Copied, String> {
        let words = |error: &dyn std::error::Error| format!("{}: {error}", folder.display());
        let folders = Folders::make(folder).map_err(|error| words(&error))?;
        let identity = Identity::load(&folders.directory).map_err(|error| words(&error))?;
        let identity = identity.ok_or_else(|| format!("{}: there is no node", folder.display()))?;
        if identity.is_exchanging {
            return Err(format!("{}: it was copied while its store was being replaced", folder.display()));
        }
        journal::accept_copy(&folders.store).map_err(|error| words(&error))?;
        let (_, stored) = StoreFile::open(&folders.store, identity.voter).map_err(|error| words(&error))?;
        Ok(Copied { folder: folder.to_owned(), folders, identity, stored })
    }

    fn found(self, others: &[&PathBuf]) -> Result<Made, Box<dyn std::error::Error>> {
        let Copied { folders, mut identity, stored, .. } = self;
        let cluster = fresh_guid();
        let draw = uuid::Uuid::new_v4().as_u64_pair().0;
        let lineage = Lineage { number: identity.lineage.number.saturating_add(1), draw };
        let (node, voter) = (identity.node, identity.voter);
        let own = OwnCluster { id: Some(cluster), lineage, node, voter, moved: moved(&folders, &identity) };
        exchange::prepare(&folders, voter, &own.stored(&stored)?)?;
        for other in others {
            forget(other)?;
        }
        forget_processes(&folders.directory);
        identity.cluster = cluster.to_string();
        identity.secret = Secret::draw();
        (identity.next_secret, identity.former_secrets) = (None, Vec::new());
        identity.lineage = lineage;
        (identity.forced, identity.has_forgotten, identity.home) = (false, false, None);
        // Those are the original's, which may be at work.
        identity.peers.clear();
        identity.address.clear();
        identity.api_address.clear();
        exchange::commit(&folders, &mut identity)?;
        exchange::finish(&folders, &mut identity)?;
        Ok(Made { node: identity.name, index: stored.last_index() })
    }
}

/// The greater one is the newer: by lineage, then as the logs of voters are compared.
pub(super) fn recency(identity: &Identity, stored: &Stored) -> (Lineage, u64, u64) {
    let term = stored.entries.last().map_or(stored.snapshot.term, |entry| entry.term);
    (identity.lineage, term, stored.last_index())
}

/// The folder of the original cluster and that of the copy, when the nodes lie in one.
fn moved(folders: &Folders, identity: &Identity) -> Option<(String, String)> {
    let text = |folder: &Path| folder.parent()?.to_str().map(str::to_owned);
    let (from, to) = (text(identity.home.as_ref()?.folder())?, text(&folders.directory)?);
    (from != to && from != "/").then_some((from, to))
}

/// The node in this folder was a member of the original. It joins the new cluster as if it had never been one.
pub(super) fn forget(folder: &Path) -> io::Result<()> {
    match fs::remove_file(folder.join(FILE_NAME)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    if folder.join(STORE).exists() {
        Folders::make(folder)?.put_store_aside()?;
    }
    forget_processes(folder);
    Ok(())
}

/// The process files speak of the original's processes, which nobody must end because of a copy.
fn forget_processes(folder: &Path) {
    process_files::forget_all(&folder.join("run"));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::start;
    use cluster_engine::replica::{EntryBody, LogEntry, VoterId, Voters};
    use cluster_engine::state::ClusterState;
    use cluster_engine::{NodeId, Time};

    /// Two nodes of one cluster; the first has more.
    fn cluster(ground: &Path) -> Vec<PathBuf> {
        let first = Folders::make(&ground.join("n1")).expect("made");
        let mut identity = start::form(&first, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1)).expect("formed");
        let (_, mut stored) = StoreFile::open(&first.store, identity.voter).expect("opened");
        let second = Folders::make(&ground.join("n2")).expect("made");
        let mut other = identity.clone();
        (other.name, other.node, other.voter) = ("n2".into(), NodeId(2), VoterId(2));
        start::settle(&second, other, &stored).expect("settled");
        stored.entries = (2..5).map(|index| LogEntry { index, term: 1, body: EntryBody::Empty }).collect();
        identity.incarnation = 7;
        start::settle(&first, identity, &stored).expect("settled");
        vec![first.directory, second.directory]
    }

    #[test]
    fn the_newest_store_is_the_truth() {
        let ground = tempfile::tempdir().expect("a folder");
        let folders = cluster(&ground.path().join("lab"));
        assert_eq!(survey(&folders), Ok(Survey { has_home: true, ..Survey::default() }));
        let before = Identity::load(&folders[0]).expect("loaded").expect("a node");
        let copied = ground.path().join("copied");
        let done = std::process::Command::new("cp").arg("-a").arg(ground.path().join("lab")).arg(&copied).status();
        assert!(done.expect("cp exists").success());
        let copied = copied.canonicalize().expect("there");
        let copies = vec![copied.join("n1"), copied.join("n2"), copied.join("n3")];
        assert!(survey(&copies).expect("looked").copy_of.is_some());

        assert_eq!(make_own(&copies), Ok(Made { node: "n1".into(), index: 4 }));
        let after = Identity::load(&copies[0]).expect("loaded").expect("a node");
        assert!(after.cluster != before.cluster && after.secret != before.secret && after.lineage > before.lineage);
        assert!(after.peers.is_empty() && after.address.is_empty(), "those are the original's");
        assert!(
            !copies[1].join(FILE_NAME).exists() && copies[1].join("store.aside-1").exists(),
            "it joins, and nothing is lost"
        );
        assert_eq!(survey(&copies), Ok(Survey { has_home: true, ..Survey::default() }));
        let (_, stored) = StoreFile::open(&copies[0].join("store"), after.voter).expect("opened");
        assert_eq!((stored.last_index(), &stored.snapshot.voters), (4, &Voters::new(&[1], &[])));
        let state = ClusterState::from_bytes(&stored.snapshot.data).expect("a state");
        assert_eq!((state.config.id, state.quorum.lineage), (after.cluster_id(), after.lineage));
        assert_eq!(Identity::load(&folders[0]).expect("loaded"), Some(before), "the original is as it was");
    }

    #[test]
    fn what_holds_no_cluster_is_refused() {
        let ground = tempfile::tempdir().expect("a folder");
        let told = make_own(&[ground.path().join("n1")]).expect_err("nothing is there");
        assert!(told.contains("there is no node"), "{told}");
        let folders = cluster(ground.path());
        for folder in &folders {
            fs::write(folder.join("store/journal"), b"this was a store").expect("damaged");
        }
        let told = make_own(&folders).expect_err("both are damaged");
        assert!(told.contains("n1") && told.contains("n2"), "{told}");
        assert!(folders[0].join(FILE_NAME).exists(), "nothing was changed");
    }
}
