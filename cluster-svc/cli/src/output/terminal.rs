//! Terminal text that is updated in place.

/// Rows and columns.
pub(super) type Size = (usize, usize);

/// The terminal's size; `None` when standard output is not a terminal.
pub(crate) fn size() -> Option<Size> {
    let size = rustix::termios::tcgetwinsize(std::io::stdout()).ok()?;
    (size.ws_row > 1 && size.ws_col > 1)
        .then(|| (usize::from(size.ws_row), usize::from(size.ws_col)))
}

/// Crops text to the terminal, leaving the last row for the cursor and noting how many lines are
/// omitted.
pub(crate) fn crop(text: &str, (rows, columns): Size) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let max_rows = rows.saturating_sub(1).max(1);
    let visible_rows = if lines.len() > max_rows { max_rows - 1 } else { lines.len() };
    let mut cropped: String = lines[..visible_rows]
        .iter()
        .map(|line| line.chars().take(columns).chain(std::iter::once('\n')).collect::<String>())
        .collect();
    if visible_rows < lines.len() {
        cropped.push_str(&format!("... {} more lines\n", lines.len() - visible_rows));
    }
    cropped
}

/// Wraps text in escape sequences that overwrite the previous frame without flicker.
pub(crate) fn frame(text: &str, is_first: bool) -> String {
    // `2J` clears the screen, `H` moves the cursor to the top left, `K` clears the rest of a line
    // and `J` clears everything after the cursor.
    let clear = if is_first { "\u{1b}[2J" } else { "" };
    format!("{clear}\u{1b}[H{}\u{1b}[J", text.replace('\n', "\u{1b}[K\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cropping_reports_omitted_lines() {
        assert_eq!(crop("one\ntwo\nthree\n", (4, 80)), "one\ntwo\nthree\n");
        assert_eq!(crop("one\ntwo\nthree\n", (3, 80)), "one\n... 2 more lines\n");
        assert_eq!(crop("one\ntwo\n", (9, 2)), "on\ntw\n");
        assert_eq!(frame("a\nb\n", false), "\u{1b}[Ha\u{1b}[K\nb\u{1b}[K\n\u{1b}[J");
        assert!(frame("a", true).starts_with("\u{1b}[2J"));
    }
}
