//! What the algorithms with a lease share: a record that names the owner, and the owner's loop.

use std::time::Duration;

use resapi::codes::win32::ERROR_RETRY;
use resapi::{Context, Error, Result};

use crate::owned_by_another;

/// The record that names the owner. It is empty while the device is free.
pub(crate) const OWNER: &str = "owner";
/// How often per interval a failed renewal is retried.
const RETRIES_PER_INTERVAL: u32 = 4;

/// The timing of an owner's lease, by the owner's clock.
#[derive(Clone, Copy)]
pub(crate) struct Lease {
    /// Just before the request that won the device. The answer may have come much later.
    pub(crate) since: Duration,
    /// From one renewal to the next.
    pub(crate) interval: Duration,
    /// How long after its last renewal an owner gives up if its requests fail.
    pub(crate) duration: Duration,
}

impl Lease {
    /// Starts the defender. `renew` returns false if another node owns the device, and an error if
    /// the outcome is unknown.
    pub(crate) fn defend(self, context: &Context, renew: fn(&Context) -> Result<bool>) -> Result {
        let own_context = context.clone();
        let clock = context.clock();
        context.start_defender(move || {
            let mut renewed_at = self.since;
            let mut due = self.since + self.interval;
            let mut failure = None;

            loop {
                let expiry = renewed_at.saturating_add(self.duration);
                if let Some(wait) = due.min(expiry).checked_sub(clock.now()) {
                    clock.sleep(wait)?;
                }

                let started = clock.now();
                // Expiry alone is not a loss. An owner that has only stalled asks the device, which
                // knows whether another node has won meanwhile.
                if let Some(failure) = failure.take()
                    && started >= expiry
                {
                    return Err(failure);
                }

                match renew(&own_context) {
                    Ok(true) => {
                        renewed_at = started;
                        due = started + self.interval;
                    }
                    Ok(false) => return Err(owned_by_another()),
                    Err(error) => {
                        failure = Some(error);
                        due = clock.now() + self.interval / RETRIES_PER_INTERVAL;
                    }
                }
            }
        })
    }
}

/// A text for [`OWNER`] that names this instance and was never written before, so that a challenger
/// sees every renewal.
pub(crate) fn new_claim(context: &Context) -> Result<String> {
    Ok(format!("{}{}", claim_prefix(context)?, context.clock().now().as_micros()))
}

/// The text of [`OWNER`], if it names this instance.
pub(crate) fn own_claim(context: &Context) -> Result<Option<String>> {
    let prefix = claim_prefix(context)?;
    let claim = context.device().read(OWNER)?;
    Ok(claim.starts_with(&prefix).then_some(claim))
}

/// Changes [`OWNER`] if it names this instance. It is read first, because a renewal whose answer
/// was lost may have been carried out.
pub(crate) fn renew_claim(context: &Context) -> Result<bool> {
    let Some(claim) = own_claim(context)? else { return Ok(false) };
    let is_renewed = context.device().compare_and_swap(OWNER, &claim, &new_claim(context)?)?;
    if is_renewed {
        Ok(true)
    } else {
        Err(Error::new(ERROR_RETRY, "the record has changed during a renewal"))
    }
}

/// Empties [`OWNER`] if it names this instance.
pub(crate) fn withdraw_claim(context: &Context) -> Result {
    let Some(claim) = own_claim(context)? else { return Ok(()) };
    context.device().compare_and_swap(OWNER, &claim, "").map(drop)
}

fn claim_prefix(context: &Context) -> Result<String> {
    let initiator = context.device().initiator()?;
    Ok(format!("{}/{};", initiator.node, initiator.connection))
}
