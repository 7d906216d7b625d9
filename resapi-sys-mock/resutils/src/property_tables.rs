//! Property tables and parameter blocks (reference 08.4). A *property table* declares a resource
//! type's properties, and a *parameter block* is the DLL's own structure that holds their values.
//!
//! Buffer convention: `returned` receives how many bytes were written, `required` how many are
//! needed when the buffer is too small (`ERROR_MORE_DATA`).

use core::ffi::c_void;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::call_guard;
use resapi_sys_mock::export::pointers::{check_non_null, read_bytes, read_in, write_out};
use resapi_sys_mock::exports;
use resapi_sys_mock::property_list::{self, Value};
use resapi_sys_mock::property_table::{Item, Store, Table, ValidatedProperty, parameter_block};
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;

use crate::registry_key::Key;

/// Copies a list to the caller's buffer, or returns `ERROR_MORE_DATA` with the required size.
///
/// # Safety
/// The buffer is NULL or writable for `capacity` bytes, the size pointers are NULL or writable.
unsafe fn write_list(
    list: &[u8],
    buffer: *mut u8,
    capacity: u32,
    returned: *mut DWORD,
    required: *mut DWORD,
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    unsafe {
        write_out(returned, 0);
        write_out(required, 0);
        if buffer.is_null() || (capacity as usize) < list.len() {
            write_out(required, list.len() as u32);
            return Err(ERROR_MORE_DATA);
        }
        std::ptr::copy_nonoverlapping(list.as_ptr(), buffer, list.len());
        write_out(returned, list.len() as u32);
    }
    Ok(())
}

/// Copies a table from which a library answers a control code, and tells the monitor its defaults
/// and ranges.
///
/// # Safety
/// As [`Table::read`].
unsafe fn read_and_declare(table: *const RESUTIL_PROPERTY_ITEM) -> Result<Table, u32> {
    // SAFETY: the caller's promise.
    let table = unsafe { Table::read(table) }?;
    if let Some(monitor) = call_guard::monitor() {
        monitor.declare_properties(table.items.iter().map(Item::description));
    }
    Ok(table)
}

/// A property list argument; NULL is `None`.
///
/// # Safety
/// NULL, or readable for `size` bytes.
unsafe fn optional_list<'a>(pointer: *const c_void, size: u32) -> Result<Option<&'a [u8]>, u32> {
    if pointer.is_null() {
        return Ok(None);
    }
    // SAFETY: the caller's promise.
    unsafe { read_bytes(pointer.cast(), size) }.map(Some)
}

/// Writes validated properties into a parameter block, unless it is NULL.
///
/// # Safety
/// The block is NULL, or as large as the table says.
unsafe fn fill_block(
    table: &Table,
    checked: &[ValidatedProperty],
    target: *mut u8,
) -> Result<(), u32> {
    if target.is_null() {
        return Ok(());
    }
    for property in checked {
        let Some(index) = property.item else { continue };
        // SAFETY: the caller's promise.
        unsafe { parameter_block::write(&table.items[index], target, property.value.as_ref()) }?;
    }
    Ok(())
}

/// Validates the property list `input`, stores its values in `key`, and copies them to the
/// parameter block `target`.
///
/// # Safety
/// The pointers meet the requirements of ResUtilSetPropertyTable.
unsafe fn set_table(
    key: HKEY,
    table: *const RESUTIL_PROPERTY_ITEM,
    allow_unknown: bool,
    (input, input_size): (*const c_void, u32),
    force: bool,
    target: *mut u8,
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    let table = unsafe { Table::read(table) }?;
    // SAFETY: as above.
    let input = unsafe { optional_list(input, input_size) }?;

    let checked = table.verify(allow_unknown, input)?;
    table.store(&checked, &Key(key), force)?;
    // SAFETY: the caller's promise.
    unsafe { fill_block(&table, &checked, target) }
}

/// Writes a parameter block to a key, followed by the properties in `input` that the table does not
/// declare. Then copies the block to `target`.
///
/// # Safety
/// The pointers meet the requirements of ResUtilSetPropertyParameterBlock.
unsafe fn set_block(
    key: HKEY,
    table: *const RESUTIL_PROPERTY_ITEM,
    source: *const u8,
    (input, input_size): (*const c_void, u32),
    force: bool,
    target: *mut u8,
) -> Result<(), u32> {
    check_non_null(source)?;
    // SAFETY: the caller's promise.
    let table = unsafe { Table::read(table) }?;
    // SAFETY: as above.
    let input = unsafe { optional_list(input, input_size) }?;

    let mut properties = Vec::new();
    for (index, item) in table.items.iter().enumerate() {
        if item.is_read_only() {
            continue;
        }
        // SAFETY: the caller's promise.
        let (value, is_present) = unsafe { parameter_block::read(item, source) };
        if !item.allows(&value) {
            return Err(ERROR_INVALID_PARAMETER);
        }
        properties.push(ValidatedProperty {
            name: item.name.clone(),
            item: Some(index),
            value: is_present.then_some(value),
        });
    }

    table.store(&properties, &Key(key), force)?;
    if let Some(input) = input {
        set_unknown(&Key(key), &table, input)?;
    }
    // SAFETY: the caller's promise.
    unsafe { fill_block(&table, &properties, target) }
}

/// Stores the properties in `input` that `table` does not declare.
fn set_unknown(key: &Key, table: &Table, input: &[u8]) -> Result<(), u32> {
    let is_declared = |name: &str| table.find(name).is_some();
    let checked = Table { items: Vec::new() }.verify(true, Some(input))?;
    let unknown: Vec<ValidatedProperty> =
        checked.into_iter().filter(|property| !is_declared(&property.name)).collect();
    table.store(&unknown, key, false)
}

/// One item as the bytes of a property list without the count.
fn encode_item(item: &Item, store: &dyn Store) -> Result<Vec<u8>, u32> {
    let list = property_list::build([(item.name.clone(), Table::value(item, store)?)]);
    Ok(list[size_of::<u32>()..].to_vec())
}

exports! {
    EXPORTS;

    fn ResUtilEnumProperties(
        table: *const RESUTIL_PROPERTY_ITEM,
        buffer: LPWSTR,
        capacity: DWORD,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let table = Table::read(table)?;
        let names = wide::encode_multi_sz(table.items.iter().map(|item| item.name.as_str()));
        write_list(&names, buffer.cast(), capacity, returned, required)
    }

    fn ResUtilEnumPrivateProperties(
        key: HKEY,
        buffer: LPWSTR,
        capacity: DWORD,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let properties = Key(key).list_values()?;
        let names = wide::encode_multi_sz(properties.iter().map(|(name, ..)| name.as_str()));
        write_list(&names, buffer.cast(), capacity, returned, required)
    }

    fn ResUtilGetProperties(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        buffer: *mut c_void,
        capacity: DWORD,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let values = read_and_declare(table)?.values(&Key(key))?;
        write_list(&property_list::build(values), buffer.cast(), capacity, returned, required)
    }

    fn ResUtilGetAllProperties(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        buffer: *mut c_void,
        capacity: DWORD,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let table = read_and_declare(table)?;
        let mut values = table.values(&Key(key))?;
        values.extend(table.unknown(&Key(key))?);
        write_list(&property_list::build(values), buffer.cast(), capacity, returned, required)
    }

    fn ResUtilGetPrivateProperties(
        key: HKEY,
        buffer: *mut c_void,
        capacity: DWORD,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let values = Table { items: Vec::new() }.unknown(&Key(key))?;
        write_list(&property_list::build(values), buffer.cast(), capacity, returned, required)
    }

    fn ResUtilGetPropertyFormats(
        table: *const RESUTIL_PROPERTY_ITEM,
        buffer: *mut c_void,
        capacity: DWORD,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let table = read_and_declare(table)?;
        let formats = table.items.iter().map(|item| (item.name.as_str(), item.format));
        write_list(
            &property_list::build_formats(formats),
            buffer.cast(),
            capacity,
            returned,
            required,
        )
    }

    fn ResUtilGetPropertySize(
        key: HKEY,
        item: *const RESUTIL_PROPERTY_ITEM,
        size: *mut DWORD,
        count: *mut DWORD,
    ) -> Code {
        let item = Item::read(&read_in(item)?)?;
        let total_size = read_in(size)?;
        let properties = read_in(count)?;
        let entry = encode_item(&item, &Key(key))?;
        // The sizes of several properties are added up by calling this once for each.
        write_out(size, total_size.saturating_add(entry.len() as u32));
        write_out(count, properties.saturating_add(1));
        Ok(())
    }

    fn ResUtilGetProperty(
        key: HKEY,
        item: *const RESUTIL_PROPERTY_ITEM,
        target: *mut *mut c_void,
        size: *mut DWORD,
    ) -> Code {
        let item = Item::read(&read_in(item)?)?;
        let buffer = read_in(target)?;
        let capacity = read_in(size)?;
        let entry = encode_item(&item, &Key(key))?;
        if buffer.is_null() || (capacity as usize) < entry.len() {
            write_out(size, entry.len() as u32);
            return Err(ERROR_MORE_DATA);
        }

        std::ptr::copy_nonoverlapping(entry.as_ptr(), buffer.cast::<u8>(), entry.len());
        // Advance the pointer and the remaining size to where the next property goes.
        write_out(target, buffer.cast::<u8>().add(entry.len()).cast());
        write_out(size, capacity - entry.len() as u32);
        Ok(())
    }

    fn ResUtilVerifyPropertyTable(
        table: *const RESUTIL_PROPERTY_ITEM,
        reserved: *const c_void,
        allow_unknown: BOOL,
        input: *const c_void,
        size: DWORD,
        target: *mut u8,
    ) -> Code {
        if !reserved.is_null() {
            return Err(ERROR_INVALID_PARAMETER);
        }
        let table = Table::read(table)?;
        let checked = table.verify(allow_unknown != 0, optional_list(input, size)?)?;
        fill_block(&table, &checked, target)
    }

    fn ResUtilSetPropertyTable(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        _reserved: *const c_void,
        allow_unknown: BOOL,
        input: *const c_void,
        size: DWORD,
        target: *mut u8,
    ) -> Code {
        set_table(key, table, allow_unknown != 0, (input, size), false, target)
    }

    fn ResUtilSetPropertyTableEx(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        _reserved: *mut c_void,
        allow_unknown: BOOL,
        input: *const c_void,
        size: DWORD,
        force: BOOL,
        target: *mut u8,
    ) -> Code {
        set_table(key, table, allow_unknown != 0, (input, size), force != 0, target)
    }

    fn ResUtilSetPropertyParameterBlock(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        _reserved: *mut c_void,
        source: *const u8,
        input: *const c_void,
        size: DWORD,
        target: *mut u8,
    ) -> Code {
        set_block(key, table, source, (input, size), false, target)
    }

    fn ResUtilSetPropertyParameterBlockEx(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        _reserved: *mut c_void,
        source: *const u8,
        input: *const c_void,
        size: DWORD,
        force: BOOL,
        target: *mut u8,
    ) -> Code {
        set_block(key, table, source, (input, size), force != 0, target)
    }

    fn ResUtilSetUnknownProperties(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        input: *const c_void,
        size: DWORD,
    ) -> Code {
        let table = Table::read(table)?;
        set_unknown(&Key(key), &table, optional_list(input, size)?.ok_or(ERROR_INVALID_DATA)?)
    }

    fn ResUtilAddUnknownProperties(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        buffer: *mut c_void,
        capacity: DWORD,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let table = Table::read(table)?;
        // On entry, `*returned` is the size of the list that the buffer already holds.
        const EMPTY_LIST: &[u8] = &[0; 4];
        let size = read_in(returned)?.min(capacity);
        let existing = optional_list(buffer, size)?
            .filter(|list| !list.is_empty())
            .unwrap_or(EMPTY_LIST);

        let mut values: Vec<(String, Value)> = Vec::new();
        for property in property_list::parse(existing).map_err(|error| error.win32())? {
            values.push((property.name.clone(), property.value().map_err(|error| error.win32())?));
        }

        values.extend(table.unknown(&Key(key))?);
        let list = property_list::build(values);
        // A buffer that is too short keeps its list, so that the caller can enlarge it and retry.
        write_list(&list, buffer.cast(), capacity, returned, required)
            .inspect_err(|_| write_out(returned, size))
    }

    fn ResUtilSetPrivatePropertyList(key: HKEY, input: *const c_void, size: DWORD) -> Code {
        let empty_table = Table { items: Vec::new() };
        let checked = empty_table.verify(true, optional_list(input, size)?)?;
        empty_table.store(&checked, &Key(key), false)
    }

    fn ResUtilVerifyPrivatePropertyList(input: *const c_void, size: DWORD) -> Code {
        Table { items: Vec::new() }.verify(true, optional_list(input, size)?).map(drop)
    }

    fn ResUtilGetPropertiesToParameterBlock(
        key: HKEY,
        table: *const RESUTIL_PROPERTY_ITEM,
        target: *mut u8,
        check_required: BOOL,
        name_in_error: *mut LPWSTR,
    ) -> Code {
        write_out(name_in_error, std::ptr::null_mut());
        if target.is_null() {
            return Err(ERROR_BAD_ARGUMENTS);
        }

        for (index, item) in Table::read(table)?.items.iter().enumerate() {
            // The name is the table's own, because Microsoft's samples never free it.
            let report_item = |code: u32| {
                write_out(name_in_error, table.add(index).read_unaligned().Name);
                code
            };

            let stored = Table::stored(item, &Key(key)).map_err(report_item)?;
            if stored.is_none() && item.is_required() && check_required != 0 {
                return Err(report_item(ERROR_FILE_NOT_FOUND));
            }

            let is_stored = stored.is_some();
            let value = stored.unwrap_or_else(|| item.default_value());
            // A required number has no default, and 0 need not be within its range.
            if is_stored && !item.allows(&value) {
                return Err(report_item(ERROR_INVALID_DATA));
            }

            // A text without a default stays a NULL pointer, unless an empty one is stored.
            let is_empty =
                !is_stored && value.bytes().iter().all(|byte| *byte == 0) && item.has_no_default();
            parameter_block::write(item, target, if is_empty { None } else { Some(&value) })?;
        }
        Ok(())
    }

    fn ResUtilPropertyListFromParameterBlock(
        table: *const RESUTIL_PROPERTY_ITEM,
        buffer: *mut c_void,
        capacity: *mut DWORD,
        source: *const u8,
        returned: *mut DWORD,
        required: *mut DWORD,
    ) -> Code {
        let table = Table::read(table)?;
        let capacity = read_in(capacity)?;
        if source.is_null() {
            return Err(ERROR_BAD_ARGUMENTS);
        }

        let values = table
            .items
            .iter()
            .map(|item| (item.name.clone(), parameter_block::read(item, source).0));
        write_list(&property_list::build(values), buffer.cast(), capacity, returned, required)
    }

    fn ResUtilDupParameterBlock(
        target: *mut u8,
        source: *const u8,
        table: *const RESUTIL_PROPERTY_ITEM,
    ) -> Code {
        let table = Table::read(table)?;
        if target.is_null() || source.is_null() {
            return Err(ERROR_BAD_ARGUMENTS);
        }
        parameter_block::duplicate(&table, target, source)
    }

    fn ResUtilFreeParameterBlock(
        target: *mut u8,
        source: *const u8,
        table: *const RESUTIL_PROPERTY_ITEM,
    ) -> Void {
        let table = Table::read(table)?;
        check_non_null(target)?;
        parameter_block::release(&table, target, source);
        Ok(())
    }
}
