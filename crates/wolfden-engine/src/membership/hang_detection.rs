//! A service that hangs (reference 07.2): `ClusSvcHangTimeout` and `HangRecoveryAction`.
//!
//! On a real node a driver watches the service and acts if it stops responding. Wolfden's watchdog
//! only stops resources, so the service detects a hang when it resumes, from the time since its
//! last step. The actions are the same: nothing (0), log (1), or exit (all others). Its supervisor
//! restarts it.

use wolfden_api::Millis;
use wolfden_api::codes::events::OPERATION_EXCEEDED_TIMEOUT;

use crate::event::Effect;
use crate::membership::lease::Contact;
use crate::membership::local_node::LocalMembership;
use crate::outbox::Outbox;

/// HangRecoveryAction values: do nothing, log an event. Higher values stop the service, each with a
/// different dump.
const ACTION_NONE: u32 = 0;
const ACTION_LOG: u32 = 1;

/// Applies HangRecoveryAction if the time since the last step exceeds ClusSvcHangTimeout. Returns
/// whether the service has to stop.
pub(crate) fn detect_hang(
    contact: Contact<'_>,
    local: &LocalMembership,
    elapsed: Millis,
    out: &mut Outbox,
) -> bool {
    let cx = contact.cx;
    let config = &cx.state().config;
    let limit = config.hang_timeout;
    let action = config.hang_recovery;
    if elapsed < limit || action == ACTION_NONE {
        return false;
    }
    // A hang does not matter in a service that was never a member.
    if contact.lease().is_none() && local.lapsed_at().is_none() {
        return false;
    }

    let must_exit = action > ACTION_LOG;
    let mut notice = cx.event_notice::<OPERATION_EXCEEDED_TIMEOUT>(&[
        &(elapsed.0 / 1000).to_string(),
        if must_exit { "ends now" } else { "goes on" },
    ]);
    notice.reasons =
        vec![format!("ClusSvcHangTimeout is {} s, HangRecoveryAction is {action}", limit.0 / 1000)];
    out.notice(notice);

    if must_exit {
        out.push(Effect::Fatal(format!(
            "it was unresponsive for {} s (HangRecoveryAction)",
            elapsed.0 / 1000
        )));
    }
    must_exit
}
