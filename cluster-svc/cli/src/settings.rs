//! `cluster restype`, `names` and `update-functional-level`.

use cluster_api::rpc::Kind;
use reqwest::Method;
use serde_json::{Value, json};

use super::args::{Each, Restype};
use super::client::Ask;
use super::session::{Session, members};
use super::trouble::Trouble;
use super::{objects, output, reload};
use cluster_view::{ClusterView, NameView, TypeView};

/// Update-ClusterFunctionalLevel.
pub(super) async fn update_level(session: &Session, what_if: bool) -> Result<(), Trouble> {
    let path = ["cluster", "functional-level"];
    let answer = session.client.ask(Ask::new(Method::POST, path).json(json!({ "WhatIf": what_if }))).await?;
    let cluster: ClusterView = session.read(&session.get(&["cluster"]).await?)?;
    session.print(&answer, || {
        let level = cluster.functional_level;
        Ok(if what_if {
            format!("The update is possible. The functional level is {level}.\n")
        } else {
            format!("The functional level is {level}.\n")
        })
    })
}

pub(super) async fn restype(session: &Session, verb: Restype) -> Result<(), Trouble> {
    match verb {
        Restype::List => {
            let answer = session.get(&["resource-types"]).await?;
            let types: Vec<TypeView> = session.read(&answer)?;
            let rows = types.iter().map(|t| [t.name.clone(), t.display_name.clone()]);
            let hints = if session.json { String::new() } else { reload::hints(session, None).await };
            session.print(&answer, || Ok(output::table(&["Name", "DisplayName"], rows) + &hints))
        }
        Restype::Reload(named) => reload::reload(session, &named.name).await,
        Restype::Register { name, dll, display, looks_alive, is_alive } => {
            let body = members([
                ("DllName", Some(Value::from(dll))),
                ("DisplayName", display.map(Value::from)),
                ("LooksAlivePollInterval", looks_alive.map(Value::from)),
                ("IsAlivePollInterval", is_alive.map(Value::from)),
            ]);
            session.send(Method::POST, &["resource-types", &name], Some(body)).await
        }
        // Carried out before a cluster was looked for.
        Restype::New(_) => Ok(()),
        Restype::Unregister(named) => session.send(Method::DELETE, &["resource-types", &named.name], None).await,
        Restype::Each(Each::Show(named)) => {
            session.show(&["resource-types", &named.name]).await?;
            let hints = if session.json { String::new() } else { reload::hints(session, Some(&named.name)).await };
            if hints.is_empty() { Ok(()) } else { session.say(&hints) }
        }
        Restype::Each(verb) => objects::each(session, Kind::ResourceType, verb).await,
    }
}

pub(super) async fn names(session: &Session) -> Result<(), Trouble> {
    let answer = session.get(&["names"]).await?;
    let names: Vec<NameView> = session.read(&answer)?;
    let rows = names.iter().map(|n| [n.name.clone(), n.addresses.join(", "), n.owner_node.clone(), n.resource.clone()]);
    session.print(&answer, || Ok(output::table(&["Name", "Addresses", "OwnerNode", "Resource"], rows)))
}

/// The columns of Get-ClusterOwnerNode.
pub(super) fn owners_table(object: &str, owners: &[String]) -> String {
    output::table(&["ClusterObject", "OwnerNodes"], [[object.to_owned(), format!("{{{}}}", owners.join(", "))]])
}
