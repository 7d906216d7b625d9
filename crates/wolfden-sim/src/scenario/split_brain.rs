//! Split brain: after a forced quorum a group runs on both sides (reference 7.6). Every runner logs
//! and measures it here.

use clusreg::VecMap;
use wolfden_api::{Millis, Time};
use wolfden_engine::Subject;

use super::log_entry::NoticeEntry;

/// The component of the log lines. No node could write them, since neither side knows of the other.
const COMPONENT: &str = "SPLIT";

/// The groups that run on both sides, each with the names of its nodes.
pub type SplitGroups = VecMap<String, Vec<String>>;

/// A limit on how long a split brain has lasted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Length {
    Above(Millis),
    Below(Millis),
}

/// For how long each group has run on both sides.
#[derive(Clone, Debug, Default)]
pub struct SplitBrain {
    /// When each group's current split brain began.
    since: VecMap<String, Time>,
    /// The sum of each group's periods that are over.
    past: VecMap<String, Millis>,
}

impl SplitBrain {
    /// Records which groups run on both sides from now on. Returns a log entry for each split brain
    /// that begins or ends.
    pub fn update(&mut self, now: Time, groups: &SplitGroups) -> Vec<NoticeEntry> {
        let mut entries = Vec::new();
        self.since.retain(|group, since| {
            let is_over = !groups.contains_key(group);
            if is_over {
                let length = now.since(*since);
                self.past.entry(group.clone()).or_insert(Millis(0)).0 += length.0;
                entries.push(entry(
                    group,
                    format!("Split brain is over: group '{group}' ran twice for {} ms.", length.0),
                ));
            }
            !is_over
        });

        for (group, nodes) in groups {
            if !self.since.contains_key(group) {
                self.since.insert(group.clone(), now);
                let nodes = nodes.join(" and ");
                entries.push(entry(
                    group,
                    format!(
                        "Split brain: group '{group}' runs on {nodes}, since quorum was forced."
                    ),
                ));
            }
        }
        entries
    }

    /// The total time for which a group has run on both sides, or `None` if it never has. Without a
    /// `group`, returns the longest total of any group.
    #[must_use]
    pub fn length(&self, now: Time, group: Option<&str>) -> Option<Millis> {
        let total = |name: &String| {
            let current = self.since.get(name).map_or(0, |since| now.since(*since).0);
            Millis(current + self.past.get(name).map_or(0, |past| past.0))
        };
        let groups = self.since.keys().chain(self.past.keys());
        groups.filter(|name| group.is_none_or(|group| group == name.as_str())).map(total).max()
    }

    /// Checks that there has been a split brain, of this group and this length if they are given.
    ///
    /// # Errors
    /// If there has been no split brain, or its length is outside the limit.
    pub fn check(
        &self,
        now: Time,
        group: Option<&str>,
        limit: Option<Length>,
    ) -> Result<(), SplitBrainMismatch> {
        check_length(self.length(now, group), limit)
    }
}

/// Like [`SplitBrain::check`], for a `length` that was measured elsewhere.
///
/// # Errors
/// If there has been no split brain, or its length is outside the limit.
pub fn check_length(
    length: Option<Millis>,
    limit: Option<Length>,
) -> Result<(), SplitBrainMismatch> {
    let length = length.ok_or(SplitBrainMismatch::Never)?;
    let holds = match limit {
        None => true,
        Some(Length::Above(limit)) => length > limit,
        Some(Length::Below(limit)) => length < limit,
    };
    if holds { Ok(()) } else { Err(SplitBrainMismatch::Lasted(length)) }
}

/// Why a condition on split brain does not hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SplitBrainMismatch {
    #[error("there has been no split brain")]
    Never,
    #[error("it has lasted for {} ms", .0.0)]
    Lasted(Millis),
}

fn entry(group: &str, text: String) -> NoticeEntry {
    let subject = Some(Subject::Group(group.to_owned()));
    NoticeEntry { subject, ..NoticeEntry::plain(COMPONENT, None, text) }
}
