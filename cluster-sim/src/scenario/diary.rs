//! The log of a running scenario.
//!
//! It has an entry for each action, each notable response, and each notice at information level or above. Replicated
//! notices appear once; local ones carry the node's name. Times are relative to `begin`.

use clusreg::VecSet;
use cluster_engine::{ArbitrationStep, Level, LogPlace, NotDone, Notice, Time};

use super::entry::{Entry, Said, Told};

/// Collects the entries. Kept by every [`Stage`](super::Stage).
#[derive(Clone, Debug, Default)]
pub struct Diary {
    began: Option<Time>,
    /// Replicated notices that some node has told already; a node that restarts tells them again.
    told: VecSet<LogPlace>,
    entries: Vec<Entry>,
    /// When anything was told last.
    last: Time,
}

impl Diary {
    /// Starts recording.
    pub fn begin(&mut self, now: Time) {
        self.began = Some(now);
        self.entries.clear();
        self.last = now;
    }

    /// When the story began.
    #[must_use]
    pub fn began(&self) -> Option<Time> {
        self.began
    }

    /// When anything was reported last.
    #[must_use]
    pub fn last(&self) -> Time {
        self.last
    }

    /// How often an event was reported since the start, optionally by or about one node.
    #[must_use]
    pub fn count(&self, event: u32, at: Option<&str>) -> usize {
        self.notices().filter(|told| told.event == Some(event) && at.is_none_or(|node| told.is_at(node))).count()
    }

    /// How often a step of an arbitration was reported since the beginning.
    #[must_use]
    pub fn count_steps(&self, step: ArbitrationStep, at: Option<&str>) -> usize {
        self.notices().filter(|told| told.step == Some(step) && at.is_none_or(|node| told.is_at(node))).count()
    }

    fn notices(&self) -> impl Iterator<Item = &Told> {
        self.entries.iter().filter_map(|entry| match &entry.said {
            Said::Notice(told) => Some(told),
            Said::Act(_) | Said::Answer { .. } => None,
        })
    }

    /// What was reported so far, in the order of time.
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Records an act.
    pub fn act(&mut self, now: Time, text: &str) {
        self.keep(now, Said::Act(text.to_owned()), Vec::new());
    }

    /// Records a refusal or an unknown outcome.
    pub fn refused(&mut self, now: Time, told: &NotDone) {
        let text = match told {
            NotDone::Refused(refusal) => format!("refused with {}: {}", refusal.code, refusal.message),
            NotDone::Unknown(why) => format!("unknown: {why}"),
        };
        self.keep(now, Said::Answer { is_refusal: true, text }, Vec::new());
    }

    /// Records any other answer.
    pub fn answered(&mut self, now: Time, text: &str) {
        self.keep(now, Said::Answer { is_refusal: false, text: text.to_owned() }, Vec::new());
    }

    /// Records a notice.
    pub fn notice(&mut self, now: Time, node: &str, notice: &Notice) {
        if notice.level >= Level::Information {
            self.told(now, notice.place, Told::of(notice, node), notice.why.clone());
        }
    }

    /// Records a possibly delayed report. Entries stay in time order; reports from before the story began are dropped.
    pub fn told(&mut self, at: Time, place: Option<LogPlace>, told: Told, why: Vec<String>) {
        if place.is_some_and(|place| !self.told.insert(place)) || self.began.is_some_and(|began| at < began) {
            return;
        }
        self.keep(at, Said::Notice(told), why);
    }

    fn keep(&mut self, at: Time, said: Said, why: Vec<String>) {
        self.last = self.last.max(at);
        let at_ms = at.since(self.began.unwrap_or(at)).0;
        let place = self.entries.partition_point(|entry| entry.at_ms <= at_ms);
        self.entries.insert(place, Entry { at_ms, said, why });
    }
}
