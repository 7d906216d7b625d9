//! Flaws that only a second handover or a race of 2 ms shows. The search finds them, and nothing
//! once they are fixed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use resapi::codes::win32::ERROR_QUORUM_OWNER_ALIVE;
use resapi::{Context, Error, Properties, QuorumLost, ResourceType, Result, Worker};
use wolfden_testing::arbitration::{Action, Algorithm, Entry, Finding, Invariant, Options};
use wolfden_testing::scenario::{self, Library, Verdict};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const WAIT: Duration = Duration::from_secs(3);

/// One of two algorithms, each flawed unless `Fixed` is 1.
struct FlawedAlgorithm {
    /// Its last Arbitrate has succeeded, and Release has not been called since.
    has_won: AtomicBool,
}

#[derive(Properties)]
struct Settings {
    #[property(default = "")]
    algorithm: String,
    #[property(default = false)]
    fixed: bool,
}

impl ResourceType for FlawedAlgorithm {
    const NAME: &str = "Subtle";
    const QUORUM_CAPABLE: bool = true;
    type Properties = Settings;
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(FlawedAlgorithm { has_won: AtomicBool::new(false) })
    }

    fn online(&self, _: Settings, _: &Worker) -> Result {
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }

    fn arbitrate(&self, settings: Settings, _: QuorumLost, cx: &Context) -> Result {
        if cx.is_defending() {
            return Ok(());
        }
        let is_fixed = settings.fixed;
        if settings.algorithm == "list" {
            return acquire_by_list(cx, is_fixed);
        }
        self.has_won.store(false, Ordering::Relaxed);
        if let Err(failure) = acquire_by_lock(cx, is_fixed) {
            cx.device().unlock()?;
            return Err(failure);
        }
        self.has_won.store(true, Ordering::Relaxed);
        Ok(())
    }

    fn release(&self, cx: &Context) -> Result {
        let device = cx.device();
        if self.has_won.swap(false, Ordering::Relaxed) {
            // Nothing is noted once another node has written its name.
            let _ = device.compare_and_swap("holder", &name(cx)?, "released");
        }
        device.unlock().map(drop)
    }
}

/// A cut ends a lock unknown to its holder, so the next holder waits, unless the device was
/// released.
///
/// The flaw: who is spared the wait leaves the record as it is. When its path is cut, the next does
/// not wait either.
fn acquire_by_lock(context: &Context, is_fixed: bool) -> Result {
    let (device, mut record) = (context.device(), name(context)?);
    require(device.lock()?)?;
    let before = device.read("holder")?;
    if before == "released" && !is_fixed {
        record.clone_from(&before);
    }
    require(device.compare_and_swap("holder", &before, &record)?)?;
    if before != "released" {
        context.clock().sleep(WAIT)?;
    }
    let check = move |context: &Context| {
        let result =
            context.device().compare_and_swap("holder", &record, &record).and_then(require);
        result.inspect_err(|_| drop(context.device().unlock()))
    };
    let since = context.clock().now();
    check(context)?;
    defend(context, since, check)
}

/// Challengers append their names to the owner's, which removes them. One that is still listed
/// after its wait takes over.
///
/// The flaw: the owner takes a failed swap for a loss, although a second challenger's name makes it
/// fail too.
fn acquire_by_list(context: &Context, is_fixed: bool) -> Result {
    let (device, claim) =
        (context.device(), format!("{} at {:?}", name(context)?, context.clock().now()));
    let mut list = device.read("list")?;
    if !list.is_empty() {
        require(device.compare_and_swap("list", &list, &format!("{list}|{claim}"))?)?;
        context.clock().sleep(WAIT)?;
        list = device.read("list")?;
        require(list.split('|').any(|listed| listed == claim))?;
    }
    let since = context.clock().now();
    require(device.compare_and_swap("list", &list, &claim)?)?;
    defend(context, since, move |context| {
        loop {
            let list = context.device().read("list")?;
            require(list.split('|').next() == Some(claim.as_str()))?;
            if list == claim || context.device().compare_and_swap("list", &list, &claim)? {
                return Ok(());
            }
            require(is_fixed)?;
        }
    })
}

fn defend(
    context: &Context,
    mut since: Duration,
    check: impl Fn(&Context) -> Result + Send + 'static,
) -> Result {
    let (own_context, clock) = (context.clone(), context.clock());
    context.start_defender(move || {
        loop {
            if let Some(wait) = (since + CHECK_INTERVAL).checked_sub(clock.now()) {
                clock.sleep(wait)?;
            }
            since = clock.now();
            check(&own_context)?;
        }
    })
}

fn name(context: &Context) -> Result<String> {
    let initiator = context.device().initiator()?;
    Ok(format!("{}/{}", initiator.node, initiator.connection))
}

fn require(is_done: bool) -> Result {
    if is_done {
        Ok(())
    } else {
        Err(Error::new(ERROR_QUORUM_OWNER_ALIVE, "another node has the device"))
    }
}

/// Checks that the flaw is found, and that its scenario fails until it is fixed.
#[track_caller]
fn check_found(name: &str, invariant: Invariant) -> Finding {
    let flawed = Algorithm::of::<FlawedAlgorithm>().set("Algorithm", name).set("Fixed", 0);
    let finding = flawed
        .test(&Options { seeds: 0..5_000, max_pause_ms: Some(0), ..Options::default() })
        .unwrap()
        .finding;
    let finding = finding.expect("the flaw is found");
    assert_eq!(finding.violation.invariant, invariant, "{:#?}", finding.log);
    let run = |text: &str| {
        scenario::run(text, &[Library::from_type::<FlawedAlgorithm>()], Duration::from_secs(60))
            .verdict
    };
    assert_eq!(run(&finding.scenario), Verdict::Failed);
    assert_eq!(
        run(&finding.scenario.replace("Fixed \"0", "Fixed \"1")),
        Verdict::Passed,
        "{:#?}",
        finding.log
    );
    let fixed = flawed.set("Fixed", 1).test(&Options {
        seeds: 0..300,
        max_pause_ms: Some(0),
        ..Options::default()
    });
    assert_eq!(fixed.unwrap().finding.map(|finding| finding.log), None);
    finding
}

#[test]
fn a_record_that_outlives_a_tenure_is_found_at_the_second_handover() {
    let finding = check_found("lock", Invariant::OneOwner);
    let has = |action: Action| finding.schedule.steps.iter().any(|step| step.action == action);
    assert!(has(Action::Call(Entry::Release)) && has(Action::Cut), "{finding:#?}");
}

#[test]
fn a_call_between_two_of_a_healthy_owner_is_found() {
    let finding = check_found("list", Invariant::OwnerKeeps);
    // A challenger that starts again can play the part of the second one.
    assert_eq!(finding.schedule.nodes, 2, "{finding:#?}");
}
