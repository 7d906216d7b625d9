//! How this node starts: it forms a cluster, joins one, resumes from its folder, or rejoins because that folder has
//! changed.

use std::path::Path;

use cluster_engine::replica::Stored;
use serde::Deserialize;

use cluster_node::clock::Clock;
use cluster_node::copy;
use cluster_node::identity::{self, Identity};
use cluster_node::join::{self, Applicant};
use cluster_node::log::LogWriter;
use cluster_node::place::{self, Provenance};
use cluster_node::process_files;
use cluster_node::secret::{SECRET_VARIABLE, Secret};
use cluster_node::secrets::Secrets;
use cluster_node::start::{self, Folders};
use cluster_node::wire::Membership;

use super::trouble::Trouble;
use super::{RunOptions, again};

/// Finds out who this node is.
///
/// # Errors
/// In words, with what to do.
pub(super) async fn identify(
    options: &RunOptions,
    known: Option<Identity>,
    folders: &Folders,
    address: &str,
    clock: Clock,
    log: &LogWriter,
) -> Result<Identity, Trouble> {
    let directory = folders.directory.display();
    if options.as_copy {
        return Ok(own_cluster(folders, log)?);
    }
    if let Some(known) = known.as_ref().filter(|_| !options.rejoin.is_empty()) {
        let membership = again::rejoin(&options.rejoin, known, address, log).await;
        return settle(folders, options, address, &membership, known.secrets());
    }
    if options.rebuild {
        return join_anew(options, known.as_ref(), folders, address).await;
    }
    if let Some(identity) = &known {
        if options.form || !options.join.is_empty() {
            return Err(format!(
                "{directory} belongs to node '{}' of a cluster already; start it without --form and --join, or with another --dir",
                identity.name
            )
            .into());
        }
        if !cluster_api::names::same(&identity.name, &options.node) {
            return Err(format!(
                "{directory} belongs to node '{}', not '{}'; name the right one",
                identity.name, options.node
            )
            .into());
        }
        return go_on(options, identity, folders, address, log).await;
    }
    if folders.store.exists() {
        return Err(Trouble::no_identity(&folders.directory));
    }
    if options.form {
        let setting = |name: &str, value: Option<u32>| value.map(|value| (name.to_owned(), value));
        let properties = [
            setting("SameSubnetDelay", options.heartbeat),
            setting("SameSubnetThreshold", options.threshold),
            setting("ClusterGroupWaitDelay", options.group_wait),
        ];
        let properties = properties.into_iter().flatten().collect();
        let (node, cluster, at) = (&options.node, &options.cluster_name, clock.now());
        if options.listen.ip().is_loopback() {
            return Ok(start::form(folders, node, cluster, address, properties, at)?);
        }
        let core = options.cluster_address.clone().map(|subnet| start::core_at(subnet.address, subnet.mask));
        return Ok(start::form_found_at(folders, node, cluster, address, properties, core, at)?);
    }
    if options.join.is_empty() {
        let text = "holds no node yet; add --form for a new cluster, or --join ADDRESS of a member";
        return Err(format!("{directory} {text}").into());
    }
    let secrets = secrets(options, None)?;
    let applicant = Applicant { name: &options.node, address, secrets: &secrets, returns: false };
    let membership = join::join(&options.join, applicant).await?;
    settle(folders, options, address, &membership, secrets)
}

/// Becomes a member again with an empty store, through the nodes that were named, or those that were known last.
async fn join_anew(
    options: &RunOptions,
    known: Option<&Identity>,
    folders: &Folders,
    address: &str,
) -> Result<Identity, Trouble> {
    let mut sponsors = options.join.clone();
    if sponsors.is_empty() {
        sponsors.extend(known.into_iter().flat_map(|identity| identity.peers.values().cloned()));
    }
    if sponsors.is_empty() {
        return Err("the addresses of the other nodes are unknown; add --join ADDRESS of one of them"
            .to_owned()
            .into());
    }
    let secrets = secrets(options, known)?;
    let applicant = Applicant { name: &options.node, address, secrets: &secrets, returns: true };
    let membership = join::join(&sponsors, applicant).await?;
    settle(folders, options, address, &membership, secrets)
}

/// The identity and the empty store of a node that has just become a member.
fn settle(
    folders: &Folders,
    options: &RunOptions,
    address: &str,
    membership: &Membership,
    secrets: Secrets,
) -> Result<Identity, Trouble> {
    let identity = Identity::of_member(options.node.clone(), address.to_owned(), membership, secrets);
    Ok(start::settle(folders, identity, &Stored::empty())?)
}

/// Goes on with what is in the folder, if that is what this node has left there.
async fn go_on(
    options: &RunOptions,
    identity: &Identity,
    folders: &Folders,
    address: &str,
    log: &LogWriter,
) -> Result<Identity, Trouble> {
    let directory = folders.directory.display();
    let standing = place::look(&folders.directory, identity).map_err(|error| format!("{directory}: {error}"))?;
    match &standing {
        Provenance::Copy(of) => {
            return Err(format!(
                "{directory} is a copy of {}, where node '{}' of cluster {} lives; nothing was started. {}",
                of.display(),
                identity.name,
                identity.cluster,
                "To turn the copy into a separate cluster, start it with --as-copy"
            )
            .into());
        }
        Provenance::Moved(from) => log.line("CS", format!("this node has moved here from {}", from.display())),
        Provenance::PutBack => process_files::forget_all(&folders.run),
        Provenance::Home => {}
    }
    let is_whole = standing != Provenance::PutBack && !identity.has_forgotten;
    // Whoever forces quorum says that this store is the truth, whatever it was.
    if is_whole || options.force_quorum {
        return Ok(identity.clone());
    }
    join_again(options, identity, folders, address, log).await
}

/// The store was put back to an earlier state and has forgotten what this node promised since: who it voted for, which
/// changes it acknowledged. With its vote the cluster could lose them, so it is filled anew from the others.
async fn join_again(
    options: &RunOptions,
    identity: &Identity,
    folders: &Folders,
    address: &str,
    log: &LogWriter,
) -> Result<Identity, Trouble> {
    let directory = folders.directory.display();
    let told = format!("{directory} was restored from a copy, and lacks what node '{}' did since", identity.name);
    let remedy = "If this folder is all that is left of the cluster, start it with --as-copy";
    let sponsors: Vec<String> = identity.peers.values().filter(|address| !address.is_empty()).cloned().collect();
    if sponsors.is_empty() {
        return Err(format!(
            "{told}. It knows no other node to rebuild from; if there are any, start it with --rebuild --join ADDRESS. {remedy}"
        )
        .into());
    }
    log.warning("CS", format!("{told}; it joins again through {}", sponsors.join(", ")));
    let secrets = identity.secrets();
    let applicant = Applicant { name: &identity.name, address, secrets: &secrets, returns: true };
    let joined = join::join(&sponsors, applicant).await;
    let membership = joined.map_err(|error| format!("{told}. It could not join again: {error}. {remedy}"))?;
    settle(folders, options, address, &membership, secrets)
}

/// `--as-copy`
fn own_cluster(folders: &Folders, log: &LogWriter) -> Result<Identity, String> {
    let directory = &folders.directory;
    let made = copy::make_own(std::slice::from_ref(directory))?;
    log.warning(
        "CS",
        format!("this copy is a cluster of its own from now on, with everything up to entry {}", made.index),
    );
    let identity = Identity::load(directory).map_err(|error| error.to_string())?;
    identity.ok_or_else(|| format!("{} holds no node", directory.display()))
}

/// The secret of the cluster that is to be joined.
fn secrets(options: &RunOptions, known: Option<&Identity>) -> Result<Secrets, String> {
    if let Some(file) = &options.secret_file {
        return secret_in(file).map(Into::into);
    }
    if let Some(text) = std::env::var_os(SECRET_VARIABLE) {
        let read = text.to_str().and_then(Secret::read);
        return read
            .map(Into::into)
            .ok_or_else(|| format!("the variable {SECRET_VARIABLE} holds no secret; use that of a member"));
    }
    let missing = "joining needs the secret of the cluster; name a file that holds it with --secret-file, the identity.json in the \
                   folder of a member for example";
    known.map(Identity::secrets).ok_or_else(|| format!("{missing}, or set {SECRET_VARIABLE}"))
}

fn secret_in(file: &Path) -> Result<Secret, String> {
    /// What is read of a member's identity file.
    #[derive(Deserialize)]
    struct Member {
        secret: Secret,
    }
    let failed = |what: &str| {
        format!("{}: {what}; name the identity.json of a member, or a file with the secret alone", file.display())
    };
    let facts = std::fs::metadata(file).map_err(|error| failed(&error.to_string()))?;
    if facts.len() > identity::MAX_BYTES {
        return Err(failed("the file is too long"));
    }
    let text = std::fs::read_to_string(file).map_err(|error| failed(&error.to_string()))?;
    match serde_json::from_str::<Member>(&text) {
        Ok(member) => Ok(member.secret),
        Err(_) => Secret::read(&text).ok_or_else(|| failed("it holds no secret")),
    }
}
