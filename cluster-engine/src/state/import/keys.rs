//! Imported keys and values: finding and writing the differences.

use clusreg::{Batch, Hive, Key, Value};

use super::report::{self, Differences};
use super::rules::{KeyRole, Rule, holds_objects};
use super::{Fate, Import, subkeys};
use crate::state::registry::is_object_key;
use crate::{Guid, Refusal};

impl Import<'_> {
    /// `[-key]`. The key of an object goes with the object only, which the registry itself insists on.
    pub(super) fn delete_keys(&mut self) -> Result<(), Refusal> {
        for path in std::mem::take(&mut self.offer.deleted) {
            if self.state.hive.key(&path).is_none() {
                continue;
            }
            let what = format!("key '{path}'");
            match self.own(&path) {
                Some(why) => self.leave(what, why),
                None => {
                    self.state.write_imported(&Batch::at("").delete_tree(path), self.effects)?;
                    self.imported.add(Fate::Changed, what, "deleted".to_owned());
                }
            }
        }
        Ok(())
    }

    /// Writes every key and value of the text that is taken, in one batch.
    pub(super) fn write_keys(&mut self, text: &Hive) -> Result<(), Refusal> {
        let mut edits = Batch::at("");
        self.compare_alone(text, "", "the cluster", &mut edits);
        for top in subkeys(text, "") {
            let what = format!("key '{}'", top.name());
            if !holds_objects(top.name()) {
                self.merge(&top, top.name(), &what, &mut edits);
                continue;
            }
            self.compare_alone(text, top.name(), &what, &mut edits);
            for key in top.subkeys() {
                if let Some((here, what)) = self.counterpart(top.name(), &key) {
                    self.merge(&key, &here, &what, &mut edits);
                }
            }
        }
        self.delete_values(&mut edits);
        self.state.write_imported(&edits, self.effects).map(drop)
    }

    /// A key whose subkeys have rules of their own.
    fn compare_alone(&mut self, text: &Hive, path: &str, what: &str, edits: &mut Batch) {
        let Some(key) = text.key(path) else { return };
        let mut differences = Differences::default();
        self.compare_values(&key, path, "", &mut differences, edits);
        self.delete_surplus_values(&key, path, "", &mut differences, edits);
        differences.tell(what, false, &mut self.imported);
    }

    /// `"name"=-`.
    fn delete_values(&mut self, edits: &mut Batch) {
        for (path, name) in std::mem::take(&mut self.offer.unset) {
            let here = self.offer.path_here(&path);
            let Some(value) = self.state.hive.value(&here, &name) else { continue };
            let what = if here.is_empty() { "the cluster".to_owned() } else { format!("key '{here}'") };
            let why = self.own(&here).map(Rule::Leave);
            match why.unwrap_or_else(|| self.rule(self.place(&here), &name, None)) {
                Rule::Take(_) | Rule::TakePart(..) => {
                    let detail = report::difference(&name, Some(value), None);
                    edit(edits, |edits| edits.create_key(here).delete_value(name));
                    self.imported.add(Fate::Changed, what, detail);
                }
                Rule::Ignore => self.leave(what, format!("{name}: the object requires it")),
                Rule::Leave(why) => self.leave(what, format!("{name}: {why}")),
            }
        }
    }

    /// Where the key of an object stands here, and what to call it. `None`: it is left out, and that was told.
    fn counterpart(&mut self, top: &str, key: &Key<'_>) -> Option<(String, String)> {
        let text = |key: &Key<'_>, name: &str| key.value(name).and_then(Value::as_sz);
        if cluster_api::names::same(top, "Nodes") {
            let name = text(key, "NodeName").unwrap_or_else(|| key.name().to_owned());
            let what = format!("node '{name}'");
            let here = self.offer.node_here(self.state, key.name());
            if here.is_none() {
                self.leave(what.clone(), "there is no such node here");
            }
            return Some((format!("Nodes\\{}", here?), what));
        }
        if cluster_api::names::same(top, "ResourceTypes") {
            let here = self.state.find_type(key.name()).ok()?.config.name.clone();
            return Some((format!("ResourceTypes\\{here}"), format!("resource type '{here}'")));
        }
        let Ok(id) = key.name().parse::<Guid>() else {
            let what = format!("key '{}'", key.path());
            if is_object_key(&key.path()) {
                self.leave(what, "its name is not the id of an object");
                return None;
            }
            return Some((key.path(), what));
        };
        let here = self.offer.here(id)?;
        let group = |id: &Guid| self.state.groups.get(id).map(|g| format!("group '{}'", g.config.name));
        let resource = |id: &Guid| self.state.resources.get(id).map(|r| format!("resource '{}'", r.config.name));
        let what = match (group(&here).or_else(|| resource(&here)), text(key, "Name")) {
            (Some(what), _) if cluster_api::names::same(top, "Checkpoints") => format!("checkpoints of {what}"),
            (Some(what), _) => what,
            (None, Some(name)) if cluster_api::names::same(top, "Networks") => format!("network '{name}'"),
            (None, Some(name)) if cluster_api::names::same(top, "AffinityRules") => format!("affinity rule '{name}'"),
            (None, Some(name)) => format!("group set '{name}'"),
            (None, None) => format!("key '{top}\\{here}'"),
        };
        Some((format!("{top}\\{here}"), what))
    }

    /// Makes a key here what the text says, with all below it, and reports it as one thing.
    fn merge(&mut self, from: &Key<'_>, to: &str, what: &str, edits: &mut Batch) {
        if let Some(why) = self.own(to) {
            if !is_within(&self.state.hive, from, to) {
                self.leave(what.to_owned(), why);
            }
            return;
        }
        let mut differences = Differences::default();
        differences.is_new = self.state.hive.key(to).is_none();
        let mut waiting = vec![(from.clone(), String::new())];
        while let Some((from, below)) = waiting.pop() {
            let here = format!("{to}\\{below}").trim_end_matches('\\').to_owned();
            self.compare_values(&from, &here, &below, &mut differences, edits);
            self.delete_surplus_values(&from, &here, &below, &mut differences, edits);
            self.delete_surplus_keys(&from, &here, &below, &mut differences, edits);
            waiting.extend(from.subkeys().map(|key| (key.clone(), format!("{below}{}\\", key.name()))));
        }
        let is_told = to.rsplit('\\').next().is_some_and(|id| id.parse().is_ok_and(|id| self.new.contains(&id)));
        differences.tell(what, is_told, &mut self.imported);
    }

    /// The values of one key. `below`: its path from the key that is reported.
    fn compare_values(&self, from: &Key<'_>, to: &str, below: &str, differences: &mut Differences, edits: &mut Batch) {
        let place = self.place(to);
        let mut changes = Batch::at("").create_key(to);
        for (name, offered) in from.values() {
            let present = self.state.hive.value(to, name);
            if present == Some(offered) {
                continue;
            }
            let (value, why) = match self.rule(place, name, Some(offered)) {
                Rule::Take(value) => (value, None),
                Rule::TakePart(value, why) => (value, Some(why)),
                Rule::Ignore => continue,
                Rule::Leave(why) => {
                    differences.leave(why, format!("{below}{name}"));
                    continue;
                }
            };
            if let Some(why) = why {
                differences.leave(why, format!("{below}{name}"));
            }
            if value.as_ref() != present {
                differences.changed.push(report::difference(&format!("{below}{name}"), present, value.as_ref()));
                changes = match value {
                    Some(value) => changes.set_value(name, value),
                    None => changes.delete_value(name),
                };
            }
        }
        if place == (KeyRole::Resource { is_new: true }) && from.value("PersistentState").is_none() {
            // It is wanted when its group is.
            changes = changes.delete_value("PersistentState");
        }
        if changes.commands.len() > 1 || self.state.hive.key(to).is_none() {
            edits.commands.extend(changes.commands);
        }
    }

    /// Values that are here and not in a key that the text has: they go when it is to be exact.
    fn delete_surplus_values(
        &self,
        from: &Key<'_>,
        to: &str,
        below: &str,
        differences: &mut Differences,
        edits: &mut Batch,
    ) {
        let Some(here) = self.surplus_of(from, to) else { return };
        for (name, value) in here.values().filter(|(name, _)| from.value(name).is_none()) {
            if matches!(self.rule(self.place(to), name, None), Rule::Take(_) | Rule::TakePart(..)) {
                differences.changed.push(report::difference(&format!("{below}{name}"), Some(value), None));
                edit(edits, |edits| edits.create_key(to).delete_value(name));
            }
        }
    }

    /// The same for the keys below it.
    fn delete_surplus_keys(
        &self,
        from: &Key<'_>,
        to: &str,
        below: &str,
        differences: &mut Differences,
        edits: &mut Batch,
    ) {
        let Some(here) = self.surplus_of(from, to) else { return };
        for key in here.subkeys().filter(|key| from.key(key.name()).is_none()) {
            differences.changed.push(format!("{below}{}: deleted", key.name()));
            edit(edits, |edits| edits.delete_tree(key.path()));
        }
    }

    /// The key here, when what the text does not have is to be deleted from it.
    fn surplus_of(&self, from: &Key<'_>, to: &str) -> Option<Key<'_>> {
        self.state.hive.key(to).filter(|_| self.exact && self.offer.names(from))
    }
}

fn edit(edits: &mut Batch, more: impl FnOnce(Batch) -> Batch) {
    *edits = more(std::mem::take(edits));
}

/// Does the key here have everything that the text has below its key?
fn is_within(here: &Hive, from: &Key<'_>, to: &str) -> bool {
    let has_values = from.values().all(|(name, value)| here.value(to, name) == Some(value));
    has_values && from.subkeys().all(|key| is_within(here, &key, &format!("{to}\\{}", key.name())))
}
