//! The content of an import, with its objects matched to existing ones.

use clusreg::{Batch, Command, FileTime, Hive, Key, Value, ValueType, VecMap, VecSet};

use super::subkeys;
use crate::state::ClusterState;
use crate::state::dependency::Expression;
use crate::state::group_order::SETS;
use crate::{Guid, NodeId, Refusal, code};

/// Letters of an id with its hyphens.
const ID_CHARS: usize = 36;

/// A `.reg` text, taken apart.
pub(super) struct Offer {
    /// The keys and values that it sets.
    pub(super) text: Hive,
    /// The keys that it deletes, with all below them.
    pub(super) deleted: Vec<String>,
    /// The values that it deletes: key and name.
    pub(super) unset: Vec<(String, String)>,
    /// It says that it comes from another cluster.
    pub(super) is_foreign: bool,
    /// Groups and resources of the text that are left out.
    pub(super) left: VecSet<Guid>,
    /// Ids of the text, and the ids that these objects have here.
    ids: VecMap<Guid, Guid>,
    /// Some object has another id here.
    has_other_ids: bool,
    /// Keys that the text names itself, folded. Keys above them are there as well, but the text does not speak of them.
    named: VecSet<String>,
    /// The group of each resource.
    homes: VecMap<Guid, Guid>,
}

impl Offer {
    /// `own`: the id of this cluster.
    pub(super) fn read(batch: &Batch, own: Guid) -> Result<Offer, Refusal> {
        let refuse = |error: &clusreg::BatchError| {
            let refusal = Refusal::new(error.error.win32(), error.error.to_string());
            error.index.iter().fold(refusal, |refusal, index| refusal.fact("FailedCommand", index))
        };
        let mut text = Hive::new();
        text.apply(batch, FileTime::default()).map_err(|error| refuse(&error))?;
        let (mut deleted, mut unset) = (Vec::new(), Vec::new());
        let mut current = batch.base.clone();
        let mut named = VecSet::new();
        for command in &batch.commands {
            match command {
                Command::CreateKey { path } => {
                    named.insert(cluster_api::names::fold(path));
                    current.clone_from(path);
                }
                Command::DeleteTree { path } => deleted.push(path.clone()),
                Command::DeleteValue { name } => unset.push((current.clone(), name.clone())),
                Command::SetValue { .. } => {}
                _ => {
                    let what = "An import has keys and values and deletes them; conditions belong in a batch.";
                    return Err(Refusal::new(code::ERROR_INVALID_PARAMETER, what));
                }
            }
        }
        // What is set again further down is not deleted.
        unset.retain(|(path, name)| text.value(path, name).is_none());
        check_unique_ids(&text)?;
        let cluster = text.sz("", "ClusterInstanceID").and_then(|id| id.parse::<Guid>().ok());
        let mut homes = VecMap::new();
        for group in subkeys(&text, "Groups") {
            let Ok(id) = group.name().parse::<Guid>() else { continue };
            let resources = group.value("Contains").and_then(Value::as_multi_sz).unwrap_or_default();
            homes.extend(resources.iter().filter_map(|resource| Some((resource.parse().ok()?, id))));
        }
        let is_foreign = cluster.is_some_and(|cluster| cluster != own);
        let (left, ids, has_other_ids) = (VecSet::new(), VecMap::new(), false);
        Ok(Offer { text, deleted, unset, is_foreign, left, ids, has_other_ids, named, homes })
    }

    /// The object `id` of the text is `here`. False when another object of the text is that one: one that has its very id, or
    /// one that came first. `kind` is the key that holds such objects.
    pub(super) fn meet(&mut self, id: Guid, here: Guid, kind: &str) -> bool {
        let has_its_id = id != here && self.text.key(&format!("{kind}\\{here}")).is_some();
        if has_its_id || self.ids.values().any(|known| *known == here) {
            return false;
        }
        self.ids.insert(id, here);
        self.has_other_ids |= id != here;
        true
    }

    /// The id that an object of the text has here; `None` when it was left out, or nobody knows it.
    pub(super) fn here(&self, id: Guid) -> Option<Guid> {
        self.ids.get(&id).copied().filter(|_| !self.left.contains(&id))
    }

    /// Does the text speak of this key itself, and not only of one below it?
    pub(super) fn names(&self, key: &Key<'_>) -> bool {
        self.named.contains(&cluster_api::names::fold(&key.path()))
    }

    /// Does the text make or change the group set that has this id here?
    pub(super) fn has_set(&self, here: Guid) -> bool {
        subkeys(&self.text, SETS).any(|set| set.name().parse().is_ok_and(|id| self.here(id) == Some(here)))
    }

    /// The group that has a resource, as the text says.
    pub(super) fn home(&self, resource: Guid) -> Option<Guid> {
        self.homes.get(&resource).copied()
    }

    /// The node here that has the name of this node of the text. Without a name it is this cluster's own id.
    pub(super) fn node_here(&self, state: &ClusterState, id: &str) -> Option<NodeId> {
        match self.text.sz(&format!("Nodes\\{id}"), "NodeName") {
            Some(name) => cluster_api::names::find(state.nodes.values(), &name, |n| &n.config.name).map(|n| n.id),
            None if self.is_foreign => None,
            None => id.parse().ok().map(NodeId).filter(|id| state.nodes.contains_key(id)),
        }
    }

    /// What a resource depends on, in ids of here; `None` when its key does not say. Older systems have a list of ids.
    pub(super) fn dependencies(&self, resource: &Key<'_>) -> Option<Result<Expression, Refusal>> {
        let listed = || {
            let all = resource.value("DependsOn")?.as_multi_sz()?;
            Some(all.iter().map(|id| format!("([{id}])")).collect::<Vec<_>>().join(" and "))
        };
        let text = resource.value("DependencyExpression").and_then(Value::as_sz).or_else(listed)?;
        Some(Expression::parse(&text, |id| {
            let id = id
                .parse::<Guid>()
                .map_err(|()| Refusal::new(code::ERROR_INVALID_DATA, format!("'{id}' is not a valid id.")))?;
            Ok(self.ids.get(&id).copied().unwrap_or(id))
        }))
    }

    /// A path of the text as it is here.
    pub(super) fn path_here(&self, path: &str) -> String {
        self.translate(path)
    }

    /// A value with the ids that the objects in it have here.
    pub(super) fn value_here(&self, value: &Value) -> Value {
        let same = |new: Value| if new == *value { value.clone() } else { new };
        if !self.has_other_ids {
            return value.clone();
        }
        if let Some(text) = value.as_sz().filter(|text| text.len() >= ID_CHARS) {
            return same(Value { kind: value.kind, ..Value::sz(&self.translate(&text)) });
        }
        match value.as_multi_sz() {
            Some(list) if value.kind == ValueType::MULTI_SZ => {
                same(Value::multi_sz(list.iter().map(|text| self.translate(text))))
            }
            Some(_) | None => value.clone(),
        }
    }

    /// Replaces each id that stands in a text.
    fn translate(&self, text: &str) -> String {
        let is_part = |sign: char| sign.is_ascii_hexdigit() || sign == '-';
        let mut whole = String::with_capacity(text.len());
        let mut rest = text;
        while !rest.is_empty() {
            let end = rest.find(|sign| !is_part(sign)).unwrap_or(rest.len());
            let (word, after) = rest.split_at(end);
            let id = Some(word).filter(|word| word.len() == ID_CHARS).and_then(|word| word.parse::<Guid>().ok());
            match id.and_then(|id| self.ids.get(&id)) {
                Some(here) => whole.push_str(&here.to_string()),
                None => whole.push_str(word),
            }
            let next = after.find(is_part).unwrap_or(after.len());
            whole.push_str(&after[..next]);
            rest = &after[next..];
        }
        whole
    }
}

/// Ids are translated wherever they stand, so one id cannot mean two objects.
fn check_unique_ids(text: &Hive) -> Result<(), Refusal> {
    let mut kinds: VecMap<Guid, &str> = VecMap::new();
    for kind in ["Groups", "Resources", SETS, "AffinityRules", "Networks"] {
        for id in subkeys(text, kind).filter_map(|key| key.name().parse::<Guid>().ok()) {
            if let Some(other) = kinds.insert(id, kind).filter(|other| *other != kind) {
                let what =
                    format!("The id {id} names a key below both {other} and {kind}. Give one of them another id.");
                return Err(Refusal::new(code::ERROR_INVALID_DATA, what));
            }
        }
    }
    Ok(())
}
