//! The body of an error response.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, RequestError};

/// The body of every refusal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RefusalBody {
    /// Error details.
    pub error: RefusalView,
}

/// A refusal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RefusalView {
    /// The Win32 code that the real service returns.
    pub code: u32,
    /// Its name, `ERROR_...`.
    pub name: String,
    /// What is wrong and what to do.
    pub message: String,
    /// The values in the message.
    pub facts: BTreeMap<String, String>,
    /// Whether it is certain that nothing was changed.
    #[serde(default)]
    pub outcome: Outcome,
}

/// The outcome of a request that returned an error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// It has changed nothing, and never will.
    #[default]
    Refused,
    /// The request may have taken effect, fully or partly, or may still do so.
    Unknown,
}

impl RefusalView {
    /// A refusal as clients see it.
    #[must_use]
    pub fn from_refusal(refusal: &Refusal) -> RefusalView {
        RefusalView {
            code: refusal.code,
            name: code_name(refusal.code),
            message: refusal.message.clone(),
            facts: refusal.facts.iter().cloned().collect(),
            outcome: Outcome::Refused,
        }
    }
}

/// Converts an error response on the client side.
impl From<RefusalView> for RequestError {
    fn from(view: RefusalView) -> RequestError {
        match view.outcome {
            Outcome::Refused => {
                let facts = view.facts.into_iter().collect();
                Refusal { facts, ..Refusal::new(view.code, view.message) }.into()
            }
            Outcome::Unknown => RequestError::unknown(view.message),
        }
    }
}

/// The symbolic name of a Win32 code, or `ERROR_<number>` if it has none.
#[must_use]
pub fn code_name(win32_code: u32) -> String {
    win32::name(win32_code).map_or_else(|| format!("ERROR_{win32_code}"), str::to_owned)
}
