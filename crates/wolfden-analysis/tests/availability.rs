//! The availability of each quorum model under random failures.

use wolfden_analysis::report;
use wolfden_analysis::study::availability::{Plan, Rate};
use wolfden_analysis::study::template::Template;
use wolfden_analysis::study::{Row, Seeds, Study, StudyError, Summary};
use wolfden_api::Millis;
use wolfden_engine::quorum::Model;
use wolfden_engine::state::properties::{Profile, Timing};

const NEVER: Rate = Rate { mtbf_s: 0, mttr_s: 0 };
/// Each node is up 75 % of the time.
const PLAN: Plan = Plan {
    duration: Millis(120 * 60_000),
    node: Rate { mtbf_s: 1_800, mttr_s: 600 },
    link: NEVER,
    witness: NEVER,
    site: NEVER,
    skips_quiet_time: true,
};

fn rows(study: &Study) -> Vec<Row> {
    (0..study.total()).map(|run| study.run(run).0).collect()
}

fn model_rows(plan: Plan, nodes: &[u32], model: Model, count: u64) -> Vec<Row> {
    let clusters: Vec<Template> = nodes.iter().map(|count| cluster(*count, model)).collect();
    rows(&Study::of_availability(&clusters, plan, &[], Seeds { first: 1, count }).expect("a study"))
}

fn cluster(nodes: u32, model: Model) -> Template {
    Template::of_model(nodes, model, Profile { windows: None, timing: Some(Timing::Lab) })
}

/// `expected`: the availability in per cent of 2, 3, 4 and 5 nodes under [`PLAN`] if failovers take
/// no time. With static votes it is the binomial probability of a majority, with a disk alone 1 -
/// 0.25^n. The others were calculated by a program that shares nothing with Wolfden, from the rules
/// of reference 07.5, by Gaussian elimination.
fn check_column(has_static_votes: bool, model: Model, expected: [f64; 4]) {
    let clusters = [2, 3, 4, 5].map(|nodes| Template { has_static_votes, ..cluster(nodes, model) });
    let study = Study::of_availability(&clusters, PLAN, &[], Seeds { first: 1, count: 8 })
        .expect("a study");
    let table = report::study::table(&Summary::new(&rows(&study)));
    assert_eq!(table.lines().filter(|line| line.contains(model.name())).count(), 4, "{table}");
    for (line, expected) in table.lines().skip(1).zip(expected) {
        let numbers: Vec<f64> =
            line.split([' ', '(', ')']).filter_map(|word| word.parse().ok()).collect();
        let [_nodes, _runs, downtime, _low, _high, without_quorum, availability] = numbers[..]
        else {
            panic!("{table}")
        };
        let percent = |minutes: f64| 100.0 - minutes / 5_256.0;
        assert!((percent(without_quorum) - expected).abs() < 0.011, "exactly {expected}:\n{table}");
        assert!((percent(downtime) - availability).abs() < 0.011, "{table}");
        // Failovers add a few seconds whenever the group's node dies, which is every 1800 s.
        assert!((-0.02..0.5).contains(&(expected - percent(downtime))), "{table}");
    }
}

#[test]
fn availability_of_a_static_majority() {
    check_column(true, Model::NodeMajority, [56.25, 84.38, 73.83, 89.65]);
}

#[test]
fn availability_of_a_dynamic_majority() {
    check_column(false, Model::NodeMajority, [75.00, 85.55, 93.14, 97.15]);
}

#[test]
fn availability_with_a_share() {
    check_column(false, Model::NodeAndFileShareMajority, [89.06, 95.85, 98.58, 99.55]);
}

#[test]
fn availability_with_a_disk() {
    check_column(false, Model::NodeAndDiskMajority, [93.75, 97.77, 99.26, 99.77]);
}

#[test]
fn availability_of_a_disk_alone() {
    check_column(false, Model::DiskOnly, [93.75, 98.44, 99.61, 99.90]);
}

#[test]
fn no_group_is_online_while_no_node_runs() {
    let plan = Plan { node: Rate { mtbf_s: 600, mttr_s: 1_800 }, ..PLAN };
    let rows = model_rows(plan, &[1], Model::NodeMajority, 30);
    // Without the calculated value, the estimate comes from the runs alone.
    let rows: Vec<Row> =
        rows.into_iter().map(|row| Row { exact_availability: None, ..row }).collect();
    let (low, high) = interval(&rows);
    assert!(low < 0.25 && 0.25 < high && high < 0.4, "{low} to {high}");
}

/// The 95 % interval of the first group's availability.
fn interval(rows: &[Row]) -> (f64, f64) {
    Summary::new(rows).points[0].groups[0]
        .availability
        .and_then(|share| share.interval)
        .expect("an interval")
}

#[test]
fn intervals_contain_the_known_answer_in_95_of_100_studies() {
    let text =
        "nodes 1\ngroup Db on n1\nresource Sql in Db\nSql takes 30s online\nonline Db\nbegin\n";
    // Db is available if the node is up, and has been for 30 s.
    let answer = 0.75 * (-30.0_f64 / 1_800.0).exp();
    let rows = rows(
        &Study::of_availability(
            &[Template::of_scenario(text)],
            PLAN,
            &[],
            Seeds { first: 1, count: 200 * 6 },
        )
        .expect("a study"),
    );
    let covered =
        rows.chunks(6).map(interval).filter(|(low, high)| (low..=high).contains(&&answer)).count();
    println!("{covered} of 200 intervals contain the answer");
    // The count is binomial, with a mean of 190 and a standard deviation of 3.
    assert!((181..=198).contains(&covered), "{covered} of 200");
}

#[test]
fn intervals_show_what_a_witness_is_worth() {
    // Each node fails once a month for an hour. That costs 12 hours a year without a witness, and
    // minutes with one.
    let plan = Plan {
        duration: Millis(365 * 86_400_000),
        node: Rate { mtbf_s: 2_592_000, mttr_s: 3_600 },
        ..PLAN
    };
    let (_, best_without) = interval(&model_rows(plan, &[2], Model::NodeMajority, 5));
    let (worst_with, _) = interval(&model_rows(plan, &[2], Model::NodeAndFileShareMajority, 5));
    assert!(1.0 - best_without > 50.0 * (1.0 - worst_with), "{best_without}, {worst_with}");
}

#[test]
fn skipping_quiet_time_changes_only_the_phases() {
    let plan = Plan { duration: Millis(900_000), node: Rate { mtbf_s: 150, mttr_s: 50 }, ..PLAN };
    let [skipped, whole] = [true, false].map(|skips_quiet_time| {
        model_rows(Plan { skips_quiet_time, ..plan }, &[2], Model::NodeAndDiskMajority, 2)
    });
    for (skipped, whole) in skipped.iter().zip(&whole) {
        assert_eq!((skipped.duration_ms, whole.duration_ms), (900_000, 900_000));
        let transitions = whole.transitions.expect("failures are random");
        assert!(transitions > 5 && whole.groups[0].outage_ms > 0, "{whole:?}");
        // A failure is noticed up to a heartbeat of 250 ms sooner or later.
        let difference_ms = skipped.groups[0].outage_ms.abs_diff(whole.groups[0].outage_ms);
        assert!(difference_ms < 250 * transitions, "{skipped:?}\n{whole:?}");
    }
}

#[test]
fn exact_value_includes_the_witness_but_not_links() {
    let brief = Plan { duration: Millis(60_000), node: Rate { mtbf_s: 30, mttr_s: 10 }, ..PLAN };
    let rate = Rate { mtbf_s: 90, mttr_s: 10 };
    // The disk is up 90 % of the time, and some node 93.75 %.
    let exact =
        model_rows(Plan { witness: rate, ..brief }, &[2], Model::DiskOnly, 1)[0].exact_availability;
    assert!(exact.is_some_and(|share| (share - 0.9 * 0.9375).abs() < 1e-9), "{exact:?}");
    let row = &model_rows(Plan { link: rate, ..brief }, &[2], Model::DiskOnly, 1)[0];
    assert_eq!((row.exact_availability, row.instant_outage_ms), (None, None));
}

#[test]
fn given_cluster_is_studied_with_its_weights_and_its_times() {
    let study = |text: &str, plan| {
        Study::of_availability(
            &[Template::of_scenario(text)],
            plan,
            &[],
            Seeds { first: 1, count: 2 },
        )
    };
    let text = "nodes 3\nset NodeWeight 0 of n2\nset NodeWeight 0 of n3\ngroup Db on n1\n\
        resource Sql in Db\n\
        Sql takes 20s online\nonline Db\nbegin\n";
    let summary = Summary::new(&rows(&study(text, PLAN).expect("a study")));
    let point = &summary.points[0];
    // The cluster runs whenever its only voter does.
    assert!(point.exact_availability.is_some_and(|share| (share - 0.75).abs() < 1e-9), "{point:?}");
    // It restarts every 2400 s on average, and then Db takes 20 s: 0.8 %.
    let lost = point
        .exact_availability
        .zip(point.groups[0].availability)
        .map(|(exact, own)| exact - own.value);
    assert!(lost.is_some_and(|lost| (0.002..0.03).contains(&lost)), "{point:?}");
    assert_eq!(study("nodes 2\nbegin\n", PLAN).err(), Some(StudyError::NoGroupOnline));
    assert_eq!(
        study(text, Plan { link: Rate { mtbf_s: 5, mttr_s: 0 }, ..PLAN }).err(),
        Some(StudyError::NeverRepaired)
    );
}

#[test]
fn node_is_down_until_both_it_and_its_site_are_repaired() {
    let text = "nodes 1\nsite A n1\ngroup G on n1\nresource R in G\nonline G\nbegin\n";
    let plan = Plan { site: PLAN.node, ..PLAN };
    let study = Study::of_availability(
        &[Template::of_scenario(text)],
        plan,
        &[],
        Seeds { first: 1, count: 150 },
    );
    let availability =
        Summary::new(&rows(&study.expect("a study"))).points[0].groups[0].availability;
    // Each is up 75 % of the time, independently of the other.
    assert!(
        availability.is_some_and(|share| (share.value - 0.75 * 0.75).abs() < 0.04),
        "{availability:?}"
    );
}

#[test]
fn no_figure_is_given_when_the_runs_are_too_few_for_a_rare_failure() {
    let text = "nodes 1\nsite A n1\ngroup G on n1\nresource R in G\nonline G\nbegin\n";
    // One failure of the site in 50 runs.
    let plan = Plan { site: Rate { mtbf_s: 99 * 3_600, mttr_s: 3_600 }, ..PLAN };
    let study = Study::of_availability(
        &[Template::of_scenario(text)],
        plan,
        &[],
        Seeds { first: 1, count: 3 },
    );
    let summary = Summary::new(&rows(&study.expect("a study")));
    assert_eq!(summary.points[0].groups[0].availability, None);
    assert!(report::study::table(&summary).contains("needs 1000 runs"));
}
