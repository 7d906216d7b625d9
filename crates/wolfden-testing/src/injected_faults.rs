//! The faults that a test has injected. They outlive monitors. A fault for a single call is cleared
//! on all nodes once any node has used it.

use std::collections::BTreeMap;

use wolfden_api::{EntryPointKind, Guid, NodeId};

use crate::Fault;

/// An entry point of a resource on a node.
pub(crate) type InjectionPoint = (NodeId, Guid, EntryPointKind);

#[derive(Default)]
pub(crate) struct InjectedFaults {
    by_point: BTreeMap<InjectionPoint, Injection>,
    count: u64,
}

#[derive(Clone, Copy)]
struct Injection {
    /// The same on all nodes that one injection named.
    number: u64,
    fault: Fault,
    is_once: bool,
}

impl InjectedFaults {
    /// Replaces the faults at these points.
    pub(crate) fn inject(&mut self, points: &[InjectionPoint], fault: Fault, is_once: bool) {
        self.count += 1;
        let injection = Injection { number: self.count, fault, is_once };
        self.by_point.extend(points.iter().map(|point| (*point, injection)));
    }

    /// The fault at a point, and whether it is for one call.
    pub(crate) fn at(&self, point: InjectionPoint) -> Option<(Fault, bool)> {
        self.by_point.get(&point).map(|injection| (injection.fault, injection.is_once))
    }

    /// The points at which a resource has a fault on these nodes.
    pub(crate) fn points(&self, resource: Guid, nodes: &[NodeId]) -> Vec<InjectionPoint> {
        self.by_point
            .keys()
            .copied()
            .filter(|(node, id, _)| *id == resource && nodes.contains(node))
            .collect()
    }

    pub(crate) fn clear(&mut self, points: &[InjectionPoint]) {
        self.by_point.retain(|point, _| !points.contains(point));
    }

    /// Records a call, and returns the points whose fault it has used up.
    pub(crate) fn on_called(&mut self, point: InjectionPoint) -> Vec<InjectionPoint> {
        let Some(used) = self.by_point.get(&point).copied().filter(|used| used.is_once) else {
            return Vec::new();
        };
        let same = self.by_point.iter().filter(|(_, injection)| injection.number == used.number);
        let points: Vec<InjectionPoint> = same.map(|(point, _)| *point).collect();
        self.clear(&points);
        points
    }
}
