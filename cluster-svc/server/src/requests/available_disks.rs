//! Which resource uses which disk, and the disks that none uses (reference 05,
//! STORAGE_GET_AVAILABLE_DISKS).
//!
//! A storage library may respond itself, since it knows its devices. Otherwise the response lists
//! this cluster's candidates for a Physical Disk.

use std::path::{Path, PathBuf};

use clusres::storage::device::{self, DiskSelector};
use clusres::storage::shared_volumes::common_path;
use clusres::{Disk, DiskIdentity};
use resapi_sys_mock::abi::CLUS_RESCLASS_STORAGE;
use wolfden_api::built_in_types::Class;
use wolfden_api::built_in_values::drive_letter;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO, CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS,
    CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS_EX,
};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Refusal, RequestError};
use wolfden_engine::state::{ClusterState, Resource};
use wolfden_node::shared_storage;
use wolfden_view::{DiskView, FileSystem, SharedVolumeView};

use super::backend::Backend;

/// Handles STORAGE_GET_AVAILABLE_DISKS(_EX). `None` for any other code, or if the type is not of
/// the storage class.
pub(super) async fn list(
    backend: &dyn Backend,
    state: &ClusterState,
    type_name: &str,
    code: u32,
) -> Result<Option<Vec<u8>>, RequestError> {
    let is_extended = code == CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS_EX;
    if code != CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS && !is_extended {
        return Ok(None);
    }

    let resource_type = state.find_type(type_name)?;
    let name = resource_type.config.name.clone();
    let library = resource_type.config.dll_name.clone();
    let (status, class) = backend
        .type_control(name, library, CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO, Vec::new())
        .await?;
    if status != win32::ERROR_SUCCESS || !class.starts_with(&CLUS_RESCLASS_STORAGE.to_le_bytes()) {
        return Ok(None);
    }

    let find = move |shared_dir: &Path, used: &[PathBuf], _: &[Guid]| {
        clusres::free_disks(shared_dir, used, is_extended)
    };
    Ok(Some(with_used_folders(backend, state, find).await?))
}

/// All disks, each with the resource that uses it.
///
/// # Errors
/// `ERROR_NOT_READY` if the shared storage hangs.
pub(crate) async fn views(
    backend: &dyn Backend,
    state: &ClusterState,
) -> Result<Vec<DiskView>, Refusal> {
    let shared_dir = backend.shared_dir();
    let disks = disks_and_users(backend, state).await?;

    // The available disks get the free names in order, so adding one disk does not change the names
    // of the others.
    let mut free_names = (1..=u32::MAX)
        .map(|number| format!("Cluster Disk {number}"))
        .filter(|name| state.find_resource(name).is_none());

    let mut views = Vec::new();
    for (disk, user) in disks {
        let resource = user.and_then(|id| state.resources.get(&id));
        let shared_volume =
            resource.and_then(|resource| SharedVolumeView::of_resource(state, resource));
        let drive =
            user.and_then(|id| state.hive.sz(&Object::Resource(id).parameters_key(), "Drive"));
        let (letter, file_system, volume_path) = match &shared_volume {
            Some(volume) => (None, FileSystem::Csvfs, common_path(&shared_dir, &volume.name)),
            None => {
                (drive.and_then(|text| drive_letter(&text).ok()), FileSystem::Ntfs, disk.volume)
            }
        };

        let resource = resource.map(|resource| resource.config.name.clone());
        views.push(DiskView {
            number: disk.number,
            id: disk.identity.id_in_braces(),
            signature: disk.identity.signature,
            volume_name: disk.identity.volume_name(),
            device_name: disk.identity.device_name(letter),
            name: disk.identity.name,
            file_system,
            path: disk.folder.display().to_string(),
            volume_path: volume_path.display().to_string(),
            size: disk.total_bytes,
            free_space: disk.free_bytes,
            resource_name: resource.clone().or_else(|| free_names.next()).unwrap_or_default(),
            resource,
            shared_volume,
        });
    }
    Ok(views)
}

/// All disks, each with the id of the resource that uses it.
pub(super) async fn disks_and_users(
    backend: &dyn Backend,
    state: &ClusterState,
) -> Result<Vec<(Disk, Option<Guid>)>, Refusal> {
    let list = |shared_dir: &Path, used: &[PathBuf], users: &[Guid]| -> Vec<(Disk, Option<Guid>)> {
        let with_user = |disk: Disk| {
            let user =
                used.iter().position(|folder| *folder == disk.folder).map(|index| users[index]);
            (disk, user)
        };
        clusres::list_disks(shared_dir, used).into_iter().map(with_user).collect()
    };
    with_used_folders(backend, state, list).await
}

/// The identity of a resource's disk; `None` if it has no disk, or the disk cannot be found.
pub(crate) async fn identity(
    backend: &dyn Backend,
    state: &ClusterState,
    object: &Object,
) -> Option<DiskIdentity> {
    let Object::Resource(id) = object else { return None };
    let selector = selector(state, state.resources.get(id)?)?;
    let shared_dir = backend.shared_dir();
    if selector.path.is_empty() {
        return access_storage(move || selector.identity(&shared_dir)).await.ok().flatten();
    }
    selector.identity(&shared_dir)
}

/// Calls `read`, on a thread that may hang, with the shared directory, the folders that resources
/// use as disks, and the ids of those resources in the same order.
async fn with_used_folders<T: Send + 'static>(
    backend: &dyn Backend,
    state: &ClusterState,
    read: impl FnOnce(&Path, &[PathBuf], &[Guid]) -> T + Send + 'static,
) -> Result<T, Refusal> {
    let with_id = |resource: &Resource| Some((selector(state, resource)?, resource.id));
    let selectors: Vec<(DiskSelector, Guid)> =
        state.resources.values().filter_map(with_id).collect();
    let shared_dir = backend.shared_dir();

    let read = move || {
        // A resource whose disk is not configured or does not exist uses none.
        let resolve = |(selector, id): (DiskSelector, Guid)| {
            Some((device::disk_folder(&shared_dir, &selector).ok()?, id))
        };
        let (used, users): (Vec<PathBuf>, Vec<Guid>) =
            selectors.into_iter().filter_map(resolve).unzip();
        read(&shared_dir, &used, &users)
    };
    access_storage(read).await
}

/// Runs `read` on another thread, with a timeout, because access to the shared storage can hang.
async fn access_storage<T: Send + 'static>(
    read: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Refusal> {
    let result =
        tokio::task::spawn_blocking(move || shared_storage::call(shared_storage::TIMEOUT, read))
            .await;
    let timed_out = || {
        Refusal::new(
            win32::ERROR_NOT_READY,
            "The shared storage does not answer; check its server.",
        )
    };
    result.ok().flatten().ok_or_else(timed_out)
}

/// The properties that identify a resource's disk; `None` if its type does not use a disk.
fn selector(state: &ClusterState, resource: &Resource) -> Option<DiskSelector> {
    let key = Object::Resource(resource.id).parameters_key();
    let text = |name: &str| state.hive.sz(&key, name).unwrap_or_default();

    // A storage pool is emulated by a folder next to those of the disks, so it also uses a disk.
    if resource.config.class == Class::Pool {
        let path = Some(text("PoolPath"))
            .filter(|path| !path.is_empty())
            .unwrap_or_else(|| resource.config.name.clone());
        return Some(DiskSelector { path, ..DiskSelector::default() });
    }

    (resource.config.class == Class::Disk)
        .then(|| DiskSelector::read(text, |name| state.hive.dword(&key, name).unwrap_or(0)))
}
