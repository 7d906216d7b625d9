//! Translates cluster.exe syntax (reference 10.1) into the current one.
//!
//! `cluster group "SQL" /moveto:n2` becomes `cluster group move SQL --node n2`. The translation is a table (`table`): one row per
//! option, with its abbreviation in square brackets as the old help text wrote it. The result is an ordinary argument list
//! that clap reads, so both syntaxes end in the same commands. `lines` has the lines that old scripts are made of.
//!
//! The word after the noun selects the syntax: a current verb means the current syntax, anything else the old one. An
//! object named like a verb requires the current syntax.

use std::ffi::OsString;

use self::table::{DONE, Meaning, NAME, Row, TABLE};

use crate::objects::ALL;

pub mod lines;
mod table;

/// Old nouns and the present ones.
const NOUNS: &[(&str, &str)] = &[
    ("node", "node"),
    ("group", "group"),
    ("res", "resource"),
    ("resource", "resource"),
    ("restype", "restype"),
    ("resourcetype", "restype"),
    ("net", "network"),
    ("network", "network"),
    ("netint", "interface"),
    ("netinterface", "interface"),
    ("log", "log"),
    ("cluster", ""),
];

/// A command line in the present syntax.
#[derive(Debug, Clone, PartialEq)]
pub struct Translated {
    /// Without the program's name.
    pub words: Vec<String>,
    /// It came in the old syntax, and not only with the name of a cluster in front.
    pub is_old: bool,
}

/// Turns an argument list in the old syntax into one in the present syntax.
///
/// `arguments` is without the program's name; `verbs` tells the verbs of a noun in the present syntax, and the nouns for "". `None`
/// when the argument list is not in the old syntax.
///
/// # Errors
/// A sentence for people when the option is unknown, unsupported, or lacks its value.
pub fn translate(arguments: &[String], verbs: impl Fn(&str) -> Vec<String>) -> Option<Result<Translated, String>> {
    let cluster = arguments.first().and_then(|first| cluster_of(first, &arguments[1..], &verbs));
    let rest = &arguments[usize::from(cluster.is_some())..];
    // The dot is the cluster of this computer, which is found without a name.
    let front: Vec<String> = cluster
        .filter(|name| *name != ".")
        .map(|name| ["--cluster", name].map(str::to_owned))
        .into_iter()
        .flatten()
        .collect();
    let in_front = |words: Vec<String>, is_old| Translated { words: [front.clone(), words].concat(), is_old };
    let as_it_is = || cluster.is_some().then(|| Ok(in_front(rest.to_vec(), false)));
    let Some(first) = rest.first() else { return cluster.is_some().then(|| Err(NO_OBJECT.to_owned())) };
    let Some(noun) = (if first.starts_with('/') { Some("") } else { noun_of(first) }) else { return as_it_is() };
    let words = if first.starts_with('/') { rest } else { &rest[1..] };
    let verbs = if noun.is_empty() { Vec::new() } else { verbs(noun) };
    let is_present = match words.first() {
        Some(word) => word.starts_with('-') || verbs.contains(word),
        // `log` has no verbs, and shows the log.
        None => !noun.is_empty() && verbs.is_empty(),
    };
    if is_present { as_it_is() } else { Some(read(noun, words).map(|words| in_front(words, true))) }
}

/// The cluster that a line begins with: `/cluster:NAME`, or a name before a noun. Whoever calls a cluster like a noun has to write the
/// former.
fn cluster_of<'a>(first: &'a str, after: &[String], verbs: impl Fn(&str) -> Vec<String>) -> Option<&'a str> {
    if let Some(name) = strip_option(first, "cluster") {
        return Some(name);
    }
    let is_command =
        |word: &str| word.starts_with('/') || noun_of(word).is_some() || verbs("").iter().any(|v| v == word);
    let is_followed = after.first().is_some_and(|next| is_command(next));
    let is_name = first == "." || (!first.starts_with('-') && !is_command(first) && is_followed);
    is_name.then_some(first)
}

/// Switches of the cmdlets, which stand behind one hyphen, and the present options.
const SWITCHES: &[(&str, &str)] = &[
    ("-ForceQuorum", "--force-quorum"),
    ("-FixQuorum", "--force-quorum"),
    ("-FQ", "--force-quorum"),
    ("-PreventQuorum", "--prevent-quorum"),
    ("-PQ", "--prevent-quorum"),
    ("-ClearQuarantine", "--clear-quarantine"),
    ("-CQ", "--clear-quarantine"),
    ("-NodeMajority", "--node-majority"),
    ("-NoWitness", "--node-majority"),
    ("-NodeAndDiskMajority", "--node-and-disk-majority"),
    ("-DiskWitness", "--node-and-disk-majority"),
    ("-NodeAndFileShareMajority", "--node-and-file-share-majority"),
    ("-FileShareWitness", "--node-and-file-share-majority"),
    ("-DiskOnly", "--disk-only"),
];

/// Nouns whose verbs have such switches.
const NOUNS_WITH_SWITCHES: &[&str] = &["node", "quorum"];

/// Turns the switches of Start-ClusterNode and Set-ClusterQuorum into present options: `cluster node start n1 -FQ`.
#[must_use]
pub fn cmdlet_switches(arguments: Vec<OsString>) -> Vec<OsString> {
    let has_noun = arguments.iter().any(|a| NOUNS_WITH_SWITCHES.iter().any(|noun| a == noun));
    if !has_noun {
        return arguments;
    }
    let present = |word: OsString| {
        let found = word.to_str().and_then(|w| SWITCHES.iter().find(|(switch, _)| cluster_api::names::same(switch, w)));
        found.map_or(word, |(_, option)| OsString::from(option))
    };
    arguments.into_iter().map(present).collect()
}

const NO_OBJECT: &str = "Say what to do with the cluster, for example `cluster /cluster:NAME group /status`.";

fn noun_of(word: &str) -> Option<&'static str> {
    NOUNS.iter().find(|(old, _)| cluster_api::names::same(old, word)).map(|(_, present)| *present)
}

/// `/name:value` with this name, in any case: the value.
fn strip_option<'a>(word: &'a str, name: &str) -> Option<&'a str> {
    let (option, value) = word.strip_prefix('/')?.split_once(':')?;
    cluster_api::names::same(option, name).then_some(value)
}

/// Says what is wrong with a word too many: a verb that is none, or a name in pieces.
fn unexpected(noun: &str, name: Option<&str>, words: &[String], word: &str) -> String {
    match name {
        Some(verb) if !words.iter().any(|word| word.starts_with('/')) => format!(
            "'{word}' was not expected here: `cluster {noun}` has no verb '{verb}' (`cluster {noun} --help` lists them). Names with blanks need quotation marks."
        ),
        _ => format!("'{word}' was not expected here. Names with blanks need quotation marks."),
    }
}

/// Reads what stands after the noun.
fn read(noun: &'static str, words: &[String]) -> Result<Vec<String>, String> {
    let mut line = Line { noun, ..Line::default() };
    for word in words {
        if let Some(option) = word.strip_prefix('/') {
            let (option, value) = option.split_once(':').map_or((option, None), |(o, v)| (o, Some(v)));
            line.take(option, value)?;
        } else if line.verb.is_some() && word.contains('=') {
            line.assignments.push(assignment(word)?);
        } else if line.name.is_none() && line.verb.is_none() && !noun.is_empty() {
            line.name = Some(word.clone());
        } else {
            return Err(unexpected(noun, line.name.as_deref(), words, word));
        }
    }
    line.present()
}

/// What stands after the noun, sorted.
#[derive(Default)]
struct Line<'a> {
    noun: &'static str,
    name: Option<String>,
    verb: Option<(Meaning, Option<&'a str>)>,
    /// Present options that belong to the verb.
    added: Vec<String>,
    assignments: Vec<String>,
    /// How long to wait.
    wait: Option<&'a str>,
    /// `/usedefault`: the properties that are named get their defaults.
    resets: bool,
    /// `/?`
    asks_for_help: bool,
}

impl<'a> Line<'a> {
    fn take(&mut self, option: &str, value: Option<&'a str>) -> Result<(), String> {
        let is = |name| cluster_api::names::same(option, name);
        if is("?") || is("help") {
            self.asks_for_help = true;
            return Ok(());
        }
        if is("usedefault") {
            self.resets = true;
            return Ok(());
        }
        if is("wait") {
            self.wait = Some(value.unwrap_or(DONE));
            return Ok(());
        }
        match find(self.noun, option)?.meaning {
            Meaning::Adds(words) => self.added.extend(fill(words, None, value)),
            Meaning::Unsupported(why) => return Err(format!("/{option} of cluster.exe is not supported. {why}")),
            meaning @ (Meaning::Verb(_)
            | Meaning::VerbOf(..)
            | Meaning::Waits(..)
            | Meaning::Whole(_)
            | Meaning::Switch { .. }
            | Meaning::Assign(_)
            | Meaning::Either { .. }) => {
                if self.verb.is_some() {
                    return Err(format!("/{option}: only one thing can be done at a time."));
                }
                if let (Meaning::VerbOf(_, what), None | Some("")) = (meaning, value) {
                    return Err(format!("/{option} needs {what}: /{option}:VALUE."));
                }
                self.verb = Some((meaning, value));
            }
        }
        Ok(())
    }

    /// The line in the present syntax.
    fn present(mut self) -> Result<Vec<String>, String> {
        let noun = self.noun;
        let noun_word = (!noun.is_empty()).then(|| noun.to_owned());
        if self.asks_for_help {
            return Ok(["exe", "help"].map(str::to_owned).into_iter().chain(noun_word).collect());
        }
        let usual: &[&str] = match (noun, &self.name) {
            ("log", _) => &[],
            (_, Some(_)) => &["show", NAME],
            (_, None) => &["list"],
        };
        let usual = Meaning::Verb(usual);
        let (meaning, value) = self.verb.unwrap_or((usual, None));
        let mut wait = self.wait;
        let present = match meaning {
            Meaning::Verb(words) | Meaning::VerbOf(words, _) | Meaning::Whole(words) => words,
            Meaning::Waits(words, usual) => {
                wait = wait.or(Some(usual));
                words
            }
            Meaning::Switch { on, off, shows } => match value {
                None | Some("") => shows,
                Some(word) if cluster_api::names::same(word, "on") => on,
                Some(word) if cluster_api::names::same(word, "off") => off,
                Some(word) => return Err(format!("'{word}' is neither on nor off.")),
            },
            Meaning::Either { sets, shows } => {
                let stands_alone = value.is_none_or(str::is_empty) && self.added.is_empty();
                if stands_alone { shows } else { sets }
            }
            Meaning::Assign(words) => {
                self.name_properties(value)?;
                self.name_all()?;
                words
            }
            Meaning::Adds(_) | Meaning::Unsupported(_) => &[],
        };
        // The status of none in particular is that of all.
        let is_list = self.name.is_none() && matches!(present, ["show", ..]);
        let present: &[&str] = if is_list { &["list"] } else { present };
        if self.name.is_none() && present.contains(&NAME) {
            return Err(format!("Name the {noun}: cluster {noun} \"NAME\" /option."));
        }
        let wait = wait.into_iter().flat_map(|seconds| ["--wait".to_owned(), seconds.to_owned()]);
        let noun_word = noun_word.filter(|_| !matches!(meaning, Meaning::Whole(_)));
        let words = fill(present, self.name.as_deref(), value);
        Ok(noun_word.into_iter().chain(words).chain(self.added).chain(wait).chain(self.assignments).collect())
    }

    /// `/prop:Name,Name`: these are shown, or reset.
    fn name_properties(&mut self, value: Option<&str>) -> Result<(), String> {
        let end = if self.resets { "=" } else { "" };
        let names = value.into_iter().flat_map(|names| names.split(',')).map(str::trim).filter(|name| !name.is_empty());
        let before = self.assignments.len();
        self.assignments.extend(names.map(|name| format!("{name}{end}")));
        if self.resets && self.assignments.len() == before {
            return Err("/usedefault needs the names of properties: /prop:NAME,NAME /usedefault.".to_owned());
        }
        Ok(())
    }

    /// Properties of no object in particular are those of all; an interface is named by its node and its network.
    fn name_all(&mut self) -> Result<(), String> {
        if self.name.is_some() || self.noun.is_empty() {
            return Ok(());
        }
        if let [node_option, node, network_option, network] = self.added.as_slice()
            && (node_option.as_str(), network_option.as_str()) == ("--node", "--network")
        {
            self.name = Some(format!("{node}/{network}"));
            self.added.clear();
        } else if !self.added.is_empty() {
            return Err("An interface is named by both of its ends: /node:NODE /net:NETWORK.".to_owned());
        } else if self.assignments.iter().all(|word| !word.contains('=')) {
            self.name = Some(ALL.to_owned());
        }
        Ok(())
    }
}

/// The row of an option, written in full or abbreviated.
fn find(noun: &str, option: &str) -> Result<&'static Row, String> {
    let option_lower = option.to_ascii_lowercase();
    let matches = |row: &&Row| {
        let (least, optional) = row.option.split_once('[').unwrap_or((row.option, ""));
        let full = format!("{least}{}", optional.trim_end_matches(']'));
        option_lower.starts_with(least) && full.starts_with(&option_lower)
    };
    let rows = || TABLE.iter().filter(|row| row.noun == noun);
    // An exact row first: /type is not an abbreviation of anything.
    rows().find(|row| row.option == option_lower).or_else(|| rows().find(matches)).ok_or_else(|| {
        let known: Vec<&str> =
            rows().filter(|r| !matches!(r.meaning, Meaning::Unsupported(_))).map(|r| r.option).collect();
        let of = if noun.is_empty() { "cluster".to_owned() } else { format!("cluster {noun}") };
        format!("{of} has no option /{option}. Known: /{}.", known.join(" /"))
    })
}

/// Puts name and value into the words of a verb. Without a value, the word `$` and the option before it are left out.
fn fill(words: &[&str], name: Option<&str>, value: Option<&str>) -> Vec<String> {
    let value = value.filter(|v| !v.is_empty());
    let mut filled: Vec<String> = Vec::new();
    for word in words {
        match (*word, value) {
            (NAME, _) => filled.push(name.unwrap_or_default().to_owned()),
            ("$,", Some(value)) => filled.extend(value.split(',').map(|v| v.trim().to_owned())),
            ("$" | "$,", None) => {
                filled.pop_if(|last| last.starts_with("--"));
            }
            (word, Some(value)) => filled.push(word.replace('$', value)),
            (word, None) => filled.push(word.trim_end_matches("=$").to_owned()),
        }
    }
    filled
}

/// What `/?` prints: the options of a noun, and what each is in the present syntax.
#[must_use]
pub fn help(noun: &str) -> String {
    let object = if noun.is_empty() { String::new() } else { format!(" {} [\"NAME\"]", old_name(noun)) };
    let mut text = format!("cluster [[/cluster:]CLUSTER]{object} /OPTION [/wait[:SECONDS]]\n\n");
    if noun.is_empty() {
        let nouns: Vec<&str> = NOUNS.iter().map(|(old, _)| *old).collect();
        text.push_str(&format!("Objects: {}. `cluster OBJECT /?` has their options.\n\n", nouns.join(", ")));
    }
    for row in TABLE.iter().filter(|row| row.noun == noun) {
        text.push_str(&format!("  /{:<24} {}\n", row.option, row.meaning.told(noun)));
    }
    text.push_str("\nThe current syntax has more commands: `cluster --help`.\n");
    text
}

/// The shortest of the old names of a noun.
fn old_name(noun: &str) -> &str {
    NOUNS.iter().find(|(_, present)| *present == noun).map_or(noun, |(old, _)| old)
}

/// `Name=Value:Type` as `Name:TYPE=Value`; a list of words keeps its commas.
fn assignment(word: &str) -> Result<String, String> {
    const TYPES: &[(&str, &str)] = &[
        ("DWORD", "REG_DWORD"),
        ("STR", "REG_SZ"),
        ("STRING", "REG_SZ"),
        ("EXPANDSTR", "REG_EXPAND_SZ"),
        ("EXPANDSTRING", "REG_EXPAND_SZ"),
        ("MULTISTR", "REG_MULTI_SZ"),
        ("MULTISTRING", "REG_MULTI_SZ"),
        ("BINARY", "REG_BINARY"),
    ];
    let (name, value) = word.split_once('=').unwrap_or((word, ""));
    if let Some((plain, kind)) = value.rsplit_once(':') {
        if cluster_api::names::same(kind, "SECURITY") {
            return Err("Security descriptors cannot be given as text.".to_owned());
        }
        if let Some((_, present)) = TYPES.iter().find(|(old, _)| cluster_api::names::same(old, kind)) {
            return Ok(format!("{name}:{present}={plain}"));
        }
    }
    Ok(format!("{name}={value}"))
}

#[cfg(test)]
#[path = "legacy_tests.rs"]
mod tests;
