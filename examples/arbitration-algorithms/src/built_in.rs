//! The Physical Disk and the File Share Witness of Wolfden: the state machine that those types and
//! the simulator run ([`wolfden_api::reservation`]), here with its record on the device.
//!
//! A *flawed twin* is a deliberately buggy variant for `cluster arbitration test` to catch. The
//! disk's flawed twin ignores the holder's defence counter, so it assumes that an unchanged holder
//! is dead. The share's flawed twin is [`crate::tag_share`].

use std::time::Duration;

use resapi::codes::win32::{ERROR_INVALID_DATA, ERROR_RETRY};
use resapi::{Context, Error, Properties, ResourceClass, Result};
use wolfden_api::reservation::{
    ArbitrationTiming, Challenge, ChallengeStep, Contender, DefenceTimer, Reservation,
};

use crate::{Algorithm, owned_by_another};

const RECORD: &str = "reservation";

pub(crate) struct BuiltInDisk<const IS_FLAWED: bool>;
pub(crate) struct BuiltInShare;

#[derive(Properties)]
pub(crate) struct DiskSettings {
    /// How often the owner defends
    #[property(default = 3_000, range = 10..=60_000)]
    arbitration_interval_ms: u32,
}

impl<const IS_FLAWED: bool> Algorithm for BuiltInDisk<IS_FLAWED> {
    const NAME: &str = if IS_FLAWED { "Built-in Disk Without Counter" } else { "Built-in Disk" };
    type Properties = DiskSettings;

    fn acquire(settings: Self::Properties, context: &Context) -> Result {
        let interval_ms = settings.arbitration_interval_ms;
        challenge(context, ArbitrationTiming::disk(interval_ms.into()), IS_FLAWED)
    }

    fn give_up(context: &Context) -> Result {
        release(context)
    }
}

#[derive(Properties)]
pub(crate) struct ShareSettings {
    /// How long a challenger waits
    #[property(default = 6_000, range = 0..=60_000)]
    arbitration_delay_ms: u32,
}

impl Algorithm for BuiltInShare {
    const NAME: &str = "Built-in Share";
    const CLASS: ResourceClass = ResourceClass::Unknown;
    type Properties = ShareSettings;

    fn acquire(settings: Self::Properties, context: &Context) -> Result {
        challenge(context, ArbitrationTiming::share(settings.arbitration_delay_ms.into()), false)
    }

    fn give_up(context: &Context) -> Result {
        release(context)
    }
}

fn challenge(context: &Context, timing: ArbitrationTiming, ignores_defences: bool) -> Result {
    let mut challenge = Challenge::new(contender(context)?, timing);
    loop {
        let (text, mut record) = read(context)?;
        if ignores_defences && let Some(holder) = &mut record.holder {
            holder.defence = 0;
        }

        let now_ms = now_ms(context);
        match challenge.observe(now_ms, &record) {
            ChallengeStep::Take(proposed) => {
                if swap(context, &text, &proposed)? {
                    let own_context = context.clone();
                    let timer = DefenceTimer::new(timing.interval_ms, now_ms);
                    return context.start_defender(move || defend(&own_context, timer));
                }
            }
            ChallengeStep::Wait(ms) => context.clock().sleep(Duration::from_millis(ms))?,
            ChallengeStep::Refused(_) => return Err(owned_by_another()),
        }
    }
}

fn defend(context: &Context, mut timer: DefenceTimer) -> Result {
    let mut due_ms = timer.due_ms();
    loop {
        if let Some(wait_ms) = due_ms.checked_sub(now_ms(context)) {
            context.clock().sleep(Duration::from_millis(wait_ms))?;
        }

        let started_ms = now_ms(context);
        match defend_once(context) {
            Ok(true) => {
                timer.record_defence(started_ms);
                due_ms = timer.due_ms();
            }
            Ok(false) => return Err(owned_by_another()),
            Err(failure) if timer.is_lost(now_ms(context)) => return Err(failure),
            Err(_) => due_ms = now_ms(context) + timer.retry_ms(),
        }
    }
}

/// False if this instance is no longer the holder.
fn defend_once(context: &Context) -> Result<bool> {
    let (text, mut record) = read(context)?;
    if record.defend(&contender(context)?).is_err() {
        return Ok(false);
    }

    if swap(context, &text, &record)? {
        Ok(true)
    } else {
        Err(Error::new(ERROR_RETRY, "the record has changed"))
    }
}

fn release(context: &Context) -> Result {
    let (text, mut record) = read(context)?;
    let contender = contender(context)?;
    if record.is_held_by(&contender) {
        record.release(&contender);
        swap(context, &text, &record)?;
    }
    Ok(())
}

/// Returns the record's stored text, which [`swap`] compares, and its decoded form.
fn read(context: &Context) -> Result<(String, Reservation)> {
    let text = context.device().read(RECORD)?;
    let record = if text.is_empty() {
        Reservation::default()
    } else {
        serde_json::from_str(&text).map_err(invalid)?
    };
    Ok((text, record))
}

fn swap(context: &Context, expected: &str, record: &Reservation) -> Result<bool> {
    let text = serde_json::to_string(record).map_err(invalid)?;
    context.device().compare_and_swap(RECORD, expected, &text)
}

fn invalid(error: serde_json::Error) -> Error {
    Error::new(ERROR_INVALID_DATA, format!("the reservation is damaged: {error}"))
}

fn contender(context: &Context) -> Result<Contender> {
    let initiator = context.device().initiator()?;
    Ok(Contender { node: initiator.node, key: initiator.connection })
}

fn now_ms(context: &Context) -> u64 {
    u64::try_from(context.clock().now().as_millis()).unwrap_or(u64::MAX)
}
