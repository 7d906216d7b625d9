//! Imported objects: matching existing ones, creating missing ones, and follow-up once everything is written.

use clusreg::{Hive, Key, Value, VecSet};
use cluster_api::names;

use super::{Fate, Import, subkeys};
use crate::state::configure::{AVAILABLE_STORAGE, CORE_GROUP};
use crate::state::dependency::Expression;
use crate::state::group_order::SETS;
use crate::state::{Answer, placement, property};
use crate::{Guid, NodeId, Refusal, code};

/// The type of a group that does not say its type.
const ORDINARY_GROUP: u32 = 9999;
/// The owner of a group that is being made: its node is chosen when everything about it is known.
const NOBODY: NodeId = NodeId(0);

impl Import<'_> {
    pub(super) fn make_types(&mut self, text: &Hive) {
        for key in subkeys(text, "ResourceTypes") {
            let name = key.name();
            if self.state.find_type(name).is_ok() {
                continue;
            }
            let string = |value: &str| key.value(value).and_then(Value::as_sz).unwrap_or_default();
            let (dll_name, display_name) = (string("DllName"), string("Name"));
            let interval = |value: &str| {
                let default = || property::find(property::Kind::ResourceType, value)?.default?.try_into().ok();
                key.value(value).and_then(Value::as_dword).or_else(default).unwrap_or_default()
            };
            let (looks_alive, is_alive) = (interval("LooksAlivePollInterval"), interval("IsAlivePollInterval"));
            let what = format!("resource type '{name}'");
            match self.state.create_type(name, &display_name, &dll_name, looks_alive, is_alive, self.effects) {
                Ok(_) => self.imported.add(Fate::Created, what, dll_name),
                Err(refusal) => self.leave(what, refusal.message),
            }
        }
    }

    pub(super) fn make_groups(&mut self, text: &Hive) -> Result<(), Refusal> {
        for key in subkeys(text, "Groups") {
            let Ok(id) = key.name().parse::<Guid>() else { continue };
            let present = self.state.groups.get(&id).map(|g| g.config.name.clone());
            let Some(name) = self.name_of(&key, id, present) else { continue };
            let what = format!("group '{name}'");
            let group_type = key.value("GroupType").and_then(Value::as_dword).unwrap_or(ORDINARY_GROUP);
            if group_type == CORE_GROUP && self.offer.is_foreign {
                self.leave_object(id, what, "it is the other cluster itself, with all that is in it");
                continue;
            }
            let groups = &self.state.groups;
            let known = match self.state.groups.get(&id) {
                None if matches!(group_type, CORE_GROUP | AVAILABLE_STORAGE) => {
                    groups.values().find(|g| g.config.group_type == group_type)
                }
                None => names::find(groups.values(), &name, |g| &g.config.name),
                known => known,
            };
            let Some(group) = known else {
                match self.state.create_group(id, &name, group_type, NOBODY, self.effects) {
                    Ok(_) => self.made(id, "Groups", what, String::new()),
                    Err(refusal) => self.leave_object(id, what, refusal.message),
                }
                continue;
            };
            let (here, present) = (group.id, group.config.name.clone());
            if group.deleting {
                let text = format!("Group '{present}' is being deleted. Import again when it is gone.");
                return Err(Refusal::new(code::ERROR_RESOURCE_NOT_AVAILABLE, text).fact("Group", present));
            }
            if !self.offer.meet(id, here, "Groups") {
                self.leave_object(id, what, format!("'{present}' here is another group of the text already"));
            } else if here == id && present != name {
                let renamed = self.state.rename_group(id, &name, self.effects);
                self.renamed(format!("group '{present}'"), &name, renamed);
            }
        }
        Ok(())
    }

    pub(super) fn make_resources(&mut self, text: &Hive) {
        let witness = text.sz("Quorum", "Resource").and_then(|id| id.parse::<Guid>().ok());
        let taken: VecSet<String> = self.state.resources.values().map(|r| names::fold(&r.config.name)).collect();
        for key in subkeys(text, "Resources") {
            let Ok(id) = key.name().parse::<Guid>() else { continue };
            let home = self.offer.home(id);
            if home.is_some_and(|home| self.offer.left.contains(&home)) {
                self.offer.left.insert(id);
                continue;
            }
            let present = self.state.resources.get(&id).map(|r| r.config.name.clone());
            let Some(name) = self.name_of(&key, id, present) else { continue };
            let home = home.and_then(|home| self.offer.here(home));
            let type_name = key.value("Type").and_then(Value::as_sz).unwrap_or_default();
            let is_taken = taken.contains(&names::fold(&name));
            let by_name = || names::find(self.state.resources.values(), &name, |r| &r.config.name);
            let known = self.state.resources.get(&id).or_else(|| if is_taken { by_name() } else { None });
            if let Some(here) = known.map(|r| r.id) {
                self.meet_resource(id, here, &name, &type_name, home);
                continue;
            }
            let what = format!("resource '{name}'");
            if self.offer.is_foreign && witness == Some(id) {
                self.leave_object(id, what, "it is the witness of the other cluster");
                continue;
            }
            let Some(home) = home else {
                self.leave_object(id, what, "no group of the text has it among its resources");
                continue;
            };
            match self.state.create_resource(id, home, &name, &type_name, false, self.effects) {
                Ok(_) => {
                    let group = self.state.groups.get(&home).map(|g| g.config.name.as_str()).unwrap_or_default();
                    let detail = format!("{type_name} in group '{group}'");
                    self.made(id, "Resources", what, detail);
                }
                Err(refusal) => self.leave_object(id, what, refusal.message),
            }
        }
    }

    /// A resource of the text is one that is here. It keeps its type and its group.
    fn meet_resource(&mut self, id: Guid, here: Guid, name: &str, type_name: &str, home: Option<Guid>) {
        let Some(resource) = self.state.resources.get(&here) else { return };
        let (present, known) = (resource.config.name.clone(), resource.config.type_name.clone());
        let (group, what) = (resource.group, format!("resource '{name}'"));
        if !type_name.is_empty() && !names::same(&known, type_name) {
            return self.leave_object(id, what, format!("'{present}' is here and has the type '{known}'"));
        }
        if !self.offer.meet(id, here, "Resources") {
            return self.leave_object(id, what, format!("'{present}' here is another resource of the text already"));
        }
        if here == id && present != name && !self.state.is_quorum_resource(here) {
            let renamed = self.state.rename_resource(id, name, self.effects);
            self.renamed(format!("resource '{present}'"), name, renamed);
        }
        if home.is_some_and(|home| home != group) {
            let group = self.state.groups.get(&group).map(|g| g.config.name.clone()).unwrap_or_default();
            self.leave(what, format!("its place: it stays in group '{group}'"));
        }
    }

    /// Objects that are keys and nothing else. The nodes talk over one network; when the text has one as well, it is that one,
    /// whatever it is called there.
    pub(super) fn find_others(&mut self, text: &Hive) {
        let named = |hive: &Hive, kind: &str| -> Vec<(Guid, String)> {
            let name = |key: &Key<'_>| key.value("Name").and_then(Value::as_sz).unwrap_or_default();
            subkeys(hive, kind).filter_map(|key| Some((key.name().parse().ok()?, name(&key)))).collect()
        };
        for kind in [SETS, "AffinityRules", "Networks"] {
            let (here, there) = (named(&self.state.hive, kind), named(text, kind));
            for (id, name) in &there {
                let by_id = here.iter().find(|(known, _)| known == id);
                let by_name = || names::find(here.iter(), name, |(_, known)| known);
                let only = || here.first().filter(|_| kind == "Networks" && here.len() == 1 && there.len() == 1);
                let known = by_id.or_else(by_name).or_else(only).map_or(*id, |(known, _)| *known);
                if !self.offer.meet(*id, known, kind) {
                    self.offer.meet(*id, *id, kind);
                }
            }
        }
    }

    /// The name of an object: what its key says, else the one that it has here. Without any it cannot be made.
    fn name_of(&mut self, key: &Key<'_>, id: Guid, present: Option<String>) -> Option<String> {
        let name = key.value("Name").and_then(Value::as_sz).or(present);
        if name.is_none() {
            self.leave_object(
                id,
                format!("key '{}'", key.path()),
                "there is no such object here, and the text has no name for it",
            );
        }
        name
    }

    fn made(&mut self, id: Guid, kind: &str, what: String, detail: String) {
        self.offer.meet(id, id, kind);
        self.new.insert(id);
        self.imported.add(Fate::Created, what, detail);
    }

    fn leave_object(&mut self, id: Guid, what: String, why: impl Into<String>) {
        self.offer.left.insert(id);
        self.leave(what, why);
    }

    fn renamed(&mut self, what: String, name: &str, result: Result<Answer, Refusal>) {
        match result {
            Ok(_) => self.imported.add(Fate::Changed, what, format!("Name -> {name}")),
            Err(refusal) => self.leave(what, format!("its name in the text: {}", refusal.message)),
        }
    }

    /// All dependencies of the text at once: one after the other they could close a circle that is neither there nor here.
    pub(super) fn make_dependencies(&mut self, text: &Hive) -> Result<(), Refusal> {
        let mut wanted = Vec::new();
        for key in subkeys(text, "Resources") {
            let here = key.name().parse().ok().and_then(|id| self.offer.here(id));
            let Some(here) = here.filter(|here| !self.state.is_quorum_resource(*here)) else { continue };
            let Some(resource) = self.state.resources.get(&here) else { continue };
            let (what, group) = (format!("resource '{}'", resource.config.name), resource.group);
            let present = resource.config.dependencies.clone();
            let offered = match self.offer.dependencies(&key) {
                Some(Ok(offered)) => offered,
                Some(Err(refusal)) => {
                    self.leave(what, format!("what it depends on: {}", refusal.message));
                    continue;
                }
                None if self.exact => Expression::default(),
                None => continue,
            };
            let mut expression = offered.clone();
            for provider in offered.providers() {
                let found = self.state.resources.get(&provider).filter(|p| p.group == group && p.id != here);
                if found.is_none() || self.state.is_quorum_resource(provider) {
                    expression = expression.without(provider);
                    let provider = self.state.resource_name(provider);
                    self.leave(what.clone(), format!("that it depends on '{provider}', which it cannot here"));
                }
            }
            if expression != present {
                wanted.push((here, what, present, expression));
            }
        }
        for (id, _, _, _) in wanted.iter().filter(|(_, _, present, _)| *present != Expression::default()) {
            self.state.replace_dependencies(*id, Expression::default(), self.effects)?;
        }
        for (id, what, present, expression) in wanted {
            self.state.replace_dependencies(id, expression.clone(), self.effects)?;
            if !self.new.contains(&id) {
                let [old, new] = [present, expression].map(|all| all.display(|id| self.state.resource_name(id)));
                self.imported.add(Fate::Changed, what, format!("depends on {old} -> {new}"));
            }
        }
        Ok(())
    }

    /// A new group goes where a failover would put it.
    pub(super) fn place_groups(&mut self) {
        let anybody = self.state.up_nodes().first().or_else(|| self.state.nodes.keys().next()).copied();
        for id in self.new.clone() {
            let Some(group) = self.state.groups.get(&id) else { continue };
            let home = placement::choose(self.state, group).chosen.or(anybody);
            if let (Some(group), Some(home)) = (self.state.groups.get_mut(&id), home) {
                group.owner = home;
            }
            self.effects.touch(id);
        }
    }
}
