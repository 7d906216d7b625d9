//! Hides each global option on the help pages of the commands that do not use it.
//!
//! The options stay global for parsing, so that an alias such as `cluster --cluster LAB` works with
//! every command.

use clap::{Arg, Command};

/// Commands that do not connect to a cluster. In all these lists, a command includes its
/// subcommands.
const OFFLINE: &[&str] = &[
    "demo",
    "up",
    "scenario",
    "sim",
    "arbitration",
    "witness",
    "repair",
    "completions",
    "manual",
    "lab list",
    "study merge",
    "restype new",
    "restype link",
    "dll build",
    "dll inspect",
    "dll test",
    "node run",
    "node join",
    "node token",
    "node backup",
    "node restore",
];
const WITHOUT_JSON: &[&str] = &["completions", "manual", "pwsh"];
/// Commands that start something that `--wait` can wait for.
const WAITING: &[&str] = &[
    "apply",
    "import",
    "down",
    "start",
    "stop",
    "lab",
    "quorum set",
    "disk",
    "node pause",
    "node drain",
    "node resume",
    "node start",
    "node stop",
    "node evict",
    "group online",
    "group offline",
    "group move",
    "group cancel",
    "group delete",
    "resource online",
    "resource offline",
    "resource fail",
    "resource restart",
    "resource call",
    "resource delete",
    "resource move-group",
];
/// Verbs that only read, even below a command in [`WAITING`].
const READING_VERBS: &[&str] = &["list", "show", "client"];
/// The last words of the commands that display the cluster's state, which may be stale without
/// `--consistent`.
const STATE_QUERIES: &[&str] = &[
    "status",
    "names",
    "export",
    "list",
    "show",
    "get",
    "explain",
    "properties",
    "params",
    "owners",
    "placement",
    "checkpoints",
];
/// Places the global options after a command's own options and before `--help`.
const DISPLAY_ORDER: usize = 900;

pub(super) fn hide_unused_options(grammar: Command) -> Command {
    let options: Vec<Arg> = grammar
        .get_arguments()
        .filter(|option| option.is_global_set() && !option.is_hide_set())
        .cloned()
        .collect();
    grammar.mut_subcommands(|command| with_options(command, &[], &options))
}

/// Gives a command its own copy of each global option, which clap then uses instead of the
/// inherited one.
fn with_options(command: Command, parent: &[&str], options: &[Arg]) -> Command {
    let name = command.get_name().to_owned();
    let path = [parent, &[&name]].concat();
    let copies = options.iter().map(|option| {
        let is_used = is_used_by(option.get_id().as_str(), &path);
        option.clone().hide(!is_used).display_order(DISPLAY_ORDER)
    });
    command.args(copies).mut_subcommands(|verb| with_options(verb, &path, options))
}

fn is_used_by(option: &str, path: &[&str]) -> bool {
    let is_in = |commands: &[&str]| {
        commands.iter().any(|command| path.starts_with(&command.split(' ').collect::<Vec<_>>()))
    };
    let ends_in = |verbs: &[&str]| path.last().is_some_and(|verb| verbs.contains(verb));
    match option {
        "json" => !is_in(WITHOUT_JSON),
        "wait" => is_in(WAITING) && !ends_in(READING_VERBS),
        "consistent" => ends_in(STATE_QUERIES) && path[0] != "lab",
        _endpoint => !is_in(OFFLINE),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed_options(command: &str) -> Vec<&'static str> {
        let line = format!("cluster {command} -h");
        let help = crate::help_examples::grammar()
            .try_get_matches_from(line.split(' '))
            .expect_err("help is an error");
        assert_eq!(help.kind(), clap::error::ErrorKind::DisplayHelp, "{help}");
        let page = help.to_string();
        ["--cluster", "--consistent", "--json", "--wait"]
            .into_iter()
            .filter(|option| page.contains(&format!("\n      {option} ")))
            .collect()
    }

    #[test]
    fn command_lists_only_the_options_that_it_uses() {
        assert!(listed_options("completions").is_empty());
        assert_eq!(listed_options("demo"), ["--json"]);
        assert_eq!(listed_options("group list"), ["--cluster", "--consistent", "--json"]);
        assert_eq!(listed_options("group move"), ["--cluster", "--json", "--wait"]);
        assert_eq!(listed_options("node drain"), ["--cluster", "--json", "--wait"]);
    }

    #[test]
    fn every_listed_command_exists() {
        for command in [OFFLINE, WITHOUT_JSON, WAITING].concat() {
            listed_options(command);
        }
    }
}
