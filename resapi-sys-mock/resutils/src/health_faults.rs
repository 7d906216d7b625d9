//! Health faults of a cluster: kept in the cluster registry below `HealthFaults`, one key for each.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::memory;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_in, read_optional_string, read_string, write_out,
};
use resapi_sys_mock::exports;
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;

use crate::imports::{ClusterRegDeleteKey, GetClusterKey};
use crate::last_error;
use crate::registry_key::{Key, OwnedKey, check_status};

/// The key of all faults.
const FAULTS_KEY: &str = "HealthFaults";

fn open_root_key(cluster: HCLUSTER) -> Result<OwnedKey, u32> {
    // SAFETY: libclusapi checks the handle.
    let key = unsafe { GetClusterKey(cluster, KEY_ALL_ACCESS) };
    if key.is_null() { Err(last_error()) } else { Ok(OwnedKey(Key(key))) }
}

fn fault_key_path(id: &str) -> Result<String, u32> {
    if id.is_empty() || id.contains('\\') {
        Err(ERROR_INVALID_PARAMETER)
    } else {
        Ok(format!("{FAULTS_KEY}\\{id}"))
    }
}

/// Frees a fault's strings and zeroes it.
///
/// # Safety
/// The fault is readable and writable; its texts are NULL or from this library.
unsafe fn free_fault(fault: *mut CLUSTER_HEALTH_FAULT) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    unsafe {
        let contents = read_in(fault)?;
        for text in [contents.Id, contents.Description, contents.Provider] {
            memory::release(text.cast());
        }
        write_out(fault, EMPTY_FAULT);
    }
    Ok(())
}

const EMPTY_FAULT: CLUSTER_HEALTH_FAULT = CLUSTER_HEALTH_FAULT {
    Id: std::ptr::null_mut(),
    ErrorType: 0,
    ErrorCode: 0,
    Description: std::ptr::null_mut(),
    Provider: std::ptr::null_mut(),
    Flags: 0,
    Reserved: 0,
};

/// Reads all faults below the cluster's root key; a missing value becomes 0 or an empty string.
/// Each fault's strings are newly allocated, and must be released with `free_fault`.
fn read_faults(root: &OwnedKey) -> Result<Vec<CLUSTER_HEALTH_FAULT>, u32> {
    let faults_key = match root.0.open(FAULTS_KEY) {
        Ok(faults_key) => faults_key,
        Err(ERROR_FILE_NOT_FOUND) => return Ok(Vec::new()),
        Err(code) => return Err(code),
    };

    let mut faults = Vec::new();
    for id in faults_key.0.subkeys()? {
        // The fault may have been removed since the keys were listed.
        let Ok(key) = faults_key.0.open(&id) else { continue };
        let string_value = |name: &str| {
            key.0.read(name).ok().and_then(|(_, bytes)| wide::decode(&bytes)).unwrap_or_default()
        };
        let dword_value = |name: &str| {
            let bytes = key.0.read(name).map(|(_, bytes)| bytes).unwrap_or_default();
            bytes.first_chunk().map_or(0, |bytes| u32::from_le_bytes(*bytes))
        };

        faults.push(CLUSTER_HEALTH_FAULT {
            Id: memory::alloc_string(&id)?,
            ErrorType: dword_value("ErrorType"),
            ErrorCode: dword_value("ErrorCode"),
            Description: memory::alloc_string(&string_value("Description"))?,
            Provider: memory::alloc_string(&string_value("Provider"))?,
            Flags: dword_value("Flags"),
            Reserved: 0,
        });
    }
    Ok(faults)
}

exports! {
    EXPORTS;

    fn InitializeClusterHealthFault(fault: *mut CLUSTER_HEALTH_FAULT) -> Code {
        check_non_null(fault)?;
        write_out(fault, EMPTY_FAULT);
        Ok(())
    }

    fn InitializeClusterHealthFaultArray(faults: *mut CLUSTER_HEALTH_FAULT_ARRAY) -> Code {
        check_non_null(faults)?;
        write_out(
            faults,
            CLUSTER_HEALTH_FAULT_ARRAY { numFaults: 0, faults: std::ptr::null_mut() },
        );
        Ok(())
    }

    fn FreeClusterHealthFault(fault: *mut CLUSTER_HEALTH_FAULT) -> Code {
        free_fault(fault)
    }

    fn FreeClusterHealthFaultArray(faults: *mut CLUSTER_HEALTH_FAULT_ARRAY) -> Code {
        let array = read_in(faults)?;
        if !array.faults.is_null() {
            for index in 0..array.numFaults as usize {
                free_fault(array.faults.add(index))?;
            }
            memory::release(array.faults.cast());
        }
        write_out(
            faults,
            CLUSTER_HEALTH_FAULT_ARRAY { numFaults: 0, faults: std::ptr::null_mut() },
        );
        Ok(())
    }

    fn ClusAddClusterHealthFault(
        cluster: HCLUSTER,
        fault: *const CLUSTER_HEALTH_FAULT,
        _reserved: DWORD,
    ) -> Code {
        let fault = read_in(fault)?;
        let key = open_root_key(cluster)?.0.create(&fault_key_path(&read_string(fault.Id)?)?)?;

        for (name, value) in [("Description", fault.Description), ("Provider", fault.Provider)] {
            key.0.write(name, REG_SZ, &wide::to_bytes(&read_optional_string(value)))?;
        }
        for (name, value) in
            [("ErrorType", fault.ErrorType), ("ErrorCode", fault.ErrorCode), ("Flags", fault.Flags)]
        {
            key.0.write(name, REG_DWORD, &value.to_le_bytes())?;
        }
        Ok(())
    }

    fn ClusRemoveClusterHealthFault(cluster: HCLUSTER, id: LPCWSTR, _flags: DWORD) -> Code {
        let path = wide::to_units(&fault_key_path(&read_string(id)?)?);
        let root = open_root_key(cluster)?;
        check_status(ClusterRegDeleteKey(root.0.0, path.as_ptr()) as u32)
    }

    fn ClusGetClusterHealthFaults(
        cluster: HCLUSTER,
        target: *mut CLUSTER_HEALTH_FAULT_ARRAY,
        _flags: DWORD,
    ) -> Code {
        check_non_null(target)?;
        let stored = read_faults(&open_root_key(cluster)?)?;

        let bytes = size_of_val(stored.as_slice());
        let faults = memory::allocate(bytes, true).cast::<CLUSTER_HEALTH_FAULT>();
        if faults.is_null() {
            return Err(ERROR_NOT_ENOUGH_MEMORY);
        }

        std::ptr::copy_nonoverlapping(stored.as_ptr(), faults, stored.len());
        write_out(target, CLUSTER_HEALTH_FAULT_ARRAY { numFaults: stored.len() as u32, faults });
        Ok(())
    }
}
