//! Parses the lines that begin with `cluster`, using the grammar of that program.

use wolfden_api::Millis;
use wolfden_view::admin_command::verbs::{InjectFault, LabChange, NodeChange, ResourceChange};
use wolfden_view::admin_command::{AdminCommand, CommandLine};
use wolfden_view::trace::FaultKind;

use super::{ParsedLine, SymbolTable, SyntaxError, Tokens, parse_step};
use crate::fault::{Fault, ServiceFault};
use crate::scenario::quote_name;
use crate::scenario::script::{Action, AdminRequest, Condition, StepKind};

/// A longer `--wait` is shortened to this, so that a change that never settles does not run
/// forever.
pub(in crate::scenario) const MAX_WAIT: Millis = Millis(3_600_000);

/// Reads the words after `cluster`.
pub(super) fn read(tokens: &mut Tokens) -> Result<CommandLine, SyntaxError> {
    let words: Vec<String> = std::iter::from_fn(|| tokens.expect_next("a word").ok()).collect();
    Ok(CommandLine::parse(&words)?)
}

/// Parses the words after `cluster` as a fault if they act on machines, and otherwise as a request.
pub(super) fn parse(
    tokens: &mut Tokens,
    symbols: &mut SymbolTable,
) -> Result<ParsedLine, SyntaxError> {
    let mut line = read(tokens)?;
    if let AdminCommand::Lab(LabChange::Add { name: name @ None, .. }) = &mut line.command {
        *name = (1..u32::MAX)
            .map(|number| format!("n{number}"))
            .find(|name| symbols.nodes.find(name).is_none());
    }

    let wait = line.wait.map(|seconds| (line.line(), seconds));
    let mut parsed = match fault_line(&line.command, symbols) {
        Some(fault) => parse_short_form(&fault, symbols)?,
        None => {
            let request = AdminRequest { commands: vec![line], from: None };
            let kind = StepKind::Action(Action::Operation(request));
            symbols.learn(&kind);
            ParsedLine { kind, implied_steps: Vec::new() }
        }
    };

    if let Some((text, seconds)) = wait {
        let timeout = MAX_WAIT.min(Millis::seconds(seconds.into()));
        let until = StepKind::Until { condition: Condition::Finished, timeout };
        parsed.implied_steps.push((text, until));
    }
    Ok(parsed)
}

/// Parses the scenario line that a `cluster` command was translated to, such as `kill n1`.
fn parse_short_form(line: &str, symbols: &mut SymbolTable) -> Result<ParsedLine, SyntaxError> {
    let mut has_begun = true;
    let parsed = parse_step(line, symbols, &mut has_begun).map_err(|error| error.kind)?;
    Ok(parsed.expect("it is not a declaration"))
}

/// The scenario line of a command that is a fault.
fn fault_line(command: &AdminCommand, symbols: &SymbolTable) -> Option<String> {
    Some(match command {
        AdminCommand::StartCluster => {
            Fault::Service { kind: ServiceFault::Start, nodes: symbols.nodes.to_vec() }.to_string()
        }
        AdminCommand::Node(NodeChange::Start(start)) if !start.clear_quarantine => {
            Fault::from(start).to_string()
        }
        AdminCommand::Node(NodeChange::Stop(node)) => {
            Fault::of_node(ServiceFault::Stop, &node.name).to_string()
        }
        AdminCommand::Resource(ResourceChange::Fault(options)) => entry_point_fault_line(options),
        AdminCommand::Lab(LabChange::Add { .. }) => return None,
        AdminCommand::Lab(change) => {
            // The shell has removed any quotation marks, and a node may be named like a keyword.
            let names =
                [symbols.nodes.to_vec(), symbols.networks.to_vec(), symbols.sites.sites().to_vec()]
                    .concat();
            let quote = |word: &String| match names.contains(word) || word.contains([' ', '"', '#'])
            {
                true => quote_name(word),
                false => word.clone(),
            };
            let (verb, words) = change.verb_and_arguments();
            format!("{verb} {}", words.iter().map(quote).collect::<Vec<_>>().join(" "))
        }
        _ => return None,
    })
}

fn entry_point_fault_line(options: &InjectFault) -> String {
    let resource = quote_name(&options.name);
    let Ok(Some(request)) = options.to_request() else { return format!("{resource} works") };
    let effect = match request.fault {
        FaultKind::Fail => format!("fail {}", request.code.unwrap_or_default()),
        FaultKind::Delay => format!("delay {}ms", request.delay_ms.unwrap_or_default()),
        FaultKind::Hang => "hang".to_owned(),
        FaultKind::Lie => "lie".to_owned(),
    };

    let mut words = vec!["fault".to_owned(), resource, quote_name(&request.entry_point), effect];
    if request.once {
        words.push("once".to_owned());
    }
    if !request.nodes.is_empty() {
        words.push("on".to_owned());
        words.extend(request.nodes.iter().map(|node| quote_name(node)));
    }
    words.join(" ")
}
