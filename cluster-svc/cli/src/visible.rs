//! Escapes characters that a terminal would interpret.
//!
//! Names, values, events and log lines from the cluster are untrusted. An escape sequence could clear the screen or
//! rename the window, a carriage return could hide earlier text, and a bidirectional override could disguise a name. So
//! all output escapes such characters, as in `\u001b`. In JSON this leaves the value unchanged.

use std::borrow::Cow;

/// Everything but line ends and tabs.
pub(super) fn text(text: &str) -> Cow<'_, str> {
    escape(text, |c| c != '\n' && c != '\t' && is_obeyed(c))
}

/// A text that has to stay on its line.
pub(super) fn line(text: &str) -> Cow<'_, str> {
    escape(text, is_obeyed)
}

/// Control characters of both sets, and those that change the direction of what follows.
fn is_obeyed(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}')
}

fn escape(text: &str, is_hidden: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(&is_hidden) {
        return Cow::Borrowed(text);
    }
    let shown = text.chars().map(|c| match c {
        '\n' if is_hidden(c) => "\\n".to_owned(),
        '\t' if is_hidden(c) => "\\t".to_owned(),
        c if is_hidden(c) => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    });
    Cow::Owned(shown.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_terminal_obeys_is_shown() {
        let check =
            |given: &str, in_text: &str, in_line: &str| assert_eq!((&*text(given), &*line(given)), (in_text, in_line));
        check("Änne 例 C:\\temp", "Änne 例 C:\\temp", "Änne 例 C:\\temp");
        check("\u{1b}[2J\u{7}", "\\u001b[2J\\u0007", "\\u001b[2J\\u0007");
        check("\u{9b}2J\u{7f}", "\\u009b2J\\u007f", "\\u009b2J\\u007f");
        check("a\rb", "a\\u000db", "a\\u000db");
        check("Web\u{202e}nipsa.exe\u{2066}", "Web\\u202enipsa.exe\\u2066", "Web\\u202enipsa.exe\\u2066");
        check("a\n\tb", "a\n\tb", "a\\n\\tb");
    }

    #[test]
    fn json_says_the_same_as_before() {
        let value = serde_json::json!({ "a\u{9b}": "\u{1b}[31m \u{202e}\n \\ \"" });
        let shown = text(&serde_json::to_string_pretty(&value).expect("JSON")).into_owned();
        assert!(!shown.contains(['\u{9b}', '\u{1b}', '\u{202e}']), "{shown}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&shown).expect("JSON still"), value);
    }
}
