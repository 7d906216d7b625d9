//! The commands common to all objects: show, rename, properties and control codes. Networks,
//! network interfaces, group sets and affinity rules have few other commands, so those are here
//! too.

use std::collections::BTreeMap;

use anyhow::Result;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::Deserialize;
use serde_json::{Value, json};
use wolfden_api::registry::ValueType;
use wolfden_api::rpc::Kind;
use wolfden_client::rest::Call;
use wolfden_view::admin_command::assignments::{self, is_query};
use wolfden_view::request::{Control, Dependencies, NewRule, NewSet, ObjectPatch, ResourceDetails};
use wolfden_view::{Accepted, InterfaceView, PropertyView};

use super::control_code;
use crate::args::{
    AffinityRule, AffinityRuleChange, CommonVerb, DependencyVerb, GroupSet, GroupSetChange,
    Interface, Network, NetworkChange, ObjectChange,
};
use crate::error::invalid_usage;
use crate::error::usage_error;
use crate::output;
use crate::session::Session;

/// Wildcard in place of a name: all objects of the kind.
pub(crate) const ALL_OBJECTS: &str = "*";

/// The name of an object of any kind.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct NamedObject {
    name: String,
}

/// The dependencies of a group or group set.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Dependent {
    name: String,
    depends_on: Vec<String>,
}

/// For each object, its name and its properties by name.
type PropertiesByObject = Vec<(String, BTreeMap<String, PropertyView>)>;

/// Which properties of an object.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PropertyScope {
    Common,
    Private,
}

pub(crate) async fn run_common_verb(session: &Session, kind: Kind, verb: CommonVerb) -> Result<()> {
    match verb {
        CommonVerb::Show(named) => session.show(kind, &named.name).await,
        CommonVerb::Change(ObjectChange::Rename { name, new_name }) => {
            let patch = ObjectPatch { name: Some(new_name), properties: None };
            session.change(session.client.patch_object(kind, &name, &patch)).await
        }
        CommonVerb::Change(ObjectChange::Properties(options)) => {
            properties(session, kind, &options.name, &options.values).await
        }
        CommonVerb::Change(ObjectChange::Params(options)) => {
            parameters(session, kind, &options.name, &options.values).await
        }
        CommonVerb::Control { name, code, input } => {
            control(session, kind, &name, &code, input.as_deref()).await
        }
    }
}

/// The names of all objects of a kind.
pub(super) async fn object_names(session: &Session, kind: Kind) -> Result<Vec<String>> {
    Ok(session
        .client
        .list::<NamedObject>(kind)
        .await?
        .into_iter()
        .map(|object| object.name)
        .collect())
}

/// Fetches the properties of one object, or of all for `*`; only those in `wanted`, unless it is
/// empty.
pub(crate) async fn fetch_properties(
    session: &Session,
    kind: Kind,
    name: &str,
    scope: PropertyScope,
    wanted: &[String],
) -> Result<PropertiesByObject> {
    let canonical_name = |name: &String| match wolfden_engine::state::properties::find(kind, name) {
        Some(property) if scope == PropertyScope::Common => property.name.to_owned(),
        _ => name.clone(),
    };
    let wanted: Vec<String> = wanted.iter().map(canonical_name).collect();

    let mut results = match kind {
        Kind::Resource => fetch_resource_properties(session, name, scope).await?,
        _ => fetch_one_by_one(session, kind, name, scope).await?,
    };
    let noun = match scope {
        PropertyScope::Common => "properties",
        PropertyScope::Private => "parameters",
    };

    for (_, members) in &mut results {
        let is_same_name = |member: &str, wanted: &String| wolfden_api::names::same(member, wanted);
        if name != ALL_OBJECTS
            && let Some(missing) =
                wanted.iter().find(|w| !members.keys().any(|member| is_same_name(member, w)))
        {
            let available: Vec<&str> = members.keys().map(String::as_str).collect();
            let available =
                if available.is_empty() { "none".to_owned() } else { available.join(", ") };
            return Err(usage_error(format!(
                "'{missing}' is not one of the object's {noun}. Available: {available}."
            )));
        }

        members.retain(|member, _| {
            wanted.is_empty() || wanted.iter().any(|wanted| is_same_name(member, wanted))
        });
    }
    Ok(results)
}

/// Fetches the properties of one resource, or of all resources, in a single request. Prints a
/// warning for each resource whose library did not answer.
async fn fetch_resource_properties(
    session: &Session,
    name: &str,
    scope: PropertyScope,
) -> Result<PropertiesByObject> {
    let details = ResourceDetails {
        properties: scope == PropertyScope::Common,
        parameters: scope == PropertyScope::Private,
    };
    let resources = match name {
        ALL_OBJECTS => session.client.resources_with(details).await?,
        name => vec![session.client.resource_with(name, details).await?],
    };

    let mut results = Vec::new();
    for resource in resources {
        if let Some(note) = resource.parameters_note {
            eprintln!(
                "cluster: {}",
                output::format_value(&json!(format!("{}: {note}", resource.name)))
            );
        }
        results
            .push((resource.name, resource.properties.or(resource.parameters).unwrap_or_default()));
    }
    Ok(results)
}

async fn fetch_one_by_one(
    session: &Session,
    kind: Kind,
    name: &str,
    scope: PropertyScope,
) -> Result<PropertiesByObject> {
    let names = if name == ALL_OBJECTS && kind != Kind::Cluster {
        object_names(session, kind).await?
    } else {
        vec![name.to_owned()]
    };

    let mut results = Vec::new();
    for object in names {
        let members = match scope {
            PropertyScope::Common => session.client.properties(kind, &object),
            PropertyScope::Private => session.client.parameters(kind, &object),
        };
        results.push((object, members.await?));
    }
    Ok(results)
}

/// The properties as JSON: one map, or for `*` a map for each object.
fn values_as_json(name: &str, results: &[(String, BTreeMap<String, PropertyView>)]) -> Value {
    match results {
        [(_, values)] if name != ALL_OBJECTS => json!(values),
        all => all.iter().map(|(object, values)| (object.clone(), json!(values))).collect(),
    }
}

/// Shows the common properties of an object, or sets those that are given.
pub(crate) async fn properties(
    session: &Session,
    kind: Kind,
    name: &str,
    values: &[String],
) -> Result<()> {
    if !is_query(values) {
        let body = ObjectPatch {
            name: None,
            properties: Some(assignments::parse_common(kind, values).map_err(invalid_usage)?),
        };
        let call = session.client.patch_object(kind, name, &body);
        return set_and_show(session, call, kind, name, PropertyScope::Common, values).await;
    }

    let results = fetch_properties(session, kind, name, PropertyScope::Common, values).await?;
    session.print(&values_as_json(name, &results), || format_properties(kind, name, &results))
}

fn format_properties(kind: Kind, name: &str, results: &PropertiesByObject) -> String {
    let mut text = String::new();
    for (object, values) in results.iter() {
        let mut rows = Vec::new();
        for (property, view) in values {
            let note = if view.read_only {
                "read-only"
            } else if view.value == view.default {
                "default"
            } else {
                ""
            };
            let value = match meaning_of_max(kind, property) {
                Some(meaning) if view.value == u32::MAX => format!("({meaning})"),
                _ => output::format_value(&view.value),
            };
            rows.push([property.clone(), value, view.kind.clone(), note.to_owned()]);
        }

        if name == ALL_OBJECTS {
            text.push_str(&format!("{object}:\n"));
        }
        text.push_str(&output::table(&["Name", "Value", "Type", ""], rows));
    }
    text
}

/// What 0xFFFFFFFF means for a common property, unless it is an ordinary number
/// (docs/reference/data/common-properties.csv).
fn meaning_of_max(kind: Kind, property: &str) -> Option<&'static str> {
    Some(match (kind, property) {
        (Kind::Group, "FailoverThreshold") => "number of nodes - 1",
        (Kind::Group, "ResiliencyPeriod") => "from the cluster",
        (Kind::Group, "DefaultOwner" | "FailbackWindowStart" | "FailbackWindowEnd")
        | (Kind::Node, "NodeDrainTarget") => "none",
        (Kind::GroupSet, "ReadyCount" | "StartupCount") => "all groups",
        (
            Kind::Resource,
            "DeadlockTimeout" | "IsAlivePollInterval" | "LooksAlivePollInterval" | "PendingTimeout",
        ) => "from the resource type",
        (Kind::Resource, "PersistentState") => "from the group",
        (Kind::Resource, "RetryPeriodOnFailure") => "never",
        _ => return None,
    })
}

/// Sends a change of properties, and prints their values as the cluster has stored them.
async fn set_and_show(
    session: &Session,
    call: Call<Accepted>,
    kind: Kind,
    name: &str,
    scope: PropertyScope,
    assignments: &[String],
) -> Result<()> {
    if session.json || session.is_legacy {
        return session.change(call).await;
    }
    let accepted = session.send_and_wait(call, session.wait).await?;

    let names: Vec<String> = assignments
        .iter()
        .filter_map(|text| text.split(['=', ':']).next())
        .map(str::to_owned)
        .collect();
    let mut text = match (fetch_properties(session, kind, name, scope, &names).await, scope) {
        (Ok(results), PropertyScope::Common) => format_properties(kind, name, &results),
        (Ok(results), PropertyScope::Private) => format_parameters(&results),
        // The change was made, but may have renamed the object or deleted the property.
        (Err(_), _) => "Done.\n".to_owned(),
    };
    text.extend(accepted.note.iter().map(|note| format!("{note}\n")));
    session.print_text(&text)?;
    session.report_verdict(&accepted)
}

/// Shows private properties with the columns of Get-ClusterParameter and their defaults, or sets
/// those that are given.
pub(crate) async fn parameters(
    session: &Session,
    kind: Kind,
    name: &str,
    values: &[String],
) -> Result<()> {
    if !is_query(values) {
        return set_parameters(session, kind, name, values).await;
    }
    let results = fetch_properties(session, kind, name, PropertyScope::Private, values).await?;
    session.print(&values_as_json(name, &results), || format_parameters(&results))
}

fn format_parameters(results: &PropertiesByObject) -> String {
    let rows = results.iter().flat_map(|(object, values)| {
        values.iter().map(|(parameter, view)| {
            let [value, default] = [&view.value, &view.default].map(output::format_value);
            let note = if view.read_only { "read-only" } else { "" };
            [object.clone(), parameter.clone(), value, view.kind.clone(), default, note.to_owned()]
        })
    });
    output::table(&["Object", "Name", "Value", "Type", "Default", ""], rows)
}

/// Sets private properties and reports any that were newly created, because a type that declares no
/// properties also accepts a misspelt name.
async fn set_parameters(
    session: &Session,
    kind: Kind,
    name: &str,
    assignments: &[String],
) -> Result<()> {
    let values = assignments::parse_private(assignments).map_err(invalid_usage)?;
    // The note is optional, so a library that cannot list its properties does not hinder the
    // change.
    let before = session.client.parameters(kind, name).await;
    let call = session.client.set_parameters(kind, name, &values);
    set_and_show(session, call, kind, name, PropertyScope::Private, assignments).await?;

    let Ok(before) = before else { return Ok(()) };
    let after = session.client.parameters(kind, name).await.unwrap_or_default();
    for (created, view) in after.iter().filter(|(property, _)| !before.contains_key(*property)) {
        eprintln!(
            "cluster: the parameter {created:?} did not exist, and was created as {}",
            view.kind
        );
    }
    Ok(())
}

pub(crate) async fn control(
    session: &Session,
    kind: Kind,
    name: &str,
    code: &str,
    input: Option<&str>,
) -> Result<()> {
    let number = control_code::parse(kind, code)?;
    let input = clusreg::parse_value(ValueType::BINARY, input.unwrap_or_default())
        .map_err(|e| usage_error(format!("--input: {e}.")))?;
    let body = Control { code: number, input: Some(BASE64.encode(input.as_bytes())) };
    let response = session.client.control(kind, name, &body).await?;

    session.print(&response, || {
        let output = BASE64.decode(&response.output).unwrap_or_default();
        let reason = response
            .reason
            .as_ref()
            .map(|reason| format!(": {}", output::format_value(&json!(reason))));
        format!(
            "{} {}{}\n{}",
            response.code,
            response.name,
            reason.unwrap_or_default(),
            hex_dump(&output)
        )
    })
}

/// Prints the owners of a group or resource with the columns of Get-ClusterOwnerNode.
pub(super) fn print_owners(session: &Session, object: &str, owners: &[String]) -> Result<()> {
    session.print(&json!({ "ClusterObject": object, "OwnerNodes": owners }), || {
        output::table(
            &["ClusterObject", "OwnerNodes"],
            [[object.to_owned(), format!("{{{}}}", owners.join(", "))]],
        )
    })
}

/// A hex dump with 16 bytes per line.
fn hex_dump(bytes: &[u8]) -> String {
    let line = |(index, chunk): (usize, &[u8])| {
        let hex: Vec<String> = chunk.iter().map(|b| format!("{b:02x}")).collect();
        let text: String =
            chunk.iter().map(|b| if b.is_ascii_graphic() { char::from(*b) } else { '.' }).collect();
        format!("{:04x}  {:<47}  {text}\n", index * 16, hex.join(" "))
    };
    bytes.chunks(16).enumerate().map(line).collect()
}

pub(crate) async fn network(session: &Session, verb: Network) -> Result<()> {
    match verb {
        Network::List => list_networks(session).await,
        Network::Change(NetworkChange::Priority { networks: order }) if order.is_empty() => {
            list_networks(session).await
        }
        Network::Change(NetworkChange::Priority { networks }) => {
            session.change(session.client.set_network_priorities(&networks)).await
        }
        Network::Each(verb) => run_common_verb(session, Kind::Network, verb).await,
    }
}

/// Lists the networks in priority order, with the columns of Get-ClusterNetwork.
async fn list_networks(session: &Session) -> Result<()> {
    let networks = session.client.networks().await?;
    let rows =
        networks.iter().map(|n| [n.name.clone(), n.state.as_str().to_owned(), n.role.to_string()]);
    session.print(&networks, || output::table(&["Name", "State", "Role"], rows))
}

pub(crate) async fn interface(session: &Session, verb: Interface) -> Result<()> {
    let (node, network) = match verb {
        Interface::List { node, network } => (node, network),
        Interface::Each(mut verb) => {
            resolve_interface_name(session, &mut verb).await?;
            return run_common_verb(session, Kind::NetInterface, verb).await;
        }
    };

    let mut interfaces = session.client.interfaces().await?;
    let matches_filter = |wanted: &Option<String>, actual: &str| {
        wanted.as_ref().is_none_or(|w| wolfden_api::names::same(w, actual))
    };
    interfaces.retain(|interface| {
        matches_filter(&node, &interface.node) && matches_filter(&network, &interface.network)
    });

    let rows = interfaces.iter().map(|i| {
        let address = match &i.mapped_address {
            Some(mapped) => format!("{} (at {mapped})", i.address),
            None => i.address.clone(),
        };
        [i.name.clone(), i.node.clone(), i.network.clone(), i.state.as_str().to_owned(), address]
    });
    let headings = ["Name", "Node", "Network", "State", "Address"];
    session.print(&interfaces, || output::table(&headings, rows))
}

fn object_name_mut(verb: &mut CommonVerb) -> &mut String {
    match verb {
        CommonVerb::Show(named) => &mut named.name,
        CommonVerb::Change(ObjectChange::Properties(options))
        | CommonVerb::Change(ObjectChange::Params(options)) => &mut options.name,
        CommonVerb::Change(ObjectChange::Rename { name, .. })
        | CommonVerb::Control { name, .. } => name,
    }
}

/// Replaces an interface name of the form `NODE/NETWORK` with the interface's actual name.
pub(crate) async fn resolve_interface_name(session: &Session, verb: &mut CommonVerb) -> Result<()> {
    let name = object_name_mut(verb);
    let Some((node, network)) = name.split_once('/') else { return Ok(()) };
    let interfaces = session.client.interfaces().await?;
    let is_match = |interface: &&InterfaceView| {
        wolfden_api::names::same(&interface.node, node)
            && wolfden_api::names::same(&interface.network, network)
    };
    if let Some(interface) = interfaces.iter().find(is_match) {
        *name = interface.name.clone();
    }
    Ok(())
}

pub(crate) async fn group_set(session: &Session, verb: GroupSet) -> Result<()> {
    match verb {
        GroupSet::List => {
            let sets = session.client.group_sets().await?;
            let rows =
                sets.iter().map(|s| [s.name.clone(), s.groups.join(", "), s.depends_on.join(", ")]);
            session.print(&sets, || output::table(&["Name", "Groups", "DependsOn"], rows))
        }
        GroupSet::Change(verb) => change_group_set(session, verb).await,
        GroupSet::Depend(verb) => run_dependency_verb(session, Kind::GroupSet, verb).await,
        GroupSet::Each(verb) => run_common_verb(session, Kind::GroupSet, verb).await,
    }
}

async fn change_group_set(session: &Session, verb: GroupSetChange) -> Result<()> {
    let client = &session.client;
    match verb {
        GroupSetChange::Create { name } => {
            session.change(client.create_group_set(&NewSet { name })).await
        }
        GroupSetChange::Delete(named) => {
            session.change(client.delete(Kind::GroupSet, &named.name)).await
        }
        GroupSetChange::Add { name, group } => {
            session.change(client.add_to_set(Kind::GroupSet, &name, &group)).await
        }
        GroupSetChange::Remove { name, group } => {
            session.change(client.remove_from_set(Kind::GroupSet, &name, &group)).await
        }
    }
}

/// Shows or changes the dependencies of a group or group set.
pub(super) async fn run_dependency_verb(
    session: &Session,
    kind: Kind,
    verb: DependencyVerb,
) -> Result<()> {
    let client = &session.client;
    match verb {
        DependencyVerb::Depend { name, expression: Some(expression) } => {
            session.change(client.set_dependencies(kind, &name, &Dependencies { expression })).await
        }
        DependencyVerb::Depend { name, expression: None } => {
            let Dependent { name, depends_on } = client.object(kind, &name).await?;
            session.print(&json!({ "Object": name, "DependsOn": depends_on }), || {
                output::table(&["Object", "DependsOn"], [[name, depends_on.join(", ")]])
            })
        }
        DependencyVerb::AddDependency { name, provider } => {
            session.change(client.add_dependency(kind, &name, &provider)).await
        }
        DependencyVerb::RemoveDependency { name, provider } => {
            session.change(client.remove_dependency(kind, &name, &provider)).await
        }
    }
}

pub(crate) async fn affinity_rule(session: &Session, verb: AffinityRule) -> Result<()> {
    match verb {
        AffinityRule::List => {
            let rules = session.client.affinity_rules().await?;
            let rows = rules
                .iter()
                .map(|r| [r.name.clone(), r.rule_type.to_string(), r.groups.join(", ")]);
            session.print(&rules, || output::table(&["Name", "RuleType", "Groups"], rows))
        }
        AffinityRule::Change(verb) => change_affinity_rule(session, verb).await,
        AffinityRule::Each(verb) => run_common_verb(session, Kind::AffinityRule, verb).await,
    }
}

async fn change_affinity_rule(session: &Session, verb: AffinityRuleChange) -> Result<()> {
    let client = &session.client;
    match verb {
        AffinityRuleChange::Create { name, rule_type } => {
            session.change(client.create_affinity_rule(&NewRule { name, rule_type })).await
        }
        AffinityRuleChange::Delete(named) => {
            session.change(client.delete(Kind::AffinityRule, &named.name)).await
        }
        AffinityRuleChange::Add { name, group } => {
            session.change(client.add_to_set(Kind::AffinityRule, &name, &group)).await
        }
        AffinityRuleChange::Remove { name, group } => {
            session.change(client.remove_from_set(Kind::AffinityRule, &name, &group)).await
        }
    }
}
