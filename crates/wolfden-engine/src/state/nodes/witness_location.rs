//! Where the witness's store is.
//!
//! One voter must never have two stores, so a location is fixed for the life of a voter id. Any change
//! of it, by whatever route, replaces the witness (docs/internals/witness.md).

use clusreg::Hive;
use serde::{Deserialize, Serialize};
use wolfden_api::Guid;
use wolfden_api::built_in_types::Class;
use wolfden_api::object::Object;

/// The settings that locate the witness's store, as they were when its voter was created. Credentials
/// are not among them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessLocation {
    /// `Quorum\Path`: the folder on the device. It is empty for a Cloud Witness, which has none.
    pub folder: String,
    /// The names and values of the properties that select the device. Numbers are in decimal.
    device: Vec<(String, String)>,
    /// The store is directly in `folder` of a disk, and not in a subfolder for the resource. Format
    /// 9 and its predecessors put it there.
    pub lacks_resource_folder: bool,
}

impl WitnessLocation {
    /// The location that the registry describes for this quorum resource now.
    #[must_use]
    pub fn read(hive: &Hive, resource: Guid) -> WitnessLocation {
        let key = Object::Resource(resource).key();
        let parameters = Object::Resource(resource).parameters_key();
        let property = |name: &str| {
            let number = || hive.dword(&parameters, name).filter(|number| *number != 0);
            let value = hive.sz(&parameters, name).or_else(|| Some(number()?.to_string()));
            Some((name.to_owned(), value.filter(|value| !value.is_empty())?))
        };

        let class = Class::of(&hive.sz(&key, "Type").unwrap_or_default());
        let device = match class {
            // The first of these that is set selects the disk.
            Class::Disk => Vec::from_iter(
                ["DiskPath", "Signature", "DiskSignature", "DiskIdGuid"]
                    .into_iter()
                    .find_map(property),
            ),
            Class::ShareWitness => Vec::from_iter(property("SharePath")),
            Class::CloudWitness => {
                ["AccountName", "EndPointInfo"].into_iter().filter_map(property).collect()
            }
            // The private properties of other types are not interpreted.
            _ => vec![("Name".to_owned(), hive.sz(&key, "Name").unwrap_or_default())],
        };
        let folder = hive.sz("Quorum", "Path").filter(|_| class != Class::CloudWitness);
        WitnessLocation { folder: folder.unwrap_or_default(), device, lacks_resource_folder: false }
    }

    /// Whether the registry still describes this location.
    pub(in crate::state) fn is_stated_in(&self, hive: &Hive, resource: Guid) -> bool {
        let stated = WitnessLocation::read(hive, resource);
        self.folder == stated.folder && self.device == stated.device
    }

    /// The value of one of the properties that select the device; empty if it is not set.
    #[must_use]
    pub fn property(&self, name: &str) -> &str {
        self.device.iter().find(|(own, _)| own == name).map_or("", |(_, value)| value)
    }
}
