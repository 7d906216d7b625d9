//! The Windows equivalent of
//! [`HostClient::query_cluster`](resapi_sys_mock::host::HostClient::query_cluster), implemented
//! with the functions of `clusapi.dll`. Resources are identified by name.

use core::ffi::c_void;
use std::ptr::{null, null_mut};

use resapi_sys_mock::abi::{ClusterResourceOnline, ClusterResourceStateUnknown};
use resapi_sys_mock::host::{DESCRIBE_RESOURCE, ResourceSummary};
use resapi_sys_mock::wide;
use wolfden_api::codes::control::CLUSCTL_RESOURCE_GET_RESOURCE_TYPE;
use wolfden_api::codes::win32::{
    ERROR_GEN_FAILURE, ERROR_MORE_DATA, ERROR_NO_MORE_ITEMS, ERROR_SUCCESS,
};

/// `CLUSTER_RESOURCE_ENUM_DEPENDS`.
const ENUM_DEPENDS: u32 = 1;
/// The room for a name, in UTF-16 units.
const NAME_UNITS: u32 = 32_768;
const FIRST_OUTPUT_BYTES: u32 = 4096;
/// The maximum number of attempts to fetch an output whose size keeps growing.
const MAX_ATTEMPTS: usize = 8;

type Raw = *mut c_void;

#[link(name = "clusapi", kind = "raw-dylib")]
unsafe extern "system" {
    fn OpenCluster(name: *const u16) -> Raw;
    fn CloseCluster(cluster: Raw) -> i32;
    fn OpenClusterResource(cluster: Raw, name: *const u16) -> Raw;
    fn CloseClusterResource(resource: Raw) -> i32;
    fn GetClusterResourceState(
        resource: Raw,
        node: *mut u16,
        node_units: *mut u32,
        group: *mut u16,
        group_units: *mut u32,
    ) -> i32;
    fn ClusterResourceOpenEnum(resource: Raw, kinds: u32) -> Raw;
    fn ClusterResourceEnum(
        enumeration: Raw,
        index: u32,
        kind: *mut u32,
        name: *mut u16,
        units: *mut u32,
    ) -> u32;
    fn ClusterResourceCloseEnum(enumeration: Raw) -> u32;
    fn ClusterResourceControl(
        resource: Raw,
        node: Raw,
        code: u32,
        input: *const c_void,
        input_size: u32,
        output: Raw,
        output_size: u32,
        returned: *mut u32,
    ) -> u32;
}

/// An open handle, and the function that closes it.
struct Handle<R> {
    raw: Raw,
    close: unsafe extern "system" fn(Raw) -> R,
}

impl<R> Handle<R> {
    /// Takes ownership of `raw`. If `raw` is NULL, fails with the thread's last Win32 error.
    fn new(raw: Raw, close: unsafe extern "system" fn(Raw) -> R) -> Result<Self, u32> {
        if raw.is_null() { Err(last_error()) } else { Ok(Self { raw, close }) }
    }
}

impl<R> Drop for Handle<R> {
    fn drop(&mut self) {
        // SAFETY: the handle is open, and this is the function that closes its kind.
        unsafe { (self.close)(self.raw) };
    }
}

pub(crate) fn query_cluster(name: &str, code: u32, input: &[u8]) -> Result<Vec<u8>, u32> {
    let units = wide::to_units(name);
    // SAFETY: NULL names the cluster of this node.
    let cluster = Handle::new(unsafe { OpenCluster(null()) }, CloseCluster)?;
    // SAFETY: the cluster is open, and the name NUL-terminated.
    let resource = Handle::new(
        unsafe { OpenClusterResource(cluster.raw, units.as_ptr()) },
        CloseClusterResource,
    )?;

    match code {
        DESCRIBE_RESOURCE => describe(&resource, name).map(ResourceSummary::encode),
        code => control(&resource, code, input),
    }
}

/// The reported node is the owner, which is the local node while `online` or `offline` runs.
fn describe(resource: &Handle<i32>, name: &str) -> Result<ResourceSummary, u32> {
    let mut node = vec![0; NAME_UNITS as usize];
    let mut group = vec![0; NAME_UNITS as usize];
    let mut node_units = NAME_UNITS;
    let mut group_units = NAME_UNITS;
    // SAFETY: the resource is open, and both buffers have the room stated.
    let state = unsafe {
        GetClusterResourceState(
            resource.raw,
            node.as_mut_ptr(),
            &mut node_units,
            group.as_mut_ptr(),
            &mut group_units,
        )
    };
    if state == ClusterResourceStateUnknown {
        return Err(last_error());
    }

    Ok(ResourceSummary {
        name: name.to_owned(),
        type_name: wide::decode(&control(resource, CLUSCTL_RESOURCE_GET_RESOURCE_TYPE, &[])?)
            .unwrap_or_default(),
        group: text(&group),
        node: text(&node),
        is_online: state == ClusterResourceOnline,
        providers: providers(resource)?,
    })
}

/// The names of the resources that `resource` depends on.
fn providers(resource: &Handle<i32>) -> Result<Vec<String>, u32> {
    // SAFETY: the resource is open.
    let list = Handle::new(
        unsafe { ClusterResourceOpenEnum(resource.raw, ENUM_DEPENDS) },
        ClusterResourceCloseEnum,
    )?;

    let mut names = Vec::new();
    let mut name = vec![0; NAME_UNITS as usize];
    loop {
        let mut kind = 0;
        let mut units = NAME_UNITS;
        // SAFETY: the enumeration is open, and the buffer has the room stated.
        let status = unsafe {
            ClusterResourceEnum(
                list.raw,
                names.len() as u32,
                &mut kind,
                name.as_mut_ptr(),
                &mut units,
            )
        };
        match status {
            ERROR_SUCCESS => names.push(text(&name)),
            ERROR_NO_MORE_ITEMS => return Ok(names),
            code => return Err(code),
        }
    }
}

/// Sends a control code to the resource on its owner node, and returns the output or a Win32 error
/// code. If the output buffer is too small, the call is repeated with the required size.
fn control(resource: &Handle<i32>, code: u32, input: &[u8]) -> Result<Vec<u8>, u32> {
    let input_pointer = if input.is_empty() { null() } else { input.as_ptr().cast() };
    let mut size = FIRST_OUTPUT_BYTES;
    for _ in 0..MAX_ATTEMPTS {
        let mut output = vec![0u8; size as usize];
        let buffer = output.as_mut_ptr().cast();
        let input_size = input.len() as u32;
        // SAFETY: the resource is open, NULL names its owner, and both buffers have the sizes
        // stated.
        let status = unsafe {
            ClusterResourceControl(
                resource.raw,
                null_mut(),
                code,
                input_pointer,
                input_size,
                buffer,
                size,
                &mut size,
            )
        };
        match status {
            ERROR_MORE_DATA => {}
            ERROR_SUCCESS => {
                output.truncate(size as usize);
                return Ok(output);
            }
            status => return Err(status),
        }
    }
    Err(ERROR_MORE_DATA)
}

fn text(units: &[u16]) -> String {
    String::from_utf16_lossy(units.split(|unit| *unit == 0).next().unwrap_or_default())
}

fn last_error() -> u32 {
    let code = std::io::Error::last_os_error().raw_os_error().filter(|code| *code != 0);
    code.map_or(ERROR_GEN_FAILURE, i32::unsigned_abs)
}
