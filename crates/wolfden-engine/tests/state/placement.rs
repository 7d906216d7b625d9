//! The rules of placement that scenarios cannot express: what nodes report about libraries, locks,
//! and the flags of a drain.

use wolfden_api::call::Cause;
use wolfden_api::codes::{events, win32};
use wolfden_api::object::Object;
use wolfden_api::{DrainMode, Guid, NodeId, Operation};
use wolfden_engine::state::{DrainStatus, NodeCommand};

use crate::state::test_cluster::TestCluster;

const WEB: Guid = Guid(0x10);
const APP: Guid = Guid(0x11);
const TYPE: &str = "Generic Application";

/// Web runs on n2. The commands of a test cluster come from n1, so that is the node which reports
/// on its library.
fn cluster_with_web_on_n2() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    cluster.create_online_group(WEB.0, "Web");
    cluster.apply(move_web_to(2));
    cluster.complete_all_calls();
    cluster
}

fn move_web_to(node: u32) -> Operation {
    Operation::MoveGroup {
        group: WEB.into(),
        to: Some(NodeId(node).into()),
        options: Default::default(),
    }
}

fn report_library(cluster: &mut TestCluster, resource: Guid, error: Option<&str>) {
    cluster.apply(NodeCommand::LibraryChecked { resource, error: error.map(str::to_owned) });
    cluster.complete_all_calls();
}

// MS-CMRP 3.1.4.2.27.
#[test]
fn node_without_the_library_owns_the_group_only_as_a_last_resort_and_never_starts_it() {
    let mut cluster = cluster_with_web_on_n2();
    report_library(&mut cluster, APP, Some("it is not there"));
    let refusal = cluster.try_apply(move_web_to(1)).map_err(|refusal| refusal.code);
    assert_eq!(refusal, Err(win32::ERROR_CLUSTER_RESTYPE_NOT_SUPPORTED));
    cluster.fence_node(2);
    assert_eq!(cluster.group_summary(WEB), "Offline on n1");
    report_library(&mut cluster, APP, None);
    assert_eq!(cluster.group_summary(WEB), "Online on n1");
}

#[test]
fn library_that_is_found_missing_during_a_move_is_no_failure() {
    let mut cluster = cluster_with_web_on_n2();
    cluster.set_properties(&Object::Group(WEB), &[("FailoverThreshold", 0)]);
    cluster.apply(move_web_to(1));
    cluster.complete_calls(WEB);
    assert_eq!(cluster.group_summary(WEB), "Pending on n1");
    cluster.fail_resource(
        APP,
        Cause::NotOpen { code: win32::ERROR_MOD_NOT_FOUND, message: "it is not there".into() },
    );
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(WEB), "Online on n2");
    assert!(
        cluster.notices.iter().all(|notice| notice.event != Some(events::RCM_RESOURCE_FAILURE))
    );
}

// MS-CMRP 3.1.4.2.24 and 3.1.4.2.103.
#[test]
fn node_without_the_library_of_a_type_is_not_added_as_a_possible_owner() {
    let mut cluster = cluster_with_web_on_n2();
    let other = cluster.create_resource(0x12, WEB, "Other", TYPE);
    cluster
        .apply(Operation::RemovePossibleOwner { resource: other.into(), node: NodeId(1).into() });
    report_library(&mut cluster, APP, Some("it is not there"));
    assert_eq!(
        [1, 2].map(|node| cluster.state.lacks_type_library(TYPE, NodeId(node))),
        [true, false]
    );
    assert!(!cluster.state.lacks_type_library("IP Address", NodeId(1)), "it is another type");
    let add = Operation::AddPossibleOwner { resource: other.into(), node: NodeId(1).into() };
    let refusal = cluster.try_apply(add.clone()).map_err(|refusal| refusal.code);
    assert_eq!(refusal, Err(win32::ERROR_CLUSTER_RESTYPE_NOT_SUPPORTED));
    report_library(&mut cluster, APP, None);
    cluster.apply(add);
}

// MS-CMRP 3.1.4.2.125: without CLUSAPI_NODE_PAUSE_REMAIN_ON_PAUSED_NODE_ON_MOVE_ERROR the group
// moves anyway.
#[test]
fn flags_of_a_drain_decide_whether_a_locked_group_moves() {
    const REMAIN_ON_MOVE_ERROR: u32 = 1;
    for (drain, flags, expected) in [
        (false, 0, ("Online on n1", DrainStatus::NotInitiated)),
        (true, REMAIN_ON_MOVE_ERROR, ("Online on n1", DrainStatus::Failed)),
        (true, 0, ("Online on n2", DrainStatus::Completed)),
    ] {
        let mut cluster = TestCluster::new(1, &["n1", "n2"]);
        cluster.create_online_group(WEB.0, "Web");
        cluster.apply(NodeCommand::LockResource { resource: APP, reason: Some(1) });
        let mode = DrainMode::from_flags(drain, flags);
        cluster.apply(Operation::PauseNode { node: NodeId(1).into(), drain: mode, target: None });
        cluster.complete_all_calls();
        assert_eq!(
            (cluster.group_summary(WEB).as_str(), cluster.state.nodes[&NodeId(1)].drain),
            expected,
            "{mode:?}"
        );
    }
}

#[test]
fn group_of_a_lost_node_waits_for_memory_on_a_fallback_owner() {
    let mut cluster = cluster_with_web_on_n2();
    cluster.set_private(&Object::Node(NodeId(1)), &[("Memory", 2_048)]);
    cluster.set_private(&Object::Resource(APP), &[("StartMemory", 4_096)]);
    cluster.fence_node(2);
    assert_eq!(cluster.group_summary(WEB), "Offline on n1");
    cluster.start_node(2, None);
    assert_eq!(cluster.group_summary(WEB), "Online on n2");
}
