//! Errors as HTTP responses: the status, the Win32 code and its name, a message, the facts, and whether anything may
//! have changed.

use std::collections::BTreeMap;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use cluster_engine::{NotDone, Refusal, code};
use resapi_sys_mock::codes::win32;
use serde::{Deserialize, Serialize};

use super::backend::Gone;

/// The answer of a handler that can refuse.
pub type Answered<T> = Result<T, Refused>;

/// An error response. `status` overrides the status derived from the code, for cases that HTTP distinguishes and Win32
/// does not.
#[derive(Clone, Debug, PartialEq)]
pub struct Refused {
    /// Code, sentence and facts.
    pub refusal: Refusal,
    /// Is it certain that nothing was changed?
    pub outcome: Outcome,
    status: Option<StatusCode>,
}

/// The outcome of a request that returned an error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// It has changed nothing, and never will.
    #[default]
    Refused,
    /// The request may have taken effect, fully or partly, or may still do so.
    Unknown,
}

/// The body of every refusal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub struct RefusalBody {
    /// Error details.
    pub error: RefusalView,
}

/// A refusal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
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

impl Refused {
    /// A refusal with a status of its own.
    #[must_use]
    pub fn with_status(status: StatusCode, refusal: Refusal) -> Refused {
        Refused { refusal, outcome: Outcome::Refused, status: Some(status) }
    }

    /// What another node has answered.
    #[must_use]
    pub fn elsewhere(status: StatusCode, view: RefusalView) -> Refused {
        let outcome = view.outcome;
        let refusal = Refusal { code: view.code, message: view.message, facts: view.facts.into_iter().collect() };
        Refused { refusal, outcome, status: Some(status) }
    }

    /// The status that goes with it.
    #[must_use]
    pub fn status(&self) -> StatusCode {
        match self.outcome {
            Outcome::Refused => self.status.unwrap_or_else(|| status_of(self.refusal.code)),
            Outcome::Unknown => StatusCode::GATEWAY_TIMEOUT,
        }
    }
}

/// The HTTP status for a refusal's Win32 code: 404 not found, 400 invalid, 403 not permitted, 503 when another node or
/// a retry may succeed, else 409: the current state does not allow it. 504 is not a refusal: the outcome is unknown.
#[must_use]
pub fn status_of(win32_code: u32) -> StatusCode {
    match win32_code {
        code::ERROR_FILE_NOT_FOUND
        | code::ERROR_RESOURCE_NOT_FOUND
        | code::ERROR_GROUP_NOT_FOUND
        | code::ERROR_CLUSTER_NODE_NOT_FOUND
        | code::ERROR_CLUSTER_NETWORK_NOT_FOUND
        | code::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND
        | code::ERROR_DEPENDENCY_NOT_FOUND => StatusCode::NOT_FOUND,
        code::ERROR_INVALID_DATA
        | code::ERROR_INVALID_PARAMETER
        | code::ERROR_INVALID_NAME
        | code::ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH
        | win32::ERROR_INVALID_FUNCTION
        | win32::ERROR_BAD_PATHNAME => StatusCode::BAD_REQUEST,
        code::ERROR_ACCESS_DENIED => StatusCode::FORBIDDEN,
        code::ERROR_CLUSTER_NO_QUORUM
        | code::ERROR_CLUSTER_SHUTTING_DOWN
        | code::ERROR_CLUSTER_NODE_NOT_READY
        | win32::RPC_S_SERVER_TOO_BUSY => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::CONFLICT,
    }
}

/// The name of a code; the number itself when nobody has a name for it.
#[must_use]
pub fn code_name(win32_code: u32) -> String {
    let name = win32::name(win32_code).or_else(|| code::name(win32_code));
    name.map_or_else(|| format!("ERROR_{win32_code}"), str::to_owned)
}

impl RefusalView {
    /// A refusal as clients see it.
    #[must_use]
    pub fn of(refusal: &Refusal) -> RefusalView {
        RefusalView {
            code: refusal.code,
            name: code_name(refusal.code),
            message: refusal.message.clone(),
            facts: refusal.facts.iter().cloned().collect(),
            outcome: Outcome::Refused,
        }
    }
}

impl From<Refusal> for Refused {
    fn from(refusal: Refusal) -> Refused {
        Refused { refusal, outcome: Outcome::Refused, status: None }
    }
}

/// As a client hears it.
impl From<RefusalView> for NotDone {
    fn from(view: RefusalView) -> NotDone {
        match view.outcome {
            Outcome::Refused => {
                let facts = view.facts.into_iter().collect();
                Refusal { code: view.code, message: view.message, facts }.into()
            }
            Outcome::Unknown => NotDone::unknown(view.message),
        }
    }
}

impl From<NotDone> for Refused {
    fn from(told: NotDone) -> Refused {
        let refusal = match told {
            NotDone::Refused(refusal) => return refusal.into(),
            NotDone::Unknown(_) => Refusal::new(code::ERROR_TIMEOUT, told.to_string()),
        };
        Refused { refusal, outcome: Outcome::Unknown, status: None }
    }
}

impl From<Gone> for Refused {
    fn from(_: Gone) -> Refused {
        let text = "The Cluster service of this node is stopping. Ask another node, or start it again.";
        Refusal::new(code::ERROR_CLUSTER_SHUTTING_DOWN, text).into()
    }
}

impl IntoResponse for Refused {
    fn into_response(self) -> Response {
        let error = RefusalView { outcome: self.outcome, ..RefusalView::of(&self.refusal) };
        (self.status(), Json(RefusalBody { error })).into_response()
    }
}
