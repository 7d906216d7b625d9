//! Guesses missing dependencies from the resource types: a cluster log dump has none, and a registry may store them in
//! an undocumented form.

use cluster_api::names::same;

use crate::document::{Document, Group, Resource};
use crate::findings::{Findings, Mark};

const ADDRESSES: [&str; 3] = ["IP Address", "IPv6 Address", "IPv6 Tunnel Address"];
const NAMES: [&str; 2] = ["Network Name", "Distributed Network Name"];
const DISKS: [&str; 1] = ["Physical Disk"];
/// Types that depend on another one of their group, beside disks and names.
const PAIRS: [(&str, &str); 2] = [("Virtual Machine", "Virtual Machine Configuration"), ("MSMQTriggers", "MSMQ")];

/// Fills them in where no resource of the whole document depends on anything.
pub(super) fn dependencies(document: &mut Document, findings: &mut Findings) {
    if document.resources().any(|(_, resource)| resource.depends_on.is_some()) {
        return;
    }
    for group in &mut document.groups {
        let guessed: Vec<Option<String>> = group.resources.iter().map(|resource| guess(group, resource)).collect();
        for (resource, guessed) in group.resources.iter_mut().zip(guessed) {
            if let Some(text) = &guessed {
                let what = format!("what '{}' depends on", resource.name);
                findings.add(Mark::Guessed, what, format!("{text}, as resources of its type usually do"));
            }
            resource.depends_on = guessed;
        }
    }
}

fn guess(group: &Group, resource: &Resource) -> Option<String> {
    let is = |one: &Resource, types: &[&str]| types.iter().any(|known| same(known, &one.type_name));
    let of = |types: &[&str]| -> Vec<String> {
        let others = group.resources.iter().filter(|one| one.name != resource.name && is(one, types));
        others.map(|one| format!("[{}]", one.name)).collect()
    };
    let sets: Vec<String> = match () {
        () if is(resource, &ADDRESSES) || is(resource, &DISKS) => Vec::new(),
        // Addresses of several subnets: one of them is enough.
        () if is(resource, &NAMES) => {
            Some(of(&ADDRESSES).join(" or ")).filter(|all| !all.is_empty()).into_iter().collect()
        }
        () => match PAIRS.iter().find(|(dependent, _)| same(dependent, &resource.type_name)) {
            Some((_, provider)) => of(&[*provider]),
            None => of(&DISKS).into_iter().chain(of(&NAMES)).collect(),
        },
    };
    Some(sets.iter().map(|set| format!("({set})")).collect::<Vec<_>>().join(" and ")).filter(|text| !text.is_empty())
}
