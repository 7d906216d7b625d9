//! Finds the process of a Windows service.

use resapi_sys_mock::wide;

const SC_MANAGER_CONNECT: u32 = 0x1;
const SC_STATUS_PROCESS_INFO: u32 = 0;
const SERVICE_QUERY_STATUS: u32 = 0x4;
const SERVICE_WIN32_OWN_PROCESS: u32 = 0x10;

/// `SERVICE_STATUS_PROCESS`.
#[repr(C)]
#[derive(Default)]
struct ServiceStatus {
    service_type: u32,
    state_and_progress: [u32; 6],
    process_id: u32,
    flags: u32,
}

#[link(name = "advapi32", kind = "raw-dylib")]
unsafe extern "system" {
    fn OpenSCManagerW(machine: *const u16, database: *const u16, access: u32) -> usize;
    fn OpenServiceW(manager: usize, name: *const u16, access: u32) -> usize;
    fn QueryServiceStatusEx(
        service: usize,
        level: u32,
        status: *mut ServiceStatus,
        size: u32,
        needed: *mut u32,
    ) -> i32;
    fn CloseServiceHandle(handle: usize) -> i32;
}

/// `None` unless the service runs in a process of its own, and the handle may query its status.
pub(super) fn process_of(service: usize) -> Option<u32> {
    let mut status = ServiceStatus::default();
    let size = size_of::<ServiceStatus>() as u32;
    // SAFETY: `status` has the stated size. An invalid handle makes the call fail, and leaves
    // `status` empty.
    unsafe { QueryServiceStatusEx(service, SC_STATUS_PROCESS_INFO, &raw mut status, size, &mut 0) };
    (status.service_type & SERVICE_WIN32_OWN_PROCESS != 0 && status.process_id != 0)
        .then_some(status.process_id)
}

pub(super) fn process_of_named(name: &str) -> Option<u32> {
    let name = wide::to_units(name);
    // SAFETY: the name is NUL-terminated, and both handles are ours. Each call fails cleanly for a
    // NULL handle.
    unsafe {
        let manager = OpenSCManagerW(std::ptr::null(), std::ptr::null(), SC_MANAGER_CONNECT);
        let service = OpenServiceW(manager, name.as_ptr(), SERVICE_QUERY_STATUS);
        let process = process_of(service);
        CloseServiceHandle(service);
        CloseServiceHandle(manager);
        process
    }
}
