//! An address runs only while its node is connected to its network (reference 09).

use crate::assert_passes;

#[test]
fn alternative_address_fails_with_its_cable_and_starts_when_the_cable_is_back() {
    assert_passes(
        r#"nodes 3 networks 3
         group G on n1
         resource A in G
         resource B in G
         resource Name in G depends [A] or [B]
         set private Network "Cluster Network 2" of A
         set private Network "Cluster Network 3" of B
         begin
         cut network "Cluster Network 2" of n1
         after 5s
         online G
         after 5s
         expect A Offline
         restore all
         after 5s
         expect A Online
         expect no event 1069
         cut network "Cluster Network 2" of n1
         after 5s
         expect event 1069 1 times
         expect Name Online on n1"#,
    );
}

#[test]
fn address_that_waits_to_go_offline_fails_with_its_cable() {
    assert_passes(
        r#"nodes 3 networks 2
           group G on n1
           resource IP in G
           resource App in G depends [IP]
           set private Network "Cluster Network 2" of IP
           online G
           begin
           App takes 20s offline
           move G to n2
           cut network "Cluster Network 2" of n1
           after 5s
           cluster group cancel G
           until settled
           expect G Online
           expect n1 runs nothing"#,
    );
}

#[test]
fn address_fails_if_the_only_network_admits_no_clients() {
    assert_passes(
        r#"nodes 2
           group G on n1
           resource IP in G
           set private Network "Cluster Network 1" of IP
           set Role 1 of "Cluster Network 1"
           begin
           online G
           after 5s
           expect event 1223"#,
    );
}

#[test]
fn address_outside_all_subnets_fails_over_with_the_first_client_network() {
    assert_passes(
        r#"nodes 3 networks 2
           group G on n1
           resource IP of "IP Address" in G
           set private Address 172.16.10.130 of IP
           online G
           begin
           cut network "Cluster Network 2" of n1
           after 1min
           expect G Online on n1
           restore all
           cut network "Cluster Network 1" of n1
           after 1min
           expect G Online
           expect n1 runs nothing"#,
    );
}
