//! Puts sentences together from templates, names and numbers.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_view::active_faults::ActiveFaults;

pub(super) use wolfden_engine::wording::plural;

use super::output::{NamedKind, Text, TextPart};
use super::record::Cuts;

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

/// Selects the wording with which cuts are described.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CutStatus {
    InForce,
    Made,
    Restored,
}

impl Cuts {
    /// Whether nothing is cut. A limitation is only a note on a cut.
    pub(super) fn is_empty(&self) -> bool {
        self.faults == ActiveFaults::default()
            && self.sites.is_empty()
            && self.device_paths.is_empty()
    }

    /// The links that are cut on some networks only, one direction each.
    pub(super) fn partial_links(&self) -> BTreeSet<(String, String)> {
        let links =
            self.faults.network_links.iter().map(|(from, to, _)| (from.clone(), to.clone()));
        links.filter(|link| !self.faults.links.contains(link)).collect()
    }

    /// The nodes that have a pulled cable.
    pub(super) fn unplugged_nodes(&self) -> BTreeSet<&String> {
        self.faults.cables.iter().map(|(node, _)| node).collect()
    }

    /// What is cut here and not in `other`. A network may have been renamed in between.
    pub(super) fn without(&self, other: &Cuts) -> Cuts {
        let own_name = |network: &String| {
            let id = other.network_ids.get(network)?;
            self.network_ids.iter().find(|(_, own)| *own == id).map(|(name, _)| name.clone())
        };
        let same = |name: &String| Some(name.clone());
        let known = other.faults.translate(same, own_name, same);

        let mut faults = self.faults.clone();
        faults.links = &faults.links - &known.links;
        faults.network_links = &faults.network_links - &known.network_links;
        // A link that is cut as a whole is cut on each network.
        faults
            .network_links
            .retain(|(from, to, _)| !known.links.contains(&(from.clone(), to.clone())));
        faults.cables = &faults.cables - &known.cables;
        faults.storage = &faults.storage - &known.storage;
        faults.devices = &faults.devices - &known.devices;
        Cuts {
            sites: &self.sites - &other.sites,
            // They are a consequence of `sites` and `links`, and not a separate cut.
            device_paths: BTreeMap::new(),
            limitations: &self.limitations - &other.limitations,
            ..Cuts::new(faults, self.network_ids.clone())
        }
    }

    pub(super) fn extend(&mut self, other: Cuts) {
        self.faults.extend(other.faults);
        self.network_ids.extend(other.network_ids);
        self.sites.extend(other.sites);
        self.limitations.extend(other.limitations);
    }

    /// The nodes that it touches.
    pub(super) fn nodes(&self) -> BTreeSet<&String> {
        let ActiveFaults { links, network_links, storage, .. } = &self.faults;
        let ends = links.iter().flat_map(|(from, to)| [from, to]);
        let network_ends = network_links.iter().flat_map(|(from, to, _)| [from, to]);
        ends.chain(network_ends).chain(self.unplugged_nodes()).chain(storage).collect()
    }

    /// A clause such as `n1 is cut off from n2 and n3`.
    pub(super) fn describe(&self, tense: CutStatus) -> Text {
        let be = |count| {
            if tense == CutStatus::InForce {
                plural(count, "is", "are")
            } else {
                plural(count, "was", "were")
            }
        };
        let word = |cut, restored| if tense == CutStatus::Restored { restored } else { cut };

        let mut clauses = Vec::new();
        let partial_links = self.partial_links();
        let networks: BTreeSet<&String> =
            self.faults.network_links.iter().map(|(_, _, network)| network).collect();
        let place = match networks.first() {
            Some(only) if networks.len() == 1 => format!(" on {only}"),
            _ => " on some networks".to_owned(),
        };
        for (links, suffix) in [(&self.faults.links, ""), (&partial_links, place.as_str())] {
            let pairs: BTreeSet<(&String, &String)> =
                links.iter().map(|(a, b)| (a.min(b), a.max(b))).collect();
            let (senders, receivers): (BTreeSet<&String>, BTreeSet<&String>) =
                links.iter().map(|(from, to)| (from, to)).unzip();

            let count = pairs.len();
            let cut = word("cut", "restored");
            let is_both_ways = links.len() == 2 * count;
            let partition = if is_both_ways { sides(&pairs) } else { None };
            clauses.push(match (links.first(), partition) {
                (None, _) => continue,
                // Every link from one set of nodes to another, in one direction only.
                (Some(_), _) if links.len() == senders.len() * receivers.len() => {
                    let noun = plural(count, "link", "links");
                    let from = nodes(&senders);
                    let to = nodes(&receivers);
                    text!("the {} from {} to {} {} {}{}", noun, from, to, be(count), cut, suffix)
                }
                (Some((a, b)), _) if count == 1 => {
                    text!(
                        "the link between {} and {} {} {}{}",
                        node(a),
                        node(b),
                        be(1),
                        cut,
                        suffix
                    )
                }
                (Some(_), Some((few, many))) => {
                    let verb = word("cut off from", "reconnected to");
                    text!("{} {} {} {}{}", nodes(&few), be(few.len()), verb, nodes(&many), suffix)
                }
                (Some(_), None) => {
                    text!("{} links {} {}{}", count.to_string(), be(count), cut, suffix)
                }
            });
        }

        let count = self.faults.cables.len();
        if count > 0 {
            let owners = nodes(self.unplugged_nodes());
            let cables = match self.faults.cables.first() {
                Some((_, network)) if count == 1 => {
                    text!("{}'s cable to {}", owners, network.as_str())
                }
                _ => text!("{} of {}", plural(count, "a cable", "cables"), owners),
            };
            clauses.push(text!("{} {} {}", cables, be(count), word("pulled", "plugged in")));
        }

        let count = self.faults.storage.len();
        if count > 0 {
            let verb = word("cut off from", "reconnected to");
            clauses.push(text!(
                "{} {} {} the storage",
                nodes(&self.faults.storage),
                be(count),
                verb
            ));
        }

        for device in &self.faults.devices {
            clauses.push(text!(
                "{} {} {} all nodes",
                names_or_count(NamedKind::Resource, "devices", [device]),
                be(1),
                word("cut off from", "reconnected to")
            ));
        }

        let power = match tense {
            CutStatus::InForce => "has no power",
            CutStatus::Made => "lost power",
            CutStatus::Restored => "regained power",
        };
        clauses.extend(self.sites.iter().map(|site| text!("site {} {}", site.as_str(), power)));

        list(clauses)
    }
}

/// If the cut `pairs` are exactly the links between two sides of a partition, returns those sides,
/// the smaller one first.
fn sides<'a>(
    pairs: &BTreeSet<(&'a String, &'a String)>,
) -> Option<(BTreeSet<&'a String>, BTreeSet<&'a String>)> {
    let mut cut_from: BTreeMap<&String, BTreeSet<&String>> = BTreeMap::new();
    for (a, b) in pairs.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]) {
        cut_from.entry(a).or_default().insert(b);
    }

    let right = cut_from.values().next()?.clone();
    let left = cut_from.get(right.first()?)?.clone();
    let is_exact = cut_from
        .iter()
        .all(|(node, ends)| if left.contains(node) { *ends == right } else { *ends == left });
    is_exact.then_some(if left.len() <= right.len() { (left, right) } else { (right, left) })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A lab notes its limitations until a cut between sites is restored, even if each of its links
    /// has been restored already.
    #[test]
    fn limitation_alone_is_no_cut() {
        let limitations = ["A cut separates only the Cluster services.".to_owned()].into();
        let before = Cuts { limitations, ..Cuts::default() };
        assert!(before.without(&Cuts::default()).is_empty());
    }
}
