//! `one_quorum`: never two quorate sides, unless quorum was forced. Within one lineage no log index
//! is committed with two different entries, and no two nodes lead in the same term.
//!
//! A *lineage* is one branch of the replicated log. Forcing quorum starts a new lineage.

use clusreg::VecMap;
use wolfden_engine::Lineage;
use wolfden_engine::replica::VoterId;

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

/// A committed entry's term, and its digest if any store has the payload.
type CommittedEntry = Option<(u64, Option<u64>)>;

/// Remembers every committed entry and every leader.
#[derive(Debug, Default)]
pub struct SingleQuorum {
    committed: VecMap<Lineage, Vec<CommittedEntry>>,
    leaders: VecMap<(Lineage, u64), VoterId>,
}

impl SingleQuorum {
    /// Compares each new commit with the first one seen at its index, and each new leader with the
    /// first one seen in its term. An entry without a digest is compared by its term alone.
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        for fact in cx.facts {
            match *fact {
                Fact::Committed { node, lineage, index, term, digest } => {
                    let log = self.committed.entry(lineage).or_default();
                    let position = usize::try_from(index).unwrap_or(usize::MAX);
                    if log.len() <= position {
                        log.resize(position + 1, None);
                    }

                    let (first_term, first_digest) = log[position].get_or_insert((term, digest));
                    if first_digest.is_none() {
                        *first_digest = digest;
                    }
                    if *first_term != term || (digest.is_some() && *first_digest != digest) {
                        let message = format!(
                            "entry {index} is committed on node {node} with term {term} and was \
                             committed with term {}{}",
                            first_term,
                            if *first_term == term { " and other contents" } else { "" }
                        );
                        return Err(Violation::new("one_quorum", message));
                    }
                }
                Fact::BecameLeader { voter, lineage, term } => {
                    let leader = *self.leaders.entry((lineage, term)).or_insert(voter);
                    if leader != voter {
                        let message =
                            format!("{voter} leads in term {term}, in which {leader} led");
                        return Err(Violation::new("one_quorum", message));
                    }
                }
                Fact::Requested { .. }
                | Fact::Called(_)
                | Fact::FenceDelayPassed { .. }
                | Fact::Forced { .. }
                | Fact::TookWitness { .. }
                | Fact::Applied { .. }
                | Fact::Updated { .. }
                | Fact::Panicked { .. } => {}
            }
        }
        Ok(())
    }
}
