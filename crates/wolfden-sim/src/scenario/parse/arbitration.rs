//! Parses the lines about a custom witness: its declaration, and what happens to its nodes.
//!
//! A *custom witness* is a quorum resource whose type supplies its own arbitration code.

use wolfden_api::{Millis, Witness};

use super::super::script::{Action, Condition, CustomWitness, Setup, StepKind, WitnessMode};
use super::super::syntax_error::SyntaxError;
use super::super::tokens::{SymbolTable, Tokens};
use super::{ParseResult, setup};
use crate::arbitration::{self, CallFault, Calls, Entry, MAX_DRIFT_PPM};
use crate::fault::Fault;

/// Parses a `witness` line, and registers the name as a resource and a quorum device. A witness
/// declared `by hand` is not registered: it has no cluster, and the script calls its entry points.
pub(super) fn parse_witness(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let name = setup::parse_new_name(tokens, symbols, "witness")?;
    tokens.expect_keyword("type")?;
    let type_name = tokens.expect_next("the name of a resource type")?;
    let library =
        if tokens.accept("library") { Some(tokens.expect_next("a library file")?) } else { None };

    let mode = if tokens.accept("trusted") {
        WitnessMode::Trusted
    } else if tokens.accept("by") {
        tokens.expect_keyword("hand")?;
        WitnessMode::ByHand
    } else {
        WitnessMode::Fenced
    };
    let time_max = if tokens.accept("within") { Some(tokens.duration()?) } else { None };

    let mut values = Vec::new();
    if tokens.accept("set") {
        while values.is_empty() || !(tokens.is_at_end() || tokens.peek() == Some("at")) {
            let property = tokens.expect_next("the name of a property")?;
            let value = tokens.expect_next(&format!("a value of '{property}'"))?;
            values.push((property, value));
        }
    }

    if mode != WitnessMode::ByHand {
        symbols.resources.push(name.clone());
        // The witness's kind is unknown until its type is loaded, so register it as both kinds.
        symbols
            .devices
            .extend([Witness::Disk, Witness::FileShare].map(|kind| (name.clone(), kind)));
    }

    Ok(StepKind::Setup(Setup::CustomWitness(CustomWitness {
        name,
        type_name,
        library,
        mode,
        time_max,
        values,
        algorithm: None,
    })))
}

pub(super) fn parse_arbitrate(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let node = tokens.node(symbols)?;
    if !tokens.accept("until") {
        return Ok(step(node, arbitration::Action::Call(Entry::Arbitrate)));
    }
    tokens.expect_keyword("won")?;
    Ok(step(node, arbitration::Action::Challenge))
}

pub(super) fn parse_release(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    Ok(step(tokens.node(symbols)?, arbitration::Action::Call(Entry::Release)))
}

pub(super) fn parse_call(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let entry = match tokens
        .one_of("an entry point", &["Online", "Offline", "Terminate", "IsAlive"])?
        .as_str()
    {
        "Online" => Entry::Online,
        "Offline" => Entry::Offline,
        "Terminate" => Entry::Terminate,
        _ => Entry::IsAlive,
    };
    tokens.expect_keyword("on")?;
    Ok(step(tokens.node(symbols)?, arbitration::Action::Call(entry)))
}

pub(super) fn parse_reboot(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let node = tokens.node(symbols)?;
    tokens.expect_keyword("uptime")?;
    // Unlike other spans, an uptime may be months.
    let expected = "a time such as 0s or 1193h";
    let word = tokens.expect_next(expected)?;
    let uptime = Millis::parse(&word).ok_or_else(|| SyntaxError::invalid_token(expected, &word))?;
    Ok(step(node, arbitration::Action::Reboot { uptime_ms: uptime.0 }))
}

pub(super) fn parse_drift(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let node = tokens.node(symbols)?;
    let expected = "a drift such as +500ppm or -7.5%, up to 50%,";
    let word = tokens.expect_next(expected)?;
    let ppm = arbitration::parse_drift(&word).filter(|ppm| ppm.unsigned_abs() <= MAX_DRIFT_PPM);
    let ppm = ppm.ok_or_else(|| SyntaxError::invalid_token(expected, &word))?;
    Ok(step(node, arbitration::Action::Drift { ppm }))
}

pub(super) fn parse_stall(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let node = tokens.node(symbols)?;
    tokens.expect_keyword("for")?;
    let ms = tokens.duration()?.0;
    if tokens.is_at_end() {
        return Ok(step(node, arbitration::Action::Pause { ms }));
    }

    let is_before = tokens.one_of("a moment", &["before", "after"])? == "before";
    let fault = if is_before { CallFault::PauseBefore } else { CallFault::PauseAfter };
    tokens.expect_keyword("call")?;
    let mut calls = parse_calls(tokens)?;
    calls.is_writes_only = tokens.accept_phrase("writes only");
    Ok(step(node, arbitration::Action::AtCall { calls, fault, ms }))
}

pub(super) fn parse_delay(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let is_request = tokens.one_of("a part of a device call", &["request", "answer"])? == "request";
    parse_call_fault(
        tokens,
        symbols,
        if is_request { CallFault::DelayRequest } else { CallFault::DelayAnswer },
        "by",
    )
}

pub(super) fn parse_lose(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let is_request = tokens.one_of("a part of a device call", &["request", "answer"])? == "request";
    parse_call_fault(
        tokens,
        symbols,
        if is_request { CallFault::LoseRequest } else { CallFault::LoseAnswer },
        "after",
    )
}

pub(super) fn parse_reject(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    tokens.expect_keyword("request")?;
    parse_call_fault(tokens, symbols, CallFault::RejectRequest, "after")
}

/// Parses what follows `expect broken`.
pub(super) fn parse_broken(tokens: &mut Tokens) -> Result<Condition, SyntaxError> {
    Ok(Condition::Broken { invariant: tokens.expect_next("the name of an invariant")? })
}

/// Parses `COUNT [to COUNT] of NODE PREPOSITION SPAN [writes only]`.
fn parse_call_fault(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
    fault: CallFault,
    preposition: &str,
) -> ParseResult {
    let mut calls = parse_calls(tokens)?;
    tokens.expect_keyword("of")?;
    let node = tokens.node(symbols)?;
    tokens.expect_keyword(preposition)?;
    let ms = tokens.duration()?.0;
    calls.is_writes_only = tokens.accept_phrase("writes only");
    Ok(step(node, arbitration::Action::AtCall { calls, fault, ms }))
}

fn parse_calls(tokens: &mut Tokens) -> Result<Calls, SyntaxError> {
    let first =
        tokens.number::<std::num::NonZeroU32>("a device call number (1 is the next call)")?.get();
    let expected = "the number of a later call";
    let last: u32 = if tokens.accept("to") { tokens.number(expected)? } else { first };
    let further = last
        .checked_sub(first)
        .ok_or_else(|| SyntaxError::invalid_token(expected, &last.to_string()))?;
    Ok(Calls { count: further + 1, ..Calls::nth(first) })
}

fn step(node: String, action: arbitration::Action) -> StepKind {
    StepKind::Action(Action::Fault(Fault::CustomWitness { node, action }))
}
