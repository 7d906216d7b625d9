//! Collects records from several sources, and folds them: applies them to a [`HistoryState`] in
//! chronological order.
//!
//! A record that arrives late invalidates every fold that has passed its time. The builder
//! therefore keeps older folds from which it can start again.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use wolfden_api::Guid;
use wolfden_engine::Activity;

use super::fold::HistoryState;
use super::output::{History, ResourceLane};
use super::record::{Fact, NodeRecords, Process, Record, RecordCursor, Replicated, Role, Version};

/// How many records are kept, by [`Record::weight`]. Beyond that the oldest are folded permanently.
/// An even older record that arrives later is given the time of the last of those.
const MAX_RECORDS: usize = 30_000;
/// A record that is at most this much older than the newest one costs little: only the records
/// since then are folded again.
const USUAL_DELAY_MS: u64 = 3_000;
/// A node's clock is corrected if it differs by more than this. A smaller difference cannot be
/// distinguished from a slow answer.
const MAX_CLOCK_ERROR_MS: u64 = 5_000;
/// A lab asks a node for its last records at most this long before killing the node.
const LAST_ANSWER_MS: u64 = 250;
/// If a node was killed or frozen less than this long after its last heartbeat, its silence is
/// dated from that fault instead of the heartbeat.
const LAST_HEARTBEAT_MS: u64 = 2_000;

/// Orders records: by time, then by arrival.
type Position = (u64, u64);

/// Makes a [`History`] from records that arrive in any order. Its memory is bounded.
#[derive(Clone, Debug, Default)]
pub struct HistoryBuilder {
    records: BTreeMap<Position, Record>,
    /// The total weight of `records`.
    weight: usize,
    arrivals: u64,
    /// The fold of the records that are no longer kept.
    base: Progress,
    /// The fold of all but the latest records. `None`: it must be rebuilt.
    checkpoint: Option<Progress>,
    /// The fold of all records at the time of the last request. `None`: it must be rebuilt.
    current: Option<Progress>,
    sources: BTreeMap<String, Source>,
    /// The position of each version of each part of the replicated state. Every node records each
    /// version, and the earliest record counts.
    versions: BTreeMap<(Version, Part), Position>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Role(Guid),
    Membership,
    Commands,
}

/// A fold, and the last record in it.
#[derive(Clone, Debug, Default)]
struct Progress {
    fold: HistoryState,
    last: Position,
}

/// A node that is asked for its records.
#[derive(Clone, Debug, Default)]
struct Source {
    cursor: RecordCursor,
    /// Its records are complete up to this time. `None`: it has never answered.
    until: Option<u64>,
    /// The smallest difference so far between an answer's arrival and the node's time in that
    /// answer. It estimates how far the clock of this incarnation is behind.
    lag_ms: Option<i64>,
    /// The [`Fact::RecordsEnd`] that was inserted because the node did not answer.
    end: Option<Position>,
}

impl HistoryBuilder {
    /// For a cluster with roles that no record will mention: its headlines do not count the roles.
    #[must_use]
    pub fn with_unseen_roles() -> HistoryBuilder {
        let mut builder = HistoryBuilder::default();
        builder.base.fold.has_unseen_roles = true;
        builder
    }

    /// Adds a record.
    pub fn add(&mut self, record: Record) {
        // A node's records since its last answer are lost when it exits, and cannot be fetched
        // while it is frozen.
        if let Fact::Process { node, state } = &record.fact
            && *state != Process::Running
            && let Some(answered_at) = self.sources.get(node).and_then(|source| source.until)
            && answered_at + LAST_ANSWER_MS <= record.at
        {
            self.add_no_answer(node);
        }

        let key = match &record.fact {
            Fact::Replicated { version, object: Replicated::Role(role) } => {
                Some((*version, Part::Role(role.id)))
            }
            Fact::Replicated { version, object: Replicated::Membership(_) } => {
                Some((*version, Part::Membership))
            }
            Fact::Replicated { version, object: Replicated::Commands(_) } => {
                Some((*version, Part::Commands))
            }
            _others => None,
        };
        if let Some(duplicate) = key.and_then(|key| self.versions.get(&key).copied()) {
            let (recorded_at, _) = duplicate;
            if recorded_at <= record.at {
                return;
            }
            self.remove(duplicate);
        }

        let position = self.insert(record);
        if let Some(key) = key {
            self.versions.insert(key, position);
        }
        if self.weight > MAX_RECORDS {
            self.drop_oldest();
        }
    }

    /// The records that are kept, oldest first.
    pub fn records(&self) -> impl Iterator<Item = &Record> {
        self.records.values()
    }

    /// What to ask a node for next.
    #[must_use]
    pub fn cursor(&self, node: &str) -> RecordCursor {
        self.sources.get(node).map(|source| source.cursor).unwrap_or_default()
    }

    /// Adds a node's answer to [`HistoryBuilder::cursor`], which has arrived at `now`. An answer
    /// that a later one has overtaken is ignored.
    pub fn add_node_records(&mut self, answer: NodeRecords, now: u64) {
        let NodeRecords { node, now: node_now, next, mut records } = answer;
        let mut source = self.sources.get(&node).cloned().unwrap_or_default();
        let has_beginning = |records: &[Record]| {
            records.iter().any(|record| matches!(record.fact, Fact::RecordsBegin { .. }))
        };

        if source.cursor.incarnation == next.incarnation && source.until.is_some() {
            let Some(new_count) = next.count.checked_sub(source.cursor.count) else { return };
            // Two requests with the same cursor get the same records, so drop the duplicates. A
            // compacted state, which replaces the node's oldest records, must not be cut in two.
            let duplicates =
                records.len().saturating_sub(usize::try_from(new_count).unwrap_or(usize::MAX));
            let is_compacted = has_beginning(&records) && records.len() as u64 != next.count;
            if !is_compacted || new_count == 0 {
                records.drain(..duplicates);
            }
        } else {
            source.lag_ms = None;
        }

        if has_beginning(&records) && source.until.is_some() {
            // What the node recorded between its last answer and this beginning is lost.
            self.end_records(&node, &mut source);
            source.end = None;
        } else if let Some(end) = source.end.take() {
            self.remove(end);
        }

        let lag_ms =
            now.wrapping_sub(node_now).cast_signed().min(source.lag_ms.unwrap_or(i64::MAX));
        let correction = if lag_ms.unsigned_abs() > MAX_CLOCK_ERROR_MS { lag_ms } else { 0 };
        source.cursor = next;
        source.lag_ms = Some(lag_ms);
        source.until = Some(node_now.saturating_add_signed(correction));
        self.sources.insert(node, source);

        for record in records {
            let mut at = record.at.saturating_add_signed(correction);
            if let Fact::LastHeard { node } = &record.fact {
                at = self
                    .halted_at(node, at, LAST_HEARTBEAT_MS)
                    .unwrap_or_else(|| self.silent_from(node, at));
            }
            self.add(Record { at, ..record });
        }
    }

    /// Notes that a node was asked and has not answered.
    pub fn add_no_answer(&mut self, node: &str) {
        let mut source = self.sources.remove(node).unwrap_or_default();
        self.end_records(node, &mut source);
        self.sources.insert(node.to_owned(), source);
    }

    /// The history up to `now`, or up to the newest record if that is later.
    pub fn history(&mut self, now: u64) -> History {
        self.fold().history(now)
    }

    /// The lanes of a role's resources, by name; empty if there is no such role.
    pub fn resource_lanes(&mut self, role: &str, now: u64) -> Vec<ResourceLane> {
        self.fold().resource_lanes(role, now)
    }

    /// The time at which a node exited or was frozen, if a lab recorded that less than `within_ms`
    /// after `from`.
    fn halted_at(&self, node: &str, from: u64, within_ms: u64) -> Option<u64> {
        let is_halt = |record: &&Record| {
            matches!(&record.fact, Fact::Process { node: name, state }
                if name == node && *state != Process::Running)
        };
        let following = self.records.range((from, 0)..(from.saturating_add(within_ms), 0));
        following.map(|(_, record)| record).find(is_halt).map(|record| record.at)
    }

    /// When the silence of a node began, given the time of its last heartbeat. A resource that came
    /// online there afterwards is a later sign of life, because only its owner can report that.
    fn silent_from(&self, node: &str, last_heartbeat: u64) -> u64 {
        let online_count = |role: &Role| {
            role.resources
                .iter()
                .filter(|resource| resource.activity == Some(Activity::Online))
                .count()
        };

        let recent = self.roles_before((last_heartbeat.saturating_add(LAST_HEARTBEAT_MS), 0));
        let recent = recent.take_while(|(position, _)| position.0 >= last_heartbeat);
        for (position, role) in recent.filter(|(_, role)| role.owner.as_deref() == Some(node)) {
            let previous = self.roles_before(position).find(|(_, earlier)| earlier.id == role.id);
            if previous.is_some_and(|(_, earlier)| online_count(earlier) < online_count(role)) {
                // Records with the same time are folded together, and the role would never count as
                // online.
                return position.0 + 1;
            }
        }

        last_heartbeat
    }

    /// The recorded versions of all roles before a position, newest first.
    fn roles_before(&self, end: Position) -> impl Iterator<Item = (Position, &Role)> {
        self.records.range(..end).rev().filter_map(|(position, record)| match &record.fact {
            Fact::Replicated { object: Replicated::Role(role), .. } => Some((*position, role)),
            _others => None,
        })
    }

    /// Inserts a [`Fact::RecordsEnd`] at the node's last answer, unless there is one already.
    fn end_records(&mut self, node: &str, source: &mut Source) {
        if source.end.is_none() {
            let until = source.until.unwrap_or_else(|| self.newest());
            // An answer just before a kill or a freeze covers the time up to it.
            let at = self.halted_at(node, until, LAST_ANSWER_MS).unwrap_or(until);
            source.end =
                Some(self.insert(Record { at, fact: Fact::RecordsEnd { node: node.to_owned() } }));
        }
    }

    fn newest(&self) -> u64 {
        self.records.last_key_value().map_or(self.base.last.0, |(position, _)| position.0)
    }

    fn insert(&mut self, record: Record) -> Position {
        self.arrivals += 1;
        let position = (record.at.max(self.base.last.0), self.arrivals);
        self.weight += record.weight();
        self.records.insert(position, record);
        self.invalidate(position);
        position
    }

    fn remove(&mut self, position: Position) {
        if let Some(record) = self.records.remove(&position) {
            self.weight -= record.weight();
            self.invalidate(position);
        }
    }

    /// Discards the cached folds that a change at `position` makes stale.
    fn invalidate(&mut self, position: Position) {
        self.checkpoint.take_if(|progress| progress.last >= position);
        // `current` has been updated as if its last instant were complete.
        self.current.take_if(|progress| progress.last.0 >= position.0);
    }

    fn drop_oldest(&mut self) {
        while self.weight > MAX_RECORDS * 3 / 4
            && let Some((position, record)) = self.records.pop_first()
        {
            self.weight -= record.weight();
            self.base.fold.apply(&record);
            self.base.last = position;
        }

        let last = self.base.last;
        self.checkpoint.take_if(|progress| progress.last < last);
        self.current.take_if(|progress| progress.last < last);
        self.versions.retain(|_, position| *position > last);
    }

    /// The fold of all records.
    fn fold(&mut self) -> &HistoryState {
        let settled = self.newest().saturating_sub(USUAL_DELAY_MS);
        let HistoryBuilder { records, base, checkpoint, current, .. } = self;
        let current = current.get_or_insert_with(|| {
            let checkpoint = checkpoint.get_or_insert_with(|| base.clone());
            checkpoint.advance(records, settled);
            checkpoint.clone()
        });

        current.advance(records, u64::MAX);
        current.fold.update();
        &current.fold
    }
}

impl Progress {
    /// Folds the records before a time.
    fn advance(&mut self, records: &BTreeMap<Position, Record>, until: u64) {
        for (position, record) in
            records.range((Excluded(self.last), Unbounded)).take_while(|((at, _), _)| *at < until)
        {
            self.fold.apply(record);
            self.last = *position;
        }
    }
}
