//! Rules for cables and subnets that are Wolfden's own; those of Windows are in
//! `tests/conformance/subnets`.

use wolfden_sim::scenario;

/// A role with an address in each of the first two networks, online on n1.
const ROLE: &str = "group Ag on n1\nresource IpA in Ag\nresource IpB in Ag\n\
    resource Name in Ag depends [IpA] or [IpB]\n\
    set private Network \"Cluster Network 1\" of IpA\n\
    set private Network \"Cluster Network 2\" of IpB\n\
    online Ag\nbegin\n";

/// Runs a script that must pass, and returns its log.
fn check(script: &str) -> String {
    let report = scenario::run(script);
    let log = report.log.join("\n");
    assert!(report.failures.is_empty(), "{:?}\n{log}", report.failures);
    log
}

#[test]
fn node_sees_a_short_loss_of_its_only_link() {
    let log = check(
        "nodes 2\nset SameSubnetThreshold 20\nbegin\nunplug n2 for 500ms\nuntil settled\n\
         expect no event 1135\n",
    );
    let at = |time: &str, text: &str| {
        log.lines().any(|line| line.starts_with(time) && line.ends_with(text))
    };
    assert!(at("+0.000", "n2: The cable to network 'Cluster Network 1' is disconnected."), "{log}");
    assert!(
        at("+0.500", "n2: The cable to network 'Cluster Network 1' is connected again."),
        "{log}"
    );
}

#[test]
fn no_interface_is_blamed_while_the_rest_of_its_network_falls_silent() {
    for (delay, expected) in [("400ms", "no event"), ("700ms", "no event"), ("3s", "event")] {
        check(&format!(
            "nodes 3 networks 2\nbegin\ncut network 2 n1 n2\ncut network 2 n1 n3\nwait {delay}\n\
             cut network 2 n2 n3\nuntil network 2 Down\nexpect {expected} 1127\n"
        ));
    }
}

#[test]
fn short_loss_of_the_only_link_fails_nothing_whichever_node_leads() {
    for node in ["n1", "n2"] {
        let steps = format!(
            "unplug {node} for 500ms\nafter 10s\nexpect Ag Online on n1\nexpect no event 1069\n"
        );
        check(&format!("nodes 2 subnets n1 | n2\n{ROLE}{steps}"));
    }
}

#[test]
fn unplugged_node_loses_the_file_share() {
    check(
        "nodes 2\nshare W\nquorum node and share W\ngroup G on n1\nresource R in G\nonline G\n\
         begin\n\
         expect witness on n1\nunplug n1\nuntil G is Online on n2\nplug n1\nuntil n1 is Up\n",
    );
}

#[test]
fn address_of_another_subnet_cannot_be_brought_online() {
    check(&format!(
        "nodes 2 subnets n1 | n2\n{ROLE}expect refused 5035: online IpB\nexpect Ag Online\n"
    ));
}

#[test]
fn group_does_not_wait_for_the_unused_address_of_its_provider() {
    let dependent = "group App on n1\nresource R in App\n";
    check(&format!(
        "nodes 2 subnets n1 | n2\n{dependent}{ROLE}depend App on Ag\nonline App\n\
         until App is Online within 5s\n"
    ));
}

#[test]
fn pulled_cable_fails_only_the_address_that_was_online() {
    let steps = "cut network \"Cluster Network 2\" of n1\nuntil Ag is Online on n2\n\
        expect event 1069 1 times\n";
    let role = ROLE.replace("Network 2", "Network 3").replace("Network 1", "Network 2");
    check(&format!(
        "nodes 3 networks 1 subnets n1 n2 | n3\n{}{steps}",
        role.replace("on n1", "on n1 preferred n1 n2")
    ));
}

#[test]
fn two_unreachable_interfaces_log_a_partition() {
    crate::assert_passes(
        "nodes 2 networks 2
         begin
         cut network 2 n1 n2
         after 10s
         expect event 1126
         expect event 1129",
    );
}

#[test]
fn network_without_heartbeats_is_up_and_shows_only_pulled_cables() {
    let script = r#"nodes 3 networks 2
        set Role 0 of "Cluster Network 2"
        begin
        cut network 2 n1 n2
        wait 1min
        expect network "Cluster Network 2" Up
        expect network "Cluster Network 2" of n1 Up
        cluster lab cut network 2 of n1 --wait
        expect network "Cluster Network 2" of n1 Failed
        expect network "Cluster Network 2" Up"#;
    assert_eq!(wolfden_sim::scenario::run(script).failures, []);
}
