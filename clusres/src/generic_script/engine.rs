//! The Windows script engine for VBScript and JScript: a program under Wine that loads one script and runs its
//! functions on request (`xtask/windows/scripthost.c` describes the protocol).
//!
//! A script stays loaded from Online until Close, so its variables live as long as the resource is online. Calls on its
//! `Resource` object are handled here: log lines, and private properties, which are read and written in the registry at
//! once.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use resapi::codes::win32;
use resapi::{Failure, RegistryKey, Value};

use super::as_text;
use crate::application::{Application, Launch};
use crate::instance::Instance;

/// The program, beside the other Windows parts.
const HOST: &str = "scripthost.exe";
/// Proves that who connects is the program that was started.
const TOKEN_VARIABLE: &str = "WOLFDEN_SCRIPT_TOKEN";
/// How often a running call looks whether it should go on; the end of the program is heard at once.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// How often it is looked whether the program has connected.
const ACCEPT_INTERVAL: Duration = Duration::from_millis(20);
/// How long who has connected may take to say who it is. The program does so at once.
const HELLO_LIMIT: Duration = Duration::from_secs(2);
/// The longest line of a host, in bytes.
const LINE_LIMIT: usize = 1 << 20;

/// Whether a script wants an engine: by the end of its name, unless it says itself which program runs it.
pub(super) fn is_wanted(script: &str) -> bool {
    let is_named_so = script
        .rsplit_once('.')
        .is_some_and(|(_, end)| ["vbs", "js"].iter().any(|is| cluster_api::names::same(end, is)));
    let mut first = [0; 2];
    let begins = File::open(script).and_then(|mut file| file.read_exact(&mut first));
    is_named_so && !(begins.is_ok() && &first == b"#!")
}

/// What came of a function of the script.
pub(super) enum Answer {
    /// It returned nothing, zero or True.
    Done,
    /// The script has no such function.
    Missing,
    /// An error in it, or another value.
    Failed(String),
}

/// Why there is no answer.
pub(super) enum Silence {
    /// The caller does not want to wait any more.
    Stopped,
    /// It took longer than it may.
    TooLong,
    /// The program is gone.
    Gone,
}

/// A script in its engine. The program ends when this is dropped.
pub(super) struct Engine {
    /// The program under its guard.
    pub(super) application: Arc<Application>,
    connection: TcpStream,
    heard: Vec<u8>,
}

/// A place where an engine will connect.
pub(super) struct Rendezvous {
    listener: TcpListener,
    token: String,
}

impl Rendezvous {
    pub(super) fn open() -> Result<Rendezvous, Failure> {
        let mut bytes = [0; 16];
        File::open("/dev/urandom").and_then(|mut chance| chance.read_exact(&mut bytes))?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        Ok(Rendezvous { listener, token: bytes.iter().map(|byte| format!("{byte:02x}")).collect() })
    }

    /// The program for this script.
    pub(super) fn launch(&self, instance: &Instance, script: &str) -> Result<Launch, Failure> {
        let port = self.listener.local_addr()?.port();
        let guard = instance.place.guard.display().to_string();
        let run_dir = instance.place.run_dir.display().to_string();
        // Wine shows all files of this system as drive Z:.
        let script =
            if script.starts_with('/') { format!("Z:{}", script.replace('/', "\\")) } else { script.to_owned() };
        Ok(Launch {
            guard: instance.place.guard.clone(),
            pid_file: instance.run_file("script.pgid"),
            command: vec![guard, "wine".into(), "run".into(), run_dir, HOST.into(), port.to_string(), script],
            keeps_rest: false,
            // Among them may be the server of Wine.
            spares_daemons: true,
            directory: None,
            environment: BTreeMap::from([(TOKEN_VARIABLE.to_owned(), self.token.clone())]),
        })
    }

    /// Waits until the program has connected. `go_on` is asked meanwhile. Anybody on this computer can connect: strangers are
    /// sent away.
    pub(super) fn enter(
        self,
        application: &Arc<Application>,
        deadline: Instant,
        go_on: &mut impl FnMut() -> bool,
    ) -> Result<Engine, Silence> {
        let hello = format!("hello\t{}", self.token);
        let mut looked = Instant::now();
        while Instant::now() < deadline {
            match self.listener.accept() {
                Ok((connection, _)) => {
                    let is_set =
                        connection.set_nonblocking(false).and(connection.set_read_timeout(Some(LOOK_INTERVAL)));
                    let mut engine = Engine { application: Arc::clone(application), connection, heard: Vec::new() };
                    if is_set.is_err() {
                        continue;
                    }
                    match engine.line(deadline.min(Instant::now() + HELLO_LIMIT), go_on) {
                        Ok(line) if line == hello => return Ok(engine),
                        Err(Silence::Stopped) => return Err(Silence::Stopped),
                        Ok(_) | Err(Silence::TooLong | Silence::Gone) => {}
                    }
                }
                Err(_) if application.wait(ACCEPT_INTERVAL).is_some() => return Err(Silence::Gone),
                Err(_) if looked.elapsed() >= LOOK_INTERVAL => {
                    looked = Instant::now();
                    if !go_on() {
                        return Err(Silence::Stopped);
                    }
                }
                Err(_) => {}
            }
        }
        Err(Silence::TooLong)
    }
}

impl Engine {
    /// Calls a function of the script; without a name, hears what came of loading it.
    pub(super) fn ask(
        &mut self,
        function: Option<&str>,
        instance: &Instance,
        deadline: Instant,
        go_on: &mut impl FnMut() -> bool,
    ) -> Result<Answer, Silence> {
        if let Some(function) = function {
            self.say(&format!("call\t{function}"))?;
        }
        loop {
            let line = self.line(deadline, go_on)?;
            let words: Vec<String> = line.split('\t').map(plain).collect();
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            match words.as_slice() {
                ["done" | "ready"] => return Ok(Answer::Done),
                ["missing"] => return Ok(Answer::Missing),
                ["failed" | "broken", text] => return Ok(Answer::Failed((*text).to_owned())),
                wish => {
                    let answer = grant(instance, wish).unwrap_or_else(|failure| said("no", &failure.message));
                    self.say(&answer)?;
                }
            }
        }
    }

    fn say(&mut self, line: &str) -> Result<(), Silence> {
        self.connection.write_all(format!("{line}\n").as_bytes()).map_err(|_| Silence::Gone)
    }

    fn line(&mut self, deadline: Instant, go_on: &mut impl FnMut() -> bool) -> Result<String, Silence> {
        loop {
            if let Some(end) = self.heard.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.heard.drain(..=end).collect();
                return Ok(String::from_utf8_lossy(&line[..end]).into_owned());
            }
            if self.heard.len() > LINE_LIMIT {
                return Err(Silence::Gone);
            }
            let mut piece = [0; 4096];
            match self.connection.read(&mut piece) {
                Ok(0) => return Err(Silence::Gone),
                Ok(count) => self.heard.extend(&piece[..count]),
                Err(error) if is_pause(&error) => {}
                Err(_) => return Err(Silence::Gone),
            }
            if Instant::now() >= deadline {
                return Err(Silence::TooLong);
            }
            if !go_on() {
                return Err(Silence::Stopped);
            }
        }
    }
}

fn is_pause(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}

/// What a script wants of its `Resource`; the line that answers it.
fn grant(instance: &Instance, wish: &[&str]) -> Result<String, Failure> {
    let ok = || Ok("ok".to_owned());
    match wish {
        ["log", text] => {
            text.lines().for_each(|line| instance.context.log().info(line));
            ok()
        }
        ["get", name] if cluster_api::names::same(name, "Name") => Ok(said("text", instance.name())),
        ["get", name] => match parameters(instance)?.value(name)? {
            Some(Value::Dword(number)) => Ok(said("number", &number.to_string())),
            Some(value) => Ok(said("text", &as_text(&value))),
            None => Err(no_property(name)),
        },
        ["exists", name] => Ok(said("number", if parameters(instance)?.value(name)?.is_some() { "1" } else { "0" })),
        ["add", name] => {
            let parameters = parameters(instance)?;
            if parameters.value(name)?.is_none() {
                parameters.set_value(name, &Value::Sz(String::new()))?;
            }
            ok()
        }
        ["remove", name] => parameters(instance)?.delete_value(name).and_then(|()| ok()),
        ["set", name, kind, text] => {
            let parameters = parameters(instance)?;
            if parameters.value(name)?.is_none() {
                return Err(no_property(name));
            }
            let number = if *kind == "number" { text.parse().ok() } else { None };
            parameters.set_value(name, &number.map_or_else(|| Value::Sz((*text).to_owned()), Value::Dword))?;
            ok()
        }
        _ => Err(Failure::new(win32::ERROR_INVALID_DATA, "the script host sent a malformed message")),
    }
}

fn no_property(name: &str) -> Failure {
    let text =
        format!("the resource has no private property {name}: set it, or let the script call Resource.AddProperty");
    Failure::new(win32::ERROR_FILE_NOT_FOUND, text)
}

fn parameters(instance: &Instance) -> Result<RegistryKey, Failure> {
    match instance.context.resource_key() {
        // Only a property that is new makes a key: calls that are to be quick may read.
        Some(key) => key.key("Parameters")?.map_or_else(|| key.create_key("Parameters"), Ok),
        None => Err(Failure::new(win32::ERROR_NOT_READY, "this host offers no cluster registry to keep properties in")),
    }
}

/// A line of a verb and a word; what separates words and lines is written otherwise.
fn said(verb: &str, word: &str) -> String {
    let word = word.replace('\\', "\\\\").replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r");
    format!("{verb}\t{word}")
}

/// The word that was written by the rule of [`said`].
fn plain(word: &str) -> String {
    let mut text = String::with_capacity(word.len());
    let mut signs = word.chars();
    while let Some(sign) = signs.next() {
        text.push(match (sign, if sign == '\\' { signs.next() } else { None }) {
            ('\\', Some('t')) => '\t',
            ('\\', Some('n')) => '\n',
            ('\\', Some('r')) => '\r',
            ('\\', Some(other)) => other,
            (plain, _) => plain,
        });
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_survive_the_way() {
        for word in ["", "plain", "a\tb\nc\r\\d", "\\t", "Zürich"] {
            let line = said("text", word);
            let (verb, rest) = line.split_once('\t').expect("two words");
            assert_eq!((verb, plain(rest).as_str()), ("text", word), "{line}");
            assert!(!rest.contains(['\t', '\n']), "{rest}");
        }
    }

    #[test]
    fn engines_are_for_scripts_that_name_no_program() {
        let folder = tempfile::tempdir().expect("a folder");
        let check = |name: &str, text: &str, expected: bool| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).expect("the folder can be written");
            assert_eq!(is_wanted(&path.display().to_string()), expected, "{name}");
        };
        check("a.vbs", "Function IsAlive\nEnd Function", true);
        check("b.JS", "", true);
        check("c.js", "#!/usr/bin/env node\n", false);
        check("d.sh", "#!/bin/sh\n", false);
        check("vbs", "", false);
        assert!(is_wanted("C:\\scripts\\web.vbs"));
    }
}
