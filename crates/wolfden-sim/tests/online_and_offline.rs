//! What an administrator's request does to related resources and groups (reference 02.2, 03.2).

/// G is online on n1. App needs Base, and Name needs either of two addresses. H is offline
/// on n2.
const SETUP: &str = "nodes 3
    disk Q
    group H on n2
    resource R in H
    group G on n1
    resource Base in G
    resource App in G depends [Base]
    resource Ip1 in G
    resource Ip2 in G
    resource Name in G depends [Ip1] or [Ip2]
    online G
    begin";

/// Semicolons separate the lines of `steps`.
#[track_caller]
fn check(steps: &str) {
    crate::assert_passes(&format!("{SETUP}\n{}\n", steps.replace(';', "\n")));
}

#[test]
fn resource_starts_only_the_providers_that_it_needs() {
    check(
        "offline Name; offline Ip2; after 1s; online Name; after 1s
         expect Name Online; expect Ip2 Offline",
    );
    // A failed provider does not count, and a provider's own providers are needed too.
    check(
        "set RestartAction 0 of Ip1; offline Name; offline Ip2; fail Ip1 on request; after 1s
         online Name; after 1s; expect Name Online; expect Ip2 Online",
    );
    check(
        "cluster resource add-dependency Name App; set RestartAction 0 of Base
         fail Base on request; after 1s; expect Name Offline
         online Name; after 1s; expect Name Online",
    );
    // A provider that cannot run on the owner does not count either.
    check(
        "move G to n2; after 1s; cluster resource remove-owner Ip1 n1; move G to n1; after 1s
         offline Name; offline Ip2; after 1s
         online Name; after 1s; expect Name Online on n1; expect Ip2 Online",
    );
}

#[test]
fn dependent_stays_offline_only_if_the_request_stopped_it() {
    check(
        "offline Ip1; after 1s; expect Name Online; offline Ip2; after 1s
         online Ip1; after 1s; expect Name Offline",
    );
    // Ip1 has failed, so Ip2 is the last provider.
    check(
        "set RestartAction 0 of Ip1; fail Ip1 on request; after 1s; offline Ip2; after 1s
         online Ip2; after 1s; expect Name Offline",
    );
    // Ip1 is still stopping, so Ip2 is the last provider.
    check(
        "Ip1 takes 5s offline; offline Ip1; offline Ip2; after 10s
         online Ip2; after 1s; expect Name Offline",
    );
    // App was stopped by a failure, not by the request.
    check(
        "set RestartAction 0 of Base; fail Base on request; after 1s; offline Base
         expect Base Offline; online Base; after 1s; expect App Online",
    );
    // App is losing its provider for another reason.
    check(
        "set RestartAction 0 of Base; App takes 5s offline; fail Base on request; after 1s
         offline Ip1; after 10s; online Base; after 1s; expect App Online",
    );
}

#[test]
fn group_offline_stops_a_resource_that_was_started_alone() {
    check("offline G; after 1s; online App; after 1s; offline G; after 1s; expect G Offline");
    check(
        "set RestartAction 0 of App; fail App on request; after 1s; offline G; after 1s
         expect G Offline",
    );
}

#[test]
fn start_that_is_only_scheduled_can_be_cancelled() {
    check(
        "set RestartDelay 10000 of App; fail App on request; after 1s; offline App; after 20s
         expect App Offline",
    );
    check(
        "offline Base; after 1s; Base takes 5s online; online App; pause n1; offline App
         resume n1; after 10s; expect Base Online; expect App Offline",
    );
}

#[test]
fn waiting_resource_can_be_failed() {
    check(
        "set RestartAction 0 of App; offline Base; after 1s; Base takes 5s online; online App
         fail App on request; expect App Failed",
    );
}

#[test]
fn online_request_ends_every_wait() {
    for request in ["online G", "online App"] {
        for wait in [
            "set GroupStartDelay 60000 of G; kill n1; after 10s",
            "set Priority 0 of G; kill n1; after 10s",
            "set ColdStartSetting 1 of G; stop cluster; after 10s; start n1 n2 n3; after 10s",
        ] {
            check(&format!("{wait}; expect App Offline; {request}; after 1s; expect App Online"));
        }
    }
    // G gets a fallback owner, because no other node can run Name.
    check(
        "cluster resource remove-owner Name n2; cluster resource remove-owner Name n3
         kill n1; after 10s; expect App Offline
         online App; after 1s; expect App Online",
    );
}

#[test]
fn resource_without_a_host_does_not_block_the_others() {
    check(
        "offline G; after 1s; cluster resource remove-owner Name n1; pause n2; pause n3
         online App; after 1s; expect App Online on n1",
    );
}

#[test]
fn dependency_is_removed_unless_it_is_a_running_alternative() {
    let remove = "cluster resource remove-dependency Name";
    check(&format!("offline Ip1; after 1s; {remove} Ip1; expect Name Online"));
    check(&format!("offline Name; after 1s; {remove} Ip1"));
    check(&format!("cluster resource add-dependency Name Base; {remove} Base"));
    check(r#"cluster resource depend App ""; offline Base; after 1s; expect App Online"#);
}

#[test]
fn soft_anti_affinity_does_not_refuse_a_move() {
    check(
        "online H; set AntiAffinityClassNames A of G; set AntiAffinityClassNames A of H
         after 1s; move G to n2; after 1s; expect G Online on n2",
    );
}

#[test]
fn pending_group_moves_to_a_named_node_or_from_a_paused_one() {
    let pending = "offline App; after 1s; App takes 60s online on n1; online App";
    check(&format!("{pending}; move G to n2; after 2s; expect G Online on n2"));
    check(&format!("{pending}; pause n1; pause n3; move G; after 2s; expect G Online on n2"));
}

#[test]
fn group_starts_when_its_provider_has_been_deleted() {
    check(
        "offline G; after 1s; R takes 60s online; online H; depend G on H; online G; after 1s
         expect G Pending; delete H force; after 1s; expect G Online",
    );
}

#[test]
fn former_witness_returns_to_available_storage() {
    let retire = "quorum node and disk Q; after 2s; quorum node majority; after 2s";
    let away = r#"move "Available Storage" to n2; after 1s"#;
    check(&format!("{away}; {retire}; cluster disk share Q"));
    // A group that has resources stays on its node, so the disk cannot join it.
    check(&format!(
        r#"cluster resource move-group R "Available Storage"; {away}; {retire}
         expect R Offline on n2; expect Q Online on n1"#
    ));
}

#[test]
fn restart_is_carried_out_completely_or_not_at_all() {
    check("pause n1; expect refused 70: restart Base; after 1s; expect G Online");
    check("App takes 90s offline; restart Base; expect G Pending; after 95s; expect G Online");
    check("offline App; after 1s; restart App; after 1s; expect App Online");
}

#[test]
fn resource_that_failed_during_a_move_starts_again_if_the_move_is_cancelled() {
    check(
        "App takes 20s offline; move G to n2; after 1s; fail Base; after 1s
         cluster group cancel G; after 30s; expect G Online on n1",
    );
}

/// Its restart policy has decided that it stays failed, so it is not stranded.
#[test]
fn failed_resource_stays_on_a_paused_node_when_another_node_joins() {
    crate::assert_passes(
        "nodes 3
         group G on n1
         resource R in G set RestartAction 0
         online G
         begin
         fail R
         after 5s
         pause n1
         stop n3
         after 1min
         start n3
         after 1min
         expect R Failed on n1",
    );
}
