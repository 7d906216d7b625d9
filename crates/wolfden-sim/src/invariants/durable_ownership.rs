//! `owner_durable`: ownership that a node acted on is durable. Nodes act for a group in log order:
//! each acts on a later entry than the previous node did, despite any crashes in between.

use clusreg::VecMap;
use wolfden_api::{Guid, NodeId};
use wolfden_engine::Lineage;

use super::{CheckContext, Violation};
use crate::world::invariant_facts::Fact;

/// Tracks which node last brought a resource of each group online, and at which log index.
#[derive(Debug, Default)]
pub struct DurableOwnership {
    last_online_call: VecMap<(Lineage, Guid), (u64, NodeId)>,
}

impl DurableOwnership {
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        for fact in cx.facts {
            let Fact::Called(call) = fact else { continue };
            if !call.is_online {
                continue;
            }

            let group = call.group;
            let index = call.applied;
            let node = call.node;
            let last = self.last_online_call.entry((call.lineage, group)).or_insert((index, node));
            let (last_index, last_node) = *last;
            if last_node != node && index <= last_index {
                let message = format!(
                    "node {node} acts for group {group} at entry {index}, node {} did so at entry \
                     {} before",
                    last_node, last_index
                );
                return Err(Violation::new("owner_durable", message));
            }
            *last = (index.max(last_index), node);
        }
        Ok(())
    }
}
