//! The cluster on which one rule is checked, with a client's connection to it.
//!
//! Nodes n1 to n3 are up. `Web` is offline on n1, and in it `Web Site` depends on `Web IP`.
//! `Storage` is on n1, with `Disk 1` and `Share` online. The group sets `Set` and `Other Set` are
//! empty. Resources finish their calls at once.

use std::collections::BTreeMap;
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use msrpc::ndr::Handle;
use wolfden_api::call::{Cause, Status};
use wolfden_api::codes::win32::{ERROR_SUCCESS, ERROR_TIMEOUT};
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::{Kind, Request, Response};
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_client::session::Session;
use wolfden_cluster_fixture::WEB;
use wolfden_engine::state::{ClusterState, NodeCommand, Removal, Resource, ResourceState};

use super::super::Dispatcher;
use super::wire::{self, Results};
use super::{Row, parse_number};
use crate::fake_cluster::FakeBackend;
use crate::requests::RequestHandler;
use crate::requests::backend::Backend;

/// The incarnation of every node of the fixture.
const INCARNATION: u64 = 7;

/// A call that another connection makes when the first one waits for events.
type ConcurrentCall = Arc<Mutex<Option<Box<dyn FnOnce() + Send>>>>;

pub(super) struct TestCluster {
    fake: Arc<FakeBackend>,
    dispatcher: Dispatcher,
    /// By kind and argument. A handle stays here when its object is deleted.
    handles: BTreeMap<(String, String), Handle>,
    concurrent_call: ConcurrentCall,
    /// Keeps the dispatcher's connection open.
    _listener: TcpListener,
}

impl TestCluster {
    pub(super) fn new() -> TestCluster {
        let fake = FakeBackend::with_storage();
        for (id, name) in [(0x71, "Set"), (0x72, "Other Set")] {
            let (set, name) = (Object::GroupSet(Guid(id)), name.to_owned());
            fake.must_apply(Operation::CreateSet { set, name, settings: Vec::new() });
        }
        let listener = TcpListener::bind("127.0.0.1:0").expect("loopback has a free port");
        let stream =
            TcpStream::connect(listener.local_addr().expect("it is bound")).expect("it listens");
        let concurrent_call = ConcurrentCall::default();
        let session = new_session(Arc::clone(&fake), Arc::clone(&concurrent_call));
        let dispatcher = Dispatcher::new(Arc::new(session), Arc::default(), Arc::new(stream));
        TestCluster {
            fake,
            dispatcher,
            handles: BTreeMap::new(),
            concurrent_call,
            _listener: listener,
        }
    }

    pub(super) fn state(&self) -> ClusterState {
        self.fake.state()
    }

    pub(super) fn call(&mut self, method: &str, arguments: &[&str]) -> Results {
        let method = wire::find_method(method);
        let stub = wire::encode(method, arguments, |kind, argument| self.handle(kind, argument));
        dispatch(&mut self.dispatcher, method, &stub)
    }

    pub(super) fn call_meanwhile(&mut self, method: &str, arguments: &[&str]) {
        let method = wire::find_method(method);
        let stub = wire::encode(method, arguments, |kind, argument| self.handle(kind, argument));
        let Dispatcher { session, handles, stream, .. } = &self.dispatcher;
        let mut other =
            Dispatcher::new(Arc::clone(session), Arc::clone(handles), Arc::clone(stream));
        let call = move || assert_eq!(dispatch(&mut other, method, &stub).code, ERROR_SUCCESS);
        *self.concurrent_call.lock().expect("nobody panics with the lock") = Some(Box::new(call));
    }

    /// The handle that an argument stands for, opened at its first use: the name of an object or
    /// key, `read:NAME` for one with read access only, `null`, or `wrong` for a handle of another
    /// kind. `KIND/NAME` where any kind is possible.
    pub(super) fn handle(&mut self, kind: &str, argument: &str) -> Handle {
        let (method, usual) = match (kind, argument) {
            (_, "null") => return Handle::default(),
            ("key", "wrong") => return self.handle("cluster", ""),
            ("any", "wrong") => return self.handle("notify", ""),
            (_, "wrong") => return self.handle("key", ""),
            ("any", _) => {
                let (kind, name) = argument.split_once('/').unwrap_or(("cluster", ""));
                return self.handle(kind, name);
            }
            ("cluster", _) => ("ApiOpenCluster", ""),
            ("node", _) => ("ApiOpenNode", "n2"),
            ("group", _) => ("ApiOpenGroup", "Web"),
            ("resource", _) => ("ApiOpenResource", "Web Site"),
            ("network", _) => ("ApiOpenNetwork", "Cluster Network 1"),
            ("netinterface", _) => ("ApiOpenNetInterface", "n1 - Ethernet"),
            ("groupset", _) => ("ApiOpenGroupSet", "Set"),
            ("key", "") => ("ApiGetRootKey", ""),
            ("key", _) => ("ApiOpenKey", ""),
            ("notify", _) => ("ApiCreateNotify", ""),
            ("batchport", _) => ("ApiCreateBatchPort", ""),
            _ => panic!("there is no kind of handle '{kind}'"),
        };
        let (access, name) = argument
            .strip_prefix("read:")
            .map_or(("", argument), |name| ("CLUSAPI_READ_ACCESS", name));
        let name = if name.is_empty() { usual } else { name };
        let key = (kind.to_owned(), format!("{access} {name}"));
        if let Some(handle) = self.handles.get(&key) {
            return *handle;
        }
        let method = if access.is_empty() { method.to_owned() } else { format!("{method}Ex") };
        let arguments = match kind {
            "cluster" => [access, ""],
            "key" => ["", name],
            _ => [name, access],
        };
        let results = self.call(&method, &arguments);
        assert_eq!(results.code, ERROR_SUCCESS, "{method} {name}");
        self.handles.insert(key, results.handle);
        results.handle
    }

    /// Brings about a situation that no method can.
    pub(super) fn arrange(&self, situation: &str, arguments: &[&str]) {
        match (situation, arguments) {
            // Resources stay pending, or finish their calls again.
            ("hang", _) => self.fake.set_completes_calls(false),
            ("finish", _) => self.fake.set_completes_calls(true),
            ("lose_quorum", _) => self.fake.set_quorate(false),
            ("add_node", [name]) => {
                self.fake.must_apply(NodeCommand::AddNode {
                    name: (*name).to_owned(),
                    address: "127.0.0.1:1009".into(),
                });
            }
            ("kill", [name]) => {
                let (node, incarnation) = (self.node(name), INCARNATION);
                self.fake.must_apply(NodeCommand::NodeDown {
                    node,
                    incarnation,
                    removal: Removal::default(),
                });
                let down_at = self.state().nodes[&node].down_at;
                self.fake.must_apply(NodeCommand::NodeFenced {
                    node,
                    incarnation,
                    down_at,
                    isolation_delay: wolfden_api::Millis(0),
                });
            }
            // While calls hang: the resources that are stopping go offline, and this one then fails
            // to come online.
            ("fail_to_start", [name]) => {
                let report = |resource: &Resource, status| {
                    self.fake.must_apply(NodeCommand::Report {
                        resource: resource.id,
                        generation: resource.generation,
                        status,
                    });
                };
                let is_stopping =
                    |resource: &&Resource| resource.state == ResourceState::OfflineCallIssued;
                while let Some(stopping) = self.state().resources.values().find(is_stopping) {
                    report(stopping, Status::Offline);
                }
                let state = self.state();
                report(
                    state.find_resource(name).expect("the resource exists"),
                    Status::Failed(Cause::IsAlive),
                );
            }
            // The resource's library locks it.
            ("lock", [name]) => {
                let resource = self.state().find_resource(name).expect("the resource exists").id;
                self.fake.must_apply(NodeCommand::LockResource { resource, reason: Some(1) });
            }
            // Node n1 cannot load the library of the resource.
            ("lack_library", [name]) => {
                let resource = self.state().find_resource(name).expect("the resource exists").id;
                self.fake.must_apply(NodeCommand::LibraryChecked {
                    resource,
                    error: Some("absent".to_owned()),
                });
            }
            // Writes a value of an object's key; `Parameters\NAME` is a private property.
            ("set", [object, name, value]) => {
                let path = format!("{}\\{name}", self.find(object).key());
                let (key, name) =
                    path.trim_start_matches('\\').rsplit_once('\\').unwrap_or(("", *name));
                let number = parse_number(value).and_then(|number| u32::try_from(number).ok());
                let value = number.map_or_else(|| Value::multi_sz([*value]), Value::dword);
                self.fake.must_apply(Operation::Registry {
                    batch: Batch::at(key).set_value(name, value),
                });
            }
            ("chain", [length]) => self.add_chain(length.parse().expect("a number")),
            ("connect", [node]) => self.connect_to_second_network(self.node(node)),
            ("cut", links) => self.cut_second_network(links),
            _ => panic!("there is no situation {situation}{arguments:?}"),
        }
    }

    fn node(&self, name: &str) -> NodeId {
        self.state().find_node(name).expect("the node exists").id
    }

    /// An object of any kind by its name; the cluster if there is no name.
    fn find(&self, name: &str) -> Object {
        if name.is_empty() {
            return Object::Cluster;
        }
        let (state, kinds) =
            (self.state(), [Kind::Resource, Kind::Group, Kind::GroupSet, Kind::Network]);
        kinds
            .into_iter()
            .find_map(|kind| state.find_object(kind, name).ok())
            .expect("the object exists")
    }

    /// Adds the resources `R1` to `Rlength` to `Web`, each of which depends on the one before.
    fn add_chain(&self, length: u128) {
        let id = |number: u128| Guid(0x1000 + number);
        for number in 1..=length {
            self.fake.must_apply(Operation::CreateResource {
                id: id(number),
                group: WEB.into(),
                name: format!("R{number}"),
                type_name: "Generic Application".into(),
                separate_monitor: false,
            });
            if number > 1 {
                let (dependent, provider) = (id(number).into(), id(number - 1).into());
                self.fake.must_apply(Operation::AddDependency { dependent, provider });
            }
        }
    }

    fn connect_to_second_network(&self, node: NodeId) {
        let addresses = vec![format!("127.0.0.{node}/16"), format!("127.1.0.{node}/16")];
        self.fake.must_apply(NodeCommand::SetInterfaces { node, addresses });
    }

    /// Adds `Cluster Network 2`, on which these pairs of nodes, such as `n1 n2`, cannot reach each
    /// other.
    fn cut_second_network(&self, links: &[&str]) {
        (1..=3).for_each(|number| self.connect_to_second_network(NodeId(number)));
        let Object::Network(network) = self.find("Cluster Network 2") else {
            panic!("it is not a network")
        };
        let pairs = links.iter().filter_map(|link| link.split_once(' '));
        let lost =
            pairs.map(|(lower, higher)| (self.node(lower), self.node(higher), network)).collect();
        self.fake.must_apply(NodeCommand::LinksChanged { lost });
    }
}

fn dispatch(dispatcher: &mut Dispatcher, method: &Row, stub: &[u8]) -> Results {
    let opnum = method["opnum"].parse().expect("a number");
    wire::decode(method, &dispatcher.call(opnum, stub, "admin").expect("the call does not fault"))
}

/// A session to the request handler of `fake`. A wait for events that gets none fails, so that no
/// check hangs.
fn new_session(fake: Arc<FakeBackend>, concurrent_call: ConcurrentCall) -> Session {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let handler = RequestHandler::new(fake as Arc<dyn Backend>);
    Session::in_process(move |request| {
        let handle = |request| {
            runtime.block_on(async {
                // Lets the task that collects notifications keep up.
                tokio::task::yield_now().await;
                handler.handle(request).await
            })
        };
        let &Request::Watch { after: after @ Some(_), .. } = request else {
            return handle(request.clone());
        };
        let call = concurrent_call.lock().expect("nobody panics with the lock").take();
        if let Some(call) = call {
            call();
            return handle(Request::Watch { after, wait_ms: 0 });
        }
        match handle(request.clone()) {
            Response::Events(batch) if batch.items.is_empty() => {
                Response::Refused { code: ERROR_TIMEOUT, message: "No event has come.".to_owned() }
            }
            response => response,
        }
    })
}
