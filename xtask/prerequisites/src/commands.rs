//! Runs commands from a program or test that cargo itself has started.

use std::io;
use std::path::Path;
use std::process::Command;

/// Cargo without the variables that describe the calling package. Build scripts watch some of them,
/// and would have half of the workspace compiled again.
pub fn cargo() -> Command {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    let is_package_variable = |name: &str| {
        ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.starts_with(prefix))
    };
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_package_variable))
    {
        cargo.env_remove(name);
    }
    cargo.env_remove("OUT_DIR");
    cargo
}

/// Runs a command with inherited output.
///
/// # Errors
/// If it cannot be started, or does not exit with 0.
pub fn run(command: &mut Command) -> io::Result<()> {
    let line = format_command(command);
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(io::Error::other(format!("`{line}` failed ({status})"))),
        Err(error) => Err(io::Error::other(format!("cannot start `{line}`: {error}"))),
    }
}

/// The program's file name and its arguments, for messages.
pub fn format_command(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or_default();
    let args: Vec<_> = std::iter::once(program)
        .chain(command.get_args())
        .map(|arg| arg.to_string_lossy())
        .collect();
    args.join(" ")
}
