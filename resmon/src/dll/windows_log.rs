//! Puts what a Windows DLL gives to ReportEvent and OutputDebugString into the cluster log.
//!
//! Wine has no event log: RegisterEventSource and ReportEvent only return success. The monitor
//! replaces them within its own process, so that a DLL reaches ours however it has found the
//! function. OutputDebugString raises an exception for debuggers, which a vectored handler takes.

use std::ffi::{CStr, c_char, c_void};
use std::sync::Mutex;

use resapi_sys_mock::wide;
use windows_sys::Win32::Foundation::{
    DBG_PRINTEXCEPTION_C, DBG_PRINTEXCEPTION_WIDE_C, ERROR_INVALID_PARAMETER,
};
use windows_sys::Win32::Globalization::{CP_ACP, MultiByteToWideChar};
use windows_sys::Win32::System::Diagnostics::Debug::{
    AddVectoredExceptionHandler, EXCEPTION_CONTINUE_EXECUTION, EXCEPTION_CONTINUE_SEARCH,
    EXCEPTION_POINTERS, WriteProcessMemory,
};
use windows_sys::Win32::System::LibraryLoader::{GetProcAddress, LoadLibraryW};
use windows_sys::Win32::System::Threading::GetCurrentProcess;
use wolfden_api::Level;

use super::windows::{last_error, set_last_error};
use super::{call_guard, monitor};
use crate::mutex::lock;

/// The event types of winnt.h that are not informational.
const EVENTLOG_ERROR_TYPE: u16 = 0x01;
const EVENTLOG_WARNING_TYPE: u16 = 0x02;
const EVENTLOG_AUDIT_FAILURE: u16 = 0x10;

/// The handle of the first event source; the others follow. No handle of the system is that large.
const FIRST_SOURCE: usize = 0xE000_0000;

/// How many names of event sources are kept. The events of further ones are logged without a name.
const MAX_SOURCES: usize = 256;

static SOURCES: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Called once, before the first DLL is loaded and while no other thread can be in one of the
/// functions.
pub(super) fn install() {
    let replacements = [
        (c"RegisterEventSourceA", register_event_source::<c_char> as *const ()),
        (c"RegisterEventSourceW", register_event_source::<u16> as *const ()),
        (c"ReportEventA", report_event::<c_char> as *const ()),
        (c"ReportEventW", report_event::<u16> as *const ()),
    ];
    for (name, replacement) in replacements {
        // SAFETY: each replacement has the signature of the function, and the caller promises that
        // it is not running.
        if !unsafe { replace_function(name, replacement) } {
            eprintln!("resmon: {name:?} cannot be replaced, so its events are not logged");
        }
    }

    // SAFETY: the handler is a static function.
    unsafe { AddVectoredExceptionHandler(0, Some(on_exception)) };
}

/// Overwrites the start of a function of advapi32.dll with a jump. The function itself is never run
/// again.
///
/// # Safety
/// Both have the same signature, and no thread is in the function.
unsafe fn replace_function(name: &CStr, replacement: *const ()) -> bool {
    // `mov rax, replacement`, `jmp rax`: 12 bytes, and functions are 16 bytes apart or more.
    let jump = [&[0x48, 0xB8][..], &(replacement as u64).to_le_bytes(), &[0xFF, 0xE0]].concat();
    // SAFETY: both names are NUL-terminated; WriteProcessMemory makes the page writable, and checks
    // the address.
    unsafe {
        let module = LoadLibraryW(wide::to_units("advapi32.dll").as_ptr());
        GetProcAddress(module, name.as_ptr().cast()).is_some_and(|function| {
            let target = function as *const c_void;
            let written = std::ptr::null_mut();
            WriteProcessMemory(
                GetCurrentProcess(),
                target,
                jump.as_ptr().cast(),
                jump.len(),
                written,
            ) != 0
        })
    }
}

/// The character type of an A function's or a W function's strings.
trait TextUnit {
    /// # Safety
    /// `text` is NULL or NUL-terminated.
    unsafe fn read(text: *const Self) -> Option<String>;
}

impl TextUnit for u16 {
    unsafe fn read(text: *const u16) -> Option<String> {
        // SAFETY: the promise of the caller.
        unsafe { wide::read(text) }
    }
}

impl TextUnit for c_char {
    unsafe fn read(text: *const c_char) -> Option<String> {
        if text.is_null() {
            return None;
        }

        // SAFETY: the promise of the caller.
        let bytes = unsafe { CStr::from_ptr(text) }.to_bytes_with_nul();
        let mut units = vec![0; bytes.len()];
        let length = i32::try_from(bytes.len()).ok()?;
        // SAFETY: both buffers have the length that is stated; no code page makes more units than
        // bytes.
        let count = unsafe {
            MultiByteToWideChar(CP_ACP, 0, bytes.as_ptr(), length, units.as_mut_ptr(), length)
        };
        Some(String::from_utf16_lossy(&units[..usize::try_from(count - 1).ok()?]))
    }
}

/// RegisterEventSource. A name always gets the same handle, so DeregisterEventSource has nothing to
/// do.
unsafe extern "system" fn register_event_source<T: TextUnit>(
    _server: *const T,
    source: *const T,
) -> usize {
    // SAFETY: the library promised a text by calling.
    let Some(name) = (unsafe { T::read(source) }) else { return refuse() };
    let mut sources = lock(&SOURCES);
    let index = sources.iter().position(|known| *known == name).unwrap_or(sources.len());
    if index == sources.len() && index < MAX_SOURCES {
        sources.push(name);
    }
    FIRST_SOURCE + index
}

/// ReportEvent. The line has the insertion strings, not the message that a message file would make
/// of them.
unsafe extern "system" fn report_event<T: TextUnit>(
    source: usize,
    kind: u16,
    _category: u16,
    id: u32,
    _user: *const c_void,
    count: u16,
    _data_bytes: u32,
    strings: *const *const T,
    _data: *const c_void,
) -> usize {
    if count > 0 && strings.is_null() {
        return refuse();
    }

    // SAFETY: the library promised `count` texts by calling.
    let texts = (0..usize::from(count))
        .map(|index| unsafe { T::read(strings.add(index).read_unaligned()) });
    let texts: Vec<String> = texts.map(Option::unwrap_or_default).collect();
    let name = lock(&SOURCES)
        .get(source.wrapping_sub(FIRST_SOURCE))
        .cloned()
        .unwrap_or_else(|| "unknown".into());

    let level = match kind {
        EVENTLOG_ERROR_TYPE => Level::Error,
        EVENTLOG_WARNING_TYPE | EVENTLOG_AUDIT_FAILURE => Level::Warning,
        _ => Level::Information,
    };
    // The Event Viewer shows the low word; the high one holds severity and facility.
    log(level, &format!("ReportEvent: source {name}, event {}: {}", id & 0xFFFF, texts.join("; ")));
    1
}

/// Sets the last error, and returns NULL or FALSE.
fn refuse() -> usize {
    set_last_error(ERROR_INVALID_PARAMETER);
    0
}

/// Logs the text of OutputDebugString, and leaves all other exceptions alone.
///
/// # Safety
/// Called by the system, with a valid record.
unsafe extern "system" fn on_exception(pointers: *mut EXCEPTION_POINTERS) -> i32 {
    // SAFETY: the system promises the record; in these two exceptions the second parameter is the
    // library's text.
    let text = unsafe {
        let record = &*(*pointers).ExceptionRecord;
        match (record.ExceptionCode, record.NumberParameters) {
            (DBG_PRINTEXCEPTION_C, 2..) => {
                c_char::read(record.ExceptionInformation[1] as *const c_char)
            }
            (DBG_PRINTEXCEPTION_WIDE_C, 2..) => {
                u16::read(record.ExceptionInformation[1] as *const u16)
            }
            _ => return EXCEPTION_CONTINUE_SEARCH,
        }
    };

    for line in text.unwrap_or_default().lines().filter(|line| !line.trim().is_empty()) {
        log(Level::Information, &format!("OutputDebugString: {line}"));
    }
    EXCEPTION_CONTINUE_EXECUTION
}

/// Keeps the last error: a library often logs between a failed call and GetLastError.
fn log(level: Level, text: &str) {
    let code = last_error();
    if let Some(monitor) = monitor() {
        monitor.log_library_output(call_guard::current_resource(), level, text);
    }
    set_last_error(code);
}
