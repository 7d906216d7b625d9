//! Network Data Representation (NDR) 2.0, the wire encoding of RPC calls, in its little-endian,
//! 32-bit form. A method's parameters are a tuple of the types in this module, and so are its
//! results.

/// A client sent data that cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("it ends too early")]
    Truncated,
    /// A length or an offset does not fit the address space.
    #[error("a length is too large")]
    LengthOverflow,
    /// A string has an offset, no characters, or more than its maximum count.
    #[error("a string has inconsistent lengths")]
    InconsistentStringLengths,
    #[error("a string is not UTF-16")]
    InvalidUtf16,
    #[error("a string does not end with a zero")]
    UnterminatedString,
}

/// A cursor over an NDR message.
pub struct Reader<'a> {
    bytes: &'a [u8],
    position: usize,
}

impl<'a> Reader<'a> {
    /// Starts at the first byte, to which alignment is relative.
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Self {
        Reader { bytes, position: 0 }
    }

    /// Skips padding up to a multiple of `alignment`.
    pub fn align(&mut self, alignment: usize) {
        self.position = self.position.next_multiple_of(alignment);
    }

    /// Reads the next `count` bytes.
    ///
    /// # Errors
    /// Fewer bytes remain.
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        let end = self.position.checked_add(count).ok_or(DecodeError::LengthOverflow)?;
        let taken = self.bytes.get(self.position..end).ok_or(DecodeError::Truncated)?;
        self.position = end;
        Ok(taken)
    }

    /// Reads the next `N` bytes as an array.
    ///
    /// # Errors
    /// Fewer bytes remain.
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let mut array = [0; N];
        array.copy_from_slice(self.take(N)?);
        Ok(array)
    }

    /// Reads `count` UTF-16 code units.
    fn utf16_units(&mut self, count: usize) -> Result<Vec<u16>, DecodeError> {
        self.take(count.checked_mul(2).ok_or(DecodeError::LengthOverflow)?).map(utf16_units)
    }

    /// Reads a 32-bit length.
    fn length(&mut self) -> Result<usize, DecodeError> {
        usize::try_from(u32::decode(self)?).map_err(|_| DecodeError::LengthOverflow)
    }
}

/// The UTF-16 code units of little-endian bytes. An odd byte at the end is ignored.
pub(crate) fn utf16_units(bytes: &[u8]) -> Vec<u16> {
    bytes.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect()
}

/// Referent ids count up from here, as they do on Windows.
const REFERENT_ID_BASE: u32 = 0x0002_0000;

/// A message that is being written.
#[derive(Default)]
pub struct Writer {
    /// The bytes written so far.
    pub bytes: Vec<u8>,
    referents: u32,
}

impl Writer {
    /// Pads with zeros up to a multiple of `alignment`.
    pub fn align(&mut self, alignment: usize) {
        self.bytes.resize(self.bytes.len().next_multiple_of(alignment), 0);
    }

    /// Writes an aligned 32-bit number.
    pub fn u32(&mut self, value: u32) {
        value.encode(self);
    }

    /// Writes a 32-bit length, saturating at `u32::MAX`.
    pub fn length(&mut self, value: usize) {
        self.u32(u32::try_from(value).unwrap_or(u32::MAX));
    }

    /// Writes a unique pointer: a fresh referent id, or 0 for null.
    pub fn referent(&mut self, is_present: bool) {
        if is_present {
            self.referents += 4;
            self.u32(REFERENT_ID_BASE + self.referents);
        } else {
            self.u32(0);
        }
    }
}

/// A type that can be decoded from NDR.
pub trait Decode: Sized {
    /// Decodes a value at the reader's position.
    ///
    /// # Errors
    /// The data is truncated or malformed.
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError>;
}

/// A type that can be encoded as NDR.
pub trait Encode {
    /// Appends the value to the writer.
    fn encode(&self, writer: &mut Writer);
}

macro_rules! numbers { ($($ty:ty)*) => { $(
    impl Decode for $ty {
        fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
            reader.align(size_of::<$ty>());
            Ok(<$ty>::from_le_bytes(reader.array()?))
        }
    }
    impl Encode for $ty {
        fn encode(&self, writer: &mut Writer) {
            writer.align(size_of::<$ty>());
            writer.bytes.extend(self.to_le_bytes());
        }
    }
)* } }
numbers!(u16 u32 u64 i32);

macro_rules! tuples { ($($name:ident)*) => {
    impl<$($name: Decode),*> Decode for ($($name,)*) {
        fn decode(_reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
            Ok(($($name::decode(_reader)?,)*))
        }
    }
    impl<$($name: Encode),*> Encode for ($($name,)*) {
        #[allow(non_snake_case)]
        fn encode(&self, _writer: &mut Writer) {
            let ($($name,)*) = self;
            $($name.encode(_writer);)*
        }
    }
} }
tuples!();
tuples!(A);
tuples!(A B);
tuples!(A B C);
tuples!(A B C D);
tuples!(A B C D E);
tuples!(A B C D E F);
tuples!(A B C D E F G);
tuples!(A B C D E F G H);

/// A context handle. All zeros is the null handle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Handle(pub [u8; 20]);

impl Decode for Handle {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.align(4);
        Ok(Handle(reader.array()?))
    }
}

impl Encode for Handle {
    fn encode(&self, writer: &mut Writer) {
        writer.align(4);
        writer.bytes.extend(self.0);
    }
}

/// FILETIME: two numbers of 4 bytes, so that it is aligned to 4 and not to 8.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileTime(pub u64);

impl Encode for FileTime {
    fn encode(&self, writer: &mut Writer) {
        writer.align(4);
        writer.bytes.extend(self.0.to_le_bytes());
    }
}

/// `[in, string] LPCWSTR`.
impl Decode for String {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let max_count = reader.length()?;
        let offset = reader.length()?;
        let count = reader.length()?;
        if offset != 0 || count > max_count || count == 0 {
            return Err(DecodeError::InconsistentStringLengths);
        }

        let units = reader.utf16_units(count)?;
        match units.split_last() {
            Some((0, text)) if !text.contains(&0) => {
                String::from_utf16(text).map_err(|_| DecodeError::InvalidUtf16)
            }
            _ => Err(DecodeError::UnterminatedString),
        }
    }
}

impl Encode for str {
    fn encode(&self, writer: &mut Writer) {
        let units: Vec<u16> = self.encode_utf16().chain([0]).collect();
        writer.length(units.len());
        writer.u32(0);
        writer.length(units.len());
        writer.bytes.extend(units.iter().flat_map(|unit| unit.to_le_bytes()));
    }
}

/// A top-level unique pointer: its referent follows immediately.
impl<T: Decode> Decode for Option<T> {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        if u32::decode(reader)? == 0 { Ok(None) } else { T::decode(reader).map(Some) }
    }
}

/// `[out, string] LPWSTR*`.
impl Encode for Option<String> {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(self.is_some());
        if let Some(text) = self {
            text.as_str().encode(writer);
        }
    }
}

/// `[size_is(n)] UCHAR*`: the count that is also a parameter, then the bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bytes(pub Vec<u8>);

impl Decode for Bytes {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let count = reader.length()?;
        Ok(Bytes(reader.take(count)?.to_vec()))
    }
}

impl Encode for Bytes {
    fn encode(&self, writer: &mut Writer) {
        writer.length(self.0.len());
        writer.bytes.extend(&self.0);
    }
}

/// `[out, size_is(,*n)] UCHAR**`.
impl Encode for Option<Bytes> {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(self.is_some());
        if let Some(bytes) = self {
            bytes.encode(writer);
        }
    }
}

/// `[size_is(n)] wchar_t*`: UTF-16 code units, which need not end with a zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WideChars(pub Vec<u16>);

impl Decode for WideChars {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let count = reader.length()?;
        reader.utf16_units(count).map(WideChars)
    }
}

/// `[size_is(n)] LPCWSTR*`: the pointers, then the strings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StringArray(pub Vec<String>);

impl Decode for StringArray {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let count = reader.length()?;
        let mut pointers = 0;
        for _ in 0..count {
            if u32::decode(reader)? != 0 {
                pointers += 1;
            }
        }
        Ok(StringArray((0..pointers).map(|_| String::decode(reader)).collect::<Result<_, _>>()?))
    }
}

/// `[size_is(max), length_is(*returned)] UCHAR*`: the caller's buffer size, and the returned bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutputBuffer(pub u32, pub Vec<u8>);

impl Encode for OutputBuffer {
    fn encode(&self, writer: &mut Writer) {
        let OutputBuffer(buffer_size, bytes) = self;
        let offset = 0u32;
        (*buffer_size, offset).encode(writer);
        writer.length(bytes.len());
        writer.bytes.extend(bytes);
    }
}

/// `PENUM_LIST`: pairs of a type number and a name. The array size precedes the structure that ends
/// with the array; the names follow the whole array.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EnumList(pub Option<Vec<(u32, String)>>);

impl Encode for EnumList {
    fn encode(&self, writer: &mut Writer) {
        writer.referent(self.0.is_some());
        let Some(entries) = &self.0 else { return };

        writer.length(entries.len());
        writer.length(entries.len());
        for (kind, _) in entries {
            writer.u32(*kind);
            writer.referent(true);
        }
        for (_, name) in entries {
            name.as_str().encode(writer);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded(value: &impl Encode) -> Vec<u8> {
        let mut writer = Writer::default();
        value.encode(&mut writer);
        writer.bytes
    }

    #[test]
    fn numbers_are_aligned_to_their_size() {
        assert_eq!(
            encoded(&(1u16, 2u32, 3u16, 4u64)),
            [1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0]
        );
        // Two numbers of 4 bytes.
        assert_eq!(encoded(&(1u32, FileTime(2))).len(), 12);
    }

    #[test]
    fn strings_round_trip() {
        for text in ["", "Web", "Änne 🦊"] {
            let bytes = encoded(&(7u16, Some(text.to_owned())));
            let (seven, decoded) = <(u16, Option<String>)>::decode(&mut Reader::new(&bytes))
                .expect("encoded data decodes");
            assert_eq!((seven, decoded.as_deref()), (7, Some(text)));
        }
    }

    #[test]
    fn truncated_or_malformed_data_is_rejected() {
        let complete = encoded(&Some("Web".to_owned()));
        for end in 4..complete.len() {
            assert!(<Option<String>>::decode(&mut Reader::new(&complete[..end])).is_err(), "{end}");
        }
        // A string without its terminator, and ones with a huge length.
        // The fields: maximum count, offset, actual count, UTF-16 units.
        assert!(
            String::decode(&mut Reader::new(&[1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 65, 0])).is_err()
        );
        assert!(String::decode(&mut Reader::new(&[255; 12])).is_err());
        assert!(Bytes::decode(&mut Reader::new(&[255; 12])).is_err());
    }

    #[test]
    fn wide_chars_and_string_array_are_decoded() {
        // Each input is a 32-bit count and UTF-16 units.
        assert_eq!(
            WideChars::decode(&mut Reader::new(&[2, 0, 0, 0, 65, 0, 0, 0])),
            Ok(WideChars(vec![65, 0]))
        );
        assert_eq!(
            WideChars::decode(&mut Reader::new(&[2, 0, 0, 0, 65, 0])),
            Err(DecodeError::Truncated)
        );
        let mut pointers = encoded(&(2u32, 4u32, 8u32));
        ["a", "bc"].into_iter().for_each(|text| {
            let mut writer = Writer { bytes: std::mem::take(&mut pointers), ..Writer::default() };
            writer.align(4);
            text.encode(&mut writer);
            pointers = writer.bytes;
        });
        assert_eq!(
            StringArray::decode(&mut Reader::new(&pointers)),
            Ok(StringArray(vec!["a".into(), "bc".into()]))
        );
        assert!(StringArray::decode(&mut Reader::new(&[255; 12])).is_err());
    }

    #[test]
    fn enum_list_names_follow_the_array() {
        let list = EnumList(Some(vec![(1, "a".to_owned()), (2, "b".to_owned())]));
        let bytes = encoded(&list);
        // Pointer, size, count, two entries of 8 bytes, two texts of 12 + 4 bytes.
        assert_eq!(bytes.len(), 4 + 4 + 4 + 16 + 32);
        // The size and the count.
        assert_eq!(bytes[4..12], [2, 0, 0, 0, 2, 0, 0, 0]);
        assert_eq!(encoded(&EnumList(None)), [0; 4]);
    }
}
