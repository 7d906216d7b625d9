//! Encodes postcard bytes of one layout in another, matching fields and variants by name.
//!
//! The result is read by the ordinary decoder, so today's types know nothing of earlier layouts.

use serde_reflection::{ContainerFormat, Format as Shape, Named, Registry, VariantFormat};

use crate::changes;

/// How deeply values may nest. Real ones stay below 20, and a shared link can come from anyone.
const MAX_DEPTH: usize = 100;

/// Why bytes of an earlier release cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("the data does not have the layout of that release")]
    Damaged,
    /// A bug: `changes.rs` lacks an entry for this type, field or variant.
    #[error("this program does not know how to convert {0}")]
    Unknown(String),
}

/// The fields of a stored struct, as they were encoded.
pub(crate) struct Fields<'a>(Vec<(&'a Named<Shape>, &'a [u8])>);

impl Fields<'_> {
    pub(crate) fn get(&self, name: &str) -> Option<&[u8]> {
        self.0.iter().find(|(field, _)| field.name == name).map(|(_, bytes)| *bytes)
    }
}

/// Converts `bytes`, which hold exactly one value of this shape.
pub(crate) fn transcode(
    old: &Registry,
    new: &Registry,
    shape: &Shape,
    bytes: &[u8],
) -> Result<Vec<u8>, ReadError> {
    let mut transcoder = Transcoder::new(old, new, bytes);
    transcoder.value(shape, shape, "the value")?;
    if transcoder.input.is_empty() { Ok(transcoder.output) } else { Err(ReadError::Damaged) }
}

struct Transcoder<'a> {
    old: &'a Registry,
    new: &'a Registry,
    input: &'a [u8],
    output: Vec<u8>,
    depth: usize,
    /// The current item of the nearest list contains a dropped variant.
    is_item_dropped: bool,
}

impl<'a> Transcoder<'a> {
    fn new(old: &'a Registry, new: &'a Registry, input: &'a [u8]) -> Transcoder<'a> {
        Transcoder { old, new, input, output: Vec::new(), depth: 0, is_item_dropped: false }
    }

    /// Converts the next value. `place` names it in an error.
    fn value(&mut self, old: &Shape, new: &Shape, place: &str) -> Result<(), ReadError> {
        match (old, new) {
            (Shape::TypeName(old), Shape::TypeName(new)) => {
                self.depth += 1;
                if self.depth > MAX_DEPTH {
                    return Err(ReadError::Damaged);
                }
                self.container(old, new)?;
                self.depth -= 1;
                Ok(())
            }
            (Shape::Option(old), Shape::Option(new)) => {
                let is_some = self.copy(1)? != [0];
                if is_some { self.value(old, new, place) } else { Ok(()) }
            }
            (Shape::Seq(old), Shape::Seq(new)) => self.list(|this| this.value(old, new, place)),
            (Shape::Map { key, value }, Shape::Map { key: new_key, value: new_value }) => self
                .list(|this| {
                    this.value(key, new_key, place)?;
                    this.value(value, new_value, place)
                }),
            (Shape::Tuple(old), Shape::Tuple(new)) => self.tuple(old, new, place),
            (
                Shape::TupleArray { content, size },
                Shape::TupleArray { content: new_content, size: new_size },
            ) if size == new_size => {
                (0..*size).try_for_each(|_| self.value(content, new_content, place))
            }
            _ if old != new => Err(ReadError::Unknown(place.to_owned())),
            (Shape::Unit, _) => Ok(()),
            (Shape::Bool | Shape::U8 | Shape::I8, _) => self.copy(1).map(drop),
            (Shape::U16 | Shape::U32 | Shape::U64 | Shape::U128, _)
            | (Shape::I16 | Shape::I32 | Shape::I64 | Shape::I128, _) => {
                let last = self.input.iter().position(|byte| *byte < 0x80);
                self.copy(last.ok_or(ReadError::Damaged)? + 1).map(drop)
            }
            (Shape::Str | Shape::Bytes, _) => {
                let length = self.take_number()?;
                self.put_number(length);
                self.copy(length).map(drop)
            }
            _ => Err(ReadError::Unknown(place.to_owned())),
        }
    }

    fn container(&mut self, name: &str, new_name: &str) -> Result<(), ReadError> {
        use ContainerFormat::{Enum, NewTypeStruct, Struct, TupleStruct};

        let (old_layout, new_layout) = (self.old, self.new);
        match (old_layout.get(name), new_layout.get(new_name)) {
            (Some(NewTypeStruct(old)), Some(NewTypeStruct(new))) => self.value(old, new, name),
            (Some(TupleStruct(old)), Some(TupleStruct(new))) => self.tuple(old, new, name),
            (Some(Struct(old)), Some(Struct(new))) => self.fields(old, new, name),
            (Some(Enum(old)), Some(Enum(new))) => {
                let index = u32::try_from(self.take_number()?).map_err(|_| ReadError::Damaged)?;
                let variant = old.get(&index).ok_or(ReadError::Damaged)?;
                let place = format!("{name}::{}", variant.name);
                if changes::DROPPED_VARIANTS.contains(&place.as_str()) {
                    self.is_item_dropped = true;
                    return self.skip(|this| this.variant(&variant.value, &variant.value, &place));
                }

                let Some((index, new)) = new.iter().find(|(_, new)| new.name == variant.name)
                else {
                    return Err(ReadError::Unknown(place));
                };
                self.put_number(*index as usize);
                self.variant(&variant.value, &new.value, &place)
            }
            _ => Err(ReadError::Unknown(name.to_owned())),
        }
    }

    fn variant(
        &mut self,
        old: &'a VariantFormat,
        new: &VariantFormat,
        place: &str,
    ) -> Result<(), ReadError> {
        use VariantFormat::{NewType, Struct, Tuple, Unit};

        match (old, new) {
            (Unit, Unit) => Ok(()),
            (NewType(old), NewType(new)) => self.value(old, new, place),
            (Tuple(old), Tuple(new)) => self.tuple(old, new, place),
            (Struct(old), Struct(new)) => self.fields(old, new, place),
            (Struct(old), Unit) => self.fields(old, &[], place),
            (Unit, Struct(new)) => self.fields(&[], new, place),
            _ => Err(ReadError::Unknown(place.to_owned())),
        }
    }

    /// Converts the fields of the struct or variant `owner`, and writes them in their new order.
    fn fields(
        &mut self,
        old: &'a [Named<Shape>],
        new: &[Named<Shape>],
        owner: &str,
    ) -> Result<(), ReadError> {
        let start = self.output.len();
        let mut stored = Fields(Vec::new());
        let mut converted = Vec::new();
        for field in old {
            let place = format!("{owner}.{}", field.name);
            let input = self.input;
            match new.iter().find(|new| new.name == field.name) {
                Some(new) => {
                    match changes::type_of_encoded_items(&place) {
                        Some(name) => self.list(|this| this.encoded_value(name))?,
                        None => self.value(&field.value, &new.value, &place)?,
                    }
                    converted.push((&field.name, self.output.split_off(start)));
                }
                None if changes::DROPPED_FIELDS.contains(&place.as_str()) => {
                    self.skip(|this| this.value(&field.value, &field.value, &place))?;
                }
                None => return Err(ReadError::Unknown(place)),
            }
            stored.0.push((field, &input[..input.len() - self.input.len()]));
        }

        for field in new {
            if let Some((_, bytes)) = converted.iter().find(|(name, _)| **name == field.name) {
                self.output.extend(bytes);
            } else {
                let place = format!("{owner}.{}", field.name);
                let bytes = changes::added_field(&place, &stored);
                self.output.extend(bytes.ok_or(ReadError::Unknown(place))?);
            }
        }
        Ok(())
    }

    fn tuple(&mut self, old: &[Shape], new: &[Shape], place: &str) -> Result<(), ReadError> {
        if old.len() != new.len() {
            return Err(ReadError::Unknown(place.to_owned()));
        }
        old.iter().zip(new).try_for_each(|(old, new)| self.value(old, new, place))
    }

    /// Converts a length and as many items, and leaves out those that contain a dropped variant.
    fn list(
        &mut self,
        mut item: impl FnMut(&mut Self) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        let length = self.take_number()?;
        // No stored item is empty.
        if length > self.input.len() {
            return Err(ReadError::Damaged);
        }

        let start = self.output.len();
        let is_outer_item_dropped = std::mem::take(&mut self.is_item_dropped);
        let mut kept = 0;
        for _ in 0..length {
            let item_start = self.output.len();
            item(self)?;
            if std::mem::take(&mut self.is_item_dropped) {
                self.output.truncate(item_start);
            } else {
                kept += 1;
            }
        }
        self.is_item_dropped = is_outer_item_dropped;

        let items = self.output.split_off(start);
        self.put_number(kept);
        self.output.extend(items);
        Ok(())
    }

    /// Converts bytes that hold an encoded value of the type `name`.
    fn encoded_value(&mut self, name: &str) -> Result<(), ReadError> {
        let length = self.take_number()?;
        let bytes = self.input.split_off(..length).ok_or(ReadError::Damaged)?;
        let bytes = transcode(self.old, self.new, &Shape::TypeName(name.to_owned()), bytes)?;
        self.put_number(bytes.len());
        self.output.extend(bytes);
        Ok(())
    }

    /// Passes over a value, which `read` takes by the old layout alone.
    fn skip(
        &mut self,
        read: impl FnOnce(&mut Transcoder<'a>) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        let mut skipper = Transcoder::new(self.old, self.old, self.input);
        skipper.depth = self.depth;
        read(&mut skipper)?;
        self.input = skipper.input;
        Ok(())
    }

    fn copy(&mut self, length: usize) -> Result<&'a [u8], ReadError> {
        let bytes = self.input.split_off(..length).ok_or(ReadError::Damaged)?;
        self.output.extend(bytes);
        Ok(bytes)
    }

    fn take_number(&mut self) -> Result<usize, ReadError> {
        let (number, rest) =
            postcard::take_from_bytes(self.input).map_err(|_| ReadError::Damaged)?;
        self.input = rest;
        Ok(number)
    }

    fn put_number(&mut self, number: usize) {
        self.output.extend(postcard::to_vec(&number).expect("a vector takes any data"));
    }
}
