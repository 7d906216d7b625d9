//! Applies a table's rules to a key's values and to property lists that set them.

use wolfden_api::codes::win32::{
    ERROR_FILE_NOT_FOUND, ERROR_INSUFFICIENT_BUFFER, ERROR_INVALID_DATA, ERROR_INVALID_PARAMETER,
};

use super::item::{Item, Table};
use crate::property_list::{self, Format, ListErrorKind, Value};

/// Name, registry type and bytes of a stored value.
pub type StoredValue = (String, u32, Vec<u8>);

/// A key of the cluster registry, with the values of a table in it and in its subkeys. Errors are
/// Win32 codes.
pub trait Store {
    /// The registry type and bytes of a value, or `None` if it is missing. `key_name` is the
    /// subkey, or empty for the key itself.
    fn query(&self, key_name: &str, name: &str) -> Result<Option<(u32, Vec<u8>)>, u32>;
    /// Writes a value; creates the subkey if missing.
    fn set(&self, key_name: &str, name: &str, kind: u32, bytes: &[u8]) -> Result<(), u32>;
    /// Deletes a value if it exists.
    fn delete(&self, key_name: &str, name: &str) -> Result<(), u32>;
    /// All values of the key itself.
    fn list_values(&self) -> Result<Vec<StoredValue>, u32>;
}

/// A property that has passed validation against the table.
#[derive(Clone, Debug, PartialEq)]
pub struct ValidatedProperty {
    /// Its name as spelled in the table or, if undeclared, in the list.
    pub name: String,
    /// The item's index in the table; `None` for an undeclared property.
    pub item: Option<usize>,
    /// The new value; `None` deletes what is stored.
    pub value: Option<Value>,
}

impl Table {
    /// The value of an item: what is stored, or the default.
    pub fn value(item: &Item, store: &dyn Store) -> Result<Value, u32> {
        Ok(Self::stored(item, store)?.unwrap_or_else(|| item.default_value()))
    }

    /// An item's stored value. Data in the wrong format counts as missing.
    pub fn stored(item: &Item, store: &dyn Store) -> Result<Option<Value>, u32> {
        if item.is_in_memory() {
            return Ok(None);
        }
        let raw = store.query(&item.key_name, &item.name)?;
        Ok(raw.and_then(|(kind, bytes)| read_as(item.format, kind, &bytes)))
    }

    /// All properties of the table, with their values.
    pub fn values(&self, store: &dyn Store) -> Result<Vec<(String, Value)>, u32> {
        self.items.iter().map(|item| Ok((item.name.clone(), Table::value(item, store)?))).collect()
    }

    /// The values of the key that the table does not declare.
    pub fn unknown(&self, store: &dyn Store) -> Result<Vec<(String, Value)>, u32> {
        Ok(read_all_untyped(store)?
            .into_iter()
            .filter(|(name, _)| self.find(name).is_none())
            .collect())
    }

    /// Checks a property list against the table (reference 08.4). NULL lists arrive as `None`.
    ///
    /// # Errors
    /// - `ERROR_INVALID_DATA`: the list is missing or malformed, or a value has the wrong format.
    /// - `ERROR_INSUFFICIENT_BUFFER`: the list is truncated.
    /// - `ERROR_INVALID_PARAMETER`: a property is unknown or read-only, or a value is out of range.
    pub fn verify(
        &self,
        allow_unknown: bool,
        list: Option<&[u8]>,
    ) -> Result<Vec<ValidatedProperty>, u32> {
        let list = list.ok_or(ERROR_INVALID_DATA)?;
        let properties = property_list::parse(list).map_err(|error| match error.kind {
            ListErrorKind::Truncated => ERROR_INSUFFICIENT_BUFFER,
            ListErrorKind::Malformed => ERROR_INVALID_DATA,
        })?;
        properties.iter().map(|property| self.check(property, allow_unknown)).collect()
    }

    /// Validates one property for `verify`; `allow_unknown` accepts names that the table does not
    /// declare. Empty data requests deletion if the property is undeclared or has a deletable
    /// format.
    fn check(
        &self,
        property: &property_list::Property<'_>,
        allow_unknown: bool,
    ) -> Result<ValidatedProperty, u32> {
        let entry = property.first();
        let position =
            self.items.iter().position(|item| wolfden_api::names::same(&item.name, &property.name));
        let Some(index) = position else {
            if !allow_unknown {
                return Err(ERROR_INVALID_PARAMETER);
            }
            let value = if entry.data.is_empty() {
                None
            } else {
                Some(entry.value().map_err(|e| e.win32())?)
            };
            return Ok(ValidatedProperty { name: property.name.clone(), item: None, value });
        };

        let item = &self.items[index];
        if item.is_read_only() {
            return Err(ERROR_INVALID_PARAMETER);
        }
        if !is_compatible_syntax(item.format, entry.syntax) {
            return Err(ERROR_INVALID_DATA);
        }

        if entry.data.is_empty() && is_deletable_format(item.format) {
            return Ok(ValidatedProperty {
                name: item.name.clone(),
                item: Some(index),
                value: None,
            });
        }
        let value =
            Value::from_bytes(item.format.list_value(), entry.data).ok_or(ERROR_INVALID_DATA)?;
        if !item.allows(&value) {
            return Err(ERROR_INVALID_PARAMETER);
        }
        Ok(ValidatedProperty { name: item.name.clone(), item: Some(index), value: Some(value) })
    }

    /// Writes validated properties to the store. Unchanged values are skipped unless `force` is
    /// set.
    pub fn store(
        &self,
        checked: &[ValidatedProperty],
        store: &dyn Store,
        force: bool,
    ) -> Result<(), u32> {
        for property in checked {
            let item = property.item.map(|index| &self.items[index]);
            if item.is_some_and(Item::is_in_memory) {
                continue;
            }
            let key_name = item.map_or("", |item| item.key_name.as_str());
            write(store, key_name, &property.name, property.value.as_ref(), force)?;
        }
        Ok(())
    }
}

/// Writes or deletes one value. An unchanged value is skipped unless `force` is set.
pub(super) fn write(
    store: &dyn Store,
    key_name: &str,
    name: &str,
    value: Option<&Value>,
    force: bool,
) -> Result<(), u32> {
    let Some(value) = value else { return store.delete(key_name, name) };
    let (kind, bytes) = value.to_registry();
    let current = if force { None } else { store.query(key_name, name)? };
    if current.is_some_and(|current| current == (kind, bytes.clone())) {
        return Ok(());
    }
    store.set(key_name, name, kind, &bytes)
}

/// All values of a key, with formats inferred from their registry types.
pub(super) fn read_all_untyped(store: &dyn Store) -> Result<Vec<(String, Value)>, u32> {
    let values = match store.list_values() {
        Err(ERROR_FILE_NOT_FOUND) => Vec::new(),
        values => values?,
    };
    Ok(values
        .into_iter()
        .map(|(name, kind, bytes)| {
            let value = Value::from_registry(kind, &bytes).unwrap_or(Value::Binary(bytes));
            (name, value)
        })
        .collect())
}

/// Converts a registry value to `format`; `None` if its type or length does not fit.
fn read_as(format: Format, kind: u32, bytes: &[u8]) -> Option<Value> {
    if format == Format::Word {
        // A WORD is stored as a DWORD.
        let number = u32::from_le_bytes(bytes.try_into().ok()?);
        return u16::try_from(number).ok().map(Value::Word);
    }

    let value = Value::from_bytes(format.list_value(), bytes)?;
    let (expected_kind, _) = value.to_registry();
    let is_text = |kind: u32| kind == crate::abi::REG_SZ || kind == crate::abi::REG_EXPAND_SZ;
    (kind == expected_kind || (is_text(kind) && is_text(expected_kind))).then_some(value)
}

/// Whether a value of this syntax may be assigned to this format. String formats are
/// interchangeable.
fn is_compatible_syntax(format: Format, syntax: u32) -> bool {
    let string_formats = [Format::Sz, Format::ExpandSz, Format::ExpandedSz];
    let is_text = string_formats.iter().any(|text| text.list_value() == syntax);
    format.list_value() == syntax || (string_formats.contains(&format) && is_text)
}

/// Whether an empty value deletes a property of this format (reference 04.1).
fn is_deletable_format(format: Format) -> bool {
    matches!(
        format,
        Format::Sz
            | Format::ExpandSz
            | Format::ExpandedSz
            | Format::MultiSz
            | Format::Binary
            | Format::SecurityDescriptor
    )
}
