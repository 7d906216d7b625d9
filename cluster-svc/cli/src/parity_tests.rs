//! docs/parity.md compares Wolfden with the real cluster. It is generated from tables in the code, and this test checks
//! that it is current: `UPDATE_EXPECT=1` regenerates it.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use cluster_engine::state::kind_word;
use cluster_engine::state::parity::{Support, TABLE};

use crate::cmdlets;
use crate::legacy::lines;

const HEAD: &str = "# How far this is a failover cluster

Made from the tables of the code by a test (`cluster-svc/cli/src/parity_tests.rs`). The events that Wolfden raises are
in [events.md](events.md).
";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

#[test]
fn the_page_says_what_the_code_says() {
    let mut text = HEAD.to_owned();
    properties(&mut text);
    types(&mut text);
    cmdlets(&mut text);
    old_lines(&mut text);
    let path = root().join("docs/parity.md");
    let present = std::fs::read_to_string(&path).unwrap_or_default();
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        return std::fs::write(&path, text).expect("docs can be written");
    }
    assert!(present == text, "docs/parity.md is stale: run this test with UPDATE_EXPECT=1, and commit it");
}

fn properties(text: &mut String) {
    text.push_str(
        "\n## Common properties\nThose without an effect are checked, kept and returned as they were given.\n\n\
         | object | property | effect |\n|---|---|---|\n",
    );
    for row in TABLE {
        let effect = match row.support {
            Support::Works(proof) => format!("yes: [{}](../{proof})", proof.rsplit('/').next().unwrap_or(proof)),
            Support::Kept(why) => format!("no: {why}"),
        };
        let _ = writeln!(text, "| {} | {} | {effect} |", kind_word(row.object).0, row.name);
    }
}

fn types(text: &mut String) {
    let works = clusres::TYPES.iter().filter(|facts| facts.simulated.is_none()).map(|facts| facts.name);
    let works: Vec<&str> = works.collect();
    let _ = write!(
        text,
        "\n## Resource types\n{} of {} work: {}. What is special about them is in [built-in-types.md](built-in-types.md).\n\n\
         The others are simulated: they have the class, the required dependencies and the private properties of the real ones, go online and \
         offline, can be failed and moved, and do nothing. Their display names say so.\n\n| simulated type | because |\n|---|---|\n",
        works.len(),
        clusres::TYPES.len(),
        works.join(", "),
    );
    for (name, why) in clusres::TYPES.iter().filter_map(|facts| Some((facts.name, facts.simulated?))) {
        let _ = writeln!(text, "| {name} | {why} |");
    }
    text.push_str("\nA type of another maker whose library is not here is played by `simulated.dll`.\n");
}

fn cmdlets(text: &mut String) {
    let known = cmdlets::TABLE.iter().filter(|cmdlet| !cmdlet.lines.is_empty()).count();
    let _ = write!(
        text,
        "\n## Cmdlets\n{known} of {} have command lines that do the same.\n\n| cmdlet | `cluster ...` | what is different |\n|---|---|---|\n",
        cmdlets::TABLE.len()
    );
    for cmdlet in cmdlets::TABLE {
        let lines: Vec<String> = cmdlet.lines.iter().map(|line| format!("`{}`", in_a_cell(line))).collect();
        let _ = writeln!(text, "| {} | {} | {} |", cmdlet.name, lines.join("<br>"), in_a_cell(cmdlet.note));
    }
}

fn old_lines(text: &mut String) {
    let same = lines::LINES.iter().filter(|line| line.standing == lines::Compatibility::Same).count();
    let _ = write!(
        text,
        "\n## Lines of cluster.exe\n{same} of {} do the same, as far as the reference tells. The columns of nodes, groups and resources are those of \
         published output; for properties, owners and networks there was none to compare with.\n\n\
         | `cluster ...` | today | what is different |\n|---|---|---|\n",
        lines::LINES.len()
    );
    for line in lines::LINES {
        let different = match line.standing {
            lines::Compatibility::Same => "",
            lines::Compatibility::Differs(what) => what,
        };
        let _ =
            writeln!(text, "| `{}` | `{}` | {} |", in_a_cell(line.line), in_a_cell(line.present), in_a_cell(different));
    }
}

/// A bar would end the cell.
fn in_a_cell(text: &str) -> String {
    text.replace('|', "\\|")
}
