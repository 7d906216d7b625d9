//! A lease by time alone: the holder gives up after L without a renewal, and a challenger takes a
//! record that has not changed for W.
//!
//! If the holder's clock is slow by d and the challenger's is fast by d, the holder keeps the lease
//! for `L / (1 - d)` and the challenger waits for `W / (1 + d)`. So they do not overlap while
//! `(1 + d) / (1 - d) < W / L`.
//!
//! The *flawed twin* is a deliberately buggy variant for `cluster arbitration test` to catch. It
//! reads and then writes, without compare-and-swap. A node that is paused between the two steps
//! overwrites the winner's claim.

use std::time::Duration;

use resapi::{Context, Properties, Result};

use crate::lease::{self, Lease, OWNER};
use crate::{Algorithm, owned_by_another};

const RENEWALS_PER_LEASE: u32 = 3;

pub(crate) struct TimedLease<const IS_FLAWED: bool>;

#[derive(Properties)]
pub(crate) struct Settings {
    /// How long a holder goes on without a renewal
    #[property(name = "LeaseMs", default = 6_000, range = 30..=600_000, unit = "ms")]
    lease: Duration,
    /// How long a challenger watches the record
    #[property(name = "WaitMs", default = 7_000, range = 0..=600_000, unit = "ms")]
    wait: Duration,
}

impl<const IS_FLAWED: bool> Algorithm for TimedLease<IS_FLAWED> {
    const NAME: &str = if IS_FLAWED { "Timed Lease Without Swap" } else { "Timed Lease" };
    type Properties = Settings;

    fn acquire(settings: Self::Properties, context: &Context) -> Result {
        let clock = context.clock();
        let device = context.device();

        let before = device.read(OWNER)?;
        if !before.is_empty() {
            clock.sleep(settings.wait)?;
        }

        let since = clock.now();
        let claim = lease::new_claim(context)?;
        let is_won = if IS_FLAWED {
            let is_unchanged = device.read(OWNER)? == before;
            if is_unchanged {
                device.write(OWNER, &claim)?;
            }
            is_unchanged
        } else {
            device.compare_and_swap(OWNER, &before, &claim)?
        };
        if !is_won {
            return Err(owned_by_another());
        }

        let duration = settings.lease;
        Lease { since, interval: duration / RENEWALS_PER_LEASE, duration }
            .defend(context, lease::renew_claim)
    }

    fn give_up(context: &Context) -> Result {
        lease::withdraw_claim(context)
    }
}
