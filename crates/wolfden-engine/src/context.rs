//! What every part of the engine reads: this node's identity, the time, and its copy of the
//! replicated state.

use std::sync::Arc;

use bytes::Bytes;
use clusreg::{SharedMap, VecMap};
use wolfden_api::{Level, Millis, NodeId, Time};

use crate::config::{ApplyMode, EngineConfig, EngineSabotage};
use crate::consensus::prepared_entries::PreparedEntry;
use crate::membership::neighbours::Neighbours;
use crate::replica::{Payload, VoterId};
use crate::state::{Applied, ClusterState, HeartbeatSettings, Node, NodeState};
use crate::{Component, Notice, ReachReports};

/// Ticks of the replica within the shortest detection time.
const TICKS_PER_DETECTION: u64 = 40;
/// The fewest ticks within the heartbeat delay of the farthest nodes. It keeps elections short when
/// the threshold is high.
const MIN_TICKS_PER_HEARTBEAT: u64 = 4;
/// The most ticks within that delay. An election must leave time for a round trip between sites.
const MAX_TICKS_PER_HEARTBEAT: u64 = 10;
/// A tick is not shorter than this.
const MIN_TICK: Millis = Millis(10);
/// The detection time used until the first cluster state arrives.
const INITIAL_DETECTION_TIME: Millis = Millis(1_000);
/// Ticks after which an unanswered request is sent again.
const RESEND_TICKS: u64 = 8;

/// The inputs that all components share. Only the engine changes them.
pub(crate) struct Context {
    config: EngineConfig,
    /// The monotonic time of this step.
    now: Time,
    /// The last wall clock reading, and the monotonic time at which it was taken.
    wall_clock: (Time, Time),
    apply_mode: ApplyMode,
    /// Shared with readers; copied on write.
    state: Option<Arc<ClusterState>>,
    /// The state that readers get until the first real one arrives.
    empty: Arc<ClusterState>,
    /// Monotonic time at which the state got its current timestamp.
    stamp_applied_at: Time,
    voter_index: VoterIndex,
    neighbours: Neighbours,
    /// Each node's report on its access to the quorum device.
    pub(crate) reach_reports: ReachReports,
}

impl Context {
    pub(crate) fn new(config: EngineConfig, apply_mode: ApplyMode, now: Time) -> Context {
        Context {
            config,
            now,
            wall_clock: (now, now),
            apply_mode,
            state: None,
            empty: Arc::new(ClusterState::empty()),
            stamp_applied_at: now,
            voter_index: VoterIndex::default(),
            neighbours: Neighbours::default(),
            reach_reports: ReachReports::new(),
        }
    }

    // ---- identity ----

    pub(crate) fn config(&self) -> &EngineConfig {
        &self.config
    }

    pub(crate) fn node(&self) -> NodeId {
        self.config.node
    }

    pub(crate) fn voter(&self) -> VoterId {
        self.config.voter
    }

    pub(crate) fn incarnation(&self) -> u64 {
        self.config.incarnation
    }

    pub(crate) fn sabotage(&self) -> &EngineSabotage {
        &self.config.sabotage
    }

    // ---- time ----

    /// Begins a step at `now`, and returns the time since the last one. Time never goes back.
    pub(crate) fn advance_to(&mut self, now: Time) -> Millis {
        let elapsed = now.since(self.now);
        self.now = self.now.max(now);
        elapsed
    }

    pub(crate) fn now(&self) -> Time {
        self.now
    }

    pub(crate) fn set_clock(&mut self, wall_time: Time) {
        self.wall_clock = (wall_time, self.now);
    }

    /// This node's current wall-clock time.
    pub(crate) fn clock(&self) -> Time {
        let (wall_time, since) = self.wall_clock;
        wall_time + self.now.since(since)
    }

    pub(crate) fn detection_time(&self) -> Millis {
        self.state.as_ref().map_or(INITIAL_DETECTION_TIME, |s| s.config.detection_time())
    }

    /// The heartbeat settings of the two members that are nearest to each other.
    pub(crate) fn nearest_heartbeats(&self) -> HeartbeatSettings {
        self.neighbours.nearest().unwrap_or_else(|| self.state().config.heartbeats())
    }

    pub(crate) fn tick_length(&self) -> Millis {
        let Some(state) = &self.state else {
            return Millis(INITIAL_DETECTION_TIME.0 / TICKS_PER_DETECTION);
        };
        let delay = state.config.heartbeat_delay.0;
        let tick = self.nearest_heartbeats().detection_time().0 / TICKS_PER_DETECTION;
        Millis(tick.clamp(delay / MAX_TICKS_PER_HEARTBEAT, delay / MIN_TICKS_PER_HEARTBEAT))
            .max(MIN_TICK)
    }

    pub(crate) fn resend_interval(&self) -> Millis {
        Millis(self.tick_length().0 * RESEND_TICKS)
    }

    pub(crate) fn grace_timeout(&self) -> Millis {
        self.state().config.heartbeats().grace_timeout()
    }

    // ---- the replicated state ----

    /// Empty (no nodes) until the first state arrives.
    pub(crate) fn state(&self) -> &ClusterState {
        self.state.as_ref().unwrap_or(&self.empty)
    }

    pub(crate) fn snapshot(&self) -> Arc<ClusterState> {
        Arc::clone(self.state.as_ref().unwrap_or(&self.empty))
    }

    pub(crate) fn has_state(&self) -> bool {
        self.state.is_some()
    }

    /// Whether the state shows this incarnation of the node as up.
    pub(crate) fn is_member(&self) -> bool {
        let node = self.state().nodes.get(&self.node());
        node.is_some_and(|node| {
            node.state == NodeState::Up && node.incarnation == self.incarnation()
        })
    }

    /// The node whose own store has this voter id.
    pub(crate) fn node_with_voter(&self, voter: VoterId) -> Option<NodeId> {
        self.voter_index.by_voter.get(&voter).copied()
    }

    pub(crate) fn neighbours(&self) -> &Neighbours {
        &self.neighbours
    }

    pub(crate) fn stamp_applied_at(&self) -> Time {
        self.stamp_applied_at
    }

    pub(crate) fn is_traced(&self) -> bool {
        matches!(self.apply_mode, ApplyMode::Traced)
    }

    /// Applies a committed entry. If the entry is unreadable, drops the state and returns `None`.
    /// `prepared` is the entry's result, if another thread has computed it.
    pub(crate) fn apply(
        &mut self,
        index: u64,
        payload: Payload,
        prepared: Option<PreparedEntry>,
    ) -> Option<Arc<Applied>> {
        let state = self.state.as_mut()?;
        let stamp = state.at;
        let applied = match (prepared, &self.apply_mode) {
            (Some(prepared), _) => {
                *state = prepared.state;
                Some(Arc::new(prepared.applied))
            }
            (None, ApplyMode::Normal | ApplyMode::Traced) => {
                Arc::make_mut(state).apply_payload(index, &payload, true).map(Arc::new)
            }
            (None, ApplyMode::Shared(cache)) => cache.apply(state, index, payload),
        };

        if self.config.sabotage.diverge_at == Some(index) && self.config.node == NodeId(2) {
            Arc::make_mut(state).at.0 -= 1;
        }
        if self.config.sabotage.stale_cache_at == Some(index) {
            Arc::make_mut(&mut Arc::make_mut(state).config).log_controls ^= true;
        }
        if self.config.sabotage.moved_witness_keeps_vote {
            Arc::make_mut(state).undo_witness_replacement();
        }

        let Some(applied) = applied else {
            self.state = None;
            return None;
        };
        if state.at != stamp {
            self.stamp_applied_at = self.now;
        }
        self.voter_index.refresh(state);
        self.neighbours.refresh(state, self.now);
        Some(applied)
    }

    /// Replaces the state with a serialized one. If that is unreadable, drops the state and returns
    /// false.
    pub(crate) fn restore(&mut self, data: &Bytes) -> bool {
        let read = || ClusterState::from_bytes(data).ok();
        self.state = match &self.apply_mode {
            ApplyMode::Normal | ApplyMode::Traced => read().map(Arc::new),
            ApplyMode::Shared(cache) => cache.decode(data, read),
        };
        let Some(state) = &self.state else { return false };

        self.stamp_applied_at = self.now;
        self.voter_index.refresh(state);
        // A snapshot may hide any number of changes.
        self.neighbours = Neighbours::default();
        self.neighbours.refresh(state, self.now);
        true
    }

    // ---- notices, dated by this node's clock ----

    pub(crate) fn notice(
        &self,
        level: Level,
        component: Component,
        text: impl Into<String>,
    ) -> Notice {
        Notice::new(self.clock(), level, component, text.into())
    }

    pub(crate) fn event_notice<const ID: u32>(&self, parameters: &[&str]) -> Notice {
        Notice::from_event::<ID>(self.clock(), parameters)
    }
}

/// Maps each voter id to its node. Cached, because it is read constantly and rarely changes.
#[derive(Debug, Default)]
struct VoterIndex {
    nodes: SharedMap<NodeId, Node>,
    by_voter: VecMap<VoterId, NodeId>,
}

impl VoterIndex {
    /// Rebuilds the index if the state's nodes have changed.
    fn refresh(&mut self, state: &ClusterState) {
        if !self.nodes.is_copy_of(&state.nodes) {
            self.nodes = state.nodes.clone();
            self.by_voter = self.nodes.values().map(|node| (node.voter, node.id)).collect();
        }
    }
}
