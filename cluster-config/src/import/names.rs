//! Names that Wolfden cannot accept: those with brackets (dependency syntax), and duplicates that differ only in case.
//! They are changed in the registry, where all references to the object use its id.

use clusreg::{Batch, FileTime, Hive, Value, VecSet};
use cluster_api::names::fold;
use cluster_api::rpc::Kind;
use cluster_engine::state::{check_name, folder, kind_word, limits};

use crate::findings::{Findings, Mark};
use crate::references::subkeys;

/// Room for a number behind a name.
const ROOM_CHARS: usize = 8;
/// What a name is called of which nothing is left.
const NAMELESS: &str = "unnamed";

/// Gives every object a name that it can have.
pub(super) fn make_fit(hive: &mut Hive, findings: &mut Findings) {
    let kinds = [
        (Kind::Node, "NodeName"),
        (Kind::Group, "Name"),
        (Kind::Resource, "Name"),
        (Kind::Network, "Name"),
        (Kind::GroupSet, "Name"),
    ];
    for (kind, value) in kinds {
        let mut taken = VecSet::new();
        let named = |key: clusreg::Key<'_>| Some((key.path(), key.value(value)?.as_sz()?));
        for (path, name) in subkeys(hive, folder(kind)).filter_map(named).collect::<Vec<_>>() {
            let new = free(&name, kind, &mut taken);
            if new != name {
                findings.add(Mark::Renamed, format!("{} '{name}'", kind_word(kind).0), format!("it is '{new}' here"));
                let batch = Batch::at(path).set_value(value, Value::sz(&new));
                hive.apply(&batch, FileTime::default()).expect("a name takes the place of a longer one");
            }
        }
    }
}

/// A name as near to this one as can be, that nobody has.
pub(super) fn free(name: &str, kind: Kind, taken: &mut VecSet<String>) -> String {
    let fit = fitting(name, kind);
    let numbered = (2..).map(|number| format!("{fit} ({number})"));
    let is_free = |name: &String| !taken.contains(&fold(name));
    let found = std::iter::once(fit.clone()).chain(numbered).find(is_free).expect("there are more numbers than names");
    taken.insert(fold(&found));
    found
}

fn fitting(name: &str, kind: Kind) -> String {
    if name.chars().count() + ROOM_CHARS <= limits::NAME_CHARS && check_name(kind_word(kind).0, name).is_ok() {
        return name.to_owned();
    }
    let sign = |sign: char| match sign {
        '[' => '(',
        ']' => ')',
        '\\' => '/',
        sign if sign.is_control() => ' ',
        sign => sign,
    };
    let fit: String = name.chars().map(sign).take(limits::NAME_CHARS - ROOM_CHARS).collect();
    match fit.trim() {
        "" | "." | ".." => NAMELESS.to_owned(),
        fit => fit.to_owned(),
    }
}
