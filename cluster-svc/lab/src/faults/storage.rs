//! Cuts off a device: the nodes keep running and stay on the network, but none reaches it.

use wolfden_api::codes::win32;
use wolfden_api::{Refusal, names};
use wolfden_client::rest;
use wolfden_sim::scenario::SimError;

use crate::nodes::paths;
use crate::state::LabState;
use crate::state::node::Device;

/// Cuts or restores the paths from all nodes to the witness.
pub(crate) async fn set_witness(lab: &LabState, cut: bool) -> Result<(), Refusal> {
    let quorum = lab.rest.quorum().await;

    // The witness can be restored even if no node answers.
    let last_witness = lab.state().witness.as_ref().map(|device| device.name.clone());
    if !cut
        && quorum.is_err()
        && let Some(witness) = &last_witness
    {
        return set_device(lab, witness, cut).await;
    }

    let quorum = quorum.map_err(|error| {
        let text = format!("the witness cannot be found: {error}");
        Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text)
    })?;
    let Some(witness) = quorum.quorum_resource else {
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, SimError::NoWitness.to_string()));
    };
    set_device(lab, &witness, cut).await
}

/// Cuts or restores the paths from all nodes to the device of one resource.
pub(crate) async fn set_device(lab: &LabState, resource: &str, cut: bool) -> Result<(), Refusal> {
    // A device that is cut off can be restored even if no node answers.
    let already_cut = lab
        .state()
        .faults
        .devices
        .iter()
        .find(|device| names::same(&device.name, resource))
        .cloned();
    let device = match already_cut {
        Some(device) => device,
        None => find_device(lab, resource).await?,
    };

    {
        let faults = &mut lab.state().faults;
        faults.devices.retain(|other| other.id != device.id);
        faults.set_device(device.clone(), cut);
    }
    let outcome = if cut { "was cut off from" } else { "was reconnected to" };
    lab.emit_info(format!("{} {outcome} all nodes", device.name), None);
    paths::write_storage_links(lab)
}

pub(crate) async fn find_device(lab: &LabState, resource: &str) -> Result<Device, Refusal> {
    let refusal = |error: rest::Error| {
        let text = format!("the device of '{resource}' cannot be found: {error}");
        Refusal::new(win32::ERROR_RESOURCE_NOT_FOUND, text).with_fact("Resource", resource)
    };
    let view = lab.rest.resource(resource).await.map_err(refusal)?;
    let is_witness =
        lab.rest.quorum().await.map_err(refusal)?.quorum_resource.as_ref() == Some(&view.name);

    let device = Device::new(view.id, view.name, &view.resource_type, is_witness);
    if device.is_custom && !is_witness {
        let text = format!("'{resource}' is neither a disk nor a witness");
        return Err(
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Resource", resource)
        );
    }
    Ok(device)
}

/// Restores every storage path.
///
/// # Errors
/// As [`paths::set_storage`].
pub(crate) fn restore_all_storage(lab: &LabState) -> Result<(), Refusal> {
    lab.names().iter().try_for_each(|name| paths::set_storage(lab, name, false))
}
