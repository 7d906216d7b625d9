//! The author's client, which judges a service from outside. Two rules apply wherever it runs:
//!
//! 1. Acknowledged writes last as long as the disk.
//! 2. A write fails once the resource has finished going offline on every node, unless the resource
//!    type has not started the server.
//!
//! The client is a shell command. `COMMAND write N` stores a number, and exits with 0 once the
//! service has acknowledged it. `COMMAND read` prints all stored numbers. If the author says that
//! the command is a *probe*, it gets no arguments, and its exit code says whether the service works.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read, Seek};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use resapi_sys_mock::property_list::Description;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use wolfden_api::registry::{self, ValueType};
use wolfden_config::ClientCommand;
use wolfden_os::lab_clock::Instant;
use wolfden_os::programs;

/// The environment variable with the address that the resource depends on.
pub const ADDRESS_VARIABLE: &str = "WOLFDEN_ADDRESS";

/// Follows a pass in which the second rule did not apply.
pub const OUTSIDE_SERVER: &str = "Not checked: whether Offline stops the service. It accepted writes \
    while its resource was offline, but also after the whole cluster had stopped.";

/// How long one run of the command may take.
const TIMEOUT: Duration = Duration::from_secs(10);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(2);
/// The first number to write exceeds all stored numbers by this much, so that `read` does not print
/// it by chance, and a client that started earlier does not write it too.
const NUMBER_GAP: u64 = 100_001;
/// Greater numbers in the output of `read` are taken for other data, such as time stamps. The written
/// numbers therefore fit into a signed 32-bit integer.
const MAX_FIRST_NUMBER: u64 = 1 << 30;
const MAX_OUTPUT_BYTES: u64 = 64 << 20;
/// How much of a failed command's output is quoted. Warnings come before the reason, and a hint may
/// follow it.
const QUOTED_LINES: usize = 2;
const MAX_QUOTED_CHARS: usize = 200;

/// The environment variables of a client by name. A list has one item on each line.
pub type Properties = BTreeMap<String, Value>;

/// A client of one resource. Clones share the record of acknowledged writes.
#[derive(Clone)]
pub struct Client {
    command: ClientCommand,
    environment: BTreeMap<String, String>,
    /// The number for the next write.
    next: Arc<AtomicU64>,
    acknowledged: Arc<Mutex<Writes>>,
    /// Makes a running command end early.
    is_cancelled: Arc<AtomicBool>,
}

/// A record of acknowledged writes.
pub type Writes = BTreeSet<u64>;

/// Why a client is not satisfied.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The command has failed, or has taken more than 10 seconds.
    #[error("{0}")]
    Failed(String),
    #[error("the client cannot be started: {0}")]
    Io(#[from] io::Error),
    /// The very first write cannot be read back.
    #[error(
        "`write {0}` was acknowledged, but `read` does not print {0}. If the service stores \
         nothing, declare the client as a probe: use --probe, or `probe = true` in the file"
    )]
    NotStored(u64),
    #[error("{lost} of {acknowledged} acknowledged writes are missing")]
    LostWrites { lost: usize, acknowledged: usize },
    #[error(
        "a write was acknowledged while the resource was offline on every node, so Offline or \
         Terminate has left the server running"
    )]
    WrittenWhileOffline,
}

impl Client {
    /// Makes a first request of a service that is online, and reads it back.
    ///
    /// # Errors
    /// The command fails, or the write is not stored.
    pub fn connect(
        command: &ClientCommand,
        properties: &Properties,
    ) -> Result<Client, ClientError> {
        let client = Client {
            command: command.clone(),
            environment: environment_of(properties),
            next: Arc::default(),
            acknowledged: Arc::default(),
            is_cancelled: Arc::default(),
        };
        if client.is_probe() {
            client.request()?;
            return Ok(client);
        }

        // A read can also fail because nothing has been written yet.
        let stored = client.read().unwrap_or_default();
        let first = NUMBER_GAP + stored.range(..MAX_FIRST_NUMBER).next_back().unwrap_or(&0);
        client.next.store(first, Ordering::Relaxed);
        client.request()?;
        if client.lost_writes()?.is_empty() {
            Ok(client)
        } else {
            Err(ClientError::NotStored(first))
        }
    }

    /// A clone for the same resource after its properties have changed.
    #[must_use]
    pub fn with_properties(&self, properties: &Properties) -> Client {
        Client { environment: environment_of(properties), ..self.clone() }
    }

    /// A clone with an empty record of its own, for a server that may use other data.
    #[must_use]
    pub fn with_new_record(&self) -> Client {
        Client { acknowledged: Arc::default(), ..self.clone() }
    }

    /// A clone whose command is killed as soon as `is_cancelled` is set.
    #[must_use]
    pub fn with_cancellation(&self, is_cancelled: Arc<AtomicBool>) -> Client {
        Client { is_cancelled, ..self.clone() }
    }

    /// Whether the command stores nothing, so that lost writes cannot be detected.
    #[must_use]
    pub fn is_probe(&self) -> bool {
        self.command.probe
    }

    /// Writes a new number, or runs the probe.
    ///
    /// # Errors
    /// The command fails.
    pub fn request(&self) -> Result<(), ClientError> {
        if self.is_probe() {
            return self.run(&[]).map(drop);
        }

        let number = self.next.fetch_add(1, Ordering::Relaxed);
        self.run(&["write", &number.to_string()])?;
        self.writes().insert(number);
        Ok(())
    }

    /// Tries a write, and returns whether it was acknowledged. Always false for a probe.
    #[must_use]
    pub fn can_write(&self) -> bool {
        !self.is_probe() && self.request().is_ok()
    }

    /// Judges a write that was acknowledged while the resource was offline. Call this after all
    /// processes that the resource type has started are gone. If the server still works then, the
    /// type has not started it, which [`OUTSIDE_SERVER`] tells the user.
    ///
    /// # Errors
    /// The server has gone with those processes.
    pub fn expect_outside_server(&self) -> Result<(), ClientError> {
        if self.can_write() { Ok(()) } else { Err(ClientError::WrittenWhileOffline) }
    }

    /// How many writes the service has acknowledged.
    #[must_use]
    pub fn acknowledged(&self) -> usize {
        self.writes().len()
    }

    /// Reads the numbers back, and returns the acknowledged ones that are missing.
    ///
    /// # Errors
    /// The command fails.
    pub fn lost_writes(&self) -> Result<BTreeSet<u64>, ClientError> {
        // A write that is acknowledged during the read need not be in its output.
        let acknowledged = self.record();
        if acknowledged.is_empty() {
            return Ok(acknowledged);
        }
        Ok(&acknowledged - &self.read()?)
    }

    /// The acknowledged writes. A test keeps them with a backup of the disk.
    #[must_use]
    pub fn record(&self) -> Writes {
        self.writes().clone()
    }

    /// Goes back to an earlier record, because a test has restored the disk.
    pub fn restore_record(&self, earlier: &Writes) {
        self.writes().clone_from(earlier);
    }

    fn read(&self) -> Result<BTreeSet<u64>, ClientError> {
        let output = self.run(&["read"])?;
        let words = output.split(|letter: char| !letter.is_ascii_digit());
        Ok(words.filter_map(|word| word.parse::<u32>().ok()).map(u64::from).collect())
    }

    /// Runs the command, and returns its standard output.
    fn run(&self, arguments: &[&str]) -> Result<String, ClientError> {
        // Unlike pipes, files never fill up, and need not be closed by the command's descendants.
        let stdout = tempfile::tempfile()?;
        let stderr = tempfile::tempfile()?;
        let line = [&[self.command.command.trim_end()], arguments].concat().join(" ");
        let mut child = programs::tethered_shell(&line)
            .current_dir(self.command.directory.as_deref().unwrap_or("."))
            .envs(&self.environment)
            .stdout(stdout.try_clone()?)
            .stderr(stderr.try_clone()?)
            .spawn()?;

        let deadline = Instant::now() + TIMEOUT;
        let mut status = child.try_wait()?;
        while status.is_none()
            && Instant::now() < deadline
            && !self.is_cancelled.load(Ordering::Relaxed)
        {
            std::thread::sleep(EXIT_POLL_INTERVAL);
            status = child.try_wait()?;
        }
        // This also kills whatever a finished command has left running. It fails only if the command
        // has killed its own process group.
        let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
        child.wait()?;
        let Some(status) = status else {
            return Err(ClientError::Failed(format!("`{line}` did not finish within {TIMEOUT:?}")));
        };

        let output = read_text(stdout)?;
        if status.success() {
            return Ok(output);
        }
        let mut text = format!("`{line}` ended with {status}");
        let errors = read_text(stderr)?;
        if let Some(reason) = quote_end(&errors).or_else(|| quote_end(&output)) {
            text += &format!(" ({reason})");
        }
        Err(ClientError::Failed(text))
    }

    fn writes(&self) -> MutexGuard<'_, Writes> {
        self.acknowledged.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The client of a scenario in virtual time. It makes a request between the steps, whenever its resource is online,
/// and one each time that the resource has gone offline.
pub struct ScenarioClient {
    pub command: ClientCommand,
    client: Option<Client>,
    /// Why the latest check failed. A fault may explain that, so the scenario continues.
    failure: Option<ClientError>,
    /// The resource has not been online since the last write that should have failed.
    is_offline_checked: bool,
    has_written_while_offline: bool,
}

impl ScenarioClient {
    #[must_use]
    pub fn new(command: ClientCommand) -> ScenarioClient {
        ScenarioClient {
            command,
            client: None,
            failure: None,
            is_offline_checked: false,
            has_written_while_offline: false,
        }
    }

    /// Reads all acknowledged writes back, and makes another request.
    ///
    /// # Errors
    /// Writes are lost, or the very first request fails.
    pub fn check(&mut self, properties: &Properties) -> Result<(), ClientError> {
        self.is_offline_checked = false;
        let Some(client) = &mut self.client else {
            self.client = Some(Client::connect(&self.command, properties)?);
            return Ok(());
        };

        *client = client.with_properties(properties);
        let acknowledged = client.acknowledged();
        let read = client.lost_writes();
        self.failure = match read {
            Ok(lost) if lost.is_empty() => client.request().err(),
            Ok(lost) => return Err(ClientError::LostWrites { lost: lost.len(), acknowledged }),
            Err(failure) => Some(failure),
        };
        Ok(())
    }

    /// Whether it has made a request.
    #[must_use]
    pub fn has_run(&self) -> bool {
        self.client.is_some()
    }

    #[must_use]
    pub fn has_written_while_offline(&self) -> bool {
        self.has_written_while_offline
    }

    /// Tries a write, which [`ScenarioClient::finish`] judges. Call this while the resource and the
    /// programs that it depends on are offline on every node.
    pub fn check_offline(&mut self) {
        if !std::mem::replace(&mut self.is_offline_checked, true) {
            self.has_written_while_offline |= self.client.as_ref().is_some_and(Client::can_write);
        }
    }

    /// Called at the end of the scenario, after all of the cluster's processes are gone.
    ///
    /// # Errors
    /// The server was left running while the resource was offline. Or the latest check failed, so it
    /// is unknown whether the service works and has kept its data.
    pub fn finish(&mut self) -> Result<(), ClientError> {
        if let Some(client) = self.client.as_ref().filter(|_| self.has_written_while_offline) {
            client.expect_outside_server()?;
        }
        match self.failure.take() {
            Some(error) => Err(ClientError::Failed(format!(
                "it failed when the resource was last online: {error}"
            ))),
            None => Ok(()),
        }
    }
}

/// The warning for a lab, where the second rule cannot be proved.
#[must_use]
pub fn describe_write_while_offline(resource: &str) -> String {
    format!(
        "a write was acknowledged while {resource} was offline. Unless its server runs without the \
         resource, Offline or Terminate has left the server running"
    )
}

/// The line that ends the report of a scenario that has passed with real code. `client` is the one
/// that has made a request, and `has_host_names` says that each node had its own.
#[must_use]
pub fn describe_unchecked(client: Option<&ClientCommand>, has_host_names: bool) -> String {
    let text = match client {
        None => "whether the service works and keeps its data, because no [client] was run",
        Some(client) if client.probe => "whether data is lost, because the client is a probe",
        Some(_) if has_host_names => {
            "whether writes are flushed to the disk, because all nodes share this computer's page cache"
        }
        Some(_) => crate::shared_computer::NOT_CHECKED,
    };
    format!("Not checked: {text}.")
}

/// A resource's private properties. Only its library knows the defaults, which are `described`, and
/// only the registry shows a secret. Each `stored` value has a name, a type and its bytes.
pub fn properties_of(
    described: &[Description],
    stored: impl IntoIterator<Item = (String, u32, Vec<u8>)>,
) -> Properties {
    let to_json = |kind, data| {
        wolfden_view::values::to_json(&registry::Value { kind: ValueType(kind), data })
    };
    let mut properties = Properties::new();
    for property in described {
        let value = property.value.as_ref().map(|value| value.to_registry());
        properties
            .insert(property.name.clone(), value.map(|(kind, data)| to_json(kind, data)).into());
    }
    for (name, kind, data) in stored {
        properties.insert(name, to_json(kind, data));
    }
    properties
}

fn environment_of(properties: &Properties) -> BTreeMap<String, String> {
    fn text_of(value: &Value) -> String {
        match value {
            Value::Null => String::new(),
            Value::String(text) => text.clone(),
            Value::Array(items) => items.iter().map(text_of).collect::<Vec<_>>().join("\n"),
            other => other.to_string(),
        }
    }

    // The shell needs its own PATH.
    let usable = properties.iter().filter(|(name, _)| *name != "PATH" && !name.contains('='));
    usable.map(|(name, value)| (name.clone(), text_of(value))).collect()
}

/// The last lines that are not blank, as one line. A long line loses its middle.
fn quote_end(output: &str) -> Option<String> {
    let shorten = |line: &str| {
        let letters: Vec<char> = line.chars().collect();
        if letters.len() <= MAX_QUOTED_CHARS {
            return line.to_owned();
        }
        let start = String::from_iter(&letters[..MAX_QUOTED_CHARS / 2]);
        let end = String::from_iter(&letters[letters.len() - MAX_QUOTED_CHARS / 2..]);
        format!("{start}...{end}")
    };

    let newest_first = output.lines().rev().map(str::trim).filter(|line| !line.is_empty());
    let mut lines: Vec<String> = newest_first.take(QUOTED_LINES).map(shorten).collect();
    lines.reverse();
    (!lines.is_empty()).then(|| lines.join(" | "))
}

fn read_text(mut file: File) -> io::Result<String> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.take(MAX_OUTPUT_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(line: &str, probe: bool) -> ClientCommand {
        ClientCommand { command: line.to_owned(), probe, ..ClientCommand::default() }
    }

    #[test]
    fn only_acknowledged_writes_can_be_lost() -> Result<(), ClientError> {
        let folder = tempfile::tempdir()?;
        let file = folder.path().join("numbers");
        let properties = BTreeMap::from([("File".to_owned(), Value::from(file.to_str()))]);
        let line = r#"f() { test $1 = read || echo $2 >>"$File"; cat "$File"; }; f"#;
        let client = Client::connect(&command(line, false), &properties)?;

        let older_content = std::fs::read(&file)?;
        client.request()?;
        assert!(client.with_properties(&BTreeMap::new()).request().is_err());
        assert_eq!(client.lost_writes()?.len(), 0);

        std::fs::write(&file, older_content)?;
        assert_eq!((client.acknowledged(), client.lost_writes()?.len()), (2, 1));
        Ok(())
    }

    #[test]
    fn other_large_numbers_in_the_output_are_ignored() -> Result<(), ClientError> {
        let folder = tempfile::tempdir()?;
        let file = folder.path().join("numbers");
        std::fs::write(&file, "size 4294967290\n")?;
        let line = format!("f() {{ echo $2 >>{0}; cat {0}; }}; f", file.display());
        Client::connect(&command(&line, false), &Properties::new()).map(drop)
    }

    #[test]
    fn background_process_does_not_outlive_the_run() -> Result<(), ClientError> {
        let folder = tempfile::tempdir()?;
        let file = folder.path().join("lock");
        let line = format!("exec 9>{}; flock 9; sleep 600 &", file.display());
        Client::connect(&command(&line, true), &Properties::new())?;
        // The second run gets the lock only if the first one's `sleep` is gone.
        Client::connect(&command(&line, true), &Properties::new()).map(drop)
    }

    #[test]
    fn write_while_offline_is_an_error_unless_the_server_outlives_the_cluster() {
        let finish = |probe: bool, outlives_offline: bool, outlives_cluster: bool| {
            let folder = tempfile::tempdir().expect("a folder");
            let file = folder.path().join("numbers");
            let stop_server = || drop(std::fs::remove_file(&file));
            std::fs::write(&file, "").expect("written");
            let line = format!("f() {{ cat {0} && echo $2 >>{0}; }}; f", file.display());
            let mut client = ScenarioClient::new(command(&line, probe));

            client.check(&Properties::new()).expect("the server runs");
            if !outlives_offline {
                stop_server();
            }
            client.check_offline();
            if !outlives_cluster {
                stop_server();
            }
            client.finish()
        };
        assert!(matches!(finish(false, true, false), Err(ClientError::WrittenWhileOffline)));
        assert!(finish(false, false, false).is_ok());
        assert!(finish(false, true, true).is_ok());
        assert!(finish(true, true, false).is_ok());
    }

    #[test]
    fn failure_quotes_the_end_of_the_output() {
        let line = "printf 'first\\nwarning %0300d\\n%0300d is too long\\n\\n' 0 0 >&2; false";
        let error = Client::connect(&command(line, true), &Properties::new()).err();
        let error = error.expect("an error").to_string();
        let (_, quoted) = error.split_once("ended with").expect("an exit status");
        assert!(quoted.ends_with("0 is too long)") && !quoted.contains("first"), "{quoted}");
        assert!(quoted.len() < 3 * MAX_QUOTED_CHARS, "{quoted}");
    }

    #[test]
    fn only_a_probe_may_store_nothing() {
        let connect = |line, probe| Client::connect(&command(line, probe), &Properties::new());
        for line in ["true", "echo 200"] {
            assert!(connect(line, true).is_ok(), "{line}");
            assert!(matches!(connect(line, false), Err(ClientError::NotStored(_))), "{line}");
        }
        assert!(connect("test 1 = 1", true).is_ok(), "a probe gets no arguments");

        let error = connect("no-such-client", false).err().expect("an error").to_string();
        assert!(error.contains("127") && error.contains("not found"), "{error}");
    }
}
