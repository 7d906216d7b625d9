//! Challenge and defence on a SCSI disk (reference 07.4): the owner reserves every 3 s; a
//! challenger resets the bus, waits 10 s, and reserves unless the owner has done so again.
//!
//! That is enough for two nodes. Among three, one challenger's reset can land just before the other
//! reserves, which then wins against a healthy owner. So the owner also writes a record with each
//! renewal, and a challenger wins only if the record is unchanged.
//!
//! The *flawed twin* is a deliberately buggy variant for `cluster arbitration test` to catch. It
//! waits 2 s, so a third of its challenges fall between two renewals.

use std::time::Duration;

use resapi::{Context, Properties, Result};

use crate::lease::{self, Lease, OWNER};
use crate::{Algorithm, owned_by_another};

/// An owner whose requests fail gives up after this many intervals.
const INTERVALS_PER_LEASE: u32 = 2;

pub(crate) struct ChallengeDefence<const IS_FLAWED: bool>;

#[derive(Properties)]
pub(crate) struct Settings<const IS_FLAWED: bool> {
    /// How often the owner reserves
    #[property(name = "RenewMs", default = 3_000, range = 10..=600_000, unit = "ms")]
    renew: Duration,
    /// How long a challenger waits after its reset
    #[property(
        name = "WaitMs",
        default = if IS_FLAWED { 2_000 } else { 10_000 },
        range = 0..=600_000,
        unit = "ms"
    )]
    wait: Duration,
}

impl<const IS_FLAWED: bool> Algorithm for ChallengeDefence<IS_FLAWED> {
    const NAME: &str =
        if IS_FLAWED { "Challenge Defence With Short Wait" } else { "Challenge Defence" };
    type Properties = Settings<IS_FLAWED>;

    fn acquire(settings: Self::Properties, context: &Context) -> Result {
        let clock = context.clock();
        let device = context.device();

        let before = device.read(OWNER)?;
        device.reset()?;
        if !before.is_empty() {
            clock.sleep(settings.wait)?;
        }

        let since = clock.now();
        if !device.reserve()? {
            return Err(owned_by_another());
        }
        if !device.compare_and_swap(OWNER, &before, &lease::new_claim(context)?)? {
            device.release()?;
            return Err(owned_by_another());
        }

        let interval = settings.renew;
        Lease { since, interval, duration: interval * INTERVALS_PER_LEASE }.defend(context, renew)
    }

    fn give_up(context: &Context) -> Result {
        lease::withdraw_claim(context)?;
        context.device().release().map(drop)
    }
}

fn renew(context: &Context) -> Result<bool> {
    let device = context.device();
    if !device.reserve()? {
        if lease::own_claim(context)?.is_none() {
            return Ok(false);
        }
        // A challenger has reserved the disk and not won it.
        device.reset()?;
        device.reserve()?;
    }
    lease::renew_claim(context)
}
