//! Draining and resuming a node, and the resources that may veto a drain.

use wolfden_api::Failback::{self, Immediate};
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_INVALID_FUNCTION, ERROR_SUCCESS};

use crate::state::steps::Step::*;
use crate::state::steps::{A, C, check, cluster_after};

#[test]
fn drain_ends_when_no_group_of_its_node_is_busy() {
    check(
        &[],
        &[
            (&[Begin(&Move(A, 2)), Begin(&Drain(3, 1))], "n3 drain Completed"),
            (&[Drain(1, 2), Pause(1)], "n1 drain Completed"),
            (&[Begin(&Move(A, 3)), Drain(1, 2)], "A Online on n3, n1 drain Completed"),
            (&[Lock(C, true), Begin(&Delete(C)), Drain(1, 2)], "n1 drain Completed"),
        ],
    );
}

#[test]
fn only_a_group_that_must_leave_goes_elsewhere_than_the_drain_target() {
    check(
        &[Exclude(A, 2)],
        &[
            (&[Drain(1, 2)], "A Online on n1, n1 drain Failed"),
            (&[Begin(&ForceDrain(1, 2))], "A moving to n3"),
            (&[Set(A, "LockedFromMoving", 1), Stop(1)], "A Online on n3"),
            // A fallback owner can be drained, but a drain does not choose a paused one.
            (&[Exclude(A, 3), ForceDrain(1, 2), Drain(2, 3)], "A Offline on n3"),
            (&[Pause(3), Begin(&ForceDrain(1, 2)), Pause(2)], "A on n1"),
        ],
    );
}

#[test]
fn group_that_may_veto_a_drain_moves_once_it_has_agreed() {
    let waits = "A Online on n1, n1 drain InProgress";
    let moves = "A Online on n3, n1 drain Completed";
    check(
        &[MayVeto(A), Drain(1, 3)],
        &[
            (&[AnswerEarlierDrain(A, ERROR_SUCCESS)], waits),
            (&[Answer(A, ERROR_SUCCESS)], moves),
            (&[Answer(A, ERROR_INVALID_FUNCTION)], moves),
            (&[Answer(A, ERROR_ACCESS_DENIED)], "A Online on n1, n1 drain Failed, event 1137"),
            (&[Exclude(A, 3), Answer(A, ERROR_SUCCESS)], "A Online on n1, n1 drain Failed"),
            // These events end the check.
            (&[Resume(1, Failback::None), Answer(A, ERROR_SUCCESS)], "A Online on n1"),
            (&[Kill(1), Answer(A, ERROR_SUCCESS)], "A Online on n2"),
            (&[Begin(&Move(A, 2)), CancelMove(A)], "n1 drain Failed"),
        ],
    );
    // Nobody is asked if the answer does not matter.
    check(
        &[MayVeto(A)],
        &[
            (&[ForceDrain(1, 3)], moves),
            (&[Offline(A), Drain(1, 3)], "A Offline on n3"),
            (&[Lock(A, true), Drain(1, 3)], "A Online on n1, n1 drain Failed"),
        ],
    );
}

#[test]
fn resume_brings_back_the_groups_that_left_during_the_pause() {
    check(
        &[],
        &[
            (&[Drain(1, 2), Drain(1, 2), Resume(1, Immediate)], "A Online on n1"),
            (&[Begin(&Drain(1, 2)), Resume(1, Immediate)], "A Online on n1"),
            (&[Begin(&Move(A, 3)), Drain(1, 2), Resume(1, Immediate)], "A Online on n1"),
            (&[Drain(1, 2), Begin(&Move(A, 3)), Resume(1, Immediate)], "A Online on n3"),
            (&[Drain(1, 2), Exclude(A, 1), Resume(1, Immediate)], "A Online on n2"),
            (&[Stop(1), Kill(1), Start(1), Pause(1), Resume(1, Immediate)], "not A on n1"),
        ],
    );
}

#[test]
fn registry_records_a_pause_until_the_node_is_resumed() {
    let paused = |steps| cluster_after(steps).state.hive.dword("Nodes\\1", "Paused");
    assert_eq!(paused(&[Pause(1)]), Some(1));
    assert_eq!(paused(&[Pause(1), Resume(1, Immediate)]), None);
}
