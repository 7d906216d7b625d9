//! Recent notices. They are part of the state, so a node has them even after joining or after a
//! full cluster restart. They also survive force quorum.
//!
//! Each notice is kept in serialized form, which makes a snapshot cheap.

use bytes::Bytes;
use clusreg::SharedMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wolfden_api::Level;

use crate::{Notice, NoticePosition};

/// Maximum number of notices retained.
const MAX_NOTICES: usize = 1_000;
/// Notices that are longer when serialized are dropped.
const MAX_NOTICE_BYTES: usize = 4_096;

/// The latest notices of the replicated log, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RecentNotices {
    /// Keyed by sequence number; serialized as a list.
    #[serde(serialize_with = "to_list", deserialize_with = "from_list")]
    notices: SharedMap<u64, Bytes>,
    last: Option<NoticePosition>,
}

impl PartialEq for RecentNotices {
    /// Ignores the keys, because deserializing renumbers them.
    fn eq(&self, other: &RecentNotices) -> bool {
        let is_same = || self.notices.values().eq(other.notices.values());
        self.last == other.last && (self.notices.is_copy_of(&other.notices) || is_same())
    }
}

fn to_list<S: Serializer>(
    notices: &SharedMap<u64, Bytes>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    notices.values().collect::<Vec<_>>().serialize(serializer)
}

fn from_list<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<SharedMap<u64, Bytes>, D::Error> {
    Ok((0..).zip(Vec::deserialize(deserializer)?).collect())
}

impl RecentNotices {
    pub(super) fn record(&mut self, notices: &[Notice]) {
        if notices.is_empty() {
            return;
        }

        // Encode newest first: of a very long list, the oldest would be dropped at once.
        let mut buffer = [0; MAX_NOTICE_BYTES];
        let encode = |notice: &Notice| {
            let bytes = postcard::to_slice(notice, &mut buffer).ok()?;
            Some((notice.position, Bytes::copy_from_slice(bytes)))
        };
        let newest_first = notices.iter().rev().filter(|notice| notice.level > Level::Debug);
        let encoded: Vec<_> = newest_first.filter_map(encode).take(MAX_NOTICES).collect();

        for (position, bytes) in encoded.into_iter().rev() {
            let number = self.notices.last().map_or(0, |(last, _)| last + 1);
            self.notices.insert(number, bytes);
            if let Some(first) = number.checked_sub(MAX_NOTICES as u64) {
                self.notices.remove(&first);
            }
            self.last = position;
        }
    }

    /// Same result as `self == other`, provided that the two `earlier` lists are equal.
    pub(super) fn eq_since(&self, other: &RecentNotices, earlier: [&RecentNotices; 2]) -> bool {
        let earlier = earlier.map(|recent| &recent.notices);
        self.last == other.last
            && self
                .notices
                .eq_since_by(&other.notices, earlier, |(_, left), (_, right), _| left == right)
    }

    /// The position of the newest notice.
    #[must_use]
    pub fn last(&self) -> Option<NoticePosition> {
        self.last
    }

    /// The retained notices, oldest first.
    pub fn notices(&self) -> impl Iterator<Item = Notice> + '_ {
        self.notices.values().filter_map(|bytes| postcard::from_bytes(bytes).ok())
    }
}

#[cfg(test)]
mod tests {
    use wolfden_api::Time;

    use super::*;
    use crate::state::effects::Effects;

    #[test]
    fn retains_only_the_newest_notices() {
        let mut recent = RecentNotices::default();
        let last = MAX_NOTICES as u64 + 5;
        for index in 1..=last {
            let mut effects = Effects::new(index, Time(index));
            effects.log_group(Level::Information, "Web", format!("number {index}"));
            effects.log_group(Level::Debug, "Web", "debug notices are not retained");
            recent.record(&effects.notices);
        }
        let indexes: Vec<u64> =
            recent.notices().filter_map(|notice| Some(notice.position?.index)).collect();
        assert_eq!(indexes, (6..=last).collect::<Vec<_>>());
        assert_eq!(recent.last(), Some(NoticePosition { index: last, number: 0 }));
        let mut effects = Effects::new(last + 1, Time(1));
        effects.log_group(Level::Error, "Web", "x".repeat(MAX_NOTICE_BYTES));
        recent.record(&effects.notices);
        assert_eq!(
            recent.last().map(|position| position.index),
            Some(last),
            "an oversized notice is dropped"
        );
    }
}
