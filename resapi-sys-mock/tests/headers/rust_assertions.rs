//! What a resource library is written against: basic types, function tables, properties, codes and
//! errors.

use std::mem::{offset_of, size_of};

use resapi_sys_mock::abi::*;
use resapi_sys_mock::property_list::{Format, syntax};
use windows_sys::Win32::System::Memory::{LMEM_FIXED, LMEM_ZEROINIT};
use wolfden_api::codes::{control, win32};

/// A C expression and the value that it must have according to the Rust side.
pub(super) struct StaticAssertion {
    /// `sizeof(X)`, `offsetof(X, field)`, or the name of a constant.
    pub(super) expression: String,
    /// What it is on the Rust side.
    pub(super) expected: i64,
}

/// Generates assertions for the size of each structure and the offsets of its fields.
macro_rules! layout {
    ($facts:ident, $($rust:ident as $c:literal { $($field:ident),* $(,)? })*) => {$(
        $facts.push(StaticAssertion { expression: format!("sizeof({})", $c), expected: size_of::<$rust>() as i64 });
        $($facts.push(StaticAssertion {
            expression: format!("offsetof({}, {})", $c, stringify!($field)),
            expected: offset_of!($rust, $field) as i64,
        });)*
    )*};
}

/// Assertions on the resource DLL interface.
pub(super) fn assertions() -> Vec<StaticAssertion> {
    let mut assertions = Vec::new();
    layout! { assertions,
        WCHAR as "WCHAR" {}
        BOOL as "BOOL" {}
        RESID as "RESID" {}
        RESOURCE_HANDLE as "RESOURCE_HANDLE" {}
        LOG_LEVEL as "LOG_LEVEL" {}
        FILETIME as "FILETIME" { dwLowDateTime, dwHighDateTime }
        RESOURCE_STATUS as "RESOURCE_STATUS" { ResourceState, CheckPoint, WaitHint, EventHandle }
        RESOURCE_STATUS_EX as "RESOURCE_STATUS_EX" {
            ResourceState, CheckPoint, EventHandle, ApplicationSpecificErrorCode, Flags, WaitHint,
        }
        CLUS_WORKER as "CLUS_WORKER" { hThread, Terminate }
        CLUS_RESOURCE_CLASS_INFO as "CLUS_RESOURCE_CLASS_INFO" { rc, SubClass }
        CLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT as "CLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT" {
            dwSize, dwVersion, eReason,
        }
        CLRES_V1_FUNCTIONS as "CLRES_V1_FUNCTIONS" {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release, ResourceControl,
            ResourceTypeControl,
        }
        CLRES_V2_FUNCTIONS as "CLRES_V2_FUNCTIONS" {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release, ResourceControl,
            ResourceTypeControl, Cancel,
        }
        CLRES_V3_FUNCTIONS as "CLRES_V3_FUNCTIONS" {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release, BeginResourceControl,
            BeginResourceTypeControl, Cancel,
        }
        CLRES_V4_FUNCTIONS as "CLRES_V4_FUNCTIONS" {
            Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive, Arbitrate, Release, BeginResourceControl,
            BeginResourceTypeControl, Cancel, BeginResourceControlAsUser, BeginResourceTypeControlAsUser,
        }
        CLRES_CALLBACK_FUNCTION_TABLE as "CLRES_CALLBACK_FUNCTION_TABLE" {
            LogEvent, SetResourceStatusEx, SetResourceLockedMode, SignalFailure,
            SetResourceInMemoryNodeLocalProperties, EndControlCall, EndTypeControlCall, ExtendControlCall,
            ExtendTypeControlCall, RaiseResTypeNotification, ChangeResourceProcessForDumps,
            ChangeResTypeProcessForDumps, SetInternalState, SetResourceLockedModeEx, RequestDump,
            SetResourceWprPolicy, ArmWprWatchdogForCurrentResourceCall,
        }
        CLRES_FUNCTION_TABLE as "CLRES_FUNCTION_TABLE" { TableSize, Version }
        RESUTIL_PROPERTY_ITEM as "RESUTIL_PROPERTY_ITEM" { Name, KeyName, Format, Minimum, Maximum, Flags, Offset }
    }
    // Members of unions, which have no name of their own on one side.
    let item = offset_of!(RESUTIL_PROPERTY_ITEM, Anonymous);
    for (structure, member, offset) in [
        ("CLRES_FUNCTION_TABLE", "V1Functions", offset_of!(CLRES_FUNCTION_TABLE, Anonymous)),
        ("CLRES_FUNCTION_TABLE", "V2Functions", offset_of!(CLRES_FUNCTION_TABLE, Anonymous)),
        ("CLRES_FUNCTION_TABLE", "V3Functions", offset_of!(CLRES_FUNCTION_TABLE, Anonymous)),
        ("CLRES_FUNCTION_TABLE", "V4Functions", offset_of!(CLRES_FUNCTION_TABLE, Anonymous)),
        ("CLUSPROP_SYNTAX", "wFormat", offset_of!(CLUSPROP_SYNTAX_0, wFormat)),
        ("CLUSPROP_SYNTAX", "wType", offset_of!(CLUSPROP_SYNTAX_0, wType)),
        (
            "RESUTIL_PROPERTY_ITEM",
            "DefaultPtr",
            item + offset_of!(RESUTIL_PROPERTY_ITEM_0, DefaultPtr),
        ),
        ("RESUTIL_PROPERTY_ITEM", "Default", item + offset_of!(RESUTIL_PROPERTY_ITEM_0, Default)),
        (
            "RESUTIL_PROPERTY_ITEM",
            "lpDefault",
            item + offset_of!(RESUTIL_PROPERTY_ITEM_0, lpDefault),
        ),
        (
            "RESUTIL_PROPERTY_ITEM",
            "LargeIntData",
            item + offset_of!(RESUTIL_PROPERTY_ITEM_0, LargeIntData),
        ),
        (
            "RESUTIL_PROPERTY_ITEM",
            "ULargeIntData",
            item + offset_of!(RESUTIL_PROPERTY_ITEM_0, ULargeIntData),
        ),
        (
            "RESUTIL_PROPERTY_ITEM",
            "FileTimeData",
            item + offset_of!(RESUTIL_PROPERTY_ITEM_0, FileTimeData),
        ),
    ] {
        assertions.push(StaticAssertion {
            expression: format!("offsetof({structure}, {member})"),
            expected: offset as i64,
        });
    }
    let mut expect_value = |name: &str, expect_value: i64| {
        assertions.push(StaticAssertion { expression: name.to_owned(), expected: expect_value })
    };
    expect_value("CLRES_V1_FUNCTION_SIZE", i64::from(CLRES_V1_FUNCTION_SIZE));
    expect_value("CLRES_V2_FUNCTION_SIZE", i64::from(CLRES_V2_FUNCTION_SIZE));
    expect_value("CLRES_V3_FUNCTION_SIZE", i64::from(CLRES_V3_FUNCTION_SIZE));
    expect_value("CLRES_V4_FUNCTION_SIZE", i64::from(CLRES_V4_FUNCTION_SIZE));
    expect_value("KEY_READ", i64::from(KEY_READ));
    expect_value("KEY_WRITE", i64::from(KEY_WRITE));
    expect_value("KEY_ALL_ACCESS", i64::from(KEY_ALL_ACCESS));
    expect_value("REG_CREATED_NEW_KEY", i64::from(REG_CREATED_NEW_KEY));
    expect_value("REG_OPENED_EXISTING_KEY", i64::from(REG_OPENED_EXISTING_KEY));
    expect_value("REG_NONE", i64::from(REG_NONE));
    expect_value("REG_SZ", i64::from(REG_SZ));
    expect_value("REG_EXPAND_SZ", i64::from(REG_EXPAND_SZ));
    expect_value("REG_BINARY", i64::from(REG_BINARY));
    expect_value("REG_DWORD", i64::from(REG_DWORD));
    expect_value("REG_MULTI_SZ", i64::from(REG_MULTI_SZ));
    expect_value("REG_QWORD", i64::from(REG_QWORD));
    expect_value("TRUE", 1);
    expect_value("FALSE", 0);
    expect_value("INFINITE", i64::from(INFINITE));
    expect_value("GENERIC_READ", i64::from(GENERIC_READ));
    expect_value("GENERIC_ALL", i64::from(GENERIC_ALL));
    expect_value("MAXIMUM_ALLOWED", i64::from(MAXIMUM_ALLOWED));
    expect_value("LMEM_FIXED", i64::from(LMEM_FIXED));
    expect_value("LMEM_ZEROINIT", i64::from(LMEM_ZEROINIT));
    expect_value("MAX_PATH", 260);
    expect_value("RESUTIL_PROPITEM_READ_ONLY", i64::from(RESUTIL_PROPITEM_READ_ONLY));
    expect_value("RESUTIL_PROPITEM_REQUIRED", i64::from(RESUTIL_PROPITEM_REQUIRED));
    expect_value("RESUTIL_PROPITEM_SIGNED", i64::from(RESUTIL_PROPITEM_SIGNED));
    expect_value("RESUTIL_PROPITEM_IN_MEMORY", i64::from(RESUTIL_PROPITEM_IN_MEMORY));
    for (name, value) in HEADER_TABLES.into_iter().flatten() {
        expect_value(name, *value);
    }
    for (name, value) in control::ALL.iter().copied().chain([win32::ALL]).flatten() {
        expect_value(name, i64::from(*value));
    }
    for format in Format::ALL {
        let name = match format {
            Format::Unknown => "UNKNOWN",
            Format::Binary => "BINARY",
            Format::Dword => "DWORD",
            Format::Sz => "SZ",
            Format::ExpandSz => "EXPAND_SZ",
            Format::MultiSz => "MULTI_SZ",
            Format::ULargeInteger => "ULARGE_INTEGER",
            Format::Long => "LONG",
            Format::ExpandedSz => "EXPANDED_SZ",
            Format::SecurityDescriptor => "SECURITY_DESCRIPTOR",
            Format::LargeInteger => "LARGE_INTEGER",
            Format::Word => "WORD",
            Format::FileTime => "FILETIME",
            Format::ValueList => "VALUE_LIST",
            Format::PropertyList => "PROPERTY_LIST",
        };
        expect_value(&format!("CLUSPROP_FORMAT_{name}"), format as i64);
        if !matches!(format, Format::Unknown | Format::ValueList) {
            expect_value(
                &format!("CLUSPROP_SYNTAX_LIST_VALUE_{name}"),
                i64::from(format.list_value()),
            );
        }
    }
    let syntaxes = [
        ("ENDMARK", syntax::ENDMARK),
        ("NAME", syntax::NAME),
        ("RESCLASS", syntax::RESCLASS),
        ("DISK_SIGNATURE", syntax::DISK_SIGNATURE),
        ("SCSI_ADDRESS", syntax::SCSI_ADDRESS),
        ("DISK_NUMBER", syntax::DISK_NUMBER),
        ("PARTITION_INFO", syntax::PARTITION_INFO),
        ("FTSET_INFO", syntax::FTSET_INFO),
        ("DISK_SERIALNUMBER", syntax::DISK_SERIALNUMBER),
        ("DISK_GUID", syntax::DISK_GUID),
        ("DISK_SIZE", syntax::DISK_SIZE),
        ("PARTITION_INFO_EX", syntax::PARTITION_INFO_EX),
        ("PARTITION_INFO_EX2", syntax::PARTITION_INFO_EX2),
        ("STORAGE_DEVICE_ID_DESCRIPTOR", syntax::STORAGE_DEVICE_ID_DESCRIPTOR),
    ];
    for (name, value) in syntaxes {
        expect_value(&format!("CLUSPROP_SYNTAX_{name}"), i64::from(value));
        // The type is the high half.
        if !matches!(name, "DISK_SIGNATURE") {
            expect_value(&format!("CLUSPROP_TYPE_{name}"), i64::from(value >> 16));
        }
    }
    expect_value("CLUSPROP_TYPE_SIGNATURE", 5);
    expect_value("CLUSPROP_TYPE_LIST_VALUE", 1);
    assertions
}
