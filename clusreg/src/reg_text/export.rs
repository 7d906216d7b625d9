//! Writing `.reg` text.

use std::fmt::Write;

use wolfden_api::registry::{Value, ValueType};

use super::{HEADER, ROOTS};
use crate::hive::Hive;
use crate::key::Key;

/// The end of a line, as on Windows.
const LINE_END: &str = "\r\n";

/// Bytes are broken into lines of about this many characters, as the registry editor does.
const LINE_CHARS: usize = 80;

/// The key at `path` and its subtree, as `.reg` text. If the key does not exist, the text has no
/// keys.
///
/// Keys and values come in the order of the hive, so equal hives give equal texts.
pub fn export(hive: &Hive, path: &str) -> String {
    let mut text = format!("{HEADER}{LINE_END}{LINE_END}");
    let mut stack: Vec<Key<'_>> = hive.key(path).into_iter().collect();
    while let Some(key) = stack.pop() {
        write_key(&key, &mut text);
        let subkeys: Vec<Key<'_>> = key.subkeys().collect();
        stack.extend(subkeys.into_iter().rev());
    }
    text
}

fn write_key(key: &Key<'_>, text: &mut String) {
    let separator = if key.path().is_empty() { "" } else { "\\" };
    // Writing to a string cannot fail.
    let _ = write!(text, "[{}{separator}{}]{LINE_END}", ROOTS[0], key.path());
    for (name, value) in key.values() {
        let name = if name.is_empty() { "@".to_owned() } else { quoted(name) };
        write_value(&name, value, text);
    }
    text.push_str(LINE_END);
}

fn write_value(name: &str, value: &Value, text: &mut String) {
    if let Some(plain) = plain_text(value) {
        let _ = write!(text, "{name}={}{LINE_END}", quoted(&plain));
    } else if let (ValueType::DWORD, Some(number)) = (value.kind, value.as_dword()) {
        let _ = write!(text, "{name}=dword:{number:08x}{LINE_END}");
    } else {
        let kind = if value.kind == ValueType::BINARY {
            String::new()
        } else {
            format!("({:x})", value.kind.0)
        };
        let start = format!("{name}=hex{kind}:");
        let mut column = start.chars().count();
        text.push_str(&start);

        for (index, byte) in value.data.iter().enumerate() {
            let is_last = index + 1 == value.data.len();
            let _ = write!(text, "{byte:02x}{}", if is_last { "" } else { "," });
            column += 3;
            if column + 3 > LINE_CHARS && !is_last {
                let _ = write!(text, "\\{LINE_END}  ");
                column = 2;
            }
        }
        text.push_str(LINE_END);
    }
}

/// The text of a string value, if its quoted form round-trips to the same bytes.
fn plain_text(value: &Value) -> Option<String> {
    if value.kind != ValueType::SZ {
        return None;
    }
    let text = value.as_sz()?;
    (!text.contains(char::is_control) && Value::sz(&text) == *value).then_some(text)
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}
