//! What a wait reports instead of awaiting it, because it can be minutes or hours away.

use std::fmt;

use wolfden_api::{Guid, Millis};
use wolfden_engine::state::ResourceState;

use super::Survey;
use crate::admin_command::verbs::{NodeChange, ResourceChange, StartNode};
use crate::admin_command::{AdminCommand, CommandLine};

/// Something that changes only after a long timer, or when an administrator acts. It is displayed
/// as sentences.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Deferred {
    NoQuorum,
    /// A node's service has lost quorum, and is restarted `delay` later.
    ServiceRestart {
        node: String,
        delay: Millis,
    },
    /// A resource stays failed until RetryPeriodOnFailure has passed.
    FailedResource {
        name: String,
        id: Guid,
        group: Guid,
    },
    Quarantine {
        node: String,
    },
    /// A group fails back when its window opens, or when its library releases a lock.
    Failback {
        name: String,
        group: Guid,
    },
    LoadBalancing,
}

impl Survey<'_> {
    /// Everything that is deferred. Without quorum, the state of groups and resources is unknown.
    #[must_use]
    pub fn deferred(&self) -> Vec<Deferred> {
        let mut deferred = Vec::new();
        let Some(state) = self.state else { return deferred };

        if let Some(machines) = &self.machines {
            deferred.extend((!self.has_quorum).then_some(Deferred::NoQuorum));
            for machine in &machines.machines {
                if machine.status().is_some_and(|status| status.awaits_restart) {
                    let delay = state.config.recovery_delay();
                    deferred.push(Deferred::ServiceRestart { node: machine.name.clone(), delay });
                }
            }
        }
        if !self.has_quorum {
            return deferred;
        }

        for resource in state.resources.values().filter(|r| r.state == ResourceState::Failed) {
            deferred.push(Deferred::FailedResource {
                name: resource.config.name.clone(),
                id: resource.id,
                group: resource.group,
            });
        }
        for node in state.nodes.values().filter(|node| node.quarantined_until.is_some()) {
            deferred.push(Deferred::Quarantine { node: node.config.name.clone() });
        }
        for group in state.groups.values() {
            if group.failback_at.is_some_and(|at| at > state.at) {
                let name = group.config.name.clone();
                deferred.push(Deferred::Failback { name, group: group.id });
            }
        }
        deferred.extend(state.capacity.balance_at.map(|_| Deferred::LoadBalancing));
        deferred.sort();
        deferred
    }
}

impl fmt::Display for Deferred {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Deferred::NoQuorum => {
                f.write_str("The cluster has no quorum. For details, run: cluster quorum explain")
            }
            Deferred::ServiceRestart { node, delay } => write!(
                f,
                "The Cluster service on {node} has lost quorum, and restarts after {} seconds. To \
                 restart it now, run: {}",
                delay.0 / 1000,
                start_line(node, false)
            ),
            Deferred::FailedResource { name, .. } => {
                let online = ResourceChange::Online { name: name.clone(), ignore_locked: false };
                let line = CommandLine::from(AdminCommand::Resource(online)).line();
                write!(f, "{name} is still failed. To restart it now, run: {line}")
            }
            Deferred::Quarantine { node } => {
                let line = start_line(node, true);
                write!(f, "{node} is still quarantined. To let it join, run: {line}")
            }
            Deferred::Failback { name, .. } => write!(
                f,
                "{name} will fail back later, when its failback window is open and it is not locked."
            ),
            Deferred::LoadBalancing => f.write_str("Load balancing may move groups later."),
        }
    }
}

/// The command that starts a node.
pub(super) fn start_line(node: &str, clear_quarantine: bool) -> String {
    let start = StartNode {
        name: node.to_owned(),
        force_quorum: false,
        prevent_quorum: false,
        clear_quarantine,
        folder: Default::default(),
    };
    CommandLine::from(AdminCommand::Node(NodeChange::Start(start))).line()
}
