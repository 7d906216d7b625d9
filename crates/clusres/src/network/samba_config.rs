//! Writes the text of smb.conf.
//!
//! That format has no quoting. Samba joins a line that ends in a backslash to the next one, trims
//! and collapses white space, and replaces `%` with what follows it.

use resapi::codes::win32;
use resapi::{Error, Result};

/// A line of smb.conf.
#[derive(Clone, Copy)]
pub(crate) enum Line<'a> {
    /// The heading of a share.
    Section(&'a str),
    /// A key and its value, which must arrive exactly.
    Setting(&'static str, &'a str),
    /// Free text, which is adapted where Samba would misread it.
    Comment(&'a str),
}

/// The text of these lines.
///
/// # Errors
/// `ERROR_INVALID_NAME` for a name or a value that Samba would misread.
pub(crate) fn write<'a>(lines: impl IntoIterator<Item = Line<'a>>) -> Result<String> {
    let write_line = |line| match line {
        Line::Section(name) => Ok(format!("[{}]\n", exact(name)?)),
        Line::Setting(key, value) => Ok(format!("{key} = {}\n", exact(value)?)),
        Line::Comment(text) => {
            let words = text.split(|ch: char| ch.is_whitespace() || ch.is_control());
            let text = Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ");
            Ok(format!("comment = {}\n", text.trim_end_matches(['\\', ' ']).replace('%', "％")))
        }
    };
    lines.into_iter().map(write_line).collect()
}

/// # Errors
/// `ERROR_INVALID_NAME` if Samba would not read this very text.
pub(crate) fn exact(text: &str) -> Result<&str> {
    let obstacle = if text.contains('%') {
        "a percent sign"
    } else if text.contains(char::is_control) {
        "a control character"
    } else if text.contains("  ") {
        "two spaces in a row"
    } else if text.ends_with(['\\', ' ']) || text.starts_with([' ', '"']) {
        "a backslash or a space at its end"
    } else {
        return Ok(text);
    };
    let message =
        format!("Samba cannot use `{text}`, because it has {obstacle}; choose another name");
    Err(Error::new(win32::ERROR_INVALID_NAME, message))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed, TestRunner};
    use wolfden_test_requirements::requires;

    use super::*;

    #[requires(samba)]
    #[test]
    fn samba_reads_back_what_is_accepted() {
        let text = || "[ab \\\\%#;=\\[\\]\"'$é\t\n]{0,6}";
        let config = Config {
            cases: 12,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..Config::default()
        };
        let shares = prop::collection::vec((text(), text(), text()), 100);
        let outcome = TestRunner::new(config).run(&shares, |shares| {
            let mut file = String::new();
            let mut expected = Vec::new();
            for (number, (name, path, remark)) in shares.iter().enumerate() {
                let name = format!("s{number}x{name}");
                let name = wolfden_api::built_in_values::share_name(&name)
                    .map_or(format!("s{number}"), str::to_owned);
                let path = format!("/srv/{path}");
                if let Ok(section) = write([
                    Line::Section(&name),
                    Line::Comment(remark),
                    Line::Setting("path", &path),
                ]) {
                    file += &section;
                    expected.extend([format!("[{name}]"), format!("\tpath = {path}")]);
                }
            }

            let conf = tempfile::NamedTempFile::new().expect("a file");
            std::fs::write(&conf, &file).expect("written");
            let output = std::process::Command::new("testparm").arg("-s").arg(conf.path()).output();
            let output = String::from_utf8(output.expect("it runs").stdout).expect("text");
            let is_compared = |line: &&str| line.starts_with("[s") || line.starts_with("\tpath = ");
            prop_assert!(!expected.is_empty());
            prop_assert_eq!(Vec::from_iter(output.split('\n').filter(is_compared)), expected);
            Ok(())
        });
        outcome.expect("every share has its own path");
    }
}
