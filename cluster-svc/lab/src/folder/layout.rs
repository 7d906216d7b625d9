//! Which nodes of a lab are on which network.
//!
//! With several networks, the Nth node listens at 127.K.0.N on each network K that it is on.

use std::path::Path;

use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_config::Document;
use wolfden_engine::{LayoutError, NetworkLayout};
use wolfden_node::durable_file::replace_file;

use crate::error::LabError;
use crate::folder::lab_dir::LabDir;
use crate::folder::node_list::NodeRecord;
use crate::folder::{LAYOUT_FILE, json_file, node_list};
use crate::options::LabOptions;

/// The layout that the options describe for these nodes.
pub(crate) fn layout_of_options(
    options: &LabOptions,
    nodes: &[NodeRecord],
) -> Result<NetworkLayout, LabError> {
    let highest = nodes.iter().map(|node| node.number).max().unwrap_or(0);
    Ok(NetworkLayout::new(highest, options.networks, resolve_subnets(&options.subnets, nodes)?)?)
}

/// The layout of a completed document, whose nodes are numbered in their order.
pub(crate) fn layout_of_document(document: &Document) -> NetworkLayout {
    let members = document.networks.iter().map(|network| {
        let nodes = (1..).zip(&document.nodes).filter(|(_, node)| network.has_node(&node.name));
        network.nodes.is_some().then(|| nodes.map(|(number, _)| number).collect())
    });
    NetworkLayout::described(members.collect())
}

/// Chooses the layout for an existing lab of these `nodes`, of which the `existing` ones are already in the
/// folder. Existing nodes may gain shared networks, but in a lab with subnets their networks cannot
/// change.
pub(crate) fn choose_layout(
    options: &LabOptions,
    folder: &LabDir,
    nodes: &[NodeRecord],
    existing: &[NodeRecord],
) -> Result<NetworkLayout, LabError> {
    let path = folder.path.join(LAYOUT_FILE);
    let io_error = |error| LabError::Directory { path: path.clone(), error };
    let stored =
        json_file::load(&path)?.unwrap_or_else(|| NetworkLayout::shared(folder.network_count()));

    if options.subnets.is_empty() && !stored.has_subnets() {
        let count = options.networks.unwrap_or(1).max(folder.network_count());
        return Ok(NetworkLayout::shared(count.max(stored.networks().last().map_or(1, u32::from))));
    }

    let layout = if options.subnets.is_empty() && options.networks.is_none() {
        stored.clone()
    } else {
        layout_of_options(options, nodes)?
    };

    if let Some(node) = nodes.iter().find(|node| layout.networks_of(node.number).next().is_none()) {
        return Err(LayoutError::NodeWithoutNetwork(node.number).into());
    }
    if let Some(node) = existing
        .iter()
        .find(|node| !layout.networks_of(node.number).eq(stored.networks_of(node.number)))
    {
        return Err(LabError::OtherSubnets { path: folder.path.clone(), node: node.name.clone() });
    }

    if layout != stored {
        save_layout(&folder.path, &layout).map_err(io_error)?;
    }
    Ok(layout)
}

/// Replaces the node names in each subnet with node numbers.
fn resolve_subnets(
    subnets: &[Vec<String>],
    nodes: &[NodeRecord],
) -> Result<Vec<Vec<u32>>, LabError> {
    let number = |name: &String| match node_list::find(nodes, name) {
        Some(node) => Ok(node.number),
        None => {
            let nodes = nodes.iter().map(|node| node.name.clone()).collect();
            Err(LabError::UnknownSubnetNode { name: name.clone(), nodes })
        }
    };
    subnets.iter().map(|subnet| subnet.iter().map(number).collect()).collect()
}

/// Returns `layout` with a new node added to the given subnets.
///
/// # Errors
/// `ERROR_INVALID_PARAMETER` if there is no such subnet, or the node would be on no network.
pub(crate) fn layout_with_node(
    layout: &NetworkLayout,
    node: u32,
    subnets: &[u8],
) -> Result<NetworkLayout, Refusal> {
    let lab_subnets: Vec<u8> = layout.subnet_networks().collect();
    let extended = layout.with_node(node, subnets);
    if subnets.iter().all(|subnet| lab_subnets.contains(subnet))
        && extended.networks_of(node).next().is_some()
    {
        return Ok(extended);
    }

    let numbers: Vec<String> = lab_subnets.iter().map(u8::to_string).collect();
    let text = match numbers.is_empty() {
        true => {
            "this lab has no subnets, so a new node joins every network; omit --subnet".to_owned()
        }
        false => format!(
            "specify the new node's subnets with --subnet; the lab's subnets are {}",
            numbers.join(", ")
        ),
    };
    Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text))
}

pub(crate) fn save_layout(directory: &Path, layout: &NetworkLayout) -> std::io::Result<()> {
    replace_file(&directory.join(LAYOUT_FILE), &serde_json::to_vec(layout)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn folder_keeps_its_subnets() {
        let temp = tempfile::tempdir().expect("temp dir");
        let folder = LabDir::acquire(Some(&temp.path().join("lab"))).await.expect("free");
        let record = |number| NodeRecord { name: format!("n{number}"), number, is_evicted: false };
        let records: Vec<NodeRecord> = (1..=4).map(record).collect();
        let choose = |subnets: &[&[u32]], nodes: usize, known: usize| {
            let subnets = subnets
                .iter()
                .map(|nodes| nodes.iter().map(|number| format!("N{number}")).collect())
                .collect();
            let options = LabOptions { subnets, ..LabOptions::default() };
            let layout = choose_layout(&options, &folder, &records[..nodes], &records[..known]);
            layout.map(|layout| {
                records[..nodes]
                    .iter()
                    .flat_map(|node| layout.networks_of(node.number))
                    .collect::<Vec<_>>()
            })
        };
        assert!(matches!(
            choose(&[&[1, 2], &[3, 4]], 3, 0),
            Err(LabError::UnknownSubnetNode { .. })
        ));
        assert_eq!(choose(&[&[1, 2], &[3]], 3, 0).expect("a new lab"), [1, 1, 2]);
        assert_eq!(choose(&[], 3, 3).expect("the same lab"), [1, 1, 2]);
        assert!(
            matches!(choose(&[&[1], &[2, 3]], 3, 3), Err(LabError::OtherSubnets { node, .. }) if node == "n2")
        );
        assert!(
            matches!(choose(&[], 4, 3), Err(LabError::Layout(_))),
            "the new node is in no subnet"
        );
        assert_eq!(choose(&[&[1, 2], &[3, 4]], 4, 3).expect("a further node"), [1, 1, 2, 2]);
    }
}
