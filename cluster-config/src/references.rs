//! Translates between object ids and name references in text.
//!
//! Registry values refer to objects by id, and ids are specific to one cluster. In a document, an id inside a string
//! becomes a reference such as `[[resource Web IP]]`, which is resolved to the object's id in the target cluster.
//! Object names cannot contain square brackets, so the end is unambiguous.

use clusreg::{Hive, Key, Value, VecMap};
use cluster_api::rpc::Kind;
use cluster_engine::state::{ClusterState, folder, kind_word};
use cluster_engine::{Guid, NodeId};

/// Letters of an id with its hyphens.
const ID_CHARS: usize = 36;
/// The kinds of objects that have ids. The longer word comes first where one begins with another.
const KINDS: [Kind; 5] = [Kind::GroupSet, Kind::Group, Kind::Resource, Kind::NetInterface, Kind::Network];

/// Who has which id in a registry.
#[derive(Debug, Default)]
pub(crate) struct Names {
    objects: VecMap<Guid, (Kind, String)>,
    nodes: VecMap<NodeId, String>,
}

impl Names {
    pub(crate) fn read(hive: &Hive) -> Names {
        let mut names = Names::default();
        for kind in KINDS {
            for key in subkeys(hive, folder(kind)) {
                let name = key.value("Name").and_then(Value::as_sz);
                if let (Ok(id), Some(name)) = (key.name().parse(), name) {
                    names.objects.insert(id, (kind, name));
                }
            }
        }
        for key in subkeys(hive, folder(Kind::Node)) {
            let name = key.value("NodeName").and_then(Value::as_sz);
            if let (Ok(id), Some(name)) = (key.name().parse().map(NodeId), name) {
                names.nodes.insert(id, name);
            }
        }
        names
    }

    /// The name of an object of this kind.
    pub(crate) fn object(&self, kind: Kind, id: Guid) -> Option<&str> {
        self.objects.get(&id).filter(|(known, _)| *known == kind).map(|(_, name)| name.as_str())
    }

    pub(crate) fn node(&self, id: &str) -> Option<&str> {
        self.nodes.get(&id.parse().map(NodeId).ok()?).map(String::as_str)
    }

    /// The text with names in place of the ids of objects that are here.
    pub(crate) fn explain(&self, text: &str) -> String {
        if text.len() < ID_CHARS {
            return text.to_owned();
        }
        let is_part = |sign: char| sign.is_ascii_hexdigit() || sign == '-';
        let mut whole = String::with_capacity(text.len());
        let mut rest = text;
        while !rest.is_empty() {
            let end = rest.find(|sign| !is_part(sign)).unwrap_or(rest.len());
            let (word, after) = rest.split_at(end);
            let id = Some(word).filter(|word| word.len() == ID_CHARS).and_then(|word| word.parse::<Guid>().ok());
            match id.and_then(|id| self.objects.get(&id)) {
                Some((kind, name)) => whole.push_str(&format!("[[{} {name}]]", kind_word(*kind).0)),
                None => whole.push_str(word),
            }
            let next = after.find(is_part).unwrap_or(after.len());
            whole.push_str(&after[..next]);
            rest = &after[next..];
        }
        whole
    }
}

/// The text with ids in place of the names of objects, as `find` knows them. A name that nobody has stays as it is written.
pub(crate) fn resolve(text: &str, find: &dyn Fn(Kind, &str) -> Option<String>) -> String {
    let mut whole = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find("[[") {
        let inside = &rest[start + 2..];
        let found = inside.find("]]").and_then(|end| Some((id_of(&inside[..end], find)?, end)));
        let (id, end) = match found {
            Some((id, end)) => (id, start + 2 + end + 2),
            None => ("[[".to_owned(), start + 2),
        };
        whole.push_str(&rest[..start]);
        whole.push_str(&id);
        rest = &rest[end..];
    }
    whole + rest
}

fn id_of(reference: &str, find: &dyn Fn(Kind, &str) -> Option<String>) -> Option<String> {
    KINDS.into_iter().find_map(|kind| {
        let name = reference.strip_prefix(kind_word(kind).0)?.strip_prefix(' ')?;
        find(kind, name)
    })
}

/// Finds an object in a state by its name, for [`resolve`].
pub(crate) fn in_state(state: &ClusterState) -> impl Fn(Kind, &str) -> Option<String> {
    |kind, name| state.find_object(kind, name).ok().map(|object| object.id())
}

/// The keys directly below a key, in order; none when it is not there.
pub(crate) fn subkeys<'a>(hive: &'a Hive, path: &str) -> impl Iterator<Item = Key<'a>> + use<'a> {
    hive.key(path).into_iter().flat_map(|key| key.subkeys().collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use clusreg::{Batch, FileTime};

    use super::*;

    #[test]
    fn an_id_in_a_text_is_the_object_that_it_means() {
        let (web, set) = (Guid(0xAB), Guid(0xCD));
        let mut hive = Hive::new();
        let batch = Batch::at("")
            .create_key(format!("Resources\\{web}"))
            .set_value("Name", Value::sz("Web IP"))
            .create_key(format!("GroupSets\\{set}"))
            .set_value("Name", Value::sz("Back"));
        hive.apply(&batch, FileTime::default()).expect("good names");
        let names = Names::read(&hive);
        let find = |kind: Kind, name: &str| match (kind, name) {
            (Kind::Resource, "Web IP") => Some(web.to_string()),
            (Kind::GroupSet, "Back") => Some(set.to_string()),
            _ => None,
        };
        let check = |text: &str, shown: &str| {
            assert_eq!(names.explain(text), shown);
            assert_eq!(resolve(shown, &find), text);
        };
        check(&format!("a {{{web}}}, {set}"), "a {[[resource Web IP]]}, [[group set Back]]");
        check(&format!("{web}0 {}", Guid(7)), &format!("{web}0 {}", Guid(7)));
        check("short", "short");
        check("[[x [[resource other]] ]", "[[x [[resource other]] ]");
    }
}
