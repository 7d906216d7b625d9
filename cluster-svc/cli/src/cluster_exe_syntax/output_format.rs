//! The output format of cluster.exe. Scripts parse its columns, so commands in the old syntax use
//! it (reference 10.1).

use anyhow::Result;
use serde::de::DeserializeOwned;
use serde_json::Value;
use wolfden_api::rpc::Kind;
use wolfden_view::admin_command::assignments::is_query;
use wolfden_view::{Accepted, GroupView, InterfaceView, NetworkView, NodeView, ResourceView};

use crate::args::{
    Command, CommonVerb, Exe, Group, GroupChange, Interface, Network, Node, ObjectChange, Resource,
    ResourceChange, Restype,
};
use crate::cluster_exe_syntax;
use crate::commands::objects::{self, PropertyScope};
use crate::output::{self, escape};
use crate::session::Session;

/// A column title and its minimum width. A longer cell pushes the others to the right.
type Column = (&'static str, usize);

const NODES: [Column; 3] = [("Node", 14), ("Node ID", 7), ("Status", 21)];
const GROUPS: [Column; 3] = [("Group", 20), ("Node", 15), ("Status", 6)];
const RESOURCES: [Column; 4] = [("Resource", 20), ("Group", 20), ("Node", 15), ("Status", 6)];
const NETWORKS: [Column; 2] = [("Network", 20), ("Status", 6)];
const INTERFACES: [Column; 3] = [("Node", 15), ("Network", 20), ("Status", 6)];

/// Runs the commands that only cluster.exe has.
pub(crate) async fn run(session: &Session, verb: &Exe) -> Result<()> {
    match verb {
        Exe::Help { noun } => {
            session.print_text(&cluster_exe_syntax::help(noun.as_deref().unwrap_or_default()))
        }
        Exe::List => session
            .print_text(&table(&[("Cluster Name", 15)], [[session.client.cluster().await?.name]])),
        Exe::Version => {
            let cluster = session.client.cluster().await?;
            session.print_text(&format!(
                "Cluster Name: {}\nCluster Version: {}\n",
                cluster.name, cluster.version
            ))
        }
    }
}

/// The output of a read-only command in the format of cluster.exe; `None` if cluster.exe has no
/// format for the command.
pub(crate) async fn render_query(session: &Session, command: &Command) -> Result<Option<String>> {
    if let Some(text) = render_owners_or_dependencies(session, command).await? {
        return Ok(Some(text));
    }

    if let Some((kind, verb)) = as_common_verb(command) {
        let mut verb = verb.clone();
        if kind == Kind::NetInterface {
            objects::resolve_interface_name(session, &mut verb).await?;
        }
        return render_common_verb(session, kind, &verb).await;
    }

    if let Command::Properties(options) = command
        && is_query(&options.values)
    {
        return render_properties(
            session,
            Kind::Cluster,
            "",
            PropertyScope::Common,
            &options.values,
        )
        .await
        .map(Some);
    }
    if let Command::Params(options) = command
        && is_query(&options.values)
    {
        return render_properties(
            session,
            Kind::Cluster,
            "cluster",
            PropertyScope::Private,
            &options.values,
        )
        .await
        .map(Some);
    }

    if let Command::Node(Node::List) = command {
        return render_status(session, Kind::Node, None).await;
    }
    if let Command::Group(Group::List { node }) = command {
        let mut groups = session.client.groups().await?;
        groups.retain(|g| {
            node.as_ref().is_none_or(|node| wolfden_api::names::same(&g.owner_node, node))
        });
        return Ok(Some(format!("{}{}", heading(Kind::Group, None), groups_table(&groups))));
    }
    if let Command::Resource(Resource::List { .. }) = command {
        return render_status(session, Kind::Resource, None).await;
    }
    if let Command::Network(Network::List) = command {
        return render_status(session, Kind::Network, None).await;
    }
    if let Command::Interface(Interface::List { node, network }) = command {
        let mut interfaces = session.client.interfaces().await?;
        let matches_filter = |wanted: &Option<String>, actual: &str| {
            wanted.as_ref().is_none_or(|w| wolfden_api::names::same(w, actual))
        };
        interfaces.retain(|interface| {
            matches_filter(node, &interface.node) && matches_filter(network, &interface.network)
        });
        return Ok(Some(format!(
            "{}{}",
            heading(Kind::NetInterface, None),
            interfaces_table(&interfaces)
        )));
    }

    Ok(None)
}

/// `/listowners`, `/listdependencies`
async fn render_owners_or_dependencies(
    session: &Session,
    command: &Command,
) -> Result<Option<String>> {
    let owners = |title, nodes: Vec<String>| {
        Some(table(&[(title, 21)], nodes.into_iter().map(|node| [node])))
    };

    if let Command::Group(Group::Change(GroupChange::Owners { name, nodes, clear: false })) =
        command
        && nodes.is_empty()
    {
        let group = session.client.group(name).await?;
        return Ok(owners("Preferred Owner Nodes", group.preferred_owners));
    }
    if let Command::Resource(Resource::Owners(named)) = command {
        let resource = session.client.resource(&named.name).await?;
        return Ok(owners("Possible Owner Nodes", resource.possible_owners));
    }

    if let Command::Resource(Resource::Change(ResourceChange::Depend { name, expression: None })) =
        command
    {
        let resource = session.client.resource(name).await?;
        let mut providers = session.client.resources().await?;
        providers.retain(|candidate| resource.depends_on.contains(&candidate.name));
        return Ok(Some(resources_table(&providers)));
    }
    Ok(None)
}

/// The object kind and verb, if the command is one of the verbs common to all nouns.
fn as_common_verb(command: &Command) -> Option<(Kind, &CommonVerb)> {
    match command {
        Command::Node(Node::Each(verb)) => Some((Kind::Node, verb)),
        Command::Group(Group::Each(verb)) => Some((Kind::Group, verb)),
        Command::Resource(Resource::Each(verb)) => Some((Kind::Resource, verb)),
        Command::Restype(Restype::Each(verb)) => Some((Kind::ResourceType, verb)),
        Command::Network(Network::Each(verb)) => Some((Kind::Network, verb)),
        Command::Interface(Interface::Each(verb)) => Some((Kind::NetInterface, verb)),
        _ => None,
    }
}

async fn render_common_verb(
    session: &Session,
    kind: Kind,
    verb: &CommonVerb,
) -> Result<Option<String>> {
    match verb {
        CommonVerb::Show(named) => render_status(session, kind, Some(&named.name)).await,
        CommonVerb::Change(ObjectChange::Properties(options)) if is_query(&options.values) => {
            render_properties(session, kind, &options.name, PropertyScope::Common, &options.values)
                .await
                .map(Some)
        }
        CommonVerb::Change(ObjectChange::Params(options)) if is_query(&options.values) => {
            render_properties(session, kind, &options.name, PropertyScope::Private, &options.values)
                .await
                .map(Some)
        }
        CommonVerb::Change(_) | CommonVerb::Control { .. } => Ok(None),
    }
}

/// `/status` of one object, or of all.
async fn render_status(
    session: &Session,
    kind: Kind,
    name: Option<&str>,
) -> Result<Option<String>> {
    let rows = match kind {
        Kind::Node => nodes_table(&fetch_one_or_all::<NodeView>(session, kind, name).await?),
        Kind::Group => groups_table(&fetch_one_or_all::<GroupView>(session, kind, name).await?),
        Kind::Resource => {
            resources_table(&fetch_one_or_all::<ResourceView>(session, kind, name).await?)
        }
        Kind::Network => {
            let networks: Vec<NetworkView> = fetch_one_or_all(session, kind, name).await?;
            table(&NETWORKS, networks.into_iter().map(|n| [n.name, state_label(n.state.as_str())]))
        }
        Kind::NetInterface => {
            interfaces_table(&fetch_one_or_all::<InterfaceView>(session, kind, name).await?)
        }
        Kind::Cluster | Kind::ResourceType | Kind::GroupSet | Kind::AffinityRule => {
            return Ok(None);
        }
    };
    Ok(Some(format!("{}{rows}", heading(kind, name))))
}

async fn fetch_one_or_all<T: DeserializeOwned + 'static>(
    session: &Session,
    kind: Kind,
    name: Option<&str>,
) -> Result<Vec<T>> {
    Ok(match name {
        Some(name) => vec![session.client.object(kind, name).await?],
        None => session.client.list(kind).await?,
    })
}

/// The heading above a status table. The reference gives the wording of cluster.exe for groups,
/// resources and the node list; the other headings are our own.
fn heading(kind: Kind, name: Option<&str>) -> String {
    let noun = noun(kind);
    match (kind, name) {
        (Kind::Group | Kind::Resource, Some(name)) => {
            format!("Listing status for {noun} '{name}':\n\n")
        }
        (Kind::Group | Kind::Resource | Kind::Node, None) => {
            format!("Listing status for all available {noun}s:\n\n")
        }
        (_, Some(name)) => format!("Status of the {noun} '{name}':\n\n"),
        (_, None) => format!("Status of all {noun}s:\n\n"),
    }
}

fn noun(kind: Kind) -> &'static str {
    match kind {
        Kind::Cluster => "cluster",
        Kind::Node => "node",
        Kind::Group => "resource group",
        Kind::Resource => "resource",
        Kind::ResourceType => "resource type",
        Kind::Network => "network",
        Kind::NetInterface => "network interface",
        Kind::GroupSet => "group set",
        Kind::AffinityRule => "affinity rule",
    }
}

/// The state of the object after a change; empty if the change did not concern an object.
pub(crate) fn render_accepted(accepted: &Accepted) -> String {
    let mut text = if let Some(resource) = &accepted.resource {
        resources_table(std::slice::from_ref(resource))
    } else if let Some(group) = &accepted.group {
        groups_table(std::slice::from_ref(group))
    } else if let Some(node) = &accepted.node {
        nodes_table(std::slice::from_ref(node))
    } else {
        String::new()
    };

    if let Some(note) = &accepted.note {
        text.push_str(&format!("{note}\n"));
    }
    text
}

fn nodes_table(nodes: &[NodeView]) -> String {
    table(
        &NODES,
        nodes
            .iter()
            .map(|n| [n.name.clone(), format!("{:>7}", n.id), state_label(&n.state.to_string())]),
    )
}

fn groups_table(groups: &[GroupView]) -> String {
    table(
        &GROUPS,
        groups
            .iter()
            .map(|g| [g.name.clone(), g.owner_node.clone(), state_label(&g.state.to_string())]),
    )
}

fn resources_table(resources: &[ResourceView]) -> String {
    let row = |r: &ResourceView| {
        [
            r.name.clone(),
            r.owner_group.clone(),
            r.owner_node.clone(),
            state_label(&r.state.to_string()),
        ]
    };
    table(&RESOURCES, resources.iter().map(row))
}

fn interfaces_table(interfaces: &[InterfaceView]) -> String {
    table(
        &INTERFACES,
        interfaces
            .iter()
            .map(|i| [i.node.clone(), i.network.clone(), state_label(i.state.as_str())]),
    )
}

/// A state as cluster.exe spells it, such as "Partially Online" for `PartialOnline`.
fn state_label(state: &str) -> String {
    match state {
        "PartialOnline" => "Partially Online".to_owned(),
        "OnlinePending" => "Online Pending".to_owned(),
        "OfflinePending" => "Offline Pending".to_owned(),
        state => state.to_owned(),
    }
}

/// `/prop` and `/priv`
async fn render_properties(
    session: &Session,
    kind: Kind,
    name: &str,
    scope: PropertyScope,
    wanted: &[String],
) -> Result<String> {
    let mut rows = Vec::new();
    for (object, values) in objects::fetch_properties(session, kind, name, scope, wanted).await? {
        let object =
            if kind == Kind::Cluster { session.client.cluster().await?.name } else { object };
        for (property, view) in values {
            let letter = match view.kind.as_str() {
                "REG_DWORD" => "D",
                "REG_QWORD" => "U",
                "REG_MULTI_SZ" => "M",
                "REG_BINARY" => "B",
                _ => "S",
            };
            let access = if view.read_only { "R" } else { "" };
            rows.push([
                format!("{letter}{access}"),
                object.clone(),
                property,
                format_value(&view.value),
            ]);
        }
    }

    let title = match scope {
        PropertyScope::Common => "Properties",
        PropertyScope::Private => "Private properties",
    };
    Ok(values_table(title, kind, name, rows))
}

fn values_table(title: &str, kind: Kind, name: &str, rows: Vec<[String; 4]>) -> String {
    let owner = match name {
        objects::ALL_OBJECTS => format!("all {}s", noun(kind)),
        "" => "the cluster".to_owned(),
        name => format!("'{name}'"),
    };
    let object = match kind {
        Kind::Cluster => "Cluster",
        Kind::Node => "Node",
        Kind::Group => "Resource Group",
        Kind::Resource => "Resource",
        Kind::ResourceType => "Resource Type",
        Kind::Network => "Network",
        Kind::NetInterface => "Network Interface",
        Kind::GroupSet | Kind::AffinityRule => "Object",
    };

    let columns = [("T", 2), (object, 20), ("Name", 30), ("Value", 23)];
    format!("{title} of {owner}:\n\n{}", table(&columns, rows))
}

/// Formats a value; numbers are shown in decimal and hexadecimal.
fn format_value(value: &Value) -> String {
    match value.as_u64() {
        Some(number) => format!("{number} (0x{number:x})"),
        None => output::format_value(value),
    }
}

/// Columns of fixed width, with dashes below their names.
fn table<const N: usize>(
    columns: &[Column; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let line = |cells: [String; N]| {
        let padded: Vec<String> = cells
            .iter()
            .zip(columns)
            .map(|(cell, (_, width))| format!("{:<width$}", escape::escape_line(cell)))
            .collect();
        format!("{}\n", padded.join(" ").trim_end())
    };

    let head =
        [columns.map(|(title, _)| title.to_owned()), columns.map(|(_, width)| "-".repeat(width))];
    head.into_iter().chain(rows).map(line).collect()
}
