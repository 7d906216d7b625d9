//! `POST /dll/check`: the lab runs `cluster dll inspect` or `cluster dll test` as a separate
//! process and reports progress. `POST /arbitration/test` does the same with
//! `cluster arbitration test`.
//!
//! One check runs at a time, for at most [`CHECK_TIMEOUT`]; closing the connection cancels it.
//! Files that the library leaves go in a temporary folder.

use std::convert::Infallible;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::State;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStderr, Command};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::names::same;
use wolfden_server::http::error::ApiError;
use wolfden_server::rest::parse_json_body;
use wolfden_view::request::{ArbitrationTest, LibraryCheck, PREFIX};

use crate::state::{CheckProcess, LabState};

/// How long a check may go without progress. A test case starts a slow server many times.
const CHECK_TIMEOUT: Duration = Duration::from_secs(1_800);

/// Short, so that a disconnected client is noticed soon.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) async fn check(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let run = match parse_json_body::<LibraryCheck>(&body) {
        Ok(check) => match library_of(&lab, &check.resource_type).await {
            Ok(library) => CheckRun::start(&lab, &check.resource_type, &check.to_args(&library)),
            Err(refusal) => Err(refusal),
        },
        Err(error) => {
            let text =
                format!("invalid request: {error}; send {{ ResourceType, Test?, Properties? }}");
            Err(Refusal::new(win32::ERROR_INVALID_DATA, text))
        }
    };
    respond(run)
}

pub(crate) async fn test_arbitration(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let scenario = lab.folder.temp_root.join("finding.scenario").display().to_string();
    respond(match parse_json_body::<ArbitrationTest>(&body) {
        Ok(test) => (library_of(&lab, &test.resource_type).await).and_then(|library| {
            CheckRun::start(&lab, &test.resource_type, &test.to_args(&library, &scenario))
        }),
        Err(error) => {
            let fields = "ResourceType, Properties?, Seeds?, Seed?, TrustArbitrate?";
            Err(Refusal::new(
                win32::ERROR_INVALID_DATA,
                format!("invalid request: {error}; send {{ {fields} }}"),
            ))
        }
    })
}

fn respond(run: Result<CheckRun, Refusal>) -> Response {
    let run = match run {
        Ok(run) => run,
        Err(refusal) => return ApiError::from(refusal).into_response(),
    };

    let events = stream::unfold(Some(run), |run| async {
        let mut run = run?;
        let (kind, data) = run.next_event().await;
        let event = Event::default().event(kind).data(data.to_string());
        // The stream ends after the report or the failure.
        let unfinished_run = (kind == PROGRESS).then_some(run);
        Some((Ok::<_, Infallible>(event), unfinished_run))
    });
    Sse::new(events).keep_alive(KeepAlive::new().interval(KEEP_ALIVE_INTERVAL)).into_response()
}

/// Event kinds: any number of progress lines, then one report or failure.
const PROGRESS: &str = "progress";

const REPORT: &str = "report";

const FAILED: &str = "failed";

/// A running check. Its process is killed when this is dropped.
struct CheckRun {
    lab: Arc<LabState>,
    child: Child,
    progress: Lines<BufReader<ChildStderr>>,
    report: JoinHandle<String>,
    /// Its last line on standard error.
    last_line: String,
    deadline: Instant,
}

impl CheckRun {
    /// Runs the lab's own executable with `args` in a new process group, unless another check is
    /// running. The process writes its progress to standard error and its report to standard
    /// output.
    fn start(
        lab: &Arc<LabState>,
        resource_type: &str,
        args: &[String],
    ) -> Result<CheckRun, Refusal> {
        let spawn_error = |error: std::io::Error| {
            Refusal::new(
                win32::ERROR_INVALID_STATE,
                format!("cannot start the lab executable: {error}"),
            )
        };

        let mut state = lab.state();
        if let Some(other) = &state.checker {
            let text = format!(
                "{} is being checked, and only one check can run at a time. Wait for the check to \
                 finish, or stop it",
                other.resource_type
            );
            return Err(Refusal::new(win32::ERROR_BUSY, text));
        }

        let mut child = Command::new(wolfden_os::current_exe().map_err(spawn_error)?)
            .args(args)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .map_err(spawn_error)?;
        state.checker = Some(CheckProcess {
            resource_type: resource_type.to_owned(),
            group: child.id().unwrap_or(0),
        });

        let mut stdout = child.stdout.take().expect("both are piped");
        let stderr = child.stderr.take().expect("both are piped");
        let report = tokio::spawn(async move {
            let mut text = Vec::new();
            // A truncated report fails to parse later.
            let _ = stdout.read_to_end(&mut text).await;
            String::from_utf8_lossy(&text).into_owned()
        });

        let progress = BufReader::new(stderr).lines();
        let lab = Arc::clone(lab);
        let deadline = Instant::now() + CHECK_TIMEOUT;
        let last_line = String::new();
        Ok(CheckRun { lab, child, progress, report, last_line, deadline })
    }

    /// The next event: its kind and its data.
    async fn next_event(&mut self) -> (&'static str, Value) {
        let line = tokio::select! {
            line = self.progress.next_line() => line,
            () = tokio::time::sleep_until(self.deadline) => {
                let text = format!(
                    "The check was killed after {} s without progress. Last output: {}",
                    CHECK_TIMEOUT.as_secs(),
                    self.last_line
                );
                return (FAILED, json!(text));
            }
        };
        if let Ok(Some(line)) = line {
            self.last_line.clone_from(&line);
            self.deadline = Instant::now() + CHECK_TIMEOUT;
            return (PROGRESS, json!(line));
        }

        let exit = self.child.wait().await;
        let report = (&mut self.report).await.unwrap_or_default();
        match serde_json::from_str::<Value>(&report) {
            Ok(report) if report.get("File").or(report.get("Sequence")).is_some() => {
                (REPORT, report)
            }
            _ => {
                let status =
                    exit.map_or_else(|error| error.to_string(), |status| status.to_string());
                let message = [report.trim(), self.last_line.trim(), &status]
                    .into_iter()
                    .find(|message| !message.is_empty());
                (FAILED, json!(message))
            }
        }
    }
}

impl Drop for CheckRun {
    fn drop(&mut self) {
        if let Some(checker) = self.lab.state().checker.take() {
            checker.kill();
        }
    }
}

/// The library of a registered type.
async fn library_of(lab: &LabState, name: &str) -> Result<String, Refusal> {
    let mut types = None;
    for api in lab.ranked_apis() {
        types = lab.get_json(&api, &format!("{PREFIX}/resource-types")).await;
        if types.is_some() {
            break;
        }
    }
    let types = types.ok_or_else(|| {
        Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, "No node in the lab is responding.")
    })?;

    let field = |entry: &Value, key: &str| entry[key].as_str().unwrap_or_default().to_owned();
    let resource_type =
        types.as_array().into_iter().flatten().find(|entry| same(&field(entry, "Name"), name));
    let library = resource_type.map(|entry| field(entry, "DllName")).ok_or_else(|| {
        let text = format!("there is no resource type '{name}'");
        Refusal::new(win32::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND, text)
            .with_fact("ResourceType", name)
    })?;

    if clusres::is_built_in_dll(&library) {
        let text = format!(
            "'{name}' is part of Wolfden and has no library of its own; register a custom \
             resource type"
        );
        return Err(Refusal::new(win32::ERROR_NOT_SUPPORTED, text).with_fact("ResourceType", name));
    }
    Ok(library)
}
