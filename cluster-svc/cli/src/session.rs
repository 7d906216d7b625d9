//! The [`Session`] that each command uses to send requests, wait for changes to finish and print
//! results.

use std::cell::RefCell;
use std::io::{ErrorKind, IsTerminal, Write};
use std::time::{Duration, Instant};

use anyhow::Result;
use serde::Serialize;
use wolfden_api::RequestError;
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_IO_PENDING};
use wolfden_api::rpc::Kind;
use wolfden_client::discovery::{default_address, local_endpoint};
use wolfden_client::resolver::{self, Destination};
use wolfden_client::rest::{self, Call, Client};
use wolfden_client::token;
use wolfden_view::Accepted;
use wolfden_view::admin_command::{self, AdminCommand, CommandLine};
use wolfden_view::request::RunCommand;
use wolfden_view::wait::{Goal, Wait, timeout_error};

use super::args::Common;
use super::cluster_exe_syntax::output_format;
use super::output::{self, colour, escape, terminal};
use crate::error::{CliError, output_closed, state_not_reached, usage_error};

/// The context of one command: the cluster's client and the output options.
pub(super) struct Session {
    pub(super) client: Client,
    /// Print the response as JSON.
    pub(super) json: bool,
    /// Seconds to wait for the consequences of a change.
    pub(super) wait: Option<u32>,
    /// Print the columns of cluster.exe.
    pub(super) is_legacy: bool,
    /// Output goes to standard output, which is a terminal.
    is_on_terminal: bool,
    /// Show states in colour.
    is_coloured: bool,
    /// The address that `--cluster`, or discovery, resolved to.
    pub(super) destination: Option<Destination>,
    out: RefCell<Box<dyn Write>>,
}

/// Delay between polls, and before retrying a failed one.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(300);

/// Delay before reconnecting a broken event stream.
pub(super) const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// Maximum duration of one long poll, in seconds.
const MAX_LONG_POLL_S: u32 = 60;

/// How long the cluster may be unreachable before a waiting command gives up, regardless of
/// `--wait`.
const MAX_OUTAGE: Duration = Duration::from_secs(60);

/// Tracks how long polls have been failing.
#[derive(Default)]
struct Outage {
    since: Option<Instant>,
}

impl Outage {
    /// Whether to retry: the error is transient and the outage shorter than `MAX_OUTAGE`. `due` is
    /// when the failed response was expected.
    fn should_retry(&mut self, error: &rest::Error, due: Instant) -> bool {
        let since = *self.since.get_or_insert_with(|| due.min(Instant::now()));
        // A poll changes nothing, so it can be repeated whatever has become of it.
        let is_lost =
            matches!(error, rest::Error::OutcomeUnknown { .. } | rest::Error::Interrupted { .. });
        (is_lost || error.is_transient()) && since.elapsed() < MAX_OUTAGE
    }
}

/// The error for a change that was accepted but whose result cannot be read.
fn result_unreadable(error: &rest::Error) -> anyhow::Error {
    let message = format!("the request was accepted, but its result cannot be read: {error}");
    state_not_reached(ERROR_IO_PENDING, message)
}

impl Session {
    /// A session with the named or discovered cluster, with its token looked up.
    pub(super) fn new(common: &Common, out: Box<dyn Write>) -> Result<Session> {
        let destination =
            match common.endpoint.as_deref().filter(|name| !resolver::is_this_computer(name)) {
                Some(name) => resolve(name)?,
                None => Destination::at(
                    crate::lab_choice::default_lab()?
                        .or_else(local_endpoint)
                        .unwrap_or_else(default_address),
                ),
            };
        let address = destination.address.clone();
        refuse_suspended_lab(&address)?;

        let token = match token::discover_token(&address) {
            Ok(token) => token,
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                return Err(match Client::new(&address, String::new()) {
                    Err(invalid @ rest::Error::InvalidAddress { .. }) => invalid.into(),
                    Ok(_) | Err(_) => CliError::AccessDenied(error).into(),
                });
            }
            // A request without the token would be refused once the cluster has caught up.
            Err(error) if error.kind() == ErrorKind::TimedOut => return Err(error.into()),
            // The first request will report the problem.
            Err(_) => String::new(),
        };

        Ok(Session {
            destination: Some(destination),
            ..Session::with_token(&address, token, common, out)?
        })
    }

    /// A session with an explicit address and token.
    pub(super) fn with_token(
        address: &str,
        token: String,
        common: &Common,
        out: Box<dyn Write>,
    ) -> Result<Session> {
        let client = Client::new(address, token)?
            .inside_lab(std::env::var(clusres::environment::LAB_VARIABLE).ok())
            .with_consistent_reads(common.consistent)
            .on_stale_read(warn_of_stale_read);
        Ok(Session::with_client(client, common, out))
    }

    pub(super) fn with_client(client: Client, common: &Common, out: Box<dyn Write>) -> Session {
        Session {
            client,
            json: common.json,
            wait: common.wait,
            is_legacy: common.is_legacy,
            is_on_terminal: false,
            is_coloured: false,
            destination: None,
            out: RefCell::new(out),
        }
    }

    /// The lab on this computer that the session talks to, if any.
    pub(super) fn lab(&self) -> Option<wolfden_lab::LabRecord> {
        let address = &self.destination.as_ref()?.address;
        wolfden_lab::running_labs().into_iter().find(|lab| lab.is_at(address))
    }

    /// Marks the output as standard output, which enables colours and redrawing if that is a
    /// terminal.
    pub(super) fn on_standard_output(self) -> Session {
        let is_on_terminal = std::io::stdout().is_terminal();
        Session {
            is_on_terminal,
            is_coloured: is_on_terminal && !self.json && colour::is_enabled(),
            ..self
        }
    }

    /// Prints text with control characters escaped, adding a final newline if needed.
    pub(super) fn print_text(&self, text: &str) -> Result<()> {
        self.print_raw(&self.styled(text))
    }

    /// Whether a person is looking at the output.
    pub(super) fn is_interactive(&self) -> bool {
        self.is_on_terminal && !self.json
    }

    /// Escapes control characters and, if enabled, colours the states.
    fn styled(&self, text: &str) -> String {
        let text = escape::escape_text(text);
        if self.is_coloured { colour::colour_states(&text) } else { text.into_owned() }
    }

    /// On a terminal, replaces the previous text with this one, cropped to the window. Otherwise
    /// prints it below.
    pub(super) fn redraw(&self, text: &str, is_first: bool) -> Result<()> {
        if let Some(size) = terminal::size()
            && self.is_on_terminal
        {
            let visible = self.styled(&terminal::crop(text, size));
            self.print_raw(&terminal::frame(&visible, is_first))
        } else if is_first {
            self.print_text(text)
        } else {
            self.print_text(&format!("\n{text}"))
        }
    }

    /// Prints text without escaping, for a file or another program.
    pub(super) fn print_raw(&self, text: &str) -> Result<()> {
        let mut out = self.out.borrow_mut();
        let newline = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
        write!(out, "{text}{newline}").and_then(|()| out.flush()).map_err(output_closed)
    }

    /// Prints a response as JSON with `--json`, and otherwise the result of `format_text`.
    pub(super) fn print(
        &self,
        response: &impl Serialize,
        format_text: impl FnOnce() -> String,
    ) -> Result<()> {
        if self.json {
            // A `Value` sorts the members by name.
            return self.print_text(&format!("{:#}", serde_json::to_value(response)?));
        }
        self.print_text(&format_text())
    }

    /// The prefix for states in a table. It is `was ` without quorum, when a node knows only the
    /// last agreed states.
    pub(super) async fn state_prefix(&self) -> Result<&'static str> {
        let is_current =
            self.json || crate::commands::status::is_current(&self.client.cluster().await?);
        Ok(if is_current { "" } else { "was " })
    }

    /// Fetches one object and prints all of its fields.
    pub(super) async fn show(&self, kind: Kind, name: &str) -> Result<()> {
        let object: serde_json::Value = self.client.object(kind, name).await?;
        self.print(&object, || output::format_list(&object))
    }

    /// Requests a change, waits for its consequences if `--wait` was given, and prints the
    /// resulting state and the verdict.
    pub(super) async fn change(&self, call: Call<Accepted>) -> Result<()> {
        let accepted = self.send_and_wait(call, self.wait).await?;
        self.print_accepted(&accepted)?;
        self.report_verdict(&accepted)
    }

    /// Prints the object after a change.
    pub(super) fn print_accepted(&self, accepted: &Accepted) -> Result<()> {
        self.print(accepted, || {
            if self.is_legacy {
                output_format::render_accepted(accepted)
            } else {
                format_accepted(accepted)
            }
        })
    }

    /// With `--wait`, prints what the service has not awaited, and fails if the wait has run out or
    /// the service says that the change has failed.
    pub(super) fn report_verdict(&self, accepted: &Accepted) -> Result<()> {
        let Some(seconds) = self.wait else { return Ok(()) };
        if !self.json && !self.is_legacy {
            self.print_text(&accepted.not_awaited.join("\n"))?;
        }

        if accepted.pending {
            let timeout = timeout_error(seconds.into(), &accepted.waiting_for);
            return Err(state_not_reached(timeout.code, timeout.message));
        }
        match &accepted.failure {
            Some(failure) => Err(state_not_reached(failure.code, failure.message.clone())),
            None => Ok(()),
        }
    }

    /// The body that asks the service to carry out a command. The service responds at once;
    /// [`Session::send_and_wait`] does the waiting.
    pub(super) fn command_body(&self, command: AdminCommand) -> RunCommand {
        RunCommand { words: CommandLine { command, wait: self.wait.map(|_| 0) }.words() }
    }

    /// Requests a change and waits up to `wait` seconds for its consequences.
    pub(super) async fn send_and_wait(
        &self,
        call: Call<Accepted>,
        wait: Option<u32>,
    ) -> Result<Accepted> {
        let Some(seconds) = wait else { return Ok(call.await?) };
        let deadline = Instant::now() + Duration::from_secs(seconds.into());

        // Retry while the object is busy. A failing resource restarts and fails over by itself, so
        // the caller cannot know when it will accept a change.
        let accepted = loop {
            match call.clone().wait(0).await {
                Err(error) if is_busy(&error) && Instant::now() < deadline => {
                    tokio::time::sleep(RETRY_INTERVAL).await
                }
                result => break result?,
            }
        };

        let Some(token) = &accepted.wait_token else { return Ok(accepted) };
        let last = self.continue_wait(token, deadline).await?;
        Ok(Accepted { note: accepted.note, id: accepted.id, import: accepted.import, ..last })
    }

    /// Asks the service until a change has finished, or until `deadline`. These requests change
    /// nothing, so they can be repeated if the responding node goes away.
    pub(super) async fn continue_wait(&self, token: &str, deadline: Instant) -> Result<Accepted> {
        // Outside a lab, nothing is left to report that the last service has stopped.
        let ends_with_silence = Wait::from_token(token)
            .is_ok_and(|wait| wait.goal == Goal::Stopped && wait.fault.is_none());
        // Stale answers are expected while a node starts or stops, and are not printed.
        let client = self.client.clone().on_stale_read(|| ());

        let mut outage = Outage::default();
        loop {
            let remaining = deadline.saturating_duration_since(Instant::now());
            let seconds = remaining.as_secs_f64().round().min(MAX_LONG_POLL_S.into()) as u32;
            let due = Instant::now() + Duration::from_secs(seconds.into());
            match client.continue_wait(token).wait(seconds).await {
                Ok(progress) if !progress.pending || Instant::now() >= deadline => {
                    return Ok(Accepted { timed_out: progress.pending, ..progress });
                }
                Ok(_) => outage = Outage::default(),
                Err(rest::Error::NoResponse(_)) if ends_with_silence => {
                    return Ok(Accepted::done_at(0));
                }
                Err(error) if !remaining.is_zero() && outage.should_retry(&error, due) => {}
                Err(error) => return Err(result_unreadable(&error)),
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

/// Whether a change was refused only because its group is moving or its resource is pending.
fn is_busy(error: &rest::Error) -> bool {
    let rest::Error::Refused(refusal) = error else { return false };
    matches!(
        refusal.clone().into(),
        RequestError::Refused(refusal) if admin_command::is_busy(&refusal)
    )
}

/// A suspended lab accepts connections but never responds, so a request would wait until its
/// timeout.
fn refuse_suspended_lab(address: &str) -> Result<()> {
    let lab = wolfden_lab::running_labs()
        .into_iter()
        .find(|lab| lab.url == address.trim_end_matches('/'));
    match lab.filter(|lab| wolfden_os::process_info::is_frozen(lab.pid.cast_signed())) {
        Some(lab) => anyhow::bail!(
            "the lab {} is suspended. Resume it with `fg` or `bg` in its terminal, or with `kill \
             -CONT {}`.",
            lab.name,
            lab.pid
        ),
        None => Ok(()),
    }
}

fn warn_of_stale_read() {
    static WARNING: std::sync::Once = std::sync::Once::new();
    WARNING.call_once(|| {
        eprintln!("cluster: no node can confirm that this data is current; it may be stale")
    });
}

/// Resolves the value of `--cluster`. In the syntax of cluster.exe, a mistyped command is also read
/// as a cluster name.
fn resolve(name: &str) -> Result<Destination> {
    resolver::resolve(name, wolfden_lab::running_labs).map_err(|error| match error {
        resolver::Error::Unknown { clusters } => usage_error(format!(
            "'{name}' is neither a command nor a local cluster, node or online network name. Local \
             clusters: {}. To connect to another cluster, use --cluster https://HOST:PORT.",
            clusters.join(", ")
        )),
        resolver::Error::Unreachable { address, code: ERROR_ACCESS_DENIED } => {
            let text = format!(
                "cannot look up '{name}': access to {address} is denied. Set CLUSTER_TOKEN to its \
                 token"
            );
            CliError::AccessDenied(std::io::Error::other(text)).into()
        }
        resolver::Error::Unreachable { address, .. } => anyhow::anyhow!(
            "cannot look up '{name}': no cluster is responding at {address}. Start one with \
             `cluster demo`, or use --cluster https://HOST:PORT."
        ),
    })
}

/// Formats the object after a change, with the columns of the cmdlets.
fn format_accepted(accepted: &Accepted) -> String {
    let mut text = String::new();
    if let Some(node) = &accepted.node {
        text = super::commands::nodes::table(std::slice::from_ref(node), "");
    }
    if let Some(group) = &accepted.group {
        text = super::commands::groups::table(std::slice::from_ref(group), "");
    }
    if let Some(resource) = &accepted.resource {
        text = super::commands::resources::table(std::slice::from_ref(resource), "");
    }
    if text.is_empty() {
        text = "Done.\n".to_owned();
    }

    if let Some(note) = &accepted.note {
        text.push_str(&format!("{note}\n"));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_stops_on_a_long_outage_or_permanent_error() {
        let no_response = || {
            rest::Error::from(rest::NoResponse {
                url: String::new(),
                cause: "connection refused".into(),
            })
        };
        let now = Instant::now();
        let mut outage = Outage::default();
        assert!(
            outage.should_retry(&no_response(), now) && outage.should_retry(&no_response(), now)
        );
        assert!(!outage.should_retry(&rest::Error::TokenWithoutAuthority, now));
        let long_ago = now.checked_sub(MAX_OUTAGE).expect("the system is up for longer");
        assert!(!Outage::default().should_retry(&no_response(), long_ago));
    }
}
