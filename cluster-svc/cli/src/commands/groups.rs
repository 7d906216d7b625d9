//! `cluster group`.

use anyhow::Result;
use wolfden_api::codes::win32::ERROR_HOST_NODE_NOT_GROUP_OWNER;
use wolfden_api::rpc::Kind;
use wolfden_view::request::{Locks, NewGroup, Target};
use wolfden_view::states::{GroupState, ResourceState};
use wolfden_view::{Accepted, GroupView};

use super::objects;
use crate::args::{Group, GroupChange};
use crate::error::state_not_reached;
use crate::output;
use crate::session::{Session, check_online, result_unreadable};

pub(crate) async fn run(session: &Session, verb: Group) -> Result<()> {
    match verb {
        Group::List { node } => list(session, node.as_deref()).await,
        Group::Change(verb) => change(session, verb).await,
        Group::Placement(group) => show_placement(session, &group.name).await,
        Group::Depend(verb) => objects::run_dependency_verb(session, Kind::Group, verb).await,
        Group::Each(verb) => objects::run_common_verb(session, Kind::Group, verb).await,
    }
}

async fn change(session: &Session, verb: GroupChange) -> Result<()> {
    let client = &session.client;
    match verb {
        GroupChange::Create { name, group_type } => {
            session.change(client.create_group(&NewGroup { name, group_type })).await
        }
        GroupChange::Delete { name, force } => {
            session.change(client.delete_group(&name, force)).await
        }
        GroupChange::Online { name, node, ignore_locked } => {
            online(session, &name, &Target { node, ignore_locked }).await
        }
        GroupChange::Offline { name, ignore_locked } => {
            session.change(client.offline_group(&name, &Locks { ignore_locked })).await
        }
        GroupChange::Move { name, to, node, ignore_locked } => {
            move_group(session, &name, &Target { node: node.or(to), ignore_locked }).await
        }
        GroupChange::Cancel(group) => session.change(client.cancel_move(&group.name)).await,
        GroupChange::Owners { name, nodes, clear } => {
            if nodes.is_empty() && !clear {
                return show_owners(session, &name).await;
            }
            let call = client.set_preferred_owners(&name, &nodes);
            if session.json || session.is_legacy {
                return session.change(call).await;
            }

            let accepted = session.send_and_wait(call, session.wait).await?;
            if let Some(group) = &accepted.group {
                objects::print_owners(session, &group.name, &group.preferred_owners)?;
            }
            session.check_settled(&accepted)
        }
    }
}

/// With `--wait`, the group must end up online, and on the node if one is named.
async fn online(session: &Session, name: &str, target: &Target) -> Result<()> {
    let Some(settled) =
        session.change_and_settle(session.client.online_group(name, target)).await?
    else {
        return Ok(());
    };
    if let Some(node) = target_name(session, target).await? {
        check_owner(&settled, &node)?;
    }
    check_online(&with_failures(session, settled).await)
}

/// Adds the errors of a failed group's resources to the reasons why it is not online, if they can
/// be read.
async fn with_failures(session: &Session, mut settled: Accepted) -> Accepted {
    if let Some(group) = settled.group.as_mut().filter(|group| group.state == GroupState::Failed) {
        let resources = session.client.resources().await.unwrap_or_default();
        for resource in resources.iter().filter(|resource| resource.owner_group == group.name) {
            if resource.state == ResourceState::Failed
                && let Some(error) = &resource.last_error
            {
                group.waiting.push(format!("'{}' failed: {error}", resource.name));
            }
        }
    }
    settled
}

async fn move_group(session: &Session, name: &str, target: &Target) -> Result<()> {
    // The move itself reports an unknown name or a failed connection.
    let before = if session.wait.is_some() { session.client.group(name).await.ok() } else { None };
    let Some(settled) = session.change_and_settle(session.client.move_group(name, target)).await?
    else {
        return Ok(());
    };
    let settled = with_failures(session, settled).await;
    check_move(before.as_ref(), &settled, target_name(session, target).await?.as_deref())
}

/// The name of the target node, which may have been given by its id.
async fn target_name(session: &Session, target: &Target) -> Result<Option<String>> {
    match &target.node {
        Some(id) if id.parse::<u32>().is_ok() => {
            Ok(Some(session.client.node(id).await.map_err(|error| result_unreadable(&error))?.name))
        }
        name => Ok(name.clone()),
    }
}

/// Fails unless the group has settled on `node`, or has changed owners if no node is given. A group
/// that was running before the move must be running afterwards.
fn check_move(before: Option<&GroupView>, settled: &Accepted, node: Option<&str>) -> Result<()> {
    let Some(after) = &settled.group else { return Ok(()) };
    match node {
        Some(node) => check_owner(settled, node)?,
        None if before.is_some_and(|before| before.owner_node == after.owner_node) => {
            return Err(not_arrived(after, "another node"));
        }
        None => {}
    }
    match (before.map(|before| before.state), after.state) {
        (_, GroupState::Failed)
        | (Some(GroupState::Online), _)
        | (Some(GroupState::PartialOnline), GroupState::Offline) => check_online(settled),
        _ => Ok(()),
    }
}

fn check_owner(settled: &Accepted, node: &str) -> Result<()> {
    if let Some(group) = &settled.group
        && !wolfden_api::names::same(&group.owner_node, node)
    {
        return Err(not_arrived(group, &format!("'{node}'")));
    }
    Ok(())
}

fn not_arrived(group: &GroupView, destination: &str) -> anyhow::Error {
    let GroupView { name, state, owner_node, .. } = group;
    let message = format!(
        "'{name}' is {state} on '{owner_node}', not on {destination}; see `cluster events` for the \
         cause"
    );
    state_not_reached(ERROR_HOST_NODE_NOT_GROUP_OWNER, message)
}

/// Lists all groups, or those that `node` owns.
async fn list(session: &Session, node: Option<&str>) -> Result<()> {
    let mut groups = session.client.groups().await?;
    groups.retain(|g| node.is_none_or(|n| wolfden_api::names::same(&g.owner_node, n)));
    let state_prefix = session.state_prefix().await?;
    session.print(&groups, || table(&groups, state_prefix))
}

async fn show_owners(session: &Session, name: &str) -> Result<()> {
    let group = session.client.group(name).await?;
    objects::print_owners(session, &group.name, &group.preferred_owners)
}

async fn show_placement(session: &Session, name: &str) -> Result<()> {
    let placement = session.client.placement(name).await?;
    session.print(&placement, || {
        let mut chosen = match &placement.chosen {
            Some(node) => format!(
                "A resource failure can move the group to {node}, subject to the restart policy \
                 and FailoverThreshold.\n"
            ),
            None => "No other node can host the group.\n".to_owned(),
        };

        for (occasion, node) in [
            ("Losing the owner node", &placement.chosen_on_node_loss),
            ("A manual move", &placement.chosen_on_move),
        ] {
            if *node != placement.chosen
                && let Some(node) = node
            {
                chosen.push_str(&format!("{occasion} would put the group on {node}.\n"));
            }
        }

        let rows = placement.candidates.iter().map(|c| [c.node.clone(), c.verdict.clone()]);
        chosen + "\n" + &output::table(&["Node", "Verdict"], rows)
    })
}

/// The columns of Get-ClusterGroup.
pub(crate) fn table(groups: &[GroupView], state_prefix: &str) -> String {
    let row = |g: &GroupView| {
        [g.name.clone(), g.owner_node.clone(), format!("{state_prefix}{}", g.state)]
    };
    output::table(&["Name", "OwnerNode", "State"], groups.iter().map(row))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wolfden_api::codes::win32::ERROR_RESMON_ONLINE_FAILED;

    use super::*;
    use crate::error::CliError;

    fn group((state, owner): (&str, &str)) -> GroupView {
        let view = json!({
            "Name": "Web", "Id": "", "State": state, "OwnerNode": owner, "GroupType": 9999, "PersistentState": 1,
            "PreferredOwners": [], "DependsOn": [], "StatusInformation": "", "Resources": [], "Core": false, "Waiting": [],
        });
        serde_json::from_value(view).expect("these are the members of a group")
    }

    #[test]
    fn waiting_for_a_move_fails_unless_the_group_has_arrived_and_runs() {
        let (elsewhere, not_online) =
            (Some(ERROR_HOST_NODE_NOT_GROUP_OWNER), Some(ERROR_RESMON_ONLINE_FAILED));
        // The state on n1, the named target, where and how the group has settled, and the error.
        for (before, node, after, expected) in [
            ("Online", Some("N2"), ("Online", "n2"), None),
            ("Online", Some("n1"), ("Online", "n1"), None),
            ("Online", Some("n2"), ("Online", "n3"), elsewhere),
            ("Online", None, ("Online", "n3"), None),
            ("Online", None, ("Online", "n1"), elsewhere),
            ("Online", Some("n2"), ("Failed", "n2"), not_online),
            ("Online", Some("n2"), ("PartialOnline", "n2"), not_online),
            ("PartialOnline", Some("n2"), ("PartialOnline", "n2"), None),
            ("PartialOnline", Some("n2"), ("Offline", "n2"), not_online),
            ("Offline", Some("n2"), ("Offline", "n2"), None),
            ("Failed", Some("n2"), ("Failed", "n2"), not_online),
        ] {
            let settled = Accepted { group: Some(group(after)), ..Accepted::done_at(1) };
            let error = check_move(Some(&group((before, "n1"))), &settled, node).err();
            let code = error.map(|error| match error.downcast_ref::<CliError>() {
                Some(CliError::StateNotReached { code, .. }) => *code,
                other => panic!("{other:?}"),
            });
            assert_eq!(code, expected, "{before} on n1, moved to {node:?}, ended {after:?}");
        }
    }
}
