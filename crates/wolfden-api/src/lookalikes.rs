//! The characters that word processors and web pages put in place of typed ones. They are hard to
//! see, so an error that one of them has caused names it.

/// Whether this is a typographic quotation mark or apostrophe.
#[must_use]
pub fn is_curly_quote(letter: char) -> bool {
    matches!(letter, '‘' | '’' | '‚' | '“' | '”' | '„')
}

/// A clause that names the first such character in `text`, and says what to type instead.
#[must_use]
pub fn advice(text: &str) -> Option<String> {
    text.chars().find_map(|letter| {
        let (name, plain) = match letter {
            '‘' | '’' | '‚' => ("a curly quotation mark", "'"),
            '“' | '”' | '„' => ("a curly quotation mark", "\""),
            '‐' | '‑' | '–' | '—' | '−' => ("a typographic dash", "- or --"),
            '\u{A0}' | '\u{202F}' => ("a no-break space", "a space"),
            '\u{300}'..='\u{36F}' => ("a separate accent", "the accented letter as one character"),
            _ => return None,
        };
        Some(format!("'{letter}' is {name} (U+{:04X}), so type {plain} instead", u32::from(letter)))
    })
}

/// Like [`advice`], for a line with a syntax error. Between straight quotation marks and in a
/// comment, these characters are only text.
#[must_use]
pub fn advice_for_syntax(line: &str) -> Option<String> {
    let mut rest = line;
    while let Some(start) = rest.find(['"', '\'', '#']) {
        let (code, marked) = rest.split_at(start);
        let (mark, after) = marked.split_at(1);
        if advice(code).is_some() || mark == "#" {
            return advice(code);
        }
        rest = after.split_once(mark).map_or(after, |(_, after)| after);
    }
    advice(rest)
}

/// `message`, followed by the advice if there is any.
#[must_use]
pub fn append(message: impl std::fmt::Display, advice: Option<String>) -> String {
    let message = message.to_string();
    match advice {
        Some(advice) => format!("{}; {advice}", message.trim_end().trim_end_matches('.')),
        None => message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_outside_quotation_marks_is_blamed() {
        let check = |line: &str, expected: Option<&str>| {
            let found = advice_for_syntax(line);
            let code = found.as_ref().and_then(|text| text.split(['(', ')']).nth(1));
            assert_eq!(code, expected, "{line}");
        };
        check("name = “a”", Some("U+201C"));
        check("name = \"a”", Some("U+201D"));
        check("move \"a – b\" –wait", Some("U+2013"));
        check("name\u{A0}= 'a'", Some("U+00A0"));
        check("Bu\u{308}ro = 1", Some("U+0308"));
        check("name = \"a – b\" 'Bob’s' # “c”", None);
    }
}
