//! Which monitor process each open resource is in, and how full each process is.

use std::collections::BTreeMap;
use std::ops::Deref;

use wolfden_api::Guid;
use wolfden_api::call::MonitorKey;

use crate::wine::host_selection::{MonitorHost, MonitorKind};

/// Dereferences to a map from each open resource to its monitor process.
#[derive(Default)]
pub(super) struct MonitorIndex {
    by_resource: BTreeMap<Guid, MonitorHost>,
    counts: BTreeMap<MonitorHost, usize>,
}

impl MonitorIndex {
    /// Assigns a resource to the first process of its key and kind with fewer than `capacity`
    /// resources, unless it is in one already.
    pub(super) fn assign(
        &mut self,
        resource: Guid,
        key: MonitorKey,
        kind: MonitorKind,
        capacity: usize,
    ) -> MonitorHost {
        if let Some(host) =
            self.by_resource.get(&resource).filter(|host| host.key == key && host.kind == kind)
        {
            return *host;
        }
        self.remove(&resource);

        let has_capacity = |shard: &u16| {
            self.counts
                .get(&MonitorHost { key, kind, shard: *shard })
                .is_none_or(|count| *count < capacity)
        };
        let host =
            MonitorHost { key, kind, shard: (0..u16::MAX).find(has_capacity).unwrap_or(u16::MAX) };

        *self.counts.entry(host).or_default() += 1;
        self.by_resource.insert(resource, host);
        host
    }

    pub(super) fn remove(&mut self, resource: &Guid) {
        let Some(host) = self.by_resource.remove(resource) else { return };
        if let Some(count) = self.counts.remove(&host).filter(|count| *count > 1) {
            self.counts.insert(host, count - 1);
        }
    }
}

impl Deref for MonitorIndex {
    type Target = BTreeMap<Guid, MonitorHost>;

    fn deref(&self) -> &BTreeMap<Guid, MonitorHost> {
        &self.by_resource
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resources_overflow_into_additional_monitors() {
        let mut index = MonitorIndex::default();
        let mut open = |id: u128, key, kind| index.assign(Guid(id), key, kind, 2).shard;
        let shared: Vec<u16> =
            (1..=5).map(|id| open(id, MonitorKey::Shared, MonitorKind::Native)).collect();
        assert_eq!(shared, [0, 0, 1, 1, 2]);
        assert_eq!(
            open(6, MonitorKey::Core, MonitorKind::Native),
            0,
            "keys are counted separately"
        );
        assert_eq!(
            open(7, MonitorKey::Shared, MonitorKind::Wine),
            0,
            "kinds are counted separately"
        );
        assert_eq!(
            open(3, MonitorKey::Shared, MonitorKind::Native),
            1,
            "an assigned resource keeps its shard"
        );
        assert_eq!(open(4, MonitorKey::Core, MonitorKind::Native), 0);
        assert_eq!(
            open(8, MonitorKey::Shared, MonitorKind::Native),
            1,
            "a moved resource frees its slot"
        );
        index.remove(&Guid(2));
        assert_eq!(
            index.assign(Guid(9), MonitorKey::Shared, MonitorKind::Native, 2).shard,
            0,
            "a freed slot is reused"
        );
    }
}
