//! The history against what really happened in the simulator: in every scenario and in storms, at
//! every step.
//!
//! `WOLFDEN_HISTORY_STORMS` sets the number of storms, and `WOLFDEN_FIRST_SEED` the first seed.
//! `SCENARIO=name` selects scenarios, and with `--nocapture` and `WOLFDEN_SHOW_HISTORY=1` their
//! incidents and headlines are printed.

mod cases;
mod causes;
mod commands;
mod connections;
mod faults;
mod forced_quorum;
mod reasons;
mod sabotage;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use wolfden_analysis::history_check::{self, CheckedHistory, Checker, GroundTruth, check};
use wolfden_analysis::report::storms;
use wolfden_history::History;
use wolfden_sim::scenario::script::{Script, StepKind};
use wolfden_sim::scenario::{self, SimRunner};
use wolfden_sim::storm::{self, Kind, Settings};
use wolfden_sim::{Sabotage, World};

/// Spread evenly over the kinds of storms. `./test.sh --full` runs more.
const STORMS: u64 = 44;

/// A run whose history has been checked.
struct Run {
    world: World,
    history: History,
    truth: GroundTruth,
    error: Option<String>,
}

/// Plays a scenario, and returns the failures of its own expectations too.
fn play(text: &str) -> (Run, Vec<scenario::Failure>) {
    let script = scenario::parse_file(text).unwrap_or_else(|failures| panic!("{failures:?}"));
    let begin =
        script.steps.iter().position(|step| step.kind == StepKind::Begin).expect("it begins") + 1;
    let part = |steps: &[_]| Script { steps: steps.to_vec(), ..Script::default() };
    let mut runner = SimRunner::default();
    assert_eq!(scenario::run_script(&part(&script.steps[..begin]), &mut runner), []);
    let checker = Checker::attach(runner.world_mut().expect("it is formed"));
    let failures = scenario::run_script(&part(&script.steps[begin..]), &mut runner);
    let mut world = runner.into_world().expect("it is formed");
    let CheckedHistory { history, truth, error } = checker.finish(&mut world);
    (Run { world, history, truth, error }, failures)
}

/// Plays a scenario that must pass, and whose history must be true.
fn play_checked(text: &str) -> Run {
    let (run, failures) = play(text);
    assert_eq!(failures, []);
    assert!(run.error.is_none(), "{}\n{}", run.error.unwrap_or_default(), describe(&run.history));
    run
}

/// The incidents and the headlines, with times in ms since the beginning.
fn describe(history: &History) -> String {
    let mut text = String::new();
    for incident in &history.incidents {
        writeln!(text, "{}. {}: {}", incident.number, incident.title, incident.summary)
            .expect("writing to a String");
        for step in &incident.steps {
            writeln!(text, "{:>9} {}", step.at - history.from, step.text)
                .expect("writing to a String");
        }
    }
    for headline in &history.headlines {
        writeln!(text, "> {} {} | {}", headline.from - history.from, headline.title, headline.text)
            .expect("writing to a String");
    }
    text
}

fn scenario_files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the scenarios are part of the source");
    let paths = entries.map(|entry| entry.expect("a readable folder").path());
    let mut files: Vec<PathBuf> = paths
        .flat_map(|path| if path.is_dir() { scenario_files(&path) } else { vec![path] })
        .collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "scenario"));
    files.sort();
    files
}

fn check_scenarios(folder: &str) {
    let mut files =
        scenario_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(folder));
    assert!(!files.is_empty(), "no scenario was found");
    let filter = std::env::var("SCENARIO").unwrap_or_default();
    files.retain(|file| file.to_string_lossy().contains(&filter));
    let mut errors = Vec::new();
    for file in &files {
        // Its own expectations are the matter of other tests.
        let (run, _) = play(&fs::read_to_string(file).expect("a readable file"));
        let name = file.file_name().unwrap_or_default().display();
        if std::env::var_os("WOLFDEN_SHOW_HISTORY").is_some() {
            println!("== {name}\n{}", describe(&run.history));
        }
        // A script loses no message by chance, so all that happens in it has a cause that is known.
        let steps = run
            .history
            .incidents
            .iter()
            .flat_map(|incident| &incident.steps)
            .map(|step| step.text.to_string());
        let unexplained = steps.filter(|step| step.contains("The cause was not recorded"));
        errors.extend(unexplained.chain(run.error).map(|error| format!("-- {name}: {error}")));
    }
    assert!(
        errors.is_empty(),
        "{} of {} scenarios:\n{}",
        errors.len(),
        files.len(),
        errors.join("\n")
    );
}

#[test]
fn history_is_true_in_every_example_scenario() {
    check_scenarios("examples/scenarios");
}

#[test]
fn history_is_true_in_every_conformance_case() {
    check_scenarios("tests/conformance");
}

/// Checks one half of the storms, so that two tests can share the work.
fn check_storms(seed_parity: u64) {
    let number = |name| std::env::var(name).ok().and_then(|number| number.parse().ok());
    let first = number("WOLFDEN_FIRST_SEED").unwrap_or(0);
    let count = number("WOLFDEN_HISTORY_STORMS").unwrap_or(STORMS);
    let storms = (first..first + count).zip(Kind::ALL.into_iter().cycle());

    let mut errors = Vec::new();
    let mut outages = 0;
    for (seed, kind) in storms.filter(|(seed, _)| seed % 2 == seed_parity) {
        let (run, checked) = history_check::run_storm(Settings::new(seed, kind), false);
        outages += checked.history.roles.iter().map(|lane| lane.outages.len()).sum::<usize>();
        if run.outcome.violation.is_some() {
            errors.push(storms::outcome_text(&run.outcome));
        }
    }
    assert!(errors.is_empty(), "{} storms:\n{}", errors.len(), errors.join("\n"));
    assert!(outages > 0, "nothing happened in the storms");
}

#[test]
fn history_is_true_in_storms_with_even_seeds() {
    check_storms(0);
}

#[test]
fn history_is_true_in_storms_with_odd_seeds() {
    check_storms(1);
}

#[test]
fn recording_does_not_change_a_simulation() {
    for settings in [Settings::new(3, Kind::Any), Settings::new(5, Kind::ForcedQuorum)] {
        let (recorded, _) = storm::run_observed(settings, false, World::record_history);
        assert_eq!(recorded.outcome, storm::run(settings, Sabotage::default(), false).0);
    }
}
