//! Test cases that damage the application behind a resource. Each *trial* damages one target, such
//! as a process or a file, at one moment of the resource's life.
//!
//! `survey` learns what the application consists of, [`TABLE`] says what to try, and `trial` does
//! it. Every trial is judged by the rules in `judge`: reports are true, calls return in time,
//! nothing is left running, nothing unrelated is harmed, and the next Online works.
//!
//! To damage a target is to kill or freeze a process, to break a listening socket, or to delete,
//! empty or falsify a file.

mod judge;
mod limits;
mod passive_node;
mod survey;
mod trial;

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::Context;

use self::survey::{AppFile, AppProcess, Application, FileKind};
use self::trial::Bench;
use super::fixture::CaseFixture;
use super::{Case, CaseResult, Skipped};

/// No new trial of a case starts after this time.
const TIME_BUDGET: Duration = Duration::from_secs(60);

pub(super) const ALL: &[Case] = &[
    Case {
        name: "damage while online",
        rule: "IsAlive notices a broken application, and Terminate stops it (01.3)",
        run: |fixture| run(fixture, Moment::Online),
    },
    Case {
        name: "damage while starting",
        rule: "Online reports the application's actual state (01.3, 01.4)",
        run: |fixture| run(fixture, Moment::Starting),
    },
    Case {
        name: "damage while stopping",
        rule: "Offline completely stops a broken application (01.3, 01.4)",
        run: |fixture| run(fixture, Moment::Stopping),
    },
    Case {
        name: "damage by power failure",
        rule: "Online recovers after a power failure (01.3)",
        run: |fixture| run(fixture, Moment::PowerFailure),
    },
    Case {
        name: "damage before failover",
        rule: "another node recovers after the owner fails (01.3)",
        run: |fixture| run(fixture, Moment::Failover),
    },
    Case {
        name: "passive node",
        rule: "Open, Terminate and Close on a passive node do not affect the owner (01.3)",
        run: passive_node::run,
    },
];

/// What is tried, in this order. The slowest trials come last, in case the time budget runs out.
#[rustfmt::skip]
const TABLE: &[(Damage, Targets, &[Moment])] = {
    use Damage::{Empty, Frozen, Killed, Missing, Slow, Stale};
    use Moment::{Failover, Online, PowerFailure, Starting, Stopping};
    use Targets::{Files, EachProcess, MainProcess, OneOfTwo, Sockets, Whole};
    use FileKind::{Data, Pid, Runtime};
    &[
        (Killed,  Whole,          &[Starting, Online, Stopping, PowerFailure, Failover]),
        (Killed,  OneOfTwo,       &[Online]),
        (Killed,  Sockets,        &[Online, Stopping]),
        (Missing, Files(Pid),     &[Online, Stopping, PowerFailure, Failover]),
        (Empty,   Files(Pid),     &[Starting, Online, Stopping, PowerFailure, Failover]),
        (Stale,   Files(Pid),     &[Starting, Online, Stopping, PowerFailure, Failover]),
        (Missing, Files(Runtime), &[Online, Stopping, PowerFailure, Failover]),
        (Empty,   Files(Runtime), &[Online, Stopping, PowerFailure, Failover]),
        (Killed,  EachProcess,    &[Starting, Online, Stopping]),
        (Slow,    Whole,          &[Online, Stopping]),
        (Slow,    EachProcess,    &[Online, Stopping]),
        (Slow,    MainProcess,    &[Starting]),
        (Frozen,  Whole,          &[Starting, Online, Stopping]),
        (Frozen,  EachProcess,    &[Starting, Online, Stopping]),
        (Missing, Files(Data),    &[Starting, Online, Stopping]),
        (Empty,   Files(Data),    &[Starting, Online, Stopping]),
    ]
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Moment {
    Starting,
    Online,
    /// Just before Offline, so that no poll has noticed.
    Stopping,
    /// The node loses power, boots, and starts the resource again.
    PowerFailure,
    /// The node loses power, and another node starts the resource.
    Failover,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Damage {
    Killed,
    Frozen,
    /// Frozen for a while.
    Slow,
    Missing,
    Empty,
    /// The application has died, and the id in its pid file now belongs to an unrelated process.
    Stale,
}

/// Selects the [`Target`]s of a row.
#[derive(Clone, Copy)]
enum Targets {
    Whole,
    OneOfTwo,
    MainProcess,
    EachProcess,
    Sockets,
    Files(FileKind),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Target<'a> {
    /// All processes. During a start, that is the first one to appear.
    Whole,
    /// All processes, while a second resource of the type runs on the same node.
    OneOfTwo,
    Process(&'a AppProcess),
    /// The sockets on which the library itself listens.
    Sockets,
    File(&'a AppFile),
}

#[derive(Clone, Copy)]
struct Trial<'a> {
    moment: Moment,
    damage: Damage,
    target: Target<'a>,
}

/// Learns the application's processes and files on node 1, and then runs the trials for `moment`.
/// Stops early when the time budget runs out or an error would affect later trials.
fn run(fixture: &mut CaseFixture, moment: Moment) -> CaseResult {
    let id = fixture.create_resource()?;
    let mut harness = trial::open(fixture, 1, id)?;
    let application = Application::survey(fixture, &mut harness, id)?;
    let trials = trials(&application, moment);
    let mut bench = Bench::new(fixture, harness, id, &application)?;

    let began = Instant::now();
    let mut completed = 0;
    for trial in &trials {
        if began.elapsed() >= TIME_BUDGET {
            break;
        }
        if bench.run(*trial).with_context(|| trial.to_string())? {
            completed += 1;
        }

        // Later trials would start from a broken state, and report the consequences of this error.
        if bench.fixture.evidence.has_lasting_error() {
            return Ok(format!("stopped after {completed} of {} trials", trials.len()));
        }
    }

    bench.fixture.close(bench.harness, id)?;
    match (trials.len(), moment) {
        (0, Moment::Online) => Err(Skipped(
            "IsAlive was not tested: there is no process or socket, and no file in {dir}, {disk} \
             or {temp} that Terminate removes",
        )
        .into()),
        (0, _) => Err(Skipped("the type has nothing to damage").into()),
        (count, _) => Ok(format!("{completed} of {count} trials, on {}", application.summary())),
    }
}

/// Expands the rows of [`TABLE`] for `moment` into one trial for each target that the application
/// has.
fn trials(application: &Application, moment: Moment) -> Vec<Trial<'_>> {
    let processes = application.processes.iter().map(Target::Process);
    let mut trials = Vec::new();
    for &(damage, targets, _) in TABLE.iter().filter(|(.., moments)| moments.contains(&moment)) {
        let targets: Vec<Target<'_>> = match targets {
            Targets::Whole if processes.len() > 0 => vec![Target::Whole],
            Targets::OneOfTwo if processes.len() > 0 => vec![Target::OneOfTwo],
            Targets::MainProcess => processes.clone().take(1).collect(),
            // A single process is the whole application, except during a start, when helpers may
            // run before it.
            Targets::EachProcess if processes.len() > 1 || moment == Moment::Starting => {
                processes.clone().collect()
            }
            Targets::Sockets if application.library_listens && processes.len() == 0 => {
                vec![Target::Sockets]
            }
            Targets::Files(kind) => application
                .files
                .iter()
                .filter(|file| file.kind == kind && (damage != Damage::Empty || file.has_content))
                .map(Target::File)
                .collect(),
            Targets::Whole | Targets::OneOfTwo | Targets::EachProcess | Targets::Sockets => {
                Vec::new()
            }
        };
        trials.extend(targets.into_iter().map(|target| Trial { moment, damage, target }));
    }
    trials
}

/// The clause with which the trial's findings begin.
impl fmt::Display for Trial<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let target = match self.target {
            Target::Whole => "the application".to_owned(),
            Target::OneOfTwo => "the application of one of two resources".to_owned(),
            Target::Process(AppProcess { name, position: 0 }) => format!("the process {name}"),
            Target::Process(AppProcess { name, position }) => {
                format!("{name} process number {}", position + 1)
            }
            Target::Sockets => "the listening socket".to_owned(),
            Target::File(file) => {
                format!("the file {}", file.path.file_name().unwrap_or_default().display())
            }
        };

        let damage = match self.damage {
            Damage::Killed if self.target == Target::Sockets => "fails",
            Damage::Killed => "is killed",
            Damage::Frozen => "hangs",
            Damage::Slow => "is slow",
            Damage::Missing => "is missing",
            Damage::Empty => "is empty",
            Damage::Stale => "names an unrelated process",
        };

        let moment = match self.moment {
            Moment::Starting => " during Online",
            Moment::Online => "",
            Moment::Stopping => " during Offline",
            Moment::PowerFailure => " because of a power failure",
            Moment::Failover => " and another node takes over",
        };

        write!(f, "when {target} {damage}{moment}")
    }
}
