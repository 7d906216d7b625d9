//! The file share witness of Windows (reference 07.5), as far as it is published. The owner keeps
//! no lock and does not defend. When the cluster splits, both sides arbitrate: the owner at once,
//! any other node after ArbitrationDelay. The first to raise the tag, under a short lock, wins.
//!
//! So an owner loses, although it is alive, if it notices the split more than ArbitrationDelay
//! after the other side. On Windows, the tag then prevents the owner's side from continuing. Judged
//! by Arbitrate alone, this algorithm is the *flawed twin* of the built-in share: the faulty
//! variant that `cluster arbitration test` is expected to catch.

use std::time::Duration;

use resapi::{Context, Properties, ResourceClass, Result};

use crate::lease::{self, Lease, OWNER};
use crate::{Algorithm, owned_by_another};

/// How often the owner checks that the tag is still its own.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct TagShare;

#[derive(Properties)]
pub(crate) struct Settings {
    /// How long a node that is not the owner waits
    #[property(name = "ArbitrationDelayMs", default = 6_000, range = 0..=60_000, unit = "ms")]
    arbitration_delay: Duration,
}

impl Algorithm for TagShare {
    const NAME: &str = "Tag Share";
    const CLASS: ResourceClass = ResourceClass::Unknown;
    type Properties = Settings;

    fn acquire(settings: Self::Properties, context: &Context) -> Result {
        let tag = context.device().read(OWNER)?;
        if !tag.is_empty() {
            context.clock().sleep(settings.arbitration_delay)?;
        }

        let since = context.clock().now();
        raise_tag(context, &tag)?;

        let lease = Lease { since, interval: CHECK_INTERVAL, duration: 2 * CHECK_INTERVAL };
        lease.defend(context, |context| Ok(lease::own_claim(context)?.is_some()))
    }

    fn confirm(context: &Context) -> Result {
        let tag = lease::own_claim(context)?.ok_or_else(owned_by_another)?;
        raise_tag(context, &tag)
    }

    fn give_up(context: &Context) -> Result {
        lease::withdraw_claim(context)
    }
}

/// Replaces the tag, unless another node has done so since it was read.
fn raise_tag(context: &Context, tag: &str) -> Result {
    let device = context.device();
    let raise = || -> Result<bool> {
        if !device.lock()? {
            return Ok(false);
        }
        device.compare_and_swap(OWNER, tag, &lease::new_claim(context)?)
    };

    // Unlock even after an error: a request whose answer was lost may have taken the lock.
    let is_raised = raise();
    device.unlock()?;
    if is_raised? { Ok(()) } else { Err(owned_by_another()) }
}
