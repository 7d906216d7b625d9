//! File permissions: the Cluster service's files are owner-only, whichever library writes them. Files written by
//! resources should follow the user's settings, so monitors get the user's umask back.
//!
//! The umask is inherited and its original value is lost once changed, so the user's is passed in an environment
//! variable.

use std::sync::OnceLock;

use rustix::fs::{Mode, RawMode};
use rustix::process::umask;

/// Environment variable: the user's umask, in octal digits.
const VARIABLE: &str = "WOLFDEN_UMASK";

/// Set while this process has another one.
static USERS: OnceLock<Mode> = OnceLock::new();

/// Makes everything this process creates from now on owner-only. Called once, by a Cluster service.
pub fn shut_others_out() {
    let before = umask(Mode::RWXG | Mode::RWXO);
    // Only the first one is the user's.
    let _ = USERS.set(before);
}

/// Restores the user's umask if the parent process used another. Called first in `main`.
pub fn give_back() {
    let told = std::env::var(VARIABLE).ok().and_then(|text| RawMode::from_str_radix(&text, 8).ok());
    if let Some(mode) = told {
        umask(Mode::from_raw_mode(mode));
    }
}

/// The environment variable for a process that runs users' resources.
#[must_use]
pub fn users() -> Option<(&'static str, String)> {
    USERS.get().map(|mode| (VARIABLE, format!("{:o}", mode.as_raw_mode())))
}
