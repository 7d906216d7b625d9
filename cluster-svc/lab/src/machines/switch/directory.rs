//! Which node has an address or a port.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use super::listeners::Listener;
use super::namespaces::Namespaces;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Directory {
    /// The addresses of nodes and roles. That of a role which is not online belongs to nobody.
    pub(super) holders: BTreeMap<Ipv4Addr, Option<u16>>,
    /// The listeners of all nodes, the newest first. A role's former owner may be frozen, and still
    /// listen.
    pub(super) listeners: Vec<(Listener, u16)>,
    /// The same for the ports at `::1`.
    pub(super) ipv6: Vec<(u16, u16, Namespaces)>,
    /// The nodes that this computer does not reach.
    pub(super) unplugged: BTreeSet<u16>,
}

impl Directory {
    pub(super) fn set_holders(
        &mut self,
        current: impl IntoIterator<Item = (Ipv4Addr, Option<u16>)>,
    ) {
        self.holders.values_mut().for_each(|holder| *holder = None);
        // A real address that no role has belongs to the world outside again.
        self.holders.retain(|address, _| address.is_loopback());
        let is_own = |(address, holder): &(Ipv4Addr, Option<u16>)| {
            *address != Ipv4Addr::LOCALHOST && (address.is_loopback() || holder.is_some())
        };
        self.holders.extend(current.into_iter().filter(is_own));
    }

    pub(super) fn set_listeners(&mut self, node: u16, mut current: BTreeSet<Listener>) {
        self.listeners.retain(|(listener, owner)| *owner != node || current.remove(listener));
        self.listeners.splice(..0, current.into_iter().map(|listener| (listener, node)));
    }

    pub(super) fn set_ipv6(&mut self, node: u16, at: &Namespaces, mut current: BTreeSet<u16>) {
        self.ipv6.retain(|(port, owner, _)| *owner != node || current.remove(port));
        self.ipv6.splice(..0, current.into_iter().map(|port| (port, node, at.clone())));
    }

    /// The node that gets a connection from this computer.
    pub(super) fn find(&self, destination: Listener) -> Option<u16> {
        if let Some(holder) = self.holders.get(destination.address.ip()) {
            return *holder;
        }
        let owner = |wanted: Listener| self.listeners.iter().find(|(found, _)| *found == wanted);
        // Any other loopback address may be that of a role which has not been online yet.
        let address = *destination.address.ip();
        let is_general = address == Ipv4Addr::LOCALHOST || !address.is_loopback();
        let wildcard = || owner(destination.to_wildcard()).filter(|_| is_general);
        owner(destination).or_else(wildcard).map(|(_, node)| *node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::switch::listeners::Protocol;

    fn tcp(address: &str) -> Listener {
        Listener { protocol: Protocol::Tcp, address: address.parse().expect("an address") }
    }

    #[test]
    fn role_address_leads_only_to_its_holder() {
        let mut directory = Directory::default();
        for node in [1, 2] {
            directory.set_listeners(node, [tcp("0.0.0.0:80")].into());
        }
        assert_eq!(directory.find(tcp("127.0.9.1:80")), None);
        directory.set_holders([(Ipv4Addr::new(127, 0, 9, 1), Some(1))]);
        assert_eq!(directory.find(tcp("127.0.9.1:80")), Some(1));
        directory.set_holders([]);
        assert_eq!(directory.find(tcp("127.0.9.1:80")), None);
    }

    #[test]
    fn other_addresses_lead_to_the_closest_and_newest_listener() {
        let mut directory = Directory::default();
        directory.set_listeners(1, [tcp("127.0.0.1:80")].into());
        directory.set_listeners(2, [tcp("127.0.0.1:80")].into());
        directory.set_listeners(3, [tcp("0.0.0.0:80")].into());
        directory.set_listeners(1, [tcp("127.0.0.1:80")].into());
        assert_eq!(directory.find(tcp("127.0.0.1:80")), Some(2));
        assert_eq!(directory.find(tcp("192.0.2.1:80")), Some(3));
        assert_eq!(directory.find(tcp("127.0.0.1:81")), None);
        directory.set_listeners(2, BTreeSet::new());
        assert_eq!(directory.find(tcp("127.0.0.1:80")), Some(1));
    }
}
