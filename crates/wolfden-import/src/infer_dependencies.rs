//! Guesses missing dependencies from the resource types: a cluster log dump has none, and a
//! registry may store them in an undocumented form.

use wolfden_api::built_in_types::Class;
use wolfden_api::names::same;
use wolfden_config::{Document, Findings, Group, Resource, Treatment};

/// Dependent and provider types, for types that do not simply depend on disks and names.
const TYPE_DEPENDENCIES: [(&str, &str); 3] = [
    ("Virtual Machine", "Virtual Machine Configuration"),
    ("MSMQTriggers", "MSMQ"),
    ("SQL Server Agent", "SQL Server"),
];

/// Infers dependencies, but only if the document has none at all.
pub(super) fn infer_all(document: &mut Document, findings: &mut Findings) {
    if document.resources().any(|(_, resource)| resource.depends_on.is_some()) {
        return;
    }

    let witness = document.quorum.as_ref().and_then(|quorum| quorum.witness.as_deref());
    for group in &mut document.groups {
        let guessed: Vec<Option<String>> = group
            .resources
            .iter()
            .map(|resource| infer_expression(group, resource, witness))
            .collect();
        for (resource, guessed) in group.resources.iter_mut().zip(guessed) {
            if let Some(text) = &guessed {
                let subject = format!("the dependencies of '{}'", resource.name);
                findings.add(
                    Treatment::Guessed,
                    subject,
                    format!("{text}, as is usual for this resource type"),
                );
            }
            resource.depends_on = guessed;
        }
    }
}

/// Guesses a resource's dependencies within its group; `None` if there are none. Addresses and
/// disks need nothing, a network name needs any one address, and other resources need every disk
/// and name unless `TYPE_DEPENDENCIES` lists their type.
fn infer_expression(group: &Group, resource: &Resource, witness: Option<&str>) -> Option<String> {
    // A witness can neither have nor be a provider. The other core resources are independent of
    // each other, except that the cluster's name needs an address.
    let is_witness = |item: &Resource| witness == Some(item.name.as_str());
    let class = Class::of(&resource.type_name);
    if is_witness(resource) || (group.is_core() && class != Class::Name) {
        return None;
    }

    let references_to = |is_provider_type: &dyn Fn(&str) -> bool| -> Vec<String> {
        let others = group.resources.iter().filter(|item| {
            item.name != resource.name && !is_witness(item) && is_provider_type(&item.type_name)
        });
        others.map(|item| format!("[{}]", item.name)).collect()
    };

    let clauses: Vec<String> = if matches!(class, Class::Address | Class::Disk) {
        Vec::new()
    } else if class.is_name() {
        // Addresses of several subnets: one of them is enough.
        let clause = references_to(&|name| Class::of(name) == Class::Address).join(" or ");
        if clause.is_empty() { Vec::new() } else { vec![clause] }
    } else {
        match TYPE_DEPENDENCIES.iter().find(|(dependent, _)| same(dependent, &resource.type_name)) {
            Some((_, provider)) => references_to(&|name| same(name, provider)),
            None => {
                let disks = references_to(&|name| Class::of(name) == Class::Disk);
                let names = references_to(&|name| Class::of(name).is_name());
                [disks, names].concat()
            }
        }
    };

    Some(clauses.iter().map(|clause| format!("({clause})")).collect::<Vec<_>>().join(" and "))
        .filter(|text| !text.is_empty())
}
