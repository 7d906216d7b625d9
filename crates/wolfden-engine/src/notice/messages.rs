//! The message table: level, component, subject and sentence of each event that the engine raises.
//!
//! A rule raises an event with its id and its insertion parameters. The text is formatted when it
//! is read. `{name}` is a parameter as `wolfden_api::codes::events` names it; `{detail}` is one
//! more, which the real event lacks.

use wolfden_api::Level::{self, Critical, Error, Information, Warning};
use wolfden_api::codes::events;

use crate::Component::{self, Cs, Node, Quorum, Rcm, Rgp, Rhs};
use crate::Subject;

pub(crate) struct Message {
    pub(crate) id: u32,
    pub(crate) level: Level,
    pub(crate) component: Component,
    subject_source: SubjectSource,
    template: &'static str,
}

/// The kind of the subject, and the parameter that names it.
type SubjectSource = Option<(fn(String) -> Subject, &'static str)>;

const NODE: SubjectSource = Some((Subject::Node, "node"));
const PEER: SubjectSource = Some((Subject::Node, "peer"));
const ROLE: SubjectSource = Some((Subject::Group, "role"));
const PREEMPTED: SubjectSource = Some((Subject::Group, "preempted role"));
const RESOURCE: SubjectSource = Some((Subject::Resource, "resource"));
const AT_NODE: SubjectSource = Some((Subject::Node, "detail"));
const WITNESS: SubjectSource = Some((Subject::Resource, "detail"));

#[rustfmt::skip]
const TABLE: &[Message] = &[
    row(events::NM_NODE_EVICTED, Warning, Node, NODE, "Node '{node}' was evicted."),
    row(events::RES_DISK_RESERVATION_LOST, Error, Quorum, RESOURCE, "Ownership of quorum resource '{resource}' was lost."),
    row(events::RCM_RESOURCE_FAILURE, Error, Rcm, RESOURCE, "Cluster resource '{resource}' of type \
        '{type}' in clustered role '{role}' failed: {error text or code}."),
    row(events::RCM_RESOURCE_ONLINE_BLOCKED_BY_LOCKED_MODE, Warning, Rcm, RESOURCE, "Resource '{resource}' is locked by its library; the request is refused."),
    row(events::CS_EVENT_INCONSISTENCY_HALT, Critical, Node, None, "The store of this node was \
        rolled back to an earlier state: {error}. This node stops, and joins again to copy the \
        database from the others."),
    row(events::NM_EVENT_NODE_NOT_MEMBER, Error, Node, NODE, "This node is no longer a member of its cluster: {detail}."),
    row(events::TM_EVENT_CLUSTER_NETINTERFACE_UP, Information, Rgp, NODE, "Interface '{interface}' of node '{node}' on network '{network}' is up."),
    row(events::TM_EVENT_CLUSTER_NETINTERFACE_UNREACHABLE, Warning, Rgp, NODE, "Interface \
        '{interface}' of node '{node}' on network '{network}' is unreachable from at least one \
        other node."),
    row(events::TM_EVENT_CLUSTER_NETINTERFACE_FAILED, Error, Node, NODE, "Cluster network interface '{interface}' of node '{node}' on network '{network}' failed."),
    row(events::TM_EVENT_CLUSTER_NETWORK_UP, Information, Rgp, None, "Network '{network}' is up."),
    row(events::TM_EVENT_CLUSTER_NETWORK_PARTITIONED, Error, Rgp, None, "Network '{network}' is partitioned: {detail}."),
    row(events::TM_EVENT_CLUSTER_NETWORK_DOWN, Error, Rgp, None, "Network '{network}' is down: no two nodes can communicate on it."),
    row(events::EVENT_NODE_DOWN, Critical, Rgp, NODE, "Cluster node '{node}' was removed from the active failover cluster membership."),
    row(events::RCM_DRAIN_MOVE_FAILED, Error, Rcm, ROLE, "Moving role '{role}' away for the drain failed: {error}."),
    row(events::RCM_EVENT_RESMON_DIED, Critical, Rhs, None, "A Resource Monitor ended and will be started again: {detail}."),
    row(events::RCM_EVENT_EXITED_QUEUING, Warning, Rcm, ROLE, "Group '{role}' stays where it is: '{detail}' can no longer take it."),
    row(events::MM_EVENT_ARBITRATION_FAILED, Critical, Quorum, None, "Quorum was lost: no contact with a majority of the cluster. {detail}."),
    row(events::RCM_EVENT_GROUP_FAILED_ONLINE_OFFLINE, Error, Rcm, ROLE, "Clustered role '{role}' could not be brought completely online."),
    row(events::RES_IPADDR_INVALID_NETWORK, Error, Rcm, RESOURCE, "Address '{resource}' cannot be \
        brought online: no cluster network matches Network '{network}' or Address '{address}'."),
    row(events::RES_IPADDR_INVALID_NETWORK_ROLE, Error, Rcm, RESOURCE, "Address '{resource}' \
        cannot be brought online: network '{network}' does not allow client access."),
    row(events::RCM_DEADLOCK_OR_CRASH_DETECTED, Error, Rcm, RESOURCE, "Resource '{resource}' has {detail} in {control code}, which ends its Resource Monitor."),
    row(events::RCM_RESOURCE_EMBEDDED_FAILURE, Error, Rcm, RESOURCE, "The application inside '{resource}' in clustered role '{role}' has failed, code {detail}."),
    row(events::RCM_GROUP_PREEMPTED, Warning, Rcm, PREEMPTED, "Clustered role '{preempted role}' \
        is taken offline in favour of '{higher role}', whose priority is higher."),
    row(events::RCM_GROUP_TERMINAL_FAILURE, Error, Rcm, ROLE, "Clustered role '{role}' is left failed on its present node: no further failover."),
    row(events::SERVICE_NO_NETWORK_CONNECTIVITY, Critical, Node, None, "This node has no network connectivity, and cannot join until it is restored."),
    row(events::SERVICE_NETWORK_CONNECTIVITY_LOST, Critical, Node, None, "This node has lost all network connectivity."),
    row(events::SERVICE_WITNESS_ATTACH_FAILED, Error, Quorum, None, "The witness's store cannot be opened: {detail}."),
    row(events::SERVICE_WITNESS_FAILOVER_ATTEMPT, Warning, Rcm, WITNESS, "There is a problem with the witness '{detail}'; another node will host it."),
    row(events::SERVICE_NONSTORAGE_WITNESS_BETTER_TAG, Critical, Quorum, None, "This node lacks \
        the latest configuration: the witness has a newer one, in which it makes no majority \
        here."),
    // The same sentence as for a disk, which has no event.
    row(events::RES_FSW_ARBITRATEFAILURE, Warning, Quorum, None, "{detail}"),
    row(events::SERVICE_NETFT_ROUTE_INITIAL_FAILURE, Critical, Node, NODE, "Node '{node}' failed to join the cluster: {detail}."),
    row(events::SERVICE_FORM_WITNESS_FAILED, Error, Quorum, None, "This node cannot use the witness to form a cluster: {detail}."),
    row(events::CLUSSVC_TCP_RECONNECT_CONNECTION_REESTABLISHED, Information, Node, PEER, "Node \
        '{node}' lost communication with '{peer}' for {detail} ms; communication has been \
        restored."),
    row(events::SERVICE_TCP_CONNECTION_FAILURE, Error, Node, NODE, "Node '{node}' failed to join \
        the cluster, because it cannot connect to these nodes: {nodes}."),
    row(events::SERVICE_NO_CONNECTIVITY, Error, Node, NODE, "Node '{node}' failed to join the \
        cluster, because it cannot communicate with any other node."),
    row(events::EVENT_NODE_QUARANTINED, Critical, Node, NODE, "Node '{node}' is in quarantine \
        {until}: it left the membership {count} times within an hour."),
    row(events::CLUSTER_NODE_ENTERED_ISOLATED_STATE, Warning, Rgp, NODE, "Cluster node '{node}' has entered the isolated state."),
    row(events::EVENT_JOINING_NODE_QUARANTINED, Warning, Node, NODE, "Node '{node}' is in \
        quarantine and may not join (cluster node start {quoted node} --clear-quarantine)."),
    row(events::EVENT_LOCAL_NODE_QUARANTINED, Error, Node, None, "This node is in quarantine {until}, and will not join until then."),
    row(events::EVENT_NODE_DRAIN_FAILED, Error, Rcm, NODE, "The drain of node '{node}' failed; roles remaining: {detail}."),
    row(events::CLUSTER_NODE_EXITED_ISOLATED_STATE, Information, Rgp, NODE, "Cluster node '{node}' has left the isolated state."),
    row(events::CLUSTER_GROUPS_UNMONITORED_ON_NODE, Warning, Rcm, NODE, "Groups on node '{node}' are unmonitored: {VM list}."),
    row(events::CLUSTER_GROUP_MOVED_NO_LONGER_UNMONITORED, Information, Rcm, NODE, "Node '{node}' is back, and these groups are monitored again: {VM(s)}."),
    row(events::OPERATION_EXCEEDED_TIMEOUT, Error, Cs, None, "The Cluster service was unresponsive for {seconds} s. It {detail}."),
    row(events::TWO_PARTITIONS_HAVE_QUORUM, Critical, Quorum, None, "Quorum was forced elsewhere: {detail}. It stops its resources and asks to rejoin."),
    row(events::NM_EVENT_CLUSTER_FAILED_TO_FORM, Error, Quorum, None, "The cluster cannot be \
        formed: none of the available nodes has the latest database. Votes required: {votes \
        required}; available: {votes available}; voters: {nodes with votes}."),
    row(events::DCM_VOLUME_AUTO_PAUSE_AFTER_FAILURE, Warning, Rcm, AT_NODE, "Cluster Shared Volume \
        '{volume}' ('{name}') is paused on node '{detail}' because of '{reason}'."),
    row(events::DCM_VOLUME_NO_DIRECT_IO_DUE_TO_FAILURE, Information, Rcm, AT_NODE, "Node \
        '{detail}' cannot reach Cluster Shared Volume '{volume}' ('{name}') directly, and uses \
        redirected access."),
    row(events::DCM_VOLUME_NO_ACCESS, Error, Rcm, AT_NODE, "Node '{detail}' has lost Cluster \
        Shared Volume '{volume}' ('{name}') because of error '{error}'."),
];

const fn row(
    id: u32,
    level: Level,
    component: Component,
    subject_source: SubjectSource,
    template: &'static str,
) -> Message {
    Message { id, level, component, subject_source, template }
}

/// The names of an event's parameters, in order.
pub(crate) fn parameter_names(id: u32) -> impl Iterator<Item = &'static str> {
    events::find(id)
        .into_iter()
        .flat_map(|event| event.parameters.iter().copied().chain(["detail"]))
}

impl Message {
    pub(crate) const fn find(id: u32) -> Option<&'static Message> {
        let mut rest = TABLE;
        while let [message, tail @ ..] = rest {
            if message.id == id {
                return Some(message);
            }
            rest = tail;
        }
        None
    }

    pub(crate) fn subject(&self, parameters: &[String]) -> Option<Subject> {
        let (kind, name) = self.subject_source?;
        self.value(name, parameters).cloned().map(kind)
    }

    /// Fills in the template, where `{quoted NAME}` is for a shell. `None` if a parameter is missing.
    pub(crate) fn format(&self, parameters: &[String]) -> Option<String> {
        let mut sentence = String::new();
        for (index, part) in self.template.split(['{', '}']).enumerate() {
            let is_literal = index % 2 == 0;
            match part.strip_prefix("quoted ") {
                _ if is_literal => sentence += part,
                Some(name) => sentence += &wolfden_api::shell::quote(self.value(name, parameters)?),
                None => sentence += self.value(part, parameters)?,
            }
        }
        Some(sentence)
    }

    fn value<'a>(&self, name: &str, parameters: &'a [String]) -> Option<&'a String> {
        parameters.get(parameter_names(self.id).position(|candidate| candidate == name)?)
    }
}

#[cfg(test)]
mod tests {
    use wolfden_api::Time;

    use super::*;
    use crate::Notice;

    #[test]
    fn every_event_and_parameter_is_in_the_reference() {
        for message in TABLE {
            let parameters: Vec<String> = parameter_names(message.id).map(str::to_owned).collect();
            assert!(
                !parameters.is_empty() && message.format(&parameters).is_some(),
                "{}: {parameters:?}",
                message.id
            );
            assert_eq!(
                message.subject(&parameters).is_some(),
                message.subject_source.is_some(),
                "{}",
                message.id
            );
        }
    }

    #[test]
    fn event_text_is_formatted_lazily() {
        let mut notice = Notice::from_event::<{ events::RCM_DRAIN_MOVE_FAILED }>(
            Time(0),
            &["{error}", "no room"],
        );
        assert_eq!(
            (notice.message.as_str(), &notice.subject),
            ("", &Some(Subject::Group("{error}".into())))
        );
        assert_eq!(notice.text(), "Moving role '{error}' away for the drain failed: no room.");
        notice.event = Some(9999);
        assert_eq!(
            notice.text(),
            "Event 9999, which this version cannot describe: {error}; no room"
        );
    }
}
