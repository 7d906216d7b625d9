//! The invariants, one per file, each stated in a sentence. Checked after every step of a storm.

pub mod acknowledged_is_kept;
pub mod changes_notified;
pub mod dependency_order;
pub mod fenced_has_stopped;
pub mod heals;
pub mod majority_keeps;
pub mod no_panic;
pub mod one_host;
pub mod one_quorum;
pub mod one_reply;
pub mod only_forward;
pub mod owner_durable;
pub mod pending_bounded;
pub mod possible_owner;
pub mod quorum_first;
pub mod refusal_changes_nothing;
pub mod same_state;
pub mod threshold_kept;

use crate::machine::Machine;
use crate::world::facts::Fact;
use crate::world::{Seen, World};

/// An invariant violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    pub invariant: &'static str,
    /// What was seen.
    pub what: String,
}

impl Broken {
    fn new(invariant: &'static str, what: impl Into<String>) -> Broken {
        Broken { invariant, what: what.into() }
    }
}

/// A check's input: the world, and what is new since the last check.
#[derive(Clone, Copy)]
pub struct Look<'a> {
    /// As it is now.
    pub world: &'a World,
    /// New facts.
    pub facts: &'a [Fact],
    /// What was newly seen.
    pub seen: &'a [Seen],
    /// The machine of the step, when nothing but one step has happened.
    only: Option<&'a Machine>,
}

impl<'a> Look<'a> {
    /// The machines whose engine or store may have changed.
    fn machines(self) -> impl Iterator<Item = &'a Machine> {
        self.only.into_iter().chain(self.world.machines.values().take_while(move |_| self.only.is_none()))
    }
}

/// All invariant checkers, with their state.
#[derive(Debug, Default)]
pub struct Invariants {
    pub one_host: one_host::OneHost,
    pub same_state: same_state::SameState,
    pub acknowledged: acknowledged_is_kept::Acknowledged,
    pub refusals: refusal_changes_nothing::RefusalChangesNothing,
    pub one_reply: one_reply::OneReply,
    pub one_quorum: one_quorum::OneQuorum,
    pub only_forward: only_forward::OnlyForward,
    pub owner_durable: owner_durable::OwnerDurable,
    pub pending_bounded: pending_bounded::PendingBounded,
    pub threshold_kept: threshold_kept::ThresholdKept,
    pub majority_keeps: majority_keeps::MajorityKeeps,
    looked: usize,
    looked_facts: usize,
    steps: u64,
}

impl Invariants {
    /// A client asked for the value `name` to be written, with this ticket.
    pub fn wrote(&mut self, ticket: u64, name: String) {
        self.refusals.asked(ticket, name.clone());
        self.acknowledged.asked(ticket, name);
    }

    /// Checks the world after a step.
    ///
    /// # Errors
    /// The first violated invariant.
    pub fn check(&mut self, world: &World) -> Result<(), Broken> {
        let seen = &world.seen[self.looked.saturating_sub(world.taken).min(world.seen.len())..];
        let facts = &world.facts[self.looked_facts.saturating_sub(world.facts_taken).min(world.facts.len())..];
        let is_quiet = self.steps == world.steps && seen.is_empty() && facts.is_empty();
        let is_one_step = self.steps + 1 == world.steps && !seen.iter().any(|seen| matches!(seen, Seen::Act(_)));
        self.looked = world.taken + world.seen.len();
        self.looked_facts = world.facts_taken + world.facts.len();
        self.steps = world.steps;
        if is_quiet {
            return Ok(());
        }
        let look = Look { world, facts, seen, only: world.machines.get(&world.stepped).filter(|_| is_one_step) };
        no_panic::check(look)?;
        self.one_host.check(look)?;
        fenced_has_stopped::check(look)?;
        self.same_state.check(look)?;
        changes_notified::check(look)?;
        quorum_first::check(look)?;
        self.one_quorum.check(look)?;
        dependency_order::check(look)?;
        possible_owner::check(look)?;
        self.owner_durable.check(look)?;
        self.one_reply.check(look)?;
        self.acknowledged.check_replies(look)?;
        self.refusals.check_replies(look);
        self.pending_bounded.check(look)?;
        self.threshold_kept.check(look)?;
        if world.one_by_one {
            self.majority_keeps.check(look)?;
        }
        self.only_forward.check(look)
    }

    /// Checks the world once everything has settled.
    ///
    /// # Errors
    /// The first violated invariant.
    pub fn check_settled(&mut self, world: &World) -> Result<(), Broken> {
        self.same_state.check_settled(world)?;
        self.one_reply.check_settled(world)?;
        self.refusals.check(world)?;
        self.acknowledged.check(world)
    }
}
