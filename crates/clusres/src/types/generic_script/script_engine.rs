//! The Windows script engine for VBScript and JScript: a program under Wine that loads one script
//! and runs its functions on request (`resmon/windows/scripthost.c` describes the protocol).
//!
//! A script stays loaded from Online until Close, so its variables live as long as the resource is
//! online. Calls on its `Resource` object are handled here: log lines, and private properties,
//! which are read and written in the registry at once.
//!
//! The host reports each object, program or function that the script needed and this node lacks.
//! The entry point then fails whatever it returns: on Windows the script would have done work there
//! that it has not done here.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use resapi::codes::win32;
use resapi::{Error, RegistryKey, Result, Value};
use wolfden_os::admission::blocking::{self, Connection};
use wolfden_os::lab_clock::Instant;

use super::error_codes::{describe_error, describe_returned};
use super::value_to_text;
use crate::process::guarded_application::{Application, LaunchOptions};
use crate::resource_instance::Instance;

/// The script host's executable, next to the other Windows components.
pub(super) const SCRIPT_HOST: &str = "scripthost.exe";
/// The variable with the token by which the script host authenticates its connection.
const TOKEN_VARIABLE: &str = "WOLFDEN_SCRIPT_TOKEN";
/// How often a running call checks whether it should continue. The host's exit is noticed at once.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// If this private property is not 0, a missing dependency causes a warning instead of a failure.
const TOLERATE_PROPERTY: &str = "TolerateMissing";
/// Maximum number of missing things that are logged, for one entry point or as tolerated.
const MAX_MISSING: usize = 32;
/// How many of them a failure names, so that its reason is not cut off.
const MAX_MISSING_IN_FAILURE: usize = 2;
/// Maximum length of a line from the host.
const MAX_LINE_BYTES: usize = 1 << 20;

/// Whether a script needs the Windows script engine: it is a `.vbs` or `.js` file without a `#!`
/// line.
pub(super) fn needs_engine(script: &str) -> bool {
    let has_engine_extension = script.rsplit_once('.').is_some_and(|(_, extension)| {
        ["vbs", "js"].iter().any(|candidate| wolfden_api::names::same(extension, candidate))
    });
    let mut magic = [0; 2];
    let read_result = File::open(script).and_then(|mut file| file.read_exact(&mut magic));
    has_engine_extension && !(read_result.is_ok() && &magic == b"#!")
}

/// The result of a script function.
pub(super) enum FunctionResult {
    /// It returned nothing, zero or True.
    Done,
    /// The script has no such function.
    Missing,
    /// It raised an error or returned another value.
    Failed(String),
}

/// Why the engine did not respond.
pub(super) enum EngineError {
    /// The caller stopped waiting.
    Stopped,
    /// The deadline passed.
    TimedOut,
    /// The host exited or the connection broke.
    Disconnected,
}

/// A connection to a script host with one script loaded. The host is killed when this is dropped.
pub(super) struct ScriptEngine {
    /// The host process, under its guard.
    pub(super) application: Arc<Application>,
    connection: TcpStream,
    read_buffer: Vec<u8>,
    /// Missing dependencies that have not failed an entry point yet, one sentence each.
    missing: Vec<String>,
    /// Missing dependencies that were tolerated. Each is logged once.
    tolerated: BTreeSet<String>,
}

/// A loopback listener to which a script host connects, and the token that it must present.
pub(super) struct HostListener {
    listener: TcpListener,
    token: String,
}

impl HostListener {
    pub(super) fn bind() -> Result<HostListener> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        Ok(HostListener { listener, token: wolfden_os::random::token() })
    }

    /// How to start the script host for this script.
    pub(super) fn launch_options(
        &self,
        instance: &Instance,
        script: &str,
    ) -> Result<LaunchOptions> {
        let port = self.listener.local_addr()?.port();
        let guard = instance.env.guard.display().to_string();
        let run_dir = instance.env.run_dir.display().to_string();
        // Wine shows all files of this system as drive Z:.
        let script = if script.starts_with('/') {
            format!("Z:{}", script.replace('/', "\\"))
        } else {
            script.to_owned()
        };

        Ok(LaunchOptions {
            guard: instance.env.guard.clone(),
            pid_file: instance.run_file("script.pgid"),
            command: vec![
                guard,
                "wine".into(),
                "run".into(),
                run_dir,
                SCRIPT_HOST.into(),
                port.to_string(),
                script,
            ],
            keeps_orphans: false,
            // One of the program's daemons may be the Wine server, which other programs share.
            spares_daemons: true,
            directory: None,
            environment: BTreeMap::from([(TOKEN_VARIABLE.to_owned(), self.token.clone())]),
        })
    }

    /// Waits until the host has connected, polling `should_continue` meanwhile. Any local process
    /// can connect, so connections without the token are dropped.
    pub(super) fn accept_host(
        self,
        application: &Arc<Application>,
        deadline: Instant,
        should_continue: &mut impl FnMut() -> bool,
    ) -> Result<ScriptEngine, EngineError> {
        let hello = format!("hello\t{}\n", self.token).into_bytes();
        let authenticate = move |mut connection: &Connection| {
            let mut received = vec![0; hello.len()];
            connection.read_exact(&mut received).ok().filter(|()| received == hello)
        };

        let mut last_poll = Instant::now();
        let mut error = EngineError::TimedOut;
        let keep_waiting = |is_authenticating: bool| {
            if !is_authenticating && application.wait(Duration::ZERO).is_some() {
                error = EngineError::Disconnected;
                return false;
            }
            if last_poll.elapsed() >= POLL_INTERVAL {
                last_poll = Instant::now();
                if !should_continue() {
                    error = EngineError::Stopped;
                    return false;
                }
            }
            Instant::now() < deadline
        };

        let accepted = blocking::accept_one(&self.listener, authenticate, keep_waiting);
        let (connection, ()) = accepted.map_err(|_| EngineError::Disconnected)?.ok_or(error)?;
        connection.set_read_timeout(Some(POLL_INTERVAL)).map_err(|_| EngineError::Disconnected)?;
        Ok(ScriptEngine {
            application: Arc::clone(application),
            connection,
            read_buffer: Vec::new(),
            missing: Vec::new(),
            tolerated: BTreeSet::new(),
        })
    }
}

impl ScriptEngine {
    /// Calls a function of the script and handles its requests until it returns. With `None`, waits
    /// for the result of loading the script.
    pub(super) fn call(
        &mut self,
        function: Option<&str>,
        instance: &Instance,
        deadline: Instant,
        should_continue: &mut impl FnMut() -> bool,
    ) -> Result<FunctionResult, EngineError> {
        if let Some(function) = function {
            self.send_line(&format!("call\t{function}"))?;
        }

        let result = loop {
            let fields = split_fields(&self.read_line(deadline, should_continue)?);
            let response = match fields.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
                ["done"] => break FunctionResult::Done,
                ["missing"] => break FunctionResult::Missing,
                ["returned", value] => break FunctionResult::Failed(describe_returned(value)),
                ["failed", text, code] => break FunctionResult::Failed(describe_error(text, code)),
                ["lacks", text] => {
                    self.note_missing(instance, text);
                    "ok".to_owned()
                }
                request => handle_resource_request(instance, request)
                    .unwrap_or_else(|failure| encode_line("no", &failure.message)),
            };
            self.send_line(&response)?;
        };

        Ok(self.fail_for_missing(function, result))
    }

    /// Logs a missing dependency and, unless it is tolerated, records it so that the entry point
    /// fails.
    fn note_missing(&mut self, instance: &Instance, text: &str) {
        let setting =
            parameters_key(instance).and_then(|key| key.value(TOLERATE_PROPERTY)).ok().flatten();
        let is_tolerated =
            setting.is_some_and(|value| !["", "0"].contains(&value_to_text(&value).as_str()));

        if is_tolerated {
            if self.tolerated.len() < MAX_MISSING && self.tolerated.insert(text.to_owned()) {
                instance.context.log().warning(format_args!(
                    "{text}; the script continues because of {TOLERATE_PROPERTY}"
                ));
            }
        } else if self.missing.len() < MAX_MISSING
            && !self.missing.iter().any(|known| known == text)
        {
            instance.context.log().error(text);
            self.missing.push(text.to_owned());
        }
    }

    /// Turns the result of a function into a failure if the script has lacked something.
    fn fail_for_missing(
        &mut self,
        function: Option<&str>,
        result: FunctionResult,
    ) -> FunctionResult {
        if self.missing.is_empty() {
            return result;
        }

        let (named, others) = self.missing.split_at(self.missing.len().min(MAX_MISSING_IN_FAILURE));
        let mut missing = named.join("; ");
        if !others.is_empty() {
            missing = format!("{missing}; the cluster log has {} more", others.len());
        }

        // Keep the list after LooksAlive: its failure only triggers IsAlive, which has to fail too.
        if function != Some("LooksAlive") {
            self.missing.clear();
        }

        FunctionResult::Failed(match result {
            FunctionResult::Failed(text) if text.contains(&missing) => text,
            FunctionResult::Failed(text) => format!("{missing}; {text}"),
            FunctionResult::Done | FunctionResult::Missing => format!(
                "{missing}. The script continued anyway; if that is acceptable, set the private \
                 property {TOLERATE_PROPERTY} to 1"
            ),
        })
    }

    fn send_line(&mut self, line: &str) -> Result<(), EngineError> {
        self.connection
            .write_all(format!("{line}\n").as_bytes())
            .map_err(|_| EngineError::Disconnected)
    }

    fn read_line(
        &mut self,
        deadline: Instant,
        should_continue: &mut impl FnMut() -> bool,
    ) -> Result<String, EngineError> {
        loop {
            if let Some(end) = self.read_buffer.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.read_buffer.drain(..=end).collect();
                return Ok(String::from_utf8_lossy(&line[..end]).into_owned());
            }
            if self.read_buffer.len() > MAX_LINE_BYTES {
                return Err(EngineError::Disconnected);
            }

            let mut chunk = [0; 4096];
            match self.connection.read(&mut chunk) {
                Ok(0) => return Err(EngineError::Disconnected),
                Ok(count) => self.read_buffer.extend(&chunk[..count]),
                Err(error) if is_retryable(&error) => {}
                Err(_) => return Err(EngineError::Disconnected),
            }

            if Instant::now() >= deadline {
                return Err(EngineError::TimedOut);
            }
            if !should_continue() {
                return Err(EngineError::Stopped);
            }
        }
    }
}

fn is_retryable(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}

/// Handles a call on the script's `Resource` object, and returns the response line.
fn handle_resource_request(instance: &Instance, request: &[&str]) -> Result<String> {
    let ok = || Ok("ok".to_owned());
    match request {
        ["log", text] => {
            for line in text.lines() {
                instance.context.log().info(line);
            }
            ok()
        }
        ["event", level, text] => {
            let log = instance.context.log();
            for line in text.lines() {
                match *level {
                    "error" => log.error(line),
                    "warning" => log.warning(line),
                    _ => log.info(line),
                }
            }
            ok()
        }
        ["get", name] if wolfden_api::names::same(name, "Name") => {
            Ok(encode_line("text", instance.name()))
        }
        ["get", name] => match parameters_key(instance)?.value(name)? {
            Some(Value::Dword(number)) => Ok(encode_line("number", &number.to_string())),
            Some(value) => Ok(encode_line("text", &value_to_text(&value))),
            None => Err(missing_property(name)),
        },
        ["exists", name] => Ok(encode_line(
            "number",
            if parameters_key(instance)?.value(name)?.is_some() { "1" } else { "0" },
        )),
        ["add", name] => {
            let parameters = parameters_key(instance)?;
            if parameters.value(name)?.is_none() {
                parameters.set_value(name, &Value::Sz(String::new()))?;
            }
            ok()
        }
        ["remove", name] => parameters_key(instance)?.delete_value(name).and_then(|()| ok()),
        ["set", name, kind, text] => {
            let parameters = parameters_key(instance)?;
            if parameters.value(name)?.is_none() {
                return Err(missing_property(name));
            }
            let number = if *kind == "number" { text.parse().ok() } else { None };
            parameters.set_value(
                name,
                &number.map_or_else(|| Value::Sz((*text).to_owned()), Value::Dword),
            )?;
            ok()
        }
        _ => Err(Error::new(win32::ERROR_INVALID_DATA, "the script host sent a malformed message")),
    }
}

fn missing_property(name: &str) -> Error {
    let text = format!(
        "the resource has no private property {name}: set it, or let the script call \
         Resource.AddProperty"
    );
    Error::new(win32::ERROR_FILE_NOT_FOUND, text)
}

fn parameters_key(instance: &Instance) -> Result<RegistryKey> {
    match instance.context.resource_key() {
        // Create the key only if it is missing: calls that must be fast may read the registry but
        // not write it.
        Some(key) => key.key("Parameters")?.map_or_else(|| key.create_key("Parameters"), Ok),
        None => Err(Error::new(
            win32::ERROR_NOT_READY,
            "this host offers no cluster registry to keep properties in",
        )),
    }
}

/// Encodes a verb and one field as a line, escaping backslashes, tabs and line breaks.
fn encode_line(verb: &str, field: &str) -> String {
    let field =
        field.replace('\\', "\\\\").replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r");
    format!("{verb}\t{field}")
}

/// The fields of a line from the host; the first is its verb.
pub(super) fn split_fields(line: &str) -> Vec<String> {
    line.split('\t').map(unescape).collect()
}

/// Reverses the escaping of [`encode_line`].
fn unescape(field: &str) -> String {
    let mut text = String::with_capacity(field.len());
    let mut chars = field.chars();
    while let Some(ch) = chars.next() {
        if ch != '\\' {
            text.push(ch);
            continue;
        }
        text.push(match chars.next() {
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some(other) => other,
            None => ch,
        });
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn field_escaping_round_trips() {
        for field in ["", "plain", "a\tb\nc\r\\d", "\\t", "Zürich"] {
            let line = encode_line("text", field);
            let (verb, rest) = line.split_once('\t').expect("two words");
            assert_eq!((verb, unescape(rest).as_str()), ("text", field), "{line}");
            assert!(!rest.contains(['\t', '\n']), "{rest}");
        }
    }

    #[test]
    fn engine_is_used_for_vbs_and_js_without_shebang() {
        let folder = tempfile::tempdir().expect("temp dir");
        let check = |name: &str, text: &str, expected: bool| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).expect("the folder can be written");
            assert_eq!(needs_engine(&path.display().to_string()), expected, "{name}");
        };
        check("a.vbs", "Function IsAlive\nEnd Function", true);
        check("b.JS", "", true);
        check("c.js", "#!/usr/bin/env node\n", false);
        check("d.sh", "#!/bin/sh\n", false);
        check("vbs", "", false);
        assert!(needs_engine("C:\\scripts\\web.vbs"));
    }
}
