//! The arbitrations of a cluster, live or simulated, as sequence diagrams made from its notices.
//!
//! A notice is a message in which the cluster reports an event or a decision. A challenge is a
//! node's attempt to reserve the quorum device, which the current owner defends.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wolfden_api::reservation::logged;
use wolfden_engine::ArbitrationStep;
use wolfden_sim::arbitration::sequence::{Event, EventKind, LaneState, Sequence};
use wolfden_view::states::ProcessState;
use wolfden_view::{ChangeValue, ChangeView, SubjectKind, SubjectView};

/// Older arbitrations are left out.
const MAX_ARBITRATIONS: usize = 20;
/// Calls of Arbitrate that follow a win within this time belong to the same arbitration.
const AFTER_WIN_MS: u64 = 1_000;
/// Calls that follow a failure within this time also belong to it, up to [`MAX_ATTEMPTS`].
const AFTER_FAILURE_MS: u64 = 12_000;
const MAX_ATTEMPTS: usize = 8;
/// The longest time that detecting a node failure can take. An older fault is not shown as the
/// beginning of an arbitration.
const MAX_LEAD_MS: u64 = 480_000;
/// Events after an arbitration are shown for this long, or for the arbitration's own duration if
/// that is longer.
const MIN_AFTERMATH_MS: u64 = 3_000;
const MIN_MARGIN_MS: u64 = 20;

/// The fields of a REST API notice that the diagrams need.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct TimedNotice {
    /// Its `Time`, in ms since 1970.
    at: u64,
    node: Option<String>,
    subject: Option<SubjectView>,
    text: String,
    why: Vec<String>,
    step: Option<ArbitrationStep>,
    #[serde(default)]
    is_defence: bool,
    change: Option<ChangeView>,
}

/// One contest for the device.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Arbitration {
    /// When Arbitrate was first called.
    began: u64,
    title: String,
    text: String,
    sequence: Sequence,
}

/// Indices of the calls of Arbitrate and their results that belong together. Never empty.
type Episode = Vec<usize>;

/// The arbitrations up to `now`, oldest first.
pub(super) fn find(notices: &[TimedNotice], mut events: Vec<Event>, now: u64) -> Vec<Arbitration> {
    let mut notices: Vec<&TimedNotice> = notices.iter().collect();
    notices.sort_by_key(|notice| notice.at);

    let mut arbitrations = Vec::new();
    let mut start = 0;
    for end in device_changes(&notices).into_iter().chain([notices.len()]) {
        let ended = notices.get(end).map(|notice| notice.at);
        let is_earlier = |event: &mut Event| ended.is_none_or(|ended| event.at_ms < ended);
        let mut own: Vec<Event> = events.extract_if(.., is_earlier).collect();
        own.extend(from_notices(&notices[start..end]));
        arbitrations.extend(find_for_device(own, ended.unwrap_or(now)));
        start = end;
    }
    arbitrations.split_off(arbitrations.len().saturating_sub(MAX_ARBITRATIONS))
}

/// The indices of the notices with which the cluster turns to another device, or to none. A step
/// shows that too, because the notice of a new quorum model may no longer be known.
fn device_changes(notices: &[&TimedNotice]) -> Vec<usize> {
    let mut changes = Vec::new();
    let mut device = None;
    for (index, notice) in notices.iter().enumerate() {
        let resource = notice.subject.as_ref().filter(|s| s.kind == SubjectKind::Resource);
        let is_model = matches!(notice.change, Some(ChangeView::Model { .. }));
        if (is_model || (notice.step.is_some() && resource.is_some())) && resource != device {
            changes.extend((is_model || device.is_some()).then_some(index));
            device = resource;
        }
    }
    changes
}

/// The arbitrations for one device, which was in use until `now`.
fn find_for_device(mut events: Vec<Event>, now: u64) -> Vec<Arbitration> {
    events.sort_by_key(|event| event.at_ms);
    let events = mark_unknown(mark_challenges_during_online(events));
    let episodes = episodes(&events);

    let mut arbitrations = Vec::new();
    for (index, episode) in
        episodes.iter().enumerate().skip(episodes.len().saturating_sub(MAX_ARBITRATIONS))
    {
        // These four are indices into `events`.
        let first = episode[0];
        let last = episode[episode.len() - 1];
        let after_previous = episodes[..index]
            .last()
            .and_then(|previous| previous.last())
            .map_or(0, |last| last + 1);
        let next = episodes.get(index + 1).map_or(events.len(), |next| next[0]);

        // The diagram runs from the arbitration's cause to the last notable event shortly after the
        // arbitration, or to the present if Arbitrate has not returned yet.
        let began = events[first].at_ms;
        let ended = events[last].at_ms;
        let from = cause_time(&events, after_previous, first).unwrap_or(began);
        let aftermath = events[last..next].iter().filter(|event| {
            matches!(event.kind, EventKind::Note | EventKind::Lost | EventKind::Violation)
                && event.at_ms - ended <= (ended - from).max(MIN_AFTERMATH_MS)
        });
        let is_in_progress = events[last].kind == EventKind::Arbitrate && next == events.len();
        let latest = aftermath.map(|event| event.at_ms).max().unwrap_or(ended);
        let to = if is_in_progress { now.clamp(latest, latest + MAX_LEAD_MS) } else { latest };

        // The margin must not extend into the future, or into the next arbitration.
        let margin = ((to - from) / 8).max(MIN_MARGIN_MS);
        let before_next =
            events.get(next).map_or(u64::MAX, |next| next.at_ms.saturating_sub(1).max(to));
        let end = (to + margin).min(now.max(to)).min(before_next);
        // `false` means that the device may have had an owner before the first event.
        let sequence = Sequence::new(&events, from.saturating_sub(margin)..=end, false);

        let winner =
            episode.iter().map(|index| &events[*index]).rfind(|event| event.kind == EventKind::Won);
        let (title, text) = summarize(&sequence, winner);
        arbitrations.push(Arbitration { began, title, text, sequence });
    }
    arbitrations
}

/// Converts notices, which are in chronological order, to diagram events. A notice without a `step` is read as
/// a state change, and the step `Said` as a line of the quorum resource's log.
fn from_notices(notices: &[&TimedNotice]) -> Vec<Event> {
    let mut events = Vec::new();
    // The winner whose `Hosted` is still to come.
    let mut winner: Option<&str> = None;
    // The owners whose latest call of Arbitrate is a defence. They own the device throughout it.
    let mut defenders = BTreeSet::new();

    for notice in notices {
        let subject = notice
            .subject
            .as_ref()
            .filter(|subject| subject.kind == SubjectKind::Node)
            .map(|node| node.name.as_str());
        let Some(step) = notice.step else {
            events.extend(from_change(notice, subject));
            continue;
        };

        let Some(node) = notice.node.as_deref().or(subject) else { continue };
        let event = |kind: EventKind, text: &str| Event::new(notice.at, node, kind, text);
        let (kind, text) = match step {
            ArbitrationStep::Needed => {
                (EventKind::Note, "lacks only the witness's vote for a majority")
            }
            ArbitrationStep::Challenge if notice.is_defence => {
                defenders.insert(node);
                (EventKind::Note, "calls Arbitrate to defend the device")
            }
            ArbitrationStep::Challenge => {
                defenders.remove(node);
                (EventKind::Arbitrate, "calls Arbitrate")
            }
            ArbitrationStep::Won if defenders.contains(node) => {
                (EventKind::Note, "keeps it: Arbitrate returns 0")
            }
            ArbitrationStep::Won => (EventKind::Won, "wins: Arbitrate returns 0"),
            ArbitrationStep::Lost => (EventKind::Failed, "does not win"),
            ArbitrationStep::TakenOver => {
                events.push(event(EventKind::Write, "raises the epoch"));
                (EventKind::Note, "takes over the witness's store, which fences its previous host")
            }
            ArbitrationStep::Refused => (EventKind::Released, "cannot use the witness's store"),
            ArbitrationStep::Hosted => (EventKind::Note, "hosts the witness from now on"),
            ArbitrationStep::Ended => (EventKind::Lost, "no longer hosts the witness"),
            ArbitrationStep::Said => {
                events.push(from_log_line(notice, node));
                continue;
            }
        };

        // A node's local `Won` notice is lost when its service exits, but `Hosted` is replicated.
        // So `Hosted` without a preceding win still proves that the node owns the device.
        if step == ArbitrationStep::Hosted && winner.take() != Some(node) {
            events.push(event(EventKind::Owns, ""));
        } else if kind == EventKind::Won {
            winner = Some(node);
        }

        let mut details = notice.why.clone();
        if matches!(kind, EventKind::Failed | EventKind::Released | EventKind::Lost) {
            details.insert(0, notice.text.clone());
        }
        // A `Challenge` notice repeats the reasons of the preceding `Needed` notice.
        details.retain(|detail| {
            events.last().is_none_or(|last: &Event| !last.details.contains(detail))
        });
        events.push(Event { details, ..event(kind, text) });
    }
    events
}

fn from_change(notice: &TimedNotice, node: Option<&str>) -> Option<Event> {
    let (kind, text) = match notice.change.as_ref()? {
        ChangeView::Invariant { .. } => {
            return Some(Event::new(notice.at, "", EventKind::Violation, &notice.text));
        }
        ChangeView::Process { to, .. } => match to {
            ProcessState::Stopped => (EventKind::Stopped, "ends"),
            ProcessState::Frozen => (EventKind::Paused(None), "is frozen"),
            ProcessState::Running => (EventKind::Started, "runs again"),
        },
        ChangeView::Member { from: Some(ChangeValue::Leaving), .. } => {
            (EventKind::Stopped, "leaves the cluster")
        }
        ChangeView::Member { to: ChangeValue::Down, .. } => {
            (EventKind::Note, "is removed from the membership")
        }
        _ => return None,
    };
    Some(Event { details: notice.why.clone(), ..Event::new(notice.at, node?, kind, text) })
}

/// A line of the quorum resource's log. The built-in types log their reads and writes.
fn from_log_line(notice: &TimedNotice, node: &str) -> Event {
    let access = |kind, text: &str| Event::new(notice.at, node, kind, text);
    let write = |text, content| Event { content: Some(content), ..access(EventKind::Write, text) };
    let takeover = |text| Event { is_takeover: true, ..write(text, format!("reserved by {node}")) };
    let accesses = [
        (logged::FOUND_HOLDER, access(EventKind::Read, "finds an existing reservation")),
        (logged::TOOK_FREE, takeover("takes the free reservation")),
        (logged::REPLACED_OWN, takeover("replaces its old reservation")),
        (logged::PREEMPTED, takeover("breaks the undefended reservation")),
        (logged::DEFENDED, access(EventKind::Write, "defends for the first time")),
        (logged::RELEASED, write("releases the reservation", String::new())),
    ];

    match accesses.into_iter().find(|(words, _)| notice.text.contains(words)) {
        Some((_, event)) => event,
        None => Event::new(notice.at, node, EventKind::Log, &notice.text),
    }
}

/// Shows a reservation that was taken during Online as an arbitration. The node's later call of
/// Arbitrate only confirms that reservation, so it becomes a note.
fn mark_challenges_during_online(events: Vec<Event>) -> Vec<Event> {
    let mut marked: Vec<Event> = Vec::new();
    let mut arbitrating = BTreeSet::new();
    // The node that has won during Online, until Arbitrate has confirmed that.
    let mut unconfirmed: Option<String> = None;
    for mut event in events {
        let node = event.node.clone();
        let at_ms = event.at_ms;
        let is_unconfirmed = unconfirmed.as_ref() == Some(&node);

        let mut outcome = None;
        match event.kind {
            EventKind::Arbitrate if is_unconfirmed => event.kind = EventKind::Note,
            EventKind::Won if is_unconfirmed => {
                event.kind = EventKind::Note;
                unconfirmed = None;
            }
            EventKind::Arbitrate => _ = arbitrating.insert(node),
            EventKind::Won
            | EventKind::Failed
            | EventKind::Lost
            | EventKind::Released
            | EventKind::Stopped => {
                arbitrating.remove(&node);
                if is_unconfirmed {
                    unconfirmed = None;
                }
            }
            EventKind::Write if event.is_takeover && !arbitrating.contains(&node) => {
                let (index, began) = first_poll(&marked, &node, at_ms);
                let text = "challenges while it brings the quorum resource online";
                marked.insert(index, Event::new(began, &node, EventKind::Arbitrate, text));
                outcome = Some(Event::new(at_ms, &node, EventKind::Won, "has the reservation"));
                unconfirmed = Some(node);
            }
            _others => {}
        }

        marked.push(event);
        marked.extend(outcome);
    }
    marked
}

/// The index and the time of the first read of a challenge that succeeds at `at_ms`, after these
/// events.
fn first_poll(events: &[Event], node: &str, at_ms: u64) -> (usize, u64) {
    let is_node_activity = |event: &Event| {
        event.node == node
            && !matches!(event.kind, EventKind::Log | EventKind::Note)
            && !event.kind.is_heartbeat()
    };

    let mut first_index = events.len();
    let mut first_ms = at_ms;
    for (index, event) in
        events.iter().enumerate().rev().filter(|(_, event)| is_node_activity(event))
    {
        if event.kind != EventKind::Read || first_ms - event.at_ms > AFTER_FAILURE_MS {
            break;
        }
        first_index = index;
        first_ms = event.at_ms;
    }
    (first_index, first_ms)
}

/// If an owner is replaced without reporting that it lost the device, marks its state as unknown
/// after its last activity.
fn mark_unknown(events: Vec<Event>) -> Vec<Event> {
    let is_claim = |event: &Event| matches!(event.kind, EventKind::Won | EventKind::Owns);
    let mut unknown_after: Vec<usize> = Vec::new();
    for (index, claim) in events.iter().enumerate().filter(|(_, event)| is_claim(event)) {
        let owner_events =
            || events.iter().enumerate().skip(index).filter(|(_, event)| event.node == claim.node);
        let next = owner_events().skip(1).find(|(_, event)| {
            matches!(
                event.kind,
                EventKind::Lost | EventKind::Released | EventKind::Stopped | EventKind::Arbitrate
            ) || is_claim(event)
        });
        let has_reported_end =
            next.is_some_and(|(_, event)| event.kind != EventKind::Arbitrate && !is_claim(event));
        if has_reported_end {
            continue;
        }

        let end = next.map_or(events.len(), |(end, _)| end);
        let is_replaced =
            events[index..end].iter().any(|other| is_claim(other) && other.node != claim.node);
        if is_replaced || next.is_some_and(|(_, event)| event.kind == EventKind::Arbitrate) {
            let signs_of_life = owner_events().filter(|(position, event)| {
                *position < end && event.kind != EventKind::Note && !event.kind.is_heartbeat()
            });
            unknown_after.extend(signs_of_life.map(|(position, _)| position).max());
        }
    }

    let mut marked = Vec::new();
    for (index, event) in events.into_iter().enumerate() {
        let unknown = Event::new(event.at_ms, &event.node, EventKind::Unknown, "");
        marked.push(event);
        if unknown_after.contains(&index) {
            marked.push(unknown);
        }
    }
    marked
}

/// Groups the calls of Arbitrate and their results into one episode per contest for the device.
fn episodes(events: &[Event]) -> Vec<Episode> {
    let mut episodes: Vec<Episode> = Vec::new();
    for (index, event) in events.iter().enumerate() {
        let is_call = event.kind == EventKind::Arbitrate;
        if !is_call && !matches!(event.kind, EventKind::Won | EventKind::Failed) {
            continue;
        }

        let continues = |episode: &Episode| {
            let members = || episode.iter().map(|member| &events[*member]);
            let since = |earlier: &Event| event.at_ms - earlier.at_ms;
            members().filter(|member| member.kind == EventKind::Arbitrate).count() < MAX_ATTEMPTS
                && members().next_back().is_some_and(|last| since(last) <= AFTER_FAILURE_MS)
                && members()
                    .all(|member| member.kind != EventKind::Won || since(member) <= AFTER_WIN_MS)
        };

        match episodes.last_mut() {
            Some(episode) if !is_call || continues(episode) => episode.push(index),
            _ if is_call => episodes.push(vec![index]),
            _ => {}
        }
    }
    episodes
}

/// When the cause of the Arbitrate call at `call_index` occurred. This is the previous owner's
/// first fault or its last heartbeat, whichever is earlier. Events before `start_index` belong to
/// an earlier arbitration.
fn cause_time(events: &[Event], start_index: usize, call_index: usize) -> Option<u64> {
    let owner = events[..call_index]
        .iter()
        .rfind(|event| matches!(event.kind, EventKind::Won | EventKind::Owns))?;
    let before_call = &events[start_index..call_index];
    let owner_events = before_call.iter().rev().filter(|event| event.node == owner.node);
    let recent =
        owner_events.take_while(|event| events[call_index].at_ms - event.at_ms <= MAX_LEAD_MS);

    let is_fault = |kind| {
        matches!(
            kind,
            EventKind::Stopped | EventKind::Paused(_) | EventKind::Lost | EventKind::Released
        )
    };
    let last_heartbeat = before_call.iter().rfind(|event| event.kind == EventKind::Heartbeat);
    recent.filter(|event| is_fault(event.kind)).chain(last_heartbeat).map(|event| event.at_ms).min()
}

/// The title, and a sentence on the time without an owner or with two.
fn summarize(sequence: &Sequence, winner: Option<&Event>) -> (String, String) {
    let nodes_ending_in = |state: LaneState| {
        let lanes = sequence.lanes.iter();
        let ongoing = lanes.filter(|lane| {
            lane.spans.iter().any(|span| span.state == state && span.to == sequence.to)
        });
        ongoing.map(|lane| lane.node.as_str()).collect::<Vec<_>>().join(" and ")
    };
    let waiting = nodes_ending_in(LaneState::Waiting);
    let owner = nodes_ending_in(LaneState::Owner);
    let title = if let Some(won) = winner {
        format!("{} won the quorum device", won.node)
    } else if !waiting.is_empty() {
        format!("Arbitrate has not returned on {waiting}")
    } else if !owner.is_empty() {
        format!("{owner} kept the quorum device")
    } else {
        "No challenger won the quorum device".to_owned()
    };

    let seconds = |ms: u64| format!("{:.2} s", ms as f64 / 1_000.0);
    let overlap_ms: u64 =
        sequence.owners.iter().filter(|s| s.nodes.len() > 1).map(|s| s.to - s.from).sum();
    let gaps: Vec<_> = sequence.owners.iter().filter(|span| span.nodes.is_empty()).collect();
    let gap_ms: u64 = gaps.iter().map(|span| span.to - span.from).sum();

    let text = if overlap_ms > 0 {
        format!(
            "For {} two nodes believed that they owned the device. Only the later owner's epoch \
             counts.",
            seconds(overlap_ms)
        )
    } else if gaps.iter().any(|span| span.is_uncertain) {
        "It is not known whether another node owned the device earlier, or until when.".to_owned()
    } else if gaps.is_empty() {
        "The device had one owner throughout.".to_owned()
    } else if gaps.iter().any(|span| span.from == sequence.from || span.to == sequence.to) {
        format!("The device had no owner for at least {}.", seconds(gap_ms))
    } else {
        format!("The device had no owner for {} and never had two owners.", seconds(gap_ms))
    };
    (title, text)
}
