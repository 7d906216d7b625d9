//! Control codes (reference 05): one function for each kind of object, each with its later
//! variants.
//!
//! Output is fitted to the caller's buffer here: a short buffer returns `ERROR_MORE_DATA` and the
//! required size. Codes with the "write" access bit need a handle with change access. The `Ex`
//! variants ignore their `reason`.

use core::ffi::c_void;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    read_bytes, read_optional_string, read_string, write_bytes, write_out,
};
use resapi_sys_mock::{exports, wide};
use wolfden_api::codes::control::{CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS, fit_output};
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{Id, Kind, Request, Response};

use crate::handles::{self, OpenObject};
use crate::thread_state;

/// The two bits of a code that say which access it needs.
const ACCESS_MASK: u32 = 3;
/// CLUS_ACCESS_WRITE.
const ACCESS_WRITE: u32 = 2;
/// The largest input, in bytes.
const MAX_INPUT_BYTES: u32 = 1024 * 1024;

/// The buffers of a call.
struct Buffers {
    input: *const c_void,
    input_size: u32,
    output: *mut c_void,
    output_size: u32,
    returned: *mut DWORD,
}

/// Sends a control code that the call guard has allowed, and writes its output.
///
/// # Safety
/// Each pointer in `buffers` is NULL or valid for its size.
unsafe fn send_control(
    object: &OpenObject,
    target_id: Id,
    host: HANDLE,
    code: u32,
    buffers: Buffers,
    as_user: bool,
) -> Result<(), u32> {
    let host = handles::optional_node_id(host)?;
    if code & ACCESS_MASK == ACCESS_WRITE {
        object.check_change_access()?;
    }
    if buffers.input_size > MAX_INPUT_BYTES {
        return Err(ERROR_INVALID_PARAMETER);
    }

    // SAFETY: the caller's promise.
    let input = unsafe { read_bytes(buffers.input.cast(), buffers.input_size) }?.to_vec();
    if buffers.output.is_null() && buffers.output_size != 0 {
        return Err(ERROR_INVALID_PARAMETER);
    }

    // SAFETY: the caller's promise.
    unsafe { write_out(buffers.returned, 0) };
    let request = Request::Control { target: target_id, host, code, input, as_user };
    match object.session.request(&request)? {
        Response::ControlResult { code: ERROR_SUCCESS, mut output } => {
            if cfg!(windows) && code == CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS {
                output = windows_mount_points(output);
            }
            let output = fit_output(code, output, buffers.output_size);
            // SAFETY: the caller's promise.
            unsafe {
                write_bytes(buffers.output.cast(), buffers.output_size, buffers.returned, &output)
            }
        }
        Response::ControlResult { code, output } => {
            // Some non-zero statuses come with output, such as ERROR_RESOURCE_PROPERTIES_STORED.
            // SAFETY: the caller's promise.
            let _ = unsafe {
                write_bytes(buffers.output.cast(), buffers.output_size, buffers.returned, &output)
            };
            Err(code)
        }
        _ => Err(RPC_S_CALL_FAILED),
    }
}

/// Translates the host's paths in a list of mount points. Under Wine, drive Z: is the file system
/// of the host.
fn windows_mount_points(list: Vec<u8>) -> Vec<u8> {
    let Some(mut paths) = wide::decode_multi_sz(&list) else { return list };
    for path in paths.iter_mut().filter(|path| path.starts_with('/')) {
        *path = format!(r"Z:{}\", path.replace('/', r"\"));
    }
    wide::encode_multi_sz(paths.iter().map(String::as_str))
}

/// Sends a code to the object of a handle.
///
/// # Safety
/// Each pointer in `buffers` is NULL or valid for its size.
unsafe fn control_by_handle(
    function: &'static str,
    handle: HANDLE,
    kind: Kind,
    host: HANDLE,
    code: u32,
    buffers: Buffers,
) -> Result<(), u32> {
    thread_state::enter_control(function, code)?;
    let object = handles::object(handle, kind)?;
    // SAFETY: the caller's promise.
    unsafe { send_control(&object, object.id.clone(), host, code, buffers, is_as_user(function)) }
}

/// Sends a control code to an object identified by cluster handle and name.
///
/// # Safety
/// Each pointer in `buffers` is NULL or valid for its size, and `name` is NULL or NUL-terminated.
unsafe fn control_by_name(
    function: &'static str,
    cluster: HANDLE,
    kind: Kind,
    name: LPCWSTR,
    host: HANDLE,
    code: u32,
    buffers: Buffers,
) -> Result<(), u32> {
    thread_state::enter_control(function, code)?;
    let object = handles::cluster(cluster)?;
    // SAFETY: the caller's promise.
    let id = object.find(kind, unsafe { read_string(name) }?)?.id;
    // SAFETY: as above.
    unsafe { send_control(&object, id, host, code, buffers, is_as_user(function)) }
}

/// Whether an exported function is one of the four that act for the calling user.
fn is_as_user(function: &str) -> bool {
    function.contains("AsUser")
}

exports! {
    EXPORTS;

    fn ClusterControl(
        cluster: HCLUSTER,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        thread_state::enter_control("ClusterControl", code)?;
        let object = handles::cluster(cluster)?;
        let buffers = Buffers { input, input_size, output, output_size, returned };
        send_control(&object, Id::cluster(), host, code, buffers, false)
    }

    fn ClusterControlEx(
        cluster: HCLUSTER,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        thread_state::enter_control("ClusterControlEx", code)?;
        let object = handles::cluster(cluster)?;
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        send_control(&object, Id::cluster(), host, code, buffers, false)
    }

    fn ClusterNodeControl(
        node: HNODE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterNodeControl", node, Kind::Node, host, code, buffers)
    }

    fn ClusterNodeControlEx(
        node: HNODE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterNodeControlEx", node, Kind::Node, host, code, buffers)
    }

    fn ClusterGroupControl(
        group: HGROUP,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterGroupControl", group, Kind::Group, host, code, buffers)
    }

    fn ClusterGroupControlEx(
        group: HGROUP,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterGroupControlEx", group, Kind::Group, host, code, buffers)
    }

    fn ClusterGroupSetControl(
        set: HGROUPSET,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterGroupSetControl", set, Kind::GroupSet, host, code, buffers)
    }

    fn ClusterGroupSetControlEx(
        set: HGROUPSET,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterGroupSetControlEx", set, Kind::GroupSet, host, code, buffers)
    }

    fn ClusterNetworkControl(
        network: HNETWORK,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterNetworkControl", network, Kind::Network, host, code, buffers)
    }

    fn ClusterNetworkControlEx(
        network: HNETWORK,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterNetworkControlEx", network, Kind::Network, host, code, buffers)
    }

    fn ClusterNetInterfaceControl(
        interface: HNETINTERFACE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle(
            "ClusterNetInterfaceControl",
            interface,
            Kind::NetInterface,
            host,
            code,
            buffers,
        )
    }

    fn ClusterNetInterfaceControlEx(
        interface: HNETINTERFACE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle(
            "ClusterNetInterfaceControlEx",
            interface,
            Kind::NetInterface,
            host,
            code,
            buffers,
        )
    }

    fn ClusterResourceControl(
        resource: HRESOURCE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterResourceControl", resource, Kind::Resource, host, code, buffers)
    }

    fn ClusterResourceControlEx(
        resource: HRESOURCE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle("ClusterResourceControlEx", resource, Kind::Resource, host, code, buffers)
    }

    notes "there is one user: a library gets the token of its monitor"
    fn ClusterResourceControlAsUser(
        resource: HRESOURCE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle(
            "ClusterResourceControlAsUser",
            resource,
            Kind::Resource,
            host,
            code,
            buffers,
        )
    }

    notes "there is one user: a library gets the token of its monitor"
    fn ClusterResourceControlAsUserEx(
        resource: HRESOURCE,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_handle(
            "ClusterResourceControlAsUserEx",
            resource,
            Kind::Resource,
            host,
            code,
            buffers,
        )
    }

    fn ClusterResourceTypeControl(
        cluster: HCLUSTER,
        name: LPCWSTR,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_name(
            "ClusterResourceTypeControl",
            cluster,
            Kind::ResourceType,
            name,
            host,
            code,
            buffers,
        )
    }

    fn ClusterResourceTypeControlEx(
        cluster: HCLUSTER,
        name: LPCWSTR,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_name(
            "ClusterResourceTypeControlEx",
            cluster,
            Kind::ResourceType,
            name,
            host,
            code,
            buffers,
        )
    }

    notes "there is one user: a library gets the token of its monitor"
    fn ClusterResourceTypeControlAsUser(
        cluster: HCLUSTER,
        name: LPCWSTR,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_name(
            "ClusterResourceTypeControlAsUser",
            cluster,
            Kind::ResourceType,
            name,
            host,
            code,
            buffers,
        )
    }

    notes "there is one user: a library gets the token of its monitor"
    fn ClusterResourceTypeControlAsUserEx(
        cluster: HCLUSTER,
        name: LPCWSTR,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_name(
            "ClusterResourceTypeControlAsUserEx",
            cluster,
            Kind::ResourceType,
            name,
            host,
            code,
            buffers,
        )
    }

    fn ClusterAffinityRuleControl(
        cluster: HCLUSTER,
        name: LPCWSTR,
        host: HNODE,
        code: DWORD,
        input: *const c_void,
        input_size: DWORD,
        output: *mut c_void,
        output_size: DWORD,
        returned: *mut DWORD,
    ) -> Code {
        let buffers = Buffers { input, input_size, output, output_size, returned };
        control_by_name(
            "ClusterAffinityRuleControl",
            cluster,
            Kind::AffinityRule,
            name,
            host,
            code,
            buffers,
        )
    }
}
