//! Names and paths: valid key names, name comparison and path parsing.
//!
//! Names are case-preserving and case-insensitive, as defined in `wolfden_api::names`. The tree is
//! ordered by the folded form.
//!
//! Control characters are refused in all names, which Windows does not do: they would make the text
//! forms ambiguous.

use std::sync::Arc;

use wolfden_api::names::with_folded;

use crate::error::Error;
use crate::limits;

/// Separates the names of a path.
pub(crate) const SEPARATOR: char = '\\';

/// Case-folds a name for use as a map key. Reuses the allocation if the name is already folded.
pub(crate) fn fold_shared(name: &Arc<str>) -> Arc<str> {
    with_folded(name, |folded| if *folded == **name { Arc::clone(name) } else { folded.into() })
}

/// Length of a name as Windows counts it: UTF-16 code units.
pub(crate) fn utf16_len(name: &str) -> usize {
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

    let length = utf16_len(path);
    if length > limits::MAX_PATH_CHARS {
        return Err(Error::PathTooLong { path: shorten(path), chars: length });
    }

    let names: Vec<&str> = path.split(SEPARATOR).collect();
    if names.len() > limits::MAX_KEY_DEPTH {
        return Err(Error::TooDeep { path: shorten(path), depth: names.len() });
    }
    for name in &names {
        check_key_name(path, name)?;
    }
    Ok(names)
}

/// Appends a relative path to `base`, and validates both.
pub(crate) fn join(base: &str, relative: &str) -> Result<String, Error> {
    split(relative)?;
    if base.is_empty() {
        return Ok(relative.to_owned());
    }

    let mut path = base.to_owned();
    if !relative.is_empty() {
        push(&mut path, relative);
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
    let length = utf16_len(name);
    if length > limits::MAX_KEY_NAME_CHARS {
        return Err(Error::KeyNameTooLong { name: shorten(name), chars: length });
    }
    if name.is_empty() || has_control(name) {
        return Err(Error::BadKeyName { path: shorten(path), name: shorten(name) });
    }
    Ok(())
}

/// Checks the name of a value. The empty name is the default value of a key (reference 06.3).
pub(crate) fn check_value_name(name: &str) -> Result<(), Error> {
    let length = utf16_len(name);
    if length > limits::MAX_VALUE_NAME_CHARS {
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

/// Truncates caller-supplied text so that it can be quoted in a message.
pub(crate) fn shorten(text: &str) -> String {
    const QUOTED_CHARS: usize = 80;
    match text.char_indices().nth(QUOTED_CHARS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}...", &text[..end]),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wolfden_api::codes::win32::{
        ERROR_BAD_PATHNAME, ERROR_INVALID_NAME, ERROR_INVALID_PARAMETER,
    };

    use super::*;

    proptest! {
        #[test]
        fn split_round_trips_or_refuses_any_path(path in any::<String>()) {
            if let Ok(names) = split(&path) {
                prop_assert_eq!(names.join("\\"), path);
            }
        }
    }

    fn error_code(path: &str) -> Option<u32> {
        split(path).err().map(|error| error.win32())
    }

    #[test]
    fn malformed_paths_are_refused() {
        for (path, expected) in [
            ("", None),
            ("Groups", None),
            ("Groups\\a b\\é", None),
            ("\\Groups", Some(ERROR_BAD_PATHNAME)),
            ("\\", Some(ERROR_BAD_PATHNAME)),
            ("Groups\\", Some(ERROR_INVALID_NAME)),
            ("Groups\\\\x", Some(ERROR_INVALID_NAME)),
            ("a\0b", Some(ERROR_INVALID_NAME)),
            ("a\nb", Some(ERROR_INVALID_NAME)),
        ] {
            assert_eq!(error_code(path), expected, "{path:?}");
        }
    }

    #[test]
    fn name_limits_count_utf16_units() {
        let fits = "é".repeat(limits::MAX_KEY_NAME_CHARS);
        assert_eq!(error_code(&fits), None);
        assert_eq!(error_code(&format!("{fits}x")), Some(ERROR_INVALID_PARAMETER));
        assert_eq!(
            error_code(&"𐐨".repeat(limits::MAX_KEY_NAME_CHARS / 2 + 1)),
            Some(ERROR_INVALID_PARAMETER)
        );
        assert_eq!(error_code(&["a"; limits::MAX_KEY_DEPTH].join("\\")), None);
        assert_eq!(
            error_code(&["a"; limits::MAX_KEY_DEPTH + 1].join("\\")),
            Some(ERROR_INVALID_PARAMETER)
        );
        let wide = ["abcdefghijklmnopqrstuvwxyz"; 40].join("\\");
        assert_eq!(
            split(&wide),
            Err(Error::PathTooLong { path: shorten(&wide), chars: wide.len() })
        );
        assert_eq!(check_value_name(&"v".repeat(limits::MAX_VALUE_NAME_CHARS)), Ok(()));
        assert_eq!(
            check_value_name(&"v".repeat(limits::MAX_VALUE_NAME_CHARS + 1)).map_err(|e| e.win32()),
            Err(ERROR_INVALID_PARAMETER)
        );
    }
}
