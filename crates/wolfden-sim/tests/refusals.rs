//! Each situation in which the cluster refuses a request, with every command that can meet it. The
//! codes are those of MS-CMRP (docs/reference/cmrp-rules.md) and docs/reference/windows.

use wolfden_api::codes::win32::*;

/// G is online on n1, where its resource Spare is offline. H is offline on n1, and Far on n2.
const SETUP: &str = "nodes 3
    disk Q
    group G on n1
    resource Base in G
    resource App in G depends [Base]
    online G
    resource Spare in G
    group H on n1
    resource Idle in H
    group Far on n2
    begin";

/// Semicolons separate the lines of `situation`, and the commands of each refusal.
#[track_caller]
fn check(situation: &str, refusals: &[(u32, &str)]) {
    let mut script = format!("{SETUP}\n{}\n", situation.replace(';', "\n"));
    for (code, commands) in refusals {
        for command in commands.split(';') {
            script += &format!("expect refused {code}: {}\n", command.trim());
        }
    }
    crate::assert_passes(&script);
}

#[test]
fn group_is_moving() {
    check(
        "App takes 60s offline; move G to n2",
        &[
            (
                ERROR_CLUSTER_GROUP_MOVING,
                "offline G; move G; move G to n3; online Spare; offline Base",
            ),
            (
                ERROR_CLUSTER_GROUP_MOVING,
                "fail Base on request; cluster resource move-group Spare H",
            ),
            (ERROR_CLUSTER_GROUP_MOVING, "cluster resource move-group Idle G"),
            (ERROR_INVALID_STATE, "online G"),
        ],
    );
    check(
        "App takes 60s offline; drain n1",
        &[
            (ERROR_CLUSTER_GROUP_MOVING, "online G"),
            (ERROR_CLUSTER_NODE_DRAIN_IN_PROGRESS, "drain n1"),
        ],
    );
}

#[test]
fn group_is_being_deleted() {
    check(
        "App takes 60s offline; cluster group delete G --force",
        &[
            (
                ERROR_GROUP_NOT_AVAILABLE,
                "offline G; move G; move G to n3; online Spare; offline Base",
            ),
            (ERROR_GROUP_NOT_AVAILABLE, "fail Base on request; cluster resource move-group Idle G"),
            (ERROR_GROUP_NOT_AVAILABLE, "cluster resource create New --group G --type Simulated"),
            (ERROR_INVALID_STATE, "online G"),
        ],
    );
}

#[test]
fn resource_is_pending() {
    check(
        "Spare takes 60s online; online Spare",
        &[
            (ERROR_INVALID_STATE, "online Spare; offline Spare; online G; move G; delete Spare"),
            (ERROR_INVALID_STATE, "cluster resource remove-owner Spare n1"),
            (ERROR_RESOURCE_ONLINE, "cluster resource add-dependency Spare Base"),
            (ERROR_RESOURCE_ONLINE, "cluster resource depend Spare [Base]"),
            (ERROR_RESOURCE_ONLINE, "cluster resource move-group Spare Far"),
        ],
    );
}

#[test]
fn resource_waits_for_its_provider() {
    let waiting = "offline Base; until settled; Base takes 60s online; online App";
    check(
        waiting,
        &[
            (ERROR_INVALID_STATE, "online App; offline App; delete App"),
            (ERROR_RESOURCE_ONLINE, "cluster resource add-dependency App Spare"),
        ],
    );
    check(
        &format!("{waiting}; pause n1"),
        &[(ERROR_SHARING_PAUSED, "online App; online G"), (ERROR_INVALID_STATE, "offline Base")],
    );
}

#[test]
fn resource_is_in_the_wrong_state() {
    check(
        "",
        &[
            (ERROR_INVALID_STATE, "delete App; fail Idle on request; cluster group cancel G"),
            (
                ERROR_INVALID_STATE,
                r#"cluster resource remove-owner App n1; set Type "Simulated Disk" of App"#,
            ),
            (ERROR_RESOURCE_ONLINE, "cluster resource add-dependency App Spare"),
            (ERROR_RESOURCE_ONLINE, "cluster resource depend App [Spare]"),
            (ERROR_RESOURCE_ONLINE, "cluster resource move-group App Far"),
        ],
    );
    check(
        r#"cluster resource depend App "[Base] or [Spare]""#,
        &[(ERROR_RESOURCE_ONLINE, "cluster resource remove-dependency App Base")],
    );
}

#[test]
fn node_is_paused() {
    check(
        "pause n1",
        &[
            (ERROR_SHARING_PAUSED, "online H; online Idle; move Far to n1; online Far on n1"),
            (ERROR_HOST_NODE_NOT_AVAILABLE, "drain n2 to n1"),
            (ERROR_CLUSTER_NODE_NOT_PAUSED, "resume n2"),
        ],
    );
    check(
        "pause n2; pause n3",
        &[
            (ERROR_HOST_NODE_NOT_AVAILABLE, "move G; evict n1"),
            (ERROR_CLUSTER_NODE_DOWN, "drain n1"),
        ],
    );
}

#[test]
fn node_is_stopping() {
    check(
        "set DrainOnShutdown 0; App takes 60s offline; stop n1; after 1s",
        &[
            (ERROR_HOST_NODE_NOT_AVAILABLE, "move Far to n1; online Far on n1; drain n2 to n1"),
            (ERROR_CLUSTER_SHUTTING_DOWN, "online H; online Idle"),
        ],
    );
}

#[test]
fn node_is_down() {
    check(
        "kill n3; until settled",
        &[
            (ERROR_HOST_NODE_NOT_AVAILABLE, "move G to n3; online H on n3; drain n1 to n3"),
            (ERROR_CLUSTER_NODE_DOWN, "pause n3; drain n3; resume n3"),
        ],
    );
}

#[test]
fn owner_is_not_fenced_yet() {
    check(
        "kill n1; until n1 is Down",
        &[
            (ERROR_HOST_NODE_NOT_AVAILABLE, "online H; online Idle; move H; move G to n2"),
            (ERROR_HOST_NODE_NOT_AVAILABLE, "cluster resource move-group Idle Far"),
            (ERROR_CLUSTER_NODE_NOT_READY, "evict n1"),
        ],
    );
}

#[test]
fn node_cannot_host_the_group() {
    check(
        "cluster resource remove-owner Idle n2",
        &[
            (ERROR_HOST_NODE_NOT_GROUP_OWNER, "move H to n2; online H on n2"),
            (ERROR_HOST_NODE_NOT_RESOURCE_OWNER, "cluster resource move-group Idle Far"),
            (ERROR_CLUSTER_NODE_NOT_FOUND, "cluster resource remove-owner Idle n2"),
            (
                ERROR_OBJECT_ALREADY_EXISTS,
                "cluster resource add-owner Idle n1; cluster resource add-owner App n1",
            ),
            (ERROR_INVALID_TARGET_HANDLE, "drain n1 to n1"),
        ],
    );
    check(
        "cluster resource remove-owner Idle n1; pause n2; pause n3",
        &[
            (ERROR_HOST_NODE_NOT_RESOURCE_OWNER, "online H"),
            (ERROR_NODE_CANT_HOST_RESOURCE, "online Idle"),
        ],
    );
    check(
        "set private Memory 100 of n2; set private StartMemory 200 of Idle",
        &[(ERROR_NODE_CANT_HOST_RESOURCE, "move H to n2; online H on n2")],
    );
    check(
        "set ClusterEnforcedAntiAffinity 1; rule Apart DifferentNode G H Far",
        &[(ERROR_NODE_CANT_HOST_RESOURCE, "online H; online Idle; move H to n2; online H on n2")],
    );
}

#[test]
fn group_is_locked() {
    check(
        "set LockedFromMoving 1 of G; move G to n1; online G on n1",
        &[(ERROR_CLUSTER_RESOURCE_LOCKED_STATUS, "move G; move G to n2; online G on n2")],
    );
}

#[test]
fn dependency_is_impossible() {
    check(
        "",
        &[
            (ERROR_CIRCULAR_DEPENDENCY, "cluster resource add-dependency Base App"),
            (ERROR_CIRCULAR_DEPENDENCY, "cluster resource depend Base [App]"),
            (ERROR_INVALID_PARAMETER, "cluster resource add-dependency App App"),
            (ERROR_INVALID_PARAMETER, "cluster resource add-dependency App Idle"),
            (ERROR_INVALID_PARAMETER, "cluster resource depend App [Idle]; depend G on G"),
            (ERROR_INVALID_PARAMETER, r#"cluster group depend G "[H] or [Far]""#),
            (ERROR_DEPENDENCY_ALREADY_EXISTS, "cluster resource add-dependency App Base"),
            (ERROR_DEPENDENCY_ALREADY_EXISTS, r#"cluster resource depend App "[Base] and [Base]""#),
            (ERROR_DEPENDENCY_NOT_FOUND, "cluster resource remove-dependency App Spare"),
            (ERROR_DEPENDENCY_NOT_FOUND, "cluster group remove-dependency G H"),
            (ERROR_DEPENDENT_RESOURCE_EXISTS, "delete Base"),
        ],
    );
}

#[test]
fn set_does_not_allow_it() {
    check(
        "cluster group-set create S; cluster group-set create Empty
         cluster group-set add S G; cluster group add-dependency H S
         rule Apart DifferentNode G H",
        &[
            (ERROR_ALREADY_EXISTS, "cluster group-set add S G"),
            (
                ERROR_OBJECT_IN_LIST,
                "cluster group-set add Empty G; cluster affinity-rule add Apart G",
            ),
            (
                ERROR_NOT_FOUND,
                "cluster group-set remove S H; cluster affinity-rule remove Apart Far",
            ),
            (ERROR_DIR_NOT_EMPTY, "cluster group-set delete S"),
            (ERROR_DEPENDENCY_ALREADY_EXISTS, "cluster group add-dependency H S"),
            (ERROR_INVALID_PARAMETER, "cluster group-set add-dependency S Empty"),
            (ERROR_INVALID_PARAMETER, "cluster group-set add-dependency Empty S"),
            (ERROR_OBJECT_ALREADY_EXISTS, "cluster group-set create s"),
        ],
    );
}

#[test]
fn sets_cannot_depend_on_each_other() {
    let sets = "cluster group-set create S; cluster group-set add S G
         cluster group-set create T; cluster group-set add T H";
    check(
        &format!("{sets}; cluster group-set add-dependency S T"),
        &[(ERROR_INVALID_PARAMETER, "cluster group-set add-dependency T S; depend H on G")],
    );
}

#[test]
fn object_is_needed_or_its_name_is_taken() {
    check(
        "",
        &[
            (ERROR_CORE_RESOURCE, r#"delete "Cluster Group" force; delete "Available Storage""#),
            (ERROR_DIR_NOT_EMPTY, "delete H; cluster restype unregister Simulated"),
            (ERROR_OBJECT_ALREADY_EXISTS, "cluster group create g"),
            (ERROR_OBJECT_ALREADY_EXISTS, "cluster resource create app --group H --type Simulated"),
            (ERROR_ALREADY_EXISTS, "cluster resource move-group Idle H"),
            (ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND, "set Type Missing of Idle"),
            (
                ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND,
                "cluster resource create New --group H --type Missing",
            ),
            (ERROR_INVALID_PARAMETER, "set RetryPeriodOnFailure 1000 of App"),
        ],
    );
}

#[test]
fn resource_is_the_witness() {
    check(
        "cluster resource move-group Q H; quorum disk only Q; until settled",
        &[
            (ERROR_CORE_RESOURCE, "delete Q; delete H force"),
            (ERROR_INVALID_OPERATION_ON_QUORUM, "offline Q; offline Q force; offline H; restart Q"),
            (
                ERROR_INVALID_OPERATION_ON_QUORUM,
                "cluster resource remove-owner Q n1; cluster resource remove-owner Q n2",
            ),
            (ERROR_QUORUM_NOT_ALLOWED_IN_THIS_GROUP, "cluster resource move-group Q G"),
        ],
    );
}

#[test]
fn disk_cannot_be_the_witness() {
    check(
        "cluster resource move-group Q G; cluster resource add-dependency Q Base",
        &[(ERROR_DEPENDENCY_NOT_ALLOWED, "quorum node and disk Q; quorum disk only Q")],
    );
    check(
        "cluster resource move-group Q G; cluster resource add-dependency App Q",
        &[(ERROR_DEPENDENCY_NOT_ALLOWED, "quorum node and disk Q; quorum disk only Q")],
    );
    check(
        "cluster resource remove-owner Q n3",
        &[(ERROR_INVALID_OPERATION_ON_QUORUM, "quorum node and disk Q; quorum disk only Q")],
    );
    check(
        "set private MaintenanceMode 1 of Q",
        &[(ERROR_INVALID_STATE, "quorum node and disk Q; quorum disk only Q")],
    );
    check(
        "cluster resource move-group Q G; set ResiliencyPeriod 60 of G",
        &[
            (ERROR_QUORUM_NOT_ALLOWED_IN_THIS_GROUP, "quorum node and disk Q; quorum disk only Q"),
            (ERROR_RESOURCE_ONLINE, r#"cluster resource move-group Q "Cluster Group""#),
        ],
    );
}

#[test]
fn node_has_the_last_vote() {
    check(
        "set NodeWeight 0 of n2; set NodeWeight 0 of n3",
        &[(ERROR_CLUSTER_INVALID_NODE_WEIGHT, "set NodeWeight 0 of n1; evict n1")],
    );
}

#[test]
fn disk_cannot_be_shared() {
    check(
        "",
        &[
            (ERROR_RESOURCE_NOT_IN_AVAILABLE_STORAGE, "cluster disk share Q"),
            (ERROR_CLUSTER_RESTYPE_NOT_SUPPORTED, "cluster disk share App"),
            (ERROR_CLUSTER_INVALID_REQUEST, "cluster disk unshare Q"),
        ],
    );
    check(
        r#"cluster resource move-group Q "Available Storage"; offline Q; until settled"#,
        &[(ERROR_RESOURCE_NOT_ONLINE, "cluster disk share Q")],
    );
    check(
        r#"cluster resource move-group Q "Available Storage"; set EnableSharedVolumes 0"#,
        &[(ERROR_CLUSTER_INVALID_REQUEST, "cluster disk share Q")],
    );
    check(
        r#"cluster resource move-group Q "Available Storage"
         set private MaintenanceMode 1 of Q"#,
        &[(ERROR_CLUSTER_INVALID_REQUEST, "cluster disk share Q")],
    );
    check(
        r#"cluster resource move-group Q "Available Storage"
         cluster resource move-group App "Available Storage"
         cluster resource add-dependency Q App"#,
        &[(ERROR_CLUSTER_INVALID_REQUEST, "cluster disk share Q")],
    );
    check(
        r#"cluster resource move-group Q "Available Storage"
         cluster resource move-group App "Available Storage"
         cluster resource add-dependency App Q"#,
        &[(ERROR_DEPENDENT_RESOURCE_EXISTS, "cluster disk share Q")],
    );
}

#[test]
fn disk_is_a_shared_volume() {
    check(
        r#"cluster resource move-group Q "Available Storage"; cluster disk share Q"#,
        &[
            (ERROR_SPECIAL_GROUP, "cluster group online Volume1; cluster group offline Volume1"),
            (ERROR_SPECIAL_GROUP, "cluster group owners Volume1 n1"),
            (ERROR_CLUSTER_USE_SHARED_VOLUMES_API, "cluster resource move-group Q H"),
            (ERROR_CLUSTER_USE_SHARED_VOLUMES_API, "cluster resource move-group Idle Volume1"),
            (
                ERROR_CLUSTER_USE_SHARED_VOLUMES_API,
                "cluster resource create New --group Volume1 --type Simulated",
            ),
            (ERROR_NOT_QUORUM_CAPABLE, "quorum node and disk Q; quorum disk only Q"),
            (ERROR_CLUSTER_INVALID_REQUEST, "cluster disk share Q"),
            (ERROR_INVALID_PARAMETER, "cluster group params Volume1 RedirectedAccess=2"),
        ],
    );
    check(
        r#"cluster resource move-group Q "Available Storage"; cluster disk share Q
         offline Q; until settled"#,
        &[
            (ERROR_RESOURCE_NOT_ONLINE, "cluster group params Volume1 RedirectedAccess=1"),
            (ERROR_CLUSTER_USE_SHARED_VOLUMES_API, "set Type Simulated of Q"),
        ],
    );
    check(
        r#"cluster resource move-group Q "Available Storage"; cluster disk share Q
         set private MaintenanceMode 1 of Q"#,
        &[(ERROR_CLUSTER_INVALID_REQUEST, "cluster group params Volume1 RedirectedAccess=1")],
    );
}
