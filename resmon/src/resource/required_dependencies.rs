//! Checks before Online that a resource has the dependencies that its library requires
//! (GET_REQUIRED_DEPENDENCIES, reference 03.5).
//!
//! A *provider* is a resource that it depends on: directly, indirectly, or as an alternative of an
//! `or`.
#![forbid(unsafe_code)]

use std::collections::BTreeMap;

use resapi_sys_mock::abi::{CLUS_RESCLASS_NETWORK, CLUS_RESCLASS_STORAGE};
use resapi_sys_mock::host::{DESCRIBE_RESOURCE, ResourceSummary};
use resapi_sys_mock::property_list::{parse_values, syntax};
use resapi_sys_mock::wide;
use wolfden_api::built_in_types::{self, Class};
use wolfden_api::codes::control::CLUSCTL_RESOURCE_GET_CLASS_INFO;
use wolfden_api::names::same;

/// Sends a code to the resource with an id, `""` for the one that is checked. `None` if it is
/// refused.
pub(super) type Query<'a> = &'a dyn Fn(&str, u32) -> Option<Vec<u8>>;

/// Why the resource must not come online; `None` if nothing is missing, or the cluster cannot tell.
/// `ask_library` returns the value list of what is required.
pub(super) fn find_missing(
    query: Query<'_>,
    ask_library: impl FnOnce() -> Vec<u8>,
) -> Option<String> {
    let describe = |id: &str| ResourceSummary::decode(&query(id, DESCRIBE_RESOURCE)?);
    let resource = describe("")?;
    let list = ask_library();
    let required = parse_values(&list).ok().filter(|required| !required.is_empty())?;

    let mut pending = resource.providers.clone();
    let mut types = BTreeMap::new();
    while let Some(id) = pending.pop() {
        let provider = describe(&id)?;
        if types.insert(id, provider.type_name).is_none() {
            pending.extend(provider.providers);
        }
    }

    let number = |bytes: &[u8]| bytes.first_chunk().map(|bytes| u32::from_le_bytes(*bytes));
    // A provider that is simulated or does not respond may have the required class.
    let has_class = |class: u32| {
        types.values().any(|provider| provider.ends_with(built_in_types::STAND_IN_SUFFIX))
            || types.keys().any(|id| {
                query(id, CLUSCTL_RESOURCE_GET_CLASS_INFO)
                    .is_none_or(|info| number(&info) == Some(class))
            })
    };
    let has_type = |name: &str| types.values().any(|provider| is_type(provider, name));

    let missing = required.iter().filter_map(|entry| match entry.syntax {
        syntax::RESCLASS => {
            number(entry.data).filter(|class| !has_class(*class)).map(describe_class)
        }
        syntax::NAME => wide::decode(entry.data)
            .filter(|name| !has_type(name))
            .map(|name| format!("a resource of type '{name}'")),
        _ => None,
    });
    let missing = missing.collect::<Vec<_>>().join(" and ");

    let ResourceSummary { type_name, group, .. } = resource;
    (!missing.is_empty()).then(|| {
        format!(
            "its type '{type_name}' requires a dependency on {missing}: put that into the group \
             '{group}' and add the dependency"
        )
    })
}

fn is_type(provider: &str, required: &str) -> bool {
    let provider = built_in_types::original_name(provider);
    same(provider, required)
        || (same(required, built_in_types::IP_ADDRESS) && Class::of(provider) == Class::Address)
        || (same(required, built_in_types::NETWORK_NAME) && Class::of(provider).is_name())
}

fn describe_class(class: u32) -> String {
    match class.cast_signed() {
        CLUS_RESCLASS_STORAGE => "a disk (class Storage)".to_owned(),
        CLUS_RESCLASS_NETWORK => "an address (class Network)".to_owned(),
        _ => format!("a resource of class {class:#x}"),
    }
}
