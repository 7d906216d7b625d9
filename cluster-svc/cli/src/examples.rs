//! Examples for the help page of every command.
//!
//! An example is an ordinary command line. Its first words select its help page, and it also appears on the parent
//! commands' pages. Most come from the cmdlet table.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Command, CommandFactory};

use super::args::Cluster;
use super::cmdlets;

/// On the first page.
const FIRST: &[&str] = &[
    "demo",
    "status --watch",
    "group move Web n3",
    "resource fail \"Web Server\"",
    "quorum explain",
    "events --follow --why",
];

/// What no cmdlet has.
const LINES: &[&str] = &[
    "status",
    "status --watch",
    "node run --listen 10.0.0.1",
    "node join TOKEN --listen 10.0.0.2",
    "node token --hours 1",
    "group cancel Web",
    "group placement Web",
    "group depend Web \"[DB] and [Backend]\"",
    "group add-dependency Web Backend",
    "group remove-dependency Web Backend",
    "resource restart \"Web Server\"",
    "resource debug \"Web Server\"",
    "resource remove-owner \"Web IP\" n3",
    "restype new \"Mail Box\" --lang c",
    "restype reload \"Mail Box\"",
    "dll inspect ./libhello_resource.so",
    "dll test ./libhello_resource.so --type Hello --property \"Path=/tmp/hello-{}\"",
    "dll findings",
    "dll guard Hello fail",
    "network priority LAN WAN",
    "quorum explain --what-if n1,n2",
    "quorum explore --nodes 4 --model node-disk",
    "registry get Groups",
    "registry set Software\\App Colour blue",
    "registry delete Software\\App --tree",
    "registry export --output cluster.reg",
    "registry import cluster.reg --dry-run",
    "apply cluster.toml --dry-run",
    "import cluster.reg n1_cluster.log --rename",
    "params Colour=blue",
    "rename CLUSTER2",
    "control 0x07000059",
    "names",
    "repair ./lab",
    "repair ./lab --node n2 --until 1250 --write",
    "log --tail --follow",
    "events --follow --why",
    "demo --nodes 5",
    "dashboard",
    "token",
    "rotate-secret",
    "lab show",
    "lab kill n2 n3",
    "lab pause n2",
    "lab continue n2",
    "lab start n2",
    "lab stop n2",
    "lab cut n1 n2 --one-way",
    "lab cut-storage n1",
    "lab mend-storage n1",
    "lab heal",
    "scenario run examples/scenarios/*.scenario",
    "scenario check mine.scenario",
    "scenario forms",
    "sim --seed 7 --count 100",
    "sim availability --nodes 4 --svg availability.svg",
    "completions bash",
    "manual man",
];

/// For the verbs that every noun has: the noun, an object, another name for it, and its number in control codes.
const NOUNS: &[(&str, &str, &str, u8)] = &[
    ("node", "n1", "", 0x04),
    ("group", "Web", "Shop", 0x03),
    ("resource", "\"Web IP\"", "\"Shop IP\"", 0x01),
    ("restype", "\"IP Address\"", "", 0x02),
    ("group-set", "Backend", "Storage", 0x08),
    ("affinity-rule", "Apart", "Separate", 0x10),
    ("network", "\"Cluster Network 1\"", "LAN", 0x05),
    ("interface", "\"n1/Cluster Network 1\"", "", 0x06),
];

/// At most so many examples are on a page.
const MOST: usize = 6;

/// The grammar with its examples.
pub(super) fn grammar() -> Command {
    let grammar = Cluster::command();
    let lines: Vec<(Vec<String>, String)> = all().into_iter().map(|line| (path(&grammar, &line), line)).collect();
    let first = FIRST.iter().map(|line| (*line).to_owned()).collect();
    with_examples(grammar, &[], &lines).after_help(format!("{}\n\n{}", page(first), super::args::AFTER_HELP))
}

/// What clap has to say to a line; if that is a help page, the same page with its examples.
pub(super) fn with_help(error: clap::Error, line: &[OsString]) -> clap::Error {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            grammar().try_get_matches_from(line).err().unwrap_or(error)
        }
        _ => error,
    }
}

fn all() -> Vec<String> {
    let own = LINES.iter().chain(cmdlets::TABLE.iter().flat_map(|cmdlet| cmdlet.lines)).map(|line| (*line).to_owned());
    let each = NOUNS.iter().flat_map(|(noun, object, other, number)| {
        [
            format!("{noun} show {object}"),
            format!("{noun} properties {object} \"Description=by hand\""),
            format!("{noun} params {object}"),
            format!("{noun} control {object} 0x{number:02x}000059"),
            format!("{noun} rename {object} {}", if other.is_empty() { "NAME" } else { other }),
        ]
    });
    own.chain(each).collect()
}

/// The names of the commands that a line goes through.
fn path(grammar: &Command, line: &str) -> Vec<String> {
    let mut command = grammar;
    let mut path = Vec::new();
    for word in line.split(' ') {
        let Some(next) = command.find_subcommand(word) else { break };
        path.push(next.get_name().to_owned());
        command = next;
    }
    path
}

fn with_examples(mut command: Command, path: &[String], lines: &[(Vec<String>, String)]) -> Command {
    let names: Vec<String> = command.get_subcommands().map(|c| c.get_name().to_owned()).collect();
    for name in names {
        let path = [path, std::slice::from_ref(&name)].concat();
        command = command.mut_subcommand(name, |verb| with_examples(verb, &path, lines));
    }
    // One of each verb, so that a noun shows what it can.
    let mut seen: Vec<&[String]> = Vec::new();
    let mut chosen = Vec::new();
    for (of, line) in lines.iter().filter(|(of, _)| of.starts_with(path)) {
        let is_new = of.len() == path.len() || !seen.contains(&of.as_slice());
        if is_new && chosen.len() < MOST && !chosen.contains(line) {
            seen.push(of);
            chosen.push(line.clone());
        }
    }
    if chosen.is_empty() { command } else { command.after_help(page(chosen)) }
}

fn page(lines: Vec<String>) -> String {
    let lines: Vec<String> = lines.into_iter().map(|line| format!("  cluster {line}")).collect();
    format!("Examples:\n{}", lines.join("\n"))
}

/// Whether a line, as a person types it, can be read.
#[cfg(test)]
pub(super) fn parses(line: &str) -> Result<Cluster, String> {
    let words = crate::ways_in_tests::words(line).into_iter().map(OsString::from).collect();
    let words = crate::present_syntax(words)?;
    let line = std::iter::once("cluster".into()).chain(words);
    <Cluster as clap::Parser>::try_parse_from(line).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_help_page_has_examples_that_can_be_read() {
        for line in all().iter().map(String::as_str).chain(FIRST.iter().copied()) {
            parses(line).unwrap_or_else(|error| panic!("cluster {line}: {error}"));
        }
        let grammar = grammar();
        let mut pages = vec![("cluster".to_owned(), &grammar)];
        while let Some((name, command)) = pages.pop() {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(help.contains("cluster "), "no example on the page of {name}");
            let below = command.get_subcommands().filter(|c| !c.is_hide_set());
            pages.extend(below.map(|c| (format!("{name} {}", c.get_name()), c)));
        }
        let help = grammar.find_subcommand("group").and_then(|c| c.find_subcommand("move")?.get_after_help());
        assert_eq!(help.map(ToString::to_string).as_deref(), Some("Examples:\n  cluster group move Web n3"));
        let line = ["cluster", "group", "move", "--help"].map(OsString::from);
        let asked = <Cluster as clap::Parser>::try_parse_from(&line).expect_err("help is no command");
        assert!(with_help(asked, &line).to_string().contains("Examples:"), "what is printed has them");
    }
}
