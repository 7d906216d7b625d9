//! The summary of a study as a table, and as a page with plots. The page is one file, without
//! scripts.

use std::fmt::Write as _;

use wolfden_sim::world::outages::Phases;

use super::plot::{self, Mark, Plot};
use super::{escape_html, results_page};
use crate::study::advice::{Answer, Conclusion};
use crate::study::heartbeats::Design;
use crate::study::statistics::Estimate;
use crate::study::summary::{GroupSummary, MINUTES_PER_YEAR, PointSummary};
use crate::study::{Setting, Summary, describe};
use crate::text::{align_columns, two_digits};

/// The width of a plot in a file, in SVG units. The font size is 12 units.
pub const PLOT_WIDTH: f64 = plot::WIDTH;
/// Further groups are only in the table.
const MAX_PLOTTED_GROUPS: usize = 12;
const SCENARIO_COLUMNS: [&str; 5] = ["outage p50", "max", "mean (95 %)", "two owners", "failed"];
const FALSE_REMOVALS_COLUMN: &str = "false removals a day (95 %)";
const AVAILABILITY_COLUMNS: [&str; 3] =
    ["downtime in min/year (95 %)", "min/year without quorum", "availability in %"];
const AVAILABILITY_NOTE: &str = "The time without quorum is calculated with a Markov chain, for a \
    cluster that reacts to every failure at once. Where it is missing, the chain was too large, \
    and the downtime includes only the failures that occurred in the runs.";

/// The summary as text: a line for each combination of values and each group.
#[must_use]
pub fn table(summary: &Summary) -> String {
    let mut text = align_columns(&cells(summary));
    let _ = writeln!(text, "\n{}", extent(summary));
    if summary.has_random_failures {
        let _ = writeln!(text, "{AVAILABILITY_NOTE}");
    }

    if let Some(row) =
        summary.points.iter().map(|point| &point.notable_run).find(|row| row.failure.is_some())
    {
        let _ = writeln!(
            text,
            "Failed run: {}\n    {}",
            row.failure.as_deref().unwrap_or_default(),
            row.replay
        );
    }
    text
}

/// The conclusion of a study of heartbeats as text: a line for each value, then the advice.
#[must_use]
pub fn advice_table(design: &Design, conclusion: &Conclusion) -> String {
    let mut answers: Vec<&Answer> = conclusion.answers.iter().collect();
    answers.sort_by_key(|answer| (answer.placement, answer.value));

    let head = [&design.property, "outage p50", "false failovers a year (95 %)", "within limits"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    for answer in answers {
        rows.push(vec![
            format!("{}{}", answer.value, if answer.is_current { " (now)" } else { "" }),
            answer
                .outage_s
                .map_or("never recovers".to_owned(), |seconds| format!("{seconds:.2} s")),
            format_rate(answer.false_failovers_per_year),
            if answer.is_accepted() { "yes" } else { "no" }.to_owned(),
            design.placements[answer.placement].label.clone(),
        ]);
    }

    let Conclusion { title, text, outage_limit_s, rate_limit_per_year, assumptions, .. } =
        conclusion;
    format!(
        "{}\n{title}. {text}\n\n\
         The limits are {outage_limit_s} s of outage and {rate_limit_per_year} false failovers a \
         year.\n\
         The network of {} drops out {} times a day, for {} s on average.\n{}\n",
        align_columns(&rows),
        design.subject_text(),
        design.dropouts_per_day,
        design.mean_dropout_s,
        assumptions.join("\n")
    )
}

/// The summary as a page.
#[must_use]
pub fn page(summary: &Summary) -> String {
    let measure = if summary.has_random_failures { "Availability" } else { "Outage" };
    let varied: Vec<&str> = varied_parameters(summary).into_iter().map(|(_, name)| name).collect();
    let title = match varied.is_empty() {
        true => measure.to_owned(),
        false => format!("{measure} by {}", varied.join(" and ")),
    };

    let mut html = format!(
        "<p>{} {}</p>\n{}<div class=\"plots\">\n{}</div>\n\
         <section>\n<h2>Results</h2>\n<table class=\"results\">\n",
        extent(summary),
        origin(summary),
        descriptions(summary),
        plots(summary, PLOT_WIDTH).concat()
    );

    for (index, row) in cells(summary).iter().enumerate() {
        let tag = if index == 0 { "th" } else { "td" };
        let row: Vec<String> =
            row.iter().map(|cell| format!("<{tag}>{}</{tag}>", escape_html(cell))).collect();
        let _ = writeln!(html, "<tr>{}</tr>", row.concat());
    }
    html.push_str("</table>\n");
    if summary.has_random_failures {
        let _ = writeln!(html, "<p>{AVAILABILITY_NOTE}</p>");
    }

    html.push_str(
        "</section>\n<section>\n\
         <h2>Replay the first failed run or, if none failed, the longest outage</h2>\n<table>\n",
    );
    for PointSummary { parameters, notable_run, .. } in &summary.points {
        let failure = notable_run.failure.as_deref().unwrap_or_default();
        let [values, failure, replay] =
            [describe(parameters).as_str(), failure, &notable_run.replay].map(escape_html);
        let _ = writeln!(
            html,
            "<tr><td>{values}</td><td><div \
             class=\"failure\">{failure}</div><code>{replay}</code></td></tr>"
        );
    }
    results_page(&title, &(html + "</table>\n</section>\n"))
}

/// A paragraph that describes the clusters and their failure rates, with each sentence only once.
fn descriptions(summary: &Summary) -> String {
    let descriptions =
        summary.points.iter().filter_map(|point| point.notable_run.description.as_ref());
    let mut sentences: Vec<String> = Vec::new();
    for sentence in descriptions.flat_map(|text| text.split_inclusive(". ")) {
        let sentence = escape_html(sentence.trim_end());
        if !sentences.contains(&sentence) {
            sentences.push(sentence);
        }
    }

    if sentences.is_empty() {
        return String::new();
    }
    format!("<p>{}</p>\n", sentences.join("<br>\n"))
}

/// The plots as SVG documents: one for each group, then one of the false removals if packets are
/// lost. `width` is in SVG units, like [`PLOT_WIDTH`].
#[must_use]
pub fn plots(summary: &Summary, width: f64) -> Vec<String> {
    let mut plots = Vec::new();
    for name in summary.groups().iter().take(MAX_PLOTTED_GROUPS) {
        let plot = layout(summary, |point| {
            group_mark(point, point.groups.iter().find(|group| group.name == *name)?)
        });
        plots.push(match summary.has_random_failures {
            true => Plot {
                title: format!("Downtime of {name} per year"),
                subtitle: "log scale, lower is better; 95 % interval; ◇ time without quorum",
                unit: " min",
                is_logarithmic: true,
                is_grouped: true,
                ..plot
            },
            false => Plot {
                title: format!("Outage of {name}"),
                subtitle: "median; the band covers 95 % of the runs",
                unit: " s",
                ..plot
            },
        });
    }

    if summary.has_packet_loss() {
        let title = "False removals a day".to_owned();
        let subtitle = "log scale; 95 % interval; ↓ upper bound (none seen)";
        let plot = layout(summary, |point| point.false_removals_per_day.map(estimate_mark));
        plots.push(Plot { title, subtitle, is_logarithmic: true, ..plot });
    }

    let end = format!("<metadata>{}</metadata></svg>", origin(summary));
    plots.iter().map(|plot| plot.svg(width).replace("</svg>", &end)).collect()
}

/// Plots the outage and the false failovers of a heartbeat study, for the best placement of the
/// witness. The advised value is marked only if the study `is_complete`. Empty without runs.
#[must_use]
pub fn advice_plots(
    design: &Design,
    conclusion: &Conclusion,
    is_complete: bool,
    width: f64,
) -> Vec<String> {
    let Some(best) = conclusion.answers.first() else { return Vec::new() };
    let index = |value: u32| design.values.iter().position(|other| *other == value).unwrap_or(0);
    let mut answers: Vec<&Answer> =
        conclusion.answers.iter().filter(|one| one.placement == best.placement).collect();
    answers.sort_by_key(|answer| answer.value);

    let advised = (is_complete && conclusion.is_advised).then(|| (index(best.value), "advised"));
    let meaning =
        if design.varies_threshold() { "missed heartbeats" } else { "ms between heartbeats" };
    let plot = |limit: f64, mark: fn(&Answer) -> Mark| {
        let marks = answers.iter().map(|answer| Mark { x: index(answer.value), ..mark(answer) });
        Plot {
            x_label: format!("{}: {meaning}", design.property),
            x_values: design.values.iter().map(u32::to_string).collect(),
            series: vec![(String::new(), marks.collect())],
            limit: Some(limit),
            picks: advised.into_iter().chain([(index(design.current), "today")]).collect(),
            accepted: answers
                .iter()
                .filter(|answer| answer.is_accepted())
                .map(|answer| index(answer.value))
                .collect(),
            ..Plot::default()
        }
    };

    let outage = Plot {
        title: format!("Outage of {} when {} is lost", best.group, design.subject_text()),
        subtitle: "median; the band covers 95 % of the runs",
        unit: " s",
        note: design.placements[best.placement].label.clone(),
        ..plot(conclusion.outage_limit_s, |answer| {
            let value = answer.outage_s.unwrap_or(f64::INFINITY);
            estimate_mark(Estimate { value, interval: answer.outage_range_s })
        })
    };

    let rate = Plot {
        title: "False failovers a year".to_owned(),
        subtitle: "log scale; 95 % interval; ↓ upper bound",
        is_logarithmic: true,
        ..plot(conclusion.rate_limit_per_year, |answer| {
            estimate_mark(answer.false_failovers_per_year)
        })
    };

    vec![outage.svg(width), rate.svg(width)]
}

/// A group's median outage or, with random failures, its yearly downtime. The caller sets `x`.
fn group_mark(point: &PointSummary, group: &GroupSummary) -> Option<Mark> {
    if point.notable_run.transitions.is_none() {
        // Even a single run without recovery must be visible.
        let high = if group.never_recovered_runs > 0 { f64::INFINITY } else { group.range_s.1 };
        return Some(Mark {
            x: 0,
            value: group.median_s,
            interval: (group.range_s.0, high),
            exact: None,
        });
    }

    let downtime = group.downtime_minutes_per_year?;
    // A downtime that was never seen has no place on a logarithmic scale.
    (downtime.value > 0.0)
        .then(|| Mark { exact: minutes_without_quorum(point), ..estimate_mark(downtime) })
}

/// The calculated time without quorum, in minutes per year.
fn minutes_without_quorum(point: &PointSummary) -> Option<f64> {
    point.exact_availability.map(|share| (1.0 - share) * MINUTES_PER_YEAR)
}

fn estimate_mark(Estimate { value, interval }: Estimate) -> Mark {
    Mark { x: 0, value, interval: interval.unwrap_or((value, value)), exact: None }
}

/// An untitled plot along the first parameter that varies, with a series for each combination of
/// the others.
fn layout(summary: &Summary, mark: impl Fn(&PointSummary) -> Option<Mark>) -> Plot {
    let varied = varied_parameters(summary);
    let mut x_values: Vec<String> = Vec::new();
    let mut series: Vec<(String, Vec<Mark>)> = Vec::new();
    for point in &summary.points {
        let mut settings =
            varied.iter().filter_map(|(index, _)| point.parameters.get(*index).cloned());
        let value = settings.next().map(|setting| setting.value).unwrap_or_default();
        let name = describe(&settings.collect::<Vec<Setting>>());

        let x = x_values.iter().position(|other| *other == value).unwrap_or_else(|| {
            x_values.push(value);
            x_values.len() - 1
        });
        let index = series.iter().position(|(other, _)| *other == name).unwrap_or_else(|| {
            series.push((name, Vec::new()));
            series.len() - 1
        });
        series[index].1.extend(mark(point).map(|mark| Mark { x, ..mark }));
    }

    let x_label = varied.first().map_or("", |(_, name)| *name).to_owned();
    Plot { x_label, x_values, series, ..Plot::default() }
}

/// The index and name of each parameter that has more than one value.
fn varied_parameters(summary: &Summary) -> Vec<(usize, &str)> {
    let first =
        summary.points.first().into_iter().flat_map(|point| point.parameters.iter().enumerate());
    let varied = first.filter(|(index, setting)| {
        summary.points.iter().any(|point| point.parameters.get(*index) != Some(*setting))
    });
    varied.map(|(index, setting)| (index, setting.name.as_str())).collect()
}

/// How much of the study the summary covers.
fn extent(Summary { runs, total, .. }: &Summary) -> String {
    match runs == total {
        true => format!("{runs} run(s), in virtual time."),
        false => format!(
            "Incomplete: {runs} of {total} runs. Use `cluster study merge` to combine the shards."
        ),
    }
}

/// The cells of the table, beginning with the header row.
#[must_use]
pub fn cells(summary: &Summary) -> Vec<Vec<String>> {
    let parameters = summary.points.first().into_iter().flat_map(|point| &point.parameters);
    let columns: &[&str] =
        if summary.has_random_failures { &AVAILABILITY_COLUMNS } else { &SCENARIO_COLUMNS };
    let has_packet_loss = summary.has_packet_loss();
    let head = parameters
        .map(|setting| setting.name.as_str())
        .chain(["runs", "group"])
        .chain(columns.iter().copied())
        .chain(has_packet_loss.then_some(FALSE_REMOVALS_COLUMN))
        .chain(Phases::NAMES.into_iter().filter(|_| !summary.has_random_failures));
    let mut rows: Vec<Vec<String>> = vec![head.map(str::to_owned).collect()];

    for point in &summary.points {
        // A point without groups still gets one row.
        for group in point.groups.iter().map(Some).chain(point.groups.is_empty().then_some(None)) {
            let mut row: Vec<String> =
                point.parameters.iter().map(|setting| setting.value.clone()).collect();
            row.extend([
                point.runs.to_string(),
                group.map_or("-", |group| group.name.as_str()).to_owned(),
            ]);
            match summary.has_random_failures {
                true => row.extend(availability_cells(point, group)),
                false => row.extend(scenario_cells(point, group)),
            }
            if has_packet_loss {
                row.push(point.false_removals_per_day.map_or("-".to_owned(), format_rate));
            }
            if !summary.has_random_failures {
                row.extend(phase_cells(group));
            }
            rows.push(row);
        }
    }
    rows
}

fn phase_cells(group: Option<&GroupSummary>) -> [String; 4] {
    match group.and_then(|group| group.mean_phases) {
        Some(phases) => phases.to_array().map(|ms| format_outage(ms as f64 / 1_000.0)),
        None => ["-"; 4].map(str::to_owned),
    }
}

/// What has made the runs; empty for results that do not say.
fn origin(Summary { version, library_hash, .. }: &Summary) -> String {
    let library =
        library_hash.as_ref().map(|hash| format!(", with the library whose SHA-256 is {hash}"));
    if version.is_empty() {
        return String::new();
    }
    escape_html(&format!("Made by Wolfden {version}{}.", library.unwrap_or_default()))
}

fn scenario_cells(point: &PointSummary, group: Option<&GroupSummary>) -> [String; 5] {
    let [median, max, mean] = group.map_or(["-"; 3].map(str::to_owned), |group| {
        let mean = match group.mean_s {
            None => format!("never recovers in {} run(s)", group.never_recovered_runs),
            Some(mean) if group.max_s > 0.0 => format_estimate(mean, format_outage),
            Some(_) => none_seen(point),
        };
        [format_outage(group.median_s), format_outage(group.max_s), mean]
    });
    [median, max, mean, point.two_owners_runs.to_string(), point.failed_runs.to_string()]
}

fn availability_cells(point: &PointSummary, group: Option<&GroupSummary>) -> [String; 3] {
    // Enough decimals to show two digits of the unavailability.
    let percent = |share: f64| {
        let decimals = if share < 1.0 { -(1.0 - share).log10().floor() - 1.0 } else { 0.0 };
        format!("{:.*}", decimals.clamp(2.0, 8.0) as usize, share * 100.0)
    };
    let minutes = |minutes: f64| if minutes > 0.0 { two_digits(minutes) } else { "0".to_owned() };

    // The calculated downtime counts even if no run had an outage.
    let has_downtime = |group: &GroupSummary| {
        group.max_s > 0.0 || group.availability.is_some_and(|share| share.value < 1.0)
    };
    let downtime = group.and_then(|group| {
        let Some(estimate) = group.downtime_minutes_per_year else {
            return point
                .notable_run
                .runs_needed
                .map(|runs| format!("unknown: the rarest failure needs {runs} runs"));
        };
        Some(if has_downtime(group) {
            format_estimate(estimate, minutes)
        } else {
            none_seen(point)
        })
    });

    let availability =
        group.filter(|group| has_downtime(group)).and_then(|group| group.availability);
    let cells = [
        downtime,
        minutes_without_quorum(point).map(minutes),
        availability.map(|share| percent(share.value)),
    ];
    cells.map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
}

fn format_outage(seconds: f64) -> String {
    if seconds.is_finite() { format!("{seconds:.2} s") } else { "never".to_owned() }
}

fn format_rate(rate: Estimate) -> String {
    match rate.interval {
        Some((_, high)) if rate.value == 0.0 => format!("none seen (below {})", two_digits(high)),
        _ => {
            format_estimate(rate, |rate| if rate > 0.0 { two_digits(rate) } else { "0".to_owned() })
        }
    }
}

fn none_seen(point: &PointSummary) -> String {
    format!("none seen in {} run(s)", point.runs)
}

fn format_estimate(
    Estimate { value, interval }: Estimate,
    format: impl Fn(f64) -> String,
) -> String {
    match interval {
        Some((low, high)) => format!("{} ({} to {})", format(value), format(low), format(high)),
        None => format(value),
    }
}
