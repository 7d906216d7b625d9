//! The features that each version of Windows has. The sources are in
//! docs/reference/windows-versions.md. Common properties have their own table of versions.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Refusal, WindowsVersion, built_in_types};

use super::Verdict;
use crate::state::ClusterState;

/// Something that not every version of Windows has.
#[derive(Clone, Copy, Debug)]
pub enum Feature<'a> {
    GroupSets,
    GroupDependencies,
    AffinityRules,
    /// Resources of the type with this name.
    Resources(&'a str),
}

impl Feature<'_> {
    /// The first emulated version that has the feature.
    #[must_use]
    pub fn since(self) -> WindowsVersion {
        match self {
            Feature::GroupSets | Feature::GroupDependencies => WindowsVersion::Server2016,
            Feature::AffinityRules => WindowsVersion::Server2022,
            Feature::Resources(type_name) => built_in_types::find(type_name)
                .map_or(WindowsVersion::Server2012R2, |built_in| built_in.since),
        }
    }
}

pub(super) fn version_has_object(state: &ClusterState, object: &Object) -> Verdict {
    let feature = match object {
        Object::GroupSet(_) => Feature::GroupSets,
        Object::AffinityRule(_) => Feature::AffinityRules,
        Object::Group(id) if state.dependent_groups.contains(id) => Feature::GroupDependencies,
        Object::Resource(id) => Feature::Resources(&state.resources[id].config.type_name),
        Object::Cluster
        | Object::Node(_)
        | Object::Group(_)
        | Object::ResourceType(_)
        | Object::Network(_)
        | Object::NetInterface(_) => return Ok(()),
    };
    let version = state.config.windows;
    let first = feature.since();
    if version >= first {
        return Ok(());
    }

    let (label, code) = match feature {
        Feature::GroupSets => ("group sets".to_owned(), win32::ERROR_NOT_SUPPORTED),
        Feature::GroupDependencies => ("group dependencies".to_owned(), win32::ERROR_NOT_SUPPORTED),
        Feature::AffinityRules => ("affinity rules".to_owned(), win32::ERROR_NOT_SUPPORTED),
        Feature::Resources(type_name) => {
            (format!("{type_name} resources"), win32::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND)
        }
    };
    let text = format!(
        "{version} has no {label}. To use this feature, form a cluster of {first} or later."
    );
    Err(Refusal::new(code, text))
}
