//! The bridge, the members' cables and their routes; see rtnetlink(7).

use std::ffi::{CStr, CString};
use std::io;
use std::net::Ipv4Addr;

use netlink_bindings::rt_link::Ifinfomsg;
use netlink_bindings::rt_route::Rtmsg;
use netlink_bindings::rt_rule::FibRuleHdr;
use netlink_bindings::traits::{NetlinkRequest, Pusher};
use netlink_bindings::{rt_addr, rt_link, rt_route, rt_rule, utils};
use netlink_socket2::NetlinkSocket;
use nix::libc;
use nix::net::if_::if_nametoindex;

use super::namespaces::Namespaces;

/// The number of the gateway. A node has its number in the lab.
pub(super) const GATEWAY: u16 = 0xFFFE;
/// A member's end of its cable.
pub(super) const DEVICE: &CStr = c"lab0";
const BRIDGE: &CStr = c"bridge0";
/// Loopback gets it too, because a connection chooses its segment size before it is diverted.
const MTU: u32 = 65520;
const IPV4: u8 = libc::AF_INET as u8;

/// A member's address on the bridge, from the range for benchmarks (RFC 2544).
pub(super) fn address_of(member: u16) -> Ipv4Addr {
    let [high, low] = member.to_be_bytes();
    Ipv4Addr::new(198, 18, high, low)
}

pub(super) fn hardware_address_of(member: u16) -> [u8; 6] {
    let [high, low] = member.to_be_bytes();
    [2, 0, 0, 0, high, low]
}

/// Creates the bridge, and connects the gateway. On the bridge's own device, `br_netfilter` would
/// keep packets from reaching the relay.
pub(super) fn create_bridge(gateway: &Namespaces) -> io::Result<()> {
    const DELIVER_HERE: u32 = 999;

    gateway.run(|netlink| {
        let header = with_flags(libc::IFF_UP | libc::IFF_NOARP);
        let mut request = rt_link::Request::new().set_create().op_newlink_do(&header);
        request.encode().push_ifname(BRIDGE).nested_linkinfo().push_kind(c"bridge");
        send(netlink, &request)
    })?;
    connect(gateway, gateway, GATEWAY)?;

    // The gateway accepts whatever is sent to it.
    gateway.run(|netlink| {
        let mut request = new_rule();
        request.encode().push_priority(2).push_iifname(DEVICE).push_table(DELIVER_HERE);
        send(netlink, &request)?;
        let mut request = new_route(libc::RTN_LOCAL, libc::RT_SCOPE_HOST);
        request.encode().push_table(DELIVER_HERE).push_oif(if_nametoindex(c"lo")?);
        send(netlink, &request)
    })
}

/// Lays a cable from the bridge to a member.
pub(super) fn connect(gateway: &Namespaces, member: &Namespaces, number: u16) -> io::Result<()> {
    let thread = member.run(|_| Ok(nix::unistd::gettid().as_raw()))?;
    gateway.run(move |netlink| {
        const VETH_INFO_PEER: u16 = 1;

        let mut peer = Ifinfomsg::new().as_slice().to_vec();
        push_attribute(&mut peer, libc::IFLA_IFNAME, DEVICE.to_bytes_with_nul());
        push_attribute(&mut peer, libc::IFLA_NET_NS_PID, &thread.to_ne_bytes());
        let mut data = Vec::new();
        push_attribute(&mut data, VETH_INFO_PEER, &peer);

        let header = with_flags(libc::IFF_UP);
        let mut request = rt_link::Request::new().set_create().op_newlink_do(&header);
        let link = request.encode().push_ifname(&CString::new(format!("port{number}"))?);
        let link = link.push_mtu(MTU).push_master(if_nametoindex(BRIDGE)?);
        let mut info = link.nested_linkinfo().push_kind(c"veth");
        push_attribute(info.as_vec_mut(), libc::IFLA_INFO_DATA, &data);
        drop(info);
        send(netlink, &request)
    })?;
    member.run(move |netlink| configure(netlink, number))
}

/// Sends the packets that have another member's number as their mark to that member.
pub(super) fn add_route(netlink: &mut NetlinkSocket, other: u16) -> io::Result<()> {
    let table = 1000 + u32::from(other);
    let mut request = new_rule();
    request.encode().push_priority(1).push_fwmark(other.into()).push_table(table);
    send(netlink, &request)?;
    add_default_route(netlink, table, other)
}

/// Gives a member one of this computer's addresses, or takes it away.
pub(super) fn set_address(
    netlink: &mut NetlinkSocket,
    address: Ipv4Addr,
    is_present: bool,
) -> io::Result<()> {
    let header = rt_addr::Ifaddrmsg {
        ifa_family: IPV4,
        ifa_prefixlen: 32,
        ifa_index: if_nametoindex(c"lo")?,
        ..Default::default()
    };
    if is_present {
        let mut request = rt_addr::Request::new().set_create().op_newaddr_do(&header);
        request.encode().push_local(address.into());
        return send(netlink, &request);
    }
    let mut request = rt_addr::Request::new().op_deladdr_do(&header);
    request.encode().push_local(address.into());
    send(netlink, &request)
}

fn configure(netlink: &mut NetlinkSocket, number: u16) -> io::Result<()> {
    // rp_filter, arp_announce, arp_ignore, accept_local and route_localnet, which let the cable carry
    // loopback addresses. In a container, /proc/sys is read-only.
    const SETTINGS: [(u16, u32); 5] = [(8, 2), (18, 2), (19, 1), (23, 1), (26, 1)];

    let mut request = rt_link::Request::new().op_setlink_do(&with_flags(libc::IFF_UP));
    request.encode().push_ifname(c"lo").push_mtu(MTU);
    send(netlink, &request)?;

    let mut settings = Vec::new();
    for (key, value) in SETTINGS {
        push_attribute(&mut settings, key, &value.to_ne_bytes());
    }
    let mut request = rt_link::Request::new().op_setlink_do(&with_flags(libc::IFF_UP));
    let link = request.encode().push_ifname(DEVICE).push_mtu(MTU);
    link.push_address(&hardware_address_of(number))
        .nested_af_spec()
        .nested_inet()
        .push_conf(&settings);
    send(netlink, &request)?;

    let header = rt_addr::Ifaddrmsg {
        ifa_family: IPV4,
        ifa_prefixlen: 16,
        ifa_index: if_nametoindex(DEVICE)?,
        ..Default::default()
    };
    let mut request = rt_addr::Request::new().set_create().op_newaddr_do(&header);
    request.encode().push_local(address_of(number).into());
    send(netlink, &request)?;

    // The rule for local addresses moves behind those for marks.
    let mut request = new_rule();
    request.encode().push_priority(9).push_table(libc::RT_TABLE_LOCAL.into());
    send(netlink, &request)?;
    let header = FibRuleHdr { family: IPV4, ..Default::default() };
    let mut request = rt_rule::Request::new().op_delrule_do(&header);
    request.encode().push_priority(0).push_table(libc::RT_TABLE_LOCAL.into());
    send(netlink, &request)?;

    if number == GATEWAY {
        // It sends nothing this way, but drops a reply from an address to which it has no route.
        return add_default_route(netlink, libc::RT_TABLE_MAIN.into(), 1);
    }
    add_route(netlink, GATEWAY)?;
    add_default_route(netlink, libc::RT_TABLE_MAIN.into(), GATEWAY)
}

fn add_default_route(netlink: &mut NetlinkSocket, table: u32, via: u16) -> io::Result<()> {
    let mut request = new_route(libc::RTN_UNICAST, libc::RT_SCOPE_UNIVERSE);
    request.encode().push_table(table).push_gateway(address_of(via).into());
    send(netlink, &request)
}

fn new_route(kind: u8, scope: u8) -> rt_route::OpNewrouteDo<'static> {
    let header = Rtmsg { rtm_family: IPV4, rtm_type: kind, rtm_scope: scope, ..Default::default() };
    rt_route::Request::new().set_create().op_newroute_do(&header)
}

fn new_rule() -> rt_rule::OpNewruleDo<'static> {
    let action = rt_rule::FrAct::ToTbl as u8;
    let header = FibRuleHdr { family: IPV4, action, ..Default::default() };
    rt_rule::Request::new().set_create().op_newrule_do(&header)
}

fn with_flags(flags: i32) -> Ifinfomsg {
    let flags = flags.cast_unsigned();
    Ifinfomsg { ifi_flags: flags, ifi_change: flags, ..Default::default() }
}

/// For the attributes that the bindings lack.
fn push_attribute(buffer: &mut Vec<u8>, kind: u16, value: &[u8]) {
    utils::push_header(buffer, kind, value.len() as u16);
    buffer.extend(value);
}

fn send(netlink: &mut NetlinkSocket, request: &impl NetlinkRequest) -> io::Result<()> {
    Ok(netlink.request(request)?.recv_ack()?)
}
