//! NDR 2.0, little-endian, 32-bit. A method's parameters are a tuple of these types, and so are its results.

/// A client sent data that cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Garbage(pub &'static str);

/// The bytes of a message, from the front.
pub struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    /// From the first byte, which everything is aligned to.
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Self {
        Reader { bytes, at: 0 }
    }

    /// Skips what is there for the alignment alone.
    pub fn align(&mut self, to: usize) {
        self.at = self.at.next_multiple_of(to);
    }

    /// The next bytes.
    ///
    /// # Errors
    /// There are fewer.
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], Garbage> {
        let end = self.at.checked_add(count).ok_or(Garbage("a length is too large"))?;
        let taken = self.bytes.get(self.at..end).ok_or(Garbage("it ends too early"))?;
        self.at = end;
        Ok(taken)
    }

    /// So many bytes as are asked for.
    ///
    /// # Errors
    /// There are fewer.
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], Garbage> {
        let mut all = [0; N];
        all.copy_from_slice(self.take(N)?);
        Ok(all)
    }

    /// A length of the wire, as a length here.
    fn length(&mut self) -> Result<usize, Garbage> {
        usize::try_from(u32::get(self)?).map_err(|_| Garbage("a length is too large"))
    }
}

/// A message that is being written.
#[derive(Default)]
pub struct Writer {
    /// What is there so far.
    pub bytes: Vec<u8>,
    referents: u32,
}

impl Writer {
    /// Fills up with zeros.
    pub fn align(&mut self, to: usize) {
        self.bytes.resize(self.bytes.len().next_multiple_of(to), 0);
    }

    /// A number.
    pub fn u32(&mut self, value: u32) {
        value.put(self);
    }

    /// The length of something. What is longer than 4 GiB is not sent here.
    pub fn length(&mut self, value: usize) {
        self.u32(u32::try_from(value).unwrap_or(u32::MAX));
    }

    /// A unique pointer: 0 for nothing.
    pub fn referent(&mut self, is_there: bool) {
        self.referents += if is_there { 4 } else { 0 };
        self.u32(if is_there { 0x0002_0000 + self.referents } else { 0 });
    }
}

/// Can be read from a message.
pub trait Get: Sized {
    /// Reads it.
    ///
    /// # Errors
    /// It is not there, or something else.
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage>;
}

/// Can be written into a message.
pub trait Put {
    /// Writes it.
    fn put(&self, to: &mut Writer);
}

macro_rules! numbers { ($($ty:ty)*) => { $(
    impl Get for $ty {
        fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
            from.align(size_of::<$ty>());
            Ok(<$ty>::from_le_bytes(from.array()?))
        }
    }
    impl Put for $ty {
        fn put(&self, to: &mut Writer) {
            to.align(size_of::<$ty>());
            to.bytes.extend(self.to_le_bytes());
        }
    }
)* } }
numbers!(u16 u32 u64 i32);

macro_rules! tuples { ($($name:ident)*) => {
    impl<$($name: Get),*> Get for ($($name,)*) {
        fn get(_from: &mut Reader<'_>) -> Result<Self, Garbage> { Ok(($($name::get(_from)?,)*)) }
    }
    impl<$($name: Put),*> Put for ($($name,)*) {
        #[allow(non_snake_case)]
        fn put(&self, _to: &mut Writer) { let ($($name,)*) = self; $($name.put(_to);)* }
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

/// A context handle. All zeros: none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Handle(pub [u8; 20]);

impl Get for Handle {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        from.align(4);
        Ok(Handle(from.array()?))
    }
}

impl Put for Handle {
    fn put(&self, to: &mut Writer) {
        to.align(4);
        to.bytes.extend(self.0);
    }
}

/// FILETIME: two numbers of 4 bytes, so that it is aligned to 4 and not to 8.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileTime(pub u64);

impl Put for FileTime {
    fn put(&self, to: &mut Writer) {
        to.align(4);
        to.bytes.extend(self.0.to_le_bytes());
    }
}

/// `[in, string] LPCWSTR`.
impl Get for String {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        let (most, offset, count) = (from.length()?, from.length()?, from.length()?);
        if offset != 0 || count > most || count == 0 {
            return Err(Garbage("a string has inconsistent lengths"));
        }
        let bytes = from.take(count.checked_mul(2).ok_or(Garbage("a string is too long"))?)?;
        let units: Vec<u16> = bytes.chunks_exact(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]])).collect();
        match units.split_last() {
            Some((0, text)) if !text.contains(&0) => {
                String::from_utf16(text).map_err(|_| Garbage("a string is not UTF-16"))
            }
            _ => Err(Garbage("a string does not end with a zero")),
        }
    }
}

impl Put for str {
    fn put(&self, to: &mut Writer) {
        let units: Vec<u16> = self.encode_utf16().chain([0]).collect();
        to.length(units.len());
        to.u32(0);
        to.length(units.len());
        to.bytes.extend(units.iter().flat_map(|unit| unit.to_le_bytes()));
    }
}

/// A unique pointer of a parameter: what it points at follows at once.
impl<T: Get> Get for Option<T> {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        if u32::get(from)? == 0 { Ok(None) } else { T::get(from).map(Some) }
    }
}

/// `[out, string] LPWSTR*`.
impl Put for Option<String> {
    fn put(&self, to: &mut Writer) {
        to.referent(self.is_some());
        if let Some(text) = self {
            text.as_str().put(to);
        }
    }
}

/// `[size_is(n)] UCHAR*`: the count that is also a parameter, then the bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bytes(pub Vec<u8>);

impl Get for Bytes {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        let count = from.length()?;
        Ok(Bytes(from.take(count)?.to_vec()))
    }
}

impl Put for Bytes {
    fn put(&self, to: &mut Writer) {
        to.length(self.0.len());
        to.bytes.extend(&self.0);
    }
}

/// `[out, size_is(,*n)] UCHAR**`.
impl Put for Option<Bytes> {
    fn put(&self, to: &mut Writer) {
        to.referent(self.is_some());
        if let Some(bytes) = self {
            bytes.put(to);
        }
    }
}

/// `[size_is(n)] wchar_t*`: texts that each end with a zero, and one more zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Texts(pub Vec<String>);

impl Get for Texts {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        let count = from.length()?;
        let bytes = from.take(count.checked_mul(2).ok_or(Garbage("a list is too long"))?)?;
        let units: Vec<u16> = bytes.chunks_exact(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]])).collect();
        if units.last().is_some_and(|last| *last != 0) {
            return Err(Garbage("a list does not end with a zero"));
        }
        let texts = units.split(|unit| *unit == 0).take_while(|text| !text.is_empty());
        let read = |text: &[u16]| String::from_utf16(text).map_err(|_| Garbage("a string is not UTF-16"));
        Ok(Texts(texts.map(read).collect::<Result<_, _>>()?))
    }
}

/// `[size_is(n)] LPCWSTR*`: pointers, and then the texts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Strings(pub Vec<String>);

impl Get for Strings {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        let count = from.length()?;
        let mut pointers = 0;
        for _ in 0..count {
            pointers += usize::from(u32::get(from)? != 0);
        }
        Ok(Strings((0..pointers).map(|_| String::get(from)).collect::<Result<_, _>>()?))
    }
}

/// `[size_is(max), length_is(*returned)] UCHAR*`: the caller's size, and what is in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Buffer(pub u32, pub Vec<u8>);

impl Put for Buffer {
    fn put(&self, to: &mut Writer) {
        (self.0, 0u32).put(to);
        to.length(self.1.len());
        to.bytes.extend(&self.1);
    }
}

/// A list of numbers with names. The size of the array stands before the structure that ends with it; the names follow the whole
/// array.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names(pub Option<Vec<(u32, String)>>);

impl Put for Names {
    fn put(&self, to: &mut Writer) {
        to.referent(self.0.is_some());
        let Some(entries) = &self.0 else { return };
        to.length(entries.len());
        to.length(entries.len());
        for (kind, _) in entries {
            to.u32(*kind);
            to.referent(true);
        }
        for (_, name) in entries {
            name.as_str().put(to);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(value: &impl Put) -> Vec<u8> {
        let mut to = Writer::default();
        value.put(&mut to);
        to.bytes
    }

    #[test]
    fn numbers_are_aligned_to_their_size() {
        assert_eq!(
            written(&(1u16, 2u32, 3u16, 4u64)),
            [1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0]
        );
        // Two numbers of 4 bytes.
        assert_eq!(written(&(1u32, FileTime(2))).len(), 12);
    }

    #[test]
    fn a_text_comes_back() {
        for text in ["", "Web", "Änne 🦊"] {
            let bytes = written(&(7u16, Some(text.to_owned())));
            let (seven, found) = <(u16, Option<String>)>::get(&mut Reader::new(&bytes)).expect("it was written here");
            assert_eq!((seven, found.as_deref()), (7, Some(text)));
        }
    }

    #[test]
    fn what_is_cut_off_or_makes_no_sense_is_refused() {
        let whole = written(&Some("Web".to_owned()));
        for end in 4..whole.len() {
            assert!(<Option<String>>::get(&mut Reader::new(&whole[..end])).is_err(), "{end}");
        }
        // A text without its zero, and one that claims to be as long as memory.
        assert!(String::get(&mut Reader::new(&[1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 65, 0])).is_err());
        assert!(String::get(&mut Reader::new(&[255; 12])).is_err());
        assert!(Bytes::get(&mut Reader::new(&[255; 12])).is_err());
    }

    #[test]
    fn lists_of_texts_come_in_two_forms() {
        let units = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
        let list = [&[5, 0, 0, 0][..], &units("1\u{0}2\u{0}\u{0}")].concat();
        assert_eq!(Texts::get(&mut Reader::new(&list)), Ok(Texts(vec!["1".into(), "2".into()])));
        assert_eq!(Texts::get(&mut Reader::new(&[1, 0, 0, 0, 0, 0])), Ok(Texts(Vec::new())));
        assert!(Texts::get(&mut Reader::new(&[1, 0, 0, 0, 65, 0])).is_err(), "no zero at its end");
        let mut pointers = written(&(2u32, 4u32, 8u32));
        ["a", "bc"].into_iter().for_each(|text| {
            let mut to = Writer { bytes: std::mem::take(&mut pointers), ..Writer::default() };
            to.align(4);
            text.put(&mut to);
            pointers = to.bytes;
        });
        assert_eq!(Strings::get(&mut Reader::new(&pointers)), Ok(Strings(vec!["a".into(), "bc".into()])));
        assert!(Strings::get(&mut Reader::new(&[255; 12])).is_err());
    }

    #[test]
    fn names_follow_their_list() {
        let list = Names(Some(vec![(1, "a".to_owned()), (2, "b".to_owned())]));
        let bytes = written(&list);
        // Pointer, size, count, two entries of 8 bytes, two texts of 12 + 4 bytes.
        assert_eq!(bytes.len(), 4 + 4 + 4 + 16 + 32);
        assert_eq!(bytes[4..12], [2, 0, 0, 0, 2, 0, 0, 0]);
        assert_eq!(written(&Names(None)), [0; 4]);
    }
}
