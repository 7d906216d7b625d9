//! `cluster what-if`: forecasts the effect of a fault or an operation on simulated copies of a
//! cluster. `--check` compares a saved forecast with what really happened.

use std::io::Write;
use std::path::Path;

use anyhow::{Result, anyhow};
use wolfden_analysis::forecast::{self, Forecast, Question, VerdictKind};

use crate::args::{Common, WhatIf};
use crate::error::{PathContext, into_usage_error, usage_error};
use crate::loader;
use crate::output::write_text;
use crate::session::Session;

const MAX_FORECAST_BYTES: usize = 64 << 20;

pub(crate) fn run(common: &Common, options: &WhatIf, out: &mut dyn Write) -> Result<()> {
    if let Some(path) = &options.check {
        return crate::query_cluster(common, async |session| check(session, path).await);
    }

    let (file, lines) = loader::split_file(&options.lines);
    let source = loader::source(&loader::load(common, file, &options.examined)?, file)?;
    let question = Question { setup: Vec::new(), lines, runs: options.runs };
    let answer = forecast::forecast_source(&source, &question).map_err(into_usage_error)?;

    let text = if common.json {
        format!("{:#}\n", serde_json::to_value(&answer)?)
    } else {
        forecast_text(&answer)
    };
    write_text(out, &text)
}

/// The keywords of the scenario language whose lines cannot follow the words "If you".
const NON_VERBS: [&str; 10] =
    ["cluster", "depend", "device", "dynamic", "fault", "link", "quorum", "rule", "store", "zone"];

fn forecast_text(answer: &Forecast) -> String {
    let describe = |line: &String| {
        let keyword = line.split_whitespace().next().unwrap_or_default();
        if NON_VERBS.contains(&keyword) { format!("run `{line}`") } else { line.clone() }
    };
    let actions: Vec<String> = answer.lines.iter().map(describe).collect();
    let mut text = format!("If you {}: {}.\n", actions.join(", "), answer.summary);

    let mut outcome: Vec<String> = answer.refusal.iter().cloned().collect();
    outcome.extend(answer.outcomes.iter().map(|sentence| sentence.text.clone()));
    if !answer.unaffected.is_empty() {
        outcome.push(format!("Not interrupted: {}.", answer.unaffected.join(", ")));
    }
    let runs = if answer.runs == 1 { "run" } else { "runs" };
    text += &section(&format!("In {} simulated {runs}", answer.runs), &outcome);
    text + &section("Assumptions", &answer.assumed) + &section("Not simulated", &answer.left_out)
}

/// Compares the forecast saved at `path` with the first incident after the forecast was made, and
/// prints the verdict. Succeeds only if the forecast was correct.
async fn check(session: &Session, path: &Path) -> Result<()> {
    let text = wolfden_text::read(path, MAX_FORECAST_BYTES).with_path(path)?;
    let answer: Forecast = serde_json::from_str(&text).map_err(|error| {
        usage_error(format!(
            "{} is not a forecast ({error}); save one with `cluster what-if LINE --json`",
            path.display()
        ))
    })?;

    // If the cluster is at rest, a history that is read afterwards is complete.
    let now = session.client.simulation_state().await?.conditions;
    let history = session.client.history().await?;
    let Some(verdict) = forecast::verdict(&answer, &history, None, &now) else {
        let question = answer.lines.join(", ");
        return Err(anyhow!(match answer.cause {
            Some(_) =>
                format!("'{question}' was not the first incident after the forecast was made"),
            None => format!(
                "'{question}' is not a single incident, so there is nothing to compare the \
                 forecast with"
            ),
        }));
    };

    session.print(&verdict, || {
        let predicted: Vec<String> =
            answer.outcomes.iter().map(|sentence| sentence.text.clone()).collect();
        let sections = [
            ("Forecast", &predicted),
            ("What happened", &verdict.happened),
            ("Why", &verdict.reasons),
        ];
        format!(
            "{}.\n{}",
            verdict.title,
            sections.map(|(heading, lines)| section(heading, lines)).concat()
        )
    })?;

    match verdict.kind {
        VerdictKind::Held => Ok(()),
        VerdictKind::TimingDiffered => Err(anyhow!("the downtime was outside the forecast range")),
        VerdictKind::Wrong => Err(anyhow!("the forecast was wrong")),
        VerdictKind::Pending => {
            Err(anyhow!("the incident is not over, so there is no verdict yet; try again later"))
        }
        VerdictKind::Superseded => Err(anyhow!(
            "there is no verdict: another fault or a repair occurred during the incident"
        )),
    }
}

/// A heading with indented sentences; nothing without sentences.
fn section(heading: &str, sentences: &[String]) -> String {
    if sentences.is_empty() {
        String::new()
    } else {
        format!("\n{heading}:\n  {}\n", sentences.join("\n  "))
    }
}
