//! The message and the exit code of a failed command.
//!
//! Commands return [`anyhow::Error`]. Its exit code is 1 unless it is a [`CliError`] or a
//! [`rest::Error`].

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use wolfden_api::codes::win32;
use wolfden_api::lookalikes;
use wolfden_client::rest;
use wolfden_project::cluster_file::FileError;
pub(super) use wolfden_verifier::error_text;
use wolfden_view::code_name;

/// Exit code for everything without a Win32 code of 255 or less.
const EXIT_OTHER: u8 = 1;

/// Exit code for an invalid command line; the same as clap's.
pub(super) const EXIT_USAGE: u8 = 2;

/// Exit code reserved for a change that may have taken effect; `timeout(1)` uses the same.
const EXIT_UNKNOWN: u8 = 124;

/// Exit code reserved for a test that could not be judged.
const EXIT_UNJUDGED: u8 = wolfden_sim::scenario::Verdict::Unjudged.exit_code();

/// The failures that have an exit code of their own, apart from those of a request.
#[derive(Debug, thiserror::Error)]
pub(super) enum CliError {
    /// The request was accepted, but the requested state was not reached. `code` is a Win32 code.
    #[error("{message} (code {code} {})", code_name(*code))]
    StateNotReached { code: u32, message: String },
    /// The cluster's token cannot be read, for example because it belongs to another user.
    #[error("{0}.")]
    AccessDenied(io::Error),
    /// An invalid argument.
    #[error("{0}")]
    Usage(String),
    /// A test could not make a check that it called for.
    #[error("{0}")]
    Unjudged(String),
    /// Standard output was closed, as by `head`. The command still exits successfully.
    #[error("the output pipe was closed")]
    OutputClosed,
}

pub(super) fn state_not_reached(code: u32, message: String) -> anyhow::Error {
    CliError::StateNotReached { code, message }.into()
}

pub(super) fn usage_error(message: impl Into<String>) -> anyhow::Error {
    CliError::Usage(message.into()).into()
}

/// A usage error for an argument that was refused before any request was sent.
pub(crate) fn invalid_usage(refusal: wolfden_api::Refusal) -> anyhow::Error {
    usage_error(refusal.message)
}

/// Refuses an output file that is also an input, under whatever name, because writing it would
/// destroy the input.
pub(super) fn refuse_overwriting_input(
    input: &Path,
    outputs: &[&Option<std::path::PathBuf>],
) -> anyhow::Result<()> {
    use std::os::unix::fs::MetadataExt;
    let identity = |path: &Path| {
        path.metadata().ok().filter(|file| file.is_file()).map(|file| (file.dev(), file.ino()))
    };
    let Some(input_identity) = identity(input) else { return Ok(()) };

    match outputs.iter().copied().flatten().find(|output| identity(output) == Some(input_identity))
    {
        Some(output) => Err(usage_error(format!(
            "{} is an input of this command. Choose another file for the output.",
            output.display()
        ))),
        None => Ok(()),
    }
}

/// Refuses to write an XML or HTML report over a file of another kind. Unlike
/// [`refuse_overwriting_input`], this also protects the inputs that the command line does not name,
/// and the first file in `--junit *.scenario`.
pub(super) fn refuse_overwriting_with_report(
    outputs: &[&Option<std::path::PathBuf>],
) -> anyhow::Result<()> {
    for output in outputs.iter().copied().flatten().filter(|output| output.is_file()) {
        let mut first = [0];
        let has_content =
            File::open(output).and_then(|mut file| file.read_exact(&mut first)).is_ok();
        if has_content && first != *b"<" {
            return Err(usage_error(format!(
                "{} exists and is not a report. Choose another file for the output.",
                output.display()
            )));
        }
    }
    Ok(())
}

/// Reports a library's error as an invalid argument.
pub(super) fn into_usage_error(error: impl Into<anyhow::Error>) -> anyhow::Error {
    usage_error(error_text(&error.into()))
}

/// Advice on an argument that `message` quotes, and that a word processor has changed. Within a name,
/// a dash or an apostrophe may be meant.
pub(super) fn lookalike_in_arguments(message: &str) -> Option<String> {
    let arguments = std::env::args_os().skip(1).flat_map(std::ffi::OsString::into_string);
    let advice = arguments.filter(|word| message.contains(word.as_str())).find_map(|word| {
        let ends = [word.chars().next(), word.chars().next_back()].into_iter().flatten();
        let suspects = ends.chain(word.chars().filter(|letter| letter.is_whitespace()));
        lookalikes::advice(&suspects.collect::<String>())
    });
    advice.filter(|advice| !message.contains(advice))
}

/// Any failure to write the output is taken to mean that its reader has gone.
pub(super) fn output_closed(_: io::Error) -> anyhow::Error {
    CliError::OutputClosed.into()
}

/// Whether the error is a request that nothing answered.
pub(super) fn is_no_response(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(rest::Error::NoResponse(_)))
}

/// Adds a file's path to an error, as in `PATH: cause`.
pub(super) trait PathContext<T> {
    fn with_path(self, path: &Path) -> anyhow::Result<T>;
}

impl<T, E: Into<anyhow::Error>> PathContext<T> for Result<T, E> {
    fn with_path(self, path: &Path) -> anyhow::Result<T> {
        self.map_err(|error| error.into().context(path.display().to_string()))
    }
}

pub(super) fn exit_code(error: &anyhow::Error) -> u8 {
    if let Some(error) = error.downcast_ref() {
        return request_exit_code(error);
    }
    let is_invalid_file = matches!(error.downcast_ref(), Some(FileError::Invalid(_)));
    if is_invalid_file || error.is::<wolfden_verifier::InvalidOption>() {
        return EXIT_USAGE;
    }
    match error.downcast_ref() {
        Some(CliError::StateNotReached { code, .. }) => win32_exit_code(*code),
        Some(CliError::AccessDenied(_)) => win32_exit_code(win32::ERROR_ACCESS_DENIED),
        Some(CliError::Usage(_)) => EXIT_USAGE,
        Some(CliError::Unjudged(_)) => EXIT_UNJUDGED,
        Some(CliError::OutputClosed) | None => EXIT_OTHER,
    }
}

fn request_exit_code(error: &rest::Error) -> u8 {
    match error {
        rest::Error::Refused(refusal) => win32_exit_code(refusal.code),
        rest::Error::OutcomeUnknown { .. } | rest::Error::Interrupted { .. } => EXIT_UNKNOWN,
        rest::Error::TokenWithoutAuthority => win32_exit_code(win32::ERROR_ACCESS_DENIED),
        rest::Error::NameNotUsableInUrl(_)
        | rest::Error::InvalidAddress { .. }
        | rest::Error::Setup(_) => EXIT_USAGE,
        rest::Error::NoResponse(_) | rest::Error::UnexpectedResponse { .. } => EXIT_OTHER,
    }
}

/// The Win32 code if it fits into the 8 bits of an exit code and is not reserved; otherwise 1.
/// cluster.exe exits with the code itself.
fn win32_exit_code(code: u32) -> u8 {
    u8::try_from(code)
        .ok()
        .filter(|code| ![0, EXIT_UNKNOWN, EXIT_UNJUDGED].contains(code))
        .unwrap_or(EXIT_OTHER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cause_is_printed_once() {
        #[derive(Debug, thiserror::Error)]
        #[error("cannot load: {0}")]
        struct QuotesItsCause(#[source] io::Error);

        let failed: Result<(), _> = Err(QuotesItsCause(io::Error::other("disk full")));
        let error = failed.with_path(Path::new("a.toml")).expect_err("it failed");
        assert_eq!(
            (error_text(&error).as_str(), exit_code(&error)),
            ("a.toml: cannot load: disk full", 1)
        );
    }
}
