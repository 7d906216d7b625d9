//! Fuzz targets for the parsers of untrusted input.
//!
//! Each function takes any bytes, panics if the parser breaks the property stated on it, and
//! returns whether the input was accepted. `cargo xtask fuzz` runs them under libFuzzer;
//! `cargo test` replays the corpus.

use clusreg::{FileTime, Hive, reg_text};
use msrpc::ndr::{Bytes, Decode, Encode, Handle, Reader, Writer};
use msrpc::ntlm::Account;
use msrpc::pdu::{self, Connection, HEADER_BYTES, Syntax};
use resapi_sys_mock::property_list::{self, Value};
use resmon::protocol::{FRAMES, FromMonitor, ToMonitor};
use wolfden_api::{Guid, Refusal};
use wolfden_config::build_cluster;
use wolfden_engine::state::model::dependency::Expression;
use wolfden_import::Source;

/// The content of a property list: names, and the syntax and the bytes of each value.
type Properties = Vec<(String, Vec<(u32, Vec<u8>)>)>;

/// An accepted property list survives a round trip through the encoder.
pub fn property_list(bytes: &[u8]) -> bool {
    if let Ok(values) = property_list::parse_values(bytes) {
        values.iter().for_each(|entry| drop(entry.value()));
    }
    let Ok(parsed) = property_list::parse(bytes) else { return false };
    let raw = |list: &[property_list::Property<'_>]| -> Properties {
        let entries = |property: &property_list::Property<'_>| {
            property.values.iter().map(|entry| (entry.syntax, entry.data.to_vec())).collect()
        };
        list.iter().map(|property| (property.name.clone(), entries(property))).collect()
    };
    let before = raw(&parsed);
    let values = |entries: &[(u32, Vec<u8>)]| -> Vec<Value> {
        entries
            .iter()
            .map(|(syntax, data)| Value::Other { syntax: *syntax, data: data.clone() })
            .collect()
    };
    let encoded = property_list::build_lists(
        before.iter().map(|(name, entries)| (name.clone(), values(entries))),
    );
    let parsed = property_list::parse(&encoded).expect("what is written can be read");
    assert_eq!(raw(&parsed), before);
    true
}

/// An accepted import is a valid configuration, and can be turned into a cluster.
pub fn real_clusters(bytes: &[u8]) -> bool {
    let Ok(imported) = wolfden_import::read(&[Source { name: "input", bytes }], true) else {
        return false;
    };
    assert_eq!(imported.document.problems(), []);
    let state = build_cluster(&imported.document)
        .expect("a configuration without a problem becomes a cluster");
    assert_eq!(state.check(), Ok(()));
    true
}

/// Accepted text is applied or refused; an applied hive survives a round trip through export and
/// import.
pub fn reg_text(bytes: &[u8]) -> bool {
    let Ok(text) = wolfden_text::decode(bytes) else { return false };
    let Ok(batch) = reg_text::import(&text) else { return false };
    let mut hive = Hive::new();
    if hive.apply(&batch, FileTime(1)).is_err() {
        return false;
    }
    let out = reg_text::export(&hive, "");
    let mut reimported = Hive::new();
    let batch = reg_text::import(&out).expect("what is written can be read");
    reimported.apply(&batch, FileTime(1)).expect("an exported hive can be applied");
    assert_eq!(reg_text::export(&reimported, ""), out);
    true
}

/// Bytes become messages or errors, never a panic; a message that was read can be sent and read
/// again.
pub fn frames(bytes: &[u8]) -> bool {
    let mut is_accepted = false;
    if let Ok(Some(message)) = FRAMES.read::<ToMonitor>(bytes) {
        let encoded = FRAMES.encode(&message).expect("what was read fits into a frame");
        assert_eq!(FRAMES.read::<ToMonitor>(&*encoded).expect("a frame"), Some(message));
        is_accepted = true;
    }
    if let Ok(Some(message)) = FRAMES.read::<FromMonitor>(bytes) {
        let encoded = FRAMES.encode(&message).expect("what was read fits into a frame");
        assert_eq!(FRAMES.read::<FromMonitor>(&*encoded).expect("a frame"), Some(message));
        is_accepted = true;
    }
    is_accepted
}

const INTERFACE: Syntax = ([7; 16], 3);
/// A connection accepts any bytes or closes, and sends only complete PDUs. No request gets through
/// without the password.
pub fn pdu(bytes: &[u8]) -> bool {
    let account = Account { name: "admin".into(), password: "never said".into() };
    let mut is_accepted = false;
    for accounts in [None, Some(vec![account])] {
        let is_anonymous = accounts.is_none();
        let mut connection = Connection::new(&[INTERFACE], 4711, 1, accounts, [9; 8]);
        let (mut rest, mut out) = (bytes, Vec::new());
        while let Some(Ok(length)) = rest.first_chunk::<HEADER_BYTES>().map(pdu::pdu_length) {
            let Some((packet, remainder)) = rest.split_at_checked(length) else { break };
            rest = remainder;
            let Ok(request) = connection.receive(&mut packet.to_vec(), &mut out) else { break };
            is_accepted = true;
            if let Some(request) = request {
                assert!(is_anonymous, "a request without a password");
                connection.write_response(&request, &request.stub, &mut out);
            }
        }
        let mut sent = out.as_slice();
        while let Some(head) = sent.first_chunk::<HEADER_BYTES>() {
            sent = &sent[pdu::pdu_length(head).expect("what is sent is a PDU")..];
        }
        assert!(sent.is_empty(), "what is sent ends with a PDU");
    }
    is_accepted
}

/// The NDR encoding of a value.
pub fn encode_ndr(value: &impl Encode) -> Vec<u8> {
    let mut writer = Writer::default();
    value.encode(&mut writer);
    writer.bytes
}

/// A decoded value survives a round trip through the encoder.
pub fn ndr(bytes: &[u8]) -> bool {
    fn round_trips<T: Decode + Encode + PartialEq + std::fmt::Debug>(bytes: &[u8]) -> bool {
        let Ok(value) = T::decode(&mut Reader::new(bytes)) else { return false };
        let decoded =
            T::decode(&mut Reader::new(&encode_ndr(&value))).expect("what is written can be read");
        assert_eq!(decoded, value);
        true
    }
    let texts = round_trips::<(Handle, Option<String>)>(bytes)
        | round_trips::<(u16, u64, Option<String>)>(bytes);
    texts | round_trips::<(Handle, u32, Bytes)>(bytes)
}

/// An accepted expression survives a round trip through its normal form.
pub fn dependencies(bytes: &[u8]) -> bool {
    let text = String::from_utf8_lossy(bytes);
    // Every name is a resource of its own; an id is itself.
    let resolve = |name: &str| -> Result<Guid, Refusal> {
        let number = name.bytes().fold(0xCBF2_9CE4_8422_2325_u128, |hash, byte| {
            (hash ^ u128::from(byte)).wrapping_mul(0x0000_0100_0000_01B3_0000_0000_013B)
        });
        Ok(name.parse().unwrap_or(Guid(number)))
    };
    let Ok(parsed) = Expression::parse(&text, resolve) else { return false };
    let out = parsed.to_stored();
    let reparsed = Expression::parse(&out, resolve).expect("the normal form can be read");
    assert_eq!(reparsed, parsed, "{out}");
    true
}
