//! The single gateway from the monitor into a library: every entry point call passes through here.
//!
//! A [`LoadedType`] is a resource type whose table was accepted. It hides the differences between
//! interface versions. A library's results are validated before use: a NULL instance is a refusal,
//! and a length beyond the buffer is invalid. Crashes are not caught; a fault in foreign code ends
//! the monitor by design.
//!
//! Not here: which calls may overlap (see [`instance`](crate::instance)) and how long they may take
//! (see the watchdog).
//!
//! A probe is a control call with an output buffer of an exact size, which tests the library's
//! buffer handling.

use std::cell::RefCell;
use std::ffi::c_void;
use std::ptr;
use std::sync::{Arc, Once};

use resapi_sys_mock::abi::{
    CLRES_FUNCTION_TABLE, CLRES_V1_FUNCTION_SIZE, CLRES_V2_FUNCTION_SIZE, CLRES_V3_FUNCTION_SIZE,
    CLRES_V4_FUNCTION_SIZE, CLRES_VERSION_V1_00, CLRES_VERSION_V2_00, CLRES_VERSION_V3_00,
    CLRES_VERSION_V4_00, HANDLE, HKEY, PARBITRATE_ROUTINE, PBEGIN_RESCALL_AS_USER_ROUTINE,
    PBEGIN_RESCALL_ROUTINE, PBEGIN_RESTYPECALL_AS_USER_ROUTINE, PBEGIN_RESTYPECALL_ROUTINE,
    PCANCEL_ROUTINE, PCLOSE_ROUTINE, PIS_ALIVE_ROUTINE, PLOOKS_ALIVE_ROUTINE, POFFLINE_ROUTINE,
    POFFLINE_V2_ROUTINE, PONLINE_ROUTINE, PONLINE_V2_ROUTINE, POPEN_ROUTINE, POPEN_V2_ROUTINE,
    PRELEASE_ROUTINE, PRESOURCE_CONTROL_ROUTINE, PRESOURCE_TYPE_CONTROL_ROUTINE,
    PTERMINATE_ROUTINE, RESID,
};
use resapi_sys_mock::wide;
use wolfden_api::Level;
use wolfden_api::call::Arguments;
use wolfden_api::codes::win32::{
    ERROR_GEN_FAILURE, ERROR_INVALID_DATA, ERROR_INVALID_FUNCTION, ERROR_INVALID_PARAMETER,
    ERROR_MORE_DATA, ERROR_NOT_QUORUM_CAPABLE, ERROR_SUCCESS,
};

use super::load_error::FunctionTableError;
use super::{async_controls, callbacks, last_error, log_diagnostic};
use crate::protocol::{CONTROL_AS_USER, LibraryVersion};

/// Initial size of a control call's output buffer, in bytes. It grows if the library returns
/// ERROR_MORE_DATA (234).
const INITIAL_CONTROL_BUFFER_BYTES: usize = 4 * 1024;

/// Maximum output of a control call, in bytes.
pub(crate) const MAX_CONTROL_OUTPUT: usize = 4 * 1024 * 1024;

/// Number of guard bytes after a probe's output buffer, used to detect overruns.
const CANARY_BYTES: usize = 256;
/// The value of each guard byte.
const CANARY: u8 = 0xC5;

/// The result of a control call made with an output buffer of a fixed size.
#[derive(Debug)]
pub(crate) struct ProbeResult {
    pub(crate) code: u32,
    pub(crate) bytes_returned: u32,
    pub(crate) has_overrun: bool,
    pub(crate) output: Vec<u8>,
}

/// An open resource instance.
#[derive(Debug)]
pub(crate) struct Resid {
    /// The library's opaque identifier of the instance, which Open returned.
    raw: RESID,
    /// The RESOURCE_HANDLE that Open was given.
    handle: isize,
}

// SAFETY: the value is opaque to us. By implementing the interface, a library promises that its
// entry points may be called with the value on any thread, and that Terminate may overlap other
// calls (reference 01.3).
unsafe impl Send for Resid {}
// SAFETY: as above.
unsafe impl Sync for Resid {}

/// One resource type of one library, ready to be called.
#[derive(Debug)]
pub(crate) struct LoadedType {
    /// The exact type name.
    pub(crate) type_name: String,
    /// The registered name of the library.
    pub(crate) dll: Arc<str>,
    /// The version of the library, when it was loaded from a file.
    pub(crate) version: Option<LibraryVersion>,
    /// Whether calls of this type pass through the verifier, which checks the library's behaviour.
    pub(crate) is_verified: bool,
    entry_points: EntryPoints,
    /// Ensures that the two startup phase notifications are sent once.
    startup_phases: Once,
}

/// The entry points of a function table of any version. The required ones have been checked to be
/// non-NULL.
#[derive(Clone, Copy, Debug)]
struct EntryPoints {
    open: OpenFn,
    close: PCLOSE_ROUTINE,
    online: OnlineFn,
    offline: OfflineFn,
    terminate: PTERMINATE_ROUTINE,
    looks_alive: PLOOKS_ALIVE_ROUTINE,
    is_alive: PIS_ALIVE_ROUTINE,
    arbitrate: PARBITRATE_ROUTINE,
    release: PRELEASE_ROUTINE,
    control: ControlFn,
    type_control: TypeControlFn,
    /// Version 2 and later.
    cancel: PCANCEL_ROUTINE,
    /// Version 4. Without it a user's control code goes to `control`.
    control_as_user: PBEGIN_RESCALL_AS_USER_ROUTINE,
    type_control_as_user: PBEGIN_RESTYPECALL_AS_USER_ROUTINE,
}

#[derive(Clone, Copy, Debug)]
enum OpenFn {
    V1(POPEN_ROUTINE),
    V2(POPEN_V2_ROUTINE),
}

#[derive(Clone, Copy, Debug)]
enum OnlineFn {
    V1(PONLINE_ROUTINE),
    V2(PONLINE_V2_ROUTINE),
}

#[derive(Clone, Copy, Debug)]
enum OfflineFn {
    V1(POFFLINE_ROUTINE),
    V2(POFFLINE_V2_ROUTINE),
}

#[derive(Clone, Copy, Debug)]
enum ControlFn {
    Direct(PRESOURCE_CONTROL_ROUTINE),
    Begin(PBEGIN_RESCALL_ROUTINE),
}

#[derive(Clone, Copy, Debug)]
enum TypeControlFn {
    Direct(PRESOURCE_TYPE_CONTROL_ROUTINE),
    Begin(PBEGIN_RESTYPECALL_ROUTINE),
}

/// The `expect` message for required entry points, which were validated on load.
const VALIDATED: &str = "required entry points are validated on load";

impl LoadedType {
    /// Validates a function table.
    ///
    /// # Safety
    /// The library promised that `table` is NULL or a static table of the size and version it
    /// states, whose functions have the signatures of the interface.
    pub(crate) unsafe fn from_table(
        type_name: &str,
        dll: Arc<str>,
        table: *const CLRES_FUNCTION_TABLE,
        min_version: u32,
        max_version: u32,
    ) -> Result<Self, FunctionTableError> {
        if table.is_null() {
            return Err(FunctionTableError::Null);
        }

        // SAFETY: not NULL; size and version are the first eight bytes of every table.
        let size = unsafe { ptr::addr_of!((*table).TableSize).read_unaligned() };
        // SAFETY: as above.
        let version = unsafe { ptr::addr_of!((*table).Version).read_unaligned() };
        if !(min_version..=max_version).contains(&version) {
            return Err(FunctionTableError::VersionNotOffered {
                version,
                min: min_version,
                max: max_version,
            });
        }

        let required_size = match version {
            CLRES_VERSION_V1_00 => CLRES_V1_FUNCTION_SIZE,
            CLRES_VERSION_V2_00 => CLRES_V2_FUNCTION_SIZE,
            CLRES_VERSION_V3_00 => CLRES_V3_FUNCTION_SIZE,
            CLRES_VERSION_V4_00 => CLRES_V4_FUNCTION_SIZE,
            _ => return Err(FunctionTableError::UnknownVersion { version }),
        };
        if size < required_size {
            return Err(FunctionTableError::TooSmall { size, version, required_size });
        }

        // SAFETY: the library promised a table of this version, and its size was checked.
        let entries = unsafe { EntryPoints::read(table, version) };
        if let Some(entry_point) = entries.first_missing() {
            return Err(FunctionTableError::MissingEntryPoint { entry_point });
        }

        Ok(Self {
            type_name: type_name.into(),
            dll,
            version: None,
            is_verified: false,
            entry_points: entries,
            startup_phases: Once::new(),
        })
    }

    /// Runs `notify` once per loaded type; concurrent callers wait until it has finished.
    pub(crate) fn notify_startup_once(&self, notify: impl FnOnce()) {
        self.startup_phases.call_once(notify);
    }

    /// Whether the table has both Arbitrate and Release (reference 01.3).
    pub(crate) fn is_quorum_capable(&self) -> bool {
        self.entry_points.arbitrate.is_some() && self.entry_points.release.is_some()
    }

    /// Calls Open. If it returns NULL, `Err` is the library's last error, or ERROR_GEN_FAILURE
    /// without one.
    pub(crate) fn open(
        &self,
        name: &str,
        key: usize,
        handle: isize,
        flags: u32,
    ) -> Result<Resid, u32> {
        let name = wide::to_units(name);
        let resid = self.enter(|| match self.entry_points.open {
            // SAFETY: signature by the library's promise; the name is NUL-terminated and outlives
            // the call.
            OpenFn::V1(open) => unsafe {
                open.expect(VALIDATED)(name.as_ptr(), key as HKEY, handle)
            },
            // SAFETY: as above.
            OpenFn::V2(open) => unsafe {
                open.expect(VALIDATED)(name.as_ptr(), key as HKEY, handle, flags)
            },
        });

        match last_error::take() {
            _ if !resid.is_null() => Ok(Resid { raw: resid, handle }),
            ERROR_SUCCESS => Err(ERROR_GEN_FAILURE),
            code => Err(code),
        }
    }

    /// Calls Close. `resid` must not be used afterwards.
    pub(crate) fn close(&self, resid: &Resid) {
        // SAFETY: the library returned this RESID from Open; the instance calls Close once, as the
        // last call.
        self.enter(|| unsafe { self.entry_points.close.expect(VALIDATED)(resid.raw) });
    }

    /// Calls Online. Returns the Win32 code and the event handle (0 for none).
    pub(crate) fn online(&self, resid: &Resid, arguments: &Arguments) -> (u32, usize) {
        let mut input = arguments.input.clone();
        let size = input.len() as u32;
        let input = buffer_pointer(&mut input);
        let mut event: HANDLE = ptr::null_mut();

        let code = self.enter(|| match self.entry_points.online {
            // SAFETY: an open RESID of this library; `event` is ours.
            OnlineFn::V1(online) => unsafe { online.expect(VALIDATED)(resid.raw, &mut event) },
            // SAFETY: as above; the buffer has this size and outlives the call.
            OnlineFn::V2(online) => unsafe {
                online.expect(VALIDATED)(resid.raw, &mut event, arguments.flags, input, size, 0)
            },
        });
        (code, event as usize)
    }

    pub(crate) fn offline(&self, resid: &Resid, arguments: &Arguments) -> u32 {
        let destination = arguments.destination.as_deref().map(wide::to_units);
        let destination = destination.as_ref().map_or(ptr::null(), |name| name.as_ptr());
        let mut input = arguments.input.clone();
        let size = input.len() as u32;
        let input = buffer_pointer(&mut input);

        self.enter(|| match self.entry_points.offline {
            // SAFETY: an open RESID of this library.
            OfflineFn::V1(offline) => unsafe { offline.expect(VALIDATED)(resid.raw) },
            // SAFETY: as above; the name is NUL-terminated, the buffer has this size, and both
            // outlive the call.
            OfflineFn::V2(offline) => unsafe {
                offline.expect(VALIDATED)(resid.raw, destination, arguments.flags, input, size, 0)
            },
        })
    }

    pub(crate) fn terminate(&self, resid: &Resid) {
        // SAFETY: an open RESID of this library; the interface lets Terminate overlap other calls.
        self.enter(|| unsafe { self.entry_points.terminate.expect(VALIDATED)(resid.raw) });
    }

    /// Cancels a pending Online or Offline; `None` if the type has no Cancel entry point.
    pub(crate) fn cancel(&self, resid: &Resid) -> Option<u32> {
        let cancel = self.entry_points.cancel?;
        // SAFETY: an open RESID of this library; the interface lets Cancel overlap Online and
        // Offline. The flags are reserved.
        Some(self.enter(|| unsafe { cancel(resid.raw, 0) }))
    }

    pub(crate) fn looks_alive(&self, resid: &Resid) -> bool {
        // SAFETY: an open RESID of this library.
        self.enter(|| unsafe { self.entry_points.looks_alive.expect(VALIDATED)(resid.raw) }) != 0
    }

    pub(crate) fn is_alive(&self, resid: &Resid) -> bool {
        // SAFETY: an open RESID of this library.
        self.enter(|| unsafe { self.entry_points.is_alive.expect(VALIDATED)(resid.raw) }) != 0
    }

    /// Calls Arbitrate; ERROR_NOT_QUORUM_CAPABLE (5021) if the type has none.
    pub(crate) fn arbitrate(&self, resid: &Resid) -> u32 {
        let Some(arbitrate) = self.entry_points.arbitrate else { return ERROR_NOT_QUORUM_CAPABLE };
        // SAFETY: an open RESID of this library; the callback is a static function.
        self.enter(|| unsafe { arbitrate(resid.raw, Some(callbacks::quorum_resource_lost)) })
    }

    /// Calls Release; ERROR_NOT_QUORUM_CAPABLE (5021) if the type has none.
    pub(crate) fn release(&self, resid: &Resid) -> u32 {
        let Some(release) = self.entry_points.release else { return ERROR_NOT_QUORUM_CAPABLE };
        // SAFETY: an open RESID of this library.
        self.enter(|| unsafe { release(resid.raw) })
    }

    /// Calls ResourceControl. `code` may have [`CONTROL_AS_USER`]. Returns the Win32 code and the
    /// output.
    pub(crate) fn control(&self, resid: &Resid, code: u32, input: &[u8]) -> (u32, Vec<u8>) {
        let as_user =
            if code & CONTROL_AS_USER != 0 { self.entry_points.control_as_user } else { None };
        let code = code & !CONTROL_AS_USER;
        let Some(control) = as_user else {
            return self.with_buffers(input, |buffers| self.control_into(resid, code, buffers));
        };

        self.with_buffers(
            input,
            |&ControlBuffers { input, input_size, output, output_size, returned }| {
                async_controls::begin_and_wait(Some(resid.handle), |context, is_async| {
                    // SAFETY: an open RESID; each buffer has the stated length, and lives until
                    // EndControlCall, for which we wait.
                    unsafe {
                        control(
                            resid.raw,
                            user_token(),
                            code,
                            input,
                            input_size,
                            output,
                            output_size,
                            returned,
                            context,
                            is_async,
                        )
                    }
                })
            },
        )
    }

    /// Makes one ResourceControl call with the given buffers, and returns its Win32 code. From
    /// version 3 on, calls BeginResourceControl instead and waits for the operation to complete.
    fn control_into(&self, resid: &Resid, code: u32, buffers: &ControlBuffers) -> u32 {
        match self.entry_points.control {
            // The page on CLRES_V1_FUNCTIONS allows NULL. The monitor's default processing then
            // applies.
            ControlFn::Direct(None) | ControlFn::Begin(None) => ERROR_INVALID_FUNCTION,
            // SAFETY: an open RESID; each buffer has the stated length; `returned` is ours.
            ControlFn::Direct(Some(control)) => unsafe {
                control(
                    resid.raw,
                    code,
                    buffers.input,
                    buffers.input_size,
                    buffers.output,
                    buffers.output_size,
                    buffers.returned,
                )
            },
            ControlFn::Begin(Some(control)) => {
                async_controls::begin_and_wait(Some(resid.handle), |context, is_async| {
                    // SAFETY: as above; the buffers live until the library has called
                    // EndControlCall, for which we wait.
                    unsafe {
                        control(
                            resid.raw,
                            code,
                            buffers.input,
                            buffers.input_size,
                            buffers.output,
                            buffers.output_size,
                            buffers.returned,
                            context,
                            is_async,
                        )
                    }
                })
            }
        }
    }

    /// Tests the library's buffer handling: calls ResourceControl with an output buffer of exactly
    /// `output_bytes`, and detects writes beyond its end.
    pub(crate) fn probe(
        &self,
        resid: &Resid,
        code: u32,
        input: &[u8],
        output_bytes: usize,
    ) -> ProbeResult {
        self.probe_with(input, output_bytes, |buffers| self.control_into(resid, code, buffers))
    }

    /// Like [`Self::probe`], for ResourceTypeControl.
    pub(crate) fn probe_type(&self, code: u32, input: &[u8], output_bytes: usize) -> ProbeResult {
        self.probe_with(input, output_bytes, |buffers| self.type_control_into(code, buffers))
    }

    fn probe_with(
        &self,
        input: &[u8],
        output_bytes: usize,
        call: impl FnOnce(&ControlBuffers) -> u32,
    ) -> ProbeResult {
        let mut input = input.to_vec();
        let output_bytes = output_bytes.min(MAX_CONTROL_OUTPUT);
        let mut output = vec![CANARY; output_bytes + CANARY_BYTES];
        let mut returned = 0_u32;
        let buffers = ControlBuffers {
            input: buffer_pointer(&mut input).cast(),
            input_size: input.len() as u32,
            output: if output_bytes == 0 { ptr::null_mut() } else { output.as_mut_ptr().cast() },
            output_size: output_bytes as u32,
            returned: &raw mut returned,
        };

        let code = self.enter(|| call(&buffers));
        let has_overrun = output[output_bytes..].iter().any(|byte| *byte != CANARY);
        output.truncate(output_bytes.min(returned as usize));
        ProbeResult { code, bytes_returned: returned, has_overrun, output }
    }

    /// Calls ResourceTypeControl. Real libraries leave this slot NULL, which is treated as
    /// ERROR_INVALID_FUNCTION.
    pub(crate) fn type_control(&self, code: u32, input: &[u8]) -> (u32, Vec<u8>) {
        let as_user =
            if code & CONTROL_AS_USER != 0 { self.entry_points.type_control_as_user } else { None };
        let code = code & !CONTROL_AS_USER;
        let Some(control) = as_user else {
            return self.with_buffers(input, |buffers| self.type_control_into(code, buffers));
        };

        let name = wide::to_units(&self.type_name);
        self.with_buffers(
            input,
            |&ControlBuffers { input, input_size, output, output_size, returned }| {
                async_controls::begin_and_wait(None, |context, is_async| {
                    // SAFETY: the name is NUL-terminated; each buffer has the stated length; all
                    // live until EndTypeControlCall, for which we wait.
                    unsafe {
                        control(
                            name.as_ptr(),
                            user_token(),
                            code,
                            input,
                            input_size,
                            output,
                            output_size,
                            returned,
                            context,
                            is_async,
                        )
                    }
                })
            },
        )
    }

    /// Like `control_into`, for ResourceTypeControl and BeginResourceTypeControl.
    fn type_control_into(&self, code: u32, buffers: &ControlBuffers) -> u32 {
        let name = wide::to_units(&self.type_name);
        match self.entry_points.type_control {
            TypeControlFn::Direct(None) | TypeControlFn::Begin(None) => ERROR_INVALID_FUNCTION,
            // SAFETY: the name is NUL-terminated; each buffer has the length beside it; `returned`
            // is ours.
            TypeControlFn::Direct(Some(control)) => unsafe {
                control(
                    name.as_ptr(),
                    code,
                    buffers.input,
                    buffers.input_size,
                    buffers.output,
                    buffers.output_size,
                    buffers.returned,
                )
            },
            TypeControlFn::Begin(Some(control)) => {
                async_controls::begin_and_wait(None, |context, is_async| {
                    // SAFETY: as above; everything lives until the library has called
                    // EndTypeControlCall, for which we wait.
                    unsafe {
                        control(
                            name.as_ptr(),
                            code,
                            buffers.input,
                            buffers.input_size,
                            buffers.output,
                            buffers.output_size,
                            buffers.returned,
                            context,
                            is_async,
                        )
                    }
                })
            }
        }
    }

    /// Runs a control call, and retries with a larger output buffer if the library needs one.
    fn with_buffers(&self, input: &[u8], call: impl Fn(&ControlBuffers) -> u32) -> (u32, Vec<u8>) {
        let Ok(input_size) = u32::try_from(input.len()) else {
            return (ERROR_INVALID_PARAMETER, Vec::new());
        };

        let mut input = input.to_vec();
        let mut output = vec![0_u8; INITIAL_CONTROL_BUFFER_BYTES];
        loop {
            let mut returned = 0_u32;
            let buffers = ControlBuffers {
                input: buffer_pointer(&mut input).cast(),
                input_size,
                output: output.as_mut_ptr().cast(),
                output_size: output.len() as u32,
                returned: &raw mut returned,
            };
            let code = self.enter(|| call(&buffers));
            let needed = returned as usize;

            if code == ERROR_MORE_DATA && needed > output.len() && needed <= MAX_CONTROL_OUTPUT {
                output = vec![0; needed];
                continue;
            }
            if code == ERROR_SUCCESS && needed > output.len() {
                let text = format!(
                    "a control call says that it returned {needed} bytes in a buffer of {}; \
                     refused",
                    output.len()
                );
                log_diagnostic(Level::Error, &text);
                return (ERROR_INVALID_DATA, Vec::new());
            }

            output.truncate(if code == ERROR_SUCCESS { needed } else { 0 });
            return (code, output);
        }
    }

    /// Runs a call into the library, recording the current DLL and capturing its last error.
    fn enter<R>(&self, call: impl FnOnce() -> R) -> R {
        with_current_dll(&self.dll, || last_error::capture(call))
    }
}

/// The buffers of one control call. The pointers are valid for the lengths beside them during the
/// call.
struct ControlBuffers {
    input: *mut c_void,
    input_size: u32,
    output: *mut c_void,
    output_size: u32,
    returned: *mut u32,
}

impl EntryPoints {
    /// # Safety
    /// `table` has the size and the functions of `version`, by the library's promise.
    unsafe fn read(table: *const CLRES_FUNCTION_TABLE, version: u32) -> Self {
        // SAFETY (all arms): only the member of the stated version is read, which the library
        // promised to be there.
        match version {
            CLRES_VERSION_V1_00 => {
                // SAFETY: see above.
                let functions =
                    unsafe { ptr::addr_of!((*table).Anonymous.V1Functions).read_unaligned() };
                Self {
                    open: OpenFn::V1(functions.Open),
                    close: functions.Close,
                    online: OnlineFn::V1(functions.Online),
                    offline: OfflineFn::V1(functions.Offline),
                    terminate: functions.Terminate,
                    looks_alive: functions.LooksAlive,
                    is_alive: functions.IsAlive,
                    arbitrate: functions.Arbitrate,
                    release: functions.Release,
                    control: ControlFn::Direct(functions.ResourceControl),
                    type_control: TypeControlFn::Direct(functions.ResourceTypeControl),
                    cancel: None,
                    control_as_user: None,
                    type_control_as_user: None,
                }
            }
            CLRES_VERSION_V2_00 => {
                // SAFETY: see above.
                let functions =
                    unsafe { ptr::addr_of!((*table).Anonymous.V2Functions).read_unaligned() };
                Self {
                    open: OpenFn::V2(functions.Open),
                    close: functions.Close,
                    online: OnlineFn::V2(functions.Online),
                    offline: OfflineFn::V2(functions.Offline),
                    terminate: functions.Terminate,
                    looks_alive: functions.LooksAlive,
                    is_alive: functions.IsAlive,
                    arbitrate: functions.Arbitrate,
                    release: functions.Release,
                    control: ControlFn::Direct(functions.ResourceControl),
                    type_control: TypeControlFn::Direct(functions.ResourceTypeControl),
                    cancel: functions.Cancel,
                    control_as_user: None,
                    type_control_as_user: None,
                }
            }
            CLRES_VERSION_V4_00 => {
                // SAFETY: see above.
                let functions =
                    unsafe { ptr::addr_of!((*table).Anonymous.V4Functions).read_unaligned() };
                // SAFETY: V4 begins with the slots of V3.
                let v3 = unsafe { Self::read(table, CLRES_VERSION_V3_00) };
                Self {
                    control_as_user: functions.BeginResourceControlAsUser,
                    type_control_as_user: functions.BeginResourceTypeControlAsUser,
                    ..v3
                }
            }
            _ => {
                // SAFETY: see above.
                let functions =
                    unsafe { ptr::addr_of!((*table).Anonymous.V3Functions).read_unaligned() };
                Self {
                    open: OpenFn::V2(functions.Open),
                    close: functions.Close,
                    online: OnlineFn::V2(functions.Online),
                    offline: OfflineFn::V2(functions.Offline),
                    terminate: functions.Terminate,
                    looks_alive: functions.LooksAlive,
                    is_alive: functions.IsAlive,
                    arbitrate: functions.Arbitrate,
                    release: functions.Release,
                    control: ControlFn::Begin(functions.BeginResourceControl),
                    type_control: TypeControlFn::Begin(functions.BeginResourceTypeControl),
                    cancel: functions.Cancel,
                    control_as_user: None,
                    type_control_as_user: None,
                }
            }
        }
    }

    /// The first required slot that is NULL.
    fn first_missing(&self) -> Option<&'static str> {
        let open = match self.open {
            OpenFn::V1(open) => open.is_some(),
            OpenFn::V2(open) => open.is_some(),
        };
        let online = match self.online {
            OnlineFn::V1(online) => online.is_some(),
            OnlineFn::V2(online) => online.is_some(),
        };
        let offline = match self.offline {
            OfflineFn::V1(offline) => offline.is_some(),
            OfflineFn::V2(offline) => offline.is_some(),
        };

        let slots = [
            ("Open", open),
            ("Close", self.close.is_some()),
            ("Online", online),
            ("Offline", offline),
            ("Terminate", self.terminate.is_some()),
            ("LooksAlive", self.looks_alive.is_some()),
            ("IsAlive", self.is_alive.is_some()),
        ];
        slots.iter().find(|(_, is_present)| !is_present).map(|(name, _)| *name)
    }
}

/// A buffer as the interface passes it: NULL if it is empty.
fn buffer_pointer(buffer: &mut [u8]) -> *mut u8 {
    if buffer.is_empty() { ptr::null_mut() } else { buffer.as_mut_ptr() }
}

/// The token of the user who has sent a control code. There is one user, who also runs the monitor.
fn user_token() -> HANDLE {
    #[cfg(windows)]
    return super::windows::user_token();
    // The pseudo-handle that GetCurrentProcessToken returns. No function accepts it outside
    // Windows.
    #[cfg(not(windows))]
    ptr::without_provenance_mut((-4_isize).cast_unsigned())
}

thread_local! {
    /// The library that this thread is currently calling into.
    static CURRENT_DLL: RefCell<Option<Arc<str>>> = const { RefCell::new(None) };
}

/// Runs `call` with `dll` recorded as the current library, so that diagnostics can name it.
pub(super) fn with_current_dll<R>(dll: &Arc<str>, call: impl FnOnce() -> R) -> R {
    let outer = CURRENT_DLL.replace(Some(Arc::clone(dll)));
    let result = call();
    CURRENT_DLL.set(outer);
    result
}

/// The name of the library that this thread is calling into or, on a thread created by a library,
/// all loaded libraries.
pub(crate) fn current_dll_name() -> String {
    match CURRENT_DLL.with_borrow(Option::clone) {
        Some(dll) => dll.to_string(),
        None => super::library::describe_loaded(),
    }
}

#[cfg(test)]
mod tests;
