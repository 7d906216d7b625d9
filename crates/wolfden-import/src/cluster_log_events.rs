//! Reads the lines of cluster logs: who wrote each, which objects they name, and what each node
//! reports.
//!
//! All logs are read before any line is interpreted, because one log may give the name for a node
//! id that another log uses.
//!
//! A line's writer is the node that logged the line. `NodeViews` collects what each writer reports,
//! before the reports are reconciled into one history.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::rpc::Kind;
use wolfden_api::{Time, lookalikes};
use wolfden_config::{Findings, Treatment};

use super::ImportErrorKind;
use super::cluster_log_tables;
use super::history::{Event, Fact, KnownState, LogWarning, Membership, Occurrence};
use super::line_tally::LineTally;
use super::log_line::{LineText, TimedLine};
use super::log_names::{LogNames, NodeRef};
use super::log_patterns::{LineKind, Match, Patterns};
use super::merge::MergedInput;
use super::reconcile::{NodeViews, Report};
use super::same_cluster::Identity;
use super::source::SAMPLE_LINES;

/// Maximum number of warnings per log; the newest are kept.
const MAX_WARNINGS: usize = 5_000;
const MS_PER_MINUTE: i64 = 60_000;
const MS_PER_DAY: i64 = 86_400_000;
/// The day of an excerpt that has no dates: 2000-01-01.
const ASSUMED_MIDNIGHT_MS: i64 = 946_684_800_000;
/// No time zone is further from UTC, so a larger number in the head of a log is in minutes.
const MAX_OFFSET_HOURS: u64 = 14;
/// A line that is older than the one before it by more than this begins another sequence of lines.
const MAX_DISORDER_MS: u64 = 1_000;
/// Components that begin their lines with the id of the logging node.
const SELF_NAMING_COMPONENTS: [&str; 9] =
    ["CORE", "GEM", "GUM", "JPM", "MM", "MRR", "NODE", "QUORUM", "RGP"];
/// How Get-ClusterLog and `cluster log --destination` end the name of a node's file.
const FILE_SUFFIX: &str = "_cluster.log";

/// A log among the files of an import.
pub(super) struct LogFile<'a> {
    pub(super) index: usize,
    pub(super) name: &'a str,
    pub(super) text: &'a str,
}

/// Whether one of the first lines looks like a log line or a table heading.
pub(super) fn is_log(text: &str) -> bool {
    text.lines()
        .take(SAMPLE_LINES)
        .any(|line| line.starts_with("[=== ") || TimedLine::parse(line).is_some())
}

/// Refuses the log of Windows Server 2003 and earlier, whose Failover Manager has other wordings
/// altogether.
pub(super) fn check_version(text: &str) -> Result<(), ImportErrorKind> {
    let mut sample = text.lines().take(SAMPLE_LINES).filter_map(TimedLine::parse);
    let has_failover_manager = sample.any(|line| LineText::parse(line.text).component == "FM");
    if has_failover_manager && !text.contains("[RCM]") {
        return Err(ImportErrorKind::LogTooOld);
    }
    Ok(())
}

/// Reads logs. Objects that only their lines name are added to `merged`.
pub(super) fn read(files: &[LogFile<'_>], merged: &mut MergedInput) -> NodeViews {
    let patterns = Patterns::new();
    let mut names = LogNames::new(&merged.hive);
    let mut logs = Vec::new();
    for file in files {
        let identity = merged.identities.entry(file.index).or_default();
        logs.push(Log::read(file.text, &patterns, &mut names, identity));
    }

    names.adopt_configured_ids(&merged.hive);
    for (log, file) in logs.iter_mut().zip(files) {
        log.adopt_file_name(file.name, &mut names);
        log.clock.report_guesses(&mut merged.findings);
        log.unused.report(file.name, &mut merged.findings);
    }
    names.guess_ids(&mut merged.findings);

    let mut views = NodeViews::default();
    for (index, log) in logs.iter().enumerate() {
        log.add_to_views(index, &names, &mut views);
    }
    names.add_objects(&views.reports, merged);

    // A node to which nothing happens shows only in the views.
    let matches = logs.iter().flat_map(|log| &log.recognized);
    let members: BTreeSet<u32> = matches.flat_map(|(_, found)| found.ids("old_view")).collect();
    for name in members.into_iter().map(|id| names.node(&NodeRef::Id(id))) {
        let is_listed =
            merged.known_states.iter().any(|state| state.kind == Kind::Node && state.name == name);
        if !is_listed && merged.has_object(Kind::Node, &name) {
            merged.known_states.push(KnownState { kind: Kind::Node, name, value: "Up".to_owned() });
        }
    }
    views
}

/// One file.
#[derive(Default)]
struct Log<'a> {
    /// The nodes that wrote it, in turn: several logs may have been pasted into one file. The first
    /// also wrote the lines before it was identified.
    writers: Vec<NodeRef>,
    /// A line has given the writer's name, so that other hints no longer count.
    is_writer_named: bool,
    clock: LogClock,
    /// The number of the current sequence: a run of lines in chronological order. A new sequence
    /// begins with each section, and when a node that catches up logs older events.
    sequence: usize,
    previous_at: Time,
    /// The times at which each of the `writers` was running.
    activity: BTreeMap<usize, Vec<Time>>,
    /// The latest time of the current section and writer.
    latest_at: Time,
    /// When the Wolfden service that writes the current lines started; `Time(0)` if no such start
    /// has been seen in this section, as in a Windows log.
    started_at: Time,
    recognized: Vec<(Line<'a>, Match<'a>)>,
    warnings: Vec<Line<'a>>,
    unused: UnusedLines,
}

/// The lines of a log that give no event, warning or name.
#[derive(Default)]
struct UnusedLines {
    routine: usize,
    /// Those that have no time, among others that do.
    untimed: LineTally,
    /// Those that begin like an event, but cannot be read.
    garbled: LineTally,
    /// What has garbled the first of those, if that is known.
    advice: Option<String>,
}

impl UnusedLines {
    fn report(&mut self, file: &str, findings: &mut Findings) {
        let reason =
            lookalikes::append("this looks like an event, but cannot be read", self.advice.take());
        self.garbled.report(file, &reason, findings);
        self.untimed.report(file, "this does not begin with the time of a log line", findings);
        if self.routine > 0 {
            let lines = if self.routine == 1 { "line" } else { "lines" };
            let subject = format!("{} routine {lines} of {file}", self.routine);
            findings.add(Treatment::LeftOut, subject, "the importer finds no event there");
        }
    }
}

#[derive(Clone, Copy)]
struct Line<'a> {
    at: Time,
    /// An index into [`Log::writers`].
    writer: usize,
    sequence: usize,
    /// The writer was not running at this time, and logged the event when it caught up.
    is_missed: bool,
    is_from_wolfden: bool,
    text: &'a str,
}

impl<'a> Log<'a> {
    fn read(
        text: &'a str,
        patterns: &Patterns,
        names: &mut LogNames,
        identity: &mut Identity,
    ) -> Log<'a> {
        let mut log = Log::default();
        // The lines of the current section have no times, and whether that is a table that is read.
        let mut is_in_dump = false;
        let mut is_in_table = false;
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
            if let Some(timed) = TimedLine::parse(line) {
                is_in_dump = false;
                if !log.read_line(timed, patterns, names, identity) {
                    log.note_unused(number, timed.text, patterns);
                }
            } else if line.starts_with("[=== ") {
                log.begin_section();
                is_in_dump = !line.contains(" Logs ");
                is_in_table = cluster_log_tables::table_kind(line).is_some();
            } else if !log.read_header(line, names, identity) && !is_in_table {
                if is_in_dump {
                    log.unused.routine += 1;
                } else {
                    log.unused.untimed.add(number);
                }
            }
        }

        log.unused.routine +=
            log.warnings.drain(..log.warnings.len().saturating_sub(MAX_WARNINGS)).count();
        for (line, found) in &log.recognized {
            names.note_removals(line.at, log.writers.get(line.writer), found);
        }
        log
    }

    fn note_unused(&mut self, number: usize, text: &str, patterns: &Patterns) {
        if patterns.is_garbled(text) {
            self.unused.garbled.add(number);
            self.unused.advice = self.unused.advice.take().or_else(|| lookalikes::advice(text));
        } else {
            self.unused.routine += 1;
        }
    }

    /// Reads a line without a time, and returns whether it names the log's node, version or time zone.
    fn read_header(&mut self, line: &str, names: &mut LogNames, identity: &mut Identity) -> bool {
        let Some(name) = between(line, "Current node: name (", ")") else {
            return self.clock.read_header(line) || line.starts_with("Build Number ");
        };
        let id = between(line, "id (", ")").and_then(|id| id.parse().ok());
        identity.note_node(name, id);
        self.set_writer(names.learn_node(name, id));
        self.is_writer_named = true;
        true
    }

    /// Reads a line that has a time, first checking whether it identifies a new writer. The line is
    /// kept if it reports a recognized event, a warning or an error. Returns whether it is of use.
    fn read_line(
        &mut self,
        timed: TimedLine<'a>,
        patterns: &Patterns,
        names: &mut LogNames,
        identity: &mut Identity,
    ) -> bool {
        let at = self.clock.utc(timed);
        let text = timed.text;
        let parts = LineText::parse(text);
        let found = patterns.recognize(text);

        if let Some(found) = &found
            && let Some(name) = found.get("own_node")
        {
            self.set_writer(names.learn_node(name, found.ids("own_id").next()));
            self.started_at = at;
            self.is_writer_named = true;
        } else if let Some(id) = own_id(parts)
            && !self.is_writer_named
        {
            self.set_writer(names.learn_id(id));
        }

        if self.previous_at.0 > at.0 + MAX_DISORDER_MS {
            self.sequence += 1;
        }
        self.previous_at = at;

        // A Wolfden node that catches up logs the events that it missed with their original times,
        // at which it was not running.
        let is_missed = at < self.started_at;
        let writer = self.writers.len().saturating_sub(1);
        let is_from_wolfden = self.started_at != Time(0);
        let line = Line { at, writer, sequence: self.sequence, is_missed, is_from_wolfden, text };
        if at > self.latest_at {
            self.latest_at = at;
            self.activity.entry(line.writer).or_default().push(at);
        }

        if let Some(found) = &found {
            names.learn(found, self.writers.last());
            for (name, id) in [("node", "id"), ("from_node", "from_id"), ("own_node", "own_id")] {
                if let Some(name) = found.get(name) {
                    identity.note_node(name, found.ids(id).next());
                }
            }
        }
        let has_names = found.is_some();
        match found.filter(|found| found.line_kind != LineKind::Names) {
            Some(found) => self.recognized.push((line, found)),
            None if matches!(parts.level, "WARN" | "ERR") => {
                self.warnings.push(line);
                return has_names || !patterns.is_garbled(text);
            }
            None => return has_names,
        }
        true
    }

    fn begin_section(&mut self) {
        self.sequence += 1;
        self.latest_at = Time(0);
        self.started_at = Time(0);
    }

    fn set_writer(&mut self, writer: NodeRef) {
        if self.writers.last() == Some(&writer) {
            return;
        }
        if !self.writers.is_empty() {
            self.begin_section();
        }
        self.writers.push(writer);
    }

    /// Takes the writer's name from `NODE_cluster.log`, if nothing else gives it.
    fn adopt_file_name(&mut self, path: &str, names: &mut LogNames) {
        let file_name = path.rsplit(['/', '\\']).next().unwrap_or_default();
        let Some(stem_len) = file_name.to_ascii_lowercase().strip_suffix(FILE_SUFFIX).map(str::len)
        else {
            return;
        };
        let Some(host) = file_name[..stem_len].split('.').next().filter(|host| !host.is_empty())
        else {
            return;
        };

        match self.writers.as_slice() {
            [] => self.writers.push(names.learn_node(host, None)),
            [NodeRef::Id(id)] => names.bind_if_free(*id, host),
            _ => {}
        }
    }

    /// Interprets the recognized lines, and adds their events, the warnings and the times at which
    /// each writer was running to `views`. `file` is this log's index among the imported logs.
    fn add_to_views(&self, file: usize, names: &LogNames, views: &mut NodeViews) {
        let writer = |index: usize| self.writers.get(index).map(|writer| names.node(writer));
        for (line, found) in &self.recognized {
            // Wolfden repeats some of its own lines in the words of Windows.
            let may_be_repeated =
                matches!(found.line_kind, LineKind::Occurs(_) | LineKind::Quorum(_))
                    && found.line_kind != LineKind::Occurs(Occurrence::SERVICE_STOPPING);
            if line.is_from_wolfden && !found.is_agreed && may_be_repeated {
                continue;
            }

            let node = writer(line.writer);
            for fact in interpret(found, node.as_deref(), names).unwrap_or_default() {
                let event =
                    Event { at: line.at, node: node.clone(), fact, text: line.text.to_owned() };
                let is_agreed = found.is_agreed || line.is_missed;
                let is_first_hand = !line.is_missed;
                let sequence = (file, line.sequence);
                let has_exact_time = line.is_from_wolfden;
                views.reports.push(Report {
                    event,
                    sequence,
                    is_agreed,
                    is_first_hand,
                    has_exact_time,
                });
            }
        }

        let warning = |line: &Line<'_>| LogWarning {
            at: line.at,
            node: writer(line.writer),
            text: line.text.to_owned(),
        };
        views.warnings.extend(self.warnings.iter().map(warning));

        for (index, times) in &self.activity {
            if let Some(node) = writer(*index) {
                views.activity.entry(node).or_default().extend(times);
            }
        }
    }
}

/// The id in `[CORE] Node 2: ...`, which is that of the logging node.
fn own_id(line: LineText<'_>) -> Option<u32> {
    if !SELF_NAMING_COMPONENTS.contains(&line.component) {
        return None;
    }
    let rest = line.message.strip_prefix("Node ").or_else(|| line.message.strip_prefix("node "))?;
    rest.split_once(':')?.0.parse().ok()
}

/// What a line of `writer` reports. `None` if it lacks a part.
fn interpret(found: &Match<'_>, writer: Option<&str>, names: &LogNames) -> Option<Vec<Fact>> {
    let object = |kind, placeholder| Some(names.object(kind, found.get(placeholder)?));
    let node = || names.node_in(found, "node", "id");
    let state = |kind, placeholder| {
        let from = found.state("from")?.to_owned();
        let to = found.state("to")?.to_owned();
        Some(Fact::State { kind, name: object(kind, placeholder)?, from, to })
    };

    let fact = match found.line_kind {
        LineKind::ResourceState => state(Kind::Resource, "resource")?,
        LineKind::GroupState => state(Kind::Group, "group")?,
        LineKind::Move => {
            let to = node()?;
            // A node that takes over the group of one that is down gives its own name for both.
            let from = names.node_in(found, "from_node", "from_id").filter(|from| *from != to);
            Fact::Owner { group: object(Kind::Group, "group")?, from, to }
        }
        LineKind::View => return Some(interpret_view(found, names)),
        LineKind::Member(state) => Fact::Member { node: node()?, state },
        LineKind::OwnService(state) => match writer {
            Some(writer) => Fact::Member { node: writer.to_owned(), state },
            None => Fact::Occurrence { occurrence: Occurrence::SERVICE_ENDED, name: None },
        },
        LineKind::Paused(is_paused) => Fact::Paused { node: node()?, is_paused },
        LineKind::Quorum(is_held) => Fact::Quorum { is_held },
        // Id 0 is the witness.
        LineKind::Voters => Fact::Voters(
            found.ids("voters").map(|id| (id != 0).then(|| names.node(&NodeRef::Id(id)))).collect(),
        ),
        LineKind::Vote(has_vote) => Fact::Vote { node: node(), has_vote },
        LineKind::WitnessHost => Fact::WitnessHost { node: node()? },
        LineKind::Occurs(occurrence) => {
            let name = match occurrence.kind {
                Kind::Resource => object(Kind::Resource, "resource"),
                Kind::Group => object(Kind::Group, "group"),
                Kind::Node => node(),
                Kind::Cluster
                | Kind::ResourceType
                | Kind::Network
                | Kind::NetInterface
                | Kind::GroupSet
                | Kind::AffinityRule => None,
            };
            Fact::Occurrence { occurrence, name }
        }
        LineKind::Names => return None,
    };
    Some(vec![fact])
}

/// The changes reported by a membership view, which lists the nodes that joined or went down.
fn interpret_view(view: &Match<'_>, names: &LogNames) -> Vec<Fact> {
    // The first view of a service has only its own node, which has joined nothing yet.
    if view.get("old_view") == Some("") && view.ids("joiners").count() == 1 {
        return vec![Fact::Occurrence { occurrence: Occurrence::SERVICE_STARTED, name: None }];
    }
    let members = |placeholder, state| {
        view.ids(placeholder)
            .map(move |id| Fact::Member { node: names.node(&NodeRef::Id(id)), state })
    };
    members("joiners", Membership::Up).chain(members("downers", Membership::Removed)).collect()
}

/// Converts the times of a log to UTC.
#[derive(Default)]
struct LogClock {
    is_local: bool,
    /// Added to local time to get UTC.
    offset_minutes: Option<i64>,
    /// The day and the time of day of the previous line.
    previous: Option<(i64, i64)>,
    is_day_assumed: bool,
}

impl LogClock {
    /// Returns whether the line is about the time zone.
    fn read_header(&mut self, line: &str) -> bool {
        self.is_local |= line.contains("generated using local time");
        if line.contains("UTC = localtime + ") {
            let number = |token: &str| {
                token.trim_matches(|ch: char| !ch.is_ascii_digit() && ch != '-').parse().ok()
            };
            let mut numbers = line.split_whitespace().filter_map(number);
            self.offset_minutes =
                Some(numbers.find(|n: &i64| n.unsigned_abs() > MAX_OFFSET_HOURS).unwrap_or(0));
        }
        line.contains("generated using ") || line.contains("UTC = localtime + ")
    }

    fn utc(&mut self, line: TimedLine<'_>) -> Time {
        let midnight_ms = match (line.midnight_ms, self.previous) {
            (Some(midnight_ms), _) => midnight_ms,
            // Without a date, a large step back in the time of day means that midnight has passed.
            (None, Some((day, time_of_day)))
                if time_of_day - line.time_of_day_ms > MS_PER_DAY / 2 =>
            {
                day + MS_PER_DAY
            }
            (None, Some((day, _))) => day,
            (None, None) => {
                self.is_day_assumed = true;
                ASSUMED_MIDNIGHT_MS
            }
        };
        self.previous = Some((midnight_ms, line.time_of_day_ms));

        let offset_minutes = if self.is_local { self.offset_minutes.unwrap_or(0) } else { 0 };
        // An offset of more than a day is damage to the file.
        let offset_ms = offset_minutes.saturating_mul(MS_PER_MINUTE).clamp(-MS_PER_DAY, MS_PER_DAY);
        Time(u64::try_from(midnight_ms + line.time_of_day_ms + offset_ms).unwrap_or(0))
    }

    fn report_guesses(&self, findings: &mut Findings) {
        let mut report = |reason| findings.add(Treatment::Guessed, "event times", reason);
        if self.is_local && self.offset_minutes.is_none() {
            report("the log has local times and no UTC offset; they are used unchanged");
        }
        if self.is_day_assumed {
            report("the lines have no date; 2000-01-01 is used as the first day");
        }
    }
}

fn between<'a>(text: &'a str, before: &str, after: &str) -> Option<&'a str> {
    Some(text.split_once(before)?.1.split_once(after)?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_times_are_converted_and_absurd_offsets_do_not_overflow() {
        let utc = |offset: &str| {
            let mut clock = LogClock::default();
            clock.read_header("The logs were generated using local time.");
            clock.read_header(&format!(
                "UTC = localtime + time zone offset;the offset of this machine is {offset}"
            ));
            clock.utc(TimedLine { midnight_ms: Some(MS_PER_DAY), time_of_day_ms: 0, text: "" }).0
        };
        assert_eq!(utc("-480 minutes, or -8 hours."), 16 * 3_600_000);
        assert_eq!(utc("0 minutes, or 0 hours."), 24 * 3_600_000);
        assert_eq!(utc("-9223372036854775808"), 0);
        assert_eq!(utc("9223372036854775807"), 48 * 3_600_000);
    }
}
