//! Generic Service: one type in two monitors, for native services and for Windows services under Wine.
//!
//! `ServiceName` decides which, but is set after the resource is opened. So it is rechecked before each Online, and a
//! resource that is in the wrong monitor is closed there and opened in the other one.

use std::path::PathBuf;
use std::sync::Arc;

use clusreg::{Hive, VecMap, VecSet};
use clusres::generic_service::is_on_windows;
use cluster_engine::Guid;
use cluster_engine::call::OpenSpec;

use super::wine::{Host, Kind, Windows};

/// Those that are open on this node.
pub(super) struct Services {
    shared_dir: PathBuf,
    open: VecMap<Guid, Arc<OpenSpec>>,
    /// Closed in a monitor that has not said so yet.
    left: VecSet<(Guid, Host)>,
}

impl Services {
    pub(super) fn new(shared_dir: PathBuf) -> Services {
        Services { shared_dir, open: VecMap::new(), left: VecSet::new() }
    }

    /// A resource is opened. The kind of its monitor, when it is a Generic Service.
    pub(super) fn open(
        &mut self,
        resource: Guid,
        spec: &Arc<OpenSpec>,
        hive: &Hive,
        windows: &Windows,
    ) -> Option<Kind> {
        if !clusres::is_generic_service(&spec.resource_type.name, &spec.resource_type.dll_name) {
            self.open.remove(&resource);
            return None;
        }
        self.open.insert(resource, Arc::clone(spec));
        Some(self.kind(resource, hive, windows))
    }

    /// Before Online: what to open anew, when the resource is in a monitor of the wrong kind.
    pub(super) fn misplaced(
        &self,
        resource: Guid,
        home: Host,
        hive: &Hive,
        windows: &Windows,
    ) -> Option<Arc<OpenSpec>> {
        let spec = self.open.get(&resource)?;
        (self.kind(resource, hive, windows) != home.kind).then(|| Arc::clone(spec))
    }

    /// Where there is no Wine, the type of this machine says what is missing.
    fn kind(&self, resource: Guid, hive: &Hive, windows: &Windows) -> Kind {
        let name = hive.sz(&format!("Resources\\{resource}\\Parameters"), "ServiceName").unwrap_or_default();
        let is_wine = is_on_windows(&self.shared_dir, &name) && windows.installation().is_ok();
        if is_wine { Kind::Wine } else { Kind::Native }
    }

    /// The resource is closed in its former monitor.
    pub(super) fn leave(&mut self, resource: Guid, former: Host) {
        self.left.insert((resource, former));
    }

    /// A monitor says that it has closed a resource: only one that has left it?
    pub(super) fn has_left(&mut self, resource: Guid, monitor: Host) -> bool {
        self.left.remove(&(resource, monitor))
    }

    /// A monitor is gone, and says nothing any more.
    pub(super) fn monitor_ended(&mut self, monitor: Host) {
        self.left.retain(|(_, host)| *host != monitor);
    }

    /// The resource is closed.
    pub(super) fn closed(&mut self, resource: Guid) {
        self.open.remove(&resource);
    }
}
