//! Forecasts on copies of simulated clusters. The expected outcomes follow from the rules of quorum
//! and placement.

use std::collections::BTreeMap;

use wolfden_analysis::forecast::{
    self, ClusterCopy, Forecast, ForecastError, Question, QuorumForecast, TimeSource, VerdictKind,
};
use wolfden_analysis::sweep::Source;
use wolfden_api::NodeId;
use wolfden_sim::scenario::{self, SimRunner};
use wolfden_sim::{Replicas, World};
use wolfden_view::simulation::Conditions;
use wolfden_view::trace::{EntryPointFault, FaultKind};

const THREE_NODES: &str = "nodes 3\ngroup Web on n2 preferred n2 n3 n1\nresource App in Web\n";
const WITH_DISK: &str =
    "nodes 3\ndisk Q\nquorum node and disk Q\ngroup Web on n1\nresource App in Web\n";

/// A simulated cluster that stands for the running one.
struct Cluster(SimRunner);

impl Cluster {
    fn new(setup: &str, lines: &str) -> Cluster {
        let script =
            scenario::parse_file(&format!("{setup}online Web\nbegin\n{lines}\nwait 10s\n"))
                .expect("a script");
        let mut runner = SimRunner::new(Replicas::Shared);
        assert_eq!(scenario::run_script(&script, &mut runner), []);
        runner.record_history();
        let mut cluster = Cluster(runner);
        cluster.play(&["wait 1s"]);
        cluster
    }

    fn world(&self) -> &World {
        self.0.world_ref().expect("it has nodes")
    }

    fn play(&mut self, lines: &[&str]) {
        for line in lines {
            let kind = scenario::parse_line(line, self.0.names()).expect("a line");
            let steps = vec![scenario::script::Step { line: 1, text: (*line).to_owned(), kind }];
            let script = scenario::script::Script { steps, ..Default::default() };
            assert_eq!(scenario::run_script(&script, &mut self.0), []);
        }
    }

    /// What a lab would tell of it.
    fn copy(&self) -> ClusterCopy {
        let (state, conditions) = self.world().conditions().expect("a node runs");
        ClusterCopy { state, conditions, witness: None }
    }

    fn ask(&self, line: &str) -> Forecast {
        let answer = ask(&self.copy(), line).expect("a forecast");
        assert!(!answer.has_drifted, "{:?}", answer.outcomes[0]);
        answer
    }

    fn judge(&self, answer: &Forecast) -> Option<forecast::Verdict> {
        forecast::verdict(
            answer,
            &self.0.history().expect("it is recorded"),
            None,
            &self.copy().conditions,
        )
    }
}

fn ask(copy: &ClusterCopy, line: &str) -> Result<Forecast, ForecastError> {
    forecast::forecast(
        copy,
        &Question { setup: Vec::new(), lines: vec![line.to_owned()], runs: Some(4) },
    )
}

/// Where the affected groups end; `-` for nowhere.
fn destinations(answer: &Forecast) -> BTreeMap<&str, Vec<&str>> {
    let mut nodes = BTreeMap::new();
    for group in &answer.groups {
        nodes.insert(
            group.name.as_str(),
            group.to.iter().map(|to| to.node.as_deref().unwrap_or("-")).collect(),
        );
    }
    nodes
}

fn assert_mentions(sentences: &[String], part: &str) {
    assert!(
        sentences.iter().any(|sentence| sentence.contains(part)),
        "no '{part}' in {sentences:?}"
    );
}

#[test]
fn healthy_cluster_survives_any_node_and_follows_preferred_owners() {
    let cluster = Cluster::new(THREE_NODES, "");
    let answer = cluster.ask("kill n2");
    assert_eq!((answer.quorum, &destinations(&answer)["Web"]), (QuorumForecast::Kept, &vec!["n3"]));
    assert_eq!(answer.summary, "Web moves and quorum is kept");
    assert_mentions(&answer.assumed, "No link or storage path is cut");
    assert_eq!(cluster.ask("kill n1").unaffected, ["Web"]);
    assert_eq!(cluster.ask("kill n1 n2").quorum, QuorumForecast::Lost);
    assert_eq!(
        forecast::tolerance(&cluster.copy()).expect("it is known").text,
        "Survives the loss of any one node."
    );
}

#[test]
fn line_with_wait_finishes_before_the_next_and_can_fail() {
    let copy = Cluster::new("nodes 5\ngroup Web on n1\nresource App in Web\n", "").copy();
    let ask_all = |lines: &[&str]| {
        let lines = lines.iter().map(|line| (*line).to_owned()).collect();
        forecast::forecast(&copy, &Question { setup: Vec::new(), lines, runs: Some(1) })
            .expect("the lines are valid")
    };

    // The votes adjust between two kills only if the first is awaited.
    let together = ask_all(&["cluster lab kill n3", "cluster lab kill n4", "cluster lab kill n5"]);
    assert_eq!(together.quorum, QuorumForecast::Lost);
    let in_turn = ask_all(&[
        "cluster lab kill n3 --wait",
        "cluster lab kill n4 --wait",
        "cluster lab kill n5 --wait",
    ]);
    assert_eq!(in_turn.quorum, QuorumForecast::Kept);

    let failed = ask_all(&["kill n1 n2 n3 n4 n5", "cluster node start n1 --wait"]);
    let sentences: Vec<String> = failed.outcomes.into_iter().map(|outcome| outcome.text).collect();
    assert_mentions(&sentences, "`cluster node start n1 --wait` fails: 'n1' has not joined");
}

#[test]
fn drain_that_fails_is_forecast() {
    let cluster = Cluster::new("nodes 3\ngroup Web on n2\nresource App in Web possible n2\n", "");
    assert_eq!(
        cluster.ask("pause n2 drain").summary,
        "the drain of n2 fails, no role is interrupted and quorum is kept"
    );
}

#[test]
fn verdict_counts_the_rest_of_an_outage_that_had_begun() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    cluster.play(&["set RestartAction 0 of App", "fail App", "wait 10s"]);
    let answer = cluster.ask("kill n2");
    cluster.play(&["wait 1s", "kill n2", "wait 10s"]);
    let verdict = cluster.judge(&answer).expect("it has happened");
    assert!(!verdict.happened.iter().any(|text| text.contains("not interrupted")), "{verdict:?}");
    assert_mentions(&verdict.happened, "Web was back on n3 after another ");
}

#[test]
fn partly_failed_or_unstartable_role_is_reported() {
    let failure = "set RestartAction 0 of Disk\nfail Disk";
    let answer =
        Cluster::new(&format!("{THREE_NODES}resource Disk in Web\n"), failure).ask("kill n2");
    // The headline says that Web has failed, so it has no downtime to forecast.
    assert_eq!(answer.groups[0].text, "Web comes online on n3.");
    let answer = Cluster::new(THREE_NODES, "pause n1\npause n3").ask("kill n2");
    assert!(answer.groups[0].text.ends_with("is paused."), "{answer:?}");
}

#[test]
fn role_that_comes_back_unforeseen_makes_a_forecast_wrong() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    cluster.play(&["set RestartAction 0 of App", "fail App", "wait 10s"]);
    let mut answer = cluster.ask("kill n2");
    answer.groups.clear();
    cluster.play(&["wait 1s", "kill n2", "wait 10s"]);
    let verdict = cluster.judge(&answer).expect("it has happened");
    assert_eq!(
        (verdict.kind, verdict.reasons),
        (VerdictKind::Wrong, vec!["The forecast assumed that Web would stay down.".to_owned()])
    );
}

#[test]
fn forced_quorum_and_a_role_taken_offline_get_a_verdict() {
    for (before, lines) in
        [("kill n1 n2", &["kill n3", "force n3"][..]), ("wait 1s", &["offline Web"][..])]
    {
        let mut cluster = Cluster::new(THREE_NODES, "");
        cluster.play(&[before, "wait 10s"]);
        let question = Question {
            lines: lines.iter().map(|line| (*line).to_owned()).collect(),
            ..Question::default()
        };
        let answer = forecast::forecast(&cluster.copy(), &Question { runs: Some(4), ..question })
            .expect("a forecast");
        cluster.play(&["wait 1s"]);
        cluster.play(lines);
        // After a forced start Web waits two minutes for n2, which it prefers.
        assert_eq!(
            answer.groups[0].text.contains("ClusterGroupWaitDelay"),
            lines.contains(&"force n3"),
            "{answer:?}"
        );
        cluster.play(&["wait 130s"]);
        let verdict = cluster.judge(&answer);
        assert_eq!(
            verdict.as_ref().map(|verdict| verdict.kind),
            Some(VerdictKind::Held),
            "{verdict:?}\n{answer:?}"
        );
    }
}

#[test]
fn forced_quorum_is_judged_although_the_node_took_a_while_to_start() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    cluster.play(&["kill n1 n2", "wait 10s"]);
    let lines = vec!["kill n3".to_owned(), "force n3".to_owned()];
    let question = Question { lines, runs: Some(4), ..Question::default() };
    let answer = forecast::forecast(&cluster.copy(), &question).expect("a forecast");
    cluster.play(&["wait 1s", "kill n3", "wait 2s", "force n3", "wait 130s"]);
    assert_eq!(
        cluster.judge(&answer).map(|verdict| verdict.kind),
        Some(VerdictKind::Held),
        "{answer:?}"
    );
}

#[test]
fn summary_names_the_losing_side_of_a_partition() {
    // Three of five votes are a majority, and Web is on that side.
    let cluster = Cluster::new(&THREE_NODES.replace("nodes 3", "nodes 5"), "wait 1s");
    let answer = cluster.ask("partition n1 n2 n3 | n4 n5");
    assert_eq!(answer.summary, "n4 and n5 drop out, no role is interrupted and quorum is kept");
}

#[test]
fn role_that_stays_down_when_quorum_comes_back_is_named() {
    let mut cluster =
        Cluster::new("nodes 3\ngroup Web on n1\nresource App in Web possible n1\n", "");
    cluster.play(&["kill n1 n2", "wait 10s"]);
    let answer = cluster.ask("start n2");
    assert_eq!(answer.summary, "Web cannot start and quorum is regained");
    assert!(answer.groups[0].text.starts_with("Web stays down: "), "{answer:?}");
    cluster.play(&["wait 1s", "start n2", "wait 20s"]);
    let verdict = cluster.judge(&answer).expect("it has happened");
    assert_eq!(verdict.happened, ["Web did not come back by itself.", "Quorum was regained."]);
}

#[test]
fn other_side_of_a_forced_quorum_is_said_to_be_left_out() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    cluster.play(&["partition n1 | n2 n3", "wait 5s", "kill n1", "force n1", "wait 5s"]);
    let forced = cluster
        .world()
        .machines()
        .values()
        .find(|machine| machine.name == "n1")
        .expect("it is a node");
    let copy = ClusterCopy {
        state: cluster.world().state_of(forced.id).expect("it runs").clone(),
        ..cluster.copy()
    };
    assert_mentions(&ask(&copy, "kill n1").expect("a forecast").left_out, "Roles on n2 and n3");
    assert_eq!(forecast::tolerance(&copy), None);
}

#[test]
fn cut_link_is_in_the_copy() {
    // Without dynamic quorum two of three votes are needed, and n1 and n3 cannot count on each
    // other.
    let cluster = Cluster::new(THREE_NODES, "dynamic quorum off\ncut n1 n3");
    let answer = cluster.ask("kill n2");
    assert_eq!((answer.quorum, &destinations(&answer)["Web"]), (QuorumForecast::Lost, &vec!["-"]));
    assert_mentions(&answer.assumed, "The link between n1 and n3 is cut");
    assert_eq!(forecast::tolerance(&cluster.copy()).expect("it is known").critical, ["n2"]);
}

/// The only node that runs must know that the shutdown was completed.
#[test]
fn copy_of_a_stopped_cluster_starts_a_group_on_its_preferred_node() {
    let cluster = Cluster::new(
        "nodes 3\ngroup Web on n2 preferred n3\nresource App in Web\n",
        "cluster stop --wait 20\nstart n3\nwait 3s",
    );
    assert!(!cluster.copy().state.shutdown.stopping);
    assert_eq!(destinations(&cluster.ask("start n2"))["Web"], ["n3"]);
}

#[test]
fn cut_storage_is_in_the_copy() {
    let healthy = Cluster::new(WITH_DISK, "kill n3");
    assert_ne!(healthy.ask("kill n1").quorum, QuorumForecast::Lost, "n2 wins the disk");
    let answer = Cluster::new(WITH_DISK, "kill n3\nwait 10s\ncut storage of n2").ask("kill n1");
    assert_eq!(answer.quorum, QuorumForecast::Lost);
    assert_mentions(&answer.assumed, "n2 cannot reach the storage");
}

/// n3 cannot confirm the witness on its new host, so the witness gets no vote, and n2 alone has no
/// majority.
#[test]
fn witness_that_a_voter_cannot_confirm_has_no_vote_in_the_copy() {
    let cluster = Cluster::new(
        "nodes 3\nshare Q\nquorum node and share Q\ngroup Web on n2\nresource App in Web\n",
        "cut storage of n3\nuntil settled\nkill n1\nuntil settled\nexpect not votes n2 n3 witness",
    );
    assert_eq!(cluster.ask("kill n3").quorum, QuorumForecast::Lost);
}

#[test]
fn role_that_clients_cannot_reach_is_described_alike_everywhere() {
    let mut cluster = Cluster::new(
        "nodes 2 networks 2\ngroup Web on n2\nresource App in Web\nset Role 1 of \"Cluster Network 2\"\n",
        "",
    );
    let answer = cluster.ask("cut network 1 of n2");
    assert_eq!(answer.summary, "Web is unreachable and quorum is kept");
    assert_mentions(&[answer.groups[0].text.clone()], "Web is unreachable on n2");

    cluster.play(&["wait 1s", "cut network 1 of n2", "wait 10s"]);
    let verdict = cluster.judge(&answer).expect("it has happened");
    assert_eq!(verdict.kind, VerdictKind::Held, "{verdict:?}");
    assert_mentions(&verdict.happened, "Web was unreachable on n2");
    let history = cluster.0.history().expect("it is recorded");
    assert_mentions(
        &[history.headlines.last().expect("one").title.clone()],
        "Web is unreachable on n2",
    );

    assert_eq!(
        cluster.ask("restore network 1 of n2").groups[0].text,
        "Web is reachable again on n2."
    );
}

#[test]
fn start_that_fails_is_forecast() {
    let offline = "offline Web\nuntil settled\nfault App Online fail 5";
    let answer = Cluster::new(THREE_NODES, offline).ask("online Web");
    assert_eq!(answer.summary, "Web fails to start and quorum is kept");

    // The role keeps serving beside a resource that cannot start.
    let setup = format!("{THREE_NODES}resource Extra in Web set RestartAction 0\n");
    let offline = "offline Extra\nuntil settled\nfault Extra Online fail 5";
    let answer = Cluster::new(&setup, offline).ask("online Extra");
    assert_mentions(&[answer.groups[0].text.clone()], "One of its resources does not start");
}

/// A lab gives each node its own copy of a fault that applies once.
#[test]
fn fault_that_applies_once_does_so_on_each_node() {
    let faults = "set RestartThreshold 0 of App\nset FailoverThreshold 1 of Web\n\
        fault App Online fail 5 once on n1\nfault App Online fail 5 once on n3";
    let answer = Cluster::new(THREE_NODES, faults).ask("kill n2");
    assert_eq!(destinations(&answer)["Web"], ["-"]);
}

#[test]
fn copy_that_drifts_says_so_first() {
    let mut copy = Cluster::new(THREE_NODES, "").copy();
    copy.conditions.running.retain(|node| node != "n2");
    let answer = ask(&copy, "kill n1").expect("a forecast");
    assert!(answer.summary.starts_with("the copy differs from the cluster"), "{answer:?}");
    assert_mentions(&[answer.outcomes[0].text.clone()], "Web is Online on n3");

    // This is no drift if the cluster is about to notice the loss of n2.
    copy.conditions.is_at_rest = false;
    let answer = ask(&copy, "kill n1").expect("a forecast");
    assert!(!answer.has_drifted);
    assert_mentions(&answer.left_out, "Changes in progress");
}

/// n2 is running, but stays out because it cannot reach n3.
#[test]
fn node_that_is_kept_out_does_not_push_a_member_out_of_the_copy() {
    let steps = ["kill n4", "unplug n1", "cut n2 n3", "start n4"].join("\nuntil settled\n");
    let setup = "nodes 4\ngroup Web on n3\nresource App in Web\n";
    let cluster = Cluster::new(setup, &format!("{steps}\nuntil settled\nexpect Web Online on n3"));
    assert_eq!(cluster.ask("stop n3").groups[0].from.as_deref(), Some("n3"));
}

#[test]
fn nodes_that_may_not_form_a_cluster_form_none_in_the_copy() {
    let cluster = Cluster::new(THREE_NODES, "kill n1 n2 n3\nprevent n1 n2");
    assert_eq!(cluster.ask("wait 1s").summary, "there is still no quorum");
}

/// The services have only lost contact, so this is no cold start, in which Web would wait for n2.
#[test]
fn members_that_regain_quorum_keep_their_roles_in_the_copy() {
    let steps =
        "dynamic quorum off\nmove Web to n1\nuntil settled\nkill n2\nuntil settled\ncut n1 n3";
    let answer = Cluster::new(THREE_NODES, steps).ask("restore n1 n3");
    assert_eq!(answer.groups[0].text, "Web comes online on n1.");
}

/// Web fails back to n2 if its service survives, which it does for ClusSvcHangTimeout (135 s).
#[test]
fn copy_knows_for_how_long_a_node_has_been_frozen() {
    let setup = THREE_NODES.replace("nodes 3", "nodes 3 timing real");
    for (seconds, is_back) in [(100, true), (140, false)] {
        let steps = format!("set AutoFailbackType 1 of Web\nfreeze n2\nwait {seconds}s");
        let answer = Cluster::new(&setup, &steps).ask("thaw n2");
        assert_eq!(answer.unaffected.is_empty(), is_back, "{seconds}: {answer:?}");
    }
}

#[test]
fn node_that_has_missed_a_forced_quorum_can_rejoin_in_the_copy() {
    let setup = "nodes 3\ngroup Web on n3\nresource App in Web possible n3\n";
    let answer = Cluster::new(setup, "kill n1 n2 n3\nforce n1\nuntil settled").ask("start n3");
    assert_eq!(destinations(&answer)["Web"], ["n3"]);
}

#[test]
fn copying_moves_nothing() {
    // A node that started would lose its groups if paused, and get them back if preferred.
    let failback = "set AutoFailbackType 1 of Web\nmove Web to n1";
    for (lines, owner) in
        [("pause n2", "n2"), (failback, "n1"), ("freeze n2", "n3"), ("kill n2", "n3")]
    {
        let answer = Cluster::new(THREE_NODES, lines).ask("offline Web");
        assert_eq!(answer.groups[0].from.as_deref(), Some(owner), "{lines}");
        assert!(
            !answer.left_out.iter().any(|text| text.contains("Changes in progress")),
            "{lines}: {:?}",
            answer.left_out
        );
    }
}

#[test]
fn measured_times_and_injected_faults_count() {
    let mut copy = Cluster::new(&format!("{THREE_NODES}App takes 8s online\n"), "").copy();
    let answer = ask(&copy, "kill n2").expect("a forecast");
    let outage = answer.groups[0].outage.as_ref().expect("it comes back");
    // A lab's cluster misses a node after a second.
    assert!(outage.min_ms > 8_700 && outage.max_ms < 10_000, "{outage:?}");
    assert_mentions(&answer.assumed, "App starts in 8.0 s");

    let app = copy.conditions.resources.get_mut("App").expect("it was measured");
    app.online_ms.clear();
    let (entry_point, nodes) = ("Online".to_owned(), vec!["n3".to_owned()]);
    app.faults.push(EntryPointFault {
        entry_point,
        fault: FaultKind::Fail,
        code: Some(5),
        delay_ms: None,
        once: false,
        nodes,
    });
    let answer = ask(&copy, "kill n2").expect("a forecast");
    assert_eq!(destinations(&answer)["Web"], ["n1"]);
    assert_mentions(&answer.left_out, "The time to start App");

    copy.conditions.resources.get_mut("App").expect("it has a fault").faults[0].fault =
        FaultKind::Lie;
    assert_mentions(
        &ask(&copy, "kill n2").expect("a forecast").left_out,
        "health check detects that App is not running",
    );
}

#[test]
fn blocking_online_is_limited_by_deadlock_timeout() {
    let limits = "set PendingTimeout 2000 DeadlockTimeout 20000 RestartThreshold 0 of App\n";
    let cluster = Cluster::new(&format!("{THREE_NODES}{limits}"), "");

    for (fault, delay_ms, owner, blocked_ms) in [
        (FaultKind::Delay, Some(10_000), "n3", 10_000),
        (FaultKind::Delay, Some(60_000), "n1", 20_000),
        (FaultKind::Hang, None, "n1", 20_000),
    ] {
        let mut copy = cluster.copy();
        let app = copy.conditions.resources.get_mut("App").expect("it was measured");
        app.faults.push(EntryPointFault {
            entry_point: "Online".to_owned(),
            fault,
            code: None,
            delay_ms,
            once: false,
            nodes: vec!["n3".to_owned()],
        });

        let answer = ask(&copy, "kill n2").expect("a forecast");
        let outage = answer.groups[0].outage.as_ref().expect("it comes back");
        assert_eq!(destinations(&answer)["Web"], [owner]);
        assert!(outage.min_ms > blocked_ms && outage.max_ms < blocked_ms + 5_000, "{outage:?}");
    }
}

#[test]
fn failed_witness_is_out_of_order_only_while_the_nodes_do_not_reach_it() {
    let setup = WITH_DISK.replace("disk Q\nquorum", "disk Q\nset RestartAction 0 of Q\nquorum");
    let mut copy = Cluster::new(&setup, "fail Q on request").copy();
    copy.conditions.is_witness_reachable = false;
    let kill_holder = format!(
        "kill {}",
        copy.state.node_name(copy.state.quorum_owner().expect("it has a witness"))
    );
    assert_mentions(
        &ask(&copy, &kill_holder).expect("a forecast").assumed,
        "The witness Q is unavailable",
    );

    copy.conditions.is_witness_reachable = true;
    let answer = ask(&copy, &kill_holder).expect("a forecast");
    assert!(!answer.assumed.concat().contains("is unavailable"), "{answer:?}");
    assert!(!destinations(&answer)["Cluster Group"].contains(&"-"), "{answer:?}");
    assert_mentions(&answer.left_out, "Why Q failed");
}

#[test]
fn earlier_failure_is_not_attributed_to_the_forecast_fault() {
    let cluster = Cluster::new(
        &format!("{THREE_NODES}resource Disk in Web\n"),
        "set RestartAction 0 of Disk\nfail Disk",
    );
    assert_eq!(
        cluster.ask("kill n1 n3").groups[0].text,
        "Web has already failed, and its remaining resources stop."
    );
    let mut copy = cluster.copy().world(1);
    copy.record_history();
    copy.run_for(1_000);
    let history = copy.history().expect("it is recorded");
    assert_eq!(history.headlines.last().expect("there is one").title, "Web has failed.");
}

#[test]
fn refusals_are_forecast_and_wrong_lines_are_errors() {
    let copy = Cluster::new(WITH_DISK, "").copy();
    assert!(ask(&copy, "delete Q").expect("a forecast").refusal.is_some());
    assert!(
        matches!(ask(&copy, "kill n9"), Err(ForecastError::Line { problem, .. }) if problem.contains("n9"))
    );
    assert_eq!(ask(&copy, " "), Err(ForecastError::NoQuestion));
}

#[test]
fn cluster_without_quorum_can_be_asked_about_repairs() {
    let cluster = Cluster::new(THREE_NODES, "kill n1 n2");
    assert_eq!(forecast::tolerance(&cluster.copy()), None);
    let answer = cluster.ask("start n2");
    assert_eq!(answer.summary, "Web starts and quorum is regained");
}

#[test]
fn verdict_is_about_exactly_that_fault_from_exactly_that_state() {
    let cases: [(&[&str], Option<VerdictKind>); 8] = [
        (&["wait 10s"], None),
        (&["kill n2", "wait 200ms"], Some(VerdictKind::Pending)),
        (&["kill n2", "wait 10s"], Some(VerdictKind::Held)),
        (
            &["kill n2", "wait 10s", "start n2", "wait 10s", "kill n3", "wait 10s"],
            Some(VerdictKind::Held),
        ),
        (&["move Web to n1", "wait 10s", "kill n2", "wait 10s"], None),
        (&["offline Web", "wait 10s", "kill n2", "wait 10s"], None),
        (&["kill n1 n2", "wait 10s"], None),
        (&["partition n2 | n1 n3", "wait 10s"], None),
    ];
    for (lines, expected) in cases {
        let mut cluster = Cluster::new(THREE_NODES, "");
        let answer = cluster.ask("kill n2");
        cluster.play(&["wait 1s"]);
        cluster.play(lines);
        let verdict = cluster.judge(&answer);
        assert_eq!(
            verdict.as_ref().map(|verdict| verdict.kind),
            expected,
            "{lines:?}: {verdict:?}"
        );
    }
}

#[test]
fn verdict_finds_an_action_that_joins_the_incident_before_it() {
    for (line, expected) in [("start n2", Some(VerdictKind::Held)), ("start n1", None)] {
        let mut cluster = Cluster::new(THREE_NODES, "");
        cluster.play(&["kill n1 n2", "wait 60s"]);
        let answer = cluster.ask("start n2");
        cluster.play(&["wait 500ms", line, "wait 60s"]);
        assert_eq!(cluster.0.history().expect("it is recorded").incidents.len(), 1);
        assert_eq!(cluster.judge(&answer).map(|verdict| verdict.kind), expected, "{line}");
    }
}

#[test]
fn verdict_finds_a_cut_that_follows_another_closely() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    cluster.play(&["cut storage of n3", "wait 1s"]);
    let answer = cluster.ask("partition n2 | n1 n3");
    cluster.play(&["wait 500ms", "partition n2 | n1 n3", "wait 10s"]);
    let verdict = cluster.judge(&answer);
    assert_eq!(
        verdict.as_ref().map(|verdict| verdict.kind),
        Some(VerdictKind::Held),
        "{verdict:?}"
    );
}

#[test]
fn what_follows_from_the_fault_does_not_supersede_its_forecast() {
    // A resource fails on the first node that is tried; the node that was pruned joins again.
    let five_nodes = THREE_NODES.replace("nodes 3", "nodes 5");
    for (setup, lines) in
        [(THREE_NODES, "App fails online on n3"), (five_nodes.as_str(), "cut n2 n5")]
    {
        let mut cluster = Cluster::new(setup, lines);
        let mut copy = cluster.copy();
        if lines.contains("fails") {
            let (entry_point, nodes) = ("Online".to_owned(), vec!["n3".to_owned()]);
            let fault = EntryPointFault {
                entry_point,
                fault: FaultKind::Fail,
                code: Some(5),
                delay_ms: None,
                once: false,
                nodes,
            };
            copy.conditions.resources.entry("App".to_owned()).or_default().faults.push(fault);
        }
        let answer = ask(&copy, "kill n2").expect("a forecast");
        cluster.play(&["wait 1s", "kill n2", "wait 20s"]);
        let verdict = cluster.judge(&answer);
        assert_eq!(
            verdict.as_ref().map(|verdict| verdict.kind),
            Some(VerdictKind::Held),
            "{lines}: {verdict:?}"
        );
    }
}

#[test]
fn tolerated_difference_is_stated_once_in_the_title() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    let mut answer = cluster.ask("kill n2");
    cluster.play(&["wait 1s", "kill n2", "wait 20s"]);

    let history = cluster.0.history().expect("it is recorded");
    let outage = history.role("Web").and_then(|lane| lane.outages.last()).expect("Web has moved");
    let range = answer.groups[0].outage.as_mut().expect("Web comes back");
    range.min_ms = 0;
    range.max_ms = outage.length(history.to) - 200;

    let verdict = cluster.judge(&answer).expect("it has happened");
    assert_eq!(verdict.title, "The forecast was correct to within 200 ms");
    assert!(!verdict.happened.concat().contains("in any run"), "{verdict:?}");
}

#[test]
fn slow_failover_is_not_a_wrong_forecast_and_names_its_largest_cause() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    let answer = cluster.ask("kill n2");
    cluster.play(&["App takes 8s online", "wait 1s", "kill n2", "wait 20s"]);
    let verdict = cluster.judge(&answer).expect("it has happened");
    assert_eq!(verdict.kind, VerdictKind::TimingDiffered);
    assert!(
        verdict.title.starts_with("Placement as forecast; ")
            && verdict.title.ends_with(" s slower")
    );
    assert_mentions(&verdict.reasons, "App took 8.0 s to start");
    let history = cluster.0.history().expect("it is recorded");
    assert_eq!(
        forecast::verdict(&answer, &history, Some(answer.time + 1), &Conditions::default()),
        None
    );
}

#[test]
fn slow_failover_is_blamed_on_a_stall_and_not_on_a_faster_start() {
    let mut cluster = Cluster::new(THREE_NODES, "");
    let mut answer = cluster.ask("kill n2");
    answer.groups[0].start_times.iter_mut().for_each(|(_, ms)| *ms = Some(60_000));
    cluster.play(&["App takes 8s online", "wait 1s", "kill n2", "wait 20s"]);
    let mut history = cluster.0.history().expect("it is recorded");
    history.incidents.iter_mut().for_each(|incident| incident.stalled_ms = Some(7_000));

    let verdict = forecast::verdict(&answer, &history, None, &cluster.copy().conditions);
    assert_eq!(
        verdict.expect("it has happened").reasons,
        ["The lab's computer was stalled for 7.0 s."]
    );
}

/// A role whose Server needs its Disk and one of two addresses.
fn draft_lines() -> Vec<String> {
    let resources = ["A", "B", "Disk", "Server"]
        .map(|name| format!("cluster resource create {name} --group Files --type Simulated"));
    let last = [
        "cluster resource depend Server \"([A] or [B]) and [Disk]\"",
        "cluster group online Files --node n1",
    ];
    ["cluster group create Files".to_owned()]
        .into_iter()
        .chain(resources)
        .chain(last.map(str::to_owned))
        .collect()
}

#[test]
fn voters_are_listed_if_a_node_has_no_vote() {
    // Dynamic quorum takes one of four votes away, so half of the nodes can be a majority.
    let source = Source::from_scenario("nodes 4\nbegin\n", None).expect("a scenario");
    let question =
        Question { setup: Vec::new(), lines: vec!["kill n1 n2".to_owned()], runs: Some(1) };
    let answer = forecast::forecast_source(&source, &question).expect("a forecast");
    assert_eq!(answer.quorum, QuorumForecast::Kept);
    assert_mentions(&answer.assumed, "Voters at the start: node 'n2', node 'n3', node 'n4'");
}

#[test]
fn draft_starts_in_dependency_order_with_the_times_that_are_known() {
    let copy = Cluster::new(&format!("{THREE_NODES}App takes 2s online\n"), "").copy();
    let guesses = BTreeMap::from([("Disk".to_owned(), 5_000), ("Server".to_owned(), 1_000)]);
    let trial =
        forecast::try_role(&copy, &draft_lines(), "Files", &guesses).expect("the draft is valid");
    let start = |name: &str| {
        trial.resources.iter().find(|each| each.name == name).expect("it is in the draft")
    };
    assert_eq!(
        (start("A").source, start("Disk").source),
        (TimeSource::SameType, TimeSource::Guessed)
    );
    assert_eq!(start("Server").text, "waits for (A or B) and Disk");
    assert!(start("Server").called_ms >= start("Disk").online_ms, "{trial:?}");
    // The addresses take 2 s beside the disk's 5 s, and the server follows.
    assert!(trial.total_ms.is_some_and(|ms| (6_000..6_500).contains(&ms)), "{trial:?}");

    let copy = ClusterCopy { conditions: trial.conditions.clone(), ..copy };
    let ask = |title: &str| {
        let lines = trial
            .faults
            .iter()
            .find(|fault| fault.title == title)
            .expect("it is suggested")
            .lines
            .clone();
        forecast::forecast(&copy, &Question { setup: draft_lines(), lines, runs: Some(2) })
            .expect("a forecast")
    };
    assert!(ask("n1 dies").groups[0].outage.as_ref().is_some_and(|outage| outage.min_ms > 6_000));
    assert_mentions(&ask("n1 dies").assumed, "as estimated for the draft");
    assert!(ask("A fails").unaffected.contains(&"Files".to_owned()));
    assert_eq!(destinations(&ask("Server keeps failing"))["Files"], ["-"]);
}

#[test]
fn new_disk_of_a_draft_waits_for_the_reservation_of_a_dead_node() {
    let setup = [
        "cluster group create Files",
        "cluster resource create Disk --group Files --type \"Physical Disk\"",
        "cluster group online Files --node n1",
    ];
    let question = Question {
        setup: setup.map(str::to_owned).into(),
        lines: vec!["kill n1".into()],
        runs: Some(2),
    };
    let mut cluster = Cluster::new(THREE_NODES, "");
    let (name, dll_name) = ("Physical Disk".to_owned(), "clusres.dll".to_owned());
    let display_name = name.clone();
    let register = wolfden_api::Operation::CreateType {
        name,
        display_name,
        dll_name,
        looks_alive_ms: 5000,
        is_alive_ms: 60_000,
    };
    assert!(matches!(cluster.0.request(register), Ok(Ok(_))));
    cluster.play(&["wait 1s"]);
    let answer = forecast::forecast(&cluster.copy(), &question).expect("a forecast");
    // A challenger leaves the holder two intervals of 3 s for its defence.
    assert!(
        answer.groups[0].outage.as_ref().is_some_and(|outage| outage.min_ms > 6_000),
        "{answer:?}"
    );
}

#[test]
fn restart_lasts_for_the_stop_and_the_start_and_brings_dependents_back() {
    let setup = format!("{THREE_NODES}App takes 2s offline\nApp takes 3s online\n");
    let slow = Cluster::new(&setup, "restart App\nuntil App is Online");
    let answer = slow.ask("restart App");
    assert_eq!(
        (&answer.refusal, answer.groups[0].to[0].node.as_deref()),
        (&None, Some("n2")),
        "{answer:?}"
    );
    let outage = answer.groups[0].outage.as_ref().expect("it comes back");
    assert!(outage.min_ms >= 3_000 && outage.max_ms < 6_000, "{answer:?}");

    let needed = Cluster::new(&format!("{THREE_NODES}resource Site in Web depends [App]\n"), "");
    // Site is still wanted online, so it follows its provider.
    assert_eq!(needed.ask("restart App").groups[0].to[0].node.as_deref(), Some("n2"));
}

#[test]
fn draft_that_the_copy_refuses_is_an_error_with_its_line() {
    let copy = Cluster::new(THREE_NODES, "").copy();
    let setup = ["cluster group create Web".to_owned()];
    let error =
        forecast::try_role(&copy, &setup, "Web", &BTreeMap::new()).expect_err("the name is taken");
    assert!(matches!(error, ForecastError::Line { line, .. } if line == setup[0]));
}

#[test]
fn quotation_marks_within_a_name_are_doubled() {
    let quoted = ["Web", "", r#"The "Web""#].map(wolfden_sim::scenario::quote_name);
    assert_eq!(quoted, ["Web", r#""""#, r#""The ""Web""""#]);
}

/// A forecast for two sites, of which B is preferred, and a witness at a third site.
fn ask_two_sites(lines: &[&str]) -> Forecast {
    let text = "nodes 4\nsite A n1 n2\nsite B n3 n4\nshare W at site C\nquorum node and share W\n\
        set PreferredSite B\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\n";
    let lines = lines.iter().map(|line| (*line).to_owned()).collect();
    let source = Source::from_scenario(text, None).expect("a scenario");
    forecast::forecast_source(&source, &Question { setup: Vec::new(), lines, runs: Some(1) })
        .expect("a forecast")
}

#[test]
fn witness_is_said_to_decide_a_tie_only_if_its_owner_keeps_it() {
    let partition = "partition n1 n2 | n3 n4";
    for (lines, is_said) in [
        (&[partition][..], true),
        (&["cut witness", "until settled", partition], false),
        (&["cut site A"], false),
    ] {
        let assumed = ask_two_sites(lines).assumed.join(" ");
        assert_eq!(assumed.contains("holds the witness"), is_said, "{lines:?}: {assumed}");
    }
}

#[test]
fn group_with_a_scheduled_retry_is_not_said_to_stay_down() {
    let sentences = |lines: &[&str]| -> Vec<String> {
        ask_two_sites(lines).groups.into_iter().map(|group| group.text).collect()
    };
    assert_mentions(
        &sentences(&["kill site C", "wait 3min", "start site C"]),
        "Cluster Group fails and waits for its next restart attempt",
    );
    assert_mentions(&sentences(&["kill n1 n2 n3"]), "Web stops and does not come back");
}

#[test]
fn groups_with_the_same_outcome_share_a_sentence() {
    let answer = ask_two_sites(&["kill n1 n2 n3"]);
    let sentences: Vec<&str> = answer.outcomes.iter().map(|each| each.text.as_str()).collect();
    assert_eq!(sentences, ["Cluster Group and Web stop and do not come back."]);
}

#[test]
fn forecast_names_the_wait_for_fencing_and_the_recovery_delay() {
    let text = "nodes 3 timing real\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\n";
    let source = Source::from_scenario(text, None).expect("a scenario");
    for (line, waits_for_fence, stops_service) in [
        ("kill n1", true, false),
        ("kill service of n1", false, false),
        ("kill n2 n3", false, true),
    ] {
        let question = Question { setup: Vec::new(), lines: vec![line.to_owned()], runs: Some(3) };
        let assumed =
            forecast::forecast_source(&source, &question).expect("a forecast").assumed.join(" ");
        assert_eq!(
            assumed.contains("Wolfden waits up to 2."),
            waits_for_fence,
            "{line}: {assumed}"
        );
        assert_eq!(assumed.contains("restarts after"), stops_service, "{line}: {assumed}");
    }
}

#[test]
fn summary_names_running_nodes_that_are_not_members() {
    // The third removal within an hour reaches QuarantineThreshold.
    let twice = "kill n3\nwait 10s\nstart n3\nwait 10s\n".repeat(2);
    for (before, expected) in [
        (format!("{twice}kill n3"), "n3 ends up quarantined"),
        ("kill n3\npartition n1 n2 | n3".to_owned(), "n3 stays out"),
    ] {
        let summary = Cluster::new(THREE_NODES, &before).ask("start n3").summary;
        assert!(summary.starts_with(expected), "{summary}");
    }
}

#[test]
fn split_brain_comes_first() {
    let setup = "nodes 3\ngroup Web on n1\nresource App in Web\n";
    let copy = Cluster::new(setup, "").copy();
    let ask = |lines: &[&str]| {
        let lines = lines.iter().map(|line| (*line).to_owned()).collect();
        forecast::forecast(&copy, &Question { lines, ..Question::default() }).expect("a forecast")
    };

    // n1 and n2 are a majority, and never hear of the force.
    let split = ask(&["partition n1 n2 | n3", "wait 1min", "force n3"]);
    assert_eq!(split.summary, "there is a split brain: Web runs on two nodes at once");
    assert_eq!(split.split_brain, ["Web"]);
    assert!(split.outcomes[0].text.ends_with("at once until the two sides meet."), "{split:?}");

    let safe = ask(&["kill n1 n2", "wait 1min", "force n3"]);
    assert_eq!(safe.split_brain, [""; 0], "{safe:?}");
}

#[test]
fn snapshot_of_a_copy_without_quorum_has_no_quorum() {
    let snapshot = Cluster::new(THREE_NODES, "kill n2 n3").copy().world(1).snapshot();
    let mut world = snapshot.expect("n1 runs").world(1);
    world.run_for(30_000);
    assert!(world.quorate_state().is_none());
}

#[test]
fn forecast_says_that_it_ends_a_resiliency_period() {
    let lines = "set ResiliencyPeriod 240 of Web\npartition n1 | n2 | n3";
    let left_out = Cluster::new(THREE_NODES, lines).ask("heal").left_out.join(" ");
    assert!(left_out.contains("What is left of the ResiliencyPeriod of Web."), "{left_out}");
}

#[test]
fn forecast_waits_for_a_terminate_that_is_hanging_already() {
    let cluster = Cluster::new(THREE_NODES, "App hangs Terminate on n2\nfail App");
    let left_out = cluster.ask("move Web to n3").left_out.join(" ");
    assert!(left_out.contains("Changes in progress."), "{left_out}");
}

#[test]
fn failback_does_not_interrupt_the_forecast_of_a_start() {
    let mut cluster = Cluster::new(THREE_NODES, "set AutoFailbackType 1 of Web\nkill n2");
    let answer = cluster.ask("start n2");
    cluster.play(&["wait 500ms", "start n2", "wait 30s"]);
    assert_eq!(cluster.judge(&answer).map(|verdict| verdict.kind), Some(VerdictKind::Held));
}

/// n1 and n2 still store that each of the three nodes has a vote, and cannot hear of the force.
fn forced_and_cut_off() -> Cluster {
    let mut cluster = Cluster::new("nodes 3\ngroup Web on n3\nresource App in Web\n", "");
    cluster.play(&["kill n1 n2 n3", "wait 5s", "force n3", "wait 10s"]);
    cluster.play(&["cut n1 n3", "cut n2 n3", "wait 10s"]);
    cluster
}

#[test]
fn nodes_that_have_missed_a_forced_quorum_form_a_second_cluster_in_the_copy() {
    let cluster = forced_and_cut_off();
    assert_eq!(
        cluster.ask("start n1 n2").summary,
        "there is a split brain: Web runs on two nodes at once"
    );

    // One of three votes is no majority.
    let alone = cluster.ask("start n1").summary;
    assert!(alone.starts_with("n1 stays out"), "{alone}");
    let prevented = cluster.ask("prevent n1").summary;
    assert!(prevented.starts_with("n1 stays out"), "{prevented}");
}

/// Outside a lab, the copy cannot know whether n1 was left with the only vote.
#[test]
fn forecast_warns_of_a_node_whose_store_from_before_a_force_is_unknown() {
    let mut copy = forced_and_cut_off().copy();
    copy.conditions.other_states.clear();

    let both = ask(&copy, "start n1 n2").expect("a forecast");
    assert_eq!(both.split_brain, ["Web"]);
    assert_mentions(&both.left_out, "What n1 and n2 stored before quorum was forced");
    let alone = ask(&copy, "start n1").expect("a forecast").summary;
    assert!(alone.starts_with("n1 missed the forced quorum and may form a second"), "{alone}");
}

/// Dynamic quorum had left n1 with the only vote, which the forced node has not heard of.
#[test]
fn last_voter_that_has_missed_a_forced_quorum_forms_a_second_cluster_alone() {
    let cluster = Cluster::new(
        "nodes 3\ngroup Web on n1\nresource App in Web\n",
        "kill n3\nuntil settled\nstop n2\nuntil settled\nexpect votes n1\nkill n1\nforce n3\n\
         until settled\ncut n1 n3",
    );
    assert_eq!(cluster.ask("start n1").split_brain, ["Web"]);
}

/// n3 has missed that Web was taken offline, and the nodes that know of it are down.
#[test]
fn cluster_resumes_from_a_state_that_only_stopped_nodes_have() {
    let cluster = Cluster::new(
        "nodes 3\ngroup Web on n3\nresource App in Web\ndynamic quorum off\n",
        "kill n3\nuntil settled\ncluster group offline Web --wait\nkill n1 n2\nstart n3",
    );
    assert_eq!(destinations(&cluster.ask("start n1")).get("Web"), None, "Web stays offline");
    assert_eq!(destinations(&cluster.ask("force n3"))["Web"], ["n3"]);
}

/// n3 was down when Web was taken offline, so its store still wants Web online.
#[test]
fn forced_quorum_starts_from_the_state_of_the_forced_node() {
    let cluster = Cluster::new(
        "nodes 3\ngroup Web on n3\nresource App in Web\n",
        "kill n3\nuntil settled\noffline Web",
    );
    let lines = ["kill n1 n2", "force n3"].map(str::to_owned).to_vec();
    let question = Question { setup: Vec::new(), lines, runs: Some(4) };
    let answer = forecast::forecast(&cluster.copy(), &question).expect("a forecast");
    assert_eq!(destinations(&answer)["Web"], ["n3"]);
}

/// The witness serves only the forced cluster.
#[test]
fn node_that_has_missed_a_forced_quorum_cannot_win_the_witness_in_the_copy() {
    for model in ["node and disk Q", "disk only Q"] {
        let setup =
            format!("nodes 2\ndisk Q\nquorum {model}\ngroup Web on n1\nresource App in Web\n");
        let cluster = Cluster::new(&setup, "kill n1 n2\nforce n1\nuntil settled\ncut n1 n2");
        assert_eq!(cluster.ask("start n2").split_brain, [""; 0], "{model}");
    }
}

#[test]
fn split_brain_must_be_forecast() {
    let mut cluster = forced_and_cut_off();
    let answer = cluster.ask("start n1 n2");
    let harmless = Forecast { cause: answer.cause.clone(), ..cluster.ask("wait 1s") };
    cluster.play(&["wait 1s", "start n1 n2", "wait 30s"]);

    let verdict = cluster.judge(&harmless).expect("it has happened");
    assert_eq!(verdict.kind, VerdictKind::Wrong, "{verdict:?}");
    assert_mentions(&verdict.happened, "There was a split brain");
    assert_eq!(cluster.judge(&answer).map(|verdict| verdict.kind), Some(VerdictKind::Held));
}

/// A node is declared down after 20 s, so nothing is stopped or started.
#[test]
fn role_that_only_stalls_is_not_said_to_restart() {
    let copy = Cluster::new(&THREE_NODES.replace("nodes 3", "nodes 3 windows 2022"), "").copy();
    for [fault, repair] in [["freeze n2", "thaw n2"], ["unplug n2", "heal"]] {
        let lines = [fault, "wait 3s", repair].map(str::to_owned).into();
        let question = Question { setup: Vec::new(), lines, runs: Some(1) };
        let answer = forecast::forecast(&copy, &question).expect("a forecast");
        assert_eq!(answer.summary, "Web stalls and quorum is kept", "{fault}");
        assert!(answer.groups[0].text.starts_with("Web stays on n2 without a restart and is "));
    }
    let restart = Cluster::new(THREE_NODES, "").ask("restart App");
    assert_eq!(restart.summary, "Web restarts and quorum is kept");
}

/// n2 gets grace from the witness while it arbitrates, whatever the state of the quorum resource.
#[test]
fn survivor_wins_a_failed_witness_in_the_copy_as_in_the_cluster() {
    let setup = "nodes 2\nshare Q delay 6s\nquorum node and share Q\n\
        group Web on n1\nresource App in Web\n";
    let mut cluster = Cluster::new(setup, "cut witness\nwait 30s\nheal\nexpect Q is Failed");
    let answer = cluster.ask("kill n1");
    assert_eq!(answer.quorum, QuorumForecast::Kept);

    cluster.play(&["wait 1s", "kill n1", "wait 30s"]);
    let verdict = cluster.judge(&answer).expect("it has happened");
    assert_eq!(verdict.kind, VerdictKind::Held, "{verdict:?}\n{answer:?}");
    assert_mentions(&verdict.happened, "Quorum was kept.");
}

#[test]
fn assumptions_do_not_contradict_the_question() {
    let answer = Cluster::new(THREE_NODES, "kill n1\nuntil settled\npause n3").ask("start n1");
    assert_eq!(
        answer.assumed[..3],
        [
            "n1 is down at the start.",
            "n3 is paused at the start.",
            "No link or storage path is cut at the start."
        ]
    );
}

#[test]
fn verdict_is_given_as_soon_as_the_cluster_rests_as_forecast() {
    let mut cluster = Cluster::new(THREE_NODES, "pause n1\npause n3");
    // Another run may take much longer than the real cluster does.
    let answer = Forecast { duration_ms: 60_000, ..cluster.ask("kill n2") };
    cluster.play(&["wait 1s", "kill n2", "wait 200ms"]);
    assert_eq!(cluster.judge(&answer).map(|verdict| verdict.kind), Some(VerdictKind::Pending));
    cluster.play(&["wait 3s"]);
    assert_eq!(cluster.judge(&answer).map(|verdict| verdict.kind), Some(VerdictKind::Held));
}

/// The witness resource is left failed, and the nodes' latest probes are from before the repair.
#[test]
fn witness_counts_as_soon_as_its_path_is_restored() {
    let mut cluster = Cluster::new(
        "nodes 2\ndisk Q\nquorum node and disk Q\ngroup Web on n1\nresource App in Web\n",
        "cut witness\nuntil settled",
    );
    assert_eq!(cluster.ask("kill n2").quorum, QuorumForecast::Lost);

    cluster.play(&["restore witness"]);
    let answer = cluster.ask("kill n2");
    assert_eq!(answer.quorum, QuorumForecast::Kept);
    assert!(!answer.assumed.concat().contains("is unavailable"), "{:?}", answer.assumed);
}

/// Taking n2's vote would leave the cluster depending on n1, which responds but is no member. The
/// copies have different leaders.
#[test]
fn last_member_keeps_its_vote_beside_a_quarantined_node() {
    let cluster = Cluster::new(
        "nodes 2\nshare W\nquorum node and share W\ngroup Web on n2\nresource App in Web\n",
        "set QuarantineThreshold 1\nkill n1\nuntil settled\nset NodeWeight 0 of n2\nstart n1",
    );
    for seed in 1..=2 {
        let copy = cluster.copy().world(seed);
        let votes = copy.quorate_state().expect("there is quorum").votes_in_force();
        assert!(votes.has_vote(NodeId(2)), "seed {seed}");
    }
}
