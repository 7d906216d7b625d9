//! Puts sentences together from templates, names and numbers.

use std::collections::BTreeSet;

pub(super) use wolfden_engine::wording::plural;

use super::output::{NamedKind, Text, TextPart};

/// More names than this are counted instead of listed.
pub(super) const MAX_NAMES: usize = 3;

/// Fills each `{}` of a template with the next argument. Words between asterisks are emphasized.
macro_rules! text {
    ($template:expr $(, $argument:expr)* $(,)?) => {
        $crate::output::Text::fill(
            $template,
            vec![$($crate::output::Text::from($argument)),*],
        )
    };
}
pub(super) use text;

impl Text {
    pub(super) fn fill(template: &str, arguments: Vec<Text>) -> Text {
        let mut text = Text::default();
        let mut arguments = arguments.into_iter();
        for (index, stretch) in template.split('*').enumerate() {
            let strong = index % 2 == 1;
            for (index, words) in stretch.split("{}").enumerate() {
                let argument =
                    if index > 0 { arguments.next().unwrap_or_default() } else { Text::default() };
                for part in argument.0.into_iter().chain(Text::from(words).0) {
                    text.push(TextPart { strong: strong || part.strong, ..part });
                }
            }
        }
        text
    }

    /// Appends a sentence.
    pub(super) fn add(&mut self, sentence: Text) {
        let space = Text::from(if self.0.is_empty() || sentence.0.is_empty() { "" } else { " " });
        for part in space.0.into_iter().chain(sentence.capitalized().0) {
            self.push(part);
        }
    }

    /// With a capital first letter, unless it begins with a name.
    pub(super) fn capitalized(mut self) -> Text {
        let first = self.0.first_mut().filter(|part| part.names.is_none());
        if let Some(letter) = first.and_then(|part| part.text.get_mut(..1)) {
            letter.make_ascii_uppercase();
        }
        self
    }

    fn push(&mut self, part: TextPart) {
        match self.0.last_mut() {
            Some(last)
                if last.names.is_none() && part.names.is_none() && last.strong == part.strong =>
            {
                last.text += &part.text
            }
            Some(_) | None => self.0.push(part),
        }
    }
}

impl From<&str> for Text {
    fn from(words: &str) -> Text {
        let part = (!words.is_empty()).then(|| TextPart {
            text: words.to_owned(),
            strong: false,
            names: None,
        });
        Text(part.into_iter().collect())
    }
}

impl From<String> for Text {
    fn from(words: String) -> Text {
        Text::from(words.as_str())
    }
}

pub(super) fn name(kind: NamedKind, name: &str) -> Text {
    Text(vec![TextPart { text: name.to_owned(), strong: false, names: Some(kind) }])
}

pub(super) fn node(node: &str) -> Text {
    name(NamedKind::Node, node)
}

pub(super) fn role(role: &str) -> Text {
    name(NamedKind::Role, role)
}

/// `n1, n2 and n3`, or `4 nodes`.
pub(super) fn nodes<S: AsRef<str>>(names: impl IntoIterator<Item = S>) -> Text {
    names_or_count(NamedKind::Node, "nodes", names)
}

/// The names of the core groups and shared volumes, which are not counted as roles.
pub(super) type SystemNames = BTreeSet<String>;

/// `Web and Files`, `4 roles and Cluster Group`, or `Web and 3 system groups`.
pub(super) fn roles<S: AsRef<str>>(
    names: impl IntoIterator<Item = S>,
    system: &SystemNames,
) -> Text {
    let names: Vec<S> = names.into_iter().collect();
    if names.len() <= MAX_NAMES {
        return names_or_count(NamedKind::Role, "roles", names);
    }

    let (groups, roles): (Vec<S>, Vec<S>) =
        names.into_iter().partition(|name| system.contains(name.as_ref()));
    let mut items = list_items(NamedKind::Role, "roles", roles, MAX_NAMES);
    items.extend(list_items(NamedKind::Role, "system groups", groups, 1));
    list(items)
}

pub(super) fn names_or_count<S: AsRef<str>>(
    kind: NamedKind,
    noun: &str,
    names: impl IntoIterator<Item = S>,
) -> Text {
    list(list_items(kind, noun, names.into_iter().collect(), MAX_NAMES))
}

/// The sorted names or, if there are more than `limit`, their number.
fn list_items<S: AsRef<str>>(
    kind: NamedKind,
    noun: &str,
    mut names: Vec<S>,
    limit: usize,
) -> Vec<Text> {
    if names.len() > limit {
        return vec![format!("{} {noun}", names.len()).into()];
    }
    names.sort_by(|a, b| sort_key(a.as_ref()).cmp(&sort_key(b.as_ref())));
    names.iter().map(|each| name(kind, each.as_ref())).collect()
}

/// Orders names so that n10 follows n9.
pub(super) fn sort_key(name: &str) -> (&str, usize, &str) {
    (name.trim_end_matches(|character: char| character.is_ascii_digit()), name.len(), name)
}

/// `a, b and c`.
pub(super) fn list(items: Vec<Text>) -> Text {
    let count = items.len();
    items.into_iter().enumerate().fold(Text::default(), |text, (index, item)| match index {
        0 => item,
        _ if index + 1 == count => text!("{} and {}", text, item),
        _ => text!("{}, {}", text, item),
    })
}

/// See [`wolfden_api::Millis::to_text`].
#[must_use]
pub fn format_duration(ms: u64) -> String {
    wolfden_api::Millis(ms).to_text()
}
