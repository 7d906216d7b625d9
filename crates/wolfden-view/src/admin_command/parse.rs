//! Reads a command outside a shell: in a scenario, a forecast or the dashboard.

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::rpc::Kind;

use super::assignments::is_query;
use super::verbs::{
    AffinityRuleChange, Assign, Assignments, CallableEntryPoint, DependencyVerb, DiskChange,
    GroupChange, GroupSetChange, InjectFault, LabChange, NetworkChange, NodeChange, ObjectChange,
    ResourceChange, SetQuorum, TypeChange,
};
use super::{AdminCommand, CommandLine};

/// `--wait done`, in seconds: more than a century.
pub const WAIT_FOREVER: u32 = u32::MAX;

const QUERY: &str = "it only shows information";
const LOCAL: &str = "it uses files or programs on your computer";
const LIBRARY: &str = "it needs a real resource library";
const LAB: &str = "it changes the lab's hardware or folders";

/// Why the other commands of the program `cluster` run only in a shell. A single word is a noun, or
/// a verb of any noun.
const SHELL_ONLY: &[(&str, &[&str])] = &[
    (
        QUERY,
        &[
            "status",
            "names",
            "log",
            "events",
            "list",
            "show",
            "quorum explain",
            "group placement",
            "resource owners",
            "resource checkpoints",
            "resource debug",
            "resource trace",
            "lab client",
        ],
    ),
    (
        LOCAL,
        &[
            "dll",
            "witness",
            "validate",
            "what-if",
            "export",
            "apply",
            "import",
            "demo",
            "up",
            "down",
            "repair",
            "dashboard",
            "scenario",
            "arbitration",
            "study",
            "sim",
            "pwsh",
            "completions",
            "manual",
            "node run",
            "node join",
            "node backup",
            "node restore",
            "restype new",
            "restype link",
        ],
    ),
    (LIBRARY, &["control", "resource maintenance", "restype register", "restype reload"]),
    (LAB, &["disk add", "lab add-disk", "lab exec", "lab remove", "lab reset", "lab site"]),
    ("it handles the cluster's credentials", &["token", "rotate-secret"]),
    (
        "it reads or writes registry keys directly",
        &["registry", "resource add-checkpoint", "resource remove-checkpoint"],
    ),
];

/// Why words are not a command that changes the cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// A mistake, with the message that a shell shows.
    #[error("{0}")]
    Usage(String),
    #[error(
        "'cluster {command}' cannot be simulated or run from the dashboard, because {reason}; run \
         it in a shell"
    )]
    ShellOnly { command: String, reason: &'static str },
}

impl From<CommandError> for Refusal {
    fn from(error: CommandError) -> Refusal {
        Refusal::new(win32::ERROR_INVALID_PARAMETER, error.to_string())
    }
}

#[derive(Parser)]
#[command(
    name = "cluster",
    no_binary_name = true,
    disable_help_subcommand = true,
    disable_help_flag = true
)]
struct Line {
    #[command(subcommand)]
    noun: Noun,
    #[arg(
        long,
        value_name = "SECONDS",
        global = true,
        num_args = 0..=1,
        default_missing_value = "60",
        value_parser = parse_wait_seconds
    )]
    wait: Option<u32>,
}

#[derive(Subcommand)]
enum Noun {
    #[command(subcommand)]
    Node(Verb<NodeChange>),
    #[command(subcommand, alias = "role")]
    Group(DependentVerb<GroupChange>),
    #[command(subcommand, alias = "res")]
    Resource(Verb<ResourceChange>),
    #[command(subcommand, alias = "resourcetype")]
    Restype(Verb<TypeChange>),
    #[command(subcommand, alias = "groupset")]
    GroupSet(DependentVerb<GroupSetChange>),
    #[command(subcommand, alias = "affinityrule")]
    AffinityRule(Verb<AffinityRuleChange>),
    #[command(subcommand, alias = "net")]
    Network(Verb<NetworkChange>),
    #[command(subcommand, alias = "netinterface")]
    Interface(ObjectChange),
    #[command(subcommand)]
    Disk(DiskChange),
    #[command(subcommand)]
    Quorum(QuorumVerb),
    #[command(subcommand)]
    Lab(LabChange),
    Properties(Assignments),
    Params(Assignments),
    Rename {
        new_name: String,
    },
    Start,
    Stop,
    UpdateFunctionalLevel,
}

/// A noun's own verbs, and those of every object.
#[derive(Subcommand)]
enum Verb<T: Subcommand> {
    #[command(flatten)]
    Own(T),
    #[command(flatten)]
    Object(ObjectChange),
}

/// The same for a noun that has dependencies.
#[derive(Subcommand)]
enum DependentVerb<T: Subcommand> {
    #[command(flatten)]
    Other(Verb<T>),
    #[command(flatten)]
    Dependency(DependencyVerb),
}

#[derive(Subcommand)]
enum QuorumVerb {
    Set(Box<SetQuorum>),
}

impl CommandLine {
    /// Reads the arguments of the program `cluster`, without its name.
    ///
    /// # Errors
    /// [`CommandError`].
    pub fn parse(words: &[String]) -> Result<CommandLine, CommandError> {
        let Line { noun, wait } =
            Line::try_parse_from(words).map_err(|error| explain(&error, words))?;
        let command = noun.into_command();

        if let Some(reason) = why_shell_only(&command) {
            // The options are left out, because they may include an access key.
            let command: Vec<&str> = words
                .iter()
                .map(String::as_str)
                .take_while(|word| !word.starts_with('-'))
                .collect();
            return Err(CommandError::ShellOnly { command: command.join(" "), reason });
        }

        let checked = match &command {
            AdminCommand::SetQuorum(options) => options.check(),
            AdminCommand::Resource(ResourceChange::Fault(options)) => {
                options.to_request().map(drop)
            }
            _ => Ok(()),
        };
        checked.map_err(|usage| CommandError::Usage(usage.to_owned()))?;

        Ok(CommandLine { command, wait })
    }
}

/// The commands that [`CommandLine::parse`] reads.
#[must_use]
pub fn grammar() -> clap::Command {
    Line::command()
}

/// Reads the value of `--wait`.
///
/// # Errors
/// It is neither a number nor `done`.
pub fn parse_wait_seconds(text: &str) -> Result<u32, &'static str> {
    if text == "done" {
        return Ok(WAIT_FOREVER);
    }
    text.parse().map_err(|_| "expected a number of seconds, or done")
}

/// A question such as "did you mean `cluster node drain`?", if the words have a verb with the wrong
/// noun or without one.
#[must_use]
pub fn suggest_other_noun(grammar: &clap::Command, words: &[String]) -> Option<String> {
    const MAX_SUGGESTIONS: usize = 3;

    let verb = match grammar.find_subcommand(words.first()?) {
        Some(noun) => words
            .get(1)
            .filter(|verb| noun.has_subcommands() && noun.find_subcommand(verb).is_none())?,
        None => words.first()?,
    };

    let nouns = grammar
        .get_subcommands()
        .filter(|noun| !noun.is_hide_set() && noun.find_subcommand(verb).is_some());
    let commands: Vec<String> = nouns
        .take(MAX_SUGGESTIONS)
        .map(|noun| format!("`cluster {} {verb}`", noun.get_name()))
        .collect();
    (!commands.is_empty()).then(|| format!("did you mean {}?", commands.join(" or ")))
}

impl Noun {
    fn into_command(self) -> AdminCommand {
        let of_cluster = |change| AdminCommand::Object(Kind::Cluster, change);
        let name = String::new();
        match self {
            Noun::Node(verb) => verb.into_command(Kind::Node, AdminCommand::Node),
            Noun::Group(verb) => verb.into_command(Kind::Group, AdminCommand::Group),
            Noun::Resource(verb) => verb.into_command(Kind::Resource, AdminCommand::Resource),
            Noun::Restype(verb) => verb.into_command(Kind::ResourceType, AdminCommand::Restype),
            Noun::GroupSet(verb) => verb.into_command(Kind::GroupSet, AdminCommand::GroupSet),
            Noun::AffinityRule(verb) => {
                verb.into_command(Kind::AffinityRule, AdminCommand::AffinityRule)
            }
            Noun::Network(verb) => verb.into_command(Kind::Network, AdminCommand::Network),
            Noun::Interface(change) => AdminCommand::Object(Kind::NetInterface, change),
            Noun::Disk(change) => AdminCommand::Disk(change),
            Noun::Quorum(QuorumVerb::Set(options)) => AdminCommand::SetQuorum(options),
            Noun::Lab(change) => AdminCommand::Lab(change),
            Noun::Properties(Assignments { values }) => {
                of_cluster(ObjectChange::Properties(Assign { name, values }))
            }
            Noun::Params(Assignments { values }) => {
                of_cluster(ObjectChange::Params(Assign { name, values }))
            }
            Noun::Rename { new_name } => of_cluster(ObjectChange::Rename { name, new_name }),
            Noun::Start => AdminCommand::StartCluster,
            Noun::Stop => AdminCommand::StopCluster,
            Noun::UpdateFunctionalLevel => AdminCommand::UpdateFunctionalLevel,
        }
    }
}

impl<T: Subcommand> Verb<T> {
    fn into_command(self, kind: Kind, own: fn(T) -> AdminCommand) -> AdminCommand {
        match self {
            Verb::Own(change) => own(change),
            Verb::Object(change) => AdminCommand::Object(kind, change),
        }
    }
}

impl<T: Subcommand> DependentVerb<T> {
    fn into_command(self, kind: Kind, own: fn(T) -> AdminCommand) -> AdminCommand {
        match self {
            DependentVerb::Other(verb) => verb.into_command(kind, own),
            DependentVerb::Dependency(verb) => AdminCommand::Dependency(kind, verb),
        }
    }
}

/// Why this form of a command can run only in a shell; `None` if it can run anywhere.
fn why_shell_only(command: &AdminCommand) -> Option<&'static str> {
    use CallableEntryPoint::{IsAlive, LooksAlive};
    match command {
        AdminCommand::Object(
            _,
            ObjectChange::Properties(assign) | ObjectChange::Params(assign),
        ) if is_query(&assign.values) => Some(QUERY),
        AdminCommand::Group(GroupChange::Owners { nodes, clear: false, .. })
            if nodes.is_empty() =>
        {
            Some(QUERY)
        }
        AdminCommand::Network(NetworkChange::Priority { networks }) if networks.is_empty() => {
            Some(QUERY)
        }
        AdminCommand::Dependency(_, DependencyVerb::Depend { expression: None, .. })
        | AdminCommand::Resource(ResourceChange::Depend { expression: None, .. })
        | AdminCommand::Resource(ResourceChange::Fault(InjectFault {
            fault: None,
            clear: false,
            ..
        })) => Some(QUERY),
        AdminCommand::Resource(ResourceChange::Call {
            entry_point: LooksAlive | IsAlive, ..
        }) => Some(LIBRARY),
        AdminCommand::SetQuorum(options) if options.cloud_witness => {
            Some("--cloud-witness needs a storage account")
        }
        AdminCommand::Node(NodeChange::Start(start)) if start.folder.dir.is_some() => {
            Some("--dir names a folder on your computer")
        }
        AdminCommand::Lab(LabChange::Start { rebuild: true, .. }) => {
            Some("--rebuild replaces files in the node's folder")
        }
        AdminCommand::Lab(LabChange::Add { subnets, .. }) if !subnets.is_empty() => {
            Some("--subnet changes the lab's networks")
        }
        _ => None,
    }
}

/// Turns clap's error into one line, unless there is a better explanation.
fn explain(error: &clap::Error, words: &[String]) -> CommandError {
    let grammar = grammar();
    if error.kind() == ErrorKind::InvalidSubcommand {
        if let Some(refusal) = find_shell_only(&grammar, words) {
            return refusal;
        }
        if let Some(suggestion) = suggest_other_noun(&grammar, words) {
            return CommandError::Usage(format!("unknown command; {suggestion}"));
        }
    }

    if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        let command =
            words.first().and_then(|noun| grammar.find_subcommand(noun)).unwrap_or(&grammar);
        let names: Vec<&str> = command.get_subcommands().map(clap::Command::get_name).collect();
        return CommandError::Usage(format!(
            "the command is incomplete; add one of: {}",
            names.join(", ")
        ));
    }

    let text = error.to_string();
    let paragraphs = text
        .trim_start_matches("error: ")
        .split("\n\n")
        .take_while(|text| !text.starts_with("Usage:"));
    let sentences: Vec<String> =
        paragraphs.map(|text| text.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    CommandError::Usage(sentences.join("; "))
}

fn find_shell_only(grammar: &clap::Command, words: &[String]) -> Option<CommandError> {
    let first = words.first()?;
    let (command, unknown_word) = match grammar.find_subcommand(first) {
        Some(noun) => (format!("{} {}", noun.get_name(), words.get(1)?), words.get(1)?),
        None => (first.clone(), first),
    };

    let is_listed =
        |names: &[&str]| names.iter().any(|name| *name == command || name == unknown_word);
    let (reason, _) = SHELL_ONLY.iter().find(|(_, names)| is_listed(names))?;
    Some(CommandError::ShellOnly { command, reason })
}
