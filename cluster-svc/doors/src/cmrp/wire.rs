//! MS-CMRP structures with their own wire encoding.

use cluster_api::rpc::{Event, Kind, Object};
use msrpc::ndr::{Buffer, Bytes, Garbage, Get, Put, Reader, Writer};

/// A group or resource of a list, with its property lists.
pub(super) struct Listed {
    pub(super) object: Object,
    pub(super) properties: [Vec<u8>; 2],
}

/// `[out] PGROUP_ENUM_LIST*` and `[out] PRESOURCE_ENUM_LIST*`.
pub(super) struct ObjectList(pub(super) Option<Vec<Listed>>);

impl Put for ObjectList {
    fn put(&self, to: &mut Writer) {
        to.referent(self.0.is_some());
        let Some(entries) = &self.0 else { return };
        to.length(entries.len());
        to.length(entries.len());
        for Listed { object, properties } in entries {
            to.referent(true);
            to.referent(true);
            if object.id.kind == Kind::Group {
                object.state.put(to);
                to.referent(true);
                to.u32(object.flags);
            } else {
                to.referent(true);
                to.referent(true);
            }
            for list in properties {
                to.length(list.len());
                to.referent(true);
            }
        }
        for Listed { object, properties } in entries {
            let owner = if object.id.kind == Kind::Group {
                [Some(&object.owner), None]
            } else {
                [Some(&object.parent_name), Some(&object.parent)]
            };
            let texts = [Some(&object.name), Some(&object.id.id)].into_iter().chain(owner).flatten();
            texts.for_each(|text| text.as_str().put(to));
            properties.iter().for_each(|list| Bytes(list.clone()).put(to));
        }
    }
}

/// `[out] PCLUSTER_OPERATIONAL_VERSION_INFO*`: highest and lowest version.
pub(super) struct Versions(pub(super) u32, pub(super) u32);

impl Put for Versions {
    fn put(&self, to: &mut Writer) {
        to.referent(true);
        (20u32, self.0, self.1, 0u32, 0u32).put(to);
    }
}

/// `RPC_SECURITY_DESCRIPTOR`, by reference: the bytes come after the structure that points at them.
pub(super) struct Descriptor {
    pub(super) bytes: Option<Vec<u8>>,
    /// How much room the client has.
    pub(super) size: u32,
}

impl Get for Descriptor {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        let (pointer, size, _) = <(u32, u32, u32)>::get(from)?;
        let bytes = if pointer == 0 {
            None
        } else {
            let (_, _, used) = <(u32, u32, u32)>::get(from)?;
            Some(from.take(usize::try_from(used).unwrap_or(usize::MAX))?.to_vec())
        };
        Ok(Descriptor { bytes, size })
    }
}

impl Put for Descriptor {
    fn put(&self, to: &mut Writer) {
        to.referent(self.bytes.is_some());
        to.u32(self.size);
        to.length(self.bytes.as_ref().map_or(0, Vec::len));
        if let Some(bytes) = &self.bytes {
            Buffer(self.size, bytes.clone()).put(to);
        }
    }
}

/// `[size_is(, *count)] PNOTIFICATION_RPC*`: keys of the client, and what happened. Each has a number of 8 bytes in it, and is
/// aligned to it.
pub(super) struct Notifications(pub(super) Vec<(u32, Event)>);

impl Put for Notifications {
    fn put(&self, to: &mut Writer) {
        to.referent(!self.0.is_empty());
        if self.0.is_empty() {
            return;
        }
        to.length(self.0.len());
        for (key, event) in &self.0 {
            to.align(8);
            to.u32(*key);
            to.align(8);
            (event.object_type, event.flags).put(to);
            to.referent(!event.buffer.is_empty());
            to.length(event.buffer.len());
            (0..4).for_each(|_| to.referent(true));
        }
        for (_, event) in &self.0 {
            if !event.buffer.is_empty() {
                Bytes(event.buffer.clone()).put(to);
            }
            let texts = [&event.id, &event.parent, &event.name, &event.type_name];
            texts.into_iter().for_each(|text| text.as_str().put(to));
        }
    }
}

/// `[size_is(, *count)] PNOTIFICATION_DATA_ASYNC_RPC*`: the same for registrations of version 1.
pub(super) struct OldNotifications(pub(super) Vec<(u32, Event)>);

impl Put for OldNotifications {
    fn put(&self, to: &mut Writer) {
        to.referent(!self.0.is_empty());
        if self.0.is_empty() {
            return;
        }
        to.length(self.0.len());
        for (key, event) in &self.0 {
            (*key, event.filter).put(to);
            to.referent(true);
        }
        self.0.iter().for_each(|(_, event)| event.name.as_str().put(to));
    }
}
