//! Values that are derived from the state and the registry: status bits and settings.

use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, Operation};

use crate::state::properties::{property_number, property_value};
use crate::state::test_cluster::TestCluster;

#[test]
fn isolation_marks_the_node_and_only_its_running_resources() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let group = cluster.create_online_group(0x10, "Web");
    let offline = cluster.create_resource(0x12, group, "Spare", "Generic Application");
    cluster.set_properties(&Object::Group(group), &[("ResiliencyPeriod", 60)]);
    cluster.fence_node(1);

    let n1 = Object::Node(NodeId(1));
    let status = |object| property_value(&cluster, object, "StatusInformation");
    assert_eq!(status(&n1), Value::dword(1));
    assert_eq!(status(&Object::Resource(Guid(0x11))), Value::qword(0x40));
    assert_eq!(status(&Object::Resource(offline)), Value::qword(0));
    assert_eq!(property_value(&cluster, &Object::Cluster, "FixQuorum"), Value::dword(0));
    assert_eq!(property_number(&cluster, &n1, "IsPrimary"), 0, "the core group has left");
    assert_eq!(property_number(&cluster, &n1, "NeedsPreventQuorum"), 0, "quorum was not forced");
}

#[test]
fn values_that_mean_none_are_read_as_none() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let (group, resource) = (cluster.create_online_group(0x10, "Web"), Guid(0x11));
    cluster.set_properties(&Object::Cluster, &[("QuarantineDuration", u32::MAX)]);
    cluster.set_properties(&Object::Group(group), &[("FailbackWindowEnd", 6)]);
    cluster.set_properties(&Object::Resource(resource), &[("RetryPeriodOnFailure", u32::MAX)]);
    let batch =
        Batch::at(Object::Resource(resource).key()).set_value("RestartAction", Value::dword(9));
    cluster.apply(Operation::Registry { batch });

    let state = &cluster.state;
    assert_eq!((state.config.quarantine_duration, state.config.lower_priority), (None, None));
    assert_eq!(state.groups[&group].config.failback_window, None, "the window has no start");
    assert_eq!(state.resources[&resource].config.retry_period, None);
    assert_eq!(state.resources[&resource].config.restart_action, 2, "out of range, so the default");

    // Only some properties accept 0xFFFFFFFF for "not set".
    let values = vec![("RestartAction".to_owned(), Some(Value::dword(u32::MAX)))];
    assert!(
        state
            .dry_run(Operation::SetProperties { object: Object::Resource(resource), values })
            .is_err()
    );
}
