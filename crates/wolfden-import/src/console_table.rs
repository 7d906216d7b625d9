//! Splits the rows of a table that a cmdlet has printed.
//!
//! The console puts each value below its heading. Pasting may turn the gaps into tabs or shrink
//! them, and people edit names. A row that can no longer be split with certainty is not guessed.

use std::ops::Range;

use unicode_width::UnicodeWidthChar;
use wolfden_api::names::same;

use super::snapshot;

/// Stands for the second column of a wide character.
const FILLER: char = '\0';
const TAB_STOP: usize = 8;

/// The columns of a table.
pub(super) struct Table {
    headings: Vec<String>,
    /// Where the dashes below each heading are.
    spans: Vec<Range<usize>>,
    /// One tab separates the headings, so positions mean nothing.
    is_tab_separated: bool,
}

/// Whether `line` is the line of dashes below the headings of a table.
pub(super) fn is_rule(line: &str) -> bool {
    line.contains("--") && line.chars().all(|ch| matches!(ch, '-' | ' ' | '\t'))
}

/// The line with spaces in place of its tabs.
pub(super) fn expand_tabs(line: &str) -> String {
    let mut parts = line.split('\t');
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    let mut width = expanded.chars().count();
    for part in parts {
        let gap = TAB_STOP - width % TAB_STOP;
        expanded.extend(std::iter::repeat_n(' ', gap).chain(part.chars()));
        width += gap + part.chars().count();
    }
    expanded
}

impl Table {
    pub(super) fn new(headings: &str, rule: &str) -> Table {
        let mut spans: Vec<Range<usize>> = Vec::new();
        for (index, _) in expand_tabs(rule).match_indices('-') {
            match spans.last_mut() {
                Some(span) if span.end == index => span.end += 1,
                Some(_) | None => spans.push(index..index + 1),
            }
        }

        let is_tab_separated = rule.contains("-\t-")
            && !["\t\t", "\t ", " \t", "  "].iter().any(|gap| rule.trim().contains(gap));
        let headings =
            Vec::from_iter(headings.split_whitespace().take(spans.len()).map(str::to_owned));
        spans.truncate(headings.len());
        Table { headings, spans, is_tab_separated }
    }

    /// Each heading with its cell; `None` if the line is not a row of this table.
    pub(super) fn row(&self, line: &str) -> Option<Vec<(String, String)>> {
        let to_cells = |cells: &mut dyn Iterator<Item = &str>| {
            Some(Vec::from_iter(cells.map(|cell| cell.trim().to_owned())))
        };
        let by_gaps = || {
            let cells = line.split('\t').flat_map(|part| part.split("  "));
            to_cells(&mut cells.filter(|cell| !cell.trim().is_empty()))
        };
        let by_position = || self.cells_by_position(&expand_tabs(line));
        let by_words = || {
            let cells = to_cells(&mut line.split_whitespace());
            cells.filter(|cells| self.state_in(cells).is_some())
        };
        let fitting = |cells: Option<Vec<String>>| cells.filter(|cells| self.fits(cells));

        let cells = if self.is_tab_separated {
            // Empty cells at the end have lost their tabs.
            let cells = line.split('\t').chain(std::iter::repeat(""));
            let is_padded = line.contains('\t') && !line.contains("  ") || !line.contains(' ');
            let count = self.headings.len().max(line.split('\t').count());
            fitting(by_gaps())
                .or_else(|| fitting(to_cells(&mut cells.take(count)).filter(|_| is_padded)))
        } else if line.contains('\t') {
            fitting(by_gaps()).or_else(|| fitting(by_position()))
        } else {
            fitting(by_position()).or_else(|| fitting(by_gaps()))
        };
        let cells = cells.or_else(|| fitting(by_words()))?;
        Some(self.headings.iter().cloned().zip(cells).collect())
    }

    /// Text that follows a table, or a name that has slipped, shows in the column `State`.
    fn fits(&self, cells: &[String]) -> bool {
        cells.len() == self.headings.len() && self.state_in(cells).is_none_or(snapshot::is_state)
    }

    fn state_in<'a>(&self, cells: &'a [String]) -> Option<&'a str> {
        let index = self.headings.iter().position(|heading| same(heading, "State"))?;
        cells.get(index).map(String::as_str)
    }

    /// `None` if a word crosses the start of a column, and is not aligned with its right edge.
    fn cells_by_position(&self, line: &str) -> Option<Vec<String>> {
        let chars = self.align(line);
        let is_inside_word = |index: usize| {
            index > 0 && index < chars.len() && chars[index] != ' ' && chars[index - 1] != ' '
        };

        let mut bounds = vec![0];
        for span in self.spans.iter().skip(1) {
            let ends_with_heading = !is_inside_word(span.end)
                && chars.get(span.end - 1).is_some_and(|last| *last != ' ');
            if is_inside_word(span.start) && !ends_with_heading {
                return None;
            }
            bounds.push((0..=span.start.min(chars.len())).rfind(|index| !is_inside_word(*index))?);
        }
        bounds.push(chars.len());

        let cells = bounds.array_windows().map(|[start, end]| {
            String::from_iter(&chars[*start..*end]).replace(FILLER, "").trim().to_owned()
        });
        Some(cells.collect())
    }

    /// The character in each column of a line. A console gives an East Asian character two columns,
    /// but redirected output may not, so the layout that fits the headings better is used.
    fn align(&self, line: &str) -> Vec<char> {
        let narrow: Vec<char> = line.chars().collect();
        let mut wide = Vec::new();
        for ch in line.chars() {
            wide.push(ch);
            if ch.width() == Some(2) {
                wide.push(FILLER);
            }
        }

        let aligned_cells = |chars: &[char]| {
            let edges = self
                .spans
                .iter()
                .filter_map(|span| chars.get(span.start.checked_sub(1)?..=span.start));
            edges.filter(|edge| edge[0] == ' ' && edge[1] != ' ').count()
        };
        if aligned_cells(&narrow) > aligned_cells(&wide) { narrow } else { wide }
    }
}
