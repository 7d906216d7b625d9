//! How this node starts: it forms a cluster, joins one, resumes from its folder, or rejoins because
//! that folder was restored from an older copy. A *sponsor* is a member through which a node joins.

use std::path::Path;

use serde::Deserialize;
use wolfden_api::WindowsVersion;
use wolfden_config::Document;
use wolfden_engine::replica::StoredState;
use wolfden_engine::state::JoinClaim;
use wolfden_engine::state::properties::common;
use wolfden_node::clock::Clock;
use wolfden_node::lifecycle::start;
use wolfden_node::log::LogWriter;
use wolfden_node::net::join::{self, JoinRequest};
use wolfden_node::process_files;
use wolfden_node::security::cluster_secret::{SECRET_VARIABLE, Secret};
use wolfden_node::security::secret_rotation::Secrets;
use wolfden_node::store::copy_detection::{self, Provenance};
use wolfden_node::store::identity::{self, Identity, Membership, new_guid};
use wolfden_node::store::node_dirs::NodeDirs;
use wolfden_node::store::{backup, fork_cluster};

use super::RunOptions;
use super::error::{BootstrapError, RestoredFolder, SecretError, ServiceError};

/// The part of a message that explains the effect of a restore on the cluster's credentials.
pub(super) const CREDENTIALS_REVOKED: &str =
    "it has a new secret, and all earlier tokens are revoked";

/// Establishes this node's identity from the options and from what its folder holds.
///
/// # Errors
/// The folder does not fit the options, its data is damaged, or no node admits this one.
pub(super) async fn establish_identity(
    options: &RunOptions,
    stored_identity: Option<Identity>,
    folders: &NodeDirs,
    address: &str,
    clock: Clock,
    log: &LogWriter,
) -> Result<Identity, ServiceError> {
    let directory = folders.directory.clone();
    if let Some(folder) = &options.restore {
        let identity = backup::restore(folder, folders)
            .map_err(|error| BootstrapError::Restore(Box::new(error)))?;
        log.warning(
            "CS",
            format!("the cluster was restored from {}; {CREDENTIALS_REVOKED}", folder.display()),
        );
        return Ok(identity);
    }
    if options.as_copy {
        return detach_copy(folders, log);
    }
    if options.rebuild || options.replace {
        return rebuild(options, stored_identity.as_ref(), folders, address).await;
    }

    if let Some(identity) = &stored_identity {
        if options.form || !options.join.is_empty() {
            return Err(
                BootstrapError::AlreadyMember { directory, node: identity.name.clone() }.into()
            );
        }
        if !wolfden_api::names::same(&identity.name, &options.node) {
            let stored = identity.name.clone();
            let requested = options.node.clone();
            return Err(BootstrapError::WrongNode { directory, stored, requested }.into());
        }
        return resume(options, identity, folders, address, log).await;
    }

    if folders.store.exists() {
        return Err(ServiceError::MissingIdentity { directory });
    }

    if let Some(file) = &options.lab_document {
        let text = std::fs::read_to_string(file).map_err(ServiceError::at_path(file))?;
        let document = Document::parse(&text)
            .map_err(std::io::Error::other)
            .map_err(ServiceError::at_path(file))?;
        let spec = document.form_spec(new_guid(), [new_guid(), new_guid()], address, clock.now());
        return Ok(start::form_cluster_from(folders, &spec)?);
    }
    if options.form {
        let setting = |name: &str, value: Option<u32>| value.map(|value| (name.to_owned(), value));
        let properties = [
            setting(
                common::cluster::CLUSTER_FUNCTIONAL_LEVEL,
                options.windows.map(WindowsVersion::functional_level),
            ),
            setting(common::cluster::SAME_SUBNET_DELAY, options.heartbeat),
            setting(common::cluster::SAME_SUBNET_THRESHOLD, options.threshold),
            setting(common::cluster::CROSS_SUBNET_DELAY, options.heartbeat),
            setting(common::cluster::CROSS_SUBNET_THRESHOLD, options.threshold),
            setting(common::cluster::CLUSTER_GROUP_WAIT_DELAY, options.group_wait),
        ];
        let properties = properties.into_iter().flatten().collect();

        let node = &options.node;
        let cluster = &options.cluster_name;
        let now = clock.now();
        if options.listen.ip().is_loopback() {
            return Ok(start::form_cluster(folders, node, cluster, address, properties, now)?);
        }
        let core = options
            .cluster_address
            .clone()
            .map(|subnet| start::core_spec(subnet.address, subnet.mask));
        return Ok(start::form_cluster_with_core(
            folders, node, cluster, address, properties, core, now,
        )?);
    }

    if options.join.is_empty() {
        return Err(BootstrapError::NotMember { directory }.into());
    }
    let secrets = join_secrets(options, None)?;
    let claim = join_claim(options, None, folders);
    let applicant = JoinRequest {
        name: &options.node,
        address,
        secrets: &secrets,
        claim,
        former_cluster: None,
    };
    let membership = join::join(&options.join, applicant).await?;
    init_member(folders, options, address, &membership, secrets)
}

/// `--rebuild` and `--replace`: joins with an empty store, through the nodes named by `--join` or
/// else the last known peers.
async fn rebuild(
    options: &RunOptions,
    stored_identity: Option<&Identity>,
    folders: &NodeDirs,
    address: &str,
) -> Result<Identity, ServiceError> {
    let mut sponsors = options.join.clone();
    if sponsors.is_empty() {
        sponsors.extend(stored_identity.into_iter().flat_map(Identity::peer_addresses));
    }
    if sponsors.is_empty() {
        return Err(BootstrapError::NoSponsors.into());
    }

    let secrets = join_secrets(options, stored_identity)?;
    let claim = join_claim(options, stored_identity, folders);
    let former_cluster = stored_identity.map(Identity::cluster_id);
    let applicant =
        JoinRequest { name: &options.node, address, secrets: &secrets, claim, former_cluster };
    let membership = join::join(&sponsors, applicant).await?;
    init_member(folders, options, address, &membership, secrets)
}

/// Decides whether this node applies to join as a new node, a returning member or a replacement.
fn join_claim(
    options: &RunOptions,
    stored_identity: Option<&Identity>,
    folders: &NodeDirs,
) -> JoinClaim {
    if options.replace {
        return JoinClaim::Replacing;
    }
    let Some(identity) = stored_identity else {
        // Without an identity file, a remaining store shows that this was a member. A lab rebuilds
        // only its own nodes, so its `--rebuild` is trusted even if the whole folder is lost.
        let was_node = (options.lab && options.rebuild) || folders.store.exists();
        return if was_node { JoinClaim::Returning { voter: None } } else { JoinClaim::New };
    };

    if !wolfden_api::names::same(&identity.name, &options.node)
        || copy_detection::is_from_another_machine(identity)
    {
        return JoinClaim::New;
    }

    // A copied or rolled-back folder must not claim the voter id of the original.
    let provenance = copy_detection::detect(&folders.directory, identity);
    let is_original = matches!(provenance, Ok(Provenance::Original | Provenance::Moved(_)))
        && !identity.is_rolled_back;
    JoinClaim::Returning { voter: is_original.then_some(identity.voter) }
}

/// Writes the identity and the empty store of a node that has just become a member.
fn init_member(
    folders: &NodeDirs,
    options: &RunOptions,
    address: &str,
    membership: &Membership,
    secrets: Secrets,
) -> Result<Identity, ServiceError> {
    let identity =
        Identity::for_member(options.node.clone(), address.to_owned(), membership, secrets);
    Ok(start::install_store(folders, identity, &StoredState::empty())?)
}

/// Gives a node that has rejoined its new identity and an empty store. It keeps its addresses.
pub(super) fn replace_store(directory: &Path, membership: &Membership) -> Result<(), ServiceError> {
    let folders = NodeDirs::create(directory).map_err(ServiceError::at_path(directory))?;
    let old = Identity::load(directory)?
        .ok_or_else(|| ServiceError::MissingIdentity { directory: directory.to_owned() })?;

    let secrets = old.secrets();
    let mut identity = Identity::for_member(old.name, old.address, membership, secrets);
    identity.interfaces = old.interfaces;
    identity.api_address = old.api_address;
    identity.witness_lineage = old.witness_lineage;
    start::install_store(&folders, identity, &StoredState::empty())?;
    Ok(())
}

/// Resumes from the folder, unless it is a copy (an error) or was rolled back (rejoins).
async fn resume(
    options: &RunOptions,
    identity: &Identity,
    folders: &NodeDirs,
    address: &str,
    log: &LogWriter,
) -> Result<Identity, ServiceError> {
    if copy_detection::is_from_another_machine(identity) && !options.force_quorum {
        let directory = folders.directory.clone();
        let node = identity.name.clone();
        return Err(BootstrapError::OtherMachine { directory, node }.into());
    }

    let provenance = copy_detection::detect(&folders.directory, identity)
        .map_err(ServiceError::at_path(&folders.directory))?;
    match &provenance {
        Provenance::Copy(original) => {
            let directory = folders.directory.clone();
            let original = original.clone();
            let node = identity.name.clone();
            let cluster = identity.cluster.clone();
            return Err(BootstrapError::Copied { directory, original, node, cluster }.into());
        }
        Provenance::Moved(from) => {
            log.info("CS", format!("this node has moved here from {}", from.display()))
        }
        Provenance::Restored => process_files::remove_all_but_own(&folders.run),
        Provenance::Original => {}
    }

    let is_intact = provenance != Provenance::Restored && !identity.is_rolled_back;
    // Forcing quorum declares this store authoritative, whatever its history.
    if is_intact || options.force_quorum {
        if !is_intact {
            let text = "this store is an old one: credentials that were revoked since are valid \
                again; run `cluster rotate-secret`";
            log.warning("CS", text.into());
        }
        return Ok(identity.clone());
    }
    rejoin_after_rollback(options, identity, folders, address, log).await
}

/// Rejoins with an empty store, because the store was rolled back and has lost votes and
/// acknowledged writes. If it kept voting, the cluster could lose committed changes.
async fn rejoin_after_rollback(
    options: &RunOptions,
    identity: &Identity,
    folders: &NodeDirs,
    address: &str,
    log: &LogWriter,
) -> Result<Identity, ServiceError> {
    let folder =
        RestoredFolder { directory: folders.directory.clone(), node: identity.name.clone() };
    let sponsors = identity.peer_addresses();
    if sponsors.is_empty() {
        return Err(BootstrapError::RestoredWithoutPeers(folder).into());
    }

    log.warning("CS", format!("{folder}; it joins again through {}", sponsors.join(", ")));
    let secrets = identity.secrets();
    let claim = JoinClaim::Rejoining {
        voter: None,
        lineage: identity.newest_lineage(),
        request: identity::next_incarnation(identity.incarnation),
    };
    let applicant = JoinRequest {
        name: &identity.name,
        address,
        secrets: &secrets,
        claim,
        former_cluster: None,
    };

    let joined = join::join(&sponsors, applicant).await;
    let membership =
        joined.map_err(|error| BootstrapError::RejoinFailed { folder, source: Box::new(error) })?;
    init_member(folders, options, address, &membership, secrets)
}

/// `--as-copy`: turns a copied folder into a separate single-node cluster.
fn detach_copy(folders: &NodeDirs, log: &LogWriter) -> Result<Identity, ServiceError> {
    let directory = &folders.directory;
    let detached = fork_cluster::fork(std::slice::from_ref(directory))
        .map_err(|error| BootstrapError::Fork(Box::new(error)))?;
    log.warning(
        "CS",
        format!(
            "this copy is a cluster of its own from now on, with everything up to entry {}",
            detached.index
        ),
    );
    Ok(Identity::load(directory)?
        .ok_or_else(|| BootstrapError::EmptyCopy { directory: directory.clone() })?)
}

/// The secrets of the cluster to join: from `--secret-file`, the environment, or the stored
/// identity.
fn join_secrets(
    options: &RunOptions,
    stored_identity: Option<&Identity>,
) -> Result<Secrets, SecretError> {
    if let Some(file) = &options.secret_file {
        return read_secret_file(file).map(Into::into);
    }
    if let Some(text) = std::env::var_os(SECRET_VARIABLE) {
        return text
            .to_str()
            .and_then(Secret::parse)
            .map(Into::into)
            .ok_or(SecretError::InvalidVariable);
    }
    stored_identity.map(Identity::secrets).ok_or(SecretError::NotGiven)
}

fn read_secret_file(file: &Path) -> Result<Secret, SecretError> {
    /// The only field that is needed from a member's identity file.
    #[derive(Deserialize)]
    struct Member {
        secret: Secret,
    }

    let unreadable = |source| SecretError::UnreadableFile { file: file.to_owned(), source };
    let text = wolfden_text::read(file, identity::MAX_BYTES as usize).map_err(unreadable)?;
    match serde_json::from_str::<Member>(&text) {
        Ok(member) => Ok(member.secret),
        Err(_) => {
            Secret::parse(&text).ok_or_else(|| SecretError::InvalidFile { file: file.to_owned() })
        }
    }
}
