//! Finds the cuts that should have separated two running programs. Unless a lab's nodes are separate
//! machines, a cut separates only the Cluster services.

use wolfden_api::built_in_types::{self, LAB_STAND_IN};
use wolfden_api::names::same;
use wolfden_client::rest;
use wolfden_history::{CutSpan, History, RoleLane};
use wolfden_project::gaps::CutPrograms;
use wolfden_view::ResourceView;
use wolfden_view::lab::LabView;

/// The cut from `since` on that casts the most doubt on a test. `tested_role` has the client's
/// resource, and `since` is in the history's time.
///
/// # Errors
/// The lab does not answer.
pub async fn cut_between_programs(
    lab: &rest::Client,
    tested_role: Option<&str>,
    since: u64,
) -> Result<Option<CutPrograms>, rest::Error> {
    let history = lab.history().await?;
    if history.cuts.iter().all(|cut| cut.to < since) {
        return Ok(None);
    }
    let LabView { switch, services, nodes, .. } = lab.lab().await?;
    if switch.is_some() {
        return Ok(None);
    }
    let nodes: Vec<String> = nodes.into_iter().map(|node| node.name).collect();
    let of_services =
        services.first().and_then(|name| between_services(&history, name, &nodes, since));

    // Without a node to ask, any role may have had a program.
    let resources = lab.resources().await.ok();
    let has_program = |role: &str| {
        let is_program = |resource: &ResourceView| {
            resource.owner_group == role
                && !resource.simulated
                && runs_program(&resource.resource_type)
        };
        resources.as_ref().is_none_or(|all| all.iter().any(is_program))
    };
    let is_on_disk = tested_role.and_then(|name| history.role(name)).is_some_and(has_disk);
    let of_services = of_services.map(|cut| CutPrograms { is_on_disk, ..cut });
    let of_roles = find(&history, has_program, tested_role, since);
    Ok(of_roles.into_iter().chain(of_services).min_by_key(|cut| cut.is_on_disk))
}

/// A cut between any two nodes, since all of them run the service.
fn between_services(
    history: &History,
    service: &str,
    nodes: &[String],
    since: u64,
) -> Option<CutPrograms> {
    let mut pairs = nodes.iter().flat_map(|a| nodes.iter().map(move |b| (a, b)));
    let recent = history.cuts.iter().filter(|cut| cut.to >= since);
    let (a, b) = pairs.find(|(a, b)| recent.clone().any(|cut| separates(cut, a, b)))?;
    let roles = [service.to_owned(), service.to_owned()];
    Some(CutPrograms { roles, nodes: [a.clone(), b.clone()], is_on_disk: false })
}

fn has_disk(role: &RoleLane) -> bool {
    !role.disks.is_empty()
}

/// Whether a resource of this type may run a program that talks to others.
#[must_use]
pub fn runs_program(type_name: &str) -> bool {
    let is_custom = built_in_types::find(type_name).is_none() && !same(type_name, LAB_STAND_IN);
    is_custom || built_in_types::is_generic(type_name)
}

fn find(
    history: &History,
    has_program: impl Fn(&str) -> bool,
    tested_role: Option<&str>,
    since: u64,
) -> Option<CutPrograms> {
    let is_tested_on_disk = tested_role.and_then(|name| history.role(name)).map(has_disk);
    let mut found = None;
    for cut in &history.cuts {
        let mut runs = Vec::new();
        for role in history.roles.iter().filter(|role| !role.is_system && has_program(&role.name)) {
            for span in role.spans.iter().filter(|span| span.state.is_up()) {
                let period = span.from.max(cut.from).max(since)..span.to.min(cut.to);
                runs.extend(span.node.iter().map(|node| (role, node, period.clone())));
            }
        }
        runs.retain(|(.., period)| !period.is_empty());

        for (index, (first, a, period)) in runs.iter().enumerate() {
            for (second, b, other) in &runs[index + 1..] {
                if period.start >= other.end || other.start >= period.end || !separates(cut, a, b) {
                    continue;
                }
                let is_on_disk = is_tested_on_disk.unwrap_or(has_disk(first) && has_disk(second));
                let roles = [first.name.clone(), second.name.clone()];
                found =
                    Some(CutPrograms { roles, nodes: [(*a).clone(), (*b).clone()], is_on_disk });
                if !is_on_disk {
                    return found;
                }
            }
        }
    }
    found
}

fn separates(cut: &CutSpan, a: &String, b: &String) -> bool {
    let has_both = |nodes: &[String]| nodes.contains(a) && nodes.contains(b);
    let is_apart = cut.partitions.len() > 1 && !cut.partitions.iter().any(|side| has_both(side));
    a != b && (is_apart || cut.links.iter().any(|ends| has_both(ends)))
}
