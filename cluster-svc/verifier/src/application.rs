//! Test cases for the application behind a resource, all of which use one loop.
//!
//! `survey` learns what the application consists of, and `settings` finds other values for its
//! properties. A `trial` combines client load, a neighbouring resource, another setting and damage.
//! The `bench` runs it, and the same rules `judge` every trial. A trial that fails is *shrunk*:
//! whatever the failure does not need is left out.
//!
//! To damage a target is to kill or freeze a process, to break a listening socket, or to delete,
//! empty or falsify a file.

mod bench;
mod judge;
mod limits;
mod load;
mod passive_node;
mod settings;
mod storage;
mod survey;
mod trial;

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use wolfden_instrumentation::rules::{Rule, Severity};

use self::bench::{Bench, Failure, Outcome};
use self::survey::Application;
use self::trial::{Damage, Moment, Trial};
use super::findings::acceptance;
use super::fixture::CaseFixture;
use super::{Case, CaseResult, Skipped};

/// How often a trial is repeated if its failure depends on timing, or its damage has missed.
const REPETITIONS: usize = 2;

pub(super) const ALL: &[Case] = &[
    Case {
        name: "load and other settings",
        rule: "the service works under load, beside another one and with any valid setting (01.3)",
        run: |fixture| run(fixture, None),
    },
    Case {
        name: "damage while online",
        rule: "IsAlive notices a broken application, and Terminate stops it (01.3)",
        run: |fixture| run(fixture, Some(Moment::Online)),
    },
    Case {
        name: "damage while starting",
        rule: "Online reports the application's actual state (01.3, 01.4)",
        run: |fixture| run(fixture, Some(Moment::Starting)),
    },
    Case {
        name: "damage while stopping",
        rule: "Offline completely stops a broken application (01.3, 01.4)",
        run: |fixture| run(fixture, Some(Moment::Stopping)),
    },
    Case {
        name: "damage by power failure",
        rule: "Online recovers after a power failure (01.3)",
        run: |fixture| run(fixture, Some(Moment::PowerFailure)),
    },
    Case {
        name: "damage before failover",
        rule: "another node recovers after the owner fails (01.3)",
        run: |fixture| run(fixture, Some(Moment::Failover)),
    },
    Case {
        name: "passive node",
        rule: "Open, Terminate and Close on a passive node do not affect the owner (01.3)",
        run: passive_node::run,
    },
];

/// Runs the trials that do damage at `moment`, or those without damage. Stops at the first error,
/// which most later trials would only repeat.
fn run(fixture: &mut CaseFixture, moment: Option<Moment>) -> CaseResult {
    let id = fixture.create_resource()?;
    let mut harness = bench::open(fixture, 1, id)?;
    let application = Application::survey(fixture, &mut harness, id)?;
    let has_client = fixture.client.is_some();
    let incidents = moment.map(|moment| trial::incidents(&application, moment, has_client));
    let kills_service =
        moment == Some(Moment::Online) && has_client && fixture.helper_commands.has_service();
    if incidents.as_ref().is_some_and(Vec::is_empty) && !kills_service {
        fixture.close(harness, id)?;
        let reason = if moment == Some(Moment::Online) {
            "IsAlive was not tested: there is no process or socket, and no file in {dir}, {disk} \
             or {temp} that Terminate removes"
        } else {
            "the type has nothing to damage"
        };
        return Err(Skipped(reason).into());
    }

    // A power failure would stop the neighbour too.
    let wants_neighbour = !application.is_files_only() && !moment.is_some_and(Moment::cuts_power);
    let mut bench = Bench::new(fixture, harness, id, &application, wants_neighbour)?;
    let mut settings = settings::alternatives(bench.fixture, &mut bench.harness, id)?;
    settings.retain(|setting| !bench.fixture.wrong_guesses.contains(&setting.to_string()));
    let trials = match &incidents {
        Some(incidents) => trial::with_damage(bench.fixture, incidents, bench.busy(), &settings),
        None => trial::without_damage(bench.busy(), &settings),
    };

    let mut completed = run_trials(&mut bench, &trials)?;
    if kills_service && !bench.fixture.evidence.has_lasting_error() {
        bench.expect_dead_service_noticed()?;
        completed += 1;
    }
    if moment == Some(Moment::Failover) && !bench.fixture.evidence.has_lasting_error() {
        bench.expect_data_on_shared_storage()?;
    }
    bench.close()?;
    let count = format!("{completed} {}", if completed == 1 { "trial" } else { "trials" });
    let targets = application.summary();
    Ok(if moment.is_some() && !targets.is_empty() {
        format!("{count}, on {targets}")
    } else {
        count
    })
}

/// Returns how many trials could be judged.
fn run_trials(bench: &mut Bench<'_>, trials: &[Trial<'_>]) -> Result<usize> {
    let evidence = bench.fixture.evidence.clone();
    let mut completed = 0;
    let mut guessed_wrongly = BTreeSet::new();
    let mut varied = BTreeSet::new();

    for &trial in trials {
        if evidence.has_lasting_error() {
            break;
        }
        // The bystander has no Windows process id.
        let is_stale = trial.incident.is_some_and(|incident| incident.damage == Damage::Stale);
        if is_stale && bench.fixture.hosting.wine.is_some() {
            evidence.note_not_checked("stale PID files, which Wine cannot test");
            evidence.lock().is_limited_by_platform = true;
            continue;
        }

        let mut outcome = bench.run(trial)?;
        for _ in 0..REPETITIONS {
            if matches!(outcome, Outcome::Missed) {
                outcome = bench.run(trial)?;
            }
        }
        let property = trial.setting.map(|setting| setting.name.as_str());
        match outcome {
            Outcome::Passed => {
                completed += 1;
                varied.extend(property);
            }
            Outcome::Missed => evidence.note_gap(format!(
                "what happens {}, because that damage could not be done",
                Trial { incident: trial.incident, ..Trial::default() }
            )),
            Outcome::WrongGuess => {
                guessed_wrongly.extend(property);
                bench.fixture.wrong_guesses.extend(trial.setting.map(ToString::to_string));
            }
            Outcome::Failed(failure) => {
                completed += 1;
                report_failure(bench, trial, failure)?;
            }
        }
    }

    for name in guessed_wrongly.difference(&varied) {
        evidence.note_not_checked(format!(
            "other values of {name}; to test one, give --property {name}=VALUE twice"
        ));
    }
    Ok(completed)
}

/// Shrinks a failed trial, and reports what remains. Fails if that is an error.
fn report_failure(bench: &mut Bench<'_>, mut trial: Trial<'_>, mut failure: Failure) -> Result<()> {
    let rule = failure.finding.rule;
    let mut fail_again = |trial| match bench.run(trial)? {
        Outcome::Failed(again) if again.finding.rule == rule => anyhow::Ok(Some(again)),
        Outcome::Failed(_) | Outcome::Passed | Outcome::Missed | Outcome::WrongGuess => Ok(None),
    };

    let mut is_certain = !can_be_caused_by_delay(rule);
    let mut tried = vec![trial];
    while let Some(simpler) = trial.simplifications().into_iter().find(|one| !tried.contains(one)) {
        tried.push(simpler);
        if let Some(again) = fail_again(simpler)? {
            trial = simpler;
            failure = again;
            is_certain = true;
        }
    }
    for _ in 0..REPETITIONS {
        is_certain = is_certain || fail_again(trial)?.is_some();
    }

    let mut evidence = bench.fixture.evidence.lock();
    if !is_certain {
        evidence.unrepeated.insert(failure.finding.text);
        return Ok(());
    }
    if failure.rests_on_guess {
        failure.finding.severity = Severity::Warning;
        evidence.findings.push((failure.finding, None));
        return Ok(());
    }

    // The case continues after an accepted finding, so that it cannot hide another one.
    let mut findings = vec![failure.finding];
    findings.extend(failure.later_findings);
    if findings.iter().all(|finding| acceptance(&bench.fixture.accepted, finding).is_some()) {
        evidence.accepted.extend(findings);
        return Ok(());
    }

    evidence.findings.extend(findings.into_iter().map(|finding| (finding, None)));
    evidence.log_tail = failure.log_tail;
    bail!("stopped at the first error")
}

/// Whether a correct library can break this rule in a trial if the machine stalls. Its own timeouts
/// count real time, whatever the verifier's clock does.
fn can_be_caused_by_delay(rule: Rule) -> bool {
    matches!(
        rule,
        Rule::Health
            | Rule::Hang
            | Rule::Lifecycle
            | Rule::Status
            | Rule::ErrorPath
            | Rule::Bystander
            | Rule::GracefulStop
    )
}
