//! What a node's own processes need if a lab has made the node a separate machine. Everywhere else,
//! these functions do nothing special.
//!
//! The lab's *switch* holds the machines. A request to it is a connection to its socket, with a verb,
//! a line break and an argument. The answer comes once the request has taken effect: `+` and a
//! result, or `-` and an error.

use std::path::Path;
use std::process::Command;
use std::{env, io};

/// The environment variable with the words, one on each line, that run the command after them on
/// this node. It is empty for the programs that are on the node.
pub const VARIABLE: &str = "WOLFDEN_MACHINE_ENTRY";
/// The environment variable with the switch's socket.
pub const SWITCH_VARIABLE: &str = "WOLFDEN_MACHINE_SWITCH";
/// The environment variable that is set if the node has files of its own.
pub const FILES_VARIABLE: &str = "WOLFDEN_MACHINE_FILES";

/// The verb of [`refresh_network`].
pub const REFRESH: &str = "refresh";
/// The verb whose answer is the file of this computer's network namespace.
pub const HOST: &str = "host";
/// The verb of [`share`], and without an argument of [`show_edits`].
pub const FILES: &str = "files";

/// Like [`Command::new`], for a program that must have its node's network, host name and files. The
/// process keeps its ID.
#[must_use]
pub fn command(program: &Path) -> Command {
    let entry = env::var(VARIABLE).unwrap_or_default();
    let mut words = entry.lines();
    let Some(first) = words.next() else { return Command::new(program) };
    let mut command = Command::new(first);
    command.args(words).arg(program);
    command
}

/// Whether this process belongs to a separate node, as its Cluster service and its monitors do.
#[must_use]
pub fn is_separate() -> bool {
    env::var_os(SWITCH_VARIABLE).is_some()
}

/// Whether this process runs on a node that has a network of its own.
#[must_use]
pub fn is_inside() -> bool {
    env::var_os(VARIABLE).is_some_and(|entry| entry.is_empty())
}

/// Whether this process belongs to a node that has files of its own.
#[must_use]
pub fn has_own_files() -> bool {
    env::var_os(FILES_VARIABLE).is_some()
}

/// Makes all nodes see this computer's file or folder, even after it has been replaced.
///
/// # Errors
/// This computer does not have it, or the switch has failed.
pub fn share(path: &Path) -> io::Result<()> {
    if has_own_files() { tell(FILES, &path.to_string_lossy()).map(drop) } else { Ok(()) }
}

/// Makes the nodes see what has changed in this computer's files. That otherwise takes a moment.
///
/// # Errors
/// The switch has failed.
pub fn show_edits() -> io::Result<()> {
    share(Path::new(""))
}

/// Gives this node the addresses of this computer that it has claimed.
///
/// # Errors
/// The switch has failed.
pub fn refresh_network() -> io::Result<()> {
    if is_inside() { tell(REFRESH, "").map(drop) } else { Ok(()) }
}

/// Does `work` on this computer's network, and so do the programs that it starts.
///
/// # Errors
/// Those of `work`. On a separate node, this needs root.
pub fn on_host<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    #[cfg(target_os = "linux")]
    if is_inside() {
        use std::os::fd::AsFd;

        let namespace = std::fs::File::open(tell(HOST, "")?)?;
        let work = || {
            rustix::thread::move_into_link_name_space(namespace.as_fd(), None)?;
            work()
        };
        let result = std::thread::scope(|scope| scope.spawn(work).join());
        return result.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    }
    work()
}

fn tell(verb: &str, argument: &str) -> io::Result<String> {
    ask(env::var_os(SWITCH_VARIABLE).unwrap_or_default().as_ref(), verb, argument)
}

/// Sends a request to the switch at `socket`.
///
/// # Errors
/// The switch does not answer, or answers with an error.
pub fn ask(socket: &Path, verb: &str, argument: &str) -> io::Result<String> {
    cfg_select! {
        unix => {
            let mut stream = std::os::unix::net::UnixStream::connect(socket)?;
            io::Write::write_all(&mut stream, format!("{verb}\n{argument}").as_bytes())?;
            stream.shutdown(std::net::Shutdown::Write)?;
            match io::read_to_string(stream)?.split_at_checked(1) {
                Some(("+", result)) => Ok(result.to_owned()),
                Some((_, error)) => Err(io::Error::other(error)),
                None => Err(io::Error::other("the lab's switch has exited")),
            }
        }
        _ => {
            let _ = (socket, verb, argument);
            Err(io::ErrorKind::Unsupported.into())
        }
    }
}
