//! Splits a line into tokens and consumes them in order, with errors that say what was expected.

use wolfden_api::lookalikes::is_curly_quote;
use wolfden_api::rpc::Kind;
use wolfden_api::{Millis, Witness};
use wolfden_engine::state::properties::Profile;

use super::CORE_GROUPS;
use super::syntax_error::{ParseError, SyntaxError};
use crate::fault::Call;

pub(super) const MAX_TOKEN_CHARS: usize = 512;
/// The longest duration that a line can name: two days.
pub(super) const MAX_DURATION: Millis = Millis(48 * 3_600_000);

#[derive(Clone, Debug)]
struct Token {
    text: String,
    /// In quotation marks: a name, never a keyword.
    quoted: bool,
    /// Where it begins in the line, from 1.
    column: usize,
}

/// The names that a script has defined so far.
#[derive(Clone, Debug, Default)]
pub(super) struct SymbolTable {
    pub(super) nodes: NameList,
    pub(super) groups: NameList,
    pub(super) resources: NameList,
    /// Quorum devices; they are resources too.
    pub(super) devices: Vec<(String, Witness)>,
    pub(super) networks: NameList,
    pub(super) sites: wolfden_engine::Topology<String, String>,
    /// What the lines `windows` and `timing` have said.
    pub(super) profile: Profile,
}

impl SymbolTable {
    /// The kind of the object that has this name. Where several have it, a group comes first.
    pub(super) fn kind_of(&self, name: &str) -> Kind {
        let lists = [
            (&self.groups, Kind::Group),
            (&self.resources, Kind::Resource),
            (&self.nodes, Kind::Node),
        ];
        lists
            .iter()
            .find(|(list, _)| list.find(name).is_some())
            .map_or(Kind::Network, |(_, kind)| *kind)
    }

    fn network_by_number(&self, number: u8) -> Option<&String> {
        let default_name = wolfden_engine::NetworkLayout::name;
        for name in [number.to_string(), default_name(number)] {
            if let Some(found) = self.networks.find(&name) {
                return Some(found);
            }
        }

        // A renamed network keeps its position in the list.
        let name = self.networks.get(usize::from(number).checked_sub(1)?)?;
        let is_renamed = (1..=u8::MAX).all(|other| default_name(other) != *name);
        is_renamed.then_some(name)
    }

    /// The names before the first line.
    pub(super) fn with_core_groups() -> SymbolTable {
        SymbolTable {
            groups: CORE_GROUPS.into_iter().map(str::to_owned).collect(),
            ..SymbolTable::default()
        }
    }
}

/// Names in the order of the script, with an index: there may be thousands.
#[derive(Clone, Debug, Default)]
pub(super) struct NameList {
    names: Vec<String>,
    by_folded: clusreg::VecMap<String, usize>,
}

impl NameList {
    pub(super) fn push(&mut self, name: String) {
        self.by_folded.entry(wolfden_api::names::fold(&name)).or_insert(self.names.len());
        self.names.push(name);
    }

    /// The name as it was first written.
    pub(super) fn find(&self, name: &str) -> Option<&String> {
        wolfden_api::names::with_folded(name, |folded| self.by_folded.get(folded))
            .map(|index| &self.names[*index])
    }
}

impl FromIterator<String> for NameList {
    fn from_iter<T: IntoIterator<Item = String>>(names: T) -> NameList {
        let mut list = NameList::default();
        for name in names {
            list.push(name);
        }
        list
    }
}

impl std::ops::Deref for NameList {
    type Target = [String];

    fn deref(&self) -> &[String] {
        &self.names
    }
}

/// The tokens of one line, consumed from the left.
#[derive(Clone, Debug)]
pub(super) struct Tokens {
    tokens: Vec<Token>,
    position: usize,
    /// The column of the token that was read last, from 1; `end_column` when the line ended too
    /// early.
    error_column: usize,
    /// The column after the last token.
    end_column: usize,
    /// `Some` while completing an unfinished line. Collects the words that the parser tries at its
    /// end.
    completions: Option<Vec<String>>,
}

/// Strips a comment: `#` at the beginning or after whitespace, outside of quotation marks and
/// brackets.
pub fn strip_comment(line: &str) -> &str {
    if is_shell_command(line) {
        // The code before a `#` can be split only if that `#` is outside quotation marks.
        let mut before_hashes = line.match_indices(" #").map(|(index, _)| &line[..index]);
        return before_hashes.find(|code| shlex::split(code).is_some()).unwrap_or(line).trim_end();
    }

    let mut quoted = false;
    let mut in_bracket = false;
    let mut after_space = true;
    for (index, c) in line.char_indices() {
        match c {
            '#' if after_space && !quoted && !in_bracket => return line[..index].trim_end(),
            '"' => quoted = !quoted,
            '[' if !quoted => in_bracket = true,
            ']' if !quoted => in_bracket = false,
            _ => {}
        }
        after_space = c.is_whitespace();
    }
    line.trim_end()
}

/// A name as it is written in a scenario: in quotation marks where it needs them.
#[must_use]
pub fn quote_name(name: &str) -> String {
    /// The keywords that can appear in the place of a node's name.
    const KEYWORDS: [&str; 10] = [
        "all", "cluster", "monitor", "network", "of", "service", "site", "storage", "to", "witness",
    ];
    let is_plain =
        name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_.-".contains(letter));
    let is_keyword = KEYWORDS.iter().any(|word| name.eq_ignore_ascii_case(word));
    if is_plain && !is_keyword && !name.is_empty() {
        name.to_owned()
    } else {
        format!("\"{}\"", name.replace('"', "\"\""))
    }
}

/// Whether a line has a command of the program `cluster`. Such a line is quoted as in a POSIX
/// shell, so that it can be pasted from a terminal or from the dashboard.
fn is_shell_command(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().take(4).collect();
    matches!(words[..], ["cluster", ..] | ["expect", "refused", _, "cluster"])
}

/// The words of a line, without their quotation marks; `None` if a quotation mark or bracket is not
/// closed.
pub fn split_words(line: &str) -> Option<Vec<String>> {
    Some(Tokens::split(line).ok()?.tokens.into_iter().map(|token| token.text).collect())
}

impl Tokens {
    /// Splits a line at blanks; "quotation marks" and [brackets] keep a name together. Within
    /// quotation marks, two of them stand for one.
    pub(super) fn split(line: &str) -> Result<Tokens, ParseError> {
        if is_shell_command(line) {
            let words = shlex::split(line)
                .ok_or(ParseError { column: 1, kind: SyntaxError::UnclosedQuote })?;
            let tokens =
                words.into_iter().map(|text| Token { text, quoted: false, column: 1 }).collect();
            return Ok(Tokens {
                tokens,
                position: 0,
                error_column: 1,
                end_column: 1,
                completions: None,
            });
        }

        let mut tokens: Vec<Token> = Vec::new();
        let mut text = String::new();
        // Whether the current token has had any quotation marks. If so, it is kept even when empty.
        let mut quoted = false;
        let mut in_quotes = false;
        let mut in_bracket = false;
        let mut start_column = 1;
        // The column of the latest quotation mark or opening bracket.
        let mut open_column = 1;
        let mut end_column = 1;

        // The extra space ends the last token.
        for (index, c) in line.chars().chain([' ']).enumerate() {
            let column = index + 1;
            if text.is_empty() && !quoted {
                start_column = column;
            }
            match c {
                '"' if !in_bracket => {
                    let is_doubled = !in_quotes && quoted && open_column + 1 == column;
                    if is_doubled {
                        text.push('"');
                    }
                    in_quotes = !in_quotes;
                    quoted = true;
                    open_column = column;
                }
                c if c.is_whitespace() && !in_quotes && !in_bracket => {
                    if !text.is_empty() || quoted {
                        tokens.push(Token {
                            text: std::mem::take(&mut text),
                            quoted,
                            column: start_column,
                        });
                        quoted = false;
                        end_column = column;
                    }
                }
                c => {
                    if c == '[' && !in_quotes {
                        open_column = column;
                        in_bracket = true;
                    } else if c == ']' && !in_quotes {
                        in_bracket = false;
                    }
                    text.push(c);
                }
            }
        }

        if in_quotes || in_bracket {
            let kind =
                if in_quotes { SyntaxError::UnclosedQuote } else { SyntaxError::UnclosedBracket };
            return Err(ParseError { column: open_column, kind });
        }
        if let Some(long) = tokens.iter().find(|w| w.text.chars().count() > MAX_TOKEN_CHARS) {
            let start: String = long.text.chars().take(20).collect();
            return Err(ParseError {
                column: long.column,
                kind: SyntaxError::TokenTooLong { start },
            });
        }

        // Such a word would otherwise become a name, with its quotation marks.
        if let Some(curly) = tokens.iter().find(|w| !w.quoted && w.text.starts_with(is_curly_quote))
        {
            let kind = SyntaxError::TrailingToken { found: curly.text.clone() };
            return Err(ParseError { column: curly.column, kind });
        }

        let error_column = tokens.first().map_or(1, |w| w.column);
        Ok(Tokens { tokens, position: 0, error_column, end_column, completions: None })
    }

    /// An error at the token that was read last.
    pub(super) fn error(&self, kind: SyntaxError) -> ParseError {
        ParseError { column: self.error_column, kind }
    }

    /// Whether all tokens are consumed. Always false during completion, so that the parser goes on
    /// to try the optional words.
    pub(super) fn is_at_end(&self) -> bool {
        self.position >= self.tokens.len() && self.completions.is_none()
    }

    /// Treats the line as unfinished from now on.
    pub(super) fn start_completing(&mut self) {
        self.completions = Some(Vec::new());
    }

    /// Notes that these words may come next, if this is the end of an unfinished line.
    pub(super) fn suggest<'a>(&mut self, words: impl IntoIterator<Item = &'a str>) {
        if self.position < self.tokens.len() {
            return;
        }
        let Some(completions) = &mut self.completions else { return };

        let quote = |word: &str| {
            if word.contains([' ', '"', '#']) { quote_name(word) } else { word.to_owned() }
        };
        completions.extend(words.into_iter().map(quote));
    }

    /// The words that were suggested, sorted, each once.
    pub(super) fn into_completions(self) -> Vec<String> {
        let mut words = self.completions.unwrap_or_default();
        words.sort();
        words.dedup();
        words
    }

    /// The next token, without consuming it; `None` if it is quoted.
    pub(super) fn peek(&self) -> Option<&str> {
        self.get(self.position)
    }

    /// The token at this index of the line, consumed or not; `None` if it is quoted.
    pub(super) fn get(&self, index: usize) -> Option<&str> {
        self.tokens.get(index).filter(|w| !w.quoted).map(|w| w.text.as_str())
    }

    /// The next token, quoted or not, without consuming it.
    pub(super) fn peek_name(&self) -> Option<&str> {
        self.tokens.get(self.position).map(|w| w.text.as_str())
    }

    /// Consumes the next token. `expected` describes it, for the error.
    pub(super) fn expect_next(&mut self, expected: &str) -> Result<String, SyntaxError> {
        let Some(token) = self.tokens.get(self.position) else {
            self.error_column = self.end_column;
            let expected = expected.to_owned();
            return Err(
                match self.position.checked_sub(1).and_then(|before| self.tokens.get(before)) {
                    Some(before) => {
                        SyntaxError::MissingAfter { expected, after: before.text.clone() }
                    }
                    None => SyntaxError::Missing { expected },
                },
            );
        };
        self.position += 1;
        self.error_column = token.column;
        Ok(token.text.clone())
    }

    /// Consumes the next token if it is this keyword.
    pub(super) fn accept(&mut self, keyword: &str) -> bool {
        self.suggest([keyword]);
        let found = self.peek().is_some_and(|next| wolfden_api::names::same(next, keyword));
        if found {
            self.error_column = self.tokens[self.position].column;
            self.position += 1;
        }
        found
    }

    /// Consumes the next tokens if they are all the words of this phrase.
    pub(super) fn accept_phrase(&mut self, phrase: &str) -> bool {
        let start = self.position;
        let found = phrase.split(' ').all(|word| self.accept(word));
        if !found {
            self.position = start;
        }
        found
    }

    /// Consumes this keyword, or fails.
    pub(super) fn expect_keyword(&mut self, keyword: &str) -> Result<(), SyntaxError> {
        if self.accept(keyword) {
            return Ok(());
        }
        let found = self.expect_next(&format!("'{keyword}'"))?;
        Err(SyntaxError::MissingKeyword { keyword: keyword.to_owned(), found })
    }

    /// Fails if any token is left.
    pub(super) fn expect_end(&mut self) -> Result<(), SyntaxError> {
        match self.tokens.get(self.position) {
            Some(token) => {
                self.error_column = token.column;
                Err(SyntaxError::TrailingToken { found: token.text.clone() })
            }
            None => Ok(()),
        }
    }

    /// Consumes tokens up to one of `stops` or the end, and joins them with spaces.
    pub(super) fn take_until(&mut self, stops: &[&str]) -> String {
        let mut text = String::new();
        while let Some(token) = self.peek_name().map(str::to_owned) {
            if self.peek().is_some_and(|w| stops.iter().any(|s| wolfden_api::names::same(w, s))) {
                break;
            }
            if !text.is_empty() {
                text.push(' ');
            }
            text.push_str(&token);
            self.position += 1;
        }
        text
    }

    // ---- names ----

    pub(super) fn node(&mut self, symbols: &SymbolTable) -> Result<String, SyntaxError> {
        self.defined_name("a node", &[&symbols.nodes])
    }

    /// Consumes the name of a network. `2` is short for `"Cluster Network 2"`, even after that
    /// network has been renamed.
    pub(super) fn network(&mut self, symbols: &SymbolTable) -> Result<String, SyntaxError> {
        if let Some(number) = self.peek().and_then(|word| word.parse().ok())
            && let Some(name) = symbols.network_by_number(number)
        {
            self.position += 1;
            return Ok(name.clone());
        }
        self.defined_name("a network", &[&symbols.networks])
    }

    pub(super) fn group(&mut self, symbols: &SymbolTable) -> Result<String, SyntaxError> {
        self.defined_name("a group", &[&symbols.groups])
    }

    pub(super) fn resource(&mut self, symbols: &SymbolTable) -> Result<String, SyntaxError> {
        self.defined_name("a resource", &[&symbols.resources])
    }

    pub(super) fn group_or_resource(
        &mut self,
        symbols: &SymbolTable,
    ) -> Result<String, SyntaxError> {
        self.defined_name("a group or a resource", &[&symbols.groups, &symbols.resources])
    }

    /// Consumes a name that is in one of `lists`, and returns it as it was first written.
    pub(super) fn defined_name(
        &mut self,
        expected: &str,
        lists: &[&NameList],
    ) -> Result<String, SyntaxError> {
        self.suggest(lists.iter().flat_map(|list| list.iter()).map(String::as_str));
        let name = self.expect_next(&format!("the name of {expected}"))?;
        lists.iter().find_map(|list| list.find(&name)).cloned().ok_or_else(|| {
            let defined = lists.iter().flat_map(|list| list.iter()).cloned().collect();
            SyntaxError::UndefinedName { expected: expected.to_owned(), name, defined }
        })
    }

    /// Consumes one or more node names.
    pub(super) fn nodes(&mut self, symbols: &SymbolTable) -> Result<Vec<String>, SyntaxError> {
        self.name_list("a node", &symbols.nodes)
    }

    /// Consumes one or more node names that end the line. Any other word is reported as an unknown
    /// node.
    pub(super) fn remaining_nodes(
        &mut self,
        symbols: &SymbolTable,
    ) -> Result<Vec<String>, SyntaxError> {
        let mut names = self.nodes(symbols)?;
        if self.peek_name().is_some() {
            names.extend(self.nodes(symbols)?);
        }
        Ok(names)
    }

    /// Consumes one or more group names.
    pub(super) fn groups(&mut self, symbols: &SymbolTable) -> Result<Vec<String>, SyntaxError> {
        self.name_list("a group", &symbols.groups)
    }

    fn name_list(&mut self, expected: &str, list: &NameList) -> Result<Vec<String>, SyntaxError> {
        let mut names = vec![self.defined_name(expected, &[list])?];
        while self.peek_name().is_some_and(|n| list.find(n).is_some()) {
            names.push(self.defined_name(expected, &[list])?);
        }
        self.suggest(list.iter().filter(|name| !names.contains(name)).map(String::as_str));
        Ok(names)
    }

    // ---- numbers, times ----

    pub(super) fn number<T: std::str::FromStr>(
        &mut self,
        expected: &str,
    ) -> Result<T, SyntaxError> {
        let token = self.expect_next(expected)?;
        token.parse().map_err(|_| SyntaxError::invalid_token(expected, &token))
    }

    /// Consumes a duration: `500ms`, `2s`, `3min`, `1h`.
    pub(super) fn duration(&mut self) -> Result<Millis, SyntaxError> {
        let expected = "a time such as 500ms, 2s, 3min or 1h";
        let token = self.expect_next(expected)?;
        parse_duration(&token).ok_or_else(|| {
            SyntaxError::invalid_token(&format!("{expected}, not more than 48h,"), &token)
        })
    }

    pub(super) fn call(&mut self) -> Result<Call, SyntaxError> {
        let expected = "'online' or 'offline'";
        self.suggest(["online", "offline"]);
        let token = self.expect_next(expected)?;
        match token.to_ascii_lowercase().as_str() {
            "online" => Ok(Call::Online),
            "offline" => Ok(Call::Offline),
            _ => Err(SyntaxError::invalid_token(expected, &token)),
        }
    }

    /// Consumes one of `choices`, ignoring case, and returns it as written in the list.
    pub(super) fn one_of(
        &mut self,
        expected: &str,
        choices: &[&str],
    ) -> Result<String, SyntaxError> {
        self.suggest(choices.iter().copied());
        let token = self.expect_next(expected)?;
        match choices.iter().find(|w| wolfden_api::names::same(w, &token)) {
            Some(found) => Ok((*found).to_owned()),
            None => Err(SyntaxError::UnknownChoice {
                expected: expected.to_owned(),
                found: token,
                choices: choices.iter().map(|choice| (*choice).to_owned()).collect(),
            }),
        }
    }
}

/// Reads `500ms`, `2s`, `3min`, `1h`.
#[must_use]
pub fn parse_duration(token: &str) -> Option<Millis> {
    Millis::parse(token).filter(|duration| *duration <= MAX_DURATION)
}

/// Reads `21:58` as minutes since midnight.
pub(super) fn parse_time_of_day(token: &str) -> Option<u32> {
    let (hours, minutes) = token.split_once(':')?;
    let two_digits = |text: &str, limit: u32| {
        let is_two_digits = text.len() == 2 && text.bytes().all(|b| b.is_ascii_digit());
        text.parse::<u32>().ok().filter(|n| is_two_digits && *n < limit)
    };
    Some(two_digits(hours, 24)? * 60 + two_digits(minutes, 60)?)
}
