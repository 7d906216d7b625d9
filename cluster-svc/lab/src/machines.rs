//! Gives each node of a lab its own network and host name, with the namespaces of Linux.
//!
//! One process, the *switch*, holds all namespaces. A node's monitors, Wine session and services
//! start through `cluster machine enter`. The Cluster services stay on this computer's network, and
//! impose their own cuts.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `enter` | runs a program in a node's namespaces |
//! | `switch` | the process that holds the namespaces, and carries the traffic |
//! | `protocol` | what the lab and `enter` ask of the switch |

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

use self::protocol::{Layout, Request};

/// The internal subcommand whose arguments go to [`main`].
const SUBCOMMAND: &str = "machine";

/// Runs `switch SOCKET SHARED_DIR` or `enter SOCKET NODE PROGRAM [ARGUMENT...]`. The process must
/// have only one thread.
pub fn main(arguments: &[OsString]) -> ExitCode {
    let result: io::Result<()> = match arguments {
        #[cfg(target_os = "linux")]
        [verb, socket, shared_dir] if verb == "switch" => {
            return switch::main(socket.as_ref(), shared_dir.as_ref());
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
    /// The switch exits soon after its standard input has been closed.
    process: Mutex<Child>,
    /// The layout that the switch has. The lock keeps an older one from arriving last.
    layout: Mutex<Layout>,
}

impl Switch {
    /// Starts a switch whose files are in `folder`. The lines are its warnings.
    ///
    /// # Errors
    /// Why this computer cannot separate nodes.
    pub(crate) async fn start(
        folder: &Path,
        shared_dir: &Path,
        layout: Layout,
    ) -> io::Result<(Switch, Lines<BufReader<ChildStdout>>)> {
        if !wolfden_os::extras::are_enabled() {
            return Err(io::Error::other("only Linux can separate them"));
        }
        let socket = folder.join(".switch");
        let mut process = Command::new(wolfden_os::current_exe()?)
            .args([SUBCOMMAND, "switch"])
            .args([&socket, shared_dir])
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
        let switch = Switch { socket, process: Mutex::new(process), layout: Mutex::default() };
        switch.set_layout(|| layout).await?;
        Ok((switch, lines))
    }

    /// Returns once the layout that `current` computes is in force.
    pub(crate) async fn set_layout(&self, current: impl FnOnce() -> Layout) -> io::Result<()> {
        let mut known = self.layout.lock().await;
        let layout = current();
        if *known != layout {
            // If this call is cancelled, the switch may have either layout.
            *known = Layout::default();
            self.send(Request::Layout(layout.clone())).await?;
            *known = layout;
        }
        Ok(())
    }

    /// Returns once every port on which a node listens now can be reached.
    pub(crate) async fn refresh(&self) -> io::Result<()> {
        self.send(Request::Refresh).await
    }

    pub(crate) async fn kill(&self) {
        // It may have exited already.
        let _ = self.process.lock().await.kill().await;
    }

    async fn send(&self, request: Request) -> io::Result<()> {
        let socket = self.socket.clone();
        tokio::task::spawn_blocking(move || request.send(&socket).map(drop)).await?
    }
}
