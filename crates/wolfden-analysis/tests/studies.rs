//! Outages, and studies of scenarios.

use clusreg::VecSet;
use wolfden_analysis::report;
use wolfden_analysis::study::parameters::Parameter;
use wolfden_analysis::study::statistics::{self, Estimate};
use wolfden_analysis::study::template::Template;
use wolfden_analysis::study::{Row, Seeds, Study, StudyError, Summary};
use wolfden_sim::fault::Fault;
use wolfden_sim::scenario;

/// Web runs on n1 and Db on n2. A node is missed after a second.
const SETUP: &str = "nodes 3\ngroup Web on n1\nresource App in Web\ngroup Db on n2\n\
    resource Sql in Db\nonline Web\nonline Db\n";
const FAILOVER: &str = "begin\nkill n1\nuntil settled\n";

fn study(text: &str, vary: &[&str], count: u64) -> Result<Study, StudyError> {
    let parameters: Vec<Parameter> =
        vary.iter().map(|text| text.parse()).collect::<Result<_, _>>()?;
    Study::of_lines(&[Template::of_scenario(text)], &[], &parameters, Seeds { first: 1, count })
}

fn rows(text: &str, vary: &[&str], count: u64) -> Vec<Row> {
    let study = study(text, vary, count).expect("a study");
    (0..study.total()).map(|run| study.run(run).0).collect()
}

/// The mean outage of Web at each combination of values, in seconds.
fn outages_s(text: &str, vary: &[&str]) -> Vec<f64> {
    let summary = Summary::new(&rows(text, vary, 4));
    assert!(
        summary.points.iter().all(|point| point.failed_runs == 0),
        "{}",
        report::study::table(&summary)
    );
    let web =
        summary.points.iter().flat_map(|point| &point.groups).filter(|group| group.name == "Web");
    web.map(|group| group.mean_s.expect("it recovers").value).collect()
}

#[test]
fn outage_is_what_ran_nowhere_whatever_the_state_says() {
    // Nobody has missed n1 yet.
    let early = "begin\nkill n1\nafter 500ms\nexpect Web Online on n1\n\
        expect outage of Web above 499ms\n\
        expect outage of Web below 501ms\nuntil settled\nexpect outage of Db 0s\n";
    assert_eq!(scenario::run(&format!("{SETUP}{early}")).failures, []);
    let unattended =
        "begin\nkill n1 n2 n3\nafter 1h\nexpect outage of Db above 3599s\nexpect outage of Db 0s\n";
    let failures = scenario::run(&format!("{SETUP}{unattended}")).failures;
    assert!(
        failures.len() == 1 && failures[0].text.contains("0s: it was unavailable for 3"),
        "{failures:?}"
    );
    // A resource is not online before it says so, and outages add up.
    let moves = "App takes 7s online\nbegin\nmove Web to n2\nuntil settled\nmove Web to n3\n\
        until settled\n\
        expect outage of Web above 14s\nexpect outage of Web below 14200ms\n";
    assert_eq!(scenario::run(&format!("{SETUP}{moves}")).failures, []);
}

#[test]
fn seeds_spread_a_fault_over_the_heartbeat_interval() {
    let text = format!("timing real\n{SETUP}{FAILOVER}");
    let outages: VecSet<u64> =
        rows(&text, &[], 30).iter().filter_map(|row| row.groups[1].outage_ms).collect();
    // Heartbeats come every second.
    assert!(outages.len() > 20 && outages[outages.len() - 1] - outages[0] > 500, "{outages:?}");
    let log =
        |seed: u64| scenario::run(&text.replace("nodes 3", &format!("nodes 3 seed {seed}"))).log;
    assert_eq!(
        study(&text, &[], 7).expect("a study").run(6).1,
        log(7),
        "a study plays a seed as a scenario does"
    );
}

#[test]
fn every_kind_of_parameter_takes_effect() {
    let plain = format!("{SETUP}{FAILOVER}");
    let witness = |device: &str| {
        let setup = SETUP.replace("nodes 3", "nodes 2");
        format!("{setup}{device} W\nquorum node and {device} W\n{FAILOVER}")
    };
    // The least by which the second value must lengthen the outage, in seconds.
    for (text, vary, longer_s) in [
        (plain.clone(), "SameSubnetThreshold=4,24", 4.5),
        (format!("{SETUP}App takes ${{start}} online\n{FAILOVER}"), "start=1..9s:8", 7.5),
        (format!("# ${{SameSubnetThreshold}}\n{plain}"), "SameSubnetThreshold=4,24", 4.5),
        (witness("share"), "delay W=2s,12s", 9.0),
        (
            witness("disk").replace("W\nquorum", "W interval 9s # comment\nquorum"),
            "interval W=1s,4s",
            6.0,
        ),
        (format!("{SETUP}begin\nfail App\nafter 12s\n"), "RestartDelay of App=500,8500", 7.5),
    ] {
        let outages = outages_s(&text, &[vary]);
        assert!(
            (longer_s..longer_s + 4.0).contains(&(outages[1] - outages[0])),
            "{vary}: {outages:?}"
        );
    }
}

#[test]
fn links_between_sites_can_be_varied() {
    let sites = "set CrossSiteDelay 250 CrossSiteThreshold 10\nsite A n1 n2\nsite B n3\n";
    // A move to the other site needs at least one message across, and one back.
    let moved = format!(
        "{SETUP}{sites}link B A latency 1ms loss 0%\nbegin\nmove Web to n3\nuntil settled\n"
    );
    let outages = outages_s(&moved, &["latency A B=0ms,100ms", "jitter A B=0ms"]);
    assert!(outages[1] - outages[0] > 0.05, "{outages:?}");

    let lossy = format!("{SETUP}{sites}set QuarantineThreshold 0\nbegin\nafter 1min\n");
    let summary = Summary::new(&rows(&lossy, &["loss A B=0%,90%"], 2));
    let rates: Vec<_> = summary.points.iter().map(|point| point.false_removals_per_day).collect();
    assert!(rates[0].is_none() && rates[1].is_some_and(|rate| rate.value > 0.0), "{rates:?}");
    let page = report::study::page(&summary);
    assert!(page.contains("<th>false removals") && page.contains("False removals a day"), "{page}");
}

/// Two nodes at two sites, with Windows' timing. `{}` stands for further lines of the setup.
const STRETCHED: &str = "nodes 2 timing real\nsite A n1\nsite B n2\n{}\ngroup G on n1\nresource R in G\nonline G\nbegin\n";

#[test]
fn outage_follows_the_configuration() {
    let added = "cluster resource create New --group Web --type \"Generic Application\" --property \
        RestartAction=0\ncluster resource depend New [App]\ncluster resource online New --wait";
    for lines in [
        "cluster resource fail New --wait\nafter 60s\nexpect outage of Web above 50s",
        "cluster resource depend New \"\"\noffline App\nuntil settled\ncluster resource delete App\n\
         after 1min\nexpect outage of Web below 100ms",
    ] {
        assert_eq!(scenario::run(&format!("{SETUP}begin\n{added}\n{lines}\n")).failures, []);
    }
}

#[test]
fn wait_for_online_ends_only_when_the_role_runs() {
    for fault in ["kill n1", "freeze n1", "kill n1 n2 n3\nafter 1min\nstart n2 n3"] {
        let lines =
            "until Web is Online\nexpect not Web Online on n1\nexpect outage of Web above 500ms";
        assert_eq!(
            scenario::run(&format!("{SETUP}begin\n{fault}\n{lines}\n")).failures,
            [],
            "{fault}"
        );
    }
}

#[test]
fn false_removal_counts_even_if_it_costs_quorum() {
    let setup = "dynamic quorum off\nset CrossSiteThreshold 10\nlink A B loss 40%";
    let study =
        study(&(STRETCHED.replace("{}", setup) + "after 15min\n"), &[], 1).expect("a study");
    let (row, log) = study.run(0);
    // Both nodes may log one break-up.
    let logged = log.iter().filter(|line| line.contains(" 1135 ")).count() as u64;
    assert!(
        logged > 0 && (logged.div_ceil(2)..=logged).contains(&row.false_removals),
        "{logged} {row:?}"
    );
}

#[test]
fn role_that_returns_late_over_a_lossy_link_has_recovered() {
    let setup = "share Q at site C\nquorum node and share Q\nlink B C latency 100ms loss 30%";
    let text = STRETCHED.replace("{}", setup) + "kill n1\nafter 1s\n";
    let outages: Vec<_> = rows(&text, &[], 9).iter().map(|row| row.groups[0].outage_ms).collect();
    assert!(outages.iter().all(Option::is_some), "{outages:?}");
    assert!(outages.iter().any(|ms| *ms > Some(180_000)), "{outages:?}");
}

#[test]
fn phases_add_up_and_only_two_of_them_grow_with_the_distance_to_the_witness() {
    let setup = "share Q at site C\nquorum node and share Q\nlink B C latency 1ms";
    let text = STRETCHED.replace("{}", setup) + "R takes 3s online\nkill n1\nuntil settled\n";
    let all = rows(&text, &["latency B C=1ms,250ms"], 1);
    let [near, far] = [&all[0], &all[1]].map(|row| {
        let phases = row.groups[0].phases.expect("they are measured");
        assert_eq!(Some(phases.to_array().iter().sum()), row.groups[0].outage_ms);
        // CrossSiteDelay is one second, and CrossSiteThreshold is 20.
        assert!((18_000..=21_000).contains(&phases.detection_ms), "{phases:?}");
        assert!((3_000..3_200).contains(&phases.starting_ms), "{phases:?}");
        phases
    });
    // Arbitrate needs few round trips of 500 ms.
    assert!(
        near.arbitration_ms > 0 && far.arbitration_ms <= near.arbitration_ms + 3 * 500,
        "{near:?} {far:?}"
    );
    assert!(far.protocol_ms > near.protocol_ms + 10 * 500, "{near:?} {far:?}");
}

#[test]
fn packet_loss_starts_at_begin() {
    let text = SETUP.replace("nodes 3\n", "nodes 3\nsite A n1\nsite B n2 n3\nlink A B loss 99%\n")
        + "begin\nafter 3min\n";
    for row in rows(&text, &[], 3) {
        assert!(row.failure.is_none() && row.false_removals > 0, "{row:?}");
    }
}

#[test]
fn downtime_that_was_never_seen_is_not_called_impossible() {
    let summary = Summary::new(&rows(&format!("{SETUP}begin\nafter 1s\n"), &[], 3));
    assert_eq!(summary.points[0].groups[0].mean_s.expect("it recovers").interval, None);
    assert!(report::study::table(&summary).contains("none seen in 3 run(s)"));
}

#[test]
fn removal_of_a_dead_or_cut_off_node_is_not_false() {
    let removals = |lines: &str| {
        rows(&format!("{SETUP}begin\n{lines}\nuntil settled\n"), &[], 1)[0].false_removals
    };
    assert_eq!(removals("kill n3\nuntil settled\nstart n3"), 0);
    for nodes in ["n1", "n1 n2"] {
        assert_eq!(
            removals(&format!("freeze {nodes}\nafter 30s\nthaw {nodes}\nafter 30s")),
            0,
            "{nodes}"
        );
    }
    assert_eq!(
        removals(
            "partition n1 n2 | n3\nafter 5s\nheal\nuntil settled\nkill n1\nuntil settled\nstart n1"
        ),
        0
    );
}

#[test]
fn forced_quorum_beside_a_running_cluster_has_two_owners() {
    let text = format!(
        "{SETUP}begin\npartition n1 n2 | n3\nuntil settled\nkill n3\nforce n3\nafter 2min\n"
    );
    let rows = rows(&text, &[], 1);
    assert!(rows[0].two_owners_ms > 1_000, "{rows:?}");
    assert_eq!(Summary::new(&rows).points[0].two_owners_runs, 1);
}

#[test]
fn failed_lines_and_endless_outages_are_reported() {
    let text = format!("{SETUP}begin\nkill ${{nodes}}\nafter 10s\nexpect Web Online\n");
    let summary = Summary::new(&rows(&text, &["nodes=n1,n1 n2"], 3));
    let counts = |index: usize| {
        (summary.points[index].failed_runs, summary.points[index].groups[1].never_recovered_runs)
    };
    assert_eq!([counts(0), counts(1)], [(0, 0), (3, 3)]);
    let table = report::study::table(&summary);
    assert!(
        table.contains("never recovers in 3") && table.contains("Failed run: expect Web Online"),
        "{table}"
    );
}

#[test]
fn outage_without_recovery_has_no_seconds_and_is_plotted_on_top() {
    // The successful failover takes longer than the runs that lose quorum.
    let text = format!("{SETUP}App takes 60s online\nbegin\nkill ${{nodes}}\nuntil settled\n");
    let mut rows = rows(&text, &["nodes=n1,n1 n2"], 3);
    let summary = Summary::new(&rows);
    assert_eq!(
        report::study::cells(&summary)[4][2..6],
        ["Web", "never", "never", "never recovers in 3 run(s)"]
    );
    let json = serde_json::to_value(&summary.points[1].groups[1]).expect("JSON");
    assert!(["MeanS", "MedianS", "MaxS"].iter().all(|key| json[key].is_null()), "{json}");

    let plot =
        |summary: &Summary| report::study::plots(summary, report::study::PLOT_WIDTH).remove(1);
    let svg = plot(&summary);
    let depths: Vec<f64> =
        svg.split("cy=\"").filter_map(|rest| rest.split('"').next()?.parse().ok()).collect();
    assert!(depths[1] < depths[0] && svg.contains(">never<"), "{svg}");

    // One such run among three leaves a median, but no mean.
    rows[0].groups[1].outage_ms = None;
    let summary = Summary::new(&rows);
    let cells = &report::study::cells(&summary)[2];
    assert!(cells[3].ends_with(" s") && cells[4..6] == ["never", "never recovers in 1 run(s)"]);
    let svg = plot(&summary);
    assert!(svg.contains("in some runs") && !svg.contains("inf") && !svg.contains("NaN"), "{svg}");
}

#[test]
fn outage_in_progress_at_the_end_of_a_run_is_measured_in_full() {
    let outage_ms = |text: &str| rows(&format!("{SETUP}{text}"), &[], 1)[0].groups[1].outage_ms;
    assert!(outage_ms(FAILOVER).is_some());
    assert_eq!(outage_ms("begin\nkill n1\nafter 100ms\n"), outage_ms(FAILOVER));

    let retry = "set RestartAction 1 RestartThreshold 0 RestartPeriod 60000 RetryPeriodOnFailure \
        60000 of App\nbegin\n";
    let retried = outage_ms(&format!("{retry}fail App\nuntil settled\n"));
    assert!(retried.is_some_and(|ms| (60_000..62_000).contains(&ms)), "{retried:?}");
    let broken = Fault::FailPermanently("App".to_owned());
    assert_eq!(outage_ms(&format!("{retry}{broken}\nuntil settled\n")), None);
}

#[test]
fn page_has_a_plot_for_each_group_and_escapes_names() {
    let text = format!("{SETUP}{FAILOVER}").replace("Db", "<Db>");
    let summary =
        Summary::new(&rows(&text, &["SameSubnetThreshold=4,8,16", "SameSubnetDelay=250,500"], 2));
    let page = report::study::page(&summary);
    assert!(
        page.contains("Outage by SameSubnetThreshold and SameSubnetDelay")
            && !page.contains("<Db>"),
        "{page}"
    );
    assert!(!page.contains("removals"), "no packets are lost: {page}");
    // Two groups, each with a line for each delay.
    assert_eq!((page.matches("<svg").count(), page.matches("<polyline").count()), (2, 4));
    assert!(!page.contains("NaN") && !page.contains("inf,"), "{page}");
}

#[test]
fn values_are_lists_and_ranges() {
    let values = |text: &str| text.parse::<Parameter>().map(|parameter| parameter.values.join(" "));
    assert_eq!(values("loss A B=0..30%:10").as_deref(), Ok("0% 10% 20% 30%"));
    assert_eq!(values("x=0.1..0.3:0.1, 7, 1..3,2").as_deref(), Ok("0.1 0.2 0.3 7 1 2 3"));
    for text in ["x", "x=", "x=1,,2", "x=3..1", "x=1..3:0", "x=1s..3ms", "x=a..b"] {
        assert_eq!(values(text), Err(StudyError::InvalidValues), "{text}");
    }
    assert_eq!(values("x=1..99999999999"), Err(StudyError::TooManyPoints));
}

#[test]
fn bad_parameters_are_refused_with_the_reason() {
    let text = format!("{SETUP}{FAILOVER}");
    for (vary, part) in [
        (&["Treshold=1,2"][..], "'Treshold' is not a parameter. You can vary a cluster property"),
        (&["Colour of Web=1"], "There is no common property 'Colour'"),
        (&["Priority of Nobody=1"], "'Nobody'"),
        (&["SameSubnetThreshold=4,9999"], "with SameSubnetThreshold=9999: "),
        (&["delay W=1s"], "with the line 'share W'"),
        (&["loss A B=1%"], "with the line 'site A'"),
        (&["SameSubnetDelay=250", "samesubnetdelay=500"], "varied twice"),
        (
            &["SameSubnetDelay=250..300", "SameSubnetThreshold=4..40"],
            "limited to 1000 combinations",
        ),
    ] {
        let error = study(&text, vary, 1).expect_err("the study is refused").to_string();
        assert!(error.contains(part), "{vary:?}: {error}");
    }
    let error = study(&format!("{SETUP}begin\njump\n"), &["SameSubnetDelay=250"], 1)
        .expect_err("no such verb");
    assert!(error.to_string().contains("line 9, column 1: "), "{error}");
}

#[test]
fn intervals_agree_with_the_tables() {
    let check = |estimate: Estimate, expected: [f64; 3]| {
        let (low, high) = estimate.interval.expect("an interval");
        let is_close =
            [estimate.value, low, high].iter().zip(expected).all(|(a, b)| (a - b).abs() < 0.002);
        assert!(is_close, "{estimate:?} is not {expected:?}");
    };
    // Standard errors of 1/sqrt(3) and 1; t is 4.303 with 2 degrees of freedom, and 2.201 with 11.
    check(statistics::mean(&[9.0, 10.0, 11.0]), [10.0, 7.516, 12.484]);
    check(
        statistics::mean(&[10.0 - 11_f64.sqrt(), 10.0 + 11_f64.sqrt()].repeat(6)),
        [10.0, 7.799, 12.201],
    );
    check(
        statistics::share(0.5, &[(-9.0, 100.0), (-10.0, 100.0), (-11.0, 100.0)]),
        [0.4, 0.375, 0.425],
    );
    check(statistics::rate(&[(0.0, 1.0), (0.0, 1.0)]), [0.0, 0.0, 1.921]);
    assert_eq!(statistics::mean(&[3.0]), Estimate { value: 3.0, interval: None });
    let values: Vec<f64> = (1..=200).map(f64::from).collect();
    assert_eq!([0.5, 0.99].map(|share| statistics::percentile(&values, share)), [100.0, 198.0]);
}

#[test]
fn placeholders_are_filled_in_steps_and_in_the_scenario() {
    let lines = ["offline Web", "after ${gap}", "online Web"].map(str::to_owned);
    let run = |setup: &str, vary: &str| {
        let cluster = Template::of_scenario(&format!("{SETUP}{setup}\nbegin\n"));
        let parameter = vary.parse().expect("a parameter");
        let study = Study::of_lines(&[cluster], &lines, &[parameter], Seeds { first: 1, count: 1 });
        study.expect("a study").run(0).0
    };
    let rows = [run("", "gap=3s"), run("", "gap=5s"), run("App takes ${gap} online", "gap=5s")];
    assert_ne!(rows[0].study, rows[1].study, "their shards must not be merged");
    let seconds = rows.map(|row| row.groups[1].outage_ms.map(|ms| (ms + 500) / 1_000));
    assert_eq!(seconds, [3, 5, 10].map(Some));
}
