//! Encryption on behalf of `libresutils`, which exports the public functions. The node encrypts, so
//! clients never hold a key.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{check_non_null, read_bytes, read_string, write_out};
use resapi_sys_mock::export::{self, Code, memory};
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{CryptAction, Kind, Request, Response};

use crate::handles;

/// Maximum input size of one call.
const MAX_BYTES: u32 = 16 << 20;

/// Encrypts (`encrypt` not 0) or decrypts for a resource with the named key. The caller frees the
/// output with LocalFree.
///
/// # Safety
/// The name is NUL-terminated, `data` readable for `size` bytes, and both targets are writable.
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub unsafe extern "system" fn WolfdenCrypt(
    resource: HRESOURCE,
    key: LPCWSTR,
    encrypt: BOOL,
    data: *const u8,
    size: DWORD,
    output: *mut *mut u8,
    output_size: *mut DWORD,
) -> DWORD {
    export::run::<Code>("WolfdenCrypt", &crate::HOOKS, || {
        let object = handles::object(resource, Kind::Resource)?;
        object.check_change_access()?;
        if size > MAX_BYTES {
            return Err(ERROR_INVALID_PARAMETER);
        }

        // SAFETY: the caller's promise.
        let key = unsafe { read_string(key) }?;
        // SAFETY: as above.
        let data = unsafe { read_bytes(data, size) }?.to_vec();
        check_non_null(output)?;
        check_non_null(output_size)?;

        let action = if encrypt == 0 { CryptAction::Decrypt } else { CryptAction::Encrypt };
        let request = Request::Crypt { resource: object.id.clone(), key, action, data };
        match object.session.request(&request)? {
            Response::ControlResult { code: ERROR_SUCCESS, output: result } => {
                // SAFETY: the caller's promise.
                unsafe {
                    write_out(output, memory::alloc_bytes(&result)?);
                    write_out(output_size, result.len() as DWORD);
                }
                Ok(())
            }
            Response::ControlResult { code, .. } => Err(code),
            _ => Err(RPC_S_CALL_FAILED),
        }
    })
}
