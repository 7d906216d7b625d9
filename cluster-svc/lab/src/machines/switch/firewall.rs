//! Writes the chains of a member's nftables table.

use std::ffi::{CStr, CString};
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddrV4};

use netlink_bindings::nftables::{
    Chained, CmpOps, CtDirection, CtKeys, MetaKeys, Nfgenmsg, PayloadBase, PushExprListAttrs,
    Registers, VerdictCode,
};
use netlink_bindings::traits::Pusher;
use netlink_socket2::NetlinkSocket;
use nix::libc;

use super::cables::{self, DEVICE};
use super::listeners::Protocol;

const TABLE: &CStr = c"lab";
/// The kernel acknowledges each message of a transaction, and all of that must fit into the socket.
const RULES_PER_TRANSACTION: usize = 48;
const VALUE: u32 = Registers::Reg1 as u32;
const SECOND_VALUE: u32 = Registers::Reg2 as u32;
/// Offsets in the headers of Ethernet, IPv4, IPv6, and TCP and UDP.
const SENDER_OFFSET: u32 = 6;
const SOURCE_OFFSET: u32 = 12;
const DESTINATION_OFFSET: u32 = 16;
const IPV6_DESTINATION_OFFSET: u32 = 24;
const PORT_OFFSET: u32 = 2;

/// Conditions, followed by actions.
pub(super) type Rule = Vec<Step>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The packet comes from the side that has opened the connection.
    IsRequest,
    IsReply,
    IsSentBy(u16),
    IsFrom(Ipv4Addr),
    IsTo(Ipv4Addr),
    IsNotTo(Ipv4Addr),
    IsToLoopback,
    IsToIpv6Loopback,
    HasProtocol(Protocol),
    IsToPort(u16),
    ArrivesByCable,
    LeavesByCable,
    /// If the connection is pinned to a member, marks the packet for that member.
    IsPinned,
    /// Marks the packet for a member.
    SendTo(u16),
    /// Marks the packet and the rest of its connection.
    PinTo(u16),
    Masquerade,
    SetSource(Ipv4Addr),
    SetDestination(Ipv4Addr),
    /// Sets the destination port of an IPv6 connection.
    SetPort(u16),
    /// Hands the packet to a transparent socket.
    Divert(SocketAddrV4),
    Accept,
    Drop,
}

/// Where a chain sees packets.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hook {
    family: i32,
    name: &'static CStr,
    kind: &'static CStr,
    number: i32,
    priority: i32,
}

impl Hook {
    pub(super) const ROUTE: Hook =
        Hook::new(c"route", c"route", libc::NF_INET_LOCAL_OUT, libc::NF_IP_PRI_MANGLE);
    pub(super) const LEAVE: Hook =
        Hook::new(c"leave", c"nat", libc::NF_INET_POST_ROUTING, libc::NF_IP_PRI_NAT_SRC);
    pub(super) const DIVERT: Hook =
        Hook::new(c"divert", c"filter", libc::NF_INET_PRE_ROUTING, libc::NF_IP_PRI_MANGLE);
    pub(super) const CUT: Hook =
        Hook::new(c"cut", c"filter", libc::NF_INET_PRE_ROUTING, libc::NF_IP_PRI_MANGLE);
    pub(super) const READDRESS: Hook =
        Hook::new(c"readdress", c"nat", libc::NF_INET_PRE_ROUTING, libc::NF_IP_PRI_NAT_DST);
    pub(super) const ARRIVE: Hook =
        Hook::new(c"arrive", c"nat", libc::NF_INET_LOCAL_IN, libc::NF_IP_PRI_NAT_SRC);
    pub(super) const IPV6_REDIRECT: Hook = Hook {
        family: libc::NFPROTO_IPV6,
        ..Hook::new(c"redirect", c"nat", libc::NF_INET_LOCAL_OUT, libc::NF_IP6_PRI_NAT_DST)
    };

    const fn new(name: &'static CStr, kind: &'static CStr, number: i32, priority: i32) -> Hook {
        Hook { family: libc::NFPROTO_IPV4, name, kind, number, priority }
    }

    fn header(self) -> Nfgenmsg {
        Nfgenmsg { nfgen_family: self.family as u8, ..Default::default() }
    }
}

/// Creates the chain of a hook, with rules that never change.
pub(super) fn create(netlink: &mut NetlinkSocket, hook: Hook, rules: &[Rule]) -> io::Result<()> {
    transact(netlink, |batch| {
        batch.request().set_create().op_newtable_do(&hook.header()).encode().push_name(TABLE);
        let mut request = batch.request().set_create().op_newchain_do(&hook.header());
        let chain = request.encode().push_table(TABLE).push_name(hook.name).push_type(hook.kind);
        chain.nested_hook().push_num(hook.number.cast_unsigned()).push_priority(hook.priority);
    })?;
    append(netlink, hook, hook.name, rules)
}

/// Replaces the rules of a hook at one stroke. They are written to a new chain, to which the hook's
/// chain then jumps. `version` must be new, and `previous` is that of the last call that succeeded.
pub(super) fn replace(
    netlink: &mut NetlinkSocket,
    hook: Hook,
    rules: &[Rule],
    version: u64,
    previous: Option<u64>,
) -> io::Result<()> {
    let name_of = |version: u64| CString::new(format!("{}-{version}", hook.name.to_string_lossy()));
    let (new, old) = (name_of(version)?, previous.map(name_of).transpose()?);
    transact(netlink, |batch| {
        let mut request = batch.request().set_create().op_newchain_do(&hook.header());
        request.encode().push_table(TABLE).push_name(&new);
    })?;
    append(netlink, hook, &new, rules)?;

    transact(netlink, |batch| {
        batch
            .request()
            .op_delrule_do(&hook.header())
            .encode()
            .push_table(TABLE)
            .push_chain(hook.name);
        batch
            .request()
            .set_create()
            .op_newrule_do(&hook.header())
            .encode()
            .push_table(TABLE)
            .push_chain(hook.name)
            .nested_expressions()
            .nested_elem()
            .nested_data_immediate()
            .push_dreg(Registers::RegVerdict as u32)
            .nested_data()
            .nested_verdict()
            .push_code(VerdictCode::Jump as u32)
            .push_chain(&new);
        if let Some(old) = &old {
            batch
                .request()
                .op_delchain_do(&hook.header())
                .encode()
                .push_table(TABLE)
                .push_name(old);
        }
    })
}

fn append(netlink: &mut NetlinkSocket, hook: Hook, chain: &CStr, rules: &[Rule]) -> io::Result<()> {
    rules.chunks(RULES_PER_TRANSACTION).try_for_each(|rules| {
        transact(netlink, |batch| {
            for rule in rules {
                let mut request =
                    batch.request().set_create().set_append().op_newrule_do(&hook.header());
                let list =
                    request.encode().push_table(TABLE).push_chain(chain).nested_expressions();
                rule.iter().fold(Expressions(list), |list, step| list.step(*step));
            }
        })
    })
}

fn transact(netlink: &mut NetlinkSocket, fill: impl FnOnce(&mut Chained<'_>)) -> io::Result<()> {
    let mut frame = Nfgenmsg::new();
    frame.set_res_id(libc::NFNL_SUBSYS_NFTABLES as u16);
    let mut batch = Chained::new(netlink.reserve_seq(2 * RULES_PER_TRANSACTION as u32));
    batch.request().op_batch_begin_do(&frame);
    fill(&mut batch);
    batch.request().op_batch_end_do(&frame);
    Ok(netlink.request_chained(&batch.finalize())?.recv_all()?)
}

/// The expressions of a rule that is being written.
struct Expressions<P: Pusher>(PushExprListAttrs<P>);

impl<P: Pusher> Expressions<P> {
    fn step(self, step: Step) -> Self {
        let (ethernet, ip, transport) = (
            PayloadBase::LinkLayerHeader,
            PayloadBase::NetworkHeader,
            PayloadBase::TransportHeader,
        );
        let device = DEVICE.to_bytes_with_nul();
        match step {
            Step::IsRequest => self.load_ct(CtKeys::Direction).is(&[CtDirection::Original as u8]),
            Step::IsReply => self.load_ct(CtKeys::Direction).is(&[CtDirection::Reply as u8]),
            Step::IsSentBy(member) => {
                self.load(ethernet, SENDER_OFFSET, 6).is(&cables::hardware_address_of(member))
            }
            Step::IsFrom(address) => self.load(ip, SOURCE_OFFSET, 4).is(&address.octets()),
            Step::IsTo(address) => self.load(ip, DESTINATION_OFFSET, 4).is(&address.octets()),
            Step::IsNotTo(address) => {
                self.load(ip, DESTINATION_OFFSET, 4).compare(CmpOps::Neq, &address.octets())
            }
            Step::IsToLoopback => self.load(ip, DESTINATION_OFFSET, 1).is(&[127]),
            Step::IsToIpv6Loopback => {
                self.load(ip, IPV6_DESTINATION_OFFSET, 16).is(&Ipv6Addr::LOCALHOST.octets())
            }
            Step::HasProtocol(protocol) => self.load_meta(MetaKeys::L4Proto).is(&[protocol as u8]),
            Step::IsToPort(port) => self.load(transport, PORT_OFFSET, 2).is(&port.to_be_bytes()),
            Step::ArrivesByCable => self.load_meta(MetaKeys::Iifname).is(device),
            Step::LeavesByCable => self.load_meta(MetaKeys::Oifname).is(device),
            Step::IsPinned => self.load_ct(CtKeys::Mark).compare(CmpOps::Neq, &[0; 4]).mark(),
            Step::SendTo(member) => self.set(VALUE, &u32::from(member).to_ne_bytes()).mark(),
            Step::PinTo(member) => {
                let pin = self.step(Step::SendTo(member)).0.nested_elem().nested_data_ct();
                Self(pin.push_key(CtKeys::Mark as u32).push_sreg(VALUE).end_nested().end_nested())
            }
            Step::Masquerade => Self(self.0.nested_elem().push_name(c"masq").end_nested()),
            Step::SetSource(address) => self.translate(libc::NFT_NAT_SNAT, address),
            Step::SetDestination(address) => self.translate(libc::NFT_NAT_DNAT, address),
            Step::SetPort(port) => {
                let nat = self.set(VALUE, &port.to_be_bytes()).0.nested_elem().nested_data_nat();
                let nat = nat.push_type(libc::NFT_NAT_DNAT.cast_unsigned());
                let nat = nat.push_family(libc::NFPROTO_IPV6 as u32).push_reg_proto_min(VALUE);
                Self(nat.end_nested().end_nested())
            }
            Step::Divert(socket) => {
                let list = self.set(VALUE, &socket.ip().octets());
                let list = list.set(SECOND_VALUE, &socket.port().to_be_bytes());
                let proxy = list.0.nested_elem().nested_data_tproxy();
                let proxy = proxy.push_family(libc::NFPROTO_IPV4 as u32).push_reg_addr(VALUE);
                Self(proxy.push_reg_port(SECOND_VALUE).end_nested().end_nested())
            }
            Step::Accept => self.verdict(VerdictCode::Accept),
            Step::Drop => self.verdict(VerdictCode::Drop),
        }
    }

    fn load(self, base: PayloadBase, offset: u32, length: u32) -> Self {
        let payload = self.0.nested_elem().nested_data_payload().push_dreg(VALUE);
        let payload = payload.push_base(base as u32).push_offset(offset).push_len(length);
        Self(payload.end_nested().end_nested())
    }

    fn load_ct(self, key: CtKeys) -> Self {
        let ct = self.0.nested_elem().nested_data_ct().push_dreg(VALUE).push_key(key as u32);
        Self(ct.end_nested().end_nested())
    }

    fn load_meta(self, key: MetaKeys) -> Self {
        let meta = self.0.nested_elem().nested_data_meta().push_dreg(VALUE).push_key(key as u32);
        Self(meta.end_nested().end_nested())
    }

    fn is(self, value: &[u8]) -> Self {
        self.compare(CmpOps::Eq, value)
    }

    fn compare(self, operator: CmpOps, value: &[u8]) -> Self {
        let test = self.0.nested_elem().nested_data_cmp().push_sreg(VALUE).push_op(operator as u32);
        Self(test.nested_data().push_value(value).end_nested().end_nested().end_nested())
    }

    fn set(self, register: u32, value: &[u8]) -> Self {
        let data = self.0.nested_elem().nested_data_immediate().push_dreg(register).nested_data();
        Self(data.push_value(value).end_nested().end_nested().end_nested())
    }

    fn mark(self) -> Self {
        let meta = self.0.nested_elem().nested_data_meta().push_key(MetaKeys::Mark as u32);
        Self(meta.push_sreg(VALUE).end_nested().end_nested())
    }

    fn translate(self, kind: i32, address: Ipv4Addr) -> Self {
        let nat = self.set(VALUE, &address.octets()).0.nested_elem().nested_data_nat();
        let nat = nat.push_type(kind.cast_unsigned()).push_family(libc::NFPROTO_IPV4 as u32);
        Self(nat.push_reg_addr_min(VALUE).end_nested().end_nested())
    }

    fn verdict(self, code: VerdictCode) -> Self {
        let item = self.0.nested_elem().nested_data_immediate();
        let verdict = item.push_dreg(Registers::RegVerdict as u32).nested_data().nested_verdict();
        Self(verdict.push_code(code as u32).end_nested().end_nested().end_nested().end_nested())
    }
}
