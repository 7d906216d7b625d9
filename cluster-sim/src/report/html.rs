//! An HTML report: each scenario, or a real cluster's log, drawn as on the dashboard, above a table of all entries.
//!
//! The page is one self-contained file that opens from disk: it embeds the dashboard's drawing script and style, and
//! fetches nothing. A build without the dashboard produces only the table.

use std::fmt::Write as _;

use serde_json::Value;

use super::timeline::{self, Timeline};
use super::{Played, escaped, picture, verdict_word};
use crate::scenario::Verdict;
use crate::scenario::entry::{Entry, Said, seconds};

const STYLE: &str = include_str!("page.css");

/// Stands in place of a picture until it is drawn.
const NO_SCRIPT: &str = "The picture needs JavaScript. The table below has all that happened.";
/// Stands in place of a picture that nobody can draw.
const NOT_BUILT: &str = "There is no picture, because this program was built without the dashboard. \
    The table below has all that happened. For the picture, run `cargo xtask web` and build again.";

/// The dashboard's built rendering assets: `report.js` and `report.css`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drawing {
    /// Finds the stories in the page and draws them.
    pub script: String,
    /// The stylesheet.
    pub style: String,
}

/// The whole page.
#[must_use]
pub fn page(all: &[Played], drawing: Option<&Drawing>) -> String {
    let mut html = head("Scenarios", drawing);
    if all.len() > 1 {
        contents(&mut html, all);
    }
    for (number, played) in all.iter().enumerate() {
        section(&mut html, number, played, drawing.is_some());
    }
    end(html, drawing)
}

/// A page of a real cluster's logged history. `past` is from `cluster_config::import::past`; `time` formats its times.
#[must_use]
pub fn log(title: &str, past: &Value, time: impl Fn(u64) -> String, drawing: Option<&Drawing>) -> String {
    let mut html = head(title, drawing);
    drawn(&mut html, "log", &past.to_string(), drawing.is_some());
    html.push_str(
        "<table>\n<thead><tr><th>Time</th><th>Node</th><th>From</th><th>What the log says</th></tr></thead>\n<tbody>\n",
    );
    for line in past["Lines"].as_array().into_iter().flatten() {
        let text = |name: &str| escaped(line[name].as_str().unwrap_or_default());
        let [node, component, said] = ["Node", "Component", "Text"].map(text);
        let time = time(line["At"].as_u64().unwrap_or_default());
        let _ = writeln!(html, "<tr><td>{time}</td><td>{node}</td><td>{component}</td><td>{said}</td></tr>");
    }
    html.push_str("</tbody>\n</table>\n");
    end(html, drawing)
}

fn head(title: &str, drawing: Option<&Drawing>) -> String {
    let style = drawing.map_or("", |drawing| &drawing.style);
    let title = escaped(title);
    format!(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<meta name=\"color-scheme\" content=\"light dark\">\n\
         <title>{title}</title>\n<style>\n{style}{STYLE}</style>\n</head>\n<body class=\"report\">\n<h1>{title}</h1>\n"
    )
}

fn end(mut html: String, drawing: Option<&Drawing>) -> String {
    if let Some(drawing) = drawing {
        let _ = writeln!(html, "<script>{}</script>", drawing.script);
    }
    html.push_str("</body>\n</html>\n");
    html
}

/// The place of a picture, with the JSON that it is drawn from.
fn drawn(html: &mut String, id: &str, json: &str, is_drawn: bool) {
    if is_drawn {
        // No character may end the element.
        let json = json.replace('<', "\\u003c");
        let _ = writeln!(
            html,
            "<div class=\"picture\" data-story=\"{id}\"><p class=\"note\">{NO_SCRIPT}</p></div>\n\
             <script type=\"application/json\" id=\"{id}\">{json}</script>"
        );
    } else {
        let _ = writeln!(html, "<p class=\"note\">{NOT_BUILT}</p>");
    }
}

fn contents(html: &mut String, all: &[Played]) {
    html.push_str("<ul class=\"contents\">\n");
    for (number, played) in all.iter().enumerate() {
        let _ = writeln!(
            html,
            "<li>{} <a href=\"#s{number}\">{}</a></li>",
            badge(played.report.verdict),
            escaped(&played.file)
        );
    }
    html.push_str("</ul>\n");
}

fn badge(verdict: Verdict) -> String {
    let word = verdict_word(verdict);
    format!("<span class=\"badge {word}\">{word}</span>")
}

fn section(html: &mut String, number: usize, played: &Played, is_drawn: bool) {
    let report = &played.report;
    let _ = writeln!(
        html,
        "<section id=\"s{number}\">\n<h2>{} {} <small>{}</small></h2>",
        badge(report.verdict),
        escaped(&played.file),
        played.stage.sentence()
    );
    let timeline = match report.verdict {
        Verdict::Passed | Verdict::Failed => timeline::read(&played.text, report),
        Verdict::Unreadable => None,
    };
    let story = timeline.as_ref().map(|t| t.story.join(" ")).unwrap_or_default();
    if !story.is_empty() {
        let _ = writeln!(html, "<p>{}</p>", escaped(&story));
    }
    if !report.failures.is_empty() {
        html.push_str("<ul class=\"failures\">\n");
        for failure in &report.failures {
            let _ = writeln!(html, "<li>{}</li>", escaped(&failure.to_string()));
        }
        html.push_str("</ul>\n");
    }
    let opening = report.opening.as_ref();
    let before = opening.and_then(|opening| timeline::at_begin(&played.text, opening));
    match timeline.as_ref().zip(opening).zip(before.as_ref()) {
        Some(((timeline, opening), before)) => {
            drawn(html, &format!("s{number}-story"), &picture::json(timeline, before, opening), is_drawn);
            difference(html, played);
            table(html, timeline, &format!("s{number}e"));
        }
        None => html.push_str("<p class=\"note\">The story did not begin, so there is no timeline.</p>\n"),
    }
    html.push_str("</section>\n");
}

/// How the log differs from the expected one.
fn difference(html: &mut String, played: &Played) {
    if let Some(difference) = &played.report.difference {
        let _ = writeln!(html, "<pre>{}</pre>", escaped(difference));
    }
}

fn table(html: &mut String, timeline: &Timeline, anchor: &str) {
    html.push_str(
        "<table>\n<thead><tr><th>Time</th><th>From</th><th>Event</th><th>What happened, and why</th></tr></thead>\n<tbody>\n",
    );
    for (at, entry) in timeline.entries.iter().enumerate() {
        row(html, entry, &format!("{anchor}{at}"), timeline.act_lines.get(&at).copied());
    }
    html.push_str("</tbody>\n</table>\n");
}

fn row(html: &mut String, entry: &Entry, id: &str, line: Option<usize>) {
    let (class, from, event) = match &entry.said {
        Said::Act(_) => ("act", line.map_or("script".to_owned(), |line| format!("line {line}")), None),
        Said::Answer { is_refusal: true, .. } => ("refusal", "cluster".to_owned(), None),
        Said::Answer { is_refusal: false, .. } => ("notice", "cluster".to_owned(), None),
        Said::Notice(told) => ("notice", told.component.clone(), told.event),
    };
    let event = event.map(|e| e.to_string()).unwrap_or_default();
    let step = match &entry.said {
        Said::Notice(told) => told.step,
        Said::Act(_) | Said::Answer { .. } => None,
    };
    let step = step.map_or(String::new(), |step| format!("<b class=\"step\">{}</b> ", step.word()));
    let _ = write!(
        html,
        "<tr id=\"{id}\" class=\"{class}\"><td>{}</td><td>{}</td><td>{event}</td><td>{step}{}",
        seconds(entry.at_ms),
        escaped(&from),
        escaped(&entry.said.text())
    );
    if !entry.why.is_empty() {
        html.push_str("<ul>");
        for why in &entry.why {
            let _ = write!(html, "<li>{}</li>", escaped(why));
        }
        html.push_str("</ul>");
    }
    html.push_str("</td></tr>\n");
}
