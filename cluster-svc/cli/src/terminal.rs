//! Terminal text that is updated in place.

/// Rows and columns.
pub(super) type Size = (usize, usize);

/// How much room the terminal has; `None` when the standard output is none.
pub(super) fn size() -> Option<Size> {
    let size = rustix::termios::tcgetwinsize(std::io::stdout()).ok()?;
    (size.ws_row > 1 && size.ws_col > 1).then(|| (usize::from(size.ws_row), usize::from(size.ws_col)))
}

/// As much of a text as fits. The last row stays free for the cursor, and what is missing is told.
pub(super) fn fit(text: &str, (rows, columns): Size) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let room = rows.saturating_sub(1).max(1);
    let shown = if lines.len() > room { room - 1 } else { lines.len() };
    let mut fitted: String = lines[..shown]
        .iter()
        .map(|line| line.chars().take(columns).chain(std::iter::once('\n')).collect::<String>())
        .collect();
    if shown < lines.len() {
        fitted.push_str(&format!("... {} more lines\n", lines.len() - shown));
    }
    fitted
}

/// What makes a terminal show a text in place of the one before, without a moment in which it is empty.
pub(super) fn frame(text: &str, is_first: bool) -> String {
    let clear = if is_first { "\u{1b}[2J" } else { "" };
    format!("{clear}\u{1b}[H{}\u{1b}[J", text.replace('\n', "\u{1b}[K\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_does_not_fit_is_told() {
        assert_eq!(fit("one\ntwo\nthree\n", (4, 80)), "one\ntwo\nthree\n");
        assert_eq!(fit("one\ntwo\nthree\n", (3, 80)), "one\n... 2 more lines\n");
        assert_eq!(fit("one\ntwo\n", (9, 2)), "on\ntw\n");
        assert_eq!(frame("a\nb\n", false), "\u{1b}[Ha\u{1b}[K\nb\u{1b}[K\n\u{1b}[J");
        assert!(frame("a", true).starts_with("\u{1b}[2J"));
    }
}
