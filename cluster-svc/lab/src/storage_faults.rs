//! Cutting a node's storage path: the node keeps running and stays on the network, but cannot reach
//! any disk or share.
//!
//! The cut is a file in the folder where a node keeps its process files. Every quorum device access
//! checks for it first, and fails as for a device that is not ready (21 ERROR_NOT_READY). So a cut
//! outlives a restart of the node, as a pulled cable does. Its disks lose their mount points at
//! once.
//!
//! A single device, such as the witness, is cut off by naming it in a second file there.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use clusres::storage::device::{CUT_FILE, StoragePath};
use clusres::storage::mounts::NodeMounts;
use wolfden_api::built_in_types::Class;
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, names};
use wolfden_client::rest;
use wolfden_node::arbitration_record::{self, ArbitrationEvent};
use wolfden_os::private_files;
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::parse_json_body;
use wolfden_view::lab::StorageChange;

use super::lab_state::{LabState, MutableState};
use super::routes::to_response;

/// The device of a resource.
#[derive(Clone, Debug)]
pub(super) struct Device {
    id: String,
    pub(super) name: String,
    is_witness: bool,
    /// Its library may use storage that the lab knows nothing about.
    pub(super) is_custom: bool,
}

pub(super) async fn set_storage_path(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let change: StorageChange = match parse_json_body(&body) {
        Ok(change) => change,
        Err(error) => {
            let text = format!("invalid request: {error}; send {{ Node or Device, Cut }}");
            return ApiError::from(Refusal::new(win32::ERROR_INVALID_DATA, text)).into_response();
        }
    };
    let result = match (&change.node, &change.device) {
        (Some(node), None) => lab.set_storage(&lab.resolve_name(node), change.cut),
        (None, Some(resource)) => lab.set_device(resource, change.cut).await,
        _ => Err(Refusal::new(
            win32::ERROR_INVALID_DATA,
            "invalid request: send either Node or Device",
        )),
    };
    to_response(&lab, result)
}

impl LabState {
    /// Cuts or restores the storage path of a node.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_NODE_NOT_FOUND` for an unknown node, `ERROR_ACCESS_DENIED` when the file
    /// cannot be made or removed.
    pub(super) fn set_storage(&self, name: &str, cut: bool) -> Result<(), Refusal> {
        self.require_state(name, "known", |_| true)?;
        let run_dir = self
            .state()
            .members
            .get(name)
            .map(super::node_process::LabNode::run_dir)
            .unwrap_or_default();
        let storage = StoragePath::for_node(&run_dir);
        if storage.is_cut() == cut {
            return Ok(());
        }

        let path = run_dir.join(CUT_FILE);
        let marked = private_files::create_dir(&run_dir).and_then(|()| storage.set_cut(cut));
        // Record the cut before the disks are unmounted, which takes time and makes resources fail.
        self.record_cuts();
        marked.and_then(|()| self.mounts_of(name).set_cut(cut)).map_err(|error| {
            let text =
                format!("{}: {error}; the storage path of {name} is unchanged", path.display());
            Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Node", name)
        })?;
        self.write_storage_links()?;

        let outcome = if cut {
            "was cut, so the node cannot reach any disk or share"
        } else {
            "was restored"
        };
        self.emit_info(format!("the storage path of {name} {outcome}"), Some(name));
        Ok(())
    }

    /// Cuts or restores the paths from all nodes to the device of one resource.
    async fn set_device(&self, resource: &str, cut: bool) -> Result<(), Refusal> {
        // A device that is cut off can be restored even if no node answers.
        let already_cut = self
            .state()
            .cut_devices
            .iter()
            .find(|device| names::same(&device.name, resource))
            .cloned();
        let device = match already_cut {
            Some(device) => device,
            None => self.find_device(resource).await?,
        };

        self.state().cut_devices.retain(|other| other.id != device.id);
        if cut {
            self.state().cut_devices.push(device.clone());
        }
        let outcome = if cut { "was cut off from" } else { "was reconnected to" };
        self.emit_info(format!("{} {outcome} all nodes", device.name), None);
        self.write_storage_links()
    }

    pub(super) async fn find_device(&self, resource: &str) -> Result<Device, Refusal> {
        let refusal = |error: rest::Error| {
            let text = format!("the device of '{resource}' cannot be found: {error}");
            Refusal::new(win32::ERROR_RESOURCE_NOT_FOUND, text).with_fact("Resource", resource)
        };
        let view = self.rest.resource(resource).await.map_err(refusal)?;
        let is_witness =
            self.rest.quorum().await.map_err(refusal)?.quorum_resource.as_ref() == Some(&view.name);

        let class = Class::of(&view.resource_type);
        let is_custom = class.witness().is_none() && class != Class::Pool;
        if is_custom && !is_witness {
            let text = format!("'{resource}' is neither a disk nor a witness");
            return Err(
                Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Resource", resource)
            );
        }
        Ok(Device { id: view.id, name: view.name, is_witness, is_custom })
    }

    /// Brings every node's paths to storage in line with the sites, the cables and the devices that
    /// are cut off.
    pub(super) fn write_storage_links(&self) -> Result<(), Refusal> {
        self.names().iter().try_for_each(|name| {
            self.state().write_storage_link(name).map_err(|error| {
                let text = format!(
                    "{}: {error}; the storage path of {name} is unchanged",
                    self.directory.join(name).display()
                );
                Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Node", name)
            })
        })
    }

    /// The mount points of a node's disks.
    pub(super) fn mounts_of(&self, name: &str) -> NodeMounts {
        NodeMounts::for_node(&self.directory.join("shared"), name)
    }

    /// Restores every storage path.
    ///
    /// # Errors
    /// As [`LabState::set_storage`].
    pub(super) fn restore_all_storage(&self) -> Result<(), Refusal> {
        self.names().iter().try_for_each(|name| self.set_storage(name, false))
    }
}

impl MutableState {
    /// Writes the state of a node's storage path, for the node's processes to read.
    pub(super) fn write_storage_link(&mut self, name: &str) -> std::io::Result<()> {
        let Some(member) = self.members.get_mut(name) else { return Ok(()) };
        let link = self.sites.path_to_device(&name.to_owned(), &());
        let devices: Vec<&Device> = self.cut_devices.iter().chain(&member.lost_share).collect();
        if !devices.is_empty() || link.is_none_or(|link| !link.is_ideal()) {
            private_files::create_dir(&member.run_dir())?;
        }

        let storage = StoragePath::for_node(&member.run_dir());
        storage.set_link(link)?;
        storage.set_cut_devices(devices.iter().map(|device| (&*device.id, &*device.name)))?;

        let is_witness_cut = storage.is_broken() || devices.iter().any(|device| device.is_witness);
        if member.is_witness_cut == is_witness_cut {
            return Ok(());
        }
        member.is_witness_cut = is_witness_cut;
        arbitration_record::append(
            &member.dir.with_file_name("shared"),
            name,
            ArbitrationEvent::StorageCut(is_witness_cut),
        )
    }
}
