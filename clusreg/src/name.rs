//! Names and paths: valid key names, name comparison and path parsing.
//!
//! Names are case-preserving and case-insensitive, as defined in `cluster_api::names`. The tree is ordered by the
//! folded form.
//!
//! Control characters are refused in all names, which Windows does not do: they would make the text forms ambiguous.

use std::sync::Arc;

pub use cluster_api::names::fold;
pub(crate) use cluster_api::names::{folded, order};

use crate::error::Error;
use crate::limits;

/// Separates the names of a path.
pub(crate) const SEPARATOR: char = '\\';

/// The folded form as the tree keeps it: the very same allocation when the name is folded already.
pub(crate) fn fold_shared(name: &Arc<str>) -> Arc<str> {
    folded(name, |folded| if *folded == **name { Arc::clone(name) } else { folded.into() })
}

/// Length of a name as Windows counts it: UTF-16 code units.
pub(crate) fn chars(name: &str) -> usize {
    if name.is_ascii() { name.len() } else { name.encode_utf16().count() }
}

/// Takes a path apart and checks every name in it. The empty path is the root.
pub(crate) fn split(path: &str) -> Result<Vec<&str>, Error> {
    if path.is_empty() {
        return Ok(Vec::new());
    }
    if path.starts_with(SEPARATOR) {
        return Err(Error::LeadingBackslash { path: shorten(path) });
    }
    let length = chars(path);
    if length > limits::PATH_CHARS {
        return Err(Error::PathTooLong { path: shorten(path), chars: length });
    }
    let names: Vec<&str> = path.split(SEPARATOR).collect();
    if names.len() > limits::KEY_DEPTH {
        return Err(Error::TooDeep { path: shorten(path), depth: names.len() });
    }
    for name in &names {
        check_key_name(path, name)?;
    }
    Ok(names)
}

/// The path of `below` seen from the root, when `below` is relative to `base`. Checks both.
pub(crate) fn join(base: &str, below: &str) -> Result<String, Error> {
    split(below)?;
    if base.is_empty() {
        return Ok(below.to_owned());
    }
    let mut path = base.to_owned();
    if !below.is_empty() {
        push(&mut path, below);
    }
    split(&path)?;
    Ok(path)
}

/// Appends one name to a path.
pub(crate) fn push(path: &mut String, name: &str) {
    if !path.is_empty() {
        path.push(SEPARATOR);
    }
    path.push_str(name);
}

fn check_key_name(path: &str, name: &str) -> Result<(), Error> {
    let length = chars(name);
    if length > limits::KEY_NAME_CHARS {
        return Err(Error::KeyNameTooLong { name: shorten(name), chars: length });
    }
    if name.is_empty() || has_control(name) {
        return Err(Error::BadKeyName { path: shorten(path), name: shorten(name) });
    }
    Ok(())
}

/// Checks the name of a value. The empty name is the default value of a key (reference 06.3).
pub(crate) fn check_value_name(name: &str) -> Result<(), Error> {
    let length = chars(name);
    if length > limits::VALUE_NAME_CHARS {
        return Err(Error::ValueNameTooLong { name: shorten(name), chars: length });
    }
    if has_control(name) {
        return Err(Error::BadValueName { name: shorten(name) });
    }
    Ok(())
}

fn has_control(name: &str) -> bool {
    if name.is_ascii() {
        name.bytes().fold(false, |any, byte| any | byte.is_ascii_control())
    } else {
        name.contains(char::is_control)
    }
}

/// A text of the caller, short enough to be quoted in a message.
pub(crate) fn shorten(text: &str) -> String {
    const QUOTED_CHARS: usize = 80;
    match text.char_indices().nth(QUOTED_CHARS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}...", &text[..end]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn any_path_is_taken_apart_or_refused(path in any::<String>()) {
            if let Ok(names) = split(&path) {
                prop_assert_eq!(names.join("\\"), path);
            }
        }
    }

    fn code(path: &str) -> Option<u32> {
        split(path).err().map(|error| error.win32())
    }

    #[test]
    fn refuses_what_is_no_path() {
        for (path, expected) in [
            ("", None),
            ("Groups", None),
            ("Groups\\a b\\é", None),
            ("\\Groups", Some(161)),
            ("\\", Some(161)),
            ("Groups\\", Some(123)),
            ("Groups\\\\x", Some(123)),
            ("a\0b", Some(123)),
            ("a\nb", Some(123)),
        ] {
            assert_eq!(code(path), expected, "{path:?}");
        }
    }

    #[test]
    fn limits_of_names_count_utf16_units() {
        let fits = "é".repeat(limits::KEY_NAME_CHARS);
        assert_eq!(code(&fits), None);
        assert_eq!(code(&format!("{fits}x")), Some(87));
        assert_eq!(code(&"𐐨".repeat(limits::KEY_NAME_CHARS / 2 + 1)), Some(87));
        assert_eq!(code(&["a"; limits::KEY_DEPTH].join("\\")), None);
        assert_eq!(code(&["a"; limits::KEY_DEPTH + 1].join("\\")), Some(87));
        let wide = ["abcdefghijklmnopqrstuvwxyz"; 40].join("\\");
        assert_eq!(split(&wide), Err(Error::PathTooLong { path: shorten(&wide), chars: wide.len() }));
        assert_eq!(check_value_name(&"v".repeat(limits::VALUE_NAME_CHARS)), Ok(()));
        assert_eq!(check_value_name(&"v".repeat(limits::VALUE_NAME_CHARS + 1)).map_err(|e| e.win32()), Err(87));
    }
}
