//! Safe copies of a resource DLL's property table and its `RESUTIL_PROPERTY_ITEM` entries.

use wolfden_api::codes::win32::{ERROR_BAD_ARGUMENTS, ERROR_INVALID_DATA};

use crate::abi::{RESUTIL_PROPERTY_ITEM, WCHAR};
use crate::abi::{
    RESUTIL_PROPITEM_IN_MEMORY, RESUTIL_PROPITEM_READ_ONLY, RESUTIL_PROPITEM_REQUIRED,
    RESUTIL_PROPITEM_SIGNED,
};
use crate::property_list::{Description, Format, Value};
use crate::wide;

/// Maximum items in a table; an unterminated table is truncated here.
const MAX_ITEMS: usize = 4096;

/// A property's default, and its range if that does not fit in the item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DefaultValue {
    /// 32-bit number.
    Number(u32),
    /// Text, or none.
    Text(Option<String>),
    /// Bytes as they are stored, or none.
    Bytes(Option<Vec<u8>>),
    /// The default, minimum and maximum of a signed 64-bit number.
    Signed(i64, i64, i64),
    /// The default, minimum and maximum of an unsigned 64-bit number.
    Unsigned(u64, u64, u64),
}

/// One property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    pub name: String,
    /// Subkey where it is stored; empty for the key itself.
    pub key_name: String,
    /// How its bytes are read.
    pub format: Format,
    /// Default, and the range of 64-bit formats.
    pub default: DefaultValue,
    /// Minimum for 32-bit formats.
    pub minimum: u32,
    /// Maximum for 32-bit formats.
    pub maximum: u32,
    /// `RESUTIL_PROPITEM_*`.
    pub flags: u32,
    /// Where its value is in the parameter block.
    pub offset: usize,
}

/// A whole table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// In the order of the table.
    pub items: Vec<Item>,
}

impl Table {
    /// Copies a table. Fails with `ERROR_BAD_ARGUMENTS` for NULL, and `ERROR_INVALID_DATA` for an
    /// unknown format.
    ///
    /// # Safety
    /// NULL, or an array that ends with an item whose name is NULL; its texts are NUL-terminated,
    /// its defaults are NULL or of the kind that the format says.
    pub unsafe fn read(table: *const RESUTIL_PROPERTY_ITEM) -> Result<Table, u32> {
        if table.is_null() {
            return Err(ERROR_BAD_ARGUMENTS);
        }

        let mut items = Vec::new();
        while items.len() < MAX_ITEMS {
            // SAFETY: the end was not reached, so this item is part of the array.
            let item = unsafe { table.add(items.len()).read_unaligned() };
            if item.Name.is_null() {
                break;
            }
            // SAFETY: the caller's promise.
            items.push(unsafe { Item::read(&item) }?);
        }
        Ok(Table { items })
    }

    /// Finds an item by name, ignoring case.
    pub fn find(&self, name: &str) -> Option<&Item> {
        self.items.iter().find(|item| wolfden_api::names::same(&item.name, name))
    }
}

impl Item {
    /// Copies one item.
    ///
    /// # Safety
    /// As [`Table::read`].
    pub unsafe fn read(item: &RESUTIL_PROPERTY_ITEM) -> Result<Item, u32> {
        let format = u16::try_from(item.Format)
            .ok()
            .and_then(Format::from_number)
            .ok_or(ERROR_INVALID_DATA)?;

        // SAFETY: the caller promised texts and defaults of the kind that the format says.
        let default = unsafe { Self::read_default(item, format) }?;
        // SAFETY: as above.
        let name = unsafe { wide::read(item.Name) };
        // SAFETY: as above.
        let key_name = unsafe { wide::read(item.KeyName) }.unwrap_or_default();

        Ok(Item {
            name: name.unwrap_or_default(),
            key_name,
            format,
            default,
            minimum: item.Minimum,
            maximum: item.Maximum,
            flags: item.Flags,
            offset: item.Offset as usize,
        })
    }

    /// # Safety
    /// As [`Table::read`].
    unsafe fn read_default(
        item: &RESUTIL_PROPERTY_ITEM,
        format: Format,
    ) -> Result<DefaultValue, u32> {
        // SAFETY: all members of the union are plain numbers or pointers. The format determines
        // which member is meaningful.
        let number = unsafe { item.Anonymous.Default };
        // SAFETY: as above.
        let pointer = unsafe { item.Anonymous.lpDefault };

        Ok(match format {
            Format::Dword | Format::Long | Format::Word => DefaultValue::Number(number),
            Format::Sz | Format::ExpandSz | Format::ExpandedSz => {
                // SAFETY: NULL or text, as the caller promised.
                DefaultValue::Text(unsafe { wide::read(pointer.cast::<WCHAR>()) })
            }
            Format::Binary | Format::MultiSz | Format::SecurityDescriptor => {
                let bytes = if pointer.is_null() {
                    None
                } else {
                    // SAFETY: not NULL; `Minimum` says how long the default of these formats is
                    // (reference 04.4).
                    let bytes = unsafe {
                        std::slice::from_raw_parts(pointer.cast::<u8>(), item.Minimum as usize)
                    };
                    Some(bytes.to_vec())
                };
                DefaultValue::Bytes(bytes)
            }
            Format::LargeInteger if pointer.is_null() => {
                DefaultValue::Signed(0, i64::MIN, i64::MAX)
            }
            Format::ULargeInteger | Format::FileTime if pointer.is_null() => {
                DefaultValue::Unsigned(0, 0, u64::MAX)
            }
            Format::LargeInteger => {
                // SAFETY: not NULL, and of this structure, as the caller promised.
                let range = unsafe { item.Anonymous.LargeIntData.read_unaligned() };
                DefaultValue::Signed(range.Default, range.Minimum, range.Maximum)
            }
            Format::ULargeInteger => {
                // SAFETY: as above.
                let range = unsafe { item.Anonymous.ULargeIntData.read_unaligned() };
                DefaultValue::Unsigned(range.Default, range.Minimum, range.Maximum)
            }
            Format::FileTime => {
                // SAFETY: as above.
                let range = unsafe { item.Anonymous.FileTimeData.read_unaligned() };
                DefaultValue::Unsigned(
                    range.Default.into(),
                    range.Minimum.into(),
                    range.Maximum.into(),
                )
            }
            Format::Unknown | Format::ValueList | Format::PropertyList => {
                return Err(ERROR_INVALID_DATA);
            }
        })
    }

    /// Whether the property is read-only.
    pub fn is_read_only(&self) -> bool {
        self.flags & RESUTIL_PROPITEM_READ_ONLY != 0
    }

    /// Whether the property is required.
    pub fn is_required(&self) -> bool {
        self.flags & RESUTIL_PROPITEM_REQUIRED != 0
    }

    /// Whether the property is kept only in memory, and not stored.
    pub fn is_in_memory(&self) -> bool {
        self.flags & RESUTIL_PROPITEM_IN_MEMORY != 0
    }

    /// True for text or bytes without a default.
    pub fn has_no_default(&self) -> bool {
        matches!(self.default, DefaultValue::Text(None) | DefaultValue::Bytes(None))
    }

    /// The default as a value; an empty value if there is none.
    pub fn default_value(&self) -> Value {
        let text = |text: &Option<String>| text.clone().unwrap_or_default();
        match (&self.default, self.format) {
            (DefaultValue::Number(number), Format::Long) => Value::Long(*number as i32),
            (DefaultValue::Number(number), Format::Word) => Value::Word(*number as u16),
            (DefaultValue::Number(number), _) => Value::Dword(*number),
            (DefaultValue::Text(default), Format::ExpandSz) => Value::ExpandSz(text(default)),
            (DefaultValue::Text(default), Format::ExpandedSz) => Value::ExpandedSz(text(default)),
            (DefaultValue::Text(default), _) => Value::Sz(text(default)),
            (DefaultValue::Bytes(default), Format::MultiSz) => Value::MultiSz(
                default.as_deref().and_then(wide::decode_multi_sz).unwrap_or_default(),
            ),
            (DefaultValue::Bytes(default), Format::SecurityDescriptor) => {
                Value::SecurityDescriptor(default.clone().unwrap_or_default())
            }
            (DefaultValue::Bytes(default), _) => Value::Binary(default.clone().unwrap_or_default()),
            (DefaultValue::Signed(number, ..), _) => Value::LargeInteger(*number),
            (DefaultValue::Unsigned(number, ..), Format::FileTime) => Value::FileTime(*number),
            (DefaultValue::Unsigned(number, ..), _) => Value::ULargeInteger(*number),
        }
    }

    /// Describes the item's property.
    pub fn description(&self) -> Description {
        let is_signed = self.format == Format::Long || self.flags & RESUTIL_PROPITEM_SIGNED != 0;
        let range = match self.default {
            DefaultValue::Number(_) if self.maximum != 0 && !is_signed => {
                Some(self.minimum.into()..=self.maximum.into())
            }
            DefaultValue::Unsigned(_, minimum, maximum) => Some(minimum..=maximum),
            DefaultValue::Number(_)
            | DefaultValue::Text(_)
            | DefaultValue::Bytes(_)
            | DefaultValue::Signed(..) => None,
        };

        Description {
            is_read_only: self.is_read_only(),
            is_required: self.is_required(),
            range,
            default: Some(self.default_value()),
            ..Description::new(&self.name, self.format)
        }
    }

    /// Is the value within the range?
    pub fn allows(&self, value: &Value) -> bool {
        // A minimum and maximum of 0 mean that no range was specified.
        let has_range = self.minimum != 0 || self.maximum != 0;
        let within = |number: u32| {
            let signed = self.flags & RESUTIL_PROPITEM_SIGNED != 0;
            if signed {
                (self.minimum as i32..=self.maximum as i32).contains(&(number as i32))
            } else {
                (self.minimum..=self.maximum).contains(&number)
            }
        };

        match (value, &self.default) {
            (Value::Dword(number), _) => !has_range || within(*number),
            (Value::Word(number), _) => !has_range || within(u32::from(*number)),
            (Value::Long(number), _) => {
                !has_range || (self.minimum as i32..=self.maximum as i32).contains(number)
            }
            (Value::LargeInteger(number), DefaultValue::Signed(_, min, max)) => {
                (min..=max).contains(&number)
            }
            (
                Value::ULargeInteger(number) | Value::FileTime(number),
                DefaultValue::Unsigned(_, min, max),
            ) => (min..=max).contains(&number),
            _ => true,
        }
    }
}
