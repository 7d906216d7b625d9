//! Why a REST request failed. Each message includes its cause, so no error has a `source`.

use reqwest::StatusCode;
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, RequestError};
use wolfden_view::{Outcome, RefusalView};

/// Refusals that may succeed when retried shortly.
const TRANSIENT_CODES: [u32; 4] = [
    win32::ERROR_CLUSTER_NO_QUORUM,
    win32::ERROR_CLUSTER_SHUTTING_DOWN,
    win32::ERROR_CLUSTER_NODE_NOT_READY,
    win32::RPC_S_SERVER_TOO_BUSY,
];

/// Why a request failed, or a client cannot be created.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The cluster refused the request. Nothing was changed.
    #[error("{} (code {} {})", .0.message, .0.code, .0.name)]
    Refused(RefusalView),
    /// The cluster reports that the change may have taken effect.
    #[error("{}", unknown_outcome_message(.error, .check_command))]
    OutcomeUnknown {
        error: RefusalView,
        /// The command that shows the current state.
        check_command: &'static str,
    },
    /// A change was sent and its response is missing, so it may have taken effect.
    #[error("{}", unknown_outcome_message(&.error.to_unknown_outcome(), .check_command))]
    Interrupted {
        error: NoResponse,
        /// The command that shows the current state.
        check_command: &'static str,
    },
    /// A read got no response, or a change no connection. Nothing was changed.
    #[error(transparent)]
    NoResponse(#[from] NoResponse),
    /// Something responds, but it is not a cluster.
    #[error("{url} did not return a valid cluster response: {problem}. Check the address.")]
    UnexpectedResponse { url: String, problem: ResponseProblem },
    /// An object's name is empty, `.` or `..`.
    #[error("'{0}' cannot be used in a URL; use the object's ID instead (shown by --json)")]
    NameNotUsableInUrl(String),
    #[error(
        "'{address}' is not a cluster address: {}. Use a URL such as http://127.0.0.1:7820.",
        .cause.map_or(
            "it must be an http or https address with a host".to_owned(),
            |cause| cause.to_string()
        )
    )]
    InvalidAddress {
        address: String,
        /// `None` for a well-formed URL of another kind.
        cause: Option<url::ParseError>,
    },
    /// The address is not on loopback, and the token does not name a certificate authority to
    /// verify the server with.
    #[error(
        "there is no token for this cluster; run `cluster token` on one of its nodes and set \
         CLUSTER_TOKEN to the result."
    )]
    TokenWithoutAuthority,
    #[error("cannot create an HTTP client: {0}")]
    Setup(reqwest::Error),
}

/// No complete response arrived.
#[derive(Debug, thiserror::Error)]
#[error("cannot connect to {url} ({}). Start a cluster with `cluster demo`, or specify one with \
    --cluster URL.", self.reason())]
pub struct NoResponse {
    pub url: String,
    pub cause: Box<dyn std::error::Error + Send + Sync>,
}

/// What is wrong with a response.
#[derive(Debug, thiserror::Error)]
pub enum ResponseProblem {
    /// An error status without a refusal as its body.
    #[error("status {0}")]
    Status(StatusCode),
    #[error("not JSON ({0})")]
    NotJson(serde_json::Error),
    #[error("an unexpected format ({0})")]
    WrongShape(serde_json::Error),
    /// In an event stream.
    #[error("a line that is too long")]
    EventTooLong,
}

impl Error {
    /// Whether the same request may succeed when retried shortly.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Error::NoResponse(_))
            || matches!(self, Error::Refused(refusal) if TRANSIENT_CODES.contains(&refusal.code))
    }
}

impl NoResponse {
    /// The innermost cause, such as "Connection refused".
    #[must_use]
    pub fn reason(&self) -> String {
        let Some(error) = self.cause.downcast_ref::<reqwest::Error>() else {
            return self.cause.to_string();
        };
        if error.is_timeout() {
            return "the request timed out".to_owned();
        }

        let mut cause: &dyn std::error::Error = error;
        while let Some(inner) = cause.source() {
            cause = inner;
        }
        cause.to_string()
    }

    /// The error that a cluster would report for a change whose outcome is unknown for this reason.
    #[must_use]
    pub fn to_unknown_outcome(&self) -> RefusalView {
        let cause = format!("No response arrived from {} ({}).", self.url, self.reason());
        let refusal = Refusal::new(win32::ERROR_TIMEOUT, RequestError::unknown(cause).to_string());
        RefusalView { outcome: Outcome::Unknown, ..RefusalView::from_refusal(&refusal) }
    }
}

impl From<serde_json::Error> for ResponseProblem {
    fn from(error: serde_json::Error) -> ResponseProblem {
        if error.is_data() {
            ResponseProblem::WrongShape(error)
        } else {
            ResponseProblem::NotJson(error)
        }
    }
}

fn unknown_outcome_message(error: &RefusalView, check_command: &str) -> String {
    format!("{} Check with: {check_command} (code {} {})", error.message, error.code, error.name)
}
