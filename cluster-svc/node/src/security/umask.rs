//! File permissions: the Cluster service's files are owner-only, whichever library writes them.
//! Files written by resources should follow the user's settings, so monitors get the user's umask
//! back.
//!
//! The umask is inherited and its original value is lost once changed, so the user's is passed in
//! an environment variable.

use std::sync::OnceLock;

use rustix::fs::{Mode, RawMode};
use rustix::process::umask;

/// Environment variable: the user's umask, in octal digits.
const UMASK_VARIABLE: &str = "WOLFDEN_UMASK";

/// The user's original umask; set once this process has changed it.
static USER_UMASK: OnceLock<Mode> = OnceLock::new();

/// Makes everything this process creates from now on owner-only. Called once, by a Cluster service.
pub fn restrict_to_owner() {
    let before = umask(Mode::RWXG | Mode::RWXO);
    // Only the umask found by the first call is the user's.
    let _ = USER_UMASK.set(before);
}

/// Restores the user's umask if the parent process used another. Called first in `main`.
pub fn restore_user_umask() {
    let inherited =
        std::env::var(UMASK_VARIABLE).ok().and_then(|text| RawMode::from_str_radix(&text, 8).ok());
    if let Some(mode) = inherited {
        umask(Mode::from_raw_mode(mode));
    }
}

/// The environment variable for a process that runs users' resources.
#[must_use]
pub fn user_umask_env() -> Option<(&'static str, String)> {
    USER_UMASK.get().map(|mode| (UMASK_VARIABLE, format!("{:o}", mode.as_raw_mode())))
}
