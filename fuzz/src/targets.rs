//! The parsers under test, each with its seeds and invariants.

use clusreg::{FileTime, Hive, reg_text};
use cluster_config::cluster_of;
use cluster_config::import::{self, Source};
use cluster_engine::state::dependency::Expression;
use cluster_engine::{Guid, Millis, Refusal};
use msrpc::ndr::{Bytes, Get, Handle, Put, Reader, Writer};
use msrpc::ntlm::Account;
use msrpc::pdu::{self, Connection, HEAD_BYTES, Syntax};
use resapi_sys_mock::property_list::{self, Value};
use resmon::protocol::{EntryPoint, FRAMES, FromMonitor, OpenSpec, RequestId, Timing, ToMonitor, TypeSpec};

/// One reader.
#[derive(Debug)]
pub struct Target {
    /// Its name on the command line.
    pub name: &'static str,
    /// Good inputs.
    pub seeds: fn() -> Vec<Vec<u8>>,
    /// Pieces that mean something.
    pub words: &'static [&'static [u8]],
    /// Panics when a promise is broken. True: the input was accepted.
    pub check: fn(&[u8]) -> bool,
}

/// All of them.
pub const ALL: &[Target] = &[
    Target {
        name: "property-list",
        seeds: lists,
        words: &[b"\x03\0\x04\0", b"\x02\0\x01\0\x04\0\0\0", &[0; 4]],
        check: list,
    },
    Target { name: "reg-text", seeds: texts, words: TEXT_WORDS, check: text },
    Target {
        name: "frames",
        seeds: messages,
        words: &[b"\x01\0\0\0", b"\xff\xff\xff\xff\x0f", &[0x80; 3]],
        check: frame,
    },
    Target { name: "pdu", seeds: pdus, words: &[&BIND, b"NTLMSSP\0", &[5, 0, 0, 3, 0x10, 0, 0, 0]], check: pdu },
    Target { name: "ndr", seeds: parameters, words: &[&[0xff; 4], &[0; 4], &[1, 0, 0, 0]], check: ndr },
    Target { name: "dependencies", seeds: expressions, words: EXPRESSION_WORDS, check: expression },
    Target { name: "real-clusters", seeds: exports, words: EXPORT_WORDS, check: export },
];

const EXPORT_WORDS: &[&[u8]] = &[
    b"\n[=== Groups ===]\n",
    b"\n[HKEY_LOCAL_MACHINE\\Cluster\\Resources\\3f1c8a52-8f0e-4a55-9d35-3f0d2b1f7a01]\n",
    b"\"Name\"=\"a[1]\"\n",
    b"\"DependsOn\"=hex(7):61,00,00,00,00,00\n",
    b"{\"Name\": \"a\", \"GroupType\": 1}",
    b"3f1c8a52-8f0e-4a55-9d35-3f0d2b1f7a02",
    b"::2021/03/04-10:00:00.000 ",
    b",",
    b"\xff\xfe",
];

const TEXT_WORDS: &[&[u8]] = &[
    b"\r\n[HKEY_LOCAL_MACHINE\\Cluster\\Groups]\r\n",
    b"\"a\"=dword:00000001\r\n",
    b"=hex(7):61,00,00,00,00,00\r\n",
    b"@=\"\\\\\"\r\n",
    b"=-\r\n",
    b"[-HKEY_LOCAL_MACHINE\\Cluster\\Groups]\r\n",
    b"\\\r\n  ",
    b";",
    b"\"",
    "\u{e9}\u{1F600}".as_bytes(),
];

const EXPRESSION_WORDS: &[&[u8]] =
    &[b"[a]", b" and ", b" or ", b"(", b")", b"[", b"]", b"([a] or [b])", b"AND", b"\xc3\xa9"];

fn lists() -> Vec<Vec<u8>> {
    let text = |text: &str| Value::Sz(text.into());
    vec![
        property_list::build([("Priority", Value::Dword(3000)), ("Description", text("ab"))]),
        property_list::build([
            ("List", Value::MultiSz(vec!["a".into(), "b".into()])),
            ("B", Value::Binary(vec![1, 2, 3])),
        ]),
        property_list::build_lists([("Two", vec![Value::Word(1), Value::ULargeInteger(7)])]),
        property_list::build(Vec::<(String, Value)>::new()),
        property_list::build_values(&[Value::Dword(1), text("x")]),
    ]
}

/// What a list says: names, and the syntax and the bytes of each value.
type Said = Vec<(String, Vec<(u32, Vec<u8>)>)>;

/// What is accepted can be written, and is then read as the same.
fn list(bytes: &[u8]) -> bool {
    if let Ok(values) = property_list::parse_values(bytes) {
        values.iter().for_each(|entry| drop(entry.value()));
    }
    let Ok(parsed) = property_list::parse(bytes) else { return false };
    let raw = |list: &[property_list::Property<'_>]| -> Said {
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

/// What a real cluster gives: its log, answers of its cmdlets, and its registry.
fn exports() -> Vec<Vec<u8>> {
    let registry = "Windows Registry Editor Version 5.00\n\n[HKEY_LOCAL_MACHINE\\Cluster]\n\"ClusterName\"=\"A\"\n\
                    [HKEY_LOCAL_MACHINE\\Cluster\\Groups\\3f1c8a52-8f0e-4a55-9d35-3f0d2b1f7a02]\n\"Name\"=\"x\"\n";
    let log = include_bytes!("../../cluster-config/tests/exports/cluster.log");
    let cmdlets = include_bytes!("../../cluster-config/tests/exports/resources.json");
    vec![registry.as_bytes().to_vec(), log.to_vec(), cmdlets.to_vec()]
}

/// What is accepted is a good configuration, and becomes a cluster.
fn export(bytes: &[u8]) -> bool {
    let Ok(imported) = import::read(&[Source { name: "input", bytes }], true) else { return false };
    assert_eq!(imported.document.problems(), []);
    cluster_of(&imported.document).expect("a configuration without a problem becomes a cluster");
    true
}

fn texts() -> Vec<Vec<u8>> {
    let header = "Windows Registry Editor Version 5.00\r\n\r\n";
    let key = "[HKEY_LOCAL_MACHINE\\Cluster\\Groups\\x]\r\n\"Name\"=\"a \\\"quoted\\\" name\"\r\n\"N\"=dword:0000002a\r\n@=hex(7):61,00,00,00,\\\r\n  00,00\r\n\r\n";
    let gone = "[-HKEY_LOCAL_MACHINE\\Cluster\\Old]\r\n; a comment\r\n";
    [header.to_owned(), format!("{header}{key}"), format!("{header}{gone}{key}")].map(String::into_bytes).to_vec()
}

/// What is accepted can be applied or is refused; the hive then goes out as text and comes back as the same hive.
fn text(bytes: &[u8]) -> bool {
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

fn messages() -> Vec<Vec<u8>> {
    let timing =
        Timing { looks_alive: Millis(1), is_alive: Millis(2), pending_timeout: Millis(3), deadlock_timeout: Millis(4) };
    let resource_type = TypeSpec { name: "T".into(), dll_name: "t.so".into() };
    let open = EntryPoint::Open(OpenSpec { name: "r".into(), resource_type, timing }.into());
    let to = [
        ToMonitor::Call { resource: Guid(7), generation: 3, entry: open },
        ToMonitor::Control { request: RequestId(1), resource: Guid(7), code: 5, input: vec![1, 2, 3] },
        ToMonitor::Shutdown { grace_ms: 9 },
    ];
    let from = [
        FromMonitor::LeasePing { stamp: 99 },
        FromMonitor::Controlled { request: RequestId(1), code: 0, output: vec![9; 20] },
    ];
    let to = to.iter().filter_map(|message| FRAMES.encode(message).ok());
    to.chain(from.iter().filter_map(|message| FRAMES.encode(message).ok())).collect()
}

/// Bytes become messages or errors, never a panic; a message that was read can be sent and read again.
fn frame(bytes: &[u8]) -> bool {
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
/// Binds the interface, for values in NDR.
const BIND: [u8; 72] = [
    5, 0, 11, 3, 0x10, 0, 0, 0, 72, 0, 0, 0, 1, 0, 0, 0, 0xb8, 0x10, 0xb8, 0x10, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 0, 7,
    7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 3, 0, 0, 0, 0x04, 0x5d, 0x88, 0x8a, 0xeb, 0x1c, 0xc9, 0x11, 0x9f,
    0xe8, 0x08, 0, 0x2b, 0x10, 0x48, 0x60, 2, 0, 0, 0,
];

fn pdus() -> Vec<Vec<u8>> {
    let request = [5, 0, 0, 3, 0x10, 0, 0, 0, 28, 0, 0, 0, 2, 0, 0, 0, 4, 0, 0, 0, 0, 0, 3, 0, 1, 2, 3, 4];
    // The first message of NTLM, in a bind that asks for privacy.
    let mut sealed = BIND.to_vec();
    let token = [b"NTLMSSP\0\x01\0\0\0\x35\x82\x08\x60".as_slice(), &[0; 16]].concat();
    sealed.extend([10, 6, 0, 0, 0, 0, 0, 0]);
    sealed.extend(&token);
    sealed[8] = u8::try_from(sealed.len()).unwrap_or(0);
    sealed[10] = u8::try_from(token.len()).unwrap_or(0);
    vec![[BIND.as_slice(), &request].concat(), sealed]
}

/// A connection takes anything, or ends; what it sends are whole PDUs. Nobody is let in without his password.
fn pdu(bytes: &[u8]) -> bool {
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

fn written(value: &impl Put) -> Vec<u8> {
    let mut to = Writer::default();
    value.put(&mut to);
    to.bytes
}

fn parameters() -> Vec<Vec<u8>> {
    vec![
        written(&(Handle([1; 20]), Some("Web".to_owned()))),
        written(&(Handle([1; 20]), 7u32, Bytes(vec![1, 2, 3]))),
        written(&(1u16, 2u64, Some(String::new()))),
    ]
}

/// What can be read is written, and read as the same.
fn ndr(bytes: &[u8]) -> bool {
    fn same<T: Get + Put + PartialEq + std::fmt::Debug>(bytes: &[u8]) -> bool {
        let Ok(value) = T::get(&mut Reader::new(bytes)) else { return false };
        let again = T::get(&mut Reader::new(&written(&value))).expect("what is written can be read");
        assert_eq!(again, value);
        true
    }
    let texts = same::<(Handle, Option<String>)>(bytes) | same::<(u16, u64, Option<String>)>(bytes);
    texts | same::<(Handle, u32, Bytes)>(bytes)
}

fn expressions() -> Vec<Vec<u8>> {
    ["[a]", "([a] or [b]) and [c]", "[IP Address 10.0.0.5] AND ([x] OR [y])", ""]
        .map(|text| text.as_bytes().to_vec())
        .to_vec()
}

/// What is accepted is written in its normal form, which is read as the same expression.
fn expression(bytes: &[u8]) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_seed_is_accepted() {
        for target in ALL {
            for (number, seed) in (target.seeds)().iter().enumerate() {
                // The last seed of the lists is a value list, which is no property list.
                let is_value_list = target.name == "property-list" && number == 4;
                assert_eq!((target.check)(seed), !is_value_list, "{} {number}", target.name);
            }
        }
    }
}
