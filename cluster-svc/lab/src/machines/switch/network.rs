//! The nodes' network: its members, their rules, and the ports that this computer opens for them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::fs::{self, File, Permissions};
use std::net::Ipv4Addr;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{future, io, thread};

use clusres::network::claim_records;
use netlink_socket2::NetlinkSocket;
use tokio::runtime::{Builder, Handle};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use wolfden_os::network::has_address;

use super::directory::Directory;
use super::firewall::{self, Hook, Rule};
use super::listeners::{self, Counts, Listener, Listeners, Protocol};
use super::namespaces::Namespaces;
use super::refusals::Refusals;
use super::relay::Relay;
use super::{cables, ipv6, rules};
use crate::machines::protocol::{Layout, Notice};

/// How often a poll looks at this computer's sockets, whose number changes with every connection.
const OUTSIDE_INTERVAL: Duration = Duration::from_millis(200);

pub(super) struct Network {
    layout: Layout,
    machines: BTreeMap<u16, Machine>,
    directory: watch::Sender<Directory>,
    relay: Arc<Relay>,
    runtime: Handle,
    published: BTreeMap<Listener, JoinHandle<()>>,
    published_ipv6: BTreeMap<u16, JoinHandle<()>>,
    /// It belongs to this computer's network.
    netlink: NetlinkSocket,
    counts: Counts,
    outside: Listeners,
    outside_seen_at: Instant,
    hosts_file: PathBuf,
    shared_dir: PathBuf,
}

/// A node's side of the network. It lasts as long as the switch, and passes to the next node that
/// has its number.
struct Machine {
    name: String,
    namespaces: Namespaces,
    counts: Counts,
    /// See [`rules::routes`].
    own_ports: BTreeSet<Listener>,
    own_ipv6_ports: BTreeSet<u16>,
    /// The addresses of this computer that its roles have.
    real_addresses: BTreeSet<Ipv4Addr>,
    /// `None` until this computer has listened at `::1`, which shows that Linux has IPv6.
    redirects: Option<Chain>,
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
        let relay = Arc::new(Relay {
            refusals: gateway.run(|_| Refusals::new())?,
            gateway,
            directory: receiver,
        });
        runtime.block_on(async { relay.open_door() })?;

        Ok(Network {
            layout: Layout::default(),
            machines: BTreeMap::new(),
            directory,
            relay,
            runtime,
            published: BTreeMap::new(),
            published_ipv6: BTreeMap::new(),
            netlink: NetlinkSocket::new(),
            counts: Counts::open(),
            outside: Listeners::default(),
            outside_seen_at: Instant::now(),
            hosts_file,
            shared_dir: shared_dir.to_owned(),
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
                machine.own_ipv6_ports.clear();
            }
        }
        self.layout = layout;
        self.refresh()
    }

    /// Brings the rules and the published ports in line with what listens now.
    pub(super) fn refresh(&mut self) -> io::Result<()> {
        self.update(true)
    }

    /// Like [`Network::refresh`], but looks only where the number of sockets has changed.
    pub(super) fn poll(&mut self) -> io::Result<()> {
        self.update(false)
    }

    fn update(&mut self, is_thorough: bool) -> io::Result<()> {
        let mut directory = self.directory.borrow().clone();
        if is_thorough {
            directory.set_holders(self.holders());
            let unplugged = self.layout.cuts.iter().filter(|cut| cut.from.is_none());
            directory.unplugged =
                unplugged.filter(|cut| cut.address.is_none()).map(|cut| cut.to).collect();
        }
        for (number, machine) in &mut self.machines {
            if is_thorough {
                machine.set_real_addresses(*number, &directory)?;
            }
            if machine.counts.have_changed() || is_thorough {
                let Listeners { mut ipv4, mut ipv6 } = machine.namespaces.run(listeners::list)?;
                ipv4.retain(|found| {
                    found.is_local() || machine.real_addresses.contains(found.address.ip())
                });
                ipv6.remove(&ipv6::DOOR_PORT);
                machine.own_ports.retain(|known| !known.is_ephemeral());
                machine.own_ports.extend(&ipv4);
                machine.own_ipv6_ports.extend(&ipv6);
                directory.set_listeners(*number, ipv4);
                directory.set_ipv6(*number, &machine.namespaces, ipv6);
            }
        }
        let mut has_changed = *self.directory.borrow() != directory;
        if has_changed {
            self.directory.send_replace(directory.clone());
        }
        if has_changed || is_thorough {
            self.publish(&directory);
            self.publish_ipv6(&directory);
        }

        let is_due = self.outside_seen_at.elapsed() >= OUTSIDE_INTERVAL;
        if (is_due && self.counts.have_changed()) || is_thorough {
            self.outside_seen_at = Instant::now();
            let mut outside = listeners::list(&mut self.netlink)?;
            outside.ipv4.retain(|found| found.is_local() && !self.published.contains_key(found));
            outside.ipv6.retain(|port| !self.published_ipv6.contains_key(port));
            has_changed |= std::mem::replace(&mut self.outside, outside) != self.outside;
        }
        if !has_changed && !is_thorough {
            return Ok(());
        }
        for (number, machine) in &mut self.machines {
            let drops = rules::drops(*number, &self.layout.cuts);
            machine.drops.set(&machine.namespaces, Hook::CUT, drops)?;
            let readdressing = rules::readdressing(&machine.own_ports);
            machine.readdressing.set(&machine.namespaces, Hook::READDRESS, readdressing)?;
            let routes = rules::routes(
                *number,
                &machine.own_ports,
                &directory,
                &self.outside.ipv4,
                self.layout.shares_localhost,
            );
            machine.routes.set(&machine.namespaces, Hook::ROUTE, routes)?;
            machine.set_redirects(&self.outside.ipv6, &self.runtime)?;
        }
        Ok(())
    }

    /// The number and the namespaces of a node.
    pub(super) fn find(&self, name: &str) -> io::Result<(u16, Namespaces)> {
        let node = self.layout.nodes.iter().find(|node| node.name == name);
        let node = node.ok_or_else(|| io::Error::other("the lab has no such node"))?;
        Ok((node.number, self.machines[&node.number].namespaces.clone()))
    }

    pub(super) fn address_count(&self) -> usize {
        self.directory.borrow().holders.len()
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
            counts: namespaces.run(|_| Ok(Counts::open()))?,
            namespaces,
            own_ports: BTreeSet::new(),
            own_ipv6_ports: BTreeSet::new(),
            real_addresses: BTreeSet::new(),
            redirects: None,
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
            let held = held.filter(|address: &Ipv4Addr| {
                address.is_loopback() || has_address((*address).into()).unwrap_or(false)
            });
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
                Err(error) => self.report_unpublished(*node, listener, &error),
            }
        }
    }

    fn publish_ipv6(&mut self, directory: &Directory) {
        let is_wanted = |port: &u16| directory.ipv6.iter().any(|(found, ..)| found == port);
        for (_, task) in self.published_ipv6.extract_if(.., |port, _| !is_wanted(port)) {
            task.abort();
            let _ = self.runtime.block_on(task);
        }
        for (port, node, _) in &directory.ipv6 {
            if self.published_ipv6.contains_key(port) {
                continue;
            }
            let _context = self.runtime.enter();
            match ipv6::publish(*port, self.directory.subscribe()) {
                Ok(task) => drop(self.published_ipv6.insert(*port, task)),
                // IPv6 is turned off on this computer.
                Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => {}
                Err(error) => {
                    self.report_unpublished(*node, &format!("[::1]:{port} (TCP)"), &error)
                }
            }
        }
    }

    fn report_unpublished(&self, node: u16, listener: &dyn Display, error: &io::Error) {
        Notice::NetworkProblem(format!(
            "{} listens at {listener}, but clients on this computer do not reach it there: {error}",
            self.machines[&node].name
        ))
        .send();
    }
}

impl Machine {
    fn set_real_addresses(&mut self, number: u16, directory: &Directory) -> io::Result<()> {
        let held = directory.holders.iter().filter(|(_, holder)| **holder == Some(number));
        let wanted: BTreeSet<Ipv4Addr> =
            held.map(|(address, _)| *address).filter(|address| !address.is_loopback()).collect();
        for address in &wanted ^ &self.real_addresses {
            let is_present = wanted.contains(&address);
            self.namespaces
                .run(move |netlink| cables::set_address(netlink, address, is_present))?;
            self.real_addresses = &self.real_addresses ^ &[address].into();
        }
        Ok(())
    }

    /// `outside` has the ports of this computer at `::1`.
    fn set_redirects(&mut self, outside: &BTreeSet<u16>, runtime: &Handle) -> io::Result<()> {
        if self.redirects.is_none() && !outside.is_empty() {
            let _context = runtime.enter();
            self.namespaces.run(|netlink| firewall::create(netlink, Hook::IPV6_REDIRECT, &[]))?;
            ipv6::open_door(&self.namespaces)?;
            self.redirects = Some(Chain::default());
        }
        let Some(chain) = &mut self.redirects else { return Ok(()) };
        let rules = ipv6::redirects(outside.difference(&self.own_ipv6_ports).copied());
        chain.set(&self.namespaces, Hook::IPV6_REDIRECT, rules)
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
