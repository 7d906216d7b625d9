//! Golden tests of the report formats. `UPDATE_EXPECT=1` rewrites the expected files; review them
//! afterwards.

use expect_test::{ExpectFile, expect_file};

use wolfden_analysis::report::html::ChartAssets;
use wolfden_analysis::report::{RunnerKind, ScenarioRun, html, junit, scenarios, storms, study};
use wolfden_analysis::study::Summary;
use wolfden_analysis::sweep::{Options, Source};
use wolfden_analysis::validation;
use wolfden_history::NodeStatus::{Down, Frozen, Joining, NoQuorum, Paused, Up};
use wolfden_history::RoleStatus::{Online, Starting, Unavailable};
use wolfden_sim::invariants::Violation;
use wolfden_sim::{Outcome, Settings, scenario};

/// A small scenario with a fault, an event, a refused request, a wrong expectation and a log that
/// differs.
const FAILING_SCENARIO: &str = "# The owner of <Web> & its twin dies; \"another\" node takes \
    over.\n\
    nodes 3 seed 7\n\
    group \"<Web> & Co\" on n1\n\
    resource App in \"<Web> & Co\"\n\
    online \"<Web> & Co\"\n\
    begin\n\
    kill n1\n\
    until \"<Web> & Co\" is Online on n2\n\
    expect refused 5005: move \"<Web> & Co\" to n1 from n2\n\
    expect App Failed\n\
    ---\n\
    +0.000    > kill n1\n\
    +0.000    something else\n";

fn run_scenario(file: &str, text: &str) -> ScenarioRun {
    let (file, text, report) =
        (file.to_owned(), text.to_owned(), scenario::run_with_history(text, &Default::default()));
    let duration = std::time::Duration::from_millis(1_250);
    ScenarioRun { file, text, report, updated: false, runner: RunnerKind::Simulated, duration }
}

/// A failing scenario, a passing one, and one that cannot be parsed.
fn sample_runs() -> Vec<ScenarioRun> {
    let good = "nodes 1\nbegin\nexpect n1 Up\n";
    vec![
        run_scenario("stories/small.scenario", FAILING_SCENARIO),
        run_scenario("good.scenario", good),
        run_scenario("b\u{1}d.scenario", "nodes 1\njump \u{1}\n"),
    ]
}

fn stub_chart_assets() -> ChartAssets {
    ChartAssets { script: "/* draws */".to_owned(), style: "/* colours */\n".to_owned() }
}

fn assert_golden(text: &str, expected: ExpectFile) {
    expected.assert_eq(text);
}

#[test]
fn scenario_reports_match_the_golden_files() {
    let runs = sample_runs();
    let texts: String = runs.iter().map(scenarios::text).collect();
    let verdicts: Vec<_> = runs.iter().map(|p| p.report.verdict).collect();
    assert_golden(&(texts + &scenarios::summary(&verdicts)), expect_file!["goldens/scenarios.txt"]);
    assert_golden(
        &runs.iter().map(scenarios::json).collect::<String>(),
        expect_file!["goldens/scenarios.json"],
    );
    assert_golden(
        &junit::xml(&runs).expect("it is written to memory"),
        expect_file!["goldens/scenarios.xml"],
    );
    assert_golden(
        &html::scenarios_page(&runs[..1], None),
        expect_file!["goldens/report_without_chart.html"],
    );
    assert_golden(
        &html::scenarios_page(&runs[..1], Some(&stub_chart_assets())),
        expect_file!["goldens/report_with_chart.html"],
    );
}

#[test]
fn html_report_escapes_user_text() {
    let plain = html::scenarios_page(&sample_runs(), None);
    assert!(!plain.contains("<script"), "there is no script without chart assets");
    for page in [plain, html::scenarios_page(&sample_runs(), Some(&stub_chart_assets()))] {
        assert!(page.contains("&lt;Web&gt; &amp; Co"), "the name of the group is shown");
        assert!(!page.contains("<Web>") && !page.contains('\u{1}'));
        assert!(!page.contains("http"), "nothing is fetched");
    }
}

#[test]
fn junit_tests_have_distinct_names() {
    let files = ["db/failover.scenario", "web/failover.scenario", "web/failover.scenario"];
    let xml =
        junit::xml(&files.map(|file| run_scenario(file, "nodes 1\nbegin\n"))).expect("in memory");
    for name in ["db/failover", "web/failover", "web/failover (2)"] {
        assert!(xml.contains(&format!("<testcase name={name:?}")), "{xml}");
    }
}

#[test]
fn junit_report_is_well_formed_xml() {
    let xml = junit::xml(&sample_runs()).expect("it is written to memory");
    let mut reader = quick_xml::Reader::from_str(&xml);
    let (mut cases, mut failures, mut errors) = (0, 0, 0);
    loop {
        match reader.read_event().expect("well-formed XML") {
            quick_xml::events::Event::Start(tag) => match tag.name().as_ref() {
                "testcase" => cases += 1,
                "failure" => failures += 1,
                "error" => errors += 1,
                _ => {}
            },
            quick_xml::events::Event::Eof => break,
            _ => {}
        }
    }
    assert_eq!((cases, failures, errors), (3, 1, 1));
    assert!(!xml.contains('\u{1}'));
}

#[test]
fn history_lanes_track_nodes_and_groups() {
    let script = "nodes 3\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\nkill n1\n\
        until settled\nstart n1\n\
        until settled\npause n1\nuntil settled\nfreeze n3\nuntil n3 is Down\nthaw n3\n\
        until settled\n";
    let run = scenario::run_with_history(script, &Default::default())
        .history
        .expect("the scenario reaches `begin`");
    let lane = |node: &str| &run.history.node(node).expect("it has a lane").spans;
    let states = |node: &str| lane(node).iter().map(|span| span.state).collect::<Vec<_>>();
    assert_eq!(states("n1"), [Up, Down, Joining, Up, Paused]);
    assert_eq!(lane("n1")[1].from, run.began);
    // Its lease has ended while it was frozen, and it is no member until it has joined again.
    assert_eq!(states("n3"), [Up, Frozen, NoQuorum, Joining, Up]);
    // It is missed 1.05 s after its last heartbeat, of which it sends four a second. Agreeing on
    // that takes a few ms.
    let frozen = &lane("n3")[1];
    assert!((800..1_070).contains(&(frozen.to - frozen.from)), "{frozen:?}");

    let web = run.history.role("Web").expect("it has a lane");
    let places: Vec<_> =
        web.spans.iter().map(|span| (span.state, span.node.as_deref().unwrap_or("-"))).collect();
    assert_eq!(places, [(Online, "n1"), (Unavailable, "n1"), (Starting, "n2"), (Online, "n2")]);
    assert_eq!(web.spans[1].from, run.began);
    // The fence takes a further fifth of a second.
    assert!((1_000..1_270).contains(&(web.spans[2].from - run.began)), "{web:?}");
    let [outage] = web.outages.as_slice() else { panic!("{web:?}") };
    assert_eq!(outage.to, Some(web.spans[3].from));
    assert_eq!(
        (outage.from, outage.from_node.as_str(), outage.to_node.as_deref()),
        (run.began, "n1", Some("n2"))
    );
}

#[test]
fn scenario_that_never_begins_has_no_history() {
    for text in
        ["", "jump\n", "nodes 1\ngroup Web on n1\nresource App in Web depends [Nobody]\nbegin\n"]
    {
        assert_eq!(scenario::run_with_history(text, &Default::default()).history, None, "{text}");
    }
    let empty = scenario::run_with_history("nodes 1\nbegin\n", &Default::default())
        .history
        .expect("it begins");
    assert_eq!(empty.history.nodes[0].spans[0].state, Up);
}

#[test]
fn storm_reports_match_the_golden_files() {
    let settings = Settings::from_seed(5);
    let violation =
        Violation { invariant: "one_host", message: "'A' runs on n1 and n2".to_owned() };
    let passed = Outcome {
        settings,
        violation: None,
        acknowledged: 13,
        steps: 5_400,
        digest: 255,
        settled_after_ms: 1_600,
    };
    let failed = Outcome { violation: Some(violation), ..passed.clone() };
    let text = storms::settings_text(&settings)
        + &storms::outcome_text(&passed)
        + &storms::outcome_text(&failed);
    assert_golden(&text, expect_file!["goldens/storm.txt"]);
    assert_golden(
        &(storms::json(&passed, None) + &storms::json(&failed, Some("1 a\n2 b\n"))),
        expect_file!["goldens/storm.json"],
    );
    assert_eq!((storms::node_ms(&passed), storms::node_ms(&failed)), (61_600 * settings.nodes, 0));
}

#[test]
fn validation_page_has_its_verdict_in_the_title_and_the_style_of_a_study() {
    let source = Source::from_scenario("nodes 1\nbegin\n", None).expect("a scenario");
    let mut report =
        validation::validate(&|| source.world(1), None, Options::default(), &mut |_, _| {})
            .expect("a report");
    report.outcome = validation::Outcome::Failed;
    let page = html::validation_page(&report);
    assert!(page.contains(": Failed</h1>"), "{page}");
    assert!(page.contains(&format!("<p>{}</p>", validation::SCOPE)), "{page}");

    let study_page = study::page(&Summary::new(&[]));
    assert_eq!(page.split("style>").nth(1), study_page.split("style>").nth(1));
}
