//! Handles: numbers that identify this library's objects (reference 08.1).
//!
//! Numbers are never reused within a process, so a closed, forged or wrong-kind handle is detected
//! and returns `ERROR_INVALID_HANDLE`. Objects are reference counted, so a call completes safely if
//! its handle is closed meanwhile.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};

use resapi_sys_mock::abi::{CLUSAPI_CHANGE_ACCESS, HANDLE};
use resapi_sys_mock::{call_guard, call_trace};
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_INVALID_HANDLE};
use wolfden_api::rpc::{Id, Kind, Object, Request, Response};
use wolfden_api::{NodeId, NodeRef, Operation, object};
use wolfden_client::discovery;
use wolfden_client::session::Session;

use crate::connect;
use crate::enumeration::Enumeration;
use crate::monitor_key::MonitorKey;
use crate::notify_port::{self, Port};
use crate::registry_batch::{Batch, BatchPort, Notification, ReadBatch, ReadBatchReply};

/// The first handle value, chosen to differ from small integers and aligned pointers.
const FIRST_HANDLE: usize = 0x1000_0001;
/// Increment between handle values.
const HANDLE_STEP: usize = 4;

/// What a handle stands for.
#[derive(Clone)]
pub(crate) enum HandleTarget {
    Cluster(Arc<OpenObject>),
    Object(Arc<OpenObject>),
    Key(Arc<OpenKey>),
    Enumeration(Arc<Enumeration>),
    Port(Arc<Port>),
    Batch(Arc<Mutex<Batch>>),
    ReadBatch(Arc<Mutex<ReadBatch>>),
    Reply(Arc<ReadBatchReply>),
    BatchPort(Arc<BatchPort>),
    Notification(Arc<Notification>),
}

/// An object of a cluster, or the cluster.
pub(crate) struct OpenObject {
    pub(crate) session: Arc<Session>,
    pub(crate) id: Id,
    /// `CLUSAPI_READ_ACCESS` and `CLUSAPI_CHANGE_ACCESS`.
    pub(crate) access: u32,
}

/// A key of the cluster registry.
pub(crate) struct OpenKey {
    pub(crate) session: Arc<Session>,
    pub(crate) path: String,
    /// `KEY_*`.
    pub(crate) access: u32,
}

#[derive(Default)]
struct HandleTable {
    next: usize,
    targets: HashMap<usize, HandleTarget>,
}

fn table() -> &'static RwLock<HandleTable> {
    static TABLE: OnceLock<RwLock<HandleTable>> = OnceLock::new();
    TABLE.get_or_init(|| RwLock::new(HandleTable { next: FIRST_HANDLE, targets: HashMap::new() }))
}

/// Allocates a handle for `target`.
pub(crate) fn insert(target: HandleTarget) -> HANDLE {
    let mut table = table().write().unwrap_or_else(PoisonError::into_inner);
    let handle = table.next;
    table.next += HANDLE_STEP;
    table.targets.insert(handle, target);
    handle as HANDLE
}

/// Allocates a handle for a key. The monitor is notified, so that it can detect leaked keys.
pub(crate) fn insert_key(key: OpenKey) -> HANDLE {
    let handle = insert(HandleTarget::Key(Arc::new(key)));
    if let Some(monitor) = call_guard::monitor() {
        monitor.note_key(handle as usize, true);
    }
    handle
}

/// Closes a key handle, whether this library or the monitor issued it.
pub(crate) fn close_key(handle: HANDLE) -> Result<(), u32> {
    if let Some(key) = MonitorKey::find(handle) {
        return key.close();
    }
    close_local_key(handle)?;
    if let Some(monitor) = call_guard::monitor() {
        monitor.note_key(handle as usize, false);
    }
    Ok(())
}

/// Whether this library issued the handle, and it is still open.
pub(crate) fn is_own(handle: HANDLE) -> bool {
    find(handle).is_ok()
}

fn find(handle: HANDLE) -> Result<HandleTarget, u32> {
    let table = table().read().unwrap_or_else(PoisonError::into_inner);
    table.targets.get(&(handle as usize)).cloned().ok_or(ERROR_INVALID_HANDLE)
}

/// Generates a typed lookup function and a close function for each kind of handle.
macro_rules! finders {
    ($($name:ident $close:ident: $variant:ident($type:ty);)*) => {$(
        pub(crate) fn $name(handle: HANDLE) -> Result<$type, u32> {
            match find(handle)? {
                HandleTarget::$variant(target) => Ok(target),
                _ => Err(ERROR_INVALID_HANDLE),
            }
        }

        #[allow(dead_code)]
        pub(crate) fn $close(handle: HANDLE) -> Result<$type, u32> {
            let found = $name(handle)?;
            remove(handle);
            Ok(found)
        }
    )*};
}

finders! {
    cluster close_cluster: Cluster(Arc<OpenObject>);
    any_object close_any_object: Object(Arc<OpenObject>);
    local_key close_local_key: Key(Arc<OpenKey>);
    enumeration close_enumeration: Enumeration(Arc<Enumeration>);
    port close_port: Port(Arc<Port>);
    batch close_batch: Batch(Arc<Mutex<Batch>>);
    read_batch close_read_batch: ReadBatch(Arc<Mutex<ReadBatch>>);
    reply close_reply: Reply(Arc<ReadBatchReply>);
    batch_port close_batch_port: BatchPort(Arc<BatchPort>);
    notification close_notification: Notification(Arc<Notification>);
}

fn remove(handle: HANDLE) {
    table().write().unwrap_or_else(PoisonError::into_inner).targets.remove(&(handle as usize));
    // Notify the ports that registered this handle.
    notify_port::on_handle_closed(handle as usize);
}

/// Looks up an object handle, which must be of this kind.
pub(crate) fn object(handle: HANDLE, kind: Kind) -> Result<Arc<OpenObject>, u32> {
    let target = any_object(handle)?;
    call_trace::note_object(&target.id.id);
    if target.id.kind == kind { Ok(target) } else { Err(ERROR_INVALID_HANDLE) }
}

/// Closes an object of this kind.
pub(crate) fn close(handle: HANDLE, kind: Kind) -> Result<bool, u32> {
    object(handle, kind)?;
    remove(handle);
    Ok(true)
}

/// Looks up a key handle issued by this library. Also accepts a [`MonitorKey`], for operations that
/// the monitor does not support.
pub(crate) fn key(handle: HANDLE) -> Result<Arc<OpenKey>, u32> {
    let Some(MonitorKey { monitor, access, .. }) = MonitorKey::find(handle) else {
        return local_key(handle);
    };

    let path = monitor.key_path(handle as usize).map_err(|_| ERROR_INVALID_HANDLE)?;
    let session = if discovery::is_standalone() {
        Arc::new(Session::standalone(*monitor, handle as usize, path.clone()))
    } else {
        local_session()?
    };
    Ok(Arc::new(OpenKey { session, path, access }))
}

/// The shared session from a monitor to its own node.
fn local_session() -> Result<Arc<Session>, u32> {
    static SESSION: Mutex<Option<Arc<Session>>> = Mutex::new(None);
    let mut cached = SESSION.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(session) = &*cached {
        return Ok(Arc::clone(session));
    }
    let session = Arc::new(connect::open(None)?);
    *cached = Some(Arc::clone(&session));
    Ok(session)
}

impl OpenObject {
    /// Opens another object of the same cluster with the same access rights.
    pub(crate) fn open(&self, id: Id) -> HANDLE {
        insert(HandleTarget::Object(Arc::new(OpenObject {
            session: Arc::clone(&self.session),
            id,
            access: self.access,
        })))
    }

    /// Fetches this object's current state.
    pub(crate) fn fetch(&self) -> Result<Object, u32> {
        self.fetch_by_id(self.id.clone())
    }

    /// Fetches another object by id.
    pub(crate) fn fetch_by_id(&self, id: Id) -> Result<Object, u32> {
        into_object(self.session.request(&Request::Get(id))?)
    }

    /// An object by name or id.
    pub(crate) fn find(&self, kind: Kind, name: String) -> Result<Object, u32> {
        into_object(self.session.request(&Request::Find { kind, name })?)
    }

    /// Executes an operation. Requires change access.
    pub(crate) fn execute(&self, operation: Operation, reason: String) -> Result<Response, u32> {
        self.check_change_access()?;
        self.session.execute(operation, reason)
    }

    /// Returns `ERROR_ACCESS_DENIED` unless the handle has change access.
    pub(crate) fn check_change_access(&self) -> Result<(), u32> {
        if self.access & CLUSAPI_CHANGE_ACCESS == 0 { Err(ERROR_ACCESS_DENIED) } else { Ok(()) }
    }

    /// The reference to this object that an [`Operation`] takes.
    pub(crate) fn to_object(&self) -> Result<object::Object, u32> {
        self.id.to_object().ok_or(ERROR_INVALID_HANDLE)
    }
}

/// Extracts the object from a response.
pub(crate) fn into_object(response: Response) -> Result<Object, u32> {
    match response {
        Response::Object(object) => Ok(*object),
        _ => Err(wolfden_api::codes::win32::RPC_S_CALL_FAILED),
    }
}

/// The id of the node behind a handle; `None` for NULL.
pub(crate) fn optional_node_id(handle: HANDLE) -> Result<Option<u32>, u32> {
    if handle.is_null() {
        Ok(None)
    } else {
        object(handle, Kind::Node)?.id.id.parse().map(Some).map_err(|_| ERROR_INVALID_HANDLE)
    }
}

/// Converts a node handle to the reference that an [`Operation`] takes; `None` for NULL.
pub(crate) fn optional_node(handle: HANDLE) -> Result<Option<NodeRef>, u32> {
    Ok(optional_node_id(handle)?.map(|id| NodeId(id).into()))
}
