//! What really ran, from the lab's history. The lab knows which nodes it has killed, and every node
//! reports its own calls, so the history shows what no node's state does.

use anyhow::{Result, bail};
use wolfden_api::Millis;
use wolfden_history::{RoleSpan, RoleStatus};
use wolfden_project::gaps::CutPrograms;
use wolfden_sim::scenario::Mismatch;

use super::ScenarioCluster;
use super::cluster_status::ClusterObjects;

/// A resource that has been online on several nodes at once.
struct RanTwice {
    resource: String,
    nodes: Vec<String>,
    length: Millis,
}

impl ScenarioCluster {
    /// Checks that the owner of a group or a resource runs what the cluster shows as online.
    pub(super) async fn check_really_online(
        &self,
        objects: &ClusterObjects,
        name: &str,
    ) -> Result<()> {
        let is_group = objects.groups.iter().any(|group| group.name == name);
        let mut members = objects
            .resources
            .iter()
            .filter(|view| if is_group { view.owner_group == name } else { view.name == name });
        let mut resources = members
            .clone()
            .filter(|view| view.state == wolfden_view::states::ResourceState::Online)
            .peekable();
        let Some(first) = members.next() else { return Ok(()) };

        let owner = &first.owner_node;
        let lanes = self.client.lab()?.resource_lanes(&first.owner_group).await?;
        let is_there = |span: &RoleSpan| {
            let is_online = span.state.is_up() && span.state != RoleStatus::Stopping;
            is_online && span.node.iter().chain(&span.also_on).any(|node| node == owner)
        };
        // Groups and resources are read separately, so the group may have stopped in between.
        let is_running = resources.peek().is_some()
            && resources.all(|view| {
                lanes
                    .iter()
                    .any(|lane| lane.name == view.name && lane.spans.last().is_some_and(is_there))
            });
        if !is_running || self.client.find_node(owner).await?.is_none() {
            bail!(Mismatch::NotRunning { name: name.to_owned(), owner: owner.clone() });
        }
        Ok(())
    }

    /// The longest time for which a resource of this role, or of any, has run on several nodes.
    pub(super) async fn split_brain_length(&self, role: Option<&str>) -> Result<Option<Millis>> {
        Ok(self.find_ran_twice(role, |_, _| true).await?.map(|found| found.length))
    }

    /// Only a forced quorum excuses a resource that has run on several nodes.
    pub(super) async fn check_single_hosts(&self) -> Result<()> {
        if !self.is_forced
            && let Some(RanTwice { resource, nodes, .. }) =
                self.find_ran_twice(None, is_certain).await?
        {
            bail!(
                "the invariant one_host was violated: '{resource}' ran on {}",
                nodes.join(" and ")
            );
        }
        Ok(())
    }

    /// See [`wolfden_lab::cut_between_programs`]. `resource` is the one that the client tests.
    pub(super) async fn find_cut_programs(
        &self,
        resource: Option<&str>,
    ) -> Result<Option<CutPrograms>> {
        let lab = self.client.lab()?;
        let mut role = None;
        if let Some(name) = resource {
            role = lab.resource(name).await.ok().map(|view| view.owner_group);
        }
        Ok(wolfden_lab::cut_between_programs(lab, role.as_deref(), 0).await?)
    }

    /// `counts` gets a span in which a resource has several hosts, and the spans before it.
    async fn find_ran_twice(
        &self,
        role: Option<&str>,
        counts: fn(&RoleSpan, &[RoleSpan]) -> bool,
    ) -> Result<Option<RanTwice>> {
        let lab = self.client.lab()?;
        let mut roles = lab.history().await?.roles;
        roles.retain(|lane| role.map_or(!lane.is_system, |name| lane.name == name));

        let mut found = Vec::new();
        for role in roles {
            for lane in lab.resource_lanes(&role.name).await? {
                let spans = lane.spans.iter().enumerate().filter_map(|(index, span)| {
                    (!span.also_on.is_empty() && counts(span, &lane.spans[..index])).then_some(span)
                });
                let Some(first) = spans.clone().next() else { continue };
                let nodes = first.node.iter().chain(&first.also_on).cloned().collect();
                let length = Millis(spans.map(|span| span.to - span.from).sum());
                found.push(RanTwice { resource: lane.name, nodes, length });
            }
        }
        Ok(found.into_iter().max_by_key(|item| item.length))
    }
}

/// Whether a resource has certainly run on several nodes during `span`. It may not have if its former
/// host was already stopping it: a node reports what its watchdog has killed only after it has searched
/// for all descendants, and on a busy computer the next host has started the resource by then.
fn is_certain(span: &RoleSpan, earlier: &[RoleSpan]) -> bool {
    let alone = earlier.iter().rfind(|span| span.also_on.is_empty());
    let stopping = alone.filter(|span| span.state == RoleStatus::Stopping);
    stopping.is_none_or(|stopping| stopping.node.as_slice() != span.also_on)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_report_of_a_stop_is_no_second_host() {
        let span = |state, node: &str, also_on: &[&str]| RoleSpan {
            from: 0,
            to: 1,
            state,
            node: Some(node.to_owned()),
            also_on: also_on.iter().map(|node| (*node).to_owned()).collect(),
        };
        let both = span(RoleStatus::Online, "n2", &["n3"]);
        assert!(!is_certain(&both, &[span(RoleStatus::Stopping, "n3", &[])]));
        assert!(is_certain(&both, &[span(RoleStatus::Online, "n3", &[])]));
        assert!(is_certain(&both, &[span(RoleStatus::Stopping, "n1", &[])]));
    }
}
