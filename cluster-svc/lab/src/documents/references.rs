//! Placeholders for what differs from one lab or computer to the next. The lab fills them in when a
//! document is applied, and puts them back into an export.
//!
//! | Reference | Stands for |
//! |---|---|
//! | `[[lab folder]]` | the lab's folder |
//! | `[[cluster program]]` | the `cluster` executable |
//! | `[[example library]]` | the library of the example resource type |
//! | `[[free port 8080]]` | that port if it is free at the role's address, or else any free one |
//! | `[[disk NAME]]` | the path of that disk, on whichever node owns it |
//! | `[[address NAME]]` | the loopback address that this lab uses for that IP Address |

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;

use clusres::network::address_mapping::map_to_loopback;
use clusres::storage::mounts::NodeMounts;
use serde::{Deserialize, Serialize};
use wolfden_api::built_in_types::Class;
use wolfden_api::names::{fold, same};
use wolfden_api::property_text::replace_path;
use wolfden_config::{Document, Group, Reference, Resource, Setting};
use wolfden_os::network::loopback_fallback;
use wolfden_os::private_files;

use crate::error::LabError;
use crate::folder::{REFERENCES_FILE, json_file};
use crate::installation::{EXAMPLE_LIBRARY, find_built_library};
use crate::state::LabState;

/// How many ports of the system's choice are tried when the wanted one is taken.
const PORT_ATTEMPTS: usize = 10;

/// What the lab has made of the references.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The paths that the cluster's values were given.
    pub(crate) paths: Vec<PathReference>,
    pub(crate) choices: Vec<Choice>,
    /// The text with references for each value that has had its ports, disks or addresses filled in.
    /// See [`value_key`]. In a key, the lab's paths are references too, so that it outlasts a move.
    pub(crate) originals: BTreeMap<String, String>,
}

impl Record {
    /// Without the file, an export spells out the ports, and an apply chooses them again.
    fn load(directory: &Path) -> Result<Record, LabError> {
        Ok(json_file::load(&directory.join(REFERENCES_FILE))?.unwrap_or_default())
    }

    pub(crate) fn save(&self, directory: &Path) -> Result<(), LabError> {
        let path = directory.join(REFERENCES_FILE);
        let content = serde_json::to_vec(self).expect("strings and numbers are JSON");
        private_files::replace(&path, content).map_err(|error| LabError::Directory { path, error })
    }

    /// Chooses a role's port on `host`, unless it has one. Without a host, nothing is reserved.
    fn port_of(&mut self, lab: &LabState, role: &str, host: Option<IpAddr>, wanted: u16) -> u16 {
        let is_earlier = |choice: &&Choice| choice.wanted == wanted && same(&choice.role, role);
        if let Some(earlier) = self.choices.iter().find(is_earlier) {
            return earlier.chosen.port();
        }
        let Some(host) = host else { return wanted };

        let chosen = choose_port(lab, (host, wanted).into(), &self.choices);
        self.choices.push(Choice { role: role.to_owned(), wanted, chosen });
        chosen.port()
    }

    /// Records what an export must write in place of the `filled` value of a property.
    fn remember(
        &mut self,
        type_name: &str,
        property: &str,
        mut original: Setting,
        filled: &Setting,
    ) {
        let values = match filled.clone() {
            Setting::Number(number) => vec![number.to_string()],
            mut texts => texts.strings_mut().into_iter().map(|text| text.clone()).collect(),
        };
        for (value, text) in values.into_iter().zip(original.strings_mut()) {
            if value != *text {
                self.originals.insert(value_key(type_name, property, &value), text.clone());
            }
        }
    }
}

/// Identifies a value by the resource's type instead of its name, because it may be renamed.
fn value_key(type_name: &str, property: &str, value: &str) -> String {
    format!("{}: {} = {value}", fold(type_name), fold(property))
}

/// A role keeps its port, even when the value that names it changes.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Choice {
    role: String,
    wanted: u16,
    chosen: SocketAddr,
}

/// A reference such as `[[lab folder]]`, and its value.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct PathReference {
    pub(crate) reference: String,
    pub(crate) path: String,
}

/// Fills in all references of a document that has been completed for the cluster. A dry run reserves
/// no port, and assumes that the wanted one is free.
///
/// # Errors
/// The chosen ports cannot be read or saved.
pub(crate) async fn expand(
    lab: &LabState,
    document: &mut Document,
    is_dry_run: bool,
) -> Result<(), LabError> {
    let paths = paths(lab);
    let saved = Record::load(&lab.directory)?;
    let mut record = saved.clone();
    for group in &mut document.groups {
        let has_references = |resource: &Resource| {
            let mut found = resource.parameters.values().flat_map(Setting::references);
            found.any(|reference| !reference.is_lab_path())
        };
        if !group.resources.iter().any(has_references) {
            continue;
        }

        let providers = provider_values(lab, group).await;
        let host =
            if is_dry_run { None } else { Some(effective_address(lab, role_address(group)).await) };
        for resource in &mut group.resources {
            for (name, value) in &mut resource.parameters {
                let original = value.clone();
                value.fill_references(name, |reference| match reference {
                    Reference::FreePort(wanted) => {
                        Some(record.port_of(lab, &group.name, host, wanted).to_string())
                    }
                    Reference::Disk(name) | Reference::Address(name) => {
                        providers.get(&fold(name)).cloned()
                    }
                    Reference::LabFolder
                    | Reference::LibraryFolder
                    | Reference::ClusterProgram
                    | Reference::ExampleLibrary => None,
                });
                if *value != original {
                    let mut exported = value.clone();
                    exported.replace_texts(name, |text| with_paths(text, &paths));
                    exported.replace_texts(name, |text| with_references(text, &paths));
                    record.remember(&resource.type_name, name, original, &exported);
                }
            }
        }
    }
    if record != saved && !is_dry_run {
        record.save(&lab.directory)?;
    }

    document.replace_texts(|text| with_paths(text, &paths));
    Ok(())
}

/// The reverse of [`expand`]. A value that was changed since keeps its port.
pub(crate) fn contract(lab: &LabState, document: &mut Document) -> Result<(), LabError> {
    let paths = paths(lab);
    let originals = Record::load(&lab.directory)?.originals;
    document.replace_texts(|text| with_references(text, &paths));
    for resource in document.groups.iter_mut().flat_map(|group| &mut group.resources) {
        for (name, value) in &mut resource.parameters {
            let original_of =
                |value: &str| originals.get(&value_key(&resource.type_name, name, value));
            if let Setting::Number(number) = value
                && let Some(original) = original_of(&number.to_string())
            {
                *value = Setting::Text(original.clone());
            }
            for text in value.strings_mut() {
                if let Some(original) = original_of(text) {
                    text.clone_from(original);
                }
            }
        }
    }
    Ok(())
}

/// The former values of the paths that have moved since the lab last ran. A program or a library that
/// is still there has not moved, even if the lab now runs from another installation.
pub(crate) fn moved_paths(lab: &LabState) -> Result<Vec<PathReference>, LabError> {
    let current = paths(lab);
    let mut former = Record::load(&lab.directory)?.paths;
    // The lab's folder comes last, as in `paths`.
    former.sort_by_key(|old| old.reference == Reference::LabFolder.to_string());
    former.retain(|old| {
        let is_replaced =
            |new: &PathReference| new.reference == old.reference && new.path != old.path;
        let is_lab_folder = old.reference == Reference::LabFolder.to_string();
        current.iter().any(is_replaced) && (is_lab_folder || !Path::new(&old.path).exists())
    });
    Ok(former)
}

/// Records that no value of the cluster has one of the [`moved_paths`].
pub(crate) fn remember_paths(lab: &LabState) -> Result<(), LabError> {
    let mut record = Record::load(&lab.directory)?;
    let moved = moved_paths(lab)?;
    record.paths.retain(|old| !moved.contains(old));
    for new in paths(lab) {
        if !record.paths.contains(&new) {
            record.paths.push(new);
        }
    }
    record.save(&lab.directory)
}

/// The loopback address that this lab uses for a configured one. Another lab may be using the
/// address itself.
pub(crate) async fn effective_address(lab: &LabState, configured: IpAddr) -> IpAddr {
    let shared_dir = lab.directory.join("shared");
    let mapped =
        tokio::task::spawn_blocking(move || map_to_loopback(&shared_dir, configured)).await;
    // After an error, the address resource fails too, and reports why.
    loopback_fallback(mapped.ok().and_then(Result::ok).unwrap_or(Ipv4Addr::LOCALHOST.into()))
}

/// The references to paths, with their values. The lab's folder comes last, because the others may
/// be inside it.
fn paths(lab: &LabState) -> Vec<PathReference> {
    let program = lab.service_command.first().map(|path| path.to_string_lossy().into_owned());
    let library = find_built_library(EXAMPLE_LIBRARY).map(|path| path.display().to_string());
    let all = [
        (Reference::ExampleLibrary, library),
        (Reference::ClusterProgram, program),
        (Reference::LabFolder, Some(lab.directory.display().to_string())),
    ];
    let known = all.into_iter().filter_map(|(reference, path)| Some((reference, path?)));
    known
        .map(|(reference, path)| PathReference { reference: reference.to_string(), path })
        .collect()
}

pub(crate) fn with_paths(text: &str, paths: &[PathReference]) -> String {
    paths.iter().fold(text.to_owned(), |text, item| text.replace(&item.reference, &item.path))
}

pub(crate) fn with_references(text: &str, paths: &[PathReference]) -> String {
    paths
        .iter()
        .fold(text.to_owned(), |text, item| replace_path(&text, &item.path, &item.reference))
}

/// The path of each of a group's disks and the effective address of each of its addresses, by the
/// folded name of the resource.
async fn provider_values(lab: &LabState, group: &Group) -> BTreeMap<String, String> {
    let shared_dir = lab.directory.join("shared");
    let mut values = BTreeMap::new();
    for resource in &group.resources {
        if let Some(path) = resource.text("DiskPath") {
            let volume = NodeMounts::volume(&shared_dir, Path::new(path));
            values.insert(fold(&resource.name), volume.display().to_string());
        } else if resource.class() == Class::Address
            && let Some(address) = resource.text("Address").and_then(|text| text.parse().ok())
        {
            values.insert(fold(&resource.name), effective_address(lab, address).await.to_string());
        }
    }
    values
}

/// Another program may still take the port meanwhile; then the resource fails and says so.
fn choose_port(lab: &LabState, wanted: SocketAddr, taken: &[Choice]) -> SocketAddr {
    let try_bind = |port| TcpListener::bind((wanted.ip(), port)).ok()?.local_addr().ok();
    // Binding port 0 lets the system choose a free port.
    let candidates = std::iter::once(wanted.port()).chain(std::iter::repeat_n(0, PORT_ATTEMPTS));
    let is_free = |address: &SocketAddr| {
        taken.iter().all(|choice| choice.chosen != *address) && lab.addresses.hold(*address)
    };
    candidates.filter_map(try_bind).find(is_free).unwrap_or(wanted)
}

/// The first address of a group, or else that of this computer.
fn role_address(group: &Group) -> IpAddr {
    let mut addresses =
        group.resources.iter().filter(|resource| resource.class() == Class::Address);
    let address = addresses.find_map(|resource| resource.text("Address")?.parse().ok());
    address.unwrap_or(Ipv4Addr::LOCALHOST.into())
}
