//! The page's JSON requests, and refusals in the format of the REST API.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cluster_config::import::{self, Imported, Source};
use cluster_config::{Document, cluster_of};
use cluster_engine::{NotDone, Refusal, code};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::session::Session;

#[derive(Deserialize)]
enum Question {
    /// Plays a scenario up to its `begin`.
    Open { text: String },
    /// Goes on from a copy of a cluster, as `GET /simulations/state` gives it, with the lines of a story.
    OpenState { state: String, seed: u64, story: String },
    /// Reads files: what a real cluster gives, or a configuration (docs/configuration.md). Answers what was guessed, what happened
    /// there, and the cluster as `OpenState` takes it, or why it cannot be simulated.
    Read { files: Vec<File>, rename: bool },
    /// Lets time pass up to so many ms after `begin`.
    Run { to: u64 },
    /// Does what a line of a scenario says, now.
    Act { line: String },
    /// What there is to see now.
    Look,
    /// What a path of the REST API answers.
    Get { path: String },
    /// The story as a scenario file, and its log.
    Story,
}

/// A file that somebody dropped on the page.
#[derive(Deserialize)]
struct File {
    name: String,
    /// Base64.
    content: String,
}

/// Answers a question. A refusal is `{ "error": ... }`.
pub fn answer(question: &[u8], session: &mut Option<Session>) -> Vec<u8> {
    let asked = serde_json::from_slice(question).map_err(|error| unfit(error.to_string()));
    let told = asked.and_then(|question| reply(question, session)).unwrap_or_else(|refusal| {
        json!({ "error": { "code": refusal.code, "name": code::name(refusal.code), "message": refusal.message } })
    });
    serde_json::to_vec(&told).expect("JSON can be written")
}

fn reply(question: Question, place: &mut Option<Session>) -> Result<Json, Refusal> {
    let session = match question {
        Question::Open { text } => {
            let opened = Session::of_scenario(&text).map_err(|failures| unfit(lines(&failures)))?;
            return json(&place.insert(opened).progress());
        }
        Question::OpenState { state, seed, story } => {
            let bytes = BASE64.decode(state).map_err(|error| unfit(error.to_string()))?;
            let state =
                cluster_engine::state::ClusterState::from_bytes(&bytes).map_err(|error| unfit(error.to_string()))?;
            let opened = Session::of_state(seed, &state, &story).map_err(|failure| unfit(failure.to_string()))?;
            return json(&place.insert(opened).progress());
        }
        Question::Read { files, rename } => {
            let imported = read(&files, rename)?;
            let (state, problem) = match cluster_of(&imported.document) {
                Ok(state) => (Some(state.to_bytes()), None),
                Err(problems) => (None, Some(lines(&problems))),
            };
            return Ok(json!({
                "Name": imported.document.cluster.name,
                "Findings": imported.findings.rows,
                "Past": import::past(&imported),
                "State": state.map(|bytes| BASE64.encode(bytes)),
                "Problem": problem,
            }));
        }
        Question::Run { .. } | Question::Act { .. } | Question::Look | Question::Get { .. } | Question::Story => {
            place.as_mut().ok_or_else(|| unfit("Nothing is simulated yet.".to_owned()))?
        }
    };
    match question {
        Question::Run { to } => {
            session.run_to(to);
            json(&session.progress())
        }
        Question::Act { line } => {
            session.act(&line).map_err(|told| match told {
                NotDone::Refused(refusal) => refusal,
                NotDone::Unknown(why) => unfit(why),
            })?;
            json(&session.progress())
        }
        Question::Look => Ok(session.picture()),
        Question::Get { path } => session.get(&path),
        Question::Story => Ok(json!({ "Text": session.story(), "Log": session.log() })),
        Question::Open { .. } | Question::OpenState { .. } | Question::Read { .. } => {
            Err(unfit("It was answered above.".to_owned()))
        }
    }
}

fn read(files: &[File], rename: bool) -> Result<Imported, Refusal> {
    let mut contents = Vec::new();
    for file in files {
        let bytes = BASE64.decode(&file.content).map_err(|error| unfit(format!("{}: {error}", file.name)))?;
        contents.push((file.name.as_str(), bytes));
    }
    if let [(_, bytes)] = contents.as_slice()
        && !import::is_foreign(bytes)
        && let Ok(document) = Document::read(&String::from_utf8_lossy(bytes))
    {
        return Ok(Imported { document, ..Imported::default() });
    }
    let sources: Vec<Source<'_>> = contents.iter().map(|(name, bytes)| Source { name, bytes }).collect();
    import::read(&sources, rename).map_err(|error| unfit(error.to_string()))
}

fn json(told: &impl Serialize) -> Result<Json, Refusal> {
    serde_json::to_value(told).map_err(|error| unfit(error.to_string()))
}

pub(crate) fn unfit(text: String) -> Refusal {
    Refusal::new(code::ERROR_INVALID_PARAMETER, text)
}

fn lines(failures: &[impl ToString]) -> String {
    failures.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}
