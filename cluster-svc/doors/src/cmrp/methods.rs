//! The methods of the interface. Each signature defines the wire format: parameters in, results out.

mod controls;
mod groups;
mod nodes;
mod ports;
mod registry;
mod resources;
mod services;
mod sets;

use std::collections::BTreeMap;
use std::net::TcpStream;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use cluster_api::codes::win32::{
    ERROR_CALL_NOT_IMPLEMENTED, ERROR_INVALID_HANDLE, ERROR_INVALID_PARAMETER, ERROR_IO_PENDING,
    ERROR_RESOURCE_PROPERTIES_STORED, ERROR_SUCCESS, ERROR_TIMEOUT, RPC_S_CALL_FAILED,
};
use cluster_api::rpc::{Ask, Id, Kind, Object, Order, Relation, Told};
use msrpc::ndr::{Buffer, Bytes, FileTime, Get, Handle, Names, Put, Reader, Writer};
use msrpc::pdu::fault;
use resapi_sys_mock::session::Session;

use self::ports::Port;
use super::wire::{Descriptor, Versions};

/// Every right, which is what everybody who is let in has.
const GENERIC_ALL: u32 = 0x1000_0000;
/// An association group has at most so many handles.
const HANDLES: usize = 10_000;
/// The version that a cluster of Windows Server 2019 tells: major, minor, build.
const VERSION: (u16, u16, u16) = (10, 0, 17763);
/// The same as NODE_CLUSTER_VERSION.
const CLUSTER_VERSION: u32 = 0x000A_4563;

/// Bits of CLUSTER_ENUM, and their kinds.
const KINDS: [(u32, Kind); 6] = [
    (1, Kind::Node),
    (2, Kind::ResourceType),
    (4, Kind::Resource),
    (8, Kind::Group),
    (16, Kind::Network),
    (32, Kind::NetInterface),
];
/// Internal networks and shared volumes, of which there are none.
const NO_SUCH_KINDS: u32 = 0xC000_0000;

/// What a handle stands for.
#[derive(Clone)]
enum Thing {
    Object(Id),
    Key(String),
    Port(Arc<Mutex<Port>>),
    /// The list of services.
    Services,
    /// The Cluster service.
    Service,
}

/// The handles of an association group: every connection of it may use them.
#[derive(Default)]
pub(super) struct Things {
    all: Mutex<BTreeMap<Handle, Thing>>,
}

/// Results of a method, or the fault that it ends with.
type Results = Result<Vec<u8>, u32>;

/// Answers the calls of one connection.
pub(super) struct Methods {
    session: Arc<Session>,
    things: Arc<Things>,
    line: Arc<TcpStream>,
    user: String,
}

impl Methods {
    pub(super) fn new(session: Arc<Session>, things: Arc<Things>, line: Arc<TcpStream>) -> Methods {
        Methods { session, things, line, user: String::new() }
    }

    /// Carries a method out.
    ///
    /// # Errors
    /// The fault: there is no such method, or its parameters make no sense.
    pub(super) fn call(&mut self, method: u16, stub: &[u8], user: &str) -> Results {
        if self.user != user {
            user.clone_into(&mut self.user);
        }
        tracing::debug!("{user} calls method {method} of the cluster protocol");
        match method {
            28..=40 | 113 | 145 | 157 => self.call_registry(method, stub),
            55 | 57..=65 | 90 | 91 | 99 | 100 | 107 | 114 | 115 | 137..=139 | 147 | 155 => self.call_port(method, stub),
            _ => self.call_object(method, stub).unwrap_or_else(|| {
                // The first evening with an unknown client is then a list of work.
                tracing::warn!("{user} called method {method} of the cluster protocol, which is not implemented");
                Err(fault::OP_RANGE)
            }),
        }
    }

    fn with<I: Get, O: Put>(&mut self, stub: &[u8], method: impl FnOnce(&mut Self, I) -> O) -> Results {
        let input = I::get(&mut Reader::new(stub)).map_err(|garbage| {
            tracing::warn!("{} sent malformed parameters: {garbage}", self.user);
            fault::BAD_STUB
        })?;
        let mut to = Writer::default();
        method(self, input).put(&mut to);
        Ok(to.bytes)
    }

    // ---- handles ----

    fn things(&self) -> MutexGuard<'_, BTreeMap<Handle, Thing>> {
        self.things.all.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A new handle; all zeros when there are too many.
    fn open(&mut self, thing: Thing) -> Handle {
        let mut things = self.things();
        if things.len() >= HANDLES {
            return Handle::default();
        }
        let mut handle = Handle::default();
        handle.0[4..].copy_from_slice(&super::chance::<16>());
        things.insert(handle, thing);
        handle
    }

    /// A closed handle comes back as nothing.
    fn close(&mut self, handle: Handle) -> (Handle, u32) {
        match self.things().remove(&handle) {
            Some(Thing::Port(port)) => {
                port.lock().unwrap_or_else(PoisonError::into_inner).is_closed = true;
                (Handle::default(), ERROR_SUCCESS)
            }
            Some(_) => (Handle::default(), ERROR_SUCCESS),
            None => (Handle::default(), ERROR_INVALID_HANDLE),
        }
    }

    fn id(&self, handle: Handle, kind: Kind) -> Result<Id, u32> {
        match self.things().get(&handle) {
            Some(Thing::Object(id)) if id.kind == kind => Ok(id.clone()),
            _ => Err(ERROR_INVALID_HANDLE),
        }
    }

    fn any(&self, handle: Handle) -> Result<Id, u32> {
        match self.things().get(&handle) {
            Some(Thing::Object(id)) => Ok(id.clone()),
            _ => Err(ERROR_INVALID_HANDLE),
        }
    }

    // ---- questions ----

    fn ask(&self, ask: &Ask) -> Result<Told, u32> {
        self.session.ask(ask).map_err(|code| match code {
            // A client would send the change again, and it may have happened.
            RPC_S_CALL_FAILED if !ask.only_reads() => ERROR_TIMEOUT,
            code => code,
        })
    }

    fn found(&self, kind: Kind, name: String) -> Result<Object, u32> {
        self.object(&Ask::Find { kind, name })
    }

    fn look(&self, handle: Handle, kind: Kind) -> Result<Object, u32> {
        self.object(&Ask::Look(self.id(handle, kind)?))
    }

    fn object(&self, ask: &Ask) -> Result<Object, u32> {
        match self.ask(ask)? {
            Told::Object(object) => Ok(*object),
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    fn objects(&self, ask: &Ask) -> Result<Vec<Object>, u32> {
        match self.ask(ask)? {
            Told::Objects(objects) => Ok(objects),
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    fn list(&self, wanted: u32, by_id: bool) -> Result<Vec<(u32, String)>, u32> {
        let known: u32 = KINDS.iter().map(|(bit, _)| bit).sum();
        if wanted == 0 || wanted & !(known | NO_SUCH_KINDS) != 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }
        let mut all = Vec::new();
        for (bit, kind) in KINDS.into_iter().filter(|(bit, _)| wanted & bit != 0) {
            let found = self.objects(&Ask::List(kind))?.into_iter();
            all.extend(found.map(|object| (bit, if by_id { object.id.id } else { object.name })));
        }
        Ok(all)
    }

    fn related(&self, of: Result<Id, u32>, relation: Relation, kind: u32) -> Result<Vec<(u32, String)>, u32> {
        let found = self.objects(&Ask::Related { of: of?, relation })?;
        Ok(found.into_iter().map(|object| (kind, object.name)).collect())
    }

    // ---- orders ----

    /// `rpc_status` and the code.
    fn order(&self, order: Result<Order, u32>) -> (u32, u32) {
        let reason = format!("{} asks for it", self.user);
        let told = order.and_then(|order| self.ask(&Ask::Order { order, reason }));
        (0, told.map_or_else(|code| code, |told| if told == Told::Pending { ERROR_IO_PENDING } else { ERROR_SUCCESS }))
    }

    /// An order that makes something.
    fn made(&self, order: Order) -> Result<Object, u32> {
        self.object(&Ask::Order { order, reason: format!("{} asks for it", self.user) })
    }

    fn order_for(&self, handle: Handle, kind: Kind, order: impl FnOnce(String) -> Order) -> (u32, u32) {
        self.order(self.id(handle, kind).map(|id| order(id.id)))
    }

    fn order_node(&self, handle: Handle, order: impl FnOnce(u32) -> Order) -> (u32, u32) {
        let number = |id: Id| id.id.parse().map_err(|_| ERROR_INVALID_HANDLE);
        self.order(self.id(handle, Kind::Node).and_then(number).map(order))
    }

    /// An order about two objects.
    fn order_both(
        &self,
        (one, other): (Handle, Handle),
        (kind, other_kind): (Kind, Kind),
        order: impl FnOnce(String, String) -> Order,
    ) -> (u32, u32) {
        let both = self.id(one, kind).and_then(|one| Ok((one, self.id(other, other_kind)?)));
        self.order(both.map(|(one, other)| order(one.id, other.id)))
    }

    // ---- methods ----

    /// `None`: there is no such method.
    fn call_object(&mut self, method: u16, stub: &[u8]) -> Option<Results> {
        use Kind::{Group, GroupSet, NetInterface, Network, Node, Resource};
        Some(match method {
            0 => self.with(stub, |s, ()| (0u32, s.open(Thing::Object(Id::cluster())))),
            117 => self.with(stub, |s, (_access,): (u32,)| (GENERIC_ALL, 0u32, s.open(Thing::Object(Id::cluster())))),
            1 | 11 | 44 | 56 | 67 | 82 | 93 | 116 | 165 => self.with(stub, |s, (handle,)| s.close(handle)),
            2 => self.with(stub, |s, (name,): (String,)| {
                match s.order(Ok(Order::Rename { object: Id::cluster(), name })) {
                    // As the real service answers: stored, and used when the network name comes online again.
                    (status, ERROR_SUCCESS) => (status, ERROR_RESOURCE_PROPERTIES_STORED),
                    refused => refused,
                }
            }),
            3 => self.with(stub, |s, ()| match s.ask(&Ask::Cluster) {
                Ok(Told::Cluster(cluster)) => (Some(cluster.name), Some(cluster.node), 0u32),
                told => (None, None, told.err().unwrap_or(RPC_S_CALL_FAILED)),
            }),
            4 => {
                self.with(stub, |_, ()| (0u16, 0u16, 0u16, None::<String>, None::<String>, ERROR_CALL_NOT_IMPLEMENTED))
            }
            102 => self.with(stub, |_, ()| {
                let (vendor, versions) = (Some("Wolfden".to_owned()), Versions(CLUSTER_VERSION, CLUSTER_VERSION));
                (VERSION, vendor, Some(String::new()), versions, 0u32, 0u32)
            }),
            5 => self.with(stub, |s, ()| match s.ask(&Ask::Quorum) {
                Ok(Told::Quorum { resource, device, size }) => (Some(resource), Some(device), size, 0u32, 0u32),
                told => (None, None, 0, 0, told.err().unwrap_or(RPC_S_CALL_FAILED)),
            }),
            7 => self.with(stub, |s, (kinds,): (u32,)| names(s.list(kinds, false))),
            125 => self.with(stub, |s, (_cluster, kinds, options): (Handle, u32, u32)| {
                let ids = if options == 0 { s.list(kinds, true) } else { Err(ERROR_INVALID_PARAMETER) };
                match ids.and_then(|ids| Ok((ids, s.list(kinds, false)?))) {
                    Ok((ids, names)) => (Names(Some(ids)), Names(Some(names)), 0u32, 0u32),
                    Err(code) => (Names(None), Names(None), 0, code),
                }
            }),
            8 | 41 | 66 | 81 | 92 | 164 => {
                let kind = match method {
                    8 => Resource,
                    41 => Group,
                    66 => Node,
                    81 => Network,
                    92 => NetInterface,
                    _ => GroupSet,
                };
                self.with(stub, |s, (name,)| opened(s, kind, name))
            }
            118..=122 => {
                let kind = [Node, Group, Resource, Network, NetInterface][usize::from(method - 118)];
                self.with(stub, |s, (name, _access): (String, u32)| (GENERIC_ALL, opened(s, kind, name)))
            }
            14 | 47 | 48 | 86 | 96 => {
                let kind = match method {
                    14 => Resource,
                    47 => Group,
                    48 => Node,
                    86 => Network,
                    _ => NetInterface,
                };
                self.with(stub, |s, (handle,)| text(s.look(handle, kind).map(|object| object.id.id)))
            }
            68 | 83 | 94 => {
                let kind = if method == 68 {
                    Node
                } else if method == 83 {
                    Network
                } else {
                    NetInterface
                };
                self.with(stub, |s, (handle,)| match s.look(handle, kind) {
                    Ok(object) => (object.state, 0u32, 0u32),
                    Err(code) => (-1, 0, code),
                })
            }
            6 => self.with(stub, |s, (handle, device, size): (Handle, String, u32)| {
                s.order_for(handle, Resource, |resource| Order::SetQuorum { resource: Some(resource), device, size })
            }),
            72..=79 | 88 | 89 | 97 | 98 | 105 | 106 | 173 | 174 => return Some(self.call_control(method, stub)),
            104 => self.with(stub, |_, (_path,): (String,)| (0u32, ERROR_CALL_NOT_IMPLEMENTED)),
            108 => self.with(stub, |_, (_password, _flags, room): (String, u16, u32)| {
                (Buffer(room, Vec::new()), 0u32, 0u32, ERROR_CALL_NOT_IMPLEMENTED)
            }),
            _ => {
                let answered = self.call_resource(method, stub).or_else(|| self.call_neighbours(method, stub));
                let answered = answered.or_else(|| self.call_group(method, stub));
                return answered.or_else(|| self.call_node(method, stub)).or_else(|| self.call_set(method, stub));
            }
        })
    }
}

fn text(found: Result<String, u32>) -> (Option<String>, u32, u32) {
    match found {
        Ok(text) => (Some(text), 0, ERROR_SUCCESS),
        Err(code) => (None, 0, code),
    }
}

fn names(found: Result<Vec<(u32, String)>, u32>) -> (Names, u32, u32) {
    match found {
        Ok(all) => (Names(Some(all)), 0, ERROR_SUCCESS),
        Err(code) => (Names(None), 0, code),
    }
}

/// The code, `rpc_status`, and the handle.
fn handed_out(methods: &mut Methods, found: Result<Object, u32>) -> (u32, u32, Handle) {
    match found {
        Ok(object) => (ERROR_SUCCESS, 0, methods.open(Thing::Object(object.id))),
        Err(code) => (code, 0, Handle::default()),
    }
}

fn opened(methods: &mut Methods, kind: Kind, name: String) -> (u32, u32, Handle) {
    let found = methods.found(kind, name);
    handed_out(methods, found)
}
