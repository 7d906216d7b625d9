//! Groups that wait for groups, and for sets of groups (reference 03.6).
//!
//! A group does not start until its providers are available: a group must be online, a group set started. A set is
//! started `StartupDelay` seconds after `StartupCount` of its groups (by default all) have begun to start or, with
//! `StartupSetting` 2, are online. If `ReadySetting`, `ReadyCount` or `ReadyDelay` is set, the set must also be ready,
//! defined likewise. Groups inherit their set's dependencies, and groups of other sets depend on a set with `IsGlobal`.
//!
//! Only the start is delayed: a running group keeps running if its providers stop. After GroupDependencyTimeout it
//! starts regardless. Application readiness and heartbeats are not known here, so settings 3 and 4 count as Online.
//!
//! Dependencies and sets are stored in the registry as clusapi writes them: `ProviderGroups` in the key of a group or a
//! set, and `Groups` in that of a set, lists of ids below `GroupSets`.

use super::effects::Effects;
use super::objects::{ClusterState, Group, ResourceState};
use super::property::{self, Kind};
use crate::Guid;
use crate::{Millis, Time};

/// The key of all sets.
pub(super) const SETS: &str = "GroupSets";
/// Value with the ids of what a group or a set depends on.
pub(super) const PROVIDERS: &str = "ProviderGroups";
/// StartupSetting and ReadySetting Delay: to have begun is enough.
const DELAY: u32 = 1;
/// StartupCount and ReadyCount: all of them.
const ALL: u32 = u32::MAX;
/// StatusInformation of a set.
const GROUPS_PENDING: u32 = 1;
const GROUPS_ONLINE: u32 = 2;

/// When a set is there: which values say it.
struct Terms {
    setting: &'static str,
    count: &'static str,
    delay: &'static str,
}

const STARTUP: Terms = Terms { setting: "StartupSetting", count: "StartupCount", delay: "StartupDelay" };
const READY: Terms = Terms { setting: "ReadySetting", count: "ReadyCount", delay: "ReadyDelay" };

/// When something that a group depends on is there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum There {
    /// Since this time, or from this time on.
    At(Time),
    /// Not yet, and nobody knows when.
    No,
}

impl ClusterState {
    /// True while a group may not be started because of what it depends on.
    pub(super) fn waits_for_groups(&self, group: &Group, now: Time) -> bool {
        let limit = self.config.group_dependency_timeout;
        let waits_long = |since: Time| now.since(since) >= limit;
        if self.waiting_since(group.id).map_or(limit.0 == 0, waits_long) {
            return false;
        }
        match self.providers_there(group) {
            None => false,
            Some(There::At(at)) => at > now,
            Some(There::No) => true,
        }
    }

    /// Since when something of a group waits.
    fn waiting_since(&self, group: Guid) -> Option<Time> {
        let waits = |r: &&super::Resource| r.state == ResourceState::WaitingToComeOnline;
        self.resources_of(group).filter(waits).map(|r| r.since).min()
    }

    /// A group begins to start: those that wait for a set count from here.
    pub(super) fn note_beginning(&mut self, resource: Guid, now: Time) {
        let Some(group) = self.resources.get(&resource).map(|r| r.group) else { return };
        let runs = self.resources_of(group).any(|r| r.state.is_active());
        if !runs && self.hive.has_key(SETS) {
            self.later.began.insert(group, now);
        }
    }

    /// When the delay of a set is over that a group waits for, or its patience.
    pub(super) fn group_order_deadlines(&self) -> impl Iterator<Item = Time> + '_ {
        let waiting = self.may_wait().filter(|group| self.has_waiting(group.id));
        waiting.filter_map(|group| {
            let there = self.providers_there(group)?;
            let patience = self.waiting_since(group.id)? + self.config.group_dependency_timeout;
            let at = if let There::At(at) = there { at.min(patience) } else { patience };
            Some(at).filter(|at| *at > self.at)
        })
    }

    /// Groups that depend on something may go on when time passes, or when this group changes.
    pub(super) fn touch_dependents(&self, changed: Option<Guid>, effects: &mut Effects) {
        for group in self.may_wait() {
            if Some(group.id) != changed && self.has_waiting(group.id) {
                effects.touch(group.id);
            }
        }
    }

    /// What a group waits for, by name; empty when it waits for nothing.
    pub(super) fn awaited(&self, group: &Group) -> Vec<String> {
        let is_awaited = |id: &Guid| !matches!(self.provider_there(*id), There::At(at) if at <= self.at);
        let name = |id: Guid| match self.groups.get(&id) {
            Some(group) => format!("group '{}'", group.config.name),
            None => format!("group set '{}'", self.hive.sz(&set_key(id), "Name").unwrap_or_default()),
        };
        self.providers_of(group).into_iter().filter(is_awaited).map(name).collect()
    }

    /// The groups that can have providers. Most clusters have none.
    fn may_wait(&self) -> impl Iterator<Item = &Group> {
        let has_sets = self.hive.has_key(SETS);
        let direct = self.dependents.iter().take_while(move |_| !has_sets).filter_map(|id| self.groups.get(id));
        self.groups.values().take_while(move |_| has_sets).chain(direct)
    }

    fn has_waiting(&self, group: Guid) -> bool {
        self.resources_of(group).any(|r| r.state == ResourceState::WaitingToComeOnline)
    }

    /// `None`: it depends on nothing.
    fn providers_there(&self, group: &Group) -> Option<There> {
        self.providers_of(group).into_iter().map(|id| self.provider_there(id)).max()
    }

    /// Groups and sets that a group depends on, by itself and through the sets that it belongs to. What is gone does not
    /// count.
    fn providers_of(&self, group: &Group) -> Vec<Guid> {
        let mut all = group.config.providers.clone();
        for set in self.hive.key(SETS).into_iter().flat_map(|key| key.subkeys().collect::<Vec<_>>()) {
            if ids(self, &set.path(), "Groups").contains(&group.id) {
                all.extend(ids(self, &set.path(), PROVIDERS));
                if !self.is_global(&set.path()) {
                    all.extend(self.global_sets());
                }
            }
        }
        all.retain(|id| *id != group.id && (self.groups.contains_key(id) || self.hive.key(&set_key(*id)).is_some()));
        all
    }

    fn is_global(&self, set: &str) -> bool {
        property::dword(self.hive.values(set), Kind::GroupSet, "IsGlobal") == 1
    }

    fn global_sets(&self) -> Vec<Guid> {
        let sets = self.hive.key(SETS).into_iter().flat_map(|key| key.subkeys().collect::<Vec<_>>());
        sets.filter(|set| self.is_global(&set.path())).filter_map(|set| set.name().parse().ok()).collect()
    }

    fn provider_there(&self, id: Guid) -> There {
        if self.groups.contains_key(&id) {
            return self.online_since(id);
        }
        let key = set_key(id);
        let has_terms =
            [READY.setting, READY.count, READY.delay].iter().any(|name| self.hive.value(&key, name).is_some());
        let ready = if has_terms { self.set_there(&key, &READY) } else { There::At(Time(0)) };
        self.set_there(&key, &STARTUP).max(ready)
    }

    fn set_there(&self, key: &str, terms: &Terms) -> There {
        let number = |name: &str| property::dword(self.hive.values(key), Kind::GroupSet, name);
        let since =
            |group| if number(terms.setting) == DELAY { self.begun_since(group) } else { self.online_since(group) };
        let mut there: Vec<There> = ids(self, key, "Groups").into_iter().map(since).collect();
        there.sort_unstable();
        let wanted = match number(terms.count) {
            ALL => there.len(),
            count => usize::try_from(count).unwrap_or(usize::MAX).min(there.len()),
        };
        match wanted.checked_sub(1).and_then(|at| there.get(at)) {
            Some(There::At(at)) => There::At(*at + Millis::seconds(u64::from(number(terms.delay)))),
            Some(There::No) => There::No,
            None => There::At(Time(0)),
        }
    }

    /// CLUSGROUPSET_STATUS bits of a set (reference 03.6), as far as they are known here.
    #[must_use]
    pub fn group_set_status(&self, set: Guid) -> u32 {
        let groups = ids(self, &set_key(set), "Groups");
        let all = |is: &dyn Fn(Guid) -> There| !groups.is_empty() && groups.iter().all(|g| is(*g) != There::No);
        match () {
            () if all(&|group| self.online_since(group)) => GROUPS_ONLINE,
            () if all(&|group| self.begun_since(group)) => GROUPS_PENDING,
            () => 0,
        }
    }

    /// Since when a group has been on its way online, or there.
    fn begun_since(&self, group: Guid) -> There {
        if self.resources_of(group).all(|r| !r.state.is_active()) {
            return self.online_since(group);
        }
        let known = self.later.began.get(&group).copied();
        There::At(known.or_else(|| self.resources_of(group).map(|r| r.since).min()).unwrap_or(Time(0)))
    }

    /// Since when every resource of a group is online. A group without resources is there at once.
    fn online_since(&self, group: Guid) -> There {
        let since = |state, at| if state == ResourceState::Online { There::At(at) } else { There::No };
        self.resources_of(group).map(|r| since(r.state, r.since)).max().unwrap_or(There::At(Time(0)))
    }
}

fn set_key(id: Guid) -> String {
    format!("{SETS}\\{id}")
}

fn ids(state: &ClusterState, key: &str, name: &str) -> Vec<Guid> {
    let listed = state.hive.multi_sz(key, name).unwrap_or_default();
    listed.iter().filter_map(|id| id.parse().ok()).collect()
}
