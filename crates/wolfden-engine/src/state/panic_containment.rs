//! Contains a panic in the state machine to the command that caused it.
//!
//! Applying an entry is deterministic, so an uncaught panic would crash every node, and again at
//! each start: the entry is in their journals. Instead the entry is rolled back and applied again
//! with that command refused. Every node hits the same panic, and so refuses the same command.
//!
//! A panic is still a bug. It is reported in [`Applied::panics`], and tests and storms fail on it.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use wolfden_api::codes::win32;
use wolfden_api::{Level, Refusal};

use super::apply::Applied;
use super::command::{Command, CommandOutput, LogBatch};
use super::effects::Effects;
use super::model::cluster_state::ClusterState;
use crate::replica::Voters;
use crate::{Component, Notice};

/// The progress of applying an entry, and which of its proposals are refused without being
/// executed.
#[derive(Default)]
pub(super) struct ApplyAttempt {
    /// Positions in [`LogBatch::proposals`].
    pub(super) refused: BTreeSet<usize>,
    /// The proposal that is being executed.
    pub(super) current: Option<usize>,
}

/// The text of a caught panic; empty if its payload is not text.
struct PanicMessage(String);

impl ClusterState {
    /// Applies an entry, refusing each proposal that panics.
    pub(super) fn apply_entry(
        &mut self,
        index: u64,
        batch: &LogBatch,
        with_updates: bool,
    ) -> Applied {
        assert!(index > self.applied, "entry {index} was applied before (now at {})", self.applied);
        self.applied = index;

        let mut attempt = ApplyAttempt::default();
        let mut panics = Vec::new();
        let applied = loop {
            let result = self.catch_and_roll_back(|state| {
                state.apply_proposals(batch, with_updates, &mut attempt)
            });
            match result {
                Ok(applied) => break applied,
                Err(PanicMessage(message)) => panics.push(message),
            }

            // A panic outside any command would recur, so refuse the whole entry.
            let is_newly_refused =
                attempt.current.take().is_some_and(|position| attempt.refused.insert(position));
            if !is_newly_refused {
                break self.refuse_entry(batch);
            }
        };
        Applied { panics, ..applied }
    }

    /// Applies a change of the voters, and returns its notices and any panic message. After a panic
    /// the change itself still takes effect; only its consequences for the witness are skipped.
    pub(super) fn apply_voters(
        &mut self,
        index: u64,
        voters: &Voters,
    ) -> (Vec<Notice>, Vec<String>) {
        match self.catch_and_roll_back(|state| state.on_voters_changed(index, voters)) {
            Ok(notices) => (notices, Vec::new()),
            Err(PanicMessage(message)) => {
                self.applied = index;
                self.quorum.voters = voters.clone();
                (Vec::new(), vec![message])
            }
        }
    }

    /// Runs a change. If it panics, the state is as before.
    fn catch_and_roll_back<T>(
        &mut self,
        change: impl FnOnce(&mut ClusterState) -> T,
    ) -> Result<T, PanicMessage> {
        let before = self.clone();
        catch_unwind(AssertUnwindSafe(|| change(self))).map_err(|payload| {
            *self = before;
            let text = payload.downcast_ref::<&str>().map(|text| (*text).to_owned());
            PanicMessage(
                text.or_else(|| payload.downcast_ref::<String>().cloned()).unwrap_or_default(),
            )
        })
    }

    /// Refuses every proposal, and does nothing else: not even time passes.
    fn refuse_entry(&mut self, batch: &LogBatch) -> Applied {
        let mut effects = Effects::new(self.applied, self.at);
        let outcomes = batch
            .proposals
            .iter()
            .map(|proposal| (proposal.id, self.apply_once(proposal, true, &mut effects)));
        let outcomes = outcomes.collect();
        Applied {
            outcomes,
            notices: effects.notices.into_iter().map(Into::into).collect(),
            ..Applied::default()
        }
    }
}

/// The outcome of a command that panicked. It is replicated, so it cannot quote the panic, whose
/// text depends on the build.
pub(super) fn refuse_panicked(
    command: &Command,
    effects: &mut Effects,
) -> Result<CommandOutput, Refusal> {
    let text = format!(
        "{} was refused because of a bug in Wolfden, and nothing was changed. The cluster log of \
         every node has the details, at entry {}; please report them.",
        command.name(),
        effects.index
    );
    effects.log(Level::Critical, Component::Cs, None, text.as_str());
    Err(Refusal::new(win32::ERROR_INTERNAL_ERROR, text))
}
