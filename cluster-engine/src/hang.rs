//! A service that hangs (reference 07.2): `ClusSvcHangTimeout` and `HangRecoveryAction`.
//!
//! On a real node a driver watches the service and acts if it stops responding. There is no such watchdog here, so the
//! service detects a hang when it resumes, from the time since its last step. The actions are the same: nothing (0),
//! log (1), or exit (all others). Its supervisor restarts it.

use crate::Millis;
use crate::engine::Engine;
use crate::event::Effect;

/// HangRecoveryAction: do nothing, write an event. The greater ones end the service, each with another dump.
const NOTHING: u32 = 0;
const LOG: u32 = 1;

impl Engine {
    /// A step comes so long after the last one.
    pub(crate) fn notice_hang(&mut self, slept: Millis) {
        let config = &self.state().config;
        let (limit, action) = (config.hang_timeout, config.hang_recovery);
        // A service that was never a member has nothing to be missed for.
        if slept < limit || action == NOTHING || self.lease().is_none() {
            return;
        }
        let ends = action > LOG;
        let mut notice =
            self.event::<5377>(&[&(slept.0 / 1000).to_string(), if ends { "ends now" } else { "goes on" }]);
        notice.why = vec![format!("ClusSvcHangTimeout is {} s, HangRecoveryAction is {action}", limit.0 / 1000)];
        self.push(Effect::Notice(notice.into()));
        if ends {
            self.push(Effect::Unwell(format!("it was unresponsive for {} s (HangRecoveryAction)", slept.0 / 1000)));
            self.stop();
        }
    }
}
