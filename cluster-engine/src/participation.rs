//! A node's status in the cluster: does it hold a lease, is it a member, is it leaving?
//!
//! When the lease expires, the node starts nothing more. When grace ends too (`grace`), it terminates everything and raises event 1177. On recovery it first reports what it
//! did ([`Command::ResourcesLost`], or a fresh [`Command::NodeStarted`] when it was declared down meanwhile), waits
//! until that is part of the state, and only then starts anything again. So the state never shows a terminated resource
//! as running, and nothing is started twice.

use crate::call::MonitorKey;
use crate::engine::Engine;
use crate::event::Effect;
use crate::executor::{self, Licence};
use crate::membership::terminate_grace;
use crate::quorum;
use crate::state::{ClusterState, Command, Node, NodeState, Resource};
use crate::{Change, Component, Level, Millis, Time};

/// Where a node stands.
#[derive(Clone, Debug, Default)]
pub(crate) struct Participation {
    /// The lease held when it was last looked at.
    has_lease: bool,
    /// The state includes everything that was committed when the lease was granted anew.
    has_caught_up: bool,
    /// Something was terminated for want of a lease, and that is not part of the state yet.
    has_lapsed: bool,
    /// The lease has ended and grace has not, or the lease is back and the state is not current yet.
    is_in_grace: bool,
    /// When the lease ended that is not back yet.
    lapsed_at: Option<Time>,
    /// The request that tells the others: a start, or what was lost.
    telling: Option<u64>,
    leaving: Leaving,
    /// While stopping: how long at most it waits for its vote to be taken.
    vote_until: Option<Time>,
    /// It was said, or never will be, that no cluster can be formed.
    has_told_unformed: bool,
    /// It was said that this node is in quarantine.
    has_told_quarantine: bool,
}

/// After so many detection times without a cluster a starting service says what is missing.
const UNFORMED_DETECTIONS: u64 = 5;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Leaving {
    #[default]
    No,
    /// NodeLeaving was asked for; groups move away or stop.
    Asked,
    /// NodeLeft was asked for.
    Telling(u64),
    Done,
}

impl Participation {
    /// May anything be started?
    pub(crate) fn may_run(&self) -> bool {
        self.has_lease && self.has_caught_up && !self.has_lapsed && self.telling.is_none()
    }

    /// Does what runs go on, although nothing may be started?
    pub(crate) fn is_in_grace(&self) -> bool {
        self.is_in_grace
    }

    pub(crate) fn keeps_running(&self) -> bool {
        self.may_run() || self.is_in_grace
    }

    /// Will nothing be started until a request is applied that has not been made yet?
    pub(crate) fn must_report_first(&self) -> bool {
        self.has_lapsed && self.telling.is_none()
    }

    /// Has it yet to say that the lease was lost, and what still runs?
    pub(crate) fn will_tell(&self) -> bool {
        self.has_lapsed
    }

    /// When the lease ended, while nothing may run.
    pub(crate) fn lapsed_at(&self) -> Option<Time> {
        self.lapsed_at.filter(|_| !self.may_run())
    }
}

impl Engine {
    /// Looks at lease and membership, and acts.
    pub(crate) fn keep_participation(&mut self) {
        if self.participation.may_run() {
            self.participation.lapsed_at = None;
        }
        let is_pruned = self.is_pruned(self.config.node);
        let belongs = self.rejoining.is_none() && !is_pruned;
        let holds =
            belongs && (self.is_quorate(self.now) || self.config.sabotage.ignore_lease && self.participation.has_lease);
        let has_grace = || belongs && self.runs_until().is_some_and(|until| self.now < until);
        if !holds && self.participation.keeps_running() && has_grace() {
            self.stay_in_grace();
        } else if self.participation.has_lease && !holds {
            self.lose_lease();
        } else if !self.participation.has_lease && holds {
            self.participation.has_lease = true;
            // A leader can lose its majority later in this very step, after it has started resources.
            self.keep_earned_lease();
            let text = "This node is in contact with a majority of the cluster.";
            let mut notice = self.notice(Level::Information, Component::Quorum, text);
            notice.change = Some(Change::Quorum(true));
            self.push(Effect::Notice(notice.into()));
        }
        self.participation.has_lapsed |= is_pruned;
        if holds && !self.participation.has_caught_up {
            // As above, for a lease that comes back during grace.
            self.keep_earned_lease();
            self.participation.has_caught_up = self.state().applied >= self.must_have_applied();
            if self.participation.has_caught_up && std::mem::take(&mut self.participation.is_in_grace) {
                let text = "This node is in contact with a majority again. Its resources were not interrupted.";
                self.note(Level::Information, Component::Quorum, text);
            }
        }
        self.tell_unformed(holds);
        if self.participation.telling.is_some_and(|s| !self.requests.is_waiting(s)) {
            self.participation.telling = None;
        }
        self.tell();
        self.leave();
    }

    fn stay_in_grace(&mut self) {
        self.participation.has_caught_up = false;
        if !std::mem::replace(&mut self.participation.is_in_grace, true) {
            let text =
                "This node has no contact with a majority. Its resources keep running for now; nothing is started.";
            self.note(Level::Warning, Component::Quorum, text);
        }
        self.log_lost_members(false);
    }

    fn lose_lease(&mut self) {
        if self.rejoining.is_none() {
            self.log_lost_members(true);
        }
        self.participation.has_lease = false;
        self.participation.is_in_grace = false;
        self.participation.has_caught_up = false;
        if self.participation.lapsed_at().is_none() {
            self.participation.lapsed_at = Some(self.runs_until().unwrap_or(self.now).min(self.now));
        }
        let spared = self.executor.going_on(self.state(), &self.licence());
        let ended = match spared.is_empty() {
            true => "Every resource on this node is terminated",
            false => "Resources that may not run in isolation are terminated on this node",
        };
        let mut notice = self.event::<1177>(&[ended]);
        notice.change = Some(Change::Quorum(false));
        let span = self.state().config.heartbeat_span;
        notice.why = vec![match self.is_pruned(self.config.node) {
            true => "members must all hear each other, and this node is not among those that go on".to_owned(),
            false => format!(
                "the last proof of contact is older than {} ms ({span}Delay x {span}Threshold)",
                self.detection().0
            ),
        }];
        self.push(Effect::Notice(notice.into()));
        if self.executor.is_active() {
            self.participation.has_lapsed = true;
            let mut calls = Vec::new();
            self.executor.end_but(&spared, &mut calls);
            for call in calls {
                self.push(call);
            }
        }
    }

    /// A service that has been up for a while and neither joins nor forms says what is missing (event 5398), once.
    fn tell_unformed(&mut self, holds: bool) {
        let patience = Millis(self.detection().0 * UNFORMED_DETECTIONS);
        if holds {
            self.participation.has_told_unformed = true;
        }
        if self.participation.has_told_unformed || self.now.since(self.membership.started()) < patience {
            return;
        }
        self.participation.has_told_unformed = true;
        let Some(state) = &self.state else { return };
        let (votes, part) = (state.votes(), self.electors());
        let needed = quorum::needed(&votes);
        let available = part.iter().filter(|id| votes.has_vote(**id)).count();
        let voters: Vec<String> = self.replica.voters().voters.iter().map(|v| state.voter_name(*v)).collect();
        let mut notice = self.event::<5398>(&[&needed.to_string(), &available.to_string(), &voters.join(", ")]);
        notice.why = vec![
            "start the other nodes, or repair the network".to_owned(),
            "if they are gone for good: cluster node start NAME --force-quorum".to_owned(),
        ];
        self.push(Effect::Notice(notice.into()));
    }

    /// Tells the others that this life has started, or has lost its resources.
    fn tell(&mut self) {
        if !self.participation.has_lease
            || !self.participation.has_caught_up
            || self.participation.telling.is_some()
            || self.participation.leaving != Leaving::No
        {
            return;
        }
        let Some(state) = &self.state else { return };
        if !state.nodes.contains_key(&self.config.node) {
            return;
        }
        if state.is_quarantined(self.config.node) {
            self.tell_quarantine();
            return self.self_fence();
        }
        self.participation.has_told_quarantine = false;
        let (node, incarnation) = (self.config.node, self.config.incarnation);
        let is_member = executor::is_member(state, node, incarnation);
        if is_member && !self.participation.has_lapsed {
            return;
        }
        let running = self.executor.going_on(state, &self.licence());
        if !self.executor.active().all(|id| running.contains(&id)) {
            return;
        }
        let command = if !running.is_empty() {
            Command::NodeReturned { node, incarnation, running }
        } else if is_member {
            Command::ResourcesLost { node, incarnation }
        } else {
            let (address, version) = (self.config.address.clone(), self.config.version.clone());
            let started = Command::NodeStarted { node, incarnation, address, version };
            let seen = state.applied;
            let level = self.config.level;
            let reaches =
                (state.later.programs.reach(node) != level).then_some(Command::ProgramReaches { node, level });
            let starts = (!self.finds_a_member(state)).then_some(Command::ClusterStarts { node, seen });
            let mut commands: Vec<Command> = starts.into_iter().chain(reaches).collect();
            match commands.is_empty() {
                true => started,
                false => {
                    commands.push(started);
                    Command::Together { commands }
                }
            }
        };
        self.participation.has_lapsed = false;
        self.participation.telling = self.requests.add(command, None, None);
    }

    /// Says once why this node does not join.
    fn tell_quarantine(&mut self) {
        if std::mem::replace(&mut self.participation.has_told_quarantine, true) {
            return;
        }
        let by = self.leader().map(|leader| self.state().node_name(leader)).unwrap_or_default();
        let until = self.state().quarantine_left(self.config.node);
        self.push(Effect::Notice(self.event::<1676>(&[&by, &until]).into()));
    }

    /// Stops everything on this quarantined node, and then reports that, so that its groups can move.
    fn self_fence(&mut self) {
        let node = self.config.node;
        if self.executor.is_active() {
            let mut calls = Vec::new();
            self.executor.end_all(&mut calls);
            calls.into_iter().for_each(|call| self.push(call));
        } else if let Some(down_at) = self.state().awaited_fence(node) {
            self.participation.telling = self.requests.add(Command::NodeSelfFenced { node, down_at }, None, None);
        }
    }

    /// Is a life heard that the state shows as a member? If not, there was no cluster a moment ago.
    fn finds_a_member(&self, state: &ClusterState) -> bool {
        let others = self.reachable();
        let is_alive = |n: &Node| self.membership.heard_incarnation(n.id) == Some(n.incarnation);
        let members = state.nodes.values().filter(|n| n.id != self.config.node && n.state == NodeState::Up);
        members.into_iter().any(|n| others.contains(&n.id) && is_alive(n))
    }

    /// What this node may do now.
    pub(crate) fn licence(&self) -> Licence {
        Licence {
            me: self.config.node,
            is_member: executor::is_member(self.state(), self.config.node, self.config.incarnation),
            may_run: self.participation.may_run(),
            is_in_grace: self.participation.is_in_grace,
            now: self.now,
            terminate_grace: terminate_grace(self.grace_timeout()),
            opens: self.arbiter.needs_open(),
            lapsed_at: self.participation.lapsed_at(),
        }
    }

    /// Does this node keep its resources running without quorum, for example while it arbitrates for the witness?
    #[must_use]
    pub fn is_in_grace(&self, now: Time) -> bool {
        self.participation.keeps_running()
            && !self.is_quorate(now)
            && self.runs_until().is_some_and(|until| now < until)
    }

    /// When a monitor's lease expires.
    ///
    /// A new lease of the node does not renew a period of isolation until the node has rejoined: if the service froze or
    /// crashed before that, the others would still be counting the old period.
    #[must_use]
    pub fn lease_of(&self, monitor: MonitorKey) -> Option<Time> {
        let period = self.isolation_period(monitor);
        let isolated_since = self.participation.lapsed_at().filter(|_| period.0 > 0);
        Some(isolated_since.or(self.runs_until())? + period)
    }

    /// For how long a monitor's resource may run on an isolated node; 0 for most. Such a resource has its own monitor, which
    /// also outlives a service that crashes.
    #[must_use]
    pub fn isolation_period(&self, monitor: MonitorKey) -> Millis {
        let MonitorKey::Separate(resource) = monitor else { return Millis(0) };
        let group = self.state().resources.get(&resource).and_then(|r| self.state().groups.get(&r.group));
        group.filter(|group| group.owner == self.config.node).map_or(Millis(0), |group| self.state().resilience(group))
    }

    /// The service was told to stop.
    pub(crate) fn stop(&mut self) {
        if self.participation.leaving != Leaving::No {
            return;
        }
        self.participation.leaving = Leaving::Asked;
        let drain = self.state().config.drain_on_shutdown;
        let (node, incarnation) = (self.config.node, self.config.incarnation);
        self.requests.add(Command::NodeLeaving { node, incarnation, drain }, None, None);
        self.hand_over_leadership();
    }

    /// The whole cluster is to stop. Whoever is told first tells the others; without a majority this node ends alone.
    pub(crate) fn stop_cluster(&mut self) {
        if self.participation.leaving == Leaving::No {
            self.participation.leaving = Leaving::Asked;
            self.requests.add(Command::StopCluster, None, None);
        }
    }

    fn leave(&mut self) {
        let (node, incarnation) = (self.config.node, self.config.incarnation);
        // A node that was away reads the log to its end first: the shutdown may be long over.
        let is_current = |n: &Node| self.participation.has_caught_up || n.state != NodeState::Down || !n.fenced;
        let is_told = |n: &Node| n.incarnation == incarnation && n.leaving && is_current(n);
        if self.participation.leaving == Leaving::No && self.state().nodes.get(&node).is_some_and(is_told) {
            // The cluster stops as a whole.
            self.participation.leaving = Leaving::Asked;
        }
        match self.participation.leaving {
            Leaving::No | Leaving::Done => {}
            Leaving::Asked => {
                let state = self.state();
                let is_member = executor::is_member(state, node, incarnation);
                let is_leaving = state.nodes.get(&node).is_some_and(|n| n.leaving);
                // What was terminated for want of a lease is not waited for: the others hear that the node has left.
                let is_here = |r: &Resource| state.groups.get(&r.group).is_some_and(|g| g.owner == node);
                let owns_active = !self.participation.has_lapsed
                    && state.resources.values().any(|r| r.state.is_active() && is_here(r));
                if !self.participation.has_lease || !is_member {
                    // Nobody to tell. What runs here ends here.
                    let mut calls = Vec::new();
                    self.executor.end_all(&mut calls);
                    for call in calls {
                        self.push(call);
                    }
                    if !self.executor.is_active() {
                        self.finish_leaving();
                    }
                } else if is_leaving
                    && !state.whole.stopping
                    && !owns_active
                    && !self.executor.is_active()
                    && !self.waits_for_vote()
                {
                    if self.is_evicted_with_vote() {
                        // Then it is evicted only if the others have quorum without it, and declare it down.
                        self.finish_leaving();
                    } else if let Some(sequence) =
                        self.requests.add(Command::NodeLeft { node, incarnation }, None, None)
                    {
                        self.participation.leaving = Leaving::Telling(sequence);
                    }
                }
            }
            Leaving::Telling(sequence) => {
                if !self.requests.is_waiting(sequence) || !self.participation.has_lease {
                    self.finish_leaving();
                }
            }
        }
    }

    /// A node that stops in an orderly way lets its vote be taken first, while it is there to agree (reference 7.5). It
    /// does not wait for ever: a vote that cannot be taken is lost with the node, as with a crash.
    fn waits_for_vote(&mut self) -> bool {
        let until = *self.participation.vote_until.get_or_insert(self.now + Millis(self.detection().0 * 2));
        if self.is_evicted_with_vote() {
            return self.now < until;
        }
        let others = self.state().up_nodes().iter().any(|n| *n != self.config.node);
        let has_vote = self.replica.voters().voters.contains(&self.config.voter);
        let is_sole = !self.state().config.dynamic_quorum || !others;
        // As one of the last three its vote stays. The others then need the witness, so that has to be with one of them.
        let (state, votes) = (self.state(), self.state().votes());
        let keeps_vote = is_sole || quorum::rebalance(&votes, &state.up_nodes(), true).has_vote(self.config.node);
        if !(others && votes.witness_has_vote() && keeps_vote) {
            return has_vote && !is_sole && self.now < until;
        }
        let agreed = state.quorum.witness.as_ref().and_then(|witness| witness.host).map(|host| host.node);
        let is_handed_over =
            self.witness_host().is_some_and(|(host, _)| host != self.config.node && Some(host) == agreed);
        // After a lapse its groups move only when it has left, that of the quorum resource too.
        !is_handed_over && !self.participation.has_lapsed && self.now < until
    }

    /// An evicted node never returns, so its vote has to go first, with dynamic quorum or without.
    fn is_evicted_with_vote(&self) -> bool {
        self.state().later.evicting.contains(&self.config.node)
            && self.replica.voters().voters.contains(&self.config.voter)
    }

    fn finish_leaving(&mut self) {
        self.participation.leaving = Leaving::Done;
        self.give_up_witness("the service stops");
        self.dismiss_clients();
        self.push(Effect::Stopped);
    }

    /// Is the service on its way out?
    pub(crate) fn is_leaving(&self) -> bool {
        self.participation.leaving != Leaving::No
    }
}
