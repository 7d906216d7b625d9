//! Reports each Cluster API call that a resource DLL makes to the Resource Monitor, for the
//! resource's trace.
//!
//! [`export::run`](crate::export::run) surrounds every exported function with `begin` and `end`. In
//! between, the code that reads the arguments adds details with the `note_*` functions. Outside a
//! monitor, this module does nothing.

use std::cell::RefCell;

use wolfden_api::secrets::{Content, Secrecy, secrecy};

use crate::call_guard;

/// Functions that are not traced: the first is polled in loops, and the others may be given a
/// secret.
const UNTRACED: [&str; 3] =
    ["ClusWorkerCheckTerminate", "ResUtilDupString", "ResUtilExpandEnvironmentStrings"];

/// What is known of a call in progress.
#[derive(Default)]
struct Call {
    object: Option<String>,
    argument: Option<String>,
    result: Option<String>,
}

thread_local! {
    /// The innermost call is the last. Calls nest when a function calls back into the DLL.
    static CALLS: RefCell<Vec<Call>> = const { RefCell::new(Vec::new()) };
}

/// Reports that the DLL has called `function`. Returns whether the call is traced, in which case
/// [`end`] must follow.
pub(crate) fn begin(function: &str) -> bool {
    let Some(monitor) = call_guard::monitor() else { return false };
    if UNTRACED.contains(&function) {
        return false;
    }

    // Fails on a thread that is ending.
    let is_traced = CALLS.try_with(|calls| calls.borrow_mut().push(Call::default())).is_ok();
    if is_traced {
        monitor.call_begins(function);
    }
    is_traced
}

/// Reports that the innermost call has returned. `outcome` is the value to show, which may be
/// empty, or a Win32 code.
pub(crate) fn end(outcome: Result<String, u32>) {
    let _last_error = LastError::save();
    let (Some(monitor), Ok(Some(call))) =
        (call_guard::monitor(), CALLS.try_with(|calls| calls.borrow_mut().pop()))
    else {
        return;
    };

    let arguments = call.object.into_iter().chain(call.argument).collect::<Vec<_>>().join(", ");
    match outcome {
        Ok(value) => monitor.call_ends(&arguments, 0, &call.result.unwrap_or(value)),
        Err(code) => monitor.call_ends(&arguments, code, ""),
    }
}

/// Records the id of the object that the current call concerns. Only the first id is kept.
pub fn note_object(id: &str) {
    note(|call| &mut call.object, id);
}

/// Records a string argument of the current call. Only the first is kept, because it is a name,
/// whereas later strings are values that may be secret.
pub fn note_argument(text: &str) {
    note(|call| &mut call.argument, text);
}

/// Records that the current call returns the value with this name. A trace is passed on to other
/// people, so it shows the text only if that is known to be harmless.
pub fn note_value(name: &str, text: &str) {
    let is_harmless = secrecy(name, Content::Text(text)) == Secrecy::Harmless;
    note(|call| &mut call.result, if is_harmless { text } else { "(not shown)" });
}

fn note(field: fn(&mut Call) -> &mut Option<String>, text: &str) {
    // A thread that is ending has no traced call.
    let _ = CALLS.try_with(|calls| {
        if let Some(call) = calls.borrow_mut().last_mut() {
            field(call).get_or_insert_with(|| text.to_owned());
        }
    });
}

/// Restores the thread's last error on drop. Needed only on Windows, where the monitor's own work
/// overwrites the last error.
struct LastError(#[cfg(windows)] u32);

#[cfg(windows)]
#[link(name = "kernel32", kind = "raw-dylib")]
unsafe extern "system" {
    safe fn GetLastError() -> u32;
    safe fn SetLastError(code: u32);
}

impl LastError {
    fn save() -> Self {
        #[cfg(windows)]
        return Self(GetLastError());
        #[cfg(not(windows))]
        Self()
    }
}

#[cfg(windows)]
impl Drop for LastError {
    fn drop(&mut self) {
        SetLastError(self.0);
    }
}
