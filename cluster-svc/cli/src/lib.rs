//! The `cluster` command.
//!
//! Most commands are clients of the REST API, with no clustering logic. They find a cluster, send a
//! request, and print the response as JSON or as tables like those of the FailoverClusters cmdlets.
//! `args` defines the command line, and `cluster_exe_syntax` translates the older syntax of
//! cluster.exe into it.
//!
//! Other commands need no cluster: `demo` and `up` run a lab (a cluster on one machine), `scenario`
//! and `sim` run the simulator, and hidden subcommands run the processes of a lab.
#![forbid(unsafe_code)]

mod arbitration;
pub mod args;
pub mod cluster_exe_syntax;
mod commands;
mod dll;
mod error;
mod generated_files;
mod help_examples;
mod help_glossary;
mod help_options;
mod help_sections;
mod lab_choice;
mod loader;
mod output;
pub mod powershell_cmdlets;
mod sample_ledger;
mod sample_web_server;
mod scenario;
mod session;
mod sim;
mod study;

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;
use std::sync::OnceLock;

use anyhow::{Context, Result};
use clap::{CommandFactory, Parser};
use wolfden_api::lookalikes;
use wolfden_api::rpc::Kind;
use wolfden_client::{discovery, resolver, rest};
use wolfden_view::RefusalBody;
use wolfden_view::lab::EndRequest;

use self::args::{Cluster, Command, Common};
use self::commands::start_machines::LocalNode;
use self::commands::{lab_lifecycle, validate};
use self::error::{CliError, EXIT_USAGE, PathContext, error_text, exit_code, output_closed};
use self::session::Session;

/// Internal subcommands that run the processes of a lab. They are not listed in the help.
const INTERNAL_COMMANDS: &[&str] =
    &["service", "monitor", "wine", "guard", "watchdog", "machine", "sample-ledger", "sample-web"];

/// Runs the command line `arguments`, without the program's name.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    if let Some(name) =
        arguments.first().and_then(|w| w.to_str()).filter(|w| INTERNAL_COMMANDS.contains(w))
    {
        return run_internal_command(name, &arguments);
    }
    if arguments.is_empty() {
        eprint!("{}", help_sections::overview());
        return ExitCode::from(EXIT_USAGE);
    }

    let translated_args = match to_current_syntax(arguments.clone()) {
        Ok(translated_args) => translated_args,
        Err(error) => {
            // An unknown verb looks like the object's name in cluster.exe syntax.
            match help_sections::hint(&arguments) {
                Some(hint) => eprintln!("cluster: unknown command; {hint}"),
                None => {
                    let advice = error::lookalike_in_arguments(&error.to_string());
                    eprintln!("cluster: {}", lookalikes::append(error, advice));
                }
            }
            return ExitCode::from(EXIT_USAGE);
        }
    };

    let argv: Vec<OsString> =
        std::iter::once(OsString::from("cluster")).chain(translated_args).collect();
    let cluster = match Cluster::try_parse_from(&argv) {
        Ok(cluster) => cluster,
        Err(error) if error.kind() == clap::error::ErrorKind::DisplayHelp => {
            // Like clap, ignore a closed pipe.
            let _ = help_examples::add_examples_to_help(error, &argv).print();
            let properties = commands::property_help::for_command_line(&argv).unwrap_or_default();
            let _ = std::io::stdout().write_all(properties.as_bytes());
            return ExitCode::SUCCESS;
        }
        Err(error) => {
            if let Some(advice) = error::lookalike_in_arguments(&error.to_string()) {
                let text = error.to_string();
                let problem = text.lines().next().unwrap_or_default();
                eprintln!("{}", output::escape::escape_text(&format!("{problem}; {advice}")));
                return ExitCode::from(EXIT_USAGE);
            }
            let Some(hint) = help_sections::hint(&argv[1..]) else {
                help_examples::add_examples_to_help(error, &argv).exit()
            };
            eprintln!("cluster: unknown command; {hint}");
            return ExitCode::from(EXIT_USAGE);
        }
    };
    run(cluster)
}

/// Translates the arguments into the current syntax if they are in that of cluster.exe or use
/// cmdlet switches.
fn to_current_syntax(arguments: Vec<OsString>) -> Result<Vec<OsString>> {
    let arguments = help_sections::expand_help_command(arguments);
    // The arguments after `pwsh` and `lab exec` belong to another program, so they are not translated.
    let is_exec = arguments.array_windows().any(|[noun, verb]| noun == "lab" && verb == "exec");
    if is_exec || arguments.first().is_some_and(|word| word == "pwsh") {
        return Ok(arguments);
    }

    // Arguments that are not valid Unicode cannot be cluster.exe syntax.
    let texts: Option<Vec<String>> =
        arguments.iter().map(|a| a.to_str().map(str::to_owned)).collect();
    match texts.and_then(|texts| cluster_exe_syntax::translate(&texts, subcommand_names)) {
        Some(translated) => {
            let translated = translated?;
            let legacy_flag = translated.is_legacy.then(|| "--as-cluster-exe".to_owned());
            Ok(legacy_flag.into_iter().chain(translated.args).map(OsString::from).collect())
        }
        None => Ok(cluster_exe_syntax::translate_cmdlet_switches(arguments)),
    }
}

/// The verbs of `noun`, or all nouns for "". Used to distinguish the current syntax from that of
/// cluster.exe.
fn subcommand_names(noun: &str) -> Vec<String> {
    static GRAMMAR: OnceLock<clap::Command> = OnceLock::new();
    let command = GRAMMAR.get_or_init(Cluster::command);
    let names = |c: &clap::Command| {
        c.get_all_aliases().chain([c.get_name()]).map(str::to_owned).collect::<Vec<_>>()
    };
    if noun.is_empty() {
        return command.get_subcommands().flat_map(names).collect();
    }

    match command.get_subcommands().find(|c| names(c).iter().any(|n| n == noun)) {
        Some(noun) => noun.get_subcommands().flat_map(names).collect(),
        None => Vec::new(),
    }
}

fn run_internal_command(name: &str, arguments: &[OsString]) -> ExitCode {
    resapi::ffi::reset_signals();
    wolfden_node::security::umask::restore_user_umask();
    let rest = arguments.iter().skip(1).cloned();
    match name {
        "service" => {
            // `service run ...` and `service ...` are the same.
            let is_run = arguments.get(1).is_some_and(|w| w == "run");
            wolfden_server::startup::main(rest.skip(if is_run { 1 } else { 0 }))
        }
        "monitor" => resmon::main(rest),
        "wine" => wolfden_node::wine::launch::main(rest),
        "guard" => resmon::main(arguments.iter().cloned()),
        "watchdog" => wolfden_node::watchdog::main(rest),
        "machine" => wolfden_lab::machines::main(&arguments[1..]),
        "sample-ledger" => sample_ledger::main(rest),
        _ => sample_web_server::main(rest),
    }
}

/// Runs a parsed command. The commands listed here need no session, or open one only on demand.
/// All others go through [`send_to_cluster`].
fn run(cluster: Cluster) -> ExitCode {
    let Cluster { mut common, command } = cluster;
    if common.endpoint.as_deref().is_some_and(resolver::is_this_computer) {
        common.endpoint = discovery::configured_endpoint();
    }

    match command {
        Command::Completions { shell } => {
            let script = commands::completions::script(shell);
            finish(
                std::io::stdout().write_all(script.as_bytes()).map_err(output_closed),
                common.json,
            )
        }
        Command::Pwsh(options) => {
            finish(commands::pwsh::run(&options, common.endpoint.as_deref()), common.json)
        }
        Command::Manual { dir } => {
            let written = clap_mangen::generate_to(help_examples::grammar(), &dir);
            finish(written.with_path(&dir), common.json)
        }
        Command::Restype(args::Restype::New(options)) => finish_with_code(
            commands::resource_types::new_project::run(
                &options,
                common.json,
                &mut std::io::stdout().lock(),
            ),
            common.json,
        ),
        Command::Restype(args::Restype::Link { project, copy }) => finish(
            commands::resource_types::new_project::link(
                &project,
                copy,
                common.json,
                &mut std::io::stdout().lock(),
            ),
            common.json,
        ),
        Command::Node(args::Node::Run(options)) => {
            finish(commands::node_run_and_join::run(&options), common.json)
        }
        Command::Node(args::Node::Join(options)) => {
            finish(commands::node_run_and_join::join(&options), common.json)
        }
        Command::Node(args::Node::Token(options)) => finish(
            commands::node_run_and_join::token(
                &options,
                common.json,
                &mut std::io::stdout().lock(),
            ),
            common.json,
        ),
        Command::Node(args::Node::Backup(options)) => finish(
            commands::node_run_and_join::back_up(
                &options,
                common.json,
                &mut std::io::stdout().lock(),
            ),
            common.json,
        ),
        Command::Node(args::Node::Restore(options)) => {
            finish(commands::node_run_and_join::restore(&options), common.json)
        }
        Command::Dll(args::Dll::Build(options)) => finish(
            dll::build::run(&options, common.json, &mut std::io::stdout().lock()),
            common.json,
        ),
        Command::Dll(args::Dll::Inspect(options)) => finish_with_code(
            dll::inspect::run(&options, common.json, &mut std::io::stdout().lock()),
            common.json,
        ),
        Command::Dll(args::Dll::Test(options)) => {
            let mut out = |text: &str| output::write_text(&mut std::io::stdout(), text);
            let mut err = |text: &str| output::write_text(&mut std::io::stderr(), text);
            let result = error::refuse_overwriting_with_report(&[&options.junit])
                .and_then(|()| wolfden_verifier::run(&options, common.json, &mut out, &mut err));
            finish_with_code(result, common.json)
        }
        Command::Exe(args::Exe::Help { noun }) => {
            let text = cluster_exe_syntax::help(noun.as_deref().unwrap_or_default());
            finish(std::io::stdout().write_all(text.as_bytes()).map_err(output_closed), common.json)
        }
        Command::Repair(options) => finish_with_code(
            commands::repair::run(&options, common.json, &mut std::io::stdout().lock()),
            common.json,
        ),
        Command::Registry(args::Registry::Export { path, output, dir: Some(dir) }) => {
            let mut out = std::io::stdout().lock();
            let mut err = std::io::stderr();
            finish(
                commands::registry::export_from_dir(
                    &dir,
                    &path,
                    output.as_deref(),
                    &mut out,
                    &mut err,
                ),
                common.json,
            )
        }
        Command::Witness(args::Witness::Serve { dir, listen }) => {
            finish(commands::quorum::cloud_witness::serve(&dir, listen, common.json), common.json)
        }
        Command::Demo(demo) => lab_lifecycle::demo(demo, &common)
            .unwrap_or_else(|error| finish(Err(error), common.json)),
        Command::Up(up) => {
            lab_lifecycle::up(up, &common).unwrap_or_else(|error| finish(Err(error), common.json))
        }
        Command::Lab(args::Lab::List) => {
            finish(lab_lifecycle::list(common.json, &mut std::io::stdout().lock()), common.json)
        }
        Command::Arbitration(args::Arbitration::Test(options)) => finish_with_code(
            arbitration::run(&options, common.json, &mut std::io::stdout().lock()),
            common.json,
        ),
        Command::Scenario(verb) => finish_with_code(
            scenario::run(&verb, common.json, &mut std::io::stdout().lock()),
            common.json,
        ),
        Command::Sim(options) => {
            let mut out = std::io::stdout().lock();
            let mut err = std::io::stderr();
            finish_with_code(sim::run(&options, common.json, &mut out, &mut err), common.json)
        }
        Command::Import(options)
            if options.output.is_some() || options.history.is_some() || options.html.is_some() =>
        {
            finish_with_code(
                commands::configuration::import_to_file(
                    &options,
                    common.json,
                    &mut std::io::stdout().lock(),
                ),
                common.json,
            )
        }
        Command::Validate(options) => {
            finish(validate::run(&common, &options, &mut std::io::stdout().lock()), common.json)
        }
        Command::WhatIf(options) => {
            finish(commands::what_if::run(&common, &options, &mut std::io::stdout()), common.json)
        }
        Command::Study(options) => finish_with_code(
            study::run(&common, &options, &mut std::io::stdout().lock()),
            common.json,
        ),
        command => finish(block_on(send_to_cluster(&common, command)), common.json),
    }
}

fn block_on<T>(task: impl Future<Output = Result<T>>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.context("cannot create an event loop")?.block_on(task)
}

/// Sends requests for a command that otherwise needs no event loop.
fn query_cluster<T>(common: &Common, query: impl AsyncFnOnce(&Session) -> Result<T>) -> Result<T> {
    block_on(with_session(common, query))
}

/// Runs a command that talks to a cluster. On a member machine, the start commands work without the
/// REST API.
async fn send_to_cluster(common: &Common, command: Command) -> Result<()> {
    if let Command::Down { dir, delete, keep_disks } = &command {
        let request = EndRequest { delete: *delete, keep_disks: *keep_disks };
        return lab_lifecycle::down(common, dir.as_deref(), request).await;
    }
    if matches!(command, Command::Lab(args::Lab::Client { .. })) && common.endpoint.is_none() {
        lab_choice::refuse_project_without_lab()?;
    }
    if let Command::Apply(options) = &command
        && common.endpoint.is_none()
    {
        return commands::configuration::apply_to_default(common, options).await;
    }

    if let Command::Start(folder) = &command
        && let Some(node) = LocalNode::find(common, folder)?
    {
        return node.start_cluster(common).await;
    }
    if let Command::Node(args::Node::Change(args::NodeChange::Start(start))) = &command
        && let Some(node) = LocalNode::find(common, &start.folder)?
    {
        return node.start_node(common, start).await;
    }

    with_session(common, async |session| execute(session, command).await).await
}

/// Runs `task` with a session. On a member of a multi-machine cluster, the session uses the local
/// node by default, and the error for a node that does not respond explains how to start it.
async fn with_session<T>(
    common: &Common,
    task: impl AsyncFnOnce(&Session) -> Result<T>,
) -> Result<T> {
    let Ok(Some(node)) = LocalNode::find(common, &args::Folder::default()) else {
        return task(&Session::new(common, Box::new(std::io::stdout()))?.on_standard_output())
            .await;
    };
    match task(&node.session(common)?.on_standard_output()).await {
        Err(error) if error::is_no_response(&error) => {
            Err(anyhow::Error::msg(node.not_running_text()))
        }
        result => result,
    }
}

/// Dispatches a command that needs a cluster to its handler. A query in cluster.exe syntax is
/// printed in cluster.exe's output format if it has one, unless `--json` is given.
async fn execute(session: &Session, command: Command) -> Result<()> {
    if session.is_legacy
        && !session.json
        && let Some(text) =
            cluster_exe_syntax::output_format::render_query(session, &command).await?
    {
        return session.print_text(&text);
    }

    match command {
        Command::Status { watch: false } => commands::status::show(session).await,
        Command::Status { watch: true } => commands::status_watch::watch(session).await,
        Command::Node(verb) => commands::nodes::run(session, verb).await,
        Command::Group(verb) => commands::groups::run(session, verb).await,
        Command::Resource(verb) => commands::resources::run(session, verb).await,
        Command::Restype(verb) => commands::resource_types::run(session, verb).await,
        Command::GroupSet(verb) => commands::objects::group_set(session, verb).await,
        Command::AffinityRule(verb) => commands::objects::affinity_rule(session, verb).await,
        Command::Network(verb) => commands::objects::network(session, verb).await,
        Command::Interface(verb) => commands::objects::interface(session, verb).await,
        Command::Quorum(args::Quorum::Show) => commands::quorum::show(session).await,
        Command::Quorum(args::Quorum::Set(options)) => {
            commands::quorum::set(session, options).await
        }
        Command::Quorum(args::Quorum::Explain) => commands::quorum::explain(session).await,
        Command::Names => commands::cluster_wide::list_network_names(session).await,
        Command::Properties(options) => {
            commands::objects::properties(session, Kind::Cluster, "", &options.values).await
        }
        Command::Params(options) => {
            commands::objects::parameters(session, Kind::Cluster, "cluster", &options.values).await
        }
        Command::Control { code, input } => {
            commands::objects::control(session, Kind::Cluster, "", &code, input.as_deref()).await
        }
        Command::Rename { new_name } => {
            let verb = args::CommonVerb::Change(args::ObjectChange::Rename {
                name: String::new(),
                new_name,
            });
            commands::objects::run_common_verb(session, Kind::Cluster, verb).await
        }
        Command::Registry(verb) => commands::registry::run(session, verb).await,
        Command::Export(options) => commands::configuration::export(session, &options).await,
        Command::Apply(options) => commands::configuration::apply(session, &options).await,
        Command::Import(options) => commands::configuration::import(session, &options).await,
        Command::Log(log) => commands::log::run(session, &log).await,
        Command::Events(events) => commands::events::run(session, &events).await,
        Command::Lab(verb) => commands::lab::run(session, verb).await,
        Command::Down { delete, keep_disks, .. } => {
            lab_lifecycle::stop(session, EndRequest { delete, keep_disks }).await
        }
        Command::Disk(verb) => commands::disks::run(session, verb).await,
        Command::Dashboard => commands::token::dashboard(session).await,
        Command::Token { curl, verb } => commands::token::run(session, curl, verb).await,
        Command::Stop => commands::lab::stop_cluster(session).await,
        Command::UpdateFunctionalLevel => {
            commands::cluster_wide::update_functional_level(session).await
        }
        Command::RotateSecret { leave_out } => {
            commands::token::rotate_secret(session, leave_out).await
        }
        Command::Start(_) => commands::lab::start_cluster(session).await,
        Command::Dll(args::Dll::Findings) => dll::findings::findings(session).await,
        Command::Dll(args::Dll::Verifier(options)) => {
            dll::findings::verifier(session, &options).await
        }
        Command::Dll(args::Dll::Guard(options)) => dll::findings::guard(session, &options).await,
        Command::Dll(args::Dll::Build(_) | args::Dll::Inspect(_) | args::Dll::Test(_)) => Ok(()),
        Command::Complete { words: args_before_cursor } => {
            commands::completions::run(session, &args_before_cursor).await
        }
        Command::Exe(verb) => cluster_exe_syntax::output_format::run(session, &verb).await,
        // Handled in `run`, before cluster discovery.
        Command::Demo(_)
        | Command::Up(_)
        | Command::Witness(_)
        | Command::Repair(_)
        | Command::Arbitration(_)
        | Command::Scenario(_)
        | Command::Sim(_)
        | Command::Study(_)
        | Command::Validate(_)
        | Command::WhatIf(_)
        | Command::Pwsh(_)
        | Command::Completions { .. }
        | Command::Manual { .. } => Ok(()),
    }
}

/// The exit code of a command that chooses its own code on success.
fn finish_with_code(result: Result<u8>, is_json: bool) -> ExitCode {
    match result {
        Ok(code) => ExitCode::from(code),
        Err(error) => finish(Err(error), is_json),
    }
}

/// Prints the error, if any, and returns the exit code. With `--json`, an error of the cluster is
/// printed as JSON.
fn finish(result: Result<()>, is_json: bool) -> ExitCode {
    let Err(error) = result else { return ExitCode::SUCCESS };
    if matches!(error.downcast_ref(), Some(CliError::OutputClosed)) {
        return ExitCode::SUCCESS;
    }

    let view = match error.downcast_ref() {
        Some(rest::Error::Refused(error) | rest::Error::OutcomeUnknown { error, .. }) => {
            Some(error.clone())
        }
        Some(rest::Error::Interrupted { error, .. }) => Some(error.to_unknown_outcome()),
        Some(_) | None => None,
    };
    let text = match view {
        Some(error) if is_json => serde_json::to_string(&RefusalBody { error }).unwrap_or_default(),
        _ => {
            let text = format!("cluster: {}", error_text(&error));
            lookalikes::append(&text, error::lookalike_in_arguments(&text))
        }
    };
    eprintln!("{}", output::escape::escape_text(&text));
    ExitCode::from(exit_code(&error))
}

#[cfg(test)]
mod interface_coverage_tests;
#[cfg(test)]
mod parity_page_tests;
#[cfg(test)]
mod simulator_tests;
