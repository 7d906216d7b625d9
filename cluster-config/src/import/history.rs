//! The lines of a cluster log: what happened to groups, resources and nodes.
//!
//! A line reads `00001f40.00001f50::2020/05/21-14:03:07.123 INFO  [RCM] text`, preceded in event channel sections by a
//! word in brackets. Most lines describe no visible change. The rest are recognized by their text alone: the level is
//! no guide, and the wording has changed little since Windows Server 2008.

use std::collections::VecDeque;

use clusreg::{Value, VecMap};
use cluster_api::rpc::Kind;
use cluster_engine::{Time, state::kind_word};
use serde::{Serialize, Serializer};

use super::gathered::Gathered;
use crate::findings::Mark;

/// Events that are kept. A log has the newest ones at its end.
const MOST_EVENTS: usize = 100_000;
/// Remarks of one log that are kept, the newest ones.
const MOST_REMARKS: usize = 5_000;
/// Every node writes down what it hears of, and its clock is its own: within this span it is the same event.
const SAME_WITHIN_MS: u64 = 10_000;
/// Lines that are looked at to see whether a text is a log.
const SAMPLE_LINES: usize = 400;
const MS_PER_MINUTE: i64 = 60_000;

/// What becomes of a resource whose call does not return; its state follows later.
pub(super) const DEADLOCKED: &str = "Deadlocked";
/// What becomes of quorum at the node that tells it, or who has won the witness.
pub(super) const LOST: &str = "Lost";
const KEPT: &str = "Kept";
pub(super) const ARBITRATED: &str = "arbitrated by ";
/// The votes that count are told under this name: nodes, and this word for the witness.
pub(super) const VOTES: &str = "votes";
pub(super) const WITNESS: &str = "witness";

/// A state change that a cluster log records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Event {
    /// When, in ms since 1970-01-01 UTC.
    #[serde(serialize_with = "number")]
    pub at: Time,
    /// The node that logged it, if the log identifies it.
    pub node: Option<String>,
    #[serde(flatten)]
    pub what: What,
    /// The log line, without its timestamp.
    pub text: String,
}

/// A warning or an error that changes nothing by itself. Often it says why something changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// When, in ms since 1970-01-01 UTC.
    pub at: Time,
    /// The node that logged it, if the log identifies it.
    pub node: Option<String>,
    /// The line, without its time.
    pub text: String,
}

/// A change that can be seen from outside.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct What {
    /// What changed: a node, a group, a resource, or the cluster's quorum.
    #[serde(serialize_with = "word")]
    pub kind: Kind,
    pub name: String,
    /// The previous value, if logged.
    pub from: Option<String>,
    /// The new state or, for a group that moves, the new node.
    pub to: String,
}

fn number<S: Serializer>(time: &Time, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u64(time.0)
}

fn word<S: Serializer>(kind: &Kind, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(kind_word(*kind).0)
}

/// Does some line among the first ones look like a line of a log, or like the head of a table?
pub(super) fn is_log(text: &str) -> bool {
    text.lines().take(SAMPLE_LINES).any(|line| line.starts_with("[=== ") || stamp(line).is_some())
}

/// Puts what happened into what is gathered.
pub(super) fn read(text: &str, gathered: &mut Gathered) -> Result<(), String> {
    let mut reader = Reader { node: None, is_local: false, offset_minutes: 0, names: names(gathered) };
    let (mut events, mut remarks) = (Vec::new(), VecDeque::new());
    for line in text.lines() {
        let Some((ms, text)) = stamp(line) else {
            reader.head(line);
            continue;
        };
        let offset = if reader.is_local { reader.offset_minutes } else { 0 };
        let at = ms.saturating_add(offset.saturating_mul(MS_PER_MINUTE));
        let at = Time(u64::try_from(at).unwrap_or(0));
        let (node, text) = (reader.node.clone(), text.trim_end());
        let changes = reader.changes(text);
        if changes.is_empty() && ["WARN", "ERR"].iter().any(|level| text.starts_with(level)) {
            if remarks.len() == MOST_REMARKS {
                remarks.pop_front();
            }
            remarks.push_back(Remark { at, node, text: text.to_owned() });
        } else {
            let event = |what| Event { at, node: node.clone(), what, text: text.to_owned() };
            events.extend(changes.into_iter().map(event));
        }
    }
    if reader.is_local && reader.offset_minutes == 0 {
        let why = "the log has local times and no UTC offset; they are used unchanged";
        gathered.findings.add(Mark::Guessed, "the times of what happened", why);
    }
    gathered.history.extend(events);
    gathered.remarks.extend(remarks);
    Ok(())
}

/// In the order of time, each event once, whichever nodes wrote it down.
///
/// A change is an echo when another node has told it a moment ago. The same node tells it twice when another channel of its log
/// has it too: then the object has not become anything else in between. If it has, the same thing has happened again.
pub(super) fn put_in_order(history: &mut Vec<Event>) {
    history.sort_by_key(|event| event.at);
    let mut kept: VecMap<What, (Time, Option<String>)> = VecMap::new();
    let mut last: VecMap<(Kind, String), What> = VecMap::new();
    history.retain(|event| {
        let object = (event.what.kind, event.what.name.clone());
        let is_echo = kept.get(&event.what).is_some_and(|(at, node)| {
            let is_new = *node == event.node && last.get(&object) != Some(&event.what);
            event.at.since(*at).0 <= SAME_WITHIN_MS && !is_new
        });
        if !is_echo {
            kept.insert(event.what.clone(), (event.at, event.node.clone()));
            last.insert(object, event.what.clone());
        }
        !is_echo
    });
    let surplus = history.len().saturating_sub(MOST_EVENTS);
    history.drain(..surplus);
}

/// Names of nodes by their ids, as far as they are known.
pub(super) fn names(gathered: &Gathered) -> VecMap<String, String> {
    let nodes = crate::references::subkeys(&gathered.hive, "Nodes");
    nodes.filter_map(|key| Some((key.name().to_owned(), key.value("NodeName").and_then(Value::as_sz)?))).collect()
}

struct Reader {
    /// Whose log it is.
    node: Option<String>,
    /// Its times are those of its time zone.
    is_local: bool,
    /// UTC is local time and this.
    offset_minutes: i64,
    names: VecMap<String, String>,
}

impl Reader {
    /// The section at the top, which says whose log it is and which clock it has.
    fn head(&mut self, line: &str) {
        if let Some(name) = between(line, "Current node: name (", ")") {
            self.node = Some(name.to_owned());
            if let Some(id) = between(line, "id (", ")") {
                self.names.insert(id.to_owned(), name.to_owned());
            }
        }
        self.is_local |= line.contains("generated using local time");
        if line.contains("UTC = localtime + ") {
            let number =
                |word: &&str| word.trim_matches(|sign: char| !sign.is_ascii_digit() && sign != '-').parse().ok();
            let minutes =
                line.split_whitespace().filter_map(|word| number(&word)).find(|n: &i64| n.unsigned_abs() > 14);
            self.offset_minutes = minutes.unwrap_or(self.offset_minutes);
        }
    }

    fn name(&self, id: &str) -> String {
        self.names.get(id).cloned().unwrap_or_else(|| format!("node {id}"))
    }

    /// What a line tells.
    fn changes(&self, text: &str) -> Vec<What> {
        let one = |kind, name: &str, from: Option<&str>, to: &str| {
            let from = from.map(|from| plain(from).to_owned());
            vec![What { kind, name: name.to_owned(), from, to: plain(to).to_owned() }]
        };
        let node = |name: Option<&str>, to: &str| name.map(|name| one(Kind::Node, name, None, to)).unwrap_or_default();
        if let Some((resource, rest)) = start_of(text, "TransitionToState(", ") ")
            && let Some((from, to)) = rest.split_once("-->")
        {
            return one(Kind::Resource, resource, Some(from), to);
        }
        if let Some(resource) = between(text, "Cluster resource '", "' in clustered role")
            && let Some((from, to)) = transition(text)
        {
            return one(Kind::Resource, resource, Some(from), to);
        }
        if let Some(group) = between(text, "Group '", "' has transitioned")
            && let Some((from, to)) = transition(text)
        {
            return one(Kind::Group, group, Some(from), to);
        }
        if let Some((group, rest)) = start_of(text, "move of group ", " from ")
            && let Some((from, to)) = rest.split_once(" to ").filter(|_| rest.contains("about to succeed"))
        {
            let name = |text: &str| text.split('(').next().unwrap_or_default().trim().to_owned();
            return one(Kind::Group, group, Some(&name(from)), &name(to));
        }
        if let Some(group) = between(text, "Clustered role '", "' is moving") {
            let (from, to) = (between(text, "from cluster node '", "'"), between(text, "to cluster node '", "'"));
            return to.map(|to| one(Kind::Group, group, from, to)).unwrap_or_default();
        }
        if text.contains("timed out by") && text.contains("for resource '") {
            let resource = between(text, "for resource '", "'").unwrap_or_default();
            return one(Kind::Resource, resource, None, DEADLOCKED);
        }
        if let Some(view) = between(text, "<ViewChanged ", ">") {
            let ids = |word| between(view, word, ")").into_iter().flat_map(str::split_whitespace);
            let change =
                |id: &str, to: &str| What { kind: Kind::Node, name: self.name(id), from: None, to: to.to_owned() };
            let joined = ids("joiners=(").map(|id| change(id, "Up"));
            return joined.chain(ids("downers=(").map(|id| change(id, "Down"))).collect();
        }
        if text.contains("was removed from the active failover cluster membership") {
            return node(between(text, "Cluster node '", "'"), "Down");
        }
        if text.contains("the isolated state") {
            let to = if text.contains("exited") { "Up" } else { "Isolated" };
            return node(between(text, "Cluster node '", "'"), to);
        }
        if text.contains("has been quarantined") {
            return node(between(text, "ode '", "'"), "Quarantined");
        }
        if text.contains("[CS] Service Stopping") {
            return node(self.node.as_deref(), "Down");
        }
        if let Some(name) = between(text, "Graceful shutdown reported by node ", ",") {
            return node(Some(name), "Down");
        }
        if text.contains("ost quorum (") {
            return one(Kind::Cluster, "quorum", None, LOST);
        }
        if text.contains("regained quorum") {
            return one(Kind::Cluster, "quorum", None, KEPT);
        }
        if let Some(config) = between(text, "<QuorumConfig ", ">") {
            // The witness has no number of a node.
            let voter = |id: &str| if id == "0" { WITNESS.to_owned() } else { self.name(id) };
            let ids = between(config, "weights='(", ")").unwrap_or_default().split_whitespace();
            return one(Kind::Cluster, VOTES, None, &ids.map(voter).collect::<Vec<_>>().join(", "));
        }
        if let Some(id) = text.split("quorum is arbitrated by node ").nth(1) {
            let id = id.split(|sign: char| !sign.is_ascii_digit()).next().unwrap_or_default();
            return one(Kind::Cluster, "quorum", None, &format!("{ARBITRATED}{}", self.name(id)));
        }
        Vec::new()
    }
}

/// `from state a to state b`.
fn transition(text: &str) -> Option<(&str, &str)> {
    text.split_once("from state ")?.1.split_once(" to state ")
}

/// A state without what stands around it: quotes, a sub-state, the end of the sentence.
fn plain(state: &str) -> &str {
    let state = state.trim().trim_matches(['\'', '"', '.']);
    state.split('(').next().unwrap_or(state).trim().trim_end_matches(['.', '\''])
}

pub(super) fn between<'a>(text: &'a str, before: &str, after: &str) -> Option<&'a str> {
    start_of(text, before, after).map(|(inside, _)| inside)
}

/// What stands between two texts, and what comes after that.
fn start_of<'a>(text: &'a str, before: &str, after: &str) -> Option<(&'a str, &'a str)> {
    text.split_once(before)?.1.split_once(after)
}

/// The time of a line, in ms since 1970 as the log has it, and its text.
fn stamp(line: &str) -> Option<(i64, &str)> {
    let (process, rest) = line.split_once("::")?;
    let process = process.rsplit(' ').next()?;
    let is_id = |text: &str| !text.is_empty() && text.len() <= 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let (process, thread) = process.split_once('.')?;
    let (time, text) = rest.split_once(char::is_whitespace)?;
    let (date, clock) = time.split_once('-').filter(|_| is_id(process) && is_id(thread))?;
    let parts = |text: &str, sign| text.split(sign).map(|part| part.parse::<i64>().ok()).collect::<Option<Vec<i64>>>();
    let [year, month, day] = parts(date, '/')?.try_into().ok()?;
    let [hour, minute, second, ms] = parts(&clock.replace('.', ":"), ':')?.try_into().ok()?;
    let is_date = (1970..=9999).contains(&year) && (1..=12).contains(&month) && (1..=31).contains(&day);
    // 60 is a leap second.
    let is_time = [(hour, 23), (minute, 59), (second, 60), (ms, 999)].iter().all(|(n, most)| (0..=*most).contains(n));
    let ms = || ((days(year, month, day) * 24 + hour) * 60 + minute) * 60_000 + second * 1000 + ms;
    (is_date && is_time).then(|| (ms(), text.trim_start()))
}

/// Days since 1970-01-01 of the Gregorian calendar.
fn days(year: i64, month: i64, day: i64) -> i64 {
    // Years begin in March, so that the odd day is the last one.
    let year = if month <= 2 { year - 1 } else { year };
    let month = (month + 9) % 12;
    365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 1 - 719_468
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(text: &str) -> Vec<String> {
        let names = [("1".to_owned(), "alpha".to_owned())].into();
        let reader = Reader { node: Some("alpha".to_owned()), is_local: false, offset_minutes: 0, names };
        let told = |what: &What| {
            format!("{:?} {}: {} -> {}", what.kind, what.name, what.from.as_deref().unwrap_or("?"), what.to)
        };
        reader.changes(text).iter().map(told).collect()
    }

    #[test]
    fn times_are_read() {
        let line = "00001f40.00001f50::2020/05/21-14:03:07.123 INFO  [RCM] text";
        assert_eq!(stamp(line), Some((1_590_069_787_123, "INFO  [RCM] text")));
        assert_eq!(stamp(&format!("[System] {line}")).map(|(ms, _)| ms), Some(1_590_069_787_123));
        assert_eq!(stamp("1.2::1970/01/01-00:00:00.000 x"), Some((0, "x")));
        assert_eq!(stamp("1.2::2000/02/29-00:00:00.000 x").map(|(ms, _)| ms), Some(951_782_400_000));
        for wrong in [
            "",
            "::",
            "378.32c::14:03 x",
            "1.2::2020/13/01-00:00:00.000 x",
            "1.2::2020/01/01-00:00 x",
            "x.y::2020/01/01-00:00:00.000 x",
            "1.2::2020/01/01-00:60:00.000 x",
            "1.2::2020/01/01--1:00:00.000 x",
            "1.2::9223372036854775807/01/01-00:00:00.000 x",
            "1.2::2020/01/01-9223372036854775807:00:00.000 x",
            "1.2::2020/01/01-00:9223372036854775807:00.000 x",
            "1.2::2020/01/01-00:00:9223372036854775807.000 x",
            "1.2::2020/01/01-00:00:00.9223372036854775807 x",
        ] {
            assert_eq!(stamp(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn the_most_negative_utc_offset_does_not_overflow() {
        let mut reader = Reader { node: None, is_local: false, offset_minutes: 0, names: VecMap::new() };
        reader.head("UTC = localtime + -9223372036854775808");
        assert_eq!(reader.offset_minutes, i64::MIN);
    }

    #[test]
    fn what_onlookers_see_is_known_by_its_text() {
        let check = |text: &str, expected: &str| assert_eq!(changes(text), [expected], "{text}");
        check(
            "INFO  [RCM] TransitionToState(SQL Disk (1)) Online-->ProcessingFailure.",
            "Resource SQL Disk (1): Online -> ProcessingFailure",
        );
        check("INFO  [RCM] TransitionToState(a) OnlinePending-->Online.", "Resource a: OnlinePending -> Online");
        check(
            "INFO  Cluster resource 'IP' in clustered role 'Web' has transitioned from state Online to state Failed.",
            "Resource IP: Online -> Failed",
        );
        check(
            "INFO  Group 'Web' has transitioned from state 'Online' to state 'Pending'.",
            "Group Web: Online -> Pending",
        );
        check(
            "INFO  [RCM] move of group SQL (A) from alpha(1) to beta(2) of type MoveType::Manual is about to succeed, failoverCount=0",
            "Group SQL (A): alpha -> beta",
        );
        check(
            "INFO  Clustered role 'Web' is moving from cluster node 'alpha' to cluster node 'beta'.",
            "Group Web: alpha -> beta",
        );
        check(
            "ERR   [RHS] RhsCall::DeadlockMonitor: Call ISALIVE timed out by 15 milliseconds for resource 'x'.",
            "Resource x: ? -> Deadlocked",
        );
        check(
            "ERR   Cluster node 'beta' was removed from the active failover cluster membership.",
            "Node beta: ? -> Down",
        );
        check("INFO  [CS] Service Stopping...", "Node alpha: ? -> Down");
        check("ERR   [QUORUM] Node 1: Lost quorum (1)", "Cluster quorum: ? -> Lost");
        check(
            "INFO  [CORE] Graceful shutdown reported by node beta, reason ServiceStopReason::Reboot",
            "Node beta: ? -> Down",
        );
        check("INFO  [QUORUM] Node 1: regained quorum, restarting group distribution", "Cluster quorum: ? -> Kept");
        check(
            "INFO  [QUORUM] <QuorumConfig tag='1:1:2' set='(0 1 2)' weights='(0 1)'/>",
            "Cluster votes: ? -> witness, alpha",
        );
        check("INFO  [QUORUM] Node 2: quorum is arbitrated by node 1", "Cluster quorum: ? -> arbitrated by alpha");
        check("WARN  Cluster node 'beta' has entered the isolated state.", "Node beta: ? -> Isolated");
        let view =
            "INFO  [CORE] Node 1: New View is <ViewChanged joiners=(1) downers=(2 3) newView=1(1) oldView=2(1 2 3)/>";
        assert_eq!(changes(view), ["Node alpha: ? -> Up", "Node node 2: ? -> Down", "Node node 3: ? -> Down"]);
        assert_eq!(changes("INFO  [GUM] Node 2: Executing locally gumId: 357"), Vec::<String>::new());
    }
}
