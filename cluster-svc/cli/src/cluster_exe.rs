//! The output format of cluster.exe. Scripts parse its columns, so commands in the old syntax use it (reference 10.1).

use cluster_api::rpc::Kind;
use serde_json::Value;

use super::args::{Command, Each, Exe, Group, Interface, Network, Node, Resource, Restype};
use super::session::Session;
use super::trouble::Trouble;
use super::{legacy, objects, output, visible};
use cluster_view::{
    Accepted, ClusterView, GroupView, InterfaceView, NetworkView, NodeView, PropertyView, ResourceView,
};

/// A column and its least width. A longer cell pushes the others to the right.
type Column = (&'static str, usize);

const NODES: [Column; 3] = [("Node", 14), ("Node ID", 7), ("Status", 21)];
const GROUPS: [Column; 3] = [("Group", 20), ("Node", 15), ("Status", 6)];
const RESOURCES: [Column; 4] = [("Resource", 20), ("Group", 20), ("Node", 15), ("Status", 6)];
const NETWORKS: [Column; 2] = [("Network", 20), ("Status", 6)];
const INTERFACES: [Column; 3] = [("Node", 15), ("Network", 20), ("Status", 6)];

/// What only cluster.exe had.
pub(super) async fn run(session: &Session, verb: &Exe) -> Result<(), Trouble> {
    match verb {
        Exe::Help { noun } => session.say(&legacy::help(noun.as_deref().unwrap_or_default())),
        Exe::List => session.say(&table(&[("Cluster Name", 15)], [[cluster(session).await?.name]])),
        Exe::Version => {
            let cluster = cluster(session).await?;
            session.say(&format!("Cluster Name: {}\nCluster Version: {}\n", cluster.name, cluster.version))
        }
    }
}

async fn cluster(session: &Session) -> Result<ClusterView, Trouble> {
    session.read(&session.get(&["cluster"]).await?)
}

/// The answer to a command that only shows something, if cluster.exe has columns of its own for it.
pub(super) async fn shown(session: &Session, command: &Command) -> Result<Option<String>, Trouble> {
    if let Some(text) = related(session, command).await? {
        return Ok(Some(text));
    }
    if let Some((kind, verb)) = verb_of_each(command) {
        let mut verb = verb.clone();
        if kind == Kind::NetInterface {
            objects::name_interface(session, &mut verb).await?;
        }
        return one(session, kind, &verb).await;
    }
    if let Command::Properties(given) = command
        && objects::is_question(&given.values)
    {
        return properties(session, Kind::Cluster, "", &given.values).await.map(Some);
    }
    if let Command::Params(given) = command
        && objects::is_question(&given.values)
    {
        return parameters(session, Kind::Cluster, "cluster", &given.values).await.map(Some);
    }
    if let Command::Node(Node::List) = command {
        return status(session, Kind::Node, None).await;
    }
    if let Command::Group(Group::List { node }) = command {
        let mut groups: Vec<GroupView> = session.read(&session.get(&["groups"]).await?)?;
        groups.retain(|g| node.as_ref().is_none_or(|node| cluster_api::names::same(&g.owner_node, node)));
        return Ok(Some(format!("{}{}", heading(Kind::Group, None), of_groups(&groups))));
    }
    if let Command::Resource(Resource::List { .. }) = command {
        return status(session, Kind::Resource, None).await;
    }
    if let Command::Network(Network::List) = command {
        return status(session, Kind::Network, None).await;
    }
    if let Command::Interface(Interface::List { node, network }) = command {
        let mut all: Vec<InterfaceView> = session.read(&session.get(&["network-interfaces"]).await?)?;
        let is = |wanted: &Option<String>, has: &str| wanted.as_ref().is_none_or(|w| cluster_api::names::same(w, has));
        all.retain(|one| is(node, &one.node) && is(network, &one.network));
        return Ok(Some(format!("{}{}", heading(Kind::NetInterface, None), of_interfaces(&all))));
    }
    Ok(None)
}

/// `/listowners`, `/listdependencies`
async fn related(session: &Session, command: &Command) -> Result<Option<String>, Trouble> {
    let owners = |title, nodes: Vec<String>| Some(table(&[(title, 21)], nodes.into_iter().map(|node| [node])));
    if let Command::Group(Group::Owners { name, nodes, clear: false }) = command
        && nodes.is_empty()
    {
        let group: GroupView = session.read(&session.get(&["groups", name]).await?)?;
        return Ok(owners("Preferred Owner Nodes", group.preferred_owners));
    }
    if let Command::Resource(Resource::Owners(named)) = command {
        let resource: ResourceView = session.read(&session.get(&["resources", &named.name]).await?)?;
        return Ok(owners("Possible Owner Nodes", resource.possible_owners));
    }
    if let Command::Resource(Resource::Depend { name, expression: None }) = command {
        let resource: ResourceView = session.read(&session.get(&["resources", name]).await?)?;
        let mut all: Vec<ResourceView> = session.read(&session.get(&["resources"]).await?)?;
        all.retain(|one| resource.depends_on.contains(&one.name));
        return Ok(Some(of_resources(&all)));
    }
    Ok(None)
}

/// The verb that every noun has, and of what.
fn verb_of_each(command: &Command) -> Option<(Kind, &Each)> {
    if let Command::Node(Node::Each(verb)) = command {
        return Some((Kind::Node, verb));
    }
    if let Command::Group(Group::Each(verb)) = command {
        return Some((Kind::Group, verb));
    }
    if let Command::Resource(Resource::Each(verb)) = command {
        return Some((Kind::Resource, verb));
    }
    if let Command::Restype(Restype::Each(verb)) = command {
        return Some((Kind::ResourceType, verb));
    }
    if let Command::Network(Network::Each(verb)) = command {
        return Some((Kind::Network, verb));
    }
    if let Command::Interface(Interface::Each(verb)) = command {
        return Some((Kind::NetInterface, verb));
    }
    None
}

async fn one(session: &Session, kind: Kind, verb: &Each) -> Result<Option<String>, Trouble> {
    match verb {
        Each::Show(named) => status(session, kind, Some(&named.name)).await,
        Each::Properties(given) if objects::is_question(&given.values) => {
            properties(session, kind, &given.name, &given.values).await.map(Some)
        }
        Each::Params(given) if objects::is_question(&given.values) => {
            parameters(session, kind, &given.name, &given.values).await.map(Some)
        }
        Each::Properties(_) | Each::Params(_) | Each::Rename { .. } | Each::Control { .. } => Ok(None),
    }
}

/// `/status` of one object, or of all.
async fn status(session: &Session, kind: Kind, name: Option<&str>) -> Result<Option<String>, Trouble> {
    let answer = match name {
        Some(name) => Value::Array(vec![session.get(&objects::place(kind, name)).await?]),
        None => session.get(&[objects::folder(kind)]).await?,
    };
    let rows = match kind {
        Kind::Node => of_nodes(&session.read::<Vec<NodeView>>(&answer)?),
        Kind::Group => of_groups(&session.read::<Vec<GroupView>>(&answer)?),
        Kind::Resource => of_resources(&session.read::<Vec<ResourceView>>(&answer)?),
        Kind::Network => {
            let networks: Vec<NetworkView> = session.read(&answer)?;
            table(&NETWORKS, networks.into_iter().map(|n| [n.name, word(&n.state)]))
        }
        Kind::NetInterface => of_interfaces(&session.read::<Vec<InterfaceView>>(&answer)?),
        Kind::Cluster | Kind::ResourceType | Kind::GroupSet | Kind::AffinityRule => return Ok(None),
    };
    Ok(Some(format!("{}{rows}", heading(kind, name))))
}

/// What stands above the columns. The reference has the words of cluster.exe for groups, resources and the list of nodes; above
/// others stand ours.
fn heading(kind: Kind, name: Option<&str>) -> String {
    let noun = noun(kind);
    match (kind, name) {
        (Kind::Group | Kind::Resource, Some(name)) => format!("Listing status for {noun} '{name}':\n\n"),
        (Kind::Group | Kind::Resource | Kind::Node, None) => format!("Listing status for all available {noun}s:\n\n"),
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

/// The object after a change; nothing when the change was none of an object.
pub(super) fn came_to(accepted: &Accepted) -> String {
    let node = accepted.node.as_ref().map(|node| of_nodes(std::slice::from_ref(node)));
    let group = accepted.group.as_ref().map(|group| of_groups(std::slice::from_ref(group)));
    let resource = accepted.resource.as_ref().map(|resource| of_resources(std::slice::from_ref(resource)));
    let note = accepted.note.as_ref().map(|note| format!("{note}\n"));
    resource.or(group).or(node).into_iter().chain(note).collect()
}

fn of_nodes(nodes: &[NodeView]) -> String {
    table(&NODES, nodes.iter().map(|n| [n.name.clone(), format!("{:>7}", n.id), word(&n.state)]))
}

fn of_groups(groups: &[GroupView]) -> String {
    table(&GROUPS, groups.iter().map(|g| [g.name.clone(), g.owner_node.clone(), word(&g.state)]))
}

fn of_resources(resources: &[ResourceView]) -> String {
    let row = |r: &ResourceView| [r.name.clone(), r.owner_group.clone(), r.owner_node.clone(), word(&r.state)];
    table(&RESOURCES, resources.iter().map(row))
}

fn of_interfaces(interfaces: &[InterfaceView]) -> String {
    table(&INTERFACES, interfaces.iter().map(|i| [i.node.clone(), i.network.clone(), word(&i.state)]))
}

/// `PartialOnline` as cluster.exe says it.
fn word(state: &str) -> String {
    match state {
        "PartialOnline" => "Partially Online".to_owned(),
        "OnlinePending" => "Online Pending".to_owned(),
        "OfflinePending" => "Offline Pending".to_owned(),
        state => state.to_owned(),
    }
}

/// `/prop`
async fn properties(session: &Session, kind: Kind, name: &str, wanted: &[String]) -> Result<String, Trouble> {
    let mut rows = Vec::new();
    for (object, values) in objects::read_values(session, kind, name, objects::PROPERTIES, wanted).await? {
        let object = if kind == Kind::Cluster { cluster(session).await?.name } else { object };
        for (property, value) in values {
            let view: PropertyView = session.read(&value)?;
            let letter = match view.kind.as_str() {
                "REG_DWORD" => "D",
                "REG_QWORD" => "U",
                "REG_MULTI_SZ" => "M",
                "REG_BINARY" => "B",
                _ => "S",
            };
            let access = if view.read_only { "R" } else { "" };
            rows.push([format!("{letter}{access}"), object.clone(), property, shown_value(&view.value)]);
        }
    }
    Ok(of_values("Properties", kind, name, rows))
}

/// `/priv`. The type follows from the value.
async fn parameters(session: &Session, kind: Kind, name: &str, wanted: &[String]) -> Result<String, Trouble> {
    let mut rows = Vec::new();
    for (object, values) in objects::read_values(session, kind, name, objects::PARAMETERS, wanted).await? {
        for (parameter, value) in values {
            let letter = match &value {
                Value::Number(_) => "D",
                Value::Array(_) => "M",
                Value::Null | Value::Bool(_) | Value::String(_) | Value::Object(_) => "S",
            };
            rows.push([letter.to_owned(), object.clone(), parameter, shown_value(&value)]);
        }
    }
    Ok(of_values("Private properties", kind, name, rows))
}

fn of_values(what: &str, kind: Kind, name: &str, rows: Vec<[String; 4]>) -> String {
    let whose = match name {
        objects::ALL => format!("all {}s", noun(kind)),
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
    format!("{what} of {whose}:\n\n{}", table(&columns, rows))
}

/// Numbers also in hexadecimal.
fn shown_value(value: &Value) -> String {
    match value.as_u64() {
        Some(number) => format!("{number} (0x{number:x})"),
        None => output::shown(value),
    }
}

/// Columns of fixed width, with dashes below their names.
fn table<const N: usize>(columns: &[Column; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line = |cells: [String; N]| {
        let padded: Vec<String> =
            cells.iter().zip(columns).map(|(cell, (_, width))| format!("{:<width$}", visible::line(cell))).collect();
        format!("{}\n", padded.join(" ").trim_end())
    };
    let head = [columns.map(|(title, _)| title.to_owned()), columns.map(|(_, width)| "-".repeat(width))];
    head.into_iter().chain(rows).map(line).collect()
}
