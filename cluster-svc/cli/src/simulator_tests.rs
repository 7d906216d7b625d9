//! `cluster scenario` and `cluster sim`: parsing, output and exit codes.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Parser;
use wolfden_analysis::report::scenarios;
use wolfden_history::{History, NodeStatus, ResourceLane, RoleStatus};
use wolfden_sim::scenario::script::Condition;
use wolfden_sim::scenario::{self, Runner, SimRunner, golden};
use wolfden_sim::storm::Kind;

use super::args::{Cluster, Command, Run, Scenario, Sim};
use super::{scenario as command, sim};
use crate::error::exit_code;

const PASSING: &str = "nodes 1\ngroup Web on n1\nresource App in Web\nbegin\nonline Web\n\
    until settled\nexpect Web Online\n";
const FAILING: &str = "nodes 1\nbegin\nexpect n1 Down\n";

fn parse(line: &[&str]) -> Result<Command, clap::error::ErrorKind> {
    let argv = std::iter::once("cluster").chain(line.iter().copied());
    Cluster::try_parse_from(argv).map(|c| c.command).map_err(|e| e.kind())
}

#[test]
fn arguments_are_parsed() {
    let run_with_flags =
        |files: &[&str], junit: Option<&str>, html: Option<&str>, update, real, keep| {
            let log = false;
            let files = files.iter().map(PathBuf::from).collect();
            let (junit, html) = (junit.map(Into::into), html.map(Into::into));
            let run = Run {
                files,
                junit,
                html,
                update,
                log,
                real,
                simulate: false,
                keep,
                slack: None,
                libraries: Default::default(),
            };
            Ok(Command::Scenario(Scenario::Run(run)))
        };
    let run = |files: &[&str], junit, html, update| {
        run_with_flags(files, junit, html, update, false, false)
    };
    let sim = |seed, runs, trace| {
        Ok(Command::Sim(Sim {
            seed,
            runs,
            kind: Kind::Any,
            trace,
            check_history: false,
            shrink: false,
            speed: false,
        }))
    };
    for (line, expected) in [
        (&["scenario", "run", "a", "b"][..], run(&["a", "b"], None, None, false)),
        (
            &["scenario", "run", "a", "--junit", "x", "--html", "h", "--update"],
            run(&["a"], Some("x"), Some("h"), true),
        ),
        (&["scenario", "run", "--json", "a"], run(&["a"], None, None, false)),
        (
            &["scenario", "check", "a"],
            Ok(Command::Scenario(Scenario::Check { files: vec!["a".into()] })),
        ),
        (&["scenario", "forms"], Ok(Command::Scenario(Scenario::Forms))),
        (&["sim"], sim(None, 1, false)),
        (&["sim", "--seed", "7", "--runs", "3", "--trace", "--json"], sim(Some(7), 3, true)),
        (&["scenario", "run"], Err(clap::error::ErrorKind::MissingRequiredArgument)),
        (&["scenario", "check"], Err(clap::error::ErrorKind::MissingRequiredArgument)),
        (
            &["scenario", "run", "a", "--real"],
            run_with_flags(&["a"], None, None, false, true, false),
        ),
        (
            &["scenario", "run", "a", "--real", "--keep"],
            run_with_flags(&["a"], None, None, false, true, true),
        ),
        (
            &["scenario", "run", "a", "--keep", "--simulate"],
            Err(clap::error::ErrorKind::ArgumentConflict),
        ),
        (
            &["scenario", "run", "a", "--real", "--update"],
            Err(clap::error::ErrorKind::ArgumentConflict),
        ),
        (&["sim", "--kind", "disk"], {
            let Ok(Command::Sim(plain)) = sim(None, 1, false) else { panic!("a storm") };
            Ok(Command::Sim(Sim { kind: Kind::DiskOnly, ..plain }))
        }),
        (&["sim", "--kind", "gentle"], Err(clap::error::ErrorKind::ValueValidation)),
        (&["sim", "--shrink", "--trace"], Err(clap::error::ErrorKind::ArgumentConflict)),
        (&["validate", "a", "b"], Err(clap::error::ErrorKind::UnknownArgument)),
        (
            &["study", "availability", "--node-failures", "5"],
            Err(clap::error::ErrorKind::ValueValidation),
        ),
        (&["sim", "--runs", "0"], Err(clap::error::ErrorKind::ValueValidation)),
        (&["sim", "--runs", "1000001"], Err(clap::error::ErrorKind::ValueValidation)),
        (&["sim", "--seed", "-1"], Err(clap::error::ErrorKind::UnknownArgument)),
        (&["sim", "--seed", "many"], Err(clap::error::ErrorKind::ValueValidation)),
    ] {
        assert_eq!(parse(line), expected, "{line:?}");
    }
}

/// Runs `cluster scenario`, with `@` in `line` standing for `folder`. Returns the exit code and the
/// output.
fn scenario_command(folder: &Path, line: &[&str]) -> Result<(u8, String)> {
    let folder = folder.display().to_string();
    let args: Vec<String> = line.iter().map(|w| w.replace('@', &folder)).collect();
    let args = ["cluster", "scenario"].into_iter().chain(args.iter().map(String::as_str));
    let cluster = Cluster::try_parse_from(args).expect("a valid command line");
    let Command::Scenario(verb) = cluster.command else { panic!("not a scenario command") };
    let mut out = Vec::new();
    let code = command::run(&verb, cluster.common.json, &mut out)?;
    Ok((code, String::from_utf8(out).expect("text").replace(&folder, "@")))
}

fn temp_dir_with(files: &[(&str, &[u8])]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    for (name, bytes) in files {
        fs::write(folder.path().join(name), bytes).expect("it can be written");
    }
    folder
}

#[test]
fn scenario_exit_code_reflects_the_verdict() {
    let long = vec![b'#'; scenario::MAX_SCENARIO_BYTES + 1];
    let folder = temp_dir_with(&[
        ("good", PASSING.as_bytes()),
        ("wrong", FAILING.as_bytes()),
        ("nonsense", b"jump\n"),
        ("latin", b"nodes 1\n# caf\xe9\n"),
        ("long", &long),
    ]);
    for (line, code, part) in [
        (&["run", "@/good", "--log"][..], 0, "writes one)\n+0.000    > online Web\n"),
        (
            &["run", "@/good"],
            0,
            "passed     @/good (it has no expected log; --update writes one)\n",
        ),
        (&["run", "@/wrong"], 1, "FAILED     @/wrong\n    line 3: expect n1 Down: n1 is Up\n"),
        (&["run", "@/good", "@/wrong"], 1, "1 passed, 1 failed\n"),
        (&["run", "@/nonsense", "@/wrong", "@/good"], 2, "1 passed, 1 failed, 1 unreadable\n"),
        (&["run", "@/absent"], 2, "UNREADABLE @/absent\n    line 1: cannot be read: "),
        (&["run", "@"], 2, "line 1: this is a folder; specify files, such as @/*.scenario"),
        (&["run", "@/latin"], 2, "line 2: this is not UTF-8 text"),
        (&["run", "@/long"], 2, "the limit is 64 MiB"),
        (&["check", "@/good", "@/wrong"], 0, "readable   @/good\nreadable   @/wrong\n"),
        (&["check", "@/nonsense"], 2, "UNREADABLE @/nonsense\n    line 1, column 1: 'jump'"),
        (&["check", "@/good", "--json"], 0, "\"Steps\":7"),
        (&["forms"], 0, "until settled | until NAME is STATE"),
    ] {
        let (actual_code, out) = scenario_command(folder.path(), line).expect("the command runs");
        assert_eq!(actual_code, code, "{line:?}\n{out}");
        assert!(out.contains(part), "{line:?}: '{part}' is not in:\n{out}");
    }
}

#[test]
fn results_are_written_as_json_junit_and_html() {
    let folder = temp_dir_with(&[("good", PASSING.as_bytes()), ("wrong", FAILING.as_bytes())]);
    let line = ["run", "@/good", "@/wrong", "--json", "--junit", "@/x.xml", "--html", "@/p.html"];
    let (code, out) = scenario_command(folder.path(), &line).expect("the command runs");
    assert_eq!(code, 1);
    let objects: Vec<serde_json::Value> =
        out.lines().map(|l| serde_json::from_str(l).expect("JSON")).collect();
    let verdicts: Vec<_> =
        objects.iter().map(|o| (o["File"].clone(), o["Verdict"].clone())).collect();
    assert_eq!(verdicts, [("@/good".into(), "passed".into()), ("@/wrong".into(), "failed".into())]);
    assert_eq!(objects[1]["Failures"][0]["Line"], 3);
    let text = |name: &str| fs::read_to_string(folder.path().join(name)).expect("it was written");
    assert!(text("x.xml").contains("tests=\"2\" failures=\"1\" errors=\"0\""), "{}", text("x.xml"));
    assert!(text("p.html").matches("<table>").count() == 2);

    let result = scenario_command(folder.path(), &["run", "@/good", "--html", "@/no/p.html"]);
    let error = result.expect_err("there is no such folder");
    assert_eq!(exit_code(&error), 1);
    assert!(error.to_string().contains("p.html"), "{error}");
}

#[test]
fn update_rewrites_the_log_only_of_passing_scenarios() {
    let old_log = format!("{PASSING}---\n+0.000    something else\n");
    let failing_with_log = format!("{FAILING}---\n+0.000    something else\n");
    let folder = temp_dir_with(&[
        ("new", PASSING.as_bytes()),
        ("old", old_log.as_bytes()),
        ("wrong", failing_with_log.as_bytes()),
    ]);
    let text = |name: &str| fs::read_to_string(folder.path().join(name)).expect("it is there");
    let line = ["run", "--update", "@/new", "@/old", "@/wrong"];
    let (code, out) = scenario_command(folder.path(), &line).expect("the command runs");
    assert_eq!(code, 1, "{out}");
    assert!(out.contains("passed     @/old (its expected log was written)"), "{out}");
    assert_eq!(text("new"), golden::with_log(PASSING, &scenario::run(PASSING).log));
    assert_eq!(text("new"), text("old"));
    assert_eq!(text("wrong"), failing_with_log, "a failing scenario keeps its log");
    let (code, out) =
        scenario_command(folder.path(), &["run", "--update", "@/new"]).expect("the command runs");
    assert_eq!((code, out.as_str()), (0, "passed     @/new\n"));
    assert_eq!(
        fs::read_dir(folder.path()).expect("a folder").count(),
        3,
        "no temporary file is left"
    );
}

#[test]
fn update_leaves_a_scenario_that_names_a_source() {
    let case = format!("# A story.\n# source: example.org/article\n{PASSING}");
    let folder = temp_dir_with(&[("case", case.as_bytes())]);
    let (code, out) =
        scenario_command(folder.path(), &["run", "--update", "@/case"]).expect("the command runs");
    assert_eq!(
        (code, out.as_str()),
        (0, "passed     @/case (not updated, because it cites a source)\n")
    );
    assert_eq!(fs::read_to_string(folder.path().join("case")).expect("it is there"), case);
}

fn sim_command(line: &[&str]) -> Result<(u8, String, String)> {
    let cluster = Cluster::try_parse_from(["cluster", "sim"].iter().chain(line))
        .expect("a valid command line");
    let Command::Sim(options) = cluster.command else { panic!("not sim") };
    let (mut out, mut stderr) = (Vec::new(), Vec::new());
    let code = sim::run(&options, cluster.common.json, &mut out, &mut stderr)?;
    let text = |bytes| String::from_utf8(bytes).expect("text");
    Ok((code, text(out), text(stderr)))
}

#[test]
fn same_seed_gives_identical_output() {
    for line in [
        &["--seed", "5", "--trace"][..],
        &["--seed", "5", "--runs", "2"],
        &["--seed", "5", "--trace", "--json"],
    ] {
        let (first, second) = (
            sim_command(line).expect("the command runs"),
            sim_command(line).expect("the command runs"),
        );
        assert_eq!((first.0, &first.1), (second.0, &second.1), "{line:?}");
        assert_eq!(first.0, 0);
    }
    let (_, trace, stderr) = sim_command(&["--seed", "5", "--trace"]).expect("the command runs");
    assert!(trace.starts_with("seed                   5\nkind "), "the settings come first");
    assert!(trace.lines().count() > 200, "a trace has many lines");
    assert!(trace.ends_with("1 of 1 storms passed, seeds 5 to 5\n"));
    assert!(stderr.contains(" virtual node-seconds per CPU second"), "{stderr}");
    assert_ne!(trace, sim_command(&["--seed", "6", "--trace"]).expect("the command runs").1);
}

#[test]
fn many_storms_take_one_line_each() {
    let (_, out, _) = sim_command(&["--seed", "5", "--runs", "2"]).expect("the command runs");
    assert_eq!(out.lines().count(), 2 + 1, "{out}");
}

/// Runs `cluster validate`, `study` or `what-if` without a cluster.
fn offline_command(line: &[&str]) -> Result<String> {
    let cluster =
        Cluster::try_parse_from(["cluster"].iter().chain(line)).expect("a valid command line");
    let mut out = Vec::new();
    match cluster.command {
        Command::Validate(options) => {
            crate::commands::validate::run(&cluster.common, &options, &mut out)?
        }
        Command::Study(options) => {
            assert_eq!(crate::study::run(&cluster.common, &options, &mut out)?, 0)
        }
        Command::WhatIf(options) => {
            crate::commands::what_if::run(&cluster.common, &options, &mut out)?
        }
        other => panic!("read as {other:?}"),
    }
    Ok(String::from_utf8(out).expect("text"))
}

#[test]
fn validate_prints_details_on_request() {
    let validate = |more: &[&str]| {
        offline_command(&[&["validate", "--nodes", "3", "--model", "node-majority"], more].concat())
            .expect("it passes")
    };
    let plain = validate(&[]);
    let detailed = validate(&["--details", "--no-dynamic"]);
    for part in ["fail App permanently", " (now) ", "3 nodes, NodeMajority, dynamic quorum off"] {
        assert!(detailed.contains(part) && !plain.contains(part), "{part}: {detailed}");
    }
    let json: serde_json::Value =
        serde_json::from_str(&validate(&["--pairs", "--json"])).expect("JSON");
    // 3 kills, 3 freezes, 3 cables, 3 links, 1 resource, and all pairs.
    assert_eq!(json["Faults"]["Cases"].as_array().map(Vec::len), Some(13 + 78));
}

#[test]
fn what_if_answers_for_a_file() {
    let text = "nodes 2\ngroup DB on n1\nresource SQL in DB\nonline DB\nSQL takes 6s offline\n";
    let folder = temp_dir_with(&[("my cluster", text.as_bytes())]);
    let path = folder.path().join("my cluster").display().to_string();
    let answer =
        offline_command(&["what-if", &path, "move DB", "--runs", "2"]).expect("a forecast");
    assert!(answer.contains("DB moves to n2 and is unavailable for 6.0 s"), "{answer}");
    for (lines, part) in [
        (&["unplug n1 for 300ms"][..], "for 300 ms"),
        (&["cut n1 n2"], "Clients still reach the nodes on both sides"),
        (&["kill n2"], "the short lab timeouts"),
        (&["SQL takes 11min online", "move DB"], "DB is still unavailable after 10 minutes"),
    ] {
        let answer = offline_command(&[&["what-if", "--runs=1", &path], lines].concat())
            .expect("a forecast");
        assert!(answer.contains(part), "{answer}");
    }
    for (line, part) in [
        (&["what-if", "absent.toml", "kill n1"][..], "absent.toml"),
        (&["what-if", &path], "specify what to simulate"),
    ] {
        let error = offline_command(line).expect_err("it is refused");
        assert!(error.to_string().contains(part), "{error}");
    }
}

#[test]
fn experiments_print_tables_and_json() {
    let folder = temp_dir_with(&[("plot", b"")]);
    let path = |name: &str| folder.path().join(name).display().to_string();
    let line = [
        "study",
        "availability",
        "--nodes=2",
        "--runs=1",
        "--duration=2min",
        "--node-failures=30min/10min",
        "--svg",
        &path("plot"),
    ];
    let table = offline_command(&line).expect("the command runs");
    // Each node is down a quarter of the time, so both are for 1/16 of a year.
    assert!(table.contains("DiskOnly") && table.contains(" 32850 "), "{table}");
    assert!(fs::read_to_string(path("plot")).expect("the plot").starts_with("<svg"));

    let (code, text, _) =
        sim_command(&["--seed", "5", "--kind", "failing", "--shrink"]).expect("the command runs");
    assert_eq!(
        (code, text.as_str()),
        (0, "seed 5 violates no invariant, so there is nothing to shrink\n")
    );
    let error = sim_command(&["--shrink"]).expect_err("--shrink needs a seed");
    assert!(error.to_string().contains("--seed SEED --shrink"), "{error}");
}

#[test]
fn checking_the_history_does_not_change_a_storm() {
    let (code, checked, _) =
        sim_command(&["--seed", "5", "--trace", "--check-history"]).expect("the command runs");
    assert_eq!(code, 0, "{checked}");
    assert_eq!(checked, sim_command(&["--seed", "5", "--trace"]).expect("the command runs").1);
}

#[test]
fn random_seed_is_printed_and_seed_overflow_is_refused() {
    let (_, out, _) = sim_command(&["--json"]).expect("the command runs");
    let object: serde_json::Value = serde_json::from_str(&out).expect("JSON");
    let seed = object["Settings"]["Seed"].as_u64().expect("a seed");
    assert_eq!(object["Replay"], format!("cluster sim --seed {seed}"));

    let error = sim_command(&["--seed", &u64::MAX.to_string(), "--runs", "2"])
        .expect_err("there is no next seed");
    assert!(error.to_string().contains("there are only 1 seeds"), "{error}");
    assert_eq!(exit_code(&error), 2);
}

// ---- the history and the guide ----

/// Compares the last span of each lane with what the cluster tells its clients at the end of the
/// simulation. Returns one result for each lane that can be compared.
fn compare_final_state(history: &History, runner: &mut SimRunner) -> Vec<Result<(), String>> {
    let is_failed = |lane: &ResourceLane| {
        lane.spans.last().is_some_and(|span| span.state == RoleStatus::Failed)
    };
    let with_failures =
        history.roles.iter().filter(|role| runner.resource_lanes(&role.name).iter().any(is_failed));
    let with_failures: BTreeSet<&String> = with_failures.map(|role| &role.name).collect();
    let mut holds = |condition: Condition| runner.check(&condition).is_ok();
    let mut results = Vec::new();
    let node_state =
        |name: &str| history.node(name).and_then(|lane| lane.spans.last()).map(|span| span.state);
    for lane in &history.nodes {
        let (node, state) = (lane.name.clone(), node_state(&lane.name).expect("a lane has a span"));
        let agrees = match state {
            NodeStatus::Up | NodeStatus::Paused => {
                holds(Condition::Node { node, state: format!("{state:?}") })
            }
            NodeStatus::Down | NodeStatus::NoQuorum => {
                holds(Condition::Quorum { node, has_quorum: false })
            }
            NodeStatus::Evicted | NodeStatus::Quarantined => {
                !holds(Condition::Node { node, state: "Up".to_owned() })
            }
            NodeStatus::Joining
            | NodeStatus::Leaving
            | NodeStatus::InGrace
            | NodeStatus::Frozen => continue,
            NodeStatus::Unknown => false,
        };
        results.push(agrees.then_some(()).ok_or(format!("{} is not {state:?}", lane.name)));
    }
    for lane in &history.roles {
        let span = lane.spans.last().expect("a lane has a span");
        let is_in_state = |state: &&str| {
            holds(Condition::State {
                name: lane.name.clone(),
                state: (*state).to_owned(),
                on: None,
            })
        };
        let told = ["Online", "Offline", "Failed", "PartialOnline", "Pending"]
            .into_iter()
            .find(is_in_state);
        let is_on_member = matches!(
            span.node.as_deref().and_then(node_state),
            Some(NodeStatus::Up | NodeStatus::Paused)
        );
        let possible: &[&str] = match span.state {
            // It goes on unmonitored on an isolated node.
            RoleStatus::Online if !is_on_member => &["Pending"],
            // It serves although one of several alternative providers has failed.
            RoleStatus::Online if with_failures.contains(&lane.name) => &["Failed"],
            RoleStatus::Online => &["Online"],
            RoleStatus::Partial => &["PartialOnline", "Failed", "Pending"],
            RoleStatus::Starting | RoleStatus::Stopping => &["Pending"],
            RoleStatus::Offline => &["Offline"],
            RoleStatus::Empty => &["Online", "Offline"],
            RoleStatus::Unreachable => &["Online", "Pending"],
            RoleStatus::Failed => &["Failed"],
            // The cluster may not have missed the owner yet.
            RoleStatus::Unavailable | RoleStatus::Unknown if !is_on_member => {
                &["Online", "Offline", "Failed", "Pending"]
            }
            RoleStatus::Unavailable => &["Offline", "Failed", "Pending"],
            RoleStatus::Unknown | RoleStatus::Deleted => &[],
        };
        let agrees = match told {
            Some(state) => {
                let on = span.node.clone();
                possible.contains(&state)
                    && holds(Condition::State {
                        name: lane.name.clone(),
                        state: state.to_owned(),
                        on,
                    })
            }
            // It is deleted, or no node has quorum.
            None => span.state == RoleStatus::Deleted || !is_on_member,
        };
        results
            .push(agrees.then_some(()).ok_or(format!("{} is {told:?}, not {span:?}", lane.name)));
    }
    results
}

#[test]
fn example_histories_end_in_the_final_simulated_state() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/scenarios");
    let files = fs::read_dir(folder)
        .expect("the scenarios are part of the source")
        .map(|f| f.expect("a file").path());
    let (mut results, mut nodes, mut roles) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for file in files.filter(|f| f.extension().is_some_and(|e| e == "scenario")) {
        let text = fs::read_to_string(&file).expect("a readable file");
        let name = file.file_name().expect("it is a file").display();
        let script = scenario::parse(golden::split(&text).0).expect("a readable script");
        let mut runner = SimRunner::default();
        runner.record_history();
        assert_eq!(scenario::run_script(&script, &mut runner), [], "{name}");
        let history = runner.run_history().expect("the scenario has a begin step").history;
        let of_file = compare_final_state(&history, &mut runner).into_iter();
        results.extend(of_file.map(|result| result.map_err(|error| format!("{name}: {error}"))));
        nodes.extend(history.nodes.iter().flat_map(|lane| &lane.spans).map(|span| span.state));
        roles.extend(history.roles.iter().flat_map(|lane| &lane.spans).map(|span| span.state));
    }
    let errors: Vec<&String> = results.iter().filter_map(|result| result.as_ref().err()).collect();
    assert!(errors.is_empty(), "{errors:#?}");
    assert!(results.len() > 300, "only {} lanes were compared", results.len());
    let of_nodes = [
        NodeStatus::Up,
        NodeStatus::Paused,
        NodeStatus::Down,
        NodeStatus::NoQuorum,
        NodeStatus::Joining,
        NodeStatus::Evicted,
    ];
    assert!(nodes.is_superset(&of_nodes.into()), "{nodes:?}");
    let of_roles = [
        RoleStatus::Online,
        RoleStatus::Offline,
        RoleStatus::Starting,
        RoleStatus::Unavailable,
        RoleStatus::Failed,
    ];
    assert!(roles.is_superset(&of_roles.into()), "{roles:?}");
}

const GUIDE: &str = include_str!("../../../docs/guides/scenarios.md");
const REFERENCE: &str = include_str!("../../../docs/reference/scenario-language.md");

/// A page's fenced code blocks with this language tag.
fn code_blocks<'a>(page: &'a str, kind: &'a str) -> impl Iterator<Item = &'a str> {
    let fenced = page.split("```").skip(1).step_by(2);
    fenced.filter_map(move |block| block.strip_prefix(kind)?.strip_prefix('\n'))
}

#[test]
fn reference_lists_every_form_and_keyword() {
    // The page continues long forms on indented lines.
    let forms: Vec<String> =
        code_blocks(REFERENCE, "forms").map(|block| block.replace("\n    ", " ")).collect();
    assert_eq!(
        forms,
        [scenarios::syntax_list()],
        "scenario-language.md must show what `cluster scenario forms` prints"
    );
    for form in scenario::syntax_lines() {
        let keyword = form
            .split(' ')
            .find(|keyword| keyword.chars().all(char::is_lowercase))
            .expect("a form has a word");
        assert!(
            REFERENCE.contains(&format!("| `{keyword}` |")),
            "scenario-language.md does not explain `{keyword}`"
        );
    }
}

#[test]
fn guide_examples_pass() {
    let examples: Vec<&str> = code_blocks(GUIDE, "scenario").collect();
    assert!(examples.len() >= 3, "{} examples", examples.len());
    for example in examples {
        let report = scenario::run(example);
        assert_eq!(report.failures, [], "{example}\n{}", report.diff.unwrap_or_default());
    }
}
