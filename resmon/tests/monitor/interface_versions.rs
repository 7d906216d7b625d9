//! Types of every interface version, and the routing of each control code of the reference.

use wolfden_api::call::{EntryPoint, Status};
use wolfden_api::codes::control;
use wolfden_api::codes::routing::{Fallback, Route, route};
use wolfden_api::codes::win32::{ERROR_INVALID_FUNCTION, ERROR_SUCCESS};

use crate::fake_service::{FakeService, timing, type_spec};
use crate::fixture_libraries::versions_library;

/// Control codes defined by the fixture.
const GET_RECEIVED_CODES: u32 = 0x0180_0004;
const ASYNC_CONTROL: u32 = 0x0180_0008;
const GET_ARGUMENTS: u32 = 0x0180_000C;
const GET_RECEIVED_TYPE_CODES: u32 = 0x0280_0004;

/// The object in a control code for resources.
const CLUS_OBJECT_RESOURCE: u32 = 1;

fn decode_u32s(response: (u32, Vec<u8>)) -> Vec<u32> {
    assert_eq!(response.0, ERROR_SUCCESS);
    response.1.as_chunks().0.iter().copied().map(u32::from_le_bytes).collect()
}

#[test]
fn every_interface_version_completes_a_lifecycle() {
    for version in 1..=4 {
        let mut service = FakeService::start(&[]);
        let spec = type_spec(&format!("V{version}"), versions_library());
        for id in [1, 2] {
            assert_eq!(service.open(id, "d", spec.clone(), timing()), Status::Opened, "V{version}");
        }
        assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
        assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
        assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
        assert_eq!(service.call_and_wait(1, EntryPoint::Terminate), Status::Terminated);
        // Later versions get flags, a property list and a destination; here there are none of them.
        let expected = if version == 1 { [0, 1, 1, 0] } else { [100, 100, 100, 0] };
        assert_eq!(decode_u32s(service.control(1, GET_ARGUMENTS, &[])), expected, "V{version}");
        let async_response = service.control(1, ASYNC_CONTROL, &[]);
        let expected = if version < 3 {
            (ERROR_INVALID_FUNCTION, Vec::new())
        } else {
            (ERROR_SUCCESS, b"late".to_vec())
        };
        assert_eq!(async_response, expected, "V{version}: an asynchronous control");
        // Both startup phases arrive once and first, although there are two instances.
        let received =
            decode_u32s(service.type_control(spec.clone(), GET_RECEIVED_TYPE_CODES, &[]));
        assert_eq!(
            received,
            [
                control::CLUSCTL_RESOURCE_TYPE_STARTING_PHASE1,
                control::CLUSCTL_RESOURCE_TYPE_STARTING_PHASE2
            ]
        );
        assert_eq!(service.call_and_wait(1, EntryPoint::Close), Status::Closed);
        service.shut_down();
    }
}

/// Sends every resource and type control code that a library may receive. `name` selects whether
/// the library handles the codes or leaves them to the monitor.
fn send_all_control_codes(name: &str) -> Vec<(&'static str, u32, u32, Vec<u8>)> {
    let mut service = FakeService::start(&[]);
    let spec = type_spec("V4", versions_library());
    assert_eq!(service.open(1, name, spec.clone(), timing()), Status::Opened);
    // The state change reason goes only to a library that asks for it, before it goes offline; this
    // one does not.
    let is_sent = |code: &u32| *code != control::CLUSCTL_RESOURCE_STATE_CHANGE_REASON;
    let codes =
        control::RESOURCE.iter().chain(control::RESOURCE_TYPE).filter(|(_, code)| is_sent(code));
    let mut responses = Vec::new();
    for (name, code) in codes {
        // An empty property list: valid for codes that set, ignored by those that read.
        let input = [0, 0, 0, 0];
        let (result, output) = match control::object(*code) {
            CLUS_OBJECT_RESOURCE => service.control(1, *code, &input),
            _ => service.type_control(spec.clone(), *code, &input),
        };
        responses.push((*name, *code, result, output));
    }
    let received = decode_u32s(service.control(1, GET_RECEIVED_CODES, &[]));
    let resource_codes: Vec<u32> = control::RESOURCE
        .iter()
        .map(|(_, code)| *code)
        .filter(|code| control::object(*code) == CLUS_OBJECT_RESOURCE && is_sent(code))
        .collect();
    assert_eq!(
        received, resource_codes,
        "the library receives every code that is sent, once and in order"
    );
    service.shut_down();
    responses
}

#[test]
fn library_responses_are_passed_on_unchanged() {
    for (name, code, result, output) in send_all_control_codes("answers") {
        if control::object(code) == CLUS_OBJECT_RESOURCE {
            assert_eq!((result, output), (ERROR_SUCCESS, code.to_le_bytes().to_vec()), "{name}");
        }
    }
}

#[test]
fn declined_codes_are_routed_as_the_reference_specifies() {
    for (name, code, result, output) in send_all_control_codes("default") {
        let expected = match route(code) {
            // The monitor has its own processing for these ...
            Route::Library(Fallback::Monitor) => ERROR_SUCCESS,
            // ... and passes on the library's ERROR_INVALID_FUNCTION for all others, which the
            // service handles, or nobody.
            Route::Library(Fallback::Service | Fallback::Success | Fallback::None)
            | Route::Service
            | Route::Notification
            | Route::Unsupported => ERROR_INVALID_FUNCTION,
        };
        assert_eq!(result, expected, "{name}");
        let bytes = match name.trim_start_matches("CLUSCTL_RESOURCE_").trim_start_matches("TYPE_") {
            _ if result != ERROR_SUCCESS => 0,
            "GET_CHARACTERISTICS" | "GET_FLAGS" => 4,
            "GET_CLASS_INFO" => 8,
            "ENUM_PRIVATE_PROPERTIES" => 2,
            "GET_PRIVATE_PROPERTIES" | "GET_RO_PRIVATE_PROPERTIES" => 4,
            _ => 0,
        };
        assert_eq!(output.len(), bytes, "{name}: {output:?}");
    }
}
