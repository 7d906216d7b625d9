//! Notification port events (reference 08.3).
//!
//! While there are listeners, one task translates each engine [`Update`] into port events and numbers it. Clients
//! request everything after the last number they saw; one that falls too far behind is told that events were lost.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use clusreg::{Difference, Hive};
use cluster_api::rpc::{
    Event, KeyChange, Kind, MAX_WATCH_MS, News, NewsItem, Object, RegCommand, RegValue, object_type,
};
use cluster_engine::state::{Delta, Object as Known, Update};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{broadcast, watch};

use super::backend::Backend;
use super::objects;
use super::registry::value_of;

/// How many places are remembered for programs that are slow to ask.
const REMEMBERED: usize = 16_384;
/// How many places go into one answer.
const AT_ONCE: usize = 1024;
/// How long the task goes on looking after the last program has asked.
const IDLE_LIMIT: Duration = Duration::from_secs(60);

/// The row of news of one node.
pub(super) struct Newsroom {
    backend: Arc<dyn Backend>,
    shelf: Mutex<Shelf>,
    /// The number of the newest place.
    newest: watch::Sender<u64>,
}

#[derive(Default)]
struct Shelf {
    places: VecDeque<(u64, NewsItem)>,
    newest: u64,
    is_watching: bool,
    asked_at: Option<tokio::time::Instant>,
}

impl Newsroom {
    pub(super) fn new(backend: Arc<dyn Backend>) -> Arc<Newsroom> {
        Arc::new(Newsroom { backend, shelf: Mutex::default(), newest: watch::channel(0).0 })
    }

    fn shelf(&self) -> MutexGuard<'_, Shelf> {
        self.shelf.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The news after `after`, as soon as there are any, or none when the time is over. `None` answers at once with where
    /// the news begin.
    pub(super) async fn watch(self: &Arc<Self>, after: Option<u64>, wait_ms: u32) -> News {
        let was_watching = self.begin();
        let after = after.filter(|_| was_watching);
        let Some(after) = after else {
            return News { last: self.shelf().newest, is_lost: !was_watching, places: Vec::new() };
        };
        let mut newest = self.newest.subscribe();
        let wait = Duration::from_millis(u64::from(wait_ms.min(MAX_WATCH_MS)));
        // Over time or for good: whatever there is then is the answer.
        let _ = tokio::time::timeout(wait, newest.wait_for(|newest| *newest > after)).await;
        let shelf = self.shelf();
        let oldest = shelf.places.front().map_or(shelf.newest + 1, |(number, _)| *number);
        let is_lost = after > shelf.newest || after + 1 < oldest;
        let unheard = shelf.places.range(shelf.places.partition_point(|(number, _)| *number <= after)..).take(AT_ONCE);
        let last = unheard.clone().next_back().map_or(shelf.newest, |(number, _)| *number);
        News { last, is_lost, places: unheard.map(|(_, place)| place.clone()).collect() }
    }

    /// Starts listening, unless that is done already; `false` when it was not.
    fn begin(self: &Arc<Self>) -> bool {
        let mut shelf = self.shelf();
        shelf.asked_at = Some(tokio::time::Instant::now());
        let was_watching = std::mem::replace(&mut shelf.is_watching, true);
        if !was_watching {
            shelf.places.clear();
            tokio::spawn(Arc::clone(self).listen(self.backend.updates()));
        }
        was_watching
    }

    async fn listen(self: Arc<Self>, mut updates: broadcast::Receiver<Arc<Update>>) {
        while !self.nobody_asks() {
            let place = match tokio::time::timeout(IDLE_LIMIT, updates.recv()).await {
                Ok(Ok(update)) => Some(place(&update)),
                Ok(Err(RecvError::Lagged(_))) => None,
                Ok(Err(RecvError::Closed)) => return self.shelf().is_watching = false,
                Err(_) => continue,
            };
            if place.as_ref().is_some_and(|place| place.events.is_empty()) {
                continue;
            }
            let mut shelf = self.shelf();
            shelf.newest += 1;
            let newest = shelf.newest;
            match place {
                Some(place) => shelf.places.push_back((newest, place)),
                // Programs find a gap in the numbers.
                None => shelf.places.clear(),
            }
            if shelf.places.len() > REMEMBERED {
                shelf.places.pop_front();
            }
            self.newest.send_replace(newest);
        }
    }

    /// Ends the listening when nobody has asked for long.
    fn nobody_asks(&self) -> bool {
        let mut shelf = self.shelf();
        let is_idle = shelf.asked_at.is_none_or(|at| at.elapsed() > IDLE_LIMIT);
        shelf.is_watching = !is_idle;
        is_idle
    }
}

/// An update in the words of notification ports.
fn place(update: &Update) -> NewsItem {
    let mut events: Vec<Event> =
        update.deltas().iter().flat_map(|(object, delta)| events(update, object, *delta)).collect();
    events.retain(|event| event.flags != 0 || event.filter != 0);
    let keys = key_changes(&update.before.hive, &update.after.hive);
    events.extend(keys.iter().flat_map(registry_events));
    NewsItem { events, keys }
}

fn events(update: &Update, known: &Known, delta: Delta) -> Vec<Event> {
    let (before, after) = (&*update.before, &*update.after);
    let Ok(object) = objects::object(after, known).or_else(|_| objects::object(before, known)) else {
        return Vec::new();
    };
    let kind = known.kind();
    let [_, deleted, common, private] = bits(kind);
    let [state, gone, _, property] = filters(kind).1;
    let one = |flags, filter| vec![event(&object, flags, filter, Vec::new())];
    let if_different = |known: &Known| match (objects::object(before, known), objects::object(after, known)) {
        (Ok(was), Ok(is)) if was.state != is.state => state_events(&is, is.state),
        _ => Vec::new(),
    };
    match delta {
        Delta::Added => added(&object),
        Delta::Deleted => one(deleted, gone),
        Delta::Properties if kind == Kind::Cluster && before.config.name != after.config.name => one(0x400, property),
        Delta::Properties => one(common, property),
        Delta::PrivateProperties => one(private, property),
        Delta::ResourceState(from, to) if from.word() != to.word() => {
            state_events(&object, objects::resource_state(to))
        }
        Delta::GroupState(to) => state_events(&object, objects::group_state(to)),
        Delta::NodeState => if_different(known),
        Delta::Links => {
            let all = [Kind::Network, Kind::NetInterface].into_iter().flat_map(|kind| after.objects(kind));
            all.flat_map(|(known, _)| if_different(&known)).collect()
        }
        // V1 tells a new owner as a change of state.
        Delta::Owner => vec![event(&object, 0x10, state, resapi_sys_mock::wide::bytes(&object.owner))],
        Delta::Group => one(8, property),
        Delta::Owners => one(if kind == Kind::Group { 0x20 } else { 0x40 }, property),
        Delta::Dependencies => one(0x10, property),
        Delta::Quorum => vec![Event { object_type: object_type::QUORUM, ..event(&object, 1, 0x1000_0000, Vec::new()) }],
        Delta::ResourceState(..) | Delta::Renamed | Delta::Drained | Delta::Level(_) => Vec::new(),
    }
}

/// `CLUSTER_OBJECT_TYPE`, then the V1 bits for state, deleted, added and property.
fn filters(kind: Kind) -> (u32, [u32; 4]) {
    match kind {
        Kind::Node => (object_type::NODE, [0x1, 0x2, 0x4, 0x8]),
        Kind::Resource => (object_type::RESOURCE, [0x100, 0x200, 0x400, 0x800]),
        Kind::Group => (object_type::GROUP, [0x1000, 0x2000, 0x4000, 0x8000]),
        Kind::ResourceType => (object_type::RESOURCE_TYPE, [0, 0x1_0000, 0x2_0000, 0x4_0000]),
        Kind::Network => (object_type::NETWORK, [0x10_0000, 0x20_0000, 0x40_0000, 0x80_0000]),
        Kind::NetInterface => (object_type::NETWORK_INTERFACE, [0x100_0000, 0x200_0000, 0x400_0000, 0x800_0000]),
        Kind::GroupSet => (object_type::GROUPSET, [0, 0, 0, 0]),
        Kind::Cluster => (object_type::CLUSTER, [0, 0, 0, 0x4000_0000]),
        Kind::AffinityRule => (object_type::CLUSTER, [0, 0, 0, 0]),
    }
}

/// V2 bits of a kind: state, deleted, common property, private property (reference 08.3).
fn bits(kind: Kind) -> [u64; 4] {
    match kind {
        Kind::Node => [0x10, 2, 4, 8],
        Kind::Group => [8, 1, 2, 4],
        Kind::Resource => [4, 0x80, 1, 2],
        Kind::ResourceType => [0, 1, 2, 4],
        Kind::Network | Kind::NetInterface => [8, 1, 2, 4],
        Kind::GroupSet => [8, 1, 2, 4],
        Kind::Cluster => [0, 0, 0x80, 0x100],
        Kind::AffinityRule => [0, 0, 0, 0],
    }
}

fn event(object: &Object, flags: u64, filter: u32, buffer: Vec<u8>) -> Event {
    Event {
        object_type: filters(object.id.kind).0,
        flags,
        filter,
        id: object.id.id.clone(),
        parent: object.parent.clone(),
        name: object.name.clone(),
        type_name: object.type_name.clone(),
        buffer,
    }
}

/// A new object: V1 knows a bit for each kind, V2 tells it of the object that it belongs to.
fn added(object: &Object) -> Vec<Event> {
    let [_, _, filter, _] = filters(object.id.kind).1;
    let cluster = |flags| Event { object_type: object_type::CLUSTER, ..event(object, flags, filter, Vec::new()) };
    let other = |object_type, flags| Event { object_type, ..event(object, flags, filter, Vec::new()) };
    match object.id.kind {
        Kind::Group => vec![cluster(4)],
        Kind::Network => vec![cluster(0x10)],
        Kind::Node => vec![cluster(0x20)],
        Kind::ResourceType => vec![cluster(0x40)],
        Kind::Resource => vec![other(object_type::GROUP, 0x40)],
        Kind::NetInterface => vec![other(object_type::NODE, 1)],
        Kind::Cluster | Kind::GroupSet | Kind::AffinityRule => Vec::new(),
    }
}

/// An object entered a state.
fn state_events(object: &Object, state: i32) -> Vec<Event> {
    let kind = object.id.kind;
    let told = |flags, filter| event(object, flags, filter, state.to_le_bytes().to_vec());
    let is_final = kind == Kind::Resource && matches!(state, 2..=4);
    [told(bits(kind)[0], filters(kind).1[0])].into_iter().chain(is_final.then(|| told(0x400, 0))).collect()
}

/// What changed in the registry, parents first.
fn key_changes(old: &Hive, new: &Hive) -> Vec<KeyChange> {
    let command = |command, name: &str, value| RegCommand { command, name: name.to_owned(), value };
    let nothing = || RegValue { kind: 0, bytes: Vec::new() };
    let change = |difference| {
        let (path, commands) = match difference {
            Difference::Removed { path } => {
                // That a key is gone says it of all below it.
                new.key(path.rsplit_once('\\').map_or("", |(parent, _)| parent))?;
                (path, vec![command(3, "", nothing())])
            }
            Difference::Put { path } => {
                let made = old.key(&path).is_none().then(|| command(2, "", nothing()));
                let values = old.values(&path).diff(new.values(&path)).into_iter().map(|(name, value)| match value {
                    Some(value) => command(1, name, value_of(value)),
                    None => command(4, name, nothing()),
                });
                (path, made.into_iter().chain(values).collect())
            }
        };
        (!commands.is_empty()).then_some(KeyChange { path, commands })
    };
    old.diff(new).into_iter().filter_map(change).collect()
}

/// A key change in the words of notification ports: name or value.
fn registry_events(change: &KeyChange) -> Vec<Event> {
    let told = |flags, filter| Event {
        object_type: object_type::REGISTRY,
        flags,
        filter,
        id: change.path.clone(),
        parent: String::new(),
        name: change.path.clone(),
        type_name: String::new(),
        buffer: Vec::new(),
    };
    let has = |numbers: &[u32]| change.commands.iter().any(|command| numbers.contains(&command.command));
    let mut events = Vec::new();
    if has(&[2, 3]) {
        events.push(told(2, 0x10));
    }
    if has(&[1, 4]) {
        events.push(told(8, 0x40));
    }
    events
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use clusreg::{Batch, FileTime, Value};
    use cluster_engine::state::{Command, Failback, LogBatch, Proposal};
    use cluster_engine::{Guid, NodeId, RequestId};

    use super::*;
    use crate::fake::{self, Fake, Fixture, IP, NOON, WEB};

    /// Names, with the new state or else the V1 bit, of the events that have one of these bits.
    fn told(places: &[NewsItem], filter: u32) -> Vec<String> {
        let events = places.iter().flat_map(|place| &place.events).filter(|event| event.filter & filter != 0);
        let short = |event: &Event| match event.buffer[..] {
            [state, 0, 0, 0] => format!("{} is {state}", event.name),
            _ => format!("{} {:#x}", event.name, event.filter),
        };
        events.map(short).collect()
    }

    #[test]
    fn what_is_taken_back_within_one_entry_is_told() {
        let (node, group) = (NodeId(2), Guid(0x77));
        let rename = |name: &str| Command::RenameResource { resource: IP, name: name.into() };
        let commands = [
            Command::PauseNode { node, drain: false, target: None },
            Command::ResumeNode { node, failback: Failback::None },
            Command::CreateGroup { id: group, name: "Brief".into(), group_type: 9999 },
            Command::DeleteGroup { group, force: false },
            rename("Other"),
            rename("Web IP"),
        ];
        let propose =
            |(sequence, command)| Proposal { id: RequestId { node, incarnation: 1, sequence }, done_below: 1, command };
        let mut state = Fixture::default().state;
        let applied = state
            .apply(state.applied + 1, &LogBatch { at: NOON, proposals: (1..).zip(commands).map(propose).collect() });
        let places: Vec<NewsItem> = applied.updates.iter().map(|update| place(update)).collect();
        let expected = ["n2 is 2", "n2 is 0", "Brief 0x4000", "Brief 0x2000", "Other 0x800", "Web IP 0x800"];
        assert_eq!(told(&places, 0x6801), expected);
    }

    #[test]
    fn a_port_hears_offline_between_two_onlines_or_that_it_missed_something() {
        fake::run(async {
            let cluster = Fake::new();
            let there_and_back = || {
                cluster.must(Command::OfflineGroup { group: WEB });
                cluster.must(Command::OnlineGroup { group: WEB, node: None });
            };
            there_and_back();
            let room = Newsroom::new(cluster.clone());
            let first = room.watch(None, 0).await;
            there_and_back();
            let news = room.watch(Some(first.last), 10_000).await;
            assert!(!news.is_lost);
            assert_eq!(told(&news.places, 0x1000), ["Web is 4", "Web is 1", "Web is 4", "Web is 0"]);
            (0..fake::UPDATE_LAG).for_each(|_| there_and_back());
            assert!(room.watch(Some(news.last), 10_000).await.is_lost);
        });
    }

    #[test]
    fn programs_hear_what_changed_in_the_registry() {
        let apply = |hive: &Hive, batch: Batch| {
            let mut hive = hive.clone();
            hive.apply(&batch, FileTime(1)).expect("a good batch");
            hive
        };
        let old = Batch::at("").create_key("Gone\\Below").create_key("Kept").set_value("Old", Value::dword(1));
        let old = apply(&Hive::default(), old.set_value("Same", Value::dword(2)));
        let new = Batch::at("").delete_key("Gone\\Below").delete_key("Gone").create_key("New\\Below");
        let new = apply(&old, new);
        let new = apply(&new, Batch::at("Kept").delete_value("Old").set_value("Fresh", Value::dword(3)));
        let told = key_changes(&old, &new).into_iter().map(|change| {
            let commands = change.commands.into_iter().map(|command| (command.command, command.name)).collect();
            (change.path, commands)
        });
        let told: BTreeMap<String, Vec<(u32, String)>> = told.collect();
        let said = |commands: &[(u32, &str)]| commands.iter().map(|(code, name)| (*code, (*name).to_owned())).collect();
        let expected = [
            ("Gone", said(&[(3, "")])),
            ("Kept", said(&[(1, "Fresh"), (4, "Old")])),
            ("New", said(&[(2, "")])),
            ("New\\Below", said(&[(2, "")])),
        ];
        assert_eq!(told, expected.map(|(path, commands)| (path.to_owned(), commands)).into());
        assert!(key_changes(&new, &new.clone()).is_empty());
    }
}
