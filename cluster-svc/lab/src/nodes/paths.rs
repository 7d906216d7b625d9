//! Brings the nodes' paths to each other and to the storage in line with the active faults.
//!
//! A node is sent its cut links and pulled cables. A cut storage path is a file in the folder where
//! the node keeps its process files. Every quorum device access checks for that file first, and
//! fails as for a device that is not ready (21 ERROR_NOT_READY). So a cut outlives a restart of the
//! node, as a pulled cable does. A single device, such as the witness, is cut off by naming it in a
//! second file there.

use std::net::SocketAddr;
use std::time::Duration;

use clusres::storage::device::{CUT_FILE, StoragePath};
use futures_util::future::join_all;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_node::arbitration_record;
use wolfden_node::arbitration_record::ArbitrationEvent;
use wolfden_node::lab_endpoints::{
    ADDRESSES_PATH, Addresses, CABLES_PATH, CUT_PATH, CutRequest, Unplugged,
};
use wolfden_os::private_files;

use crate::nodes::separation;
use crate::state::node::{Device, LabNode, LinkDelivery};
use crate::state::{LabState, MutableState, address_on};

/// Timeout for sending a node its cut links or its peers' addresses.
const PUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// Sends each running node the others' addresses, if they have changed. Nodes that lost quorum
/// because ports changed could not agree on the new ones themselves.
pub(crate) async fn push_addresses(lab: &LabState) {
    let mut outdated = Vec::new();
    {
        let state = lab.state();
        for (name, member) in &state.members {
            let Some(api) = member.api() else { continue };
            let current = peer_addresses(&state, name);
            if current.iter().any(|(id, address)| member.sent_addresses.get(id) != Some(address)) {
                outdated.push((name.clone(), api.to_owned(), current));
            }
        }
    }

    let sent = outdated.into_iter().map(|(name, api, current)| async move {
        let request = lab.client.post(lab.token.url(&api, ADDRESSES_PATH));
        let response = request.timeout(PUSH_TIMEOUT).json(&current).send().await;
        (name, current, response.is_ok_and(|response| response.status().is_success()))
    });
    for (name, current, is_delivered) in join_all(sent).await {
        if let Some(member) = lab.state().members.get_mut(&name)
            && is_delivered
        {
            member.sent_addresses = current;
        }
    }
}

/// Sends each running node its cut links and pulled cables, if they have changed.
pub(crate) async fn push_links(lab: &LabState) {
    separation::push(lab).await;
    let _guard = lab.link_push.lock().await;
    let mut outdated = Vec::new();
    {
        let mut state = lab.state();
        for member in state.members.values_mut() {
            if member.links == LinkDelivery::Outdated && member.api().is_some() {
                member.links = LinkDelivery::Sent;
            }
        }
        for (name, member) in &state.members {
            if member.links == LinkDelivery::Sent
                && let Some(api) = member.api()
            {
                let cuts = cut_requests(lab, &state, name, member);
                let unplugged = unplugged_addresses(lab, &state, name, member);
                outdated.push((name.clone(), api.to_owned(), cuts, unplugged));
            }
        }
    }

    // All at the same time: a partition begins for all nodes at about the same moment.
    let pushes = outdated.iter().map(|(name, api, cuts, unplugged)| async move {
        let post = |path: &str| lab.client.post(lab.token.url(api, path)).timeout(PUSH_TIMEOUT);
        let mut posts = vec![post(CABLES_PATH).json(unplugged).send()];
        posts.extend(cuts.iter().map(|cut| post(CUT_PATH).json(cut).send()));
        let is_delivered = join_all(posts)
            .await
            .into_iter()
            .all(|response| response.is_ok_and(|response| response.status().is_success()));
        (name, is_delivered)
    });

    // A node whose links have changed again in the meantime stays outdated.
    for (name, is_delivered) in join_all(pushes).await {
        if let Some(member) = lab.state().members.get_mut(name)
            && is_delivered
            && member.links == LinkDelivery::Sent
        {
            member.links = LinkDelivery::Current;
        }
    }
}

/// Whether one direction of a link is cut as a whole. A cut on the only network has that effect.
pub(crate) fn is_link_cut(lab: &LabState, state: &MutableState, from: &str, to: &str) -> bool {
    state.faults.links.contains(&(from.to_owned(), to.to_owned()))
        || !lab.layout().has_several()
            && state.faults.network_links.contains(&(from.to_owned(), to.to_owned(), 1))
}

/// The state of all links of the node `name`, cut or not. For each peer there is one request
/// for the whole link, and one for each network.
fn cut_requests(
    lab: &LabState,
    state: &MutableState,
    name: &str,
    member: &LabNode,
) -> Vec<CutRequest> {
    let is_cut = |from: &str, to: &str| is_link_cut(lab, state, from, to);
    let is_cut_on = |network: u8, from: &str, to: &str| {
        state.faults.network_links.contains(&(from.to_owned(), to.to_owned(), network))
    };

    let mut requests = Vec::new();
    for (other, peer) in state.members.iter().filter(|(other, _)| *other != name) {
        let Some(node) = state.id_of(peer) else { continue };
        requests.push(CutRequest {
            node,
            incoming: is_cut(other, name),
            outgoing: is_cut(name, other),
            at: None,
            quality: Some(state.sites.quality_between(&name.to_owned(), other)),
        });
        for (network, address) in lab.interfaces_of(member) {
            requests.push(CutRequest {
                node,
                incoming: is_cut_on(network, other, name),
                outgoing: is_cut_on(network, name, other),
                at: Some(address),
                quality: None,
            });
        }
    }
    requests
}

/// The addresses of all running nodes except `name`, by node id.
fn peer_addresses(state: &MutableState, name: &str) -> Addresses {
    state
        .members
        .iter()
        .filter(|(other, member)| *other != name && member.api().is_some())
        .filter_map(|(_, member)| Some((state.id_of(member)?, member.ready.as_ref()?.peer.clone())))
        .collect()
}

/// The addresses of a node whose cables are pulled.
fn unplugged_addresses(
    lab: &LabState,
    state: &MutableState,
    name: &str,
    member: &LabNode,
) -> Unplugged {
    let address = |network: &u8| match lab.layout().has_several() {
        true => Some(address_on(*network, member)),
        false => member.ready.as_ref()?.peer.parse().ok().map(|address: SocketAddr| address.ip()),
    };
    state.faults.pulled_cables(&name.to_owned()).filter_map(address).collect()
}

/// Cuts or restores the storage path of a node.
///
/// # Errors
/// `ERROR_CLUSTER_NODE_NOT_FOUND` for an unknown node, `ERROR_ACCESS_DENIED` when the file
/// cannot be made or removed.
pub(crate) fn set_storage(lab: &LabState, name: &str, cut: bool) -> Result<(), Refusal> {
    lab.require_state(name, "known", |_| true)?;
    let run_dir = lab.state().members.get(name).map(LabNode::run_dir).unwrap_or_default();
    let storage = StoragePath::for_node(&run_dir);
    if storage.is_cut() == cut {
        return Ok(());
    }

    let path = run_dir.join(CUT_FILE);
    let marked = private_files::create_dir(&run_dir).and_then(|()| storage.set_cut(cut));
    lab.state().faults.set_storage(name.to_owned(), storage.is_cut());
    // Record the cut before the disks are unmounted, which takes time and makes resources fail.
    lab.record_cuts();
    let cut_at = lab.history.now();
    let resources = marked.and_then(|()| lab.mounts_of(name).set_cut(cut)).map_err(|error| {
        let text = format!("{}: {error}; the storage path of {name} is unchanged", path.display());
        Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Node", name)
    })?;
    if !resources.is_empty() {
        // Their failures may have been recorded already.
        let fact = wolfden_history::Fact::KilledWithStorage { node: name.to_owned(), resources };
        lab.history.record_at(cut_at, fact);
    }
    write_storage_links(lab)?;

    let outcome =
        if cut { "was cut, so the node cannot reach any disk or share" } else { "was restored" };
    lab.emit_info(format!("the storage path of {name} {outcome}"), Some(name));
    Ok(())
}

/// Brings every node's paths to storage in line with the sites, the cables and the devices that
/// are cut off.
pub(crate) fn write_storage_links(lab: &LabState) -> Result<(), Refusal> {
    lab.names().iter().try_for_each(|name| {
        write_storage_link(&mut lab.state(), name).map_err(|error| {
            let text = format!(
                "{}: {error}; the storage path of {name} is unchanged",
                lab.directory.join(name).display()
            );
            Refusal::new(win32::ERROR_ACCESS_DENIED, text).with_fact("Node", name)
        })
    })
}

/// The devices that a node cannot reach, even if its own storage path is intact.
pub(crate) fn unreachable_devices<'a>(state: &'a MutableState, name: &str) -> Vec<&'a Device> {
    let lost_share = state.members.get(name).and_then(|member| member.lost_share.as_ref());
    let has_path = state.sites.path_to_device(&name.to_owned(), &()).is_some();
    let unreachable_witness = state.witness.as_ref().filter(|_| !has_path);
    state.faults.devices.iter().chain(lost_share).chain(unreachable_witness).collect()
}

/// Writes the state of a node's storage path, for the node's processes to read.
pub(crate) fn write_storage_link(state: &mut MutableState, name: &str) -> std::io::Result<()> {
    let devices: Vec<Device> = unreachable_devices(state, name).into_iter().cloned().collect();
    let Some(member) = state.members.get_mut(name) else { return Ok(()) };
    let link = state.sites.path_to_device(&name.to_owned(), &());
    let distant_witness = state.witness.as_ref().zip(link.filter(|link| !link.is_ideal()));
    if !devices.is_empty() || distant_witness.is_some() {
        private_files::create_dir(&member.run_dir())?;
    }

    let storage = StoragePath::for_node(&member.run_dir());
    storage.set_distant_device(distant_witness.map(|(witness, link)| (&*witness.id, link)))?;
    storage.set_cut_devices(devices.iter().map(|device| (&*device.id, &*device.name)))?;

    let is_witness_cut = storage.is_cut() || devices.iter().any(|device| device.is_witness);
    if member.is_witness_cut == is_witness_cut {
        return Ok(());
    }
    member.is_witness_cut = is_witness_cut;
    arbitration_record::append(
        &member.dir.with_file_name("shared"),
        name,
        ArbitrationEvent::StorageCut(is_witness_cut),
    )
}

#[cfg(test)]
mod tests {
    use wolfden_server::startup::ReadyLine;

    use super::*;
    use crate::folder::lab_dir::LabDir;
    use crate::state::node::ServiceProcess;

    #[tokio::test]
    async fn links_that_change_during_a_push_are_sent_again() {
        let options = crate::LabOptions { nodes: Some(1), ..Default::default() };
        let temp = tempfile::tempdir().expect("temp dir");
        let folder = LabDir::acquire(Some(temp.path())).await.expect("free");
        let mut lab = LabState::new(options, folder, "http://127.0.0.1:1".into()).expect("created");
        // A token that identifies no certificate authority is sent without TLS.
        lab.token.text = "plain".into();
        lab.client = lab.token.client_builder().build().expect("a client");

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let api = format!("http://{}", listener.local_addr().expect("bound"));
        tokio::spawn(
            axum::serve(listener, axum::Router::new().fallback(async || ())).into_future(),
        );
        if let Some(node) = lab.state().members.get_mut("n1") {
            node.process = ServiceProcess::Running(0);
            node.ready =
                Some(ReadyLine { node: "n1".into(), id: 1, api, peer: String::new(), pid: 0 });
        }
        let change_links = async || {
            lab.state().members.get_mut("n1").expect("a member").links = LinkDelivery::Outdated;
        };

        change_links().await;
        // The second change happens while the push waits for the node's response.
        futures_util::future::join(push_links(&lab), change_links()).await;
        assert_eq!(lab.state().members["n1"].links, LinkDelivery::Outdated);
        push_links(&lab).await;
        assert_eq!(lab.state().members["n1"].links, LinkDelivery::Current);
    }
}
