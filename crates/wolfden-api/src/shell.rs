//! Quoting for a POSIX shell. Every name or path in a command that Wolfden prints or runs goes
//! through [`quote`].

/// A word that a shell reads as exactly this text. Plain words, `NAME=VALUE` among them, stay as they
/// are.
#[must_use]
pub fn quote(word: impl std::fmt::Display) -> String {
    let word = word.to_string();
    let is_plain = word.chars().all(|c| c.is_ascii_alphanumeric() || "_.:/@%+,=-".contains(c));
    if is_plain && !word.is_empty() && !word.starts_with('=') {
        word
    } else if word.contains(['"', '\\', '$', '`', '!']) {
        format!("'{}'", word.replace('\'', "'\\''"))
    } else {
        format!("\"{word}\"")
    }
}

/// The words, quoted and separated by spaces.
#[must_use]
pub fn join(words: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
    words.into_iter().map(quote).collect::<Vec<_>>().join(" ")
}
