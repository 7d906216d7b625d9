//! Turns a resource's state into messages and steps.

use resapi_sys_mock::codes::win32::{self, ERROR_RESOURCE_FAILED, ERROR_SUCCESS};

use super::Step;
use crate::protocol::{Cause, Level, Status};

/// A Win32 code with its name, if it has one.
pub(crate) fn named(code: u32) -> String {
    match win32::name(code) {
        Some(name) => format!("{code} ({name})"),
        None => code.to_string(),
    }
}

pub(super) fn not_open(generation: u64) -> Step {
    Step::Tell { generation, status: Status::Failed(Cause::not_open()) }
}

pub(super) fn overtaken(code: u32) -> Step {
    note(Level::Information, format!("the call returned {} after the resource had been terminated", named(code)))
}

pub(super) fn misbehaved(call: &str, number: i32) -> Cause {
    Cause::Misbehaved {
        call: call.into(),
        text: format!("reported state {number}, which is not a state that a resource can report"),
    }
}

pub(super) fn or_failed(code: u32) -> u32 {
    if code == ERROR_SUCCESS { ERROR_RESOURCE_FAILED } else { code }
}

pub(super) fn note(level: Level, text: String) -> Step {
    Step::Note { level, text }
}
