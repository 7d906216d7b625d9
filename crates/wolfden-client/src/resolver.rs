//! Finds the cluster and the node that a computer name refers to, as DNS does for Windows.
//!
//! `OpenCluster` and `cluster --cluster` call [`resolve`], and the PowerShell modules call it
//! through `cluster token`. Cluster names take precedence over node names, and node names over
//! online network names. Wolfden has no domain, so a full name may end in any domain.

use std::net::Ipv4Addr;

use serde::Deserialize;
use wolfden_api::names::same;

use crate::discovery::{self, DEFAULT_PORT, LabRecord, NO_CLUSTER};
use crate::session::{self, Session};

/// The result of resolving a name or an address.
#[derive(Clone, Debug)]
pub struct Destination {
    /// The address of the cluster.
    pub address: String,
    matched: Match,
}

#[derive(Clone, Debug, PartialEq)]
enum Match {
    Address,
    /// The cluster's own name.
    Cluster(String),
    /// The name of this node, or a network name that it owns.
    Node(String),
}

/// Why a name could not be resolved.
#[derive(Debug)]
pub enum Error {
    /// None of these clusters has the name.
    Unknown { clusters: Vec<String> },
    /// The local cluster cannot be asked for its names. `code` is a Win32 code.
    Unreachable { address: String, code: u32 },
}

/// Resolves a name or an address. The cluster that this process is configured to use is searched
/// before the labs, because most labs have the same node names.
///
/// # Errors
/// If no cluster is known to have the name.
pub fn resolve(name: &str, list_labs: fn() -> Vec<LabRecord>) -> Result<Destination, Error> {
    if is_address(name) {
        return Ok(Destination::at(name.to_owned()));
    }

    let mut clusters = list_labs();
    let mut failure = None;
    if let Some(address) = preferred_address(&clusters) {
        match describe(&address, &clusters) {
            Ok(preferred) => {
                clusters.retain(|lab| lab.url != preferred.url);
                clusters.insert(0, preferred);
            }
            Err(code) => failure = Some(Error::Unreachable { address, code }),
        }
    }

    match (search(name, &clusters, fetch_network_names), failure) {
        // The unreachable cluster may have a node or a role of the same name.
        (None | Some(Destination { matched: Match::Node(_), .. }), Some(failure)) => Err(failure),
        (Some(destination), _) => Ok(destination),
        (None, None) => Err(Error::Unknown {
            clusters: clusters.into_iter().map(|cluster| cluster.name).collect(),
        }),
    }
}

impl Destination {
    /// The cluster at an address.
    pub fn at(address: String) -> Destination {
        Destination { address, matched: Match::Address }
    }

    /// The node that has or owns the name. For the cluster's own name, this sends a request.
    pub fn find_node(&self) -> Option<String> {
        match &self.matched {
            Match::Address => None,
            Match::Cluster(name) => find_owner(name, fetch_network_names(&self.address)),
            Match::Node(node) => Some(node.clone()),
        }
    }
}

/// Whether a name refers to this computer, and so selects the same cluster as no name.
pub fn is_this_computer(name: &str) -> bool {
    matches!(name, "." | "127.0.0.1") || same(name, "localhost")
}

/// Whether a text is a URL or has a port, and so needs no search.
pub fn is_address(text: &str) -> bool {
    text.contains([':', '/']) || text == NO_CLUSTER
}

/// Whether `name` is the short or the full name of `computer`.
pub(crate) fn is_name_of(computer: &str, name: &str) -> bool {
    let is_full_name = name.match_indices('.').any(|(dot, _)| same(computer, &name[..dot]));
    same(computer, name) || (is_full_name && name.parse::<Ipv4Addr>().is_err())
}

/// The address of the cluster to search first: the configured one, or the default address if
/// nothing is configured and there are no labs.
fn preferred_address(labs: &[LabRecord]) -> Option<String> {
    let configured =
        match discovery::configured_endpoint().filter(|endpoint| endpoint != NO_CLUSTER) {
            Some(name) if !is_address(&name) => {
                search(&name, labs, fetch_network_names).map(|found| found.address)
            }
            address => address,
        };
    configured.or_else(|| labs.is_empty().then(discovery::default_address))
}

/// The names of a cluster and its nodes. A lab's record has them even while none of its nodes is
/// running.
fn describe(address: &str, labs: &[LabRecord]) -> Result<LabRecord, u32> {
    if let Some(lab) = labs.iter().find(|lab| lab.is_at(address)) {
        return Ok(lab.clone());
    }

    let session = Session::open(address, None)?;
    let nodes = session.nodes().into_iter().map(|node| node.name).collect();
    Ok(LabRecord {
        url: address.to_owned(),
        name: session.cluster()?.name,
        nodes,
        ..LabRecord::default()
    })
}

/// Looks for `name` among the cluster names, then the node names, then the online network names. An
/// IPv4 address that matches none of them is taken as a cluster on the default port.
fn search(
    name: &str,
    clusters: &[LabRecord],
    network_names: fn(&str) -> Vec<NetworkName>,
) -> Option<Destination> {
    if let Some(cluster) = clusters.iter().find(|cluster| is_name_of(&cluster.name, name)) {
        return Some(Destination {
            address: cluster.url.clone(),
            matched: Match::Cluster(cluster.name.clone()),
        });
    }

    for cluster in clusters {
        // A node name may contain dots, so the longest match wins.
        if let Some(node) =
            cluster.nodes.iter().filter(|node| is_name_of(node, name)).max_by_key(|node| node.len())
        {
            return Some(Destination {
                address: cluster.url.clone(),
                matched: Match::Node(node.clone()),
            });
        }
    }

    for cluster in clusters {
        if let Some(owner) = find_owner(name, network_names(&cluster.url)) {
            return Some(Destination { address: cluster.url.clone(), matched: Match::Node(owner) });
        }
    }

    let host: Ipv4Addr = name.parse().ok()?;
    Some(Destination::at(format!("{host}:{DEFAULT_PORT}")))
}

/// An entry of `GET /names`. libclusapi cannot use `wolfden_view::NameView` without linking the
/// engine.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct NetworkName {
    name: String,
    aliases: Vec<String>,
    addresses: Vec<String>,
    owner_node: String,
}

impl NetworkName {
    fn has_name_or_address(&self, text: &str) -> bool {
        let mut hosts =
            self.aliases.iter().chain([&self.name]).filter_map(|name| name.split('.').next());
        hosts.any(|host| is_name_of(host, text))
            || self.addresses.iter().any(|address| address == text)
    }
}

fn find_owner(name: &str, online: Vec<NetworkName>) -> Option<String> {
    online.into_iter().find(|entry| entry.has_name_or_address(name)).map(|entry| entry.owner_node)
}

/// A cluster that does not respond counts as having no name online.
fn fetch_network_names(address: &str) -> Vec<NetworkName> {
    let body = session::fetch(address, "/api/v1/names", session::READ_TIMEOUT).unwrap_or_default();
    serde_json::from_slice(&body).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(name: &str, expected: Option<(&str, Match)>) {
        let labs = r#"[{"url": "new", "name": "MAIL", "nodes": ["n1", "shop", "127"]},
                       {"url": "old", "name": "SHOP", "nodes": ["n1", "web.2", "web"]}]"#;
        let labs: Vec<LabRecord> = serde_json::from_str(labs).expect("valid JSON");
        let found = search(name, &labs, |address| {
            let names = r#"[{"Name": "SQL", "Aliases": ["orders.example.com"], "Addresses": ["127.0.9.1"],
                             "OwnerNode": "web"}]"#;
            serde_json::from_str(if address == "old" { names } else { "[]" }).expect("valid JSON")
        });
        assert_eq!(
            found.as_ref().map(|found| (found.address.as_str(), found.matched.clone())),
            expected,
            "{name}"
        );
    }

    #[test]
    fn finds_short_and_full_names() {
        for domain in ["", ".example.com", ".example.com."] {
            check(&format!("shop{domain}"), Some(("old", Match::Cluster("SHOP".into()))));
            check(&format!("N1{domain}"), Some(("new", Match::Node("n1".into()))));
            check(&format!("web.2{domain}"), Some(("old", Match::Node("web.2".into()))));
            check(&format!("sql{domain}"), Some(("old", Match::Node("web".into()))));
            check(&format!("orders{domain}"), Some(("old", Match::Node("web".into()))));
            check(&format!("n10{domain}"), None);
            check(domain, None);
        }
    }

    #[test]
    fn ip_address_is_that_of_a_role_or_gets_the_default_port() {
        check("127.0.9.1", Some(("old", Match::Node("web".into()))));
        check("127.0.9.2", Some(("127.0.9.2:7820", Match::Address)));
    }

    #[test]
    fn distinguishes_this_computer_addresses_and_names() {
        assert!([".", "LocalHost", "127.0.0.1"].into_iter().all(is_this_computer));
        assert!(!["", "LAB", "127.0.0.1:7820", "localhost:1"].into_iter().any(is_this_computer));
        assert!(["127.0.0.1:7820", "https://n1", "localhost:1"].into_iter().all(is_address));
        assert!(!["LAB", "n1.example.com", "127.0.0.1"].into_iter().any(is_address));
    }
}
