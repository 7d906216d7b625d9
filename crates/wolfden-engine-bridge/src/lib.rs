//! Connects an engine to the Windows APIs: translates the reports of Resource Monitors, and answers
//! the queries of the Cluster API.
//!
//! The monitor knows nothing of the engine, nor the engine of the monitor. Whoever connects the
//! two, a node or a test cluster in virtual time, uses these functions. They do no I/O.
#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod cluster_api;
pub mod cluster_queries;
pub mod log_text;
pub mod registry_calls;

use resmon::protocol::FromMonitor;
use wolfden_api::call::MonitorKey;
use wolfden_engine::Event;
use wolfden_engine::state::{Command, NodeCommand};

/// What an engine learns from a monitor.
#[derive(Debug)]
pub enum EngineInput {
    /// Concerns only the engine of the monitor's node.
    Event(Event),
    /// To be submitted at that node. Nobody waits for the reply.
    Command(Command),
}

/// Translates a message of `monitor`; `None` if it does not concern the engine. For
/// [`FromMonitor::Registry`] see [`registry_calls`].
#[must_use]
pub fn engine_input(monitor: MonitorKey, message: &FromMonitor) -> Option<EngineInput> {
    Some(match *message {
        FromMonitor::Status { resource, generation, ref status } => {
            EngineInput::Event(Event::Resource { resource, generation, status: status.clone() })
        }
        FromMonitor::Deadlocked { resource, call, .. } => {
            let culprit = resource.map(|resource| (resource, call.to_string()));
            EngineInput::Event(Event::MonitorHung { monitor, culprit })
        }
        FromMonitor::QuorumResourceLost { resource } => {
            EngineInput::Event(Event::QuorumResourceLost { resource })
        }
        FromMonitor::Locked { resource, reason } => {
            EngineInput::Command(NodeCommand::LockResource { resource, reason }.into())
        }
        FromMonitor::EmbeddedFailure { resource, code } => {
            EngineInput::Command(NodeCommand::EmbeddedFailure { resource, code }.into())
        }
        FromMonitor::StatusDetails { resource, ref details } => EngineInput::Command(
            NodeCommand::SetStatusDetails { resource, details: details.clone() }.into(),
        ),
        FromMonitor::TypeNotification { ref type_name, ref payload } => {
            let type_name = type_name.clone();
            let payload = payload.clone();
            EngineInput::Command(NodeCommand::RaiseTypeNotification { type_name, payload }.into())
        }
        FromMonitor::Hello { .. }
        | FromMonitor::LeasePing { .. }
        | FromMonitor::ControlResponse { .. }
        | FromMonitor::ProbeResponse { .. }
        | FromMonitor::InspectResponse { .. }
        | FromMonitor::Library { .. }
        | FromMonitor::Log { .. }
        | FromMonitor::Slow { .. }
        | FromMonitor::Registry { .. }
        | FromMonitor::Trace(_)
        | FromMonitor::FaultApplied(_)
        | FromMonitor::Finding(_) => return None,
    })
}
