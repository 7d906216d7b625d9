//! MS-CMRP structures with their own wire encoding.
//!
//! In NDR, a pointer inside a structure is written as a placeholder (`Writer::referent`), and the
//! data that it points to follows the whole structure or array. Lists are therefore written in two
//! passes.

use msrpc::ndr::{Bytes, Decode, DecodeError, Encode, OutputBuffer, Reader, Writer};
use wolfden_api::rpc::{Event, Kind, Object};

/// A group or resource of a list, with its property lists.
pub(super) struct EnumEntry {
    pub(super) object: Object,
    /// The writable and the read-only common properties.
    pub(super) properties: [Vec<u8>; 2],
}

/// `[out] PGROUP_ENUM_LIST*` and `[out] PRESOURCE_ENUM_LIST*`.
pub(super) struct ObjectList(pub(super) Option<Vec<EnumEntry>>);

impl Encode for ObjectList {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(self.0.is_some());
        let Some(entries) = &self.0 else { return };

        writer.length(entries.len());
        writer.length(entries.len());
        for EnumEntry { object, properties } in entries {
            writer.referent(true); // Name
            writer.referent(true); // Id
            if object.id.kind == Kind::Group {
                object.state.encode(writer);
                writer.referent(true); // Owner
                writer.u32(object.flags);
            } else {
                writer.referent(true); // OwnerName
                writer.referent(true); // OwnerId
            }
            for list in properties {
                writer.length(list.len());
                writer.referent(true);
            }
        }

        for EnumEntry { object, properties } in entries {
            object.name.as_str().encode(writer);
            object.id.id.as_str().encode(writer);
            if object.id.kind == Kind::Group {
                object.owner.as_str().encode(writer);
            } else {
                object.parent_name.as_str().encode(writer);
                object.parent.as_str().encode(writer);
            }
            for list in properties {
                Bytes(list.clone()).encode(writer);
            }
        }
    }
}

/// `dwSize` of CLUSTER_OPERATIONAL_VERSION_INFO.
const OPERATIONAL_VERSION_INFO_BYTES: u32 = 20;

/// `[out] PCLUSTER_OPERATIONAL_VERSION_INFO*`.
pub(super) struct OperationalVersions {
    pub(super) highest: u32,
    pub(super) lowest: u32,
}

impl Encode for OperationalVersions {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(true);
        let flags = 0u32;
        let reserved = 0u32;
        (OPERATIONAL_VERSION_INFO_BYTES, self.highest, self.lowest, flags, reserved).encode(writer);
    }
}

/// `RPC_SECURITY_DESCRIPTOR`, by reference: the bytes come after the structure that points at them.
pub(super) struct SecurityDescriptor {
    pub(super) bytes: Option<Vec<u8>>,
    /// Size of the client's buffer, in bytes.
    pub(super) size: u32,
}

impl SecurityDescriptor {
    /// Returns the bytes if they are a self-relative security descriptor whose offsets are all in
    /// bounds (MS-DTYP 2.4.6).
    pub(super) fn into_valid_bytes(self) -> Option<Vec<u8>> {
        const REVISION: u8 = 1;
        const SE_SELF_RELATIVE: u16 = 0x8000;

        let bytes = self.bytes?;
        let mut reader = Reader::new(&bytes);
        let [revision, _] = reader.array().ok()?;
        let (control, owner, group, sacl, dacl) =
            <(u16, u32, u32, u32, u32)>::decode(&mut reader).ok()?;

        let is_inside =
            |offset: u32| usize::try_from(offset).is_ok_and(|offset| offset < bytes.len());
        let is_valid = revision == REVISION
            && control & SE_SELF_RELATIVE != 0
            && [owner, group, sacl, dacl].into_iter().all(is_inside);
        is_valid.then_some(bytes)
    }

    /// Reads the bytes that follow the structure, if its `pointer` to them is not null.
    fn decode_referent(
        reader: &mut Reader<'_>,
        pointer: u32,
        size: u32,
    ) -> Result<Self, DecodeError> {
        if pointer == 0 {
            return Ok(SecurityDescriptor { bytes: None, size });
        }
        let (_max_count, _offset, used) = <(u32, u32, u32)>::decode(reader)?;
        let bytes = reader.take(usize::try_from(used).unwrap_or(usize::MAX))?.to_vec();
        Ok(SecurityDescriptor { bytes: Some(bytes), size })
    }
}

/// `RPC_SECURITY_ATTRIBUTES`, of which only the descriptor counts.
pub(super) struct SecurityAttributes(pub(super) SecurityDescriptor);

impl Decode for SecurityAttributes {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (_length, pointer, size, _used, _inherits) =
            <(u32, u32, u32, u32, u32)>::decode(reader)?;
        SecurityDescriptor::decode_referent(reader, pointer, size).map(SecurityAttributes)
    }
}

impl Decode for SecurityDescriptor {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (pointer, size, _) = <(u32, u32, u32)>::decode(reader)?;
        SecurityDescriptor::decode_referent(reader, pointer, size)
    }
}

impl Encode for SecurityDescriptor {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(self.bytes.is_some());
        writer.u32(self.size);
        writer.length(self.bytes.as_ref().map_or(0, Vec::len));
        if let Some(bytes) = &self.bytes {
            OutputBuffer(self.size, bytes.clone()).encode(writer);
        }
    }
}

/// `[size_is(, *count)] PNOTIFICATION_RPC*`: events with the client's registration keys. Each
/// contains a 64-bit field and is aligned to 8 bytes.
pub(super) struct Notifications(pub(super) Vec<(u32, Event)>);

impl Encode for Notifications {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(!self.0.is_empty());
        if self.0.is_empty() {
            return;
        }

        writer.length(self.0.len());
        for (key, event) in &self.0 {
            writer.align(8);
            writer.u32(*key);
            writer.align(8);
            (event.object_type, event.flags).encode(writer);
            writer.referent(!event.buffer.is_empty());
            writer.length(event.buffer.len());
            // Pointers to the four strings that are written below.
            for _ in 0..4 {
                writer.referent(true);
            }
        }

        for (_, event) in &self.0 {
            if !event.buffer.is_empty() {
                Bytes(event.buffer.clone()).encode(writer);
            }
            for text in [&event.id, &event.parent, &event.name, &event.type_name] {
                text.as_str().encode(writer);
            }
        }
    }
}

/// `[size_is(, *count)] PNOTIFICATION_DATA_ASYNC_RPC*`: version 1 events with the client's
/// registration keys.
pub(super) struct NotificationsV1(pub(super) Vec<(u32, Event)>);

impl Encode for NotificationsV1 {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(!self.0.is_empty());
        if self.0.is_empty() {
            return;
        }

        writer.length(self.0.len());
        for (key, event) in &self.0 {
            (*key, event.filter).encode(writer);
            writer.referent(true);
        }
        for (_, event) in &self.0 {
            event.name.as_str().encode(writer);
        }
    }
}
