//! Separates the nodes if the lab's file asks for that, and imposes the active faults on their programs.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use wolfden_api::built_in_types::Class;
use wolfden_engine::NetworkLayout;

use crate::machines::Switch;
use crate::machines::protocol::{Cut, Layout, Node};
use crate::state::node::LabNode;
use crate::state::{LabState, MutableState, address_on};

/// Starts the switch. Where that is impossible, the nodes share this computer's network.
pub(crate) async fn start(lab: &Arc<LabState>) {
    if !lab.settings.wants_separation() {
        return;
    }
    let shared_dir = lab.directory.join("shared");
    match Switch::start(&lab.folder.temp_root, &shared_dir, layout(lab)).await {
        Ok((switch, mut warnings)) => {
            lab.switch.get_or_init(|| switch);
            let lab = Arc::clone(lab);
            tokio::spawn(async move {
                while let Ok(Some(text)) = warnings.next_line().await {
                    report(&lab, text);
                }
                report(&lab, "the nodes have lost their network".to_owned());
            });
        }
        Err(error) => lab.emit_remark(
            format!("the nodes share this computer's network and host name, because {error}"),
            None,
        ),
    }
}

/// Gives the switch the current nodes and cuts.
pub(crate) async fn push(lab: &LabState) {
    if let Some(switch) = lab.switch.get()
        && let Err(error) = switch.set_layout(|| layout(lab)).await
    {
        report(lab, format!("the nodes' network was not updated: {error}"));
    }
}

/// Makes the servers that have just started reachable.
pub(crate) async fn refresh(lab: &LabState) {
    if let Some(switch) = lab.switch.get() {
        // The switch reports a failure that lasts.
        let _ = switch.refresh().await;
    }
}

fn report(lab: &LabState, problem: String) {
    let is_stopping = lab.state().is_stopping;
    if !is_stopping && lab.state().network_problems.insert(problem.clone()) {
        lab.emit_remark(problem, None);
    }
}

fn layout(lab: &LabState) -> Layout {
    let document = lab.options.file.as_ref().map_or(&lab.document, |file| &file.document);
    let addresses = document.resources().filter(|(_, resource)| resource.class() == Class::Address);
    let addresses = addresses.filter_map(|(_, resource)| resource.text("Address")?.parse().ok());
    Layout {
        role_addresses: addresses.collect(),
        // Replicas that are roles can be written for a shared network, with a port for each.
        shares_localhost: lab.settings.services.is_empty(),
        ..layout_of(&lab.layout(), &lab.state())
    }
}

fn layout_of(networks: &NetworkLayout, state: &MutableState) -> Layout {
    let number = |node: &LabNode| node.number as u16;
    let networks_of = |node: &LabNode| networks.networks_of(node.number).collect::<Vec<u8>>();
    let address = |network: u8, node: &LabNode| match address_on(network, node) {
        IpAddr::V4(address) => address,
        IpAddr::V6(_) => Ipv4Addr::LOCALHOST,
    };
    let is_pulled =
        |name: &String, network: u8| state.faults.cables.contains(&(name.clone(), network));

    let mut layout = Layout::default();
    for (to, receiver) in state.ordered_members() {
        let near = networks_of(receiver);
        let addresses = near.iter().map(|network| address(*network, receiver)).collect();
        layout.nodes.push(Node { name: to.clone(), number: number(receiver), addresses });
        let mut cut = |from: Option<u16>, address: Option<Ipv4Addr>| {
            layout.cuts.push(Cut { from, to: number(receiver), address });
        };

        if near.iter().all(|network| is_pulled(to, *network)) {
            cut(None, None);
        } else {
            for network in near.iter().filter(|network| is_pulled(to, **network)) {
                cut(None, Some(address(*network, receiver)));
            }
        }

        for (from, sender) in state.members.iter().filter(|(from, _)| *from != to) {
            let far = networks_of(sender);
            let works = |network: &u8| {
                !is_pulled(from, *network)
                    && !is_pulled(to, *network)
                    && !state.faults.network_links.contains(&(from.clone(), to.clone(), *network))
            };
            // The networks that only one of the two nodes is on are routed to each other.
            let has_own =
                |own: &[u8], other: &[u8]| own.iter().any(|n| !other.contains(n) && works(n));
            let has_route = near.iter().any(|network| far.contains(network) && works(network))
                || has_own(&near, &far) && has_own(&far, &near);
            if !has_route || state.faults.links.contains(&(from.clone(), to.clone())) {
                cut(Some(number(sender)), None);
                continue;
            }
            for (own, node) in [(&near, receiver), (&far, sender)] {
                for network in own.iter().filter(|network| !works(network)) {
                    cut(Some(number(sender)), Some(address(*network, node)));
                }
            }
        }
    }
    layout
}
