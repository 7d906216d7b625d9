//! An HTML report: each scenario, or a real cluster's log, drawn as on the dashboard, above a table
//! of all entries.
//!
//! The page is one self-contained file that opens from disk: it embeds the dashboard's drawing
//! script and style, and fetches nothing. A build without the dashboard produces only the table.

use std::fmt::Write as _;

use serde_json::Value;
use wolfden_sim::arbitration::sequence::Sequence;
use wolfden_sim::scenario::log_entry::{Entry, EntryKind, format_seconds};
use wolfden_sim::scenario::script::{Script, StepKind};
use wolfden_sim::scenario::{Verdict, parse_file};

use super::{ScenarioRun, escape_html, results_page, verdict_name};
use crate::validation;

const STYLE: &str = include_str!("page.css");

/// Placeholder for a chart until JavaScript draws it.
const NO_SCRIPT: &str = "The diagram requires JavaScript. The table below lists every event.";
/// Placeholder for a chart in a build without the dashboard.
const NOT_BUILT: &str = "The diagram is unavailable because this program was built without the \
    dashboard. The table below lists every event. To include the diagram, run `cargo xtask web` \
    and rebuild.";

/// The dashboard's built rendering assets: `report.js` and `report.css`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChartAssets {
    /// Finds the chart data in the page and draws it.
    pub script: String,
    /// The stylesheet.
    pub style: String,
}

/// Renders the report page of these scenarios.
#[must_use]
pub fn scenarios_page(runs: &[ScenarioRun], assets: Option<&ChartAssets>) -> String {
    let mut html = start_page("Scenarios", assets);
    if runs.len() > 1 {
        write_contents(&mut html, runs);
    }
    for (number, run) in runs.iter().enumerate() {
        write_section(&mut html, number, run, assets.is_some());
    }
    finish_page(html, assets)
}

/// A page of a real cluster's logged history. `history` is a `wolfden_import::LogHistory`
/// as JSON; `time` formats its times.
#[must_use]
pub fn log_page(
    title: &str,
    history: &Value,
    time: impl Fn(u64) -> String,
    assets: Option<&ChartAssets>,
) -> String {
    let mut html = start_page(title, assets);
    write_chart(&mut html, "log", &history.to_string(), assets.is_some());

    html.push_str(
        "<table>\n<thead><tr><th>Time</th><th>Node</th><th>From</th><th>Message</th></tr></thead>\n<tbody>\n",
    );
    for line in history["Lines"].as_array().into_iter().flatten() {
        let text = |name: &str| escape_html(line[name].as_str().unwrap_or_default());
        let [node, component, message, flag] = ["Node", "Component", "Text", "Flag"].map(text);
        let message = if flag.is_empty() {
            message
        } else {
            format!("<b class=\"step\">{flag}</b> {message}")
        };
        let time = time(line["At"].as_u64().unwrap_or_default());
        let _ = writeln!(
            html,
            "<tr><td>{time}</td><td>{node}</td><td>{component}</td><td>{message}</td></tr>"
        );
    }
    html.push_str("</tbody>\n</table>\n");

    finish_page(html, assets)
}

/// The page of `cluster arbitration test`: the verdict, which is the first of `lines`, the diagram,
/// and the other lines.
#[must_use]
pub fn arbitration_page(
    title: &str,
    lines: &[String],
    sequence: &Sequence,
    assets: Option<&ChartAssets>,
) -> String {
    let mut html = start_page(title, assets);
    if let [verdict, rest @ ..] = lines {
        let _ = writeln!(html, "<p><b>{}</b></p>", escape_html(verdict));
        write_sequence(&mut html, "sequence", sequence, assets.is_some());
        let _ = writeln!(html, "<pre>{}</pre>", escape_html(&rest.join("\n")));
    }
    finish_page(html, assets)
}

/// The page of `cluster validate`: what has failed, the warnings, and then a table of the tests,
/// each a link to its findings.
#[must_use]
pub fn validation_page(report: &validation::Report) -> String {
    let badge = |outcome: validation::Outcome| {
        let class = if outcome > validation::Outcome::Success { "badge failed" } else { "badge" };
        format!("<span class=\"{class}\">{}</span>", outcome.as_str())
    };

    let mut html = String::new();
    for outcome in [validation::Outcome::Failed, validation::Outcome::Warning] {
        let findings = report.tests.iter().flat_map(|test| &test.findings);
        for finding in findings.filter(|finding| finding.outcome == outcome) {
            let _ = writeln!(
                html,
                "<p>{} {}</p>",
                badge(outcome),
                escape_html(&finding.text).replace('\n', "<br>")
            );
        }
    }

    html.push_str("<section>\n<h2>Tests</h2>\n");
    html.push_str("<table>\n<tr><th>Category</th><th>Test</th><th>Result</th></tr>\n");
    for (number, test) in report.tests.iter().enumerate() {
        let link = format!("<a href=\"#test-{number}\">{}</a>", test.name);
        let _ = writeln!(
            html,
            "<tr><td>{}</td><td>{link}</td><td>{}</td></tr>",
            test.category,
            badge(test.outcome)
        );
    }
    html.push_str("</table>\n</section>\n");

    for (number, test) in report.tests.iter().enumerate() {
        let _ = writeln!(
            html,
            "<section id=\"test-{number}\">\n<h2>{} {}</h2>",
            test.name,
            badge(test.outcome)
        );
        for finding in &test.findings {
            let mark = if finding.outcome > validation::Outcome::Success {
                badge(finding.outcome)
            } else {
                String::new()
            };
            let lines: Vec<String> = finding.text.lines().map(escape_html).collect();
            let _ = writeln!(html, "<p>{mark} {}</p>", lines.join("<br>"));
        }
        html.push_str("</section>\n");
    }

    if report.has_fault_tests() {
        let _ =
            writeln!(html, "<section>\n<h2>Scope</h2>\n<p>{}</p>\n</section>", validation::SCOPE);
    }
    results_page(&format!("Validation of {}: {}", report.cluster, report.outcome.as_str()), &html)
}

fn start_page(title: &str, assets: Option<&ChartAssets>) -> String {
    let style = assets.map_or("", |assets| &assets.style);
    let title = escape_html(title);
    format!(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <title>{title}</title>\n<style>\n{style}{STYLE}</style>\n</head>\n\
         <body class=\"report\">\n<h1>{title}</h1>\n"
    )
}

fn finish_page(mut html: String, assets: Option<&ChartAssets>) -> String {
    if let Some(assets) = assets {
        let _ = writeln!(html, "<script>{}</script>", assets.script);
    }
    html.push_str("</body>\n</html>\n");
    html
}

/// Writes a chart's placeholder, and the JSON that it is drawn from.
fn write_chart(html: &mut String, id: &str, json: &str, has_chart: bool) {
    if has_chart {
        // Escape `<`, so that the data cannot close the script element.
        let json = json.replace('<', "\\u003c");
        let _ = writeln!(
            html,
            "<div class=\"picture\" data-history=\"{id}\"><p class=\"note\">{NO_SCRIPT}</p></div>\n\
             <script type=\"application/json\" id=\"{id}\">{json}</script>"
        );
    } else {
        let _ = writeln!(html, "<p class=\"note\">{NOT_BUILT}</p>");
    }
}

fn write_sequence(html: &mut String, id: &str, sequence: &Sequence, has_chart: bool) {
    write_chart(html, id, &serde_json::json!({ "Sequence": sequence }).to_string(), has_chart);
}

fn write_contents(html: &mut String, runs: &[ScenarioRun]) {
    html.push_str("<ul class=\"contents\">\n");
    for (number, run) in runs.iter().enumerate() {
        let _ = writeln!(
            html,
            "<li>{} <a href=\"#s{number}\">{}</a></li>",
            badge(run.report.verdict),
            escape_html(&run.file)
        );
    }
    html.push_str("</ul>\n");
}

fn badge(verdict: Verdict) -> String {
    let label = verdict_name(verdict);
    format!("<span class=\"badge {label}\">{label}</span>")
}

/// Writes one scenario's verdict, failures, diagram and table of events. `number` makes the element
/// ids unique in the page, and `has_chart` says whether the page embeds the drawing script.
fn write_section(html: &mut String, number: usize, run: &ScenarioRun, has_chart: bool) {
    let report = &run.report;
    let _ = writeln!(
        html,
        "<section id=\"s{number}\">\n<h2>{} {} <small>{}</small></h2>",
        badge(report.verdict),
        escape_html(&run.file),
        run.runner.description()
    );

    let script = parse_file(&run.text).ok();
    let description =
        script.as_ref().map(|script| script.description.join(" ")).unwrap_or_default();
    if !description.is_empty() {
        let _ = writeln!(html, "<p>{}</p>", escape_html(&description));
    }
    if !report.failures.is_empty() {
        html.push_str("<ul class=\"failures\">\n");
        for failure in &report.failures {
            let _ = writeln!(html, "<li>{}</li>", escape_html(&failure.to_string()));
        }
        html.push_str("</ul>\n");
    }
    for line in report.gaps.iter().chain(&report.describe_simulated_programs()).chain(&report.notes)
    {
        let _ = writeln!(html, "<p>{}</p>", escape_html(line));
    }

    match (&report.history, &report.sequence) {
        (Some(history), _) => {
            let json = serde_json::to_string(history).expect("a history is JSON");
            write_chart(html, &format!("s{number}-history"), &json, has_chart);
        }
        (None, Some(sequence)) => {
            write_sequence(html, &format!("s{number}-sequence"), sequence, has_chart)
        }
        (None, None) => html.push_str(
            "<p class=\"note\">The diagram is unavailable because no history was recorded.</p>\n",
        ),
    }

    write_diff(html, run);
    let has_events = report.history.is_some() || !report.entries.is_empty();
    if has_events && let Some(script) = script {
        write_table(html, &script, &report.entries, &format!("s{number}e"));
    }
    html.push_str("</section>\n");
}

/// Writes how the log differs from the expected one.
fn write_diff(html: &mut String, run: &ScenarioRun) {
    if let Some(difference) = &run.report.diff {
        let _ = writeln!(html, "<pre>{}</pre>", escape_html(difference));
    }
}

fn write_table(html: &mut String, script: &Script, entries: &[Entry], anchor: &str) {
    html.push_str(
        "<table>\n<thead><tr><th>Time</th><th>From</th><th>Event</th><th>What happened, and \
         why</th></tr></thead>\n<tbody>\n",
    );

    // Each action after `begin` has one entry.
    let steps = script.steps.iter().skip_while(|step| step.kind != StepKind::Begin);
    let mut actions =
        steps.filter(|step| matches!(step.kind, StepKind::Action(_) | StepKind::Refused { .. }));
    for (index, entry) in entries.iter().enumerate() {
        let step = if matches!(entry.kind, EntryKind::Action(_)) { actions.next() } else { None };
        write_row(html, entry, &format!("{anchor}{index}"), step.map(|step| step.line));
    }
    html.push_str("</tbody>\n</table>\n");
}

/// Writes a log entry as a table row with the element id `id`. For an action, `line` is the
/// action's line number in the scenario file.
fn write_row(html: &mut String, entry: &Entry, id: &str, line: Option<usize>) {
    let (class, from, event) = match &entry.kind {
        EntryKind::Action(_) => {
            ("act", line.map_or("script".to_owned(), |line| format!("line {line}")), None)
        }
        EntryKind::Response { is_refusal: true, .. } => ("refusal", "cluster".to_owned(), None),
        EntryKind::Response { is_refusal: false, .. } => ("notice", "cluster".to_owned(), None),
        EntryKind::Notice(notice) => ("notice", notice.component.clone(), notice.event),
    };
    let event = event.map(|e| e.to_string()).unwrap_or_default();
    let step = match &entry.kind {
        EntryKind::Notice(notice) => notice.step,
        EntryKind::Action(_) | EntryKind::Response { .. } => None,
    };
    let step =
        step.map_or(String::new(), |step| format!("<b class=\"step\">{}</b> ", step.as_str()));

    let _ = write!(
        html,
        "<tr id=\"{id}\" class=\"{class}\"><td>{}</td><td>{}</td><td>{event}</td><td>{step}{}",
        format_seconds(entry.at_ms),
        escape_html(&from),
        escape_html(&entry.kind.text())
    );

    if !entry.reasons.is_empty() {
        html.push_str("<ul>");
        for reason in &entry.reasons {
            let _ = write!(html, "<li>{}</li>", escape_html(reason));
        }
        html.push_str("</ul>");
    }
    html.push_str("</td></tr>\n");
}
