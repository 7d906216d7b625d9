//! `/groups`, `/group-sets` and `/affinity-rules`: groups, and what binds groups to each other.

use cluster_api::rpc::Kind;
use cluster_engine::Refusal;
use cluster_engine::state::{ClusterState, Command, Object, Providers};
use serde::Deserialize;

use super::change::{AcceptedAnswer, Plan};
use super::extract::{Asked, At, Body, Nothing, check_wait};
use super::objects::changed;
use super::refused::Answered;
use super::row::{By, Method, Row, change, row, see, see_all};
use super::views::{Changed, GroupView, PlacementView, RuleView, SetView};
use super::{Api, names};
use crate::requests::orders::new_id;

/// GroupType of an ordinary group.
const ORDINARY: u32 = 9999;

/// A new group.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct NewGroup {
    /// Its name.
    name: String,
    /// The group type number; defaults to 9999.
    group_type: Option<u32>,
}

/// A new group set.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct NewSet {
    /// Its name.
    name: String,
}

/// A new affinity rule.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct NewRule {
    /// Its name.
    name: String,
    /// How its groups are placed.
    rule_type: RuleType,
}

/// `-RuleType` of New-ClusterAffinityRule.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
pub(super) enum RuleType {
    /// On nodes of one fault domain.
    SameFaultDomain = 1,
    /// On one node.
    SameNode = 2,
    /// On nodes of different fault domains.
    DifferentFaultDomain = 3,
    /// On different nodes.
    DifferentNode = 4,
}

/// Where to.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub(super) struct Target {
    /// The node; automatic if omitted.
    node: Option<String>,
    /// Proceed even if a library locks a resource.
    ignore_locked: bool,
}

/// How to change the state of an object.
#[derive(Debug, Default, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub(super) struct Locks {
    /// Proceed even if a library locks a resource.
    pub(super) ignore_locked: bool,
}

/// An object's dependencies.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub(super) struct Dependencies {
    /// `[IP] and ([A] or [B])`, with names or ids; empty for none.
    pub(super) expression: String,
}

/// A command that is refused while a resource is locked, unless the lock is ignored.
pub(super) fn unless_locked(ignored: bool, command: Command) -> Command {
    if ignored { Command::Regardless { command: Box::new(command) } } else { command }
}

/// The query of a deletion.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Deletion {
    #[serde(default)]
    force: bool,
    wait: Option<u32>,
}

pub(super) fn rows() -> Vec<Row> {
    let mut rows = vec![
        see_all("/groups", "All groups", GroupView::all),
        see("/groups/{group}", "One group", |sight, [name]| {
            names::group(sight.state, name).map(|group| GroupView::of(sight, group))
        }),
        see("/groups/{group}/placement", "Where a failover would put the group, and why", |sight, [name]| {
            names::group(sight.state, name).map(|group| PlacementView::of(sight.state, group))
        }),
        change(Method::Post, "/groups", "Creates a group", |_, [], body: NewGroup| {
            let id = new_id();
            let group_type = body.group_type.unwrap_or(ORDINARY);
            let command = Command::CreateGroup { id, name: body.name, group_type };
            Ok(Plan::of(command, Changed::Group(id)).creates(id))
        }),
        row(Method::Delete, "/groups/{group}", "Deletes a group; with force its resources too", By::TruthAlone, delete)
            .asks(&["force"]),
        change(Method::Post, "/groups/{group}/online", "Brings a group online", |state, [name], body: Target| {
            let (group, node) = (names::group(state, name)?.id, target(state, &body)?);
            let command = unless_locked(body.ignore_locked, Command::OnlineGroup { group, node });
            Ok(Plan::of(command, Changed::Group(group)))
        }),
        change(Method::Post, "/groups/{group}/offline", "Takes a group offline", |state, [name], body: Locks| {
            let group = names::group(state, name)?.id;
            let command = unless_locked(body.ignore_locked, Command::OfflineGroup { group });
            Ok(Plan::of(command, Changed::Group(group)))
        }),
        change(
            Method::Post,
            "/groups/{group}/move",
            "Moves a group, to the best node when none is named",
            |state, [name], body: Target| {
                let (group, to) = (names::group(state, name)?.id, target(state, &body)?);
                let command = unless_locked(body.ignore_locked, Command::MoveGroup { group, to });
                Ok(Plan::of(command, Changed::Group(group)))
            },
        ),
        change(
            Method::Post,
            "/groups/{group}/cancel",
            "Cancels a move whose resources are still going offline",
            |state, [name], Nothing {}| {
                let group = names::group(state, name)?.id;
                Ok(Plan::of(Command::CancelMove { group }, Changed::Group(group)))
            },
        ),
        change(
            Method::Put,
            "/groups/{group}/owners",
            "Sets the preferred owners, in order",
            |state, [name], owners: Vec<String>| {
                let group = names::group(state, name)?.id;
                let nodes = owners.iter().map(|n| names::node(state, n).map(|n| n.id)).collect::<Result<_, _>>()?;
                Ok(Plan::of(Command::SetPreferredOwners { group, nodes }, Changed::Group(group)))
            },
        ),
        see_all("/group-sets", "All group sets", |sight| SetView::all(sight.state)),
        see("/group-sets/{set}", "One group set", |sight, [name]| {
            sight.state.find_object(Kind::GroupSet, name).map(|set| SetView::of(sight.state, &set))
        }),
        change(Method::Post, "/group-sets", "Creates a group set", |_, [], body: NewSet| {
            let id = new_id();
            let command = Command::CreateSet { set: Object::GroupSet(id), name: body.name, settings: Vec::new() };
            Ok(Plan::setting(command).creates(id))
        }),
        see_all("/affinity-rules", "All affinity rules", |sight| RuleView::all(sight.state)),
        see("/affinity-rules/{rule}", "One affinity rule", |sight, [name]| {
            sight.state.find_object(Kind::AffinityRule, name).map(|rule| RuleView::of(sight.state, &rule))
        }),
        change(Method::Post, "/affinity-rules", "Creates an affinity rule", |_, [], body: NewRule| {
            let set = Object::AffinityRule(body.name.clone());
            let settings = vec![("RuleType".to_owned(), body.rule_type as u32)];
            Ok(Plan::setting(Command::CreateSet { set, name: body.name, settings }))
        }),
    ];
    rows.extend(of_sets(Kind::GroupSet, "/group-sets/{set}", "a group set"));
    rows.extend(of_sets(Kind::AffinityRule, "/affinity-rules/{rule}", "an affinity rule"));
    rows.extend(of_dependents(Kind::Group, "/groups/{group}", "a group"));
    rows.extend(of_dependents(Kind::GroupSet, "/group-sets/{set}", "a group set"));
    rows
}

/// What group sets and affinity rules have in common.
fn of_sets(kind: Kind, path: &str, word: &str) -> [Row; 3] {
    let member = format!("{path}/groups/{{group}}");
    [
        change(Method::Delete, path, &format!("Deletes {word}; its groups stay"), move |state, [name], Nothing {}| {
            Ok(Plan::setting(Command::DeleteSet { set: state.find_object(kind, name)? }))
        }),
        change(Method::Put, &member, &format!("Adds a group to {word}"), move |state, [name, group], Nothing {}| {
            let (set, group) = (state.find_object(kind, name)?, names::group(state, group)?.id);
            Ok(Plan::of(Command::AddToSet { set, group, domains: None }, Changed::Group(group)))
        }),
        change(
            Method::Delete,
            &member,
            &format!("Takes a group out of {word}"),
            move |state, [name, group], Nothing {}| {
                let (set, group) = (Some(state.find_object(kind, name)?), names::group(state, group)?.id);
                Ok(Plan::of(Command::RemoveFromSet { set, group }, Changed::Group(group)))
            },
        ),
    ]
}

/// What can wait for groups and group sets.
fn of_dependents(kind: Kind, path: &str, word: &str) -> [Row; 3] {
    let plan = |dependent: Object, change: Providers| {
        let changed = changed(&dependent);
        Plan::of(Command::SetProviders { dependent, change }, changed)
    };
    let all = format!("{path}/dependencies");
    let one = format!("{path}/dependencies/{{provider}}");
    [
        change(
            Method::Put,
            &all,
            &format!("Sets the groups and group sets that {word} depends on"),
            move |state, [name], body: Dependencies| {
                Ok(plan(state.find_object(kind, name)?, Providers::All(body.expression)))
            },
        ),
        change(
            Method::Post,
            &one,
            &format!("Makes {word} depend on a group or a group set"),
            move |state, [name, provider], Nothing {}| {
                Ok(plan(state.find_object(kind, name)?, Providers::Add(self::provider(state, provider)?)))
            },
        ),
        change(
            Method::Delete,
            &one,
            &format!("Removes a dependency of {word}"),
            move |state, [name, provider], Nothing {}| {
                Ok(plan(state.find_object(kind, name)?, Providers::Remove(self::provider(state, provider)?)))
            },
        ),
    ]
}

/// A group, or else a group set.
fn provider(state: &ClusterState, name: &str) -> Result<Object, Refusal> {
    state.find_object(Kind::Group, name).or_else(|_| state.find_object(Kind::GroupSet, name))
}

async fn delete(
    axum::extract::State(api): axum::extract::State<Api>,
    At(name): At<String>,
    Asked(asked): Asked<Deletion>,
    Body(Nothing {}): Body<Nothing>,
) -> Answered<AcceptedAnswer> {
    let wait = check_wait(asked.wait)?;
    api.change(wait, move |state| {
        let group = names::group(state, &name)?.id;
        Ok(Plan::of(Command::DeleteGroup { group, force: asked.force }, Changed::Group(group)))
    })
    .await
}

fn target(state: &ClusterState, body: &Target) -> Result<Option<cluster_engine::NodeId>, Refusal> {
    body.node.as_deref().map(|n| names::node(state, n).map(|n| n.id)).transpose()
}
