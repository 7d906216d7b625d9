//! A lab in the background (`--detach`).
//!
//! 1. The command starts itself again, and passes on what that process prints.
//! 2. The lab leaves the terminal's session, and starts as usual.
//! 3. When the lab is ready, it prints a [`DetachedLab`] and redirects its output to `lab.log`,
//!    which closes the command's pipes.
//!
//! If the command is gone by then, nobody would know of the lab, so the lab exits.

use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use serde::{Deserialize, Serialize};
use wolfden_os::private_files;

use super::error::LabError;

/// The file in a detached lab's folder that receives its output once the lab is ready.
pub(super) const LOG_FILE: &str = "lab.log";

/// A lab that runs in the background.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct DetachedLab {
    /// The cluster's name.
    pub name: String,
    pub url: String,
    pub directory: String,
    pub process_id: u32,
    /// A link that opens the dashboard, once.
    pub dashboard: String,
    /// With `--wait`: what is still pending, or which role has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

/// Runs `command`, which has to run a lab with
/// [`LabOptions::is_detached`](crate::LabOptions::is_detached), until the lab is ready. Its output
/// goes to `print`. Returns `None` if the lab exits instead; the reason is on standard error.
///
/// # Errors
/// The command cannot be started.
pub fn start_detached(
    mut command: Command,
    mut print: impl FnMut(&str),
) -> Result<Option<DetachedLab>, LabError> {
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().map_err(LabError::Detach)?;

    if let Some(output) = child.stdout.take() {
        for line in BufReader::new(output).lines().map_while(Result::ok) {
            match serde_json::from_str(&line) {
                Ok(lab) => return Ok(Some(lab)),
                Err(_) => print(&line),
            }
        }
    }

    child.wait().map_err(LabError::Detach)?;
    Ok(None)
}

/// Starts a new session, so that neither Ctrl-C nor closing the terminal affects the lab.
pub(super) fn leave_session() -> Result<(), LabError> {
    rustix::process::setsid().map(drop).map_err(|errno| LabError::Detach(errno.into()))
}

/// Prints `lab` for the waiting [`start_detached`], and redirects further output to the log file.
pub(super) fn report_ready(lab: &DetachedLab, directory: &Path) -> Result<(), LabError> {
    let path = directory.join(LOG_FILE);
    let log = private_files::create(&path).map_err(|error| LabError::Directory { path, error })?;

    let report = || -> io::Result<()> {
        rustix::stdio::dup2_stderr(&log)?;
        writeln!(io::stdout(), "{}", serde_json::to_string(lab)?)?;
        Ok(rustix::stdio::dup2_stdout(&log)?)
    };
    report().map_err(LabError::Detach)
}
