//! Every option of cluster.exe (reference 10.1), and its current equivalent.

/// How an option of cluster.exe is translated.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Translation {
    /// A verb with its argument template. `$` is a placeholder for the option's value, and `$,` for
    /// the value's comma-separated items. Without a value, these arguments are omitted.
    Verb(&'static [&'static str]),
    /// Like `Verb`, but the value is required. The second field describes the value, for the error
    /// message.
    VerbWithValue(&'static [&'static str], &'static str),
    /// Like `Verb`, with a default for `--wait`.
    VerbWithWait(&'static [&'static str], &'static str),
    /// Like `Verb`, with the template selected by a value of `on`, `off` or none.
    Switch {
        on: &'static [&'static str],
        off: &'static [&'static str],
        show: &'static [&'static str],
    },
    /// Like `Verb`, followed by the `Name=Value` arguments, or by the property names in the value,
    /// which are then shown.
    Assign(&'static [&'static str]),
    /// `set` if the option has a value or other options are added; `show` if it stands alone.
    SetOrShow { set: &'static [&'static str], show: &'static [&'static str] },
    /// Appends arguments to the verb given by another option.
    Append(&'static [&'static str]),
    /// A complete command under a different noun.
    FullCommand(&'static [&'static str]),
    /// Not supported; with the reason or an alternative.
    Unsupported(&'static str),
}

use Translation::{
    Append, Assign, FullCommand, SetOrShow, Switch, Unsupported, Verb, VerbWithValue, VerbWithWait,
};

impl Translation {
    /// The help text: the equivalent command, or why there is none.
    pub(super) fn help_text(self, noun: &str) -> String {
        let format_command = |template: &[&str]| {
            let mut words = vec!["cluster".to_owned()];
            if !noun.is_empty() {
                words.push(noun.to_owned());
            }
            for arg in template {
                words.push(arg.replace(NAME, "NAME").replace("$,", "VALUES").replace('$', "VALUE"));
            }
            words.join(" ")
        };

        match self {
            Verb(["exe", ..]) => "only in this syntax".to_owned(),
            Verb(template)
            | VerbWithValue(template, _)
            | VerbWithWait(template, _)
            | Switch { on: template, .. }
            | SetOrShow { set: template, .. } => format_command(template),
            Assign(template) => format_command(template) + " [NAME=VALUE ...]",
            FullCommand(template) => format!(
                "cluster {}",
                template
                    .join(" ")
                    .replace(NAME, "NAME")
                    .replace("$,", "VALUES")
                    .replace('$', "VALUE")
            ),
            Append(template) => format!("adds {}", template.join(" ").replace('$', "VALUE")),
            Unsupported(reason) => format!("not supported: {reason}"),
        }
    }
}

/// Placeholder for the object's name in a template.
pub(super) const NAME: &str = "@";

pub(super) struct OptionRow {
    /// The noun, in the current syntax; "" for the cluster itself.
    pub(super) noun: &'static str,
    /// The option; the part in brackets may be omitted.
    pub(super) option: &'static str,
    pub(super) translation: Translation,
}

const fn row(noun: &'static str, option: &'static str, translation: Translation) -> OptionRow {
    OptionRow { noun, option, translation }
}

const NO_ADMIN_EXTENSIONS: &str = "Wolfden has no administration extensions.";
const NO_CRYPTO: &str = "Crypto checkpoints require a cryptographic service that exists only on \
    Windows. Use a registry checkpoint.";
const NO_FORMING: &str =
    "Create a cluster with `cluster up --nodes N --dir DIR` or `cluster node run`.";

/// Default wait time of cluster.exe for a move, in seconds.
const MOVE_SECONDS: &str = "20";
/// The value of `--wait` that means no time limit.
pub(super) const WAIT_UNTIL_DONE: &str = "done";

const PRIVATE: Translation = Assign(&["params", NAME]);

/// All options.
pub(super) const TABLE: &[OptionRow] = &[
    row("node", "stat[us]", Verb(&["show", NAME])),
    row("node", "list", Verb(&["list"])),
    row("node", "pause", Verb(&["pause", NAME])),
    row("node", "resume", Verb(&["resume", NAME])),
    row("node", "stop", Verb(&["stop", NAME])),
    row("node", "evict", Verb(&["evict", NAME])),
    row("node", "prop[erties]", Assign(&["properties", NAME])),
    row("node", "start", Verb(&["start", NAME])),
    row("node", "forcequorum", Append(&["--force-quorum"])),
    row("node", "fq", Append(&["--force-quorum"])),
    row("node", "preventquorum", Append(&["--prevent-quorum"])),
    row("node", "pq", Append(&["--prevent-quorum"])),
    row("node", "clearquarantine", Append(&["--clear-quarantine"])),
    row("node", "cq", Append(&["--clear-quarantine"])),
    row("node", "force[cleanup]", Unsupported("Delete the node folder instead.")),
    row("node", "listinter[faces]", FullCommand(&["interface", "list", "--node", NAME])),
    row("node", "priv[properties]", PRIVATE),
    row("group", "node", Append(&["--node", "$"])),
    row("group", "stat[us]", Verb(&["show", NAME])),
    row("group", "list", Verb(&["list"])),
    row("group", "create", Verb(&["create", NAME])),
    row("group", "delete", Verb(&["delete", NAME])),
    row("group", "ren[ame]", VerbWithValue(&["rename", NAME, "$"], "the new name")),
    row("group", "move[to]", VerbWithWait(&["move", NAME, "--node", "$"], MOVE_SECONDS)),
    row("group", "on[line]", VerbWithWait(&["online", NAME, "--node", "$"], WAIT_UNTIL_DONE)),
    row("group", "off[line]", VerbWithWait(&["offline", NAME], WAIT_UNTIL_DONE)),
    row("group", "prop[erties]", Assign(&["properties", NAME])),
    row("group", "priv[properties]", PRIVATE),
    row("group", "listowners", Verb(&["owners", NAME])),
    row(
        "group",
        "setowners",
        VerbWithValue(&["owners", NAME, "$,"], "the nodes, separated by commas"),
    ),
    row("resource", "stat[us]", Verb(&["show", NAME])),
    row("resource", "list", Verb(&["list"])),
    row("resource", "create", Verb(&["create", NAME])),
    row("resource", "group", Append(&["--group", "$"])),
    row("resource", "type", Append(&["--type", "$"])),
    row("resource", "separate", Append(&["--separate-monitor"])),
    row("resource", "delete", Verb(&["delete", NAME])),
    row("resource", "ren[ame]", VerbWithValue(&["rename", NAME, "$"], "the new name")),
    row("resource", "addowner", VerbWithValue(&["add-owner", NAME, "$"], "a node")),
    row("resource", "removeowner", VerbWithValue(&["remove-owner", NAME, "$"], "a node")),
    row("resource", "listowners", Verb(&["owners", NAME])),
    row("resource", "move[to]", VerbWithValue(&["move-group", NAME, "$"], "a group")),
    row("resource", "prop[erties]", Assign(&["properties", NAME])),
    row("resource", "priv[properties]", Assign(&["params", NAME])),
    row("resource", "fail", Verb(&["fail", NAME])),
    row("resource", "on[line]", VerbWithWait(&["online", NAME], WAIT_UNTIL_DONE)),
    row("resource", "off[line]", VerbWithWait(&["offline", NAME], WAIT_UNTIL_DONE)),
    row("resource", "listdep[endencies]", Verb(&["depend", NAME])),
    row("resource", "adddep[endency]", VerbWithValue(&["add-dependency", NAME, "$"], "a resource")),
    row(
        "resource",
        "removedep[endency]",
        VerbWithValue(&["remove-dependency", NAME, "$"], "a resource"),
    ),
    row(
        "resource",
        "setdep[endency]",
        VerbWithValue(&["depend", NAME, "$"], "an expression such as \"[a] and [b]\""),
    ),
    row(
        "resource",
        "maint[enancemode]",
        Switch {
            on: &["params", NAME, "MaintenanceMode:REG_DWORD=1"],
            off: &["params", NAME, "MaintenanceMode:REG_DWORD=0"],
            show: &["params", NAME, "MaintenanceMode"],
        },
    ),
    row(
        "resource",
        "addcheck[points]",
        VerbWithValue(&["add-checkpoint", NAME, "$,"], "registry keys, separated by commas"),
    ),
    row(
        "resource",
        "removecheck[points]",
        VerbWithValue(&["remove-checkpoint", NAME, "$"], "a registry key"),
    ),
    row("resource", "check[points]", Verb(&["checkpoints", NAME])),
    row("resource", "addcryptocheck[points]", Unsupported(NO_CRYPTO)),
    row("resource", "removecryptocheck[points]", Unsupported(NO_CRYPTO)),
    row("resource", "cryptocheck[points]", Unsupported(NO_CRYPTO)),
    row("restype", "list", Verb(&["list"])),
    row("restype", "stat[us]", Verb(&["show", NAME])),
    row("restype", "create", Verb(&["register", NAME])),
    row("restype", "dll[name]", Append(&["--dll", "$"])),
    row("restype", "type", Append(&["--display", "$"])),
    row("restype", "isalive", Append(&["--is-alive", "$"])),
    row("restype", "looksalive", Append(&["--looks-alive", "$"])),
    row("restype", "delete", Verb(&["unregister", NAME])),
    row("restype", "prop[erties]", Assign(&["properties", NAME])),
    row("restype", "priv[properties]", PRIVATE),
    // Every node can host every type.
    row("restype", "listowners", FullCommand(&["node", "list"])),
    row("network", "stat[us]", Verb(&["show", NAME])),
    row("network", "list", Verb(&["list"])),
    row("network", "ren[ame]", VerbWithValue(&["rename", NAME, "$"], "the new name")),
    row("network", "prop[erties]", Assign(&["properties", NAME])),
    row("network", "priv[properties]", PRIVATE),
    row("network", "listinter[faces]", FullCommand(&["interface", "list", "--network", NAME])),
    row("interface", "stat[us]", Verb(&["list"])),
    row("interface", "list", Verb(&["list"])),
    row("interface", "node", Append(&["--node", "$"])),
    row("interface", "net[work]", Append(&["--network", "$"])),
    row("interface", "prop[erties]", Assign(&["properties", NAME])),
    row("interface", "priv[properties]", PRIVATE),
    row("log", "g[enerate]", Verb(&["--destination", "."])),
    row("log", "copy", Append(&["--destination", "$"])),
    row("log", "node", Append(&["--node", "$"])),
    row("log", "span[minutes]", Append(&["--span", "$"])),
    row("log", "size", FullCommand(&["properties", "ClusterLogSize=$"])),
    row("log", "level", FullCommand(&["properties", "ClusterLogLevel=$"])),
    row(
        "",
        "quorum[resource]",
        SetOrShow { set: &["quorum", "set", "--resource", "$"], show: &["quorum", "show"] },
    ),
    row("", "path", Append(&["--path", "$"])),
    row("", "maxlogsize", Append(&["--max-log-size", "$"])),
    row("", "stat[us]", Verb(&["status"])),
    row("", "prop[erties]", Assign(&["properties"])),
    row("", "ver[sion]", Verb(&["exe", "version"])),
    row("", "list", Verb(&["exe", "list"])),
    row("", "create", Unsupported(NO_FORMING)),
    row(
        "",
        "add[nodes]",
        Unsupported(
            "Run this command on the new node: `cluster node join TOKEN --listen ADDRESS`.",
        ),
    ),
    row("", "ren[ame]", VerbWithValue(&["rename", "$"], "the new name")),
    row("", "listnetpri[ority]", FullCommand(&["network", "priority"])),
    row("", "setnetpri[ority]", FullCommand(&["network", "priority", "$,"])),
    row("", "changepass[word]", Unsupported("Wolfden has no service account.")),
    row("", "priv[properties]", Assign(&["params"])),
    row("", "regext", Unsupported(NO_ADMIN_EXTENSIONS)),
    row("", "unregext", Unsupported(NO_ADMIN_EXTENSIONS)),
    row(
        "",
        "setfail[ureactions]",
        Unsupported("The lab or your service manager restarts the service."),
    ),
    row("", "regadminext", Unsupported(NO_ADMIN_EXTENSIONS)),
    row("", "unregadminext", Unsupported(NO_ADMIN_EXTENSIONS)),
];
