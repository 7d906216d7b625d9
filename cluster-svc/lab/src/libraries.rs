//! `POST /dll/check`: the lab runs `cluster dll inspect` or `cluster dll test` as a separate process and reports
//! progress.
//!
//! One check runs at a time, for at most [`LIMIT`]; closing the connection cancels it. Files that the library leaves go
//! in a temporary folder.

use std::convert::Infallible;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::State;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use clusres::private;
use cluster_api::names::same;
use cluster_doors::api::PREFIX;
use cluster_doors::api::check::LibraryCheck;
use cluster_doors::api::refused::Refused;
use cluster_engine::{Refusal, code};
use futures_util::stream;
use rustix::process::{Signal, kill_process_group};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStderr, Command};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::bench::Bench;
use super::member::group_of;

/// How long it may take: the longest case waits for a minute.
const LIMIT: Duration = Duration::from_secs(600);
/// So often the connection is tried, so that it is soon seen when nobody listens any more.
const STILL_THERE: Duration = Duration::from_secs(1);
/// Where temporary files of the library go, in the folder of the lab.
const FOLDER: &str = "check";

/// What is run for somebody.
pub(super) struct Checker {
    what: String,
    group: u32,
}

impl Checker {
    pub(super) fn end(&self) {
        if let Some(group) = group_of(self.group) {
            // It may have ended by itself.
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

pub(super) async fn check(State(bench): State<Arc<Bench>>, body: Bytes) -> Response {
    let run = match serde_json::from_slice::<LibraryCheck>(&body) {
        Ok(check) => match bench.library_of(&check.resource_type).await {
            Ok(library) => Run::start(&bench, &check, &library),
            Err(refusal) => Err(refusal),
        },
        Err(error) => {
            let text = format!("invalid request: {error}; send {{ ResourceType, Test?, Properties? }}");
            Err(Refusal::new(code::ERROR_INVALID_DATA, text))
        }
    };
    let run = match run {
        Ok(run) => run,
        Err(refusal) => return Refused::from(refusal).into_response(),
    };
    let events = stream::unfold(Some(run), |run| async {
        let mut run = run?;
        let (kind, data) = run.next().await;
        let event = Event::default().event(kind).data(data.to_string());
        Some((Ok::<_, Infallible>(event), (kind == PROGRESS).then_some(run)))
    });
    Sse::new(events).keep_alive(KeepAlive::new().interval(STILL_THERE)).into_response()
}

/// Kinds of events: a line about how far it is; and one of the others at the end.
const PROGRESS: &str = "progress";
const REPORT: &str = "report";
const FAILED: &str = "failed";

/// A program at work. It ends when this is dropped.
struct Run {
    bench: Arc<Bench>,
    child: Child,
    progress: Lines<BufReader<ChildStderr>>,
    report: JoinHandle<String>,
    /// The last thing that it said.
    said: String,
    until: Instant,
    folder: PathBuf,
}

impl Run {
    fn start(bench: &Arc<Bench>, check: &LibraryCheck, library: &str) -> Result<Run, Refusal> {
        let refused = |error: std::io::Error| {
            Refusal::new(code::ERROR_INVALID_STATE, format!("the program of the lab does not start: {error}"))
        };
        let mut state = bench.state();
        if let Some(other) = &state.checker {
            let text = format!("{} is being checked; one library at a time. Wait for it, or stop it", other.what);
            return Err(Refusal::new(code::ERROR_BUSY, text));
        }
        let folder = bench.directory.join(FOLDER);
        private::folder(&folder).map_err(refused)?;
        let mut child = Command::new(std::env::current_exe().map_err(refused)?)
            .args(check.words(library))
            .env("TMPDIR", &folder)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .map_err(refused)?;
        state.checker = Some(Checker { what: check.resource_type.clone(), group: child.id().unwrap_or(0) });
        let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
        let (mut stdout, stderr) = stdout.zip(stderr).expect("both were asked for");
        let report = tokio::spawn(async move {
            let mut text = Vec::new();
            // What is missing is seen when it is read.
            let _ = stdout.read_to_end(&mut text).await;
            String::from_utf8_lossy(&text).into_owned()
        });
        let progress = BufReader::new(stderr).lines();
        let (bench, until, said) = (Arc::clone(bench), Instant::now() + LIMIT, String::new());
        Ok(Run { bench, child, progress, report, said, until, folder })
    }

    /// The next event: its kind and what it says.
    async fn next(&mut self) -> (&'static str, Value) {
        let line = tokio::select! {
            line = self.progress.next_line() => line,
            () = tokio::time::sleep_until(self.until) => {
                let text = format!("It was killed after {} s. Its last output: {}", LIMIT.as_secs(), self.said);
                return (FAILED, json!(text));
            }
        };
        if let Ok(Some(line)) = line {
            self.said.clone_from(&line);
            return (PROGRESS, json!(line));
        }
        let ended = self.child.wait().await;
        let report = (&mut self.report).await.unwrap_or_default();
        match serde_json::from_str::<Value>(&report) {
            Ok(report) if report.get("File").is_some() => (REPORT, report),
            _ => {
                let status = ended.map_or_else(|error| error.to_string(), |status| status.to_string());
                let words = [report.trim(), self.said.trim(), &status].into_iter().find(|words| !words.is_empty());
                (FAILED, json!(words))
            }
        }
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        if let Some(checker) = self.bench.state().checker.take() {
            checker.end();
        }
        // Its monitors end a moment later; what they still write goes with the next one, or with the lab.
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

impl Bench {
    /// The library of a registered type.
    async fn library_of(&self, name: &str) -> Result<String, Refusal> {
        let mut types = None;
        for api in self.candidates() {
            types = self.ask(&api, &format!("{PREFIX}/resource-types")).await;
            if types.is_some() {
                break;
            }
        }
        let types = types.ok_or_else(|| Refusal::new(code::ERROR_CLUSTER_NODE_DOWN, "No node of the lab answers."))?;
        let text = |one: &Value, member: &str| one[member].as_str().unwrap_or_default().to_owned();
        let found = types.as_array().into_iter().flatten().find(|one| same(&text(one, "Name"), name));
        let library = found.map(|one| text(one, "DllName")).ok_or_else(|| {
            let text = format!("there is no resource type '{name}'");
            Refusal::new(code::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND, text).fact("ResourceType", name)
        })?;
        let own = [clusres::DLL_NAME, clusres::SECOND_DLL_NAME, clusres::SIMULATED_DLL_NAME];
        if own.iter().any(|own| same(own, &library)) {
            let text = format!("'{name}' is part of Wolfden and has no library of its own; register one of yours");
            return Err(Refusal::new(code::ERROR_NOT_SUPPORTED, text).fact("ResourceType", name));
        }
        Ok(library)
    }
}
