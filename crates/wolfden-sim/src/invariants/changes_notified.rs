//! `changes_notified`: the deltas of an update, from which notification ports and resource
//! libraries are served, account for every group and resource that was added or deleted, every new
//! owner and every change of a resource's state.
//!
//! The expectation comes from walking both states in full, not from the structural diff that the
//! engine uses.

use wolfden_api::Guid;
use wolfden_api::object::Object;
use wolfden_engine::state::{ClusterState, Delta, ResourceState};

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

pub(super) fn check(cx: CheckContext<'_>) -> Result<(), Violation> {
    for fact in cx.facts {
        let Fact::Updated { node, update, deltas } = fact else { continue };
        let before = &*update.before;
        let after = &*update.after;
        if let Some(problem) =
            missing_delta(before, after, deltas).or_else(|| wrong_transition(before, after, deltas))
        {
            return Err(Violation::new(
                "changes_notified",
                format!("node {node}, entry {}: {problem}", after.applied),
            ));
        }
    }
    Ok(())
}

fn missing_delta(
    before: &ClusterState,
    after: &ClusterState,
    deltas: &[(Object, Delta)],
) -> Option<String> {
    let mut expected = Vec::new();
    for (present_in, absent_from, delta) in
        [(after, before, Delta::Added), (before, after, Delta::Deleted)]
    {
        let groups = present_in
            .groups
            .keys()
            .filter(|id| !absent_from.groups.contains_key(*id))
            .map(|id| Object::Group(*id));
        let resources =
            present_in.resources.keys().filter(|id| !absent_from.resources.contains_key(*id));
        expected.extend(
            groups.chain(resources.map(|id| Object::Resource(*id))).map(|object| (object, delta)),
        );
    }

    for group in after.groups.values() {
        if before.groups.get(&group.id).is_some_and(|old| old.owner != group.owner) {
            expected.push((Object::Group(group.id), Delta::Owner));
        }
    }

    let (object, delta) = expected.iter().find(|change| !deltas.contains(change))?;
    Some(format!("{delta:?} of {object:?} is not notified"))
}

/// The notified transitions of each resource must lead, without a gap, from its old state to its
/// new one.
fn wrong_transition(
    before: &ClusterState,
    after: &ClusterState,
    deltas: &[(Object, Delta)],
) -> Option<String> {
    let transitions = |id: Guid| {
        deltas.iter().filter_map(move |change| match change {
            (Object::Resource(resource), Delta::ResourceState(from, to)) if *resource == id => {
                Some((*from, *to))
            }
            _ => None,
        })
    };

    after.resources.values().find_map(|resource| {
        let first =
            before.resources.get(&resource.id).map_or(ResourceState::Offline, |old| old.state);
        let last = transitions(resource.id)
            .try_fold(first, |state, (from, to)| (state == from).then_some(to));
        (last != Some(resource.state)).then(|| {
            let name = &resource.config.name;
            let notified = transitions(resource.id).collect::<Vec<_>>();
            format!(
                "'{name}' went from {first:?} to {:?}, but {notified:?} is notified",
                resource.state
            )
        })
    })
}
