//! The host table from both sides: an in-memory host, the safe client, and a raw C caller that
//! passes invalid arguments.

use std::collections::BTreeMap;
use std::ptr::null_mut;
use std::sync::Mutex;

use resapi_sys_mock::abi::{HKEY, LONG, REG_BINARY, REG_DWORD, REG_SZ};
use resapi_sys_mock::host::{
    HOST_TABLE_V1_BYTES, HOST_TABLE_VERSION, Host, HostClient, HostTable, Value, table,
};
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::{
    ERROR_CALL_NOT_IMPLEMENTED, ERROR_FILE_NOT_FOUND, ERROR_GEN_FAILURE, ERROR_INTERNAL_ERROR,
    ERROR_INVALID_HANDLE, ERROR_INVALID_PARAMETER, ERROR_MORE_DATA, ERROR_NO_MORE_ITEMS,
    ERROR_REVISION_MISMATCH,
};

/// One key, number 1, whose values are all that is stored; the value "panic" panics when it is
/// read.
struct SingleKeyHost {
    values: Mutex<BTreeMap<String, Value>>,
    last_error: Mutex<u32>,
}

static HOST: SingleKeyHost =
    SingleKeyHost { values: Mutex::new(BTreeMap::new()), last_error: Mutex::new(0) };
static TABLE: HostTable = table::<SingleKeyHost>();

fn check_key(key: usize) -> Result<(), u32> {
    if key == 1 { Ok(()) } else { Err(ERROR_INVALID_HANDLE) }
}

impl Host for SingleKeyHost {
    fn instance() -> &'static Self {
        &HOST
    }
    fn open_key(&self, key: usize, path: &str, _access: u32) -> Result<usize, u32> {
        check_key(key)?;
        if path.is_empty() { Ok(1) } else { Err(ERROR_FILE_NOT_FOUND) }
    }
    fn create_key(&self, key: usize, path: &str, _access: u32) -> Result<(usize, bool), u32> {
        check_key(key)?;
        Ok((1, !path.is_empty()))
    }
    fn close_key(&self, key: usize) -> Result<(), u32> {
        check_key(key)
    }
    fn query_value(&self, key: usize, name: &str) -> Result<Value, u32> {
        check_key(key)?;
        assert_ne!(name, "panic", "told to panic");
        self.values.lock().unwrap().get(name).cloned().ok_or(ERROR_FILE_NOT_FOUND)
    }
    fn set_value(&self, key: usize, name: &str, value: Value) -> Result<(), u32> {
        check_key(key)?;
        self.values.lock().unwrap().insert(name.to_owned(), value);
        Ok(())
    }
    fn delete_value(&self, key: usize, name: &str) -> Result<(), u32> {
        check_key(key)?;
        self.values.lock().unwrap().remove(name).map(drop).ok_or(ERROR_FILE_NOT_FOUND)
    }
    fn value_at(&self, key: usize, index: u32) -> Result<(String, Value), u32> {
        check_key(key)?;
        let values = self.values.lock().unwrap();
        let entry =
            values.iter().filter(|(name, _)| name.starts_with("listed ")).nth(index as usize);
        entry.map(|(name, value)| (name.clone(), value.clone())).ok_or(ERROR_NO_MORE_ITEMS)
    }
    fn key_at(&self, key: usize, index: u32) -> Result<(String, u64), u32> {
        check_key(key)?;
        if index == 0 { Ok(("only".into(), 0x1_0000_0002)) } else { Err(ERROR_NO_MORE_ITEMS) }
    }
    fn create_event(&self, manual_reset: bool, signalled: bool) -> Result<usize, u32> {
        assert!(manual_reset && !signalled);
        Ok(9)
    }
    fn set_event(&self, event: usize) -> Result<(), u32> {
        if event == 9 { Ok(()) } else { Err(ERROR_INVALID_HANDLE) }
    }
    fn close_event(&self, event: usize) -> Result<(), u32> {
        self.set_event(event)
    }
    fn set_last_error(&self, code: u32) {
        *self.last_error.lock().unwrap() = code;
    }
}

fn client() -> HostClient {
    // SAFETY: a static table made by `table`.
    unsafe { HostClient::new(&TABLE) }.unwrap()
}

#[test]
fn values_round_trip() {
    fn check(name: &str, kind: u32, data: &[u8]) {
        let value = Value { kind, data: data.to_vec() };
        client().set_value(1, name, &value).unwrap();
        assert_eq!(client().query_value(1, name), Ok(value));
        assert_eq!(client().delete_value(1, name), Ok(()));
        assert_eq!(client().query_value(1, name), Err(ERROR_FILE_NOT_FOUND));
        assert_eq!(client().delete_value(1, name), Err(ERROR_FILE_NOT_FOUND));
    }
    check("number", REG_DWORD, &[1, 2, 3, 4]);
    check("größe", REG_SZ, &wide::to_bytes("text"));
    check("nothing", REG_BINARY, &[]);
    check("much", REG_BINARY, &[7; 100_000]);
    check("", 0xFFFF, &[1]);
}

#[test]
fn errors_and_keys_pass_through() {
    let host_client = client();
    assert_eq!(host_client.open_key(1, "", 0), Ok(1));
    assert_eq!(host_client.open_key(1, "missing", 0), Err(ERROR_FILE_NOT_FOUND));
    assert_eq!(host_client.open_key(2, "", 0), Err(ERROR_INVALID_HANDLE));
    assert_eq!(host_client.create_key(1, "new", 0), Ok(1));
    assert_eq!(host_client.close_key(1), Ok(()));
    assert_eq!(host_client.close_key(5), Err(ERROR_INVALID_HANDLE));
    assert_eq!(
        host_client.query_value(1, "panic"),
        Err(ERROR_INTERNAL_ERROR),
        "a host panic is caught at the FFI boundary"
    );
    assert_eq!(
        (host_client.key_at(1, 0), host_client.key_at(1, 1)),
        (Ok("only".into()), Err(ERROR_NO_MORE_ITEMS))
    );
    assert_eq!(host_client.create_event(), Ok(9));
    assert_eq!(
        (host_client.set_event(9), host_client.set_event(8)),
        (Ok(()), Err(ERROR_GEN_FAILURE))
    );
    assert_eq!(
        (host_client.close_event(9), host_client.close_event(8)),
        (Ok(()), Err(ERROR_GEN_FAILURE))
    );
    host_client.set_last_error(77);
    assert_eq!(*HOST.last_error.lock().unwrap(), 77);
}

#[test]
fn enumerates_values() {
    for (name, data) in [("listed a", vec![]), ("listed b", vec![1; 1000])] {
        client().set_value(1, name, &Value { kind: REG_BINARY, data }).unwrap();
    }
    assert_eq!(
        client().value_at(1, 0),
        Ok(("listed a".into(), Value { kind: REG_BINARY, data: vec![] }))
    );
    assert_eq!(
        client().value_at(1, 1),
        Ok(("listed b".into(), Value { kind: REG_BINARY, data: vec![1; 1000] }))
    );
    assert_eq!(client().value_at(1, 2), Err(ERROR_NO_MORE_ITEMS));
}

#[test]
fn invalid_arguments_return_error_codes() {
    let (key, bad) = (1usize as HKEY, null_mut());
    let name = wide::to_units("raw calls");
    let (open, query) = (TABLE.ClusterRegOpenKey.unwrap(), TABLE.ClusterRegQueryValue.unwrap());
    let (set, enum_key) = (TABLE.ClusterRegSetValue.unwrap(), TABLE.ClusterRegEnumKey.unwrap());
    let create = TABLE.ClusterRegCreateKey.unwrap();
    let mut opened: HKEY = null_mut();
    let (mut kind, mut size, mut data) = (0, 2, [0u8; 4]);
    // SAFETY: text is NUL-terminated or NULL; every other pointer is NULL or ours, with its size
    // beside it.
    unsafe {
        assert_eq!(
            open(key, std::ptr::null(), 0, &mut opened),
            ERROR_INVALID_PARAMETER as LONG,
            "a path is needed"
        );
        assert_eq!(
            open(key, name.as_ptr(), 0, null_mut()),
            ERROR_INVALID_PARAMETER as LONG,
            "a place for the result is needed"
        );
        assert_eq!(open(bad, name.as_ptr(), 0, &mut opened), ERROR_INVALID_HANDLE as LONG);
        assert_eq!(
            create(key, name.as_ptr(), 1, 0, null_mut(), &mut opened, null_mut()),
            ERROR_INVALID_PARAMETER as LONG,
            "keys are not volatile"
        );
        let mut disposition = 0;
        assert_eq!(create(key, name.as_ptr(), 0, 0, null_mut(), &mut opened, &mut disposition), 0);
        assert_eq!((opened as usize, disposition), (1, 1));
        assert_eq!(
            set(key, name.as_ptr(), REG_DWORD, std::ptr::null(), 4),
            ERROR_INVALID_PARAMETER,
            "NULL data with a non-zero size"
        );
        assert_eq!(set(key, name.as_ptr(), REG_DWORD, [1u8, 2, 3, 4].as_ptr(), 4), 0);
        // Size only, short buffer, type only, buffer without size, all of it.
        assert_eq!((query(key, name.as_ptr(), null_mut(), null_mut(), &mut size), size), (0, 4));
        size = 3;
        assert_eq!(
            (query(key, name.as_ptr(), null_mut(), data.as_mut_ptr(), &mut size), size),
            (ERROR_MORE_DATA as LONG, 4)
        );
        assert_eq!(data, [0; 4], "nothing was written into the short buffer");
        assert_eq!((query(key, name.as_ptr(), &mut kind, null_mut(), null_mut()), kind), (0, 4));
        assert_eq!(
            query(key, name.as_ptr(), null_mut(), data.as_mut_ptr(), null_mut()),
            ERROR_INVALID_PARAMETER as LONG
        );
        assert_eq!(query(key, name.as_ptr(), null_mut(), data.as_mut_ptr(), &mut size), 0);
        assert_eq!(data, [1, 2, 3, 4]);
        // A name of four characters needs room for five.
        let mut text = [0xFFFFu16; 5];
        let mut units = 4;
        assert_eq!(
            (enum_key(key, 0, text.as_mut_ptr(), &mut units, null_mut()), units),
            (ERROR_MORE_DATA as LONG, 4)
        );
        units = 5;
        assert_eq!((enum_key(key, 0, text.as_mut_ptr(), &mut units, null_mut()), units), (0, 4));
        assert_eq!(wide::read(text.as_ptr()), Some("only".into()));
        assert_eq!(
            enum_key(key, 0, null_mut(), &mut units, null_mut()),
            ERROR_INVALID_PARAMETER as LONG
        );
    }
}

#[test]
fn empty_table_returns_not_implemented() {
    // SAFETY: a table without functions.
    let host_client = unsafe { HostClient::new(&HostTable::EMPTY) }.unwrap();
    assert_eq!(host_client.open_key(1, "", 0), Err(ERROR_CALL_NOT_IMPLEMENTED));
    assert_eq!(host_client.query_value(1, ""), Err(ERROR_CALL_NOT_IMPLEMENTED));
    assert_eq!(host_client.create_event(), Err(ERROR_CALL_NOT_IMPLEMENTED));
    host_client.set_last_error(1);
}

#[test]
fn accepts_older_and_newer_table_versions() {
    fn check(size: u32, version: u32, code: Option<u32>) {
        let table = HostTable { size, version, ..HostTable::EMPTY };
        // SAFETY: the table has at least the bytes of this version, whatever it says.
        let client = unsafe { HostClient::new(&table) };
        assert_eq!(client.err(), code, "size {size}, version {version}");
    }
    let size = HostTable::EMPTY.size;
    check(size, HOST_TABLE_VERSION, None);
    check(size, HOST_TABLE_VERSION + 1, None);
    // An older table lacks the later functions; a partial pointer is ignored.
    check(HOST_TABLE_V1_BYTES as u32, 1, None);
    check(size - 1, HOST_TABLE_VERSION, None);
    check(HOST_TABLE_V1_BYTES as u32 - 1, HOST_TABLE_VERSION, Some(ERROR_INVALID_PARAMETER));
    check(size, 0, Some(ERROR_REVISION_MISMATCH));
    let mut short = HostTable { size: HOST_TABLE_V1_BYTES as u32 + 7, version: 1, ..TABLE };
    // SAFETY: the table is whole, whatever it says.
    let host_client = unsafe { HostClient::new(&short) }.unwrap();
    assert_eq!(
        host_client.guard_call("OnlineClusterResource", 0),
        Ok(()),
        "a version 1 table has no guard"
    );
    assert_eq!(host_client.worker_token(), 0);
    short.size = size;
    // SAFETY: as above.
    let host_client = unsafe { HostClient::new(&short) }.unwrap();
    assert_eq!(host_client.guard_call("OnlineClusterResource", 0), Ok(()), "the host allows it");
    // SAFETY: NULL is allowed and refused.
    assert_eq!(unsafe { HostClient::new(std::ptr::null()) }.err(), Some(ERROR_INVALID_PARAMETER));
}
