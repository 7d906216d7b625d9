//! A resource that fails while a scenario sets it up.
//!
//! The cluster would restart the resource and try it on every node, which takes minutes with a real
//! server and leaves nothing to test. A run with real code therefore stops at the first failure,
//! unless the script has asked for it.

use std::fmt;

use wolfden_api::codes::events::RCM_RESOURCE_FAILURE;
use wolfden_api::names::same;
use wolfden_engine::Subject;
use wolfden_view::admin_command::verbs::ResourceChange;

use super::log_entry::NoticeEntry;
use super::script::{Action, AdminCommand, Script, StepKind};
use crate::fault::Fault;

/// How many lines of output a failure quotes.
const QUOTED_LINES: usize = 5;

/// The first failure of a resource before `begin`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetupFailure {
    /// The node on which the resource has failed.
    pub node: String,
    /// The text of event 1069, which names the resource and quotes its error.
    pub event: String,
    /// What the Resource Monitor and its programs have printed, if the runner knows it.
    pub output: Vec<String>,
}

/// The failures that the lines before `begin` can cause.
#[derive(Clone, Debug)]
pub(super) enum InjectedFailures {
    /// Only those of the resources with these names.
    Of(Vec<String>),
    /// A fault of a node, a link or a device can make any resource fail.
    Any,
}

impl InjectedFailures {
    pub(super) fn in_setup_of(script: &Script) -> InjectedFailures {
        let mut resources = Vec::new();
        for step in script.steps.iter().take_while(|step| step.kind != StepKind::Begin) {
            match &step.kind {
                StepKind::Action(Action::Fault(
                    Fault::Fail(resource)
                    | Fault::FailPermanently(resource)
                    | Fault::SetBehaviour { resource, .. }
                    | Fault::EntryPoint { resource, .. },
                )) => resources.push(resource.clone()),
                StepKind::Action(Action::Fault(_)) => return InjectedFailures::Any,
                StepKind::Action(Action::Operation(request)) => {
                    for line in &request.commands {
                        if let AdminCommand::Resource(ResourceChange::Fail(named)) = &line.command {
                            resources.push(named.name.clone());
                        }
                    }
                }
                _others => {}
            }
        }
        InjectedFailures::Of(resources)
    }

    /// The failure that a notice reports, unless it is one of these.
    pub(super) fn unexpected_in(&self, notice: &NoticeEntry) -> Option<SetupFailure> {
        let InjectedFailures::Of(resources) = self else { return None };
        let Some(Subject::Resource(name)) = &notice.subject else { return None };
        let is_injected = resources.iter().any(|resource| same(resource, name));
        if notice.event != Some(RCM_RESOURCE_FAILURE) || is_injected {
            return None;
        }
        let node = notice.node.clone().unwrap_or_default();
        Some(SetupFailure { node, event: notice.text.clone(), output: Vec::new() })
    }
}

impl fmt::Display for SetupFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a resource failed on {} during the setup. {}", self.node, self.event)?;
        for line in &self.output[self.output.len().saturating_sub(QUOTED_LINES)..] {
            write!(f, "\n        output: {line}")?;
        }
        Ok(())
    }
}

impl std::error::Error for SetupFailure {}
