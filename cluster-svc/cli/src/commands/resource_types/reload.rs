//! `cluster restype reload`, and the warnings that recommend it.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use wolfden_api::shell;
use wolfden_view::LibraryView;
use wolfden_view::admin_command::AdminCommand;

use crate::args::TypeChange;
use crate::error::state_not_reached;
use crate::session::Session;

/// How long the service may take. It moves one group at a time, and waits for each.
const TIMEOUT: Duration = Duration::from_secs(3600);

/// Has the service roll out the new version of a library, and prints its report.
pub(super) async fn reload(session: &Session, change: TypeChange) -> Result<()> {
    let body = session.command_body(AdminCommand::Restype(change));
    let accepted = session.client.clone().with_timeout(TIMEOUT).run_command(&body).await?;

    if session.json {
        session.print(&session.client.library_versions().await?, String::new)?;
    } else {
        session.print_text(&accepted.note.unwrap_or_default())?;
    }
    accepted.failure.map_or(Ok(()), |failure| Err(state_not_reached(failure.code, failure.message)))
}

fn join_node_names<'a>(libraries: impl Iterator<Item = &'a LibraryView>) -> String {
    let nodes: BTreeSet<&str> = libraries.map(|library| library.node.as_str()).collect();
    nodes.into_iter().collect::<Vec<_>>().join(", ")
}

/// Warnings about types whose running library differs between nodes or from the file on disk.
/// `type_name` selects one type. Empty when the versions cannot be fetched.
pub(super) async fn fetch_version_warnings(session: &Session, type_name: Option<&str>) -> String {
    let Ok(versions) = session.client.library_versions().await else { return String::new() };
    version_warnings(&versions.libraries, type_name)
}

/// One warning line for each type that runs in several versions, or in a version that no longer
/// matches the file on disk. Libraries that are not in use are ignored.
fn version_warnings(libraries: &[LibraryView], type_name: Option<&str>) -> String {
    let used = || libraries.iter().filter(|library| library.in_use);
    let type_names: BTreeSet<&str> = used().map(|library| library.resource_type.as_str()).collect();

    let mut text = String::new();
    for name in type_names
        .into_iter()
        .filter(|name| type_name.is_none_or(|type_name| wolfden_api::names::same(type_name, name)))
    {
        let of_type = || used().filter(|library| library.resource_type == name);
        let versions: BTreeSet<(&str, &str)> =
            of_type().map(|library| (library.written.as_str(), library.digest.as_str())).collect();
        let digests: BTreeSet<&str> = versions.iter().map(|(_, digest)| *digest).collect();
        let problem = if digests.len() > 1 {
            "nodes run different versions of its library"
        } else if of_type().any(|library| library.newest == Some(false)) {
            "its library was rebuilt, but the old version is still running"
        } else {
            continue;
        };

        let locations = versions.iter().map(|(written, digest)| {
            let with_version = of_type().filter(|library| {
                (library.written.as_str(), library.digest.as_str()) == (written, digest)
            });
            format!("{}: version dated {written}", join_node_names(with_version))
        });
        let locations = locations.collect::<Vec<_>>().join(", ");
        text.push_str(&format!(
            "Warning: {name}: {problem} ({locations}). Run `cluster restype reload {}` to \
             load the newest version.\n",
            shell::quote(name)
        ));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A digest, and whether it is the newest.
    type Version<'a> = (&'a str, Option<bool>);

    fn library_view(node: &str, digest: &str, in_use: bool, newest: Option<bool>) -> LibraryView {
        let written = format!("time of {digest}");
        let (resource, resource_type) = (format!("R on {node}"), "Mail Box".to_owned());
        LibraryView {
            node: node.into(),
            resource,
            resource_type,
            in_use,
            written,
            digest: digest.into(),
            newest,
        }
    }

    #[test]
    fn warns_only_about_mixed_or_outdated_running_versions() {
        let (old, new) = (("1", Some(false)), ("2", Some(true)));
        let check = |nodes: &[(&str, Version<'_>, bool)], expected: &[&str]| {
            let libraries: Vec<_> = nodes
                .iter()
                .map(|(node, (d, newest), used)| library_view(node, d, *used, *newest))
                .collect();
            let text = version_warnings(&libraries, None);
            assert_eq!(text.is_empty(), expected.is_empty(), "{text}");
            expected
                .iter()
                .for_each(|fragment| assert!(text.contains(fragment), "{fragment}: {text}"));
        };
        check(&[("n1", new, true), ("n2", new, true), ("n3", old, false)], &[]);
        check(
            &[("n1", old, true), ("n2", new, true)],
            &["different versions", "n1: version dated time of 1", "n2: version dated"],
        );
        check(
            &[("n1", old, true), ("n2", old, true)],
            &["was rebuilt", "n1, n2: version dated time of 1", "reload \"Mail Box\""],
        );
        check(&[("n1", ("1", None), true)], &[]);
        assert_eq!(
            version_warnings(&[library_view("n1", "1", true, Some(false))], Some("Other")),
            ""
        );
    }
}
