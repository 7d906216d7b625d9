//! Moves that are cancelled, interrupted or locked, and how moves are reported.

use wolfden_api::{Level, Operation};
use wolfden_engine::Change;
use wolfden_engine::state::{CommandOutput, MoveKind};

use crate::state::steps::Step::*;
use crate::state::steps::{A, B, Step, check, cluster_after, resource_of};

// CLUSAPI_GROUP_MOVE_*.
const IGNORE_RESOURCE_STATUS: u32 = 1;
const RETURN_TO_SOURCE_NODE_ON_ERROR: u32 = 2;

const MOVE_OR_RETURN: Step<'_> = Begin(&MoveWithFlags(A, 2, RETURN_TO_SOURCE_NODE_ON_ERROR));

#[test]
fn cancelling_a_move_cancels_only_its_own_offline_call() {
    for (before, output) in [(Online(A), CommandOutput::Pending), (Offline(A), CommandOutput::Done)]
    {
        // If A was offline, the move interrupts its Online call, and there is no Offline call.
        let mut cluster =
            cluster_after(&[before, Begin(&Online(A)), Begin(&Offline(B)), MOVE_OR_RETURN]);
        assert_eq!(cluster.apply(Operation::CancelMove { group: A.into() }), output);
        let [a, b] = [A, B].map(|group| &cluster.state.resources[&resource_of(group)]);
        assert_eq!(a.cancelled == a.generation, output == CommandOutput::Pending);
        assert_ne!(b.cancelled, b.generation);
        assert_eq!(cluster.state.online_arguments(a).flags, 0);

        cluster.complete_all_calls();
        assert_eq!(cluster.group_summary(A), "Online on n1");
    }
}

#[test]
fn group_does_not_return_to_a_paused_source_or_after_another_move() {
    check(
        &[MOVE_OR_RETURN, FinishCall(A)],
        &[
            (&[Begin(&Pause(1)), Fail(A), WaitSeconds(10)], "A Online on n2"),
            (&[Begin(&Drain(2, 3)), FinishCall(A), Fail(A), WaitSeconds(10)], "A Online on n3"),
        ],
    );
    let state = cluster_after(&[MOVE_OR_RETURN, FinishCall(A), Begin(&Drain(2, 3))]).state;
    assert_eq!(state.online_arguments(&state.resources[&resource_of(A)]).flags, 0);
}

#[test]
fn group_of_a_lost_node_goes_only_to_an_available_node() {
    check(
        &[],
        &[
            (&[Begin(&Move(A, 2)), Begin(&Pause(2)), Kill(1)], "A Online on n3"),
            (&[Kill(2), Exclude(A, 3), Kill(1)], "A Offline on n3"),
            (&[Stop(3), Begin(&Move(A, 2)), Begin(&Stop(2)), Kill(1)], "not A moving to n2"),
        ],
    );
}

#[test]
fn library_lock_belongs_to_the_owner_node() {
    check(
        &[Lock(A, true), Lock(B, true)],
        &[
            (&[Move(A, 2)], "refused 5960, event 1071"),
            (&[MoveWithFlags(A, 2, IGNORE_RESOURCE_STATUS)], "not A locked, B locked"),
            // The commands of a test cluster come from n1.
            (&[Lock(A, false), Move(A, 2), Lock(A, true)], "refused 5023"),
        ],
    );
}

#[test]
fn move_is_logged_as_a_warning_unless_it_is_manual() {
    for (step, kind, level) in [
        (Move(A, 2), MoveKind::Manual, Level::Information),
        (Drain(1, 2), MoveKind::Drain, Level::Warning),
    ] {
        let notices = cluster_after(&[step]).notices;
        let arrival = Change::Owner { from: "n1".to_owned(), to: "n2".to_owned() };
        for change in [Change::MoveStarted(kind), arrival] {
            let notice = notices.iter().find(|notice| notice.change.as_ref() == Some(&change));
            assert_eq!(notice.map(|notice| notice.level), Some(level), "{change:?}");
        }
    }
}
