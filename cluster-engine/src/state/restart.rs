//! What happens after a resource failed (reference 2.5).
//!
//! The source of a failure does not matter. The resource has already been terminated. Event 1069 is raised; then
//! RestartAction, RestartThreshold and RestartPeriod decide: restart here after RestartDelay, fail the group over, or
//! leave it failed. A resource left failed gets one more attempt after RetryPeriodOnFailure.

use super::command::Answer;
use super::effects::Effects;
use super::limits;
use super::moves::Failover;
use super::named_event;
use super::objects::{ClusterState, MoveKind, NodeState, ResourceState};
use crate::Level;
use crate::call::Cause;
use crate::{Guid, NodeId, Refusal};

/// RestartAction: ClusterResourceDontRestart. 1, RestartNoNotify, lies between: restart, but never fail over.
const DONT_RESTART: u32 = 0;
/// RestartAction: ClusterResourceRestartNotify.
const RESTART_NOTIFY: u32 = 2;
/// EmbeddedFailureAction: None, LogOnly. 2, Recover, is all the rest.
const IGNORE_INSIDE: u32 = 0;
const LOG_INSIDE: u32 = 1;

impl ClusterState {
    /// A resource failed and is terminated. Decides what is next.
    pub(super) fn failed(&mut self, id: Guid, cause: Cause, effects: &mut Effects) {
        let Some(resource) = self.resources.get(&id) else { return };
        let Some(group) = self.groups.get(&resource.group) else { return };
        let (name, group_name) = (resource.config.name.clone(), group.config.name.clone());
        let wanted = self.is_wanted(resource) && self.may_run(group);
        let lacks = self.lacks_network(resource, group.owner);
        let can_start = lacks.is_none() && self.can_start_on_owner(group);
        let (group_id, at) = (group.id, effects.at);
        let type_name = &resource.config.type_name;
        let code = cause.code().map(|code| code.to_string()).unwrap_or_default();
        effects.event::<1069>(&[&name, &group_name, type_name, &cause.to_string(), &code]);
        if let Some((event, text, facts)) = named_event::find(&cause, &name) {
            let notice = effects.resource(Level::Error, &name, text);
            (notice.event, notice.parameters) = (Some(event), facts);
        }

        let Some(resource) = self.resources.get_mut(&id) else { return };
        resource.last_cause = Some(cause);
        resource.failing = None;
        let config = &resource.config;
        let window = config.restart_period;
        resource.failures.push_back(at);
        while resource.failures.front().is_some_and(|first| at.since(*first) >= window && window.0 > 0)
            || resource.failures.len() > limits::REMEMBERED_FAILURES
        {
            resource.failures.pop_front();
        }
        let count = resource.failures.len();
        let count_text = format!("{count} failure(s) within RestartPeriod {} ms", window.0);
        let threshold = usize::try_from(config.restart_threshold).unwrap_or(usize::MAX);
        let (action, delay) = (config.restart_action, config.restart_delay);

        self.enter(id, ResourceState::Failed, effects);
        if !wanted {
            return;
        }
        if action == DONT_RESTART {
            effects.resource(Level::Warning, &name, format!("'{name}' stays failed.")).why =
                vec!["RestartAction is 0: do not restart".to_owned()];
            return;
        }
        if count <= threshold && can_start {
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.restart_at = Some(at + delay);
            }
            self.enter(id, ResourceState::DelayRestartingResource, effects);
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.restart_at = Some(at + delay);
            }
            effects.resource(Level::Warning, &name, format!("'{name}' will be restarted in {} ms.", delay.0)).why =
                vec![count_text, format!("RestartThreshold is {threshold}: restart on this node")];
            return;
        }
        let why_not_here = if can_start {
            format!("RestartThreshold is {threshold}: no more restarts on this node")
        } else {
            lacks.map_or("nothing can be started on this node: it is paused or stopping".to_owned(), |why| {
                format!("this node {why}")
            })
        };
        if action == RESTART_NOTIFY {
            match self.try_failover(
                group_id,
                MoveKind::Failure,
                vec![count_text.clone(), why_not_here.clone()],
                effects,
            ) {
                Failover::Moving => {
                    if self.quorum.witness.as_ref().is_some_and(|witness| witness.resource == id) {
                        effects.event::<1558>(&[&name]);
                    }
                    return;
                }
                Failover::Refused(why) => effects.event::<1254>(&[&group_name]).why = why,
            }
        }
        self.arm_retry(id, effects);
        effects.event::<1205>(&[&group_name]).why = vec![count_text, why_not_here];
    }

    /// The application inside a resource has failed, say that of a virtual machine. The resource itself runs, and
    /// EmbeddedFailureAction says whether that is enough.
    pub(super) fn embedded_failure(
        &mut self,
        id: Guid,
        code: u32,
        proposer: NodeId,
        effects: &mut Effects,
    ) -> Result<Answer, Refusal> {
        let resource = self.resource(id)?;
        let group = self.group(resource.group)?;
        let action = resource.config.embedded_action;
        if group.owner != proposer || resource.state != ResourceState::Online || action == IGNORE_INSIDE {
            return Ok(Answer::Done);
        }
        let (name, group_name) = (resource.config.name.clone(), group.config.name.clone());
        effects.event::<1250>(&[&name, &group_name, &code.to_string()]).why =
            vec![format!("EmbeddedFailureAction is {action}")];
        if action == LOG_INSIDE {
            self.later.failed_inside.insert(id);
        } else {
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.failing = Some(Cause::Reported { code });
            }
            self.issue(id, ResourceState::Terminating, effects);
        }
        Ok(Answer::Done)
    }

    /// RetryPeriodOnFailure: one more attempt later.
    fn arm_retry(&mut self, id: Guid, effects: &mut Effects) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        let Some(period) = resource.config.retry_period else { return };
        resource.retry_at = Some(effects.at + period);
        let text = format!("'{}' will be tried once more in {} ms.", resource.config.name, period.0);
        let name = resource.config.name.clone();
        effects.resource(Level::Information, &name, text).why =
            vec![format!("RetryPeriodOnFailure is {} ms", period.0)];
    }

    /// RetryPeriodOnFailure is over: one attempt. The failures of the past do not count against it, but the next failure
    /// is over the threshold at once, so that one attempt it is.
    pub(super) fn retry_failed(&mut self, id: Guid, effects: &mut Effects) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        resource.retry_at = None;
        if resource.state != ResourceState::Failed {
            return;
        }
        let threshold = usize::try_from(resource.config.restart_threshold).unwrap_or(usize::MAX);
        resource.failures = std::iter::repeat_n(effects.at, threshold.min(limits::REMEMBERED_FAILURES)).collect();
        let name = resource.config.name.clone();
        effects.resource(Level::Warning, &name, format!("Trying '{name}' once more.")).why =
            vec!["RetryPeriodOnFailure is over".to_owned()];
        self.enter(id, ResourceState::Offline, effects);
    }

    /// Somebody acted, or the resource is in a new place: the past is forgotten.
    pub(super) fn forget_failures(&mut self, id: Guid, effects: &mut Effects) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        resource.failures.clear();
        resource.retry_at = None;
        if matches!(resource.state, ResourceState::Failed | ResourceState::DelayRestartingResource) {
            self.enter(id, ResourceState::Offline, effects);
        }
    }

    /// The resource's process is gone with its node or its lease, through no fault of its own: at rest, not counted.
    pub(super) fn lost(&mut self, id: Guid, effects: &mut Effects) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        resource.failing = None;
        resource.locked = None;
        // A late report of a call before this moment must not be believed.
        resource.generation += 1;
        let was_at_rest = matches!(resource.state, ResourceState::Offline | ResourceState::Failed);
        if !was_at_rest {
            self.enter(id, ResourceState::Offline, effects);
        }
    }

    /// Is the owner of the group up?
    pub(super) fn owner_is_up(&self, group: Guid) -> bool {
        let owner = self.groups.get(&group).and_then(|g| self.nodes.get(&g.owner));
        owner.is_some_and(|n| n.state == NodeState::Up)
    }
}
