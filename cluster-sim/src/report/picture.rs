//! The scenario data that the dashboard's drawing needs, as JSON.
//!
//! The drawing itself is part of `web-ui` (`src/report`), which reads the same names. Times are ms since the scenario
//! began.

use serde_json::{Value, json};

use super::timeline::{Lane, Look, Shade, Timeline};
use crate::scenario::entry::{Entry, Said};
use crate::scenario::opening::Opening;

/// So long before the beginning the picture starts, ms: one sees how things stood.
const BEFORE: i64 = -400;

/// The story. `before`: how things stood at its
/// beginning.
pub(super) fn json(timeline: &Timeline, before: &Timeline, opening: &Opening) -> String {
    // A group without resources only marks a node.
    let resources = |name: &str| {
        let group = opening.groups.iter().find(|group| group.name == name)?;
        let names: Vec<&str> = group.resources.iter().map(|(resource, _)| resource.as_str()).collect();
        (!names.is_empty()).then_some(names)
    };
    let nodes = timeline.nodes.iter().map(|node| lane(node, first(node, &before.nodes), node_look, |look| look.word));
    let groups = timeline.groups.iter().filter_map(|group| {
        let mut told = lane(group, first(group, &before.groups), group_look, |_| "");
        told["Resources"] = json!(resources(&group.name)?);
        Some(told)
    });
    // No vote is given or taken at the first moment.
    let from = |at_ms: u64| if at_ms == 0 { BEFORE } else { at_ms.cast_signed() };
    let votes = timeline.votes.iter().map(|(at_ms, voters)| json!({ "From": from(*at_ms), "Voters": voters }));
    let witness = |witness| lane(witness, first(witness, before.witness.as_slice()), witness_look, |_| "");
    // What is whole has no lane.
    let whole = Look::plain(Shade::Well, "Whole");
    let is_cut = |cut: &Lane| before.cuts.iter().any(|one| one.name == cut.name);
    let cuts = timeline.cuts.iter().map(|cut| {
        let first = if is_cut(cut) { first(cut, &before.cuts) } else { &whole };
        lane(cut, first, cut_look, |look| &look.detail)
    });
    let told = json!({
        "End": timeline.end_ms,
        "Nodes": nodes.collect::<Vec<_>>(),
        "Votes": votes.collect::<Vec<_>>(),
        "Witness": timeline.witness.as_ref().map(witness),
        "Cuts": cuts.collect::<Vec<_>>(),
        "Groups": groups.collect::<Vec<_>>(),
        "Entries": timeline.entries.iter().map(entry).collect::<Vec<_>>(),
    });
    told.to_string()
}

/// How a lane looked at the beginning. One that came later looked as it does first.
fn first<'a>(lane: &'a Lane, before: &'a [Lane]) -> &'a Look {
    &before.iter().find(|one| one.name == lane.name).unwrap_or(lane).spans[0].look
}

fn lane(lane: &Lane, first: &Look, word: impl Fn(&Look) -> &'static str, text: impl Fn(&Look) -> &str) -> Value {
    let span =
        |from: i64, look: &Look| json!({ "From": from, "Look": word(look), "Text": text(look), "Owner": look.owner });
    let spans = lane.spans.iter().map(|one| span(one.from_ms.cast_signed(), &one.look));
    json!({ "Name": lane.name, "Spans": std::iter::once(span(BEFORE, first)).chain(spans).collect::<Vec<_>>() })
}

fn node_look(look: &Look) -> &'static str {
    match look.shade {
        Shade::Well | Shade::Partly => "up",
        Shade::Busy | Shade::Apart => "alone",
        Shade::Frozen => "frozen",
        Shade::Bad | Shade::Quiet | Shade::Gone | Shade::Plain => "down",
    }
}

fn group_look(look: &Look) -> &'static str {
    match look.shade {
        Shade::Well => "online",
        Shade::Partly => "partly",
        Shade::Busy => "starting",
        Shade::Quiet | Shade::Gone => "off",
        Shade::Bad | Shade::Apart | Shade::Frozen | Shade::Plain => "away",
    }
}

fn witness_look(look: &Look) -> &'static str {
    if look.owner.is_some() { "held" } else { "free" }
}

fn cut_look(look: &Look) -> &'static str {
    if look.shade == Shade::Well { "kept" } else { "lost" }
}

fn entry(entry: &Entry) -> Value {
    let (kind, told) = match &entry.said {
        Said::Act(_) => ("act", None),
        Said::Answer { is_refusal: true, .. } => ("refusal", None),
        Said::Answer { is_refusal: false, .. } => ("answer", None),
        Said::Notice(told) => ("notice", Some(told)),
    };
    let text = told.map_or_else(|| entry.said.text(), |told| told.text.clone());
    json!({
        "At": entry.at_ms,
        "Kind": kind,
        "Component": told.map_or("", |told| &told.component),
        "EventId": told.and_then(|told| told.event),
        "Text": text,
        "Node": told.and_then(|told| told.teller.as_deref()),
        "About": told.and_then(|told| told.about.as_deref()),
        "Step": told.and_then(|told| told.step).map(cluster_engine::ArbitrationStep::word),
        "Why": entry.why,
    })
}
