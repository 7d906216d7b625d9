//! How long a node may arbitrate for the quorum resource (reference 7.4, 7.5).

use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{Millis, WindowsVersion, Witness};

use crate::state::ClusterState;
use crate::state::properties;
use crate::state::properties::common::cluster::QUORUM_ARBITRATION_TIME_MAX;

/// The value of a resource's key in which its owner stores the answer to
/// `CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT`, in seconds. It is missing or 0 if the type gives none.
pub const VALUE: &str = "ArbitrationTimeout";

/// The length of the death timer in the published logs of Windows.
const DEFAULT_DEATH_TIMEOUT: Millis = Millis::seconds(90);
/// The default of `ArbitrationDelay`, in seconds.
const DEFAULT_DELAY_S: u32 = 6;

/// How long one call of Arbitrate may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArbitrationLimit {
    /// The name of the property or control code that has set `timeout`.
    pub source: &'static str,
    pub timeout: Millis,
    /// The `ArbitrationDelay` of a share. Windows waits for it outside Arbitrate, so it does not
    /// count towards the timeout.
    pub delay: Millis,
}

impl ArbitrationLimit {
    /// The limit in a cluster with default properties. `reported_s` is the type's answer, as in
    /// [`VALUE`].
    #[must_use]
    pub fn by_default(kind: Witness, reported_s: u32) -> ArbitrationLimit {
        let delay_s = if kind == Witness::Disk { 0 } else { DEFAULT_DELAY_S };
        let reported = (reported_s > 0).then(|| Millis::seconds(reported_s.into()));
        let time_max_s = properties::find(Kind::Cluster, QUORUM_ARBITRATION_TIME_MAX)
            .and_then(|property| property.default_in(WindowsVersion::default()))
            .expect("the table has a default");
        ArbitrationLimit::new(
            reported,
            Millis::seconds(time_max_s),
            Millis::seconds(delay_s.into()),
        )
    }

    fn new(reported: Option<Millis>, time_max: Millis, delay: Millis) -> ArbitrationLimit {
        match reported {
            Some(timeout) => ArbitrationLimit { source: "GET_ARB_TIMEOUT", timeout, delay },
            None => {
                ArbitrationLimit { source: QUORUM_ARBITRATION_TIME_MAX, timeout: time_max, delay }
            }
        }
    }

    /// The time after which the call is aborted.
    #[must_use]
    pub fn total(self) -> Millis {
        Millis(self.timeout.0 + self.delay.0)
    }
}

impl ClusterState {
    /// The limit for the quorum resource. Its type's timeout replaces `QuorumArbitrationTimeMax`.
    #[must_use]
    pub fn arbitration_limit(&self) -> ArbitrationLimit {
        let delay = self.arbitration_delay().unwrap_or_default();
        ArbitrationLimit::new(
            self.reported_arbitration_timeout(),
            self.config.arbitration_max,
            delay,
        )
    }

    /// How long a side that lacks only the witness's vote keeps trying before its services stop
    /// (MS-CMRP, "Arbitration Timer Event"). It is always long enough for one call.
    pub(crate) fn death_timeout(&self) -> Millis {
        let timeout = self.reported_arbitration_timeout().unwrap_or(DEFAULT_DEATH_TIMEOUT);
        timeout.max(self.arbitration_limit().total())
    }

    fn reported_arbitration_timeout(&self) -> Option<Millis> {
        let key = Object::Resource(self.quorum.witness.as_ref()?.resource).key();
        let seconds = self.hive.dword(&key, VALUE).filter(|seconds| *seconds > 0)?;
        Some(Millis::seconds(seconds.into()))
    }

    fn arbitration_delay(&self) -> Option<Millis> {
        let share = self.quorum.witness.as_ref().filter(|witness| witness.kind != Witness::Disk)?;
        let parameters = self.hive.values(&Object::Resource(share.resource).parameters_key());
        if let Some(delay_ms) = parameters.dword("ArbitrationDelayMs").filter(|ms| *ms > 0) {
            return Some(Millis(delay_ms.into()));
        }
        let seconds = parameters.dword("ArbitrationDelay").unwrap_or(DEFAULT_DELAY_S);
        Some(Millis::seconds(seconds.into()))
    }
}
