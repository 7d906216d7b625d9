//! Parses the lines about sites: the locations of nodes and devices, the links between sites, and
//! the faults of a whole site.

use wolfden_api::names;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::parse_fault_domain;
use wolfden_engine::state::properties::common::node::FAULT_DOMAIN_ID;
use wolfden_view::admin_command::verbs::ObjectChange;
use wolfden_view::admin_command::{AdminCommand, assignments};

use super::super::script::{Action, Condition, Setup, StepKind};
use super::super::split_brain::Length;
use super::super::syntax_error::SyntaxError;
use super::super::tokens::{SymbolTable, Tokens};
use super::ParseResult;
use crate::fault::{Fault, SiteFault};

pub(super) fn parse_site(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let name = parse_any_site(tokens, symbols)?;
    let nodes = if tokens.is_at_end() { Vec::new() } else { tokens.remaining_nodes(symbols)? };
    if let Some(node) = nodes.iter().find(|node| symbols.sites.site_of_node(node).is_some()) {
        return Err(SyntaxError::NodeAtTwoSites { node: node.clone() });
    }
    symbols.sites.place_nodes(&name, nodes.iter().cloned());
    Ok(StepKind::Setup(Setup::Site { name, nodes }))
}

/// The site that a step names by setting a node's `FaultDomainId`.
pub(super) fn assigned_site(step: &StepKind) -> Option<String> {
    let StepKind::Action(Action::Operation(operation)) = step else { return None };
    let AdminCommand::Object(Kind::Node, ObjectChange::Properties(assign)) =
        &operation.commands.first()?.command
    else {
        return None;
    };
    let (_, value) = assignments::to_pairs(&assign.values)
        .into_iter()
        .find(|(name, _)| names::same(name, FAULT_DOMAIN_ID))?;
    parse_fault_domain(&value).into_iter().next()
}

/// Parses an optional `at site NAME` after the declaration of a quorum device, and returns the step
/// with its text.
pub(super) fn parse_device_site(
    device: String,
    tokens: &mut Tokens,
    symbols: &mut SymbolTable,
) -> Result<Option<(String, StepKind)>, SyntaxError> {
    if !tokens.accept("at") {
        return Ok(None);
    }
    tokens.expect_keyword("site")?;
    let site = parse_any_site(tokens, symbols)?;
    symbols.sites.place_device(&site, device.clone());
    Ok(Some((
        format!("{device} at site {site}"),
        StepKind::Setup(Setup::DeviceSite { device, site }),
    )))
}

pub(super) fn parse_link(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let site = parse_known_site(tokens, symbols)?;
    let other = parse_known_site(tokens, symbols)?;
    let quality = tokens.take_until(&[]).parse()?;
    symbols.sites.set_quality(&site, &other, quality);
    Ok(fault_step(site, SiteFault::Distance { other, quality }))
}

/// Parses what follows `kill site` or `start site`.
pub(super) fn parse_power(tokens: &mut Tokens, symbols: &SymbolTable, is_on: bool) -> ParseResult {
    let site = parse_known_site(tokens, symbols)?;
    Ok(fault_step(site, SiteFault::Power { is_on }))
}

/// Parses what follows `cut site` or `restore site`.
pub(super) fn parse_cut(tokens: &mut Tokens, symbols: &SymbolTable, cut: bool) -> ParseResult {
    let site = parse_known_site(tokens, symbols)?;
    let other = if tokens.is_at_end() { None } else { Some(parse_known_site(tokens, symbols)?) };
    if other.as_ref() == Some(&site) {
        return Err(SyntaxError::LinkToItself { node: site });
    }
    Ok(fault_step(site, SiteFault::Cut { other, cut }))
}

/// Parses what follows `split` in a condition.
pub(super) fn parse_split_brain(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
) -> Result<Condition, SyntaxError> {
    tokens.expect_keyword("brain")?;
    let group = if tokens.accept("of") { Some(tokens.group(symbols)?) } else { None };
    let length = if tokens.accept("above") {
        Some(Length::Above(tokens.duration()?))
    } else if tokens.accept("below") {
        Some(Length::Below(tokens.duration()?))
    } else {
        None
    };
    Ok(Condition::SplitBrain { group, length })
}

/// Consumes `split` if `brain` follows: a group may be called Split.
pub(super) fn accept_split(tokens: &mut Tokens) -> bool {
    let mut ahead = tokens.clone();
    ahead.accept("split") && ahead.accept("brain") && tokens.accept("split")
}

fn fault_step(site: String, fault: SiteFault) -> StepKind {
    StepKind::Action(Action::Fault(Fault::Site { site, fault }))
}

fn parse_known_site(tokens: &mut Tokens, symbols: &SymbolTable) -> Result<String, SyntaxError> {
    tokens.defined_name("a site", &[&symbols.sites.sites().iter().cloned().collect()])
}

/// Parses the name of a site that may be new, and returns it as it was first written.
fn parse_any_site(tokens: &mut Tokens, symbols: &SymbolTable) -> Result<String, SyntaxError> {
    let name = tokens.expect_next("the name of a site")?;
    if symbols.nodes.find(&name).is_some() {
        return Err(SyntaxError::DuplicateName { name });
    }
    if parse_fault_domain(&name) != [name.as_str()] {
        return Err(SyntaxError::invalid_token(
            "a site name (not a GUID) without slashes or surrounding spaces",
            &name,
        ));
    }
    Ok(symbols.sites.find_site(&name).unwrap_or(&name).to_owned())
}
