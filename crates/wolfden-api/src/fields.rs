//! Values as text, in fields of the form `LENGTH:TEXT,` (netstrings).
//!
//! A resource library uses this encoding to communicate with its device and with the simulator. The
//! library cannot use serde, because it has no third-party dependencies.

use std::collections::BTreeMap;

/// A value that can be written as fields.
pub trait Fields: Sized {
    /// Appends the value.
    fn write(&self, writer: &mut FieldWriter);

    /// Takes a value; `None` if the next fields are not one.
    fn read(reader: &mut FieldReader<'_>) -> Option<Self>;

    /// The value as text.
    fn encode(&self) -> String {
        let mut writer = FieldWriter(String::new());
        self.write(&mut writer);
        writer.0
    }

    /// Parses the output of [`Fields::encode`]; `None` for any other text.
    fn decode(text: &str) -> Option<Self> {
        let mut reader = FieldReader(text);
        let value = Self::read(&mut reader)?;
        reader.0.is_empty().then_some(value)
    }
}

/// The fields written so far.
#[derive(Debug)]
pub struct FieldWriter(String);

impl FieldWriter {
    /// Appends a field.
    pub fn field(&mut self, text: &str) {
        self.0.extend([text.len().to_string().as_str(), ":", text, ","]);
    }
}

/// The fields not read yet.
#[derive(Debug)]
pub struct FieldReader<'a>(&'a str);

impl<'a> FieldReader<'a> {
    /// Takes a field.
    pub fn field(&mut self) -> Option<&'a str> {
        let (length, rest) = self.0.split_once(':')?;
        let (text, rest) = rest.split_at_checked(length.parse().ok()?)?;
        self.0 = rest.strip_prefix(',')?;
        Some(text)
    }
}

/// Implements [`Fields`] as a single field, using `Display` and `FromStr`.
macro_rules! for_parsed {
    ($($kind:ty),+) => {$(
        impl Fields for $kind {
            fn write(&self, writer: &mut FieldWriter) {
                writer.field(&self.to_string());
            }

            fn read(reader: &mut FieldReader<'_>) -> Option<Self> {
                reader.field()?.parse().ok()
            }
        }
    )+};
}
for_parsed!(String, bool, u32, u64, usize);

impl<T: Fields> Fields for Option<T> {
    fn write(&self, writer: &mut FieldWriter) {
        self.is_some().write(writer);
        if let Some(value) = self {
            value.write(writer);
        }
    }

    fn read(reader: &mut FieldReader<'_>) -> Option<Self> {
        if bool::read(reader)? { T::read(reader).map(Some) } else { Some(None) }
    }
}

impl<T: Fields> Fields for Vec<T> {
    fn write(&self, writer: &mut FieldWriter) {
        self.len().write(writer);
        for value in self {
            value.write(writer);
        }
    }

    fn read(reader: &mut FieldReader<'_>) -> Option<Self> {
        (0..usize::read(reader)?).map(|_| T::read(reader)).collect()
    }
}

impl<T: Fields> Fields for BTreeMap<String, T> {
    fn write(&self, writer: &mut FieldWriter) {
        self.len().write(writer);
        for (key, value) in self {
            writer.field(key);
            value.write(writer);
        }
    }

    fn read(reader: &mut FieldReader<'_>) -> Option<Self> {
        (0..usize::read(reader)?).map(|_| Some((String::read(reader)?, T::read(reader)?))).collect()
    }
}

/// Implements [`Fields`] for a struct, given all its fields.
macro_rules! for_struct {
    ($name:ident { $($field:ident),+ }) => {
        impl $crate::fields::Fields for $name {
            fn write(&self, writer: &mut $crate::fields::FieldWriter) {
                $($crate::fields::Fields::write(&self.$field, writer);)+
            }

            fn read(reader: &mut $crate::fields::FieldReader<'_>) -> Option<Self> {
                Some($name { $($field: $crate::fields::Fields::read(reader)?),+ })
            }
        }
    };
}
pub(crate) use for_struct;

/// Implements [`Fields`] for an enum, given all its variants with their named fields.
macro_rules! for_enum {
    ($name:ident { $($variant:ident { $($field:ident),* }),+ $(,)? }) => {
        impl $crate::fields::Fields for $name {
            fn write(&self, writer: &mut $crate::fields::FieldWriter) {
                match self {
                    $($name::$variant { $($field),* } => {
                        writer.field(stringify!($variant));
                        $($crate::fields::Fields::write($field, writer);)*
                    })+
                }
            }

            fn read(reader: &mut $crate::fields::FieldReader<'_>) -> Option<Self> {
                match reader.field()? {
                    $(stringify!($variant) => Some($name::$variant {
                        $($field: $crate::fields::Fields::read(reader)?),*
                    }),)+
                    _ => None,
                }
            }
        }
    };
}
pub(crate) use for_enum;
