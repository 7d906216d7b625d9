//! A node that returns under its old id with a new store counts its incarnations from the start.
//! Its peers must not mistake its messages for outdated ones.

use super::assert_passes;

/// After `replacement`, one cut link between three nodes must remove only one of its ends. That
/// takes the link states of n3 (docs/internals/membership.md).
fn assert_n3_is_an_ordinary_member(replacement: &str) {
    let restart = "stop n3\nuntil settled\nstart n3\nuntil settled";
    assert_passes(&format!(
        "nodes 3
         group G on n1
         resource R in G
         online G
         until settled
         store of n3 is backed up
         {restart}
         {restart}
         {replacement}
         until settled
         move G to n3
         begin
         cut n1 n2
         after 10s
         expect quorum kept at n3
         expect G Online on n3
         expect outage of G 0s"
    ));
}

#[test]
fn node_that_was_evicted_and_added_again_is_a_new_peer() {
    assert_n3_is_an_ordinary_member("evict n3\nuntil settled\njoin n3");
}

#[test]
fn replaced_node_is_a_new_peer() {
    assert_n3_is_an_ordinary_member("kill n3\nuntil settled\njoin n3");
}

#[test]
fn restored_node_is_a_new_peer() {
    assert_n3_is_an_ordinary_member("store of n3 is rolled back\nafter 10s");
}

#[test]
fn leader_that_missed_a_return_keeps_the_new_store() {
    assert_passes(
        "nodes 3
         disk Q
         quorum disk only Q
         begin
         kill n2
         until settled
         evict n3
         until settled
         join n3
         until settled
         kill n3
         until settled
         kill n1
         start n2
         until quorum kept at n2
         start n3
         until n3 is Up",
    );
}

/// n1 has the only vote. n2 sends heartbeats throughout, unless it is killed.
#[test]
fn thawed_node_does_not_count_its_own_pause_as_the_silence_of_a_peer() {
    let frozen = "nodes 2 timing lab
         set LowerQuorumPriorityNodeID 2
         group Web on n2
         resource App in Web
         online Web
         begin
         freeze n1
         after 5s";
    let thawed = "thaw n1\nafter 5s";
    assert_passes(&format!("{frozen}\n{thawed}\nexpect Web online on n2"));
    assert_passes(&format!("{frozen}\nkill n2\n{thawed}\nexpect Web online on n1"));
}

/// n1 is still a member, so this is no cold start, which would move Web to its preferred node.
#[test]
fn only_voter_that_restarts_waits_to_hear_the_members() {
    assert_passes(
        "nodes 3 timing lab
         group Web on n2 preferred n3
         resource App in Web
         online Web
         begin
         kill n3
         until votes n2
         after 1s
         kill n2
         after 3s
         start n3
         cut n1 n2
         start n2
         after 300ms
         restore n1 n2
         after 10s
         expect Web online on n2",
    );
}

/// The timeout counts from the last heartbeat, so a shorter pause can make it expire too. The peer
/// may still find the link lost, but pruning takes longer than this test.
#[test]
fn pause_just_below_the_detection_time_does_not_time_out_a_peer() {
    for ms in (0..250).step_by(25) {
        assert_passes(&format!(
            "nodes 2 timing lab
             set LowerQuorumPriorityNodeID 2
             begin
             after {ms}ms
             write at n1
             freeze n1
             after 980ms
             thaw n1
             after 100ms
             expect no event 1135 at n1"
        ));
    }
}

/// The report of the cold start must not hold back a group that a client has just asked for.
#[test]
fn request_is_not_undone_by_a_late_report_of_the_cold_start() {
    let all_at_once = "kill n1 n2 n3\nafter 5s\nstart n2 n3";
    let only_voter = "kill n3\nuntil votes n2\nafter 1s\nkill n1 n2\nafter 5s\nstart n2";
    for restart in [all_at_once, only_voter] {
        assert_passes(&format!(
            "nodes 3 timing lab
             group Mail on n2 set ColdStartSetting 1
             resource Store in Mail
             online Mail
             begin
             {restart}
             until quorum kept at n2
             after 100ms
             online Mail from n2
             after 10s
             expect Mail Online"
        ));
    }
}
