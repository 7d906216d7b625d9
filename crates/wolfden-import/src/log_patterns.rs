//! The wordings that are understood in a cluster log, of Windows Server 2008 and later and of
//! Wolfden itself.
//!
//! A line is recognized by its text alone: the level is no guide, and the sections of event
//! channels have no event ids. A template matches anywhere in a line, and the first that matches
//! counts. Its placeholders are:
//!
//! | placeholder | what it stands for |
//! |---|---|
//! | `resource`, `group`, `type` | a name |
//! | `node` and `id`, `from_node` and `from_id` | a node by name and by id; a line with both says which name an id has |
//! | `own_node`, `own_id` | the logging node |
//! | `from`, `to` | a state |
//! | `joiners`, `downers`, `old_view`, `voters` | a list of node ids |
//! | `_` | anything |
//!
//! Reference 10.3 says where the wordings were seen.

use wolfden_api::lookalikes::is_curly_quote;

use super::history::{Membership, Occurrence};
use super::log_line::LineText;

use LineKind::{
    GroupState, Member, Move, Names, Occurs, OwnService, Quorum, ResourceState, WitnessHost,
};

/// Maximum length of what a placeholder stands for, in bytes. It bounds the backtracking.
const MAX_CAPTURE_BYTES: usize = 300;

/// What a line says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LineKind {
    ResourceState,
    GroupState,
    Move,
    /// The logging node's new view of the membership.
    View,
    /// The membership of the node that the line names.
    Member(Membership),
    /// The membership of the logging node.
    OwnService(Membership),
    Paused(bool),
    Quorum(bool),
    Voters,
    /// The node that the line names, or else the witness, gained or lost its vote.
    Vote(bool),
    WitnessHost,
    Occurs(Occurrence),
    /// The line only names objects, and may show how they belong together.
    Names,
}

type Table = &'static [(&'static str, LineKind)];

/// Wolfden's own sentences. All but those about the logging node come from the replicated state.
#[rustfmt::skip]
const WOLFDEN: Table = &[
    ("move of group '{group}' from {from_node}({from_id}) to {node}({id}) of type {_} succeeded", Move),
    ("rcm::RcmGroup::Move: moving group '{group}' to '", Occurs(Occurrence::MOVE_STARTED)),
    ("Cluster resource '{resource}' of type '{type}' in clustered role '{group}' failed: ", Occurs(Occurrence::RESOURCE_FAILED)),
    ("[RCM] '{resource}' will be restarted in ", Occurs(Occurrence::RESTART_SCHEDULED)),
    ("Resource '{resource}' has {_}, which ends its Resource Monitor", Occurs(Occurrence::DEADLOCKED)),
    ("Clustered role '{group}' could not be brought completely online", Occurs(Occurrence::GROUP_INCOMPLETE)),
    ("Clustered role '{group}' is left failed on its present node", Occurs(Occurrence::FAILOVER_REFUSED)),
    ("Moving role '{group}' away for the drain failed", Occurs(Occurrence::MOVE_FAILED)),
    ("Resource '{resource}' of type '{type}' was created in group '{group}'.", Names),
    ("Group '{group}' was created on node '{node}'.", Names),
    ("Group '{group}' was created.", Names),
    ("Resource '{resource}' was deleted.", Occurs(Occurrence::RESOURCE_DELETED)),
    ("Group '{group}' was deleted.", Occurs(Occurrence::GROUP_DELETED)),
    ("Node '{node}' is up (Join Succeeded)", Member(Membership::Up)),
    ("The new membership is without node '{node}'.", Member(Membership::Removed)),
    ("Node '{node}' has left the cluster.", Member(Membership::Stopped)),
    ("Node '{node}' is in quarantine", Member(Membership::Quarantined)),
    ("Cluster node '{node}' has left the isolated state", Occurs(Occurrence::ISOLATION_ENDED)),
    ("Node '{node}' was evicted.", Occurs(Occurrence::EVICTED)),
    ("Node '{node}' is paused.", LineKind::Paused(true)),
    ("Node '{node}' is resumed.", LineKind::Paused(false)),
    ("The drain of node '{node}' failed", Occurs(Occurrence::DRAIN_FAILED)),
    ("[QUORUM] node '{node}' has a vote now", LineKind::Vote(true)),
    ("[QUORUM] node '{node}' has no vote now", LineKind::Vote(false)),
    ("[QUORUM] the {_} has a vote now", LineKind::Vote(true)),
    ("[QUORUM] the {_} has no vote now", LineKind::Vote(false)),
    (" votes on node '{node}', epoch ", WitnessHost),
    ("Starting the Cluster service: node {own_id} '{own_node}', ", Occurs(Occurrence::SERVICE_STARTED)),
    ("[CS] the Cluster service has stopped", OwnService(Membership::Stopped)),
    ("This node is in contact with a majority of the cluster", Quorum(true)),
    ("Quorum was lost: no contact with a majority", Quorum(false)),
    ("A Resource Monitor ended and will be started again", Occurs(Occurrence::MONITOR_ENDED)),
    ("The cluster cannot be formed: ", Occurs(Occurrence::NOT_FORMED)),
    ("This node lacks the latest configuration", Occurs(Occurrence::WITNESS_NEWER)),
    ("The witness's store cannot be opened", Occurs(Occurrence::WITNESS_FAILED)),
    ("This node cannot use the witness to form", Occurs(Occurrence::WITNESS_FAILED)),
];

/// The Cluster service and the Resource Monitor of Windows.
#[rustfmt::skip]
const WINDOWS: Table = &[
    // Resources.
    ("TransitionToState({resource}) {from}-->{to}", ResourceState),
    ("[RCM] Res {resource}: {from} -> {to}", ResourceState),
    ("Cluster resource '{resource}' in clustered role '{group}' has transitioned from state {from} \
        to state {to}", ResourceState),
    ("[RHS] Resource {resource} IsAlive has indicated failure", Occurs(Occurrence::HEALTH_CHECK_FAILED)),
    ("[RHS] Resource {resource} LooksAlive has indicated failure", Occurs(Occurrence::HEALTH_CHECK_FAILED)),
    ("[RHS] Online for resource {resource} failed", Occurs(Occurrence::ONLINE_FAILED)),
    ("Resource {resource} has indicated that it cannot come online", Occurs(Occurrence::ONLINE_FAILED)),
    ("FAILURENOTIFICATION for '{resource}', gen", Occurs(Occurrence::RESOURCE_FAILED)),
    ("Cluster resource '{resource}' of type '{type}' in clustered role '{group}' failed", Occurs(Occurrence::RESOURCE_FAILED)),
    ("Cluster resource '{resource}' in clustered {_} '{group}' failed", Occurs(Occurrence::RESOURCE_FAILED)),
    ("Will queue immediate restart ({_}) of {resource} after terminate", Occurs(Occurrence::RESTART_SCHEDULED)),
    ("Arbitrating resource '{resource}' returned error", Occurs(Occurrence::ARBITRATION_FAILED)),
    ("File share witness resource '{resource}' failed to arbitrate", Occurs(Occurrence::ARBITRATION_FAILED)),
    ("File share witness resource '{resource}' failed a periodic health check", Occurs(Occurrence::HEALTH_CHECK_FAILED)),
    ("File share witness resource '{resource}' failed to come online", Occurs(Occurrence::ONLINE_FAILED)),
    // The Resource Monitor.
    (" timed out by {_} for resource '{resource}'", Occurs(Occurrence::DEADLOCKED)),
    (" timed out for resource '{resource}'", Occurs(Occurrence::DEADLOCKED)),
    ("esource '{resource}' has crashed or deadlocked", Occurs(Occurrence::DEADLOCKED)),
    ("caused the cluster resource '{resource}' (resource type '{type}', ", Occurs(Occurrence::DEADLOCKED)),
    ("Cluster resource '{resource}' (resource type '{_} either crashed or deadlocked", Occurs(Occurrence::DEADLOCKED)),
    ("(RHS) process was terminated", Occurs(Occurrence::MONITOR_ENDED)),
    ("(RHS) stopped unexpectedly", Occurs(Occurrence::MONITOR_ENDED)),
    ("RcmMonitor::RecoverProcess", Occurs(Occurrence::MONITOR_ENDED)),
    ("RcmMonitor::RestartResources", Occurs(Occurrence::MONITOR_ENDED)),
    // Groups.
    ("move of group {group} from {from_node}({from_id}) to {node}({id}) of type {_} is about to \
        succeed", Move),
    ("move of group {group} from {from_node}({from_id}) to {node}({id}) of type {_} is about to \
        fail", Occurs(Occurrence::MOVE_FAILED)),
    ("Clustered role '{group}' is moving from cluster node '{from_node}' to cluster node \
        '{node}'", Move),
    ("Clustered role '{group}' is moving to cluster node '{node}'", Move),
    ("Group '{group}' has transitioned from state '{from}' to state '{to}'", GroupState),
    ("Group '{group}' transitioned from '{from}' to '{to}'", GroupState),
    ("UpdateStateIfChanged: ({group}, {from} --> {to})", GroupState),
    ("RcmApi::MoveGroup: ({group}, ", Occurs(Occurrence::MOVE_STARTED)),
    ("RcmGroup::Move: Bringing group '{group}' offline first", Occurs(Occurrence::MOVE_STARTED)),
    ("to fail over the clustered role '{group}' from node '{from_node}' to node '{node}'", Occurs(Occurrence::FAILOVER_STARTED)),
    ("[RCM] Resource {resource} is causing group {group} to failover", Occurs(Occurrence::FAILOVER_STARTED)),
    (" is causing group {group} to failover", Occurs(Occurrence::FAILOVER_STARTED)),
    ("Not failing over group {group}, failover", Occurs(Occurrence::FAILOVER_REFUSED)),
    ("Clustered role '{group}' has exceeded its failover threshold", Occurs(Occurrence::FAILOVER_REFUSED)),
    ("failed to bring clustered {_} '{group}' completely online or offline", Occurs(Occurrence::GROUP_INCOMPLETE)),
    // Membership. A view that is only proposed is ignored.
    ("New View is <ViewChanged joiners=({joiners}) downers=({downers}) newView={_} \
        oldView={_}({old_view})", LineKind::View),
    ("New View is <ViewChanged joiners=({joiners}) downers=({downers})", LineKind::View),
    ("New join with n{id}: stage: 'Join Succeeded'", Member(Membership::Up)),
    ("New join with n{id}: stage: '{_}' status (", Occurs(Occurrence::JOIN_FAILED)),
    ("Cluster node '{node}' was removed from the active failover cluster membership", Member(Membership::Removed)),
    ("Graceful shutdown reported by node {node}", Member(Membership::Stopped)),
    ("ode '{node}' has entered the isolated state", Member(Membership::Isolated)),
    ("ode '{node}' has exited the isolated state", Occurs(Occurrence::ISOLATION_ENDED)),
    ("ode '{node}' has been quarantined", Member(Membership::Quarantined)),
    ("I have been quarantined", OwnService(Membership::Quarantined)),
    ("Node drain failed on Cluster node {node}", Occurs(Occurrence::DRAIN_FAILED)),
    ("Cluster node '{node}' has been evicted", Occurs(Occurrence::EVICTED)),
    ("Lost connection to node {node}", Occurs(Occurrence::CONNECTION_LOST)),
    ("Connection to Node {id} is broken", Occurs(Occurrence::CONNECTION_LOST)),
    (": Node Disconnected {id}", Occurs(Occurrence::CONNECTION_LOST)),
    ("of the heart beats with node '{node}'", Occurs(Occurrence::HEARTBEATS_MISSED)),
    ("has missed two consecutive heartbeats", Occurs(Occurrence::HEARTBEATS_MISSED)),
    ("All routes for route (virtual)", Occurs(Occurrence::ROUTE_DOWN)),
    ("got event: Remote endpoint {_} unreachable from", Occurs(Occurrence::ROUTE_DOWN)),
    (" for node {node} via DNS", Names),
    ("New real route: local ({_}) to remote {node} (", Names),
    // The service.
    ("+ LOG BEGIN +", Occurs(Occurrence::SERVICE_STARTED)),
    ("[CS] Service Stopping", Occurs(Occurrence::SERVICE_STOPPING)),
    ("[CS] Service Stopped", OwnService(Membership::Stopped)),
    ("Cluster service has terminated", OwnService(Membership::Terminated)),
    ("FatalError is Calling Exit Process", OwnService(Membership::Terminated)),
    ("join/form timeout", Occurs(Occurrence::NOT_FORMED)),
    ("attempt to form cluster failed", Occurs(Occurrence::NOT_FORMED)),
    ("failed to form a cluster", Occurs(Occurrence::NOT_FORMED)),
    ("Cannot join yet", Occurs(Occurrence::JOIN_FAILED)),
    // Quorum.
    ("Lost quorum", Quorum(false)),
    ("lost quorum (", Quorum(false)),
    ("Quorum lost because", Quorum(false)),
    ("shutting down because quorum was lost", Quorum(false)),
    ("(status = 5925)", Quorum(false)),
    ("regained quorum", Quorum(true)),
    (": stopping death timer", Quorum(true)),
    ("quorum resource owner {id} died", Member(Membership::Removed)),
    ("Issuing Arbitrate({resource}) to RHS", Occurs(Occurrence::ARBITRATION_STARTED)),
    ("quorum is arbitrated by node {id}", WitnessHost),
    ("<QuorumConfig {_} weights='({voters})", LineKind::Voters),
    ("One off quorum (", Occurs(Occurrence::WITNESS_NEEDED)),
    (") is better than proposed tag (", Occurs(Occurrence::WITNESS_NEWER)),
    ("does not have the latest copy of cluster configuration data", Occurs(Occurrence::WITNESS_NEWER)),
    ("detected a problem with the witness resource", Occurs(Occurrence::WITNESS_FAILED)),
];

/// Resource libraries. They write what they like, so no other template applies to their lines.
#[rustfmt::skip]
const LIBRARIES: Table = &[
    ("[RES] {type} <{resource}>: [hadrag] Resource Alive result 0", Occurs(Occurrence::HEALTH_CHECK_FAILED)),
    ("[hadrag] Resource Alive result 0", Occurs(Occurrence::HEALTH_CHECK_FAILED)),
    ("[RES] {type} <{resource}>: [hadrag] Lease timeout detected", Occurs(Occurrence::LEASE_EXPIRED)),
    ("[hadrag] Lease timeout detected", Occurs(Occurrence::LEASE_EXPIRED)),
    ("[RES] {type} <{resource}>: OnlineThread: Error ", Occurs(Occurrence::ONLINE_FAILED)),
    ("[RES] {type} <{resource}>: WorkerThread: NetInterface {_} has failed", Occurs(Occurrence::HEALTH_CHECK_FAILED)),
    ("[RES] {type} <{resource}>: ", Names),
];

/// The templates, ready for matching.
pub(super) struct Patterns {
    service: Vec<Pattern>,
    libraries: Vec<Pattern>,
}

/// A line that was understood.
#[derive(Clone, Debug)]
pub(super) struct Match<'a> {
    pub(super) line_kind: LineKind,
    /// It is one of Wolfden's sentences, which state what the cluster agreed on and not one node's
    /// view.
    pub(super) is_agreed: bool,
    captures: Vec<(&'static str, &'a str)>,
}

struct Pattern {
    start: &'static str,
    placeholders: Vec<Placeholder>,
    line_kind: LineKind,
    is_agreed: bool,
}

struct Placeholder {
    name: &'static str,
    syntax: Syntax,
    /// The text that follows it; empty only at the end of a template.
    followed_by: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    Text,
    TypeName,
    /// A name between `<` and `>`. With another `<` in the line, its start is not certain.
    Bracketed,
    HostName,
    Id,
    Ids,
    /// A word, or two in brackets as in `[Terminating to Failed]`.
    State,
}

impl Patterns {
    pub(super) fn new() -> Patterns {
        let compile = |table: Table, is_agreed| {
            table
                .iter()
                .map(move |&(template, line_kind)| Pattern::new(template, line_kind, is_agreed))
        };
        Patterns {
            service: compile(WOLFDEN, true).chain(compile(WINDOWS, false)).collect(),
            libraries: compile(LIBRARIES, false).collect(),
        }
    }

    /// What a line says. `text` is what follows its time.
    pub(super) fn recognize<'a>(&self, text: &'a str) -> Option<Match<'a>> {
        let line = LineText::parse(text);
        // Wolfden writes the reasons for a decision below it in this way.
        if line.message.starts_with("... ") {
            return None;
        }
        let patterns = if line.component == "RES" { &self.libraries } else { &self.service };
        patterns.iter().find_map(|pattern| pattern.apply(text))
    }

    /// Whether a line that is not recognised was an event before it was edited or pasted.
    pub(super) fn is_garbled(&self, text: &str) -> bool {
        let has_curly_quotes = !text.is_ascii() && text.contains(is_curly_quote);
        text.contains("TransitionToState(")
            || (text.contains("[RCM] move of group ") && text.contains("is about to"))
            || (has_curly_quotes && self.recognize(&text.replace(is_curly_quote, "'")).is_some())
    }
}

impl<'a> Match<'a> {
    /// What a placeholder stands for, if the template has it.
    pub(super) fn get(&self, placeholder: &str) -> Option<&'a str> {
        self.captures.iter().find(|(name, _)| *name == placeholder).map(|(_, text)| *text)
    }

    /// The numbers in a placeholder for one id or a list of them.
    pub(super) fn ids(&self, placeholder: &str) -> impl Iterator<Item = u32> + use<'a> {
        self.get(placeholder).unwrap_or_default().split([' ', ',']).filter_map(|id| id.parse().ok())
    }

    /// The state in a placeholder. For `[Terminating to Failed]`, this is `Terminating`.
    pub(super) fn state(&self, placeholder: &str) -> Option<&'a str> {
        self.get(placeholder)?.split(['[', ']', ' ']).find(|word| !word.is_empty())
    }
}

impl Pattern {
    fn new(template: &'static str, line_kind: LineKind, is_agreed: bool) -> Pattern {
        let mut parts = template.split(['{', '}']);
        let start = parts.next().unwrap_or_default();

        let mut placeholders = Vec::new();
        while let (Some(name), Some(followed_by)) = (parts.next(), parts.next()) {
            let syntax = match name {
                "node" | "from_node" | "own_node" if !followed_by.starts_with('\'') => {
                    Syntax::HostName
                }
                "id" | "from_id" | "own_id" => Syntax::Id,
                "joiners" | "downers" | "old_view" | "voters" => Syntax::Ids,
                "from" | "to" => Syntax::State,
                "type" if followed_by.starts_with(" <") => Syntax::TypeName,
                "resource" if followed_by.starts_with('>') => Syntax::Bracketed,
                _ => Syntax::Text,
            };
            placeholders.push(Placeholder { name, syntax, followed_by });
        }
        Pattern { start, placeholders, line_kind, is_agreed }
    }

    fn apply<'a>(&self, text: &'a str) -> Option<Match<'a>> {
        // Nearly every line fails here, and `contains` is much faster than `split_once`.
        if !text.contains(self.start) {
            return None;
        }
        let captures = capture(&self.placeholders, text.split_once(self.start)?.1)?;
        Some(Match { line_kind: self.line_kind, is_agreed: self.is_agreed, captures })
    }
}

/// Gives each placeholder the shortest text with which the rest still matches, since a name may
/// contain anything.
fn capture<'a>(
    placeholders: &[Placeholder],
    text: &'a str,
) -> Option<Vec<(&'static str, &'a str)>> {
    let Some((first, rest)) = placeholders.split_first() else { return Some(Vec::new()) };
    let longest = first.syntax.longest_prefix(text);
    let shortest = if first.followed_by.is_empty() { longest } else { 0 };
    // Only a list of ids may be empty.
    let shortest = if first.syntax == Syntax::Ids { shortest } else { shortest.max(1) };

    (shortest..=longest.min(MAX_CAPTURE_BYTES)).find_map(|end| {
        let (value, after) = text.split_at_checked(end)?;
        let mut captures = capture(rest, after.strip_prefix(first.followed_by)?)?;
        captures.push((first.name, value));
        Some(captures)
    })
}

impl Syntax {
    /// How many bytes at the start of the text have this syntax.
    fn longest_prefix(self, text: &str) -> usize {
        let run = |accepts: fn(char) -> bool| text.find(|ch| !accepts(ch)).unwrap_or(text.len());
        match self {
            Syntax::Text => text.len(),
            Syntax::TypeName => run(|ch| !matches!(ch, ':' | '<')),
            Syntax::Bracketed => run(|ch| ch != '<'),
            Syntax::HostName => text
                [..run(|ch| ch.is_alphanumeric() || matches!(ch, '-' | '_' | '.'))]
                .trim_end_matches('.')
                .len(),
            Syntax::Id => run(|ch| ch.is_ascii_digit()),
            Syntax::Ids => run(|ch| ch.is_ascii_digit() || matches!(ch, ' ' | ',')),
            Syntax::State if text.starts_with('[') => text.find(']').map_or(0, |end| end + 1),
            Syntax::State => run(|ch| ch.is_ascii_alphabetic()),
        }
    }
}
