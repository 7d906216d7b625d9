//! What can be wrong with a line of a scenario.

use wolfden_api::{Millis, ParseWindowsVersionError, lookalikes};
use wolfden_engine::LayoutError;
use wolfden_engine::state::properties::ParseTimingError;
use wolfden_view::admin_command::CommandError;

use super::Failure;
use super::parse::{operation_verbs, suggest_verb};
use super::tokens::MAX_TOKEN_CHARS;

/// A syntax error and its column, from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ParseError {
    pub(super) column: usize,
    pub(super) kind: SyntaxError,
}

impl ParseError {
    /// `code` is the text of the line.
    pub(super) fn at_line(&self, line: usize, code: &str) -> Failure {
        let message = self.kind.to_string();
        let suspects: String =
            code.chars().filter(|c| !c.is_ascii() && message.contains(*c)).collect();
        let is_unclosed = matches!(self.kind, SyntaxError::UnclosedQuote);
        let advice = if is_unclosed {
            lookalikes::advice_for_syntax(code)
        } else {
            lookalikes::advice(&suspects)
        };
        Failure { line, column: Some(self.column), text: lookalikes::append(message, advice) }
    }
}

/// Why a line cannot be parsed. A field `expected` is a noun phrase, such as "a number of nodes".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum SyntaxError {
    #[error("unclosed quotation mark")]
    UnclosedQuote,
    #[error("unclosed bracket")]
    UnclosedBracket,
    #[error("the word that begins with '{start}' is longer than {MAX_TOKEN_CHARS} characters")]
    TokenTooLong { start: String },
    #[error("{expected} is expected")]
    Missing { expected: String },
    #[error("{expected} is expected after '{after}'")]
    MissingAfter { expected: String, after: String },
    #[error("'{keyword}' is expected before '{found}'")]
    MissingKeyword { keyword: String, found: String },
    #[error("{expected} is expected, not '{found}'")]
    InvalidToken { expected: String, found: String },
    #[error("'{found}' is unexpected")]
    TrailingToken { found: String },
    #[error("'{found}' is not {expected} (known: {})", .choices.join(", "))]
    UnknownChoice { expected: String, found: String, choices: Vec<String> },
    #[error("'{name}' is not the name of {expected} (known: {})", list_names(.defined))]
    UndefinedName { expected: String, name: String, defined: Vec<String> },
    #[error("the name '{name}' is already in use")]
    DuplicateName { name: String },
    #[error("'{found}' is neither a keyword nor a resource; {}", suggest_verb(.found, .resources))]
    UnknownVerb { found: String, resources: Vec<String> },
    #[error("'{verb}' is not a cluster operation (known: {})", operation_verbs())]
    NotAnOperation { verb: String },
    #[error(transparent)]
    Command(#[from] CommandError),
    #[error("this is a shell command, so write 'cluster' before it")]
    MissingProgramName,
    #[error("'{verb}' must come before 'begin'")]
    OnlyBeforeBegin { verb: &'static str },
    #[error("'{verb}' must come after 'begin'")]
    OnlyAfterBegin { verb: &'static str },
    #[error("a scenario must start with the number of nodes or with a file, for example: nodes 3")]
    NodesNotDeclared,
    #[error("the nodes are already declared")]
    NodesDeclaredTwice,
    #[error("'{keyword}' is given twice")]
    GivenTwice { keyword: &'static str },
    #[error(transparent)]
    WindowsVersion(#[from] ParseWindowsVersionError),
    #[error(transparent)]
    Timing(#[from] ParseTimingError),
    #[error("a scenario must have 1 to {limit} {noun}, not {count}")]
    CountOutOfRange { noun: &'static str, limit: u32, count: u32 },
    #[error("a time from 1ms to {}ms is expected, not {}ms", .limit.0, .found.0)]
    DurationOutOfRange { limit: Millis, found: Millis },
    #[error(transparent)]
    Layout(#[from] LayoutError),
    #[error(
        "a fault with 'for' or '--wait' needs a script; leave it out, and write the next step \
         separately"
    )]
    DurationOutsideScript,
    #[error("a property and its value are expected")]
    NoProperty,
    #[error(
        "expected an error code and a colon, such as '{code}:', before the operation, not '{found}'"
    )]
    MissingColon { code: u32, found: String },
    #[error("'{node}' has no link to itself")]
    LinkToItself { node: String },
    #[error("'{node}' is already on one side of the partition")]
    NodeOnTwoSides { node: String },
    #[error("'{node}' is missing from the partition; assign every node to a side")]
    NodeOnNoSide { node: String },
    #[error("'{node}' is already at a site")]
    NodeAtTwoSites { node: String },
    #[error(transparent)]
    LinkQuality(#[from] wolfden_api::link::LinkQualityError),
    #[error("expected two sides separated by '|'")]
    OneSidedPartition,
    #[error(
        "'{device}' is a quorum device; cut its storage paths instead of setting its behaviour"
    )]
    BehaviourOfDevice { device: String },
    #[error(
        "there is no event {id}, so this expectation could never fail; docs/reference/events.md \
         lists the events"
    )]
    NoSuchEvent { id: u32 },
    /// An error in the arguments of a verb, with the verb's syntax.
    #[error("{error}. Write: {syntax}")]
    Usage { error: Box<SyntaxError>, syntax: &'static str },
}

impl SyntaxError {
    pub(super) fn invalid_token(expected: &str, found: &str) -> SyntaxError {
        SyntaxError::InvalidToken { expected: expected.to_owned(), found: found.to_owned() }
    }

    pub(super) fn with_syntax(self, syntax: &'static str) -> SyntaxError {
        SyntaxError::Usage { error: Box::new(self), syntax }
    }
}

fn list_names(names: &[String]) -> String {
    if names.is_empty() { "none so far".to_owned() } else { names.join(", ") }
}
