//! Editor support: the scenario language's keywords, and completion of the next word.
//!
//! There is no second grammar. The parser reads the unfinished line and notes every word that it
//! looks for at its end.

use serde::Serialize;

use super::super::tokens::{SymbolTable, Tokens, strip_comment};
use super::{MAX_SCRIPT_LINES, Section, VERBS, VerbParser, actions, parse_step, parse_tokens};

/// A word that says what a line does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Keyword {
    pub word: &'static str,
    /// The forms of its line, as in [`syntax_lines`](super::syntax_lines).
    pub syntax: &'static str,
}

/// Every verb, and every behaviour of a resource.
pub fn keywords() -> impl Iterator<Item = Keyword> {
    let verbs = VERBS.iter().map(|verb| Keyword { word: verb.keyword, syntax: verb.syntax });
    verbs.chain(actions::BEHAVIOURS.iter().map(|&(word, syntax)| Keyword { word, syntax }))
}

/// The words and names that may follow `text`, which is a script up to the start of a word. Names
/// are quoted where necessary. The result is empty in a comment, after a mistake in the same line,
/// and where only a number, a time or a new name may follow. Mistakes in earlier lines are ignored.
#[must_use]
pub fn complete(text: &str) -> Vec<String> {
    let (earlier, line) = text.rsplit_once('\n').unwrap_or(("", text));
    let mut symbols = SymbolTable::with_core_groups();
    let mut has_begun = false;
    for code in
        earlier.lines().take(MAX_SCRIPT_LINES).map(strip_comment).filter(|code| !code.is_empty())
    {
        let _ = parse_step(code, &mut symbols, &mut has_begun);
    }

    let is_in_comment = strip_comment(line) != line.trim_end();
    if is_in_comment {
        return Vec::new();
    }
    let Ok(mut tokens) = Tokens::split(line) else { return Vec::new() };

    let is_first_word = tokens.is_at_end();
    tokens.start_completing();
    if is_first_word {
        suggest_first_words(&mut tokens, &symbols, has_begun);
    } else {
        // An unfinished line usually fails to parse. Only the collected suggestions matter.
        let _ = parse_tokens(&mut tokens, &mut symbols, &mut has_begun);
    }
    tokens.into_completions()
}

fn suggest_first_words(tokens: &mut Tokens, symbols: &SymbolTable, has_begun: bool) {
    let verbs = VERBS.iter().filter(|verb| {
        let other_section = if has_begun { Section::Before } else { Section::After };
        let is_in_section = verb.section != other_section;
        let is_declaration = matches!(verb.parser, VerbParser::Declaration(_));
        // Apart from declarations, `nodes` must come first, and may appear only once.
        is_in_section && (is_declaration || symbols.nodes.is_empty() == (verb.keyword == "nodes"))
    });
    tokens.suggest(verbs.map(|verb| verb.keyword));
    let is_device = |name: &str| symbols.devices.iter().any(|(device, _)| device == name);
    tokens.suggest(symbols.resources.iter().map(String::as_str).filter(|name| !is_device(name)));
}
