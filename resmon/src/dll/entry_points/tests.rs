//! Tests of valid and invalid function tables, without loading a library.

use resapi_sys_mock::abi::{
    BOOL, CLRES_FUNCTION_TABLE_0, CLRES_V1_FUNCTIONS, CLRES_V2_FUNCTIONS, CLRES_V3_FUNCTIONS,
    LPCWSTR,
};
use wolfden_api::codes::win32::ERROR_IO_PENDING;

use super::*;
use crate::dll::async_controls::end_control_call;

/// The RESID that the test type returns from Open.
const RESID_VALUE: usize = 0x1234;

extern "system" fn open(_name: LPCWSTR, _key: HKEY, handle: isize) -> RESID {
    if handle == 0 { ptr::null_mut() } else { RESID_VALUE as RESID }
}

extern "system" fn open_v2(name: LPCWSTR, key: HKEY, handle: isize, flags: u32) -> RESID {
    assert_eq!(flags, 0);
    open(name, key, handle)
}

extern "system" fn noop(_resid: RESID) {}

extern "system" fn online(_resid: RESID, _event: *mut HANDLE) -> u32 {
    ERROR_IO_PENDING
}

extern "system" fn offline(resid: RESID) -> u32 {
    resid as usize as u32
}

extern "system" fn alive(_resid: RESID) -> BOOL {
    -1
}

extern "system" fn arbitrate(
    _resid: RESID,
    _lost: resapi_sys_mock::abi::PQUORUM_RESOURCE_LOST,
) -> u32 {
    0
}

extern "system" fn release(_resid: RESID) -> u32 {
    7
}

/// Returns as many bytes as the control code's value; code 1 claims one byte more than the buffer
/// holds.
extern "system" fn control(
    _resid: RESID,
    code: u32,
    _input: *mut c_void,
    _input_size: u32,
    _output: *mut c_void,
    output_size: u32,
    returned: *mut u32,
) -> u32 {
    let wanted = if code == 1 { output_size + 1 } else { code };
    // SAFETY: the caller passes a valid pointer.
    unsafe { *returned = wanted };
    if code != 1 && wanted > output_size { ERROR_MORE_DATA } else { ERROR_SUCCESS }
}

/// Completes asynchronously, on another thread.
extern "system" fn begin_control(
    _resid: RESID,
    code: u32,
    _input: *mut c_void,
    _input_size: u32,
    _output: *mut c_void,
    _output_size: u32,
    returned: *mut u32,
    context: i64,
    is_async: *mut BOOL,
) -> u32 {
    // SAFETY: the caller passes valid pointers.
    unsafe {
        *returned = 0;
        *is_async = 1;
    }
    // SAFETY: a plain function that takes numbers.
    std::thread::spawn(move || unsafe { end_control_call(context, code) });
    ERROR_SUCCESS
}

fn v1_functions() -> CLRES_V1_FUNCTIONS {
    CLRES_V1_FUNCTIONS {
        Open: Some(open),
        Close: Some(noop),
        Online: Some(online),
        Offline: Some(offline),
        Terminate: Some(noop),
        LooksAlive: Some(alive),
        IsAlive: Some(alive),
        Arbitrate: None,
        Release: None,
        ResourceControl: Some(control),
        ResourceTypeControl: None,
    }
}

fn load_table(
    table: &CLRES_FUNCTION_TABLE,
    min: u32,
    max: u32,
) -> Result<LoadedType, FunctionTableError> {
    // SAFETY: tables of this test, alive during the call, with functions of this file.
    unsafe { LoadedType::from_table("T", "t.so".into(), table, min, max) }
}

/// Asserts that the table is accepted, or rejected with a message that contains the given text.
fn check_table(table: &CLRES_FUNCTION_TABLE, max: u32, expected: Result<(), &str>) {
    match (load_table(table, CLRES_VERSION_V1_00, max), expected) {
        (Ok(_), Ok(())) => {}
        (Err(error), Err(fragment)) => {
            assert!(error.to_string().contains(fragment), "{error} should say {fragment}")
        }
        (Ok(_), Err(fragment)) => panic!("accepted, but should say {fragment}"),
        (Err(error), Ok(())) => panic!("{error}"),
    }
}

#[test]
fn invalid_function_tables_are_rejected() {
    let good = CLRES_FUNCTION_TABLE::v1(v1_functions());
    check_table(&good, CLRES_VERSION_V1_00, Ok(()));
    check_table(
        &CLRES_FUNCTION_TABLE { Version: CLRES_VERSION_V2_00, ..good },
        CLRES_VERSION_V1_00,
        Err("version 0x200"),
    );
    check_table(
        &CLRES_FUNCTION_TABLE { Version: 0x99, ..good },
        CLRES_VERSION_V4_00,
        Err("version 0x99"),
    );
    check_table(
        &CLRES_FUNCTION_TABLE { Version: 0x150, ..good },
        CLRES_VERSION_V4_00,
        Err("does not exist"),
    );
    check_table(
        &CLRES_FUNCTION_TABLE { TableSize: 80, ..good },
        CLRES_VERSION_V1_00,
        Err("80 bytes"),
    );
    check_table(&CLRES_FUNCTION_TABLE { TableSize: 120, ..good }, CLRES_VERSION_V1_00, Ok(()));
    // SAFETY: NULL is what this test is about.
    let null = unsafe {
        LoadedType::from_table(
            "T",
            "t.so".into(),
            ptr::null(),
            CLRES_VERSION_V1_00,
            CLRES_VERSION_V1_00,
        )
    };
    assert_eq!(null.err(), Some(FunctionTableError::Null));
    let table_with = |change: fn(&mut CLRES_V1_FUNCTIONS)| {
        let mut functions = v1_functions();
        change(&mut functions);
        CLRES_FUNCTION_TABLE::v1(functions)
    };
    type Change = fn(&mut CLRES_V1_FUNCTIONS);
    let cases: [(Change, &str); 7] = [
        (|f| f.Open = None, "Open"),
        (|f| f.Close = None, "Close"),
        (|f| f.Online = None, "Online"),
        (|f| f.Offline = None, "Offline"),
        (|f| f.Terminate = None, "Terminate"),
        (|f| f.LooksAlive = None, "LooksAlive"),
        (|f| f.IsAlive = None, "IsAlive"),
    ];
    for (change, slot) in cases {
        check_table(&table_with(change), CLRES_VERSION_V1_00, Err(&format!("NULL for {slot}")));
    }
}

#[test]
fn every_v1_entry_point_is_called() {
    let loaded_type = load_table(
        &CLRES_FUNCTION_TABLE::v1(v1_functions()),
        CLRES_VERSION_V1_00,
        CLRES_VERSION_V1_00,
    )
    .expect("a good table");
    let resid = loaded_type.open("name", 8, 16, 0).expect("a handle that is not zero");
    assert_eq!(loaded_type.open("name", 8, 0, 0).expect_err("NULL"), ERROR_GEN_FAILURE);
    assert_eq!(loaded_type.online(&resid, &Arguments::default()), (ERROR_IO_PENDING, 0));
    assert_eq!(loaded_type.offline(&resid, &Arguments::default()), RESID_VALUE as u32);
    assert!(
        loaded_type.looks_alive(&resid) && loaded_type.is_alive(&resid),
        "any number but zero is TRUE"
    );
    assert_eq!(
        (loaded_type.arbitrate(&resid), loaded_type.release(&resid)),
        (ERROR_NOT_QUORUM_CAPABLE, ERROR_NOT_QUORUM_CAPABLE)
    );
    assert!(!loaded_type.is_quorum_capable());
    assert_eq!(loaded_type.type_control(5, &[]), (ERROR_INVALID_FUNCTION, Vec::new()));
    loaded_type.terminate(&resid);
    loaded_type.close(&resid);
    let quorum =
        CLRES_V1_FUNCTIONS { Arbitrate: Some(arbitrate), Release: Some(release), ..v1_functions() };
    let loaded_type =
        load_table(&CLRES_FUNCTION_TABLE::v1(quorum), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00)
            .expect("a good table");
    assert!(loaded_type.is_quorum_capable());
    assert_eq!((loaded_type.arbitrate(&resid), loaded_type.release(&resid)), (0, 7));
}

#[test]
fn control_buffer_grows_on_demand_and_oversized_length_is_rejected() {
    let loaded_type = load_table(
        &CLRES_FUNCTION_TABLE::v1(v1_functions()),
        CLRES_VERSION_V1_00,
        CLRES_VERSION_V1_00,
    )
    .expect("a good table");
    let resid = loaded_type.open("name", 8, 16, 0).expect("a handle that is not zero");
    let call_control = |code: u32| {
        let (result, output) = loaded_type.control(&resid, code, &[1, 2, 3]);
        (result, output.len())
    };
    assert_eq!(call_control(0), (0, 0));
    assert_eq!(call_control(100), (0, 100));
    assert_eq!(call_control(100_000), (0, 100_000));
    assert_eq!(call_control(MAX_CONTROL_OUTPUT as u32 + 1), (ERROR_MORE_DATA, 0));
    assert_eq!(call_control(1), (ERROR_INVALID_DATA, 0));
}

#[test]
fn v2_and_v3_tables_use_their_own_entry_points() {
    let v2 = CLRES_V2_FUNCTIONS {
        Open: Some(open_v2),
        Close: Some(noop),
        ..CLRES_V2_FUNCTIONS::default()
    };
    check_table(&CLRES_FUNCTION_TABLE::v2(v2), CLRES_VERSION_V4_00, Err("NULL for Online"));
    extern "system" fn online_v2(
        _r: RESID,
        _e: *mut HANDLE,
        flags: u32,
        _b: *mut u8,
        size: u32,
        _x: u32,
    ) -> u32 {
        flags + size
    }
    extern "system" fn offline_v2(
        _r: RESID,
        node: LPCWSTR,
        _f: u32,
        _b: *mut u8,
        _s: u32,
        _x: u32,
    ) -> u32 {
        u32::from(!node.is_null())
    }
    let v3 = CLRES_V3_FUNCTIONS {
        Open: Some(open_v2),
        Close: Some(noop),
        Online: Some(online_v2),
        Offline: Some(offline_v2),
        Terminate: Some(noop),
        LooksAlive: Some(alive),
        IsAlive: Some(alive),
        BeginResourceControl: Some(begin_control),
        ..CLRES_V3_FUNCTIONS::default()
    };
    let table = CLRES_FUNCTION_TABLE {
        TableSize: CLRES_V3_FUNCTION_SIZE,
        Version: CLRES_VERSION_V3_00,
        Anonymous: CLRES_FUNCTION_TABLE_0 { V3Functions: v3 },
    };
    let loaded_type =
        load_table(&table, CLRES_VERSION_V1_00, CLRES_VERSION_V4_00).expect("a good table");
    let resid = loaded_type.open("name", 8, 16, 0).expect("a handle that is not zero");
    assert_eq!(
        (
            loaded_type.online(&resid, &Arguments::default()).0,
            loaded_type.offline(&resid, &Arguments::default())
        ),
        (0, 0)
    );
    assert_eq!(
        loaded_type.control(&resid, 42, &[]),
        (42, Vec::new()),
        "the answer came from another thread"
    );
    assert_eq!(loaded_type.type_control(42, &[]), (ERROR_INVALID_FUNCTION, Vec::new()));
    // SAFETY: a plain function that takes numbers.
    assert_eq!(unsafe { end_control_call(i64::MAX, 0) }, ERROR_INVALID_PARAMETER);
}

#[test]
fn table_without_control_functions_handles_no_control_code() {
    let functions =
        CLRES_V1_FUNCTIONS { ResourceControl: None, ResourceTypeControl: None, ..v1_functions() };
    let loaded_type =
        load_table(&CLRES_FUNCTION_TABLE::v1(functions), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00)
            .expect("both may be NULL");
    let resid = loaded_type.open("name", 8, 16, 0).expect("a handle that is not zero");
    assert_eq!(loaded_type.control(&resid, 5, &[]), (ERROR_INVALID_FUNCTION, Vec::new()));
}
