//! The procedure behind `restype reload`: rolls out a rebuilt resource library, one node at a time.
//!
//! 1. Every node loads the new version for resources that do not run there. A load failure is
//!    detected before anything is interrupted.
//! 2. Node by node, groups that run in an old version move elsewhere. Their resources come online
//!    there in the new version, so each group is interrupted once. Where no other node can host a
//!    group, its resources are restarted. The rollout stops at the first group that does not come
//!    back.
//! 3. The nodes load the new version for the resources that have left them.

use std::collections::BTreeSet;

use wolfden_api::codes::win32::{ERROR_IO_PENDING, ERROR_RESOURCE_FAILED};
use wolfden_api::{Guid, Refusal, RequestError};
use wolfden_engine::state::{ClusterState, NodeState, ResourceState};
use wolfden_view::admin_command::verbs::{GroupChange, ResourceChange};
use wolfden_view::admin_command::{AdminCommand, CommandLine};
use wolfden_view::wait::timeout_error;
use wolfden_view::{Accepted, LibraryView, Outcome, RefusalView, lookup};

use super::commands::{self, MAX_WAIT_S};
use super::library_versions::{all_versions, reload_idle_resources};
use crate::http::error::{ApiError, ApiResult};
use crate::requests::operations::new_id;
use crate::rest::Api;
use crate::rest::forward::Hop;

/// Reloads the library of the type `name`. The response's note says what was done on each node, and
/// its failure says why the rollout has stopped.
pub(super) async fn run(api: &Api, name: &str) -> ApiResult<Accepted> {
    let config = api
        .read_state(|context| lookup::resource_type(context.state, name).map(|t| t.config.clone()))
        .await??;
    let mut rollout = Rollout {
        api: api.clone(),
        type_name: config.name,
        dll_name: config.dll_name,
        report: Vec::new(),
    };

    // A task of its own finishes the rollout even if the client disconnects.
    let task = tokio::spawn(async move {
        let result = rollout.run().await;
        Accepted {
            note: (!rollout.report.is_empty()).then(|| rollout.report.join("\n")),
            failure: result.err().map(|error| RefusalView::from_refusal(&error.refusal)),
            ..Accepted::done_at(rollout.api.backend.applied())
        }
    });
    Ok(task.await.map_err(|panic| RequestError::unknown(panic.to_string()))?)
}

struct Rollout {
    api: Api,
    type_name: String,
    dll_name: String,
    /// What has been done so far, one line for each node.
    report: Vec<String>,
}

impl Rollout {
    async fn run(&mut self) -> ApiResult<()> {
        let before = reload_idle_resources(&self.api, &self.type_name, Hop::first()).await?;
        let idle = before.libraries.iter().filter(|library| !library.in_use);
        if let Some(nodes) = outdated_nodes(idle) {
            return Err(failure(format!(
                "{} failed to load on {nodes}; nothing was interrupted. See the [RHS] lines in \
                 `cluster log` for the cause",
                self.dll_name
            )));
        }

        let state = self.api.backend.snapshot().await?.state;
        let running = state.nodes.values().filter(|node| node.state != NodeState::Down);
        let nodes: Vec<String> = running.map(|node| node.config.name.clone()).collect();
        require_answers(&before.silent, &nodes, "nothing was interrupted")?;

        for node in &nodes {
            let summary = self.upgrade_node(node).await?;
            self.report.push(format!("{node}: {summary}"));
        }

        let after = reload_idle_resources(&self.api, &self.type_name, Hop::first()).await?;
        require_answers(&after.silent, &nodes, "the result is unknown")?;
        if let Some(nodes) = outdated_nodes(after.libraries.iter()) {
            return Err(failure(format!(
                "{nodes} still has an old version of {}; see `cluster log` for the cause",
                self.dll_name
            )));
        }

        self.report.push(match after.libraries.iter().map(|library| &library.written).max() {
            Some(modified) => format!("Every node has the version dated {modified}."),
            None => format!(
                "No resource of type '{}' has loaded the library yet. It will be loaded when a \
                 resource is opened.",
                self.type_name
            ),
        });
        Ok(())
    }

    /// Moves or restarts the groups that run an old version of the library on `node`. Returns a
    /// summary of what was done.
    async fn upgrade_node(&self, node: &str) -> ApiResult<String> {
        let versions = all_versions(&self.api, Hop::first()).await?;
        require_answers(&versions.silent, &[node.to_owned()], "the rollout has stopped there")?;
        let is_old = |library: &&LibraryView| {
            library.node == node
                && library.resource_type == self.type_name
                && library.in_use
                && library.newest != Some(true)
        };
        let outdated: Vec<&str> =
            versions.libraries.iter().filter(is_old).map(|library| &*library.resource).collect();

        let before = self.api.backend.snapshot().await?.state;
        let resources = outdated.iter().filter_map(|name| before.find_resource(name));
        let groups: BTreeSet<(&str, Guid)> = resources
            .map(|resource| (&*before.groups[&resource.group].config.name, resource.group))
            .collect();

        let mut summaries = Vec::new();
        for (name, id) in groups {
            let move_group = GroupChange::Move {
                name: name.to_owned(),
                to: None,
                node: None,
                ignore_locked: false,
            };
            summaries.push(match self.execute(AdminCommand::Group(move_group)).await {
                Ok(moved) => {
                    let owner = moved.group.map(|group| group.owner_node).unwrap_or_default();
                    format!("'{name}' moved to {owner}")
                }
                // Nothing has changed: no other node can host the group.
                Err(error)
                    if error.outcome == Outcome::Refused
                        && error.refusal.code != ERROR_IO_PENDING =>
                {
                    self.restart_in_place(&before, id, &outdated).await?;
                    let reason = error.refusal.message.trim_end_matches('.');
                    format!("'{name}' restarted in place ({reason})")
                }
                Err(error) => return Err(error),
            });
            check_still_online(&before, &self.api.backend.snapshot().await?.state, id)?;
        }

        if summaries.is_empty() {
            return Ok("nothing was running an old version".to_owned());
        }
        Ok(summaries.join("; "))
    }

    /// Takes the outdated resources (and so their dependents) offline, then brings all that were
    /// online back.
    async fn restart_in_place(
        &self,
        before: &ClusterState,
        group: Guid,
        outdated: &[&str],
    ) -> ApiResult<()> {
        for resource in before.resources_of(group).filter(|r| outdated.contains(&&*r.config.name)) {
            let name = resource.config.name.clone();
            let offline = ResourceChange::Offline {
                name,
                force: false,
                temporary: true,
                ignore_locked: false,
            };
            self.execute(AdminCommand::Resource(offline)).await?;
        }
        for resource in before.resources_of(group).filter(|r| r.state == ResourceState::Online) {
            let name = resource.config.name.clone();
            let online = ResourceChange::Online { name, ignore_locked: false };
            self.execute(AdminCommand::Resource(online)).await?;
        }
        Ok(())
    }

    /// Carries out a command with `--wait`. Fails if it is refused, or does not finish in time.
    async fn execute(&self, command: AdminCommand) -> ApiResult<Accepted> {
        let line = CommandLine { command, wait: Some(MAX_WAIT_S) };
        let accepted = commands::execute(&self.api, &line, new_id()).await?;
        if accepted.pending {
            return Err(timeout_error(MAX_WAIT_S.into(), &accepted.waiting_for).into());
        }
        Ok(accepted)
    }
}

/// Fails if a resource of the group that was online is no longer, so that a bad version is not
/// rolled out further.
fn check_still_online(before: &ClusterState, after: &ClusterState, group: Guid) -> ApiResult<()> {
    let was_online =
        |id: &Guid| before.resources.get(id).is_some_and(|r| r.state == ResourceState::Online);
    let mut members = after.resources_of(group);
    let Some(lost) = members.find(|r| r.state != ResourceState::Online && was_online(&r.id)) else {
        return Ok(());
    };

    let reason = lost.last_cause.as_ref().map(|cause| format!(": {cause}")).unwrap_or_default();
    Err(failure(format!(
        "'{}' is {} on {} with the new version of its library{reason}. The other groups were not \
         changed",
        lost.config.name,
        lost.state.client_name(),
        after.node_name(after.groups[&group].owner)
    )))
}

/// Fails if one of the `nodes` is among the `silent` ones. `consequence` completes the message.
fn require_answers(silent: &[String], nodes: &[String], consequence: &str) -> ApiResult<()> {
    let Some(node) = silent.iter().find(|node| nodes.contains(node)) else { return Ok(()) };
    let text = format!(
        "{node} did not report which version it has loaded, and {consequence}; run the command \
         again"
    );
    Err(Refusal::new(ERROR_IO_PENDING, text).into())
}

/// The names of the nodes on which one of these libraries is not the newest; `None` if there are
/// none.
fn outdated_nodes<'a>(libraries: impl Iterator<Item = &'a LibraryView>) -> Option<String> {
    let outdated = libraries.filter(|library| library.newest == Some(false));
    let nodes: BTreeSet<&str> = outdated.map(|library| library.node.as_str()).collect();
    (!nodes.is_empty()).then(|| Vec::from_iter(nodes).join(", "))
}

fn failure(text: String) -> ApiError {
    Refusal::new(ERROR_RESOURCE_FAILED, text).into()
}
