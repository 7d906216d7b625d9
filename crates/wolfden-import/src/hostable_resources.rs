//! Which resources of a real cluster can really be hosted here: those with a supported type,
//! parameters that are valid on this machine, and no simulated dependencies.
//!
//! The real cluster's files and disks are unavailable, so a disk, share or program qualifies only
//! if its path belongs to this system, and an address only if it is a loopback address.

use std::collections::BTreeSet;

use core::net::IpAddr;
use wolfden_api::built_in_types::{self, Class};
use wolfden_config::{Group, Resource, Setting};

use wolfden_api::names::{fold, same};

/// The condition under which a resource of a type can be hosted, with the parameter that it applies
/// to.
#[derive(Clone, Copy)]
enum HostingRule {
    /// The parameter is a loopback address.
    Loopback(&'static str),
    /// The parameter is a path or command that is not in Windows form.
    LocalPath(&'static str),
    /// `Name` or `DnsName` is set.
    Named,
    /// No parameter matters, but the resource must have hostable providers.
    Providers,
}

impl HostingRule {
    /// `None` for a type whose imported resources are always simulated.
    fn of(type_name: &str) -> Option<HostingRule> {
        let built_in = built_in_types::find(type_name)?;
        if built_in.class == Class::Name || built_in.name == built_in_types::FILE_SERVER {
            Some(HostingRule::Providers)
        } else if built_in.class == Class::DistributedName {
            Some(HostingRule::Named)
        } else if built_in.class == Class::Address {
            built_in.target_property.map(HostingRule::Loopback)
        } else {
            built_in.target_property.map(HostingRule::LocalPath)
        }
    }
}

/// The folded names of the resources of a group that can be hosted on this machine.
pub(super) fn hostable_resources(group: &Group) -> BTreeSet<String> {
    let candidates = group.resources.iter().filter(|resource| has_valid_parameters(resource));
    let mut hostable: BTreeSet<String> = candidates.map(|resource| fold(&resource.name)).collect();

    // Whatever depends on a simulated resource is simulated too; repeat until nothing changes.
    loop {
        let before = hostable.len();
        for resource in &group.resources {
            let providers = provider_names(resource);
            let needs_provider =
                matches!(HostingRule::of(&resource.type_name), Some(HostingRule::Providers));
            if providers.iter().any(|name| !hostable.contains(name))
                || (needs_provider && providers.is_empty())
            {
                hostable.remove(&fold(&resource.name));
            }
        }
        if hostable.len() == before {
            return hostable;
        }
    }
}

fn has_valid_parameters(resource: &Resource) -> bool {
    let Some(rule) = HostingRule::of(&resource.type_name) else {
        return false;
    };
    let text = |name: &str| {
        let found = resource.parameters.iter().find(|(key, _)| same(key, name));
        match found {
            Some((_, Setting::Text(text))) => {
                text.trim().trim_start_matches(['"', '\'']).to_owned()
            }
            Some(_) | None => String::new(),
        }
    };

    match rule {
        HostingRule::Loopback(name) => {
            text(name).parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
        }
        HostingRule::LocalPath(name) => {
            let path = text(name);
            !path.is_empty() && !path.contains('\\') && path.get(1..2) != Some(":")
        }
        HostingRule::Providers if resource.class() != Class::Name => true,
        HostingRule::Named | HostingRule::Providers => {
            !text("Name").is_empty() || !text("DnsName").is_empty()
        }
    }
}

/// The folded names of the providers in a resource's dependency expression.
fn provider_names(resource: &Resource) -> Vec<String> {
    let text = resource.depends_on.as_deref().unwrap_or_default();
    text.split('[')
        .skip(1)
        .filter_map(|part| part.split_once(']'))
        .map(|(name, _)| fold(name.trim()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resource(
        name: &str,
        type_name: &str,
        parameter: (&str, &str),
        depends_on: Option<&str>,
    ) -> Resource {
        Resource {
            name: name.into(),
            type_name: type_name.into(),
            parameters: [(parameter.0.to_owned(), Setting::Text(parameter.1.into()))].into(),
            depends_on: depends_on.map(str::to_owned),
            ..Resource::default()
        }
    }

    #[test]
    fn resource_is_hostable_only_if_its_providers_are() {
        let role = |address: &str, path: &str| {
            let resources = vec![
                resource("Share", "File Share", ("Path", path), Some("[Server]")),
                resource("Server", "File Server", ("", ""), Some("[Name]")),
                resource("Name", "Network Name", ("Name", "FILES"), Some("([IP])")),
                resource("IP", "IP Address", ("Address", address), None),
                resource("SQL", "SQL Server", ("Path", "/x"), None),
            ];
            hostable_resources(&Group { name: "Files".into(), resources, ..Group::default() })
                .into_iter()
                .collect::<Vec<_>>()
        };
        let folded = |names: &[&str]| names.iter().map(|name| fold(name)).collect::<Vec<_>>();
        assert_eq!(role("127.0.9.1", "disk1/docs"), folded(&["IP", "Name", "Server", "Share"]));
        assert_eq!(role("127.0.9.1", r"E:\docs"), folded(&["IP", "Name", "Server"]));
        assert_eq!(role("10.0.0.5", "disk1/docs"), folded(&[]), "not a loopback address");
    }

    #[test]
    fn windows_paths_and_remote_addresses_are_not_hostable() {
        let is_hosted = |type_name: &str, name: &str, value: &str| {
            has_valid_parameters(&resource("One", type_name, (name, value), None))
        };
        assert!(is_hosted("Generic Application", "commandline", "\"/opt/my app/run\" --all"));
        assert!(!is_hosted("Generic Application", "CommandLine", r#""C:\Program Files\x.exe""#));
        assert!(!is_hosted("Generic Application", "CommandLine", "c:/x.exe"));
        assert!(!is_hosted("Physical Disk", "DiskSignature", "1"), "its disk is not here");
        assert!(
            is_hosted("IPv6 Address", "Address", "::1")
                && !is_hosted("IPv6 Address", "Address", "fd00::1")
        );
    }
}
