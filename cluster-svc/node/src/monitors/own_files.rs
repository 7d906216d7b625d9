//! A node that has files of its own sees the user's edits only after a moment, and a loaded library
//! never. So they are brought up to date before a monitor needs them.

use std::collections::BTreeSet;

use resmon::protocol::ToMonitor;
use wolfden_api::call::EntryPoint;
use wolfden_os::machine_entry;

use super::process::MonitorConfig;
use crate::library_file;
use crate::wine::prefix;

/// Call this before a monitor gets these messages.
pub(super) async fn prepare(config: &MonitorConfig, messages: &[ToMonitor]) {
    if !machine_entry::has_own_files() {
        return;
    }
    let libraries: BTreeSet<String> = messages.iter().filter_map(library_of).cloned().collect();
    let starts = messages
        .iter()
        .any(|found| matches!(found, ToMonitor::Call { entry: EntryPoint::Online, .. }));
    if libraries.is_empty() && !starts {
        return;
    }

    let node_dir = config.wine_prefix.parent().unwrap_or(&config.wine_prefix).to_owned();
    // The monitor reports a library that is missing, and the lab a switch that has failed.
    let _ = tokio::task::spawn_blocking(move || {
        for path in libraries.iter().filter_map(|name| library_file::find(name, &node_dir)) {
            let _ = machine_entry::share(&path);
        }
        starts.then(machine_entry::show_edits)
    })
    .await;
}

/// Otherwise each node would make and keep its own template of a Wine prefix.
pub(crate) fn share_wine_cache() {
    if machine_entry::has_own_files()
        && let Some(folder) = prefix::cache_dir()
    {
        let _ = machine_entry::share(&folder);
    }
}

fn library_of(message: &ToMonitor) -> Option<&String> {
    match message {
        ToMonitor::Call { entry: EntryPoint::Open(spec), .. } => Some(&spec.resource_type.dll_name),
        ToMonitor::TypeControl { resource_type, .. }
        | ToMonitor::ProbeType { resource_type, .. } => Some(&resource_type.dll_name),
        ToMonitor::Inspect { dll_name, .. } | ToMonitor::Reload { dll_name } => Some(dll_name),
        _ => None,
    }
}
