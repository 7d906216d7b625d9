//! Encryption of a resource's secrets: data encrypted on one node can be decrypted on any other.
//!
//! A provider is a resource and the name of one of its keys. The Cluster service does the work and
//! has the keys.

use core::ffi::{c_char, c_void};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::memory;
use resapi_sys_mock::export::pointers::{check_non_null, read_string};
use resapi_sys_mock::exports;
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;

use crate::handles::{self, Cluster};
use crate::imports::WolfdenCrypt;

/// The first provider handle, chosen not to overlap libclusapi's or the workers' handles.
const FIRST_HANDLE: usize = 0x7000_0001;
/// CLUS_CREATE_CRYPT_CONTAINER_NOT_FOUND, the only flag. It has no effect, because every key always
/// exists.
const CREATE: u32 = 1;

/// An open provider.
struct Provider {
    resource: String,
    key: String,
}

#[derive(Default)]
struct Providers {
    /// How many providers have ever been opened, so that no handle is reused.
    open_count: usize,
    by_handle: BTreeMap<usize, Arc<Provider>>,
}

static PROVIDERS: Mutex<Option<Providers>> = Mutex::new(None);

fn lock() -> MutexGuard<'static, Option<Providers>> {
    PROVIDERS.lock().unwrap_or_else(PoisonError::into_inner)
}

fn open(resource: String, key: String, flags: DWORD) -> Result<HCLUSCRYPTPROVIDER, u32> {
    if flags & !CREATE != 0 {
        return Err(ERROR_INVALID_PARAMETER);
    }
    // Fail early if the resource does not exist.
    handles::open_resource(Cluster::local()?.0, &resource, 0)?;

    let mut providers = lock();
    let providers = providers.get_or_insert_default();
    let handle = FIRST_HANDLE + providers.open_count;
    providers.open_count += 1;
    providers.by_handle.insert(handle, Arc::new(Provider { resource, key }));
    Ok(handle as HCLUSCRYPTPROVIDER)
}

/// # Safety
/// `data` is readable for `size` bytes, the targets are NULL or writable.
unsafe fn crypt(
    provider: HCLUSCRYPTPROVIDER,
    encrypt: bool,
    (data, size): (*const u8, DWORD),
    output: *mut *mut u8,
    output_size: *mut DWORD,
) -> Result<(), u32> {
    let entry = lock()
        .as_ref()
        .and_then(|providers| providers.by_handle.get(&(provider as usize)).cloned());
    let provider = entry.ok_or(ERROR_INVALID_HANDLE)?;

    let cluster = Cluster::local()?;
    let resource = handles::open_resource(cluster.0, &provider.resource, 0)?;
    let key = wide::to_units(&provider.key);
    // SAFETY: the text is NUL-terminated, the rest is the caller's promise; libclusapi checks it.
    crate::registry_key::check_status(unsafe {
        WolfdenCrypt(resource.0, key.as_ptr(), encrypt.into(), data, size, output, output_size)
    })
}

exports! {
    EXPORTS;

    notes "name and type of the provider are ignored: the cluster encrypts with XChaCha20-Poly1305"
    fn OpenClusterCryptProvider(
        resource: LPCWSTR,
        provider: *const c_char,
        _kind: DWORD,
        flags: DWORD,
    ) -> Handle {
        check_non_null(provider)?;
        open(read_string(resource)?, String::new(), flags)
    }

    notes "name and type of the provider are ignored: the cluster encrypts with XChaCha20-Poly1305"
    fn OpenClusterCryptProviderEx(
        resource: LPCWSTR,
        key: LPCWSTR,
        provider: *const c_char,
        _kind: DWORD,
        flags: DWORD,
    ) -> Handle {
        check_non_null(provider)?;
        open(read_string(resource)?, read_string(key)?, flags)
    }

    fn CloseClusterCryptProvider(provider: HCLUSCRYPTPROVIDER) -> Code {
        let closed =
            lock().as_mut().and_then(|providers| providers.by_handle.remove(&(provider as usize)));
        closed.map(drop).ok_or(ERROR_INVALID_HANDLE)
    }

    notes "anyone with full access to the cluster can decrypt the data; the registry, exports and \
        checkpoints contain only ciphertext"
    fn ClusterEncrypt(
        provider: HCLUSCRYPTPROVIDER,
        data: *const u8,
        size: DWORD,
        output: *mut *mut u8,
        output_size: *mut DWORD,
    ) -> Code {
        crypt(provider, true, (data, size), output, output_size)
    }

    notes "returns error 13 if the data was modified, or was encrypted by another resource, key or \
        cluster"
    fn ClusterDecrypt(
        provider: HCLUSCRYPTPROVIDER,
        data: *const u8,
        size: DWORD,
        output: *mut *mut u8,
        output_size: *mut DWORD,
    ) -> Code {
        crypt(provider, false, (data, size), output, output_size)
    }

    fn FreeClusterCrypt(block: *mut c_void) -> Code {
        check_non_null(block)?;
        memory::release(block);
        Ok(())
    }
}
