//! How in-memory properties and StatusInformation are reported to the Cluster service.

use resapi_sys_mock::property_list::{self, Value};
use wolfden_api::call::StatusDetails;

use super::*;

/// Returns whether the properties were accepted.
fn set(instance: &mut Instance, properties: &[(&str, Value)]) -> bool {
    let properties = properties.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
    instance.on_in_memory_properties(&property_list::build(properties)).is_ok()
}

fn report(details: StatusDetails) -> Output {
    Output::Send(FromMonitor::StatusDetails { resource: ID, details })
}

#[test]
fn in_memory_properties_are_set_together_or_not_at_all() {
    let mut instance = opened();
    let data1 = ("ResourceSpecificData1", Value::ULargeInteger(1));
    for value in [Value::Sz("text".into()), Value::ULargeInteger(3)] {
        assert!(!set(&mut instance, &[data1.clone(), ("Unknown", value)]));
    }
    assert_eq!(instance.take_outputs(), []);

    let data2 = ("resourcespecificdata2", Value::ULargeInteger(2));
    let text = ("ResourceSpecificStatus", Value::Sz("é".repeat(1_025)));
    assert!(set(&mut instance, &[data1, data2, text]));
    let text = Some("é".repeat(1_024));
    let expected = StatusDetails { text, data1: 1, data2: 2, information: 0 };
    assert_eq!(instance.take_outputs(), [report(expected)]);
}

#[test]
fn status_information_is_reported_at_intervals_and_cleared_when_the_resource_stops() {
    let information = |information| report(StatusDetails { information, ..Default::default() });
    let mut instance = in_phase(Phase::Online);
    instance.on_internal_state(0b01, true);
    assert_eq!(instance.take_outputs(), [information(0b01)]);

    instance.on_internal_state(0b10, true);
    instance.on_internal_state(0b01, false);
    assert_eq!(instance.next_deadline(), Some(250));
    instance.set_time(250);
    instance.tick();
    assert_eq!(instance.take_outputs(), [information(0b10)]);

    instance.set_time(500);
    request(&mut instance, 3, EntryPoint::Terminate);
    assert_eq!(instance.take_outputs(), [TERMINATE]);
    instance.on_terminate_returned();
    assert_eq!(instance.take_outputs(), [status(3, Status::Terminated), information(0)]);
}

#[test]
fn details_are_repeated_at_online_and_withdrawn_at_close_without_delay() {
    let with_details = || {
        let mut instance = opened();
        assert!(set(&mut instance, &[("ResourceSpecificData1", Value::ULargeInteger(1))]));
        instance.take_outputs();
        instance
    };

    let mut instance = with_details();
    instance.begin_online(2);
    assert_eq!(instance.take_outputs(), [report(StatusDetails { data1: 1, ..Default::default() })]);

    let mut instance = with_details();
    assert!(instance.begin_close(2));
    instance.on_closed(2);
    let withdrawn = report(StatusDetails::default());
    assert_eq!(instance.take_outputs(), [withdrawn, Output::Closed, status(2, Status::Closed)]);
}
