//! Colours for states: green for healthy, red for failed, yellow for pending.
//!
//! Colour is applied after layout, by table column, so commands are unaware of it and a name is never mistaken for a
//! state.

/// Columns that have states in them.
const COLUMNS: &[&str] = &["State", "Status", "Process"];

const GREEN: &str = "\u{1b}[32m";
const YELLOW: &str = "\u{1b}[33m";
const RED: &str = "\u{1b}[31m";
const PLAIN: &str = "\u{1b}[0m";

/// Whether a terminal is to have colours: nobody has said NO_COLOR (<https://no-color.org>).
pub(super) fn is_wanted() -> bool {
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    !is_set("NO_COLOR") && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
}

/// The text with the states of its tables, and of its lists of members, in colour.
pub(super) fn states(text: &str) -> String {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let mut coloured = String::with_capacity(text.len());
    // Where states begin in the table that is being read, in characters.
    let mut column: Option<usize> = None;
    for (at, line) in lines.iter().enumerate() {
        let is_head = lines.get(at + 1).is_some_and(|next| is_rule(next));
        if is_head {
            column = COLUMNS.iter().find_map(|title| place(line, title));
        } else if line.trim().is_empty() {
            column = None;
        }
        let begin = if is_head || is_rule(line) { None } else { column.or_else(|| member(line)) };
        match begin.and_then(|begin| state_at(line, begin)) {
            Some((before, state, colour)) => {
                let after = &line[before.len() + state.len()..];
                coloured.push_str(&[before, colour, state, PLAIN, after].concat());
            }
            None => coloured.push_str(line),
        }
    }
    coloured
}

/// The dashes below the names of columns.
fn is_rule(line: &str) -> bool {
    line.starts_with('-') && line.trim_end().chars().all(|c| c == '-' || c == ' ')
}

/// Where a column begins, in characters.
fn place(head: &str, title: &str) -> Option<usize> {
    let at = head.match_indices(title).map(|(at, _)| at).find(|at| {
        let is_end = |c: Option<char>| c.is_none_or(char::is_whitespace);
        is_end(head[..*at].chars().next_back()) && is_end(head[at + title.len()..].chars().next())
    })?;
    Some(head[..at].chars().count())
}

/// `State   : Online`, as an object is shown: where the value begins.
fn member(line: &str) -> Option<usize> {
    let (name, _) = line.split_once(" : ")?;
    COLUMNS.contains(&name.trim_end()).then(|| name.chars().count() + 3)
}

/// The state that begins at a character, what stands before it, and its colour.
fn state_at(line: &str, begin: usize) -> Option<(&str, &str, &'static str)> {
    let (at, _) = line.char_indices().nth(begin)?;
    let (before, rest) = line.split_at(at);
    let state = &rest[..rest.find(char::is_whitespace).unwrap_or(rest.len())];
    let colour = match state {
        "Online" | "Up" | "running" => GREEN,
        "Failed" | "Down" | "Unavailable" | "Unreachable" | "stopped" => RED,
        "PartialOnline" | "Partially" | "Partitioned" | "Pending" | "OnlinePending" | "OfflinePending" | "Paused"
        | "Joining" | "paused" => YELLOW,
        _ => return None,
    };
    (before.is_empty() || before.ends_with(' ')).then_some((before, state, colour))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Colours as letters, so that they can be read.
    fn check(text: &str, expected: &str) {
        let shown = [(GREEN, "<g>"), (YELLOW, "<y>"), (RED, "<r>"), (PLAIN, "</>")];
        let told = shown.iter().fold(states(text), |told, (code, word)| told.replace(code, word));
        assert_eq!(told, expected);
    }

    #[test]
    fn only_states_are_coloured() {
        check(
            "Name   OwnerNode State\n----   --------- -----\nOnline n1        Online\nÄ Web  n1        Failed too\nDB     n2        Offline\n\nOnline again\n",
            "Name   OwnerNode State\n----   --------- -----\nOnline n1        <g>Online</>\nÄ Web  n1        <r>Failed</> too\nDB     n2        Offline\n\nOnline again\n",
        );
        check("Name  : Online\nState : PartialOnline\n", "Name  : Online\nState : <y>PartialOnline</>\n");
        check(
            "Statement State\n--------- -----\nUp        Down",
            "Statement State\n--------- -----\nUp        <r>Down</>",
        );
        check("Names only\n", "Names only\n");
    }
}
