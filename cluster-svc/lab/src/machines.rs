//! Gives each node of a lab its own network, host name and files, with the namespaces of Linux.
//!
//! One process, the *switch*, holds all namespaces. A node's monitors, Wine session and services
//! start through `cluster machine enter`. The Cluster services stay on this computer's network, and
//! impose their own cuts.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `enter` | runs a program in a node's namespaces |
//! | `switch` | the process that holds the namespaces, and carries the traffic |
//! | `protocol` | what the lab and the switch tell each other |

#[cfg(target_os = "linux")]
mod enter;
pub(crate) mod protocol;
#[cfg(target_os = "linux")]
mod switch;

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Stdio};

use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::Mutex;
use wolfden_os::machine_entry;

use self::protocol::{Folders, Layout};

/// The internal subcommand whose arguments go to [`main`].
const SUBCOMMAND: &str = "machine";

/// Runs `switch SOCKET FOLDERS` or `enter SOCKET NODE PROGRAM [ARGUMENT...]`. The process must
/// have only one thread.
pub fn main(arguments: &[OsString]) -> ExitCode {
    let result: io::Result<()> = match arguments {
        #[cfg(target_os = "linux")]
        [verb, socket, folders] if verb == "switch" => {
            return switch::main(socket.as_ref(), &folders.to_string_lossy());
        }
        #[cfg(target_os = "linux")]
        [verb, socket, node, program, arguments @ ..] if verb == "enter" => {
            enter::run(socket.as_ref(), &node.to_string_lossy(), program, arguments)
        }
        _ => Err(io::Error::other("this is an internal command of labs on Linux")),
    };
    if let Err(error) = result {
        eprintln!("cluster: {error}");
    }
    ExitCode::FAILURE
}

/// The words that run the command after them on a node of the switch at `socket`.
pub(crate) fn entry(socket: &Path, node: &str) -> io::Result<Vec<String>> {
    let [program, socket] = [&wolfden_os::current_exe()?, socket].map(|p| p.display().to_string());
    Ok(vec![program, SUBCOMMAND.into(), "enter".into(), socket, node.into()])
}

/// The lab's handle to its switch.
pub(crate) struct Switch {
    pub(crate) socket: PathBuf,
    pub(crate) folders: Folders,
    /// The switch exits soon after its standard input has been closed.
    process: Mutex<Child>,
    /// The layout that the switch has. The lock keeps an older one from arriving last.
    layout: Mutex<Layout>,
}

impl Switch {
    /// Starts a switch whose files are in `folder`. The lines are its notices.
    ///
    /// # Errors
    /// Why this computer cannot separate nodes.
    pub(crate) async fn start(
        folder: &Path,
        folders: Folders,
        layout: Layout,
    ) -> io::Result<(Switch, Lines<BufReader<ChildStdout>>)> {
        if !wolfden_os::extras::are_enabled() {
            return Err(io::Error::other("only Linux can separate them"));
        }
        let socket = folder.join(".switch");
        let mut process = Command::new(wolfden_os::current_exe()?)
            .args([SUBCOMMAND, "switch"])
            .arg(&socket)
            .arg(serde_json::to_string(&folders)?)
            .current_dir("/")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;

        let mut lines = BufReader::new(process.stdout.take().expect("it is piped")).lines();
        match lines.next_line().await?.as_deref() {
            Some(protocol::READY) => {}
            failure => return Err(io::Error::other(failure.unwrap_or("the switch has exited"))),
        }
        let switch =
            Switch { socket, folders, process: Mutex::new(process), layout: Mutex::default() };
        switch.set_layout(|| layout).await?;
        Ok((switch, lines))
    }

    /// The environment of a node's Cluster service; see [`machine_entry`].
    pub(crate) fn variables(&self, node: &str) -> io::Result<Vec<(&'static str, OsString)>> {
        let mut variables = vec![
            (machine_entry::VARIABLE, entry(&self.socket, node)?.join("\n").into()),
            (machine_entry::SWITCH_VARIABLE, self.socket.clone().into()),
        ];
        if !self.folders.private.is_empty() {
            variables.push((machine_entry::FILES_VARIABLE, "1".into()));
        }
        Ok(variables)
    }

    /// Returns once the layout that `current` computes is in force.
    pub(crate) async fn set_layout(&self, current: impl FnOnce() -> Layout) -> io::Result<()> {
        let mut known = self.layout.lock().await;
        let layout = current();
        if *known != layout {
            // If this call is cancelled, the switch may have either layout.
            *known = Layout::default();
            self.send(protocol::LAYOUT, serde_json::to_string(&layout)?).await?;
            *known = layout;
        }
        Ok(())
    }

    /// Returns once every port on which a node listens now can be reached.
    pub(crate) async fn refresh(&self) -> io::Result<()> {
        self.send(machine_entry::REFRESH, String::new()).await
    }

    pub(crate) async fn kill(&self) {
        // It may have exited already.
        let _ = self.process.lock().await.kill().await;
    }

    async fn send(&self, verb: &'static str, argument: String) -> io::Result<()> {
        let socket = self.socket.clone();
        let ask = move || machine_entry::ask(&socket, verb, &argument).map(drop);
        tokio::task::spawn_blocking(ask).await?
    }
}
