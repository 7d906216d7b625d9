//! `cluster resource`.

use anyhow::Result;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::json;
use wolfden_api::Refusal;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE, CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE,
};
use wolfden_api::codes::win32::{ERROR_INVALID_FUNCTION, ERROR_SUCCESS};
use wolfden_api::rpc::Kind;
use wolfden_client::rest;
use wolfden_view::admin_command::{AdminCommand, assignments};
use wolfden_view::request::{
    Checkpoint, Control, Dependencies, Locks, NewResource, Offline, Regroup,
};
use wolfden_view::{RefusalView, ResourceView};

use super::{entry_points, objects, resource_debug, trace};
use crate::args::{Resource, ResourceChange, SwitchArg};
use crate::error::invalid_usage;
use crate::output;
use crate::session::Session;

pub(crate) async fn run(session: &Session, verb: Resource) -> Result<()> {
    let client = &session.client;
    match verb {
        Resource::List { group } => list(session, group.as_deref()).await,
        Resource::Change(verb) => change(session, verb).await,
        Resource::Maintenance { name, switch } => maintenance(session, &name, switch).await,
        Resource::Debug(resource) => resource_debug::debug(session, &resource.name).await,
        Resource::Trace(options) => trace::run(session, &options).await,
        Resource::Owners(resource) => show_owners(session, &resource.name).await,
        Resource::Checkpoints(resource) => {
            let keys = session.client.checkpoints(&resource.name).await?;
            let rows = keys.iter().map(|key| [resource.name.clone(), key.clone()]);
            session.print(&keys, || output::table(&["Resource", "Name"], rows))
        }
        Resource::AddCheckpoint { name, keys } => {
            let Some((last, others)) = keys.split_last() else { return Ok(()) };
            let add = |key: &String| client.add_checkpoint(&name, &Checkpoint { key: key.clone() });
            for key in others {
                add(key).await?;
            }
            session.change(add(last)).await
        }
        Resource::RemoveCheckpoint { name, key } => {
            session.change(client.remove_checkpoint(&name, &Checkpoint { key })).await
        }
        Resource::Each(verb) => objects::run_common_verb(session, Kind::Resource, verb).await,
    }
}

async fn change(session: &Session, verb: ResourceChange) -> Result<()> {
    let client = &session.client;
    match verb {
        ResourceChange::Create {
            name,
            group,
            resource_type,
            parameters,
            properties,
            separate_monitor,
        } => {
            let parameters = if parameters.is_empty() {
                None
            } else {
                Some(assignments::parse_private(&parameters).map_err(invalid_usage)?)
            };
            let properties = if properties.is_empty() {
                None
            } else {
                Some(
                    assignments::parse_common(Kind::Resource, &properties)
                        .map_err(invalid_usage)?,
                )
            };

            let resource = NewResource {
                name,
                group,
                resource_type,
                separate_monitor,
                properties,
                parameters,
            };
            session.change(client.create_resource(&resource)).await
        }
        ResourceChange::Delete(resource) => {
            session.change(client.delete(Kind::Resource, &resource.name)).await
        }
        ResourceChange::Online { name, ignore_locked } => {
            session.change(client.online_resource(&name, &Locks { ignore_locked })).await
        }
        ResourceChange::Offline { name, force, temporary, ignore_locked } => {
            let offline = Offline { force, temporary, ignore_locked };
            session.change(client.offline_resource(&name, &offline)).await
        }
        ResourceChange::Fail(resource) => fail(session, &resource.name).await,
        change @ ResourceChange::Restart(_) => {
            let body = session.command_body(AdminCommand::Resource(change));
            session.change(client.run_command(&body)).await
        }
        ResourceChange::Call { name, entry_point } => {
            entry_points::call(session, &name, entry_point).await
        }
        ResourceChange::Fault(options) => entry_points::fault(session, options).await,
        ResourceChange::Depend { name, expression: None } => {
            show_dependencies(session, &name).await
        }
        ResourceChange::Depend { name, expression: Some(expression) } => {
            let dependencies = Dependencies { expression };
            session.change(client.set_dependencies(Kind::Resource, &name, &dependencies)).await
        }
        ResourceChange::AddDependency { name, provider } => {
            session.change(client.add_dependency(Kind::Resource, &name, &provider)).await
        }
        ResourceChange::RemoveDependency { name, provider } => {
            session.change(client.remove_dependency(Kind::Resource, &name, &provider)).await
        }
        ResourceChange::AddOwner { name, node } => {
            session.change(client.add_possible_owner(&name, &node)).await
        }
        ResourceChange::RemoveOwner { name, node } => {
            session.change(client.remove_possible_owner(&name, &node)).await
        }
        ResourceChange::MoveGroup { name, group } => {
            session.change(client.change_resource_group(&name, &Regroup { group })).await
        }
    }
}

async fn list(session: &Session, group: Option<&str>) -> Result<()> {
    let mut resources = session.client.resources().await?;
    resources.retain(|r| group.is_none_or(|g| wolfden_api::names::same(&r.owner_group, g)));
    let state_prefix = session.state_prefix().await?;
    session.print(&resources, || table(&resources, state_prefix))
}

/// Simulates a failure. With `--wait`, also prints the group's owner, since the group may have
/// failed over.
async fn fail(session: &Session, name: &str) -> Result<()> {
    let accepted = session.send_and_wait(session.client.fail_resource(name), session.wait).await?;
    session.print_accepted(&accepted)?;

    let has_finished = session.wait.is_some() && !accepted.pending;
    if let Some(ResourceView { owner_group, owner_node, .. }) = &accepted.resource
        && has_finished
        && !session.json
        && !session.is_legacy
    {
        session.print_text(&format!("Its group '{owner_group}' is on {owner_node}."))?;
    }
    session.report_verdict(&accepted)
}

/// Switches or shows the maintenance mode, by its control codes.
async fn maintenance(session: &Session, name: &str, switch: Option<SwitchArg>) -> Result<()> {
    let wanted = switch.map(|switch| switch == SwitchArg::On);
    let control = match wanted {
        Some(is_on) => {
            let input = BASE64.encode(u32::from(is_on).to_le_bytes());
            Control { code: CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE, input: Some(input) }
        }
        None => Control { code: CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE, input: None },
    };

    let result = session.client.control(Kind::Resource, name, &control).await?;
    if result.code != ERROR_SUCCESS {
        let text = match (result.code, result.reason) {
            (ERROR_INVALID_FUNCTION, _) => {
                format!("'{name}' does not support maintenance mode. Specify a disk.")
            }
            (_, Some(reason)) => {
                format!("The library for '{name}' rejected the request: {reason}.")
            }
            (_, None) => {
                format!("The library for '{name}' rejected the request without logging a reason.")
            }
        };
        let refusal = RefusalView::from_refusal(&Refusal::new(result.code, text));
        return Err(rest::Error::Refused(refusal).into());
    }

    // The query's output starts with a 32-bit BOOL.
    let reported = || {
        BASE64
            .decode(&result.output)
            .is_ok_and(|info| info.iter().take(size_of::<u32>()).any(|byte| *byte != 0))
    };
    let is_on = wanted.unwrap_or_else(reported);
    session.print(&json!({ "Name": name, "MaintenanceMode": is_on }), || {
        output::table(
            &["Name", "MaintenanceMode"],
            [[name, if is_on { "on" } else { "off" }].map(str::to_owned)],
        )
    })
}

/// Prints the dependency expression with the columns of Get-ClusterResourceDependency.
async fn show_dependencies(session: &Session, name: &str) -> Result<()> {
    let resource = session.client.resource(name).await?;
    let json_output = json!({
        "Resource": resource.name,
        "DependencyExpression": resource.dependency_expression
    });
    session.print(&json_output, || {
        let row = [resource.name.clone(), resource.dependency_expression.clone()];
        output::table(&["Resource", "DependencyExpression"], [row])
    })
}

async fn show_owners(session: &Session, name: &str) -> Result<()> {
    let resource = session.client.resource(name).await?;
    objects::print_owners(session, &resource.name, &resource.possible_owners)
}

/// The columns of Get-ClusterResource.
pub(crate) fn table(resources: &[ResourceView], state_prefix: &str) -> String {
    let row = |r: &ResourceView| {
        [
            r.name.clone(),
            format!("{state_prefix}{}", r.state),
            r.owner_group.clone(),
            r.resource_type.clone(),
        ]
    };
    output::table(&["Name", "State", "OwnerGroup", "ResourceType"], resources.iter().map(row))
}
