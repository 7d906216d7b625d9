//! The node's identity: a small file in its directory, replaced atomically.
//!
//! It holds what is needed before the store can be opened: the node id, the store's voter id, the incarnation, the
//! membership credentials and every node's last known address.

use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clusreg::VecMap;
use clusres::private;
use cluster_engine::replica::VoterId;
use cluster_engine::{Guid, Lineage, NodeId};
use serde::{Deserialize, Serialize};

use super::place::Home;
use super::secret::Secret;
use super::secrets::Secrets;
use super::wire::Membership;

/// The layout of the file that this version writes, and the only one it reads.
const FORMAT: u32 = 1;
/// The name of the file in a node's directory.
pub const FILE_NAME: &str = "identity.json";
/// No identity file is longer, in bytes.
pub const MAX_BYTES: u64 = 64 << 10;
/// So many low bits of a life's number are drawn; above them lives are counted. Together they are a whole number in JSON for
/// everybody.
const DRAWN_BITS: u32 = 33;

/// The content of the identity file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    format: u32,
    pub name: String,
    pub node: NodeId,
    /// Its store's voter id.
    pub voter: VoterId,
    /// The incarnation that ran last ([`next_life`]). Raised before anything else happens at a start.
    pub incarnation: u64,
    /// The id of the cluster, as text in its usual form.
    pub cluster: String,
    /// The secret that authenticates members.
    pub secret: Secret,
    /// The one that the cluster is about to get (see [`super::secrets`]).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_secret: Option<Secret>,
    /// Previous secrets, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_secrets: Vec<Secret>,
    /// Seeds the election timeouts; the same on all nodes.
    pub seed: u64,
    /// The lineage of its store (reference 07.6, force quorum).
    #[serde(default)]
    pub lineage: Lineage,
    /// This node forced quorum and so began the lineage.
    #[serde(default)]
    pub forced: bool,
    /// This identity's store has been created but not yet moved into place (see [`super::exchange`]).
    #[serde(default)]
    pub is_exchanging: bool,
    /// Other nodes found that the store was rolled back. It is no longer used, and the node rejoins.
    #[serde(default)]
    pub has_forgotten: bool,
    /// This folder's location, used to detect copies.
    #[serde(default)]
    pub home: Option<Home>,
    /// Where this node listened last for other nodes.
    pub address: String,
    /// Its addresses, one per network, as in `127.1.0.1/16`. If empty, it has only the address above.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub interfaces: Vec<String>,
    /// Where its REST API listened last.
    pub api_address: String,
    /// Where the others were listening last.
    pub peers: VecMap<NodeId, String>,
}

/// Why the identity cannot be loaded or saved.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The file cannot be read or written.
    #[error("{path}: {error}; check the permissions of the folder and the space on the disk")]
    Io { path: PathBuf, error: io::Error },
    /// The file exists but is invalid.
    #[error("{path} is damaged ({reason})")]
    Damaged { path: PathBuf, reason: String },
}

impl Identity {
    /// The identity of the first node of a new cluster, or of a newcomer that has just become a member.
    #[must_use]
    pub fn of_member(name: String, address: String, membership: &Membership, secrets: impl Into<Secrets>) -> Identity {
        let secrets = secrets.into();
        let mut peers = membership.peers.clone();
        peers.remove(&membership.node);
        Identity {
            format: FORMAT,
            name,
            node: membership.node,
            voter: membership.voter,
            incarnation: 0,
            cluster: membership.cluster.to_string(),
            secret: secrets.present,
            next_secret: secrets.next,
            former_secrets: membership.former_secrets.clone(),
            seed: membership.seed,
            lineage: membership.lineage,
            forced: false,
            is_exchanging: false,
            has_forgotten: false,
            home: None,
            address,
            interfaces: Vec::new(),
            api_address: String::new(),
            peers,
        }
    }

    /// Reads the file of a node's directory; `None` when there is none.
    ///
    /// # Errors
    /// [`IdentityError`] names the file and the remedy.
    pub fn load(directory: &Path) -> Result<Option<Identity>, IdentityError> {
        let path = directory.join(FILE_NAME);
        let failed = |error| IdentityError::Io { path: path.clone(), error };
        let damaged = |reason: String| IdentityError::Damaged { path: path.clone(), reason };
        match fs::metadata(&path) {
            Ok(facts) if facts.len() > MAX_BYTES => {
                return Err(damaged(format!("{} bytes are too many", facts.len())));
            }
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(failed(error)),
        }
        let text = fs::read(&path).map_err(failed)?;
        let identity: Identity = serde_json::from_slice(&text).map_err(|error| damaged(error.to_string()))?;
        match identity.fault() {
            Some(fault) => Err(damaged(fault.to_owned())),
            None => Ok(Some(identity)),
        }
    }

    /// Writes the file, recording its own file id in it. Durable on return.
    ///
    /// # Errors
    /// [`IdentityError::Io`]; the former content is still there.
    pub fn save(&mut self, directory: &Path) -> Result<(), IdentityError> {
        let path = directory.join(FILE_NAME);
        let content = |file: &Metadata| {
            if let Some(home) = &mut self.home {
                home.written(file);
            }
            serde_json::to_vec_pretty(self).expect("strings, numbers and maps with number keys are JSON")
        };
        let written = replace_with(&path, content, || {});
        written.map_err(|error| IdentityError::Io { path, error })
    }

    /// The secrets of its cluster that it knows.
    #[must_use]
    pub fn secrets(&self) -> Secrets {
        let (present, next) = (self.secret.clone(), self.next_secret.clone());
        Secrets { present, next, former: self.former_secrets.clone() }
    }

    /// Is the other one an identity of the same node with the same store?
    #[must_use]
    pub fn is_same_member(&self, other: &Identity) -> bool {
        (&self.cluster, self.node, self.voter) == (&other.cluster, other.node, other.voter)
    }

    /// The cluster's id.
    #[must_use]
    pub fn cluster_id(&self) -> Guid {
        self.cluster.parse().unwrap_or(Guid(0))
    }

    fn fault(&self) -> Option<&'static str> {
        let rules = [
            (self.format == FORMAT, "its format is of another version"),
            ((1..=64).contains(&self.node.0), "the node id is not from 1 to 64"),
            (self.voter.0 != 0, "the voter id is 0"),
            (self.cluster.parse::<Guid>().is_ok(), "the cluster id is not a GUID"),
            (!self.name.is_empty() && !self.secret.text().is_empty(), "the name or the secret is empty"),
        ];
        rules.into_iter().find(|(holds, _)| !holds).map(|(_, fault)| fault)
    }
}

/// The next incarnation number. It is greater and partly random, so that an original and its copy get different ones.
#[must_use]
pub fn next_life(last: u64) -> u64 {
    let drawn = uuid::Uuid::new_v4().as_u64_pair().1 & ((1 << DRAWN_BITS) - 1);
    ((last >> DRAWN_BITS) + 1) << DRAWN_BITS | drawn
}

/// Replaces an owner-only file: writes a temporary file, syncs it, renames it, and syncs the folder.
///
/// # Errors
/// The I/O error; the old content is intact.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    replace_with(path, |_| content.to_vec(), || {})
}

/// Like [`replace`], but runs `first` once the new content is durable, just before it replaces the old.
///
/// # Errors
/// The I/O error; the old content is intact.
pub fn replace_just_after(path: &Path, content: &[u8], first: impl FnOnce()) -> io::Result<()> {
    replace_with(path, |_| content.to_vec(), first)
}

/// [`replace`], with a content that says something about the file that it goes into.
fn replace_with(path: &Path, content: impl FnOnce(&Metadata) -> Vec<u8>, first: impl FnOnce()) -> io::Result<()> {
    let mut name = path.as_os_str().to_owned();
    name.push(".tmp");
    let temporary = PathBuf::from(name);
    // Not over what a crash has left: a new file has a birth of its own.
    match fs::remove_file(&temporary) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    let mut file = private::file().write(true).create_new(true).open(&temporary)?;
    let facts = file.metadata()?;
    file.write_all(&content(&facts))?;
    file.sync_all()?;
    drop(file);
    first();
    fs::rename(&temporary, path)?;
    match path.parent() {
        Some(folder) => File::open(folder)?.sync_all(),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn membership() -> Membership {
        Membership {
            cluster: Guid(7),
            node: NodeId(2),
            voter: VoterId(5),
            seed: 9,
            lineage: Lineage { number: 2, draw: u64::MAX },
            peers: [(NodeId(1), "127.0.0.1:1".into()), (NodeId(2), "127.0.0.1:2".into())].into(),
            former_secrets: Vec::new(),
        }
    }

    fn identity() -> Identity {
        Identity::of_member("n2".into(), "127.0.0.1:2".into(), &membership(), Secret::draw())
    }

    #[test]
    fn lives_are_counted_and_never_the_same() {
        let (original, copy) = (next_life(5), next_life(5));
        assert_ne!(original, copy, "both come after the same life");
        assert!(next_life(original) > copy && next_life(copy) > original, "{original} {copy}");
        assert!(next_life(next_life(0)) < 1 << 53, "a whole number for everybody");
    }

    #[test]
    fn what_is_saved_is_loaded() {
        let folder = tempfile::tempdir().expect("a folder");
        assert_eq!(Identity::load(folder.path()).expect("no file is fine"), None);
        let mut identity = identity();
        assert_eq!(identity.peers.len(), 1, "a node is not its own peer");
        identity.save(folder.path()).expect("saved");
        identity.incarnation = 3;
        identity.save(folder.path()).expect("saved over the first");
        assert_eq!(Identity::load(folder.path()).expect("loaded"), Some(identity.clone()));
        assert_eq!(identity.cluster_id(), Guid(7));
        assert_eq!(identity.lineage, Lineage { number: 2, draw: u64::MAX });
        assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 1, "no temporary file stays");
    }

    #[test]
    fn a_file_of_before_there_were_lineages_is_read() {
        let folder = tempfile::tempdir().expect("a folder");
        let identity = identity();
        let mut text = serde_json::to_value(&identity).expect("JSON");
        let fields = text.as_object_mut().expect("an object");
        for name in ["lineage", "forced", "is_exchanging", "has_forgotten", "home"] {
            fields.remove(name).expect("written by this version");
        }
        fs::write(folder.path().join(FILE_NAME), text.to_string()).expect("written");
        let expected = Identity { lineage: Lineage::default(), ..identity };
        assert_eq!(Identity::load(folder.path()).expect("loaded"), Some(expected));
    }

    #[test]
    fn damage_is_an_error_that_names_the_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let good = identity();
        let check = |content: &[u8]| {
            fs::write(folder.path().join(FILE_NAME), content).expect("written");
            let error = Identity::load(folder.path()).expect_err("damaged").to_string();
            assert!(error.contains(FILE_NAME) && error.contains("damaged"), "{error}");
        };
        check(b"");
        check(b"{");
        check(b"\xff\xfe");
        check(&vec![b' '; MAX_BYTES as usize + 1]);
        let broken = |change: fn(&mut Identity)| {
            let mut identity = good.clone();
            change(&mut identity);
            serde_json::to_vec(&identity).expect("JSON")
        };
        check(&broken(|i| i.format = 2));
        check(&broken(|i| i.node = NodeId(65)));
        check(&broken(|i| i.voter = VoterId(0)));
        check(&broken(|i| i.cluster = "x".into()));
        let text = String::from_utf8(broken(|_| {})).expect("text");
        check(text.replace(good.secret.text(), "").as_bytes());
    }
}
