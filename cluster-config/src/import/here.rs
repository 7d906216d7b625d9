//! Which resources of a real cluster can really be hosted here: those with a supported type, parameters that are valid
//! on this machine, and no simulated dependencies.
//!
//! The real cluster's files and disks are unavailable, so a disk, share or program qualifies only if its path belongs
//! to this system, and an address only if it is a loopback address.

use clusreg::VecSet;
use core::net::IpAddr;

use cluster_api::names::{fold, same};

use crate::document::{Group, Resource};
use crate::setting::Setting;

/// What the deciding parameter of a type has to be.
#[derive(Clone, Copy)]
enum Rule {
    /// An address that every computer has.
    Loopback(&'static str),
    /// A path or a command of this system.
    OwnPath(&'static str),
    /// Anything, but it has to be said.
    Given(&'static str),
    /// It has none: what it depends on decides.
    Providers,
}

const RULES: [(&str, Rule); 12] = [
    ("IP Address", Rule::Loopback("Address")),
    ("IPv6 Address", Rule::Loopback("Address")),
    ("Network Name", Rule::Providers),
    ("Distributed Network Name", Rule::Given("Name")),
    ("File Server", Rule::Providers),
    ("File Share", Rule::OwnPath("Path")),
    ("Physical Disk", Rule::OwnPath("DiskPath")),
    ("Storage Pool", Rule::OwnPath("PoolPath")),
    ("File Share Witness", Rule::OwnPath("SharePath")),
    ("Generic Application", Rule::OwnPath("CommandLine")),
    ("Generic Script", Rule::OwnPath("ScriptFilepath")),
    ("Local Quorum", Rule::OwnPath("Path")),
];

/// The names of the resources of a group that can be hosted here.
pub(super) fn hosted(group: &Group) -> VecSet<String> {
    let fit = group.resources.iter().filter(|one| has_parameters(one));
    let mut hosted: VecSet<String> = fit.map(|one| fold(&one.name)).collect();
    // What depends on something that is played is played too, and so on.
    loop {
        let before = hosted.len();
        for one in &group.resources {
            let providers = providers(one);
            let needs_one =
                RULES.iter().any(|(name, rule)| same(name, &one.type_name) && matches!(rule, Rule::Providers));
            if providers.iter().any(|name| !hosted.contains(name)) || (needs_one && providers.is_empty()) {
                hosted.remove(&fold(&one.name));
            }
        }
        if hosted.len() == before {
            return hosted;
        }
    }
}

fn has_parameters(resource: &Resource) -> bool {
    let Some((_, rule)) = RULES.iter().find(|(name, _)| same(name, &resource.type_name)) else { return false };
    let text = |name: &str| {
        let found = resource.parameters.iter().find(|(known, _)| same(known, name));
        match found {
            Some((_, Setting::Text(text))) => text.trim().trim_start_matches(['"', '\'']).to_owned(),
            Some(_) | None => String::new(),
        }
    };
    match rule {
        Rule::Loopback(name) => text(name).parse::<IpAddr>().is_ok_and(|address| address.is_loopback()),
        Rule::OwnPath(name) => {
            let path = text(name);
            !path.is_empty() && !path.contains('\\') && path.get(1..2) != Some(":")
        }
        Rule::Given(name) => !text(name).is_empty(),
        Rule::Providers => true,
    }
}

/// The folded names in brackets.
fn providers(resource: &Resource) -> Vec<String> {
    let text = resource.depends_on.as_deref().unwrap_or_default();
    text.split('[').skip(1).filter_map(|part| part.split_once(']')).map(|(name, _)| fold(name.trim())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resource(name: &str, type_name: &str, parameter: (&str, &str), depends_on: Option<&str>) -> Resource {
        Resource {
            name: name.into(),
            type_name: type_name.into(),
            parameters: [(parameter.0.to_owned(), Setting::Text(parameter.1.into()))].into(),
            depends_on: depends_on.map(str::to_owned),
            ..Resource::default()
        }
    }

    #[test]
    fn what_can_be_had_here_is_hosted_and_what_depends_on_the_rest_is_not() {
        let role = |address: &str, path: &str| {
            let resources = vec![
                resource("Share", "File Share", ("Path", path), Some("[Server]")),
                resource("Server", "File Server", ("", ""), Some("[Name]")),
                resource("Name", "Network Name", ("Name", "FILES"), Some("([IP])")),
                resource("IP", "IP Address", ("Address", address), None),
                resource("SQL", "SQL Server", ("Path", "/x"), None),
            ];
            hosted(&Group { name: "Files".into(), resources, ..Group::default() }).into_iter().collect::<Vec<_>>()
        };
        let folded = |names: &[&str]| names.iter().map(|name| fold(name)).collect::<Vec<_>>();
        assert_eq!(role("127.0.9.1", "disk1/docs"), folded(&["IP", "Name", "Server", "Share"]));
        assert_eq!(role("127.0.9.1", r"E:\docs"), folded(&["IP", "Name", "Server"]));
        assert_eq!(role("10.0.0.5", "disk1/docs"), folded(&[]), "nobody has that address here");
    }

    #[test]
    fn commands_of_windows_are_played() {
        let is_hosted =
            |type_name: &str, name: &str, value: &str| has_parameters(&resource("One", type_name, (name, value), None));
        assert!(is_hosted("Generic Application", "commandline", "\"/opt/my app/run\" --all"));
        assert!(!is_hosted("Generic Application", "CommandLine", r#""C:\Program Files\x.exe""#));
        assert!(!is_hosted("Generic Application", "CommandLine", "c:/x.exe"));
        assert!(!is_hosted("Physical Disk", "DiskSignature", "1"), "its disk is not here");
        assert!(is_hosted("IPv6 Address", "Address", "::1") && !is_hosted("IPv6 Address", "Address", "fd00::1"));
    }
}
