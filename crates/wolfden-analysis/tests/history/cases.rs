//! Situations that are easily told wrongly, each with what has to be said.

use std::fmt::Write as _;

use wolfden_engine::Effect;
use wolfden_history::{
    Fact, Headline, HeadlineSeverity, History, HistoryBuilder, Incident, IncidentKind,
    IncidentStep, NodeStatus, QuorumStatus, Record, RoleStatus, StateObserver,
};
use wolfden_sim::Replicas;
use wolfden_sim::scenario::{self, SimRunner};

use super::{Run, describe, play_checked};

/// Three nodes, with Web on n1 and Hello on n2.
pub(super) fn play(steps: &str) -> Run {
    let setup = "nodes 3\ngroup Web on n1\nresource App in Web\ngroup Hello on n2\n\
        resource Greeting in Hello\n";
    play_checked(&format!("{setup}online Web\nonline Hello\nbegin\n{steps}\n"))
}

/// Sites A and B with two nodes each, a witness at a third site, and Web on n1.
pub(super) fn play_at_sites(steps: &str) -> Run {
    let setup = "nodes 4\nsite A n1 n2\nsite B n3 n4\ncloud W at site C\nquorum node and cloud W\n\
        group Web on n1\nresource App in Web\nonline Web\n";
    play_checked(&format!("{setup}begin\n{steps}\n"))
}

fn titles(history: &History) -> Vec<&str> {
    history.incidents.iter().map(|incident| incident.title.as_str()).collect()
}

/// Each incident's title and summary.
pub(super) fn headings(history: &History) -> Vec<String> {
    let heading = |incident: &Incident| match incident.summary.as_str() {
        "" => incident.title.clone(),
        summary => format!("{}: {summary}", incident.title),
    };
    history.incidents.iter().map(heading).collect()
}

pub(super) fn steps(history: &History) -> Vec<String> {
    history
        .incidents
        .iter()
        .flat_map(|incident| &incident.steps)
        .map(|step| step.text.to_string())
        .collect()
}

pub(super) fn assert_has_step(history: &History, step: &str) {
    assert!(
        steps(history).iter().any(|told| told == step),
        "no '{step}' in\n{}",
        describe(history)
    );
}

fn headline(history: &History, after_ms: u64) -> &Headline {
    history.headline_at(history.from + after_ms).expect("there is a headline")
}

fn role_states(history: &History, role: &str) -> Vec<RoleStatus> {
    let mut states: Vec<RoleStatus> =
        history.role(role).expect("it has a lane").spans.iter().map(|span| span.state).collect();
    // A new owner begins a new span.
    states.dedup();
    states
}

fn node_states(history: &History, node: &str) -> Vec<NodeStatus> {
    history.node(node).expect("it has a lane").spans.iter().map(|span| span.state).collect()
}

#[test]
fn partition_is_neither_a_death_nor_a_loss_of_quorum() {
    let Run { history, .. } = play("after 1s\ncut n1 n2\ncut n1 n3\nafter 10s");
    assert_eq!(titles(&history), ["n1 was cut off from n2 and n3"]);
    let incident = &history.incidents[0];
    assert_eq!((incident.kind, incident.is_quorum_lost), (IncidentKind::Cut, false));
    assert_eq!(incident.roles, ["Web"]);
    assert_eq!(node_states(&history, "n1").last(), Some(&NodeStatus::NoQuorum));
    assert!(!node_states(&history, "n1").contains(&NodeStatus::Down));
    assert_eq!(role_states(&history, "Hello"), [RoleStatus::Online]);
    assert!(
        history.headlines.iter().all(|headline| headline.severity != HeadlineSeverity::QuorumLost)
    );
}

#[test]
fn outage_lasts_from_the_death_until_the_role_serves_again() {
    let Run { history, .. } =
        play("after 1s\nGreeting takes 2s online\nkill n2 n3\nafter 10s\nstart n2 n3\nafter 20s");
    let [outage] = &history.role("Hello").expect("it has a lane").outages[..] else {
        panic!("{history:#?}")
    };
    // Ten seconds without quorum, and two to start.
    assert!(outage.from == history.from + 1_000 && outage.length(0) > 12_000, "{outage:?}");
    assert_eq!(titles(&history), ["n2 and n3 were killed"]);
    assert!(history.incidents[0].is_quorum_lost);
    let without_quorum = headline(&history, 10_000);
    assert_eq!(without_quorum.title, "Quorum is lost. No roles are running.");
    assert_eq!(
        without_quorum.text.to_string(),
        "n1 has 1 of 3 votes; 2 are needed. n2 and n3 are down."
    );
}

#[test]
fn outage_begins_with_the_death_and_not_with_its_detection() {
    let Run { history, .. } = play("after 1s\nkill n1\nafter 10s");
    assert_eq!(headline(&history, 999).title, "Healthy");
    assert_eq!(headline(&history, 1_000).title, "n1 is down. Web is unavailable.");
    assert!(history.headlines.iter().all(|headline| !headline.title.contains("No roles are down")));
}

#[test]
fn failover_is_reported_in_four_steps() {
    let Run { history, .. } = play(
        "cluster group owners Web n1 n3\nafter 1s\nkill n1\nuntil Web is Online on n3\nafter 5s",
    );
    let [_, incident] = &history.incidents[..] else { panic!("{}", describe(&history)) };
    let steps: Vec<String> = incident.steps.iter().map(|step| step.text.to_string()).collect();
    assert_eq!(steps.len(), 4, "{steps:#?}");
    assert_eq!(steps[0], "n1 was killed. It hosted Web.");
    assert_eq!(
        steps[1],
        "The other nodes received no heartbeat from n1 for 1.0 s, so they removed it."
    );
    assert!(steps[2].ends_with("Web moved to n3, a preferred owner."), "{steps:#?}");
    assert_eq!(steps[3], "Web was online again on n3.");
    assert_eq!(
        history.headlines.last().expect("there is one").title,
        "n1 is down. Web is back on n3."
    );
}

#[test]
fn roles_that_return_together_are_reported_at_the_last_return() {
    let Run { history, .. } =
        play("move Hello to n1\nafter 5s\nApp takes 2s online\nkill n1\nafter 10s");
    let incident = history.incidents.last().expect("the kill is an incident");
    let step = incident.steps.last().expect("it has steps");
    assert!(step.text.to_string().contains("were online again"), "{}", describe(&history));

    let slowest = &history.role("Web").expect("it has a lane").outages[0];
    assert_eq!(Some(step.at), slowest.to);
    assert_eq!(step.label, "Web is back");
}

#[test]
fn missed_heartbeats_come_before_the_arbitration_and_the_removal_after_it() {
    let Run { history, .. } = play_checked(
        "nodes 2 timing real\ndisk Q\nquorum node and disk Q\nbegin\nkill n1\nafter 40s\n",
    );
    assert_eq!(
        steps(&history)[1..4],
        [
            "n2 had received no heartbeat from n1 for 20.0 s.",
            "n2 won the witness by arbitration.",
            "The remaining nodes removed n1."
        ]
    );
    // The last heartbeat was sent up to a second before the kill.
    let noticed_ms = history.incidents[0].steps[1].at - history.incidents[0].from;
    assert!((19_000..=21_000).contains(&noticed_ms), "{noticed_ms}");
}

#[test]
fn lost_challenge_is_reported_once_with_its_winner() {
    for timing in ["lab", "real"] {
        let Run { history, .. } = play_checked(&format!(
            "nodes 2 timing {timing}\ndisk Q\nquorum node and disk Q\nbegin\ncut n1 n2\nat 2min\n"
        ));
        let mut challenges = steps(&history);
        challenges.retain(|step| step.contains("challenged"));
        assert_eq!(challenges, ["n2 challenged for the witness and lost to n1."], "{timing}");
    }
}

#[test]
fn new_offline_resource_changes_neither_the_past_nor_the_service() {
    let Run { history, .. } =
        play("after 5s\ncluster resource create Spare --group Web --type Simulated\nafter 5s");
    assert_eq!(role_states(&history, "Web"), [RoleStatus::Online, RoleStatus::Partial]);
    let lane = history.role("Web").expect("it has a lane");
    assert!(lane.spans[0].to >= history.from + 5_000 && lane.outages.is_empty(), "{lane:?}");
    let now = headline(&history, 10_000);
    assert_eq!(
        (now.severity, now.title.as_str()),
        (HeadlineSeverity::Warning, "Web is partly online.")
    );
    assert!(!now.text.to_string().contains("Both roles are online"), "{now:?}");
    assert_eq!(headings(&history), ["Spare was created in Web"]);
}

#[test]
fn forced_quorum_is_reported_and_the_forced_node_did_not_die_with_the_others() {
    let Run { history, .. } =
        play("after 1s\nkill n1 n2\nafter 30s\nstop n3\nafter 5s\nforce n3\nafter 20s");
    let incident = &history.incidents[0];
    assert_eq!(incident.title, "n1 and n2 were killed");
    assert!(
        incident.summary.starts_with("quorum was lost; quorum was forced"),
        "{}",
        describe(&history)
    );
    assert_eq!(history.quorum.last().map(|span| span.state), Some(QuorumStatus::Forced));
    assert!(
        history
            .headlines
            .last()
            .expect("there is one")
            .title
            .starts_with("Quorum is forced on n3.")
    );
}

#[test]
fn forcing_quorum_on_a_running_node_does_not_kill_it() {
    let Run { history, .. } = play("after 1s\nkill n1 n2\nafter 30s\nforce n3\nafter 20s");
    let steps = steps(&history);
    assert!(steps.iter().any(|step| step.contains("forced on n3")), "{steps:#?}");
    assert!(!steps.iter().any(|step| step.contains("n3 was killed")), "{steps:#?}");
}

#[test]
fn role_that_runs_on_both_sides_of_a_forced_quorum_is_reported() {
    let Run { history, .. } =
        play("partition n1 | n2 n3\nafter 2500ms\nstop n1\nafter 1s\nforce n1\nafter 5s");
    let steps = steps(&history);
    assert!(
        steps.iter().any(|step| step.contains("began running twice, on n1 and n")),
        "{steps:#?}"
    );
    assert!(
        !steps.iter().any(|step| step.contains("joined") || step.contains("removed n2")),
        "{steps:#?}"
    );
    assert_has_step(&history, "The forced cluster continued without n2 and n3.");
}

#[test]
fn node_that_has_missed_changes_is_told_why_a_share_does_not_help() {
    for (witness, is_outdated) in [("share", true), ("disk", false)] {
        let Run { history, .. } = play_checked(&format!(
            "nodes 2\n{witness} W\nquorum node and {witness} W\nbegin\n\
             kill n2\nafter 10s\nkill n1\nstart n2\nafter 30s\n"
        ));
        let text = history.headlines.last().expect("there is one").text.to_string();
        assert_eq!(text.contains("missing from the database of n2"), is_outdated, "{text}");
    }
}

#[test]
fn end_of_the_forced_side_moves_and_removes_nothing() {
    let Run { history, .. } =
        play("partition n1 | n2 n3\nafter 5s\nkill n1\nforce n1\nafter 10s\nkill n1\nafter 10s");
    let last = history.incidents.last().expect("there is one");
    let labels: Vec<&str> = last.steps.iter().map(|step| step.label.as_str()).collect();
    assert_eq!(labels, ["n1 killed"], "{}", describe(&history));
}

#[test]
fn later_start_of_a_node_that_was_forced_once_forces_nothing() {
    let Run { history, .. } = play(
        "kill n2 n3\nafter 3s\nstop n1\nafter 3s\nforce n1\nafter 3s\nstart n2 n3\nafter 10s\n\
         kill n1\nafter 5s\nstart n1\nafter 5s",
    );
    assert!(
        steps(&history)
            .ends_with(&["n1 was started.", "n1 joined the cluster."].map(str::to_owned)),
        "{}",
        describe(&history)
    );
}

#[test]
fn headline_says_why_roles_stay_on_paused_nodes() {
    let Run { history, .. } = play("pause n2\npause n3\nafter 1s\nkill n1\nafter 10s");
    assert!(
        headline(&history, 11_000).text.to_string().contains("A paused node does not start roles"),
        "{}",
        describe(&history)
    );
    let setup = "nodes 2\ngroup Web on n1\nresource App in Web possible n1\nonline Web\nbegin\n";
    let Run { history, .. } = play_checked(&format!("{setup}pause n1 drain\nafter 10s\n"));
    assert!(
        headline(&history, 10_000).title.starts_with("n1 could not be drained."),
        "{}",
        describe(&history)
    );
    assert_has_step(&history, "n1 could not be drained. Web stayed there.");
}

#[test]
fn roles_on_a_paused_node_are_away_although_the_witness_starts() {
    let Run { history, .. } = play_checked(
        "nodes 2\ndisk Q\nquorum node and disk Q\nresource Name in \"Cluster Group\"\n\
         online \"Cluster Group\" on n1\n\
         begin\npause n2\nafter 5s\nkill n1\nafter 10s\n",
    );
    assert_eq!(
        role_states(&history, "Cluster Group").last(),
        Some(&RoleStatus::Unavailable),
        "{}",
        describe(&history)
    );
    assert_eq!(
        steps(&history).last().map(String::as_str),
        Some("Cluster Group is still unavailable: its owner 'n2' is paused.")
    );
}

#[test]
fn role_that_was_away_already_is_reported_with_the_fault_that_moves_it() {
    let Run { history, .. } =
        play("set RestartAction 0 of App\nfail App\nafter 10s\nkill n1\nafter 10s");
    let [_, failure, death] = &history.incidents[..] else { panic!("{}", describe(&history)) };
    assert_eq!(
        (failure.title.as_str(), failure.summary.as_str()),
        ("App failed", "Web was left failed")
    );
    assert!(death.summary.starts_with("Web moved to n"), "{}", describe(&history));
    // The length of its outage belongs to the incident that began it.
    let has_return = |steps: &[IncidentStep]| steps.iter().any(|step| step.label == "Web is back");
    assert!(has_return(&failure.steps) && !has_return(&death.steps), "{}", describe(&history));
}

#[test]
fn title_does_not_join_one_fault_with_the_roles_of_another() {
    let Run { history, .. } = play_checked(
        "nodes 5\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\nkill n5\nafter 10s\n\
         freeze n1\nafter 10s\n",
    );
    assert_eq!(
        history.headlines.last().expect("there is one").title,
        "n5 is down. No roles are down."
    );
    let Run { history, .. } = play("evict n1\nafter 10s");
    let now = history.headlines.last().expect("there is one").text.to_string();
    assert!(now.contains("Last outage: Web") && !now.contains("It was unavailable"), "{now}");
}

#[test]
fn role_that_no_node_can_host_is_not_said_to_have_moved() {
    let Run { history, .. } = play_checked(
        "nodes 3\ngroup Web on n1\nresource App in Web possible n1\nonline Web\nbegin\nkill n1\n\
         after 10s\n",
    );
    assert_eq!(history.incidents[0].summary, "no node could host Web");
    assert!(
        headline(&history, 10_000).text.to_string().contains("No node can host Web."),
        "{}",
        describe(&history)
    );
}

#[test]
fn repair_joins_only_the_incident_that_it_ends() {
    // Web can run only on n1, so its outage lasts. The cut comes before the death, or after it.
    let setup = "nodes 3\ngroup Web on n1\nresource App in Web possible n1\nonline Web\nbegin\n";
    for faults in ["cut storage of n2\nafter 5s\nkill n1", "kill n1\nafter 5s\ncut storage of n2"] {
        let Run { history, .. } =
            play_checked(&format!("{setup}{faults}\nafter 5s\nheal\nstart n1\nafter 10s\n"));
        let title_of = |repair: &str| {
            let has_repair = |incident: &&Incident| {
                incident.steps.iter().any(|step| step.text.to_string() == repair)
            };
            history.incidents.iter().find(has_repair).map(|incident| incident.title.as_str())
        };
        assert_eq!(title_of("n1 was started."), Some("n1 was killed"), "{}", describe(&history));
        assert_eq!(
            title_of("n2 was reconnected to the storage."),
            Some("n2 was reconnected to the storage")
        );
    }
}

#[test]
fn role_that_is_taken_offline_is_reported_and_has_no_outage() {
    let Run { history, .. } =
        play("move Web to n3\nafter 5s\noffline Web\nafter 18s\nonline Web\nafter 5s");
    assert_eq!(
        titles(&history),
        ["Web moved to n3", "Web was taken offline", "Web was started manually"]
    );
    assert_eq!(
        (history.incidents[1].kind, history.incidents[1].longest_outage_ms),
        (IncidentKind::Offline, None)
    );
    assert_has_step(&history, "Web came online on n3. It had been offline for 18.0 s.");
    let now = history.headlines.last().expect("there is one").text.to_string();
    assert!(now.ends_with("Web was offline for 18.0 s."), "{now}");
}

#[test]
fn empty_group_is_not_reported_as_offline() {
    for (group, is_reported) in [("Available Storage", false), ("Old", true)] {
        let Run { history, .. } = play_checked(&format!(
            "nodes 1\ngroup Old on n1\ngroup Files on n1\nresource Data in \"{group}\"\n\
             online Data\nbegin\noffline Data\nafter 2s\n\
             cluster resource move-group Data Files\nafter 5s\n\
             cluster resource move-group Data '{group}'\nonline Data\nafter 5s\n"
        ));
        let step = format!("As a result, {group} went offline on n1.");
        assert_eq!(steps(&history).contains(&step), is_reported, "{}", describe(&history));
        let now = history.headlines.last().expect("there is one").text.to_string();
        assert!(!now.contains("was offline"), "{now}");
    }
}

#[test]
fn eviction_is_reported_of_a_node_that_is_up_or_down() {
    for (before, expected) in [
        ("", &["n3 was evicted"][..]),
        ("stop n3\nafter 20s\n", &["n3 was stopped", "n3 was evicted"][..]),
        ("kill n3\nafter 5s\n", &["n3 was killed", "n3 was evicted"][..]),
    ] {
        let Run { history, .. } = play(&format!("{before}evict n3\nafter 10s"));
        assert_eq!(titles(&history), expected, "{}", describe(&history));
        assert_has_step(&history, "n3 was evicted.");
    }
}

#[test]
fn resource_that_keeps_serving_in_a_failed_role_is_reported() {
    let Run { history, .. } = play_checked(
        "nodes 3\ngroup Files on n1\nresource Data in Files\n\
         resource Docs in Files depends [Data]\n\
         resource Indexer in Files depends [Data] set RestartAction 0\n\
         online Files\nbegin\nafter 1s\nfail Indexer\nafter 5s\nonline Indexer\nafter 5s\n",
    );
    assert_eq!(headline(&history, 4_000).text.to_string(), "Docs is still online.");
    assert_eq!(history.incidents[0].summary, "Files was left failed; only part of Files was down");
}

#[test]
fn renamed_role_is_reported_by_its_new_name() {
    let Run { history, .. } = play("kill n1\nafter 10s\ncluster group rename Web Shop\nafter 1s");
    let now = &history.headlines.last().expect("there is one").title;
    assert!(now.starts_with("n1 is down. Shop is back"), "{now}");
    assert!(!history.incidents[0].summary.contains("restarted"), "{}", describe(&history));
}

#[test]
fn node_that_catches_up_does_not_repeat_an_old_move() {
    let Run { world, history, .. } =
        play("move Web to n3\nuntil Web is Online on n3\npause n2\nafter 10s");
    // It applies the whole log in one step.
    let engine = world
        .machines()
        .values()
        .find_map(|machine| machine.engine.as_ref())
        .expect("the nodes run");
    let effects: Vec<Effect> = engine
        .state()
        .recent_notices
        .notices()
        .map(|notice| Effect::Notice(notice.into()))
        .collect();
    let mut records = world.history_records();
    StateObserver::default().observe(world.now(), engine, &effects, &mut records);
    let mut builder = HistoryBuilder::default();
    records.into_iter().for_each(|record| builder.add(record));
    assert_eq!(titles(&builder.history(history.to)), ["Web moved to n3", "n2 was paused"]);
}

#[test]
fn old_state_of_a_forced_node_tells_nothing_new() {
    // n1 misses the pause, and the removal of n2.
    let Run { history, .. } = play(
        "kill n1\nafter 5s\npause n3\nafter 5s\nkill n2\nafter 5s\nkill n3\nafter 5s\nforce n1\n\
         after 10s",
    );
    assert!(!steps(&history).iter().any(|step| step.contains("resumed")), "{}", describe(&history));
    let is_left_out = |step: &IncidentStep| step.label == "left out";
    let told = history.incidents.iter().filter(|incident| incident.steps.iter().any(is_left_out));
    let numbers: Vec<u64> = told.map(|incident| incident.number).collect();
    assert_eq!(numbers, [history.incidents.len() as u64], "{}", describe(&history));
}

#[test]
fn cuts_that_lie_apart_are_steps_of_their_own() {
    let Run { history, .. } = play("after 1s\ncut n1 n2\nafter 400ms\ncut n1 n3\nafter 10s");
    assert_eq!(titles(&history), ["n1 was cut off from n2 and n3"]);
    let causes: Vec<u64> =
        history.incidents[0].causes.iter().map(|cause| cause.at - history.from).collect();
    assert_eq!(causes, [1_000, 1_400]);
    assert_has_step(&history, "The link between n1 and n3 was cut.");
}

#[test]
fn frozen_service_is_distinguished_from_a_frozen_machine() {
    let Run { history, .. } = play("after 1s\nfreeze service of n1\nafter 10s");
    let extent =
        "Only the Cluster service was suspended, so resources may run until its lease ends.";
    assert_has_step(&history, &format!("n1 was frozen. It hosted Web. {extent}"));
}

#[test]
fn removal_that_had_to_wait_for_quorum_does_not_understate_the_silence() {
    let Run { history, .. } = play("after 1s\nkill n1 n2\nafter 15s\nstart n2\nafter 30s");
    assert_has_step(
        &history,
        "The other nodes received no heartbeat from n1 for more than 1.0 s, so they removed it.",
    );
}

#[test]
fn orderly_stop_of_the_cluster_is_no_loss_of_quorum() {
    let Run { history, .. } = play("after 1s\nstop cluster\nafter 20s");
    assert_eq!(headline(&history, 20_000).title, "The cluster is stopped. No roles are running.");
}

#[test]
fn reasons_that_are_left_out_are_counted() {
    let roles = ["A", "B", "C", "D", "E", "F", "G", "H", "I", "J", "K"]
        .map(|role| format!("group {role} on n1\nresource R{role} in {role}\nonline {role}\n"));
    let Run { history, .. } =
        play_checked(&format!("nodes 3\n{}begin\nafter 1s\nkill n1\nafter 10s\n", roles.concat()));
    let reasons: Vec<&String> =
        history.incidents[0].steps.iter().flat_map(|step| &step.why).collect();
    assert!(reasons.iter().any(|reason| reason.ends_with("to see 1 more")), "{reasons:#?}");
}

#[test]
fn core_group_is_not_counted_as_a_role() {
    let roles = ["A", "B", "C", "D"]
        .map(|role| format!("group {role} on n1\nresource R{role} in {role}\nonline {role}\n"));
    let Run { history, .. } = play_checked(&format!(
        "nodes 2\ndisk Q\nquorum node and disk Q\n{}begin\nafter 1s\nkill n1\nafter 10s\n",
        roles.concat()
    ));
    assert_eq!(headline(&history, 500).text.to_string(), "All 4 roles are online.");
    assert_has_step(&history, "n1 was killed. It hosted 4 roles and Cluster Group.");
    assert_eq!(history.incidents[0].summary, "4 roles and Cluster Group moved to n2");
}

#[test]
fn thaw_is_one_incident() {
    let Run { history, .. } = play("freeze n1\nafter 10s\nthaw n1\nafter 10s");
    assert_eq!(titles(&history), ["n1 was frozen", "n1 was thawed"]);
    assert!(
        steps(&history).ends_with(&["n1 was thawed.", "n1 joined the cluster."].map(str::to_owned)),
        "{}",
        describe(&history)
    );
}

#[test]
fn service_that_ends_after_a_hang_says_why() {
    let Run { history, .. } =
        play("set ClusSvcHangTimeout 60\nafter 1s\nfreeze n3\nafter 65s\nthaw n3\nafter 10s");
    assert_eq!(titles(&history)[1..], ["n3 was frozen", "n3 was thawed"]);
    assert_has_step(
        &history,
        "The Cluster service on n3 shut itself down: it was unresponsive for 65 s \
         (HangRecoveryAction).",
    );
}

#[test]
fn role_that_loses_a_provider_is_reported_with_it() {
    let setup = "nodes 2\ngroup Web on n1\nresource A in Web\nresource B in Web\n\
        resource Disk in Web\n\
        resource App in Web depends ([A] or [B]) and [Disk]\nonline Web\nbegin\n";
    let Run { history, .. } =
        play_checked(&format!("{setup}cluster resource offline Disk --temporary\nafter 5s\n"));
    assert_eq!(history.incidents[0].kind, IncidentKind::Offline);
    assert_eq!(history.incidents[0].title, "Disk was taken offline");
    assert_has_step(
        &history,
        "The cluster stopped Web on n1: App depends on Disk, which an administrator has set \
         offline.",
    );
    let Run { history, .. } = play_checked(&format!(
        "{setup}offline A\nafter 5s\ncluster resource offline B --temporary\nafter 5s\n"
    ));
    assert_has_step(
        &history,
        "The cluster stopped Web on n1: App depends on A or B, all of which an administrator has \
         set offline.",
    );
}

#[test]
fn failback_is_attributed_to_the_resume_that_follows_a_start() {
    let Run { history, .. } = play(
        "drain n1\nafter 5s\nstop n1\nafter 5s\nstart n1\nafter 10s\n\
         cluster node resume n1 --failback Immediate\nafter 5s",
    );
    assert_eq!(
        headings(&history),
        [
            "n1 was paused to drain its roles: Web moved to n3",
            "n1 was stopped",
            "n1 was started",
            "n1 was resumed: Web moved to n1"
        ]
    );
}

#[test]
fn failover_that_ends_in_a_failback_is_not_a_restart() {
    let Run { history, .. } = play_checked(
        "nodes 3\ngroup Web on n1 preferred n1 set AutoFailbackType 1\nresource App in Web\n\
         online Web\nbegin\nApp takes 20s online\nkill n1\nuntil Web is Pending on n2\n\
         start n1\nuntil Web is Online on n1\n",
    );
    assert_eq!(history.incidents[0].summary, "Web moved away and back");
}

#[test]
fn preemption_is_a_step_of_the_failover_that_needs_it() {
    let Run { history, .. } = play_checked(
        "nodes 2\ngroup Small on n2 set Priority 1000\ngroup Large on n1 set Priority 3000\n\
         resource Tool in Small\nresource Engine in Large\n\
         set private Memory 4096 of n1\nset private Memory 4096 of n2\n\
         set private StartMemory 3000 of Tool\nset private StartMemory 3000 of Engine\n\
         online Small\nonline Large\nbegin\nkill n1\nafter 10s\n",
    );
    assert_eq!(titles(&history), ["n1 was killed"]);
    assert_eq!(history.incidents[0].roles, ["Large", "Small"]);
    assert_has_step(
        &history,
        "The cluster stopped Small on n2: Large has a higher priority and needs the memory.",
    );
}

#[test]
fn stop_of_the_cluster_removes_nobody() {
    let Run { history, .. } =
        play_checked("nodes 2\ndisk Q\nquorum node and disk Q\nbegin\nstop cluster\nafter 3s\n");
    assert_eq!(titles(&history), ["The cluster was stopped"]);
    // The node that takes the request knows at once that it stops. The other learns that a moment
    // later.
    assert_eq!(
        node_states(&history, "n1"),
        [NodeStatus::Up, NodeStatus::Leaving, NodeStatus::Down]
    );
    assert!(!steps(&history).iter().any(|step| step.contains("removed")), "{}", describe(&history));
}

#[test]
fn each_move_names_its_own_target() {
    let Run { history, .. } = play("move Web to n2\nmove Hello to n1\nafter 5s");
    assert_eq!(titles(&history), ["Hello moved to n1 and Web to n2"]);
}

#[test]
fn degraded_cluster_is_not_all_well() {
    for (fault, title) in [
        ("cut n1 n3", "The link between n1 and n3 is cut. No roles are down."),
        ("pause n3", "n3 is paused. No roles are down."),
        ("cut storage of n3", "n3 is cut off from the storage. No roles are down."),
    ] {
        let Run { history, .. } = play(&format!("{fault}\nafter 100ms"));
        let now = history.headlines.last().expect("there is one");
        assert_eq!((now.severity, now.title.as_str()), (HeadlineSeverity::Warning, title));
    }
}

#[test]
fn fault_at_the_very_beginning_is_reported_like_any_other() {
    let Run { history, .. } = play("kill n2\nafter 10s");
    assert_eq!(headline(&history, 0).title, "n2 is down. Hello is unavailable.");
    assert_eq!(node_states(&history, "n2"), [NodeStatus::Up, NodeStatus::Down]);
    let states =
        [RoleStatus::Online, RoleStatus::Unavailable, RoleStatus::Starting, RoleStatus::Online];
    assert_eq!(role_states(&history, "Hello"), states);
    assert_eq!(titles(&history), ["n2 was killed"]);
}

#[test]
fn nodes_that_die_together_are_both_reported() {
    let Run { history, .. } = play("after 1s\nkill n1 n2\nafter 10s");
    assert_eq!(
        history.incidents[0].steps[0].text.to_string(),
        "n1 and n2 were killed. They hosted Hello and Web."
    );
    for node in ["n1", "n2"] {
        let spans = &history.node(node).expect("it has a lane").spans;
        assert_eq!((spans[1].state, spans[1].from), (NodeStatus::Down, history.from + 1_000));
    }
}

/// The history that the other nodes have without a lab: no faults, and `lost` last answered at
/// `at`.
fn without_lab(run: &Run, lost: &str, at: u64) -> History {
    let is_known = |record: &Record| match &record.fact {
        Fact::Process { .. }
        | Fact::NodeDeleted { .. }
        | Fact::Cuts(_)
        | Fact::Command(_)
        | Fact::SettingUp(_)
        | Fact::KilledWithStorage { .. }
        | Fact::Stalled { .. } => false,
        Fact::Node { node, .. } | Fact::Resource { node, .. } | Fact::FaultApplied { node, .. } => {
            node != lost || record.at < at
        }
        Fact::LastHeard { node } | Fact::Delayed { node, .. } => node == lost,
        Fact::RecordsBegin { .. } | Fact::RecordsEnd { .. } | Fact::Replicated { .. } => true,
    };
    let mut builder = HistoryBuilder::default();
    builder.add(Record { at, fact: Fact::RecordsEnd { node: lost.to_owned() } });
    run.world.history_records().into_iter().filter(is_known).for_each(|record| builder.add(record));
    builder.history(run.history.to)
}

#[test]
fn without_a_lab_a_death_and_a_partition_are_both_reported_as_not_known() {
    for (fault, answered_ms) in [("kill n1", 500), ("kill n1", 999), ("partition n1 | n2 n3", 999)]
    {
        let run = play(&format!("after 1s\n{fault}\nafter 10s"));
        let history = without_lab(&run, "n1", run.history.from + answered_ms);
        assert_eq!(titles(&history), ["n1 stopped responding"], "{fault}");
        assert_eq!(node_states(&history, "n1"), [NodeStatus::Up, NodeStatus::Unknown], "{fault}");
        assert_eq!(history.not_answering, ["n1"]);
        let outage =
            |history: &History| history.role("Web").expect("it has a lane").outages[0].clone();
        let (told, real) = (outage(&history), outage(&run.history));
        // A last heartbeat may be in transit for 1 ms.
        assert!(
            !told.is_exact && told.from <= real.from + 1 && told.to == real.to,
            "{fault}: {told:?} covers {real:?}"
        );
        let last_step = history.incidents[0].steps.last().expect("it has steps").text.to_string();
        assert!(last_step.contains("lasted at most "), "{last_step}");
    }
}

#[test]
fn order_of_arrival_does_not_matter() {
    let run = play("after 1s\npartition n1 | n2 n3\nafter 8s\nheal\nafter 5s\nkill n2\nafter 8s");
    let (records, mut builder) = (run.world.history_records(), HistoryBuilder::default());
    // Second by second, the newest first, with a reader after each.
    for batch in records.chunk_by(|a, b| a.at / 1_000 == b.at / 1_000).rev() {
        batch.iter().for_each(|record| builder.add(record.clone()));
        builder.history(run.history.to);
    }
    assert_eq!(builder.history(run.history.to), run.history);
}

#[test]
fn records_grow_with_what_changes_and_not_with_the_size_of_the_cluster() {
    // Only the long run uses the largest cluster.
    let divisor = wolfden_test_support::sweep::stride(2).min(2);
    let nodes = 64 / divisor;
    let roles = 1_000 / divisor;
    let mut script = format!("nodes {nodes}\n");
    for role in 0..roles {
        let node = role % nodes + 1;
        writeln!(script, "group G{role} on n{node}\nresource R{role} in G{role}\nonline G{role}")
            .expect("writing to a String");
    }
    let mut runner = SimRunner::new(Replicas::Shared);
    runner.record_history();
    assert_eq!(
        scenario::run_script(
            &scenario::parse_file(&(script + "begin\n")).expect("a scenario"),
            &mut runner
        ),
        []
    );
    let mut world = runner.into_world().expect("it is formed");
    let at_rest = world.history_records().len();
    world.run_for(3_000);
    assert_eq!(world.history_records().len(), at_rest, "a cluster at rest records nothing");

    world.kill_service(*world.machines().keys().last().expect("there are nodes"));
    world.run_for(5_000);
    let records = world.history_records();
    let history = world.history().expect("it is recorded");
    let moved = history.incidents[0].roles.len();
    assert_eq!(moved, roles / nodes);
    // Each node misses the dead one and may lose its lease for a moment; each role stops, moves and
    // starts.
    assert!(
        records.len() - at_rest <= 5 * nodes + 10 * moved,
        "{} records",
        records.len() - at_rest
    );
    assert_eq!(history.incidents[0].steps.len(), 4, "{}", describe(&history));
}

#[test]
fn summary_does_not_pass_off_failed_attempts_as_a_failover() {
    for start in ["fail App", "offline Web\nwait 5s\nonline Web"] {
        let history =
            play(&format!("App fails online\n{start}\nwait 60s\nexpect Web Failed")).history;
        let summary = &history.incidents.last().expect("App has failed").summary;
        assert!(summary.ends_with("Web was left failed"), "{}", describe(&history));
    }
}

#[test]
fn nodes_that_join_because_of_a_death_are_part_of_its_incident() {
    let setup = "nodes 3\ndisk Q\nquorum node and disk Q\ngroup Web on n1\nresource App in Web\n\
        App takes 2s online\nonline Web\n";
    let faults = "cut n1 n3\nafter 6s\ncut n1 n2\nafter 20s\nexpect Web Online on n1\nkill n1\n\
        after 60s\nexpect n3 Up\n";
    let history = play_checked(&format!("{setup}begin\n{faults}")).history;
    assert_eq!(titles(&history).last(), Some(&"n1 was killed"), "{}", describe(&history));
}

#[test]
fn outage_is_blamed_on_its_cause_and_not_on_a_later_harmless_fault() {
    let link = ("cut n2 n5", "The link between n2 and n5 was cut");
    let deaths = ("kill n1 n2 n3", "n1, n2 and n3 were killed");
    let cases = [
        (link, "cut storage of n1"),
        (link, "cut storage of n5"),
        (link, "cut network 2 n1 n3"),
        (link, "cut network 2 of n5"),
        (link, "stop n4"),
        (link, "cut n3 n4\nwait 4s\nrestore n3 n4"),
        (deaths, "cut storage of n5"),
        (deaths, "cut n1 n5"),
        (deaths, "unplug n2"),
    ];
    for ((cause, title), harmless) in cases {
        let setup = "nodes 5 networks 2 timing real\ngroup Web on n5\nresource App in Web\n\
            online Web\nbegin";
        let Run { history, .. } =
            play_checked(&format!("{setup}\n{cause}\nwait 10s\n{harmless}\nwait 90s\n"));
        let blamed = history.incidents.iter().find(|incident| incident.roles == ["Web"]);
        assert_eq!(
            blamed.map(|incident| incident.title.as_str()),
            Some(title),
            "{harmless}\n{}",
            describe(&history)
        );
    }
}

#[test]
fn pulled_cable_is_reported_with_its_network() {
    let Run { history, .. } =
        play_checked("nodes 3 networks 2\nbegin\ncut network 2 of n3\nafter 5s\n");
    assert_eq!(titles(&history), ["n3's cable to Cluster Network 2 was pulled"]);
}

#[test]
fn cut_on_a_second_network_is_an_incident_of_its_own() {
    let setup = "nodes 3 networks 2\ngroup Web on n3\nresource App in Web\nonline Web\nbegin\n";
    for place in ["of n3", "n1 n3"] {
        let Run { history, .. } = play_checked(&format!(
            "{setup}cut network 2 {place}\nafter 5s\ncut network 1 {place}\nafter 10s\n\
             restore network 1 {place}\nafter 10s\n"
        ));
        let kinds: Vec<_> = history.incidents.iter().map(|incident| incident.kind).collect();
        let expected = [IncidentKind::Cut, IncidentKind::Cut, IncidentKind::Repaired];
        assert_eq!(kinds, expected, "{}", describe(&history));
        assert_eq!(history.incidents[0].steps.len(), 1, "{}", describe(&history));
    }
}

#[test]
fn renamed_network_is_not_cut_again() {
    let Run { history, .. } = play_checked(
        "nodes 3 networks 2\nbegin\ncut network 2 of n3\nafter 5s\n\
         cluster network rename 'Cluster Network 2' Spare\nafter 5s\ncut storage of n1\nafter 5s\n",
    );
    let cables = steps(&history).into_iter().filter(|step| step.contains("cable"));
    assert_eq!(cables.count(), 1, "{}", describe(&history));
}

#[test]
fn manual_restart_is_called_a_restart_however_slow_the_resource_is() {
    let Run { history, .. } =
        play("App takes 3s offline\nApp takes 3s online\nrestart App\nafter 10s");
    assert_eq!(titles(&history), ["App was restarted manually"]);
    let Run { history, .. } = play("offline App\nafter 5s\nonline App\nafter 10s");
    assert_eq!(titles(&history), ["App was taken offline", "App was started manually"]);
}

#[test]
fn short_freeze_restarts_nothing() {
    let Run { history, .. } = play("after 1s\nfreeze n1\nafter 300ms\nthaw n1\nafter 5s");
    assert_eq!(history.incidents[0].summary, "n1 answered again before the heartbeat timeout");
    let Run { history, .. } = play("after 1s\nfreeze n1\nafter 5s\nthaw n1\nafter 5s");
    assert!(!describe(&history).contains("answered again"), "{}", describe(&history));
}

#[test]
fn node_rejoins_before_its_role_fails_back() {
    let policy = "cluster group owners Web n1 n3\nset AutoFailbackType 1 of Web";
    let Run { history, .. } = play(&format!("{policy}\nkill n1\nafter 5s\nstart n1\nafter 5s"));
    let labels: Vec<&str> =
        history.incidents[2].steps.iter().map(|step| step.label.as_str()).collect();
    assert_eq!(labels[..3], ["n1 started", "n1 joined", "failback"]);
}

#[test]
fn witness_at_an_unreachable_site_cannot_be_won() {
    for (faults, expected) in [
        ("kill site C\nkill site A", "Too few votes are present"),
        ("cut site B C\nkill site A", "Too few votes are present"),
        ("cut site A C\nkill site A", "n3 and n4 may still win the witness"),
    ] {
        let Run { history, .. } = play_checked(&format!(
            "nodes 4\nsite A n1 n2\nsite B n3 n4\nshare W at site C\nquorum node and share W\n\
             group Web on n1\nresource App in Web\nonline Web\nbegin\n{faults}\nafter 5s\n",
        ));
        let text = headline(&history, 4_000).text.to_string();
        assert!(text.contains(expected), "{faults}: {text}");
    }
}

#[test]
fn survivors_may_still_win_a_witness_that_they_can_reach() {
    let hope = "n3 and n4 may still win the witness and keep quorum: they have 2 of 5 votes";
    for (cut, expected) in [("", hope), ("cut witness\n", "Too few votes are present")] {
        let Run { history, .. } = play_at_sites(&format!("kill site A\n{cut}after 5s"));
        let text = headline(&history, 4_000).text.to_string();
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn failure_of_a_site_is_not_followed_by_its_parts() {
    let Run { history, .. } = play_at_sites("kill site A\nafter 30s\nstart site A\nafter 5s");
    assert_eq!(titles(&history), ["Site A lost power", "Site A regained power"]);
    assert_has_step(&history, "Site A lost power. The nodes there hosted Cluster Group and Web.");
    assert!(!describe(&history).contains("killed"), "{}", describe(&history));
}

#[test]
fn stop_that_forcing_quorum_requires_is_not_a_step() {
    let Run { history, .. } = play("kill n1 n2\nafter 5s\nstop n3\nafter 1s\nforce n3\nafter 5s");
    assert!(!describe(&history).contains("n3 was stopped"), "{}", describe(&history));
}

#[test]
fn headline_mentions_only_real_roles_and_does_so_once() {
    let Run { history, .. } = play_at_sites("kill site A\nafter 30s");
    assert_eq!(headline(&history, 29_000).title, "n1 and n2 are down. Web is back on n3.");
    let Run { history, .. } = play("pause n3\nafter 1s");
    assert_eq!(headline(&history, 900).text.to_string(), "");
    let Run { history, .. } = play_checked("nodes 3\nbegin\nafter 1s\n");
    assert_eq!(headline(&history, 900).text.to_string(), "The cluster has no roles.");
}

#[test]
fn cable_is_followed_while_the_service_is_frozen() {
    let steps = "after 1s\nfreeze service of n1\nafter 100ms\nunplug n1\nafter 100ms\nplug n1\n\
                 after 100ms\nthaw n1\nafter 5s";
    let history = play(steps).history;
    let outages = &history.role("Web").expect("it has a lane").outages;
    assert_eq!(outages.iter().map(|outage| outage.length(0)).collect::<Vec<_>>(), [100]);
}

#[test]
fn outage_begins_with_the_failure_although_terminate_hangs() {
    let run = play("App hangs Terminate on n1\nfail App\nwait 1min");
    let lane = run.history.role("Web").expect("it is a role");
    let downtime_ms: u64 = lane.outages.iter().map(|outage| outage.length(run.history.to)).sum();
    assert!(downtime_ms > 59_000, "{lane:?}");
    assert_eq!(titles(&run.history), ["App failed"]);
}
