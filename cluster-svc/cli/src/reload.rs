//! `cluster restype reload`: rolls out a rebuilt resource library, one node at a time.
//!
//! 1. Every node loads the new version for resources that do not run there. A load failure is detected before anything
//!    is interrupted.
//! 2. Node by node, groups that run in an old version move elsewhere. Their resources come online there in the new
//!    version, so each group is interrupted once. Where no other node can host a group, its resources are restarted.
//! 3. Anything still on the old version moves over as in step 1.

use clusreg::VecSet;
use cluster_doors::api::libraries::{LibraryView, VersionsView};
use cluster_view::{GroupView, NodeView, ResourceView, TypeView};
use reqwest::Method;
use serde_json::json;

use super::client::Ask;
use super::session::{IO_PENDING, Session};
use super::trouble::Trouble;

/// How long each step waits for a group or resource to come to rest when nothing is said, in seconds.
const WAIT_S: u32 = 300;

/// ERROR_RESOURCE_FAILED.
const FAILED: u32 = 5038;

pub(super) async fn reload(session: &Session, name: &str) -> Result<(), Trouble> {
    let kind: TypeView = session.read(&session.get(&["resource-types", name]).await?)?;
    let before = load(session, &kind.name).await?;
    let unwilling = nodes_of(before.libraries.iter().filter(|one| !one.in_use && one.newest == Some(false)));
    if !unwilling.is_empty() {
        let message = format!(
            "{} does not load on {unwilling}, and nothing was interrupted. `cluster log` says why, at the lines with [RHS]",
            kind.dll_name
        );
        return Err(Trouble::Unreached { code: FAILED, message });
    }
    let nodes: Vec<NodeView> = session.read(&session.get(&["nodes"]).await?)?;
    let up: Vec<String> = nodes.into_iter().filter(|node| node.state != "Down").map(|node| node.name).collect();
    if let Some(silent) = before.silent.iter().find(|silent| up.contains(silent)) {
        let message =
            format!("{silent} did not report which version it has loaded, and nothing was interrupted; try again");
        return Err(Trouble::Unreached { code: IO_PENDING, message });
    }
    for node in &up {
        let said = renew_node(session, &kind.name, node).await?;
        if !session.json {
            session.say(&format!("{node}: {said}"))?;
        }
    }
    let after = load(session, &kind.name).await?;
    let behind = nodes_of(after.libraries.iter().filter(|one| one.newest == Some(false)));
    if !behind.is_empty() {
        let message = format!("{behind} still has an old version of {}; `cluster log` says why", kind.dll_name);
        return Err(Trouble::Unreached { code: FAILED, message });
    }
    session.print(&serde_json::to_value(&after).unwrap_or_default(), || {
        Ok(match after.libraries.iter().map(|one| &one.written).max() {
            Some(written) => format!("Every node has the version of {written}.\n"),
            None => format!("No resource of '{}' has a library loaded; it is loaded when one is opened.\n", kind.name),
        })
    })
}

async fn load(session: &Session, kind: &str) -> Result<VersionsView, Trouble> {
    let answer = session.client.ask(Ask::new(Method::POST, ["resource-types", kind, "reload"])).await?;
    session.read(&answer)
}

fn nodes_of<'a>(all: impl Iterator<Item = &'a LibraryView>) -> String {
    let nodes: VecSet<&str> = all.map(|one| one.node.as_str()).collect();
    nodes.into_iter().collect::<Vec<_>>().join(", ")
}

/// Sees to it that nothing on the node runs in an old version of the library. Says what was done for that.
async fn renew_node(session: &Session, kind: &str, node: &str) -> Result<String, Trouble> {
    let versions: VersionsView = session.read(&session.get(&["dll", "versions"]).await?)?;
    let is_old =
        |one: &&LibraryView| one.node == node && one.resource_type == kind && one.in_use && one.newest != Some(true);
    let old: VecSet<&String> = versions.libraries.iter().filter(is_old).map(|one| &one.resource).collect();
    let resources: Vec<ResourceView> = session.read(&session.get(&["resources"]).await?)?;
    let groups: VecSet<&String> =
        resources.iter().filter(|one| old.contains(&one.name)).map(|one| &one.owner_group).collect();
    let mut done = Vec::new();
    for group in groups {
        let ask = Ask::new(Method::POST, ["groups", group, "move"]).json(json!({}));
        let word = match session.settled(ask, Some(WAIT_S)).await {
            Ok(_) => {
                let now: GroupView = session.read(&session.get(&["groups", group]).await?)?;
                format!("'{group}' moved to {}", now.owner_node)
            }
            // Nothing has changed: no other node can have it.
            Err(Trouble::Refused(refusal)) => {
                let mine = resources.iter().filter(|one| one.owner_group == *group);
                restart(session, &mine.collect::<Vec<_>>(), &old).await?;
                format!("'{group}' restarted in place ({})", refusal.message.trim_end_matches('.'))
            }
            Err(trouble) => return Err(trouble),
        };
        is_as_before(session, group, &resources).await?;
        done.push(word);
    }
    Ok(if done.is_empty() { "nothing ran in an old version".to_owned() } else { done.join("; ") })
}

/// Offline, with all that depends on them, and everything of the group that ran online again.
async fn restart(session: &Session, group: &[&ResourceView], old: &VecSet<&String>) -> Result<(), Trouble> {
    for one in group.iter().filter(|one| old.contains(&one.name)) {
        let ask = Ask::new(Method::POST, ["resources", &one.name, "offline"]);
        session.settled(ask, Some(WAIT_S)).await?;
    }
    for one in group.iter().filter(|one| one.state == "Online") {
        let ask = Ask::new(Method::POST, ["resources", &one.name, "online"]);
        session.settled(ask, Some(WAIT_S)).await?;
    }
    Ok(())
}

/// What was online before is so again. Otherwise the new version is no good, and the other nodes are spared.
async fn is_as_before(session: &Session, group: &str, before: &[ResourceView]) -> Result<(), Trouble> {
    let now: Vec<ResourceView> = session.read(&session.get(&["resources"]).await?)?;
    let was_online = |one: &&ResourceView| before.iter().any(|b| b.id == one.id && b.state == "Online");
    let lost = now.iter().filter(|one| one.owner_group == group).filter(was_online).find(|one| one.state != "Online");
    let Some(lost) = lost else { return Ok(()) };
    let why = lost.last_error.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
    let message = format!(
        "'{}' is {} on {} with the new version of its library{why}. The other groups were left alone",
        lost.name, lost.state, lost.owner_node
    );
    Err(Trouble::Unreached { code: FAILED, message })
}

/// What people should know who look at types: where something runs in another version of its library than elsewhere, or than the one
/// that lies there now. Of one type, or of all. Nothing when the cluster does not tell.
pub(super) async fn hints(session: &Session, kind: Option<&str>) -> String {
    let Ok(answer) = session.get(&["dll", "versions"]).await else { return String::new() };
    let Ok(versions) = session.read::<VersionsView>(&answer) else { return String::new() };
    warnings(&versions.libraries, kind)
}

fn warnings(libraries: &[LibraryView], kind: Option<&str>) -> String {
    let used = || libraries.iter().filter(|one| one.in_use);
    let kinds: VecSet<&str> = used().map(|one| one.resource_type.as_str()).collect();
    let mut text = String::new();
    for name in kinds.into_iter().filter(|name| kind.is_none_or(|kind| cluster_api::names::same(kind, name))) {
        let of_kind = || used().filter(|one| one.resource_type == name);
        let versions: VecSet<(&str, &str)> = of_kind().map(|one| (one.written.as_str(), one.digest.as_str())).collect();
        let digests: VecSet<&str> = versions.iter().map(|(_, digest)| *digest).collect();
        let what = match () {
            () if digests.len() > 1 => "nodes run different versions of its library",
            () if of_kind().any(|one| one.newest == Some(false)) => {
                "its library was rebuilt, but the old version is still running"
            }
            () => continue,
        };
        let places = versions.iter().map(|(written, digest)| {
            let there = of_kind().filter(|one| (one.written.as_str(), one.digest.as_str()) == (written, digest));
            format!("{} that of {written}", nodes_of(there))
        });
        let places = places.collect::<Vec<_>>().join(", ");
        text.push_str(&format!(
            "Warning: {name}: {what} ({places}). `cluster restype reload \"{name}\"` loads the newest.\n"
        ));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A digest, and whether it is the newest.
    type Version<'a> = (&'a str, Option<bool>);

    fn library(node: &str, digest: &str, in_use: bool, newest: Option<bool>) -> LibraryView {
        let written = format!("time of {digest}");
        let (resource, resource_type) = (format!("R on {node}"), "Mail Box".to_owned());
        LibraryView { node: node.into(), resource, resource_type, in_use, written, digest: digest.into(), newest }
    }

    #[test]
    fn only_what_runs_in_different_versions_or_an_old_one_is_worth_a_warning() {
        let (old, new) = (("1", Some(false)), ("2", Some(true)));
        let check = |nodes: &[(&str, Version<'_>, bool)], expected: &[&str]| {
            let all: Vec<_> = nodes.iter().map(|(node, (d, newest), used)| library(node, d, *used, *newest)).collect();
            let text = warnings(&all, None);
            assert_eq!(text.is_empty(), expected.is_empty(), "{text}");
            expected.iter().for_each(|words| assert!(text.contains(words), "{words}: {text}"));
        };
        check(&[("n1", new, true), ("n2", new, true), ("n3", old, false)], &[]);
        check(&[("n1", old, true), ("n2", new, true)], &["different versions", "n1 that of time of 1", "n2 that of"]);
        check(
            &[("n1", old, true), ("n2", old, true)],
            &["was rebuilt", "n1, n2 that of time of 1", "reload \"Mail Box\""],
        );
        check(&[("n1", ("1", None), true)], &[]);
        assert_eq!(warnings(&[library("n1", "1", true, Some(false))], Some("Other")), "");
    }
}
