//! The top-level help page, with its commands in sections.

use std::ffi::OsString;

use clap::{Command, CommandFactory};
use wolfden_view::admin_command::suggest_other_noun;

/// Each heading with its commands, in the order in which a newcomer needs them.
const SECTIONS: &[(&str, &[&str])] = &[
    ("Run a lab on this computer", &["demo", "dashboard", "lab", "up", "down"]),
    ("Monitor and diagnose", &["status", "events", "log", "names", "validate", "what-if"]),
    (
        "Manage cluster objects",
        &[
            "group",
            "resource",
            "node",
            "quorum",
            "disk",
            "network",
            "interface",
            "group-set",
            "affinity-rule",
        ],
    ),
    ("Develop resource types", &["restype", "dll", "arbitration"]),
    ("Simulate a cluster", &["scenario", "study", "sim"]),
    (
        "Configure the cluster",
        &["properties", "params", "rename", "control", "registry", "export", "apply", "import"],
    ),
    (
        "Operate the cluster",
        &[
            "start",
            "stop",
            "token",
            "rotate-secret",
            "witness",
            "update-functional-level",
            "repair",
        ],
    ),
    ("Integrate with your shell", &["pwsh", "completions", "manual"]),
];

/// Words that people mistake for a verb of `cluster lab`, each with a hint.
const LAB_HINTS: &[(&[&str], &str)] = &[
    (
        &["pause", "suspend", "hang"],
        "use `cluster lab freeze NODE` to suspend a node's processes, or `cluster node pause NODE` \
         to stop it from accepting groups",
    ),
    (
        &["continue", "resume", "unfreeze"],
        "use `cluster lab thaw NODE` for a frozen node, or `cluster node resume NODE` for a paused \
         node",
    ),
];

/// Replaces the flat list of commands on the top-level page. clap lays out each section.
pub(super) fn with_sections(grammar: Command) -> Command {
    let section = |(heading, names): &(&str, &[&str])| {
        let commands = names.iter().filter_map(|name| grammar.find_subcommand(name)).enumerate();
        let commands = commands.map(|(order, command)| command.clone().display_order(order));
        let mut list = Command::new("cluster")
            .disable_help_subcommand(true)
            .subcommands(commands)
            .help_template("{subcommands}");
        format!("{heading}:\n{}\n\n", list.render_help().to_string().trim_end())
    };

    let sections: String = SECTIONS.iter().map(section).collect();
    grammar.help_template(format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n       cluster help [COMMAND]...\n\n\
         {sections}Options:\n{{options}}{{after-help}}"
    ))
}

/// The page that `cluster` prints without arguments. It fits a terminal of 80 by 24 characters.
pub(super) fn overview() -> String {
    const COMMON: [&str; 13] = [
        "demo",
        "dashboard",
        "status",
        "lab",
        "events",
        "what-if",
        "group",
        "node",
        "quorum",
        "restype",
        "dll",
        "scenario",
        "pwsh",
    ];

    let grammar = crate::args::Cluster::command();
    let mut lines = vec![
        "Wolfden emulates a Windows failover cluster.\n\nUsage: cluster <COMMAND>\n\n\
         Common commands:"
            .to_owned(),
    ];
    for name in COMMON {
        let about =
            grammar.find_subcommand(name).and_then(Command::get_about).expect("the command exists");
        lines.push(format!("  {name:<10} {about}"));
    }

    lines.push("\nTo get started, run `cluster demo --open`.".to_owned());
    lines.push(
        "Run `cluster help` to list all commands, or `cluster help COMMAND` for details.\n"
            .to_owned(),
    );
    lines.join("\n")
}

/// Turns `help group move` into `group move --help`.
pub(super) fn expand_help_command(mut arguments: Vec<OsString>) -> Vec<OsString> {
    if arguments.first().is_some_and(|word| word == "help") {
        arguments.remove(0);
        arguments.push("--help".into());
    }
    arguments
}

/// A hint for rejected arguments that look like another name for an existing command.
pub(super) fn hint(line: &[OsString]) -> Option<String> {
    let words: Vec<String> = line.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    if words.first().is_some_and(|word| word == "why") {
        return Some("use `cluster events --why` to see what happened and why.".to_owned());
    }
    if let Some(verb) = words.iter().skip_while(|word| *word != "lab").nth(1)
        && let Some((_, hint)) = LAB_HINTS.iter().find(|(verbs, _)| verbs.contains(&verb.as_str()))
    {
        return Some(format!("{hint}."));
    }
    suggest_other_noun(&crate::help_examples::grammar(), &words)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::help_examples::grammar;

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(OsString::from).collect()
    }

    /// The page that a command line prints.
    fn help_page(line: &str) -> String {
        let arguments = crate::to_current_syntax(words(line)).expect("the line is understood");
        let line = std::iter::once("cluster".into()).chain(arguments);
        let error =
            grammar().try_get_matches_from(line).expect_err("clap returns help as an error");
        assert_eq!(error.kind(), clap::error::ErrorKind::DisplayHelp, "{error}");
        error.to_string()
    }

    #[test]
    fn every_command_is_in_one_section_and_demo_comes_first() {
        let grammar = grammar();
        let mut visible: Vec<&str> = grammar
            .get_subcommands()
            .filter(|command| !command.is_hide_set())
            .map(Command::get_name)
            .collect();
        let mut listed: Vec<&str> =
            SECTIONS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        let page = help_page("--help");
        let offsets: Vec<usize> = listed
            .iter()
            .map(|name| {
                page.find(&format!("\n  {name} ")).unwrap_or_else(|| panic!("{name}: {page}"))
            })
            .collect();
        assert!(offsets.is_sorted() && listed[0] == "demo", "{page}");
        assert!(
            SECTIONS.iter().all(|(heading, _)| page.contains(heading)) && page.contains("--json"),
            "{page}"
        );
        visible.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, visible);
    }

    #[test]
    fn overview_fits_one_screen() {
        let page = overview();
        assert!(page.lines().count() < 24 && page.lines().all(|line| line.len() <= 80), "{page}");
    }

    #[test]
    fn role_is_another_name_for_group() {
        assert_eq!(help_page("role list --help"), help_page("group list --help"));
    }

    #[test]
    fn help_command_prints_the_page_of_what_follows() {
        assert_eq!(help_page("help"), help_page("--help"));
        for command in ["group", "group move", "log", "lab freeze"] {
            assert!(
                help_page(&format!("help {command}"))
                    .contains(&format!("Usage: cluster {command} ")),
                "{command}"
            );
        }
    }

    #[test]
    fn other_words_for_freeze_and_thaw_get_a_hint() {
        assert!(hint(&words("lab pause n1")).is_some_and(|hint| hint.contains("lab freeze")));
        assert!(
            hint(&words("--json lab continue n1")).is_some_and(|hint| hint.contains("lab thaw"))
        );
        assert_eq!(hint(&words("node pause")), None);
    }

    #[test]
    fn guessed_commands_lead_to_the_right_ones() {
        assert_eq!(
            hint(&words("node kill n1")).as_deref(),
            Some("did you mean `cluster lab kill`?")
        );
        assert!(hint(&words("why Web")).is_some_and(|hint| hint.contains("events --why")));
        let error =
            crate::to_current_syntax(words("node kill n2")).expect_err("there is no such verb");
        assert!(error.to_string().contains("`cluster lab kill n2`"), "{error}");
    }
}
