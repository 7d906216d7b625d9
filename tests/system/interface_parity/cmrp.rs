//! Reads the cluster through MS-CMRP.

use std::net::SocketAddr;

use msrpc::ndr::{Bytes, Decode, DecodeError, Encode, Handle, Reader};
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_tests::cmrp_client::{Client, Text};

use super::TYPE;
use super::control_codes::{self, OPERATIONS};
use super::facts::{Facts, Object};

// Opnums.
const OPEN_CLUSTER: u16 = 0;
const GET_CLUSTER_NAME: u16 = 3;
const GET_QUORUM_RESOURCE: u16 = 5;
const CREATE_ENUM: u16 = 7;
const GET_RESOURCE_TYPE: u16 = 15;
const CREATE_RES_ENUM: u16 = 22;
const CREATE_GROUP_RESOURCE_ENUM: u16 = 53;
const RESOURCE_TYPE_CONTROL: u16 = 75;
const CLUSTER_CONTROL: u16 = 106;
const GET_RESOURCE_DEPENDENCY_EXPRESSION: u16 = 110;

const CLUS_OBJECT_RESOURCE_TYPE: u32 = 2;
const CLUS_OBJECT_CLUSTER: u32 = 7;
const OUTPUT_BYTES: u32 = 65_536;

/// A kind of object: its `CLUSTER_ENUM` bit, its `CLUS_OBJECT` number and the opnums of its
/// methods.
struct Kind {
    name: &'static str,
    mask: u32,
    number: u32,
    open: u16,
    get_id: u16,
    get_state: u16,
    control: u16,
}

const KINDS: [Kind; 5] = [
    Kind { name: "node", mask: 1, number: 4, open: 66, get_id: 48, get_state: 68, control: 79 },
    Kind { name: "resource", mask: 4, number: 1, open: 8, get_id: 14, get_state: 12, control: 73 },
    Kind { name: "group", mask: 8, number: 3, open: 41, get_id: 47, get_state: 45, control: 77 },
    Kind {
        name: "network",
        mask: 0x10,
        number: 5,
        open: 81,
        get_id: 86,
        get_state: 83,
        control: 89,
    },
    Kind {
        name: "interface",
        mask: 0x20,
        number: 6,
        open: 92,
        get_id: 96,
        get_state: 94,
        control: 98,
    },
];

pub(super) fn read(address: SocketAddr, facts: &mut Facts) {
    let client = &mut Client::connect(address, 0);
    let mut root = facts.about("CMRP", "cluster", "");
    let (_, cluster): (u32, Handle) = client.call(OPEN_CLUSTER, &());
    root.add("Name", client.call::<Option<String>>(GET_CLUSTER_NAME, &()));
    let (resource, path, size): (Option<String>, Option<String>, u32) =
        client.call(GET_QUORUM_RESOURCE, &());
    root.add("QuorumResource", resource);
    root.add("QuorumPath", path);
    root.add("MaxQuorumLogSize", size);
    send_controls(client, &mut root, CLUSTER_CONTROL, CLUS_OBJECT_CLUSTER, cluster);

    for kind in &KINDS {
        for name in enumerate(client, CREATE_ENUM, &kind.mask) {
            read_object(client, &mut root.other(kind.name, &name), kind);
        }
    }
    let mut object = root.other("restype", TYPE);
    send_controls(
        client,
        &mut object,
        RESOURCE_TYPE_CONTROL,
        CLUS_OBJECT_RESOURCE_TYPE,
        (cluster, Text(TYPE)),
    );
}

fn read_object(client: &mut Client, object: &mut Object<'_>, kind: &Kind) {
    let (_, _, handle): (u32, u32, Handle) = client.call(kind.open, &Text(object.name));
    object.add("Id", client.call::<Option<String>>(kind.get_id, &handle));
    object.add("State", client.call::<u32>(kind.get_state, &handle));
    send_controls(client, object, kind.control, kind.number, handle);

    if kind.name == "group" {
        let (_, node): (u32, Option<String>) = client.call(kind.get_state, &handle);
        object.add("OwnerNode", node);
        for (fact, mask) in [("Resources", 1u32), ("PreferredOwners", 2)] {
            object.add(fact, enumerate(client, CREATE_GROUP_RESOURCE_ENUM, &(handle, mask)));
        }
    } else if kind.name == "resource" {
        let (_, node, group): (u32, Option<String>, Option<String>) =
            client.call(kind.get_state, &handle);
        object.add("OwnerNode", node);
        object.add("OwnerGroup", group);
        object.add("ResourceType", client.call::<Option<String>>(GET_RESOURCE_TYPE, &handle));
        object.add(
            "DependencyExpression",
            client.call::<Option<String>>(GET_RESOURCE_DEPENDENCY_EXPRESSION, &handle),
        );
        for (fact, mask) in [("DependsOn", 1u32), ("PossibleOwners", 4)] {
            object.add(fact, enumerate(client, CREATE_RES_ENUM, &(handle, mask)));
        }
    }
}

fn send_controls(
    client: &mut Client,
    object: &mut Object<'_>,
    method: u16,
    kind: u32,
    target: impl Encode + Copy,
) {
    for operation in OPERATIONS {
        let parameters = (target, (kind << 24) | operation, None::<Bytes>, 0u32, OUTPUT_BYTES);
        let (_capacity, _offset, output, _returned, _required, _rpc_status, code) =
            client.call::<(u32, u32, Bytes, u32, u32, u32, u32)>(method, &parameters);
        if code == ERROR_SUCCESS {
            control_codes::decode(object, operation, &output.0);
        }
    }
}

fn enumerate(client: &mut Client, method: u16, parameters: &impl Encode) -> Vec<String> {
    client.call::<Option<Names>>(method, parameters).expect("the enumeration succeeds").0
}

/// The names in an `ENUM_LIST`.
struct Names(Vec<String>);

impl Decode for Names {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (_capacity, count) = <(u32, u32)>::decode(reader)?;
        // The names follow the entries, each of which is a type and a pointer.
        reader.take(8 * count as usize)?;
        (0..count).map(|_| String::decode(reader)).collect::<Result<_, _>>().map(Names)
    }
}
