//! Parses action lines: operations submitted to the cluster, and injected faults.
//!
//! A *behaviour* is the way in which a simulated resource responds to calls from now on, as in
//! `Web hangs online`.

use std::time::Duration;

use wolfden_api::call;
use wolfden_api::rpc::Kind;
use wolfden_api::{EntryPointKind, Witness};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::RULE_TYPES;
use wolfden_view::admin_command::AdminCommand;
use wolfden_view::admin_command::verbs::{
    AffinityRuleChange, DependencyVerb, GroupChange, LabChange, Named, NodeChange, ResourceChange,
};
use wolfden_view::request::{FailbackMode, RuleType};

use super::super::script::{Action, AdminRequest, StepKind};
use super::super::syntax_error::SyntaxError;
use super::super::tokens::{SymbolTable, Tokens};
use super::{ParseResult, property_values, sites};
use crate::fault::{
    Behaviour, DeviceFault, ENTRY_POINTS, Fault, NetworkPart, Poll, ServiceFault, StoreFault,
};

/// The keyword and syntax of each resource behaviour.
pub(super) const BEHAVIOURS: &[(&str, &str)] = &[
    ("fails", "RESOURCE fails online|offline|LooksAlive|IsAlive [COUNT times] [on NODE...]"),
    ("hangs", "RESOURCE hangs online|offline|Terminate|LooksAlive|IsAlive [on NODE...]"),
    ("takes", "RESOURCE takes SPAN online|offline [on NODE...]"),
    ("cannot", "RESOURCE cannot open [on NODE...]"),
    ("lies", "RESOURCE lies online [on NODE...]"),
    ("reports", "RESOURCE reports twice|SPAN late [on NODE...]"),
    ("works", "RESOURCE works [on NODE...]"),
    ("crashes", "RESOURCE crashes"),
];

/// Parses an administrator's operation, including its verb.
pub(super) fn parse_operation(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
) -> Result<AdminRequest, SyntaxError> {
    let verb = tokens.expect_next("an operation")?;
    let commands = match verb.to_ascii_lowercase().as_str() {
        "cluster" => {
            return Ok(AdminRequest {
                commands: vec![super::shell_commands::read(tokens)?],
                from: None,
            });
        }
        "join" => {
            let name = match super::setup::parse_new_name(tokens, symbols, "node") {
                // An existing name is allowed, because the node may have been evicted before this
                // line runs. The cluster refuses a member that is up.
                Err(SyntaxError::DuplicateName { name }) if symbols.nodes.find(&name).is_some() => {
                    name
                }
                result => result?,
            };
            return Ok(AdminRequest::new(
                [AdminCommand::Lab(LabChange::Add { name: Some(name), subnets: Vec::new() })],
                None,
            ));
        }
        "depend" => {
            let group = tokens.group(symbols)?;
            tokens.expect_keyword("on")?;
            let depend = |provider| {
                AdminCommand::Dependency(
                    Kind::Group,
                    DependencyVerb::AddDependency { name: group.clone(), provider },
                )
            };
            tokens.groups(symbols)?.into_iter().map(depend).collect()
        }
        "rule" => {
            let name = tokens.expect_next("the name of an affinity rule")?;
            let rule_type = match tokens
                .one_of("a type of affinity rule", &RULE_TYPES.map(|(word, _)| word))?
                .as_str()
            {
                "SameFaultDomain" => RuleType::SameFaultDomain,
                "SameNode" => RuleType::SameNode,
                "DifferentFaultDomain" => RuleType::DifferentFaultDomain,
                _ => RuleType::DifferentNode,
            };

            let mut commands = vec![AdminCommand::AffinityRule(AffinityRuleChange::Create {
                name: name.clone(),
                rule_type,
            })];
            for group in tokens.groups(symbols)? {
                commands.push(AdminCommand::AffinityRule(AffinityRuleChange::Add {
                    name: name.clone(),
                    group,
                }));
            }
            commands
        }
        _ => vec![parse_command(verb, tokens, symbols)?],
    };

    Ok(AdminRequest::new(commands, parse_node_after("from", tokens, symbols)?))
}

/// Parses what follows a verb that is short for one command.
fn parse_command(
    verb: String,
    tokens: &mut Tokens,
    symbols: &SymbolTable,
) -> Result<AdminCommand, SyntaxError> {
    let ignore_locked = false;
    Ok(match verb.to_ascii_lowercase().as_str() {
        verb @ ("online" | "offline" | "delete") => {
            let name = tokens.group_or_resource(symbols)?;
            match (verb, symbols.kind_of(&name)) {
                ("online", Kind::Group) => AdminCommand::Group(GroupChange::Online {
                    name,
                    node: parse_node_after("on", tokens, symbols)?,
                    ignore_locked,
                }),
                ("online", _) => {
                    AdminCommand::Resource(ResourceChange::Online { name, ignore_locked })
                }
                ("offline", Kind::Group) => {
                    AdminCommand::Group(GroupChange::Offline { name, ignore_locked })
                }
                ("offline", _) => AdminCommand::Resource(ResourceChange::Offline {
                    name,
                    force: tokens.accept("force"),
                    temporary: false,
                    ignore_locked,
                }),
                (_, Kind::Group) => {
                    AdminCommand::Group(GroupChange::Delete { name, force: tokens.accept("force") })
                }
                (_, _) => AdminCommand::Resource(ResourceChange::Delete(Named { name })),
            }
        }
        "move" => {
            let name = tokens.group(symbols)?;
            AdminCommand::Group(GroupChange::Move {
                name,
                node: None,
                to: parse_node_after("to", tokens, symbols)?,
                ignore_locked,
            })
        }
        "fail" => {
            let name = tokens.resource(symbols)?;
            tokens.expect_keyword("on")?;
            tokens.expect_keyword("request")?;
            AdminCommand::Resource(ResourceChange::Fail(Named { name }))
        }
        "restart" => AdminCommand::Resource(ResourceChange::Restart(Named {
            name: tokens.resource(symbols)?,
        })),
        verb @ ("pause" | "drain") => {
            let name = tokens.node(symbols)?;
            let drain = verb == "drain" || tokens.accept("drain");
            let force = drain && tokens.accept("force");
            let target = if drain { parse_node_after("to", tokens, symbols)? } else { None };
            AdminCommand::Node(NodeChange::Pause { name, drain, force, target })
        }
        "resume" => {
            let name = tokens.node(symbols)?;
            let failback = if tokens.accept("failback") {
                FailbackMode::Immediate
            } else if tokens.accept("policy") {
                FailbackMode::Policy
            } else {
                FailbackMode::NoFailback
            };
            AdminCommand::Node(NodeChange::Resume { name, failback })
        }
        "evict" => AdminCommand::Node(NodeChange::Evict(Named { name: tokens.node(symbols)? })),
        "set" => {
            let is_private = tokens.accept("private");
            let values = property_values(tokens)?;

            let mut kind = Kind::Cluster;
            let mut name = String::new();
            if tokens.accept("of") {
                let lists =
                    [&symbols.groups, &symbols.resources, &symbols.nodes, &symbols.networks];
                name = tokens.defined_name("a group, resource, node or network", &lists)?;
                kind = symbols.kind_of(&name);
            }

            if is_private {
                AdminCommand::set_parameters(kind, name, &values)
            } else {
                AdminCommand::set_properties(kind, name, &values)
            }
        }
        "stop" => {
            tokens.expect_keyword("cluster")?;
            AdminCommand::StopCluster
        }
        "quorum" => parse_quorum(tokens, symbols)?,
        "dynamic" => {
            tokens.expect_keyword("quorum")?;
            let value = if tokens.one_of("a dynamic quorum setting", &["on", "off"])? == "on" {
                "1"
            } else {
                "0"
            };
            let values = vec![("DynamicQuorum".to_owned(), value.to_owned())];
            AdminCommand::set_properties(Kind::Cluster, String::new(), &values)
        }
        _ => return Err(SyntaxError::NotAnOperation { verb }),
    })
}

/// Parses an optional `KEYWORD NODE`.
fn parse_node_after(
    keyword: &str,
    tokens: &mut Tokens,
    symbols: &SymbolTable,
) -> Result<Option<String>, SyntaxError> {
    if tokens.accept(keyword) { tokens.node(symbols).map(Some) } else { Ok(None) }
}

fn parse_quorum(tokens: &mut Tokens, symbols: &SymbolTable) -> Result<AdminCommand, SyntaxError> {
    let model = if tokens.one_of("a quorum model", &["node", "disk"])? == "disk" {
        tokens.expect_keyword("only")?;
        Model::DiskOnly
    } else if tokens.accept("majority") {
        Model::NodeMajority
    } else {
        tokens.expect_keyword("and")?;
        match tokens.one_of("a quorum device", &["disk", "share", "cloud"])?.as_str() {
            "disk" => Model::NodeAndDiskMajority,
            _ => Model::NodeAndFileShareMajority,
        }
    };

    let witness =
        model.witness().map(|kind| parse_device_name(tokens, symbols, kind)).transpose()?;
    Ok(AdminCommand::set_quorum(model, witness))
}

/// Parses the name of a quorum device of this kind. A share and a cloud witness are
/// interchangeable.
fn parse_device_name(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
    kind: Witness,
) -> Result<String, SyntaxError> {
    let names = symbols
        .devices
        .iter()
        .filter(|(_, k)| (*k == Witness::Disk) == (kind == Witness::Disk))
        .map(|(name, _)| name.clone())
        .collect();
    tokens.defined_name(&format!("a {kind}"), &[&names])
}

pub(super) fn parse_write(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    tokens.expect_keyword("at")?;
    Ok(StepKind::Action(Action::Write(tokens.node(symbols)?)))
}

pub(super) fn parse_fail(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let resource = tokens.resource(symbols)?;
    if tokens.is_at_end() {
        return Ok(StepKind::Action(Action::Fault(Fault::Fail(resource))));
    }
    if tokens.accept("permanently") {
        return Ok(fault_step(Fault::FailPermanently(resource)));
    }

    tokens.expect_keyword("on")?;
    tokens.expect_keyword("request")?;
    let from = parse_node_after("from", tokens, symbols)?;
    Ok(StepKind::Action(Action::Operation(AdminRequest::new(
        [AdminCommand::Resource(ResourceChange::Fail(Named { name: resource }))],
        from,
    ))))
}

pub(super) fn parse_entry_point_fault(
    tokens: &mut Tokens,
    symbols: &mut SymbolTable,
) -> ParseResult {
    let resource = tokens.resource(symbols)?;
    let name = tokens.one_of("an entry point", &ENTRY_POINTS.map(EntryPointKind::name))?;
    let entry = EntryPointKind::from_name(&name).expect("it is one of them");
    let fault = match tokens.one_of("a fault", &["fail", "hang", "lie", "delay"])?.as_str() {
        "fail" => call::Fault::Fail(tokens.number("a Win32 code")?),
        "hang" => call::Fault::Hang,
        "lie" => call::Fault::Lie,
        _ => call::Fault::Delay(Duration::from_millis(tokens.duration()?.0)),
    };

    let once = tokens.accept("once");
    Ok(fault_step(Fault::EntryPoint {
        resource,
        entry,
        fault,
        once,
        nodes: parse_affected_nodes(tokens, symbols)?,
    }))
}

/// Parses an optional `on NODE...`. The default is an empty list, which means every node.
fn parse_affected_nodes(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
) -> Result<Vec<String>, SyntaxError> {
    if tokens.accept("on") { tokens.nodes(symbols) } else { Ok(Vec::new()) }
}

pub(super) fn parse_kill(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    if tokens.accept("site") {
        return sites::parse_power(tokens, symbols, false);
    }
    if tokens.accept("service") {
        tokens.expect_keyword("of")?;
        return parse_service_fault(tokens, symbols, ServiceFault::KillService);
    }
    if !tokens.accept("monitor") {
        return parse_service_fault(tokens, symbols, ServiceFault::Kill);
    }

    if let Some(node) = parse_node_after("on", tokens, symbols)? {
        return Ok(fault_step(Fault::KillNodeMonitor { node, is_core: tokens.accept("core") }));
    }
    tokens.expect_keyword("of")?;
    Ok(fault_step(Fault::KillMonitor(tokens.resource(symbols)?)))
}

pub(super) fn parse_freeze(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    if tokens.accept("service") {
        tokens.expect_keyword("of")?;
        return parse_service_fault(tokens, symbols, ServiceFault::FreezeService);
    }
    parse_service_fault(tokens, symbols, ServiceFault::Freeze)
}

pub(super) fn parse_start(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    if tokens.accept("site") {
        return sites::parse_power(tokens, symbols, true);
    }
    parse_service_fault(tokens, symbols, ServiceFault::Start)
}

/// Parses `stop NODE...`, a fault, or `stop cluster`, an operation.
pub(super) fn parse_stop(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    if !tokens.accept("cluster") {
        return parse_service_fault(tokens, symbols, ServiceFault::Stop);
    }
    let from = parse_node_after("from", tokens, symbols)?;
    Ok(StepKind::Action(Action::Operation(AdminRequest::new([AdminCommand::StopCluster], from))))
}

pub(super) fn parse_service_fault(
    tokens: &mut Tokens,
    symbols: &SymbolTable,
    kind: ServiceFault,
) -> ParseResult {
    Ok(fault_step(Fault::Service { kind, nodes: tokens.remaining_nodes(symbols)? }))
}

/// Takes one node only: two nodes that force quorum separately would form two clusters.
pub(super) fn parse_force(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    Ok(fault_step(Fault::Service {
        kind: ServiceFault::ForceQuorum,
        nodes: vec![tokens.node(symbols)?],
    }))
}

fn fault_step(fault: Fault) -> StepKind {
    StepKind::Action(Action::Fault(fault))
}

/// Parses the rest of a `cut` line or, if `cut` is false, of a `restore` line.
pub(super) fn parse_cut(tokens: &mut Tokens, symbols: &SymbolTable, cut: bool) -> ParseResult {
    if !cut && tokens.accept("all") {
        return Ok(fault_step(Fault::RepairLinks));
    }
    if tokens.accept("witness") {
        return Ok(fault_step(Fault::Witness { cut }));
    }
    if tokens.peek_name().is_none_or(|name| symbols.nodes.find(name).is_none())
        && tokens.accept("device")
    {
        let device = tokens.expect_next("the name of a disk or witness")?;
        return Ok(fault_step(Fault::Device { device, fault: DeviceFault::Broken(cut) }));
    }
    if tokens.accept("storage") {
        if !cut && tokens.is_at_end() {
            return Ok(fault_step(Fault::Storage { nodes: symbols.nodes.to_vec(), cut }));
        }
        tokens.expect_keyword("of")?;
        return Ok(fault_step(Fault::Storage { nodes: tokens.remaining_nodes(symbols)?, cut }));
    }
    if tokens.accept("site") {
        return sites::parse_cut(tokens, symbols, cut);
    }
    if tokens.accept("network") {
        return parse_network_cut(tokens, symbols, cut);
    }

    let a = tokens.node(symbols)?;
    let one_way = tokens.accept("to");
    let b = tokens.node(symbols)?;
    if a == b {
        return Err(SyntaxError::LinkToItself { node: a });
    }
    Ok(fault_step(Fault::Link { a, b, one_way, cut }))
}

/// Parses a cut or repair of one network's links: all of them, the cable of a node, or the link
/// between two nodes.
fn parse_network_cut(tokens: &mut Tokens, symbols: &SymbolTable, cut: bool) -> ParseResult {
    let network = tokens.network(symbols)?;
    let part = if tokens.accept("of") {
        NetworkPart::Cable(tokens.node(symbols)?)
    } else if tokens.is_at_end() {
        NetworkPart::All
    } else {
        let a = tokens.node(symbols)?;
        let b = tokens.node(symbols)?;
        if a == b {
            return Err(SyntaxError::LinkToItself { node: a });
        }
        NetworkPart::Link(a, b)
    };
    Ok(fault_step(Fault::Network { network, part, cut }))
}

pub(super) fn parse_device_fault(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    use DeviceFault::{Broken, Full, LosesData, LosesReservation, Slow};
    let devices = symbols.devices.iter().map(|(name, _)| name.clone()).collect();
    let device = tokens.defined_name("a quorum device", &[&devices])?;
    let faults =
        [Broken(true), Broken(false), Full(true), Full(false), LosesReservation, LosesData];
    let fault = if tokens.accept("takes") {
        Slow(tokens.duration()?)
    } else {
        parse_phrase(tokens, &faults)?
    };
    Ok(fault_step(Fault::Device { device, fault }))
}

pub(super) fn parse_store_fault(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    use StoreFault::{BackUp, Broken, RollBack, Slow};
    tokens.expect_keyword("of")?;
    let node = tokens.node(symbols)?;
    let faults = [Broken(true), Broken(false), BackUp, RollBack];
    let fault = if tokens.accept("takes") {
        Slow(tokens.duration()?)
    } else {
        parse_phrase(tokens, &faults)?
    };
    Ok(fault_step(Fault::Store { node, fault }))
}

/// Parses the text of one of these faults.
fn parse_phrase<T: Copy + ToString>(tokens: &mut Tokens, faults: &[T]) -> Result<T, SyntaxError> {
    match faults.iter().find(|fault| tokens.accept_phrase(&fault.to_string())) {
        Some(fault) => Ok(*fault),
        None => Err(SyntaxError::invalid_token("a fault", &tokens.expect_next("a fault")?)),
    }
}

/// Parses `unplug NODE` or, if `cut` is false, `plug NODE`.
pub(super) fn parse_cables(tokens: &mut Tokens, symbols: &SymbolTable, cut: bool) -> ParseResult {
    Ok(fault_step(Fault::Cables { node: tokens.node(symbols)?, cut }))
}

pub(super) fn parse_heal(_: &mut Tokens, _: &mut SymbolTable) -> ParseResult {
    Ok(fault_step(Fault::Heal))
}

pub(super) fn parse_zone(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let expected = "an offset from UTC such as +09:00 or -03:30";
    let word = tokens.expect_next(expected)?;
    let utc_offset_minutes =
        parse_utc_offset(&word).ok_or_else(|| SyntaxError::invalid_token(expected, &word))?;
    let nodes = if tokens.accept("of") { tokens.nodes(symbols)? } else { symbols.nodes.to_vec() };
    Ok(fault_step(Fault::TimeZone { utc_offset_minutes, nodes }))
}

/// Parses `+HH:MM` or `-HH:MM` into minutes.
fn parse_utc_offset(word: &str) -> Option<i16> {
    let minutes = |text: &str| i16::try_from(super::super::tokens::parse_time_of_day(text)?).ok();
    match word.strip_prefix('-') {
        Some(west) => minutes(west).map(|minutes| -minutes),
        None => minutes(word.strip_prefix('+')?),
    }
}

/// Every node must be listed on exactly one side.
pub(super) fn parse_partition(tokens: &mut Tokens, symbols: &mut SymbolTable) -> ParseResult {
    let mut sides: Vec<Vec<String>> = vec![Vec::new()];
    loop {
        let node = tokens.node(symbols)?;
        if sides.iter().flatten().any(|n| *n == node) {
            return Err(SyntaxError::NodeOnTwoSides { node });
        }
        if let Some(side) = sides.last_mut() {
            side.push(node);
        }
        if tokens.accept("|") {
            sides.push(Vec::new());
        } else if tokens.is_at_end() {
            break;
        }
    }

    if let Some(missing) = symbols.nodes.iter().find(|n| !sides.iter().flatten().any(|s| s == *n)) {
        return Err(SyntaxError::NodeOnNoSide { node: missing.clone() });
    }
    if sides.len() < 2 {
        return Err(SyntaxError::OneSidedPartition);
    }
    Ok(fault_step(Fault::Partition { sides }))
}

/// Whether the line starts with a resource and a behaviour. A resource may have the same name as a
/// verb.
pub(super) fn is_behaviour_line(tokens: &Tokens, symbols: &SymbolTable) -> bool {
    if tokens.peek_name().and_then(|name| symbols.resources.find(name)).is_none() {
        return false;
    }
    let mut tokens = tokens.clone();
    tokens.resource(symbols).is_ok() && BEHAVIOURS.iter().any(|(word, _)| tokens.accept(word))
}

/// Parses a line that sets a resource's behaviour.
pub(super) fn parse_behaviour_line(tokens: &mut Tokens, symbols: &SymbolTable) -> ParseResult {
    let name = tokens.peek_name().unwrap_or_default().to_owned();
    if symbols.resources.find(&name).is_none() {
        return Err(SyntaxError::UnknownVerb {
            found: name,
            resources: symbols.resources.to_vec(),
        });
    }

    let resource = tokens.resource(symbols)?;
    if symbols.devices.iter().any(|(device, _)| *device == resource) {
        return Err(SyntaxError::BehaviourOfDevice { device: resource });
    }

    let keywords: Vec<&str> = BEHAVIOURS.iter().map(|&(word, _)| word).collect();
    let keyword = tokens.one_of("a resource behaviour", &keywords)?;
    let syntax =
        BEHAVIOURS.iter().find(|&&(word, _)| word == keyword).map_or("", |&(_, syntax)| syntax);
    let fault = match keyword.as_str() {
        "crashes" => Ok(Fault::Crash(resource)),
        _ => parse_behaviour(&keyword, tokens).and_then(|behaviour| {
            Ok(Fault::SetBehaviour {
                resource,
                behaviour,
                nodes: parse_affected_nodes(tokens, symbols)?,
            })
        }),
    };
    fault
        .and_then(|fault| tokens.expect_end().map(|()| fault_step(fault)))
        .map_err(|error| error.with_syntax(syntax))
}

/// Parses the arguments of a behaviour, up to the optional `on NODE...`. The caller has checked
/// `keyword` against `BEHAVIOURS` and handles `crashes`, so the last arm matches only `works`.
fn parse_behaviour(keyword: &str, tokens: &mut Tokens) -> Result<Behaviour, SyntaxError> {
    Ok(match keyword {
        "fails" => match parse_health_check(tokens) {
            Some(check) => Behaviour::FailsCheck(check, parse_failure_count(tokens)?),
            None => Behaviour::Fails(tokens.call()?, parse_failure_count(tokens)?),
        },
        "lies" => {
            tokens.expect_keyword("online")?;
            Behaviour::LiesOnline
        }
        "reports" if tokens.accept("twice") => Behaviour::ReportsTwice,
        "reports" => {
            let delay = tokens.duration()?;
            tokens.expect_keyword("late")?;
            Behaviour::ReportsLate(delay)
        }
        "hangs" if tokens.accept("Terminate") => Behaviour::HangsInTerminate,
        "hangs" => match parse_health_check(tokens) {
            Some(check) => Behaviour::HangsInCheck(check),
            None => Behaviour::Hangs(tokens.call()?),
        },
        "takes" => {
            let duration = tokens.duration()?;
            Behaviour::Takes(tokens.call()?, duration)
        }
        "cannot" => {
            tokens.expect_keyword("open")?;
            Behaviour::CannotOpen
        }
        _ => Behaviour::Works,
    })
}

fn parse_health_check(tokens: &mut Tokens) -> Option<Poll> {
    [Poll::LooksAlive, Poll::IsAlive]
        .into_iter()
        .find(|check| tokens.accept(check.entry_point().name()))
}

/// Parses an optional `COUNT times`. The default is `u32::MAX`, so that the call always fails.
fn parse_failure_count(tokens: &mut Tokens) -> Result<u32, SyntaxError> {
    if tokens.is_at_end() || tokens.peek().is_some_and(|word| word.eq_ignore_ascii_case("on")) {
        return Ok(u32::MAX);
    }
    tokens.suggest(["on"]);
    let count = tokens.number("a number")?;
    let _ = tokens.accept("times") || tokens.accept("time");
    Ok(count)
}
