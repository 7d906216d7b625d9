//! Adds to a document what it implies about the cluster that it is applied to.

use wolfden_api::built_in_types;
use wolfden_api::names::same;
use wolfden_engine::state::ClusterState;

use crate::SIMULATED;
use crate::document::{Document, ResourceType, setting};

/// Lists the built-in types that the document needs, as a new cluster has them. An exact document
/// needs all that are registered by default. Types that must not be registered are removed from the
/// list.
pub(super) fn add_built_in_types(document: &mut Document, state: &ClusterState, exact: bool) {
    for built_in in built_in_types::ALL {
        let default = ResourceType::from(built_in);
        let is_missing = state.find_type(built_in.name).is_err();
        let is_used = document.resources().any(|(_, item)| same(&item.type_name, built_in.name));
        match document.resource_types.iter_mut().find(|item| same(&item.name, built_in.name)) {
            None if (exact && !built_in.is_optional()) || (is_missing && is_used) => {
                // The cluster may have a library of its own for this type.
                let library = if is_missing { default.library.clone() } else { String::new() };
                document.resource_types.push(ResourceType { library, ..default });
            }
            // An export names the library, and then lists every property.
            Some(item)
                if (exact || is_missing) && ["", SIMULATED].contains(&item.library.as_str()) =>
            {
                if is_missing && item.library.is_empty() {
                    item.library = default.library;
                }
                item.display_name = item.display_name.take().or(default.display_name);
                for (name, value) in default.properties {
                    if setting(&item.properties, &name).is_none() {
                        item.properties.insert(name, value);
                    }
                }
            }
            None | Some(_) => {}
        }
    }
    document.resource_types.retain(|item| item.registered != Some(false));
}
