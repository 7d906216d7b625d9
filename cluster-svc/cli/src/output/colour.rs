//! Colours for states: green for healthy, red for failed, yellow for pending.
//!
//! Colour is applied after layout, by table column, so commands are unaware of it and a name is
//! never mistaken for a state.

/// Columns that have states in them.
const COLUMNS: &[&str] = &["State", "Status", "Process"];

const GREEN: &str = "\u{1b}[32m";
const YELLOW: &str = "\u{1b}[33m";
const RED: &str = "\u{1b}[31m";
const RESET: &str = "\u{1b}[0m";

/// Whether colours are enabled: `NO_COLOR` (<https://no-color.org>) is not set and `TERM` is not
/// `dumb`.
pub(crate) fn is_enabled() -> bool {
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    !is_set("NO_COLOR") && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
}

/// Colours the states in the tables and `Name : Value` lists of `text`.
pub(crate) fn colour_states(text: &str) -> String {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let mut coloured = String::with_capacity(text.len());
    // Where states begin in the table that is being read, in characters.
    let mut column: Option<usize> = None;
    for (index, line) in lines.iter().enumerate() {
        let is_header = lines.get(index + 1).is_some_and(|next| is_separator(next));
        if is_header {
            column = COLUMNS.iter().find_map(|title| column_offset(line, title));
        } else if line.trim().is_empty() {
            column = None;
        }

        let start = if is_header || is_separator(line) {
            None
        } else {
            column.or_else(|| value_offset(line))
        };
        match start.and_then(|start| state_at(line, start)) {
            Some((before, state, colour)) => {
                let after = &line[before.len() + state.len()..];
                coloured.push_str(&[before, colour, state, RESET, after].concat());
            }
            None => coloured.push_str(line),
        }
    }
    coloured
}

/// Whether the line is the row of dashes below a table header.
fn is_separator(line: &str) -> bool {
    line.starts_with('-') && line.trim_end().chars().all(|c| c == '-' || c == ' ')
}

/// The character offset of the column `title` in a table header.
fn column_offset(header: &str, title: &str) -> Option<usize> {
    let index = header.match_indices(title).map(|(index, _)| index).find(|index| {
        let is_boundary = |c: Option<char>| c.is_none_or(char::is_whitespace);
        is_boundary(header[..*index].chars().next_back())
            && is_boundary(header[index + title.len()..].chars().next())
    })?;
    Some(header[..index].chars().count())
}

/// The character offset of the value in a line such as `State   : Online`.
fn value_offset(line: &str) -> Option<usize> {
    let (name, _) = line.split_once(" : ")?;
    COLUMNS.contains(&name.trim_end()).then(|| name.chars().count() + 3)
}

/// The text before character offset `start`, the state that begins there, and its colour.
fn state_at(line: &str, start: usize) -> Option<(&str, &str, &'static str)> {
    let (index, _) = line.char_indices().nth(start)?;
    let (before, rest) = line.split_at(index);
    let state = &rest[..rest.find(char::is_whitespace).unwrap_or(rest.len())];
    let colour = match state {
        "Online" | "Up" | "running" => GREEN,
        "Failed" | "Down" | "Unavailable" | "Unreachable" | "stopped" => RED,
        "PartialOnline" | "Partially" | "Partitioned" | "Pending" | "OnlinePending"
        | "OfflinePending" | "Paused" | "Joining" | "frozen" => YELLOW,
        _ => return None,
    };
    (before.is_empty() || before.ends_with(' ')).then_some((before, state, colour))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares the coloured text, with escape codes replaced by readable tags.
    fn check(text: &str, expected: &str) {
        let tags = [(GREEN, "<g>"), (YELLOW, "<y>"), (RED, "<r>"), (RESET, "</>")];
        let actual =
            tags.iter().fold(colour_states(text), |actual, (code, tag)| actual.replace(code, tag));
        assert_eq!(actual, expected);
    }

    #[test]
    fn only_states_are_coloured() {
        check(
            "Name   OwnerNode State\n----   --------- -----\nOnline n1        Online\n\
             Ä Web  n1        Failed too\nDB     n2        Offline\n\nOnline again\n",
            "Name   OwnerNode State\n----   --------- -----\nOnline n1        <g>Online</>\n\
             Ä Web  n1        <r>Failed</> too\nDB     n2        Offline\n\nOnline again\n",
        );
        check(
            "Name  : Online\nState : PartialOnline\n",
            "Name  : Online\nState : <y>PartialOnline</>\n",
        );
        check(
            "Statement State\n--------- -----\nUp        Down",
            "Statement State\n--------- -----\nUp        <r>Down</>",
        );
        check("Names only\n", "Names only\n");
    }
}
