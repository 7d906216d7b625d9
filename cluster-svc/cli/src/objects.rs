//! Commands common to all objects: show, rename, properties, control codes. And the nouns that have little else:
//! networks, network interfaces, group sets, affinity rules.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use clusreg::{Value as RegistryValue, ValueType};
use cluster_api::rpc::Kind;
use reqwest::Method;
use serde_json::{Map, Value, json};

use super::args::{AffinityRule, Depend, Each, GroupSet, Interface, Network};
use super::client::Ask;
use super::session::Session;
use super::trouble::Trouble;
use super::{assign, output};
use cluster_view::{InterfaceView, NetworkView, PropertyView, RuleView, SetView};

/// In place of a name: all objects of the kind.
pub(super) const ALL: &str = "*";

/// Common properties, in the address of an object.
pub(super) const PROPERTIES: &str = "properties";

/// Private properties.
pub(super) const PARAMETERS: &str = "parameters";

/// Where the objects of a kind are in the API.
pub(super) fn folder(kind: Kind) -> &'static str {
    match kind {
        Kind::Cluster => "cluster",
        Kind::Node => "nodes",
        Kind::Group => "groups",
        Kind::Resource => "resources",
        Kind::ResourceType => "resource-types",
        Kind::Network => "networks",
        Kind::NetInterface => "network-interfaces",
        Kind::GroupSet => "group-sets",
        Kind::AffinityRule => "affinity-rules",
    }
}

/// The segments of one object's address; the cluster has no name in it.
pub(super) fn place(kind: Kind, name: &str) -> Vec<&str> {
    if kind == Kind::Cluster { vec![folder(kind)] } else { vec![folder(kind), name] }
}

pub(super) async fn each(session: &Session, kind: Kind, verb: Each) -> Result<(), Trouble> {
    match verb {
        Each::Show(named) => session.show(&place(kind, &named.name)).await,
        Each::Rename { name, new_name } => {
            session.send(Method::PATCH, &place(kind, &name), Some(json!({ "Name": new_name }))).await
        }
        Each::Properties(given) => properties(session, kind, &given.name, &given.values).await,
        Each::Params(given) => parameters(session, kind, &given.name, &given.values).await,
        Each::Control { name, code, input } => control(session, kind, &name, &code, input.as_deref()).await,
    }
}

/// Whether values are asked for and none is set.
pub(super) fn is_question(words: &[String]) -> bool {
    words.iter().all(|word| !word.contains('='))
}

/// Common or private properties of an object, or of all: by object, then by name. Only the wanted ones, if any are named.
pub(super) async fn read_values(
    session: &Session,
    kind: Kind,
    name: &str,
    which: &str,
    wanted: &[String],
) -> Result<Vec<(String, Map<String, Value>)>, Trouble> {
    let names = if name == ALL && kind != Kind::Cluster {
        let all = session.get(&[folder(kind)]).await?;
        let name = |object: &Value| object["Name"].as_str().map(str::to_owned);
        all.as_array().into_iter().flatten().filter_map(name).collect()
    } else {
        vec![name.to_owned()]
    };
    let mut found = Vec::new();
    for object in names {
        let answer = session.get(&[&place(kind, &object)[..], &[which]].concat()).await?;
        let mut members = answer.as_object().cloned().unwrap_or_default();
        let is = |member: &str, wanted: &String| cluster_api::names::same(member, wanted);
        if let Some(missing) = wanted.iter().find(|w| name != ALL && !members.keys().any(|member| is(member, w))) {
            let known: Vec<&str> = members.keys().map(String::as_str).collect();
            let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
            return Err(Trouble::Argument(format!("'{missing}' is not among its {which}. There are: {known}.")));
        }
        members.retain(|member, _| wanted.is_empty() || wanted.iter().any(|wanted| is(member, wanted)));
        found.push((object, members));
    }
    Ok(found)
}

/// The JSON of what was read: the values, or with `*` the values of each object.
fn values_as_json(name: &str, found: &[(String, Map<String, Value>)]) -> Value {
    match found {
        [(_, values)] if name != ALL => Value::Object(values.clone()),
        all => all.iter().map(|(object, values)| (object.clone(), Value::Object(values.clone()))).collect(),
    }
}

/// Shows the common properties of an object, or sets those that are given.
pub(super) async fn properties(session: &Session, kind: Kind, name: &str, values: &[String]) -> Result<(), Trouble> {
    if !is_question(values) {
        let body = json!({ "Properties": assign::common(kind, values)? });
        return session.send(Method::PATCH, &place(kind, name), Some(body)).await;
    }
    let found = read_values(session, kind, name, PROPERTIES, values).await?;
    session.print(&values_as_json(name, &found), || {
        let mut text = String::new();
        for (object, values) in found.iter() {
            let mut rows = Vec::new();
            for (property, value) in values {
                let p: PropertyView = session.read(value)?;
                let note = match (p.read_only, p.value == p.default) {
                    (true, _) => "read-only",
                    (false, true) => "default",
                    (false, false) => "",
                };
                rows.push([property.clone(), output::shown(&p.value), p.kind, note.to_owned()]);
            }
            if name == ALL {
                text.push_str(&format!("{object}:\n"));
            }
            text.push_str(&output::table(&["Name", "Value", "Type", ""], rows));
        }
        Ok(text)
    })
}

/// Private properties, with the columns of Get-ClusterParameter.
pub(super) async fn parameters(session: &Session, kind: Kind, name: &str, values: &[String]) -> Result<(), Trouble> {
    if !is_question(values) {
        let place = [&place(kind, name)[..], &[PARAMETERS]].concat();
        return session.send(Method::PATCH, &place, Some(assign::private(values)?)).await;
    }
    let found = read_values(session, kind, name, PARAMETERS, values).await?;
    session.print(&values_as_json(name, &found), || {
        let rows = found.iter().flat_map(|(object, values)| {
            values.iter().map(|(parameter, v)| [object.clone(), parameter.clone(), output::shown(v)])
        });
        Ok(output::table(&["Object", "Name", "Value"], rows))
    })
}

pub(super) async fn control(
    session: &Session,
    kind: Kind,
    name: &str,
    code: &str,
    input: Option<&str>,
) -> Result<(), Trouble> {
    let number = match code.strip_prefix("0x").or_else(|| code.strip_prefix("0X")) {
        Some(hex) => u32::from_str_radix(hex, 16),
        None => code.parse(),
    };
    let number = number.map_err(|e| Trouble::Argument(format!("'{code}' is not a control code: {e}.")))?;
    let input = RegistryValue::parse(ValueType::BINARY, input.unwrap_or_default())
        .map_err(|e| Trouble::Argument(format!("--input: {e}.")))?;
    let body = json!({ "Code": number, "Input": BASE64.encode(input.as_bytes()) });
    let place = [&place(kind, name)[..], &["control"]].concat();
    let answer = session.client.ask(Ask::new(Method::POST, place).json(body)).await?;
    session.print(&answer, || {
        let output = answer["Output"].as_str().and_then(|text| BASE64.decode(text).ok()).unwrap_or_default();
        Ok(format!("{} {}\n{}", answer["Code"], output::shown(&answer["Name"]), hex_lines(&output)))
    })
}

/// Bytes as people compare them: 16 a line.
fn hex_lines(bytes: &[u8]) -> String {
    let line = |(at, chunk): (usize, &[u8])| {
        let hex: Vec<String> = chunk.iter().map(|b| format!("{b:02x}")).collect();
        let text: String = chunk.iter().map(|b| if b.is_ascii_graphic() { char::from(*b) } else { '.' }).collect();
        format!("{:04x}  {:<47}  {text}\n", at * 16, hex.join(" "))
    };
    bytes.chunks(16).enumerate().map(line).collect()
}

pub(super) async fn network(session: &Session, verb: Network) -> Result<(), Trouble> {
    match verb {
        Network::List => networks(session).await,
        Network::Priority { networks: order } if order.is_empty() => networks(session).await,
        Network::Priority { networks } => session.send(Method::PUT, &["networks"], Some(Value::from(networks))).await,
        Network::Each(verb) => each(session, Kind::Network, verb).await,
    }
}

/// The columns of Get-ClusterNetwork, in the order in which they are used.
async fn networks(session: &Session) -> Result<(), Trouble> {
    let answer = session.get(&["networks"]).await?;
    let networks: Vec<NetworkView> = session.read(&answer)?;
    let rows = networks.iter().map(|n| [n.name.clone(), n.state.clone(), n.role.to_string()]);
    session.print(&answer, || Ok(output::table(&["Name", "State", "Role"], rows)))
}

pub(super) async fn interface(session: &Session, verb: Interface) -> Result<(), Trouble> {
    let (node, network) = match verb {
        Interface::List { node, network } => (node, network),
        Interface::Each(mut verb) => {
            name_interface(session, &mut verb).await?;
            return each(session, Kind::NetInterface, verb).await;
        }
    };
    let answer = session.get(&["network-interfaces"]).await?;
    let mut all: Vec<InterfaceView> = session.read(&answer)?;
    let is = |wanted: &Option<String>, has: &str| wanted.as_ref().is_none_or(|w| cluster_api::names::same(w, has));
    all.retain(|one| is(&node, &one.node) && is(&network, &one.network));
    let rows = all.iter().map(|i| [i.name.clone(), i.node.clone(), i.network.clone(), i.state.clone()]);
    let answer = serde_json::to_value(&all).unwrap_or_default();
    session.print(&answer, || Ok(output::table(&["Name", "Node", "Network", "State"], rows)))
}

fn name_of(verb: &mut Each) -> &mut String {
    match verb {
        Each::Show(named) => &mut named.name,
        Each::Properties(given) | Each::Params(given) => &mut given.name,
        Each::Rename { name, .. } | Each::Control { name, .. } => name,
    }
}

/// An interface can be called by its ends, `NODE/NETWORK`, as cluster.exe does it with two options.
pub(super) async fn name_interface(session: &Session, verb: &mut Each) -> Result<(), Trouble> {
    let name = name_of(verb);
    let Some((node, network)) = name.split_once('/') else { return Ok(()) };
    let all: Vec<InterfaceView> = session.read(&session.get(&["network-interfaces"]).await?)?;
    let is = |one: &&InterfaceView| {
        cluster_api::names::same(&one.node, node) && cluster_api::names::same(&one.network, network)
    };
    if let Some(one) = all.iter().find(is) {
        *name = one.name.clone();
    }
    Ok(())
}

pub(super) async fn group_set(session: &Session, verb: GroupSet) -> Result<(), Trouble> {
    match verb {
        GroupSet::List => {
            let answer = session.get(&["group-sets"]).await?;
            let sets: Vec<SetView> = session.read(&answer)?;
            let rows = sets.iter().map(|s| [s.name.clone(), s.groups.join(", "), s.depends_on.join(", ")]);
            session.print(&answer, || Ok(output::table(&["Name", "Groups", "DependsOn"], rows)))
        }
        GroupSet::Create { name } => session.send(Method::POST, &["group-sets"], Some(json!({ "Name": name }))).await,
        GroupSet::Delete(named) => session.send(Method::DELETE, &["group-sets", &named.name], None).await,
        GroupSet::Add { name, group } => {
            session.send(Method::PUT, &["group-sets", &name, "groups", &group], None).await
        }
        GroupSet::Remove { name, group } => {
            session.send(Method::DELETE, &["group-sets", &name, "groups", &group], None).await
        }
        GroupSet::Depend(verb) => depend(session, Kind::GroupSet, verb).await,
        GroupSet::Each(verb) => each(session, Kind::GroupSet, verb).await,
    }
}

/// What a group or a group set waits for.
pub(super) async fn depend(session: &Session, kind: Kind, verb: Depend) -> Result<(), Trouble> {
    let folder = folder(kind);
    match verb {
        Depend::Depend { name, expression: Some(expression) } => {
            let body = json!({ "Expression": expression });
            session.send(Method::PUT, &[folder, &name, "dependencies"], Some(body)).await
        }
        Depend::Depend { name, expression: None } => {
            let answer = session.get(&[folder, &name]).await?;
            let shown = json!({ "Object": answer["Name"], "DependsOn": answer["DependsOn"] });
            session.print(&shown, || {
                let row = [output::shown(&shown["Object"]), output::shown(&shown["DependsOn"])];
                Ok(output::table(&["Object", "DependsOn"], [row]))
            })
        }
        Depend::AddDependency { name, provider } => {
            session.send(Method::POST, &[folder, &name, "dependencies", &provider], None).await
        }
        Depend::RemoveDependency { name, provider } => {
            session.send(Method::DELETE, &[folder, &name, "dependencies", &provider], None).await
        }
    }
}

pub(super) async fn affinity_rule(session: &Session, verb: AffinityRule) -> Result<(), Trouble> {
    match verb {
        AffinityRule::List => {
            let answer = session.get(&["affinity-rules"]).await?;
            let rules: Vec<RuleView> = session.read(&answer)?;
            let rows = rules.iter().map(|r| [r.name.clone(), r.rule_type.clone(), r.groups.join(", ")]);
            session.print(&answer, || Ok(output::table(&["Name", "RuleType", "Groups"], rows)))
        }
        AffinityRule::Create { name, rule_type } => {
            let body = json!({ "Name": name, "RuleType": rule_type.word() });
            session.send(Method::POST, &["affinity-rules"], Some(body)).await
        }
        AffinityRule::Delete(named) => session.send(Method::DELETE, &["affinity-rules", &named.name], None).await,
        AffinityRule::Add { name, group } => {
            session.send(Method::PUT, &["affinity-rules", &name, "groups", &group], None).await
        }
        AffinityRule::Remove { name, group } => {
            session.send(Method::DELETE, &["affinity-rules", &name, "groups", &group], None).await
        }
        AffinityRule::Each(verb) => each(session, Kind::AffinityRule, verb).await,
    }
}
