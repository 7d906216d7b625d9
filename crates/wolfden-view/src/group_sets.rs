//! Group sets and affinity rules.

use serde::{Deserialize, Serialize};
use wolfden_api::Guid;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::ClusterState;

/// A group set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SetView {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// Names of its groups.
    pub groups: Vec<String>,
    /// Names of the groups and group sets that it depends on: each of its groups waits for them.
    pub depends_on: Vec<String>,
}

/// An affinity rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RuleView {
    /// Its name.
    pub name: String,
    /// How its groups are placed.
    pub rule_type: RuleTypeView,
    /// Names of its groups.
    pub groups: Vec<String>,
}

/// CLUS_AFFINITY_RULE_TYPE. Unlike the type in a request, a stored type can be `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum RuleTypeView {
    None,
    SameFaultDomain,
    SameNode,
    DifferentFaultDomain,
    DifferentNode,
}

display_as_json!(RuleTypeView);

/// The sorted names of these groups and group sets.
pub(super) fn sorted_names(
    state: &ClusterState,
    objects: impl IntoIterator<Item = Object>,
) -> Vec<String> {
    let mut names: Vec<String> =
        objects.into_iter().filter_map(|object| state.name_of(&object).ok()).collect();
    names.sort_unstable();
    names
}

fn group_names(state: &ClusterState, set: &Object) -> Vec<String> {
    sorted_names(state, state.groups_in(set).into_iter().map(|id: Guid| Object::Group(id)))
}

impl SetView {
    /// One group set.
    #[must_use]
    pub fn new(state: &ClusterState, set: &Object) -> SetView {
        SetView {
            name: state.name_of(set).unwrap_or_default(),
            id: set.id(),
            groups: group_names(state, set),
            depends_on: sorted_names(state, state.providers(set)),
        }
    }

    /// All group sets, by name.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<SetView> {
        let mut views: Vec<SetView> =
            state.objects(Kind::GroupSet).iter().map(|(set, _)| SetView::new(state, set)).collect();
        views.sort_by_cached_key(|view| view.name.clone());
        views
    }
}

impl RuleView {
    /// One affinity rule.
    #[must_use]
    pub fn new(state: &ClusterState, rule: &Object) -> RuleView {
        let rule_type = match state.hive.dword(&rule.key(), "RuleType") {
            Some(1) => RuleTypeView::SameFaultDomain,
            Some(2) => RuleTypeView::SameNode,
            Some(3) => RuleTypeView::DifferentFaultDomain,
            Some(4) => RuleTypeView::DifferentNode,
            _ => RuleTypeView::None,
        };
        let name = state.name_of(rule).unwrap_or_default();
        RuleView { name, rule_type, groups: group_names(state, rule) }
    }

    /// All affinity rules, by name.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<RuleView> {
        state
            .objects(Kind::AffinityRule)
            .iter()
            .map(|(rule, _)| RuleView::new(state, rule))
            .collect()
    }
}
