//! What a client needs to know about its resource, from the cluster.

use std::collections::{BTreeSet, VecDeque};
use std::path::PathBuf;

use wolfden_api::built_in_types::Class;
use wolfden_api::rpc::Kind;
use wolfden_client::rest;
use wolfden_history::RoleStatus;
use wolfden_project::client::{ADDRESS_VARIABLE, Properties};
use wolfden_view::ResourceView;
use wolfden_view::states::{NodeState, ResourceState};

use super::disk_use::{DataNotOnDisk, DiskUse};

/// For how many milliseconds a resource and the programs that it depends on have been offline on every
/// node; `None` unless that is certain.
pub async fn offline_ms(cluster: &rest::Client, resource: &ResourceView) -> Option<u64> {
    if resource.state != ResourceState::Offline {
        return None;
    }
    let mut programs = providers_of(cluster, &resource.name).await.ok()?;
    programs.retain(|provider| Class::of(&provider.resource_type) == Class::Other);
    // A node that was removed may still be running it.
    let is_owner_down = cluster.node(&resource.owner_node).await.ok()?.state == NodeState::Down;
    if is_owner_down || programs.iter().any(|program| program.state != ResourceState::Offline) {
        return None;
    }
    programs.iter().chain([resource]).map(|view| view.since_ms).min()
}

/// Why a client cannot be given its environment.
#[derive(Debug, thiserror::Error)]
pub enum PropertiesError {
    /// The cluster does not answer, or has no such resource.
    #[error(transparent)]
    Cluster(#[from] rest::Error),
    /// Without an address, many clients would connect to a server on this computer instead.
    #[error("the IP address that {0} depends on is not online")]
    NoAddress(String),
}

/// The resource's private properties, and the nearest online address that it depends on.
///
/// # Errors
/// The lookup fails, or the resource depends on addresses and none of them is online.
pub async fn client_properties(
    cluster: &rest::Client,
    resource: &str,
) -> Result<Properties, PropertiesError> {
    let parameters = cluster.parameters(Kind::Resource, resource).await?;
    let mut properties: Properties =
        parameters.into_iter().map(|(name, property)| (name, property.value)).collect();

    let mut needs_address = false;
    for provider in providers_of(cluster, resource).await? {
        if Class::of(&provider.resource_type) != Class::Address {
            continue;
        }

        needs_address = true;
        if provider.state != ResourceState::Online {
            continue;
        }
        let parameters = cluster.parameters(Kind::Resource, &provider.name).await?;
        let address = ["MappedAddress", "Address"]
            .into_iter()
            .find_map(|name| parameters.get(name)?.value.as_str().filter(|text| !text.is_empty()));
        if let Some(address) = address {
            properties.insert(ADDRESS_VARIABLE.into(), address.into());
            return Ok(properties);
        }
    }
    if needs_address {
        return Err(PropertiesError::NoAddress(resource.to_owned()));
    }
    Ok(properties)
}

/// The folders of the disks that a resource depends on.
///
/// # Errors
/// The lookup fails.
pub async fn client_disks(
    cluster: &rest::Client,
    resource: &str,
) -> Result<Vec<PathBuf>, rest::Error> {
    let providers = providers_of(cluster, resource).await?;
    let is_provider = |name: &String| providers.iter().any(|provider| provider.name == *name);
    let mut disks = cluster.disks().await?;
    disks.retain(|disk| disk.resource.as_ref().is_some_and(is_provider));
    Ok(disks.into_iter().map(|disk| disk.path.into()).collect())
}

/// Why a client's data may have survived a failover that it would not survive on real nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MovedData {
    /// The resource depends on the disks with these folders, but may store its data elsewhere.
    WithDisks(Vec<PathBuf>),
    /// It depends on none, and this says which files the nodes share.
    WithSharedFiles(String),
}

/// `None` if the role has stayed on one node from `since` on, in the history's time, or if it has no
/// disk and its nodes have their own files.
///
/// # Errors
/// The lab does not answer.
pub async fn moved_data(
    lab: &rest::Client,
    group: &str,
    resource: &str,
    since: u64,
) -> Result<Option<MovedData>, rest::Error> {
    let history = lab.history().await?;
    let Some(role) = history.role(group) else { return Ok(None) };
    let spans = role.spans.iter().filter(|span| span.state.is_up() && span.to >= since);
    if spans.flat_map(|span| &span.node).collect::<BTreeSet<&String>>().len() < 2 {
        return Ok(None);
    }
    match client_disks(lab, resource).await {
        Ok(disks) if !disks.is_empty() => return Ok(Some(MovedData::WithDisks(disks))),
        // Without a node to ask, the role's disks stand for the resource's.
        Err(_) if !role.disks.is_empty() => return Ok(Some(MovedData::WithDisks(Vec::new()))),
        Ok(_) | Err(_) => {}
    }

    let view = lab.lab().await?;
    let all = || "the nodes share this computer's files".to_owned();
    let reason = view.shared_folders.into_iter().next();
    Ok(reason.or(view.private_folders.is_empty().then(all)).map(MovedData::WithSharedFiles))
}

/// Tells `disk_use` whether its resource may have been offline, and returns its verdict.
///
/// # Errors
/// The data has survived a failover outside the role's disks.
pub async fn check_disk_use(
    cluster: &rest::Client,
    disk_use: &mut DiskUse,
) -> Result<(), DataNotOnDisk> {
    let Err(finding) = disk_use.verdict() else { return Ok(()) };
    // Without an answer, it is safer to assume that it has.
    if has_role_stopped(cluster, &finding.resource).await.unwrap_or(true) {
        disk_use.note_offline();
    }
    disk_use.verdict()
}

/// Whether the history shows that a resource's role has been stopped, in whole or in part.
async fn has_role_stopped(cluster: &rest::Client, resource: &str) -> Result<bool, rest::Error> {
    let group = cluster.resource(resource).await?.owner_group;
    let history = cluster.history().await?;
    let roles = history.roles.iter().filter(|role| role.name == group);
    let mut spans = roles.flat_map(|role| &role.spans);
    Ok(spans.any(|span| matches!(span.state, RoleStatus::Stopping | RoleStatus::Partial)))
}

/// The resources that a resource depends on, directly or indirectly, the nearest first.
async fn providers_of(
    cluster: &rest::Client,
    resource: &str,
) -> Result<Vec<ResourceView>, rest::Error> {
    let mut providers = Vec::new();
    let mut names = VecDeque::from(cluster.resource(resource).await?.depends_on);
    while let Some(name) = names.pop_front() {
        let provider = cluster.resource(&name).await?;
        names.extend(provider.depends_on.iter().cloned());
        providers.push(provider);
    }
    Ok(providers)
}
