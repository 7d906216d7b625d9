//! Forecasts against reality. A lab is brought into a degraded state, `cluster what-if` forecasts
//! one more fault, and then that fault is injected. Quorum and owners must be as forecast. A
//! client's outage is printed beside the forecast range. It depends on the load of the machine, so
//! only the long run judges it.
//!
//! `WOLFDEN_FORECAST_LABS` is `all`, which is the long run, or the numbers of some cases.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wolfden_analysis::forecast::{Forecast, GroupForecast, QuorumForecast};
use wolfden_test_support::wait::{Stopwatch, let_time_pass, wait_for};
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::other_user::make_world_readable;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::web_poller::{self, Probe};
use wolfden_tests::{artifacts, eventually, groups, report_metric};

/// The cases of an ordinary run: a cut link, cut storage, a paused node, a slow resource.
const ORDINARY: [usize; 4] = [1, 8, 19, 24];
const LABS_AT_ONCE: usize = 2;
/// How long the slow script takes to start.
const SLOW_START_MS: u64 = 4_000;
/// Heartbeats that may be missed: five seconds, so that a busy machine loses no node by itself.
const THRESHOLD: u32 = 20;
/// The interval of disks and the delay of shares.
const ARBITRATION_MS: u32 = 600;
/// The pause between two requests of the client.
const CLIENT_PAUSE: Duration = Duration::from_millis(20);
/// A client's outage is near its range if it misses it by at most this much and a tenth. A forecast
/// leaves out the time that the web server needs to listen, and the client's pauses.
const CLIENT_TOLERANCE_MS: u64 = 1_000;
/// How much longer than forecast the cluster may take.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The nodes, what else the lab has, the steps that degrade it, and the fault. Web and the witness
/// begin on n1, and Web prefers the nodes in their order. `data` gives Web a disk, `slow` a script
/// that takes 4 s to start and 1 s to stop.
type Case = (u32, &'static str, &'static [&'static str], &'static str);

const CASES: [Case; 30] = [
    (3, "static", &["cut n1 n3"], "kill n2"),
    (3, "disk", &["cut n1 n3"], "kill n2"),
    (3, "disk", &["cut n2 n3"], "kill n1"),
    (3, "static", &["cut n2 n3"], "kill n1"),
    (4, "share", &["cut n1 n2"], "freeze n1"),
    (5, "", &["cut n4 n5"], "kill n1"),
    (3, "static", &["cut n1 n3"], "cut n1 n2"),
    (2, "disk", &["cut storage of n2"], "kill n1"),
    (3, "disk", &["kill n3", "cut storage of n2"], "kill n1"),
    (2, "share", &["cut storage of n2"], "cut n1 n2"),
    (2, "disk", &["cut storage of n2"], "kill n2"),
    (3, "data", &["cut storage of n2"], "kill n1"),
    (3, "data", &["pause n2"], "cut storage of n1"),
    (3, "", &["freeze n3"], "kill n1"),
    (3, "disk", &["freeze n3"], "kill n1"),
    (3, "share", &["freeze n2"], "freeze n1"),
    (5, "", &["freeze n2", "kill n3"], "kill n1"),
    (3, "static", &["freeze n3"], "kill n2"),
    (3, "", &["pause n2"], "kill n1"),
    (3, "", &["pause n1"], "kill n3"),
    (3, "disk", &["pause n1"], "freeze n1"),
    (3, "", &["pause n2", "pause n3"], "kill n1"),
    (4, "disk", &["pause n2", "kill n3"], "pause n1 drain"),
    (3, "slow", &["pause n2"], "kill n1"),
    (3, "slow", &["kill n2"], "move Web to n3"),
    (3, "slow disk", &["freeze n3"], "fail Web-Server on request"),
    (2, "slow data share", &[], "cut n1 n2"),
    (3, "slow data", &["cut n2 n3"], "pause n1 drain"),
    (3, "", &["fault Web-Server Online fail 5 on n2"], "kill n1"),
    (3, "disk", &["fault Web-IP Online delay 3000 on n2", "kill n3"], "freeze n1"),
];

/// A lab of one case.
struct Trial<'a> {
    test_dir: &'a TestDir,
    lab: Lab,
    address: SocketAddr,
}

/// Quorum, and each group that is online with its node.
type Outcome = (bool, Vec<(String, String)>);

/// What a client of Web has noticed.
#[derive(Clone, Copy)]
enum ClientOutage {
    None,
    /// From the last answer of one process to the first of the next, ms.
    Ended(u64),
    Endless,
}

#[test]
fn forecasts_agree_with_degraded_labs() {
    let numbers: Vec<usize> = match std::env::var("WOLFDEN_FORECAST_LABS").as_deref() {
        Ok("all") => (1..=CASES.len()).collect(),
        Ok(list) => list
            .split([' ', ','])
            .map(|number| number.parse().expect("the number of a case"))
            .collect(),
        Err(_) => ORDINARY.to_vec(),
    };
    let (test_dir, is_long_run) = (TestDir::new(), numbers.len() == CASES.len());
    let (queue, rows) = (Mutex::new(numbers.iter().copied()), Mutex::new(Vec::new()));
    let next = || queue.lock().expect("nothing panics under it").next();
    let work = || {
        while let Some(number) = next() {
            let row = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
                run_case(&test_dir, number, is_long_run)
            }));
            let (agrees, text) = row.unwrap_or_else(|_| (false, "the lab failed".to_owned()));
            rows.lock().expect("nothing panics under it").push((number, agrees, text));
        }
    };
    let at_once = if numbers.len() > ORDINARY.len() { LABS_AT_ONCE + 1 } else { LABS_AT_ONCE };
    std::thread::scope(|scope| (0..at_once).for_each(|_| drop(scope.spawn(work))));
    let mut rows = rows.into_inner().expect("nothing panics under it");
    rows.sort();
    let mut table =
        "| | lab | degraded by | fault | forecast | reality | agree | forecast outage | client's \
         outage | verdict |\n"
            .to_owned();
    table += "|---|---|---|---|---|---|---|---|---|---|\n";
    rows.iter().for_each(|(number, _, text)| table += &format!("| {number} | {text} |\n"));
    let agreed = rows.iter().filter(|(_, agrees, _)| *agrees).count();
    let judged =
        if is_long_run { "quorum, owners and the client's outage" } else { "quorum and owners" };
    report_metric(&format!(
        "{judged} are as forecast in {agreed} of {} labs\n{table}",
        numbers.len()
    ));
    assert_eq!(agreed, numbers.len(), "{table}");
}

/// Whether all was as forecast, and the cells of the case's row.
fn run_case(test_dir: &TestDir, number: usize, is_long_run: bool) -> (bool, String) {
    let (nodes, features, steps, fault) = CASES[number - 1];
    let trial = Trial::start(test_dir, number, nodes, features);
    for step in steps {
        trial.wait_until_settled();
        trial.perform(step);
    }
    trial.wait_until_settled();
    if number == ORDINARY[0] {
        trial.check_other_commands();
    }
    if features == "slow" && fault == "kill n1" {
        trial.check_validation_has_measured_times();
    }
    let saved = trial.forecast(fault);
    let forecast: Forecast =
        serde_json::from_str(&saved).unwrap_or_else(|error| panic!("{error}: {saved}"));
    let web = forecast.groups.iter().find(|group| group.name == "Web");
    if let Some(range) =
        web.and_then(|web| web.outage.as_ref()).filter(|_| features.contains("slow"))
        && !fault.starts_with("fail")
    {
        assert!(range.min_ms >= SLOW_START_MS, "the script's start is missing from {forecast:#?}");
    }
    let (_, before) = trial.outcome();
    let (outcome, outage) = trial.inject_and_watch(fault, &forecast, &before);
    let agrees = is_as_forecast(&outcome, &forecast, &before)
        && (!is_long_run || outage.is_as_forecast(web));
    let file = test_dir.path().join(format!("forecast-{number}.json"));
    std::fs::write(&file, saved).expect("the file can be written");
    let verdict: Value = {
        let printed = trial.cli(&["what-if", "--check", &file.display().to_string(), "--json"]);
        serde_json::Deserializer::from_str(&printed)
            .into_iter()
            .next()
            .and_then(Result::ok)
            .unwrap_or_default()
    };
    if !agrees || verdict["Kind"] != "Held" {
        let history = trial.cli(&["events", "--why"]);
        eprintln!(
            "case {number}: {:?} {:?}\n{verdict}\n{history}",
            forecast.cause, forecast.assumed
        );
    }
    if !agrees {
        eprintln!("{}\n{}", json!(forecast), trial.lab.diagnostics());
    }
    trial.lab.cut_power();
    let cells = [
        format!("{nodes} nodes {features}"),
        steps.join(", "),
        fault.to_owned(),
        describe_forecast(&forecast),
        describe_outcome(&outcome),
        if agrees { "yes" } else { "NO" }.to_owned(),
        web.map_or("none".to_owned(), |web| {
            web.outage.as_ref().map_or("no recovery".to_owned(), |range| range.text.clone())
        }),
        match outage {
            ClientOutage::None => "none".to_owned(),
            ClientOutage::Ended(ms) => format!("{:.2} s", ms as f64 / 1_000.0),
            ClientOutage::Endless => "no recovery".to_owned(),
        },
        verdict["Kind"].as_str().unwrap_or("none").to_owned(),
    ];
    (agrees, cells.join(" | "))
}

fn is_as_forecast(
    (has_quorum, owners): &Outcome,
    forecast: &Forecast,
    before: &[(String, String)],
) -> bool {
    let owner = |list: &[(String, String)], name: &str| {
        list.iter().find(|(group, _)| group == name).map(|o| o.1.clone())
    };
    let is_quorum_right = match forecast.quorum {
        QuorumForecast::Kept | QuorumForecast::Interrupted => *has_quorum,
        QuorumForecast::Lost => !has_quorum,
        QuorumForecast::Uncertain => true,
    };
    is_quorum_right
        && before.iter().chain(owners).all(|(name, _)| {
            let node = owner(owners, name);
            let group = forecast.groups.iter().find(|group| group.name == *name);
            group.map_or(node == owner(before, name), |group| group.may_end_on(node.as_deref()))
        })
}

impl ClientOutage {
    /// `web` is `None` if Web was forecast to be unaffected.
    fn is_as_forecast(self, web: Option<&GroupForecast>) -> bool {
        let tolerance = |ms: u64| CLIENT_TOLERANCE_MS + ms / 10;
        match self {
            ClientOutage::None => web.is_none(),
            ClientOutage::Ended(ms) => {
                web.and_then(|web| web.outage.as_ref()).is_some_and(|range| {
                    ms + tolerance(range.min_ms) >= range.min_ms
                        && ms <= range.max_ms + tolerance(range.max_ms)
                })
            }
            ClientOutage::Endless => web.is_some_and(|web| web.may_end_on(None)),
        }
    }
}

fn describe_forecast(forecast: &Forecast) -> String {
    let groups =
        forecast.groups.iter().filter(|_| forecast.quorum != QuorumForecast::Lost).map(|group| {
            let nodes: Vec<&str> =
                group.to.iter().map(|to| to.node.as_deref().unwrap_or("down")).collect();
            format!("; {} {}", group.name, nodes.join(" or "))
        });
    format!("{:?}{}", forecast.quorum, groups.collect::<String>())
}

fn describe_outcome((has_quorum, owners): &Outcome) -> String {
    let groups = owners.iter().map(|(group, node)| format!("; {group} {node}"));
    format!("{}{}", if *has_quorum { "Kept" } else { "Lost" }, groups.collect::<String>())
}

impl Trial<'_> {
    fn start<'a>(test_dir: &'a TestDir, number: usize, nodes: u32, features: &str) -> Trial<'a> {
        let directory = test_dir.path().join(format!("lab-{number:02}"));
        let mut command = Command::new(artifacts::cluster());
        command.args(["up", "--port", "0", "--nodes", &nodes.to_string(), "--dir"]).arg(&directory);
        let lab = Lab::start_in(test_dir, &directory, command);
        let address = web_poller::free_address(Ipv4Addr::new(
            127,
            77,
            9,
            u8::try_from(number).expect("a few cases"),
        ));
        let has = |feature: &str| features.split(' ').any(|word| word == feature);
        let properties = json!({ "SameSubnetThreshold": THRESHOLD, "QuarantineThreshold": 0, "DynamicQuorum": u32::from(!has("static")) });
        // Until then a busy machine may cost the cluster its quorum.
        let body = json!({ "Properties": properties });
        eventually(
            || lab.diagnostics(),
            || lab.request("PATCH", "/cluster", body.clone()).is_accepted(),
        );
        let names: Vec<String> = (1..=nodes).map(|node| format!("n{node}")).collect();
        lab.wait_for_nodes(&names.iter().map(String::as_str).collect::<Vec<_>>(), "Up");
        let trial = Trial { test_dir, lab, address };
        trial.create_web(&directory, has("data"), has("slow"));
        trial.lab.request_ok("PUT", "/groups/Web/owners", json!(names));
        if has("disk") {
            let parameters =
                json!({ "DiskPath": "quorum", "ArbitrationIntervalMs": ARBITRATION_MS });
            trial.create_witness("Physical Disk", parameters, "NodeAndDiskMajority");
        } else if has("share") {
            let parameters = json!({ "SharePath": "quorum", "ArbitrationDelayMs": ARBITRATION_MS });
            trial.create_witness("File Share Witness", parameters, "NodeAndFileShareMajority");
        }
        trial
    }

    fn create_web(&self, directory: &Path, has_disk: bool, is_slow: bool) {
        let lab = &self.lab;
        groups::create(lab, "Web");
        if groups::owner(lab, "Web") != "n1" {
            groups::move_empty(lab, "Web", "n1");
        }
        let create =
            |name, kind, parameters| groups::create_resource(lab, "Web", name, kind, parameters);
        create(
            "Web-IP",
            "IP Address",
            json!({ "Address": self.address.ip(), "SubnetMask": "255.0.0.0" }),
        );
        create(
            "Web-Server",
            "Generic Application",
            json!({ "CommandLine": groups::web_command(self.address) }),
        );
        let mut providers = vec!["[Web-IP]"];
        if has_disk {
            create(
                "Web-Disk",
                "Physical Disk",
                json!({ "DiskPath": "data", "ArbitrationIntervalMs": ARBITRATION_MS }),
            );
            providers.push("[Web-Disk]");
        }
        if is_slow {
            let script = directory.join("shared").join("slow.sh");
            let text = "#!/bin/sh\ncase $1 in Online) sleep 4 ;; Offline) sleep 1 ;; esac\n";
            std::fs::write(&script, text).expect("the file can be written");
            make_world_readable(&script);
            create("Web-Script", "Generic Script", json!({ "ScriptFilepath": script }));
            providers.push("[Web-Script]");
        }
        groups::set_dependencies(lab, "Web-Server", &providers.join(" and "));
        groups::bring_online(lab, "Web");
        if is_slow {
            // Stopping has to be measured too.
            lab.post_and_wait("/groups/Web/offline", Value::Null);
            groups::bring_online(lab, "Web");
        }
    }

    fn create_witness(&self, kind: &str, parameters: Value, model: &str) {
        let lab = &self.lab;
        groups::create_resource(lab, "Cluster Group", "Witness", kind, parameters);
        lab.post_and_wait("/resources/Witness/online", Value::Null);
        if groups::owner(lab, "Cluster Group") != "n1" {
            groups::move_to(lab, "Cluster Group", "n1");
        }
        lab.request_ok(
            "PUT",
            "/quorum",
            json!({ "QuorumType": model, "QuorumResource": "Witness" }),
        );
        lab.wait_until("/quorum", |quorum| quorum["Witness"]["Healthy"] == true);
    }

    /// Does to the lab what a line of a scenario says.
    fn perform(&self, line: &str) {
        let lab = &self.lab;
        let (method, path, body) = match line.split(' ').collect::<Vec<_>>()[..] {
            [action @ ("kill" | "freeze"), node] => return lab.node_action(node, action),
            ["cut", from, to] => {
                ("PUT", "/lab/links".to_owned(), json!({ "From": from, "To": to, "Cut": true }))
            }
            ["cut", "storage", "of", node] => {
                ("PUT", "/lab/storage".to_owned(), json!({ "Node": node, "Cut": true }))
            }
            ["pause", node] => ("POST", format!("/nodes/{node}/pause"), json!({})),
            ["pause", node, "drain"] => {
                ("POST", format!("/nodes/{node}/pause"), json!({ "Drain": true }))
            }
            ["move", group, "to", node] => {
                ("POST", format!("/groups/{group}/move"), json!({ "Node": node }))
            }
            ["fail", resource, "on", "request"] => {
                ("POST", format!("/resources/{resource}/fail"), json!({}))
            }
            ["fault", resource, entry, kind, number, "on", node] => {
                let (fault, field) =
                    if kind == "fail" { ("Fail", "Code") } else { ("Delay", "DelayMs") };
                let mut body = json!({ "EntryPoint": entry, "Fault": fault, "Nodes": [node] });
                body[field] = number.parse::<u32>().expect("a number").into();
                ("POST", format!("/resources/{resource}/faults"), body)
            }
            _ => panic!("a lab cannot do '{line}'"),
        };
        lab.request_ok(method, &path, body);
    }

    fn cli(&self, args: &[&str]) -> String {
        combined_output(&lab::run_cli(
            self.test_dir,
            &[&["--cluster", self.lab.url()][..], args].concat(),
        ))
    }

    /// The JSON of a forecast, from a state that the cluster is still in.
    fn forecast(&self, fault: &str) -> String {
        let fingerprint = || self.lab.get("/simulations/state")["Fingerprint"].clone();
        let mut saved = String::new();
        eventually(
            || self.lab.diagnostics(),
            || {
                let before = fingerprint();
                saved = self.cli(&["what-if", fault, "--json"]);
                before == fingerprint()
            },
        );
        saved
    }

    /// Waits until a copy of the cluster, left alone, stays as the cluster is, and the web server
    /// answers.
    fn wait_until_settled(&self) {
        let ask = || self.cli(&["what-if", "wait 1ms", "--runs", "1"]);
        eventually(
            || format!("{}{}", ask(), self.lab.diagnostics()),
            || {
                let text = ask();
                text.contains("quorum is kept")
                    && !text.contains("Changes in progress")
                    && !text.contains("which did not respond")
            },
        );
        web_poller::wait_for_response(self.address);
    }

    /// With fixed votes and the link between n1 and n3 cut, only n2 is in touch with a majority.
    fn check_other_commands(&self) {
        let study =
            self.cli(&["study", "kill n2", "--vary", "SameSubnetThreshold=8", "--runs", "2"]);
        assert!(study.contains("never recovers in 2"), "{study}");
        let text = self.cli(&["what-if", "kill", "n2", "--runs", "2"]);
        assert!(
            text.contains("quorum is lost")
                && text.contains("The link between n1 and n3 is cut at the start."),
            "{text}"
        );
        assert!(self.cli(&["what-if", "kill n9"]).contains("n9"));
        let report = self.cli(&["validate"]);
        let findings = [
            "Warning: kill n2: the cluster loses quorum",
            "Warning: The link between n1 and n3 is cut",
        ];
        assert!(findings.iter().all(|finding| report.contains(finding)), "{report}");
    }

    fn check_validation_has_measured_times(&self) {
        let report = self.cli(&["validate"]);
        let seconds = report
            .split_once("kill n1: the longest outage is ")
            .and_then(|(_, rest)| rest.split(' ').next());
        let seconds: f64 =
            seconds.and_then(|text| text.parse().ok()).unwrap_or_else(|| panic!("{report}"));
        assert!(seconds * 1_000.0 >= SLOW_START_MS as f64, "{report}");
    }

    fn outcome(&self) -> Outcome {
        let has_quorum = self.lab.get("/cluster?consistent=false")["Quorate"] == true;
        let groups =
            if has_quorum { self.lab.get("/groups?consistent=false") } else { Value::Null };
        let online =
            groups.as_array().into_iter().flatten().filter(|group| group["State"] == "Online");
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        (
            has_quorum,
            online.map(|group| (text(&group["Name"]), text(&group["OwnerNode"]))).collect(),
        )
    }

    /// Injects the fault while a client polls Web. Returns how it ended, and the client's outage.
    fn inject_and_watch(
        &self,
        fault: &str,
        forecast: &Forecast,
        before: &[(String, String)],
    ) -> (Outcome, ClientOutage) {
        let (first, is_done) =
            (web_poller::wait_for_response(self.address), AtomicBool::new(false));
        let due = Duration::from_millis(forecast.duration_ms)
            + Duration::from_millis(250 * u64::from(THRESHOLD));
        let (address, started_at) = (self.address, Instant::now());
        let (outcome, probes) = std::thread::scope(|scope| {
            let client = scope.spawn(|| {
                let mut probes: Vec<Probe> = Vec::new();
                while !is_done.load(Ordering::SeqCst) && started_at.elapsed() < due + 2 * TIMEOUT {
                    probes.extend(web_poller::probe(address));
                    #[expect(clippy::disallowed_methods, reason = "sets the pace of a client")]
                    std::thread::sleep(CLIENT_PAUSE);
                }
                probes
            });
            let mut stopwatch = Stopwatch::start();
            self.perform(fault);
            // That nothing changes shows only once a change would have been due.
            let_time_pass(due.saturating_sub(stopwatch.elapsed()));
            let outcome = wait_for(TIMEOUT, || {
                let outcome = self.outcome();
                let owner = outcome
                    .1
                    .iter()
                    .find(|(group, _)| group == "Web")
                    .map(|(_, node)| node.clone());
                let is_final = is_as_forecast(&outcome, forecast, before)
                    && web_poller::probe(address).map(|answer| answer.node) == owner;
                is_final.then_some(outcome)
            });
            let outcome = outcome.unwrap_or_else(|| self.outcome());
            is_done.store(true, Ordering::SeqCst);
            (outcome, client.join().expect("the client does not panic"))
        });
        let last_old = probes.iter().rfind(|probe| probe.pid == first.pid).unwrap_or(&first);
        let outage = match probes.iter().find(|probe| probe.pid != first.pid) {
            Some(new) => ClientOutage::Ended(
                new.received_at.duration_since(last_old.received_at).as_millis() as u64,
            ),
            None if outcome.1.iter().any(|(group, _)| group == "Web") => ClientOutage::None,
            None => ClientOutage::Endless,
        };
        (outcome, outage)
    }
}

/// n3 was down when App was taken offline. Only the stores of the stopped nodes show that.
#[test]
fn forecast_without_quorum_knows_what_each_node_has_stored() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    let run = |words: &[&str]| {
        let output = lab::run_cli(&test_dir, &[&["--cluster", lab.url()], words].concat());
        assert!(output.status.success(), "{words:?}: {}", combined_output(&output));
        output.stdout
    };
    let forecast_owner = |line: &str| {
        let json = run(&["what-if", line, "--json", "--runs", "2"]);
        let forecast: Forecast = serde_json::from_slice(&json).expect("it is a forecast");
        assert_eq!(forecast.quorum, QuorumForecast::Kept, "{line}");
        let group = forecast.groups.into_iter().find(|group| group.name == "App");
        group.and_then(|group| group.to[0].node.clone())
    };

    let program = ["--type", "Generic Application", "--param", "CommandLine=sleep 600"];
    run(&["properties", "DynamicQuorum=0"]);
    run(&["group", "create", "App"]);
    run(&[&["resource", "create", "Sleep", "--group", "App"], &program[..]].concat());
    run(&["group", "online", "App", "--node", "n3", "--wait"]);
    run(&["lab", "kill", "n3", "--wait"]);
    run(&["group", "offline", "App", "--wait"]);
    run(&["lab", "kill", "n1", "n2", "--wait"]);
    run(&["lab", "start", "n3"]);
    eventually(|| lab.diagnostics(), || lab.request("GET", "/cluster", json!(null)).status == 200);

    assert_eq!(forecast_owner("start n1"), None);
    assert_eq!(forecast_owner("force n3").as_deref(), Some("n3"));
    lab.shutdown();
}
