//! The `cluster` command.
//!
//! It is a client of the REST API with no clustering logic: it reads the command line (the current syntax in `args`,
//! that of cluster.exe in `legacy`), asks the cluster that it finds, and prints tables as the FailoverClusters cmdlets
//! do, or the JSON response. Some of its commands are not requests: `demo` and `up` run a lab, `scenario` and `sim` run
//! the simulator, and the hidden ones are the processes that a lab is made of.
#![forbid(unsafe_code)]

pub mod args;
mod assign;
mod client;
mod cluster_exe;
pub mod cmdlets;
mod colour;
mod complete;
mod configuration;
mod debugging;
mod dll_findings;
mod dll_inspect;
mod dll_test;
mod examples;
mod groups;
mod history;
mod lab;
pub mod legacy;
mod log_files;
mod machine;
mod nodes;
mod objects;
mod output;
mod quorum;
mod quorum_explore;
mod registry;
mod reload;
mod repair;
mod resources;
mod restype_new;
mod sample_web;
mod scenario;
mod session;
mod settings;
mod sim;
mod status;
mod stream;
mod terminal;
mod token;
mod trouble;
mod visible;

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;
use std::sync::OnceLock;

use clap::{CommandFactory, Parser};
use cluster_api::rpc::Kind;

use self::args::{Cluster, Command};
use self::session::Session;
use self::trouble::Trouble;
use cluster_doors::api::refused::RefusalBody;

/// Exit code for a command line that cannot be read, as clap has it.
const EXIT_USAGE: u8 = 2;

/// The processes that a lab is made of: not for people, and not in the help.
const HIDDEN: &[&str] = &["service", "monitor", "wine", "guard", "sample-web"];

/// Runs the command line `arguments`, without the program's name.
#[must_use]
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    if let Some(word) = arguments.first().and_then(|w| w.to_str()).filter(|w| HIDDEN.contains(w)) {
        return hidden(word, &arguments);
    }
    let words = match present_syntax(arguments) {
        Ok(words) => words,
        Err(text) => {
            eprintln!("cluster: {text}");
            return ExitCode::from(EXIT_USAGE);
        }
    };
    let line: Vec<OsString> = std::iter::once(OsString::from("cluster")).chain(words).collect();
    let cluster = match Cluster::try_parse_from(&line) {
        Ok(cluster) => cluster,
        Err(error) => examples::with_help(error, &line).exit(),
    };
    run(cluster)
}

/// The argument list in the present syntax, whichever it came in.
fn present_syntax(arguments: Vec<OsString>) -> Result<Vec<OsString>, String> {
    // The old syntax is text; what is not text was not meant to be it.
    let texts: Option<Vec<String>> = arguments.iter().map(|a| a.to_str().map(str::to_owned)).collect();
    match texts.and_then(|texts| legacy::translate(&texts, verbs_of)) {
        Some(translated) => {
            let translated = translated?;
            let is_old = translated.is_old.then(|| "--as-cluster-exe".to_owned());
            Ok(is_old.into_iter().chain(translated.words).map(OsString::from).collect())
        }
        None => Ok(legacy::cmdlet_switches(arguments)),
    }
}

/// The verbs of a noun, for telling the two syntaxes apart; the nouns for "".
fn verbs_of(noun: &str) -> Vec<String> {
    static GRAMMAR: OnceLock<clap::Command> = OnceLock::new();
    let command = GRAMMAR.get_or_init(Cluster::command);
    if noun.is_empty() {
        return command
            .get_subcommands()
            .flat_map(|c| c.get_all_aliases().chain([c.get_name()]))
            .map(str::to_owned)
            .collect();
    }
    let names = |c: &clap::Command| c.get_all_aliases().chain([c.get_name()]).map(str::to_owned).collect::<Vec<_>>();
    let noun = command.get_subcommands().find(|c| names(c).iter().any(|n| n == noun));
    noun.into_iter().flat_map(clap::Command::get_subcommands).flat_map(names).collect()
}

fn hidden(word: &str, arguments: &[OsString]) -> ExitCode {
    cluster_node::umask::give_back();
    let rest = arguments.iter().skip(1).cloned();
    match word {
        "service" => {
            // `service run ...` and `service ...` are the same.
            let is_run = arguments.get(1).is_some_and(|w| w == "run");
            cluster_doors::service::main(rest.skip(usize::from(is_run)))
        }
        "monitor" => resmon::main(rest),
        "wine" => cluster_node::wine::launch::main(rest),
        "guard" => resmon::main(arguments.iter().cloned()),
        _ => sample_web::main(rest),
    }
}

fn run(cluster: Cluster) -> ExitCode {
    let Cluster { common, command } = cluster;
    match command {
        Command::Completions { shell } => {
            let script = complete::script(shell);
            report(std::io::stdout().write_all(script.as_bytes()).map_err(|_| Trouble::NobodyReads), common.json)
        }
        Command::Manual { dir } => {
            let written = clap_mangen::generate_to(examples::grammar(), &dir);
            let written = written.map_err(|error| Trouble::File { path: dir, why: error.to_string() });
            report(written, common.json)
        }
        Command::Restype(args::Restype::New(options)) => {
            exit(restype_new::run(&options, common.json, &mut std::io::stdout().lock()), common.json)
        }
        Command::Node(args::Node::Run(given)) => report(machine::run(&given), common.json),
        Command::Node(args::Node::Join(given)) => report(machine::join(&given), common.json),
        Command::Node(args::Node::Token(given)) => {
            report(machine::token(&given, common.json, &mut std::io::stdout().lock()), common.json)
        }
        Command::Dll(args::Dll::Inspect(options)) => {
            exit(dll_inspect::run(&options, common.json, &mut std::io::stdout().lock()), common.json)
        }
        Command::Dll(args::Dll::Test(options)) => {
            let (mut out, mut aside) = (std::io::stdout().lock(), std::io::stderr());
            exit(dll_test::run(&options, common.json, &mut out, &mut aside), common.json)
        }
        Command::Exe(args::Exe::Help { noun }) => {
            let text = legacy::help(noun.as_deref().unwrap_or_default());
            report(std::io::stdout().write_all(text.as_bytes()).map_err(|_| Trouble::NobodyReads), common.json)
        }
        Command::Repair(options) => {
            exit(repair::run(&options, common.json, &mut std::io::stdout().lock()), common.json)
        }
        Command::Demo(demo) => lab::demo(&demo),
        Command::Up(up) => lab::up(&up),
        Command::Scenario(verb) => exit(scenario::run(&verb, common.json, &mut std::io::stdout().lock()), common.json),
        Command::Sim(options) => {
            let (mut out, mut aside) = (std::io::stdout().lock(), std::io::stderr());
            exit(sim::run(&options, common.json, &mut out, &mut aside), common.json)
        }
        Command::Import(given) if given.output.is_some() || given.history.is_some() || given.html.is_some() => {
            exit(configuration::import_to_file(&given, common.json, &mut std::io::stdout().lock()), common.json)
        }
        Command::Quorum(args::Quorum::Explore(options)) => {
            exit(quorum_explore::run(&options, common.json, &mut std::io::stdout().lock()), common.json)
        }
        command => {
            let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => runtime,
                Err(error) => {
                    eprintln!("cluster: cannot create an event loop: {error}");
                    return ExitCode::FAILURE;
                }
            };
            let session = Session::new(&common, Box::new(std::io::stdout())).map(Session::on_standard_output);
            report(runtime.block_on(async { carry_out(&session?, command).await }), common.json)
        }
    }
}

async fn carry_out(session: &Session, command: Command) -> Result<(), Trouble> {
    session.check_name().await?;
    if session.is_old
        && !session.json
        && let Some(text) = cluster_exe::shown(session, &command).await?
    {
        return session.say(&text);
    }
    match command {
        Command::Status { watch: false } => status::show(session).await,
        Command::Status { watch: true } => status::watch(session).await,
        Command::Node(verb) => nodes::run(session, verb).await,
        Command::Group(verb) => groups::run(session, verb).await,
        Command::Resource(verb) => resources::run(session, verb).await,
        Command::Restype(verb) => settings::restype(session, verb).await,
        Command::GroupSet(verb) => objects::group_set(session, verb).await,
        Command::AffinityRule(verb) => objects::affinity_rule(session, verb).await,
        Command::Network(verb) => objects::network(session, verb).await,
        Command::Interface(verb) => objects::interface(session, verb).await,
        Command::Quorum(args::Quorum::Show) => quorum::show(session).await,
        Command::Quorum(args::Quorum::Set(given)) => quorum::set(session, given).await,
        Command::Quorum(args::Quorum::Explain(given)) => quorum::explain(session, &given).await,
        Command::Names => settings::names(session).await,
        Command::Properties(given) => objects::properties(session, Kind::Cluster, "", &given.values).await,
        Command::Params(given) => objects::parameters(session, Kind::Cluster, "cluster", &given.values).await,
        Command::Control { code, input } => objects::control(session, Kind::Cluster, "", &code, input.as_deref()).await,
        Command::Rename { new_name } => {
            let verb = args::Each::Rename { name: String::new(), new_name };
            objects::each(session, Kind::Cluster, verb).await
        }
        Command::Registry(verb) => registry::run(session, verb).await,
        Command::Export(given) => configuration::export(session, &given).await,
        Command::Apply(given) => configuration::apply(session, &given).await,
        Command::Import(given) => configuration::import(session, &given).await,
        Command::Log(log) => history::log(session, &log).await,
        Command::Events(events) => history::events(session, &events).await,
        Command::Lab(verb) => lab::run(session, verb).await,
        Command::Dashboard => token::dashboard(session).await,
        Command::Token { verb } => token::run(session, verb).await,
        Command::Stop => lab::stop_cluster(session).await,
        Command::UpdateFunctionalLevel { what_if } => settings::update_level(session, what_if).await,
        Command::RotateSecret { leave_out } => token::rotate_secret(session, leave_out).await,
        Command::Start => lab::start_cluster(session).await,
        Command::Quorum(args::Quorum::Explore(_)) => Ok(()),
        Command::Dll(args::Dll::Findings) => dll_findings::findings(session).await,
        Command::Dll(args::Dll::Guard(given)) => dll_findings::guard(session, &given).await,
        Command::Dll(args::Dll::Inspect(_) | args::Dll::Test(_)) => Ok(()),
        Command::Complete { words } => complete::run(session, &words).await,
        Command::Exe(verb) => cluster_exe::run(session, &verb).await,
        Command::Demo(_)
        | Command::Up(_)
        | Command::Repair(_)
        | Command::Scenario(_)
        | Command::Sim(_)
        | Command::Completions { .. }
        | Command::Manual { .. } => Ok(()),
    }
}

/// The exit code of what has one of its own.
fn exit(result: Result<u8, Trouble>, is_json: bool) -> ExitCode {
    match result {
        Ok(code) => ExitCode::from(code),
        Err(trouble) => report(Err(trouble), is_json),
    }
}

/// Tells what went wrong, and turns it into the exit code. Whoever asked for JSON gets a refusal as JSON as well.
fn report(result: Result<(), Trouble>, is_json: bool) -> ExitCode {
    match result {
        Ok(()) | Err(Trouble::NobodyReads) => ExitCode::SUCCESS,
        Err(Trouble::Refused(error)) if is_json => {
            let exit_code = Trouble::Refused(error.clone()).exit_code();
            eprintln!("{}", visible::text(&serde_json::to_string(&RefusalBody { error }).unwrap_or_default()));
            ExitCode::from(exit_code)
        }
        Err(Trouble::Unknown { error, .. }) if is_json => {
            eprintln!("{}", serde_json::to_string(&RefusalBody { error }).unwrap_or_default());
            ExitCode::from(trouble::EXIT_UNKNOWN)
        }
        Err(trouble) => {
            eprintln!("cluster: {}", visible::text(&trouble.to_string()));
            ExitCode::from(trouble.exit_code())
        }
    }
}

#[cfg(test)]
mod cluster_exe_tests;
#[cfg(test)]
mod commands_tests;
#[cfg(test)]
mod configuration_tests;
#[cfg(test)]
mod parity_tests;
#[cfg(test)]
mod registry_tests;
#[cfg(test)]
mod simulator_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod ways_in_tests;
