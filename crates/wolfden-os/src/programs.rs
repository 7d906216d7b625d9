//! Starting a user's program.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::fs::{Access, access};

/// How much of a `#!` line Linux reads.
const MAX_SHEBANG_BYTES: u64 = 256;

/// Kills its process group when its standard input is closed. The watcher is not a child of the
/// command, which may wait for its own children.
const TETHER_SCRIPT: &str =
    r#"exec 3<&0; ( { read -r _ <&3; kill -KILL 0; } & ); exec /bin/sh -c "$1" </dev/null 3<&-"#;

/// A shell that runs `line` in a new process group. The group is killed when the child's `stdin` is
/// dropped, and when this process exits for any reason.
#[must_use]
pub fn tethered_shell(line: &str) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", TETHER_SCRIPT, "sh", line]).stdin(Stdio::piped()).process_group(0);
    shell
}

/// Like [`Command::new`], but an executable script also runs from a file system that is mounted
/// `noexec`.
#[must_use]
pub fn command(program: &Path) -> Command {
    // A bare name is looked up in the PATH.
    let is_path = program.components().count() > 1;
    let is_executable =
        is_path && program.metadata().is_ok_and(|file| file.is_file() && file.mode() & 0o100 != 0);
    if is_executable
        && access(program, Access::EXEC_OK).is_err()
        && let Some(command) = interpreter_command(program)
    {
        return command;
    }
    Command::new(program)
}

/// What the system would run for a script. The rest of the `#!` line is one argument, as in
/// execve(2).
fn interpreter_command(script: &Path) -> Option<Command> {
    let line =
        BufReader::new(File::open(script).ok()?.take(MAX_SHEBANG_BYTES)).lines().next()?.ok()?;
    let mut parts = line.strip_prefix("#!")?.trim().splitn(2, [' ', '\t']);
    let mut command = Command::new(parts.next()?);
    command.args(parts.map(str::trim)).arg(script);
    Some(command)
}
