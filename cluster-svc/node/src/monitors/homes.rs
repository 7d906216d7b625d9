//! Which monitor process each open resource is in, and how full each process is.

use std::ops::Deref;

use clusreg::VecMap;
use cluster_engine::Guid;
use cluster_engine::call::MonitorKey;

use crate::wine::{Host, Kind};

/// Read as a map from resource to process.
#[derive(Default)]
pub(super) struct Homes {
    of: VecMap<Guid, Host>,
    counts: VecMap<Host, usize>,
}

impl Homes {
    /// Puts a resource into the first process of its key and kind that has fewer than `most`, unless it is in one already.
    pub(super) fn place(&mut self, resource: Guid, key: MonitorKey, kind: Kind, most: usize) -> Host {
        if let Some(home) = self.of.get(&resource).filter(|home| home.key == key && home.kind == kind) {
            return *home;
        }
        self.remove(&resource);
        let has_room = |part: &u16| self.counts.get(&Host { key, kind, part: *part }).is_none_or(|count| *count < most);
        let home = Host { key, kind, part: (0..u16::MAX).find(has_room).unwrap_or(u16::MAX) };
        *self.counts.entry(home).or_default() += 1;
        self.of.insert(resource, home);
        home
    }

    pub(super) fn remove(&mut self, resource: &Guid) {
        let Some(home) = self.of.remove(resource) else { return };
        if let Some(count) = self.counts.remove(&home).filter(|count| *count > 1) {
            self.counts.insert(home, count - 1);
        }
    }
}

impl Deref for Homes {
    type Target = VecMap<Guid, Host>;

    fn deref(&self) -> &VecMap<Guid, Host> {
        &self.of
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_monitor_is_followed_by_another_one() {
        let mut homes = Homes::default();
        let mut open = |id: u128, key, kind| homes.place(Guid(id), key, kind, 2).part;
        let shared: Vec<u16> = (1..=5).map(|id| open(id, MonitorKey::Shared, Kind::Native)).collect();
        assert_eq!(shared, [0, 0, 1, 1, 2]);
        assert_eq!(open(6, MonitorKey::Core, Kind::Native), 0, "each key for itself");
        assert_eq!(open(7, MonitorKey::Shared, Kind::Wine), 0, "each kind for itself");
        assert_eq!(open(3, MonitorKey::Shared, Kind::Native), 1, "it stays where it is");
        assert_eq!(open(4, MonitorKey::Core, Kind::Native), 0);
        assert_eq!(open(8, MonitorKey::Shared, Kind::Native), 1, "what went to another monitor has left room");
        homes.remove(&Guid(2));
        assert_eq!(homes.place(Guid(9), MonitorKey::Shared, Kind::Native, 2).part, 0, "room is used again");
    }
}
