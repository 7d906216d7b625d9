//! How the results of entry points and of Cluster API functions read in a trace.

use wolfden_api::call::Arguments;
use wolfden_api::codes::control;
use wolfden_api::codes::win32::{
    ERROR_INVALID_FUNCTION, ERROR_IO_PENDING, ERROR_MORE_DATA, ERROR_NO_MORE_ITEMS,
    ERROR_RESOURCE_PROPERTIES_STORED, ERROR_SUCCESS,
};
use wolfden_api::monitor::state_machine::format_win32_code;
use wolfden_api::monitor::status_report::ReportedState;

use crate::instance::status_report::decode_state;
use crate::log_line::sanitize;
use crate::protocol::CONTROL_AS_USER;

/// The codes that do not count as failures.
const REGULAR_CODES: [u32; 5] = [
    ERROR_SUCCESS,
    ERROR_IO_PENDING,
    ERROR_MORE_DATA,
    ERROR_NO_MORE_ITEMS,
    ERROR_RESOURCE_PROPERTIES_STORED,
];

pub(crate) struct CallResult {
    pub(super) code: Option<u32>,
    pub(super) text: String,
    pub(super) is_failure: bool,
}

impl CallResult {
    pub(super) fn of_api_call(function: &str, code: u32, value: &str) -> Self {
        if value.is_empty() {
            return code.to_call_result();
        }

        let state = if function == "GetClusterResourceState" { value.parse().ok() } else { None };
        let text = match state.map(decode_state) {
            Some(ReportedState::Invalid(_)) | None => sanitize(value),
            Some(state) => format!("{state:?}"),
        };
        Self { text, ..code.to_call_result() }
    }
}

/// What an entry point returns.
pub(crate) trait EntryPointResult {
    fn to_call_result(&self) -> CallResult;
}

/// Close and Terminate.
impl EntryPointResult for () {
    fn to_call_result(&self) -> CallResult {
        CallResult { code: None, text: String::new(), is_failure: false }
    }
}

/// LooksAlive and IsAlive.
impl EntryPointResult for bool {
    fn to_call_result(&self) -> CallResult {
        CallResult {
            code: None,
            text: if *self { "TRUE" } else { "FALSE" }.to_owned(),
            is_failure: !*self,
        }
    }
}

/// A Win32 code.
impl EntryPointResult for u32 {
    fn to_call_result(&self) -> CallResult {
        let text =
            if *self == ERROR_SUCCESS { "success".to_owned() } else { format_win32_code(*self) };
        CallResult { code: Some(*self), text, is_failure: !REGULAR_CODES.contains(self) }
    }
}

/// Cancel, which a type may lack.
impl EntryPointResult for Option<u32> {
    fn to_call_result(&self) -> CallResult {
        let missing =
            || CallResult { code: None, text: "the type has none".to_owned(), is_failure: false };
        self.map_or_else(missing, |code| code.to_call_result())
    }
}

/// Open.
impl<T> EntryPointResult for Result<T, u32> {
    fn to_call_result(&self) -> CallResult {
        match self {
            Ok(_) => ERROR_SUCCESS.to_call_result(),
            Err(code) => CallResult { is_failure: true, ..code.to_call_result() },
        }
    }
}

/// Online, with its event handle.
impl EntryPointResult for (u32, usize) {
    fn to_call_result(&self) -> CallResult {
        self.0.to_call_result()
    }
}

/// ResourceControl, with its output. ERROR_INVALID_FUNCTION leaves the code to the monitor.
impl EntryPointResult for (u32, Vec<u8>) {
    fn to_call_result(&self) -> CallResult {
        let result = self.0.to_call_result();
        CallResult { is_failure: result.is_failure && self.0 != ERROR_INVALID_FUNCTION, ..result }
    }
}

/// A resource's control code, without the prefix that all have.
pub(crate) fn control_name(code: u32) -> String {
    if code & CONTROL_AS_USER != 0 {
        return format!("{}, as a user", control_name(code & !CONTROL_AS_USER));
    }
    match control::name(code) {
        Some(name) => name.strip_prefix("CLUSCTL_RESOURCE_").unwrap_or(name).to_owned(),
        None => format!("{code:#010x}"),
    }
}

/// Describes the arguments of Online or Offline that are set.
pub(crate) fn describe_arguments(arguments: &Arguments) -> String {
    let parts = [
        arguments.destination.as_ref().map(|node| format!("to {node}")),
        (arguments.flags != 0).then(|| format!("flags {:#x}", arguments.flags)),
        (!arguments.input.is_empty()).then(|| format!("{} bytes", arguments.input.len())),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
