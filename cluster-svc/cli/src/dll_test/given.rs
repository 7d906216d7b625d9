//! Test inputs from the library's author: private properties, and commands that provide what its resources need.

use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use clusreg::{Value, ValueType};
use rustix::process::{Pid, Signal, kill_process_group};

use super::super::args::LibraryTest;
use super::super::assign;
use super::super::trouble::Trouble;

/// In a property: a number of its own for each resource.
const NUMBER: &str = "{}";
/// In a property: a TCP port that nobody uses.
const PORT: &str = "{port}";
/// Environment variable of the commands: the folder of the case.
const FOLDER_VARIABLE: &str = "WOLFDEN_TEST_DIR";
/// How long the command of --before may take.
const BEFORE_LIMIT: Duration = Duration::from_secs(60);
/// The pause between two looks whether it has ended.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// A private property, `NAME=VALUE` or `NAME:TYPE=VALUE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Property {
    pub(super) name: String,
    kind: ValueType,
    text: String,
}

impl Property {
    /// Reads what was given.
    ///
    /// # Errors
    /// When it is no property, or its value does not fit its type.
    pub(super) fn read(given: &str) -> Result<Property, Trouble> {
        let wrong = |why: &str| Trouble::Argument(format!("--property {given}: {why}"));
        let (name, text) = given.split_once('=').ok_or_else(|| wrong("write it as NAME=VALUE"))?;
        let (name, kind) = match name.split_once(':') {
            Some((name, kind)) => {
                let word = if cluster_api::names::fold(kind).starts_with("REG_") {
                    kind.into()
                } else {
                    format!("REG_{kind}")
                };
                (name, ValueType::parse(&word).map_err(|error| wrong(&error.to_string()))?)
            }
            None => (name, ValueType::SZ),
        };
        if name.is_empty() {
            return Err(wrong("the name is missing"));
        }
        let property = Property { name: name.to_owned(), kind, text: text.to_owned() };
        property.value(1).map_err(|why| wrong(&why))?;
        Ok(property)
    }

    /// Its value for the resource with this number.
    ///
    /// # Errors
    /// When it does not fit its type, or there is no port.
    pub(super) fn value(&self, id: u128) -> Result<Value, String> {
        let mut text = self.text.replace(NUMBER, &id.to_string());
        if text.contains(PORT) {
            text = text.replace(PORT, &free_port()?.to_string());
        }
        assign::value(self.kind, &text).map_err(|error| error.to_string())
    }
}

fn free_port() -> Result<u16, String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| listener.local_addr());
    listener.map(|address| address.port()).map_err(|error| format!("there is no free port: {error}"))
}

/// What runs beside a case. It ends, with all that it has started, when this is dropped, and when this process ends in any way.
#[derive(Debug, Default)]
pub(super) struct Surroundings(Vec<Child>);

impl Surroundings {
    /// Starts the service, then runs what comes before the case.
    ///
    /// # Errors
    /// When a command cannot be started, or the second one does not end with 0 in time.
    pub(super) fn make(service: Option<&str>, before: Option<&str>, folder: &Path) -> Result<Surroundings, String> {
        let mut surroundings = Surroundings::default();
        if let Some(line) = service {
            surroundings.start(line, folder)?;
        }
        if let Some(line) = before {
            surroundings.start(line, folder)?;
            surroundings.finish(line, BEFORE_LIMIT)?;
        }
        Ok(surroundings)
    }

    fn start(&mut self, line: &str, folder: &Path) -> Result<(), String> {
        let child = shell(line, folder).spawn().map_err(|error| format!("a command cannot be started: {error}"))?;
        self.0.push(child);
        Ok(())
    }

    /// Waits for the end of the command that was started last.
    fn finish(&mut self, line: &str, limit: Duration) -> Result<(), String> {
        let begun = Instant::now();
        let Some(child) = self.0.last_mut() else { return Ok(()) };
        loop {
            match child.try_wait() {
                Ok(Some(status)) if status.success() => return Ok(()),
                Ok(Some(status)) => return Err(format!("the command of --before did not work ({status}): {line}")),
                Ok(None) if begun.elapsed() < limit => std::thread::sleep(LOOK_AGAIN),
                Ok(None) => {
                    return Err(format!(
                        "the command of --before had not ended after {} seconds: {line}. What is to run beside the case belongs to \
                         --service",
                        limit.as_secs()
                    ));
                }
                Err(error) => return Err(format!("the command of --before cannot be waited for: {error}")),
            }
        }
    }
}

impl Drop for Surroundings {
    fn drop(&mut self) {
        for child in &mut self.0 {
            // The number of one that has ended may be another's by now. What it has left ends with the pipe.
            let is_there = matches!(child.try_wait(), Ok(None));
            if let Some(group) = i32::try_from(child.id()).ok().and_then(Pid::from_raw).filter(|_| is_there) {
                // Gone by itself is as good.
                let _ = kill_process_group(group, Signal::KILL);
            }
            // Closes the pipe, too.
            let _ = child.wait();
        }
    }
}

/// Ends a process group when nobody holds the other end of its input any more: a signal from the terminal reaches this process
/// only, and SIGKILL lets it do nothing. The one who waits is no child of the command, which may wait for its own.
const WATCHED: &str = r#"exec 3<&0; ( { read -r _ <&3; kill -KILL 0; } & ); exec sh -c "$1" </dev/null 3<&-"#;

fn shell(line: &str, folder: &Path) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", WATCHED, "sh", line]).env(FOLDER_VARIABLE, folder).process_group(0);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

/// The properties of a test.
///
/// # Errors
/// As [`Property::read`].
pub(super) fn properties(options: &LibraryTest) -> Result<Vec<Property>, Trouble> {
    options.properties.iter().map(|given| Property::read(given)).collect()
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    #[test]
    fn properties_have_types() {
        let read = |given: &str| {
            let property = Property::read(given).map_err(|trouble| trouble.to_string())?;
            Ok((property.name.clone(), property.value(4)?))
        };
        assert_eq!(read("Path=/x"), Ok(("Path".into(), Value::sz("/x"))));
        assert_eq!(read("Path=/tmp/x-{}.lock"), Ok(("Path".into(), Value::sz("/tmp/x-4.lock"))));
        assert_eq!(read("Port:DWORD=7"), Ok(("Port".into(), Value::dword(7))));
        assert_eq!(read("Port:reg_dword=81{}"), Ok(("Port".into(), Value::dword(814))));
        assert_eq!(read("A=b=c"), Ok(("A".into(), Value::sz("b=c"))));
        let (_, port) = read("Port:DWORD={port}").expect("there are free ports");
        assert!(port.as_dword() > Some(1023), "{port:?}");
        for given in ["Path", "=x", "Port:DWORD=x", "Port:NUMBER=1"] {
            assert!(read(given).is_err_and(|why: String| why.contains(given)), "{given}");
        }
    }

    #[test]
    fn commands_run_before_and_beside_a_case() {
        let folder = tempfile::tempdir().expect("a folder");
        let service = "echo here > $WOLFDEN_TEST_DIR/up; exec sleep 600";
        let before = "until test -s $WOLFDEN_TEST_DIR/up; do sleep 0.01; done";
        let made = Surroundings::make(Some(service), Some(before), folder.path()).expect("both work");
        assert_eq!(std::fs::read_to_string(folder.path().join("up")).expect("the service was first"), "here\n");
        drop(made);
        let problem = Surroundings::make(None, Some("exit 3"), folder.path()).expect_err("3 is a failure");
        assert!(problem.contains("exit 3"), "{problem}");
    }

    #[test]
    fn commands_end_with_this_process_and_with_their_time() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut made = Surroundings::make(Some("sleep 600 & wait"), None, folder.path()).expect("it starts");
        // So it is when this process is killed.
        drop(made.0[0].stdin.take());
        assert_eq!(made.0[0].wait().expect("ours").signal(), Some(Signal::KILL.as_raw()));
        made.start("sleep 600", folder.path()).expect("it starts");
        let problem = made.finish("sleep 600", Duration::ZERO).expect_err("it takes longer");
        assert!(problem.contains("--service"), "{problem}");
    }
}
