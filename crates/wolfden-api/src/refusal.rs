//! The response to a request that is not confirmed as done: refused, or outcome unknown.

use serde::{Deserialize, Serialize};

use crate::codes::win32::ERROR_TIMEOUT;

/// Why a request is refused: the caller asked for the impossible. Nothing was or will be changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    /// The Win32 code that the real service returns in this case (docs/reference/data/errors.csv).
    pub code: u32,
    /// What is wrong and what to do next, in a sentence with names.
    pub message: String,
    /// The facts in the message, as (name, value).
    pub facts: Vec<(String, String)>,
    /// For a registry batch: the index of the command that failed, from 0. REST clients get it as a
    /// fact only.
    pub failed_command: Option<u32>,
}

impl Refusal {
    /// A refusal without facts.
    #[must_use]
    pub fn new(code: u32, message: impl Into<String>) -> Refusal {
        Refusal { code, message: message.into(), facts: Vec::new(), failed_command: None }
    }

    /// Adds a fact.
    #[must_use]
    pub fn with_fact(mut self, name: &str, value: impl ToString) -> Refusal {
        self.facts.push((name.to_owned(), value.to_string()));
        self
    }

    /// The same refusal with another code, for a call to which Windows gives its own code for a
    /// common condition.
    #[must_use]
    pub fn with_code(self, code: u32) -> Refusal {
        Refusal { code, ..self }
    }

    /// Names the command of a registry batch that failed, if a single one is to blame.
    #[must_use]
    pub fn with_failed_command(self, index: Option<usize>) -> Refusal {
        let Some(index) = index else { return self };
        Refusal {
            failed_command: u32::try_from(index).ok(),
            ..self.with_fact("FailedCommand", index)
        }
    }
}

/// Why a request was not confirmed. The variant, never the error code, determines whether anything
/// may have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum RequestError {
    /// It was refused. It has changed nothing, and never will.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The outcome is unknown: it may have taken effect, wholly or in part, or may still do so.
    #[error("{0} {hint}", hint = UNKNOWN_OUTCOME_HINT)]
    Unknown(
        /// Why the outcome is unknown, as a sentence.
        String,
    ),
}

/// What to do about an unknown outcome.
const UNKNOWN_OUTCOME_HINT: &str =
    "The request may have taken effect, or may do so later; check before you retry.";

impl RequestError {
    /// An unknown outcome. `reason` is a sentence, or another node's complete error message, from
    /// which the hint is removed so that it is not shown twice.
    #[must_use]
    pub fn unknown(reason: impl Into<String>) -> RequestError {
        let reason = reason.into();
        RequestError::Unknown(
            reason
                .strip_suffix(UNKNOWN_OUTCOME_HINT)
                .map_or(reason.as_str(), str::trim_end)
                .to_owned(),
        )
    }

    /// The Win32 code, for programs that see only codes. `ERROR_TIMEOUT` always means an unknown
    /// outcome.
    #[must_use]
    pub fn code(&self) -> u32 {
        match self {
            RequestError::Refused(refusal) => refusal.code,
            RequestError::Unknown(_) => ERROR_TIMEOUT,
        }
    }
}
