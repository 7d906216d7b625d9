//! What one entry of the log did besides changing the state: the notices it made and the groups it touched.

use clusreg::VecSet;

use crate::Guid;
use crate::Time;
use crate::{Component, Level, LogPlace, Notice, Subject};

/// Collects notices in order while an entry is applied.
#[derive(Clone, Debug)]
pub(super) struct Effects {
    pub(super) at: Time,
    pub(super) index: u64,
    pub(super) notices: Vec<Notice>,
    /// Groups in which something may have to happen now.
    pub(super) touched: VecSet<Guid>,
    /// Groups that were touched, and looked at since.
    pub(super) settled: VecSet<Guid>,
    /// Something has ended, or room is counted otherwise: groups may have waited for that.
    pub(super) made_room: bool,
}

impl Effects {
    pub(super) fn new(index: u64, at: Time) -> Effects {
        Effects { at, index, notices: Vec::new(), touched: VecSet::new(), settled: VecSet::new(), made_room: false }
    }

    pub(super) fn touch(&mut self, group: Guid) {
        self.touched.insert(group);
    }

    /// Adds a notice; returns it so that considerations can be added.
    pub(super) fn tell(
        &mut self,
        level: Level,
        component: Component,
        subject: Option<Subject>,
        text: impl Into<String>,
    ) -> &mut Notice {
        self.add(Notice { subject, ..Notice::new(self.at, level, component, text.into()) })
    }

    /// Raises an event of the message table.
    pub(super) fn event<const ID: u32>(&mut self, parameters: &[&str]) -> &mut Notice {
        self.add(Notice::of_event::<ID>(self.at, parameters))
    }

    fn add(&mut self, notice: Notice) -> &mut Notice {
        let number = u32::try_from(self.notices.len()).unwrap_or(u32::MAX);
        self.notices.push(Notice { place: Some(LogPlace { index: self.index, number }), ..notice });
        let last = self.notices.len() - 1;
        &mut self.notices[last]
    }

    /// A state changed in a resource.
    pub(super) fn resource(&mut self, level: Level, name: &str, text: impl Into<String>) -> &mut Notice {
        self.tell(level, Component::Rcm, Some(Subject::Resource(name.to_owned())), text)
    }

    /// About a group.
    pub(super) fn group(&mut self, level: Level, name: &str, text: impl Into<String>) -> &mut Notice {
        self.tell(level, Component::Rcm, Some(Subject::Group(name.to_owned())), text)
    }

    /// About a node.
    pub(super) fn node(
        &mut self,
        level: Level,
        component: Component,
        name: &str,
        text: impl Into<String>,
    ) -> &mut Notice {
        self.tell(level, component, Some(Subject::Node(name.to_owned())), text)
    }
}
