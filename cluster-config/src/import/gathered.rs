//! One cluster registry merged from all inputs. Existing entries are not overwritten.

use clusreg::{Batch, FileTime, Hive, Value, VecMap};
use cluster_api::names::find;
use cluster_api::rpc::Kind;
use cluster_engine::Guid;
use cluster_engine::state::dependency::Expression;
use cluster_engine::state::folder;
use cluster_engine::{Refusal, code};

use super::history::{self, Event, Remark, What};
use crate::findings::{Findings, Mark};
use crate::made_id;

/// What is known so far.
#[derive(Debug, Default)]
pub(super) struct Gathered {
    pub(super) hive: Hive,
    pub(super) history: Vec<Event>,
    pub(super) remarks: Vec<Remark>,
    /// What things were at the end.
    pub(super) state: Vec<What>,
    pub(super) findings: Findings,
    /// Dependencies by names: of some resources nothing but that may be known yet.
    pub(super) expressions: Vec<(String, String)>,
    /// Ids by kind and folded name, of objects that were looked for.
    ids: VecMap<(Kind, String), String>,
}

impl Gathered {
    /// Writes a value that is not there yet.
    pub(super) fn set(&mut self, key: &str, name: &str, value: Value) {
        if self.hive.value(key, name).is_some() {
            return;
        }
        self.write(&Batch::at("").create_key(key).set_value(name, value));
    }

    /// Writes, or says why not.
    pub(super) fn write(&mut self, batch: &Batch) {
        if let Err(error) = self.hive.apply(batch, FileTime::default()) {
            let mut keys = batch.commands.iter().filter_map(|command| {
                if let clusreg::Command::CreateKey { path } = command { Some(path.as_str()) } else { None }
            });
            let key = keys.next();
            self.findings.add(Mark::LeftOut, format!("key '{}'", key.unwrap_or_default()), error.error.to_string());
        }
    }

    /// The key of an object: by its name, by its id, or a new one.
    pub(super) fn object(&mut self, kind: Kind, id: Option<&str>, name: &str) -> String {
        let known = (kind, cluster_api::names::fold(name));
        // What is no id of its kind is not taken for one.
        let is_id = |id: &&str| match kind {
            Kind::Node => id.parse::<u32>().is_ok(),
            Kind::ResourceType | Kind::AffinityRule | Kind::Cluster => false,
            Kind::Group | Kind::Resource | Kind::Network | Kind::NetInterface | Kind::GroupSet => {
                id.parse::<Guid>().is_ok()
            }
        };
        // Somebody may have named it before its id was told.
        let present = self.ids.get(&known).cloned().or_else(|| self.found(kind, name));
        let given = || id.filter(is_id).map(|id| id.trim_matches(['{', '}']).to_owned());
        let id = present.or_else(given).unwrap_or_else(|| self.new_id(kind, name));
        let key = format!("{}\\{id}", folder(kind));
        self.ids.insert(known, id);
        self.set(&key, name_value(kind), Value::sz(name));
        key
    }

    fn found(&self, kind: Kind, name: &str) -> Option<String> {
        let keys: Vec<_> = crate::references::subkeys(&self.hive, folder(kind)).collect();
        let named: Vec<(String, String)> = keys
            .iter()
            .filter_map(|key| Some((key.value(name_value(kind))?.as_sz()?, key.name().to_owned())))
            .collect();
        find(named.iter(), name, |(known, _)| known).map(|(_, id)| id.clone())
    }

    fn new_id(&self, kind: Kind, name: &str) -> String {
        match kind {
            Kind::Node => {
                let taken = |id: &u32| self.hive.key(&format!("Nodes\\{id}")).is_some();
                (1..).find(|id| !taken(id)).unwrap_or(1).to_string()
            }
            Kind::ResourceType | Kind::AffinityRule => name.to_owned(),
            Kind::Cluster | Kind::Group | Kind::Resource | Kind::Network | Kind::NetInterface | Kind::GroupSet => {
                made_id(kind, name, 0).to_string()
            }
        }
    }

    /// Puts a resource into a group, unless some group has it.
    pub(super) fn put_into(&mut self, group: &str, resource: &str) {
        let id = resource.rsplit('\\').next().unwrap_or_default().to_owned();
        let has = |key: &clusreg::Key<'_>| {
            let list = key.value("Contains").and_then(Value::as_multi_sz).unwrap_or_default();
            list.iter().any(|known| known.parse::<Guid>() == id.parse::<Guid>())
        };
        if crate::references::subkeys(&self.hive, "Groups").any(|key| has(&key)) {
            return;
        }
        let mut list = self.hive.multi_sz(group, "Contains").unwrap_or_default();
        list.push(id);
        self.write(&Batch::at("").create_key(group).set_value("Contains", Value::multi_sz(list)));
    }

    /// Dependencies by names become what the registry has, and owners by numbers have names.
    pub(super) fn finish(mut self) -> Gathered {
        let nodes = history::names(&self);
        for what in self.state.iter_mut().filter(|what| what.kind == Kind::Group) {
            if let Some(name) = nodes.get(&what.to) {
                what.to.clone_from(name);
            }
        }
        for (name, text) in std::mem::take(&mut self.expressions) {
            let by_name = |name: &str| {
                let id = self.found(Kind::Resource, name).and_then(|id| id.parse::<Guid>().ok());
                id.ok_or_else(|| Refusal::new(code::ERROR_RESOURCE_NOT_FOUND, format!("there is no resource '{name}'")))
            };
            match (Expression::parse(&text, by_name), self.found(Kind::Resource, &name)) {
                (Ok(expression), Some(id)) => {
                    let key = format!("Resources\\{id}");
                    self.set(&key, "DependencyExpression", Value::sz(&expression.stored()));
                }
                (Err(refusal), _) => {
                    self.findings.add(Mark::LeftOut, format!("what '{name}' depends on"), refusal.message)
                }
                (Ok(_), None) => {
                    self.findings.add(Mark::LeftOut, format!("what '{name}' depends on"), "it is not there")
                }
            }
        }
        self
    }
}

/// The value in which an object of this kind has its name.
fn name_value(kind: Kind) -> &'static str {
    match kind {
        Kind::Cluster => "ClusterName",
        Kind::Node => "NodeName",
        Kind::Group
        | Kind::Resource
        | Kind::ResourceType
        | Kind::Network
        | Kind::NetInterface
        | Kind::GroupSet
        | Kind::AffinityRule => "Name",
    }
}
