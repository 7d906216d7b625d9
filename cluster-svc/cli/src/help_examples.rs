//! Examples for the help page of every command.
//!
//! An example is an ordinary command line. Its first words select its help page, and it also
//! appears on the parent commands' pages. Most come from the cmdlet table.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Command, CommandFactory};

use super::args::Cluster;
use super::powershell_cmdlets;

/// The examples on the top-level help page.
const TOP_LEVEL_EXAMPLES: &[&str] = &[
    "demo",
    "status --watch",
    "group move Web n3",
    "resource fail \"Web Server\"",
    "quorum explain",
    "events --follow --why",
];

/// Examples that are not in the cmdlet table.
const EXTRA_EXAMPLES: &[&str] = &[
    "status",
    "status --watch",
    "node run --listen 10.0.0.1",
    "node join TOKEN --listen 10.0.0.2",
    "node drain n1 --wait",
    "node token --hours 1",
    "node run --setup --listen 10.2.0.2 --peer 10.2.0.1",
    "node backup /var/backups/wolfden",
    "node restore /var/backups/wolfden --listen 10.0.0.1",
    "group cancel Web",
    "group placement Web",
    "group depend Web \"[DB] and [Backend]\"",
    "group add-dependency Web Backend",
    "group remove-dependency Web Backend",
    "resource restart \"Web Server\"",
    "resource debug \"Web Server\"",
    "resource trace \"Web Server\" --follow",
    "resource trace \"Web Server\" --save trace.json",
    "resource call \"Web Server\" IsAlive",
    "resource fault \"Web Server\" Online fail 5 --once",
    "resource fault \"Web Server\" IsAlive delay 2s --node n2",
    "resource fault \"Web Server\" --clear",
    "log --node n3 --tail 20",
    "resource remove-owner \"Web IP\" n3",
    "restype new \"Mail Box\" --lang c",
    "restype link mail-box",
    "restype reload \"Mail Box\"",
    "dll inspect ./libhello_resource.so",
    "dll test ./libhello_resource.so --type Hello --property \"Path=/tmp/hello-{}\"",
    "dll build mail-box",
    "dll findings",
    "dll guard Hello fail",
    "dll verifier Hello on",
    "network priority LAN WAN",
    "quorum set --file-share-witness /srv/witness",
    "quorum set --cloud-witness --endpoint http://10.0.0.3:10000 --access-key-file key",
    "witness serve --dir /var/lib/wolfden-witness --listen 10.0.0.3:10000",
    "quorum explain",
    "validate --nodes 4 --model node-disk --details",
    "what-if stretch.scenario \"cut site A B\"",
    "validate cluster.toml --witness-site Oslo",
    "validate cluster.toml --html report.html",
    "what-if \"kill n2\"",
    "what-if \"cut n1 n3\" \"until settled\" \"kill n2\" --runs 50",
    "what-if --check forecast.json",
    "registry get Groups",
    "registry set Software\\App Colour blue",
    "registry delete Software\\App --tree",
    "registry export --output cluster.reg",
    "registry export --dir lab/n1 --output cluster.reg",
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
    "events --subject Web --reasons",
    "demo --open",
    "demo --nodes 5",
    "demo --detach",
    "up cluster.toml --detach",
    "up --nodes 3 --dir cluster",
    "dashboard",
    "token",
    "rotate-secret",
    "lab show",
    "lab add",
    "lab add east --subnet 2 --wait",
    "lab client",
    "lab exec n2 hostname",
    "up --dir sites --subnet n1,n2 --subnet n3",
    "lab kill n2 n3",
    "lab freeze n2",
    "lab thaw n2",
    "lab start n2",
    "lab stop n2",
    "lab cut n1 to n2",
    "lab cut network 1 of n2",
    "lab partition n1 n2 \"|\" n3",
    "lab unplug n2",
    "lab plug n2",
    "lab cut storage of n1",
    "lab restore storage of n1",
    "lab heal",
    "lab reset",
    "lab list",
    "lab remove n4",
    "lab add-disk",
    "down",
    "disk list",
    "disk share Data",
    "lab site A n1 n2",
    "lab site C --witness",
    "lab link A B latency 40ms jitter 5ms loss 1%",
    "lab kill site A",
    "lab start site A",
    "lab cut site A B",
    "lab restore site A",
    "scenario run examples/scenarios/*.scenario",
    "scenario check mine.scenario",
    "scenario forms",
    "arbitration test target/debug/libblob_lease.so --runs 10000 --set WaitMs=7000",
    "arbitration test --real witness.dll --type Witness --set 'Path={dir}/lock' --html report.html",
    "sim --seed 7 --runs 100",
    "study availability --nodes 2,3,4,5 --html availability.html",
    "study availability cluster.toml --node-failures 90d/4h --site-failures 1825d/8h --runs 120",
    "study heartbeats cluster.toml --dropouts-per-day 10 --dropout-length 3s --max-outage 45s",
    "study \"kill n1\" --vary SameSubnetThreshold=5,10,20",
    "study stretch.scenario --vary CrossSiteThreshold=10,20,40 --runs 200 --csv runs.csv --html \
     study.html",
    "study stretch.scenario --vary \"loss A B=0..30%:5\" --runs 2000 --shard 3/16 --csv \
     shard-3.csv",
    "study merge shard-1.csv shard-2.csv --html study.html",
    "pwsh",
    "pwsh --node n1 ./Patch-Node.ps1",
    "pwsh -Command Get-ClusterGroup",
    "completions bash",
    "manual man",
];

/// The data for the examples of the common verbs. Each row has the noun, an object name, a new name
/// for `rename`, and the top byte of the object's control codes.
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

/// Maximum number of examples on a help page.
const MAX_EXAMPLES: usize = 6;
/// The width of the narrowest terminal from which every example can be pasted.
const MAX_COLUMNS: usize = 80;
/// Ends a line that the shell joins with the next.
const CONTINUATION: &str = " \\";

/// The clap command tree, with examples added to every help page.
pub(super) fn grammar() -> Command {
    let grammar = Cluster::command();
    let lines: Vec<(Vec<String>, String)> =
        all_examples().into_iter().map(|line| (command_path(&grammar, &line), line)).collect();
    let top_level = TOP_LEVEL_EXAMPLES.iter().map(|line| (*line).to_owned()).collect();
    let grammar = with_examples(super::help_sections::with_sections(grammar), &[], &lines);
    let after_help = format!("{}\n\n{}", format_examples(top_level), super::args::AFTER_HELP);
    let grammar = super::help_glossary::with_definitions(grammar.after_help(after_help));
    super::help_options::hide_unused_options(grammar)
}

/// Adds the examples if clap's error is a help page; returns other errors unchanged.
pub(super) fn add_examples_to_help(error: clap::Error, line: &[OsString]) -> clap::Error {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            grammar().try_get_matches_from(line).err().unwrap_or(error)
        }
        _ => error,
    }
}

fn all_examples() -> Vec<String> {
    let listed = EXTRA_EXAMPLES
        .iter()
        .chain(powershell_cmdlets::TABLE.iter().flat_map(|cmdlet| cmdlet.lines))
        .map(|line| (*line).to_owned());
    let common_verbs = NOUNS.iter().flat_map(|(noun, object, new_name, number)| {
        [
            format!("{noun} show {object}"),
            format!("{noun} properties {object} \"Description=by hand\""),
            format!("{noun} params {object}"),
            format!("{noun} control {object} 0x{number:02x}000059"),
            format!(
                "{noun} rename {object} {}",
                if new_name.is_empty() { "NAME" } else { new_name }
            ),
        ]
    });
    listed.chain(common_verbs).collect()
}

/// The subcommand names at the start of a command line.
fn command_path(grammar: &Command, line: &str) -> Vec<String> {
    let mut command = grammar;
    let mut path = Vec::new();
    for word in line.split(' ') {
        let Some(next) = command.find_subcommand(word) else { break };
        path.push(next.get_name().to_owned());
        command = next;
    }
    path
}

/// Adds examples to the help of `command`, which is at `path`, and of all its subcommands. `lines`
/// pairs each example's [`command_path`] with its text.
fn with_examples(
    mut command: Command,
    path: &[String],
    lines: &[(Vec<String>, String)],
) -> Command {
    let names: Vec<String> = command.get_subcommands().map(|c| c.get_name().to_owned()).collect();
    for name in names {
        let path = [path, std::slice::from_ref(&name)].concat();
        command = command.mut_subcommand(name, |verb| with_examples(verb, &path, lines));
    }

    // A noun's page shows one example of each verb.
    let mut covered_paths: Vec<&[String]> = Vec::new();
    let mut chosen = Vec::new();
    for (example_path, line) in
        lines.iter().filter(|(example_path, _)| example_path.starts_with(path))
    {
        let is_new =
            example_path.len() == path.len() || !covered_paths.contains(&example_path.as_slice());
        if is_new && chosen.len() < MAX_EXAMPLES && !chosen.contains(line) {
            covered_paths.push(example_path);
            chosen.push(line.clone());
        }
    }

    if chosen.is_empty() { command } else { command.after_help(format_examples(chosen)) }
}

fn format_examples(lines: Vec<String>) -> String {
    let lines: Vec<String> = lines.into_iter().map(|line| wrap_example(&line)).collect();
    format!("Examples:\n{}", lines.join("\n"))
}

/// Breaks a long example before its options. Otherwise clap would wrap it without a backslash.
fn wrap_example(example: &str) -> String {
    let mut parts = example.split(" --");
    let mut line = format!("  cluster {}", parts.next().unwrap_or_default());
    let mut lines = Vec::new();
    for option in parts {
        let longer = format!("{line} --{option}");
        if longer.len() + CONTINUATION.len() < MAX_COLUMNS {
            line = longer;
        } else {
            lines.push(format!("{line}{CONTINUATION}"));
            line = format!("      --{option}");
        }
    }
    lines.push(line);
    lines.join("\n")
}

/// Parses a command line, without the program name, as a user would type it.
#[cfg(test)]
pub(super) fn parse_line(line: &str) -> anyhow::Result<Cluster> {
    let args =
        crate::interface_coverage_tests::split_args(line).into_iter().map(OsString::from).collect();
    let args = crate::to_current_syntax(args)?;
    let line = std::iter::once("cluster".into()).chain(args);
    Ok(<Cluster as clap::Parser>::try_parse_from(line)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn examples_can_be_pasted_from_a_narrow_terminal() {
        for example in all_examples() {
            let wrapped = wrap_example(&example);
            assert!(wrapped.lines().all(|line| line.len() <= MAX_COLUMNS), "{wrapped}");
            assert_eq!(wrapped.replace("\\\n      ", ""), format!("  cluster {example}"));
        }
    }

    #[test]
    fn every_help_page_has_valid_examples() {
        for line in
            all_examples().iter().map(String::as_str).chain(TOP_LEVEL_EXAMPLES.iter().copied())
        {
            parse_line(line).unwrap_or_else(|error| panic!("cluster {line}: {error}"));
        }
        let grammar = grammar();
        let mut pages = vec![("cluster".to_owned(), &grammar)];
        while let Some((name, command)) = pages.pop() {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(help.contains("cluster "), "no example on the page of {name}");
            let subcommands = command.get_subcommands().filter(|c| !c.is_hide_set());
            pages.extend(subcommands.map(|c| (format!("{name} {}", c.get_name()), c)));
        }
        let help = grammar
            .find_subcommand("group")
            .and_then(|c| c.find_subcommand("move")?.get_after_help());
        assert_eq!(
            help.map(ToString::to_string).as_deref(),
            Some("Examples:\n  cluster group move Web n3\n  cluster group move Volume1 n2")
        );
        let line = ["cluster", "group", "move", "--help"].map(OsString::from);
        let help_error = <Cluster as clap::Parser>::try_parse_from(&line)
            .expect_err("clap returns help as an error");
        assert!(
            add_examples_to_help(help_error, &line).to_string().contains("Examples:"),
            "the printed help has examples"
        );
    }
}
