//! Explains the failures of a script that was saved on Windows. The system's own errors blame
//! something else, and Wolfden never changes a file that it only runs.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Linux reads no more of a script's first line.
const HEAD_BYTES: u64 = 256;
const SHELLS: [&str; 4] = ["sh", "bash", "dash", "ksh"];

/// The real reason for which the system has refused to start a command.
pub(super) fn why_not_started(command: &[OsString], error: &io::Error) -> Option<String> {
    if error.kind() == io::ErrorKind::PermissionDenied {
        return None;
    }
    let line = first_line(command.first()?)?;
    if let Some(defect) = defect(&line) {
        return Some(format!("it has {defect}"));
    }

    // The system reports a script as missing if its interpreter is.
    let words = String::from_utf8_lossy(line.strip_prefix(b"#!")?);
    let interpreter = words.split_whitespace().next()?;
    (!Path::new(interpreter).exists())
        .then(|| format!("its interpreter {interpreter} does not exist"))
}

/// A note on a script that `env` or a shell has started, and that has then failed.
pub(super) fn why_it_may_fail(command: &[OsString]) -> Option<String> {
    let program = command.first()?;
    let is_shell = SHELLS.iter().any(|shell| Path::new(program).ends_with(shell));
    let script = if is_shell { command.get(1)? } else { program };
    let line = first_line(script).filter(|line| is_shell || line.starts_with(b"#!"))?;
    Some(format!("{} has {}", script.display(), defect(&line)?))
}

fn defect(first_line: &[u8]) -> Option<&'static str> {
    match first_line {
        [0xEF, 0xBB, 0xBF, ..] | [0xFF, 0xFE, ..] | [0xFE, 0xFF, ..] => {
            Some("a byte order mark; save it as UTF-8 without one, and with LF line endings")
        }
        [.., b'\r'] if !first_line.contains(&0) => {
            Some("Windows line endings (CRLF); save it with LF")
        }
        _ => None,
    }
}

fn first_line(file: &OsStr) -> Option<Vec<u8>> {
    // Opening a pipe could block.
    let file = Some(Path::new(file)).filter(|path| path.is_file())?;
    let mut head = Vec::new();
    File::open(file).ok()?.take(HEAD_BYTES).read_to_end(&mut head).ok()?;
    head.split(|byte| *byte == b'\n').next().map(<[u8]>::to_vec)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_and_line_endings_are_named() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let check = |shell: Option<&str>, content: &[u8], expected: [&str; 2]| {
            std::fs::write(&file, content).expect("written");
            let command: Vec<OsString> =
                shell.map(OsString::from).into_iter().chain([file.path().into()]).collect();
            let refused = why_not_started(&command, &io::ErrorKind::NotFound.into());
            for (found, expected) in [refused, why_it_may_fail(&command)].iter().zip(expected) {
                let found = found.as_deref().unwrap_or("nothing");
                assert!(found.contains(expected), "{content:?}: {found}");
            }
        };
        check(None, b"#!/usr/bin/env bash\r\n# caf\xE9\r\n", ["CRLF", "CRLF"]);
        check(None, b"\xEF\xBB\xBF#!/bin/sh\n", ["byte order mark", "nothing"]);
        check(None, b"#!/no/such/sh\n", ["/no/such/sh does not exist", "nothing"]);
        check(Some("sh"), b"exit 0\r\n", ["nothing", "CRLF"]);
        check(Some("python3"), b"exit(1)\r\n", ["nothing", "nothing"]);
    }
}
