//! Enumerations that return items: id, name, owner and properties in one buffer (reference 08.2).
//!
//! The buffer holds the structure, followed by the data it points to. A missing or short buffer
//! returns `ERROR_MORE_DATA` and the required size.

use std::sync::Arc;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{read_bytes, read_in, write_out};
use resapi_sys_mock::exports;
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{Kind, Object, Relation, Request};
use wolfden_client::queries::PropertySelection;

use crate::enumeration::{
    EnumFamily, Enumeration, close, count, find, into_objects, list_cluster_objects, open,
    open_related,
};
use crate::handles::{self, HandleTarget, insert};

/// What each bit of a node enumeration lists.
pub(crate) const NODE_RELATIONS: &[(u32, Relation)] = &[
    (CLUSTER_NODE_ENUM_NETINTERFACES, Relation::Interfaces),
    (CLUSTER_NODE_ENUM_GROUPS, Relation::Members),
    (CLUSTER_NODE_ENUM_PREFERRED_GROUPS, Relation::Nodes),
];
/// The version of all three item structures.
const ITEM_VERSION: u32 = 1;
/// What follows the structure begins at a multiple of this, so that texts and property lists are
/// aligned.
const ALIGNMENT: usize = 8;

/// Builds the caller's buffer: a fixed-size structure followed by the data it points to.
struct ItemBuffer {
    /// The caller's buffer, or NULL when only the size is queried.
    base: *mut u8,
    header_size: usize,
    tail: Vec<u8>,
}

impl ItemBuffer {
    fn new(base: *mut u8, header_size: usize) -> ItemBuffer {
        ItemBuffer { base, header_size: header_size.next_multiple_of(ALIGNMENT), tail: Vec::new() }
    }

    /// Appends bytes and returns their address in the caller's buffer.
    fn append(&mut self, bytes: &[u8]) -> *mut u8 {
        self.tail.resize(self.tail.len().next_multiple_of(ALIGNMENT), 0);
        let offset = self.header_size + self.tail.len();
        self.tail.extend(bytes);
        self.base.wrapping_add(offset)
    }

    /// Appends a string and returns its size in bytes (with the NUL) and its address.
    fn append_string(&mut self, text: &str) -> (u32, LPWSTR) {
        let bytes = wide::to_bytes(text);
        let address = self.append(&bytes);
        (bytes.len() as u32, address.cast())
    }

    /// Appends a property list, if one was requested.
    fn append_property_list(&mut self, list: Option<Vec<u8>>) -> (u32, *mut core::ffi::c_void) {
        match list {
            Some(list) => (list.len() as u32, self.append(&list).cast()),
            None => (0, std::ptr::null_mut()),
        }
    }

    /// Writes the structure and its data, or returns `ERROR_MORE_DATA` with the required size.
    ///
    /// # Safety
    /// `base` is NULL or writable for `*size` bytes, `size` is readable and writable.
    unsafe fn write<T: Copy>(self, item: T, size: *mut DWORD) -> Result<(), u32> {
        let needed = self.header_size + self.tail.len();
        // SAFETY: the caller's promise.
        let capacity = unsafe { read_in(size) }? as usize;
        // SAFETY: as above.
        unsafe { write_out(size, needed as u32) };
        if self.base.is_null() || capacity < needed {
            return Err(ERROR_MORE_DATA);
        }

        // SAFETY: the buffer has room for `needed` bytes: the structure, and behind it the rest.
        unsafe {
            write_out(self.base.cast::<T>(), item);
            std::ptr::copy_nonoverlapping(
                self.tail.as_ptr(),
                self.base.add(self.header_size),
                self.tail.len(),
            );
        }
        Ok(())
    }
}

fn item_at(enumeration: &Enumeration, index: u32) -> Result<&(u32, Object), u32> {
    enumeration.items.get(index as usize).ok_or(ERROR_NO_MORE_ITEMS)
}

/// Writes the type, id and name of the item at `index`.
///
/// # Safety
/// `size` is readable and writable, and `target` is NULL or writable for `*size` bytes.
unsafe fn enum_item(
    handle: HANDLE,
    family: EnumFamily,
    index: u32,
    target: *mut CLUSTER_ENUM_ITEM,
    size: *mut DWORD,
) -> Result<(), u32> {
    let enumeration = find(handle, family)?;
    let (type_bit, object) = item_at(&enumeration, index)?;

    let mut buffer = ItemBuffer::new(target.cast(), size_of::<CLUSTER_ENUM_ITEM>());
    let (id_bytes, id) = buffer.append_string(&object.id.id);
    let (name_bytes, name) = buffer.append_string(&object.name);

    let item = CLUSTER_ENUM_ITEM {
        dwVersion: ITEM_VERSION,
        dwType: *type_bit,
        cbId: id_bytes,
        lpszId: id,
        cbName: name_bytes,
        lpszName: name,
    };
    // SAFETY: the caller's promise.
    unsafe { buffer.write(item, size) }
}

/// Opens an enumeration of all groups or resources with properties.
///
/// # Safety
/// The lists are NULL or readable for the sizes given.
unsafe fn open_with_properties(
    cluster: HANDLE,
    kind: Kind,
    common: (LPCWSTR, u32),
    read_only: (LPCWSTR, u32),
) -> Result<HANDLE, u32> {
    let target = handles::cluster(cluster)?;
    // SAFETY: the caller's promise.
    let properties = unsafe {
        PropertySelection { common: read_name_list(common)?, read_only: read_name_list(read_only)? }
    };

    let family = if kind == Kind::Group { EnumFamily::GroupEx } else { EnumFamily::ResourceEx };
    let items = into_objects(target.session.request(&Request::List(kind))?)?
        .into_iter()
        .map(|object| (0, object))
        .collect();
    Ok(insert(HandleTarget::Enumeration(Arc::new(Enumeration {
        family,
        object: target,
        items,
        properties,
    }))))
}

/// Reads a MULTI_SZ of property names.
///
/// # Safety
/// `list` is NULL or readable for `size` bytes.
unsafe fn read_name_list((list, size): (LPCWSTR, u32)) -> Result<Vec<String>, u32> {
    if list.is_null() {
        return Ok(Vec::new());
    }
    // SAFETY: the caller's promise.
    wide::decode_multi_sz(unsafe { read_bytes(list.cast(), size) }?).ok_or(ERROR_INVALID_PARAMETER)
}

exports! {
    EXPORTS;

    fn ClusterOpenEnumEx(
        cluster: HCLUSTER,
        mask: DWORD,
        _options: *const core::ffi::c_void,
    ) -> Handle {
        let object = handles::cluster(cluster)?;
        let items = list_cluster_objects(&object, mask)?;
        Ok(open(EnumFamily::ClusterEx, object, items))
    }

    fn ClusterGetEnumCountEx(enumeration: HCLUSENUM) -> Count {
        count(enumeration, EnumFamily::ClusterEx)
    }

    fn ClusterEnumEx(
        enumeration: HCLUSENUM,
        index: DWORD,
        item: *mut CLUSTER_ENUM_ITEM,
        size: *mut DWORD,
    ) -> Code {
        enum_item(enumeration, EnumFamily::ClusterEx, index, item, size)
    }

    fn ClusterCloseEnumEx(enumeration: HCLUSENUM) -> Code {
        close(enumeration, EnumFamily::ClusterEx)
    }

    fn ClusterNodeOpenEnumEx(
        node: HNODE,
        mask: DWORD,
        _options: *const core::ffi::c_void,
    ) -> Handle {
        let object = handles::object(node, Kind::Node)?;
        let object_id = object.id.clone();
        open_related(EnumFamily::NodeEx, object, object_id, mask, NODE_RELATIONS)
    }

    fn ClusterNodeGetEnumCountEx(enumeration: HNODEENUM) -> Count {
        count(enumeration, EnumFamily::NodeEx)
    }

    fn ClusterNodeEnumEx(
        enumeration: HNODEENUM,
        index: DWORD,
        item: *mut CLUSTER_ENUM_ITEM,
        size: *mut DWORD,
    ) -> Code {
        enum_item(enumeration, EnumFamily::NodeEx, index, item, size)
    }

    fn ClusterNodeCloseEnumEx(enumeration: HNODEENUM) -> Code {
        close(enumeration, EnumFamily::NodeEx)
    }

    fn ClusterGroupOpenEnumEx(
        cluster: HCLUSTER,
        common: LPCWSTR,
        common_size: DWORD,
        read_only: LPCWSTR,
        read_only_size: DWORD,
        _flags: DWORD,
    ) -> Handle {
        open_with_properties(
            cluster,
            Kind::Group,
            (common, common_size),
            (read_only, read_only_size),
        )
    }

    fn ClusterGroupGetEnumCountEx(enumeration: HGROUPENUM) -> Count {
        count(enumeration, EnumFamily::GroupEx)
    }

    fn ClusterGroupEnumEx(
        enumeration: HGROUPENUM,
        index: DWORD,
        target: *mut CLUSTER_GROUP_ENUM_ITEM,
        size: *mut DWORD,
    ) -> Code {
        let enumeration = find(enumeration, EnumFamily::GroupEx)?;
        let (_, object) = item_at(&enumeration, index)?;

        let mut buffer = ItemBuffer::new(target.cast(), size_of::<CLUSTER_GROUP_ENUM_ITEM>());
        let (id_bytes, id) = buffer.append_string(&object.id.id);
        let (name_bytes, name) = buffer.append_string(&object.name);
        let (owner_bytes, owner) = buffer.append_string(&object.owner);

        let [common, read_only] =
            enumeration.object.session.common_properties(object, &enumeration.properties)?;
        let (common_bytes, common) = buffer.append_property_list(common);
        let (read_only_bytes, read_only) = buffer.append_property_list(read_only);

        let item = CLUSTER_GROUP_ENUM_ITEM {
            dwVersion: ITEM_VERSION,
            cbId: id_bytes,
            lpszId: id,
            cbName: name_bytes,
            lpszName: name,
            state: object.state,
            cbOwnerNode: owner_bytes,
            lpszOwnerNode: owner,
            dwFlags: object.flags,
            cbProperties: common_bytes,
            pProperties: common,
            cbRoProperties: read_only_bytes,
            pRoProperties: read_only,
        };
        buffer.write(item, size)
    }

    fn ClusterGroupCloseEnumEx(enumeration: HGROUPENUM) -> Code {
        close(enumeration, EnumFamily::GroupEx)
    }

    fn ClusterResourceOpenEnumEx(
        cluster: HCLUSTER,
        common: LPCWSTR,
        common_size: DWORD,
        read_only: LPCWSTR,
        read_only_size: DWORD,
        _flags: DWORD,
    ) -> Handle {
        open_with_properties(
            cluster,
            Kind::Resource,
            (common, common_size),
            (read_only, read_only_size),
        )
    }

    fn ClusterResourceGetEnumCountEx(enumeration: HRESENUM) -> Count {
        count(enumeration, EnumFamily::ResourceEx)
    }

    fn ClusterResourceEnumEx(
        enumeration: HRESENUM,
        index: DWORD,
        target: *mut CLUSTER_RESOURCE_ENUM_ITEM,
        size: *mut DWORD,
    ) -> Code {
        let enumeration = find(enumeration, EnumFamily::ResourceEx)?;
        let (_, object) = item_at(&enumeration, index)?;

        let mut buffer = ItemBuffer::new(target.cast(), size_of::<CLUSTER_RESOURCE_ENUM_ITEM>());
        let (id_bytes, id) = buffer.append_string(&object.id.id);
        let (name_bytes, name) = buffer.append_string(&object.name);
        let (group_bytes, group) = buffer.append_string(&object.parent_name);
        let (group_id_bytes, group_id) = buffer.append_string(&object.parent);

        let [common, read_only] =
            enumeration.object.session.common_properties(object, &enumeration.properties)?;
        let (common_bytes, common) = buffer.append_property_list(common);
        let (read_only_bytes, read_only) = buffer.append_property_list(read_only);

        let item = CLUSTER_RESOURCE_ENUM_ITEM {
            dwVersion: ITEM_VERSION,
            cbId: id_bytes,
            lpszId: id,
            cbName: name_bytes,
            lpszName: name,
            cbOwnerGroupName: group_bytes,
            lpszOwnerGroupName: group,
            cbOwnerGroupId: group_id_bytes,
            lpszOwnerGroupId: group_id,
            cbProperties: common_bytes,
            pProperties: common,
            cbRoProperties: read_only_bytes,
            pRoProperties: read_only,
        };
        buffer.write(item, size)
    }

    fn ClusterResourceCloseEnumEx(enumeration: HRESENUM) -> Code {
        close(enumeration, EnumFamily::ResourceEx)
    }
}
