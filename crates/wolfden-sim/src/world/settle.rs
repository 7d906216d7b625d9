//! Runs a simulation until it has settled. [`wolfden_view::wait`] decides when that is; this module
//! tells it what only the simulator knows.

use clusreg::VecMap;
use wolfden_api::{Level, Millis, Time};
use wolfden_engine::state::ClusterState;
use wolfden_engine::{ArbitrationStep, Engine, Lineage, Notice, NoticePosition, VoteDecision};
use wolfden_view::wait::{
    self, Machines, NodeStatus, Pending, Progress, QuietPeriod, Service, Survey, Wait,
};

use super::World;
use crate::machine::Machine;

/// How long [`World::settle`] waits, in addition to the time that it takes to detect a fault.
pub const SETTLE_TIMEOUT: Millis = Millis(600_000);
/// The losing side of a partition arbitrates forever. After this many losses in a row, further
/// attempts are ignored.
const MAX_COUNTED_LOSSES: u32 = 3;
/// How often a run that waits for the cluster asks what is pending.
pub const POLL_INTERVAL: Millis = Millis(25);

/// Tracks when something last happened in a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastActivity {
    pub(crate) at: Time,
    /// The arbitrations that were lost since anything else happened.
    lost_arbitrations: u32,
    /// The newest replicated notice of each lineage. Every node reports it, and again when it
    /// replays its log.
    positions: VecMap<Lineage, NoticePosition>,
}

impl LastActivity {
    /// `step` is set if the activity is part of an arbitration.
    pub(crate) fn record(&mut self, at: Time, step: Option<ArbitrationStep>) {
        use ArbitrationStep::{Challenge, Lost, Needed, Said};
        if !matches!(step, Some(Needed | Challenge | Said | Lost)) {
            self.lost_arbitrations = 0;
        }
        if self.lost_arbitrations < MAX_COUNTED_LOSSES {
            self.at = self.at.max(at);
            if step == Some(Lost) {
                self.lost_arbitrations += 1;
            }
        }
    }

    pub(super) fn record_notice(&mut self, at: Time, lineage: Lineage, notice: &Notice) {
        if notice.level < Level::Information {
            return;
        }

        if let Some(position) = notice.position {
            if self.positions.get(&lineage).is_some_and(|newest| position <= *newest) {
                return;
            }
            self.positions.insert(lineage, position);
        }
        self.record(at, notice.step);
    }
}

impl World {
    /// Runs until nothing is pending, and returns the time of the last change.
    ///
    /// # Errors
    /// What is still pending after ten minutes of virtual time.
    pub fn settle(&mut self) -> Result<Time, Pending> {
        self.settle_observed(&mut |_| {})
    }

    /// Like [`World::settle`], and shows the world to `observe` at short intervals.
    pub fn settle_observed(&mut self, observe: &mut dyn FnMut(&World)) -> Result<Time, Pending> {
        self.record_activity();
        let deadline = self.now + SETTLE_TIMEOUT;
        loop {
            self.run_for(POLL_INTERVAL.0);
            self.take_observations();
            observe(self);

            if self.is_settled() {
                return Ok(self.recorders.last_activity.at);
            }
            if self.now >= deadline + self.quiet_time()
                && let Some(pending) = self.pending()
            {
                return Err(pending);
            }
        }
    }

    /// Notes that a fault or a command has been applied, whose effects may take a while to show.
    pub fn record_activity(&mut self) {
        self.recorders.last_activity.record(self.now, None);
    }

    /// Whether nothing is pending after the [full quiet period](QuietPeriod::Full).
    #[must_use]
    pub fn is_settled(&self) -> bool {
        // `pending` looks at every object, so it is called only when its answer matters.
        self.time_since_activity() >= self.quiet_time() && self.pending().is_none()
    }

    /// Something that will still change by itself; `None` if the world has settled.
    #[must_use]
    pub fn pending(&self) -> Option<Pending> {
        self.survey_machines().pending(QuietPeriod::Full, self.time_since_activity()).next()
    }

    /// Begins the wait for a command or fault that is about to be applied.
    #[must_use]
    pub fn begin_wait(&self, wait: Wait) -> Wait {
        wait.after(self.survey().version())
    }

    /// Whether the leader has said that it is still changing the votes.
    #[must_use]
    pub fn are_votes_changing(&self) -> bool {
        self.survey().votes.decision.is_some_and(VoteDecision::is_pending)
    }

    /// See [`Wait::is_pending`]. A real client cannot act before a commit has reached the other
    /// nodes, so that is awaited too.
    #[must_use]
    pub fn is_pending(&self, wait: &Wait) -> bool {
        wait.is_pending(&self.survey_for(wait)) || self.is_commit_in_flight()
    }

    fn is_commit_in_flight(&self) -> bool {
        let quorate = || {
            let machines = self.machines.values().filter(|m| m.is_quorate(self.now));
            machines.filter_map(|m| Some((m.id, self.state_of(m.id)?)))
        };
        let newest = quorate().max_by_key(|(_, state)| (state.quorum.lineage, state.applied));
        newest.is_some_and(|(source, newest)| {
            quorate().any(|(id, state)| {
                state.quorum.lineage == newest.quorum.lineage
                    && state.applied < newest.applied
                    && self.is_connected(source, id)
            })
        })
    }

    /// See [`Wait::progress`].
    #[must_use]
    pub fn progress(&self, wait: &Wait) -> Progress {
        wait.progress(&self.survey_for(wait))
    }

    /// What a client would learn from the node with the newest state. Among those, the leader is the
    /// first to know its decision about the votes.
    pub(crate) fn survey(&self) -> Survey<'_> {
        let machines = self.machines.values().filter_map(|m| Some((m, m.engine.as_ref()?)));
        let newest = machines
            .filter(|(_, engine)| engine.has_state())
            .map(|(m, engine)| (m.is_quorate(self.now), m.lineage, engine))
            .max_by_key(|(has_quorum, lineage, engine)| {
                (*has_quorum, *lineage, engine.state().applied, engine.is_leader())
            });
        let Some((has_quorum, _, engine)) = newest else { return Survey::default() };
        Survey {
            state: Some(engine.state()),
            has_quorum,
            reach_reports: engine.reach_reports(),
            votes: engine.vote_status(),
            machines: None,
        }
    }

    /// As in a lab, only the wait for a fault looks at the machines.
    fn survey_for(&self, wait: &Wait) -> Survey<'_> {
        if wait.fault.is_some() { self.survey_machines() } else { self.survey() }
    }

    pub(super) fn survey_machines(&self) -> Survey<'_> {
        let survey = self.survey();
        let machines = self.machines.values().map(|m| self.describe_machine(m, &survey)).collect();
        let machines = Machines { now: self.now, machines, faults: self.faults.clone() };
        Survey { machines: Some(machines), ..survey }
    }

    fn describe_machine(&self, machine: &Machine, survey: &Survey<'_>) -> wait::Machine {
        let is_about_to_form =
            machine.incarnation == 0 && survey.state.is_none() && self.next_at().is_some();
        let service = match &machine.engine {
            Some(_) if machine.frozen => Service::Frozen,
            Some(engine) => {
                let mut status = NodeStatus::of(engine, machine.clock(self.now));
                status.has_unreported_stops |= !machine.unreported_losses.is_empty();
                status.is_arbitrating |= !survey.has_quorum
                    && !machine.arbitrations.is_empty()
                    && self.recorders.last_activity.lost_arbitrations < MAX_COUNTED_LOSSES;
                Service::Running(status)
            }
            None if is_about_to_form
                || machine.is_about_to_start
                || machine.rejoining.is_some() =>
            {
                Service::Starting
            }
            None => Service::Stopped,
        };

        let devices = self.devices.keys().copied();
        wait::Machine {
            name: machine.name.clone(),
            service,
            frozen_for: machine.clock(self.now).since(machine.frozen_at),
            is_stopping: machine.is_responsive()
                && machine.engine.as_ref().is_some_and(Engine::is_leaving),
            runs_resources: machine.instances.values().any(|instance| instance.is_running),
            lost_devices: devices.filter(|id| !self.can_reach_device(machine.id, *id)).collect(),
        }
    }

    /// The newest state among the nodes that have quorum, on the forced side if there are two;
    /// `None` if no node has.
    #[must_use]
    pub fn quorate_state(&self) -> Option<&ClusterState> {
        let quorate = self.machines.values().filter(|m| m.is_quorate(self.now));
        quorate.filter_map(|m| self.state_of(m.id)).max_by_key(|s| (s.quorum.lineage, s.applied))
    }

    fn time_since_activity(&self) -> Millis {
        self.now.since(self.recorders.last_activity.at)
    }

    fn quiet_time(&self) -> Millis {
        QuietPeriod::Full.length(self.newest_state())
    }
}
