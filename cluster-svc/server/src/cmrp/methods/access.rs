//! The access level of a handle (MS-CMRP 3.1.4.2.116). Every client is entitled to all, and gets
//! what it asks for.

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
    /// The level that `dwDesiredAccess` asks for. The right to change cannot be had without the
    /// right to read.
    pub(super) fn from_desired(mask: u32) -> Result<Access, u32> {
        let has_any = |bits: u32| mask & bits != 0;
        if has_any(MAXIMUM_ALLOWED | GENERIC_ALL | GENERIC_EXECUTE | GENERIC_WRITE) {
            return Ok(Access::All);
        }
        match (has_any(CLUSAPI_READ_ACCESS | GENERIC_READ), has_any(CLUSAPI_CHANGE_ACCESS)) {
            (true, true) => Ok(Access::All),
            (false, true) => Err(ERROR_INVALID_PARAMETER),
            (_, false) => Ok(Access::Read),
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
