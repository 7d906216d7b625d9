//! Decodes the arguments of SetResourceStatus (reference 1.4, 2.1).
//!
//! An invalid resource state is preserved as [`ReportedState::Invalid`], so that the library can be
//! blamed for it.
#![forbid(unsafe_code)]

use resapi_sys_mock::abi;
use wolfden_api::call::{Decline, Shortage};
use wolfden_api::monitor::status_report::{ReportedState, StatusReport};

// States that resapi.h adds to CLUSTER_RESOURCE_STATE.
const CANNOT_COME_ONLINE_ON_ANY_NODE: i32 = 126;
const CANNOT_COME_ONLINE_ON_THIS_NODE: i32 = 127;

/// The state with this number in CLUSTER_RESOURCE_STATE (reference 2.1).
pub(crate) fn decode_state(number: i32) -> ReportedState {
    match number {
        abi::ClusterResourceStateUnknown => ReportedState::Unknown,
        abi::ClusterResourceOnline => ReportedState::Online,
        abi::ClusterResourceOffline => ReportedState::Offline,
        abi::ClusterResourceFailed => ReportedState::Failed,
        abi::ClusterResourceOnlinePending => ReportedState::OnlinePending,
        abi::ClusterResourceOfflinePending => ReportedState::OfflinePending,
        CANNOT_COME_ONLINE_ON_THIS_NODE => ReportedState::CannotComeOnline { on_any_node: false },
        CANNOT_COME_ONLINE_ON_ANY_NODE => ReportedState::CannotComeOnline { on_any_node: true },
        other => ReportedState::Invalid(other),
    }
}

/// `code` and the `CLUSRESDLL_STATUS_*` bits in `flags` are zero unless the extended form was used.
pub(crate) fn decode(state: i32, checkpoint: u32, code: u32, flags: u32) -> StatusReport {
    StatusReport {
        state: decode_state(state),
        checkpoint,
        code,
        decline: decline(flags),
        shortage: shortage(flags),
    }
}

fn decline(flags: u32) -> Option<Decline> {
    const BUSY: u32 = abi::CLUSRESDLL_STATUS_OFFLINE_BUSY
        | abi::CLUSRESDLL_STATUS_OFFLINE_SOURCE_THROTTLED
        | abi::CLUSRESDLL_STATUS_OFFLINE_DESTINATION_THROTTLED;

    if flags & abi::CLUSRESDLL_STATUS_OFFLINE_DESTINATION_REJECTED != 0 {
        Some(Decline::DestinationRejected)
    } else if flags & BUSY != 0 {
        Some(Decline::Busy)
    } else {
        None
    }
}

fn shortage(flags: u32) -> Option<Shortage> {
    let shortages = [
        (abi::CLUSRESDLL_STATUS_INSUFFICIENT_MEMORY, Shortage::Memory),
        (abi::CLUSRESDLL_STATUS_INSUFFICIENT_PROCESSOR, Shortage::Processor),
        (abi::CLUSRESDLL_STATUS_NETWORK_NOT_AVAILABLE, Shortage::Network),
        (abi::CLUSRESDLL_STATUS_INSUFFICIENT_OTHER_RESOURCES, Shortage::Other),
    ];
    shortages.into_iter().find(|(flag, _)| flags & flag != 0).map(|(_, shortage)| shortage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_say_why_a_call_was_declined_or_failed() {
        for (flags, decline, shortage) in [
            (0x1, Some(Decline::Busy), None),
            (0x2, Some(Decline::Busy), None),
            (0x4, Some(Decline::Busy), None),
            (0x8, Some(Decline::DestinationRejected), None),
            (0x10, None, Some(Shortage::Memory)),
            (0x20, None, Some(Shortage::Processor)),
            (0x40, None, Some(Shortage::Other)),
            (0x100, None, Some(Shortage::Network)),
        ] {
            let report = decode(abi::ClusterResourceFailed, 1, 0, flags);
            assert_eq!((report.decline, report.shortage), (decline, shortage), "{flags:#x}");
        }
    }

    #[test]
    fn only_reportable_states_are_decoded() {
        for (name, number) in abi::RESOURCE_STATES {
            let number = i32::try_from(*number).expect("states are small");
            let expected = match name.trim_start_matches("ClusterResource") {
                "StateUnknown" => ReportedState::Unknown,
                "Online" => ReportedState::Online,
                "Offline" => ReportedState::Offline,
                "Failed" => ReportedState::Failed,
                "OnlinePending" => ReportedState::OnlinePending,
                "OfflinePending" => ReportedState::OfflinePending,
                _ => ReportedState::Invalid(number),
            };
            assert_eq!(decode_state(number), expected, "{name}");
        }
        assert_eq!(decode_state(77), ReportedState::Invalid(77));
    }
}
