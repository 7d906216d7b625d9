//! What the cluster does when a library declines Offline (reference 01.4).

use wolfden_api::call::{Cause, Decline, Status};
use wolfden_api::codes::events::*;
use wolfden_api::{ChangeOptions, DrainMode, Operation};
use wolfden_engine::state::Command;
use wolfden_engine::state::ResourceState::*;

use super::role::*;

/// The default PendingTimeout.
const TIMEOUT_MS: u64 = 180_000;

#[test]
fn busy_library_is_asked_every_two_seconds_and_fails_after_its_pending_timeout() {
    let queued = ChangeOptions { queue_if_busy: true, ..Default::default() };
    for request in [
        offline_group(),
        Operation::RestartResource { resource: named("App") },
        Operation::RestartResource { resource: named("Disk") },
        // Only a move can be queued.
        Operation::OfflineGroup { group: WEB.into(), options: queued },
    ] {
        let mut cluster = role(APP_ON_DISK);
        cluster.apply(request);
        for rest_ms in [1, TIMEOUT_MS - 3_999] {
            report(&mut cluster, "App", busy());
            wait(&mut cluster, 1_999);
            assert_eq!(resource(&cluster, "App").state, WaitingToGoOffline);
            wait(&mut cluster, rest_ms);
            assert_eq!(resource(&cluster, "App").state, OfflineCallIssued);
        }
        let warnings = cluster.notices.iter().filter(|n| n.message.contains("stays online"));
        assert_eq!(warnings.map(|n| &n.reasons[0]).collect::<Vec<_>>(), ["'App' is busy"]);

        report(&mut cluster, "App", busy());
        report(&mut cluster, "App", Status::Terminated);
        assert_eq!(event_count(&cluster, RCM_RESOURCE_FAILURE), 1);
    }
}

#[test]
fn busy_resource_that_is_wanted_again_stays_online_and_gets_a_new_timeout() {
    let mut cluster = role(APP_ON_DISK);
    for _ in 0..2 {
        cluster.apply(move_group(WEB, 2));
        report(&mut cluster, "App", busy());
        wait(&mut cluster, TIMEOUT_MS);
        cluster.apply(Operation::CancelMove { group: WEB.into() });
        report(&mut cluster, "App", busy());
        assert_eq!(cluster.group_summary(WEB), "Online on n1");
    }
}

#[test]
fn rejected_destination_abandons_a_move_at_once_and_fails_a_drain() {
    for (request, drain_events) in [(move_group(WEB, 2), 0), (pause(1, DrainMode::Normal), 1)] {
        let mut cluster = role(APP_ON_DISK);
        cluster.apply(request);
        let reason = Decline::DestinationRejected;
        report(&mut cluster, "App", Status::OfflineDeclined { reason, message: String::new() });
        assert_eq!(cluster.group_summary(WEB), "Online on n1");
        assert_eq!(event_count(&cluster, RCM_DRAIN_MOVE_FAILED), drain_events);
        assert_eq!(event_count(&cluster, EVENT_NODE_DRAIN_FAILED), drain_events);
    }
}

#[test]
fn resource_that_cannot_stay_is_terminated_although_it_is_busy() {
    let commands: [Command; 4] = [
        Operation::FailResource { resource: named("Disk") }.into(),
        Operation::DeleteGroup { group: WEB.into(), force: true }.into(),
        stop_n1().into(),
        pause(1, DrainMode::Forced).into(),
    ];
    for command in commands {
        let mut cluster = role(APP_ON_DISK);
        cluster.apply(command.clone());
        report(&mut cluster, "App", busy());
        assert_eq!(resource(&cluster, "App").state, Terminating, "{command:?}");
    }

    let mut cluster = role(&[("App", ""), ("Other", "")]);
    set(&mut cluster, "Other", &[("RestartThreshold", 0)]);
    report(&mut cluster, "Other", Status::Failed(Cause::IsAlive));
    report(&mut cluster, "App", busy());
    assert_eq!(resource(&cluster, "App").state, Terminating, "the group fails over");
}
