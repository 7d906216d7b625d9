//! The log of a running scenario.
//!
//! It has an entry for each action, each notable response, and each notice at information level or
//! above. Replicated notices appear once; local ones carry the node's name. Times are relative to
//! `begin`.

use clusreg::VecSet;
use wolfden_api::{DIGEST_BASIS, Level, RequestError, Time, digest, names};
use wolfden_engine::{ArbitrationStep, Notice, NoticePosition};
use wolfden_view::operational_log::{self, CurrentResource, Source};

use super::log_entry::{Entry, EntryKind, NoticeEntry};
use super::script::{Condition, Script};
use super::setup_failure::{InjectedFailures, SetupFailure};
use super::split_brain::{SplitBrain, SplitGroups};
use crate::world::settle::LastActivity;

/// Collects the log entries. Every [`Runner`](super::Runner) has one.
#[derive(Clone, Debug, Default)]
pub struct Transcript {
    started_at: Option<Time>,
    /// Positions of the replicated notices recorded so far; a node that restarts emits them again.
    /// Each has a digest of its text, because after a forced quorum both sides use the same
    /// positions.
    recorded: VecSet<(NoticePosition, u32)>,
    split_brain: SplitBrain,
    entries: Vec<Entry>,
    last_activity: LastActivity,
    /// The time of the first entry. Until `begin`, times count from it.
    first_at: Option<Time>,
    /// `None` if resources may fail during the setup.
    injected_in_setup: Option<InjectedFailures>,
    setup_failure: Option<SetupFailure>,
}

impl Transcript {
    /// Starts recording.
    pub fn begin(&mut self, now: Time) {
        self.started_at = Some(now);
        self.entries.clear();
        self.last_activity.at = now;
    }

    /// From now on, looks for a [`SetupFailure`] that `script` has not injected.
    pub fn watch_setup(&mut self, script: &Script) {
        self.injected_in_setup = Some(InjectedFailures::in_setup_of(script));
    }

    /// Always `None` without [`Transcript::watch_setup`].
    #[must_use]
    pub fn setup_failure(&self) -> Option<&SetupFailure> {
        self.setup_failure.as_ref()
    }

    /// When `begin` was reached.
    #[must_use]
    pub fn started_at(&self) -> Option<Time> {
        self.started_at
    }

    /// The time of the latest entry, apart from arbitrations that keep being lost.
    #[must_use]
    pub fn last_activity_at(&self) -> Time {
        self.last_activity.at
    }

    /// How often an event was reported since the start, optionally at one node.
    #[must_use]
    pub fn count_events(&self, event: u32, at: Option<&str>) -> usize {
        self.notices()
            .filter(|notice| {
                notice.event == Some(event) && at.is_none_or(|node| notice.is_at(node))
            })
            .count()
    }

    /// Explains the failure of `expect not CONDITION`. For an event, quotes its first occurrence.
    #[must_use]
    pub fn describe_unexpected(&self, condition: &Condition) -> String {
        if let Condition::Event { id, at, .. } = condition {
            for entry in &self.entries {
                if let EntryKind::Notice(notice) = &entry.kind
                    && notice.event == Some(*id)
                    && at.as_ref().is_none_or(|node| notice.is_at(node))
                {
                    let seconds = entry.at_ms / 1000;
                    let ms = entry.at_ms % 1000;
                    return format!(
                        "event {id} was logged at {seconds}.{ms:03} s: {}",
                        notice.text
                    );
                }
            }
        }
        "the condition was unexpectedly met".to_owned()
    }

    /// Like [`Transcript::count_events`], for an event that [`operational_log::is_derived`].
    #[must_use]
    pub fn count_operational_events(
        &self,
        event: u32,
        at: Option<&str>,
        resources: &[CurrentResource],
    ) -> usize {
        let sources = self.notices().map(|notice| Source {
            subject: notice.subject.as_ref(),
            change: notice.change.as_ref(),
            node: notice.node.as_deref(),
        });
        let events = operational_log::derive(resources, &sources.collect::<Vec<_>>());
        events
            .iter()
            .filter(|found| {
                found.id == event && at.is_none_or(|node| names::same(node, found.node))
            })
            .count()
    }

    /// How often a step of an arbitration was reported since the beginning.
    #[must_use]
    pub fn count_steps(&self, step: ArbitrationStep, at: Option<&str>) -> usize {
        self.notices()
            .filter(|notice| notice.step == Some(step) && at.is_none_or(|node| notice.is_at(node)))
            .count()
    }

    fn notices(&self) -> impl Iterator<Item = &NoticeEntry> {
        self.entries.iter().filter_map(|entry| match &entry.kind {
            EntryKind::Notice(notice) => Some(notice),
            EntryKind::Action(_) | EntryKind::Response { .. } => None,
        })
    }

    /// The entries so far, in time order.
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Records an action.
    pub fn record_action(&mut self, now: Time, text: &str) {
        self.insert(now, EntryKind::Action(text.to_owned()), Vec::new());
    }

    /// Records a refusal or an unknown outcome.
    pub fn record_error(&mut self, now: Time, error: &RequestError) {
        let text = match error {
            RequestError::Refused(refusal) => {
                format!("refused with {}: {}", refusal.code, refusal.message)
            }
            RequestError::Unknown(reason) => format!("unknown: {reason}"),
        };
        self.insert(now, EntryKind::Response { is_refusal: true, text }, Vec::new());
    }

    /// Records any other response.
    pub fn record_response(&mut self, now: Time, text: &str) {
        self.insert(
            now,
            EntryKind::Response { is_refusal: false, text: text.to_owned() },
            Vec::new(),
        );
    }

    /// Records a notice.
    pub fn record_notice(&mut self, now: Time, node: &str, notice: &Notice) {
        if notice.level >= Level::Information {
            self.record_notice_entry(
                now,
                notice.position,
                NoticeEntry::from_notice(notice, node),
                notice.reasons.clone(),
            );
        }
    }

    /// Records which groups run on both sides of a forced quorum from now on.
    pub fn record_split_groups(&mut self, now: Time, groups: &SplitGroups) {
        for entry in self.split_brain.update(now, groups) {
            self.record_notice_entry(now, None, entry, Vec::new());
        }
    }

    /// For how long groups have run on both sides of a forced quorum.
    #[must_use]
    pub fn split_brain(&self) -> &SplitBrain {
        &self.split_brain
    }

    /// Records a possibly delayed notice. Entries stay in time order; notices from before `begin`
    /// are dropped.
    pub fn record_notice_entry(
        &mut self,
        at: Time,
        position: Option<NoticePosition>,
        notice: NoticeEntry,
        reasons: Vec<String>,
    ) {
        if let Some(position) = position {
            let is_new =
                self.recorded.insert((position, digest(DIGEST_BASIS, notice.text.as_bytes())));
            if !is_new {
                return;
            }
        }
        if self.started_at.is_some_and(|start| at < start) {
            return;
        }
        if self.started_at.is_none()
            && self.setup_failure.is_none()
            && let Some(injected) = &self.injected_in_setup
        {
            self.setup_failure = injected.unexpected_in(&notice);
        }
        self.insert(at, EntryKind::Notice(notice), reasons);
    }

    fn insert(&mut self, at: Time, kind: EntryKind, reasons: Vec<String>) {
        let step = if let EntryKind::Notice(notice) = &kind { notice.step } else { None };
        self.last_activity.record(at, step);
        let first_at = *self.first_at.get_or_insert(at);
        let at_ms = at.since(self.started_at.unwrap_or(first_at)).0;
        let index = self.entries.partition_point(|entry| entry.at_ms <= at_ms);
        self.entries.insert(index, Entry { at_ms, kind, reasons });
    }
}
