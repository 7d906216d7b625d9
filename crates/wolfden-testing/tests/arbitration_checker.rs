//! Both sides of the rule for excusing a second owner, and flaws that need a particular kind of
//! operation.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use resapi::codes::win32::{ERROR_QUORUM_OWNER_ALIVE, ERROR_TIMEOUT};
use resapi::{Context, Error, Properties, QuorumLost, ResourceType, Result, Worker};
use wolfden_testing::arbitration::{
    Action, Algorithm, CallFault, Calls, Entry, Invariant, Options, Schedule,
};
use wolfden_testing::scenario::{self, Library};

const LEASE: Duration = Duration::from_secs(15);
const RENEWAL: Duration = Duration::from_secs(2);
/// The owner gives up this long after its last successful renewal began.
const DEADLINE_MS: u64 = 10_000;
const ARBITRATE: Action = Action::Call(Entry::Arbitrate);

/// A lease that the device grants. It is sound unless `Flaw` names one.
struct DeviceLease {
    renewed_ms: Arc<AtomicU64>,
}

#[derive(Properties)]
struct Settings {
    #[property(default = "")]
    flaw: String,
}

impl ResourceType for DeviceLease {
    const NAME: &str = "Device Lease";
    const QUORUM_CAPABLE: bool = true;
    type Properties = Settings;
    type Running = String;

    fn open(_: &Context) -> Result<Self> {
        Ok(DeviceLease { renewed_ms: Arc::default() })
    }

    fn arbitrate(&self, settings: Settings, _: QuorumLost, cx: &Context) -> Result {
        if settings.flaw == "Arbitrate extends" {
            self.renewed_ms.store(now_ms(cx), Ordering::Relaxed);
        }
        self.acquire(settings.flaw, cx)
    }

    fn release(&self, cx: &Context) -> Result {
        cx.device().release_lease().map(drop)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<String> {
        self.acquire(settings.flaw.clone(), cx).map(|()| settings.flaw)
    }

    fn is_alive(&self, flaw: &mut String, cx: &Context) -> Result {
        if flaw == "IsAlive extends" {
            self.renewed_ms.store(now_ms(cx), Ordering::Relaxed);
        }
        Ok(())
    }

    fn offline(&self, _: String, _: &Worker) -> Result {
        Ok(())
    }
}

impl DeviceLease {
    fn acquire(&self, flaw: String, cx: &Context) -> Result {
        if cx.is_defending() {
            return Ok(());
        }
        let sent_ms = now_ms(cx);
        match cx.device().acquire_lease(LEASE) {
            Err(error) if error.code.get() == ERROR_TIMEOUT && flaw == "timeout wins" => {}
            answer => require(answer?)?,
        }
        require(now_ms(cx) - sent_ms < DEADLINE_MS)?;
        self.renewed_ms.store(sent_ms, Ordering::Relaxed);
        let (context, renewed_ms) = (cx.clone(), Arc::clone(&self.renewed_ms));
        cx.start_defender(move || defend(&context, &flaw, &renewed_ms))
    }
}

fn defend(cx: &Context, flaw: &str, renewed_ms: &AtomicU64) -> Result {
    for count in 0_u64.. {
        cx.clock().sleep(RENEWAL)?;
        require(flaw != "8-bit counter" || count < 256)?;
        let sent_ms = now_ms(cx);
        let mut answer = cx.device().renew_lease();
        while flaw == "retries timeouts"
            && answer.as_ref().is_err_and(|error| error.code.get() == ERROR_TIMEOUT)
        {
            answer = cx.device().renew_lease();
        }
        if let Ok(is_renewed) = answer {
            require(is_renewed)?;
            renewed_ms.store(sent_ms, Ordering::Relaxed);
            if flaw == "trusts a late answer" {
                continue;
            }
        }
        let mask = if flaw == "32-bit clock" { u32::MAX.into() } else { u64::MAX };
        require(now_ms(cx) & mask < (renewed_ms.load(Ordering::Relaxed) & mask) + DEADLINE_MS)?;
    }
    Ok(())
}

fn now_ms(cx: &Context) -> u64 {
    cx.clock().now().as_millis().try_into().unwrap()
}

fn require(is_ours: bool) -> Result {
    if is_ours {
        Ok(())
    } else {
        Err(Error::new(ERROR_QUORUM_OWNER_ALIVE, "the lease is not ours"))
    }
}

fn lease(flaw: &str) -> Algorithm {
    Algorithm::of::<DeviceLease>().set("Flaw", flaw)
}

/// When `one_owner` is violated, if it is. n1 wins at 2 ms, and its first renewal reaches the
/// device at 2003 ms.
fn violated_at(flaw: &str, steps: &[(u64, u32, Action)]) -> Option<u64> {
    let owned = Schedule::new(2).at(0, 1, ARBITRATE).until(100_000);
    let schedule = steps
        .iter()
        .fold(owned, |schedule, (at_ms, node, action)| schedule.at(*at_ms, *node, *action));
    let violations = lease(flaw).run(&schedule).unwrap().violations;
    violations
        .iter()
        .find(|violation| violation.invariant == Invariant::OneOwner)
        .map(|violation| violation.at_ms)
}

fn at_next_call(fault: CallFault, ms: u64) -> Action {
    Action::AtCall { calls: Calls::nth(1), fault, ms }
}

#[test]
fn a_stalled_owner_is_excused_until_it_can_react_and_no_longer() {
    for fault in CallFault::ALL {
        let steps = [(1_000, 1, at_next_call(fault, 30_000)), (20_000, 2, ARBITRATE)];
        assert_eq!(violated_at("", &steps), None, "{fault:?}");
        // The answer comes at 32004 ms, and the node then has 20 ms.
        let is_late_success = matches!(fault, CallFault::PauseAfter | CallFault::DelayAnswer);
        assert_eq!(
            violated_at("trusts a late answer", &steps),
            is_late_success.then_some(32_024),
            "{fault:?}"
        );
    }
}

#[test]
fn a_belief_that_was_never_true_is_not_excused() {
    let steps = [(1_000, 2, at_next_call(CallFault::LoseAnswer, 1)), (1_000, 2, ARBITRATE)];
    assert_eq!(violated_at("timeout wins", &steps), Some(1_003));
    assert_eq!(violated_at("", &steps), None);
}

#[test]
fn a_series_of_timeouts_excuses_only_ten_calls() {
    let black_hole = Action::AtCall {
        calls: Calls { count: 90, ..Calls::nth(1) },
        fault: CallFault::LoseRequest,
        ms: 998,
    };
    let steps = [(1_000, 1, black_hole), (20_500, 2, ARBITRATE)];
    // The calls begin a second apart, and that at 21002 ms is the first in the overlap.
    assert_eq!(violated_at("retries timeouts", &steps), Some(31_002));
    assert_eq!(violated_at("", &steps), None);
}

#[test]
fn the_search_finds_each_flaw_and_saves_a_regression_test() {
    // The fewest nodes and steps with which each can be shown.
    for (flaw, nodes, steps) in [
        ("timeout wins", 2, 3),
        ("trusts a late answer", 2, 3),
        ("retries timeouts", 2, 3),
        ("Arbitrate extends", 2, 4),
        ("IsAlive extends", 2, 4),
        ("32-bit clock", 2, 4),
        ("8-bit counter", 1, 1),
    ] {
        let finding = lease(flaw)
            .test(&Options { seeds: 0..5_000, ..Options::default() })
            .unwrap()
            .finding
            .expect(flaw);
        assert_eq!(
            (finding.schedule.nodes, finding.schedule.steps.len()),
            (nodes, steps),
            "{}",
            finding.scenario
        );
        let run = |text: &str| {
            scenario::run(text, &[Library::from_type::<DeviceLease>()], Duration::from_secs(60))
                .failures
        };
        assert!(
            run(&finding.scenario)[0].text.contains(&finding.violation.text),
            "{}",
            finding.scenario
        );
        assert_eq!(run(&finding.scenario.replace(flaw, "")), []);
    }
}

#[test]
fn the_sound_lease_passes_and_its_longest_pause_errs_on_the_safe_side() {
    let report = lease("").test(&Options { seeds: 0..500, ..Options::default() }).unwrap();
    assert_eq!(report.finding.map(|finding| finding.log), None);
    // Between two renewals it survives 15 s - 2 s, but during one only its deadline.
    let pause_ms = lease("").limits().unwrap().longest_pause_ms.unwrap();
    assert!((9_800..DEADLINE_MS).contains(&pause_ms), "{pause_ms}");
    // Without that check, a challenger that comes just as the lease expires sets the limit.
    let pause_ms = lease("trusts a late answer").limits().unwrap().longest_pause_ms.unwrap();
    assert!((12_000..=13_000).contains(&pause_ms), "{pause_ms}");
}
