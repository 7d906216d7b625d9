//! Parses the lines that advance time, wait for a condition, or expect one.

use std::cmp::Ordering;

use wolfden_api::codes::events;
use wolfden_engine::ArbitrationStep;
use wolfden_engine::state::properties::Timing;
use wolfden_view::operational_log;

use super::super::script::{Condition, Moment, StepKind, WriteOutcome};
use super::super::syntax_error::SyntaxError;
use super::super::tokens::{SymbolTable, Tokens, parse_time_of_day};
use super::{DEFAULT_UNTIL_TIMEOUT, ParseResult, REAL_UNTIL_TIMEOUT, actions, sites};

/// States of groups, as clients see them.
const GROUP_STATES: [&str; 5] = ["Online", "Offline", "Failed", "PartialOnline", "Pending"];
/// States of resources, as clients see them.
const RESOURCE_STATES: [&str; 5] =
    ["Online", "Offline", "Failed", "OnlinePending", "OfflinePending"];
/// States of nodes, as clients see them.
const NODE_STATES: [&str; 4] = ["Up", "Down", "Paused", "Joining"];
/// States of networks, as clients see them.
const NETWORK_STATES: [&str; 4] = ["Up", "Partitioned", "Down", "Unavailable"];
/// States of network interfaces, as clients see them.
const INTERFACE_STATES: [&str; 4] = ["Up", "Unreachable", "Failed", "Unavailable"];

pub(super) fn parse_at(tokens: &mut Tokens, _: &mut SymbolTable) -> ParseResult {
    let moment = match tokens.peek_name().and_then(parse_time_of_day) {
        Some(minutes) => {
            tokens.expect_next("a time of day")?;
            Moment::Clock(minutes)
        }
        None => Moment::At(tokens.duration()?),
    };
    Ok(StepKind::Advance(moment))
}

pub(super) fn parse_after(tokens: &mut Tokens, _: &mut SymbolTable) -> ParseResult {
    Ok(StepKind::Advance(Moment::After(tokens.duration()?)))
}

pub(super) fn parse_until(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let condition = if tokens.accept("settled") {
        Condition::Settled
    } else if tokens.accept("event") {
        parse_event(tokens, symbols, false)?
    } else if tokens.accept("step") {
        parse_arbitration_step(tokens, symbols)?
    } else if let Some(condition) = parse_cluster_condition(tokens, symbols)? {
        condition
    } else {
        parse_object_condition(tokens, symbols, true)?
    };

    let default_timeout = match symbols.profile.effective_timing() {
        Timing::Lab if symbols.sites.sites().len() < 2 => DEFAULT_UNTIL_TIMEOUT,
        // Heartbeats between sites have their real times in a lab too.
        Timing::Lab | Timing::Real => REAL_UNTIL_TIMEOUT,
    };
    let timeout = if tokens.accept("within") { tokens.duration()? } else { default_timeout };
    Ok(StepKind::Until { condition, timeout })
}

/// Parses what follows `expect`. Both `no` and `not` negate a condition, but `no` applies only to
/// an event, an arbitration step, a file or a split brain.
pub(super) fn parse_expect(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    if tokens.accept("refused") {
        return parse_refused(tokens, symbols);
    }
    if accept_unless_name(tokens, symbols, "broken") {
        return super::arbitration::parse_broken(tokens).map(StepKind::Expect);
    }
    if tokens.accept("acknowledged") {
        return Ok(StepKind::Expect(Condition::Write(WriteOutcome::Acknowledged)));
    }
    if tokens.accept("unanswered") {
        return Ok(StepKind::Expect(Condition::Write(WriteOutcome::Unanswered)));
    }

    if tokens.accept("no") {
        if sites::accept_split(tokens) {
            return sites::parse_split_brain(tokens, symbols).map(StepKind::ExpectNot);
        }
        let condition = if tokens.accept("step") {
            parse_arbitration_step(tokens, symbols)?
        } else if tokens.accept("file") {
            parse_file(tokens)?
        } else {
            tokens.expect_keyword("event")?;
            parse_event(tokens, symbols, false)?
        };
        return expectation(condition, true);
    }

    let is_negated = tokens.accept("not");
    let condition = if tokens.accept("event") {
        parse_event(tokens, symbols, true)?
    } else if accept_unless_name(tokens, symbols, "file") {
        parse_file(tokens)?
    } else if tokens.accept("outage") {
        parse_outage(tokens, symbols)?
    } else if tokens.accept("step") {
        parse_arbitration_step(tokens, symbols)?
    } else if let Some(condition) = parse_cluster_condition(tokens, symbols)? {
        condition
    } else {
        parse_object_condition(tokens, symbols, false)?
    };
    expectation(condition, is_negated)
}

/// Refuses to expect the absence of an event that does not exist, which is usually a typing error.
fn expectation(condition: Condition, is_negated: bool) -> ParseResult {
    if let Condition::Event { id, times, .. } = condition
        && is_negated != (times == Some(0))
        && events::find(id).is_none()
        && !operational_log::is_derived(id)
    {
        return Err(SyntaxError::NoSuchEvent { id });
    }
    Ok(if is_negated { StepKind::ExpectNot(condition) } else { StepKind::Expect(condition) })
}

/// Accepts a keyword, unless a group or a resource has that name.
fn accept_unless_name(tokens: &mut Tokens, symbols: &SymbolTable, keyword: &'static str) -> bool {
    let Some(word) = tokens.peek_name() else { return false };
    let is_name = symbols.groups.find(word).is_some() || symbols.resources.find(word).is_some();
    !is_name && tokens.accept(keyword)
}

fn parse_file(tokens: &mut Tokens) -> Result<Condition, SyntaxError> {
    Ok(Condition::File { path: tokens.expect_next("a path")? })
}

/// Parses `expect refused`, which applies to the last write or to the operation that follows the
/// code.
fn parse_refused(tokens: &mut Tokens, symbols: &SymbolTable) -> ParseResult {
    if tokens.is_at_end() {
        return Ok(StepKind::Expect(Condition::Write(WriteOutcome::Refused(None))));
    }

    let word = tokens.expect_next("an error code")?;
    let code = word.strip_suffix(':').unwrap_or(&word).parse();
    let code =
        code.map_err(|_| SyntaxError::invalid_token("an error code, as in 5071 or 5071:,", &word))?;

    if !word.ends_with(':') {
        return match tokens.is_at_end() {
            true => Ok(StepKind::Expect(Condition::Write(WriteOutcome::Refused(Some(code))))),
            false => Err(SyntaxError::MissingColon { code, found: word }),
        };
    }
    Ok(StepKind::Refused { code, operation: actions::parse_operation(tokens, symbols)? })
}

/// Parses `ID [at NODE]`. If `with_times` is true, `COUNT times` may follow.
fn parse_event(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
    with_times: bool,
) -> Result<Condition, SyntaxError> {
    let id = tokens.number("an event id")?;
    let at = if tokens.accept("at") { Some(tokens.node(symbols)?) } else { None };
    let times =
        if tokens.is_at_end() || !with_times { None } else { Some(tokens.number("a number")?) };
    if times.is_some() && !tokens.accept("times") {
        tokens.expect_keyword("time")?;
    }
    Ok(Condition::Event { id, at, times })
}

fn parse_outage(tokens: &mut Tokens, symbols: &SymbolTable) -> Result<Condition, SyntaxError> {
    tokens.expect_keyword("of")?;
    let group = tokens.group(symbols)?;
    let ordering = if tokens.accept("below") {
        Ordering::Less
    } else if tokens.accept("above") {
        Ordering::Greater
    } else {
        Ordering::Equal
    };
    Ok(Condition::Outage { group, ordering, span: tokens.duration()? })
}

fn parse_arbitration_step(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
) -> Result<Condition, SyntaxError> {
    let word =
        tokens.one_of("an arbitration step", &ArbitrationStep::ALL.map(ArbitrationStep::as_str))?;
    let step = ArbitrationStep::ALL
        .into_iter()
        .find(|s| s.as_str() == word)
        .unwrap_or(ArbitrationStep::Said);
    let at = if tokens.accept("at") { Some(tokens.node(symbols)?) } else { None };
    Ok(Condition::Step { step, at })
}

/// Parses a condition on networks, votes, the witness or a node's quorum; `None` if it is none of
/// these.
fn parse_cluster_condition(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
) -> Result<Option<Condition>, SyntaxError> {
    if tokens.accept("network") {
        let network = tokens.network(symbols)?;
        let node = if tokens.accept("of") { Some(tokens.node(symbols)?) } else { None };
        tokens.accept("is");
        let state = match node {
            None => tokens.one_of("a network state", &NETWORK_STATES)?,
            Some(_) => tokens.one_of("an interface state", &INTERFACE_STATES)?,
        };
        return Ok(Some(Condition::Network { network, node, state }));
    }

    if sites::accept_split(tokens) {
        return sites::parse_split_brain(tokens, symbols).map(Some);
    }

    if tokens.accept("votes") {
        let nodes =
            if tokens.peek() == Some("witness") { Vec::new() } else { tokens.nodes(symbols)? };
        return Ok(Some(Condition::Votes { nodes, witness: tokens.accept("witness") }));
    }

    if tokens.accept("witness") {
        let on = match tokens.one_of("a witness location", &["on", "nowhere"])?.as_str() {
            "on" => Some(tokens.node(symbols)?),
            _ => None,
        };
        return Ok(Some(Condition::Witness { on }));
    }

    if tokens.accept("quorum") {
        let has_quorum = tokens.one_of("a quorum outcome", &["kept", "lost"])? == "kept";
        tokens.expect_keyword("at")?;
        return Ok(Some(Condition::Quorum { node: tokens.node(symbols)?, has_quorum }));
    }
    Ok(None)
}

/// Parses a condition that starts with a node, group or resource. The word `is` is required in
/// `until Web is Online`, but optional in `expect Web Online`.
fn parse_object_condition(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
    requires_is: bool,
) -> Result<Condition, SyntaxError> {
    let name =
        tokens.defined_name("something", &[&symbols.nodes, &symbols.groups, &symbols.resources])?;
    let is_node = symbols.nodes.contains(&name);
    if is_node && tokens.accept("runs") {
        let resource =
            if tokens.accept("nothing") { None } else { Some(tokens.resource(symbols)?) };
        return Ok(Condition::Runs { node: name, resource });
    }
    if is_node && tokens.accept("sees") {
        let volume = tokens.group(symbols)?;
        let state =
            tokens.one_of("a shared volume state", &wolfden_engine::state::VolumeState::NAMES)?;
        return Ok(Condition::Volume { node: name, volume, state });
    }

    if requires_is {
        tokens.expect_keyword("is")?;
    } else {
        tokens.accept("is");
    }
    if is_node {
        let state = tokens.one_of("a node state", &NODE_STATES)?;
        return Ok(Condition::Node { node: name, state });
    }

    let state = if symbols.groups.contains(&name) {
        tokens.one_of("a group state", &GROUP_STATES)?
    } else {
        tokens.one_of("a resource state", &RESOURCE_STATES)?
    };
    let on = if tokens.accept("on") { Some(tokens.node(symbols)?) } else { None };
    Ok(Condition::State { name, state, on })
}
