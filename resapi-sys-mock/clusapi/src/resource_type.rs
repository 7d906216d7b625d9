//! Resource types, which have no handles: they are named with the cluster's handle.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{read_optional_string, read_string};
use resapi_sys_mock::exports;
use wolfden_api::codes::win32::*;
use wolfden_api::{Operation, TypeRef};

use crate::handles;

// The default poll intervals (reference 04.1).
const DEFAULT_LOOKS_ALIVE_MS: u32 = 5_000;
const DEFAULT_IS_ALIVE_MS: u32 = 60_000;

exports! {
    EXPORTS;

    fn CreateClusterResourceType(
        cluster: HCLUSTER,
        name: LPCWSTR,
        display_name: LPCWSTR,
        dll: LPCWSTR,
        looks_alive_ms: DWORD,
        is_alive_ms: DWORD,
    ) -> Code {
        create(
            cluster,
            read_string(name)?,
            read_string(display_name)?,
            read_string(dll)?,
            (looks_alive_ms, is_alive_ms),
            String::new(),
        )
    }

    fn CreateClusterResourceTypeEx(
        cluster: HCLUSTER,
        name: LPCWSTR,
        display_name: LPCWSTR,
        dll: LPCWSTR,
        looks_alive_ms: DWORD,
        is_alive_ms: DWORD,
        reason: LPCWSTR,
    ) -> Code {
        let intervals_ms = (looks_alive_ms, is_alive_ms);
        create(
            cluster,
            read_string(name)?,
            read_string(display_name)?,
            read_string(dll)?,
            intervals_ms,
            read_optional_string(reason),
        )
    }

    fn DeleteClusterResourceType(cluster: HCLUSTER, name: LPCWSTR) -> Code {
        let object = handles::cluster(cluster)?;
        let name = TypeRef::Name(read_string(name)?);
        object.execute(Operation::DeleteType { name }, String::new()).map(drop)
    }

    fn DeleteClusterResourceTypeEx(cluster: HCLUSTER, name: LPCWSTR, reason: LPCWSTR) -> Code {
        let object = handles::cluster(cluster)?;
        let name = TypeRef::Name(read_string(name)?);
        object.execute(Operation::DeleteType { name }, read_optional_string(reason)).map(drop)
    }
}

fn create(
    cluster: HANDLE,
    name: String,
    display_name: String,
    dll_name: String,
    (looks_alive_ms, is_alive_ms): (u32, u32),
    reason: String,
) -> Result<(), u32> {
    let object = handles::cluster(cluster)?;
    if name.is_empty() || dll_name.is_empty() {
        return Err(ERROR_INVALID_PARAMETER);
    }

    // 0 and `u32::MAX` (CLUSTER_RESTYPE_DEFAULT_LOOKS_ALIVE and the like) select the default.
    let or_default =
        |value: u32, default: u32| if value == 0 || value == u32::MAX { default } else { value };
    let looks_alive_ms = or_default(looks_alive_ms, DEFAULT_LOOKS_ALIVE_MS);
    let is_alive_ms = or_default(is_alive_ms, DEFAULT_IS_ALIVE_MS);

    let operation =
        Operation::CreateType { name, display_name, dll_name, looks_alive_ms, is_alive_ms };
    object.execute(operation, reason).map(drop)
}
