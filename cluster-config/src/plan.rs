//! Plans the orders that make a cluster match a document.
//!
//! 1. Everything in the document is applied. What it omits is kept, except in exact mode, where it is removed.
//! 2. New objects are created by one import (`Command::Import`), which places groups and starts what should run.
//!    Existing objects are changed by ordinary orders.
//! 3. Each order is tried on a copy first. A refusal is reported as a problem, with the engine's message.
//! 4. If the cluster already matches, the plan is empty. Some steps must wait for others to settle (a resource must be
//!    offline before it is deleted) and are left to a later plan.

mod compare;
mod create;
mod lists;
mod owners;
mod remove;

use std::fmt;

use clusreg::VecSet;
use cluster_api::names::same;
use cluster_api::rpc::Kind;
use cluster_engine::Guid;
use cluster_engine::quorum::Witness;
use cluster_engine::state::{ClusterState, Command, Object, ResourceState, kind_word};
use serde::Serialize;

use crate::check::Problem;
use crate::document::{Document, Quorum};
use crate::trial::Trial;

/// The changes that make a cluster match a document, and what prevents them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// How the cluster differs from the document, as people read it.
    pub differences: Vec<Difference>,
    /// To be applied atomically: all or none.
    pub commands: Vec<Command>,
    /// Parts of the document that name nodes this cluster lacks. The rest can be applied without them.
    pub left: Vec<Problem>,
    /// What cannot be done. The plan should not be applied until these are fixed.
    pub problems: Vec<Problem>,
    /// What has to wait until the commands have taken effect. A later plan does it.
    pub later: Vec<String>,
    /// The quorum to set last. Only a resource's library knows whether it can be the witness, so this is not among the
    /// commands: the caller sets it through the API, which asks the library.
    pub quorum: Option<Quorum>,
}

/// One object that is not as the document says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    pub step: Step,
    /// Which one: `group 'Web'`.
    pub what: String,
    /// The individual differences.
    pub details: Vec<String>,
}

/// What is done about a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Step {
    Create,
    Change,
    Delete,
}

impl Step {
    /// The sign that precedes it in a diff.
    #[must_use]
    pub fn sign(self) -> char {
        match self {
            Step::Create => '+',
            Step::Change => '~',
            Step::Delete => '-',
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.step.sign(), self.what)?;
        match self.details.as_slice() {
            [] => Ok(()),
            [one] => write!(f, ": {one}"),
            all => all.iter().try_for_each(|detail| write!(f, "\n    {detail}")),
        }
    }
}

impl Plan {
    /// Is the cluster as the document says?
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.differences.is_empty() && self.problems.is_empty()
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.differences.iter().try_for_each(|difference| writeln!(f, "{difference}"))?;
        self.later.iter().try_for_each(|later| writeln!(f, "later: {later}"))?;
        self.left.iter().try_for_each(|left| writeln!(f, "left out: {left}"))?;
        self.problems.iter().try_for_each(|problem| writeln!(f, "cannot be: {problem}"))
    }
}

/// How a cluster differs from a document; nothing when it is as the document says.
#[must_use]
pub fn difference(state: &ClusterState, document: &Document, exact: bool) -> Vec<Difference> {
    plan(state, document, exact).differences
}

/// Plans the changes that make a cluster match a document. Changes nothing.
#[must_use]
pub fn plan(state: &ClusterState, document: &Document, exact: bool) -> Plan {
    let mut problems = document.problems();
    if exact && document.groups.is_empty() {
        let why = "it has no groups; an export always has some, so the file may be truncated".to_owned();
        problems.push(Problem { what: "the document".to_owned(), why });
    }
    if !problems.is_empty() {
        return Plan { problems, ..Plan::default() };
    }
    let trial = Trial::new(state.clone());
    let mut planner = Planner { trial, document, exact, plan: Plan::default(), replaced: VecSet::new() };
    planner.find_replaced();
    planner.remove_sets();
    planner.create_sets();
    planner.create();
    if !planner.plan.problems.is_empty() {
        // What follows would complain of the objects that could not be made.
        return planner.plan;
    }
    planner.regroup();
    planner.change_dependencies();
    planner.choose_quorum();
    // Before anything is started by the changes that follow: what is on its way online cannot be deleted.
    planner.remove();
    planner.change_cluster();
    planner.change_objects();
    planner.change_sets();
    planner.possible_owners();
    planner.change_resources();
    let Planner { trial, mut plan, .. } = planner;
    plan.commands = trial.commands;
    plan.differences.sort_by_key(|difference| (place(&difference.what), cluster_api::names::fold(&difference.what)));
    // Together they could be refused although each of them was accepted.
    if !plan.commands.is_empty() && plan.problems.is_empty() {
        let together = Command::Together { commands: plan.commands.clone() };
        if let Err(refusal) = Trial::new(state.clone()).apply(together) {
            plan.problems.push(Problem { what: "the configuration as a whole".to_owned(), why: refusal.message });
        }
    }
    plan
}

/// A plan in the making.
struct Planner<'a> {
    trial: Trial,
    document: &'a Document,
    exact: bool,
    plan: Plan,
    /// Resources that have another type than the document says. An exact document has them deleted, and made anew later.
    replaced: VecSet<Guid>,
}

impl Planner<'_> {
    /// Tries an order; a refusal is a problem of this object.
    fn order(&mut self, what: &str, command: Command) -> bool {
        match self.trial.order(command) {
            Ok(_) => true,
            Err(refusal) => {
                self.plan.problems.push(Problem { what: what.to_owned(), why: refusal.message });
                false
            }
        }
    }

    /// One object is told once, whatever differs about it.
    fn tell(&mut self, step: Step, what: &str, details: Vec<String>) {
        let known = self.plan.differences.iter_mut().find(|known| known.what == what);
        if let Some(known) = known.filter(|_| step == Step::Change) {
            known.details.extend(details);
            return;
        }
        self.plan.differences.push(Difference { step, what: what.to_owned(), details });
    }

    fn leave(&mut self, what: &str, why: impl Into<String>) {
        self.plan.left.push(Problem { what: what.to_owned(), why: why.into() });
    }

    fn find_replaced(&mut self) {
        for (_, resource) in self.document.resources().filter(|_| self.exact) {
            let known = self.trial.state.find_resource(&resource.name);
            if let Some(known) = known.filter(|known| !same(&known.config.type_name, &resource.type_name)) {
                self.plan
                    .later
                    .push(format!("resource '{}' is created again as a '{}'", resource.name, resource.type_name));
                self.replaced.insert(known.id);
            }
        }
    }

    /// The quorum is chosen when its witness is online.
    fn choose_quorum(&mut self) {
        let Some(wanted) = &self.document.quorum else { return };
        let state = &self.trial.state;
        let present = state.chosen_quorum_resource().map(|resource| resource.config.name.clone());
        let is_same = match (&present, &wanted.witness) {
            (Some(one), Some(other)) => same(one, other),
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        };
        if is_same && same(state.quorum.model.name(), &wanted.model) {
            return;
        }
        let shown = |model: &str, witness: &Option<String>| match witness {
            Some(witness) => format!("{model} with '{witness}'"),
            None => model.to_owned(),
        };
        let change =
            format!("{} -> {}", shown(state.quorum.model.name(), &present), shown(&wanted.model, &wanted.witness));
        let Some(name) = &wanted.witness else {
            let none = Command::SetQuorum { resource: None, kind: Witness::Disk, size: 0, path: String::new() };
            if self.order("quorum", none) {
                self.tell(Step::Change, "quorum", vec![change]);
            }
            return;
        };
        let Some(is_online) = state.find_resource(name).map(|resource| resource.state == ResourceState::Online) else {
            let why = format!("there is no resource '{name}' that could be the witness");
            self.plan.problems.push(Problem { what: "quorum".to_owned(), why });
            return;
        };
        if !is_online {
            self.plan.later.push(format!("quorum is chosen when '{name}' is online"));
        }
        self.plan.quorum = Some(wanted.clone());
        self.tell(Step::Change, "quorum", vec![change]);
    }
}

/// Objects are told in the order of a document: what is larger first.
fn place(what: &str) -> usize {
    const KINDS: [&str; 9] = [
        "the cluster",
        "quorum",
        "node ",
        "network ",
        "resource type ",
        "group set ",
        "affinity rule ",
        "group ",
        "resource ",
    ];
    KINDS.iter().position(|kind| what.starts_with(kind)).unwrap_or(KINDS.len())
}

/// `group 'Web'`.
fn called(kind: Kind, name: &str) -> String {
    match kind {
        Kind::Cluster => "the cluster".to_owned(),
        kind => format!("{} '{name}'", kind_word(kind).0),
    }
}

/// The object that a document means by a name.
fn find(state: &ClusterState, kind: Kind, name: &str) -> Option<Object> {
    // Without the sentence that a refusal has, which names all others.
    let all = || state.objects(kind);
    match kind {
        Kind::Group => state.find_group(name).map(|group| Object::Group(group.id)),
        Kind::Resource => state.find_resource(name).map(|resource| Object::Resource(resource.id)),
        Kind::Cluster
        | Kind::Node
        | Kind::ResourceType
        | Kind::Network
        | Kind::NetInterface
        | Kind::GroupSet
        | Kind::AffinityRule => {
            let all = all();
            cluster_api::names::find(all.iter(), name, |(_, known)| known).map(|(object, _)| object.clone())
        }
    }
}

fn shown(names: Vec<String>) -> String {
    if names.is_empty() { "nobody".to_owned() } else { names.join(", ") }
}
