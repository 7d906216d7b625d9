//! `cluster resource debug`: how to get a debugger into the library of a resource.

use std::fs;
use std::path::Path;

use cluster_engine::code::ERROR_RESOURCE_NOT_AVAILABLE;
use cluster_view::{ResourceView, TypeView};
use object::Object;
use serde_json::json;

use super::session::Session;
use super::trouble::Trouble;

/// 1 and more: only the parent of a process, or root, may attach to it.
const ATTACH_SETTING: &str = "/proc/sys/kernel/yama/ptrace_scope";

pub(super) async fn debug(session: &Session, name: &str) -> Result<(), Trouble> {
    let answer = session.get(&["resources", name]).await?;
    let resource: ResourceView = session.read(&answer)?;
    let Some(process) = resource.monitor_process_id else {
        let message = format!("'{}' is not loaded in any process. Bring it online first", resource.name);
        return Err(Trouble::Unreached { code: ERROR_RESOURCE_NOT_AVAILABLE, message });
    };
    let kind: TypeView = session.read(&session.get(&["resource-types", &resource.resource_type]).await?)?;
    // Only those who may debug a process can read this.
    let maps = fs::read_to_string(format!("/proc/{process}/maps")).unwrap_or_default();
    let is_restricted = fs::read_to_string(ATTACH_SETTING).is_ok_and(|setting| setting.trim() != "0");
    let is_root = rustix::process::geteuid().is_root();
    let command = command(process, symbols(&maps, &kind.dll_name).as_deref(), is_restricted && !is_root);
    let shown = json!({ "Name": resource.name, "OwnerNode": resource.owner_node, "MonitorProcessId": process,
        "Command": command });
    session.print(&shown, || {
        Ok(format!(
            "{} lives in process {process} of node {}:\n    {command}\nWhile the debugger keeps the process stopped, no time limit passes and nothing fails in it.\nLet it continue at least once before you detach, and detach before you quit.\n",
            resource.name, resource.owner_node,
        ))
    })
}

fn command(process: u32, symbols: Option<&str>, needs_root: bool) -> String {
    let sudo = if needs_root { "sudo " } else { "" };
    let symbols = symbols.map(|words| format!(" -ex '{words}'")).unwrap_or_default();
    format!("{sudo}gdb -p {process}{symbols}")
}

/// gdb finds the libraries of this system by itself. A Windows DLL it has to be told, and how far it lies from the address that it
/// was linked for.
fn symbols(maps: &str, dll_name: &str) -> Option<String> {
    let name = dll_name.rsplit(['/', '\\']).next().filter(|_| cluster_node::wine::choice::is_windows_dll(dll_name))?;
    let (base, path) = maps.lines().find_map(|line| {
        let path = line.get(line.find('/')?..)?;
        let is_it = cluster_api::names::same(Path::new(path).file_name()?.to_str()?, name);
        let base = line.split_once('-').filter(|_| is_it)?.0;
        Some((u64::from_str_radix(base, 16).ok()?, path))
    })?;
    let bytes = fs::read(path).ok()?;
    let linked_for = object::File::parse(&*bytes).ok()?.relative_address_base();
    // gdb adds it without regard to overflow.
    Some(format!("add-symbol-file \"{path}\" -o {:#x}", base.wrapping_sub(linked_for)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_windows_dll_has_to_be_told_to_gdb() {
        assert_eq!(command(7, None, false), "gdb -p 7");
        assert_eq!(command(7, Some("x"), true), "sudo gdb -p 7 -ex 'x'");
        assert_eq!(symbols("7f0000000000-7f0000001000 r-xp 00000000 08:01 7 /opt/a.so\n", "/opt/a.so"), None);
        assert_eq!(symbols("", "C:\\a.dll"), None);
    }
}
