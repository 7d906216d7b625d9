//! Notification ports: a call blocks until a subscribed event occurs. Version 1 returns one event at a time, version 2
//! all queued events; batch ports report cluster registry changes.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use cluster_api::codes::win32::{
    ERROR_INVALID_FUNCTION, ERROR_INVALID_HANDLE, ERROR_NOT_ENOUGH_MEMORY, ERROR_SUCCESS, RPC_S_CALL_FAILED,
};
use cluster_api::rpc::{Ask, Event, Filter, Interest, Kind, News, RegCommand, Scope, Told, batch};
use msrpc::ndr::Bytes;
use msrpc::pdu::fault;

use super::super::is_gone;
use super::super::wire::{Notifications, OldNotifications};
use super::{Handle, Methods, Results, Thing};

/// How long a call waits before it looks whether its port was closed, ms.
const NEWS_WAIT_MS: u32 = 1000;
/// CLUSTER_CHANGE_REGISTRY_SUBTREE of version 2.
const SUBTREE: u64 = 4;
/// More than this does not wait for a client that does not ask.
const MOST_WAITING: usize = 10_000;
/// A port listens to so many things at most. Each event is compared with all of them.
const MOST_REGISTRATIONS: usize = 1_000;

/// What a notification port listens to, and how far it has heard the news.
#[derive(Default)]
pub(super) struct Port {
    after: u64,
    wanted: Vec<(u32, Interest)>,
    waiting: VecDeque<(u32, Event)>,
    /// Changes of the registry below this key, for a batch port.
    base: Option<String>,
    batches: VecDeque<Vec<RegCommand>>,
    /// Its client has missed something, which is told once.
    has_missed: bool,
    pub(super) is_closed: bool,
}

impl Port {
    /// Listens to one thing more, and tells how far it has heard the news.
    fn listen(&mut self, key: u32, interest: Interest) -> Result<u64, u32> {
        if self.wanted.len() >= MOST_REGISTRATIONS {
            return Err(ERROR_NOT_ENOUGH_MEMORY);
        }
        self.wanted.push((key, interest));
        Ok(self.after)
    }

    fn hear(&mut self, news: News) {
        self.after = news.last;
        for place in news.places {
            for event in &place.events {
                let heard = self.wanted.iter().filter_map(|(key, wanted)| Some((*key, wanted.heard(event)?)));
                let heard: Vec<_> = heard.collect();
                let room = MOST_WAITING.saturating_sub(self.waiting.len());
                if heard.len() > room {
                    self.miss();
                }
                self.waiting.extend(heard.into_iter().take(room));
            }
            let Some(base) = &self.base else { continue };
            let commands: Vec<RegCommand> = place.keys.iter().flat_map(|change| change.below(base)).collect();
            if commands.is_empty() {
                continue;
            }
            if self.batches.len() < MOST_WAITING {
                self.batches.push_back(commands);
            } else {
                self.miss();
            }
        }
    }

    fn miss(&mut self) {
        if !self.has_missed {
            tracing::warn!(
                "a client does not fetch its notifications: {MOST_WAITING} are queued, and further ones are dropped"
            );
        }
        self.has_missed = true;
    }
}

fn lock(port: &Mutex<Port>) -> MutexGuard<'_, Port> {
    port.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Methods {
    fn port(&self, handle: Handle) -> Result<Arc<Mutex<Port>>, u32> {
        match self.things().get(&handle) {
            Some(Thing::Port(port)) => Ok(Arc::clone(port)),
            _ => Err(ERROR_INVALID_HANDLE),
        }
    }

    /// A port that hears what happens from now on.
    fn open_port(&mut self, base: Option<String>) -> Result<Handle, u32> {
        match self.ask(&Ask::Watch { after: None, wait_ms: 0 })? {
            Told::News(news) => {
                let port = Port { after: news.last, base, ..Port::default() };
                Ok(self.open(Thing::Port(Arc::new(Mutex::new(port)))))
            }
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    /// The number that stands for "now" in version 1, and the code.
    fn register(&self, port: Handle, key: u32, filter: Filter, scope: Result<Scope, u32>) -> (u32, u32) {
        let added = self.port(port).and_then(|port| {
            let interest = Interest { filter, scope: scope? };
            lock(&port).listen(key, interest)
        });
        // The number grows with every change; who is away for long may see it begin anew.
        added.map_or_else(|code| (0, code), |after| (u32::try_from(after & 0xFFFF_FFFF).unwrap_or(0), ERROR_SUCCESS))
    }

    /// A registration of version 1 for an object.
    fn register_object(&self, kind: Kind, (port, object, filter, key): (Handle, Handle, u32, u32)) -> (u32, u32) {
        self.register(port, key, Filter::Classic(filter), self.id(object, kind).map(Scope::One))
    }

    pub(super) fn call_port(&mut self, method: u16, stub: &[u8]) -> Results {
        let opened = |made: Result<Handle, u32>| match made {
            Ok(port) => (ERROR_SUCCESS, 0u32, port),
            Err(code) => (code, 0, Handle::default()),
        };
        match method {
            55 | 137 => self.with(stub, |s, ()| opened(s.open_port(None))),
            57 => self.with(stub, |s, (port, _cluster, filter, key): (Handle, Handle, u32, u32)| {
                (0u32, s.register(port, key, Filter::Classic(filter), Ok(Scope::All)).1)
            }),
            58..=60 | 90 | 99 => {
                let kind = observed(method);
                self.with(stub, |s, of| {
                    let (sequence, code) = s.register_object(kind, of);
                    (sequence, 0u32, code)
                })
            }
            // Who was away registers again, with the number of the last time.
            62..=64 | 91 | 100 => {
                let kind = observed(method);
                self.with(stub, |s, (port, object, filter, key, _then): (Handle, Handle, u32, u32, u32)| {
                    (0u32, s.register_object(kind, (port, object, filter, key)).1)
                })
            }
            61 => self.with(stub, |s, (port, key, name, filter, with_subtree): (Handle, Handle, u32, u32, i32)| {
                let scope = s.key(key).map(|path| Scope::Key(path, with_subtree != 0));
                (0u32, s.register(port, name, Filter::Classic(filter), scope).1)
            }),
            138 => self.with(stub, |s, of: (Handle, Handle, u32, u64, u32, u32, i32)| {
                let (port, object, object_type, flags, key, _version, is_targeted) = of;
                let scope = match (s.key(object), s.any(object)) {
                    (Ok(path), _) => Ok(Scope::Key(path, flags & SUBTREE != 0)),
                    (_, Ok(id)) if is_targeted != 0 && id.kind != Kind::Cluster => Ok(Scope::One(id)),
                    (_, Ok(_)) => Ok(Scope::All),
                    (_, Err(code)) => Err(code),
                };
                (0u32, s.register(port, key, Filter::Modern { object_type, flags }, scope).1)
            }),
            155 => self.with(stub, |s, (port, flags, key, name, _version): (Handle, u64, u32, String, u32)| {
                let scope = s.found(Kind::ResourceType, name).map(|found| Scope::One(found.id));
                let object_type = cluster_api::rpc::object_type::RESOURCE_TYPE;
                (0u32, s.register(port, key, Filter::Modern { object_type, flags }, scope).1)
            }),
            65 => self.with(stub, |s, (port,): (Handle,)| {
                match s.port(port).and_then(|port| s.wait(&port, |port| port.waiting.pop_front())) {
                    Ok((key, event)) => (key, event.filter, 0u32, Some(event.name), 0u32, ERROR_SUCCESS),
                    Err(code) => (0, 0, 0, None, 0, code),
                }
            }),
            139 => self.with(stub, |s, (port,): (Handle,)| {
                let heard = s.all(port);
                let (heard, code) = heard.map_or_else(|code| (Vec::new(), code), |heard| (heard, ERROR_SUCCESS));
                let count = u32::try_from(heard.len()).unwrap_or(u32::MAX);
                (Notifications(heard), count, code)
            }),
            147 => self.with(stub, |s, (port,): (Handle,)| {
                let heard = s.all(port);
                let (heard, code) = heard.map_or_else(|code| (Vec::new(), code), |heard| (heard, ERROR_SUCCESS));
                let count = u32::try_from(heard.len()).unwrap_or(u32::MAX);
                (OldNotifications(heard), count, code)
            }),
            // Ends the call that waits.
            107 => self.with(stub, |s, (port,): (Handle,)| {
                let ended = s.port(port).map(|port| lock(&port).is_closed = true);
                (ended.err().unwrap_or(ERROR_SUCCESS),)
            }),
            114 => self.with(stub, |s, (key,): (Handle,)| {
                let (code, status, port) = opened(s.key(key).and_then(|base| s.open_port(Some(base))));
                (port, status, code)
            }),
            115 => self.with(stub, |s, (port,): (Handle,)| {
                match s.port(port).and_then(|port| s.wait(&port, |port| port.batches.pop_front())) {
                    Ok(commands) => {
                        let bytes = batch::build(&commands);
                        (u32::try_from(bytes.len()).unwrap_or(u32::MAX), Some(Bytes(bytes)), ERROR_SUCCESS)
                    }
                    Err(code) => (0, None, code),
                }
            }),
            _ => Err(fault::OP_RANGE),
        }
    }

    /// All events that wait; at least one.
    fn all(&self, port: Handle) -> Result<Vec<(u32, Event)>, u32> {
        let take = |port: &mut Port| Some(port.waiting.drain(..).collect::<Vec<_>>()).filter(|all| !all.is_empty());
        self.port(port).and_then(|port| self.wait(&port, take))
    }

    /// Waits until there is something that a port listens to.
    fn wait<T>(&self, port: &Mutex<Port>, take: impl Fn(&mut Port) -> Option<T>) -> Result<T, u32> {
        loop {
            let after = {
                let mut port = lock(port);
                if let Some(taken) = take(&mut port) {
                    return Ok(taken);
                }
                // Who hung up would keep his place for ever.
                if port.is_closed || is_gone(&self.line) {
                    return Err(ERROR_INVALID_FUNCTION);
                }
                port.after
            };
            let Told::News(news) = self.ask(&Ask::Watch { after: Some(after), wait_ms: NEWS_WAIT_MS })? else {
                return Err(RPC_S_CALL_FAILED);
            };
            let mut port = lock(port);
            // Another call at the same port may have heard them meanwhile.
            if port.after == after {
                port.hear(news);
            }
        }
    }
}

/// What a method of version 1 registers for.
fn observed(method: u16) -> Kind {
    match method {
        58 | 62 => Kind::Node,
        59 | 63 => Kind::Group,
        60 | 64 => Kind::Resource,
        90 | 91 => Kind::Network,
        _ => Kind::NetInterface,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_listens_to_so_many_things_at_most() {
        let mut port = Port::default();
        let mut listen = || port.listen(0, Interest { filter: Filter::Classic(1), scope: Scope::All });
        assert!((0..MOST_REGISTRATIONS).all(|_| listen() == Ok(0)));
        assert_eq!(listen(), Err(ERROR_NOT_ENOUGH_MEMORY));
    }
}
