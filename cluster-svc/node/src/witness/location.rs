//! The witness store's location: on the device of the quorum resource, in the folder that
//! `Quorum\Path` names.
//!
//! The node's task reads the cluster's state without touching a device; the folder is resolved
//! later, on the thread that may block.

use std::path::{Component, Path, PathBuf};

use clusreg::Hive;
use clusres::storage::device::{self, DiskSelector};
use wolfden_api::Guid;
use wolfden_api::built_in_types::Class;
use wolfden_api::object::Object;
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::{ClusterState, WitnessLocation};

use super::cloud_settings::CloudSettings;

/// The folder on the device when `Quorum\Path` says nothing (reference 07.4).
const DEFAULT_FOLDER: &str = "MSCS";
/// Below the shared directory: the folders of quorum resources of other types, one per resource.
const OTHER_TYPES_DIR: &str = "quorum";

/// Why the witness's folder cannot be located.
#[derive(Debug, thiserror::Error)]
pub(super) enum LocationError {
    #[error("{0}")]
    Device(resapi::Error),
    /// The value of `Quorum\Path`, which leads out of the device.
    #[error(
        "{0} is not a folder on the quorum device; set another one with the quorum, \
         {DEFAULT_FOLDER} for example"
    )]
    InvalidPath(String),
}

impl From<resapi::Error> for LocationError {
    fn from(error: resapi::Error) -> Self {
        Self::Device(error)
    }
}

/// Where the witness's store is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    Folder(DeviceSpec),
    Cloud(CloudSettings),
}

impl Location {
    /// The location of a quorum resource's witness. Only the resource's type and a cloud witness's key
    /// come from the registry, whose other values may already describe a successor.
    pub(crate) fn new(
        state: &ClusterState,
        resource: Guid,
        location: &WitnessLocation,
    ) -> Location {
        let hive = &state.hive;
        let Some(mut cloud) = CloudSettings::read(hive, resource) else {
            return Location::Folder(DeviceSpec::new(hive, resource, location));
        };
        cloud.account_name = location.property("AccountName").to_owned();
        cloud.endpoint = location.property("EndPointInfo").to_owned();
        Location::Cloud(cloud.within(state.config.detection_time()))
    }

    /// The location of the cluster's witness; `None` unless it has this voter id.
    pub(crate) fn of_voter(state: &ClusterState, voter: VoterId) -> Option<Location> {
        let witness = state.quorum.witness.as_ref().filter(|witness| witness.voter == voter)?;
        Some(Location::new(state, witness.resource, &witness.location))
    }
}

/// What the registry says about a quorum device that is a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DeviceSpec {
    pub(super) resource: Guid,
    device: DeviceKind,
    path: String,
    lacks_resource_folder: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum DeviceKind {
    Disk(DiskSelector),
    Share { path: String },
    Other,
}

impl DeviceSpec {
    pub(super) fn new(hive: &Hive, resource: Guid, location: &WitnessLocation) -> DeviceSpec {
        let text = |name| location.property(name).to_owned();
        let number = |name| location.property(name).parse().unwrap_or_default();
        let type_name = hive.sz(&Object::Resource(resource).key(), "Type").unwrap_or_default();
        let class = Class::of(&type_name);

        let device = if class == Class::Disk {
            DeviceKind::Disk(DiskSelector::read(text, number))
        } else if class == Class::ShareWitness {
            DeviceKind::Share { path: text("SharePath") }
        } else {
            DeviceKind::Other
        };
        let lacks_resource_folder = location.lacks_resource_folder;
        DeviceSpec { resource, device, path: location.folder.clone(), lacks_resource_folder }
    }

    /// The folder of the witness's store. The device has to be there, the folder need not.
    ///
    /// # Errors
    /// When the device is missing or the path is invalid.
    pub(super) fn folder(&self, shared_dir: &Path) -> Result<PathBuf, LocationError> {
        // A device may hold the store of an earlier cluster, whose witness had the same voter id.
        // The id of the resource keeps the two apart.
        let id = self.resource.to_string();
        Ok(match &self.device {
            DeviceKind::Disk(selector) => {
                let folder = device::disk_folder(shared_dir, selector)?.join(self.relative_path()?);
                if self.lacks_resource_folder { folder } else { folder.join(id) }
            }
            DeviceKind::Share { path } => {
                device::share_folder(shared_dir, path, &id)?.join(self.relative_path()?)
            }
            DeviceKind::Other => {
                shared_dir.join(OTHER_TYPES_DIR).join(id).join(self.relative_path()?)
            }
        })
    }

    /// `Quorum\Path` relative to the device. A drive letter is ignored: the resource determines the
    /// device.
    fn relative_path(&self) -> Result<PathBuf, LocationError> {
        let text = self.path.replace('\\', "/");
        let text = match text.split_once(':') {
            Some((drive, rest)) if drive.len() == 1 => rest,
            Some(_) | None => &text,
        };
        let path: PathBuf =
            text.split('/').filter(|part| !part.is_empty() && *part != ".").collect();
        if !path.components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(LocationError::InvalidPath(self.path.clone()));
        }
        Ok(if path.as_os_str().is_empty() { DEFAULT_FOLDER.into() } else { path })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clusreg::FileTime;
    use wolfden_api::registry::{Batch, Value};

    const ID: Guid = Guid(5);

    fn resolve_folder(
        type_name: &str,
        parameters: &[(&str, Value)],
        path: &str,
        shared: &Path,
    ) -> Result<PathBuf, LocationError> {
        let mut hive = Hive::new();
        let key = format!("Resources\\{ID}");
        let mut batch = Batch::at("").create_key(&key).set_value("Type", Value::sz(type_name));
        batch = batch.create_key(format!("{key}\\Parameters"));
        for (name, value) in parameters {
            batch = batch.set_value(*name, value.clone());
        }
        hive.apply(&batch, FileTime(1)).expect("valid batch");
        let batch = Batch::at("").create_key("Quorum").set_value("Path", Value::sz(path));
        hive.apply(&batch, FileTime(2)).expect("valid batch");
        DeviceSpec::new(&hive, ID, &WitnessLocation::read(&hive, ID)).folder(shared)
    }

    #[test]
    fn folder_is_resolved_on_the_device_of_the_resource() {
        let shared = tempfile::tempdir().expect("temp dir");
        let check = |type_name: &str, parameters: &[(&str, Value)], path: &str, expected: &str| {
            let actual =
                resolve_folder(type_name, parameters, path, shared.path()).expect(expected);
            assert_eq!(actual, shared.path().join(expected), "{type_name} {path}");
        };
        check("Physical Disk", &[("DiskPath", Value::sz("q"))], "", &format!("disks/q/MSCS/{ID}"));
        check(
            "physical disk",
            &[("DiskPath", Value::sz("disks/q"))],
            "MSCS\\deep\\",
            &format!("disks/q/MSCS/deep/{ID}"),
        );
        check(
            "Physical Disk",
            &[("Signature", Value::dword(255))],
            "Q:\\x",
            &format!("disks/000000ff/x/{ID}"),
        );
        check(
            "Physical Disk",
            &[("DiskSignature", Value::dword(1))],
            "/x/./y",
            &format!("disks/00000001/x/y/{ID}"),
        );
        check("File Share Witness", &[("SharePath", Value::sz("s"))], "", &format!("s/{ID}/MSCS"));
        check("Mine", &[], "", &format!("quorum/{ID}/MSCS"));
        let assert_refused = |parameters: &[(&str, Value)], path: &str, part: &str| {
            let error = resolve_folder("Physical Disk", parameters, path, shared.path())
                .expect_err(part)
                .to_string();
            assert!(error.contains(part), "{error}");
        };
        assert_refused(
            &[("DiskPath", Value::sz("q"))],
            "..\\x",
            "not a folder on the quorum device",
        );
        assert_refused(&[], "", "set DiskPath");
        assert_refused(&[("DiskPath", Value::sz("/no/such/disk"))], "", "/no/such/disk");
    }
}
