//! `cluster repair`: shows the journals of stopped nodes, and rebuilds their cluster from one of
//! them.
//!
//! A salvage is the usable part of a node's journal, and its damage is the reason why that part
//! ends before the journal does. The source is the salvage from which the cluster is rebuilt.

use std::fmt::Write as _;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, bail};
use serde_json::{Value, json};
use wolfden_api::shell;
use wolfden_node::store::identity::FILE_NAME;
use wolfden_node::store::repair::{RepairError, Salvage};
use wolfden_view::rfc3339;

use crate::args::Repair;
use crate::error::{PathContext, output_closed, usage_error};
use crate::output::{self, escape};

/// A node's folder, and the result of reading the journal in that folder.
type NodeJournal = (PathBuf, Result<Salvage, RepairError>);

/// Reads every node's journal, chooses the source, prints a report and returns the exit code. The
/// cluster is rebuilt only with `--write`.
pub(crate) fn run(options: &Repair, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    if wolfden_lab::is_running(&options.dir) {
        bail!(
            "{}: a lab is running in this folder; stop it first (Ctrl-C, or `cluster down`)",
            options.dir.display()
        );
    }

    let folders = node_folders(&options.dir).with_path(&options.dir)?;
    let mut journals: Vec<NodeJournal> =
        folders.into_iter().map(|f| (f.clone(), Salvage::read(&f, options.until))).collect();
    if let Some((_, Err(running))) =
        journals.iter().find(|(_, loaded)| matches!(loaded, Err(RepairError::Running(_))))
    {
        return Err(usage_error(running.to_string()));
    }

    let nodes: Vec<Value> = journals.iter().map(journal_summary).collect();
    let source = take_source(&mut journals, options.node.as_deref()).with_path(&options.dir)?;
    let node = source.node().to_owned();
    let (_, last_entry) = source.range();
    let shown_entries = &source.entries[source.entries.len().saturating_sub(options.entries)..];
    let mut text = match is_json {
        true => format!(
            "{}\n",
            json!({
                "Nodes": nodes,
                "Source": node,
                "Entries": shown_entries,
                "Written": options.write
            })
        ),
        false => format_report(&nodes, &node, shown_entries),
    };

    let others: Vec<PathBuf> = journals.into_iter().map(|(folder, _)| folder).collect();
    let advice = if options.write {
        source.rebuild_cluster(&others).with_path(&options.dir)?;
        let is_node_folder = options.dir.join(FILE_NAME).exists();
        let next_step = if is_node_folder {
            "Start this node. The other nodes rejoin automatically. If a node fails to \
             start, use --rebuild."
                .to_owned()
        } else {
            format!("Start the lab with: cluster up --dir {}", shell::quote(options.dir.display()))
        };
        format!(
            "The cluster was rebuilt from {node}, up to entry {last_entry}. The old stores are \
             kept as store.aside-N. Read-only tokens are revoked.\n{next_step}"
        )
    } else {
        format!(
            "Nothing was changed. If most nodes are intact, start them and rebuild the others from \
             them (--rebuild).\n\
             Otherwise, add --write to rebuild the cluster from {node}. This discards every change \
             after entry {last_entry}."
        )
    };

    if !is_json {
        let _ = writeln!(text, "\n{advice}");
    }
    out.write_all(escape::escape_text(&text).as_bytes()).map_err(output_closed)?;
    Ok(0)
}

/// `dir` itself if it is a node's folder, otherwise the node folders in it.
fn node_folders(dir: &Path) -> Result<Vec<PathBuf>> {
    if dir.join(FILE_NAME).exists() {
        return Ok(vec![dir.to_owned()]);
    }

    // This reports a folder that is missing or unreadable.
    std::fs::read_dir(dir)?;
    let mut folders = wolfden_lab::node_folders(dir);
    folders.retain(|folder| folder.join(FILE_NAME).exists() || folder.join("store").is_dir());
    if folders.is_empty() {
        bail!("no node was found; specify a lab folder (`cluster up --dir`) or a node folder");
    }
    Ok(folders)
}

/// Removes and returns the journal to rebuild from: the named node's, or else the most recent one.
fn take_source(journals: &mut Vec<NodeJournal>, node: Option<&str>) -> Result<Salvage> {
    let usable = journals
        .iter()
        .enumerate()
        .filter_map(|(position, (_, loaded))| Some((position, loaded.as_ref().ok()?)));
    let matching = usable.filter(|(_, salvage)| {
        node.is_none_or(|name| wolfden_api::names::same(salvage.node(), name))
    });
    if let Some((position, _)) = matching.max_by_key(|(_, salvage)| salvage.recency()) {
        let (_, loaded) = journals.remove(position);
        return Ok(loaded?);
    }

    let state = |(folder, loaded): &NodeJournal| match loaded {
        Ok(salvage) => format!("\n  {} is usable", salvage.node()),
        Err(error) => format!("\n  {}: {error}", folder.display()),
    };
    let states: String = journals.iter().map(state).collect();
    Err(match node {
        Some(name) => anyhow!("there is no usable journal for node '{name}':{states}"),
        None => anyhow!(
            "no journal is usable:{states}\nRestore a copy of the folder, or give the output of \
             `cluster registry export --dir NODE` to `cluster registry import` in a new cluster."
        ),
    })
}

fn journal_summary((folder, loaded): &NodeJournal) -> Value {
    match loaded {
        Ok(salvage) => {
            let (snapshot, last) = salvage.range();
            json!({
                "Node": salvage.node(),
                "Snapshot": snapshot,
                "LastUsable": last,
                "Damage": salvage.damage
            })
        }
        Err(error) => {
            json!({
                "Node": folder.file_name().unwrap_or_default().to_string_lossy(),
                "Damage": error.to_string()
            })
        }
    }
}

fn format_report(
    nodes: &[Value],
    source: &str,
    entries: &[wolfden_node::store::repair::ReplayedEntry],
) -> String {
    const COLUMNS: [&str; 4] = ["Node", "Snapshot", "LastUsable", "Damage"];
    let nodes = output::table(
        &COLUMNS,
        nodes.iter().map(|node| COLUMNS.map(|column| output::format_value(&node[column]))),
    );
    let rows = entries.iter().map(|entry| {
        let panics = entry.panics.iter().map(|message| format!("PANIC: {message}"));
        let commands: Vec<String> = entry.commands.iter().cloned().chain(panics).collect();
        [entry.index.to_string(), entry.term.to_string(), rfc3339(entry.time), commands.join(", ")]
    });
    format!(
        "{nodes}\nThe last usable entries of {source}:\n{}",
        output::table(&["Entry", "Term", "Time", "Commands"], rows)
    )
}
