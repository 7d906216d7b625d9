//! Checks whether a forecast was right, after the forecast event has really happened.
//!
//! A forecast is compared only with the first incident after it was made. That incident must have
//! the same cause as in the simulation, and nothing may have changed in between. The cause may also
//! have joined an incident that had begun shortly before.

use serde::{Deserialize, Serialize};
use wolfden_history::{
    Availability, History, Incident, IncidentKind, IncidentPhase, IncidentStep, Outage, QuorumSpan,
    QuorumStatus, RoleLane, RoleStatus,
};
use wolfden_view::simulation::{ConditionSource, Conditions};

use super::text::{duration, sentence};
use super::{Forecast, GroupForecast, QuorumForecast};

/// An outage is near its range if it misses it by at most this much, or by a tenth.
const TOLERANCE_MS: u64 = 300;
/// Changes within this time before an incident count as part of the incident.
const LEAD_MS: u64 = 100;
/// Causes this close together count as one, since a lab injects them one after the other.
const JOIN_MS: u64 = 1_000;
/// Replaces `JOIN_MS` when quorum is forced, because a lab must then restart a node's processes.
const FORCED_JOIN_MS: u64 = 10_000;
/// For a group that is offline, a forecast says where it comes online, but not when. The start may
/// take this much longer than in the simulator, whose services start at once.
const START_ALLOWANCE_MS: u64 = 5_000;

/// What an incident began with, as a [`History`] reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Cause {
    pub kind: IncidentKind,
    pub title: String,
    /// The sentences of its first actions.
    pub actions: Vec<String>,
}

/// The result of comparing a forecast with what really happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Verdict {
    pub kind: VerdictKind,
    /// The number of the incident.
    pub incident: u64,
    /// When the forecast event began, in ms since 1970. This is the time of a step of the incident.
    pub from: u64,
    /// `The forecast was correct`.
    pub title: String,
    /// Sentences: what really became of quorum and of the groups.
    pub happened: Vec<String>,
    /// Sentences: which assumptions failed. Empty if the forecast was correct.
    pub reasons: Vec<String>,
}

/// Whether a forecast held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum VerdictKind {
    /// The incident is not over, and nothing contradicts the forecast so far.
    Pending,
    /// Quorum and owners are as forecast, and each outage is in or near its range.
    Held,
    /// Quorum and owners are as forecast, but an outage was longer or shorter.
    TimingDiffered,
    Wrong,
    /// Another fault or a repair came before the incident was over.
    Superseded,
}

impl Cause {
    pub(super) fn of(incident: &Incident) -> Cause {
        Cause {
            kind: incident.kind,
            title: incident.title.clone(),
            actions: actions(incident, incident.from, JOIN_MS),
        }
    }

    /// Whether this cause is the action at `from`, which either began the incident or joined it.
    fn matches(&self, incident: &Incident, from: u64, join_ms: u64) -> bool {
        match from == incident.from {
            true => {
                // A title also names what has failed at once, and only a lab kills the users of a disk.
                let is_same_cut = self.kind == IncidentKind::Cut
                    && !self.actions.is_empty()
                    && self.actions == actions(incident, from, join_ms);
                self.kind == incident.kind && (self.title == incident.title || is_same_cut)
            }
            false => {
                self.kind != IncidentKind::Moved && self.actions == actions(incident, from, join_ms)
            }
        }
    }
}

/// Judges a forecast. Returns `None` until the forecast event happens, and permanently if something
/// else happens first.
///
/// `changed_at` is when the cluster was first seen to differ from the copy, in ms since 1970. It is
/// needed because a history does not show changes of configuration. `conditions` has the latest
/// measured times of resources, which explain why an outage was longer or shorter. If they were
/// read before `history`, they also show whether a lab has come to rest.
#[must_use]
pub fn verdict(
    forecast: &Forecast,
    history: &History,
    changed_at: Option<u64>,
    conditions: &Conditions,
) -> Option<Verdict> {
    let (incident, from) = first_event(history, forecast.time)?;
    let is_same_state = changed_at.is_none_or(|at| at + LEAD_MS >= from)
        && history.from <= forecast.time
        && !has_changed(history, forecast.time, from.saturating_sub(LEAD_MS));
    let forces_quorum =
        |line: &String| line.starts_with("force ") || line.contains(" --force-quorum");
    let join_ms = if forecast.lines.iter().any(forces_quorum) { FORCED_JOIN_MS } else { JOIN_MS };
    if !is_same_state || !forecast.cause.as_ref()?.matches(incident, from, join_ms) {
        return None;
    }

    let next_cause = next_cause(history, incident, from, join_ms);
    let until = next_cause.map_or(history.to, |at| at.saturating_sub(1));
    let allowance_ms = if forecast.groups.iter().any(|group| group.from.is_none()) {
        START_ALLOWANCE_MS
    } else {
        0
    };
    let due = from + forecast.duration_ms + tolerance_ms(forecast.duration_ms) + allowance_ms;

    let quorum = history
        .quorum
        .iter()
        .rfind(|span| span.from <= until)
        .map_or(QuorumStatus::Unknown, |span| span.state);
    let has_quorum = matches!(quorum, QuorumStatus::Kept | QuorumStatus::Forced);

    // A role that stays down keeps its incident open, so only a lab at rest shows an earlier end.
    let is_at_rest = conditions.source == ConditionSource::Lab
        && conditions.is_at_rest
        && (from + LEAD_MS..=until).contains(&conditions.time);
    let is_overdue =
        until > due || (is_at_rest && is_as_forecast(forecast, history, has_quorum, from, until));

    let mut happened = Vec::new();
    let mut reasons = Vec::new();
    let mut is_over = has_quorum && incident.to.is_some() && !forecast.groups.is_empty();
    let mut is_wrong = match forecast.quorum {
        QuorumForecast::Kept | QuorumForecast::Interrupted => {
            is_overdue && quorum == QuorumStatus::Lost
        }
        QuorumForecast::Lost => is_overdue && has_quorum,
        QuorumForecast::Uncertain => false,
    };

    // Only an action can cause a split brain, so no other incident ends the search for one.
    let steps = history.incidents.iter().flat_map(|incident| &incident.steps);
    let actions = steps.filter(|step| step.is_deliberate && step.at > from + join_ms);
    let undisturbed_until = actions.map(|step| step.at - 1).min().unwrap_or(history.to);
    let is_split = had_split_brain(history, from, undisturbed_until);
    if is_split {
        happened.push("There was a split brain.".to_owned());
    }
    if is_split && forecast.split_brain_runs == 0 {
        is_wrong = true;
        reasons.push("No simulated run had a split brain.".to_owned());
    } else if !is_split && is_overdue && forecast.split_brain_runs == forecast.runs {
        is_wrong = true;
        reasons.push("Every simulated run had a split brain, but the cluster had none.".to_owned());
    }

    let mut timing_errors = Vec::new();
    let mut largest_miss_ms = 0;
    let mut still_down = Vec::new();
    for group in &forecast.groups {
        let lane = history.role(&group.name);
        let Some(actual) = lane.and_then(|lane| availability(lane, from, until)) else { continue };

        let is_back = actual.to_node().is_some()
            && (actual.downtime_ms() > 0 || actual.to_node() != group.from.as_ref());
        is_over &= is_back;
        if is_back || is_overdue {
            if matches!(actual.after.state, RoleStatus::Unavailable | RoleStatus::Unknown) {
                still_down.push(group.name.clone());
            } else {
                happened.push(describe(&actual, &group.name, Some(group)));
            }
            if !group.to.iter().any(|destination| destination.matches(&actual)) {
                is_wrong = true;
                if actual.changes.contains(&RoleStatus::Failed) {
                    reasons.push(format!("A resource in {} failed to start.", group.name));
                }
            } else if let Some(error_ms) = timing_error_ms(&actual, group) {
                timing_errors.push((error_ms, group));
            } else if let Some(nearest_ms) = nearest_forecast_ms(&actual, group) {
                largest_miss_ms = actual.downtime_ms().abs_diff(nearest_ms).max(largest_miss_ms);
            }
        }
    }
    happened.extend(sentence(
        &still_down,
        "did not come back by itself",
        "did not come back by themselves",
    ));

    for name in &forecast.unaffected {
        if let Some(actual) = history.role(name).and_then(|lane| availability(lane, from, until))
            && actual.from_node().is_some()
            && actual.downtime_ms() > 0
        {
            is_wrong = true;
            happened.push(describe(&actual, name, None));
        }
    }

    for lane in unforeseen_returns(forecast, history, from, until.min(due)) {
        is_wrong = true;
        let actual = availability(lane, from, until);
        happened.extend(actual.map(|actual| describe(&actual, &lane.name, None)));
        reasons.push(format!("The forecast assumed that {} would stay down.", lane.name));
    }

    if is_over || is_overdue {
        happened.extend(describe_quorum(history, quorum, from, until).map(str::to_owned));
    }
    if is_wrong && reasons.is_empty() {
        reasons.push(
            "The cause is unknown. It may be something that the forecast does not model."
                .to_owned(),
        );
    }

    let (kind, title) = if is_wrong {
        (VerdictKind::Wrong, "The forecast was wrong")
    } else if is_over || (is_overdue && quorum != QuorumStatus::Unknown) {
        (VerdictKind::Held, "The forecast was correct")
    } else if next_cause.is_some() {
        (VerdictKind::Superseded, "Another event interrupted the forecast")
    } else {
        (VerdictKind::Pending, "Waiting for the outcome")
    };
    let mut verdict = Verdict {
        kind,
        incident: incident.number,
        from,
        title: title.to_owned(),
        happened,
        reasons,
    };

    if kind == VerdictKind::Held
        && let Some((error_ms, group)) = timing_errors.into_iter().max_by_key(|(ms, _)| ms.abs())
    {
        let direction = if error_ms > 0 { "slower" } else { "faster" };
        verdict.kind = VerdictKind::TimingDiffered;
        verdict.title =
            format!("Placement as forecast; {} {direction}", duration(error_ms.unsigned_abs()));
        if let Some(stalled_ms) = incident.stalled_ms.filter(|_| error_ms > 0) {
            verdict
                .reasons
                .push(format!("The lab's computer was stalled for {}.", duration(stalled_ms)));
        }
        verdict.reasons.extend(largest_start_time_error(group, conditions, error_ms));
    } else if kind == VerdictKind::Held && largest_miss_ms > 0 {
        verdict.title += &format!(" to within {}", duration(largest_miss_ms));
    }
    Some(verdict)
}

/// Finds the earliest action or start of an incident at or after `since`. Returns its incident and
/// time.
fn first_event(history: &History, since: u64) -> Option<(&Incident, u64)> {
    let events = history.incidents.iter().filter_map(|incident| {
        if incident.from >= since {
            return Some((incident, incident.from));
        }
        let action = incident.steps.iter().find(|step| is_action(step) && step.at >= since)?;
        Some((incident, action.at))
    });
    events.min_by_key(|(_, from)| *from)
}

/// Whether groups were forecast to change, and they and quorum are now as in some run. A split
/// brain does not count, because it may begin after the owners are as forecast.
fn is_as_forecast(
    forecast: &Forecast,
    history: &History,
    has_quorum: bool,
    from: u64,
    until: u64,
) -> bool {
    let has_arrived = |group: &GroupForecast| {
        let actual = history.role(&group.name).and_then(|lane| availability(lane, from, until));
        actual.is_some_and(|actual| group.to.iter().any(|to| to.matches(&actual)))
    };
    let is_quorum_expected = match forecast.quorum {
        QuorumForecast::Kept | QuorumForecast::Interrupted => has_quorum,
        QuorumForecast::Lost => !has_quorum,
        QuorumForecast::Uncertain => true,
    };
    is_quorum_expected
        && forecast.split_brain_runs == 0
        && !forecast.groups.is_empty()
        && forecast.groups.iter().all(has_arrived)
}

/// The roles that were down in all runs, and have come back between two times.
fn unforeseen_returns<'a>(
    forecast: &Forecast,
    history: &'a History,
    from: u64,
    until: u64,
) -> Vec<&'a RoleLane> {
    let is_named = |name: &String| {
        forecast.unaffected.contains(name)
            || forecast.groups.iter().any(|group| group.name == *name)
    };
    let has_ended = |outage: &Outage| {
        outage.from < forecast.time
            && outage.to_node.is_some()
            && outage.to.is_some_and(|to| from < to && to <= until)
    };

    history
        .roles
        .iter()
        .filter(|lane| !is_named(&lane.name) && lane.outages.iter().any(has_ended))
        .collect()
}

/// Whether two sides had quorum, or a role ran on two nodes, at any moment between two times.
pub(super) fn had_split_brain(history: &History, from: u64, until: u64) -> bool {
    // The last headline up to `from` still holds at that time.
    let first = history.headlines.partition_point(|headline| headline.from <= from);
    let headlines = &history.headlines[first.saturating_sub(1)..];
    let mut roles = history.roles.iter().filter_map(|lane| lane.availability(from, until));
    headlines.iter().any(|headline| headline.split_brain && headline.from <= until)
        || roles.any(|availability| availability.is_split())
}

/// Whether a node, a role or a cut changed between two times.
fn has_changed(history: &History, after: u64, before: u64) -> bool {
    let nodes = history.nodes.iter().flat_map(|lane| &lane.spans).map(|span| span.from);
    let roles = history.roles.iter().flat_map(|lane| &lane.spans).map(|span| span.from);
    let cuts = history.cuts.iter().flat_map(|span| [span.from, span.to]);
    nodes.chain(roles).chain(cuts).any(|at| after < at && at < before)
}

/// The time of the next fault, repair or request after the forecast event at `from`.
fn next_cause(history: &History, incident: &Incident, from: u64, join_ms: u64) -> Option<u64> {
    let is_repair =
        incident.steps.iter().any(|step| step.at == from && step.phase == IncidentPhase::Repair);
    // Actions within `join_ms` are part of the event, unless a repair follows a fault or vice
    // versa.
    let is_later = |step: &&IncidentStep| {
        let is_opposite = (step.phase == IncidentPhase::Repair) != is_repair;
        step.at > from + if is_opposite { 0 } else { join_ms }
    };

    // A repair may belong to an earlier incident that still lasts.
    let so_far = history.incidents.iter().filter(|other| other.number <= incident.number);
    let steps = so_far
        .flat_map(|other| other.steps.iter().filter(|step| step.is_deliberate))
        .filter(is_later);

    // Once the incident is over, a later one cannot be its consequence.
    let is_unrelated = |later: &&Incident| {
        !is_consequence(later) || incident.to.is_some_and(|to| later.from > to + JOIN_MS)
    };
    let later = history
        .incidents
        .iter()
        .filter(|later| later.number > incident.number)
        .filter(is_unrelated);

    steps.map(|step| step.at).chain(later.map(|later| later.from)).min()
}

/// Whether an incident may follow from an earlier one, as when a resource fails or a node joins
/// again.
pub(super) fn is_consequence(incident: &Incident) -> bool {
    !incident.steps.iter().any(|step| step.is_deliberate)
}

fn is_action(step: &IncidentStep) -> bool {
    matches!(step.phase, IncidentPhase::Cause | IncidentPhase::Repair)
}

/// The sentences of the action at this time, and of the deliberate ones that come with it.
fn actions(incident: &Incident, from: u64, join_ms: u64) -> Vec<String> {
    let steps = incident
        .steps
        .iter()
        .filter(|step| is_action(step) && (from..=from + join_ms).contains(&step.at));
    steps
        .filter(|step| step.at == from || step.is_deliberate)
        .map(|step| step.text.to_string())
        .collect()
}

fn tolerance_ms(ms: u64) -> u64 {
    TOLERANCE_MS.max(ms / 10)
}

/// What happened to quorum between two times. `status` is the status at `until`.
fn describe_quorum(
    history: &History,
    status: QuorumStatus,
    from: u64,
    until: u64,
) -> Option<&'static str> {
    let is_loss = |span: &&QuorumSpan| {
        span.state == QuorumStatus::Lost && span.to >= from && span.from <= until
    };
    let lost_at = history.quorum.iter().find(is_loss).map(|span| span.from);
    let was_lost_before = lost_at.is_some_and(|at| at < from);

    match status {
        QuorumStatus::Kept | QuorumStatus::Forced if was_lost_before => {
            Some("Quorum was regained.")
        }
        QuorumStatus::Lost if was_lost_before => Some("There was still no quorum."),
        QuorumStatus::Kept | QuorumStatus::Forced if lost_at.is_some() => {
            Some("Quorum was lost and regained.")
        }
        QuorumStatus::Kept | QuorumStatus::Forced => Some("Quorum was kept."),
        QuorumStatus::Lost => Some("Quorum was lost."),
        QuorumStatus::InGrace | QuorumStatus::Unknown => None,
    }
}

/// Describes the resource whose start time differed most from the forecast's assumption, in the
/// direction of `error_ms`.
fn largest_start_time_error(
    group: &GroupForecast,
    conditions: &Conditions,
    error_ms: i64,
) -> Option<String> {
    let times = group.start_times.iter().filter_map(|(name, assumed_ms)| {
        Some((name, *conditions.resources.get(name)?.online_ms.first()?, assumed_ms.unwrap_or(0)))
    });
    let times = times.filter(|(_, ms, assumed_ms)| (ms > assumed_ms) == (error_ms > 0));
    let (name, ms, assumed_ms) =
        times.max_by_key(|(_, ms, assumed_ms)| ms.abs_diff(*assumed_ms))?;
    if ms.abs_diff(assumed_ms) <= TOLERANCE_MS / 2 {
        return None;
    }

    Some(format!(
        "{name} took {} to start; the forecast assumed {}.",
        duration(ms),
        duration(assumed_ms)
    ))
}

/// What really became of a role after the event at `from`. If it was already unavailable, only the
/// remainder counts as downtime.
fn availability(lane: &RoleLane, from: u64, until: u64) -> Option<Availability> {
    let with_lead = lane.availability(from.saturating_sub(LEAD_MS), until)?;
    if with_lead.from_node().is_some() { Some(with_lead) } else { lane.availability(from, until) }
}

/// The downtime in the forecast range that is nearest to the actual downtime.
fn nearest_forecast_ms(actual: &Availability, group: &GroupForecast) -> Option<u64> {
    let range = group.outage.as_ref().filter(|_| actual.to_node().is_some())?;
    Some(actual.downtime_ms().clamp(range.min_ms, range.max_ms))
}

/// How much longer (positive) or shorter the outage was than its forecast range. `None` within the
/// tolerance.
fn timing_error_ms(actual: &Availability, group: &GroupForecast) -> Option<i64> {
    let nearest_ms = nearest_forecast_ms(actual, group)?;
    let error_ms = actual.downtime_ms().cast_signed() - nearest_ms.cast_signed();
    (error_ms.unsigned_abs() > tolerance_ms(nearest_ms)).then_some(error_ms)
}

fn describe(actual: &Availability, name: &str, forecast: Option<&GroupForecast>) -> String {
    if let Some(node) = actual.unreachable_on() {
        return format!("{name} was unreachable on {node}.");
    }
    let Some(node) = actual.to_node() else {
        return match actual.after.state {
            RoleStatus::Offline => format!("{name} went offline."),
            RoleStatus::Failed => format!("{name} failed and did not come back by itself."),
            _ => format!("{name} did not come back by itself."),
        };
    };
    if actual.downtime_ms() == 0 {
        return format!("{name} ran on {node} and was not interrupted.");
    }

    let miss = match forecast.and_then(|group| timing_error_ms(actual, group)) {
        Some(error_ms) => {
            let direction = if error_ms > 0 { "longer" } else { "less" };
            format!(" ({} {direction} than in any run)", duration(error_ms.unsigned_abs()))
        }
        None => String::new(),
    };
    let another = if actual.from_node().is_none() { "another " } else { "" };
    format!("{name} was back on {node} after {another}{}{miss}.", duration(actual.downtime_ms()))
}
