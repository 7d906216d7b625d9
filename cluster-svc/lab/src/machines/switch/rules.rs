//! What the members' firewalls do.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddrV4};

use super::cables::{self, GATEWAY};
use super::directory::Directory;
use super::firewall::{Hook, Rule, Step};
use super::listeners::{Listener, Protocol};
use crate::machines::protocol::Cut;

/// Where the gateway receives the connections that leave the lab.
pub(super) const DOOR: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 1);

pub(super) fn of_gateway() -> Vec<Rule> {
    let divert = |protocol: Protocol| {
        vec![
            Step::ArrivesByCable,
            Step::IsNotTo(cables::address_of(GATEWAY)),
            Step::HasProtocol(protocol),
            Step::Divert(DOOR),
        ]
    };
    vec![divert(Protocol::Tcp), divert(Protocol::Udp)]
}

/// A node's chains, with the rules that never change. On the cable, a packet needs a source to which
/// replies can be routed. The server sees 127.0.0.1, as it does if nodes are not separate.
pub(super) fn of_node() -> [(Hook, Vec<Rule>); 5] {
    let arrive =
        vec![Step::ArrivesByCable, Step::IsToLoopback, Step::SetSource(Ipv4Addr::LOCALHOST)];
    [
        (Hook::ROUTE, Vec::new()),
        (Hook::LEAVE, vec![vec![Step::LeavesByCable, Step::Masquerade]]),
        (Hook::CUT, Vec::new()),
        (Hook::READDRESS, Vec::new()),
        (Hook::ARRIVE, vec![arrive]),
    ]
}

/// Where the packets of `node` go. `own` has the ports on which it listens or has listened, so that no
/// other node answers for a server that has died. `outside` has the listeners of this computer.
pub(super) fn routes(
    node: u16,
    own: &BTreeSet<Listener>,
    directory: &Directory,
    outside: &BTreeSet<Listener>,
    shares_localhost: bool,
) -> Vec<Rule> {
    let outside = outside.iter().map(|listener| (*listener, GATEWAY));
    let inside = directory.listeners.iter().map(|&(mut listener, node)| {
        if listener.is_wildcard() {
            listener.address.set_ip(Ipv4Addr::LOCALHOST);
        }
        (listener, node)
    });
    let inside =
        inside.filter(|(found, _)| shares_localhost || *found.address.ip() != Ipv4Addr::LOCALHOST);
    let (wildcards, exact): (Vec<_>, Vec<_>) = inside
        .chain(outside)
        .filter(|(listener, _)| !own.contains(listener) && !own.contains(&listener.to_wildcard()))
        .partition(|(listener, _)| listener.is_wildcard());
    let pin = |(listener, member): &(Listener, u16)| {
        [&conditions(*listener)[..], &[Step::PinTo(*member), Step::Accept]].concat()
    };

    let mut rules = vec![vec![Step::IsReply, Step::Accept], vec![Step::IsPinned, Step::Accept]];
    // The Cluster services and the lab listen outside, at the addresses of nodes and roles.
    rules.extend(exact.iter().filter(|(_, member)| *member == GATEWAY).map(pin));
    // These connections are not pinned, so they break when the address moves.
    for (address, holder) in &directory.holders {
        rules.push(match *holder {
            None => vec![Step::IsTo(*address), Step::Drop],
            Some(holder) if holder == node => vec![Step::IsTo(*address), Step::Accept],
            Some(holder) => vec![Step::IsTo(*address), Step::SendTo(holder), Step::Accept],
        });
    }
    rules.extend(exact.iter().filter(|(_, member)| *member != GATEWAY).map(pin));
    for listener in own.iter().filter(|listener| !listener.is_wildcard()) {
        rules.push([&conditions(*listener)[..], &[Step::Accept]].concat());
    }
    rules.extend(wildcards.iter().map(pin));
    rules
}

/// The packets that `node` does not receive.
pub(super) fn drops(node: u16, cuts: &[Cut]) -> Vec<Rule> {
    let mut rules = Vec::new();
    for cut in cuts.iter().filter(|cut| cut.to == node) {
        let sender = Step::IsSentBy(cut.from.unwrap_or(GATEWAY));
        let request = [sender, Step::IsRequest].into_iter().chain(cut.address.map(Step::IsTo));
        rules.push(request.chain([Step::Drop]).collect());
        // The monitors of an unplugged node still reach its Cluster service, which is outside.
        if cut.from.is_some() {
            let reply = [sender].into_iter().chain(cut.address.map(Step::IsFrom));
            rules.push(reply.chain([Step::Drop]).collect());
        }
    }
    rules
}

/// A UDP server on all addresses replies from 127.0.0.1. If the request seems to have gone there, the
/// reply gets the address that the client has used.
pub(super) fn readdressing(own: &BTreeSet<Listener>) -> Vec<Rule> {
    let servers = own.iter().filter(|found| found.protocol == Protocol::Udp && found.is_wildcard());
    let readdress = |listener: &Listener| {
        [&conditions(*listener)[..], &[Step::SetDestination(Ipv4Addr::LOCALHOST)]].concat()
    };
    servers.map(readdress).collect()
}

fn conditions(listener: Listener) -> [Step; 3] {
    let Listener { protocol, address } = listener;
    let place = if listener.is_wildcard() { Step::IsToLoopback } else { Step::IsTo(*address.ip()) };
    [place, Step::HasProtocol(protocol), Step::IsToPort(address.port())]
}
