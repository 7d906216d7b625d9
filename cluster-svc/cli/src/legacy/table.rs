//! Every option of cluster.exe (reference 10.1), and its current equivalent.

/// What becomes of an old option.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Meaning {
    /// `noun verb NAME`, then the words; `$` stands for the option's value, and words with it are left out without one.
    Verb(&'static [&'static str]),
    /// As `Verb`, and the value must be there.
    VerbOf(&'static [&'static str], &'static str),
    /// As `Verb`, and waits so long when the line does not say how long.
    Waits(&'static [&'static str], &'static str),
    /// As `Verb`, by a value that is `on`, `off` or missing.
    Switch { on: &'static [&'static str], off: &'static [&'static str], shows: &'static [&'static str] },
    /// As `Verb`, followed by the `Name=Value` words of the command line, or by the names in the value, which are then shown.
    Assign(&'static [&'static str]),
    /// The one when it has a value or other options add to it, the other when it stands alone.
    Either { sets: &'static [&'static str], shows: &'static [&'static str] },
    /// Adds words to the verb given by another option.
    Adds(&'static [&'static str]),
    /// Another noun has it: a whole command.
    Whole(&'static [&'static str]),
    /// Known in cluster.exe, not here: why, and what to do.
    Unsupported(&'static str),
}
use Meaning::{Adds, Assign, Either, Switch, Unsupported, Verb, VerbOf, Waits, Whole};

impl Meaning {
    /// The present command, or why there is none, for the help.
    pub(super) fn told(self, noun: &str) -> String {
        let of_noun = |words: &[&str]| {
            let words =
                words.iter().map(|word| word.replace(NAME, "NAME").replace("$,", "VALUES").replace('$', "VALUE"));
            let noun = Some(noun.to_owned()).filter(|noun| !noun.is_empty());
            ["cluster".to_owned()].into_iter().chain(noun).chain(words).collect::<Vec<_>>().join(" ")
        };
        match self {
            Verb(["exe", ..]) => "only in this syntax".to_owned(),
            Verb(words)
            | VerbOf(words, _)
            | Waits(words, _)
            | Switch { on: words, .. }
            | Either { sets: words, .. } => of_noun(words),
            Assign(words) => of_noun(words) + " [NAME=VALUE ...]",
            Whole(words) => format!(
                "cluster {}",
                words.join(" ").replace(NAME, "NAME").replace("$,", "VALUES").replace('$', "VALUE")
            ),
            Adds(words) => format!("adds {}", words.join(" ").replace('$', "VALUE")),
            Unsupported(why) => format!("not here: {why}"),
        }
    }
}

/// The place of the object's name in the words of a verb.
pub(super) const NAME: &str = "@";

pub(super) struct Row {
    /// Present nouns to which the row belongs.
    pub(super) noun: &'static str,
    /// The option; what stands in brackets may be left out.
    pub(super) option: &'static str,
    pub(super) meaning: Meaning,
}

const fn row(noun: &'static str, option: &'static str, meaning: Meaning) -> Row {
    Row { noun, option, meaning }
}

const NO_ADMIN_EXTENSIONS: &str = "There are no administration extensions here.";
const NO_CRYPTO: &str =
    "Crypto checkpoints keep keys of a cryptographic service that exists on Windows only. Use a registry checkpoint.";
const NO_FORMING: &str = "Clusters are formed by `cluster up --nodes N --dir DIR` or `cluster-svc run --form`.";

/// How long cluster.exe waits for a move when nothing is said, in seconds.
const MOVE_SECONDS: &str = "20";
/// `--wait` for as long as it takes.
pub(super) const DONE: &str = "done";

const PRIVATE: Meaning = Assign(&["params", NAME]);

/// The whole translation.
pub(super) const TABLE: &[Row] = &[
    row("node", "stat[us]", Verb(&["show", NAME])),
    row("node", "list", Verb(&["list"])),
    row("node", "pause", Verb(&["pause", NAME])),
    row("node", "resume", Verb(&["resume", NAME])),
    row("node", "stop", Verb(&["stop", NAME])),
    row("node", "evict", Verb(&["evict", NAME])),
    row("node", "prop[erties]", Assign(&["properties", NAME])),
    row("node", "start", Verb(&["start", NAME])),
    row("node", "forcequorum", Adds(&["--force-quorum"])),
    row("node", "fq", Adds(&["--force-quorum"])),
    row("node", "preventquorum", Adds(&["--prevent-quorum"])),
    row("node", "pq", Adds(&["--prevent-quorum"])),
    row("node", "clearquarantine", Adds(&["--clear-quarantine"])),
    row("node", "cq", Adds(&["--clear-quarantine"])),
    row("node", "force[cleanup]", Unsupported("Delete the folder of the node instead.")),
    row("node", "listinter[faces]", Whole(&["interface", "list", "--node", NAME])),
    row("node", "priv[properties]", PRIVATE),
    row("group", "node", Adds(&["--node", "$"])),
    row("group", "stat[us]", Verb(&["show", NAME])),
    row("group", "list", Verb(&["list"])),
    row("group", "create", Verb(&["create", NAME])),
    row("group", "delete", Verb(&["delete", NAME])),
    row("group", "ren[ame]", VerbOf(&["rename", NAME, "$"], "the new name")),
    row("group", "move[to]", Waits(&["move", NAME, "--node", "$"], MOVE_SECONDS)),
    row("group", "on[line]", Waits(&["online", NAME, "--node", "$"], DONE)),
    row("group", "off[line]", Waits(&["offline", NAME], DONE)),
    row("group", "prop[erties]", Assign(&["properties", NAME])),
    row("group", "priv[properties]", PRIVATE),
    row("group", "listowners", Verb(&["owners", NAME])),
    row("group", "setowners", VerbOf(&["owners", NAME, "$,"], "the nodes, separated by commas")),
    row("resource", "stat[us]", Verb(&["show", NAME])),
    row("resource", "list", Verb(&["list"])),
    row("resource", "create", Verb(&["create", NAME])),
    row("resource", "group", Adds(&["--group", "$"])),
    row("resource", "type", Adds(&["--type", "$"])),
    row("resource", "separate", Adds(&["--separate-monitor"])),
    row("resource", "delete", Verb(&["delete", NAME])),
    row("resource", "ren[ame]", VerbOf(&["rename", NAME, "$"], "the new name")),
    row("resource", "addowner", VerbOf(&["add-owner", NAME, "$"], "a node")),
    row("resource", "removeowner", VerbOf(&["remove-owner", NAME, "$"], "a node")),
    row("resource", "listowners", Verb(&["owners", NAME])),
    row("resource", "move[to]", VerbOf(&["move-group", NAME, "$"], "a group")),
    row("resource", "prop[erties]", Assign(&["properties", NAME])),
    row("resource", "priv[properties]", Assign(&["params", NAME])),
    row("resource", "fail", Verb(&["fail", NAME])),
    row("resource", "on[line]", Waits(&["online", NAME], DONE)),
    row("resource", "off[line]", Waits(&["offline", NAME], DONE)),
    row("resource", "listdep[endencies]", Verb(&["depend", NAME])),
    row("resource", "adddep[endency]", VerbOf(&["add-dependency", NAME, "$"], "a resource")),
    row("resource", "removedep[endency]", VerbOf(&["remove-dependency", NAME, "$"], "a resource")),
    row("resource", "setdep[endency]", VerbOf(&["depend", NAME, "$"], "an expression such as \"[a] and [b]\"")),
    row(
        "resource",
        "maint[enancemode]",
        Switch {
            on: &["params", NAME, "MaintenanceMode:REG_DWORD=1"],
            off: &["params", NAME, "MaintenanceMode:REG_DWORD=0"],
            shows: &["params", NAME, "MaintenanceMode"],
        },
    ),
    row("resource", "addcheck[points]", VerbOf(&["add-checkpoint", NAME, "$,"], "registry keys, separated by commas")),
    row("resource", "removecheck[points]", VerbOf(&["remove-checkpoint", NAME, "$"], "a registry key")),
    row("resource", "check[points]", Verb(&["checkpoints", NAME])),
    row("resource", "addcryptocheck[points]", Unsupported(NO_CRYPTO)),
    row("resource", "removecryptocheck[points]", Unsupported(NO_CRYPTO)),
    row("resource", "cryptocheck[points]", Unsupported(NO_CRYPTO)),
    row("restype", "list", Verb(&["list"])),
    row("restype", "stat[us]", Verb(&["show", NAME])),
    row("restype", "create", Verb(&["register", NAME])),
    row("restype", "dll[name]", Adds(&["--dll", "$"])),
    row("restype", "type", Adds(&["--display", "$"])),
    row("restype", "isalive", Adds(&["--is-alive", "$"])),
    row("restype", "looksalive", Adds(&["--looks-alive", "$"])),
    row("restype", "delete", Verb(&["unregister", NAME])),
    row("restype", "prop[erties]", Assign(&["properties", NAME])),
    row("restype", "priv[properties]", PRIVATE),
    // Every node can host every type.
    row("restype", "listowners", Whole(&["node", "list"])),
    row("network", "stat[us]", Verb(&["show", NAME])),
    row("network", "list", Verb(&["list"])),
    row("network", "ren[ame]", VerbOf(&["rename", NAME, "$"], "the new name")),
    row("network", "prop[erties]", Assign(&["properties", NAME])),
    row("network", "priv[properties]", PRIVATE),
    row("network", "listinter[faces]", Whole(&["interface", "list", "--network", NAME])),
    row("interface", "stat[us]", Verb(&["list"])),
    row("interface", "list", Verb(&["list"])),
    row("interface", "node", Adds(&["--node", "$"])),
    row("interface", "net[work]", Adds(&["--network", "$"])),
    row("interface", "prop[erties]", Assign(&["properties", NAME])),
    row("interface", "priv[properties]", PRIVATE),
    row("log", "g[enerate]", Verb(&["--destination", "."])),
    row("log", "copy", Adds(&["--destination", "$"])),
    row("log", "node", Adds(&["--node", "$"])),
    row("log", "span[minutes]", Adds(&["--span", "$"])),
    row("log", "size", Whole(&["properties", "ClusterLogSize=$"])),
    row("log", "level", Whole(&["properties", "ClusterLogLevel=$"])),
    row("", "quorum[resource]", Either { sets: &["quorum", "set", "--resource", "$"], shows: &["quorum", "show"] }),
    row("", "path", Adds(&["--path", "$"])),
    row("", "maxlogsize", Adds(&["--max-log-size", "$"])),
    row("", "stat[us]", Verb(&["status"])),
    row("", "prop[erties]", Assign(&["properties"])),
    row("", "ver[sion]", Verb(&["exe", "version"])),
    row("", "list", Verb(&["exe", "list"])),
    row("", "create", Unsupported(NO_FORMING)),
    row(
        "",
        "add[nodes]",
        Unsupported("A node joins by itself: `cluster-svc run --node NAME --dir DIR --join ADDRESS`."),
    ),
    row("", "ren[ame]", VerbOf(&["rename", "$"], "the new name")),
    row("", "listnetpri[ority]", Whole(&["network", "priority"])),
    row("", "setnetpri[ority]", Whole(&["network", "priority", "$,"])),
    row("", "changepass[word]", Unsupported("There is no service account here.")),
    row("", "priv[properties]", Assign(&["params"])),
    row("", "regext", Unsupported(NO_ADMIN_EXTENSIONS)),
    row("", "unregext", Unsupported(NO_ADMIN_EXTENSIONS)),
    row("", "setfail[ureactions]", Unsupported("The service is started again by the lab, or by whatever runs it.")),
    row("", "regadminext", Unsupported(NO_ADMIN_EXTENSIONS)),
    row("", "unregadminext", Unsupported(NO_ADMIN_EXTENSIONS)),
];
