//! Recent notices. They are part of the state, so a node has them even after joining or after a full cluster restart.
//! They also survive force quorum.
//!
//! Each notice is kept in serialized form, which is cheap and lets a later version skip those it cannot read.

use bytes::Bytes;
use clusreg::SharedMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Level, LogPlace, Notice};

/// So many notices are kept.
const NOTICES: usize = 1_000;
/// Longer ones are not, in bytes.
const LONGEST: usize = 4_096;

/// The latest notices of the replicated log, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Recent {
    /// Numbered in their order. Written down as a list.
    #[serde(serialize_with = "to_list", deserialize_with = "from_list")]
    notices: SharedMap<u64, Bytes>,
    last: Option<LogPlace>,
}

impl PartialEq for Recent {
    /// Whoever has read the list has numbered it anew.
    fn eq(&self, other: &Recent) -> bool {
        let is_same = || self.notices.values().eq(other.notices.values());
        self.last == other.last && (self.notices.is_copy_of(&other.notices) || is_same())
    }
}

fn to_list<S: Serializer>(notices: &SharedMap<u64, Bytes>, serializer: S) -> Result<S::Ok, S::Error> {
    notices.values().collect::<Vec<_>>().serialize(serializer)
}

fn from_list<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SharedMap<u64, Bytes>, D::Error> {
    Ok((0..).zip(Vec::deserialize(deserializer)?).collect())
}

impl Recent {
    pub(super) fn keep(&mut self, notices: &[Notice]) {
        if notices.is_empty() {
            return;
        }
        // From the last one back: of very many, the first would be forgotten at once.
        let mut room = [0; LONGEST];
        let write =
            |notice: &Notice| Some((notice.place, Bytes::copy_from_slice(postcard::to_slice(notice, &mut room).ok()?)));
        let told = notices.iter().rev().filter(|notice| notice.level > Level::Debug);
        for (place, bytes) in told.filter_map(write).take(NOTICES).collect::<Vec<_>>().into_iter().rev() {
            let number = self.notices.last().map_or(0, |(last, _)| last + 1);
            self.notices.insert(number, bytes);
            if let Some(first) = number.checked_sub(NOTICES as u64) {
                self.notices.remove(&first);
            }
            self.last = place;
        }
    }

    /// The place of the newest one.
    #[must_use]
    pub fn last(&self) -> Option<LogPlace> {
        self.last
    }

    /// The retained notices, oldest first.
    pub fn notices(&self) -> impl Iterator<Item = Notice> + '_ {
        self.notices.values().filter_map(|bytes| postcard::from_bytes(bytes).ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Time;
    use crate::state::effects::Effects;

    #[test]
    fn the_latest_are_kept_and_no_more() {
        let mut recent = Recent::default();
        let last = NOTICES as u64 + 5;
        for index in 1..=last {
            let mut effects = Effects::new(index, Time(index));
            effects.group(Level::Information, "Web", format!("number {index}"));
            effects.group(Level::Debug, "Web", "nobody asks for this later");
            recent.keep(&effects.notices);
        }
        let places: Vec<u64> = recent.notices().filter_map(|notice| Some(notice.place?.index)).collect();
        assert_eq!(places, (6..=last).collect::<Vec<_>>());
        assert_eq!(recent.last(), Some(LogPlace { index: last, number: 0 }));
        let mut effects = Effects::new(last + 1, Time(1));
        effects.group(Level::Error, "Web", "x".repeat(LONGEST));
        recent.keep(&effects.notices);
        assert_eq!(recent.last().map(|place| place.index), Some(last), "one that is too long is left out");
    }
}
