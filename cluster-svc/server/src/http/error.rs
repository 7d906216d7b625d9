//! Errors as HTTP responses: the status, the Win32 code and its name, a message, the facts, and
//! whether anything may have changed.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, RequestError};
use wolfden_node::NodeStoppedError;
use wolfden_view::{Outcome, RefusalBody, RefusalView};

/// The result of a REST handler.
pub type ApiResult<T> = Result<T, ApiError>;

/// An error response. `status` overrides the status derived from the code, for cases that HTTP
/// distinguishes and Win32 does not.
#[derive(Clone, Debug, PartialEq)]
pub struct ApiError {
    /// Win32 code, message and facts.
    pub refusal: Refusal,
    /// Is it certain that nothing was changed?
    pub outcome: Outcome,
    status: Option<StatusCode>,
}

impl From<ApiError> for RequestError {
    fn from(error: ApiError) -> RequestError {
        if error.outcome == Outcome::Unknown {
            RequestError::unknown(error.refusal.message)
        } else {
            RequestError::Refused(error.refusal)
        }
    }
}

impl ApiError {
    /// A refusal with an explicit HTTP status.
    #[must_use]
    pub fn with_status(status: StatusCode, refusal: Refusal) -> ApiError {
        ApiError { refusal, outcome: Outcome::Refused, status: Some(status) }
    }

    /// The error that another node returned for a forwarded request.
    #[must_use]
    pub fn from_remote(status: StatusCode, view: RefusalView) -> ApiError {
        let outcome = view.outcome;
        let refusal = Refusal {
            facts: view.facts.into_iter().collect(),
            ..Refusal::new(view.code, view.message)
        };
        ApiError { refusal, outcome, status: Some(status) }
    }

    /// The HTTP status: 504 if the outcome is unknown.
    #[must_use]
    pub fn status(&self) -> StatusCode {
        match self.outcome {
            Outcome::Refused => self.status.unwrap_or_else(|| http_status(self.refusal.code)),
            Outcome::Unknown => StatusCode::GATEWAY_TIMEOUT,
        }
    }
}

/// The HTTP status for a refusal's Win32 code: 404 not found, 400 invalid, 403 not permitted, 503
/// when another node or a retry may succeed, else 409: the current state does not allow it. 504 is
/// not a refusal: the outcome is unknown.
#[must_use]
pub fn http_status(win32_code: u32) -> StatusCode {
    match win32_code {
        win32::ERROR_FILE_NOT_FOUND
        | win32::ERROR_RESOURCE_NOT_FOUND
        | win32::ERROR_GROUP_NOT_FOUND
        | win32::ERROR_CLUSTER_NODE_NOT_FOUND
        | win32::ERROR_CLUSTER_NETWORK_NOT_FOUND
        | win32::ERROR_CLUSTER_NETINTERFACE_NOT_FOUND
        | win32::ERROR_GROUPSET_NOT_FOUND
        | win32::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND
        | win32::ERROR_DEPENDENCY_NOT_FOUND => StatusCode::NOT_FOUND,
        win32::ERROR_INVALID_DATA
        | win32::ERROR_INVALID_PARAMETER
        | win32::ERROR_INVALID_NAME
        | win32::ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH
        | win32::ERROR_INVALID_FUNCTION
        | win32::ERROR_BAD_PATHNAME => StatusCode::BAD_REQUEST,
        win32::ERROR_ACCESS_DENIED => StatusCode::FORBIDDEN,
        win32::ERROR_CLUSTER_NO_QUORUM
        | win32::ERROR_CLUSTER_SHUTTING_DOWN
        | win32::ERROR_CLUSTER_NODE_NOT_READY
        | win32::RPC_S_SERVER_TOO_BUSY => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::CONFLICT,
    }
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> ApiError {
        ApiError { refusal, outcome: Outcome::Refused, status: None }
    }
}

impl From<RequestError> for ApiError {
    fn from(error: RequestError) -> ApiError {
        let refusal = match error {
            RequestError::Refused(refusal) => return refusal.into(),
            RequestError::Unknown(_) => Refusal::new(win32::ERROR_TIMEOUT, error.to_string()),
        };
        ApiError { refusal, outcome: Outcome::Unknown, status: None }
    }
}

impl From<NodeStoppedError> for ApiError {
    fn from(_: NodeStoppedError) -> ApiError {
        let text =
            "The Cluster service of this node is stopping. Try another node, or restart this one.";
        Refusal::new(win32::ERROR_CLUSTER_SHUTTING_DOWN, text).into()
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let error =
            RefusalView { outcome: self.outcome, ..RefusalView::from_refusal(&self.refusal) };
        (self.status(), Json(RefusalBody { error })).into_response()
    }
}
