//! The event that a resource library attaches to a failure.
//!
//! The Resource API lets a library explain a failure only in a log line. The event therefore
//! crosses the ABI at the end of that line, as in `(event 1049: 127.0.0.9)`. This module is the
//! only place that writes or reads that form.

use std::fmt;

const OPENING: &str = "(event ";
/// How the delimiters are written inside a parameter. The escape character comes first.
const ESCAPES: [(&str, &str); 4] = [("%", "%25"), ("(", "%28"), (")", "%29"), (";", "%3B")];
/// A longer parameter is truncated.
const MAX_PARAMETER_CHARS: usize = 260;

/// An event of [`crate::codes::events`], which the cluster logs when it learns of the failure.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "messages", derive(serde::Serialize, serde::Deserialize))]
pub struct FailureEvent {
    pub id: u32,
    /// The event's parameters, without the resource's name if that is the first.
    pub parameters: Vec<String>,
}

impl FailureEvent {
    /// An event whose parameters are truncated to 260 characters each.
    #[must_use]
    pub fn new(id: u32, parameters: &[&dyn fmt::Display]) -> FailureEvent {
        let parameters = parameters
            .iter()
            .map(|value| value.to_string().chars().take(MAX_PARAMETER_CHARS).collect());
        FailureEvent { id, parameters: parameters.collect() }
    }

    /// Separates a log line into its text and the event at its end, if there is one.
    #[must_use]
    pub fn split_line(line: &str) -> (&str, Option<FailureEvent>) {
        let split = || {
            let (text, record) = line.strip_suffix(')')?.rsplit_once(OPENING)?;
            if record.contains(['(', ')']) {
                return None;
            }

            let (id, parameters) = match record.split_once(": ") {
                Some((id, list)) => (id, list.split("; ").map(unescape).collect()),
                None => (record, Vec::new()),
            };
            Some((text.trim_end(), Some(FailureEvent { id: id.parse().ok()?, parameters })))
        };
        split().unwrap_or((line, None))
    }
}

impl fmt::Display for FailureEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{OPENING}{}", self.id)?;
        for (index, parameter) in self.parameters.iter().enumerate() {
            write!(f, "{} {}", if index == 0 { ':' } else { ';' }, escape(parameter))?;
        }
        f.write_str(")")
    }
}

fn escape(parameter: &str) -> String {
    ESCAPES.iter().fold(parameter.to_owned(), |text, (plain, escaped)| text.replace(plain, escaped))
}

fn unescape(parameter: &str) -> String {
    ESCAPES
        .iter()
        .rev()
        .fold(parameter.to_owned(), |text, (plain, escaped)| text.replace(escaped, plain))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn awkward_parameters_and_messages_survive() {
        for awkward in ["/no/Share (old)/w", "a; b", "", "%3B", "::1", "x (event 1: y)"] {
            let event = FailureEvent::new(1563, &[&awkward, &5]);
            let text = format!("{awkward} is missing (error 53)");
            assert_eq!(
                FailureEvent::split_line(&format!("{text} {event}")),
                (text.as_str(), Some(event))
            );
            assert_eq!(FailureEvent::split_line(&text), (text.as_str(), None));
        }
    }
}
