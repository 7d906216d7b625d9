//! `cluster demo`: its banner, and its client, which judges failovers from outside.

use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use wolfden_analysis::forecast::Forecast;
use wolfden_history::{History, RoleLane, RoleStatus};
use wolfden_test_requirements::requires;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::rest_client::json_text;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, browser, eventually, report_metric};

/// Waits until the client has had entries acknowledged by a node other than `not`, and has read
/// them back. Returns that node.
fn wait_for_server(lab: &Lab, not: &str) -> (String, Value) {
    let server = |client: &Value| {
        let requests = client["Requests"].as_array()?;
        // Entries are read back in tens.
        let recent = requests.get(requests.len().checked_sub(15)?..)?;
        let node = recent[0]["Node"].as_str().filter(|node| *node != not)?;
        let is_verified = client["Unverified"].as_u64()? < 10;
        (is_verified && recent.iter().all(|request| request["Node"] == node))
            .then(|| node.to_owned())
    };
    let client = lab.wait_until("/lab/client", |client| server(client).is_some());
    (server(&client).expect("it was waited for"), client)
}

/// A demo in which only the test's own faults move the ledger.
fn start_demo(test_dir: &TestDir) -> Lab {
    let lab = Lab::demo(test_dir);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    lab
}

fn stored_entries(test_dir: &TestDir) -> Vec<u64> {
    let text = std::fs::read_to_string(test_dir.lab_dir().join("shared/disks/ledger/ledger.jsonl"))
        .expect("the ledger");
    text.lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap()["Sequence"].as_u64().unwrap())
        .collect()
}

#[test]
fn ledger_keeps_each_entry_once_through_failovers() {
    let test_dir = TestDir::new();
    let lab = start_demo(&test_dir);
    let (first, before) = wait_for_server(&lab, "");
    lab.node_action(&first, "kill");
    let (second, after) = wait_for_server(&lab, &first);
    assert!(after["Failed"].as_u64() > before["Failed"].as_u64(), "{after}");
    let outages = after["Outages"].as_array().unwrap();
    // The others miss the node 1 s after its last heartbeat, which it may have sent 250 ms before
    // the kill.
    assert!(outages.iter().any(|outage| outage["DurationMs"].as_u64() > Some(750)), "{outages:?}");

    lab.restart_node(&first);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    lab.node_action(&second, "freeze");
    let (_, client) = wait_for_server(&lab, &second);
    assert_eq!((&client["Lost"], &client["Duplicated"]), (&json!(0), &json!(0)));
    let summary = String::from_utf8(run_cli(&test_dir, &["lab", "client"]).stdout).unwrap();
    assert!(summary.contains(" acknowledged, 0 lost, 0 duplicated"), "{summary}");
    lab.node_action(&second, "thaw");
    lab.shutdown();

    let stored = stored_entries(&test_dir);
    assert!(stored.len() as u64 >= client["Acknowledged"].as_u64().unwrap());
    assert!(stored.iter().copied().eq(0..stored.len() as u64), "{stored:?}");
}

#[requires(chromium)]
#[test]
fn web_role_serves_a_page_that_follows_a_failover() {
    let test_dir = TestDir::new();
    let lab = start_demo(&test_dir);
    let web = lab.wait_until("/groups/Web", |web| web["State"] == "Online");
    let url = web["Addresses"][0]["Url"].as_str().expect("Web has an address");

    let program = artifacts::cluster().display().to_string();
    let state_dir = test_dir.state_dir().display().to_string();
    let variables =
        [("WEB_URL", url), ("WOLFDEN_PROGRAM", &program), ("XDG_STATE_HOME", &state_dir)];
    let output = browser::run(&test_dir, "sample-page.mjs", &variables);

    let owner = json_text(&lab.get("/groups/Web?consistent=true")["OwnerNode"]);
    assert_ne!(web["OwnerNode"], owner);
    assert_eq!(output.trim(), format!("{} {owner}", json_text(&web["OwnerNode"])));
    lab.shutdown();
}

#[test]
fn rust_log_shows_requests_and_resource_calls() {
    let test_dir = TestDir::new();
    let mut command = Command::new(artifacts::cluster());
    command.args(["demo", "--port", "0", "--dir"]).arg(test_dir.lab_dir());
    command.env("RUST_LOG", "warn,request=debug,resource_call=trace").stderr(Stdio::null());
    let lab = Lab::start(&test_dir, command);
    lab.wait_until("/groups/Reports", |reports| reports["State"] == "Online");
    let greeting = json_text(&lab.node("n3").get("/resources/Greeting?consistent=true")["Id"]);

    let log = || std::fs::read_to_string(test_dir.lab_dir().join("n3/log/service.err")).unwrap();
    for words in [
        ["http{", "path=/api/v1/resources/Greeting}", "answered status=200"],
        ["entry=Online", &greeting, "returned"],
        ["TRACE", &greeting, "saying hello"],
    ] {
        let has_words = |line: &str| words.iter().all(|word| line.contains(word));
        eventually(
            || format!("no line has {words:?}:\n{}", log()),
            || log().lines().any(has_words),
        );
    }
    lab.shutdown();
}

/// How closely the three figures agree depends on the load of the machine, so only the long run
/// judges that.
#[test]
fn reported_and_forecast_downtime_match_the_client() {
    const SLOW_MS: u64 = 2_000;
    const TOLERANCE_MS: u64 = 600;
    let is_long_run = std::env::var("WOLFDEN_FORECAST_LABS").is_ok_and(|labs| labs == "all");
    let test_dir = TestDir::new();
    let lab = start_demo(&test_dir);
    let cli = |args: &[&str]| {
        let output = run_cli(&test_dir, args);
        assert!(output.status.success(), "{args:?}: {output:?}");
        output.stdout
    };
    // The sums of all outages so far: as the client measured them, and as the history reports them.
    let totals = || -> [u64; 2] {
        let client = lab.get("/lab/client");
        let measured = client["Outages"]
            .as_array()
            .unwrap()
            .iter()
            .map(|outage| outage["DurationMs"].as_u64().unwrap());
        let history: History = serde_json::from_value(lab.get("/history")).unwrap();
        let lane = history.roles.iter().find(|lane| lane.name == "Ledger").unwrap();
        [measured.sum(), lane.outages.iter().map(|outage| outage.length(history.to)).sum()]
    };
    cli(&["properties", "QuarantineThreshold=0"]);

    let mut table =
        "| delay | command | client | reported | forecast |\n|---|---|---|---|---|\n".to_owned();
    let mut is_as_expected = true;
    // Without a delay there is no lower bound to check, only the agreement.
    let delays_ms: &[u64] = if is_long_run { &[0, SLOW_MS] } else { &[SLOW_MS] };
    for &delay_ms in delays_ms {
        // A delayed call does its work and then returns late, so the start is slowed down in a
        // provider of the server.
        for (resource, entry_point) in [("Ledger IP", "Online"), ("Ledger Server", "Offline")] {
            cli(&[
                "resource",
                "fault",
                resource,
                entry_point,
                "delay",
                &format!("{}ms", delay_ms.max(1)),
            ]);
        }
        for (command, undo) in [
            ("group,move,Ledger", "status"),
            ("node,pause,OWNER,--drain", "node,resume,OWNER"),
            ("resource,restart,Ledger IP", "status"),
            ("lab,unplug,OWNER", "lab,plug,OWNER"),
            ("lab,freeze,OWNER", "lab,thaw,OWNER"),
            ("lab,kill,OWNER", "lab,start,OWNER"),
        ] {
            let (owner, _) = wait_for_server(&lab, "");
            let words = |text: &'static str| -> Vec<&str> {
                text.split(',').map(|word| if word == "OWNER" { &owner } else { word }).collect()
            };
            let line = format!("cluster '{}'", words(command).join("' '"));
            let forecast: Forecast =
                serde_json::from_slice(&cli(&["what-if", &line, "--json"])).unwrap();
            let range = forecast
                .groups
                .iter()
                .find(|group| group.name == "Ledger")
                .and_then(|group| group.outage.clone());
            let range = range.unwrap_or_else(|| panic!("{forecast:#?}"));

            let before = totals();
            cli(&[words(command), vec!["--wait"]].concat());
            let acknowledged = lab.get("/lab/client")["Acknowledged"].as_u64().unwrap();
            lab.wait_until("/lab/client", |client| {
                client["Acknowledged"].as_u64() > Some(acknowledged + 15)
            });
            let after = totals();
            let [client, reported] = [after[0] - before[0], after[1].saturating_sub(before[1])];
            table += &format!(
                "| {delay_ms} ms | {} | {client} ms | {reported} ms | {} |\n",
                words(command).join(" "),
                range.text
            );

            // Every failover has to start the server, and a planned one has to stop it too.
            let least_ms = if command.starts_with("lab") { delay_ms } else { 2 * delay_ms };
            is_as_expected &= reported >= least_ms && range.min_ms >= least_ms;
            let is_forecast = (range.min_ms.saturating_sub(TOLERANCE_MS)
                ..=range.max_ms + TOLERANCE_MS)
                .contains(&client);
            is_as_expected &=
                !is_long_run || (client.abs_diff(reported) <= TOLERANCE_MS && is_forecast);

            cli(&words(undo));
            lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
        }
    }
    report_metric(&table);
    assert!(is_as_expected, "{table}");
    lab.cut_power();
}

#[test]
fn stopping_or_unplugged_ledger_counts_as_down() {
    let test_dir = TestDir::new();
    let lab = start_demo(&test_dir);
    let cli = |args: &[&str]| {
        let output = run_cli(&test_dir, args);
        assert!(output.status.success(), "{output:?}");
    };
    let wait_for_lane = |predicate: &dyn Fn(&RoleLane) -> bool| {
        lab.wait_until("/history", |json| {
            let history = serde_json::from_value::<History>(json.clone());
            history.is_ok_and(|history| {
                history.roles.iter().any(|lane| lane.name == "Ledger" && predicate(lane))
            })
        });
    };
    let (first, _) = wait_for_server(&lab, "");
    cli(&["resource", "fault", "Ledger Server", "Offline", "delay", "3s"]);
    cli(&["group", "move", "Ledger", "--wait"]);
    let (second, _) = wait_for_server(&lab, &first);
    wait_for_lane(&|lane| lane.outages.iter().any(|outage| outage.length(0) >= 3_000));
    cli(&["resource", "fault", "Ledger Server", "--clear"]);

    cli(&["lab", "unplug", &second]);
    let request_count = lab.get("/lab/client")["Requests"].as_array().unwrap().len();
    let (_, client) = wait_for_server(&lab, &second);
    // One request may have been in progress.
    let later = &client["Requests"].as_array().unwrap()[request_count + 1..];
    assert!(later.iter().all(|request| request["Node"] != second.as_str()), "{later:?}");
    assert_eq!((&client["Lost"], &client["Duplicated"]), (&json!(0), &json!(0)));
    wait_for_lane(&|lane| {
        let unreachable = lane.spans.iter().find(|span| span.state == RoleStatus::Unreachable);
        unreachable.is_some_and(|span| lane.outages.iter().any(|outage| outage.from == span.from))
    });
    lab.cut_power();
}

/// The lab kills the server, because it has files open on the disk.
#[test]
fn storage_cut_is_one_incident_and_is_compared_with_its_forecast() {
    let test_dir = TestDir::new();
    let lab = start_demo(&test_dir);
    let cli = |args: &[&str]| {
        let output = run_cli(&test_dir, args);
        assert!(output.status.success(), "{args:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let (owner, _) = wait_for_server(&lab, "");
    let is_at_rest = |copy: &Value| copy["Conditions"]["IsAtRest"] == true;
    lab.wait_until("/simulations/state", is_at_rest);
    let file = test_dir.path().join("forecast.json");
    std::fs::write(&file, cli(&["what-if", "cut", "storage", "of", &owner, "--json"])).unwrap();

    cli(&["lab", "cut", "storage", "of", &owner, "--wait"]);
    wait_for_server(&lab, &owner);
    let history: History = serde_json::from_value(lab.get("/history")).unwrap();
    let of_ledger = history.incidents.iter().filter(|i| i.roles.iter().any(|r| r == "Ledger"));
    let titles: Vec<&str> = of_ledger.map(|incident| incident.title.as_str()).collect();
    let cut = format!("{owner} was cut off from the storage");
    assert!(
        matches!(titles[..], [only] if only.starts_with(&cut)),
        "{}",
        cli(&["events", "--why"])
    );
    let [fault] = history.faults_in_force() else { panic!("{:?}", history.faults) };
    assert_eq!(fault.undo_line(), format!("cluster lab restore storage of {owner}"));

    // Whether the downtime is as forecast depends on the load of the machine.
    let check =
        || run_cli(&test_dir, &["what-if", "--check", &file.display().to_string(), "--json"]);
    let has_held = || {
        let verdict = serde_json::Deserializer::from_slice(&check().stdout).into_iter().next();
        let verdict: Value = verdict.and_then(Result::ok).unwrap_or_default();
        verdict["Kind"] == "Held" || verdict["Kind"] == "TimingDiffered"
    };
    eventually(|| format!("{:?}", check()), has_held);
    lab.cut_power();
}

/// With the default FailoverThreshold, the third failure would leave the ledger failed.
#[test]
fn ledger_survives_a_repeated_cable_test() {
    let test_dir = TestDir::new();
    let lab = start_demo(&test_dir);
    let (mut server, _) = wait_for_server(&lab, "");
    for _ in 0..4 {
        for args in
            [&["lab", "unplug", &server, "--wait"][..], &["lab", "restore", "all", "--wait"]]
        {
            let output = run_cli(&test_dir, args);
            assert!(output.status.success(), "{output:?}");
        }
        (server, _) = wait_for_server(&lab, &server);
    }
    lab.cut_power();
}

#[test]
fn client_notices_entries_that_vanish_or_are_repeated() {
    let test_dir = TestDir::new();
    let lab = start_demo(&test_dir);
    wait_for_server(&lab, "");
    lab.post_and_wait("/groups/Ledger/offline", json!({}));
    let path = test_dir.lab_dir().join("shared/disks/ledger/ledger.jsonl");
    let text = std::fs::read_to_string(&path).unwrap();
    // Entries 0 to 2 go, and entry 3 is repeated.
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    std::fs::write(&path, format!("{}{}", lines[3], lines[3..].concat())).unwrap();
    lab.post_and_wait("/groups/Ledger/online", json!({}));
    lab.wait_until("/lab/client", |client| client["Lost"] == 3 && client["Duplicated"] == 1);
    // It names its role as the cluster does.
    lab.request_ok("PATCH", "/groups/Ledger", json!({ "Name": "Books" }));
    lab.wait_until("/lab/client", |client| client["Group"] == "Books");
    lab.shutdown();
}

#[test]
fn second_demo_leaves_the_port_of_a_role_that_is_away_to_the_first() {
    let test_dir = TestDir::new();
    let start = |name: &str| {
        let folder = test_dir.path().join(name);
        let mut command = Command::new(artifacts::cluster());
        command
            .args(["demo", "--port", "0", "--nodes", "1", "--timing", "real", "--dir"])
            .arg(&folder);
        Lab::start_in(&test_dir, &folder, command)
    };
    let first = start("first");
    wait_for_server(&first, "");
    first.post_and_wait("/groups/Ledger/offline", json!({}));
    let second = start("second");
    let (_, of_second) = wait_for_server(&second, "");
    first.post_and_wait("/groups/Ledger/online", json!({}));
    let acknowledged =
        first.request_ok("GET", "/lab/client", Value::Null)["Acknowledged"].as_u64().unwrap();
    let of_first = first.wait_until("/lab/client", |client| {
        client["Acknowledged"].as_u64() > Some(acknowledged + 20)
    });
    assert_ne!(of_first["Target"].as_str().unwrap(), of_second["Target"].as_str().unwrap());
    assert_eq!((&of_first["Lost"], &of_first["Duplicated"]), (&json!(0), &json!(0)));
    first.shutdown();
    second.shutdown();
}

#[requires(curl)]
#[test]
fn banner_has_one_link_and_without_socket_owners_open_passes_another_in_a_private_file() {
    let test_dir = TestDir::new();
    let (opener, arguments) = (test_dir.path().join("xdg-open"), test_dir.path().join("opened"));
    std::fs::write(
        &opener,
        format!("#!/bin/sh\necho \"$@\" >{0}.new && mv {0}.new {0}\n", arguments.display()),
    )
    .unwrap();
    std::fs::set_permissions(&opener, std::fs::Permissions::from_mode(0o700)).unwrap();
    let mut command = Command::new(artifacts::cluster());
    command
        .args(["demo", "--open", "--port=0", "--dir"])
        .arg(test_dir.lab_dir())
        .env("WOLFDEN_PORTABLE", "1");
    command
        .env("PATH", format!("{}:{}", test_dir.path().display(), std::env::var("PATH").unwrap()));
    let lab = Lab::start(&test_dir, command);

    let banner = lab.startup_output();
    assert_eq!(banner.iter().filter(|line| line.contains("://")).count(), 1, "{banner:#?}");
    assert!(banner.iter().filter(|line| !line.is_empty()).count() <= 7, "{banner:#?}");

    eventually(|| "the browser is started".to_owned(), || arguments.exists());
    let page = std::fs::read_to_string(&arguments).unwrap().trim().to_owned();
    assert_eq!(std::fs::metadata(&page).unwrap().permissions().mode() & 0o077, 0);
    let page = std::fs::read_to_string(page).unwrap();
    let opened =
        page.split_once("url=").and_then(|(_, rest)| rest.split_once('"')).expect("a redirect").0;
    for link in [opened, lab.dashboard_url()] {
        let curl = Command::new("curl")
            .args(["--silent", "--include", "--noproxy", "*", "-HAccept: text/html", link])
            .output();
        let response = String::from_utf8(curl.unwrap().stdout).unwrap();
        assert!(response.contains("set-cookie:"), "{response}");
    }
    lab.shutdown();
}
