//! The control codes of a Cluster Shared Volume. The Cluster service answers them, because the
//! disk's library does not know that its disk is shared.

use resapi_sys_mock::property_list;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_DISABLE_SHARED_VOLUME_DIRECTIO,
    CLUSCTL_RESOURCE_ENABLE_SHARED_VOLUME_DIRECTIO, CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO,
    CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX, CLUSCTL_RESOURCE_STORAGE_GET_SHARED_VOLUME_INFO,
};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{Operation, RequestError};
use wolfden_engine::state::{ClusterState, REDIRECTED_ACCESS, ResourceState};
use wolfden_view::SharedVolumeView;

use super::available_disks;
use super::backend::Backend;
use super::control_codes::ControlOutcome;
use super::operations::execute;

/// CLUSPROP_SYNTAX_LIST_VALUE_BINARY.
const BINARY_VALUE: u32 = 0x0001_0001;
/// The size of CLUS_CSV_VOLUME_INFO, and of its two names in UTF-16 units (MS-CMRP 2.2.3.18).
const VOLUME_INFO_BYTES: u32 = 640;
const FRIENDLY_NAME_UNITS: usize = 260;
const VOLUME_NAME_UNITS: usize = 50;

/// Handles the shared volume control codes (MS-CMRP 3.1.4.3.1.48, .52 and .53) and GET_DISK_INFO.
/// Returns `None` for any other code, or if the target is not a shared volume.
pub(super) async fn control(
    backend: &dyn Backend,
    state: &ClusterState,
    target: &Object,
    code: u32,
) -> Result<Option<ControlOutcome>, RequestError> {
    let Object::Resource(id) = target else { return Ok(None) };
    let Some(volume) = state.resources.get(id).and_then(|disk| state.shared_volume(disk.group))
    else {
        return Ok(None);
    };

    let view = SharedVolumeView::new(state, volume);
    let output = match code {
        CLUSCTL_RESOURCE_STORAGE_GET_SHARED_VOLUME_INFO
            if volume.disk.state != ResourceState::Online =>
        {
            return Ok(Some(ControlOutcome::Refused(
                win32::ERROR_RESOURCE_NOT_ONLINE,
                "the disk is not online".to_owned(),
            )));
        }
        CLUSCTL_RESOURCE_STORAGE_GET_SHARED_VOLUME_INFO => {
            volume_info(&view, &volume_name(backend, state, target).await)
        }
        CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO | CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX => {
            let disks = available_disks::disks_and_users(backend, state).await?;
            let Some((disk, _)) = disks.iter().find(|(_, user)| *user == Some(*id)) else {
                return Ok(None);
            };
            let is_extended = code == CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX;
            property_list::build_values(&disk.info_values(
                None,
                clusres::SHARED_FILE_SYSTEM,
                is_extended,
            ))
        }
        // A disk has only one volume, so the name in the input is not needed.
        CLUSCTL_RESOURCE_ENABLE_SHARED_VOLUME_DIRECTIO
        | CLUSCTL_RESOURCE_DISABLE_SHARED_VOLUME_DIRECTIO => {
            let is_redirected = code == CLUSCTL_RESOURCE_DISABLE_SHARED_VOLUME_DIRECTIO;
            let values =
                vec![(REDIRECTED_ACCESS.to_owned(), Some(Value::dword(is_redirected.into())))];
            execute(
                backend,
                [Operation::SetPrivate { object: Object::Group(volume.group.id), values }],
            )
            .await?;
            fixed_text(&volume_name(backend, state, target).await, VOLUME_NAME_UNITS)
        }
        _ => return Ok(None),
    };
    Ok(Some(ControlOutcome::Completed(win32::ERROR_SUCCESS, output)))
}

/// The name of a disk's volume; empty if the disk cannot be found.
async fn volume_name(backend: &dyn Backend, state: &ClusterState, disk: &Object) -> String {
    available_disks::identity(backend, state, disk)
        .await
        .map(|disk| disk.volume_name())
        .unwrap_or_default()
}

/// A value list with one CLUS_CSV_VOLUME_INFO.
fn volume_info(view: &SharedVolumeView, volume_name: &str) -> Vec<u8> {
    let volume_offset = 0_u64;
    let partition_number = 1;
    let backup_state = 0;
    let end_mark = 0_u32;

    let mut list = [BINARY_VALUE, VOLUME_INFO_BYTES].map(u32::to_le_bytes).concat();
    list.extend(volume_offset.to_le_bytes());
    list.extend([partition_number, view.fault_state, backup_state].map(u32::to_le_bytes).concat());
    list.extend(fixed_text(&view.name, FRIENDLY_NAME_UNITS));
    list.extend(fixed_text(volume_name, VOLUME_NAME_UNITS));
    list.extend(end_mark.to_le_bytes());
    list
}

/// UTF-16, padded with at least one NUL to this many units.
fn fixed_text(text: &str, units: usize) -> Vec<u8> {
    text.encode_utf16()
        .take(units - 1)
        .chain(std::iter::repeat(0))
        .take(units)
        .flat_map(u16::to_le_bytes)
        .collect()
}
