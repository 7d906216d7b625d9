//! The times that follow from the six heartbeat properties (reference 7.2,
//! docs/internals/membership.md).

use std::fmt;

use clusreg::Hive;
use wolfden_api::rpc::Kind;
use wolfden_api::{Millis, NodeId};

use crate::state::model::cluster_state::ClusterState;
use crate::state::properties;
use crate::state::properties::common::cluster;

/// How far apart two nodes are, which selects a pair of heartbeat properties.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HeartbeatSpan {
    #[default]
    SameSubnet,
    CrossSubnet,
    CrossSite,
}

/// Writes the prefix of the two property names.
impl fmt::Display for HeartbeatSpan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            HeartbeatSpan::SameSubnet => "SameSubnet",
            HeartbeatSpan::CrossSubnet => "CrossSubnet",
            HeartbeatSpan::CrossSite => "CrossSite",
        })
    }
}

/// One pair of heartbeat properties.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HeartbeatSettings {
    pub span: HeartbeatSpan,
    /// Between two heartbeats.
    pub delay: Millis,
    /// How many may be missed.
    pub threshold: u32,
}

impl HeartbeatSettings {
    pub(in crate::state) fn read(hive: &Hive, span: HeartbeatSpan) -> HeartbeatSettings {
        let (delay, threshold) = match span {
            HeartbeatSpan::SameSubnet => {
                (cluster::SAME_SUBNET_DELAY, cluster::SAME_SUBNET_THRESHOLD)
            }
            HeartbeatSpan::CrossSubnet => {
                (cluster::CROSS_SUBNET_DELAY, cluster::CROSS_SUBNET_THRESHOLD)
            }
            HeartbeatSpan::CrossSite => (cluster::CROSS_SITE_DELAY, cluster::CROSS_SITE_THRESHOLD),
        };
        let number = |name| {
            properties::dword(
                properties::windows_version(hive),
                hive.values(""),
                Kind::Cluster,
                name,
            )
        };
        HeartbeatSettings {
            span,
            delay: Millis(u64::from(number(delay))),
            threshold: number(threshold),
        }
    }

    /// Delay times threshold.
    #[must_use]
    pub fn detection_time(self) -> Millis {
        Millis(self.delay.0 * u64::from(self.threshold))
    }

    /// Names the two properties that determine the detection time, with their values.
    #[must_use]
    pub fn describe(self) -> String {
        let HeartbeatSettings { span, delay, threshold } = self;
        format!("the timeout is {span}Threshold ({threshold}) times {span}Delay ({} ms)", delay.0)
    }

    /// The silence after which a node is down. It covers the tolerated outage and the heartbeat
    /// before it.
    #[must_use]
    pub fn node_timeout(self) -> Millis {
        self.tolerated_outage_plus(1)
    }

    /// How long resources keep running after the last proof of contact, which is up to two
    /// heartbeats old when an outage begins.
    #[must_use]
    pub fn grace_timeout(self) -> Millis {
        self.tolerated_outage_plus(2)
    }

    /// The outage that Windows is certain to survive (the detection time less one delay), plus
    /// `heartbeats` leader heartbeats and two ticks for a retry and its reply. Never less than the
    /// detection time.
    fn tolerated_outage_plus(self, heartbeats: u64) -> Millis {
        let detection = self.detection_time().0;
        let delay = self.delay.0;

        let tolerated_outage = detection.saturating_sub(delay);
        let leader_heartbeat = delay.min(detection / 10);
        let two_ticks = detection / 20;
        Millis(detection.max(tolerated_outage + heartbeats * leader_heartbeat + two_ticks))
    }
}

impl ClusterState {
    /// The interval at which heartbeats are sent: the shortest that any pair of nodes may need.
    #[must_use]
    pub fn heartbeat_delay(&self) -> Millis {
        let config = &self.config;
        if config.is_stretched() {
            config.heartbeat_delay.min(config.same_subnet.delay).min(config.cross_subnet.delay)
        } else {
            config.heartbeat_delay
        }
    }

    /// The heartbeat settings for this pair of nodes, or the cluster-wide
    /// [`heartbeats`](crate::state::ClusterConfig::heartbeats) if those are shorter.
    #[must_use]
    pub fn heartbeats_between(&self, a: NodeId, b: NodeId) -> HeartbeatSettings {
        let widest = self.config.heartbeats();
        if !self.config.is_stretched() || self.are_at_different_sites(a, b) {
            return widest;
        }

        let is_common = |network: &crate::state::Network| {
            network.interfaces.contains_key(&a) && network.interfaces.contains_key(&b)
        };
        let pair = if self.config.networks.iter().any(is_common) {
            self.config.same_subnet
        } else {
            self.config.cross_subnet
        };
        std::cmp::min_by_key(widest, pair, |settings| settings.detection_time())
    }

    /// Why a member was removed, for event 1135.
    pub(crate) fn removal_reason(&self, node: NodeId, is_pruned: bool) -> String {
        if is_pruned {
            return "it is alive, but members must all reach each other".to_owned();
        }

        let neighbours = self.up_nodes().into_iter().filter(|other| *other != node);
        let nearest = neighbours
            .map(|other| self.heartbeats_between(other, node))
            .min_by_key(|settings| settings.detection_time());
        let widest = self.config.heartbeats();
        let nearest = nearest.unwrap_or(widest);

        let describe = |settings: HeartbeatSettings| {
            let HeartbeatSettings { span, delay, threshold } = settings;
            format!(
                "{} ms ({span}Delay {} ms x {span}Threshold {threshold})",
                settings.detection_time().0,
                delay.0
            )
        };
        if nearest.detection_time() == widest.detection_time() {
            return format!("no heartbeat for {}", describe(nearest));
        }

        // The state does not record who noticed the loss. If a whole site fails, only the other
        // sites can.
        format!(
            "no heartbeat for {} within its site, or for {} between sites",
            describe(nearest),
            describe(widest)
        )
    }
}
