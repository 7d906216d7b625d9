//! Dependencies between resources (reference 03.1), and between groups and group sets (03.6).

use std::collections::{BTreeMap, BTreeSet};

use clusreg::VecMap;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Refusal};

use super::Verdict;
use crate::state::model::dependency::check_dependency_graph;
use crate::state::policy::group_start_order::{PROVIDERS, read_id_list};
use crate::state::{ClusterState, Group};

/// The resources of a group depend only on each other, without a cycle and not too deeply.
pub(super) fn resources_form_a_tree(state: &ClusterState, group: &Group) -> Verdict {
    let mut expressions = VecMap::new();
    for resource in state.resources_of(group.id) {
        let expression = &resource.config.dependencies;
        for provider in expression.providers() {
            if provider != resource.id && group.resources.contains(&provider) {
                continue;
            }
            state.check_not_quorum_resource(
                provider,
                win32::ERROR_DEPENDENCY_NOT_ALLOWED,
                "depended on",
            )?;
            let text = format!(
                "'{}' cannot depend on '{}': they must be different resources in the same group.",
                resource.config.name,
                state.resource(provider)?.config.name
            );
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        }
        if !expression.sets().is_empty() {
            expressions.insert(resource.id, expression.clone());
        }
    }

    // The check covers the whole graph, whichever resource it starts from.
    let Some((first, expression)) = expressions.iter().next() else { return Ok(()) };
    check_dependency_graph(*first, expression, &expressions)
}

/// No group or group set waits for itself.
pub(super) fn groups_have_a_start_order(state: &ClusterState) -> Verdict {
    let mut graph = GroupGraph::default();
    for id in &state.dependent_groups {
        graph.providers.insert(*id, state.groups[id].config.providers.clone());
    }
    for (set, _) in state.objects(Kind::GroupSet) {
        let Object::GroupSet(id) = set else { continue };
        graph.providers.insert(id, read_id_list(state, &set.key(), PROVIDERS));
        graph.members.insert(id, state.groups_in(&set));
        if state.is_global(&set.key()) {
            graph.global_sets.push(id);
        }
    }

    let Some(id) = graph.find_cycle() else { return Ok(()) };
    let name =
        state.name_of(&Object::Group(id)).or_else(|_| state.name_of(&Object::GroupSet(id)))?;
    let text = format!(
        "The change would create a cycle: '{name}' would depend on itself. Remove a dependency \
         first."
    );
    Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Dependent", name))
}

/// Which groups and group sets wait for which.
#[derive(Debug, Default)]
pub struct GroupGraph {
    /// The providers that each group or set names.
    pub providers: BTreeMap<Guid, Vec<Guid>>,
    /// The groups of each set.
    pub members: BTreeMap<Guid, Vec<Guid>>,
    pub global_sets: Vec<Guid>,
}

impl GroupGraph {
    /// A group or set that waits for itself, directly or indirectly.
    #[must_use]
    pub fn find_cycle(&self) -> Option<Guid> {
        // A depth-first search that removes each edge as it follows it.
        let mut edges = self.edges();
        let mut on_path = BTreeSet::new();
        while let Some(start) = edges.keys().next().copied() {
            let mut path = vec![start];
            while let Some(current) = path.last().copied() {
                on_path.insert(current);
                match edges.get_mut(&current).and_then(Vec::pop) {
                    Some(next) if on_path.contains(&next) => return Some(next),
                    Some(next) => path.push(next),
                    None => {
                        edges.remove(&current);
                        on_path.remove(&current);
                        path.pop();
                    }
                }
            }
        }
        None
    }

    /// A set also waits for its groups, and they inherit its providers and the global sets.
    fn edges(&self) -> BTreeMap<Guid, Vec<Guid>> {
        let mut edges = self.providers.clone();
        for (set, members) in &self.members {
            let mut inherited = self.providers.get(set).cloned().unwrap_or_default();
            if !self.global_sets.contains(set) {
                inherited.extend(&self.global_sets);
            }
            for member in members {
                edges
                    .entry(*member)
                    .or_default()
                    .extend(inherited.iter().filter(|id| *id != member));
            }
            edges.entry(*set).or_default().extend(members);
        }
        edges
    }
}
