//! The scenario parser: one pass, one table of verbs.
//!
//! A line is a verb and its arguments, or a resource name and its behaviour from now on. [`VERBS`]
//! lists every verb with its syntax. An error gives the line, column and syntax; for an unknown
//! word it suggests a similar one.

mod actions;
mod arbitration;
mod completion;
mod conditions;
mod setup;
pub(super) mod shell_commands;
mod sites;

use wolfden_api::rpc::Kind;
use wolfden_api::{Millis, Witness};
use wolfden_engine::state::properties;
use wolfden_view::admin_command::verbs::ObjectChange;
use wolfden_view::admin_command::{self, AdminCommand};

pub use self::completion::{Keyword, complete, keywords};
use super::Failure;
use super::script::{Action, ClusterLoader, Moment, Script, Setup, Step, StepKind};
use super::syntax_error::{ParseError, SyntaxError};
use super::tokens::{SymbolTable, Tokens, strip_comment};
use crate::fault::{Fault, ServiceFault};

/// The most lines in a script.
pub const MAX_SCRIPT_LINES: usize = 20_000;
/// The most nodes in a scenario.
pub const MAX_SCRIPT_NODES: u32 = 64;
/// The most networks that all nodes of a scenario share.
const MAX_SCRIPT_NETWORKS: u32 = 4;
/// The default timeout of `until`.
pub const DEFAULT_UNTIL_TIMEOUT: Millis = Millis(120_000);
/// The default timeout of `until` with real timing, where losing a node and settling takes a
/// minute.
const REAL_UNTIL_TIMEOUT: Millis = Millis(300_000);

/// The parsed step, or an error at the token that was read last.
type ParseResult = Result<StepKind, SyntaxError>;

/// How a verb's line is parsed.
enum VerbParser {
    /// As an operation that is submitted to the cluster.
    Operation,
    /// By this function, which gets the tokens after the verb.
    Custom(fn(&mut Tokens, &mut SymbolTable) -> ParseResult),
    /// By this function, which records a setting of the whole cluster. The line is not a step.
    Declaration(fn(&mut Tokens, &mut SymbolTable) -> Result<(), SyntaxError>),
}

/// Where a verb is allowed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    /// Before `begin`.
    Before,
    /// After `begin`.
    After,
    /// Before or after `begin`.
    Anywhere,
}

struct Verb {
    keyword: &'static str,
    syntax: &'static str,
    section: Section,
    parser: VerbParser,
}

const fn verb(
    keyword: &'static str,
    syntax: &'static str,
    section: Section,
    parser: VerbParser,
) -> Verb {
    Verb { keyword, syntax, section, parser }
}

const VERBS: &[Verb] = &[
    verb(
        "nodes",
        "nodes COUNT [networks COUNT] [subnets NODE... [| NODE...]...] [seed NUMBER] [clock HH:MM] \
         [windows VERSION] [timing real|lab]",
        Section::Before,
        VerbParser::Custom(setup::parse_nodes),
    ),
    verb(
        "setup",
        "setup FILE [seed NUMBER]",
        Section::Before,
        VerbParser::Custom(setup::parse_file),
    ),
    verb(
        "windows",
        "windows 2012R2|2016|2019|2022|2025 [timing real|lab]",
        Section::Before,
        VerbParser::Declaration(setup::parse_windows),
    ),
    verb(
        "timing",
        "timing real|lab",
        Section::Before,
        VerbParser::Declaration(setup::parse_timing),
    ),
    verb(
        "group",
        "group NAME on NODE [preferred NODE...] [set PROPERTY VALUE...]",
        Section::Before,
        VerbParser::Custom(setup::parse_group),
    ),
    verb(
        "resource",
        "resource NAME [of TYPE] in GROUP [depends [NAME] and ([NAME] or [NAME])...] [possible \
         NODE...] [set PROPERTY VALUE...]",
        Section::Before,
        VerbParser::Custom(setup::parse_resource),
    ),
    verb("site", "site NAME [NODE...]", Section::Before, VerbParser::Custom(sites::parse_site)),
    verb(
        "link",
        "link SITE SITE [latency SPAN] [jitter SPAN] [loss PERCENT]",
        Section::Anywhere,
        VerbParser::Custom(sites::parse_link),
    ),
    verb(
        "disk",
        "disk NAME [interval SPAN] [at site SITE]",
        Section::Before,
        VerbParser::Custom(setup::parse_disk),
    ),
    verb(
        "share",
        "share NAME [delay SPAN] [at site SITE]",
        Section::Before,
        VerbParser::Custom(setup::parse_share),
    ),
    verb(
        "cloud",
        "cloud NAME [delay SPAN] [at site SITE]",
        Section::Before,
        VerbParser::Custom(setup::parse_cloud),
    ),
    verb(
        "witness",
        "witness NAME type TYPE [library FILE] [trusted | by hand] [within SPAN] [set PROPERTY \
         VALUE...] [at site SITE]",
        Section::Before,
        VerbParser::Custom(arbitration::parse_witness),
    ),
    verb("begin", "begin", Section::Before, VerbParser::Custom(|_, _| Ok(StepKind::Begin))),
    verb("at", "at SPAN | at HH:MM", Section::After, VerbParser::Custom(conditions::parse_at)),
    verb("after", "after SPAN", Section::Anywhere, VerbParser::Custom(conditions::parse_after)),
    verb("wait", "wait SPAN", Section::Anywhere, VerbParser::Custom(conditions::parse_after)),
    verb(
        "online",
        "online GROUP [on NODE] [from NODE] | online RESOURCE [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb(
        "offline",
        "offline GROUP [from NODE] | offline RESOURCE [force] [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb("restart", "restart RESOURCE", Section::Anywhere, VerbParser::Operation),
    verb("move", "move GROUP [to NODE] [from NODE]", Section::Anywhere, VerbParser::Operation),
    verb(
        "delete",
        "delete GROUP [force] [from NODE] | delete RESOURCE [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb(
        "pause",
        "pause NODE [drain [force] [to NODE]] [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb(
        "drain",
        "drain NODE [force] [to NODE] [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb(
        "resume",
        "resume NODE [failback | policy] [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb("evict", "evict NODE [from NODE]", Section::Anywhere, VerbParser::Operation),
    verb(
        "set",
        "set [private] PROPERTY VALUE... [of NAME] [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb(
        "depend",
        "depend GROUP on GROUP... [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb(
        "rule",
        "rule NAME SameNode|SameFaultDomain|DifferentNode|DifferentFaultDomain GROUP... [from \
         NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb(
        "quorum",
        "quorum node majority | quorum node and disk NAME | quorum node and share|cloud NAME | \
         quorum disk only NAME; each [from NODE]",
        Section::Anywhere,
        VerbParser::Operation,
    ),
    verb("dynamic", "dynamic quorum on|off [from NODE]", Section::Anywhere, VerbParser::Operation),
    verb("cluster", "cluster ARGUMENT...", Section::Anywhere, VerbParser::Operation),
    verb("join", "join NODE", Section::Anywhere, VerbParser::Operation),
    verb("write", "write at NODE", Section::Anywhere, VerbParser::Custom(actions::parse_write)),
    verb(
        "fail",
        "fail RESOURCE [on request [from NODE]] | fail RESOURCE permanently",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_fail),
    ),
    verb(
        "fault",
        "fault RESOURCE ENTRY-POINT fail CODE|hang|lie|delay SPAN [once] [on NODE...]",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_entry_point_fault),
    ),
    verb(
        "kill",
        "kill NODE... | kill site SITE | kill service of NODE... | kill monitor of RESOURCE | kill \
         monitor on NODE [core]",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_kill),
    ),
    verb(
        "freeze",
        "freeze NODE... | freeze service of NODE...",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_freeze),
    ),
    verb(
        "thaw",
        "thaw NODE...",
        Section::Anywhere,
        VerbParser::Custom(|tokens, symbols| {
            actions::parse_service_fault(tokens, symbols, ServiceFault::Thaw)
        }),
    ),
    verb(
        "start",
        "start NODE... | start site SITE",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_start),
    ),
    verb(
        "stop",
        "stop NODE... | stop cluster [from NODE]",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_stop),
    ),
    verb("force", "force NODE", Section::Anywhere, VerbParser::Custom(actions::parse_force)),
    verb(
        "prevent",
        "prevent NODE...",
        Section::Anywhere,
        VerbParser::Custom(|tokens, symbols| {
            actions::parse_service_fault(tokens, symbols, ServiceFault::PreventQuorum)
        }),
    ),
    verb(
        "cut",
        "cut NODE NODE | cut NODE to NODE | cut site SITE [SITE] | cut witness | cut device \
         DEVICE | cut storage of NODE... | cut network NETWORK [of NODE | NODE NODE]",
        Section::Anywhere,
        VerbParser::Custom(|tokens, symbols| actions::parse_cut(tokens, symbols, true)),
    ),
    verb(
        "restore",
        "restore NODE NODE | restore NODE to NODE | restore site SITE [SITE] | restore all | \
         restore witness | restore device DEVICE | restore storage [of NODE...] | restore network \
         NETWORK [of NODE | NODE NODE]",
        Section::Anywhere,
        VerbParser::Custom(|tokens, symbols| actions::parse_cut(tokens, symbols, false)),
    ),
    verb(
        "unplug",
        "unplug NODE [for SPAN]",
        Section::Anywhere,
        VerbParser::Custom(|tokens, symbols| actions::parse_cables(tokens, symbols, true)),
    ),
    verb(
        "plug",
        "plug NODE",
        Section::Anywhere,
        VerbParser::Custom(|tokens, symbols| actions::parse_cables(tokens, symbols, false)),
    ),
    verb(
        "partition",
        "partition NODE... | NODE... [| NODE...]...",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_partition),
    ),
    verb(
        "device",
        "device NAME fails|works|is full|has space|loses reservation|loses data|takes SPAN",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_device_fault),
    ),
    verb(
        "store",
        "store of NODE fails|works|is backed up|is rolled back|takes SPAN",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_store_fault),
    ),
    verb("heal", "heal", Section::Anywhere, VerbParser::Custom(actions::parse_heal)),
    verb(
        "zone",
        "zone +HH:MM|-HH:MM [of NODE...]",
        Section::Anywhere,
        VerbParser::Custom(actions::parse_zone),
    ),
    verb(
        "arbitrate",
        "arbitrate NODE [until won]",
        Section::After,
        VerbParser::Custom(arbitration::parse_arbitrate),
    ),
    verb("release", "release NODE", Section::After, VerbParser::Custom(arbitration::parse_release)),
    verb(
        "drift",
        "drift NODE +7.5%|-500ppm",
        Section::Anywhere,
        VerbParser::Custom(arbitration::parse_drift),
    ),
    verb(
        "stall",
        "stall NODE for SPAN [before|after call COUNT [writes only]]",
        Section::After,
        VerbParser::Custom(arbitration::parse_stall),
    ),
    verb(
        "delay",
        "delay request|answer COUNT [to COUNT] of NODE by SPAN [writes only]",
        Section::After,
        VerbParser::Custom(arbitration::parse_delay),
    ),
    verb(
        "lose",
        "lose request|answer COUNT [to COUNT] of NODE after SPAN [writes only]",
        Section::After,
        VerbParser::Custom(arbitration::parse_lose),
    ),
    verb(
        "reject",
        "reject request COUNT [to COUNT] of NODE after SPAN [writes only]",
        Section::After,
        VerbParser::Custom(arbitration::parse_reject),
    ),
    verb(
        "call",
        "call Online|Offline|Terminate|IsAlive on NODE",
        Section::After,
        VerbParser::Custom(arbitration::parse_call),
    ),
    verb(
        "reboot",
        "reboot NODE uptime SPAN",
        Section::After,
        VerbParser::Custom(arbitration::parse_reboot),
    ),
    verb(
        "until",
        "until settled | until NAME is STATE [on NODE] | until NODE runs RESOURCE | until NODE \
         sees VOLUME STATE | until event ID [at NODE] | until step STEP [at NODE] | until votes \
         NODE... [witness] | until witness on NODE | until witness nowhere | until quorum \
         kept|lost at NODE | until network NETWORK [of NODE] STATE | until split brain [of GROUP] \
         [above SPAN]; each [within SPAN]",
        Section::Anywhere,
        VerbParser::Custom(conditions::parse_until),
    ),
    verb(
        "expect",
        "expect [not] NAME STATE [on NODE] | expect [no] event ID [at NODE] [COUNT times] | expect \
         [no] step STEP [at NODE] | expect NODE runs RESOURCE | expect NODE sees VOLUME STATE | \
         expect NODE runs nothing | expect votes NODE... [witness] | expect witness on NODE | \
         expect witness nowhere | expect quorum kept|lost at NODE | expect network NETWORK [of \
         NODE] STATE | expect acknowledged | expect unanswered | expect refused [CODE] | expect \
         outage of GROUP [below|above] SPAN | expect [no] file PATH | expect [no] split brain [of \
         GROUP] [above|below SPAN] | expect refused CODE: REQUEST | expect broken INVARIANT",
        Section::Anywhere,
        VerbParser::Custom(conditions::parse_expect),
    ),
];

/// The syntax of every line, for command-line help. Upper-case words are placeholders for names and
/// values.
pub fn syntax_lines() -> impl Iterator<Item = &'static str> {
    keywords().map(|keyword| keyword.syntax)
}

/// Parses a scenario, without the expected log.
///
/// # Errors
/// Every line that cannot be parsed, with the column and what was expected.
pub fn parse(text: &str) -> Result<Script, Vec<Failure>> {
    parse_with(text, None)
}

/// Like [`parse`], with a loader for the file of a `setup` line.
///
/// # Errors
/// Those of [`parse`], or that of the loader.
pub fn parse_with(text: &str, loader: Option<&ClusterLoader>) -> Result<Script, Vec<Failure>> {
    let mut script = Script::default();
    let mut failures = Vec::new();
    let mut symbols = SymbolTable::with_core_groups();
    let mut has_begun = false;
    for (number, raw) in text.lines().enumerate() {
        let line = number + 1;
        if number >= MAX_SCRIPT_LINES {
            failures.push(Failure::at(
                line,
                format!("a scenario can have at most {MAX_SCRIPT_LINES} lines"),
            ));
            break;
        }

        let code = strip_comment(raw);
        if code.is_empty() {
            // Comments before the first step are the scenario's description.
            if script.steps.is_empty()
                && let Some(comment) = raw.trim().strip_prefix('#')
            {
                script.description.push(comment.strip_prefix(' ').unwrap_or(comment).to_owned());
            }
            continue;
        }

        match parse_step(code, &mut symbols, &mut has_begun) {
            Ok(None) => {}
            Ok(Some(ParsedLine { mut kind, implied_steps })) => {
                if let StepKind::Setup(Setup::File { path, cluster, .. }) = &mut kind {
                    let no_loader = || "only `cluster scenario run` can read this file".to_owned();
                    // Without the file's names, every later line would be reported too.
                    let loaded = loader.ok_or_else(no_loader).and_then(|loader| loader(path));
                    let loaded = loaded.map_err(|text| vec![Failure::at(line, text)])?;
                    path.clone_from(&loaded.path);
                    **cluster = setup::define_file_names(loaded, &mut symbols);
                }
                if kind == StepKind::Begin {
                    script.names = Names::of(&symbols);
                }
                script.steps.push(Step { line, text: code.trim_start().to_owned(), kind });
                script.steps.extend(implied_steps.into_iter().map(|(text, kind)| Step {
                    line,
                    text,
                    kind,
                }));
            }
            Err(error) => failures.push(error.at_line(line, code)),
        }
    }

    if let Some(profile) = script.profile_mut() {
        *profile = symbols.profile;
    }
    if failures.is_empty() && !has_begun {
        let line = text.lines().count().max(1);
        let text =
            "there is no 'begin'; write it where the setup ends and the scenario starts".to_owned();
        failures.push(Failure::at(line, text));
    }
    if failures.is_empty() { Ok(script) } else { Err(failures) }
}

/// The object names that lines can refer to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names {
    pub nodes: Vec<String>,
    pub groups: Vec<String>,
    /// Resources, quorum devices included.
    pub resources: Vec<String>,
    /// Quorum devices.
    pub devices: Vec<(String, Witness)>,
    /// In the order of their numbers.
    pub networks: Vec<String>,
    /// The sites, with the names of their nodes.
    pub sites: wolfden_engine::Topology<String, String>,
}

impl Names {
    fn of(symbols: &SymbolTable) -> Names {
        Names {
            nodes: symbols.nodes.to_vec(),
            groups: symbols.groups.to_vec(),
            resources: symbols.resources.to_vec(),
            devices: symbols.devices.clone(),
            networks: symbols.networks.to_vec(),
            sites: symbols.sites.clone(),
        }
    }

    /// Adds the name that a step gives to an object or a site, so that later lines can be parsed
    /// before the step has run.
    pub fn learn(&mut self, step: &StepKind) {
        if let Some(site) = sites::assigned_site(step) {
            self.sites.add_site(&site);
        }
        match new_name(step) {
            Some((Kind::Node, name)) => self.nodes.push(name),
            Some((Kind::Group, name)) => self.groups.push(name),
            Some((Kind::Resource, name)) => {
                self.resources.push(name);
                rename_device(step, &mut self.devices);
            }
            Some((Kind::Network, _)) => self.networks = networks_after(step, &self.networks),
            Some(_) | None => {}
        }
    }
}

impl SymbolTable {
    /// Like [`Names::learn`].
    fn learn(&mut self, step: &StepKind) {
        if let Some(site) = sites::assigned_site(step) {
            self.sites.add_site(&site);
        }
        match new_name(step) {
            Some((Kind::Node, name)) => self.nodes.push(name),
            Some((Kind::Group, name)) => self.groups.push(name),
            Some((Kind::Resource, name)) => {
                self.resources.push(name);
                rename_device(step, &mut self.devices);
            }
            Some((Kind::Network, _)) => {
                self.networks = networks_after(step, &self.networks).into_iter().collect();
            }
            Some(_) | None => {}
        }
    }
}

/// The names of the networks after a step that renames one of them, in the same order.
fn networks_after(step: &StepKind, before: &[String]) -> Vec<String> {
    let mut networks = before.to_vec();
    if let StepKind::Action(Action::Operation(operation)) = step
        && let Some(line) = operation.commands.first()
        && let AdminCommand::Object(_, ObjectChange::Rename { name, new_name }) = &line.command
        && let Some(network) =
            networks.iter_mut().find(|known| wolfden_api::names::same(known, name))
    {
        network.clone_from(new_name);
    }
    networks
}

/// Keeps a renamed disk or share known as a device.
fn rename_device(step: &StepKind, devices: &mut Vec<(String, Witness)>) {
    if let StepKind::Action(Action::Operation(operation)) = step
        && let Some(AdminCommand::Object(_, ObjectChange::Rename { name, new_name })) =
            operation.single_command()
        && let Some((_, kind)) =
            devices.iter().find(|(known, _)| wolfden_api::names::same(known, name))
    {
        devices.push((new_name.clone(), *kind));
    }
}

/// The name that an action gives to an object.
fn new_name(step: &StepKind) -> Option<(Kind, String)> {
    let StepKind::Action(Action::Operation(operation)) = step else { return None };
    operation.commands.first()?.command.new_name().map(|(kind, name)| (kind, name.to_owned()))
}

/// Parses one line that follows `begin`, in a cluster with these names.
///
/// # Errors
/// The parse error.
pub fn parse_line(line: &str, names: Names) -> Result<StepKind, Failure> {
    match <[Step; 1]>::try_from(parse_steps(line, names)?) {
        Ok([step]) => Ok(step.kind),
        Err(_) => Err(Failure::at(1, SyntaxError::DurationOutsideScript.to_string())),
    }
}

/// Like [`parse_line`], for a line that may be several steps, such as `unplug n1 for 5s`.
///
/// # Errors
/// The parse error.
pub fn parse_steps(line: &str, names: Names) -> Result<Vec<Step>, Failure> {
    let Names { nodes, groups, resources, devices, networks, sites } = names;
    let [nodes, groups, resources, networks] =
        [nodes, groups, resources, networks].map(|list| list.into_iter().collect());
    let mut symbols = SymbolTable {
        nodes,
        groups,
        resources,
        devices,
        networks,
        sites,
        ..SymbolTable::default()
    };

    let mut has_begun = true;
    let parsed = parse_step(strip_comment(line), &mut symbols, &mut has_begun)
        .map_err(|error| error.at_line(1, line))?;
    let parsed = parsed.expect("a declaration is refused after 'begin'");

    let mut steps = vec![Step { line: 1, text: line.to_owned(), kind: parsed.kind }];
    for (text, kind) in parsed.implied_steps {
        steps.push(Step { line: 1, text, kind });
    }
    Ok(steps)
}

/// The steps of one line.
struct ParsedLine {
    kind: StepKind,
    /// Further steps, each with its text. For example, `unplug n1 for 5s` implies a wait and
    /// `plug n1`.
    implied_steps: Vec<(String, StepKind)>,
}

/// Parses the rest of a line after its step: the `for SPAN` of `unplug`, or nothing.
fn parse_end(kind: StepKind, tokens: &mut Tokens) -> Result<ParsedLine, SyntaxError> {
    let mut implied_steps = Vec::new();
    if let StepKind::Action(Action::Fault(Fault::Cables { node, cut: true })) = &kind
        && tokens.accept("for")
    {
        let span = tokens.duration()?;
        let plug = Fault::Cables { node: node.clone(), cut: false };
        implied_steps.push((format!("after {}ms", span.0), StepKind::Advance(Moment::After(span))));
        implied_steps.push((plug.to_string(), StepKind::Action(Action::Fault(plug))));
    }
    tokens.expect_end().map(|()| ParsedLine { kind, implied_steps })
}

/// Parses one line. Returns `None` for a declaration, such as `timing real`, which is not a step.
fn parse_step(
    line: &str,
    symbols: &mut SymbolTable,
    has_begun: &mut bool,
) -> Result<Option<ParsedLine>, ParseError> {
    let mut tokens = Tokens::split(line)?;
    let result = parse_tokens(&mut tokens, symbols, has_begun);
    result.map_err(|kind| tokens.error(kind))
}

/// Looks up the line's verb, checks that the verb is allowed here, and runs its parser; a line
/// without a verb is parsed as a resource's behaviour. Sets `has_begun` at `begin`, and returns
/// `None` for a declaration.
fn parse_tokens(
    tokens: &mut Tokens,
    symbols: &mut SymbolTable,
    has_begun: &mut bool,
) -> Result<Option<ParsedLine>, SyntaxError> {
    let verb = match tokens.peek().map(str::to_ascii_lowercase) {
        Some(first) if !actions::is_behaviour_line(tokens, symbols) => {
            VERBS.iter().find(|v| v.keyword == first)
        }
        Some(_) | None => None,
    };
    let Some(verb) = verb else {
        return actions::parse_behaviour_line(tokens, symbols)
            .and_then(|kind| parse_end(kind, tokens))
            .map(Some);
    };

    match verb.section {
        // As in `group move SQL`, whose first word also declares a group.
        Section::Before if *has_begun && is_shell_noun_and_verb(tokens) => {
            return Err(SyntaxError::MissingProgramName);
        }
        Section::Before if *has_begun => {
            return Err(SyntaxError::OnlyBeforeBegin { verb: verb.keyword });
        }
        Section::After if !*has_begun => {
            return Err(SyntaxError::OnlyAfterBegin { verb: verb.keyword });
        }
        Section::Before | Section::After | Section::Anywhere => {}
    }

    let is_declaration = matches!(verb.parser, VerbParser::Declaration(_));
    if symbols.nodes.is_empty() && !["nodes", "setup"].contains(&verb.keyword) && !is_declaration {
        return Err(SyntaxError::NodesNotDeclared);
    }
    if verb.keyword == "cluster" {
        tokens.expect_next("a verb")?;
        return shell_commands::parse(tokens, symbols).map(Some);
    }

    *has_begun |= verb.keyword == "begin";
    let device_count = symbols.devices.len();
    let kind = match &verb.parser {
        // `parse_operation` consumes the verb itself, because `expect refused` also calls it.
        VerbParser::Operation => actions::parse_operation(tokens, symbols)
            .map(|operation| Some(StepKind::Action(Action::Operation(operation)))),
        VerbParser::Custom(parser) => {
            tokens.expect_next("a verb").and_then(|_| parser(tokens, symbols)).map(Some)
        }
        VerbParser::Declaration(parser) => {
            tokens.expect_next("a verb").and_then(|_| parser(tokens, symbols)).map(|()| None)
        }
    };

    let parsed = kind.and_then(|kind| match kind {
        Some(kind) => {
            symbols.learn(&kind);

            // Whichever verb has declared a quorum device, its site may follow.
            let device = symbols.devices.get(device_count).map(|(name, _)| name.clone());
            let site_step = match device {
                Some(device) => sites::parse_device_site(device, tokens, symbols)?,
                None => None,
            };
            let mut line = parse_end(kind, tokens)?;
            line.implied_steps.extend(site_step);
            Ok(Some(line))
        }
        None => tokens.expect_end().map(|()| None),
    });
    parsed.map_err(|error| error.with_syntax(matching_form(verb, tokens).unwrap_or(verb.syntax)))
}

/// Whether the line starts like a `cluster` command without the program name, as in `group move`.
fn is_shell_noun_and_verb(tokens: &Tokens) -> bool {
    let (Some(noun), Some(verb)) = (tokens.get(0), tokens.get(1)) else { return false };
    admin_command::grammar()
        .find_subcommand(noun)
        .is_some_and(|noun| noun.find_subcommand(verb).is_some())
}

/// The one form of `expect` that matches the line's second word, so that an error need not list all
/// forms.
fn matching_form(verb: &Verb, tokens: &Tokens) -> Option<&'static str> {
    if verb.keyword != "expect" {
        return None;
    }

    let word = tokens.get(1)?;
    let has_word =
        |form: &&str| form.split(' ').skip(1).find(|part| !part.starts_with('[')) == Some(word);
    let mut forms = verb.syntax.split(" | ").filter(has_word);
    let form = forms.next()?;
    let is_unique = forms.next().is_none();
    is_unique.then_some(form)
}

/// The verbs of all operations, comma-separated.
pub(super) fn operation_verbs() -> String {
    let verbs: Vec<&str> = VERBS
        .iter()
        .filter(|v| matches!(v.parser, VerbParser::Operation))
        .map(|v| v.keyword)
        .collect();
    format!("{}, fail ... on request", verbs.join(", "))
}

/// What to write instead of a line's unknown first word.
pub(super) fn suggest_verb(word: &str, resources: &[String]) -> String {
    /// The Jaro similarity from which a word counts as a misspelling.
    const MIN_SIMILARITY: f64 = 0.8;
    let grammar = admin_command::grammar();
    if grammar.find_subcommand(word).is_some() {
        return format!("did you mean `cluster {word}`?");
    }
    if let Some(suggestion) = admin_command::suggest_other_noun(&grammar, &[word.to_owned()]) {
        return suggestion;
    }

    let candidates =
        VERBS.iter().map(|verb| verb.keyword).chain(resources.iter().map(String::as_str));
    let scored = candidates.map(|candidate| {
        (strsim::jaro(&word.to_lowercase(), &candidate.to_lowercase()), candidate)
    });
    match scored.max_by(|a, b| a.0.total_cmp(&b.0)) {
        Some((similarity, candidate)) if similarity >= MIN_SIMILARITY => {
            format!("did you mean '{candidate}'?")
        }
        Some(_) | None => "common keywords are kill, cut, drain, move and fail".to_owned(),
    }
}

/// Parses properties and their values, up to `of`, `from`, `at` or the end.
fn property_values(tokens: &mut Tokens) -> Result<Vec<(String, String)>, SyntaxError> {
    let mut values = Vec::new();
    while !tokens.is_at_end()
        && !tokens.peek().is_some_and(|w| w == "of" || w == "from" || w == "at")
    {
        tokens.suggest(properties::TABLE.iter().map(|property| property.name));
        let name = tokens.expect_next("the name of a property")?;
        let value = tokens.expect_next(&format!("a value of '{name}'"))?;
        values.push((name, value));
    }
    if values.is_empty() {
        return Err(SyntaxError::NoProperty);
    }
    Ok(values)
}
