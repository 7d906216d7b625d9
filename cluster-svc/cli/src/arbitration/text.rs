//! The report of `cluster arbitration test` as text.
//!
//! A finding is a violated invariant together with its counterexample. Its consequence is a
//! scenario that shows what goes wrong in a cluster that trusts the type's Arbitrate. An overlap is
//! a time with two owners, and is excused during a stall of the old owner and shortly afterwards.

use std::path::Path;

use wolfden_api::shell;
use wolfden_history::format_duration;
use wolfden_sim::arbitration::{
    CONSEQUENCE_RUNS, Consequence, Coverage, Finding, Limits, MAX_DRIFT_PPM,
};

use super::Summary;
use crate::args::ArbitrationTest;

/// The report warns of fewer runs than this, in virtual and in real time.
const FEW_RUNS: usize = 1_000;
const FEW_REAL_RUNS: usize = 50;
/// Lists are wrapped at this column.
const WIDTH: usize = 100;

/// The first line is the verdict.
pub(super) fn lines(summary: &Summary, arguments: &ArbitrationTest) -> Vec<String> {
    let report = &summary.report;
    if let Some(finding) = &report.finding {
        return finding_lines(summary, finding, arguments);
    }

    if let Some(seed) = report.unconfirmed.first() {
        return vec![
            format!(
                "Inconclusive: {} of {} showed a violation that could not be reproduced.",
                report.unconfirmed.len(),
                runs(report.runs)
            ),
            format!(
                "The cause is a rare race or a busy computer. Try --seed {seed}, or fewer \
                 --threads."
            ),
        ];
    }

    if let Some(seed) = arguments.seed {
        let mut lines = vec![format!("No violation found with seed {seed}.")];
        for step in &summary.sequence.steps {
            lines.push(format!("{:>11}  {} {}", seconds(step.at), step.node, step.text));
        }
        return lines;
    }

    let few_runs = if arguments.real { FEW_REAL_RUNS } else { FEW_RUNS };
    let is_few = report.runs < few_runs;
    let caveat =
        if is_few && arguments.shard.is_whole() { ", which is too few to rely on" } else { "" };
    let mut lines = vec![format!("No violation found in {}{caveat}.", runs(report.runs))];
    if let Some(takeover) = report.takeover {
        let [median, max] = [takeover.median_ms, takeover.max_ms].map(seconds);
        let times = if median == max { median } else { format!("median {median}, worst {max}") };
        lines.push(format!("  takeover from a dead owner:  {times}"));
    }
    lines.extend(summary.limits.iter().flat_map(limit_lines));
    lines.push(format!("  longest excused overlap:     {}", seconds(report.longest_stale_ms)));
    lines.extend(coverage_lines(&report.coverage, arguments));
    if arguments.trust_arbitrate {
        lines.push("Without a violation, --trust-arbitrate has nothing to show.".to_owned());
    }
    lines
}

/// The report of a test that found a violation: the verdict and the counterexample, followed by the
/// saved regression test and the consequence, if there are any.
fn finding_lines(summary: &Summary, finding: &Finding, arguments: &ArbitrationTest) -> Vec<String> {
    let report = &summary.report;
    let invariant = finding.violation.invariant;
    let mut lines = vec![
        format!(
            "Violation of {} found in {}: {}.",
            invariant.name(),
            runs(report.runs),
            invariant.symptom()
        ),
        format!("The counterexample, shrunk from seed {}:", finding.seed),
    ];
    lines.extend(finding.log.iter().cloned());

    if arguments.keep_going {
        for (name, count) in &report.broken {
            lines.push(format!("{name} was violated in {count} of {}.", runs(report.runs)));
        }
    }

    if let Some(file) = &summary.scenario_file {
        let option = if arguments.real { "--real " } else { "" };
        lines.push(
            "It was saved as a regression test, which fails until the flaw is fixed:".to_owned(),
        );
        lines.push(format!("  cluster scenario run {option}{}", shell::quote(file.display())));
    }

    match &summary.consequence {
        Some(consequence) => {
            lines.extend(consequence_lines(consequence, summary.consequence_file.as_deref()))
        }
        None if arguments.trust_arbitrate => lines.push(format!(
            "A cluster that trusts Arbitrate showed no problems in {CONSEQUENCE_RUNS} runs with a \
             cut link. That does not make the type safe."
        )),
        None => {}
    }
    lines
}

fn limit_lines(limits: &Limits) -> [String; 2] {
    let pause =
        limits.longest_pause_ms.map_or_else(|| "every pause that was tried".to_owned(), seconds);
    let drift = limits
        .greatest_drift_ppm
        .map_or_else(|| format!("at least {}", percent(MAX_DRIFT_PPM)), percent);
    [
        format!("  longest pause survived:      {pause}"),
        format!("  greatest drift survived:     {drift}"),
    ]
}

/// Lists what the runs exercised, and then what the test does not cover, which differs between
/// virtual and real time.
fn coverage_lines(coverage: &Coverage, arguments: &ArbitrationTest) -> Vec<String> {
    let mut lines = vec![format!(
        "Covered: runs of up to {} nodes, {} steps and {}, with",
        arguments.nodes,
        coverage.most_steps,
        format_duration(coverage.longest_run_ms)
    )];
    lines.extend(wrap(coverage.counts.iter().map(|(name, count)| format!("{count} {name}"))));

    let mut missing = Vec::new();
    let drift = format!("drift above {}", percent(arguments.drift));
    if arguments.real {
        missing.extend([
            "clock drift",
            "cut paths",
            "slow or failed device calls",
            "long lifetimes",
            "overlaps below 50 ms",
        ]);
        if !wolfden_os::extras::are_enabled() {
            missing.push("pauses at a chosen call (they need Linux)");
        }
    } else {
        missing.extend([drift.as_str(), "requests that take effect after their timeout"]);
    }
    missing.extend(["a device that loses data", "property changes"]);

    lines.push("Not covered:".to_owned());
    lines.extend(wrap(missing.into_iter().map(str::to_owned)));
    lines
}

/// Joins items with commas, on indented lines.
fn wrap(items: impl Iterator<Item = String>) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for item in items {
        if let Some(line) = lines.last_mut() {
            line.push(',');
        }
        match lines.last_mut().filter(|line| line.len() + item.len() < WIDTH) {
            Some(line) => line.extend([" ", &item]),
            None => lines.push(format!("  {item}")),
        }
    }
    lines
}

fn runs(count: usize) -> String {
    if count == 1 { "1 run".to_owned() } else { format!("{count} runs") }
}

fn percent(ppm: u32) -> String {
    format!("{} %", f64::from(ppm) / 10_000.0)
}

fn consequence_lines(consequence: &Consequence, file: Option<&Path>) -> Vec<String> {
    let damage = match consequence.two_hosts_ms {
        0 => "the two nodes act as separate clusters".to_owned(),
        ms => format!("the group runs twice, for {}", seconds(ms)),
    };
    let with_epochs =
        if consequence.is_safe_with_epochs { "stays safe" } else { "is NOT safe either" };
    vec![
        format!(
            "In a cluster that trusts Arbitrate, {damage} (violated: {}; {}).",
            consequence.broken.join(", "),
            written_to(file)
        ),
        format!("With its witness fenced by epochs, the same cluster {with_epochs}."),
    ]
}

fn written_to(file: Option<&Path>) -> String {
    file.map_or_else(|| "not written".to_owned(), |file| format!("written to {}", file.display()))
}

fn seconds(ms: u64) -> String {
    format!("{}.{:03} s", ms / 1_000, ms % 1_000)
}
