//! Keeps the private properties `Name` and `DnsName` of a network name in step, whichever
//! interface writes them.
//!
//! If a write changes one, the other follows. A write of both is stored as it is, and a missing one
//! is derived from the other.

use std::collections::BTreeSet;

use clusreg::{Change, ChangeKind};
use wolfden_api::Guid;
use wolfden_api::built_in_values::netbios_name;
use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};

use crate::state::ClusterState;
use crate::state::deltas::{Delta, classify_key};

const NAME: &str = "Name";
const DNS_NAME: &str = "DnsName";

impl ClusterState {
    /// The writes that must follow `changes`, which have been applied.
    pub(in crate::state) fn network_name_updates(&self, changes: &[Change]) -> Batch {
        let with_new_name = self.network_names_with_written(NAME, changes);
        let with_new_dns_name = self.network_names_with_written(DNS_NAME, changes);

        let mut batch = Batch::at("");
        for id in with_new_name.union(&with_new_dns_name) {
            let key = Object::Resource(*id).parameters_key();
            let read = |property| self.hive.sz(&key, property).filter(|text| !text.is_empty());
            let (property, text) = match (read(NAME), read(DNS_NAME)) {
                (Some(name), Some(dns_name)) if same(&name, &netbios_name(&dns_name)) => continue,
                (Some(name), None) => (DNS_NAME, name),
                (None, Some(dns_name)) => (NAME, netbios_name(&dns_name)),
                (Some(name), _) if !with_new_dns_name.contains(id) => (DNS_NAME, name),
                (_, Some(dns_name)) if !with_new_name.contains(id) => {
                    (NAME, netbios_name(&dns_name))
                }
                (Some(_), Some(_)) | (None, None) => continue,
            };
            batch = batch.create_key(key).set_value(property, Value::sz(&text));
        }
        batch
    }

    /// If `values` give a network name both names, and neither follows from the other: one write of
    /// the two, which keeps both.
    #[must_use]
    pub fn unrelated_network_names(
        &self,
        object: &Object,
        values: &[(String, Option<Value>)],
    ) -> Option<Batch> {
        let Object::Resource(id) = object else { return None };
        let given =
            |property| values.iter().find(|(name, _)| same(name, property))?.1.as_ref()?.as_sz();
        let (name, dns_name) = given(NAME).zip(given(DNS_NAME))?;

        let is_unrelated = !name.is_empty() && !dns_name.is_empty() && name != dns_name;
        (is_unrelated && self.resources.get(id)?.config.class.is_name()).then(|| {
            let batch = Batch::at(object.parameters_key());
            batch.set_value(NAME, Value::sz(&name)).set_value(DNS_NAME, Value::sz(&dns_name))
        })
    }

    /// The network names whose private `property` is set or deleted by `changes`.
    fn network_names_with_written(&self, property: &str, changes: &[Change]) -> BTreeSet<Guid> {
        let mut ids = BTreeSet::new();
        for Change { path, kind } in changes {
            if let ChangeKind::ValueSet { name } | ChangeKind::ValueDeleted { name } = kind
                && same(name, property)
                && let Some((Object::Resource(id), Delta::PrivateProperties)) = classify_key(path)
                && self.resources.get(&id).is_some_and(|resource| resource.config.class.is_name())
            {
                ids.insert(id);
            }
        }
        ids
    }
}
