//! The access level of a handle (MS-CMRP 3.1.4.2.116). Every client is entitled to full access, so
//! a handle gets the level that the client requests.

use wolfden_api::codes::win32::ERROR_INVALID_PARAMETER;

const CLUSAPI_READ_ACCESS: u32 = 0x1;
const CLUSAPI_CHANGE_ACCESS: u32 = 0x2;
const MAXIMUM_ALLOWED: u32 = 0x0200_0000;
const GENERIC_ALL: u32 = 0x1000_0000;
const GENERIC_EXECUTE: u32 = 0x2000_0000;
const GENERIC_WRITE: u32 = 0x4000_0000;
const GENERIC_READ: u32 = 0x8000_0000;

/// What a handle to an object permits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    Read,
    All,
}

impl Access {
    /// The level that `dwDesiredAccess` requests. Change access without read access is invalid.
    pub(super) fn from_desired(mask: u32) -> Result<Access, u32> {
        let has_any = |bits: u32| mask & bits != 0;
        if has_any(MAXIMUM_ALLOWED | GENERIC_ALL | GENERIC_EXECUTE | GENERIC_WRITE) {
            return Ok(Access::All);
        }

        if !has_any(CLUSAPI_CHANGE_ACCESS) {
            Ok(Access::Read)
        } else if has_any(CLUSAPI_READ_ACCESS | GENERIC_READ) {
            Ok(Access::All)
        } else {
            Err(ERROR_INVALID_PARAMETER)
        }
    }

    /// The value of `lpdwGrantedAccess`.
    pub(super) fn granted_mask(self) -> u32 {
        match self {
            Access::Read => GENERIC_READ,
            Access::All => GENERIC_ALL,
        }
    }
}
