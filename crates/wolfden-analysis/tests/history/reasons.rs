//! Each explanation names the property, rule or resource that decided the outcome.

use wolfden_engine::quorum::NoVote;
use wolfden_history::History;
use wolfden_sim::scenario::{SimRunner, parse, run_script};
use wolfden_sim::{Replicas, World};

use super::cases::{play, play_at_sites};
use super::play_checked;

/// Runs the steps, and asserts that the last step whose text contains `step` gives all the expected
/// reasons.
fn assert_reasons(steps: &str, step: &str, expected: &[&str]) {
    assert_reasons_in(&play(steps).history, step, expected);
}

fn assert_reasons_in(history: &History, step: &str, expected: &[&str]) {
    let mut all = history.incidents.iter().flat_map(|incident| &incident.steps);
    let found = all.rfind(|candidate| candidate.text.to_string().contains(step));
    let found = found.unwrap_or_else(|| panic!("no '{step}' in\n{}", super::describe(history)));
    for reason in expected {
        assert!(
            found.reasons.iter().chain(&found.why).any(|given| given.contains(reason)),
            "no '{reason}' in {found:#?}"
        );
    }
}

#[test]
fn failed_role_names_the_limit_and_the_next_attempt() {
    let policy =
        "cluster resource properties App RestartThreshold=0 RetryPeriodOnFailure=1800000\n";
    let failures = "fail App on request\nafter 5s\n".repeat(3);
    // Three nodes allow two failovers in six hours by default.
    let limit = "FailoverThreshold is 2, and the group has failed over twice within its \
        FailoverPeriod of 6 h";
    assert_reasons(
        &format!("{policy}{failures}"),
        "left failed",
        &[limit, "the next attempt is in 30 min"],
    );
}

#[test]
fn restart_policy_is_named() {
    let failure = "fail App on request\nafter 5s";
    assert_reasons(failure, "restarted", &["'App' has failed once", "RestartThreshold is 1"]);
    for action in [0, 1] {
        let steps = format!(
            "cluster resource properties App RestartThreshold=0 RestartAction={action}\n{failure}"
        );
        assert_reasons(&steps, "left failed", &[&format!("RestartAction is {action}")]);
    }
}

#[test]
fn count_of_failures_says_what_resets_it() {
    let steps = "fail App on request\nafter 5s\nmove Web to n3\nafter 5s\n\
        fail App on request\nafter 5s";
    assert_reasons(steps, "restarted", &["'App' has failed once", "resets the count"]);
}

#[test]
fn slow_move_names_the_slowest_resource() {
    let steps = "App takes 6s offline\nApp takes 2s online\nmove Web to n3\nafter 20s";
    assert_reasons(steps, "online again", &["was App, which spent 6.0 s stopping"]);
}

#[test]
fn loss_of_a_node_names_its_failed_roles() {
    let steps = "cluster resource properties App RestartAction=0\nfail App on request\nafter 5s\n\
        kill n1\nafter 10s";
    assert_reasons(steps, "n1 was killed", &["n1 owned Web, which had failed"]);
}

#[test]
fn removal_names_the_heartbeat_properties() {
    assert_reasons(
        "after 1s\nkill n1\nafter 10s",
        "removed",
        &["SameSubnetThreshold", "SameSubnetDelay"],
    );
}

#[test]
fn one_cut_link_explains_which_node_had_to_leave() {
    let expected = ["n3 could reach n2 but not n1", "n1 stayed because it has the lower node ID"];
    assert_reasons("after 1s\ncut n1 n3\nafter 10s", "removed", &expected);
}

#[test]
fn loss_of_quorum_explains_the_votes() {
    let witness = "disk Q\nquorum node and disk Q\n";
    for (nodes, quorum, faults, expected) in [
        (3, witness, "kill n2 n3", "the witness had no vote: it was not needed, because the"),
        (
            3,
            witness,
            "cut witness\nafter 20s\nkill n2\nafter 5s\nkill n3",
            "no vote: it was not reachable",
        ),
        (2, witness, "cut storage of n2\nkill n1", "because the witness was unreachable"),
        (4, witness, "kill n2 n3 n4", "n1 has 2 of 5 votes, including the witness's"),
        (4, witness, "kill n1 n2 n3", "the witness's vote would not have been enough"),
        (2, "", "kill n2", "n1 was running but had no vote"),
    ] {
        let script = format!("nodes {nodes}\n{quorum}begin\nafter 1s\n{faults}\nafter 5s\n");
        let history = play_checked(&script).history;
        let mut steps = history.incidents.iter().flat_map(|incident| &incident.steps);
        let loss = steps.find(|step| step.label == "quorum lost").expect("quorum is lost");
        let text = format!("{} {}", loss.text, loss.reasons.join("; "));
        assert!(text.contains(expected), "{faults}: {text}");
    }
}

#[test]
fn placement_counts_roles_and_names_the_nodes_that_were_ruled_out() {
    // n1 keeps both core groups, which do not outweigh Hello on n2.
    assert_reasons(
        "move Web to n3\nafter 5s\nkill n3\nafter 5s",
        "Web moved to n1",
        &["n1 was chosen because it had 0 roles and n2 had 1"],
    );
    assert_reasons(
        "pause n3\nafter 5s\nkill n1\nafter 5s",
        "Web moved to n2",
        &["n2 was chosen because it is the only suitable node (n3 is paused)"],
    );
}

#[test]
fn tie_between_nodes_is_explained() {
    let steps = "move Hello to n1\nafter 5s\nmove Web\nafter 5s";
    assert_reasons(
        steps,
        "Web moved to n2",
        &["it and n3 had 0 roles each, and the lower node ID breaks the tie"],
    );
}

#[test]
fn failover_of_several_roles_has_three_titles() {
    let history =
        play("move Hello to n1\nafter 5s\nApp takes 2s online\nkill n1\nafter 10s").history;
    let killed_at = history.incidents.last().expect("the kill is an incident").from;
    let mut titles: Vec<&str> = (killed_at - 1..history.to)
        .filter_map(|at| Some(history.headline_at(at)?.title.as_str()))
        .collect();
    titles.dedup();
    assert_eq!(
        titles,
        ["Healthy", "n1 is down. Not all roles are online.", "n1 is down. Hello and Web are back."]
    );
}

#[test]
fn equal_timeouts_are_attributed_to_the_nearest_survivor() {
    let settings = "cluster properties SameSubnetDelay=1000 SameSubnetThreshold=20\nafter 5s";
    for (fault, property) in [("kill n4", "SameSubnetDelay"), ("kill site B", "CrossSiteDelay")] {
        let history = play_at_sites(&format!("{settings}\n{fault}\nafter 30s")).history;
        assert_reasons_in(&history, "no heartbeat", &[property]);
    }
}

#[test]
fn quarantine_is_reported_with_its_cause_and_its_end() {
    let steps = "set QuarantineThreshold 1\nset QuarantineDuration 1800\nkill n3\nafter 5s\n\
        start n3\nafter 5s\ncluster node start n3 --clear-quarantine\nafter 5s";
    let history = play(steps).history;
    let expected = ["QuarantineThreshold (1)", "lasts 30 min", "start n3 --clear-quarantine"];
    assert_reasons_in(&history, "n3 was quarantined.", &expected);
    assert_reasons_in(&history, "n3 left quarantine.", &[]);
}

#[test]
fn surviving_side_is_given_its_deciding_count() {
    assert_reasons("partition n1 | n2 n3\nafter 5s", "removed", &["with 2 of 3 votes"]);
    let history = play_at_sites("after 1s\nkill site A\nafter 30s").history;
    assert_reasons_in(&history, "removed", &["with 3 of 5 votes, including the witness's"]);
}

#[test]
fn stop_of_a_node_shows_how_the_votes_were_adjusted() {
    // The witness votes only when the number of nodes is even.
    let history = play_at_sites("stop n4\nafter 5s\nstop n3\nafter 5s").history;
    assert_reasons_in(&history, "n4 was stopped", &["to 3 votes: n1, n2 and n3"]);
    assert_reasons_in(&history, "n3 was stopped", &["to 3 votes: n1 and n2, plus the witness"]);
}

#[test]
fn node_that_loses_quorum_names_the_roles_that_it_stopped() {
    assert_reasons("partition n1 | n2 n3\nafter 5s", "n1 lost quorum", &["it stopped Web,"]);
}

#[test]
fn node_that_has_not_rejoined_did_not_lose_its_vote_to_an_odd_total() {
    let run = play("stop n3\nafter 5s\nkill n1 n2\nstart n3\nafter 5s");
    let mut engines = run.world.machines().values().filter_map(|machine| machine.engine.as_ref());
    let engine = engines.next().expect("n3 runs");
    let state = engine.state();
    let node = &state.nodes[&engine.config().node];
    let why = wolfden_view::why_node_has_no_vote(state, &state.votes_in_force(), node, true);
    assert_eq!(why, Some(NoVote::NotMember));
}

/// Two of five nodes do not end the force, so only n1 votes.
#[test]
fn node_of_a_forced_cluster_did_not_lose_its_vote_to_an_odd_total() {
    let text =
        "nodes 5\nbegin\nkill n1 n2 n3 n4 n5\nforce n1\nstart n2\nuntil n2 is up\nuntil settled";
    let mut runner = SimRunner::new(Replicas::Independent);
    assert_eq!(run_script(&parse(text).expect("a valid scenario"), &mut runner), []);

    let state = runner.world_ref().and_then(World::newest_state).expect("a cluster");
    let node = state.find_node("n2").expect("a node");
    let why = wolfden_view::why_node_has_no_vote(state, &state.votes_in_force(), node, true);
    assert_eq!(why, Some(NoVote::Forced));
}
