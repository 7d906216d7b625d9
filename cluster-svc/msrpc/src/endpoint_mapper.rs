//! The endpoint mapper (DCE 1.1 RPC, appendix O), for reading only: `ept_map` tells a client on
//! which port an interface listens, and `ept_lookup` lists the interfaces.
//!
//! An endpoint is described by a *protocol tower*, which has one *floor* for each protocol layer:
//! the interface, the transfer syntax, RPC, TCP and IP.

use std::net::SocketAddrV4;

use crate::ndr::{Decode, DecodeError, Encode, Handle, Reader, Writer};
use crate::pdu::{NDR, Syntax, fault};

/// The interface of the mapper itself.
pub const MAPPER: Syntax = (
    [
        0x08, 0x83, 0xaf, 0xe1, 0x1f, 0x5d, 0xc9, 0x11, 0x91, 0xa4, 0x08, 0x00, 0x2b, 0x14, 0xa0,
        0xfa,
    ],
    3,
);
// Opnums.
const EPT_LOOKUP: u16 = 2;
const EPT_MAP: u16 = 3;
const EPT_LOOKUP_HANDLE_FREE: u16 = 4;
// Bits of the inquiry type of `ept_lookup`. With neither, all entries match.
const MATCH_BY_INTERFACE: u32 = 1;
const MATCH_BY_OBJECT: u32 = 2;
// How `ept_lookup` compares the versions of interfaces.
const VERSION_ALL: u32 = 1;
const VERSION_COMPATIBLE: u32 = 2;
const VERSION_EXACT: u32 = 3;
const VERSION_MAJOR_ONLY: u32 = 4;
const VERSION_UP_TO: u32 = 5;
/// The object UUID of every entry.
const NIL_UUID: [u8; 16] = [0; 16];
/// The byte of a lookup handle that holds the number of entries delivered so far. The mapper keeps
/// no state.
const HANDLE_POSITION: usize = 4;
/// EPT_S_NOT_REGISTERED: no endpoint serves the interface.
const NOT_REGISTERED: u32 = 0x16C9_A0D6;
// Protocol ids of the floors of a tower.
const FLOOR_UUID: u8 = 0x0D;
const FLOOR_CONNECTION_ORIENTED: u8 = 0x0B;
const FLOOR_TCP: u8 = 0x07;
const FLOOR_IP: u8 = 0x09;

/// Executes a method of the mapper, for `interfaces` that all listen at `address`.
///
/// # Errors
/// The fault status for an unknown opnum or malformed parameters.
pub fn call(
    opnum: u16,
    stub: &[u8],
    interfaces: &[Syntax],
    address: SocketAddrV4,
) -> Result<Vec<u8>, u32> {
    let result = match opnum {
        EPT_LOOKUP => ept_lookup(stub, interfaces, address),
        EPT_MAP => ept_map(stub, interfaces, address),
        EPT_LOOKUP_HANDLE_FREE => Handle::decode(&mut Reader::new(stub)).map(|_| {
            let mut writer = Writer::default();
            (Handle::default(), 0u32).encode(&mut writer);
            writer.bytes
        }),
        _ => return Err(fault::OP_RANGE),
    };
    result.map_err(|_| fault::BAD_STUB)
}

/// Returns the next entries that match. After a full page, the handle holds the position at which
/// to continue. A call that finds nothing fails, because some clients stop at the null handle and
/// others only at that failure.
fn ept_lookup(
    stub: &[u8],
    interfaces: &[Syntax],
    address: SocketAddrV4,
) -> Result<Vec<u8>, DecodeError> {
    let mut reader = Reader::new(stub);
    let inquiry = u32::decode(&mut reader)?;
    let object = if u32::decode(&mut reader)? == 0 { NIL_UUID } else { reader.array()? };
    let wanted = if u32::decode(&mut reader)? == 0 {
        None
    } else {
        Some((reader.array()?, u32::decode(&mut reader)?))
    };
    let (version_option, handle, max_entries) = <(u32, Handle, u32)>::decode(&mut reader)?;

    let is_match = |interface: &&Syntax| {
        let is_wanted =
            wanted.is_some_and(|wanted| matches_interface(**interface, wanted, version_option));
        (inquiry & MATCH_BY_INTERFACE == 0 || is_wanted)
            && (inquiry & MATCH_BY_OBJECT == 0 || object == NIL_UUID)
    };
    let position = usize::from(handle.0[HANDLE_POSITION]);
    let page_size = usize::try_from(max_entries).unwrap_or(usize::MAX);
    let page: Vec<&Syntax> =
        interfaces.iter().filter(is_match).skip(position).take(page_size).collect();

    let mut next = Handle::default();
    if !page.is_empty() && page.len() == page_size {
        next.0[HANDLE_POSITION] = u8::try_from(position + page.len()).unwrap_or(u8::MAX);
    }

    let count = u32::try_from(page.len()).unwrap_or(u32::MAX);
    let mut writer = Writer::default();
    // The handle and the number of entries, then the array's maximum count, offset and length.
    (next, count, max_entries, 0u32, count).encode(&mut writer);
    for _ in &page {
        writer.align(4);
        writer.bytes.extend(NIL_UUID);
        writer.referent(true);
        // The annotation is empty: its offset, its length, and its terminating zero.
        (0u32, 1u32).encode(&mut writer);
        writer.bytes.push(0);
    }
    for interface in &page {
        write_tower(&new_tower(**interface, address), &mut writer);
    }

    writer.u32(if page.is_empty() { NOT_REGISTERED } else { 0 });
    Ok(writer.bytes)
}

fn matches_interface(
    (id, version): Syntax,
    (wanted_id, wanted_version): Syntax,
    option: u32,
) -> bool {
    let major_and_minor = |version: u32| (version & 0xFFFF, version >> 16);
    let (major, minor) = major_and_minor(version);
    let (wanted_major, wanted_minor) = major_and_minor(wanted_version);
    id == wanted_id
        && match option {
            VERSION_ALL => true,
            VERSION_COMPATIBLE => major == wanted_major && minor >= wanted_minor,
            VERSION_EXACT => version == wanted_version,
            VERSION_MAJOR_ONLY => major == wanted_major,
            VERSION_UP_TO => (major, minor) <= (wanted_major, wanted_minor),
            _ => false,
        }
}

/// The protocol tower of an interface that listens on TCP.
fn new_tower(interface: Syntax, address: SocketAddrV4) -> Vec<u8> {
    let syntax_floor = |(id, version): Syntax| {
        let version = version.to_le_bytes();
        let (major, minor) = version.split_at(2);
        [[&[FLOOR_UUID][..], &id, major].concat(), minor.to_vec()]
    };
    let floors = [
        syntax_floor(interface),
        syntax_floor(NDR),
        [vec![FLOOR_CONNECTION_ORIENTED], vec![0, 0]],
        [vec![FLOOR_TCP], address.port().to_be_bytes().to_vec()],
        [vec![FLOOR_IP], address.ip().octets().to_vec()],
    ];

    let length = |length: usize| u16::try_from(length).unwrap_or(u16::MAX).to_le_bytes();
    let mut tower = length(floors.len()).to_vec();
    for side in floors.into_iter().flatten() {
        tower.extend(length(side.len()));
        tower.extend(side);
    }
    tower
}

fn write_tower(tower: &[u8], writer: &mut Writer) {
    // NDR puts the size of the byte array before the structure, which has its own length field.
    writer.length(tower.len());
    writer.length(tower.len());
    writer.bytes.extend(tower);
}

/// Returns the request's tower, filled with the address.
fn ept_map(
    stub: &[u8],
    interfaces: &[Syntax],
    address: SocketAddrV4,
) -> Result<Vec<u8>, DecodeError> {
    let mut reader = Reader::new(stub);
    // The optional object UUID is ignored.
    if u32::decode(&mut reader)? != 0 {
        reader.take(16)?;
    }
    let mut tower = Vec::new();
    if u32::decode(&mut reader)? != 0 {
        let (_, length) = <(u32, u32)>::decode(&mut reader)?;
        tower = reader.take(usize::try_from(length).unwrap_or(usize::MAX))?.to_vec();
    }
    let (_, max_towers) = <(Handle, u32)>::decode(&mut reader)?;

    let result_tower = fill_tower(&tower, interfaces, address);
    let count = u32::from(result_tower.is_some());

    let mut writer = Writer::default();
    // The handle and the number of towers, then the array's maximum count, offset and length.
    (Handle::default(), count, max_towers, 0u32, count).encode(&mut writer);
    if let Some(tower) = &result_tower {
        writer.referent(true);
        write_tower(tower, &mut writer);
    }
    writer.u32(if result_tower.is_some() { 0 } else { NOT_REGISTERED });
    Ok(writer.bytes)
}

/// Copies a protocol tower, with `address` in its TCP and IP floors. Each floor has two
/// length-prefixed sides: the protocol id, and its data. `None` if the tower is malformed, or its
/// first floor names none of `interfaces`.
fn fill_tower(tower: &[u8], interfaces: &[Syntax], address: SocketAddrV4) -> Option<Vec<u8>> {
    let (count, mut rest) = tower.split_first_chunk::<2>()?;
    let mut next_side = || {
        let (length, tail) = rest.split_first_chunk::<2>()?;
        let (side, tail) = tail.split_at_checked(usize::from(u16::from_le_bytes(*length)))?;
        rest = tail;
        Some(side.to_vec())
    };

    let mut filled = count.to_vec();
    for floor in 0..u16::from_le_bytes(*count) {
        let lhs = next_side()?;
        let mut rhs = next_side()?;
        let is_served = interfaces.iter().any(|(interface, version)| {
            // After the protocol id: the UUID of the interface, and its major version.
            lhs.get(1..17) == Some(interface)
                && lhs.get(17..19) == Some(&version.to_le_bytes()[..2])
        });
        if floor == 0 && !is_served {
            return None;
        }

        match *lhs.first()? {
            // The port is the only big-endian number.
            FLOOR_TCP => rhs = address.port().to_be_bytes().to_vec(),
            FLOOR_IP => rhs = address.ip().octets().to_vec(),
            _ => {}
        }

        for side in [lhs, rhs] {
            filled.extend(u16::try_from(side.len()).ok()?.to_le_bytes());
            filled.extend(side);
        }
    }
    Some(filled)
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERFACES: [Syntax; 2] = [([7; 16], 3), ([8; 16], 2)];

    /// Calls `ept_lookup`. Returns the handle, the number of entries, the status and all results.
    fn lookup(
        wanted: Option<(Syntax, u32)>,
        handle: Handle,
        max_entries: u32,
    ) -> (Handle, u32, u32, Vec<u8>) {
        let mut stub = Writer::default();
        (u32::from(wanted.is_some()), 0u32).encode(&mut stub);
        stub.referent(wanted.is_some());
        if let Some(((id, version), _)) = wanted {
            stub.bytes.extend(id);
            stub.u32(version);
        }
        (wanted.map_or(VERSION_ALL, |(_, option)| option), handle, max_entries).encode(&mut stub);
        let address = SocketAddrV4::new([127, 0, 0, 9].into(), 0x1234);
        let results = call(2, &stub.bytes, &INTERFACES, address).expect("the call is well-formed");
        let (next, count) =
            <(Handle, u32)>::decode(&mut Reader::new(&results)).expect("a handle and a count");
        (next, count, u32::from_le_bytes(*results.last_chunk().expect("a status")), results)
    }

    #[test]
    fn lookup_lists_each_interface_with_its_address() {
        let (next, count, status, results) = lookup(None, Handle::default(), 500);
        assert_eq!((next, count, status), (Handle::default(), 2, 0));
        let occurrences =
            |part: &[u8]| results.windows(part.len()).filter(|window| *window == part).count();
        // The floors of the port and of the address: length, protocol id, length, data.
        assert_eq!(occurrences(&[1, 0, 7, 2, 0, 0x12, 0x34, 1, 0, 9, 4, 0, 127, 0, 0, 9]), 2);
        assert_eq!(occurrences(&[&[19, 0, 0x0D][..], &[8; 16], &[2, 0, 2, 0, 0, 0]].concat()), 1);
    }

    #[test]
    fn lookup_of_one_entry_at_a_time_ends() {
        let mut handle = Handle::default();
        for expected in [(1, 0), (1, 0), (0, NOT_REGISTERED)] {
            let (next, count, status, _) = lookup(None, handle, 1);
            assert_eq!((count, status), expected);
            handle = next;
        }
        assert_eq!(handle, Handle::default());
    }

    #[test]
    fn lookup_by_interface_compares_versions_as_asked() {
        let three_one = 0x0001_0003;
        for (version, option, expected) in [
            (9, VERSION_ALL, 1),
            (3, VERSION_COMPATIBLE, 1),
            (three_one, VERSION_COMPATIBLE, 0),
            (3, VERSION_EXACT, 1),
            (2, VERSION_EXACT, 0),
            (three_one, VERSION_MAJOR_ONLY, 1),
            (4, VERSION_UP_TO, 1),
            (2, VERSION_UP_TO, 0),
        ] {
            assert_eq!(
                lookup(Some((([7; 16], version), option)), Handle::default(), 9).1,
                expected,
                "{version} {option}"
            );
        }
    }
}
