//! The node's identity: a small file in its directory, replaced atomically.
//!
//! It holds what is needed before the store can be opened: the node id, the store's voter id, the
//! incarnation, the membership credentials and every node's last known address.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, NodeId};
use wolfden_engine::Lineage;
use wolfden_engine::replica::VoterId;
use wolfden_format::{CURRENT, Format, UnknownFormat};

use super::copy_detection::Origin;
use crate::durable_file::replace_file_with;
use crate::security::cluster_secret::Secret;
use crate::security::secret_rotation::Secrets;

/// The name of the file in a node's directory.
pub const FILE_NAME: &str = "identity.json";
/// No identity file is longer, in bytes.
pub const MAX_BYTES: u64 = 64 << 10;

/// The content of the identity file. The aliases and most defaults are for the files of earlier
/// releases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// These three are those of [`FileFormat`].
    format: u32,
    #[serde(default)]
    layout: Option<u32>,
    #[serde(default)]
    release: String,
    pub name: String,
    pub node: NodeId,
    /// Its store's voter id.
    pub voter: VoterId,
    /// The incarnation that ran last ([`next_incarnation`]). Raised before anything else happens at
    /// a start.
    pub incarnation: u64,
    /// The id of the cluster, as text in its usual form.
    pub cluster: String,
    /// The secret that authenticates members.
    pub secret: Secret,
    /// The secret that the cluster is rotating to (see [`crate::security::secret_rotation`]).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_secret: Option<Secret>,
    /// Previous secrets, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_secrets: Vec<Secret>,
    /// Seeds the election timeouts; the same on all nodes.
    pub seed: u64,
    /// The lineage of its store (reference 07.6, force quorum).
    pub lineage: Lineage,
    /// The newest lineage that another node has reported. While it is newer than `lineage`, the store
    /// is superseded: the node runs nothing and asks to rejoin, also after a restart.
    #[serde(default)]
    pub reported_lineage: Lineage,
    /// The lineage for which the witness has last refused this node. That does not supersede the
    /// store, which may still form a majority of nodes.
    #[serde(default)]
    pub witness_lineage: Lineage,
    /// This node forced quorum and so began the lineage.
    pub forced: bool,
    /// This identity's store has been created but not yet moved into place (see
    /// [`crate::store::replace_store`]).
    #[serde(alias = "is_exchanging")]
    pub is_replacing_store: bool,
    /// Other nodes found that the store was rolled back. It is no longer used, and the node
    /// rejoins.
    #[serde(alias = "has_forgotten")]
    pub is_rolled_back: bool,
    /// This folder's location, used to detect copies.
    #[serde(alias = "home")]
    pub origin: Option<Origin>,
    /// Where this node listened last for other nodes.
    pub address: String,
    /// Its addresses, one per network, as in `127.1.0.1/16`. If empty, it has only the address
    /// above.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub interfaces: Vec<String>,
    /// Where its REST API listened last.
    pub api_address: String,
    /// Where the others were listening last.
    pub peers: BTreeMap<NodeId, String>,
    /// Where an administrator has said that members listen now (`--peer`). Each is kept until the
    /// cluster has recorded it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub extra_peers: Vec<String>,
    /// The node was set up with `--prevent-quorum`, and has not run since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub prevents_quorum_at_next_start: bool,
}

/// The part of the identity file that all versions share.
#[derive(Deserialize)]
struct FileFormat {
    format: u32,
    /// The digest of the layout.
    layout: Option<u32>,
    /// The version of the program that has written the file.
    release: Option<String>,
}

/// Why the identity cannot be loaded or saved.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// The file cannot be read or written.
    #[error("{path}: {error}; check the permissions of the folder and the space on the disk")]
    Io { path: PathBuf, error: io::Error },
    /// The file exists but is invalid.
    #[error("{path} is damaged ({defect})")]
    Damaged { path: PathBuf, defect: IdentityDefect },
    #[error("the node in {directory}{} {format}", last_run_by(.release.as_deref()))]
    OtherFormat { directory: PathBuf, format: UnknownFormat, release: Option<String> },
}

fn last_run_by(release: Option<&str>) -> String {
    release.map(|release| format!(", which Wolfden {release} ran last,")).unwrap_or_default()
}

/// What is wrong with an identity file.
#[derive(Debug, thiserror::Error)]
pub enum IdentityDefect {
    #[error("{0} bytes are too many")]
    TooLarge(u64),
    #[error(transparent)]
    Json(serde_json::Error),
    #[error("the node id is not from 1 to 64")]
    NodeIdOutOfRange,
    #[error("the voter id is 0")]
    ZeroVoterId,
    #[error("the cluster id is not a GUID")]
    MalformedClusterId,
    #[error("the name or the secret is empty")]
    EmptyNameOrSecret,
}

impl Identity {
    /// The identity of the first node of a new cluster, or of a newcomer that has just become a
    /// member.
    #[must_use]
    pub fn for_member(
        name: String,
        address: String,
        membership: &Membership,
        secrets: impl Into<Secrets>,
    ) -> Identity {
        let secrets = secrets.into();
        let mut peers = membership.peers.clone();
        peers.remove(&membership.node);
        Identity {
            format: CURRENT.number,
            layout: CURRENT.digest,
            release: env!("CARGO_PKG_VERSION").to_owned(),
            name,
            node: membership.node,
            voter: membership.voter,
            incarnation: 0,
            cluster: membership.cluster.to_string(),
            secret: secrets.current,
            next_secret: secrets.next,
            former_secrets: membership.former_secrets.clone(),
            seed: membership.seed,
            lineage: membership.lineage,
            reported_lineage: membership.lineage,
            witness_lineage: Lineage::default(),
            forced: false,
            is_replacing_store: false,
            is_rolled_back: false,
            origin: None,
            address,
            interfaces: Vec::new(),
            api_address: String::new(),
            peers,
            extra_peers: Vec::new(),
            prevents_quorum_at_next_start: false,
        }
    }

    /// Reads the file of a node's directory; `None` when there is none.
    ///
    /// # Errors
    /// [`IdentityError`] names the file and the remedy.
    pub fn load(directory: &Path) -> Result<Option<Identity>, IdentityError> {
        let path = directory.join(FILE_NAME);
        let io_error = |error| IdentityError::Io { path: path.clone(), error };
        let damaged = |defect| IdentityError::Damaged { path: path.clone(), defect };
        match fs::metadata(&path) {
            Ok(metadata) if metadata.len() > MAX_BYTES => {
                return Err(damaged(IdentityDefect::TooLarge(metadata.len())));
            }
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(io_error(error)),
        }
        let text = fs::read(&path).map_err(io_error)?;

        // Another version may have other fields, so its file would look damaged.
        let FileFormat { format: number, layout: digest, release } =
            serde_json::from_slice(&text).map_err(|error| damaged(IdentityDefect::Json(error)))?;
        Format { number, digest }.earlier_release().map_err(|format| {
            IdentityError::OtherFormat { directory: directory.to_owned(), format, release }
        })?;

        let identity: Identity =
            serde_json::from_slice(&text).map_err(|error| damaged(IdentityDefect::Json(error)))?;
        identity.validate().map_err(damaged)?;
        Ok(Some(identity))
    }

    /// Writes the file in the current format, recording its own file id in it. Durable on return.
    ///
    /// # Errors
    /// [`IdentityError::Io`]; the former content is still there.
    pub fn save(&mut self, directory: &Path) -> Result<(), IdentityError> {
        self.format = CURRENT.number;
        self.layout = CURRENT.digest;
        env!("CARGO_PKG_VERSION").clone_into(&mut self.release);

        let path = directory.join(FILE_NAME);
        let content = |file: &Metadata| {
            if let Some(origin) = &mut self.origin {
                origin.set_identity_file(file);
            }
            serde_json::to_vec_pretty(self)
                .expect("strings, numbers and maps with number keys are JSON")
        };
        let result = replace_file_with(&path, content, || {});
        result.map_err(|error| IdentityError::Io { path, error })
    }

    /// The secrets of its cluster that it knows.
    #[must_use]
    pub fn secrets(&self) -> Secrets {
        Secrets {
            current: self.secret.clone(),
            next: self.next_secret.clone(),
            previous: self.former_secrets.clone(),
        }
    }

    /// The newest lineage of which a node has told this one, or else its own.
    #[must_use]
    pub fn newest_lineage(&self) -> Lineage {
        self.lineage.max(self.reported_lineage)
    }

    /// The lineage that a force, a restore, a repair or a copy on this node has to exceed.
    #[must_use]
    pub fn highest_known_lineage(&self) -> Lineage {
        self.newest_lineage().max(self.witness_lineage)
    }

    /// Every address at which another member may listen, the most recently reported first.
    #[must_use]
    pub fn peer_addresses(&self) -> Vec<String> {
        let recorded = self
            .peers
            .values()
            .filter(|address| !address.is_empty() && !self.extra_peers.contains(address));
        self.extra_peers.iter().chain(recorded).cloned().collect()
    }

    /// Whether `other` identifies the same node of the same cluster, with the same store.
    #[must_use]
    pub fn is_same_member(&self, other: &Identity) -> bool {
        (&self.cluster, self.node, self.voter) == (&other.cluster, other.node, other.voter)
    }

    /// The cluster's id.
    #[must_use]
    pub fn cluster_id(&self) -> Guid {
        self.cluster.parse().unwrap_or(Guid(0))
    }

    fn validate(&self) -> Result<(), IdentityDefect> {
        if !(1..=64).contains(&self.node.0) {
            return Err(IdentityDefect::NodeIdOutOfRange);
        }
        if self.voter.0 == 0 {
            return Err(IdentityDefect::ZeroVoterId);
        }
        if self.cluster.parse::<Guid>().is_err() {
            return Err(IdentityDefect::MalformedClusterId);
        }
        if self.name.is_empty() || self.secret.as_str().is_empty() {
            return Err(IdentityDefect::EmptyNameOrSecret);
        }
        Ok(())
    }
}

/// Refuses a node's folder whose format this program does not know. Call it before changing
/// anything there.
///
/// # Errors
/// Only [`IdentityError::OtherFormat`].
pub fn check_format(directory: &Path) -> Result<(), IdentityError> {
    match Identity::load(directory) {
        Err(error @ IdentityError::OtherFormat { .. }) => Err(error),
        Ok(_) | Err(IdentityError::Io { .. } | IdentityError::Damaged { .. }) => Ok(()),
    }
}

/// The next incarnation number. It is greater and partly random, so that an original and its copy
/// get different ones.
#[must_use]
pub fn next_incarnation(last: u64) -> u64 {
    wolfden_engine::next_incarnation(last, wolfden_os::random::u64())
}

#[must_use]
pub fn new_guid() -> Guid {
    Guid(uuid::Uuid::new_v4().as_u128())
}

/// The ids and cluster details that a node receives when it becomes a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// The id of the cluster.
    pub cluster: Guid,
    /// The id that the newcomer got.
    pub node: NodeId,
    /// Its store's voter id.
    pub voter: VoterId,
    /// Seeds the election timeouts; the same on all nodes.
    pub seed: u64,
    /// The lineage of the cluster.
    pub lineage: Lineage,
    /// Where the members listen.
    pub peers: BTreeMap<NodeId, String>,
    /// The cluster's previous secrets, newest first. Resources may have data encrypted with them.
    pub former_secrets: Vec<Secret>,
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
            lineage: Lineage { number: 2, tie_breaker: u64::MAX },
            peers: [(NodeId(1), "127.0.0.1:1".into()), (NodeId(2), "127.0.0.1:2".into())].into(),
            former_secrets: Vec::new(),
        }
    }

    fn identity() -> Identity {
        Identity::for_member("n2".into(), "127.0.0.1:2".into(), &membership(), Secret::generate())
    }

    #[test]
    fn incarnations_increase_and_differ_between_copies() {
        let (original, copy) = (next_incarnation(5), next_incarnation(5));
        assert_ne!(original, copy, "two successors of one incarnation differ");
        assert!(
            next_incarnation(original) > copy && next_incarnation(copy) > original,
            "{original} {copy}"
        );
        assert!(next_incarnation(next_incarnation(0)) < 1 << 53, "exact as a JSON number");
    }

    #[test]
    fn save_and_load_round_trip() {
        let folder = tempfile::tempdir().expect("temp dir");
        assert_eq!(Identity::load(folder.path()).expect("no file is fine"), None);
        let mut identity = identity();
        assert_eq!(identity.peers.len(), 1, "a node is not its own peer");
        identity.save(folder.path()).expect("saved");
        identity.incarnation = 3;
        identity.save(folder.path()).expect("saved over the first");
        assert_eq!(Identity::load(folder.path()).expect("loaded"), Some(identity.clone()));
        assert_eq!(identity.cluster_id(), Guid(7));
        assert_eq!(identity.lineage, Lineage { number: 2, tie_breaker: u64::MAX });
        assert_eq!(
            fs::read_dir(folder.path()).expect("folder exists").count(),
            1,
            "no temporary file stays"
        );
    }

    #[test]
    fn corrupt_file_gives_an_error_naming_it() {
        let folder = tempfile::tempdir().expect("temp dir");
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
        check(&broken(|i| i.node = NodeId(65)));
        check(&broken(|i| i.voter = VoterId(0)));
        check(&broken(|i| i.cluster = "x".into()));
        let text = String::from_utf8(broken(|_| {})).expect("valid UTF-8");
        check(text.replace(good.secret.as_str(), "").as_bytes());
    }
}
