//! The two interfaces through which clients access the cluster registry: REST, and `libclusapi`
//! from a C program (`registry_client.c`). Both take the same operations and map their responses to
//! the same outcomes.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use serde_json::{Value, json};
use wolfden_api::codes::win32::{
    ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED, ERROR_FILE_NOT_FOUND, ERROR_SUCCESS,
    ERROR_TIMEOUT, RPC_S_CALL_FAILED,
};
use wolfden_tests::artifacts;
use wolfden_tests::rest_client::RestClient;

use crate::history::{Action, OpOutcome, Register};

/// How long a client waits for an answer.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// A client's connection to one address.
pub(crate) enum Connection {
    Rest(Box<RestClient>),
    Clusapi(ClusapiClient),
}

impl Connection {
    /// Executes one operation on a register.
    #[must_use]
    pub(crate) fn execute(&mut self, register: Register, action: Action) -> OpOutcome {
        match self {
            Connection::Rest(client) => execute_rest(client, register, action),
            Connection::Clusapi(program) => program.execute(register, action),
        }
    }
}

/// Maps an error code to an outcome. After a timeout or a broken connection the request may still
/// take effect.
fn outcome_from_code(action: Action, code: u32, reason: String) -> OpOutcome {
    match code {
        ERROR_FILE_NOT_FOUND if action == Action::Read => OpOutcome::Value(None),
        ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED => OpOutcome::Mismatch,
        ERROR_TIMEOUT | RPC_S_CALL_FAILED => OpOutcome::Unknown(reason),
        _ => OpOutcome::Refused(reason),
    }
}

fn execute_rest(client: &RestClient, register: Register, action: Action) -> OpOutcome {
    let response = match batch_request(register, action) {
        None => client.request(
            "GET",
            &format!("/registry?key=Chaos%5C{}&consistent=true", register.key),
            Value::Null,
        ),
        Some(batch) => client.request("POST", "/registry", batch),
    };
    if response.status == 0 {
        return OpOutcome::Unknown("no answer".into());
    }
    if !response.is_accepted() {
        return outcome_from_code(
            action,
            response.code().unwrap_or(0),
            format!("{} {}", response.status, response.code().unwrap_or(0)),
        );
    }
    if action == Action::Read {
        OpOutcome::Value(register_value(&response.body, register))
    } else {
        OpOutcome::Done
    }
}

/// Extracts a register's value from the JSON of its key.
#[must_use]
pub(crate) fn register_value(key: &Value, register: Register) -> Option<u32> {
    let mut values = key["Values"].as_array().into_iter().flatten();
    let entry = values.find(|value| value["Name"] == register.name())?;
    entry["Value"].as_u64().and_then(|number| u32::try_from(number).ok())
}

/// The registry batch for a write or swap; `None` for a read.
fn batch_request(register: Register, action: Action) -> Option<Value> {
    let command = |command: &str, number: u32| json!({ "Command": command, "Name": register.name(), "Type": "REG_DWORD", "Value": number });
    let key = json!({ "Command": "CREATE_KEY", "Name": register.path() });
    let commands = match action {
        Action::Read => return None,
        Action::Write(to) => vec![key, command("SET_VALUE", to)],
        Action::Swap { from: Some(from), to } => {
            vec![key, command("CONDITION_IS_EQUAL", from), command("SET_VALUE", to)]
        }
        Action::Swap { from: None, to } => {
            let condition = json!({ "Command": "CONDITION_NOT_EXISTS", "Name": register.name() });
            vec![key, condition, command("SET_VALUE", to)]
        }
    };
    Some(json!({ "Base": "", "Commands": commands }))
}

/// A C program linked with `libclusapi`, started on first use.
pub(crate) struct ClusapiClient {
    path: PathBuf,
    address: String,
    process: Option<ClientProcess>,
}

struct ClientProcess {
    child: Child,
    stdin: ChildStdin,
    responses: Receiver<String>,
}

impl ClusapiClient {
    /// Compiles `registry_client.c` into `folder`.
    ///
    /// # Panics
    /// If there is no C compiler, or compilation fails.
    #[must_use]
    pub(crate) fn compile(folder: &Path) -> PathBuf {
        let lib_dir = artifacts::build_dir();
        let lib_dir = lib_dir.display();
        let source = artifacts::root().join("tests/fixtures/chaos/registry_client.c");
        artifacts::c_program(&source, folder, &[&format!("-L{lib_dir}"), "-lclusapi"])
    }

    /// A client of the cluster at this address.
    #[must_use]
    pub(crate) fn new(path: &Path, address: &str) -> ClusapiClient {
        ClusapiClient { path: path.to_owned(), address: address.to_owned(), process: None }
    }

    fn execute(&mut self, register: Register, action: Action) -> OpOutcome {
        let (key, name) = (register.path(), register.name());
        let request = match action {
            Action::Read => format!("read {key} {name}\n"),
            Action::Write(to) => format!("write {key} {name} {to}\n"),
            Action::Swap { from, to } => format!("swap {key} {name} {} {to}\n", from.unwrap_or(0)),
        };
        let process =
            self.process.get_or_insert_with(|| ClientProcess::start(&self.path, &self.address));
        let sent = process.stdin.write_all(request.as_bytes());
        let line = sent.ok().and_then(|()| process.responses.recv_timeout(REQUEST_TIMEOUT).ok());
        let numbers: Vec<u64> = line
            .iter()
            .flat_map(|line| line.split(' '))
            .map(|word| word.parse().unwrap_or(u64::MAX))
            .collect();
        let [code, _, value] = numbers.as_slice() else {
            // The program is stuck; kill it, and the next request starts a new one.
            self.process = None;
            return OpOutcome::Unknown("no answer".into());
        };
        match (u32::try_from(*code).unwrap_or(u32::MAX), action) {
            (ERROR_SUCCESS, Action::Read) => OpOutcome::Value(u32::try_from(*value).ok()),
            (ERROR_SUCCESS, _) => OpOutcome::Done,
            (code, action) => outcome_from_code(action, code, code.to_string()),
        }
    }
}

impl ClientProcess {
    fn start(path: &Path, address: &str) -> ClientProcess {
        let mut command = Command::new(path);
        command
            .arg(address)
            .env("LD_LIBRARY_PATH", artifacts::build_dir())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut child =
            command.spawn().unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let stdin = child.stdin.take().expect("the stream is piped");
        let output = child.stdout.take().expect("the stream is piped");
        let (sender, responses) = channel();
        std::thread::spawn(move || {
            BufReader::new(output)
                .lines()
                .map_while(Result::ok)
                .for_each(|text| drop(sender.send(text)));
        });
        ClientProcess { child, stdin, responses }
    }
}

impl Drop for ClientProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
