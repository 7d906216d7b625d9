//! `cluster events --why`: prints the incidents in the cluster's history.
//!
//! An incident is a sequence of related events, called steps, such as a failure and the recovery
//! from it. A headline summarizes the cluster's state at one time.

use std::collections::BTreeSet;

use anyhow::Result;
use wolfden_api::Time;
use wolfden_api::names::same;
use wolfden_history::{History, Incident, IncidentPhase};
use wolfden_view::rfc3339;

use crate::args::Events;
use crate::error::is_no_response;
use crate::session::{RECONNECT_DELAY, Session};

/// Prints the latest incidents and, except with `--json`, the current headline. With `--follow`, it
/// then prints new steps as they occur, and reconnects whenever the connection is lost.
pub(super) async fn run(session: &Session, options: &Events) -> Result<()> {
    let history = session.client.history().await?;
    let subject = match &options.subject {
        Some(name) => Some(resolve_subject(session, &history, name).await?),
        None => None,
    };

    let mut printer = Printer {
        session,
        subject: subject.as_deref(),
        printed: BTreeSet::new(),
        last_incident: None,
    };
    let incidents = printer.matching(&history);
    let (older, latest) =
        incidents.split_at(incidents.len().saturating_sub(options.limit as usize));
    if session.json && !options.follow {
        return session.print(&latest, String::new);
    }

    // Mark the incidents beyond the limit as printed, so that `--follow` does not show them later.
    printer.printed.extend(older.iter().flat_map(|incident| step_keys(incident)));
    printer.print_new_steps(latest, true)?;
    if !session.json {
        let since = rfc3339(Time(history.from));
        let about = subject.as_ref().map(|name| format!(" of '{name}'")).unwrap_or_default();
        let before = if incidents.is_empty() {
            format!("No incidents{about} since {since}.\n")
        } else {
            "\n".to_owned()
        };
        session.print_text(&format!("{before}Now: {}", format_headline(&history)))?;
        printer.last_incident = None;
    }

    if !options.follow {
        return Ok(());
    }
    loop {
        match printer.follow().await {
            Err(error) if !is_no_response(&error) => return Err(error),
            Ok(()) | Err(_) => tokio::time::sleep(RECONNECT_DELAY).await,
        }
    }
}

/// Resolves `--subject` to a node or a role. A resource name resolves to the resource's role.
async fn resolve_subject(session: &Session, history: &History, name: &str) -> Result<String> {
    if history.node(name).is_some() || history.role(name).is_some() {
        return Ok(name.to_owned());
    }
    let resource =
        session.client.resources().await?.into_iter().find(|resource| same(&resource.name, name));
    resource
        .map(|resource| resource.owner_group)
        .ok_or_else(|| super::events::unknown_subject(name))
}

/// Prints each step once.
struct Printer<'a> {
    session: &'a Session,
    subject: Option<&'a str>,
    /// The [`step_keys`] of the steps that were already printed or skipped.
    printed: BTreeSet<(u64, String)>,
    /// The number of the incident whose heading was printed last.
    last_incident: Option<u64>,
}

impl Printer<'_> {
    fn matching<'h>(&self, history: &'h History) -> Vec<&'h Incident> {
        let concerns = |incident: &Incident, name| {
            incident.nodes.iter().chain(&incident.roles).any(|n| same(n, name))
        };
        history
            .incidents
            .iter()
            .filter(|incident| self.subject.is_none_or(|name| concerns(incident, name)))
            .collect()
    }

    /// With `--json`, the whole incident is printed again on one line whenever it has a new step.
    /// What an incident is waiting for changes with every step, so it is printed only `with_waits`.
    fn print_new_steps(&mut self, incidents: &[&Incident], with_waits: bool) -> Result<()> {
        let mut text = String::new();
        for incident in incidents {
            let mut new_steps = Vec::new();
            for (index, key) in step_keys(incident).into_iter().enumerate() {
                let is_shown = with_waits || incident.steps[index].phase != IncidentPhase::Waiting;
                if is_shown && self.printed.insert(key) {
                    new_steps.push(index);
                }
            }
            if new_steps.is_empty() {
                continue;
            }
            if self.session.json {
                text += &(serde_json::to_string(incident)? + "\n");
                continue;
            }

            let previous = self.last_incident.replace(incident.number);
            if previous != Some(incident.number) {
                if previous.is_some() {
                    text += "\n";
                }
                text += &format_heading(incident);
            }

            for index in new_steps {
                text += &format_step(incident, index);
                let step = &incident.steps[index];
                for reason in step.reasons.iter().chain(&step.why) {
                    text += &format!("{:17}- {reason}\n", "");
                }
            }
        }
        self.session.print_text(&text)
    }

    /// Prints new steps until the connection ends.
    async fn follow(&mut self) -> Result<()> {
        let mut stream = self.session.client.open_stream_with_history().await?;
        while let Some(event) = stream.next_event().await? {
            if event.kind == "history" {
                let history: History = stream.decode(&event)?;
                let incidents = self.matching(&history);
                self.print_new_steps(&incidents, false)?;
            }
        }
        Ok(())
    }
}

/// The time and label of each step, which identify the step across all incidents.
fn step_keys(incident: &Incident) -> Vec<(u64, String)> {
    incident.steps.iter().map(|step| (step.at, step.label.clone())).collect()
}

/// The latest headline as a line; empty if nothing is recorded.
pub(super) fn format_headline(history: &History) -> String {
    let Some(headline) = history.headlines.last() else { return String::new() };
    let missing = match history.not_answering.as_slice() {
        [] => String::new(),
        nodes => format!("No response from {}, so some events may be missing.\n", nodes.join(", ")),
    };
    let sentences = format!("{}. {}", headline.title.trim_end_matches('.'), headline.text);
    format!("{}\n{missing}", sentences.trim_end())
}

/// How to undo the latest fault, as a line; empty if none is in force.
pub(super) fn format_undo(history: &History) -> String {
    history.faults_in_force().last().map(format_fault).unwrap_or_default()
}

/// A fault and its undo, as a line.
pub(super) fn format_fault(fault: &wolfden_history::FaultInForce) -> String {
    format!("{} To undo that, run: {}\n", fault.text, fault.undo_line())
}

/// An incident with its steps, without the reasons of its decisions.
pub(super) fn format_incident(incident: &Incident) -> String {
    format_heading(incident)
        + &(0..incident.steps.len()).map(|index| format_step(incident, index)).collect::<String>()
}

fn format_heading(incident: &Incident) -> String {
    let separator = if incident.summary.is_empty() { "" } else { ": " };
    let number = incident.number;
    let time = rfc3339(Time(incident.from));
    format!("Incident {number}, {time}: {}{separator}{}\n", incident.title, incident.summary)
}

fn format_step(incident: &Incident, index: usize) -> String {
    let step = &incident.steps[index];
    // The time since the incident began, rounded from milliseconds to tenths of a second.
    let tenths = (step.at.saturating_sub(incident.from) + 50) / 100;
    format!(
        "{:>3}. {:>10}  {}\n",
        index + 1,
        format!("+{}.{} s", tenths / 10, tenths % 10),
        step.text
    )
}
