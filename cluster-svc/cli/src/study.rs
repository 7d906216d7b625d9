//! `cluster study`: repeats a simulation with many seeds and settings, and writes a row of results
//! for each run. [`wolfden_analysis::study`] does the simulation; this module adds threads and
//! files.
//!
//! Rows are written in the order of their runs as soon as they exist, so files and output do not
//! depend on the threads, and an interrupted study keeps its finished runs.
//!
//! A shard is the part of a study's runs that one process performs, as selected with `--shard`.

mod row_files;
mod workers;

use std::collections::BTreeMap;
use std::io::Write;
use std::num::NonZero;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Result, bail};
use wolfden_analysis::report;
use wolfden_analysis::study::advice::Limits;
use wolfden_analysis::study::{
    Row, Seeds, Setting, Study, StudyError, Summary, availability, heartbeats,
};
use wolfden_api::Millis;
use wolfden_api::shell;
use wolfden_engine::state::properties::Timing;

use self::row_files::ResultFiles;
use self::workers::Workers;
use crate::args::{self, Availability, Common, Examined, Heartbeats, Merge, StudyKind, StudyRuns};
use crate::error::{PathContext, into_usage_error, refuse_overwriting_input, usage_error};
use crate::loader;
use crate::output::write_text;
use crate::sim::{EXIT_FAILED, Progress, cpu_time};

/// Exit code after SIGINT or SIGTERM. Shells use the same code for SIGINT.
const EXIT_INTERRUPTED: u8 = 130;
/// The maximum number of runs per process, because all rows are kept in memory.
const MAX_ROWS: u64 = 2_000_000;

/// Runs the study and returns the exit code.
pub(crate) fn run(common: &Common, study: &args::Study, out: &mut dyn Write) -> Result<u8> {
    match &study.kind {
        Some(StudyKind::Availability(arguments)) => availability(common, arguments, out),
        Some(StudyKind::Heartbeats(arguments)) => heartbeats(common, arguments, out),
        Some(StudyKind::Merge(arguments)) => merge(arguments, common.json, out),
        None if study.arguments.is_empty() => Err(into_usage_error(StudyError::NothingHappens)),
        None => {
            let options = &study.options;
            let (file, lines) = loader::split_file(&study.arguments);
            check_input(file, options)?;
            let clusters = loader::load_all(common, file, &options.examined)?;
            let runs = Study::of_lines(&clusters, &lines, &options.vary, seeds(options))
                .map_err(into_usage_error)?;
            run_shard(runs, &study.arguments, options, common.json, &summary_text, out)
        }
    }
}

/// Runs a study in which nodes, links, sites and the witness fail at random at the given rates.
/// Returns the exit code.
fn availability(common: &Common, arguments: &Availability, out: &mut dyn Write) -> Result<u8> {
    let Availability { file, options, .. } = arguments;
    check_input(file.as_deref(), options)?;
    let plan = availability::Plan {
        duration: arguments.duration,
        node: arguments.node_failures,
        link: arguments.link_failures,
        site: arguments.site_failures,
        witness: arguments.witness_failures,
        skips_quiet_time: !arguments.no_skip,
    };
    let clusters = loader::load_all(common, file.as_deref(), &options.examined)?;
    let study = Study::of_availability(&clusters, plan, &options.vary, seeds(options))
        .map_err(into_usage_error)?;

    let mut replay_args = vec!["availability".to_owned()];
    replay_args.extend(file.iter().map(|file| file.display().to_string()));
    replay_args.extend(["--duration".to_owned(), format!("{}ms", plan.duration.0)]);
    for (noun, rate) in
        [("node", plan.node), ("link", plan.link), ("site", plan.site), ("witness", plan.witness)]
    {
        let times = if rate.mtbf_s == 0 {
            "never".to_owned()
        } else {
            format!("{}s/{}s", rate.mtbf_s, rate.mttr_s)
        };
        replay_args.extend([format!("--{noun}-failures"), times]);
    }
    if arguments.no_skip {
        replay_args.push("--no-skip".to_owned());
    }
    run_shard(study, &replay_args, options, common.json, &summary_text, out)
}

/// Runs a study that varies the heartbeat threshold or delay to weigh downtime against false
/// failovers, and returns the exit code. Advice is printed only if the results cover the whole
/// study.
fn heartbeats(common: &Common, arguments: &Heartbeats, out: &mut dyn Write) -> Result<u8> {
    let options = &arguments.options;
    let file = arguments.file.as_deref();
    check_input(file, options)?;

    let values = options
        .vary
        .iter()
        .flat_map(|parameter| &parameter.values)
        .map(|value| value.parse::<u32>());
    let values = match values.collect::<Result<Vec<_>, _>>() {
        Ok(values) if options.vary.len() <= 1 => values,
        _ => {
            return Err(usage_error(
                "vary either the threshold or the delay, as in --vary SameSubnetThreshold=10,20,40",
            ));
        }
    };

    let seconds = |span: Millis| span.0 as f64 / 1_000.0;
    let plan = heartbeats::Plan {
        property: options.vary.first().map(|parameter| parameter.name.clone()),
        subject: arguments.subject.clone(),
        from: values.iter().min().copied(),
        to: values.iter().max().copied(),
        values,
        dropouts_per_day: arguments.dropouts_per_day,
        mean_dropout_s: arguments.dropout_length.map(seconds),
        runs: Some(options.runs),
        first_seed: Some(options.seed),
    };

    let cluster = loader::load(common, file, &options.examined)?;
    let (study, design) =
        Study::of_heartbeats(&plan, loader::source(&cluster, file)?).map_err(to_option_error)?;
    let limits = Limits {
        outage_s: arguments.max_outage.map(seconds),
        false_failovers_per_year: arguments.max_false_failovers,
    };
    // An invalid limit is refused before the runs.
    design.conclude(&Summary::new(&[]), limits).map_err(to_option_error)?;

    let mut replay_args = vec!["heartbeats".to_owned()];
    replay_args.extend(file.map(|file| file.display().to_string()));
    replay_args.extend(
        cluster.labels.iter().flat_map(|label| [format!("--{}", label.name), label.value.clone()]),
    );
    replay_args.extend(["--subject".to_owned(), design.subject.clone()]);
    replay_args.extend(["--dropouts-per-day".to_owned(), design.dropouts_per_day.to_string()]);
    replay_args.extend(["--dropout-length".to_owned(), format!("{:.3}s", design.mean_dropout_s)]);

    let describe = |summary: &Summary, is_json: bool| {
        if summary.runs < summary.total {
            return summary_text(summary, is_json);
        }
        let conclusion = design.conclude(summary, limits)?;
        let mut json = serde_json::to_value(summary)?;
        json["Conclusion"] = serde_json::to_value(&conclusion)?;
        Ok(if is_json {
            format!("{json}\n")
        } else {
            report::study::advice_table(&design, &conclusion)
        })
    };
    run_shard(study, &replay_args, options, common.json, &describe, out)
}

/// Converts an invalid field of a heartbeat study into a usage error that names the command-line
/// option.
fn to_option_error(error: StudyError) -> anyhow::Error {
    let StudyError::InvalidField { field, message } = &error else {
        return into_usage_error(error);
    };
    let option = match *field {
        "Subject" => "subject",
        "Runs" => "runs",
        "DropoutsPerDay" => "dropouts-per-day",
        "MeanDropoutS" => "dropout-length, in seconds",
        "OutageS" => "max-outage, in seconds",
        "FalseFailoversPerYear" => "max-false-failovers",
        _ => "vary",
    };
    usage_error(format!("--{option}: {message}"))
}

fn check_input(file: Option<&Path>, options: &StudyRuns) -> Result<()> {
    match file {
        Some(file) => check_outputs(file, &options.outputs),
        None if options.examined.nodes.is_empty() && !options.shard.is_whole() => Err(usage_error(
            "a running cluster changes between shards; save it with `cluster export copy.toml` \
             and study that file",
        )),
        None => Ok(()),
    }
}

/// Joins the rows of shards into the results of the whole study.
fn merge(options: &Merge, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    let mut by_run: BTreeMap<u64, Row> = BTreeMap::new();
    for file in &options.files {
        check_outputs(file, &options.outputs)?;
        for row in row_files::read(file).with_path(file)? {
            if by_run.values().next().is_some_and(|first| first.study != row.study) {
                return Err(usage_error(format!(
                    "{} contains rows from another study; shards must have the same file, \
                     parameters, --runs and --seed, and the same versions of Wolfden and of the \
                     witness's library",
                    file.display()
                )));
            }
            by_run.insert(row.run, row);
        }
    }

    let rows: Vec<Row> = by_run.into_values().collect();
    if rows.is_empty() {
        return Err(usage_error(
            "these files have no rows; specify files written with --csv or --jsonl",
        ));
    }

    let groups = rows.iter().flat_map(|row| &row.groups).map(|group| group.name.clone()).collect();
    let mut files = ResultFiles::create(&options.outputs, groups)?;
    for row in &rows {
        files.write_row(row)?;
    }
    let summary = Summary::new(&rows);
    files.write_reports(&summary)?;
    write_text(out, &summary_text(&summary, is_json)?)?;

    let is_complete = rows.len() as u64 == rows[0].total;
    Ok(if is_complete { exit_code(&rows) } else { EXIT_FAILED })
}

fn check_outputs(input: &Path, outputs: &args::StudyOutputs) -> Result<()> {
    refuse_overwriting_input(input, &[&outputs.csv, &outputs.jsonl, &outputs.html, &outputs.svg])
}

fn seeds(options: &StudyRuns) -> Seeds {
    Seeds { first: options.seed, count: options.runs }
}

/// The command that repeats a run. `replay_args` are the arguments after `cluster study` that are
/// specific to the kind of study.
fn replay_command(replay_args: &[String], examined: &Examined, row: &Row) -> Result<String> {
    let mut words = replay_args.to_vec();
    let mut add = |option: &str, value: String| words.extend([format!("--{option}"), value]);
    for Setting { name, value } in &row.parameters {
        match name.as_str() {
            "nodes" | "model" if !examined.nodes.is_empty() => add(name, value.clone()),
            // A heartbeat study varies the witness's location by itself.
            "layout" if replay_args[0] == "heartbeats" => {}
            _ => add("vary", format!("{name}={value}")),
        }
    }

    if let Some(site) = &examined.witness_site {
        add("witness-site", site.clone());
    }
    if let Some(version) = examined.windows {
        add("windows", version.name().to_owned());
    }
    if let Some(timing) = examined.timing {
        add("timing", if timing == Timing::Lab { "lab" } else { "real" }.to_owned());
    }
    if examined.no_dynamic {
        words.push("--no-dynamic".to_owned());
    }

    let words = shell::join(words);
    Ok(format!("cluster study {words} --seed {} --runs 1 --log", row.seed))
}

/// Runs the shard, writes the result files, and prints the summary as formatted by `describe`.
fn run_shard(
    study: Study,
    replay_args: &[String],
    options: &StudyRuns,
    is_json: bool,
    describe: &dyn Fn(&Summary, bool) -> Result<String>,
    out: &mut dyn Write,
) -> Result<u8> {
    let runs = options.shard.runs(study.total());
    let count = runs.end - runs.start;
    let cores = || std::thread::available_parallelism().map_or(1, NonZero::get) as u64;
    let threads = options.threads.unwrap_or_else(cores).min(count);
    check_size(&study, count, threads, options.max_hours)?;

    let mut files = ResultFiles::create(&options.outputs, study.groups())?;
    for caveat in study.caveats().iter() {
        eprintln!("note: {caveat}");
    }

    let mut workers = Workers::start(Arc::new(study), options.shard, threads)?;
    let mut bar = Progress::new(count, "runs");
    let mut rows = Vec::new();
    while let Some((mut row, log)) = workers.next_result() {
        row.replay = replay_command(replay_args, &options.examined, &row)?;
        files.write_row(&row)?;
        if options.log && !is_json {
            bar.suspend(|| write_text(out, &format!("{}\n{}\n\n", row.replay, log.join("\n"))))?;
        }
        rows.push(row);
        bar.increment();
    }
    bar.finish();

    if rows.is_empty() && workers.is_interrupted() {
        return Ok(EXIT_INTERRUPTED);
    }
    let summary = Summary::new(&rows);
    files.write_reports(&summary)?;
    write_text(out, &describe(&summary, is_json)?)?;
    if workers.is_interrupted() {
        return Ok(EXIT_INTERRUPTED);
    }

    if (rows.len() as u64) < count {
        bail!(
            "the simulator panicked in a run, which is a bug in Wolfden; completed rows were kept"
        );
    }
    Ok(exit_code(&rows))
}

fn exit_code(rows: &[Row]) -> u8 {
    if rows.iter().any(|row| row.failure.is_some()) { EXIT_FAILED } else { 0 }
}

/// Refuses a study that is too large.
fn check_size(study: &Study, count: u64, threads: u64, max_hours: u64) -> Result<()> {
    if count == 0 {
        return Err(usage_error(format!(
            "the study has only {} run(s), so this shard has none",
            study.total()
        )));
    }

    // Time a trial run, and scale the result to estimate the duration of a full run.
    let before = cpu_time();
    let factor = study.trial();
    let run_s = cpu_time().saturating_sub(before).as_secs_f64() * factor;
    let hours = run_s * count as f64 / threads as f64 / 3_600.0;
    if hours > max_hours as f64 {
        let time = if hours < 48.0 {
            format!("{hours:.1} hours")
        } else {
            format!("{:.0} days", hours / 24.0)
        };
        return Err(usage_error(format!(
            "{count} runs would take about {time} on {threads} thread(s). Use fewer --runs or \
             values, spread them over machines with --shard, or raise the limit with --max-hours \
             {:.0}",
            (hours * 2.0).ceil()
        )));
    }

    if count > MAX_ROWS {
        return Err(usage_error(format!(
            "{count} runs exceed the limit of {MAX_ROWS} per process; use --shard"
        )));
    }
    Ok(())
}

fn summary_text(summary: &Summary, is_json: bool) -> Result<String> {
    Ok(if is_json { serde_json::to_string(summary)? + "\n" } else { report::study::table(summary) })
}
