//! Reading a scenario: one pass, one table of verbs.
//!
//! A line is a verb and its arguments, or a resource name and its behaviour from now on. [`VERBS`] lists every verb
//! with its syntax. An error gives the line, column and syntax; for an unknown word it lists all verbs.

mod acts;
mod conditions;
mod prepare;

use cluster_engine::Millis;
use cluster_engine::quorum::Witness;

use super::Failure;
use super::script::{Act, Script, ServiceFault, Step, StepKind};
use super::words::{Fault, Known, Words, without_comment};

/// The most lines in a script.
pub const SCRIPT_LINES: usize = 20_000;
/// The most nodes in a scenario.
pub const SCRIPT_NODES: u32 = 64;
/// A scenario has at most so many networks.
const SCRIPT_NETWORKS: u32 = 4;
/// The default timeout of `until`.
pub const WITHIN: Millis = Millis(60_000);
/// Groups that every cluster has.
const CORE_GROUPS: [&str; 2] = ["Cluster Group", "Available Storage"];

/// What the words of a line mean, or what is expected at the word that was looked at last.
type Meaning = Result<StepKind, String>;

/// How the words of a verb are read.
enum Read {
    /// It is something that can be asked of the cluster.
    Order,
    /// It has a reader of its own, for the words after the verb.
    Own(fn(&mut Words, &mut Known) -> Meaning),
}

/// Where a verb may stand.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    /// Before `begin`.
    Before,
    /// After it.
    After,
    /// Before or after it.
    Anywhere,
}

struct Verb {
    word: &'static str,
    form: &'static str,
    place: Section,
    read: Read,
}

const fn verb(word: &'static str, form: &'static str, place: Section, read: Read) -> Verb {
    Verb { word, form, place, read }
}

const VERBS: &[Verb] = &[
    verb(
        "nodes",
        "nodes COUNT [networks COUNT] [seed NUMBER] [clock HH:MM]",
        Section::Before,
        Read::Own(prepare::nodes),
    ),
    verb(
        "group",
        "group NAME on NODE [preferred NODE...] [set PROPERTY VALUE...]",
        Section::Before,
        Read::Own(prepare::group),
    ),
    verb(
        "resource",
        "resource NAME in GROUP [depends [NAME] and ([NAME] or [NAME])...] [possible NODE...] [set PROPERTY VALUE...]",
        Section::Before,
        Read::Own(prepare::resource),
    ),
    verb("disk", "disk NAME [interval SPAN]", Section::Before, Read::Own(prepare::disk)),
    verb("share", "share NAME [delay SPAN]", Section::Before, Read::Own(prepare::share)),
    verb("begin", "begin", Section::Before, Read::Own(|_, _| Ok(StepKind::Begin))),
    verb("at", "at SPAN | at HH:MM", Section::After, Read::Own(conditions::at)),
    verb("after", "after SPAN", Section::Anywhere, Read::Own(conditions::after)),
    verb("online", "online GROUP [on NODE] [from NODE] | online RESOURCE [from NODE]", Section::Anywhere, Read::Order),
    verb("offline", "offline GROUP [from NODE] | offline RESOURCE [force] [from NODE]", Section::Anywhere, Read::Order),
    verb("move", "move GROUP [to NODE] [from NODE]", Section::Anywhere, Read::Order),
    verb("delete", "delete GROUP [force] [from NODE] | delete RESOURCE [from NODE]", Section::Anywhere, Read::Order),
    verb("pause", "pause NODE [drain [to NODE]] [from NODE]", Section::Anywhere, Read::Order),
    verb("resume", "resume NODE [failback | policy] [from NODE]", Section::Anywhere, Read::Order),
    verb("evict", "evict NODE [from NODE]", Section::Anywhere, Read::Order),
    verb("set", "set [private] PROPERTY VALUE... [of NAME] [from NODE]", Section::Anywhere, Read::Order),
    verb("depend", "depend GROUP on GROUP... [from NODE]", Section::Anywhere, Read::Order),
    verb(
        "rule",
        "rule NAME SameNode|SameFaultDomain|DifferentNode|DifferentFaultDomain GROUP... [from NODE]",
        Section::Anywhere,
        Read::Order,
    ),
    verb(
        "quorum",
        "quorum node majority | quorum node and disk NAME | quorum node and share NAME | quorum disk only NAME; \
         each [from NODE]",
        Section::Anywhere,
        Read::Order,
    ),
    verb("dynamic", "dynamic quorum on|off [from NODE]", Section::Anywhere, Read::Order),
    verb("write", "write at NODE", Section::Anywhere, Read::Own(acts::write)),
    verb("fail", "fail RESOURCE [on request [from NODE]]", Section::Anywhere, Read::Own(acts::fail)),
    verb("kill", "kill NODE...", Section::Anywhere, Read::Own(|w, k| acts::service(w, k, ServiceFault::Kill))),
    verb("freeze", "freeze NODE...", Section::Anywhere, Read::Own(|w, k| acts::service(w, k, ServiceFault::Freeze))),
    verb("thaw", "thaw NODE...", Section::Anywhere, Read::Own(|w, k| acts::service(w, k, ServiceFault::Thaw))),
    verb("start", "start NODE...", Section::Anywhere, Read::Own(|w, k| acts::service(w, k, ServiceFault::Start))),
    verb("stop", "stop NODE... | stop cluster [from NODE]", Section::Anywhere, Read::Own(acts::stop)),
    verb("force", "force NODE", Section::Anywhere, Read::Own(acts::force)),
    verb("prevent", "prevent NODE...", Section::Anywhere, Read::Own(|w, k| acts::service(w, k, ServiceFault::Prevent))),
    verb(
        "cut",
        "cut NODE NODE | cut NODE to NODE | cut storage of NODE... | cut network NETWORK [of NODE | NODE NODE]",
        Section::Anywhere,
        Read::Own(|w, k| acts::wire(w, k, true)),
    ),
    verb(
        "mend",
        "mend NODE NODE | mend NODE to NODE | mend all | mend storage [of NODE...] | \
         mend network NETWORK [of NODE | NODE NODE]",
        Section::Anywhere,
        Read::Own(|w, k| acts::wire(w, k, false)),
    ),
    verb("partition", "partition NODE... | NODE... [| NODE...]...", Section::Anywhere, Read::Own(acts::partition)),
    verb("heal", "heal", Section::Anywhere, Read::Own(acts::heal)),
    verb(
        "until",
        "until settled | until NAME is STATE [on NODE] | until NODE runs RESOURCE | until event ID [at NODE] | \
         until step STEP [at NODE] | until votes NODE... [witness] | until witness on NODE | until witness nowhere | \
         until quorum kept|lost at NODE | until network NETWORK [of NODE] STATE; each [within SPAN]",
        Section::Anywhere,
        Read::Own(conditions::until),
    ),
    verb(
        "expect",
        "expect [not] NAME STATE [on NODE] | expect [no] event ID [at NODE] [COUNT times] | \
         expect [no] step STEP [at NODE] | expect NODE runs RESOURCE | expect NODE runs nothing | \
         expect votes NODE... [witness] | expect witness on NODE | expect witness nowhere | \
         expect quorum kept|lost at NODE | expect network NETWORK [of NODE] STATE | expect acknowledged | expect unanswered | expect refused [CODE] | \
         expect refused CODE: ORDER",
        Section::Anywhere,
        Read::Own(conditions::expect),
    ),
];

/// The syntax of every line, for command-line help. Upper-case words are placeholders for names and values.
pub fn forms() -> impl Iterator<Item = &'static str> {
    VERBS.iter().map(|verb| verb.form).chain(acts::MANNERS.iter().map(|manner| manner.1))
}

/// Reads a scenario, without the expected log.
///
/// # Errors
/// Every line that cannot be understood, with the column and what was expected.
pub fn parse(text: &str) -> Result<Script, Vec<Failure>> {
    let mut script = Script::default();
    let mut failures = Vec::new();
    let mut known = Known { groups: CORE_GROUPS.into_iter().map(str::to_owned).collect(), ..Known::default() };
    let mut has_begun = false;
    for (number, raw) in text.lines().enumerate() {
        let line = number + 1;
        if number >= SCRIPT_LINES {
            failures.push(Failure::at(line, format!("a scenario has at most {SCRIPT_LINES} lines")));
            break;
        }
        let words = without_comment(raw);
        if words.is_empty() {
            if let Some(comment) = raw.trim().strip_prefix('#').filter(|_| script.steps.is_empty()) {
                script.story.push(comment.strip_prefix(' ').unwrap_or(comment).to_owned());
            }
            continue;
        }
        match read_line(words, &mut known, &mut has_begun) {
            Ok(kind) => script.steps.push(Step { line, text: words.trim_start().to_owned(), kind }),
            Err(fault) => failures.push(Failure { line, column: Some(fault.column), text: fault.text }),
        }
    }
    if failures.is_empty() && !has_begun {
        let line = text.lines().count().max(1);
        let text = "there is no 'begin'; write it where the preparations end and the story starts".to_owned();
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
    pub networks: Vec<String>,
}

/// Reads one more line of a story that has begun, in a cluster with these names.
///
/// # Errors
/// The parse error.
pub fn parse_line(line: &str, names: Names) -> Result<StepKind, Failure> {
    let Names { nodes, groups, resources, devices, networks } = names;
    let [nodes, groups, resources, networks] =
        [nodes, groups, resources, networks].map(|all| all.into_iter().collect());
    let mut known = Known { nodes, groups, resources, devices, networks };
    read_line(without_comment(line), &mut known, &mut true).map_err(|fault| Failure {
        line: 1,
        column: Some(fault.column),
        text: fault.text,
    })
}

fn read_line(line: &str, known: &mut Known, has_begun: &mut bool) -> Result<StepKind, Fault> {
    let mut words = Words::split(line)?;
    let meaning = read_words(&mut words, known, has_begun);
    meaning.map_err(|text| words.fault(text))
}

fn read_words(words: &mut Words, known: &mut Known, has_begun: &mut bool) -> Meaning {
    let first = words.peek().map(str::to_ascii_lowercase).filter(|_| !acts::is_manner(words, known));
    let Some(verb) = first.and_then(|first| VERBS.iter().find(|v| v.word == first)) else {
        return acts::manner(words, known);
    };
    let with_form = |text: String| format!("{text}. Write: {}", verb.form);
    let wrong_place = match verb.place {
        Section::Before if *has_begun => Some("must come before 'begin'"),
        Section::After if !*has_begun => Some("must come after 'begin'"),
        Section::Before | Section::After | Section::Anywhere => None,
    };
    if let Some(wrong) = wrong_place {
        return Err(format!("'{}' {wrong}", verb.word));
    }
    if known.nodes.is_empty() && verb.word != "nodes" {
        return Err("the first line of a scenario says how many nodes there are: nodes 3".to_owned());
    }
    *has_begun |= verb.word == "begin";
    let kind = match &verb.read {
        // With its verb, because `expect refused` reads an order too.
        Read::Order => acts::order(words, known).map(|order| StepKind::Act(Act::Order(order))),
        Read::Own(read) => words.take("a verb").and_then(|_| read(words, known)),
    };
    let kind = kind.map_err(with_form)?;
    words.end().map_err(with_form)?;
    Ok(kind)
}

/// The verbs of all that can be asked of the cluster, in a sentence.
fn order_words() -> String {
    let words: Vec<&str> = VERBS.iter().filter(|v| matches!(v.read, Read::Order)).map(|v| v.word).collect();
    format!("{}, fail ... on request", words.join(", "))
}

/// All verbs, in a sentence.
fn verb_words() -> String {
    let words: Vec<&str> = VERBS.iter().map(|v| v.word).collect();
    words.join(", ")
}

/// Properties and their values, up to `of`, `from` or the end.
fn values(words: &mut Words) -> Result<Vec<(String, String)>, String> {
    let mut values = Vec::new();
    while !words.is_at_end() && !words.peek().is_some_and(|w| w == "of" || w == "from") {
        let name = words.take("the name of a property")?;
        let value = words.take(&format!("a value of '{name}'"))?;
        values.push((name, value));
    }
    if values.is_empty() {
        return Err("a property and its value are expected".to_owned());
    }
    Ok(values)
}
