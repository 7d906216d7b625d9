//! A library's explanation of a failure: the last error that it logs during a call.
#![forbid(unsafe_code)]

use crate::protocol::Cause;

/// Longer words are cut.
const MOST_CHARS: usize = 500;

/// The words of one library about one resource.
#[derive(Debug, Default)]
pub(crate) struct Said {
    words: Option<String>,
    /// The resource is being terminated: what is said now is about that.
    is_over: bool,
}

impl Said {
    /// A call begins.
    pub(crate) fn begin(&mut self) {
        *self = Said::default();
    }

    /// The resource is going to be terminated.
    pub(crate) fn end(&mut self) {
        self.is_over = true;
    }

    /// The library logs an error.
    pub(crate) fn hear(&mut self, text: &str) {
        if self.is_over {
            return;
        }
        // The entry point is told anyway.
        let words =
            text.split_once(" failed: ").filter(|(call, _)| !call.contains(' ')).map_or(text, |(_, words)| words);
        let words: String = words.trim().trim_end_matches('.').chars().take(MOST_CHARS).collect();
        self.words = Some(words).filter(|words| !words.is_empty());
    }

    /// Adds what the library said, if that can be the reason.
    pub(crate) fn explain(&mut self, cause: Cause) -> Cause {
        match cause {
            Cause::CallFailed { .. }
            | Cause::PendingTimeout { .. }
            | Cause::IsAlive
            | Cause::EventSignalled
            | Cause::Reported { .. } => match self.words.take() {
                Some(words) => Cause::Explained { words, cause: Box::new(cause) },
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_error_of_the_call_explains_its_failure() {
        let mut said = Said::default();
        said.hear("an older story");
        said.begin();
        assert_eq!(said.explain(Cause::IsAlive), Cause::IsAlive, "nothing was said in this call");
        said.hear("Online failed: the port is taken (code 5).");
        said.end();
        said.hear("Terminate failed: nothing runs");
        assert_eq!(said.explain(Cause::LeaseLost), Cause::LeaseLost, "no business of the library");
        let told = said.explain(Cause::Reported { code: 5 });
        assert_eq!((told.to_string().as_str(), told.code()), ("the port is taken (code 5)", Some(5)));
    }
}
