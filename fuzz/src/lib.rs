//! Fuzz targets for the parsers of untrusted input.
//!
//! Each function takes any bytes, panics if the parser breaks the property stated on it, and returns whether the input
//! was accepted. `cargo xtask fuzz` runs them under libFuzzer; `cargo test` replays the corpus.

use clusreg::{FileTime, Hive, reg_text};
use cluster_config::cluster_of;
use cluster_config::import::{self, Source};
use cluster_engine::state::dependency::Expression;
use cluster_engine::{Guid, Refusal};
use msrpc::ndr::{Bytes, Get, Handle, Put, Reader, Writer};
use msrpc::ntlm::Account;
use msrpc::pdu::{self, Connection, HEAD_BYTES, Syntax};
use resapi_sys_mock::property_list::{self, Value};
use resmon::protocol::{FRAMES, FromMonitor, ToMonitor};

/// The content of a property list: names, and the syntax and the bytes of each value.
type Properties = Vec<(String, Vec<(u32, Vec<u8>)>)>;

/// What is accepted can be written, and is then read as the same.
pub fn property_list(bytes: &[u8]) -> bool {
    if let Ok(values) = property_list::parse_values(bytes) {
        values.iter().for_each(|entry| drop(entry.value()));
    }
    let Ok(parsed) = property_list::parse(bytes) else { return false };
    let raw = |list: &[property_list::Property<'_>]| -> Properties {
        let entries = |p: &property_list::Property<'_>| p.values.iter().map(|e| (e.syntax, e.data.to_vec())).collect();
        list.iter().map(|property| (property.name.clone(), entries(property))).collect()
    };
    let before = raw(&parsed);
    let values = |entries: &[(u32, Vec<u8>)]| -> Vec<Value> {
        entries.iter().map(|(syntax, data)| Value::Other { syntax: *syntax, data: data.clone() }).collect()
    };
    let again = property_list::build_lists(before.iter().map(|(name, entries)| (name.clone(), values(entries))));
    let parsed = property_list::parse(&again).expect("what is written can be read");
    assert_eq!(raw(&parsed), before);
    true
}

/// What is accepted is a good configuration, and becomes a cluster.
pub fn real_clusters(bytes: &[u8]) -> bool {
    let Ok(imported) = import::read(&[Source { name: "input", bytes }], true) else { return false };
    assert_eq!(imported.document.problems(), []);
    let state = cluster_of(&imported.document).expect("a configuration without a problem becomes a cluster");
    assert_eq!(state.check(), Ok(()));
    true
}

/// What is accepted can be applied or is refused; the hive then goes out as text and comes back as the same hive.
pub fn reg_text(bytes: &[u8]) -> bool {
    let Ok(text) = reg_text::decode(bytes) else { return false };
    let Ok(batch) = reg_text::import(&text) else { return false };
    let mut hive = Hive::new();
    if hive.apply(&batch, FileTime(1)).is_err() {
        return false;
    }
    let out = reg_text::export(&hive, "");
    let mut again = Hive::new();
    let batch = reg_text::import(&out).expect("what is written can be read");
    again.apply(&batch, FileTime(1)).expect("what was there can be made");
    assert_eq!(reg_text::export(&again, ""), out);
    true
}

/// Bytes become messages or errors, never a panic; a message that was read can be sent and read again.
pub fn frames(bytes: &[u8]) -> bool {
    let mut is_any = false;
    if let Ok(Some(message)) = FRAMES.read::<ToMonitor>(bytes) {
        let again = FRAMES.encode(&message).expect("what was read fits into a frame");
        assert_eq!(FRAMES.read::<ToMonitor>(&*again).expect("a frame"), Some(message));
        is_any = true;
    }
    if let Ok(Some(message)) = FRAMES.read::<FromMonitor>(bytes) {
        let again = FRAMES.encode(&message).expect("what was read fits into a frame");
        assert_eq!(FRAMES.read::<FromMonitor>(&*again).expect("a frame"), Some(message));
        is_any = true;
    }
    is_any
}

const INTERFACE: Syntax = ([7; 16], 3);
/// A connection takes anything, or ends; what it sends are whole PDUs. Nobody is let in without his password.
pub fn pdu(bytes: &[u8]) -> bool {
    let account = Account { name: "admin".into(), password: "never said".into() };
    let mut is_any = false;
    for accounts in [None, Some(vec![account])] {
        let is_open = accounts.is_none();
        let mut connection = Connection::new(&[INTERFACE], 4711, 1, accounts, [9; 8]);
        let (mut rest, mut out) = (bytes, Vec::new());
        while let Some(Ok(length)) = rest.first_chunk::<HEAD_BYTES>().map(pdu::length) {
            let Some((one, more)) = rest.split_at_checked(length) else { break };
            rest = more;
            let Ok(request) = connection.take(&mut one.to_vec(), &mut out) else { break };
            is_any = true;
            if let Some(request) = request {
                assert!(is_open, "a request without a password");
                connection.answer(&request, &request.stub, &mut out);
            }
        }
        let mut sent = out.as_slice();
        while let Some(head) = sent.first_chunk::<HEAD_BYTES>() {
            sent = &sent[pdu::length(head).expect("what is sent is a PDU")..];
        }
        assert!(sent.is_empty(), "what is sent ends with a PDU");
    }
    is_any
}

/// The NDR encoding of a value.
pub fn encode_ndr(value: &impl Put) -> Vec<u8> {
    let mut to = Writer::default();
    value.put(&mut to);
    to.bytes
}

/// What can be read is written, and read as the same.
pub fn ndr(bytes: &[u8]) -> bool {
    fn same<T: Get + Put + PartialEq + std::fmt::Debug>(bytes: &[u8]) -> bool {
        let Ok(value) = T::get(&mut Reader::new(bytes)) else { return false };
        let again = T::get(&mut Reader::new(&encode_ndr(&value))).expect("what is written can be read");
        assert_eq!(again, value);
        true
    }
    let texts = same::<(Handle, Option<String>)>(bytes) | same::<(u16, u64, Option<String>)>(bytes);
    texts | same::<(Handle, u32, Bytes)>(bytes)
}

/// What is accepted is written in its normal form, which is read as the same expression.
pub fn dependencies(bytes: &[u8]) -> bool {
    let text = String::from_utf8_lossy(bytes);
    // Every name is a resource of its own; an id is itself.
    let resolve = |name: &str| -> Result<Guid, Refusal> {
        let number = name.bytes().fold(0xCBF2_9CE4_8422_2325_u128, |all, byte| {
            (all ^ u128::from(byte)).wrapping_mul(0x0000_0100_0000_01B3_0000_0000_013B)
        });
        Ok(name.parse().unwrap_or(Guid(number)))
    };
    let Ok(parsed) = Expression::parse(&text, resolve) else { return false };
    let out = parsed.stored();
    let again = Expression::parse(&out, resolve).expect("the normal form can be read");
    assert_eq!(again, parsed, "{out}");
    true
}
