//! Drives one Resource Monitor with the test acting as the Cluster service, natively or in a node's
//! Wine environment.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use resmon::harness::{MonitorConnection, Service};
use resmon::protocol::{
    FromMonitor, RegistryCall, RegistryResponse, RequestId, TOKEN_VARIABLE, ToMonitor,
    WINDOWS_DLL_DIRS_VARIABLE,
};
use wolfden_api::call::{EntryPoint, OpenSpec, Status, Timing, TypeSpec};
use wolfden_api::codes::control::CLUSCTL_RESOURCE_UNKNOWN;
use wolfden_api::codes::win32::ERROR_FILE_NOT_FOUND;
use wolfden_api::{Guid, Millis, Refusal};

use crate::test_dir::TestDir;
use crate::{artifacts, windows};

/// How long any answer may take.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum gap between two messages; lease pings arrive ten times per second.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// A poll interval longer than any test.
const NEVER_MS: u64 = 3_600_000;

/// The Wine prefix and wineserver of one node.
pub struct WineEnvironment {
    holder: Child,
    /// The run directory of its monitors.
    pub run_dir: PathBuf,
    environment: Vec<(String, String)>,
}

impl WineEnvironment {
    /// Creates the environment in the test directory and waits until it is ready.
    ///
    /// # Panics
    /// When Wine is not there, or does not get ready.
    #[must_use]
    pub fn start(test_dir: &TestDir) -> WineEnvironment {
        let windows_dir = windows::build_dir();
        let run_dir = test_dir.path().join("run");
        std::fs::create_dir_all(&run_dir).expect("the folder can be created");
        let ready = run_dir.join("ready");
        let loader = ["/usr/lib/wine/wine64", "/usr/bin/wine64", "/usr/bin/wine"]
            .into_iter()
            .find(|file| Path::new(file).is_file());
        let loader = std::env::var("WOLFDEN_WINE")
            .ok()
            .or(loader.map(str::to_owned))
            .expect("Wine is installed");
        let text = |path: &Path| path.display().to_string();
        let environment = [
            ("WOLFDEN_NODE", "n1".to_owned()),
            ("WOLFDEN_WINE", loader),
            ("WOLFDEN_WINDOWS_DIR", text(&windows_dir)),
            ("WOLFDEN_WINE_PREFIX", text(&test_dir.path().join("wine"))),
            ("WOLFDEN_WINE_READY", text(&ready)),
            (WINDOWS_DLL_DIRS_VARIABLE, String::new()),
        ];
        let environment: Vec<(String, String)> =
            environment.map(|(name, value)| (name.to_owned(), value)).into();
        let mut command = Command::new(artifacts::cluster());
        command
            .args(["wine", "world"])
            .envs(environment.iter().cloned())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut holder = command.spawn().expect("the command can be started");
        let output = holder.stdout.take().expect("the stream is piped");
        let lines = std::io::BufRead::lines(std::io::BufReader::new(output));
        let startup_lines: Vec<String> =
            lines.map_while(Result::ok).take_while(|line| line.trim() != "ready").collect();
        assert!(
            holder.try_wait().expect("the child process can be polled").is_none(),
            "Wine is not ready: {startup_lines:?}"
        );
        std::fs::write(&ready, "").expect("the file can be written");
        WineEnvironment { holder, run_dir, environment }
    }

    /// A monitor under Wine.
    #[must_use]
    pub fn start_monitor(&self) -> Monitor {
        Monitor::start(&self.run_dir, &["wine", "monitor"], &self.environment)
    }

    /// Starts a Windows program in this environment.
    ///
    /// # Panics
    /// When Wine does not start.
    #[must_use]
    pub fn spawn(&self, program: &Path, arguments: &[String]) -> Child {
        let mut command = Command::new(self.env_var("WOLFDEN_WINE"));
        command.arg(program).args(arguments).env("WINEPREFIX", self.env_var("WOLFDEN_WINE_PREFIX"));
        command.env("WINEDEBUG", "-all").spawn().expect("Wine starts")
    }

    fn env_var(&self, name: &str) -> &str {
        self.environment
            .iter()
            .find(|(key, _)| key == name)
            .map(|(_, value)| value.as_str())
            .expect("set by `start`")
    }
}

impl Drop for WineEnvironment {
    fn drop(&mut self) {
        // Stopping the holder ends the prefix's programs. Wait for wineserver to flush its registry
        // before the folder is removed.
        drop(self.holder.stdin.take());
        let _ = self.holder.wait();
        let (loader, prefix) = (self.env_var("WOLFDEN_WINE"), self.env_var("WOLFDEN_WINE_PREFIX"));
        let candidates =
            ["wineserver64", "wineserver"].map(|name| Path::new(loader).with_file_name(name));
        let server = candidates
            .into_iter()
            .find(|file| file.is_file())
            .unwrap_or_else(|| "wineserver".into());
        let _ = Command::new(&server).arg("-k").env("WINEPREFIX", prefix).status();
        let _ = Command::new(&server).arg("-w").env("WINEPREFIX", prefix).status();
    }
}

struct EmptyRegistry;

impl Service for EmptyRegistry {
    fn call_registry(&self, call: RegistryCall) -> Result<RegistryResponse, Refusal> {
        match call {
            RegistryCall::Open { .. } | RegistryCall::Create { .. } => {
                Ok(RegistryResponse::Done { created: false })
            }
            RegistryCall::List { .. } => {
                Ok(RegistryResponse::Listing { values: Vec::new(), subkeys: Vec::new() })
            }
            _ => Err(Refusal::new(ERROR_FILE_NOT_FOUND, "no value")),
        }
    }
}

/// A monitor process and the connection to it.
pub struct Monitor {
    pub process: Child,
    connection: MonitorConnection,
    next_request: u64,
}

impl Monitor {
    /// A native monitor with this run directory.
    #[must_use]
    pub fn native(run_dir: &Path) -> Monitor {
        Monitor::start(run_dir, &["monitor"], &[])
    }

    fn start(run_dir: &Path, args: &[&str], environment: &[(String, String)]) -> Monitor {
        let listener = TcpListener::bind("127.0.0.1:0").expect("the address is free");
        let address = listener.local_addr().expect("the socket is bound").to_string();
        let mut command = Command::new(artifacts::cluster());
        command.args(args).args(["--connect", &address]).envs(environment.iter().cloned());
        let process = command
            .env(TOKEN_VARIABLE, "token")
            .stdin(Stdio::null())
            .spawn()
            .expect("the command can be started");
        let connection =
            MonitorConnection::accept(&listener, "token".into()).expect("the monitor connects");
        connection
            .socket
            .set_read_timeout(Some(READ_TIMEOUT))
            .expect("the socket option can be set");
        connection.welcome(1, run_dir.to_owned(), run_dir.to_owned());
        Monitor { process, connection, next_request: 1 }
    }

    fn send(&mut self, message: ToMonitor) {
        self.connection.send(&message);
    }

    /// Requests an entry point call.
    pub fn call(&mut self, resource: u128, entry: EntryPoint) {
        self.send(ToMonitor::Call {
            resource: Guid(resource),
            generation: 1,
            entry,
            arguments: Default::default(),
        });
    }

    /// Receives the next message, handling lease pings and registry calls (as an empty registry) on
    /// the way.
    ///
    /// # Panics
    /// When the monitor hangs up.
    pub fn receive(&mut self) -> FromMonitor {
        self.connection.receive(&EmptyRegistry).expect("the monitor is connected")
    }

    /// Receives until a message satisfies `predicate`, and returns all messages received.
    ///
    /// # Panics
    /// If it does not arrive in time.
    pub fn receive_until(
        &mut self,
        description: &str,
        predicate: impl Fn(&FromMonitor) -> bool,
    ) -> Vec<FromMonitor> {
        let started_at = Instant::now();
        let mut received = Vec::new();
        loop {
            assert!(
                started_at.elapsed() < RESPONSE_TIMEOUT,
                "timed out waiting for {description}: {received:?}"
            );
            let message = self.receive();
            let is_match = predicate(&message);
            received.push(message);
            if is_match {
                return received;
            }
        }
    }

    /// Receives until the resource reports this status.
    ///
    /// # Panics
    /// If it does not arrive in time.
    pub fn wait_for_status(&mut self, resource: u128, expected: &Status) -> Vec<FromMonitor> {
        self.receive_until(&format!("{expected:?}"), |message| {
            matches!(message, FromMonitor::Status { resource: id, status, .. } if id.0 == resource && status == expected)
        })
    }

    /// Opens a resource that is not polled.
    ///
    /// # Panics
    /// When it is not opened.
    pub fn open(
        &mut self,
        resource: u128,
        name: &str,
        type_name: &str,
        dll: &Path,
    ) -> Vec<FromMonitor> {
        let timing = Timing {
            looks_alive: Millis(NEVER_MS),
            is_alive: Millis(NEVER_MS),
            pending_timeout: Millis(60_000),
            deadlock_timeout: Millis(60_000),
        };
        let resource_type =
            TypeSpec { name: type_name.into(), dll_name: dll.display().to_string() };
        self.call(
            resource,
            EntryPoint::Open(
                OpenSpec { name: name.into(), resource_type, timing, flags: 0 }.into(),
            ),
        );
        self.wait_for_status(resource, &Status::Opened)
    }

    /// Sends CLUSCTL_RESOURCE_UNKNOWN through the monitor to the library and waits for the
    /// response.
    pub fn round_trip(&mut self, resource: u128) {
        self.control(resource, CLUSCTL_RESOURCE_UNKNOWN);
    }

    /// Sends a control code to the library and waits for the answer.
    pub fn control(&mut self, resource: u128, code: u32) {
        let request = RequestId(self.next_request);
        self.next_request += 1;
        let (resource, input) = (Guid(resource), Vec::new());
        self.send(ToMonitor::Probe { request, resource, code, input, output_bytes: 16 });
        let predicate = |message: &FromMonitor| matches!(message, FromMonitor::ProbeResponse { request: id, .. } if *id == request);
        self.receive_until("an answer", predicate);
    }

    /// Ends the monitor in an orderly way.
    ///
    /// # Panics
    /// If it does not exit with 0.
    pub fn shutdown(mut self) {
        self.send(ToMonitor::Shutdown { grace_ms: 1_000 });
        // Drain the remaining messages, which may include registry calls.
        while self.connection.receive(&EmptyRegistry).is_some() {}
        let exit_status = self.process.wait().expect("the child process can be awaited");
        assert!(exit_status.success(), "{exit_status}");
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        // After a clean shutdown it has already exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
