//! Escapes characters that a terminal would interpret.
//!
//! Names, values, events and log lines from the cluster are untrusted. An escape sequence could
//! clear the screen or rename the window, a carriage return could hide earlier text, and a
//! bidirectional override could disguise a name. So all output escapes such characters, as in
//! `\u001b`. In JSON this leaves the value unchanged.

use std::borrow::Cow;

/// Escapes control characters, except newlines and tabs.
pub(crate) fn escape_text(text: &str) -> Cow<'_, str> {
    escape_matching(text, |c| c != '\n' && c != '\t' && is_terminal_control(c))
}

/// Escapes all control characters, so that the text stays on one line.
pub(crate) fn escape_line(text: &str) -> Cow<'_, str> {
    escape_matching(text, is_terminal_control)
}

/// C0 and C1 control characters, and bidirectional overrides and isolates.
fn is_terminal_control(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}')
}

fn escape_matching(text: &str, needs_escape: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(&needs_escape) {
        return Cow::Borrowed(text);
    }
    let escaped = text.chars().map(|c| match c {
        '\n' if needs_escape(c) => "\\n".to_owned(),
        '\t' if needs_escape(c) => "\\t".to_owned(),
        c if needs_escape(c) => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    });
    Cow::Owned(escaped.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_and_bidi_characters_are_escaped() {
        let check = |input: &str, in_text: &str, in_line: &str| {
            assert_eq!((&*escape_text(input), &*escape_line(input)), (in_text, in_line))
        };
        check("Änne 例 C:\\temp", "Änne 例 C:\\temp", "Änne 例 C:\\temp");
        check("\u{1b}[2J\u{7}", "\\u001b[2J\\u0007", "\\u001b[2J\\u0007");
        check("\u{9b}2J\u{7f}", "\\u009b2J\\u007f", "\\u009b2J\\u007f");
        check("a\rb", "a\\u000db", "a\\u000db");
        check(
            "Web\u{202e}nipsa.exe\u{2066}",
            "Web\\u202enipsa.exe\\u2066",
            "Web\\u202enipsa.exe\\u2066",
        );
        check("a\n\tb", "a\n\tb", "a\\n\\tb");
    }

    #[test]
    fn escaped_json_parses_to_the_same_value() {
        let value = serde_json::json!({ "a\u{9b}": "\u{1b}[31m \u{202e}\n \\ \"" });
        let escaped =
            escape_text(&serde_json::to_string_pretty(&value).expect("JSON")).into_owned();
        assert!(!escaped.contains(['\u{9b}', '\u{1b}', '\u{202e}']), "{escaped}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&escaped).expect("JSON still"), value);
    }
}
