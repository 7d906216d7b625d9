//! The nodes' network: its members, their rules, and the ports that this computer opens for them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, Permissions};
use std::net::Ipv4Addr;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{future, io, thread};

use clusres::network::claim_records;
use netlink_socket2::NetlinkSocket;
use tokio::runtime::{Builder, Handle};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::directory::Directory;
use super::firewall::{self, Hook, Rule};
use super::listeners::{self, Listener, Protocol};
use super::namespaces::Namespaces;
use super::relay::Relay;
use super::{cables, rules};
use crate::machines::protocol::Layout;
use crate::print_line;

pub(super) struct Network {
    layout: Layout,
    machines: BTreeMap<u16, Machine>,
    directory: watch::Sender<Directory>,
    relay: Arc<Relay>,
    runtime: Handle,
    published: BTreeMap<Listener, JoinHandle<()>>,
    /// It belongs to this computer's network.
    netlink: NetlinkSocket,
    hosts_file: PathBuf,
    shared_dir: PathBuf,
    warnings: BTreeSet<String>,
}

/// A node's side of the network. It lasts as long as the switch, and passes to the next node that
/// has its number.
struct Machine {
    name: String,
    namespaces: Namespaces,
    /// See [`rules::routes`].
    own_ports: BTreeSet<Listener>,
    routes: Chain,
    drops: Chain,
    readdressing: Chain,
}

/// Rules that change.
#[derive(Default)]
struct Chain {
    rules: Vec<Rule>,
    version: Option<u64>,
    attempts: u64,
}

impl Network {
    pub(super) fn new(hosts_file: PathBuf, shared_dir: &Path) -> io::Result<Network> {
        let gateway = Namespaces::new()?;
        cables::create_bridge(&gateway)?;
        gateway.run(|netlink| firewall::create(netlink, Hook::DIVERT, &rules::of_gateway()))?;

        let event_loop = Builder::new_current_thread().enable_all().build()?;
        let runtime = event_loop.handle().clone();
        thread::Builder::new().spawn(move || event_loop.block_on(future::pending::<()>()))?;
        let (directory, receiver) = watch::channel(Directory::default());
        let relay =
            Arc::new(Relay { gateway, directory: receiver, connections_out: AtomicUsize::new(0) });
        runtime.block_on(async { relay.open_door() })?;

        Ok(Network {
            layout: Layout::default(),
            machines: BTreeMap::new(),
            directory,
            relay,
            runtime,
            published: BTreeMap::new(),
            netlink: NetlinkSocket::new(),
            hosts_file,
            shared_dir: shared_dir.to_owned(),
            warnings: BTreeSet::new(),
        })
    }

    pub(super) fn set_layout(&mut self, layout: Layout) -> io::Result<()> {
        if layout.nodes != self.layout.nodes {
            self.write_hosts_file(&layout)?;
        }
        for node in &layout.nodes {
            if !self.machines.contains_key(&node.number) {
                self.add_machine(node.number)?;
            }
            let machine = self.machines.get_mut(&node.number).expect("it was just added");
            if machine.name != node.name {
                let name = node.name.clone();
                machine.namespaces.run(move |_| Ok(nix::unistd::sethostname(name)?))?;
                machine.name.clone_from(&node.name);
                machine.own_ports.clear();
            }
        }
        self.layout = layout;
        self.refresh()
    }

    /// Brings the rules and the published ports in line with what listens now.
    pub(super) fn refresh(&mut self) -> io::Result<()> {
        let mut directory = self.directory.borrow().clone();
        for (number, machine) in &mut self.machines {
            let current = machine.namespaces.run(listeners::list)?;
            machine.own_ports.retain(|known| !known.is_ephemeral());
            machine.own_ports.extend(&current);
            directory.set_listeners(*number, current);
        }
        directory.set_holders(self.holders());
        if *self.directory.borrow() != directory {
            self.directory.send_replace(directory.clone());
        }

        self.publish(&directory);
        let mut outside = listeners::list(&mut self.netlink)?;
        outside.retain(|listener| !self.published.contains_key(listener));
        for (number, machine) in &mut self.machines {
            let drops = rules::drops(*number, &self.layout.cuts);
            machine.drops.set(&machine.namespaces, Hook::CUT, drops)?;
            let readdressing = rules::readdressing(&machine.own_ports);
            machine.readdressing.set(&machine.namespaces, Hook::READDRESS, readdressing)?;
            let routes = rules::routes(
                *number,
                &machine.own_ports,
                &directory,
                &outside,
                self.layout.shares_localhost,
            );
            machine.routes.set(&machine.namespaces, Hook::ROUTE, routes)?;
        }
        Ok(())
    }

    /// The folder with the namespaces of a node.
    pub(super) fn folder_of(&self, name: &str) -> io::Result<PathBuf> {
        let node = self.layout.nodes.iter().find(|node| node.name == name);
        let node = node.ok_or_else(|| io::Error::other("the lab has no such node"))?;
        self.machines[&node.number].namespaces.folder()
    }

    pub(super) fn has_connections_out(&self) -> bool {
        self.relay.connections_out.load(Ordering::Relaxed) > 0
    }

    /// Tells the lab, unless it has been told before.
    pub(super) fn warn(&mut self, text: String) {
        if !self.warnings.contains(&text) {
            print_line!("{text}");
            self.warnings.insert(text);
        }
    }

    fn add_machine(&mut self, number: u16) -> io::Result<()> {
        let namespaces = Namespaces::new()?;
        namespaces.use_hosts_file(self.hosts_file.clone())?;
        cables::connect(&self.relay.gateway, &namespaces, number)?;
        for (hook, rules) in rules::of_node() {
            namespaces.run(move |netlink| firewall::create(netlink, hook, &rules))?;
        }

        self.relay.gateway.run(move |netlink| cables::add_route(netlink, number))?;
        for (&other, machine) in &self.machines {
            machine.namespaces.run(move |netlink| cables::add_route(netlink, number))?;
            namespaces.run(move |netlink| cables::add_route(netlink, other))?;
        }
        let machine = Machine {
            name: String::new(),
            namespaces,
            own_ports: BTreeSet::new(),
            routes: Chain::default(),
            drops: Chain::default(),
            readdressing: Chain::default(),
        };
        self.machines.insert(number, machine);
        Ok(())
    }

    /// The file is written in place, because the nodes have mounted it.
    fn write_hosts_file(&self, layout: &Layout) -> io::Result<()> {
        let mut text = Vec::new();
        for node in &layout.nodes {
            let line = node.addresses.first().map(|address| format!("{address} {}\n", node.name));
            text.extend(line.unwrap_or_default().bytes());
        }
        text.extend(fs::read("/etc/hosts")?);

        let file =
            File::options().write(true).create(true).truncate(false).open(&self.hosts_file)?;
        file.set_permissions(Permissions::from_mode(0o644))?;
        file.write_all_at(&text, 0)?;
        file.set_len(text.len() as u64)
    }

    fn holders(&self) -> Vec<(Ipv4Addr, Option<u16>)> {
        let mut holders: Vec<_> = self.layout.role_addresses.iter().map(|ip| (*ip, None)).collect();
        let claims = claim_records::addresses(&self.shared_dir).unwrap_or_default();
        for node in &self.layout.nodes {
            let held = claims.iter().filter(|claim| claim.node == node.name);
            let held = held.filter_map(|claim| claim.effective_address().parse().ok());
            let own = held.chain(node.addresses.iter().copied());
            holders.extend(own.map(|address| (address, Some(node.number))));
        }
        holders
    }

    /// Listens on this computer wherever a node does.
    fn publish(&mut self, directory: &Directory) {
        let all: BTreeSet<Listener> = directory.listeners.iter().map(|(found, _)| *found).collect();
        let is_wanted = |listener: &Listener| {
            all.contains(listener)
                && (listener.is_wildcard() || !all.contains(&listener.to_wildcard()))
        };
        for (_, task) in self.published.extract_if(.., |listener, _| !is_wanted(listener)) {
            task.abort();
            // Its port is free once it has ended.
            let _ = self.runtime.block_on(task);
        }

        for (listener, node) in directory.listeners.iter().filter(|(found, _)| is_wanted(found)) {
            if self.published.contains_key(listener) {
                continue;
            }
            match self.runtime.block_on(async { self.relay.publish(*listener) }) {
                Ok(task) => drop(self.published.insert(*listener, task)),
                // Nothing tells a UDP client from a server, except its port.
                Err(_) if listener.protocol == Protocol::Udp && listener.is_ephemeral() => {}
                Err(error) => self.warn(format!(
                    "{} listens at {listener}, but clients on this computer do not reach it there: \
                     {error}",
                    self.machines[node].name
                )),
            }
        }
    }
}

impl Chain {
    fn set(&mut self, namespaces: &Namespaces, hook: Hook, rules: Vec<Rule>) -> io::Result<()> {
        if rules == self.rules {
            return Ok(());
        }
        self.attempts += 1;
        let (version, previous) = (self.attempts, self.version);
        self.rules = namespaces.run(move |netlink| {
            firewall::replace(netlink, hook, &rules, version, previous).map(|()| rules)
        })?;
        self.version = Some(version);
        Ok(())
    }
}
