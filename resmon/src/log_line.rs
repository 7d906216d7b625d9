//! Cluster log lines, from a library's LogEvent calls and from the monitor itself.
//!
//! An entry is one line of at most [`MAX_LINE_CHARS`] characters (reference 01.5); longer ones are
//! truncated, and line breaks and other control characters become spaces, so that no library can
//! forge a line of another component. What libraries and applications print to standard output and
//! standard error goes directly to the Cluster service, which holds the other end of those pipes;
//! it never crosses this module.
#![forbid(unsafe_code)]

use resapi_sys_mock::abi::{LOG_INFORMATION, LOG_SEVERE, LOG_WARNING};
use wolfden_api::{Guid, Level};

use crate::protocol::{FromMonitor, LogComponent};

/// The longest entry of the cluster log, in characters.
pub(crate) const MAX_LINE_CHARS: usize = 500;

/// Ends a truncated line; counts towards the limit.
const ELLIPSIS: &str = "...";

/// Replaces control characters and truncates the text to one log line.
pub(crate) fn sanitize(text: &str) -> String {
    let clean = |c: char| if c.is_control() && c != '\t' { ' ' } else { c };
    let text = text.trim_end();
    let mut line: String = text.chars().take(MAX_LINE_CHARS).map(clean).collect();
    if text.chars().nth(MAX_LINE_CHARS).is_some() {
        let prefix_chars = MAX_LINE_CHARS - ELLIPSIS.len();
        line = line.chars().take(prefix_chars).chain(ELLIPSIS.chars()).collect();
    }
    line
}

/// The level of a LogEvent call. A number outside LOG_INFORMATION..LOG_SEVERE counts as an error,
/// so that it is not filtered out.
pub(crate) fn level_from_number(number: i32) -> Level {
    match number {
        LOG_INFORMATION => Level::Information,
        LOG_WARNING => Level::Warning,
        LOG_SEVERE => Level::Critical,
        _ => Level::Error,
    }
}

/// The message that writes `text` to the cluster log.
pub(crate) fn message(
    level: Level,
    component: LogComponent,
    resource: Option<Guid>,
    text: &str,
) -> FromMonitor {
    FromMonitor::Log { level, component, resource, text: sanitize(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: &str) {
        assert_eq!(sanitize(text), expected);
    }

    #[test]
    fn lines_are_sanitized_and_truncated() {
        check("plain", "plain");
        check("a\tb  \r\n", "a\tb");
        check("two\nlines\u{1b}[31m", "two lines [31m");
        check(&"ä".repeat(500), &"ä".repeat(500));
        check(&"ä".repeat(501), &format!("{}...", "ä".repeat(497)));
        check("", "");
    }

    #[test]
    fn unknown_levels_count_as_errors() {
        let levels = [0, 1, 2, 3, 4, -1].map(level_from_number);
        use Level::{Critical, Error, Information, Warning};
        assert_eq!(levels, [Information, Warning, Error, Critical, Error, Error]);
    }
}
