//! Flaws that only a second handover or a race of 2 ms shows. Both searches find them, and nothing once they are mended.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use resapi::codes::win32::ERROR_QUORUM_OWNER_ALIVE;
use resapi::{Context, Error, Properties, QuorumLost, ResourceType, Result, Worker};
use wolfden_testing::arbitration::{Action, Algorithm, Bounds, Faults, Finding, Invariant, Options};
use wolfden_testing::scenario::{self, Library, Verdict};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const WAIT: Duration = Duration::from_secs(3);

/// One of two algorithms, each flawed unless `Mended` is 1.
struct FlawedAlgorithm {
    /// Its last Arbitrate has succeeded, and Release has not been called since.
    has_won: AtomicBool,
}

#[derive(Properties)]
struct Settings {
    #[property(default = "")]
    algorithm: String,
    #[property(default = false)]
    mended: bool,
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
        let is_mended = settings.mended;
        if settings.algorithm == "list" {
            return acquire_by_list(cx, is_mended);
        }
        self.has_won.store(false, Ordering::Relaxed);
        if let Err(failure) = acquire_by_lock(cx, is_mended) {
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

/// A cut ends a lock unknown to its holder, so the next holder waits, unless the device was released.
///
/// The flaw: who is spared the wait leaves the record as it is. When its path is cut, the next does not wait either.
fn acquire_by_lock(context: &Context, is_mended: bool) -> Result {
    let (device, mut record) = (context.device(), name(context)?);
    require(device.lock()?)?;
    let before = device.read("holder")?;
    if before == "released" && !is_mended {
        record.clone_from(&before);
    }
    require(device.compare_and_swap("holder", &before, &record)?)?;
    if before != "released" {
        context.clock().sleep(WAIT)?;
    }
    let check = move |context: &Context| {
        let result = context.device().compare_and_swap("holder", &record, &record).and_then(require);
        result.inspect_err(|_| drop(context.device().unlock()))
    };
    let since = context.clock().now();
    check(context)?;
    defend(context, since, check)
}

/// Challengers append their names to the owner's, which removes them. One that is still listed after its wait takes over.
///
/// The flaw: the owner takes a failed swap for a loss, although a second challenger's name makes it fail too.
fn acquire_by_list(context: &Context, is_mended: bool) -> Result {
    let (device, claim) = (context.device(), format!("{} at {:?}", name(context)?, context.clock().now()));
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
            require(is_mended)?;
        }
    })
}

fn defend(context: &Context, mut since: Duration, check: impl Fn(&Context) -> Result + Send + 'static) -> Result {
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
    if is_done { Ok(()) } else { Err(Error::new(ERROR_QUORUM_OWNER_ALIVE, "another node has the device")) }
}

/// What the seeds and the exhaustive search find. No call is held up, so the stories need no fault but those of owners.
#[track_caller]
fn check_found(name: &str, invariant: Invariant) -> [Finding; 2] {
    let flawed = Algorithm::of::<FlawedAlgorithm>().set("Algorithm", name);
    let faults = Faults { max_pause_ms: Some(0), ..Faults::default() };
    let options = Options { seeds: 0..300, faults, ..Options::default() };
    let bounds = Bounds { contenders: 2, pauses: 0, max_runs: 1_000 };
    let mended = flawed.clone().set("Mended", 1);
    assert_eq!(mended.test(&options).unwrap().finding, None);
    let coverage = mended.exhaustive(&bounds).unwrap();
    assert!(coverage.is_complete, "{coverage:#?}");
    let findings = [flawed.test(&options).unwrap().finding, flawed.exhaustive(&bounds).unwrap().finding];
    let findings = findings.map(|finding| finding.expect("the flaw is found"));
    for finding in &findings {
        assert_eq!(finding.violation.invariant, invariant, "{finding:#?}");
        let report =
            scenario::run(&finding.scenario, &[Library::from_type::<FlawedAlgorithm>()], Duration::from_secs(60));
        assert_eq!(report.verdict, Verdict::Passed, "{}{:#?}", finding.scenario, report.failures);
    }
    findings
}

#[test]
fn a_record_that_outlives_a_tenure_is_found_at_the_second_handover() {
    for finding in check_found("lock", Invariant::OneOwner) {
        let has = |action: Action| finding.story.steps.iter().any(|step| step.action == action);
        assert!(has(Action::Release) && has(Action::Cut), "{finding:#?}");
    }
}

#[test]
fn a_call_between_two_of_a_healthy_owner_is_found() {
    for finding in check_found("list", Invariant::OwnerKeeps) {
        assert_eq!(finding.story.nodes, 3, "{finding:#?}");
    }
}
