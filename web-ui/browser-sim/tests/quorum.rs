//! The requests of the quorum pages.

use serde_json::{Value as Json, json};
use wolfden_api::reservation::logged;
use wolfden_browser_sim::session::Session;

use super::send_request;

fn notice(at: u64, node: &str, step: &str) -> Json {
    match step {
        "Hosted" => {
            json!({ "At": at, "Subject": { "Kind": "Node", "Name": node }, "Text": "", "Why": [], "Step": step })
        }
        _ => json!({ "At": at, "Node": node, "Text": "", "Why": [], "Step": step }),
    }
}

fn killed(at: u64, node: &str) -> Json {
    let (subject, change) =
        (json!({ "Kind": "Node", "Name": node }), json!({ "What": "Process", "To": "stopped" }));
    json!({ "At": at, "Node": "lab", "Subject": subject, "Text": "", "Why": [], "Change": change })
}

fn arbitrations(notices: &[Json], events: &Json, now: u64) -> Vec<Json> {
    let request = json!({ "Quorum": { "Arbitrations": { "notices": notices, "events": events, "now": now } } });
    let response = send_request(&mut None, &request);
    response.as_array().unwrap_or_else(|| panic!("{response}")).clone()
}

/// n1 hosts the witness from 1 s on. n2 challenges at 61 s, and wins 400 ms later.
fn takeover_with(more: &[Json]) -> Json {
    let takeover = [
        notice(1_000, "n1", "Hosted"),
        notice(61_000, "n2", "Challenge"),
        notice(61_400, "n2", "Won"),
    ];
    let mut found = arbitrations(&[&takeover, more].concat(), &json!([]), 100_000);
    assert_eq!(found.len(), 1, "{found:?}");
    found.remove(0)
}

#[test]
fn time_without_an_owner_runs_from_the_death_to_the_win() {
    let found = takeover_with(&[killed(60_000, "n1")]);
    assert_eq!(found["Title"], "n2 won the quorum device");
    assert_eq!(found["Text"], "The device had no owner for 1.40 s and never had two owners.");
}

#[test]
fn owner_that_reports_nothing_is_unknown_and_no_second_owner() {
    let found = takeover_with(&[]);
    assert!(found["Text"].as_str().is_some_and(|text| text.contains("not known")), "{found}");
    assert_eq!(found["Sequence"]["Lanes"][0]["Spans"][0]["State"], "Unknown", "{found}");
}

#[test]
fn owner_that_gives_up_after_the_win_overlaps() {
    let found = takeover_with(&[notice(61_650, "n1", "Ended")]);
    assert!(
        found["Text"].as_str().is_some_and(|text| text.starts_with("For 0.25 s two nodes")),
        "{found}"
    );
}

#[test]
fn challenges_after_a_win_or_a_long_pause_are_new_arbitrations() {
    let steps =
        [(0, "Challenge"), (400, "Lost"), (2_000, "Challenge"), (2_400, "Won"), (5_000, "Ended")];
    let later = [(6_000, "Challenge"), (6_400, "Lost"), (30_000, "Challenge")];
    let notices: Vec<Json> =
        steps.iter().chain(&later).map(|(at, step)| notice(*at, "n1", step)).collect();
    let titles: Vec<Json> =
        arbitrations(&notices, &json!([]), 30_100).iter().map(|one| one["Title"].clone()).collect();
    let expected = [
        "n1 won the quorum device",
        "No challenger won the quorum device",
        "Arbitrate has not returned on n1",
    ];
    assert_eq!(titles, expected);
}

#[test]
fn arbitration_shows_nothing_of_an_earlier_witness() {
    let of = |disk: &str, mut notice: Json| {
        notice["Subject"] = json!({ "Kind": "Resource", "Name": disk });
        notice
    };
    let model = |at: u64, to: &str| json!({ "At": at, "Text": "", "Why": [], "Change": { "What": "Model", "To": to } });
    let arbitration = |disk, at, node| {
        [of(disk, notice(at, node, "Challenge")), of(disk, notice(at + 10, node, "Won"))]
    };
    let between = [of("Old", notice(5_000, "n1", "Ended")), killed(60_000, "n1")];
    let models =
        |disk| [model(5_000, "NodeMajority"), of(disk, model(199_000, "NodeAndDiskMajority"))];

    for (disk, models) in [("New", &models("New")[..]), ("New", &[]), ("Old", &models("Old"))] {
        let notices =
            [&arbitration("Old", 1_000, "n1"), &between, models, &arbitration(disk, 200_000, "n2")];
        let [_, found] = &arbitrations(&notices.concat(), &json!([]), 300_000)[..] else {
            panic!("there are two arbitrations")
        };
        let steps = found["Sequence"]["Steps"].as_array().expect("it has steps");
        let times: Vec<&Json> = steps.iter().map(|step| &step["At"]).collect();
        assert_eq!(times, [200_000, 200_010], "{found}");
    }
}

#[test]
fn challenge_during_online_is_the_arbitration() {
    let said = |at: u64, text: &str| json!({ "At": at, "Node": "n2", "Text": text, "Why": [], "Step": "Said" });
    let notices = [
        notice(1_000, "n1", "Hosted"),
        killed(60_000, "n1"),
        said(61_200, &format!("{} n1 holds the reservation", logged::FOUND_HOLDER)),
        said(62_500, &format!("{} n1 is broken", logged::PREEMPTED)),
        notice(64_000, "n2", "Challenge"),
        notice(64_010, "n2", "Won"),
        notice(64_020, "n2", "Hosted"),
    ];
    let [found] = &arbitrations(&notices, &json!([]), 100_000)[..] else {
        panic!("it is one arbitration")
    };
    assert_eq!(found["Title"], "n2 won the quorum device");
    assert_eq!(found["Text"], "The device had no owner for 2.50 s and never had two owners.");
    let sequence = &found["Sequence"];
    assert_eq!(
        sequence["Lanes"][1]["Spans"][0],
        json!({ "From": 61_200, "To": 62_500, "State": "Waiting" })
    );
    assert_eq!(sequence["Device"][0]["Text"], "reserved by n2");
    let steps = sequence["Steps"].as_array().expect("it has steps");
    assert_eq!(
        steps.last().map(|step| &step["Text"]),
        Some(&json!("hosts the witness from now on"))
    );
}

fn open(text: &str) -> Option<Session> {
    let mut session = None;
    let opened = send_request(&mut session, &json!({ "Open": { "text": text } }));
    assert!(opened["error"].is_null(), "{opened}");
    session
}

#[test]
fn validation_goes_on_by_one_fault_at_a_time() {
    let mut session =
        open("nodes 3\ngroup Web on n1\nresource App in Web possible n1\nonline Web\nbegin\n");
    send_request(&mut session, &json!({ "Quorum": { "Validate": { "status": null } } }));
    // Each of three nodes is killed, frozen and unplugged, and each of three links is cut. That is
    // repeated with the advised witness, which adds three storage paths and its own failure.
    let total = 12 + 16;
    let mut step = Json::Null;
    for done in 1..=total {
        assert!(step["Report"].is_null(), "{step}");
        step = send_request(&mut session, &json!({ "Quorum": "Continue" }));
        assert_eq!((&step["Done"], &step["Total"]), (&json!(done), &json!(total)));
    }
    assert_eq!(step["Report"]["Outcome"], "Failed");
    assert!(
        step["Html"].as_str().is_some_and(|page| page.contains("kill n1: no node makes")),
        "{step}"
    );
}

#[test]
fn invalid_value_of_a_study_is_named() {
    let mut session = open("nodes 3\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\n");
    for (field, value) in [
        ("From", json!(2)),
        ("To", json!(121)),
        ("MeanDropoutS", json!(0)),
        ("Subject", json!("n9")),
        ("Property", json!("X")),
    ] {
        let response = send_request(
            &mut session,
            &json!({ "Quorum": { "StudyHeartbeats": { "plan": { field: value } } } }),
        );
        assert_eq!(response["Field"], field, "{response}");
    }
}

#[test]
fn scenario_is_studied_as_on_the_command_line() {
    let text = "nodes 3\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\nkill n1\n\
        until settled\n";
    let send = |request: Json| send_request(&mut None, &json!({ "Quorum": request }));
    let begin = |vary: &str, runs: u64| {
        send(json!({ "StudyScenario": { "text": text, "vary": [vary], "runs": runs } }))
    };
    for (vary, runs, field) in
        [("Nothing=1", 1, "Vary"), ("4", 1, "Vary"), ("SameSubnetThreshold=4", 0, "Runs")]
    {
        assert_eq!(begin(vary, runs)["Field"], field);
    }
    begin("SameSubnetThreshold=4,40", 1);
    for done in 1..=2 {
        assert_eq!(send(json!("Continue")), json!({ "Done": done, "Total": 2, "Points": 2 }));
    }
    let results = send(json!({ "Results": { "limits": {}, "width": 400 } }));
    let seconds =
        |row: usize| results["Table"][row][3].as_str()?.strip_suffix(" s")?.parse::<f64>().ok();
    // 36 more heartbeats of 250 ms. Grace and elections grow with them, by less than a third.
    assert!(
        seconds(2)
            .zip(seconds(1))
            .is_some_and(|(long, short)| (8.5..12.0).contains(&(long - short))),
        "{results}"
    );
    assert!(
        results["Plots"][0].as_str().is_some_and(|svg| svg.contains("Outage of Web")),
        "{results}"
    );
}

#[test]
fn challenger_shows_the_heartbeats_that_it_has_missed() {
    let event = |at: u64, kind: &str| json!({ "AtMs": at, "Node": "n2", "Kind": kind, "Text": "n1", "Details": [] });
    let missed = (1..=4).map(|count| event(60_000 + count * 250, "MissedHeartbeat"));
    let events: Vec<Json> = [event(60_000, "Heartbeat")].into_iter().chain(missed).collect();
    // No notice tells of a cut link, so the diagram begins with the last heartbeat.
    let notices = [
        notice(1_000, "n1", "Hosted"),
        notice(61_000, "n2", "Challenge"),
        notice(61_400, "n2", "Lost"),
    ];
    let found = arbitrations(&notices, &json!(events), 100_000).remove(0);
    assert_eq!(found["Title"], "n1 kept the quorum device");
    assert_eq!(
        found["Sequence"]["Lanes"][1]["Heartbeats"].as_array().map(Vec::len),
        Some(5),
        "{found}"
    );
    assert_eq!(
        found["Sequence"]["Steps"][0]["Details"],
        json!(["It has missed 4 heartbeats of n1."])
    );
}

#[test]
fn owner_that_defends_keeps_the_device_throughout() {
    let mut defence = notice(61_000, "n1", "Challenge");
    defence["IsDefence"] = json!(true);
    let notices = [
        notice(1_000, "n1", "Hosted"),
        notice(60_900, "n2", "Challenge"),
        defence,
        notice(61_010, "n1", "Won"),
        notice(61_400, "n2", "Lost"),
    ];
    let found = arbitrations(&notices, &json!([]), 100_000).remove(0);
    assert_eq!(found["Title"], "n1 kept the quorum device");
    assert_eq!(found["Text"], "The device had one owner throughout.");
}
