//! `cluster group`.

use anyhow::Result;
use wolfden_api::rpc::Kind;
use wolfden_view::GroupView;
use wolfden_view::request::{Locks, NewGroup, Target};

use super::objects;
use crate::args::{Group, GroupChange};
use crate::output;
use crate::session::Session;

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
            session.change(client.online_group(&name, &Target { node, ignore_locked })).await
        }
        GroupChange::Offline { name, ignore_locked } => {
            session.change(client.offline_group(&name, &Locks { ignore_locked })).await
        }
        GroupChange::Move { name, to, node, ignore_locked } => {
            let target = Target { node: node.or(to), ignore_locked };
            session.change(client.move_group(&name, &target)).await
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
            session.report_verdict(&accepted)
        }
    }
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

        if placement.chosen_on_move != placement.chosen
            && let Some(node) = &placement.chosen_on_move
        {
            chosen.push_str(&format!("A manual move would put the group on {node}.\n"));
        }
        // The groups of a lost node are placed one after another, so each affects the next.
        chosen.push_str(
            "To see where it goes if its node fails, run: cluster what-if \"kill NODE\"\n",
        );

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
