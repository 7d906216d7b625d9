//! Private properties that Windows fills in by itself: a disk's identity and an address's network.
//!
//! They are derived on every read instead of being stored, so they do not become stale when
//! `DiskPath` or `Address` changes.

use std::collections::BTreeMap;

use resapi_sys_mock::property_list::{self, Value};
use wolfden_api::built_in_types::Class;
use wolfden_api::object::Object;
use wolfden_engine::state::ClusterState;

use super::available_disks;
use super::backend::Backend;

/// The names of all properties that can be derived.
pub(crate) const NAMES: [&str; 3] = [DISK_SIGNATURE, DISK_ID, NETWORK];
const DISK_SIGNATURE: &str = "DiskSignature";
const DISK_ID: &str = "DiskIdGuid";
const NETWORK: &str = "Network";

/// The derived properties of an object, by name.
pub(crate) async fn of(
    backend: &dyn Backend,
    state: &ClusterState,
    object: &Object,
) -> BTreeMap<&'static str, Value> {
    let mut values = BTreeMap::new();
    if let Some(disk) = available_disks::identity(backend, state, object).await {
        values.insert(DISK_SIGNATURE, Value::Dword(disk.signature));
        values.insert(DISK_ID, Value::Sz(disk.id_in_braces()));
    }

    if let Object::Resource(id) = object
        && let Some(resource) = state.resources.get(id)
        && resource.config.class == Class::Address
        && state.hive.sz(&object.parameters_key(), NETWORK).is_none_or(|stored| stored.is_empty())
        && let Some(network) = state.network_of_address(resource)
    {
        values.insert(NETWORK, Value::Sz(network.name.clone()));
    }
    values
}

/// A library's property list with the derived values filled in; `None` if there are none, or the
/// list is malformed.
pub(super) async fn fill_in(
    backend: &dyn Backend,
    state: &ClusterState,
    object: &Object,
    list: &[u8],
) -> Option<Vec<u8>> {
    let mut derived = of(backend, state, object).await;
    if derived.is_empty() {
        return None;
    }

    let mut properties = Vec::new();
    for property in property_list::parse(list).ok()? {
        let value = derived.remove(property.name.as_str()).or_else(|| property.value().ok())?;
        properties.push((property.name, value));
    }
    Some(property_list::build(properties))
}
