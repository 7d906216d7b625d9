//! The differential test: generated sequences of commands and faults, each with `--wait`.
//!
//! Most disagreements need two or three commands in a row. A sequence runs in a lab, through the
//! command line, and is checked in four ways:
//!
//! 1. Nothing changes after a command has returned.
//! 2. The same lines, as a scenario, fail in the same places and pass through the same states.
//! 3. `what-if`, asked before each command, predicts its result.
//! 4. After each command, all displays agree with each other and with the real processes.
//!
//! A sequence ends with `lab reset`, every other one with `--configuration`.
//!
//! If a file can express a command, the lab gets it as `cluster apply` half of the time, and the
//! scenario keeps the command.
//!
//! The first and the third check also run in the simulator alone, where a sequence takes milliseconds.
//! There the witness may also be full, and an unrelated role may fail during a command, which must
//! not fail because of that.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wolfden_analysis::forecast::{ClusterCopy, Forecast, Question, forecast};
use wolfden_api::{Millis, Time};
use wolfden_history::History;
use wolfden_sim::World;
use wolfden_test_support::wait::wait_for;
use wolfden_tests::artifacts;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::test_dir::TestDir;
use wolfden_view::rfc3339;

use super::generator::{
    CHECK_INTERVAL_MS, CLUSTER_FILE, Design, Generator, Timing, equivalent_file,
};
use super::{displays, forecasts};

const COMMANDS: usize = 12;
/// The limit of each `--wait` in a lab. Only a role that waits for an offline role reaches it.
const WAIT_S: u32 = 20;
/// The default limit of `--wait`.
const DEFAULT_WAIT_S: u32 = 60;

/// How many sequences each test runs, unless `WOLFDEN_SEQUENCES` asks for more in labs.
const LAB_SEQUENCES: u64 = 1;
const SIMULATED_SEQUENCES: u64 = 16;
/// The seeds are divided among this many tests, which run at the same time.
const LAB_TESTS: u64 = 4;

#[test]
fn lab_and_scenario_agree_1() {
    compare_sequences(0);
}

#[test]
fn lab_and_scenario_agree_2() {
    compare_sequences(1);
}

#[test]
fn lab_and_scenario_agree_3() {
    compare_sequences(2);
}

#[test]
fn lab_and_scenario_agree_4() {
    compare_sequences(3);
}

#[test]
fn nothing_changes_after_a_simulated_command_with_lab_timing() {
    check_simulated_sequences(Timing::Lab);
}

#[test]
fn nothing_changes_after_a_simulated_command_with_windows_timing() {
    check_simulated_sequences(Timing::Windows);
}

fn setting(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().expect("a number"))
}

fn first_seed() -> u64 {
    setting("WOLFDEN_FIRST_SEED").unwrap_or(1)
}

fn compare_sequences(share: u64) {
    let count = setting("WOLFDEN_SEQUENCES").unwrap_or(LAB_SEQUENCES * LAB_TESTS);
    let seeds = (0..count).filter(|index| index % LAB_TESTS == share).map(|i| first_seed() + i);
    let reports: Vec<String> = seeds.filter_map(|seed| compare_sequence(seed).err()).collect();
    assert!(reports.is_empty(), "{}", reports.join("\n\n"));
}

/// The error is a report with a scenario that repeats the sequence.
fn compare_sequence(seed: u64) -> Result<(), String> {
    let test_dir = TestDir::new();
    let mut generator = Generator::new(seed, Timing::Lab, test_dir.path());
    // Longer than it takes to detect a failure, between sites too.
    let watch_ms = if generator.design().has_sites { 4000 } else { 2000 };
    let mut lines = Vec::new();
    for _ in 0..COMMANDS {
        let (line, _) = generator.run_next(WAIT_S);
        let aftermath = generator.await_failures(&line);
        lines.push((line, aftermath));
        generator.let_time_pass(Millis(watch_ms));
    }
    let design = generator.design();

    let mut up = Command::new(artifacts::cluster());
    up.args(["up", "--wait", "60", "--port", "0", "--dir"]).arg(test_dir.lab_dir());
    up.arg(test_dir.path().join(CLUSTER_FILE));
    let lab = Lab::start(&test_dir, up);

    let mut scenario = vec![format!("setup {CLUSTER_FILE}"), "begin".to_owned()];
    let mut problems = Vec::new();
    let mut failed_in_lab = BTreeSet::new();
    let mut turns_of_apply = [true, false].into_iter().cycle();
    let file = test_dir.path().join("change.toml").display().to_string();
    for (line, aftermath) in lines {
        let mut words: Vec<&str> =
            line.split(' ').skip(1).map(|word| word.trim_matches('\'')).collect();
        // The last two words are `--wait SECONDS`.
        let command = ..words.len() - 2;
        if let Some(text) = equivalent_file(&words[command])
            && turns_of_apply.next() == Some(true)
        {
            std::fs::write(&file, &text).expect("the file can be written");
            words.splice(command, ["apply", &file]);
            scenario.push(format!("# In the lab, `cluster apply` with: {text}"));
        }
        let forecast = aftermath.is_empty().then(|| ask_what_if(&test_dir, &lab, &line)).flatten();
        let began = fetch_history(&lab).to;
        println!("seed {seed}, {}: {line}", rfc3339(Time(began)));
        let output = run_cli(&test_dir, &[&["--cluster", lab.url()], &words[..]].concat());
        if !aftermath.is_empty() {
            await_failed_check(&lab, began);
        }
        let facts = observe(&lab, design);

        scenario.push(line);
        let number = scenario.len();
        if !output.status.success() {
            failed_in_lab.insert(number);
            let error = String::from_utf8_lossy(&output.stderr).replace('\n', " ");
            scenario.push(format!("# In the lab: {}", error.trim()));
        }
        scenario.extend(aftermath);
        scenario.extend(facts.expected.iter().map(|fact| format!("expect {fact}")));
        scenario.push(format!("wait {watch_ms}ms"));

        let watch = Duration::from_millis(watch_ms);
        let later = wait_for(watch, || Some(observe(&lab, design)).filter(|later| *later != facts));
        if let Some(later) = later {
            problems.push(format!(
                "line {number}: after it returned, {}",
                facts.describe_change(&later)
            ));
            break;
        }

        let is_at_rest = is_at_rest(&lab) != Some(false);
        let history = fetch_history(&lab);
        if is_at_rest {
            let found = displays::disagreements(&test_dir, &lab, &history);
            problems.extend(found.iter().map(|problem| format!("line {number}: {problem}")));
        }
        if let Some(forecast) = forecast {
            let mistakes = forecasts::mistakes(&forecast, &history, began, is_at_rest);
            println!("seed {seed}, line {number}: at rest: {is_at_rest}, mistakes: {mistakes:?}");
            if !mistakes.is_empty() {
                problems
                    .push(format!("line {number}: {}", forecasts::describe(&forecast, &mistakes)));
            }
        }
    }
    let words = ["--cluster", lab.url(), "events", "--why", "--limit", "100"];
    println!("seed {seed}:\n{}", String::from_utf8_lossy(&run_cli(&test_dir, &words).stdout));

    // Whatever faults are active, a reset finishes within the default wait.
    let mut reset = vec!["--cluster", lab.url(), "lab", "reset"];
    reset.extend(seed.is_multiple_of(2).then_some("--configuration"));
    let began = Instant::now();
    let output = run_cli(&test_dir, &reset);
    if !output.status.success() || began.elapsed().as_secs() > DEFAULT_WAIT_S.into() {
        let error = String::from_utf8_lossy(&output.stderr);
        problems.push(format!("`{}` took {:?}: {error}", reset[2..].join(" "), began.elapsed()));
    }
    lab.shutdown();

    for (number, text) in super::run(&test_dir, &scenario.join("\n"), &[]).failures {
        if !failed_in_lab.remove(&number) {
            problems.push(format!("line {number}: only in the simulator: {text}"));
        }
    }
    problems
        .extend(failed_in_lab.iter().map(|number| format!("line {number}: fails only in the lab")));
    if problems.is_empty() { Ok(()) } else { Err(report(seed, design, &problems, &scenario)) }
}

/// Waits until a health check has failed after `began`, and the cluster has dealt with that.
fn await_failed_check(lab: &Lab, began: u64) {
    let has_failed = || {
        let causes = fetch_history(lab).incidents.into_iter().flat_map(|incident| incident.steps);
        causes.filter(|step| step.at >= began).any(|step| step.text.to_string().contains("failed"))
    };
    let limit = Duration::from_millis(CHECK_INTERVAL_MS) + Duration::from_secs(WAIT_S.into());
    let is_over = || (has_failed() && is_at_rest(lab) == Some(true)).then_some(());
    wait_for(limit, is_over).expect("the injected fault fails the next check");
}

/// `None` unless the cluster is at rest, because a forecast first lets changes in progress finish.
fn ask_what_if(test_dir: &TestDir, lab: &Lab, line: &str) -> Option<Forecast> {
    if is_at_rest(lab) != Some(true) {
        return None;
    }

    let runs = forecasts::RUNS.to_string();
    let words = ["--cluster", lab.url(), "what-if", line, "--json", "--runs", &runs];
    let output = run_cli(test_dir, &words);
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    Some(serde_json::from_slice(&output.stdout).expect("it is a forecast"))
}

/// `None` if no node answers.
fn is_at_rest(lab: &Lab) -> Option<bool> {
    let path = "/simulations/state?consistent=false";
    lab.request("GET", path, json!(null)).body["Conditions"]["IsAtRest"].as_bool()
}

fn fetch_history(lab: &Lab) -> History {
    serde_json::from_value(lab.get("/history")).expect("it is a history")
}

fn report(seed: u64, design: &Design, problems: &[String], scenario: &[String]) -> String {
    let file = std::fs::read_to_string(design.folder.join(CLUSTER_FILE)).expect("it was written");
    format!(
        "seed {seed}:\n{}\n\nTo repeat it, set WOLFDEN_FIRST_SEED={seed} and WOLFDEN_SEQUENCES=1. Or \
         save these files, and run the scenario with and without --real.\n\n\
         ---- slow.sh\n#!/bin/sh\n[ \"$1\" = Online ] && sleep 1\nexit 0\n\
         ---- {CLUSTER_FILE}\n{file}---- sequence.scenario\n{}",
        problems.join("\n"),
        scenario.join("\n")
    )
}

/// What a user can see of a cluster, as conditions of the scenario language.
#[derive(Default, PartialEq)]
struct Facts {
    /// Those about quorum, the nodes and the roles, which the scenario must share.
    expected: BTreeSet<String>,
    /// Those about the core groups, the networks and the processes.
    other: BTreeSet<String>,
}

impl Facts {
    fn describe_change(&self, later: &Facts) -> String {
        let all = |facts: &Facts| &facts.expected | &facts.other;
        let (before, after) = (all(self), all(later));
        format!("{:?} changed to {:?}", &before - &after, &after - &before)
    }
}

fn observe(lab: &Lab, design: &Design) -> Facts {
    let text = |value: &Value| value.as_str().expect("text").to_owned();
    let list = |path: &str| lab.get(path).as_array().expect("a list").clone();

    let mut facts = Facts::default();
    for node in lab.get("/lab")["Nodes"].as_array().expect("a list") {
        facts.other.insert(format!("{} is {}", text(&node["Name"]), text(&node["Process"])));
    }

    // Without quorum, the states depend on the node that answers.
    let quorum = lab.request("GET", "/quorum?consistent=true", json!(null)).body;
    if quorum["Quorate"] != true {
        facts.expected.extend(design.nodes.iter().map(|node| format!("quorum lost at {node}")));
        return facts;
    }

    let voters = quorum["Voters"].as_array().expect("a list").iter().filter(|v| v["Vote"] == 1);
    let mut voters: Vec<String> = voters.map(|voter| text(&voter["Node"])).collect();
    voters.extend((quorum["Witness"]["DynamicWeight"] == 1).then(|| "witness".to_owned()));
    facts.expected.insert(format!("votes {}", voters.join(" ")));
    for node in list("/nodes") {
        facts.expected.insert(format!("{} {}", text(&node["Name"]), text(&node["State"])));
    }

    for object in list("/groups").into_iter().chain(list("/resources")) {
        let name = text(&object["Name"]);
        let fact = format!("{name} {} on {}", text(&object["State"]), text(&object["OwnerNode"]));
        let is_role = design.roles.iter().any(|role| name.starts_with(role));
        if is_role { &mut facts.expected } else { &mut facts.other }.insert(fact);
    }
    for object in list("/networks").into_iter().chain(list("/network-interfaces")) {
        facts.other.insert(format!("{} {}", text(&object["Name"]), text(&object["State"])));
    }
    facts
}

/// Also checks that no wait with the default limit runs out; but see [`may_run_out`].
fn check_simulated_sequences(timing: Timing) {
    let count = setting("WOLFDEN_SEQUENCES").map_or(SIMULATED_SEQUENCES, |count| count * 10);
    let mut reports = Vec::new();
    for seed in first_seed()..first_seed() + count {
        let test_dir = TestDir::new();
        let mut generator = Generator::new(seed, timing, test_dir.path());
        let mut scenario = vec![format!("setup {CLUSTER_FILE}"), "begin".to_owned()];

        for _ in 0..COMMANDS {
            scenario.extend(generator.disturb());
            let state = generator.world().newest_state().cloned();
            let next_restart = time_to_restart(generator.world());
            let began = generator.world().now();
            // A forecast first lets changes in progress finish.
            let copy =
                generator.world().conditions().filter(|(_, conditions)| conditions.is_at_rest);
            let (line, failure) = generator.run_next(DEFAULT_WAIT_S);
            let bystander = state.and_then(|state| generator.bystander_of(&line, &state));
            let blame =
                failure.clone().filter(|text| bystander.is_some_and(|role| text.contains(role)));
            let timeout = failure.filter(|text| text.contains("timed out"));
            if timeout.is_some() && may_run_out(&line, generator.world()) {
                break;
            }
            // A service that happened to restart during the command is no consequence of it.
            let duration = generator.world().now().since(began);
            let has_restarted = next_restart.is_some_and(|delay| delay <= duration);
            scenario.push(line.clone());
            let aftermath = generator.await_failures(&line);
            // A copy knows neither when a failed witness is tried again, nor the next health check.
            let copy = copy.filter(|_| aftermath.is_empty() && !generator.has_filled_witness);
            scenario.extend(aftermath);

            let before = observe_simulation(generator.world());
            let watch = time_to_watch(generator.world());
            generator.let_time_pass(watch);
            scenario.push(format!("wait {}ms", watch.0));
            let after = observe_simulation(generator.world());
            let change = (before != after && !has_restarted)
                .then(|| format!("after the last command, {}", before.describe_change(&after)));

            let wrong_forecast = copy.and_then(|(state, conditions)| {
                let copy = ClusterCopy { state, conditions, witness: None };
                check_simulated_forecast(&copy, line, &generator)
            });

            if let Some(problem) = timeout.or(blame).or(change).or(wrong_forecast) {
                reports.push(report(seed, generator.design(), &[problem], &scenario));
                break;
            }
        }
    }
    assert!(reports.is_empty(), "{}", reports.join("\n\n"));
}

/// Asks what `line` does to a copy that was made just before it ran. Describes any mistake.
fn check_simulated_forecast(
    copy: &ClusterCopy,
    line: String,
    generator: &Generator,
) -> Option<String> {
    let question = Question { setup: Vec::new(), lines: vec![line], runs: Some(forecasts::RUNS) };
    let forecast = match forecast(copy, &question) {
        Ok(forecast) => forecast,
        Err(error) => return Some(format!("there was no forecast: {error}")),
    };
    let is_at_rest =
        generator.world().conditions().is_none_or(|(_, conditions)| conditions.is_at_rest);
    let mistakes =
        forecasts::mistakes(&forecast, &generator.history(), copy.conditions.time, is_at_rest);
    (!mistakes.is_empty()).then(|| forecasts::describe(&forecast, &mistakes))
}

/// Whether the cluster itself needs more than a minute for the command that has just run.
fn may_run_out(line: &str, world: &World) -> bool {
    // A node that stops spends up to three detection times trying to hand over its vote.
    if line.contains(" stop ") {
        return true;
    }
    match world.quorate_state() {
        // A witness cannot leave while the cluster needs its vote.
        Some(state) if state.quorum.witness.as_ref().is_some_and(|w| w.is_leaving) => true,
        // These wait for GroupDependencyTimeout and for ClusterGroupWaitDelay.
        Some(state) => {
            state.groups_awaiting_providers().any(|waiting| waiting.is_blocked)
                || state.shutdown.wait_until.or(state.cold_start.wait_until).is_some()
        }
        // Enough votes do not make a quorum if the node with the witness has an old database.
        None => {
            line.contains(" start ")
                // Nodes that need a full witness keep their grace, and try to host it for ever.
                || world.devices().values().any(|device| device.is_full)
                || world
                    .machines()
                    .values()
                    .any(|m| m.is_responsive() && m.hosted_witness.is_some())
        }
    }
}

/// Three failure detection times, or less if a timer that `--wait` does not await is due sooner.
fn time_to_watch(world: &World) -> Millis {
    let Some(state) = world.newest_state() else { return Millis(0) };
    let blocked = state.groups_awaiting_providers().filter(|waiting| waiting.is_blocked);
    let retries = state.resources.values().filter_map(|resource| resource.retry_at);
    let quarantines = state.nodes.values().filter_map(|node| node.quarantined_until);
    let timers = blocked.map(|waiting| waiting.until).chain(retries).chain(quarantines);

    let due = timers.map(|at| at.since(world.now())).chain(time_to_restart(world)).min();
    let before_due_ms = due.map_or(u64::MAX, |due| due.0.saturating_sub(1000));
    Millis(before_due_ms.min(3 * state.config.detection_time().0))
}

/// The time until the next restart of a service that has lost quorum.
fn time_to_restart(world: &World) -> Option<Millis> {
    let delays = world.machines().values().filter_map(|machine| {
        Some(machine.engine.as_ref()?.restart_time()?.since(machine.clock(world.now())))
    });
    delays.min()
}

fn observe_simulation(world: &World) -> Facts {
    let mut facts = BTreeSet::new();
    for machine in world.machines().values() {
        let running = machine.instances.values().filter(|instance| instance.is_running).count();
        // A quarantined node makes contact without joining, and one that rejoins only restarts.
        let is_quarantined = world.newest_state().is_some_and(|s| s.is_quarantined(machine.id));
        let is_in_grace = machine
            .engine
            .as_ref()
            .filter(|_| machine.is_responsive())
            .is_some_and(|engine| engine.is_in_grace(machine.clock(world.now())));
        let has_quorum = (machine.is_quorate(world.now()) || is_in_grace) && !is_quarantined;
        let status = (machine.is_responsive() || machine.rejoining.is_some(), has_quorum, running);
        facts.insert(format!("{} (runs, has quorum, resources): {status:?}", machine.name));
    }

    if let Some(state) = world.quorate_state() {
        facts.insert(format!("votes {:?}", state.votes_in_force().voters()));
        for node in state.nodes.values() {
            facts.insert(format!("{} {:?}", node.config.name, node.state));
        }
        for resource in state.resources.values() {
            let owner = state.node_name(state.groups[&resource.group].owner);
            facts.insert(format!("{} {:?} on {owner}", resource.config.name, resource.state));
        }
        for network in &state.config.networks {
            let interfaces = state.nodes.keys().map(|node| state.interface_state(network, *node));
            facts.insert(format!("{} {:?}", network.name, interfaces.collect::<Vec<_>>()));
        }
    }
    Facts { other: facts, ..Facts::default() }
}
