//! Arguments and results as NDR, by the parameter types of `cmrp-methods.csv`.
//!
//! Arguments are given in the order of the parameters, without those that are the size of another
//! one. One that is left out is 0, empty, or the usual object of its kind.
//!
//! | type | argument |
//! |---|---|
//! | a handle | see [`TestCluster::handle`](super::cluster::TestCluster::handle) |
//! | bytes | `names:A` is a MULTI_SZ, `batch:create K/set V` a registry batch; other text stands for itself |
//! | units | text with `/` for each zero |
//! | descriptor, attributes | `valid`, or any other text as the bytes of the descriptor |
//! | filter, group_info | the two numbers of the structure, separated by a blank |

use std::collections::BTreeMap;

use msrpc::ndr::{Bytes, Decode, DecodeError, Encode, Handle, OutputBuffer, Reader, Writer};
use resapi_sys_mock::abi::REG_BINARY;
use resapi_sys_mock::wide;
use wolfden_api::rpc::{RegCommand, RegValue, batch};
use wolfden_client::queries::default_security;

use super::{METHODS, Row, parse_number};

/// The size of the buffer that is offered for a security descriptor.
const DESCRIPTOR_BUFFER_BYTES: u32 = 1024;

/// What a method has answered.
#[derive(Debug)]
pub(super) struct Results {
    pub(super) code: u32,
    /// By name, up to the first result whose type is not decoded here. A handle is `null` or
    /// `valid`, and an enumeration is a list of `TYPE NAME`.
    pub(super) values: BTreeMap<String, String>,
    /// The handle among the results, if there is one.
    pub(super) handle: Handle,
}

pub(super) fn find_method(name: &str) -> &'static Row {
    METHODS
        .iter()
        .find(|method| method["name"] == name)
        .unwrap_or_else(|| panic!("there is no method {name}"))
}

/// The names and types in a cell of parameters or results.
fn fields(cell: &str) -> impl Iterator<Item = (&str, &str)> {
    cell.split(", ").filter_map(|field| field.split_once(':'))
}

/// Encodes the parameters of a call. `open` gives the handle for a kind of handle and an argument.
pub(super) fn encode(
    method: &Row,
    arguments: &[&str],
    mut open: impl FnMut(&str, &str) -> Handle,
) -> Vec<u8> {
    let cell = &method["in"];
    let is_size = |name: &str| cell.contains(&format!("({name})"));
    let given = fields(cell)
        .filter(|(name, _)| !is_size(name))
        .zip(arguments.iter().copied().chain(std::iter::repeat("")));
    let given: Vec<((&str, &str), &str)> = given.collect();
    assert!(
        arguments.iter().skip(given.len()).all(|surplus| surplus.is_empty()),
        "too many arguments: {arguments:?}"
    );
    let mut writer = Writer::default();
    for (name, kind) in fields(cell) {
        match given.iter().find(|((other, _), _)| *other == name) {
            Some((_, argument)) => match kind.strip_prefix("h.") {
                Some(kind) => open(kind, argument).encode(&mut writer),
                None => encode_argument(kind, argument, &mut writer),
            },
            None => {
                let sized =
                    given.iter().find(|((_, kind), _)| kind.ends_with(&format!("({name})")));
                writer.length(to_bytes(sized.expect("a size belongs to a parameter").1).len());
            }
        }
    }
    writer.bytes
}

fn encode_argument(kind: &str, argument: &str, writer: &mut Writer) {
    let number =
        |text: &str| if text.is_empty() { 0 } else { parse_number(text).expect("a number") };
    let dword = |text: &str| u32::try_from(number(text)).expect("a number of 32 bits");
    let (first, second) = argument.split_once(' ').unwrap_or_default();
    let kind = kind.split_once('(').map_or(kind, |(kind, _)| kind);
    if kind.ends_with('?') {
        writer.referent(!argument.is_empty());
        if argument.is_empty() {
            return;
        }
    }
    match kind.trim_end_matches('?') {
        "u16" => u16::try_from(number(argument)).expect("a number of 16 bits").encode(writer),
        "u32" | "i32" | "texts" => writer.u32(dword(argument)),
        "u64" => number(argument).encode(writer),
        "text" => argument.encode(writer),
        "bytes" => Bytes(to_bytes(argument)).encode(writer),
        "units" => {
            writer.length(argument.len());
            argument.replace('/', "\0").encode_utf16().for_each(|unit| unit.encode(writer));
        }
        "filter" => (dword(first), number(second)).encode(writer),
        "group_info" => (dword(first), dword(second)).encode(writer),
        kind @ ("descriptor" | "attributes") => {
            encode_descriptor(argument, kind == "attributes", writer)
        }
        other => panic!("a parameter of type {other} cannot be written"),
    }
}

/// RPC_SECURITY_DESCRIPTOR, alone or inside RPC_SECURITY_ATTRIBUTES.
fn encode_descriptor(argument: &str, is_in_attributes: bool, writer: &mut Writer) {
    let bytes = if argument == "valid" { default_security() } else { to_bytes(argument) };
    let unused_attribute = |writer: &mut Writer| {
        if is_in_attributes {
            writer.u32(0);
        }
    };
    unused_attribute(writer);
    writer.referent(true);
    writer.u32(DESCRIPTOR_BUFFER_BYTES);
    writer.length(bytes.len());
    unused_attribute(writer);
    OutputBuffer(DESCRIPTOR_BUFFER_BYTES, bytes).encode(writer);
}

fn to_bytes(argument: &str) -> Vec<u8> {
    let command = |text: &str| {
        let (verb, name) = text.split_once(' ').expect("VERB NAME");
        let command = match verb {
            "create" => RegCommand::CREATE_KEY,
            "delete-key" => RegCommand::DELETE_KEY,
            "set" => RegCommand::SET_VALUE,
            "delete" => RegCommand::DELETE_VALUE,
            "read" => RegCommand::READ_VALUE,
            other => panic!("'{other}' is not a command of a batch"),
        };
        RegCommand {
            command,
            name: name.to_owned(),
            value: RegValue { kind: REG_BINARY, bytes: vec![1] },
        }
    };
    match argument.split_once(':') {
        Some(("names", name)) => wide::encode_multi_sz([name]),
        Some(("batch", commands)) => {
            batch::build(&commands.split('/').map(command).collect::<Vec<_>>())
        }
        _ => argument.as_bytes().to_vec(),
    }
}

pub(super) fn decode(method: &Row, stub: &[u8]) -> Results {
    let (mut reader, mut values, mut handle) =
        (Reader::new(stub), BTreeMap::new(), Handle::default());
    for (name, kind) in fields(&method["out"]) {
        let value = if kind.starts_with("h.") {
            handle = Handle::decode(&mut reader).expect("a handle");
            Some(if handle == Handle::default() { "null" } else { "valid" }.to_owned())
        } else {
            decode_value(kind, &mut reader).expect("the results are well-formed")
        };
        let Some(value) = value else { break };
        values.insert(name.to_owned(), value);
    }
    // A method that returns a handle has its code in a parameter.
    let code = match values.get("Status").or(values.get("rpc_error")) {
        Some(status) => status.parse().expect("a number"),
        None => u32::from_le_bytes(*stub.last_chunk().expect("a return value")),
    };
    Results { code, values, handle }
}

fn decode_value(kind: &str, reader: &mut Reader<'_>) -> Result<Option<String>, DecodeError> {
    Ok(Some(match kind.split_once('(').map_or(kind, |(kind, _)| kind) {
        "u32" | "i32" => u32::decode(reader)?.to_string(),
        "text?" => Option::<String>::decode(reader)?.unwrap_or_default(),
        "bytes" => String::from_utf8_lossy(&Bytes::decode(reader)?.0).into_owned(),
        // A batch, as the number and the type of each command. A failed read has its Win32 code as
        // the type.
        "bytes?" => {
            let commands =
                Option::<Bytes>::decode(reader)?.and_then(|bytes| batch::parse(&bytes.0).ok());
            let describe =
                |command: RegCommand| format!("{} {}", command.command, command.value.kind);
            commands.into_iter().flatten().map(describe).collect::<Vec<_>>().join(", ")
        }
        "enum_list?" => {
            let count = Option::<(u32, u32)>::decode(reader)?.map_or(0, |(_, count)| count);
            let entries: Vec<(u32, u32)> =
                (0..count).map(|_| Decode::decode(reader)).collect::<Result<_, _>>()?;
            let describe = |(kind, _): (u32, u32)| {
                String::decode(reader).map(|name| format!("{kind} '{name}'"))
            };
            entries.into_iter().map(describe).collect::<Result<Vec<_>, _>>()?.join(", ")
        }
        _ => return Ok(None),
    }))
}
