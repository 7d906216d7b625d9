//! A library's explanation of a failure: the last error that it logs during a call.
#![forbid(unsafe_code)]

use wolfden_api::call::Cause;
use wolfden_api::failure_event::FailureEvent;

/// Longer messages are truncated.
const MAX_CHARS: usize = 500;
/// What `resapi` puts before a message. It is left out, because the entry point is reported
/// separately.
const PREFIXES: [&str; 5] =
    ["failed: ", "Online failed: ", "Offline failed: ", "IsAlive failed: ", "Arbitrate failed: "];

/// The last error that a library logged for one resource during the current call.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastError {
    message: Option<String>,
    event: Option<FailureEvent>,
    /// The resource is being terminated: errors logged from now on do not explain the failure.
    is_frozen: bool,
}

impl LastError {
    /// Clears the error at the start of a call.
    pub(crate) fn reset(&mut self) {
        *self = LastError::default();
    }

    /// Ignores further errors, because the resource is about to be terminated.
    pub(crate) fn freeze(&mut self) {
        self.is_frozen = true;
    }

    /// Records an error that the library logged.
    pub(crate) fn record(&mut self, text: &str) {
        if self.is_frozen {
            return;
        }
        let (text, event) = FailureEvent::split_line(text);
        self.event = event;

        let message = PREFIXES.iter().find_map(|prefix| text.strip_prefix(prefix)).unwrap_or(text);
        let message: String =
            message.trim().trim_end_matches('.').chars().take(MAX_CHARS).collect();
        self.message = Some(message).filter(|message| !message.is_empty());
    }

    /// Like [`LastError::record`], but what the library has logged takes precedence.
    pub(crate) fn record_unless_explained(&mut self, text: &str) {
        if self.message.is_none() {
            self.record(text);
        }
    }

    /// Attaches the recorded error to `cause`, if the library can be the source of that kind of
    /// failure.
    pub(crate) fn explain(&mut self, cause: Cause) -> Cause {
        match cause {
            Cause::CallFailed { .. }
            | Cause::PendingTimeout { .. }
            | Cause::CannotComeOnline { .. }
            | Cause::IsAlive
            | Cause::EventSignalled
            | Cause::NotOnThisNode { .. }
            | Cause::Reported { .. } => match self.message.take() {
                Some(message) => {
                    Cause::Explained { message, event: self.event.take(), cause: Box::new(cause) }
                }
                None => cause,
            },
            Cause::Exception { .. }
            | Cause::Misbehaved { .. }
            | Cause::LeaseLost
            | Cause::NotOpen { .. }
            | Cause::Deadlock { .. }
            | Cause::MonitorDied { .. }
            | Cause::Simulated
            | Cause::Explained { .. } => cause,
        }
    }
}

/// Extracts the reason from a log line such as `control code X refused: REASON (error 87)`. The
/// caller already knows the control code and the result.
pub(crate) fn refusal_reason(line: &str, result: u32) -> Option<String> {
    let reason = line.strip_prefix("control code ").and_then(|rest| rest.split_once(" refused: "));
    let reason = reason.map_or(line, |(_, reason)| reason);
    let reason =
        reason.rsplit_once(&format!(" (error {result}")).map_or(reason, |(reason, _)| reason);
    let reason: String = reason.trim().trim_end_matches('.').chars().take(MAX_CHARS).collect();
    Some(reason).filter(|reason| !reason.is_empty())
}

/// The reason for a declined Offline in a line that the library logged.
pub(crate) fn decline_message(line: &str) -> String {
    let reason = line.strip_prefix("Offline declined: ").unwrap_or(line);
    reason.trim().trim_end_matches('.').chars().take(MAX_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_error_of_the_call_explains_its_failure() {
        let mut last_error = LastError::default();
        last_error.record("an earlier error");
        last_error.reset();
        assert_eq!(
            last_error.explain(Cause::IsAlive),
            Cause::IsAlive,
            "no error was logged in this call"
        );
        last_error.record("Online failed: the port is taken (code 5).");
        last_error.freeze();
        last_error.record("Terminate failed: nothing runs");
        assert_eq!(
            last_error.explain(Cause::LeaseLost),
            Cause::LeaseLost,
            "the library does not cause lease loss"
        );
        let explained = last_error.explain(Cause::Reported { code: 5 });
        assert_eq!(
            (explained.to_string().as_str(), explained.code()),
            ("the port is taken (code 5)", Some(5))
        );
    }

    #[test]
    fn message_is_kept_and_its_event_is_typed() {
        let event = FailureEvent::new(1563, &[&"/Share (old); w"]);
        let mut last_error = LastError::default();
        last_error.record(&format!("bind failed: denied {event}"));

        let expected = Cause::Explained {
            message: "bind failed: denied".into(),
            event: Some(event),
            cause: Box::new(Cause::IsAlive),
        };
        assert_eq!(last_error.explain(Cause::IsAlive), expected);
    }
}
