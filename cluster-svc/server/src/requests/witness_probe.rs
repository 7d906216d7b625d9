//! Whether a resource can be the witness, and of what kind, judged by the characteristics and class
//! that its library reports (reference 7.4).

use resapi_sys_mock::abi::{CLUS_CHAR_QUORUM, CLUS_RESCLASS_STORAGE};
use wolfden_api::Witness;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CHARACTERISTICS, CLUSCTL_RESOURCE_GET_CLASS_INFO,
};
use wolfden_api::codes::win32;

/// The kind of witness that a resource can be, if any. `send_control` sends a control code without
/// input to its library.
pub(crate) async fn probe_kind<E, F>(send_control: impl Fn(u32) -> F) -> Result<Option<Witness>, E>
where
    F: Future<Output = Result<(u32, Vec<u8>), E>>,
{
    let first_dword = |(code, output): (u32, Vec<u8>)| match code {
        win32::ERROR_SUCCESS => output.first_chunk().map(|bytes| u32::from_le_bytes(*bytes)),
        _ => None,
    };

    let characteristics = first_dword(send_control(CLUSCTL_RESOURCE_GET_CHARACTERISTICS).await?);
    if characteristics.is_none_or(|bits| bits & CLUS_CHAR_QUORUM == 0) {
        return Ok(None);
    }

    let class = first_dword(send_control(CLUSCTL_RESOURCE_GET_CLASS_INFO).await?);
    let is_storage = class == Some(CLUS_RESCLASS_STORAGE as u32);
    Ok(Some(if is_storage { Witness::Disk } else { Witness::FileShare }))
}
