//! The author's client, which judges a service from outside. One rule applies wherever it runs:
//! acknowledged writes survive a change of owner.
//!
//! The client is a shell command. `COMMAND write N` stores a number, and exits with 0 once the
//! service has acknowledged it. `COMMAND read` prints all stored numbers. If the author says that
//! the command is a *probe*, it gets no arguments, and its exit code says whether the service works.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read, Seek};
use std::sync::atomic::{AtomicBool, Ordering};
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
const MAX_QUOTED_CHARS: usize = 200;

/// The environment variables of a client by name. A list has one item on each line.
pub type Properties = BTreeMap<String, Value>;

/// A client of one resource. Clones share the record of acknowledged writes.
#[derive(Clone)]
pub struct Client {
    command: ClientCommand,
    environment: BTreeMap<String, String>,
    writes: Arc<Mutex<Writes>>,
    /// Makes a running command end early.
    is_cancelled: Arc<AtomicBool>,
}

#[derive(Default)]
struct Writes {
    next: u64,
    acknowledged: BTreeSet<u64>,
}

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
            writes: Arc::default(),
            is_cancelled: Arc::default(),
        };
        if client.is_probe() {
            client.request()?;
            return Ok(client);
        }

        // A read can also fail because nothing has been written yet.
        let stored = client.read().unwrap_or_default();
        let first = NUMBER_GAP + stored.range(..MAX_FIRST_NUMBER).next_back().unwrap_or(&0);
        client.writes().next = first;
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

        let number = {
            let mut writes = self.writes();
            writes.next += 1;
            writes.next - 1
        };
        self.run(&["write", &number.to_string()])?;
        self.writes().acknowledged.insert(number);
        Ok(())
    }

    /// How many writes the service has acknowledged.
    #[must_use]
    pub fn acknowledged(&self) -> usize {
        self.writes().acknowledged.len()
    }

    /// Reads the numbers back, and returns the acknowledged ones that are missing.
    ///
    /// # Errors
    /// The command fails.
    pub fn lost_writes(&self) -> Result<BTreeSet<u64>, ClientError> {
        // A write that is acknowledged during the read need not be in its output.
        let acknowledged = self.writes().acknowledged.clone();
        if acknowledged.is_empty() {
            return Ok(acknowledged);
        }
        Ok(&acknowledged - &self.read()?)
    }

    /// Excuses the service from keeping the writes so far, because a test has removed them.
    pub fn forget_writes(&self) {
        self.writes().acknowledged.clear();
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
        let all_output = read_text(stderr)? + &output;
        if let Some(reason) = all_output.lines().find(|line| !line.trim().is_empty()) {
            text += &format!(" ({reason:.MAX_QUOTED_CHARS$})");
        }
        Err(ClientError::Failed(text))
    }

    fn writes(&self) -> MutexGuard<'_, Writes> {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The client of a scenario. It makes a request between the steps, whenever its resource is online.
pub struct ScenarioClient {
    pub command: ClientCommand,
    client: Option<Client>,
    /// Why the latest check failed. A fault may explain that, so the scenario continues.
    failure: Option<ClientError>,
}

impl ScenarioClient {
    #[must_use]
    pub fn new(command: ClientCommand) -> ScenarioClient {
        ScenarioClient { command, client: None, failure: None }
    }

    /// Reads all acknowledged writes back, and makes another request. Returns how many writes were
    /// found.
    ///
    /// # Errors
    /// Writes are lost, or the very first request fails.
    pub fn check(&mut self, properties: &Properties) -> Result<usize, ClientError> {
        let Some(client) = &self.client else {
            self.client = Some(Client::connect(&self.command, properties)?);
            return Ok(0);
        };

        let client = client.with_properties(properties);
        let acknowledged = client.acknowledged();
        match client.lost_writes() {
            Ok(lost) if lost.is_empty() => {
                self.failure = client.request().err();
                Ok(acknowledged)
            }
            Ok(lost) => Err(ClientError::LostWrites { lost: lost.len(), acknowledged }),
            Err(failure) => {
                self.failure = Some(failure);
                Ok(0)
            }
        }
    }

    /// Called at the end of the scenario.
    ///
    /// # Errors
    /// The latest check failed, so it is unknown whether the service works and has kept its data.
    pub fn finish(&mut self) -> Result<(), ClientError> {
        self.failure.take().map_or(Ok(()), Err)
    }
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
