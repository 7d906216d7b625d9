//! `only_forward`: these never decrease: a node's applied index and cluster time (corrections
//! aside) within one incarnation; a store's term, commit index and confirmed promises within its
//! lifetime; a resource's generation; and the ownership epoch of a device that was not wiped.
//!
//! An *incarnation* is one run of a node's Cluster service. A *lineage* is one branch of the
//! replicated state; forcing quorum starts a new lineage.

use clusreg::{SharedMap, VecMap};
use wolfden_api::{Guid, NodeId, Time};
use wolfden_engine::Lineage;
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::Resource;
use wolfden_engine::state::limits::MAX_CLOCK_SKEW;

use super::{CheckContext, Violation};
use crate::machine::Machine;

/// Remembers high-water marks.
#[derive(Debug, Default)]
pub struct Monotonicity {
    nodes: VecMap<NodeId, IncarnationMarks>,
    /// Each store's term, commit index and snapshot index. The key is the voter, the lineage, and
    /// the number of times that the store was restored from a backup.
    stores: VecMap<(VoterId, Lineage, u64), [u64; 3]>,
    /// Each device's wipe count and ownership epoch.
    epochs: VecMap<Guid, (u64, u64)>,
}

/// The high-water marks of one incarnation of a service.
#[derive(Debug, Default)]
struct IncarnationMarks {
    /// The key of its store in [`Monotonicity::stores`].
    store: Option<(VoterId, Lineage, u64)>,
    incarnation: u64,
    applied: u64,
    at: Time,
    resources: SharedMap<Guid, Resource>,
}

impl Monotonicity {
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        for machine in cx.changed_machines() {
            self.check_store(machine)?;
            self.check_node(machine)?;
        }

        for (id, device) in cx.world.devices() {
            // No folder's epoch may fall, so neither may their sum.
            let epochs = device.folders.iter().filter_map(|(_, folder)| folder.epoch);
            let epoch = epochs.map(|epoch| epoch.number).sum();
            let (old_wipe_count, old_epoch) =
                self.epochs.insert(*id, (device.wipe_count, epoch)).unwrap_or_default();
            if (device.wipe_count, epoch) < (old_wipe_count, old_epoch) {
                return Err(regression(
                    "the ownership epoch of the quorum device",
                    &old_epoch,
                    &epoch,
                ));
            }
        }
        Ok(())
    }

    fn check_store(&mut self, machine: &Machine) -> Result<(), Violation> {
        if machine.rejoining.is_some() {
            // The node's store was discarded; its next store belongs to another voter.
            return Ok(());
        }

        let hard = machine.stored.hard_state;
        let current = [hard.term, hard.commit, machine.stored.snapshot.index];
        let before = self
            .stores
            .entry((machine.voter, machine.lineage, machine.restore_count))
            .or_insert(current);

        let names =
            ["the term of the store", "the commit index of the store", "the snapshot of the store"];
        for (name, (current, before)) in names.iter().zip(current.iter().zip(before.iter())) {
            if current < before {
                return Err(regression(&format!("{name} of node {}", machine.id), before, current));
            }
        }

        *before = current;
        Ok(())
    }

    /// Compares a running service with its high-water marks, and updates the marks. A new
    /// incarnation starts with fresh marks, but its term must not be lower than the last term that
    /// its disk confirmed as durable.
    fn check_node(&mut self, machine: &Machine) -> Result<(), Violation> {
        let Some(engine) = &machine.engine else { return Ok(()) };
        let id = machine.id;
        let marks = self.nodes.entry(id).or_default();
        let store = Some((machine.voter, machine.lineage, machine.restore_count));
        if marks.store == store && machine.incarnation < marks.incarnation {
            return Err(regression(
                &format!("the incarnation of node {id}"),
                &marks.incarnation,
                &machine.incarnation,
            ));
        }

        if marks.incarnation != machine.incarnation {
            *marks = IncarnationMarks {
                store,
                incarnation: machine.incarnation,
                ..IncarnationMarks::default()
            };
            let (confirmed_term, _) = machine.confirmed;
            if engine.term() < confirmed_term {
                return Err(regression(
                    &format!("the term promised by node {id}"),
                    &confirmed_term,
                    &engine.term(),
                ));
            }
        }

        let state = engine.state();
        if !engine.has_state() || state.applied == marks.applied {
            return Ok(());
        }
        if state.applied < marks.applied {
            return Err(regression(
                &format!("the applied index of node {id}"),
                &marks.applied,
                &state.applied,
            ));
        }
        marks.applied = state.applied;

        // A larger step back is a correction of a wrong clock.
        if state.at < marks.at && marks.at.since(state.at) <= MAX_CLOCK_SKEW {
            return Err(regression(
                &format!("cluster time on node {id}"),
                &marks.at.0,
                &state.at.0,
            ));
        }
        marks.at = state.at;

        for pair in marks.resources.diff(&state.resources) {
            if let (Some(before), Some(resource)) = pair
                && resource.generation < before.generation
            {
                let subject = format!("the generation of '{}' on node {id}", resource.config.name);
                return Err(regression(&subject, &before.generation, &resource.generation));
            }
        }
        marks.resources = state.resources.clone();
        Ok(())
    }
}

fn regression(subject: &str, before: &u64, current: &u64) -> Violation {
    Violation::new("only_forward", format!("{subject} went back from {before} to {current}"))
}
