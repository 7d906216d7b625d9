//! When a group that depends on other groups starts (reference 03.6).

use wolfden_api::object::Object;
use wolfden_api::{Guid, Millis, Operation, ProviderChange};
use wolfden_engine::state::NodeCommand;

use crate::state::properties::property_number;
use crate::state::steps::Step::*;
use crate::state::steps::{A, B, C, check, cluster_after};
use crate::state::test_cluster::TestCluster;

const SET: Object = Object::GroupSet(Guid(0x99));
/// CLUSGROUPSET_STATUS bits.
const PENDING: u64 = 1;
const ONLINE: u64 = 2;

fn seconds(count: u64) -> Millis {
    Millis(count * 1_000)
}

/// Two groups in a set, and a third one that depends on it. Nothing is online.
fn cluster_with_group_set() -> (TestCluster, [Guid; 2], Guid) {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let mut group = |id: u128, name: &str| {
        let group = cluster.create_group(id, name);
        cluster.create_resource(id + 1, group, &format!("{name} app"), "Generic Application");
        group
    };
    let (first, second, dependent) =
        (group(0x10, "First"), group(0x20, "Second"), group(0x30, "Last"));
    cluster.apply(Operation::CreateSet { set: SET, name: "Set".to_owned(), settings: Vec::new() });
    for group in [first, second] {
        cluster.apply(Operation::AddToSet { set: SET, group: group.into(), domains: None });
    }
    let change = ProviderChange::Add(SET);
    cluster.apply(Operation::SetProviders { dependent: Object::Group(dependent), change });
    (cluster, [first, second], dependent)
}

/// After how many seconds the dependent group starts. The groups of the set begin at once and are
/// online after 5 and 8 s.
fn dependent_start_delay_s(settings: &[(&str, u32)]) -> Option<u64> {
    let (mut cluster, providers, dependent) = cluster_with_group_set();
    if !settings.is_empty() {
        cluster.set_properties(&SET, settings);
    }
    let start = |cluster: &mut TestCluster, group: Guid| {
        cluster.apply(Operation::OnlineGroup {
            group: group.into(),
            node: None,
            options: Default::default(),
        })
    };
    providers.iter().for_each(|group| drop(start(&mut cluster, *group)));
    start(&mut cluster, dependent);
    for second in 0..100 {
        for (group, at) in providers.iter().zip([5, 8]) {
            if second == at {
                cluster.complete_calls(*group);
            }
        }
        cluster.now = cluster.now + seconds(1);
        cluster.apply(NodeCommand::Tick { at: cluster.now });
        if cluster.state.resources_of(dependent).any(|r| r.state.is_active()) {
            return Some(second + 1);
        }
    }
    None
}

#[test]
fn set_properties_decide_when_dependents_start() {
    for (settings, expected) in [
        // The dependent group starts StartupDelay after all groups of the set have begun to start.
        (&[][..], Some(20)),
        (&[("StartupDelay", 3)], Some(3)),
        // The delay counts from when all groups of the set are online, or from when the first one
        // is.
        (&[("StartupDelay", 3), ("StartupSetting", 2)], Some(11)),
        (&[("StartupDelay", 3), ("StartupSetting", 2), ("StartupCount", 1)], Some(8)),
        // If ReadyDelay is set, the groups of the set must also be ready.
        (&[("StartupDelay", 3), ("ReadyDelay", 0)], Some(9)),
        (&[("StartupDelay", 3), ("ReadyDelay", 30)], Some(38)),
        (&[("StartupDelay", 3), ("ReadyDelay", 30), ("ReadyCount", 1)], Some(35)),
        (&[("StartupDelay", 3), ("ReadyDelay", 30), ("ReadySetting", 1)], Some(30)),
    ] {
        assert_eq!(dependent_start_delay_s(settings), expected, "{settings:?}");
    }
}

#[test]
fn dependent_starts_after_group_dependency_timeout() {
    for (timeout, expected) in [(600, false), (30, true)] {
        let (mut cluster, _, dependent) = cluster_with_group_set();
        cluster.set_properties(&Object::Cluster, &[("GroupDependencyTimeout", timeout)]);
        cluster.apply(Operation::OnlineGroup {
            group: dependent.into(),
            node: None,
            options: Default::default(),
        });
        cluster.advance(seconds(29));
        assert_eq!(cluster.group_summary(dependent), "Pending on n1");
        cluster.advance(seconds(2));
        assert_eq!(
            cluster.group_summary(dependent) == "Online on n1",
            expected,
            "GroupDependencyTimeout {timeout}"
        );
    }
}

#[test]
fn groups_of_other_sets_wait_for_a_global_set() {
    for (is_global, expected) in [(0, "Online on n1"), (1, "Pending on n1")] {
        let (mut cluster, [first, _], _) = cluster_with_group_set();
        let other = Object::GroupSet(Guid(0x98));
        cluster.apply(Operation::CreateSet {
            set: other.clone(),
            name: "Other".to_owned(),
            settings: Vec::new(),
        });
        let group = cluster.create_group(0x40, "Fourth");
        cluster.create_resource(0x41, group, "Fourth app", "Generic Application");
        cluster.apply(Operation::AddToSet { set: other, group: group.into(), domains: None });
        cluster.set_properties(&SET, &[("IsGlobal", is_global)]);
        cluster.apply(Operation::OnlineGroup {
            group: group.into(),
            node: None,
            options: Default::default(),
        });
        cluster.complete_all_calls();
        assert_eq!(cluster.group_summary(group), expected, "IsGlobal {is_global}");
        // The groups in the set do not wait for their own set.
        cluster.apply(Operation::OnlineGroup {
            group: first.into(),
            node: None,
            options: Default::default(),
        });
        cluster.complete_all_calls();
        assert_eq!(cluster.group_summary(first), "Online on n1");
    }
}

#[test]
fn set_status_follows_its_groups() {
    let (mut cluster, providers, _) = cluster_with_group_set();
    let status = |cluster: &TestCluster| property_number(cluster, &SET, "StatusInformation");
    assert_eq!(status(&cluster), 0);
    for group in providers {
        cluster.apply(Operation::OnlineGroup {
            group: group.into(),
            node: None,
            options: Default::default(),
        });
    }
    assert_eq!(status(&cluster), PENDING);
    cluster.complete_all_calls();
    assert_eq!(status(&cluster), ONLINE);
}

#[test]
fn group_waits_for_the_providers_of_its_set_and_for_all_groups_of_a_provider_set() {
    let waits = "C Pending on n1, start delayed";
    check(
        &[Offline(A), Offline(C), WaitSeconds(60)],
        &[
            (&[AddToSet(C, 0, 0), Depend(SET, Object::Group(A)), Online(C)], waits),
            (
                &[AddToSet(A, 0, 0), AddToSet(B, 0, 0), Depend(Object::Group(C), SET), Online(C)],
                waits,
            ),
        ],
    );
}

#[test]
fn empty_set_is_neither_pending_nor_online() {
    assert_eq!(cluster_after(&[]).state.group_set_status(Guid(0x99)), 0);
}
