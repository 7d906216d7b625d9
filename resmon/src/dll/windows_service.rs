//! Windows support for the built-in Generic Service type: stable process handles, a service's
//! command line, and the program that runs a service under a network name. Also the service
//! ClusSvc.

use std::ptr;

use windows_sys::Win32::Foundation::{CloseHandle, HANDLE, WAIT_TIMEOUT};
use windows_sys::Win32::System::Environment::{GetCommandLineW, SetEnvironmentVariableW};
use windows_sys::Win32::System::JobObjects::{
    AssignProcessToJobObject, CreateJobObjectW, JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE,
    JOBOBJECT_EXTENDED_LIMIT_INFORMATION, JobObjectExtendedLimitInformation,
    SetInformationJobObject,
};
use windows_sys::Win32::System::Services::{
    ChangeServiceConfigW, CloseServiceHandle, CreateServiceW, OpenSCManagerW, OpenServiceW,
    SC_MANAGER_CONNECT, SC_MANAGER_CREATE_SERVICE, SERVICE_CHANGE_CONFIG, SERVICE_DEMAND_START,
    SERVICE_ERROR_NORMAL, SERVICE_NO_CHANGE, SERVICE_START, SERVICE_WIN32_OWN_PROCESS,
    StartServiceW,
};
use windows_sys::Win32::System::Threading::{
    CreateProcessW, GetCurrentProcess, GetExitCodeProcess, INFINITE, OpenProcess,
    PROCESS_INFORMATION, PROCESS_SYNCHRONIZE, PROCESS_TERMINATE, STARTUPINFOW, TerminateProcess,
    WaitForSingleObject,
};
use wolfden_api::names::NETWORK_NAME_VARIABLES;
use wolfden_generic_service::{Process, System};

use resapi_sys_mock::wide;

/// The exit code given to a process that is terminated through [`Process`].
const TERMINATED_EXIT_CODE: u32 = 1;

/// Opens the service control manager and keeps it open for the lifetime of this process. Must be
/// called while no other thread uses it.
///
/// In Wine a service handle is valid only within one RPC *association* with the service control
/// manager. Connections made after the first call has completed share one; those made earlier get
/// one each, and a handle opened through one is invalid (error 6) in another. An association ends
/// with its last handle, so two threads that connect at the same moment can hit this at any time
/// unless one handle stays open.
pub(crate) fn keep_service_manager_open() {
    // SAFETY: NULL means this computer and its services. The handle is never closed.
    let manager = unsafe { OpenSCManagerW(ptr::null(), ptr::null(), SC_MANAGER_CONNECT) };
    if manager.is_null() {
        eprintln!(
            "resmon: the service control manager cannot be opened: error {}",
            super::windows::last_error()
        );
    }
}

/// Installs the service ClusSvc if needed, and starts it. It runs as long as this process
/// (resmon/windows/clussvc.c).
///
/// # Errors
/// The Win32 code of the service control manager.
pub(crate) fn start_cluster_service() -> Result<(), u32> {
    let [name, display_name, command, process_id] = [
        "ClusSvc",
        "Cluster Service",
        r"C:\windows\Cluster\clussvc.exe -s",
        &std::process::id().to_string(),
    ]
    .map(wide::to_units);
    let none = ptr::null();

    // SAFETY: the texts are NUL-terminated; NULL is the default of a setting. The functions refuse
    // a NULL handle.
    unsafe {
        let manager = OpenSCManagerW(none, none, SC_MANAGER_CONNECT | SC_MANAGER_CREATE_SERVICE);
        let mut service = OpenServiceW(manager, name.as_ptr(), SERVICE_START);
        if service.is_null() {
            service = CreateServiceW(
                manager,
                name.as_ptr(),
                display_name.as_ptr(),
                SERVICE_START,
                SERVICE_WIN32_OWN_PROCESS,
                // It needs its start parameter, so Wine must not start it by itself.
                SERVICE_DEMAND_START,
                SERVICE_ERROR_NORMAL,
                command.as_ptr(),
                none,
                ptr::null_mut(),
                none,
                none,
                none,
            );
        }

        let is_started = !service.is_null() && StartServiceW(service, 1, &process_id.as_ptr()) != 0;
        let result = if is_started { Ok(()) } else { Err(super::windows::last_error()) };
        CloseServiceHandle(service);
        CloseServiceHandle(manager);
        result
    }
}

/// The Windows implementation of [`System`].
#[derive(Debug)]
pub(crate) struct Windows;

impl System for Windows {
    fn open_process(&self, pid: u32) -> Option<Box<dyn Process>> {
        // SAFETY: any process id is allowed; the handle is closed by `ProcessHandle`.
        let handle = unsafe { OpenProcess(PROCESS_SYNCHRONIZE | PROCESS_TERMINATE, 0, pid) };
        if pid == 0 || handle.is_null() {
            return None;
        }
        Some(Box::new(ProcessHandle(handle as usize)))
    }

    fn set_service_command(&self, service: &str, command: &str) -> Result<(), u32> {
        let service = wide::to_units(service);
        let command = wide::to_units(command);
        // SAFETY: the texts are NUL-terminated; NULL leaves a setting as it is; each handle is
        // closed once, NULL never.
        unsafe {
            let manager = OpenSCManagerW(ptr::null(), ptr::null(), SC_MANAGER_CONNECT);
            if manager.is_null() {
                return Err(super::windows::last_error());
            }

            let service_handle = OpenServiceW(manager, service.as_ptr(), SERVICE_CHANGE_CONFIG);
            let mut result = Err(super::windows::last_error());
            if !service_handle.is_null() {
                let no_change = SERVICE_NO_CHANGE;
                let none = ptr::null();
                let no_tag = ptr::null_mut();
                let changed = ChangeServiceConfigW(
                    service_handle,
                    no_change,
                    no_change,
                    no_change,
                    command.as_ptr(),
                    none,
                    no_tag,
                    none,
                    none,
                    none,
                    none,
                );
                result = if changed != 0 { Ok(()) } else { Err(super::windows::last_error()) };
                CloseServiceHandle(service_handle);
            }
            CloseServiceHandle(manager);
            result
        }
    }
}

/// A process handle, stored as an integer so that it can be sent between threads.
#[derive(Debug)]
struct ProcessHandle(usize);

impl Process for ProcessHandle {
    fn has_exited(&self) -> bool {
        // SAFETY: a live handle of ours.
        unsafe { WaitForSingleObject(self.0 as HANDLE, 0) != WAIT_TIMEOUT }
    }

    fn terminate(&self) -> bool {
        // SAFETY: a live handle of ours.
        unsafe { TerminateProcess(self.0 as HANDLE, TERMINATED_EXIT_CODE) != 0 }
    }
}

impl Drop for ProcessHandle {
    fn drop(&mut self) {
        // SAFETY: made by OpenProcess above, closed here and nowhere else.
        unsafe { CloseHandle(self.0 as HANDLE) };
    }
}

/// Why a service was not run under its network name.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WrapperError {
    #[error("the network name and the command are missing")]
    MissingArguments,
    #[error("{command} cannot be started: error {code}")]
    Start { command: String, code: u32 },
}

/// Runs a service under a network name. Both the name and the command come from this process's
/// command line (`wolfden_generic_service::wrapper_command`). Waits for the service, which is
/// killed if this process ends.
pub(crate) fn run_under_network_name() -> Result<u32, WrapperError> {
    // SAFETY: the system's own text, for the life of the process.
    let line = unsafe { wide::read(GetCommandLineW()) }.unwrap_or_default();
    let (name, command) = wolfden_generic_service::wrapper_command::parse_wrapped(&line)
        .ok_or(WrapperError::MissingArguments)?;

    let name = wide::to_units(name);
    for variable in NETWORK_NAME_VARIABLES {
        let variable = wide::to_units(variable);
        // SAFETY: both are NUL-terminated.
        unsafe { SetEnvironmentVariableW(variable.as_ptr(), name.as_ptr()) };
    }

    kill_children_on_exit();
    let mut units = wide::to_units(command);
    // SAFETY: plain numbers and NULL pointers, for which zero is a value.
    let mut startup_info: STARTUPINFOW = unsafe { std::mem::zeroed() };
    // SAFETY: as above.
    let mut process_info: PROCESS_INFORMATION = unsafe { std::mem::zeroed() };
    startup_info.cb = u32::try_from(size_of::<STARTUPINFOW>()).unwrap_or(0);
    let none = ptr::null();

    // SAFETY: the command is NUL-terminated and may be changed by the call; both structures are
    // ours; the rest is absent.
    let is_started = unsafe {
        CreateProcessW(
            none,
            units.as_mut_ptr(),
            none.cast(),
            none.cast(),
            0,
            0,
            none.cast(),
            none,
            &startup_info,
            &mut process_info,
        )
    };
    if is_started == 0 {
        return Err(WrapperError::Start {
            code: super::windows::last_error(),
            command: command.to_owned(),
        });
    }

    let mut code = 0;
    // SAFETY: the handle was made above and lives as long as this process.
    unsafe {
        WaitForSingleObject(process_info.hProcess, INFINITE);
        GetExitCodeProcess(process_info.hProcess, &mut code);
    }
    Ok(code)
}

/// Makes every child process die with this one, through a job object whose only handle is held
/// here. If that fails, a service that does not stop outlives this process.
fn kill_children_on_exit() {
    // SAFETY: plain numbers, for which zero is a value.
    let mut limits: JOBOBJECT_EXTENDED_LIMIT_INFORMATION = unsafe { std::mem::zeroed() };
    limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;

    // SAFETY: a job without a name, whose handle is never closed; the structure has the size that
    // is stated.
    let is_assigned = unsafe {
        let job = CreateJobObjectW(ptr::null(), ptr::null());
        let size = u32::try_from(size_of_val(&limits)).unwrap_or(0);
        !job.is_null()
            && SetInformationJobObject(
                job,
                JobObjectExtendedLimitInformation,
                (&raw const limits).cast(),
                size,
            ) != 0
            && AssignProcessToJobObject(job, GetCurrentProcess()) != 0
    };

    if !is_assigned {
        eprintln!("resmon: cannot create a job object: error {}", super::windows::last_error());
    }
}
