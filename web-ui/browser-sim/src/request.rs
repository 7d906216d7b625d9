//! The page's JSON requests, and refusals in the format of the REST API.
//!
//! A session is the interactive simulation that the page has opened.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use wolfden_analysis::forecast::{self, ClusterCopy, Forecast, Question};
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, RequestError};
use wolfden_config::{Document, NewCluster};
use wolfden_history::History;
use wolfden_import::{Imported, Origin, Source};
use wolfden_view::role::{PropertyTables, RoleChange};
use wolfden_view::simulation::{Conditions, encode_state};

use crate::meaning::{Meaning, PageNames};
use crate::session::Session;
use crate::sharing::SharedCopy;

#[derive(Deserialize)]
enum SimulatorRequest {
    /// Runs a scenario up to its `begin`.
    Open { text: String },
    /// Starts from a copy of a cluster, as `GET /simulations/state` returns it, with scenario lines
    /// to run on it.
    OpenState {
        state: String,
        #[serde(default)]
        conditions: Box<Conditions>,
        seed: u64,
        scenario: String,
    },
    /// Returns the forecast of scenario `lines` on such a copy, after the lines of `setup`. Needs
    /// no session, like the next two.
    Forecast {
        state: String,
        #[serde(default)]
        conditions: Box<Conditions>,
        #[serde(default)]
        setup: Vec<String>,
        lines: Vec<String>,
        runs: Option<u32>,
    },
    /// Returns whether such a copy survives the death of each member; null if that is not known.
    Tolerance {
        state: String,
        #[serde(default)]
        conditions: Box<Conditions>,
    },
    /// Returns whether a forecast held, or null; the arguments are those of [`forecast::verdict`].
    Verdict {
        forecast: Box<Forecast>,
        history: Box<History>,
        changed_at: Option<u64>,
        #[serde(default)]
        conditions: Box<Conditions>,
    },
    /// Imports files: exports of a real cluster, or a configuration (docs/guides/configuration.md).
    /// Returns the import's findings, the cluster's history, and its state as `OpenState` takes it,
    /// or why it cannot be simulated.
    Import { files: Vec<UploadedFile>, rename: bool },
    /// Returns such a copy without its private text, for a shared link. Needs no session.
    Share {
        state: String,
        #[serde(default)]
        conditions: Box<Conditions>,
    },
    /// Advances the time to `to` ms after `begin`.
    Run { to: u64 },
    /// Executes a scenario line now.
    ExecuteLine { line: String },
    /// Returns a snapshot of the cluster.
    Snapshot,
    /// Returns the history of the run so far.
    History,
    /// Returns what the REST API would for this path.
    Get { path: String },
    /// A request of the quorum pages.
    Quorum(crate::quorum::QuorumRequest),
    /// Returns what `POST /roles?dry_run=true` would. `tables` replace the resource libraries.
    PlanRole { change: RoleChange, tables: PropertyTables },
    /// Returns how a role starts on a copy; the arguments are those of [`forecast::try_role`].
    /// Needs no session.
    TryRole {
        state: String,
        #[serde(default)]
        conditions: Box<Conditions>,
        setup: Vec<String>,
        role: String,
        guesses: BTreeMap<String, u64>,
    },
    /// Returns the run as a scenario file, and its log.
    Export,
    /// Returns the words of the scenario language. Needs no session, like the next two.
    Keywords,
    /// Returns the words that may follow the beginning of a script.
    Complete { text: String },
    /// Returns why a scenario cannot be opened: `Line` and `Column` from 1, and `Text`, for each
    /// mistake.
    Check { text: String },
    /// Returns the [`Meaning`] of a scenario line, or null. Needs no session.
    Describe { line: String, names: PageNames },
}

/// A file that somebody dropped on the page.
#[derive(Deserialize)]
struct UploadedFile {
    name: String,
    /// Base64.
    content: String,
}

/// Handles a JSON request and returns the JSON response. A refusal is `{ "error": ... }`.
pub fn handle_request(request: &[u8], session: &mut Option<Session>) -> Vec<u8> {
    let parsed =
        serde_json::from_slice(request).map_err(|error| invalid_parameter(error.to_string()));
    let response =
        parsed.and_then(|request| dispatch(request, session)).unwrap_or_else(|refusal| {
            json!({
                "error": {
                    "code": refusal.code,
                    "name": win32::name(refusal.code),
                    "message": refusal.message,
                }
            })
        });
    serde_json::to_vec(&response).expect("JSON can be written")
}

/// Executes a request. `slot` holds the current session, which `Open` and `OpenState` replace only
/// if they succeed.
fn dispatch(request: SimulatorRequest, slot: &mut Option<Session>) -> Result<Json, Refusal> {
    match request {
        SimulatorRequest::Open { text } => {
            let opened = Session::from_scenario(&text)
                .map_err(|failures| invalid_parameter(join_lines(&failures)))?;
            to_json(&slot.insert(opened).progress())
        }
        SimulatorRequest::Forecast { state, conditions, setup, lines, runs } => {
            let answer = forecast::forecast(
                &ClusterCopy::decode(&state, *conditions)?,
                &Question { setup, lines, runs },
            );
            to_json(&answer.map_err(|error| invalid_parameter(error.to_string()))?)
        }
        SimulatorRequest::Tolerance { state, conditions } => {
            to_json(&forecast::tolerance(&ClusterCopy::decode(&state, *conditions)?))
        }
        SimulatorRequest::Verdict { forecast, history, changed_at, conditions } => {
            to_json(&forecast::verdict(&forecast, &history, changed_at, &conditions))
        }
        SimulatorRequest::OpenState { state, conditions, seed, scenario } => {
            let opened =
                Session::from_copy(seed, &ClusterCopy::decode(&state, *conditions)?, &scenario)
                    .map_err(|failure| invalid_parameter(failure.to_string()))?;
            to_json(&slot.insert(opened).progress())
        }
        SimulatorRequest::Import { files, rename } => {
            let imported = import_files(&files, rename)?;
            let built = NewCluster::new(&imported.document);
            let cluster = built.as_ref().ok();
            Ok(json!({
                "Name": imported.document.cluster.name,
                "Findings": imported.findings.rows,
                "Log": wolfden_import::log_history(&imported),
                "State": cluster.map(|cluster| encode_state(&cluster.state)),
                "Conditions": cluster.map(NewCluster::conditions).unwrap_or_default(),
                "Problem": built.as_ref().err().map(|problems| join_lines(problems)),
            }))
        }
        SimulatorRequest::Share { state, conditions } => {
            to_json(&SharedCopy::new(&state, *conditions)?)
        }
        SimulatorRequest::Run { to } => {
            let session = require_session(slot)?;
            session.run_to(to);
            to_json(&session.progress())
        }
        SimulatorRequest::ExecuteLine { line } => {
            let session = require_session(slot)?;
            session.execute_line(&line).map_err(|error| match error {
                RequestError::Refused(refusal) => refusal,
                RequestError::Unknown(reason) => invalid_parameter(reason),
            })?;
            to_json(&session.progress())
        }
        SimulatorRequest::Snapshot => Ok(require_session(slot)?.snapshot()),
        SimulatorRequest::History => to_json(&require_session(slot)?.runner.history()),
        SimulatorRequest::Get { path } => require_session(slot)?.get(&path),
        SimulatorRequest::Keywords => {
            to_json(&wolfden_sim::scenario::keywords().collect::<Vec<_>>())
        }
        SimulatorRequest::Complete { text } => to_json(&wolfden_sim::scenario::complete(&text)),
        SimulatorRequest::Check { text } => Ok(scenario_errors(&text)),
        SimulatorRequest::Describe { line, names } => to_json(&Meaning::of_line(&line, names)),
        SimulatorRequest::Quorum(request) => crate::quorum::handle(request, slot.as_ref()),
        SimulatorRequest::PlanRole { change, tables } => {
            to_json(&require_session(slot)?.plan_role(&change, &tables)?)
        }
        SimulatorRequest::TryRole { state, conditions, setup, role, guesses } => {
            let trial = forecast::try_role(
                &ClusterCopy::decode(&state, *conditions)?,
                &setup,
                &role,
                &guesses,
            );
            to_json(&trial.map_err(|error| invalid_parameter(error.to_string()))?)
        }
        SimulatorRequest::Export => {
            let session = require_session(slot)?;
            Ok(json!({ "Text": session.scenario_text(), "Log": session.log() }))
        }
    }
}

fn scenario_errors(text: &str) -> Json {
    let failures = Session::from_scenario(text).err().unwrap_or_default();
    failures
        .iter()
        .map(|error| json!({ "Line": error.line, "Column": error.column, "Text": error.text }))
        .collect()
}

fn require_session(slot: &mut Option<Session>) -> Result<&mut Session, Refusal> {
    slot.as_mut().ok_or_else(|| invalid_parameter("No simulation is running.".to_owned()))
}

/// Reads a Wolfden configuration or the exports of a real cluster. With `rename`, names are
/// replaced by pseudonyms.
fn import_files(files: &[UploadedFile], rename: bool) -> Result<Imported, Refusal> {
    let mut contents = Vec::new();
    for file in files {
        let bytes = BASE64
            .decode(&file.content)
            .map_err(|error| invalid_parameter(format!("{}: {error}", file.name)))?;
        contents.push((file.name.as_str(), bytes));
    }

    if let [(name, bytes)] = contents.as_slice()
        && !rename
        && (Source { name, bytes }).origin() == Origin::Wolfden
    {
        let invalid = |reason: String| invalid_parameter(format!("{name}: {reason}"));
        let text = wolfden_text::decode(bytes).map_err(|error| invalid(error.to_string()))?;
        let document = Document::parse(&text).map_err(|error| invalid(error.to_string()))?;
        return Ok(Imported { document, ..Imported::default() });
    }

    let sources: Vec<Source<'_>> =
        contents.iter().map(|(name, bytes)| Source { name, bytes }).collect();
    wolfden_import::read(&sources, rename).map_err(|error| invalid_parameter(error.to_string()))
}

fn to_json(value: &impl Serialize) -> Result<Json, Refusal> {
    serde_json::to_value(value).map_err(|error| invalid_parameter(error.to_string()))
}

pub(crate) fn invalid_parameter(text: String) -> Refusal {
    Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
}

fn join_lines(failures: &[impl ToString]) -> String {
    failures.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}
