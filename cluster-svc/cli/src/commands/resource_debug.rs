//! `cluster resource debug`: prints the gdb command that attaches to the monitor hosting a
//! resource.

use std::fs;
use std::path::Path;

use anyhow::Result;
use object::Object;
use serde_json::json;
use wolfden_api::codes::win32::ERROR_RESOURCE_NOT_AVAILABLE;
use wolfden_api::shell;

use crate::error::state_not_reached;
use crate::session::Session;

/// Prints the gdb command without running it. The command starts with `sudo` if this computer
/// restricts debugging and the user is not root.
pub(super) async fn debug(session: &Session, name: &str) -> Result<()> {
    let resource = session.client.resource(name).await?;
    let Some(pid) = resource.monitor_process_id else {
        let message =
            format!("'{}' is not loaded in any process. Bring it online first", resource.name);
        return Err(state_not_reached(ERROR_RESOURCE_NOT_AVAILABLE, message));
    };

    let resource_type = session.client.resource_type(&resource.resource_type).await?;
    let maps = wolfden_os::extras::memory_maps(pid.cast_signed());
    let is_restricted = wolfden_os::extras::is_debugging_restricted();
    let is_root = rustix::process::geteuid().is_root();
    let is_separate = session.client.lab().await.is_ok_and(|lab| lab.switch.is_some());
    let command = gdb_command(
        pid,
        add_symbol_file_command(&maps, &resource_type.dll_name).as_deref(),
        is_restricted && !is_root,
        is_separate,
    );

    let json_output = json!({
        "Name": resource.name,
        "OwnerNode": resource.owner_node,
        "MonitorProcessId": pid,
        "Command": command
    });
    session.print(&json_output, || {
        format!(
            "{} is running in process {pid} on node {}:\n    {command}\n\
             Timeouts are suspended while the process is stopped in the debugger, so its resources \
             do not fail.\nContinue the process at least once before you detach, and detach before \
             you quit.\n",
            resource.name, resource.owner_node,
        )
    })
}

fn gdb_command(pid: u32, symbols: Option<&str>, needs_root: bool, is_separate: bool) -> String {
    let sudo = if needs_root { "sudo " } else { "" };
    let symbols =
        symbols.map(|gdb_line| format!(" -ex {}", shell::quote(gdb_line))).unwrap_or_default();
    // gdb would look for the libraries in the node's mount namespace, which only root can enter.
    let root = if is_separate { " -iex 'set sysroot /'" } else { "" };
    format!("{sudo}gdb{root} -p {pid}{symbols}")
}

/// The gdb command that loads the symbols of a Windows DLL, offset by the distance between its load
/// address and its image base. `None` for a native library, which gdb finds by itself.
fn add_symbol_file_command(maps: &str, dll_name: &str) -> Option<String> {
    if !wolfden_node::wine::host_selection::is_windows_dll(dll_name) {
        return None;
    }

    let name = dll_name.rsplit(['/', '\\']).next()?;
    // Each line has the format of /proc/PID/maps: `START-END PERMISSIONS OFFSET DEVICE INODE PATH`.
    let (base, path) = maps.lines().find_map(|line| {
        let path = line.get(line.find('/')?..)?;
        if !wolfden_api::names::same(Path::new(path).file_name()?.to_str()?, name) {
            return None;
        }
        let (base, _) = line.split_once('-')?;
        Some((u64::from_str_radix(base, 16).ok()?, path))
    })?;

    let bytes = fs::read(path).ok()?;
    let image_base = object::File::parse(&*bytes).ok()?.relative_address_base();
    let path = path.replace('\\', "\\\\").replace('"', "\\\"");
    // gdb's addition of the offset wraps as well.
    Some(format!("add-symbol-file \"{path}\" -o {:#x}", base.wrapping_sub(image_base)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gdb_command_adds_a_symbol_file_only_for_windows_dlls() {
        assert_eq!(gdb_command(7, None, false, false), "gdb -p 7");
        assert_eq!(gdb_command(7, None, false, true), "gdb -iex 'set sysroot /' -p 7");
        assert_eq!(gdb_command(7, Some("x"), true, false), "sudo gdb -p 7 -ex x");
        assert_eq!(
            add_symbol_file_command(
                "7f0000000000-7f0000001000 r-xp 00000000 08:01 7 /opt/a.so\n",
                "/opt/a.so"
            ),
            None
        );
        assert_eq!(add_symbol_file_command("", "C:\\a.dll"), None);
    }
}
