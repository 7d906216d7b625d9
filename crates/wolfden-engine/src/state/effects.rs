//! What one entry of the log did besides changing the state: the notices it made and the groups it
//! touched.

use std::sync::Arc;

use clusreg::VecSet;
use wolfden_api::{Guid, Level, Operation, Time};

use super::origin::{Origin, Trigger};
use crate::{Component, Notice, NoticePosition, Subject};

/// The time and index of the entry being applied, and the notices and touched groups collected so
/// far.
#[derive(Clone, Debug)]
pub(super) struct Effects {
    pub(super) at: Time,
    pub(super) index: u64,
    /// What began the work that is being done.
    pub(super) origin: Origin,
    pub(super) notices: Vec<Notice>,
    /// The operations of clients that have been carried out.
    pub(super) operations: Vec<Arc<Operation>>,
    /// Groups that still have to be reconciled.
    pub(super) touched: VecSet<Guid>,
    /// Groups that were touched and have been reconciled since.
    pub(super) settled: VecSet<Guid>,
    /// A resource has stopped, or capacity settings have changed, so waiting groups may be able to
    /// start.
    pub(super) freed_capacity: bool,
    /// A group has begun to start, so groups that wait for its set may be able to follow.
    pub(super) has_started_group: bool,
}

impl Effects {
    pub(super) fn new(index: u64, at: Time) -> Effects {
        Effects {
            at,
            index,
            origin: Origin::default(),
            notices: Vec::new(),
            operations: Vec::new(),
            touched: VecSet::new(),
            settled: VecSet::new(),
            freed_capacity: false,
            has_started_group: false,
        }
    }

    /// What is done from now on begins with this entry.
    pub(super) fn begin(&mut self, trigger: Trigger) {
        self.origin = Origin { index: self.index, trigger };
    }

    pub(super) fn touch(&mut self, group: Guid) {
        self.touched.insert(group);
    }

    /// Adds a notice and returns it, so that the caller can add reasons.
    pub(super) fn log(
        &mut self,
        level: Level,
        component: Component,
        subject: Option<Subject>,
        text: impl Into<String>,
    ) -> &mut Notice {
        self.add(Notice { subject, ..Notice::new(self.at, level, component, text.into()) })
    }

    /// Raises an event of the message table that every node logs.
    pub(super) fn log_event<const ID: u32>(&mut self, parameters: &[&str]) -> &mut Notice {
        self.log_event_on::<ID>(None, parameters)
    }

    /// Raises an event of the message table for the log of one node: see [`Notice::node`].
    pub(super) fn log_event_on<const ID: u32>(
        &mut self,
        node: Option<String>,
        parameters: &[&str],
    ) -> &mut Notice {
        self.add(Notice { node, ..Notice::from_event::<ID>(self.at, parameters) })
    }

    fn add(&mut self, notice: Notice) -> &mut Notice {
        let number = u32::try_from(self.notices.len()).unwrap_or(u32::MAX);
        self.notices.push(Notice {
            position: Some(NoticePosition { index: self.index, number }),
            ..notice
        });
        let last = self.notices.len() - 1;
        &mut self.notices[last]
    }

    /// Adds a notice about a resource.
    pub(super) fn log_resource(
        &mut self,
        level: Level,
        name: &str,
        text: impl Into<String>,
    ) -> &mut Notice {
        self.log(level, Component::Rcm, Some(Subject::Resource(name.to_owned())), text)
    }

    /// Adds a notice about a group.
    pub(super) fn log_group(
        &mut self,
        level: Level,
        name: &str,
        text: impl Into<String>,
    ) -> &mut Notice {
        self.log(level, Component::Rcm, Some(Subject::Group(name.to_owned())), text)
    }

    /// Adds a notice about a node.
    pub(super) fn log_node(
        &mut self,
        level: Level,
        component: Component,
        name: &str,
        text: impl Into<String>,
    ) -> &mut Notice {
        self.log(level, component, Some(Subject::Node(name.to_owned())), text)
    }
}
