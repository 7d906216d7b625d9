//! Turns a copied cluster into an independent one, or restores a lost original.
//!
//! Node folders copied one after another are inconsistent: one store may have committed an entry
//! that the others never received. So the newest store is authoritative. It becomes a separate
//! cluster with a new id, secret and lineage, so that copy and original can never communicate. The
//! other nodes join it with empty stores; their old stores are set aside.
//!
//! As in [`replace_store`], there is one commit point: the new store is created next to the copied
//! one, the other nodes drop their identities, then the new store takes effect. After a crash in
//! between, the folders are still a copy and the steps are repeated.
//!
//! A *lineage* identifies a branch of a cluster's history, and nodes reject messages from an older
//! lineage. A folder's *provenance* says whether the folder is an original, or was moved, copied or
//! restored.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use wolfden_engine::Lineage;
use wolfden_engine::replica::{StoredState, StoredStateError};
use wolfden_engine::state::ClusterCopy;

use super::copy_detection::{self, Provenance};
use super::identity::{FILE_NAME, Identity, IdentityError, new_guid};
use super::node_dirs::{NodeDirs, STORE_DIR};
use super::{NodeStoreError, StartError, StoreFile, journal, replace_store, upgrade};
use crate::process_files;
use crate::security::cluster_secret::Secret;

/// The combined provenance of a cluster's node folders.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProvenanceSummary {
    /// At least one is an original, with every write that its node acknowledged.
    pub has_original: bool,
    /// At least one was restored from a copy, and its original is gone.
    pub has_restored: bool,
    /// At least one is a copy of this folder, which still exists.
    pub copy_of: Option<PathBuf>,
}

/// The source from which a separate cluster was made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForkSource {
    /// The node whose store was the newest.
    pub node: String,
    /// The last entry of its log.
    pub index: u64,
}

/// Why a copy cannot be inspected, or turned into a separate cluster. The message includes the
/// cause.
#[derive(Debug, thiserror::Error)]
pub enum ForkError {
    #[error("{folder}: {error}")]
    Inspect { folder: PathBuf, error: io::Error },
    #[error("there is no node in the folder; specify a cluster's folder")]
    NoNodes,
    /// Each node's folder, and why it is unusable.
    #[error("none of the copied stores can be used: {}", format_errors(.errors))]
    NoUsableStore { errors: Vec<(PathBuf, CopiedNodeError)> },
    #[error("cannot create a cluster from the copy: {0}")]
    Form(Box<CopiedNodeError>),
}

/// Why a copied node cannot be read, or made the first node of a cluster.
#[derive(Debug, thiserror::Error)]
pub enum CopiedNodeError {
    #[error("there is no node")]
    NoIdentity,
    #[error("it was copied while its store was being replaced")]
    ReplacingStore,
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Store(#[from] NodeStoreError),
    #[error(transparent)]
    Content(#[from] StoredStateError),
    #[error(transparent)]
    ReplaceStore(#[from] StartError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

fn format_errors(errors: &[(PathBuf, CopiedNodeError)]) -> String {
    errors
        .iter()
        .map(|(folder, error)| format!("{}: {error}", folder.display()))
        .collect::<Vec<_>>()
        .join("; ")
}

/// Inspects all node folders, ignoring those without a node.
///
/// # Errors
/// [`ForkError::Inspect`].
pub fn summarize_provenance(folders: &[PathBuf]) -> Result<ProvenanceSummary, ForkError> {
    let mut summary = ProvenanceSummary::default();
    for folder in folders {
        let io_error = |error| ForkError::Inspect { folder: folder.clone(), error };
        // A damaged identity file is reported when its node starts.
        let Ok(Some(identity)) = Identity::load(folder) else { continue };
        match copy_detection::detect(folder, &identity).map_err(io_error)? {
            Provenance::Original | Provenance::Moved(_) if !identity.is_rolled_back => {
                summary.has_original = true
            }
            Provenance::Original | Provenance::Moved(_) | Provenance::Restored => {
                summary.has_restored = true
            }
            Provenance::Copy(original) => summary.copy_of = Some(original),
        }
    }
    Ok(summary)
}

/// Turns these nodes, all stopped, into a separate cluster. Folders without a node are left alone.
///
/// # Errors
/// When no store is usable, or on a disk error.
pub fn fork(folders: &[PathBuf]) -> Result<ForkSource, ForkError> {
    let mut copies = Vec::new();
    let mut errors = Vec::new();
    for folder in folders.iter().filter(|folder| folder.join(FILE_NAME).exists()) {
        match CopiedNode::read(folder) {
            Ok(copied) => copies.push(copied),
            Err(error) => errors.push((folder.clone(), error)),
        }
    }

    let newest = (0..copies.len())
        .max_by_key(|index| recency(&copies[*index].identity, &copies[*index].stored));
    let Some(newest) = newest.map(|index| copies.swap_remove(index)) else {
        return Err(if errors.is_empty() {
            ForkError::NoNodes
        } else {
            ForkError::NoUsableStore { errors }
        });
    };

    let others: Vec<&PathBuf> = folders.iter().filter(|folder| **folder != newest.folder).collect();
    newest.form_cluster(&others).map_err(|error| ForkError::Form(Box::new(error)))
}

/// A node as it was copied.
struct CopiedNode {
    folder: PathBuf,
    folders: NodeDirs,
    identity: Identity,
    stored: StoredState,
}

impl CopiedNode {
    fn read(folder: &Path) -> Result<CopiedNode, CopiedNodeError> {
        let folders = NodeDirs::create(folder)?;
        let identity = Identity::load(&folders.directory)?.ok_or(CopiedNodeError::NoIdentity)?;
        if identity.is_replacing_store {
            return Err(CopiedNodeError::ReplacingStore);
        }
        journal::reset_marker(&folders.store).map_err(NodeStoreError::from)?;
        let (_, mut stored) = StoreFile::open(&folders.store, identity.voter)?;
        upgrade::check_replay(&folders.directory, &mut stored)?;
        Ok(CopiedNode { folder: folder.to_owned(), folders, identity, stored })
    }

    /// Makes this node the first member of a new cluster, and resets the node folders in `others`
    /// so that they can join. The new store is committed last, so the steps can be repeated after a
    /// crash.
    fn form_cluster(self, others: &[&PathBuf]) -> Result<ForkSource, CopiedNodeError> {
        let CopiedNode { folders, mut identity, stored, .. } = self;
        let cluster = new_guid();
        let lineage = super::force_quorum::next_lineage(identity.highest_known_lineage());
        let node = identity.node;
        let voter = identity.voter;
        let new_cluster = ClusterCopy {
            id: Some(cluster),
            lineage,
            node,
            voter,
            relocation: relocation(&folders, &identity),
        };
        replace_store::prepare(&folders, voter, &new_cluster.to_stored_state(&stored)?)?;

        for other in others {
            reset_node(other)?;
        }
        forget_processes(&folders.directory);

        identity.cluster = cluster.to_string();
        identity.secret = Secret::generate();
        identity.next_secret = None;
        identity.former_secrets = Vec::new();
        identity.lineage = lineage;
        identity.forced = false;
        identity.is_rolled_back = false;
        identity.origin = None;
        // These addresses belong to the original cluster, which may be running.
        identity.peers.clear();
        identity.extra_peers.clear();
        identity.address.clear();
        identity.api_address.clear();

        replace_store::commit(&folders, &mut identity)?;
        replace_store::finish(&folders, &mut identity)?;
        Ok(ForkSource { node: identity.name, index: stored.last_index() })
    }
}

/// A sort key for stores, newest last: lineage, then last term and last index as in a Raft
/// election.
pub(super) fn recency(identity: &Identity, stored: &StoredState) -> (Lineage, u64, u64) {
    let (term, index) = stored.recency();
    (identity.lineage, term, index)
}

/// The parent folders of the original node and of the copy, if they differ.
fn relocation(folders: &NodeDirs, identity: &Identity) -> Option<(String, String)> {
    let parent_path = |folder: &Path| folder.parent()?.to_str().map(str::to_owned);
    let from = parent_path(identity.origin.as_ref()?.folder())?;
    let to = parent_path(&folders.directory)?;
    (from != to && from != "/").then_some((from, to))
}

/// Removes the node's identity and sets its store aside, so that it joins the new cluster as a new
/// member.
pub(super) fn reset_node(folder: &Path) -> io::Result<()> {
    match fs::remove_file(folder.join(FILE_NAME)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    if folder.join(STORE_DIR).exists() {
        NodeDirs::create(folder)?.set_store_aside()?;
    }
    forget_processes(folder);
    Ok(())
}

/// Removes the PID files: they name the original's processes, which the copy must never kill.
fn forget_processes(folder: &Path) {
    process_files::remove_all_but_own(&folder.join("run"));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lifecycle::start;
    use wolfden_api::{NodeId, Time};
    use wolfden_engine::replica::{EntryBody, LogEntry, VoterId, Voters};
    use wolfden_engine::state::ClusterState;

    /// Creates two nodes of one cluster; the first has the longer log.
    fn two_node_cluster(root: &Path) -> Vec<PathBuf> {
        let first = NodeDirs::create(&root.join("n1")).expect("created");
        let mut identity =
            start::form_cluster(&first, "n1", "CL", "127.0.0.1:1", Vec::new(), Time(1))
                .expect("formed");
        let (_, mut stored) = StoreFile::open(&first.store, identity.voter).expect("opened");
        let second = NodeDirs::create(&root.join("n2")).expect("created");
        let mut other = identity.clone();
        (other.name, other.node, other.voter) = ("n2".into(), NodeId(2), VoterId(2));
        start::install_store(&second, other, &stored).expect("store installed");
        stored.entries =
            (2..5).map(|index| LogEntry { index, term: 1, body: EntryBody::Empty }).collect();
        identity.incarnation = 7;
        start::install_store(&first, identity, &stored).expect("store installed");
        vec![first.directory, second.directory]
    }

    #[test]
    fn fork_uses_the_newest_store() {
        let root = tempfile::tempdir().expect("temp dir");
        let folders = two_node_cluster(&root.path().join("lab"));
        assert_eq!(
            summarize_provenance(&folders).expect("provenance detected"),
            ProvenanceSummary { has_original: true, ..ProvenanceSummary::default() }
        );
        let before = Identity::load(&folders[0]).expect("loaded").expect("identity exists");
        let copied = root.path().join("copied");
        let status = std::process::Command::new("cp")
            .arg("-a")
            .arg(root.path().join("lab"))
            .arg(&copied)
            .status();
        assert!(status.expect("cp exists").success());
        let copied = copied.canonicalize().expect("exists");
        let copies = vec![copied.join("n1"), copied.join("n2"), copied.join("n3")];
        assert!(summarize_provenance(&copies).expect("provenance detected").copy_of.is_some());

        assert_eq!(fork(&copies).expect("forked"), ForkSource { node: "n1".into(), index: 4 });
        let after = Identity::load(&copies[0]).expect("loaded").expect("identity exists");
        assert!(
            after.cluster != before.cluster
                && after.secret != before.secret
                && after.lineage > before.lineage
        );
        assert!(
            after.peers.is_empty() && after.address.is_empty(),
            "the original's addresses are dropped"
        );
        assert!(
            !copies[1].join(FILE_NAME).exists() && copies[1].join("store.aside-1").exists(),
            "the other node is reset and its store is kept aside"
        );
        assert_eq!(
            summarize_provenance(&copies).expect("provenance detected"),
            ProvenanceSummary { has_original: true, ..ProvenanceSummary::default() }
        );
        let (_, stored) = StoreFile::open(&copies[0].join("store"), after.voter).expect("opened");
        assert_eq!((stored.last_index(), &stored.snapshot.voters), (4, &Voters::new(&[1], &[])));
        let state = ClusterState::from_bytes(&stored.snapshot.data).expect("state decodes");
        assert_eq!((state.config.id, state.quorum.lineage), (after.cluster_id(), after.lineage));
        assert_eq!(
            Identity::load(&folders[0]).expect("loaded"),
            Some(before),
            "the original is as it was"
        );
    }

    #[test]
    fn fork_fails_without_a_usable_store() {
        let root = tempfile::tempdir().expect("temp dir");
        let error = fork(&[root.path().join("n1")]).expect_err("nothing is there").to_string();
        assert!(error.contains("there is no node"), "{error}");
        let folders = two_node_cluster(root.path());
        for folder in &folders {
            fs::write(folder.join("store/journal"), b"this was a store").expect("damaged");
        }
        let error = fork(&folders).expect_err("both are damaged").to_string();
        assert!(error.contains("n1") && error.contains("n2"), "{error}");
        assert!(folders[0].join(FILE_NAME).exists(), "nothing was changed");
    }
}
