//! Splits StartupParameters into arguments.

/// Splits at whitespace outside of double quotes. The quotes are removed; an unclosed one extends
/// to the end.
#[must_use]
pub fn split(text: &str) -> Vec<String> {
    let mut args = Vec::new();
    let mut current = String::new();
    let mut is_quoted = false;
    let mut in_argument = false;

    for ch in text.chars() {
        match ch {
            '"' => {
                is_quoted = !is_quoted;
                in_argument = true;
            }
            space if space.is_whitespace() && !is_quoted => {
                if in_argument {
                    args.push(std::mem::take(&mut current));
                }
                in_argument = false;
            }
            other => {
                current.push(other);
                in_argument = true;
            }
        }
    }

    if in_argument {
        args.push(current);
    }
    args
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_split_at_unquoted_whitespace() {
        let cases: &[(&str, &[&str])] = &[
            ("", &[]),
            ("   ", &[]),
            ("one", &["one"]),
            ("  one\ttwo  ", &["one", "two"]),
            (r#"/path "C:\Program Files\x" end"#, &["/path", r"C:\Program Files\x", "end"]),
            (r#"a"b c"d"#, &["ab cd"]),
            (r#""" x"#, &["", "x"]),
            (r#""open end"#, &["open end"]),
        ];
        for (text, expected) in cases {
            assert_eq!(split(text), *expected, "{text}");
        }
    }
}
