//! Separates the nodes unless the lab's file forbids that, and imposes the active faults on their programs.

use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, fs};

use rustix::process::{getegid, geteuid};
use wolfden_api::built_in_types::Class;
use wolfden_engine::NetworkLayout;

use crate::machines::Switch;
use crate::machines::protocol::{Cut, Folders, Layout, Node, Notice};
use crate::state::node::LabNode;
use crate::state::{LabState, MutableState, address_on};

/// Starts the switch. Where that is impossible, the nodes share this computer's network.
pub(crate) async fn start(lab: &Arc<LabState>) {
    if !lab.settings.wants_separation() {
        return;
    }
    match Switch::start(&lab.folder.temp_root, folders(lab), layout(lab)).await {
        Ok((switch, mut notices)) => {
            lab.switch.get_or_init(|| switch);
            let lab = Arc::clone(lab);
            tokio::spawn(async move {
                while let Ok(Some(line)) = notices.next_line().await {
                    match serde_json::from_str(&line).unwrap_or(Notice::Remark(line)) {
                        Notice::NetworkProblem(text) => report(&lab, text),
                        Notice::SharedFolder(text) => {
                            lab.state().shared_folders.push(text.clone());
                            lab.emit_remark(text, None);
                        }
                        Notice::Remark(text) => lab.emit_remark(text, None),
                    }
                }
                report(&lab, "the nodes have lost their network".to_owned());
            });
        }
        Err(error) => lab.emit_remark(
            format!(
                "the nodes share this computer's network, host name and files, because {error}"
            ),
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

/// Files are private only where a client judges the data. Elsewhere, users want to see what their
/// scripts write.
fn folders(lab: &LabState) -> Folders {
    let project = lab.project.clone();
    let mut folders = Folders { lab: lab.directory.clone(), project, ..Folders::default() };
    let document = lab.options.file.as_ref().map_or(&lab.document, |file| &file.document);
    let keeps_client = lab.options.file.is_none() && lab.state().client_command.is_some();
    let gets_client = lab.options.file.is_some() || lab.is_first_run;
    if !keeps_client && !(gets_client && document.client.is_some()) {
        return folders;
    }

    let temporary = ["/tmp", "/var/tmp", "/dev/shm"].map(PathBuf::from);
    folders.private.extend(temporary.into_iter().chain(env::home_dir()));
    folders.private.insert(folders.project.clone());

    let (user, group) = (geteuid(), getegid().as_raw());
    if !user.is_root() && folders.project.metadata().is_ok_and(|found| found.gid() != group) {
        let text = "a node cannot write to the project's files that belong to another group than \
            your primary one; list such folders in `shared` under [lab]";
        lab.emit_remark(text.to_owned(), None);
    }

    folders.shared.extend([lab.directory.clone(), lab.folder.temp_root.clone()]);
    for text in &lab.settings.shared {
        let in_home = text.strip_prefix("~/").zip(env::home_dir());
        let folder = in_home.map_or(folders.project.join(text), |(rest, home)| home.join(rest));
        // Otherwise each node would create its own.
        if !folder.exists()
            && let Err(error) = fs::create_dir_all(&folder)
        {
            lab.emit_remark(format!("{} cannot be shared: {error}", folder.display()), None);
        }
        folders.stated.insert(folder.clone());
        folders.shared.insert(folder);
    }
    // The built-in witnesses and disks share their own folders when they open them.
    let witness = document.quorum.as_ref().and_then(|quorum| quorum.witness.as_deref());
    if let Some((_, witness)) = witness.and_then(|name| document.resource(name)) {
        let paths = witness.parameters.keys().filter_map(|name| witness.text(name)).map(Path::new);
        // A device that is a file may not exist yet.
        let paths = paths.filter(|path| path.is_absolute());
        let paths = paths.filter_map(|path| if path.exists() { Some(path) } else { path.parent() });
        folders.shared.extend(paths.filter(|_| witness.class() == Class::Other).map(Into::into));
    }
    folders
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
