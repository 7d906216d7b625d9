//! Shell completion for the names of objects in the running cluster.
//!
//! The scripts that clap generates complete only subcommands and options. This module appends a few
//! lines to each script, which get object names from `cluster complete`.

use anyhow::Result;
use clap_complete::Shell;
use wolfden_api::rpc::Kind;

use crate::help_examples;
use crate::output::escape;
use crate::session::Session;

/// Offers object names where there are any, otherwise clap's completions. A name is escaped unless
/// it is quoted.
const BASH: &str = r#"
_cluster_names() {
    _cluster "$@"
    local current="${COMP_WORDS[COMP_CWORD]}" name names=()
    [[ "$current" == -* ]] && return
    local typed="${current//\\/}"
    typed="${typed#[\"\']}"
    while IFS= read -r name; do
        [[ -n "$name" && "${name//\\/}" == "$typed"* ]] || continue
        [[ "$current" == \"* ]] && name="${name//\\/\\\\}"
        [[ "$current" == [\"\']* ]] || name="$(printf '%q' "$name")"
        names+=("$name")
    done < <(cluster complete -- "${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null)
    [[ ${#names[@]} -gt 0 ]] && COMPREPLY=("${names[@]}")
}
complete -F _cluster_names -o bashdefault -o default cluster
"#;

const ZSH: &str = r#"
_cluster_names() {
    local -a names
    [[ "$words[CURRENT]" == -* ]] || names=(${(f)"$(cluster complete -- "${(@Q)words[2,CURRENT-1]}" 2>/dev/null)"})
    if (( $#names )); then compadd -a names; else _cluster "$@"; fi
}
compdef _cluster_names cluster
# zsh loads this file for the first Tab, which it has to answer too.
if [[ "$funcstack[1]" == _cluster ]]; then _cluster_names "$@"; fi
"#;

/// clap ends its script for zsh with a statement that answers the first Tab without the names.
const ZSH_ENDING: &str = r#"if [ "$funcstack[1]" = "_cluster" ]"#;

const FISH: &str = r#"
complete -c cluster -a '(cluster complete -- (commandline -opc)[2..] 2>/dev/null)'
"#;

/// The script for a shell.
pub(crate) fn script(shell: Shell) -> String {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut help_examples::grammar(), "cluster", &mut script);
    let names = match shell {
        Shell::Bash => BASH,
        Shell::Zsh => ZSH,
        Shell::Fish => FISH,
        _ => "",
    };
    let script = String::from_utf8_lossy(&script);
    script.rsplit_once(ZSH_ENDING).map_or(&*script, |(before, _)| before).to_owned() + names
}

/// Prints the object names that can follow `args`, one per line.
pub(crate) async fn run(session: &Session, args: &[String]) -> Result<()> {
    let Some(kind) = kind_after(args) else { return Ok(()) };
    let names = super::objects::object_names(session, kind).await?;
    session.print_text(
        &names.iter().map(|name| format!("{}\n", escape::escape_line(name))).collect::<String>(),
    )
}

/// Options whose value is an object name, with the kind of those objects.
const OPTIONS: &[(&str, Kind)] = &[
    ("--node", Kind::Node),
    ("--target", Kind::Node),
    ("--group", Kind::Group),
    ("--type", Kind::ResourceType),
];

/// For each noun, the kind of the first argument of its verbs.
const NOUNS: &[(&str, Kind)] = &[
    ("node", Kind::Node),
    ("group", Kind::Group),
    ("resource", Kind::Resource),
    ("res", Kind::Resource),
    ("restype", Kind::ResourceType),
    ("network", Kind::Network),
    ("net", Kind::Network),
    ("interface", Kind::NetInterface),
    ("group-set", Kind::GroupSet),
    ("affinity-rule", Kind::AffinityRule),
    ("lab", Kind::Node),
];

/// The kind of the objects whose names can follow `args`.
fn kind_after(args: &[String]) -> Option<Kind> {
    let find = |table: &[(&str, Kind)], arg: &str| {
        table.iter().find(|(w, _)| *w == arg).map(|(_, kind)| *kind)
    };
    if let Some(kind) = args.last().and_then(|arg| find(OPTIONS, arg)) {
        return Some(kind);
    }

    let is_option_value = |index: usize| {
        index > 0 && (find(OPTIONS, &args[index - 1]).is_some() || args[index - 1] == "--cluster")
    };
    let positionals = args
        .iter()
        .enumerate()
        .filter(|(index, arg)| !arg.starts_with('-') && !is_option_value(*index));
    let positionals: Vec<&str> = positionals.map(|(_, arg)| arg.as_str()).collect();

    match positionals[..] {
        [_, "list" | "create" | "register" | "new"] | ["lab", "add" | "add-disk" | "remove"] => {
            None
        }
        [noun, _] => find(NOUNS, noun),
        ["group", "move", _]
        | ["group", "owners", _, ..]
        | ["lab", "kill", ..]
        | ["lab", "cut" | "restore", ..] => Some(Kind::Node),
        ["resource" | "res", "add-owner" | "remove-owner", _] => Some(Kind::Node),
        ["resource" | "res", "add-dependency" | "remove-dependency", _] => Some(Kind::Resource),
        ["resource" | "res", "move-group", _]
        | ["group-set" | "affinity-rule", "add" | "remove", _] => Some(Kind::Group),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::commands::tests::run_lines;
    use wolfden_server::fake_cluster::FakeBackend;

    #[test]
    fn completes_names_valid_at_the_cursor() {
        let fake = FakeBackend::new();
        let check = |line: &str, names: &str| {
            let args: Vec<&str> = ["complete", "--"].into_iter().chain(line.split(' ')).collect();
            let output = run_lines(&fake, &[&args]);
            assert_eq!(
                output.split_once('\n').map(|(_, names)| names.trim_end()),
                Some(names),
                "cluster {line}"
            );
        };
        check("resource show", "Web IP\nWeb Site");
        check("group move Web", "n1\nn2\nn3");
        check("group move --node n1", "Available Storage\nCluster Group\nWeb");
        check(
            "resource create X --type",
            "File Share Witness\nGeneric Application\nIP Address\nNetwork Name\nPhysical Disk",
        );
        check("group create", "");
        check("status", "");
    }

    /// A shell function stands in for the `cluster` executable.
    #[test]
    fn bash_script_completes_and_escapes_names() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("cluster.bash");
        std::fs::write(&file, script(Shell::Bash)).expect("written");
        let check = |typed: &str, expected: &str| {
            let test = format!(
                "source '{}'\ncluster() {{ [[ \"$*\" == 'complete -- resource show' ]] && printf \
                 '%s\\n' 'Web IP' 'Web Site' DB 'G:\\x'; }}\n\
                 COMP_WORDS=(cluster resource show '{typed}'); COMP_CWORD=3\n\
                 _cluster_names cluster '{typed}' show; printf '%s|' \"${{COMPREPLY[@]}}\"",
                file.display()
            );
            let output =
                Command::new("bash").args(["--norc", "-c", &test]).output().expect("bash is there");
            assert_eq!(
                String::from_utf8_lossy(&output.stdout),
                expected,
                "{}",
                String::from_utf8_lossy(&output.stderr)
            );
        };
        check("We", "Web\\ IP|Web\\ Site|");
        check("Web\\ S", "Web\\ Site|");
        check("\"Web I", "Web IP|");
        check("D", "DB|");
        check(r"G:\\x", r"G:\\x|");
        check("\"G", r"G:\\x|");
    }
}
