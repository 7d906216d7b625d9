//! Finds a resource's *providers*, the resources that it depends on, by type or by class (reference
//! 03.3, 08.4). `desired` is the access mask for the returned handle; 0 keeps the access of the
//! cluster handle.

use core::ffi::c_void;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{read_in, read_string};
use resapi_sys_mock::exports;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CLASS_INFO, CLUSCTL_RESOURCE_GET_RESOURCE_TYPE,
};
use wolfden_api::codes::win32::*;

use crate::handles::{self, Cluster};
use crate::run_callback;

/// Maximum depth of a dependency tree (reference 03.1).
const MAX_LEVELS: usize = 100;

/// The class of a resource.
pub(crate) fn class_of(resource: HRESOURCE) -> Result<i32, u32> {
    let output = handles::resource_control(resource, CLUSCTL_RESOURCE_GET_CLASS_INFO)?;
    Ok(output.first_chunk().map_or(CLUS_RESCLASS_UNKNOWN, |bytes| i32::from_le_bytes(*bytes)))
}

fn type_of(resource: HRESOURCE) -> Result<String, u32> {
    handles::resource_control_string(resource, CLUSCTL_RESOURCE_GET_RESOURCE_TYPE)
}

/// Opens the first provider that satisfies `is_match`: breadth first if `recursive`, else among
/// direct providers. Returns `ERROR_DEPENDENCY_NOT_FOUND` if there is none.
fn find_provider(
    cluster: HCLUSTER,
    resource: HRESOURCE,
    recursive: bool,
    desired: u32,
    is_match: impl Fn(HRESOURCE) -> bool,
) -> Result<HRESOURCE, u32> {
    let mut level = handles::related_names(resource, CLUSTER_RESOURCE_ENUM_DEPENDS)?;
    for _ in 0..MAX_LEVELS {
        let mut next = Vec::new();
        for name in level {
            let provider = handles::open_resource(cluster, &name, desired)?;
            if is_match(provider.0) {
                return Ok(provider.into_raw());
            }
            if recursive {
                next.extend(handles::related_names(provider.0, CLUSTER_RESOURCE_ENUM_DEPENDS)?);
            }
        }

        if next.is_empty() {
            break;
        }
        level = next;
    }
    Err(ERROR_DEPENDENCY_NOT_FOUND)
}

pub(crate) fn find_provider_by_type(
    cluster: HCLUSTER,
    resource: HRESOURCE,
    type_name: &str,
    recursive: bool,
    desired: u32,
) -> Result<HRESOURCE, u32> {
    find_provider(cluster, resource, recursive, desired, |candidate| {
        type_of(candidate).is_ok_and(|candidate| wolfden_api::names::same(&candidate, type_name))
    })
}

fn find_provider_by_class(
    cluster: HCLUSTER,
    resource: HRESOURCE,
    class_info: CLUS_RESOURCE_CLASS_INFO,
    recursive: bool,
    desired: u32,
) -> Result<HRESOURCE, u32> {
    find_provider(cluster, resource, recursive, desired, |candidate| {
        class_of(candidate) == Ok(class_info.rc)
    })
}

exports! {
    EXPORTS;

    fn ResUtilGetResourceDependency(resource: HANDLE, type_name: LPCWSTR) -> Handle {
        let cluster = handles::cluster_of(resource)?;
        find_provider_by_type(cluster.0, resource, &read_string(type_name)?, false, 0)
    }

    fn ResUtilGetResourceDependencyEx(
        resource: HANDLE,
        type_name: LPCWSTR,
        desired: DWORD,
    ) -> Handle {
        let cluster = handles::cluster_of(resource)?;
        find_provider_by_type(cluster.0, resource, &read_string(type_name)?, false, desired)
    }

    fn ResUtilGetResourceDependencyByName(
        cluster: HCLUSTER,
        resource: HANDLE,
        type_name: LPCWSTR,
        recursive: BOOL,
    ) -> Handle {
        find_provider_by_type(cluster, resource, &read_string(type_name)?, recursive != 0, 0)
    }

    fn ResUtilGetResourceDependencyByNameEx(
        cluster: HCLUSTER,
        resource: HANDLE,
        type_name: LPCWSTR,
        recursive: BOOL,
        desired: DWORD,
    ) -> Handle {
        find_provider_by_type(cluster, resource, &read_string(type_name)?, recursive != 0, desired)
    }

    fn ResUtilGetResourceDependencyByClass(
        cluster: HCLUSTER,
        resource: HANDLE,
        class: *mut CLUS_RESOURCE_CLASS_INFO,
        recursive: BOOL,
    ) -> Handle {
        find_provider_by_class(cluster, resource, read_in(class)?, recursive != 0, 0)
    }

    fn ResUtilGetResourceDependencyByClassEx(
        cluster: HCLUSTER,
        resource: HANDLE,
        class: *mut CLUS_RESOURCE_CLASS_INFO,
        recursive: BOOL,
        desired: DWORD,
    ) -> Handle {
        find_provider_by_class(cluster, resource, read_in(class)?, recursive != 0, desired)
    }

    fn ResUtilGetResourceNameDependency(name: LPCWSTR, type_name: LPCWSTR) -> Handle {
        let name = read_string(name)?;
        let type_name = read_string(type_name)?;
        let cluster = Cluster::local()?;
        let resource = handles::open_resource(cluster.0, &name, 0)?;
        find_provider_by_type(cluster.0, resource.0, &type_name, false, 0)
    }

    fn ResUtilGetResourceNameDependencyEx(
        name: LPCWSTR,
        type_name: LPCWSTR,
        desired: DWORD,
    ) -> Handle {
        let name = read_string(name)?;
        let type_name = read_string(type_name)?;
        let cluster = Cluster::local()?;
        let resource = handles::open_resource(cluster.0, &name, 0)?;
        find_provider_by_type(cluster.0, resource.0, &type_name, false, desired)
    }

    fn ResUtilResourceDepEnum(
        resource: HRESOURCE,
        mask: DWORD,
        callback: LPRESOURCE_CALLBACK_EX,
        parameter: *mut c_void,
    ) -> Code {
        let callback = callback.ok_or(ERROR_INVALID_PARAMETER)?;
        let cluster = handles::cluster_of(resource)?;
        for name in handles::related_names(resource, mask)? {
            let Ok(other) = handles::open_resource(cluster.0, &name, 0) else { continue };
            match run_callback(|| callback(cluster.0, resource, other.0, parameter)) {
                ERROR_SUCCESS => {}
                ERROR_NO_MORE_ITEMS => return Ok(()),
                code => return Err(code),
            }
        }
        Ok(())
    }
}
