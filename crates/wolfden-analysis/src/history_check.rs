//! Checks a history against what really happened in the simulator.
//!
//! The checker looks at the machines after every simulator step, and reads none of the history's
//! records. It then compares every lane, outage, headline and incident with those observations. It
//! reads the claims and events from which their text is rendered, and never the text itself.

mod cuts;
mod events;
mod headlines;
mod incidents;
mod lanes;
mod meter;
mod order;
mod truth;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use wolfden_history::History;
use wolfden_sim::World;
use wolfden_sim::invariants::Violation;
use wolfden_sim::storm::{self, Settings};
use wolfden_sim::world::ObservationPoint;

pub use self::truth::GroundTruth;

/// The invariant that a storm with a false history violates.
pub const INVARIANT: &str = "true_history";
/// The history is requested after this many changes, as a reader would while things happen, and
/// before its oldest spans are dropped.
const CHANGES_PER_REQUEST: usize = 40;

/// Runs a storm and checks its history. A false statement is reported as a violation of
/// [`INVARIANT`].
#[must_use]
pub fn run_storm(settings: Settings, trace: bool) -> (storm::Run, CheckedHistory) {
    let mut checker = None;
    let (mut run, mut world) =
        storm::run_observed(settings, trace, |world| checker = Some(Checker::attach(world)));
    let checked = checker.expect("the storm has prepared its world").finish(&mut world);
    if let Some(error) = &checked.error {
        run.outcome
            .violation
            .get_or_insert(Violation { invariant: INVARIANT, message: error.clone() });
    }
    (run, checked)
}

/// Checks every statement of a history about the time from `since` on, in milliseconds of world
/// time.
///
/// # Errors
/// The first false statement, and what really happened.
pub fn check(history: &History, truth: &GroundTruth, since: u64) -> Result<(), String> {
    let mut times = BTreeSet::from([history.to]);
    times.extend(truth.during(since, history.to).iter().map(|moment| moment.at));
    times.extend(lanes::changes(history));
    times.extend(history.headlines.iter().map(|headline| headline.from));
    for &at in times.range(since..=history.to) {
        let verdict =
            lanes::check(history, truth, at).and_then(|()| headlines::check(history, truth, at));
        verdict.map_err(|error| format!("{error} at {at}"))?;
    }

    for lane in &history.roles {
        let mut recent =
            lane.outages.iter().filter(|outage| outage.to.is_none_or(|to| to >= since));
        recent.try_for_each(|outage| lanes::check_outage(lane, outage, truth))?;
    }
    incidents::check(history, truth, since)
}

/// Follows a world, and checks its history repeatedly.
pub struct Checker(Rc<RefCell<Progress>>);

/// The result of a [`Checker`].
pub struct CheckedHistory {
    pub history: History,
    pub truth: GroundTruth,
    /// The first false statement.
    pub error: Option<String>,
}

impl Checker {
    /// Starts the world's history, and becomes its observer.
    pub fn attach(world: &mut World) -> Checker {
        world.record_history();
        world.measure_outages();
        let mut progress = Progress { checked_until: world.now().0, ..Progress::default() };
        progress.truth.observe(world);

        let progress = Rc::new(RefCell::new(progress));
        let checker = Checker(Rc::clone(&progress));
        world.set_observer(Box::new(move |world, point| {
            let mut progress = progress.borrow_mut();
            progress.truth.observe(world);
            if point == ObservationPoint::EndOfInstant {
                progress.check_meter(world);
            }
            let is_due =
                progress.truth.moments.len() >= progress.checked_moments + CHANGES_PER_REQUEST;
            if is_due && point == ObservationPoint::EndOfInstant {
                progress.check(world);
            }
        }));
        checker
    }

    /// Checks the rest of the history of the world that it was attached to.
    #[must_use]
    pub fn finish(self, world: &mut World) -> CheckedHistory {
        // A scenario may end between two steps of the same millisecond.
        world.run_for(0);
        let mut progress = self.0.take();
        let history = progress.check(world);
        CheckedHistory { history, truth: progress.truth, error: progress.error }
    }
}

#[derive(Default)]
struct Progress {
    truth: GroundTruth,
    checked_until: u64,
    checked_moments: usize,
    metered_moments: usize,
    error: Option<String>,
}

impl Progress {
    fn check_meter(&mut self, world: &World) {
        let count = self.truth.moments.len();
        if std::mem::replace(&mut self.metered_moments, count) != count
            && let Some(moment) = self.truth.moments.last().filter(|_| self.error.is_none())
        {
            self.error = meter::check(world, moment).err();
        }
    }

    fn check(&mut self, world: &World) -> History {
        let history = world.history().expect("the checker has started it");
        if self.error.is_none()
            && let Err(error) = check(&history, &self.truth, self.checked_until)
        {
            self.error = Some(format!("{error} (the history began at {})", history.from));
        }
        self.checked_until = world.now().0;
        self.checked_moments = self.truth.moments.len();
        history
    }
}
