//! A blob store's lease. The *device* is the shared storage that the nodes compete for, here a
//! blob. The lease expires by the device's own clock, and until then the device refuses writes from
//! other nodes. So a dead owner is replaced within the lease, and there are never two writers,
//! whatever the nodes believe.
//!
//! The *flawed twin* is a deliberately buggy variant for `cluster arbitration test` to catch. It
//! gives up only when the device refuses a renewal. An owner whose storage path is cut therefore
//! never learns that it has lost the lease.

use std::time::Duration;

use resapi::{Context, Properties, ResourceClass, Result};

use crate::lease::{self, Lease, OWNER};
use crate::{Algorithm, owned_by_another};

const RENEWALS_PER_LEASE: u32 = 3;
/// How often per lease a challenger asks for it.
const POLLS_PER_LEASE: u32 = 15;

pub(crate) struct BlobLease<const IS_FLAWED: bool>;

#[derive(Properties)]
pub(crate) struct Settings {
    /// How long the device keeps a lease
    #[property(name = "LeaseMs", default = 15_000, range = 15_000..=60_000, unit = "ms")]
    lease: Duration,
}

impl<const IS_FLAWED: bool> Algorithm for BlobLease<IS_FLAWED> {
    const NAME: &str = if IS_FLAWED { "Blob Lease Without Expiry" } else { "Blob Lease" };
    const CLASS: ResourceClass = ResourceClass::Unknown;
    type Properties = Settings;

    fn acquire(settings: Self::Properties, context: &Context) -> Result {
        let clock = context.clock();
        let device = context.device();
        let lease_time = settings.lease;

        for _ in 0..=POLLS_PER_LEASE {
            let since = clock.now();
            if device.acquire_lease(lease_time)? {
                let interval = lease_time / RENEWALS_PER_LEASE;
                // Give up half an interval earlier than the device, whose clock may be faster.
                let duration = if IS_FLAWED { Duration::MAX } else { lease_time - interval / 2 };
                // `defend` starts a thread that renews the lease, and returns immediately.
                return Lease { since, interval, duration }.defend(context, renew);
            }
            clock.sleep(lease_time / POLLS_PER_LEASE)?;
        }

        Err(owned_by_another())
    }

    fn give_up(context: &Context) -> Result {
        context.device().release_lease().map(drop)
    }
}

/// Renews the lease, and writes the blob under it.
fn renew(context: &Context) -> Result<bool> {
    let device = context.device();
    if !device.renew_lease()? {
        return Ok(false);
    }

    device.write(OWNER, &lease::new_claim(context)?)?;
    Ok(true)
}
