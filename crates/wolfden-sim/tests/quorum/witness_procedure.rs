//! `cluster quorum set` has the results of Set-ClusterQuorum.

use super::assert_passes;

#[test]
fn folder_gets_a_resource_that_is_deleted_with_the_witness() {
    assert_passes(
        r#"nodes 2
         begin
         cluster quorum set --file-share-witness /srv/one
         until votes n1 n2 witness
         cluster quorum set --file-share-witness /srv/two
         until votes n1 n2 witness
         cluster resource online "File Share Witness"
         cluster quorum set --no-witness
         expect refused 5007: cluster resource online "File Share Witness""#,
    );
}

#[test]
fn new_folder_is_refused_until_the_lost_owner_is_fenced() {
    assert_passes(
        r#"nodes 4 timing real
         cluster quorum set --file-share-witness /srv/one
         until votes n1 n2 n3 n4 witness
         begin
         cut witness
         kill n1 n2 n3 n4
         force n3
         after 5s
         expect refused 5072: cluster quorum set --file-share-witness /srv/two
         after 60s
         restore witness
         cluster quorum set --file-share-witness /srv/two"#,
    );
}

#[test]
fn offline_disk_is_brought_online_and_outlives_its_vote() {
    assert_passes(
        "nodes 2
         disk Q
         offline Q
         begin
         quorum node and disk Q
         until votes n1 n2 witness
         quorum node majority
         until settled
         expect Q Online",
    );
}

#[test]
fn available_disk_joins_the_core_group_from_another_node() {
    assert_passes(
        r#"nodes 2
         disk Q
         cluster resource move-group Q "Available Storage"
         move "Available Storage" to n2
         begin
         quorum node and disk Q
         expect Q Online on n1
         expect refused 183: cluster resource move-group Q "Cluster Group""#,
    );
}

#[test]
fn refused_change_leaves_the_disk_offline() {
    assert_passes(
        r#"nodes 2
         disk Q
         resource R in "Cluster Group" depends [Q]
         offline Q
         begin
         expect refused 5069: quorum node and disk Q
         expect Q Offline"#,
    );
}

#[test]
fn witness_that_does_not_work_leaves_the_previous_one() {
    assert_passes(
        "nodes 2
         share S
         disk Q
         offline Q
         set RestartAction 0 of Q
         quorum node and share S
         begin
         device Q fails
         expect refused 5027: quorum node and disk Q
         expect Q Offline
         expect S Online
         expect votes n1 n2 witness",
    );
}

#[test]
fn refused_change_leaves_the_core_group_on_its_node() {
    assert_passes(
        r#"nodes 3
         resource Name in "Cluster Group"
         online Name
         begin
         cut storage of n1 n2 n3
         expect refused 5027: cluster quorum set --file-share-witness /srv/one
         expect "Cluster Group" Online on n1"#,
    );
}
