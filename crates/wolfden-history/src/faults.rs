//! The faults that are in force: a sentence for each, and the commands that undo it.

use serde::{Deserialize, Serialize};
use wolfden_api::shell;

use super::claims::Claim;
use super::cuts::Cuts;
use super::fold::HistoryState;
use super::nodes::NodeTrack;
use super::output::{History, NodeStatus, Text};
use super::text::{SystemNames, text};

/// The faults that are in force from a time until the next span.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct FaultSpan {
    pub from: u64,
    /// Oldest first.
    pub in_force: Vec<FaultInForce>,
}

/// Something that was done to a cluster, and has not been undone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct FaultInForce {
    pub kind: FaultCategory,
    /// A sentence, such as `n1 is cut off from n2 and n3.`
    pub text: String,
    /// A few words for a button, such as `Restore the links`.
    pub undo_label: String,
    /// The commands that undo this fault and no other, each as the arguments of `cluster`.
    pub undo: Vec<Vec<String>>,
}

/// What a [`FaultInForce`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum FaultCategory {
    Down,
    Frozen,
    Paused,
    /// A site has no power.
    Power,
    /// A link, a cable or a path to the storage is cut.
    Cut,
    /// A link between sites is slow, or loses packets.
    Delay,
    /// A fault is injected into the entry points of a resource.
    Injected,
}

impl FaultInForce {
    pub(crate) fn new(
        kind: FaultCategory,
        clause: Text,
        undo_label: String,
        undo: Vec<Vec<String>>,
    ) -> FaultInForce {
        let text = text!("{}.", clause).capitalized().to_string();
        FaultInForce { kind, text, undo_label, undo }
    }

    /// The fault of a node that is down, frozen or paused; `None` for any other status.
    #[must_use]
    pub fn of_node(name: &str, status: NodeStatus) -> Option<FaultInForce> {
        let (kind, label, verb) = match status {
            NodeStatus::Down => (FaultCategory::Down, "Start", "lab start"),
            NodeStatus::Frozen => (FaultCategory::Frozen, "Thaw", "lab thaw"),
            NodeStatus::Paused => (FaultCategory::Paused, "Resume", "node resume"),
            _ => return None,
        };
        let claim = Claim::Nodes { status, nodes: vec![name.to_owned()] };
        Some(FaultInForce::of_claim(kind, &claim, format!("{label} {name}"), words(verb, [name])))
    }

    fn of_claim(
        kind: FaultCategory,
        claim: &Claim,
        undo_label: String,
        undo: Vec<String>,
    ) -> FaultInForce {
        let text = claim.describe(&SystemNames::new()).capitalized().to_string();
        FaultInForce { kind, text, undo_label, undo: vec![undo] }
    }

    /// Its undo as a line for a shell.
    #[must_use]
    pub fn undo_line(&self) -> String {
        let lines = self.undo.iter().map(|words| format!("cluster {}", shell::join(words)));
        lines.collect::<Vec<_>>().join(" && ")
    }
}

/// The words of `verb`, followed by arguments that may contain spaces.
pub(crate) fn words(
    verb: &str,
    arguments: impl IntoIterator<Item = impl AsRef<str>>,
) -> Vec<String> {
    let arguments = arguments.into_iter().map(|argument| argument.as_ref().to_owned());
    verb.split(' ').map(str::to_owned).chain(arguments).collect()
}

impl History {
    /// The faults that are in force at its end, oldest first.
    #[must_use]
    pub fn faults_in_force(&self) -> &[FaultInForce] {
        self.faults.last().map_or(&[], |span| &span.in_force)
    }
}

impl HistoryState {
    /// Begins a new span if the faults have changed. Only injected ones depend on the roles.
    pub(crate) fn update_faults(&mut self, have_nodes_changed: bool) {
        let mut known = self.faults.last().into_iter().flatten();
        let had_injected = known.any(|fault| fault.kind == FaultCategory::Injected);
        if have_nodes_changed || had_injected || self.resources_with_faults().next().is_some() {
            let faults = self.current_faults();
            self.faults.set(self.now, faults);
        }
    }

    fn current_faults(&self) -> Vec<FaultInForce> {
        let no_cuts = Cuts::default();
        let cuts = self.cuts.last().unwrap_or(&no_cuts);
        let mut faults: Vec<(u64, FaultInForce)> = Vec::new();

        for (name, node) in &self.nodes {
            let lacks_power = node.site().is_some_and(|site| cuts.sites.contains(site));
            // Only a lab or the simulator can start or thaw a node.
            let can_undo = node.process.is_some() || node.is_up();
            let fault = node.status().and_then(|status| FaultInForce::of_node(name, status));
            let since = node.spans.changed_at().unwrap_or(0);
            faults.extend(fault.filter(|_| can_undo && !lacks_power).map(|fault| (since, fault)));
        }

        let witness = self.membership().and_then(|all| all.witness.as_ref()?.name.as_deref());
        for (part, fault) in cuts.parts(witness) {
            faults.push((self.cut_since(&part), fault));
        }

        for (since, resource) in self.resources_with_faults() {
            let verb = if resource.starts_with('-') {
                "resource fault --clear --"
            } else {
                "resource fault --clear"
            };
            let (label, undo) = (format!("Clear faults in {resource}"), words(verb, [resource]));
            let claim = Claim::Injected { resources: vec![resource.clone()] };
            faults.push((
                since,
                FaultInForce::of_claim(FaultCategory::Injected, &claim, label, undo),
            ));
        }

        faults.sort_by_key(|(since, _)| *since);
        faults.into_iter().map(|(_, fault)| fault).collect()
    }

    /// When the latest of these cuts was made; 0 if that was before the history began.
    fn cut_since(&self, part: &Cuts) -> u64 {
        let has_link = |sites: &&[String; 2]| {
            part.slow_links
                .iter()
                .any(|link| sites.contains(&link.from) && sites.contains(&link.to))
        };
        let changes = self.link_changes.iter().filter(|(sites, _)| has_link(sites));
        let cuts =
            self.incidents.active_cuts.iter().filter(|cut| cut.cuts.without(part) != cut.cuts);
        cuts.map(|cut| cut.since).chain(changes.map(|(_, at)| *at)).max().unwrap_or(0)
    }

    /// Whether the faults that were injected on a node still exist. They end with its service.
    pub(crate) fn keeps_injected_faults(&self, node: &str) -> bool {
        !self.nodes.get(node).is_some_and(NodeTrack::is_ended)
    }
}
