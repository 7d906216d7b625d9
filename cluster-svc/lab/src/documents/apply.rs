//! Applies a document to a running cluster, for `cluster up` and `cluster apply` alike.
//!
//! This takes several requests if something must settle in between: a resource must be offline
//! before it is deleted, and a witness online before it votes.

use std::time::{Duration, Instant};

use wolfden_api::RequestError;
use wolfden_api::codes::win32;
use wolfden_api::shell;
use wolfden_client::rest::{self, ImportOptions};
use wolfden_config::{Document, Format, ParseError, Problem};
use wolfden_view::admin_command::is_busy;
use wolfden_view::request::SetQuorum;
use wolfden_view::{ConfigurationView, ProblemView, RefusalView};

/// How long groups may take to come online or to move, in seconds.
pub(crate) const SETTLE_SECONDS: u32 = 60;
/// For how long a request is repeated that the cluster cannot take at the moment.
const RETRY_TIME: Duration = Duration::from_secs(30);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// A document that a cluster has accepted, or has only examined in a dry run.
pub struct Application<'a> {
    /// The response to the first request.
    pub first: ConfigurationView,
    cluster: &'a rest::Client,
    text: String,
    options: ImportOptions,
}

/// Why a document was not applied completely.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// Nothing was changed.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    Invalid(Vec<Problem>),
    #[error("the configuration was accepted, but some changes are still pending: {0}")]
    Pending(String),
    #[error("the cluster's export cannot be read: {0}")]
    Unreadable(ParseError),
    #[error(transparent)]
    Request(#[from] rest::Error),
}

impl<'a> Application<'a> {
    /// Makes all changes that need not wait for another.
    ///
    /// # Errors
    /// The document has problems, also in a dry run, or the request fails.
    pub async fn begin(
        cluster: &'a rest::Client,
        document: &Document,
        options: ImportOptions,
    ) -> Result<Application<'a>, ApplyError> {
        let text = document.to_text(Format::Json);
        let first = match cluster.apply_configuration(&text, options).await {
            // A refusal lists the problems only as text.
            Err(rest::Error::Refused(refusal))
                if refusal.code == win32::ERROR_INVALID_PARAMETER =>
            {
                let dry_run = ImportOptions { dry_run: true, ..options };
                let view = cluster.apply_configuration(&text, dry_run).await?;
                if view.problems.is_empty() {
                    return Err(rest::Error::Refused(refusal).into());
                }
                view
            }
            response => response?,
        };

        if !first.problems.is_empty() {
            let to_problem =
                |ProblemView { subject, key, reason, .. }| Problem { subject, key, reason };
            return Err(ApplyError::Invalid(first.problems.into_iter().map(to_problem).collect()));
        }
        Ok(Application { first, cluster, text, options })
    }

    /// Like [`Application::begin`], but retries as [`send`] does. A command reports at once that the
    /// cluster is unavailable, whereas a lab that has just started its nodes expects that to pass.
    pub(crate) async fn begin_patiently(
        cluster: &'a rest::Client,
        document: &Document,
        exact: bool,
    ) -> Result<Application<'a>, ApplyError> {
        let deadline = Instant::now() + RETRY_TIME;
        loop {
            match Self::begin(cluster, document, ImportOptions { dry_run: false, exact }).await {
                Err(ApplyError::Request(error))
                    if may_pass(&error) && Instant::now() < deadline => {}
                result => return result,
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Leaves only the quorum to [`Application::finish`]. To repeat the whole document would undo what
    /// the new resources have stored since.
    pub(crate) fn reduced_to_quorum(self, document: &Document) -> Application<'a> {
        let rest = Document { quorum: document.quorum.clone(), ..Document::default() };
        Application { text: rest.to_text(Format::Json), options: ImportOptions::default(), ..self }
    }

    /// Repeats the request until no deferred step is left.
    ///
    /// # Errors
    /// A later step is refused, or some steps are left at `deadline`.
    pub async fn finish(&self, deadline: Instant) -> Result<(), ApplyError> {
        let mut view = self.first.clone();
        while view.accepted && view.has_deferred_steps() {
            if Instant::now() > deadline {
                if view.later.is_empty() {
                    view.later.push("the quorum configuration".to_owned());
                }
                return Err(ApplyError::Pending(view.later.join("; ")));
            }

            if !self.set_quorum(&view).await.map_err(mark_partially_applied)? {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            let response =
                send(|| self.cluster.apply_configuration(&self.text, self.options)).await;
            view = response.map_err(mark_partially_applied)?;
        }
        Ok(())
    }

    /// Returns whether the view asks for a quorum configuration, and that is in force now.
    async fn set_quorum(&self, view: &ConfigurationView) -> Result<bool, rest::Error> {
        let Some(wanted) = &view.quorum else { return Ok(false) };
        let body = SetQuorum {
            quorum_type: Some(wanted.quorum_type.to_string()),
            quorum_resource: wanted.quorum_resource.clone(),
            // The document decides which resources exist.
            keep_previous: true,
            ..SetQuorum::default()
        };
        match send(|| self.cluster.set_quorum(&body).wait(SETTLE_SECONDS)).await {
            Ok(accepted) => Ok(!accepted.pending && accepted.failure.is_none()),
            Err(rest::Error::Refused(view)) => match view.clone().into() {
                RequestError::Refused(refusal) if is_busy(&refusal) => Ok(false),
                _ => Err(rest::Error::Refused(view)),
            },
            Err(error) => Err(error),
        }
    }

    /// Names the resources that still use their old settings, and the commands that restart them.
    /// The text is empty, or ends with a newline.
    #[must_use]
    pub fn restart_advice(&self) -> String {
        if self.first.outdated.is_empty() {
            return String::new();
        }
        let verb = if self.first.accepted { "keep" } else { "would keep" };
        let mut text =
            format!("These resources {verb} their old settings until you restart them:\n");
        for name in &self.first.outdated {
            let name = shell::quote(name);
            text += &format!("    cluster resource restart {name}\n");
        }
        text
    }
}

/// Sends a request, and retries while a busy machine keeps the nodes from agreeing.
pub(crate) async fn send<T: 'static>(
    request: impl Fn() -> rest::Call<T>,
) -> Result<T, rest::Error> {
    let deadline = Instant::now() + RETRY_TIME;
    loop {
        match request().await {
            Err(error) if may_pass(&error) && Instant::now() < deadline => {}
            result => return result,
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

fn may_pass(error: &rest::Error) -> bool {
    error.is_transient()
        || matches!(error, rest::Error::OutcomeUnknown { .. } | rest::Error::Interrupted { .. })
}

/// Adds to a refusal that an earlier part of the document was already applied.
fn mark_partially_applied(error: rest::Error) -> rest::Error {
    match error {
        rest::Error::Refused(refusal) => {
            let message = format!(
                "Some changes were applied, but the rest were rejected. {}",
                refusal.message
            );
            rest::Error::Refused(RefusalView { message, ..refusal })
        }
        other => other,
    }
}
